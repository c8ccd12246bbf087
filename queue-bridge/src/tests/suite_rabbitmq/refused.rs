//! Messages that one side can never take: each is kept with its reason, can be sent again, and holds up no other.

use super::broker::Broker;
use super::{bridge, count, on_channel};
use crate::tests::harness::Harness;
use lapin::options::{
    BasicGetOptions, BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions, QueueDeleteOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Confirmation};
use serde_json::{Value, json};
use std::time::Duration;
use testkit::eventually;

/// The route of a queue or topic, as the API shows it.
fn route(bridge: &Harness, name: &str) -> Value {
    let routes = bridge.request("GET", "/api/v1/queue/routes", &[], &[]).json().unwrap()["routes"].clone();
    routes.as_array().unwrap().iter().find(|route| route["route"] == name).unwrap().clone()
}

/// Sends payloads of these lengths to the queue `in`, and waits until the broker has them.
fn send_to_broker(broker: &Broker, lengths: &[usize]) {
    on_channel(broker, async |channel| {
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        for length in lengths {
            let mut headers = FieldTable::default();
            headers.insert("a".into(), AMQPValue::LongString("b".into()));
            let properties = BasicProperties::default().with_delivery_mode(2).with_headers(headers);
            let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
            let payload = vec![b'x'; *length];
            let sending = channel.basic_publish("".into(), "in".into(), options, &payload, properties);
            assert!(matches!(sending.await.unwrap().await.unwrap(), Confirmation::Ack(None)));
        }
    });
}

/// The payloads of the queue `out`, in order, which is emptied.
fn taken(broker: &Broker) -> Vec<String> {
    on_channel(broker, async |channel| {
        let mut found = Vec::new();
        while let Some(message) = channel.basic_get("out".into(), BasicGetOptions { no_ack: true }).await.unwrap() {
            let payload = String::from_utf8(message.delivery.data.clone()).unwrap();
            found.push(payload.chars().take(20).collect());
        }
        found
    })
}

fn messages_in(bridge: &Harness, topic: &str) -> u64 {
    let topic = bridge.request("GET", &format!("/api/v1/queue/topics/{topic}"), &[], &[]).json().unwrap();
    topic["messages"].as_u64().unwrap_or(0)
}

#[test]
fn whatever_rabbitmq_takes_by_default_arrives_in_the_topic() {
    let broker = Broker::start();
    let bridge = bridge(&broker);
    eventually("the route is open", || route(&bridge, "in -> orders")["open"] == true);
    send_to_broker(&broker, &[1_000, 16 << 20, 2_000]);
    eventually("all are in the topic", || messages_in(&bridge, "orders") == 3);
}

