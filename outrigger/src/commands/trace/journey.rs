//! Renders the path of a request: one line per step, with its share of the total time.

use crate::output::proxies;
use crate::output::table::Table;
use crate::output::values::duration;
use crate::plural::counted;
use crate::terminal::text::escaped;
use api_types::journey::{Journey, JourneyStep, Relation};
use std::fmt::Write;

/// Width of the longest bar.
const BAR: usize = 20;

pub(super) fn drawn(response: &Journey) -> String {
    let mut text = String::new();
    for trace in &response.traces {
        let relation = match trace.relation {
            Relation::Before => " (upstream)",
            Relation::After => " (downstream)",
            Relation::Asked => "",
        };
        push(
            &mut text,
            format_args!("trace {}{relation}, {}\n", escaped(&trace.trace_id), duration(trace.duration_nano)),
        );
        text.push_str(&super::clock_lines(trace.clock_skews.as_deref()));
        push(&mut text, format_args!("{}\n", Table::new(trace.steps.iter().map(row)).align_right(0..2).indent(2)));
        if trace.has_more {
            text.push_str("  this trace is too large to summarise in full\n");
        }
    }
    if response.has_more {
        text.push_str("more traces are linked than are shown\n");
    }
    text
}

// A share is at most 1, so the bar is at most its width.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn row(step: &JourneyStep) -> [String; 4] {
    let share = step.share.clamp(0.0, 1.0);
    let bar = "▇".repeat((share * BAR as f64).round() as usize);
    let what = match step.kind.as_str() {
        "waiting" => format!("waiting in queue {}", escaped(&step.name)),
        "service" => format!("{}: {}", escaped(&step.name), escaped(&step.work)),
        kind => format!("{} {}: {}", escaped(kind), escaped(&step.name), escaped(&step.work)),
    };
    let indent = "  ".repeat(usize::try_from(step.depth).unwrap_or(0).min(32));
    let mut facts = Vec::new();
    if step.times > 1 {
        facts.push(format!("{} times", step.times));
    }
    if step.errors > 0 {
        facts.push(format!("{} failed", step.errors));
    }
    if let Some(proxy) = &step.proxy {
        if proxy.own_nano > 0 {
            facts.push(format!("{} in the proxy", duration(proxy.own_nano)));
        }
        facts.extend(
            proxies::retries(proxy.retries.into()).into_iter().chain(proxies::refusal(proxy.refused.as_deref())),
        );
    }
    if step.warnings > 0 {
        facts.push(format!("{} at warn or above", counted(step.warnings, "log record")));
    }
    let facts = if facts.is_empty() { String::new() } else { format!("  ({})", facts.join(", ")) };
    [format!("{:.0}%", share * 100.0), duration(step.own_nano), bar, format!("{indent}{what}{facts}")]
}

fn push(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a String does not fail");
}
