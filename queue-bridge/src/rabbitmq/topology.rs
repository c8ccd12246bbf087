//! Queues and exchanges of the broker: declared when they are missing, verified when they are there.

use super::{RouteError, within};
use lapin::options::{ExchangeDeclareOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use std::time::Duration;

/// How often a message may come back before the broker drops it: as good as ever. RabbitMQ 4 drops it after 20 times unless it is
/// told otherwise, and counts each connection that breaks. Its word for no limit, -1, makes 3.10 drop it the first time.
const DELIVERY_LIMIT: i32 = i32::MAX;

/// How long a new queue gets before it is used. RabbitMQ writes down who keeps a quorum queue up to a second late: killed before, it
/// comes back without the messages that it has confirmed.
const REST: Duration = Duration::from_secs(2);

/// Sees to it that a queue is there. One that exists keeps its arguments, whatever they are; a new one is a quorum queue, the
/// kind that confirms a message after it is on disk.
pub(super) async fn ensure_queue(connection: &Connection, name: &str) -> Result<(), RouteError> {
    ensure_queue_with(connection, name, FieldTable::default()).await
}

/// Counts the messages that wait in a queue; `None` when there is no such queue.
pub(super) async fn message_count(connection: &Connection, name: &str) -> Result<Option<u64>, RouteError> {
    // On a channel of its own, since a refusal closes it.
    let channel = within("open a channel", connection.create_channel()).await?;
    let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    match within("look for the queue", channel.queue_declare(name.into(), passive, FieldTable::default())).await {
        Ok(queue) => Ok(Some(queue.message_count().into())),
        Err(RouteError::Broker(_)) if connection.status().connected() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Like [`ensure_queue`], with further arguments for a new queue.
pub(super) async fn ensure_queue_with(
    connection: &Connection,
    name: &str,
    mut arguments: FieldTable,
) -> Result<(), RouteError> {
    if message_count(connection, name).await?.is_some() {
        return Ok(());
    }
    let channel = within("open a channel", connection.create_channel()).await?;
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongInt(DELIVERY_LIMIT));
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    within("declare the queue", channel.queue_declare(name.into(), durable, arguments)).await?;
    tokio::time::sleep(REST).await;
    Ok(())
}

/// Verifies that an exchange is there. Who binds what to it is up to its owner, so none is made.
pub(super) async fn verify_exchange(connection: &Connection, name: &str) -> Result<(), RouteError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    let passive = ExchangeDeclareOptions { passive: true, ..ExchangeDeclareOptions::default() };
    let looked = channel.exchange_declare(name.into(), ExchangeKind::Direct, passive, FieldTable::default());
    within("look for the exchange", looked).await
}
