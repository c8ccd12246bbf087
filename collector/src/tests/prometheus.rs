//! The Prometheus query API and remote write.

use super::harness::{Harness, JSON, Setup, caller, post};
use serde_json::{Value, json};
use service::Caller;
use testkit::eventually_async;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

const MINUTE_MS: i64 = 60_000;

pub(super) fn now_ms() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    i64::try_from(since.as_millis()).unwrap()
}

fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2, u8::try_from(bytes.len()).unwrap()], bytes].concat()
}

/// A series with its samples, as remote write has it.
pub(super) fn series(labels: &[(&str, &str)], samples: &[(i64, f64)]) -> Vec<u8> {
    let mut message = Vec::new();
    for (name, value) in labels {
        message.extend(field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat()));
    }
    for (time_ms, value) in samples {
        let mut sample = [&[9][..], &value.to_le_bytes(), &[16]].concat();
        let mut left = time_ms.cast_unsigned();
        while left >= 128 {
            sample.push(left.to_le_bytes()[0] | 128);
            left >>= 7;
        }
        sample.push(left.to_le_bytes()[0]);
        message.extend(field(2, &sample));
    }
    [
        vec![10],
        vec![u8::try_from(message.len() % 128).unwrap() | 128, u8::try_from(message.len() / 128).unwrap()],
        message,
    ]
    .concat()
}

pub(super) async fn write(collector: &Harness, body: &[u8]) -> (u16, String) {
    let packed = snap::raw::Encoder::new().compress_vec(body).unwrap();
    let headers = [("content-type", "application/x-protobuf"), ("content-encoding", "snappy")];
    let response = collector.otlp(post("/api/v1/write", &headers, packed)).await;
    (response.status.as_u16(), String::from_utf8_lossy(&response.body).into_owned())
}

