//! PromQL panels over all days, as Grafana requests them from the collector and from VictoriaMetrics.
//!
//! Start at [`panels`] and [`Panel::query`].

use super::telemetry::Telemetry;
use crate::day::QueryClient;
use crate::process::with_cpu_ms;
use model::TimeRange;
use std::io;
use std::net::SocketAddr;
use testkit::http_client::percent_encoded;

/// VictoriaMetrics computes `rate` without extrapolation, and from the sample before the window.
const TOLERANCE: f64 = 0.05;

pub(super) struct Panel {
    pub(super) name: &'static str,
    expression: String,
}

/// A summary of a response.
#[derive(Debug)]
pub(super) struct PanelResult {
    series: usize,
    mean: f64,
    pub(super) cpu_ms: f64,
}

pub(super) fn panels(telemetry: &Telemetry) -> Vec<Panel> {
    let job = telemetry.fleet.service_name(0);
    let panels = [
        ("requests by job", "sum by (job) (rate(http_requests_total[1h]))"),
        ("error ratio", r#"sum(rate(http_requests_total{code="500"}[1h])) / sum(rate(http_requests_total[1h]))"#),
        ("median latency", "histogram_quantile(0.5, sum by (le) (rate(http_request_duration_seconds_bucket[1h])))"),
        ("requests of one job by handler", r#"sum by (handler) (increase(http_requests_total{job="JOB"}[1h]))"#),
        ("highest memory by job", "max by (job) (max_over_time(app_memory_bytes[1h]))"),
        ("memory of one job's pods", r#"avg_over_time(app_memory_bytes{job="JOB"}[1h])"#),
    ];
    panels.into_iter().map(|(name, text)| Panel { name, expression: text.replace("JOB", job) }).collect()
}

impl Panel {
    pub(super) fn query(&self, process_id: u32, address: SocketAddr, range: TimeRange) -> io::Result<PanelResult> {
        let TimeRange { start, end } = range;
        let query = percent_encoded(&self.expression);
        // Without `nocache`, VictoriaMetrics would answer a repeated query from its cache of results.
        let target = format!("/api/v1/query_range?query={query}&start={start}&end={end}&step=3600&nocache=1");
        let ((_, response), cpu_ms) =
            with_cpu_ms(process_id, || QueryClient::connect(address)?.ask(self.name, &target))?;
        let series = response["data"]["result"].as_array().map(Vec::as_slice).unwrap_or_default();
        let points = series.iter().filter_map(|series| series["values"].as_array()).flatten();
        let values: Vec<f64> = points.filter_map(|point| point[1].as_str()?.parse().ok()).collect();
        Ok(PanelResult { series: series.len(), mean: values.iter().sum::<f64>() / values.len() as f64, cpu_ms })
    }
}

impl PanelResult {
    /// False also when both are empty.
    pub(super) fn agrees_with(&self, other: &PanelResult) -> bool {
        self.series == other.series && (self.mean / other.mean - 1.0).abs() <= TOLERANCE
    }
}
