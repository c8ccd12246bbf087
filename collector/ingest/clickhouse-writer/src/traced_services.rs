//! Tells admission which services send spans to any collector, so that a gateway's access log does not count beside them.

use crate::call_pairing::Deadline;
use crate::limits::{PAIRING_TIMEOUT, TRACED_SERVICES_INTERVAL};
use basics::TenantId;
use model::TimeRange;
use pipeline::Ingest;
use record_store::RecordStore;
use service::Shutdown;
use std::sync::Arc;
use tokio::task::block_in_place;
use tokio::time::{Instant, timeout};

/// Looks up the senders of spans until `shutdown`, for the tenants whose access logs count.
pub async fn watch_traced_services(ingest: Arc<Ingest>, spans: Arc<RecordStore>, shutdown: Shutdown) {
    while timeout(TRACED_SERVICES_INTERVAL, shutdown.requested()).await.is_err() {
        for (_, tenant) in ingest.tenants().all().into_iter().filter(|(_, id)| ingest.gateways().has_logged(*id)) {
            block_in_place(|| look_up(tenant, &ingest, &spans, &shutdown));
        }
    }
}

fn look_up(tenant: TenantId, ingest: &Ingest, spans: &RecordStore, shutdown: &Shutdown) {
    let now = ingest.now();
    let range = TimeRange { start: now.saturating_sub(TRACED_SERVICES_INTERVAL), end: now };
    let deadline = Deadline(Instant::now() + PAIRING_TIMEOUT, shutdown);
    // A failed lookup is repeated at the next turn, and the writers report an outage.
    for stream in spans.snapshot(tenant).external_streams(range, &deadline).unwrap_or_default() {
        ingest.gateways().note_stored(tenant, &stream, now);
    }
}
