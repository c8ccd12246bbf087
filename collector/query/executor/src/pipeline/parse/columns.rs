//! Runs a `parse` on stored records, and returns columns that borrow from their batch.
//!
//! An expression runs once for each entry of a column. JSON and logfmt are parsed once for each skeleton, whose marks name
//! the columns that hold the values. A row that is in doubt is left unread, for [`Parse::run`].

use super::super::cell::{Cell, CellRef};
use super::super::column::{Classes, Column, covering_range, pick, typed};
use super::super::view::View;
use super::{How, Parse};
use engine::{BodyKind, ShreddedLines};
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::limits::BODY_PATH_NAMES_MAX;
use model::{Field, Filter, InterruptibleRegex, TextTarget, Value, ValueKind};
use record_store::RecordColumns;
use std::sync::Arc;

/// Fields that were made. A value is missing where the pipe made none.
type ParsedFields<'a> = Vec<(&'a Field, Column<'a>)>;

impl Parse {
    /// Makes at least the `wanted` fields of these rows; `None` if they must be parsed one by one.
    pub(in crate::pipeline) fn run_on_columns<'a>(
        &'a self,
        columns: RecordColumns<'a>,
        rows: &[usize],
        wanted: &'a [Field],
        guard: &QueryGuard,
    ) -> Result<Option<ParsedFields<'a>>, Stop> {
        match (&self.how, columns.batch().shredded()) {
            (How::Regex(regex, named), _) => self.by_regex(regex, named, columns, rows, guard).map(Some),
            (How::Json | How::Logfmt, Some(lines))
                if self.from == Field::Body && has_no_maps(columns, rows) && !wanted.iter().any(is_too_deep) =>
            {
                self.by_skeleton(lines, rows, wanted, guard).map(Some)
            }
            (How::Json | How::Logfmt, _) => Ok(None),
        }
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
        let mut members = vec![Vec::new(); classes.firsts.len()];
        for (row, class) in classes.numbers.iter().enumerate() {
            members[*class].push(row);
        }
        let mut made: ParsedFields<'a> =
            wanted.iter().map(|field| (field, Column::constant(None, rows.len()))).collect();
        for members in members.iter().filter(|members| skeletons.is_valid(rows[members[0]])) {
            let Some(line) = lines.marked_line(skeletons.value(rows[members[0]]), None) else { continue };
            let mut view = View::nothing();
            view.make(Arc::new(Field::Body), Cell::Value(Value::Str(line.into())));
            self.run(&mut view, guard)?;
            view.made.remove(0);
            // The line is stored as text, is of another syntax, or became too long with its marks.
            if view.made.is_empty() {
                continue;
            }
            for (field, column) in &mut made {
                match view.made_value(field) {
                    None => column.set_all(members, Column::constant(Some(CellRef::Missing), members.len())),
                    Some(Cell::Value(Value::Str(text))) => {
                        if let Some(mark) =
                            lines.mark(text).filter(|mark| lines.keys()[mark.column].kind != BodyKind::Json)
                        {
                            column.set_all(members, typed(lines.values(mark.column), &pick(rows, members)));
                        }
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(made)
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
