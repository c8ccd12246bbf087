//! Gives spans the earlier names of attributes that the conventions have renamed, beside the names that were sent.

use crate::new_attributes::{self, NewAttribute, NewKey};
use model::{DecodedRecords, ValueKind, conventions};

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
    let new = copies.iter().map(|(row, key, text)| NewAttribute { row: *row, key: NewKey::Own(key), text });
    new_attributes::insert(batch, &new.collect::<Vec<_>>());
}
