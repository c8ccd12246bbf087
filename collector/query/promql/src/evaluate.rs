//! Evaluates a plan over the steps of a query.
//!
//! An operation on each series by itself, such as `rate(x[5m]) * 8`, is a [`flow::Flow`]: series are read, changed and
//! passed on one by one, on several threads. Operations that need all series at once, such as `topk` or a join of two
//! vectors, use [`Evaluator::rows`].
//!
//! Start at [`Evaluator::value`].

pub(crate) mod binary;
pub(crate) mod bucketless;
pub(crate) mod calls;
pub(crate) mod change;
pub(crate) mod flow;
pub(crate) mod matching;
pub(crate) mod select;
pub(crate) mod sets;
pub(crate) mod slices;
pub(crate) mod target_info;
mod times;
pub(crate) mod unique;

use crate::meter::Meter;
use crate::notes::Notes;
use crate::plan::{Kind, Node, ValueKind};
use crate::rows::{Grid, Numbers, Row, is_gap};
use crate::{Engine, PromqlError};
use bucketless::Bucketless;
use select::SharedSelectors;

pub(crate) struct Evaluator<'a> {
    pub(crate) engine: &'a Engine<'a>,
    /// Of the whole query: what `start()`, `end()` and `step()` mean inside of subqueries too.
    pub(crate) whole: Grid,
    /// The end that was asked for; the last step may be before it.
    pub(crate) end_ms: i64,
    pub(crate) notes: Notes,
    pub(crate) meter: Meter<'a>,
    pub(crate) shared: SharedSelectors,
    pub(crate) bucketless: Bucketless<'a>,
}

/// The result of a node.
pub(crate) enum Outcome {
    Numbers(Numbers),
    Text(String),
    Rows(Vec<Row>),
}

impl<'a> Evaluator<'a> {
    pub(crate) fn new(engine: &'a Engine<'a>, plan: &'a Node, whole: Grid, end_ms: i64) -> Evaluator<'a> {
        let meter = Meter::new(engine.watch, engine.settings.samples_max);
        let shared = SharedSelectors::from_plan(plan);
        let bucketless = Bucketless::from_plan(plan);
        Evaluator { engine, whole, end_ms, notes: Notes::default(), meter, shared, bucketless }
    }

    pub(crate) fn value(&self, node: &Node, grid: Grid) -> Result<Outcome, PromqlError> {
        Ok(match (&node.kind, node.value_kind()) {
            (Kind::Text(text), _) => Outcome::Text(text.clone()),
            (_, ValueKind::Scalar) => Outcome::Numbers(self.numbers(node, grid)?),
            _ => Outcome::Rows(self.rows(node, grid)?),
        })
    }

    /// The values of a node that has no labels.
    pub(crate) fn numbers(&self, node: &Node, grid: Grid) -> Result<Numbers, PromqlError> {
        if node.is_fixed && grid.count > 1 {
            return Ok(Numbers::Same(self.numbers(node, Grid::one(grid.first_ms))?.at(0)));
        }
        match &node.kind {
            Kind::Number(value) => Ok(Numbers::Same(*value)),
            Kind::Negated(inner) => Ok(self.numbers(inner, grid)?.combine(Numbers::Same(0.0), |value, _| -value)),
            Kind::Binary(binary) => {
                let left = self.numbers(&binary.left, grid)?;
                let right = self.numbers(&binary.right, grid)?;
                Ok(left.combine(right, |left, right| crate::operators::apply_to_scalars(binary.operator, left, right)))
            }
            Kind::Call(function, arguments) => calls::numbers(self, *function, arguments, grid),
            Kind::Text(_) | Kind::Selector(_) | Kind::Range(_) | Kind::Subquery(_) | Kind::Aggregate(_) => {
                Err(PromqlError::Evaluation("expected a scalar".to_owned()))
            }
        }
    }

    /// The series of a node. Each has at least one value.
    pub(crate) fn rows(&self, node: &Node, grid: Grid) -> Result<Vec<Row>, PromqlError> {
        if node.is_fixed && grid.count > 1 {
            return self.repeated(self.rows(node, Grid::one(grid.first_ms))?, grid);
        }
        match &node.kind {
            Kind::Binary(binary) if binary::is_between_vectors(binary) => {
                binary::rows(self, binary, node.position, grid)
            }
            Kind::Aggregate(aggregate) => crate::aggregate::rows(self, aggregate, node.position, grid),
            Kind::Call(function, arguments) if !flow::is_for_each_series(*function, arguments) => {
                calls::rows(self, *function, arguments, node.position, grid)
            }
            Kind::Selector(_) | Kind::Negated(_) | Kind::Binary(_) | Kind::Call(_, _) => {
                flow::Flow::new(self, node, grid)?.rows(self)
            }
            Kind::Number(_) | Kind::Text(_) | Kind::Range(_) | Kind::Subquery(_) => {
                Err(PromqlError::Evaluation("expected an instant vector".to_owned()))
            }
        }
    }

    /// Rows of one step, with their value at every step.
    fn repeated(&self, mut rows: Vec<Row>, grid: Grid) -> Result<Vec<Row>, PromqlError> {
        self.meter.hold(rows.len() * (grid.count - 1))?;
        for row in &mut rows {
            let value = row.values[0];
            row.values.resize(grid.count, value);
            if let Some(histogram) = row.histograms.first().cloned() {
                self.meter.hold(grid.count - 1)?;
                row.histograms.resize(grid.count, histogram);
            }
        }
        Ok(rows)
    }

    /// Like [`Evaluator::rows`] without the histograms, and whether there were any.
    pub(crate) fn float_rows(&self, node: &Node, grid: Grid) -> Result<(Vec<Row>, bool), PromqlError> {
        let mut rows = self.rows(node, grid)?;
        if !rows.iter().any(Row::has_histograms) {
            return Ok((rows, false));
        }
        self.meter.release_size(Row::size_of_all(&rows))?;
        rows.retain_mut(|row| {
            row.take_histograms();
            !row.is_empty()
        });
        self.meter.hold_size(Row::size_of_all(&rows))?;
        Ok((rows, true))
    }

    /// For each step, whether any row has a value there.
    pub(crate) fn filled_steps(rows: &[Row], grid: Grid) -> Vec<bool> {
        let mut filled = vec![false; grid.count];
        for row in rows {
            for (filled, value) in filled.iter_mut().zip(&row.values) {
                *filled |= !is_gap(*value);
            }
        }
        filled
    }
}
