//! Describes pods and their containers: their state, their restarts, and what they use of their limits.
//!
//! Start at [`Inspection::describe_pods`].

use crate::inspection::{Inspection, Placement, Placements};
use crate::limits::{LISTED_RESTARTS_MAX, LOOKBACK_MS};
use crate::object::{Key, Name, ObjectId, empty};
use crate::reader::Readings;
use crate::timeline::{Stretch, Timeline};
use basics::Timestamp;
use measurements::Measurement;
use model::SeriesError;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

/// A pod at the end of a range.
#[derive(Debug, Clone, PartialEq)]
pub struct Pod {
    /// Its name.
    pub id: ObjectId,
    /// Its owner.
    pub workload: ObjectId,
    /// Empty if it is unknown.
    pub node: Arc<str>,
    /// How it is doing.
    pub state: PodState,
    /// By their names.
    pub containers: Vec<Container>,
}

/// How a pod is doing. The worst is first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PodState {
    /// Its node is not ready.
    NodeLost,
    /// Some container is not ready.
    NotReady,
    /// It has not started.
    Pending,
    /// It has failed, or was evicted.
    Failed,
    /// All its containers are ready.
    Ready,
    /// It has started, and nothing reports its readiness.
    Running,
    /// It has done its work.
    Succeeded,
    /// It has been deleted.
    Gone,
}

/// A container of a pod.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Container {
    /// Its name.
    pub name: Arc<str>,
    /// `None` if nothing reports it.
    pub is_ready: Option<bool>,
    /// Why it is not running; empty if it is, or if that is unknown.
    pub waiting_reason: Arc<str>,
    /// Its restarts within the range; `None` if nothing reports them.
    pub restart_count: Option<u64>,
    /// The latest of them, the oldest first.
    pub restarts: Vec<Restart>,
    /// In cores.
    pub cpu: Usage,
    /// In bytes.
    pub memory: Usage,
}

/// A restart of a container.
#[derive(Debug, Clone, PartialEq)]
pub struct Restart {
    /// When it was first reported.
    pub time: Timestamp,
    /// Why the container had ended; empty if that is unknown.
    pub reason: Arc<str>,
}

/// What containers use of a resource. `None` stands for what is not measured.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Usage {
    /// The sum of all containers.
    pub used: Option<f64>,
    /// The sum of their limits, if each has one.
    pub limit: Option<f64>,
    /// The highest share of its own limit that one of them uses. A sum would hide a full container behind its idle sidecar.
    pub highest_ratio: Option<f64>,
}

/// The series of some pods, which their charts are made from.
#[derive(Debug, Default)]
pub(crate) struct PodReadings(pub(crate) BTreeMap<Measurement, Readings>);

impl PodState {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            PodState::NodeLost => "node_lost",
            PodState::NotReady => "not_ready",
            PodState::Pending => "pending",
            PodState::Failed => "failed",
            PodState::Ready => "ready",
            PodState::Running => "running",
            PodState::Succeeded => "succeeded",
            PodState::Gone => "gone",
        }
    }

    /// Whether the pod takes up room on a node, or waits for it.
    pub fn is_active(self) -> bool {
        !matches!(self, PodState::Failed | PodState::Succeeded | PodState::Gone)
    }
}

impl Usage {
    fn new(used: Option<f64>, limit: Option<f64>) -> Usage {
        // cAdvisor reports a limit of 0 for a container without one.
        let limit = limit.filter(|limit| *limit > 0.0);
        Usage { used, limit, highest_ratio: used.zip(limit).map(|(used, limit)| used / limit) }
    }

    /// Adds up the usage of containers. One that is not measured at all, such as a finished init container, does not count.
    pub fn total(all: impl Iterator<Item = Usage>) -> Usage {
        let add = |left: Usage, right: Usage| Usage {
            used: [left.used, right.used].into_iter().flatten().reduce(|sum, used| sum + used),
            limit: left.limit.zip(right.limit).map(|(left, right)| left + right),
            highest_ratio: [left.highest_ratio, right.highest_ratio].into_iter().flatten().reduce(f64::max),
        };
        all.filter(|usage| *usage != Usage::default()).reduce(add).unwrap_or_default()
    }
}

