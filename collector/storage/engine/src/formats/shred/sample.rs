//! Chooses a part's columns for the fields of bodies from a sample of its lines.
//!
//! Every column costs an entry in the footer for each row group. So where a fleet has many fields, only the common ones
//! get named columns, and the number of columns does not grow with the number of fields.
//!
//! Start at [`LineSample::columns`].

use super::key::{BodyKey, BodyKind, BodyName, KINDS};
use super::leaves::{LinePaths, find_leaves};
use super::write::Bodies;
use crate::limits::{
    BODY_COLUMNS_MAX, BODY_KEYS_COUNTED_MAX, FEW_FIELDS_MAX, LARGE_FIELD_SHARE, LINES_PER_COMMON_VALUE_MAX,
    LINES_PER_VALUE_MAX, NAMED_COLUMNS_MAX, SHARED_COLUMNS_PER_KIND,
};
use basics::TextHash;
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use xxhash_rust::xxh3::xxh3_64;

/// The shared columns of the head for each of [`KINDS`]. A column without values takes no memory there.
const HEAD_SHARED_COLUMNS: [usize; KINDS.len()] = [40, 8, 20, 12, 8];

/// The fields of some lines.
#[derive(Debug, Default)]
pub(crate) struct LineSample {
    records: u64,
    lines_with_fields: u64,
    value_bytes: u64,
    by_path: HashMap<Box<str>, PathCounts, TextHash>,
    /// The distinct lists of fields that lines have, each field as the hash of its path and its type.
    field_lists: HashSet<Vec<(u32, BodyKind)>, TextHash>,
}

#[derive(Debug, Default)]
struct PathCounts {
    by_kind: [u64; KINDS.len()],
    value_bytes: u64,
}

impl PathCounts {
    fn total(&self) -> u64 {
        self.by_kind.iter().sum()
    }
}

impl LineSample {
    /// Adds the body of one record.
    pub(crate) fn add(&mut self, bodies: Bodies<'_>, row: usize) {
        let (kind, line) = bodies.get(row);
        let mut leaves = Vec::new();
        self.records += 1;
        if find_leaves(kind, line, &mut leaves).is_none() {
            return;
        }
        self.lines_with_fields += 1;
        let mut fields = Vec::new();
        for (path, leaf) in LinePaths::new(line, &leaves).leaves.iter().zip(&leaves) {
            let Some(path) = path.as_ref().filter(|path| path.is_unique) else { continue };
            let Some(kind) = leaf.kind else { continue };
            self.count(&path.text, kind, leaf.bytes.len() as u64);
            if fields.len() < BODY_COLUMNS_MAX {
                fields.push((path_hash(&path.text), kind));
            }
        }
        if self.field_lists.len() < BODY_KEYS_COUNTED_MAX {
            self.field_lists.insert(fields);
        }
    }

    /// The named columns, the most frequent first, and then the shared ones.
    pub(crate) fn columns(&self) -> Vec<BodyKey> {
        if self.lines_with_fields < self.frequent_min() {
            return Vec::new();
        }
        let mut keys = self.named_columns();
        let wanted = self.shared_counts(&keys);
        // The types take turns, so that each keeps some columns at the limit.
        for number in 0..BODY_COLUMNS_MAX {
            for kind in KINDS {
                if number < wanted[kind as usize] {
                    keys.push(BodyKey { name: BodyName::Shared(number), kind });
                }
            }
        }
        keys.truncate(BODY_COLUMNS_MAX);
        keys
    }

    /// The columns for all batches of a head. Later lines may have any fields, so the other columns are all shared.
    pub(crate) fn head_columns(&self) -> Vec<BodyKey> {
        let mut keys = self.named_columns();
        keys.truncate(BODY_COLUMNS_MAX - HEAD_SHARED_COLUMNS.iter().sum::<usize>());
        for (kind, count) in KINDS.into_iter().zip(HEAD_SHARED_COLUMNS) {
            keys.extend((0..count).map(|number| BodyKey { name: BodyName::Shared(number), kind }));
        }
        keys
    }

    /// The number of paths that are not common. A path that occurs only once may be an id, and does not count.
    pub(crate) fn rare_count(&self) -> usize {
        self.by_path.values().filter(|counts| counts.total() > 1 && !self.is_common(counts)).count()
    }

    /// A path that only one record has is never frequent, however small the sample is.
    fn frequent_min(&self) -> u64 {
        self.records.div_ceil(LINES_PER_VALUE_MAX).max(2)
    }

    fn is_common(&self, counts: &PathCounts) -> bool {
        counts.total() * LINES_PER_COMMON_VALUE_MAX >= self.lines_with_fields
            || counts.value_bytes * LARGE_FIELD_SHARE > self.value_bytes
    }

    /// A path gets a column for each of its types.
    fn named_columns(&self) -> Vec<BodyKey> {
        let mut paths: Vec<_> =
            self.by_path.iter().filter(|(_, counts)| counts.total() >= self.frequent_min()).collect();
        if paths.len() > FEW_FIELDS_MAX || self.rare_count() > FEW_FIELDS_MAX {
            paths.retain(|(_, counts)| self.is_common(counts));
        }
        // Ties are broken by path, so the choice does not depend on the order of the hash map.
        paths.sort_unstable_by_key(|(path, counts)| (Reverse(counts.total()), *path));
        let mut keys = Vec::new();
        for (path, counts) in paths {
            let kinds = KINDS.into_iter().filter(|kind| counts.by_kind[*kind as usize] > 0);
            keys.extend(kinds.map(|kind| BodyKey { name: BodyName::Path(path.clone()), kind }));
        }
        keys.truncate(NAMED_COLUMNS_MAX);
        keys
    }

    /// For each type, how many shared columns the fields without a named one need.
    fn shared_counts(&self, named: &[BodyKey]) -> [usize; KINDS.len()] {
        let named: HashSet<_, TextHash> =
            named.iter().filter_map(|key| Some((path_hash(key.path()?), key.kind))).collect();
        KINDS.map(|kind| {
            let mut distinct: HashSet<&(u32, BodyKind)> = HashSet::new();
            let mut most_in_line = 0;
            for fields in &self.field_lists {
                let rare = fields.iter().filter(|field| field.1 == kind && !named.contains(field));
                most_in_line = most_in_line.max(rare.clone().count());
                if distinct.len() < SHARED_COLUMNS_PER_KIND {
                    distinct.extend(rare);
                }
            }
            distinct.len().min(SHARED_COLUMNS_PER_KIND).max(most_in_line)
        })
    }

    fn count(&mut self, path: &str, kind: BodyKind, bytes: u64) {
        if self.by_path.len() >= BODY_KEYS_COUNTED_MAX {
            // Keys that are ids must not crowd out the frequent ones, so the rarer half is forgotten.
            let mut totals: Vec<u64> = self.by_path.values().map(PathCounts::total).collect();
            let median = *totals.select_nth_unstable(BODY_KEYS_COUNTED_MAX / 2).1;
            self.by_path.retain(|_, counts| counts.total() > median);
        }
        let counts = self.by_path.entry(path.into()).or_default();
        counts.by_kind[kind as usize] += 1;
        counts.value_bytes += bytes;
        self.value_bytes += bytes;
    }
}

/// A collision costs at most a shared column, whose values then stay in their skeletons.
fn path_hash(path: &str) -> u32 {
    (xxh3_64(path.as_bytes()) >> u32::BITS) as u32
}
