//! `limitk` and `limit_ratio`: some series of each group, whatever their values are.

use super::{counts, grouped, parameter, whole};
use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::meter::Size;
use crate::number;
use crate::plan::Aggregate;
use crate::rows::{GAP, Grid, Row, is_gap};
use model::LabelSet;
use xxhash_rust::xxh64::xxh64;

/// The first series that have a value.
pub(super) fn first_rows(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let Some(counts) = counts(evaluator, aggregate, grid)? else { return Ok(Vec::new()) };
    let mut rows = evaluator.rows(&aggregate.argument, grid)?;
    for (_, members) in grouped(&evaluator.meter, &rows, &aggregate.grouping)?.groups {
        for step in 0..grid.count {
            evaluator.meter.worked(members.len())?;
            let count = whole(counts.at(step), members.len());
            let there = members.iter().filter(|&&index| !is_gap(rows[index].values[step]));
            let left_out: Vec<usize> = there.skip(count).copied().collect();
            for index in left_out {
                rows[index].values[step] = GAP;
            }
        }
    }
    without_empty(evaluator, rows)
}

/// Those series whose labels fall into a share of all hashes: the same ones at each step and in each query. A negative share is what a
/// positive one leaves over.
pub(super) fn share_of_rows(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let parameter = parameter(aggregate)?;
    let shares = evaluator.numbers(parameter, grid)?;
    for share in (0..grid.count).map(|step| shares.at(step)) {
        if share.is_nan() {
            return Err(PromqlError::Evaluation("Ratio value is NaN".to_owned()));
        }
        if share.abs() > 1.0 {
            let limit = number::short(share.signum());
            let share = number::short(share);
            let text = format!("ratio value should be between -1 and 1, got {share}, capping to {limit}");
            evaluator.notes.warn(parameter.position, text);
        }
    }
    let mut rows = evaluator.rows(&aggregate.argument, grid)?;
    for row in &mut rows {
        evaluator.meter.worked(grid.count)?;
        let position = position(&row.labels);
        for (step, value) in row.values.iter_mut().enumerate() {
            let share = shares.at(step).clamp(-1.0, 1.0);
            let is_in = if share >= 0.0 { position < share } else { position >= 1.0 + share };
            if !is_in {
                *value = GAP;
            }
        }
    }
    without_empty(evaluator, rows)
}

fn without_empty(evaluator: &Evaluator<'_>, mut rows: Vec<Row>) -> Result<Vec<Row>, PromqlError> {
    let mut gone = Size::default();
    rows.retain(|row| {
        let is_there = !row.is_empty();
        gone = if is_there { gone } else { gone + row.size() };
        is_there
    });
    evaluator.meter.release_size(gone)?;
    Ok(rows)
}

/// From 0 to 1, and the same as in Prometheus: the hash of all names and values, each after its length.
fn position(labels: &LabelSet) -> f64 {
    let mut bytes = Vec::new();
    for text in labels.iter().flat_map(|(name, value)| [name, value]) {
        match u8::try_from(text.len()) {
            Ok(length) if length < u8::MAX => bytes.push(length),
            _ => {
                bytes.push(u8::MAX);
                bytes.extend_from_slice(&text.len().to_le_bytes()[..3]);
            }
        }
        bytes.extend_from_slice(text.as_bytes());
    }
    #[expect(clippy::cast_precision_loss, reason = "a share needs no more digits")]
    let hash = xxh64(&bytes, 0) as f64;
    hash / 2f64.powi(64)
}
