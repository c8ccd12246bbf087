//! Divides a large OTLP request in JSON into requests that a collector accepts. Each repeats the resource and scope of its records.

use super::members;
use serde_json::value::RawValue;

/// A request is divided into parts of about this length. One record is never divided.
const PART_BYTES: usize = 1024 * 1024;

/// Passes on the parts of a JSON value, or the value itself if it is short or cannot be divided. `keys` lead from it to the records.
pub(super) fn each_part(value: &RawValue, keys: &[&str], each: &mut dyn FnMut(&str)) {
    if value.get().len() <= PART_BYTES {
        return each(value.get());
    }
    match serde_json::from_str::<Vec<&RawValue>>(value.get()) {
        Ok(items) => divide_list(&items, keys, each),
        Err(_) => divide_object(value, keys, each),
    }
}

/// Groups short items, and divides each long one.
fn divide_list(items: &[&RawValue], keys: &[&str], each: &mut dyn FnMut(&str)) {
    let mut group: Vec<&str> = Vec::new();
    let mut group_bytes = 0;
    for item in items {
        let bytes = item.get().len();
        if group_bytes + bytes > PART_BYTES && !group.is_empty() {
            each(&format!("[{}]", group.join(",")));
            group.clear();
            group_bytes = 0;
        }
        if bytes > PART_BYTES {
            divide_object(item, keys, &mut |part| each(&format!("[{part}]")));
        } else {
            group.push(item.get());
            group_bytes += bytes + 1;
        }
    }
    if !group.is_empty() {
        each(&format!("[{}]", group.join(",")));
    }
}

/// Divides the member that leads to the records, and repeats the other members in each part.
fn divide_object(object: &RawValue, keys: &[&str], each: &mut dyn FnMut(&str)) {
    let mut others = members(object);
    let found = match keys {
        [] => None,
        // The member that is named after the type of a metric.
        ["*", next, ..] => {
            others.iter().find(|(_, value)| members(value).contains_key(*next)).map(|(key, _)| key.clone())
        }
        [key, ..] => Some((*key).to_owned()),
    };
    let Some((key, value)) = found.and_then(|key| others.remove_entry(&key)) else { return each(object.get()) };
    let mut start = "{".to_owned();
    for (other_key, other_value) in others {
        start.push_str(&format!("{}:{other_value},", serde_json::Value::from(other_key)));
    }
    start.push_str(&format!("{}:", serde_json::Value::from(key)));
    each_part(value, &keys[1..], &mut |part| each(&format!("{start}{part}}}")));
}

#[cfg(test)]
mod tests;
