//! The history of series: recent samples in memory, all others in parts on disk.
//!
//! A series is what its labels are. Its samples come in one by one, wait in memory, packed, and are sealed into parts of `parts`
//! every few minutes, together with the position of the write-ahead log behind the last of them. Merges then join what belongs to
//! one series, up to a day.
//!
//! Always true:
//! - a value comes back with the bits it came with: stale markers, other NaNs and the sign of zero included;
//! - of two samples of one series and one time the one that came last counts, wherever the two are stored;
//! - a [`SeriesSnapshot`] finds each label set once, and of a series that it has found it always gives the same samples;
//! - what was acknowledged is in parts, or behind [`MetricStore::sealed`] in the write-ahead log. The caller's own file
//!   ([`MetricStore::read_newest`]) is of exactly that position;
//! - a part that cannot be read costs the answers that need it, and says so: [`model::SeriesError::Damaged`].
//!
//! Not here: the write-ahead log, protocols, PromQL. Threads: the caller has one that appends and freezes, one that seals and
//! forgets, one that merges, and any number that ask.
//!
//! Start at [`MetricStore`], then `head.rs` and `snapshot.rs`.

mod error;
mod head;
pub mod limits;
mod live_part;
mod merge_plan;
mod newest_file;
mod open_samples;
mod snapshot;
mod store;

pub use error::MetricStoreError;
pub use head::HeadStats;
pub use snapshot::{SeriesSnapshot, metric_of};
pub use store::{MetricStore, MetricStoreCheck, MetricStoreSettings};

#[cfg(test)]
mod tests;
