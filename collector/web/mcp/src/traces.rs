//! The tools `traces`, `trace` and `journey`.

use crate::arguments::{Call, encoded, within};
use crate::limits::TOOL_DATA_BYTES_MAX;
use crate::report::{Report, incomplete, text, without};
use crate::shorten::{milliseconds, size};
use api_types::journey::Journey;
use api_types::traces::{Trace, TraceSummary, Traces};
use axum::body::Bytes;
use basics::Timestamp;
use model::TimeRange;
use serde_json::{Value, from_slice, json};
use service::ApiError;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// How far around a trace its spans and log records are searched.
const MARGIN: Duration = Duration::from_secs(60);
/// From this OpenTelemetry severity on, a log record is a warning.
const WARN: u64 = 13;

pub(crate) fn list_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let parameters = [("q", call.text("q")), ("order", call.text("order")), ("limit", call.or("limit", "10"))];
    Ok(vec![call.target("traces/search", &parameters)])
}

pub(crate) fn list(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let link = call.link("traces", &[("q", call.text("q")), ("order", call.text("order"))]);
    let mut report = Report::new(link, "narrow the filter or the time range");
    let response: Traces<'_> = from_slice(&bodies[0])?;
    report.note_completeness(&response.effort.cut_short);
    let all = &response.traces;
    let traces = all.iter().map(|trace| {
        let failed = trace.services.iter().filter(|service| service.errors != 0);
        let mut shown = trace_summary(trace);
        shown["root"] =
            trace.root.as_ref().map_or(json!({}), |root| json!({ "name": root.name, "service": root.service }));
        shown["errors_in"] = failed.map(|service| &*service.service).collect();
        shown
    });
    report.add("traces", traces.collect::<Value>());
    if call.or("limit", "10") == all.len().to_string() {
        report
            .leave_out("More traces may match; `search` on spans with `| stats count_distinct(trace_id)` counts them.");
    }
    match all.first() {
        Some(first) => report.suggest("The first trace with its logs", "trace", json!({ "trace_id": first.trace_id })),
        None => {
            let arguments = within(call.range, json!({ "signal": "spans", "q": call.text("q") }));
            report.suggest("Why nothing matched", "search", arguments);
        }
    }
    Ok(report)
}

fn trace_summary(trace: &TraceSummary<'_>) -> Value {
    json!({
        "clock_skews": trace.clock_skews, "duration_nano": trace.duration_nano, "errors": trace.errors,
        "first": trace.first, "root": trace.root, "spans": trace.spans, "time": trace.time, "trace_id": trace.trace_id,
    })
}

pub(crate) fn trace_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(vec![format!("/api/v1/traces/{}?compact=true", encoded(call.text("trace_id")))])
}

