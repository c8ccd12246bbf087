//! What RabbitMQ gets by emulation: a topic does it before messages are forwarded.

use super::{Broker, bridge, count, publish};
use serde_json::json;
use std::time::{Duration, Instant};
use testkit::eventually;

/// Far longer than a message takes to the broker.
const WHILE: Duration = Duration::from_secs(2);
const DELAY: Duration = Duration::from_secs(5);

#[test]
fn a_topic_before_rabbitmq_delays_filters_replays_and_stores_repeated_messages_once() {
    let broker = Broker::start();
    let bridge = bridge(&broker);
    let send = |headers: &[(&str, &str)]| {
        let response = bridge.request("POST", "/api/v1/queue/topics/mails/messages", headers, b"mail");
        assert!(response.status < 300, "{}", response.text());
    };
    send(&[("idempotency-key", "a"), ("outrigger-ttl", "1h")]);
    send(&[("idempotency-key", "a"), ("outrigger-ttl", "1h")]);
    let sent = Instant::now();
    send(&[("outrigger-delay", &format!("{}s", DELAY.as_secs()))]);
    eventually("the first is forwarded", || count(&broker, "out") >= 1);
    std::thread::sleep(WHILE);
    assert!(count(&broker, "out") == 1 || sent.elapsed() >= DELAY, "one is a repeat, one is delayed");
    eventually("the delayed one is forwarded", || count(&broker, "out") == 2);

    let route = "/api/v1/queue/topics/mails/subscriptions/rabbitmq";
    let response =
        bridge.request("POST", &format!("{route}/seek"), &[], json!({ "to": "earliest" }).to_string().as_bytes());
    assert_eq!(response.status, 200, "{}", response.text());
    eventually("both are forwarded again", || count(&broker, "out") == 4);

    let filter = json!({ "filter": { "exact": { "type": "order.paid" } } }).to_string();
    assert!(bridge.request("PUT", route, &[], filter.as_bytes()).status < 300);
    publish(&bridge, "mails", 0, 10);
    std::thread::sleep(WHILE);
    assert_eq!(count(&broker, "out"), 4, "none of them is wanted");
}
