//! `bench queue`: the embedded queue beside the bare loop, with messages of 1 KiB.
//!
//! The bare loop runs before each side of the engine, with 64 bodies outstanding, and is what that side is compared with:
//! - `engine_sync_ratio`: durable publishes with as many outstanding, over the bare loop;
//! - `engine_cycle_ratio`: the same while a consumer pulls and settles everything, over the bare loop;
//! - `engine_cpu_us`: processor time of a durable publish, including the publisher's.
//!
//! Then, alone: `http_cpu_us`, the processor time of a queue-bridge for a message over HTTP, one in each request, 64 connections.
//!
//! Last, `restart_10m_s` and `restart_10m_rss_mib`: seconds from the start of a queue-bridge with ten million messages waiting to the
//! first that is pulled, and its memory then. `bench queue engine`, `http` or `restart` measure one part and keep no file.
//!
//! Start at [`run`].

mod engine_side;
pub(crate) mod http_side;
mod restart;

use crate::bare_loop::{BareLoop, Completion};
use crate::process::process_cpu;
use crate::report::{Report, scratch_dir};
use crate::stats::median;
use basics::MIB;
use bytes::Bytes;
use engine_side::EngineSide;
use http_side::HttpSide;
use parking_lot::Mutex;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

const ROUNDS: usize = 7;
/// How long one side is driven in a round.
const ROUND: Duration = Duration::from_secs(1);
/// Rounds of the engine before the first that counts, until its log recycles segments.
const WARM_UP_ROUNDS: usize = 3;
/// Longer than the engine takes to notice that a topic is gone.
const REST: Duration = Duration::from_millis(400);
const OUTSTANDING: usize = 64;
const PAYLOAD_BYTES: usize = 1024;
/// What the bare loop goes round in.
const BARE_FILE_BYTES: u64 = 256 * MIB;

/// What one side came to in a round.
#[derive(Debug, Clone, Copy)]
struct Speed {
    per_second: f64,
    /// Processor time of one message, in microseconds.
    cpu_us: f64,
}

impl Speed {
    fn new(count: u64, begun: Instant, cpu: Duration) -> Speed {
        let count = count as f64;
        Speed { per_second: count / begun.elapsed().as_secs_f64(), cpu_us: cpu.as_secs_f64() * 1e6 / count }
    }
}

/// What can be measured alone.
pub const PARTS: [&str; 3] = ["engine", "http", "restart"];

/// Measures all sides, or one of [`PARTS`], and prints the figures. Those of a part are not kept.
pub fn run(part: Option<&str>) -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("queue", dir.path());
    let is_wanted = |name: &str| part.is_none_or(|part| part == name);
    let mut stats = Vec::new();
    let mut syncs = 0;
    if is_wanted("engine") {
        let engine = EngineSide::open(&dir.path().join("engine"))?;
        let [sync_ratio, cycle_ratio, cpu_us] = measure_engine(&engine, &dir.path().join("bare"), &mut report)?;
        syncs = engine.syncs();
        engine.close()?;
        let of_engine =
            [("engine_sync_ratio", sync_ratio), ("engine_cycle_ratio", cycle_ratio), ("engine_cpu_us", cpu_us)];
        stats.extend(of_engine);
    }
    if is_wanted("http") {
        stats.push(("http_cpu_us", measure_http(&dir.path().join("http"), &mut report)?));
    }
    if is_wanted("restart") {
        let (seconds, memory_mib) = restart::measure(&dir.path().join("restart"))?;
        stats.extend([("restart_10m_s", seconds), ("restart_10m_rss_mib", memory_mib)]);
    }
    let stats: Vec<(&str, String)> = stats.into_iter().map(|(name, value)| (name, format!("{value:.2}"))).collect();
    if part.is_some() {
        for (name, value) in &stats {
            report.line(&format!("{name}={value}"));
        }
        return Ok(());
    }
    report.end(&stats, syncs)
}

