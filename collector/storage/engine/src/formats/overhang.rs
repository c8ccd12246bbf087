//! How long records last beyond the newest start among them.
//!
//! Spans are stored by their start. Batches, row groups and parts also know their overhang, so that a query for the spans
//! that overlap a range opens only those that may have one.

use basics::Timestamp;
use model::TimeRange;

/// The milliseconds from the newest start of some records to their last end, rounded up. Zero for records without a
/// duration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Overhang(pub(crate) u32);

const NANOS_PER_MILLI: u64 = 1_000_000;

impl Overhang {
    /// It is stored in 30 bits, and this value stands for twelve days or more.
    pub(crate) const UNBOUNDED: Overhang = Overhang((1 << 30) - 1);

    /// The overhang of records with these starts and durations.
    pub(crate) fn new(times: &[i64], durations: &[i64]) -> Overhang {
        let ends = times.iter().zip(durations).map(|(time, nanos)| time.saturating_add(*nanos));
        ends.max().map_or(Overhang(0), |end| Overhang::between(times.iter().copied().max().unwrap_or(end), end))
    }

    /// The overhang of records whose newest start and last end are these.
    pub(crate) fn between(newest: i64, end: i64) -> Overhang {
        let millis = end.max(newest).abs_diff(newest).div_ceil(NANOS_PER_MILLI);
        Overhang(u32::try_from(millis).unwrap_or(u32::MAX).min(Overhang::UNBOUNDED.0))
    }

    /// Extends the range of the starts to cover the ends.
    pub(crate) fn extend(self, starts: TimeRange) -> TimeRange {
        let nanos = (u64::from(self.0) * NANOS_PER_MILLI).cast_signed();
        let end = if self == Overhang::UNBOUNDED { i64::MAX } else { starts.end.0.saturating_add(nanos) };
        TimeRange { end: Timestamp(end), ..starts }
    }
}
