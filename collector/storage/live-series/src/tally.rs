//! The totals that the history has of a series that is counted from spans or log records.

use crate::limits::{FORGET_AFTER, KEEP_ALIVE_MS};
use crate::native::{Growth, Native};
use crate::series::SeriesValue;

/// What the history needs of a counted series besides the value that scrapers see. A counter uses only the count of each histogram.
#[derive(Debug)]
pub(crate) struct Tally {
    /// The part of the total that scrapers do not see.
    pub(crate) unscraped: Native,
    /// The late counts that joined the total since it was last recorded.
    pub(crate) moved: Native,
    /// When the total was 0; 0 while nothing is counted.
    pub(crate) since_ms: i64,
    /// The history has that 0.
    pub(crate) has_begun: bool,
    /// The value has only counts of an earlier run so far.
    pub(crate) is_replayed: bool,
    /// The range in which empty corrections were last written.
    kept_alive_ms: (i64, i64),
}

impl Default for Tally {
    fn default() -> Tally {
        let unscraped = Native::for_spans();
        let moved = Native::for_spans();
        Tally { unscraped, moved, since_ms: 0, has_begun: false, is_replayed: false, kept_alive_ms: (0, 0) }
    }
}

impl Tally {
    pub(crate) fn bytes(&self) -> usize {
        self.unscraped.bytes() + self.moved.bytes()
    }

    /// The total of the history, given the value that scrapers see.
    pub(crate) fn total(&self, value: &SeriesValue) -> Native {
        let mut total = match value {
            SeriesValue::Native(native) => native.settled(),
            SeriesValue::Number(count, _) => native_from_count(*count),
            SeriesValue::Ended | SeriesValue::Histogram(_) | SeriesValue::Summary(_) => Native::for_spans(),
        };
        let unscraped = self.unscraped.settled().histogram;
        if unscraped.count > 0.0 {
            total.absorb(&unscraped, Growth::Allowed);
        }
        total
    }

    /// The times of the empty corrections that keep a series from vanishing after a late count, as its totals would have.
    pub(crate) fn keep_alive(&mut self, slot_ms: i64, until_ms: i64) -> impl Iterator<Item = i64> + use<> {
        let until_ms = until_ms.min(slot_ms.saturating_add(basics::millis(FORGET_AFTER)));
        let (first_ms, last_ms) = self.kept_alive_ms;
        let is_joined = slot_ms <= last_ms && until_ms >= first_ms;
        self.kept_alive_ms =
            if is_joined { (first_ms.min(slot_ms), last_ms.max(until_ms)) } else { (slot_ms, until_ms) };
        let times_ms = ((slot_ms + 1).div_euclid(KEEP_ALIVE_MS) + 1..).map(|step| step * KEEP_ALIVE_MS - 1);
        times_ms.take_while(move |time_ms| *time_ms < until_ms).filter(move |ms| !(first_ms..last_ms).contains(ms))
    }
}

pub(crate) fn native_from_count(count: f64) -> Native {
    let mut native = Native::for_spans();
    native.histogram.count = count;
    native
}
