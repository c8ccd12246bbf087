//! Filters on records. Every query language compiles to these, and every store evaluates them.
//!
//! Their semantics:
//! - A *text* is searched after NFC and simple case folding. A *word character* is a letter, mark or number outside
//!   Han, Kana and Hangul; all else ends a run, and each Han, Kana or Hangul character is a word by itself.
//! - A [`Term`] matches where its characters appear and no run of word characters that begins or ends the term
//!   continues beyond it; `is_open_start` / `is_open_end` drop that condition at that side. White space in a term
//!   matches any run of white space.
//! - [`TextTarget::Anywhere`] is the body and every string in the record's own attributes; strings inside arrays and
//!   maps count, map keys do not. A body that is an array or map is searched string by string alike. A term without
//!   stars that is a number also finds an attribute that equals it, inside arrays and maps too.
//! - A field that a record lacks matches nothing; [`Filter::Not`] of that matches.
//! - An attribute is looked up in the record, then its scope, then its resource; the first that has the key is used. If
//!   it has the key several times, one matching value is enough.
//! - If none of them has the key, a key with dots is a path into a map or list: see [`path`].
//! - [`Filter::Text`], [`Filter::Exact`], [`Filter::Wildcard`] and [`Filter::Regex`] look for something in a text. In
//!   an array or map it is looked for in every string at any depth, in a number or bool in its text form; bytes and
//!   values that were sent empty hold no text. A term without stars, exact or not, also matches a number that equals
//!   it.
//!
//! Operators with longer rules have a file each: [`wildcard`], [`ip_range`], [`body_path`], [`path`].

pub(crate) mod body_path;
pub(crate) mod ip_range;
pub mod path;
pub(crate) mod wildcard;

use crate::amount::Amount;
use crate::signal::Signal;
use basics::Timestamp;
use body_path::BodyPath;
use ip_range::IpRange;
use wildcard::Wildcard;

/// A condition on one record.
#[derive(Debug, Clone, PartialEq)]
pub enum Filter {
    /// Matches every record.
    All,
    /// Matches where all match; empty = every record.
    And(Vec<Filter>),
    /// Matches where any matches; empty = no record.
    Or(Vec<Filter>),
    /// Matches where the inner one does not.
    Not(Box<Filter>),
    /// A term in a text. On a field that holds a number or bool, see [`Filter::Text`]'s rule in the language page:
    /// the term matches the value's text, or equals it as a number.
    Text {
        /// Where to look.
        target: TextTarget,
        /// What to look for.
        term: Term,
    },
    /// A term, compared without case folding: text and term are compared after NFC. All else is as in [`Filter::Text`].
    Exact {
        /// Where to look.
        target: TextTarget,
        /// What to look for.
        term: Term,
    },
    /// Pieces of a text with anything but white space between them.
    Wildcard {
        /// Where to look.
        target: TextTarget,
        /// What to look for.
        wildcard: Wildcard,
    },
    /// A regular expression in the syntax of Rust's `regex`, anywhere in a text as it was sent: nothing is folded or
    /// composed. At most [`REGEX_BYTES_MAX`](crate::limits::REGEX_BYTES_MAX) long.
    Regex {
        /// Where to look.
        target: TextTarget,
        /// The regular expression.
        regex: Box<str>,
    },
    /// The field's whole value is this text, compared exactly; a number or bool is compared by value. An array also
    /// matches if a string, number or bool in it does; so it is with [`Filter::Compare`].
    Equals {
        /// The field.
        field: Field,
        /// The whole value.
        value: Box<str>,
    },
    /// The field's whole value is one of these, each as in [`Filter::Equals`]; none = no record.
    OneOf {
        /// The field.
        field: Field,
        /// The values; at most [`LIST_VALUES_MAX`](crate::limits::LIST_VALUES_MAX).
        values: Vec<Box<str>>,
    },
    /// The field's whole value is an IP address in this range. In an array or map every string at any depth is checked.
    /// In [`Field::Body`] stand-alone addresses in the text count; see [`ip_range`].
    InIpRange {
        /// The field.
        field: Field,
        /// The addresses.
        range: IpRange,
    },
    /// The record has the field.
    Exists(Field),
    /// The field's value has this relation to the literal.
    Compare {
        /// The field.
        field: Field,
        /// The relation: value `comparison` literal.
        comparison: Comparison,
        /// The right-hand side.
        literal: Literal,
    },
    /// One value of the field passes both comparisons. Two of [`Filter::Compare`] would also match an array that has one
    /// element for each.
    Range {
        /// The field.
        field: Field,
        /// The lower and the upper end. Both are numbers, amounts or texts.
        ends: Box<[RangeEnd; 2]>,
    },
}

/// One end of a [`Filter::Range`].
#[derive(Debug, Clone, PartialEq)]
pub struct RangeEnd {
    /// The relation: value `comparison` literal.
    pub comparison: Comparison,
    /// The right-hand side.
    pub literal: Literal,
}

