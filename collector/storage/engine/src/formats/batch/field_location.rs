//! Finds the columns in which the shredded lines of a batch have a field.
//!
//! The index often shows that the field's named columns have all of its values, or lists the records with the others.
//! Otherwise each skeleton tells where its lines have the field.
//!
//! Start at [`ShreddedLines::locate`].

use super::shredded::{LineSource, ShreddedLines};
use crate::formats::part::StoredGroup;
use crate::formats::shred::{BodyKind, FieldRun, PathMatch, Skeleton, find_path, is_usable_path};
use crate::limits::HEAD_LOCATIONS_MAX;
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use memchr::{memchr, memchr_iter, memmem};
use std::sync::Arc;

/// A column of shredded lines that has values of a field.
#[derive(Debug)]
pub struct FieldColumn {
    /// Its number among those of [`ShreddedLines`].
    pub number: usize,
    /// The records whose value there belongs to the field; `None` if all values do.
    pub rows: Option<BooleanBuffer>,
}

/// Where the values of a field are. A record is in one of these places at most.
#[derive(Debug, Default)]
pub(super) struct FieldLocation {
    pub(super) scalars: Vec<FieldColumn>,
    /// The columns of [`BodyKind::Json`].
    pub(super) json: Vec<FieldColumn>,
    /// The records whose lines must be parsed; `None` if there are none.
    pub(super) unparsed: Option<BooleanBuffer>,
    /// A bit for each column that is needed to parse them.
    pub(super) related: u128,
}

const _: () = assert!(crate::limits::BODY_COLUMNS_MAX <= u128::BITS as usize);

/// A line has a field in the column of some number, or in one of these places.
const NOWHERE: u8 = u8::MAX;
const IN_TEXT: u8 = u8::MAX - 1;

impl FieldColumn {
    /// False when a record's value in the column belongs to another field.
    pub(super) fn covers(&self, row: usize) -> bool {
        self.rows.as_ref().is_none_or(|rows| rows.value(row))
    }
}

impl<'a> ShreddedLines<'a> {
    /// Locates a field. The result is cached.
    pub(super) fn locate(self, path: &str) -> Arc<FieldLocation> {
        self.known_location(path).unwrap_or_else(|| {
            let location = Arc::new(self.find_location(path));
            let mut known = self.shreds.locations.lock();
            // A row group needs no limit: it belongs to one query, whose length bounds the number of paths.
            if matches!(self.source, LineSource::Head(_)) && known.len() >= HEAD_LOCATIONS_MAX {
                known.remove(0);
            }
            known.push((path.into(), location.clone()));
            location
        })
    }

    /// The bytes of skeletons that [`ShreddedLines::locate`] has yet to search.
    pub(super) fn locating_work(self, path: &str) -> usize {
        if self.known_location(path).is_some() || self.has_only_named_values(path) || self.listed_runs(path).is_some() {
            return 0;
        }
        self.skeletons().texts().value_data().len()
    }

    fn known_location(self, path: &str) -> Option<Arc<FieldLocation>> {
        self.shreds.locations.lock().iter().find(|(known, _)| **known == *path).map(|(_, location)| location.clone())
    }

    /// True when the named columns of a path have all of its values.
    fn has_only_named_values(self, path: &str) -> bool {
        match self.source {
            LineSource::Stored(stored) => stored.group.has_only_named_values(path),
            LineSource::Head(other_paths) => is_usable_path(path) && !other_paths.may_have(path),
        }
    }

    /// False when the path leads into no list.
    fn may_have_list_above(self, path: &str) -> bool {
        match self.source {
            LineSource::Stored(stored) => stored.group.may_have_list_above(path),
            LineSource::Head(other_paths) => !is_usable_path(path) || other_paths.may_have_container_of(path),
        }
    }

    fn find_location(self, path: &str) -> FieldLocation {
        let mut location = FieldLocation::default();
        let named = (0..self.keys().len()).filter(|column| self.keys()[*column].path() == Some(path));
        let mut columns: Vec<_> =
            named.filter(|column| self.has_values(*column)).map(|number| FieldColumn { number, rows: None }).collect();
        if !self.has_only_named_values(path) {
            let unnamed = self.search_directory(path).unwrap_or_else(|| self.search_skeletons(path));
            for (found, rows) in unnamed.into_iter().filter(|(_, rows)| rows.count_set_bits() > 0) {
                if found != IN_TEXT {
                    columns.push(FieldColumn { number: found.into(), rows: Some(rows) });
                } else {
                    location.unparsed = Some(rows);
                    location.related = self.related_columns(path);
                }
            }
        }
        (location.json, location.scalars) =
            columns.into_iter().partition(|column| self.keys()[column.number].kind == BodyKind::Json);
        location
    }

