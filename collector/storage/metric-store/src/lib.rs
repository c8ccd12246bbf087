//! The history of series: recent samples in memory, all others in parts on disk.
//!
//! A series is identified by its labels. Its samples are packed in memory as they arrive. Every few minutes they are sealed into
//! parts, together with their position in the write-ahead log. Merges then join the samples of each series, up to a day. The life
//! cycle of parts is `engine::Store`; this crate has only what is specific to series.
//!
//! Always true:
//! - a float or histogram is returned bit for bit, including stale markers, other NaNs and the sign of zero;
//! - of two samples of one series and time, the later arrival wins, wherever the two are stored. Two deltas add up;
//! - corrections ([`model::Sample::CORRECTION_START_MS`]) are the exception to both: a read applies them to their series;
//! - a deleted sample is in no later snapshot, also after a crash;
//! - a [`SeriesSnapshot`] finds each label set once, and always returns the same samples for a series that it has found;
//! - every acknowledged sample is in parts, or in the write-ahead log from [`MetricStore::sealed`] on. The file of newest values
//!   ([`MetricStore::read_newest`]) belongs to exactly that position;
//! - an unreadable part fails only the queries that need it, with [`model::SeriesError::Damaged`].
//!
//! With a database, new samples go there instead of into parts (`external.rs`).
//!
//! Not done here: the write-ahead log, protocols, PromQL. The caller provides the threads: one writes, one seals and expires, one
//! merges, and any number run queries.
//!
//! Start at [`MetricStore`], then `head.rs` and `snapshot.rs`.

mod classic;
mod delete;
mod error;
mod external;
mod head;
pub mod limits;
mod newest_file;
mod open_samples;
mod seal;
mod series_kind;
mod snapshot;
mod store;

pub use classic::ClassicView;
pub use delete::{FreezeNow, SeriesDelete};
pub use engine::series::stored_hash;
pub use error::MetricStoreError;
pub use external::{
    ExternalSeries, ExternalSeriesStore, FetchedSeries, SampleBatch, SeriesFetchError, StoredSamples, WantedRows,
};
pub use head::HeadStats;
pub use snapshot::{SeriesSnapshot, matcher_metric};
pub use store::{MetricStore, MetricStoreSettings};

#[cfg(test)]
mod tests;
