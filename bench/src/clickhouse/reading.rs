//! How soon a collector sees the records of another, and what its queries take from three shards.

use super::{ClickHouseSettings, Run, Servers};
use crate::bucket::{count, wait_count, wait_until};
use crate::day::{QueryClient, now};
use crate::first_page::{FleetPageSettings, check_findings, page_subjects, send_hour};
use crate::load::{Bodies, OverHttp, Target};
use crate::pages::{Browser, Page, pages};
use crate::stats::{millis, p50, p99};
use model::TimeRange;
use serde_json::Value;
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};
use testkit::outrigger_process::OutriggerProcess;

const SEEN_GOAL_MS: f64 = 2_000.0;
const FETCHED_GOAL_PERCENT: f64 = 1.0;
const BUSIEST_GOAL_PERCENT: f64 = 45.0;
const REQUESTS: usize = 400;
const RECORDS_PER_REQUEST: u64 = 100;
/// It shares no rhythm with the intervals of writing and of reading the commits.
const INTERVAL: Duration = Duration::from_millis(47);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const FIRST_PAGE_CPU_GOAL: f64 = 0.05;
const GROWTH_GOAL: f64 = 1.3;
const ROLLUP_CPU_GOAL: f64 = 1.25;
const IDLE_STATEMENTS_GOAL: f64 = 60.0;
/// After its start, a collector joins the shared documents and stores its first logs.
const IDLE_SETTLE: Duration = Duration::from_secs(45);
const QUERY_LOG: &str = "<query_log><database>system</database><table>query_log</table></query_log>";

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

/// Three shards with the hour of `bench fleet` and its rollups.
struct StoredHour<F> {
    servers: Servers,
    hour: TimeRange,
    check_graph: F,
    /// The CPU time of ClickHouse for inserts and rollups, over that for the inserts.
    rollup_cpu_ratio: f64,
}

fn store_hour(run: &mut Run, spans: u64) -> io::Result<StoredHour<impl Fn(&Value) -> io::Result<()> + use<>>> {
    let mut servers = Servers::start(3)?;
    servers.clickhouse.nodes[0].restart_with(QUERY_LOG)?;
    let settings = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None, keep: None };
    let writer = servers.collector_from(None, 0, "rollup_threshold: 1000000000000")?;
    let started: Duration = servers.cpu()?.iter().sum();
    let (hour, check_graph) = send_hour(&settings, &writer)?;
    let sent = now();
    let is_stored = || {
        let listed = QueryClient::connect(writer.web)?.ask("collectors", "/api/v1/collectors")?.1;
        Ok(listed["collectors"][0]["stored_until"].as_str().is_some_and(|time| *time > *sent.to_string()))
    };
    wait_until("ClickHouse has the hour", Duration::from_secs(1), is_stored)?;
    writer.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;

    let inserted: Duration = servers.cpu()?.iter().sum();
    let builder = servers.collector_from(None, 1, "rollup_threshold: 1")?;
    let pending = "SELECT count() FROM outrigger.arrivals WHERE tenant = 'default' AND (signal, minute) GLOBAL NOT IN \
        (SELECT signal, arrayJoin(range(day * 1440, until)) FROM outrigger.rollup_days WHERE tenant = 'default')";
    wait_until("the hour is rolled up", Duration::from_secs(2), || Ok(servers.number(pending)? == 0.0))?;
    builder.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;
    let inserts = inserted - started;
    let rollups = servers.cpu()?.iter().sum::<Duration>() - inserted;
    run.report.line(&format!(
        "{spans} spans an hour: ClickHouse took {inserts:.0?} for inserts, and {rollups:.0?} for rollups"
    ));
    Ok(StoredHour { servers, hour, check_graph, rollup_cpu_ratio: (inserts + rollups).div_duration_f64(inserts) })
}

/// The CPU time of the first page at a new collector.
fn first_page_cpu(run: &mut Run, servers: &Servers, binary: Option<&Path>, hour: TimeRange) -> io::Result<f64> {
    let reader = servers.collector_from(binary, 3, "")?;
    let costs = visit_pages(run, servers, &reader, &pages(&page_subjects(String::new()))[..1], hour)?;
    Ok(costs[0].cpu_seconds)
}

