//! Runs commands over the databases of one tenant, and keeps them within their memory.

mod durable;
mod effort;
mod eviction;
mod observers;
mod saving;
mod undo;
mod wide;

pub use durable::{Replay, RestoreReport};
pub use effort::LONG_EFFORT;
pub use eviction::DiscardedValues;
pub use saving::Loading;

use crate::call::{Call, Stop};
use crate::caller::{Caller, ClientId};
use crate::commands::streams::reads;
use crate::commands::{self};
use crate::context::{Counts, EngineContext, Namespace, PushMessage, Sign, Waiter};
use crate::database::Database;
use crate::database_id::DatabaseId;
use crate::defragment::{Defragmenter, FreedBytes, Progress};
use crate::error::CommandError;
use crate::limits::{DATABASES, NEVER, SWEPT_KEYS};
use crate::memory::{Share, SharedMemory};
use crate::settings::EngineSettings;
use crate::value::Value;
use basics::{ErrorClass, MemoryBudget, Timestamp};
use resp::{Command, Cut, Reply, Request};
use std::time::Duration;

/// The outcome of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ran {
    /// It succeeded.
    Done,
    /// It returned an error.
    Refused,
    /// Its reply comes as a [`PushMessage`], unless the caller stops waiting after this time ([`Engine::stop_waiting`]).
    Waits(Option<Duration>),
}

/// The databases of one tenant.
#[derive(Debug)]
pub struct Engine {
    databases: Vec<Database>,
    ctx: EngineContext,
    memory: Share,
    shared: SharedMemory,
    freed: FreedBytes,
}

impl Engine {
    /// An engine without keys.
    pub fn new(settings: &EngineSettings) -> Engine {
        Engine {
            databases: (0..DATABASES).map(|number| Database::new(DatabaseId(number), settings.seed)).collect(),
            ctx: EngineContext::new(settings),
            memory: settings.memory.join(),
            shared: settings.memory.clone(),
            freed: FreedBytes::default(),
        }
    }

    /// This tenant's share of the memory for requests and replies.
    pub fn in_flight(&self) -> &MemoryBudget {
        &self.ctx.in_flight
    }

    /// Sets the current time, which all commands see until the next call.
    pub fn set_time(&mut self, now: Timestamp) {
        self.ctx.set_time(now);
    }

    /// Runs a command whose arity is right, and writes its response.
    pub fn run(&mut self, caller: &Caller, command: Command, request: &Request<'_>, reply: &mut Reply<'_>) -> Ran {
        let ran = self.respond(caller, command, request, reply);
        self.ctx.return_memory();
        if command.flags().grows() || caller.is_tracking {
            self.settle();
        }
        if self.freed.is_changed(self.ctx.counts.bytes) {
            self.freed.note(self.ctx.counts.bytes, if command.flags().grows() { request.payload_bytes() } else { 0 });
        }
        ran
    }

    fn respond(&mut self, caller: &Caller, command: Command, request: &Request<'_>, reply: &mut Reply<'_>) -> Ran {
        let begun = reply.position();
        let most = self.ctx.reply_bytes_max();
        // Data that a write removes from the cache is always returned, and cannot exceed what was stored.
        let only_copies = command.flags().reads() || matches!(command, Command::Getex | Command::Sort);
        reply.limit(if only_copies { most } else { usize::MAX });
        let attempted = self.attempt(caller, command, request, reply);
        let attempted = match reply.cut() {
            Some(Cut::TooLong) => Err(CommandError::ReplyTooLong.into()),
            Some(Cut::NoMemory) => Err(CommandError::NoMemory.into()),
            None if caller.may_wait && matches!(attempted, Err(Stop::Wait(_))) => {
                self.free_capacity_for_notes(request).map_err(Stop::from).and(attempted)
            }
            None => attempted,
        };
        match attempted {
            Ok(()) => {
                if caller.is_tracking && command.flags().reads() {
                    self.note_readings(caller, command, request);
                }
                Ran::Done
            }
            Err(Stop::Refused(error)) => {
                reply.rewind(begun);
                reply.error(&error.to_string());
                Ran::Refused
            }
            Err(Stop::Wait(_)) if !caller.may_wait => {
                reply.rewind(begun);
                commands::nothing_came(command, reply);
                Ran::Done
            }
            Err(Stop::Wait(timeout)) => {
                reply.rewind(begun);
                self.wait(caller, command, request);
                Ran::Waits(timeout)
            }
        }
    }

