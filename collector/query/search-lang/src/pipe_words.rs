//! The small parts that pipes are made of: words, names, counts, lists.

use crate::aggregation;
use crate::error::SearchLangError;
use crate::field;
use crate::limits::PIPE_ITEMS_MAX;
use crate::scanner::{Scanner, quote};
use model::Field;
use std::ops::Range;
use wording::Wording;

/// Reads a run of ASCII letters, digits and `_`; empty if there is none.
pub(crate) fn word<'a>(scanner: &mut Scanner<'a>) -> &'a str {
    let word = peek_word(scanner);
    scanner.advance(word.len());
    word
}

fn peek_word<'a>(scanner: &Scanner<'a>) -> &'a str {
    let rest = scanner.rest();
    let length = rest.find(|next: char| !next.is_ascii_alphanumeric() && next != '_').unwrap_or(rest.len());
    &rest[..length]
}

/// Skips white space, and then the keyword if it follows as a whole word.
pub(crate) fn take_keyword(scanner: &mut Scanner<'_>, keyword: &str) -> bool {
    scanner.skip_white_space();
    let is_there = begins_with_keyword(scanner.rest(), keyword);
    if is_there {
        scanner.advance(keyword.len());
    }
    is_there
}

/// True if a text begins with the keyword as a whole word.
pub(crate) fn begins_with_keyword(text: &str, keyword: &str) -> bool {
    text.strip_prefix(keyword).is_some_and(|behind| behind.is_empty() || behind.starts_with(is_behind_keyword))
}

/// `by.x` and `by-x` are names.
fn is_behind_keyword(next: char) -> bool {
    next.is_whitespace() || matches!(next, ',' | '|' | '(' | ')' | '"' | '/')
}

/// Skips white space, and then the character if it follows.
pub(crate) fn take(scanner: &mut Scanner<'_>, mark: &str) -> bool {
    scanner.skip_white_space();
    scanner.take(mark)
}

/// Reads `as` and a column's name, if they follow. Any field name is also a valid column name.
pub(crate) fn column_name(scanner: &mut Scanner<'_>) -> Result<Option<Box<str>>, SearchLangError> {
    if !take_keyword(scanner, "as") {
        return Ok(None);
    }
    scanner.skip_white_space();
    let start = scanner.at();
    match name(scanner, wording::pipe::column_name_missing())? {
        Field::Attribute(name) if !name.is_empty() => Ok(Some(name)),
        _ => {
            let message = wording::pipe::column_named_like_field();
            Err(SearchLangError::new(start..scanner.at(), message).suggest(quote(scanner.since(start))))
        }
    }
}

/// Reads a field's name, or that of a figure's column as it is printed.
pub(crate) fn name(scanner: &mut Scanner<'_>, what: Wording) -> Result<Field, SearchLangError> {
    scanner.skip_white_space();
    let start = scanner.at();
    if let Some(column) = aggregation::take_column(scanner)? {
        return Ok(column);
    }
    match field::take_name(scanner)? {
        Some(field) => Ok(field),
        None => {
            scanner.return_to(start);
            Err(missing(scanner, what))
        }
    }
}

/// Reads a whole number up to `limit`; `None` if no digit follows.
pub(crate) fn count(scanner: &mut Scanner<'_>, limit: u32, what: Wording) -> Result<Option<u32>, SearchLangError> {
    scanner.skip_white_space();
    let start = scanner.at();
    let word = word(scanner);
    if !word.starts_with(|first: char| first.is_ascii_digit()) {
        scanner.return_to(start);
        return Ok(None);
    }
    match word.parse::<u32>() {
        Ok(number) if (1..=limit).contains(&number) => Ok(Some(number)),
        _ => {
            let error = SearchLangError::new(start..scanner.at(), wording::pipe::invalid_count(limit, what));
            let is_above = word.bytes().all(|byte| byte.is_ascii_digit()) && word.bytes().any(|byte| byte != b'0');
            Err(if is_above { error.suggest(limit.to_string()) } else { error })
        }
    }
}

/// Reads items with commas between them; at least one.
pub(crate) fn list<T>(
    scanner: &mut Scanner<'_>,
    mut item: impl FnMut(&mut Scanner<'_>) -> Result<T, SearchLangError>,
) -> Result<Vec<T>, SearchLangError> {
    let mut items = Vec::new();
    loop {
        scanner.skip_white_space();
        if items.len() == PIPE_ITEMS_MAX {
            let message = wording::pipe::too_many_items(PIPE_ITEMS_MAX);
            return Err(SearchLangError::new(span_of_next(scanner), message));
        }
        items.push(item(scanner)?);
        if !take(scanner, ",") {
            return Ok(items);
        }
    }
}

/// The error of finding something else here than `what`.
pub(crate) fn missing(scanner: &Scanner<'_>, what: Wording) -> SearchLangError {
    SearchLangError::new(span_of_next(scanner), what)
}

/// The span up to the next white space; the last character at the end.
pub(crate) fn span_of_next(scanner: &Scanner<'_>) -> Range<usize> {
    let here = scanner.span_here();
    let length = scanner.rest().find(|next: char| next.is_whitespace() || matches!(next, ',' | '|' | '(' | ')'));
    match length.unwrap_or(scanner.rest().len()) {
        0 => here,
        length => scanner.at()..scanner.at() + length,
    }
}
