//! The fields of the matching records: names, types, and how many records have them.
//!
//! A limited number of the newest matches is examined; the result says whether there may be more. Each is read whole,
//! so that a field is counted where a condition on it would find it: an attribute of the record, else of its scope,
//! else of its resource.
//!
//! In a structured body, values other than objects are counted under the name that finds them; so are those within the
//! maps and lists of attributes and bodies. A record whose part turns out to be damaged is not counted.

use crate::limits::ENTRY_BYTES;
use crate::newest::Newest;
use crate::pipeline::{Base, Cell, Parse, View};
use crate::scan::{HeldMemory, PickedRecords, Scan, Window};
use crate::work::Work;
use basics::Timestamp;
use filter::{CutShort, QueryError, QueryGuard, RowValues, Stop};
use model::limits::PARSED_FIELDS_MAX;
use model::{
    Amount, BodyPath, CollectorId, Field, Filter, ParseSyntax, Record, RecordField, RecordPosition, Severity, Signal,
    TimeRange, Value, ValueKind,
};
use record_store::{RecordColumns, Snapshot};
use std::collections::HashMap;
use std::sync::Arc;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct FieldsRequest {
    /// What must match.
    pub filter: Filter,
    /// When it must have been.
    pub range: TimeRange,
    /// Most records that are looked at: the newest ones.
    pub records_max: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct FieldsResult {
    /// The fields, those that most records have first, and equally frequent ones by their names.
    pub fields: Vec<FieldFacts>,
    /// How many records were looked at.
    pub records: u64,
    /// True when older records match as well, or may: the shares are those of the newest ones.
    pub is_sample: bool,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// Why only some of these records were counted.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// One field.
#[derive(Debug, Clone, PartialEq)]
pub struct FieldFacts {
    /// The field.
    pub field: Field,
    /// How many records have it.
    pub records: u64,
    /// How many records have it with a value of each kind; kinds that none has are left out.
    pub kinds: Vec<(ValueKind, u64)>,
}

const KINDS: usize = 8;

/// The fields of a record that are neither attributes nor parts of its body.
fn own_fields(signal: Signal) -> &'static [Field] {
    match signal {
        Signal::Logs => &[
            Field::Body,
            Field::Service,
            Field::Level,
            Field::TraceId,
            Field::SpanId,
            Field::EventName,
            Field::ScopeName,
        ],
        Signal::Spans => &[
            Field::Record(RecordField::Name),
            Field::Service,
            Field::Record(RecordField::Duration),
            Field::Record(RecordField::Kind),
            Field::Record(RecordField::Status),
            Field::TraceId,
            Field::SpanId,
            Field::Record(RecordField::ParentSpanId),
            Field::ScopeName,
        ],
    }
}

/// Counts the fields of the newest records that match.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn fields(snapshot: &Snapshot, request: &FieldsRequest, guard: &QueryGuard) -> Result<FieldsResult, QueryError> {
    let scan = Scan::new(snapshot, &request.filter, Window::from_range(request.range), guard)?;
    let mut result = FieldsResult::default();
    let fields = RecordFields::new()?;
    let mut table = Table::default();
    let stop = count(&scan, request.records_max, &fields, &mut table, &mut result, guard).err();
    result.is_sample |= stop.is_some();
    result.cut_short = scan.cut_short(stop)?;
    result.work = scan.sources.work();
    result.fields = table.into_facts();
    Ok(result)
}

fn count(
    scan: &Scan,
    records_max: usize,
    fields: &RecordFields,
    table: &mut Table,
    result: &mut FieldsResult,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut newest = Newest::new(records_max);
    let progress = scan.newest_first(&mut newest, guard);
    result.scanned = progress.scanned;
    progress.result()?;
    result.is_sample = newest.has_left_out() || progress.is_unfinished;
    let sources = &scan.sources;
    let mut held = HeldMemory::new(sources, guard)?;
    let (mut found, _found_memory) = newest.into_sorted(None);
    // Each source is opened once.
    found.sort_unstable_by_key(|found| (found.source, found.row));
    let mut rest = &found[..];
    while let Some(first) = rest.first() {
        let length = rest.partition_point(|found| found.source == first.source);
        let (of_source, behind) = rest.split_at(length);
        rest = behind;
        let rows: Vec<usize> = of_source.iter().map(|found| found.row).collect();
        let picked = sources.picked(first.source, &rows, guard)?;
        held.read_from(first.source);
        let counted = table.count_source(fields, &picked, &rows, &mut held, guard);
        // A damaged source yields blanks, which must not be counted.
        if sources.is_damaged(first.source, &picked.batch) {
            table.forget_pending();
        } else {
            result.records += table.settle_pending();
        }
        counted?;
    }
    Ok(())
}