    fn attempt(
        &mut self,
        caller: &Caller,
        command: Command,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), Stop> {
        self.check_log(caller, command, request)?;
        let is_scripted = self.ctx.journal.begun_at.is_some();
        // Job libraries add jobs by script, perhaps long before a worker requests one.
        if pops(command) || (is_scripted && matches!(command, Command::Lpush | Command::Rpush)) {
            self.note_queues(caller, command, request);
        }
        self.ctx.is_claiming =
            is_scripted || (command == Command::Set && request.from(3).any(|word| word.eq_ignore_ascii_case(b"nx")));
        self.free_capacity_for(caller, command, request)?;
        self.ctx.tracking.author = caller.client;
        if let Some(handler) = commands::handler(command) {
            let Some(db) = self.databases.get_mut(caller.database) else {
                return Err(CommandError::other("ERR DB index is out of range").into());
            };
            return handler(&mut Call { db, ctx: &mut self.ctx, request: *request, reply, caller });
        }
        self.run_wide(caller, command, request, reply)
    }

    fn note_readings(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let EngineContext { tracking, outbox, hub, .. } = &mut self.ctx;
        for index in command.keys(request) {
            tracking.note(caller.client, request.arg(index), hub, outbox);
        }
    }

    fn note_queues(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let EngineContext { queues, waiting, .. } = &mut self.ctx;
        let is_used = |id: DatabaseId, key: &[u8]| {
            waiting.is_awaited(id, key)
                || self.databases.get(id.0).is_some_and(|database| database.keys().contains(key))
        };
        for index in command.keys(request) {
            let id = DatabaseId(caller.database);
            let name = request.arg(index);
            let entry = || self.databases.get(id.0).and_then(|database| database.keys().get(name));
            if command.flags().blocks() {
                queues.note(id, name, is_used);
            } else if pops(command) {
                queues.note_polled(id, name, Sign::Popped);
            } else if entry().is_none_or(|entry| entry.expires_at == NEVER) {
                queues.note_polled(id, name, Sign::PushedByScript);
            }
        }
    }

    fn wait(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let database = DatabaseId(caller.database);
        let keys = command.keys(request).into_iter().map(|index| (database, request.arg(index).into())).collect();
        let is_claiming = stream_read(command, request).is_some_and(|read| read.claims_after_ms.is_some());
        let request = match self.database(caller.database) {
            Some(database) if command == Command::Xread => reads::resolved(database, request),
            _ => request.to_owned(),
        };
        self.ctx.waiting.add(Waiter { caller: *caller, command, request, keys, is_claiming });
    }

    /// Serves blocked clients whose data has arrived, and returns the messages for other clients. Call it after each
    /// command of a client, and after the last one of a transaction.
    pub fn take_messages(&mut self) -> Vec<PushMessage> {
        while let Some((database, key)) = self.ctx.waiting.next_ready() {
            for client in self.ctx.waiting.queue(database, &key) {
                let is_there = self.database(database.0).is_some_and(|database| database.keys().contains(&key));
                if is_there || self.ctx.waiting.is_group_reader(client) {
                    self.serve_waiter(client);
                } else if !self.ctx.waiting.has_group_readers() {
                    break;
                }
            }
        }
        self.ctx.tracking.broadcast(&self.ctx.hub, &mut self.ctx.outbox);
        self.ctx.outbox.take()
    }

    /// Tells whether [`Engine::take_messages`] has anything to do.
    pub fn has_messages(&self) -> bool {
        !self.ctx.outbox.is_empty() || self.ctx.waiting.is_any_ready() || self.ctx.tracking.has_broadcast()
    }

    fn serve_waiter(&mut self, client: ClientId) {
        let Some(waiter) = self.ctx.waiting.get(client).cloned() else { return };
        let mut bytes = Vec::new();
        let index = self.ctx.outbox.len();
        let mut reply = Reply::new(&mut bytes, waiter.caller.protocol);
        let request = waiter.request.borrow();
        let reserved = self.reserve_copies(&waiter.caller, waiter.command, &request).map_err(Stop::from);
        let attempted = reserved.and_then(|()| self.attempt(&waiter.caller, waiter.command, &request, &mut reply));
        self.ctx.return_memory();
        match attempted {
            Err(Stop::Wait(_)) => return,
            Ok(()) if waiter.caller.is_tracking && waiter.command.flags().reads() => {
                self.note_readings(&waiter.caller, waiter.command, &request);
            }
            Ok(()) => {}
            // The element stays, and no further write may come to wake this client.
            Err(Stop::Refused(error)) if error.class() == ErrorClass::Overloaded => reply.error(&error.to_string()),
            Err(Stop::Refused(CommandError::WrongType)) if self.outwaits_other_type(&waiter) => return,
            Err(Stop::Refused(error)) => reply.error(&error.to_string()),
        }
        self.ctx.waiting.end(client);
        self.ctx.outbox.reply(index, client, bytes);
    }

