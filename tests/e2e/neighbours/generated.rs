//! Valid queries and commands of every language and protocol, nested, repeated and enlarged at random.
//!
//! The seeds are the same in each run, so that an input that hurts once hurts again.

use super::BIG_SERIES;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};
use testkit::faulty_disk::Chance;
use testkit::http_client::percent_encoded;

/// Numbers the inputs of one generator; the number is the seed.
fn next_chance(round: &AtomicU64) -> Chance {
    Chance::new(25 + round.fetch_add(1, Ordering::Relaxed))
}

fn pick<T: Copy>(chance: &mut Chance, choices: &[T]) -> T {
    choices[chance.index(choices.len())]
}

/// Wraps `start` in up to eight templates, in which `§` stands for the text so far.
fn nested(chance: &mut Chance, start: &str, templates: &[&str], bytes_max: usize) -> String {
    (0..=chance.index(8)).fold(start.to_owned(), |inner, _| {
        let outer = pick(chance, templates).replace('§', &inner);
        if outer.len() > bytes_max { inner } else { outer }
    })
}

/// Joins `count` copies of a template, in which `#` stands for the number of the copy.
fn repeated(template: &str, count: usize, separator: &str) -> String {
    (0..count).map(|number| template.replace('#', &number.to_string())).collect::<Vec<_>>().join(separator)
}

pub(super) fn promql() -> String {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    let templates = [
        "sum by (id) (§)",
        "count_values(\"v\", §)",
        "(§ or §)",
        "(§ + on (id) group_left () §)",
        "max_over_time((§)[1h:1s])",
        "label_join(§, \"j\", \"-\", \"id\", \"j\", \"id\")",
        &format!("topk({BIG_SERIES}, §)"),
        "sort_desc(§)",
        "(§ unless on (id) §)",
        "quantile_over_time(0.9, (§)[30m:500ms])",
        "label_replace(§, \"r\", \"$1$1$1\", \"id\", \"(.*)\")",
        "abs(-(§))",
    ];
    nested(&mut next_chance(&ROUND), "big", &templates, 20_000)
}

fn filter(chance: &mut Chance) -> String {
    let list = format!("NOT k0 in ({})", repeated("v#", 200, ","));
    let start = pick(chance, &["time:*", "*a*b*c*d*e*", "/[a-m].{1,40}[n-z]$/", "NOT body.a.b:*x*", &list]);
    nested(chance, start, &["(§ OR §)", "(§ §)", "NOT (NOT (§))", "(§ OR *e*)"], 3_000)
}

pub(super) fn search() -> String {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    let chance = &mut next_chance(&ROUND);
    let steps =
        ["§ | parse json", "§ | parse logfmt", "§ | where NOT *zz*", "§ | parse regex /(?<a>(?<b>(?<c>.*)))/", "§"];
    let start = filter(chance);
    let copies = format!("fields {}", repeated("body as b#", 30, ", "));
    let ends = [
        "stats count() by body, service, sequence",
        "top 1000 by body",
        "patterns 100",
        "sort by body desc | limit 10000",
        &copies,
    ];
    format!("{} | {}", nested(chance, &start, &steps, 4_000), pick(chance, &ends))
}

/// A request to one of the other routes that read telemetry.
pub(super) fn query_path() -> String {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    let chance = &mut next_chance(&ROUND);
    let paths = [
        "/api/v1/logs/search?since=30d&limit=1000&q=§",
        "/api/v1/logs/histogram?since=30d&q=§",
        "/api/v1/logs/fields?since=30d&q=§",
        "/api/v1/logs/patterns?since=30d&q=§",
        "/api/v1/traces/search?since=30d&q=§",
        "/api/v1/traces/#",
        "/api/v1/traces/#/journey",
        "/api/traces/#",
        "/api/traces?service=generated&limit=1000",
        "/api/v1/services/graph?since=30d",
        "/api/v1/findings?since=1h",
        "/api/v1/series?match[]=big&match[]=wide",
        "/api/v1/label/id/values",
        "/metrics/fleet",
    ];
    pick(chance, &paths).replace('#', TRACE_ID).replace('§', &percent_encoded(&filter(chance)))
}