/// Lists the fields of records.
pub struct RecordFields {
    json: Parse,
    logfmt: Parse,
}

/// Takes a field and its value.
type EachField<'e> = &'e mut dyn FnMut(Field, &Value) -> Result<(), Stop>;

impl RecordFields {
    /// Prepares the parsers for bodies.
    pub fn new() -> Result<RecordFields, QueryError> {
        Ok(RecordFields {
            json: Parse::new(&ParseSyntax::Json, None)?,
            logfmt: Parse::new(&ParseSyntax::Logfmt, None)?,
        })
    }

    /// Calls `each` for the record's own fields, its attributes, and the paths into these and into its body. A field may
    /// come twice; it then has its first value.
    pub fn for_each(&self, record: &Record, guard: &QueryGuard, each: EachField<'_>) -> Result<(), Stop> {
        let view = record_view(record);
        let signal = if record.span.is_some() { Signal::Spans } else { Signal::Logs };
        for field in own_fields(signal) {
            let value = view.values(field, guard)?.into_iter().next();
            guard.spend(1)?;
            if let Some(value) = value {
                each(field.clone(), &value)?;
            }
        }
        let stream = &record.stream;
        let mut paths = Vec::new();
        for (key, value) in record.attributes.iter().chain(&stream.scope).chain(&stream.resource) {
            guard.spend(key.len())?;
            each(Field::Attribute(key.clone()), value)?;
            paths_into(value, key, &mut paths);
        }
        for path in paths {
            let field = Field::Attribute(path.into());
            if let Some(value) = first_value(record, &field, guard)? {
                each(field, &value)?;
            }
        }
        // The name of a span is not parsed.
        let body_fields = if record.span.is_some() { Vec::new() } else { self.body_fields(record, guard)? };
        for path in body_fields {
            // Of two fields with one name, take the one that a condition finds.
            let field = Field::BodyPath(path);
            if let Some(value) = first_value(record, &field, guard)? {
                each(field, &value)?;
            }
        }
        Ok(())
    }

    /// The paths into a log line, as [`RecordFields::for_each`] finds them in the body of a record.
    pub fn line_paths(&self, line: &str, guard: &QueryGuard) -> Result<Vec<BodyPath>, Stop> {
        let record = Record {
            position: RecordPosition { time: Timestamp(0), sequence: 0, collector: CollectorId(0) },
            observed: Timestamp(0),
            severity: Severity::default(),
            severity_text: Box::default(),
            body: Value::Str(line.into()),
            trace_id: None,
            span_id: None,
            flags: 0,
            event_name: Box::default(),
            dropped_attributes: 0,
            attributes: Vec::new(),
            stream: Arc::default(),
            span: None,
        };
        self.body_fields(&record, guard)
    }

    /// The names of what `parse` would make of the body.
    fn body_fields(&self, record: &Record, guard: &QueryGuard) -> Result<Vec<BodyPath>, Stop> {
        let mut view = record_view(record);
        self.json.run(&mut view, guard)?;
        if view.made.is_empty() {
            self.logfmt.run(&mut view, guard)?;
        }
        let mut paths = Vec::new();
        for (field, cell) in &view.made {
            if let Field::Attribute(name) = &**field
                && let Cell::Value(value) = cell
            {
                paths.push(name.to_string());
                paths_into(value, name, &mut paths);
            }
        }
        Ok(paths.into_iter().filter_map(BodyPath::new).collect())
    }
}

