//! [`Broker`] for Kafka.
//!
//! Beside a topic, each subscription has two of its own: one for retries and redriven messages, which its group reads too, and
//! a compacted one for dead letters.

mod admin;
mod audit;
mod clients;
mod consumer;
mod dead_letters;
mod logs;
mod offsets;
mod records;
mod topics;
mod verify;

pub(crate) use clients::check_properties;

use crate::layout::{Purpose, dead_topic, queue_topics, waiting_topic};
use crate::settings::KafkaSettings;
use async_trait::async_trait;
use audit::Audit;
use basics::Timestamp;
use clients::{Clients, KIND, Producers};
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::{
    Broker, BrokerContext, Check, DeadLetterScan, Destination, Installation, Log, LogReader, OutgoingMessage, Queue,
    QueueCounts, Session, TopicIds, Workload,
};
use queue_engine::{NewMessage, QueueError, TopicPosition};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use topics::Topics;

type SharedAudit = Arc<Mutex<Audit>>;

/// The clients of one replica.
pub(crate) struct Kafka {
    clients: Clients,
    producers: Producers,
    topics: Arc<Topics>,
    /// By the names of their queues, each with the time at which its queue was created.
    audits: Mutex<HashMap<String, (Timestamp, SharedAudit)>>,
    /// The positions of the running sessions, by their queues.
    running: Mutex<HashMap<String, Weak<Mutex<offsets::Positions>>>>,
    known_commits: Mutex<HashMap<String, offsets::KnownCommits>>,
    dead_indexes: Mutex<HashMap<String, Arc<Mutex<dead_letters::Index>>>>,
}

impl Kafka {
    pub(crate) fn new(settings: KafkaSettings, context: BrokerContext) -> Result<Kafka, String> {
        let clients = Clients::new(settings, context);
        let producers = clients.producers()?;
        let topics = Arc::new(Topics::new(clients.clone(), producers.control.get()));
        Ok(Kafka {
            clients,
            producers,
            topics,
            audits: Mutex::default(),
            running: Mutex::default(),
            known_commits: Mutex::default(),
            dead_indexes: Mutex::default(),
        })
    }

    fn installation(&self) -> &Installation {
        &self.clients.context.installation
    }

    /// The topics that a queue's group reads.
    fn read_topics(&self, queue: &Queue) -> Vec<String> {
        queue.topic.iter().cloned().chain([waiting_topic(self.installation(), &queue.name)]).collect()
    }

    fn audit(&self, queue: &Queue) -> SharedAudit {
        let mut audits = self.audits.lock();
        if let Some((created_at, audit)) = audits.get(&queue.name)
            && *created_at == queue.created_at
        {
            return audit.clone();
        }
        let audit = Arc::new(Mutex::new(Audit::new(queue.name.clone(), self.clients.context.losses.clone())));
        audits.insert(queue.name.clone(), (queue.created_at, audit.clone()));
        audit
    }
}

#[async_trait]
impl Broker for Kafka {
    fn kind(&self) -> BackendKind {
        KIND
    }

    async fn has_topic(&self, topic: &str) -> Result<bool, BackendError> {
        Ok(self.topics.describe(topic).await?.is_some())
    }

