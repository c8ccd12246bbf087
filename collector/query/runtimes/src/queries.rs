//! The PromQL for a row of the catalogue, with one series for each process and pool.

use measurements::{Measurement, Source};

/// The labels that say which process a series is about.
const TARGET_LABELS: &str = "instance, namespace, pod, k8s_namespace_name, k8s_pod_name, host_name";
/// The containers that run beside the service in its pod.
pub(crate) const SIDECARS: [&str; 3] = ["POD", "istio-proxy", "linkerd-proxy"];

/// The PromQL for the values of a source. Rates are taken over `window_s` seconds.
pub(crate) fn values(source: &Source, scope: &str, window_s: i64) -> String {
    by_target(source, &source.query_over(&matchers(source, scope), window_s))
}

/// The PromQL for the samples of its main metric.
pub(crate) fn samples(source: &Source, scope: &str) -> String {
    by_target(source, &source.samples_query(&matchers(source, scope)))
}

/// The PromQL for the times of those samples.
pub(crate) fn sample_times(source: &Source, scope: &str) -> String {
    format!("max by ({TARGET_LABELS}) (timestamp({}))", source.selector(&matchers(source, scope)))
}

fn matchers(source: &Source, scope: &str) -> Vec<String> {
    use Measurement::{Cpu, Memory, MemoryLimit, ProcessRestarts, StartTime, Uptime};
    let mut matchers = vec![scope.to_owned()];
    // Any container reports these, whatever runs inside.
    if matches!(source.measurement, Memory | MemoryLimit | Cpu | ProcessRestarts | Uptime | StartTime) {
        let sidecars = SIDECARS.join("|");
        matchers.push(format!(r#"container!~"{sidecars}", k8s_container_name!~"{sidecars}""#));
    }
    matchers
}

fn by_target(source: &Source, series: &str) -> String {
    match source.detail_label() {
        "" => format!("max by ({TARGET_LABELS}) ({series})"),
        detail => format!("max by ({TARGET_LABELS}, {detail}) ({series})"),
    }
}
