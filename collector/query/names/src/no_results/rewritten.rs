//! Guesses what a condition without matches meant, without reading any record.

use super::{BEGINNING, Near, about, filter_field, with};
use model::{BodyPath, Comparison, Field, Filter, Level, Literal, Term, TextTarget};

/// All guesses for a condition.
pub(super) fn all(parts: &[Filter], index: usize) -> impl Iterator<Item = Near> {
    let rules = [as_level, as_field_of_body, by_another_name, as_plain_text, as_part_of_a_word];
    rules.into_iter().filter_map(move |rule| rule(parts, index)).collect::<Vec<_>>().into_iter()
}

/// `error` is a word to find, and more often a level.
fn as_level(parts: &[Filter], index: usize) -> Option<Near> {
    let Filter::Text { target: TextTarget::Anywhere, term } = parts.get(index)? else { return None };
    let level = Level::parse(&term.text)?;
    let filter = Filter::Equals { field: Field::Level, value: level.name().into() };
    let found = format!("level:{level}").into();
    Some(Near { condition: index, asked: term.text.clone(), found, filter: with(parts, index, Some(filter)) })
}

/// `status:503` of messages that are JSON or logfmt.
fn as_field_of_body(parts: &[Filter], index: usize) -> Option<Near> {
    let condition = parts.get(index)?;
    let Some(Field::Attribute(key)) = filter_field(condition) else { return None };
    let field = Field::BodyPath(BodyPath::new(key.clone())?);
    let filter = with(parts, index, Some(about(condition, &field)));
    Some(Near { condition: index, asked: key.clone(), found: field.column_name().into(), filter })
}

/// `Pool.java:55` was copied from a message, and reads as a field and its value.
fn as_plain_text(parts: &[Filter], index: usize) -> Option<Near> {
    let condition = parts.get(index)?;
    let key = match filter_field(condition)? {
        Field::Attribute(key) => key,
        _ => return None,
    };
    let text = match condition {
        Filter::Text { term, .. } if !term.is_open_start && !term.is_open_end => format!("{key}:{}", term.text),
        Filter::Equals { value, .. } => format!("{key}={value}"),
        Filter::Compare { comparison: Comparison::Greater, literal: Literal::Text(text), .. } => {
            format!("{key}>{text}")
        }
        _ => return None,
    };
    let term = Term { text: text.as_str().into(), is_open_start: false, is_open_end: false };
    let filter = with(parts, index, Some(Filter::Text { target: TextTarget::Anywhere, term }));
    Some(Near { condition: index, asked: text.as_str().into(), found: format!("{text:?}").into(), filter })
}

/// `exception` is not a word of `IllegalStateException`, but `*exception*` finds it.
fn as_part_of_a_word(parts: &[Filter], index: usize) -> Option<Near> {
    let mut filter = parts.get(index)?.clone();
    let (Filter::Text { term, .. } | Filter::Exact { term, .. }) = &mut filter else { return None };
    if term.is_open_start && term.is_open_end || term.text.chars().count() < BEGINNING {
        return None;
    }
    term.is_open_start = true;
    term.is_open_end = true;
    let asked = term.text.clone();
    let found = format!("*{}*", term.text).into();
    Some(Near { condition: index, asked, found, filter: with(parts, index, Some(filter)) })
}

/// What other tools call the fields that every record has.
const OTHER_NAMES: [(&str, Field); 9] = [
    ("message", Field::Body),
    ("msg", Field::Body),
    ("text", Field::Body),
    ("log", Field::Body),
    ("severity", Field::Level),
    ("loglevel", Field::Level),
    ("app", Field::Service),
    ("logger", Field::ScopeName),
    ("traceid", Field::TraceId),
];

fn by_another_name(parts: &[Filter], index: usize) -> Option<Near> {
    let condition = parts.get(index)?;
    let Some(Field::Attribute(key)) = filter_field(condition) else { return None };
    let (_, field) = OTHER_NAMES.iter().find(|(name, _)| key.eq_ignore_ascii_case(name))?;
    let filter = with(parts, index, Some(about(condition, field)));
    Some(Near { condition: index, asked: key.clone(), found: field.column_name().into(), filter })
}
