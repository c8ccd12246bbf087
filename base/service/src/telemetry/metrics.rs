//! The metrics about the process and about telemetry itself, in one list.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use super::process;
use super::repeats::Repeats;
use crate::metrics::{Counter, Registry, Samples};

crate::define_metrics! {
    /// Every metric of the process and its telemetry; docs/reference/metrics.md lists them.
    /// Those of the process have the names that every Prometheus client uses.
    pub enum Metric {
        TelemetrySent = counter(
            "outrigger_telemetry_sent_total",
            "Log records, spans and metrics of this process that a collector accepted.",
            &["signal", "destination"],
        ),
        TelemetryDropped = counter(
            "outrigger_telemetry_dropped_total",
            "Log records, spans and metrics of this process that were lost: `queue_full`, or `send_failed` after retries.",
            &["signal", "destination", "reason"],
        ),
        LogRecordsSuppressed = counter(
            "outrigger_log_records_suppressed_total",
            "Log records suppressed by rate limiting.",
            &[],
        ),
        CpuSeconds = counter("process_cpu_seconds_total", "User and system CPU time.", &[]),
        ResidentMemoryBytes = gauge("process_resident_memory_bytes", "Resident memory of the process.", &[]),
        OpenFds = gauge("process_open_fds", "Open file descriptors.", &[]),
        MaxFds = gauge("process_max_fds", "The limit on open file descriptors.", &[]),
        StartTimeSeconds = gauge(
            "process_start_time_seconds",
            "Start time of the process, in seconds since 1970.",
            &[],
        ),
    }
}

/// The counters of one signal to one destination.
#[derive(Debug, Clone, Default)]
pub(crate) struct SendCounts {
    pub(crate) sent: Counter,
    pub(crate) queue_full: Counter,
    pub(crate) send_failed: Counter,
}

/// Every counter of telemetry. They count from the start of the process, before there is a registry to read them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Counts {
    pub(crate) own_logs: SendCounts,
    pub(crate) own_spans: SendCounts,
    pub(crate) logs: SendCounts,
    pub(crate) spans: SendCounts,
    pub(crate) metrics: SendCounts,
}

impl Counts {
    /// Lets `registry` read the counters, and the process.
    pub(crate) fn register(&self, registry: &Registry, repeats: Arc<Repeats>, started: SystemTime) {
        let counts = self.clone();
        registry.source(move |samples| {
            counts.read(samples);
            samples.count(&Metric::LogRecordsSuppressed.def(), &[], repeats.suppressed().get());
            read_process(samples, started);
        });
    }

    fn read(&self, samples: &mut Samples) {
        let all = [
            ("logs", "self", &self.own_logs),
            ("spans", "self", &self.own_spans),
            ("logs", "endpoint", &self.logs),
            ("spans", "endpoint", &self.spans),
            ("metrics", "endpoint", &self.metrics),
        ];
        let sent = Metric::TelemetrySent.def();
        let dropped = Metric::TelemetryDropped.def();
        for (signal, destination, counts) in all {
            samples.count(&sent, &[signal, destination], counts.sent.get());
            samples.count(&dropped, &[signal, destination, "queue_full"], counts.queue_full.get());
            samples.count(&dropped, &[signal, destination, "send_failed"], counts.send_failed.get());
        }
    }
}

/// What cannot be read is left out: a wrong zero would look like a response.
fn read_process(samples: &mut Samples, started: SystemTime) {
    let whole = [
        (Metric::ResidentMemoryBytes, process::resident_bytes()),
        (Metric::OpenFds, process::open_fds()),
        (Metric::MaxFds, process::max_fds()),
    ];
    for (metric, value) in whole {
        if let Some(value) = value {
            samples.count(&metric.def(), &[], value);
        }
    }
    if let Some(used) = process::cpu_times().map(|[user, system]| user + system) {
        samples.set(&Metric::CpuSeconds.def(), &[], used.as_secs_f64());
    }
    let since_1970 = started.duration_since(UNIX_EPOCH).unwrap_or_default();
    samples.set(&Metric::StartTimeSeconds.def(), &[], since_1970.as_secs_f64());
}

#[cfg(test)]
mod tests;
