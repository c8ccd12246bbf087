//! Tells which processes replaced which.
//!
//! Many SDKs make a new `service.instance.id` at each start and send no uptime. A restart then shows only as one process whose
//! metrics end, and another whose metrics begin.

use crate::limits::{LOOKBACK_MS, MINUTE_MS, SECOND_MS};

/// The export interval of SDKs, which is assumed for a process with a single sample.
const USUAL_INTERVAL_MS: i64 = MINUTE_MS;
/// How long after the end of a process its successor may begin. Kubernetes waits up to five minutes.
const PAUSE_MS_MAX: i64 = 10 * MINUTE_MS;

/// The time in which a process ran.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Life {
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
    /// Its next sample is overdue.
    pub(crate) is_over: bool,
}

/// What is known about where some processes ran.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// They share a pod or a host.
    Same,
    /// Only a process that ran alone can have a successor.
    Unknown,
}

impl Life {
    /// Takes the times of a process' samples, in order and without repeats. `None` if there are none.
    pub(crate) fn new(times_ms: &[i64], now_ms: i64) -> Option<Life> {
        let first_ms = *times_ms.first()?;
        let last_ms = *times_ms.last()?;
        // The last gap is left out if there are others: a process that exits sends once more, early.
        let regular = if times_ms.len() > 2 { &times_ms[..times_ms.len() - 1] } else { times_ms };
        let interval_ms = regular.windows(2).map(|pair| pair[1] - pair[0]).min().unwrap_or(USUAL_INTERVAL_MS);
        let tolerance_ms = (interval_ms * 3 / 2 + 10 * SECOND_MS).min(LOOKBACK_MS);
        Some(Life { first_ms, last_ms, is_over: now_ms - last_ms > tolerance_ms })
    }
}

/// Puts each process behind the one that ended last before it. Takes and returns the indexes of the processes.
pub(crate) fn chain(mut lives: Vec<(usize, Life)>, step_ms: i64, place: Place) -> Vec<Vec<usize>> {
    lives.sort_by_key(|(_, life)| life.first_ms);
    let mut chains: Vec<(Vec<usize>, Life)> = Vec::new();
    for (index, life) in lives {
        let near: Vec<_> = chains
            .iter_mut()
            .filter(|(_, newest)| !newest.is_over || newest.last_ms > life.first_ms - PAUSE_MS_MAX - step_ms)
            .collect();
        let may_follow = place == Place::Same || near.len() == 1;
        let ended = near.into_iter().filter(|(_, newest)| newest.is_over && newest.last_ms < life.first_ms);
        match ended.max_by_key(|(_, newest)| newest.last_ms) {
            Some((members, newest)) if may_follow => {
                members.push(index);
                *newest = life;
            }
            _ => chains.push((vec![index], life)),
        }
    }
    chains.into_iter().map(|(members, _)| members).collect()
}
