//! Declares and deletes the exchanges and queues of topics and subscriptions.
//!
//! Always true: an exchange or a queue that another program has declared is used as it is. Such a queue gets no binding from us,
//! and is not deleted.

use crate::connection::within;
use crate::error::{ACCESS_REFUSED, NOT_FOUND, PRECONDITION_FAILED, RabbitError};
use crate::topology::{REST, declare_quorum_queue, ensure_queue, ensure_queue_with, message_count, verify_exchange};
use lapin::options::{ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions, QueueDeleteOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use queue_broker::Queue;
use queue_broker::names::internal;

/// How long a message may stay unacknowledged before the broker closes its channel: 24 days instead of 30 minutes. Leases,
/// retry pauses and delay steps are longer than that default.
const CONSUMER_TIMEOUT_MS: i32 = i32::MAX;

/// The queue for the messages of a topic that no queue was bound for.
pub(super) fn unrouted(topic: &str) -> String {
    internal("unrouted", topic)
}

/// The queue for the dead letters of a queue.
pub(super) fn dead_letters(queue: &str) -> String {
    internal("dead", queue)
}

/// With a single active consumer, two replicas never hold messages of one ordering key at once.
fn consumed_arguments() -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert("x-single-active-consumer".into(), AMQPValue::Boolean(true));
    arguments.insert("x-consumer-timeout".into(), AMQPValue::LongInt(CONSUMER_TIMEOUT_MS));
    arguments
}

pub(super) async fn lacks_exchange(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    match verify_exchange(connection, name).await {
        Err(error) if error.reply_code() == Some(NOT_FOUND) => Ok(true),
        verified => verified.map(|()| false),
    }
}

pub(super) async fn declare_exchange(
    connection: &Connection,
    name: &str,
    kind: ExchangeKind,
) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    let durable = ExchangeDeclareOptions { durable: true, ..ExchangeDeclareOptions::default() };
    within("declare the exchange", channel.exchange_declare(name.into(), kind, durable, FieldTable::default())).await
}

pub(super) async fn ensure_topic(connection: &Connection, topic: &str) -> Result<(), RabbitError> {
    ensure_queue_with(connection, &unrouted(topic), consumed_arguments()).await?;
    if lacks_exchange(connection, topic).await? {
        declare_exchange(connection, topic, ExchangeKind::Topic).await?;
    }
    Ok(())
}

/// Ensures the queue of a subscription with its dead letters and its binding, or the queue of a delay step. Returns false if
/// another program has declared the subscription's queue.
pub(super) async fn ensure_subscription(connection: &Connection, queue: &Queue) -> Result<bool, RabbitError> {
    let Some(topic) = &queue.topic else {
        return ensure_queue_with(connection, &queue.name, consumed_arguments()).await.map(|()| true);
    };
    let dead_letters = dead_letters(&queue.name);
    let (is_ours, (), ()) = tokio::try_join!(
        ensure_own(connection, &queue.name),
        ensure_queue(connection, &dead_letters),
        ensure_topic(connection, topic)
    )?;
    if is_ours {
        let channel = within("open a channel", connection.create_channel()).await?;
        let name = queue.name.as_str().into();
        let options = QueueBindOptions::default();
        within(
            "bind the queue",
            channel.queue_bind(name, topic.as_str().into(), "#".into(), options, FieldTable::default()),
        )
        .await?;
    }
    Ok(is_ours)
}

/// Tells whether a queue exists, and was declared by another program.
pub(super) async fn is_foreign(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    Ok(message_count(connection, name).await?.is_some() && !ensure_own(connection, name).await?)
}

/// Tells whether an exchange exists, and is a direct one. AMQP reveals the type only by refusing another.
pub(super) async fn is_direct(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    if lacks_exchange(connection, name).await? {
        return Ok(false);
    }
    match declare_exchange(connection, name, ExchangeKind::Topic).await {
        Err(error) if matches!(error.reply_code(), Some(PRECONDITION_FAILED | ACCESS_REFUSED)) => {
            Ok(error.to_string().contains("current is 'direct'"))
        }
        declared => declared.map(|()| false),
    }
}

/// Declares a queue, and tells whether it has our arguments. Bindings cannot be read, so this tells whose they are.
async fn ensure_own(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    let is_new = message_count(connection, name).await?.is_none();
    match declare_quorum_queue(connection, name, consumed_arguments()).await {
        Ok(()) if is_new => tokio::time::sleep(REST).await,
        Err(error) if !is_new && matches!(error.reply_code(), Some(PRECONDITION_FAILED | ACCESS_REFUSED)) => {
            return Ok(false);
        }
        declared => declared?,
    }
    Ok(true)
}

pub(super) async fn delete_topic(connection: &Connection, topic: &str) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    if !topic.starts_with("amq.") {
        within("delete the exchange", channel.exchange_delete(topic.into(), ExchangeDeleteOptions::default())).await?;
    }
    within("delete the queue", channel.queue_delete(unrouted(topic).into(), QueueDeleteOptions::default()))
        .await
        .map(drop)
}

pub(super) async fn delete_subscription(connection: &Connection, queue: &Queue) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    let managed = (!is_foreign(connection, &queue.name).await?).then(|| queue.name.clone());
    for name in managed.into_iter().chain([dead_letters(&queue.name)]) {
        within("delete the queue", channel.queue_delete(name.into(), QueueDeleteOptions::default())).await?;
    }
    Ok(())
}
