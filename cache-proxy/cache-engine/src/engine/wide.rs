//! Commands that need more than one database, or an unpredictable amount of memory: `FLUSHALL`, `FLUSHDB`, `SWAPDB`,
//! `MOVE`, `COPY`, `RESTORE`; and unsupported commands.

use super::Engine;
use crate::call::Stop;
use crate::caller::Caller;
use crate::context::Class;
use crate::database_id::DatabaseId;
use crate::dump;
use crate::error::CommandError;
use crate::limits::{DATABASES, NEVER};
use resp::{Command, Reply, Request, parse_integer};

impl Engine {
    pub(super) fn run_wide(
        &mut self,
        caller: &Caller,
        command: Command,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), Stop> {
        match command {
            Command::Flushall | Command::Flushdb => {
                match request.get(1).map(<[u8]>::to_ascii_lowercase).as_deref() {
                    None | Some(b"async" | b"sync") if request.len() <= 2 => {}
                    _ => return Err(CommandError::Syntax.into()),
                }
                self.flush(caller, command == Command::Flushall);
                self.ctx.waiting.wake_group_readers(|_| true);
                reply.ok();
            }
            Command::Swapdb => {
                let first = database_number(request.arg(1), "ERR invalid first DB index")?;
                let second = database_number(request.arg(2), "ERR invalid second DB index")?;
                if self.ctx.durable_databases[first] != self.ctx.durable_databases[second] {
                    let refusal =
                        "ERR only one of the two databases is durable (cache.durable_databases); move keys with MOVE";
                    return Err(CommandError::other(refusal).into());
                }
                self.swap(first, second);
                self.ctx.waiting.wake_group_readers(|_| true);
                reply.ok();
            }
            // There are no replicas, so none is worth waiting for.
            Command::Wait if request.from(1).all(|number| parse_integer(number).is_some()) => reply.integer(0),
            Command::Wait => return Err(CommandError::NotInteger.into()),
            Command::Move => self.move_key(caller, request, reply)?,
            Command::Copy => self.copy_key(caller, request, reply)?,
            Command::Restore => self.restore_key(caller, request, reply)?,
            _ => return Err(CommandError::Lacking(command.name().into()).into()),
        }
        Ok(())
    }

    fn flush(&mut self, caller: &Caller, is_all: bool) {
        let watched = self.ctx.watches.all();
        for database in &mut self.databases {
            if !is_all && database.id.0 != caller.database {
                continue;
            }
            for (id, key) in &watched {
                if *id == database.id && database.contains(&mut self.ctx, key) {
                    self.ctx.spoil(*id, key);
                }
            }
            database.clear(&mut self.ctx);
            self.ctx.leases.end_all(database.id);
        }
        if self.ctx.counts.bytes == 0 {
            self.ctx.heaviest = 0;
            self.ctx.longest_key = 0;
        }
        self.ctx.changes += 1;
        self.ctx.tracking.invalidate_all(&self.ctx.hub, &mut self.ctx.outbox);
    }

    fn swap(&mut self, first: usize, second: usize) {
        if first == second {
            return;
        }
        let ids = [DatabaseId(first), DatabaseId(second)];
        for (id, key) in self.ctx.watches.all() {
            let is_there =
                |id: &DatabaseId| self.databases.get(id.0).is_some_and(|database| database.keys().contains(&key));
            if ids.contains(&id) && ids.iter().any(is_there) {
                self.ctx.spoil(id, &key);
            }
        }
        self.swap_databases(ids[0], ids[1]);
        for id in ids {
            self.ctx.leases.end_all(id);
            let Some(database) = self.databases.get(id.0) else { continue };
            for key in database.keys().keys() {
                self.ctx.waiting.note(id, key);
            }
        }
        // Invalidations carry no database, so clients' cached values of both may be stale.
        self.ctx.tracking.invalidate_all(&self.ctx.hub, &mut self.ctx.outbox);
    }

    fn move_key(&mut self, caller: &Caller, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), Stop> {
        let key = request.arg(1);
        let number = database_number(request.arg(2), "ERR value is not an integer or out of range")?;
        if number == caller.database {
            return Err(CommandError::other("ERR source and destination objects are the same").into());
        }
        let is_taken = self.databases.get_mut(number).is_some_and(|database| database.contains(&mut self.ctx, key));
        let source = if !is_taken { self.databases.get_mut(caller.database) } else { None };
        if !source.is_some_and(|source| source.contains(&mut self.ctx, key)) {
            reply.flag(false);
            return Ok(());
        }
        let from = DatabaseId(caller.database);
        let to = DatabaseId(number);
        self.move_entry((from, key), (to, key));
        self.ctx.changed(from, key, Class::Generic, "move_from");
        self.ctx.changed(to, key, Class::Generic, "move_to");
        reply.flag(true);
        Ok(())
    }

