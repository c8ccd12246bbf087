//! Verifies permissions and queues. AMQP cannot list permissions, so they are tried by removing bindings that do not exist.

use super::RabbitMq;
use super::layout::Declarer;
use crate::topology::{Binding, delete_exchange, open_channel, verify_exchange};
use queue_backend::{BackendError, BackendKind};
use queue_broker::{Broker, Check, Queue, Severity, Workload, delay_queues};

impl RabbitMq {
    pub(super) async fn verify_workload(&self, workload: &Workload) -> Vec<Check> {
        let prefix = self.layout.context.installation.prefix();
        let mut checks = vec![Check::new(format!("using {prefix}*"), Severity::Failure, self.check_internal().await)];
        if !self.layout.context.creates_on_use {
            for topic in workload.topics() {
                let found =
                    self.admin.run(async |connection| verify_exchange(&open_channel(connection).await?, topic).await);
                checks.push(Check::new(format!("exchange {topic}"), Severity::Failure, found.await));
            }
        }
        for (topic, severity) in &workload.published {
            checks.push(Check::new(format!("publishing to {topic}"), *severity, self.check_write(topic).await));
        }
        for queue in &workload.queues {
            let subject = format!("consuming {}", self.layout.source(queue));
            let outcome = match self.check_consumption(queue).await {
                Ok(()) => self.check_takeover(queue).await,
                refused => refused,
            };
            checks.push(Check::new(subject, Severity::Failure, outcome));
        }
        for queue in workload.queues.iter().cloned().chain(delay_queues()) {
            if let Err(error) = self.check_protection(&queue).await {
                let subject = format!("a policy can drop the messages of {}", self.layout.source(&queue));
                checks.push(Check::new(subject, Severity::Warning, Err(error)));
            }
        }
        checks
    }

    /// A name that nothing at the broker has.
    fn probe_name(&self) -> String {
        self.layout.context.installation.singleton("probe")
    }

    pub(super) async fn check_write(&self, name: &str) -> Result<(), BackendError> {
        let binding = Binding { source: &self.probe_name(), destination: name, key: "" };
        self.admin.run(async |connection| binding.unbind_exchange(connection).await).await
    }

    async fn check_read(&self, name: &str) -> Result<(), BackendError> {
        let binding = Binding { source: name, destination: &self.probe_name(), key: "" };
        self.admin.run(async |connection| binding.unbind_exchange(connection).await).await
    }

    async fn check_internal(&self) -> Result<(), BackendError> {
        let name = self.probe_name();
        self.admin.run(async |connection| delete_exchange(connection, &name).await).await?;
        self.check_write(&self.layout.router).await
    }

    /// Fails unless the user may bind and consume a subscription's queue. Permissions apply to names, whatever they name.
    pub(super) async fn check_consumption(&self, queue: &Queue) -> Result<(), BackendError> {
        let name = self.layout.source(queue);
        if let Some(topic) = &queue.topic {
            self.check_read(topic).await?;
        }
        self.check_write(&name).await?;
        self.check_read(&name).await
    }

    async fn check_protection(&self, queue: &Queue) -> Result<(), BackendError> {
        let advice = match self.admin.run(async |connection| self.layout.declarer(connection, queue).await).await? {
            None | Some(Declarer::ThisVersion) => return Ok(()),
            Some(Declarer::EarlierVersion) => "an earlier version declared it",
            Some(Declarer::AnotherProgram) => "another program declared it",
        };
        let keys =
            if queue.topic.is_some() && queue.binding_keys.is_empty() { ", and set its binding_keys" } else { "" };
        Err(BackendKind::RabbitMq.unavailable(format!(
            "{advice}, so what it drops stays unexplained; unless it has a dead letter exchange, give it a policy with \
             dead-letter-exchange {} and dead-letter-routing-key {}{keys}",
            self.layout.router,
            self.layout.eviction_stream(queue)
        )))
    }
}
