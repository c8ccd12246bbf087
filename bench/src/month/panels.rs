//! PromQL panels over all days, as Grafana requests them from the collector and from VictoriaMetrics.
//!
//! Start at [`panels`] and [`Panel::query`].

use super::telemetry::Telemetry;
use crate::harness::client::QueryClient;
use crate::harness::process::with_cpu;
use crate::harness::stats::millis;
use model::TimeRange;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use testkit::http_client::percent_encoded;

/// VictoriaMetrics computes `rate` without extrapolation, and from the sample before the window.
const TOLERANCE: f64 = 0.05;
/// It may also have one more point at each end of a series.
const EDGE_POINTS: usize = 2;

pub(super) struct Panel {
    pub(super) name: &'static str,
    expression: String,
}

/// A summary of a response.
pub(super) struct PanelResult {
    /// The values of each series, by its labels without the metric's name, which only VictoriaMetrics keeps.
    series: BTreeMap<String, Vec<f64>>,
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
        let (response, cpu) = with_cpu(process_id, || QueryClient::connect(address)?.ask(self.name, &target))?;
        let mut series = BTreeMap::new();
        for found in response["data"]["result"].as_array().into_iter().flatten() {
            let labels = found["metric"].as_object().into_iter().flatten().filter(|(name, _)| *name != "__name__");
            let points = found["values"].as_array().into_iter().flatten();
            let values = points.filter_map(|point| point[1].as_str()?.parse().ok());
            series.insert(format!("{:?}", BTreeMap::from_iter(labels)), values.collect());
        }
        Ok(PanelResult { series, cpu_ms: millis(cpu) })
    }
}

impl PanelResult {
    /// Describes the first difference. Two empty results also count as one.
    pub(super) fn difference_from(&self, other: &PanelResult) -> Option<String> {
        if self.series.is_empty() || !self.series.keys().eq(other.series.keys()) {
            return Some(format!("{} series do not match {}", self.series.len(), other.series.len()));
        }
        for ((labels, values), others) in self.series.iter().zip(other.series.values()) {
            let counts = [values.len(), others.len()];
            let means = [values, others].map(|values| values.iter().sum::<f64>() / values.len() as f64);
            let is_close = (means[0] / means[1] - 1.0).abs() <= TOLERANCE;
            if counts[0].abs_diff(counts[1]) > EDGE_POINTS || !is_close {
                return Some(format!("{labels} has {counts:?} points with the means {means:?}"));
            }
        }
        None
    }
}
