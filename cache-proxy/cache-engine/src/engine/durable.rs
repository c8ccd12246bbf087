//! Durable keys: hands over the records of their changes, copies them for a shorter log, and restores them.
//!
//! The engine's owner appends the records to a log, in order and without gaps, before it replies.
//!
//! Always true: replaying the records gives the durable keys as they are in memory, from any record on that came before
//! the start of a completed rewrite. An edit of a key whose value was trimmed is skipped; the rewrite supplies the key.

use super::Engine;
use crate::caller::Caller;
use crate::caller::ClientId;
use crate::database::CopiedKeys;
use crate::database_id::DatabaseId;
use crate::error::CommandError;
use crate::journal::record::{Key, Record};
use crate::journal::{self, DatabaseKey};
use crate::limits::{DAMAGED_KEYS_MAX, JOURNAL_BYTES_KEPT};
use crate::list::{BLANK, End, List};
use crate::saved;
use crate::value::{Kind, Value};
use resp::{Command, Request};
use std::collections::BTreeSet;

/// What a restart has found out about the log so far.
#[derive(Debug, Default)]
pub struct Replay {
    is_damaged: bool,
    /// Keys whose records do not fit their values since the damage.
    damaged: BTreeSet<DatabaseKey>,
}

impl Replay {
    /// Notes that records are missing at this point.
    pub fn note_damage(&mut self) {
        self.is_damaged = true;
    }

    fn note_misfit(&mut self, key: Key<'_>) {
        let (database, key) = key;
        if self.is_damaged && self.damaged.len() < DAMAGED_KEYS_MAX {
            self.damaged.insert((database, key.into()));
        }
    }

    /// Notes that earlier records of a key do not matter.
    fn note_replaced(&mut self, key: Key<'_>) {
        let (database, key) = key;
        if !self.damaged.is_empty() {
            self.damaged.remove(&(database, key.into()));
        }
    }
}

/// What the operator should know after a restart.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RestoreReport {
    /// Keys that are known to lack a change or an element, with the numbers of their databases.
    pub damaged: Vec<(usize, Box<[u8]>)>,
    /// How many keys of the log were left out, because the configuration does not make them durable.
    pub left_out: usize,
}

impl Engine {
    /// Makes all keys of a database durable. Call it before the engine has keys.
    pub fn make_durable(&mut self, database: usize) {
        self.ctx.make_durable(DatabaseId(database));
    }

    /// The records of changes to durable keys since [`Engine::clear_records`].
    pub fn records(&self) -> &[u8] {
        &self.ctx.journal.redo
    }

    /// Forgets the records, which the caller has taken.
    pub fn clear_records(&mut self) {
        debug_assert!(self.ctx.journal.begun_at.is_none(), "changes that may be undone are not logged");
        self.ctx.journal.redo.clear();
        self.ctx.journal.redo.shrink_to(JOURNAL_BYTES_KEPT);
    }

    /// Whether commands have read or changed a durable key since the last call. If so, their replies must wait for
    /// all records so far.
    pub fn take_durable_use(&mut self) -> bool {
        std::mem::take(&mut self.ctx.has_used_durable)
    }

    /// Whether the reply of a blocked client may depend on a durable key.
    pub fn is_blocked_on_durable(&self, client: ClientId) -> bool {
        self.ctx.waiting.get(client).is_none_or(|waiter| {
            waiter.keys.iter().any(|(database, key): &DatabaseKey| self.ctx.is_durable(*database, key))
        })
    }

    /// Refuses writes to durable keys while their log accepts no records, or allows them again.
    pub fn set_log_stalled(&mut self, is_stalled: bool) {
        self.ctx.is_log_stalled = is_stalled;
    }

    pub(super) fn check_log(
        &self,
        caller: &Caller,
        command: Command,
        request: &Request<'_>,
    ) -> Result<(), CommandError> {
        if !self.ctx.is_log_stalled || !command.flags().writes() {
            return Ok(());
        }
        let keys = command.keys(request);
        let is_wide = keys.is_empty() || matches!(command, Command::Move | Command::Copy);
        let database = DatabaseId(caller.database);
        let is_durable = is_wide || keys.iter().any(|index| self.ctx.is_durable(database, request.arg(*index)));
        if is_durable { Err(CommandError::LogStalled) } else { Ok(()) }
    }

    /// Starts to copy all durable keys into the records; see [`Engine::rewrite`].
    pub fn begin_rewrite(&mut self) {
        for database in &mut self.databases {
            database.begin_rewrite(CopiedKeys::Durable);
        }
    }

    /// Adds about `bytes_max` of that copy to the records, and tells whether it is complete.
    pub fn rewrite(&mut self, bytes_max: usize) -> bool {
        let end = self.ctx.journal.redo.len().saturating_add(bytes_max);
        let is_done = self.databases.iter_mut().all(|database| database.rewrite_until(&mut self.ctx, end));
        if is_done {
            self.end_rewrite();
        }
        is_done
    }

    /// Gives up a copy.
    pub fn end_rewrite(&mut self) {
        for database in &mut self.databases {
            database.end_rewrite();
        }
    }

