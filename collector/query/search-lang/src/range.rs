//! `field:[a TO b]`, `{a TO b}` and their mixtures: a square bracket includes its end, a curly one excludes it. Between
//! two IP addresses it is a range of addresses.

use crate::error::SearchLangError;
use crate::ip;
use crate::scanner::{Scanner, Word, quote};
use crate::value;
use model::{Comparison, Field, Filter, Literal, Present, RangeEnd, RecordField};

/// Reads a range; the scanner is at its opening bracket. `*` as an end leaves that side open.
pub(crate) fn range(scanner: &mut Scanner<'_>, field: &Field, present: Present) -> Result<Filter, SearchLangError> {
    let start = scanner.at();
    let lower = if scanner.take("[") { Comparison::GreaterOrEqual } else { Comparison::Greater };
    scanner.return_to(start);
    scanner.advance(1);
    let from = end(scanner, start)?;
    scanner.skip_white_space();
    if !scanner.take("TO") {
        return Err(unreadable(scanner, start));
    }
    let to = end(scanner, start)?;
    scanner.skip_white_space();
    let upper = match (scanner.take("]"), scanner.take("}")) {
        (true, _) => Comparison::LessOrEqual,
        (_, true) => Comparison::Less,
        _ => return Err(unreadable(scanner, start)),
    };
    let sides = ip::Sides { from: &from, to: &to, lower, upper };
    if let Some(filter) = ip::between(field, &sides, start..scanner.at())? {
        return Ok(filter);
    }
    match (bound_filter(field, present, &from, lower)?, bound_filter(field, present, &to, upper)?) {
        (None, None) => Ok(Filter::Exists(field.clone())),
        (Some(only), None) | (None, Some(only)) => Ok(only),
        (Some(from), Some(to)) if is_text(&from) != is_text(&to) => {
            let message = wording::search::range_of_number_and_text();
            Err(SearchLangError::new(start..scanner.at(), message))
        }
        (Some(from), Some(to)) => Ok(join_ends(field, [from, to])),
    }
}

/// Joins the comparisons with both ends. Where a field can hold a list, one element has to pass both.
fn join_ends(field: &Field, comparisons: [Filter; 2]) -> Filter {
    let may_be_list = matches!(
        field,
        Field::Body
            | Field::BodyPath(_)
            | Field::Attribute(_)
            | Field::Scoped(..)
            | Field::Record(RecordField::Message)
    );
    if may_be_list
        && let [Some(from), Some(to)] = comparisons.each_ref().map(range_end)
        && matches!(from.literal, Literal::Amount(_)) == matches!(to.literal, Literal::Amount(_))
    {
        return Filter::Range { field: field.clone(), ends: Box::new([from, to]) };
    }
    Filter::And(comparisons.into())
}

fn range_end(filter: &Filter) -> Option<RangeEnd> {
    let Filter::Compare { comparison, literal, .. } = filter else { return None };
    Some(RangeEnd { comparison: *comparison, literal: literal.clone() })
}

/// Builds the comparison for one end of a range. An open end needs none.
fn bound_filter(
    field: &Field,
    present: Present,
    word: &Word,
    comparison: Comparison,
) -> Result<Option<Filter>, SearchLangError> {
    if word.is_everything() { Ok(None) } else { value::compare(field, comparison, word, present).map(Some) }
}

fn end(scanner: &mut Scanner<'_>, start: usize) -> Result<Word, SearchLangError> {
    scanner.skip_white_space();
    let word = scanner.range_end()?;
    if word.span.is_empty() { Err(unreadable(scanner, start)) } else { Ok(word) }
}

fn is_text(filter: &Filter) -> bool {
    matches!(filter, Filter::Compare { literal: Literal::Text(_), .. })
}

fn unreadable(scanner: &Scanner<'_>, start: usize) -> SearchLangError {
    let span = start..scanner.span_here().end.max(start + 1);
    let message = wording::search::invalid_range();
    SearchLangError::new(span, message).suggest(quote(scanner.since(start).trim_end()))
}