/// All generated spans are of one trace.
const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// The path and JSON body of a request of up to about 4 MB.
pub(super) fn otlp_request() -> (&'static str, String) {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    let chance = &mut next_chance(&ROUND);
    let salt = chance.index(1 << 30);
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos();
    let text = format!(r#"{{"stringValue":"{salt} ¤ {}"}}"#, "word ".repeat(pick(chance, &[0, 20, 2_000])));
    let wraps = ["§", r#"{"arrayValue":{"values":[§,§]}}"#, r#"{"kvlistValue":{"values":[{"key":"k","value":§}]}}"#];
    let value = nested(chance, &text, &wraps, 20_000);
    let attributes = repeated(&format!(r#"{{"key":"k#","value":{value}}}"#), pick(chance, &[1, 10, 100]), ",");
    let (path, kind, list, fields) = match chance.index(3) {
        0 => ("/v1/logs", "Logs", r#""logRecords":[§]"#, format!(r#""body":{value}"#)),
        1 => {
            let times = format!(r#""startTimeUnixNano":"{now}","endTimeUnixNano":"{now}""#);
            (
                "/v1/traces",
                "Spans",
                r#""spans":[§]"#,
                format!(r#""traceId":"{TRACE_ID}","spanId":"{salt:08x}¤","name":"¤","kind":2,{times}"#),
            )
        }
        _ => {
            let list = r#""metrics":[{"name":"wide","gauge":{"dataPoints":[§]}}]"#;
            ("/v1/metrics", "Metrics", list, format!(r#""asInt":"1","timeUnixNano":"{now}""#))
        }
    };
    let record = format!(r#"{{{fields},"attributes":[{attributes}]}}"#);
    let count = pick(chance, &[50_000, 4_000_000]) / record.len();
    let records: Vec<String> = (0..=count).map(|number| record.replace('¤', &format!("{number:08}"))).collect();
    let resource = r#""resource":{"attributes":[{"key":"service.name","value":{"stringValue":"generated"}}]}"#;
    let list = list.replace('§', &records.join(","));
    (path, format!(r#"{{"resource{kind}":[{{{resource},"scope{kind}":[{{{list}}}]}}]}}"#))
}

/// A pipeline or a transaction; white space separates the words of a command.
pub(super) fn cache_commands() -> Vec<String> {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    // A command, in which `§` is a size, and the arguments that are repeated behind it.
    const COMMANDS: &[(&str, &str)] = &[
        ("RPUSH list", "e#"),
        ("SADD set", "m#"),
        ("ZADD sorted", "# m#"),
        ("HSET hash", "f# #"),
        ("MSET", "k# #"),
        ("SETRANGE text §00 x", ""),
        ("MGET", "text"),
        ("LCS text text", ""),
        ("SRANDMEMBER set -§000", ""),
        ("HRANDFIELD hash -§000 WITHVALUES", ""),
        ("SUNION", "set"),
        ("ZUNIONSTORE union §", "sorted"),
        ("SORT list ALPHA", "GET k*"),
        ("COPY sorted copy§ REPLACE", ""),
        ("DUMP hash", ""),
        ("LRANGE list 0 -1", ""),
        ("SCAN 0 MATCH *1*2*3*4* COUNT §", ""),
        ("EXISTS", "k#"),
    ];
    let chance = &mut next_chance(&ROUND);
    let mut lines = Vec::new();
    for _ in 0..8 {
        let (start, arguments) = pick(chance, COMMANDS);
        let size = pick(chance, &[10, 1_000, 30_000]);
        let line = format!("{} {}", start.replace('§', &size.to_string()), repeated(arguments, size, " "));
        lines.extend(vec![line; pick(chance, &[1, 5])]);
    }
    if chance.index(3) == 0 {
        lines.insert(0, "MULTI".to_owned());
        lines.push("EXEC".to_owned());
    }
    lines
}

/// Method, path and body of requests that make a topic wide, fill it, and lease its messages without settling any.
pub(super) fn queue_requests() -> Vec<(&'static str, String, Value)> {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    let chance = &mut next_chance(&ROUND);
    let topic = format!("/api/v1/queue/topics/generated-{}", chance.index(200));
    let headers: Value =
        (0..pick(chance, &[1, 20])).map(|number| (format!("h{number}"), json!("x".repeat(100)))).collect();
    let salt = chance.index(1 << 30);
    let messages: Vec<Value> = (0..pick(chance, &[1, 1_000]))
        .map(|number| json!({ "id": format!("{salt}-{number}"), "data": number, "headers": headers }))
        .collect();
    let mut requests = vec![("POST", format!("{topic}/messages/batch"), json!({ "messages": messages }))];
    for number in 0..pick(chance, &[1, 50]) {
        requests.push(("POST", format!("{topic}/subscriptions/s{number}/pull"), json!({ "max_messages": 1_000 })));
    }
    requests.push(("GET", "/api/v1/queue/topics".to_owned(), Value::Null));
    requests
}
