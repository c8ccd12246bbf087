//! Which routes form a loop.

#![allow(clippy::unwrap_used)]

use super::first_looping;
use serde_json::{Value, json};

#[track_caller]
fn check(publish: Value, consume: Value, wanted: Option<&str>) {
    let config = serde_json::from_value(json!({ "export": publish, "import": consume })).unwrap();
    assert_eq!(first_looping(&config).map(|route| route.topic.as_str()), wanted);
}

#[test]
fn routes_that_lead_a_topic_back_into_itself_form_a_loop() {
    let publish = |topic: &str, queue: &str| json!({ "topic": topic, "routing_key": queue });
    let consume = |queue: &str, topic: &str| json!({ "queue": queue, "topic": topic });
    check(json!([publish("a", "q")]), json!([consume("q", "a")]), Some("a"));
    check(json!([publish("a", "q")]), json!([consume("q", "b"), consume("r", "a")]), None);
    let three = json!([publish("before", "r"), publish("a", "q"), publish("b", "r")]);
    check(three, json!([consume("q", "b"), consume("r", "a")]), Some("a"));
    check(json!([publish("a", "q")]), json!([{ "queue": "q", "topic": "a", "tenant": "other" }]), None);
    check(json!([{ "topic": "a", "exchange": "x", "routing_key": "q" }]), json!([consume("q", "a")]), None);
}
