//! The write-ahead log: every acknowledged entry is found after any crash, once and in order.
//!
//! A log is a directory of segments. One thread writes: it takes all waiting entries, writes them as one batch, syncs
//! once and answers each of them. Another thread keeps zero-filled files ready. Neither is started here: the service
//! runs [`WalWriter::run`] and [`SegmentPreparer::run`], and [`Wal::close`] ends both.
//!
//! Always true:
//! - an entry is acknowledged only after the sync that covers it returned without error;
//! - positions have no gaps and are never given twice;
//! - reading returns an entry only when all checksums up to it match; damage is reported, never silently skipped;
//! - a reused file cannot bring back what it held before;
//! - nothing here decides to lose an entry: segments are removed only below a position that the reader's owner gave to
//!   [`Wal::trim`].
//!
//! docs/formats/wal.md draws the files byte by byte. Start at [`open`], then [`Wal::append`].

mod batch;
mod error;
mod format;
mod gathering;
pub mod limits;
mod log;
mod lost_ranges;
mod position_file;
mod preparer;
mod protection;
mod quarantine;
mod reader;
mod recovery;
mod salvage;
mod scan;
mod settings;
mod writer;

use std::fmt;

pub use error::WalError;
pub use log::{Completion, NewEntry, RefusalReason, Wal, WalState, WalStats};
pub use preparer::SegmentPreparer;
pub use reader::{ReadEntry, WalReader};
pub use recovery::{LostRange, OpenedLog, Recovery, begin_at, copy, open};
pub use settings::WalSettings;
pub use writer::{Step, WalWriter};

#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;

/// Sequence number of an entry; the first is 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position(pub u64);

impl fmt::Display for Position {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.0)
    }
}

#[cfg(test)]
mod tests;
