//! The instances of the shop's services as Kubernetes runs them: their pods, their memory and their restarts.

use super::emitted::Service;
use super::incident::{HOUR, Incident, Incidents, LEAK_RELEASED, MINUTE, SECOND};
use fastrand::Rng;
use std::borrow::Cow;

const MIB: i64 = 1 << 20;
/// A container that uses more memory is killed.
pub(in super::super) const MEMORY_LIMIT_BYTES: i64 = 512 * MIB;
/// The time from the kill of a container until it responds again.
const RESTART: i64 = 25 * SECOND;
/// How long the first releases had been running when the shop opened.
const RUNNING_BEFORE: i64 = 52 * HOUR;

/// One pod of a service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) struct Instance {
    pub(in super::super) service: Service,
    pub(in super::super) version: Cow<'static, str>,
    /// Which of the two machines of its service.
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
}

impl Instance {
    /// The instance that runs on a machine at a moment.
    pub(super) fn at(time: i64, service: Service, host: u8, incidents: Incidents) -> Instance {
        let is_released = service != Service::Payment || incidents.has(Incident::FailingRelease);
        Instance { service, version: service.version(if is_released { time } else { 0 }), host }
    }

    /// A name like those that a Deployment gives: each release has new pods.
    pub(in super::super) fn pod(&self) -> String {
        let release =
            self.version.bytes().fold(self.service as u64, |seed, byte| seed.wrapping_mul(131) ^ u64::from(byte));
        format!(
            "{}-{}-{}",
            self.service.name(),
            random_suffix(release, 9),
            random_suffix(!release ^ u64::from(self.host), 5)
        )
    }
}

/// Generates a part of a pod's name. The same seed gives the same text.
fn random_suffix(seed: u64, length: usize) -> String {
    const LETTERS: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    let mut rng = Rng::with_seed(seed);
    (0..length).map(|_| char::from(LETTERS[rng.usize(..LETTERS.len())])).collect::<String>()
}

impl Reading {
    pub(super) fn at(time: i64, service: Service, host: u8, incidents: Incidents) -> Reading {
        let instance = Instance::at(time, service, host, incidents);
        let noise = Rng::with_seed(time.cast_unsigned() ^ (service as u64) << 1 ^ u64::from(host)).i64(0..3 * MIB);
        let usual_bytes = (96 + 14 * service as i64 + 5 * i64::from(host)) * MIB;
        let process = |started: i64, memory_bytes| Process {
            started,
            memory_bytes,
            cpu_nanos: (time - started) / 100 * (4 + service as i64),
        };
        if service == Service::Thumbs && incidents.is_on(Incident::MemoryLeak, time) {
            let cycle = 9 * MINUTE + i64::from(host) * 15 * SECOND;
            let age = (time - LEAK_RELEASED) % cycle;
            let lifetime = cycle - RESTART;
            let leaked = (MEMORY_LIMIT_BYTES - usual_bytes) / (lifetime / SECOND) * (age / SECOND);
            let process = (age < lifetime).then(|| process(time - age, usual_bytes + leaked - noise));
            return Reading { instance, time, restarts: (time - LEAK_RELEASED) / cycle, process };
        }
        // Releases come at whole minutes, and at least once an hour after the first.
        let mut minutes = (0..=time / MINUTE).rev().take(61).map(|minute| minute * MINUTE);
        let replaced = minutes.find(|before| Instance::at(*before, service, host, incidents) != instance);
        let started = replaced.map_or(-RUNNING_BEFORE, |before| before + MINUTE);
        Reading { instance, time, restarts: 0, process: Some(process(started, usual_bytes + noise)) }
    }
}
