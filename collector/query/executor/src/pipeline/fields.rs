//! `| fields user, service`, `| fields -trace_id`: which fields are shown.
//!
//! Names without `-` make rows of these columns; names with `-` alone leave the rest as it is. Later pipes cannot see a
//! field that is not shown.

use super::cell::Cell;
use super::view::{Base, View, provides};
use filter::{QueryError, QueryGuard, Stop};
use model::{ChosenField, Field, Record, RecordField, Severity, Span, SpanKind, SpanStatus, Stream, Value};
use std::sync::Arc;

/// A pipe that chooses fields.
#[derive(Debug)]
pub(crate) struct Choice {
    /// Columns that are shown; empty when all but some are.
    shown: Vec<Arc<Field>>,
    /// What each of them is read from.
    sources: Vec<Field>,
    left_out: Vec<Field>,
}

impl Choice {
    pub(crate) fn new(chosen: &[ChosenField]) -> Result<Choice, QueryError> {
        let left_out: Vec<Field> =
            chosen.iter().filter(|chosen| chosen.is_left_out).map(|chosen| chosen.field.clone()).collect();
        let mut shown: Vec<Arc<Field>> = Vec::new();
        let mut sources = Vec::new();
        let has_shown = chosen.iter().any(|chosen| !chosen.is_left_out);
        for chosen in chosen.iter().filter(|chosen| !chosen.is_left_out) {
            let column = chosen.column();
            let is_there =
                shown.iter().zip(&sources).any(|(shown, source)| **shown == column && *source == chosen.field);
            if !left_out.contains(&chosen.field) && !is_there {
                shown.push(Arc::new(column));
                sources.push(chosen.field.clone());
            }
        }
        if has_shown && shown.is_empty() {
            return Err(QueryError::NoColumns);
        }
        if !has_shown && left_out.iter().any(stays) {
            return Err(QueryError::FieldStays);
        }
        super::check_columns(shown.iter().map(|field| &**field))?;
        Ok(Choice { shown, sources, left_out })
    }

    /// The columns of the rows, when it makes such.
    pub(crate) fn columns(&self) -> Option<&[Arc<Field>]> {
        Some(&*self.shown).filter(|shown| !shown.is_empty())
    }

    /// The fields that the columns are read from.
    pub(crate) fn sources(&self) -> &[Field] {
        &self.sources
    }

    /// True when later pipes find this field with its own value.
    pub(crate) fn passes_on(&self, field: &Field) -> bool {
        let shown = self.shown.iter().zip(&self.sources).find(|(shown, _)| provides(shown, field));
        shown.is_some_and(|(_, source)| source == field)
    }

    /// The fields that are left out.
    pub(crate) fn left_out(&self) -> &[Field] {
        &self.left_out
    }

    pub(crate) fn run<'a>(&'a self, view: &mut View<'a>, guard: &QueryGuard) -> Result<(), Stop> {
        if self.shown.is_empty() {
            view.made.retain(|(field, _)| !self.left_out.contains(field));
            view.hidden.extend(&self.left_out);
            return Ok(());
        }
        let mut made = Vec::with_capacity(self.shown.len());
        for (column, source) in self.shown.iter().zip(&self.sources) {
            made.push((column.clone(), view.value(source, guard)?));
        }
        view.made = made;
        view.position = view.position();
        view.base = Base::Nothing;
        Ok(())
    }
}

/// True for fields that every record has, and for parts of a body, which can only be left out whole.
fn stays(field: &Field) -> bool {
    let always = [RecordField::Message, RecordField::ObservedTime, RecordField::Sequence, RecordField::Duration];
    let always = always.map(Field::Record);
    matches!(field, Field::Time | Field::BodyPath(_)) || always.contains(field)
}

/// Takes a field out of a record.
pub(crate) fn leave_out(record: &mut Record, field: &Field) {
    match field {
        // Refused before.
        Field::Time | Field::BodyPath(_) => {}
        Field::Body => record.body = Value::Empty,
        Field::Level => {
            record.severity = Severity(0);
            record.severity_text = "".into();
        }
        Field::TraceId => record.trace_id = None,
        Field::SpanId => record.span_id = None,
        Field::EventName => record.event_name = "".into(),
        Field::Record(field) => match field {
            RecordField::SeverityNumber => record.severity = Severity(0),
            RecordField::SeverityText => record.severity_text = "".into(),
            RecordField::Flags => record.flags = 0,
            RecordField::DroppedAttributes => record.dropped_attributes = 0,
            RecordField::ScopeVersion => change_stream(record, |stream| stream.scope_version = "".into()),
            RecordField::Name => record.body = Value::Empty,
            RecordField::Kind => change_span(record, |span| span.kind = SpanKind::Unspecified),
            RecordField::Status => change_span(record, |span| span.status = SpanStatus::Unset),
            RecordField::ParentSpanId => change_span(record, |span| span.parent_span_id = None),
            // Refused before, as the time is.
            RecordField::Message | RecordField::ObservedTime | RecordField::Sequence | RecordField::Duration => {}
        },
        Field::ScopeName => change_stream(record, |stream| stream.scope_name = "".into()),
        Field::Service => change_stream(record, Stream::remove_service),
        Field::Attribute(key) | Field::Scoped(_, key) => {
            record.attributes.retain(|(name, _)| name != key);
            change_span(record, |span| span.added = span.added.without(key));
            if record.stream.attribute(key).is_some() {
                change_stream(record, |stream| {
                    stream.scope.retain(|(name, _)| name != key);
                    stream.resource.retain(|(name, _)| name != key);
                });
            }
        }
    }
}

fn change_span(record: &mut Record, change: impl FnOnce(&mut Span)) {
    if let Some(span) = &mut record.span {
        change(span);
    }
}

fn change_stream(record: &mut Record, change: impl FnOnce(&mut Stream)) {
    let mut stream = (*record.stream).clone();
    change(&mut stream);
    record.stream = Arc::new(stream);
}

/// A row's cell in the column, or a missing value.
pub(crate) fn find_cell(made: &[super::view::ComputedField], field: &Field) -> Cell {
    made.iter().find(|(made, _)| **made == *field).map_or(Cell::Missing, |(_, cell)| cell.clone())
}
