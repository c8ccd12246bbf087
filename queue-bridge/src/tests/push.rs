//! Webhooks: what they are sent, and what becomes of a message by their response.

use super::harness::Harness;
use crate::QueueBridgeConfig;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;
use testkit::{DEADLINE, eventually, reserve_address};

/// A request as a webhook gets it: its header lines, lower case before the colon, and its body.
#[derive(Debug)]
struct ReceivedRequest {
    head: Vec<String>,
    body: Vec<u8>,
}

impl ReceivedRequest {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

/// A service that serves the next of these responses to each request, and the last of them from then on.
fn service(responses: &'static [&'static str]) -> (SocketAddr, Receiver<ReceivedRequest>) {
    let mut rest = responses.iter();
    service_with(move |_| rest.next().or(responses.last()).unwrap())
}

/// A service that responds to each request as `response` says.
fn service_with(
    mut response: impl FnMut(&ReceivedRequest) -> &'static str + Send + 'static,
) -> (SocketAddr, Receiver<ReceivedRequest>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, receiver) = sync_channel(10_000);
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            if respond_once(stream.unwrap(), &mut response, &sender).is_none() {
                return;
            }
        }
    });
    (address, receiver)
}

fn respond_once(
    stream: TcpStream,
    response: &mut dyn FnMut(&ReceivedRequest) -> &'static str,
    sender: &SyncSender<ReceivedRequest>,
) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let mut head = Vec::new();
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).ok()?;
        if line.trim().is_empty() {
            break;
        }
        let (name, rest) = line.trim_end().split_once(':').unwrap_or((line.trim_end(), ""));
        head.push(format!("{}:{rest}", name.to_ascii_lowercase()));
    }
    let mut received = ReceivedRequest { head, body: Vec::new() };
    let length = received.header("content-length").and_then(|text| text.parse().ok()).unwrap_or(0);
    received.body = vec![0; length];
    reader.read_exact(&mut received.body).ok()?;
    let response = response(&received);
    let written = reader.get_mut().write_all(format!("HTTP/1.1 {response}\r\nconnection: close\r\n\r\n").as_bytes());
    basics::ignore_error(written, "the bridge has gone");
    sender.send(received).ok()
}

fn bridge(allow_private: bool) -> Harness {
    let mut config = QueueBridgeConfig::default();
    config.webhooks.allow_private = allow_private;
    Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, config)
}

fn subscribe(bridge: &Harness, settings: &Value) -> u16 {
    let path = "/api/v1/queue/topics/orders/subscriptions/billing";
    bridge.request("PUT", path, &[], settings.to_string().as_bytes()).status
}

#[track_caller]
fn wait_for(bridge: &Harness, wanted: impl Fn(&Value) -> bool) -> Value {
    eventually("the subscription is as wanted", || {
        let view = bridge.call("", Value::Null);
        if wanted(&view) { Ok(view) } else { Err(view) }
    })
}

