//! Fills the fields that a sender left empty from what a log line says.
//!
//! Agents that read the output of containers send lines, not records. The severity, the time, the ids of trace and span
//! and the exception are then taken from the record's attributes, or from its body. The Kubernetes metadata of a shipper
//! and a `service.name` in the line become attributes of the resource. The message is derived when it is read
//! ([`model::message_in_body`]).
//!
//! Always true:
//! - nothing that was sent is changed or removed, except that the service of a line replaces a placeholder such as
//!   `service.name=unknown_service`;
//! - the result depends only on the records and the [`Bounds`], so a replay of the write-ahead log repeats it, and a rule sees
//!   what a search sees;
//! - a line is read once, into buffers that serve the whole request;
//! - the records stay within the memory that validation estimated. An exception or a stream that would not fit is left
//!   out, and its text is still in the record.
//!
//! Start at [`fill`]. [`names`] lists what loggers call their fields. [`layout`] reads the lines of a file, with what its
//! first lines have shown.
#![deny(clippy::indexing_slicing)]

pub mod access;
mod bounds;
mod clues;
pub mod crash;
mod exception;
pub mod header_time;
mod ids;
pub mod layout;
pub mod level;
pub mod limits;
mod line_reader;
mod names;
mod plain;
pub mod pod_name;
mod reader;
mod resource;
pub mod severity;
pub mod time;
pub mod time_format;

pub use bounds::Bounds;
pub use line_reader::LineReader;
pub use names::{id_key, is_level_key, is_time_key, may_name_service};
pub use reader::{span_id, trace_id};
pub use resource::{is_resource_key_of_lines, may_name_resource};

use bounds::Allowance;
use exception::Exceptions;
use model::limits::{ATTRIBUTE_CHARGE_BYTES, KEY_CHARGE_BYTES, RECORD_CHARGE_BYTES};
use model::{DecodedRecords, LineSyntax, TextColumn, ValueKind};
use reader::{Reader, SentFields};
use resource::Resources;
use time::Window;

/// Completes decoded log records, each by itself.
pub fn fill(batch: &mut DecodedRecords, bounds: &Bounds) {
    let names: Vec<_> = batch.attributes.keys.iter().map(|key| names::classify(key)).collect();
    let has_names = names.iter().flatten().any(|name| !name.meaning.is_only_a_clue());
    let has_names_for_all = names.iter().flatten().any(|name| !name.meaning.is_only_for_lines());
    let mut allowance = Allowance(bounds.head_bytes.saturating_sub(charged_bytes(batch)));
    let mut severity_texts = batch.severity.contains(&0).then(|| TextColumn::with_capacity(batch.len(), 0));
    let mut reader = Reader::default();
    let mut exceptions = Exceptions::default();
    let mut resources = Resources::default();
    let times = batch.time_unix_nano.iter_mut().zip(&batch.observed_time_unix_nano);
    let ids = batch.trace_id.iter_mut().zip(&mut batch.span_id);
    let rows = batch.severity.iter_mut().zip(&batch.body_kind).zip(&mut batch.stream).zip(times).zip(ids);
    for (row, ((((severity, kind), stream), (time, observed)), (trace_id, span_id))) in rows.enumerate() {
        let body = if matches!(kind, ValueKind::Str | ValueKind::Map) { batch.body.get(row) } else { "" };
        let is_line =
            *severity == 0 || LineSyntax::new(body.as_bytes()) != LineSyntax::Plain || crash::is_handler_panic(body);
        // A logging library names its logger. Without one, the severity is that of syslog, a label or an agent.
        let is_text = is_line || batch.streams.get(*stream as usize).is_some_and(|stream| stream.scope_name.is_empty());
        let mut severity_text = batch.severity_text.get(row);
        if is_text || has_names_for_all || (has_names && *time == 0) {
            let sent = SentFields {
                is_line,
                has_severity: *severity != 0,
                has_time: *time != 0,
                has_trace_id: *trace_id != [0; 16],
                has_span_id: *span_id != [0; 8],
            };
            reader.begin(sent, Window::new(bounds, *observed));
            if has_names {
                reader.attributes(&batch.attributes, row, &names);
            }
            if is_text {
                reader.body(body);
            }
            if let Some((number, text)) = reader.severity() {
                *severity = number;
                severity_text = if severity_text.is_empty() { text } else { severity_text };
            }
            *time = reader.time.value.unwrap_or(*time);
            *trace_id = reader.trace_id.value.unwrap_or(*trace_id);
            if *trace_id != [0; 16]
                && let Some(found) = reader.span_id.value
            {
                *span_id = found;
            }
            if reader.texts.has_any() {
                *stream = resources.stream(&reader.texts, *stream, &mut batch.streams, &mut allowance);
                // Without a level, a field named `error` may mean anything.
                if *severity != 0 && !reader.has_sent_exception {
                    exceptions.add(row, &reader.texts, &mut allowance);
                }
            }
        }
        if let Some(texts) = &mut severity_texts {
            texts.push(severity_text);
        }
    }
    if let Some(texts) = severity_texts {
        batch.severity_text = texts;
    }
    exceptions.append_to(&mut batch.attributes);
    resources.remove_unused(batch);
}

/// The memory of decoded records at validation's prices, with a severity text for each record that may get one.
pub fn charged_bytes(batch: &DecodedRecords) -> u64 {
    let attributes = &batch.attributes;
    let columns = [&batch.body, &batch.severity_text, &batch.event_name, &attributes.text];
    let texts: usize = columns.iter().map(|column| column.as_parts().0.len()).sum();
    let without_severity = batch.severity.iter().filter(|severity| **severity == 0).count();
    let keys: u64 = attributes.keys.iter().map(|key| KEY_CHARGE_BYTES + key.len() as u64).sum();
    let streams: u64 = batch.streams.iter().map(resource::charged_bytes).sum();
    batch.len() as u64 * RECORD_CHARGE_BYTES
        + attributes.key.len() as u64 * ATTRIBUTE_CHARGE_BYTES
        + without_severity as u64 * crate::limits::SEVERITY_TEXT_CHARGE_BYTES
        + texts as u64
        + keys
        + streams
}
