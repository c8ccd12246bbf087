//! Declares, restores and deletes the exchanges, queues and streams of an installation.
//!
//! Always true:
//! - a queue that we declare dead-letters into a stream, so a policy can move its messages but not drop them;
//! - an exchange or a queue that another program has declared keeps its arguments and bindings, and such a queue is not deleted;
//! - nothing is published to the default exchange, because that permission opens every queue of the virtual host.

use super::audit::{Audits, Reading};
use crate::connection::within;
use crate::error::{ACCESS_REFUSED, NOT_FOUND, PRECONDITION_FAILED, RabbitError};
use crate::topology::{
    Binding, REST, declare_exchange, declare_quorum_queue, declare_stream, delete_exchange, delete_queue, has_exchange,
    is_missing, is_stream, look_up, message_count, open_channel,
};
use basics::ignore_error;
use lapin::options::{ExchangeBindOptions, ExchangeDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use parking_lot::Mutex;
use queue_broker::{BrokerContext, LossReason, Queue};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// How long a message may stay unacknowledged before the broker closes its channel: 24 days instead of 30 minutes. Leases,
/// retry pauses and delay steps are longer than that default.
const CONSUMER_TIMEOUT_MS: i32 = i32::MAX;
/// Only retention frees the space of a stream. This is also how long the embedded queue keeps dead letters by default.
const STREAM_AGE_MAX: &str = "30D";
/// Retention removes whole segments, and the broker's default of 500 MB would rarely fill.
const STREAM_SEGMENT_BYTES: i32 = 16_000_000;
/// Unrouted messages of one topic. At the limit, further ones are refused.
const UNROUTED_MAX: i32 = 1_000_000;
/// How long a replica relies on what it has done to a marker of unrouted messages. Other replicas change it too.
const MARK_AGE_MAX: Duration = Duration::from_secs(60);

/// Who has declared a queue. Arguments cannot be read, so this is found out by declaring it again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Declarer {
    ThisVersion,
    /// It has no dead letter exchange.
    EarlierVersion,
    AnotherProgram,
}

/// Why another program's queue cannot hold the messages of a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Obstacle {
    Transient,
    AutoDelete,
    Stream,
}

/// What it means when a queue is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Absence {
    Expected,
    Loss,
}

/// Whether a subscription has an exchange that disappears with its topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Watch {
    Active,
    /// The user lacks the permission.
    Refused,
}

pub(super) struct Layout {
    pub(super) context: BrokerContext,
    /// The direct exchange through which each queue and stream of the installation is reached alone.
    pub(super) router: String,
    /// The stream for what a policy removes from delay steps and from queues of unrouted messages.
    pub(super) evicted: String,
    /// The messages that each queue had when it was last counted. They are lost if the queue disappears.
    known_counts: Mutex<HashMap<String, u64>>,
    /// By the name of that exchange and the time at which its subscription was created.
    watches: Mutex<HashMap<(String, i64), Watch>>,
    /// By topics: whether this replica has last declared or deleted the marker of unrouted messages, and when.
    unrouted_marks: Mutex<HashMap<String, (bool, Instant)>>,
    pub(super) audits: Mutex<Audits>,
}

impl Layout {
    pub(super) fn new(context: BrokerContext) -> Layout {
        let router = context.installation.singleton("queues");
        let evicted = context.installation.singleton("evicted");
        Layout {
            context,
            router,
            evicted,
            known_counts: Mutex::default(),
            watches: Mutex::default(),
            unrouted_marks: Mutex::default(),
            audits: Mutex::default(),
        }
    }

    pub(super) fn source(&self, queue: &Queue) -> String {
        self.context.installation.source(queue)
    }

    /// The queue for the messages of a topic that no queue was bound for.
    pub(super) fn unrouted(&self, topic: &str) -> String {
        self.context.installation.internal("unrouted", topic)
    }

    /// An exchange that exists while that queue has messages. It tells a new replica that a missing queue was not empty.
    fn unrouted_marker(&self, topic: &str) -> String {
        self.context.installation.internal("parked", topic)
    }

    /// The queue of unrouted messages that a subscription consumes before its own.
    pub(super) fn backlog(&self, queue: &Queue) -> Option<String> {
        if queue.takes_backlog { queue.topic.as_deref().map(|topic| self.unrouted(topic)) } else { None }
    }

