//! `count_values`: how many series have which value.

use super::parameter;
use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::functions::labels::check_value;
use crate::histograms;
use crate::limits::LABEL_BYTES_MAX;
use crate::meter::Size;
use crate::number;
use crate::plan::{Aggregate, Kind, LabelChoice};
use crate::rows::{GAP, Grid, Row, chosen, is_gap, size_of_labels, with_label};
use model::{LabelSet, NativeHistogram, SampleValue};
use std::collections::HashMap;
use std::sync::Arc;

/// The memory of a value's entry in a table.
const POSITION_BYTES: usize = 48;

/// Equal for values that are known to have the same text.
#[derive(PartialEq, Eq, Hash)]
enum Identity {
    Float(u64),
    Histogram(*const NativeHistogram),
}

impl Identity {
    fn from_value(value: SampleValue<'_>) -> Identity {
        match value {
            SampleValue::Float(value) => Identity::Float(value.to_bits()),
            SampleValue::Histogram(histogram) => Identity::Histogram(Arc::as_ptr(histogram)),
        }
    }
}

pub(super) fn rows(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    position: usize,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let Kind::Text(label) = &parameter(aggregate)?.kind else {
        return Err(PromqlError::Evaluation(format!("expected a label name in `count_values` at byte {position}")));
    };
    if label.is_empty() || label.len() > LABEL_BYTES_MAX {
        return Err(PromqlError::Evaluation(format!("invalid label name {label:?}")));
    }
    let label: Arc<str> = label.as_str().into();
    let rows = evaluator.rows(&aggregate.argument, grid)?;
    let mut positions: HashMap<LabelSet, usize> = HashMap::new();
    let mut results: Vec<Row> = Vec::new();
    for row in &rows {
        evaluator.meter.worked(grid.count)?;
        // Most series have few values, or one at a time.
        let mut held = evaluator.meter.borrow(Size::default())?;
        let mut known: HashMap<Identity, usize> = HashMap::new();
        for step in (0..grid.count).filter(|&step| !is_gap(row.values[step])) {
            let index = match known.get(&Identity::from_value(row.at(step))) {
                Some(&index) => index,
                None => {
                    let text = match row.at(step) {
                        SampleValue::Float(value) => number::plain(value),
                        SampleValue::Histogram(histogram) => histograms::text(histogram),
                    };
                    check_value(&label, text.len())?;
                    let labels = labels_with(&row.labels, &label, &text, &aggregate.grouping);
                    evaluator.meter.worked(size_of_labels(&labels) / 8)?;
                    held.grow(Size::from_bytes(POSITION_BYTES))?;
                    let index = positions.get(&labels).copied().unwrap_or(results.len());
                    if index == results.len() {
                        evaluator.meter.hold_size(Size { samples: grid.count, bytes: size_of_labels(&labels) })?;
                        positions.insert(labels.clone(), index);
                        results.push(Row::new(labels, false, vec![GAP; grid.count]));
                    }
                    known.insert(Identity::from_value(row.at(step)), index);
                    index
                }
            };
            let count = &mut results[index].values[step];
            *count = if is_gap(*count) { 1.0 } else { *count + 1.0 };
        }
    }
    evaluator.meter.release_size(Row::size_of_all(&rows))?;
    Ok(results)
}

fn labels_with(labels: &LabelSet, label: &Arc<str>, value: &str, grouping: &LabelChoice) -> LabelSet {
    if grouping.is_without {
        chosen(&with_label(labels, label, value), grouping)
    } else {
        with_label(&chosen(labels, grouping), label, value)
    }
}
