//! The queue-bridge as a process of its own: killed under load, and used from a terminal.

mod contract;
mod declared;
pub(crate) mod deployment;
mod sequences;
mod sqs;
mod suite_brokers;
mod suite_failover;
mod trace;

use crate::tokens::{new_token, write_tokens};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{binary_path, listening_address};
use testkit::{DEADLINE, eventually};
use tests::environment::rounds;

const MESSAGES: &str = "/api/v1/queue/topics/orders/messages";
const BILLING: &str = "/api/v1/queue/topics/orders/subscriptions/billing";

/// A running queue-bridge; killed when it is dropped.
pub(crate) struct QueueProcess {
    child: Child,
    pub(crate) address: SocketAddr,
}

impl QueueProcess {
    fn start(dir: &Path) -> QueueProcess {
        QueueProcess::start_with(dir, "")
    }

    pub(crate) fn start_with(dir: &Path, more_yaml: &str) -> QueueProcess {
        let config = dir.join("outrigger.yaml");
        let text =
            format!("data_dir: {}\nqueue: {{ http: {{ listen: \"127.0.0.1:0\" }} }}\n", dir.join("data").display());
        fs::write(&config, text + more_yaml).unwrap();
        let log = File::create(dir.join("log")).unwrap();
        let mut command = Command::new(binary_path());
        command.args(["queue-bridge", "--config"]).arg(&config).stdin(Stdio::null());
        let child = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        let mut process = QueueProcess { child, address: SocketAddr::from(([127, 0, 0, 1], 0)) };
        process.address = eventually("the queue is ready", || {
            let printed = fs::read_to_string(dir.join("log")).unwrap_or_default();
            assert!(process.child.try_wait().unwrap().is_none(), "it ended; it printed:\n{printed}");
            listening_address(&printed, "queue HTTP")
                .filter(|at| get(*at, "/readyz", DEADLINE).is_ok_and(|response| response.status == 200))
                .ok_or(printed)
        });
        process
    }

    fn post(&self, path: &str, body: &Value) -> Value {
        let mut connection = HttpConnection::connect(self.address, DEADLINE).unwrap();
        let response = connection.request("POST", path, &[], body.to_string().as_bytes()).unwrap();
        assert!(response.status < 300, "{}", response.text());
        response.json().unwrap()
    }

    /// The ids of all messages that can be pulled, which are settled.
    fn drain(&self) -> Vec<String> {
        let mut ids = Vec::new();
        loop {
            let messages = self.post(&format!("{BILLING}/pull"), &json!({ "max_messages": 1_000 }))["messages"].clone();
            let messages = messages.as_array().unwrap();
            if messages.is_empty() {
                return ids;
            }
            ids.extend(messages.iter().map(|message| message["id"].as_str().unwrap().to_owned()));
            let settle = |message: &Value| json!({ "receipt": message["receipt"], "action": "ack" });
            self.post(&format!("{BILLING}/settle"), &messages.iter().map(settle).collect());
        }
    }
}

impl Drop for QueueProcess {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "the process has ended already");
        basics::ignore_error(self.child.wait(), "the process has been waited for already");
    }
}

/// Publishes one message after the other until the process is gone, and notes what was answered with yes.
fn publish_until_killed(address: SocketAddr, name: &str, stop: &AtomicBool, answered: &Mutex<BTreeSet<String>>) {
    let Ok(mut connection) = HttpConnection::connect(address, DEADLINE) else { return };
    for number in 0.. {
        let id = format!("{name}-{number}");
        let response = connection.request("POST", MESSAGES, &[("idempotency-key", &id)], &[b'x'; 1_000]);
        match response {
            Ok(response) if response.status == 201 => answered.lock().unwrap().insert(id),
            Ok(response) => panic!("{}", response.text()),
            Err(_) => return,
        };
        if stop.load(Ordering::Relaxed) {
            return;
        }
    }
}