    /// The queue for the [copies](super::copies) of a subscription whose own queue was declared elsewhere.
    pub(super) fn returned(&self, queue: &Queue) -> String {
        self.context.installation.internal("returned", &queue.name)
    }

    /// The stream for the dead letters of a subscription.
    pub(super) fn dead_letters(&self, queue: &str) -> String {
        self.context.installation.internal("letters", queue)
    }

    /// The queue in which earlier versions kept them.
    pub(super) fn earlier_dead_letters(&self, queue: &str) -> String {
        self.context.installation.internal("dead", queue)
    }

    /// An exchange that exists only as long as a topic's exchange has not been deleted since its queues were bound.
    pub(super) fn sentinel(&self, topic: &str) -> String {
        self.context.installation.internal("sentinel", topic)
    }

    /// Counts the waiting messages of a queue.
    pub(super) async fn count(&self, connection: &Connection, name: &str) -> Result<u64, RabbitError> {
        let Some(count) = message_count(connection, name).await? else { return Ok(0) };
        self.known_counts.lock().insert(name.to_owned(), count);
        Ok(count)
    }

    /// Samples a subscription's queue if that is due, and reports the messages that are missing from it.
    /// `dead_records` is that of [`Reading`].
    pub(super) async fn audit(
        &self,
        connection: &Connection,
        queue: &Queue,
        dead_records: u64,
    ) -> Result<(), RabbitError> {
        let Some(period) = self.audits.lock().begin_sample(queue, Instant::now()) else { return Ok(()) };
        let Some(found) = look_up(connection, &self.source(queue)).await? else { return Ok(()) };
        let reading =
            Reading { waiting: found.message_count().into(), consumer_count: found.consumer_count(), dead_records };
        let lost_count = self.audits.lock().end_sample(&queue.name, period, reading);
        if lost_count > 0 {
            self.context.losses.report(&queue.name, LossReason::Shortfall, lost_count);
        }
        Ok(())
    }

    /// Notes messages that a queue has beyond its last count.
    pub(super) fn add_known(&self, name: &str, count: u64) {
        *self.known_counts.lock().entry(name.to_owned()).or_default() += count;
    }

    fn take_known(&self, name: &str) -> u64 {
        self.known_counts.lock().remove(name).unwrap_or(0)
    }

    /// Makes a queue or stream reachable through the router.
    pub(super) async fn route(&self, connection: &Connection, name: &str) -> Result<(), RabbitError> {
        declare_exchange(connection, &self.router, ExchangeKind::Direct).await?;
        Binding { source: &self.router, destination: name, key: name }.bind_queue(connection).await
    }

    pub(super) async fn ensure_stream(&self, connection: &Connection, name: &str) -> Result<(), RabbitError> {
        let mut arguments = FieldTable::default();
        arguments.insert("x-max-age".into(), AMQPValue::LongString(STREAM_AGE_MAX.into()));
        arguments.insert("x-stream-max-segment-size-bytes".into(), AMQPValue::LongInt(STREAM_SEGMENT_BYTES));
        declare_stream(connection, name, arguments).await?;
        self.route(connection, name).await
    }

    /// Ensures a topic's queue of unrouted messages.
    pub(super) async fn ensure_unrouted(&self, connection: &Connection, topic: &str) -> Result<(), RabbitError> {
        let name = self.unrouted(topic);
        if self.count_unrouted(connection, topic).await?.is_none() {
            self.ensure_stream(connection, &self.evicted).await?;
            let mut arguments = self.arguments(&self.evicted);
            arguments.insert("x-max-length".into(), AMQPValue::LongInt(UNROUTED_MAX));
            declare_quorum_queue(connection, &name, arguments).await?;
            tokio::time::sleep(REST).await;
        }
        self.route(connection, &name).await
    }

