//! Records as rows of `logs` and `spans`, with the columns in the order of `schema.rs`.
//!
//! Attributes keep their order and their repeated keys. Each value is stored as its text, beside its kind.

use crate::row_binary::{RowReader, RowWriter};
use crate::words::{is_plain, push_words};
use basics::{TextHash, Timestamp};
use model::{AttributeRows, CollectorId, DecodedRecords, Record, RecordPosition, Signal, Stream, Value, ValueKind};
use record_store::ResolvedRecords;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// What a row says about a record besides its own fields.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RowContext<'a> {
    pub(crate) signal: Signal,
    pub(crate) tenant: &'a str,
    pub(crate) collector: CollectorId,
    pub(crate) service: &'a str,
    pub(crate) sender: u64,
    pub(crate) stream: u64,
    /// Unix time in seconds.
    pub(crate) expires: u32,
}

/// Appends the row of a record, without the marks of a span or the pattern of a log record.
pub(crate) fn write(out: &mut Vec<u8>, ctx: RowContext<'_>, resolved: &ResolvedRecords, row: usize) {
    let records = &resolved.records;
    let attributes = &resolved.records.attributes;
    let body_kind = records.body_kind.get(row).copied().unwrap_or(ValueKind::Str);
    let body = records.body.get(row);
    let entries = attributes.entries(row);
    let mut scalar = String::new();
    let mut words = String::new();
    if !is_plain(body) || entries.clone().any(|entry| !is_plain(attributes.text.get(entry))) {
        push_words(&mut words, body_kind, body);
        for entry in entries.clone() {
            push_words(&mut words, attributes.kind[entry], attribute_text(attributes, entry, &mut scalar));
        }
    }
    out.text(ctx.tenant);
    out.text(ctx.service);
    out.extend(ctx.sender.to_le_bytes());
    out.extend(ctx.expires.to_le_bytes());
    out.text(&words);
    out.extend(resolved.time[row].to_le_bytes());
    out.extend(resolved.sequence[row].to_le_bytes());
    out.extend(ctx.collector.0.to_le_bytes());
    out.extend(ctx.stream.to_le_bytes());
    out.push(resolved.severity[row]);
    out.text(body);
    out.push(body_kind as u8);
    out.extend(records.trace_id[row]);
    out.extend(records.span_id[row]);
    out.extend(records.flags[row].to_le_bytes());
    out.extend(records.dropped_attributes[row].to_le_bytes());
    out.length(entries.len());
    for entry in entries.clone() {
        out.text(&attributes.keys[attributes.key[entry] as usize]);
        out.text(attribute_text(attributes, entry, &mut scalar));
    }
    out.length(entries.len());
    out.extend(attributes.kind[entries].iter().map(|kind| *kind as u8));
    match ctx.signal {
        Signal::Logs => {
            out.extend(resolved.observed[row].to_le_bytes());
            out.text(records.severity_text.get(row));
            out.text(records.event_name.get(row));
        }
        Signal::Spans => {
            let spans = &records.spans;
            out.extend(spans.duration[row].to_le_bytes());
            out.extend(spans.parent_span_id[row]);
            out.extend([spans.kind[row], spans.status[row], spans.added[row]]);
        }
    }
}

/// The text of an attribute's value. That of a number or a bool is written to `scalar`.
fn attribute_text<'a>(attributes: &'a AttributeRows, entry: usize, scalar: &'a mut String) -> &'a str {
    let bits = attributes.bits[entry];
    let value = match attributes.kind[entry] {
        ValueKind::Bool => Value::Bool(bits != 0),
        ValueKind::Int => Value::Int(bits.cast_signed()),
        ValueKind::Double => Value::Double(f64::from_bits(bits)),
        ValueKind::Empty | ValueKind::Str | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => {
            return attributes.text.get(entry);
        }
    };
    scalar.clear();
    value.write_text_form(scalar);
    scalar
}

/// A row that was read. Its texts are borrowed from the response.
#[derive(Debug, Clone, Default)]
pub(crate) struct Row<'a> {
    pub(crate) time: i64,
    sequence: u64,
    collector: CollectorId,
    pub(crate) stream: u64,
    pub(crate) severity: u8,
    body: &'a str,
    body_kind: u8,
    trace_id: [u8; 16],
    span_id: [u8; 8],
    flags: u32,
    dropped_attributes: u32,
    /// Keys and values in turn, still encoded.
    attributes: &'a [u8],
    attribute_kinds: &'a [u8],
    observed: i64,
    severity_text: &'a str,
    event_name: &'a str,
    duration: i64,
    parent_span_id: [u8; 8],
    pub(crate) kind: u8,
    pub(crate) status: u8,
    added: u8,
}

