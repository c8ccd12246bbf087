//! The instances of the shop's services as Kubernetes runs them: their pods, their memory, restarts and events.

use super::emitted::Service;
use super::incident::{HOUR, Incident, Incidents, LEAK_RELEASED, MINUTE, SECOND};
use super::machine::NODES;
use fastrand::Rng;
use std::borrow::Cow;

pub(super) const MIB: i64 = 1 << 20;
pub(in super::super) const NAMESPACE: &str = "shop";
pub(in super::super) const CPU_LIMIT_CORES: f64 = 0.5;
/// A container that uses more memory is killed.
pub(in super::super) const MEMORY_LIMIT_BYTES: i64 = 512 * MIB;
/// The heap of a JVM may take more than its container has left, so the container is killed first.
pub(in super::super) const HEAP_LIMIT_BYTES: i64 = 448 * MIB;
/// The memory of a process besides its heap.
const OFF_HEAP_BYTES: i64 = 72 * MIB;
pub(in super::super) const POOL_CONNECTIONS: i64 = 10;
/// The CPU time between two garbage collections, and the pause of each.
const COLLECTION_CPU_NANOS: i64 = 120_000_000;
const COLLECTION_PAUSE_NANOS: i64 = 6_000_000;
/// The time from the kill of a container until it responds again.
const RESTART: i64 = 25 * SECOND;
/// How long the first releases had been running when the shop opened.
const RUNNING_BEFORE: i64 = 52 * HOUR;
/// The characters that Kubernetes appends to the name of a ReplicaSet, and to that of a pod.
const HASH_LETTERS: &[u8] = b"456789bcdf";
const POD_LETTERS: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";

/// One pod of a service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) struct Instance {
    pub(in super::super) service: Service,
    pub(in super::super) version: Cow<'static, str>,
    /// Which of the two pods of its service.
    pub(in super::super) host: u8,
}

/// The state of an instance at a moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) struct Reading {
    pub(in super::super) instance: Instance,
    pub(in super::super) time: i64,
    /// How often its container was killed for its memory.
    pub(in super::super) restarts: i64,
    /// `None` while it restarts.
    pub(in super::super) process: Option<Process>,
}

/// What a running process reports about itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Process {
    pub(in super::super) started: i64,
    pub(in super::super) memory_bytes: i64,
    pub(in super::super) cpu_nanos: i64,
    /// The CPU that it uses at the moment.
    pub(in super::super) millicores: i64,
    /// The connections to its database that are in use, if it has a pool.
    pub(in super::super) connections: Option<i64>,
}

/// What Kubernetes reports about a pod or its Deployment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) struct Event {
    pub(in super::super) instance: Instance,
    pub(in super::super) time: i64,
    pub(in super::super) reason: EventReason,
    /// How often it has happened, including this time.
    pub(in super::super) count: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum EventReason {
    ScalingReplicaSet,
    Scheduled,
    Started,
    BackOff,
}

impl Instance {
    /// One of the two instances of a service at a moment.
    pub(super) fn at(time: i64, service: Service, host: u8, incidents: Incidents) -> Instance {
        let is_released = service != Service::Payment || incidents.has(Incident::FailingRelease);
        Instance { service, version: service.version(if is_released { time } else { 0 }), host }
    }

    /// A name like those that a Deployment gives: each release has new pods.
    pub(in super::super) fn pod(&self) -> String {
        format!("{}-{}", self.replica_set(), random_suffix(!self.release_seed() ^ u64::from(self.host), POD_LETTERS, 5))
    }

    pub(in super::super) fn replica_set(&self) -> String {
        format!("{}-{}", self.service.name(), random_suffix(self.release_seed(), HASH_LETTERS, 9))
    }

    /// The two pods of a service are on different nodes.
    pub(in super::super) fn node(&self) -> &'static str {
        NODES[(self.service as usize + usize::from(self.host)) % NODES.len()]
    }

    fn release_seed(&self) -> u64 {
        self.version.bytes().fold(self.service as u64, |seed, byte| seed.wrapping_mul(131) ^ u64::from(byte))
    }
}

