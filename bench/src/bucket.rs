//! `bench bucket`: the time from a request to its acknowledgement, with `wait: true`. The store is MinIO, 20 ms away.
//!
//! Always true: a wrong count ends the run as failed. A figure that misses its goal does not.
//!
//! Start at [`run`].

mod store;

use crate::day::{TIMEOUT, now, yesterday};
use crate::load::{Bodies, OverHttp, open_loop};
use crate::process::sync_count;
use crate::report::{Report, scratch_dir};
use crate::stats::{millis, p50, p99};
use model::Signal;
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};
use store::{DELAY, Store};
use testkit::DEADLINE;
use testkit::http_client;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const GOAL_MS: f64 = 300.0;
const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
/// It shares no rhythm with the interval of publishing.
const INTERVAL: Duration = Duration::from_millis(23);
/// Enough that a request never waits for a free connection.
const SENDERS: usize = 32;

/// Measures the latency, and prints it with its goal. `minio` is the binary of the store.
pub fn run(minio: Option<&Path>) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let store = Store::start(minio, scratch.path())?;
    let mut report = Report::begin("bucket", scratch.path());
    report.line(&format!("store: {}; each call waits {} ms more", store.version, DELAY.as_millis()));

    let dir = scratch_dir()?;
    let collector_yaml = format!("  bucket: {{ url: \"{}\", name: a, wait: true }}\n", store.url("wait"));
    let plan = ProcessPlan { collector_yaml, wrapper: store.wrapper(), ..ProcessPlan::in_dir(dir.path()) };
    let process = start(&plan)?;
    let mut senders = (0..SENDERS).map(|_| OverHttp::connect(process.otlp_http)).collect::<io::Result<Vec<_>>>()?;
    let delays = open_loop(&mut senders, &Bodies::make(RECORDS_PER_REQUEST, now()), REQUESTS, INTERVAL)?;
    let syncs = sync_count(&process, Signal::Logs)?;

    // The bucket alone must have all that was acknowledged.
    process.kill().map_err(io::Error::other)?;
    std::fs::remove_dir_all(&plan.data_dir)?;
    wait_count(&start(&plan)?, REQUESTS as u64 * RECORDS_PER_REQUEST)?;

    let median_ms = millis(p50(&delays));
    let verdict = if median_ms <= GOAL_MS { "met" } else { "MISSED" };
    report.line(&format!("wait: {REQUESTS} requests, p99 {:.0} ms", millis(p99(&delays))));
    report.line(&format!("yes_from_bucket_ms_p50: {median_ms:.2}, goal {GOAL_MS}: {verdict}"));
    report.end(&[("yes_from_bucket_ms_p50", format!("{median_ms:.2}"))], syncs)
}

pub(crate) fn start(plan: &ProcessPlan) -> io::Result<OutriggerProcess> {
    OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)
}

/// Waits until `holds`, and returns the time of that.
pub(crate) fn wait_until(
    awaited: &str,
    pause: Duration,
    mut holds: impl FnMut() -> io::Result<bool>,
) -> io::Result<Instant> {
    let begun = Instant::now();
    while !holds()? {
        if begun.elapsed() > TIMEOUT {
            return Err(io::Error::other(format!("waited in vain until {awaited}")));
        }
        thread::sleep(pause);
    }
    Ok(Instant::now())
}

/// The number of log records since yesterday, and whether the response is complete.
pub(crate) fn count(process: &OutriggerProcess) -> io::Result<(u64, bool)> {
    let [start, end] = [yesterday(), now().saturating_add(TIMEOUT)].map(|time| time.to_string());
    let target = format!("/api/v1/logs/histogram?start={start}&end={end}&interval=1h");
    let page = http_client::get(process.web, &target, DEADLINE)?.json()?;
    let matched = page["matched"].as_u64().ok_or_else(|| io::Error::other(format!("no count in {page}")))?;
    Ok((matched, page["cut_short"].is_null()))
}

/// Waits for a complete response with this many records, and returns its time. More records fail at once.
pub(crate) fn wait_count(process: &OutriggerProcess, records: u64) -> io::Result<Instant> {
    wait_until(&format!("{records} records are found"), Duration::from_millis(20), || match count(process)? {
        (found, _) if found > records => Err(io::Error::other(format!("{found} records are found of {records} sent"))),
        result => Ok(result == (records, true)),
    })
}
