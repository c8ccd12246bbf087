//! What records have in common that others of their service do not: a version, a machine, a server that they call.

use model::{Record, Value};
use std::borrow::Borrow;

/// An attribute with one value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedValue {
    /// Its key.
    pub field: Box<str>,
    /// The value.
    pub value: Box<str>,
    /// How many have it, of the newest that were looked at.
    pub records: u64,
    /// How many were looked at.
    pub of: u64,
}

/// Records that are looked at on each side: the newest ones.
pub(crate) const SAMPLE_RECORDS: usize = 300;
/// Longer values, such as stack traces, say nothing at a glance.
const VALUE_BYTES_MAX: usize = 120;
/// The shares, in hundredths: of those that have the value, and of the others that have another one.
const HAVE_IT: usize = 95;
const HAVE_ANOTHER: usize = 30;
/// Most attributes that are named.
const SHARED_MAX: usize = 5;

/// The attributes for which nearly all of `those` share one value while many of the others have a different one. Values
/// that occur in `headline` are left out.
pub(crate) fn shared(those: &[Record], others: &[impl Borrow<Record>], headline: &str) -> Vec<SharedValue> {
    let Some(example) = those.first() else { return Vec::new() };
    let stream = &example.stream;
    let attributes = example.attributes.iter().chain(&stream.scope).chain(&stream.resource);
    let mut found: Vec<SharedValue> = Vec::new();
    for (key, value) in attributes.filter(|(key, _)| &**key != "service.name") {
        let Some(text) = value_text(value).filter(|text| !headline.contains(&**text)) else {
            continue;
        };
        if found.len() >= SHARED_MAX || found.iter().any(|known| known.field == *key) {
            continue;
        }
        let have_it = those.iter().filter(|record| record.attribute(key) == Some(value)).count();
        let other_values: Vec<&Value> = others.iter().filter_map(|record| record.borrow().attribute(key)).collect();
        let have_another = other_values.iter().filter(|other| **other != value).count();
        // Records that lack the attribute are not counted as different. Otherwise every attribute that only failures
        // have, such as an error type, would be named.
        if have_it * 100 >= those.len() * HAVE_IT
            && have_another > 0
            && have_another * 100 >= other_values.len() * HAVE_ANOTHER
        {
            let records = have_it as u64;
            let of = those.len() as u64;
            found.push(SharedValue { field: key.clone(), value: text, records, of });
        }
    }
    found
}

/// A value as it is shown and queried; `None` if it is unfit for that.
pub(crate) fn value_text(value: &Value) -> Option<Box<str>> {
    match value {
        Value::Str(text) if (1..=VALUE_BYTES_MAX).contains(&text.len()) => Some(text.clone()),
        Value::Int(number) => Some(number.to_string().into()),
        Value::Bool(is_true) => Some(is_true.to_string().into()),
        // A captured header is a list, nearly always of one text. A search for the text finds it.
        Value::Array(items) if items.len() == 1 => value_text(&items[0]),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
