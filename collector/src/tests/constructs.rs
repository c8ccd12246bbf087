//! Each construct of LogQL and TraceQL. The queries are the examples in the tables of docs/reference/grafana-apis.md.

use super::harness::{JSON, encoded, post, read};
use super::traces_as_sent::{CLIENT, SERVER, Sender, trace_id};
use serde_json::{Value, json};

/// The name of a row, and the result of each of its examples.
type Row = (&'static str, &'static [&'static str]);

/// Lines are shown by their number, unless a stage has changed them.
const LOGQL: &[Row] = &[
    ("Stream selector", &["5 6", "7 8 9"]),
    ("Line filter", &["5", "8", "5 7"]),
    ("Pattern filter", &["7", "6"]),
    ("Address filter", &["5", "6"]),
    ("`json`", &["1 3", "4"]),
    ("`logfmt`", &["6", "5"]),
    ("`regexp`", &["8"]),
    ("`pattern`", &["7"]),
    ("`unpack`", &["hello"]),
    ("Label filter", &["2 3", "4", "2"]),
    ("Parser errors", &["9"]),
    ("`line_format`", &["CHARGE:2 REFUND:3"]),
    ("`label_format`", &["5"]),
    ("`drop`, `keep`", &["1, op=charge 1", "op=charge 1, op=refund 1"]),
    ("`decolorize`", &["POST /pay 500"]),
    ("`count_over_time`, `rate`", &["4", "0.2"]),
    ("`bytes_over_time`, `bytes_rate`", &["57", "0.95"]),
    ("`absent_over_time`", &["service_name=gone 1"]),
    ("`offset`", &["2"]),
    ("`unwrap`", &["1.06", "500"]),
    (
        "`avg_over_time`, `min_over_time`, `max_over_time`",
        &["service_name=cart 3", "service_name=cart 1", "service_name=cart 6"],
    ),
    ("`first_over_time`, `last_over_time`", &["service_name=cart 1", "service_name=cart 6"]),
    ("`stdvar_over_time`, `stddev_over_time`", &["service_name=cart 3.5", "service_name=cart 1.8708"]),
    ("`quantile_over_time`", &["service_name=cart 2.5"]),
    ("`rate_counter`", &["0.1111"]),
    ("`sum`, `avg`, `min`, `max`, `count`, `stddev`, `stdvar`", &["4", "0.6667"]),
    ("`topk`, `bottomk`, `approx_topk`", &["service_name=pay 2", "service_name=cart 4"]),
    ("`sort`, `sort_desc`", &["service_name=pay 2, service_name=web 3, service_name=cart 4"]),
    ("Arithmetic", &["3"]),
    ("Comparisons", &["service_name=cart 4", "0"]),
    ("`and`, `or`, `unless`", &["0", ""]),
    ("Vector matching", &["op=charge 0.5, op=refund 0.5"]),
    ("`label_replace`", &["team=shop 1"]),
    ("Comments", &["5 6"]),
    ("`variants`", &["refused: variants"]),
];

/// Spans are shown by their names, the newest trace first.
const TRACEQL: &[Row] = &[
    ("Selector", &["e f g h, a b c d", "c"]),
    ("Comparisons", &["e, a", "c"]),
    ("Regular expressions", &["a c"]),
    ("`&&`, `\\|\\|`, `!`", &["a c"]),
    ("`nil`", &["a b", "e, c"]),
    ("Lists", &["a", "e", "a"]),
    ("Scopes", &["a", "a", "", "a", "c"]),
    ("Events and links", &["c", "c"]),
    ("Quoted names", &["a"]),
    ("Span intrinsics", &["c", "h, d", "e", "c"]),
    ("Trace intrinsics", &["f", "c"]),
    ("Root spans", &["e, a"]),
    ("Two fields", &["a", "a"]),
    ("Arithmetic", &["b", "h, d"]),
    ("Span set `&&`, `\\|\\|`", &["a c", "f, a"]),
    ("Descendant, ancestor", &["c", "a b"]),
    ("Child, parent", &["b d", "b"]),
    ("Sibling", &["g h"]),
    ("Negated structure", &["e, a", "a c", "c d", "c d", "a c"]),
    ("Union structure", &["a c", "a c", "b c", "a d", "b d"]),
    ("`count`", &["f g h"]),
    ("`avg`, `min`, `max`, `sum`", &["f g h", "a b c d", "a b c d"]),
    ("`by`, `coalesce`", &["c", "a b c d"]),
    ("Pipelines", &["b", "c"]),
    ("`select`", &["c"]),
    ("Hints", &["c"]),
    (
        "`rate`, `count_over_time`",
        &[
            "resource.service.name=cart 0.4, resource.service.name=pay 0.1, resource.service.name=shop 0.3",
            "__name__=count_over_time 3",
        ],
    ),
    (
        "`sum_over_time`, `avg_over_time`, `min_over_time`, `max_over_time`",
        &[
            "__name__=sum_over_time 9",
            "__name__=avg_over_time 4.5",
            "__name__=min_over_time 0.01",
            "__name__=max_over_time 0.3",
        ],
    ),
    ("`quantile_over_time`", &["p=0.5 0.02, p=1.0 0.03"]),
    ("`histogram_over_time`", &["__bucket=0.016777216 2, __bucket=0.033554432 1"]),
    ("`topk`, `bottomk`, thresholds", &["kind=client 5", "kind=server 3", "kind=client 5"]),
    ("`compare`", &["refused: compare"]),
    ("`parent.`", &["refused: parent"]),
    ("`event:timeSinceStart`", &["refused: timeSinceStart"]),
    ("Nested sets", &["refused: nestedSetLeft"]),
];

const LINES: [(&str, &str); 9] = [
    ("cart", r#"{"level":"WARNING","took":"10ms","size":"1kB","n":1,"user":{"id":7}}"#),
    ("cart", r#"{"level":"ERROR","took":"20ms","size":"2kB","n":2,"user":{"id":8}}"#),
    ("cart", r#"{"level":"INFO","took":"30ms","size":"3kB","n":3,"user":{"id":7}}"#),
    ("cart", r#"{"level":"NOTICE","took":"1s","size":"4kB","n":6,"user":{"id":9}}"#),
    ("pay", "op=charge addr=10.0.0.5 n=5"),
    ("pay", "op=refund addr=192.168.1.9 n=7"),
    ("web", "GET /cart 200"),
    ("web", "\x1b[31mPOST\x1b[0m /pay 500"),
    ("web", r#"{"_entry":"hello","pod":"p1"}"#),
];

/// Runs the examples under a heading, and reports all that differ.
async fn check_table(heading: &str, rows: &[Row], run: impl AsyncFn(&str) -> Result<String, String>) {
    let page = include_str!("../../../docs/reference/grafana-apis.md").split_once(heading).unwrap().1;
    let table: Vec<&str> =
        page.lines().skip_while(|line| !line.starts_with("|---")).skip(1).take_while(|line| !line.is_empty()).collect();
    assert_eq!(table.len(), rows.len());
    let mut wrong = Vec::new();
    for (line, (name, wanted)) in table.into_iter().zip(rows) {
        let cells: Vec<&str> = line[2..].split(" | ").collect();
        let examples: Vec<_> = cells[1].split("<br>").map(|code| code.trim_matches('`').replace("\\|", "|")).collect();
        assert_eq!((cells[0], examples.len()), (*name, wanted.len()));
        for (query, wanted) in examples.iter().zip(*wanted) {
            let found = run(query).await;
            let is_right = match (&found, wanted.strip_prefix("refused: ")) {
                (Err(message), Some(construct)) => message.contains(construct) && line.contains("**Not supported"),
                (found, _) => found.as_deref() == Ok(wanted),
            };
            wrong.extend((!is_right).then(|| format!("{query}\n  gave {found:?}\n  want {wanted}")));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

async fn ask(sender: &Sender, target: &str) -> Result<Value, String> {
    let response = read(sender.collector.get_unread(target).await).await;
    if response.status == 200 { Ok(response.json()) } else { Err(String::from_utf8_lossy(&response.body).into()) }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn series(labels: impl Iterator<Item = (String, String)>, value: &Value) -> String {
    let rounded = (text(value).parse::<f64>().unwrap() * 1e4).round() / 1e4;
    labels.map(|(name, value)| format!("{name}={value}")).chain([rounded.to_string()]).collect::<Vec<_>>().join(" ")
}

fn attributes(pairs: &Value) -> Value {
    fn typed(value: &Value) -> Value {
        match value {
            Value::Array(values) => json!({ "arrayValue": { "values": values.iter().map(typed).collect::<Value>() } }),
            Value::Number(number) => json!({ "intValue": number }),
            text => json!({ "stringValue": text }),
        }
    }
    pairs.as_object().unwrap().iter().map(|(key, value)| json!({ "key": key, "value": typed(value) })).collect()
}

/// Sends lines of services, a second apart, each with these attributes.
async fn send_lines(sender: &Sender, lines: &[(&str, &str)], extra: &Value) {
    let of_line = |(second, (service, line)): (i64, &(&str, &str))| {
        let time =
            (sender.base_seconds * 1_000 + second * 1_000 / i64::try_from(lines.len() / 10 + 1).unwrap()) * 1_000_000;
        let record = json!({ "timeUnixNano": time.to_string(), "body": { "stringValue": line }, "attributes": attributes(extra) });
        let resource = attributes(&json!({ "service.name": service, "host.name": "a" }));
        json!({ "resource": { "attributes": resource }, "scopeLogs": [{ "logRecords": [record] }] })
    };
    let body = json!({ "resourceLogs": (1..).zip(lines).map(of_line).collect::<Value>() }).to_string();
    assert_eq!(sender.collector.otlp(post("/v1/logs", &[("content-type", JSON)], body)).await.status, 200);
    sender.collector.wait_until_stored().await;
}

async fn logql(sender: &Sender, query: &str) -> Result<String, String> {
    let start = sender.base_seconds;
    let end = sender.base_seconds + 10;
    let is_metric = !query.starts_with('{');
    let path = if is_metric { format!("query?time={end}") } else { format!("query_range?start={start}&end={end}") };
    let found = ask(sender, &format!("/loki/api/v1/{path}&query={}", encoded(query))).await?["data"]["result"].take();
    if is_metric {
        let shown = |value: &Value| {
            let labels = value["metric"].as_object().unwrap().iter().map(|(name, value)| (name.clone(), text(value)));
            series(labels, &value["value"][1])
        };
        return Ok(list(&found).map(shown).collect::<Vec<_>>().join(", "));
    }
    let mut lines: Vec<_> = list(&found).flat_map(|stream| list(&stream["values"])).collect();
    lines.sort_by_key(|line| text(&line[0]));
    let shown = |line: &Value| match LINES.iter().position(|(_, sent)| line[1] == *sent) {
        Some(location) => (location + 1).to_string(),
        None => text(&line[1]),
    };
    Ok(lines.into_iter().map(shown).collect::<Vec<_>>().join(" "))
}

#[tokio::test(flavor = "multi_thread")]
async fn each_construct_of_logql_gives_its_result_or_is_refused_by_name() {
    let sender = Sender::start();
    send_lines(&sender, &LINES, &json!({})).await;
    check_table("## LogQL\n", LOGQL, async |query| logql(&sender, query).await).await;
    sender.collector.seal_head();
    check_table("## LogQL\n", LOGQL, async |query| logql(&sender, query).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_detected_level_is_metadata_and_a_level_that_was_sent_keeps_its_spelling() {
    let sender = Sender::start();
    send_lines(&sender, &LINES, &json!({})).await;
    send_lines(&sender, &[("old", "tagged")], &json!({ "level": "ERROR" })).await;
    // "Show context" selects by all stream labels of a line.
    let target = format!("/loki/api/v1/query_range?query={}", encoded(r#"{service_name="cart"} |= "ERROR""#));
    let found = sender.collector.get_with(&target, "x-loki-response-encoding-flags", "categorize-labels").await;
    let labels = read(found).await.json()["data"]["result"][0]["stream"].take();
    let matchers: Vec<_> = labels.as_object().unwrap().iter().map(|(name, value)| format!("{name}={value}")).collect();
    let noise = r#" != "noise""#.repeat(40);
    for (query, wanted) in [
        (&*format!("{{{}}}", matchers.join(",")), "1 2 3 4"),
        (
            r#"sum by (level) (count_over_time({service_name="cart"} | json [1m]))"#,
            "level=ERROR 1, level=INFO 1, level=NOTICE 1, level=WARNING 1",
        ),
        (r#"{} | level="ERROR""#, "tagged"),
        (r#"sum(sum_over_time({} | json | unwrap n | __error__="" | n > 2 [1m]))"#, "9"),
        (r#"{service_name="cart"} | detected_level="info""#, "3 4"),
        (&format!(r#"{{service_name="pay"}}{noise} != "refund""#), "5"),
    ] {
        assert_eq!(logql(&sender, query).await.as_deref(), Ok(wanted), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rare_level_is_offered_and_a_cut_list_of_values_says_so() {
    let sender = Sender::start();
    let lines: Vec<_> = std::iter::once(LINES[1]).chain([LINES[2]; 1_500]).collect();
    send_lines(&sender, &lines, &json!({})).await;
    let target =
        format!("/loki/api/v1/detected_field/detected_level/values?query={}", encoded(r#"{service_name="cart"}"#));
    assert_eq!(sender.get(&target).await["values"], json!(["error", "info"]));
    let cut = sender.get(&format!("{target}&limit=1")).await;
    assert_eq!(cut["warnings"], json!(["the list is cut: it shows 1 of 2 items"]));
}

/// Two traces: `a` calls `b` and `d`, and `b` the failing `c`. A second later `e` calls `f`, `g` and `h`.
async fn send_traces(sender: &Sender) {
    let span = |name: &str, (service, kind), ids, (start, millis), extra: Value| {
        let mut span = sender.span(service, kind, ids, start, millis);
        span["name"] = name.into();
        span["attributes"] = attributes(&extra);
        span
    };
    let extra = json!({ "region": "us", "used": 8, "limit": 5, "tags": ["coral", "teal"], "my key": "x" });
    let mut root = span("a", ("shop", SERVER), (1, 1, 0), (1_000, 100), extra);
    root["status"] = json!({ "code": 1 });
    let mut failed = span("c", ("pay", SERVER), (1, 3, 2), (1_020, 40), json!({ "http.status_code": 500 }));
    failed["status"] = json!({ "code": 2, "message": "too late" });
    failed["events"] =
        json!([{ "name": "exception", "attributes": attributes(&json!({ "exception.type": "Timeout" })) }]);
    let reason = attributes(&json!({ "reason": "retry" }));
    failed["links"] = json!([{ "traceId": trace_id(2), "spanId": "0000000000000001", "attributes": reason }]);
    failed["scope"] = json!({ "name": "grpc", "version": "1.2", "attributes": attributes(&json!({ "lang": "go" })) });
    let query = || json!({ "db.system": "pg" });
    let spans = [
        root,
        span("b", ("shop", CLIENT), (1, 2, 1), (1_010, 60), json!({ "used": 1, "limit": 5 })),
        failed,
        span("d", ("shop", CLIENT), (1, 4, 1), (1_080, 10), query()),
        span("e", ("cart", SERVER), (2, 1, 0), (2_000, 300), json!({ "tags": ["red"], "http.status_code": 200 })),
        span("f", ("cart", CLIENT), (2, 2, 1), (2_010, 10), query()),
        span("g", ("cart", CLIENT), (2, 3, 1), (2_030, 20), query()),
        span("h", ("cart", CLIENT), (2, 4, 1), (2_060, 30), query()),
    ];
    sender.send(&spans).await;
}

async fn traceql(sender: &Sender, query: &str) -> Result<String, String> {
    let rest = format!("start={}&end={}&spss=10&q={}", sender.base_seconds, sender.base_seconds + 10, encoded(query));
    let shown: Vec<String> = if query.contains("_over_time(") || query.contains("rate()") {
        let found = ask(sender, &format!("/tempo/api/metrics/query?{rest}")).await?;
        let label =
            |label: &Value| (text(&label["key"]), text(label["value"].as_object().unwrap().values().next().unwrap()));
        list(&found["series"]).map(|entry| series(list(&entry["labels"]).map(label), &entry["value"])).collect()
    } else {
        list(&ask(sender, &format!("/tempo/api/search?{rest}")).await?["traces"])
            .map(|trace| {
                let spans = list(&trace["spanSets"]).flat_map(|set| list(&set["spans"]));
                spans.map(|span| text(&span["name"])).collect::<Vec<_>>().join(" ")
            })
            .collect()
    };
    Ok(shown.join(", "))
}

#[tokio::test(flavor = "multi_thread")]
async fn each_construct_of_traceql_gives_its_result_or_is_refused_by_name() {
    let sender = Sender::start();
    send_traces(&sender).await;
    sender
        .check(async || {
            check_table("## TraceQL\n", TRACEQL, async |query| traceql(&sender, query).await).await;
            for (ours, count) in
                [("tags=coral", 1), ("tags in (red, teal)", 2), ("tags:* NOT tags=coral", 1), ("tags=cora", 0)]
            {
                let found = sender.get(&format!("/api/v1/spans/search?q={}", encoded(ours))).await;
                assert_eq!(list(&found["records"]).count(), count, "{ours}");
            }
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn traceql_treats_lists_events_lines_and_durations_alike_in_every_place() {
    let sender = Sender::start();
    let event = |kind: &str, number: u8| json!({ "name": kind, "attributes": attributes(&json!({ "n": number })) });
    let mut single = sender.span("one", SERVER, (1, 1, 0), 1_000, 100);
    let mut two = sender.span("two", SERVER, (2, 1, 0), 2_000, 100);
    let (evens, odds): (Vec<u32>, Vec<u32>) = (0..20_000).partition(|number| number % 2 == 0);
    single["attributes"] =
        attributes(&json!({ "a": evens, "b": odds, "c": ["x", "7", 4], "text": "l1\nl2", "d": 2_000_000_000, "x": 4 }));
    single["events"] = json!([event("T", 3)]);
    two["events"] = json!([event("T", 3), event("U", 4)]);
    two["status"] = json!({ "code": 2, "message": "boom" });
    sender.send(&[single, two]).await;
    for (query, wanted) in [
        ("{ span.a != span.b && span.a > span.b && span.a < span.b && span.c = span.a && span.b = span.c }", "one"),
        (r#"{ span.text =~ ".*l2" && span.x -2^2 = 0 }"#, "one"),
        ("{ span.d > 1s && span.d = 2s }", "one"),
        (r#"{ statusMessage != "boom" && statusMessage !~ "b.*" && statusMessage = "" }"#, "one"),
        ("{ event.n + 0 > 3 } | max(event.n) = 4", "two"),
        ("{} | sum_over_time(event.n) by (event:name)", "event:name=T 10"),
        ("{} | max_over_time(span.d) > 5s", ""),
    ] {
        assert_eq!(traceql(&sender, query).await.as_deref(), Ok(wanted), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_span_counts_in_the_step_in_which_it_began() {
    let sender = Sender::start();
    send_traces(&sender).await;
    let start = sender.base_seconds;
    let query = encoded("{ kind = client } | rate()");
    let found =
        sender.get(&format!("/tempo/api/metrics/query_range?start={start}&end={}&step=1s&q={query}", start + 4)).await;
    let sample =
        |(second, value): (i64, f64)| json!({ "timestampMs": ((start + second) * 1_000).to_string(), "value": value });
    assert_eq!(found["series"][0]["samples"], (1..).zip([0.0, 2.0, 3.0, 0.0]).map(sample).collect::<Value>());
}
