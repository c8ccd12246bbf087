//! ClickHouse's own log shows that it does the work that the guide says it does.

use super::same_results::{comparable, difference};
use super::{Fleet, QUERY_LOG, json};
use crate::calls::{now_ns, resource, send_json, value};
use crate::ways_in::start;
use serde_json::{Value, json};
use testkit::clickhouse::ClickHouseNode;
use testkit::eventually;
use testkit::http_client::percent_encoded;
use tests::environment::repository;

const SECOND: u128 = 1_000_000_000;
const RECORDS: u64 = 3_000;

fn logging_fleet() -> Fleet {
    let mut fleet = Fleet::for_one_server();
    fleet.clickhouse.nodes[0].restart_with(QUERY_LOG).unwrap();
    fleet
}

/// The sum of a column of the query log, over the reads whose text matches a pattern.
fn logged(node: &ClickHouseNode, column: &str, pattern: &str) -> u64 {
    node.sql("SYSTEM FLUSH LOGS").unwrap();
    let reads = format!("query_kind = 'Select' AND has(databases, 'outrigger') AND match(query, '{pattern}')");
    node.sql(&format!("SELECT sum({column}) FROM system.query_log WHERE {reads}")).unwrap().parse().unwrap()
}

fn log_record(number: u64, time: u128) -> Value {
    let status = [200, 418, 503][usize::try_from(number % 3).unwrap()];
    let body = match number % 4 {
        0 => format!("order {number} took {}ms from 10.0.0.{} … with status=1", number % 900, number % 250),
        1 => format!(r#"msg="결제 실패 {number}" status={status} cached took={number}.5 wait={number}ms size={number}kB"#),
        _ => json!({ "msg": "card declined", "status": status, "took": number, "http": { "method": "GET" }, "user_id": number % 5,
            "request_id": number, "items": [{ "sku": number }], "tags": ["eu", "card"], "share": 1.0 / 7.0, "path": "C:\\shop\n", "retry": { "max_count": number % 2 } })
        .to_string(),
    };
    json!({
        "timeUnixNano": time.to_string(), "severityNumber": 9 + number % 2 * 8, "body": { "stringValue": body }, "eventName": "order",
        "attributes": [
            { "key": "bytes", "value": { "intValue": number.to_string() } },
            { "key": "url", "value": { "stringValue": format!("/orders/{number}") } },
            { "key": "client", "value": { "stringValue": format!("10.{}.{}.1", number % 2, number % 250) } },
            { "key": "roles", "value": { "arrayValue": { "values": [{ "stringValue": format!("role {number}") }] } } },
            { "key": "user", "value": { "kvlistValue": { "values": [{ "key": "id", "value": { "intValue": number.to_string() } }] } } },
        ],
    })
}

fn span(number: u64, time: u128) -> Value {
    json!({
        "traceId": format!("{:032x}", number + 1), "spanId": format!("{:016x}", number + 1), "name": format!("GET /{}", number % 3), "kind": 2,
        "startTimeUnixNano": time.to_string(), "endTimeUnixNano": (time + u128::from(number) * 123_457).to_string(),
        "attributes": [{ "key": "bytes", "value": { "intValue": number.to_string() } }],
    })
}

/// The request for an example. A bare filter is counted.
fn example_target(language: &str, example: &str) -> String {
    let query = percent_encoded(example);
    match language {
        "LogQL" => format!("/loki/api/v1/query_range?step=5m&query={query}"),
        "TraceQL" => format!("/tempo/api/metrics/query_range?step=5m&q={query}"),
        signal if example.contains(" | ") => format!("/api/v1/{}/query?q={query}", signal.to_lowercase()),
        _ => example_target(language, &format!("{example} | stats count()")),
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn each_construct_runs_where_the_guide_says() {
    let fleet = logging_fleet();
    let node = &fleet.clickhouse.nodes[0];
    let processes = [fleet.start("a"), start(fleet.dir.path(), "")];
    // The watcher of incidents does not read this far back.
    let first = now_ns() / SECOND - 6 * 3_600;
    let time = |number: u64| first * SECOND + u128::from(number) * SECOND / 10;
    let range = format!("&start={first}&end={}", first + 900);
    let logs = Vec::from_iter((0..RECORDS).map(|number| log_record(number, time(number))));
    let spans = Vec::from_iter((0..RECORDS).map(|number| span(number, time(number))));
    for process in &processes {
        send_json(
            process,
            "/v1/logs",
            &json!({ "resourceLogs": [{ "resource": resource("shop"), "scopeLogs": [{ "logRecords": logs }] }] }),
        );
        send_json(
            process,
            "/v1/traces",
            &json!({ "resourceSpans": [{ "resource": resource("shop"), "scopeSpans": [{ "spans": spans }] }] }),
        );
        for signal in ["Logs", "Spans"] {
            eventually("all are stored", || {
                json(process.web, &(example_target(signal, "*") + &range))["rows"] == json!([[RECORDS]])
            });
        }
    }

    let guide = std::fs::read_to_string(repository().join("docs/operations/clickhouse.md")).unwrap();
    let table = guide.split_once("| Runs in |\n").unwrap().1.split_once("\n\n").unwrap().0;
    let mut failures = Vec::new();
    for line in table.lines().skip(1) {
        let cells = Vec::from_iter(line.trim_matches(['|', ' ']).split(" | "));
        for example in cells[2].replace("\\|", "|").split('`').skip(1).step_by(2) {
            let target = example_target(cells[0], example) + &range;
            let before = logged(node, "result_rows", "[.](logs|spans) .*default");
            let [found, wanted] = processes.each_ref().map(|process| comparable(json(process.web, &target)));
            let fetched = logged(node, "result_rows", "[.](logs|spans) .*default") - before;
            failures.extend(difference(&found, &wanted, example));
            if fetched == 0 || (fetched < RECORDS / 50) != (cells[3] == "ClickHouse") {
                failures.push(format!("{example} fetched {fetched} rows"));
            }
        }
    }
    assert_eq!(failures.join("\n"), "");
}

#[test]
#[ignore = "suite clickhouse"]
fn promql_reads_each_sample_about_once() {
    const SERIES: u64 = 900;
    let fleet = logging_fleet();
    let node = &fleet.clickhouse.nodes[0];
    let process = fleet.start("a");
    let first = (now_ns() / SECOND / 3_600 - 8) * 3_600;
    for hour in 0..8 {
        let points = (0..20 * SERIES).map(|number| {
            json!({
                "timeUnixNano": ((first + hour * 3_600 + u128::from(number / SERIES) * 180 + 1) * SECOND).to_string(),
                "asDouble": number % SERIES, "attributes": [{ "key": "pod", "value": { "intValue": (number % SERIES).to_string() } }],
            })
        });
        let metrics = json!([{ "name": "visitors", "gauge": { "dataPoints": Vec::from_iter(points) } }]);
        send_json(
            &process,
            "/v1/metrics",
            &json!({ "resourceMetrics": [{ "resource": resource("shop"), "scopeMetrics": [{ "metrics": metrics }] }] }),
        );
    }
    let reader = fleet.start("b");
    eventually("all samples are stored", || {
        value(&reader, None, "sum(count_over_time(visitors[1d]))") == (160 * SERIES).to_string()
    });
    node.sql("OPTIMIZE TABLE outrigger.samples FINAL").unwrap();
    for hours in [2, 8] {
        let before = logged(node, "read_rows", "[.]samples .*visitors");
        let query = format!(r#"sum(sum_over_time(visitors{{pod!="7"}}[{hours}h] @ {}))"#, first + 8 * 3_600);
        assert_eq!(value(&reader, None, &query), (hours * 20 * (SERIES * (SERIES - 1) / 2 - 7)).to_string());
        let read = logged(node, "read_rows", "[.]samples .*visitors") - before;
        assert_eq!(read / (hours * 20 * SERIES), 1, "{read} rows for {hours} hours");
    }

    // An hour has 20 samples of each series, and a step looks at one or two of them.
    let [all, newest, in_range] =
        ["sum(last_over_time(visitors[1h]))", "sum(visitors)", "sum(max_over_time(visitors[6m]))"].map(|query| {
            let before = logged(node, "result_bytes", "[.]samples .*visitors");
            let range = format!("start={}&end={}&step=3600", first + 3_600, first + 8 * 3_600);
            let response = json(reader.web, &format!("/api/v1/query_range?{range}&query={}", percent_encoded(query)));
            let values = response["data"]["result"][0]["values"].as_array().unwrap();
            assert_eq!(
                Vec::from_iter(values.iter().map(|point| point[1].clone())),
                vec![json!((SERIES * (SERIES - 1) / 2).to_string()); 8]
            );
            logged(node, "result_bytes", "[.]samples .*visitors") - before
        });
    assert!(8 * newest < all && 4 * in_range < all, "{newest} and {in_range} of {all} bytes");
}