    /// `None` if the queue is missing. It has no consumer before the first subscription, so a policy can expire it.
    pub(super) async fn count_unrouted(
        &self,
        connection: &Connection,
        topic: &str,
    ) -> Result<Option<u64>, RabbitError> {
        let name = self.unrouted(topic);
        let found = look_up(connection, &name).await?;
        let count = found.as_ref().map(|found| u64::from(found.message_count()));
        match (count, self.take_known(&name)) {
            (Some(0), _) => {}
            (Some(count), _) => self.add_known(&name, count),
            (None, 0) if self.is_marked_as(topic, false) => {}
            (None, 0) if !has_exchange(connection, &self.unrouted_marker(topic)).await? => {}
            (None, 0) => {
                // While its node is down, the marker stays as it is.
                if !is_missing(connection, &name).await? {
                    return Ok(None);
                }
                self.context.losses.report(&name, LossReason::Unrouted, 0);
            }
            (None, known) => self.context.losses.report(&name, LossReason::Deleted, known),
        }
        let has_messages = count > Some(0);
        // The count leaves out the messages that a consumer holds.
        let is_consumed = found.is_some_and(|found| found.consumer_count() > 0);
        if has_messages || !is_consumed {
            ignore_error(self.mark_unrouted(connection, topic, has_messages).await, "the next count tries again");
        }
        Ok(count)
    }

    /// Tells whether [`Layout::mark_unrouted`] would have nothing to do.
    pub(super) fn is_marked_as(&self, topic: &str, has_messages: bool) -> bool {
        let mark = self.unrouted_marks.lock().get(topic).copied();
        mark.is_some_and(|(marked, at)| marked == has_messages && at.elapsed() < MARK_AGE_MAX)
    }

    /// Records at the broker whether a topic has unrouted messages.
    pub(super) async fn mark_unrouted(
        &self,
        connection: &Connection,
        topic: &str,
        has_messages: bool,
    ) -> Result<(), RabbitError> {
        if self.is_marked_as(topic, has_messages) {
            return Ok(());
        }
        let marker = self.unrouted_marker(topic);
        if has_messages {
            declare_exchange(connection, &marker, ExchangeKind::Fanout).await?;
        } else {
            delete_exchange(connection, &marker).await?;
        }
        self.unrouted_marks.lock().insert(topic.to_owned(), (has_messages, Instant::now()));
        Ok(())
    }

    /// Reports a loss if an existing subscription has no stream of dead letters. The caller then declares it again.
    pub(super) async fn check_dead_letters(&self, connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
        let stream = self.dead_letters(&queue.name);
        if queue.topic.is_none() || !is_missing(connection, &stream).await? {
            return Ok(());
        }
        // A subscription of an earlier version has a queue instead.
        if is_missing(connection, &self.earlier_dead_letters(&queue.name)).await? {
            self.context.losses.report(&stream, LossReason::Deleted, 0);
        }
        Ok(())
    }

    /// Counts the waiting messages in a subscription's queue of returned messages.
    pub(super) async fn count_returned(&self, connection: &Connection, queue: &Queue) -> Result<u64, RabbitError> {
        let name = self.returned(queue);
        // Most subscriptions have none, and the broker logs an error for each look at a missing queue.
        if queue.is_managed && !self.known_counts.lock().contains_key(&name) {
            return Ok(0);
        }
        self.ensure_returned(connection, queue).await
    }

    /// Ensures a subscription's queue of returned messages, and counts those that wait there.
    async fn ensure_returned(&self, connection: &Connection, queue: &Queue) -> Result<u64, RabbitError> {
        let name = self.returned(queue);
        let count = message_count(connection, &name).await?;
        let known = self.known_counts.lock().insert(name.clone(), count.unwrap_or(0)).unwrap_or(0);
        if count.is_none() {
            if known > 0 {
                self.context.losses.report(&queue.name, LossReason::Deleted, known);
            }
            declare_quorum_queue(connection, &name, self.arguments(&self.eviction_stream(queue))).await?;
            tokio::time::sleep(REST).await;
        }
        self.route(connection, &name).await?;
        Ok(count.unwrap_or(0))
    }

    /// Ensures the queue of a subscription with its dead letters and its bindings, or the queue of a delay step.
    pub(super) async fn ensure_queue(
        &self,
        connection: &Connection,
        queue: &Queue,
        absence: Absence,
    ) -> Result<Declarer, RabbitError> {
        if absence == Absence::Loss {
            self.check_dead_letters(connection, queue).await?;
        }
        self.ensure_stream(connection, &self.eviction_stream(queue)).await?;
        let backlog = async {
            match &queue.topic {
                Some(topic) if queue.takes_backlog => self.ensure_unrouted(connection, topic).await,
                Some(_) | None => Ok(()),
            }
        };
        let (declarer, ()) = tokio::try_join!(self.ensure_source(connection, queue, absence), backlog)?;
        let name = self.source(queue);
        Binding { source: &self.router, destination: &name, key: &queue.name }.bind_queue(connection).await?;
        let Some(topic) = &queue.topic else { return Ok(declarer) };
        if declarer != Declarer::ThisVersion {
            self.ensure_returned(connection, queue).await?;
        }
        if self.context.creates_on_use {
            ensure_exchange(connection, topic).await?;
        }
        // Without its exchange, the queue can still be drained.
        if has_exchange(connection, topic).await? {
            let declared = Queue { is_managed: declarer != Declarer::AnotherProgram, ..queue.clone() };
            self.bind(connection, &declared, &declared).await?;
            self.watch_topic(connection, queue).await?;
        }
        Ok(declarer)
    }

