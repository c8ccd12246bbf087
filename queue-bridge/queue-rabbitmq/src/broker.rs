//! RabbitMQ as the backend, in its usual layout: a topic is a topic exchange, and a subscription is a quorum queue that is
//! bound to it with `#`, or with its own keys.
//!
//! An exchange drops a message that no queue is bound for. So publishes are mandatory, and a returned message goes to the
//! topic's queue of unrouted messages, which the first subscription consumes before its own.

mod audit;
mod consumer;
mod copies;
mod dead_letters;
mod deliveries;
mod layout;
mod link;
mod logs;
mod publisher;
mod stream;
mod verify;

use crate::connection::Endpoints;
use crate::properties::ROUTING_KEY;
use crate::topology::{Binding, delete_exchange, has_exchange, message_count, purge_queue};
use async_trait::async_trait;
use basics::{KIB, Timestamp};
use dead_letters::DeadLetters;
use futures_util::future::try_join_all;
use layout::{Absence, Declarer, Layout, Obstacle};
use link::Link;
use parking_lot::Mutex;
use publisher::Publisher;
use queue_backend::{BackendError, BackendKind, Capability};
use queue_broker::{
    Broker, BrokerContext, Check, DeadLetterScan, Destination, Log, LogReader, OutgoingMessage, Queue, QueueCounts,
    Session, Workload,
};
use queue_engine::{NewMessage, QueueError, TopicPosition};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The longest short string of AMQP.
const SHORT_BYTES_MAX: usize = 255;
/// All headers share one frame of 128 KiB, and a dead letter's need room there too.
const HEADERS_BYTES_MAX: u64 = 120 * KIB;
/// How long a verified permission is taken for granted.
const PERMISSION_AGE_MAX: Duration = Duration::from_secs(5);

/// The clients of one replica.
pub struct RabbitMq {
    endpoints: Endpoints,
    /// Declares and counts. It never publishes, so a broker that is low on memory does not block it.
    admin: Link,
    messages: Publisher,
    /// For the logs, whose records must not wait behind large messages.
    control: Arc<Publisher>,
    layout: Layout,
    /// By the names of their streams.
    dead_indexes: Mutex<HashMap<String, Arc<Mutex<dead_letters::Index>>>>,
    /// When the permission to publish to a topic was last verified.
    writable_topics: Mutex<HashMap<String, Instant>>,
}

impl RabbitMq {
    /// Connects at the first call.
    pub fn new(endpoints: Endpoints, context: BrokerContext) -> RabbitMq {
        RabbitMq {
            admin: Link::new(endpoints.clone(), "admin"),
            messages: Publisher::new(Link::new(endpoints.clone(), "publisher")),
            control: Arc::new(Publisher::new(Link::new(endpoints.clone(), "control"))),
            layout: Layout::new(context),
            dead_indexes: Mutex::default(),
            writable_topics: Mutex::default(),
            endpoints,
        }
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

    async fn has_topic(&self, topic: &str) -> Result<bool, BackendError> {
        self.admin.run(async |connection| has_exchange(connection, topic).await).await
    }

    async fn create_topic(&self, topic: &str) -> Result<(), BackendError> {
        refuse_reserved(topic)?;
        self.admin.run(async |connection| layout::ensure_exchange(connection, topic).await).await?;
        self.admin.run(async |connection| self.layout.ensure_unrouted(connection, topic).await).await
    }

    async fn connect_topic(&self, topic: &str, queues: &[Queue]) -> Result<(), BackendError> {
        self.check_write(topic).await?;
        // The sentinel lets other replicas publish, so it follows the bindings. Those are then made once more, in case the
        // exchange was replaced in between.
        try_join_all(queues.iter().map(|queue| self.restore_queue(queue))).await?;
        self.admin.run(async |connection| self.layout.declare_sentinel(connection, topic).await).await?;
        try_join_all(queues.iter().map(|queue| self.bind_queue(queue, queue))).await.map(drop)
    }

    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError> {
        if topic.starts_with("amq.") {
            return Ok(());
        }
        self.admin.run(async |connection| delete_exchange(connection, topic).await).await
    }

    async fn release_topic(&self, topic: &str) -> Result<(), BackendError> {
        self.admin.run(async |connection| self.layout.release_topic(connection, topic).await).await
    }

    fn forget_topic(&self, topic: &str) {
        self.layout.forget_unrouted(topic);
    }

    async fn topic_size(&self, topic: &str) -> Result<u64, BackendError> {
        Ok(self.admin.run(async |connection| self.layout.count_unrouted(connection, topic).await).await?.unwrap_or(0))
    }

    async fn check_delayed(&self, topic: &str, _: &NewMessage) -> Result<(), BackendError> {
        if self.writable_topics.lock().get(topic).is_some_and(|at| at.elapsed() < PERMISSION_AGE_MAX) {
            return Ok(());
        }
        self.check_write(topic).await?;
        let mut topics = self.writable_topics.lock();
        topics.retain(|_, at| at.elapsed() < PERMISSION_AGE_MAX);
        topics.insert(topic.to_owned(), Instant::now());
        Ok(())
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
        let Some(topic) = queue.topic.clone() else { return Ok(()) };
        refuse_reserved(&topic)?;
        // The queues of the topic `amq` have such names too.
        refuse_reserved(&self.layout.source(queue))?;
        self.check_consumption(queue).await?;
        let declarer = self.admin.run(async |connection| self.layout.declarer(connection, queue).await).await?;
        queue.is_managed = declarer != Some(Declarer::AnotherProgram);
        let has_wildcard =
            queue.binding_keys.iter().flat_map(|key| key.split('.')).any(|word| word == "*" || word == "#");
        if has_wildcard && self.admin.run(async |connection| layout::is_direct(connection, &topic).await).await? {
            let message = format!("{topic} is a direct exchange, which has no wildcards; name each routing key");
            return Err(QueueError::Invalid(message).into());
        }
        if !queue.is_managed || !queue.binding_keys.is_empty() {
            // Its bindings decide what it gets.
            queue.takes_backlog = false;
        } else if self.admin.run(async |connection| layout::is_direct(connection, &topic).await).await? {
            let message =
                format!("{topic} is a direct exchange, so no binding gets all its messages; set binding_keys");
            return Err(QueueError::Invalid(message).into());
        }
        Ok(())
    }

    async fn check_takeover(&self, queue: &Queue) -> Result<(), BackendError> {
        let Some(obstacle) = self.admin.run(async |connection| self.layout.obstacle(connection, queue).await).await?
        else {
            return Ok(());
        };
        let reason = match obstacle {
            Obstacle::Transient => "is not durable, so a restart of the broker would lose its messages",
            Obstacle::AutoDelete => "is an auto-delete queue, so a restart of a replica would lose its messages",
            Obstacle::Stream => "is a stream, which does not remember what was acknowledged",
        };
        let name = self.layout.source(queue);
        Err(QueueError::Invalid(format!("{name} {reason}; give the subscription another queue")).into())
    }

    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.admin
            .run(async |connection| self.layout.ensure_queue(connection, queue, Absence::Expected).await)
            .await
            .map(drop)
    }

