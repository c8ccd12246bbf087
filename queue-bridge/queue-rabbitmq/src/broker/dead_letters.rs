//! Dead letters in a stream. Reading a queue counts towards its delivery limit, while reading a stream changes nothing.
//!
//! A stream cannot delete single records. So a removal is a record too, which lists offsets, and the owner of a subscription
//! keeps an index of the dead letters that are left. An empty removal serves as a marker for the end of the stream.

use super::RabbitMq;
use super::deliveries::{dead_letter, header, received};
use super::link::guarded;
use super::publisher::{Frame, Publisher};
use super::stream::StreamReader;
use crate::connection::{Endpoints, close, within};
use crate::error::RabbitError;
use crate::properties::read_sequence;
use crate::topology::{delete_queue, look_up, message_count, open_channel};
use crate::unreadable;
use async_trait::async_trait;
use basics::Timestamp;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicGetOptions};
use lapin::{BasicProperties, Connection};
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_backend::limits::PULL_BYTES_MAX;
use queue_broker::limits::{BATCH_MESSAGES, BROKER_DEADLINE};
use queue_broker::{DeadLetterScan, Destination, Envelope, LossReason, OutgoingMessage, Queue, ReceivedMessage};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The `type` of a removal. Its payload is a JSON list of a random number and the offsets.
const REMOVAL: &str = "outrigger-removal";
/// Silence for this long counts as the end of a stream while the broker takes no marker.
const QUIET: Duration = Duration::from_secs(1);
/// A scan starts a new consumer to pass over more removed records than this.
const SKIPPED_MAX: u64 = 1_000;
const LATE: RabbitError = RabbitError::Late { what: "send the dead letters" };

/// The dead letters of one stream, as far as it has been read.
#[derive(Debug, Default)]
pub(super) struct Index {
    /// Tells a subscription from an earlier one of the same name.
    created_at: Timestamp,
    offsets: BTreeSet<u64>,
    /// The offset and the hash of the last record. If that has changed, the stream was deleted and declared again.
    last: Option<(u64, u64)>,
    /// Counts of records that mean that nothing was added. The broker updates its count only every few seconds.
    unchanged_counts: Vec<u64>,
    /// Whether the stream has a record that the library cannot parse.
    has_unreadable: bool,
    /// Whether this replica has written no dead letter since it last read the stream.
    pub(super) is_current: bool,
}

impl Index {
    /// Adds the next record, and returns its random number if it is a removal.
    fn apply(&mut self, offset: u64, delivery: Delivery) -> Option<u64> {
        self.last = Some((offset, record_hash(&delivery)));
        // A publisher can set the same type, but its message arrives here with one of these headers.
        let is_message = read_sequence(&delivery.properties).is_some() || header(&delivery, "x-death").is_some();
        if is_message || delivery.properties.kind().as_ref().is_none_or(|kind| kind.as_str() != REMOVAL) {
            self.offsets.extend(dead_letter(offset, delivery).map(|letter| letter.tag));
            return None;
        }
        let (nonce, removed): (u64, Vec<u64>) = serde_json::from_slice(&delivery.data).ok()?;
        for offset in removed {
            self.offsets.remove(&offset);
        }
        Some(nonce)
    }
}

fn record_hash(delivery: &Delivery) -> u64 {
    xxh3_64_with_seed(&delivery.data, read_sequence(&delivery.properties).unwrap_or(0))
}

/// A stream of dead letters, with its index. Its caller does not use two for one stream at once.
pub(super) struct DeadLetters {
    name: String,
    router: String,
    endpoints: Endpoints,
    index: Arc<Mutex<Index>>,
    publisher: Arc<Publisher>,
}

impl DeadLetters {
    pub(super) fn new(broker: &RabbitMq, name: String, created_at: Timestamp) -> DeadLetters {
        let mut indexes = broker.dead_indexes.lock();
        let index = indexes.entry(name.clone()).or_default();
        if index.lock().created_at != created_at {
            *index = Arc::new(Mutex::new(Index { created_at, ..Index::default() }));
        }
        DeadLetters {
            name,
            router: broker.layout.router.clone(),
            endpoints: broker.endpoints.clone(),
            index: index.clone(),
            publisher: broker.control.clone(),
        }
    }