impl<'a> Row<'a> {
    /// Reads the next row; `None` if it is cut.
    pub(crate) fn read(input: &mut RowReader<'a>, signal: Signal) -> Option<Row<'a>> {
        let mut row = Row {
            time: input.i64()?,
            sequence: input.u64()?,
            collector: CollectorId(input.u32()?),
            stream: input.u64()?,
            severity: input.u8()?,
            body: input.text()?,
            body_kind: input.u8()?,
            trace_id: input.fixed()?,
            span_id: input.fixed()?,
            flags: input.u32()?,
            dropped_attributes: input.u32()?,
            ..Row::default()
        };
        let count = input.length()?;
        let start = input.0;
        for _ in 0..2 * count {
            input.bytes().map(drop)?;
        }
        row.attributes = &start[..start.len() - input.0.len()];
        row.attribute_kinds = input.bytes().filter(|kinds| kinds.len() == count)?;
        match signal {
            Signal::Logs => {
                row.observed = input.i64()?;
                row.severity_text = input.text()?;
                row.event_name = input.text()?;
            }
            Signal::Spans => {
                row.duration = input.i64()?;
                row.parent_span_id = input.fixed()?;
                [row.kind, row.status, row.added] = input.fixed()?;
            }
        }
        Some(row)
    }

    /// An empty record of a stream, for a filter to judge. Probes must be numbered from 0.
    pub(crate) fn probe(number: u64, stream: u64) -> Row<'a> {
        Row { time: 1, sequence: number, stream, ..Row::default() }
    }

    /// The same fields in a probe.
    pub(crate) fn numbered(self, number: u64) -> Row<'a> {
        Row { time: 1, sequence: number, collector: CollectorId(0), ..self }
    }

    /// Like [`Row::numbered`], for probes that keep their times, and are numbered in the order of those.
    pub(crate) fn numbered_in_time(self, number: u64) -> Row<'a> {
        Row { sequence: number, collector: CollectorId(0), ..self }
    }

    pub(crate) fn position(&self) -> RecordPosition {
        RecordPosition { time: Timestamp(self.time), sequence: self.sequence, collector: self.collector }
    }
}

/// Builds batches of the head's kind, each of one collector. `None` if a value is invalid, or `stream_of` lacks a stream.
pub(crate) fn build_batches<'a>(
    signal: Signal,
    rows: impl Iterator<Item = &'a Row<'a>>,
    stream_of: &dyn Fn(u64) -> Option<Arc<Stream>>,
) -> Option<Vec<engine::Batch>> {
    let mut by_collector: BTreeMap<CollectorId, GatheredColumns<'_>> = BTreeMap::new();
    for row in rows {
        by_collector.entry(row.collector).or_default().push(signal, row, stream_of)?;
    }
    let batches = by_collector.into_iter().flat_map(|(id, all)| all.resolved.into_batches(signal, id, all.streams));
    Some(batches.collect())
}

