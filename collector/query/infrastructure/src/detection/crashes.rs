//! Finds containers that keep restarting, or were killed at their memory limit.
//!
//! A crash-looping pod is in the phase `Running`, and its container may be ready between its crashes. So the restarts decide.

use crate::inspection::Inspection;
use crate::limits::{INSPECTED_MS_MAX, LEAD_MS, MINUTE_MS};
use crate::object::{Key, ObjectId};
use crate::problem::{Certainty, LOOP_RESTARTS, Problem, ProblemKind};
use crate::reader::Readings;
use crate::restarts::{Rise, reason_at, whole};
use crate::timeline::{Stretch, Timeline};
use measurements::Measurement;
use model::SeriesError;
use std::collections::HashSet;

/// A loop has [`LOOP_RESTARTS`] restarts within this time.
const LOOP_MS: i64 = 15 * MINUTE_MS;
/// Restarts that are further apart are separate episodes. The kubelet also forgets its back-off after this time.
const EPISODE_GAP_MS: i64 = 10 * MINUTE_MS;
/// An episode goes on for at least this long after its last restart, so that a single one is notified.
const HOLD_MS_MIN: i64 = 3 * MINUTE_MS;
const OUT_OF_MEMORY: &str = "OOMKilled";
const BACK_OFF: &str = "CrashLoopBackOff";

/// A container that has restarted in the inspected time, or has restarted earlier and is not ready.
struct Suspect<'a> {
    key: &'a Key,
    counts: &'a Timeline,
    rises: Vec<Rise>,
    /// The times in which it was not ready.
    unready: Vec<Stretch>,
}

/// Why containers have ended, and why they wait.
struct Reasons {
    ended: Readings,
    waiting: Readings,
}

pub(super) fn find(inspection: &Inspection<'_>) -> Result<Vec<Problem>, SeriesError> {
    let Inspection { reader, time, .. } = inspection;
    let suspects = find_suspects(inspection)?;
    let pods: HashSet<ObjectId> = suspects.iter().map(|suspect| suspect.key.object.clone()).collect();
    let reasons = Reasons {
        ended: reader.read_of(Measurement::TerminationReason, *time, &pods)?,
        waiting: reader.read_of(Measurement::WaitingReason, *time, &pods)?,
    };
    let placements = inspection.placements_of(&pods)?;
    let succeeded = reader.read_of(Measurement::PodSucceeded, *time, &pods)?;
    let finish_times = inspection.finish_times(&pods)?;
    let mut problems = Vec::new();
    for suspect in &suspects {
        let pod = &suspect.key.object;
        if succeeded.get(pod).is_some_and(|phase| phase.last().value >= 1.0) {
            continue;
        }
        let placement = placements.get(pod).cloned().unwrap_or_else(|| inspection.place(suspect.key, suspect.counts));
        let mut episodes: Vec<&[Rise]> = suspect.rises.chunk_by(are_one_episode).collect();
        if episodes.is_empty() {
            episodes.push(&[]);
        }
        for episode in episodes {
            let Some(mut problem) = describe(inspection, suspect, episode, &reasons) else { continue };
            problem.facts.object = placement.workload.clone();
            problem.facts.add_pod(&pod.name, &placement.node);
            problem.is_ongoing &= !finish_times.contains_key(pod);
            problems.push(problem);
        }
    }
    Ok(problems)
}

fn find_suspects<'i>(inspection: &'i Inspection<'_>) -> Result<Vec<Suspect<'i>>, SeriesError> {
    let reader = &inspection.reader;
    let all = inspection.restarts.0.iter();
    let restarted: Vec<_> = all.filter(|(_, counts)| counts.runs.iter().any(|run| run.value > 0.0)).collect();
    let pods = restarted.iter().map(|(key, _)| key.object.clone()).collect();
    let readiness = reader.read_of(Measurement::ContainerReady, inspection.time, &pods)?;
    let mut suspects = Vec::new();
    for (key, counts) in restarted {
        let unready = match readiness.0.get(key) {
            Some(ready) => ready.stretches(|value| value < 1.0),
            // An init container has no readiness. Its pod is pending until it succeeds.
            None => inspection.pending.get(&key.object).map(Timeline::times_true).unwrap_or_default(),
        };
        let rises = inspection.rises(key, counts);
        if !rises.is_empty() || !unready.is_empty() {
            suspects.push(Suspect { key, counts, rises, unready });
        }
    }
    add_earlier_rises(inspection, &mut suspects)?;
    Ok(suspects)
}

/// Completes the episodes that began before the inspected time, so that their start and their count do not depend on the range.
fn add_earlier_rises(inspection: &Inspection<'_>, suspects: &mut [Suspect<'_>]) -> Result<(), SeriesError> {
    let time = inspection.time;
    let longest = Stretch { first_ms: time.last_ms - INSPECTED_MS_MAX - LEAD_MS, ..time };
    if longest.first_ms >= time.first_ms {
        return Ok(());
    }
    let cut = suspects.iter().filter(|suspect| suspect.may_be_cut(time));
    let pods = cut.map(|suspect| suspect.key.object.clone()).collect();
    let longer = inspection.reader.read_of(Measurement::Restarts, longest, &pods)?;
    for suspect in suspects {
        let Some(counts) = longer.0.get(suspect.key) else { continue };
        let rises = inspection.rises(suspect.key, counts);
        let episodes = rises.chunk_by(are_one_episode);
        let inspected = episodes.filter(|episode| episode.iter().any(|rise| rise.time_ms >= time.first_ms));
        suspect.rises = inspected.flatten().copied().collect();
    }
    Ok(())
}

