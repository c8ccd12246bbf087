//! Verifies permissions and the settings of topics: for `doctor`, and before a change that must not fail half way.

use super::Kafka;
use super::admin::Operation;
use super::clients::KIND;
use super::topics::TopicRules;
use crate::layout::{Purpose, internal_topics};
use basics::{ByteSize, KIB};
use queue_backend::BackendError;
use queue_broker::{Check, Severity, Workload};
use queue_engine::{NewMessage, QueueError};
use rdkafka::consumer::{CommitMode, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::{Offset, TopicPartitionList};
use std::sync::Arc;
use std::time::Duration;

/// What our headers and the batch around a message add to it.
const OVERHEAD_BYTES: u64 = KIB;
/// How long the rules of a topic are taken for granted.
pub(super) const RULES_AGE_MAX: Duration = Duration::from_secs(5);
/// A message waits 18 hours in the longest delay step, and retries wait for their consumers.
const WAITING_RETENTION_MS_MIN: u64 = 2 * 86_400_000;

const COMPACTED: &str = "it is compacted, so a later message can replace an unread one with its key, and gaps stay unexplained; \
                         set cleanup.policy=delete if every message matters";

/// An operation of Kafka's ACLs, with its name there.
#[derive(Clone, Copy)]
pub(super) struct Right(Operation, &'static str);

pub(super) const READ: Right = Right(Operation::RD_KAFKA_ACL_OPERATION_READ, "Read");
const WRITE: Right = Right(Operation::RD_KAFKA_ACL_OPERATION_WRITE, "Write");
pub(super) const DELETE: Right = Right(Operation::RD_KAFKA_ACL_OPERATION_DELETE, "Delete");
const DESCRIBE_CONFIGS: Right = Right(Operation::RD_KAFKA_ACL_OPERATION_DESCRIBE_CONFIGS, "DescribeConfigs");

impl Kafka {
    pub(super) async fn verify_workload(&self, workload: &Workload) -> Vec<Check> {
        let installation = self.installation();
        let mut checks = Vec::new();
        for (topic, severity) in &workload.published {
            let outcome = self.check_topic(topic, &[WRITE, DESCRIBE_CONFIGS]).await;
            checks.push(Check::new(format!("publishing to {topic}"), *severity, outcome));
            if !workload.consumed_topics().into_iter().any(|consumed| consumed == topic)
                && let Ok(rules) = self.topics.rules(topic, RULES_AGE_MAX).await
            {
                checks.extend(warning(topic, durability_risk(&rules)));
            }
        }
        let mut message_bytes_max = 0;
        for topic in workload.consumed_topics() {
            let outcome = self.check_topic(topic, &[READ, DESCRIBE_CONFIGS]).await;
            checks.push(Check::new(format!("consuming {topic}"), Severity::Failure, outcome));
            if let Ok(rules) = self.topics.rules(topic, RULES_AGE_MAX).await {
                message_bytes_max = message_bytes_max.max(rules.limit("max.message.bytes").unwrap_or(0));
                checks.extend(warning(topic, rules.is_compacted().then_some(COMPACTED)));
                checks.extend(warning(topic, durability_risk(&rules)));
            }
        }
        let sources = Vec::from_iter(workload.queues.iter().map(|queue| installation.source(queue)));
        for group in [self.clients.reader_group()].into_iter().chain(sources) {
            checks.push(Check::new(format!("group {group}"), Severity::Failure, self.check_group(&group).await));
        }
        for (topic, purpose) in internal_topics(installation, workload) {
            checks.push(Check::new(
                format!("topic {topic}"),
                Severity::Failure,
                self.check_internal(&topic, purpose).await,
            ));
            if let Ok(rules) = self.topics.rules(&topic, RULES_AGE_MAX).await
                && purpose.holds_copies()
            {
                checks.extend(warning(&topic, internal_risk(&rules, purpose, message_bytes_max)));
            }
        }
        checks
    }

    /// Fails unless a publisher's topic exists and grants these rights, or will be created.
    pub(super) async fn check_topic(&self, topic: &str, rights: &[Right]) -> Result<(), BackendError> {
        let rules = self.topics.rules(topic, Duration::ZERO).await?;
        if rules.description.is_some() {
            return require(topic, &rules, rights);
        }
        if !self.clients.context.creates_on_use {
            return Err(KIND.unavailable(format!("the topic {topic} does not exist")));
        }
        self.topics.check_creation(topic, Purpose::Messages).await
    }

    /// Fails unless an internal topic is fit for its purpose, or can be created.
    pub(super) async fn check_internal(&self, topic: &str, purpose: Purpose) -> Result<(), BackendError> {
        let rules = self.topics.rules(topic, Duration::ZERO).await?;
        if rules.description.is_none() {
            return self.topics.check_creation(topic, purpose).await;
        }
        require(topic, &rules, &[READ, WRITE, DESCRIBE_CONFIGS])?;
        if let Some((name, needed)) = purpose.settings().first()
            && let Some(found) = rules.settings.get(*name)
            && purpose.holds_copies()
            && found != needed
        {
            return Err(KIND.unavailable(format!(
                "the topic {topic} would lose records with {name}={found}; set {name}={needed}"
            )));
        }
        Ok(())
    }

    /// Fails if the user may not join a group. Kafka checks that first in a commit, so one for a missing topic finds it out.
    pub(super) async fn check_group(&self, group: &str) -> Result<(), BackendError> {
        let owned = self.clients.consumer(group, self.clients.reporter.clone())?;
        let consumer = Arc::clone(&owned);
        let topic = self.installation().singleton("probe");
        let commit = self.clients.blocking(move || {
            let mut offsets = TopicPartitionList::new();
            offsets.add_partition_offset(&topic, 0, Offset::Offset(0))?;
            Ok(consumer.commit(&offsets, CommitMode::Sync))
        });
        // Without any right on the group, the commit only waits for a coordinator, and the refusal comes as an event.
        let refusal = async { while !owned.recv().await.is_err_and(|error| is_group_refused(&error)) {} };
        let is_refused = tokio::select! {
            outcome = commit => outcome?.is_err_and(|error| is_group_refused(&error)),
            () = refusal => true,
        };
        if is_refused {
            let code = RDKafkaErrorCode::GroupAuthorizationFailed;
            return Err(KIND.unavailable(format!("cannot join the group {group}: {code}")));
        }
        Ok(())
    }

    /// Fails if a topic would refuse a message.
    pub(super) async fn check_message(&self, topic: &str, message: &NewMessage) -> Result<(), BackendError> {
        let rules = self.topics.rules(topic, RULES_AGE_MAX).await?;
        require(topic, &rules, &[WRITE])?;
        check_key(&rules, message)?;
        let limit = rules.message_bytes_max();
        if message.check()? + OVERHEAD_BYTES > limit {
            let reason = format!("max.message.bytes of the topic is {}", ByteSize(limit));
            return Err(BackendError::TooLarge { backend: KIND, reason });
        }
        Ok(())
    }
}

fn is_group_refused(error: &KafkaError) -> bool {
    error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed)
}

fn check_key(rules: &TopicRules, message: &NewMessage) -> Result<(), QueueError> {
    if rules.is_compacted() && message.ordering_key.as_deref().is_none_or(str::is_empty) {
        return Err(QueueError::Invalid("the topic is compacted, so a message needs an ordering key".to_owned()));
    }
    Ok(())
}

/// Fails if the user lacks one of these rights on an existing topic.
pub(super) fn require(topic: &str, rules: &TopicRules, rights: &[Right]) -> Result<(), BackendError> {
    for Right(operation, name) in rights {
        if rules.description.as_ref().is_some_and(|description| !description.allows(*operation)) {
            return Err(KIND.unavailable(format!("the user is not authorized to {name} the topic {topic}")));
        }
    }
    Ok(())
}

fn warning(topic: &str, risk: Option<&str>) -> Option<Check> {
    let problem = Some((Severity::Warning, risk?.to_owned()));
    Some(Check { subject: format!("settings of the topic {topic}"), problem })
}

fn durability_risk(rules: &TopicRules) -> Option<&'static str> {
    let is_unclean = rules.settings.get("unclean.leader.election.enable").is_some_and(|value| value == "true");
    is_unclean.then_some("a failover can lose confirmed messages; set unclean.leader.election.enable=false")
}

fn internal_risk(rules: &TopicRules, purpose: Purpose, message_bytes_max: u64) -> Option<&'static str> {
    let is_brief = rules.limit("retention.ms").is_some_and(|millis| millis < WAITING_RETENTION_MS_MIN);
    if purpose == Purpose::Waiting && (is_brief || rules.limit("retention.bytes").is_some()) {
        return Some(
            "retention can remove waiting messages; set retention.ms to two days or more, and retention.bytes=-1",
        );
    }
    if rules.message_bytes_max() < message_bytes_max + 2 * OVERHEAD_BYTES {
        return Some("the largest messages of your topics do not fit; set max.message.bytes 2 KiB above theirs");
    }
    durability_risk(rules)
}
