//! Series that are read, changed and handed on one by one.
//!
//! `abs(rate(x[5m]) * 8)` needs no series of `x` but the one that it is at. A flow is that chain: where series come from, and what happens to
//! each. An aggregation takes the rows in as they come, so a sum over thousands of series holds one of them for each thread.

use crate::aggregate::warn_of_shares;
use crate::engine::row_samples;
use crate::evaluate::Evaluator;
use crate::evaluate::binary;
use crate::evaluate::bucketless::stripped;
use crate::evaluate::change::{Change, each, each_step, with_histograms};
use crate::evaluate::select::Piece;
use crate::evaluate::slices::Slices;
use crate::frame::{Frame, Window};
use crate::functions::{math, statistics};
use crate::histograms::{resampled, times};
use crate::meter::{BorrowedMemory, Meter, Size};
use crate::plan::function::{Function, OverRange};
use crate::plan::{Edges, Kind, Node, Selector, ValueKind};
use crate::ranges::{self, ExtendedRanges, seconds};
use crate::rows::{Element, GAP, Grid, Numbers, Row, Stretch, Values, is_gap, size_of_labels, without_name};
use crate::{PromqlError, dates};
use model::{LabelSet, LabelTest, NAME_LABEL, NativeHistogram, SampleValue, is_stale};
use std::borrow::Cow;
use std::sync::Arc;

/// Samples to a value for each step.
type Sampler<'e> = Box<dyn Fn(&LabelSet, Stretch<'_>) -> Result<Values, PromqlError> + Send + Sync + 'e>;

/// What is wanted of the newest sample.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Newest {
    Value,
    Time,
    /// NaN for a histogram.
    TimeOfFloat,
    StartTime,
}

/// A call of a function over a range vector, with its scalar arguments evaluated.
struct RangeCall {
    function: OverRange,
    numbers: Vec<Numbers>,
    /// Where the first argument is in the query.
    first_position: usize,
    /// Where the range vector is in the query.
    range_position: usize,
}

pub(crate) struct Flow<'e> {
    source: Source<'e>,
    changes: Vec<Change<'e>>,
    loses_name: bool,
    /// The longest row on the way, in steps.
    steps_max: usize,
}

enum Source<'e> {
    Series {
        selector: &'e Selector,
        frame: Frame,
        sampler: Sampler<'e>,
    },
    /// Rows that need all series at once.
    Rows {
        node: &'e Node,
        grid: Grid,
    },
    Nothing,
}

/// Whether a function looks at one series at a time.
pub(crate) fn is_for_each_series(function: Function, arguments: &[Node]) -> bool {
    match function {
        Function::Math(_) | Function::Statistic(_) | Function::OverRange(_) => true,
        Function::Timestamp | Function::StartTimestamp => true,
        Function::Date(_) => !arguments.is_empty(),
        _ => false,
    }
}

