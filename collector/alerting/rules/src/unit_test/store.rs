//! The series of one unit test, in memory: its input, and what its rules record.

use crate::querier::Querier;
use model::{Exemplar, FoundSeries, LabelSet, QueryWatch, Sample, SampleValue, Samples, SeriesError};
use model::{SeriesNumber, SeriesSelection, SeriesSink, SeriesSource};
use promql::notation::Item;
use promql::{Alone, Engine, PromqlError, Query, QueryOutput, Settings};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) struct TestStore {
    series: RefCell<TestSeries>,
    settings: Settings,
}

#[derive(Default, Clone)]
struct TestSeries {
    positions: BTreeMap<LabelSet, u64>,
    /// By place, then by time. A rule may write into a series of the input, before its last sample.
    samples: BTreeMap<(u64, i64), Item>,
}

/// A test runs in the command's own process, so only [`Settings::samples_max`] limits its queries.
pub(crate) struct NoWatch;

impl TestStore {
    pub(crate) fn new(subquery_step_ms: i64) -> TestStore {
        TestStore { series: RefCell::default(), settings: Settings { subquery_step_ms, ..Settings::default() } }
    }

    pub(crate) fn load<'a>(&self, labels: &LabelSet, items: impl Iterator<Item = (i64, &'a Item)>) {
        let series = &mut *self.series.borrow_mut();
        let index = series.position(labels);
        let items = items.filter(|(_, item)| **item != Item::Gap);
        series.samples.extend(items.map(|(time_ms, item)| ((index, time_ms), item.clone())));
    }

    #[cfg(test)]
    pub(crate) fn copy_of_series(&self) -> impl SeriesSource + use<> {
        self.series.borrow().clone()
    }

    pub(crate) fn write(&self, work: &mut dyn FnMut(&mut dyn SeriesSink)) {
        work(&mut *self.series.borrow_mut());
    }
}

impl TestSeries {
    fn position(&mut self, labels: &LabelSet) -> u64 {
        let next = self.positions.len() as u64;
        *self.positions.entry(labels.clone()).or_insert(next)
    }
}

impl Querier for TestStore {
    fn ask(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        let source = &*self.series.borrow();
        Engine { source, watch: &NoWatch, workers: &Alone, settings: &self.settings }.instant(query, time_ms)
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

impl QueryWatch for NoWatch {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _bytes: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

impl SeriesSink for TestSeries {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        Some(SeriesNumber(self.position(labels)))
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        let item = match sample.value {
            SampleValue::Float(value) => Item::Value(value),
            SampleValue::Histogram(histogram) => Item::Histogram(histogram.clone(), true),
        };
        self.samples.insert((series.0, sample.time_ms), item);
        true
    }

    fn append_exemplar(&mut self, _: SeriesNumber, _: &Exemplar) -> bool {
        true
    }
}

impl SeriesSource for TestSeries {
    fn find(&self, selection: &SeriesSelection, _: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let found = self
            .positions
            .iter()
            .filter(|(labels, _)| selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name))));
        Ok(found.map(|(labels, index)| FoundSeries { labels: labels.clone(), position: *index }).collect())
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        _: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        for (index, found) in series.iter().enumerate() {
            let mut samples = Samples::default();
            let from_first = self.samples.range((found.position, selection.first_ms)..);
            for (&(_, time_ms), item) in from_first.take_while(|(key, _)| **key <= (found.position, selection.last_ms))
            {
                let value = match item {
                    Item::Gap => continue,
                    Item::Value(value) => SampleValue::Float(*value),
                    Item::Histogram(histogram, _) => SampleValue::Histogram(histogram),
                };
                samples.push_sample(Sample { time_ms, start_ms: 0, value });
            }
            each(index, &samples)?;
        }
        Ok(())
    }
}
