//! What `log-parser` adds to decoded records, within the memory that validation estimated.

use crate::otlp::records::{decode, validate};
use crate::tests::build::{RECEIVED, any, attribute, map, request, string, wide_limits};
use crate::tests::translated::{CRASHES, with_ids};
use basics::Timestamp;
use log_parser::limits::LINE_STREAMS_MAX;
use log_parser::{Bounds, charged_bytes, fill};
use model::{DecodedRecords, Severity, Signal, SpanId, TraceId};
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, any_value};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use proptest::prelude::*;
use prost::Message;
use std::fmt::Write;
use std::time::Duration;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN: &str = "00f067aa0ba902b7";

/// The request is received at 2027-01-15T08:00:00Z, and the retention is twelve hours.
fn filled(request: &ExportLogsServiceRequest) -> DecodedRecords {
    let bytes = request.encode_to_vec();
    let head_bytes = validate(&bytes, &wide_limits(), RECEIVED).unwrap().head_bytes;
    let sent = decode(Signal::Logs, &bytes, &[]).unwrap();
    let mut batch = sent.clone();
    fill(
        &mut batch,
        &Bounds { received: RECEIVED, oldest: RECEIVED.saturating_sub(Duration::from_secs(12 * 3600)), head_bytes },
    );
    assert_eq!(batch.body, sent.body);
    assert!(charged_bytes(&batch) <= head_bytes);
    batch
}

fn line(body: &str) -> LogRecord {
    LogRecord { body: Some(string(&body.replace("TRACE", TRACE).replace("SPAN", SPAN))), ..LogRecord::default() }
}

/// The fields of a record that are not empty.
fn shown(batch: &DecodedRecords, row: usize) -> String {
    let mut out = String::new();
    if let Some(level) = batch.severity.get(row).and_then(|number| Severity(*number).level()) {
        write!(out, " {level}").unwrap();
    }
    if let Some(time) = batch.time_unix_nano.get(row).filter(|time| **time > 0) {
        write!(out, " {}", Timestamp(time.cast_signed()).to_string().replace("2027-01-15T", "")).unwrap();
    }
    if let Some(id) = batch.trace_id.get(row).and_then(|id| TraceId::new(*id)) {
        write!(out, " {id}").unwrap();
    }
    if let Some(id) = batch.span_id.get(row).and_then(|id| SpanId::new(*id)) {
        write!(out, " {id}").unwrap();
    }
    let rows = &batch.attributes;
    for entry in rows.entries(row) {
        let key = rows.key.get(entry).and_then(|key| rows.keys.get(*key as usize)).unwrap();
        if let Some(part) = key.strip_prefix("exception.") {
            write!(out, " {part}={}", rows.text.get(entry)).unwrap();
        }
    }
    out.trim_start().replace(TRACE, "TRACE").replace(SPAN, "SPAN")
}

#[track_caller]
fn check_record(record: LogRecord, want: &str) {
    let neighbour = LogRecord { attributes: vec![attribute("user", string("anna"))], ..line("hello") };
    let batch = filled(&request(vec![neighbour.clone(), record.clone(), neighbour]));
    assert_eq!([shown(&batch, 0), shown(&batch, 1), shown(&batch, 2)], ["", want, ""], "{record:?}");
    assert_eq!(batch.attributes.entries(2).map(|entry| batch.attributes.text.get(entry)).collect::<Vec<_>>(), ["anna"]);
}

#[track_caller]
fn check(body: &str, want: &str) {
    check_record(line(body), want);
}

