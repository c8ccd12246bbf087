//! Tells operators when the house stops taking requests, before it has to, and when it goes on.
//!
//! The rooms below report by answers and figures; somebody has to look at the figures while nobody asks. Decided in
//! [`Watched::look`], said in [`run`].

use basics::MemoryBudget;
use ingest::{LogView, TelemetryLog};
use service::Shutdown;
use std::sync::Arc;
use std::time::Duration;

/// How often the figures are looked at.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Above this share of its limit a thing is called nearly full.
const NEARLY_FULL_PERCENT: u64 = 80;
/// Below this share it is no longer; apart from the other, so that it is not said again and again.
const RELAXED_PERCENT: u64 = 70;

/// What is to be said.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Notice {
    /// Requests are refused from here on.
    LogRefuses { condition: &'static str },
    /// Requests are taken again.
    LogTakes,
    /// The limit of the log is near.
    NearlyFull { used_bytes: u64, limit_bytes: u64 },
    /// Entries turned out to be lost.
    EntriesLost { lost_entries: u64 },
}

/// What has been said so far.
#[derive(Debug, Default)]
pub(crate) struct Watched {
    refuses: Option<&'static str>,
    is_log_near: bool,
    lost_entries: u64,
}

impl Watched {
    /// Compares with what was said before. Decides only; the caller says it.
    pub(crate) fn look(&mut self, log: &LogView) -> Vec<Notice> {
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

/// True when the limit came near since the last look.
fn is_newly_near(is_near: &mut bool, used_bytes: u64, limit_bytes: u64) -> bool {
    let percent_of = |percent: u64| limit_bytes / 100 * percent;
    if !*is_near && used_bytes > percent_of(NEARLY_FULL_PERCENT) {
        *is_near = true;
        return true;
    }
    if *is_near && used_bytes < percent_of(RELAXED_PERCENT) {
        *is_near = false;
    }
    false
}

/// Looks until the process stops: at the log and at the memory budget.
pub(crate) async fn run(log: Arc<TelemetryLog>, budget: MemoryBudget, shutdown: Shutdown) {
    let mut watched = Watched::default();
    let mut is_memory_near = false;
    let mut interval = tokio::time::interval(LOOK_INTERVAL);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = interval.tick() => {}
            () = shutdown.requested() => return,
        }
        watched.look(&log.view()).iter().for_each(say);
        let (used_bytes, limit_bytes) = (budget.used_bytes(), budget.limit_bytes());
        if is_newly_near(&mut is_memory_near, used_bytes, limit_bytes) {
            tracing::warn!(
                used_bytes,
                limit_bytes,
                "the memory budget is nearly full; when it is full, senders are refused with a retry hint"
            );
        }
    }
}

fn say(notice: &Notice) {
    match notice {
        Notice::LogRefuses { condition } => {
            tracing::error!(condition, "requests are refused, because the write-ahead log takes no entries");
        }
        Notice::LogTakes => tracing::info!("requests are taken again"),
        Notice::NearlyFull { used_bytes, limit_bytes } => {
            tracing::warn!(
                used_bytes,
                limit_bytes,
                "the write-ahead log is nearly full; when it is full, senders are refused with a retry hint"
            );
        }
        Notice::EntriesLost { lost_entries } => {
            tracing::error!(lost_entries, "the write-ahead log is damaged, acknowledged entries cannot be read");
        }
    }
}

#[cfg(test)]
mod tests;
