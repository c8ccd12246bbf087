//! A broker that is silent, down or short of memory: nothing is confirmed that it does not have.

use crate::queue::deployment::{Backend, Client, Cluster, Replica, payloads, start_replicas};
use serde_json::{Value, json};
use testkit::http_client::get;
use testkit::rabbitmq::RabbitMq;
use testkit::{DEADLINE, eventually, reserve_address};

#[test]
#[ignore = "suite brokers"]
fn an_outage_of_rabbitmq_is_reported_or_spooled() {
    let mut cluster = Cluster::start(Backend::RabbitMq, 1);
    a_silent_broker_confirms_nothing(&cluster);
    a_broker_that_is_down_is_waited_for(&mut cluster);
    consumers_drain_a_broker_that_blocks_publishers(&cluster);
    queues_that_an_operator_deletes_are_created_again(&cluster);
}

#[test]
#[ignore = "suite brokers"]
fn an_outage_of_kafka_is_reported_or_spooled() {
    let mut cluster = Cluster::start(Backend::Kafka, 1);
    a_silent_broker_confirms_nothing(&cluster);
    a_broker_that_is_down_is_waited_for(&mut cluster);
}

/// Publishes, and returns the status of a refusal that has a retry hint.
#[track_caller]
fn refusal(client: &Client) -> u16 {
    let response = client.request("POST", "/messages", &[], b"refused");
    assert!(response.header("retry-after").is_some(), "{} {}", response.status, response.text());
    response.status
}

#[track_caller]
fn publish_eventually(client: &Client, body: &str) {
    eventually("the broker confirms again", || client.request("POST", "/messages", &[], body.as_bytes()).status == 201);
}

