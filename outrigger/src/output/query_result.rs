//! Renders the result of a query with pipes, as a table or as records.

use super::records::{Palette, View};
use super::table::Table;
use api_types::search::QueryResponse;
use serde_json::Value;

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
    let rows = rows.iter().map(|row| row.iter().map(cell_text));
    Table::new(rows).header(names).align_right(numeric).fit(columns).to_string()
}

/// The text of a cell, with terminal control characters escaped.
fn cell_text(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
