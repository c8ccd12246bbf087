//! One look at the hosts and clusters of a tenant. It reads what both findings and pages need.
//!
//! Only one or two series of each pod are read for all pods. The others are read for the few pods that may have a fault.
//!
//! Start at [`Inspection::new`].

use crate::limits::{INSPECTED_MS_MAX, LEAD_MS, LOOKBACK_MS};
use crate::object::{Key, Name, ObjectId, ObjectKind, node_of};
use crate::owners::Owners;
use crate::problem::{Facts, LOOP_RESTARTS, ProblemKind};
use crate::reader::{ALL, Choice, Metrics, Reader, Readings};
use crate::restarts::{Rise, rises, whole};
use crate::timeline::{Stretch, Timeline};
use basics::Timestamp;
use measurements::{Measurement, Role};
use model::{SeriesError, TimeRange};
use std::collections::{BTreeMap, HashSet};

/// The state of all hosts and workloads during a time.
pub struct Inspection<'a> {
    pub(crate) reader: Reader<'a>,
    /// The inspected time, which begins before the range.
    pub(crate) time: Stretch,
    pub(crate) owners: Owners,
    pub(crate) conditions: Readings,
    pub(crate) desired: Readings,
    pub(crate) ready: Readings,
    pub(crate) restarts: Readings,
    pub(crate) pending: Readings,
    pub(crate) cpu: Readings,
    pub(crate) memory: Readings,
    pub(crate) disk_bytes: Readings,
    pub(crate) disk_inodes: Readings,
    pub(crate) volume_bytes: Readings,
    pub(crate) volume_inodes: Readings,
}

/// Where a pod has been, and whose it is.
#[derive(Debug, Clone)]
pub(crate) struct Placement {
    pub(crate) workload: ObjectId,
    /// Empty if it is not scheduled, or if no series names its node.
    pub(crate) node: Name,
    /// The time in which it was reported.
    pub(crate) time: Stretch,
    pub(crate) is_current: bool,
}

/// By pod.
pub(crate) type Placements = BTreeMap<ObjectId, Placement>;

