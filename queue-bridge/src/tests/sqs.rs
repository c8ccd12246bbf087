//! SQS's protocol on bad requests, its digests and its tokens. tests/e2e/queue/sqs.rs has what every backend must do.

use super::harness::Harness;
use crate::QueueBridgeConfig;
use serde_json::{Value, json};
use service::Scope;
use service::auth::{TokenRequest, new_token};
use std::sync::Arc;
use testkit::http_client::HttpResponse;

fn request(bridge: &Harness, action: &str, headers: &[(&str, &str)], body: &[u8]) -> HttpResponse {
    let target = format!("AmazonSQS.{action}");
    bridge.request("POST", "/", &[headers, &[("x-amz-target", &target)]].concat(), body)
}

/// The name of the error, or `ok`. The queue is `orders`, unless the parameters name one.
fn outcome(bridge: &Harness, action: &str, mut parameters: Value) -> String {
    for name in ["QueueUrl", "QueueName"] {
        parameters.as_object_mut().unwrap().entry(name).or_insert(json!("orders"));
    }
    let response = request(bridge, action, &[], parameters.to_string().as_bytes());
    let error = response.json().unwrap()["__type"].as_str().map(|name| name.replace("com.amazonaws.sqs#", ""));
    assert_eq!(response.status, if error.is_some() { 400 } else { 200 }, "{}", response.text());
    error.unwrap_or_else(|| "ok".to_owned())
}

