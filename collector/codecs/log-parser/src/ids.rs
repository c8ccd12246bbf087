//! The ids of a trace and a span in a line of plain text: `[TRACE-SPAN]` as Spring Boot writes them, `[app,TRACE,SPAN]` as
//! Sleuth does, or after a name such as `trace_id=`, `traceId: ` or `traceparent=`.

use crate::limits::{LINE_HEADER_WORDS_MAX, LINE_IDS_BYTES_MAX};
use crate::names::Meaning;
use memchr::memmem::Finder;
use std::sync::LazyLock;

/// The names without their first letter, which may be in either case.
static TRACE: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("race"));
static SPAN: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("pan"));

/// Passes the ids in the first line of a text to `show`.
pub(crate) fn read(text: &str, show: &mut dyn FnMut(Meaning, &str)) {
    let (start, _) = text.split_at(text.floor_char_boundary(LINE_IDS_BYTES_MAX));
    let line = memchr::memchr(b'\n', start.as_bytes()).and_then(|end| start.get(..end)).unwrap_or(start);
    if let Some((trace_id, span_id)) = in_brackets(line) {
        show(Meaning::TraceId, trace_id);
        return show(Meaning::SpanId, span_id);
    }
    for name_end in find_ends(line, &TRACE, b't') {
        if let Some(header) = name_end.strip_prefix("parent").and_then(value) {
            return show(Meaning::Traceparent, header);
        }
        if let Some(trace_id) = id_after(name_end) {
            show(Meaning::TraceId, trace_id);
            let span_id = find_ends(line, &SPAN, b's').find_map(id_after);
            if let Some(span_id) = span_id {
                show(Meaning::SpanId, span_id);
            }
            return;
        }
    }
}

fn in_brackets(line: &str) -> Option<(&str, &str)> {
    memchr::memchr_iter(b'[', line.as_bytes()).take(LINE_HEADER_WORDS_MAX).find_map(|open| {
        let (group, _) = line.get(open + 1..)?.split_once(']').filter(|(group, _)| group.len() > 32)?;
        let words = group.split(['-', ',', ' ', '/']);
        let mut pairs = words.clone().zip(words.skip(1));
        pairs.find(|(trace, span)| matches!(trace.len(), 16 | 32) && span.len() == 16 && is_hex(trace) && is_hex(span))
    })
}

/// Whether a word has only hexadecimal digits.
fn is_hex(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The text after each occurrence of a name, except in `parent_span_id` and the like.
fn find_ends<'t>(line: &'t str, name: &'t Finder<'static>, first: u8) -> impl Iterator<Item = &'t str> {
    name.find_iter(line.as_bytes()).filter_map(move |at| {
        let (letter, before) = line.as_bytes().get(..at)?.split_last()?;
        let is_of_parent = before.strip_suffix(b"_").unwrap_or(before).ends_with(b"arent");
        if letter.to_ascii_lowercase() != first || is_of_parent {
            return None;
        }
        line.get(at + name.needle().len()..)
    })
}

/// The id after `trace` or `span`, as in `_id=…` or `Id: …`.
fn id_after(name_end: &str) -> Option<&str> {
    let (suffix, rest) = name_end.strip_prefix(['_', '-', '.']).unwrap_or(name_end).split_at_checked(2)?;
    value(rest).filter(|id| suffix.eq_ignore_ascii_case("id") && matches!(id.len(), 16 | 32))
}

fn value(after_name: &str) -> Option<&str> {
    let rest =
        after_name.trim_start_matches(['"', '\'']).strip_prefix(['=', ':'])?.trim_start_matches([' ', '"', '\'']);
    rest.split(|next: char| !next.is_ascii_alphanumeric() && next != '-').next()
}
