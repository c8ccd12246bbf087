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
    place: usize,
    grid: Grid,
    is_descending: bool,
) -> Result<Vec<Row>, PromqlError> {
    let (mut rows, _) = evaluator.float_rows(&arguments[0], grid)?;
    if !has_order(evaluator, place) {
        return Ok(rows);
    }
    rows.sort_by(|one, other| {
        let (one, other) = (one.values[0], other.values[0]);
        match (one.is_nan(), other.is_nan()) {
            (false, false) if is_descending => other.partial_cmp(&one).unwrap_or(Ordering::Equal),
            (false, false) => one.partial_cmp(&other).unwrap_or(Ordering::Equal),
            (one, other) => one.cmp(&other),
        }
    });
    Ok(rows)
}

/// By the labels that are named, then by all of them; `node9` comes before `node10`.
pub(crate) fn by_label(
    evaluator: &Evaluator<'_>,
    arguments: &[Node],
    place: usize,
    grid: Grid,
    is_descending: bool,
) -> Result<Vec<Row>, PromqlError> {
    let names: Vec<&str> = (1..arguments.len()).map(|index| text(arguments, index)).collect::<Result<_, _>>()?;
    let mut rows = evaluator.rows(&arguments[0], grid)?;
    if !has_order(evaluator, place) {
        return Ok(rows);
    }
    let directed = |order: Ordering| if is_descending { order.reverse() } else { order };
    rows.sort_by(|one, other| directed(one.labels.cmp(&other.labels)));
    // One stable pass for each name, the last first.
    for name in names.iter().rev() {
        basics::try_sort_by(&mut rows, |one, other| {
            let (one, other) = (one.labels.get(name), other.labels.get(name));
            evaluator.meter.worked(1 + (one.len() + other.len()) / 8).map(|()| directed(natural(one, other)))
        })?;
    }
    Ok(rows)
}

/// False, with a warning, in a range query.
fn has_order(evaluator: &Evaluator<'_>, place: usize) -> bool {
    if evaluator.whole.count != 1 {
        let text = "sort is ineffective for range queries since results are always ordered by labels";
        evaluator.notes.warn(place, text);
    }
    evaluator.whole.count == 1
}

/// Numbers inside of texts count as numbers.
fn natural(one: &str, other: &str) -> Ordering {
    let (mut one, mut other) = (one, other);
    loop {
        let (first, rest) = part(one);
        let (second, others) = part(other);
        if first.is_empty() || second.is_empty() {
            return first.len().cmp(&second.len());
        }
        let is_number = |text: &str| text.as_bytes()[0].is_ascii_digit();
        let order = match is_number(first) && is_number(second) {
            true => {
                let (first, second) = (first.trim_start_matches('0'), second.trim_start_matches('0'));
                first.len().cmp(&second.len()).then(first.cmp(second))
            }
            false => first.cmp(second),
        };
        if order.is_ne() {
            return order;
        }
        (one, other) = (rest, others);
    }
}

/// The digits at the beginning of a text, or everything before the first one.
fn part(text: &str) -> (&str, &str) {
    let is_number = text.starts_with(|next: char| next.is_ascii_digit());
    text.split_at(text.find(|next: char| next.is_ascii_digit() != is_number).unwrap_or(text.len()))
}
