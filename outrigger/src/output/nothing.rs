//! Explains why nothing was found.

use super::follow_up::FollowUp;
use super::times::second;
use crate::terminal::text::escaped;
use api_types::no_results::{CountedQuery, Nothing, UnknownField};

const NOTHING: &str = "no records found";

/// Fields that no record has, in one line; `None` when there are none.
pub(crate) fn unknown_fields(nothing: &Nothing) -> Option<String> {
    has_not(nothing, &|field| {
        let near: Vec<String> = field.near.iter().map(|name| escaped(name)).collect();
        if near.is_empty() {
            field_name(field)
        } else {
            format!("{} (similar: {})", field_name(field), near.join(", "))
        }
    })
}

fn has_not(nothing: &Nothing, shown: &dyn Fn(&UnknownField) -> String) -> Option<String> {
    let fields: Vec<String> = nothing.unknown_fields.iter().map(shown).collect();
    (!fields.is_empty()).then(|| format!("no record in this range has the field {}", fields.join(", or ")))
}

fn field_name(field: &UnknownField) -> String {
    escaped(&field.name)
}

/// Why nothing was found, as lines; if the reason is unknown, what to try.
pub(crate) fn describe(nothing: Option<&Nothing>) -> String {
    let lines = reasons(nothing);
    if lines.is_empty() {
        return format!("{NOTHING}; widen --since, or check ingestion at /api/v1/ingest\n");
    }
    format!("{NOTHING}\n{}\n", lines.join("\n"))
}

/// The known reasons why nothing was found, one per line.
pub(crate) fn reasons(nothing: Option<&Nothing>) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(nothing) = nothing {
        let conditions = &nothing.conditions;
        for condition in conditions.iter().filter(|condition| condition.matched == 0) {
            lines.push(format!("  nothing in this range matches {}", query_text(&condition.q)));
            if let Some(id) = trace_id_in(condition.q.as_deref().unwrap_or_default()) {
                let trace = FollowUp::new("trace").argument(id);
                let logs = FollowUp::new("logs").in_same_range().argument(&format!("trace_id:{id}"));
                lines.push(format!("  this looks like a trace ID; try: {trace}, or {logs}"));
            }
        }
        // Similar names are suggested below, as complete queries.
        lines.extend(has_not(nothing, &field_name).map(|text| format!("  {text}")));
        if conditions.len() > 1 {
            for condition in conditions.iter().filter(|condition| condition.matched != 0) {
                lines.push(format!("  {} {}", count(condition), query_text(&condition.q)));
            }
        }
        for without in nothing.without.iter().filter(|without| without.matched != 0) {
            lines.push(format!("  without the rest, {} {}", count(without), query_text(&without.q)));
        }
        for near in &nothing.near {
            let asked = escaped(&near.asked);
            let found = escaped(&near.found);
            lines.push(match near.q.as_deref() {
                Some(query) if found.starts_with('*') => {
                    format!("  {asked} occurs within longer words; try: {}", escaped(query))
                }
                Some(query) => format!("  {found} is similar to {asked}; try: {}", escaped(query)),
                None => format!("  {found} is similar to {asked}"),
            });
        }
        if let Some(words) = &nothing.words
            && nothing.last_before.is_none()
            && nothing.first_after.is_none()
        {
            let command = FollowUp::new("find").option("kind", "message").argument(words);
            lines.push(format!("  for messages that say something similar, try: {command}"));
        }
        if let Some(time) = nothing.last_before.map(second) {
            lines.push(format!("  the last match before this range was at {time}; widen --since, or use --start"));
        }
        if let Some(time) = nothing.first_after.map(second) {
            lines.push(format!("  the first match after this range was at {time}; use a later --end"));
        }
        lines.extend(
            nothing.advice.iter().map(|advice| format!("  {}; {}", escaped(&advice.message), escaped(&advice.remedy))),
        );
        if nothing.cut_short.0.is_some() {
            lines.push("  some of these checks timed out".to_owned());
        }
    }
    lines
}

/// Makes a query safe to print, with a placeholder if it has no text.
fn query_text(query: &Option<String>) -> String {
    escaped(query.as_deref().unwrap_or("that condition"))
}

/// A trace id that the user searched for as if it were a word.
fn trace_id_in(condition: &str) -> Option<&str> {
    let word = condition.trim_matches('"');
    (word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(word)
}

fn count(counted: &CountedQuery) -> String {
    let records = counted.matched;
    let more = if counted.is_more { "more than " } else { "" };
    let verb = if records == 1 { "record matches" } else { "records match" };
    format!("{more}{records} {verb}")
}

#[cfg(test)]
mod tests;
