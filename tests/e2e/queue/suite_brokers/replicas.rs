//! Replicas that end, hang or run short of memory cost redeliveries and nothing else.

use crate::queue::deployment::{Backend, Client, Cluster, Replica, payloads, start_replicas};
use rustix::process::Signal;
use serde_json::{Value, json};
use testkit::reserve_address;

#[test]
#[ignore = "suite brokers"]
fn replicas_on_rabbitmq_hold_nothing_of_their_own() {
    check(&Cluster::start(Backend::RabbitMq, 1));
}

#[test]
#[ignore = "suite brokers"]
fn replicas_on_kafka_hold_nothing_of_their_own() {
    check(&Cluster::start(Backend::Kafka, 1));
}

fn check(cluster: &Cluster) {
    a_new_replica_finds_all_that_a_killed_one_had(cluster);
    a_stopped_or_hanging_owner_is_replaced(cluster);
    large_messages_stay_within_the_memory_budget(cluster);
}

fn owner_client(replicas: &[Replica], topic: &str) -> Client {
    Client::new(&Vec::from_iter(replicas.iter().map(Replica::address)), topic)
}

fn a_new_replica_finds_all_that_a_killed_one_had(cluster: &Cluster) {
    let first = start_replicas(&cluster.config(), 1);
    let client = owner_client(&first, "killed");
    client.subscribe(&json!({ "max_attempts": 4 }));
    client.publish_batch((0..300).map(|number| json!({ "data": number })));
    let messages = client.take(300);
    client.settle(&messages[0], &json!({ "action": "reject" }));
    client.settle(&messages[1], &json!({ "action": "nack", "delay_ms": 5_000 }));
    client.publish(&[("outrigger-delay", "5s")], "delayed");
    // Acknowledgements have no confirm, and reach the broker within a moment.
    std::thread::sleep(std::time::Duration::from_secs(1));
    drop(first);

    let second = start_replicas(&cluster.config(), 1);
    let client = owner_client(&second, "killed");
    assert_eq!(client.try_settle(&messages[2..3], &json!({ "action": "ack" })), ["lease_lost"]);
    let again = client.take(300);
    let wanted = [&messages[1..], &[json!({ "data": "delayed" })]].concat();
    assert_eq!(payloads(&again), payloads(&wanted));
    assert_eq!(again.iter().find(|message| message["id"] == messages[1]["id"]).unwrap()["attempt"], 2);
    assert_eq!(payloads(&client.dead_letters()), payloads(&messages[..1]));
    assert_eq!(client.subscribe(&json!({}))["max_attempts"], 4);
}

/// The index of the replica that reports a subscription's depth.
fn owner(replicas: &[Replica], topic: &str) -> usize {
    let series =
        format!(r#"outrigger_queue_depth_messages{{tenant="default",topic="{topic}",subscription="billing"}}"#);
    replicas.iter().position(|replica| replica.metric(&series).is_some()).unwrap()
}

fn a_stopped_or_hanging_owner_is_replaced(cluster: &Cluster) {
    let mut replicas = start_replicas(&cluster.config(), 3);
    let client = owner_client(&replicas, "moved");
    client.subscribe(&json!({}));
    client.publish_batch((0..100).map(|number| json!({ "data": number })));
    let (even, odd): (Vec<Value>, Vec<Value>) =
        client.take(100).into_iter().partition(|message| message["data"].as_u64().unwrap() % 2 == 0);
    // The stop follows at once, so that the broker has not yet committed these acknowledgements.
    let stopped = owner(&replicas, "moved");
    client.ack(&odd);
    replicas.remove(stopped).process.stop();

    let client = owner_client(&replicas, "moved");
    client.expect_none();
    assert_eq!(client.try_settle(&even, &json!({ "action": "release" })), ["done"; 50], "leases outlast a stop");
    assert_eq!(payloads(&client.take(50)), payloads(&even), "what was settled before a stop stays settled");
    client.expect_none();
    let hanging = replicas.remove(owner(&replicas, "moved"));
    hanging.process.signal(Signal::STOP);

    let client = owner_client(&replicas, "moved");
    let mut again = Vec::new();
    let pull = json!({ "max_messages": 100, "wait_ms": 5_000, "lease_ms": 600_000 }).to_string();
    testkit::eventually("the last replica has the messages", || {
        let response = client.request("POST", "/subscriptions/billing/pull", &[], pull.as_bytes());
        again.extend(response.json().unwrap()["messages"].as_array().cloned().unwrap_or_default());
        again.len() >= 50
    });
    hanging.process.signal(Signal::CONT);
    hanging.wait_until_ready();
    assert_eq!(payloads(&again), payloads(&even));
    Client::new(&[hanging.address()], "moved").expect_counts([50, 50, 0]);
    Client::new(&[hanging.address()], "moved").ack(&again);
    client.expect_counts([0, 0, 0]);
}

fn large_messages_stay_within_the_memory_budget(cluster: &Cluster) {
    const COUNT: usize = 240;
    let config = json!({ "memory": { "budget": "256MiB" }, "queue": { "backend": cluster.config() } });
    let replica = Replica::start_at(reserve_address().unwrap(), config);
    replica.wait_until_ready();
    // A subscription may hold 32 MiB of these 120.
    let filler = "x".repeat(512 * 1024);
    for (topic, key_count) in [("large", 0), ("large-with-keys", 8)] {
        let client = Client::new(&[replica.address()], topic);
        client.subscribe(&json!({}));
        for number in 0..COUNT {
            let key = format!("k{}", number % key_count.max(1));
            let number = number.to_string();
            let headers = [("outrigger-header-number", number.as_str()), ("outrigger-ordering-key", key.as_str())];
            client.publish(&headers[..if key_count == 0 { 1 } else { 2 }], &filler);
        }
        let mut numbers: Vec<usize> = Vec::new();
        let pull = json!({ "max_messages": 8, "wait_ms": 1_000, "lease_ms": 3_600_000 });
        while numbers.len() < COUNT {
            let messages = testkit::eventually(&format!("more than {} messages arrive", numbers.len()), || {
                let messages = client.pull_with("billing", &pull);
                assert!(replica.metric("outrigger_memory_reserved_bytes").unwrap() < f64::from(64 << 20));
                if messages.is_empty() { None } else { Some(messages) }
            });
            // One lease stays open, and must not hold up the other messages.
            client.ack(&messages[usize::from(key_count == 0 && numbers.is_empty())..]);
            numbers.extend(
                messages.iter().map(|message| message["headers"]["number"].as_str().unwrap().parse::<usize>().unwrap()),
            );
        }
        for key in 0..key_count {
            assert!(numbers.iter().filter(|number| *number % key_count == key).is_sorted(), "{numbers:?}");
        }
        numbers.sort_unstable();
        assert_eq!(numbers, Vec::from_iter(0..COUNT));
    }
}
