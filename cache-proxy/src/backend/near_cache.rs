//! The near cache: a backend's values cached in this process, and invalidated by the backend when they change.
//!
//! A value is read over a connection with tracking enabled. Its reply and its invalidation arrive on that connection in
//! order, and are handled in order. When many clients miss a value at once, one fetches it for all.
//!
//! Always true:
//! - after a write through this process was acknowledged, no client gets the previous value: the key is invalidated before
//!   the reply leaves, and fetches still in flight are not cached;
//! - a value never outlives its key's expiry, nor the connection that would invalidate it, unless its namespace allows
//!   stale values while the backend is down;
//! - a value is not served once its slot is known to have moved: the new server does not know that it is cached;
//! - memory is bounded by `cache.memory`.
//!
//! Start at [`NearCache::get`].

use super::reply_queue::ReplyQueue;
use crate::config::NamespaceConfig;
use crate::limits::{NEAR_REPLIES_MAX, NEAR_SHARDS, NEAR_VALUE_BYTES_MAX};
use basics::{MemoryBudget, Reservation};
use parking_lot::{Mutex, MutexGuard};
use redis::{PushKind, Value, parse_redis_value};
use resp::{Command, Protocol, Request, SLOTS, key_slot, lowered, parse_integer};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

/// A client that waits for a value.
#[derive(Debug)]
pub(crate) struct Waiter {
    pub(crate) replies: Arc<ReplyQueue>,
    pub(crate) number: u64,
    pub(crate) protocol: Protocol,
}

/// A value on its way from the backend.
#[derive(Debug, Clone)]
pub(crate) struct Fetch {
    key: Arc<[u8]>,
    id: u64,
    /// This is the reply with the key's remaining time to live.
    is_time: bool,
}

impl Fetch {
    /// The fetch for the key's remaining time to live, whose reply follows the value.
    pub(crate) fn time(&self) -> Fetch {
        Fetch { is_time: true, ..self.clone() }
    }
}

#[derive(Debug)]
struct CachedReply {
    request: Box<[u8]>,
    /// The reply in RESP3, and in RESP2 if that differs.
    reply: Arc<[u8]>,
    lowered: Option<Arc<[u8]>>,
    until: Option<Instant>,
    generation: u64,
    slot: SlotEpoch,
}

/// The slot of a key, and how often it had moved when the key was requested.
#[derive(Debug, Clone, Copy)]
struct SlotEpoch {
    slot: u16,
    moves: u64,
}

impl CachedReply {
    fn is_fresh(&self, request: &[u8], generation: u64, now: Instant) -> bool {
        self.generation == generation && &*self.request == request && self.until.is_none_or(|until| now < until)
    }

    fn reply(&self, protocol: Protocol) -> Arc<[u8]> {
        let lowered = if protocol == Protocol::Two { self.lowered.as_ref() } else { None };
        Arc::clone(lowered.unwrap_or(&self.reply))
    }

    fn bytes(&self) -> usize {
        self.request.len()
            + self.reply.len()
            + self.lowered.as_ref().map_or(0, |reply| reply.len())
            + size_of::<CachedReply>()
    }
}

#[derive(Debug)]
struct Flight {
    id: u64,
    request: Box<[u8]>,
    waiters: Vec<Waiter>,
    since: Instant,
    slot: SlotEpoch,
    /// The key changed after this fetch began: later readers start a new one, and this result is not cached.
    is_outdated: bool,
    /// The reply, with the generation in which it came, until the time of the key is known.
    reply: Option<(Vec<u8>, u64)>,
}

#[derive(Debug, Default)]
struct Entry {
    kept: Vec<CachedReply>,
    flights: Vec<Flight>,
    was_used: bool,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Shard {
    entries: HashMap<Arc<[u8]>, Entry>,
    /// Keys with values, the oldest first.
    order: VecDeque<Arc<[u8]>>,
    bytes: usize,
    held: Option<Reservation>,
}

/// A group of keys whose values are kept.
#[derive(Debug)]
struct NearNamespace {
    name: String,
    prefix: Vec<u8>,
    old_values: Duration,
    found: [AtomicU64; ReadOutcome::NAMES.len()],
}

/// The outcome of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadOutcome {
    Hit,
    Miss,
    /// Served by the fetch of another client.
    Joined,
    /// An old value, given out while the backend was down.
    Stale,
}

