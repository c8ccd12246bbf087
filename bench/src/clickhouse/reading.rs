//! How soon a collector sees the records of another, and what its queries take from three shards.

use super::{ClickHouseSettings, Run, Servers};
use crate::bucket::{count, wait_count, wait_until};
use crate::day::{QueryClient, now};
use crate::first_page::{FleetPageSettings, check_findings, page_subjects, send_hour};
use crate::load::{Bodies, OverHttp, Target};
use crate::pages::{Browser, Page, pages};
use crate::stats::{millis, p50, p99};
use model::TimeRange;
use std::io;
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

/// The hour of `bench fleet`. A second collector asks, so that nothing is in its memory.
pub(super) fn page(run: &mut Run, settings: &ClickHouseSettings) -> io::Result<()> {
    let mut servers = Servers::start(3)?;
    servers.clickhouse.nodes[0].restart_with(QUERY_LOG)?;
    let spans = settings.spans;
    let baseline = settings.baseline.as_deref();
    let settings = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None, keep: None };
    let writer = servers.collector(0)?;
    let (hour, check_graph) = send_hour(&settings, &writer)?;
    let range = format!("start={}&end={}", hour.start, hour.end);
    let sent = now();
    let is_stored = || {
        let listed = QueryClient::connect(writer.web)?.ask("collectors", "/api/v1/collectors")?.1;
        Ok(listed["collectors"][0]["stored_until"].as_str().is_some_and(|time| *time > *sent.to_string()))
    };
    wait_until("ClickHouse has the hour", Duration::from_secs(1), is_stored)?;
    writer.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
    servers.settle()?;

    let trace_id = servers.clickhouse.nodes[0].sql("SELECT TraceId FROM outrigger.otel_traces LIMIT 1")?;
    let all = pages(&page_subjects(trace_id));
    let mut earlier = Vec::new();
    if baseline.is_some() {
        run.report.line("the earlier build");
        let reader = servers.collector_from(baseline, 3)?;
        earlier = visit_pages(run, &servers, &reader, &all[..1], hour)?;
        reader.terminate(crate::day::TIMEOUT).map_err(io::Error::other)?;
        run.report.line("this build");
    }
    // Like the earlier build, it asks the server that has the log.
    let reader = servers.collector(6)?;
    let costs = visit_pages(run, &servers, &reader, &all, hour)?;
    if let Some(first) = earlier.first() {
        run.put("first_page_cpu_ratio", costs[0].cpu_seconds / first.cpu_seconds, FIRST_PAGE_CPU_GOAL);
    }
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
    servers.clickhouse.nodes[0].sql("SYSTEM FLUSH LOGS")?;
    servers.number("SELECT sum(result_rows) FROM system.query_log WHERE is_initial_query AND query_kind = 'Select'")
}
