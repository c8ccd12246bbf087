//! `bench cache`: what the cache-proxy costs before a real `redis-server`, beside `nutcracker`, and what the embedded cache costs
//! instead of it.
//!
//! GET and SET of 64 bytes by `redis-benchmark`, over 50 connections, with metrics on. All sides take turns in each round; a
//! figure is the median over the rounds. Processor time counts more than requests a second, since the load generator, the server
//! and the proxy share the processors.
//!
//! Start at [`run`].

mod locks;
mod memory;
mod open_loop;
mod queue;
mod sides;

use crate::process::process_cpu;
use crate::report::{Report, scratch_dir};
use crate::stats::{median, millis};
use sides::{Side, Sides};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::process::Command;

const ROUNDS: usize = 7;
const PIPELINES: [u32; 2] = [1, 16];

/// One run of the load generator.
#[derive(Debug, Clone, Copy)]
struct Measurement {
    requests_per_second: f64,
    /// Processor time of the side itself, in microseconds a request.
    cpu_us: f64,
}

/// Measures all sides, and prints the figures.
pub fn run() -> io::Result<()> {
    for program in ["redis-server", "redis-benchmark", "nutcracker"] {
        if Command::new(program).arg("--version").output().is_err() {
            return Err(io::Error::other(format!("{program} is not installed; `apt-get install redis nutcracker`")));
        }
    }
    let dir = scratch_dir()?;
    let mut report = Report::begin("cache", dir.path());
    let memory_ratio = memory::peak_ratio(dir.path(), &mut report)?;
    let durable_cpu_ratio = queue::cpu_ratio(dir.path(), &mut report)?;
    let sides = Sides::start(dir.path(), &Side::ALL)?;
    let mut all: BTreeMap<(Side, u32), Vec<Measurement>> = BTreeMap::new();
    let mut delays: BTreeMap<Side, Vec<f64>> = BTreeMap::new();
    let mut locks: BTreeMap<(Side, u32), Vec<f64>> = BTreeMap::new();
    for round in 1..=ROUNDS {
        for pipeline in PIPELINES {
            for side in Side::ALL {
                let measured = load(&sides, side, pipeline)?;
                report.line(&format!(
                    "round {round}, pipeline {pipeline:2}, {:<16} {:>9.0} requests/s, {:.2} us of its CPU each",
                    side.name(),
                    measured.requests_per_second,
                    measured.cpu_us
                ));
                all.entry((side, pipeline)).or_default().push(measured);
            }
            for side in [Side::Direct, Side::Embedded] {
                let name = side.name();
                let cpu_us = locks::cpu_us(&sides, side, pipeline)?;
                report.line(&format!(
                    "round {round}, pipeline {pipeline:2}, {name:<16} {cpu_us:.2} us of its CPU for a lock"
                ));
                locks.entry((side, pipeline)).or_default().push(cpu_us);
            }
        }
        // Half of what the slower of both can take.
        let slower = [Side::Direct, Side::Proxy].map(|side| last(&all, (side, 1)).requests_per_second);
        let rate = slower[0].min(slower[1]) / 2.0;
        for side in [Side::Direct, Side::Proxy] {
            let delay = millis(open_loop::p99_at(sides.address(side), rate)?);
            report.line(&format!("round {round}, {rate:.0} requests/s, {:<16} p99 {delay:.3} ms", side.name()));
            delays.entry(side).or_default().push(delay);
        }
    }
    let of = |side, pipeline, value: fn(&Measurement) -> f64| {
        let measured = all.get(&(side, pipeline)).map(Vec::as_slice).unwrap_or_default();
        median(&measured.iter().map(value).collect::<Vec<_>>())
    };
    let rate = |side, pipeline| of(side, pipeline, |measured| measured.requests_per_second);
    let cpu = |side, pipeline| of(side, pipeline, |measured| measured.cpu_us);
    let delay = |side| delays.get(&side).map_or(f64::NAN, |delays| median(delays));
    let lock = |side, pipeline| locks.get(&(side, pipeline)).map_or(f64::NAN, |times| median(times));
    let two = |value: f64| format!("{value:.2}");
    report.end(
        &[
            ("p1_ratio_direct", two(rate(Side::Proxy, 1) / rate(Side::Direct, 1))),
            ("p16_ratio_direct", two(rate(Side::Proxy, 16) / rate(Side::Direct, 16))),
            ("p1_cpu_us", two(cpu(Side::Proxy, 1))),
            ("p16_cpu_us", two(cpu(Side::Proxy, 16))),
            ("p99_added_ms", format!("{:.3}", delay(Side::Proxy) - delay(Side::Direct))),
            ("engine_p1_cpu_ratio", two(cpu(Side::Embedded, 1) / cpu(Side::Direct, 1))),
            ("engine_p16_cpu_ratio", two(cpu(Side::Embedded, 16) / cpu(Side::Direct, 16))),
            ("durable_list_cpu_ratio", two(durable_cpu_ratio)),
            ("lock_p1_cpu_ratio", two(lock(Side::Embedded, 1) / lock(Side::Direct, 1))),
            ("lock_p16_cpu_ratio", two(lock(Side::Embedded, 16) / lock(Side::Direct, 16))),
            ("peak_memory_ratio_valkey", two(memory_ratio)),
            ("near_cpu_ratio", two(cpu(Side::Near, 1) / cpu(Side::Proxy, 1))),
            ("nutcracker_p1_ratio_direct", two(rate(Side::Nutcracker, 1) / rate(Side::Direct, 1))),
            ("nutcracker_p16_ratio_direct", two(rate(Side::Nutcracker, 16) / rate(Side::Direct, 16))),
            ("nutcracker_p1_cpu_us", two(cpu(Side::Nutcracker, 1))),
            ("nutcracker_p16_cpu_us", two(cpu(Side::Nutcracker, 16))),
        ],
        0,
    )
}

