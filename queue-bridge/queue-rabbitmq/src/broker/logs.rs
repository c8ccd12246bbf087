//! The two logs: the catalogue is a stream, and announcements go through a fanout exchange to a temporary queue of each
//! replica.

use super::RabbitMq;
use super::deliveries::STREAM_OFFSET;
use super::link::guarded;
use super::publisher::Frame;
use super::stream::StreamReader;
use crate::connection::{lost, within};
use crate::error::RabbitError;
use crate::topology::{declare_exchange, declare_stream, open_channel};
use async_trait::async_trait;
use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Connection, Consumer, ExchangeKind};
use queue_backend::{BackendError, BackendKind};
use queue_broker::limits::BATCH_MESSAGES;
use queue_broker::{Log, LogReader, LogRecord};
use std::time::Duration;

/// How often the catalogue's reader checks that no retention policy has removed records.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Announcements that a replica's queue keeps while it does not read. Older ones are dropped.
const ANNOUNCEMENTS_MAX: i32 = 1_000;

pub(super) async fn append(broker: &RabbitMq, log: Log, value: &[u8]) -> Result<(), BackendError> {
    let name = log.name(&broker.layout.context.installation);
    let (exchange, routing_key, delivery_mode) = match log {
        Log::Catalogue => (broker.layout.router.as_str(), name.as_str(), 2),
        Log::Replicas => (name.as_str(), "", 1),
    };
    let properties =
        BasicProperties::default().with_delivery_mode(delivery_mode).with_content_type("application/json".into());
    let frame = Frame { exchange, routing_key, properties, payload: value };
    let sent = broker.control.send_record(frame.clone()).await;
    if log == Log::Replicas || !matches!(sent, Err(BackendError::Unavailable { .. })) {
        return sent;
    }
    // The router or its binding may have been deleted.
    broker.admin.run(async |connection| broker.layout.route(connection, &name).await).await?;
    broker.control.send_record(frame).await
}

/// Reads a log over a connection of its own, which closes when it is dropped.
pub(super) struct Reader {
    consumer: Consumer,
    channel: Channel,
    connection: Connection,
    /// The tag of a record of the stream that was returned, and not acknowledged yet.
    unacknowledged: Option<u64>,
    name: String,
    /// Where the stream began when it was read.
    first_offset: Option<u64>,
}

impl Reader {
    pub(super) async fn begin(broker: &RabbitMq, log: Log) -> Result<Reader, RabbitError> {
        let name = log.name(&broker.layout.context.installation);
        let connection = broker.endpoints.connect(&name).await?;
        let open = async {
            let channel = open_channel(&connection).await?;
            let consumer = match log {
                Log::Catalogue => {
                    declare_stream(&connection, &name, FieldTable::default()).await?;
                    broker.layout.route(&connection, &name).await?;
                    consume_stream(&channel, &name).await?
                }
                Log::Replicas => consume_fanout(&connection, &channel, &name).await?,
            };
            Ok((channel, consumer))
        };
        let (channel, consumer) = guarded(&connection, open).await?;
        Ok(Reader { consumer, channel, connection, unacknowledged: None, name, first_offset: None })
    }

    /// Waits until the stream has lost its first records. The backend then reads it again, and writes what is missing.
    async fn truncated(connection: &Connection, name: &str, first_offset: u64) -> Result<(), RabbitError> {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let mut reader = StreamReader::open(connection, name, 0).await?;
            if reader.next(connection, CHECK_INTERVAL).await?.is_some_and(|(offset, _)| offset > first_offset) {
                return Ok(());
            }
        }
    }
}

async fn consume_stream(channel: &Channel, name: &str) -> Result<Consumer, RabbitError> {
    within("set the prefetch count", channel.basic_qos(BATCH_MESSAGES, BasicQosOptions::default())).await?;
    let consume = channel.basic_consume(
        name.into(),
        "".into(),
        BasicConsumeOptions::default(),
        single_argument(STREAM_OFFSET, "first"),
    );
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
            outcome = Reader::truncated(&self.connection, &self.name, self.first_offset.unwrap_or(u64::MAX)), if self.first_offset.is_some() => {
                outcome?;
                return Err(BackendKind::RabbitMq.unavailable(format!("a policy has removed records of {}", self.name)));
            }
            error = lost(&self.connection) => return Err(error.into()),
        };
        let offset = delivery
            .properties
            .headers()
            .as_ref()
            .and_then(|table| table.inner().get(STREAM_OFFSET)?.as_long_long_int());
        self.first_offset = self.first_offset.or(offset.map(i64::unsigned_abs));
        self.unacknowledged = offset.map(|_| delivery.delivery_tag);
        Ok(LogRecord { offset: offset.unwrap_or(0).unsigned_abs(), value: delivery.data })
    }
}
