//! A store's position in the write-ahead log: the store releases what it has sealed, and learns when it should seal early.

use crate::entry_map::signal_index;
use crate::error::IngestError;
use crate::limits::{
    PINNED_FOR, PINNED_OVER_SEAL, PINNED_OVER_UNSEALED, SEAL_SHARE_OF_LOG, UNSEALED_METRICS_BYTES_MAX,
};
use crate::telemetry_log::TelemetryLog;
use model::{Signal, Telemetry};
use std::sync::Arc;
use wal::{Position, RefusalReason, WalState};

/// The handle of one store on the log.
#[derive(Clone)]
pub struct LogConsumer {
    log: Arc<TelemetryLog>,
    signal: Telemetry,
}

impl LogConsumer {
    /// The handle of the store of `signal`.
    pub fn new(log: Arc<TelemetryLog>, signal: Telemetry) -> LogConsumer {
        LogConsumer { log, signal }
    }

    /// True until the entries of the previous run are stored again.
    pub fn is_replaying(&self) -> bool {
        self.log.is_replaying()
    }

    /// Says that the store has lost records, so that they are stored if they are sent again.
    pub fn note_loss(&self) {
        match self.signal {
            Telemetry::Logs => self.log.note_delete(Signal::Logs),
            Telemetry::Spans => self.log.note_delete(Signal::Spans),
            Telemetry::Metrics => {}
        }
    }

    /// Says that the store has sealed everything before `up_to`, and trims the log as far as all consumers allow.
    ///
    /// # Errors
    /// When the disk refuses the trim. The position is noted anyway, and the next call trims again.
    pub fn release(&self, up_to: Position) -> Result<(), IngestError> {
        let mut positions = self.log.positions();
        let signal_positions = &mut positions.signals[signal_index(self.signal)];
        signal_positions.sealed = signal_positions.sealed.max(up_to.0);
        signal_positions.pinning_since = None;
        drop(positions);
        Ok(self.log.trim()?)
    }

    /// True when the store should seal now because of the log space that its unsealed entries keep in use. Call it regularly.
    ///
    /// That is the case when they keep a quarter of the log's budget, and when a few of them have kept many sealed entries of
    /// other signals on disk: for a while, or at once if a seal costs far less. A seal costs about as much as writing
    /// `seal_bytes` of records. Counts that were replayed are sealed at once, and so is every store while the disk is full.
    pub fn is_holding_back(&self, seal_bytes: u64) -> bool {
        let wal = &self.log.wal;
        let now = self.log.clock.monotonic();
        let mut positions = self.log.positions();
        let signal_positions = &mut positions.signals[signal_index(self.signal)];
        let Some(oldest) = signal_positions.oldest_unsealed() else { return false };
        // Otherwise a process that keeps crashing would count an ever longer log at each start.
        let has_replayed_counts = signal_positions.oldest_counted().is_some_and(|oldest| oldest < self.log.replay.end);
        let pinned_bytes = wal.bytes_from(Position(oldest));
        let unsealed_bytes = signal_positions.unsealed_bytes();
        let all_unsealed_bytes: u64 = positions.signals.iter().map(|signal| signal.unsealed_bytes()).sum();
        // The oldest segment is shared with older entries, so up to one segment is pinned whatever is sealed.
        let wasted_bytes = pinned_bytes.saturating_sub(all_unsealed_bytes + wal.segment_bytes());
        let since = &mut positions.signals[signal_index(self.signal)].pinning_since;
        *since = (wasted_bytes > unsealed_bytes * PINNED_OVER_UNSEALED).then(|| since.unwrap_or(now));

        let is_cheap = wasted_bytes > seal_bytes.saturating_mul(PINNED_OVER_SEAL).max(wal.segment_bytes());
        let is_pinning = since.is_some_and(|since| is_cheap || now.saturating_sub(since) >= PINNED_FOR);
        // Below two segments a seal would be due again at once.
        let is_large = pinned_bytes >= (wal.stats().limit_bytes / SEAL_SHARE_OF_LOG).max(2 * wal.segment_bytes());
        let is_slow_to_replay = self.signal == Telemetry::Metrics && unsealed_bytes >= UNSEALED_METRICS_BYTES_MAX;
        // Parts are smaller than their entries, and only parts can expire.
        let is_disk_full = wal.stats().state == WalState::Refusing { reason: RefusalReason::DiskFull };
        let frees_disk = is_disk_full && pinned_bytes >= 2 * wal.segment_bytes();
        is_pinning || is_large || frees_disk || is_slow_to_replay || has_replayed_counts
    }
}