    /// Those of a subscription, including any that an earlier version has left in a queue.
    pub(super) async fn for_queue(broker: &RabbitMq, queue: &Queue) -> Result<DeadLetters, BackendError> {
        let letters = DeadLetters::new(broker, broker.layout.dead_letters(&queue.name), queue.created_at);
        if letters.index.lock().last.is_none() {
            broker.admin.run(async |connection| broker.layout.check_dead_letters(connection, queue).await).await?;
            letters.migrate(broker, queue).await?;
        }
        Ok(letters)
    }

    /// Counts them. The stream is read only if it may have changed.
    pub(super) async fn count(&self, broker: &RabbitMq) -> Result<u64, BackendError> {
        let count = broker.admin.run(async |connection| message_count(connection, &self.name).await).await?;
        let is_unchanged = {
            let index = self.index.lock();
            index.is_current && count.is_some_and(|count| index.unchanged_counts.contains(&count))
        };
        if !is_unchanged {
            close(&self.refresh(broker).await?).await;
        }
        Ok(self.index.lock().offsets.len() as u64)
    }

    /// The records of any kind that the stream had ever had when it was last read.
    pub(super) fn record_count(&self) -> u64 {
        self.index.lock().last.map_or(0, |(offset, _)| offset + 1)
    }

    pub(super) async fn scan(self, broker: &RabbitMq) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        let connection = self.refresh(broker).await?;
        Ok(Box::new(Scan { letters: self, reader: None, next: 0, connection }))
    }

    /// Brings the index up to date, over a new connection that the caller closes.
    async fn refresh(&self, broker: &RabbitMq) -> Result<Connection, BackendError> {
        loop {
            let connection = self.endpoints.connect("dead letters").await?;
            let events = connection.events_listener();
            let Err(error) = self.update_index(broker, &connection).await else { return Ok(connection) };
            let was_tolerant = self.index.lock().has_unreadable;
            if was_tolerant || !unreadable::is_reported(events).await {
                return Err(error);
            }
            self.index.lock().has_unreadable = true;
        }
    }

    async fn open_reader(&self, connection: &Connection, offset: u64) -> Result<StreamReader, RabbitError> {
        if self.index.lock().has_unreadable {
            return StreamReader::open_tolerant(&self.endpoints, &self.name, offset).await;
        }
        guarded(connection, StreamReader::open(connection, &self.name, offset)).await
    }

    async fn update_index(&self, broker: &RabbitMq, connection: &Connection) -> Result<(), BackendError> {
        guarded(connection, broker.layout.ensure_stream(connection, &self.name)).await?;
        let reported_count = guarded(connection, message_count(connection, &self.name)).await?;
        {
            let mut index = self.index.lock();
            index.is_current = true;
            index.unchanged_counts.clear();
        }
        let losses = &broker.layout.context.losses;
        while !self.read_new_records(broker, connection).await? {
            let mut index = self.index.lock();
            losses.report(&self.name, LossReason::Deleted, index.offsets.len() as u64);
            index.offsets.clear();
            index.last = None;
        }
        let Some((last, _)) = self.index.lock().last else { return Ok(()) };
        let mut reader = self.open_reader(connection, 0).await?;
        let (first, _) = reader.next(connection, BROKER_DEADLINE).await?.ok_or(LATE)?;
        let mut index = self.index.lock();
        let kept = index.offsets.split_off(&first);
        let expired = std::mem::replace(&mut index.offsets, kept);
        if !expired.is_empty() {
            losses.report(&self.name, LossReason::Retention, expired.len() as u64);
        }
        index.unchanged_counts.extend(reported_count);
        index.unchanged_counts.push((last + 1).saturating_sub(first));
        Ok(())
    }

    /// Reads from the last known record to the end. Returns false if the index is of another stream.
    async fn read_new_records(&self, broker: &RabbitMq, connection: &Connection) -> Result<bool, BackendError> {
        let mut known = self.index.lock().last;
        let mut reader = self.open_reader(connection, known.map_or(0, |(offset, _)| offset)).await?;
        let marker = match self.append_removal(&[]).await {
            Err(_) if self.publisher.link.is_blocked() => None,
            appended => Some(appended?),
        };
        let wait = if marker.is_some() { BROKER_DEADLINE } else { QUIET };
        while let Some((offset, delivery)) = reader.next(connection, wait).await? {
            match known.take() {
                Some(last) if last == (offset, record_hash(&delivery)) => continue,
                Some((last, _)) if offset <= last => return Ok(false),
                Some((last, _)) if offset > last + 1 => {
                    broker.layout.context.losses.report(&self.name, LossReason::Retention, offset - last - 1);
                }
                Some(_) | None => {}
            }
            let nonce = self.index.lock().apply(offset, delivery);
            if nonce.is_some() && nonce == marker {
                return Ok(true);
            }
        }
        if marker.is_some() { Err(LATE.into()) } else { Ok(true) }
    }

    /// Returns the random number of the record.
    async fn append_removal(&self, offsets: &[u64]) -> Result<u64, BackendError> {
        let nonce = service::clock::random_u64();
        let payload = serde_json::json!([nonce, offsets]).to_string();
        let properties = BasicProperties::default().with_delivery_mode(2).with_type(REMOVAL.into());
        let frame = Frame { exchange: &self.router, routing_key: &self.name, properties, payload: payload.as_bytes() };
        self.publisher.send_record(frame).await?;
        Ok(nonce)
    }

    /// Moves the dead letters of an earlier version's queue into the stream, and deletes that queue once it is empty.
    async fn migrate(&self, broker: &RabbitMq, queue: &Queue) -> Result<(), BackendError> {
        let name = broker.layout.earlier_dead_letters(&queue.name);
        let connection = broker.admin.connection().await?;
        if message_count(&connection, &name).await?.is_none() {
            return Ok(());
        }
        broker.layout.ensure_stream(&connection, &self.name).await?;
        let destination = Destination::DeadLetters(queue.name.clone());
        let channel = open_channel(&connection).await?;
        while let Some(fetched) =
            within("fetch a message", channel.basic_get(name.as_str().into(), BasicGetOptions::default())).await?
        {
            let ReceivedMessage { tag, mut message, .. } = received(fetched.delivery.delivery_tag, fetched.delivery);
            let envelope = Envelope::take_from(&mut message.headers);
            broker.publish_routed(&destination, &[OutgoingMessage { message: &message, envelope }]).await.remove(0)?;
            within("accept an acknowledgement", channel.basic_ack(tag, BasicAckOptions::default())).await?;
        }
        if look_up(&connection, &name).await?.is_some_and(|found| found.message_count() + found.consumer_count() == 0) {
            delete_queue(&connection, &name).await?;
        }
        Ok(())
    }
}

