//! The tool `findings`: what is wrong, and for each fault the calls that lead to its cause.

use crate::arguments::{Call, encoded, within};
use crate::limits::TOOL_FINDINGS_SUGGESTED;
use crate::report::{Report, entries, text, without};
use api_core::limits::FINDINGS_MAX;
use basics::Timestamp;
use model::TimeRange;
use serde_json::{Value, json};
use service::ApiError;
use std::cmp::Reverse;
use std::time::Duration;

/// How much of the time before a fault its metrics show.
const LEAD: Duration = Duration::from_secs(15 * 60);

pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let limit = if call.text("service").is_empty() { String::new() } else { FINDINGS_MAX.to_string() };
    Ok(vec![call.target("findings", &[("limit", &limit)])])
}

pub(crate) fn report(call: &Call, answers: &[Value]) -> Report {
    let (answer, service) = (&answers[0], call.text("service"));
    let mut report = Report::new(call.link("services", &[]), "name a service, or narrow the time");
    let [faults, mut messages, releases] = ["faults", "patterns", "releases"].map(|kind| {
        entries(answer, kind).iter().filter(|found| service.is_empty() || involves(found, service)).collect::<Vec<_>>()
    });
    // A message of a service with a fault is likelier to name a cause than those of its callers.
    messages.sort_by_key(|message| Reverse(faults.iter().any(|fault| fault["service"] == message["service"])));
    report.copy(answer, &["range"]);
    for (index, fault) in faults.iter().enumerate().take(TOOL_FINDINGS_SUGGESTED) {
        suggest_for(&mut report, call, index, fault);
    }
    if let Some(message) = messages.first().filter(|_| faults.is_empty()) {
        let arguments = within(time_of(call, message), json!({ "q": message["q"], "limit": 3 }));
        report.suggest("new_messages[0]: its records", "search", arguments);
    }
    if faults.is_empty() && messages.is_empty() {
        let calm = if service.is_empty() {
            "Nothing got worse in this range, or there is no earlier data to compare with."
        } else {
            report.suggest("Services with a similar name", "names", json!({ "q": service, "kind": "service" }));
            "No finding involves a service of exactly this name; call without it for those of all services."
        };
        report.put("summary", if answer["scanned"] == 0 { "No telemetry arrived in this range." } else { calm });
        report.suggest("Errors and latency that were there all along", "services", within(call.range, json!({})));
        report.suggest("Alerts that fire now", "alerts", json!({}));
    }
    let faults: Vec<Value> = faults.into_iter().map(|fault| shown_fault(&mut report, call, fault)).collect();
    let messages = messages.into_iter().map(|message| {
        let mut shown = without(message, &["pattern", "message", "record", "q"]);
        shown["example"] = json!({ "body": message["record"]["body"], "trace_id": message["record"]["trace_id"] });
        shown
    });
    let releases: Value = releases.into_iter().map(|release| without(release, &["q"])).collect();
    report.put("faults", faults);
    let others = json!({ "new_messages": messages.collect::<Value>(), "deployments": releases });
    report.copy(&others, &["new_messages", "deployments"]);
    report
}

fn involves(found: &Value, service: &str) -> bool {
    let named = [&found["service"], &found["caller"]["name"], &found["calls"]["name"]];
    named.into_iter().chain(entries(found, "passed_on_by")).any(|name| name == service)
}

fn shown_fault(report: &mut Report, call: &Call, fault: &Value) -> Value {
    let mut shown = without(fault, &["id", "release", "passed_on_by", "episodes"]);
    shown["is_ongoing"] = fault["until"].is_null().into();
    shown["also_affects"] = fault["passed_on_by"].clone();
    if fault["episodes"] != 1 {
        shown["bursts"] = fault["episodes"].clone();
    }
    if fault["release"].is_object() {
        shown["after_deployment"] = without(&fault["release"], &["q", "service"]);
    }
    let page = format!("incident/{}", encoded(text(&fault["service"])));
    shown["link"] = call.link(&page, &[("id", text(&fault["id"])), ("at", text(&fault["since"]))]).into();
    report.shortener.tidied(&shown)
}

fn suggest_for(report: &mut Report, call: &Call, index: usize, fault: &Value) {
    let range = time_of(call, fault);
    // Calls that no span answers mean that the service was down; its traces cannot say why.
    if fault["caller"].is_object() {
        let job = Value::from(format!("(.+/)?{}", regex::escape(text(&fault["service"]))));
        let query = format!(
            "{{__name__=~\".*(restarts|memory_(usage|limit|working_set|used)|resident_memory).*\", job=~{job}}}"
        );
        let before = TimeRange { start: range.start.saturating_sub(LEAD), ..range };
        let why = format!("faults[{index}]: the service did not answer; see its restarts and memory");
        report.suggest(why, "metrics", within(before, json!({ "query": query })));
    }
    let order = if fault["kind"] == "delay" { "slowest" } else { "newest" };
    let arguments = within(range, json!({ "q": fault["q"], "order": order, "limit": 3 }));
    report.suggest(format!("faults[{index}]: affected traces"), "traces", arguments);
}

/// The time of a finding; its `until` is inclusive.
fn time_of(call: &Call, found: &Value) -> TimeRange {
    let time = |name: &str| Timestamp::parse_rfc3339(text(&found[name]));
    let end = time("until").map_or(call.range.end, |last| last.saturating_add(Duration::from_nanos(1)));
    TimeRange { start: time("since").unwrap_or(call.range.start), end }
}
