//! The two logs, each a topic with one partition. That of the catalogue is compacted.

use super::Kafka;
use super::clients::{Clients, OffLoop, Reporter};
use super::records::confirmed;
use super::topics::Purpose;
use async_trait::async_trait;
use queue_backend::BackendError;
use queue_broker::{Log, LogReader, LogRecord};
use rdkafka::consumer::StreamConsumer;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::FutureRecord;
use rdkafka::{Message, Offset};
use std::sync::atomic::Ordering;

pub(super) async fn append(kafka: &Kafka, log: Log, key: &str, value: &[u8]) -> Result<(), BackendError> {
    let topic = log.name();
    let sending =
        kafka.producers.control.get().send_result(FutureRecord::to(&topic).partition(0).key(key).payload(value));
    confirmed(sending.map_err(|(error, _)| error)).await.map_err(|error| kafka.clients.write_failed(&error))?;
    kafka.producers.is_down.store(false, Ordering::Relaxed);
    kafka.clients.note_success();
    Ok(())
}

pub(super) struct Reader {
    consumer: OffLoop<StreamConsumer<Reporter>>,
    clients: Clients,
}

impl Reader {
    pub(super) async fn begin(kafka: &Kafka, log: Log) -> Result<Reader, BackendError> {
        let (purpose, from) = match log {
            Log::Catalogue => (Purpose::Compacted, Offset::Beginning),
            Log::Replicas => (Purpose::Announcements, Offset::End),
        };
        kafka.topics.ensure(&[(&log.name(), purpose)]).await?;
        Ok(Reader { consumer: kafka.clients.reader(&log.name(), from)?, clients: kafka.clients.clone() })
    }
}

#[async_trait]
impl LogReader for Reader {
    async fn next(&mut self) -> Result<LogRecord, BackendError> {
        use RDKafkaErrorCode::{TopicAuthorizationFailed, UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
        loop {
            match self.consumer.recv().await {
                Ok(record) => {
                    let value = record.payload().unwrap_or_default().to_vec();
                    return Ok(LogRecord { offset: record.offset().unsigned_abs(), value });
                }
                Err(
                    error @ (KafkaError::MessageConsumptionFatal(_)
                    | KafkaError::MessageConsumption(
                        TopicAuthorizationFailed | UnknownPartition | UnknownTopic | UnknownTopicOrPartition,
                    )),
                ) => return Err(self.clients.failed(&error)),
                // The end of the partition, or a failure after which the client retries.
                Err(_) => {}
            }
        }
    }
}
