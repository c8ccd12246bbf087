//! The OpenAPI document: every operation is called with its example, and each response must fit its schema.

use super::harness::Harness;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use testkit::openapi::{errors, naming_errors, resolved};

const TOPIC: &str = "/api/v1/queue/topics/{topic}";
const SUBSCRIPTION: &str = "/api/v1/queue/topics/{topic}/subscriptions/{subscription}";

/// Method, path and expected status, in an order in which each step has something to show.
const STEPS: &[(&str, &str, &str, u16)] = &[
    ("put", TOPIC, "", 200),
    ("post", TOPIC, "/messages", 201),
    ("post", TOPIC, "/messages", 200),
    ("get", TOPIC, "/messages", 200),
    ("post", TOPIC, "/messages/batch", 200),
    ("put", SUBSCRIPTION, "", 200),
    ("post", SUBSCRIPTION, "/pull", 200),
    ("get", SUBSCRIPTION, "/messages", 200),
    ("get", SUBSCRIPTION, "/consumers", 200),
    ("post", SUBSCRIPTION, "/settle", 200),
    ("get", SUBSCRIPTION, "/dead-letters", 200),
    ("delete", SUBSCRIPTION, "", 409),
    ("post", SUBSCRIPTION, "/dead-letters/redrive", 200),
    ("post", SUBSCRIPTION, "/dead-letters/delete", 200),
    ("get", SUBSCRIPTION, "", 200),
    ("get", TOPIC, "", 200),
    ("get", "/api/v1/queue/topics", "", 200),
    ("post", SUBSCRIPTION, "/seek", 200),
    ("post", SUBSCRIPTION, "/purge", 200),
    ("delete", SUBSCRIPTION, "", 204),
    ("delete", TOPIC, "", 204),
    ("get", TOPIC, "", 404),
    ("get", "/api/v1/openapi.json", "", 200),
];

/// Calls an operation, with its example unless `body` is given, and checks request and response against the document.
#[track_caller]
fn check(bridge: &Harness, document: &Value, method: &str, path: &str, body: Option<&Value>, status: u16) {
    let operation = &document["paths"][path][method];
    let location = format!("{method} {path}");
    let mut contents = operation["requestBody"]["content"].as_object().into_iter().flat_map(|content| content.values());
    let content = contents.find(|content| content.get("example").is_some());
    let text = content.map_or_else(String::new, |content| {
        let body = body.unwrap_or(&content["example"]);
        assert_eq!(errors(document, &content["schema"], body, &location), [""; 0]);
        body.to_string()
    });
    let target = path.replace("{topic}", "orders").replace("{subscription}", "billing");
    let headers = [("content-type", "application/json"), ("idempotency-key", "order-1017")];
    let received = bridge.request(&method.to_uppercase(), &target, &headers, text.as_bytes());
    assert_eq!(received.status, status, "{location}: {}", received.text());
    let response = resolved(document, &operation["responses"][status.to_string()]);
    assert!(response.is_object(), "{location} does not declare {status}");
    match &response["content"]["application/json"]["schema"] {
        Value::Null => assert_eq!(received.text(), "", "{location}"),
        schema => assert_eq!(errors(document, schema, &received.json().unwrap(), &location), [""; 0]),
    }
}

#[test]
fn every_operation_responds_as_documented() {
    let bridge = Harness::new();
    let document = bridge.request("GET", "/api/v1/openapi.json", &[], &[]).json().unwrap();
    assert_eq!(naming_errors(&document), [""; 0]);
    let mut untried = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        untried.extend(operations.as_object().unwrap().keys().map(|method| format!("{method} {path}")));
    }
    for (method, base, rest, status) in STEPS {
        check(&bridge, &document, method, &format!("{base}{rest}"), None, *status);
        if *rest == "/settle" {
            // The receipts of the example are foreign, so the dead letter for the next steps is made here.
            bridge.publish(&[], "bad");
            assert_eq!(bridge.settle(&bridge.pull(json!({}))[0], "reject"), "done");
        }
        untried.remove(&format!("{method} {base}{rest}"));
    }
    assert!(untried.is_empty(), "{untried:?}");
    let nowhere = bridge.request("GET", "/api/v1/queue/nothing", &[], &[]);
    assert_eq!(nowhere.status, 404);
    let schema = &document["components"]["schemas"]["Error"];
    assert_eq!(errors(&document, schema, &nowhere.json().unwrap(), "an error"), [""; 0]);
}

#[test]
fn the_optional_parts_of_messages_and_subscriptions_are_described() {
    let bridge = Harness::new();
    let document = crate::openapi_document();
    let call = |method, base: &str, rest: &str, body: Value| {
        check(&bridge, &document, method, &format!("{base}{rest}"), Some(&body), 200);
    };
    let filter = json!({ "not": { "any": [{ "exact": { "type": "a" } }, { "prefix": { "type": "b" } }] } });
    call(
        "put",
        SUBSCRIPTION,
        "",
        json!({ "filter": filter, "push": { "url": "https://hooks.invalid/", "authorization": "x" } }),
    );
    call("put", SUBSCRIPTION, "", json!({ "filter": null, "push": null }));
    call("put", TOPIC, "", json!({ "max_bytes": 1 << 30, "overflow": "drop_oldest" }));
    let full = json!({ "ordering_key": "k", "headers": { "a": "b" }, "data_base64": "AAE=" });
    let refused = json!({ "ordering_key": "k".repeat(10_000) });
    call("post", TOPIC, "/messages/batch", json!({ "messages": [full, refused, { "data": 1 }] }));
    call("post", SUBSCRIPTION, "/pull", json!({ "max_messages": 1 }));
    call("post", SUBSCRIPTION, "/pull", json!({ "format": "cloudevents" }));
}
