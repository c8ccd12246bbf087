//! What a value means for each kind of field.

use crate::error::SearchLangError;
use crate::field::spell_field;
use crate::ip;
use crate::nearest::nearest;
use crate::scanner::{Quotes, Word, quote};
use crate::time::{Span, parse_span};
use model::limits::WILDCARD_STARS_MAX;
use model::{
    Amount, AmountKind, Comparison, Field, Filter, Level, Literal, Present, RecordField, Signal, Term, TextTarget,
    Wildcard,
};
use wording::Wording;

/// `field:value`.
pub(crate) fn has(field: &Field, word: &Word, present: Present) -> Result<Filter, SearchLangError> {
    if word.is_everything() {
        return Ok(Filter::Exists(field.clone()));
    }
    if is_time(field) {
        return at_time(field, word, present);
    }
    if !word.has_star() && word.quotes != Quotes::Single {
        match field {
            Field::Level => {
                if let Some(level) = level_named(word)? {
                    return Ok(level);
                }
            }
            Field::TraceId => return id(field, word, 32, present.signal),
            Field::SpanId | Field::Record(RecordField::ParentSpanId) => return id(field, word, 16, present.signal),
            Field::Record(RecordField::Kind) => return one_of_few(field, &KINDS, word),
            Field::Record(RecordField::Status) => return one_of_few(field, &STATUSES, word),
            Field::Record(_) => {}
            Field::Time
            | Field::Body
            | Field::Service
            | Field::EventName
            | Field::ScopeName
            | Field::Attribute(_)
            | Field::Scoped(..)
            | Field::BodyPath(_) => {
                if let Some(range) = ip::network(word)? {
                    return Ok(Filter::InIpRange { field: field.clone(), range });
                }
            }
        }
    }
    text(TextTarget::Field(field.clone()), word)
}

/// A text search: a term, a case-sensitive term, or pieces with stars between them.
pub(crate) fn text(target: TextTarget, word: &Word) -> Result<Filter, SearchLangError> {
    if word.text.is_empty() {
        return Err(SearchLangError::new(word.span.clone(), wording::search::empty_quotes()));
    }
    let is_open_start = word.is_open_start;
    let is_open_end = word.is_open_end;
    if word.has_inner_star() {
        let pieces: Vec<Box<str>> =
            word.text.split('*').filter(|piece| !piece.is_empty()).map(|piece| piece.into()).collect();
        if pieces.len() > WILDCARD_STARS_MAX + 1 {
            let message = wording::search::too_many_wildcards(WILDCARD_STARS_MAX);
            return Err(SearchLangError::new(word.span.clone(), message));
        }
        return Ok(Filter::Wildcard { target, wildcard: Wildcard { pieces, is_open_start, is_open_end } });
    }
    let term = Term { text: word.text.as_str().into(), is_open_start, is_open_end };
    Ok(match word.quotes {
        Quotes::Single => Filter::Exact { target, term },
        Quotes::None | Quotes::Double => Filter::Text { target, term },
    })
}

/// `field=value`.
pub(crate) fn is(field: &Field, word: &Word, present: Present) -> Result<Filter, SearchLangError> {
    if is_time(field) {
        return at_time(field, word, present);
    }
    Ok(Filter::Equals { field: field.clone(), value: whole(field, word, present)? })
}

/// What a whole value is compared with.
pub(crate) fn whole(field: &Field, word: &Word, present: Present) -> Result<Box<str>, SearchLangError> {
    refuse_stars(word, wording::search::wildcard_in_exact_value)?;
    match field {
        Field::Time | Field::Record(RecordField::ObservedTime) => Err(time_needs_comparison(word, present)),
        Field::Level => Ok(level_name(word)?.unwrap_or(&word.text).into()),
        Field::TraceId => id_digits(field, word, 32, present.signal),
        Field::SpanId | Field::Record(RecordField::ParentSpanId) => id_digits(field, word, 16, present.signal),
        Field::Record(RecordField::Kind) => name_of_few(&KINDS, word),
        Field::Record(RecordField::Status) => name_of_few(&STATUSES, word),
        Field::Body
        | Field::Service
        | Field::EventName
        | Field::ScopeName
        | Field::Record(_)
        | Field::Attribute(_)
        | Field::Scoped(..)
        | Field::BodyPath(_) => Ok(word.text.as_str().into()),
    }
}