    async fn ensure_source(
        &self,
        connection: &Connection,
        queue: &Queue,
        absence: Absence,
    ) -> Result<Declarer, RabbitError> {
        if let Some(declarer) = self.declarer(connection, queue).await? {
            return Ok(declarer);
        }
        let name = self.source(queue);
        let known = self.take_known(&name);
        self.audits.lock().reset(&queue.name);
        if absence == Absence::Loss {
            self.context.losses.report(&queue.name, LossReason::Deleted, known);
        }
        declare_quorum_queue(connection, &name, self.arguments(&self.eviction_stream(queue))).await?;
        tokio::time::sleep(REST).await;
        Ok(Declarer::ThisVersion)
    }

    /// Binds a queue to its topic, and then removes the bindings that only its `previous` definition had.
    pub(super) async fn bind(
        &self,
        connection: &Connection,
        queue: &Queue,
        previous: &Queue,
    ) -> Result<(), RabbitError> {
        let Some(topic) = &queue.topic else { return Ok(()) };
        let name = self.source(queue);
        let keys = binding_keys(queue);
        for key in &keys {
            Binding { source: topic, destination: &name, key }.bind_queue(connection).await?;
        }
        // A definition of an earlier version does not say who declared its queue.
        let previous = Queue { is_managed: queue.is_managed, ..previous.clone() };
        for key in binding_keys(&previous) {
            if !keys.contains(&key) {
                Binding { source: topic, destination: &name, key }.unbind_queue(connection).await?;
            }
        }
        Ok(())
    }

    /// Declares the sentinel of a topic. The broker deletes it with its only binding, which goes when the topic is deleted.
    pub(super) async fn declare_sentinel(&self, connection: &Connection, topic: &str) -> Result<(), RabbitError> {
        self.declare_dependent(connection, &self.sentinel(topic), topic).await
    }

    /// Reports that a subscription's topic was replaced since the last call. The subscription was unbound then, and has missed
    /// what other programs and installations published. Only a user who may write to the topic can find that out.
    pub(super) async fn watch_topic(&self, connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
        let Some(topic) = &queue.topic else { return Ok(()) };
        let name = self.watcher(queue);
        let key = (name.clone(), queue.created_at.0);
        let previous = self.watches.lock().get(&key).copied();
        if previous == Some(Watch::Refused) || (previous.is_some() && has_exchange(connection, &name).await?) {
            return Ok(());
        }
        let marker = self.watch_marker(queue);
        let is_replaced = match previous {
            Some(_) => self.watches.lock().remove(&key).is_some(),
            None if !has_exchange(connection, &marker).await? => false,
            None if has_exchange(connection, &name).await? => {
                self.watches.lock().insert(key, Watch::Active);
                return Ok(());
            }
            None => true,
        };
        if is_replaced {
            self.context.losses.report(&queue.name, LossReason::Unbound, 0);
            delete_exchange(connection, &marker).await?;
        }
        let watch = match self.declare_dependent(connection, &name, topic).await {
            Err(error) if error.reply_code() == Some(ACCESS_REFUSED) => Watch::Refused,
            Err(error) if error.reply_code() == Some(NOT_FOUND) => return Ok(()),
            declared => declared.map(|()| Watch::Active)?,
        };
        if watch == Watch::Active {
            declare_exchange(connection, &marker, ExchangeKind::Fanout).await?;
        }
        self.watches.lock().insert(key, watch);
        Ok(())
    }

    /// Ends [`Layout::watch_topic`] for a subscription that is deleted.
    pub(super) async fn unwatch_topic(&self, connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
        let name = self.watcher(queue);
        self.watches.lock().remove(&(name.clone(), queue.created_at.0));
        delete_exchange(connection, &self.watch_marker(queue)).await?;
        delete_exchange(connection, &name).await
    }

