//! One tenant takes all the memory that it can get, and another one is served all the same.

use super::harness::{Harness, JSON, PROTOBUF, caller, encoded, encoded_request, post, record};
use basics::MIB;
use bytes::Bytes;
use http::Request;
use http_body::{Body, Frame};
use serde_json::json;
use service::Caller;
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

const FORM: &str = "application/x-www-form-urlencoded";

fn greedy() -> Caller {
    Caller { tenant: "greedy".parse().unwrap(), ..caller() }
}

/// A body of which some bytes come, and never the end.
struct UnfinishedBody(Option<Bytes>);

impl Body for UnfinishedBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.take().map_or(Poll::Pending, |bytes| Poll::Ready(Some(Ok(Frame::data(bytes)))))
    }
}

fn unfinished(path: &str, content_type: &str, bytes: usize) -> Request<UnfinishedBody> {
    let request = Request::post(path).header("content-type", content_type).extension(greedy());
    request.body(UnfinishedBody(Some(vec![b' '; bytes].into()))).unwrap()
}

/// Runs a request until it waits.
fn begun<F: Future>(request: F) -> Pin<Box<F>> {
    let mut request = Box::pin(request);
    assert!(request.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    request
}

async fn send_series(collector: &Harness, sender: Caller, name: &str, count: usize) -> u16 {
    let point = |id| {
        let value = json!({ "stringValue": format!("{name}{id:01000}") });
        json!({ "asInt": "1", "attributes": [{ "key": "id", "value": value }] })
    };
    let metrics = json!([{ "name": name, "gauge": { "dataPoints": (0..count).map(point).collect::<Vec<_>>() } }]);
    let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] }).to_string();
    let response = collector.otlp_as(Some(sender), post("/v1/metrics", &[("content-type", JSON)], body)).await;
    collector.wait_until_stored().await;
    response.status.as_u16()
}

#[tokio::test(flavor = "multi_thread")]
async fn telemetry_that_one_tenant_never_finishes_leaves_memory_for_others() {
    let collector = Harness::with_memory(32 * MIB);
    assert_eq!(send_series(&collector, greedy(), "known", 1).await, 200);
    let sizes = [1 << 20, 1 << 15, 1 << 10, 1 << 5].into_iter().flat_map(|bytes| [bytes; 32]);
    let _held: Vec<_> =
        sizes.map(|bytes| begun(collector.components.otlp.handle(unfinished("/v1/logs", JSON, bytes)))).collect();
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], encoded_request(vec![record("hello")])).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinished_queries_and_unread_responses_are_charged() {
    let collector = Harness::start();
    let mut held = Vec::new();
    for (path, content_type) in [("/api/v1/query", FORM), ("/api/v1/logs/query", JSON), ("/api/v1/views", JSON)] {
        let before = collector.used_memory_in_all();
        held.push(begun(collector.components.api.handle(unfinished(path, content_type, 50_000))));
        assert_eq!(collector.used_memory_in_all(), before + 50_000, "{path}");
    }
    let mut unread = Vec::new();
    for path in ["/api/v1/views", "/api/v1/ingest", "/api/v1/ingest/refused"] {
        let before = collector.used_memory_in_all();
        unread.push(collector.get_unread(path).await);
        assert!(collector.used_memory_in_all() > before, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn forms_marks_and_error_messages_have_limits() {
    let collector = Harness::start();
    let ask = |form: String| collector.post_as(caller(), "/api/v1/query", FORM, form);
    assert_eq!(
        ask(format!("query=1{}", "&a".repeat(5_000))).await.1["error"],
        "a request can have at most 1000 parameters"
    );
    let (_, refused) = ask(format!("query=1&time={}", "x".repeat(100_000))).await;
    assert!(refused["error"].as_str().unwrap().len() < 3_000);
    let mark = json!({ "text": "x".repeat(100_000) }).to_string();
    assert_eq!(collector.otlp(post("/api/v1/marks", &[("content-type", JSON)], mark)).await.status, 413);
}

#[tokio::test(flavor = "multi_thread")]
async fn regular_expressions_of_searches_are_charged() {
    let collector = Harness::with_memory(32 * MIB);
    let large = r"/\w{8}/ ".repeat(8);
    let parsing = format!("*{}", r" | parse regex /(?P<a>\w{8})/".repeat(8));
    for (route, text) in [("search", &large), ("histogram", &large), ("tail", &large), ("query", &parsing)] {
        let response = collector.get_unread(&format!("/api/v1/logs/{route}?q={}", encoded(text))).await;
        assert_eq!(response.status(), 503, "{route}");
    }
    assert_eq!(collector.get(&format!("/api/v1/logs/search?q={}", encoded(r"/\w+ \d+/"))).await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn exemplars_are_charged_and_only_those_of_the_metric_that_is_requested() {
    let collector = Harness::with_memory(32 * MIB);
    let exemplar = |value| json!({ "asInt": value, "traceId": "a".repeat(32), "spanId": "b".repeat(16) });
    let point = |id: u32| {
        let label = |key: u32| json!({ "key": format!("k{key}"), "value": { "stringValue": format!("{id:02000}") } });
        json!({
            "count": 61, "bucketCounts": vec![1; 61], "explicitBounds": (0..60).collect::<Vec<_>>(),
            "exemplars": (0..60).map(exemplar).collect::<Vec<_>>(), "attributes": (0..10).map(label).collect::<Vec<_>>(),
        })
    };
    let histogram = json!({ "aggregationTemporality": 2, "dataPoints": (0..6).map(point).collect::<Vec<_>>() });
    let metrics = json!([{ "name": "wide", "histogram": histogram }]);
    let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] }).to_string();
    assert_eq!(collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body)).await.status, 200);
    collector.wait_until_stored().await;
    for (query, status) in [("wide_bucket", 503), ("wide_bucket{k0=`none`}", 200), ("other", 200)] {
        let path = format!("/api/v1/query_exemplars?start=0&end=4000000000&query={}", encoded(query));
        assert_eq!(collector.get(&path).await.0, status, "{query}");
    }
}

mod suite_proofs {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn series_of_one_tenant_leave_memory_for_requests_and_for_series_of_others() {
        let collector = Harness::with_memory(32 * MIB);
        for round in 0..30 {
            assert_eq!(send_series(&collector, greedy(), &format!("many{round}"), 500).await, 200, "round {round}");
        }
        assert!(collector.used_memory() < 18 * MIB, "{} of 24 MiB", collector.used_memory() / MIB);
        assert_eq!(send_series(&collector, caller(), "few", 20).await, 200);
        let (_, response) = collector.get("/api/v1/query?query=count(few)").await;
        assert_eq!(response["data"]["result"][0]["value"][1], "20", "{response}");
    }
}
