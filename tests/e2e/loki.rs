//! Loki's API on the real binary: the requests of Grafana's data source, of Logs Drilldown and of `logcli`, each compared
//! with the response of our own API.

use crate::endings::{balanced, start_ready, stopped_cleanly};
use crate::tokens::{new_token, write_tokens};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use tests::senders::start_time;

const SECOND: i64 = 1_000_000_000;
const MINUTE: i64 = 60 * SECOND;
const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CATEGORIZED: (&str, &str) = ("x-loki-response-encoding-flags", "categorize-labels");

/// A collector with ten minutes of two services, one record a second, starting half a second after a whole minute.
struct Shop {
    process: OutriggerProcess,
    start: i64,
    end: i64,
    _dir: tempfile::TempDir,
}

fn attributes(pairs: &[(&str, Value)]) -> Value {
    let typed =
        |value: &Value| if value.is_string() { json!({ "stringValue": value }) } else { json!({ "intValue": value }) };
    pairs.iter().map(|(key, value)| json!({ "key": key, "value": typed(value) })).collect()
}

fn send(process: &OutriggerProcess, service: &str, records: Vec<Value>) {
    let resource = attributes(&[("service.name", service.into()), ("host.name", format!("{service}-1").into())]);
    let request = json!({ "resourceLogs": [{ "resource": { "attributes": resource }, "scopeLogs": [{ "logRecords": records }] }] });
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/logs", &[("content-type", "application/json")], request.to_string().as_bytes());
    assert_eq!(response.unwrap().status, 200);
    balanced(process);
}

fn record(nanos: i64, severity: u8, body: &str) -> Value {
    json!({ "timeUnixNano": nanos.to_string(), "severityNumber": severity, "body": { "stringValue": body } })
}

impl Shop {
    fn start() -> Shop {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let start = (start_time().0 / MINUTE - 15) * MINUTE;
        let time = |number: i64| start + number * SECOND + SECOND / 2;
        let payment = |number: i64| {
            let (severity, body) = if number % 10 == 0 { (17, "charge failed: Timeout") } else { (9, "charged card") };
            let mut record = record(time(number), severity, &format!("{body} {number}"));
            record["attributes"] = attributes(&[("order.id", number.into()), ("order.gift_wrap", (number % 4).into())]);
            record["traceId"] = if number == 40 { TRACE_ID } else { "" }.into();
            record
        };
        let cart = |number: i64| {
            let line = json!({ "msg": "added item", "status": 200 + number % 3 * 150, "took": format!("{number}ms") });
            record(time(number), if number % 3 == 2 { 13 } else { 0 }, &line.to_string())
        };
        send(&process, "payment", (0..600).step_by(2).map(payment).collect());
        send(&process, "cart", (1..600).step_by(2).map(cart).collect());
        Shop { process, start, end: start + 10 * MINUTE, _dir: dir }
    }

    /// Asks with the shop's range, by GET and by POST, which must agree.
    #[track_caller]
    fn loki(&self, path: &str, parameters: &[(&str, &str)], headers: &[(&str, &str)]) -> Value {
        let form = format!("{}&start={}&end={}", encoded(parameters), self.start, self.end);
        let web = self.process.web;
        let as_form = [headers, &[("content-type", "application/x-www-form-urlencoded")]].concat();
        let responses = [
            ask(web, "GET", &format!("/loki/api/v1/{path}?{form}"), headers, ""),
            ask(web, "POST", &format!("/loki/api/v1/{path}"), &as_form, &form),
        ];
        let [by_get, by_post] = responses.map(|response| {
            assert_eq!(response.status, 200, "{path} {parameters:?}: {}", response.text());
            let mut response = response.json().unwrap();
            let is_cut = path.starts_with("index/volume") && parameters.contains(&("limit", "1"));
            assert_eq!(response["warnings"].is_null(), !is_cut, "{response}");
            response.pointer_mut("/data/stats").map(Value::take);
            response
        });
        assert_eq!(by_get, by_post);
        by_get
    }

