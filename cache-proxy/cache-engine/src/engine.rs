//! Runs commands over the databases of one tenant, and keeps them within their memory.

mod durable;
mod effort;
mod observers;
mod room;
mod wide;

pub use durable::Walk;
pub use effort::LONG_EFFORT;
pub use observers::HotKey;
pub use room::Discarded;

use crate::commands::{self, Call, Stop};
use crate::database::{Database, DatabaseId};
use crate::error::CommandError;
use crate::limits::{DATABASES, SWEPT_KEYS};
use crate::memory::{Share, SharedMemory};
use crate::world::{Counts, Namespace, PushMessage, Waiter, World};
use basics::{ErrorClass, MemoryBudget, Timestamp};
use resp::{Command, Cut, Protocol, Reply, Request};
use std::time::Duration;

/// A connection, for as long as it lives. 0 is nobody.
pub type ClientId = u64;

/// Who asks.
#[derive(Debug, Clone, Copy)]
pub struct Caller {
    /// The connection.
    pub client: ClientId,
    /// The number of the database that it has selected.
    pub database: usize,
    /// How it wants to be answered.
    pub protocol: Protocol,
    /// Whether it is to hear when a key that this command reads has changed.
    pub is_tracking: bool,
    /// Whether it can wait for data. Between `MULTI` and `EXEC` nobody can.
    pub may_wait: bool,
}

/// What came of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ran {
    /// It is answered.
    Done,
    /// It is answered with an error.
    Refused,
    /// Its reply comes as a [`PushMessage`], unless the caller stops waiting after this time ([`Engine::stop_waiting`]).
    Waits(Option<Duration>),
}

/// A group of keys that is counted apart: those that begin with its name and a colon.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamespaceSettings {
    /// What stands before the colon.
    pub name: String,
    /// Whether its keys outlive the process: they are told by [`Engine::take_saved`] and never evicted.
    pub is_durable: bool,
}

/// How an engine is to be.
#[derive(Debug, Clone)]
pub struct EngineSettings {
    /// The memory that it shares with the engines of other tenants.
    pub memory: SharedMemory,
    /// Groups of keys that are counted apart.
    pub namespaces: Vec<NamespaceSettings>,
    /// A number that nobody outside can guess: keys are spread by it.
    pub seed: u64,
}

/// The databases of one tenant.
#[derive(Debug)]
pub struct Engine {
    databases: Vec<Database>,
    world: World,
    memory: Share,
    shared: SharedMemory,
}

impl Engine {
    /// An engine without keys.
    pub fn new(settings: &EngineSettings) -> Engine {
        Engine {
            databases: (0..DATABASES).map(|number| Database::new(DatabaseId(number), settings.seed)).collect(),
            world: World::new(settings),
            memory: settings.memory.join(),
            shared: settings.memory.clone(),
        }
    }

    /// This tenant's share of the memory for requests and replies.
    pub fn in_flight(&self) -> &MemoryBudget {
        &self.world.in_flight
    }

    /// Says what time it is. All commands until the next call see this time.
    pub fn set_time(&mut self, now: Timestamp) {
        self.world.set_time(now);
    }

    /// Runs a command whose arity is right, and writes its answer.
    pub fn run(&mut self, caller: &Caller, command: Command, request: &Request<'_>, reply: &mut Reply<'_>) -> Ran {
        let ran = self.answer(caller, command, request, reply);
        self.world.return_memory();
        if command.flags().grows() || caller.is_tracking {
            self.settle();
        }
        ran
    }

