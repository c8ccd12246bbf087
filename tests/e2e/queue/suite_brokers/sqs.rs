//! Unmodified clients of SQS publish, consume, fail, retry and survive a crash of the queue-bridge, on every backend.
//!
//! The programs are in tests/real-input/queue/sqs. Each sends three orders, of which `flaky` fails once and `poison` always.

use crate::queue::deployment::{Backend, Client, Cluster, Replica};
use serde_json::json;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use testkit::{eventually, real_input_dir, reserve_address};
use tests::environment::suite_command;

const LANGUAGES: [&str; 4] = ["spring", "python", "node", "go"];

/// A running program, which is killed when this is dropped.
struct Worker {
    language: &'static str,
    process: Child,
    output: PathBuf,
    client: Client,
}

impl Worker {
    fn start(language: &'static str, address: SocketAddr, dir: &Path) -> Worker {
        let client = Client::new(&[address], language);
        client.subscribe(&json!({ "max_attempts": 3, "lease_ms": 2_000, "backoff_min_ms": 10 }));
        let installed = real_input_dir().join("sqs-clients");
        assert!(installed.join("prepared").is_file(), "the clients are not installed; run {}", suite_command());
        let endpoint = format!("http://{address}");
        let (program, arguments): (PathBuf, &[&str]) = match language {
            "python" => (installed.join("venv/bin/python"), &["worker.py"]),
            "node" => ("node".into(), &["worker.mjs"]),
            "go" => (installed.join("worker"), &[]),
            _ => (
                "java".into(),
                &[
                    "-XX:TieredStopAtLevel=1",
                    "-Dstdout.encoding=UTF-8",
                    "-cp",
                    "spring/classes:spring/lib/*",
                    "worker.Worker",
                ],
            ),
        };
        let output = dir.join(language);
        let file = File::create(&output).unwrap();
        let mut command = Command::new(program);
        command.args(arguments).arg(language).current_dir(installed);
        command.stderr(file.try_clone().unwrap()).stdout(file);
        command.envs([
            ("AWS_ENDPOINT_URL_SQS", endpoint.as_str()),
            ("SPRING_CLOUD_AWS_ENDPOINT", &endpoint),
            ("AWS_REGION", "us-east-1"),
            ("AWS_DEFAULT_REGION", "us-east-1"),
            ("AWS_ACCESS_KEY_ID", "unused"),
            ("AWS_SECRET_ACCESS_KEY", "unused"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
            ("NO_PROXY", "127.0.0.1"),
            ("PYTHONUTF8", "1"),
        ]);
        Worker { language, process: command.spawn().unwrap(), output, client }
    }

    /// Waits until it has processed exactly these orders, and `poison` is the only dead letter.
    #[track_caller]
    fn expect_done(&self, wanted: &[&str]) {
        eventually(&format!("{} has processed {wanted:?}", self.language), || {
            let printed = fs::read_to_string(&self.output).unwrap();
            let done: BTreeSet<&str> = printed.lines().filter_map(|line| line.strip_prefix("done ")).collect();
            if done == wanted.iter().copied().collect() { Ok(()) } else { Err(printed.clone()) }
        });
        self.client.expect_counts([0, 0, 1]);
        let dead = self.client.dead_letters().remove(0);
        assert!(dead["data"].to_string().contains("poison"), "{dead}");
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).unwrap();
    }
}

fn check(backend: Backend) {
    let cluster = Cluster::start(backend, usize::from(backend != Backend::Embedded));
    let dir = tempfile::tempdir().unwrap();
    let address = reserve_address().unwrap();
    let start = || {
        let config = json!({ "data_dir": dir.path().join("data"), "queue": { "backend": cluster.config() } });
        let replica = Replica::start_at(address, config);
        replica.wait_until_ready();
        replica
    };
    let replica = start();
    let workers = LANGUAGES.map(|language| Worker::start(language, address, dir.path()));
    for worker in workers.iter().rev() {
        worker.expect_done(&["주문", "flaky"]);
    }
    // Spring creates every queue that it misses, also one that it only sends to.
    let unread = Client::new(&[address], "spring-unread");
    let topic = eventually("Spring has sent to a new queue", || {
        Some(unread.request("GET", "", &[], &[]).json().unwrap()).filter(|topic| topic["messages"] == 1)
    });
    assert_eq!(topic["subscriptions"], json!([]));

    drop(replica);
    let _replica = start();
    for worker in &workers {
        // Spring's listener takes JSON, also from a publisher that knows nothing of SQS.
        worker.client.publish(&[], if worker.language == "spring" { r#"{"name": "later"}"# } else { "later" });
    }
    for worker in &workers {
        worker.expect_done(&["주문", "flaky", "later"]);
    }
}

#[test]
#[ignore = "suite brokers"]
fn the_clients_of_sqs_work_on_the_embedded_queue() {
    check(Backend::Embedded);
}

#[test]
#[ignore = "suite brokers"]
fn the_clients_of_sqs_work_on_rabbitmq() {
    check(Backend::RabbitMq);
}

#[test]
#[ignore = "suite brokers"]
fn the_clients_of_sqs_work_on_kafka() {
    check(Backend::Kafka);
}
