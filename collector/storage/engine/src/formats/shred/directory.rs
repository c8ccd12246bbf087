//! The field directory of a row group: which records have each rare field, and in which shared column.
//!
//! The skeletons tell the same, but a query would have to unpack and search them all. Lines with the same fields are
//! adjacent in a clustered row group, so a few runs describe a field. Drawn in docs/formats/part.md.
//!
//! Always true: a listed path has all of its values outside named columns in its runs, except those within a list. A path
//! that is not listed may be anywhere.
//!
//! Start at [`DirectoryWriter::add_line`] and [`FieldDirectory::runs`].

use super::key::{BodyKey, BodyName, KINDS};
use crate::formats::part::{TableReader, TableWriter};
use crate::limits::{FIELD_RUNS_MAX, LISTED_NAMES_MAX, RECORDS_PER_FIELD_RUN_MIN};
use basics::TextHash;
use std::collections::HashMap;
use std::ops::Range;

/// The code of values that are in no column.
const IN_TEXT: u64 = 0;

/// Adjacent records that have a field in the same column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FieldRun {
    start: u32,
    end: u32,
    /// `None` when the lines must be parsed.
    pub(crate) column: Option<u8>,
}

/// A directory that was read.
#[derive(Debug, Default)]
pub(crate) struct FieldDirectory {
    names: Vec<u8>,
    runs: Vec<FieldRun>,
    /// Sorted by name.
    paths: Vec<ListedPath>,
}

#[derive(Debug)]
struct ListedPath {
    name: Range<usize>,
    runs: Range<usize>,
}

/// Collects the runs of a row group.
#[derive(Debug, Default)]
pub(crate) struct DirectoryWriter {
    numbers: HashMap<Box<str>, u16, TextHash>,
    /// By the number of the path; `None` once they are too many.
    runs: Vec<Option<Vec<FieldRun>>>,
}

/// A path of a line, and the column of its value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LineField {
    path: u16,
    column: Option<u8>,
}

impl FieldRun {
    pub(crate) fn rows(&self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

impl FieldDirectory {
    /// Reads the directory of a row group with these columns and this many records; `None` for invalid bytes.
    pub(crate) fn decode(bytes: &[u8], keys: &[BodyKey], records: u32) -> Option<FieldDirectory> {
        let columns: HashMap<u64, u8, TextHash> =
            keys.iter().zip(0..=u8::MAX).filter_map(|(key, column)| Some((column_code(key)?, column))).collect();
        let mut reader = TableReader(bytes);
        let mut directory = FieldDirectory::default();
        for _ in 0..reader.count().filter(|count| *count <= LISTED_NAMES_MAX)? {
            let name_start = directory.names.len();
            directory.names.extend(reader.text()?);
            let first_run = directory.runs.len();
            let mut end = 0_u32;
            for _ in 0..reader.count().filter(|count| *count <= FIELD_RUNS_MAX)? {
                let start = end.checked_add(reader.narrow()?)?;
                end = start.checked_add(reader.narrow()?).filter(|end| *end <= records)?;
                let column = match reader.number()? {
                    IN_TEXT => None,
                    code => Some(*columns.get(&code)?),
                };
                directory.runs.push(FieldRun { start, end, column });
            }
            let name = name_start..directory.names.len();
            directory.paths.push(ListedPath { name, runs: first_run..directory.runs.len() });
        }
        reader.0.is_empty().then_some(directory)
    }

    /// The runs of a path, ascending; `None` if it is not listed.
    pub(crate) fn runs(&self, path: &str) -> Option<&[FieldRun]> {
        let index =
            self.paths.binary_search_by_key(&path.as_bytes(), |listed| &self.names[listed.name.clone()]).ok()?;
        Some(&self.runs[self.paths[index].runs.clone()])
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        let lists = self.runs.capacity() * size_of::<FieldRun>() + self.paths.capacity() * size_of::<ListedPath>();
        (size_of::<FieldDirectory>() + self.names.capacity() + lists) as u64
    }
}

impl DirectoryWriter {
    /// Numbers a path; `None` when there are too many.
    pub(crate) fn field(&mut self, path: &str, column: Option<u8>) -> Option<LineField> {
        if let Some(number) = self.numbers.get(path) {
            return Some(LineField { path: *number, column });
        }
        if self.runs.len() >= LISTED_NAMES_MAX {
            return None;
        }
        let number = u16::try_from(self.runs.len()).ok()?;
        self.numbers.insert(path.into(), number);
        self.runs.push(Some(Vec::new()));
        Some(LineField { path: number, column })
    }

    /// Notes the fields of a line. Rows must ascend.
    pub(crate) fn add_line(&mut self, row: usize, fields: &[LineField]) {
        let row = u32::try_from(row).expect("a row group has fewer than 2^32 records");
        for field in fields {
            let listed = &mut self.runs[usize::from(field.path)];
            let Some(runs) = listed else { continue };
            // A repeated key comes twice in one row, both times without a column.
            if let Some(last) = runs.last_mut().filter(|last| last.end >= row && last.column == field.column) {
                last.end = row + 1;
            } else if runs.len() < FIELD_RUNS_MAX {
                runs.push(FieldRun { start: row, end: row + 1, column: field.column });
            } else {
                *listed = None;
            }
        }
    }

    /// Encodes the paths with the fewest runs, as many as `records` justify. `None` if there are none.
    pub(crate) fn encode(&self, keys: &[BodyKey], records: usize) -> Option<Vec<u8>> {
        let all = self.numbers.iter();
        let mut paths: Vec<_> =
            all.filter_map(|(name, number)| Some((name, self.runs[usize::from(*number)].as_ref()?))).collect();
        paths.sort_unstable_by_key(|(name, runs)| (runs.len(), *name));
        let runs_max = FIELD_RUNS_MAX.max(records / RECORDS_PER_FIELD_RUN_MIN);
        let mut run_count = 0;
        paths.retain(|(_, runs)| {
            run_count += runs.len();
            run_count <= runs_max
        });
        if paths.is_empty() {
            return None;
        }
        paths.sort_unstable_by_key(|(name, _)| *name);
        let mut out = TableWriter::default();
        out.number(paths.len() as u64);
        for (name, runs) in paths {
            out.text(name.as_bytes());
            out.number(runs.len() as u64);
            let mut end = 0;
            for run in runs {
                out.number((run.start - end).into());
                out.number((run.end - run.start).into());
                out.number(run.column.and_then(|column| column_code(&keys[usize::from(column)])).unwrap_or(IN_TEXT));
                end = run.end;
            }
        }
        Some(out.0)
    }
}

/// Identifies a shared column in any part, so that a merge can copy a directory as it is.
fn column_code(key: &BodyKey) -> Option<u64> {
    let BodyName::Shared(number) = key.name else { return None };
    Some(number.checked_mul(KINDS.len())?.checked_add(key.kind as usize + 1)? as u64)
}

#[cfg(test)]
mod tests;
