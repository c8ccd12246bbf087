//! The processor time of queries on both sides, beside that of one hand-written SQL statement for the same result.

use super::{Servers, wait_count};
use crate::harness::client::QueryClient;
use crate::harness::load::{JSON, OTLP_LOGS, Route, Sender};
use crate::harness::time::now;
use crate::harness::{OURS, Run};
use serde_json::{Value, json};
use std::io;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::OutriggerProcess;
use xxhash_rust::xxh3::xxh3_64;

const RECORDS: u64 = 1_000_000;
const RECORDS_PER_REQUEST: u64 = 5_000;
const ROUNDS: u32 = 3;
/// The label of a row, a query, and SQL for the view `otel_logs`. The first number of both results must agree.
const QUERIES: [[&str; 4]; 10] = [
    ["regular expression", r"/took \d+ms/ | stats count()", "count()", r"AND match(Body, 'took \\d+ms')"],
    [
        "filter on a JSON field",
        "body.status=418 | stats count()",
        "count()",
        "AND JSONExtractInt(Body, 'status') = 418",
    ],
    [
        "top of a JSON field",
        "* | top 9 by body.status",
        "JSONExtractInt(Body, 'status') AS status, count()",
        "GROUP BY status ORDER BY 2 DESC",
    ],
    ["average of a JSON field", "* | stats avg(body.http.took)", "avg(JSONExtractFloat(Body, 'http', 'took'))", ""],
    ["sum of an attribute", "* | stats sum(bytes)", "sum(toInt64OrNull(LogAttributes['bytes']))", ""],
    ["p95 of an attribute", "* | stats p95(bytes)", "quantileExact(0.95)(toInt64OrNull(LogAttributes['bytes']))", ""],
    [
        "filter on a list",
        "body.items.count>3 | stats count()",
        "count()",
        "AND arrayExists(item -> JSONExtractInt(item, 'count') > 3, JSONExtractArrayRaw(Body, 'items'))",
    ],
    [
        "filter on the message",
        "message:/^query/ | stats count()",
        "count()",
        "AND match(JSONExtractString(Body, 'msg'), '^query')",
    ],
    [
        "parse json",
        "* | parse json | where status>=400 | stats avg(http.took)",
        "avg(JSONExtractFloat(Body, 'http', 'took'))",
        "AND JSONExtractInt(Body, 'status') >= 400",
    ],
    [
        "parse regex",
        r"* | parse regex /took (?P<took>\d+)ms/ | stats sum(took)",
        r"sum(toInt64OrNull(extract(Body, 'took (\\d+)ms')))",
        "",
    ],
];

pub(super) fn measure(run: &mut Run) -> io::Result<()> {
    let records = run.size(RECORDS);
    let servers = Servers::start(1, run)?;
    let collector = servers.collector(0)?;
    send_records(&collector, records)?;
    wait_count(&collector, records)?;
    servers.settle()?;
    for [name, query, selected, clauses] in QUERIES {
        let sql = format!("SELECT {selected} FROM outrigger.otel_logs WHERE Tenant = 'default' {clauses}");
        let node = &servers.clickhouse.nodes[0];
        let wanted = node.sql(&sql)?.split_whitespace().next().and_then(|text| text.parse::<f64>().ok());
        let found = ask(&collector, query)?["rows"][0][0].as_f64();
        if !found.zip(wanted).is_some_and(|(found, wanted)| (found / wanted - 1.0).abs() < 0.01) {
            return Err(io::Error::other(format!("{query} gives {found:?}, but its SQL {wanted:?}")));
        }
        for _ in 0..run.rounds(ROUNDS) {
            let table = run.table("queries, CPU s");
            table.add(name, OURS, servers.cpu_seconds(&collector, || ask(&collector, query).map(drop))?);
            table.add(name, "SQL", servers.cpu_seconds(&collector, || node.sql(&sql).map(drop))?);
        }
    }
    Ok(())
}

fn ask(collector: &OutriggerProcess, query: &str) -> io::Result<Value> {
    let target = format!("/api/v1/logs/query?since=1d&q={}", percent_encoded(query));
    QueryClient::connect(collector.web)?.ask(query, &target)
}

fn send_records(collector: &OutriggerProcess, count: u64) -> io::Result<()> {
    // The watcher of incidents does not read this far back.
    let first = now().0.unsigned_abs() - 6 * 3_600_000_000_000;
    let mut sender = Sender::connect(collector.otlp_http)?;
    for request in 0..count / RECORDS_PER_REQUEST {
        let numbers = request * RECORDS_PER_REQUEST..(request + 1) * RECORDS_PER_REQUEST;
        let records = Vec::from_iter(numbers.map(|number| record(number, first + number * 1_000_000))).join(",");
        let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": format!("s{}", request % 20) } }] });
        let body =
            format!(r#"{{"resourceLogs":[{{"resource":{resource},"scopeLogs":[{{"logRecords":[{records}]}}]}}]}}"#);
        sender.send(Route { headers: JSON, ..OTLP_LOGS }, body.as_bytes())?;
    }
    Ok(())
}

fn record(number: u64, time: u64) -> String {
    let random = xxh3_64(&number.to_le_bytes());
    let status = [200, 200, 200, 200, 404, 418, 503][(random % 7) as usize];
    let message =
        if number.is_multiple_of(10) { format!("query took {}ms", random % 900) } else { "request served".to_owned() };
    let took = (random % 99_991) as f64 / 100.0;
    let items = match number % 4 {
        0 => format!(r#","items":[{{"sku":"a{number}","count":{}}},{{"sku":"b","count":1}}]"#, random % 5),
        _ => String::new(),
    };
    let line = format!(
        r#"{{"level":"info","logger":"com.shop.web.AccessLog","msg":"{message}","request_id":"{random:x}","status":{status},"http":{{"method":"GET","path":"/orders/{number}","took":{took}}}{items}}}"#
    );
    let attributes = format!(r#"[{{"key":"bytes","value":{{"intValue":"{}"}}}}]"#, random % 50_021);
    format!(r#"{{"timeUnixNano":"{time}","body":{{"stringValue":{line:?}}},"attributes":{attributes}}}"#)
}
