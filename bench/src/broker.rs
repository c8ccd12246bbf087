//! `bench broker`: a queue-bridge on RabbitMQ and on Kafka, beside a direct client with the same guarantees.
//!
//! Messages have 1 KiB. Every publish waits for the broker's confirm, and every message is acknowledged after it was received.
//! The broker, the queue-bridge and the clients share one machine. For each broker:
//! - `publish_ratio`, `consume_ratio`: messages a second in batches, through the queue-bridge over directly;
//! - `cycle_ratio`: the same for both steps together;
//! - `single_extra_ms`: how much longer the median single publish takes through the queue-bridge;
//! - `three_keys_ratio`: the queue-bridge's CPU time for consuming messages with three ordering keys, over that without keys;
//! - `memory_ratio`: the queue-bridge's resident memory with 1,000,000 waiting messages, over that with 1,000.
//!
//! Start at [`run`].

mod baseline;
mod bridge;
#[cfg(feature = "kafka")]
mod kafka;
mod rabbitmq;

use crate::process::{process_cpu, process_memory_kib, with_cpu_ms};
use crate::report::{Report, scratch_dir};
use crate::stats::{median, millis, p50};
use baseline::Builds;
use bridge::Bridge;
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};
use testkit::kafka::{Kafka, KafkaPlan};
use testkit::rabbitmq::RabbitMq;

/// The brokers, each of which can be measured alone.
pub const BROKERS: [&str; 2] = ["rabbitmq", "kafka"];

const ROUNDS: usize = 5;
/// Rounds that do not count. Kafka's JVM compiles during them.
const WARM_UP_ROUNDS: usize = 2;
/// Publishers at once, and HTTP consumers at once.
const CLIENTS: usize = 2;
/// Messages that a publisher sends before it waits for their confirms. Also what the consumers hold together.
const BATCH: usize = 1_000;
/// Messages of one round, which then takes a few seconds.
const RABBITMQ_MESSAGES: usize = 30_000;
const KAFKA_MESSAGES: usize = 200_000;
const PAYLOAD_BYTES: usize = 1024;
const SINGLE_PUBLISHES: usize = 200;
const BACKLOGS: [usize; 2] = [1_000, 1_000_000];
/// Time for the queue-bridge to fetch ahead, and for its allocator to return free memory.
const SETTLING_TIME: Duration = Duration::from_secs(12);

/// A way to one topic with one subscription.
trait Side: Sync {
    /// Publishes `count` messages, `batch` at a time, and waits for the confirms of each batch.
    fn publish(&self, count: usize, batch: usize) -> io::Result<()>;

    /// Receives and acknowledges `count` messages.
    fn consume(&self, count: usize) -> io::Result<()>;
}

/// Measures both brokers, or one of [`BROKERS`]. The figures of one alone are not kept.
pub fn run(only: Option<&str>) -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("broker", dir.path());
    let mut stats = Vec::new();
    for name in BROKERS.into_iter().filter(|name| only.is_none_or(|only| only == *name)) {
        let dir = dir.path().join(name);
        std::fs::create_dir_all(&dir)?;
        report.line(&format!("\n{name}"));
        let measured = if name == "kafka" { on_kafka(&dir, &mut report)? } else { on_rabbitmq(&dir, &mut report)? };
        stats.extend(measured.map(|(statistic, value)| (format!("{name}_{statistic}"), format!("{value:.2}"))));
    }
    if only.is_some() {
        for (name, value) in &stats {
            report.line(&format!("{name}={value}"));
        }
        return Ok(());
    }
    report.end(&Vec::from_iter(stats.iter().map(|(name, value)| (name.as_str(), value.clone()))), 0)
}

