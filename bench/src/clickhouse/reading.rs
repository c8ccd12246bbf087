//! How soon a collector sees the records of another, and what its queries take from three shards.

use super::{Run, Servers};
use crate::bucket::{count, wait_count, wait_until};
use crate::day::{QueryClient, now};
use crate::first_page::{FleetPageSettings, check_findings, send_hour};
use crate::load::{Bodies, OverHttp, Target};
use crate::stats::{millis, p50, p99};
use std::io;
use std::thread;
use std::time::{Duration, Instant};

const SEEN_GOAL_MS: f64 = 2_000.0;
const FETCHED_GOAL_PERCENT: f64 = 1.0;
const BUSIEST_GOAL_PERCENT: f64 = 45.0;
const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
/// It shares no rhythm with the intervals of writing and of reading the commits.
const INTERVAL: Duration = Duration::from_millis(47);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// What the first page asks.
const PAGE: [&str; 4] = ["findings", "services/graph", "services", "services/series"];

/// From the yes of one collector until the other has counted the request.
pub(super) fn seen(run: &mut Run) -> io::Result<()> {
    let servers = Servers::start(3)?;
    let a = servers.collector(0)?;
    let b = servers.collector(1)?;
    let bodies = Bodies::make(RECORDS_PER_REQUEST, now());
    let mut sender = OverHttp::connect(a.otlp_http)?;
    let send = |number| {
        thread::sleep(INTERVAL);
        sender.send(&bodies.get(number)).map(|()| Instant::now())
    };
    // One sender keeps the requests in order, so a count says which of them are found.
    let mut found = Vec::new();
    let check = || {
        let requests = usize::try_from(count(&b)?.0 / RECORDS_PER_REQUEST).unwrap_or(REQUESTS);
        found.resize(requests.clamp(found.len(), REQUESTS), Instant::now());
        Ok(found.len() == REQUESTS)
    };
    let acknowledged = thread::scope(|scope| {
        let sending = scope.spawn(|| (0..REQUESTS).map(send).collect::<io::Result<Vec<Instant>>>());
        let looked = wait_until("all requests are found", POLL_INTERVAL, check);
        sending.join().expect("the sender does not panic").and_then(|times| looked.map(|_| times))
    })?;
    wait_count(&b, REQUESTS as u64 * RECORDS_PER_REQUEST)?;
    let delays: Vec<Duration> = found.iter().zip(acknowledged).map(|(found, yes)| found.duration_since(yes)).collect();
    run.report.line(&format!("seen: {REQUESTS} requests, p50 {:.0} ms", millis(p50(&delays))));
    run.put("seen_by_another_ms_p99", millis(p99(&delays)), SEEN_GOAL_MS);
    Ok(())
}

/// The hour of `bench fleet`. A second collector asks, so that nothing is in its memory.
pub(super) fn page(run: &mut Run, spans: u64) -> io::Result<()> {
    let servers = Servers::start(3)?;
    let settings = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None, keep: None };
    let writer = servers.collector(0)?;
    let (range, check_graph) = send_hour(&settings, &writer)?;
    let sent = now();
    let is_stored = || {
        let listed = QueryClient::connect(writer.web)?.ask("collectors", "/api/v1/collectors")?.1;
        Ok(listed["collectors"][0]["stored_until"].as_str().is_some_and(|time| *time > *sent.to_string()))
    };
    wait_until("ClickHouse has the hour", Duration::from_secs(1), is_stored)?;
    writer.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;

    let reader = servers.collector(1)?;
    let mut fetched = 0;
    let ask = |path: &str, query: &str| {
        let before = servers.cpu()?;
        let (took, response) =
            QueryClient::connect(reader.web)?.ask(path, &format!("/api/v1/{path}?{range}&explain=true{query}"))?;
        let cpu = servers.cpu()?.into_iter().zip(before).map(|(after, before)| after.saturating_sub(before));
        io::Result::Ok((took, response, Vec::from_iter(cpu)))
    };
    for path in PAGE {
        let (took, response, cpu) = ask(path, "")?;
        let rows = response["explain"]["clickhouse"]["rows"]
            .as_u64()
            .ok_or_else(|| io::Error::other("no rows are explained"))?;
        run.report.line(&format!("page: {path} fetched {rows} rows in {took:.1?}; the shards took {cpu:.1?}"));
        fetched += rows;
        match path {
            "findings" => check_findings(&response),
            "services/graph" => check_graph(&response),
            _ => Ok(()),
        }?;
    }
    let stored =
        servers.number("SELECT (SELECT count() FROM outrigger.spans) + (SELECT count() FROM outrigger.logs)")?;
    let bytes = "SELECT sum(bytes_on_disk) / sum(rows) FROM system.parts WHERE active AND table = 'spans_local'";
    run.report.line(&format!(
        "page: {stored} spans and log records are stored; a span takes {:.0} bytes",
        servers.number(bytes)?
    ));
    run.put("page_fetches_percent_of_rows", 100.0 * fetched as f64 / stored, FETCHED_GOAL_PERCENT);

    // No index helps with a part of a word.
    let (took, _, cpu) = ask("spans/search", "&q=*unheardof*")?;
    run.report.line(&format!("scan: {took:.1?}; the shards took {cpu:.1?}"));
    let busiest = cpu.iter().max().copied().unwrap_or_default().div_duration_f64(cpu.iter().sum());
    run.put("busiest_shard_percent", 100.0 * busiest, BUSIEST_GOAL_PERCENT);
    Ok(())
}
