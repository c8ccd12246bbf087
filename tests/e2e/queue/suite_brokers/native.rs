//! The brokers' own clients share topics with HTTP clients: pika, confluent-kafka and Spring Cloud Stream.
//!
//! The programs are in tests/real-input/queue/clients. Each takes a job as JSON; `native.py` describes it.

use crate::queue::deployment::{Backend, Case, Client, Cluster, cases, payloads, run_cases, start_replicas};
use serde_json::{Value, json};
use std::fs;
use std::process::{Child, Command, Stdio};
use tempfile::NamedTempFile;
use testkit::{eventually, real_input_dir};
use tests::environment::repository;

const TRACE: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
/// Four bytes that are not UTF-8, in base64.
const BINARY: &str = "AJ+Slg==";

const ON_BOTH: &[Case] = cases![
    a_message_from_spring_arrives_whole,
    spring_gets_a_message_whole,
    a_subscription_takes_over_from_spring,
    a_message_from_python_arrives_whole,
    python_gets_a_message_whole,
    a_native_message_keeps_its_headers_through_a_retry_and_a_redrive,
];

#[test]
#[ignore = "suite brokers"]
fn pika_and_spring_share_topics_on_rabbitmq() {
    let broker_cases: &[Case] = cases![
        a_routing_key_selects_native_queues_and_reaches_http_consumers,
        a_native_queue_keeps_its_bindings_and_outlives_its_subscription,
        a_direct_exchange_is_refused_a_subscription_that_would_miss_messages,
        an_unreadable_message_becomes_a_dead_letter_and_its_neighbours_keep_their_order,
    ];
    let cluster = Cluster::start(Backend::RabbitMq, 1);
    run_cases(&[ON_BOTH, broker_cases].concat(), &cluster, &start_replicas(&cluster.config(), 1));
}

#[test]
#[ignore = "suite brokers"]
fn confluent_kafka_and_spring_share_topics_on_kafka() {
    let broker_cases: &[Case] = cases![
        compressed_records_are_read,
        a_start_cannot_skip_the_backlog_of_a_group_with_the_default_name,
        aborted_records_are_neither_delivered_nor_left_in_the_depth,
        a_binary_key_orders_its_records,
        a_cloud_event_follows_the_kafka_binding,
    ];
    let cluster = Cluster::start(Backend::Kafka, 1);
    run_cases(&[ON_BOTH, broker_cases].concat(), &cluster, &start_replicas(&cluster.config(), 1));
}

fn a_message_from_python_arrives_whole(client: &Client) {
    check_native_to_http(client, Program::Python);
}

fn a_message_from_spring_arrives_whole(client: &Client) {
    check_native_to_http(client, Program::Spring);
}

fn python_gets_a_message_whole(client: &Client) {
    check_http_to_native(client, Program::Python);
}

fn spring_gets_a_message_whole(client: &Client) {
    check_http_to_native(client, Program::Spring);
}

/// The queue-bridge declares the topic, and the program declares it again in its own way.
fn check_native_to_http(client: &Client, program: Program) {
    client.subscribe(&json!({}));
    program.run(client, &json!({ "publish": orders() }));
    let messages = client.take(2);
    expect_orders(&messages);
    client.ack(&messages);
    client.expect_counts([0, 0, 0]);
}

fn check_http_to_native(client: &Client, program: Program) {
    client.call("PUT", "", &json!({}));
    let consumer = program.start(client, &json!({ "group": "shipping", "consume": 2 }));
    client.publish_batch(orders().into_iter());
    expect_orders(&consumer.finish());
}

