//! Dead letters in a compacted topic: each has a key of its own, and a tombstone removes it.
//!
//! The broker compacts late, so the owner of a subscription keeps an index of the keys that have no tombstone.

use super::Kafka;
use super::clients::{Clients, KIND, OffLoop, Reporter};
use super::records::{confirmed, received};
use crate::layout::{Purpose, dead_topic};
use async_trait::async_trait;
use basics::Timestamp;
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_backend::limits::PULL_BYTES_MAX;
use queue_broker::limits::{BATCH_MESSAGES, BROKER_DEADLINE};
use queue_broker::{DeadLetterScan, LossReason, Queue, ReceivedMessage};
use rdkafka::consumer::StreamConsumer;
use rdkafka::error::KafkaError;
use rdkafka::message::BorrowedMessage;
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{Message, Offset};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};
use xxhash_rust::xxh3::xxh3_128;

/// The dead letters of one subscription, as far as their topic has been read.
#[derive(Debug, Default)]
pub(super) struct Index {
    /// Tells a subscription from an earlier one of the same name, and so its topic too.
    created_at: Timestamp,
    topic_id: Option<u64>,
    /// Offsets by the hashes of the keys.
    offsets: HashMap<u128, i64>,
    next: i64,
    read_at: Option<Instant>,
}

impl Index {
    pub(super) fn len(&self) -> u64 {
        self.offsets.len() as u64
    }
}

/// Reads a partition up to an offset.
struct RangeReader {
    consumer: OffLoop<StreamConsumer<Reporter>>,
    clients: Clients,
    end: i64,
    is_done: bool,
}

impl RangeReader {
    fn new(clients: &Clients, topic: &str, offsets: std::ops::Range<i64>) -> Result<RangeReader, BackendError> {
        let consumer = clients.reader(topic, Offset::Offset(offsets.start))?;
        Ok(RangeReader { consumer, clients: clients.clone(), end: offsets.end, is_done: offsets.is_empty() })
    }

    async fn next(&mut self) -> Result<Option<BorrowedMessage<'_>>, BackendError> {
        let deadline = Instant::now() + BROKER_DEADLINE;
        while !self.is_done {
            match timeout_at(deadline, self.consumer.recv()).await {
                Ok(Ok(record)) => {
                    self.is_done = record.offset() + 1 >= self.end;
                    return Ok(Some(record).filter(|record| record.offset() < self.end));
                }
                Ok(Err(KafkaError::PartitionEOF(_))) => self.is_done = true,
                // The client retries.
                Ok(Err(_)) => {}
                Err(_) => return Err(KIND.unavailable(self.clients.explained("the dead letters cannot be read"))),
            }
        }
        Ok(None)
    }
}

fn key_hash(record: &BorrowedMessage<'_>) -> u128 {
    xxh3_128(record.key().unwrap_or_default())
}

/// Brings the index of a queue's dead letters up to date.
pub(super) async fn refresh(kafka: &Kafka, queue: &Queue) -> Result<Arc<Mutex<Index>>, BackendError> {
    // Tombstones are kept for a day. An index that missed some, while another replica was the owner, starts over.
    const AGE_MAX: std::time::Duration = std::time::Duration::from_secs(3_600);
    let topic = dead_topic(kafka.installation(), &queue.name);
    let topic_id = kafka.topics.id(&topic).await?;
    let losses = &kafka.clients.context.losses;
    let (low, high) = kafka.topics.watermarks(vec![topic.clone()]).await?.into_values().next().unwrap_or_default();
    let index = kafka.dead_indexes.lock().entry(queue.name.clone()).or_default().clone();
    let from = {
        let mut index = index.lock();
        let is_stale = index.read_at.replace(Instant::now()).is_none_or(|at| at.elapsed() > AGE_MAX);
        let is_obsolete = is_stale || index.created_at != queue.created_at;
        let is_replaced = index.topic_id != topic_id || index.next > high;
        if is_replaced && !is_obsolete && index.len() > 0 {
            losses.report(&topic, LossReason::Deleted, index.len());
        }
        if is_obsolete || is_replaced {
            *index = Index { topic_id, created_at: queue.created_at, read_at: index.read_at, ..Index::default() };
        }
        index.next.max(low)
    };
    if from < high {
        let mut reader = RangeReader::new(&kafka.clients, &topic, from..high)?;
        while let Some(record) = reader.next().await? {
            let mut index = index.lock();
            match record.headers() {
                Some(_) => index.offsets.insert(key_hash(&record), record.offset()),
                None => index.offsets.remove(&key_hash(&record)),
            };
            index.next = record.offset() + 1;
        }
        index.lock().next = high;
    }
    let removed_count = index.lock().offsets.extract_if(|_, offset| *offset < low).count();
    if removed_count > 0 {
        losses.report(&topic, LossReason::Retention, removed_count as u64);
    }
    Ok(index)
}

pub(super) struct Scan {
    topic: String,
    index: Arc<Mutex<Index>>,
    reader: RangeReader,
    producer: FutureProducer<Reporter>,
    /// The keys of the last batch, by their tags.
    keys: HashMap<u64, Vec<u8>>,
}

impl Scan {
    pub(super) async fn begin(kafka: &Kafka, queue: &Queue) -> Result<Scan, BackendError> {
        let topic = dead_topic(kafka.installation(), &queue.name);
        let index = refresh(kafka, queue).await?;
        let offsets = {
            let index = index.lock();
            index.offsets.values().min().copied().unwrap_or(0)..index.offsets.values().max().map_or(0, |last| last + 1)
        };
        let reader = RangeReader::new(&kafka.clients, &topic, offsets)?;
        Ok(Scan { topic, index, reader, producer: kafka.producers.control.get(), keys: HashMap::new() })
    }
}

#[async_trait]
impl DeadLetterScan for Scan {
    async fn next_batch(&mut self) -> Result<Vec<ReceivedMessage>, BackendError> {
        self.keys.clear();
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < BATCH_MESSAGES.into()
            && bytes < PULL_BYTES_MAX
            && let Some(record) = self.reader.next().await?
        {
            if self.index.lock().offsets.get(&key_hash(&record)) == Some(&record.offset()) {
                let tag = record.offset().unsigned_abs();
                bytes += record.payload_len() as u64;
                self.keys.insert(tag, record.key().unwrap_or_default().to_vec());
                batch.push(received(tag, &record, Purpose::Compacted));
            }
        }
        Ok(batch)
    }

    async fn remove(&mut self, tags: &[u64]) -> Result<(), BackendError> {
        let sent: Vec<_> = tags
            .iter()
            .filter_map(|tag| self.keys.get(tag))
            .map(|key| {
                self.producer
                    .send_result(FutureRecord::<[u8], [u8]>::to(&self.topic).partition(0).key(key))
                    .map_err(|(error, _)| error)
            })
            .collect();
        for sending in sent {
            confirmed(sending).await.map_err(|error| self.reader.clients.write_failed(&error))?;
        }
        Ok(())
    }

    async fn finish(self: Box<Self>) {}
}
