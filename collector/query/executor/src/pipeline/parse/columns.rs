//! Runs a `parse` on stored records, and returns columns that borrow from their batch.
//!
//! An expression runs once for each entry of a column. JSON and logfmt are parsed once for each skeleton, whose marks name
//! the columns that hold the values. A row that is in doubt is left unread, for [`Parse::run`].

use super::super::cell::{Cell, CellRef};
use super::super::column::{Classes, Column, covering_range, pick, typed};
use super::super::view::View;
use super::{How, Parse};
use crate::skeleton_cache::SkeletonCache;
use engine::{BodyKind, ShreddedLines};
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::limits::BODY_PATH_NAMES_MAX;
use model::{Field, Filter, InterruptibleRegex, TextTarget, Value, ValueKind};
use record_store::RecordColumns;
use std::rc::Rc;
use std::sync::Arc;

/// Fields that were made. A value is missing where the pipe made none.
type ParsedFields<'a> = Vec<(&'a Field, Column<'a>)>;

/// Where the lines of one skeleton have each of the wanted fields.
pub(super) type FieldSources = Rc<[FieldSource]>;

/// Where a line has a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldSource {
    Missing,
    Column(usize),
    /// The line must be parsed.
    Line,
}

impl Parse {
    /// Makes at least the `wanted` fields of these rows; `None` if they must be parsed one by one.
    pub(in crate::pipeline) fn run_on_columns<'a>(
        &'a self,
        columns: RecordColumns<'a>,
        rows: &[usize],
        wanted: &'a [Field],
        guard: &QueryGuard,
    ) -> Result<Option<ParsedFields<'a>>, Stop> {
        if let How::Regex(regex, named) = &self.how {
            return self.by_regex(regex, named, columns, rows, guard).map(Some);
        }
        if self.from != Field::Body || !has_no_maps(columns, rows) || wanted.iter().any(is_too_deep) {
            return Ok(None);
        }
        guard.spend(columns.batch().shredding_work())?;
        columns.batch().field_columns().map(|lines| self.by_skeleton(lines, rows, wanted, guard)).transpose()
    }

    fn by_skeleton<'a>(
        &self,
        lines: ShreddedLines<'a>,
        rows: &[usize],
        wanted: &'a [Field],
        guard: &QueryGuard,
    ) -> Result<ParsedFields<'a>, Stop> {
        let skeletons = lines.skeletons();
        let classes = Classes::from_codes(
            rows.iter().map(|row| if skeletons.is_valid(*row) { skeletons.code(*row) as u64 } else { u64::MAX }),
        );
        let mut caches = self.skeletons.borrow_mut();
        let index = caches.iter().position(|(fields, _)| fields == wanted).unwrap_or_else(|| {
            caches.push((wanted.to_vec(), SkeletonCache::default()));
            caches.len() - 1
        });
        let (_, cache) = &mut caches[index];
        cache.begin(lines);
        let mut by_class = Vec::with_capacity(classes.firsts.len());
        for (_, first) in &classes.firsts {
            let row = rows[*first];
            let format = if skeletons.is_valid(row) { skeletons.value(row) } else { "" };
            by_class.push(cache.get(format, guard, || self.find_sources(lines, format, wanted, guard))?);
        }
        let mut made = Vec::with_capacity(wanted.len());
        for (number, field) in wanted.iter().enumerate() {
            let sources = classes.numbers.iter().map(|class| by_class[*class][number]);
            made.push((field, read_sources(lines, rows, sources)));
        }
        Ok(made)
    }

    /// Parses a skeleton with marks in place of its values.
    fn find_sources(
        &self,
        lines: ShreddedLines<'_>,
        format: &str,
        wanted: &[Field],
        guard: &QueryGuard,
    ) -> Result<FieldSources, Stop> {
        let mut view = View::nothing();
        if let Some(line) = lines.marked_line(format, None) {
            view.make(Arc::new(Field::Body), Cell::Value(Value::Str(line.into())));
            self.run(&mut view, guard)?;
            view.made.remove(0);
        }
        // The line is stored as text, is of another syntax, or became too long with its marks.
        if view.made.is_empty() {
            return Ok(vec![FieldSource::Line; wanted.len()].into());
        }
        let sources = wanted.iter().map(|field| match view.made_value(field) {
            None => FieldSource::Missing,
            Some(Cell::Value(Value::Str(text))) => match lines.mark(text) {
                Some(mark) if lines.keys()[mark.column].kind != BodyKind::Json => FieldSource::Column(mark.column),
                _ => FieldSource::Line,
            },
            Some(_) => FieldSource::Line,
        });
        Ok(sources.collect())
    }

    fn by_regex<'a>(
        &'a self,
        regex: &InterruptibleRegex,
        named: &'a [(usize, Arc<Field>)],
        columns: RecordColumns<'a>,
        rows: &[usize],
        guard: &QueryGuard,
    ) -> Result<ParsedFields<'a>, Stop> {
        let empty = Column::constant(Some(CellRef::Missing), rows.len());
        let mut made: Vec<_> = named.iter().map(|(_, field)| (&**field, empty.clone())).collect();
        let candidates = self.candidates(regex, columns, rows, guard)?;
        if candidates.is_empty() {
            return Ok(made);
        }
        let texts = Column::stored(columns, &self.from, &pick(rows, &candidates));
        let mut first_rows = vec![None; texts.values.len()];
        for (row, index) in candidates.into_iter().zip(&texts.indexes) {
            let first = *first_rows[*index].get_or_insert(row);
            match texts.values[*index] {
                _ if first < row => {
                    for (_, column) in &mut made {
                        column.indexes[row] = column.indexes[first];
                    }
                }
                Some(CellRef::Missing) => {}
                Some(CellRef::Str(text)) => {
                    guard.spend(text.len())?;
                    let groups = regex.groups(text, &|work| guard.spend(work))?;
                    for ((number, _), (_, column)) in named.iter().zip(&mut made) {
                        if let Some(&Some(piece)) = groups.get(*number) {
                            column.set(row, Some(CellRef::Str(piece)));
                        }
                    }
                }
                // Its text would have to be built.
                _ => {
                    for (_, column) in &mut made {
                        column.set(row, None);
                    }
                }
            }
        }
        Ok(made)
    }

    /// The indexes of the rows in which the expression may match. A part's index rules out most bodies without reading them.
    fn candidates(
        &self,
        regex: &InterruptibleRegex,
        columns: RecordColumns<'_>,
        rows: &[usize],
        guard: &QueryGuard,
    ) -> Result<Vec<usize>, Stop> {
        // A filter reads other bodies than strings in its own way.
        let is_indexed =
            self.from == Field::Body && columns.batch().group().is_some_and(|group| !group.has_other_messages());
        let Some(Some(filter)) = is_indexed.then(|| self.prefilter.get_or_init(|| self.compile_prefilter(regex)))
        else {
            return Ok((0..rows.len()).collect());
        };
        let span = covering_range(rows);
        let index_of = |row: usize| rows.binary_search_by(|known| (span.start + row).cmp(known)).ok();
        let mut wanted = RowBitmap::first(span.len());
        if rows.len() < span.len() {
            wanted = wanted.retain(|row| index_of(row).is_some());
        }
        let matches = filter.matches(Slice::new(columns, span.clone()), wanted, guard)?;
        Ok(matches.rows_backwards().filter_map(index_of).collect())
    }

    /// Compiles a filter for the bodies that match the regular expression.
    fn compile_prefilter(&self, regex: &InterruptibleRegex) -> Option<Box<CompiledFilter>> {
        let target = TextTarget::Field(Field::Body);
        let filter = Filter::Regex { target, regex: regex.plain().as_str().into() };
        CompiledFilter::for_worker(&filter, &self.verdicts).ok().map(Box::new)
    }
}

