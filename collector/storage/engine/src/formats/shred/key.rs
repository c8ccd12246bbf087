//! Which fields of bodies have columns.

use crate::limits::{BODY_COLUMNS_MAX, BODY_KEYS_COUNTED_MAX};
use arrow_schema::{DataType, Field};
use basics::TextHash;
use std::cmp::Reverse;
use std::collections::HashMap;

/// The name of the column of skeletons. The columns of fields follow it.
pub(crate) const SKELETON_COLUMN: &str = "skeleton";

/// The field and the type that a column holds.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BodyKey {
    /// The keys that lead to the value, joined by dots.
    pub path: Box<str>,
    /// The type of its values.
    pub kind: BodyKind,
}

/// The type of a field's column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BodyKind {
    /// A string.
    Str,
    /// `true` or `false`.
    Bool,
    /// An integer.
    Int,
    /// A number with a fraction.
    Double,
    /// Any other JSON value, as it is written.
    Json,
}

const KINDS: [BodyKind; 5] = [BodyKind::Str, BodyKind::Bool, BodyKind::Int, BodyKind::Double, BodyKind::Json];

/// How the strings of a column in one row group relate to their values. The index stores the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Spelling {
    /// Each string is its value, and the line has the value's words.
    Literal = 0,
    /// Some begin with a reference. The line still has the value's words.
    Referring = 1,
    /// Some have escapes.
    Escaped = 2,
}

impl BodyKind {
    fn name(self) -> &'static str {
        match self {
            BodyKind::Str => "str",
            BodyKind::Bool => "bool",
            BodyKind::Int => "int",
            BodyKind::Double => "double",
            BodyKind::Json => "json",
        }
    }

    pub(crate) fn data_type(self) -> DataType {
        match self {
            BodyKind::Str | BodyKind::Json => DataType::Utf8,
            BodyKind::Bool => DataType::Boolean,
            BodyKind::Int => DataType::Int64,
            BodyKind::Double => DataType::Float64,
        }
    }
}

impl BodyKey {
    /// The name of its column in a file, such as `body:int:http.status^Code`. Many readers ignore case, so capitals
    /// are marked.
    pub fn column_name(&self) -> String {
        let mut name = format!("body:{}:", self.kind.name());
        for character in self.path.chars() {
            if character == '^' || character.is_uppercase() {
                name.push('^');
            }
            name.push(character);
        }
        name
    }

    /// Reverses [`BodyKey::column_name`].
    pub fn from_column(name: &str) -> Option<BodyKey> {
        let (kind, path) = name.strip_prefix("body:")?.split_once(':')?;
        let mut marked = path.chars();
        let path = std::iter::from_fn(|| marked.next().filter(|character| *character != '^').or_else(|| marked.next()));
        Some(BodyKey { path: path.collect(), kind: KINDS.into_iter().find(|known| known.name() == kind)? })
    }

    pub(crate) fn field(&self) -> Field {
        Field::new(self.column_name(), self.kind.data_type(), true)
    }
}

/// How many records have each path with each type.
#[derive(Debug, Default)]
pub(crate) struct BodyKeyCounts {
    pub(crate) records: u64,
    by_path: HashMap<Box<str>, [u64; KINDS.len()], TextHash>,
}

impl BodyKeyCounts {
    pub(crate) fn add(&mut self, path: &str, kind: BodyKind, count: u64) {
        if let Some(counts) = self.by_path.get_mut(path) {
            counts[kind as usize] += count;
            return;
        }
        if self.by_path.len() >= BODY_KEYS_COUNTED_MAX {
            // Keys that are ids must not crowd out the frequent ones, so the rarer half is forgotten.
            let mut totals: Vec<u64> = self.by_path.values().map(|counts| counts.iter().sum()).collect();
            let median = *totals.select_nth_unstable(BODY_KEYS_COUNTED_MAX / 2).1;
            self.by_path.retain(|_, counts| counts.iter().sum::<u64>() > median);
        }
        self.by_path.entry(path.into()).or_default()[kind as usize] = count;
    }

    /// The keys that get columns, the most frequent first. A path gets one for each of its types.
    pub(crate) fn frequent(self, records_per_value_max: u64) -> Vec<BodyKey> {
        // A path is counted over all of its types. One that only a single record has never gets a column, however small
        // the sample is.
        let total_min = self.records.div_ceil(records_per_value_max).max(2);
        let paths = self.by_path.into_iter().map(|(path, counts)| (Reverse(counts.iter().sum::<u64>()), path, counts));
        let mut paths: Vec<_> = paths.filter(|(total, ..)| total.0 >= total_min).collect();
        // Ties are broken by path, so the choice does not depend on the order of the hash map.
        paths.sort_unstable();
        let keys = paths.iter().flat_map(|(_, path, counts)| {
            let kinds = KINDS.into_iter().filter(|kind| counts[*kind as usize] > 0);
            kinds.map(|kind| BodyKey { path: path.clone(), kind })
        });
        keys.take(BODY_COLUMNS_MAX).collect()
    }
}