    #[track_caller]
    fn ours(&self, path: &str, parameters: &[(&str, &str)]) -> Value {
        let target = format!("/api/v1/logs/{path}?{}&start={}&end={}", encoded(parameters), self.start, self.end);
        let response = ask(self.process.web, "GET", &target, &[], "");
        assert_eq!(response.status, 200, "{target}: {}", response.text());
        response.json().unwrap()
    }

    /// The times and bodies that our own search finds, newest first.
    fn our_lines(&self, query: &str) -> Vec<(String, String)> {
        let records = self.ours("search", &[("q", query), ("limit", "1000")])["records"].take();
        list(&records).iter().map(|record| (text(&record["time_unix_nano"]), text(&record["body"]))).collect()
    }

    /// The one figure of a query with pipes.
    fn our_statistic(&self, query: &str) -> f64 {
        self.ours("query", &[("q", query)])["rows"][0][0].as_f64().unwrap()
    }
}

fn ask(web: SocketAddr, method: &str, target: &str, headers: &[(&str, &str)], body: &str) -> HttpResponse {
    HttpConnection::connect(web, DEADLINE).unwrap().request(method, target, headers, body.as_bytes()).unwrap()
}

fn encoded(parameters: &[(&str, &str)]) -> String {
    let pairs = parameters.iter().map(|(name, value)| format!("{}={}", percent_encoded(name), percent_encoded(value)));
    pairs.collect::<Vec<_>>().join("&")
}

#[track_caller]
fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list"))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// The times and lines of all streams, newest first.
fn collect_lines(streams: &Value) -> Vec<(String, String)> {
    let values = list(streams).iter().flat_map(|stream| list(&stream["values"]));
    let mut lines: Vec<_> = values.map(|value| (text(&value[0]), text(&value[1]))).collect();
    lines.sort_by(|left, right| right.cmp(left));
    lines
}

/// The lines that a log panel shows for the last hour.
pub(crate) fn panel_lines(web: SocketAddr, query: &str) -> Vec<(String, String)> {
    let response =
        ask(web, "GET", &format!("/loki/api/v1/query_range?query={}", percent_encoded(query)), &[CATEGORIZED], "");
    assert_eq!(response.status, 200, "{query}: {}", response.text());
    collect_lines(&response.json().unwrap()["data"]["result"])
}