    fn watcher(&self, queue: &Queue) -> String {
        self.context.installation.internal("watcher", &queue.name)
    }

    /// An exchange that outlasts the topic. It tells the next owner that a missing watcher once existed.
    fn watch_marker(&self, queue: &Queue) -> String {
        self.context.installation.internal("watched", &queue.name)
    }

    /// Declares an exchange that the broker deletes together with a topic.
    async fn declare_dependent(&self, connection: &Connection, name: &str, topic: &str) -> Result<(), RabbitError> {
        let channel = open_channel(connection).await?;
        let options = ExchangeDeclareOptions {
            durable: true,
            auto_delete: true,
            internal: true,
            ..ExchangeDeclareOptions::default()
        };
        let declare = channel.exchange_declare(name.into(), ExchangeKind::Fanout, options, FieldTable::default());
        within("declare the exchange", declare).await?;
        let options = ExchangeBindOptions::default();
        let bind = channel.exchange_bind(topic.into(), name.into(), "".into(), options, FieldTable::default());
        let bound = within("bind the exchange", bind).await;
        // Without a binding it would never be deleted.
        if bound.is_err() {
            delete_exchange(connection, name).await?;
        }
        bound
    }

    /// Finds out who has declared a queue; `None` if it is missing.
    pub(super) async fn declarer(
        &self,
        connection: &Connection,
        queue: &Queue,
    ) -> Result<Option<Declarer>, RabbitError> {
        let name = self.source(queue);
        if message_count(connection, &name).await?.is_none() {
            return Ok(None);
        }
        let current = self.arguments(&self.eviction_stream(queue));
        for (declarer, arguments) in
            [(Declarer::ThisVersion, current), (Declarer::EarlierVersion, consumer_arguments())]
        {
            match declare_quorum_queue(connection, &name, arguments).await {
                Err(error) if matches!(error.reply_code(), Some(PRECONDITION_FAILED | ACCESS_REFUSED)) => {}
                declared => return declared.map(|()| Some(declarer)),
            }
        }
        Ok(Some(Declarer::AnotherProgram))
    }

    /// Examines an existing queue. RabbitMQ refuses another declaration with the first property that differs.
    pub(super) async fn obstacle(
        &self,
        connection: &Connection,
        queue: &Queue,
    ) -> Result<Option<Obstacle>, RabbitError> {
        let name = self.source(queue);
        if queue.is_managed || message_count(connection, &name).await?.is_none() {
            return Ok(None);
        }
        let refusal = match declare_quorum_queue(connection, &name, self.arguments(&self.eviction_stream(queue))).await
        {
            Err(error) if matches!(error.reply_code(), Some(PRECONDITION_FAILED | ACCESS_REFUSED)) => error.to_string(),
            declared => return declared.map(|()| None),
        };
        if refusal.contains("inequivalent arg 'durable'") {
            return Ok(Some(Obstacle::Transient));
        }
        if refusal.contains("inequivalent arg 'auto_delete'") {
            return Ok(Some(Obstacle::AutoDelete));
        }
        Ok(is_stream(connection, &name).await?.then_some(Obstacle::Stream))
    }

    /// Fails if the user may not delete what was declared for a subscription. Declaring takes the same permission.
    pub(super) async fn check_deletion(&self, connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
        let stream = self.eviction_stream(queue);
        self.ensure_stream(connection, &stream).await?;
        if !queue.is_managed {
            return Ok(());
        }
        match declare_quorum_queue(connection, &self.source(queue), self.arguments(&stream)).await {
            Err(error) if error.reply_code() == Some(PRECONDITION_FAILED) => Ok(()),
            declared => declared,
        }
    }

    pub(super) async fn delete_subscription(&self, connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
        let name = self.source(queue);
        let returned = self.returned(queue);
        let mut is_kept = false;
        if self.declarer(connection, queue).await? == Some(Declarer::AnotherProgram) {
            // The count leaves out the messages that a consumer still holds.
            let found = look_up(connection, &returned).await?;
            is_kept = found.is_some_and(|found| found.message_count() > 0 || found.consumer_count() > 0);
            Binding { source: &self.router, destination: &name, key: &queue.name }.unbind_queue(connection).await?;
        } else {
            delete_queue(connection, &name).await?;
        }
        // The other program's queue keeps its messages, so those that were taken from it are kept too.
        if is_kept {
            tracing::warn!(
                queue = returned.as_str(),
                "a deleted subscription may have left messages here; create it again to consume them"
            );
        } else {
            delete_queue(connection, &returned).await?;
        }
        self.unwatch_topic(connection, queue).await?;
        self.take_known(&returned);
        self.take_known(&name);
        delete_queue(connection, &self.earlier_dead_letters(&queue.name)).await?;
        delete_queue(connection, &self.dead_letters(&queue.name)).await
    }