    /// Applies records of the log. No key expires meanwhile: the log says when each did. Returns `false` if some cannot be
    /// read, which counts as damage.
    pub fn replay(&mut self, mut records: &[u8], replay: &mut Replay) -> bool {
        self.ctx.journal.is_muted = true;
        let mut is_whole = true;
        while is_whole && !records.is_empty() {
            is_whole = Record::read(&mut records).and_then(|record| self.apply(record, replay)).is_some();
        }
        self.ctx.journal.is_muted = false;
        self.ctx.discarded = Vec::new();
        self.ctx.discarded_bytes = 0;
        replay.is_damaged |= !is_whole;
        is_whole
    }

    fn apply(&mut self, record: Record<'_>, replay: &mut Replay) -> Option<()> {
        let ctx = &mut self.ctx;
        match record {
            Record::Put { key, state } => {
                let database = &mut self.databases[key.0.0];
                let (value, expires_at) = saved::decode(state, database.seed())?;
                database.put(ctx, key.1, value, expires_at);
                replay.note_replaced(key);
            }
            Record::Delete { key } => {
                self.databases[key.0.0].delete(ctx, key.1);
                replay.note_replaced(key);
            }
            Record::Edit { key, elements, changes } => {
                let (fits, read) = self.databases[key.0.0]
                    .change(ctx, key.1, |value: &mut Value| (value.size() == elements, journal::apply(value, changes)))
                    .unwrap_or((false, Some(())));
                if !fits || read.is_none() {
                    replay.is_damaged |= read.is_none();
                    replay.note_misfit(key);
                }
                read?;
            }
            Record::Expire { key, expires_at } => match self.databases[key.0.0].keys().find(key.1) {
                Some(index) => self.databases[key.0.0].set_time(ctx, index, expires_at),
                None => replay.note_misfit(key),
            },
            Record::Move { from, to } => {
                let is_there = self.databases[from.0.0].keys().contains(from.1);
                if !is_there || replay.damaged.remove(&(from.0, from.1.into())) {
                    replay.note_misfit(to);
                }
                self.move_entry(from, to);
            }
            Record::Clear(id) => {
                self.databases[id.0].clear(ctx);
                replay.damaged.retain(|(database, _)| *database != id);
            }
            Record::Swap(first, second) => self.swap_databases(first, second),
            Record::Outline { key, elements, state } => self.outline(key, elements, state, replay)?,
        }
        Some(())
    }

    fn outline(&mut self, key: Key<'_>, elements: usize, state: &[u8], replay: &mut Replay) -> Option<()> {
        let database = &mut self.databases[key.0.0];
        if let Some(entry) = database.keys().get(key.1) {
            if entry.value.size() != elements {
                replay.note_misfit(key);
            }
            return Some(());
        }
        let (mut value, expires_at) = saved::decode(state, database.seed())?;
        if let Value::List(list) = &mut value {
            **list = List::for_blanks(elements);
        }
        database.put(&mut self.ctx, key.1, value, expires_at);
        replay.note_replaced(key);
        Some(())
    }

    /// Ends a restart. The records then say what was mended after damage.
    pub fn end_replay(&mut self, mut replay: Replay) -> RestoreReport {
        let mut left_out = 0;
        for database in &mut self.databases {
            let ctx = &mut self.ctx;
            let others = database.keys().keys().filter(|key| !ctx.is_durable(database.id, key));
            for key in others.map(Box::from).collect::<Vec<Box<[u8]>>>() {
                database.delete(ctx, &key);
                left_out += 1;
            }
            let incomplete =
                database.keys().iter().filter(|(_, entry)| replay.is_damaged && is_incomplete(&entry.value));
            for key in incomplete.map(|(key, _)| key.into()).collect::<Vec<Box<[u8]>>>() {
                replay.note_misfit((database.id, &key));
                let is_gone = database.change(ctx, &key, |value| {
                    List::from_value_mut(value).map(|list| list.remove(BLANK, End::Left, usize::MAX));
                    value.is_gone()
                });
                match database.keys().get(&key) {
                    Some(entry) if is_gone == Some(false) => {
                        ctx.journal.log_put(database.id, &key, &entry.value, entry.expires_at);
                    }
                    _ => database.delete(ctx, &key),
                }
            }
        }
        self.ctx.has_used_durable = false;
        self.settle();
        RestoreReport { damaged: replay.damaged.into_iter().map(|(id, key)| (id.0, key)).collect(), left_out }
    }

    /// Moves a key, if it is there, over whatever the other one holds.
    pub(super) fn move_entry(&mut self, from: Key<'_>, to: Key<'_>) {
        if let Some(entry) = self.databases[from.0.0].take(&mut self.ctx, from.1) {
            self.databases[to.0.0].put_moved(&mut self.ctx, from, to.1, entry);
        }
    }

    pub(super) fn swap_databases(&mut self, first: DatabaseId, second: DatabaseId) {
        self.databases.swap(first.0, second.0);
        self.databases[first.0].renumber(&self.ctx, first);
        self.databases[second.0].renumber(&self.ctx, second);
        self.ctx.log_wide(&Record::Swap(first, second));
        if self.ctx.journal.is_undoable {
            self.ctx.journal.push(journal::Undo::Swapped(first, second));
        }
    }
}

/// Whether damage has left a value empty, or a list without some of its elements.
fn is_incomplete(value: &Value) -> bool {
    value.is_gone()
        || List::from_value(value).is_some_and(|list| list.elements().iter().any(|element| **element == *BLANK))
}