#[test]
fn a_webhook_gets_each_message_as_an_event_with_its_trace() {
    let bridge = bridge(true);
    let (address, received) = service(&["204 No Content"]);
    let trace = ("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
    bridge.publish(&[("content-type", "application/json"), trace, ("outrigger-header-region", "eu")], r#"{"a":1}"#);
    let push = json!({ "url": format!("http://{address}/take"), "authorization": "Bearer secret" });
    assert_eq!(subscribe(&bridge, &json!({ "push": push })), 200);
    let got = received.recv_timeout(DEADLINE).unwrap();
    assert_eq!(got.head[0], "post /take http/1.1:");
    for (name, wanted) in [
        (trace.0, trace.1),
        ("content-type", "application/json"),
        ("ce-specversion", "1.0"),
        ("ce-source", "/topics/orders"),
        ("outrigger-header-region", "eu"),
        ("outrigger-attempt", "1"),
        ("authorization", "Bearer secret"),
    ] {
        assert_eq!(got.header(name), Some(wanted), "{name} in {got:?}");
    }
    assert_eq!(got.body, br#"{"a":1}"#);
    let view = wait_for(&bridge, |view| view["depth"] == 0);
    assert!(view["push"]["authorization"].is_null(), "{view}");
}

#[test]
fn a_failed_push_is_tried_again_and_a_refused_one_is_a_dead_letter() {
    let bridge = bridge(true);
    let (address, received) = service(&["500 Internal Server Error", "200 OK", "415 Unsupported Media Type"]);
    bridge.publish(&[], "a");
    let push = json!({ "url": format!("http://{address}"), "format": "structured", "concurrency": 1 });
    assert_eq!(subscribe(&bridge, &json!({ "push": push, "backoff_min_ms": 10 })), 200);
    for attempt in ["1", "2"] {
        let got = received.recv_timeout(DEADLINE).unwrap();
        assert_eq!(got.header("outrigger-attempt"), Some(attempt));
        let event: Value = serde_json::from_slice(&got.body).unwrap();
        assert_eq!((&event["specversion"], &event["data"]), (&json!("1.0"), &json!("a")));
    }
    bridge.publish(&[], "b");
    wait_for(&bridge, |view| view["dead_letters"] == 1);
    let dead = bridge.call("/dead-letters", Value::Null)["dead_letters"][0].clone();
    assert_eq!((&dead["data"], &dead["reason"], &dead["error"]), (&json!("b"), &json!("rejected"), &json!("HTTP 415")));
}

#[test]
fn a_service_that_is_away_costs_no_attempts() {
    let bridge = bridge(true);
    let address = reserve_address().unwrap();
    bridge.publish(&[], "a");
    let push = json!({ "url": format!("http://{address}") });
    assert_eq!(subscribe(&bridge, &json!({ "push": push, "max_attempts": 1 })), 200);
    eventually("two pushes have failed", || {
        bridge.metric("outrigger_queue_pushes_total{outcome=\"unreachable\"}") >= Some(2)
    });
    let view = bridge.call("", Value::Null);
    assert_eq!((&view["depth"], &view["dead_letters"]), (&json!(1), &json!(0)));
}

/// Publishes the numbers below `count`.
fn publish_numbers(bridge: &Harness, count: u32) {
    let batch = json!({ "messages": (0..count).map(|number| json!({ "data": number })).collect::<Vec<_>>() });
    let path = "/api/v1/queue/topics/orders/messages/batch";
    assert_eq!(bridge.request("POST", path, &[], batch.to_string().as_bytes()).status, 200);
}

#[track_caller]
fn check_outage(failure: &'static str, concurrency: usize, max_attempts: u32) {
    let bridge = bridge(true);
    let is_down = Arc::new(AtomicBool::new(true));
    let switch = is_down.clone();
    let (address, received) = service_with(move |_| if is_down.load(Ordering::Relaxed) { failure } else { "200 OK" });
    publish_numbers(&bridge, 20);
    let push = json!({ "url": format!("http://{address}"), "concurrency": concurrency });
    assert_eq!(subscribe(&bridge, &json!({ "push": push, "max_attempts": max_attempts, "backoff_min_ms": 0 })), 200);
    for _ in 0..=20 * max_attempts {
        received.recv_timeout(DEADLINE).unwrap();
    }
    switch.store(false, Ordering::Relaxed);
    assert_eq!(wait_for(&bridge, |view| view["depth"] == 0)["dead_letters"], 0);
}

#[test]
fn a_service_that_fails_every_message_makes_no_dead_letters() {
    check_outage("500 Internal Server Error", 1, 2);
}

#[test]
fn a_service_that_refuses_every_message_makes_no_dead_letters() {
    check_outage("415 Unsupported Media Type", 10, 1);
}

#[test]
fn many_bad_messages_in_a_row_hold_up_no_others_and_become_dead_letters() {
    let bridge = bridge(true);
    let is_bad = |request: &ReceivedRequest| serde_json::from_slice::<u32>(&request.body).unwrap() < 20;
    let (address, _received) = service_with(move |request| if is_bad(request) { "500 Bad" } else { "200 OK" });
    publish_numbers(&bridge, 40);
    let push = json!({ "url": format!("http://{address}") });
    assert_eq!(subscribe(&bridge, &json!({ "push": push, "max_attempts": 2, "backoff_min_ms": 10 })), 200);
    assert_eq!(wait_for(&bridge, |view| view["depth"] == 0)["dead_letters"], 20);
}

#[test]
fn a_service_that_stalls_within_its_response_does_not_hold_up_the_next_message() {
    let bridge = bridge(true);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut stalled = Vec::new();
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
            let begun = stream.write_all(b"HTTP/1.1 500 Internal Server Error\r\ncontent-length: 100\r\n\r\nno stock");
            basics::ignore_error(begun, "the bridge has gone");
            stalled.push(stream);
        }
    });
    bridge.publish(&[], "a");
    bridge.publish(&[], "b");
    let push = json!({ "url": format!("http://{address}"), "concurrency": 1, "timeout_ms": 2_000 });
    assert_eq!(subscribe(&bridge, &json!({ "push": push, "max_attempts": 1 })), 200);
    wait_for(&bridge, |view| view["dead_letters"] == 2);
    let dead = bridge.call("/dead-letters", Value::Null)["dead_letters"][1].clone();
    assert_eq!((&dead["data"], &dead["error"]), (&json!("b"), &json!("HTTP 500: no stock")));
}

