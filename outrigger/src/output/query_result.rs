//! Renders the result of a query with pipes, as a table or as records.

use super::records::{Palette, View};
use super::table::Table;
use super::times::{millisecond, second};
use super::values::{rounded_duration, rounded_number};
use api_types::search::QueryResponse;
use basics::Timestamp;
use serde_json::Value;
use service::json::Time;

/// The readable form: a table, or one record per line.
pub(crate) fn shown(response: &QueryResponse, columns: Option<usize>) -> String {
    if let QueryResponse::Table(result) = response {
        return table(&result.columns, &result.rows, columns);
    }
    let view = View { palette: Palette::Plain, columns, shows_bodies: false };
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

pub(crate) fn table(names: &[String], rows: &[Vec<Value>], columns: Option<usize>) -> String {
    let numeric = (0..names.len()).filter(|index| {
        let mut cells = rows.iter().filter_map(|row| row.get(*index)).filter(|cell| !cell.is_null()).peekable();
        cells.peek().is_some() && cells.all(Value::is_number)
    });
    let rows = rows.iter().map(|row| names.iter().zip(row).map(|(name, value)| cell_text(name, value)));
    Table::new(rows).header(names).align_right(numeric).fit(columns).to_string()
}

/// The text of a cell in the column `name`, rounded for people.
fn cell_text(name: &str, value: &Value) -> String {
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
        Value::String(text) => rounded_duration(text),
        Value::Number(number) => rounded_number(number),
        other => other.to_string(),
    }
}
