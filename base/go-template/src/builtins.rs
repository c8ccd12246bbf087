//! The functions that are built into Go's templates. `and` and `or` evaluate lazily, so they are in `execute`.

use super::buffer::TextBuffer;
use super::printf;
use super::runtime::Runtime;
use super::value::Value;
use crate::error::RunError;
use std::cmp::Ordering;

pub(super) const NAMES: &[&str] = &[
    "and", "call", "eq", "ge", "gt", "html", "index", "js", "le", "len", "lt", "ne", "not", "or", "print", "printf",
    "println", "slice", "urlquery",
];

pub(super) fn call(
    name: &str,
    arguments: &[Value],
    runtime: &dyn Runtime,
    bytes_max: usize,
) -> Result<Value, RunError> {
    let print = || printf::print(arguments, bytes_max);
    Ok(match (name, arguments) {
        ("not", [value]) => Value::Bool(!value.is_true()),
        ("eq", [first, others @ ..]) if !others.is_empty() => {
            let decisive = others.iter().map(|other| is_equal(first, other)).find(|result| *result != Ok(false));
            Value::Bool(decisive.unwrap_or(Ok(false))?)
        }
        ("ne", [left, right]) => Value::Bool(!is_equal(left, right)?),
        ("lt", [left, right]) => Value::Bool(is_less(left, right)?),
        ("le", [left, right]) => Value::Bool(is_at_most(left, right)?),
        // As in Go, NaN is greater than every number.
        ("gt", [left, right]) => Value::Bool(!is_at_most(left, right)?),
        ("ge", [left, right]) => Value::Bool(!is_less(left, right)?),
        ("len", [value]) => {
            let length =
                value.length().ok_or_else(|| RunError::Invalid(format!("len of type {}", value.type_name())))?;
            Value::Int(i64::try_from(length).unwrap_or(i64::MAX))
        }
        ("index", [value, keys @ ..]) => {
            keys.iter().try_fold(value.clone(), |value, key| index(&value, key, runtime))?
        }
        ("slice", [value, bounds @ ..]) => slice(value, bounds)?,
        ("call", [value, ..]) => return Err(RunError::Invalid(format!("non-function of type {}", value.type_name()))),
        ("print", _) => Value::text(&print()?),
        ("println", _) => Value::text(&printf::println(arguments, bytes_max)?),
        ("printf", [format, values @ ..]) => Value::text(&printf::printf(format.as_text()?, values, bytes_max)?),
        ("html", _) => Value::text(&escaped(&print()?, bytes_max, html)?),
        ("js", _) => Value::text(&escaped(&print()?, bytes_max, javascript)?),
        ("urlquery", _) => Value::text(&url_query(&print()?, bytes_max)?),
        _ => return Err(wrong_count(name, arguments)),
    })
}

/// Evaluates `le`, which is false for unordered values.
fn is_at_most(left: &Value, right: &Value) -> Result<bool, RunError> {
    Ok(order(left, right)?.is_some_and(Ordering::is_le))
}

/// Evaluates `lt`, which is false for unordered values.
fn is_less(left: &Value, right: &Value) -> Result<bool, RunError> {
    Ok(order(left, right)? == Some(Ordering::Less))
}

/// Returns the error for a call with too few or too many arguments.
pub fn wrong_count(name: &str, arguments: &[Value]) -> RunError {
    RunError::Invalid(format!("wrong number of args for {name}: got {}", arguments.len()))
}

fn incompatible(value: &Value, other: &Value) -> RunError {
    RunError::Invalid(format!("incompatible types for comparison: {} and {}", value.type_name(), other.type_name()))
}

fn is_equal(value: &Value, other: &Value) -> Result<bool, RunError> {
    match (value, other) {
        (Value::Nil, _) | (_, Value::Nil) => Ok(value == other),
        _ if value.type_name() != other.type_name() => Err(incompatible(value, other)),
        (Value::Struct(record), _) if record.type_name.starts_with('*') => Ok(value == other),
        (Value::Labels(_) | Value::Map(_) | Value::List(_) | Value::Struct(_), _) => {
            Err(RunError::Invalid(format!("non-comparable type {}", value.type_name())))
        }
        _ => Ok(value == other),
    }
}

