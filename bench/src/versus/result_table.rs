//! Reads the responses of all sides into one form, and compares them.
//!
//! The order of rows and columns is not compared. A whole record is represented by its time.

use super::queries::Language;
use basics::Timestamp;
use serde_json::Value;

/// Sums of doubles depend on the order of their terms by this share at most.
const ROUNDING: f64 = 1e-12;
/// VictoriaLogs estimates a quantile from a random sample of the values, and may be off by this share.
const QUANTILE_TOLERANCE: f64 = 0.15;

/// Sorted rows of sorted cells.
#[derive(Debug)]
pub(super) struct ResultTable {
    rows: Vec<Vec<Cell>>,
    /// The share by which its numbers may be off.
    tolerance: f64,
}

/// Numbers sort last, so that an estimate does not change the order of rows.
#[derive(Debug, PartialEq, PartialOrd)]
enum Cell {
    Text(String),
    Time(Timestamp),
    Number(f64),
}

impl ResultTable {
    pub(super) fn from_count(count: u64) -> ResultTable {
        ResultTable { rows: vec![vec![Cell::Number(count as f64)]], tolerance: ROUNDING }
    }

    /// Allows the error that Outrigger states for an approximate result.
    pub(super) fn approximate(self) -> ResultTable {
        ResultTable { tolerance: 0.01, ..self }
    }

    /// Returns `None` for an error, and for an empty or partial result.
    pub(super) fn read(language: Language, response: &str) -> Option<ResultTable> {
        let mut rows = match language {
            Language::Search | Language::Sql => native_rows(&response.parse().ok()?)?,
            Language::LogQl => loki_rows(&response.parse().ok()?)?,
            Language::LogsQl => response.lines().map(victoria_row).collect::<Option<_>>()?,
        };
        for row in &mut rows {
            sort(row);
        }
        sort(&mut rows);
        (!rows.is_empty()).then_some(ResultTable { rows, tolerance: ROUNDING })
    }

    /// Compares the answer to `query` with the right one, and describes the first difference.
    pub(super) fn difference(&self, right: &ResultTable, language: Language, query: &str) -> Option<String> {
        if self.rows.len() != right.rows.len() {
            return Some(format!("{} rows instead of {}", self.rows.len(), right.rows.len()));
        }
        let is_estimate = language == Language::LogsQl && query.contains("quantile(");
        let tolerance = if is_estimate { QUANTILE_TOLERANCE } else { self.tolerance.max(right.tolerance) };
        let agree = |cells: (&Cell, &Cell)| match cells {
            (Cell::Number(found), Cell::Number(right)) => (found - right).abs() <= right.abs() * tolerance,
            (found, right) => found == right,
        };
        let mut rows = self.rows.iter().zip(&right.rows);
        let (found, right) =
            rows.find(|(found, right)| found.len() != right.len() || !found.iter().zip(*right).all(agree))?;
        Some(format!("{found:?} instead of {right:?}"))
    }
}

fn native_rows(page: &Value) -> Option<Vec<Vec<Cell>>> {
    page["cut_short"].as_null()?;
    match page["rows"].as_array() {
        Some(rows) => rows.iter().map(|row| Some(row.as_array()?.iter().map(cell).collect())).collect(),
        None => Some(page["records"].as_array()?.iter().map(|record| vec![cell(&record["time"])]).collect()),
    }
}

fn loki_rows(page: &Value) -> Option<Vec<Vec<Cell>>> {
    let mut rows = Vec::new();
    for series in page["data"]["result"].as_array()? {
        if let Some(labels) = series["metric"].as_object() {
            rows.push(labels.values().chain([&series["value"][1]]).map(cell).collect());
        }
        for line in series["values"].as_array().into_iter().flatten() {
            rows.push(vec![Cell::Time(Timestamp(line[0].as_str()?.parse().ok()?))]);
        }
    }
    Some(rows)
}

fn victoria_row(line: &str) -> Option<Vec<Cell>> {
    let row: Value = line.parse().ok()?;
    let is_record = row.get("_stream_id").is_some();
    Some(if is_record { vec![cell(&row["_time"])] } else { row.as_object()?.values().map(cell).collect() })
}

/// VictoriaLogs and Loki's API write numbers as strings.
fn cell(value: &Value) -> Cell {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let number = text.parse().ok().filter(|number: &f64| number.is_finite()).map(Cell::Number);
    number.or_else(|| Timestamp::parse_rfc3339(&text).map(Cell::Time)).unwrap_or(Cell::Text(text))
}

fn sort<T: PartialOrd>(values: &mut [T]) {
    values.sort_by(|left, right| left.partial_cmp(right).expect("no cell is NaN"));
}

#[cfg(test)]
mod tests;