/// Fields and how often they were seen.
#[derive(Default)]
struct Table {
    positions: HashMap<Field, usize>,
    found: Vec<Entry>,
    /// Records of the source that is being read.
    pending_records: u64,
    /// The unique number of the current record.
    record: u64,
}

struct Entry {
    field: Field,
    kinds: [u64; KINDS],
    /// Those of the source that is being read.
    pending: [u64; KINDS],
    /// The last record that had it: a name that comes twice counts once.
    record: u64,
}

impl Table {
    fn count_source(
        &mut self,
        fields: &RecordFields,
        picked: &PickedRecords,
        rows: &[usize],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        for (index, row) in rows.iter().enumerate() {
            let record = RecordColumns::from_batch(&picked.batch).record(picked.row(*row, index));
            self.record += 1;
            fields.for_each(&record, guard, &mut |field, value| self.note(field, value, held))?;
            self.pending_records += 1;
        }
        Ok(())
    }

    fn note(&mut self, field: Field, value: &Value, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let index = match self.positions.get(&field) {
            Some(index) => *index,
            None => {
                let name = match &field {
                    Field::Attribute(key) => key.len(),
                    Field::BodyPath(path) => path.as_str().len(),
                    _ => 0,
                };
                held.take(ENTRY_BYTES + (2 * size_of::<Entry>() + 3 * name) as u64)?;
                self.positions.insert(field.clone(), self.found.len());
                self.found.push(Entry { field, kinds: [0; KINDS], pending: [0; KINDS], record: 0 });
                self.found.len() - 1
            }
        };
        let entry = &mut self.found[index];
        if entry.record != self.record {
            entry.record = self.record;
            entry.pending[value.kind() as usize] += 1;
        }
        Ok(())
    }

    fn settle_pending(&mut self) -> u64 {
        for entry in &mut self.found {
            for (count, pending) in entry.kinds.iter_mut().zip(std::mem::take(&mut entry.pending)) {
                *count += pending;
            }
        }
        std::mem::take(&mut self.pending_records)
    }

    fn forget_pending(&mut self) {
        for entry in &mut self.found {
            entry.pending = [0; KINDS];
        }
        self.pending_records = 0;
    }

    fn into_facts(self) -> Vec<FieldFacts> {
        let facts = self.found.into_iter().map(|entry| {
            let kinds = (0..=u8::MAX).map_while(ValueKind::from_byte).zip(entry.kinds);
            FieldFacts {
                field: entry.field,
                records: entry.kinds.iter().sum(),
                kinds: kinds.filter(|(_, count)| *count > 0).collect(),
            }
        });
        let mut facts: Vec<FieldFacts> = facts.filter(|facts| facts.records > 0).collect();
        facts.sort_by_cached_key(|facts| (std::cmp::Reverse(facts.records), facts.field.column_name()));
        facts
    }
}

/// Lists the paths to the values within a map or list, as far as there is room for their names.
fn paths_into(value: &Value, before: &str, out: &mut Vec<String>) {
    match value {
        Value::Map(entries) => {
            for (key, value) in entries {
                if out.len() >= PARSED_FIELDS_MAX {
                    return;
                }
                let path = format!("{before}.{key}");
                paths_into(value, &path, out);
                if !matches!(value, Value::Map(_)) && !out.contains(&path) {
                    out.push(path);
                }
            }
        }
        Value::Array(values) => {
            for value in values {
                paths_into(value, before, out);
            }
        }
        Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => {}
    }
}

/// The value of a field, as a condition on it would find it.
pub fn first_value(record: &Record, field: &Field, guard: &QueryGuard) -> Result<Option<Value>, Stop> {
    Ok(match record_view(record).value(field, guard)? {
        Cell::Value(value) => Some(value),
        Cell::Duration(nanos) => Some(Value::Str(Amount::from_nanos(nanos).to_string().into())),
        Cell::Missing | Cell::Time(_) => None,
    })
}

fn record_view(record: &Record) -> View<'_> {
    View { base: Base::Record(record), position: Some(record.position), made: Vec::new(), hidden: Vec::new() }
}

#[cfg(test)]
mod tests;
