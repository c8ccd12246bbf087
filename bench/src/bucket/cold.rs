//! The first query of parts that are only in the bucket, and the same query again over that at the owner of the parts.
//!
//! Each first query goes to a new read-only process with an empty cache. Its range is as long as that of an average part, so it
//! meets one or two. Each kind is also asked once over all parts.

use super::{Load, Run, sealing_soon, start, wait_count, wait_sealed, wait_until};
use crate::day::{CONNECTIONS, SPAN, range_of};
use crate::figures::{median, millis, p50, p95};
use crate::fleet::user_name;
use crate::load::{OverHttp, Patient, closed_loop};
use crate::logs::{NEWEST, Needle, RangeClient, needles};
use crate::process::{FilesOf, metric_of};
use basics::Timestamp;
use model::TimeRange;
use std::io;
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;

const GOAL_MS: f64 = 300.0;
const AGAIN_GOAL: f64 = 1.2;
const KINDS: [&str; 4] = ["one trace", "rare word", "absent word", "attribute"];
/// First queries of each kind.
const QUERIES: usize = 10;
/// How often each is repeated on either side.
const REPEATS: usize = 9;
/// Parts up to this size hold the process's own log records.
const OWN_PART_BYTES_MAX: u64 = 64 << 10;

/// What one query took.
struct Timed {
    first: Duration,
    fetched_bytes: u64,
    /// Its median when repeated, over that at the owner.
    again: f64,
}

pub(super) fn measure(run: &mut Run<'_>, load: &Load) -> io::Result<()> {
    let (owner, day) = (store(run, load)?, range_of(&load.fleet));
    let mut parts: u32 = 0;
    for part in std::fs::read_dir(run.member("cold", "a", "")?.data_dir.join("logs/parts"))? {
        parts += u32::from(FilesOf::dir(&part?.path())?.bytes() > OWN_PART_BYTES_MAX);
    }
    let half = SPAN / (2 * parts.max(1));
    run.line(&format!("cold: {} log records in {parts} parts", load.fleet.records()));
    let needles = needles(&load.fleet, 2 * QUERIES);
    let mut all = Vec::new();
    for (kind, name) in KINDS.into_iter().enumerate() {
        let mut timed = Vec::new();
        for pair in needles.chunks(2) {
            let middle = Timestamp(pair[kind % 2].times[0]);
            let start = middle.saturating_sub(half).max(day.start);
            let range = TimeRange { start, end: start.saturating_add(2 * half) };
            timed.push(time(run, &owner, range, &case(load, kind, pair, range))?);
        }
        let firsts: Vec<Duration> = timed.iter().map(|timed| timed.first).collect();
        let whole = time(run, &owner, day, &case(load, kind, &needles, day))?;
        run.line(&format!(
            "{name}: first p50 {:.0} ms, most {:.0} ms, {:.1} MB fetched; again {:.2}; over all parts {:.0} ms, {:.1} MB",
            millis(p50(&firsts)),
            millis(firsts.iter().copied().max().unwrap_or_default()),
            median(&timed.iter().map(|timed| timed.fetched_bytes as f64 / 1e6).collect::<Vec<_>>()),
            median(&timed.iter().map(|timed| timed.again).collect::<Vec<_>>()),
            millis(whole.first),
            whole.fetched_bytes as f64 / 1e6,
        ));
        all.extend(timed);
    }
    run.put("first_query_ms_p95", millis(p95(&all.iter().map(|timed| timed.first).collect::<Vec<_>>())), GOAL_MS);
    run.put("again_over_local", median(&all.iter().map(|timed| timed.again).collect::<Vec<_>>()), AGAIN_GOAL);
    Ok(())
}

/// Starts a collector whose records are all in parts, and those in the bucket. It gets the bucket afterwards.
fn store(run: &mut Run<'_>, load: &Load) -> io::Result<OutriggerProcess> {
    let plan = run.member("cold", "a", "")?;
    let mut without_bucket = plan.clone();
    without_bucket.collector_yaml.clear();
    let alone = start(&sealing_soon(without_bucket))?;
    let senders = (0..CONNECTIONS).map(|_| OverHttp::connect(alone.otlp_http).map(Patient));
    closed_loop(senders.collect::<io::Result<_>>()?, &load.bodies, load.requests())?;
    wait_sealed(&alone)?;
    run.count_syncs(&alone)?;
    alone.terminate(super::TIMEOUT).map_err(io::Error::other)?;
    let owner = start(&plan)?;
    wait_sealed(&owner)?;
    wait_count(&owner, load.fleet.records())?;
    Ok(owner)
}

/// A query of one of [`KINDS`], with its response. `needles` begin with a trace and a rare word.
fn case(load: &Load, kind: usize, needles: &[Needle], range: TimeRange) -> Needle {
    let is_within = |time: i64| (range.start.0..range.end.0).contains(&time);
    match kind {
        0 | 1 => needles[kind].clone(),
        2 => Needle { query: "unheardof".to_owned(), times: Vec::new() },
        _ => {
            let within = load.users.iter().filter(|(time, _)| is_within(*time));
            let user = within.clone().next().map_or(0, |(_, user)| *user);
            let mut times: Vec<i64> = within.filter(|(_, of)| *of == user).map(|(time, _)| *time).collect();
            times.sort_unstable_by(|one, other| other.cmp(one));
            times.truncate(NEWEST);
            Needle { query: format!("user.id:{}", user_name(user)), times }
        }
    }
}

fn time(run: &Run<'_>, owner: &OutriggerProcess, range: TimeRange, needle: &Needle) -> io::Result<Timed> {
    let mut plan = run.member("cold", "reader", "")?;
    plan.wrapper.extend(["sh", "-c", "exec \"$0\" --read-only \"$@\""].map(str::to_owned));
    let reader = OutriggerProcess::start(&plan).map_err(io::Error::other)?;
    wait_until("the reader has found the collector", Duration::from_millis(20), || {
        let listed = testkit::http_client::get(reader.web, "/api/v1/collectors", testkit::DEADLINE);
        Ok(listed.is_ok_and(|response| response.text().contains("live")))
    })?;
    wait_until("the reader answers", Duration::from_millis(20), || {
        Ok(RangeClient::connect(reader.web, TimeRange { start: Timestamp(1), end: Timestamp(2) })?
            .search("", 1)
            .is_ok())
    })?;
    if metric_of(&reader, "outrigger_bucket_cache_bytes")? > 0 {
        return Err(io::Error::other("the reader has fetched parts before its first query"));
    }
    let fetched = || metric_of(&reader, "outrigger_bucket_bytes_total{operation=\"read\"}");
    let (mut remote, mut local) = (RangeClient::connect(reader.web, range)?, RangeClient::connect(owner.web, range)?);
    let (before, first) = (fetched()?, remote.needle(needle)?);
    let (mut again, mut at_owner) = (Vec::new(), Vec::new());
    for _ in 0..REPEATS {
        at_owner.push(local.needle(needle)?);
        again.push(remote.needle(needle)?);
    }
    let fetched_bytes = fetched()? - before;
    drop(reader);
    std::fs::remove_dir_all(&plan.data_dir)?;
    Ok(Timed { first, fetched_bytes, again: p50(&again).div_duration_f64(p50(&at_owner)) })
}
