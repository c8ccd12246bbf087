//! Field names, and when a word is a field name rather than text.
//!
//! A bare name begins with a letter, `_`, `@` or `$`, continues with letters, digits and `_ . - / @ $`, and ends with a
//! letter, digit or `_`. So `10.0.0.7:8080`, `12:30:45` and `a->b` are text. `http://x`, `std::io` and `C:\x` are text
//! too, because the colon is followed by `//`, `:` or `\`. Any other key is written in quotes: `"my key":x`.
//!
//! `body.` before a name or a quoted text makes a path into the body: `body.user.id`, `body."my key"`.

use crate::aggregation;
use crate::error::SearchLangError;
use crate::limits::PIPE_ITEMS_MAX;
use crate::scanner::{Operator, Scanner, quote};
use model::limits::BODY_PATH_NAMES_MAX;
use model::{BodyPath, Field, RecordField, Signal};

/// A field's name and the operator after it.
pub(crate) struct FoundField {
    pub(crate) field: Field,
    pub(crate) link: Link,
    /// Where the name begins.
    pub(crate) start: usize,
}

/// The operator between a field and its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    /// `:`
    Colon,
    /// `=` and the other comparisons.
    Operator(Operator),
    /// `in`; the scanner is at the parenthesis after it.
    In,
}

/// Reads a field's name and its operator, or leaves the scanner unchanged if the input is text. Where columns are
/// allowed, `count()` is a name as well.
pub(crate) fn take(scanner: &mut Scanner<'_>, has_columns: bool) -> Result<Option<FoundField>, SearchLangError> {
    let start = scanner.at();
    let column = if has_columns { aggregation::take_column(scanner)? } else { None };
    let name = match column {
        Some(column) => Some(Name::Quoted(column.column_name())),
        None => name(scanner)?,
    };
    let link = if name.is_some() { behind_name(scanner, start)? } else { None };
    let (Some(name), Some(link)) = (name, link) else {
        scanner.return_to(start);
        return Ok(None);
    };
    let field = name.field(scanner.signal).ok_or_else(|| {
        let message = wording::search::body_path_too_long(BODY_PATH_NAMES_MAX);
        SearchLangError::new(start..scanner.at(), message)
    })?;
    Ok(Some(FoundField { field, link, start }))
}

/// Reads a field's name where nothing else is allowed; `None` leaves the scanner unchanged.
pub(crate) fn take_name(scanner: &mut Scanner<'_>) -> Result<Option<Field>, SearchLangError> {
    let start = scanner.at();
    let Some(name) = name(scanner)? else { return Ok(None) };
    let message = wording::search::body_path_too_long(BODY_PATH_NAMES_MAX);
    name.field(scanner.signal).ok_or_else(|| SearchLangError::new(start..scanner.at(), message)).map(Some)
}

/// Parses a text that is exactly one field name in query syntax.
pub fn parse_field(text: &str, signal: Signal) -> Result<Field, SearchLangError> {
    match &parse_fields(text, signal)?[..] {
        [field] => Ok(field.clone()),
        _ => Err(SearchLangError::new(0..text.len(), wording::search::single_field_expected())),
    }
}

/// Reads names of fields with commas between them.
pub fn parse_fields(text: &str, signal: Signal) -> Result<Vec<Field>, SearchLangError> {
    let mut scanner = Scanner::new(text, signal);
    let mut fields = Vec::new();
    loop {
        scanner.skip_white_space();
        let start = scanner.at();
        let Some(field) = take_name(&mut scanner)? else {
            let message = wording::search::field_name_expected();
            return Err(SearchLangError::new(start..text.len(), message));
        };
        fields.push(field);
        scanner.skip_white_space();
        match scanner.peek() {
            None => return Ok(fields),
            Some(',') if fields.len() < PIPE_ITEMS_MAX => scanner.advance(1),
            Some(',') => {
                let message = wording::search::too_many_fields(PIPE_ITEMS_MAX);
                return Err(SearchLangError::new(scanner.at()..text.len(), message));
            }
            Some(_) => {
                let message = wording::search::comma_expected();
                return Err(SearchLangError::new(scanner.at()..text.len(), message));
            }
        }
    }
}

/// A name as it is written.
enum Name<'a> {
    Bare(&'a str),
    Quoted(String),
    /// After `body.`.
    QuotedPath(String),
}

impl Name<'_> {
    /// `None` for a path of too many names.
    fn field(self, signal: Signal) -> Option<Field> {
        match self {
            Name::Bare(name) => named(name, signal),
            Name::Quoted(key) => Some(Field::Attribute(key.into())),
            Name::QuotedPath(path) => BodyPath::new(path).map(Field::BodyPath),
        }
    }
}

