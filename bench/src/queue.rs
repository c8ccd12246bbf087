//! `bench queue`: the embedded queue beside the bare loop, with messages of 1 KiB.
//!
//! The bare loop runs before each measurement of the engine, with as many messages outstanding.
//!
//! Start at [`Part`].

mod bare_loop;
mod engine_side;
pub(crate) mod http_side;
mod restart;

use crate::harness::process::process_cpu;
use crate::harness::stats::micros_each;
use crate::harness::{OURS, Run};
use bare_loop::{BareLoop, Completion};
use basics::MIB;
use bytes::Bytes;
use clap::{Parser, ValueEnum};
use engine_side::EngineSide;
use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

const ROUNDS: u32 = 7;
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

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct QueueSettings {
    /// What to measure.
    #[arg(default_values = ["engine", "http", "restart"])]
    parts: Vec<Part>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    /// Durable publishes in this process, alone and with a consumer, beside the bare loop.
    Engine,
    /// Publishes over HTTP, with one message in each request and 64 connections.
    Http,
    /// The time from a start with ten million waiting messages to the first pull, and the memory then.
    Restart,
}

/// What one side came to in a round.
#[derive(Debug, Clone, Copy)]
struct Speed {
    per_second: f64,
    /// Processor time of one message, in microseconds.
    cpu_us: f64,
}

impl Speed {
    fn new(count: u64, begun: Instant, cpu: Duration) -> Speed {
        Speed { per_second: count as f64 / begun.elapsed().as_secs_f64(), cpu_us: micros_each(cpu, count) }
    }

    fn add_to(self, run: &mut Run, what: &str, side: &str) {
        run.table("queue").add(&format!("{what}, messages/s"), side, self.per_second);
        run.table("queue").add(&format!("{what}, CPU µs"), side, self.cpu_us);
    }
}

/// A round of the engine, and the round of the bare loop before it.
struct Pair {
    bare: Speed,
    engine: Speed,
}

pub(crate) fn measure(settings: &QueueSettings, run: &mut Run) -> io::Result<()> {
    for part in &settings.parts {
        match part {
            Part::Engine => measure_engine(run)?,
            Part::Http => measure_http(run)?,
            Part::Restart => restart::measure(run)?,
        }
    }
    Ok(())
}

fn measure_engine(run: &mut Run) -> io::Result<()> {
    let engine = EngineSide::open(&run.dir().join("engine"))?;
    let bare = BareLoop::start(&run.dir().join("bare"), run.size(BARE_FILE_BYTES))?;
    for _ in 0..WARM_UP_ROUNDS {
        engine.publishes()?;
        append_for_a_round(&bare)?;
    }
    let mut publishes = Vec::new();
    let mut cycles = Vec::new();
    for _ in 0..run.rounds(ROUNDS) {
        publishes.push(Pair { bare: append_for_a_round(&bare)?, engine: engine.publishes()? });
        cycles.push(Pair { bare: append_for_a_round(&bare)?, engine: engine.cycles()? });
    }
    for (what, rounds) in [("publish", publishes), ("publish with a consumer", cycles)] {
        for pair in on_quiet_disk(rounds) {
            pair.engine.add_to(run, what, OURS);
            pair.bare.add_to(run, what, "bare loop");
        }
    }
    engine.close()
}

fn append_for_a_round(bare: &BareLoop) -> io::Result<Speed> {
    // The disk first finishes what the engine has left to it.
    thread::sleep(REST);
    let body = Bytes::from(vec![b'x'; PAYLOAD_BYTES]);
    keep_outstanding(|done| {
        bare.append(body.clone(), done);
        Ok(())
    })
}

/// Keeps the rounds in which the bare loop was at least half as fast as in its best. While other programs keep the disk busy, both
/// sides wait for it, and a ratio says nothing about the engine.
fn on_quiet_disk(mut rounds: Vec<Pair>) -> Vec<Pair> {
    let best = rounds.iter().map(|pair| pair.bare.per_second).fold(0.0, f64::max);
    rounds.retain(|pair| pair.bare.per_second >= best / 2.0);
    rounds
}

fn measure_http(run: &mut Run) -> io::Result<()> {
    let bridge = http_side::start(&run.dir().join("http"), "")?;
    http_side::publishes(&bridge)?;
    for _ in 0..run.rounds(ROUNDS) {
        http_side::publishes(&bridge)?.add_to(run, "publish over HTTP", OURS);
    }
    Ok(())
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
