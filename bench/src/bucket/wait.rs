//! The time from a request to its yes, with `wait: true`.

use super::{Run, start, wait_count};
use crate::day::now;
use crate::figures::{millis, p50, p99};
use crate::load::{Bodies, OverHttp, open_loop};
use std::io;
use std::time::Duration;

const GOAL_MS: f64 = 300.0;
const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
/// It shares no rhythm with the interval of publishing.
const INTERVAL: Duration = Duration::from_millis(23);
/// Enough that a request never waits for a free connection.
const SENDERS: usize = 32;

pub(super) fn measure(run: &mut Run<'_>) -> io::Result<()> {
    let plan = run.member("wait", "a", "wait: true")?;
    let process = start(&plan)?;
    let mut senders = (0..SENDERS).map(|_| OverHttp::connect(process.otlp_http)).collect::<io::Result<Vec<_>>>()?;
    let delays = open_loop(&mut senders, &Bodies::make(RECORDS_PER_REQUEST, now()), REQUESTS, INTERVAL)?;
    run.count_syncs(&process)?;
    // The bucket alone must have all that was acknowledged.
    process.kill().map_err(io::Error::other)?;
    std::fs::remove_dir_all(&plan.data_dir)?;
    wait_count(&start(&plan)?, REQUESTS as u64 * RECORDS_PER_REQUEST)?;
    run.line(&format!("wait: {REQUESTS} requests, p99 {:.0} ms", millis(p99(&delays))));
    run.put("yes_from_bucket_ms_p50", millis(p50(&delays)), GOAL_MS);
    Ok(())
}
