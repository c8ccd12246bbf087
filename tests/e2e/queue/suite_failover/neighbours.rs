//! The other users of the broker: a native consumer of the topic, and an operator who changes policies and replaces the topic.

use crate::queue::deployment::{Backend, Client, Cluster, neighbour, neighbour_command};
use serde_json::json;
use std::collections::BTreeSet;
use std::process::{Child, Stdio};
use tempfile::NamedTempFile;
use testkit::eventually;

pub(super) struct Neighbours {
    broker: Client,
    /// The payloads that the native consumers have received, one to a line.
    output: NamedTempFile,
    consumer: Option<Child>,
    generation: u32,
}

impl Neighbours {
    pub(super) fn start(cluster: &Cluster, topic: &str) -> Neighbours {
        let broker = Client { backend: cluster.backend, servers: cluster.servers(), ..Client::new(&[], topic) };
        let mut neighbours =
            Neighbours { broker, output: NamedTempFile::new().unwrap(), consumer: None, generation: 0 };
        if cluster.backend == Backend::RabbitMq {
            let binding = json!([topic, neighbours.source(), "#", { "x-queue-type": "quorum" }]);
            neighbour(&neighbours.broker, "bind", &binding);
        }
        neighbours.start_consumer();
        neighbours
    }

    /// The native consumer's queue or group. A group's offsets would be wrong in a new topic.
    fn source(&self) -> String {
        format!("native-{}", self.generation)
    }

    fn start_consumer(&mut self) {
        let mut command = neighbour_command(&self.broker, "follow", &json!([self.broker.topic, self.source()]));
        command.stdout(self.output.as_file().try_clone().unwrap()).stderr(Stdio::null());
        self.consumer = Some(command.spawn().unwrap());
    }

    fn stop_consumer(&mut self) {
        if let Some(mut consumer) = self.consumer.take() {
            basics::ignore_error(consumer.kill(), "it has ended already");
            basics::ignore_error(consumer.wait(), "it has been waited for already");
        }
    }

    pub(super) fn received(&self) -> BTreeSet<String> {
        let text = std::fs::read_to_string(&self.output).unwrap();
        text.lines().map(|line| line.trim_matches('"').to_owned()).collect()
    }

    pub(super) fn recreate_topic(&mut self) {
        self.stop_consumer();
        self.generation += 1;
        self.operate("replace", &json!([self.broker.topic, self.source()]));
        self.start_consumer();
    }

    /// On RabbitMQ, the policy also applies to the internal queues of both installations.
    pub(super) fn change_policy(&self, cluster: &Cluster, random: &mut fastrand::Rng) {
        let Some(node) = cluster.rabbitmq.first() else {
            let config = json!({
                "min.insync.replicas": "2",
                "max.message.bytes": random.u32(1_000..20_000).to_string(),
                "segment.ms": random.u32(2_000..60_000).to_string(),
                "compression.type": random.choice(["producer", "gzip", "lz4", "zstd", "snappy"]),
                "message.timestamp.type": random.choice(["CreateTime", "LogAppendTime"]),
            });
            println!("{config}");
            return self.operate("configure", &json!([self.broker.topic, config]));
        };
        let policy = json!({
            "delivery-limit": random.u32(5..20),
            "message-ttl": random.u32(30_000..90_000),
            "expires": random.u32(120_000..300_000),
            "max-length": random.u32(1_000..5_000),
            "overflow": random.choice(["drop-head", "reject-publish"]),
            "dead-letter-exchange": "amq.fanout",
        });
        println!("{policy}");
        let arguments = ["set_policy", "all", "^(?!native)", &policy.to_string(), "--apply-to", "quorum_queues"];
        eventually("the policy is set", || node.control(&arguments));
    }

    /// Repeats a call until it succeeds, since a node may still be recovering.
    fn operate(&self, method: &str, arguments: &serde_json::Value) {
        eventually(method, || neighbour_command(&self.broker, method, arguments).status().unwrap().success());
    }
}

impl Drop for Neighbours {
    fn drop(&mut self) {
        self.stop_consumer();
    }
}