/// Compares this build with the binary `earlier`, on both brokers or one of [`BROKERS`].
pub fn run_with_baseline(only: Option<&str>, earlier: &Path) -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("broker", dir.path());
    for name in BROKERS.into_iter().filter(|name| only.is_none_or(|only| only == *name)) {
        let dir = dir.path().join(name);
        std::fs::create_dir_all(&dir)?;
        report.line(&format!("\n{name}"));
        if name == "kafka" {
            let broker = Kafka::start(&dir, &KafkaPlan { is_full_speed: true, ..KafkaPlan::default() })?;
            let builds = start_builds(earlier, &dir, &format!("kafka://{}", broker.servers()))?;
            builds.compare_consumption(KAFKA_MESSAGES, &mut report)?;
            builds.compare_idle(&mut report)?;
        } else {
            let broker = RabbitMq::start(&dir)?;
            start_builds(earlier, &dir, &broker.url())?.compare_consumption(RABBITMQ_MESSAGES, &mut report)?;
        }
    }
    Ok(())
}

fn start_builds(earlier: &Path, dir: &Path, url: &str) -> io::Result<Builds> {
    Ok(Builds {
        earlier: Bridge::start_baseline(earlier, &dir.join("baseline"), url)?,
        current: Bridge::start(&dir.join("bridge"), url)?,
    })
}

