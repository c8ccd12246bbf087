//! A fault of a host, a workload or a volume, and its words.

use crate::limits::NAMED_MAX;
use crate::object::{ObjectId, ObjectKind};
use crate::timeline::Stretch;
use basics::Timestamp;
use std::sync::Arc;
use wording::Wording;
use wording::infrastructure as words;

/// From this many restarts on, a container is in a loop.
pub(crate) const LOOP_RESTARTS: u64 = 3;
/// A disk is about to refuse writes from this share on.
const CRITICAL_DISK_SHARE: f64 = 0.98;
/// Most pods that a title lists.
const TITLE_NAMES_MAX: usize = 2;

/// What is wrong. Of two faults of one workload, the earlier kind is nearer to the cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProblemKind {
    /// A container was killed at its memory limit.
    OutOfMemory,
    /// A container keeps restarting.
    CrashLoop,
    /// The pods of a new version do not become ready.
    Rollout,
    /// A workload has fewer ready pods than it should, or a pod stays pending.
    Unavailable,
    /// A node is not ready, or has stopped reporting.
    NodeNotReady,
    /// A node is short of memory, disk space or process ids, and evicts pods.
    NodePressure,
    /// A file system is nearly full, or will be soon.
    Disk,
    /// The same for a persistent volume.
    Volume,
    /// A host's CPU is saturated.
    HostCpu,
    /// A host's memory is nearly used up.
    HostMemory,
}

/// Whether a bad state is a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// It is no fault by itself, as with a drained node. It only shows that an earlier fault has not recovered.
    Excused,
    /// It has not lasted long enough yet.
    Early,
    /// It is a fault.
    Confirmed,
}

/// Where a fault is, and its figures.
#[derive(Debug, Clone, PartialEq)]
pub struct Facts {
    /// What is wrong.
    pub kind: ProblemKind,
    /// The host or the workload.
    pub object: ObjectId,
    /// The container, the mount point or the claim; empty for other kinds.
    pub part: Arc<str>,
    /// Why a container ended or waits, or the condition of a node. For a disk it is `bytes`, `inodes` or `filling`.
    pub reason: Arc<str>,
    /// The restarts, the ready pods, the pods on a node, or a share from 0 to 1.
    pub value: f64,
    /// The desired pods, or the seconds until a disk is full; 0 if unknown.
    pub target: f64,
    /// The affected pods.
    pub pods: Vec<Arc<str>>,
    /// Their nodes.
    pub nodes: Vec<Arc<str>>,
}

/// A bad state of a host, a workload or a volume.
#[derive(Debug, Clone, PartialEq)]
pub struct Problem {
    /// What it is.
    pub facts: Facts,
    /// Whether it is a fault.
    pub certainty: Certainty,
    /// Its first bad sample, or the start of the inspected time.
    pub since: Timestamp,
    /// Its last bad sample.
    pub last: Timestamp,
    /// It has not been seen to end.
    pub is_ongoing: bool,
    /// The PromQL that shows it.
    pub query: String,
    /// For a host: its pods, each with its workload, apart from those that every node has.
    pub residents: Vec<(ObjectId, ObjectId)>,
}

impl ProblemKind {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [ProblemKind; 10] = {
        use ProblemKind::*;
        [OutOfMemory, CrashLoop, Rollout, Unavailable, NodeNotReady, NodePressure, Disk, Volume, HostCpu, HostMemory]
    };

    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            ProblemKind::OutOfMemory => "out_of_memory",
            ProblemKind::CrashLoop => "crash_loop",
            ProblemKind::Rollout => "rollout",
            ProblemKind::Unavailable => "unavailable",
            ProblemKind::NodeNotReady => "node_not_ready",
            ProblemKind::NodePressure => "node_pressure",
            ProblemKind::Disk => "disk",
            ProblemKind::Volume => "volume",
            ProblemKind::HostCpu => "host_cpu",
            ProblemKind::HostMemory => "host_memory",
        }
    }

    /// Whether it is about one of the file systems or volumes of its object.
    pub fn is_of_space(self) -> bool {
        matches!(self, ProblemKind::Disk | ProblemKind::Volume)
    }

    /// Whether it is about restarts, whose reason may become known late or change.
    pub fn is_of_restarts(self) -> bool {
        matches!(self, ProblemKind::OutOfMemory | ProblemKind::CrashLoop)
    }
}

impl Facts {
    /// Whether work fails or is not done, instead of being at risk.
    pub fn is_critical(&self) -> bool {
        match self.kind {
            ProblemKind::OutOfMemory | ProblemKind::CrashLoop => self.value >= LOOP_RESTARTS as f64,
            ProblemKind::Unavailable => self.value == 0.0 && self.target > 0.0,
            ProblemKind::NodeNotReady => true,
            ProblemKind::Disk | ProblemKind::Volume => self.value >= CRITICAL_DISK_SHARE,
            ProblemKind::Rollout | ProblemKind::NodePressure | ProblemKind::HostCpu | ProblemKind::HostMemory => false,
        }
    }

