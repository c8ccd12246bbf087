//! The context that an engine's databases share: time, randomness, memory accounting, and the clients to notify of
//! changes.

mod hub;
mod leases;
mod outbox;
mod queues;
mod tracking;
mod waiting;
mod watches;

use crate::caller::ClientId;
use crate::database::Entry;
use crate::database_id::DatabaseId;
use crate::error::CommandError;
use crate::journal::Journal;
use crate::journal::record::Record;
use crate::limits::{BORROWED_BYTES_FREE, DATABASES, DISCARDED_BYTES_MIN, DISCARDED_ELEMENTS_MIN, REPLY_FRAME_BYTES};
use crate::settings::{EngineSettings, NamespaceSettings};
use crate::table::Table;
use crate::value::Value;
use crate::weight::Weigh;
use basics::{MemoryBudget, Reservation, Timestamp};
use fastrand::Rng;
pub(crate) use hub::Hub;
pub use hub::{Channel, Subscriptions};
pub(crate) use leases::Leases;
pub(crate) use outbox::Outbox;
pub(crate) use queues::{Queues, Sign};
use std::fmt;
use std::sync::Arc;
pub(crate) use tracking::Tracking;
pub use tracking::TrackingSettings;
pub(crate) use waiting::{WaitList, Waiter};
pub(crate) use watches::Watches;

/// An out-of-band message for a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PushMessage {
    /// The recipient.
    pub to: ClientId,
    /// In the protocol of that client. A message to many is held once.
    pub bytes: Arc<[u8]>,
    /// Whether it is the reply that the client is waiting for.
    pub is_reply: bool,
}

impl PushMessage {
    /// Whether it stands for a message that did not fit into memory. Its client must be disconnected.
    pub fn is_overflow(&self) -> bool {
        self.bytes.is_empty()
    }
}

/// Kinds of events, as `notify-keyspace-events` tells them apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    Generic,
    Text,
    List,
    Set,
    Hash,
    Sorted,
    Stream,
    Expired,
    Evicted,
    New,
}

impl Class {
    fn flag(self) -> char {
        match self {
            Class::Generic => 'g',
            Class::Text => '$',
            Class::List => 'l',
            Class::Set => 's',
            Class::Hash => 'h',
            Class::Sorted => 'z',
            Class::Stream => 't',
            Class::Expired => 'x',
            Class::Evicted => 'e',
            Class::New => 'n',
        }
    }
}

/// Evicted keys that may have been work rather than cache: locks, and collections without an expiry time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EvictedWork {
    /// How many there were.
    pub count: u64,
    /// The name of the last one.
    pub last_key: Box<[u8]>,
}

/// Counters of an engine, or of one namespace.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Reads of existing keys.
    pub hits: u64,
    /// Reads of missing keys.
    pub misses: u64,
    /// Keys that expired.
    pub expired: u64,
    /// Keys that were evicted for lack of memory.
    pub evicted: u64,
    /// Memory that keys take at the moment.
    pub bytes: u64,
}

impl Counts {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Counts) {
        self.hits += other.hits;
        self.misses += other.misses;
        self.expired += other.expired;
        self.evicted += other.evicted;
        self.bytes += other.bytes;
    }
}

/// A group of keys that is counted apart: those that begin with its name and a colon.
#[derive(Debug, Clone)]
pub struct Namespace {
    /// The prefix before the colon.
    pub name: String,
    /// Whether its keys outlive the process.
    pub is_durable: bool,
    /// What happened to its keys.
    pub counts: Counts,
}

impl Namespace {
    fn holds(&self, key: &[u8]) -> bool {
        key.strip_prefix(self.name.as_bytes()).is_some_and(|rest| rest.first() == Some(&b':'))
    }
}

/// A removed value that takes long to free.
pub(crate) type RemovedValue = Box<dyn fmt::Debug + Send>;

