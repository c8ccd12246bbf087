//! What an installation does at a broker, and the results of verifying that the broker allows it.

use crate::names;
use crate::queue::Queue;
use basics::TenantName;
use queue_backend::BackendError;
use queue_engine::{Name, QueueError, SubscriptionRef};
use std::collections::{BTreeMap, BTreeSet};

/// The topics and subscriptions that an installation uses, or is going to use.
#[derive(Debug, Clone, Default)]
pub struct Workload {
    /// The topics that it may publish to, each with how serious a refusal would be.
    pub published: BTreeMap<String, Severity>,
    /// Its subscriptions.
    pub queues: Vec<Queue>,
}

impl Workload {
    /// Adds a topic that it publishes to.
    pub fn add_publisher(&mut self, tenant: &TenantName, topic: &Name) {
        self.published.insert(names::topic(tenant, topic), Severity::Failure);
    }

    /// Adds a subscription, which may name its group or queue.
    ///
    /// # Errors
    /// When the tenant may not name that group or queue.
    pub fn add_subscription(
        &mut self,
        subscription: SubscriptionRef<'_>,
        source: Option<&str>,
    ) -> Result<(), QueueError> {
        if let Some(source) = source {
            names::check_source(subscription.tenant, source)?;
        }
        self.queues.push(Queue {
            name: names::queue(subscription),
            topic: Some(names::topic(subscription.tenant, subscription.topic)),
            source: source.map(str::to_owned),
            ..Queue::default()
        });
        Ok(())
    }

    /// The topics that have a subscription.
    pub fn consumed_topics(&self) -> BTreeSet<&str> {
        self.queues.iter().filter_map(|queue| queue.topic.as_deref()).collect()
    }

    /// All its topics.
    pub fn topics(&self) -> BTreeSet<&str> {
        let mut topics = self.consumed_topics();
        topics.extend(self.published.keys().map(String::as_str));
        topics
    }
}

/// How serious a problem is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// The queue-bridge works, with a risk or a restriction.
    Warning,
    /// Some of its work fails.
    Failure,
}

/// The result of verifying one requirement.
#[derive(Debug, Clone)]
pub struct Check {
    /// What was verified, such as `publishing to orders`.
    pub subject: String,
    /// What is wrong, in the broker's words where it gives a reason.
    pub problem: Option<(Severity, String)>,
}

impl Check {
    /// Makes a check from the outcome of a call. `severity` applies if it failed.
    pub fn new(subject: String, severity: Severity, outcome: Result<(), BackendError>) -> Check {
        Check { subject, problem: outcome.err().map(|error| (severity, error.reason())) }
    }
}

/// Quotes a word for a POSIX shell.
pub fn shell_quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
