//! Replicas behind Envoy, on three nodes of each broker, go through random faults under load.
//!
//! Afterwards every confirmed message is processed or is a dead letter, no message was processed before the one before it with
//! its key, and the subscription is empty. Each kind of fault happens once, and five times in a soak. `FAILOVER_SEED` chooses
//! another order. A second installation and a native consumer read the same topic, and must get every message too.

mod neighbours;

use super::deployment::{Backend, Client, Cluster, Replica, metric, neighbour};
use neighbours::Neighbours;
use parking_lot::{Mutex, RwLock};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::{eventually, reserve_address};
use tests::environment::{is_soak, real_input_dir, rounds, series_seed};
use tests::real_input::ExternalProcess;

/// The load goes on until it has this many confirmed messages for each fault.
const MESSAGES_PER_FAULT: usize = 50;
const PUBLISHER_COUNT: usize = 3;
const CONSUMER_COUNT: usize = 3;
const KEYS_PER_PUBLISHER: usize = 8;
/// Addresses that the balancer knows. Two to five of them have a replica.
const SLOT_COUNT: usize = 5;

#[test]
#[ignore = "suite failover"]
fn faults_on_rabbitmq_lose_reorder_and_strand_nothing() {
    check(Cluster::start(Backend::RabbitMq, 3));
}

#[test]
#[ignore = "suite failover"]
fn faults_on_kafka_lose_reorder_and_strand_nothing() {
    check(Cluster::start(Backend::Kafka, 3));
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    KillReplica,
    StopReplica,
    HangReplica,
    ScaleUp,
    ScaleDown,
    KillConsumer,
    KillBrokerNode,
    CutConnections,
    ChangePolicy,
    RecreateTopic,
}

/// What publishers and consumers have done. A message is named `KEY/NUMBER`, or `PUBLISHER:NUMBER` without a key.
#[derive(Default)]
struct Load {
    confirmed: Mutex<BTreeSet<String>>,
    /// Publishers hold it for each round, so a writer pauses them.
    publishing: RwLock<()>,
    is_publishing_over: AtomicBool,
    is_over: AtomicBool,
}

/// Ends the load when the test fails, so that its threads can be joined.
struct EndOfLoad<'l>(&'l Load);

