//! `bench pods`: the CPU time of the Infrastructure page with 5,000 pods, beside that of the Services page for the hour of
//! `bench fleet`. A real browser opens both, in turns.
//!
//! The cluster is sent by remote write, as kube-state-metrics, cAdvisor and node_exporter report it every 30 s. Each pod has a
//! sidecar. One pod in a hundred has restarted at some time, and one node is lost.

use crate::day::{QueryClient, TIMEOUT};
use crate::first_page::{FleetPageSettings, page_subjects, send_hour};
use crate::fleet::protobuf::{put_fixed64, put_nested, put_number, put_text};
use crate::fleet::random::Random;
use crate::pages::{Browser, pages};
use crate::report::{Report, scratch_dir};
use crate::stats::median;
use clap::Parser;
use model::{LabelSet, NAME_LABEL, TimeRange};
use query_testkit::cluster::{Cluster, Dialect, Node, Recorder};
use std::io;
use std::time::Duration;
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const PODS_PER_NODE: usize = 30;
const INTERVAL_MS: i64 = 30_000;
/// The samples of each series: those of the hour.
const SCRAPES: i64 = 120;
const SERIES_PER_REQUEST: usize = 2_000;
const ROUNDS: u32 = 5;
/// Each round ends this much earlier than the last, so that no result is shared.
const ROUND_STEP: Duration = Duration::from_secs(20);

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct PodsSettings {
    /// Pods in the cluster.
    #[arg(long, default_value_t = 5_000)]
    pods: usize,
    /// Spans in the hour, approximately. Two log records come with five spans.
    #[arg(long, default_value_t = 5_000_000)]
    spans: u64,
    /// Decides the sizes of the workloads, and their nodes.
    #[arg(long, default_value_t = 0)]
    seed: u64,
}

/// Measures, and prints each figure once.
pub fn run(settings: &PodsSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let mut report = Report::begin("pods", scratch.path());
    let process =
        OutriggerProcess::start_accepting(&ProcessPlan::in_dir(scratch.path()), TIMEOUT).map_err(io::Error::other)?;
    let spans = settings.spans;
    let fleet = FleetPageSettings { spans, logs: spans * 2 / 5, has_sidecars: false, before: None, keep: None };
    let (hour, _) = send_hour(&fleet, &process)?;
    let mut browser = Browser::start()?;
    // The Services page is measured first, since its findings would include those of the cluster.
    let services = measure(&mut browser, &process, "Services", hour)?;
    let cluster = draw_cluster(settings);
    let series = send_cluster(&process, &cluster, hour)?;
    check(&process, &cluster, hour)?;
    let infrastructure = measure(&mut browser, &process, "Infrastructure", hour)?;
    let with_cluster = measure(&mut browser, &process, "Services", hour)?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    report.line(&format!("{} pods on {} nodes: {series} series", cluster.pods.len(), cluster.nodes.len()));
    report.line(&format!("Services: {services:.0?} ms, and {with_cluster:.0?} ms with the cluster"));
    report.line(&format!("Infrastructure: {infrastructure:.0?} ms"));
    let stats = [
        ("pods_page_ms", format!("{:.0}", median(&infrastructure))),
        ("pods_page_ratio_services", format!("{:.2}", median(&infrastructure) / median(&services))),
    ];
    report.end(&stats, 0)
}

/// The CPU time of each round, in milliseconds.
fn measure(browser: &mut Browser, process: &OutriggerProcess, name: &str, hour: TimeRange) -> io::Result<Vec<f64>> {
    // Seals and merges must not count for the page.
    crate::metrics::wait_idle(process.id())?;
    let all = pages(&page_subjects(String::new()));
    let page = all.iter().find(|page| page.name == name).expect("the page is listed");
    let mut rounds = Vec::new();
    for round in 0..ROUNDS {
        let earlier = ROUND_STEP * round;
        let range = TimeRange { start: hour.start.saturating_sub(earlier), end: hour.end.saturating_sub(earlier) };
        let visit = browser.open(process, page, range)?;
        if let Some(problem) = visit.requests.iter().find_map(|request| request.problem.as_ref()) {
            return Err(io::Error::other(format!("{name}: {problem}")));
        }
        rounds.push(visit.cpu_ms);
    }
    Ok(rounds)
}

