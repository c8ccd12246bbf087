//! Series that are read, changed and handed on one by one.
//!
//! `abs(rate(x[5m]) * 8)` needs no series of `x` but the one that it is at. A flow is that chain: where series come from, and what happens to
//! each. An aggregation takes the rows in as they come, so a sum over thousands of series holds one of them for each thread.

use crate::PromqlError;
use crate::aggregate::warn_of_shares;
use crate::engine::samples_of;
use crate::evaluate::Evaluator;
use crate::evaluate::binary;
use crate::evaluate::change::{Change, each, each_step};
use crate::evaluate::frame::Frame;
use crate::evaluate::meter::Size;
use crate::functions::{Function, dates, math};
use crate::plan::{Kind, Node, Selector, ValueKind};
use crate::ranges::{self, OverRange};
use crate::rows::{GAP, Grid, Numbers, Row, Stretch, is_gap, without_name};
use model::{LabelSet, LabelTest, NAME_LABEL, is_stale};
use std::borrow::Cow;

/// Samples to a value for each step.
type Sampler<'e> = Box<dyn Fn(&LabelSet, Stretch<'_>) -> Result<Vec<f64>, PromqlError> + Send + Sync + 'e>;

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
        Function::Math(_) | Function::OverRange(_) | Function::Timestamp => true,
        Function::Date(_) => !arguments.is_empty(),
        _ => false,
    }
}

impl<'e> Flow<'e> {
    pub(crate) fn of(evaluator: &'e Evaluator<'_>, node: &'e Node, grid: Grid) -> Result<Flow<'e>, PromqlError> {
        let from_rows = || Flow::from(Source::Rows { node, grid }, grid);
        if node.is_fixed && grid.count > 1 {
            return Ok(from_rows());
        }
        match &node.kind {
            Kind::Selector(selector) => Ok(Flow::newest(evaluator, selector, grid, false)),
            Kind::Negated(inner) => Ok(Flow::of(evaluator, inner, grid)?.then(each(|value| -value), true)),
            Kind::Call(function, arguments) if is_for_each_series(*function, arguments) => {
                Flow::of_call(evaluator, *function, arguments, grid)
            }
            Kind::Binary(binary) if !binary::is_between_vectors(binary) => {
                let is_left = binary.left.value_kind() == ValueKind::Vector;
                let (vector, scalar) =
                    if is_left { (&binary.left, &binary.right) } else { (&binary.right, &binary.left) };
                let numbers = evaluator.numbers(scalar, grid)?;
                let (change, loses_name) = binary::with_numbers(binary, numbers, is_left);
                Ok(Flow::of(evaluator, vector, grid)?.then(change, loses_name))
            }
            _ => Ok(from_rows()),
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

    fn of_call(
        evaluator: &'e Evaluator<'_>,
        function: Function,
        arguments: &'e [Node],
        grid: Grid,
    ) -> Result<Flow<'e>, PromqlError> {
        let numbers = |arguments: &'e [Node]| -> Result<Vec<Numbers>, PromqlError> {
            let scalars = arguments.iter().filter(|argument| argument.value_kind() == ValueKind::Scalar);
            scalars.map(|argument| evaluator.numbers(argument, grid)).collect()
        };
        match function {
            Function::Math(function) => {
                let change = math::change(function, numbers(arguments)?);
                Ok(Flow::of(evaluator, &arguments[0], grid)?.then(change, true))
            }
            Function::Date(part) => {
                Ok(Flow::of(evaluator, &arguments[0], grid)?.then(each(move |value| dates::part(part, value)), true))
            }
            Function::OverRange(function) => {
                let numbers = numbers(arguments)?;
                ranges::check(function, &numbers, grid)?;
                if function == OverRange::Quantile {
                    warn_of_shares(evaluator, &numbers[0], grid, arguments[0].place);
                }
                let argument = arguments.iter().find(|argument| argument.value_kind() == ValueKind::Range);
                let argument =
                    argument.ok_or_else(|| PromqlError::Evaluation("a range is expected here".to_owned()))?;
                Flow::over_range(evaluator, function, argument, numbers, grid)
            }
            _ => match &arguments[0].kind {
                Kind::Selector(selector) => Ok(Flow::newest(evaluator, selector, grid, true)),
                _ => {
                    #[expect(clippy::cast_precision_loss, reason = "times are far below 2^53 milliseconds")]
                    let time = move |_: f64, step: usize| grid.time(step) as f64 / 1e3;
                    Ok(Flow::of(evaluator, &arguments[0], grid)?.then(each_step(time), true))
                }
            },
        }
    }

    /// The newest sample before each step, or its time.
    pub(crate) fn newest(
        evaluator: &'e Evaluator<'_>,
        selector: &'e Selector,
        grid: Grid,
        wants_time: bool,
    ) -> Flow<'e> {
        let frame = Frame::new(evaluator, selector.moment, evaluator.engine.settings.lookback_ms, grid);
        let sampler: Sampler<'e> = Box::new(move |_, samples| Ok(newest_samples(samples, &frame, wants_time)));
        Flow { loses_name: wants_time, ..Flow::from(Source::Series { selector, frame, sampler }, grid) }
    }

