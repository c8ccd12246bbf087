//! Records as CSV (RFC 4180): a line each, fields in quotes where they need them, a header line first.
//!
//! Any sender of log records can write `=HYPERLINK(…)` into it, and a spreadsheet that opens the file would run that.

use api_core::render;
use basics::Timestamp;
use executor::Cell;
use model::{Amount, Field, Record, Signal, Value, Zone};
use serde_json::Value as Json;
use std::time::Duration;

/// How fields are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Csv {
    /// Texts that a spreadsheet would run as formulas are prefixed with `'`, which marks text there.
    Escaped,
    /// Like `Escaped`, with values that a spreadsheet calculates with: wall times of this zone, and durations in seconds.
    Spreadsheet(Zone),
    /// Texts are unchanged, for programs.
    Raw,
}

/// Without it, Excel reads a file in the machine's code page instead of UTF-8.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// The columns of whole records.
fn signal_columns(signal: Signal) -> &'static [&'static str] {
    match signal {
        Signal::Logs => {
            &["time", "sequence", "level", "service", "body", "trace_id", "span_id", "attributes", "resource"]
        }
        Signal::Spans => &[
            "time",
            "sequence",
            "service",
            "name",
            "kind",
            "status",
            "duration_nano",
            "trace_id",
            "span_id",
            "parent_span_id",
            "attributes",
            "resource",
            "events",
            "links",
        ],
    }
}

/// The line with the names of the columns.
pub(crate) fn header(signal: Signal, columns: Option<&[Field]>, form: Csv) -> String {
    let mut header = match columns {
        None => line(signal_columns(signal).iter().map(|name| (*name).to_owned()), form),
        Some(columns) => line(columns.iter().map(plain_name), form),
    };
    if matches!(form, Csv::Spreadsheet(_)) {
        header.insert(0, BYTE_ORDER_MARK);
    }
    header
}

/// A name without the quotes that a query needs.
fn plain_name(field: &Field) -> String {
    match field {
        Field::Attribute(key) => key.to_string(),
        Field::BodyPath(path) => format!("body.{}", path.as_str()),
        known => known.column_name(),
    }
}

/// A whole record; attributes and resource as the JSON objects that the search gives.
pub(crate) fn record(record: &Record, form: Csv) -> String {
    let shown = serde_json::to_value(render::record(record)).expect("all maps of a record have strings as keys");
    let signal = if record.span.is_some() { Signal::Spans } else { Signal::Logs };
    let fields = signal_columns(signal).iter().map(|name| match (*name, shown.get(*name)) {
        ("body" | "name", _) => value_text(&record.body),
        ("time", _) => time_text(record.position.time, form),
        (_, Some(Json::String(text))) => text.clone(),
        (_, Some(other)) => other.to_string(),
        (_, None) => String::new(),
    });
    line(fields, form)
}

/// Chosen fields of a record; empty where it has none.
pub(crate) fn cells(cells: &[Cell], form: Csv) -> String {
    let fields = cells.iter().map(|cell| match cell {
        Cell::Missing => String::new(),
        Cell::Time(time) => time_text(*time, form),
        Cell::Duration(nanos) if matches!(form, Csv::Spreadsheet(_)) => seconds_text(*nanos),
        Cell::Duration(nanos) => Amount::from_nanos(*nanos).to_string(),
        Cell::Value(value) => value_text(value),
    });
    line(fields, form)
}

/// Writes `2027-01-05T00:00:00.25Z`, or for a spreadsheet in Seoul `2027-01-05 09:00:00.25`.
fn time_text(time: Timestamp, form: Csv) -> String {
    let Csv::Spreadsheet(zone) = form else { return time.to_string() };
    let shown = Timestamp(time.0.saturating_add(zone.nanos_ahead(time)));
    shown.to_string().trim_end_matches('Z').replace('T', " ")
}

/// Writes nanoseconds as seconds, exactly: `75000000` is `0.075`.
fn seconds_text(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    let length = Duration::from_nanos(nanos.unsigned_abs());
    let digits = format!("{sign}{}.{:09}", length.as_secs(), length.subsec_nanos());
    digits.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn value_text(value: &Value) -> String {
    let mut text = String::new();
    value.plain_text(&mut text);
    text
}

/// Spreadsheets run cells that begin with one of these; East Asian versions also accept the full-width forms.
const FORMULA_SIGNS: &[char] = &['=', '+', '-', '@', '\t', '\r', '\n', '＝', '＋', '－', '＠'];

/// Numbers such as `-5` and `+1.5` are not formulas.
fn is_formula(field: &str) -> bool {
    field.starts_with(FORMULA_SIGNS) && !is_number(field)
}

/// Accepts decimal notation only, so not `inf` or `NaN`.
fn is_number(field: &str) -> bool {
    field.bytes().all(|byte| b"0123456789.+-eE".contains(&byte)) && field.parse::<f64>().is_ok()
}

/// Spreadsheets round numbers to 15 digits, which makes two ids one.
fn is_long_integer(field: &str) -> bool {
    let digits = field.strip_prefix('-').unwrap_or(field);
    digits.len() > 15 && digits.bytes().all(|byte| byte.is_ascii_digit())
}

fn line(fields: impl Iterator<Item = String>, form: Csv) -> String {
    let mut out = String::new();
    for (index, mut field) in fields.enumerate() {
        let would_round = matches!(form, Csv::Spreadsheet(_)) && is_long_integer(&field);
        if would_round || (form != Csv::Raw && is_formula(&field)) {
            field.insert(0, '\'');
        }
        if index > 0 {
            out.push(',');
        }
        // A line that begins with a hash could be mistaken for the `# cut short` line.
        let needs_quotes = field.contains([',', '"', '\n', '\r']) || index == 0 && field.starts_with('#');
        if needs_quotes {
            out.push('"');
            out.push_str(&field.replace('"', "\"\""));
            out.push('"');
        } else {
            out.push_str(&field);
        }
    }
    out.push_str("\r\n");
    out
}

#[cfg(test)]
mod tests;