fn draw_cluster(settings: &PodsSettings) -> Cluster {
    let mut random = Random::new(settings.seed);
    let mut cluster = Cluster::shop();
    let node_count = (settings.pods / PODS_PER_NODE).max(cluster.nodes.len());
    for number in cluster.nodes.len() + 1..=node_count {
        cluster.nodes.push(Node::new(&format!("node-{number}")));
    }
    while cluster.pods.len() < settings.pods {
        let replicas = [1, 2, 2, 3, 5, 20][random.pick(6)].min(settings.pods - cluster.pods.len());
        let nodes: Vec<String> = (0..replicas).map(|_| format!("node-{}", 1 + random.pick(node_count))).collect();
        let name = format!("app{}", cluster.workloads.len());
        cluster.deploy(&name, &nodes.iter().map(String::as_str).collect::<Vec<_>>());
    }
    for pod in cluster.pods.iter_mut().step_by(100) {
        pod.restarts = 2;
        pod.ended = "Error";
    }
    cluster.node("node-3").is_ready = false;
    cluster
}

/// Sends the same state at each scrape, with counters that grow and usage that varies. Returns the number of series.
fn send_cluster(process: &OutriggerProcess, cluster: &Cluster, hour: TimeRange) -> io::Result<usize> {
    let recorder = Recorder { dialect: Dialect::Prometheus, interval_s: INTERVAL_MS / 1_000, offset_s: 30 };
    let series = Vec::from_iter(recorder.record(0, 31, &|_| cluster.clone()));
    let mut random = Random::new(1);
    let mut connection = HttpConnection::connect(process.web, TIMEOUT)?;
    for scrape in 1..=SCRAPES {
        let time_ms = hour.end.as_millis() - (SCRAPES - scrape) * INTERVAL_MS - 1;
        for some in series.chunks(SERIES_PER_REQUEST) {
            let mut body = Vec::new();
            for (labels, samples) in some {
                let factor = match labels.get(NAME_LABEL) {
                    "node_cpu_seconds_total" => scrape as f64 / 2.0,
                    "container_cpu_usage_seconds_total" => scrape as f64 + random.fraction() / 2.0,
                    "container_memory_working_set_bytes" => 1.0 + random.fraction() / 10.0,
                    _ => 1.0,
                };
                put_series(&mut body, labels, time_ms, samples.values[0] * factor);
            }
            remote_write(&mut connection, &body)?;
        }
    }
    Ok(series.len())
}

/// Compresses and sends a request of remote write.
pub(crate) fn remote_write(connection: &mut HttpConnection, body: &[u8]) -> io::Result<()> {
    let headers = [("content-type", "application/x-protobuf"), ("content-encoding", "snappy")];
    let body = snap::raw::Encoder::new().compress_vec(body).map_err(io::Error::other)?;
    let response = connection.request("POST", "/api/v1/write", &headers, &body)?;
    if response.status != 204 {
        return Err(io::Error::other(format!("remote write answers {}: {}", response.status, response.text())));
    }
    Ok(())
}

/// Appends a `TimeSeries` of remote write, with one sample.
pub(crate) fn put_series(body: &mut Vec<u8>, labels: &LabelSet, time_ms: i64, value: f64) {
    put_nested(body, 1, |series| {
        for (name, value) in labels.iter() {
            put_nested(series, 1, |label| {
                put_text(label, 1, name);
                put_text(label, 2, value);
            });
        }
        put_nested(series, 2, |sample| {
            put_fixed64(sample, 1, value.to_bits());
            put_number(sample, 2, time_ms.cast_unsigned());
        });
    });
}

/// The page must have every pod, and the lost node first.
fn check(process: &OutriggerProcess, cluster: &Cluster, hour: TimeRange) -> io::Result<()> {
    let [start, end] = [hour.start, hour.end].map(|time| percent_encoded(&time.to_string()));
    let target = format!("/api/v1/infrastructure?start={start}&end={end}");
    let (_, response) = QueryClient::connect(process.web)?.ask("infrastructure", &target)?;
    let first = &response["hosts"][0];
    if response["pod_count"] == cluster.pods.len() && first["problems"][0]["kind"] == "node_not_ready" {
        return Ok(());
    }
    Err(io::Error::other(format!("the page has {} pods, and begins with {first}", response["pod_count"])))
}