#[test]
fn a_webhook_to_a_private_address_is_refused_unless_that_is_configured() {
    let bridge = bridge(false);
    bridge.publish(&[], "a");
    for url in ["http://127.0.0.1:80", "http://[::1]/", "http://10.1.2.3/hook", "http://169.254.169.254/latest"] {
        assert_eq!(subscribe(&bridge, &json!({ "push": { "url": url } })), 400, "{url}");
    }
    // A name is judged when it is resolved: the message stays, and the service never hears of it.
    let (address, received) = service(&["200 OK"]);
    assert_eq!(subscribe(&bridge, &json!({ "push": { "url": format!("http://localhost:{}", address.port()) } })), 200);
    assert!(received.recv_timeout(Duration::from_secs(3)).is_err());
    assert_eq!(wait_for(&bridge, |view| view["in_flight"] == 0)["depth"], 1);
}

#[test]
fn the_credential_of_a_webhook_stays_while_its_address_does_and_goes_to_no_other() {
    let bridge = bridge(true);
    let (address, received) = service(&["204 No Content"]);
    let (other, received_there) = service(&["204 No Content"]);
    let url = |address: SocketAddr| format!("http://{address}/");
    let push = json!({ "url": url(address), "authorization": "Bearer secret" });
    assert_eq!(subscribe(&bridge, &json!({ "push": push })), 200);
    assert_eq!(subscribe(&bridge, &json!({ "push": { "url": url(address), "concurrency": 2 } })), 200);
    bridge.publish(&[], "a");
    assert_eq!(received.recv_timeout(DEADLINE).unwrap().header("authorization"), Some("Bearer secret"));
    assert_eq!(subscribe(&bridge, &json!({ "push": { "url": url(other) } })), 200);
    // The change counts within a second; what comes before that still goes to the first address.
    let got = eventually("a message comes to the new address", || {
        bridge.publish(&[], "b");
        received_there.recv_timeout(Duration::from_millis(100))
    });
    assert_eq!(got.header("authorization"), None);
}

#[test]
fn a_webhook_that_hangs_takes_a_bounded_number_of_connections_and_holds_up_no_other() {
    let bridge = bridge(true);
    let batch = json!({ "messages": vec![json!({}); 100] }).to_string();
    assert_eq!(bridge.request("POST", "/api/v1/queue/topics/orders/messages/batch", &[], batch.as_bytes()).status, 200);
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    subscribe(&bridge, &json!({ "push": { "url": url, "concurrency": 100, "timeout_ms": 600_000 } }));
    let view = wait_for(&bridge, |view| view["in_flight"] != 0);
    assert!(view["in_flight"].as_u64().unwrap() < 75, "the process has 100: {view}");
    let (address, received) = service(&["204 No Content"]);
    let other = json!({ "push": { "url": format!("http://{address}") } }).to_string();
    bridge.request("PUT", "/api/v1/queue/topics/orders/subscriptions/other", &[], other.as_bytes());
    received.recv_timeout(DEADLINE).unwrap();
}
