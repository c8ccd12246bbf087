//! The attribute keys of a part that have no column. They allow a query to prove that no record has a key.

use crate::formats::attributes::downcast;
use crate::formats::part::pack::numbers::put_varint;
use crate::formats::part::table::{TableReader, packed, unpacked};
use arrow_array::{ArrayRef, ListArray, StringArray, StructArray, UInt8Array};
use model::{ValueKind, path};
use std::collections::BTreeMap;

/// Keys, and for each whether some value is a map or a list, which a path can descend into.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct OtherKeys {
    keys: BTreeMap<Box<str>, bool>,
    has_too_many: bool,
}

/// With more keys, or more bytes of keys, none are stored: senders may use ids as keys.
const KEYS_MAX: usize = 4_096;
const KEYS_BYTES_MAX: usize = 128 << 10;
/// What a key takes in memory beside its text.
const KEY_BYTES: usize = 48;

impl OtherKeys {
    /// Adds the keys of a row group.
    pub(super) fn add(&mut self, rest: &ArrayRef) {
        if self.has_too_many {
            return;
        }
        let lists = downcast::<ListArray>(&**rest);
        let entries = downcast::<StructArray>(&**lists.values());
        let keys = downcast::<StringArray>(&**entries.column(0));
        let kinds = downcast::<UInt8Array>(&**entries.column(1)).values();
        for (entry, kind) in kinds.iter().enumerate() {
            let is_structured = matches!(ValueKind::from_byte(*kind), Some(ValueKind::Array | ValueKind::Map) | None);
            let key = keys.value(entry);
            match self.keys.get_mut(key) {
                Some(known) => *known |= is_structured,
                None => {
                    self.keys.insert(key.into(), is_structured);
                    self.has_too_many |= self.keys.len() > KEYS_MAX;
                }
            }
        }
        self.has_too_many |= self.keys.keys().map(|key| key.len()).sum::<usize>() > KEYS_BYTES_MAX;
    }

    /// False when no record has the key outside of columns, nor a map or list that the key leads into.
    pub(crate) fn may_name(&self, key: &str) -> bool {
        self.keys.contains_key(key) || path::halves(key).any(|(first, _)| self.keys.get(first) == Some(&true))
    }

    /// The keys, in order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.keys.keys().map(|key| &**key)
    }

    /// What they take in memory, roughly.
    pub(crate) fn memory_bytes(&self) -> u64 {
        self.keys.keys().map(|key| key.len() + KEY_BYTES).sum::<usize>() as u64
    }

    /// The stored form; `None` when there are too many.
    pub(super) fn encode(&self, zstd_level: i32) -> Option<Vec<u8>> {
        if self.has_too_many {
            return None;
        }
        let mut plain = Vec::new();
        put_varint(&mut plain, self.keys.len() as u64);
        for (key, is_structured) in &self.keys {
            put_varint(&mut plain, (key.len() as u64) << 1 | u64::from(*is_structured));
            plain.extend(key.as_bytes());
        }
        Some(packed(&plain, zstd_level))
    }

    /// Decodes the keys; `None` for invalid bytes.
    pub(crate) fn decode(bytes: &[u8]) -> Option<OtherKeys> {
        let plain = unpacked(bytes)?;
        let mut reader = TableReader(&plain);
        let mut keys = BTreeMap::new();
        for _ in 0..reader.count().filter(|count| *count <= KEYS_MAX)? {
            let head = reader.number()?;
            let key = std::str::from_utf8(reader.bytes(usize::try_from(head >> 1).ok()?)?).ok()?;
            keys.insert(key.into(), head & 1 == 1);
        }
        reader.0.is_empty().then_some(OtherKeys { keys, has_too_many: false })
    }
}