/// A further collector asks, so that nothing is in its memory. It uses the server that has the log.
pub(super) fn page(run: &mut Run, settings: &ClickHouseSettings) -> io::Result<()> {
    let quarter = store_hour(run, settings.spans / 4)?;
    let quarter_cpu = first_page_cpu(run, &quarter.servers, None, quarter.hour)?;
    drop(quarter);
    let StoredHour { servers, hour, check_graph, rollup_cpu_ratio } = store_hour(run, settings.spans)?;
    run.put("inserts_with_rollups_cpu_ratio", rollup_cpu_ratio, ROLLUP_CPU_GOAL);
    let range = format!("start={}&end={}", hour.start, hour.end);
    let trace_id = servers.clickhouse.nodes[0].sql("SELECT TraceId FROM outrigger.otel_traces LIMIT 1")?;
    let reader = servers.collector(6)?;
    let costs = visit_pages(run, &servers, &reader, &pages(&page_subjects(trace_id)), hour)?;
    run.put("first_page_cpu_growth", costs[0].cpu_seconds / quarter_cpu, GROWTH_GOAL);
    let fetched = costs.iter().map(|cost| cost.rows).fold(0.0, f64::max);
    let ask = |path: &str, query: &str| {
        let before = servers.cpu()?;
        let (took, response) =
            QueryClient::connect(reader.web)?.ask(path, &format!("/api/v1/{path}?{range}&explain=true{query}"))?;
        let cpu = servers.cpu()?.into_iter().zip(before).map(|(after, before)| after.saturating_sub(before));
        io::Result::Ok((took, response, Vec::from_iter(cpu)))
    };
    check_findings(&ask("findings", "")?.1)?;
    check_graph(&ask("services/graph", "")?.1)?;
    let stored =
        servers.number("SELECT (SELECT count() FROM outrigger.spans) + (SELECT count() FROM outrigger.logs)")?;
    let bytes = "SELECT sum(bytes_on_disk) / sum(rows) FROM system.parts WHERE active AND table = 'spans_local'";
    run.report.line(&format!(
        "page: {stored} spans and log records are stored; a span takes {:.0} bytes",
        servers.number(bytes)?
    ));
    run.put("page_fetches_percent_of_rows", 100.0 * fetched / stored, FETCHED_GOAL_PERCENT);

    // No index helps with a part of a word.
    let (took, _, cpu) = ask("spans/search", "&q=*unheardof*")?;
    run.report.line(&format!("scan: {took:.1?}; the shards took {cpu:.1?}"));
    let busiest = cpu.iter().max().copied().unwrap_or_default().div_duration_f64(cpu.iter().sum());
    run.put("busiest_shard_percent", 100.0 * busiest, BUSIEST_GOAL_PERCENT);

    idle_minute(run, &servers, &reader)?;
    reader.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
    if let Some(baseline) = &settings.baseline {
        run.report.line("the earlier build");
        let earlier = first_page_cpu(run, &servers, Some(baseline), hour)?;
        run.put("first_page_cpu_ratio", costs[0].cpu_seconds / earlier, FIRST_PAGE_CPU_GOAL);
    }
    Ok(())
}

/// The same minute as at the end of [`page`], on empty tables, and with a second collector on another server.
pub(super) fn idle(run: &mut Run) -> io::Result<()> {
    let mut servers = Servers::start(3)?;
    servers.clickhouse.nodes[0].restart_with(QUERY_LOG)?;
    let collector = servers.collector(0)?;
    let _other = servers.collector(1)?;
    thread::sleep(IDLE_SETTLE);
    idle_minute(run, &servers, &collector)
}

/// Counts the statements that the collector of the first server sends in a minute without requests.
fn idle_minute(run: &mut Run, servers: &Servers, collector: &OutriggerProcess) -> io::Result<()> {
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
        run.report.line(&format!("  {}", line.replace("outrigger.", "")));
    }
    run.report.line(&format!("idle: the servers and the collector took {cpu_seconds:.1} s in a minute"));
    run.put("idle_statements_a_minute", servers.number(&format!("SELECT count() {statements}"))?, IDLE_STATEMENTS_GOAL);
    Ok(())
}

struct PageCost {
    rows: f64,
    /// Of the servers and the collector.
    cpu_seconds: f64,
}

/// Opens each page. Its cost includes what the collector reads in the background meanwhile.
fn visit_pages(
    run: &mut Run,
    servers: &Servers,
    reader: &OutriggerProcess,
    all: &[Page],
    hour: TimeRange,
) -> io::Result<Vec<PageCost>> {
    let mut browser = Browser::start()?;
    let mut costs = Vec::new();
    for page in all {
        let before = fetched_rows(servers)?;
        let cpu_seconds = servers.cpu_seconds(reader, || {
            let requests = browser.open(reader, page, hour)?.requests;
            if !requests.iter().any(|request| request.target.contains(page.endpoint)) {
                return Err(io::Error::other(format!("the page {} did not request {}", page.name, page.endpoint)));
            }
            for request in requests {
                if let Some(problem) = request.problem {
                    run.report.line(&format!("  incomplete: {} {problem}", request.target));
                }
            }
            Ok(())
        })?;
        let rows = fetched_rows(servers)? - before;
        run.report.line(&format!("{:<36} {rows:>9} rows {cpu_seconds:>7.1} s", page.name));
        costs.push(PageCost { rows, cpu_seconds });
    }
    Ok(costs)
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
