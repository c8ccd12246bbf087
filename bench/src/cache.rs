//! `bench cache`: the embedded cache beside `redis-server` and Valkey, and the cache-proxy beside `nutcracker`.
//!
//! CPU time counts more than requests a second, since the load generator, the server and the proxy share the processors.
//!
//! Start at [`Part`].

mod latency;
mod locks;
mod memory;
mod queue;
mod sides;

use crate::harness::process::with_cpu;
use crate::harness::stats::{micros_each, millis};
use crate::harness::{OURS, Run};
use clap::{Parser, ValueEnum};
use sides::{Side, Sides};
use std::io;
use std::net::SocketAddr;
use std::process::Command;

const ROUNDS: u32 = 7;
/// The length of a pipeline, and the requests of each command in a round.
const PIPELINES: [(u32, u32); 2] = [(1, 100_000), (16, 400_000)];
/// 64 bytes.
const VALUE: &str = "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx";
const GET_AND_SET: &[&[&str]] = &[&["GET", "key:__rand_int__"], &["SET", "key:__rand_int__", VALUE]];
const NEAR_GET: &[&str] = &["GET", "near:__rand_int__"];
/// The title of the table of the embedded cache.
const EMBEDDED: &str = "embedded cache";
const REDIS: &str = "Redis";

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct CacheSettings {
    /// What to measure.
    #[arg(default_values = ["embedded", "durable", "memory", "proxy"])]
    parts: Vec<Part>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    /// GET, SET and locks on the embedded cache, beside Redis.
    Embedded,
    /// A durable list, beside Redis with `appendfsync always`.
    Durable,
    /// Peak memory, beside Valkey.
    Memory,
    /// The cache-proxy before Redis, beside nutcracker and a direct connection.
    Proxy,
}

/// One run of the load generator.
struct Measurement {
    requests_per_second: f64,
    /// CPU time of the side itself for a request.
    cpu_us: f64,
}

pub(crate) fn measure(settings: &CacheSettings, run: &mut Run) -> io::Result<()> {
    for part in &settings.parts {
        match part {
            Part::Embedded => measure_embedded(run)?,
            Part::Durable => queue::measure(run)?,
            Part::Memory => memory::measure(run)?,
            Part::Proxy => measure_proxy(run)?,
        }
    }
    Ok(())
}

fn measure_embedded(run: &mut Run) -> io::Result<()> {
    let sides = Sides::start(run.dir(), &[Side::Direct, Side::Embedded])?;
    for _ in 0..run.rounds(ROUNDS) {
        for (pipeline, requests) in PIPELINES {
            for (name, side) in [(OURS, Side::Embedded), (REDIS, Side::Direct)] {
                let cpu_us = load(&sides, side, pipeline, run.size(requests), GET_AND_SET)?.cpu_us;
                run.table(EMBEDDED).add(&format!("GET and SET, pipelines of {pipeline}, CPU µs"), name, cpu_us);
                let cpu_us = locks::cpu_us(&sides, side, pipeline, run.size(requests / 2))?;
                run.table(EMBEDDED).add(&format!("lock and release, pipelines of {pipeline}, CPU µs"), name, cpu_us);
            }
        }
    }
    Ok(())
}

fn measure_proxy(run: &mut Run) -> io::Result<()> {
    let sides = Sides::start(run.dir(), &[Side::Direct, Side::Proxy, Side::Nutcracker, Side::Near])?;
    for _ in 0..run.rounds(ROUNDS) {
        let mut slowest = f64::INFINITY;
        for (pipeline, requests) in PIPELINES {
            let requests = run.size(requests);
            for (name, side) in [(OURS, Side::Proxy), ("nutcracker", Side::Nutcracker), ("direct", Side::Direct)] {
                let Measurement { requests_per_second, cpu_us } = load(&sides, side, pipeline, requests, GET_AND_SET)?;
                run.table("proxy").add(&format!("pipelines of {pipeline}, requests/s"), name, requests_per_second);
                run.table("proxy").add(&format!("pipelines of {pipeline}, CPU µs"), name, cpu_us);
                if side != Side::Nutcracker {
                    slowest = slowest.min(requests_per_second);
                }
            }
            // The near cache has its values before they are counted.
            benchmark(sides.address(Side::Near), 16, run.size(100_000), NEAR_GET)?;
            let cpu_us = load(&sides, Side::Near, pipeline, requests, &[NEAR_GET])?.cpu_us;
            run.table("proxy").add(&format!("near cache hit, pipelines of {pipeline}, CPU µs"), OURS, cpu_us);
        }
        for (name, side) in [(OURS, Side::Proxy), ("direct", Side::Direct)] {
            let delay = latency::p99_at(sides.address(side), slowest / 2.0)?;
            run.table("proxy").add("p99 of GET at half the throughput, ms", name, millis(delay));
        }
    }
    Ok(())
}

/// Sends `requests` of each command.
fn load(sides: &Sides, side: Side, pipeline: u32, requests: u32, commands: &[&[&str]]) -> io::Result<Measurement> {
    let (seconds, cpu) = with_cpu(sides.process(side), || {
        let mut seconds = 0.0;
        for command in commands {
            seconds += f64::from(requests) / benchmark(sides.address(side), pipeline, requests, command)?;
        }
        Ok(seconds)
    })?;
    let sent = u64::from(requests) * commands.len() as u64;
    Ok(Measurement { requests_per_second: sent as f64 / seconds, cpu_us: micros_each(cpu, sent) })
}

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
