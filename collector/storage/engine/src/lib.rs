//! The storage engine of all telemetry: recent data in a head in memory, older data in immutable parts on disk.
//!
//! [`Store`] is the life cycle of parts: seal, merge, expiry, quarantine, backup and check. It serves two formats: records
//! ([`PartStore`], for logs and spans) and [`series`] (for `metric-store`). Every record has a time, a sequence, a stream and
//! attributes; a [`Layout`] adds the columns of one signal.
//!
//! Always true:
//! - a [`Batch`] never changes; in the head its records are sorted by (time, sequence), in a part they stand as the part
//!   keeps them;
//! - a [`HeadSnapshot`] never changes, holds each record once, and holds all that was appended before it was taken;
//! - batches stay few: one-record batches are merged as they come, at a cost that grows with the logarithm of their
//!   number;
//! - what a batch holds in memory is charged to the reservation that came with it, or shows in
//!   [`HeadStats::uncharged_bytes`].
//!
//! Not done here: deciding what matches a query, and deciding when to seal, merge or expire.
//!
//! Start at [`Store`], then [`PartStore`].

mod attributes;
mod batch;
pub mod expiry;
mod external_delete;
pub mod fuzz;
mod head;
mod hidden;
mod layout;
pub mod limits;
pub mod manifest;
pub mod merge_plan;
mod missing;
mod overhang;
mod part;
mod part_format;
pub mod retention;
pub mod series;
mod shred;
mod store;
mod text_numbers;

pub use attributes::{AttributeColumn, AttributeEntries, AttributeEntry, RestColumn, Strings};
pub use batch::{Batch, BodyField, BodySource, Mark, NewBatch, ShreddedLines, Texts};
pub use external_delete::ExternalDeleteError;
pub use head::{Head, HeadSnapshot, HeadStats};
pub use hidden::HiddenSequences;
pub use layout::{Layout, Message, OwnColumn, Storage};
pub use manifest::PartId;
pub use missing::{Missing, MissingData};
pub use overhang::Overhang;
pub use part::stream_text;
pub use part::{
    Activity, BytesRead, FileFacts, KeyPlace, MergeFailure, Part, PartError, PartFiles, PartSettings, PassedPage,
    PieceSummary, Rollup, RollupPiece, RollupSlot, StoredGroup, StringColumn, Summaries, Summarizer, TableReader,
    TableWriter, WrittenPart, write_part,
};
pub use part_format::PartFormat;
pub use shred::{BodyKey, BodyKind};
pub use store::{
    DeletedRecords, DeletedSeries, ExpiryReport, FrozenHead, Lifecycle, LivePart, MergeJob, MergeOutcome, MergeReport,
    MergedPart, PartKind, PartReadError, PartStats, PartStore, RebuildReport, Records, RemoteFile, RemoteParts,
    SealReport, SealWriter, SeriesTombstones, Store, StoreBackup, StoreCheck, StoreError, StoreSnapshot, TenantFiles,
    TenantView, orphan_tombstones, prepare_tombstones, tombstone_files,
};
pub use store::{HeldPart, HeldStore, evicted_files};

#[cfg(test)]
mod tests;
