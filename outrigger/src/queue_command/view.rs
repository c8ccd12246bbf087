//! Answers of the queue-bridge as text.

use crate::logs_command::view::{columns_of, escaped};
use serde_json::Value;

/// Longest error text of a dead letter in a table.
const ERROR_CHARACTERS_MAX: usize = 80;

/// A list in a response; empty when there is none.
pub(super) fn list<'a>(response: &'a Value, name: &str) -> &'a [Value] {
    response[name].as_array().map(Vec::as_slice).unwrap_or_default()
}

/// A text, escaped for a terminal.
pub(super) fn text(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

/// Each value as JSON on a line of its own.
pub(super) fn lines(values: &[Value]) -> String {
    values.iter().map(|value| format!("{value}\n")).collect()
}

/// Topics with their subscriptions. A topic without subscriptions gets a line too.
pub(super) fn topics(topics: &[Value]) -> String {
    let mut rows = vec![["TOPIC", "SUBSCRIPTION", "WAITING", "IN FLIGHT", "DEAD", "OLDEST"].map(str::to_owned)];
    for topic in topics {
        let name = text(&topic["name"]);
        let subscriptions = list(topic, "subscriptions");
        if subscriptions.is_empty() {
            let dash = || "-".to_owned();
            rows.push([name.clone(), dash(), topic["messages"].to_string(), dash(), dash(), dash()]);
        }
        for subscription in subscriptions {
            let in_flight = subscription["in_flight"].as_u64().unwrap_or(0);
            let waiting = subscription["depth"].as_u64().unwrap_or(0).saturating_sub(in_flight);
            rows.push([
                name.clone(),
                text(&subscription["name"]),
                waiting.to_string(),
                in_flight.to_string(),
                subscription["dead_letters"].to_string(),
                subscription["oldest_age_ms"].as_u64().map_or_else(|| "-".to_owned(), age),
            ]);
        }
    }
    table(&rows)
}

/// Dead letters, with the error from their last consumer.
pub(super) fn dead_letters(letters: &[Value]) -> String {
    if letters.is_empty() {
        return String::new();
    }
    let mut rows = vec![["SEQUENCE", "SINCE", "REASON", "ATTEMPTS", "ID", "ERROR"].map(str::to_owned)];
    rows.extend(letters.iter().map(|letter| {
        let error: String = text(&letter["error"]).chars().take(ERROR_CHARACTERS_MAX).collect();
        [
            letter["sequence"].to_string(),
            text(&letter["dead_since"]),
            text(&letter["reason"]),
            letter["attempts"].to_string(),
            text(&letter["id"]),
            error,
        ]
    }));
    table(&rows)
}

/// Routes to RabbitMQ.
pub(super) fn routes(routes: &[Value]) -> String {
    if routes.is_empty() {
        return String::new();
    }
    let mut rows = vec![["ROUTE", "OPEN", "MOVED", "REFUSED", "PARKED", "WAITING FOR"].map(str::to_owned)];
    rows.extend(routes.iter().map(|route| {
        let waiting_for: String = text(&route["waiting_for"]).chars().take(ERROR_CHARACTERS_MAX).collect();
        [
            text(&route["route"]),
            if route["open"] == true { "yes" } else { "no" }.to_owned(),
            route["moved"].to_string(),
            route["refused"].to_string(),
            route["parked"].to_string(),
            if waiting_for.is_empty() { "-".to_owned() } else { waiting_for },
        ]
    }));
    table(&rows)
}

/// A duration in its largest unit.
fn age(millis: u64) -> String {
    let seconds = millis / 1_000;
    match seconds {
        0..=119 => format!("{seconds}s"),
        120..=7_199 => format!("{}m", seconds / 60),
        7_200..=172_799 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

pub(crate) fn table<const N: usize>(rows: &[[String; N]]) -> String {
    let widths: Vec<usize> = (0..N)
        .map(|at| rows.iter().filter_map(|row| row.get(at)).map(|cell| columns_of(cell)).max().unwrap_or(0))
        .collect();
    let mut out = String::new();
    for row in rows {
        let mut line = String::new();
        for (cell, width) in row.iter().zip(&widths) {
            line.push_str(cell);
            line.push_str(&" ".repeat(width - columns_of(cell) + 2));
        }
        out.push_str(line.trim_end());
        out.push('\n');
    }
    out
}

#[cfg(test)]
mod tests;
