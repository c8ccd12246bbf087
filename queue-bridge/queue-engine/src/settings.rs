//! Settings of the engine, a topic and a subscription.

use crate::QueueError;
use crate::filter::Filter;
use crate::limits::{
    DEFINITION_BYTES, IN_FLIGHT_BYTES_MIN, IN_FLIGHT_MAX, LEASE_MAX, NOTE_BYTES_MAX, SEAL_BYTES, TABLE_BYTES_MAX,
};
use basics::GIB;
use std::path::PathBuf;
use std::time::Duration;
use wal::WalSettings;

/// Settings of the engine.
#[derive(Debug, Clone)]
pub struct EngineSettings {
    /// Its directory, which must not be shared.
    pub dir: PathBuf,
    /// The write-ahead log.
    pub wal: WalSettings,
    /// Disk space that parts of all topics may take.
    pub storage_bytes_max: u64,
    /// Memory that recent messages may take before publishes are refused.
    pub recent_bytes_max: u64,
    /// Memory for each of three tables, which tenants share: topics and subscriptions, open messages, idempotency keys.
    pub table_bytes_max: u64,
}

impl EngineSettings {
    /// The defaults for a directory.
    pub fn new(dir: impl Into<PathBuf>) -> EngineSettings {
        let dir = dir.into();
        let wal = WalSettings::new(dir.join("wal"));
        EngineSettings {
            dir,
            wal,
            storage_bytes_max: 16 * GIB,
            recent_bytes_max: 4 * SEAL_BYTES,
            table_bytes_max: TABLE_BYTES_MAX,
        }
    }
}

/// What happens to a publish when its topic is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overflow {
    /// It is refused.
    Refuse,
    /// The oldest messages are dropped and counted, settled or not.
    DropOldest,
}

/// How a topic keeps its messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicSettings {
    /// How long messages that every subscription has settled are kept, to be replayed. What is not settled stays.
    pub retention: Duration,
    /// Disk space that the topic may take; `None` for no bound of its own.
    pub bytes_max: Option<u64>,
    /// What happens at that bound.
    pub overflow: Overflow,
}

impl Default for TopicSettings {
    fn default() -> Self {
        TopicSettings { retention: Duration::from_secs(3600), bytes_max: None, overflow: Overflow::Refuse }
    }
}

/// How a subscription hands messages out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubscriptionSettings {
    /// Which messages it wants; `None` for all.
    pub filter: Option<Filter>,
    /// How often a message is tried before it is a dead letter.
    pub attempts_max: u32,
    /// The lease for pulls that do not specify one.
    pub lease: Duration,
    /// Pause before the second attempt. It doubles with each further one.
    pub backoff_min: Duration,
    /// Longest pause.
    pub backoff_max: Duration,
    /// How long dead letters are kept. Older ones expire, and are counted.
    pub dead_kept_for: Duration,
    /// Bytes of dead letters beyond which the oldest expire, and are counted.
    pub dead_bytes_max: u64,
    /// A note that the API stores here; the engine does not read it.
    pub note: String,
    /// How its messages are leased, and what it consumes at a broker.
    pub consumer: ConsumerSettings,
}

/// How the messages of a subscription are leased, and what it consumes at a broker.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerSettings {
    /// What ordering keys mean to it.
    pub ordering: KeyOrdering,
    /// How many messages may be leased at once; `None` for the backend's limit.
    pub in_flight_max: Option<u16>,
    /// The bytes of its leased messages, or at a broker of its fetched ones; `None` for the backend's limit.
    pub in_flight_bytes_max: Option<u64>,
    /// The name of its Kafka group or RabbitMQ queue; `None` to derive it from the subscription's name.
    pub source: Option<String>,
    /// The keys with which its RabbitMQ queue is bound; empty for all messages, or for the bindings of an existing queue.
    pub binding_keys: Vec<String>,
}

/// How messages that share an ordering key are leased.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum KeyOrdering {
    /// One at a time, in order.
    #[default]
    Single,
    /// One pull takes several in order. The next pull gets none of that key until all their leases have ended.
    Runs,
    /// Like messages without a key.
    Ignored,
}

impl Default for SubscriptionSettings {
    fn default() -> Self {
        SubscriptionSettings {
            filter: None,
            attempts_max: 10,
            lease: Duration::from_secs(30),
            backoff_min: Duration::from_secs(1),
            backoff_max: Duration::from_secs(600),
            dead_kept_for: Duration::from_secs(30 * 86_400),
            dead_bytes_max: GIB,
            note: String::new(),
            consumer: ConsumerSettings::default(),
        }
    }
}

impl SubscriptionSettings {
    /// Validates the settings.
    ///
    /// # Errors
    /// [`QueueError::Invalid`], naming the setting and its limits.
    pub fn check(&self) -> Result<(), QueueError> {
        if self.attempts_max == 0 {
            return refuse("at least one attempt is needed");
        }
        if self.lease.is_zero() || self.lease > LEASE_MAX {
            return refuse("a lease must be between 1 ms and 12 hours");
        }
        if self.backoff_min > self.backoff_max || self.backoff_max > LEASE_MAX * 2 {
            return refuse("the minimum backoff must not exceed the maximum, which must be at most one day");
        }
        if self.note.len() > NOTE_BYTES_MAX {
            return refuse("the settings of this subscription are too long");
        }
        if self.consumer.in_flight_max.is_some_and(|count| !(1..=IN_FLIGHT_MAX).contains(&count)) {
            return refuse(&format!("max_in_flight must be from 1 to {IN_FLIGHT_MAX}"));
        }
        if self.consumer.in_flight_bytes_max.is_some_and(|bytes| bytes < IN_FLIGHT_BYTES_MIN) {
            return refuse(&format!("max_in_flight_bytes must be at least {IN_FLIGHT_BYTES_MIN}"));
        }
        if self.consumer.ordering == KeyOrdering::Runs && !self.note.is_empty() {
            return refuse("a webhook gets one message in each request, so its ordering cannot be `runs`");
        }
        self.filter.as_ref().map_or(Ok(()), Filter::check)
    }

    /// The memory that a subscription with these checked settings counts for.
    pub(crate) fn memory_bytes(&self) -> u64 {
        DEFINITION_BYTES + (self.note.len() + self.filter.as_ref().map_or(0, Filter::stored_len)) as u64
    }

    /// The pause after `attempts` attempts: doubled each time, within the bounds, and up to a fifth shorter, so that
    /// messages that failed together do not return together. `lot` determines the jitter.
    pub fn backoff(&self, attempts: u32, lot: u64) -> Duration {
        let doubled =
            self.backoff_min.saturating_mul(1_u32.checked_shl(attempts.saturating_sub(1)).unwrap_or(u32::MAX));
        let pause = doubled.min(self.backoff_max);
        let share = u32::try_from(lot % 200).unwrap_or(0);
        pause.saturating_sub(pause / 1000 * share)
    }
}

/// Fails the validation with this reason.
fn refuse(text: &str) -> Result<(), QueueError> {
    Err(QueueError::Invalid(text.to_owned()))
}