impl Suspect<'_> {
    /// Whether its first episode may have restarts before this time.
    fn may_be_cut(&self, time: Stretch) -> bool {
        let has_restarted_before = self.counts.runs[0].value > 0.0;
        has_restarted_before && self.rises.first().is_some_and(|rise| rise.time_ms - time.first_ms <= EPISODE_GAP_MS)
    }
}

fn are_one_episode(earlier: &Rise, later: &Rise) -> bool {
    later.time_ms - earlier.time_ms <= EPISODE_GAP_MS
}

/// Describes an episode of restarts. An empty one is that of a container whose restarts came before the inspected time.
fn describe(
    inspection: &Inspection<'_>,
    suspect: &Suspect<'_>,
    episode: &[Rise],
    reasons: &Reasons,
) -> Option<Problem> {
    let Suspect { key, counts, unready, .. } = suspect;
    let reader = &inspection.reader;
    let mut time = match (episode.first(), episode.last()) {
        (Some(first), Some(last)) => Stretch { first_ms: first.time_ms, last_ms: last.time_ms },
        _ => *unready.last()?,
    };
    let last_restart_ms = time.last_ms;
    // After its last restart, the container may have crashed again and be waiting for the next.
    let aftermath = Stretch { first_ms: last_restart_ms, last_ms: last_restart_ms + EPISODE_GAP_MS };
    if let Some(waiting) = unready.iter().rfind(|waiting| waiting.overlaps(aftermath)) {
        time.last_ms = time.last_ms.max(waiting.last_ms);
    }

    let back_offs = reasons.waiting.of_container(key).filter(|(reason, _)| *reason.detail == *BACK_OFF);
    let back_offs: Vec<Stretch> = back_offs.flat_map(|(_, waiting)| waiting.times_true()).collect();
    let found_in_loop_ms = start_of_found_loop(counts, &back_offs, time);
    time.first_ms = found_in_loop_ms.unwrap_or(time.first_ms);
    let is_backing_off = back_offs.iter().any(|waiting| waiting.overlaps(time));
    let total = whole(counts.value_at(time.last_ms).unwrap_or(0.0));
    let reason = match episode.last() {
        Some(rise) => rise.reason(&reasons.ended, key),
        None => reason_at(&reasons.ended, key, last_restart_ms),
    };
    let was_killed = episode.iter().any(|rise| *rise.reason(&reasons.ended, key) == *OUT_OF_MEMORY);
    let is_out_of_memory = was_killed || (is_backing_off && *reason == *OUT_OF_MEMORY);
    let mut restarts: u64 = episode.iter().map(|rise| rise.restarts).sum();
    // A long loop has one restart in five minutes or fewer, and may have begun before the inspected time. An old count with
    // one short back-off is none.
    let has_lasted = episode.is_empty() || found_in_loop_ms.is_some() || time.length_ms() >= HOLD_MS_MIN;
    let is_long_loop = is_backing_off && total >= LOOP_RESTARTS && has_lasted;
    if is_long_loop || episode.is_empty() {
        restarts = total.max(restarts);
    }

    let kind = if is_out_of_memory { ProblemKind::OutOfMemory } else { ProblemKind::CrashLoop };
    let mut problem = Problem::new(kind, &key.object, time, counts.query());
    problem.facts.part = key.container.clone();
    problem.facts.reason = if is_out_of_memory { OUT_OF_MEMORY.into() } else { reason };
    problem.facts.value = restarts as f64;
    let is_confirmed = is_out_of_memory || is_long_loop || is_loop(episode);
    problem.certainty = if is_confirmed { Certainty::Confirmed } else { Certainty::Excused };
    let quiet_ms = reader.heard(&key.object, counts).last_ms - last_restart_ms;
    let is_held = !episode.is_empty() && quiet_ms < hold_ms(episode);
    let is_waiting = time.last_ms + counts.interval_ms > counts.last().last_ms;
    problem.is_ongoing = (is_held || is_waiting) && reader.is_current(&key.object, counts);
    Some(problem)
}

/// When a container was first seen, if it was already in a loop then, and an episode continues that loop.
fn start_of_found_loop(counts: &Timeline, back_offs: &[Stretch], episode: Stretch) -> Option<i64> {
    let first = counts.runs[0];
    let back_off = back_offs.iter().find(|back_off| back_off.first_ms <= first.first_ms + counts.interval_ms)?;
    let is_continued = back_off.first_ms < episode.first_ms && episode.first_ms - back_off.last_ms <= EPISODE_GAP_MS;
    (is_continued && whole(first.value) >= LOOP_RESTARTS).then_some(back_off.first_ms)
}

fn is_loop(episode: &[Rise]) -> bool {
    (0..episode.len()).any(|first| {
        let soon = episode[first..].iter().take_while(|rise| rise.time_ms - episode[first].time_ms <= LOOP_MS);
        soon.map(|rise| rise.restarts).sum::<u64>() >= LOOP_RESTARTS
    })
}

/// The time without a restart after which an episode is over: twice its last pause.
fn hold_ms(episode: &[Rise]) -> i64 {
    let pause_ms = episode.windows(2).next_back().map_or(0, |pair| pair[1].time_ms - pair[0].time_ms);
    (2 * pause_ms).clamp(HOLD_MS_MIN, EPISODE_GAP_MS)
}
