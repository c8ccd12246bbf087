//! Finds workloads that lack ready pods, and pods that stay pending.
//!
//! A large workload lacks pods throughout an ordinary rollout, but each time other ones. So a lack is a fault only if one pod
//! stays unready, or if no pod becomes ready.

use super::certainty_after;
use crate::inspection::{Inspection, Placement, Placements};
use crate::limits::MINUTE_MS;
use crate::object::{Name, ObjectId, ObjectKind};
use crate::problem::{Certainty, Problem, ProblemKind};
use crate::reader::Readings;
use crate::timeline::{Stretch, Timeline};
use measurements::Measurement;
use model::SeriesError;
use std::collections::{BTreeMap, HashSet};

/// A lack of pods, or a pending pod, is a fault after this long.
const LASTS_MS: i64 = 5 * MINUTE_MS;
const PENDING: &str = "Pending";
/// The reason of a pending pod that has no node.
const UNSCHEDULED: &str = "Unscheduled";

/// The pods of the workloads that may have a fault.
struct Pods {
    by_workload: BTreeMap<ObjectId, Placements>,
    readiness: Readings,
    waiting: Readings,
    finish_times: BTreeMap<ObjectId, i64>,
}

/// A pending pod of a rollout confirms that rollout, instead of being a problem of its own.
pub(super) fn find(inspection: &Inspection<'_>, rollouts: &mut [Problem]) -> Result<Vec<Problem>, SeriesError> {
    let mut problems = find_lacks(inspection);
    let mut pending = Vec::new();
    for (key, timeline) in &inspection.pending.0 {
        let latest = timeline.times_true().pop().filter(|stretch| stretch.length_ms() >= LASTS_MS);
        pending.extend(latest.map(|stretch| (key, timeline, stretch)));
    }
    let placements = inspection.placements_of(&pending.iter().map(|(key, ..)| key.object.clone()).collect())?;

    let confirmed = problems.iter().chain(&*rollouts).filter(|problem| problem.certainty == Certainty::Confirmed);
    let mut workloads: HashSet<ObjectId> = confirmed.map(|problem| problem.facts.object.clone()).collect();
    workloads.extend(placements.values().map(|placement| placement.workload.clone()));
    let pods = Pods::read(inspection, &workloads)?;
    for problem in problems.iter_mut().filter(|problem| problem.certainty == Certainty::Confirmed) {
        examine_lack(inspection, &pods, problem);
    }

    for (key, timeline, stretch) in pending {
        let placement = placements.get(&key.object).cloned().unwrap_or_else(|| inspection.place(key, timeline));
        let is_its_rollout = |rollout: &&mut Problem| {
            rollout.facts.object == placement.workload && rollout.time().within(stretch).length_ms() >= LASTS_MS
        };
        if let Some(rollout) = rollouts.iter_mut().find(is_its_rollout) {
            rollout.certainty = Certainty::Confirmed;
            continue;
        }
        let mut problem = Problem::new(ProblemKind::Unavailable, &placement.workload, stretch, timeline.query());
        problem.is_ongoing = inspection.reader.is_ongoing(&key.object, timeline, stretch);
        problem.facts.reason = pods.waiting_reason(inspection, &key.object, &placement, stretch);
        problem.facts.add_pod(&key.object.name, &placement.node);
        set_counts(inspection, &mut problem);
        if placement.is_bound_to_node(&key.object) && inspection.is_on_unready_node(&placement, stretch) {
            problem.certainty = Certainty::Excused;
        }
        problems.push(problem);
    }
    for rollout in rollouts.iter_mut().filter(|rollout| rollout.certainty == Certainty::Confirmed) {
        pods.name_unready(inspection, rollout);
    }
    Ok(problems)
}

fn find_lacks(inspection: &Inspection<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (key, desired) in &inspection.desired.0 {
        let Some(ready) = inspection.ready.0.get(key) else { continue };
        let Some(missing) = desired.combine(ready, |desired, ready| desired - ready) else { continue };
        for stretch in missing.times_true() {
            let mut problem = Problem::new(ProblemKind::Unavailable, &key.object, stretch, ready.query());
            problem.certainty = certainty_after(stretch, LASTS_MS);
            problem.is_ongoing = inspection.reader.is_ongoing(&key.object, &missing, stretch);
            set_counts(inspection, &mut problem);
            problems.push(problem);
        }
    }
    problems
}

/// Sets the ready and the desired pods at the end of a problem.
fn set_counts(inspection: &Inspection<'_>, problem: &mut Problem) {
    let last_ms = problem.time().last_ms;
    let count = |readings: &Readings| readings.get(&problem.facts.object)?.value_at(last_ms);
    let counts = count(&inspection.ready).zip(count(&inspection.desired));
    (problem.facts.value, problem.facts.target) = counts.unwrap_or_default();
}

