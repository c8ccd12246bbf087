//! Decides from the resident memory when freed pages are returned. The caller measures, collects and waits.

use basics::MIB;
use std::ffi::c_long;
use std::time::Duration;

/// How often the resident memory is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How often it is checked while it is above the budget, or grows near its peak. A thread allocates some 10 MiB in that time.
const PURGE_INTERVAL: Duration = Duration::from_millis(10);
/// A process is large from this resident memory on.
const LARGE_BYTES: u64 = 160 * MIB;
/// For how many milliseconds a large process keeps a freed page.
const LARGE_DELAY_MS: c_long = 5_000;
/// A large process collects at least this often. mimalloc returns expired pages only when it frees others, so not at rest.
const COLLECT_INTERVAL: Duration = Duration::from_secs(10);
/// Free pages are returned when the resident memory exceeds what was needed so far by this fraction.
const SLACK_SHARE: u64 = 64;

/// The limits, and what earlier checks saw.
#[derive(Debug)]
pub(super) struct PurgeRule {
    budget_bytes: u64,
    /// The delay that the process started with. An operator may have set 0 for "at once" or -1 for "never".
    usual_delay_ms: c_long,
    /// The most that was resident without free pages.
    needed_bytes: u64,
    /// What was resident at the last check.
    last_bytes: u64,
    /// The pauses since the last collection.
    uncollected: Duration,
}

/// What to do after one check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PurgeStep {
    /// For how long freed pages are kept from now on.
    pub(super) delay_ms: c_long,
    /// All free pages are to be returned now.
    pub(super) collects: bool,
    /// The time until the next check.
    pub(super) pause: Duration,
}

impl PurgeRule {
    pub(super) fn new(budget_bytes: u64, usual_delay_ms: c_long) -> PurgeRule {
        let uncollected = Duration::ZERO;
        PurgeRule { budget_bytes, usual_delay_ms, needed_bytes: LARGE_BYTES, last_bytes: 0, uncollected }
    }

    pub(super) fn decide(&mut self, resident_bytes: u64) -> PurgeStep {
        let is_large = resident_bytes > LARGE_BYTES;
        let is_above = resident_bytes > self.budget_bytes;
        // From half on, because a burst between two checks can take the other half.
        let delay_ms = if resident_bytes > self.budget_bytes / 2 {
            0
        } else if is_large && self.usual_delay_ms > 0 {
            self.usual_delay_ms.max(LARGE_DELAY_MS)
        } else {
            self.usual_delay_ms
        };
        let is_new_peak = resident_bytes > self.needed_bytes + self.needed_bytes / SLACK_SHARE;
        let collects = is_above || is_new_peak || (is_large && self.uncollected >= COLLECT_INTERVAL);
        let has_grown = resident_bytes > std::mem::replace(&mut self.last_bytes, resident_bytes);
        let is_near_peak = has_grown && resident_bytes > self.needed_bytes / 8 * 7;
        let pause = if is_above || is_near_peak { PURGE_INTERVAL } else { CHECK_INTERVAL };
        self.uncollected = if collects { pause } else { self.uncollected.saturating_add(pause) };
        PurgeStep { delay_ms, collects, pause }
    }

    /// Notes what is still resident after a collection.
    pub(super) fn note_collected(&mut self, resident_bytes: u64) {
        self.needed_bytes = self.needed_bytes.max(resident_bytes);
    }
}

#[cfg(test)]
mod tests;
