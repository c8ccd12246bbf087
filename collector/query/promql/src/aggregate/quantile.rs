//! `quantile`.

use super::{grouped, parameter};
use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::meter::Size;
use crate::notes::remarks::Remark;
use crate::number;
use crate::plan::Aggregate;
use crate::quantile::{from_sorted, order};
use crate::rows::{GAP, Grid, Numbers, Row, is_gap, size_of_labels};

pub(super) fn rows(evaluator: &Evaluator<'_>, aggregate: &Aggregate, grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let parameter = parameter(aggregate)?;
    let shares = evaluator.numbers(parameter, grid)?;
    warn_of_shares(evaluator, &shares, grid, parameter.position);
    let (rows, had_histograms) = evaluator.float_rows(&aggregate.argument, grid)?;
    if had_histograms {
        evaluator.notes.remarks(aggregate.argument.position, None).add(Remark::IgnoredInGroup("quantile"));
    }
    let mut results = Vec::new();
    let mut sorted = Vec::new();
    for (labels, members) in grouped(&evaluator.meter, &rows, &aggregate.grouping)?.groups {
        evaluator.meter.hold_size(Size { samples: grid.count, bytes: size_of_labels(&labels) })?;
        let mut values = Vec::with_capacity(grid.count);
        #[expect(clippy::needless_range_loop, reason = "the step selects a value of each member")]
        for step in 0..grid.count {
            evaluator.meter.worked(members.len())?;
            sorted.clear();
            sorted.extend(members.iter().map(|&index| rows[index].values[step]).filter(|value| !is_gap(*value)));
            sorted.sort_unstable_by(|left, right| order(*left, *right));
            values.push(if sorted.is_empty() { GAP } else { from_sorted(shares.at(step), &sorted) });
        }
        let loses_name = members.iter().any(|&index| rows[index].loses_name);
        results.push(Row::new(labels, loses_name, values));
    }
    evaluator.meter.release_size(Row::size_of_all(&rows))?;
    Ok(results)
}

/// Shares are from 0 to 1; others have no useful answer.
pub(crate) fn warn_of_shares(evaluator: &Evaluator<'_>, shares: &Numbers, grid: Grid, position: usize) {
    let steps = match shares {
        Numbers::Same(_) => 1,
        Numbers::Each(_) => grid.count,
    };
    let all = (0..steps).map(|step| shares.at(step));
    let no_number = all.clone().find(|share| share.is_nan());
    let most = all.clone().filter(|share| *share > 1.0).reduce(f64::max);
    let least = all.filter(|share| *share < 0.0).reduce(f64::min);
    for share in [no_number, most, least].into_iter().flatten() {
        let text = format!("quantile value should be between 0 and 1, got {}", number::short(share));
        evaluator.notes.warn(position, text);
    }
}