    fn copy_key(&mut self, caller: &Caller, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), Stop> {
        let from = request.arg(1);
        let to = request.arg(2);
        let mut target = caller.database;
        let mut is_replacing = false;
        let mut index = 3;
        while let Some(word) = request.get(index) {
            if word.eq_ignore_ascii_case(b"replace") {
                is_replacing = true;
                index += 1;
            } else if word.eq_ignore_ascii_case(b"db") && index + 1 < request.len() {
                target = database_number(request.arg(index + 1), "ERR value is not an integer or out of range")?;
                index += 2;
            } else {
                return Err(CommandError::Syntax.into());
            }
        }
        if target == caller.database && from == to {
            return Err(CommandError::other("ERR source and destination objects are the same").into());
        }
        let source = self.databases.get_mut(caller.database);
        let found = source.and_then(|source| {
            let seed = source.seed();
            source.peek(&mut self.ctx, from).map(|entry| (entry.value.copy(seed), entry.expires_at))
        });
        let target = self.databases.get_mut(target);
        if let Some((value, expires_at)) = found
            && let Some(target) = target
            && (is_replacing || !target.contains(&mut self.ctx, to))
        {
            target.put(&mut self.ctx, to, value, expires_at);
            self.ctx.changed(target.id, to, Class::Generic, "copy_to");
            reply.flag(true);
            return Ok(());
        }
        reply.flag(false);
        Ok(())
    }
}

impl Engine {
    /// `RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]`
    fn restore_key(&mut self, caller: &Caller, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), Stop> {
        let key = request.arg(1);
        let payload = request.arg(3);
        let mut is_replacing = false;
        let mut is_absolute = false;
        let mut index = 4;
        while let Some(word) = request.get(index) {
            index += match word.to_ascii_lowercase().as_slice() {
                b"replace" => {
                    is_replacing = true;
                    1
                }
                b"absttl" => {
                    is_absolute = true;
                    1
                }
                // How often a key was used elsewhere says little here.
                b"idletime" | b"freq" if request.get(index + 1).and_then(parse_integer).is_some() => 2,
                _ => return Err(CommandError::Syntax.into()),
            };
        }
        let Some(database) = self.databases.get_mut(caller.database) else {
            return Err(CommandError::other("ERR DB index is out of range").into());
        };
        let id = database.id;
        let seed = database.seed();
        if !is_replacing && database.contains(&mut self.ctx, key) {
            return Err(CommandError::other("BUSYKEY Target key name already exists.").into());
        }
        let time = parse_integer(request.arg(2)).ok_or(CommandError::NotInteger)?;
        let time = u64::try_from(time).map_err(|_| CommandError::other("ERR Invalid TTL value, must be >= 0"))?;
        let now = self.ctx.now_ms;
        let expires_at = match time {
            0 => NEVER,
            time if is_absolute => time,
            time => now.saturating_add(time),
        };
        let value = dump::checked(payload)
            .ok_or_else(|| CommandError::other("ERR DUMP payload version or checksum are wrong"))?;
        // It may be larger than it was sent.
        self.free_capacity(dump::measure(value).ok_or_else(bad_format)?)?;
        let value = dump::decode(value, seed).ok_or_else(bad_format)?;
        let Some(database) = self.databases.get_mut(caller.database) else { return Ok(()) };
        if expires_at > now {
            database.put(&mut self.ctx, key, value, expires_at);
            self.ctx.changed(id, key, Class::Generic, "restore");
        } else if database.remove(&mut self.ctx, key) {
            self.ctx.changed(id, key, Class::Generic, "del");
        }
        reply.ok();
        Ok(())
    }
}

/// Returns the error for a `RESTORE` payload that cannot be decoded.
fn bad_format() -> CommandError {
    CommandError::other("ERR Bad data format")
}

/// A number that `SELECT` takes.
fn database_number(text: &[u8], refusal: &'static str) -> Result<usize, CommandError> {
    let number = parse_integer(text).ok_or(CommandError::other(refusal))?;
    let number = usize::try_from(number).ok().filter(|number| *number < DATABASES);
    number.ok_or(CommandError::other("ERR DB index is out of range"))
}
