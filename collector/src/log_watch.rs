//! Logs when the collector is close to refusing requests, when it refuses them, and when it recovers.
//!
//! The crates below only return errors and keep statistics, so this task polls the statistics. [`LogWatch::poll`]
//! decides what to report, and [`run`] logs it.

use basics::MemoryBudget;
use pipeline::{LogView, TelemetryLog};
use service::Shutdown;
use std::sync::Arc;
use std::time::Duration;

/// How often the statistics are polled.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A resource is nearly full above this share of its limit.
const NEARLY_FULL_PERCENT: u64 = 80;
/// It stops being nearly full below this share. The gap keeps the warning from repeating.
const RELAXED_PERCENT: u64 = 70;

/// A change to report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Notice {
    /// Requests are refused from here on.
    LogRefuses { condition: &'static str },
    /// Requests are accepted again.
    LogTakes,
    /// The limit of the log is near.
    NearlyFull { used_bytes: u64, limit_bytes: u64 },
    /// Entries turned out to be lost.
    EntriesLost { lost_entries: u64 },
}

/// What has been reported so far.
#[derive(Debug, Default)]
pub(crate) struct LogWatch {
    refuses: Option<&'static str>,
    is_log_near: bool,
    lost_entries: u64,
}

impl LogWatch {
    /// Returns the changes since the last report. Decides only; the caller logs them.
    pub(crate) fn poll(&mut self, log: &LogView) -> Vec<Notice> {
        let mut notices = Vec::new();
        let refuses = (!log.is_ok()).then_some(log.condition);
        if refuses != self.refuses {
            notices.push(refuses.map_or(Notice::LogTakes, |condition| Notice::LogRefuses { condition }));
            self.refuses = refuses;
        }
        if log.lost_entries > self.lost_entries {
            self.lost_entries = log.lost_entries;
            notices.push(Notice::EntriesLost { lost_entries: log.lost_entries });
        }
        if is_newly_near(&mut self.is_log_near, log.used_bytes, log.limit_bytes) {
            notices.push(Notice::NearlyFull { used_bytes: log.used_bytes, limit_bytes: log.limit_bytes });
        }
        notices
    }
}

/// True when usage has come near the limit since the last poll.
fn is_newly_near(is_near: &mut bool, used_bytes: u64, limit_bytes: u64) -> bool {
    if !*is_near && used_bytes > limit_bytes / 100 * NEARLY_FULL_PERCENT {
        *is_near = true;
        return true;
    }
    if *is_near && used_bytes < limit_bytes / 100 * RELAXED_PERCENT {
        *is_near = false;
    }
    false
}

/// Polls the log and the memory budget until the process stops.
pub(crate) async fn run(log: Arc<TelemetryLog>, budget: MemoryBudget, shutdown: Shutdown) {
    let mut watch = LogWatch::default();
    let mut is_memory_near = false;
    let mut interval = tokio::time::interval(POLL_INTERVAL);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = interval.tick() => {}
            () = shutdown.requested() => return,
        }
        for notice in watch.poll(&log.view()) {
            log_notice(&notice);
        }
        let used_bytes = budget.used_bytes();
        let limit_bytes = budget.limit_bytes();
        if is_newly_near(&mut is_memory_near, used_bytes, limit_bytes) {
            tracing::warn!(
                used_bytes,
                limit_bytes,
                "the memory budget is nearly full; once it is full, requests will be refused with a retryable error"
            );
        }
    }
}

fn log_notice(notice: &Notice) {
    match notice {
        Notice::LogRefuses { condition } => {
            tracing::error!(condition, "refusing requests because the write-ahead log is not accepting writes");
        }
        Notice::LogTakes => tracing::info!("accepting requests again"),
        Notice::NearlyFull { used_bytes, limit_bytes } => {
            tracing::warn!(
                used_bytes,
                limit_bytes,
                "the write-ahead log is nearly full; once it is full, requests will be refused with a retryable error"
            );
        }
        Notice::EntriesLost { lost_entries } => {
            tracing::error!(lost_entries, "the write-ahead log is damaged, acknowledged entries cannot be read");
        }
    }
}

#[cfg(test)]
mod tests;