impl<'e> Flow<'e> {
    pub(crate) fn new(evaluator: &'e Evaluator<'_>, node: &'e Node, grid: Grid) -> Result<Flow<'e>, PromqlError> {
        if node.is_fixed && grid.count > 1 {
            return Ok(Flow::from(Source::Rows { node, grid }, grid));
        }
        match &node.kind {
            Kind::Selector(selector) => Ok(Flow::smoothed(evaluator, selector, node.position, grid)
                .unwrap_or_else(|| Flow::newest(evaluator, selector, grid, Newest::Value))),
            Kind::Negated(inner) => {
                let change = with_histograms(evaluator, each(|value| -value), |histogram, _| {
                    times(histogram.clone(), -1.0).into()
                });
                Ok(Flow::new(evaluator, inner, grid)?.then(change, true))
            }
            Kind::Call(function, arguments) if is_for_each_series(*function, arguments) => {
                Flow::from_call(evaluator, *function, arguments, grid)
            }
            Kind::Binary(binary) if !binary::is_between_vectors(binary) => {
                let is_left = binary.left.value_kind() == ValueKind::Vector;
                let (vector, scalar) =
                    if is_left { (&binary.left, &binary.right) } else { (&binary.right, &binary.left) };
                let numbers = evaluator.numbers(scalar, grid)?;
                let (change, loses_name) = binary::with_numbers(evaluator, binary, node.position, numbers);
                Ok(Flow::new(evaluator, vector, grid)?.then(change, loses_name))
            }
            _ => Ok(Flow::from(Source::Rows { node, grid }, grid)),
        }
    }

    fn from(source: Source<'e>, grid: Grid) -> Flow<'e> {
        Flow { source, changes: Vec::new(), loses_name: false, steps_max: grid.count }
    }

    /// The rows keep the names of their series, whatever happened to them.
    pub(crate) fn with_names(self) -> Flow<'e> {
        Flow { loses_name: false, ..self }
    }

    fn then(mut self, change: Change<'e>, loses_name: bool) -> Flow<'e> {
        self.changes.push(change);
        self.loses_name |= loses_name;
        self
    }

    fn from_call(
        evaluator: &'e Evaluator<'_>,
        function: Function,
        arguments: &'e [Node],
        grid: Grid,
    ) -> Result<Flow<'e>, PromqlError> {
        match function {
            Function::Math(function) => {
                let change = math::change(function, evaluate_scalars(evaluator, grid, arguments)?);
                Ok(Flow::new(evaluator, &arguments[0], grid)?.then(change, true))
            }
            Function::Statistic(statistic) => {
                Ok(Flow::new(evaluator, &arguments[0], grid)?.then(statistics::change(evaluator, statistic), true))
            }
            Function::Date(part) => {
                Ok(Flow::new(evaluator, &arguments[0], grid)?.then(each(move |value| dates::part(part, value)), true))
            }
            Function::OverRange(function) => {
                let numbers = evaluate_scalars(evaluator, grid, arguments)?;
                ranges::check(function, &numbers, grid)?;
                if function == OverRange::Quantile {
                    warn_of_shares(evaluator, &numbers[0], grid, arguments[0].position);
                }
                Flow::over_range(evaluator, function, arguments, numbers, grid)
            }
            Function::StartTimestamp => match &arguments[0].kind {
                Kind::Selector(selector) => Ok(Flow::newest(evaluator, selector, grid, Newest::StartTime)),
                // A calculated value has no start time.
                _ => Ok(Flow::new(evaluator, &arguments[0], grid)?.then(each(|_| GAP), true)),
            },
            _ => match &arguments[0].kind {
                Kind::Selector(selector) => Ok(Flow::newest(evaluator, selector, grid, Newest::Time)),
                _ => {
                    let of_floats = each_step(move |_, step| seconds(grid.time(step)));
                    let change =
                        with_histograms(evaluator, of_floats, move |_, step| Element::Float(seconds(grid.time(step))));
                    Ok(Flow::new(evaluator, &arguments[0], grid)?.then(change, true))
                }
            },
        }
    }

    /// `x smoothed`: the value between the samples around each step. `None` for other selectors.
    fn smoothed(evaluator: &'e Evaluator<'_>, selector: &'e Selector, position: usize, grid: Grid) -> Option<Flow<'e>> {
        let frame = evaluator.frame(selector.moment, 0, grid);
        let extended = ExtendedRanges::new(selector.edges, frame, evaluator.engine.settings.lookback_ms);
        let extended = extended?;
        if selector.edges != Edges::Smoothed {
            return None;
        }
        let sampler: Sampler<'e> = Box::new(move |labels, samples| {
            let copied = if samples.has_stale() { samples.size() } else { 0 };
            let _held = evaluator.meter.borrow(Size { samples: copied, bytes: 0 })?;
            let cleaned = samples.without_stale();
            let mut remarks = evaluator.notes.remarks(position, Some(labels));
            extended.interpolate(
                cleaned.as_ref().map_or(samples, Stretch::from_samples),
                &evaluator.meter,
                &mut remarks,
            )
        });
        Some(Flow::from(Source::Series { selector, frame: extended.reach(), sampler }, grid))
    }

