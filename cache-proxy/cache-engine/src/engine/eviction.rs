//! Keeps keys within their memory limit: rarely used keys are evicted first, and data that may exist nowhere else last.
//!
//! Always true:
//! - durable keys are never evicted, and neither are queues (lists and sorted sets that clients pop from) and the
//!   jobs and schedules beside them;
//! - locks and other keys that may hold jobs are evicted only when no cached string is left; see [`eviction_order`];
//! - the eviction of a key that may be work is reported; see [`Engine::take_evicted_work`].

use super::Engine;
use crate::caller::Caller;
use crate::context::{Class, EngineContext, EvictedWork, RemovedValue};
use crate::database::{Database, Entry};
use crate::database_id::DatabaseId;
use crate::error::CommandError;
use crate::limits::{
    ARGUMENT_FRAME_BYTES, EVICTION_ATTEMPTS, EVICTION_SAMPLES, MOVED_BYTES_FREE, NEVER, NOTED_BYTES_FREE, PAID_KEYS,
    TEXT_BYTES_MAX,
};
use crate::stream::GROUP_BYTES;
use crate::value::Value;
use crate::weight::Weigh;
use basics::{KIB, MIB, Reservation};
use resp::{Command, Request, parse_integer};

/// Memory is reserved in steps, so that most commands find enough: a sixteenth more than is needed, within these bounds.
const STEP_BYTES: (u64, u64) = (16 * KIB, MIB);

/// Free memory that is kept reserved for new keys.
fn slack(needed: u64) -> u64 {
    if needed == 0 { 0 } else { (needed / 8).clamp(64 * KIB, 16 * MIB) }
}

/// Values removed from an engine. Dropping them takes long, and releases their memory.
#[derive(Debug)]
pub struct DiscardedValues {
    _values: Vec<RemovedValue>,
    _memory: Reservation,
}

/// In which order keys are evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EvictionOrder {
    Usual,
    Late,
    Last,
    Never,
}

fn eviction_order(ctx: &EngineContext, id: DatabaseId, key: &[u8], entry: &Entry) -> EvictionOrder {
    let is_beside_queues = || entry.expires_at == NEVER && ctx.queues.is_any_in(id);
    match &entry.value {
        _ if ctx.is_durable(id, key) => EvictionOrder::Never,
        Value::List(_) | Value::Sorted(_) if ctx.queues.contains(id, key) => EvictionOrder::Never,
        // Job queues keep scheduled jobs and retries in sorted sets, which they read by range.
        Value::Sorted(_) if is_beside_queues() => EvictionOrder::Never,
        // RQ, for one, keeps only ids in its lists, and each job in a hash.
        Value::Hash(_) | Value::Set(_) if is_beside_queues() => EvictionOrder::Never,
        Value::Stream(stream) if entry.expires_at == NEVER || !stream.groups().is_empty() => EvictionOrder::Never,
        Value::Stream(_) if ctx.queues.contains(id, key) => EvictionOrder::Never,
        Value::List(_) | Value::Stream(_) => EvictionOrder::Last,
        Value::Sorted(_) if entry.expires_at == NEVER => EvictionOrder::Last,
        _ if entry.is_claim => EvictionOrder::Late,
        Value::Sorted(_) | Value::Text(_) | Value::Hash(_) | Value::Set(_) => EvictionOrder::Usual,
    }
}

/// Whether a command moves data to another key. Only the name of that key is new.
fn only_moves(command: Command) -> bool {
    use Command::{Blmove, Brpoplpush, Lmove, Rename, Renamenx, Rpoplpush, Smove};
    matches!(command, Lmove | Blmove | Rpoplpush | Brpoplpush | Smove | Rename | Renamenx)
}

/// Whether a command adds only notes on existing data: deliveries, consumers, expiry times. Workers need these to drain a full
/// cache.
fn only_notes(command: Command) -> bool {
    use Command::{Hexpire, Hexpireat, Hgetex, Hpexpire, Hpexpireat, Xautoclaim, Xclaim, Xnack, Xreadgroup};
    matches!(command, Xreadgroup | Xclaim | Xautoclaim | Xnack | Hexpire | Hpexpire | Hexpireat | Hpexpireat | Hgetex)
}

fn sent_bytes(request: &Request<'_>) -> usize {
    request.payload_bytes() + request.len() * ARGUMENT_FRAME_BYTES
}

