//! Removes the newest values of series that are being deleted.
//!
//! A classic histogram or a summary is one value, so it is removed whole when a selector matches one of its names.

use super::LiveSeries;
use crate::collector_label::labelled;
use crate::history::{HistoryNumbers, SeriesName};
use crate::labels::{pairs, unescaped};
use crate::series::{Series, SeriesValue};
use crate::table::Table;
use crate::tally::Tally;
use basics::{TenantId, Timestamp};
use model::{LabelSet, NAME_LABEL, SeriesSelection};
use std::collections::BTreeSet;
use std::ops::Range;

impl LiveSeries {
    /// Removes the values that match and whose time is in the range. A sender's next point begins its series again.
    pub fn forget(&self, tenant: TenantId, selection: &SeriesSelection, now: Timestamp) {
        self.change(&self.table(tenant), |table| {
            table.forget_series(&mut |named, series| {
                is_in_range(selection, series_time(series))
                    && suffixes(&series.value).iter().any(|suffix: &&str| {
                        matches(selection, &format!("{}{suffix}", named.family), [named.source, named.labels])
                    })
            });
            table.forget_descriptions(selection);
            // During a scrape the values stay ended, and a later sweep removes them.
            table.sweep(now);
        });
    }

    /// Ends deleted series that [`LiveSeries::record_own`] would write again, if their last data came within `range_ms`. It is for
    /// a delete at another collector, and can be repeated. Returns their labels in the history.
    pub fn forget_own(
        &self,
        tenant: TenantId,
        range_ms: &Range<i64>,
        is_deleted: &dyn Fn(&LabelSet) -> bool,
        now: Timestamp,
    ) -> BTreeSet<LabelSet> {
        let mut ended = BTreeSet::new();
        let Some(collector) = self.collector.get() else { return ended };
        let mut ends = |labels: LabelSet| is_deleted(&labels) && ended.insert(labels);
        self.change(&self.table(tenant), |table| {
            table.forget_series(&mut |named, series| {
                series.tally.is_some()
                    && range_ms.contains(&series.seen.as_millis())
                    && ends(labelled(&named.whole_labels(), collector))
            });
            for (_, source) in
                table.sources.iter_mut().filter(|(_, source)| range_ms.contains(&source.seen.as_millis()))
            {
                if ends(
                    SeriesName { family: "target_info", source: &source.labels, labels: &source.info }.whole_labels(),
                ) {
                    source.seen = Timestamp::MIN;
                    source.is_recorded = false;
                }
            }
            table.sweep(now);
        });
        ended
    }
}

impl Table {
    fn forget_series(&mut self, is_deleted: &mut dyn FnMut(SeriesName<'_>, &Series) -> bool) {
        for (_, series) in self.series.iter_mut() {
            let Some(family) = self.families.get(series.family) else { continue };
            let source = self.sources.get(series.source).map_or("", |source| &source.labels);
            if is_deleted(SeriesName { family: &family.name, source, labels: &series.labels }, series) {
                let before = series.bytes();
                series.value = SeriesValue::Ended;
                series.recorded = HistoryNumbers::default();
                if let Some(tally) = &mut series.tally {
                    **tally = Tally::default();
                }
                series.seen = Timestamp::MIN;
                series.time = 0;
                series.start = 0;
                self.bytes = (self.bytes + series.bytes()).saturating_sub(before);
            }
        }
        // The next span must begin its series again, even if a scrape delays the sweep.
        let series = &self.series;
        self.counted.sweep(|index| series.get(index).is_some_and(|series| series.value != SeriesValue::Ended));
    }

    /// Forgets `target_info`, and the metadata of metrics that are deleted by name alone.
    fn forget_descriptions(&mut self, selection: &SeriesSelection) {
        for (_, source) in self.sources.iter_mut() {
            if is_in_range(selection, source.seen) && matches(selection, "target_info", [&source.labels, &source.info])
            {
                source.seen = Timestamp::MIN;
                source.is_recorded = false;
            }
        }
        let is_by_name = selection.matchers.iter().all(|matcher| *matcher.name == *NAME_LABEL);
        if !is_by_name {
            return;
        }
        for (name, described) in &mut self.described {
            let fits = |suffix| matches(selection, &format!("{name}{suffix}"), ["", ""]);
            if is_in_range(selection, described.seen) && ["", "_total", "_bucket"].into_iter().any(fits) {
                described.seen = Timestamp::MIN;
            }
        }
    }
}

/// What a value adds to the name of its family in the history.
fn suffixes(value: &SeriesValue) -> &'static [&'static str] {
    match value {
        SeriesValue::Number(..) | SeriesValue::Native(_) => &[""],
        SeriesValue::Histogram(_) => &["_bucket", "_sum", "_count"],
        SeriesValue::Summary(_) => &["", "_sum", "_count"],
        SeriesValue::Ended => &["", "_bucket", "_sum", "_count"],
    }
}

fn series_time(series: &Series) -> Timestamp {
    Timestamp::from_unsigned_nanos(series.time).filter(|time| time.0 > 0).unwrap_or(series.seen)
}

fn is_in_range(selection: &SeriesSelection, time: Timestamp) -> bool {
    (selection.first_ms..=selection.last_ms).contains(&time.as_millis())
}

fn matches(selection: &SeriesSelection, metric: &str, labels: [&str; 2]) -> bool {
    selection.matchers.iter().all(|matcher| {
        if *matcher.name == *NAME_LABEL {
            return matcher.matches(metric);
        }
        let found = labels.into_iter().flat_map(pairs).filter(|(name, _)| **name == *matcher.name).last();
        matcher.matches(&unescaped(found.map_or("", |(_, value)| value)))
    })
}
