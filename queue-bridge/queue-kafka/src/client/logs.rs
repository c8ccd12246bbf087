//! The two logs, each a topic with one partition. That of the catalogue is compacted.

use super::Kafka;
use super::clients::{Clients, KIND, OffLoop, Reporter};
use super::records::confirmed;
use super::topics::{CHECK_DEADLINE, Topics};
use crate::layout::Purpose;
use async_trait::async_trait;
use queue_backend::BackendError;
use queue_broker::{Log, LogReader, LogRecord};
use rdkafka::consumer::StreamConsumer;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::FutureRecord;
use rdkafka::{Message, Offset};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// How often a reader checks that its topic has not been replaced or cut short, of which Kafka tells it nothing.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub(super) async fn append(kafka: &Kafka, log: Log, key: &str, value: &[u8]) -> Result<(), BackendError> {
    let topic = log.name(kafka.installation());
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
    topics: Arc<Topics>,
    topic: String,
    /// Of the catalogue, when reading began.
    origin: Option<Origin>,
    checked_at: Instant,
}

/// Where a log begins.
#[derive(PartialEq, Eq)]
struct Origin {
    topic_id: Option<u64>,
    offset: Option<i64>,
}

impl Origin {
    async fn read(topics: &Topics, topic: &str) -> Result<Origin, BackendError> {
        let topic_id = topics.id(topic).await?;
        let watermarks = topics.watermarks(vec![topic.to_owned()]).await?;
        Ok(Origin { topic_id, offset: watermarks.into_values().next().map(|(low, _)| low) })
    }
}

impl Reader {
    pub(super) async fn begin(kafka: &Kafka, log: Log) -> Result<Reader, BackendError> {
        let (purpose, from) = match log {
            Log::Catalogue => (Purpose::Compacted, Offset::Beginning),
            Log::Replicas => (Purpose::Announcements, Offset::End),
        };
        let topic = log.name(kafka.installation());
        kafka.topics.ensure(&topic, purpose).await?;
        kafka.check_internal(&topic, purpose).await?;
        let mut origin = None;
        if log == Log::Catalogue {
            // Without the internal groups, delayed messages and retries would be confirmed and never arrive.
            kafka.check_group(&kafka.clients.reader_group()).await?;
            origin = Some(Origin::read(&kafka.topics, &topic).await?);
        }
        Ok(Reader {
            consumer: kafka.clients.reader(&topic, from)?,
            clients: kafka.clients.clone(),
            topics: kafka.topics.clone(),
            topic,
            origin,
            checked_at: Instant::now(),
        })
    }
}

#[async_trait]
impl LogReader for Reader {
    async fn next(&mut self) -> Result<LogRecord, BackendError> {
        use RDKafkaErrorCode::{TopicAuthorizationFailed, UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
        loop {
            let Ok(polled) = timeout_at(self.checked_at + CHECK_INTERVAL, self.consumer.recv()).await else {
                if let Some(origin) = &self.origin
                    && let Ok(Ok(current)) =
                        tokio::time::timeout(CHECK_DEADLINE, Origin::read(&self.topics, &self.topic)).await
                    && current != *origin
                {
                    return Err(KIND.unavailable(format!("the topic {} has lost records", self.topic)));
                }
                self.checked_at = Instant::now();
                continue;
            };
            match polled {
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
