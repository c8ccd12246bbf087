//! Merges rows that end up with the same labels into one series, as long as they do not overlap.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::meter::Size;
use crate::rows::{Row, is_gap, size_of_labels};
use std::collections::HashMap;
use std::collections::hash_map::Entry;

pub(crate) const SAME_LABELS: &str = "vector cannot contain metrics with the same labelset";

/// The memory of a row's entry in the table by labels, and in the list of remaining rows.
const POSITION_BYTES: usize = 128;

impl Evaluator<'_> {
    /// Joins rows of the same labels; it is an error when two of them have a value at one step. One that loses its name at the end is
    /// not the same as one that keeps it.
    pub(crate) fn unique(&self, rows: Vec<Row>) -> Result<Vec<Row>, PromqlError> {
        if rows.len() < 2 {
            return Ok(rows);
        }
        let _positions = self.meter.borrow(Size::from_bytes(rows.len() * POSITION_BYTES))?;
        let mut positions = HashMap::with_capacity(rows.len());
        let mut joined: Vec<Row> = Vec::with_capacity(rows.len());
        for row in rows {
            // Long labels take long to compare.
            self.meter.worked(size_of_labels(&row.labels) / 8)?;
            match positions.entry((row.labels.clone(), row.loses_name)) {
                Entry::Vacant(index) => {
                    index.insert(joined.len());
                    joined.push(row);
                }
                Entry::Occupied(index) => {
                    let known = &mut joined[*index.get()];
                    self.meter.release_size(row.size())?;
                    self.meter.release(known.histograms_size())?;
                    join(known, &row)?;
                    self.meter.hold(known.histograms_size())?;
                }
            }
        }
        Ok(joined)
    }
}

fn join(row: &mut Row, other: &Row) -> Result<(), PromqlError> {
    for (value, &more) in row.values.iter_mut().zip(&other.values) {
        if is_gap(more) {
            continue;
        }
        if !is_gap(*value) {
            return Err(PromqlError::Evaluation(SAME_LABELS.to_owned()));
        }
        *value = more;
    }
    if !row.histograms.is_empty() || !other.histograms.is_empty() {
        row.histograms.resize(row.values.len(), None);
        for step in (0..row.values.len()).filter(|&step| !is_gap(other.values[step])) {
            row.histograms[step] = other.histograms.get(step).cloned().flatten();
        }
    }
    Ok(())
}