    /// Whether a client stays blocked although a key holds another type. As in Redis it does, unless it has lost its
    /// group, or has an element to move and no list to put it in.
    fn outwaits_other_type(&self, waiter: &Waiter) -> bool {
        if !matches!(waiter.command, Command::Blmove | Command::Brpoplpush) {
            return waiter.command != Command::Xreadgroup;
        }
        let database = self.database(waiter.caller.database);
        let source = database.and_then(|database| database.keys().get(waiter.request.borrow().arg(1)));
        !source.is_some_and(|entry| matches!(entry.value, Value::List(_)))
    }

    /// Reserves the reply of a blocked reader of streams: every reader gets a copy of the same entries.
    fn reserve_copies(&mut self, caller: &Caller, command: Command, request: &Request<'_>) -> Result<(), CommandError> {
        let Some(read) = stream_read(command, request) else { return Ok(()) };
        let Some(database) = self.database(caller.database) else { return Ok(()) };
        let bytes = read.checked_cost(database, &self.ctx)?.reply_bytes;
        if self.ctx.outbox.reserve(bytes) { Ok(()) } else { Err(CommandError::NoMemory) }
    }

    /// Unblocks a client and writes its timeout reply. `false` if it is not blocked: its reply is among the messages.
    pub fn stop_waiting(&mut self, client: ClientId, reply: &mut Reply<'_>) -> bool {
        let Some(waiter) = self.ctx.waiting.end(client) else { return false };
        commands::nothing_came(waiter.command, reply);
        true
    }

    /// Removes some expired keys, and tells whether to continue at once.
    pub fn sweep(&mut self) -> bool {
        let mut is_more = false;
        for database in &mut self.databases {
            is_more |= database.sweep(&mut self.ctx, SWEPT_KEYS);
        }
        // No client waits for the records of these expiries.
        self.ctx.has_used_durable = false;
        self.ctx.waiting.wake_group_readers(|waiter| waiter.is_claiming);
        self.give_memory_back();
        is_more
    }

    /// Returns about how many bytes were freed since the last call. They may have left holes for a [`Defragmenter`].
    pub fn take_freed_bytes(&mut self) -> u64 {
        self.freed.note(self.ctx.counts.bytes, 0);
        std::mem::take(&mut self.freed.bytes)
    }

    /// Takes one step of a defragmenter's walk, of about half a millisecond. Returns whether the walk through this engine is done.
    pub fn defragment(&mut self, defragmenter: &mut Defragmenter, progress: &mut Progress) -> bool {
        defragmenter.begin_step();
        let Progress { databases, keys, elements } = progress;
        defragmenter.walk(databases, self.databases.len(), |defragmenter, number| {
            self.databases[number].relocate(keys, elements, defragmenter)
        })
    }

    /// The counters so far.
    pub fn counts(&self) -> Counts {
        self.ctx.counts
    }

    /// The counters of each namespace.
    pub fn namespaces(&self) -> &[Namespace] {
        &self.ctx.namespaces
    }

    /// How many keys there are.
    pub fn key_count(&self) -> usize {
        self.databases.iter().map(|database| database.keys().len()).sum()
    }

    /// For each non-empty database: its number, its keys, and how many of them have an expiry time.
    pub fn key_counts(&self) -> Vec<(usize, usize, usize)> {
        let counts = self.databases.iter().map(|database| (database.id.0, database.keys().len(), database.expiring));
        let mut counts: Vec<_> = counts.filter(|(_, keys, _)| *keys > 0).collect();
        counts.sort_unstable();
        counts
    }
}

/// The options of a valid `XREAD` or `XREADGROUP`.
fn stream_read<'r>(command: Command, request: &Request<'r>) -> Option<reads::Read<'r>> {
    matches!(command, Command::Xread | Command::Xreadgroup).then(|| reads::Read::parse(command, request).ok())?
}

/// Whether a command uses its keys as queues, by waiting or by polling.
fn pops(command: Command) -> bool {
    use Command::{Lmove, Lmpop, Lpop, Rpop, Rpoplpush, Zmpop, Zpopmax, Zpopmin};
    command.flags().blocks() || matches!(command, Lpop | Rpop | Lmpop | Lmove | Rpoplpush | Zpopmin | Zpopmax | Zmpop)
}

#[cfg(test)]
mod tests;