impl RangeEnd {
    /// The comparison of a field with this end alone.
    pub fn to_filter(&self, field: &Field) -> Filter {
        Filter::Compare { field: field.clone(), comparison: self.comparison, literal: self.literal.clone() }
    }
}

/// Where a term is looked for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum TextTarget {
    /// The body and every string of the record's own attributes.
    Anywhere,
    /// One field.
    Field(Field),
    /// One field as the single text that [`Value::plain_text`](crate::Value::plain_text) prints: an array or map is
    /// searched with its keys and punctuation, not string by string.
    Printed(Field),
}

/// A field that a query can name.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Field {
    /// The record's time.
    Time,
    /// The body.
    Body,
    /// The resource's `service.name`.
    Service,
    /// The severity. As text it is the level's name or the severity text; it compares as a level.
    Level,
    /// The trace id as 32 lower-case hex digits.
    TraceId,
    /// The span id as 16 lower-case hex digits.
    SpanId,
    /// The event name.
    EventName,
    /// The name of the instrumentation scope.
    ScopeName,
    /// One of the less common fields of records.
    Record(RecordField),
    /// An attribute by its key as sent, or a path into one.
    Attribute(Box<str>),
    /// Like [`Field::Attribute`], on one level only. TraceQL names such fields; our own language does not.
    Scoped(AttributeScope, Box<str>),
    /// A field within a structured body; its value is matched like an attribute's.
    BodyPath(BodyPath),
}

impl Filter {
    /// Whether each field that the filter reads passes a test. `None` stands for a term that is searched anywhere.
    pub fn reads_only(&self, test: &dyn Fn(Option<&Field>) -> bool) -> bool {
        match self {
            Filter::All => true,
            Filter::And(parts) | Filter::Or(parts) => parts.iter().all(|part| part.reads_only(test)),
            Filter::Not(inner) => inner.reads_only(test),
            Filter::Text { target, .. }
            | Filter::Exact { target, .. }
            | Filter::Wildcard { target, .. }
            | Filter::Regex { target, .. } => match target {
                TextTarget::Anywhere => test(None),
                TextTarget::Field(field) | TextTarget::Printed(field) => test(Some(field)),
            },
            Filter::Equals { field, .. }
            | Filter::OneOf { field, .. }
            | Filter::InIpRange { field, .. }
            | Filter::Exists(field)
            | Filter::Compare { field, .. }
            | Filter::Range { field, .. } => test(Some(field)),
        }
    }

    /// The field of which the filter requires two values, although a record has one: `service` in `service=a service=b`.
    pub fn conflicting_field(&self) -> Option<&Field> {
        let Filter::And(parts) = self else { return None };
        let mut required: Vec<(&Field, &str)> = Vec::new();
        for part in parts {
            if let Some(field) = part.conflicting_field() {
                return Some(field);
            }
            let Filter::Equals { field, value } = part else { continue };
            let has_one_value = match field {
                // Any other value is a severity text, which a record has beside its level.
                Field::Level => crate::Level::ALL.iter().any(|level| level.name() == &**value),
                _ => matches!(field, Field::Service | Field::Record(RecordField::Kind | RecordField::Status)),
            };
            if !has_one_value {
                continue;
            }
            match required.iter().find(|(known, _)| *known == field) {
                Some((_, known)) if *known != &**value => return Some(field),
                Some(_) => {}
                None => required.push((field, value)),
            }
        }
        None
    }
}

impl Field {
    /// The name of a column of its values.
    pub fn column_name(&self) -> String {
        match self {
            Field::Time => "time".to_owned(),
            Field::Body => "body".to_owned(),
            Field::Service => "service".to_owned(),
            Field::Level => "level".to_owned(),
            Field::TraceId => "trace_id".to_owned(),
            Field::SpanId => "span_id".to_owned(),
            Field::EventName => "event_name".to_owned(),
            Field::ScopeName => "scope_name".to_owned(),
            Field::Record(field) => field.name().to_owned(),
            Field::Attribute(key) | Field::Scoped(_, key) => key.to_string(),
            Field::BodyPath(path) => format!("body.{}", path.as_str()),
        }
    }
}

/// A level of attributes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AttributeScope {
    /// Those of the record itself.
    Record,
    /// Those of its instrumentation scope.
    Instrumentation,
    /// Those of its resource.
    Resource,
}

impl AttributeScope {
    /// The values of a key on this level, or else those at that path.
    pub fn values<'r>(self, record: &'r crate::Record, key: &str) -> Vec<&'r crate::Value> {
        match self {
            AttributeScope::Record => path::at_key_or_path(&record.attributes, key),
            AttributeScope::Instrumentation | AttributeScope::Resource => self.in_stream(&record.stream, key),
        }
    }

    /// Like [`AttributeScope::values`], for the levels that a stream has.
    pub fn in_stream<'s>(self, stream: &'s crate::Stream, key: &str) -> Vec<&'s crate::Value> {
        match self {
            AttributeScope::Record => Vec::new(),
            AttributeScope::Instrumentation => path::at_key_or_path(&stream.scope, key),
            AttributeScope::Resource => path::at_key_or_path(&stream.resource, key),
        }
    }
}

