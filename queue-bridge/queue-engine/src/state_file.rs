//! The file `state`: the state as of one position of the log. docs/formats/queue.md draws it.

use crate::QueueError;
use crate::bytes_at::Reader;
use crate::edit::Edit;
use crate::limits::STATE_BYTES_MAX;
use crate::state::QueueState;
use basics::{Disk, StateError, StateFormat, StateLayout};
use std::path::Path;
use wal::Position;

const NAME: &str = "state";
/// The two positions before the edits.
pub(crate) const HEADER_BYTES: usize = 16;
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRQSTAT", version: 2, bytes_max: STATE_BYTES_MAX, layout: StateLayout::Single };

/// Where a replay begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Positions {
    /// Messages from here on are in no part.
    pub(crate) messages_from: Position,
    /// Edits from here on are not in the state.
    pub(crate) edits_from: Position,
}

/// Writes the state; it is durable when this returns.
pub(crate) fn write(disk: &dyn Disk, dir: &Path, positions: Positions, body: &[u8]) -> Result<(), QueueError> {
    let bytes = HEADER_BYTES as u64 + body.len() as u64;
    if bytes > STATE_BYTES_MAX {
        let limit = usize::try_from(STATE_BYTES_MAX).unwrap_or(usize::MAX);
        return Err(QueueError::TooMany { what: "bytes of all topics, subscriptions and open messages", limit });
    }
    let messages_from = positions.messages_from.0.to_le_bytes();
    let edits_from = positions.edits_from.0.to_le_bytes();
    FORMAT.write(disk, &dir.join(NAME), &[&messages_from, &edits_from, body]).map_err(queue_error)
}

/// Reads the state; `None` when there is no file.
pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<(QueueState, Positions)>, QueueError> {
    let path = dir.join(NAME);
    let Some(bytes) = FORMAT.read(disk, &path).map_err(queue_error)? else { return Ok(None) };
    parse(&bytes).map(Some).ok_or(QueueError::Corrupt { path, reason: "it holds an unknown change" })
}

fn parse(bytes: &[u8]) -> Option<(QueueState, Positions)> {
    let mut state = QueueState::new();
    let mut reader = Reader(bytes);
    let positions = Positions { messages_from: Position(reader.u64()?), edits_from: Position(reader.u64()?) };
    while !reader.0.is_empty() {
        state.apply(Edit::read(&mut reader)?);
    }
    Some((state, positions))
}

fn queue_error(error: StateError) -> QueueError {
    match error {
        StateError::Disk { action, path, source } => QueueError::disk(action, &path)(source),
        StateError::Damaged { path, .. } => {
            QueueError::Corrupt { path, reason: "its checksum does not match, or an older version wrote it" }
        }
        StateError::OtherVersion { path, version, .. } => QueueError::TooNew { path, version },
    }
}
