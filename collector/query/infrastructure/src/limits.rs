//! The limits of an inspection. Times are in milliseconds, as in all series.

pub(crate) const SECOND_MS: i64 = 1_000;
pub(crate) const MINUTE_MS: i64 = 60 * SECOND_MS;
pub(crate) const HOUR_MS: i64 = 60 * MINUTE_MS;

/// Faults are looked for in at most this much of the end of a range. Their thresholds are minutes, so every sample is read.
pub(crate) const INSPECTED_MS_MAX: i64 = 6 * HOUR_MS;
/// The time before the range that is read too: the longest threshold.
pub(crate) const LEAD_MS: i64 = 15 * MINUTE_MS;
/// A sample stands for the present for this long, as in PromQL. A longer gap also ends a stretch.
pub(crate) const LOOKBACK_MS: i64 = 5 * MINUTE_MS;
/// A host is listed for this long after its metrics have stopped. A page inspects [`LOOKBACK_MS`] more, so it also sees that a
/// node was deleted shortly before its exporter ended.
pub(crate) const SILENT_LISTED_MS: i64 = LEAD_MS;
/// Most pods and nodes that a problem names.
pub(crate) const NAMED_MAX: usize = 30;
/// Most restarts of a container that are listed; all are counted.
pub(crate) const LISTED_RESTARTS_MAX: usize = 100;
/// Most pods of one workload or service that are read: the newest.
pub(crate) const DETAILED_PODS_MAX: usize = 5_000;
/// Most pods in a chart: the worst.
pub(crate) const CHARTED_PODS_MAX: usize = 20;
/// The memory of a series besides its runs: its key, its entry and its share of labels.
pub(crate) const SERIES_CHARGE_BYTES: usize = 512;
