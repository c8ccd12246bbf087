//! `bench store`: what a record costs on its way into a part, step by step, on one thread of one process.
//!
//! `bench logs` and `bench spans` say what all of a collector costs, and how much of it is sockets, the log or waiting depends on the machine
//! of the day. Here are only the steps that work on each byte: decode, head, seal, merge. What to profile.
//!
//! Start at [`run`].

use crate::day::{Day, SPAN};
use crate::report::{Report, scratch_dir};
use crate::{logs, spans};
use basics::{MIB, OsDisk, TenantId, Timestamp};
use engine::MergeOutcome;
use model::Signal;
use record_store::{NewRecords, RecordStore};
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Records, unless another number is given: enough for a merge.
pub const RECORDS_DEFAULT: u64 = 3_600_000;
/// Batches that are decoded before they are appended.
const STEP: u64 = 16;
/// The size at which a head is sealed; equal to the default.
const HEAD_BYTES: u64 = 88 * MIB;
/// 2026-01-01T00:00:00Z, whose day ended long ago.
pub(crate) const START: Timestamp = Timestamp(1_767_225_600_000_000_000);

/// Processor time of each step.
#[derive(Debug, Default)]
struct Cost {
    decode: Duration,
    head: Duration,
    seal: Duration,
    merge: Duration,
}

/// Does all steps, and prints what a million records cost in each.
pub fn run(signal: Signal, records: u64) -> io::Result<()> {
    match signal {
        Signal::Logs => run_day("store", &logs::build_fleet(records, START), None),
        Signal::Spans => run_day("store-spans", &spans::SpanDay::new(records, START), None),
    }
}

/// Runs the benchmark for any day; files are kept in `dir` if it is given.
pub(crate) fn run_day<D: Day>(name: &'static str, day: &D, dir: Option<&Path>) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let dir = dir.unwrap_or(scratch.path());
    fs::create_dir_all(dir)?;
    let mut report = Report::begin(name, dir);
    let store =
        RecordStore::open(D::SIGNAL, Arc::new(OsDisk), &dir.join(D::SIGNAL.name())).map_err(io::Error::other)?;
    let mut position = 0;
    let mut cost = Cost::default();
    for first in (0..day.batches()).step_by(usize::try_from(STEP).unwrap_or(1)) {
        let bodies: Vec<Vec<u8>> =
            (first..day.batches().min(first + STEP)).flat_map(|number| day.batch(number)).collect();
        let mut records = Vec::with_capacity(bodies.len());
        measured(&mut cost.decode, || {
            for body in &bodies {
                records.push(decoded(D::SIGNAL, position, body)?);
                position += 1;
            }
            Ok::<(), io::Error>(())
        })?;
        measured(&mut cost.head, || {
            store.append(records);
            Ok::<(), io::Error>(())
        })?;
        if store.stats().memory_bytes >= HEAD_BYTES {
            store.freeze();
            measured(&mut cost.seal, || store.seal().map(drop))?;
        }
    }
    measured(&mut cost.seal, || store.seal_all())?;
    let sealed_bytes = store.part_stats().file_bytes;
    let mut merged = 0;
    measured(&mut cost.merge, || {
        loop {
            match store.parts().merge(START.saturating_add(2 * SPAN), &|| false)? {
                MergeOutcome::Merged(merge) => merged += merge.records,
                MergeOutcome::Idle => return Ok::<(), record_store::StoreError>(()),
                other => tell(&other),
            }
        }
    })?;
    report.line(&format!(
        "{} records; {} bytes sealed, {} after merges of {merged} records",
        day.records(),
        sealed_bytes,
        store.part_stats().file_bytes
    ));
    let million = day.records() as f64 / 1e6;
    let stats = [
        ("store_decode_s_per_million", cost.decode),
        ("store_head_s_per_million", cost.head),
        ("store_seal_s_per_million", cost.seal),
        ("store_merge_s_per_million", cost.merge),
    ];
    let stats = stats.map(|(name, cost)| (name, format!("{:.3}", cost.as_secs_f64() / million)));
    report.end(&stats, 0)
}

fn decoded(signal: Signal, position: u64, body: &[u8]) -> io::Result<NewRecords> {
    let batch = codecs::otlp::records::decode(signal, body, &[]).map_err(io::Error::other)?;
    Ok(NewRecords { tenant: TenantId(0), position, received: START, batch, ordinals: None, reservation: None })
}

fn tell(outcome: &MergeOutcome) {
    eprintln!("bench store: a merge ended as {outcome:?}");
}

/// Adds the processor time of this thread meanwhile.
fn measured<E>(spent: &mut Duration, work: impl FnOnce() -> Result<(), E>) -> io::Result<()>
where
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let before = thread_cpu()?;
    work().map_err(io::Error::other)?;
    *spent += thread_cpu()?.saturating_sub(before);
    Ok(())
}

/// Processor time of this thread (proc(5), `schedstat`).
fn thread_cpu() -> io::Result<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    let nanos = text.split_whitespace().next().and_then(|nanos| nanos.parse().ok());
    nanos.map(Duration::from_nanos).ok_or_else(|| io::Error::other(format!("schedstat reads {text:?}")))
}