impl Drop for EndOfLoad<'_> {
    fn drop(&mut self) {
        self.0.is_publishing_over.store(true, Ordering::Relaxed);
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

/// The subscription of one installation.
struct Subscriber {
    client: Client,
    processed: Mutex<Vec<String>>,
    /// Consumers that are to die with the messages of their next pull.
    deaths: AtomicUsize,
}

impl Subscriber {
    /// When its replica last reported an exchange that was created again, in seconds since 1970.
    fn last_loss(&self) -> Option<f64> {
        metric(
            self.client.next_address(),
            r#"outrigger_queue_last_unexplained_timestamp_seconds{source="orders.billing",reason="unbound"}"#,
        )
    }
}

struct Fleet {
    neighbours: Neighbours,
    cluster: Cluster,
    slots: Vec<(SocketAddr, Option<Replica>)>,
    random: fastrand::Rng,
}

fn check(cluster: Cluster) {
    let seed = series_seed("FAILOVER_SEED", 1);
    let slots = Vec::from_iter((0..SLOT_COUNT).map(|_| (reserve_address().unwrap(), None)));
    let mut fleet = Fleet {
        neighbours: Neighbours::start(&cluster, "orders"),
        cluster,
        slots,
        random: fastrand::Rng::with_seed(seed),
    };
    for slot in 0..3 {
        fleet.start(slot);
    }
    let dir = tempfile::tempdir().unwrap();
    let balancer = start_balancer(dir.path(), &fleet.slots);
    let mut second_config = fleet.cluster.config();
    second_config["installation"] = json!("second");
    let second = Replica::start(&second_config);
    let subscribers = [balancer.address, second.address()].map(|address| Subscriber {
        client: Client::new(&[address], "orders"),
        processed: Mutex::default(),
        deaths: AtomicUsize::new(0),
    });
    let load = Load::default();
    let settings = json!({ "max_attempts": 6, "lease_ms": 3_000, "backoff_min_ms": 50, "backoff_max_ms": 500 });
    for Subscriber { client, .. } in &subscribers {
        eventually("the subscription is created", || try_call(client, "PUT", "/subscriptions/billing", &settings));
    }

    thread::scope(|scope| {
        let [ours, theirs] = &subscribers;
        let client = &ours.client;
        let _end = EndOfLoad(&load);
        let load = &load;
        let publishers =
            Vec::from_iter((0..PUBLISHER_COUNT).map(|index| scope.spawn(move || publish(client, load, index))));
        for subscriber in [ours; CONSUMER_COUNT].into_iter().chain([theirs]) {
            drop(scope.spawn(move || consume(subscriber, load)));
        }
        let begun = Instant::now();
        let plan = fleet.plan();
        for &fault in &plan {
            let confirmed = load.confirmed.lock().len();
            let processed = ours.processed.lock().len();
            println!("{:4} s: {confirmed} confirmed, {processed} processed; {fault:?}", begun.elapsed().as_secs());
            fleet.check_no_loss_reported(&second);
            fleet.inject(fault, load, &subscribers);
            // Every second fault meets a fleet that has recovered, and so has messages in flight.
            if fleet.random.bool() {
                let processed = ours.processed.lock().len();
                eventually("messages are processed again", || ours.processed.lock().len() > processed + 20);
            }
            thread::sleep(Duration::from_millis(fleet.random.u64(0..1_000)));
        }
        eventually("the consumers have died", || ours.deaths.load(Ordering::Relaxed) == 0);
        eventually("enough messages are confirmed", || load.confirmed.lock().len() > MESSAGES_PER_FAULT * plan.len());
        load.is_publishing_over.store(true, Ordering::Relaxed);
        for publisher in publishers {
            publisher.join().unwrap();
        }
        fleet.check_all_received(load, &subscribers);
        let dead = eventually("the dead letters are listed", || account(ours, load));
        eventually("the subscription is empty", || {
            let view = try_call(client, "GET", "/subscriptions/billing", &Value::Null).unwrap_or_default();
            if view["depth"] == 0 { Ok(()) } else { Err(view) }
        });
        check_order(&ours.processed.lock(), &dead);
        fleet.check_no_loss_reported(&second);
        let confirmed = load.confirmed.lock().len();
        let processed = ours.processed.lock().len();
        println!("{confirmed} confirmed, {processed} processed, {} dead letters", dead.len());
        assert!(dead.len() < confirmed / 20, "too little was processed to prove anything");
    });
    if fleet.cluster.backend == Backend::Kafka {
        check_too_few_replicas(&mut fleet.cluster, &second);
    }
}

/// A topic whose `min.insync.replicas` is not met must confirm nothing.
fn check_too_few_replicas(cluster: &mut Cluster, replica: &Replica) {
    let client =
        Client { backend: Backend::Kafka, servers: cluster.servers(), ..Client::new(&[replica.address()], "strict") };
    neighbour(&client, "create", &json!([client.topic, 1, { "min.insync.replicas": "3" }]));
    eventually("three replicas confirm", || client.request("POST", "/messages", &[], b"first").status == 201);
    cluster.kill(0);
    // The first publish only waits until the cluster notices the dead node.
    for _ in 0..2 {
        assert_eq!(client.request("POST", "/messages", &[], b"later").status, 504);
    }
}

impl Fleet {
    /// Each kind of fault equally often, in random order.
    fn plan(&mut self) -> Vec<Fault> {
        use Fault::*;
        let kinds = [
            KillReplica,
            StopReplica,
            HangReplica,
            ScaleUp,
            ScaleDown,
            KillConsumer,
            KillBrokerNode,
            CutConnections,
            ChangePolicy,
            RecreateTopic,
        ];
        let mut plan = kinds.repeat(rounds(1, 5));
        self.random.shuffle(&mut plan);
        plan
    }

    fn start(&mut self, slot: usize) {
        let (address, replica) = &mut self.slots[slot];
        *replica = Some(Replica::start_at(*address, json!({ "queue": { "backend": self.cluster.config() } })));
    }

    /// A running replica: the subscription's owner, whose end matters most. In a soak it is sometimes another one.
    fn victim(&mut self) -> usize {
        let series = r#"outrigger_queue_depth_messages{tenant="default",topic="orders",subscription="billing"}"#;
        let running = Vec::from_iter((0..SLOT_COUNT).filter(|slot| self.slots[*slot].1.is_some()));
        let owner = running
            .iter()
            .find(|slot| self.slots[**slot].1.as_ref().is_some_and(|replica| replica.metric(series).is_some()));
        let any = running[self.random.usize(..running.len())];
        if is_soak() && self.random.u8(..4) == 0 {
            return any;
        }
        owner.copied().unwrap_or(any)
    }

    fn inject(&mut self, fault: Fault, load: &Load, subscribers: &[Subscriber]) {
        let victim = self.victim();
        let node = self.random.usize(..3);
        let free = Vec::from_iter((0..SLOT_COUNT).filter(|slot| self.slots[*slot].1.is_none()));
        match fault {
            Fault::ScaleUp if !free.is_empty() => self.start(free[0]),
            Fault::ScaleDown if SLOT_COUNT - free.len() > 2 => self.slots[victim].1.take().unwrap().process.stop(),
            Fault::KillReplica | Fault::ScaleUp | Fault::ScaleDown => {
                drop(self.slots[victim].1.take());
                self.start(victim);
            }
            Fault::StopReplica => {
                self.slots[victim].1.take().unwrap().process.stop();
                self.start(victim);
            }
            Fault::HangReplica => {
                let process = &self.slots[victim].1.as_ref().unwrap().process;
                process.signal(Signal::STOP);
                // The others replace a replica after 6 s. A soak also has shorter hangs.
                let shortest_ms = if is_soak() { 1_000 } else { 8_000 };
                thread::sleep(Duration::from_millis(self.random.u64(shortest_ms..10_000)));
                process.signal(Signal::CONT);
            }
            Fault::KillConsumer => {
                subscribers[0].deaths.fetch_add(1, Ordering::Relaxed);
            }
            Fault::KillBrokerNode => {
                self.cluster.kill(node);
                thread::sleep(Duration::from_millis(self.random.u64(0..6_000)));
                self.cluster.run(node);
            }
            Fault::CutConnections => {
                for wire in &self.cluster.wires {
                    wire.cut();
                }
            }
            Fault::ChangePolicy => self.neighbours.change_policy(&self.cluster, &mut self.random),
            Fault::RecreateTopic => {
                // A deleted topic takes its unread messages with it, which would hide the loss of later ones.
                let _paused = load.publishing.write();
                self.check_all_received(load, subscribers);
                let reported_before = subscribers[1].last_loss();
                self.neighbours.recreate_topic();
                // An exchange takes its bindings with it. An installation that does not publish finds that out only later.
                if self.cluster.backend == Backend::RabbitMq {
                    eventually("the second installation reports the gap", || {
                        subscribers[1].last_loss() > reported_before
                    });
                }
            }
        }
    }

    /// No fault removes a message from a queue, so each report of that is a false alarm.
    fn check_no_loss_reported(&self, second: &Replica) {
        let all = [
            r#"outrigger_queue_lost_messages_total{source="orders.billing",reason="retention"}"#,
            r#"outrigger_queue_unexplained_messages_total{source="orders.billing",reason="shortfall"}"#,
        ];
        for replica in self.slots.iter().filter_map(|(_, replica)| replica.as_ref()).chain([second]) {
            assert_eq!(all.map(|series| replica.metric(series).unwrap_or(0.0)), [0.0; 2]);
        }
    }

    /// Waits until each subscriber and the native consumer have every confirmed message, and checks the order of keys.
    fn check_all_received(&self, load: &Load, subscribers: &[Subscriber]) {
        for (index, subscriber) in subscribers.iter().enumerate() {
            let awaited = format!("every confirmed message is processed or dead in installation {index}");
            let dead = eventually(&awaited, || account(subscriber, load));
            check_order(&subscriber.processed.lock(), &dead);
        }
        eventually("the native consumer has every confirmed message", || {
            let received = self.neighbours.received();
            let missing = Vec::from_iter(load.confirmed.lock().difference(&received).take(20).cloned());
            if missing.is_empty() { Ok(()) } else { Err(missing) }
        });
    }
}

/// Starts Envoy, which sends each request to the next replica that is ready.
fn start_balancer(dir: &Path, slots: &[(SocketAddr, Option<Replica>)]) -> ExternalProcess {
    let address = reserve_address().unwrap();
    let socket =
        |address: &SocketAddr| json!({ "socket_address": { "address": "127.0.0.1", "port_value": address.port() } });
    let typed = |name: &str| format!("type.googleapis.com/envoy.extensions.filters.{name}");
    let manager = json!({
        "@type": typed("network.http_connection_manager.v3.HttpConnectionManager"),
        "stat_prefix": "queue",
        "route_config": { "virtual_hosts": [{
            "name": "queue",
            "domains": ["*"],
            "routes": [{ "match": { "prefix": "/" }, "route": { "cluster": "queue", "timeout": "40s" } }],
        }] },
        "http_filters": [{ "name": "router", "typed_config": { "@type": typed("http.router.v3.Router") } }],
    });
    let endpoints =
        Vec::from_iter(slots.iter().map(|(address, _)| json!({ "endpoint": { "address": socket(address) } })));
    let config = json!({ "static_resources": {
        "listeners": [{ "address": socket(&address), "filter_chains": [{ "filters": [{ "name": "http", "typed_config": manager }] }] }],
        "clusters": [{
            "name": "queue",
            "load_assignment": { "cluster_name": "queue", "endpoints": [{ "lb_endpoints": endpoints }] },
            "common_lb_config": { "healthy_panic_threshold": { "value": 0 } },
            "health_checks": [{
                "timeout": "2s", "interval": "0.5s", "no_traffic_interval": "0.5s", "unhealthy_threshold": 1, "healthy_threshold": 1,
                "http_health_check": { "path": "/readyz", "host": "localhost" },
            }],
        }],
    } });
    std::fs::write(dir.join("envoy.json"), config.to_string()).unwrap();
    let mut command = Command::new(real_input_dir().join("venv/bin/envoy"));
    command.arg("--config-path").arg(dir.join("envoy.json"));
    command.args(["--use-dynamic-base-id", "--concurrency", "1", "--log-level", "warning"]);
    ExternalProcess::start("envoy", command, address, dir)
}

/// The response to a call that succeeded. A failure must be one that tells a client to retry.
fn try_call(client: &Client, method: &str, path: &str, body: &Value) -> Option<Value> {
    let text = if body.is_null() { String::new() } else { body.to_string() };
    let response = client.try_request(method, path, &[], text.as_bytes()).ok();
    assert!(
        response.as_ref().is_none_or(|response| response.status == 200 || response.status >= 502),
        "{path}: {}",
        response.unwrap().text()
    );
    let answered = response.filter(|response| response.status == 200).and_then(|response| response.json().ok());
    if answered.is_none() {
        thread::sleep(Duration::from_millis(100));
    }
    answered
}

/// Publishes rounds of one message for each of its keys and some without, each round until all of it is confirmed.
fn publish(client: &Client, load: &Load, publisher: usize) {
    for round in (0..).take_while(|_| !load.is_publishing_over.load(Ordering::Relaxed)) {
        let with_key = (0..KEYS_PER_PUBLISHER).map(|key| {
            let key = format!("{publisher}-{key}");
            json!({ "data": format!("{key}/{round}"), "ordering_key": key })
        });
        let without = [0, 0, 0, 5_000].into_iter().enumerate().map(
            |(index, delay_ms)| json!({ "data": format!("{publisher}:{}", round * 4 + index), "delay_ms": delay_ms }),
        );
        let mut unconfirmed: Vec<Value> = with_key.chain(without).collect();
        let _publishing = load.publishing.read();
        while !unconfirmed.is_empty() && !load.is_over.load(Ordering::Relaxed) {
            let Some(response) = try_call(client, "POST", "/messages/batch", &json!({ "messages": unconfirmed }))
            else {
                continue;
            };
            let mut results = response["results"].as_array().unwrap().iter();
            let stored = unconfirmed.extract_if(.., |_| results.next().unwrap()["error"].is_null());
            load.confirmed.lock().extend(stored.map(|message| message["data"].as_str().unwrap().to_owned()));
        }
        thread::sleep(Duration::from_millis(400));
    }
}

/// Processes messages. One in ten fails at its first attempt, and one in 101 at every attempt.
fn consume(subscriber: &Subscriber, load: &Load) {
    let client = &subscriber.client;
    while !load.is_over.load(Ordering::Relaxed) {
        let pull = json!({ "max_messages": 50, "wait_ms": 1_000 });
        let Some(pulled) = try_call(client, "POST", "/subscriptions/billing/pull", &pull) else { continue };
        let messages = pulled["messages"].as_array().unwrap();
        let take_one = |deaths: usize| deaths.checked_sub(1);
        if messages.is_empty() || subscriber.deaths.try_update(Ordering::Relaxed, Ordering::Relaxed, take_one).is_ok() {
            continue;
        }
        let settlements: Value = messages
            .iter()
            .map(|message| {
                let name = message["data"].as_str().unwrap();
                let lot = name.bytes().fold(7_u32, |lot, byte| lot.wrapping_mul(31).wrapping_add(byte.into()));
                let fails = lot % 101 == 0 || (lot % 10 == 0 && message["attempt"] == 1);
                if !fails {
                    subscriber.processed.lock().push(name.to_owned());
                }
                json!({ "receipt": message["receipt"], "action": if fails { "nack" } else { "ack" } })
            })
            .collect();
        thread::sleep(Duration::from_millis(20));
        try_call(client, "POST", "/subscriptions/billing/settle", &settlements);
    }
}

/// Returns the dead letters, or else some confirmed messages that are neither processed nor dead.
fn account(subscriber: &Subscriber, load: &Load) -> Result<BTreeSet<String>, (usize, Vec<String>)> {
    let mut dead = BTreeSet::new();
    let mut from = json!(0);
    while !from.is_null() {
        let path = format!("/subscriptions/billing/dead-letters?limit=1000&from={from}");
        let page = try_call(&subscriber.client, "GET", &path, &Value::Null).ok_or((0, Vec::new()))?;
        dead.extend(
            page["dead_letters"].as_array().unwrap().iter().map(|letter| letter["data"].as_str().unwrap().to_owned()),
        );
        from = page["next"].clone();
    }
    let processed = BTreeSet::from_iter(subscriber.processed.lock().iter().cloned());
    let missing =
        Vec::from_iter(load.confirmed.lock().difference(&processed).filter(|name| !dead.contains(*name)).cloned());
    if missing.is_empty() { Ok(dead) } else { Err((missing.len(), missing.into_iter().take(20).collect())) }
}

/// A message may be processed again, but never for the first time before an earlier one of its key.
fn check_order(processed: &[String], dead: &BTreeSet<String>) {
    let mut next: BTreeMap<&str, usize> = BTreeMap::new();
    for (key, number) in processed.iter().filter_map(|name| name.split_once('/')) {
        let number = number.parse::<usize>().unwrap();
        let next = next.entry(key).or_default();
        let overtaken = (*next..number).find(|earlier| !dead.contains(&format!("{key}/{earlier}")));
        assert_eq!(overtaken, None, "{key}/{number} overtook an earlier message");
        *next = (*next).max(number + 1);
    }
}