impl Pod {
    /// Its restarts within the range; `None` if nothing reports them.
    pub fn restart_count(&self) -> Option<u64> {
        self.containers.iter().filter_map(|container| container.restart_count).reduce(|sum, count| sum + count)
    }

    /// The latest restart of any container.
    pub fn last_restart(&self) -> Option<&Restart> {
        self.containers.iter().filter_map(|container| container.restarts.last()).max_by_key(|restart| restart.time)
    }

    /// Why a container waits; empty if none does. A reason that only says that the pod is starting comes last.
    pub fn waiting_reason(&self) -> &str {
        let reasons =
            self.containers.iter().map(|container| &*container.waiting_reason).filter(|reason| !reason.is_empty());
        reasons.min_by_key(|reason| matches!(*reason, "PodInitializing" | "ContainerCreating")).unwrap_or_default()
    }

    /// In cores.
    pub fn cpu(&self) -> Usage {
        Usage::total(self.containers.iter().map(|container| container.cpu))
    }

    /// In bytes.
    pub fn memory(&self) -> Usage {
        Usage::total(self.containers.iter().map(|container| container.memory))
    }
}

impl PodReadings {
    fn of<'r>(&'r self, measurement: Measurement, pod: &'r ObjectId) -> impl Iterator<Item = (&'r Key, &'r Timeline)> {
        self.0.get(&measurement).into_iter().flat_map(move |readings| readings.of(pod))
    }

    /// The measurements that some pod has.
    pub(crate) fn measured(&self) -> BTreeSet<Measurement> {
        self.0.iter().filter(|(_, readings)| !readings.0.is_empty()).map(|(measurement, _)| *measurement).collect()
    }
}

