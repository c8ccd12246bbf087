//! Takes series into their groups one by one, on several threads.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::flow::Flow;
use crate::evaluate::select::Piece;
use crate::histograms::total::Total;
use crate::meter::{Meter, Size, Tally};
use crate::notes::remarks::{Operation, Remark};
use crate::plan::Aggregate;
use crate::rows::{Element, GAP, Grid, Row, Values, chosen, is_gap, size_of_labels};
use model::LabelSet;
use std::collections::HashMap;

/// What is known of a group at one step.
pub(super) trait Cell: Clone + Send {
    /// Before the first value.
    const EMPTY: Self;
    const HISTOGRAMS: HistogramHandling;

    fn add(&mut self, value: f64);

    /// Merges the result of a later piece of the series.
    fn join(&mut self, later: &Self);

    /// A gap when there was no value.
    fn result(&self) -> f64;
}

/// What an aggregation does with histograms.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HistogramHandling {
    Sum,
    Average,
    /// The same as with floats, whose values do not matter to it.
    Count,
    /// The name of the aggregation is for the info.
    Ignore(&'static str),
}

struct Group<C> {
    labels: LabelSet,
    loses_name: bool,
    cells: Vec<C>,
    /// Empty until the first histogram.
    totals: Vec<Total>,
    /// The series of that histogram; warnings name its metric.
    example: Option<LabelSet>,
}

impl<C> Group<C> {
    fn bytes_of_totals(&self) -> usize {
        self.totals.iter().map(|total| size_of::<Total>() + total.bytes()).sum()
    }
}

struct Groups<'m, C> {
    meter: &'m Meter<'m>,
    positions: HashMap<LabelSet, usize>,
    groups: Vec<Group<C>>,
    /// Holds the memory of the totals.
    tally: Tally<'m>,
}

impl<'m, C: Cell> Groups<'m, C> {
    fn new(meter: &'m Meter<'m>) -> Groups<'m, C> {
        Groups { meter, positions: HashMap::new(), groups: Vec::new(), tally: meter.tally() }
    }

    fn add(&mut self, evaluator: &Evaluator<'_>, row: &mut Row, aggregate: &Aggregate) -> Result<(), PromqlError> {
        let labels = chosen(&row.labels, &aggregate.grouping);
        let size = size_of_labels(&labels);
        self.meter.worked(size / 8)?;
        let index = match self.positions.get(&labels) {
            Some(&index) => index,
            None => {
                self.meter.hold_size(held::<C>(row.values.len(), size))?;
                self.positions.insert(labels.clone(), self.groups.len());
                let cells = vec![C::EMPTY; row.values.len()];
                self.groups.push(Group { labels, loses_name: false, cells, totals: Vec::new(), example: None });
                self.groups.len() - 1
            }
        };
        let group = &mut self.groups[index];
        group.loses_name |= row.loses_name;
        match C::HISTOGRAMS {
            _ if !row.has_histograms() => {}
            HistogramHandling::Count => {}
            HistogramHandling::Ignore(name) => {
                row.take_histograms();
                evaluator.notes.remarks(aggregate.argument.position, None).add(Remark::IgnoredInGroup(name));
            }
            HistogramHandling::Sum | HistogramHandling::Average => {
                if group.totals.is_empty() {
                    self.tally.resize(0, row.values.len() * size_of::<Total>())?;
                    group.totals = vec![Total::default(); row.values.len()];
                    group.example = Some(row.labels.clone());
                }
                for (total, histogram) in group.totals.iter_mut().zip(row.take_histograms()) {
                    histogram.map_or(Ok(()), |histogram| total.add(&histogram, &mut self.tally))?;
                }
            }
        }
        for (cell, &value) in group.cells.iter_mut().zip(&row.values) {
            if !is_gap(value) {
                cell.add(value);
            }
        }
        Ok(())
    }
}

impl<C: Cell> Piece for Groups<'_, C> {
    fn join(&mut self, mut later: Self) -> Result<(), PromqlError> {
        for group in later.groups {
            later.tally.resize(group.bytes_of_totals(), 0)?;
            self.tally.resize(0, group.bytes_of_totals())?;
            let Some(&index) = self.positions.get(&group.labels) else {
                self.positions.insert(group.labels.clone(), self.groups.len());
                self.groups.push(group);
                continue;
            };
            let known = &mut self.groups[index];
            known.loses_name |= group.loses_name;
            for (cell, later) in known.cells.iter_mut().zip(&group.cells) {
                cell.join(later);
            }
            self.meter.release_size(held::<C>(group.cells.len(), size_of_labels(&group.labels)))?;
            if known.totals.is_empty() {
                known.totals = group.totals;
                known.example = group.example;
                continue;
            }
            let pairs = known.totals.iter_mut().zip(&group.totals);
            for (total, later) in pairs {
                total.join(later, &mut self.tally)?;
            }
            self.tally.resize(group.bytes_of_totals(), 0)?;
        }
        Ok(())
    }
}

/// The memory of a group; its labels are also in a table.
fn held<C>(cells: usize, labels: usize) -> Size {
    Size { samples: cells * size_of::<C>().div_ceil(8), bytes: labels }
}

pub(super) fn rows<C: Cell>(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let meter = &evaluator.meter;
    let flow = Flow::new(evaluator, &aggregate.argument, grid)?;
    let Groups { groups, mut tally, .. } =
        flow.each_unique_row(evaluator, &|| Groups::new(meter), &|groups: &mut Groups<'_, C>, row: &mut Row| {
            groups.add(evaluator, row, aggregate)
        })?;
    let mut rows = Vec::with_capacity(groups.len());
    for group in groups {
        meter.hold(grid.count)?;
        meter.release_size(held::<C>(grid.count, 0))?;
        let values = if group.totals.is_empty() {
            Values::from(group.cells.iter().map(C::result).collect::<Vec<f64>>())
        } else {
            with_totals(evaluator, &group, aggregate.argument.position)?
        };
        tally.resize(group.bytes_of_totals(), 0)?;
        let row = Row::new(group.labels, group.loses_name, values);
        meter.hold(row.histograms_size())?;
        // It may have had only histograms that are ignored or cannot be added.
        if row.is_empty() {
            meter.release_size(row.size())?;
        } else {
            rows.push(row);
        }
    }
    Ok(rows)
}

fn with_totals<C: Cell>(evaluator: &Evaluator<'_>, group: &Group<C>, position: usize) -> Result<Values, PromqlError> {
    let mut remarks = evaluator.notes.remarks(position, group.example.as_ref());
    Values::collect(&evaluator.meter, group.cells.len(), |step, _| {
        Ok(match (group.cells[step].result(), &group.totals[step]) {
            (value, total) if total.is_empty() => Element::Float(value),
            (value, _) if !is_gap(value) => {
                remarks.add(Remark::MixedKindsInGroup);
                Element::Float(GAP)
            }
            (_, total) if C::HISTOGRAMS == HistogramHandling::Average => total.average(&mut remarks).into(),
            (_, total) => total.sum(Operation::Aggregation, &mut remarks).into(),
        })
    })
}