    pub(crate) fn over_range(
        evaluator: &'e Evaluator<'_>,
        function: OverRange,
        argument: &'e Node,
        numbers: Vec<Numbers>,
        grid: Grid,
    ) -> Result<Flow<'e>, PromqlError> {
        let loses_name = !matches!(function, OverRange::First | OverRange::Last);
        let evaluate = move |labels: &LabelSet, samples: Stretch<'_>, frame: &Frame| {
            let copied = if samples.has_stale() { 2 } else { 0 };
            let size = samples.values.len() * (copied + function.summary_size());
            let _held = evaluator.meter.borrow(Size { samples: size, bytes: 0 })?;
            let cleaned = samples.without_stale();
            let samples = cleaned.as_ref().map_or(samples, Stretch::of);
            let values = ranges::evaluate(function, samples, frame, &numbers, &evaluator.meter)?;
            if matches!(function, OverRange::Rate | OverRange::Increase) {
                hint_at_counters(evaluator, labels, &values, argument.place);
            }
            Ok(values)
        };
        match &argument.kind {
            Kind::Range(range) => {
                let frame = Frame::new(evaluator, range.selector.moment, range.range_ms, grid);
                let sampler: Sampler<'e> = Box::new(move |labels, samples| evaluate(labels, samples, &frame));
                let source = Source::Series { selector: &range.selector, frame, sampler };
                Ok(Flow { loses_name, ..Flow::from(source, grid) })
            }
            Kind::Subquery(subquery) => {
                let Some(inner_grid) = evaluator.subquery_grid(subquery, grid)? else {
                    return Ok(Flow::from(Source::Nothing, grid));
                };
                let frame = Frame::new(evaluator, subquery.moment, subquery.range_ms, grid);
                let mut flow = Flow::of(evaluator, &subquery.inner, inner_grid)?;
                if flow.may_clash(evaluator) {
                    // Series that take turns must be merged into one before anything reads a range of it.
                    flow = Flow::from(Source::Rows { node: &subquery.inner, grid: inner_grid }, inner_grid);
                }
                flow.steps_max = flow.steps_max.max(grid.count);
                let has_name = evaluator.engine.settings.are_names_dropped_late || !flow.loses_name;
                let change: Change<'e> = Box::new(move |row| {
                    // A time and a value each, and the results.
                    let size = Size { samples: row.values.len() * 2 + frame.grid.count, bytes: 0 };
                    let _held = evaluator.meter.borrow(size)?;
                    let samples = samples_of(&row.values, inner_grid, row.values.len());
                    let labels =
                        if has_name { Cow::Borrowed(&row.labels) } else { Cow::Owned(without_name(&row.labels)) };
                    row.values = evaluate(&labels, Stretch::of(&samples), &frame)?;
                    Ok(())
                });
                Ok(flow.then(change, loses_name))
            }
            _ => Err(PromqlError::Evaluation("a range is expected here".to_owned())),
        }
    }

    /// Passes each row that has a value to `take`; the results of the pieces are in the order of the series. `take` may
    /// keep the values.
    pub(crate) fn each_row<T: Send>(
        self,
        evaluator: &Evaluator<'_>,
        start: &(dyn Fn() -> T + Sync),
        take: &(dyn Fn(&mut T, &mut Row) -> Result<(), PromqlError> + Sync),
    ) -> Result<Vec<T>, PromqlError> {
        let is_late = evaluator.engine.settings.are_names_dropped_late;
        let finish = |result: &mut T, mut row: Row| {
            self.changes.iter().try_for_each(|change| change(&mut row))?;
            if row.is_empty() {
                return Ok(());
            }
            if self.loses_name {
                row.loses_name = is_late;
                row.labels = if is_late { row.labels } else { without_name(&row.labels) };
            }
            take(result, &mut row)
        };
        let pieces = match &self.source {
            Source::Nothing => Vec::new(),
            Source::Rows { node, grid } => {
                let mut result = start();
                for row in evaluator.rows(node, *grid)? {
                    let size = row.size();
                    evaluator.meter.worked(self.steps_max)?;
                    // It may become longer on the way.
                    let _held = evaluator.meter.borrow(Size { samples: self.steps_max, bytes: 0 })?;
                    finish(&mut result, row)?;
                    evaluator.meter.release_size(size)?;
                }
                vec![result]
            }
            Source::Series { selector, frame, sampler } => {
                let times = (frame.first_ms(), frame.last_ms());
                evaluator.each_series(selector, times, start, &|result, labels, samples| {
                    evaluator.meter.worked(samples.values.len() + self.steps_max)?;
                    // The samples, a time and a value each, and the row: one for each thread.
                    let size = samples.values.len() * 2 + self.steps_max;
                    let _held = evaluator.meter.borrow(Size { samples: size, bytes: 0 })?;
                    let values = sampler(labels, samples)?;
                    finish(result, Row { labels: labels.clone(), loses_name: false, values })
                })?
            }
        };
        Ok(pieces)
    }

    /// All rows, each set of labels once.
    pub(crate) fn rows(self, evaluator: &Evaluator<'_>) -> Result<Vec<Row>, PromqlError> {
        let may_clash = self.may_clash(evaluator);
        let pieces = self.each_row(evaluator, &Vec::new, &|rows: &mut Vec<Row>, row| {
            evaluator.meter.hold_size(row.size())?;
            let values = std::mem::take(&mut row.values);
            rows.push(Row { labels: row.labels.clone(), loses_name: row.loses_name, values });
            Ok(())
        })?;
        let rows = pieces.into_iter().flatten().collect();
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

fn newest_samples(samples: Stretch<'_>, frame: &Frame, wants_time: bool) -> Vec<f64> {
    let mut values = Vec::with_capacity(frame.grid.count);
    frame.each_window(samples, |window| {
        let newest = window.high.checked_sub(1).filter(|&newest| newest >= window.low);
        let newest = newest.filter(|&newest| !is_stale(samples.values[newest]));
        #[expect(clippy::cast_precision_loss, reason = "times are far below 2^53 milliseconds")]
        values.push(match newest {
            None => GAP,
            Some(newest) if wants_time => samples.times_ms[newest] as f64 / 1e3,
            Some(newest) => samples.values[newest],
        });
    });
    values
}

/// Names of counters end in one of these.
const COUNTER_ENDINGS: [&str; 4] = ["_total", "_sum", "_count", "_bucket"];

fn hint_at_counters(evaluator: &Evaluator<'_>, labels: &LabelSet, values: &[f64], place: usize) {
    let name = labels.get(NAME_LABEL);
    let is_counter = name.is_empty() || COUNTER_ENDINGS.iter().any(|ending| name.ends_with(ending));
    if !is_counter && values.iter().any(|value| !is_gap(*value)) {
        let text = "metric might not be a counter, name does not end in _total/_sum/_count/_bucket";
        evaluator.notes.inform(place, format!("{text}: {name:?}"));
    }
}