#[test]
fn explore_gets_the_lines_that_our_own_search_finds() {
    let shop = Shop::start();
    let target = "/loki/api/v1/query?direction=backward&query=vector%281%29%2Bvector%281%29&time=4000000000";
    let health = ask(shop.process.web, "GET", target, &[], "").json().unwrap();
    assert_eq!(health["data"], json!({ "resultType": "vector", "result": [{ "metric": {}, "value": [4, "2"] }] }));
    assert_eq!(shop.loki("labels", &[], &[]), json!({ "status": "success", "data": ["host_name", "service_name"] }));
    assert_eq!(shop.loki("label/service_name/values", &[], &[])["data"], json!(["cart", "payment"]));
    let of_errors = shop.loki("label/host_name/values", &[("query", "{detected_level=\"error\"}")], &[]);
    assert_eq!(of_errors["data"], json!(["payment-1"]));

    let from_span = format!(
        "{{service_name=\"payment\"}} | label_format log_line_contains_trace_id=`{{{{ contains \"{TRACE_ID}\" __line__  }}}}` \
         | log_line_contains_trace_id=\"true\" OR trace_id=\"{TRACE_ID}\""
    );
    let by_trace = format!("{{service_name=~\".+\"}} | trace_id=\"{TRACE_ID}\"");
    let of_trace = format!("trace_id={TRACE_ID}");
    for (logql, ours) in [
        ("{service_name=~\".+\"} |= ``", ""),
        ("{service_name=\"payment\", host_name!=\"x\"} |= \"Timeout\" != `0 `", "'Timeout'"),
        ("{service_name=~\"cart|payment\"} |~ `card \\d{2}$`", "/card \\d{2}$/"),
        ("{host_name!~\"c.*\"} !~ \"(?i)TIMEOUT\"", "service=payment NOT timeout"),
        ("{service_name=\"payment\"} | order_gift_wrap=\"2\" | order_id<100", "order.gift_wrap=2 order.id<100"),
        ("{service_name=\"cart\"} | detected_level=\"unknown\" | drop __error__", "NOT level:*"),
        (
            "{service_name=~\".+\"} | json | logfmt | drop __error__, __error_details__ | status>=500",
            "body.status>=500",
        ),
        ("{service_name=~\".+\"} | json | __error__=\"\" | took>0.5s", "body.took>500ms"),
        ("{detected_level=\"error\"} | pattern `<_>: <why> <n>` | n<50", "level=error order.id<50"),
        (&from_span, &of_trace),
        (&by_trace, &of_trace),
    ] {
        let want = shop.our_lines(ours);
        assert!(!want.is_empty(), "{ours}");
        let lines = |limit, direction| {
            let parameters = [("query", logql), ("limit", limit), ("step", "60000ms"), ("direction", direction)];
            collect_lines(&shop.loki("query_range", &parameters, &[CATEGORIZED])["data"]["result"])
        };
        assert_eq!(lines("1000", "backward"), want, "{logql}");
        assert_eq!(lines("3", "backward"), want[..want.len().min(3)], "{logql}");
        assert_eq!(lines("3", "forward"), want[want.len().saturating_sub(3)..], "{logql}");
    }
    let in_lower_case = shop.loki("query_range", &[("query", "{detected_level=\"error\"} |= `timeout`")], &[]);
    assert_eq!(in_lower_case["data"]["result"], json!([]), "a line filter is case-sensitive");

    let query = format!("{by_trace} | regexp `: (?P<why>\\w+)`");
    let (time, line) = shop.our_lines(&of_trace).remove(0);
    let stream = json!({ "service_name": "payment", "host_name": "payment-1" });
    let metadata = json!({ "detected_level": "error", "severity_number": "17", "trace_id": TRACE_ID, "order_id": "40", "order_gift_wrap": "0" });
    let value = json!([time, line, { "structuredMetadata": metadata, "parsed": { "why": "Timeout" } }]);
    let categorized = shop.loki("query_range", &[("query", &query)], &[CATEGORIZED]);
    assert_eq!(categorized["data"]["encodingFlags"], json!(["categorize-labels"]));
    assert_eq!(categorized["data"]["result"], json!([{ "stream": stream, "values": [value] }]));
    let plain = &shop.loki("query_range", &[("query", &query)], &[])["data"]["result"][0];
    assert_eq!((plain["stream"].as_object().unwrap().len(), &plain["values"]), (7, &json!([[time, line]])));

    let of_another_tenant = shop.loki("query_range", &[("query", "{}")], &[("x-scope-orgid", "_self")]);
    assert_eq!(of_another_tenant["data"]["result"], json!([]));
    stopped_cleanly(shop.process);
}

