//! [`Broker`] for Kafka.
//!
//! Beside a topic, each subscription has two of its own: one for retries and redriven messages, which its group reads too, and
//! a compacted one for dead letters.

mod clients;
mod consumer;
mod dead_letters;
mod logs;
mod offsets;
mod records;
mod topics;

pub(crate) use clients::check_properties;

use crate::settings::KafkaSettings;
use async_trait::async_trait;
use clients::{Clients, KIND, Producers};
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::names::internal;
use queue_broker::{Broker, DeadLetterScan, Destination, Log, LogReader, OutgoingMessage, Queue, QueueCounts, Session};
use queue_engine::{NewMessage, QueueError, TopicPosition};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use topics::{Purpose, Topics};

/// The clients of one replica.
pub(crate) struct Kafka {
    clients: Clients,
    producers: Producers,
    topics: Topics,
    /// The positions of the running sessions, by their queues.
    running: Mutex<HashMap<String, Weak<Mutex<offsets::Positions>>>>,
    dead_indexes: Mutex<HashMap<String, Arc<Mutex<dead_letters::Index>>>>,
}

impl Kafka {
    pub(crate) fn new(settings: KafkaSettings) -> Result<Kafka, String> {
        let clients = Clients::new(settings);
        let producers = clients.producers()?;
        let topics = Topics::new(clients.clone(), producers.control.get());
        Ok(Kafka { clients, producers, topics, running: Mutex::default(), dead_indexes: Mutex::default() })
    }
}

/// The topic that holds the messages for one queue alone: a subscription's retries, or a delay step.
fn own_topic(queue: &str) -> String {
    if queue.starts_with(queue_broker::names::INTERNAL_PREFIX) { queue.to_owned() } else { internal("retry", queue) }
}

fn dead_topic(queue: &str) -> String {
    internal("dead", queue)
}

/// The topics that a queue's group reads.
fn read_topics(queue: &Queue) -> Vec<String> {
    queue.topic.iter().cloned().chain([own_topic(&queue.name)]).collect()
}

#[async_trait]
impl Broker for Kafka {
    fn kind(&self) -> BackendKind {
        KIND
    }

    async fn create_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.topics.ensure(&[(topic, Purpose::Messages)]).await
    }

    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.topics.delete(&[topic]).await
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

    async fn check_size(&self, topic: &str, bytes: u64) -> Result<(), BackendError> {
        self.topics.check_size(topic, bytes).await
    }

    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        let internal_topic = own_topic(&queue.name);
        let dead = dead_topic(&queue.name);
        match &queue.topic {
            Some(topic) => {
                self.topics
                    .ensure(&[
                        (topic, Purpose::Messages),
                        (&internal_topic, Purpose::Waiting),
                        (&dead, Purpose::Compacted),
                    ])
                    .await
            }
            None => self.topics.ensure(&[(&internal_topic, Purpose::Waiting)]).await,
        }
    }

    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.topics.delete_group(&queue.name).await?;
        self.dead_indexes.lock().remove(&queue.name);
        self.topics.delete(&[&own_topic(&queue.name), &dead_topic(&queue.name)]).await
    }

    async fn seek(&self, queue: &Queue, to: TopicPosition) -> Result<(), BackendError> {
        offsets::seek(self, queue, to).await
    }

    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError> {
        let waiting = offsets::waiting(self, queue).await?;
        let dead = if queue.topic.is_some() { dead_letters::refresh(self, queue).await?.lock().len() } else { 0 };
        Ok(QueueCounts { waiting, dead })
    }

    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>> {
        let (topic, purpose) = match to {
            Destination::Topic(topic) => (topic.clone(), Purpose::Messages),
            Destination::Queue(queue) => (own_topic(queue), Purpose::Waiting),
            Destination::DeadLetters(queue) => (dead_topic(queue), Purpose::Compacted),
        };
        let send = || records::publish(&self.producers, &topic, purpose, messages);
        let outcomes = match send().await {
            // An operator has deleted it.
            outcomes if outcomes.iter().all(records::lacks_topic) && !outcomes.is_empty() => {
                if self.topics.ensure(&[(&topic, purpose)]).await.is_ok() { send().await } else { outcomes }
            }
            outcomes => outcomes,
        };
        outcomes.into_iter().map(|outcome| outcome.map_err(|error| self.clients.write_failed(&error))).collect()
    }

    async fn consume(&self, session: &Session) -> Result<(), BackendError> {
        consumer::run(self, session).await
    }

    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        Ok(Box::new(dead_letters::Scan::begin(self, queue).await?))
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
