//! Finds disks and volumes that are full or are filling, and hosts that lack CPU or memory.
//!
//! A fault begins at a high share and ends below a lower one, so that a value near the threshold does not flap.

use crate::inspection::Inspection;
use crate::limits::{HOUR_MS, MINUTE_MS, SECOND_MS};
use crate::object::{Key, ObjectId};
use crate::problem::{Certainty, Problem, ProblemKind};
use crate::reader::{ALL, Readings};
use crate::timeline::{Stretch, Timeline};
use measurements::Measurement;
use model::SeriesError;
use std::collections::HashSet;

const HIGH_SHARE: f64 = 0.9;
/// CPU time fluctuates far more than space.
const LOW_CPU_SHARE: f64 = 0.8;
const LOW_SPACE_SHARE: f64 = 0.88;
/// CPU and memory must be high for this long, on average.
const SATURATED_MS: i64 = 10 * MINUTE_MS;
/// A dip of at most this length does not end a saturation. It counts for the average.
const DIP_MS_MAX: i64 = 2 * MINUTE_MS;
const SAMPLED_EVERY_MS: i64 = 30 * SECOND_MS;
/// A disk is filling if it will be full within the first time, at the pace of each of the last three periods. One download
/// or one compaction does not grow so steadily.
const FULL_WITHIN_MS: i64 = 4 * HOUR_MS;
const FILLING_PERIOD_MS: i64 = 5 * MINUTE_MS;
const FILLING_PERIODS: i64 = 3;
/// An emptier disk may be waiting for its next log rotation.
const FILLING_SHARE_MIN: f64 = 0.5;

pub(super) fn find(inspection: &Inspection<'_>) -> Result<Vec<Problem>, SeriesError> {
    let mut problems = Vec::new();
    let loads = [
        (ProblemKind::HostCpu, &inspection.cpu, LOW_CPU_SHARE),
        (ProblemKind::HostMemory, &inspection.memory, LOW_SPACE_SHARE),
    ];
    for (kind, readings, low_share) in loads {
        for (key, timeline) in &readings.0 {
            for stretch in bridge_dips(timeline.stretches(|share| share >= low_share)) {
                problems.push(describe(inspection, kind, key, timeline, stretch, saturated_from(timeline, stretch)));
            }
        }
    }
    problems.extend(find_full(inspection, ProblemKind::Disk, &inspection.disk_bytes, &inspection.disk_inodes));
    let mut volumes = find_full(inspection, ProblemKind::Volume, &inspection.volume_bytes, &inspection.volume_inodes);
    assign_volumes(inspection, &mut volumes)?;
    problems.extend(volumes);
    Ok(problems)
}

fn bridge_dips(stretches: Vec<Stretch>) -> Vec<Stretch> {
    let mut bridged: Vec<Stretch> = Vec::new();
    for stretch in stretches {
        match bridged.last_mut() {
            Some(earlier) if stretch.first_ms - earlier.last_ms <= DIP_MS_MAX => earlier.last_ms = stretch.last_ms,
            _ => bridged.push(stretch),
        }
    }
    bridged
}

fn find_full(inspection: &Inspection<'_>, kind: ProblemKind, bytes: &Readings, inodes: &Readings) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (reason, readings) in [("bytes", bytes), ("inodes", inodes)] {
        for (key, timeline) in &readings.0 {
            let part = if kind == ProblemKind::Volume { &key.object.name } else { &key.detail };
            let first_new = problems.len();
            for stretch in timeline.stretches(|share| share >= LOW_SPACE_SHARE) {
                let mut runs = timeline
                    .runs
                    .iter()
                    .filter(|run| run.first_ms >= stretch.first_ms && run.last_ms <= stretch.last_ms);
                let high_ms = runs.find(|run| run.value >= HIGH_SHARE).map(|run| run.first_ms);
                let mut problem = describe(inspection, kind, key, timeline, stretch, high_ms);
                problem.facts.reason = reason.into();
                problems.push(problem);
            }
            if reason == "bytes" && timeline.last().value < HIGH_SHARE {
                problems.extend(find_filling(inspection, kind, key, timeline));
            }
            for problem in &mut problems[first_new..] {
                problem.facts.part = part.clone();
            }
        }
    }
    problems
}

