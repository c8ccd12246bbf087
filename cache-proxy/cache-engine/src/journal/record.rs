//! The records in the log of durable keys.
//!
//! docs/formats/cache-entry.md draws them.

use crate::database_id::DatabaseId;
use crate::encoding::{put_bytes, put_count, take_array, take_byte, take_bytes, take_count};
use crate::limits::DATABASES;
use crate::saved;
use crate::value::Value;

const PUT: u8 = 1;
const DELETE: u8 = 2;
const EDIT: u8 = 3;
const EXPIRE: u8 = 4;
const MOVE: u8 = 5;
const CLEAR: u8 = 6;
const SWAP: u8 = 7;
const OUTLINE: u8 = 8;

/// A key of a database.
pub(crate) type Key<'r> = (DatabaseId, &'r [u8]);

/// One thing that happened to durable keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Record<'r> {
    /// The key holds this state (see [`saved`]), whatever it held before.
    Put {
        key: Key<'r>,
        state: &'r [u8],
    },
    Delete {
        key: Key<'r>,
    },
    /// Changes inside a value that had this many elements.
    Edit {
        key: Key<'r>,
        elements: usize,
        changes: &'r [u8],
    },
    Expire {
        key: Key<'r>,
        expires_at: u64,
    },
    Move {
        from: Key<'r>,
        to: Key<'r>,
    },
    Clear(DatabaseId),
    Swap(DatabaseId, DatabaseId),
    /// A large value begins with this state, unless it is known already. Its elements follow as edits.
    Outline {
        key: Key<'r>,
        elements: usize,
        state: &'r [u8],
    },
}

impl<'r> Record<'r> {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match *self {
            Record::Put { key, state } => {
                begin(out, PUT, key);
                put_bytes(out, state);
            }
            Record::Delete { key } => begin(out, DELETE, key),
            Record::Edit { key, elements, changes } => {
                begin(out, EDIT, key);
                put_count(out, elements);
                put_bytes(out, changes);
            }
            Record::Expire { key, expires_at } => {
                begin(out, EXPIRE, key);
                out.extend_from_slice(&expires_at.to_le_bytes());
            }
            Record::Move { from, to } => {
                begin(out, MOVE, from);
                put_key(out, to);
            }
            Record::Clear(database) => out.extend([CLEAR, number(database)]),
            Record::Swap(first, second) => out.extend([SWAP, number(first), number(second)]),
            Record::Outline { key, elements, state } => {
                begin(out, OUTLINE, key);
                put_count(out, elements);
                put_bytes(out, state);
            }
        }
    }

    /// Reads the record at the front of `rest`; `None` if the bytes are none.
    pub(crate) fn read(rest: &mut &'r [u8]) -> Option<Record<'r>> {
        Some(match take_byte(rest)? {
            PUT => Record::Put { key: take_key(rest)?, state: take_bytes(rest)? },
            DELETE => Record::Delete { key: take_key(rest)? },
            EDIT => Record::Edit { key: take_key(rest)?, elements: take_count(rest)?, changes: take_bytes(rest)? },
            EXPIRE => Record::Expire { key: take_key(rest)?, expires_at: u64::from_le_bytes(take_array(rest)?) },
            MOVE => Record::Move { from: take_key(rest)?, to: take_key(rest)? },
            CLEAR => Record::Clear(take_database(rest)?),
            SWAP => Record::Swap(take_database(rest)?, take_database(rest)?),
            OUTLINE => Record::Outline { key: take_key(rest)?, elements: take_count(rest)?, state: take_bytes(rest)? },
            _ => return None,
        })
    }
}

/// Reads a key and its whole state from an entry of version 1, and returns the record that says the same.
pub fn record_of_whole_state(rest: &mut &[u8]) -> Option<Vec<u8>> {
    let key = take_key(rest)?;
    let state = take_bytes(rest)?;
    let mut out = Vec::new();
    if state.is_empty() { Record::Delete { key } } else { Record::Put { key, state } }.write(&mut out);
    Some(out)
}

/// Writes a [`Record::Put`] without a copy of its state.
pub(crate) fn write_put(out: &mut Vec<u8>, key: Key<'_>, value: &Value, expires_at: u64) {
    Record::Put { key, state: &[] }.write(out);
    let state_at = out.len();
    saved::write(out, value, expires_at);
    end_bytes(out, state_at);
}

/// Writes a [`Record::Edit`] up to its changes, and returns their offset for [`end_bytes`].
pub(crate) fn begin_edit(out: &mut Vec<u8>, key: Key<'_>, elements: usize) -> usize {
    Record::Edit { key, elements, changes: &[] }.write(out);
    out.len()
}

/// Sets the length in front of the bytes that were appended from `offset` on.
pub(crate) fn end_bytes(out: &mut [u8], offset: usize) {
    let (before, bytes) = out.split_at_mut(offset);
    if let Some(length) = before.last_chunk_mut() {
        // A longer record is unreadable, and is reported as damage. The next rewrite copies its value in pieces.
        *length = u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes();
    }
}

fn begin(out: &mut Vec<u8>, kind: u8, key: Key<'_>) {
    out.push(kind);
    put_key(out, key);
}

fn number(database: DatabaseId) -> u8 {
    u8::try_from(database.0).expect("there are 16 databases")
}

fn put_key(out: &mut Vec<u8>, key: Key<'_>) {
    let (database, key) = key;
    out.push(number(database));
    put_bytes(out, key);
}

fn take_database(rest: &mut &[u8]) -> Option<DatabaseId> {
    Some(usize::from(take_byte(rest)?)).filter(|number| *number < DATABASES).map(DatabaseId)
}

fn take_key<'r>(rest: &mut &'r [u8]) -> Option<Key<'r>> {
    Some((take_database(rest)?, take_bytes(rest)?))
}
