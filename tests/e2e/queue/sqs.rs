//! What SQS's protocol must do alike on every backend. With a broker, each request goes to the next of three replicas.

use super::deployment::{Backend, Case, Client, Cluster, cases, run_cases, start_replicas};
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually};

pub(super) const SQS: &[Case] = cases![
    sqs_keeps_a_body_and_its_attributes,
    sqs_delays_hides_and_repeats_a_message,
    sqs_keeps_the_order_of_a_group_and_drops_duplicates,
    sqs_fans_out_and_shares_topics_with_the_api,
    sqs_keeps_the_messages_of_a_created_queue_beside_its_siblings,
    sqs_carries_a_trace_in_all_its_forms,
    sqs_creates_changes_purges_and_deletes_queues,
];

#[test]
fn the_embedded_queue_speaks_sqs() {
    let none = Cluster::start(Backend::Embedded, 0);
    run_cases(SQS, &none, &start_replicas(&none.config(), 1));
}

/// The queue of a client's topic, with this end to its name.
struct Queue<'c>(&'c Client, &'static str);

impl Queue<'_> {
    fn name(&self) -> String {
        format!("{}{}", self.0.topic, self.1)
    }

    fn try_call(&self, action: &str, headers: &[(&str, &str)], mut parameters: Value) -> Result<Value, String> {
        parameters["QueueName"] = json!(self.name());
        parameters["QueueUrl"] = json!(format!("http://127.0.0.1/000000000000/{}", self.name()));
        let target = format!("AmazonSQS.{action}");
        let headers = [headers, &[("x-amz-target", &target), ("content-type", "application/x-amz-json-1.0")]].concat();
        let mut connection = HttpConnection::connect(self.0.next_address(), DEADLINE).unwrap();
        let response = connection.request("POST", "/", &headers, parameters.to_string().as_bytes()).unwrap();
        if response.status == 200 { Ok(response.json().unwrap()) } else { Err(response.text()) }
    }

    #[track_caller]
    fn call(&self, action: &str, parameters: Value) -> Value {
        self.try_call(action, &[], parameters).unwrap()
    }

    fn poll(&self, seconds: u64) -> Vec<Value> {
        let all = ["All"];
        let parameters = json!({ "MaxNumberOfMessages": 10, "WaitTimeSeconds": seconds, "AttributeNames": all, "MessageAttributeNames": all });
        self.call("ReceiveMessage", parameters)["Messages"].as_array().cloned().unwrap_or_default()
    }

    #[track_caller]
    fn take_one(&self) -> Value {
        let mut messages =
            eventually("a message is received", || Some(self.poll(1)).filter(|messages| !messages.is_empty()));
        assert_eq!(messages.len(), 1, "{messages:?}");
        messages.remove(0)
    }

    fn delete(&self, message: &Value) {
        self.call("DeleteMessage", json!({ "ReceiptHandle": message["ReceiptHandle"] }));
    }

    #[track_caller]
    fn expect_attributes(&self, wanted: Value) {
        let names = Vec::from_iter(wanted.as_object().unwrap().keys());
        eventually(&format!("the attributes are {wanted}"), || {
            let found = self.call("GetQueueAttributes", json!({ "AttributeNames": names }));
            if found["Attributes"] == wanted { Ok(()) } else { Err(found.to_string()) }
        });
    }
}

fn sqs_keeps_a_body_and_its_attributes(client: &Client) {
    let queue = Queue(client, "");
    let attributes = json!({
        "JavaType": { "DataType": "String", "StringValue": "주문" },
        "total": { "DataType": "Number.java.lang.Integer", "StringValue": "12" },
        "seal": { "DataType": "Binary", "BinaryValue": "/wA=" },
        "word": { "DataType": "Binary.text", "BinaryValue": "YWJj" },
    });
    let body = " {\"order\": 1017.0}\n";
    let sent = queue.call("SendMessage", json!({ "MessageBody": body, "MessageAttributes": attributes }));
    let message = queue.take_one();
    assert_eq!((&message["Body"], &message["MessageAttributes"]), (&json!(body), &attributes));
    assert_eq!(message["MessageId"], sent["MessageId"]);
    assert_eq!(message["MD5OfBody"], sent["MD5OfMessageBody"]);
    assert_eq!(message["MD5OfMessageAttributes"], sent["MD5OfMessageAttributes"]);
    queue
        .expect_attributes(json!({ "ApproximateNumberOfMessages": "0", "ApproximateNumberOfMessagesNotVisible": "1" }));
    queue.delete(&message);
    queue.delete(&message);
    queue.expect_attributes(json!({ "ApproximateNumberOfMessagesNotVisible": "0" }));
}

