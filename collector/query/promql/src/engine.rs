//! Evaluates queries.

use crate::evaluate::{Evaluator, Outcome};
use crate::limits::{DURATION_MS_MAX, STEPS_MAX, TIME_MS_MAX};
use crate::meter::Size;
use crate::output::{Point, QueryOutput, Series, Value};
use crate::parse::Extent;
use crate::plan::{Kind, Node, Range, ValueKind};
use crate::ranges::ExtendedRanges;
use crate::rows::{Grid, Numbers, Row, Stretch, is_gap, size_of_histograms, size_of_labels, without_name};
use crate::{PromqlError, Query, Settings, WorkerThreads};
use model::{LabelSet, QueryWatch, Samples, SeriesSource, is_stale};

/// The moments of a range query: from the first on, a step apart, up to the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Steps {
    /// In milliseconds.
    pub first_ms: i64,
    /// In milliseconds; itself a step only if it is a whole number of steps after the first.
    pub last_ms: i64,
    /// In milliseconds, more than 0.
    pub step_ms: i64,
}

/// Everything that a query is evaluated with.
#[derive(Clone, Copy)]
pub struct Engine<'a> {
    /// Where series are.
    pub source: &'a dyn SeriesSource,
    /// Ends a query that takes too long or holds too much.
    pub watch: &'a dyn QueryWatch,
    /// Threads to share the work with; [`crate::Alone`] when there are none.
    pub workers: &'a dyn WorkerThreads,
    /// The lookback, limits and other settings of the evaluation.
    pub settings: &'a Settings,
}

impl Engine<'_> {
    /// The value of a query at one moment.
    pub fn instant(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        if time_ms.abs() > TIME_MS_MAX {
            return Err(PromqlError::Evaluation(format!("the time {time_ms} ms is out of range")));
        }
        let grid = Grid::one(time_ms);
        let query = &query.for_extent(Extent::default(), self.watch)?;
        let evaluator = Evaluator::new(self, query.plan(), grid, time_ms);
        let value = match &query.plan().kind {
            Kind::Range(range) => Value::Matrix(evaluator.raw_samples(range, grid)?),
            Kind::Subquery(subquery) => match evaluator.subquery_grid(subquery, grid)? {
                Some(grid) => Value::Matrix(evaluator.series(&subquery.inner, grid)?),
                None => Value::Matrix(Vec::new()),
            },
            _ => match evaluator.value(query.plan(), grid)? {
                Outcome::Text(text) => Value::Text { time_ms, text },
                Outcome::Numbers(numbers) => Value::Scalar { time_ms, value: numbers.at(0) },
                Outcome::Rows(rows) => {
                    let rows = evaluator.with_final_names(rows)?;
                    Value::Vector(
                        rows.into_iter()
                            .map(|mut row: Row| {
                                let histogram = row.histograms.pop().flatten();
                                Point { labels: row.labels, time_ms, value: row.values[0], histogram }
                            })
                            .collect(),
                    )
                }
            },
        };
        Ok(evaluator.into_output(query, value))
    }

    /// The values of a query at each step; always a matrix.
    pub fn range(&self, query: &Query, steps: Steps) -> Result<QueryOutput, PromqlError> {
        let grid = grid_from_steps(steps)?;
        let extent = Extent { step_ms: steps.step_ms, range_ms: steps.last_ms - steps.first_ms };
        let query = &query.for_extent(extent, self.watch)?;
        let kind = query.plan().value_kind();
        if matches!(kind, ValueKind::Range | ValueKind::Text) {
            let kind = if kind == ValueKind::Text { "string" } else { "range vector" };
            let message = format!("invalid expression type {kind:?} for range query, must be Scalar or instant Vector");
            return Err(PromqlError::Text { position: None, message });
        }
        let evaluator = Evaluator::new(self, query.plan(), grid, steps.last_ms);
        let series = evaluator.series(query.plan(), grid)?;
        Ok(evaluator.into_output(query, Value::Matrix(series)))
    }
}

fn grid_from_steps(steps: Steps) -> Result<Grid, PromqlError> {
    let Steps { first_ms, last_ms, step_ms } = steps;
    if first_ms.abs() > TIME_MS_MAX || last_ms.abs() > TIME_MS_MAX {
        return Err(PromqlError::Evaluation("the query's start or end time is out of range".to_owned()));
    }
    #[expect(clippy::cast_precision_loss, reason = "the ceiling needs no exact milliseconds")]
    if step_ms < 1 || step_ms as f64 > DURATION_MS_MAX {
        return Err(PromqlError::Evaluation("the step must be between 1ms and 1000 years".to_owned()));
    }
    if last_ms < first_ms {
        return Err(PromqlError::Evaluation("the end time must not be before the start time".to_owned()));
    }
    let count = usize::try_from((last_ms - first_ms) / step_ms + 1).ok().filter(|&count| count <= STEPS_MAX);
    let count = count.ok_or_else(|| {
        PromqlError::Stopped(format!(
            "the query has more than {STEPS_MAX} steps: use a longer step or a shorter time range"
        ))
    })?;
    Ok(Grid { first_ms, step_ms, count })
}

