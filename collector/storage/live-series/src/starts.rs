//! Tells a restart of a cumulative counter or histogram by its start time.
//!
//! A sender that follows the specification keeps the start until it restarts. Some senders instead move it along with
//! each point and still send totals; taken at their word, each of their points would count in full. The two are told
//! apart by what their starts have done so far. The points of a second process never come here (`table/writers.rs`).
//!
//! Start at [`StartWatch::evaluate`].

use crate::limits::{FRESH, START_JITTER_MS};

/// The start and the time of a point, in milliseconds. A start of 0 is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Interval {
    pub(crate) start_ms: i64,
    pub(crate) time_ms: i64,
}

/// What the starts of a series have done so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum StartWatch {
    /// There was one point.
    #[default]
    Unknown,
    /// Two points had the same start.
    Steady,
    /// It was steady, and its last point showed a restart. The new process may be a sender that moves its start.
    Restarted,
    /// Each point had another start.
    Moving,
    /// The same, but the last start was a restart if the next point repeats it. The restart is placed `delay_ms` later,
    /// so that it follows the point before.
    Suspected { delay_ms: u8 },
}

impl StartWatch {
    /// Learns from a point that follows `before`. Returns the time of a restart, which is after the last point of the
    /// previous run. `has_fallen` says that a count is lower than before.
    pub(crate) fn evaluate(&mut self, before: Interval, point: Interval, has_fallen: bool) -> Option<i64> {
        if point.start_ms == 0 || point.time_ms == before.time_ms {
            return None;
        }
        let follows = before.start_ms != 0 && point.start_ms >= before.time_ms;
        let moved_ms = point.start_ms - before.start_ms;
        if moved_ms == 0 {
            let StartWatch::Suspected { delay_ms } = std::mem::replace(self, StartWatch::Steady) else { return None };
            // A start at the time of its first point says that the true one is unknown.
            return Some(point.start_ms + i64::from(delay_ms)).filter(|restart_ms| *restart_ms < before.time_ms);
        }
        // A new process may have started before the old one sent its last point, but not long before.
        let restart_ms = if moved_ms > 0 { Some(point.start_ms.max(before.time_ms + 1)) } else { None };
        let overlaps = u128::from(before.time_ms.abs_diff(point.start_ms)) <= FRESH.as_millis();
        let is_restart = match self {
            _ if has_fallen => true,
            StartWatch::Steady => follows || (overlaps && moved_ms > START_JITTER_MS),
            // A moving start is the time of the previous point or of its own.
            StartWatch::Unknown | StartWatch::Restarted => {
                follows
                    && (before.time_ms + START_JITTER_MS + 1..point.time_ms - START_JITTER_MS).contains(&point.start_ms)
            }
            StartWatch::Moving | StartWatch::Suspected { .. } => false,
        };
        *self = match *self {
            StartWatch::Steady | StartWatch::Restarted if is_restart => StartWatch::Restarted,
            StartWatch::Steady => StartWatch::Steady,
            _ if restart_ms.is_some() && follows && !is_restart => {
                StartWatch::Suspected { delay_ms: u8::from(point.start_ms == before.time_ms) }
            }
            _ => StartWatch::Moving,
        };
        if is_restart { restart_ms } else { None }
    }
}

#[cfg(test)]
mod tests;