    pub(super) async fn release_topic(&self, connection: &Connection, topic: &str) -> Result<(), RabbitError> {
        self.forget_unrouted(topic);
        delete_exchange(connection, &self.unrouted_marker(topic)).await?;
        delete_exchange(connection, &self.sentinel(topic)).await?;
        delete_queue(connection, &self.unrouted(topic)).await
    }

    /// Keeps the unrouted messages of a topic that was deleted on purpose from counting as lost.
    pub(super) fn forget_unrouted(&self, topic: &str) {
        self.take_known(&self.unrouted(topic));
        let mut marks = self.unrouted_marks.lock();
        marks.retain(|_, (_, at)| at.elapsed() < MARK_AGE_MAX);
        marks.insert(topic.to_owned(), (false, Instant::now()));
    }

    /// The stream for what a policy removes from a queue.
    pub(super) fn eviction_stream(&self, queue: &Queue) -> String {
        if queue.topic.is_some() { self.dead_letters(&queue.name) } else { self.evicted.clone() }
    }

    /// The arguments of a queue that dead-letters into `stream`. They take precedence over policies, except for `overflow`.
    fn arguments(&self, stream: &str) -> FieldTable {
        let mut arguments = consumer_arguments();
        for (name, value) in [
            ("x-dead-letter-exchange", self.router.as_str()),
            ("x-dead-letter-routing-key", stream),
            ("x-dead-letter-strategy", "at-least-once"),
            ("x-overflow", "reject-publish"),
        ] {
            arguments.insert(name.into(), AMQPValue::LongString(value.into()));
        }
        arguments
    }
}

/// With a single active consumer, two replicas never hold messages of one ordering key at once.
fn consumer_arguments() -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert("x-single-active-consumer".into(), AMQPValue::Boolean(true));
    arguments.insert("x-consumer-timeout".into(), AMQPValue::LongInt(CONSUMER_TIMEOUT_MS));
    arguments
}

fn binding_keys(queue: &Queue) -> Vec<&str> {
    if queue.binding_keys.is_empty() && queue.is_managed {
        return vec!["#"];
    }
    queue.binding_keys.iter().map(String::as_str).collect()
}

/// Declares a topic's exchange if it is missing. An existing one may have any type.
pub(super) async fn ensure_exchange(connection: &Connection, topic: &str) -> Result<(), RabbitError> {
    if has_exchange(connection, topic).await? {
        return Ok(());
    }
    declare_exchange(connection, topic, ExchangeKind::Topic).await
}

/// Tells whether an exchange exists, and is a direct one.
pub(super) async fn is_direct(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    Ok(exchange_type(connection, name).await?.as_deref() == Some("direct"))
}

/// Tells whether an exchange is known to route messages by their keys alone.
pub(super) async fn routes_by_key(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    Ok(matches!(exchange_type(connection, name).await?.as_deref(), Some("topic" | "direct" | "fanout")))
}

/// The type of an exchange, which AMQP reveals only by refusing another. `None` if it is missing, or if the user may not declare it.
async fn exchange_type(connection: &Connection, name: &str) -> Result<Option<String>, RabbitError> {
    if !has_exchange(connection, name).await? {
        return Ok(None);
    }
    let refusal = match declare_exchange(connection, name, ExchangeKind::Topic).await {
        Err(error) if error.reply_code() == Some(PRECONDITION_FAILED) => error.to_string(),
        Err(error) if error.reply_code() == Some(ACCESS_REFUSED) => return Ok(None),
        declared => return declared.map(|()| Some("topic".to_owned())),
    };
    // The broker compares the type first.
    if !refusal.contains("inequivalent arg 'type'") {
        return Ok(Some("topic".to_owned()));
    }
    let Some((_, current)) = refusal.rsplit_once("current is '") else { return Ok(None) };
    Ok(current.split('\'').find(|part| !part.is_empty()).map(str::to_owned))
}
