//! CloudEvents in both forms, in and out.

use super::harness::Harness;
use serde_json::json;

#[test]
fn an_event_in_binary_form_keeps_its_attributes() {
    let bridge = Harness::new();
    let headers = [
        ("content-type", "application/json"),
        ("ce-specversion", "1.0"),
        ("ce-id", "7"),
        ("ce-source", "/shop"),
        ("ce-type", "order.paid"),
        ("ce-subject", "%E2%82%AC%20100%25"),
        ("ce-partitionkey", "shop-7"),
    ];
    assert_eq!(bridge.publish(&headers, r#"{"a":1}"#).status, 201);
    assert_eq!(bridge.publish(&headers, r#"{"a":1}"#).status, 200, "source and id make an event one");
    let event = bridge.pull(json!({ "format": "cloudevents" }))[0]["event"].clone();
    assert_eq!(
        event,
        json!({
            "specversion": "1.0", "id": "7", "source": "/shop", "type": "order.paid", "subject": "€ 100%",
            "partitionkey": "shop-7", "time": event["time"], "datacontenttype": "application/json", "data": { "a": 1 }
        })
    );
}

#[test]
fn an_event_in_structured_form_is_stored_in_binary_form() {
    let bridge = Harness::new();
    let event = json!({
        "specversion": "1.0", "id": "8", "source": "/shop", "type": "order.sent", "count": 3, "urgent": true,
        "datacontenttype": "text/plain", "data": "on its way"
    });
    let structured = ("content-type", "application/cloudevents+json; charset=utf-8");
    assert_eq!(bridge.publish(&[structured], &event.to_string()).status, 201);
    let message = bridge.pull(json!({})).remove(0);
    assert_eq!((&message["id"], &message["content_type"]), (&json!("8"), &json!("text/plain")));
    assert_eq!(message["data"], "on its way");
    assert_eq!(message["headers"]["ce-type"], "order.sent");
    assert_eq!((&message["headers"]["ce-count"], &message["headers"]["ce-urgent"]), (&json!("3"), &json!("true")));
}

#[test]
fn a_batch_of_events_is_stored_as_one_message_each() {
    let bridge = Harness::new();
    let event =
        |id: &str| json!({ "specversion": "1.0", "id": id, "source": "/shop", "type": "t", "data_base64": "AAE=" });
    let batch = ("content-type", "application/cloudevents-batch+json");
    let response = bridge.publish(&[batch], &json!([event("1"), event("2"), event("1")]).to_string()).json().unwrap();
    assert_eq!((&response["results"][1]["sequence"], &response["results"][2]["duplicate"]), (&json!(2), &json!(true)));
    assert_eq!(bridge.pull(json!({}))[0]["data_base64"], "AAE=");
}

#[test]
fn what_the_headers_of_a_batch_say_holds_for_each_of_its_events() {
    let bridge = Harness::new();
    let event = |id: &str| json!({ "specversion": "1.0", "id": id, "source": "/shop", "type": "t", "data": id });
    let batch = ("content-type", "application/cloudevents-batch+json");
    let events = json!([event("1"), event("2")]).to_string();
    assert_eq!(bridge.publish(&[batch, ("outrigger-delay", "soon")], &events).status, 400);
    assert_eq!(bridge.publish(&[batch, ("outrigger-delay", "1h")], &events).status, 200);
    assert!(bridge.pull(json!({})).is_empty(), "they are delayed");
    let events = json!([event("3"), event("4")]).to_string();
    assert_eq!(bridge.publish(&[batch, ("outrigger-ordering-key", "a")], &events).status, 200);
    assert_eq!(bridge.pull(json!({})).len(), 1, "one after the other");
}

#[test]
fn any_message_can_be_read_as_an_event() {
    let bridge = Harness::new();
    bridge.publish(&[("content-type", "text/plain")], "hello");
    let event = bridge.pull(json!({ "format": "cloudevents" }))[0]["event"].clone();
    assert_eq!((&event["specversion"], &event["source"]), (&json!("1.0"), &json!("/topics/orders")));
    assert_eq!((&event["type"], &event["data"]), (&json!("outrigger.message"), &json!("hello")));
}

#[test]
fn a_trace_is_found_whatever_the_case_of_its_header() {
    let bridge = Harness::new();
    let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03";
    let batch = json!({ "messages": [{ "data": 7, "headers": { "Traceparent": trace, "Shop": "7" } }] });
    let path = "/api/v1/queue/topics/orders/messages/batch";
    assert_eq!(bridge.request("POST", path, &[], batch.to_string().as_bytes()).status, 200);
    let topic = bridge.request("GET", "/api/v1/queue/topics/orders/messages", &[], &[]).json().unwrap();
    assert_eq!(topic["messages"][0]["headers"], json!({ "traceparent": trace, "Shop": "7" }));
    assert_eq!(bridge.pull(json!({ "format": "cloudevents" }))[0]["event"]["traceparent"], trace);
}
