//! Records as CSV (RFC 4180): a line each, fields in quotes where they need them, a header line first.
//!
//! Any sender of log records can write `=HYPERLINK(…)` into it, and a spreadsheet that opens the file would run that.

use api_core::render;
use executor::Cell;
use model::{Amount, Field, Record, Signal, Value};
use serde_json::Value as Json;

/// How texts that a spreadsheet would run as formulas are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Csv {
    /// They are prefixed with `'`, which marks text in spreadsheets.
    ForSpreadsheets,
    /// They are unchanged, for programs.
    Raw,
}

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
    match columns {
        None => line(signal_columns(signal).iter().map(|name| (*name).to_owned()), form),
        Some(columns) => line(columns.iter().map(plain_name), form),
    }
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
        Cell::Time(time) => time.to_string(),
        Cell::Duration(nanos) => Amount::from_nanos(*nanos).to_string(),
        Cell::Value(value) => value_text(value),
    });
    line(fields, form)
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

fn line(fields: impl Iterator<Item = String>, form: Csv) -> String {
    let mut out = String::new();
    for (index, mut field) in fields.enumerate() {
        if form == Csv::ForSpreadsheets && is_formula(&field) {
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
