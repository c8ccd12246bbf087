//! `sort` and its like. Only an instant query has an order: the result of a range query is ordered by labels.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::functions::labels::text;
use crate::plan::Node;
use crate::rows::{Grid, Row};
use std::cmp::Ordering;

/// By value; NaN comes last in both directions, and histograms are left out.
pub(crate) fn by_value(
    evaluator: &Evaluator<'_>,
    arguments: &[Node],
    position: usize,
    grid: Grid,
    is_descending: bool,
) -> Result<Vec<Row>, PromqlError> {
    let (mut rows, _) = evaluator.float_rows(&arguments[0], grid)?;
    if !has_order(evaluator, position) {
        return Ok(rows);
    }
    rows.sort_by(|left, right| {
        let one = left.values[0];
        let right = right.values[0];
        match (one.is_nan(), right.is_nan()) {
            (false, false) if is_descending => right.partial_cmp(&one).unwrap_or(Ordering::Equal),
            (false, false) => one.partial_cmp(&right).unwrap_or(Ordering::Equal),
            (left, right) => left.cmp(&right),
        }
    });
    Ok(rows)
}

/// By the labels that are named, then by all of them; `node9` comes before `node10`.
pub(crate) fn by_label(
    evaluator: &Evaluator<'_>,
    arguments: &[Node],
    position: usize,
    grid: Grid,
    is_descending: bool,
) -> Result<Vec<Row>, PromqlError> {
    let names: Vec<&str> = (1..arguments.len()).map(|index| text(arguments, index)).collect::<Result<_, _>>()?;
    let mut rows = evaluator.rows(&arguments[0], grid)?;
    if !has_order(evaluator, position) {
        return Ok(rows);
    }
    let directed = |order: Ordering| if is_descending { order.reverse() } else { order };
    rows.sort_by(|left, right| directed(left.labels.cmp(&right.labels)));
    // One stable pass for each name, the last first.
    for name in names.iter().rev() {
        basics::try_sort_by(&mut rows, |left, right| {
            let one = left.labels.get(name);
            let right = right.labels.get(name);
            evaluator.meter.worked(1 + (one.len() + right.len()) / 8).map(|()| directed(natural(one, right)))
        })?;
    }
    Ok(rows)
}

/// False, with a warning, in a range query.
fn has_order(evaluator: &Evaluator<'_>, position: usize) -> bool {
    if evaluator.whole.count != 1 {
        let text = "sort is ineffective for range queries since results are always ordered by labels";
        evaluator.notes.warn(position, text);
    }
    evaluator.whole.count == 1
}

/// Numbers inside of texts count as numbers.
fn natural(left: &str, right: &str) -> Ordering {
    let mut one = left;
    let mut right = right;
    loop {
        let (first, rest) = part(one);
        let (second, others) = part(right);
        if first.is_empty() || second.is_empty() {
            return first.len().cmp(&second.len());
        }
        let order = if first.as_bytes()[0].is_ascii_digit() && second.as_bytes()[0].is_ascii_digit() {
            let first = first.trim_start_matches('0');
            let second = second.trim_start_matches('0');
            first.len().cmp(&second.len()).then(first.cmp(second))
        } else {
            first.cmp(second)
        };
        if order.is_ne() {
            return order;
        }
        one = rest;
        right = others;
    }
}

/// The digits at the beginning of a text, or everything before the first one.
fn part(text: &str) -> (&str, &str) {
    let is_number = text.starts_with(|next: char| next.is_ascii_digit());
    text.split_at(text.find(|next: char| next.is_ascii_digit() != is_number).unwrap_or(text.len()))
}