/// The native group happens to have the name that a subscription gets by default.
fn a_start_cannot_skip_the_backlog_of_a_group_with_the_default_name(client: &Client) {
    client.call("PUT", "", &json!({}));
    let group = format!("{}.billing", client.topic);
    let consumer = Program::Python.start(client, &json!({ "group": group, "consume": 1 }));
    client.publish_batch(numbered(0..1).into_iter());
    assert_eq!(payloads(&consumer.finish()), ["0"]);
    client.publish_batch(numbered(1..4).into_iter());
    for start in ["latest", "2100-01-01T00:00:00Z"] {
        let body = json!({ "start": start }).to_string();
        let response = client.request("PUT", "/subscriptions/billing", &[], body.as_bytes());
        assert!(response.status == 400 && response.text().contains(&group), "{}", response.text());
    }
    client.subscribe(&json!({}));
    expect_in_order(client, 1..4);
    let response = client.request("PUT", "/subscriptions/fresh", &[], br#"{"start": "latest"}"#);
    assert_eq!(response.json().unwrap()["depth"], 0, "a new group may start anywhere");
}

/// Spring declares the topic. On RabbitMQ its queue is a classic one, with a dead letter exchange.
fn a_subscription_takes_over_from_spring(client: &Client) {
    let group = "invoicing";
    let properties = json!({ "spring.cloud.stream.rabbit.default.consumer.auto-bind-dlq": "true" });
    let spring = Program::Spring.start(client, &json!({ "group": group, "consume": 1, "properties": properties }));
    Program::Python.run(client, &json!({ "publish": numbered(0..1) }));
    assert_eq!(payloads(&spring.finish()), ["0"]);

    Program::Python.run(client, &json!({ "publish": numbered(1..4) }));
    let queue = format!("{}.{group}", client.topic);
    client.subscribe(&if client.backend == Backend::Kafka {
        json!({ "group": group })
    } else {
        json!({ "queue": queue })
    });
    client.publish_batch(numbered(4..5).into_iter());
    expect_in_order(client, 1..4);
    client.settle(&client.take_one(), &json!({ "action": "reject" }));
    client.expect_counts([0, 0, 1]);
    client.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }));
    expect_in_order(client, 4..5);
    client.expect_counts([0, 0, 0]);
}

fn a_native_message_keeps_its_headers_through_a_retry_and_a_redrive(client: &Client) {
    client.subscribe(&json!({ "max_attempts": 2, "backoff_min_ms": 50 }));
    // Without a key, so that the retry is published again rather than held.
    let mut sent = json!({
        "data_base64": BINARY,
        "content_type": "application/x-protobuf",
        "headers": { "traceparent": TRACE, "region": "eu", "signature": { "base64": BINARY } },
    });
    let mut wanted = sent["headers"].clone();
    if client.backend == Backend::RabbitMq {
        sent["routing_key"] = json!("order.paid");
        sent["correlation_id"] = json!("request-7");
        wanted["amqp-routing-key"] = json!("order.paid");
        wanted["amqp-correlation-id"] = json!("request-7");
        // An AMQP value keeps its encoding, which begins with its length.
        wanted["signature"] = json!({ "amqp_type": "x", "base64": "AAAABACfkpY=" });
    }
    Program::Python.run(client, &json!({ "publish": [sent] }));
    let first = client.take_one();
    assert_eq!([&first["headers"], &first["data_base64"]], [&wanted, &sent["data_base64"]]);
    let content = |message: &Value| ["id", "content_type", "headers", "data_base64"].map(|name| message[name].clone());
    client.settle(&first, &json!({ "action": "nack" }));
    let second = client.take_one();
    assert_eq!((content(&second), &second["attempt"]), (content(&first), &json!(2)));
    client.settle(&second, &json!({ "action": "nack" }));
    client.expect_counts([0, 0, 1]);
    assert_eq!(content(&client.dead_letters()[0]), content(&first));
    client.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }));
    assert_eq!(content(&client.take_one()), content(&first));
}

fn a_routing_key_selects_native_queues_and_reaches_http_consumers(client: &Client) {
    client.subscribe(&json!({}));
    let paid = Program::Python.start(client, &json!({ "group": "paid", "binding": "*.paid", "consume": 1 }));
    let plain = Program::Python.start(client, &json!({ "group": "plain", "binding": client.topic, "consume": 1 }));
    let json = ("content-type", "application/json");
    client.publish(&[json, ("outrigger-routing-key", "order.placed")], "0");
    client.publish(&[json, ("outrigger-routing-key", "order.paid")], "1");
    client.publish(&[json], "2");
    let paid = paid.finish().remove(0);
    assert_eq!([&paid["data"], &paid["routing_key"]], [&json!(1), &json!("order.paid")]);
    assert_eq!(payloads(&plain.finish()), ["2"]);

    let shipped = json!({ "data": 3, "content_type": "application/json", "routing_key": "order.shipped" });
    Program::Python.run(client, &json!({ "publish": [shipped] }));
    let mut messages = client.take(4);
    messages.sort_by_key(|message| message["data"].as_u64());
    let keys = Vec::from_iter(messages.iter().map(|message| message["headers"]["amqp-routing-key"].as_str()));
    assert_eq!(keys, [Some("order.placed"), Some("order.paid"), None, Some("order.shipped")]);
}

