//! Reads a stream from an offset on.

use super::deliveries::{STREAM_OFFSET, header};
use crate::connection::{Endpoints, lost, within};
use crate::error::RabbitError;
use crate::topology::open_channel;
use crate::unreadable::TolerantReader;
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, Consumer};
use std::time::Duration;

/// Records that the broker sends ahead, whatever their size. It always sends whole chunks.
const PREFETCH: u16 = 16;

pub(super) enum StreamReader {
    Library(Box<(Consumer, Channel)>),
    /// Slower, and with a connection of its own.
    Tolerant(Box<TolerantReader>),
}

impl StreamReader {
    /// Begins at `offset`, or at the nearest end of the stream if it has no such record.
    pub(super) async fn open(connection: &Connection, name: &str, offset: u64) -> Result<StreamReader, RabbitError> {
        let channel = open_channel(connection).await?;
        within("set the prefetch count", channel.basic_qos(PREFETCH, BasicQosOptions::default())).await?;
        let mut arguments = FieldTable::default();
        arguments.insert(STREAM_OFFSET.into(), AMQPValue::LongLongInt(i64::try_from(offset).unwrap_or(i64::MAX)));
        let consume = channel.basic_consume(name.into(), "".into(), BasicConsumeOptions::default(), arguments);
        let consumer = within("start the consumer", consume).await?;
        Ok(StreamReader::Library(Box::new((consumer, channel))))
    }

    /// Like [`StreamReader::open`], for a stream with a record that the library cannot parse.
    pub(super) async fn open_tolerant(
        endpoints: &Endpoints,
        name: &str,
        offset: u64,
    ) -> Result<StreamReader, RabbitError> {
        Ok(StreamReader::Tolerant(Box::new(TolerantReader::open(endpoints, name, PREFETCH, offset).await?)))
    }

    /// The next record with its offset; `None` if none arrives within `wait`.
    pub(super) async fn next(
        &mut self,
        connection: &Connection,
        wait: Duration,
    ) -> Result<Option<(u64, Delivery)>, RabbitError> {
        let (consumer, channel) = match self {
            StreamReader::Library(parts) => &mut **parts,
            StreamReader::Tolerant(reader) => return Ok(reader.next(wait).await?),
        };
        let delivery = tokio::select! {
            biased;
            delivery = consumer.next() => delivery.ok_or(RabbitError::Cancelled)??,
            error = lost(connection) => return Err(error),
            () = tokio::time::sleep(wait) => return Ok(None),
        };
        // An acknowledgement removes nothing from a stream, and only asks for more.
        if delivery.delivery_tag.is_multiple_of(u64::from(PREFETCH / 2)) {
            let ack = channel.basic_ack(delivery.delivery_tag, BasicAckOptions { multiple: true });
            within("accept an acknowledgement", ack).await?;
        }
        let offset = header(&delivery, STREAM_OFFSET).and_then(AMQPValue::as_long_long_int);
        Ok(Some((offset.unwrap_or(0).unsigned_abs(), delivery)))
    }
}
