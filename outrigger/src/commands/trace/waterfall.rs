//! Renders a trace as a waterfall: one span per line, indented below its parent, with a bar that shows when it ran. The
//! log records of a span follow it.

use crate::output::proxies;
use crate::output::records::{Palette, View};
use crate::output::values::{duration, text};
use crate::plural::counted;
use crate::terminal::text::{escaped, fitted};
use api_types::traces::Trace;
use serde_json::Value;
use std::collections::HashMap;

/// Deeper spans are not indented further.
const INDENT_LEVELS_MAX: usize = 24;
/// `250.12ms`
const DURATION_COLUMNS: usize = 9;
/// The minimum widths of names and bars.
const NAME_COLUMNS_MIN: usize = 24;
const BAR_COLUMNS_MIN: usize = 16;

/// The whole trace as text.
pub(super) fn drawn(response: &Trace, columns: usize) -> String {
    let spans = &response.spans;
    let logs = &response.logs;
    let skews = response.trace.as_ref().and_then(|trace| trace.clock_skews.as_deref());
    let mut out = headline(response, logs.len()) + &super::clock_lines(skews);
    let drawing = Drawing::new(spans, logs, columns);
    // Spans whose parent is missing are not indented: each is the root of a partial branch.
    let mut is_drawn = vec![false; spans.len()];
    for root in drawing.children.get("").into_iter().flatten() {
        drawing.span(*root, &mut is_drawn, &mut out);
    }
    // Spans in a cycle of parents are below no root.
    for number in 0..spans.len() {
        drawing.span(number, &mut is_drawn, &mut out);
    }
    drawing.view.logs(drawing.logs.get("").map_or(&[], Vec::as_slice), 0, &mut out);
    if response.end.has_more_spans {
        out.push_str("the trace is truncated: showing its root, errors and longest spans\n");
    }
    if response.end.has_more_logs {
        out.push_str("the trace is truncated: its oldest log records are omitted\n");
    }
    out
}

fn headline(response: &Trace, logs: usize) -> String {
    let Some(trace) = &response.trace else {
        return format!("{} for this trace, but no spans\n", counted(logs, "log record"));
    };
    format!(
        "{} {}  {}  {}, {} failed, {}  {}  {}\n",
        crate::output::traces::trace_service(trace),
        crate::output::traces::trace_name(trace),
        duration(trace.duration_nano),
        counted(trace.spans, "span"),
        trace.errors,
        counted(logs, "log record"),
        crate::output::times::millisecond(trace.time.timestamp()),
        text(&trace.trace_id),
    )
}

struct Drawing<'a> {
    spans: &'a [Value],
    /// Indexes of spans by the id of their parent; under "" when there is none or it is missing.
    children: HashMap<&'a str, Vec<usize>>,
    /// Log records by the id of their span; under "" when that span is missing.
    logs: HashMap<&'a str, Vec<&'a Value>>,
    start: i64,
    length: i64,
    name_columns: usize,
    bar_columns: usize,
    view: LogView,
}

struct LogView(View);

impl LogView {
    fn logs(&self, logs: &[&Value], indent: usize, out: &mut String) {
        for record in logs {
            let mut line = String::new();
            self.0.render(record, &mut line);
            out.push_str(&" ".repeat(indent));
            out.push_str(&line);
        }
    }
}

fn read_id<'a>(record: &'a Value, key: &str) -> &'a str {
    record[key].as_str().unwrap_or("")
}

