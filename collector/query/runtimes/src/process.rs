//! One run of a service's program, with the readings of its metrics.

use crate::grid::Values;
use crate::life::Life;
use insights::Requests;
use measurements::Measurement;
use model::Stream;
use std::sync::Arc;

/// The attributes of a resource that [`Identity`] is made of.
pub(crate) const IDENTITY_KEYS: [&str; 9] = [
    "service.instance.id",
    "k8s.namespace.name",
    "k8s.pod.name",
    "k8s.container.name",
    "host.name",
    "process.pid",
    "service.version",
    "service.namespace",
    "telemetry.sdk.language",
];

/// What a process says about itself. Each text is empty if it is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Identity {
    pub(crate) id: String,
    pub(crate) k8s_namespace: String,
    pub(crate) pod: String,
    pub(crate) container: String,
    pub(crate) host: String,
    pub(crate) pid: String,
    pub(crate) version: String,
    pub(crate) namespace: String,
    pub(crate) language: String,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Process {
    pub(crate) identity: Identity,
    /// The first and the last sign of it within the range.
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
    pub(crate) has_records: bool,
    pub(crate) requests: Requests,
    /// Its pod is known only because its host has the name of one.
    pub(crate) is_pod_inferred: bool,
    /// The port at which it alone serves requests; empty if that is unknown.
    pub(crate) port: String,
    pub(crate) readings: Vec<Reading>,
    /// `None` without metrics of its own.
    pub(crate) life: Option<Life>,
}

/// The values of one measurement from one source.
#[derive(Debug, Clone)]
pub(crate) struct Reading {
    pub(crate) measurement: Measurement,
    /// The lowest is preferred.
    pub(crate) rank: usize,
    /// The PromQL that returns it among the series of other processes, and of those that will replace them.
    pub(crate) query: Arc<str>,
    /// The name of a connection pool; otherwise empty.
    pub(crate) pool: String,
    pub(crate) values: Values,
}

impl Identity {
    pub(crate) fn from_stream(stream: &Stream) -> Identity {
        let [id, k8s_namespace, pod, container, host, pid, version, namespace, language] = IDENTITY_KEYS.map(|key| {
            let mut text = String::new();
            if let Some((_, value)) = stream.resource.iter().find(|(name, _)| **name == *key) {
                value.plain_text(&mut text);
            }
            text
        });
        Identity { id, k8s_namespace, pod, container, host, pid, version, namespace, language }
    }

    /// The label `instance` of the metrics that the process sends by OTLP.
    pub(crate) fn instance_label(&self) -> String {
        if !self.id.is_empty() {
            return self.id.clone();
        }
        match (self.place(), self.pid.as_str()) {
            (place, "") | (place @ "", _) => place.to_owned(),
            (place, pid) => format!("{place}:{pid}"),
        }
    }

    /// Its pod, or else its host.
    pub(crate) fn place(&self) -> &str {
        if self.pod.is_empty() { &self.host } else { &self.pod }
    }
}

/// The readings of a measurement from the best source that any of these processes has.
pub(crate) fn best_readings(processes: &[Process], measurement: Measurement) -> Vec<&Reading> {
    let all = processes.iter().flat_map(|process| &process.readings);
    let mut readings: Vec<&Reading> = all.filter(|reading| reading.measurement == measurement).collect();
    let best = readings.iter().map(|reading| reading.rank).min();
    readings.retain(|reading| Some(reading.rank) == best);
    readings
}
