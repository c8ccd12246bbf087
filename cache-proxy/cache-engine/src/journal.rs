//! Records what commands change: to undo it ([`Engine::roll_back`](crate::Engine::roll_back)), and for the log of
//! durable keys ([`record`]).
//!
//! Commands know nothing of it. They call [`Database`](crate::database::Database), which records what happens to whole
//! keys, and the mutators of a collection, which record what happens inside it. See [`Recorder`].
//!
//! Always true:
//! - a change and its inverse cost in proportion to the change, not to the value;
//! - a change depends on neither the clock nor chance, so applying it again gives the same value;
//! - nothing is recorded for a key that is not durable, except between `begin` and `commit`.

pub(crate) mod record;

use crate::changes;
use crate::database::Entry;
use crate::database_id::DatabaseId;
use crate::limits::JOURNAL_BYTES_KEPT;
use crate::recorder::{Edit, RecordedCollection, Recorder};
use crate::table::Table;
use crate::value::{Kind, Value};
use crate::weight::Weigh;
use record::Record;
use std::collections::BTreeSet;

/// A key of a database.
pub(crate) type DatabaseKey = (DatabaseId, Box<[u8]>);

/// One step back.
#[derive(Debug)]
pub(crate) enum Undo {
    /// The key held this, or nothing.
    Replaced(DatabaseKey, Option<Entry>),
    /// The inverses of its changes begin here in [`Journal::inverses`].
    Edited(DatabaseKey, usize),
    /// The key had this expiry time.
    Timed(DatabaseKey, u64),
    Moved {
        from: DatabaseKey,
        to: DatabaseKey,
    },
    /// The database had these keys.
    Cleared(DatabaseId, Box<Table<Entry>>),
    Swapped(DatabaseId, DatabaseId),
}

impl Undo {
    fn bytes(&self) -> usize {
        let held = match self {
            Undo::Replaced((_, key), old) => key.len() + old.as_ref().map_or(0, Weigh::weight),
            Undo::Edited((_, key), _) | Undo::Timed((_, key), _) => key.len(),
            Undo::Moved { from, to } => from.1.len() + to.1.len(),
            Undo::Cleared(_, keys) => keys.bytes(),
            Undo::Swapped(..) => 0,
        };
        held + size_of::<Undo>() * 2
    }
}

#[derive(Debug, Default)]
pub(crate) struct Journal {
    /// Records for the log that its owner has yet to take.
    pub(crate) redo: Vec<u8>,
    /// Nothing is logged while the log is read back, or while changes are undone.
    pub(crate) is_muted: bool,
    /// Changes can be undone.
    pub(crate) is_undoable: bool,
    /// How long `redo` was at `begin`.
    pub(crate) begun_at: Option<usize>,
    pub(crate) steps: Vec<Undo>,
    steps_bytes: usize,
    /// Inverse changes, each followed by the offset at which it begins.
    pub(crate) inverses: Vec<u8>,
    /// Watched keys that have changed since `begin`.
    pub(crate) watched: BTreeSet<DatabaseKey>,
    spare: Option<Box<Edit>>,
}

impl Journal {
    /// The memory of all that was recorded since `begin`.
    pub(crate) fn bytes(&self) -> usize {
        self.begun_at.map_or(0, |begun_at| self.steps_bytes + self.inverses.len() + self.redo.len() - begun_at)
    }

    pub(crate) fn log(&mut self, record: &Record<'_>) {
        record.write(&mut self.redo);
    }

    /// Logs a whole value.
    pub(crate) fn log_put(&mut self, database: DatabaseId, key: &[u8], value: &Value, expires_at: u64) {
        record::write_put(&mut self.redo, (database, key), value, expires_at);
    }

    pub(crate) fn push(&mut self, step: Undo) {
        self.steps_bytes += step.bytes();
        self.steps.push(step);
    }

