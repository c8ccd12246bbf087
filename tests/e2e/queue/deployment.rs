//! Replicas of the queue-bridge on a real broker, and a client that sends each request to the next of them.

use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use tempfile::TempDir;
use testkit::http_client::{HttpConnection, HttpResponse, get};
use testkit::kafka::{Kafka, KafkaPlan};
use testkit::outrigger_process::binary_path;
use testkit::rabbitmq::RabbitMq;
use testkit::wire::Wire;
use testkit::{DEADLINE, eventually, real_input_dir, reserve_address};
use tests::environment::repository;
use tests::real_input::ExternalProcess;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backend {
    Embedded,
    RabbitMq,
    Kafka,
}

/// A broker's nodes, each behind a wire. They end before their directory goes.
pub(crate) struct Cluster {
    pub(crate) backend: Backend,
    pub(crate) rabbitmq: Vec<RabbitMq>,
    pub(crate) kafka: Option<Kafka>,
    pub(crate) wires: Vec<Wire>,
    _dir: TempDir,
}

impl Cluster {
    pub(crate) fn start(backend: Backend, node_count: usize) -> Cluster {
        let dir = tempfile::tempdir().unwrap();
        let (rabbitmq, kafka) = match backend {
            Backend::Embedded => (Vec::new(), None),
            Backend::RabbitMq => (RabbitMq::start_cluster(dir.path(), node_count).unwrap(), None),
            Backend::Kafka => {
                let plan = KafkaPlan { more_nodes: node_count - 1, has_wires: true, ..KafkaPlan::default() };
                (Vec::new(), Some(Kafka::start(dir.path(), &plan).unwrap()))
            }
        };
        let to_rabbitmq = rabbitmq.iter().map(|node| Wire::to(([127, 0, 0, 1], node.port).into()).unwrap());
        let to_kafka = kafka.iter().flat_map(|kafka| &kafka.nodes).filter_map(|node| node.wire.clone());
        Cluster { backend, wires: to_rabbitmq.chain(to_kafka).collect(), rabbitmq, kafka, _dir: dir }
    }

    /// `HOST:PORT` of each node, separated by commas.
    pub(crate) fn servers(&self) -> String {
        Vec::from_iter(self.wires.iter().map(|wire| wire.address.to_string())).join(",")
    }

    /// The section `queue.backend`.
    pub(crate) fn config(&self) -> Value {
        match self.backend {
            Backend::Embedded => json!({}),
            Backend::RabbitMq => json!({ "url": format!("amqp://guest:guest@{}", self.servers()) }),
            Backend::Kafka => json!({ "url": format!("kafka://{}", self.servers()) }),
        }
    }

    pub(crate) fn kill(&mut self, node: usize) {
        match &mut self.kafka {
            Some(kafka) => kafka.nodes[node].kill(),
            None => self.rabbitmq[node].kill(),
        }
    }

    pub(crate) fn run(&mut self, node: usize) {
        match &mut self.kafka {
            Some(kafka) => kafka.nodes[node].run().unwrap(),
            None => self.rabbitmq[node].run().unwrap(),
        }
    }
}

/// A queue-bridge with a new, empty directory; killed when it is dropped.
pub(crate) struct Replica {
    pub(crate) process: ExternalProcess,
    _dir: TempDir,
}

impl Replica {
    /// `backend` is the section `queue.backend`.
    pub(crate) fn start(backend: &Value) -> Replica {
        Replica::start_at(reserve_address().unwrap(), json!({ "queue": { "backend": backend } }))
    }

    /// Starts it with a whole configuration, and waits only until it listens.
    pub(crate) fn start_at(address: SocketAddr, mut config: Value) -> Replica {
        let dir = tempfile::tempdir().unwrap();
        config["queue"]["http"] = json!({ "listen": address.to_string() });
        config["queue"]["webhooks"] = json!({ "allow_private": true });
        if config["data_dir"].is_null() {
            config["data_dir"] = json!(dir.path().join("data"));
        }
        fs::write(dir.path().join("outrigger.yaml"), config.to_string()).unwrap();
        let mut command = Command::new(binary_path());
        command.args(["queue-bridge", "--config", "outrigger.yaml"]).current_dir(dir.path());
        Replica { process: ExternalProcess::start("queue-bridge", command, address, dir.path()), _dir: dir }
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.process.address
    }

    pub(crate) fn wait_until_ready(&self) {
        eventually("the queue-bridge is ready", || {
            let response = get(self.address(), "/readyz", DEADLINE).map_err(|error| error.to_string())?;
            if response.status == 200 { Ok(()) } else { Err(response.text()) }
        });
    }