#[test]
fn levels_are_read_by_name_and_by_number() {
    check(r#"{"level":50,"msg":"failed"}"#, "error");
    check(r#"{"name":"shop","hostname":"a","pid":7,"level":40,"msg":"slow"}"#, "warn");
    check(r#"{"level":"dpanic"}"#, "error");
    check(r#"{"level":400,"level_name":"ERROR"}"#, "error");
    check(r#"{"log":{"level":"warn"}}"#, "warn");
    check(r#"{"level":3,"severity":"CRITICAL"}"#, "fatal");
    check(r#"{"@t":"2027-01-15T07:59:00Z","@mt":"Paid"}"#, "info 07:59:00Z");
    check(r#"{"@t":"x","@l":"Error"}"#, "error");
    check("level=warning msg=\"disk full\"", "warn");
    check(r#"{"level":"error","msg":"cut off at the li"#, "error");
    for body in [
        r#"{"level":42,"msg":"a"}"#,
        r#"{"player":{"level":"error"}}"#,
        "x=1 is no level=error at all",
        r#"{"stream":"stderr"}"#,
    ] {
        check(body, "");
    }
}

#[test]
fn a_name_outranks_a_number_and_a_standard_key_another_one() {
    for other in [r#""level":50,"msg":"a","pid":7"#, r#""logLevel":"error""#, r#""status":"error","message":"a""#] {
        check(&format!(r#"{{"severity":"INFO",{other}}}"#), "info");
        check(&format!(r#"{{{other},"severity":"INFO"}}"#), "info");
    }
    check(r#"{"level":"info","log.level":"error"}"#, "info");
}

#[test]
fn an_ambiguous_field_is_no_level_in_the_line_of_another_logger() {
    for body in [
        "user=kim level=60",
        "time=now pid=7 msg=up level=60",
        r#"{"level":50,"player":"kim"}"#,
        r#"{"msg":"battery low","level":15}"#,
        r#"{"log":"{\"msg\":\"battery low\",\"level\":15}","time":"now"}"#,
        r#"{"s":"E","t":5}"#,
        r#"{"order":7,"status":"error"}"#,
        r#"{"message":"paid","status":"success"}"#,
    ] {
        check(body, "");
    }
    let of_pino = [("level", "50"), ("pid", "7"), ("msg", "failed")].map(|(key, text)| attribute(key, string(text)));
    check_record(LogRecord { attributes: of_pino.into(), ..line("") }, "error");
}

#[test]
fn the_json_of_further_loggers_is_read() {
    check(
        r#"{"text":"a","record":{"exception":{"type":"KeyError","value":"id"},"extra":{"trace_id":"TRACE"},"level":{"name":"ERROR","no":40},"time":{"repr":"","timestamp":1799999940.25}}}"#,
        "error 07:59:00.250Z TRACE type=KeyError message=id",
    );
    check(r#"{"timestamp":"2027-01-15 07:59:00.250 UTC","error_severity":"ERROR"}"#, "error 07:59:00.250Z");
    check(r#"{"error_severity":"LOG"}"#, "info");
    check(r#"{"t":{"$date":"2027-01-15T07:59:00.250+00:00"},"s":"E","c":"STORAGE"}"#, "error 07:59:00.250Z");
    check(r#"{"s":"D2","t":{"$date":""}}"#, "debug");
    check(r#"{"short_message":"a","level":3,"_level_name":"ERROR"}"#, "error");
    check(r#"{"LogLevel":"Error","Scopes":["a",{"SpanId":"SPAN","TraceId":"TRACE"}]}"#, "error TRACE SPAN");
    check(r#"{"status":"error","message":"a","dd.trace_id":"1234567890123456","dd.span_id":"255"}"#, "error");
    check(r#"{"dd":{"trace_id":"TRACE","span_id":"255"}}"#, "TRACE 00000000000000ff");
}

#[test]
fn a_start_time_or_date_counts_only_in_an_access_log_or_wrapper() {
    for key in ["start_time", "date"] {
        let time = format!(r#""{key}":"2027-01-15T03:00:00Z""#);
        check(&format!(r#"{{"level":"error","msg":"job failed","path":"/a",{time}}}"#), "error");
        check(&format!(r#"{{"level":"error",{time},"log":"merged with its wrapper"}}"#), "error");
        check(&format!(r#"{{{time},"method":"GET","response_code":503}}"#), "error 03:00:00Z");
    }
    check(r#"{"date":1799999940.25,"log":"level=warn msg=a"}"#, "warn 07:59:00.250Z");
    check(r#"{"log":"level=warn date=2027-01-15T03:00:00Z","stream":"stdout"}"#, "warn");
}

#[test]
fn a_thread_named_like_a_level_is_not_the_level() {
    for header in
        ["[alert] INFO ", "[error] [7] INFO", "[Trace] [INFO ]", "[alert] \x1b[34mINFO\x1b[0m", "[INFO] ERROR"]
    {
        check(&format!("2027-01-15 07:59:00.123 {header} a.B - sent"), "info");
    }
    check("07:59:00 [info] 5 ERROR lines were seen", "info");
}

#[test]
fn an_access_log_has_the_level_of_its_status() {
    check(r#"{"request":"GET / HTTP/1.1","status":"502"}"#, "error");
    check("method=GET path=/cart status=404 duration=1.2", "warn");
    check(r#"{"response_code":0,"response_flags":"UF,URX"}"#, "error");
    check(r#"{"response_code":0,"response_flags":"-"}"#, "info");
    check(r#"{"level":"info","method":"GET","status":500}"#, "info");
    check(r#"{"order":7,"status":500}"#, "");
    check(
        r#"[2027-01-15T07:59:00.123Z] "GET /a HTTP/1.1" 503 UH no_healthy_upstream - "-" 0 19 "00-TRACE-SPAN-01""#,
        "error 07:59:00.123Z TRACE SPAN",
    );
    check(r#"10.0.0.7 - anna [15/Jan/2027:16:59:00 +0900] "GET / HTTP/1.1" 200 5 "-" "curl""#, "info 07:59:00Z");
    check(r#"fe80::1 - - [15/Jan/2027:07:59:00 +0000] "GET / HTTP/1.1" 500 5"#, "error 07:59:00Z");
}

#[test]
fn a_plain_line_has_a_level_only_in_its_header() {
    for body in [
        "07:59:00.123 [main] ERROR com.shop.Cart -- failed",
        "2027-01-15T07:59:00.123Z ERROR 1 --- [nio-8080-exec-1] c.s.Cart : failed",
        "E, [2027-01-15T07:59:00.123456 #7] ERROR -- : failed",
        "2027/01/15 07:59:00 [error] 7#7: *1 connect() failed",
        "E0115 07:59:00.123456       1 main.go:7] failed",
        "ERROR:root:failed now",
        "ERROR:root:failed",
        "2027-01-15 07:59:00,123 - shop.cart - ERROR - failed",
        "2027-01-15T07:59:00.123Z\terror\tcart\tfailed",
        "[2027-01-15 07:59:00.123][7][error][http] failed",
        "[07:59:00 ERR] failed",
        "fail: Shop.Cart[0]",
        "ERROR 2027-01-15 07:59:00 failed",
        "2027-01-15 07:59:00.123 +00:00 | ERROR    | __main__:pay:3 - failed",
        "[    12.345678s] ERROR ThreadId(01) linkerd_app: failed",
        "2027-01-15 07:59:00.123 UTC [112] ERROR:  deadlock detected",
        "2027-01-15 16:59:00.123 KST [112] anna@shop ERROR:  deadlock detected",
        "[2027-01-15T07:59:00.123456+00:00] app.ERROR: failed [] []",
        "[2027-01-15 07:59:00] production.ERROR: failed",
        "[2027-01-15 07:59:00,123: ERROR/ForkPoolWorker-1] failed",
        "[2027-01-15T07:59:00Z ERROR shop::cart] failed",
        "[Nest] 1  - 01/15/2027, 7:59:00 AM   ERROR [ExceptionsHandler] failed",
        "7:59AM ERR failed a=1",
        "\x1b[31mlvl\x1b[0m=error \x1b[36muser\x1b[0m=anna",
        "\x1b[2m2027-01-15T07:59:00.1Z\x1b[0m \x1b[1;31mERROR\x1b[0m shop: failed",
        "\x1b[31m[Nest] 1  - \x1b[39m01/15/2027, 7:59:00 AM \x1b[31m  ERROR\x1b[39m failed",
    ] {
        check(body, "error");
    }
    for body in [
        "no ERROR so far",
        "ERROR is a word",
        "error rates are low",
        "5 ERROR lines were seen",
        "07:59:00 retrying after ERROR from peer",
        "07:59:00 error budget is fine",
        "07:59:00 [http] listening",
        "  error: an indented line",
        "07:59:00 [log] rotated",
        "07:59:00 NO ERROR so far",
        "[07:59:00] shop.error: a counter",
        "[07:59:00] Level.ERROR is a constant",
        "\x1b[31mno ERROR so far\x1b[0m",
    ] {
        check(body, "");
    }
}

#[test]
fn times_are_read_in_every_common_form() {
    for time in [
        "1799999940.25",
        "1.79999994025e+09",
        "1799999940250",
        "1799999940250000",
        "\"1799999940250000000\"",
        r#""2027-01-15T16:59:00.250+0900""#,
        r#""2027-01-15T16:59:00.25\u002B09:00""#,
        r#""2027-01-15 02:59:00.25 -0500 EST""#,
        r#""2027-01-15 07:59:00,250""#,
        r#"{"epochSecond":1799999940,"nanoOfSecond":250000000}"#,
    ] {
        check(&format!(r#"{{"time":{time}}}"#), "07:59:00.250Z");
    }
}

#[test]
fn a_time_counts_only_near_the_one_that_admission_judged() {
    check(r#"{"time":"2027-01-15T01:00:00Z"}"#, "01:00:00Z");
    // Ahead, beyond the retention, a duration, a date, and local time.
    for time in
        ["\"2027-01-15T08:02:00Z\"", "\"2027-01-14T19:00:00Z\"", "12.5", "\"2027-01-15\"", "\"2027-01-15 06:59:00\""]
    {
        check(&format!(r#"{{"time":{time}}}"#), "");
    }
    let observed = LogRecord { observed_time_unix_nano: 1_800_000_300_000_000_000, ..line(r#"{"ts":1800000299}"#) };
    check_record(observed, "08:04:59Z");
}

#[test]
fn ids_are_read_from_the_line_and_its_context() {
    check(r#"{"mdc":{"traceId":"TRACE","spanId":"SPAN","level":"error"}}"#, "TRACE SPAN");
    check(r#"{"trace":{"id":"TRACE"},"span.id":"SPAN"}"#, "TRACE SPAN");
    check(r#"{"traceparent":"00-TRACE-SPAN-01"}"#, "TRACE SPAN");
    check(r#"{"logging.googleapis.com/trace":"projects/shop/traces/TRACE"}"#, "TRACE");
    check(r#"{"trace_id":"0","X-B3-TraceId":"SPAN"}"#, "0000000000000000SPAN");
    check(r#"{"trace_id":"00000000000000000000000000000000","span_id":"SPAN"}"#, "");
}

#[test]
fn an_exception_gets_the_attributes_of_opentelemetry() {
    check(
        r#"{"level":50,"err":{"type":"E","message":"m","stack":"E: m\n at f"}}"#,
        "error type=E message=m stacktrace=E: m\n at f",
    );
    check(r#"{"level":"error","error":"connection refused"}"#, "error message=connection refused");
    check(
        r#"{"@t":"","@l":"Error","@x":"A.Bad: m\r\n at f"}"#,
        "error type=A.Bad message=m stacktrace=A.Bad: m\r\n at f",
    );
    check(
        r#"{"level":"error","exception":"Traceback (most recent call last):\n  File\nKeyError: 'a'"}"#,
        "error type=KeyError message='a' stacktrace=Traceback (most recent call last):\n  File\nKeyError: 'a'",
    );
    check(
        r#"{"level":"ERROR","throwable":{"className":"E","stepArray":[{"className":"A","methodName":"f","fileName":"A.java","lineNumber":7}]}}"#,
        "error type=E stacktrace=at A.f(A.java:7)\n",
    );
    check(
        "method=GET path=/ status=500 error='KeyError: the key 'id' is not in it, or so it seems' span_id=SPAN trace_id=TRACE",
        "error TRACE SPAN type=KeyError message=the key 'id' is not in it, or so it seems",
    );
    check("level=info err=<nil> stack=prod", "info");
    check(r#"{"error":"not a log line"}"#, "");
}

#[test]
fn what_the_sender_gave_is_kept() {
    let sent = LogRecord {
        severity_number: 9,
        time_unix_nano: 1_799_999_000_000_000_000,
        trace_id: vec![1; 16],
        span_id: vec![2; 8],
        attributes: vec![attribute("exception.type", string("Sent"))],
        ..line(r#"{"level":"error","ts":1799999940,"trace_id":"TRACE","span_id":"SPAN","error":"other"}"#)
    };
    check_record(sent, "info 07:43:20Z 01010101010101010101010101010101 0202020202020202 type=Sent");
    let of_a_library = vec![attribute("error", string("timeout")), attribute("level", string("fatal"))];
    check_record(LogRecord { severity_number: 13, attributes: of_a_library, ..line("retrying") }, "warn");
}

#[test]
fn attributes_come_before_the_line_and_the_line_before_its_wrapper() {
    let int = |number| any(any_value::Value::IntValue(number));
    let parsed = vec![
        attribute("log", map(vec![attribute("level", string("WARN"))])),
        attribute("time", int(1_799_999_940_000)),
        attribute("trace.id", string(TRACE)),
    ];
    check_record(
        LogRecord { attributes: parsed, ..line(r#"{"level":"error","span_id":"SPAN"}"#) },
        "warn 07:59:00Z TRACE SPAN",
    );
    check(
        r#"{"time":"2027-01-15T07:59:01Z","log":"{\"level\":50,\"time\":1799999940000}\n","stream":"stdout"}"#,
        "error 07:59:00Z",
    );
    check(r#"{"log":"level=warn msg=a\n","stream":"stderr","time":"2027-01-15T07:59:01Z"}"#, "warn 07:59:01Z");
    check(r#"{"log":"ERROR:root:failed\n"}"#, "error");
    check(r#"{"log_processed":{"level":"debug"}}"#, "debug");
    check(r#"{"message":"{\"level\":\"error\"}","stream":"stdout"}"#, "error");
    check(r#"{"message":"level=error is a query"}"#, "");
}

/// The end-to-end tests check all other fields of these lines. They cannot check the time, since the agent sends one.
#[test]
fn the_structured_lines_of_real_loggers_have_their_own_time() {
    let pods = std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/real-input/loggers/pods"));
    let mut timed = 0;
    for pod in pods.read_dir().unwrap().map(|pod| pod.unwrap().path()) {
        // lograge writes no time.
        if ["-text-", "_lograge-"].iter().any(|other| pod.to_string_lossy().contains(other)) {
            continue;
        }
        let file = std::fs::read_to_string(pod.join("app/0.log")).unwrap();
        let (header, text) = file
            .lines()
            .find(|line| line.contains("/pay/4712") || line.contains("order 4712"))
            .unwrap()
            .split_once(" F ")
            .unwrap();
        let written = Timestamp::parse_rfc3339(header.split(' ').next().unwrap()).unwrap();
        let mut batch = decode(Signal::Logs, &request(vec![line(text)]).encode_to_vec(), &[]).unwrap();
        fill(&mut batch, &Bounds { received: written, oldest: Timestamp(0), head_bytes: u64::MAX });
        let time = Timestamp(batch.time_unix_nano.first().unwrap().cast_signed());
        assert!(written.since(time) < Duration::from_secs(3), "{time} in {text}");
        timed += 1;
    }
    assert!(timed >= 25, "{timed}");
}

fn pod_metadata(pod: &str, labels: Vec<KeyValue>) -> AnyValue {
    let texts = [("pod_name", pod), ("namespace_name", "shop"), ("container_name", "app")];
    map(texts
        .into_iter()
        .map(|(key, text)| attribute(key, string(text)))
        .chain([attribute("labels", map(labels))])
        .collect())
}

/// The resource of each record, when they are sent without one.
fn resources(records: Vec<LogRecord>) -> Vec<String> {
    let mut request = request(records);
    for logs in &mut request.resource_logs {
        logs.resource = None;
    }
    let batch = filled(&request);
    assert!((0..batch.streams.len()).all(|stream| batch.stream.iter().any(|used| *used as usize == stream)));
    let streams = batch.stream.iter().map(|stream| batch.streams.get(*stream as usize).unwrap());
    streams.map(|stream| stream.resource.iter().map(|(key, value)| format!("{key}={value} ")).collect()).collect()
}

#[test]
fn the_labels_that_fluent_bit_sends_name_a_service_as_istio_does() {
    let labels =
        [("service.istio.io/canonical-name", "canonical"), ("app.kubernetes.io/name", "name"), ("app", "reviews")];
    for (skipped, want) in ["canonical", "name", "reviews", "reviews-v1"].into_iter().enumerate() {
        let labels = labels.iter().skip(skipped).map(|(key, value)| attribute(key, string(value))).collect();
        let attributes = vec![attribute("kubernetes", pod_metadata("reviews-v1-7d9f8b6c5-x2x4z", labels))];
        let mut request = request(vec![LogRecord { attributes, ..line("hello") }]);
        for logs in &mut request.resource_logs {
            logs.resource = None;
        }
        assert_eq!(filled(&request).streams.first().unwrap().service(), Some(want));
    }
}

#[test]
fn the_metadata_of_fluent_bit_becomes_the_resource() {
    let label = vec![attribute("app.kubernetes.io/name", string("basket"))];
    let body = map(vec![
        attribute("log", string("hello\n")),
        attribute("kubernetes", pod_metadata("cart-7d9f8b6c5-x2x4z", label)),
    ]);
    assert_eq!(
        resources(vec![LogRecord { body: Some(body), ..LogRecord::default() }]),
        [concat!(
            r#"k8s.namespace.name="shop" k8s.pod.name="cart-7d9f8b6c5-x2x4z" k8s.container.name="app" "#,
            r#"k8s.pod.label.app.kubernetes.io/name="basket" k8s.deployment.name="cart" "#
        )]
    );
    for (pod, want) in [
        ("my-db-0", r#"k8s.statefulset.name="my-db" "#),
        ("node-agent-x2x4z", r#"k8s.daemonset.name="node-agent" "#),
        ("debug-shell", r#"k8s.container.name="app" "#),
    ] {
        let attributes = vec![attribute("kubernetes", pod_metadata(pod, Vec::new()))];
        let found = resources(vec![LogRecord { severity_number: 9, attributes, ..line("hello") }]).concat();
        assert!(found.ends_with(want), "{found}");
    }
}

#[test]
fn a_line_names_its_service_unless_the_resource_does() {
    let ecs = || vec![line(r#"{"service.name":"cart"}"#), line("hello"), line(r#"{"service":{"name":"cart"}}"#)];
    assert_eq!(resources(ecs()), [r#"service.name="cart" "#, "", r#"service.name="cart" "#]);
    assert_eq!(
        filled(&request(ecs())).streams.iter().map(|stream| stream.service()).collect::<Vec<_>>(),
        [Some("shop")]
    );
}

#[test]
fn only_an_ecs_line_replaces_the_service_that_kubernetes_implies() {
    let service = |key: &str, name: &str, members: &str| {
        let mut request = request(vec![line(&format!(r#"{{"service":{{"name":"dns"}}{members}}}"#))]);
        let resource = request.resource_logs.first_mut().unwrap().resource.as_mut().unwrap();
        resource.attributes = vec![attribute(key, string(name))];
        filled(&request).streams.first().unwrap().service().unwrap().to_owned()
    };
    let ecs = r#","ecs":{"version":"8.11"}"#;
    let pod = r#","kubernetes":{"pod_name":"operator-0"}"#;
    assert_eq!(service("k8s.deployment.name", "operator", ""), "operator");
    assert_eq!(service("k8s.deployment.name", "operator", ecs), "dns");
    assert_eq!(service("host.name", "a", pod), "operator");
    assert_eq!(service("host.name", "a", r#","kubernetes":{"labels":{"app":"operator"}}"#), "operator");
    assert_eq!(service("host.name", "a", &format!(r#"{pod},"ecs.version":"1.2.0""#)), "dns");
    assert_eq!(service("service.name", "unknown_service:java", ""), "dns");
    assert_eq!(service("service.name", "unknown_service_x", ecs), "unknown_service_x");
}

#[test]
fn the_streams_that_lines_add_are_limited() {
    let pods = (0..LINE_STREAMS_MAX + 100).map(|pod| line(&format!(r#"{{"kubernetes":{{"pod_name":"db-{pod}"}}}}"#)));
    assert_eq!(resources(pods.collect()).iter().filter(|resource| !resource.is_empty()).count(), LINE_STREAMS_MAX);
}

#[test]
fn a_request_of_nothing_but_stack_traces_has_room_for_all_of_them() {
    let stack = format!(r#"{{"level":50,"stack":"Error: {}\n{}"}}"#, "m".repeat(60), "at f\\n".repeat(300));
    let batch = filled(&request(vec![line(&stack); 2_000]));
    assert_eq!(batch.attributes.key.len(), 3 * 2_000);
}

#[test]
fn lines_are_read_without_an_allocation_for_each() {
    let taken = |records: usize| {
        let body = r#"{"log":"{\"level\":\"info\",\"ts\":1799999940.5,\"mdc\":{\"trace_id\":\"TRACE\"}}","service":{"name":"a"},"ecs.version":"8"}"#;
        let mut batch = decode(Signal::Logs, &request(vec![line(body); records]).encode_to_vec(), &[]).unwrap();
        let bounds = Bounds { received: RECEIVED, oldest: Timestamp(0), head_bytes: u64::MAX };
        testkit::allocation::measure(|| fill(&mut batch, &bounds)).1.calls
    };
    // The column of severity texts doubles a few times.
    assert!(taken(1_000) < taken(1) + 16);
}

const PIECES: &[&str] = &[
    "{",
    "}",
    "[",
    "]",
    "\"",
    "\\",
    ":",
    ",",
    " ",
    "=",
    "-",
    "\n",
    "\\n",
    "\\u12",
    "검",
    "\"log\":",
    "\"level\":",
    "\"time\":",
    "\"err\":",
    "\"stack\":",
    "\"kubernetes\":{\"pod_name\":",
    "time=",
    "level=",
    "ERROR",
    "\x1b[",
    "31m",
    "2027-01-15",
    "T07:59:00",
    "+09",
    ".5",
    "e+09",
    "1799999940",
    "99999999999",
    "15/Jan/2027:",
    " HTTP/1.1\" 503",
];

proptest! {
    #![proptest_config(testkit::random_cases::cases(4096))]

    #[test]
    fn no_line_breaks_the_bounds(start in prop::sample::select(&["", "{\"time\":", "{\"log\":\"", "time="][..]), pieces in prop::collection::vec(prop::sample::select(PIECES), 0..12)) {
        crate::fuzz::log_line(format!("{start}{}", pieces.concat()).as_bytes());
    }
}

#[test]
fn a_plain_line_leads_to_its_trace() {
    for body in [
        "2027-01-15T07:59:00.190Z ERROR 1 --- [pay] [exec-1] [TRACE-SPAN] a.Pay : failed",
        "2027-01-15 07:59:00.190 ERROR [pay,TRACE,SPAN] 1 --- [exec-1] a.Pay : failed",
        "2027-01-15 07:59:00,190 ERROR [pay] [pay.py:9] [trace_id=TRACE span_id=SPAN resource.service.name=pay] - failed",
        "2027-01-15T07:59:00.190Z trace_id=TRACE span_id=SPAN trace_flags=01 ERROR 1 --- [exec-1] a.Pay : failed",
        "07:59:00 ERROR failed {\"parentSpanId\": \"1111111111111111\", \"traceId\": \"TRACE\", \"spanId\": \"SPAN\"}",
        "2027-01-15T07:59:00Z level=error traceparent=00-TRACE-SPAN-01",
    ] {
        check(body, "error TRACE SPAN");
    }
    check(
        "07:59:00 INFO [trace_id=0 span_id=0] [                                 -                ] order TRACE",
        "info",
    );
}

#[test]
fn a_crash_is_an_error_with_its_exception() {
    for (crash, kind, message) in CRASHES {
        let shown = shown(&filled(&request(vec![line(crash)])), 0);
        let level = if crash.starts_with("panic") { "fatal" } else { "error" };
        assert_eq!(
            shown,
            format!("{level} type={kind} message={message} stacktrace={}", crash.trim_start_matches('\n'))
        );
    }
    check(
        "Exception in thread \"main\" java.lang.OutOfMemoryError: Java heap space",
        "error type=java.lang.OutOfMemoryError message=Java heap space",
    );
    let stack = "java.lang.IllegalStateException: no card\n\tat a.Pay(Pay.java:1)";
    check(
        &format!("07:59:00 WARN retrying\n{stack}"),
        &format!("warn type=java.lang.IllegalStateException message=no card stacktrace={stack}"),
    );
    for body in ["caught java.io.IOException: retrying", "Exceptions: 0\n  at most 3", "panic button pressed"] {
        check(body, "");
    }
}

/// Sends a body between two others, and separates its joined lines.
fn separated(body: &str) -> DecodedRecords {
    let sent = request(vec![line("first"), LogRecord { severity_text: "INFO".into(), ..line(body) }, line("last")]);
    let sent = sent.encode_to_vec();
    let validation = validate(&sent, &wide_limits(), RECEIVED).unwrap();
    let normalized = crate::normalize::normalize_unmasked(&sent, &validation, &wide_limits(), RECEIVED);
    assert_eq!(validation.has_joined_lines, normalized.is_some());
    let bytes = normalized.map_or(sent, |(bytes, _)| bytes);
    filled(&ExportLogsServiceRequest::decode(&bytes[..]).unwrap())
}

#[test]
fn a_crash_that_an_agent_joined_to_an_info_line_is_separated() {
    for (crash, kind, _) in CRASHES {
        for info in [r#"{"level":"info","msg":"served","order":7}"#, "07:59:00 INFO served"] {
            let batch = separated(&format!("{info}\n{crash}"));
            let crash = with_ids(crash.trim_start_matches('\n'));
            assert_eq!(batch.body.iter().collect::<Vec<_>>(), ["first", info, &crash, "last"]);
            assert!(shown(&batch, 1) == "info" && shown(&batch, 2).contains(&format!(" type={kind} ")), "{batch:?}");
        }
        assert_eq!(separated(&format!("07:59:00 ERROR failed\n{crash}")).len(), 3);
    }
    assert_eq!(separated("{\"a\":1}\nany text").len(), 4);
    assert_eq!(separated("{\n  \"a\": 1\n}\n").len(), 3);
}

#[test]
fn a_panic_that_a_handler_of_go_recovered_is_an_exception() {
    let dump = "goroutine 7 [running]:\nmain.serve.func1()\n\t/app/main.go:9 +0xbe";
    let frames = "panic({0x6a, 0x7b})\n\t/go/src/runtime/panic.go:860 +0x13a\nmain.pay()\n\t/app/main.go:4 +0x1d";
    for header in [
        "2027/01/15 07:59:00 http: panic serving 10.0.0.7:51234",
        "http2: panic serving [::1]:80",
        "recovered from panic",
    ] {
        let body = format!("{header}: runtime error: no card\n{dump}\n{frames}");
        check(&body, &format!("error type=panic message=runtime error: no card stacktrace={body}"));
        let joined = separated(&format!("07:59:00 INFO served\n{body}"));
        assert!(shown(&joined, 2).contains("type=panic message=runtime error: no card"), "{joined:?}");
    }
    check(&format!("still running\n{dump}"), "");
}
