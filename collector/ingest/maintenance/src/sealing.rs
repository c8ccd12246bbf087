//! Decides when a head is sealed.

use basics::MIB;
use std::time::Duration;

/// A head of records is sealed at this fraction of the memory budget. There are two such stores, and each has a second head while
/// it seals.
const RECORDS_SHARE_OF_BUDGET: u64 = 8;
/// A head of metrics is sealed when its samples take this fraction of the memory budget.
const SAMPLES_SHARE_OF_BUDGET: u64 = 16;
/// A head of at least this fraction of its limit is sealed after [`REST`]: searches scan every record in memory, and a start
/// replays each (docs/design/write-path.md#heads).
const REST_SHARE_OF_HEAD: u64 = 8;
pub(super) const REST: Duration = Duration::from_secs(30);
/// A head is at rest while it grows by less than this fraction of its limit. The process's own log lines do not count as load.
const GROWTH_SHARE_OF_HEAD: u64 = 64;
/// The growth of a head is measured over at least this time. A round looks at it once for each store, microseconds apart.
const RATE_WINDOW: Duration = Duration::from_millis(50);

/// When a head is sealed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SealPolicy {
    /// False: never.
    pub is_on: bool,
    /// The limit for its memory.
    pub head_bytes: u64,
    /// The limit for the time since its first record arrived.
    pub head_age: Duration,
    /// Whether it is sealed early when it has stopped growing.
    pub seals_at_rest: bool,
}

/// The state of a head that is not empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct HeadStats {
    pub(super) memory_bytes: u64,
    pub(super) age: Duration,
    /// The time since it last grew noticeably.
    pub(super) at_rest: Duration,
}

/// What earlier rounds saw of the active head.
#[derive(Debug, Default)]
pub(super) struct HeadHistory {
    first_seen: Option<Duration>,
    /// Its size when it last grew noticeably, and that time.
    grown: Option<(u64, Duration)>,
    /// Its size when the current [`RATE_WINDOW`] began, and that time.
    window: Option<(u64, Duration)>,
    /// Its growth in the window before.
    bytes_per_second: f64,
    /// How soon it is full at that rate; `None` when it did not grow.
    pub(super) full_in: Option<Duration>,
}

impl Default for SealPolicy {
    fn default() -> Self {
        SealPolicy { is_on: true, head_bytes: 88 * MIB, head_age: Duration::from_secs(600), seals_at_rest: true }
    }
}

impl SealPolicy {
    /// The rule for metrics. Scrapes make their head grow slowly and steadily, which must not count as rest.
    pub fn for_metrics(memory_limit_bytes: u64) -> SealPolicy {
        SealPolicy {
            head_bytes: memory_limit_bytes / SAMPLES_SHARE_OF_BUDGET,
            seals_at_rest: false,
            ..SealPolicy::default()
        }
    }

    /// Lowers the limit of a head of records to what the memory budget allows.
    pub fn fit_into(self, memory_limit_bytes: u64) -> SealPolicy {
        SealPolicy { head_bytes: self.head_bytes.min(memory_limit_bytes / RECORDS_SHARE_OF_BUDGET), ..self }
    }

    /// True when the head should be sealed now.
    pub(super) fn is_due(&self, head: &HeadStats, is_holding_back_log: bool) -> bool {
        let is_at_limit = head.memory_bytes >= self.head_bytes || head.age >= self.head_age;
        let is_at_rest = head.memory_bytes >= self.head_bytes / REST_SHARE_OF_HEAD && head.at_rest >= REST;
        self.is_on && (is_at_limit || is_holding_back_log || (self.seals_at_rest && is_at_rest))
    }
}

impl HeadHistory {
    /// Notes the present size of the head.
    pub(super) fn observe(&mut self, memory_bytes: u64, now: Duration, sealing: &SealPolicy) -> HeadStats {
        if let Some((bytes, then)) = self.window.take_if(|(_, then)| now.saturating_sub(*then) >= RATE_WINDOW) {
            self.bytes_per_second = memory_bytes.saturating_sub(bytes) as f64 / now.saturating_sub(then).as_secs_f64();
        }
        self.window.get_or_insert((memory_bytes, now));
        let free_bytes = sealing.head_bytes.checked_sub(memory_bytes);
        self.full_in =
            free_bytes.and_then(|free| Duration::try_from_secs_f64(free as f64 / self.bytes_per_second).ok());
        let first_seen = *self.first_seen.get_or_insert(now);
        self.grown.take_if(|(bytes, _)| memory_bytes.abs_diff(*bytes) >= sealing.head_bytes / GROWTH_SHARE_OF_HEAD);
        let (_, grown_at) = *self.grown.get_or_insert((memory_bytes, now));
        HeadStats { memory_bytes, age: now.saturating_sub(first_seen), at_rest: now.saturating_sub(grown_at) }
    }
}
