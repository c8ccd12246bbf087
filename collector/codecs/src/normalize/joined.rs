//! Separates what an agent has joined by mistake.
//!
//! An agent appends a stack trace to the line before it, whatever that line says. After a whole JSON line, or after a line
//! of a level below warn, the rest is a record of its own. Left together, a crash would be shown as an info line.

use crate::otlp::edit::SentRecord;
use crate::otlp::value::BodyBytes;
use crate::protobuf::text;
use log_parser::{LineReader, crash};
use model::{Level, LineSyntax, json};

/// The bodies of the two records that this one should be; `None` if it is one.
pub(super) fn bodies(record: SentRecord<'_>) -> Option<(&str, &str)> {
    match record.body_bytes() {
        BodyBytes::Text(body) if crash::may_be_in(body) && !record.has_severity_number() => split(body),
        BodyBytes::Text(_) | BodyBytes::Nested(_) | BodyBytes::Other => None,
    }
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