    fn listed_runs(self, path: &str) -> Option<(&'a StoredGroup, Vec<FieldRun>)> {
        let LineSource::Stored(stored) = self.source else { return None };
        Some((&stored.group, stored.group.field_runs(path)?))
    }

    /// Like [`ShreddedLines::search_skeletons`]; `None` if the directory does not list the path.
    fn search_directory(self, path: &str) -> Option<Vec<(u8, BooleanBuffer)>> {
        let (group, mut runs) = self.listed_runs(path)?;
        runs.sort_by_key(|run| run.column);
        let by_column = runs.chunk_by(|current, next| current.column == next.column);
        Some(by_column.map(|runs| (runs[0].column.unwrap_or(IN_TEXT), group.mark_runs(runs.iter()))).collect())
    }

    /// Returns each shared column that has the path, or [`IN_TEXT`], with the records that have it there.
    fn search_skeletons(self, path: &str) -> Vec<(u8, BooleanBuffer)> {
        // A skeleton with the field has all names of the path in its keys, unless escapes or doubled braces hide them.
        // If the path may lead into a list, only the first name is certain.
        let mut names = path.split(['.', '{', '}']);
        let name = if self.may_have_list_above(path) { names.next() } else { names.next_back() };
        let name = memmem::Finder::new(name.unwrap_or_default());
        let mut skeleton = Skeleton::default();
        let mut distinct = vec![IN_TEXT];
        // A record without fields never has the path, and a line that is stored as text always may.
        let by_row = self.by_skeleton([NOWHERE, IN_TEXT], |format| {
            if name.find(format.as_bytes()).is_none() && memchr(b'\\', format.as_bytes()).is_none() {
                return NOWHERE;
            }
            self.read_skeleton(format, &mut skeleton);
            let found = self.search_skeleton(&skeleton, path);
            if found != NOWHERE && !distinct.contains(&found) {
                distinct.push(found);
            }
            found
        });
        distinct.into_iter().map(|found| (found, equal_bytes(&by_row, found))).collect()
    }

    fn search_skeleton(self, skeleton: &Skeleton, path: &str) -> u8 {
        let mut line = Vec::new();
        let mut columns_by_offset = Vec::with_capacity(skeleton.placeholders.len());
        skeleton.fill(&mut line, |placeholder, out| {
            columns_by_offset.push((out.len(), placeholder.column));
            // Any JSON value may be a list. A digit is valid in place of every other value, with or without quotes.
            let value = if self.keys()[placeholder.column].kind == BodyKind::Json { "[]" } else { "0" };
            out.extend_from_slice(value.as_bytes());
        });
        let line = str::from_utf8(&line).expect("a line is made of whole strings");
        let offset = match find_path(line, path) {
            PathMatch::Nothing => return NOWHERE,
            PathMatch::Other => return IN_TEXT,
            PathMatch::At(offset) => offset,
        };
        match columns_by_offset.into_iter().find(|(start, _)| *start == offset) {
            Some((_, column)) if self.keys()[column].path().is_some() => NOWHERE,
            Some((_, column)) => u8::try_from(column).unwrap_or(IN_TEXT),
            None => IN_TEXT,
        }
    }

    /// A column below the path is part of an object at the path. A column above it may hold a list that the path leads
    /// into. A shared column may be either.
    fn related_columns(self, path: &str) -> u128 {
        let mut related = 0;
        for (number, key) in self.keys().iter().enumerate() {
            let is_related = key.path().is_none_or(|named| is_within(named, path) || is_within(path, named));
            related |= u128::from(is_related && self.has_values(number)) << number;
        }
        related
    }
}

/// Marks the bytes that equal `wanted`. They are usually few, so searching for them beats comparing each.
fn equal_bytes(bytes: &[u8], wanted: u8) -> BooleanBuffer {
    let mut rows = BooleanBufferBuilder::new(bytes.len());
    rows.append_n(bytes.len(), false);
    for row in memchr_iter(wanted, bytes) {
        rows.set_bit(row, true);
    }
    rows.finish()
}

/// Whether one dotted path lies below another.
fn is_within(inner: &str, outer: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with('.'))
}