    async fn restore_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.admin
            .run(async |connection| self.layout.ensure_queue(connection, queue, Absence::Loss).await)
            .await
            .map(drop)
    }

    async fn bind_queue(&self, queue: &Queue, previous: &Queue) -> Result<(), BackendError> {
        self.admin.run(async |connection| self.layout.bind(connection, queue, previous).await).await?;
        self.admin.run(async |connection| self.layout.watch_topic(connection, queue).await).await
    }

    async fn check_deletion(&self, queue: &Queue) -> Result<(), BackendError> {
        self.admin.run(async |connection| self.layout.check_deletion(connection, queue).await).await
    }

    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.dead_indexes.lock().remove(&self.layout.dead_letters(&queue.name));
        self.admin.run(async |connection| self.layout.delete_subscription(connection, queue).await).await
    }

    fn keeps_source(&self, queue: &Queue) -> bool {
        !queue.is_managed
    }

    async fn release_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        let binding =
            Binding { source: &self.layout.router, destination: &self.layout.source(queue), key: &queue.name };
        self.admin.run(async |connection| binding.unbind_queue(connection).await).await?;
        self.admin.run(async |connection| self.layout.unwatch_topic(connection, queue).await).await
    }

    async fn seek(&self, _: &Queue, _: TopicPosition) -> Result<(), BackendError> {
        Err(self.kind().unsupported(Capability::Seeking))
    }

    async fn purge(&self, queue: &Queue) -> Result<(), BackendError> {
        for name in
            self.layout.backlog(queue).into_iter().chain([self.layout.returned(queue), self.layout.source(queue)])
        {
            self.admin.run(async |connection| purge_queue(connection, &name).await).await?;
            self.layout.audits.lock().reset(&queue.name);
        }
        Ok(())
    }

    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError> {
        let name = self.layout.source(queue);
        let mut counts = QueueCounts::default();
        if let Some(topic) = &queue.topic {
            let dead_letters = DeadLetters::for_queue(self, queue).await?;
            counts.dead = dead_letters.count(self).await?;
            let dead_records = dead_letters.record_count();
            counts.waiting = if queue.takes_backlog { self.topic_size(topic).await? } else { 0 };
            let returned =
                self.admin.run(async |connection| self.layout.count_returned(connection, queue).await).await?;
            counts.waiting += returned;
            counts.needs_consumer = returned > 0;
            self.admin.run(async |connection| self.layout.audit(connection, queue, dead_records).await).await?;
        }
        counts.waiting += self.admin.run(async |connection| self.layout.count(connection, &name).await).await?;
        Ok(counts)
    }

    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>> {
        self.publish_routed(to, messages).await
    }

    async fn consume(&self, session: &Session) -> Result<(), BackendError> {
        consumer::run(self, session).await
    }

    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        DeadLetters::for_queue(self, queue).await?.scan(self).await
    }

    async fn scan_evicted(&self) -> Result<Option<Box<dyn DeadLetterScan>>, BackendError> {
        let evicted = DeadLetters::new(self, self.layout.evicted.clone(), Timestamp::default());
        if evicted.count(self).await? == 0 {
            return Ok(None);
        }
        evicted.scan(self).await.map(Some)
    }

    async fn has_catalogue(&self) -> Result<bool, BackendError> {
        let name = Log::Catalogue.name(&self.layout.context.installation);
        Ok(self.admin.run(async |connection| message_count(connection, &name).await).await?.is_some())
    }

    async fn verify(&self, workload: &Workload) -> Vec<Check> {
        self.verify_workload(workload).await
    }

    async fn append(&self, log: Log, _key: &str, value: &[u8]) -> Result<(), BackendError> {
        logs::append(self, log, value).await
    }

    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError> {
        Ok(Box::new(logs::Reader::begin(self, log).await?))
    }

    async fn close(&self) {
        tokio::join!(self.admin.close(), self.messages.link.close(), self.control.link.close());
    }
}

#[cfg(test)]
mod tests;
