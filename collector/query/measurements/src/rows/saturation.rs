//! The rows that only findings read: further ways to tell the share of a limit, and whether a target is up.

use crate::measurement::Measurement::{self, CpuLimit, CpuShare, MemoryShare, PodCpu, PodMemory, Up};
use crate::source::Source;

const CPU_QUOTA: &str = r#"container_spec_cpu_quota{$container!="POD"} / container_spec_cpu_period{$}"#;

pub(super) static SOURCES: &[Source] = &[
    row(CpuShare, "k8s_container_cpu_limit_utilization_ratio"),
    row(CpuShare, "k8s_container_cpu_limit_utilization"),
    row(CpuShare, "k8s_pod_cpu_limit_utilization_ratio"),
    row(CpuShare, "k8s_pod_cpu_limit_utilization"),
    row(MemoryShare, "k8s_container_memory_limit_utilization_ratio"),
    row(MemoryShare, "k8s_container_memory_limit_utilization"),
    row(PodCpu, "k8s_pod_cpu_usage"),
    row(PodCpu, "k8s_pod_cpu_usage_cpu"),
    row(PodMemory, "k8s_pod_memory_working_set_bytes"),
    row(CpuLimit, "container_spec_cpu_quota").computed(CPU_QUOTA),
    row(Up, "up").computed("min by (job, instance, node) (up{$})"),
];

const fn row(measurement: Measurement, metric: &'static str) -> Source {
    Source::new(measurement, metric, &[])
}