fn a_native_queue_keeps_its_bindings_and_outlives_its_subscription(client: &Client) {
    let job = |count: u32| json!({ "group": "billing", "binding": "*.paid", "consume": count });
    Program::Python.run(client, &job(0));
    client.subscribe(&json!({}));
    for key in ["order.placed", "order.paid"] {
        client.publish(&[("content-type", "application/json"), ("outrigger-routing-key", key)], &format!("{key:?}"));
    }
    assert_eq!(client.take_one()["data"], "order.paid");
    client.expect_none();
    assert_eq!(client.request("DELETE", "/subscriptions/billing", &[], &[]).status, 204);
    assert_eq!(payloads(&Program::Python.run(client, &job(1))), ["order.paid"]);
}

fn a_direct_exchange_is_refused_a_subscription_that_would_miss_messages(client: &Client) {
    Program::Python.run(client, &json!({ "exchange_type": "direct", "publish": [] }));
    let response = client.request("PUT", "/subscriptions/billing", &[], b"{}");
    assert!(response.status == 400 && response.text().contains("is a direct exchange"), "{}", response.text());
}

fn an_unreadable_message_becomes_a_dead_letter_and_its_neighbours_keep_their_order(client: &Client) {
    client.subscribe(&json!({}));
    let mut messages = numbered(0..12);
    for unreadable in [4, 8] {
        messages[unreadable]["correlation_id"] = json!({ "base64": BINARY });
    }
    Program::Python.run(client, &json!({ "publish": messages }));
    // The connection ends at the first of them. A message that is processed before that may rightly come again.
    eventually("both are set aside", || {
        let release = json!({ "action": "release" });
        client.try_settle(&client.pull_with("billing", &json!({ "wait_ms": 500 })), &release);
        client.dead_letters().len() == 2
    });
    expect_in_order(client, (0..4).chain(5..8).chain(9..12));
    client.expect_counts([0, 0, 2]);
    let dead = client.dead_letters();
    assert_eq!(payloads(&dead), ["4", "8"]);
    assert!(dead[0]["error"].as_str().unwrap().contains("cannot be read"), "{}", dead[0]);
}

fn compressed_records_are_read(client: &Client) {
    client.subscribe(&json!({}));
    for codec in ["gzip", "snappy", "lz4", "zstd"] {
        // The client sends a batch uncompressed unless that makes it smaller.
        let message = json!({ "data": codec.repeat(1_000), "content_type": "application/json" });
        Program::Python.run(client, &json!({ "producer": { "compression.type": codec }, "publish": [message] }));
        assert_eq!(client.take_one()["data"], message["data"]);
    }
}

fn aborted_records_are_neither_delivered_nor_left_in_the_depth(client: &Client) {
    client.subscribe(&json!({}));
    // The last offsets of the partition are aborted records and a marker, which no consumer sees.
    let transactions = [(0..2, false), (2..4, true), (4..6, false), (6..8, true)]
        .map(|(numbers, is_aborted)| json!({ "publish": numbered(numbers), "is_aborted": is_aborted }));
    Program::Python.run(client, &json!({ "producer": { "transactional.id": "shop" }, "transactions": transactions }));
    expect_in_order(client, (0..2).chain(4..6));
    client.expect_none();
    client.expect_counts([0, 0, 0]);
}

fn a_binary_key_orders_its_records(client: &Client) {
    client.subscribe(&json!({}));
    let mut messages = numbered(0..3);
    for message in &mut messages {
        message["ordering_key"] = json!({ "base64": BINARY });
    }
    Program::Python.run(client, &json!({ "publish": messages }));
    let first = client.take_one();
    assert_eq!([&first["data"], &first["ordering_key"]], [&json!(0), &json!(BINARY)]);
    client.expect_none();
    client.ack(&[first]);
    expect_in_order(client, 1..3);
}

fn a_cloud_event_follows_the_kafka_binding(client: &Client) {
    client.subscribe(&json!({}));
    let attributes = [("ce-specversion", "1.0"), ("ce-id", "e-1"), ("ce-source", "/shop"), ("ce-type", "order.paid")];
    client.publish(&attributes, "paid");
    client.ack(&[client.take_one()]);
    let headers = &Program::Python.run(client, &json!({ "group": "shipping", "consume": 1 }))[0]["headers"];
    for (name, value) in attributes {
        assert_eq!(headers[name.replace('-', "_")], value, "{headers}");
    }
    let headers = json!({ "ce_specversion": "1.0", "ce_id": "e-2", "ce_source": "/depot", "ce_type": "order.shipped" });
    Program::Python.run(client, &json!({ "publish": [{ "data": 7, "headers": headers }] }));
    let event = &client.pull_with("billing", &json!({ "format": "cloudevents", "wait_ms": 30_000 }))[0]["event"];
    assert_eq!([&event["id"], &event["source"], &event["type"]], ["e-2", "/depot", "order.shipped"]);
}

