//! The demo's telemetry gives the same responses from three shards as from the embedded store.

use super::operation::with_keys;
use super::{Fleet, build_plan, json, three_shards};
use crate::calls::{gauge, now_ns, resource, send_json, value};
use crate::demo::run;
use crate::endings::{start_ready, stopped_cleanly};
use crate::ways_in::{now, start};
use serde_json::{Value, json};
use std::time::Duration;
use testkit::eventually;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::ProcessPlan;
use tests::environment::{is_soak, rounds};

/// Each with its query, if it takes one.
const REQUESTS: [(&str, &str); 41] = [
    ("/api/v1/logs/search?limit=300&q=", "level:error"),
    ("/api/v1/logs/search?limit=300&q=", "card NOT service=gateway"),
    ("/api/v1/logs/histogram?interval=1m&q=", "*"),
    ("/api/v1/logs/query?q=", "* | stats count() by service, level | sort service, level"),
    ("/api/v1/logs/patterns?limit=20&q=", "level>=warn"),
    ("/api/v1/logs/patterns?limit=50&interval=5m&q=", "*"),
    ("/api/v1/logs/patterns?q=", "card OR *ime* NOT service=gateway"),
    ("/api/v1/logs/fields?q=", "level:error"),
    ("/api/v1/spans/search?limit=300&q=", "duration>500ms kind=client"),
    ("/api/v1/spans/query?q=", "status:error | stats count(), p95(duration) by service | sort service"),
    ("/api/v1/traces/search?q=", "status:error"),
    ("/api/v1/traces/search?order=slowest&q=", "service=gateway"),
    ("/api/v1/spans/histogram?interval=5m&q=", "kind=server"),
    ("/api/v1/spans/query?q=", "* | stats count() by service, name, status | sort service, name, status"),
    ("/api/v1/spans/query?q=", "kind=client | sort duration desc | limit 7 | fields service, duration"),
    ("/api/v1/logs/query?q=", "level>=warn | top 5 by service"),
    ("/api/v1/spans/query?q=", "* | stats count() by http.response.status_code | sort http.response.status_code"),
    ("/api/v1/services/payment/operations?", ""),
    ("/api/v1/services/series?service=checkout&", ""),
    ("/api/v1/services/runtime?service=payment&", ""),
    // Each collector samples the excluded series on its own timer, so two collectors differ in when a series begins.
    ("/api/v1/query_range?step=60&query=", "count by (job) ({job=~\".+\", __name__!~\"traces_.*|log.*|target_info\"})"),
    ("/api/v1/query_range?step=60&query=", "max by (job) (rate(process_cpu_time_seconds_total[5m]))"),
    ("/api/v1/query_range?step=60&query=", "process_memory_usage_bytes{job=~\".*payment\"}"),
    ("/api/v1/label/job/values?", ""),
    ("/api/v1/series?match[]=", "process_uptime_seconds"),
    ("/api/v1/services?q=", "NOT deployment.environment.name:* NOT deployment.environment:*"),
    ("/api/v1/services?", ""),
    ("/api/v1/services/graph?", ""),
    ("/api/v1/services/routes?service=gateway&", ""),
    ("/api/v1/spans/durations?interval=5m&q=", "*"),
    ("/api/v1/spans/query?q=", "* | stats min(time), max(time), avg(duration), count_distinct(trace_id) by service"),
    ("/tempo/api/metrics/query_range?step=5m&q=", "{ kind = server } | rate() by (status, resource.service.name)"),
    ("/tempo/api/metrics/query_range?step=5m&q=", "{ duration * 2 > 9ms } | rate() by (span.http.route, status)"),
    ("/api/v1/exceptions?", ""),
    ("/api/v1/statements?", ""),
    ("/api/v1/environments?", ""),
    ("/api/v1/findings?", ""),
    ("/loki/api/v1/labels?", ""),
    ("/loki/api/v1/query_range?limit=200&query=", r#"{service_name="payment"} |= "card""#),
    ("/loki/api/v1/query_range?step=5m&query=", r#"sum by (service_name) (count_over_time({service_name=~".+"}[5m]))"#),
    ("/tempo/api/search?q=", "{ status = error } >> { kind = client }"),
];
/// These describe the work of a query, or how a record arrived at the collector that took it in.
const OF_THE_STORE: [&str; 11] = [
    "stats",
    "metrics",
    "took_ms",
    "scanned",
    "matched",
    "id",
    "next",
    "position",
    "sequence",
    "newest_sequence",
    "observed_time",
];

pub(super) fn comparable(mut value: Value) -> Value {
    match &mut value {
        Value::Object(fields) => {
            fields.retain(|key, _| !OF_THE_STORE.contains(&key.as_str()));
            // The example of a statement is one of its slowest calls, and which one depends on the order of reading.
            if fields.contains_key("is_n_plus_one")
                && let Some(id) = fields.get_mut("trace_id")
            {
                *id = id.is_string().into();
                fields.remove("trace_time");
            }
            for field in fields.values_mut() {
                *field = comparable(field.take());
            }
        }
        Value::Array(items) => {
            for item in items.iter_mut() {
                *item = comparable(item.take());
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
    value
}

/// The first place where two responses differ.
pub(super) fn difference(value: &Value, other: &Value, path: &str) -> Option<String> {
    let within = match (value, other) {
        (Value::Object(object), Value::Object(_)) => {
            object.iter().find_map(|(key, own_value)| difference(own_value, &other[key], &format!("{path}.{key}")))
        }
        (Value::Array(array), Value::Array(_)) => {
            (0..).zip(array).find_map(|(at, own_value)| difference(own_value, &other[at], &format!("{path}[{at}]")))
        }
        _ => None,
    };
    within.or_else(|| {
        (value != other).then(|| format!("{path}: {:.300} against {:.300}", value.to_string(), other.to_string()))
    })
}

#[test]
#[ignore = "suite clickhouse"]
fn the_demo_gives_the_responses_of_the_embedded_store() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = three_shards(dir.path());
    let slow = "  query: { timeout: 5m }\n";
    let [writer, reader] = [("writer", 0), ("reader", 1)].map(|(name, node)| {
        let mut plan = with_keys(build_plan(dir.path(), name, cluster.nodes[node].http), "rollup_threshold: 1");
        plan.collector_yaml += slow;
        start_ready(&plan)
    });
    let embedded = start(
        dir.path(),
        &format!("forward: [{{ name: copy, tenants: [default], endpoint: \"http://{}\" }}]\n{slow}", writer.otlp_http),
    );
    run(&format!("outrigger demo --once --seed 1 --rate 1 --url http://{}", embedded.web));
    let end = now();
    let [start, end] = [end.saturating_sub(Duration::from_secs(3_000)), end].map(|time| time.0 / 1_000_000_000);
    for signal in ["logs", "spans"] {
        let count = |web| {
            json(web, &format!("/api/v1/{signal}/query?since=1d&q={}", percent_encoded("* | stats count()")))["rows"]
                .take()
        };
        eventually(&format!("the other collector has all {signal}"), || {
            let expected = count(embedded.web);
            let other = count(reader.web);
            if expected == other && expected.is_array() { Ok(()) } else { Err(format!("{other} of {expected}")) }
        });
    }
    let stored_samples = |web| {
        let accounts = json(web, "/api/v1/ingest")["accounts"].take();
        accounts
            .as_array()
            .unwrap()
            .iter()
            .find(|account| account["tenant"] == "default" && account["signal"] == "metrics")
            .map(|account| account["stored"].clone())
    };
    eventually("the writer has all metrics", || stored_samples(embedded.web) == stored_samples(writer.web));
    // Samples are committed in order, so the reader has them all once it shows a later one. That one adds no value of `job`.
    let jobs = json(embedded.web, &format!("/api/v1/label/job/values?start={start}&end={end}"));
    send_json(&embedded, "/v1/metrics", &gauge("marker", jobs["data"][0].as_str().unwrap(), 1));
    eventually("the reader has all metrics", || value(&reader, None, "marker") == "1");

    eventually("both signals have rollups", || {
        let sql = "SELECT uniqExact(signal) FROM outrigger.rollup_days WHERE tenant = 'default'";
        cluster.nodes[0].sql(sql).unwrap() == "2"
    });
    let differences = REQUESTS.into_iter().filter_map(|(path, query)| {
        let target = format!("{path}{}&start={start}&end={end}", percent_encoded(query));
        let [expected, other] = [&embedded, &reader].map(|process| comparable(json(process.web, &target)));
        assert!(expected.to_string().len() > 60, "{path}{query} finds too little: {expected}");
        difference(&expected, &other, &format!("{path}{query}"))
    });
    assert_eq!(differences.collect::<Vec<_>>().join("\n"), "");
    eventually("both collectors have sampled every target_info", || {
        let query = percent_encoded("count by (job, instance) (target_info)");
        let target = format!("/api/v1/query?query={query}&time={}", now().0 / 1_000_000_000);
        let expected = json(embedded.web, &target)["data"]["result"].take();
        let other = json(reader.web, &target)["data"]["result"].take();
        let has_series = expected.as_array().is_some_and(|series| !series.is_empty());
        if has_series && expected == other { Ok(()) } else { Err(format!("{other} against {expected}")) }
    });
    for path in ["spans/histogram", "logs/patterns"] {
        let explained = json(reader.web, &format!("/api/v1/{path}?explain=true&start={start}&end={end}"));
        let fetched = &explained["explain"]["clickhouse"];
        assert!(
            fetched["rows"].as_u64().unwrap() < 500 && fetched["sql"].to_string().contains("GROUP BY"),
            "{explained}"
        );
    }
    let names = json(reader.web, "/api/v1/names?q=paymnt");
    assert!(names.to_string().contains("payment"), "{names}");
    let in_view = cluster.nodes[2]
        .sql("SELECT count() FROM outrigger.otel_traces WHERE Tenant = 'default' AND StatusCode = 'Error'");
    let failed = json(
        embedded.web,
        &format!("/api/v1/spans/query?since=1d&q={}", percent_encoded("status:error | stats count()")),
    );
    let in_view: u64 = in_view.unwrap().parse().unwrap();
    assert!(in_view > 0, "the demo has no failed spans");
    assert_eq!(failed["rows"], json!([[in_view]]));
    for process in [embedded, writer, reader] {
        stopped_cleanly(process);
    }
}

/// Two small incidents, a delay and a lack of CPU, for which both stores must have the same findings. A soak replays all 46.
const SMALL_INCIDENTS: &str = "train-b/115";

/// Replays labelled incidents into a collector. Returns each with its `findings`, and the `place` of the injected service in those.
fn replay(mut plan: ProcessPlan, start: &str) -> Vec<Value> {
    plan.collector_yaml += "  query: { timeout: 5m }\n";
    let file = plan.work_dir.join("findings.json");
    let only = if is_soak() { "/" } else { SMALL_INCIDENTS };
    crate::findings::replay_incidents(plan, &["--only", only, "--start", start, "--save", file.to_str().unwrap()]);
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

fn comparable_findings(findings: &Value) -> Value {
    let mut findings = comparable(findings.clone());
    // This says whether the watcher has looked yet.
    for incident in findings["incidents"].as_array_mut().unwrap() {
        incident["is_open"].take();
    }
    findings
}

#[test]
#[ignore = "suite clickhouse"]
fn the_labelled_incidents_have_the_findings_of_the_embedded_store() {
    let fleet = super::Fleet::for_three_shards();
    let start = (now().0 / 1_000_000_000 - 200).to_string();
    let embedded = replay(ProcessPlan::in_dir(fleet.dir.path()), &start);
    let shards = replay(fleet.plan("a"), &start);
    assert_eq!([embedded.len(), shards.len()], [rounds(2, 46); 2]);

    let mut differences = Vec::new();
    for (want, got) in embedded.iter().zip(&shards) {
        let tenant = want["tenant"].as_str().unwrap();
        if tenant.starts_with(&SMALL_INCIDENTS.replace('/', "-")) {
            assert_eq!(got["place"], 1, "{tenant}");
        }
        let [want, got] = [want, got].map(|incident| comparable_findings(&incident["findings"]));
        differences.extend(difference(&want, &got, tenant));
    }
    assert_eq!(differences.join("\n"), "");
}

#[test]
#[ignore = "suite clickhouse"]
fn counts_that_would_not_fit_into_memory_together_are_read_in_portions() {
    const MINUTE: u128 = 60_000_000_000;
    let fleet = super::Fleet::for_one_server();
    let mut plan = fleet.plan("a");
    plan.collector_yaml += "  query: { timeout: 5m, memory: 16MiB }\n";
    let [small, embedded] = [start_ready(&plan), start(fleet.dir.path(), "")];
    let first = (now_ns() / MINUTE - 30) * MINUTE;
    // 800 operations, each with three spans in each of 25 minutes.
    for service in 0..20_u128 {
        let span = |number: u128| {
            let id = 1 + service * 3_000 + number;
            let time = first + number / 120 * MINUTE + number;
            json!({
                "traceId": format!("{id:032x}"), "spanId": format!("{id:016x}"), "name": format!("GET /{}", number % 40), "kind": 2,
                "startTimeUnixNano": time.to_string(), "endTimeUnixNano": (time + (1_000_000 << (number / 40 % 3))).to_string(),
                "attributes": [{ "key": "customer", "value": { "intValue": (id % 7_001).to_string() } }],
            })
        };
        let scopes = json!([{ "spans": Vec::from_iter((0..3_000).map(span)) }]);
        let request =
            json!({ "resourceSpans": [{ "resource": resource(&format!("s{service}")), "scopeSpans": scopes }] });
        for process in [&small, &embedded] {
            send_json(process, "/v1/traces", &request);
        }
    }
    let query = |text: &str| format!("/api/v1/spans/query?q={}", percent_encoded(text));
    for process in [&small, &embedded] {
        eventually("all spans are stored", || {
            json(process.web, &query("* | stats count()"))["rows"] == json!([[60_000]])
        });
    }
    let range = format!("&start={}&end={}", first / 1_000_000_000, (first + 25 * MINUTE) / 1_000_000_000);
    let of_customers = query("* | stats count() as spans by customer | stats count(), sum(spans), max(spans)");
    for (target, bytes_min) in [("/api/v1/services/series?interval=1m".to_owned(), 1_800_000), (of_customers, 600_000)]
    {
        let [mut expected, other] =
            [&small, &embedded].map(|process| json(process.web, &format!("{target}{range}&explain=true")));
        let fetched = expected["explain"]["clickhouse"].take();
        assert!(
            fetched["rows"].as_u64().unwrap() < 8_000 && fetched["bytes"].as_u64().unwrap() > bytes_min,
            "{fetched}"
        );
        let [expected, other] = [expected, other].map(|mut response| {
            response["explain"].take();
            comparable(response)
        });
        assert_eq!(difference(&expected, &other, &target), None);
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn sampling_keeps_traces_with_their_logs_and_the_figures_of_services_right() {
    let fleet = Fleet::for_one_server();
    let address = fleet.clickhouse.nodes[0].http;
    crate::ingestion_rules::check_sampling(&format!("clickhouse: {{ url: \"http://{address}\" }}"));
}

#[test]
#[ignore = "suite clickhouse"]
fn rules_count_sampled_records_by_their_weights() {
    let fleet = Fleet::for_one_server();
    let address = fleet.clickhouse.nodes[0].http;
    crate::rules::sampled::check_weights(&format!("clickhouse: {{ url: \"http://{address}\" }}"));
}

#[test]
#[ignore = "suite clickhouse"]
fn recorded_series_survive_a_kill() {
    let fleet = Fleet::for_one_server();
    let address = fleet.clickhouse.nodes[0].http;
    crate::rules::recording::check_kill(&format!("clickhouse: {{ url: \"http://{address}\" }}"));
}