#[derive(Debug)]
pub(crate) struct EngineContext {
    /// Milliseconds since 1970. All commands of one turn see the same time.
    pub(crate) now_ms: u64,
    /// Seconds since the engine was made, at most.
    pub(crate) now_s: u32,
    begun_ms: u64,
    memory_bytes_max: u64,
    /// This tenant's share of the memory for requests and replies.
    pub(crate) in_flight: MemoryBudget,
    /// The current command's working memory, excluding its reply, and the reservation for it.
    borrowed: usize,
    loan: Option<Reservation>,
    pub(crate) rng: Rng,
    pub(crate) counts: Counts,
    /// The counters of the engine and then of each namespace, when the changes began that can be undone.
    counts_before: Vec<Counts>,
    /// The largest weight of any value since the engine was last empty.
    pub(crate) heaviest: usize,
    /// The length of the longest key in that time.
    pub(crate) longest_key: usize,
    pub(crate) discarded: Vec<RemovedValue>,
    pub(crate) discarded_bytes: usize,
    pub(crate) namespaces: Vec<Namespace>,
    has_durable: bool,
    /// Whether all keys of a database are durable, by its number.
    pub(crate) durable_databases: [bool; DATABASES],
    /// A command has read or changed a durable key.
    pub(crate) has_used_durable: bool,
    /// The log of durable keys accepts no records at the moment.
    pub(crate) is_log_stalled: bool,
    pub(crate) journal: Journal,
    /// The current command may take a lock.
    pub(crate) is_claiming: bool,
    pub(crate) evicted_work: Option<EvictedWork>,
    /// How many changes there were.
    pub(crate) changes: u64,
    pub(crate) outbox: Outbox,
    pub(crate) hub: Hub,
    pub(crate) watches: Watches,
    pub(crate) tracking: Tracking,
    pub(crate) waiting: WaitList,
    pub(crate) queues: Queues,
    pub(crate) leases: Leases,
    /// `notify-keyspace-events`.
    pub(crate) notices: String,
}

impl EngineContext {
    pub(crate) fn new(settings: &EngineSettings) -> EngineContext {
        let EngineSettings { seed, namespaces, memory } = settings;
        let in_flight = memory.in_flight().fair_share();
        let keys_bytes_max = usize::try_from(memory.bytes_max()).unwrap_or(usize::MAX);
        EngineContext {
            now_ms: 0,
            now_s: 0,
            begun_ms: 0,
            memory_bytes_max: memory.bytes_max(),
            borrowed: 0,
            loan: None,
            rng: Rng::with_seed(*seed),
            counts: Counts::default(),
            counts_before: Vec::new(),
            heaviest: 0,
            longest_key: 0,
            discarded: Vec::new(),
            discarded_bytes: 0,
            namespaces: namespaces.iter().map(empty_namespace).collect(),
            has_durable: namespaces.iter().any(|namespace| namespace.is_durable),
            durable_databases: [false; DATABASES],
            has_used_durable: false,
            is_log_stalled: false,
            journal: Journal::default(),
            is_claiming: false,
            evicted_work: None,
            changes: 0,
            outbox: Outbox::new(&in_flight),
            in_flight,
            hub: Hub::default(),
            watches: Watches::default(),
            tracking: Tracking::new(keys_bytes_max),
            waiting: WaitList::default(),
            queues: Queues::default(),
            leases: Leases::new(keys_bytes_max),
            notices: String::new(),
        }
    }

    pub(crate) fn set_time(&mut self, now: Timestamp) {
        self.now_ms = u64::try_from(now.0 / 1_000_000).unwrap_or_default();
        if self.begun_ms == 0 {
            self.begun_ms = self.now_ms;
        }
        // A clock that was set back does not make keys look as if they had just been used.
        let passed = self.now_ms.saturating_sub(self.begun_ms) / 1000;
        self.now_s = self.now_s.max(u32::try_from(passed).unwrap_or(u32::MAX));
    }