type Stats = [(&'static str, f64); 6];

fn on_rabbitmq(dir: &Path, report: &mut Report) -> io::Result<Stats> {
    let broker = RabbitMq::start(dir)?;
    let start_bridge = || Bridge::start(&dir.join("bridge"), &broker.url());
    compare(&rabbitmq::Direct::connect(&broker.url())?, &start_bridge, RABBITMQ_MESSAGES, report)
}

#[cfg(feature = "kafka")]
fn on_kafka(dir: &Path, report: &mut Report) -> io::Result<Stats> {
    let broker = Kafka::start(dir, &KafkaPlan { is_full_speed: true, ..KafkaPlan::default() })?;
    let start_bridge = || Bridge::start(&dir.join("bridge"), &format!("kafka://{}", broker.servers()));
    compare(&kafka::Direct::connect(&broker.servers())?, &start_bridge, KAFKA_MESSAGES, report)
}

#[cfg(not(feature = "kafka"))]
fn on_kafka(_: &Path, _: &mut Report) -> io::Result<Stats> {
    Err(io::Error::other("this build has no Kafka client; run `cargo xtask bench broker`"))
}

/// Runs rounds of `count` messages on both sides in turn.
fn compare(
    direct: &dyn Side,
    start_bridge: &dyn Fn() -> io::Result<Bridge>,
    count: usize,
    report: &mut Report,
) -> io::Result<Stats> {
    let first = start_bridge()?;
    let bridge = &first;
    for _ in 0..WARM_UP_ROUNDS {
        Round::new(direct, count, bridge)?;
        Round::new(bridge, count, bridge)?;
    }
    report.line(
        "             direct: publish/s consume/s single ms   bridge: publish/s CPU us consume/s CPU us single ms",
    );
    let mut rounds = Vec::new();
    for number in 1..=ROUNDS {
        let theirs = Round::new(direct, count, bridge)?;
        let ours = Round::new(bridge, count, bridge)?;
        let rate = |step: Step| count as f64 / step.time.as_secs_f64();
        let cpu_us = |step: Step| step.bridge_cpu.as_secs_f64() * 1e6 / count as f64;
        report.line(&format!(
            "round {number} {:>22.0} {:>9.0} {:>9.2} {:>19.0} {:>6.1} {:>9.0} {:>6.1} {:>9.2}",
            rate(theirs.publish),
            rate(theirs.consume),
            millis(theirs.single),
            rate(ours.publish),
            cpu_us(ours.publish),
            rate(ours.consume),
            cpu_us(ours.consume),
            millis(ours.single),
        ));
        rounds.push((theirs, ours));
    }
    let unordered_cpu = median(&Vec::from_iter(rounds.iter().map(|(_, ours)| millis(ours.consume.bridge_cpu))));
    let three_keys_ratio = cpu_ms_with_keys(bridge, count)? / unordered_cpu;
    report.line(&format!("three ordering keys take {three_keys_ratio:.2} times the CPU time"));
    // A new process, which has no memory left over from the rounds.
    drop(first);
    let memory_ratio = memory_ratio(&start_bridge()?, report)?;
    let ratio = |time: fn(&Round) -> Duration| {
        median(&Vec::from_iter(rounds.iter().map(|(theirs, ours)| time(theirs).div_duration_f64(time(ours)))))
    };
    let extra_ms = rounds.iter().map(|(theirs, ours)| millis(ours.single) - millis(theirs.single));
    Ok([
        ("publish_ratio", ratio(|round| round.publish.time)),
        ("consume_ratio", ratio(|round| round.consume.time)),
        ("cycle_ratio", ratio(|round| round.publish.time + round.consume.time)),
        ("single_extra_ms", median(&Vec::from_iter(extra_ms))),
        ("three_keys_ratio", three_keys_ratio),
        ("memory_ratio", memory_ratio),
    ])
}

/// What one side took in a round.
struct Round {
    publish: Step,
    consume: Step,
    /// The median time of a single publish.
    single: Duration,
}

#[derive(Clone, Copy)]
struct Step {
    time: Duration,
    bridge_cpu: Duration,
}

impl Round {
    fn new(side: &dyn Side, count: usize, bridge: &Bridge) -> io::Result<Round> {
        let timed = |work: &dyn Fn() -> io::Result<()>| -> io::Result<Step> {
            let begun = Instant::now();
            let cpu = process_cpu(bridge.process_id())?;
            work()?;
            Ok(Step { time: begun.elapsed(), bridge_cpu: process_cpu(bridge.process_id())?.saturating_sub(cpu) })
        };
        let publish = timed(&|| side_by_side(|| side.publish(count / CLIENTS, BATCH)))?;
        let consume = timed(&|| side.consume(count))?;
        let singles = (0..SINGLE_PUBLISHES).map(|_| Ok(timed(&|| side.publish(1, 1))?.time));
        let single = p50(&singles.collect::<io::Result<Vec<_>>>()?);
        side.consume(SINGLE_PUBLISHES)?;
        Ok(Round { publish, consume, single })
    }
}

fn cpu_ms_with_keys(bridge: &Bridge, count: usize) -> io::Result<f64> {
    bridge.allow_runs()?;
    bridge.publish_with_keys(count)?;
    let ((), cpu_ms) = with_cpu_ms(bridge.process_id(), || bridge.consume(count))?;
    Ok(cpu_ms)
}

fn memory_ratio(bridge: &Bridge, report: &mut Report) -> io::Result<f64> {
    let mut waiting = 0;
    let mut memory_kib = Vec::new();
    for backlog in BACKLOGS {
        // A consumer is at work, so the queue-bridge holds all that it may.
        side_by_side(|| bridge.publish((backlog - waiting + BATCH) / CLIENTS, BATCH / CLIENTS))?;
        bridge.consume(BATCH)?;
        waiting = backlog;
        thread::sleep(SETTLING_TIME);
        let depth = bridge.depth()?;
        let kib = process_memory_kib(bridge.process_id())?;
        report.line(&format!("{depth:>9} waiting: {:.1} MiB", kib as f64 / 1024.0));
        memory_kib.push(kib as f64);
    }
    Ok(memory_kib[1] / memory_kib[0])
}

/// Runs `work` on [`CLIENTS`] threads.
fn side_by_side(work: impl Fn() -> io::Result<()> + Sync) -> io::Result<()> {
    thread::scope(|scope| {
        let clients = Vec::from_iter((0..CLIENTS).map(|_| scope.spawn(&work)));
        clients.into_iter().try_for_each(|client| client.join().map_err(|_| io::Error::other("a client panicked"))?)
    })
}

/// A JSON object of [`PAYLOAD_BYTES`].
fn payload() -> String {
    format!(r#"{{"note":"{}"}}"#, "x".repeat(PAYLOAD_BYTES - r#"{"note":""}"#.len()))
}