    /// The newest sample before each step.
    pub(crate) fn newest(evaluator: &'e Evaluator<'_>, selector: &'e Selector, grid: Grid, wanted: Newest) -> Flow<'e> {
        let frame = evaluator.frame(selector.moment, evaluator.engine.settings.lookback_ms, grid).for_newest();
        let sampler: Sampler<'e> =
            Box::new(move |_, samples| newest_samples(samples, &frame, wanted, &evaluator.meter));
        Flow { loses_name: wanted != Newest::Value, ..Flow::from(Source::Series { selector, frame, sampler }, grid) }
    }

    pub(crate) fn over_range(
        evaluator: &'e Evaluator<'_>,
        function: OverRange,
        arguments: &'e [Node],
        numbers: Vec<Numbers>,
        grid: Grid,
    ) -> Result<Flow<'e>, PromqlError> {
        let argument = arguments.iter().find(|argument| argument.value_kind() == ValueKind::Range);
        let argument = argument.ok_or_else(|| PromqlError::Evaluation("expected a range vector".to_owned()))?;
        let loses_name = !matches!(function, OverRange::First | OverRange::Last);
        let call =
            RangeCall { function, numbers, first_position: arguments[0].position, range_position: argument.position };
        match &argument.kind {
            Kind::Range(range) => {
                let frame = evaluator.frame(range.selector.moment, range.range_ms, grid);
                let extended = ExtendedRanges::new(range.selector.edges, frame, evaluator.engine.settings.lookback_ms);
                let sampler: Sampler<'e> =
                    Box::new(move |labels, samples| evaluate_call(evaluator, &call, labels, samples, &frame, extended));
                let frame = extended.map_or(frame, ExtendedRanges::reach);
                let source = Source::Series { selector: &range.selector, frame, sampler };
                Ok(Flow { loses_name, ..Flow::from(source, grid) })
            }
            Kind::Subquery(subquery) => {
                let Some(inner_grid) = evaluator.subquery_grid(subquery, grid)? else {
                    return Ok(Flow::from(Source::Nothing, grid));
                };
                let frame = evaluator.frame(subquery.moment, subquery.range_ms, grid);
                let mut flow = Flow::new(evaluator, &subquery.inner, inner_grid)?;
                if flow.may_clash(evaluator) {
                    // Series that take turns must be merged into one before anything reads a range of it.
                    flow = Flow::from(Source::Rows { node: &subquery.inner, grid: inner_grid }, inner_grid);
                }
                flow.steps_max = flow.steps_max.max(grid.count);
                let has_name = evaluator.engine.settings.are_names_dropped_late || !flow.loses_name;
                let change: Change<'e> = Box::new(move |row| {
                    resample(row, &evaluator.meter)?;
                    // A time and a value each, and the results.
                    let size = row.values.len() * 2 + row.histograms_size() + frame.grid.count;
                    let _held = evaluator.meter.borrow(Size { samples: size, bytes: 0 })?;
                    let samples = row_samples(row, inner_grid, row.values.len());
                    let labels =
                        if has_name { Cow::Borrowed(&row.labels) } else { Cow::Owned(without_name(&row.labels)) };
                    let values =
                        evaluate_call(evaluator, &call, &labels, Stretch::from_samples(&samples), &frame, None)?;
                    row.set_values(values);
                    Ok(())
                });
                Ok(flow.then(change, loses_name))
            }
            _ => Err(PromqlError::Evaluation("expected a range vector".to_owned())),
        }
    }

    /// Passes each row that has a value to `take`; the results of the pieces are merged in the order of the series.
    /// `take` may keep the values.
    pub(crate) fn each_row<T: Piece>(
        self,
        evaluator: &Evaluator<'_>,
        start: &(dyn Fn() -> T + Sync),
        take: &(dyn Fn(&mut T, &mut Row) -> Result<(), PromqlError> + Sync),
    ) -> Result<T, PromqlError> {
        match &self.source {
            Source::Nothing => Ok(start()),
            Source::Rows { node, grid } => {
                let mut result = start();
                for row in evaluator.rows(node, *grid)? {
                    evaluator.meter.worked(self.steps_max)?;
                    // Its histograms are charged anew for each change.
                    evaluator.meter.release(row.histograms_size())?;
                    let size = Size { samples: row.values.len(), bytes: size_of_labels(&row.labels) };
                    // It may become longer on the way.
                    let _held = evaluator.meter.borrow(Size { samples: self.steps_max, bytes: 0 })?;
                    self.finish_row(evaluator, take, &mut result, row)?;
                    evaluator.meter.release_size(size)?;
                }
                Ok(result)
            }
            Source::Series { selector, frame, sampler } => {
                let is_bucketless = evaluator.bucketless.contains(selector);
                let slices = Slices {
                    frame: *frame,
                    sample: &|labels, samples| {
                        Ok(self.sample_series(evaluator, sampler, is_bucketless, labels, samples)?.0)
                    },
                    take: &|result, labels, values| {
                        let _held = evaluator.meter.borrow(Size { samples: self.steps_max, bytes: 0 })?;
                        self.finish_row(evaluator, take, result, Row::new(labels.clone(), false, values))
                    },
                };
                evaluator.each_series(
                    selector,
                    frame.first_ms(),
                    frame.last_ms(),
                    start,
                    Some(&slices),
                    &|result, labels, samples| {
                        let (values, _held) = self.sample_series(evaluator, sampler, is_bucketless, labels, samples)?;
                        self.finish_row(evaluator, take, result, Row::new(labels.clone(), false, values))
                    },
                )
            }
        }
    }

    /// Computes the values of one series, and returns them with the memory borrowed for them.
    fn sample_series<'m>(
        &self,
        evaluator: &'m Evaluator<'_>,
        sampler: &Sampler<'_>,
        is_bucketless: bool,
        labels: &LabelSet,
        samples: Stretch<'_>,
    ) -> Result<(Values, BorrowedMemory<'m>), PromqlError> {
        evaluator.meter.worked(samples.values.len() + self.steps_max)?;
        // The samples and the row: one for each thread.
        let held = evaluator.meter.borrow(Size { samples: samples.size() + self.steps_max, bytes: 0 })?;
        let mut tally = evaluator.meter.tally();
        let is_stripped = is_bucketless && !samples.histograms.is_empty();
        let stripped = is_stripped.then(|| stripped(samples, &mut tally)).transpose()?;
        let histograms = stripped.as_deref().unwrap_or(samples.histograms);
        Ok((sampler(labels, Stretch { histograms, ..samples })?, held))
    }

    /// Applies the changes to a row, and hands it to `take` unless it ends up empty.
    fn finish_row<T>(
        &self,
        evaluator: &Evaluator<'_>,
        take: impl Fn(&mut T, &mut Row) -> Result<(), PromqlError>,
        result: &mut T,
        mut row: Row,
    ) -> Result<(), PromqlError> {
        let is_late = evaluator.engine.settings.are_names_dropped_late;
        let hold_histograms = |row: &Row| evaluator.meter.borrow(Size { samples: row.histograms_size(), bytes: 0 });
        for change in &self.changes {
            let _held = hold_histograms(&row)?;
            change(&mut row)?;
        }
        if row.is_empty() {
            return Ok(());
        }
        let _held = hold_histograms(&row)?;
        if self.loses_name {
            row.loses_name = is_late;
            row.labels = if is_late { row.labels } else { without_name(&row.labels) };
        }
        take(result, &mut row)
    }

    /// Like [`Flow::each_row`], but passes each set of labels once.
    pub(crate) fn each_unique_row<T: Piece>(
        self,
        evaluator: &Evaluator<'_>,
        start: &(dyn Fn() -> T + Sync),
        take: &(dyn Fn(&mut T, &mut Row) -> Result<(), PromqlError> + Sync),
    ) -> Result<T, PromqlError> {
        if !self.may_clash(evaluator) {
            return self.each_row(evaluator, start, take);
        }
        let mut result = start();
        for mut row in self.rows(evaluator)? {
            let size = row.size();
            take(&mut result, &mut row)?;
            evaluator.meter.release_size(size)?;
        }
        Ok(result)
    }

    /// All rows, each set of labels once.
    pub(crate) fn rows(self, evaluator: &Evaluator<'_>) -> Result<Vec<Row>, PromqlError> {
        let may_clash = self.may_clash(evaluator);
        let rows = self.each_row(evaluator, &Vec::new, &|rows: &mut Vec<Row>, row| {
            evaluator.meter.hold_size(row.size())?;
            rows.push(row.take());
            Ok(())
        })?;
        if may_clash { evaluator.unique(rows) } else { Ok(rows) }
    }

    /// Whether two series may have the same labels, once their names are gone.
    pub(crate) fn may_clash(&self, evaluator: &Evaluator<'_>) -> bool {
        let has_one_name = match &self.source {
            Source::Series { selector, .. } => selector.matchers.iter().any(|matcher| {
                &*matcher.name == NAME_LABEL && !matcher.is_negated && matches!(matcher.test, LabelTest::Equal(_))
            }),
            Source::Rows { .. } => false,
            Source::Nothing => true,
        };
        self.loses_name && !has_one_name && !evaluator.engine.settings.are_names_dropped_late
    }
}