    /// Reserves working memory for the current command before it is allocated.
    pub(crate) fn borrow_memory(&mut self, bytes: usize) -> Result<(), CommandError> {
        self.borrowed = self.borrowed.saturating_add(bytes);
        if self.borrowed <= BORROWED_BYTES_FREE {
            return Ok(());
        }
        if self.loan.is_none() {
            self.loan = self.in_flight.try_reserve(0);
        }
        let wanted = u64::try_from(self.borrowed).unwrap_or(u64::MAX);
        let is_lent = self.loan.as_mut().is_some_and(|loan| loan.try_grow_to(wanted));
        if is_lent { Ok(()) } else { Err(CommandError::NoMemory) }
    }

    /// Releases the working memory when the command has ended.
    pub(crate) fn return_memory(&mut self) {
        if self.borrowed > 0 {
            self.borrowed = 0;
            self.loan = None;
        }
    }

    /// Drops a value, or puts it aside when that would take long.
    pub(crate) fn discard(&mut self, value: Value) {
        let weight = value.weight();
        if value.elements() > DISCARDED_ELEMENTS_MIN || weight > DISCARDED_BYTES_MIN {
            self.discarded_bytes += weight;
            self.discarded.push(Box::new(value));
        }
    }

    /// Drops all keys of a database, or puts them aside when that would take long.
    pub(crate) fn discard_all(&mut self, keys: Table<Entry>) {
        if keys.len() > DISCARDED_ELEMENTS_MIN || keys.bytes() > DISCARDED_BYTES_MIN / 4 {
            self.discarded_bytes += keys.bytes();
            self.discarded.push(Box::new(keys));
        }
    }

    /// The memory of what is remembered on behalf of clients.
    pub(crate) fn noted_bytes(&self) -> usize {
        self.hub.bytes() + self.watches.bytes() + self.tracking.bytes() + self.waiting.bytes() + self.leases.bytes()
    }

    /// The largest reply: the size of all keys together.
    pub(crate) fn reply_bytes_max(&self) -> usize {
        let most = self.memory_bytes_max.max(self.counts.bytes).saturating_add(REPLY_FRAME_BYTES);
        usize::try_from(most).unwrap_or(usize::MAX)
    }

    fn namespace(&mut self, key: &[u8]) -> Option<&mut Namespace> {
        if self.namespaces.is_empty() {
            return None;
        }
        self.namespaces.iter_mut().find(|namespace| namespace.holds(key))
    }

    /// Tells whether a key is to outlive the process.
    pub(crate) fn is_durable(&self, database: DatabaseId, key: &[u8]) -> bool {
        self.has_durable
            && (self.durable_databases.get(database.0) == Some(&true)
                || self.namespaces.iter().any(|namespace| namespace.is_durable && namespace.holds(key)))
    }

    pub(crate) fn make_durable(&mut self, database: DatabaseId) {
        if let Some(is_durable) = self.durable_databases.get_mut(database.0) {
            *is_durable = true;
            self.has_durable = true;
        }
    }

    /// Tells whether the changes of a key are logged, and notes its use if so.
    pub(crate) fn is_logged(&mut self, database: DatabaseId, key: &[u8]) -> bool {
        let is_logged = self.is_durable(database, key) && !self.journal.is_muted;
        self.has_used_durable |= is_logged;
        is_logged
    }

    /// Logs a change of whole databases, if they may hold durable keys.
    pub(crate) fn log_wide(&mut self, record: &Record<'_>) {
        if self.has_durable && !self.journal.is_muted {
            self.has_used_durable = true;
            self.journal.log(record);
        }
    }

    /// Sets whether the following changes and published messages can be undone.
    pub(crate) fn set_undoable(&mut self, is_undoable: bool) {
        self.journal.is_undoable = is_undoable;
        self.outbox.is_revocable = is_undoable;
    }

    pub(crate) fn save_counts(&mut self) {
        self.counts_before.clear();
        self.counts_before.push(self.counts);
        self.counts_before.extend(self.namespaces.iter().map(|namespace| namespace.counts));
    }