impl Engine {
    /// Makes room for what a command is about to add.
    pub(super) fn free_capacity_for(
        &mut self,
        caller: &Caller,
        command: Command,
        request: &Request<'_>,
    ) -> Result<(), CommandError> {
        let made = self.free_capacity_for_data(caller, command, request);
        if self.ctx.journal.steps.is_empty() || !command.flags().writes() {
            return made;
        }
        // Every write of a script adds to its undo. A script that has begun to write may exceed a full cache a little, because
        // workers take their jobs out by script.
        made.and_then(|()| self.free_capacity(0)).or_else(|error| {
            let sent = sent_bytes(request).saturating_add(self.unsent_growth(caller, command, request));
            let wanted = self.needed().saturating_add(u64::try_from(sent).unwrap_or(u64::MAX));
            if wanted <= self.memory.bytes() + MOVED_BYTES_FREE { Ok(()) } else { Err(error) }
        })
    }

    fn free_capacity_for_data(
        &mut self,
        caller: &Caller,
        command: Command,
        request: &Request<'_>,
    ) -> Result<(), CommandError> {
        if only_moves(command) || only_notes(command) || (command == Command::Xgroup && is_create_subcommand(request)) {
            let sent = sent_bytes(request).saturating_add(self.unsent_growth(caller, command, request));
            let wanted = self.needed().saturating_add(u64::try_from(sent).unwrap_or(u64::MAX));
            if wanted <= self.memory.bytes() + MOVED_BYTES_FREE { Ok(()) } else { self.free_capacity(sent) }
        } else if command.flags().grows() {
            self.free_capacity(sent_bytes(request).saturating_add(self.unsent_growth(caller, command, request)))
        } else if matches!(command, Command::Subscribe | Command::Psubscribe | Command::Ssubscribe) {
            self.free_capacity_for_notes(request)
        } else {
            Ok(())
        }
    }

    /// The memory of keys, of state remembered on behalf of clients, and of undo.
    fn needed(&self) -> u64 {
        let noted = u64::try_from(self.ctx.noted_bytes() + self.ctx.journal.bytes()).unwrap_or(u64::MAX);
        self.ctx.counts.bytes.saturating_add(noted)
    }

    /// Makes sure that `more` bytes of new data fit, by eviction where that is needed.
    pub(super) fn free_capacity(&mut self, more: usize) -> Result<(), CommandError> {
        let more = u64::try_from(more).unwrap_or(u64::MAX);
        loop {
            let wanted = self.needed().saturating_add(more);
            if wanted <= self.memory.bytes() {
                return Ok(());
            }
            let step = (wanted / 16).clamp(STEP_BYTES.0, STEP_BYTES.1);
            if self.memory.try_grow_to(wanted.saturating_add(step)) || self.memory.try_grow_to(wanted) {
                return Ok(());
            }
            // No key is evicted for data that would not fit into an empty engine either.
            if !self.shared.evicts() || !self.memory.try_grow_to(more) || !self.evict_one() {
                return Err(CommandError::OutOfMemory);
            }
        }
    }

    /// Accounts for values that a command derived from others, whose size was not known in advance.
    pub(super) fn settle(&mut self) {
        if self.needed() > self.memory.bytes() {
            // Without room the next write is refused.
            let _is_refused_later = self.free_capacity(0).is_err();
        }
    }

    /// Makes room for subscriptions, watches and blocked commands, beyond what any tenant may have.
    pub(super) fn free_capacity_for_notes(&mut self, request: &Request<'_>) -> Result<(), CommandError> {
        let bytes = sent_bytes(request) * 3;
        if self.ctx.noted_bytes() + bytes <= NOTED_BYTES_FREE { Ok(()) } else { self.free_capacity(bytes) }
    }

    /// What a command adds beyond the bytes sent: padding a string to a distant offset, or copying a value.
    pub(super) fn unsent_growth(&self, caller: &Caller, command: Command, request: &Request<'_>) -> usize {
        let entry = || self.databases.get(caller.database).and_then(|database| database.keys().get(request.arg(1)));
        match command {
            Command::Setrange => {
                let begin = parse_integer(request.arg(2)).and_then(|begin| usize::try_from(begin).ok()).unwrap_or(0);
                let known = entry().map_or(0, Weigh::weight);
                // A longer one is refused by the command.
                if begin > TEXT_BYTES_MAX { 0 } else { begin.saturating_sub(known) }
            }
            Command::Xgroup => GROUP_BYTES,
            Command::Xreadgroup => {
                let read = super::stream_read(command, request).zip(self.database(caller.database));
                read.and_then(|(read, database)| read.checked_cost(database, &self.ctx).ok())
                    .map_or(0, |cost| cost.growth_bytes)
            }
            Command::Copy => entry().map_or(0, Weigh::weight),
            _ => 0,
        }
    }

