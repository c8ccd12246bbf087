//! Finds nodes that are not ready or are under pressure, and the pods that a fault of a host concerns.
//!
//! A node that is shut down on purpose also stops being ready. It differs from a lost one in that its pods have left before.

use super::certainty_after;
use crate::inspection::{Inspection, Placement, Placements};
use crate::limits::MINUTE_MS;
use crate::object::{Name, ObjectId, ObjectKind, node_of};
use crate::problem::{Certainty, Problem, ProblemKind};
use crate::reader::Readings;
use crate::timeline::Stretch;
use measurements::Measurement;
use model::SeriesError;
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// A kubelet that restarts is not ready for a few seconds.
const UNREADY_MS: i64 = MINUTE_MS;
/// An empty node was drained if its last pod left at most this long before. Autoscalers wait for ten minutes.
const DRAINED_WITHIN_MS: i64 = 20 * MINUTE_MS;
/// The names of the static pods of a control plane begin with these.
const CONTROL_PLANE: [&str; 2] = ["etcd-", "kube-apiserver-"];

/// The pods that some hosts have had, and whether those hosts are cordoned.
struct Occupancy {
    by_host: BTreeMap<ObjectId, Placements>,
    finish_times: BTreeMap<ObjectId, i64>,
    cordons: Readings,
}

pub(super) fn find(inspection: &Inspection<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (key, timeline) in &inspection.conditions.0 {
        let (kind, stretches) = match &*key.detail {
            // OpenTelemetry reports the status `Unknown` as -1.
            "Ready" => (ProblemKind::NodeNotReady, timeline.stretches(|value| value < 1.0)),
            "MemoryPressure" | "DiskPressure" | "PIDPressure" => (ProblemKind::NodePressure, timeline.times_true()),
            _ => continue,
        };
        for stretch in stretches {
            let mut problem = Problem::new(kind, &key.object, stretch, timeline.query());
            problem.is_ongoing = inspection.reader.is_ongoing(&key.object, timeline, stretch);
            if kind == ProblemKind::NodeNotReady {
                problem.certainty = certainty_after(stretch, UNREADY_MS);
            } else {
                problem.facts.reason = key.detail.clone();
            }
            problems.push(problem);
        }
    }
    problems
}

/// Gives the problems of hosts their pods, and excuses the nodes that were drained or have just been added.
pub(super) fn examine(inspection: &Inspection<'_>, problems: &mut [Problem]) -> Result<(), SeriesError> {
    let hosts: HashSet<ObjectId> =
        problems.iter().filter(|problem| needs_pods(problem)).map(|problem| problem.facts.object.clone()).collect();
    if hosts.is_empty() {
        return Ok(());
    }
    let occupancy = Occupancy::read(inspection, &hosts)?;
    for problem in problems.iter_mut().filter(|problem| needs_pods(problem)) {
        let host = problem.facts.object.clone();
        let time = problem.time();
        for (pod, placement) in occupancy.residents(&host, time) {
            problem.residents.push((pod.clone(), placement.workload.clone()));
            problem.facts.add_pod(&pod.name, &host.name);
        }
        if matches!(problem.facts.kind, ProblemKind::NodeNotReady | ProblemKind::NodePressure) {
            problem.facts.value = problem.residents.len() as f64;
        }
        if problem.facts.kind == ProblemKind::NodeNotReady && occupancy.is_down_on_purpose(inspection, &host, time) {
            problem.certainty = Certainty::Excused;
        }
    }
    Ok(())
}

/// Of some nodes, finds those that were removed, and those that were drained.
pub(super) fn find_retired(inspection: &Inspection<'_>, names: &[&str]) -> Result<BTreeSet<Name>, SeriesError> {
    let mut retired = BTreeSet::new();
    let mut present = Vec::new();
    for (key, readiness) in &inspection.conditions.0 {
        if *key.detail != *"Ready" || !names.contains(&&*key.object.name) {
            continue;
        }
        if inspection.reader.is_current(&key.object, readiness) {
            present.push((&key.object, readiness));
        } else {
            retired.insert(key.object.name.clone());
        }
    }
    if present.is_empty() {
        return Ok(retired);
    }
    let occupancy = Occupancy::read(inspection, &present.iter().map(|(host, _)| (*host).clone()).collect())?;
    for (host, readiness) in present {
        let now = readiness.extent().tail(0);
        let is_retired = match readiness.stretches(|value| value < 1.0).pop() {
            Some(unready) if unready.overlaps(now) => occupancy.is_down_on_purpose(inspection, host, unready),
            // Its targets are down some time before Kubernetes notices. A node that runs a Job now and then is not being drained.
            _ => occupancy.is_drained(host, now, &|kind| !matches!(kind, ObjectKind::Job | ObjectKind::CronJob)),
        };
        if is_retired {
            retired.insert(host.name.clone());
        }
    }
    Ok(retired)
}

