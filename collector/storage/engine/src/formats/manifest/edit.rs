//! The contents of a manifest: parts, tombstones, and the edits that add and remove them.

use super::limits::REASON_BYTES_MAX;
use crate::formats::overhang::Overhang;
use basics::{TenantId, Timestamp};
use model::TimeRange;
use std::fmt;
use std::ops::Range;

/// A part's number in its store. Never given to another part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartId(pub u64);

impl fmt::Display for PartId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.0)
    }
}

/// A tombstone's number in its store. Never given to another tombstone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TombstoneId(pub u64);

/// One file of a part, as it was when the part was committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartFile {
    /// The kind of file, opaque to the manifest. A part has at most one file of each kind.
    pub kind: u8,
    /// Its length.
    pub bytes: u64,
    /// CRC32C of its tail or of the whole; which of the two is up to the kind.
    pub crc: u32,
}

/// What a manifest knows of a part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartEntry {
    /// Its number.
    pub id: PartId,
    /// The tenant of its records.
    pub tenant: TenantId,
    /// Its UTC day, counted from 1970-01-01.
    pub day: i32,
    /// Time of the oldest record.
    pub time_min: Timestamp,
    /// Time of the newest record.
    pub time_max: Timestamp,
    /// How long its records last beyond that.
    pub overhang: Overhang,
    /// Lowest sequence of a record.
    pub sequence_min: u64,
    /// Highest sequence of a record.
    pub sequence_max: u64,
    /// Records, at least one.
    pub records: u64,
    /// Uncompressed bytes of the records.
    pub raw_bytes: u64,
    /// Row groups.
    pub row_groups: u32,
    /// Version of the part's format.
    pub format_version: u32,
    /// Oldest version whose reader may read the part.
    pub min_reader: u32,
    /// Its files.
    pub files: Vec<PartFile>,
}

impl PartEntry {
    /// Bytes of all its files.
    pub fn file_bytes(&self) -> u64 {
        self.files.iter().fold(0, |sum, file| sum.saturating_add(file.bytes))
    }

    /// The times of its records.
    pub fn time_range(&self) -> TimeRange {
        TimeRange { start: self.time_min, end: Timestamp(self.time_max.0.saturating_add(1)) }
    }

    /// Covers its records from their starts to their ends.
    pub fn extent(&self) -> TimeRange {
        self.overhang.extend(self.time_range())
    }

    /// The lowest sequence of its records, and one past the highest.
    pub fn sequence_range(&self) -> Range<u64> {
        self.sequence_min..self.sequence_max.saturating_add(1)
    }
}

/// Records that were deleted by a query. Hides only what had been stored before.
///
/// In a store of series, the records are series, and the sequences are the ids of the parts that it applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tombstone {
    /// Its number.
    pub id: TombstoneId,
    /// The tenant of its records.
    pub tenant: TenantId,
    /// The oldest time of a record that it hides.
    pub time_min: Timestamp,
    /// The newest time of a record that it hides.
    pub time_max: Timestamp,
    /// The lowest sequence of a record that it hides.
    pub sequence_min: u64,
    /// The highest sequence of a record that it hides.
    pub sequence_max: u64,
    /// When it was made.
    pub created_at: Timestamp,
    /// How many records it hides. Its file lists their sequences.
    pub records: u64,
    /// Once everything before this position of the write-ahead log is sealed, its records exist only in parts.
    pub settled_at: u64,
    /// The CRC32C of the sequences in its file.
    pub crc: u32,
}

/// One change. It takes effect together with all others of its commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Edit {
    /// Adds a part. Its id was never used; see [`Edit::NextIds`].
    AddPart(PartEntry),
    /// Removes a part.
    RemovePart(PartId),
    /// Everything before this position of the write-ahead log is in parts. Never decreases.
    Sealed(u64),
    /// How many records of a tenant were ever sealed, including those whose parts are gone. Never decreases.
    LedgerBase {
        /// The tenant.
        tenant: TenantId,
        /// Its records.
        stored: u64,
    },
    /// Hides records. The id is at least [`super::ManifestState::next_tombstone_id`].
    AddTombstone(Tombstone),
    /// Drops a tombstone whose records are gone from all parts.
    DropTombstone(TombstoneId),
    /// Marks a part as damaged, so that it is not read any more. A second reason replaces the first.
    Quarantine {
        /// The part.
        part: PartId,
        /// What is wrong with it; see [`Edit::quarantine`].
        reason: String,
    },
    /// Ids below `part` and `tombstone` are not given out any more, whether they were used or not. Watermarks never
    /// decrease, and advance automatically when an id is used.
    NextIds {
        /// The lowest part id that was never given out.
        part: u64,
        /// The lowest tombstone id that was never given out.
        tombstone: u64,
        /// Part ids below `part` that were given out, are not used yet, and may still be. Ids that are open already
        /// stay open.
        open_parts: Vec<u64>,
    },
}

impl Edit {
    /// A quarantine whose reason is truncated to fit a manifest.
    pub fn quarantine(part: PartId, reason: &str) -> Edit {
        let end = (0..=reason.len().min(REASON_BYTES_MAX)).rev().find(|at| reason.is_char_boundary(*at)).unwrap_or(0);
        Edit::Quarantine { part, reason: reason.get(..end).unwrap_or_default().to_string() }
    }

    /// True when the edit adds data to keep. Such an edit is refused on a full disk.
    pub(crate) fn adds(&self) -> bool {
        match self {
            Edit::AddPart(_) | Edit::AddTombstone(_) => true,
            Edit::RemovePart(_)
            | Edit::Sealed(_)
            | Edit::LedgerBase { .. }
            | Edit::DropTombstone(_)
            | Edit::Quarantine { .. }
            | Edit::NextIds { .. } => false,
        }
    }
}