/// Further fields of a record: those that are seldom queried, and those that only spans have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RecordField {
    /// What a log record says; see [`Record::message`](crate::Record::message). An attribute `message` is a further value.
    Message,
    /// The severity as a number from 1 to 24.
    SeverityNumber,
    /// The severity as its sender wrote it.
    SeverityText,
    /// When the record was observed: a text that is compared as a time.
    ObservedTime,
    /// The flags, where any is set.
    Flags,
    /// How many attributes its sender left out, if any.
    DroppedAttributes,
    /// The version of the instrumentation scope.
    ScopeVersion,
    /// The position of the record in the order of arrival.
    Sequence,
    /// The name of a span, which is its body.
    Name,
    /// How long a span took: a text that is an amount with a unit.
    Duration,
    /// A span's role in a call.
    Kind,
    /// How a span ended, if that was set.
    Status,
    /// The id of the span that a span is part of.
    ParentSpanId,
}

impl RecordField {
    /// The fields that the records of a signal have.
    pub fn from_signal(signal: Signal) -> &'static [RecordField] {
        match signal {
            Signal::Logs => &[
                RecordField::Message,
                RecordField::SeverityNumber,
                RecordField::SeverityText,
                RecordField::ObservedTime,
                RecordField::Flags,
                RecordField::DroppedAttributes,
                RecordField::ScopeVersion,
                RecordField::Sequence,
            ],
            Signal::Spans => &[
                RecordField::Name,
                RecordField::Duration,
                RecordField::Kind,
                RecordField::Status,
                RecordField::ParentSpanId,
                RecordField::Flags,
                RecordField::DroppedAttributes,
                RecordField::ScopeVersion,
                RecordField::Sequence,
            ],
        }
    }

    /// The name that answers show and queries use.
    pub fn name(self) -> &'static str {
        match self {
            RecordField::Message => "message",
            RecordField::SeverityNumber => "severity_number",
            RecordField::SeverityText => "severity_text",
            RecordField::ObservedTime => "observed_time",
            RecordField::Flags => "flags",
            RecordField::DroppedAttributes => "dropped_attributes_count",
            RecordField::ScopeVersion => "scope_version",
            RecordField::Sequence => "sequence",
            RecordField::Name => "name",
            RecordField::Duration => "duration",
            RecordField::Kind => "kind",
            RecordField::Status => "status",
            RecordField::ParentSpanId => "parent_span_id",
        }
    }
}

/// Words to find in a text.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Term {
    /// The characters as written; folding is the matcher's work. Never empty.
    pub text: Box<str>,
    /// `*x`: a run of word characters may continue before the term.
    pub is_open_start: bool,
    /// `x*`: a run of word characters may continue after the term.
    pub is_open_end: bool,
}

/// A relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Comparison {
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
}

/// The right-hand side of a comparison.
#[derive(Debug, Clone, PartialEq)]
pub enum Literal {
    /// Compares with integers and doubles by value, and with strings that are a number in full.
    Number(f64),
    /// As [`Literal::Number`], exact beyond 2^53.
    Int(i64),
    /// Compares with strings by code point.
    Text(Box<str>),
    /// Compares with strings that are an amount of the same kind in full.
    Amount(Amount),
    /// Compares with [`Field::Time`] and [`RecordField::ObservedTime`].
    Time(Timestamp),
    /// Compares with [`Field::Level`].
    Level(crate::severity::Level),
}

impl Literal {
    /// Reads a text that is a number in full: digits with an optional sign, fraction and exponent (`5`, `-0.5`, `1e3`).
    ///
    /// Whole numbers of 64 bits stay exact. `None` for all else, for `inf` and `nan`, and for what overflows a double.
    pub fn number(text: &str) -> Option<Literal> {
        if !is_number(text.as_bytes()) {
            return None;
        }
        if let Ok(whole) = text.parse() {
            return Some(Literal::Int(whole));
        }
        text.parse().ok().filter(|number: &f64| number.is_finite()).map(Literal::Number)
    }
}

/// The language's own grammar: Rust's would accept `inf`, `nan`, `5.` and `.5`.
fn is_number(text: &[u8]) -> bool {
    let unsigned = text.strip_prefix(b"-").or_else(|| text.strip_prefix(b"+")).unwrap_or(text);
    let Some(mut rest) = behind_digits(unsigned) else { return false };
    if let Some(fraction) = rest.strip_prefix(b".") {
        match behind_digits(fraction) {
            Some(behind) => rest = behind,
            None => return false,
        }
    }
    match rest {
        [] => true,
        [b'e' | b'E', b'+' | b'-', digits @ ..] | [b'e' | b'E', digits @ ..] => behind_digits(digits) == Some(&[]),
        _ => false,
    }
}

/// The text after its leading digits; `None` without any.
fn behind_digits(text: &[u8]) -> Option<&[u8]> {
    let length = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if length > 0 { text.get(length..) } else { None }
}

#[cfg(test)]
mod tests;