#[test]
fn metric_queries_count_what_our_own_histogram_and_pipes_count() {
    let shop = Shop::start();
    let volume = "sum by (level, detected_level) (count_over_time({service_name=~\".+\"} |= `` | drop __error__[1m]))";
    let response =
        shop.loki("query_range", &[("query", volume), ("step", "60000ms")], &[("x-query-tags", "Source=logvolhist")]);
    assert_eq!(response["data"]["resultType"], "matrix");
    let mut got = BTreeMap::new();
    for series in list(&response["data"]["result"]) {
        let level = series["metric"]["detected_level"].as_str().unwrap().replace("unknown", "none");
        assert!(series["metric"]["level"].is_null(), "no record was sent with that label");
        got.extend(list(&series["values"]).iter().map(|at| ((level.clone(), at[0].as_i64().unwrap()), text(&at[1]))));
    }
    let mut want = BTreeMap::new();
    // A window is named by its end, and a bucket by its start.
    for (minute, bucket) in (1..).zip(list(&shop.ours("histogram", &[("interval", "1m")])["buckets"])) {
        let counts = bucket["levels"].as_object().unwrap().iter();
        want.extend(
            counts.map(|(level, count)| ((level.clone(), shop.start / SECOND + 60 * minute), count.to_string())),
        );
    }
    assert_eq!((want.len(), &got), (40, &want));

    // Windows that overlap, and windows with gaps between them.
    for (range, counts) in [("5m", ["120", "240", "300", "300", "300"]), ("10s", ["10"; 5])] {
        let query = format!("sum(count_over_time({{}}[{range}]))");
        let response = shop.loki("query_range", &[("query", &query), ("step", "120")], &[]);
        let values = list(&response["data"]["result"][0]["values"]).iter().map(|at| text(&at[1]));
        assert_eq!(values.collect::<Vec<_>>(), counts, "{range}");
    }

    let errors = shop.our_statistic("level=error | stats count()");
    let bytes: usize = shop.our_lines("service=cart").iter().map(|(_, line)| line.len()).sum();
    for (query, labels, want) in [
        ("sum(rate({detected_level=`error`}[10m])) * 600", json!({}), errors),
        (
            "sum(count_over_time({detected_level=`error`}[10m])) / sum(count_over_time({}[10m])) > 0.05",
            json!({}),
            errors / 600.0,
        ),
        ("absent_over_time({service_name=`mail`, detected_level=~`e.*`}[10m])", json!({ "service_name": "mail" }), 1.0),
        ("absent_over_time({service_name=`cart`}[10m]) or vector(2)", json!({}), 2.0),
        ("sum(count_over_time({}[1m] offset 10m)) or vector(0)", json!({}), 0.0),
        (
            "topk(1, sum by (detected_level) (count_over_time({service_name=`payment`}[10m])))",
            json!({ "detected_level": "info" }),
            300.0 - errors,
        ),
        (
            "count(sum by (order_id) (count_over_time({order_id!=``}[10m])))",
            json!({}),
            shop.our_statistic("| stats count_distinct(order.id)"),
        ),
        ("quantile_over_time(0.25, {service_name=`payment`} | unwrap order_id [10m]) by ()", json!({}), 149.5),
        ("last_over_time({} | unwrap order_id [10m]) by (host_name)", json!({ "host_name": "payment-1" }), 598.0),
        (
            "max by (detected_level) (count_over_time({detected_level=`error`}[10m]))",
            json!({ "detected_level": "error" }),
            1.0,
        ),
        ("sum(bytes_over_time({service_name=`cart`}[10m]))", json!({}), f64::from(u32::try_from(bytes).unwrap())),
        (
            "avg_over_time({} | json | unwrap status | __error__=`` [10m]) by ()",
            json!({}),
            shop.our_statistic("| stats avg(body.status)"),
        ),
    ] {
        let response = shop.loki("query", &[("query", query), ("time", &shop.end.to_string())], &[]);
        let [point] = list(&response["data"]["result"]) else { panic!("{query}: {response}") };
        let value: f64 = text(&point["value"][1]).parse().unwrap();
        assert!(point["metric"] == labels && (value - want).abs() < 1e-9, "{query}: {point}, and not {want}");
    }

    for (target, words) in [
        ("query_range?query=%7Ba%3D%7D", "parse error at line 1, col 4"),
        ("query_range?query=%7B%7D%7Cdistinct", "/api/v1/logs/query"),
        ("query_range?query=sum(rate(%7B%7D%5B1m%5D)))", "parse error at line 1, col 18"),
        ("query_range?query=rate(%7B%7D%5B1m%5D)&step=1ms", "choose a longer step"),
        ("query_range?query=%7B%7D&start=soon", "start is not a time"),
        ("query?query=%7B%7D", "query_range"),
        ("tail?query=%7B%7D", "WebSocket"),
    ] {
        let response = ask(shop.process.web, "GET", &format!("/loki/api/v1/{target}"), &[], "");
        assert_eq!(
            (response.status, response.header("content-type")),
            (400, Some("text/plain; charset=utf-8")),
            "{target}"
        );
        assert!(response.text().contains(words), "{target}: {}", response.text());
    }
    stopped_cleanly(shop.process);
}

