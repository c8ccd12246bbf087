//! The API as services use it.

use super::harness::Harness;
use crate::QueueBridgeConfig;
use serde_json::{Value, json};
use service::Scope;
use service::auth::{TokenRequest, new_token};
use std::sync::Arc;

const JSON: (&str, &str) = ("content-type", "application/json");

#[test]
fn an_order_is_published_pulled_and_settled() {
    let bridge = Harness::new();
    let published = bridge.publish(&[JSON], r#"{"order":1017,"total":12.50}"#);
    assert_eq!(published.status, 201, "{}", published.text());
    let messages = bridge.pull(json!({}));
    assert_eq!(messages.len(), 1);
    assert_eq!((&messages[0]["attempt"], &messages[0]["id"]), (&json!(1), &published.json().unwrap()["id"]));
    assert!(bridge.pull(json!({})).is_empty());
    assert_eq!(bridge.settle(&messages[0], "ack"), "done");
    assert_eq!(bridge.settle(&messages[0], "ack"), "lease_lost");
}

#[test]
fn a_percent_encoded_topic_is_the_same_topic_and_ids_are_version_7_uuids() {
    let bridge = Harness::new();
    for (sequence, topic) in [(1, "orders"), (2, "%6frders")] {
        let response = bridge.request("POST", &format!("/api/v1/queue/topics/{topic}/messages"), &[], b"x");
        assert_eq!((response.status, response.header("content-type")), (201, Some("application/json")));
        let stored = response.json().unwrap();
        assert_eq!(stored["sequence"], sequence);
        let groups: Vec<&str> = stored["id"].as_str().unwrap().split('-').collect();
        assert_eq!(groups.iter().map(|group| group.len()).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
        assert!(groups[2].starts_with('7') && groups[3].starts_with(['8', '9', 'a', 'b']), "{groups:?}");
        let millis = u128::from_str_radix(&groups[..2].concat(), 16).unwrap();
        assert!(millis.abs_diff(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()) < 3_600_000, "{groups:?}");
    }
}

#[test]
fn a_consumer_may_start_before_the_first_publisher() {
    let bridge = Harness::new();
    assert!(bridge.pull(json!({})).is_empty());
    bridge.publish(&[], "first");
    assert_eq!(bridge.pull(json!({}))[0]["data"], "first");
}

#[test]
fn a_payload_arrives_byte_for_byte_with_its_content_type() {
    let bridge = Harness::new();
    let sent: [(&str, &[u8]); 4] = [
        ("application/json", br#"{"price": 1.10, "big": 12345678901234567890123}"#),
        ("text/plain; charset=utf-8", "Grüße".as_bytes()),
        ("application/octet-stream", &[0, 159, 146, 150]),
        ("application/json", b"not json"),
    ];
    for (content_type, body) in sent {
        let path = "/api/v1/queue/topics/orders/messages";
        assert_eq!(bridge.request("POST", path, &[("content-type", content_type)], body).status, 201);
    }
    let path = "/api/v1/queue/topics/orders/subscriptions/billing/pull";
    let text = bridge.request("POST", path, &[], &[]).text();
    assert!(text.contains(r#""data":{"price": 1.10, "big": 12345678901234567890123}"#), "{text}");
    let messages = serde_json::from_str::<Value>(&text).unwrap()["messages"].clone();
    let kinds: Vec<&str> = (0..4).map(|at| messages[at]["content_type"].as_str().unwrap()).collect();
    assert_eq!(kinds, sent.map(|(content_type, _)| content_type));
    assert_eq!((&messages[1]["data"], &messages[3]["data"]), (&json!("Grüße"), &json!("not json")));
    assert_eq!(messages[2]["data_base64"], "AJ+Slg==");
}

#[test]
fn headers_say_when_a_message_is_handed_out_and_what_travels_with_it() {
    let bridge = Harness::new();
    let trace = ("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
    bridge.publish(&[("outrigger-delay", "1h")], "later");
    bridge.publish(&[("outrigger-ttl", "1ms")], "gone");
    bridge.publish(&[trace, ("outrigger-header-region", "eu"), ("outrigger-ordering-key", "shop-7")], "now");
    bridge.publish(&[("outrigger-ordering-key", "shop-7")], "behind it");
    std::thread::sleep(std::time::Duration::from_millis(5));
    let messages = bridge.pull(json!({}));
    assert_eq!(messages.len(), 1, "{messages:#?}");
    assert_eq!(messages[0]["headers"], json!({ "traceparent": trace.1, "region": "eu" }));
    assert_eq!(messages[0]["ordering_key"], "shop-7");
    let view = bridge.call("", Value::Null);
    assert_eq!((&view["depth"], &view["in_flight"]), (&json!(3), &json!(1)));
}

#[test]
fn a_repeated_publish_with_its_idempotency_key_is_stored_once() {
    let bridge = Harness::new();
    let key = ("idempotency-key", "order-1017");
    let first = bridge.publish(&[key], "a").json().unwrap();
    let second = bridge.publish(&[key], "a");
    assert_eq!((second.status, &second.json().unwrap()["sequence"]), (200, &first["sequence"]));
    let changed = bridge.publish(&[key], "b");
    assert_eq!((changed.status, &changed.json().unwrap()["error"]["code"]), (409, &json!("id_reused")));
    assert_eq!(bridge.pull(json!({})).len(), 1);
}

#[test]
fn a_bad_message_of_a_batch_is_refused_alone() {
    let bridge = Harness::new();
    let long = "x".repeat(2_000);
    let messages = json!({ "messages": [{ "data": 1 }, { "data": 2, "ordering_key": long }, { "data": 3 }] });
    let path = "/api/v1/queue/topics/orders/messages/batch";
    let response = bridge.request("POST", path, &[], messages.to_string().as_bytes()).json().unwrap();
    let results = &response["results"];
    assert_eq!((&results[0]["sequence"], &results[2]["sequence"]), (&json!(1), &json!(2)));
    assert_eq!(results[1]["error"]["class"], "invalid", "{response}");
}

#[test]
fn an_error_of_the_caller_is_reported_with_what_to_do() {
    let bridge = Harness::new();
    bridge.publish(&[], "a");
    let of_topic = "/api/v1/queue/topics/orders";
    for (method, path, headers, body, status, wanted) in [
        ("POST", "/messages", vec![("outrigger-delay", "30")], "x", 400, "has no unit, such as 30s"),
        ("POST", "/messages", vec![("outrigger-deliver-at", "tomorrow")], "x", 400, "2026-12-24T18:00:00Z"),
        ("POST", "/messages", vec![("ce-id", "1")], "x", 400, "specversion"),
        ("POST", "/messages/batch", vec![], "{}", 400, "missing field `messages`"),
        ("POST", "/subscriptions/billing/pull", vec![], r#"{"max":1}"#, 400, "unknown field `max`"),
        ("POST", "/subscriptions/b/l/pull", vec![], "", 404, "openapi.json"),
        ("POST", "/subscriptions/billing/settle", vec![], r#"[{"receipt":"x","action":"ack"}]"#, 400, "not a receipt"),
        ("POST", "/subscriptions/billing/dead-letters/delete", vec![], "", 400, "select dead letters"),
        ("POST", "/subscriptions/billing/seek", vec![], r#"{"to":"soon"}"#, 400, "earliest, latest"),
        ("GET", "/subscriptions/nobody", vec![], "", 404, "the first pull creates it"),
        ("GET", "/messages?limit=0", vec![], "", 400, "from 1 to 1000"),
        ("DELETE", "/messages", vec![], "", 400, "method not allowed for this path"),
    ] {
        let response = bridge.request(method, &format!("{of_topic}{path}"), &headers, body.as_bytes());
        let message = response.json().unwrap()["error"]["message"].as_str().unwrap_or_default().to_owned();
        assert!(
            response.status == status && message.contains(wanted),
            "{method} {path}: {} {message}",
            response.status
        );
    }
    for path in ["/", "/topics/orders/messages"] {
        let response = bridge.request("POST", path, &[], b"x");
        let code = &response.json().unwrap()["error"]["code"];
        assert_eq!((response.status, code), (404, &json!("page_not_found")), "{path}");
    }
    let missing = bridge.request("GET", "/api/v1/queue/topics/none", &[], &[]);
    assert_eq!((missing.status, &missing.json().unwrap()["error"]["code"]), (404, &json!("topic_not_found")));
}

#[test]
fn a_message_that_is_too_large_is_refused_and_the_connection_lives() {
    let bridge = Harness::new();
    let response = bridge.publish(&[], &"x".repeat(17 << 20));
    assert_eq!((response.status, &response.json().unwrap()["error"]["class"]), (413, &json!("too_large")));
    assert_eq!(bridge.publish(&[], "small").status, 201);
}

#[test]
fn failed_messages_become_dead_letters_and_are_sent_back() {
    let bridge = Harness::new();
    bridge.publish(&[JSON], r#"{"order":1}"#);
    let path = "/api/v1/queue/topics/orders/subscriptions/billing";
    assert_eq!(bridge.request("PUT", path, &[], br#"{"max_attempts":1}"#).status, 200);
    let message = bridge.pull(json!({})).remove(0);
    let settle = json!([{ "receipt": message["receipt"], "action": "nack", "error": "card declined" }]);
    assert_eq!(bridge.call("/settle", settle)["results"][0]["result"], "done");
    let dead = bridge.call("/dead-letters", Value::Null)["dead_letters"][0].clone();
    assert_eq!((&dead["reason"], &dead["error"]), (&json!("max_attempts"), &json!("card declined")));
    assert_eq!(dead["data"], json!({ "order": 1 }));
    assert_eq!(bridge.call("/dead-letters/redrive", json!({ "all": true }))["count"], 1);
    assert_eq!(bridge.pull(json!({})).len(), 1);
}

#[test]
fn everything_is_there_after_a_restart() {
    let bridge = Harness::new();
    bridge.publish(&[], "settled");
    bridge.publish(&[], "in flight");
    bridge.publish(&[], "new");
    let messages = bridge.pull(json!({ "max_messages": 2 }));
    bridge.settle(&messages[0], "ack");
    let bridge = bridge.restarted();
    assert_eq!(bridge.pull(json!({}))[0]["data"], "new");
    assert_eq!(bridge.settle(&messages[1], "ack"), "done");
}

#[test]
fn a_token_opens_the_queues_of_its_tenant_and_no_others() {
    let dir = Arc::new(tempfile::tempdir().unwrap());
    let token = |name: &str, scope: Scope, tenant: &str| {
        let request = TokenRequest { name: name.to_owned(), scopes: vec![scope], tenants: vec![tenant.to_owned()] };
        new_token(&request)
    };
    let shop = token("shop", Scope::Queue, "shop");
    let bank = token("bank", Scope::Queue, "bank");
    let reader = token("reader", Scope::Query, "shop");
    let file = dir.path().join("tokens.yaml");
    std::fs::write(&file, format!("tokens:\n{}{}{}", shop.entry, bank.entry, reader.entry)).unwrap();
    let bridge = Harness::open(dir, Some(&file), QueueBridgeConfig::default());
    let publish = |secret: Option<&str>| {
        let bearer = secret.map(|secret| format!("Bearer {secret}"));
        let headers: Vec<(&str, &str)> =
            bearer.as_deref().map(|bearer| ("authorization", bearer)).into_iter().collect();
        bridge.publish(&headers, "x").status
    };
    assert_eq!((publish(None), publish(Some(reader.token.expose()))), (401, 403));
    assert_eq!(publish(Some(shop.token.expose())), 201);
    let bearer = format!("Bearer {}", bank.token.expose());
    let topics = bridge.request("GET", "/api/v1/queue/topics", &[("authorization", &bearer)], &[]);
    assert_eq!(topics.json().unwrap(), json!({ "topics": [] }));
}

#[test]
fn metrics_tell_depth_age_flight_and_dead_letters_of_each_subscription() {
    let bridge = Harness::new();
    for body in ["a", "b", "c"] {
        bridge.publish(&[], body);
    }
    let messages = bridge.pull(json!({ "max_messages": 2 }));
    bridge.settle(&messages[0], "reject");
    let metrics = bridge.request("GET", "/metrics", &[], &[]).text();
    let of = r#"{tenant="default",topic="orders",subscription="billing"}"#;
    for line in [
        "outrigger_queue_published_messages_total{tenant=\"default\",topic=\"orders\"} 3".to_owned(),
        format!("outrigger_queue_depth_messages{of} 2"),
        format!("outrigger_queue_in_flight_messages{of} 1"),
        format!("outrigger_queue_dead_letters{of} 1"),
    ] {
        assert!(metrics.lines().any(|found| found == line), "{line} is not in\n{metrics}");
    }
    assert!(metrics.contains(&format!("outrigger_queue_oldest_age_seconds{of} 0.")), "{metrics}");
}

#[test]
fn a_setting_that_is_not_named_stays_as_it_is() {
    let bridge = Harness::new();
    let put = |path: &str, body: Value| {
        let path = format!("/api/v1/queue/topics/orders{path}");
        let response = bridge.request("PUT", &path, &[], body.to_string().as_bytes());
        assert_eq!(response.status, 200, "{}", response.text());
        response.json().unwrap()
    };
    // A subscription makes its topic, as a pull does.
    let filter = json!({ "exact": { "type": "order.paid" } });
    put("/subscriptions/billing", json!({ "max_attempts": 3, "filter": filter }));
    put("", json!({ "max_bytes": 1_000_000, "overflow": "drop_oldest" }));
    let topic = put("", json!({}));
    assert_eq!((&topic["max_bytes"], &topic["overflow"]), (&json!(1_000_000), &json!("drop_oldest")));
    let billing = put("/subscriptions/billing", json!({ "lease_ms": 5_000 }));
    assert_eq!((&billing["max_attempts"], &billing["filter"]), (&json!(3), &filter));
    assert!(put("", json!({ "max_bytes": null }))["max_bytes"].is_null());
    assert!(put("/subscriptions/billing", json!({ "filter": null }))["filter"].is_null());
}

#[test]
fn sending_a_dead_letter_back_says_that_its_time_to_live_is_removed() {
    let bridge = Harness::new();
    bridge.publish(&[("outrigger-ttl", "1h")], "a");
    let message = bridge.pull(json!({})).remove(0);
    assert_eq!(bridge.settle(&message, "reject"), "done");
    let response = bridge.call("/dead-letters/redrive", json!({ "all": true }));
    assert_eq!(response, json!({ "count": 1, "ttl_removed": 1 }));
    assert_eq!(bridge.pull(json!({}))[0]["data"], "a");
}

#[test]
fn a_subscription_with_dead_letters_is_deleted_only_when_they_are_meant_too() {
    let bridge = Harness::new();
    bridge.publish(&[], "a");
    let message = bridge.pull(json!({})).remove(0);
    bridge.settle(&message, "reject");
    let path = "/api/v1/queue/topics/orders/subscriptions/billing";
    let refused = bridge.request("DELETE", path, &[], &[]);
    assert_eq!((refused.status, &refused.json().unwrap()["error"]["code"]), (409, &json!("has_dead_letters")));
    assert_eq!(bridge.request("DELETE", &format!("{path}?dead_letters=delete"), &[], &[]).status, 204);
}

#[test]
fn large_messages_and_pages_arrive_whole() {
    let bridge = Harness::new();
    let text = "\"quoted\" and € \n".repeat(100_000);
    for _ in 0..3 {
        assert_eq!(bridge.publish(&[("content-type", "text/plain")], &text).status, 201);
    }
    let batch = json!({ "messages": [{ "data": text }, { "data": text }] }).to_string();
    let path = "/api/v1/queue/topics/orders/messages";
    assert_eq!(bridge.request("POST", &format!("{path}/batch"), &[], batch.as_bytes()).status, 200);
    let page = bridge.request("GET", path, &[], &[]).json().unwrap();
    let messages = bridge.pull(json!({}));
    assert_eq!((page["messages"].as_array().unwrap().len(), messages.len()), (5, 5));
    assert!(messages.iter().all(|message| message["data"] == text.as_str()));
}

#[test]
fn a_receipt_of_another_replica_is_refused_and_one_from_before_a_restart_is_not() {
    let [first, other] = [Harness::new(), Harness::new()];
    let [foreign, local] = [&first, &other].map(|bridge| {
        bridge.publish(&[], "order");
        bridge.pull(json!({})).remove(0)
    });
    let response = other.call("/settle", json!([{ "receipt": foreign["receipt"], "action": "ack" }]));
    let result = &response["results"][0];
    assert!(result["result"] == "foreign_receipt" && result["error"]["message"].is_string(), "{response}");
    assert_eq!(other.restarted().settle(&local, "ack"), "done");
}
