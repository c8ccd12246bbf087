//! [`Keys`] on the embedded engine. The commands of one operation run in one turn, so other clients see them as one step.
//!
//! Always true: a change to a durable key is on disk before its operation returns, also when the operation fails.
//!
//! Start at [`EmbeddedKeys::step`].

use super::{
    Batch, Entry, Inspection, Keys, KeysFuture, Lease, Lookup, Precondition, StoredValue, etag, matches, millis,
};
use crate::cache::Cache;
use crate::durable::{SyncingEntry, is_durable};
use crate::embedded::output::Output;
use crate::http_api::batch_writer::BatchWriter;
use crate::http_api::context::{RequestContext, reserve};
use crate::http_api::error::ApiError;
use crate::http_api::usage::{Stats, counters, usage};
use crate::limits::{BATCH_RESPONSE_BYTES_MAX, LEASE_POLL_INTERVAL, LONG_REQUEST_BYTES};
use crate::tenants::Turn;
use bytes::Bytes;
use cache_engine::limits::{ARGUMENT_FRAME_BYTES, DATABASES};
use cache_engine::{Caller, LONG_EFFORT};
use redis::Value;
use resp::{Command, OwnedRequest, Protocol, parse_integer};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// HTTP callers use database 0, where Redis clients begin.
const CALLER: Caller = Caller { client: 0, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: false };
/// A batch with more keys runs on a background thread, without an estimate of its effort.
const SHORT_BATCH_KEYS_MAX: usize = 100;

pub(super) struct EmbeddedKeys<'c> {
    context: &'c RequestContext,
}

/// What a step touches, for an estimate of its effort.
struct Footprint {
    /// An `MGET` of its keys.
    keys: OwnedRequest,
    written_bytes: usize,
}

impl Footprint {
    /// Returns `None` if the step is long whatever its keys hold.
    fn new<'k>(keys: impl Iterator<Item = &'k [u8]> + Clone, written_bytes: usize) -> Option<Footprint> {
        if written_bytes > LONG_REQUEST_BYTES {
            return None;
        }
        let keys = OwnedRequest::from_arguments(std::iter::once(b"mget".as_slice()).chain(keys));
        Some(Footprint { keys, written_bytes })
    }

    fn from_key(key: &[u8], written_bytes: usize) -> Option<Footprint> {
        Footprint::new(std::iter::once(key), written_bytes)
    }

    fn is_short(&self, turn: &Turn<'_>) -> bool {
        let request = self.keys.borrow();
        // Any of the keys may be written, and new data may evict other keys.
        let each_change = turn.engine.change_effort(request.payload_bytes());
        let changes = each_change.saturating_mul(request.len() - 1 + self.written_bytes / ARGUMENT_FRAME_BYTES);
        turn.engine.effort(&CALLER, Command::Mget, &request).saturating_add(changes) <= LONG_EFFORT
    }
}

impl<'c> EmbeddedKeys<'c> {
    pub(super) fn new(context: &'c RequestContext) -> EmbeddedKeys<'c> {
        EmbeddedKeys { context }
    }

    /// Runs `work` in one turn: at once if its footprint is small, else on a background thread.
    fn step<T: Send + 'static>(
        &self,
        footprint: Option<Footprint>,
        work: impl FnOnce(&mut Turn<'_>) -> Result<T, ApiError> + Send + 'static,
    ) -> KeysFuture<'_, T> {
        let RequestContext { cache, tenant, .. } = self.context;
        Box::pin(async move {
            let (result, syncing) = 'turn: {
                if let Some(footprint) = footprint {
                    let mut turn = tenant.turn().await;
                    if footprint.is_short(&turn) {
                        break 'turn run_step(cache, &mut turn, work);
                    }
                }
                let cache = Arc::clone(cache);
                tenant.aside(move |turn| run_step(&cache, turn, work)).await.ok_or(ApiError::Internal)?
            };
            if let Some(syncing) = syncing
                && !is_durable(syncing).await
            {
                return Err(ApiError::NotDurable);
            }
            result
        })
    }
}