#[test]
fn logs_drilldown_gets_volumes_fields_and_patterns() {
    let shop = Shop::start();
    let bytes_of = |query| shop.our_lines(query).iter().map(|(_, line)| line.len()).sum::<usize>();
    let cart = bytes_of("service=cart");
    let payment = bytes_of("service=payment");
    let end = shop.end / SECOND;
    let all = ("query", "{service_name=~`.+`}");
    let volumes = shop.loki("index/volume", &[all], &[])["data"]["result"].take();
    let volume = |name, bytes: usize| (json!({ "service_name": name }), Some(end), bytes.to_string());
    let got = list(&volumes)
        .iter()
        .map(|volume| (volume["metric"].clone(), volume["value"][0].as_i64(), text(&volume["value"][1])));
    assert_eq!(got.collect::<Vec<_>>(), [volume("cart", cart), volume("payment", payment)]);
    let by_name = shop.loki("index/volume", &[all, ("aggregateBy", "labels"), ("targetLabels", "trace_id")], &[]);
    assert_eq!(by_name["data"]["result"][0]["metric"], json!({ "trace_id": "" }));
    assert_eq!(by_name["data"]["result"][0]["value"][1], bytes_of("trace_id:*").to_string());
    let over_time = shop.loki("index/volume_range", &[all, ("step", "4m"), ("limit", "1")], &[]);
    let [series] = list(&over_time["data"]["result"]) else { panic!("{over_time}") };
    let steps: Vec<usize> = list(&series["values"]).iter().map(|at| text(&at[1]).parse().unwrap()).collect();
    assert_eq!((steps.len(), steps.iter().sum()), (3, cart));
    let stats = shop.loki("index/stats", &[("query", "{service_name=`payment`}")], &[]);
    assert_eq!(stats, json!({ "streams": 1, "chunks": 0, "entries": 300, "bytes": payment }));

    let series =
        shop.loki("series", &[("match[]", "{detected_level=`warn`}"), ("match[]", "{service_name=`cart`}")], &[]);
    let plain = json!({ "host_name": "cart-1", "service_name": "cart" });
    assert_eq!(series["data"], json!([plain]));
    let labels = shop.loki("detected_labels", &[all], &[]);
    assert_eq!(labels["detectedLabels"][1], json!({ "label": "service_name", "cardinality": 2 }));
    let fields = shop.loki("detected_fields", &[all], &[])["fields"].take();
    for want in [
        json!({ "label": "order_gift_wrap", "type": "int", "cardinality": 2, "parsers": null }),
        json!({ "label": "took", "type": "duration", "cardinality": 300, "parsers": ["json"] }),
        json!({ "label": "msg", "type": "string", "cardinality": 1, "parsers": ["json"] }),
    ] {
        assert!(list(&fields).contains(&want), "{want} is not in {fields}");
    }
    assert_eq!(shop.loki("detected_field/status/values", &[all], &[])["values"], json!(["200", "350", "500"]));

    // Each pattern has the count of ours, and finds its lines as a filter.
    let patterns = shop.loki("patterns", &[all, ("step", "1m")], &[]);
    let ours = shop.ours("patterns", &[]);
    assert_eq!(list(&patterns["data"]).len(), 3, "{patterns}");
    for (pattern, ours) in list(&patterns["data"]).iter().zip(list(&ours["patterns"])) {
        let count: u64 = list(&pattern["samples"]).iter().map(|at| at[1].as_u64().unwrap()).sum();
        let query = format!("{{}} |> `{}`", text(&pattern["pattern"]));
        let lines =
            collect_lines(&shop.loki("query_range", &[("query", &query), ("limit", "1000")], &[])["data"]["result"]);
        assert_eq!((json!(count), lines.len() as u64), (ours["count"].clone(), count), "{pattern}");
    }
    assert_eq!(shop.loki("drilldown-limits", &[], &[])["limits"]["volume_enabled"], true);
    assert!(shop.loki("status/buildinfo", &[], &[])["version"].is_string());
    stopped_cleanly(shop.process);
}