impl Evaluator<'_> {
    fn into_output(self, query: &Query, value: Value) -> QueryOutput {
        let samples_read = self.meter.samples_read();
        let (warnings, infos) = self.notes.texts(query.text());
        QueryOutput { value, warnings, infos, samples_read }
    }

    /// Removes the metric names that no longer apply.
    fn with_final_names(&self, mut rows: Vec<Row>) -> Result<Vec<Row>, PromqlError> {
        if !self.engine.settings.are_names_dropped_late {
            return Ok(rows);
        }
        for row in rows.iter_mut().filter(|row| row.loses_name) {
            self.meter.worked(1)?;
            let before = row.size();
            row.labels = without_name(&row.labels);
            row.loses_name = false;
            self.meter.release_size(before)?;
            self.meter.hold_size(row.size())?;
        }
        self.unique(rows)
    }

    /// Sorted by labels.
    fn series(&self, node: &Node, grid: Grid) -> Result<Vec<Series>, PromqlError> {
        let mut series: Vec<Series> = match self.value(node, grid)? {
            Outcome::Text(_) => return Err(PromqlError::Evaluation("expected an instant vector".to_owned())),
            Outcome::Numbers(numbers) => {
                let values = match numbers {
                    Numbers::Same(value) => vec![value; grid.count],
                    Numbers::Each(values) => values,
                };
                self.meter.hold(grid.count * 2)?;
                let row = Row::new(LabelSet::default(), false, values);
                vec![Series { samples: row_samples(&row, grid, grid.count), labels: row.labels }]
            }
            Outcome::Rows(rows) => {
                let rows = self.with_final_names(rows)?;
                // One after the other, so that values and samples of all of them are never there at once.
                rows.into_iter()
                    .map(|row| {
                        self.meter.worked(row.values.len())?;
                        // A time and a value each.
                        let count = row.values.iter().filter(|value| !is_gap(**value)).count();
                        self.meter.hold(count * 2)?;
                        let samples = row_samples(&row, grid, count);
                        self.meter.release_size(Size { bytes: 0, ..row.size() })?;
                        self.meter.hold(size_of_histograms(&samples.histograms))?;
                        Ok(Series { samples, labels: row.labels })
                    })
                    .collect::<Result<_, PromqlError>>()?
            }
        };
        series.sort_by(|left, right| left.labels.cmp(&right.labels));
        Ok(series)
    }

    /// The stored samples: the result to `x[5m]`.
    fn raw_samples(&self, range: &Range, grid: Grid) -> Result<Vec<Series>, PromqlError> {
        let frame = self.frame(range.selector.moment, range.range_ms, grid);
        let extended = ExtendedRanges::new(range.selector.edges, frame, self.engine.settings.lookback_ms);
        let frame = extended.map_or(frame, ExtendedRanges::reach);
        self.each_series(
            &range.selector,
            frame.first_ms(),
            frame.last_ms(),
            &Vec::new,
            None,
            &|series: &mut Vec<Series>, labels, samples| {
                self.meter.worked(samples.values.len())?;
                self.meter.hold_size(Size { samples: samples.size(), bytes: size_of_labels(labels) })?;
                let mut kept = samples.filtered(|index| !is_stale(samples.values[index]));
                if let Some(extended) = extended {
                    kept = extended.samples(
                        Stretch::from_samples(&kept),
                        &self.meter,
                        &mut self.notes.remarks(0, Some(labels)),
                    )?;
                }
                if !kept.values.is_empty() {
                    series.push(Series { labels: labels.clone(), samples: kept });
                }
                Ok(())
            },
        )
    }
}

/// The values that are not gaps; `count` is an upper bound for their number.
pub(crate) fn row_samples(row: &Row, grid: Grid, count: usize) -> Samples {
    let mut samples = Samples::floats(Vec::with_capacity(count), Vec::with_capacity(count));
    for (step, &value) in row.values.iter().enumerate().filter(|(_, value)| !is_gap(**value)) {
        samples.times_ms.push(grid.time(step));
        samples.values.push(value);
    }
    if row.has_histograms() {
        let filled = row.histograms.iter().zip(&row.values).filter(|(_, value)| !is_gap(**value));
        samples.histograms.reserve_exact(count);
        samples.histograms.extend(filled.map(|(histogram, _)| histogram.clone()));
    }
    samples
}
