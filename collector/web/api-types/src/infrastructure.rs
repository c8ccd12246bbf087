//! Hosts, and the workloads and pods of Kubernetes.
//!
//! Figures are those at the end of the range, except for restarts. A null figure was not measured.

use crate::range::Range;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use wording::Wording;

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Infrastructure {
    /// The worst first.
    pub hosts: Vec<Host>,
    /// The hosts that match, with those beyond `limit`.
    pub host_count: usize,
    /// The worst first.
    pub workloads: Vec<Workload>,
    /// The workloads that match, with those beyond `limit`.
    pub workload_count: usize,
    /// The pods of the workloads that match.
    pub pod_count: usize,
    /// The namespaces of all workloads.
    pub namespaces: Vec<String>,
    /// The measurements behind the columns for which no metric has arrived.
    pub unmeasured: Vec<Measurement>,
    /// Present if its metrics have ended before the range did. The figures are then the last ones, of this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<Time>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

/// A machine, or a node of Kubernetes.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Host {
    pub name: String,
    /// Empty unless its metrics name a cluster.
    pub cluster: String,
    /// Null for a host that is no node.
    pub is_ready: Option<bool>,
    /// Its metrics have stopped within the last 15 minutes.
    pub is_silent: bool,
    /// The share of its CPU time that is in use, from 0 to 1.
    pub cpu_ratio: Option<f64>,
    pub memory_ratio: Option<f64>,
    /// Its fullest writable file system.
    pub disk: Option<Disk>,
    /// Its pods that have not finished.
    pub pod_count: usize,
    /// The services that run on it, by name.
    pub services: Vec<String>,
    /// The worst first.
    pub problems: Vec<Problem>,
}

/// A file system, or a persistent volume.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Disk {
    /// The mount point, or the name of the claim.
    pub name: String,
    /// Used bytes over used and available ones, as `df` gives it.
    pub used_ratio: f64,
    pub inodes_ratio: Option<f64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Workload {
    pub name: String,
    pub namespace: String,
    pub cluster: String,
    /// `Pod` stands for pods whose controller is unknown or of another kind.
    #[schemars(extend("enum" = ["Deployment", "StatefulSet", "DaemonSet", "CronJob", "Job", "Pod"]))]
    pub kind: String,
    /// The service whose records come from its pods; null if there is none.
    pub service: Option<String>,
    pub ready: Option<u64>,
    /// Null for Jobs and single pods.
    pub desired: Option<u64>,
    pub pod_count: usize,
    /// Restarts of its current pods within the range.
    pub restarts: Option<u64>,
    /// Why the container that restarted last had ended, as Kubernetes says it: `OOMKilled`, `Error`. Empty if unknown.
    pub restart_reason: String,
    /// In cores.
    pub cpu: ResourceUsage,
    /// In bytes of the working set.
    pub memory: ResourceUsage,
    /// The worst first.
    pub problems: Vec<Problem>,
}

/// What containers use of a resource.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ResourceUsage {
    /// The sum of all containers.
    pub used: Option<f64>,
    /// The sum of the limits; null unless each container has one.
    pub limit: Option<f64>,
    /// The highest share of its own limit that a container uses.
    pub highest_ratio: Option<f64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Pod {
    pub name: String,
    pub namespace: String,
    pub cluster: String,
    /// The name and the kind of its workload.
    pub workload: String,
    pub workload_kind: String,
    pub service: Option<String>,
    /// Empty until it is scheduled.
    pub node: String,
    /// `running` is a started pod that is not known to be ready. `node_lost`: its node is not ready. `gone`: it has been
    /// deleted, and its figures are the last ones.
    #[schemars(extend("enum" = ["ready", "running", "not_ready", "pending", "node_lost", "succeeded", "failed", "gone"]))]
    pub state: String,
    /// Why a container waits, as Kubernetes says it: `CrashLoopBackOff`, `ImagePullBackOff`. Empty if none does.
    pub waiting_reason: String,
    /// Within the range.
    pub restarts: Option<u64>,
    pub restart_reason: String,
    pub cpu: ResourceUsage,
    pub memory: ResourceUsage,
    pub containers: Vec<Container>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Container {
    pub name: String,
    pub is_ready: Option<bool>,
    pub waiting_reason: String,
    /// The latest 100 within the range, the oldest first.
    pub restarts: Vec<Restart>,
    pub cpu: ResourceUsage,
    pub memory: ResourceUsage,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Restart {
    /// When it was first reported.
    pub time: Time,
    pub reason: String,
}

/// An ongoing fault of a host, a workload or a volume.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    #[schemars(extend("enum" = [
        "out_of_memory", "crash_loop", "rollout", "unavailable", "node_not_ready", "node_pressure", "disk", "volume",
        "host_cpu", "host_memory",
    ]))]
    pub kind: String,
    #[schemars(extend("enum" = ["warning", "critical"]))]
    pub severity: String,
    /// What is wrong, as one line of English without the name of the host or workload.
    pub title: String,
    /// The same in each language.
    #[serde(default)]
    pub wording: Wording,
    pub since: Time,
    #[serde(flatten)]
    pub facts: ProblemFacts,
}

