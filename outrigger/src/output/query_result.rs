//! Renders the result of a query with pipes, as a table or as records.

use super::records::View;
use super::table::Table;
use super::times::{millisecond, second};
use super::values::{rounded_duration, rounded_number};
use api_types::search::QueryResponse;
use basics::{Clock, Timestamp};
use collector::client::{Pipe, Present, Signal, parse_pipeline};
use serde_json::Value;
use service::SystemClock;
use service::json::Time;

/// The readable form of the response to `query`: a table, or one record per line.
pub(crate) fn shown(response: &QueryResponse, query: &str, signal: Signal, view: &View) -> String {
    if let QueryResponse::Table(result) = response {
        return table(&result.columns, &result.rows, &rounded_columns(query, signal), view.columns);
    }
    let mut out = String::new();
    for record in response.records() {
        let mut record = record.clone();
        // Fields made by pipes are shown with the attributes, and replace one of the same name.
        if let Some(Value::Object(fields)) = record.get_mut("fields").map(Value::take) {
            match record.get_mut("attributes") {
                Some(Value::Object(attributes)) => attributes.extend(fields),
                _ => record["attributes"] = Value::Object(fields),
            }
        }
        view.render(&record, &mut out);
    }
    out
}

/// Names the columns that are statistics or durations. Logged values are not rounded, so that a search finds them.
fn rounded_columns(query: &str, signal: Signal) -> Vec<String> {
    let present = Present { signal, ..Present::from(SystemClock::new().now()) };
    let pipes = parse_pipeline(query, present).map(|(_, pipes)| pipes).unwrap_or_default();
    let mut names = Vec::new();
    if signal == Signal::Spans {
        names.push("duration".to_owned());
    }
    for pipe in pipes {
        if let Pipe::Stats { columns, .. } = pipe {
            names.extend(
                columns.into_iter().map(|column| column.name.map_or_else(|| column.function.name(), String::from)),
            );
        }
    }
    names
}

fn table(names: &[String], rows: &[Vec<Value>], rounded: &[String], columns: Option<usize>) -> String {
    let numeric = (0..names.len()).filter(|index| {
        let mut cells = rows.iter().filter_map(|row| row.get(*index)).filter(|cell| !cell.is_null()).peekable();
        cells.peek().is_some() && cells.all(Value::is_number)
    });
    let rows = rows.iter().map(|row| names.iter().zip(row).map(|(name, value)| cell_text(name, value, rounded)));
    Table::new(rows).header(names).align_right(numeric).fit(columns).to_string()
}

/// The text of a cell in the column `name`.
fn cell_text(name: &str, value: &Value, rounded: &[String]) -> String {
    let is_rounded = rounded.iter().any(|column| column == name);
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text)
            if name.contains("time")
                && let Some(time) = Timestamp::parse_rfc3339(text) =>
        {
            if text.contains('.') {
                millisecond(time)
            } else {
                second(Time::new(time))
            }
        }
        Value::String(text) if is_rounded => rounded_duration(text),
        Value::String(text) => text.clone(),
        Value::Number(number) if is_rounded => rounded_number(number),
        other => other.to_string(),
    }
}