    /// One line of English without the name of the host or workload, such as `disk /data 97% full`.
    pub fn title(&self) -> Wording {
        let Facts { part, reason, value, target, .. } = self;
        let percent = format!("{:.0}%", (value * 100.0).floor());
        let because = |problem: Wording| if reason.is_empty() { problem } else { words::with_reason(reason, problem) };
        let times = || if *value == 1.0 { words::once() } else { words::times(value) };
        match self.kind {
            ProblemKind::OutOfMemory => words::out_of_memory(part, self.listed_pods(), times()),
            ProblemKind::CrashLoop => because(words::crash_loop(part, self.listed_pods(), times())),
            ProblemKind::Rollout if *target == 0.0 => because(words::rollout_overdue()),
            ProblemKind::Rollout => because(words::rollout_stuck(value, target)),
            ProblemKind::Unavailable if value >= target => because(words::not_starting(self.listed_pods())),
            ProblemKind::Unavailable => because(words::pods_ready(value, target)),
            ProblemKind::NodeNotReady if *value == 0.0 => words::node_not_ready(),
            ProblemKind::NodeNotReady if *value == 1.0 => words::node_with_pod_not_ready(),
            ProblemKind::NodeNotReady => words::node_with_pods_not_ready(value),
            ProblemKind::NodePressure => because(words::node_pressure()),
            ProblemKind::Disk | ProblemKind::Volume => {
                let device = if self.kind == ProblemKind::Disk { words::disk(part) } else { words::volume(part) };
                match &**reason {
                    "inodes" => words::inodes_used(percent, device),
                    "filling" => words::filling(percent, device, rough_duration(*target)),
                    _ => words::full(percent, device),
                }
            }
            ProblemKind::HostCpu => words::host_cpu(percent),
            ProblemKind::HostMemory => words::host_memory(percent),
        }
    }

    /// Whether two are about the same trouble of the same object, whatever their figures.
    pub fn is_same_as(&self, other: &Facts) -> bool {
        let is_same_kind = self.kind == other.kind || (self.kind.is_of_restarts() && other.kind.is_of_restarts());
        is_same_kind && self.object == other.object && (!self.kind.is_of_space() || self.part == other.part)
    }

    /// Whether it is about a host, or about pods on that host.
    pub fn is_on(&self, host: &ObjectId) -> bool {
        let is_in_cluster = self.object.kind != ObjectKind::Host && self.object.cluster == host.cluster;
        self.object == *host || (is_in_cluster && self.nodes.contains(&host.name))
    }

    /// Names a further pod, and its node if that is known.
    pub(crate) fn add_pod(&mut self, pod: &Arc<str>, node: &Arc<str>) {
        add_name(&mut self.pods, pod);
        add_name(&mut self.nodes, node);
    }

    fn listed_pods(&self) -> Wording {
        wording::first_names(&self.pods, TITLE_NAMES_MAX)
    }
}

impl Problem {
    /// A confirmed fault without figures, which has ended.
    pub(crate) fn new(kind: ProblemKind, object: &ObjectId, time: Stretch, query: String) -> Problem {
        let facts = Facts {
            kind,
            object: object.clone(),
            part: "".into(),
            reason: "".into(),
            value: 0.0,
            target: 0.0,
            pods: Vec::new(),
            nodes: Vec::new(),
        };
        Problem {
            facts,
            certainty: Certainty::Confirmed,
            since: Timestamp::from_millis(time.first_ms),
            last: Timestamp::from_millis(time.last_ms),
            is_ongoing: false,
            query,
            residents: Vec::new(),
        }
    }

    pub(crate) fn time(&self) -> Stretch {
        Stretch { first_ms: self.since.as_millis(), last_ms: self.last.as_millis() }
    }

    /// Takes in a lesser problem of the same kind and object that happened at the same time.
    pub(crate) fn absorb(&mut self, other: &Problem) {
        self.since = self.since.min(other.since);
        self.last = self.last.max(other.last);
        for pod in &other.facts.pods {
            add_name(&mut self.facts.pods, pod);
        }
        for node in &other.facts.nodes {
            add_name(&mut self.facts.nodes, node);
        }
        if self.facts.kind.is_of_restarts() {
            self.facts.value += other.facts.value;
        }
        if self.facts.reason.is_empty() {
            self.facts.reason = other.facts.reason.clone();
        }
    }
}

fn add_name(names: &mut Vec<Arc<str>>, name: &Arc<str>) {
    if !name.is_empty() && names.len() < NAMED_MAX && !names.contains(name) {
        names.push(name.clone());
    }
}

fn rough_duration(seconds: f64) -> Wording {
    let minutes = (seconds / 60.0).round().max(2.0);
    if minutes < 90.0 { words::minutes(minutes) } else { words::hours((minutes / 60.0).round()) }
}
