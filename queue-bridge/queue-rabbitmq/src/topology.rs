//! Single operations on queues, exchanges and bindings. Each has a channel of its own, since a refusal closes it.

use crate::connection::within;
use crate::error::{NOT_FOUND, PRECONDITION_FAILED, RabbitError};
use lapin::options::{
    BasicConsumeOptions, BasicQosOptions, ExchangeDeclareOptions, ExchangeDeleteOptions, ExchangeUnbindOptions,
    QueueBindOptions, QueueDeclareOptions, QueueDeleteOptions, QueuePurgeOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, ExchangeKind};
use std::time::Duration;

/// How often a message may be redelivered before the broker drops it: effectively unlimited. RabbitMQ 4 defaults to 20,
/// and counts each broken connection. Its value for no limit, -1, makes 3.10 drop the message the first time.
const DELIVERY_LIMIT: i32 = i32::MAX;

/// Wait before a new queue is used. RabbitMQ persists a quorum queue's members up to a second late: if it is killed
/// before that, it restarts without the messages that it confirmed.
pub(crate) const REST: Duration = Duration::from_secs(2);

/// Counts the messages that wait in a queue; `None` when there is no such queue.
pub(crate) async fn message_count(connection: &Connection, name: &str) -> Result<Option<u64>, RabbitError> {
    Ok(look_up(connection, name).await?.map(|queue| queue.message_count().into()))
}

/// Drops the messages that wait in a queue, if there is such a queue.
pub(crate) async fn purge_queue(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    match within("purge the queue", channel.queue_purge(name.into(), QueuePurgeOptions::default())).await {
        Err(error) if error.reply_code() != Some(NOT_FOUND) => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Reads the counts of a queue; `None` when there is no such queue.
pub(crate) async fn look_up(connection: &Connection, name: &str) -> Result<Option<lapin::Queue>, RabbitError> {
    match declare_passively(connection, name).await {
        Ok(queue) => Ok(Some(queue)),
        Err(error) if error.reply_code() == Some(NOT_FOUND) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Tells whether a queue is certain not to exist. The broker gives the same code for one whose node is down.
pub(crate) async fn is_missing(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    match declare_passively(connection, name).await {
        Err(error) if error.reply_code() == Some(NOT_FOUND) => Ok(error.to_string().contains("no queue '")),
        found => found.map(|_| false),
    }
}

async fn declare_passively(connection: &Connection, name: &str) -> Result<lapin::Queue, RabbitError> {
    let channel = open_channel(connection).await?;
    let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    within("look up the queue", channel.queue_declare(name.into(), passive, FieldTable::default())).await
}

/// Declares a quorum queue. Fails if a queue of this name has other arguments.
pub(crate) async fn declare_quorum_queue(
    connection: &Connection,
    name: &str,
    mut arguments: FieldTable,
) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongInt(DELIVERY_LIMIT));
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    within("declare the queue", channel.queue_declare(name.into(), durable, arguments)).await.map(drop)
}

/// Declares a stream. Fails if a queue of this name has other arguments.
pub(crate) async fn declare_stream(
    connection: &Connection,
    name: &str,
    mut arguments: FieldTable,
) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("stream".into()));
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    within("declare the stream", channel.queue_declare(name.into(), durable, arguments)).await.map(drop)
}

/// Tells whether an existing queue is a stream. Other queues refuse a consumer with an offset, before they deliver anything.
pub(crate) async fn is_stream(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    let channel = open_channel(connection).await?;
    within("set the prefetch count", channel.basic_qos(1, BasicQosOptions::default())).await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-stream-offset".into(), AMQPValue::LongString("next".into()));
    let consume = channel.basic_consume(name.into(), "".into(), BasicConsumeOptions::default(), arguments);
    match within("start the consumer", consume).await {
        Err(error) if error.reply_code() == Some(PRECONDITION_FAILED) => Ok(false),
        started => started.map(|_| true),
    }
}

pub(crate) async fn delete_queue(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    within("delete the queue", channel.queue_delete(name.into(), QueueDeleteOptions::default())).await.map(drop)
}

/// Fails with 404, and closes the channel, unless an exchange exists.
pub(crate) async fn verify_exchange(channel: &Channel, name: &str) -> Result<(), RabbitError> {
    let passive = ExchangeDeclareOptions { passive: true, ..ExchangeDeclareOptions::default() };
    let looked = channel.exchange_declare(name.into(), ExchangeKind::Direct, passive, FieldTable::default());
    within("look up the exchange", looked).await
}

pub(crate) async fn has_exchange(connection: &Connection, name: &str) -> Result<bool, RabbitError> {
    match verify_exchange(&open_channel(connection).await?, name).await {
        Err(error) if error.reply_code() == Some(NOT_FOUND) => Ok(false),
        verified => verified.map(|()| true),
    }
}

pub(crate) async fn declare_exchange(
    connection: &Connection,
    name: &str,
    kind: ExchangeKind,
) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    let durable = ExchangeDeclareOptions { durable: true, ..ExchangeDeclareOptions::default() };
    within("declare the exchange", channel.exchange_declare(name.into(), kind, durable, FieldTable::default())).await
}

pub(crate) async fn delete_exchange(connection: &Connection, name: &str) -> Result<(), RabbitError> {
    let channel = open_channel(connection).await?;
    within("delete the exchange", channel.exchange_delete(name.into(), ExchangeDeleteOptions::default())).await
}

/// A route from an exchange to a queue, or to another exchange.
#[derive(Clone, Copy)]
pub(crate) struct Binding<'b> {
    pub(crate) source: &'b str,
    pub(crate) destination: &'b str,
    pub(crate) key: &'b str,
}

impl Binding<'_> {
    pub(crate) async fn bind_queue(self, connection: &Connection) -> Result<(), RabbitError> {
        let channel = open_channel(connection).await?;
        let options = QueueBindOptions::default();
        let bind = channel.queue_bind(
            self.destination.into(),
            self.source.into(),
            self.key.into(),
            options,
            FieldTable::default(),
        );
        within("bind the queue", bind).await
    }

    pub(crate) async fn unbind_queue(self, connection: &Connection) -> Result<(), RabbitError> {
        let channel = open_channel(connection).await?;
        let unbind =
            channel.queue_unbind(self.destination.into(), self.source.into(), self.key.into(), FieldTable::default());
        within("unbind the queue", unbind).await
    }

    /// Succeeds for a binding that does not exist, but only if the user may read the source and write the destination.
    pub(crate) async fn unbind_exchange(self, connection: &Connection) -> Result<(), RabbitError> {
        let channel = open_channel(connection).await?;
        let options = ExchangeUnbindOptions::default();
        let unbind = channel.exchange_unbind(
            self.destination.into(),
            self.source.into(),
            self.key.into(),
            options,
            FieldTable::default(),
        );
        within("unbind the exchange", unbind).await
    }
}

/// Opens a channel, skipping the numbers that can no longer be used.
///
/// lapin 4.13 keeps the refusal that closed a channel, and returns it again when that number's turn comes.
pub(crate) async fn open_channel(connection: &Connection) -> Result<Channel, RabbitError> {
    let mut numbers_left = connection.configuration().channel_max();
    loop {
        match within("open a channel", connection.create_channel()).await {
            Err(error) if error.reply_code().is_some() && connection.status().connected() && numbers_left > 0 => {
                numbers_left -= 1;
            }
            opened => return opened,
        }
    }
}
