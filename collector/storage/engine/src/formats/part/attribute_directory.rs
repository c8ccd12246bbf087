//! The attribute directory of a row group: which records have each attribute without a column.
//!
//! The keys of the list column tell the same, but a query would have to unpack them all. The directory has the form of a
//! [field directory](crate::formats::shred::FieldDirectory) that names no column.
//!
//! Always true: the runs of a listed key cover all records that have it. A key that is not listed may be anywhere.

use crate::formats::attributes::RestColumn;
use crate::formats::shred::{DirectoryWriter, LineField};
use crate::formats::text_numbers::TextNumbers;
use crate::limits::{DIRECTORY_RECORDS_PER_ENTRY_MAX, LISTED_KEY_BYTES_MAX, LOCATED_ATTRIBUTE_SHARE};

/// Encodes the directory of a row group with this many records; `None` if it needs none.
pub(super) fn encode(rest: &RestColumn<'_>, records: usize) -> Option<Vec<u8>> {
    if rest.len() * DIRECTORY_RECORDS_PER_ENTRY_MAX < records {
        return None;
    }
    let mut writer = DirectoryWriter::default();
    let mut numbers = TextNumbers::default();
    let mut keys: Vec<ListedKey> = Vec::new();
    let mut entry_keys = Vec::with_capacity(rest.len());
    for entry in 0..rest.len() {
        let key = rest.key(entry);
        let (number, is_new) = numbers.number(key.as_bytes());
        if is_new {
            let field = if key.len() <= LISTED_KEY_BYTES_MAX { writer.field(key, None) } else { None };
            keys.push(ListedKey { field, count: 0 });
        }
        keys[number as usize].count += 1;
        entry_keys.push(number);
    }
    // A frequent key gets one run over all records, which tells a query not to look for its records.
    let mut fields = Vec::new();
    for key in keys.iter_mut().filter(|key| key.count * LOCATED_ATTRIBUTE_SHARE > records) {
        fields.extend(key.field.take());
    }
    let frequent_count = fields.len();
    for row in 0..records {
        fields.truncate(frequent_count);
        fields.extend(entry_keys[rest.entries(row)].iter().filter_map(|number| keys[*number as usize].field));
        writer.add_line(row, &fields);
    }
    writer.encode(&[], records)
}

struct ListedKey {
    /// `None` for a key whose records are not listed one by one.
    field: Option<LineField>,
    count: usize,
}

#[cfg(test)]
mod tests;
