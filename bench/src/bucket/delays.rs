//! The two delays that a sender notices: until another collector finds its records, and until a yes that waits for the bucket.

use super::{Run, count, start, wait_count, wait_following, wait_until};
use crate::day::now;
use crate::figures::{millis, p50, p99};
use crate::load::{Bodies, OverHttp, Target, open_loop};
use std::io;
use std::thread;
use std::time::{Duration, Instant};

const SEEN_GOAL_MS: f64 = 1_000.0;
const WAIT_GOAL_MS: f64 = 300.0;
const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
const RECORDS: u64 = REQUESTS as u64 * RECORDS_PER_REQUEST;
/// It shares no rhythm with the intervals of publishing and following.
const INTERVAL: Duration = Duration::from_millis(23);
/// Enough that a request never waits for a free connection.
const SENDERS: usize = 32;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// From the yes of one collector until the other has counted the request.
pub(super) fn seen(run: &mut Run<'_>) -> io::Result<()> {
    let (a, b) = (start(&run.member("seen", "a", "")?)?, start(&run.member("seen", "b", "")?)?);
    wait_following(&b, 1)?;
    let (bodies, mut sender) = (Bodies::make(RECORDS_PER_REQUEST, now()), OverHttp::connect(a.otlp_http)?);
    let send = |number| {
        thread::sleep(INTERVAL);
        sender.send(&bodies.get(number)).map(|()| Instant::now())
    };
    // One sender keeps the requests in order, so a count says which of them are found.
    let mut found = Vec::new();
    let look = || {
        let requests = usize::try_from(count(&b)?.0 / RECORDS_PER_REQUEST).unwrap_or(REQUESTS);
        found.resize(requests.clamp(found.len(), REQUESTS), Instant::now());
        Ok(found.len() == REQUESTS)
    };
    let acknowledged = thread::scope(|scope| {
        let sending = scope.spawn(|| (0..REQUESTS).map(send).collect::<io::Result<Vec<Instant>>>());
        let looked = wait_until("all requests are found", POLL_INTERVAL, look);
        sending.join().expect("the sender does not panic").and_then(|times| looked.map(|_| times))
    })?;
    wait_count(&b, RECORDS)?;
    let delays: Vec<Duration> = found.iter().zip(acknowledged).map(|(found, yes)| found.duration_since(yes)).collect();
    run.line(&format!("seen: {REQUESTS} requests, p50 {:.0} ms", millis(p50(&delays))));
    run.put("seen_by_another_ms_p99", millis(p99(&delays)), SEEN_GOAL_MS);
    run.count_syncs(&a)
}

/// From a request to its yes, with `wait: true`.
pub(super) fn wait(run: &mut Run<'_>) -> io::Result<()> {
    let a = start(&run.member("wait", "a", "wait: true")?)?;
    let mut senders = (0..SENDERS).map(|_| OverHttp::connect(a.otlp_http)).collect::<io::Result<Vec<_>>>()?;
    let delays = open_loop(&mut senders, &Bodies::make(RECORDS_PER_REQUEST, now()), REQUESTS, INTERVAL)?;
    run.count_syncs(&a)?;
    // The bucket alone must have all that was acknowledged.
    a.kill().map_err(io::Error::other)?;
    wait_count(&start(&run.member("wait", "b", "")?)?, RECORDS)?;
    run.line(&format!("wait: {REQUESTS} requests, p99 {:.0} ms", millis(p99(&delays))));
    run.put("yes_from_bucket_ms_p50", millis(p50(&delays)), WAIT_GOAL_MS);
    Ok(())
}