#[test]
fn a_waiting_pull_gets_no_message_after_its_token_is_revoked() {
    let dir = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| new_token(name, "queue", &["default"]));
    let file = dir.path().join("tokens.yaml");
    write_tokens(&file, &[&old, &new]);
    let queue = QueueProcess::start_with(dir.path(), &format!("security: {{ token_file: {file:?} }}\n"));
    let call = |secret: &str, method: &str, path: &str, body: &str| {
        let mut connection = HttpConnection::connect(queue.address, DEADLINE).unwrap();
        connection.request(method, path, &[("authorization", &format!("Bearer {secret}"))], body.as_bytes()).unwrap()
    };
    let pull = |secret: &str| call(secret, "POST", &format!("{BILLING}/pull"), r#"{"wait_ms": 30000}"#);
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| pull(&old.secret));
        eventually("the pull has subscribed", || call(&new.secret, "GET", BILLING, "").status == 200);
        write_tokens(&file, &[&new]);
        eventually("the token is revoked", || call(&old.secret, "GET", BILLING, "").status == 401);
        assert_eq!(call(&new.secret, "POST", MESSAGES, "private").status, 201);
        assert_eq!(waiting.join().unwrap().status, 403);
    });
    assert_eq!(pull(&new.secret).json().unwrap()["messages"][0]["attempt"], 1);
}

#[test]
fn no_acknowledged_message_is_lost_or_settled_one_comes_back_when_the_queue_is_killed_under_load() {
    let dir = tempfile::tempdir().unwrap();
    let answered = Arc::new(Mutex::new(BTreeSet::new()));
    let stop = AtomicBool::new(false);
    let mut settled = BTreeSet::new();
    for round in 0..rounds(6, 200) {
        let mut process = QueueProcess::start(dir.path());
        let drained = process.drain();
        for id in &drained {
            assert!(settled.insert(id.clone()), "{id} was settled in an earlier life and is back");
        }
        let lost: Vec<String> = answered.lock().unwrap().difference(&settled).take(5).cloned().collect();
        assert!(lost.is_empty(), "round {round}: {lost:?} were answered with yes and are lost");
        let wanted = answered.lock().unwrap().len() + 20;
        std::thread::scope(|scope| {
            for publisher in 0..4 {
                let answered = &answered;
                let stop = &stop;
                let address = process.address;
                scope.spawn(move || publish_until_killed(address, &format!("{round}-{publisher}"), stop, answered));
            }
            eventually("messages are published", || answered.lock().unwrap().len() >= wanted);
            std::thread::sleep(Duration::from_millis(100 + 50 * (round as u64 % 4)));
            process.child.kill().unwrap();
            process.child.wait().unwrap();
        });
    }
    assert!(answered.lock().unwrap().len() > 100, "too little was published to prove anything");
}

/// Runs `outrigger queue`.
fn queue(process: &QueueProcess, arguments: &[&str]) -> String {
    let mut command = Command::new(binary_path());
    command.arg("queue").args(arguments).args(["--url", &format!("http://{}", process.address)]);
    let output = command.env_remove("OUTRIGGER_TOKEN_FILE").stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn messages_are_published_pulled_and_looked_after_from_a_terminal() {
    let dir = tempfile::tempdir().unwrap();
    let process = QueueProcess::start(dir.path());
    assert!(queue(&process, &["publish", "orders", r#"{"order":1017}"#]).starts_with("1 "));
    queue(&process, &["publish", "orders", "second", "--idempotency-key", "k"]);
    let tail = queue(&process, &["tail", "orders", "--no-follow"]);
    assert_eq!(tail.lines().count(), 2, "{tail}");
    let pulled = queue(&process, &["pull", "orders", "-s", "billing", "-n", "1"]);
    assert!(pulled.contains(r#""data":{"order":1017}"#), "{pulled}");
    let message = process.post(&format!("{BILLING}/pull"), &json!({}))["messages"][0].clone();
    let reject = json!([{ "receipt": message["receipt"], "action": "reject", "error": "no such address" }]);
    process.post(&format!("{BILLING}/settle"), &reject);
    let topics = queue(&process, &["topics"]);
    assert!(
        topics.lines().nth(1).unwrap().split_whitespace().eq(["orders", "billing", "0", "0", "1", "-"]),
        "{topics}"
    );
    let dead = queue(&process, &["dead", "orders", "-s", "billing"]);
    assert!(dead.contains("rejected") && dead.contains("no such address"), "{dead}");
    assert_eq!(queue(&process, &["redrive", "orders", "-s", "billing", "--all"]), "1 message redriven\n");
    assert!(queue(&process, &["pull", "orders", "-s", "billing"]).contains("second"));
}
