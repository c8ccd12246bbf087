//! Tells a restart of a cumulative histogram by its start time.
//!
//! A sender that follows the specification keeps the start until it restarts. Some senders instead move it along with
//! each point and still send totals; taken at their word, each of their points would count in full. The two are told
//! apart by what their starts have done so far.
//!
//! Start at [`StartWatch::judge`].

use crate::limits::START_JITTER_MS;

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
    /// Each point had another start. The last one was a restart at this time if the next point repeats its start.
    Moving { suspected_ms: Option<i64> },
}

impl StartWatch {
    /// Learns from a point that follows `before`. Returns the time of a restart, which is after the last point of the
    /// previous run. `has_fallen` says that a count is lower than before.
    pub(crate) fn judge(&mut self, before: Interval, point: Interval, has_fallen: bool) -> Option<i64> {
        if point.start_ms == 0 || point.time_ms == before.time_ms {
            return None;
        }
        if point.start_ms == before.start_ms {
            return match std::mem::replace(self, StartWatch::Steady) {
                StartWatch::Moving { suspected_ms } => suspected_ms,
                StartWatch::Unknown | StartWatch::Steady => None,
            };
        }
        // A new process may have started before the old one sent its last point.
        let restart_ms = Some(point.start_ms.max(before.time_ms + 1)).filter(|_| point.start_ms > before.start_ms);
        let follows = before.start_ms != 0 && point.start_ms >= before.time_ms;
        let is_restart = match self {
            _ if has_fallen => true,
            StartWatch::Steady => follows || point.start_ms > before.start_ms + START_JITTER_MS,
            // A moving start is the time of the previous point or of its own.
            StartWatch::Unknown => {
                follows
                    && (before.time_ms + START_JITTER_MS + 1..point.time_ms - START_JITTER_MS).contains(&point.start_ms)
            }
            StartWatch::Moving { .. } => false,
        };
        if *self != StartWatch::Steady {
            *self = StartWatch::Moving { suspected_ms: restart_ms.filter(|_| follows && !is_restart) };
        }
        restart_ms.filter(|_| is_restart)
    }
}
