//! What Outrigger reads from a line splits no series or stream of Loki's API.

use super::harness::{JSON, encoded, post};
use super::traces_as_sent::{Sender, each, trace_id};
use serde_json::{Value, json};

/// Four JSON lines of the stream `{app="a"}`, with three levels and four traces. One has an exception.
async fn pushed(metadata: impl Fn(&str) -> Value) -> Sender {
    let sender = Sender::start();
    let values: Value = (1..)
        .zip(["info", "warn", "error", "info"])
        .map(|(number, level)| {
            let mut line = json!({ "level": level, "msg": "paid", "trace_id": trace_id(0xabc0 + number) });
            if level == "error" {
                line["err"] =
                    json!({ "type": "Error", "message": "no", "stack": "Error: no\n    at pay (/app/a.js:1:2)" });
            }
            json!([format!("{}00000000{number}", sender.base_seconds), line.to_string(), metadata(level)])
        })
        .collect();
    let body = json!({ "streams": [{ "stream": { "app": "a" }, "values": values }] }).to_string();
    let response = sender.collector.otlp(post("/loki/api/v1/push", &[("content-type", JSON)], body)).await;
    assert_eq!(response.status, 204);
    sender.collector.wait_until_stored().await;
    sender
}

async fn counts(sender: &Sender, query: &str) -> Value {
    each(&sender.get(&format!("/loki/api/v1/query?query={}", encoded(query))).await["data"]["result"], "/value/1")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_derived_label_splits_a_series_only_if_the_query_names_it() {
    let sender = pushed(|_| json!({})).await;
    for (query, wanted) in [
        (r#"count_over_time({app="a"} | drop detected_level [1h]) > 3"#, json!(["4"])),
        (r#"count_over_time({app="a"} [1h])"#, json!(["4"])),
        (r#"sum without (app) (count_over_time({app="a"} [1h]))"#, json!(["4"])),
        (r#"count_over_time({app="a"} | json trace_id, msg | drop trace_id [1h])"#, json!(["4"])),
        (r#"count_over_time({app="a"} | json trace_id [1h])"#, json!(["1", "1", "1", "1"])),
        (r#"max by (detected_level) (count_over_time({app="a"} [1h]))"#, json!(["1", "2", "1"])),
        (r#"sum by (severity_number) (count_over_time({app="a"} [1h]))"#, json!(["1", "1", "2"])),
    ] {
        assert_eq!(counts(&sender, query).await, wanted, "{query}");
    }
    let query = encoded(r#"{app="a"} | drop detected_level"#);
    let streams = &sender.get(&format!("/loki/api/v1/query_range?query={query}")).await["data"]["result"];
    assert_eq!(streams.as_array().unwrap().len(), 1, "{streams}");
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_that_was_sent_splits_a_series() {
    let sender = pushed(|level| json!({ "severity_text": level })).await;
    assert_eq!(counts(&sender, r#"count_over_time({app="a"} [1h])"#).await, json!(["1", "2", "1"]));
}
