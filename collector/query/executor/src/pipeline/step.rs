//! Pipes that look at one row at a time: `where`, `parse`, `fields`.

use super::fields::{Choice, leave_out};
use super::parse::Parse;
use super::view::{Base, Row, View, bytes_of_made, load_anywhere, load_fields};
use crate::filter_fields::FilterFields;
use crate::limits::RESPONSE_COPIES;
use crate::scan::{HeldMemory, Matches};
use filter::{QueryError, QueryGuard, RowFilter, Stop};
use model::{Field, Filter, Pipe};
use record_store::{RecordColumns, UnreadableColumn};

/// Such a pipe, compiled.
#[derive(Debug)]
pub(crate) enum RowStep {
    Where(RowFilter, Reads),
    Parse(Parse),
    Fields(Choice),
}

/// What some pipes read of a record.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    fields: Vec<Field>,
    has_anywhere: bool,
    has_position: bool,
}

impl RowStep {
    /// `None` for a pipe that looks at more than one row.
    pub(crate) fn new(pipe: &Pipe) -> Result<Option<RowStep>, QueryError> {
        Ok(Some(match pipe {
            Pipe::Where(filter) => RowStep::Where(RowFilter::compile(filter)?, Reads::from_filter(filter)),
            Pipe::Parse { syntax, from } => RowStep::Parse(Parse::new(syntax, from.as_ref())?),
            Pipe::Fields(chosen) => RowStep::Fields(Choice::new(chosen)?),
            Pipe::Stats { .. }
            | Pipe::Top { .. }
            | Pipe::Patterns { .. }
            | Pipe::Sort(_)
            | Pipe::Limit(_)
            | Pipe::Context { .. } => return Ok(None),
        }))
    }

    /// Says whether the row is kept.
    pub(crate) fn run<'a>(&'a self, view: &mut View<'a>, guard: &QueryGuard) -> Result<bool, Stop> {
        match self {
            RowStep::Where(compiled, _) => compiled.matches(view, guard),
            RowStep::Parse(parse) => parse.run(view, guard).map(|()| true),
            RowStep::Fields(choice) => choice.run(view, guard).map(|()| true),
        }
    }

    pub(crate) fn run_on_row(
        &self,
        row: &mut Row,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<bool, Stop> {
        let before: u64 = row.made.iter().map(bytes_of_made).sum();
        let mut view = row.view();
        let is_kept = self.run(&mut view, guard)?;
        let View { base, made, .. } = view;
        let has_record = !matches!(base, Base::Nothing);
        row.made = made;
        if !has_record {
            row.record = None;
        }
        if let RowStep::Fields(choice) = self
            && let Some(record) = &mut row.record
        {
            for field in choice.left_out() {
                leave_out(record, field);
            }
        }
        let after: u64 = row.made.iter().map(bytes_of_made).sum();
        let more = after.saturating_sub(before) * RESPONSE_COPIES;
        held.take(more)?;
        row.bytes += more;
        Ok(is_kept)
    }

    pub(crate) fn reads(&self, reads: &mut Reads) {
        match self {
            RowStep::Where(_, condition) => {
                reads.fields.extend(condition.fields.iter().cloned());
                reads.has_anywhere |= condition.has_anywhere;
            }
            RowStep::Parse(parse) => reads.fields.push(parse.from().clone()),
            RowStep::Fields(choice) => {
                reads.has_position |= choice.columns().is_some();
                reads.fields.extend(choice.sources().iter().cloned());
            }
        }
    }
}

/// Runs the steps in order; returns whether the row is kept.
pub(crate) fn run_all<'a>(steps: &'a [RowStep], view: &mut View<'a>, guard: &QueryGuard) -> Result<bool, Stop> {
    for step in steps {
        if !step.run(view, guard)? {
            return Ok(false);
        }
    }
    Ok(true)
}

impl Reads {
    pub(crate) fn add(&mut self, fields: Vec<Field>) {
        self.fields.extend(fields);
    }

    /// The fields, if all of them are attributes.
    pub(super) fn only_attributes(&self) -> Option<&[Field]> {
        let are_attributes = !self.has_anywhere && self.fields.iter().all(|field| matches!(field, Field::Attribute(_)));
        are_attributes.then_some(&self.fields)
    }

    /// The fields; `None` if a term without a field may read any.
    pub(super) fn fields(&self) -> Option<&[Field]> {
        if self.has_anywhere { None } else { Some(&self.fields) }
    }

    pub(crate) fn add_position(&mut self) {
        self.has_position = true;
    }

    /// Like [`load_fields`], for all that the pipes read.
    pub(crate) fn load<'a>(&self, matches: &Matches<'a>) -> Result<RecordColumns<'a>, UnreadableColumn> {
        if self.has_anywhere {
            matches.columns().read(load_anywhere)?;
        }
        if self.has_position {
            matches.positions()?;
        }
        load_fields(matches, &self.fields)
    }

    fn from_filter(filter: &Filter) -> Reads {
        let FilterFields { fields, has_anywhere } = FilterFields::new(filter);
        Reads { fields, has_anywhere, has_position: false }
    }
}
