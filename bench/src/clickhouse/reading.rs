//! How soon a collector sees the records of another, and what its queries take from three shards.

use super::{Servers, count, wait_count};
use crate::fleet::{FleetPageSettings, check_findings, page_subjects, send_hour};
use crate::harness::client::QueryClient;
use crate::harness::load::{OTLP_LOGS, Sender};
use crate::harness::pages::{Browser, Page, pages};
use crate::harness::stats::{millis, p50, p99};
use crate::harness::time::now;
use crate::harness::waiting::{Polling, TIMEOUT};
use crate::harness::{OURS, Run};
use model::TimeRange;
use serde_json::Value;
use std::io;
use std::thread;
use std::time::{Duration, Instant};
use testkit::log_load::LogLoad;
use testkit::outrigger_process::OutriggerProcess;

const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
/// It shares no rhythm with the intervals of writing and of reading the commits.
const INTERVAL: Duration = Duration::from_millis(47);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// After its start, a collector joins the shared documents and stores its first logs.
const IDLE_SETTLE: Duration = Duration::from_secs(45);
const QUERY_LOG: &str = "<query_log><database>system</database><table>query_log</table></query_log>";
const SHARDS: &str = "three shards";
/// The columns of the two sizes of `page`.
const WHOLE: &str = "all spans";
const QUARTER: &str = "a quarter";

/// From the acknowledgement of one collector until the other has counted the request.
pub(super) fn seen(run: &mut Run) -> io::Result<()> {
    let servers = Servers::start(3, run)?;
    let a = servers.collector(0)?;
    let b = servers.collector(1)?;
    let request_count = run.size(REQUESTS);
    let mut load = LogLoad::new("bench", 1, now());
    let bodies: Vec<Vec<u8>> = (0..request_count).map(|_| load.request(RECORDS_PER_REQUEST).body).collect();
    let mut sender = Sender::connect(a.otlp_http)?;
    let send = |body: &Vec<u8>| {
        thread::sleep(INTERVAL);
        sender.send(OTLP_LOGS, body).map(|()| Instant::now())
    };
    // One sender keeps the requests in order, so a count says which of them are found.
    let mut found = Vec::new();
    let check = || {
        let requests = usize::try_from(count(&b)?.0 / RECORDS_PER_REQUEST).unwrap_or(request_count);
        found.resize(requests.clamp(found.len(), request_count), Instant::now());
        Ok(found.len() == request_count)
    };
    let acknowledged = thread::scope(|scope| {
        let sending = scope.spawn(|| bodies.iter().map(send).collect::<io::Result<Vec<Instant>>>());
        let looked = Polling::every(POLL_INTERVAL).until("all requests to be found", check);
        sending.join().expect("the sender does not panic").and_then(|times| looked.map(|()| times))
    })?;
    wait_count(&b, request_count as u64 * RECORDS_PER_REQUEST)?;
    let delays: Vec<Duration> = found.iter().zip(acknowledged).map(|(found, yes)| found.duration_since(yes)).collect();
    run.table(SHARDS).add("visible on another collector, p50 ms", OURS, millis(p50(&delays)));
    run.table(SHARDS).add("visible on another collector, p99 ms", OURS, millis(p99(&delays)));
    Ok(())
}

/// Three shards with the hour of `bench fleet` and its rollups.
struct StoredHour<F> {
    servers: Servers,
    hour: TimeRange,
    check_graph: F,
    /// The CPU time of ClickHouse for the inserts, and for the rollups.
    inserts: Duration,
    rollups: Duration,
}

