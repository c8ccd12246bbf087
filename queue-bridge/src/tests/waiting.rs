//! Pulls that wait: woken by a publish, by a lease that ends, and by a stop.

use super::harness::Harness;
use crate::limits::WAIT_MAX;
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually};

fn pull(address: std::net::SocketAddr, body: &Value) -> Vec<Value> {
    let path = "/api/v1/queue/topics/orders/subscriptions/billing/pull";
    let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
    let response = connection.request("POST", path, &[], body.to_string().as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
    response.json().unwrap()["messages"].as_array().unwrap().clone()
}

#[track_caller]
fn until_pulls_wait(bridge: &Harness, count: u64) {
    eventually("the pulls wait", || bridge.metric("outrigger_queue_waiting_pulls") == Some(count));
}

#[test]
fn a_pull_that_waits_gets_a_message_as_soon_as_it_is_published() {
    let bridge = Harness::new();
    bridge.publish(&[], "first");
    bridge.pull(json!({}));
    let address = bridge.address;
    let begun = Instant::now();
    let waiting = std::thread::spawn(move || pull(address, &json!({ "wait_ms": 30_000 })));
    until_pulls_wait(&bridge, 1);
    bridge.publish(&[], "second");
    assert_eq!(waiting.join().unwrap()[0]["data"], "second");
    assert!(begun.elapsed() < WAIT_MAX, "it was woken, not timed out");
}

#[test]
fn each_of_many_waiting_pulls_gets_one_message_of_a_batch() {
    let bridge = Harness::new();
    bridge.publish(&[], "first");
    bridge.pull(json!({}));
    let address = bridge.address;
    let begun = Instant::now();
    let pull_body = json!({ "wait_ms": 30_000, "max_messages": 1 });
    let waiting: Vec<_> = (0..40)
        .map(|_| {
            let pull_body = pull_body.clone();
            std::thread::spawn(move || pull(address, &pull_body).len())
        })
        .collect();
    until_pulls_wait(&bridge, 40);
    let messages: Vec<Value> = (0..40).map(|number| json!({ "data": number })).collect();
    let body = json!({ "messages": messages }).to_string();
    bridge.request("POST", "/api/v1/queue/topics/orders/messages/batch", &[], body.as_bytes());
    let got: usize = waiting.into_iter().map(|waiting| waiting.join().unwrap()).sum();
    assert_eq!(got, 40);
    assert!(begun.elapsed() < WAIT_MAX, "nobody waited to the end");
}

#[test]
fn a_pull_that_waits_gets_a_message_whose_lease_ends() {
    let bridge = Harness::new();
    bridge.publish(&[], "a");
    let begun = Instant::now();
    bridge.pull(json!({ "lease_ms": 300 }));
    let again = bridge.pull(json!({ "wait_ms": 30_000 }));
    assert_eq!(again[0]["attempt"], 2);
    assert!((Duration::from_millis(200)..WAIT_MAX).contains(&begun.elapsed()));
}

#[test]
fn a_stop_completes_waiting_pulls() {
    let mut bridge = Harness::new();
    bridge.publish(&[], "a");
    bridge.pull(json!({}));
    let address = bridge.address;
    let begun = Instant::now();
    let waiting = std::thread::spawn(move || pull(address, &json!({ "wait_ms": 30_000 })));
    until_pulls_wait(&bridge, 1);
    bridge.stop();
    assert!(waiting.join().unwrap().is_empty());
    assert!(begun.elapsed() < WAIT_MAX);
}
