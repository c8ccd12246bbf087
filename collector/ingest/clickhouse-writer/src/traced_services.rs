//! Tells admission which services send spans to any collector, so that a gateway's access log does not count beside them.
//!
//! All tenants are looked up before the first request and then rarely, since an agent may turn to this collector at any time. Those
//! with access logs are looked up often.

use crate::call_pairing::Deadline;
use crate::limits::{ALL_TRACED_SERVICES_INTERVAL, PAIRING_TIMEOUT, TRACED_SERVICES_INTERVAL};
use basics::TenantId;
use model::TimeRange;
use pipeline::Ingest;
use record_store::RecordStore;
use service::Shutdown;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::{Instant, timeout};

/// Looks up the senders of spans of all tenants once. It gives up after `time_max`.
pub fn recall_traced_services(ingest: &Ingest, spans: &RecordStore, time_max: Duration, shutdown: &Shutdown) {
    let deadline = Deadline(Instant::now() + time_max, shutdown);
    for (_, tenant) in ingest.tenants().all() {
        block_in_place(|| look_up(tenant, ingest, spans, ALL_TRACED_SERVICES_INTERVAL, &deadline));
    }
}

/// Looks up the senders of spans until `shutdown`.
pub async fn watch_traced_services(ingest: Arc<Ingest>, spans: Arc<RecordStore>, shutdown: Shutdown) {
    let mut recalled_at = Instant::now();
    while timeout(TRACED_SERVICES_INTERVAL, shutdown.requested()).await.is_err() {
        if recalled_at.elapsed() >= ALL_TRACED_SERVICES_INTERVAL {
            recalled_at = Instant::now();
            recall_traced_services(&ingest, &spans, PAIRING_TIMEOUT, &shutdown);
        }
        for (_, tenant) in ingest.tenants().all().into_iter().filter(|(_, id)| ingest.gateways().has_access_logs(*id)) {
            let deadline = Deadline(Instant::now() + PAIRING_TIMEOUT, &shutdown);
            block_in_place(|| look_up(tenant, &ingest, &spans, TRACED_SERVICES_INTERVAL, &deadline));
        }
    }
}

fn look_up(tenant: TenantId, ingest: &Ingest, spans: &RecordStore, period: Duration, deadline: &Deadline<'_>) {
    let now = ingest.now();
    let range = TimeRange { start: now.saturating_sub(period), end: now };
    // A failed lookup is repeated at the next turn, and the writers report an outage.
    for stream in spans.snapshot(tenant).external_streams(range, deadline).unwrap_or_default() {
        ingest.gateways().note_stored(tenant, &stream, now);
    }
}