    fn answer(&mut self, caller: &Caller, command: Command, request: &Request<'_>, reply: &mut Reply<'_>) -> Ran {
        let begun = reply.position();
        let most = self.world.reply_bytes_max();
        // What a write takes out of the cache is always told, and can be no more than was there.
        let only_copies = command.flags().reads() || matches!(command, Command::Getex | Command::Sort);
        reply.limit(if only_copies { most } else { usize::MAX });
        let attempted = self.attempt(caller, command, request, reply);
        let attempted = match reply.cut() {
            Some(Cut::TooLong) => Err(CommandError::ReplyTooLong.into()),
            Some(Cut::NoMemory) => Err(CommandError::NoMemory.into()),
            None if caller.may_wait && matches!(attempted, Err(Stop::Wait(_))) => {
                self.make_room_for_notes(request).map_err(Stop::from).and(attempted)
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
        if pops(command) {
            self.note_queues(caller, command, request);
        }
        self.make_room_for(caller, command, request)?;
        self.world.tracking.author = caller.client;
        if let Some(handler) = commands::handler(command) {
            let Some(db) = self.databases.get_mut(caller.database) else {
                return Err(CommandError::other("ERR DB index is out of range").into());
            };
            return handler(&mut Call { db, world: &mut self.world, request: *request, reply, caller });
        }
        self.run_wide(caller, command, request, reply)
    }

    fn note_readings(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let World { tracking, outbox, hub, .. } = &mut self.world;
        for place in command.keys(request) {
            tracking.note(caller.client, request.arg(place), hub, outbox);
        }
    }

    fn note_queues(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let World { queues, waiting, .. } = &mut self.world;
        let is_used = |id: DatabaseId, key: &[u8]| {
            waiting.is_awaited(id, key)
                || self.databases.get(id.0).is_some_and(|database| database.keys().contains(key))
        };
        for place in command.keys(request) {
            let (id, name) = (DatabaseId(caller.database), request.arg(place));
            if command.flags().blocks() { queues.note(id, name, is_used) } else { queues.note_polled(id, name) }
        }
    }

    fn wait(&mut self, caller: &Caller, command: Command, request: &Request<'_>) {
        let database = DatabaseId(caller.database);
        let keys = command.keys(request).into_iter().map(|place| (database, request.arg(place).into())).collect();
        self.world.waiting.add(Waiter { caller: *caller, command, request: request.to_owned(), keys });
    }

    /// Answers clients that wait for what has come, and hands out what others are to hear. To be called after each command
    /// of a client, and after the last one of a transaction.
    pub fn take_messages(&mut self) -> Vec<PushMessage> {
        while let Some((database, key)) = self.world.waiting.next_ready() {
            for client in self.world.waiting.queue(database, &key) {
                if !self.database(database.0).is_some_and(|database| database.keys().contains(&key)) {
                    break;
                }
                self.serve_waiter(client);
            }
        }
        self.world.outbox.take()
    }

    /// Tells whether [`Engine::take_messages`] has anything to do.
    pub fn has_messages(&self) -> bool {
        !self.world.outbox.is_empty() || self.world.waiting.is_any_ready()
    }

    fn serve_waiter(&mut self, client: ClientId) {
        let Some(waiter) = self.world.waiting.get(client).cloned() else { return };
        let mut bytes = Vec::new();
        let mut reply = Reply::new(&mut bytes, waiter.caller.protocol);
        let attempted = self.attempt(&waiter.caller, waiter.command, &waiter.request.borrow(), &mut reply);
        self.world.return_memory();
        match attempted {
            Err(Stop::Wait(_)) => return,
            Ok(()) => {}
            // The element stays, and no further write may come to wake this client.
            Err(Stop::Refused(error)) if error.class() == ErrorClass::Overloaded => reply.error(&error.to_string()),
            // Another kind of value under the key: Redis lets the client wait on.
            Err(Stop::Refused(_)) => return,
        }
        self.world.waiting.end(client);
        self.world.outbox.reply(client, bytes);
    }

    /// Ends the wait of a client and writes what it hears when nothing came. `false` when it is not waiting: its reply is
    /// among the messages.
    pub fn stop_waiting(&mut self, client: ClientId, reply: &mut Reply<'_>) -> bool {
        let Some(waiter) = self.world.waiting.end(client) else { return false };
        commands::nothing_came(waiter.command, reply);
        true
    }

    /// Removes some of the keys whose time is over, and tells whether it is worth going on at once.
    pub fn sweep(&mut self) -> bool {
        let mut is_more = false;
        for database in &mut self.databases {
            is_more |= database.sweep(&mut self.world, SWEPT_KEYS);
        }
        self.give_memory_back();
        is_more
    }

    /// What has happened so far.
    pub fn counts(&self) -> Counts {
        self.world.counts
    }

    /// What has happened to the namespaces that are counted apart.
    pub fn namespaces(&self) -> &[Namespace] {
        &self.world.namespaces
    }

    /// How many keys there are.
    pub fn key_count(&self) -> usize {
        self.databases.iter().map(|database| database.keys().len()).sum()
    }

    /// Databases that hold keys: number, keys, and how many of them have a time.
    pub fn key_counts(&self) -> Vec<(usize, usize, usize)> {
        let counts = self.databases.iter().map(|database| (database.id.0, database.keys().len(), database.expiring));
        let mut counts: Vec<_> = counts.filter(|(_, keys, _)| *keys > 0).collect();
        counts.sort_unstable();
        counts
    }
}

/// Whether a command uses its keys as queues, by waiting or by polling.
fn pops(command: Command) -> bool {
    use Command::{Lmove, Lmpop, Lpop, Rpop, Rpoplpush, Zmpop, Zpopmax, Zpopmin};
    command.flags().blocks() || matches!(command, Lpop | Rpop | Lmpop | Lmove | Rpoplpush | Zpopmin | Zpopmax | Zmpop)
}

#[cfg(test)]
mod tests;
