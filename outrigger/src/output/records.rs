//! Renders a record for a terminal: time, level, service, text. Long lines wrap under their text so that nothing
//! is hidden. The further lines of a stack trace follow, indented, so only a record begins in the first column.
//!
//! All text from senders is escaped first: no byte of a record can move the cursor, change colours, reorder text or
//! forge a line.

use super::times::millisecond_from_text;
use super::values::rounded_duration;
use crate::terminal::text::{escaped, fitted, push, uncoloured, width};
use serde_json::Value;
use unicode_width::UnicodeWidthChar;

/// Longer service names are truncated; the JSON form has them in full.
const SERVICE_COLUMNS_MAX: usize = 20;
/// `2026-11-24T10:30:00.123Z`, and the same with an offset such as `+09:00`.
const TIME_COLUMNS_MIN: usize = 24;
const TIME_COLUMNS_MAX: usize = 29;
/// Precedes the further lines of a record.
const CONTINUATION: &str = "    ";
const LEVEL_COLUMNS: usize = 5;
/// The text column is never squeezed below this.
const TEXT_COLUMNS_MIN: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Palette {
    Plain,
    Ansi,
}

/// A way to show records.
pub(crate) struct View {
    pub(crate) palette: Palette,
    /// The width of the terminal; `None` when the output is not a terminal, and nothing is then wrapped.
    pub(crate) columns: Option<usize>,
    /// Shows a structured body whole, instead of its message.
    pub(crate) shows_bodies: bool,
}

impl View {
    /// A view without colours and bodies.
    pub(crate) fn plain(columns: Option<usize>) -> View {
        View { palette: Palette::Plain, columns, shows_bodies: false }
    }

    /// Appends a record and a newline.
    pub(crate) fn render(&self, record: &Value, out: &mut String) {
        let time = millisecond_from_text(field_text(record, "time"));
        let time_columns = width(&time).clamp(TIME_COLUMNS_MIN, TIME_COLUMNS_MAX);
        let time = fitted(&time, time_columns);
        let level = field_text(record, "level");
        let service = field_text(record, "service");
        self.painted(out, "2", &time);
        out.push(' ');
        self.painted(out, level_color(level), &fitted(&level.to_uppercase(), LEVEL_COLUMNS));
        out.push(' ');
        let service_columns = if service.is_empty() { 1 } else { width(&escaped(service)).min(SERVICE_COLUMNS_MAX) };
        self.painted(out, "36", &fitted(if service.is_empty() { "-" } else { service }, service_columns));
        out.push(' ');
        let indent = time_columns + LEVEL_COLUMNS + service_columns + 3;
        let own_message = if !self.shows_bodies { record.get("message") } else { None };
        let mut further_lines = Vec::new();
        self.wrapped(&message(record, own_message, &mut further_lines), indent, out);
        out.push('\n');
        for line in further_lines {
            out.push_str(CONTINUATION);
            self.wrapped(&line, CONTINUATION.len(), out);
            out.push('\n');
        }
    }

    fn painted(&self, out: &mut String, color: &str, text: &str) {
        match self.palette {
            Palette::Ansi if !color.is_empty() => push(out, format_args!("\x1b[{color}m{text}\x1b[0m")),
            Palette::Ansi | Palette::Plain => out.push_str(text),
        }
    }

    fn wrapped(&self, text: &str, indent: usize, out: &mut String) {
        let Some(columns) = self.columns else {
            out.push_str(text);
            return;
        };
        let available = columns.saturating_sub(indent).max(TEXT_COLUMNS_MIN);
        let mut used = 0;
        for character in text.chars() {
            let character_columns = character.width().unwrap_or(0);
            if used + character_columns > available {
                push(out, format_args!("\n{:indent$}", ""));
                used = 0;
            }
            used += character_columns;
            out.push(character);
        }
    }
}

/// The message or else the body, followed by the trace and the record's own attributes. A span shows its name instead of a body, with its
/// duration and why it failed. What does not fit on one line is added to `further_lines`.
fn message(record: &Value, own_message: Option<&Value>, further_lines: &mut Vec<String>) -> String {
    let mut text =
        match own_message.or_else(|| record.get("body")).or_else(|| record.get("name")).unwrap_or(&Value::Null) {
            Value::String(body) => {
                let body = uncoloured(body);
                let mut lines = body.trim_end_matches(['\r', '\n']).lines();
                let first = escaped(lines.next().unwrap_or_default());
                further_lines.extend(lines.map(further_line));
                first
            }
            Value::Null => String::new(),
            other => escaped(&other.to_string()),
        };
    for key in ["duration", "status", "status_message"] {
        let own_text = field_text(record, key);
        if !own_text.is_empty() {
            push(&mut text, format_args!(" {key}={}", escaped(&quoted(&rounded_duration(own_text)))));
        }
    }
    if let Some(Value::Object(attributes)) = record.get("attributes") {
        for (key, value) in attributes.iter().filter(|(key, _)| !repeats_resource(record, key)) {
            let shown = match value {
                Value::String(value) => uncoloured(value),
                other => other.to_string(),
            };
            if shown.trim_end().contains('\n') {
                further_lines.push(format!("{}:", escaped(key)));
                further_lines.extend(shown.trim_end().lines().map(further_line));
            } else {
                push(&mut text, format_args!(" {}={}", escaped(key), escaped(&quoted(&shown))));
            }
        }
    }
    let trace = field_text(record, "trace_id");
    if !trace.is_empty() {
        push(&mut text, format_args!(" trace_id={}", escaped(trace)));
    }
    text
}

/// Whether an attribute holds Kubernetes metadata that the resource also has.
///
/// Fluent Bit's metadata describes the resource, which is not shown either.
fn repeats_resource(record: &Value, key: &str) -> bool {
    key == "kubernetes" && record["resource"]["k8s.pod.name"].is_string()
}

/// Quotes a value that would otherwise read as several words.
fn quoted(text: &str) -> String {
    if text.is_empty() || text.contains([' ', '"', '=']) { format!("{text:?}") } else { text.to_owned() }
}

/// Java indents the frames of a stack trace with tabs.
fn further_line(line: &str) -> String {
    escaped(&line.replace('\t', CONTINUATION))
}

fn level_color(level: &str) -> &'static str {
    match level {
        "fatal" => "1;31",
        "error" => "31",
        "warn" => "33",
        "info" => "32",
        "debug" | "trace" => "2",
        _ => "",
    }
}

fn field_text<'a>(record: &'a Value, key: &str) -> &'a str {
    record.get(key).and_then(Value::as_str).unwrap_or("")
}

#[cfg(test)]
mod tests;
