//! Pairs the calls whose two spans went to different collectors, for the metrics that are counted from spans.
//!
//! Each collector looks up in ClickHouse what its own waiting calls lack, and appends that to its write-ahead log. A call that
//! no lookup completes in time counts as if the other side sent no spans. See docs/design/clickhouse-and-bucket.md#pairing-calls.

use crate::limits::{PAIRING_INTERVAL, PAIRING_TASKS, PAIRING_TIMEOUT};
use crate::presence::Presence;
use crate::sample_writer::MetricSources;
use basics::TenantId;
use parking_lot::Mutex;
use record_store::FetchWatch;
use service::{Shutdown, Tasks};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::block_in_place;
use tokio::time::{Instant, timeout_at};

/// When the next lookups of each tenant may begin. Any task takes any tenant, so a slow one holds up only one task.
type Turns = Arc<Mutex<HashMap<TenantId, Instant>>>;

/// Ends the lookups of a tenant.
pub(crate) struct Deadline<'a>(pub(crate) Instant, pub(crate) &'a Shutdown);

/// Starts the lookups, which run until `shutdown`.
pub fn start_call_pairing(tasks: &Tasks, presence: &Presence, sources: &MetricSources, shutdown: &Shutdown) {
    let turns = Turns::default();
    for _ in 0..PAIRING_TASKS {
        tasks.spawn("clickhouse call pairing", run(turns.clone(), presence.clone(), sources.clone(), shutdown.clone()));
    }
}

async fn run(turns: Turns, presence: Presence, sources: MetricSources, shutdown: Shutdown) {
    let mut next = Instant::now();
    while timeout_at(next, shutdown.requested()).await.is_err() {
        next = Instant::now() + PAIRING_INTERVAL;
        // The log still has entries to replay, among them the spans that earlier lookups have fetched.
        if sources.ingest.is_replaying() {
            continue;
        }
        for (_, tenant) in sources.ingest.tenants().all().into_iter().filter(|(_, id)| take_turn(&turns, *id)) {
            block_in_place(|| look_up(tenant, &presence, &sources, &shutdown));
            turns.lock().insert(tenant, next);
        }
    }
}

fn take_turn(turns: &Turns, tenant: TenantId) -> bool {
    let now = Instant::now();
    let mut turns = turns.lock();
    let is_due = turns.get(&tenant).is_none_or(|due| *due <= now);
    if is_due {
        // This keeps the other tasks away for as long as the lookups may take. The caller sets the real time
        // afterwards.
        turns.insert(tenant, now + PAIRING_TIMEOUT);
    }
    is_due
}

fn look_up(tenant: TenantId, presence: &Presence, sources: &MetricSources, shutdown: &Shutdown) {
    let MetricSources { ingest, fleet, collector, .. } = sources;
    let lookups = fleet.span_lookups(tenant, ingest.now());
    if !lookups.is_empty() {
        Handle::current().block_on(presence.refresh_if_old());
    }
    let deadline = Deadline(Instant::now() + PAIRING_TIMEOUT, shutdown);
    // The fetched spans are counted by way of the write-ahead log. Otherwise a replay would reach lower totals, which
    // `rate` would read as a counter reset.
    for lookup in lookups {
        presence.store.find_remote_spans(tenant, *collector, &lookup, &deadline, &mut |spans| {
            if let Some(sides) = fleet.needed_sides(tenant, spans) {
                ingest.append_remote_sides(tenant, sides);
            }
        });
        if Instant::now() >= deadline.0 {
            tracing::warn!(%tenant, calls = lookup.keys.len(), "a lookup in ClickHouse timed out; service graph metrics may lack calls");
            return;
        }
    }
}

impl FetchWatch for Deadline<'_> {
    fn time_left(&self) -> Option<Duration> {
        if self.1.is_requested() { None } else { self.0.checked_duration_since(Instant::now()) }
    }
}