fn sqs_delays_hides_and_repeats_a_message(client: &Client) {
    let queue = Queue(client, ".billing");
    queue.call("CreateQueue", json!({ "Attributes": { "RedrivePolicy": r#"{"maxReceiveCount": "3"}"# } }));
    let sent_at = Instant::now();
    queue.call("SendMessage", json!({ "MessageBody": "late", "DelaySeconds": 2 }));
    let first = queue.take_one();
    assert!(sent_at.elapsed() >= Duration::from_secs(2));
    let show_after = |message: &Value, seconds: u64| {
        let parameters = json!({ "ReceiptHandle": message["ReceiptHandle"], "VisibilityTimeout": seconds });
        queue.try_call("ChangeMessageVisibility", &[], parameters)
    };
    show_after(&first, 1).unwrap();
    let second = queue.take_one();
    assert!(show_after(&first, 5).unwrap_err().contains("#MessageNotInflight"));
    show_after(&second, 0).unwrap();
    let third = queue.take_one();
    assert_eq!(third["Attributes"]["ApproximateReceiveCount"], "3");
    show_after(&third, 0).unwrap();
    client.expect_counts([0, 0, 1]);
    assert!(queue.try_call("DeleteQueue", &[], json!({})).unwrap_err().contains("has dead letters (1)"));
}

fn sqs_keeps_the_order_of_a_group_and_drops_duplicates(client: &Client) {
    let queue = Queue(client, ".fifo");
    let entry = |id: &str, body: &str, key: Option<&str>| json!({ "Id": id, "MessageBody": body, "MessageGroupId": "김", "MessageDeduplicationId": key });
    let entries = [
        entry("a", "1", Some("k")),
        entry("b", "other", Some("k")),
        entry("c", "2", None),
        entry("d", "2", None),
        entry("e", "", None),
    ];
    let sent = queue.call("SendMessageBatch", json!({ "Entries": entries }));
    assert_eq!(sent["Successful"].as_array().unwrap().len(), 4, "{sent}");
    assert_eq!((&sent["Failed"][0]["Id"], &sent["Failed"][0]["Code"]), (&json!("e"), &json!("MissingParameter")));
    for (body, index) in [("1", 0), ("2", 2)] {
        let message = queue.take_one();
        assert_eq!((&message["Body"], &message["Attributes"]["MessageGroupId"]), (&json!(body), &json!("김")));
        assert_eq!(message["MessageId"], sent["Successful"][index]["MessageId"]);
        let entries = [
            json!({ "Id": "a", "ReceiptHandle": "stale" }),
            json!({ "Id": "b", "ReceiptHandle": message["ReceiptHandle"] }),
        ];
        let deleted = queue.call("DeleteMessageBatch", json!({ "Entries": entries }));
        assert_eq!(deleted["Successful"], json!([{ "Id": "b" }]));
        assert_eq!(deleted["Failed"][0]["Code"], "ReceiptHandleIsInvalid");
    }
    assert_eq!(queue.poll(1), [Value::Null; 0]);
}

fn sqs_fans_out_and_shares_topics_with_the_api(client: &Client) {
    let [topic, mail] = [Queue(client, ""), Queue(client, ".mail")];
    client.subscribe(&json!({}));
    mail.call("CreateQueue", json!({}));
    topic.call("GetQueueUrl", json!({}));
    let attributes = json!({ "contentType": { "DataType": "String", "StringValue": "application/json" } });
    topic.call("SendMessage", json!({ "MessageBody": "{\"order\": 7}", "MessageAttributes": attributes }));
    assert_eq!(client.take_one()["data"], json!({ "order": 7 }));
    assert_eq!(mail.take_one()["Body"], "{\"order\": 7}");
    let subscriptions = client.call("GET", "", &Value::Null)["subscriptions"].as_array().unwrap().len();
    assert_eq!(subscriptions, 2, "a publisher creates none");

    assert_eq!(client.request("POST", "/messages", &[], &[0, 159, 146, 150]).status, 201);
    let binary = mail.take_one();
    assert_eq!(binary["Body"], "AJ+Slg==");
    assert_eq!(binary["MessageAttributes"]["outrigger.body-encoding"]["StringValue"], "base64");
}

fn sqs_keeps_the_messages_of_a_created_queue_beside_its_siblings(client: &Client) {
    let [bare, audit] = [Queue(client, ""), Queue(client, ".audit")];
    assert!(bare.try_call("GetQueueUrl", &[], json!({})).is_err());
    for queue in [&bare, &audit] {
        queue.call("CreateQueue", json!({}));
    }
    bare.call("SendMessage", json!({ "MessageBody": "x" }));
    assert_eq!([&bare.take_one()["Body"], &audit.take_one()["Body"]], ["x", "x"]);
}

fn sqs_carries_a_trace_in_all_its_forms(client: &Client) {
    let queue = Queue(client, "");
    let w3c = "00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8-01";
    let aws = "Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1";
    let text = |text: &str| json!({ "DataType": "String", "StringValue": text });
    let other = [("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")];
    let ways: [(&[(&str, &str)], Value); 5] = [
        (&[("traceparent", w3c)], json!({})),
        (&[("x-amzn-trace-id", aws)], json!({})),
        (&other, json!({ "MessageSystemAttributes": { "AWSTraceHeader": text(aws) } })),
        (&other, json!({ "MessageAttributes": { "otel.traceparent": text(w3c) } })),
        (&other, json!({ "MessageAttributes": { "traceparent": text(w3c) } })),
    ];
    for (headers, mut parameters) in ways {
        parameters["MessageBody"] = json!("traced");
        queue.try_call("SendMessage", headers, parameters).unwrap();
        let message = queue.take_one();
        assert_eq!(message["Attributes"]["AWSTraceHeader"], aws);
        assert_eq!(message["MessageAttributes"], json!({ "traceparent": text(w3c), "otel.traceparent": text(w3c) }));
    }
}

fn sqs_creates_changes_purges_and_deletes_queues(client: &Client) {
    let [topic, mail] = [Queue(client, ""), Queue(client, ".mail")];
    let is_missing = |queue: &Queue<'_>| {
        queue.try_call("GetQueueUrl", &[], json!({})).is_err_and(|error| error.contains("#QueueDoesNotExist"))
    };
    assert!(is_missing(&topic));
    mail.call("CreateQueue", json!({ "Attributes": { "VisibilityTimeout": "7" } }));
    mail.expect_attributes(json!({ "VisibilityTimeout": "7" }));
    topic.call("SetQueueAttributes", json!({ "Attributes": { "VisibilityTimeout": "9" } }));
    topic.expect_attributes(json!({ "VisibilityTimeout": "9" }));

    let first = topic.call("ListQueues", json!({ "QueueNamePrefix": topic.name(), "MaxResults": 1 }));
    let second = topic.call("ListQueues", json!({ "QueueNamePrefix": topic.name(), "NextToken": first["NextToken"] }));
    assert!(first["QueueUrls"][0].as_str().unwrap().ends_with(&format!("/000000000000/{}", topic.name())), "{first}");
    assert!(second["QueueUrls"][0].as_str().unwrap().ends_with(".mail") && second["NextToken"].is_null(), "{second}");

    topic.call("SendMessage", json!({ "MessageBody": "x" }));
    topic.expect_attributes(json!({ "ApproximateNumberOfMessages": "1" }));
    topic.call("PurgeQueue", json!({}));
    topic.expect_attributes(json!({ "ApproximateNumberOfMessages": "0" }));
    topic.call("DeleteQueue", json!({}));
    assert_eq!(mail.take_one()["Body"], "x", "another subscription keeps its topic and its messages");
    mail.call("DeleteQueue", json!({}));
    assert!(is_missing(&mail));
    topic.call("DeleteQueue", json!({}));
    assert!(is_missing(&topic));
}

#[test]
fn without_auto_create_spring_does_not_create_a_misspelt_queue() {
    let replicas = start_replicas(&json!({ "auto_create": false }), 1);
    let client = Client::new(&[replicas[0].address()], "orders");
    client.call("PUT", "", &json!({}));
    Queue(&client, ".billing").call("CreateQueue", json!({}));
    let spring = [("user-agent", "aws-sdk-java/2.40.0 spring-cloud-aws/4.1.0")];
    Queue(&client, ".billing").try_call("CreateQueue", &spring, json!({})).unwrap();
    let refusal = Queue(&client, ".biling").try_call("CreateQueue", &spring, json!({})).unwrap_err();
    assert!(refusal.contains("the queue orders.biling does not exist"), "{refusal}");
}
