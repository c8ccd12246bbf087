//! The processor time of two collectors that share a load and follow each other, over that of one without a bucket.
//!
//! Both sides get the same requests at the same steady rate. Time counts until all records are in parts, and those in the
//! bucket. The store's own time is left out.

use super::{Load, Run, sealing_soon, start, wait_count, wait_following, wait_sealed};
use crate::figures::seconds_per_million;
use crate::fleet::Fleet;
use crate::load::{OverHttp, Target, open_loop};
use crate::process::{cpu_of, metric_of};
use bytes::Bytes;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client;
use testkit::outrigger_process::OutriggerProcess;

const GOAL: f64 = 1.25;
const SENDERS: usize = 4;
/// This much memory is touched and freed before each side. A virtual machine pays extra for the first use of a page, which
/// would burden the side that runs first.
const WARMED_BYTES: usize = 2 << 30;
/// Each of the two collectors is queried this often. The one alone gets the queries of both.
const QUERY_INTERVAL: Duration = Duration::from_secs(3);

/// Sends the requests of all senders to the collectors in turn.
struct InTurn<'a> {
    connections: Vec<OverHttp>,
    turn: &'a AtomicUsize,
}

pub(super) fn measure(run: &mut Run<'_>, load: &Load, rate: u64) -> io::Result<()> {
    run.line(&format!("cpu: {} log records at {rate} a second", load.fleet.records()));
    let duration = Duration::from_secs_f64(load.fleet.records() as f64 / rate as f64);
    let queries = 2 * usize::try_from(duration.as_secs() / QUERY_INTERVAL.as_secs()).unwrap_or(0);
    for (name, queries) in [("cpu_two_over_one", 0), ("cpu_two_over_one_with_queries", queries)] {
        let alone = [start(&sealing_soon(run.alone(name)?))?];
        let one = seconds_of(run, &alone, load, duration, queries)?;
        drop(alone);
        let member = |member| start(&sealing_soon(run.member(name, member, "")?));
        let pair = [member("a")?, member("b")?];
        pair.iter().try_for_each(|process| wait_following(process, 1))?;
        let two = seconds_of(run, &pair, load, duration, queries)?;
        let sum = |name| pair.iter().map(|process| metric_of(process, name)).sum::<io::Result<u64>>();
        let per_record = |name| sum(name).map(|sum| sum as f64 / load.fleet.records() as f64);
        run.line(&format!(
            "with {queries} queries, seconds per million records: one {one:.2}, two {two:.2}; {:.0} % were followed before \
             their seal; a record wrote {:.0} bytes to the bucket, and read {:.0}",
            100.0 * per_record("outrigger_followed_records_total")?,
            per_record("outrigger_bucket_bytes_total{operation=\"write\"}")?,
            per_record("outrigger_bucket_bytes_total{operation=\"read\"}")?,
        ));
        run.put(name, two / one, GOAL);
    }
    Ok(())
}

/// Spreads the load and the queries over the processes, and returns their seconds per million records.
fn seconds_of(
    run: &mut Run<'_>,
    processes: &[OutriggerProcess],
    load: &Load,
    duration: Duration,
    queries: usize,
) -> io::Result<f64> {
    eprintln!(
        "bench bucket: load on the processes {:?}",
        processes.iter().map(OutriggerProcess::id).collect::<Vec<_>>()
    );
    let cpu = || processes.iter().map(|process| cpu_of(process.id())).sum::<io::Result<Duration>>();
    // Before connecting: a collector closes connections that stay silent.
    drop(std::hint::black_box(vec![1_u8; WARMED_BYTES]));
    let (turn, mut senders) = (AtomicUsize::new(0), Vec::new());
    for _ in 0..SENDERS {
        let connections = processes.iter().map(|process| OverHttp::connect(process.otlp_http));
        senders.push(InTurn { connections: connections.collect::<io::Result<_>>()?, turn: &turn });
    }
    let before = cpu()?;
    thread::scope(|scope| {
        let client = scope.spawn(|| ask(processes, load, queries));
        let sent = open_loop(&mut senders, &load.bodies, load.requests(), duration.div_f64(load.requests() as f64));
        sent.and(client.join().expect("the asker does not panic"))
    })?;
    processes.iter().try_for_each(wait_sealed)?;
    let used = cpu()?.saturating_sub(before);
    for process in processes {
        wait_count(process, load.fleet.records())?;
        run.count_syncs(process)?;
    }
    Ok(seconds_per_million(used, load.fleet.records()))
}

/// Searches for the newest records with a common word. That is cheap in itself, so it does not hide what following costs.
fn ask(processes: &[OutriggerProcess], load: &Load, queries: usize) -> io::Result<()> {
    for (process, word) in processes.iter().cycle().zip(Fleet::words()).take(queries) {
        thread::sleep(QUERY_INTERVAL / 2);
        let target = format!("/api/v1/logs/search?start={}&limit=100&q={word}", load.fleet.start());
        let response = http_client::get(process.web, &target, DEADLINE)?;
        if response.status != 200 {
            return Err(io::Error::other(format!("{word} was answered {}: {}", response.status, response.text())));
        }
    }
    Ok(())
}

impl Target for InTurn<'_> {
    fn send(&mut self, body: &Bytes) -> io::Result<()> {
        let turn = self.turn.fetch_add(1, Ordering::Relaxed) % self.connections.len();
        self.connections[turn].send_until_taken(body)
    }
}
