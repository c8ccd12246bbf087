//! Clients that services use, in front of and behind the queue-bridge: each message is read directly and through it.

use super::{Broker, on_channel};
use crate::QueueBridgeConfig;
use crate::tests::harness::Harness;
use lapin::options::QueueDeclareOptions;
use lapin::types::FieldTable;
use queue_rabbitmq::routes::{ExportConfig, ImportConfig};
use serde_json::{Value, json};
use std::process::Command;
use std::sync::Arc;
use testkit::eventually;
use testkit::rabbitmq::prepared;

fn bridge(broker: &Broker) -> Harness {
    let text = |text: &str| text.to_owned();
    let mut config = QueueBridgeConfig::default();
    config.rabbitmq.url = broker.url();
    config.rabbitmq.import = vec![ImportConfig { queue: text("in"), topic: text("orders"), tenant: text("default") }];
    config.rabbitmq.export = vec![ExportConfig {
        topic: text("orders"),
        tenant: text("default"),
        exchange: text(""),
        routing_key: text("out"),
        subscription: text("rabbitmq"),
    }];
    Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, config)
}

#[test]
fn what_python_services_send_is_the_same_behind_the_queue() {
    let dir = prepared();
    assert!(
        dir.join("prepared").is_file(),
        "the clients of RabbitMQ are not installed; run `cargo xtask test rabbitmq`"
    );
    let broker = Broker::start();
    let bridge = bridge(&broker);
    let is_there = async |channel: lapin::Channel, queue: &str| {
        let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
        channel.queue_declare(queue.into(), passive, FieldTable::default()).await.is_ok()
    };
    for queue in ["in", "out"] {
        eventually("the queue is made", || on_channel(&broker, async |channel| is_there(channel, queue).await));
    }
    let mut command = Command::new(dir.join("venv/bin/python"));
    let output = command.arg(dir.join("clients.py")).arg(broker.port.to_string()).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}");

    let messages = bridge.pull(json!({ "max_messages": 100 }));
    let find = |id: &str| messages.iter().find(|message| message["id"] == id).unwrap().clone();
    let order = find("aio-pika");
    assert_eq!(order["headers"]["retry"], json!({ "amqp_type": "f", "base64": "P4zMzQ==", "value": 1.1 }));
    let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03";
    assert_eq!((&order["headers"]["traceparent"], &order["headers"]["Traceparent"]), (&json!(trace), &Value::Null));
    assert_eq!((&find("text")["content_type"], &find("text")["data"]), (&json!(""), &json!("1.10")));
    assert_eq!(find("event-7")["headers"]["ce-urgent"], "True");
}
