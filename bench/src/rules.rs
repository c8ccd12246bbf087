//! `bench rules`: the time to check 50 alerting rules over 30 days, relative to one evaluation of each.
//!
//! Five services each have a gauge and four log records a minute, and an incident of 20 minutes every few days. Half of
//! the rules are PromQL, and half are searches. Both sides are `POST /api/v1/rules/check`, timed by the client: the
//! range of one minute has one evaluation of each rule.
//!
//! Start at [`run`].

use crate::figures::{median, millis};
use crate::report::{Report, scratch_dir};
use serde_json::{Value, json};
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant, SystemTime};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// The range of the figure, and the longest one.
pub const DAYS: u64 = 30;
const SERVICES: u64 = 5;
const RECORDS_PER_MINUTE: u64 = 4;
const ROUNDS: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(120);

/// Each is a rule for each service, whose number replaces `#`.
const QUERIES: [(&str, &str); 10] = [
    ("expr", r#"load{job="s#"} > 5"#),
    ("expr", r#"avg_over_time(load{job="s#"}[5m]) > 5"#),
    ("expr", r#"job:load{job="s#"} > 5"#),
    ("expr", "max(load) > 5 + #"),
    ("expr", r#"absent(load{job="s#"})"#),
    ("search", "level>=error service:s# | stats count() as n by order.type | where n > 3"),
    ("search", "timeout service:s#"),
    ("search", "level>=error | stats count() as n by service | where n > 1#"),
    ("search", "service:s# | stats p95(took) as p | where p > 1s"),
    ("search", "timeout service:s# | top 1 order.type"),
];

/// Stores this many days, and checks the rules over them.
pub fn run(days: u64) -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("rules", dir.path());
    let collector_yaml = "  logs: { retention: 40d }\n  metrics: { retention: 40d }\n".to_owned();
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
    let now_minute = SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?.as_secs() / 60;
    for day in (1..=days).rev() {
        (0..SERVICES).try_for_each(|service| send_day(process.otlp_http, service, now_minute - day * 1_440))?;
    }
    // After a restart all that was sent is stored.
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    let mut process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
    process.wait_replayed(TIMEOUT).map_err(io::Error::other)?;

    let (mut once, mut whole) = (Vec::new(), Vec::new());
    for round in 1..=ROUNDS {
        let ((once_ms, _), (whole_ms, fired)) = (check(process.web, "1m")?, check(process.web, &format!("{days}d"))?);
        report.line(&format!("round {round}: once {once_ms:.1} ms; {days}d {whole_ms:.0} ms, {fired} alerts fired"));
        once.push(once_ms);
        whole.push(whole_ms);
    }
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    let (once_ms, whole_ms) = (median(&once), median(&whole));
    let figures = [
        ("rules_once_ms", format!("{once_ms:.1}")),
        ("rules_check_ms", format!("{whole_ms:.0}")),
        ("rules_check_over_once", format!("{:.0}", whole_ms / once_ms)),
    ];
    report.end(&figures, 0)
}

fn send_day(otlp: SocketAddr, service: u64, first_minute: u64) -> io::Result<()> {
    let pair = |key: &str, text: &str| json!({ "key": key, "value": { "stringValue": text } });
    let nanos = |second: u64| (second * 1_000_000_000).to_string();
    let (mut points, mut records) = (Vec::new(), Vec::new());
    for minute in first_minute..first_minute + 1_440 {
        let is_incident = (minute + service * 700) % 4_000 < 20;
        let (load, body, took_max) = if is_incident { (9.0, "timeout", 3_000) } else { (0.5, "order done", 300) };
        points.push(json!({ "timeUnixNano": nanos(minute * 60), "asDouble": load }));
        for number in minute * RECORDS_PER_MINUTE..(minute + 1) * RECORDS_PER_MINUTE {
            let random = xxhash_rust::xxh3::xxh3_64_with_seed(&number.to_le_bytes(), service);
            let (kind, took) = (format!("t{}", (random >> 16) % 3), format!("{}ms", (random >> 32) % took_max));
            records.push(json!({
                "timeUnixNano": nanos(minute * 60 + random % 60), "body": { "stringValue": body },
                "severityNumber": if is_incident || (random >> 48).is_multiple_of(50) { 17 } else { 9 },
                "attributes": [pair("order.type", &kind), pair("took", &took)],
            }));
        }
    }
    let resource = json!({ "attributes": [pair("service.name", &format!("s{service}"))] });
    let metrics = json!([{ "metrics": [{ "name": "load", "gauge": { "dataPoints": points } }] }]);
    post(otlp, "/v1/metrics", &json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": metrics }] }))?;
    let logs = json!([{ "logRecords": records }]);
    post(otlp, "/v1/logs", &json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": logs }] })).map(drop)
}

/// The milliseconds that a check of all rules takes, and the number of alerts that fired.
fn check(web: SocketAddr, since: &str) -> io::Result<(f64, u64)> {
    let mut rules = vec![json!({ "record": "job:load", "expr": "max by (job) (load)" })];
    for (place, (key, query)) in QUERIES.iter().enumerate() {
        rules.extend((0..SERVICES).map(|service| {
            json!({ "alert": format!("A{place}_{service}"), "for": "2m", *key: query.replace('#', &service.to_string()) })
        }));
    }
    let text = json!({ "groups": [{ "name": "g", "rules": rules }] }).to_string();
    let mut request = json!({ "files": [{ "name": "rules.yml", "text": text }], "since": since, "first": 0 });
    let (begun, mut fired) = (Instant::now(), 0);
    while !request["first"].is_null() {
        let mut response = post(web, "/api/v1/rules/check", &request)?;
        let rules = || response["rules"].as_array().into_iter().flatten();
        if let Some(problem) =
            rules().map(|rule| &rule["error"]).chain([&response["problems"][0]]).find_map(Value::as_str)
        {
            return Err(io::Error::other(format!("a rule was not run: {problem}")));
        }
        fired += rules().filter_map(|rule| rule["fired"].as_u64()).sum::<u64>();
        request["first"] = response["next"].take();
    }
    Ok((millis(begun.elapsed()), fired))
}

/// Asks again while the collector is busy.
fn post(peer: SocketAddr, path: &str, body: &Value) -> io::Result<Value> {
    let (body, begun, headers) = (body.to_string(), Instant::now(), [("content-type", "application/json")]);
    loop {
        let response = HttpConnection::connect(peer, TIMEOUT)?.request("POST", path, &headers, body.as_bytes())?;
        match response.status {
            200 => return response.json(),
            429 | 503 if begun.elapsed() < TIMEOUT => std::thread::sleep(Duration::from_millis(200)),
            status => return Err(io::Error::other(format!("{path} answered {status}: {}", response.text()))),
        }
    }
}