pub(crate) fn trace(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response: Trace = from_slice(&bodies[0])?;
    let mut report = Report::new(link_to_trace(call), "`search` with `trace_id=` finds the others");
    report.note_completeness(&response.end.cut_short);
    let trace = response.trace.as_ref();
    let spans = &response.spans;
    let logs = &response.logs;
    // A trace whose spans were not sampled may still have log records.
    let times = || logs.iter().map(record_time);
    let start = trace.map_or_else(|| times().min().unwrap_or(call.range.start), |trace| trace.time.timestamp());
    let mut available = TOOL_DATA_BYTES_MAX / 3;
    let mut by_level: Vec<usize> = (0..logs.len()).collect();
    by_level.sort_by_key(|index| Reverse(logs[*index]["severity_number"].as_u64().filter(|level| *level >= WARN)));
    let shown_logs = chosen(by_level, &mut available, |index| {
        shorten_record(&response, start, &mut report, &logs[index], &["time", "trace_id"])
    });
    available += TOOL_DATA_BYTES_MAX - TOOL_DATA_BYTES_MAX / 3;
    let tree = Tree::new(spans);
    let mut shown_spans = chosen(tree.by_weight(spans), &mut available, |index| {
        let mut shown =
            shorten_record(&response, start, &mut report, &spans[index], &["time", "trace_id", "parent_span_id"]);
        shown["depth"] = tree.depths[index].into();
        shown
    });
    let nanos = trace.and_then(|trace| u64::try_from(trace.duration_nano).ok());
    let end = start.saturating_add(Duration::from_nanos(nanos.unwrap_or(0)));
    let end = times().fold(end, Ord::max);
    let around = TimeRange { start: start.saturating_sub(MARGIN), end: end.saturating_add(MARGIN) };
    let trace_id = trace.map_or(call.text("trace_id"), |trace| &trace.trace_id);
    let q = format!("trace_id={trace_id}");
    if shown_spans.len() < spans.len() || response.end.has_more_spans {
        report.leave_out(format!(
            "spans: {} of {} are shown, those that failed or took longest.",
            shown_spans.len(),
            spans.len()
        ));
        let q = format!("{q} | stats count(), sum(duration), max(duration) by service, name, status");
        report.suggest("All spans, summarised", "search", within(around, json!({ "signal": "spans", "q": q })));
    }
    if shown_logs.len() < logs.len() || response.end.has_more_logs {
        report.leave_out(format!("logs: {} of {} are shown, the most severe.", shown_logs.len(), logs.len()));
        report.suggest("All logs, grouped by pattern", "patterns", within(around, json!({ "q": q })));
    }
    if spans.is_empty() {
        report.leave_out("No span of this trace is stored, only log records; it may not have been sampled.");
    } else {
        report.suggest("The request's steps, including across queues", "journey", json!({ "trace_id": trace_id }));
    }
    let mut summary = trace.map_or(json!({}), trace_summary);
    summary["time"] = start.to_string().into();
    report.add("trace", summary);
    report.put("spans", tree.order.iter().filter_map(|index| shown_spans.remove(index)).collect::<Value>());
    report.put("logs", shown_logs.into_values().collect::<Value>());
    Ok(report)
}

/// Shortens a span or log record, and gives its time relative to `start`.
fn shorten_record(response: &Trace, start: Timestamp, report: &mut Report, record: &Value, dropped: &[&str]) -> Value {
    let mut shown = without(record, dropped);
    let source =
        record["source"].as_u64().and_then(|index| response.sources.as_ref()?.get(usize::try_from(index).ok()?));
    // Which instance and version matters where something went wrong.
    if let Some(source) = source
        && record["status"] == "error"
    {
        shown["resource"] = source["resource"].clone();
    }
    let mut shown = report.shortener.record(&shown);
    shown["at_ms"] = milliseconds(record_time(record).0.saturating_sub(start.0) as f64);
    shown
}

/// Takes entries in this order until the room is used up.
fn chosen(order: Vec<usize>, available: &mut usize, mut shown: impl FnMut(usize) -> Value) -> BTreeMap<usize, Value> {
    let mut kept = BTreeMap::new();
    for index in order {
        let entry = shown(index);
        match available.checked_sub(size(&entry) + 1) {
            None if !kept.is_empty() => break,
            left => *available = left.unwrap_or(0),
        }
        kept.insert(index, entry);
    }
    kept
}

fn record_time(record: &Value) -> Timestamp {
    Timestamp(text(&record["time_unix_nano"]).parse().unwrap_or(0))
}

/// The spans of a trace by their indexes. Each is in the tree once, also where parents are missing or form a cycle.
struct Tree {
    /// Depth first.
    order: Vec<usize>,
    depths: Vec<usize>,
    parents: Vec<Option<usize>>,
}