/// Pulls until a message with this payload comes, whatever fails meanwhile, and returns the payloads up to it.
#[track_caller]
fn drain_until(client: &Client, last: &str) -> Vec<String> {
    let mut all = Vec::new();
    eventually("the last message arrives", || {
        let response = client.request("POST", "/subscriptions/billing/pull", &[], br#"{"wait_ms": 2000}"#);
        let messages = response.json().unwrap()["messages"].as_array().cloned().unwrap_or_default();
        if !messages.is_empty() {
            client.try_settle(&messages, &json!({ "action": "ack" }));
        }
        all.extend(payloads(&messages));
        all.iter().any(|payload| payload == last)
    });
    all
}

fn a_silent_broker_confirms_nothing(cluster: &Cluster) {
    let replicas = start_replicas(&cluster.config(), 1);
    let client = Client::new(&[replicas[0].address()], "silent");
    client.subscribe(&json!({}));
    client.publish(&[], "before");
    cluster.wires[0].silence();
    assert_eq!(refusal(&client), 504, "the first was sent, so its outcome is unknown");
    eventually("publishes are refused", || refusal(&client) == 503);
    cluster.wires[0].restore();
    publish_eventually(&client, "after");
    drain_until(&client, "after");
}

fn a_broker_that_is_down_is_waited_for(cluster: &mut Cluster) {
    let dir = tempfile::tempdir().unwrap();
    let address = reserve_address().unwrap();
    let mut spooling = json!({ "data_dir": dir.path().join("data"), "queue": { "backend": cluster.config() } });
    spooling["queue"]["backend"]["spool"] = json!(true);
    cluster.kill(0);

    let plain = Replica::start(&cluster.config());
    let client = Client::new(&[plain.address()], "down");
    assert_eq!(refusal(&client), 503);
    let readiness = get(plain.address(), "/readyz", DEADLINE).unwrap();
    assert!(readiness.status == 503 && readiness.text().contains("connecting to"), "{}", readiness.text());

    let spool = Replica::start_at(address, spooling.clone());
    spool.wait_until_ready();
    let spooled = Client::new(&[address], "down");
    for number in 0..50 {
        let response =
            spooled.request("POST", "/messages", &[("outrigger-ordering-key", "k")], number.to_string().as_bytes());
        assert_eq!((response.status, &response.json().unwrap()["spooled"]), (202, &json!(true)));
    }
    eventually("the spool counts them", || spool.metric("outrigger_queue_spooled_messages") == Some(50.0));
    drop(spool);
    let spool = Replica::start_at(address, spooling);
    cluster.run(0);
    plain.wait_until_ready();
    let mut arrived = drain_until(&client, "49");
    arrived.dedup();
    assert_eq!(arrived, Vec::from_iter((0..50).map(|number| number.to_string())));
    eventually("the spool is empty", || spool.metric("outrigger_queue_spooled_messages") == Some(0.0));
}

fn consumers_drain_a_broker_that_blocks_publishers(cluster: &Cluster) {
    let replicas = start_replicas(&cluster.config(), 1);
    let client = Client::new(&[replicas[0].address()], "blocked");
    client.subscribe(&json!({}));
    client.publish_batch((0..20).map(|number| json!({ "data": number })));
    cluster.rabbitmq[0].control(&["set_vm_memory_high_watermark", "0"]).unwrap();
    eventually("publishes are refused", || refusal(&client) == 503);
    client.ack(&client.take(10));
    client.expect_counts([10, 0, 0]);
    drop(replicas);

    // Even a replica that starts now, and so cannot write anything.
    let replica = Replica::start(&cluster.config());
    let client = Client::new(&[replica.address()], "blocked");
    replica.wait_until_ready();
    drain_until(&client, "19");
    cluster.rabbitmq[0].control(&["set_vm_memory_high_watermark", "0.6"]).unwrap();
    publish_eventually(&client, "after");
}

fn queues_that_an_operator_deletes_are_created_again(cluster: &Cluster) {
    let replicas = start_replicas(&cluster.config(), 1);
    let client = Client::new(&[replicas[0].address()], "deleted");
    client.publish(&[], "rejected");
    let message = client.take_one();
    cluster.rabbitmq[0].control(&["delete_queue", "__outrigger.letters.deleted.billing"]).unwrap();
    client.settle(&message, &json!({ "action": "reject" }));
    assert_eq!(payloads(&client.dead_letters()), ["rejected"]);
    cluster.rabbitmq[0].control(&["delete_queue", "deleted.billing"]).unwrap();
    client.publish(&[], "kept");
    assert_eq!(drain_until(&client, "kept"), ["kept"]);
    assert_eq!(client.call("GET", "/subscriptions/billing", &Value::Null)["dead_letters"], 1);

    client.call("PUT", "/subscriptions/audit", &json!({}));
    let delete = r#"rabbit_exchange:delete(rabbit_misc:r(<<"/">>, exchange, <<"deleted">>), false, <<"operator">>)."#;
    assert_eq!(cluster.rabbitmq[0].control(&["eval", delete]).unwrap().trim(), "ok");
    client.publish(&[], "for both");
    assert_eq!(payloads(&[client.take_one(), client.take_from("audit", 1).remove(0)]), ["for both"; 2]);
}

/// RabbitMQ refuses a message above its `max_message_size` by closing the channel, which fails the whole batch.
#[test]
#[ignore = "suite brokers"]
fn a_message_that_closes_the_channel_is_refused_alone() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("rabbitmq.conf"), "max_message_size = 100000\n").unwrap();
    let rabbitmq = RabbitMq::start(dir.path()).unwrap();
    let replicas = start_replicas(&json!({ "url": rabbitmq.url() }), 1);
    let client = Client::new(&[replicas[0].address()], "closing");
    client.subscribe(&json!({}));
    let large = "x".repeat(200_000);
    let response = client.request("POST", "/messages", &[], large.as_bytes());
    assert_eq!(response.status, 413, "{}", response.text());

    let batch = json!({ "messages": [{ "data": "before" }, { "data": large }, { "data": "after" }] });
    let response = client.call("POST", "/messages/batch", &batch);
    let codes: Vec<&Value> = (0..3).map(|index| &response["results"][index]["error"]["code"]).collect();
    assert_eq!(codes, [&Value::Null, &json!("too_large"), &Value::Null], "{response}");
    let mut arrived = drain_until(&client, "after");
    // The messages before the refused one are sent again, and so may be stored twice.
    arrived.sort();
    arrived.dedup();
    assert_eq!(arrived, ["after", "before"]);
}