/// Spans as a request would have brought them. `None` as for [`build_batches`].
pub(crate) fn decoded_spans(
    rows: &[Row<'_>],
    stream_of: &dyn Fn(u64) -> Option<Arc<Stream>>,
) -> Option<DecodedRecords> {
    let mut gathered = GatheredColumns::default();
    for row in rows {
        gathered.push(Signal::Spans, row, stream_of)?;
    }
    Some(DecodedRecords {
        streams: gathered.streams.into_iter().map(Arc::unwrap_or_clone).collect(),
        time_unix_nano: rows.iter().map(|row| row.time.cast_unsigned()).collect(),
        ..gathered.resolved.records
    })
}

/// Stored records in the form of a request.
pub(crate) fn resolve_records(all: &[Record]) -> ResolvedRecords {
    let encoded = Vec::from_iter(all.iter().map(|record| {
        let mut attributes = Vec::new();
        for (key, value) in &record.attributes {
            for text in [&**key, &column_text(value)] {
                attributes.text(text);
            }
        }
        (
            column_text(&record.body),
            attributes,
            Vec::from_iter(record.attributes.iter().map(|(_, value)| value.kind() as u8)),
        )
    }));
    let mut gathered = GatheredColumns::default();
    for (record, (body, attributes, attribute_kinds)) in all.iter().zip(&encoded) {
        let mut row = Row {
            time: record.position.time.0,
            sequence: record.position.sequence,
            collector: record.position.collector,
            stream: Arc::as_ptr(&record.stream).addr() as u64,
            severity: record.severity.0,
            body,
            body_kind: record.body.kind() as u8,
            trace_id: record.trace_id.map_or([0; 16], |id| *id.bytes()),
            span_id: record.span_id.map_or([0; 8], |id| *id.bytes()),
            flags: record.flags,
            dropped_attributes: record.dropped_attributes,
            attributes,
            attribute_kinds,
            observed: record.observed.0,
            severity_text: &record.severity_text,
            event_name: &record.event_name,
            ..Row::default()
        };
        if let Some(span) = record.span {
            row.duration = span.duration_nanos;
            row.parent_span_id = span.parent_span_id.map_or([0; 8], |id| *id.bytes());
            row.kind = span.kind.number();
            row.status = span.status.number();
            row.added = span.added.0;
        }
        let signal = if record.span.is_some() { Signal::Spans } else { Signal::Logs };
        gathered.push(signal, &row, &|_| Some(record.stream.clone())).expect("the texts of values can be read back");
    }
    gathered.resolved.records.streams = gathered.streams.into_iter().map(Arc::unwrap_or_clone).collect();
    gathered.resolved
}

/// Formats a value as a column stores it.
fn column_text(value: &Value) -> String {
    let mut text = String::new();
    // A column holds a string without its quotes.
    match value {
        Value::Empty => {}
        Value::Str(string) => text.push_str(string),
        Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
            value.write_text_form(&mut text)
        }
    }
    text
}

/// The rows of one collector, in columns.
#[derive(Default)]
struct GatheredColumns<'a> {
    resolved: ResolvedRecords,
    streams: Vec<Arc<Stream>>,
    stream_numbers: HashMap<u64, u32, TextHash>,
    key_numbers: HashMap<&'a str, u32, TextHash>,
}

impl<'a> GatheredColumns<'a> {
    fn push(&mut self, signal: Signal, row: &Row<'a>, stream_of: &dyn Fn(u64) -> Option<Arc<Stream>>) -> Option<()> {
        self.push_attributes(row)?;
        let ResolvedRecords { time, sequence, observed, severity, records } = &mut self.resolved;
        let next = u32::try_from(self.streams.len()).ok()?;
        let stream = *self.stream_numbers.entry(row.stream).or_insert(next);
        if stream == next {
            self.streams.push(stream_of(row.stream)?);
        }
        time.push(row.time);
        sequence.push(row.sequence);
        severity.push(row.severity);
        records.stream.push(stream);
        records.body.push(row.body);
        records.trace_id.push(row.trace_id);
        records.span_id.push(row.span_id);
        records.flags.push(row.flags);
        records.dropped_attributes.push(row.dropped_attributes);
        match signal {
            Signal::Logs => {
                observed.push(row.observed);
                records.body_kind.push(ValueKind::from_byte(row.body_kind)?);
                records.severity_text.push(row.severity_text);
                records.event_name.push(row.event_name);
            }
            Signal::Spans => {
                records.spans.duration.push(row.duration);
                records.spans.parent_span_id.push(row.parent_span_id);
                records.spans.kind.push(row.kind);
                records.spans.status.push(row.status);
                records.spans.added.push(row.added);
            }
        }
        Some(())
    }

    fn push_attributes(&mut self, row: &Row<'a>) -> Option<()> {
        let attributes = &mut self.resolved.records.attributes;
        let mut input = RowReader(row.attributes);
        for kind in row.attribute_kinds {
            let key = input.text()?;
            let text = input.text()?;
            let kind = ValueKind::from_byte(*kind)?;
            let next = u32::try_from(attributes.keys.len()).ok()?;
            let number = *self.key_numbers.entry(key).or_insert(next);
            if number == next {
                attributes.keys.push(key.into());
            }
            let (bits, text) = match kind {
                ValueKind::Bool => (u64::from(text == "true"), ""),
                ValueKind::Int => (text.parse::<i64>().ok()?.cast_unsigned(), ""),
                ValueKind::Double => match Value::parse_text_form(text)? {
                    Value::Double(number) => (number.to_bits(), ""),
                    _ => return None,
                },
                ValueKind::Empty | ValueKind::Str | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => (0, text),
            };
            attributes.key.push(number);
            attributes.kind.push(kind);
            attributes.bits.push(bits);
            attributes.text.push(text);
        }
        attributes.ends.push(u32::try_from(attributes.key.len()).ok()?);
        Some(())
    }
}
