//! The results of a query's range aggregations, as the series that PromQL's engine reads.
//!
//! The engine sees each range aggregation as a metric with one sample at every step whose window has lines. Its
//! lookback must be 1 ms, so that no value outlasts its step.

use model::{FoundSeries, LabelSet, NAME_LABEL, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource};

/// The labels of a series, and the number and the value of each step whose window has lines.
pub type RangeSeries = (LabelSet, Vec<(u32, f64)>);

/// The metrics `_0`, `_1` and so on of [`MetricQuery::promql`](crate::MetricQuery::promql). Their series carry no name.
#[derive(Debug)]
pub struct RangeResults<'a> {
    /// The series of each range aggregation.
    pub ranges: Vec<&'a [RangeSeries]>,
    /// The time of step 0, in milliseconds.
    pub first_ms: i64,
    /// From one step to the next.
    pub step_ms: i64,
}

impl RangeResults<'_> {
    fn selected(&self, selection: &SeriesSelection) -> Option<&[RangeSeries]> {
        let name = selection.matchers.iter().find(|matcher| *matcher.name == *NAME_LABEL)?;
        (0..self.ranges.len()).find(|index| name.matches(&format!("_{index}"))).map(|index| self.ranges[index])
    }
}

impl SeriesSource for RangeResults<'_> {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let series = self.selected(selection).unwrap_or_default();
        watch.worked(series.len())?;
        Ok((0..).zip(series).map(|(position, (labels, _))| FoundSeries { labels: labels.clone(), position }).collect())
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let Some(counted) = self.selected(selection) else { return Ok(()) };
        let mut samples = Samples::default();
        for (index, found) in series.iter().enumerate() {
            let Some((_, values)) = usize::try_from(found.position).ok().and_then(|index| counted.get(index)) else {
                continue;
            };
            watch.worked(values.len())?;
            samples.clear();
            for (step, value) in values {
                let time_ms = self.first_ms + i64::from(*step) * self.step_ms;
                if (selection.first_ms..=selection.last_ms).contains(&time_ms) {
                    samples.push(time_ms, *value);
                }
            }
            each(index, &samples)?;
        }
        Ok(())
    }
}
