//! The metrics of the shop, with the names and resources of their real senders: the SDK in each process, the receivers
//! `host_metrics`, `kubelet_stats` and `k8s_cluster`, and kube-state-metrics.

mod runtime;

use super::{Attributes, attributes, pod_attributes, process_attributes, scope, time};
use crate::commands::demo::shop::{
    CORES, CPU_LIMIT_CORES, DISK_BYTES, Emitted, Instance, MACHINE_MEMORY_BYTES, MEMORY_LIMIT_BYTES, Machine,
    NAMESPACE, Reading,
};
use basics::Timestamp;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The value of `k8s.pod.phase` for a running pod.
const RUNNING: i64 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Gauge,
    /// A sum that may fall.
    Level,
    Counter,
    Histogram,
}

/// The name, unit and kind of a metric.
type Metric = (&'static str, &'static str, Kind);

/// The samples of one resource.
#[derive(Default)]
struct Samples(BTreeMap<Metric, Vec<Value>>);

/// The samples of a request, by their resource.
struct Body {
    opened: Timestamp,
    resources: BTreeMap<Attributes, Samples>,
}

/// The body of a request to `/v1/metrics`, and the number of its samples.
pub(in super::super) fn metrics(emitted: &Emitted, opened: Timestamp) -> (Value, usize) {
    let mut body = Body { opened, resources: BTreeMap::new() };
    for reading in &emitted.readings {
        body.add_pod(reading);
        body.add_termination_reason(reading);
        body.add_process(reading);
    }
    for pods in emitted.readings.chunk_by(|a, b| a.time == b.time && a.instance.service == b.instance.service) {
        body.add_deployment(pods);
    }
    for machine in &emitted.machines {
        body.add_machine(machine);
    }
    let count = body.resources.values().flat_map(|samples| samples.0.values()).map(Vec::len).sum();
    let resources = body.resources.into_iter().map(|(resource, samples)| {
        let metrics: Vec<Value> = samples.0.into_iter().map(|(metric, all)| metric_to_json(metric, all)).collect();
        json!({ "resource": super::resource(&resource), "scopeMetrics": [{ "scope": scope(), "metrics": metrics }] })
    });
    (json!({ "resourceMetrics": resources.collect::<Vec<Value>>() }), count)
}

impl Body {
    /// What `k8s_cluster` reports, also while the container restarts.
    fn add_pod(&mut self, reading: &Reading) {
        let now = time(reading.time, self.opened);
        let pod = self.resources.entry(pod_attributes(&reading.instance)).or_default();
        pod.add(("k8s.pod.phase", "", Kind::Gauge), integer(&now, RUNNING));

        let container = self.resources.entry(container_attributes(&reading.instance)).or_default();
        container.add(("k8s.container.ready", "", Kind::Gauge), integer(&now, reading.process.is_some().into()));
        container.add(("k8s.container.restarts", "{restart}", Kind::Gauge), integer(&now, reading.restarts));
        container.add(("k8s.container.cpu_limit", "{cpu}", Kind::Gauge), fraction(&now, CPU_LIMIT_CORES));
        container.add(("k8s.container.memory_limit", "By", Kind::Gauge), integer(&now, MEMORY_LIMIT_BYTES));
    }

    /// Why the container was killed, as kube-state-metrics reports it. `k8s_cluster` has the reason in its resource, which is
    /// recorded when it arrives, so the restarts of the past hour would have none.
    fn add_termination_reason(&mut self, reading: &Reading) {
        if reading.restarts == 0 && reading.process.is_some() {
            return;
        }
        let mut sample = integer(&time(reading.time, self.opened), 1);
        sample["attributes"] = json!(attributes(&[
            ("namespace", json!(NAMESPACE)),
            ("pod", json!(reading.instance.pod())),
            ("container", json!(reading.instance.service.name())),
            ("reason", json!("OOMKilled")),
        ]));
        let exporter = self.resources.entry(vec![("service.name", "kube-state-metrics".to_owned())]).or_default();
        exporter.add(("kube_pod_container_status_last_terminated_reason", "", Kind::Gauge), sample);
    }

    /// What `kubelet_stats` and the SDK report while the process runs.
    fn add_process(&mut self, reading: &Reading) {
        let Some(process) = reading.process else { return };
        let now = time(reading.time, self.opened);
        let container = self.resources.entry(container_attributes(&reading.instance)).or_default();
        let cores = process.millicores as f64 / 1e3;
        container.add(("container.cpu.usage", "{cpu}", Kind::Gauge), fraction(&now, cores));
        container.add(("container.memory.working_set", "By", Kind::Gauge), integer(&now, process.memory_bytes));

        let own = self.resources.entry(process_attributes(&reading.instance)).or_default();
        own.add(("process.memory.usage", "By", Kind::Gauge), integer(&now, process.memory_bytes));
        own.add(("process.uptime", "s", Kind::Gauge), fraction(&now, seconds(reading.time - process.started)));
        let mut used = fraction(&now, seconds(process.cpu_nanos));
        let started = time(process.started, self.opened);
        used["startTimeUnixNano"] = json!(started);
        own.add(("process.cpu.time", "s", Kind::Counter), used);
        let mut writer = runtime::Writer { samples: own, now: &now, started: &started };
        writer.add_runtime(reading.instance.service.language(), &process);
    }

