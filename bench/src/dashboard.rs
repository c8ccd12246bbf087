//! `bench dashboard`: the CPU time of a dashboard of twelve panels, beside that of its twelve queries, and that of ten tabs
//! beside one.
//!
//! A real browser opens the dashboard with a range that ends now, so all requests of the page count, including those of
//! the navigation. The twelve queries are those that the page sent, repeated without sharing. The clocks of the ten tabs
//! are spread over one refresh interval. The collector's background work counts too, which raises the ratios with little data.

use crate::day::{QueryClient, TIMEOUT};
use crate::first_page::{FleetPageSettings, send_hour};
use crate::pages::{Browser, Visit};
use crate::pods::{put_series, remote_write};
use crate::process::with_cpu_ms;
use crate::report::{Report, scratch_dir};
use crate::stats::median;
use clap::Parser;
use model::{LabelSet, NAME_LABEL, TimeRange};
use std::io;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const DASHBOARD: &str = include_str!("dashboard/fleet.yaml");
const PAGE: &str = "dashboard/Fleet?since=1h";
const PANELS: usize = 12;
const TABS: i64 = 10;
/// How often a dashboard refreshes, and how often a series has a sample.
const INTERVAL_MS: i64 = 30_000;
const JOBS: usize = 60;
const PODS_PER_JOB: usize = 20;
/// The routes of the panels' queries begin with these.
const PANEL_ROUTES: [&str; 4] = ["/api/v1/logs/", "/api/v1/spans/", "/api/v1/traces/", "/api/v1/query_range"];

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct DashboardSettings {
    /// Spans in the hour, approximately. Two log records come with five spans.
    #[arg(long, default_value_t = 5_000_000)]
    spans: u64,
    /// Each figure is the median of this many rounds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(i64).range(1..=9))]
    rounds: i64,
}

/// Measures, and prints each figure once.
pub fn run(settings: &DashboardSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let mut report = Report::begin("dashboard", scratch.path());
    let process =
        OutriggerProcess::start_accepting(&ProcessPlan::in_dir(scratch.path()), TIMEOUT).map_err(io::Error::other)?;
    let spans = settings.spans;
    let fleet = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None, keep: None };
    let (hour, _) = send_hour(&fleet, &process)?;
    send_metrics(&process, hour)?;
    apply(&process)?;
    // Seals and merges must not count for the page.
    crate::metrics::wait_idle(process.id())?;
    report.line(&format!("{spans} spans, {} log records and {} series", fleet.logs, 2 * JOBS * PODS_PER_JOB));

    let mut browser = Browser::start()?;
    // Each visit has a refresh interval of its own, so that it cannot share the results of an earlier one.
    let last_interval = hour.end.as_millis() / INTERVAL_MS;
    let mut visit = |number: i64, tabs: i64| {
        let start_ms = (last_interval - number) * INTERVAL_MS;
        let clocks_ms: Vec<i64> = (0..tabs).map(|tab| start_ms + 1 + tab * INTERVAL_MS / TABS).collect();
        browser.open_tabs(&process, PAGE, &clocks_ms)
    };
    // The first visit fills the caches of the stores, and that of the browser.
    visit(0, 1)?;
    let mut page_ratios = Vec::new();
    let mut tab_ratios = Vec::new();
    for round in 1..=settings.rounds {
        let one = visit(2 * round - 1, 1)?;
        let one_ms = one.cpu_ms;

        let queries_ms = repeat(&process, &panel_queries(&one, 1)?)?;

        let ten = visit(2 * round, TABS)?;
        let ten_ms = ten.cpu_ms;
        panel_queries(&ten, TABS)?;

        let requests = one.requests.len();
        report.line(&format!(
            "round {round}: twelve queries {queries_ms:.0} ms, one tab {one_ms:.0} ms in {requests} requests, ten tabs {ten_ms:.0} ms"
        ));
        page_ratios.push(one_ms / queries_ms);
        tab_ratios.push(ten_ms / one_ms);
    }
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    let stats = [
        ("dashboard_ratio_queries", format!("{:.2}", median(&page_ratios))),
        ("dashboard_ten_tabs_ratio_one", format!("{:.2}", median(&tab_ratios))),
    ];
    report.end(&stats, 0)
}

/// The queries that the panels sent. Each tab must have sent one for each panel, and got complete results.
fn panel_queries(visit: &Visit, tabs: i64) -> io::Result<Vec<&str>> {
    if let Some(request) = visit.requests.iter().find(|request| request.problem.is_some()) {
        return Err(io::Error::other(format!("{}: {:?}", request.target, request.problem)));
    }
    let targets = visit.requests.iter().map(|request| request.target.as_str());
    let queries: Vec<&str> =
        targets.filter(|target| PANEL_ROUTES.iter().any(|route| target.starts_with(route))).collect();
    if Ok(queries.len()) == usize::try_from(tabs).map(|tabs| tabs * PANELS) {
        return Ok(queries);
    }
    Err(io::Error::other(format!("{tabs} tabs of {PANELS} panels sent these queries: {queries:#?}")))
}

/// The CPU time of sending queries one after the other.
fn repeat(process: &OutriggerProcess, queries: &[&str]) -> io::Result<f64> {
    let mut client = QueryClient::connect(process.web)?;
    let send_all = || queries.iter().try_for_each(|target| client.ask("a panel", target).map(drop));
    Ok(with_cpu_ms(process.id(), send_all)?.1)
}

fn apply(process: &OutriggerProcess) -> io::Result<()> {
    let body = serde_json::json!({ "yaml": DASHBOARD }).to_string();
    let headers = [("content-type", "application/json")];
    let mut connection = HttpConnection::connect(process.web, TIMEOUT)?;
    let response = connection.request("POST", "/api/v1/dashboards/apply", &headers, body.as_bytes())?;
    if response.status == 200 { Ok(()) } else { Err(io::Error::other(response.text())) }
}

/// Sends a counter and a gauge for each pod.
fn send_metrics(process: &OutriggerProcess, hour: TimeRange) -> io::Result<()> {
    let mut connection = HttpConnection::connect(process.web, TIMEOUT)?;
    for (scrape, time_ms) in (0..).zip((hour.start.as_millis()..hour.end.as_millis()).step_by(30_000)) {
        let mut body = Vec::new();
        for pod in 0..JOBS * PODS_PER_JOB {
            let requests = f64::from(scrape) * (1 + pod % 97) as f64;
            let memory = 1e8 + ((pod * 7_919) % 1_000) as f64 * f64::from(1_000 + scrape);
            for (name, value) in [("requests_total", requests), ("memory_bytes", memory)] {
                let labels = [
                    (NAME_LABEL, name.to_owned()),
                    ("job", format!("job-{}", pod % JOBS)),
                    ("pod", format!("pod-{pod}")),
                ];
                let labels = LabelSet::new(labels.map(|(label, text)| (label.into(), text.into())).into());
                put_series(&mut body, &labels, time_ms, value);
            }
        }
        remote_write(&mut connection, &body)?;
    }
    Ok(())
}
