//! Decides when a part is split because some of its records have expired, and into which slices (docs/design/write-path.md#expiry).
//!
//! A record expires at its time plus its retention. A split drops the expired records and sorts the others by that moment: into
//! slices of [`SHORT_SLICE`] up to the next multiple of [`LONG_SLICE`], into long slices from there, and into one part for records
//! with a longer retention. A short slice later expires whole. A long one is split once more.
//!
//! Always true: the windows of a split hold each record that has not expired exactly once.
//!
//! Start at [`PartExpiry::is_due`] and [`PartExpiry::windows`].

use basics::Timestamp;
use model::TimeRange;
use std::collections::BTreeMap;
use std::time::Duration;

/// The records of a short slice expire within this time of each other.
const SHORT_SLICE: Duration = Duration::from_secs(40 * 60);
/// Six short slices, and a sixth of a day. So a split has at most about twelve outputs.
const LONG_SLICE: Duration = Duration::from_secs(4 * 3_600);
/// A part is split this long after its first record has expired. A short slice is gone by then, and the split has a quarter of an
/// hour to keep the promise of one hour.
const SPLIT_AFTER: Duration = Duration::from_secs(45 * 60);
/// No slice begins to expire later than this after its split.
const SLICED_AHEAD: Duration = Duration::from_secs(28 * 3_600);

const _: () = assert!(
    SHORT_SLICE.as_secs() < SPLIT_AFTER.as_secs() && LONG_SLICE.as_secs().is_multiple_of(SHORT_SLICE.as_secs())
);

/// The records of a part by their retention.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartExpiry {
    classes: BTreeMap<Duration, RetentionClass>,
}

/// The records of a part that have one retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RetentionClass {
    pub(crate) records: u64,
    /// No record is older.
    pub(crate) time_min: Timestamp,
    /// No record is newer.
    pub(crate) time_max: Timestamp,
}

impl PartExpiry {
    /// Adds records with this retention.
    pub(crate) fn add(&mut self, keep: Duration, more: RetentionClass) {
        let class = self.classes.entry(keep).or_insert(RetentionClass { records: 0, ..more });
        class.records += more.records;
        class.time_min = class.time_min.min(more.time_min);
        class.time_max = class.time_max.max(more.time_max);
    }

    /// These records, with the bounds of another estimate too.
    pub(crate) fn and(&self, other: &PartExpiry) -> PartExpiry {
        let mut both = self.clone();
        for (keep, class) in other.classes() {
            both.add(keep, RetentionClass { records: 0, ..class });
        }
        both
    }

    pub(crate) fn classes(&self) -> impl Iterator<Item = (Duration, RetentionClass)> {
        self.classes.iter().map(|(keep, class)| (*keep, *class))
    }

    /// When the first and the last record of each class expire.
    fn spans(&self) -> impl Iterator<Item = (Timestamp, Timestamp)> {
        self.classes().map(|(keep, class)| (expiry_time(class.time_min, keep), expiry_time(class.time_max, keep)))
    }

    /// When the first record expires.
    pub(crate) fn first(&self) -> Timestamp {
        self.spans().map(|(first, _)| first).min().unwrap_or(Timestamp::MAX)
    }

    /// When the last record expires.
    pub(crate) fn last(&self) -> Timestamp {
        self.spans().map(|(_, last)| last).max().unwrap_or(Timestamp::MAX)
    }

    /// True when the part must be split: a record expired a while ago, or all of one retention have expired, so that waiting would
    /// save nothing. A part without other records is removed whole instead.
    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        self.last() >= now && self.spans().any(|(first, last)| last.min(first.saturating_add(SPLIT_AFTER)) < now)
    }

    /// The outputs of a split, each as the moments at which its records expire.
    pub(crate) fn windows(&self, now: Timestamp) -> Vec<TimeRange> {
        let sliced_until =
            self.spans().filter(|(first, _)| *first < now).map(|(_, last)| last).max().unwrap_or(Timestamp::MIN);
        let mut windows = Vec::new();
        let mut start = now;
        while start <= sliced_until && start < now.saturating_add(SLICED_AHEAD) {
            let end = slice_end(start, now);
            windows.push(TimeRange { start, end });
            start = end;
        }
        windows.push(TimeRange { start, end: Timestamp::MAX });
        windows.retain(|window| self.spans().any(|(first, last)| first < window.end && last >= window.start));
        windows
    }

    /// The end of the slice in which the part begins to expire, if that is soon. Only parts with the same one are merged, because
    /// any other merge would be split again.
    pub(crate) fn slice(&self, now: Timestamp) -> Option<Timestamp> {
        let first = self.first();
        (first < now.saturating_add(SLICED_AHEAD)).then(|| slice_end(first, now))
    }
}

/// When a record expires. It is never the last moment, which no range contains.
pub(crate) fn expiry_time(time: Timestamp, keep: Duration) -> Timestamp {
    time.saturating_add(keep).min(Timestamp(Timestamp::MAX.0 - 1))
}

fn slice_end(moment: Timestamp, now: Timestamp) -> Timestamp {
    next_boundary(moment, if moment < next_boundary(now, LONG_SLICE) { SHORT_SLICE } else { LONG_SLICE })
}

/// Returns the first multiple of `length` after a moment.
fn next_boundary(moment: Timestamp, length: Duration) -> Timestamp {
    let nanos = i64::try_from(length.as_nanos()).expect("slices are hours long");
    Timestamp(moment.0.saturating_sub(moment.0.rem_euclid(nanos)).saturating_add(nanos))
}