impl Inspection<'_> {
    /// Describes pods as they are at the end of `range`. Those that are gone get the limits that they had.
    pub(crate) fn describe_pods(
        &self,
        placements: Placements,
        range: Stretch,
    ) -> Result<(Vec<Pod>, PodReadings), SeriesError> {
        let reader = &self.reader;
        let present = self.time.tail(LOOKBACK_MS);
        let has_gone_pods = placements.values().any(|placement| !placement.is_current);
        let lifetime =
            if has_gone_pods { Stretch { first_ms: range.first_ms.min(present.first_ms), ..present } } else { present };
        let names: HashSet<ObjectId> = placements.keys().cloned().collect();
        let mut readings = PodReadings::default();
        for (measurement, time) in [
            (Measurement::ContainerReady, present),
            (Measurement::ContainerCpu, present),
            (Measurement::ContainerMemory, present),
            (Measurement::ContainerCpuLimit, present),
            (Measurement::ContainerMemoryLimit, lifetime),
        ] {
            readings.0.insert(measurement, reader.read_of(measurement, time, &names)?);
        }

        // Few pods have ever restarted, and few are not ready. Only for those is more read.
        let mut restarted = HashSet::new();
        let mut unready = HashSet::new();
        for (pod, placement) in &placements {
            if !placement.is_current
                || self.restarts.of(pod).any(|(_, counts)| counts.runs.iter().any(|run| run.value > 0.0))
            {
                restarted.insert(pod.clone());
            }
            let mut containers = readings.of(Measurement::ContainerReady, pod).peekable();
            if containers.peek().is_none() || containers.any(|(_, ready)| ready.last().value < 1.0) {
                unready.insert(pod.clone());
            }
        }
        // The sample before the range shows whether the first one in it is a rise.
        let counted = Stretch { first_ms: range.first_ms.saturating_sub(LOOKBACK_MS), ..self.time };
        for (measurement, time, pods) in [
            (Measurement::Restarts, counted, &restarted),
            (Measurement::TerminationReason, counted, &restarted),
            (Measurement::WaitingReason, present, &unready),
            (Measurement::PodSucceeded, self.time, &unready),
            (Measurement::PodFailed, self.time, &unready),
        ] {
            readings.0.insert(measurement, reader.read_of(measurement, time, pods)?);
        }

        let mut lost_nodes: HashMap<(Name, Name), bool> = HashMap::new();
        let mut pods = Vec::with_capacity(placements.len());
        for (id, placement) in placements {
            let containers = self.describe_containers(&id, &placement, &readings, range);
            let node = (id.cluster.clone(), placement.node.clone());
            let is_lost = *lost_nodes.entry(node).or_insert_with(|| self.is_on_unready_node_now(&placement));
            let mut state = self.state_of(&id, &placement, &containers, &readings);
            if is_lost && state.is_active() {
                state = PodState::NodeLost;
            }
            pods.push(Pod { id, workload: placement.workload, node: placement.node, state, containers });
        }
        Ok((pods, readings))
    }

    fn is_on_unready_node_now(&self, placement: &Placement) -> bool {
        self.readiness(&placement.workload.cluster, &placement.node).is_some_and(|ready| ready.last().value < 1.0)
    }

    fn describe_containers(
        &self,
        pod: &ObjectId,
        placement: &Placement,
        readings: &PodReadings,
        range: Stretch,
    ) -> Vec<Container> {
        let mut containers: Vec<Container> = Vec::new();
        for (key, _) in self.restarts.of(pod) {
            named(&mut containers, &key.container).restart_count = Some(0);
        }
        for (key, timeline) in readings.of(Measurement::ContainerReady, pod) {
            named(&mut containers, &key.container).is_ready =
                self.reader.current_value(pod, timeline).map(|value| value >= 1.0);
        }
        for (key, timeline) in readings.of(Measurement::WaitingReason, pod) {
            if self.reader.current_value(pod, timeline) >= Some(1.0) {
                named(&mut containers, &key.container).waiting_reason = key.detail.clone();
            }
        }
        for (key, counts) in readings.of(Measurement::Restarts, pod) {
            let mut rises = self.rises(key, counts);
            rises.retain(|rise| rise.time_ms >= range.first_ms);
            let container = named(&mut containers, &key.container);
            container.restart_count = Some(rises.iter().map(|rise| rise.restarts).sum());
            let reasons = readings.0.get(&Measurement::TerminationReason);
            for rise in &rises[rises.len().saturating_sub(LISTED_RESTARTS_MAX)..] {
                let reason = reasons.map_or_else(empty, |reasons| rise.reason(reasons, key));
                container.restarts.push(Restart { time: Timestamp::from_millis(rise.time_ms), reason });
            }
        }
        for (key, timeline) in readings.of(Measurement::ContainerCpuLimit, pod) {
            named(&mut containers, &key.container).cpu = Usage::new(None, Some(timeline.last().value));
        }
        for (key, timeline) in readings.of(Measurement::ContainerMemoryLimit, pod) {
            named(&mut containers, &key.container).memory = Usage::new(None, Some(timeline.last().value));
        }
        if placement.is_current {
            for (key, timeline) in readings.of(Measurement::ContainerCpu, pod) {
                let usage = &mut named(&mut containers, &key.container).cpu;
                *usage = Usage::new(self.reader.current_value(pod, timeline), usage.limit);
            }
            for (key, timeline) in readings.of(Measurement::ContainerMemory, pod) {
                let usage = &mut named(&mut containers, &key.container).memory;
                *usage = Usage::new(self.reader.current_value(pod, timeline), usage.limit);
            }
        }
        containers.sort_by(|left, right| left.name.cmp(&right.name));
        containers
    }

    fn state_of(
        &self,
        pod: &ObjectId,
        placement: &Placement,
        containers: &[Container],
        readings: &PodReadings,
    ) -> PodState {
        let is_in_phase = |measurement| readings.of(measurement, pod).any(|(_, phase)| phase.last().value >= 1.0);
        if !placement.is_current {
            PodState::Gone
        } else if is_in_phase(Measurement::PodSucceeded) {
            PodState::Succeeded
        } else if is_in_phase(Measurement::PodFailed) {
            PodState::Failed
        } else if self.pending.get(pod).is_some_and(|pending| pending.last().value >= 1.0) {
            PodState::Pending
        } else if containers.iter().any(|container| container.is_ready == Some(false)) {
            PodState::NotReady
        } else if containers.iter().any(|container| container.is_ready.is_some()) {
            PodState::Ready
        } else {
            PodState::Running
        }
    }
}

/// Finds a container by its name, or adds it.
fn named<'c>(containers: &'c mut Vec<Container>, name: &Name) -> &'c mut Container {
    let index = containers.iter().position(|container| container.name == *name).unwrap_or(containers.len());
    if index == containers.len() {
        containers.push(Container { name: name.clone(), ..Container::default() });
    }
    &mut containers[index]
}
