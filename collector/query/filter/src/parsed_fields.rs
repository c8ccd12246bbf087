//! The fields that `parse json` and `parse logfmt` make of a text, in a query and in an ingestion rule.

use crate::body_path::{json_fields, logfmt_fields};
use crate::limits::PARSED_NAME_BYTES_MAX;
use model::limits::PARSED_FIELDS_MAX;
use model::{Attributes, Value};

/// A field for each value other than an object; nested ones are named by their path. `None` unless it is a map or a JSON object.
pub fn parse_json(value: Value) -> Option<Vec<(String, Value)>> {
    let object = if let Value::Str(text) = &value { json_fields(text)? } else { value };
    let Value::Map(entries) = object else { return None };
    let mut fields = Vec::new();
    flatten(entries, "", &mut fields);
    Some(distinct(fields))
}

/// A field for each key. `None` unless the text is logfmt.
pub fn parse_logfmt(text: &str) -> Option<Vec<(String, Value)>> {
    Some(distinct(logfmt_fields(text)?.into_iter().map(|(key, value)| (key.to_owned(), value))))
}

/// The first field with a name wins.
fn distinct(fields: impl IntoIterator<Item = (String, Value)>) -> Vec<(String, Value)> {
    let mut kept: Vec<(String, Value)> = Vec::new();
    for (name, value) in fields {
        if kept.len() < PARSED_FIELDS_MAX && kept.iter().all(|(known, _)| *known != name) {
            kept.push((name, value));
        }
    }
    kept
}

/// Lists the values other than objects: the object's own first, then nested ones, the longest key first, as paths into
/// bodies are read. Objects nest as deep as a body may.
fn flatten(entries: Attributes, before: &str, out: &mut Vec<(String, Value)>) {
    let mut nested: Vec<(Box<str>, Attributes)> = Vec::new();
    let mut seen: Vec<Box<str>> = Vec::new();
    for (key, value) in entries {
        // No more could be used anyway.
        let is_full = out.len() + nested.len() >= PARSED_FIELDS_MAX * 2;
        // A repeated object may have further members.
        let is_hidden = seen.contains(&key) && !matches!(&value, Value::Map(inner) if !inner.is_empty());
        if is_full || before.len() + key.len() > PARSED_NAME_BYTES_MAX || is_hidden {
            continue;
        }
        seen.push(key.clone());
        match value {
            Value::Map(inner) if !inner.is_empty() => nested.push((key, inner)),
            Value::Empty
            | Value::Str(_)
            | Value::Bool(_)
            | Value::Int(_)
            | Value::Double(_)
            | Value::Bytes(_)
            | Value::Array(_)
            | Value::Map(_) => out.push((format!("{before}{key}"), value)),
        }
    }
    nested.sort_by_key(|(key, _)| std::cmp::Reverse(key.len()));
    for (key, inner) in nested {
        flatten(inner, &format!("{before}{key}."), out);
    }
}