    /// The value of a series of `/metrics`, named with its labels.
    pub(crate) fn metric(&self, series: &str) -> Option<f64> {
        metric(self.address(), series)
    }

    pub(crate) fn metrics_page(&self) -> String {
        get(self.address(), "/metrics", DEADLINE).unwrap().text()
    }
}

pub(crate) fn metric(address: SocketAddr, series: &str) -> Option<f64> {
    let page = get(address, "/metrics", DEADLINE).unwrap().text();
    page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
}

/// Starts replicas, and waits until they know each other.
pub(crate) fn start_replicas(backend: &Value, count: usize) -> Vec<Replica> {
    let replicas: Vec<Replica> = (0..count).map(|_| Replica::start(backend)).collect();
    for replica in &replicas {
        replica.wait_until_ready();
        eventually("the replicas know each other", || {
            replica.metric("outrigger_queue_replicas").is_none_or(|known| known >= count as f64)
        });
    }
    replicas
}

/// A named test of one topic.
pub(crate) type Case = (&'static str, fn(&Client));

/// Lists functions as cases.
macro_rules! cases {
    ($($name:ident),* $(,)?) => { &[$((stringify!($name), $name as fn(&$crate::queue::deployment::Client))),*] };
}
pub(crate) use cases;

/// Runs cases side by side, each on a topic that has its name, and fails with the names of those that failed.
pub(crate) fn run_cases(cases: &[Case], cluster: &Cluster, replicas: &[Replica]) {
    const AT_ONCE: usize = 12;
    let next = AtomicUsize::new(0);
    let addresses = Vec::from_iter(replicas.iter().map(Replica::address));
    let backend = cluster.backend;
    let servers = cluster.servers();
    let work = || {
        let mut failed = Vec::new();
        while let Some((name, case)) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
            let client =
                Client { backend, servers: servers.clone(), ..Client::new(&addresses, &name.replace('_', "-")) };
            let running = thread::Builder::new().name((*name).to_owned()).spawn({
                let case = *case;
                move || case(&client)
            });
            failed.extend(running.unwrap().join().is_err().then_some(*name));
        }
        failed
    };
    let failed: Vec<&str> = thread::scope(|scope| {
        Vec::from_iter((0..AT_ONCE).map(|_| scope.spawn(work)))
            .into_iter()
            .flat_map(|worker| worker.join().unwrap())
            .collect()
    });
    assert!(failed.is_empty(), "on {backend:?}: {failed:#?}");
}

/// A client of one topic, and of its subscription `billing`.
pub(crate) struct Client {
    pub(crate) backend: Backend,
    /// Of the broker, for its native clients.
    pub(crate) servers: String,
    pub(crate) topic: String,
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) token: Option<String>,
    pub(crate) turn: AtomicUsize,
}

impl Client {
    pub(crate) fn new(addresses: &[SocketAddr], topic: &str) -> Client {
        let addresses = addresses.to_vec();
        let topic = topic.to_owned();
        Client {
            backend: Backend::Embedded,
            servers: String::new(),
            topic,
            addresses,
            token: None,
            turn: AtomicUsize::new(0),
        }
    }

    /// The replica whose turn it is.
    pub(crate) fn next_address(&self) -> SocketAddr {
        self.addresses[self.turn.fetch_add(1, Ordering::Relaxed) % self.addresses.len()]
    }

