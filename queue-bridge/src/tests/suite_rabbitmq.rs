//! RabbitMQ beside the queue, with a real broker.

mod broker;
mod clients;
mod emulation;
mod faults;
mod proxy;
mod refused;
mod round_trips;

use super::harness::Harness;
use crate::QueueBridgeConfig;
use broker::Broker;
use lapin::options::{BasicGetOptions, BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Connection, ConnectionProperties};
use queue_rabbitmq::routes::{ExportConfig, ImportConfig};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use testkit::{DEADLINE, eventually};
use tokio::runtime::Runtime;

/// A broker that is killed right after a queue was made forgets its messages. So that tests are about our side, it rests before.
const REST: Duration = Duration::from_secs(2);

/// Does something on a channel.
fn on_channel<T>(broker: &Broker, work: impl AsyncFnOnce(lapin::Channel) -> T) -> T {
    let runtime = Runtime::new().unwrap();
    let url = broker.url();
    let working = async {
        let connection = Connection::connect(&url, ConnectionProperties::default()).await.unwrap();
        let result = work(connection.create_channel().await.unwrap()).await;
        connection.close(200, "OK".into()).await.unwrap();
        result
    };
    let result = runtime.block_on(async { tokio::time::timeout(DEADLINE, working).await });
    runtime.shutdown_background();
    result.expect("the broker responds")
}

fn count(broker: &Broker, queue: &str) -> u32 {
    on_channel(broker, async |channel| {
        let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
        let declared = channel.queue_declare(queue.into(), passive, FieldTable::default()).await;
        declared.map_or(0, |queue| queue.message_count())
    })
}

fn bridge(broker: &Broker) -> Harness {
    Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, routes(broker.url()))
}

/// From the queue `in` to `orders`, from `mails` to the queue `out`, and from `lost` to a routing key without a queue.
fn routes(url: String) -> QueueBridgeConfig {
    let mut config = QueueBridgeConfig::default();
    let text = |text: &str| text.to_owned();
    config.rabbitmq.url = url;
    config.rabbitmq.import = vec![ImportConfig { queue: text("in"), topic: text("orders"), tenant: text("default") }];
    let publish = |topic: &str, exchange: &str, routing_key: &str| ExportConfig {
        topic: text(topic),
        tenant: text("default"),
        exchange: text(exchange),
        routing_key: text(routing_key),
        subscription: text("rabbitmq"),
    };
    config.rabbitmq.export = vec![publish("mails", "", "out"), publish("lost", "amq.direct", "nobody")];
    config
}

fn publish(bridge: &Harness, topic: &str, from: u32, to: u32) {
    let messages: Vec<Value> = (from..to).map(|number| json!({ "data": number })).collect();
    let path = format!("/api/v1/queue/topics/{topic}/messages/batch");
    let response = bridge.request("POST", &path, &[], json!({ "messages": messages }).to_string().as_bytes());
    assert_eq!(response.status, 200, "{}", response.text());
}

#[test]
fn messages_go_both_ways_and_wait_while_the_broker_is_away() {
    check_both_ways(Broker::start_of_debian());
}

#[test]
fn messages_go_both_ways_with_the_newest_broker_too() {
    check_both_ways(Broker::start());
}

#[track_caller]
fn check_both_ways(mut broker: Broker) {
    let bridge = bridge(&broker);
    check_inbound(&broker, &bridge);
    check_unroutable(&bridge);

    publish(&bridge, "mails", 0, 2_000);
    eventually("2000 messages are forwarded", || count(&broker, "out") == 2_000);
    std::thread::sleep(REST);
    broker.kill();
    publish(&bridge, "mails", 2_000, 2_100);
    let gauge = "outrigger_queue_broker_connected{route=\"mails -> /out\"} 0";
    eventually("the broken connection is noticed", || {
        bridge.request("GET", "/metrics", &[], &[]).text().contains(gauge)
    });
    let json = [("content-type", "application/json")];
    let response = bridge.request("POST", "/api/v1/queue/topics/mails/messages", &json, b"2100");
    assert_eq!(response.status, 201);
    broker.run().unwrap();
    eventually("what was published meanwhile is forwarded", || count(&broker, "out") >= 2_101);
    let numbers = on_channel(&broker, async |channel| {
        let mut numbers = Vec::new();
        let options = BasicGetOptions { no_ack: true };
        while let Some(message) = channel.basic_get("out".into(), options).await.unwrap() {
            assert_eq!(message.delivery.properties.content_type().as_ref().unwrap().as_str(), "application/json");
            numbers.push(String::from_utf8(message.delivery.data.clone()).unwrap().parse::<u32>().unwrap());
        }
        numbers
    });
    let mut first = numbers.clone();
    first.dedup();
    assert_eq!(first, (0..2_101).collect::<Vec<u32>>(), "each message, in order");
}