/// Describes a stretch above the low share. It is a fault from `confirmed_ms` on, if that is given.
fn describe(
    inspection: &Inspection<'_>,
    kind: ProblemKind,
    key: &Key,
    timeline: &Timeline,
    stretch: Stretch,
    confirmed_ms: Option<i64>,
) -> Problem {
    let time = Stretch { first_ms: confirmed_ms.unwrap_or(stretch.first_ms), ..stretch };
    let mut problem = Problem::new(kind, &key.object, time, timeline.query());
    problem.certainty = if confirmed_ms.is_some() { Certainty::Confirmed } else { Certainty::Excused };
    // A host may have died of its disk or its memory. One that was busy is more often removed by an autoscaler.
    let has_fallen_silent = matches!(kind, ProblemKind::Disk | ProblemKind::HostMemory)
        && stretch.last_ms >= timeline.last().last_ms
        && inspection.last_heard_of_host(&key.object) <= Some(stretch.last_ms + DIP_MS_MAX);
    let is_removed = inspection.is_removed_node(&key.object);
    problem.is_ongoing =
        !is_removed && (has_fallen_silent || inspection.reader.is_ongoing(&key.object, timeline, stretch));
    // A problem that has ended is described by its peak, since its last value is that of its recovery.
    let within = timeline.runs.iter().filter(|run| run.last_ms >= time.first_ms && run.first_ms <= time.last_ms);
    let peak = within.map(|run| run.value).fold(0.0, f64::max);
    problem.facts.value = if problem.is_ongoing { timeline.last().value } else { peak }.min(1.0);
    problem
}

/// The start of the first ten minutes of a stretch in which the share was high on average.
fn saturated_from(timeline: &Timeline, stretch: Stretch) -> Option<i64> {
    let high = timeline.runs.iter().filter(|run| run.value >= HIGH_SHARE);
    let mut starts_ms =
        high.map(|run| run.first_ms).filter(|ms| *ms >= stretch.first_ms && ms + SATURATED_MS <= stretch.last_ms);
    starts_ms.find(|start_ms| {
        let times_ms = (0..=SATURATED_MS / SAMPLED_EVERY_MS).map(|step| start_ms + step * SAMPLED_EVERY_MS);
        let excess: f64 =
            times_ms.filter_map(|time_ms| timeline.value_at(time_ms)).map(|share| share - HIGH_SHARE).sum();
        excess >= 0.0
    })
}

fn find_filling(inspection: &Inspection<'_>, kind: ProblemKind, key: &Key, timeline: &Timeline) -> Option<Problem> {
    let last = timeline.last();
    if last.value < FILLING_SHARE_MIN {
        return None;
    }
    let mut slowest_growth = f64::INFINITY;
    for period in 0..FILLING_PERIODS {
        let end_ms = last.last_ms - period * FILLING_PERIOD_MS;
        slowest_growth =
            slowest_growth.min(timeline.value_at(end_ms)? - timeline.value_at(end_ms - FILLING_PERIOD_MS)?);
    }
    let stretch = timeline.extent().tail(FILLING_PERIODS * FILLING_PERIOD_MS);
    let mean_growth = (last.value - timeline.value_at(stretch.first_ms)?) / FILLING_PERIODS as f64;
    let time_left_ms = |growth: f64| (1.0 - last.value) / growth.max(0.0) * FILLING_PERIOD_MS as f64;
    let left_ms = time_left_ms(slowest_growth);
    // A pause is no recovery while the disk would still be full in twice the time, at its mean pace.
    if time_left_ms(mean_growth) > 2.0 * FULL_WITHIN_MS as f64 {
        return None;
    }
    let confirmed_ms = (left_ms <= FULL_WITHIN_MS as f64).then_some(stretch.first_ms);
    let mut problem = describe(inspection, kind, key, timeline, stretch, confirmed_ms);
    problem.facts.reason = "filling".into();
    problem.facts.target = left_ms.min(FULL_WITHIN_MS as f64) / 1_000.0;
    Some(problem)
}

/// Makes the problems of claims those of the workloads that mount them.
fn assign_volumes(inspection: &Inspection<'_>, problems: &mut [Problem]) -> Result<(), SeriesError> {
    if problems.is_empty() {
        return Ok(());
    }
    let mounts = inspection.reader.read(Measurement::VolumePod, inspection.time, ALL)?;
    let claims: HashSet<&str> = problems.iter().map(|problem| &*problem.facts.part).collect();
    let mounts: Vec<_> = mounts.0.iter().filter(|(key, _)| claims.contains(&*key.detail)).collect();
    let placements = inspection.placements_of(&mounts.iter().map(|(key, _)| key.object.clone()).collect())?;
    for problem in problems {
        let claim: ObjectId = problem.facts.object.clone();
        let users = mounts.iter().filter(|(key, _)| {
            key.detail == claim.name && key.object.namespace == claim.namespace && key.object.cluster == claim.cluster
        });
        for (key, timeline) in users {
            let placement = placements.get(&key.object).cloned().unwrap_or_else(|| inspection.place(key, timeline));
            if problem.facts.object == claim {
                problem.facts.object = placement.workload;
            }
            problem.facts.add_pod(&key.object.name, &placement.node);
        }
    }
    Ok(())
}