    /// Sends a request for a path below the topic.
    pub(crate) fn try_request(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> std::io::Result<HttpResponse> {
        let bearer = self.token.as_ref().map(|token| format!("Bearer {token}"));
        let headers =
            Vec::from_iter(headers.iter().copied().chain(bearer.as_deref().map(|bearer| ("authorization", bearer))));
        let path = format!("/api/v1/queue/topics/{}{path}", self.topic);
        HttpConnection::connect(self.next_address(), DEADLINE)?.request(method, &path, &headers, body)
    }

    pub(crate) fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> HttpResponse {
        self.try_request(method, path, headers, body).unwrap()
    }

    /// Sends JSON, or nothing for `null`, and expects 200.
    #[track_caller]
    pub(crate) fn call(&self, method: &str, path: &str, body: &Value) -> Value {
        let text = if body.is_null() { String::new() } else { body.to_string() };
        let response = self.request(method, path, &[], text.as_bytes());
        assert_eq!(response.status, 200, "{method} {path}: {}", response.text());
        response.json().unwrap()
    }

    #[track_caller]
    pub(crate) fn publish(&self, headers: &[(&str, &str)], body: &str) -> Value {
        let response = self.request("POST", "/messages", headers, body.as_bytes());
        assert_eq!(response.status, 201, "{}", response.text());
        response.json().unwrap()
    }

    #[track_caller]
    pub(crate) fn publish_batch(&self, messages: impl Iterator<Item = Value>) {
        let results = self.call("POST", "/messages/batch", &json!({ "messages": Vec::from_iter(messages) }));
        assert_eq!(results["results"].as_array().unwrap().iter().find(|result| result["error"].is_object()), None);
    }

    #[track_caller]
    pub(crate) fn subscribe(&self, settings: &Value) -> Value {
        self.call("PUT", "/subscriptions/billing", settings)
    }

    #[track_caller]
    pub(crate) fn pull_with(&self, subscription: &str, body: &Value) -> Vec<Value> {
        self.call("POST", &format!("/subscriptions/{subscription}/pull"), body)["messages"].as_array().unwrap().clone()
    }

    /// Pulls until it has `count` messages, with leases that outlast the test.
    #[track_caller]
    pub(crate) fn take_from(&self, subscription: &str, count: usize) -> Vec<Value> {
        let mut messages = Vec::new();
        eventually("the messages arrive", || {
            let body = json!({ "max_messages": count - messages.len(), "wait_ms": 2_000, "lease_ms": 600_000 });
            messages.extend(self.pull_with(subscription, &body));
            if messages.len() == count { Ok(()) } else { Err(messages.len()) }
        });
        messages
    }

    #[track_caller]
    pub(crate) fn take(&self, count: usize) -> Vec<Value> {
        self.take_from("billing", count)
    }

    #[track_caller]
    pub(crate) fn take_one(&self) -> Value {
        self.take(1).remove(0)
    }

    #[track_caller]
    pub(crate) fn expect_none(&self) {
        assert_eq!(self.pull_with("billing", &json!({ "wait_ms": 500 })), [Value::Null; 0]);
    }

    /// Settles messages with the same fields, and returns the results.
    #[track_caller]
    pub(crate) fn try_settle(&self, messages: &[Value], fields: &Value) -> Vec<Value> {
        let settlement = |message: &Value| {
            let mut settlement = fields.clone();
            settlement["receipt"] = message["receipt"].clone();
            settlement
        };
        let response = self.call("POST", "/subscriptions/billing/settle", &messages.iter().map(settlement).collect());
        response["results"].as_array().unwrap().iter().map(|result| result["result"].clone()).collect()
    }

    #[track_caller]
    pub(crate) fn settle(&self, message: &Value, fields: &Value) {
        assert_eq!(self.try_settle(std::slice::from_ref(message), fields), ["done"]);
    }

    #[track_caller]
    pub(crate) fn ack(&self, messages: &[Value]) {
        assert_eq!(self.try_settle(messages, &json!({ "action": "ack" })), vec!["done"; messages.len()]);
    }

    /// Waits until the subscription shows this depth, this many messages in flight, and this many dead letters.
    #[track_caller]
    pub(crate) fn expect_counts(&self, wanted: [u64; 3]) {
        eventually(&format!("the counts are {wanted:?}"), || {
            let view = self.call("GET", "/subscriptions/billing", &Value::Null);
            if ["depth", "in_flight", "dead_letters"].map(|name| view[name].as_u64()) == wanted.map(Some) {
                Ok(())
            } else {
                Err(view)
            }
        });
    }

    #[track_caller]
    pub(crate) fn dead_letters(&self) -> Vec<Value> {
        let page = self.call("GET", "/subscriptions/billing/dead-letters?limit=1000", &Value::Null);
        page["dead_letters"].as_array().unwrap().clone()
    }
}

/// The command for a method of neighbour.py.
pub(crate) fn neighbour_command(client: &Client, method: &str, arguments: &Value) -> Command {
    let mut command = Command::new(real_input_dir().join("queue-clients/venv/bin/python"));
    command.arg(repository().join("tests/real-input/queue/clients/neighbour.py"));
    let broker = if client.backend == Backend::Kafka { "kafka" } else { "rabbitmq" };
    command.args([broker, &client.servers, method, &arguments.to_string()]);
    command
}

/// Calls a method of neighbour.py.
#[track_caller]
pub(crate) fn neighbour(client: &Client, method: &str, arguments: &Value) {
    let output = neighbour_command(client, method, arguments).output().unwrap();
    assert!(output.status.success(), "{method}: {}", String::from_utf8_lossy(&output.stderr));
}

/// The payloads of messages, sorted: only those of one key have an order.
pub(crate) fn payloads(messages: &[Value]) -> Vec<String> {
    let mut all: Vec<String> = messages
        .iter()
        .map(|message| message["data"].as_str().map_or_else(|| message["data"].to_string(), str::to_owned))
        .collect();
    all.sort();
    all
}