impl Keys for EmbeddedKeys<'_> {
    fn read(&self, key: Vec<u8>, lease: Option<Lease>) -> KeysFuture<'_, Lookup> {
        self.step(Footprint::from_key(&key, 0), move |turn| {
            if let Some(value) = run(turn, Command::Get, &[&key])?.text() {
                return Ok(Lookup::Found(StoredValue::new(value, run(turn, Command::Pttl, &[&key])?.number())));
            }
            let Some(Lease { token, duration }) = lease else { return Ok(Lookup::Missing) };
            let is_leased = turn.engine.lease(&CALLER, &key, token, duration).map_err(|_| ApiError::NoMemory)?;
            Ok(if is_leased { Lookup::Leased } else { Lookup::Missing })
        })
    }

    fn put(&self, entry: Entry, precondition: Precondition, lease: Option<u64>) -> KeysFuture<'_, String> {
        let budget = self.context.cache.process_budget.clone();
        self.step(Footprint::from_key(&entry.key, entry.value.len()), move |turn| {
            check(turn, &entry.key, &precondition)?;
            if lease.is_some_and(|token| !turn.engine.has_lease(&CALLER, &entry.key, token)) {
                return Err(ApiError::NoLease);
            }
            // The command holds a copy of the value. The tenant's share is already charged for the body.
            let _memory = reserve(&budget, entry.value.len())?;
            set(turn, &entry)?;
            Ok(etag(&entry.value))
        })
    }

    fn delete(&self, key: Vec<u8>, precondition: Precondition) -> KeysFuture<'_, ()> {
        self.step(Footprint::from_key(&key, 0), move |turn| {
            check(turn, &key, &precondition)?;
            run(turn, Command::Del, &[&key]).map(drop)
        })
    }

    fn add(&self, key: Vec<u8>, amount: i64, ttl: Option<Duration>) -> KeysFuture<'_, i64> {
        self.step(Footprint::from_key(&key, 0), move |turn| {
            let is_new = run(turn, Command::Exists, &[&key])?.number() == 0;
            let sum = run(turn, Command::Incrby, &[&key, amount.to_string().as_bytes()])?.number();
            if let Some(ttl) = ttl
                && is_new
            {
                run(turn, Command::Pexpire, &[&key, millis(ttl).as_bytes()])?;
            }
            Ok(sum)
        })
    }

    fn batch(&self, batch: Batch, mut writer: BatchWriter) -> KeysFuture<'_, BatchWriter> {
        let has_few_keys = batch.keys().count() <= SHORT_BATCH_KEYS_MAX;
        let footprint = if has_few_keys { Footprint::new(batch.keys(), batch.bytes) } else { None };
        self.step(footprint, move |turn| {
            // Moves the whole batch here, with its reservation.
            let batch = batch;
            if batch.gets.iter().map(|key| turn.engine.text_bytes(0, key)).sum::<usize>() > BATCH_RESPONSE_BYTES_MAX {
                return Err(ApiError::LongBatch);
            }
            for entry in &batch.puts {
                set(turn, entry)?;
            }
            for key in &batch.deletes {
                run(turn, Command::Del, &[key]).map(drop)?;
            }
            for key in &batch.gets {
                match run(turn, Command::Get, &[key]) {
                    // A key of another type counts as missing, as with MGET.
                    Err(ApiError::Refused(_)) => writer.add(None)?,
                    reply => writer.add(reply?.text().as_deref())?,
                }
            }
            Ok(writer)
        })
    }

    fn inspect(&self, Inspection { database, commands, .. }: Inspection) -> KeysFuture<'_, Vec<Value>> {
        self.step(None, move |turn| {
            let caller = caller_in(database)?;
            commands.iter().map(|(command, arguments)| run_as(turn, &caller, *command, arguments)).collect()
        })
    }

    fn unlink(&self, database: Option<usize>, key: Vec<u8>) -> KeysFuture<'_, bool> {
        self.step(None, move |turn| Ok(run_as(turn, &caller_in(database)?, Command::Unlink, &[key])? == Value::Int(1)))
    }

    fn databases(&self) -> KeysFuture<'_, (usize, BTreeMap<usize, u64>)> {
        self.step(None, |turn| {
            let mut sizes = BTreeMap::new();
            for database in 0..DATABASES {
                let size = run_as(turn, &Caller { database, ..CALLER }, Command::Dbsize, &[])?;
                sizes.insert(database, super::number_in(&size).unwrap_or(0));
            }
            Ok((CALLER.database, sizes))
        })
    }

    fn node_count(&self) -> KeysFuture<'_, usize> {
        Box::pin(async { Ok(1) })
    }

    fn stats(&self) -> KeysFuture<'_, Stats> {
        Box::pin(async {
            let counters = counters(self.context).await;
            let commands = counters.tally.total();
            let refused = counters.tally.refused;
            Ok(Stats { usage: usage(self.context, &counters), commands, refused })
        })
    }

    fn poll_interval_max(&self) -> Duration {
        LEASE_POLL_INTERVAL
    }
}