fn store_hour(run: &Run, spans: u64) -> io::Result<StoredHour<impl Fn(&Value) -> io::Result<()> + use<>>> {
    let mut servers = Servers::start(3, run)?;
    servers.clickhouse.nodes[0].restart_with(QUERY_LOG)?;
    let settings = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None }.sized_for(run);
    let writer = servers.collector_with(0, "rollup_threshold: 1000000000000")?;
    let started: Duration = servers.cpu()?.iter().sum();
    let (hour, check_graph) = send_hour(&settings, &writer)?;
    let sent = now();
    let is_stored = || {
        let listed = QueryClient::connect(writer.web)?.ask("collectors", "/api/v1/collectors")?;
        Ok(listed["collectors"][0]["stored_until"].as_str().is_some_and(|time| *time > *sent.to_string()))
    };
    Polling::every(Duration::from_secs(1)).until("ClickHouse to have the hour", is_stored)?;
    writer.terminate(TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;

    let inserted: Duration = servers.cpu()?.iter().sum();
    let builder = servers.collector_with(1, "rollup_threshold: 1")?;
    let pending = "SELECT count() FROM outrigger.arrivals WHERE tenant = 'default' AND (signal, minute) GLOBAL NOT IN \
        (SELECT signal, arrayJoin(range(day * 1440, until)) FROM outrigger.rollup_days WHERE tenant = 'default')";
    Polling::every(Duration::from_secs(2)).until("the rollups of the hour", || Ok(servers.number(pending)? == 0.0))?;
    builder.terminate(TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;
    let inserts = inserted - started;
    let rollups = servers.cpu()?.iter().sum::<Duration>() - inserted;
    Ok(StoredHour { servers, hour, check_graph, inserts, rollups })
}

/// A further collector asks, so that nothing is in its memory. It uses the server that has the log.
pub(super) fn page(run: &mut Run, spans: u64) -> io::Result<()> {
    for (side, spans) in [(WHOLE, spans), (QUARTER, spans / 4)] {
        let StoredHour { servers, hour, check_graph, inserts, rollups } = store_hour(run, spans)?;
        let stored =
            servers.number("SELECT (SELECT count() FROM outrigger.spans) + (SELECT count() FROM outrigger.logs)")?;
        let bytes = "SELECT sum(bytes_on_disk) / sum(rows) FROM system.parts WHERE active AND table = 'spans_local'";
        let table = run.table("an hour on three shards");
        table.add("stored spans and log records", side, stored);
        table.add("bytes per span", side, servers.number(bytes)?);
        table.add("inserts, CPU s", side, inserts.as_secs_f64());
        table.add("rollups, CPU s", side, rollups.as_secs_f64());

        let trace_id = servers.clickhouse.nodes[0].sql("SELECT TraceId FROM outrigger.otel_traces LIMIT 1")?;
        let all = pages(&page_subjects(trace_id));
        let reader = servers.collector(6)?;
        if side == QUARTER {
            visit_pages(run, side, &servers, &reader, &all[..1], hour)?;
            continue;
        }
        visit_pages(run, side, &servers, &reader, &all, hour)?;
        let range = format!("start={}&end={}", hour.start, hour.end);
        let mut client = QueryClient::connect(reader.web)?;
        check_findings(&client.ask("findings", &format!("/api/v1/findings?{range}"))?)?;
        check_graph(&client.ask("the graph", &format!("/api/v1/services/graph?{range}"))?)?;

        // No index helps with a part of a word.
        let before = servers.cpu()?;
        client.ask("a scan", &format!("/api/v1/spans/search?{range}&q=*unheardof*"))?;
        let cpu = Vec::from_iter(servers.cpu()?.into_iter().zip(before).map(|(after, before)| after - before));
        let busiest = cpu.iter().max().copied().unwrap_or_default().div_duration_f64(cpu.iter().sum());
        run.table(SHARDS).add("busiest shard of a scan, %", OURS, 100.0 * busiest);
        idle_minute(run, "idle with data", &servers, &reader)?;
    }
    Ok(())
}

/// The same minute as at the end of [`page`], on empty tables, and with a second collector on another server.
pub(super) fn idle(run: &mut Run) -> io::Result<()> {
    let mut servers = Servers::start(3, run)?;
    servers.clickhouse.nodes[0].restart_with(QUERY_LOG)?;
    let collector = servers.collector(0)?;
    let _other = servers.collector(1)?;
    thread::sleep(run.duration(IDLE_SETTLE));
    idle_minute(run, "idle", &servers, &collector)
}

/// Counts the statements that the collector of the first server sends in a minute without requests.
fn idle_minute(run: &mut Run, what: &str, servers: &Servers, collector: &OutriggerProcess) -> io::Result<()> {
    let node = &servers.clickhouse.nodes[0];
    let start = node.sql("SELECT now64(6)")?;
    let cpu_seconds = servers.cpu_seconds(collector, || {
        thread::sleep(Duration::from_secs(60));
        Ok(())
    })?;
    node.sql("SYSTEM FLUSH LOGS")?;
    let statements = format!(
        "FROM system.query_log WHERE is_initial_query AND type = 'QueryStart' AND event_time_microseconds > toDateTime64('{start}', 6) \
         AND event_time_microseconds <= toDateTime64('{start}', 6) + INTERVAL 1 MINUTE"
    );
    let kinds =
        format!("SELECT count(), query_kind, arrayStringConcat(tables, ' ') {statements} GROUP BY ALL ORDER BY 1 DESC");
    for line in node.sql(&kinds)?.lines() {
        run.note(&format!("  {}", line.replace("outrigger.", "")));
    }
    let table = run.table(SHARDS);
    table.add(&format!("{what}, CPU s a minute"), OURS, cpu_seconds);
    table.add(&format!("{what}, statements a minute"), OURS, servers.number(&format!("SELECT count() {statements}"))?);
    Ok(())
}

/// Opens each page. Its cost includes what the collector reads in the background meanwhile.
fn visit_pages(
    run: &mut Run,
    side: &str,
    servers: &Servers,
    reader: &OutriggerProcess,
    all: &[Page],
    hour: TimeRange,
) -> io::Result<()> {
    let mut browser = Browser::start()?;
    for page in all {
        let before = fetched_rows(servers)?;
        let cpu_seconds = servers.cpu_seconds(reader, || {
            let requests = browser.open(reader, page, hour)?.requests;
            if !requests.iter().any(|request| request.target.contains(page.endpoint)) {
                return Err(io::Error::other(format!("the page {} did not request {}", page.name, page.endpoint)));
            }
            for request in requests {
                if let Some(problem) = request.problem {
                    run.note(&format!("  incomplete: {} {problem}", request.target));
                }
            }
            Ok(())
        })?;
        let rows = fetched_rows(servers)? - before;
        run.table("pages, fetched rows").add(page.name, side, rows);
        run.table("pages, CPU s of the servers and the collector").add(page.name, side, cpu_seconds);
    }
    Ok(())
}

/// The rows that the first server has returned to collectors so far, by its query log.
fn fetched_rows(servers: &Servers) -> io::Result<f64> {
    logged(servers, "sumIf(result_rows, query_kind = 'Select')")
}

/// An aggregate over the statements that the first server has received.
fn logged(servers: &Servers, aggregate: &str) -> io::Result<f64> {
    servers.clickhouse.nodes[0].sql("SYSTEM FLUSH LOGS")?;
    servers.number(&format!("SELECT {aggregate} FROM system.query_log WHERE is_initial_query"))
}