/// `field>value` and the other comparisons.
pub(crate) fn compare(
    field: &Field,
    comparison: Comparison,
    word: &Word,
    present: Present,
) -> Result<Filter, SearchLangError> {
    refuse_stars(word, wording::search::wildcard_in_comparison)?;
    let literal = match field {
        Field::Time | Field::Record(RecordField::ObservedTime) => {
            let span = parse_span(&word.text, present).ok_or_else(|| no_time(word))?;
            return Ok(compare_time(field, comparison, span));
        }
        Field::Level => Literal::Level(Level::parse(&word.text).ok_or_else(|| no_level(word))?),
        Field::Record(RecordField::Duration) => Literal::Amount(duration(word)?),
        Field::Body
        | Field::Service
        | Field::TraceId
        | Field::SpanId
        | Field::EventName
        | Field::ScopeName
        | Field::Record(_)
        | Field::Attribute(_)
        | Field::Scoped(..)
        | Field::BodyPath(_)
            if word.is_quoted() =>
        {
            Literal::Text(word.text.as_str().into())
        }
        Field::Body
        | Field::Service
        | Field::TraceId
        | Field::SpanId
        | Field::EventName
        | Field::ScopeName
        | Field::Record(_)
        | Field::Attribute(_)
        | Field::Scoped(..)
        | Field::BodyPath(_) => {
            let literal = Literal::number(&word.text).or_else(|| Amount::parse(&word.text).map(Literal::Amount));
            if literal.is_none()
                && let Some(meant) = unit_meant(&word.text)
            {
                let message = wording::search::unknown_unit();
                return Err(SearchLangError::new(word.span.clone(), message).suggest(meant));
            }
            literal.unwrap_or_else(|| Literal::Text(word.text.as_str().into()))
        }
    };
    Ok(Filter::Compare { field: field.clone(), comparison, literal })
}

/// What a span's duration is compared with.
fn duration(word: &Word) -> Result<Amount, SearchLangError> {
    if let Some(amount) = Amount::parse(&word.text).filter(|amount| amount.kind == AmountKind::Duration) {
        return Ok(amount);
    }
    let message = wording::search::duration_without_unit();
    let error = SearchLangError::new(word.span.clone(), message);
    let meant = unit_meant(&word.text).or_else(|| Literal::number(&word.text).map(|_| format!("{}ms", word.text)));
    Err(match meant {
        Some(meant) => error.suggest(meant),
        None => error,
    })
}

/// The values that a span field allows, and the text for its errors.
struct Few {
    names: &'static [&'static str],
    message: fn() -> Wording,
}

const KINDS: Few = Few {
    names: &["internal", "server", "client", "producer", "consumer"],
    message: wording::search::unknown_span_kind,
};
const STATUSES: Few = Few { names: &["ok", "error"], message: wording::search::unknown_span_status };

fn one_of_few(field: &Field, few: &Few, word: &Word) -> Result<Filter, SearchLangError> {
    Ok(Filter::Equals { field: field.clone(), value: name_of_few(few, word)? })
}

fn name_of_few(few: &Few, word: &Word) -> Result<Box<str>, SearchLangError> {
    if let Some(name) = few.names.iter().find(|name| name.eq_ignore_ascii_case(&word.text)) {
        return Ok((*name).into());
    }
    let error = SearchLangError::new(word.span.clone(), (few.message)());
    Err(match nearest(&word.text, few.names) {
        Some(name) => error.suggest(name),
        None => error,
    })
}

/// Other spellings of units, each with the correct one.
const OTHER_UNITS: [(&str, &str); 15] = [
    ("sec", "s"),
    ("secs", "s"),
    ("S", "s"),
    ("mins", "m"),
    ("hr", "h"),
    ("hrs", "h"),
    ("H", "h"),
    ("k", "kB"),
    ("K", "KiB"),
    ("M", "MB"),
    ("G", "GB"),
    ("kb", "kB"),
    ("mb", "MB"),
    ("gb", "GB"),
    ("tb", "TB"),
];

/// Corrects a number that has one of these spellings.
fn unit_meant(text: &str) -> Option<String> {
    let unit = text.trim_start_matches(|next: char| next.is_ascii_digit() || next == '.');
    let number = text.strip_suffix(unit).filter(|number| Literal::number(number).is_some())?;
    let (_, meant) = OTHER_UNITS.iter().find(|(other, _)| *other == unit)?;
    Some(format!("{number}{meant}"))
}

