//! Debian's Prometheus, scraping a collector and asked as Grafana asks it.
//!
//! What it scrapes stands in `docker/prometheus.yaml`, the file that users get; only addresses, the pause between two looks
//! and the place of the token differ here.
//!
//! Start at [`Prometheus::start`].

use crate::environment::{repository, require_program};
use crate::real_input::ExternalProcess;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::{DEADLINE, eventually, reserve_address};

/// How far back a panel looks. The range covers a whole test.
const PANEL_SECONDS: u64 = 240;

/// A running Prometheus, or another server that answers like one.
#[derive(Debug)]
pub struct Prometheus {
    address: SocketAddr,
    tenant: Option<&'static str>,
    /// Ends with it.
    _process: Option<ExternalProcess>,
}

/// A series of a response.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// Its labels by name.
    pub labels: BTreeMap<String, String>,
    /// Its values, the oldest first. That of a native histogram is its count.
    pub values: Vec<f64>,
}

impl Prometheus {
    /// Asks another server, for a tenant if one is named.
    pub fn at(address: SocketAddr, tenant: Option<&'static str>) -> Prometheus {
        Prometheus { address, tenant, _process: None }
    }

    /// Starts one that looks every second and shows the token in `token_file`, and waits until it has looked at everything once:
    /// what it has not seen grow has no rate. `targets` says where the services of `docker-compose.yml` are; a job whose service
    /// is not named is left out.
    pub fn start(work_dir: &Path, token_file: &Path, targets: &[(&str, SocketAddr)]) -> Prometheus {
        let shipped = fs::read_to_string(repository().join("docker/prometheus.yaml")).expect("the file is there");
        let shipped = shipped.replace("/run/secrets/token", &token_file.display().to_string());
        Prometheus::with_config(work_dir, &config(&shipped, targets), "exemplar-storage")
    }

    /// Starts one with this configuration and these features, and waits until it has scraped each job.
    pub fn with_config(work_dir: &Path, config: &str, features: &str) -> Prometheus {
        require_program("prometheus");
        let config_path = work_dir.join("prometheus.yaml");
        fs::write(&config_path, config).expect("the work directory can be written");
        let address = reserve_address().expect("a port is free");
        let mut command = Command::new("prometheus");
        command.arg(format!("--config.file={}", config_path.display()));
        command.arg(format!("--storage.tsdb.path={}", work_dir.join("prometheus").display()));
        command.arg(format!("--web.listen-address={address}"));
        command.args([&format!("--enable-feature={features}"), "--log.level=warn"]);
        let running = ExternalProcess::start("prometheus", command, address, work_dir);
        let prometheus = Prometheus { _process: Some(running), ..Prometheus::at(address, None) };
        let jobs = config.matches("job_name").count();
        // It refuses queries until its store is open.
        let is_ready = || get(address, "/-/ready", DEADLINE).is_ok_and(|response| response.status == 200);
        eventually(&format!("Prometheus has scraped the {jobs} jobs of:\n{config}"), || {
            is_ready() && prometheus.now("up == 1").len() >= jobs
        });
        prometheus
    }

    /// What a query says at this moment.
    pub fn now(&self, query: &str) -> Vec<Series> {
        series(&self.ask(&format!("query?query={}", percent_encoded(query))))
    }

    /// What a query says over the last minutes, as a panel shows it.
    pub fn lately(&self, query: &str) -> Vec<Series> {
        let end = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is right").as_secs();
        let query = percent_encoded(query);
        let start = end - PANEL_SECONDS;
        series(&self.ask(&format!("query_range?query={query}&start={start}&end={end}&step=1")))
    }

    /// The sum of what a query says at this moment, which is 0 without any series.
    pub fn sum(&self, query: &str) -> f64 {
        self.now(query).iter().flat_map(|series| &series.values).sum()
    }

    /// The trace ids of the single requests that are kept with a metric.
    pub fn exemplar_traces(&self, metric: &str) -> Vec<String> {
        let end = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is right").as_secs() + 1;
        let start = end - PANEL_SECONDS;
        let response = self.ask(&format!("query_exemplars?query={}&start={start}&end={end}", percent_encoded(metric)));
        let exemplars = response
            .as_array()
            .into_iter()
            .flatten()
            .flat_map(|series| series["exemplars"].as_array().cloned().unwrap_or_default());
        exemplars.filter_map(|exemplar| exemplar["labels"]["trace_id"].as_str().map(str::to_owned)).collect()
    }

    /// The data of the response to a path below `/api/v1/`.
    pub fn ask(&self, query: &str) -> Value {
        let path = format!("/api/v1/{query}");
        let mut connection = HttpConnection::connect(self.address, DEADLINE).expect("Prometheus is there");
        let tenant = self.tenant.map(|tenant| ("x-scope-orgid", tenant));
        let headers: Vec<(&str, &str)> = tenant.into_iter().collect();
        let response = connection.request("GET", &path, &headers, b"").expect("Prometheus answers");
        let mut response = response.json().expect("Prometheus answers in JSON");
        assert_eq!(response["status"], "success", "{query}: {response}");
        response["data"].take()
    }
}

/// The shipped configuration for these targets.
fn config(shipped: &str, targets: &[(&str, SocketAddr)]) -> String {
    let (head, jobs) = shipped.split_once("  - job_name:").expect("there are jobs");
    let mut config = head.replace("scrape_interval: 15s", "scrape_interval: 1s");
    assert_ne!(config, head, "the pause between two looks is 15 s");
    for job in jobs.split("  - job_name:") {
        let Some((service, address)) = targets.iter().find(|(service, _)| job.contains(&format!("\"{service}:")))
        else {
            continue;
        };
        let lines = job.lines().map(|line| match line.split_once(&format!("\"{service}:")) {
            Some((before, _)) => format!("{before}\"{address}\"]\n"),
            None => format!("{line}\n"),
        });
        config.push_str("  - job_name:");
        config.extend(lines);
    }
    config
}

fn series(response: &Value) -> Vec<Series> {
    let number = |sample: &Value| {
        let text = sample[1].as_str().or(sample[1]["count"].as_str());
        text.and_then(|text| text.parse().ok()).unwrap_or(f64::NAN)
    };
    response["result"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|found| {
            let labels = found["metric"].as_object().into_iter().flatten();
            let labels =
                labels.map(|(name, value)| (name.clone(), value.as_str().unwrap_or_default().to_owned())).collect();
            let values = match found["values"].as_array().or(found["histograms"].as_array()) {
                Some(values) => values.iter().map(number).collect(),
                None => vec![number(found.get("value").unwrap_or(&found["histogram"]))],
            };
            Series { labels, values }
        })
        .collect()
}