impl Occupancy {
    fn read(inspection: &Inspection<'_>, hosts: &HashSet<ObjectId>) -> Result<Occupancy, SeriesError> {
        let time = Stretch { first_ms: inspection.time.first_ms - DRAINED_WITHIN_MS, ..inspection.time };
        let placements = inspection.placements(time, &|key, source, labels| {
            hosts.contains(&ObjectId::host(&key.object.cluster, &node_of(source, labels)))
        })?;
        let finish_times = inspection.finish_times(&placements.keys().cloned().collect())?;
        let mut by_host: BTreeMap<ObjectId, Placements> = BTreeMap::new();
        for (pod, placement) in placements {
            by_host.entry(ObjectId::host(&pod.cluster, &placement.node)).or_default().insert(pod, placement);
        }
        let cordons = inspection.reader.read_of(Measurement::NodeCordoned, inspection.time, hosts)?;
        Ok(Occupancy { by_host, finish_times, cordons })
    }

    /// The pods of a host that a drain would remove, each with the last moment at which it ran.
    fn movable(&self, host: &ObjectId) -> impl Iterator<Item = (&ObjectId, &Placement, i64)> {
        let all = self.by_host.get(host).into_iter().flatten();
        all.filter(|(pod, placement)| !placement.is_bound_to_node(pod)).map(|(pod, placement)| {
            let last_ms = self.finish_times.get(pod).map_or(placement.time.last_ms, |finish_ms| finish_ms - 1);
            (pod, placement, last_ms)
        })
    }

    /// Those that ran within a time.
    fn residents(&self, host: &ObjectId, time: Stretch) -> impl Iterator<Item = (&ObjectId, &Placement)> {
        let running = self
            .movable(host)
            .filter(move |(_, placement, last_ms)| Stretch { last_ms: *last_ms, ..placement.time }.overlaps(time));
        running.map(|(pod, placement, _)| (pod, placement))
    }

    /// Whether a node that is not ready during a time was drained before, or has never been seen ready.
    fn is_down_on_purpose(&self, inspection: &Inspection<'_>, host: &ObjectId, time: Stretch) -> bool {
        let readiness = inspection.readiness(&host.cluster, &host.name);
        let was_ready = readiness.is_some_and(|readiness| readiness.extent().first_ms < time.first_ms);
        self.is_drained(host, time, &|_| true) || (!was_ready && self.residents(host, time).next().is_none())
    }

    /// Whether a node is empty during a time, and was cordoned or emptied before. Only the pods of some kinds count for that.
    fn is_drained(&self, host: &ObjectId, time: Stretch, counts: &dyn Fn(ObjectKind) -> bool) -> bool {
        if self.residents(host, time).next().is_some() {
            return false;
        }
        let is_cordoned = self.cordons.get(host).and_then(|cordon| cordon.value_at(time.first_ms)) == Some(1.0);
        let was_emptied = self.movable(host).any(|(_, placement, last_ms)| {
            counts(placement.workload.kind) && (0..=DRAINED_WITHIN_MS).contains(&(time.first_ms - last_ms))
        });
        let mut pods = self.by_host.get(host).into_iter().flat_map(Placements::keys);
        let is_control_plane =
            pods.any(|pod| CONTROL_PLANE.iter().any(|start| pod.name.strip_prefix(start) == Some(&host.name)));
        is_cordoned || (was_emptied && !is_control_plane)
    }
}

fn needs_pods(problem: &Problem) -> bool {
    let may_be_lost = problem.facts.kind == ProblemKind::NodeNotReady;
    problem.facts.object.kind == ObjectKind::Host && (may_be_lost || problem.certainty == Certainty::Confirmed)
}
