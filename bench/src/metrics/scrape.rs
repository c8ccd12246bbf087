//! `bench metrics scrape`: Outrigger and Prometheus discover and scrape 100 pods of 1,000 series, at the same time.
//!
//! Time runs five times as fast as in a cluster: a scrape every 3 s stands for one every 15 s. In each four scrapes, which stand for
//! a minute, 5 % of the pods are replaced.
//!
//! Pages are compressed, as those of Go's exporters are. The run fails unless each side has stored the series of every pod, and has
//! ended those of the deleted ones.

mod cluster;

use super::series::{Day, JOBS};
use super::sides::Side;
use super::{MANY_SERIES, count};
use crate::harness::Run;
use crate::harness::process::{process_cpu, process_peak_memory_mib};
use crate::harness::stats::micros_each;
use crate::harness::waiting::{Polling, TIMEOUT};
use cluster::Cluster;
use codecs::inflate::Coding;
use std::fmt::Write as _;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use testkit::http_client;

const PODS: usize = 100;
const PAGE_SERIES: usize = MANY_SERIES / PODS;
const FAMILY_SERIES: usize = 20;
/// The length of the run, in scrapes of each pod.
const SCRAPES: usize = 56;
const INTERVAL: Duration = Duration::from_secs(3);
/// Five pods in four scrapes.
const REPLACEMENT_INTERVAL: Duration = Duration::from_millis(2_400);
const REPLACEMENTS: usize = SCRAPES * 5 / 4;
/// The time that a side gets to begin, and to catch up with the last replacement. Prometheus updates its targets every 5 s.
const SETTLING: Polling = Polling { interval: Duration::from_millis(500), timeout: Duration::from_secs(25) };
const COMPARED: [Side; 2] = [Side::Outrigger, Side::Prometheus];

pub(super) fn measure(run: &mut Run) -> io::Result<()> {
    let replacements = run.size(REPLACEMENTS).max(1);
    run.note(&format!("{PODS} pods of {PAGE_SERIES} series, scrapes {INTERVAL:?} apart, {replacements} pods replaced"));
    let pages = Arc::new(pages());
    // Each side has its own cluster, so that its pages can be counted.
    let mut sides = Vec::new();
    for side in COMPARED {
        let cluster = Cluster::start(PODS, pages.clone())?;
        let server = side.start(&run.dir().join("scrape"), &config(cluster.api_server))?;
        if side == Side::Prometheus {
            let version = http_client::get(server.address, "/api/v1/status/buildinfo", TIMEOUT)?.json()?;
            run.note(&format!("Prometheus {}", version["data"]["version"].as_str().unwrap_or("of an unknown version")));
        }
        sides.push((side.name(), server, cluster));
    }

    SETTLING.until("the first scrapes", || Ok(sides.iter().all(|(_, _, cluster)| cluster.served() >= 2 * PODS)))?;
    for _ in 0..replacements {
        for (_, _, cluster) in &mut sides {
            cluster.replace_pod()?;
        }
        thread::sleep(REPLACEMENT_INTERVAL);
    }

    for (name, server, cluster) in &sides {
        let samples = (cluster.served() * PAGE_SERIES) as u64;
        run.table("scraping").add("CPU µs per sample", name, micros_each(process_cpu(server.id())?, samples));
        run.table("scraping").add("peak memory, MiB", name, process_peak_memory_mib(server.id())?);
    }
    for (name, server, cluster) in &sides {
        SETTLING.until(&format!("the series of {name}"), || {
            let current = count(server.address, r#"count({__name__=~"bench_.*"})"#)?;
            let ever = count(server.address, "count(count_over_time(bench_metric_0[10m]))")?;
            Ok(current == MANY_SERIES && ever == cluster.started_pods() * FAMILY_SERIES)
        })?;
    }
    Ok(())
}

fn config(api_server: SocketAddr) -> String {
    format!(
        "scrape_configs:
- job_name: pods
  scrape_interval: {INTERVAL:?}
  kubernetes_sd_configs: [{{ role: pod, api_server: 'http://{api_server}' }}]
  relabel_configs:
  - {{ source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scrape], regex: 'true', action: keep }}
  - {{ source_labels: [__meta_kubernetes_pod_label_app], target_label: job }}
  - {{ source_labels: [__meta_kubernetes_namespace], target_label: namespace }}
  - {{ source_labels: [__meta_kubernetes_pod_name], target_label: pod }}
  - {{ source_labels: [__meta_kubernetes_pod_node_name], target_label: node }}
"
    )
}

/// The responses for one scrape after the other.
fn pages() -> Vec<Vec<u8>> {
    // Every tenth series of a day, which has all kinds of values.
    let mut day = Day::new(10 * PAGE_SERIES);
    let mut page = || {
        let mut text = String::new();
        for (number, value) in day.values().step_by(10).enumerate() {
            let name = format!("bench_metric_{}", number / FAMILY_SERIES);
            if number % FAMILY_SERIES == 0 {
                text += &format!("# HELP {name} What the benchmark counts.\n# TYPE {name} gauge\n");
            }
            let method = ["GET", "POST"][number % 2];
            let route = number % FAMILY_SERIES;
            let status = 200 + number % 3;
            writeln!(
                text,
                "{name}{{method=\"{method}\",route=\"/api/v1/things/{route}\",status=\"{status}\"}} {value}"
            )
            .expect("a string takes any text");
        }
        let body = codecs::deflate::deflate(Coding::Gzip, text.as_bytes()).expect("gzip is a coding");
        let headers = "content-type: text/plain; version=0.0.4\r\ncontent-encoding: gzip";
        [format!("HTTP/1.1 200 OK\r\n{headers}\r\ncontent-length: {}\r\n\r\n", body.len()).into_bytes(), body].concat()
    };
    (0..SCRAPES).map(|_| page()).collect()
}
