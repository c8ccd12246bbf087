//! Gives spans the names under which stores read their attributes, beside the names that were sent.

use crate::new_attributes::{self, NewAttribute, NewKey, NewValue};
use model::conventions::{self, HTTP_STATUS, MICROMETER_OUTCOME, MICROMETER_STATUS};
use model::{DecodedRecords, ValueKind};

/// Copies each renamed attribute that is a string, unless its span has the earlier name too.
pub(crate) fn add_earlier(batch: &mut DecodedRecords) {
    let rows = &batch.attributes;
    let earlier_keys: Vec<Option<&str>> =
        rows.keys.iter().map(|key| conventions::earlier_key(key.as_bytes())).collect();
    if earlier_keys.iter().all(Option::is_none) {
        return;
    }
    let key_at = |entry: usize| rows.keys.get(*rows.key.get(entry)? as usize).map(|key| &**key);
    let mut copies = Vec::new();
    for row in 0..batch.len() {
        let renamed = rows.entries(row).find_map(|entry| {
            let earlier = (*earlier_keys.get(*rows.key.get(entry)? as usize)?)?;
            (rows.kind.get(entry) == Some(&ValueKind::Str)).then_some((entry, earlier))
        });
        if let Some((entry, earlier)) = renamed
            && rows.entries(row).all(|other| key_at(other) != Some(earlier))
        {
            copies.push((row, earlier, Box::<str>::from(rows.text.get(entry))));
        }
    }
    let new = copies.iter().map(|(row, key, text)| NewAttribute::text(*row, NewKey::Own(key), text));
    new_attributes::insert(batch, &new.collect::<Vec<_>>());
}

/// Copies Micrometer's `status`, which no search can name: that word means the status of the span.
pub(crate) fn add_http_status(batch: &mut DecodedRecords) {
    let rows = &batch.attributes;
    if !rows.keys.iter().any(|key| **key == *MICROMETER_OUTCOME) {
        return;
    }
    let key_at = |entry: usize| rows.keys.get(*rows.key.get(entry)? as usize).map(|key| &**key);
    let mut copies = Vec::new();
    for row in 0..batch.len() {
        let find = |key: &str| rows.entries(row).find(|entry| key_at(*entry) == Some(key));
        let status = find(MICROMETER_STATUS).and_then(|entry| rows.text.get(entry).parse().ok());
        if let Some(status @ 100..600) = status
            && find(MICROMETER_OUTCOME).is_some()
            && HTTP_STATUS.into_iter().all(|key| find(key).is_none())
        {
            copies.push(NewAttribute { row, key: NewKey::Own(HTTP_STATUS[0]), value: NewValue::Int(status) });
        }
    }
    new_attributes::insert(batch, &copies);
}
