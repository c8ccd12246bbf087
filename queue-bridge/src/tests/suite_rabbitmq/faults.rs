//! Nothing lost between services and RabbitMQ, whatever happens to the broker, the wire, a consumer or this process.
//!
//! Each test publishes under load while something breaks, on both ways: by HTTP for the queue `out` of the broker, and by AMQP to
//! its queue `in`. Whatever was acknowledged has to be accounted for at the end: delivered, still there, or a dead letter.

use super::broker::Broker;
use super::proxy::Proxy;
use super::{REST, on_channel, routes};
use crate::tests::harness::Harness;
use futures_util::Stream;
use lapin::options::{
    BasicConsumeOptions, BasicPublishOptions, ConfirmSelectOptions, QueueBindOptions, QueueDeclareOptions,
    QueueDeleteOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Confirmation, Connection, ConnectionProperties};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::binary_path;
use testkit::{DEADLINE, eventually, reserve_address};
use tokio::runtime::Runtime;

/// Messages that may be in flight at once: each broken connection may duplicate this many.
const WINDOW: usize = 1_000;
/// Messages that a service has on their way to RabbitMQ at once.
const BURST: usize = 50;
/// A test proves something only with more messages than this.
const TOO_FEW: usize = 50;
/// How long messages are published before and after something breaks.
const WHILE: Duration = Duration::from_millis(700);

/// Ids of messages that were acknowledged.
type Acknowledged = Mutex<BTreeSet<String>>;

/// Publishes to `topic` until it is told to stop. A request that fails or times out is retried.
fn publish_by_http(address: SocketAddr, topic: &str, name: &str, stop: &AtomicBool, acknowledged: &Acknowledged) {
    let path = format!("/api/v1/queue/topics/{topic}/messages");
    let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
    let mut number = 0;
    while !stop.load(Ordering::Relaxed) {
        let id = format!("{name}-{number}");
        match connection.request("POST", &path, &[("idempotency-key", &id)], id.as_bytes()) {
            Ok(response) if response.status < 300 => {
                acknowledged.lock().unwrap().insert(id);
                number += 1;
            }
            Ok(response) => panic!("{}", response.text()),
            Err(_) => match HttpConnection::connect(address, DEADLINE) {
                Ok(again) => connection = again,
                Err(_) => std::thread::sleep(Duration::from_millis(20)),
            },
        }
    }
}

