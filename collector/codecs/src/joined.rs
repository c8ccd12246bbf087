//! Separates what an agent has joined by mistake.
//!
//! An agent appends a stack trace to the line before it, whatever that line says. After a whole JSON line, or after a line
//! of a level below warn, the rest is a record of its own. Left together, a crash would be shown as an info line.
//!
//! Start at [`separate`].

use crate::CodecError;
use crate::limits::RECORD_BYTES_MAX;
use crate::otlp::schema::{any_value, export_request, log_record, resource_records, scope_records};
use crate::otlp::value::{Scalar, find_scalar};
use crate::protobuf::{Fields, Malformation, MessageWriter, text};
use log_parser::{LineReader, crash};
use model::{Level, LineSyntax, json};

/// The fields that lead from a request to a log record.
const PATH: [u32; 3] = [export_request::RESOURCES, resource_records::SCOPES, scope_records::RECORDS];

/// What a record may grow by when it gets another body, with the lengths of the messages around it.
const FRAME_BYTES: usize = 24;

/// The most that [`separate`] writes, and allocates.
///
/// # Errors
/// When the request is not protobuf.
pub fn separated_bytes_max(request: &[u8]) -> Result<usize, CodecError> {
    Ok(request.len() + added_bytes(request, &PATH)?)
}

/// Rewrites an OTLP request of logs with two records for each joined one. Both keep its times and attributes.
///
/// # Errors
/// When the request is not protobuf.
pub fn separate(request: &[u8]) -> Result<Vec<u8>, CodecError> {
    let mut out = Vec::with_capacity(separated_bytes_max(request)?);
    copy(request, &PATH, &mut MessageWriter::new(&mut out))?;
    Ok(out)
}

/// The two records in a body; `None` if it is one.
pub(crate) fn split(body: &[u8]) -> Option<(&str, &str)> {
    let body = text::checked(body)?;
    let (first, rest) = body.split_once('\n').filter(|(_, rest)| !rest.trim().is_empty())?;
    if LineSyntax::new(first.as_bytes()) == LineSyntax::Json {
        return json::members(first, &mut |_, _| ()).map(|()| (first, rest.trim_start_matches(['\r', '\n'])));
    }
    let start = crash::find(body).map(|crash| crash.start).filter(|start| *start > 0)?;
    let (before, stack) = body.split_at_checked(start)?;
    let is_calm = LineReader::default().severity(first).is_some_and(|severity| severity < Level::Warn.lowest().0);
    is_calm.then_some((before.trim_end(), stack))
}

/// What the second records add to a message.
fn added_bytes(message: &[u8], path: &[u32]) -> Result<usize, Malformation> {
    let Some((wanted, rest)) = path.split_first() else {
        let Ok(Some((first, second))) = record_bodies(message) else { return Ok(0) };
        return Ok(message.len() - first.len() - second.len() + 2 * FRAME_BYTES);
    };
    let mut bytes = 0;
    each_field(message, |number, value, _| {
        if let Some(inner) = value
            && number == *wanted
        {
            bytes += added_bytes(inner, rest)?;
        }
        Ok(())
    })?;
    Ok(bytes)
}

fn copy(message: &[u8], path: &[u32], out: &mut MessageWriter<'_>) -> Result<(), Malformation> {
    each_field(message, |number, value, written| match (path.split_first(), value) {
        (Some((records, [])), Some(record)) if *records == number => {
            // Validation rejects a record that cannot be read.
            let Ok(Some((first, second))) = record_bodies(record) else {
                out.raw(written);
                return Ok(());
            };
            write_record(record, first, &[log_record::BODY], out)?;
            let of_first = [log_record::BODY, log_record::SEVERITY_TEXT, log_record::TRACE_ID, log_record::SPAN_ID];
            write_record(record, second, &of_first, out)
        }
        (Some((next, rest)), Some(inner)) if *next == number => {
            let open = out.begin_about(number, inner.len());
            copy(inner, rest, out)?;
            out.end_short(open);
            Ok(())
        }
        _ => {
            out.raw(written);
            Ok(())
        }
    })
}

fn record_bodies(record: &[u8]) -> Result<Option<(&str, &str)>, Malformation> {
    // Validation has rejected it.
    if record.len() as u64 > RECORD_BYTES_MAX {
        return Ok(None);
    }
    let mut fields = Fields::new(record);
    let mut body = None;
    let mut severity = 0;
    while let Some(field) = fields.next()? {
        match field.number {
            log_record::BODY => body = find_scalar(field.bytes()?)?,
            log_record::SEVERITY_NUMBER => severity = field.varint()?,
            _ => {}
        }
    }
    Ok(match body {
        Some(Scalar::Str(text)) if severity == 0 => split(text),
        _ => None,
    })
}

fn write_record(record: &[u8], body: &str, left_out: &[u32], out: &mut MessageWriter<'_>) -> Result<(), Malformation> {
    let open = out.begin_about(scope_records::RECORDS, record.len());
    each_field(record, |number, _, written| {
        out.raw(if left_out.contains(&number) { &[] } else { written });
        Ok(())
    })?;
    let value = out.begin_about(log_record::BODY, body.len());
    out.bytes(any_value::STRING, body.as_bytes());
    out.end_short(value);
    out.end_short(open);
    Ok(())
}

/// Passes on each field's number, its value if it has a length, and all its bytes.
fn each_field<'a>(
    message: &'a [u8],
    mut each: impl FnMut(u32, Option<&'a [u8]>, &'a [u8]) -> Result<(), Malformation>,
) -> Result<(), Malformation> {
    let mut fields = Fields::new(message);
    let mut start = 0;
    while let Some(field) = fields.next()? {
        let end = message.len() - fields.left();
        each(field.number, field.bytes().ok(), message.get(start..end).unwrap_or_default())?;
        start = end;
    }
    Ok(())
}
