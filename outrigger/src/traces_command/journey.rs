//! Renders the path of a request: one line per step, with its share of the total time.

use super::{duration, list, proxies};
use crate::logs_command::view::escaped;
use serde_json::Value;
use std::fmt::Write;

/// Width of the longest bar.
const BAR: usize = 20;

pub(super) fn drawn(answer: &Value) -> String {
    let mut text = String::new();
    for trace in list(answer, "traces") {
        let relation = match trace["relation"].as_str() {
            Some("before") => ", which came before",
            Some("after") => ", which followed",
            _ => "",
        };
        let plain = |value: &Value| escaped(value.as_str().unwrap_or_default());
        push(
            &mut text,
            format_args!("trace {}{relation}, {}\n", plain(&trace["trace_id"]), duration(&trace["duration_nano"])),
        );
        text.push_str(&super::clock_lines(trace));
        for step in list(trace, "steps") {
            push(&mut text, format_args!("{}\n", line(step)));
        }
        text.push('\n');
    }
    text
}

// A share is at most 1, so the bar is at most its width.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn line(step: &Value) -> String {
    let text = |key: &str| escaped(step[key].as_str().unwrap_or_default());
    let count = |key: &str| step[key].as_u64().unwrap_or(0);
    let share = step["share"].as_f64().unwrap_or(0.0).clamp(0.0, 1.0);
    let bar = "▇".repeat((share * BAR as f64).round() as usize);
    let what = match step["kind"].as_str() {
        Some("waiting") => format!("waits in the queue {}", text("name")),
        Some("service") => format!("{}: {}", text("name"), text("work")),
        Some(kind) => format!("{kind} {}: {}", text("name"), text("work")),
        None => text("name"),
    };
    let indent = "  ".repeat(usize::try_from(count("depth")).unwrap_or(0).min(32));
    let mut facts = Vec::new();
    if count("times") > 1 {
        facts.push(format!("{} times", count("times")));
    }
    if count("errors") > 0 {
        facts.push(format!("{} failed", count("errors")));
    }
    let proxy = &step["proxy"];
    if proxy["own_nano"].as_i64().is_some_and(|nanos| nanos > 0) {
        facts.push(format!("{} in the proxy", duration(&proxy["own_nano"])));
    }
    facts.extend(proxies::retries(proxy).into_iter().chain(proxies::refusal(&proxy["refused"])));
    if count("warnings") > 0 {
        facts.push(format!("{} warnings or errors in its logs", count("warnings")));
    }
    let facts = if facts.is_empty() { String::new() } else { format!("  ({})", facts.join(", ")) };
    format!("{:>4.0} %  {:>8}  {bar:BAR$}  {indent}{what}{facts}", share * 100.0, duration(&step["own_nano"]))
}

fn push(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a String does not fail");
}
