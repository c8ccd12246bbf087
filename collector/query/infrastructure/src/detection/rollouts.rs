//! Finds rollouts that do not advance.
//!
//! A failed rollout usually has all the pods that its Deployment should have, because the old ones stay. It shows only in the
//! new ReplicaSet, and in a condition that OpenTelemetry does not report.

use super::certainty_after;
use crate::inspection::Inspection;
use crate::limits::MINUTE_MS;
use crate::object::ObjectId;
use crate::problem::{Certainty, Problem, ProblemKind};
use crate::reader::{ALL, Readings};
use crate::timeline::{Stretch, Timeline};
use measurements::Measurement;
use model::SeriesError;
use std::collections::BTreeMap;

/// The default of a Deployment's `progressDeadlineSeconds`.
const STALL_MS: i64 = 10 * MINUTE_MS;

/// A ReplicaSet that should have pods at some time.
struct Version<'a> {
    id: &'a ObjectId,
    desired: &'a Timeline,
    active: Vec<Stretch>,
}

pub(super) fn find(inspection: &Inspection<'_>) -> Result<Vec<Problem>, SeriesError> {
    let Inspection { reader, time, owners, .. } = inspection;
    let desired = reader.read(Measurement::ReplicaSetDesiredPods, *time, ALL)?;
    let mut by_workload: BTreeMap<ObjectId, Vec<Version<'_>>> = BTreeMap::new();
    for (key, desired) in &desired.0 {
        let active = desired.times_true();
        if !active.is_empty() {
            let version = Version { id: &key.object, desired, active };
            by_workload.entry(owners.of_replica_set(&key.object)).or_default().push(version);
        }
    }
    by_workload.retain(|_, versions| versions.len() > 1);
    let replica_sets = by_workload.values().flatten().map(|version| version.id.clone()).collect();
    let ready = reader.read_of(Measurement::ReplicaSetReadyPods, *time, &replica_sets)?;
    let mut problems = Vec::new();
    for (workload, versions) in &by_workload {
        problems.extend(find_stalls(inspection, workload, versions, &ready));
    }

    for (key, failed) in &reader.read(Measurement::RolloutFailed, *time, ALL)?.0 {
        let Some(stretch) = failed.times_true().pop() else { continue };
        let stall =
            problems.iter_mut().rfind(|stall| stall.facts.object == key.object && stall.time().overlaps(stretch));
        match stall {
            Some(stall) => stall.certainty = Certainty::Confirmed,
            None => {
                let problem = Problem::new(ProblemKind::Rollout, &key.object, stretch, failed.query());
                problems.push(Problem { is_ongoing: reader.is_ongoing(&key.object, failed, stretch), ..problem });
            }
        }
    }
    Ok(problems)
}

/// Finds the times in which a ReplicaSet lacks pods beside another one, and none of them makes progress.
fn find_stalls(
    inspection: &Inspection<'_>,
    workload: &ObjectId,
    versions: &[Version<'_>],
    ready: &Readings,
) -> Vec<Problem> {
    // A pod that becomes ready is progress, and so is the start of another rollout, which may be the repair.
    let mut progress_ms: Vec<i64> =
        versions.iter().flat_map(|version| &version.active).map(|active| active.first_ms).collect();
    progress_ms.extend(versions.iter().filter_map(|version| ready.get(version.id)).flat_map(Timeline::rises));
    let mut problems = Vec::new();
    for version in versions {
        let Some(ready) = ready.get(version.id) else { continue };
        let Some(missing) = version.desired.combine(ready, |desired, ready| desired - ready) else { continue };
        let others = versions.iter().filter(|other| other.id != version.id).flat_map(|other| &other.active);
        for lacking in missing.times_true() {
            let overlaps =
                others.clone().filter(|active| active.overlaps(lacking)).map(|active| active.within(lacking));
            let Some(rolling) = overlaps.max_by_key(|rolling| (rolling.last_ms, rolling.length_ms())) else { continue };
            let stall = last_stall(rolling, &progress_ms);
            let mut problem = Problem::new(ProblemKind::Rollout, workload, stall, ready.query());
            problem.certainty = certainty_after(stall, STALL_MS);
            problem.is_ongoing = inspection.reader.is_ongoing(version.id, &missing, stall);
            problem.facts.value = ready.value_at(stall.last_ms).unwrap_or(0.0);
            problem.facts.target = version.desired.value_at(stall.last_ms).unwrap_or(0.0);
            problems.push(problem);
        }
    }
    problems
}

/// Splits a time at its moments of progress. Returns the last piece that is a stall, or else the last piece.
fn last_stall(time: Stretch, progress_ms: &[i64]) -> Stretch {
    let pauses = time.split_at(progress_ms);
    pauses.iter().rfind(|pause| pause.length_ms() >= STALL_MS).or(pauses.last()).copied().unwrap_or(time)
}
