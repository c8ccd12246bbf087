//! Log records and spans as columns of `engine`. Turns decoded requests into batches of the head, and reads those columns back for
//! queries. Each signal has one file, which defines its columns and how they are filled.
//!
//! Always true:
//! - a record's time is the one sent, else the observed one, else the time of receipt; the same after a replay;
//! - a record's sequence is its request's position in the write-ahead log and its ordinal in the request, so it is
//!   unique among the records of its tenant and collector, and the same after a replay;
//! - nothing of a record is lost or retyped: [`RecordColumns::record`] gives back what was sent;
//! - records that [`RecordStore::append`] took are in every snapshot taken after it returned.
//!
//! Not done here: deciding what matches (`executor`), making requests durable before they are acknowledged (`pipeline`), deciding when the head
//! is sealed (`collector`).
//!
//! Start at [`RecordStore::append`] for writing, at [`RecordStore::seal`] for what moves to disk, at [`RecordColumns`] for
//! reading, and at `logs.rs` for what a signal is.

mod assemble;
mod columns;
mod external;
mod layout;
mod logs;
mod patterns;
mod rows;
mod schema;
mod slot_counts;
mod snapshot;
mod spans;
mod sql_view;
mod store;
mod streams;
mod summary;
pub mod traffic;

pub use assemble::{NewRecords, ResolvedRecords, build_batches, first_sequence_at, position_from_sequence};
pub use columns::{
    AddedColumn, CheckedColumns, CheckedSpans, MessageColumn, RecordColumns, SpanView, UnreadableColumn,
};
pub use engine::expiry::{RetentionRule, RetentionRules};
pub use engine::retention::{DaysLeft, RetentionSettings};
pub use engine::{
    DataGap, LivePart, MissingData, PartId, PartSettings, PartStats, RebuildReport, SealReport, StoreBackup,
    StoreCheck, StoreError,
};
pub use external::{
    CountedBatch, CountedGroup, Counts, ExternalPages, ExternalRecords, ExternalStore, FetchError, FetchWatch,
    Grouping, Longest, Page, PageRequest, RecordPredicate, Selection, SpanCounts, TakeCounts, TakeSummaries, TimeSlots,
};
pub use patterns::{PatternSummary, PatternText, RowPattern, RowPatterns, SlotCount, is_plain_shape, row_message};
pub use slot_counts::SlotCounts;
pub use snapshot::{CollectorView, Snapshot};
pub use sql_view::{SQL_MACROS, sql_view};
pub use store::{DELETE_RECORDS_MAX, RecordStore, days_left};
pub use summary::{Aggregation, GroupSummary, Measure, NumberKind, Numbers, SUM_PIECE_BITS, SummaryRequest};