fn name<'a>(scanner: &mut Scanner<'a>) -> Result<Option<Name<'a>>, SearchLangError> {
    if scanner.peek() == Some('"') {
        return scanner.quoted().map(|key| Some(Name::Quoted(key)));
    }
    if scanner.rest().starts_with("body.\"") {
        scanner.advance("body.".len());
        return scanner.quoted().map(|path| Some(Name::QuotedPath(path)));
    }
    let name = bare_name(scanner.rest());
    scanner.advance(name.map_or(0, str::len));
    Ok(name.map(Name::Bare))
}

/// The field of a bare name; `None` for a path of too many names.
fn named(name: &str, signal: Signal) -> Option<Field> {
    let of_record = RecordField::from_signal(signal).iter().find(|field| field.name() == name);
    Some(match (name, signal) {
        ("time", _) => Field::Time,
        ("service", _) => Field::Service,
        ("level", _) => Field::Level,
        ("trace_id", _) => Field::TraceId,
        ("span_id", _) => Field::SpanId,
        ("scope_name", _) => Field::ScopeName,
        ("body", Signal::Logs) => Field::Body,
        ("event_name", Signal::Logs) => Field::EventName,
        _ => match (of_record, name.strip_prefix("body.")) {
            (Some(field), _) => Field::Record(*field),
            (None, Some(path)) if signal == Signal::Logs => Field::BodyPath(BodyPath::new(path)?),
            (None, _) => Field::Attribute(name.into()),
        },
    })
}

/// The name of a field as it is written in a query.
pub fn spell_field(field: &Field, signal: Signal) -> String {
    let name = field.column_name();
    match field {
        Field::Attribute(key) | Field::Scoped(_, key) => {
            let is_bare = bare_name(key) == Some(key) && matches!(named(key, signal), Some(Field::Attribute(_)));
            if is_bare { name } else { quote(key) }
        }
        Field::BodyPath(path) if bare_name(&name) != Some(&name) => format!("body.{}", quote(path.as_str())),
        Field::Time
        | Field::Body
        | Field::Service
        | Field::Level
        | Field::TraceId
        | Field::SpanId
        | Field::EventName
        | Field::ScopeName
        | Field::Record(_)
        | Field::BodyPath(_) => name,
    }
}

fn bare_name(text: &str) -> Option<&str> {
    let name = &text[..text.find(|next| !is_name_character(next)).unwrap_or(text.len())];
    let begins = name.starts_with(|first: char| first.is_alphabetic() || matches!(first, '_' | '@' | '$'));
    let ends = name.ends_with(|last: char| last.is_alphanumeric() || last == '_');
    (begins && ends).then_some(name)
}

/// Whether an unquoted field name may contain the character.
fn is_name_character(next: char) -> bool {
    next.is_alphanumeric() || matches!(next, '_' | '.' | '-' | '/' | '@' | '$')
}

/// Reads what links a field to its value; `None` when the name before was text.
fn behind_name(scanner: &mut Scanner<'_>, start: usize) -> Result<Option<Link>, SearchLangError> {
    if let Some(behind) = scanner.rest().strip_prefix(':') {
        if behind.starts_with("//") || behind.starts_with([':', '\\']) {
            return Ok(None);
        }
        scanner.advance(1);
        return Ok(Some(Link::Colon));
    }
    let name_end = scanner.at();
    scanner.skip_white_space();
    let is_spaced = scanner.at() > name_end;
    if is_spaced && matches!(scanner.peek_bare(), "in" | "IN") {
        let word = scanner.at();
        scanner.advance("in".len());
        scanner.skip_white_space();
        if scanner.peek() == Some('(') {
            return Ok(Some(Link::In));
        }
        scanner.return_to(word);
    }
    let run = scanner.peek_operator_run();
    if !is_spaced && matches!(run, "=~" | "!~") {
        let span = scanner.at()..scanner.at() + run.len();
        let field = scanner.since(start);
        let negation = if run == "!~" { "NOT " } else { "" };
        let message = wording::search::unknown_operator(run, format!("{negation}{field}:/a.*b/"));
        return Err(SearchLangError::new(span, message).suggest(format!("{negation}{field}:/a.*b/")));
    }
    // `a <b>` is text; `a < 5` and `a >=5` are comparisons.
    let is_tag = is_spaced && run == "<" && scanner.rest()[run.len()..].starts_with(|next: char| !next.is_whitespace());
    Ok(if is_tag { None } else { scanner.operator() }.map(Link::Operator))
}
