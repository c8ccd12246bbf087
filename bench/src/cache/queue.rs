//! What a change of a durable list of a million jobs costs, beside `redis-server` with `appendfsync always`.
//!
//! 50 connections add jobs at one end and then take as many from the other, one request at a time. The processor time of all
//! threads counts, with that of their syncs. Neither side rewrites its log during the rounds.

use super::sides::{Side, Sides};
use super::{VALUE, benchmark};
use crate::process::process_cpu;
use crate::report::Report;
use crate::stats::median;
use std::io;
use std::path::Path;

const SIDES: [Side; 2] = [Side::DurableDirect, Side::DurableEmbedded];
const JOBS: u32 = 1_000_000;
const ROUNDS: usize = 5;
const REQUESTS: u32 = 40_000;

/// Returns the ratio of our processor time to that of `redis-server`.
pub(super) fn cpu_ratio(dir: &Path, report: &mut Report) -> io::Result<f64> {
    let sides = Sides::start(dir, &SIDES)?;
    for side in SIDES {
        benchmark(sides.address(side), 100, JOBS, &["LPUSH", "jobs", VALUE])?;
    }
    // The cache rewrites its log once after that.
    std::thread::sleep(std::time::Duration::from_secs(8));
    let mut all = [Vec::new(), Vec::new()];
    for round in 1..=ROUNDS {
        for (side, all) in SIDES.into_iter().zip(&mut all) {
            let before = process_cpu(sides.process(side))?;
            let rate = benchmark(sides.address(side), 1, REQUESTS, &["LPUSH", "jobs", VALUE])?;
            benchmark(sides.address(side), 1, REQUESTS, &["RPOP", "jobs"])?;
            let cpu = process_cpu(sides.process(side))?.saturating_sub(before);
            let cpu_us = cpu.as_secs_f64() * 1e6 / f64::from(REQUESTS * 2);
            let name = side.name();
            report.line(&format!("round {round}, {name:<22} {rate:>9.0} jobs/s, {cpu_us:.2} us of its CPU a change"));
            all.push(cpu_us);
        }
    }
    Ok(median(&all[1]) / median(&all[0]))
}