/// Generates a part of a pod's name. The same seed gives the same text.
fn random_suffix(seed: u64, letters: &[u8], length: usize) -> String {
    let mut rng = Rng::with_seed(seed);
    (0..length).map(|_| char::from(letters[rng.usize(..letters.len())])).collect::<String>()
}

impl Process {
    /// Garbage comes and goes on top of what the heap keeps.
    pub(in super::super) fn heap_bytes(&self) -> i64 {
        self.memory_bytes - OFF_HEAP_BYTES - self.millicores % 13 * MIB
    }

    pub(in super::super) fn threads(&self) -> i64 {
        36 + self.millicores % 4 + 2 * self.connections.unwrap_or(0)
    }

    /// The garbage collections since its start, and the nanoseconds that they took.
    pub(in super::super) fn collections(&self) -> (i64, i64) {
        let count = self.cpu_nanos / COLLECTION_CPU_NANOS;
        (count, count * COLLECTION_PAUSE_NANOS)
    }
}

impl Reading {
    pub(super) fn at(time: i64, service: Service, host: u8, incidents: Incidents) -> Reading {
        let instance = Instance::at(time, service, host, incidents);
        let noise = Rng::with_seed(time.cast_unsigned() ^ (service as u64) << 1 ^ u64::from(host)).i64(0..3 * MIB);
        let usual_bytes = (96 + 14 * service as i64 + 5 * i64::from(host)) * MIB;
        let cpu_percent = 4 + service as i64;
        let millicores = cpu_percent * 10 - 6 + noise % 13;
        let held = if incidents.is_on(Incident::SlowDatabase, time) { 7 } else { 0 };
        let connections = (service == Service::Stock).then_some(held + noise % 3);
        let usual = Process { started: 0, memory_bytes: usual_bytes + noise, cpu_nanos: 0, millicores, connections };
        let since = |started: i64| Process { started, cpu_nanos: (time - started) / 100 * cpu_percent, ..usual };
        if service == Service::Thumbs && incidents.is_on(Incident::MemoryLeak, time) {
            let cycle = 9 * MINUTE + i64::from(host) * 15 * SECOND;
            let age = (time - LEAK_RELEASED) % cycle;
            let lifetime = cycle - RESTART;
            let leaked = (MEMORY_LIMIT_BYTES - usual_bytes) / (lifetime / SECOND) * (age / SECOND);
            let process =
                (age < lifetime).then(|| Process { memory_bytes: usual_bytes + leaked - noise, ..since(time - age) });
            return Reading { instance, time, restarts: (time - LEAK_RELEASED) / cycle, process };
        }
        // Releases come at whole minutes, and at least once an hour after the first.
        let mut minutes = (0..=time / MINUTE).rev().take(61).map(|minute| minute * MINUTE);
        let replaced = minutes.find(|before| Instance::at(*before, service, host, incidents) != instance);
        let started = replaced.map_or(-RUNNING_BEFORE, |before| before + MINUTE);
        Reading { instance, time, restarts: 0, process: Some(since(started)) }
    }

    /// The events between an earlier reading of the same instance, or of the pod that it replaced, and this one.
    pub(super) fn events_since(&self, previous: &Reading) -> Vec<Event> {
        let mut reasons = Vec::new();
        if self.instance != previous.instance {
            if self.instance.host == 0 {
                reasons.push(EventReason::ScalingReplicaSet);
            }
            reasons.extend([EventReason::Scheduled, EventReason::Started]);
        } else if self.restarts > previous.restarts {
            reasons.push(EventReason::Started);
        } else if self.process.is_none() && previous.process.is_some() {
            reasons.push(EventReason::BackOff);
        }
        let count = self.restarts + 1;
        let events =
            reasons.into_iter().map(|reason| Event { instance: self.instance.clone(), time: self.time, reason, count });
        events.collect()
    }
}