/// Applies a range function to the samples of one series, without its stale markers.
fn evaluate_call(
    evaluator: &Evaluator<'_>,
    call: &RangeCall,
    labels: &LabelSet,
    samples: Stretch<'_>,
    frame: &Frame,
    extended: Option<ExtendedRanges>,
) -> Result<Values, PromqlError> {
    let function = call.function;
    // A copy shares the histograms.
    let all =
        samples.values.len() * 2 + samples.starts_ms.len() + samples.delta_times_ms.len() + samples.histograms.len();
    let copied = if samples.has_stale() { all } else { 0 };
    let size = copied + samples.values.len() * function.summary_size();
    let _held = evaluator.meter.borrow(Size { samples: size, bytes: 0 })?;
    let cleaned = samples.without_stale();
    let samples = cleaned.as_ref().map_or(samples, Stretch::from_samples);
    let mut remarks = evaluator.notes.remarks(call.first_position, Some(labels));
    let values = match extended {
        Some(extended) => extended.evaluate(function, samples, &evaluator.meter, &mut remarks)?,
        None => ranges::evaluate(function, samples, frame, &call.numbers, &evaluator.meter, &mut remarks)?,
    };
    if matches!(function, OverRange::Rate | OverRange::Increase) {
        hint_at_counters(evaluator, labels, &values, call.range_position);
    }
    Ok(values)
}

