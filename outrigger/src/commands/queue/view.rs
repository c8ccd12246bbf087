//! Responses of the queue-bridge as text.

use crate::output::table::Table;
use queue_bridge::api_types::{ConsumerBody, DeadLetterBody, TopicBody};
use serde_json::Value;

/// Longest error text of a dead letter in a table.
const ERROR_CHARACTERS_MAX: usize = 80;

/// Each value as JSON on a line of its own.
pub(super) fn lines(values: &[Value]) -> String {
    values.iter().map(|value| format!("{value}\n")).collect()
}

/// Topics with their subscriptions. A topic without subscriptions gets a line too.
pub(super) fn topics(topics: &[TopicBody]) -> String {
    let mut rows = Vec::new();
    for topic in topics {
        if topic.subscriptions.is_empty() {
            rows.push([topic.name.clone(), dash(), topic.messages.to_string(), dash(), dash(), dash()]);
        }
        for subscription in &topic.subscriptions {
            rows.push([
                topic.name.clone(),
                subscription.name.clone(),
                subscription.depth.saturating_sub(subscription.in_flight).to_string(),
                subscription.in_flight.to_string(),
                subscription.dead_letters.to_string(),
                subscription.oldest_age_ms.map_or_else(dash, age),
            ]);
        }
    }
    let header = ["topic", "subscription", "waiting", "in flight", "dead", "oldest"];
    Table::new(rows).header(header).align_right(2..6).to_string()
}

/// Dead letters, with the error from their last consumer.
pub(super) fn dead_letters(letters: &[DeadLetterBody]) -> String {
    if letters.is_empty() {
        return String::new();
    }
    let rows = letters.iter().map(|letter| {
        [
            letter.message.sequence.to_string(),
            letter.dead_since.clone(),
            letter.reason.to_string(),
            letter.attempts.to_string(),
            letter.message.id.clone(),
            shortened(&letter.error),
        ]
    });
    Table::new(rows).header(["sequence", "since", "reason", "attempts", "id", "error"]).align_right([0, 3]).to_string()
}

/// Consumers, with the time since each last pulled.
pub(super) fn consumers(consumers: &[ConsumerBody]) -> String {
    let rows = consumers.iter().map(|ConsumerBody { id, idle_ms, delivered }| {
        let name = if id.name.is_empty() { dash() } else { id.name.clone() };
        [name, id.address.clone(), age(*idle_ms), delivered.to_string(), id.user_agent.clone()]
    });
    Table::new(rows).header(["name", "address", "idle", "delivered", "user agent"]).align_right([2, 3]).to_string()
}

fn dash() -> String {
    "-".to_owned()
}

fn shortened(error: &str) -> String {
    error.chars().take(ERROR_CHARACTERS_MAX).collect()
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

#[cfg(test)]
mod tests;