#[test]
fn a_bad_request_gets_the_error_of_sqs_and_stores_nothing() {
    let bridge = Harness::new();
    let entries = |ids: &[&str], body: &str| json!({ "Entries": Vec::from_iter(ids.iter().map(|id| json!({ "Id": id, "MessageBody": body }))) });
    let with = |name: &str, attribute: Value| json!({ "MessageBody": "x", "MessageAttributes": { name: attribute } });
    let typed = |data_type: &str, text: &str| json!({ "DataType": data_type, "StringValue": text });
    let eleven: serde_json::Map<String, Value> =
        (0..11).map(|number| (format!("a{number}"), typed("String", "x"))).collect();
    let set = |name: &str, value: &str| json!({ "Attributes": { name: value } });
    let invalid = "InvalidParameterValue";
    let cases = [
        ("AddPermission", json!({}), "UnsupportedOperation"),
        ("GetQueueUrl", json!({}), "QueueDoesNotExist"),
        ("GetQueueUrl", json!({ "QueueName": "../x" }), invalid),
        ("SendMessage", json!({}), "MissingParameter"),
        ("SendMessage", json!({ "MessageBody": 7 }), invalid),
        ("SendMessage", json!({ "MessageBody": "\u{1}" }), "InvalidMessageContents"),
        ("SendMessage", json!({ "MessageBody": "x".repeat((1 << 20) + 1) }), invalid),
        ("SendMessage", json!({ "MessageBody": "x", "DelaySeconds": 901 }), invalid),
        ("SendMessage", json!({ "MessageBody": "x", "MessageDeduplicationId": "k" }), invalid),
        ("SendMessage", json!({ "MessageBody": "x", "QueueUrl": "orders.fifo" }), "MissingParameter"),
        ("SendMessage", json!({ "MessageBody": "x", "MessageAttributes": eleven }), invalid),
        ("SendMessage", with("a..b", typed("String", "x")), invalid),
        ("SendMessage", with("sqs-attribute-types", typed("String", "{}")), invalid),
        ("SendMessage", with("a", typed("String", "")), invalid),
        ("SendMessage", with("a", typed("Number", "twelve")), invalid),
        ("SendMessage", with("a", typed("Binary", "x")), invalid),
        ("SendMessageBatch", entries(&[], "x"), "EmptyBatchRequest"),
        ("SendMessageBatch", entries(&["a"; 11], "x"), "TooManyEntriesInBatchRequest"),
        ("SendMessageBatch", entries(&["a", "a"], "x"), "BatchEntryIdsNotDistinct"),
        ("SendMessageBatch", entries(&["a b"], "x"), "InvalidBatchEntryId"),
        ("SendMessageBatch", entries(&["a", "b"], &"x".repeat(600_000)), "BatchRequestTooLong"),
        ("ReceiveMessage", json!({ "MaxNumberOfMessages": 11 }), invalid),
        ("ReceiveMessage", json!({ "WaitTimeSeconds": -1 }), invalid),
        ("DeleteMessage", json!({ "ReceiptHandle": "x" }), "ReceiptHandleIsInvalid"),
        ("CreateQueue", set("VisibilityTimeout", "soon"), "InvalidAttributeValue"),
        ("CreateQueue", set("DelaySeconds", "5"), "InvalidAttributeValue"),
        ("CreateQueue", set("FifoQueue", "true"), "InvalidAttributeValue"),
        (
            "CreateQueue",
            set("RedrivePolicy", r#"{"deadLetterTargetArn":"x","maxReceiveCount":3}"#),
            "InvalidAttributeValue",
        ),
        ("CreateQueue", set("KmsMasterKeyId", "x"), "InvalidAttributeName"),
        ("PurgeQueue", json!({}), "QueueDoesNotExist"),
    ];
    for (number, (action, parameters, wanted)) in cases.into_iter().enumerate() {
        assert_eq!(outcome(&bridge, action, parameters), wanted, "case {number}: {action}");
    }
    assert_eq!(bridge.request("GET", "/api/v1/queue/topics", &[], &[]).json().unwrap(), json!({ "topics": [] }));
    let form = bridge.request("POST", "/", &[("x-amz-date", "20270110T000000Z")], b"Action=ListQueues");
    assert!(form.status == 400 && form.text().contains("JSON protocol"), "{}", form.text());
}

#[test]
fn a_topic_with_a_dot_is_not_taken_for_a_subscription() {
    let bridge = Harness::new();
    assert_eq!(bridge.request("POST", "/api/v1/queue/topics/shop.orders/messages", &[], b"x").status, 201);
    for action in ["GetQueueUrl", "CreateQueue", "SendMessage", "ReceiveMessage"] {
        let parameters = json!({ "QueueName": "shop.orders", "QueueUrl": "shop.orders", "MessageBody": "y" });
        assert_eq!(outcome(&bridge, action, parameters), "InvalidParameterValue", "{action}");
    }
    let received = request(&bridge, "ReceiveMessage", &[], br#"{"QueueUrl": "shop.orders.default"}"#);
    assert_eq!(received.json().unwrap()["Messages"][0]["Body"], "x");
}

#[test]
fn a_consumer_gets_the_attributes_that_its_patterns_name() {
    let bridge = Harness::new();
    let text = json!({ "DataType": "String", "StringValue": "x" });
    for (pattern, wanted) in [("shop.*", &["shop.a"][..]), ("shopping", &["shopping"]), (".*", &["shop.a", "shopping"])]
    {
        let sent = json!({ "MessageBody": "x", "MessageAttributes": { "shop.a": text, "shopping": text } });
        assert_eq!(outcome(&bridge, "SendMessage", sent), "ok");
        let parameters = json!({ "QueueUrl": "orders", "MessageAttributeNames": [pattern] });
        let received = request(&bridge, "ReceiveMessage", &[], parameters.to_string().as_bytes()).json().unwrap();
        assert_eq!(Vec::from_iter(received["Messages"][0]["MessageAttributes"].as_object().unwrap().keys()), wanted);
    }
}

#[test]
fn digests_follow_the_documented_encoding() {
    let attributes = json!({ "b": { "DataType": "String", "StringValue": "주문" }, "a": { "DataType": "Binary", "BinaryValue": "/wA=" } });
    let parameters = json!({ "QueueUrl": "orders", "MessageBody": "abc", "MessageAttributes": attributes });
    let sent = request(&Harness::new(), "SendMessage", &[], parameters.to_string().as_bytes()).json().unwrap();
    assert_eq!(sent["MD5OfMessageBody"], "900150983cd24fb0d6963f7d28e17f72");
    assert_eq!(sent["MD5OfMessageAttributes"], "a860b61d3adbe2d466b51dfd22b29dba");
}

#[test]
fn the_session_token_decides_the_tenant_and_a_key_id_is_no_token() {
    let dir = Arc::new(tempfile::tempdir().unwrap());
    let [shop, bank] = ["shop", "bank"].map(|name| {
        new_token(&TokenRequest { name: name.to_owned(), scopes: vec![Scope::Queue], tenants: vec![name.to_owned()] })
    });
    let file = dir.path().join("tokens.yaml");
    std::fs::write(&file, format!("tokens:\n{}{}", shop.entry, bank.entry)).unwrap();
    let bridge = Harness::open(dir, Some(&file), QueueBridgeConfig::default());
    let signature = format!("AWS4-HMAC-SHA256 Credential={}/20270110/us-east-1/sqs/aws4_request", shop.token.expose());
    let call = |action: &str, token: Option<&str>| {
        let token = token.map(|token| ("x-amz-security-token", token));
        let headers = Vec::from_iter(token.into_iter().chain([("authorization", signature.as_str())]));
        request(&bridge, action, &headers, br#"{"QueueUrl": "orders", "MessageBody": "x"}"#)
    };
    for token in [None, Some("otr_unknown")] {
        let refused = call("SendMessage", token);
        assert!(refused.status == 403 && refused.text().contains("#AccessDenied"), "{}", refused.text());
    }
    assert_eq!(call("SendMessage", Some(shop.token.expose())).status, 200);
    assert_eq!(call("ReceiveMessage", Some(bank.token.expose())).json().unwrap(), json!({}));
    assert_eq!(call("ReceiveMessage", Some(shop.token.expose())).json().unwrap()["Messages"][0]["Body"], "x");
}

#[test]
fn a_request_with_any_byte_changed_gets_a_result_or_an_error_of_its_sender() {
    let bridge = Harness::new();
    let attribute = json!({ "DataType": "Binary", "BinaryValue": "/wA=" });
    let entry = json!({ "Id": "a", "MessageBody": "x", "MessageAttributes": { "a": attribute }, "ReceiptHandle": "1-1-1.9f3c5a1e7b20d846", "VisibilityTimeout": 1 });
    let valid = json!({ "QueueUrl": "a.b", "Entries": [entry] }).to_string().into_bytes();
    for action in ["SendMessageBatch", "ChangeMessageVisibilityBatch"] {
        for index in 0..valid.len() {
            let mut changed = valid.clone();
            changed[index] = b"./-9\xff"[index % 5];
            let response = request(&bridge, action, &[], &changed);
            assert!([200, 400].contains(&response.status), "{action} at {index}: {}", response.text());
        }
    }
}
