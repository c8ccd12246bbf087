//! Takes series into their groups one by one, on several threads.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::flow::Flow;
use crate::evaluate::meter::Size;
use crate::plan::{Aggregate, LabelChoice};
use crate::rows::{Grid, Row, chosen, is_gap, size_of_labels};
use model::LabelSet;
use std::collections::HashMap;

/// What is known of a group at one step.
pub(super) trait Cell: Clone + Send {
    /// Before the first value.
    const EMPTY: Self;

    fn add(&mut self, value: f64);

    /// Merges the result of a later piece of the series.
    fn join(&mut self, later: &Self);

    /// A gap when there was no value.
    fn result(&self) -> f64;
}

struct Group<C> {
    labels: LabelSet,
    loses_name: bool,
    cells: Vec<C>,
}

struct Groups<C> {
    places: HashMap<LabelSet, usize>,
    groups: Vec<Group<C>>,
}

impl<C: Cell> Groups<C> {
    fn new() -> Groups<C> {
        Groups { places: HashMap::new(), groups: Vec::new() }
    }

    fn add(&mut self, evaluator: &Evaluator<'_>, row: &Row, grouping: &LabelChoice) -> Result<(), PromqlError> {
        let labels = chosen(&row.labels, grouping);
        let size = size_of_labels(&labels);
        evaluator.meter.worked(size / 8)?;
        let place = match self.places.get(&labels) {
            Some(&place) => place,
            None => {
                evaluator.meter.hold_size(held::<C>(row.values.len(), size))?;
                self.places.insert(labels.clone(), self.groups.len());
                self.groups.push(Group { labels, loses_name: false, cells: vec![C::EMPTY; row.values.len()] });
                self.groups.len() - 1
            }
        };
        let group = &mut self.groups[place];
        group.loses_name |= row.loses_name;
        for (cell, &value) in group.cells.iter_mut().zip(&row.values) {
            if !is_gap(value) {
                cell.add(value);
            }
        }
        Ok(())
    }

    fn join(&mut self, evaluator: &Evaluator<'_>, later: Groups<C>) -> Result<(), PromqlError> {
        for group in later.groups {
            let Some(&place) = self.places.get(&group.labels) else {
                self.places.insert(group.labels.clone(), self.groups.len());
                self.groups.push(group);
                continue;
            };
            let known = &mut self.groups[place];
            known.loses_name |= group.loses_name;
            known.cells.iter_mut().zip(&group.cells).for_each(|(cell, later)| cell.join(later));
            evaluator.meter.release_size(held::<C>(group.cells.len(), size_of_labels(&group.labels)))?;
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
    let flow = Flow::of(evaluator, &aggregate.argument, grid)?;
    let mut groups = Groups::<C>::new();
    if flow.may_clash(evaluator) {
        for row in flow.rows(evaluator)? {
            groups.add(evaluator, &row, &aggregate.grouping)?;
            evaluator.meter.release_size(row.size())?;
        }
    } else {
        let take = |groups: &mut Groups<C>, row: &mut Row| groups.add(evaluator, row, &aggregate.grouping);
        for piece in flow.each_row(evaluator, &Groups::new, &take)? {
            groups.join(evaluator, piece)?;
        }
    }
    let mut rows = Vec::with_capacity(groups.groups.len());
    for group in groups.groups {
        evaluator.meter.hold(grid.count)?;
        evaluator.meter.release_size(held::<C>(grid.count, 0))?;
        let values = group.cells.iter().map(C::result).collect();
        rows.push(Row { labels: group.labels, loses_name: group.loses_name, values });
    }
    Ok(rows)
}
