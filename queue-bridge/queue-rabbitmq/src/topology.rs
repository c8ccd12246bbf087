//! Queues and exchanges of the broker: declared when they are missing, verified when they are there.

use crate::connection::within;
use crate::error::{NOT_FOUND, RabbitError};
use lapin::options::{ExchangeDeclareOptions, QueueDeclareOptions, QueuePurgeOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use std::time::Duration;

/// How often a message may be redelivered before the broker drops it: effectively unlimited. RabbitMQ 4 defaults to 20,
/// and counts each broken connection. Its value for no limit, -1, makes 3.10 drop the message the first time.
const DELIVERY_LIMIT: i32 = i32::MAX;

/// Wait before a new queue is used. RabbitMQ persists a quorum queue's members up to a second late: if it is killed
/// before that, it restarts without the messages that it confirmed.
pub(crate) const REST: Duration = Duration::from_secs(2);

/// Ensures that a queue exists. An existing one keeps its arguments; a new one is a quorum queue, which confirms a
/// message only after it is on disk.
pub(crate) async fn ensure_queue(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    ensure_queue_with(connection, name, FieldTable::default()).await
}

/// Counts the messages that wait in a queue; `None` when there is no such queue.
pub(crate) async fn message_count(connection: &Connection, name: &str) -> Result<Option<u64>, RabbitError> {
    Ok(look_up(connection, name).await?.map(|queue| queue.message_count().into()))
}

/// Drops the messages that wait in a queue, if there is such a queue.
pub(crate) async fn purge_queue(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    match within("purge the queue", channel.queue_purge(name.into(), QueuePurgeOptions::default())).await {
        Err(error) if error.reply_code() != Some(NOT_FOUND) => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Reads the counts of a queue; `None` when there is no such queue.
pub(crate) async fn look_up(connection: &Connection, name: &str) -> Result<Option<lapin::Queue>, RabbitError> {
    // On a channel of its own, since a refusal closes it.
    let channel = within("open a channel", connection.create_channel()).await?;
    let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    match within("look up the queue", channel.queue_declare(name.into(), passive, FieldTable::default())).await {
        Ok(queue) => Ok(Some(queue)),
        Err(error) if error.reply_code() == Some(NOT_FOUND) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Like [`ensure_queue`], with further arguments for a new queue.
pub(crate) async fn ensure_queue_with(
    connection: &Connection,
    name: &str,
    arguments: FieldTable,
) -> Result<(), RabbitError> {
    if message_count(connection, name).await?.is_some() {
        return Ok(());
    }
    declare_quorum_queue(connection, name, arguments).await?;
    tokio::time::sleep(REST).await;
    Ok(())
}

/// Declares a quorum queue. Fails if a queue of this name has other arguments.
pub(crate) async fn declare_quorum_queue(
    connection: &Connection,
    name: &str,
    mut arguments: FieldTable,
) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongInt(DELIVERY_LIMIT));
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    within("declare the queue", channel.queue_declare(name.into(), durable, arguments)).await.map(drop)
}

/// Verifies that an exchange exists.
pub(crate) async fn verify_exchange(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    let passive = ExchangeDeclareOptions { passive: true, ..ExchangeDeclareOptions::default() };
    let looked = channel.exchange_declare(name.into(), ExchangeKind::Direct, passive, FieldTable::default());
    within("look up the exchange", looked).await
}
