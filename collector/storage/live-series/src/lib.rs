//! The newest value of each series of the fleet, for any Prometheus to scrape.
//!
//! Points arrive in the data model of OTLP. They are kept under the names, units and labels that Prometheus' own
//! translation gives them, so that dashboards made for it work. Rates, errors and durations of services are counted
//! from their spans, and log records by service and level (`table/counted.rs`).
//!
//! Always true:
//! - no two series of a scrape have the same name and labels, whatever senders call their metrics;
//! - resources that differ in more than their description have different series (`table/identity.rs`). Where others write one
//!   series, that is counted and named (`table/collisions.rs`);
//! - a sum that is sent as deltas is accumulated, and its first delta counts: a scraper whose previous scrape was
//!   before a series began sees it at 0 first;
//! - an exponential histogram reaches the history as it was sent, as one series: a delta as a delta;
//! - the output of [`LiveSeries::freeze`] and the write-ahead log after its position hold all that was acknowledged;
//! - memory is bounded: beyond the limit new series are left out and counted, and the metric and label at fault are
//!   named. A replay may exceed it, and then evicts series (`fleet/replay.rs`).
//!
//! Not here: history. Scrapers keep it, and so does the store behind a `model::SeriesSink`.
//!
//! Start at [`LiveSeries::advance`] and [`LiveSeries::take`], then `table.rs`.

mod bounds;
mod calls;
mod classic;
mod collector_label;
mod exposition;
mod fleet;
mod history;
mod labels;
pub mod limits;
mod names;
mod native;
mod numbers;
mod series;
mod snapshot;
mod starts;
mod table;
mod tally;
mod timing;

pub use calls::{SpanLookup, WantedSpans};
pub use exposition::{Format, Scrape};
pub use fleet::{Arrival, FamilyView, LimitReached, LiveSeries, LiveSeriesSettings, LiveSeriesStats, RemoteFamilies};
pub use snapshot::SnapshotError;
pub use table::collisions::Collision;
pub use table::counted::{OTHER, Overflow, WithHistory};
pub use table::writers::TwoWriters;
pub use timing::LateService;

#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz {
    //! Entry points for fuzzers: any bytes are safe to read.
    pub use crate::snapshot::fuzz_snapshot;
}

#[cfg(test)]
mod tests;