    /// Turns a recorder on for a value. `logged` is its number of elements, if its key is durable.
    pub(crate) fn begin_edit(&mut self, database: DatabaseId, key: &[u8], logged: Option<usize>) -> Recorder {
        if logged.is_none() && !self.is_undoable {
            return Recorder(None);
        }
        let mut edit = self.spare.take().unwrap_or_default();
        edit.logged_at = logged.map(|elements| {
            let record_at = self.redo.len();
            (record_at, record::begin_edit(&mut self.redo, (database, key), elements))
        });
        edit.undone_at = self.is_undoable.then_some(self.inverses.len());
        std::mem::swap(&mut edit.redo, &mut self.redo);
        std::mem::swap(&mut edit.undo, &mut self.inverses);
        Recorder(Some(edit))
    }

    pub(crate) fn end_edit(&mut self, database: DatabaseId, key: &[u8], recorder: Recorder) {
        let Some(mut edit) = recorder.0 else { return };
        debug_assert!(self.redo.is_empty() && self.inverses.is_empty(), "edits are not nested");
        std::mem::swap(&mut edit.redo, &mut self.redo);
        std::mem::swap(&mut edit.undo, &mut self.inverses);
        match edit.logged_at {
            Some((record_at, changes_at)) if changes_at == self.redo.len() => self.redo.truncate(record_at),
            Some((_, changes_at)) => record::end_bytes(&mut self.redo, changes_at),
            None => {}
        }
        if let Some(begin) = edit.undone_at.filter(|begin| *begin < self.inverses.len()) {
            self.push(Undo::Edited((database, key.into()), begin));
        }
        self.spare = Some(edit);
    }

    /// Forgets what was noted for undo.
    pub(crate) fn close(&mut self) {
        self.is_undoable = false;
        self.begun_at = None;
        self.steps_bytes = 0;
        self.steps.clear();
        self.steps.shrink_to(JOURNAL_BYTES_KEPT / size_of::<Undo>());
        self.inverses.clear();
        self.inverses.shrink_to(JOURNAL_BYTES_KEPT);
        self.watched.clear();
    }
}

/// Applies changes to a value of any kind; `None` if some cannot be read.
pub(crate) fn apply(value: &mut Value, mut changes: &[u8]) -> Option<()> {
    let rest = &mut changes;
    while !rest.is_empty() {
        match value {
            Value::Text(text) => changes::apply_to_text(text, rest),
            Value::Hash(hash) => RecordedCollection::apply(&mut **hash, rest),
            Value::List(list) => RecordedCollection::apply(&mut **list, rest),
            Value::Set(set) => RecordedCollection::apply(&mut **set, rest),
            Value::Sorted(sorted) => RecordedCollection::apply(&mut **sorted, rest),
            Value::Stream(stream) => RecordedCollection::apply(&mut **stream, rest),
        }?;
    }
    Some(())
}

/// Applies the inverses from `begin` on, last first.
pub(crate) fn undo(value: &mut Value, mut inverses: &[u8], begin: usize) {
    while inverses.len() > begin {
        let (rest, offset) = inverses.split_last_chunk().expect("each inverse is followed by its offset");
        let (earlier, inverse) = rest.split_at(usize::from_ne_bytes(*offset));
        apply(value, inverse).expect("a value reads the changes that it wrote");
        inverses = earlier;
    }
}

/// [`RecordedCollection::begin_copy`] for a value of any kind. A string has no pieces.
pub(crate) fn begin_copy(value: &mut Value) -> Option<Value> {
    Some(match value {
        Value::Text(_) => return None,
        Value::Hash(hash) => hash.begin_copy().wrap(),
        Value::List(list) => list.begin_copy().wrap(),
        Value::Set(set) => set.begin_copy().wrap(),
        Value::Sorted(sorted) => sorted.begin_copy().wrap(),
        Value::Stream(stream) => stream.begin_copy().wrap(),
    })
}

/// [`RecordedCollection::copy_piece`] for a value of any kind.
pub(crate) fn copy_piece(value: &mut Value, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
    match value {
        Value::Text(_) => None,
        Value::Hash(hash) => hash.copy_piece(cursor, bytes_max, out),
        Value::List(list) => list.copy_piece(cursor, bytes_max, out),
        Value::Set(set) => set.copy_piece(cursor, bytes_max, out),
        Value::Sorted(sorted) => sorted.copy_piece(cursor, bytes_max, out),
        Value::Stream(stream) => stream.copy_piece(cursor, bytes_max, out),
    }
}
