//! RabbitMQ as the backend, in its usual layout: a topic is a topic exchange, and a subscription is a quorum queue that is
//! bound to it with `#`.
//!
//! An exchange drops a message that no queue is bound for. So publishes are mandatory, and a returned message goes to the
//! topic's queue of unrouted messages, which the first subscription consumes before its own.

mod consumer;
mod dead_letters;
mod layout;
mod link;
mod logs;
mod publisher;

use crate::connection::Endpoints;
use crate::properties::ROUTING_KEY;
use crate::topology::{message_count, purge_queue};
use async_trait::async_trait;
use basics::KIB;
use link::Link;
use publisher::Publisher;
use queue_backend::{BackendError, BackendKind, Capability};
use queue_broker::{Broker, DeadLetterScan, Destination, Log, LogReader, OutgoingMessage, Queue, QueueCounts, Session};
use queue_engine::{NewMessage, QueueError, TopicPosition};

/// The longest short string of AMQP.
const SHORT_BYTES_MAX: usize = 255;
/// All headers share one frame of 128 KiB, and a dead letter's need room there too.
const HEADERS_BYTES_MAX: u64 = 120 * KIB;

/// The clients of one replica.
pub struct RabbitMq {
    endpoints: Endpoints,
    /// Declares and counts. It never publishes, so a broker that is low on memory does not block it.
    admin: Link,
    messages: Publisher,
    /// For the logs, whose records must not wait behind large messages.
    control: Publisher,
}

impl RabbitMq {
    /// Connects at the first call.
    pub fn new(endpoints: Endpoints) -> RabbitMq {
        RabbitMq {
            admin: Link::new(endpoints.clone(), "admin"),
            messages: Publisher::new(Link::new(endpoints.clone(), "publisher")),
            control: Publisher::new(Link::new(endpoints.clone(), "control")),
            endpoints,
        }
    }

    async fn count(&self, queue: &str) -> Result<u64, BackendError> {
        Ok(self.admin.run(async |connection| message_count(connection, queue).await).await?.unwrap_or(0))
    }
}

/// RabbitMQ never lets us declare such a name, and the exchange `amq.rabbitmq.trace` carries the messages of all tenants.
fn refuse_reserved(name: &str) -> Result<(), BackendError> {
    if name.starts_with("amq.") {
        let message = format!("RabbitMQ reserves names that begin with `amq.`, such as {name}; choose another topic");
        return Err(QueueError::Invalid(message).into());
    }
    Ok(())
}

#[async_trait]
impl Broker for RabbitMq {
    fn kind(&self) -> BackendKind {
        BackendKind::RabbitMq
    }

    fn blocks_publishers(&self) -> bool {
        self.control.link.is_blocked()
    }

    async fn create_topic(&self, topic: &str) -> Result<(), BackendError> {
        refuse_reserved(topic)?;
        self.admin.run(async |connection| layout::ensure_topic(connection, topic).await).await
    }

    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.admin.run(async |connection| layout::delete_topic(connection, topic).await).await
    }

    async fn topic_size(&self, topic: &str) -> Result<u64, BackendError> {
        self.count(&layout::unrouted(topic)).await
    }

    fn check(&self, message: &NewMessage) -> Result<(), BackendError> {
        let routing_key = message.headers.iter().find(|(name, _)| name == ROUTING_KEY).and_then(|(_, key)| key.text());
        let fields = [
            ("id", message.id.as_str()),
            ("content type", &message.content_type),
            ("routing key", routing_key.unwrap_or_default()),
        ];
        let mut texts =
            fields.into_iter().chain(message.headers.iter().map(|(name, _)| ("header name", name.as_str())));
        if let Some((what, _)) = texts.find(|(_, text)| text.len() > SHORT_BYTES_MAX) {
            return Err(QueueError::Invalid(format!(
                "the {what} is longer than the {SHORT_BYTES_MAX} bytes that RabbitMQ allows"
            ))
            .into());
        }
        let bytes: usize = message.headers.iter().map(|(name, value)| 6 + name.len() + value.bytes().len()).sum();
        if bytes as u64 > HEADERS_BYTES_MAX {
            return Err(BackendError::TooLarge {
                backend: self.kind(),
                reason: "its headers may total at most 120 KiB".to_owned(),
            });
        }
        Ok(())
    }

    async fn plan_queue(&self, queue: &mut Queue) -> Result<(), BackendError> {
        let (name, Some(topic)) = (queue.name.as_str(), queue.topic.as_deref()) else { return Ok(()) };
        // The queues of the topic `amq` have such names too.
        refuse_reserved(name)?;
        if self.admin.run(async |connection| layout::is_foreign(connection, name).await).await? {
            // Its own bindings decide what it gets.
            queue.takes_backlog = false;
        } else if self.admin.run(async |connection| layout::is_direct(connection, topic).await).await? {
            return Err(QueueError::Invalid(format!(
                "{topic} is a direct exchange, so no binding gets all its messages; declare the queue {name} and bind it to \
                 the routing keys that you need, then subscribe again"
            ))
            .into());
        }
        Ok(())
    }

    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.admin.run(async |connection| layout::ensure_subscription(connection, queue).await).await.map(drop)
    }

    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.admin.run(async |connection| layout::delete_subscription(connection, queue).await).await
    }

    async fn seek(&self, _: &Queue, _: TopicPosition) -> Result<(), BackendError> {
        Err(self.kind().unsupported(Capability::Seeking))
    }

    async fn purge(&self, queue: &Queue) -> Result<(), BackendError> {
        let backlog = if queue.takes_backlog { queue.topic.as_deref().map(layout::unrouted) } else { None };
        for name in backlog.iter().chain([&queue.name]) {
            self.admin.run(async |connection| purge_queue(connection, name).await).await?;
        }
        Ok(())
    }

    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError> {
        let mut counts = QueueCounts { waiting: self.count(&queue.name).await?, dead: 0 };
        if let Some(topic) = &queue.topic {
            counts.dead = self.count(&layout::dead_letters(&queue.name)).await?;
            counts.waiting += if queue.takes_backlog { self.topic_size(topic).await? } else { 0 };
        }
        Ok(counts)
    }

    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>> {
        self.publish_routed(to, messages).await
    }

    async fn consume(&self, session: &Session) -> Result<(), BackendError> {
        consumer::run(self, session).await
    }

    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        Ok(Box::new(dead_letters::Scan::begin(&self.endpoints, layout::dead_letters(&queue.name)).await?))
    }

    async fn append(&self, log: Log, _key: &str, value: &[u8]) -> Result<(), BackendError> {
        logs::append(&self.control, log, value).await
    }

    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError> {
        Ok(Box::new(logs::Reader::begin(&self.endpoints, log).await?))
    }

    async fn close(&self) {
        tokio::join!(self.admin.close(), self.messages.link.close(), self.control.link.close());
    }
}

#[cfg(test)]
mod tests;
