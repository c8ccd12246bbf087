//! `bench broker`: a queue-bridge on RabbitMQ and on Kafka, beside a direct client with the same guarantees.
//!
//! Messages have 1 KiB. Every publish waits for the broker's confirm, and every message is acknowledged after it was received.
//! The broker, the queue-bridge and the clients share one machine.
//!
//! Start at [`compare`].

mod bridge;
#[cfg(feature = "kafka")]
mod kafka;
mod rabbitmq;

use crate::harness::load::in_parallel;
use crate::harness::process::{process_memory_mib, with_cpu};
use crate::harness::stats::{micros_each, millis, p50};
use crate::harness::{OURS, Run};
use bridge::Bridge;
use clap::{Parser, ValueEnum};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io, thread};
use testkit::rabbitmq::RabbitMq;

const ROUNDS: u32 = 5;
/// Rounds that do not count. Kafka's JVM compiles during them.
const WARM_UP_ROUNDS: usize = 2;
/// Publishers at once, and HTTP consumers at once.
const CLIENTS: usize = 2;
/// Messages that a publisher sends before it waits for their confirms. Also what the consumers hold together.
const BATCH: usize = 1_000;
/// Messages of one round, which then takes a few seconds.
const RABBITMQ_MESSAGES: usize = 30_000;
#[cfg(feature = "kafka")]
const KAFKA_MESSAGES: usize = 200_000;
const PAYLOAD_BYTES: usize = 1024;
const SINGLE_PUBLISHES: usize = 200;
const BACKLOG: usize = 1_000_000;
/// Time for the queue-bridge to fetch ahead, and for its allocator to return free memory.
const SETTLING_TIME: Duration = Duration::from_secs(12);

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct BrokerSettings {
    /// The brokers to measure.
    #[arg(default_values = ["rabbitmq", "kafka"])]
    brokers: Vec<Broker>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Broker {
    Rabbitmq,
    Kafka,
}

/// A running broker.
struct Backend<'a> {
    name: &'static str,
    url: String,
    direct: &'a dyn Side,
    /// The messages of one round.
    messages: usize,
}

/// A way to one topic with one subscription.
trait Side: Sync {
    /// Publishes `count` messages, `batch` at a time, and waits for the confirms of each batch.
    fn publish(&self, count: usize, batch: usize) -> io::Result<()>;

    /// Receives and acknowledges `count` messages.
    fn consume(&self, count: usize) -> io::Result<()>;
}

/// What one side took in a round.
struct Round {
    publish: Step,
    consume: Step,
    /// The median time of a single publish.
    single: Duration,
}

struct Step {
    per_second: f64,
    bridge_cpu_us: f64,
}

pub(crate) fn measure(settings: &BrokerSettings, run: &mut Run) -> io::Result<()> {
    for broker in &settings.brokers {
        let dir = run.dir().join(format!("{broker:?}"));
        fs::create_dir_all(&dir)?;
        match broker {
            Broker::Rabbitmq => on_rabbitmq(&dir, run)?,
            Broker::Kafka => on_kafka(&dir, run)?,
        }
    }
    Ok(())
}

fn on_rabbitmq(dir: &Path, run: &mut Run) -> io::Result<()> {
    let broker = RabbitMq::start(dir)?;
    let direct = rabbitmq::Direct::connect(&broker.url())?;
    compare(&Backend { name: "RabbitMQ", url: broker.url(), direct: &direct, messages: RABBITMQ_MESSAGES }, dir, run)
}

#[cfg(feature = "kafka")]
fn on_kafka(dir: &Path, run: &mut Run) -> io::Result<()> {
    use testkit::kafka::{Kafka, KafkaPlan};
    let broker = Kafka::start(dir, &KafkaPlan { is_full_speed: true, ..KafkaPlan::default() })?;
    let direct = kafka::Direct::connect(&broker.servers())?;
    let url = format!("kafka://{}", broker.servers());
    compare(&Backend { name: "Kafka", url, direct: &direct, messages: KAFKA_MESSAGES }, dir, run)
}

