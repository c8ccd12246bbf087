//! Explains why nothing was found.

use super::view::escaped;
use serde_json::Value;

const NOTHING: &str = "no records found";

/// Fields that no record has, in one line; `None` when there are none.
pub(crate) fn unknown_fields(nothing: &Value) -> Option<String> {
    has_not(nothing, &|field| {
        let near = field["near"].as_array().map_or(&[][..], Vec::as_slice);
        let near: Vec<String> = near.iter().filter_map(Value::as_str).map(escaped).collect();
        if near.is_empty() { name_of(field) } else { format!("{} (similar: {})", name_of(field), near.join(", ")) }
    })
}

fn has_not(nothing: &Value, shown: &dyn Fn(&Value) -> String) -> Option<String> {
    let fields: Vec<String> = nothing["unknown_fields"].as_array()?.iter().map(shown).collect();
    (!fields.is_empty()).then(|| format!("no record in this range has the field {}", fields.join(", or ")))
}

fn name_of(field: &Value) -> String {
    escaped(field["name"].as_str().unwrap_or_default())
}

/// Why nothing was found, as lines; if the reason is unknown, what to try.
pub(crate) fn describe(nothing: Option<&Value>) -> String {
    let lines = reasons(nothing);
    if lines.is_empty() {
        return format!("{NOTHING}; widen --since, or see what came in at /api/v1/ingest\n");
    }
    format!("{NOTHING}\n{}\n", lines.join("\n"))
}

/// The known reasons why nothing was found, one per line.
pub(crate) fn reasons(nothing: Option<&Value>) -> Vec<String> {
    let mut lines = Vec::new();
    let text = |value: &Value| escaped(value.as_str().unwrap_or("that condition"));
    if let Some(nothing) = nothing {
        let list = |key: &str| nothing[key].as_array().cloned().unwrap_or_default();
        let conditions = list("conditions");
        let is_unmet = |condition: &&Value| condition["matched"].as_u64() == Some(0);
        for condition in conditions.iter().filter(is_unmet) {
            lines.push(format!("  nothing in this range matches {}", text(&condition["q"])));
            if let Some(id) = trace_id_in(condition["q"].as_str().unwrap_or_default()) {
                lines.push(format!(
                    "  it is the id of a trace; try: outrigger trace {id}, or outrigger logs trace_id:{id}"
                ));
            }
        }
        // Similar names are suggested below, as complete queries.
        lines.extend(has_not(nothing, &name_of).map(|text| format!("  {text}")));
        if conditions.len() > 1 {
            for condition in conditions.iter().filter(|condition| !is_unmet(condition)) {
                lines.push(format!("  {} {}", count(condition), text(&condition["q"])));
            }
        }
        for without in list("without").iter().filter(|without| !is_unmet(without)) {
            lines.push(format!("  without the rest, {} {}", count(without), text(&without["q"])));
        }
        for near in list("near") {
            let (asked, found) = (text(&near["asked"]), text(&near["found"]));
            lines.push(match near["q"].as_str() {
                Some(query) if found.starts_with('*') => {
                    format!("  {asked} occurs within longer words; try: {}", escaped(query))
                }
                Some(query) => format!("  {found} is similar to {asked}; try: {}", escaped(query)),
                None => format!("  {found} is similar to {asked}"),
            });
        }
        if let Some(time) = nothing["last_before"].as_str() {
            lines.push(format!(
                "  the last match before this range was at {}; widen --since, or give --start",
                escaped(time)
            ));
        }
        if let Some(time) = nothing["first_after"].as_str() {
            lines.push(format!("  the first match after this range was at {}; give a later --end", escaped(time)));
        }
        lines.extend(list("advice").iter().map(|one| format!("  {}; {}", text(&one["message"]), text(&one["remedy"]))));
        if nothing["cut_short"].is_string() {
            lines.push("  not all of this could be checked in time".to_owned());
        }
    }
    lines
}

/// A trace id that the user searched for as if it were a word.
fn trace_id_in(condition: &str) -> Option<&str> {
    let word = condition.trim_matches('"');
    (word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(word)
}

fn count(counted: &Value) -> String {
    let records = counted["matched"].as_u64().unwrap_or(0);
    let more = if counted["is_more"] == true { "more than " } else { "" };
    let verb = if records == 1 { "record matches" } else { "records match" };
    format!("{more}{records} {verb}")
}

#[cfg(test)]
mod tests;
