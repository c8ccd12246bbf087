//! Finds problems in incoming telemetry that make it harder to query.

use super::Finding;
use crate::connection::Connection;
use crate::logs_command::client::ApiClient;
use crate::logs_command::view::escaped;
use crate::traces_command::{get, list};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Most services that are reported individually.
const SERVICES_MAX: usize = 20;
/// An event loop that has stalled for more seconds than this is reported.
const STALL_REPORTED_S: f64 = 0.5;
/// Below this many records a share is meaningless.
const RECORDS_LEAST: u64 = 20;

pub(super) async fn look(connection: &Connection, since: &str) -> Vec<Finding> {
    let all = match counts(connection, "/api/v1/logs/query", "*", since).await {
        Ok(all) => all,
        Err(problem) => {
            return vec![Finding::weak(problem, "these checks need a running collector: --url names another one")];
        }
    };
    let with_trace = counts(connection, "/api/v1/logs/query", "trace_id:*", since).await.unwrap_or_default();
    let without_level =
        counts(connection, "/api/v1/logs/query", "NOT severity_number>0", since).await.unwrap_or_default();
    let spans = counts(connection, "/api/v1/spans/query", "*", since).await.unwrap_or_default();
    let mut found = services(&all, &with_trace, &without_level, &spans);
    found.extend(overflow(connection).await);
    found.extend(ledger(connection).await);
    found.extend(stalls(connection, since).await);
    if all.is_empty() && spans.is_empty() {
        found.insert(
            0,
            Finding::weak(
                format!("nothing arrived within {since}"),
                "the page /ui/welcome has the lines to copy for each kind of sender",
            ),
        );
    }
    if found.is_empty() {
        let count = all.keys().chain(spans.keys()).collect::<std::collections::BTreeSet<_>>().len();
        found.push(Finding::good(format!(
            "{count} {}, and no problems found",
            if count == 1 { "service" } else { "services" }
        )));
    }
    found
}

/// Records by service.
async fn counts(
    connection: &Connection,
    path: &str,
    query: &str,
    since: &str,
) -> Result<BTreeMap<String, u64>, String> {
    let query = format!("{query} | stats count() as records by service");
    let client = ApiClient::of(connection, path).map_err(|failure| failure.message)?;
    let answer = client.ask(&json!({ "q": query, "since": since }), &query).await.map_err(|failure| failure.message)?;
    let row = |row: &Value| Some((row[0].as_str().unwrap_or("").to_owned(), row[1].as_u64()?));
    Ok(list(&answer, "rows").iter().filter_map(row).collect())
}

/// Finds what each service leaves out of its records.
fn services(
    all: &BTreeMap<String, u64>,
    with_trace: &BTreeMap<String, u64>,
    without_level: &BTreeMap<String, u64>,
    spans: &BTreeMap<String, u64>,
) -> Vec<Finding> {
    let mut found = Vec::new();
    if let Some(records) = all.get("").copied().filter(|records| *records > 0) {
        found.push(Finding::weak(
            format!("{records} log records name no service"),
            "set OTEL_SERVICE_NAME, or service.name in the resource: everything here is grouped by it",
        ));
    }
    for (service, records) in
        all.iter().filter(|(service, records)| !service.is_empty() && **records >= RECORDS_LEAST).take(SERVICES_MAX)
    {
        let name = escaped(service);
        if with_trace.get(service).is_none() {
            let advice = if spans.contains_key(service) {
                "it sends spans: have its logger send by OpenTelemetry too, so that a record knows its request"
            } else {
                "it sends no spans either: OpenTelemetry's agent for its language makes both without a change to the code"
            };
            found.push(Finding::weak(format!("{name}: 0 of {records} log records carry a trace id"), advice));
        }
        if without_level.get(service) == Some(records) {
            found.push(Finding::weak(
                format!("{name}: none of {records} log records has a severity"),
                "send severityNumber or severityText: errors are found by it",
            ));
        }
    }
    found
}

/// Finds senders whose SDK has hit its cardinality limit.
async fn overflow(connection: &Connection) -> Vec<Finding> {
    let query = "count by (job) ({otel_metric_overflow=\"true\"})";
    let Ok(answer) = get(connection, "/api/v1/query", &[("query", query.to_owned())], query).await else {
        return Vec::new();
    };
    let jobs = list(&answer["data"], "result")
        .iter()
        .map(|series| escaped(series["metric"]["job"].as_str().unwrap_or("a service")));
    let finding = |job| {
        Finding::weak(
            format!("{job}: its SDK folds metrics with very many values of a label into one series"),
            "drop that label by a view of the SDK, or raise its cardinality limit",
        )
    };
    jobs.map(finding).collect()
}

/// Finds stalled event loops of Outrigger's own processes. Only callers that may read its tenant see them.
async fn stalls(connection: &Connection, since: &str) -> Vec<Finding> {
    let query =
        format!("sum by (job, loop) (increase(outrigger_event_loop_stall_seconds_sum[{since}])) > {STALL_REPORTED_S}");
    let own = Connection { tenant: Some("_self".to_owned()), ..connection.clone() };
    let Ok(answer) = get(&own, "/api/v1/query", &[("query", query.clone())], &query).await else { return Vec::new() };
    list(&answer["data"], "result").iter().map(|series| stall(series, since)).collect()
}

fn stall(series: &Value, since: &str) -> Finding {
    let label = |name: &str, unknown: &str| escaped(series["metric"][name].as_str().unwrap_or(unknown));
    let seconds: f64 = series["value"][1].as_str().and_then(|text| text.parse().ok()).unwrap_or_default();
    Finding::weak(
        format!(
            "the event loop `{}` of {} stalled for {seconds:.1} s within {since}; its connections waited",
            label("loop", "main"),
            label("job", "outrigger"),
        ),
        "give the process more processors, or reduce the other load on them; on an idle machine it is a fault of ours: please \
         report it with the records `event loop stalled` of the tenant _self and those around them",
    )
}

/// Reports what was rejected since the start.
async fn ledger(connection: &Connection) -> Vec<Finding> {
    let Ok(page) = get(connection, "/api/v1/ingest", &[], "").await else { return Vec::new() };
    let mut found = Vec::new();
    for account in list(&page, "accounts") {
        let signal = account["signal"].as_str().unwrap_or("records");
        for (reason, count) in account["rejected"].as_object().into_iter().flatten() {
            let advice = match reason.as_str() {
                "clock_ahead" => "the clock of a sender is ahead; run an NTP client there",
                "too_old" => "they are older than the retention: clocks that are behind, or a backlog",
                _ => "the page Ingest and docs/operations/otlp.md say what each reason means",
            };
            found.push(Finding::weak(
                format!("{count} {signal} were rejected since the start: {}", escaped(reason)),
                advice,
            ));
        }
    }
    found
}

#[cfg(test)]
mod tests;