#[test]
fn a_message_of_rabbitmq_that_can_never_be_taken_is_parked_there_and_what_came_later_goes_on() {
    // This version takes messages of 128 MiB.
    let broker = Broker::start_of_debian();
    let bridge = bridge(&broker);
    eventually("the route is open", || route(&bridge, "in -> orders")["open"] == true);
    send_to_broker(&broker, &[1_000, 17 << 20, 2_000]);
    eventually("the others are in the topic", || messages_in(&bridge, "orders") == 2);
    eventually("it is parked", || count(&broker, "in.refused") == 1 && count(&broker, "in") == 0);
    eventually("they are counted", || route(&bridge, "in -> orders")["moved"] == 2);
    let shown = route(&bridge, "in -> orders");
    assert_eq!((&shown["moved"], &shown["refused"], &shown["parked"]), (&json!(2), &json!(1), &json!(1)), "{shown}");
    let metrics = bridge.request("GET", "/metrics", &[], &[]).text();
    assert!(metrics.contains("outrigger_queue_broker_refused_messages_total{route=\"in -> orders\"} 1"), "{metrics}");

    let again = bridge.request("POST", "/api/v1/queue/routes/retake", &[], br#"{"queue":"in"}"#);
    assert_eq!(again.json().unwrap(), json!({ "count": 1 }), "{}", again.text());
    eventually("it is refused again", || route(&bridge, "in -> orders")["refused"] == 2);
    eventually("it is parked again", || count(&broker, "in.refused") == 1);
    on_channel(&broker, async |channel| {
        let parked = channel.basic_get("in.refused".into(), BasicGetOptions::default()).await.unwrap().unwrap();
        assert_eq!(parked.delivery.data.len(), 17 << 20);
        let headers = parked.delivery.properties.headers().clone().unwrap();
        let text = |name: &str| format!("{:?}", headers.inner().get(name));
        assert!(text("outrigger-refused").contains("16MiB") && text("a").contains('b'), "{headers:?}");
    });
}

#[test]
fn a_small_topic_takes_a_backlog_in_pieces_and_parking_survives_the_deletion_of_its_queue() {
    let broker = Broker::start();
    let bridge = bridge(&broker);
    assert_eq!(bridge.request("PUT", "/api/v1/queue/topics/orders", &[], br#"{"max_bytes":3000}"#).status, 200);
    eventually("the route is open", || route(&bridge, "in -> orders")["open"] == true);
    send_to_broker(&broker, &[5_000]);
    eventually("it is parked", || route(&bridge, "in -> orders")["parked"] == 1);
    on_channel(&broker, async |channel| {
        channel.queue_delete("in.refused".into(), QueueDeleteOptions::default()).await.unwrap();
    });
    // The topic is full after two. The others come as one batch, which is larger than the whole topic.
    send_to_broker(&broker, &[1_000, 1_000, 1_000, 1_000, 5_000, 1_000, 1_000, 1_000]);
    let mut done = 0;
    eventually("all that fit arrive", || {
        done += bridge.pull(json!({})).iter().filter(|message| bridge.settle(message, "ack") == "done").count();
        done == 7
    });
    let counted =
        ["expired_messages_total", "parked_messages"].map(|name| format!("{name}{{route=\"in -> orders\"}} 1"));
    eventually("one is parked, and one is counted as gone", || {
        let metrics = bridge.request("GET", "/metrics", &[], &[]).text();
        counted.iter().all(|line| metrics.contains(line))
    });
}

/// Services that correlate by the bytes of a UUID send such messages.
const BINARY_CORRELATION: &str = "
import pika, sys, uuid
channel = pika.BlockingConnection(pika.URLParameters(sys.argv[1])).channel()
channel.confirm_delivery()
channel.queue_declare('in.refused', durable=True)
for body, correlation in ('first', 'a'), ('binary', uuid.NAMESPACE_DNS.bytes), ('last', 'b'):
    channel.basic_publish('', 'in', body, pika.BasicProperties(message_id=body, correlation_id=correlation))
";

#[test]
fn a_message_with_a_binary_correlation_id_is_parked_and_arrives_by_a_retake() {
    let broker = Broker::start();
    let bridge = bridge(&broker);
    eventually("the route is open", || route(&bridge, "in -> orders")["open"] == true);
    let mut python = std::process::Command::new(testkit::rabbitmq::prepared().join("venv/bin/python"));
    assert!(python.args(["-c", BINARY_CORRELATION, &broker.url()]).status().unwrap().success());
    eventually("the others are in the topic", || messages_in(&bridge, "orders") == 2);
    // From a queue that the operator made, with other arguments than ours.
    let again = bridge.request("POST", "/api/v1/queue/routes/retake", &[], br#"{"queue":"in"}"#);
    assert_eq!(again.json().unwrap(), json!({ "count": 1 }));
    eventually("it is in the topic too", || messages_in(&bridge, "orders") == 3);
    let last = bridge.pull(json!({})).remove(2);
    assert!(last["data"] == "binary" && last["headers"]["outrigger-properties"]["base64"].is_string(), "{last}");
}

fn publish(bridge: &Harness, messages: &Value) {
    let body = json!({ "messages": messages }).to_string();
    let response = bridge.request("POST", "/api/v1/queue/topics/mails/messages/batch", &[], body.as_bytes());
    assert_eq!(response.status, 200, "{}", response.text());
}

fn forwarding(bridge: &Harness, what: &str) -> Value {
    let path = format!("/api/v1/queue/topics/mails/subscriptions/rabbitmq{what}");
    bridge.request("GET", &path, &[], &[]).json().unwrap()
}

#[test]
fn a_message_whose_headers_rabbitmq_has_no_room_for_is_a_dead_letter_and_what_came_later_goes_on() {
    let broker = Broker::start();
    let bridge = bridge(&broker);
    let headers: Value = (0..24).map(|number| (format!("h{number}"), json!("x".repeat(6_000)))).collect();
    publish(&bridge, &json!([{ "data": 1 }, { "data": 2, "headers": headers }, { "data": 3 }]));
    eventually("all have their fate", || forwarding(&bridge, "")["depth"] == 0);
    assert_eq!(taken(&broker), ["1", "3"]);
    let dead = forwarding(&bridge, "/dead-letters")["dead_letters"].clone();
    assert_eq!((&dead[0]["data"], &dead[0]["reason"]), (&json!(2), &json!("refused")));
    assert!(dead[0]["error"].as_str().unwrap().contains("headers take"), "{dead}");
}

#[test]
fn a_message_that_ends_the_channel_is_found_among_others_and_sent_again_once_the_cause_is_mended() {
    let broker = Broker::start_with("max_message_size = 1000000\n");
    let bridge = bridge(&broker);
    eventually("the route is open", || route(&bridge, "mails -> /out")["open"] == true);
    let large = "x".repeat(2_000_000);
    let mut messages: Vec<Value> = (0..20).map(|number| json!({ "data": number })).collect();
    messages.insert(7, json!({ "data": large }));
    messages.insert(12, json!({ "data": large }));
    publish(&bridge, &json!(messages));
    eventually("all have their fate", || forwarding(&bridge, "")["depth"] == 0);
    let mut found = taken(&broker);
    found.dedup();
    let mut seen = std::collections::BTreeSet::new();
    found.retain(|payload| seen.insert(payload.clone()));
    assert_eq!(found, (0..20).map(|number: u32| number.to_string()).collect::<Vec<_>>(), "each message, in order");
    let dead = forwarding(&bridge, "/dead-letters")["dead_letters"].clone();
    assert_eq!(dead.as_array().unwrap().len(), 2);
    assert_eq!(dead[0]["reason"], "refused");
    assert!(dead[0]["error"].as_str().unwrap().contains("max size"), "{}", dead[0]["error"]);
    assert_eq!(route(&bridge, "mails -> /out")["refused"], 2);

    broker.control(&["eval", "persistent_term:put(max_message_size, 100000000)."]).unwrap();
    broker.control(&["eval", "application:set_env(rabbit, max_message_size, 100000000)."]).unwrap();
    let path = "/api/v1/queue/topics/mails/subscriptions/rabbitmq/dead-letters/redrive";
    assert_eq!(bridge.request("POST", path, &[], br#"{"all":true}"#).json().unwrap()["count"], 2);
    eventually("they arrive", || forwarding(&bridge, "")["depth"] == 0);
    assert_eq!((taken(&broker).len(), &forwarding(&bridge, "")["dead_letters"]), (2, &json!(0)));
}

#[test]
fn messages_wait_while_the_queue_of_the_broker_is_full_and_none_is_given_up() {
    let broker = Broker::start();
    on_channel(&broker, async |channel| {
        let mut arguments = FieldTable::default();
        arguments.insert("x-max-length".into(), AMQPValue::LongInt(5));
        arguments.insert("x-overflow".into(), AMQPValue::LongString("reject-publish".into()));
        let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
        channel.queue_declare("out".into(), durable, arguments).await.unwrap();
    });
    let bridge = bridge(&broker);
    publish(&bridge, &(0..20).map(|number| json!({ "data": number })).collect());
    eventually("the queue is full", || count(&broker, "out") == 5);
    eventually("it is told", || !route(&bridge, "mails -> /out")["waiting_for"].is_null());
    std::thread::sleep(Duration::from_secs(2));
    assert_eq!((&forwarding(&bridge, "")["depth"], &forwarding(&bridge, "")["dead_letters"]), (&json!(15), &json!(0)));
    let mut found = Vec::new();
    eventually("all arrive", || {
        found.extend(taken(&broker));
        found.len() >= 20
    });
    found.sort_by_key(|number| number.parse::<u32>().unwrap());
    assert_eq!(found, (0..20).map(|number: u32| number.to_string()).collect::<Vec<_>>());
}
