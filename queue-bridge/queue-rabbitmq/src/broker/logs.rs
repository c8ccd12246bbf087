//! The two logs: the catalogue is a stream, and announcements go through a fanout exchange to a temporary queue of each
//! replica.

use super::layout::declare_exchange;
use super::link::guarded;
use super::publisher::{Fate, Frame, Publisher};
use crate::connection::{Endpoints, lost, within};
use crate::error::RabbitError;
use async_trait::async_trait;
use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Connection, Consumer, ExchangeKind};
use queue_backend::{BackendError, BackendKind};
use queue_broker::limits::BATCH_MESSAGES;
use queue_broker::{Log, LogReader, LogRecord};

const OFFSET: &str = "x-stream-offset";
/// Announcements that a replica's queue keeps while it does not read. Older ones are dropped.
const ANNOUNCEMENTS_MAX: i32 = 1_000;

pub(super) async fn append(publisher: &Publisher, log: Log, value: &[u8]) -> Result<(), BackendError> {
    let name = log.name();
    let (exchange, routing_key, delivery_mode) = match log {
        Log::Catalogue => ("", name.as_str(), 2),
        Log::Replicas => (name.as_str(), "", 1),
    };
    let properties =
        BasicProperties::default().with_delivery_mode(delivery_mode).with_content_type("application/json".into());
    match publisher.send(vec![Frame { exchange, routing_key, properties, payload: value }]).await.remove(0) {
        Fate::Stored => Ok(()),
        // The last replica's farewell has no reader.
        Fate::Unrouted if log == Log::Replicas => Ok(()),
        Fate::Unrouted | Fate::NoExchange => Err(BackendKind::RabbitMq.unavailable(format!("{name} is missing"))),
        Fate::Suspect(reason) => Err(BackendKind::RabbitMq.unavailable(reason)),
        Fate::Failed(error) => Err(error),
    }
}

/// Reads a log over a connection of its own, which closes when it is dropped.
pub(super) struct Reader {
    consumer: Consumer,
    channel: Channel,
    connection: Connection,
    /// The tag of a record of the stream that was returned, and not acknowledged yet.
    unacknowledged: Option<u64>,
}

impl Reader {
    pub(super) async fn begin(endpoints: &Endpoints, log: Log) -> Result<Reader, RabbitError> {
        let connection = endpoints.connect(&log.name()).await?;
        let open = async {
            let channel = within("open a channel", connection.create_channel()).await?;
            let consumer = match log {
                Log::Catalogue => consume_stream(&channel, &log.name()).await?,
                Log::Replicas => consume_fanout(&connection, &channel, &log.name()).await?,
            };
            Ok((channel, consumer))
        };
        let (channel, consumer) = guarded(&connection, open).await?;
        Ok(Reader { consumer, channel, connection, unacknowledged: None })
    }
}

async fn consume_stream(channel: &Channel, name: &str) -> Result<Consumer, RabbitError> {
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    within(
        "declare the stream",
        channel.queue_declare(name.into(), durable, single_argument("x-queue-type", "stream")),
    )
    .await?;
    within("set the prefetch count", channel.basic_qos(BATCH_MESSAGES, BasicQosOptions::default())).await?;
    let consume =
        channel.basic_consume(name.into(), "".into(), BasicConsumeOptions::default(), single_argument(OFFSET, "first"));
    within("start the consumer", consume).await
}

/// Builds a table of arguments with one string in it.
fn single_argument(name: &str, text: &str) -> FieldTable {
    let mut table = FieldTable::default();
    table.insert(name.into(), AMQPValue::LongString(text.into()));
    table
}

async fn consume_fanout(connection: &Connection, channel: &Channel, exchange: &str) -> Result<Consumer, RabbitError> {
    declare_exchange(connection, exchange, ExchangeKind::Fanout).await?;
    let queue = format!("{exchange}.{:016x}", service::clock::random_u64());
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("classic".into()));
    arguments.insert("x-max-length".into(), AMQPValue::LongInt(ANNOUNCEMENTS_MAX));
    let exclusive = QueueDeclareOptions { exclusive: true, ..QueueDeclareOptions::default() };
    within("declare the queue", channel.queue_declare(queue.as_str().into(), exclusive, arguments)).await?;
    let bind = channel.queue_bind(
        queue.as_str().into(),
        exchange.into(),
        "".into(),
        QueueBindOptions::default(),
        FieldTable::default(),
    );
    within("bind the queue", bind).await?;
    let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
    within("start the consumer", channel.basic_consume(queue.into(), "".into(), options, FieldTable::default())).await
}

#[async_trait]
impl LogReader for Reader {
    async fn next(&mut self) -> Result<LogRecord, BackendError> {
        if let Some(tag) = self.unacknowledged.take() {
            within("accept an acknowledgement", self.channel.basic_ack(tag, BasicAckOptions { multiple: true }))
                .await?;
        }
        let delivery = tokio::select! {
            delivery = self.consumer.next() => delivery.ok_or(RabbitError::Cancelled)?.map_err(RabbitError::from)?,
            error = lost(&self.connection) => return Err(error.into()),
        };
        let offset =
            delivery.properties.headers().as_ref().and_then(|table| table.inner().get(OFFSET)?.as_long_long_int());
        self.unacknowledged = offset.map(|_| delivery.delivery_tag);
        Ok(LogRecord { offset: offset.unwrap_or(0).unsigned_abs(), value: delivery.data })
    }
}
