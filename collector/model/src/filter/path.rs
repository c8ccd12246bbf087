//! Paths into maps and lists: `context.user.id`, `items.0.sku`, `items.sku`.
//!
//! What a path names in a map: the entries whose key is the whole path. Otherwise the path is split in two at a
//! dot, longest first half first. A split succeeds when an entry whose key is that half is a map or list in
//! which the other half names something. If a key is repeated, each of its entries counts.
//!
//! What it names in a list: if its first name is a whole number, the element at that index, counted from 0, and what
//! the rest names in it. Otherwise everything that the path names in any element that is a map or list.
//!
//! An attribute is looked up by its whole key first, in the record, its scope and its resource. A path is tried in the
//! same order when none of them has that key. It has at most [`BODY_PATH_NAMES_MAX`] names.

use crate::limits::BODY_PATH_NAMES_MAX;
use crate::stream::Attributes;
use crate::value::Value;

/// What a path names in a value; nothing unless it is a map or list.
pub fn values_at<'v>(value: &'v Value, path: &str) -> Vec<&'v Value> {
    match value {
        Value::Map(entries) => at_key_or_path(entries, path),
        Value::Array(values) => {
            let (first, rest) = path.split_once('.').map_or((path, None), |(first, rest)| (first, Some(rest)));
            match (position(first), rest) {
                (Some(index), None) => values.get(index).into_iter().collect(),
                (Some(index), Some(rest)) => values.get(index).map(|value| values_at(value, rest)).unwrap_or_default(),
                (None, _) => values.iter().flat_map(|value| values_at(value, path)).collect(),
            }
        }
        Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => {
            Vec::new()
        }
    }
}

/// What a path names within the maps and lists of attributes that have no key like it.
pub fn in_entries<'v>(entries: &'v Attributes, path: &str) -> Vec<&'v Value> {
    if !entries.iter().any(|(_, value)| matches!(value, Value::Map(_) | Value::Array(_))) {
        return Vec::new();
    }
    for (first, second) in halves(path) {
        let outer = entries.iter().filter(|(key, _)| **key == *first);
        let values: Vec<&Value> = outer.flat_map(|(_, value)| values_at(value, second)).collect();
        if !values.is_empty() {
            return values;
        }
    }
    Vec::new()
}

/// The values of the entries with this key or, without any, those at this path.
pub fn at_key_or_path<'v>(entries: &'v Attributes, key: &str) -> Vec<&'v Value> {
    let values: Vec<_> = entries.iter().filter(|(name, _)| **name == *key).map(|(_, value)| value).collect();
    if values.is_empty() { in_entries(entries, key) } else { values }
}

/// The ways to split a path in two, the longest first half first; none for a path of too many names.
pub fn halves(path: &str) -> impl Iterator<Item = (&str, &str)> {
    let is_path = path.split('.').count() <= BODY_PATH_NAMES_MAX;
    let searched = if is_path { path } else { "" };
    let dots = searched.rmatch_indices('.');
    dots.filter_map(|(dot, _)| Some((path.get(..dot)?, path.get(dot + 1..)?)))
}

/// A whole number without leading zeros.
fn position(name: &str) -> Option<usize> {
    let is_number = name.bytes().all(|byte| byte.is_ascii_digit()) && (name == "0" || !name.starts_with('0'));
    if is_number { name.parse().ok() } else { None }
}

#[cfg(test)]
mod tests;
