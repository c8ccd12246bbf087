//! Counts spans and log records as series. The counts are sealed with the metrics, so those hold the log for them too.

use super::Origin;
use crate::store_queue::PendingRequest;
use basics::TenantId;
use live_series::{Arrival, LiveSeries};
use metric_store::MetricStore;
use model::{DecodedRecords, Telemetry};
use std::sync::Arc;

/// The stores that the counts go to.
pub(super) struct RecordCounter {
    pub(super) fleet: Arc<LiveSeries>,
    pub(super) history: Arc<MetricStore>,
}

impl RecordCounter {
    /// Whether an entry has counts that are not sealed. The process's own log lines have none: each seal would cause another.
    pub(super) fn wants(&self, tenant: TenantId, signal: Telemetry, position: u64) -> bool {
        let is_counted = signal == Telemetry::Spans || (signal == Telemetry::Logs && tenant != TenantId::SELF);
        is_counted && position >= self.history.sealed()
    }

    /// Prepares for the entry at a position in a replay. If a database has its samples already, they are dropped.
    pub(super) fn reach(&self, position: u64) {
        let Some(stored) = self.history.stored_at_start() else { return };
        // Recording the totals also takes late counts out of them. The earlier run has done so here, and it must not happen again.
        if let Some((at, time)) = stored.totals
            && (self.history.sealed()..=position).contains(&at)
            && self.fleet.last_totals().is_none()
        {
            self.history.set_muted(true);
            self.fleet.record_own(time, |tenant, write| self.history.write(tenant, |sink| write(sink)));
        }
        self.history.set_muted(position < stored.position);
    }

    pub(super) fn count(&self, pending: &PendingRequest, origin: Origin, batch: &DecodedRecords) {
        let tenant = pending.tenant;
        let arrival = Arrival { tenant, received: pending.received_at, is_replayed: origin == Origin::Replay };
        let count = if pending.signal == Telemetry::Spans { LiveSeries::count_spans } else { LiveSeries::count_logs };
        self.fleet.advance(pending.position, || {
            count(&self.fleet, arrival, batch, &mut |write| self.history.write(tenant, |sink| write(sink)));
        });
    }
}
