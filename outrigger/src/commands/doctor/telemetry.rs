//! Finds problems in incoming telemetry that make it harder to query.

use super::Finding;
use crate::client::api::{ApiClient, decode};
use crate::client::connection::Connection;
use crate::client::queries::{get, list};
use crate::plural::counted;
use crate::terminal::text::escaped;
use api_types::completeness::MISSING;
use api_types::ingestion::{Account, AdviceList, IngestPage, RefusedRequests};
use api_types::search::QueryTable;
use basics::Clock;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// An event loop that has stalled for more seconds than this is reported.
const STALL_REPORTED_S: f64 = 0.5;

pub(super) async fn check(connection: &Connection, since: &str) -> Vec<Finding> {
    let all = match counts(connection, "/api/v1/logs/query", since).await {
        Ok(all) => all,
        Err(problem) => {
            return vec![Finding::warn(
                problem,
                "these checks need a running collector; start one, or pass its address with --url",
            )];
        }
    };
    let spans = counts(connection, "/api/v1/spans/query", since).await.unwrap_or_default();
    let mut found = advice(connection, since).await;
    found.extend(overflow(connection).await);
    found.extend(refusals(connection, since).await);
    let accounts = get(connection, "/api/v1/ingest", &[], "").await.and_then(decode);
    let accounts = accounts.map(|IngestPage { accounts, .. }| accounts).unwrap_or_default();
    found.extend(ledger(&accounts));
    found.extend(stalls(connection, since).await);
    let has_records = !all.is_empty() || !spans.is_empty();
    if !has_records && (has_received(&accounts, "logs") || has_received(&accounts, "spans")) {
        let problem = format!("logs or spans have arrived, but none has a time in the last {since}");
        found.insert(0, Finding::warn(problem, "check that the senders still run, or widen the range with --since"));
    } else if !has_records && has_received(&accounts, "metrics") {
        found.push(Finding::ok(format!("metrics have arrived, but no logs or spans in the last {since}")));
    } else if !has_records {
        found.insert(
            0,
            Finding::warn(
                format!("no telemetry received in the last {since}"),
                "open /ui/welcome in the web UI for setup instructions",
            ),
        );
    }
    if found.is_empty() {
        let count = all.keys().chain(spans.keys()).collect::<std::collections::BTreeSet<_>>().len();
        found.push(Finding::ok(format!("{}, no problems found", counted(count, "service"))));
    }
    found.extend(protocols(&accounts));
    found
}

/// Whether any sender has sent a signal since the start.
fn has_received(accounts: &[Account], signal: &str) -> bool {
    let mut of_senders = accounts.iter().filter(|account| account.tenant != "_self");
    of_senders.any(|account| account.signal == signal && !account.received_by_protocol.is_empty())
}

/// Records by service.
async fn counts(connection: &Connection, path: &str, since: &str) -> Result<BTreeMap<String, u64>, String> {
    // A mark is no sender's record, and often has no service.
    let filter = if path.contains("/logs/") { "NOT event_name=mark" } else { "*" };
    let query = &format!("{filter} | stats count() as records by service");
    let client = ApiClient::from_connection(connection, path).map_err(|failure| failure.message)?;
    let response = client.post(&json!({ "q": query, "since": since }), query).await;
    let table: QueryTable = response.and_then(decode).map_err(|failure| failure.message)?;
    Ok(table.rows.iter().filter_map(|cells| read_service_count(cells)).collect())
}

/// Reads a row of a count by service. A missing service has an empty name.
fn read_service_count(row: &[Value]) -> Option<(String, u64)> {
    Some((row.first()?.as_str().unwrap_or("").to_owned(), row.get(1)?.as_u64()?))
}

/// What the collector has to say about its senders.
async fn advice(connection: &Connection, since: &str) -> Vec<Finding> {
    let response = get(connection, "/api/v1/ingest/advice", &[("since", since.to_owned())], "").await;
    let AdviceList { advice, cut_short } = match response.and_then(decode) {
        Ok(list) => list,
        Err(failure) => return vec![Finding::warn(failure.message, "the senders could not be checked; try again")],
    };
    let mut found: Vec<Finding> =
        advice.iter().map(|entry| Finding::warn(escaped(&entry.message), escaped(&entry.remedy))).collect();
    if cut_short.reason() == Some(MISSING) {
        found.push(Finding::warn(
            "the senders of an unavailable collector could not be checked",
            "start it, or check its log",
        ));
    } else if cut_short.reason() == Some("unreachable") {
        return vec![Finding::fail(
            "stored telemetry cannot be read from ClickHouse or the bucket",
            "see the collector's log for the cause",
        )];
    } else if cut_short.reason().is_some() {
        found.push(Finding::warn("not all senders could be checked", "use a shorter --since"));
    }
    found
}