/// Names the pods behind a lack that has lasted, and excuses it if it is no fault of the workload.
fn examine_lack(inspection: &Inspection<'_>, pods: &Pods, problem: &mut Problem) {
    pods.name_unready(inspection, problem);
    let workload = &problem.facts.object;
    let time = problem.time();
    let mut progress_ms = Vec::from_iter(inspection.ready.get(workload).into_iter().flat_map(Timeline::rises));
    let mut has_stuck_pod = false;
    for (pod, _) in pods.of(workload) {
        for (_, readiness) in pods.readiness.of(pod) {
            progress_ms.extend(readiness.times_true().iter().map(|ready| ready.first_ms));
        }
        has_stuck_pod |= pods.unready_times(pod, time).iter().any(|unready| unready.length_ms() >= LASTS_MS);
    }
    let has_stalled = time.split_at(&progress_ms).iter().any(|pause| pause.length_ms() >= LASTS_MS);
    // A DaemonSet lacks the pod of each node that is not ready, even if that was drained and shut down on purpose.
    let missing = problem.facts.target - problem.facts.value;
    let is_of_nodes =
        workload.kind == ObjectKind::DaemonSet && missing <= count_unready_nodes(inspection, pods, workload, time);
    if is_of_nodes || !(has_stuck_pod || has_stalled) {
        problem.certainty = Certainty::Excused;
    }
}

/// Counts the nodes of a workload's pods that are not ready at the end of a time; those of the cluster if its pods are unknown.
fn count_unready_nodes(inspection: &Inspection<'_>, pods: &Pods, workload: &ObjectId, time: Stretch) -> f64 {
    let own_nodes: HashSet<&Name> = pods.of(workload).map(|(_, placement)| &placement.node).collect();
    let end = time.tail(2 * MINUTE_MS);
    let mut count = 0.0;
    for (key, readiness) in &inspection.conditions.0 {
        let is_own =
            key.object.cluster == workload.cluster && (own_nodes.is_empty() || own_nodes.contains(&key.object.name));
        if is_own
            && *key.detail == *"Ready"
            && readiness.stretches(|value| value < 1.0).iter().any(|unready| unready.overlaps(end))
        {
            count += 1.0;
        }
    }
    count
}

impl Pods {
    fn read(inspection: &Inspection<'_>, workloads: &HashSet<ObjectId>) -> Result<Pods, SeriesError> {
        let Inspection { reader, time, owners, .. } = inspection;
        let placements = if workloads.is_empty() {
            Placements::new()
        } else {
            inspection.placements(*time, &|key, _, labels| workloads.contains(&owners.of_pod(&key.object, labels)))?
        };
        let names = placements.keys().cloned().collect();
        let mut by_workload: BTreeMap<ObjectId, Placements> = BTreeMap::new();
        for (pod, placement) in placements {
            by_workload.entry(placement.workload.clone()).or_default().insert(pod, placement);
        }
        Ok(Pods {
            by_workload,
            readiness: reader.read_of(Measurement::ContainerReady, *time, &names)?,
            waiting: reader.read_of(Measurement::WaitingReason, *time, &names)?,
            finish_times: inspection.finish_times(&names)?,
        })
    }

    fn of(&self, workload: &ObjectId) -> impl Iterator<Item = (&ObjectId, &Placement)> {
        self.by_workload.get(workload).into_iter().flatten()
    }

    /// The parts of a time in which some container of a pod was not ready. An evicted pod stays unready, and does not count.
    fn unready_times(&self, pod: &ObjectId, time: Stretch) -> Vec<Stretch> {
        let last_ms = self.finish_times.get(pod).map_or(time.last_ms, |finish_ms| time.last_ms.min(finish_ms - 1));
        let time = Stretch { last_ms, ..time };
        let unready = self.readiness.of(pod).flat_map(|(_, readiness)| readiness.stretches(|value| value < 1.0));
        unready.map(|unready| unready.within(time)).filter(|unready| unready.length_ms() >= 0).collect()
    }

    /// Adds the pods that were not ready near the end of a problem, and why they wait.
    fn name_unready(&self, inspection: &Inspection<'_>, problem: &mut Problem) {
        let time = problem.time();
        let end = time.tail(MINUTE_MS);
        for (pod, placement) in self.of(&problem.facts.object.clone()) {
            let is_pending = inspection
                .pending
                .get(pod)
                .is_some_and(|pending| pending.times_true().iter().any(|time| time.overlaps(end)));
            // The containers of a lost node stay ready, since nothing reports otherwise.
            let is_lost = problem.facts.kind == ProblemKind::Unavailable
                && placement.time.overlaps(time)
                && inspection.is_on_unready_node(placement, time);
            if is_pending || is_lost || !self.unready_times(pod, end).is_empty() {
                problem.facts.add_pod(&pod.name, &placement.node);
                if problem.facts.reason.is_empty() {
                    problem.facts.reason = self.waiting_reason(inspection, pod, placement, time);
                }
            }
        }
    }

    /// Why a pod last waited within a time; empty if that is unknown.
    fn waiting_reason(
        &self,
        inspection: &Inspection<'_>,
        pod: &ObjectId,
        placement: &Placement,
        time: Stretch,
    ) -> Name {
        let end = time.tail(MINUTE_MS);
        let reasons = self.waiting.of(pod).filter_map(|(key, waiting)| {
            let latest = waiting.times_true().into_iter().rfind(|waiting| waiting.overlaps(end))?;
            // While one container cannot start, the others of its pod only say that they wait.
            let is_telling = !matches!(&*key.detail, "PodInitializing" | "ContainerCreating");
            Some((is_telling, latest.last_ms, &key.detail))
        });
        let is_pending = inspection.pending.get(pod).and_then(|pending| pending.value_at(time.last_ms)) == Some(1.0);
        match reasons.max() {
            Some((.., reason)) => reason.clone(),
            None if is_pending && placement.node.is_empty() => UNSCHEDULED.into(),
            None if is_pending => PENDING.into(),
            None => "".into(),
        }
    }
}