/// The medians of both ratios, and of the processor time of a publish.
fn measure_engine(engine: &EngineSide, bare_path: &Path, report: &mut Report) -> io::Result<[f64; 3]> {
    let bare = BareLoop::start(bare_path, BARE_FILE_BYTES)?;
    let body = Bytes::from(vec![b'x'; PAYLOAD_BYTES]);
    let sync = || {
        // What the side before has left to the disk is not the bare loop's.
        thread::sleep(REST);
        keep_outstanding(|done| {
            bare.append(body.clone(), done);
            Ok(())
        })
    };
    for _ in 0..WARM_UP_ROUNDS {
        engine.publishes()?;
        sync()?;
    }
    report.line("round   bare/s  CPU us  publish/s  CPU us  ratio    bare/s   cycle/s  CPU us  ratio");
    let mut publishes = Vec::new();
    let mut cycles = Vec::new();
    let mut cpu = Vec::new();
    for round in 1..=ROUNDS {
        let before_publish = sync()?;
        let published = engine.publishes()?;
        let before_cycle = sync()?;
        let cycled = engine.cycles()?;
        let publish_ratio = published.per_second / before_publish.per_second;
        let cycle_ratio = cycled.per_second / before_cycle.per_second;
        report.line(&format!(
            "{round:>5} {:>8.0} {:>7.2} {:>10.0} {:>7.2} {publish_ratio:>6.2} {:>9.0} {:>9.0} {:>7.2} {cycle_ratio:>6.2}",
            before_publish.per_second,
            before_publish.cpu_us,
            published.per_second,
            published.cpu_us,
            before_cycle.per_second,
            cycled.per_second,
            cycled.cpu_us,
        ));
        publishes.push((before_publish.per_second, publish_ratio));
        cycles.push((before_cycle.per_second, cycle_ratio));
        cpu.push(published.cpu_us);
    }
    Ok([on_quiet_disk(&publishes), on_quiet_disk(&cycles), median(&cpu)])
}

/// The median ratio of the rounds in which the bare loop, which comes first, was at least half as fast as in its best. While others
/// keep the disk busy both sides wait for it, and a ratio says nothing about the engine.
fn on_quiet_disk(rounds: &[(f64, f64)]) -> f64 {
    let best = rounds.iter().map(|(bare, _)| *bare).fold(0.0, f64::max);
    let quiet = rounds.iter().filter(|(bare, _)| *bare >= best / 2.0);
    median(&quiet.map(|(_, ratio)| *ratio).collect::<Vec<f64>>())
}

/// The median of the processor time of a message over HTTP.
fn measure_http(dir: &Path, report: &mut Report) -> io::Result<f64> {
    let http = HttpSide::start(dir, "")?;
    http.publishes()?;
    report.line("round   http/s  CPU us");
    let mut cpu = Vec::new();
    for round in 1..=ROUNDS {
        let sent = http.publishes()?;
        report.line(&format!("{round:>5} {:>8.0} {:>7.2}", sent.per_second, sent.cpu_us));
        cpu.push(sent.cpu_us);
    }
    Ok(median(&cpu))
}

/// The durability acknowledgements that the publisher receives. Cheap, since its cost counts as the engine's.
#[derive(Default)]
struct Heard {
    done: AtomicU64,
    failure: Mutex<Option<io::Error>>,
}

/// Begins work for a round, again whenever some is durable, so that always as much is outstanding.
fn keep_outstanding(mut begin: impl FnMut(Completion) -> io::Result<()>) -> io::Result<Speed> {
    let heard = Arc::new(Heard::default());
    let publisher = thread::current();
    let begun = Instant::now();
    let cpu = process_cpu(std::process::id())?;
    let mut started = 0;
    loop {
        let done = heard.done.load(Ordering::Acquire);
        let goes_on = begun.elapsed() < ROUND;
        if goes_on && started - done < OUTSTANDING as u64 {
            let heard = heard.clone();
            let publisher = publisher.clone();
            begin(Box::new(move |outcome: io::Result<()>| {
                if let Err(error) = outcome {
                    *heard.failure.lock() = Some(error);
                }
                heard.done.fetch_add(1, Ordering::Release);
                publisher.unpark();
            }))?;
            started += 1;
        } else if started > done {
            thread::park();
        } else {
            let failure = heard.failure.lock().take();
            let cpu = process_cpu(std::process::id())?.saturating_sub(cpu);
            return failure.map_or(Ok(Speed::new(done, begun, cpu)), Err);
        }
    }
}

#[cfg(test)]
mod tests;