impl Tree {
    fn new(spans: &[Value]) -> Tree {
        let by_id: HashMap<&str, usize> = spans.iter().map(|span| text(&span["span_id"])).zip(0..).collect();
        let mut roots = Vec::new();
        let mut children = vec![Vec::new(); spans.len()];
        for (index, span) in spans.iter().enumerate() {
            let parent = span["parent_span_id"].as_str().and_then(|id| by_id.get(id)).copied();
            parent.map_or(&mut roots, |parent| &mut children[parent]).push(index);
        }
        let mut tree = Tree { order: Vec::new(), depths: vec![0; spans.len()], parents: vec![None; spans.len()] };
        let mut is_seen = vec![false; spans.len()];
        for root in roots.into_iter().chain(0..spans.len()) {
            let mut stack = vec![(root, None)];
            while let Some((index, parent)) = stack.pop() {
                if !is_seen[index] {
                    is_seen[index] = true;
                    tree.order.push(index);
                    tree.parents[index] = parent;
                    tree.depths[index] = parent.map_or(0, |parent| tree.depths[parent] + 1);
                    stack.extend(children[index].iter().rev().map(|child| (*child, Some(index))));
                }
            }
        }
        tree
    }

    /// Failed spans, the deepest first, alternate with the longest ones. Each is followed by the spans above it.
    fn by_weight(&self, spans: &[Value]) -> Vec<usize> {
        let mut failed: Vec<usize> = (0..spans.len()).filter(|index| spans[*index]["status"] == "error").collect();
        failed.sort_by_key(|index| Reverse(self.depths[*index]));
        let mut longest: Vec<usize> = (0..spans.len()).collect();
        longest.sort_by_cached_key(|index| Reverse(spans[*index]["duration_nano"].as_u64()));
        let mut order = Vec::new();
        let mut is_taken = vec![false; spans.len()];
        for (rank, long) in longest.into_iter().enumerate() {
            for first in failed.get(rank).copied().into_iter().chain([long]) {
                let above = std::iter::successors(Some(first), |index| self.parents[*index]);
                order.extend(above.take_while(|index| !std::mem::replace(&mut is_taken[*index], true)));
            }
        }
        order
    }
}

fn link_to_trace(call: &Call) -> String {
    call.timeless_link(&format!("trace/{}", encoded(call.text("trace_id"))), &[])
}

pub(crate) fn journey_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(vec![format!("/api/v1/traces/{}/journey", encoded(call.text("trace_id")))])
}

pub(crate) fn journey(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let mut report = Report::new(link_to_trace(call), "`trace` shows what failed or took longest in each trace");
    let Journey { has_more, traces } = from_slice(&bodies[0])?;
    if has_more {
        report.leave_out("more traces are linked than are shown".to_owned());
    }
    if traces.iter().any(|trace| trace.has_more) {
        report.leave_out("a trace is too large to summarise in full".to_owned());
    }
    let mut steps = Vec::new();
    for (index, trace) in traces.iter().enumerate() {
        if let Some(reason) = trace.cut_short.reason() {
            report.leave_out(incomplete(reason));
        }
        for step in &trace.steps {
            let [errors, warnings] = [step.errors, step.warnings].map(|count| (count > 0).then_some(count));
            steps.push(json!({
                "after_nano": step.after_nano, "depth": step.depth, "duration_nano": step.duration_nano,
                "errors": errors, "kind": step.kind, "name": step.name, "own_nano": step.own_nano, "proxy": step.proxy,
                "times": step.times, "warnings": warnings, "work": step.work, "trace": index,
            }));
        }
    }
    if let Some(trace) = traces.iter().find(|trace| trace.steps.iter().any(|step| step.errors != 0)) {
        report.suggest("The trace in which a step failed", "trace", json!({ "trace_id": trace.trace_id }));
    }
    let traces = traces.iter().map(|trace| {
        json!({
            "clock_skews": trace.clock_skews, "cut_short": trace.cut_short.reason(), "missing": trace.cut_short.missing,
            "duration_nano": trace.duration_nano, "relation": trace.relation, "time": trace.time,
            "trace_id": trace.trace_id,
        })
    });
    report.add("traces", traces.collect::<Value>());
    report.add("steps", steps);
    Ok(report)
}