#[cfg(not(feature = "kafka"))]
fn on_kafka(_: &Path, _: &mut Run) -> io::Result<()> {
    Err(io::Error::other("this build has no Kafka client; run `cargo xtask bench broker`"))
}

/// Runs rounds on both sides in turn, and then measures the queue-bridge alone.
fn compare(backend: &Backend<'_>, dir: &Path, run: &mut Run) -> io::Result<()> {
    let count = run.size(backend.messages).next_multiple_of(CLIENTS * BATCH);
    let bridge = Bridge::start(&dir.join("bridge"), &backend.url)?;
    for _ in 0..WARM_UP_ROUNDS {
        Round::measure(backend.direct, count, &bridge)?;
        Round::measure(&bridge, count, &bridge)?;
    }
    for _ in 0..run.rounds(ROUNDS) {
        let theirs = Round::measure(backend.direct, count, &bridge)?;
        let ours = Round::measure(&bridge, count, &bridge)?;
        let table = run.table(backend.name);
        for (side, round) in [(OURS, &ours), ("direct", &theirs)] {
            table.add("publish in batches, messages/s", side, round.publish.per_second);
            table.add("consume in batches, messages/s", side, round.consume.per_second);
            table.add("single publish, ms", side, millis(round.single));
        }
        table.add("publish in batches, CPU µs", OURS, ours.publish.bridge_cpu_us);
        table.add("consume in batches, CPU µs", OURS, ours.consume.bridge_cpu_us);
    }
    bridge.allow_runs()?;
    bridge.publish_with_keys(count)?;
    let keyed = Step::measure(count, &bridge, || bridge.consume(count))?;
    run.table(backend.name).add("consume with three ordering keys, CPU µs", OURS, keyed.bridge_cpu_us);
    // A new process has no memory left over from the rounds.
    drop(bridge);
    measure_memory(&Bridge::start(&dir.join("bridge"), &backend.url)?, backend.name, run)
}

fn measure_memory(bridge: &Bridge, title: &str, run: &mut Run) -> io::Result<()> {
    let mut waiting = 0;
    for backlog in [BATCH, run.size(BACKLOG)] {
        // A consumer is at work, so the queue-bridge holds all that it may.
        in_parallel(0..CLIENTS, |_| bridge.publish((backlog - waiting + BATCH) / CLIENTS, BATCH / CLIENTS))?;
        bridge.consume(BATCH)?;
        waiting = backlog;
        thread::sleep(run.duration(SETTLING_TIME));
        run.note(&format!("{title}: the subscription reports {} of {backlog} waiting messages", bridge.depth()?));
        let memory = process_memory_mib(bridge.process_id())?;
        run.table(title).add(&format!("memory with {backlog} waiting messages, MiB"), OURS, memory);
    }
    Ok(())
}

impl Round {
    fn measure(side: &dyn Side, count: usize, bridge: &Bridge) -> io::Result<Round> {
        let publish_all = || in_parallel(0..CLIENTS, |_| side.publish(count / CLIENTS, BATCH)).map(drop);
        let publish = Step::measure(count, bridge, publish_all)?;
        let consume = Step::measure(count, bridge, || side.consume(count))?;
        let mut singles = Vec::new();
        for _ in 0..SINGLE_PUBLISHES {
            let begun = Instant::now();
            side.publish(1, 1)?;
            singles.push(begun.elapsed());
        }
        side.consume(SINGLE_PUBLISHES)?;
        Ok(Round { publish, consume, single: p50(&singles) })
    }
}

impl Step {
    fn measure(count: usize, bridge: &Bridge, work: impl FnOnce() -> io::Result<()>) -> io::Result<Step> {
        let (took, cpu) = with_cpu(bridge.process_id(), || {
            let begun = Instant::now();
            work()?;
            Ok(begun.elapsed())
        })?;
        Ok(Step { per_second: count as f64 / took.as_secs_f64(), bridge_cpu_us: micros_each(cpu, count as u64) })
    }
}

/// A JSON object of [`PAYLOAD_BYTES`].
fn payload() -> String {
    format!(r#"{{"note":"{}"}}"#, "x".repeat(PAYLOAD_BYTES - r#"{"note":""}"#.len()))
}
