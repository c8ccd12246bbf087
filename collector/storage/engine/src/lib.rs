//! The storage engine of all telemetry: recent data in a head in memory, older data in immutable parts on disk.
//!
//! [`Store`] is the life cycle of parts: seal, merge, expiry, quarantine, backup and check. It serves two formats: records
//! ([`PartStore`], for logs and spans) and [`series`] (for `metric-store`). Every record has a time, a sequence, a stream and
//! attributes; a [`Layout`] adds the columns of one signal.
//!
//! The code has two layers: `lifecycle` imports `formats`, never the reverse.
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

pub mod expiry;
mod external_delete;
mod formats;
// Not behind the feature `fuzz`, because the tests of `executor` use it. The linker leaves it out of the binary.
pub mod fuzz;
mod lifecycle;
pub mod limits;
mod missing;

pub use external_delete::ExternalDeleteError;
pub use formats::attributes::{AttributeColumn, AttributeEntries, AttributeEntry, RestColumn, RowEntry, Strings};
pub use formats::batch::{
    Batch, BodyField, BodySource, FieldColumn, Mark, NewBatch, ShreddedLines, Texts, UnshapedLines,
};
pub use formats::hidden::HiddenSequences;
pub use formats::layout::{Layout, Message, OwnColumn, Storage};
pub use formats::manifest::PartId;
pub use formats::overhang::Overhang;
pub use formats::part::stream_text;
pub use formats::part::{
    Activity, BytesRead, FileFacts, KeyLocation, MergeFailure, Part, PartError, PartFiles, PartSettings, PassedPage,
    PieceSummary, Rollup, RollupPiece, RollupSlot, StoredGroup, StringColumn, Summaries, Summarizer, TableReader,
    TableWriter, WrittenPart, write_part,
};
pub use formats::part_format::PartFormat;
pub use formats::shred::{BodyKey, BodyKind, BodyName};
pub use formats::workers::Workers;
pub use formats::{manifest, series};
pub use lifecycle::head::{Head, HeadSnapshot, HeadStats};
pub use lifecycle::store::{
    DeletedRecords, DeletedSeries, ExpiryReport, FrozenHead, Lifecycle, LivePart, MergeJob, MergeOutcome, MergeReport,
    MergedPart, PartKind, PartReadError, PartStats, PartStore, RebuildReport, Records, RemoteFile, RemoteParts,
    SealReport, SealWriter, SeriesTombstones, Store, StoreBackup, StoreCheck, StoreError, StoreSnapshot, TenantFiles,
    TenantView, orphan_tombstones, prepare_tombstones, tombstone_files,
};
pub use lifecycle::store::{HeldPart, HeldStore, evicted_files};
pub use lifecycle::{merge_plan, retention};
pub use missing::{DataGap, MissingData};

#[cfg(test)]
mod tests;