struct Scan {
    letters: DeadLetters,
    reader: Option<StreamReader>,
    /// The first offset that has not been read.
    next: u64,
    connection: Connection,
}

impl Scan {
    async fn next_letter(&mut self) -> Result<Option<ReceivedMessage>, RabbitError> {
        loop {
            let wanted = self.letters.index.lock().offsets.range(self.next..).next().copied();
            let Some(wanted) = wanted else { return Ok(None) };
            let reader = match &mut self.reader {
                Some(reader) if wanted - self.next <= SKIPPED_MAX => reader,
                other => other.insert(self.letters.open_reader(&self.connection, wanted).await?),
            };
            let (offset, delivery) = reader.next(&self.connection, BROKER_DEADLINE).await?.ok_or(LATE)?;
            self.next = offset + 1;
            if self.letters.index.lock().offsets.contains(&offset) {
                return Ok(dead_letter(offset, delivery));
            }
        }
    }
}

#[async_trait]
impl DeadLetterScan for Scan {
    async fn next_batch(&mut self) -> Result<Vec<ReceivedMessage>, BackendError> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < BATCH_MESSAGES.into()
            && bytes < PULL_BYTES_MAX
            && let Some(letter) = self.next_letter().await?
        {
            bytes += letter.message.payload.len() as u64;
            batch.push(letter);
        }
        Ok(batch)
    }

    async fn remove(&mut self, tags: &[u64]) -> Result<(), BackendError> {
        if tags.is_empty() {
            return Ok(());
        }
        self.letters.index.lock().is_current = false;
        self.letters.append_removal(tags).await.map(drop)
    }

    async fn finish(self: Box<Self>) {
        close(&self.connection).await;
    }
}
