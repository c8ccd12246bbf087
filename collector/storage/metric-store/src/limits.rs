//! Limits of the store of series.

use basics::MIB;

/// The size of the cache for the indexes of parts.
pub const KEPT_BYTES: u64 = 128 * MIB;
/// That cache takes at most this fraction of the memory budget.
pub(crate) const KEPT_SHARE_OF_BUDGET: u64 = 12;
/// A row group that is being written takes at most this fraction of the memory budget.
pub(crate) const GROUP_SHARE_OF_BUDGET: u64 = 8;
/// The memory of such a row group for each sample: its time and value, and their encoded pages.
pub(crate) const WRITE_BYTES_PER_SAMPLE: u64 = 32;
/// The memory that writing a part takes for each series: its labels as numbers, and its row in the index.
pub(crate) const WRITE_BYTES_PER_SERIES: u64 = 512;
/// A series is evicted from the head after this many consecutive seals without a sample: an hour, or far less beside a flood of logs.
/// Its samples stay in parts, and its next sample adds it again.
pub const IDLE_SEALS_MAX: u8 = 6;
/// Series without their samples take at most this fraction of the memory budget, and one tenant cannot take all of it. Further
/// series are refused and counted, because a seal does not free them.
pub(crate) const SERIES_SHARE_OF_BUDGET: u64 = 4;
/// A replay spills the head to disk when it exceeds that share by this fraction. Series that fitted before a restart then cause no seal.
pub(crate) const OVERFULL_SHARE: u64 = 8;
/// A query locks the head for this many series at a time, which bounds how long the writer waits.
pub(crate) const SERIES_AT_ONCE: usize = 1_024;
/// The head reserves memory in steps of this size.
pub(crate) const CHARGE_BYTES: u64 = MIB;
/// A query starts to fetch this many parts ahead of the one that it reads, if they are only in a bucket.
pub(crate) const PARTS_AHEAD: usize = 8;
/// A query checks its deadline after this many samples.
pub(crate) const SAMPLES_AT_ONCE: usize = 8_192;

/// The series that the classic view aims at for one name in a selector. With more histograms, each gets fewer bounds.
pub(crate) const CLASSIC_SERIES_TARGET: usize = 32_768;
/// To choose bounds, the classic view reads histograms in slices of this length, or in this many longer ones.
pub(crate) const CLASSIC_SLICE_MS: i64 = 2 * 3_600_000;
pub(crate) const CLASSIC_SLICES_MAX: i64 = 512;
/// The bounds that an exponential histogram gets in the classic view, at least and at most. Buckets are joined until they fit.
pub(crate) const CLASSIC_BOUNDS: std::ops::RangeInclusive<usize> = 32..=512;

/// A corrected series has a sample for each slot this near to a correction. Equal to the lookback of Prometheus.
pub(crate) const CORRECTION_REACH_MS: i64 = 300_000;
/// Running totals that are further apart have a gap between them.
pub(crate) const TOTALS_APART_MS_MAX: i64 = 20_000;
/// The value of a corrected counter depends on corrections after the range, which are read this far. Counts from before the range
/// that arrived even later are missing from its value, but not from its rate.
pub(crate) const CORRECTIONS_AHEAD_MS: i64 = 86_400_000;
/// A total with late deltas is read this far before the range, for its last value there. Without one, the first increase in the
/// range may be missing.
pub(crate) const TOTAL_BEHIND_MS: i64 = 3_600_000;