/// Publishes to the queue `in` of the broker until it is told to stop, and notes what the broker confirmed.
fn publish_by_amqp(url: &str, stop: &AtomicBool, acknowledged: &Acknowledged) {
    let work = async {
        let mut number = 0;
        while !stop.load(Ordering::Relaxed) {
            let connecting = Connection::connect(url, ConnectionProperties::default());
            if let Ok(Ok(connection)) = tokio::time::timeout(Duration::from_secs(5), connecting).await {
                let living = publish_while_connected(&connection, stop, acknowledged, &mut number);
                // The library does not end everything that waits for a connection that has gone.
                let gone = async {
                    while connection.status().connected() && !stop.load(Ordering::Relaxed) {
                        tokio::time::sleep(Duration::from_millis(20)).await;
                    }
                };
                tokio::select! {
                    _ = living => {}
                    () = gone => {}
                }
            }
            number += 1;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let runtime = Runtime::new().unwrap();
    runtime.block_on(work);
    // What still waits for a broker that has gone is left behind.
    runtime.shutdown_background();
}

async fn publish_while_connected(
    connection: &Connection,
    stop: &AtomicBool,
    acknowledged: &Acknowledged,
    number: &mut u32,
) -> lapin::Result<()> {
    let channel = connection.create_channel().await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    while !stop.load(Ordering::Relaxed) {
        let mut sent = Vec::new();
        for _ in 0..BURST {
            let id = format!("amqp-{number}");
            let properties = BasicProperties::default().with_message_id(id.as_str().into()).with_delivery_mode(2);
            let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
            let confirm = channel.basic_publish("".into(), "in".into(), options, id.as_bytes(), properties).await?;
            sent.push((id, confirm));
            *number += 1;
        }
        for (id, confirm) in sent {
            // Where there is no queue all of them come back.
            if matches!(confirm.await?, Confirmation::Ack(None)) {
                acknowledged.lock().unwrap().insert(id);
            }
        }
    }
    Ok(())
}

/// The ids of the messages in a queue of the broker, which is emptied.
fn drained(broker: &Broker, queue: &str) -> Vec<String> {
    on_channel(broker, async |channel| {
        let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
        let waiting = channel.queue_declare(queue.into(), passive, FieldTable::default()).await.unwrap();
        let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let mut consumer =
            channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await.unwrap();
        let mut found = Vec::new();
        for _ in 0..waiting.message_count() {
            let next = std::future::poll_fn(|cx| Pin::new(&mut consumer).poll_next(cx));
            let delivery = tokio::time::timeout(DEADLINE, next).await.unwrap().unwrap().unwrap();
            found.push(delivery.properties.message_id().as_ref().unwrap().as_str().to_owned());
        }
        found
    })
}

fn subscription(bridge: &Harness, topic: &str, what: &str) -> Value {
    let path = format!("/api/v1/queue/topics/{topic}/subscriptions/rabbitmq{what}");
    bridge.request("GET", &path, &[], &[]).json().unwrap()
}

/// Pulls from `orders` until there is nothing more, and settles all of it.
fn consumed(address: SocketAddr) -> Vec<String> {
    let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
    let mut call = |what: &str, body: Value| {
        let path = format!("/api/v1/queue/topics/orders/subscriptions/billing/{what}");
        connection.request("POST", &path, &[], body.to_string().as_bytes()).unwrap().json().unwrap()
    };
    let mut found = Vec::new();
    loop {
        let messages = call("pull", json!({ "max_messages": 1_000, "wait_ms": 500 }))["messages"].clone();
        let messages = messages.as_array().unwrap();
        if messages.is_empty() {
            return found;
        }
        found.extend(messages.iter().map(|message| message["id"].as_str().unwrap().to_owned()));
        let acks = messages.iter().map(|message| json!({ "receipt": message["receipt"], "action": "ack" }));
        call("settle", acks.collect());
    }
}

#[track_caller]
fn wait_for_enough(acknowledged: &Acknowledged) {
    eventually("enough messages are published", || acknowledged.lock().unwrap().len() > TOO_FEW);
}

/// Accounts for every message that was acknowledged. `found` may hold messages whose response was lost.
#[track_caller]
fn check_account(what: &str, acknowledged: &Acknowledged, found: &[String], doubled_max: usize) {
    let acknowledged = acknowledged.lock().unwrap();
    assert!(acknowledged.len() > TOO_FEW, "{what}: too little was published to prove anything: {}", acknowledged.len());
    let known: BTreeSet<&String> = found.iter().collect();
    let lost: Vec<&String> = acknowledged.iter().filter(|id| !known.contains(id)).collect();
    assert!(lost.is_empty(), "{what}: {} of {} are lost, such as {}", lost.len(), acknowledged.len(), lost[0]);
    let doubled = found.len() - known.len();
    assert!(doubled <= doubled_max, "{what}: {doubled} of {} came again, and {doubled_max} may", acknowledged.len());
    println!("{what}: {} acknowledged, none lost, {doubled} doubled", acknowledged.len());
}

/// Checks that messages of one publisher came in the order in which they were published, those that came again left aside.
#[track_caller]
fn check_order(found: &[String]) {
    let mut newest: BTreeMap<&str, u32> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for id in found.iter().filter(|id| seen.insert(id.as_str())) {
        let (publisher, number) = id.rsplit_once('-').unwrap();
        let number = number.parse().unwrap();
        let before = newest.insert(publisher, number);
        assert!(before.is_none_or(|before| before < number), "{id} came after {before:?}");
    }
}

/// Publishes on both ways while `fault` happens, and accounts for each message. `faults` is how often a connection breaks.
#[track_caller]
fn check(broker: &mut Broker, bridge: &Harness, faults: usize, fault: impl FnOnce(&mut Broker)) {
    eventually("the routes are open", || {
        let metrics = bridge.request("GET", "/metrics", &[], &[]).text();
        metrics
            .lines()
            .filter(|line| line.starts_with("outrigger_queue_broker_connected") && line.ends_with(" 1"))
            .count()
            == 3
    });
    std::thread::sleep(REST);
    let (stop, to_out, from_in) = (AtomicBool::new(false), Acknowledged::default(), Acknowledged::default());
    let url = broker.url();
    std::thread::scope(|scope| {
        for publisher in 0..4 {
            let (stop, to_out, address) = (&stop, &to_out, bridge.address);
            scope.spawn(move || publish_by_http(address, "mails", &format!("http-{publisher}"), stop, to_out));
        }
        scope.spawn(|| publish_by_amqp(&url, &stop, &from_in));
        std::thread::sleep(WHILE);
        fault(broker);
        std::thread::sleep(WHILE);
        [&to_out, &from_in].into_iter().for_each(wait_for_enough);
        stop.store(true, Ordering::Relaxed);
    });
    eventually("everything is forwarded", || subscription(bridge, "mails", "")["depth"] == 0);
    let forwarded = drained(broker, "out");
    check_account("to RabbitMQ", &to_out, &forwarded, faults * WINDOW);
    check_order(&forwarded);
    eventually("everything is taken", || super::count(broker, "in") == 0);
    check_account("from RabbitMQ", &from_in, &consumed(bridge.address), faults * WINDOW);
}

#[test]
fn no_message_is_lost_when_rabbitmq_is_killed_under_load() {
    let mut broker = Broker::start();
    let bridge = super::bridge(&broker);
    check(&mut broker, &bridge, 1, |broker| {
        broker.kill();
        std::thread::sleep(WHILE);
        broker.run().unwrap();
    });
}

#[test]
fn no_message_is_lost_when_rabbitmq_is_stopped_and_started() {
    let mut broker = Broker::start();
    let bridge = super::bridge(&broker);
    check(&mut broker, &bridge, 1, |broker| {
        // One that does not stop by itself is ended, as an operator would do it.
        let is_stopped = broker.control(&["stop_app"]).is_ok();
        std::thread::sleep(WHILE);
        if !is_stopped || broker.control(&["start_app"]).is_err() {
            broker.kill();
            broker.run().unwrap();
        }
    });
}

#[test]
fn messages_wait_while_rabbitmq_is_short_of_memory_and_none_is_sent_twice() {
    let mut broker = Broker::start();
    let bridge = super::bridge(&broker);
    check(&mut broker, &bridge, 0, |broker| {
        broker.control(&["set_vm_memory_high_watermark", "absolute", "1MB"]).unwrap();
        std::thread::sleep(2 * WHILE);
        assert!(
            subscription(&bridge, "mails", "")["depth"].as_u64().unwrap() > 0,
            "the broker takes messages all the same"
        );
        broker.control(&["set_vm_memory_high_watermark", "absolute", "4GB"]).unwrap();
    });
}

#[test]
fn no_message_is_lost_when_the_wire_is_cut_between_publish_and_confirm() {
    const CUTS: u32 = 3;
    let mut broker = Broker::start();
    let proxy = Proxy::before(broker.port);
    let bridge = Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, routes(proxy.url()));
    check(&mut broker, &bridge, CUTS as usize, |_| {
        for _ in 0..CUTS {
            proxy.cut_at_confirm();
            eventually("the wire is cut", || proxy.pending() == 0);
        }
    });
}

#[test]
fn queues_that_are_deleted_under_us_are_made_anew_and_lose_nothing_that_comes_later() {
    let mut broker = Broker::start();
    let bridge = super::bridge(&broker);
    check(&mut broker, &bridge, 0, |_| ());
    for queue in ["in", "out"] {
        on_channel(&broker, async |channel| {
            channel.queue_delete(queue.into(), QueueDeleteOptions::default()).await.unwrap()
        });
    }
    // It takes the first message to notice that `out` is gone, so nothing waits for it.
    check_without_waiting(&broker, &bridge);
}

#[track_caller]
fn check_without_waiting(broker: &Broker, bridge: &Harness) {
    let (stop, acknowledged) = (AtomicBool::new(false), Acknowledged::default());
    std::thread::scope(|scope| {
        scope.spawn(|| publish_by_http(bridge.address, "mails", "later", &stop, &acknowledged));
        std::thread::sleep(WHILE);
        wait_for_enough(&acknowledged);
        stop.store(true, Ordering::Relaxed);
    });
    eventually("everything is forwarded", || subscription(bridge, "mails", "")["depth"] == 0);
    check_account("to RabbitMQ", &acknowledged, &drained(broker, "out"), 0);
    eventually("the queue to consume is there again", || {
        on_channel(broker, async |channel| {
            let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
            channel.queue_declare("in".into(), passive, FieldTable::default()).await.is_ok()
        })
    });
}

/// Under load, and while the binding comes and goes: the library hands returned messages to the wrong confirms.
#[test]
fn each_message_that_nothing_is_bound_for_is_a_dead_letter_and_no_other_is() {
    let broker = Broker::start();
    let bridge = super::bridge(&broker);
    let (stop, acknowledged) = (AtomicBool::new(false), Acknowledged::default());
    std::thread::scope(|scope| {
        for publisher in 0..4 {
            let (stop, acknowledged, address) = (&stop, &acknowledged, bridge.address);
            scope.spawn(move || publish_by_http(address, "lost", &publisher.to_string(), stop, acknowledged));
        }
        on_channel(&broker, async |channel| {
            let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
            channel.queue_declare("bound".into(), durable, FieldTable::default()).await.unwrap();
            for _ in 0..20 {
                let (queue, exchange, key) = ("bound".into(), "amq.direct".into(), "nobody".into());
                let options = QueueBindOptions::default();
                channel.queue_bind(queue, exchange, key, options, FieldTable::default()).await.unwrap();
                tokio::time::sleep(Duration::from_millis(50)).await;
                let (queue, exchange, key) = ("bound".into(), "amq.direct".into(), "nobody".into());
                channel.queue_unbind(queue, exchange, key, FieldTable::default()).await.unwrap();
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        });
        stop.store(true, Ordering::Relaxed);
    });
    eventually("each has its fate", || subscription(&bridge, "lost", "")["depth"] == 0);
    let mut found = drained(&broker, "bound");
    assert!(found.len() > 50, "too few found their queue: {}", found.len());
    let mut from = 0;
    let mut dead = 0;
    loop {
        let page = subscription(&bridge, "lost", &format!("/dead-letters?limit=1000&from={from}"));
        for letter in page["dead_letters"].as_array().unwrap() {
            assert_eq!(letter["reason"], "unroutable");
            found.push(letter["id"].as_str().unwrap().to_owned());
            dead += 1;
        }
        match page["next"].as_u64() {
            Some(next) => from = next,
            None => break,
        }
    }
    assert!(dead > 50, "too few found none: {dead}");
    check_account("with and without a binding", &acknowledged, &found, 0);
}

#[test]
fn messages_of_a_consumer_that_dies_in_mid_lease_go_to_the_next_one() {
    let broker = Broker::start();
    let bridge = super::bridge(&broker);
    let (stop, acknowledged) = (AtomicBool::new(false), Acknowledged::default());
    std::thread::scope(|scope| {
        scope.spawn(|| publish_by_amqp(&broker.url(), &stop, &acknowledged));
        std::thread::sleep(2 * WHILE);
        wait_for_enough(&acknowledged);
        stop.store(true, Ordering::Relaxed);
    });
    eventually("everything is taken", || super::count(&broker, "in") == 0);
    // It has them, and is never heard of again.
    const LEASE: Duration = Duration::from_secs(4);
    let leased = Instant::now();
    let held = bridge.pull(json!({ "max_messages": 40, "lease_ms": LEASE.as_millis() }));
    assert_eq!(held.len(), 40);
    let others = consumed(bridge.address);
    let is_held = |message: &Value| others.iter().all(|id| message["id"] != id.as_str());
    assert!(held.iter().all(is_held) || leased.elapsed() >= LEASE, "they are leased");
    let mut found = others;
    // Counting would not do: `found` also has the messages whose confirmation came after the publisher had stopped.
    let is_complete = |found: &[String]| acknowledged.lock().unwrap().is_subset(&found.iter().cloned().collect());
    eventually("the leased messages come again", || {
        found.extend(consumed(bridge.address));
        is_complete(&found)
    });
    check_account("after the lease", &acknowledged, &found, 0);
    assert_eq!(bridge.settle(&held[0], "ack"), "lease_lost");
}

/// A process that does not outlive its test.
struct Killed(Child);

impl Killed {
    fn kill(&mut self) {
        basics::ignore_error(self.0.kill(), "it has ended already");
        basics::ignore_error(self.0.wait(), "it has been waited for already");
    }
}

impl Drop for Killed {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Starts the program itself, with a route to the broker.
fn start_process(dir: &Path, address: SocketAddr, broker: &str) -> Killed {
    let config = dir.join("outrigger.yaml");
    let text = format!(
        "data_dir: {}\nqueue:\n  http: {{ listen: \"{address}\" }}\n  rabbitmq:\n    url: \"{broker}\"\n    \
         import: [{{ queue: in, topic: orders }}]\n    export: [{{ topic: mails, routing_key: out }}]\n",
        dir.join("data").display()
    );
    std::fs::write(&config, text).unwrap();
    let log = std::fs::File::options().create(true).append(true).open(dir.join("log")).unwrap();
    let mut command = Command::new(binary_path());
    command.args(["queue-bridge", "--config"]).arg(&config).stdin(Stdio::null());
    Killed(command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap())
}

#[test]
fn no_message_is_lost_or_overtaken_when_the_queue_bridge_is_killed_under_load() {
    let broker = Broker::start();
    let (dir, address) = (tempfile::tempdir().unwrap(), reserve_address().unwrap());
    let (stop, acknowledged, from_in) = (AtomicBool::new(false), Acknowledged::default(), Acknowledged::default());
    let is_ready = || get(address, "/readyz", DEADLINE).is_ok_and(|response| response.status == 200);
    let mut process = start_process(dir.path(), address, &broker.url());
    eventually("the queue-bridge is ready", is_ready);
    std::thread::sleep(REST);
    const KILLS: usize = 3;
    std::thread::scope(|scope| {
        for publisher in 0..4 {
            let (stop, acknowledged) = (&stop, &acknowledged);
            scope.spawn(move || publish_by_http(address, "mails", &format!("http-{publisher}"), stop, acknowledged));
        }
        scope.spawn(|| publish_by_amqp(&broker.url(), &stop, &from_in));
        for _ in 0..KILLS {
            std::thread::sleep(WHILE);
            process.kill();
            process = start_process(dir.path(), address, &broker.url());
            eventually("the queue-bridge is ready again", is_ready);
        }
        std::thread::sleep(WHILE);
        [&acknowledged, &from_in].into_iter().for_each(wait_for_enough);
        stop.store(true, Ordering::Relaxed);
    });
    let path = "/api/v1/queue/topics/mails/subscriptions/rabbitmq";
    let depth = || get(address, path, DEADLINE).unwrap().json().unwrap()["depth"].clone();
    eventually("everything is forwarded", || depth() == 0);
    let found = drained(&broker, "out");
    check_account("to RabbitMQ", &acknowledged, &found, KILLS * WINDOW);
    check_order(&found);
    eventually("everything is taken", || super::count(&broker, "in") == 0);
    check_account("from RabbitMQ", &from_in, &consumed(address), KILLS * WINDOW);
}