/// The requests are those that logcli 3.5.5 made, with other times and names.
#[test]
fn logcli_gets_a_response_to_each_of_its_commands() {
    let shop = Shop::start();
    let get = |target: &str, end: i64| {
        let target = format!("/loki/api/v1/{target}&end={end}&start={}", shop.start);
        let response = ask(shop.process.web, "GET", &target, &[("user-agent", "loki-logcli/")], "");
        assert_eq!(response.status, 200, "{target}: {}", response.text());
        response.json().unwrap()
    };
    let all = "query=%7Bservice_name%3D~%22.%2B%22%7D";
    let payment = "query=%7Bservice_name%3D%22payment%22%7D";
    let rate = "query=sum+by+%28detected_level%29+%28rate%28%7Bdetected_level%3D%22error%22%7D%5B5m%5D%29%29";
    let oldest = shop.our_lines("service=payment").pop().unwrap();
    for (target, pointer, want) in [
        ("labels?".to_owned(), "/data/0", json!("host_name")),
        ("label/service_name/values?".to_owned(), "/data", json!(["cart", "payment"])),
        ("series?match=%7Bdetected_level%3D%22error%22%7D".to_owned(), "/data/0/host_name", json!("payment-1")),
        ("series?match=%7B%7D".to_owned(), "/data/1/service_name", json!("payment")),
        (
            format!("query_range?direction=FORWARD&limit=1&{payment}+%7C%3D+%22a%22"),
            "/data/result/0/values",
            json!([oldest]),
        ),
        (format!("query_range?direction=BACKWARD&limit=30&{rate}&step=300"), "/data/result/0/values/1/1", json!("0.1")),
        (format!("query?direction=BACKWARD&limit=30&{rate}&time={}", shop.end), "/data/result/0/value/1", json!("0.1")),
        (format!("index/stats?{payment}"), "/entries", json!(300)),
        (format!("index/volume?limit=30&{all}"), "/data/result/1/metric/service_name", json!("payment")),
        (format!("index/volume_range?limit=30&{all}&step=1800"), "/data/resultType", json!("matrix")),
        (
            format!("detected_fields?limit=100&line_limit=1000&{payment}&step=10s"),
            "/fields/0/label",
            json!("detected_level"),
        ),
        (
            format!("detected_field/detected_level/values?limit=100&line_limit=1000&{payment}&step=10s"),
            "/values",
            json!(["error", "info"]),
        ),
    ] {
        let response = get(&target, shop.end);
        assert_eq!(response.pointer(pointer), Some(&want), "{target}: {response}");
    }

    // It reads in batches, each of which ends a nanosecond after the last line, and drops the line that comes twice.
    let mut lines = Vec::new();
    let mut end = shop.end;
    for _ in 0..3 {
        lines.extend(collect_lines(
            &get(&format!("query_range?direction=BACKWARD&limit=250&{all}"), end)["data"]["result"],
        ));
        end = lines.last().unwrap().0.parse::<i64>().unwrap() + 1;
    }
    assert_eq!(lines.len(), 602);
    lines.dedup();
    assert_eq!(lines, shop.our_lines(""));
    stopped_cleanly(shop.process);
}

/// Asks for a tail that begins with two lines, and returns the head of the response. `headers` are whole lines.
fn open_tail(web: SocketAddr, query: &str, start: i64, headers: &str) -> (String, BufReader<TcpStream>) {
    let mut stream = TcpStream::connect(web).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    let request = format!(
        "GET /loki/api/v1/tail?limit=2&query={}&start={start} HTTP/1.1\r\nhost: {web}\r\nconnection: Upgrade\r\n{headers}\
         upgrade: websocket\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\nsec-websocket-version: 13\r\n\r\n",
        percent_encoded(query)
    );
    stream.write_all(request.as_bytes()).unwrap();
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    (head.join("\n"), reader)
}

/// The opcode and the payload of the next frame that is no ping.
fn next_frame(reader: &mut impl Read) -> (u8, Vec<u8>) {
    let mut read = |length: usize| {
        let mut bytes = vec![0; length];
        reader.read_exact(&mut bytes).unwrap();
        bytes
    };
    // A silent stream goes on with pings for ever.
    for _ in 0..4 {
        let head = read(2);
        let length = match head[1] {
            126 => read(2).iter().fold(0, |length, byte| length << 8 | usize::from(*byte)),
            length => usize::from(length),
        };
        let payload = read(length);
        if head[0] != 0x89 {
            return (head[0] & 0x0f, payload);
        }
    }
    panic!("only pings came");
}