/// The series of a response with their values; waits until there are some.
pub(super) async fn ask(collector: &Harness, query: &str) -> Value {
    eventually_async(&format!("{query} finds something"), async || {
        let (status, response) =
            collector.get(&format!("/api/v1/query?query={}", testkit::http_client::percent_encoded(query))).await;
        assert_eq!(status, 200, "{response}");
        let result = &response["data"]["result"];
        result.as_array().is_some_and(|series| !series.is_empty()).then(|| result.clone())
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn series_that_are_written_here_are_there_after_power_cuts_before_and_after_a_seal() {
    let disk = FaultyDisk::new(12);
    let mut collector = Harness::open(Setup::on(&disk));
    let begin = now_ms() - 30 * MINUTE_MS;
    for round in 0..4 {
        let samples = [(begin + 2 * round * MINUTE_MS, 1.5), (begin + (2 * round + 1) * MINUTE_MS, 2.5)];
        let body = series(&[("__name__", "up"), ("job", "shop")], &samples);
        assert_eq!(write(&collector, &body).await, (204, String::new()));
        // Repeating the request changes nothing.
        assert_eq!(write(&collector, &body).await.0, 204);
        let counted = json!([2 * (round + 1), 4 * (round + 1)]);
        for _ in 0..2 {
            let found = ask(&collector, "{__name__=~\"up\"}[1h]").await;
            let values = found[0]["values"].as_array().unwrap();
            let sum: f64 = values.iter().map(|sample| sample[1].as_str().unwrap().parse::<f64>().unwrap()).sum();
            assert_eq!(json!([values.len(), sum.round()]).to_string().replace(".0", ""), counted.to_string());
            if round % 2 == 1 {
                collector.save_metrics();
            }
            disk.cut_power(UnsyncedFate::Lost);
            let setup = collector.stop();
            disk.start_again();
            collector = Harness::open(setup);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_sample_is_reported_and_costs_no_other() {
    let collector = Harness::start();
    let now = now_ms();
    let body = [
        series(&[("__name__", "up"), ("job", "shop")], &[(now, 1.0), (5, 1.0)]),
        series(&[("job", "shop")], &[(now, 1.0)]),
    ];
    let (status, text) = write(&collector, &body.concat()).await;
    assert_eq!(status, 400);
    assert!(text.contains("1 of 3 points rejected: metric has no name (record 2)"), "{text}");
    assert!(text.contains("older than the retention"), "{text}");
    assert_eq!(ask(&collector, "count(up)").await[0]["value"][1], "1");
    // No sender is answered with a 429, after which Prometheus drops what it has.
    let response = collector.otlp(post("/api/v1/write", &[("content-type", JSON)], "{}")).await;
    assert_eq!(response.status, 415);
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_have_the_frame_that_grafana_reads() {
    let collector = Harness::start();
    let now = now_ms();
    let name = ("__name__", "orders_total");
    let samples: Vec<(i64, f64)> =
        (0..5).map(|minute| (now - (5 - minute) * MINUTE_MS, minute as f64 * 60.0)).collect();
    for job in ["cart", "stock"] {
        assert_eq!(write(&collector, &series(&[name, ("job", job)], &samples)).await.0, 204);
    }
    ask(&collector, "orders_total{job=\"stock\"}").await;
    let get = async |path: &str| {
        let (status, response) = collector.get(path).await;
        (status.as_u16(), response)
    };
    let seconds = (now - MINUTE_MS) / 1_000;
    let (status, response) = get(&format!(
        "/api/v1/query_range?query=sum(rate(orders_total%5B2m%5D))&start={seconds}&end={seconds}&step=15"
    ))
    .await;
    assert_eq!(status, 200, "{response}");
    assert_eq!((&response["status"], &response["data"]["resultType"]), (&json!("success"), &json!("matrix")));
    assert_eq!(response["data"]["result"][0]["metric"], json!({}));
    let listed = [
        ("/api/v1/label/job/values", json!(["cart", "stock"])),
        ("/api/v1/label/__name__/values", json!(["orders_total"])),
        ("/prometheus/api/v1/labels", json!(["__name__", "job"])),
        // Grafana's cache ends its queries at the last full hour.
        (&format!("/api/v1/label/job/values?start=1&end={}", seconds - 3_600), json!(["cart", "stock"])),
        (&format!("/api/v1/label/job/values?start=1&end={}", seconds - 86_400), json!([])),
        ("/api/v1/label/job/values?match%5B%5D=orders_total%7Bjob!%3D%22cart%22%7D", json!(["stock"])),
        ("/api/v1/series?match%5B%5D=%7Bjob%3D%22cart%22%7D", json!([{"__name__": "orders_total", "job": "cart"}])),
        ("/api/v1/rules", json!({"groups": []})),
    ];
    for (path, expected) in listed {
        let (status, response) = get(path).await;
        assert_eq!((status, &response["data"]), (200, &expected), "{path}: {response}");
    }
    let refused = [
        ("/api/v1/query?query=sum(", 400, "bad_data", "invalid parameter \"query\""),
        ("/api/v1/query", 400, "bad_data", "invalid parameter \"query\": missing value"),
        ("/api/v1/query_range?query=up&start=0&end=9999999&step=1", 400, "bad_data", "at most 11000 points"),
        ("/api/v1/query?query=orders_total%2Bon(nothing)orders_total", 422, "execution", ""),
        ("/api/v1/series", 400, "bad_data", "match[]"),
    ];
    for (path, expected, kind, text) in refused {
        let (status, response) = get(path).await;
        assert_eq!((status, &response["errorType"]), (expected, &json!(kind)), "{path}: {response}");
        assert!(response["error"].as_str().unwrap().contains(text), "{path}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_that_never_sent_anything_sees_no_series_of_others() {
    let collector = Harness::start();
    let up = series(&[("__name__", "up"), ("job", "shop")], &[(now_ms(), 1.0)]);
    assert_eq!(write(&collector, &up).await.0, 204);
    ask(&collector, "up").await;
    for path in
        ["/api/v1/query?query=up", "/api/v1/series?match%5B%5D=up", "/api/v1/labels", "/api/v1/label/job/values"]
    {
        let stranger = Caller { tenant: "stranger".parse().unwrap(), ..caller() };
        let (status, response) = collector.get_as(stranger, path).await;
        let found = response["data"].get("result").unwrap_or(&response["data"]);
        assert_eq!((status.as_u16(), found), (200, &json!([])), "{path}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_go_to_disk_where_no_service_sends_any() {
    let collector = Harness::start();
    for _ in 0..2 {
        collector.move_log_of_metrics();
        collector.save_metrics();
    }
}