/// A message with JSON and a binary one.
fn orders() -> [Value; 2] {
    let headers = json!({ "traceparent": TRACE, "region": "Zürich" });
    [
        json!({ "ordering_key": "shop-7", "headers": headers, "content_type": "application/json", "data": { "total": 12.5 } }),
        json!({ "ordering_key": "shop-8", "headers": headers, "content_type": "application/octet-stream", "data_base64": BINARY }),
    ]
}

/// Expects [`orders`] in any order. Clients and the queue-bridge add headers of their own.
#[track_caller]
fn expect_orders(messages: &[Value]) {
    assert_eq!(messages.len(), 2, "{messages:#?}");
    for order in orders() {
        let found = messages.iter().find(|message| message["ordering_key"] == order["ordering_key"]);
        let found = found.unwrap_or_else(|| panic!("the key {} is not in {messages:#?}", order["ordering_key"]));
        for field in ["/content_type", "/data", "/data_base64", "/headers/traceparent", "/headers/region"] {
            assert_eq!(found.pointer(field), order.pointer(field), "{field} of {found:#}");
        }
    }
}

/// Messages of one key, whose payloads are these numbers.
fn numbered(numbers: impl Iterator<Item = u32>) -> Vec<Value> {
    numbers.map(|number| json!({ "data": number, "content_type": "application/json", "ordering_key": "k" })).collect()
}

#[track_caller]
fn expect_in_order(client: &Client, numbers: impl Iterator<Item = u32>) {
    for number in numbers {
        let message = client.take_one();
        assert_eq!(message["data"], number);
        client.ack(&[message]);
    }
}

#[derive(Clone, Copy)]
enum Program {
    /// pika or confluent-kafka.
    Python,
    Spring,
}

impl Program {
    /// Starts a job on the client's topic, and waits until the program has declared what it needs.
    fn start(self, client: &Client, job: &Value) -> RunningClient {
        let installed = real_input_dir().join("queue-clients");
        assert!(installed.join("prepared").is_file(), "the clients are not installed; run `cargo xtask test brokers`");
        let mut command;
        match self {
            Program::Python => {
                command = Command::new(installed.join("venv/bin/python"));
                command.arg(repository().join("tests/real-input/queue/clients/native.py"));
            }
            Program::Spring => {
                command = Command::new("java");
                command.args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8"]);
                // Java decodes its arguments by the locale.
                command.args(["-cp", "classes:lib/*", "shop.Shop"]).env("LC_ALL", "C.UTF-8");
                command.current_dir(installed.join("spring"));
            }
        }
        let broker = if client.backend == Backend::Kafka { "kafka" } else { "rabbitmq" };
        let output = NamedTempFile::new().unwrap();
        command.args([broker, &client.servers, &client.topic, &job.to_string()]).stdin(Stdio::null());
        command.stdout(output.as_file().try_clone().unwrap()).stderr(output.as_file().try_clone().unwrap());
        let mut running = RunningClient { child: command.spawn().unwrap(), output };
        eventually("the native client is ready", || {
            let printed = running.printed();
            if running.has_succeeded() || printed.lines().any(|line| line == "ready") { Ok(()) } else { Err(printed) }
        });
        running
    }

    fn run(self, client: &Client, job: &Value) -> Vec<Value> {
        self.start(client, job).finish()
    }
}

/// A native client; killed when it is dropped.
struct RunningClient {
    child: Child,
    output: NamedTempFile,
}

impl RunningClient {
    /// Waits for its end, and returns the messages that it consumed.
    fn finish(mut self) -> Vec<Value> {
        eventually("the native client ends", || if self.has_succeeded() { Ok(()) } else { Err(self.printed()) });
        let printed = self.printed();
        printed.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Panics if it has failed.
    fn has_succeeded(&mut self) -> bool {
        let status = self.child.try_wait().unwrap();
        assert!(status.is_none_or(|status| status.success()), "the native client failed:\n{}", self.printed());
        status.is_some()
    }

    fn printed(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.output.path()).unwrap()).into_owned()
    }
}

impl Drop for RunningClient {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "it has ended already");
        basics::ignore_error(self.child.wait(), "it has been waited for already");
    }
}