    async fn create_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.topics.ensure(topic, Purpose::Messages).await
    }

    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.topics.delete(topic).await
    }

    async fn topic_size(&self, topic: &str) -> Result<u64, BackendError> {
        let watermarks = self.topics.watermarks(vec![topic.to_owned()]).await?;
        Ok(watermarks.values().map(|(low, high)| high.abs_diff(*low)).sum())
    }

    fn check(&self, message: &NewMessage) -> Result<(), BackendError> {
        // librdkafka would read such a name back as a shorter one.
        if message.headers.iter().any(|(name, _)| name.contains('\0')) {
            Err(QueueError::Invalid("a header name contains a null character".to_owned()).into())
        } else {
            Ok(())
        }
    }

    async fn check_delayed(&self, topic: &str, message: &NewMessage) -> Result<(), BackendError> {
        self.check_message(topic, message).await
    }

    async fn plan_queue(&self, queue: &mut Queue) -> Result<(), BackendError> {
        for (topic, purpose) in queue_topics(self.installation(), queue) {
            self.check_internal(&topic, purpose).await?;
        }
        let Some(topic) = &queue.topic else { return Ok(()) };
        self.check_topic(topic, &[verify::READ]).await?;
        self.check_group(&self.installation().source(queue)).await
    }

    async fn has_position(&self, queue: &Queue) -> Result<bool, BackendError> {
        offsets::has_commits(self, queue).await
    }

    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.restore_queue(queue).await?;
        basics::ignore_error(offsets::commit_beginning(self, queue).await, "the group has members, which commit");
        Ok(())
    }

    async fn restore_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        let mut topics = queue_topics(self.installation(), queue);
        if self.clients.context.creates_on_use {
            topics.extend(queue.topic.clone().map(|topic| (topic, Purpose::Messages)));
        }
        let creations = topics.iter().map(|(topic, purpose)| self.topics.ensure(topic, *purpose));
        futures_util::future::try_join_all(creations).await.map(drop)
    }

    async fn check_deletion(&self, queue: &Queue) -> Result<(), BackendError> {
        for (topic, _) in queue_topics(self.installation(), queue) {
            let rules = self.topics.rules(&topic, Duration::ZERO).await?;
            if let Err(error) = verify::require(&topic, &rules, &[verify::DELETE]) {
                let advice = "to leave it at the broker, delete the subscription with ?forget=true";
                return Err(KIND.unavailable(format!("{}; {advice}", error.reason())));
            }
        }
        Ok(())
    }

    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.dead_indexes.lock().remove(&queue.name);
        self.audits.lock().remove(&queue.name);
        // A cluster can forbid the deletion of all topics, and the group must then keep its offsets.
        for (topic, _) in queue_topics(self.installation(), queue) {
            self.topics.delete(&topic).await?;
        }
        if self.keeps_source(queue) {
            return Ok(());
        }
        // The dead letters are gone, so it is too late to refuse the deletion.
        let group = self.installation().source(queue);
        if let Err(error) = self.topics.delete_group(&group).await {
            let error = error.reason();
            tracing::warn!(group = group.as_str(), error = error.as_str(), "the group of a deleted subscription stays");
        }
        Ok(())
    }

    /// A named group may have other topics, or go back to its native consumers.
    fn keeps_source(&self, queue: &Queue) -> bool {
        queue.source.is_some()
    }

    async fn seek(&self, queue: &Queue, to: TopicPosition) -> Result<(), BackendError> {
        let outcome = offsets::seek(self, queue, to).await;
        self.known_commits.lock().remove(&queue.name);
        outcome
    }

    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError> {
        let waiting = offsets::waiting(self, queue).await?;
        let dead = if queue.topic.is_some() { dead_letters::refresh(self, queue).await?.lock().len() } else { 0 };
        Ok(QueueCounts { waiting, dead, needs_consumer: false })
    }

    async fn topic_ids(&self, queue: &Queue, age_max: Duration) -> Result<TopicIds, BackendError> {
        let internal = queue_topics(self.installation(), queue).into_iter().map(|(topic, _)| topic);
        let mut ids = TopicIds::new();
        for topic in internal.chain(queue.topic.clone()) {
            if let Some(id) = self.topics.recent_id(&topic, age_max).await? {
                ids.insert(topic, id);
            }
        }
        Ok(ids)
    }

    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>> {
        let (topic, purpose) = match to {
            Destination::Topic(topic) => (topic.clone(), Purpose::Messages),
            Destination::Queue(queue) => (waiting_topic(self.installation(), queue), Purpose::Waiting),
            Destination::DeadLetters(queue) => (dead_topic(self.installation(), queue), Purpose::Compacted),
        };
        let outcomes = records::publish(self, &topic, purpose, messages).await;
        outcomes
            .into_iter()
            .map(|outcome| {
                if records::lacks_topic(&outcome) {
                    return Err(QueueError::NoTopic(topic.clone()).into());
                }
                outcome.map_err(|error| self.clients.write_failed(&error))
            })
            .collect()
    }

    async fn consume(&self, session: &Session) -> Result<(), BackendError> {
        consumer::run(self, session).await
    }

    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        Ok(Box::new(dead_letters::Scan::begin(self, queue).await?))
    }

    async fn has_catalogue(&self) -> Result<bool, BackendError> {
        self.has_topic(&Log::Catalogue.name(self.installation())).await
    }

    async fn verify(&self, workload: &Workload) -> Vec<Check> {
        self.verify_workload(workload).await
    }

    async fn append(&self, log: Log, key: &str, value: &[u8]) -> Result<(), BackendError> {
        logs::append(self, log, key, value).await
    }

    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError> {
        Ok(Box::new(logs::Reader::begin(self, log).await?))
    }

    /// The producers close when they are dropped, and no publish that was confirmed waits in them.
    async fn close(&self) {}
}
