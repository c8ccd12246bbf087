//! Why a span failed, as far as the span itself says. Failures with different causes are different findings.
//!
//! Always true: a Java exception counts as its root cause, since each framework layer wraps it in a type of its own.
//!
//! Start at [`Cause`].

use insights::query_text::{equals, phrase};
use insights::{root_cause, short_type};
use model::{AddedAttribute, Record, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The attribute that classifies a failure without an exception event.
pub(crate) const ERROR_TYPE_KEY: &str = "error.type";
/// The status message of the queue-bridge's span for a message that its consumer never settled.
pub(crate) const LEASE_EXPIRED: &str = "its lease ended before it was settled";

/// Precedes the type of an exception in the text form of an event.
const TYPE_MEMBER: &str = r#""exception.type":""#;
const EVENT_TYPE_FIELD: &str = "events.attributes.exception.type";
const EVENT_STACK_FIELD: &str = "events.attributes.exception.stacktrace";
/// Most causes that a query names, since its length is limited.
const CONDITIONS_MAX: usize = 16;
/// The longest name of a type.
const TYPE_BYTES_MAX: usize = 200;
/// Most characters of a message in a headline.
const MESSAGE_CHARACTERS_MAX: usize = 140;
/// Types that only hold a text in Go, and OpenTelemetry's value for an unknown type. They say nothing in a headline.
const PLAIN_TYPES: [&str; 7] =
    ["errorString", "plainError", "wrapError", "wrapErrors", "joinError", "string", "_OTHER"];

/// Why a span failed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// The span does not say.
    Unknown,
    /// The type of its exception event.
    Exception(Box<str>),
    /// The type of the root cause in that event's stack trace.
    Wrapped(Box<str>),
    /// Its [`ERROR_TYPE_KEY`].
    ErrorType(Box<str>),
    /// The cause of a failed step within it. No search can select the span by that.
    InStep(Box<Cause>),
    /// The status that a call got.
    Status { field: &'static str, code: u16 },
    /// A consumer of the queue-bridge kept a message beyond its lease.
    LeaseExpired,
}

impl Cause {
    /// Reads the last exception in the text form of a list of events.
    pub(crate) fn from_events(events: &str) -> Option<Cause> {
        let mut event = events;
        if events.matches(TYPE_MEMBER).nth(1).is_some() {
            json::elements(events, &mut |element| {
                if element.contains(TYPE_MEMBER) {
                    event = element;
                }
            });
        }
        let (_, rest) = event.split_once(TYPE_MEMBER)?;
        let name = rest.split('"').next().filter(|name| (1..=TYPE_BYTES_MAX).contains(&name.len()))?;
        // The causes of a suppressed exception are indented, so they do not match.
        let root = event.split(r"\nCaused by: ").skip(1).last().and_then(leading_class);
        Some(match root {
            Some(root) if root != name => Cause::Wrapped(root.into()),
            // PHP's namespaces are the only escapes in real names.
            _ => Cause::Exception(name.replace(r"\\", r"\").into()),
        })
    }

    /// Reads a value of [`ERROR_TYPE_KEY`]. A number there only repeats the status code.
    pub(crate) fn from_error_type(value: Value) -> Option<Cause> {
        let Value::Str(name) = value else { return None };
        (name.len() <= TYPE_BYTES_MAX && name.contains(char::is_alphabetic)).then_some(Cause::ErrorType(name))
    }

    /// The type of its exception.
    pub(crate) fn exception(&self) -> Option<&str> {
        match self {
            Cause::Exception(name) | Cause::Wrapped(name) | Cause::ErrorType(name) => Some(name),
            Cause::InStep(inner) => inner.exception(),
            Cause::Unknown | Cause::Status { .. } | Cause::LeaseExpired => None,
        }
    }

    /// Identifies it, however a span reports it.
    pub(crate) fn key(&self) -> Box<str> {
        match self {
            // The JVM writes `Outer$Inner` where its agent writes `Outer.Inner`.
            Cause::Exception(name) | Cause::Wrapped(name) | Cause::ErrorType(name) => name.replace('$', ".").into(),
            Cause::InStep(inner) => inner.key(),
            Cause::Unknown => "".into(),
            Cause::Status { code, .. } => code.to_string().into(),
            Cause::LeaseExpired => LEASE_EXPIRED.into(),
        }
    }

    /// The search condition for the spans that have it.
    pub(crate) fn condition(&self) -> Option<String> {
        match self {
            Cause::Unknown | Cause::InStep(_) => None,
            Cause::Exception(name) => Some(equals(EVENT_TYPE_FIELD, name)),
            Cause::Wrapped(name) => Some(phrase(EVENT_STACK_FIELD, &format!("Caused by: {name}"))),
            Cause::ErrorType(name) => Some(equals(ERROR_TYPE_KEY, name)),
            Cause::Status { field, code } => Some(format!("{field}={code}")),
            Cause::LeaseExpired => Some(equals(AddedAttribute::StatusMessage.key(), LEASE_EXPIRED)),
        }
    }
}

/// Writes the search condition that tells failures with `causes` from those with `others`. It is empty if there is none.
pub(crate) fn cause_condition(causes: &BTreeSet<Cause>, others: &BTreeSet<Cause>) -> String {
    let are_searchable = causes.iter().all(|cause| cause.condition().is_some());
    let named = if are_searchable { causes } else { others };
    if named.len() > CONDITIONS_MAX {
        return String::new();
    }
    if !are_searchable {
        let excluded: Vec<String> =
            others.iter().filter_map(Cause::condition).map(|condition| format!("NOT {condition}")).collect();
        return excluded.join(" ");
    }
    let conditions: Vec<String> = causes.iter().filter_map(Cause::condition).collect();
    if conditions.len() > 1 { format!("({})", conditions.join(" OR ")) } else { conditions.concat() }
}

/// Returns the qualified Java class with which a text begins.
fn leading_class(text: &str) -> Option<&str> {
    let name = text.split(|character: char| !character.is_alphanumeric() && !"._$".contains(character)).next()?;
    (name.contains('.') && name.len() <= TYPE_BYTES_MAX).then_some(name)
}

/// Describes the exception that most of these spans or log records have, as `Type: message`. The message is that of the first.
pub(crate) fn common_error(records: &[Record]) -> Option<Box<str>> {
    let mut by_type: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (kind, message) in records.iter().filter_map(root_exception) {
        by_type.entry(kind).or_default().push(message);
    }
    let (kind, messages) = by_type.into_iter().find(|(_, messages)| messages.len() * 2 > records.len())?;
    // gRPC for Python begins with a line that says nothing.
    let details = messages[0].lines().find_map(|line| line.trim().strip_prefix("details = "));
    let message = details.map(|details| details.trim_matches('"')).or(messages[0].lines().next()).unwrap_or("").trim();
    // Go names its errors by their package, as in `pq.Error`.
    let kind =
        if short_type(kind) == "Error" { kind.rsplit(['*', '/']).next().unwrap_or(kind) } else { short_type(kind) };
    let text = match (PLAIN_TYPES.contains(&kind), message) {
        (true, "") => return None,
        (true, _) => message.to_owned(),
        (false, "") => kind.to_owned(),
        (false, _) => format!("{kind}: {message}"),
    };
    Some(shortened(&text))
}

/// Cuts a text to the length that a headline has room for.
pub(crate) fn shortened(text: &str) -> Box<str> {
    match text.char_indices().nth(MESSAGE_CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]).into(),
        None => text.into(),
    }
}

/// Returns the type and the message of the root cause of a record's exception.
fn root_exception(record: &Record) -> Option<(&str, &str)> {
    let attributes = exception_event(record).unwrap_or(&record.attributes);
    let Some(kind) = text_of(attributes, "exception.type") else {
        let kind = text_of(attributes, ERROR_TYPE_KEY).filter(|kind| kind.contains(char::is_alphabetic))?;
        return Some((kind, text_of(attributes, AddedAttribute::StatusMessage.key()).unwrap_or("")));
    };
    let stack = text_of(attributes, "exception.stacktrace").unwrap_or("");
    if let Some(root) = root_cause(stack) {
        return Some((root.kind, root.message));
    }
    // The SDK for JavaScript sends an error's code as its type, and that of a `DOMException` is a number.
    let kind = match stack.split_once(": ") {
        Some((class, _)) if kind.parse::<i64>().is_ok() && class.chars().all(char::is_alphanumeric) => class,
        Some(_) | None => kind,
    };
    Some((kind, text_of(attributes, "exception.message").unwrap_or("")))
}

/// Returns the attributes of a span's last exception event.
fn exception_event(record: &Record) -> Option<&[(Box<str>, Value)]> {
    let Value::Array(events) = record.attribute(AddedAttribute::Events.key())? else { return None };
    events.iter().rev().find_map(|event| {
        let Value::Map(fields) = event else { return None };
        let (_, Value::Map(attributes)) = fields.iter().find(|(key, _)| **key == *"attributes")? else { return None };
        text_of(attributes, "exception.type").map(|_| &attributes[..])
    })
}

/// Returns the text of an attribute, unless it is empty.
pub(crate) fn text_of<'a>(attributes: &'a [(Box<str>, Value)], wanted: &str) -> Option<&'a str> {
    match attributes.iter().find(|(key, _)| **key == *wanted) {
        Some((_, Value::Str(text))) if !text.is_empty() => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