fn is_time(field: &Field) -> bool {
    matches!(field, Field::Time | Field::Record(RecordField::ObservedTime))
}

/// A written time covers a span, which is included or excluded whole: `time<=2026-11-24` includes all of that day.
fn compare_time(field: &Field, comparison: Comparison, span: Span) -> Filter {
    let (comparison, time) = match comparison {
        Comparison::LessOrEqual if !span.is_moment() => (Comparison::Less, span.end),
        Comparison::Greater if !span.is_moment() => (Comparison::GreaterOrEqual, span.end),
        Comparison::Less | Comparison::LessOrEqual | Comparison::Greater | Comparison::GreaterOrEqual => {
            (comparison, span.start)
        }
    };
    Filter::Compare { field: field.clone(), comparison, literal: Literal::Time(time) }
}

/// `time:2026-11-24T10:30:00.123Z`: a time that was copied from a result finds its records.
fn at_time(field: &Field, word: &Word, present: Present) -> Result<Filter, SearchLangError> {
    if word.has_star() {
        return Err(no_time(word));
    }
    let span = parse_span(&word.text, present).ok_or_else(|| no_time(word))?;
    let is_distance =
        span.is_moment() && !word.text.contains(':') && !word.text.bytes().all(|byte| byte.is_ascii_digit());
    if is_distance {
        return Err(time_needs_comparison(word, present));
    }
    let from = compare_time(field, Comparison::GreaterOrEqual, span);
    let to = compare_time(field, Comparison::LessOrEqual, span);
    Ok(Filter::And(vec![from, to]))
}

fn refuse_stars(word: &Word, message: fn() -> Wording) -> Result<(), SearchLangError> {
    if !word.has_star() {
        return Ok(());
    }
    let start = if word.is_open_start { "*" } else { "" };
    let end = if word.is_open_end { "*" } else { "" };
    let text = format!("{start}{}{end}", word.text);
    Err(SearchLangError::new(word.span.clone(), message()).suggest(quote(&text)))
}

/// A level by any of its names. `None` for a quoted text, which may be a severity text of the sender's own.
fn level_named(word: &Word) -> Result<Option<Filter>, SearchLangError> {
    Ok(level_name(word)?.map(|name| Filter::Equals { field: Field::Level, value: name.into() }))
}

fn level_name(word: &Word) -> Result<Option<&'static str>, SearchLangError> {
    match Level::parse(&word.text) {
        Some(level) => Ok(Some(level.name())),
        None if word.is_quoted() && !word.text.is_empty() => Ok(None),
        None => Err(no_level(word)),
    }
}

fn no_level(word: &Word) -> SearchLangError {
    let names: Vec<&str> = Level::ALL.iter().map(|level| level.name()).collect();
    let message = wording::search::unknown_level(names.join(", "));
    let error = SearchLangError::new(word.span.clone(), message);
    match nearest(&word.text, &names) {
        Some(name) => error.suggest(name),
        None => error,
    }
}

fn no_time(word: &Word) -> SearchLangError {
    let message = wording::search::invalid_time();
    SearchLangError::new(word.span.clone(), message)
}

fn time_needs_comparison(word: &Word, present: Present) -> SearchLangError {
    if parse_span(&word.text, present).is_none() {
        return no_time(word);
    }
    let message = wording::search::time_without_comparison(&word.text);
    SearchLangError::new(word.span.clone(), message)
}

/// An id is matched whole, in upper or lower case.
fn id(field: &Field, word: &Word, digits: usize, signal: Signal) -> Result<Filter, SearchLangError> {
    Ok(Filter::Equals { field: field.clone(), value: id_digits(field, word, digits, signal)? })
}

fn id_digits(field: &Field, word: &Word, digits: usize, signal: Signal) -> Result<Box<str>, SearchLangError> {
    let is_id = word.text.len() == digits && word.text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id {
        return Ok(word.text.to_ascii_lowercase().into());
    }
    let name = spell_field(field, signal);
    let message = wording::search::invalid_id(name, digits);
    let error = SearchLangError::new(word.span.clone(), message);
    let is_beginning = word.text.len() < digits && word.text.bytes().all(|byte| byte.is_ascii_hexdigit());
    Err(if is_beginning && !word.text.is_empty() { error.suggest(format!("{}*", word.text)) } else { error })
}
