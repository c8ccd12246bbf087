//! The values of a search over a range of time, for a chart.

use super::{Records, Search, Table};
use crate::error::RuleError;
use crate::limits::{BACKTEST_WINDOW_STEPS_MAX, CURVE_POINTS, CURVE_QUERIES};
use basics::millis;
use model::LabelSet;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// What a search would have yielded at some times.
#[derive(Debug, Default)]
pub struct Curves {
    /// Whole seconds. The last one is the end of the range, rounded up.
    pub times_ms: Vec<i64>,
    /// A value for each time. A count without records is 0.
    pub lines: BTreeMap<LabelSet, Vec<Option<f64>>>,
}

impl Search {
    /// Evaluates it across a range in milliseconds, and keeps the first `lines_max` series that are wanted.
    ///
    /// # Errors
    /// Why some window was not answered in full.
    pub fn curves(
        &self,
        range: Range<i64>,
        records: &dyn Records,
        is_wanted: &dyn Fn(&LabelSet) -> bool,
        lines_max: usize,
    ) -> Result<Curves, RuleError> {
        let points = if self.sliding_request(range.end).is_some() { CURVE_POINTS } else { CURVE_QUERIES };
        let span_ms = range.end - range.start;
        let least_ms = (span_ms / points).max(millis(self.window) / BACKTEST_WINDOW_STEPS_MAX);
        // Steps that divide the window and the clock allow wide buckets.
        let round = [1, 2, 5, 10, 15, 30, 60].into_iter().map(|seconds| seconds * 1_000).find(|ms| *ms >= least_ms);
        let step_ms = round.unwrap_or((least_ms + 59_999) / 60_000 * 60_000);
        let last_ms = (range.end + step_ms - 1) / step_ms * step_ms;
        let times_ms: Vec<i64> = (0..=span_ms / step_ms).rev().map(|back| last_ms - back * step_ms).collect();
        let mut lines = BTreeMap::new();
        let mut index = 0;
        self.for_each_table(&times_ms, step_ms, records, |table| {
            for point in self.points(table, 0)?.into_iter().filter(|point| is_wanted(&point.labels)) {
                if lines.len() < lines_max || lines.contains_key(&point.labels) {
                    let line = lines
                        .entry(point.labels)
                        .or_insert_with(|| vec![self.is_count().then_some(0.0); times_ms.len()]);
                    line[index] = Some(point.value);
                }
            }
            index += 1;
            Ok(())
        })?;
        Ok(Curves { times_ms, lines })
    }

    /// Runs the search for each of `times_ms` in order, in a single scan if its window can slide.
    fn for_each_table(
        &self,
        times_ms: &[i64],
        step_ms: i64,
        records: &dyn Records,
        mut add: impl FnMut(&Table) -> Result<(), RuleError>,
    ) -> Result<(), RuleError> {
        if let Some(first) = times_ms.first().and_then(|first_ms| self.sliding_request(*first_ms)) {
            let count = u32::try_from(times_ms.len()).unwrap_or(u32::MAX);
            let mut added = Ok(());
            records.slide(&first, Duration::from_millis(step_ms.unsigned_abs()), count, &mut |table| {
                added = add(table);
                added.is_ok()
            })?;
            added?;
        } else {
            for time_ms in times_ms {
                add(&records.search(&self.request(*time_ms)?)?)?;
            }
        }
        Ok(())
    }
}
