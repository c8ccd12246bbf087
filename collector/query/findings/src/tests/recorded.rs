//! Traces that real instrumentations have sent, repeated with new ids and times. test_data/recorded/README.md describes them.

use super::scene::*;
use super::*;
use basics::Timestamp;
use codecs::otlp::records::{RecordLimits, decode};
use insights::{ServicesRequest, journey, service_graph};
use model::{Filter, Signal, TimeRange};
use record_store::Snapshot;
use serde_json::Value as Json;

/// A request every six seconds for an hour. The last 100 have the fault.
const REQUESTS: i64 = 600;
const HEALTHY: i64 = 500;
const INTERVAL: i64 = 6;

fn read(name: &str) -> Json {
    let path = format!("{}/test_data/recorded/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Calls `change` with each field of each object.
fn for_each_field(json: &mut Json, change: &mut dyn FnMut(&str, &mut Json)) {
    match json {
        Json::Array(items) => {
            for item in items.iter_mut() {
                for_each_field(item, change);
            }
        }
        Json::Object(fields) => {
            for (key, value) in fields.iter_mut() {
                change(key, value);
                for_each_field(value, change);
            }
        }
        _ => {}
    }
}

fn nanos(value: &Json) -> i64 {
    value.as_str().unwrap().parse().unwrap()
}

/// Stores the request that `each` returns for each number.
fn repeated(signal: Signal, each: impl Fn(i64) -> Option<Json>) -> Snapshot {
    let store = RecordStore::new(signal);
    let limits = RecordLimits {
        signal: signal.into(),
        records_max: 100,
        record_bytes_max: 1 << 20,
        attributes_max: 100,
        depth_max: 8,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    };
    for (number, mut json) in (0..REQUESTS).filter_map(|number| Some((number, each(number)?))) {
        let mut first = i64::MAX;
        for_each_field(&mut json, &mut |key, value| {
            first = if key.ends_with("UnixNano") { first.min(nanos(value)) } else { first }
        });
        let start = NOW.0 - (REQUESTS - number) * INTERVAL * SECOND;
        for_each_field(&mut json, &mut |key, value| match key {
            "traceId" => *value = format!("{:032x}", number + 1).into(),
            _ if key.ends_with("UnixNano") => *value = (nanos(value) - first + start).to_string().into(),
            _ => {}
        });
        let mut body = Vec::new();
        codecs::otlp_json::to_protobuf(json.to_string().as_bytes(), &limits, &mut body).unwrap();
        let batch = decode(signal, &body, &[]).unwrap();
        let position = number.cast_unsigned() + 1;
        store.append(vec![NewRecords {
            tenant: TENANT,
            position,
            received: NOW,
            batch,
            ordinals: None,
            reservation: None,
        }]);
    }
    store.snapshot(TENANT)
}

fn scene_with(case: &str, fault: Json) -> Scene {
    let healthy = read(&format!("{case}/healthy.traces"));
    let spans = repeated(Signal::Spans, |number| Some(if number < HEALTHY { &healthy } else { &fault }.clone()));
    Scene::stored(RecordStore::new(Signal::Logs).snapshot(TENANT), spans, REQUESTS * INTERVAL)
}

fn scene(case: &str, fault: &str) -> Scene {
    scene_with(case, read(&format!("{case}/{fault}.traces")))
}

/// A healthy trace, with a change to the export of its worker.
fn with_worker(case: &str, change: impl Fn(&mut Json)) -> Json {
    let mut trace = read(&format!("{case}/healthy.traces"));
    let exports = trace["resourceSpans"].as_array_mut().unwrap().iter_mut();
    for export in exports.filter(|export| export["resource"].to_string().contains("\"worker\"")) {
        change(export);
    }
    trace
}

fn without_worker(case: &str) -> Scene {
    scene_with(case, with_worker(case, |export| export["scopeSpans"] = Json::Array(Vec::new())))
}

fn with_late_worker(case: &str, seconds: i64) -> Scene {
    let delay = |key: &str, value: &mut Json| {
        if key.ends_with("UnixNano") {
            *value = (nanos(value) + seconds * SECOND).to_string().into();
        }
    };
    scene_with(case, with_worker(case, |export| for_each_field(export, &mut { delay })))
}

/// The edges of the graph, each with its calls and errors.
fn edges(scene: &Scene) -> Vec<String> {
    let request = ServicesRequest { filter: Filter::All, range: TimeRange { start: scene.time(0), end: NOW } };
    let edges = service_graph(&scene.spans, &request, &unlimited_guard()).unwrap().edges.into_iter();
    let mut edges: Vec<_> = edges
        .map(|edge| format!("{} > {} {} {}", edge.from, edge.to, edge.stats.requests, edge.stats.errors))
        .collect();
    edges.sort();
    edges
}

/// The step of the last but twentieth request that took the most time.
fn longest_step(scene: &Scene) -> String {
    let spans = matches(&scene.spans, &format!("trace_id={:032x}", REQUESTS - 20), TimeRange::ALL);
    let step = journey(&spans, &[]).into_iter().max_by_key(|step| step.own_nanos).unwrap();
    format!("{} {}: {} x{}", step.kind.name(), step.name, step.work, step.times)
}

#[test]
fn a_handler_that_raises_to_say_not_found_has_not_failed() {
    let scene = scene("grpc-raises", "not-found");
    assert!(matches(&scene.spans, "service=stock status:error", TimeRange::ALL).is_empty());
    assert_eq!(scene.detect().incidents.iter().map(|incident| &*incident.service).collect::<Vec<_>>(), ["stock"]);
}

#[test]
fn a_grpc_server_that_is_down_is_named_by_who_answered_before() {
    let scene = scene("grpc-down", "fault");
    scene.check(
        "stock: _InactiveRpcError: failed to connect to all addresses; last error: UNKNOWN: ipv4:127.0.0.1:24051: \
         Failed to connect to remote host: Connecti… — 100% errors in calls from web",
    );
    assert_eq!(edges(&scene), ["web > stock 600 100"]);
}

#[test]
fn a_new_query_that_always_fails_is_found() {
    scene("java-new-query", "fault").check(
        "web: PSQLException: ERROR: relation \"reviews\" does not exist — 100% errors in calls to postgresql/shop",
    );
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn failures_without_a_status_are_found_at_their_service() {
        scene("spring-handler", "fault").check("web: 100% errors in http get /orders/{id}");
        scene("bullmq-throws", "fault")
            .check("worker: Error: order 13 has no address — 100% errors in process receipts");
        scene("grpc-raises", "fault").check("stock: KeyError: 'desk' — 100% errors in /shop.Stock/Get");
        scene("celery", "fault")
            .check("worker: ValueError: order 13 has no address — 100% errors in run/tasks.send_receipt");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_worker_that_stops_is_found() {
        without_worker("celery").check("worker: no messages from celery handled; 100 sent to it");
        without_worker("bullmq-throws").check("worker: no messages from receipts handled; 100 sent to it");
        without_worker("pika").check("worker: no messages from rabbitmq/orders handled; 100 sent to it");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_worker_that_is_late_is_found_unless_the_delay_was_asked_for() {
        for seconds in [4, 60] {
            let scene = with_late_worker("celery", seconds);
            scene.check("worker: messages in celery wait long for it");
            assert!(longest_step(&scene).starts_with("waiting"), "{}", longest_step(&scene));
        }
        scene("celery", "eta").check_calm();
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_failure_is_followed_through_layers_without_a_status() {
        for fault in ["fault", "down"] {
            let scene = scene("express-pg", fault);
            scene.check("web: 100% errors in calls to postgresql/shop");
            assert_eq!(edges(&scene), ["web > postgresql/shop 600 100"]);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_call_with_several_spans_counts_once() {
        let failing = scene("sqlalchemy", "fault");
        failing.check("web: 100% errors in calls to postgresql/shop");
        assert_eq!(edges(&failing), ["web > postgresql/shop 600 100"]);
        let slow = scene("sqlalchemy", "slow");
        slow.check("web: calls to postgresql/shop slow (p95 797ms, was 1ms)");
        assert_eq!(longest_step(&slow), "database postgresql/shop: select shop x1");
        assert_eq!(edges(&scene("pika", "healthy")), ["rabbitmq/orders > worker 600 0", "web > rabbitmq/orders 600 0"]);
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_names_and_the_exceptions_of_the_java_preview_are_understood() {
        let mut failing = scene("java-preview", "fault");
        let exception = read("java-preview/fault.logs");
        failing.logs = repeated(Signal::Logs, |number| (number >= HEALTHY).then(|| exception.clone()));
        let headlines = failing.headlines().concat();
        assert_eq!(
            headlines[0],
            "web: PSQLException: ERROR: division by zero — 100% errors in calls to postgresql/shop"
        );
        assert!(headlines[1].contains("PSQLException: ERROR: division by zero"), "{headlines:?}");
        let expected = ["rabbitmq/orders > worker 100 0", "web > postgresql/shop 500 0", "web > rabbitmq/orders 100 0"];
        assert_eq!(edges(&scene("java-preview", "rabbit")), expected);
    }
}