/// Runs `work`, then passes its changes on to subscribers and to the log of durable keys.
fn run_step<T>(cache: &Cache, turn: &mut Turn<'_>, work: impl FnOnce(&mut Turn<'_>) -> T) -> (T, Option<SyncingEntry>) {
    let result = work(turn);
    turn.deliver();
    (result, cache.write_durable(turn))
}

fn check(turn: &mut Turn<'_>, key: &[u8], precondition: &Precondition) -> Result<(), ApiError> {
    let is_met = match precondition {
        Precondition::None => true,
        Precondition::Absent => run(turn, Command::Exists, &[key])?.number() == 0,
        Precondition::Matches(wanted) => {
            run(turn, Command::Get, &[key])?.text().is_some_and(|value| matches(wanted, &value))
        }
    };
    if is_met { Ok(()) } else { Err(ApiError::Changed) }
}

fn set(turn: &mut Turn<'_>, Entry { key, value, ttl }: &Entry) -> Result<(), ApiError> {
    match ttl {
        Some(ttl) => run(turn, Command::Set, &[key, value, b"px", millis(*ttl).as_bytes()]).map(drop),
        None => run(turn, Command::Set, &[key, value]).map(drop),
    }
}

fn caller_in(database: Option<usize>) -> Result<Caller, ApiError> {
    match database.unwrap_or(CALLER.database) {
        database @ ..DATABASES => Ok(Caller { database, ..CALLER }),
        _ => Err(ApiError::invalid(format_args!("database must be from 0 to {}", DATABASES - 1))),
    }
}

/// Runs a command of an operator, which is left out of the tenant's counts.
fn run_as(turn: &mut Turn<'_>, caller: &Caller, command: Command, arguments: &[Vec<u8>]) -> Result<Value, ApiError> {
    let request = OwnedRequest::from_arguments(
        std::iter::once(command.name().as_bytes()).chain(arguments.iter().map(Vec::as_slice)),
    );
    let mut out = Output::new(&turn.tenant().budget);
    if command == Command::Slowlog {
        turn.statistics.respond(&request.borrow(), &mut out.reply(Protocol::Two)).map_err(ApiError::from_reply)?;
    } else {
        turn.engine.run(caller, command, &request.borrow(), &mut out.reply(Protocol::Two));
    }
    let reply = ScalarReply::new(out.into_paid().ok_or(ApiError::NoMemory)?)?;
    redis::parse_redis_value(&reply.bytes).map_err(|_| ApiError::Internal)
}

/// Runs a command whose reply is a scalar.
fn run(turn: &mut Turn<'_>, command: Command, arguments: &[&[u8]]) -> Result<ScalarReply, ApiError> {
    let request =
        OwnedRequest::from_arguments(std::iter::once(command.name().as_bytes()).chain(arguments.iter().copied()));
    let mut out = Output::new(&turn.tenant().budget);
    turn.engine.run(&CALLER, command, &request.borrow(), &mut out.reply(Protocol::Two));
    let reply = out.into_paid().ok_or(ApiError::NoMemory).and_then(ScalarReply::new);
    match &reply {
        Err(_) => turn.tally.refused += 1,
        Ok(_) if command.flags().reads() => turn.tally.reads += 1,
        Ok(_) => turn.tally.writes += 1,
    }
    reply
}

/// A RESP2 reply that is neither an array nor an error. A string is sliced out of it, not copied.
struct ScalarReply {
    bytes: Bytes,
    /// Where the first line ends.
    line_end: usize,
}

impl ScalarReply {
    fn new(bytes: Bytes) -> Result<ScalarReply, ApiError> {
        let line_end = bytes.iter().position(|byte| *byte == b'\r').ok_or(ApiError::Internal)?;
        let reply = ScalarReply { bytes, line_end };
        if reply.bytes.starts_with(b"-") {
            return Err(ApiError::from_reply(String::from_utf8_lossy(reply.line()).into_owned()));
        }
        Ok(reply)
    }

    fn line(&self) -> &[u8] {
        self.bytes.get(1..self.line_end).unwrap_or_default()
    }

    fn number(&self) -> i64 {
        parse_integer(self.line()).unwrap_or_default()
    }

    fn text(&self) -> Option<Bytes> {
        match self.bytes.first() {
            Some(b'+') => Some(self.bytes.slice(1..self.line_end)),
            Some(b'$') if self.line() != b"-1" => Some(self.bytes.slice(self.line_end + 2..self.bytes.len() - 2)),
            _ => None,
        }
    }
}
