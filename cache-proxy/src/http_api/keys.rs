//! The seam between the HTTP handlers and the place where the keys are.
//!
//! Always true: each write is atomic for other clients, together with the check of its precondition.

mod embedded;
mod remote;

use super::batch_writer::BatchWriter;
use super::context::RequestContext;
use super::error::ApiError;
use super::usage::Stats;
use basics::Reservation;
use bytes::Bytes;
use embedded::EmbeddedKeys;
use redis::Value;
use remote::RemoteKeys;
use resp::Command;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// The result of an operation on [`Keys`].
pub(super) type KeysFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ApiError>> + Send + 'a>>;

/// The keys of one caller. Key names include the prefix of the caller's service.
pub(super) trait Keys: Send + Sync {
    /// Reads a string. If there is none and `lease` is given, tries to take that lease.
    fn read(&self, key: Vec<u8>, lease: Option<Lease>) -> KeysFuture<'_, Lookup>;

    /// Sets a string, and returns its ETag.
    fn put(&self, entry: Entry, precondition: Precondition, lease: Option<u64>) -> KeysFuture<'_, String>;

    /// Deletes a key, whether or not it exists.
    fn delete(&self, key: Vec<u8>, precondition: Precondition) -> KeysFuture<'_, ()>;

    /// Adds to a counter, and returns the sum. `ttl` applies only if this creates the counter.
    fn add(&self, key: Vec<u8>, amount: i64, ttl: Option<Duration>) -> KeysFuture<'_, i64>;

    /// Applies the puts, then the deletes, then passes the value of each get to `writer`.
    fn batch(&self, batch: Batch, writer: BatchWriter) -> KeysFuture<'_, BatchWriter>;

    /// Runs commands that only read, and returns one reply for each. Fails if one is refused.
    fn inspect(&self, inspection: Inspection) -> KeysFuture<'_, Vec<Value>>;

    /// Deletes a key of any type. False if there is none.
    fn unlink(&self, database: Option<usize>, key: Vec<u8>) -> KeysFuture<'_, bool>;

    /// The default database, and the number of keys in each.
    fn databases(&self) -> KeysFuture<'_, (usize, BTreeMap<usize, u64>)>;

    /// How many servers share the keys.
    fn node_count(&self) -> KeysFuture<'_, usize>;

    fn stats(&self) -> KeysFuture<'_, Stats>;

    /// The longest pause between two reads of a caller that waits for a value.
    fn poll_interval_max(&self) -> Duration;
}

/// Returns the caller's keys: those of the backend if there is one, else those of its tenant's engine.
pub(super) fn context_keys(context: &RequestContext) -> Result<Box<dyn Keys + '_>, ApiError> {
    let Some(backend) = &context.cache.backend else { return Ok(Box::new(EmbeddedKeys::new(context))) };
    if context.cache.services.serves(&context.caller.tenant) {
        return Ok(Box::new(RemoteKeys::new(context, backend)));
    }
    Err(ApiError::NotAllowed(wording::bridge::keys_of_other_tenant(context.caller.tenant.as_str())))
}

/// Commands that only read, for one server.
#[derive(Clone)]
pub(super) struct Inspection {
    /// `None` for the default one.
    database: Option<usize>,
    location: Server,
    commands: Vec<(Command, Vec<Vec<u8>>)>,
}

/// A server.
#[derive(Clone)]
pub(super) enum Server {
    /// The one that has this key.
    Key(Vec<u8>),
    /// One below [`Keys::node_count`].
    Node(usize),
}

impl Inspection {
    pub(super) fn new(database: Option<usize>, location: Server) -> Inspection {
        Inspection { database, location, commands: Vec::new() }
    }

    /// Adds a command.
    pub(super) fn with(mut self, command: Command, arguments: &[&[u8]]) -> Inspection {
        self.commands.push((command, arguments.iter().map(|argument| argument.to_vec()).collect()));
        self
    }
}

/// A reply that is a number and not negative.
pub(super) fn number_in(reply: &Value) -> Option<u64> {
    if let Value::Int(number) = reply { u64::try_from(*number).ok() } else { None }
}

/// A reply that is not a collection, as text.
pub(super) fn text_in(reply: &Value) -> String {
    match reply {
        Value::BulkString(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        other => redis::from_redis_value_ref(other).unwrap_or_default(),
    }
}

/// All texts of a reply in their order, however RESP2 or RESP3 nests them.
pub(super) fn texts_in(reply: &Value) -> Vec<String> {
    match reply {
        Value::Array(items) | Value::Set(items) => items.iter().flat_map(texts_in).collect(),
        Value::Map(pairs) => pairs.iter().flat_map(|(key, value)| [key, value]).flat_map(texts_in).collect(),
        other => vec![text_in(other)],
    }
}

/// A string to be set.
pub(super) struct Entry {
    pub(super) key: Vec<u8>,
    pub(super) value: Bytes,
    pub(super) ttl: Option<Duration>,
}

/// An admitted batch. Its keys include the prefix of the caller's service.
pub(super) struct Batch {
    pub(super) puts: Vec<Entry>,
    pub(super) deletes: Vec<Vec<u8>>,
    /// In the order in which the [`BatchWriter`] expects their values.
    pub(super) gets: Vec<Vec<u8>>,
    /// The length of the request body.
    pub(super) bytes: usize,
    /// Covers the keys and values, and one more copy of them.
    pub(super) _memory: Reservation,
}

impl Batch {
    /// Lists the keys of the puts, the deletes and the gets, in this order.
    pub(super) fn keys(&self) -> impl Iterator<Item = &[u8]> + Clone {
        self.puts.iter().map(|entry| &entry.key).chain(&self.deletes).chain(&self.gets).map(Vec::as_slice)
    }
}

/// The right to fill a missing value.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lease {
    pub(super) token: u64,
    pub(super) duration: Duration,
}

/// The result of a read.
pub(super) enum Lookup {
    Found(StoredValue),
    /// There is no value, and the caller has the lease.
    Leased,
    /// There is no value, and the caller has no lease.
    Missing,
}

/// A string as it was read.
pub(super) struct StoredValue {
    pub(super) value: Bytes,
    /// Computed by the reader, because hashing a long value belongs on the thread that read it.
    pub(super) etag: String,
    pub(super) ttl_ms: Option<u64>,
}

impl StoredValue {
    /// `pttl` is the reply to `PTTL`, which is negative for a key that does not expire.
    pub(super) fn new(value: Bytes, pttl: i64) -> StoredValue {
        StoredValue { etag: etag(&value), value, ttl_ms: u64::try_from(pttl).ok() }
    }
}

/// What a write demands of the current value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Precondition {
    None,
    /// `If-None-Match: *`
    Absent,
    /// `If-Match`: an ETag, or `*` for any string.
    Matches(String),
}

/// Tells whether a value satisfies `If-Match: wanted`.
pub(super) fn matches(wanted: &str, value: &[u8]) -> bool {
    wanted == "*" || etag(value) == wanted
}

/// Equal bytes have equal ETags.
pub(super) fn etag(value: &[u8]) -> String {
    format!("\"{:016x}\"", xxh3_64(value))
}

/// Formats a duration as an argument of `PX` or `PEXPIRE`.
pub(super) fn millis(duration: Duration) -> String {
    duration.as_millis().to_string()
}