fn order(value: &Value, other: &Value) -> Result<Option<Ordering>, RunError> {
    match (value, other) {
        (Value::Int(left), Value::Int(right)) | (Value::Duration(left), Value::Duration(right)) => {
            Ok(Some(left.cmp(right)))
        }
        (Value::Float(left), Value::Float(right)) => Ok(left.partial_cmp(right)),
        (Value::Text(left), Value::Text(right)) => Ok(Some(left.cmp(right))),
        _ if value.type_name() == other.type_name() => Err(RunError::Invalid("invalid type for comparison".to_owned())),
        _ => Err(incompatible(value, other)),
    }
}

/// An index below `end`.
fn position(index: &Value, end: usize) -> Result<usize, RunError> {
    let Value::Int(index) = index else {
        return Err(RunError::Invalid(format!("cannot index with type {}", index.type_name())));
    };
    usize::try_from(*index)
        .ok()
        .filter(|index| *index < end)
        .ok_or_else(|| RunError::Invalid(format!("index out of range: {index}")))
}

fn index(value: &Value, key: &Value, runtime: &dyn Runtime) -> Result<Value, RunError> {
    match value {
        Value::Labels(_) | Value::Map(_) => Ok(runtime.field(value, key.as_text()?).unwrap_or(Value::Nil)),
        Value::List(items) => Ok(items[position(key, items.len())?].clone()),
        Value::Text(text) => Ok(Value::Int(text.as_bytes()[position(key, text.len())?].into())),
        _ => Err(RunError::Invalid(format!("can't index item of type {}", value.type_name()))),
    }
}

fn slice(value: &Value, bounds: &[Value]) -> Result<Value, RunError> {
    let length = value.length().unwrap_or(0);
    let bounds = bounds.iter().map(|bound| position(bound, length + 1)).collect::<Result<Vec<_>, _>>()?;
    if !bounds.is_sorted() {
        return Err(RunError::Invalid(format!("invalid slice indexes: {bounds:?}")));
    }
    let range = bounds.first().copied().unwrap_or(0)..bounds.get(1).copied().unwrap_or(length);
    match value {
        Value::Text(text) if bounds.len() <= 2 => Ok(Value::text(&String::from_utf8_lossy(&text.as_bytes()[range]))),
        Value::List(items) if bounds.len() <= 3 => Ok(Value::List(items[range].into())),
        _ => Err(RunError::Invalid(format!(
            "can't slice item of type {} with {} indexes",
            value.type_name(),
            bounds.len()
        ))),
    }
}

fn escaped(text: &str, bytes_max: usize, escape: fn(char) -> Option<String>) -> Result<String, RunError> {
    let mut out = TextBuffer::new(bytes_max);
    for letter in text.chars() {
        out.append(&escape(letter).unwrap_or_else(|| letter.to_string()))?;
    }
    Ok(out.text)
}

fn html(letter: char) -> Option<String> {
    let entities = [('"', "&#34;"), ('\'', "&#39;"), ('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('\0', "\u{fffd}")];
    entities.iter().find(|(special, _)| *special == letter).map(|(_, entity)| (*entity).to_owned())
}

fn javascript(letter: char) -> Option<String> {
    match letter {
        '\\' | '\'' | '"' => Some(format!("\\{letter}")),
        _ if "<>&=".contains(letter) || !printf::is_printable(letter) => Some(format!("\\u{:04X}", u32::from(letter))),
        _ => None,
    }
}

/// Escapes a text for the query of a URL.
pub fn url_query(text: &str, bytes_max: usize) -> Result<String, RunError> {
    escaped(text, bytes_max, |letter| match letter {
        ' ' => Some("+".to_owned()),
        _ if letter.is_ascii_alphanumeric() || "-_.~".contains(letter) => None,
        _ => Some(letter.to_string().bytes().map(|byte| format!("%{byte:02X}")).collect()),
    })
}

/// Puts the first letter of each word in upper case, as Go's `strings.Title` does.
pub fn title(text: &str) -> String {
    let mut is_start = true;
    text.chars()
        .map(|letter: char| {
            let mut upper = letter.to_uppercase();
            let changed = if is_start && upper.len() == 1 { upper.next().unwrap_or(letter) } else { letter };
            is_start =
                letter.is_whitespace() || (letter.is_ascii() && !letter.is_ascii_alphanumeric() && letter != '_');
            changed
        })
        .collect()
}
