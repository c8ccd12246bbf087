//! Messages that leave a topic and come back through the broker.

use super::{Broker, Harness, count, on_channel, routes};
use lapin::options::{BasicGetOptions, BasicPublishOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use serde_json::json;
use std::sync::Arc;
use testkit::eventually;

const LOOPED: &str = "outrigger_queue_broker_looped_messages_total{route=\"in -> orders\"}";

/// Forwards a topic to an exchange, to which the queues `in` and `copy` are bound; `in` is read into `orders`.
fn bridge_from(broker: &Broker, topic: &str) -> Harness {
    on_channel(broker, async |channel| {
        for queue in ["in", "copy"] {
            let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
            channel.queue_declare(queue.into(), durable, FieldTable::default()).await.unwrap();
            let (options, arguments) = (QueueBindOptions::default(), FieldTable::default());
            channel.queue_bind(queue.into(), "amq.fanout".into(), "".into(), options, arguments).await.unwrap();
        }
    });
    let mut config = routes(broker.url());
    config.rabbitmq.export.truncate(1);
    config.rabbitmq.export[0].topic = topic.to_owned();
    config.rabbitmq.export[0].exchange = "amq.fanout".to_owned();
    Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, config)
}

fn stored(bridge: &Harness) -> u64 {
    bridge.request("GET", "/api/v1/queue/topics/orders", &[], &[]).json().unwrap()["messages"].as_u64().unwrap_or(0)
}

#[test]
fn a_message_that_a_binding_leads_back_into_its_topic_does_not_circle() {
    let broker = Broker::start();
    let bridge = bridge_from(&broker, "orders");
    bridge.publish(&[], "order");
    eventually("the message has come back", || bridge.metric(LOOPED) == Some(1));
    assert_eq!(stored(&bridge), 1);
    on_channel(&broker, async |channel| {
        let get = async || channel.basic_get("copy".into(), BasicGetOptions { no_ack: true }).await.unwrap();
        let properties = testkit::eventually_async("the broker has the copy", get).await.delivery.properties;
        channel
            .basic_publish("".into(), "in".into(), BasicPublishOptions::default(), b"reply", properties)
            .await
            .unwrap();
    });
    eventually("a reply with the same headers is stored, and comes back once", || bridge.metric(LOOPED) == Some(2));
    assert_eq!((stored(&bridge), count(&broker, "in")), (2, 0));
}

#[test]
fn messages_with_one_ordering_key_are_handed_out_one_at_a_time_behind_rabbitmq() {
    let broker = Broker::start();
    let bridge = bridge_from(&broker, "mails");
    for number in 0..10 {
        let headers = [("outrigger-ordering-key", "shop-7"), ("content-type", "application/json")];
        bridge.request("POST", "/api/v1/queue/topics/mails/messages", &headers, number.to_string().as_bytes());
    }
    eventually("the messages have come through", || stored(&bridge) == 10);
    for number in 0..10 {
        let [message] = &bridge.pull(json!({}))[..] else { panic!("one message at a time") };
        assert_eq!((&message["data"], &message["ordering_key"]), (&json!(number), &json!("shop-7")));
        assert_eq!(bridge.settle(message, "ack"), "done");
    }
}

#[test]
fn an_export_without_a_routing_key_uses_that_of_each_message() {
    let broker = Broker::start();
    on_channel(&broker, async |channel| {
        for (queue, pattern) in [("paid", "*.paid"), ("all", "#")] {
            let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
            channel.queue_declare(queue.into(), durable, FieldTable::default()).await.unwrap();
            let (options, arguments) = (QueueBindOptions::default(), FieldTable::default());
            channel.queue_bind(queue.into(), "amq.topic".into(), pattern.into(), options, arguments).await.unwrap();
        }
    });
    let mut config = routes(broker.url());
    config.rabbitmq.export.truncate(1);
    (config.rabbitmq.export[0].exchange, config.rabbitmq.export[0].routing_key) = ("amq.topic".into(), String::new());
    let bridge = Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, config);
    for key in ["order.paid", "order.placed"] {
        let headers = [("outrigger-routing-key", key)];
        assert_eq!(bridge.request("POST", "/api/v1/queue/topics/mails/messages", &headers, b"order").status, 201);
    }
    eventually("both arrive", || count(&broker, "all") == 2);
    assert_eq!(count(&broker, "paid"), 1);
}
