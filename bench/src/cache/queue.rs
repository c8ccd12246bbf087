//! What a change of a durable list of a million jobs costs, beside `redis-server` with `appendfsync always`.
//!
//! 50 connections add jobs at one end and then take as many from the other, one request at a time. The processor time of all
//! threads counts, with that of their syncs. Neither side rewrites its log during the rounds.

use super::sides::{Side, Sides};
use super::{EMBEDDED, REDIS, VALUE, benchmark, load};
use crate::harness::{OURS, Run};
use std::io;
use std::time::Duration;

const SIDES: [(&str, Side); 2] = [(OURS, Side::DurableEmbedded), (REDIS, Side::DurableDirect)];
const JOBS: u32 = 1_000_000;
const ROUNDS: u32 = 5;
const REQUESTS: u32 = 40_000;
const PUSH: &[&str] = &["LPUSH", "jobs", VALUE];
const POP: &[&str] = &["RPOP", "jobs"];

pub(super) fn measure(run: &mut Run) -> io::Result<()> {
    let sides = Sides::start(run.dir(), &SIDES.map(|(_, side)| side))?;
    for (_, side) in SIDES {
        benchmark(sides.address(side), 100, run.size(JOBS), PUSH)?;
    }
    // The cache rewrites its log once after that.
    std::thread::sleep(run.duration(Duration::from_secs(8)));
    for _ in 0..run.rounds(ROUNDS) {
        for (name, side) in SIDES {
            let measured = load(&sides, side, 1, run.size(REQUESTS), &[PUSH, POP])?;
            run.table(EMBEDDED).add("durable list, CPU µs per change", name, measured.cpu_us);
            run.table(EMBEDDED).add("durable list, changes/s", name, measured.requests_per_second);
        }
    }
    Ok(())
}