/// Where a fault of the infrastructure is, and its figures.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ProblemFacts {
    /// The kind of the object: `Host`, or that of a workload. It is `Volume` for a claim whose pod is unknown.
    pub object_kind: String,
    pub object_name: String,
    pub namespace: String,
    pub cluster: String,
    /// The container, the mount point or the claim; empty for other kinds.
    pub part: String,
    /// `crash_loop`, `out_of_memory`: why the container ended. `rollout`, `unavailable`: why a pod waits, or else `Unscheduled` or `Pending`.
    /// `node_pressure`: the condition, such as `DiskPressure`. `disk`, `volume`: `bytes`, `inodes`, or `filling` if it will be
    /// full within four hours. Empty if unknown.
    pub reason: String,
    /// `crash_loop`, `out_of_memory`: the restarts. `rollout`: the ready pods of the new version. `unavailable`: the ready pods.
    /// `node_not_ready`, `node_pressure`: the pods on the node. Otherwise the share that is in use, from 0 to 1.
    pub value: f64,
    /// `rollout`, `unavailable`: the desired pods, or 0 if that is unknown. A disk that is `filling`: the seconds until it is full.
    pub target: f64,
    /// The affected pods, at most 30.
    pub pods: Vec<String>,
    /// Their nodes.
    pub nodes: Vec<String>,
}

/// One host, workload or pod, or the pods of a service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InfrastructureDetails {
    /// The host that was asked for, or the node of the pod.
    pub host: Option<Host>,
    /// The workload that was asked for, or that of the pod.
    pub workload: Option<Workload>,
    /// The worst first. For a workload and a service, they include pods that were deleted within the range.
    pub pods: Vec<Pod>,
    /// All of them, with those beyond `limit`.
    pub pod_count: usize,
    /// The file systems of a host, or the volumes of the pods; the fullest first.
    pub disks: Vec<Disk>,
    /// Those with data.
    pub charts: Vec<InfrastructureChart>,
    /// The search for its Kubernetes events, among the log records.
    pub q_events: String,
    /// The search for its other log records.
    pub q_logs: String,
    /// The search for its spans.
    pub q_spans: String,
    pub unmeasured: Vec<Measurement>,
    /// Present if its metrics have ended before the range did. The figures are then the last ones, of this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<Time>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InfrastructureChart {
    #[schemars(extend("enum" = ["cpu", "memory", "disk", "load", "network", "replicas", "restarts", "volume"]))]
    pub name: String,
    #[schemars(extend("enum" = ["ratio", "cores", "bytes", "bytes_per_second", "count"]))]
    pub unit: String,
    pub queries: Vec<InfrastructureQuery>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InfrastructureQuery {
    /// The `name` of a measurement, such as `container_memory` or `container_memory_limit`.
    pub measurement: String,
    /// PromQL.
    pub q: String,
    /// The same for a panel or an alert. It also selects the pods that are not charted, and those of later rollouts.
    pub q_lasting: String,
    /// The labels of the result that name a line: those of the pod and the container, or of the mount point.
    pub legend: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Measurements {
    pub measurements: Vec<Measurement>,
}

/// Something that is measured, with the metrics that it can be read from.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Measurement {
    /// The columns use `host_cpu`, `host_memory`, `disk_bytes`, `ready_pods`, `restarts`, `termination_reason`, `container_cpu`,
    /// `container_memory`, `container_cpu_limit` and `container_memory_limit`.
    pub name: String,
    /// In English.
    pub description: String,
    /// The preferred one first.
    pub sources: Vec<MeasurementSource>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct MeasurementSource {
    #[schemars(extend("enum" = ["opentelemetry", "prometheus"]))]
    pub vocabulary: String,
    /// The receiver or exporter that sends it.
    #[schemars(extend("enum" = [
        "host_metrics", "kubelet_stats", "k8s_cluster", "node_exporter", "cAdvisor", "kubelet", "kube-state-metrics",
    ]))]
    pub sender: String,
    /// Its name in PromQL.
    pub metric: String,
    /// What must be switched on in the sender; empty if it is sent by default.
    pub option: String,
    /// PromQL.
    pub q: String,
}
