//! Counts spans and log records as series. The counts are sealed with the metrics, so those hold the log for them too.

use super::Origin;
use crate::store_queue::Pending;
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

    pub(super) fn count(&self, pending: &Pending, origin: Origin, batch: &DecodedRecords) {
        let tenant = pending.tenant;
        let arrival = Arrival { tenant, received: pending.received_at, is_replayed: origin == Origin::Replay };
        let count = if pending.signal == Telemetry::Spans { LiveSeries::count_spans } else { LiveSeries::count_logs };
        self.fleet.advance(pending.position, || {
            count(&self.fleet, arrival, batch, &mut |write| self.history.write(tenant, |sink| write(sink)));
        });
    }
}