/// Evaluates the scalar arguments of a call, in order.
fn evaluate_scalars(evaluator: &Evaluator<'_>, grid: Grid, arguments: &[Node]) -> Result<Vec<Numbers>, PromqlError> {
    let scalars = arguments.iter().filter(|argument| argument.value_kind() == ValueKind::Scalar);
    scalars.map(|argument| evaluator.numbers(argument, grid)).collect()
}

fn newest_samples(
    samples: Stretch<'_>,
    frame: &Frame,
    wanted: Newest,
    meter: &Meter<'_>,
) -> Result<Values, PromqlError> {
    let floats = frame.map_windows(samples, |window| {
        newest_index(samples, window).map_or(GAP, |newest| match wanted {
            Newest::Value => samples.values[newest],
            Newest::TimeOfFloat if samples.histogram(newest).is_some() => f64::NAN,
            Newest::Time | Newest::TimeOfFloat => seconds(samples.times_ms[newest]),
            Newest::StartTime => seconds(samples.start_ms(newest)),
        })
    });
    let mut histograms = Vec::new();
    if wanted == Newest::Value && !samples.histograms.is_empty() {
        // They are shared with the samples.
        let _held = meter.borrow(Size { samples: frame.grid.count, bytes: 0 })?;
        histograms.reserve_exact(frame.grid.count);
        frame.each_window(samples, |window| {
            histograms.push(newest_index(samples, window).and_then(|newest| samples.histograms[newest].clone()));
        });
    }
    Ok(Values { floats, histograms })
}

/// Returns the index of a window's newest sample, unless that is a stale marker.
fn newest_index(samples: Stretch<'_>, window: Window) -> Option<usize> {
    let newest = window.high.checked_sub(1).filter(|&newest| newest >= window.low);
    newest.filter(|&newest| !is_stale(samples.values[newest]))
}

/// Turns the histograms at the steps of a subquery into samples.
fn resample(row: &mut Row, meter: &Meter<'_>) -> Result<(), PromqlError> {
    if row.histograms.is_empty() {
        return Ok(());
    }
    // Many steps may repeat one sample, which is then copied once.
    let mut last: Option<(&Arc<NativeHistogram>, Arc<NativeHistogram>)> = None;
    let values = Values::collect(meter, row.values.len(), |step, _| {
        let SampleValue::Histogram(histogram) = row.at(step) else { return Ok(Element::Float(row.values[step])) };
        last.take_if(|(known, _)| !Arc::ptr_eq(known, histogram));
        Ok(Element::Histogram(last.get_or_insert_with(|| (histogram, resampled(histogram))).1.clone()))
    })?;
    row.set_values(values);
    Ok(())
}

/// Names of counters end in one of these.
const COUNTER_ENDINGS: [&str; 4] = ["_total", "_sum", "_count", "_bucket"];

fn hint_at_counters(evaluator: &Evaluator<'_>, labels: &LabelSet, values: &Values, position: usize) {
    let name = labels.get(NAME_LABEL);
    let is_counter = name.is_empty() || COUNTER_ENDINGS.iter().any(|ending| name.ends_with(ending));
    if !is_counter && (0..values.floats.len()).any(|step| has_float_at(values, step)) {
        let text = "metric might not be a counter, name does not end in _total/_sum/_count/_bucket";
        evaluator.notes.inform(position, format!("{text}: {name:?}"));
    }
}

/// Whether the step has a value that is not a histogram.
fn has_float_at(values: &Values, step: usize) -> bool {
    !is_gap(values.floats[step]) && values.histograms.get(step).is_none_or(Option::is_none)
}