impl ReadOutcome {
    /// As metrics name them, in this order.
    pub(crate) const NAMES: [&'static str; 4] = ["near_hit", "near_miss", "joined", "stale"];
}

/// The values that are kept.
#[derive(Debug)]
pub(crate) struct NearCache {
    namespaces: Vec<NearNamespace>,
    shards: Vec<Mutex<Shard>>,
    shard_bytes_max: usize,
    budget: MemoryBudget,
    /// Counts lost connections, each of which may have lost invalidations.
    generation: AtomicU64,
    /// How often each slot of a cluster has changed its server.
    moves: Vec<AtomicU64>,
    lost: Mutex<Option<Instant>>,
    last_id: AtomicU64,
    /// Messages of the backend that something has changed.
    pub(crate) invalidations: AtomicU64,
}

impl NearCache {
    /// `None` when no namespace wants it.
    pub(crate) fn new(namespaces: &[NamespaceConfig], bytes_max: u64, budget: MemoryBudget) -> Option<NearCache> {
        let namespaces: Vec<NearNamespace> = namespaces
            .iter()
            .filter(|namespace| namespace.near)
            .map(|namespace| NearNamespace {
                name: namespace.name.clone(),
                found: Default::default(),
                prefix: format!("{}:", namespace.name).into_bytes(),
                old_values: namespace.old_values_while_down.map_or(Duration::ZERO, |time| time.0),
            })
            .collect();
        let shard_bytes_max = usize::try_from(bytes_max).unwrap_or(usize::MAX) / NEAR_SHARDS;
        (!namespaces.is_empty()).then(|| NearCache {
            namespaces,
            shards: (0..NEAR_SHARDS).map(|_| Mutex::default()).collect(),
            shard_bytes_max,
            budget,
            generation: AtomicU64::new(0),
            moves: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(),
            lost: Mutex::default(),
            last_id: AtomicU64::new(0),
            invalidations: AtomicU64::new(0),
        })
    }

    fn namespace(&self, key: &[u8]) -> Option<&NearNamespace> {
        self.namespaces.iter().find(|namespace| key.starts_with(&namespace.prefix))
    }