/// A consumer that died before us has had them, so the broker marks them; they are two messages all the same.
#[test]
fn two_messages_of_one_id_stay_two_when_the_broker_hands_them_out_again() {
    let broker = Broker::start();
    on_channel(&broker, async |channel| {
        let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
        channel.queue_declare("in".into(), durable, FieldTable::default()).await.unwrap();
        let properties = BasicProperties::default().with_message_id("m-1".into());
        for _ in 0..2 {
            let options = BasicPublishOptions::default();
            channel.basic_publish("".into(), "in".into(), options, b"same", properties.clone()).await.unwrap();
        }
        for _ in 0..2 {
            let get = async || channel.basic_get("in".into(), BasicGetOptions::default()).await.unwrap();
            testkit::eventually_async("the broker hands out the message", get).await;
        }
    });
    let bridge = bridge(&broker);
    eventually("the messages are in the topic", || {
        let topic = bridge.request("GET", "/api/v1/queue/topics/orders", &[], &[]);
        topic.json().unwrap()["messages"] == 2
    });
    eventually("the broker has forgotten them", || count(&broker, "in") == 0);
}

/// Messages of a queue that a service uses by AMQP, with headers whose types count.
fn check_inbound(broker: &Broker, bridge: &Harness) {
    // A quorum queue can be looked up before it accepts messages. Once it has a consumer, it does.
    eventually("the queue is made and consumed", || {
        on_channel(broker, async |channel| {
            let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
            let declared = channel.queue_declare("in".into(), passive, FieldTable::default()).await;
            declared.is_ok_and(|queue| queue.consumer_count() > 0)
        })
    });
    on_channel(broker, async |channel| {
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        let mut headers = FieldTable::default();
        headers.insert("cloudEvents:type".into(), AMQPValue::LongString("order.paid".into()));
        headers.insert("count".into(), AMQPValue::LongInt(7));
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_message_id("m-1".into())
            .with_correlation_id("c-1".into())
            .with_headers(headers);
        // One id for two messages: neither is taken for the other.
        for body in [b"{\"a\":1}", b"{\"a\":1}"] {
            let options = BasicPublishOptions::default();
            let published = channel.basic_publish("".into(), "in".into(), options, body, properties.clone()).await;
            assert!(published.unwrap().await.unwrap().is_ack(), "the broker refused a message");
        }
    });
    let stored = || {
        let topic = bridge.request("GET", "/api/v1/queue/topics/orders", &[], &[]);
        topic.json().unwrap()["messages"].as_u64().unwrap_or(0)
    };
    eventually("the messages are in the topic", || stored() >= 2);
    assert_eq!(stored(), 2);
    let message = bridge.pull(json!({})).remove(0);
    assert_eq!((&message["id"], &message["data"]), (&json!("m-1"), &json!({ "a": 1 })));
    assert_eq!(message["headers"]["ce-type"], "order.paid");
    assert_eq!(message["headers"]["amqp-correlation-id"], "c-1");
    assert_eq!(message["headers"]["count"], json!({ "amqp_type": "I", "base64": "AAAABw==", "value": 7 }));
    eventually("the broker has forgotten them", || count(broker, "in") == 0);
}

/// A message that no queue is bound for is a dead letter, and only that one.
fn check_unroutable(bridge: &Harness) {
    publish(bridge, "lost", 0, 3);
    let path = "/api/v1/queue/topics/lost/subscriptions/rabbitmq/dead-letters";
    let dead = || bridge.request("GET", path, &[], &[]).json().unwrap()["dead_letters"].clone();
    eventually("unroutable messages are dead letters", || dead().as_array().is_some_and(|dead| dead.len() == 3));
    assert_eq!(dead()[0]["reason"], "unroutable");
}
