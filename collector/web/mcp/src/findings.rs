//! The tool `findings`: what is wrong, and for each fault the calls that lead to its cause.

use crate::arguments::{Call, encoded, within};
use crate::limits::TOOL_FINDINGS_SUGGESTED;
use crate::report::Report;
use api_core::limits::FINDINGS_MAX;
use api_types::findings::{Fault, Findings};
use axum::body::Bytes;
use model::TimeRange;
use serde_json::{Value, from_slice, json};
use service::ApiError;
use service::json::Time;
use std::cmp::Reverse;
use std::time::Duration;

/// How much of the time before a fault its metrics show.
const LEAD: Duration = Duration::from_secs(15 * 60);

pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let limit = if call.text("service").is_empty() { String::new() } else { FINDINGS_MAX.to_string() };
    Ok(vec![call.target("findings", &[("limit", &limit)])])
}

pub(crate) fn report(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response: Findings = from_slice(&bodies[0])?;
    let service = call.text("service");
    let mut report = Report::new(call.link("services", &[]), "set `service`, or narrow the time range");
    report.has_more = response.has_more;
    report.note_completeness(&response.effort.cut_short);
    let Findings { mut faults, patterns: mut messages, mut releases, .. } = response;
    if !service.is_empty() {
        faults.retain(|fault| involves(fault, service));
        messages.retain(|message| message.service == service);
        releases.retain(|release| release.service == service);
    }
    // A message of a service with a fault is likelier to name a cause than those of its callers.
    messages.sort_by_key(|message| Reverse(faults.iter().any(|fault| fault.service == message.service)));
    report.add("range", &response.range);
    for (index, fault) in faults.iter().enumerate().take(TOOL_FINDINGS_SUGGESTED) {
        suggest_for(&mut report, call, index, fault);
    }
    if let Some(message) = messages.first()
        && faults.is_empty()
        && message.returned_in.as_deref() != Some("spans")
    {
        let arguments =
            within(requested_range(call, message.since, message.until), json!({ "q": message.q, "limit": 3 }));
        report.suggest("new_messages[0]: matching logs", "search", arguments);
    }
    if faults.is_empty() && messages.is_empty() {
        let calm = if service.is_empty() {
            "Nothing got worse in this range, or there is no earlier data to compare with."
        } else {
            report.suggest("Services with a similar name", "names", json!({ "q": service, "kind": "service" }));
            "No findings for a service with this exact name; omit `service` to see all findings."
        };
        report.put("summary", if response.effort.scanned == 0 { "Not enough telemetry in this range." } else { calm });
        report.suggest("Errors and latency that began before this range", "services", within(call.range, json!({})));
        report.suggest("Alerts that are firing now", "alerts", json!({}));
    }
    let faults: Vec<Value> = faults.iter().map(|fault| shown_fault(&mut report, call, fault)).collect();
    let messages = messages.into_iter().map(|message| {
        let record = message.record.unwrap_or_default();
        let mut shown = json!({
            "service": message.service, "since": message.since, "until": message.until, "records": message.records,
            "before": message.before, "shared": message.shared,
            "example": { "body": record["body"], "trace_id": record["trace_id"] },
        });
        if message.returned_in.is_some() {
            shown["resolved_exception_that_returned"] = json!(message.message);
        }
        shown
    });
    let releases = releases
        .iter()
        .map(|release| json!({ "service": release.service, "version": release.version, "time": release.time }));
    report.put("faults", faults);
    report.add("new_messages", messages.collect::<Value>());
    report.add("deployments", releases.collect::<Value>());
    Ok(report)
}

fn involves(fault: &Fault, service: &str) -> bool {
    fault.service == service
        || fault.caller.as_ref().is_some_and(|caller| caller.name == service)
        || fault.calls.as_ref().is_some_and(|callee| callee.name == service)
        || fault.passed_on_by.iter().any(|name| **name == *service)
}

fn shown_fault(report: &mut Report, call: &Call, fault: &Fault) -> Value {
    let mut shown = json!({
        "title": fault.title, "incident": fault.incident, "detail": fault.detail,
        "kind": fault.kind, "service": fault.service, "calls": fault.calls, "caller": fault.caller,
        "refusal": fault.refusal, "only": fault.only, "operations": fault.operations, "since": fault.since,
        "until": fault.until, "during": fault.during, "before": fault.before, "slow_from_nano": fault.slow_from_nano,
        "shared": fault.shared, "q": fault.q, "is_ongoing": fault.until.is_none(), "also_affects": fault.passed_on_by,
    });
    if let Some(statement) = &fault.statement {
        shown["statement"] = (**statement).into();
    }
    if let Some(facts) = &fault.infrastructure {
        shown["infrastructure"] = json!(facts);
    }
    if fault.episodes != 1 {
        shown["bursts"] = fault.episodes.into();
    }
    if let Some(release) = &fault.release {
        shown["after_deployment"] = json!({ "version": release.version, "time": release.time });
    }
    let page = format!("incident/{}", encoded(&fault.service));
    shown["link"] = call.link(&page, &[("id", &fault.id), ("at", &fault.since.to_string())]).into();
    report.shortener.tidied(&shown)
}

fn suggest_for(report: &mut Report, call: &Call, index: usize, fault: &Fault) {
    let range = requested_range(call, fault.since, fault.until);
    if let Some(facts) = fault.infrastructure.as_ref().filter(|facts| facts.object_kind != "Volume") {
        let kind = if facts.object_kind == "Host" { "host" } else { "workload" };
        let before = TimeRange { start: range.start.saturating_sub(LEAD), ..range };
        let arguments = json!({ "kind": kind, "name": facts.object_name, "namespace": facts.namespace });
        return report.suggest(format!("faults[{index}]: its pods"), "infrastructure", within(before, arguments));
    }
    if let Some(metric) = fault.detail.as_ref().filter(|detail| detail.kind == "metric" && fault.kind != "memory") {
        let before = TimeRange { start: range.start.saturating_sub(LEAD), ..range };
        return report.suggest(
            format!("faults[{index}]: its metric"),
            "metrics",
            within(before, json!({ "query": metric.q })),
        );
    }
    // Calls without a server span mean that the service was down; its traces cannot say why.
    if (fault.caller.is_some() && fault.kind == "failure")
        || ["silence", "memory", "instance"].contains(&fault.kind.as_str())
    {
        let job = Value::from(format!("(.+/)?{}", regex::escape(&fault.service)));
        let query = format!(
            "{{__name__=~\".*(restarts|memory_(usage|limit|working_set|used)|resident_memory).*\", job=~{job}}}"
        );
        let before = TimeRange { start: range.start.saturating_sub(LEAD), ..range };
        let why = format!("faults[{index}]: check the restarts and the memory of the service");
        report.suggest(why, "metrics", within(before, json!({ "query": query })));
    }
    let order = if fault.kind == "delay" { "slowest" } else { "newest" };
    let arguments = within(range, json!({ "q": fault.q, "order": order, "limit": 3 }));
    report.suggest(format!("faults[{index}]: affected traces"), "traces", arguments);
}

/// The time of a finding; its `until` is inclusive.
fn requested_range(call: &Call, since: Time, until: Option<Time>) -> TimeRange {
    let end = until.map_or(call.range.end, |last| last.timestamp().saturating_add(Duration::from_nanos(1)));
    TimeRange { start: since.timestamp(), end }
}
