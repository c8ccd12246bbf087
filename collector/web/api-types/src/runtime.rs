//! The instances of a service, and the charts of their runtimes.

use crate::infrastructure::Restart;
use crate::range::Range;
use crate::services::RequestStats;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceRuntime {
    /// The running ones first, and among them those that restart, fail or run out of memory.
    pub instances: Vec<ServiceInstance>,
    /// All of them, with those beyond `limit`.
    pub instance_count: usize,
    /// Those that had not ended at the end of the range.
    pub running_count: usize,
    /// The `id` of the instance that was asked for, which is always listed. Null if the range has no such instance.
    pub chosen: Option<String>,
    /// The oldest first.
    pub versions: Vec<ServiceVersion>,
    pub namespaces: Vec<String>,
    /// Those of its pods.
    pub workloads: Vec<ServiceWorkload>,
    /// As in `telemetry.sdk.language`; empty if it is unknown.
    pub language: String,
    /// The PromQL selector for all its metrics.
    pub q_metrics: String,
    /// It has neither records nor metrics in the range.
    pub is_silent: bool,
    /// The times of all `values`, in seconds since 1970.
    pub times_s: Vec<f64>,
    /// Those with data.
    pub charts: Vec<RuntimeChart>,
    /// What to send for the charts that no instance has data for.
    pub unmeasured: Vec<RuntimeAdvice>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

/// A pod, or a process with those that it has replaced. Its figures are the last ones in the range, and null if they are not
/// measured.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceInstance {
    /// The pod, or else the host with a port or process id, or else a short id. It is unique in the list.
    pub name: String,
    /// For the parameter `instance`.
    pub id: String,
    /// The conditions that select its records among those of the service.
    pub q: String,
    pub version: String,
    pub first_time: Time,
    pub last_time: Time,
    pub is_running: bool,
    /// When its newest process started.
    pub start_time: Option<Time>,
    /// Those within the range, the oldest first. Null if no metric would show them.
    pub restarts: Option<Vec<Restart>>,
    /// The rate is over the part of the range in which the instance ran.
    #[serde(flatten)]
    pub requests: RequestStats,
    /// In bytes. It never includes the memory outside the heap.
    pub heap: RuntimeUsage,
    /// In bytes, of its container or else of its process.
    pub memory: RuntimeUsage,
    /// In connections, of its fullest pool.
    pub pool: RuntimeUsage,
    /// The requests that wait for a connection.
    pub pool_waiting: Option<f64>,
    /// The share of the time in which garbage collection stops the program.
    pub gc_time: Option<f64>,
    pub threads: Option<f64>,
    /// In cores.
    pub cpu: Option<f64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeUsage {
    pub used: Option<f64>,
    pub limit: Option<f64>,
    /// The use over time; empty if it is not measured.
    pub values: Vec<Option<f64>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceVersion {
    pub version: String,
    pub first_time: Time,
    pub last_time: Time,
    pub instance_count: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ServiceWorkload {
    pub name: String,
    pub namespace: String,
    pub kind: String,
    pub cluster: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeChart {
    #[schemars(extend("enum" = [
        "heap", "heap_after_gc", "gc_time", "gc_count", "threads", "workers", "pool", "pool_waiting", "breakers", "memory",
        "cpu",
    ]))]
    pub name: String,
    #[schemars(extend("enum" = ["bytes", "ratio", "per_second", "cores", "count"]))]
    pub unit: String,
    /// The eight highest, in the order of their names.
    pub lines: Vec<RuntimeLine>,
    /// The limits of those lines. Equal ones are one line, whose `instance` is empty.
    pub limits: Vec<RuntimeLine>,
    /// How many lower lines are left out.
    pub omitted: usize,
    /// The PromQL of the lines, for all instances of the service.
    pub q: String,
    /// The same for the limits; empty without any.
    pub q_limit: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeLine {
    /// The `name` of an instance.
    pub instance: String,
    /// The name of a connection pool; otherwise empty.
    pub pool: String,
    pub values: Vec<Option<f64>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeAdvice {
    /// The `name` of the chart.
    #[schemars(extend("enum" = ["heap", "gc_time", "gc_count", "threads", "pool", "memory"]))]
    pub chart: String,
    /// Any of them is enough. They are for the service's language, or one for each language if that is unknown.
    pub options: Vec<RuntimeSource>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeSource {
    /// Its name in PromQL.
    pub metric: String,
    /// The agent or the library that sends it; empty if the language has no usual one.
    pub sender: String,
    pub language: String,
    /// It must be scraped. Otherwise it is sent by OTLP.
    pub is_scraped: bool,
}