    /// Takes the readings of all pods of one service at one time.
    fn add_deployment(&mut self, pods: &[Reading]) {
        let Some(first) = pods.first() else { return };
        let now = time(first.time, self.opened);
        let desired = pods.iter().map(|_| 1).sum();
        let available = pods.iter().map(|pod| i64::from(pod.process.is_some())).sum();
        let resource = vec![
            ("k8s.deployment.name", first.instance.service.name().to_owned()),
            ("k8s.namespace.name", NAMESPACE.to_owned()),
        ];
        let deployment = self.resources.entry(resource).or_default();
        deployment.add(("k8s.deployment.desired", "{pod}", Kind::Gauge), integer(&now, desired));
        deployment.add(("k8s.deployment.available", "{pod}", Kind::Gauge), integer(&now, available));
    }

    fn add_machine(&mut self, machine: &Machine) {
        let now = time(machine.time, self.opened);
        let mut resource = vec![("host.name", machine.name.to_owned())];
        if machine.is_node {
            let name = ("k8s.node.name", machine.name.to_owned());
            let node = self.resources.entry(vec![name.clone()]).or_default();
            node.add(("k8s.node.condition_ready", "", Kind::Gauge), integer(&now, 1));
            resource.push(name);
        }
        let host = self.resources.entry(resource).or_default();
        let started = time(0, self.opened);
        let mut add = |metric: Metric, mut sample: Value, labels: &[(&'static str, Value)]| {
            sample["startTimeUnixNano"] = json!(started);
            sample["attributes"] = json!(attributes(labels));
            host.add(metric, sample);
        };

        let cpu_states = [
            ("user", machine.user_nanos),
            ("system", machine.system_nanos),
            ("wait", machine.wait_nanos),
            ("idle", machine.idle_nanos()),
        ];
        for (state, nanos) in cpu_states {
            add(("system.cpu.time", "s", Kind::Counter), fraction(&now, seconds(nanos)), &[("state", json!(state))]);
        }
        add(("system.cpu.logical.count", "{cpu}", Kind::Level), integer(&now, CORES), &[]);
        let load = machine.load_percent as f64 / 100.0;
        add(("system.cpu.load_average.1m", "{thread}", Kind::Gauge), fraction(&now, load), &[]);

        add(("system.memory.limit", "By", Kind::Level), integer(&now, MACHINE_MEMORY_BYTES), &[]);
        for (state, bytes) in [("used", machine.memory_bytes), ("free", MACHINE_MEMORY_BYTES - machine.memory_bytes)] {
            add(("system.memory.usage", "By", Kind::Level), integer(&now, bytes), &[("state", json!(state))]);
        }

        for (direction, bytes) in [("receive", machine.received_bytes), ("transmit", machine.sent_bytes)] {
            let labels = [("device", json!("eth0")), ("direction", json!(direction))];
            add(("system.network.io", "By", Kind::Counter), integer(&now, bytes), &labels);
        }

        for (&(mount_point, used_bytes), device) in machine.disks.iter().zip(["/dev/sda1", "/dev/sdb1"]) {
            for (state, bytes) in [("used", used_bytes), ("free", DISK_BYTES - used_bytes)] {
                let labels = [
                    ("device", json!(device)),
                    ("mode", json!("rw")),
                    ("mountpoint", json!(mount_point)),
                    ("type", json!("ext4")),
                    ("state", json!(state)),
                ];
                add(("system.filesystem.usage", "By", Kind::Level), integer(&now, bytes), &labels);
            }
        }
    }
}

impl Samples {
    fn add(&mut self, metric: Metric, sample: Value) {
        self.0.entry(metric).or_default().push(sample);
    }
}

fn container_attributes(instance: &Instance) -> Attributes {
    let mut all = pod_attributes(instance);
    all.push(("k8s.container.name", instance.service.name().to_owned()));
    all
}

fn metric_to_json(metric: Metric, samples: Vec<Value>) -> Value {
    let (name, unit, kind) = metric;
    let mut shown = json!({ "name": name, "unit": unit });
    let data = match kind {
        Kind::Gauge => &mut shown["gauge"],
        Kind::Level | Kind::Counter => {
            shown["sum"] = json!({ "aggregationTemporality": 2, "isMonotonic": kind == Kind::Counter });
            &mut shown["sum"]
        }
        Kind::Histogram => {
            shown["histogram"] = json!({ "aggregationTemporality": 2 });
            &mut shown["histogram"]
        }
    };
    data["dataPoints"] = Value::Array(samples);
    shown
}

/// Builds an integer sample, which OTLP's JSON writes as a string.
fn integer(now: &str, number: i64) -> Value {
    json!({ "timeUnixNano": now, "asInt": number.to_string() })
}

fn fraction(now: &str, number: f64) -> Value {
    json!({ "timeUnixNano": now, "asDouble": number })
}

fn seconds(nanos: i64) -> f64 {
    nanos as f64 / 1e9
}