/// Reads one field of some rows, given the source of each.
fn read_sources<'a>(
    lines: ShreddedLines<'a>,
    rows: &[usize],
    sources: impl Iterator<Item = FieldSource>,
) -> Column<'a> {
    let mut members_by_source: Vec<(FieldSource, Vec<usize>)> = Vec::new();
    for (index, source) in sources.enumerate() {
        match members_by_source.iter_mut().find(|(known, _)| *known == source) {
            Some((_, members)) => members.push(index),
            None => members_by_source.push((source, vec![index])),
        }
    }
    let mut column = Column::constant(None, rows.len());
    for (source, members) in &members_by_source {
        match source {
            FieldSource::Missing => column.set_all(members, Column::constant(Some(CellRef::Missing), members.len())),
            FieldSource::Column(number) => column.set_all(members, typed(lines.values(*number), &pick(rows, members))),
            FieldSource::Line => {}
        }
    }
    column
}

/// Whether an attribute's name has more parts than a body path may have.
///
/// The deepest objects of a line are not shredded.
fn is_too_deep(field: &Field) -> bool {
    matches!(field, Field::Attribute(name) if name.matches('.').count() >= BODY_PATH_NAMES_MAX)
}

/// Whether none of the rows has a map as its body.
fn has_no_maps(columns: RecordColumns<'_>, rows: &[usize]) -> bool {
    columns.body_kinds().is_none_or(|kinds| rows.iter().all(|row| kinds[*row] != ValueKind::Map as u8))
}