    /// Forgets the reads and expiries since [`EngineContext::save_counts`], which a second attempt counts again.
    pub(crate) fn restore_counts(&mut self) {
        let namespaces = self.namespaces.iter_mut().map(|namespace| &mut namespace.counts);
        for (counts, before) in std::iter::once(&mut self.counts).chain(namespaces).zip(&self.counts_before) {
            counts.hits = before.hits;
            counts.misses = before.misses;
            counts.expired = before.expired;
        }
    }

    /// Fails the transactions that watch a key, once its change is certain.
    pub(crate) fn spoil(&mut self, database: DatabaseId, key: &[u8]) {
        if !self.journal.is_undoable {
            self.watches.spoil(database, key);
        } else if self.watches.is_watched(database, key) {
            self.journal.watched.insert((database, key.into()));
        }
    }

    /// Notes that a key weighed `before` and weighs `after`.
    pub(crate) fn charge(&mut self, key: &[u8], before: usize, after: usize) {
        self.heaviest = self.heaviest.max(after);
        adjust_bytes(before, after, &mut self.counts.bytes);
        if let Some(namespace) = self.namespace(key) {
            adjust_bytes(before, after, &mut namespace.counts.bytes);
        }
    }

    pub(crate) fn note_read(&mut self, key: &[u8], is_hit: bool) {
        let note = |counts: &mut Counts| if is_hit { counts.hits += 1 } else { counts.misses += 1 };
        note(&mut self.counts);
        if let Some(namespace) = self.namespace(key) {
            note(&mut namespace.counts);
        }
    }

    pub(crate) fn note_evicted(&mut self, key: &[u8]) {
        self.counts.evicted += 1;
        if let Some(namespace) = self.namespace(key) {
            namespace.counts.evicted += 1;
        }
    }

    /// Notifies all observers that a key has changed. `event` is its name in keyspace notifications.
    pub(crate) fn changed(&mut self, database: DatabaseId, key: &[u8], class: Class, event: &'static str) {
        self.changes += 1;
        self.spoil(database, key);
        self.waiting.note(database, key);
        self.leases.end(database, key);
        let author = if matches!(class, Class::Expired | Class::Evicted) { 0 } else { self.tracking.author };
        self.tracking.invalidate(key, author, &self.hub, &mut self.outbox);
        if !self.notices.is_empty() {
            self.publish_event(database, key, class, event);
        }
    }

    /// Publishes the event of a key that did not exist, before that of the command which makes it.
    pub(crate) fn note_new(&mut self, database: DatabaseId, key: &[u8]) {
        if !self.notices.is_empty() && !self.journal.is_muted {
            self.publish_event(database, key, Class::New, "new");
        }
    }

    /// Publishes a keyspace notification, and tells no other observer.
    pub(crate) fn announce(&mut self, database: DatabaseId, key: &[u8], class: Class, event: &'static str) {
        if !self.notices.is_empty() {
            self.publish_event(database, key, class, event);
        }
    }

    fn publish_event(&mut self, database: DatabaseId, key: &[u8], class: Class, event: &'static str) {
        if !self.notices.contains(class.flag()) && (class == Class::New || !self.notices.contains('A')) {
            return;
        }
        let by_key = self.notices.contains('K');
        let by_event = self.notices.contains('E');
        let number = database.0;
        if by_key {
            let channel = [format!("__keyspace@{number}__:").as_bytes(), key].concat();
            self.hub.publish(&channel, event.as_bytes(), &mut self.outbox);
        }
        if by_event {
            let channel = format!("__keyevent@{number}__:{event}");
            self.hub.publish(channel.as_bytes(), key, &mut self.outbox);
        }
    }
}

/// Adjusts a total for a value whose size has changed.
fn adjust_bytes(before: usize, after: usize, bytes: &mut u64) {
    let before = u64::try_from(before).unwrap_or(0);
    let after = u64::try_from(after).unwrap_or(0);
    *bytes = (*bytes + after).saturating_sub(before);
}

/// Creates a namespace whose counts are zero.
fn empty_namespace(namespace: &NamespaceSettings) -> Namespace {
    Namespace { name: namespace.name.clone(), is_durable: namespace.is_durable, counts: Counts::default() }
}
