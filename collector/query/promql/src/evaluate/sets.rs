//! `and`, `or` and `unless`: an element belongs to another one when the labels that are asked for are equal.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::meter::{BorrowedMemory, Meter, Size};
use crate::plan::LabelChoice;
use crate::rows::{GAP, Grid, Row, chosen, is_gap, size_of_labels};
use model::LabelSet;
use std::collections::HashMap;

/// The steps at which any series with these labels has a value, one bit each.
struct Presence<'m> {
    steps: HashMap<LabelSet, Vec<u64>>,
    held: BorrowedMemory<'m>,
}

impl<'m> Presence<'m> {
    fn new(meter: &'m Meter<'m>, rows: &[Row], labels: &LabelChoice, grid: Grid) -> Result<Presence<'m>, PromqlError> {
        let mut presence = Presence { steps: HashMap::new(), held: meter.borrow(Size::default())? };
        for row in rows {
            meter.worked(row.values.len())?;
            let labels = chosen(&row.labels, labels);
            if !presence.steps.contains_key(&labels) {
                presence.held.grow(Size { samples: grid.count.div_ceil(64), bytes: size_of_labels(&labels) })?;
            }
            let bits = presence.steps.entry(labels).or_insert_with(|| vec![0; grid.count.div_ceil(64)]);
            for (step, value) in row.values.iter().enumerate() {
                bits[step / 64] |= u64::from(!is_gap(*value)) << (step % 64);
            }
        }
        Ok(presence)
    }

    /// Keeps each row's values either at the steps where the other side has a value, or at all other steps. Rows whose
    /// labels the other side never has are accordingly dropped or kept.
    fn filter(
        &self,
        meter: &Meter<'_>,
        rows: Vec<Row>,
        labels: &LabelChoice,
        is_wanted: bool,
    ) -> Result<Vec<Row>, PromqlError> {
        let mut left = Vec::with_capacity(rows.len());
        for mut row in rows {
            meter.worked(row.values.len())?;
            match self.steps.get(&chosen(&row.labels, labels)) {
                None if is_wanted => continue,
                None => {}
                Some(bits) => {
                    for (step, value) in row.values.iter_mut().enumerate() {
                        if (bits[step / 64] >> (step % 64) & 1 == 1) != is_wanted {
                            *value = GAP;
                        }
                    }
                }
            }
            left.push(row);
        }
        Ok(left)
    }
}

pub(crate) fn common(
    evaluator: &Evaluator<'_>,
    left: Vec<Row>,
    right: &[Row],
    labels: &LabelChoice,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    Presence::new(&evaluator.meter, right, labels, grid)?.filter(&evaluator.meter, left, labels, true)
}

pub(crate) fn difference(
    evaluator: &Evaluator<'_>,
    left: Vec<Row>,
    right: &[Row],
    labels: &LabelChoice,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    Presence::new(&evaluator.meter, right, labels, grid)?.filter(&evaluator.meter, left, labels, false)
}

pub(crate) fn union(
    evaluator: &Evaluator<'_>,
    mut left: Vec<Row>,
    right: Vec<Row>,
    labels: &LabelChoice,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let present = Presence::new(&evaluator.meter, &left, labels, grid)?;
    left.extend(present.filter(&evaluator.meter, right, labels, false)?);
    Ok(left)
}