    fn count(&self, key: &[u8], found: ReadOutcome) {
        if let Some(count) = self.namespace(key).and_then(|namespace| namespace.found.get(found as usize)) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// What reads have found since the start: names of namespaces, and counts in the order of [`ReadOutcome::NAMES`].
    pub(crate) fn found(&self) -> Vec<(&str, [u64; ReadOutcome::NAMES.len()])> {
        self.namespaces.iter().map(|namespace| (namespace.name.as_str(), outcome_counts(namespace))).collect()
    }

    /// Those counts summed over all namespaces.
    pub(crate) fn found_in_all(&self) -> [u64; ReadOutcome::NAMES.len()] {
        self.found().iter().fold([0; ReadOutcome::NAMES.len()], |mut all, (_, counts)| {
            for (all, count) in all.iter_mut().zip(counts) {
                *all += count;
            }
            all
        })
    }

    /// Whether values of this key are kept.
    pub(crate) fn keeps(&self, key: &[u8]) -> bool {
        self.namespace(key).is_some()
    }

    /// The reply that is kept to a request that reads one key; `request` is what [`reply_key`] returns for it.
    pub(crate) fn get(&self, key: &[u8], request: &[u8], protocol: Protocol, now: Instant) -> Option<Arc<[u8]>> {
        let generation = self.generation.load(Ordering::Acquire);
        let mut shard = self.shard(key);
        let entry = shard.entries.get_mut(key)?;
        let kept =
            entry.kept.iter().find(|kept| kept.is_fresh(request, generation, now) && !self.has_moved(kept.slot))?;
        let reply = kept.reply(protocol);
        entry.was_used = true;
        drop(shard);
        self.count(key, ReadOutcome::Hit);
        Some(reply)
    }

    /// Waits for such a reply. The first caller must fetch it, for all that request it meanwhile.
    pub(crate) fn wait(&self, key: &[u8], request: &[u8], now: Instant, waiter: Waiter) -> Option<Fetch> {
        let mut shard = self.shard(key);
        let key: Arc<[u8]> = key.into();
        let id: u64 = self.last_id.fetch_add(1, Ordering::Relaxed);
        let entry = shard.entries.entry(Arc::clone(&key)).or_default();
        let open = entry
            .flights
            .iter_mut()
            .find(|flight| !flight.is_outdated && !self.has_moved(flight.slot) && &*flight.request == request);
        if let Some(flight) = open {
            flight.waiters.push(waiter);
            self.count(&key, ReadOutcome::Joined);
            return None;
        }
        self.count(&key, ReadOutcome::Miss);
        entry.flights.push(Flight {
            id,
            request: request.into(),
            waiters: vec![waiter],
            since: now,
            slot: self.epoch(key_slot(&key)),
            is_outdated: false,
            reply: None,
        });
        Some(Fetch { key, id, is_time: false })
    }

    /// Handles a reply of the backend: first the value, then its key's remaining time to live.
    pub(crate) fn deliver(&self, fetch: &Fetch, reply: &[u8]) {
        self.note_response();
        let generation = self.generation.load(Ordering::Acquire);
        let mut shard = self.shard(&fetch.key);
        let Some(entry) = shard.entries.get_mut(&fetch.key) else { return };
        let Some(index) = entry.flights.iter().position(|flight| flight.id == fetch.id) else { return };
        if !fetch.is_time {
            let Some(flight) = entry.flights.get_mut(index) else { return };
            // Later readers get either the cached value or a fetch of their own.
            let waiters = std::mem::take(&mut flight.waiters);
            flight.reply = Some((reply.to_vec(), generation));
            drop(shard);
            for waiter in &waiters {
                waiter.respond(reply);
            }
            return;
        }
        let flight = entry.flights.swap_remove(index);
        let time = reply.strip_prefix(b":").and_then(|line| parse_integer(line.trim_ascii_end()));
        let late = flight.waiters;
        let Some((value, came)) = flight.reply else {
            drop(shard);
            for waiter in &late {
                waiter.fail(NO_VALUE);
            }
            return;
        };
        // -1: the key does not expire. -2: there is no such key, which is worth caching too.
        let until = match time {
            Some(-1 | -2) => Some(None),
            Some(millis) => u64::try_from(millis).ok().map(|millis| Some(flight.since + Duration::from_millis(millis))),
            None => None,
        };
        let is_worth_it = value.len() <= NEAR_VALUE_BYTES_MAX && value.first() != Some(&b'-');
        if let Some(until) = until
            && is_worth_it
            && !flight.is_outdated
            && came == generation
        {
            let low = lowered(&value);
            let lowered = (low != value).then(|| low.into());
            let kept = CachedReply {
                request: flight.request,
                reply: value.as_slice().into(),
                lowered,
                until,
                generation,
                slot: flight.slot,
            };
            self.keep(&mut shard, &fetch.key, kept);
        } else {
            forget_if_empty(&mut shard, &fetch.key);
        }
        drop(shard);
        for waiter in &late {
            waiter.respond(&value);
        }
    }

    fn keep(&self, shard: &mut Shard, key: &Arc<[u8]>, kept: CachedReply) {
        let Some(entry) = shard.entries.get_mut(key) else { return };
        if entry.kept.is_empty() {
            shard.order.push_back(Arc::clone(key));
        }
        entry.kept.retain(|other| other.request != kept.request);
        if entry.kept.len() >= NEAR_REPLIES_MAX {
            entry.kept.clear();
        }
        entry.kept.push(kept);
        let bytes = entry.kept.iter().map(CachedReply::bytes).sum::<usize>() + key.len() + size_of::<Entry>();
        shard.bytes = shard.bytes - std::mem::replace(&mut entry.bytes, bytes) + bytes;
        if shard.order.len() > shard.entries.len() * 2 + 64 {
            // Invalidated keys have left stale entries in the order.
            let Shard { entries, order, .. } = shard;
            let mut seen = std::collections::HashSet::new();
            order.retain(|key| {
                entries.get(key).is_some_and(|entry| !entry.kept.is_empty()) && seen.insert(Arc::clone(key))
            });
        }
        while !self.has_capacity(shard) {
            let Some(oldest) = shard.order.pop_front() else { return };
            let Some(entry) = shard.entries.get_mut(&oldest) else { continue };
            if entry.was_used {
                entry.was_used = false;
                shard.order.push_back(oldest);
                continue;
            }
            entry.kept.clear();
            shard.bytes -= std::mem::take(&mut entry.bytes);
            forget_if_empty(shard, &oldest);
        }
    }

    fn has_capacity(&self, shard: &mut Shard) -> bool {
        let wanted = u64::try_from(shard.bytes).unwrap_or(u64::MAX);
        if shard.held.is_none() {
            shard.held = self.budget.try_reserve(0);
        }
        let Some(held) = &mut shard.held else { return false };
        held.shrink_to(wanted);
        shard.bytes <= self.shard_bytes_max && held.try_grow_to(wanted)
    }

    /// Forgets what is known of a key: it was changed, or may have been.
    pub(crate) fn forget(&self, key: &[u8]) {
        let mut shard = self.shard(key);
        let Shard { entries, bytes, .. } = &mut *shard;
        let Some(entry) = entries.get_mut(key) else { return };
        entry.kept.clear();
        *bytes -= std::mem::take(&mut entry.bytes);
        for flight in &mut entry.flights {
            flight.is_outdated = true;
        }
        // Its entry in the order stays, and is skipped when it is reached.
        forget_if_empty(&mut shard, key);
    }

    /// Outdates the values of a slot that has moved to another server, those being fetched included.
    pub(crate) fn note_moved(&self, slot: u16) {
        if let Some(moves) = self.moves.get(usize::from(slot)) {
            moves.fetch_add(1, Ordering::AcqRel);
        }
    }

    fn epoch(&self, slot: u16) -> SlotEpoch {
        SlotEpoch { slot, moves: self.moves.get(usize::from(slot)).map_or(0, |moves| moves.load(Ordering::Acquire)) }
    }

    fn has_moved(&self, since: SlotEpoch) -> bool {
        self.epoch(since.slot).moves != since.moves
    }

    /// Forgets everything.
    pub(crate) fn forget_all(&self) {
        for shard in &self.shards {
            let mut shard = shard.lock();
            for entry in shard.entries.values_mut() {
                entry.kept.clear();
                entry.bytes = 0;
                for flight in &mut entry.flights {
                    flight.is_outdated = true;
                }
            }
            shard.entries.retain(|_, entry| !entry.flights.is_empty());
            shard.order.clear();
            shard.bytes = 0;
            shard.held = None;
        }
    }

    /// Handles an invalidation from the backend, for some keys or for all.
    pub(crate) fn hear(&self, message: &[u8]) {
        let Ok(Value::Push { kind: PushKind::Invalidate, data }) = parse_redis_value(message) else { return };
        self.invalidations.fetch_add(1, Ordering::Relaxed);
        let [Value::Array(keys)] = data.as_slice() else { return self.forget_all() };
        for key in keys {
            if let Value::BulkString(key) = key {
                self.forget(key);
            }
        }
    }

    /// A connection that carried invalidations was lost, so cached values may be stale from now on.
    pub(crate) fn note_lost(&self, now: Instant) {
        self.generation.fetch_add(1, Ordering::AcqRel);
        self.lost.lock().get_or_insert(now);
    }

    /// The backend responds: old values are of no use any more.
    fn note_response(&self) {
        let was_lost = self.lost.lock().take().is_some();
        if was_lost {
            self.forget_all();
        }
    }

    /// The backend is unavailable: waiters get the stale value where that is allowed, or else the error.
    pub(crate) fn fail(&self, fetch: &Fetch, error: &str, now: Instant) {
        let mut shard = self.shard(&fetch.key);
        let Some(entry) = shard.entries.get_mut(&fetch.key) else { return };
        let Some(index) = entry.flights.iter().position(|flight| flight.id == fetch.id) else { return };
        let flight = entry.flights.swap_remove(index);
        let allowed = self.namespace(&fetch.key).map_or(Duration::ZERO, |namespace| namespace.old_values);
        let lost = *self.lost.lock();
        let is_allowed = lost.is_some_and(|lost| now.saturating_duration_since(lost) < allowed);
        let kept =
            entry.kept.iter().find(|kept| kept.request == flight.request && kept.until.is_none_or(|until| now < until));
        let old = if is_allowed { kept.map(|kept| Arc::clone(&kept.reply)) } else { None };
        forget_if_empty(&mut shard, &fetch.key);
        drop(shard);
        for waiter in &flight.waiters {
            match &old {
                Some(reply) => {
                    self.count(&fetch.key, ReadOutcome::Stale);
                    waiter.respond(reply);
                }
                None => waiter.fail(error),
            }
        }
    }

    /// Keys and bytes that are kept.
    pub(crate) fn size(&self) -> (usize, usize) {
        let shards = self.shards.iter().map(|shard| shard.lock());
        shards.fold((0, 0), |(keys, bytes), shard| (keys + shard.entries.len(), bytes + shard.bytes))
    }

    fn shard(&self, key: &[u8]) -> MutexGuard<'_, Shard> {
        let index = usize::try_from(xxh3_64(key) % u64::try_from(NEAR_SHARDS).unwrap_or(1)).unwrap_or_default();
        self.shards[index].lock()
    }
}

/// Reads a namespace's counter for each read outcome.
fn outcome_counts(namespace: &NearNamespace) -> [u64; ReadOutcome::NAMES.len()] {
    namespace.found.each_ref().map(|count| count.load(Ordering::Relaxed))
}

const NO_VALUE: &str = "the cache backend replied out of order; try again";

/// Distinguishes the requests for one key: empty for `GET`, the most common one, and otherwise the whole raw request.
pub(crate) fn reply_key(command: Option<Command>, request: &[u8]) -> &[u8] {
    if command == Some(Command::Get) { &[] } else { request }
}

/// Whether replies to this command can be cached: it reads one key, and its reply changes only when that key does.
pub(crate) fn is_kept(command: Command) -> bool {
    matches!(
        command,
        Command::Get
            | Command::Getrange
            | Command::Strlen
            | Command::Hget
            | Command::Hgetall
            | Command::Hmget
            | Command::Hexists
            | Command::Hkeys
            | Command::Hvals
            | Command::Hlen
            | Command::Hstrlen
            | Command::Lindex
            | Command::Llen
            | Command::Lrange
            | Command::Scard
            | Command::Sismember
            | Command::Smembers
            | Command::Smismember
            | Command::Zcard
            | Command::Zscore
    )
}

/// Keys that a request may change, to be invalidated before its client gets the reply.
#[derive(Debug)]
pub(crate) struct Invalidation {
    near: Arc<NearCache>,
    /// `None` means all keys.
    keys: Option<Vec<Box<[u8]>>>,
}

impl Invalidation {
    /// What a request may change of the values that are kept; `None` when that is nothing.
    pub(crate) fn new(near: &Arc<NearCache>, command: Option<Command>, request: &Request<'_>) -> Option<Invalidation> {
        let kept = |key: &[u8]| near.keeps(key).then(|| Box::from(key));
        let keys: Vec<Box<[u8]>> = match command {
            Some(Command::Flushall | Command::Flushdb | Command::Swapdb) => {
                return Some(Invalidation { near: Arc::clone(near), keys: None });
            }
            Some(command) if command.flags().reads() => return None,
            Some(command) => command.keys(request).into_iter().filter_map(|index| kept(request.arg(index))).collect(),
            // A command of a module: any of its arguments may be a key.
            None => request.from(1).filter_map(kept).collect(),
        };
        (!keys.is_empty()).then(|| Invalidation { near: Arc::clone(near), keys: Some(keys) })
    }

