//! Reads a queue of dead letters. AMQP cannot look into a queue, so the scan takes the messages, and closing its connection
//! returns those that it did not remove.

use super::consumer::received;
use super::link::guarded;
use crate::connection::{Endpoints, close, queued, within};
use crate::error::RabbitError;
use crate::topology::message_count;
use async_trait::async_trait;
use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection};
use queue_backend::BackendError;
use queue_backend::limits::PULL_BYTES_MAX;
use queue_broker::limits::BATCH_MESSAGES;
use queue_broker::{DeadLetterScan, ReceivedMessage};
use std::time::Duration;
use tokio::time::timeout;

/// How long a scan waits for a message that was counted, and at its end for the return of the others.
const WAIT_MAX: Duration = Duration::from_secs(2);
const RETURN_INTERVAL: Duration = Duration::from_millis(10);
/// Messages of the first batch, when their size is not known yet.
const FIRST_BATCH: u16 = 4;

pub(super) struct Scan {
    connection: Connection,
    channel: Channel,
    queue: String,
    /// Dead letters that are still to be read.
    left: u64,
    /// Those that the queue has after the scan.
    staying: u64,
    batch_size: u16,
}

impl Scan {
    pub(super) async fn begin(endpoints: &Endpoints, queue: String) -> Result<Scan, RabbitError> {
        let connection = endpoints.connect("dead letters").await?;
        let open = async {
            let count = message_count(&connection, &queue).await?.unwrap_or(0);
            Ok((count, within("open a channel", connection.create_channel()).await?))
        };
        let (count, channel) = guarded(&connection, open).await?;
        Ok(Scan { connection, channel, queue, left: count, staying: count, batch_size: FIRST_BATCH })
    }

    /// Fetches exactly `count` messages, unless another consumer has taken them.
    async fn fetch(&self, count: u16) -> Result<Vec<ReceivedMessage>, RabbitError> {
        within("set the prefetch count", self.channel.basic_qos(count, BasicQosOptions::default())).await?;
        let options = BasicConsumeOptions::default();
        let arguments = FieldTable::default();
        let consume = self.channel.basic_consume(self.queue.as_str().into(), "".into(), options, arguments);
        let mut consumer = within("start the consumer", consume).await?;
        let mut batch = Vec::with_capacity(count.into());
        while batch.len() < count.into()
            && let Ok(Some(delivery)) = timeout(WAIT_MAX, consumer.next()).await
        {
            batch.push(received(0, delivery?));
        }
        within("cancel the consumer", self.channel.basic_cancel(consumer.tag(), BasicCancelOptions::default())).await?;
        Ok(batch)
    }
}

#[async_trait]
impl DeadLetterScan for Scan {
    async fn next_batch(&mut self) -> Result<Vec<ReceivedMessage>, BackendError> {
        let count = u16::try_from(self.left).unwrap_or(u16::MAX).min(self.batch_size);
        let batch = if count == 0 { Vec::new() } else { guarded(&self.connection, self.fetch(count)).await? };
        self.left -= batch.len() as u64;
        let largest = batch.iter().map(|received| received.message.payload.len() as u64).max().unwrap_or(0);
        self.batch_size = u16::try_from(PULL_BYTES_MAX / largest.max(1)).unwrap_or(u16::MAX).clamp(1, BATCH_MESSAGES);
        Ok(batch)
    }

    async fn remove(&mut self, tags: &[u64]) -> Result<(), BackendError> {
        self.staying = self.staying.saturating_sub(tags.len() as u64);
        let acks: Vec<_> = tags.iter().map(|tag| self.channel.basic_ack(*tag, BasicAckOptions::default())).collect();
        let sent = async {
            for ack in queued(acks.into_iter()).await {
                ack.await?;
            }
            Ok(())
        };
        Ok(guarded(&self.connection, sent).await?)
    }

    async fn finish(self: Box<Self>) {
        let returned = async {
            within("close a channel", self.channel.close(200, "OK".into())).await?;
            while message_count(&self.connection, &self.queue).await?.is_some_and(|count| count < self.staying) {
                tokio::time::sleep(RETURN_INTERVAL).await;
            }
            Ok::<(), RabbitError>(())
        };
        basics::ignore_error(timeout(WAIT_MAX, returned).await, "they return when the connection ends");
        close(&self.connection).await;
    }
}