impl<'a> Inspection<'a> {
    /// Reads the end of a range: at most six hours of it, and the 15 minutes before those.
    ///
    /// # Errors
    /// When the watch stops it, or when stored samples cannot be read.
    pub fn new(metrics: Metrics<'a>, range: TimeRange) -> Result<Inspection<'a>, SeriesError> {
        let inspected = to_stretch(range).tail(INSPECTED_MS_MAX);
        let time = Stretch { first_ms: inspected.first_ms - LEAD_MS, ..inspected };
        let reader = Reader::new(metrics, time)?;
        let read = |measurement| reader.read(measurement, time, ALL);
        let desired = read(Measurement::DesiredPods)?;
        let mut owners = Owners(desired.0.keys().map(|key| key.object.clone()).collect());
        owners.0.extend(reader.list(Measurement::Job, time)?.into_iter().map(|(key, _)| key.object));
        Ok(Inspection {
            time,
            owners,
            desired,
            conditions: read(Measurement::NodeCondition)?,
            ready: read(Measurement::ReadyPods)?,
            restarts: read(Measurement::Restarts)?,
            pending: read(Measurement::PodPending)?,
            cpu: read(Measurement::HostCpu)?,
            memory: read(Measurement::HostMemory)?,
            disk_bytes: read(Measurement::DiskBytes)?,
            disk_inodes: read(Measurement::DiskInodes)?,
            volume_bytes: read(Measurement::VolumeBytes)?,
            volume_inodes: read(Measurement::VolumeInodes)?,
            reader,
        })
    }

    /// Reads the state at the end of a range. If nothing reports then, or this host does not, it reads the last state within
    /// the range, and also returns the time of that.
    ///
    /// # Errors
    /// As for [`Inspection::new`].
    pub fn latest(
        metrics: Metrics<'a>,
        range: TimeRange,
        host: Option<&str>,
    ) -> Result<(Inspection<'a>, Option<Timestamp>), SeriesError> {
        let at_end = Inspection::at(metrics, range.end)?;
        if at_end.last_report_ms(host).is_some_and(|last_ms| last_ms + LOOKBACK_MS >= range.end.as_millis()) {
            return Ok((at_end, None));
        }
        match Inspection::new(metrics, range)?.last_report_ms(host).map(Timestamp::from_millis) {
            Some(time) if time >= range.start => Ok((Inspection::at(metrics, time)?, Some(time))),
            _ => Ok((at_end, None)),
        }
    }

    fn at(metrics: Metrics<'a>, time: Timestamp) -> Result<Inspection<'a>, SeriesError> {
        let start = Timestamp::from_millis(time.as_millis() - LOOKBACK_MS);
        Inspection::new(metrics, TimeRange { start, end: time })
    }

    /// The time of the newest sample of a host, or of anything.
    fn last_report_ms(&self, host: Option<&str>) -> Option<i64> {
        let is_wanted =
            |key: &Key| host.is_none_or(|name| key.object.kind == ObjectKind::Host && *key.object.name == *name);
        let newest_of = |all: &[&Readings]| {
            let wanted = all.iter().flat_map(|readings| &readings.0).filter(|(key, _)| is_wanted(key));
            wanted.map(|(_, timeline)| timeline.last().last_ms).max()
        };
        let of_state = newest_of(&[&self.conditions, &self.desired, &self.restarts, &self.pending]);
        let of_hosts = newest_of(&[&self.memory, &self.disk_bytes]).or_else(|| newest_of(&[&self.cpu]));
        // A computed value outlasts its samples, so it counts only if it is clearly newer.
        if of_hosts > of_state.map(|last_ms| last_ms + LOOKBACK_MS) { of_hosts } else { of_state }
    }

    /// The time of the newest sample from the senders that would report a fault. Without newer ones, its absence is no recovery.
    pub fn last_heard(&self, facts: &Facts) -> Option<Timestamp> {
        let roles: &[Role] = match facts.kind {
            _ if self.is_removed_node(&facts.object) => &[Role::State],
            ProblemKind::Disk | ProblemKind::HostMemory => {
                return self.last_heard_of_host(&facts.object).map(Timestamp::from_millis);
            }
            ProblemKind::HostCpu => &[Role::Host, Role::Usage],
            // The only volume of a cluster may have been deleted.
            ProblemKind::Volume => &[Role::Usage, Role::Host, Role::State],
            ProblemKind::OutOfMemory
            | ProblemKind::CrashLoop
            | ProblemKind::Rollout
            | ProblemKind::Unavailable
            | ProblemKind::NodeNotReady
            | ProblemKind::NodePressure => &[Role::State],
        };
        self.reader.last_heard_ms(roles, &facts.object.cluster).map(Timestamp::from_millis)
    }

    /// The time of the newest sample of a host's memory or disks. A rate, as of its CPU, would outlast them by minutes.
    pub(crate) fn last_heard_of_host(&self, host: &ObjectId) -> Option<i64> {
        let all = [&self.memory, &self.disk_bytes].into_iter().flat_map(|readings| readings.of(host));
        all.map(|(_, timeline)| timeline.last().last_ms).max()
    }

    /// Whether an object is a node that has been deleted from its cluster.
    pub(crate) fn is_removed_node(&self, object: &ObjectId) -> bool {
        let readiness = self.conditions.0.get(&Key::with_detail(object, "Ready"));
        readiness.is_some_and(|readiness| !self.reader.is_current(object, readiness))
    }

    /// The rises of a container's count of restarts, the oldest first.
    pub(crate) fn rises(&self, container: &Key, counts: &Timeline) -> Vec<Rise> {
        // A new pod may have restarted before it was first reported. An old pod that a new sender reports has not.
        let first = counts.runs[0];
        let has_restarted = (1..=LOOP_RESTARTS).contains(&whole(first.value));
        rises(counts, if has_restarted && self.is_new_pod(&container.object, counts) { 0 } else { whole(first.value) })
    }

    /// Whether the sender of a series has reported its pod as pending before, or its workload without it.
    fn is_new_pod(&self, pod: &ObjectId, series: &Timeline) -> bool {
        let first_ms = series.extent().first_ms;
        let is_earlier =
            |other: &&Timeline| other.source.sender() == series.source.sender() && other.extent().first_ms < first_ms;
        let was_pending = self.pending.get(pod).filter(is_earlier).is_some_and(|pending| pending.runs[0].value >= 1.0);
        let workload = self.desired.get(&self.owners.of_pod(pod, &series.labels)).filter(is_earlier);
        was_pending || workload.is_some_and(|workload| workload.extent().first_ms + 2 * series.interval_ms < first_ms)
    }

    /// Finds the chosen pods. Where nothing reports pods themselves, those of the containers that are measured count.
    pub(crate) fn placements(&self, time: Stretch, choice: Choice<'_>) -> Result<Placements, SeriesError> {
        let has_pods = !self.reader.list(Measurement::Pod, time)?.is_empty();
        let measurements: &[Measurement] =
            if has_pods { &[Measurement::Pod] } else { &[Measurement::ContainerMemory, Measurement::Restarts] };
        let mut placements = Placements::new();
        for measurement in measurements {
            for (key, timeline) in self.reader.read(*measurement, time, choice)?.0 {
                let placement = self.place(&key, &timeline);
                placements.insert(key.object, placement);
            }
        }
        Ok(placements)
    }

    /// Finds some pods by their names.
    pub(crate) fn placements_of(&self, pods: &HashSet<ObjectId>) -> Result<Placements, SeriesError> {
        if pods.is_empty() {
            return Ok(Placements::new());
        }
        self.placements(self.time, &|key, _, _| pods.contains(&key.object))
    }

    /// What a series says about its pod.
    pub(crate) fn place(&self, key: &Key, timeline: &Timeline) -> Placement {
        Placement {
            workload: self.owners.of_pod(&key.object, &timeline.labels),
            node: node_of(timeline.source, &timeline.labels),
            time: timeline.extent(),
            is_current: self.reader.is_current(&key.object, timeline),
        }
    }

    /// Finds the times from which some pods had succeeded or failed, for those that have.
    pub(crate) fn finish_times(&self, pods: &HashSet<ObjectId>) -> Result<BTreeMap<ObjectId, i64>, SeriesError> {
        let mut times = BTreeMap::new();
        for measurement in [Measurement::PodSucceeded, Measurement::PodFailed] {
            for (key, timeline) in self.reader.read_of(measurement, self.time, pods)?.0 {
                // A StatefulSet replaces a failed pod under the same name.
                if timeline.last().value >= 1.0 {
                    times.extend(timeline.times_true().pop().map(|stretch| (key.object, stretch.first_ms)));
                }
            }
        }
        Ok(times)
    }

    /// The condition `Ready` of a node.
    pub(crate) fn readiness(&self, cluster: &Name, node: &Name) -> Option<&Timeline> {
        self.conditions.0.get(&Key::with_detail(&ObjectId::host(cluster, node), "Ready"))
    }

    /// Whether a pod's node was not ready at some moment of a time.
    pub(crate) fn is_on_unready_node(&self, placement: &Placement, time: Stretch) -> bool {
        let Some(readiness) = self.readiness(&placement.workload.cluster, &placement.node) else { return false };
        readiness.stretches(|value| value < 1.0).iter().any(|unready| unready.overlaps(time))
    }
}

impl Placement {
    /// Whether the pod belongs to its node, so that a drain leaves it there.
    pub(crate) fn is_bound_to_node(&self, pod: &ObjectId) -> bool {
        self.workload.kind == ObjectKind::DaemonSet || (!self.node.is_empty() && pod.name.ends_with(&*self.node))
    }
}

impl std::fmt::Debug for Inspection<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Inspection").field("time", &self.time).finish_non_exhaustive()
    }
}

pub(crate) fn to_stretch(range: TimeRange) -> Stretch {
    let last_ms = range.end.as_millis();
    Stretch { first_ms: range.start.as_millis().min(last_ms), last_ms }
}
