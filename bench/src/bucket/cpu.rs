//! The processor time of a collector with a bucket, over that of one without.
//!
//! Both get the same requests at the same steady rate. Time counts until all records are in parts, and those in the bucket. The
//! store's own time is left out.

use super::{Load, Run, sealing_soon, start, wait_count, wait_sealed};
use crate::figures::seconds_per_million;
use crate::load::{OverHttp, Patient, open_loop};
use crate::process::{cpu_of, metric_of};
use std::io;
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;

const GOAL: f64 = 1.25;
const SENDERS: usize = 4;
/// This much memory is touched and freed before each side. A virtual machine pays extra for the first use of a page, which
/// would burden the side that runs first.
const WARMED_BYTES: usize = 2 << 30;

pub(super) fn measure(run: &mut Run<'_>, load: &Load, rate: u64) -> io::Result<()> {
    run.line(&format!("cpu: {} log records at {rate} a second", load.fleet.records()));
    let duration = Duration::from_secs_f64(load.fleet.records() as f64 / rate as f64);
    let alone = start(&sealing_soon(run.alone("cpu")?))?;
    let without = seconds_of(run, &alone, load, duration)?;
    drop(alone);
    let process = start(&sealing_soon(run.member("cpu", "a", "")?))?;
    let with = seconds_of(run, &process, load, duration)?;
    let written = metric_of(&process, "outrigger_bucket_bytes_total{operation=\"write\"}")? / load.fleet.records();
    run.line(&format!(
        "seconds per million records: {with:.2} with a bucket, {without:.2} without; a record wrote {written} bytes"
    ));
    run.put("cpu_with_over_without", with / without, GOAL);
    Ok(())
}

/// Sends the load, and returns the seconds per million records.
fn seconds_of(run: &mut Run<'_>, process: &OutriggerProcess, load: &Load, duration: Duration) -> io::Result<f64> {
    eprintln!("bench bucket: load on the process {}", process.id());
    // Before connecting: a collector closes connections that stay silent.
    drop(std::hint::black_box(vec![1_u8; WARMED_BYTES]));
    let senders = (0..SENDERS).map(|_| OverHttp::connect(process.otlp_http).map(Patient));
    let (mut senders, before) = (senders.collect::<io::Result<Vec<_>>>()?, cpu_of(process.id())?);
    open_loop(&mut senders, &load.bodies, load.requests(), duration.div_f64(load.requests() as f64))?;
    wait_sealed(process)?;
    let used = cpu_of(process.id())?.saturating_sub(before);
    wait_count(process, load.fleet.records())?;
    run.count_syncs(process)?;
    Ok(seconds_per_million(used, load.fleet.records()))
}
