//! A store that is behind slows its senders, and turns them away before memory is full.

use super::harness::{Harness, PROTOBUF, Setup, encoded_request, record};
use maintenance::SealPolicy;
use serde_json::json;
use std::time::Duration;

/// Smaller than any head with a record in it.
const SMALL: u64 = 1;

async fn send(collector: &Harness, body: &str) -> super::harness::TestResponse {
    collector.post(&[("content-type", PROTOBUF)], encoded_request(vec![record(body)])).await
}

/// A collector whose first head waits to be sealed, and whose next one is full.
async fn behind() -> Harness {
    let sealing = SealPolicy { head_bytes: SMALL, ..SealPolicy::default() };
    let collector = Harness::open(Setup { sealing, ..Setup::default() });
    assert_eq!(send(&collector, "first").await.status, 200);
    collector.wait_until_stored().await;
    assert_eq!(send(&collector, "a full head alone holds nobody back").await.status, 200);
    collector.wait_until_stored().await;
    collector.freeze();
    assert_eq!(send(&collector, "nor does one that is being sealed").await.status, 200);
    collector.wait_until_stored().await;
    collector
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sender_waits_while_one_head_is_sealed_and_the_next_is_full() {
    let collector = behind().await;
    let sealed_later = async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        collector.seal();
    };
    let (response, ()) = tokio::join!(send(&collector, "waited"), sealed_later);
    assert_eq!(response.status, 200);
    assert_eq!(collector.found("waited").await, ["waited"]);
    assert_eq!(collector.account().await["refused"], json!({}));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sender_that_waited_in_vain_is_turned_away_with_a_hint_and_counted() {
    let collector = behind().await;
    let response = send(&collector, "too much").await;
    assert_eq!(response.status, 503);
    assert!(response.headers["retry-after"].to_str().unwrap().parse::<u64>().unwrap() >= 1);
    let response = collector.export(&encoded_request(vec![record("too much")]), None).await;
    assert_eq!(response.headers["grpc-status"], "14");
    assert!(response.headers.contains_key("grpc-status-details-bin"), "a hint when to come back");
    assert_eq!(collector.account().await["refused"]["store_busy"]["requests"], 2);
    collector.seal();
    assert_eq!(send(&collector, "room again").await.status, 200);
    assert_eq!(collector.found("much").await, Vec::<String>::new());
}
