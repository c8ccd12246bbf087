//! Valid requests that cost far more than their length.

use super::harness::Harness;
use basics::MIB;
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;

const TOPIC: &str = "/api/v1/queue/topics/orders";

#[track_caller]
fn check(bridge: &Harness, path: &str, headers: &[(&str, &str)], body: &str, wanted: &str) {
    let response = bridge.request("POST", &format!("{TOPIC}/{path}"), headers, body.as_bytes()).text();
    assert!(response.contains(wanted) && response.len() < 2_000, "{response:.2000}");
}

#[test]
fn parsing_ends_at_a_limit_and_not_at_the_end_of_the_request() {
    let bridge = Harness::new();
    // These lists have no end, which a parser that read them whole would complain of.
    check(&bridge, "messages/batch", &[], &format!(r#"{{"messages":[{}"#, "{},".repeat(10_002)), "at most 10000");
    let events = [("content-type", "application/cloudevents-batch+json")];
    check(&bridge, "messages", &events, &format!("[{}", "{},".repeat(10_002)), "at most 10000");
    let receipts = format!("[{}", r#"{"receipt":"1-1-1","action":"ack"},"#.repeat(10_002));
    check(&bridge, "subscriptions/billing/settle", &[], &receipts, "at most 10000");
    check(&bridge, "subscriptions/billing/pull", &[], &" ".repeat(170_000), "too_large");
    check(&bridge, "messages/batch", &[], &json!({ "x".repeat(100_000): 1 }).to_string(), "unknown field");
}

#[test]
fn headers_that_are_copied_into_each_message_of_a_batch_are_charged() {
    let bridge = Harness::new();
    let _others =
        bridge.budget.try_reserve(bridge.budget.limit_bytes() - bridge.budget.used_bytes() - 8 * MIB).unwrap();
    let batch = json!({ "messages": vec![json!({}); 2_000] }).to_string();
    check(&bridge, "messages/batch", &[("baggage", &"x".repeat(3_000))], &batch, "memory budget");
}

#[test]
fn readers_that_do_not_read_are_charged_and_then_refused() {
    let bridge = Harness::new();
    assert_eq!(bridge.publish(&[], &"x".repeat(12 << 20)).status, 201);
    let _others =
        bridge.budget.try_reserve(bridge.budget.limit_bytes() - bridge.budget.used_bytes() - 30 * MIB).unwrap();
    let mut slow = TcpStream::connect(bridge.address).unwrap();
    slow.set_read_timeout(Some(testkit::DEADLINE)).unwrap();
    write!(slow, "GET {TOPIC}/messages HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
    let mut status = [0; 12];
    slow.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
    assert_eq!(bridge.request("GET", &format!("{TOPIC}/messages"), &[], &[]).status, 503);
    assert_eq!(bridge.publish(&[], "small").status, 201);
}