/// Finds senders whose SDK has hit its cardinality limit.
async fn overflow(connection: &Connection) -> Vec<Finding> {
    let query = "count by (job) ({otel_metric_overflow=\"true\"})";
    let Ok(response) = get(connection, "/api/v1/query", &[("query", query.to_owned())], query).await else {
        return Vec::new();
    };
    let jobs = list(&response["data"], "result")
        .iter()
        .map(|series| escaped(series["metric"]["job"].as_str().unwrap_or("a service")));
    jobs.map(|job| {
        Finding::warn(
            format!("{job}: a metric exceeded the SDK's cardinality limit, so some of its series were merged"),
            "drop the high-cardinality label with an SDK view, or raise the cardinality limit",
        )
    })
    .collect()
}

/// Finds stalled event loops of Outrigger's own processes. Only callers that may read its tenant see them.
async fn stalls(connection: &Connection, since: &str) -> Vec<Finding> {
    let query =
        format!("sum by (job, loop) (increase(outrigger_event_loop_stall_seconds_sum[{since}])) > {STALL_REPORTED_S}");
    let self_connection = Connection { tenant: Some("_self".to_owned()), ..connection.clone() };
    let Ok(response) = get(&self_connection, "/api/v1/query", &[("query", query.clone())], &query).await else {
        return Vec::new();
    };
    list(&response["data"], "result").iter().map(|series| stall(series, since)).collect()
}

fn stall(series: &Value, since: &str) -> Finding {
    let label = |name: &str, unknown: &str| escaped(series["metric"][name].as_str().unwrap_or(unknown));
    let seconds: f64 = series["value"][1].as_str().and_then(|text| text.parse().ok()).unwrap_or_default();
    Finding::warn(
        format!(
            "the event loop `{}` of {} stalled for {seconds:.1} s in the last {since}, which delayed its connections",
            label("loop", "main"),
            label("job", "outrigger"),
        ),
        "give the process more CPUs, or reduce other load; on an idle machine this is a bug: please report it \
         with the `event loop stalled` records of tenant _self and the records around them",
    )
}

/// Reports senders whose requests were refused in the time range.
async fn refusals(connection: &Connection, since: &str) -> Vec<Finding> {
    let response = get(connection, "/api/v1/ingest/refused", &[], "").await.and_then(decode);
    let Ok(RefusedRequests { refused }) = response else { return Vec::new() };
    let Ok(since) = basics::quantity::parse_duration(since) else { return Vec::new() };
    let start = service::SystemClock::new().now().saturating_sub(since);
    refused
        .iter()
        .filter(|refusal| refusal.time.timestamp() >= start)
        .map(|refusal| {
            let what = format!(
                "{} from {} to {}{}: {}",
                counted(refusal.requests, "request"),
                refusal.address,
                refusal.path,
                if refusal.reason == "rejected" { "" } else { " refused" },
                refusal.message
            );
            Finding::warn(escaped(&what), escaped(&refusal.remedy))
        })
        .collect()
}

/// Lists the ways by which records have come.
fn protocols(accounts: &[Account]) -> Option<Finding> {
    let mut counts = BTreeMap::<&str, u64>::new();
    for account in accounts {
        if account.tenant == "_self" {
            continue;
        }
        for (protocol, count) in &account.received_by_protocol {
            *counts.entry(protocol).or_default() += count;
        }
    }
    let counts: Vec<String> = counts.iter().map(|(protocol, count)| format!("{} {count}", escaped(protocol))).collect();
    (!counts.is_empty()).then(|| Finding::ok(format!("records received since start-up: {}", counts.join(", "))))
}

/// Reports what was rejected or dropped since the start.
fn ledger(accounts: &[Account]) -> Vec<Finding> {
    let mut found = Vec::new();
    for account in accounts {
        let signal = escaped(&account.signal);
        if let Some(count) = account.dropped.get("overload") {
            let advice = "send syslog over TCP, whose senders wait, or raise the tenant's quota or memory.budget";
            found.push(Finding::warn(format!("{signal}: {count} syslog messages dropped since start-up"), advice));
        }
        for (reason, count) in &account.rejected {
            let advice = match reason.as_str() {
                "clock_ahead" => "a sender's clock is ahead; synchronise it with NTP",
                "too_old" => {
                    "the data is older than the retention period; check the sender for a slow clock or a backlog"
                }
                _ => "see the Ingestion page or docs/reference/otlp.md for what each reason means",
            };
            found
                .push(Finding::warn(format!("{signal}: {count} rejected since start-up: {}", escaped(reason)), advice));
        }
    }
    found
}
