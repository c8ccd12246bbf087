//! A queue-bridge on a port that the system chose.

use crate::{QueueBridge, QueueBridgeConfig};
use basics::{GIB, MemoryBudget, OsDisk};
use serde_json::{Value, json};
use service::auth::{Auth, TokenFile};
use service::config::ListenAddress;
use service::{Guard, Health, ProcessContext, Registry, Server, SystemClock};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tempfile::TempDir;
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse};
use tokio::runtime::Runtime;

pub(super) struct Harness {
    runtime: Runtime,
    running: Option<QueueBridge>,
    pub(super) address: SocketAddr,
    pub(super) dir: Arc<TempDir>,
    pub(super) budget: MemoryBudget,
}

/// More than any test needs.
const PLAN: service::ConnectionPlan = service::ConnectionPlan { per_port: 100, page: 100, cache_clients: 100 };

fn context(dir: &Path, token_file: Option<&Path>) -> ProcessContext {
    let budget = MemoryBudget::new(GIB);
    let registry = Registry::new();
    let tokens = token_file.map(|path| Arc::new(TokenFile::open(path).unwrap()));
    ProcessContext {
        disk: Arc::new(OsDisk),
        clock: Arc::new(SystemClock::new()),
        server: Server::within(&budget, &PLAN, &registry),
        cache_clients: service::Connections::new(PLAN.cache_clients, PLAN.cache_clients),
        budget,
        salt_seed: 7,
        data_dir: dir.to_owned(),
        auth: Arc::new(Auth::new(tokens, Vec::new())),
        guard: Guard::default(),
        tls: None,
        health: Health::new(),
        registry,
    }
}

impl Harness {
    pub(super) fn new() -> Harness {
        Harness::open(Arc::new(tempfile::tempdir().unwrap()), None, QueueBridgeConfig::default())
    }

    pub(super) fn open(dir: Arc<TempDir>, token_file: Option<&Path>, mut config: QueueBridgeConfig) -> Harness {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        config.http.listen = ListenAddress::new("127.0.0.1", 0);
        let context = context(dir.path(), token_file);
        let budget = context.budget.clone();
        let running = runtime.block_on(async { QueueBridge::prepare(&config, context).await.unwrap().serve() });
        let address = running.addresses().http;
        Harness { runtime, running: Some(running), address, dir, budget }
    }

    /// Stops as a process does that is told to, and starts again on the same files.
    pub(super) fn restarted(mut self) -> Harness {
        self.stop();
        Harness::open(self.dir.clone(), None, QueueBridgeConfig::default())
    }

    pub(super) fn stop(&mut self) {
        if let Some(running) = self.running.take() {
            assert_eq!(self.runtime.block_on(running.stop(DEADLINE)), Vec::<&str>::new());
        }
    }

    pub(super) fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> HttpResponse {
        HttpConnection::connect(self.address, DEADLINE).unwrap().request(method, path, headers, body).unwrap()
    }

    /// The value of a series of `/metrics`, named with its labels.
    pub(super) fn metric(&self, series: &str) -> Option<u64> {
        let page = self.request("GET", "/metrics", &[], &[]).text();
        page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
    }

    /// Publishes to `orders`.
    pub(super) fn publish(&self, headers: &[(&str, &str)], body: &str) -> HttpResponse {
        self.request("POST", "/api/v1/queue/topics/orders/messages", headers, body.as_bytes())
    }

    /// Calls an endpoint of the subscription `billing` of `orders`.
    #[track_caller]
    pub(super) fn call(&self, what: &str, body: Value) -> Value {
        let path = format!("/api/v1/queue/topics/orders/subscriptions/billing{what}");
        let method = if body.is_null() { "GET" } else { "POST" };
        let text = if body.is_null() { String::new() } else { body.to_string() };
        let response = self.request(method, &path, &[], text.as_bytes());
        assert_eq!(response.status, 200, "{}", response.text());
        response.json().unwrap()
    }

    /// The messages of a pull.
    #[track_caller]
    pub(super) fn pull(&self, body: Value) -> Vec<Value> {
        self.call("/pull", body)["messages"].as_array().unwrap().clone()
    }

    #[track_caller]
    pub(super) fn settle(&self, message: &Value, action: &str) -> Value {
        self.call("/settle", json!([{ "receipt": message["receipt"], "action": action }]))["results"][0]["result"]
            .clone()
    }
}

impl Drop for Harness {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.stop();
        }
    }
}
