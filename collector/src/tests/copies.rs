//! A record with an id is stored once, however its sender cuts the batches.

use super::harness::{Harness, JSON, caller, post};
use super::traces_as_sent::{SERVER, Sender};
use crate::components::RecordComponents;
use basics::Clock;
use serde_json::json;
use service::SystemClock;

/// Sends documents, each as its `_id` and its message.
async fn bulk(collector: &Harness, time: &str, documents: &[(&str, &str)]) {
    let item = |(id, message): &(&str, &str)| {
        let action = if id.is_empty() { json!({ "index": {} }) } else { json!({ "index": { "_id": id } }) };
        format!("{action}\n{}\n", json!({ "@timestamp": time, "message": message }))
    };
    let body: String = documents.iter().map(item).collect();
    let request = post("/elasticsearch/shop/_bulk", &[("content-type", "application/x-ndjson")], body);
    let response = collector.otlp(request).await;
    assert_eq!((response.status.as_u16(), &response.json()["errors"]), (200, &json!(false)));
    collector.wait_until_stored().await;
}

/// Trims the log, as maintenance does after a seal.
fn release(RecordComponents { ingest, store, .. }: &RecordComponents) {
    ingest.consumer().release(wal::Position(store.sealed())).unwrap();
}

async fn counts<const N: usize>(collector: &Harness, words: [&str; N]) -> Vec<usize> {
    let mut counts = Vec::new();
    for word in words {
        counts.push(collector.found(word).await.len());
    }
    counts
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_with_an_id_is_stored_once_also_after_a_seal_and_a_kill() {
    let time = SystemClock::new().now().to_string();
    let collector = Harness::start();
    bulk(&collector, &time, &[("1", "sealed"), ("", "bare")]).await;
    collector.seal_head();
    release(&collector.components.logs);
    bulk(&collector, &time, &[("2", "logged"), ("1", "sealed")]).await;
    let restarted = Harness::open(collector.setup().copied());
    for collector in [&collector, &restarted] {
        bulk(collector, &time, &[("", "bare"), ("1", "sealed"), ("2", "logged"), ("2", "changed"), ("3", "logged")])
            .await;
        assert_eq!(counts(collector, ["sealed", "bare", "logged", "changed"]).await, [1, 2, 2, 1]);
    }
    assert_eq!(collector.account().await["dropped"]["duplicate"], 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_document_can_be_sent_again_and_its_earlier_copy_does_not_return() {
    let time = SystemClock::new().now().to_string();
    let collector = Harness::start();
    bulk(&collector, &time, &[("1", "anna"), ("2", "bob")]).await;
    bulk(&collector, &time, &[("2", "bob"), ("1", "anna")]).await;
    let (status, _) = collector.post_as(caller(), "/api/v1/logs/delete", JSON, json!({ "q": "*" }).to_string()).await;
    assert_eq!(status, 200);
    let restarted = Harness::open(collector.setup().copied());
    for collector in [&collector, &restarted] {
        bulk(collector, &time, &[("1", "anna"), ("1", "anna")]).await;
        assert_eq!(counts(collector, ["anna", "bob"]).await, [1, 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_span_that_is_in_a_part_is_not_stored_again_after_a_restart() {
    let before = Sender::start();
    let first = before.span("shop", SERVER, (1, 1, 0), 0, 90);
    before.send(std::slice::from_ref(&first)).await;
    before.collector.wait_for_spans().await;
    before.collector.seal_spans();
    release(&before.collector.components.spans);
    let after = Sender { collector: Harness::open(before.collector.setup().copied()), ..before };
    after.send(&[after.span("pay", SERVER, (1, 2, 1), 5, 80), first]).await;
    after.collector.wait_for_spans().await;
    let (_, found) = after.collector.get("/api/v1/spans/search?since=1h").await;
    assert_eq!(found["records"].as_array().map(Vec::len), Some(2), "{found}");
}