    /// Evicts the least used of a few random keys; `false` if none can be evicted.
    fn evict_one(&mut self) -> bool {
        let found = self
            .sample(EvictionOrder::Usual)
            // Samples miss a few large texts among many small lists.
            .or_else(|| {
                self.databases.iter_mut().find_map(|database| Some((database.id, database.next_text(&self.ctx)?)))
            })
            .or_else(|| self.sample(EvictionOrder::Late))
            .or_else(|| self.sample(EvictionOrder::Last));
        let Some((id, index)) = found else { return false };
        let entry = self.database(id.0).and_then(|database| database.keys().at(index));
        if let Some((key, _)) = entry.filter(|(_, entry)| entry.is_claim || is_kept_collection(entry)) {
            let count = self.ctx.evicted_work.as_ref().map_or(0, |evicted| evicted.count) + 1;
            self.ctx.evicted_work = Some(EvictedWork { count, last_key: key.into() });
        }
        // An eviction is not undone: keeping its value would free nothing.
        let is_undoable = self.ctx.journal.is_undoable;
        self.ctx.set_undoable(false);
        let removed = self.databases.get_mut(id.0).and_then(|database| database.remove_at(&mut self.ctx, index));
        if let Some(key) = &removed {
            self.ctx.note_evicted(key);
            self.ctx.changed(id, key, Class::Evicted, "evicted");
        }
        self.ctx.set_undoable(is_undoable);
        removed.is_some()
    }

    fn sample(&mut self, wanted: EvictionOrder) -> Option<(DatabaseId, u32)> {
        (0..EVICTION_ATTEMPTS).find_map(|_| self.least_used(wanted))
    }

    fn least_used(&mut self, wanted: EvictionOrder) -> Option<(DatabaseId, u32)> {
        let total = self.key_count();
        if total == 0 {
            return None;
        }
        // A database is chosen in proportion to its number of keys.
        let mut choice = self.ctx.rng.usize(..total);
        let database = self.databases.iter().find(|database| {
            let count = database.keys().len();
            let is_it = choice < count;
            choice = choice.saturating_sub(count);
            is_it
        })?;
        let mut least: Option<((u8, u32), u32)> = None;
        for _ in 0..EVICTION_SAMPLES {
            let Some(index) = database.keys().random(&mut self.ctx.rng) else { continue };
            let Some((key, entry)) = database.keys().at(index) else { continue };
            if eviction_order(&self.ctx, database.id, key, entry) != wanted {
                continue;
            }
            let rank = (entry.frequency(self.ctx.now_s), entry.seen_s);
            if least.is_none_or(|(other, _)| rank < other) {
                least = Some((rank, index));
            }
        }
        least.map(|(_, index)| (database.id, index))
    }

    /// Releases the memory that keys no longer use, except for some slack.
    pub(super) fn give_memory_back(&mut self) {
        let needed = self.needed();
        self.memory.shrink_to(needed + slack(needed));
    }

    /// Whether this engine is to give memory back for others.
    pub fn is_in_debt(&self) -> bool {
        self.memory.debt() > 0
    }

    /// Gives back some of it, by eviction where that is needed.
    pub fn pay_debt(&mut self) {
        for _ in 0..PAID_KEYS {
            let owed = self.memory.debt();
            if owed == 0 {
                return;
            }
            let free = self.memory.bytes().saturating_sub(self.needed());
            if free > 0 {
                self.memory.shrink_to(self.memory.bytes() - free.min(owed));
            } else if !self.evict_one() {
                return self.memory.forgive();
            }
        }
    }

    /// The keys that may have been work and were evicted since the last call.
    pub fn take_evicted_work(&mut self) -> Option<EvictedWork> {
        self.ctx.evicted_work.take()
    }

    /// Whether any key of a database may be evicted.
    pub fn may_evict_in(&self, database: usize) -> bool {
        self.shared.evicts() && self.ctx.durable_databases.get(database) != Some(&true)
    }

    /// Returns large removed values, for another thread to drop.
    pub fn take_discarded(&mut self) -> Option<DiscardedValues> {
        if self.ctx.discarded.is_empty() {
            return None;
        }
        let bytes = u64::try_from(std::mem::take(&mut self.ctx.discarded_bytes)).unwrap_or(u64::MAX);
        let needed = self.needed();
        // Some slack is kept, so that no further keys are evicted just because these are not freed yet.
        let free = self.memory.bytes().saturating_sub(needed + slack(needed));
        let memory = self.memory.split_off(bytes.min(free));
        Some(DiscardedValues { _values: std::mem::take(&mut self.ctx.discarded), _memory: memory })
    }

    /// The keys of a database, for estimating what a command will touch.
    pub(super) fn database(&self, number: usize) -> Option<&Database> {
        self.databases.get(number)
    }
}

/// Whether the entry is a collection without a TTL.
fn is_kept_collection(entry: &Entry) -> bool {
    entry.expires_at == NEVER && !matches!(entry.value, Value::Text(_))
}

/// Whether the subcommand begins with `CREATE`.
fn is_create_subcommand(request: &Request<'_>) -> bool {
    request.arg(1).get(..6).is_some_and(|word| word.eq_ignore_ascii_case(b"create"))
}