fn last(all: &BTreeMap<(Side, u32), Vec<Measurement>>, key: (Side, u32)) -> Measurement {
    let nothing = Measurement { requests_per_second: f64::NAN, cpu_us: f64::NAN };
    all.get(&key).and_then(|measured| measured.last()).copied().unwrap_or(nothing)
}

/// Half GET and half SET; before the near cache only GET, since that is what it answers.
fn load(sides: &Sides, side: Side, pipeline: u32) -> io::Result<Measurement> {
    let requests = if pipeline == 1 { 100_000 } else { 400_000 };
    let commands: &[&[&str]] = match side {
        Side::Near => &[&["GET", "near:__rand_int__"]],
        _ => &[&["GET", "key:__rand_int__"], &["SET", "key:__rand_int__", VALUE]],
    };
    if side == Side::Near {
        // Its values are there before they are counted.
        benchmark(sides.address(side), 16, 100_000, &["GET", "near:__rand_int__"])?;
    }
    let mut seconds = 0.0;
    let mut sent = 0;
    let before = process_cpu(sides.process(side))?;
    for command in commands {
        let rate = benchmark(sides.address(side), pipeline, requests, command)?;
        seconds += f64::from(requests) / rate;
        sent += requests;
    }
    let cpu = process_cpu(sides.process(side))?.saturating_sub(before);
    let sent = f64::from(sent);
    Ok(Measurement { requests_per_second: sent / seconds, cpu_us: cpu.as_secs_f64() * 1e6 / sent })
}

/// 64 bytes.
const VALUE: &str = "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx";

/// Sends requests over 50 connections; returns how many were answered in a second.
fn benchmark(address: SocketAddr, pipeline: u32, requests: u32, command: &[&str]) -> io::Result<f64> {
    let port = address.port().to_string();
    let pipeline = pipeline.to_string();
    let requests = requests.to_string();
    let arguments = ["-p", &port, "-c", "50", "-P", &pipeline, "-n", &requests, "-r", "10000", "--csv"];
    let output = Command::new("redis-benchmark").args(arguments).args(command).output()?;
    let printed = String::from_utf8_lossy(&output.stdout);
    // The last line is "name","requests per second",...
    let rate = printed.lines().last().and_then(|line| line.split("\",\"").nth(1)?.trim_matches('"').parse().ok());
    rate.ok_or_else(|| io::Error::other(format!("redis-benchmark printed {printed:?}")))
}
