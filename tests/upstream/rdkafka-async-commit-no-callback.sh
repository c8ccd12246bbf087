#!/usr/bin/env bash
# The Rust crate rdkafka never calls a consumer's commit callback for a commit that the program makes itself asynchronously.
#
# Seen with rdkafka 0.40.0 and its librdkafka 2.16.0. The asynchronous call returns before the broker has answered, and
# `ConsumerContext::commit_callback` is the only place where its outcome could be reported. The offset is stored, but the callback
# stays silent. A consumer that waits for one commit before it sends the next therefore commits once, and never again.
#
# Builds the crate in a temporary folder, against librdkafka's own mock broker, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir src
cat > Cargo.toml <<'TOML'
[package]
name = "finding"
edition = "2024"

[dependencies]
rdkafka = { version = "=0.40.0", default-features = false }
rdkafka-sys = { version = "=4.11.1", default-features = false }
TOML
cat > src/main.rs <<'RUST'
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext};
use rdkafka::{ClientConfig, ClientContext, Offset, TopicPartitionList, error::KafkaResult, mocking::MockCluster};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

struct Counter(AtomicU32);
impl ClientContext for Counter {}
impl ConsumerContext for Counter {
    fn commit_callback(&self, _: KafkaResult<()>, _: &TopicPartitionList) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

fn commit(servers: &str, mode: CommitMode) -> (Offset, u32) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("group.id", format!("{mode:?}")).set("enable.auto.commit", "false");
    let consumer: BaseConsumer<Counter> = config.create_with_context(Counter(AtomicU32::new(0))).unwrap();
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("orders", 0, Offset::Offset(7)).unwrap();
    consumer.commit(&offsets, mode).unwrap();
    (0..50).for_each(|_| drop(consumer.poll(Duration::from_millis(100))));
    let stored = consumer.committed_offsets(offsets, Duration::from_secs(10)).unwrap().elements()[0].offset();
    let calls = consumer.context().0.load(Ordering::Relaxed);
    println!("{mode:?} commit: the broker has {stored:?}, and the callback ran {calls} times");
    (stored, calls)
}

fn main() {
    let cluster = MockCluster::new(1).unwrap();
    cluster.create_topic("orders", 1, 1).unwrap();
    commit(&cluster.bootstrap_servers(), CommitMode::Sync);
    let seen = commit(&cluster.bootstrap_servers(), CommitMode::Async);
    assert_eq!(seen, (Offset::Offset(7), 0), "the behaviour has changed");
    println!("as described");
}
RUST
cargo run --quiet