    pub(crate) fn nothing(near: &Arc<NearCache>) -> Invalidation {
        Invalidation { near: Arc::clone(near), keys: Some(Vec::new()) }
    }

    /// Adds the keys of another request.
    pub(crate) fn add(&mut self, other: &Invalidation) {
        match (&mut self.keys, &other.keys) {
            (Some(keys), Some(more)) => keys.extend_from_slice(more),
            _ => self.keys = None,
        }
    }

    /// Forgets them.
    pub(crate) fn run(&self) {
        match &self.keys {
            Some(keys) => {
                for key in keys {
                    self.near.forget(key);
                }
            }
            None => self.near.forget_all(),
        }
    }
}

fn forget_if_empty(shard: &mut Shard, key: &[u8]) {
    if shard.entries.get(key).is_some_and(|entry| entry.kept.is_empty() && entry.flights.is_empty()) {
        shard.entries.remove(key);
    }
}

impl Waiter {
    fn respond(&self, reply: &[u8]) {
        match self.protocol {
            Protocol::Two => self.replies.deliver(self.number, &lowered(reply), true, Instant::now()),
            Protocol::Three => self.replies.deliver(self.number, reply, true, Instant::now()),
        }
    }

    fn fail(&self, error: &str) {
        self.replies.fail(self.number, error);
    }
}

#[cfg(test)]
mod tests;