fn span_start(span: &Value) -> i64 {
    span["time_unix_nano"].as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

fn span_length(span: &Value) -> i64 {
    span["duration_nano"].as_i64().unwrap_or(0).max(0)
}

impl<'a> Drawing<'a> {
    fn new(spans: &'a [Value], logs: &'a [Value], columns: usize) -> Drawing<'a> {
        let known: HashMap<&str, ()> = spans.iter().map(|span| (read_id(span, "span_id"), ())).collect();
        let index = |id: &'a str| if known.contains_key(id) { id } else { "" };
        let mut children: HashMap<&str, Vec<usize>> = HashMap::new();
        for (number, span) in spans.iter().enumerate() {
            let span_id = read_id(span, "span_id");
            let parent = index(read_id(span, "parent_span_id"));
            // A span that names itself as its parent is a root.
            children.entry(if parent == span_id { "" } else { parent }).or_default().push(number);
        }
        let mut logs_by_span: HashMap<&str, Vec<&Value>> = HashMap::new();
        for record in logs {
            logs_by_span.entry(index(read_id(record, "span_id"))).or_default().push(record);
        }
        let start = spans.iter().map(span_start).min().unwrap_or(0);
        let end = spans.iter().map(|span| span_start(span).saturating_add(span_length(span))).max().unwrap_or(0);
        let name_columns = (columns * 2 / 5).max(NAME_COLUMNS_MIN);
        let bar_columns = columns.saturating_sub(name_columns + DURATION_COLUMNS + 3).max(BAR_COLUMNS_MIN);
        let view = LogView(View { palette: Palette::Plain, columns: None, shows_bodies: false });
        let length = end.saturating_sub(start).max(1);
        Drawing { spans, children, logs: logs_by_span, start, length, name_columns, bar_columns, view }
    }

    /// Draws a span and its descendants, except those already drawn.
    fn span(&self, first: usize, is_drawn: &mut [bool], out: &mut String) {
        let mut waiting = vec![(first, 0)];
        while let Some((number, level)) = waiting.pop() {
            if is_drawn[number] {
                continue;
            }
            is_drawn[number] = true;
            let span = &self.spans[number];
            let indent = 2 * level.min(INDENT_LEVELS_MAX);
            let mark = if span["status"] == "error" { "! " } else { "" };
            let service = text(span["service"].as_str().unwrap_or_default());
            let layer = proxies::span_layer(span);
            let name = format!(
                "{}{mark}{service} {layer}{}",
                " ".repeat(indent),
                text(span["name"].as_str().unwrap_or_default())
            );
            let took = duration(span["duration_nano"].as_i64());
            out.push_str(&format!(
                "{} {took:>DURATION_COLUMNS$} {}\n",
                fitted(&name, self.name_columns),
                self.bar(span_start(span), span_length(span))
            ));
            if let Some(message) = span["status_message"].as_str() {
                let message = escaped(message);
                out.push_str(&format!("{}  {message}\n", " ".repeat(indent)));
            }
            if let Some(refusal) = proxies::refusal(span["attributes"]["outrigger.proxy.refusal"].as_str()) {
                out.push_str(&format!("{}  {refusal}\n", " ".repeat(indent)));
            }
            let id = read_id(span, "span_id");
            let logs = if id.is_empty() { None } else { self.logs.get(id) };
            self.view.logs(logs.map_or(&[], Vec::as_slice), indent + 2, out);
            let children = if id.is_empty() { None } else { self.children.get(id) };
            let children = children.into_iter().flatten();
            let mut children: Vec<(usize, usize)> = children.map(|child| (*child, level + 1)).collect();
            children.reverse();
            waiting.append(&mut children);
        }
    }

    /// The bar that shows when a span ran within the trace. A span too short to see gets one mark.
    fn bar(&self, start: i64, length: i64) -> String {
        let before = self.column_at(start.saturating_sub(self.start)).min(self.bar_columns.saturating_sub(1));
        let behind = self.column_at(start.saturating_sub(self.start).saturating_add(length));
        let width = behind.saturating_sub(before);
        let bar = if width == 0 { "▏".to_owned() } else { "█".repeat(width) };
        format!("{}{bar}", " ".repeat(before))
    }

    /// Maps a time since the start of the trace to a column of the bar.
    fn column_at(&self, nanos: i64) -> usize {
        let columns = i128::try_from(self.bar_columns).unwrap_or(i128::MAX);
        let index = i128::from(nanos) * columns / i128::from(self.length);
        usize::try_from(index.clamp(0, columns)).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests;