#[test]
fn the_tail_sends_the_newest_lines_and_then_each_arrival_and_does_not_hold_up_a_stop() {
    let shop = Shop::start();
    // No record has the key `new.key` yet.
    let query = "{service_name=`payment`} | detected_level=`error` or new_key=`1` | logfmt | skip!=`yes`";
    let (head, mut reader) = open_tail(shop.process.web, query, shop.start, "");
    assert!(head.contains(" 101 ") && head.contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "{head}");
    let mut next_lines =
        || collect_lines(&serde_json::from_slice::<Value>(&next_frame(&mut reader).1).unwrap()["streams"]);
    assert_eq!(next_lines(), shop.our_lines("level=error")[..2]);

    // It is older than the lines that were sent.
    let mut late = record(shop.start, 9, "late");
    late["attributes"] = attributes(&[("new.key", 1.into())]);
    send(&shop.process, "payment", vec![record(shop.end, 9, "other"), record(shop.end, 17, "skip=yes"), late]);
    assert_eq!(next_lines(), [(shop.start.to_string(), "late".to_owned())]);
    let closed = std::thread::spawn(move || next_frame(&mut reader));
    stopped_cleanly(shop.process);
    assert_eq!(closed.join().unwrap(), (8, 1001u16.to_be_bytes().to_vec()), "the server says that it is going away");
}

#[test]
fn the_tail_reports_records_that_its_query_cannot_be_planned_for_and_goes_on() {
    let shop = Shop::start();
    let (_, mut reader) = open_tail(shop.process.web, "{detected_level=`error`, a_b!=`x`}", shop.start, "");
    let mut next = || serde_json::from_slice::<Value>(&next_frame(&mut reader).1).unwrap();
    assert_eq!(collect_lines(&next()["streams"]).len(), 2);
    // Seventy keys that are all written `a_b`.
    let keys: Vec<String> = ('\u{2190}'..).take(70).map(|arrow| format!("a{arrow}b")).collect();
    let mut odd = record(shop.end, 17, "odd");
    odd["attributes"] = attributes(&keys.iter().map(|key| (&**key, 1.into())).collect::<Vec<_>>());
    send(&shop.process, "payment", vec![odd]);
    assert_eq!(list(&next()["dropped_entries"]).len(), 1);
    stopped_cleanly(shop.process);
}

#[test]
fn the_tail_is_closed_to_foreign_pages_and_ends_with_its_token() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tokens.yaml");
    let [token, other] = ["grafana", "other"].map(|name| new_token(name, "query", &[]));
    write_tokens(&file, &[&token, &other]);
    let more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
    let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) });
    let bearer = format!("authorization: Bearer {}\r\n", token.secret);
    for (headers, status) in [(String::new(), " 401 "), (format!("{bearer}origin: https://evil.example\r\n"), " 403 ")]
    {
        let (head, _) = open_tail(process.web, "{}", 0, &headers);
        assert!(head.contains(status), "{head}");
    }
    let (head, mut reader) = open_tail(process.web, "{}", 0, &bearer);
    assert!(head.contains(" 101 "), "{head}");
    write_tokens(&file, &[&other]);
    assert_eq!(next_frame(&mut reader).0, 8, "the server closes");
    drop(reader);
    assert!(process.terminate(DEADLINE).unwrap().success());
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_metric_query_that_is_cut_short_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let plan =
            ProcessPlan { collector_yaml: "  query: { memory: 8MiB }\n".into(), ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let time = start_time().0 - MINUTE;
        // As labels, these lines need twice the memory of queries.
        for batch in 0..8 {
            let line = |number| record(time, 9, &format!("key={batch}-{number:01000}"));
            send(&process, "cart", (0..2_000).map(line).collect());
        }
        let response = |query: &str| {
            let parameters = encoded(&[("query", query), ("time", &time.to_string())]);
            ask(process.web, "GET", &format!("/loki/api/v1/query?{parameters}"), &[], "")
        };
        assert_eq!(response("sum(count_over_time({} | logfmt [1m]))").status, 200);
        let partial = response("count(count_over_time({} | logfmt [1m]))");
        let text = String::from_utf8_lossy(&partial.body);
        assert!(partial.status == 503 && text.contains("exceeded collector.query.memory"), "{text}");
        stopped_cleanly(process);
    }
}
