//! Decides from how far a collector has been followed whether answers lack some of its data. No I/O, and no clock.

use super::limits::{LAG_MAX, SILENT_AFTER};
use basics::Timestamp;
use engine::Missing;
use std::sync::Arc;
use std::time::Duration;

/// What this process knows of another collector.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PeerState {
    /// It runs, and its replica is current.
    Live,
    /// It has stopped, and all its data is in the bucket.
    Stopped,
    /// It publishes nothing, and has not stopped cleanly.
    Silent,
    /// Its replica has not caught up, or the bucket cannot be read.
    Behind,
    /// Its replica is current, but some earlier data is not in the bucket or cannot be read.
    Incomplete,
}

/// One collector as the follower sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// Its name in the bucket.
    pub name: Arc<str>,
    /// Its state.
    pub state: PeerState,
    /// When it wrote the newest log object that was read, by its own clock.
    pub heard_at: Option<Timestamp>,
    /// How long ago its replica was last at the end of its log.
    pub lag: Duration,
    /// What answers lack of it.
    pub missing: Option<Missing>,
    /// Why its replica is behind or incomplete, if that is known. It may name objects of the bucket.
    pub problem: Option<String>,
}

/// How far one collector has been followed. Durations are readings of the monotonic clock.
#[derive(Debug, Clone, Default)]
pub(super) struct Progress {
    /// When its folder was found.
    pub(super) found_at: Duration,
    /// Its folder has no log, so it is not a collector yet, or no longer.
    pub(super) is_absent: bool,
    pub(super) newest: Option<Heartbeat>,
    /// When the last request began that found no further log object. `None` while the replica is being built.
    pub(super) current_at: Option<Duration>,
    /// Why the last attempt failed.
    pub(super) failure: Option<String>,
    pub(super) gap: Option<Gap>,
    /// The time from which samples are missing.
    pub(super) lacks_samples_since: Option<Timestamp>,
    /// It is reading its unsealed samples back after a crash. They may be of any age.
    pub(super) awaits_replay: bool,
    /// Its older parts are still being uploaded.
    pub(super) is_partial: bool,
}

/// The newest log object that was read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Heartbeat {
    pub(super) written_at: Timestamp,
    pub(super) read_at: Duration,
    /// Its age when it was read.
    pub(super) age: Duration,
    pub(super) is_complete: bool,
    pub(super) is_last: bool,
}

/// Log objects or entries that were skipped.
#[derive(Debug, Clone)]
pub(super) struct Gap {
    /// The last of those objects. The gap ends when a state no longer needs it.
    pub(super) last_number: u64,
    /// The time of the object before the first of them.
    pub(super) since: Option<Timestamp>,
    pub(super) reason: String,
}

impl PeerState {
    /// All of them.
    pub const ALL: [PeerState; 5] =
        [PeerState::Live, PeerState::Stopped, PeerState::Silent, PeerState::Behind, PeerState::Incomplete];

    /// Its name in the API and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            PeerState::Live => "live",
            PeerState::Stopped => "stopped",
            PeerState::Silent => "silent",
            PeerState::Behind => "behind",
            PeerState::Incomplete => "incomplete",
        }
    }
}

impl Progress {
    /// True when the replica was at the end of the log a moment ago.
    pub(super) fn is_current(&self, now: Duration) -> bool {
        self.current_at.is_some_and(|current_at| now.saturating_sub(current_at) < LAG_MAX)
    }

    /// The age of the newest log object.
    pub(super) fn silence(&self, now: Duration) -> Duration {
        self.newest
            .map_or(Duration::MAX, |heartbeat| heartbeat.age.saturating_add(now.saturating_sub(heartbeat.read_at)))
    }

    /// True when no further log object is expected soon.
    pub(super) fn has_ended(&self, now: Duration) -> bool {
        self.newest.is_some_and(|heartbeat| heartbeat.is_last) || self.silence(now) >= SILENT_AFTER
    }

    /// Notes that something of log object `number` was skipped.
    pub(super) fn skip(&mut self, number: u64, reason: String) {
        let since = self.gap.take().map_or(self.newest.map(|heartbeat| heartbeat.written_at), |gap| gap.since);
        self.gap = Some(Gap { last_number: number, since, reason });
    }

    pub(super) fn status(&self, name: &Arc<str>, now: Duration) -> PeerStatus {
        let heard_at = self.newest.map(|heartbeat| heartbeat.written_at);
        let is_behind = self.failure.is_some() || !self.is_current(now);
        let (has_ended, is_complete) =
            (self.has_ended(now), self.newest.is_some_and(|heartbeat| heartbeat.is_complete));
        // Each lack is the time from which data is missing; `None` is before all times.
        let at_end = (is_behind || (has_ended && !is_complete)).then_some(heard_at);
        let gap = self.gap.as_ref().map(|gap| gap.since);
        let of_any_age = (self.is_partial || self.awaits_replay).then_some(None);
        let earlier = [gap, self.lacks_samples_since.map(Some), of_any_age].into_iter().flatten();
        let is_last = self.newest.is_some_and(|heartbeat| heartbeat.is_last);
        let state = if is_behind {
            PeerState::Behind
        } else if has_ended && !(is_last && is_complete) {
            PeerState::Silent
        } else if earlier.clone().next().is_some() {
            PeerState::Incomplete
        } else if has_ended {
            PeerState::Stopped
        } else {
            PeerState::Live
        };
        let problems = [
            self.failure.as_deref(),
            self.gap.as_ref().map(|gap| gap.reason.as_str()),
            self.lacks_samples_since.map(|_| "some recent samples are missing until they are written to parts"),
            self.awaits_replay.then_some("it is replaying its recent samples after a restart"),
            self.is_partial.then_some("its older parts are still being uploaded"),
        ];
        PeerStatus {
            name: name.clone(),
            state,
            heard_at,
            lag: now.saturating_sub(self.current_at.unwrap_or(self.found_at)),
            missing: earlier.chain(at_end).min().map(|since| Missing { collector: Some(name.clone()), since }),
            problem: problems.into_iter().flatten().next().map(str::to_owned),
        }
    }
}

#[cfg(test)]
mod tests;
