//! Copies, shared ids, wrong clocks, long jobs and messages: the native API, the journey and Jaeger's APIs agree.

use super::harness::{Harness, JSON, post};
use basics::Clock;
use serde_json::{Value, json};
use service::SystemClock;
use std::ops::Range;

pub(super) const SERVER: u8 = 2;
pub(super) const CLIENT: u8 = 3;

/// Sends spans whose times are milliseconds after `base`, a whole second ten minutes ago.
pub(super) struct Sender {
    pub(super) collector: Harness,
    pub(super) base_seconds: i64,
}

pub(super) fn trace_id(number: u32) -> String {
    format!("{number:032x}")
}

impl Sender {
    pub(super) fn start() -> Sender {
        Sender { collector: Harness::start(), base_seconds: SystemClock::new().now().0 / 1_000_000_000 - 600 }
    }

    /// A span in OTLP's JSON, named after its service; parent 0 is none.
    pub(super) fn span(&self, service: &str, kind: u8, ids: (u32, u8, u8), start: i64, millis: i64) -> Value {
        let (trace, id, parent) = ids;
        let time = |millis: i64| ((self.base_seconds * 1_000 + millis) * 1_000_000).to_string();
        json!({
            "service": service, "name": service, "kind": kind, "traceId": trace_id(trace), "spanId": format!("{id:016x}"),
            "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
            "startTimeUnixNano": time(start), "endTimeUnixNano": time(start + millis),
        })
    }

    pub(super) async fn send(&self, spans: &[Value]) {
        let of_service = |span: &Value| {
            let resource = [("service.name", &span["service"]), ("region", &json!("eu"))];
            let resource = resource.map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } }));
            json!({ "resource": { "attributes": resource }, "scopeSpans": [{ "scope": span["scope"], "spans": [span] }] })
        };
        let body = json!({ "resourceSpans": spans.iter().map(of_service).collect::<Value>() }).to_string();
        assert_eq!(self.collector.otlp(post("/v1/traces", &[("content-type", JSON)], body)).await.status, 200);
        self.collector.wait_for_spans().await;
    }

    pub(super) async fn get(&self, target: &str) -> Value {
        let (status, response) = self.collector.get(target).await;
        assert_eq!(status, 200, "{target}: {response}");
        response
    }

    /// Checks with the spans in memory, then in parts.
    pub(super) async fn check(&self, check: impl AsyncFn()) {
        check().await;
        self.collector.seal_spans();
        check().await;
    }
}

