//! Finds problems in incoming telemetry that make it harder to query.

use super::Finding;
use crate::connection::Connection;
use crate::logs_command::client::{ApiClient, decode};
use crate::logs_command::view::escaped;
use crate::traces_command::{get, list};
use api_types::completeness::MISSING;
use api_types::ingestion::{Advice, AdviceList, IngestPage};
use api_types::search::QueryTable;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// An event loop that has stalled for more seconds than this is reported.
const STALL_REPORTED_S: f64 = 0.5;

pub(super) async fn check(connection: &Connection, since: &str) -> Vec<Finding> {
    let all = match counts(connection, "/api/v1/logs/query", since).await {
        Ok(all) => all,
        Err(problem) => {
            return vec![Finding::weak(problem, "these checks need a running collector: --url names another one")];
        }
    };
    let spans = counts(connection, "/api/v1/spans/query", since).await.unwrap_or_default();
    let mut found = advice(connection, since).await;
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
async fn counts(connection: &Connection, path: &str, since: &str) -> Result<BTreeMap<String, u64>, String> {
    let query = "* | stats count() as records by service";
    let client = ApiClient::of(connection, path).map_err(|failure| failure.message)?;
    let response = client.ask(&json!({ "q": query, "since": since }), query).await;
    let table: QueryTable = response.and_then(decode).map_err(|failure| failure.message)?;
    let row = |row: &Vec<Value>| Some((row.first()?.as_str().unwrap_or("").to_owned(), row.get(1)?.as_u64()?));
    Ok(table.rows.iter().filter_map(row).collect())
}

/// What the collector has to say about its senders.
async fn advice(connection: &Connection, since: &str) -> Vec<Finding> {
    let response = get(connection, "/api/v1/ingest/advice", &[("since", since.to_owned())], "").await;
    let AdviceList { advice, cut_short } = match response.and_then(decode) {
        Ok(list) => list,
        Err(failure) => return vec![Finding::weak(failure.message, "the senders could not be checked; try again")],
    };
    let finding = |one: &Advice| Finding::weak(escaped(&one.message), escaped(&one.remedy));
    let mut found: Vec<Finding> = advice.iter().map(finding).collect();
    if cut_short.reason() == Some(MISSING) {
        found.push(Finding::weak(
            "the senders of a collector that is away could not be checked",
            "start it, or adopt it",
        ));
    } else if cut_short.reason().is_some() {
        found.push(Finding::weak("not all senders could be checked", "give a shorter --since"));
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
    let Ok(response) = get(&own, "/api/v1/query", &[("query", query.clone())], &query).await else { return Vec::new() };
    list(&response["data"], "result").iter().map(|series| stall(series, since)).collect()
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
    let Ok(IngestPage { accounts, .. }) = get(connection, "/api/v1/ingest", &[], "").await.and_then(decode) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for account in &accounts {
        let signal = escaped(&account.signal);
        for (reason, count) in &account.rejected {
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