/// A member of each item of a list.
pub(super) fn each(list: &Value, pointer: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_api_shows_copies_once_and_a_shared_id_as_two_spans() {
    let sender = Sender::start();
    let call = sender.span("shop", CLIENT, (1, 1, 0), 0, 90);
    let response = sender.span("pay", SERVER, (1, 1, 0), 5, 80);
    sender.send(&[call, response.clone()]).await;
    sender.send(&[response, sender.span("pay", CLIENT, (1, 2, 1), 10, 20)]).await;
    let id = trace_id(1);
    let check = async || {
        let native = sender.get(&format!("/api/v1/traces/{id}")).await;
        let ids = each(&native["spans"], "/span_id");
        assert_eq!(each(&native["spans"], "/parent_span_id"), json!([null, ids[0], ids[1]]));
        assert!(ids[0] != ids[1] && native["spans"][1]["attributes"]["outrigger.sent_span_id"] == ids[0], "{native}");
        assert_eq!(sender.get("/api/v1/traces/search").await["traces"][0]["spans"], 3);
        assert_eq!(each(&sender.get(&format!("/api/traces/{id}")).await["data"][0]["spans"], "/spanID"), ids);
        let journey = sender.get(&format!("/api/v1/traces/{id}/journey")).await;
        let steps = &journey["traces"][0]["steps"];
        assert_eq!(
            ["/name", "/depth", "/times"].map(|key| each(steps, key)),
            [json!(["shop", "pay"]), json!([0, 1]), json!([1, 1])]
        );
        assert_eq!(each(&sender.get("/tempo/api/search").await["traces"][0]["spanSets"][0]["spans"], "/spanID"), ids);
    };
    sender.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_api_names_a_wrong_clock_and_keeps_the_times() {
    const WARNING: &str = "the clock of stock is 5 s behind";
    let sender = Sender::start();
    let spans = [sender.span("stock", SERVER, (1, 2, 1), -4_980, 160), sender.span("shop", SERVER, (1, 1, 0), 0, 200)];
    sender.send(&spans).await;
    let id = trace_id(1);
    let check = async || {
        let native = sender.get(&format!("/api/v1/traces/{id}")).await;
        let skews = json!([{ "service": "stock", "offset_nano": -5_000_000_000i64, "message": WARNING }]);
        assert_eq!(each(&native["spans"], "/time_unix_nano"), each(&json!(spans), "/startTimeUnixNano"));
        let listed = sender.get("/api/v1/traces/search").await;
        let journey = sender.get(&format!("/api/v1/traces/{id}/journey")).await;
        for trace in [&native["trace"], &listed["traces"][0], &journey["traces"][0]] {
            assert_eq!((&trace["clock_skews"], &trace["duration_nano"]), (&skews, &json!(200_000_000)));
        }
        assert_eq!(each(&journey["traces"][0]["steps"], "/share"), json!([0.2, 0.8]));
        let jaeger = &sender.get(&format!("/api/traces/{id}")).await["data"][0];
        assert_eq!(
            (&jaeger["warnings"], each(&jaeger["spans"], "/warnings")),
            (&json!([WARNING]), json!([null, [WARNING]]))
        );
        for path in ["/api/v3/traces", "/tempo/api/traces"] {
            assert!(sender.get(&format!("{path}/{id}")).await.to_string().contains(WARNING), "{path}");
        }
    };
    sender.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_job_that_just_ended_is_found_and_its_message_is_a_dependency() {
    let sender = Sender::start();
    let mut send = sender.span("order", 4, (1, 1, 0), -7_201_000, 5);
    let mut job = sender.span("bill", 5, (2, 1, 0), -7_200_000, 7_200_000);
    send["attributes"] = json!([{ "key": "messaging.system", "value": { "stringValue": "kafka" } }]);
    job["links"] = json!([{ "traceId": trace_id(1), "spanId": send["spanId"] }]);
    job["traceState"] = json!("ot=th:c");
    sender.send(&[send, job]).await;
    let found = json!([trace_id(2)]);
    let since = sender.base_seconds - 300;
    sender
        .check(async || {
            assert_eq!(each(&sender.get("/api/v1/traces/search?since=1h").await["traces"], "/trace_id"), found);
            assert_eq!(each(&sender.get(&format!("/api/traces?start={since}000000")).await["data"], "/traceID"), found);
            assert_eq!(
                each(&sender.get(&format!("/tempo/api/search?start={since}")).await["traces"], "/traceID"),
                found
            );
            assert_eq!(
                each(&sender.get("/api/v1/services/bill/operations?since=1h").await["operations"], "/requests"),
                json!([4])
            );
            let calls = sender.get("/api/dependencies").await;
            assert_eq!(calls["data"], json!([{ "parent": "order", "child": "bill", "callCount": 4, "source": "" }]));
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_span_that_comes_again_in_another_request_is_stored_once_unless_it_has_changed() {
    let sender = Sender::start();
    let root = sender.span("shop", SERVER, (1, 1, 0), 0, 90);
    let call = sender.span("shop", CLIENT, (1, 2, 1), 1, 80);
    let callee = sender.span("pay", SERVER, (1, 3, 2), 5, 70);
    sender.send(&[root.clone(), call.clone()]).await;
    sender.send(&[call.clone(), callee.clone(), root]).await;
    sender.send(&[callee]).await;
    sender
        .check(async || {
            assert_eq!(each(&sender.get("/api/v1/services").await["services"], "/requests"), json!([1, 1]));
            assert_eq!(sender.get("/api/dependencies").await["data"][0]["callCount"], 1);
            assert_eq!(sender.get("/api/v1/spans/query?q=*%20%7C%20stats%20count()").await["rows"], json!([[3]]));
        })
        .await;
    let mut changed = call.clone();
    changed["attributes"] = json!([{ "key": "late", "value": { "boolValue": true } }]);
    sender.send(&[call, changed]).await;
    assert_eq!(sender.get("/api/v1/spans/search?q=late:true").await["records"].as_array().unwrap().len(), 1);
    let account = sender.collector.components.spans.ingest.ledger().view().into_values().next().unwrap();
    assert_eq!((account.received, account.stored, account.dropped["duplicate"]), (8, 4, 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_span_that_comes_again_with_its_attributes_in_another_order_counts_once() {
    let sender = Sender::start();
    let attribute = |key: &str, value: &str| json!({ "key": key, "value": { "stringValue": value } });
    let mut attributes = [attribute("a", "1"), attribute("b", "2"), attribute("c", "3")];
    let mut span = sender.span("shop", SERVER, (1, 1, 0), 0, 90);
    for _ in 0..3 {
        attributes.rotate_left(1);
        span["attributes"] = json!(attributes);
        sender.send(&[span.clone()]).await;
    }
    let count = async || sender.get("/api/v1/spans/query?q=*%20%7C%20stats%20count()").await["rows"].clone();
    assert_eq!(count().await, json!([[1]]));
    span["attributes"] = json!([attribute("a", "2"), attribute("b", "1"), attribute("c", "3")]);
    sender.send(&[span]).await;
    assert_eq!(count().await, json!([[2]]), "these values differ");
}

#[tokio::test(flavor = "multi_thread")]
async fn cut_lists_of_traces_say_so() {
    let sender = Sender::start();
    let consumer = |trace: u32, messages: u32| {
        let mut span = sender.span("bill", 5, (trace, 1, 0), 1_000, 10);
        let link = |number| json!({ "traceId": trace_id(number), "spanId": "0000000000000001" });
        span["links"] = (1..=messages).map(link).collect();
        span
    };
    let producers = (1..=12).map(|trace| sender.span("order", 4, (trace, 1, 0), trace.into(), 5));
    sender.send(&producers.chain([consumer(100, 8), consumer(101, 12)]).collect::<Vec<_>>()).await;
    for (trace, shown, has_more) in [(100, 9, false), (101, 11, true)] {
        let journey = sender.get(&format!("/api/v1/traces/{}/journey", trace_id(trace))).await;
        assert_eq!((journey["traces"].as_array().unwrap().len(), &journey["has_more"]), (shown, &json!(has_more)));
    }
    for (limit, has_more) in [(13, true), (14, false)] {
        assert_eq!(sender.get(&format!("/api/v1/traces/search?limit={limit}")).await["has_more"], has_more);
    }
    for (limit, jobs) in [(1, 2), (2, 1)] {
        let names = sender.get(&format!("/tempo/api/search/tag/name/values?limit={limit}")).await;
        assert_eq!(names["metrics"], json!({ "completedJobs": 1, "totalJobs": jobs }));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_searches_of_tempo_and_jaeger_say_that_they_ended_at_their_limit() {
    let sender = Sender::start();
    sender.send(&Vec::from_iter((1..=30).map(|trace| sender.span("shop", SERVER, (trace, 1, 0), 0, 5)))).await;
    for (limit, is_cut) in [(5, true), (29, true), (30, false)] {
        let tempo = sender.get(&format!("/tempo/api/search?limit={limit}")).await;
        assert_eq!(tempo["traces"].as_array().unwrap().len(), limit);
        assert_eq!(tempo["metrics"], json!({ "completedJobs": 1, "totalJobs": 1 + u8::from(is_cut) }));
        let jaeger = sender.get(&format!("/api/traces?limit={limit}")).await;
        assert_eq!((&jaeger["total"], &jaeger["errors"]), (&json!(limit), &Value::Null));
        let newer = sender.get(&format!("/api/v3/traces?query.search_depth={limit}")).await;
        for warning in [&jaeger["warnings"][0], &newer["warnings"][0]] {
            assert_eq!(warning.as_str().is_some_and(|text| text.contains("more traces match")), is_cut, "{limit}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_comparison_and_a_statement_say_how_long_their_cut_lists_are() {
    let sender = Sender::start();
    let statement = json!([{ "key": "db.statement", "value": { "stringValue": "SELECT 1" } }]);
    let mut spans = Vec::new();
    for trace in 1..=40 {
        let millis = if trace <= 10 { 900 } else { 20 };
        spans.push(sender.span("shop", SERVER, (trace, 1, 0), 0, 21 * millis / 2));
        for step in 2..22 {
            let start = i64::from(step - 2) * millis / 2;
            spans.push(sender.span(&format!("step{step}"), SERVER, (trace, step, 1), start, millis / 2));
        }
    }
    for step in 2..22 {
        let mut query =
            sender.span(&format!("step{step}"), CLIENT, (40, 100 + step, step), i64::from(step - 2) * 10, 1);
        query["attributes"] = statement.clone();
        spans.push(query);
    }
    sender.send(&spans).await;
    let compared = sender.get("/api/v1/spans/compare?slowest=true").await;
    let length = |list: &Value| list.as_array().unwrap().len();
    assert_eq!((length(&compared["slow_operations"]), &compared["totals"]["slow_operations"]), (6, &json!(21)));
    assert_eq!((length(&compared["traces"]["steps"]), &compared["traces"]["totals"]["steps"]), (16, &json!(21)));
    let statement = &sender.get("/api/v1/statements").await["statements"][0];
    assert_eq!((length(&statement["callers"]), &statement["has_more_callers"]), (10, &json!(true)));
}

#[tokio::test(flavor = "multi_thread")]
async fn too_many_operations_and_span_sets_are_reported() {
    let sender = Sender::start();
    let span = |number: u32| {
        let mut span = sender.span("shop", SERVER, (1 + number / 200, 1 + (number % 200).to_le_bytes()[0], 0), 0, 5);
        span["name"] = json!(format!("GET /orders/{number}"));
        span
    };
    for (numbers, are_too_many) in [(0..100, false), (100..1_001, true)] {
        sender.send(&Vec::from_iter(numbers.map(span))).await;
        assert_eq!(sender.get("/api/v1/spans/compare?slowest=true").await["has_more_operations"], are_too_many);
        let by_name = sender.get("/tempo/api/search?q=%7B%7D%7Cby(name)").await;
        assert_eq!(by_name["metrics"]["totalJobs"], 1 + u8::from(are_too_many));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_outside_requests_counts_once_if_an_orm_and_its_driver_report_it() {
    let sender = Sender::start();
    let query = |service: &str, scope: &str, trace: u32, times: Range<i64>| {
        let mut span = sender.span(service, CLIENT, (trace, 1, 0), times.start, times.end - times.start);
        span["scope"] = json!({ "name": scope });
        span["attributes"] = json!([{ "key": "db.statement", "value": { "stringValue": "SELECT 1" } }]);
        span
    };
    let spans = [
        // Two threads at the same time.
        query("job", "orm", 1, 0..50),
        query("job", "orm", 2, 1..30),
        query("job", "driver", 3, 2..49),
        query("job", "driver", 4, 3..29),
        // A third that uses the driver alone, a later call, and another service.
        query("job", "driver", 5, 4..20),
        query("job", "driver", 6, 60..70),
        query("mail", "orm", 7, 59..71),
    ];
    sender.send(&spans).await;
    let statement = &sender.get("/api/v1/statements").await["statements"][0];
    assert_eq!(each(&statement["services"], "/calls"), json!([4, 1]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_two_requests_report_counts_once_also_after_a_replay_and_a_retry_in_another_batch() {
    let sender = Sender::start();
    let statement = |library: &str, ids, start, millis| {
        let mut span = sender.span("shop", CLIENT, ids, start, millis);
        span["scope"] = json!({ "name": library });
        span["attributes"] = json!([{ "key": "db.system", "value": { "stringValue": "postgresql" } }]);
        span
    };
    let driver = statement("driver", (1, 3, 2), 2, 5);
    let orm = statement("orm", (1, 2, 1), 1, 7);
    let request = sender.span("shop", SERVER, (1, 1, 0), 0, 10);
    sender.send(std::slice::from_ref(&driver)).await;
    sender.send(&[request.clone(), orm.clone()]).await;
    sender.send(&[driver, orm, request]).await;
    let replayed = Sender { collector: Harness::open(sender.collector.setup().copied()), ..sender };
    replayed.collector.wait_for_spans().await;
    for sender in [&sender, &replayed] {
        let trace = sender.get(&format!("/api/v1/traces/{}", trace_id(1))).await;
        assert_eq!(each(&trace["spans"], "/uncounted"), json!([null, "duplicate", null]), "{trace}");
        let graph = sender.get("/api/v1/services/graph?since=1h").await;
        assert_eq!(each(&graph["edges"], "/requests"), json!([1]), "{graph}");
    }
}
