//! Applies the deletes of all collectors to the totals in this one's memory, which it would otherwise write again every 15 seconds.

use crate::limits::REFRESH_INTERVAL;
use crate::presence::Presence;
use clickhouse_store::{ClickHouseError, CommittedDelete};
use live_series::LiveSeries;
use live_series::limits::FORGET_AFTER;
use metric_store::ExternalSeriesStore;
use std::collections::HashSet;
use tokio::task::block_in_place;

/// A sample is written within this time, or its collector is overdue and no delete is accepted. It equals `OVERDUE`.
const WRITTEN_WITHIN_MS: i64 = 10_000;

/// Runs until it is dropped. A replay restores deleted totals, so each start applies the recent deletes again.
pub async fn apply_series_deletes(presence: &Presence, fleet: &LiveSeries) {
    let mut applied = HashSet::new();
    loop {
        tokio::time::sleep(REFRESH_INTERVAL).await;
        // A delete ends only the totals whose last data is within its range, and a total is evicted after
        // `FORGET_AFTER` without data. So older deletes cannot match any. The factor of two is a margin.
        let oldest_ms = presence.ingest.now().saturating_sub(2 * FORGET_AFTER).0 / 1_000_000;
        let is_recent = |delete: &CommittedDelete| delete.range_ms.end > oldest_ms;
        applied.retain(is_recent);
        for delete in presence.store.series_deletes().into_iter().filter(is_recent) {
            // A delete waits for the end of the replay, which could restore its totals again. After a failure it is
            // retried in the next pass.
            if !presence.ingest.is_replaying()
                && !applied.contains(&delete)
                && apply(&delete, presence, fleet).await.is_ok()
            {
                applied.insert(delete);
            }
        }
    }
}

async fn apply(delete: &CommittedDelete, presence: &Presence, fleet: &LiveSeries) -> Result<(), ClickHouseError> {
    let is_deleted = presence.store.deleted_series(delete).await?;
    let tenant = delete.tenant;
    let ended = block_in_place(|| fleet.forget_own(tenant, &delete.range_ms, &is_deleted, presence.ingest.now()));
    if ended.is_empty() {
        return Ok(());
    }
    // This collector may have written these totals again before it learned of the delete, and the original delete does
    // not hide those samples. A second delete covers them. The time of a total can be two milliseconds ahead of the
    // clock.
    let first_ms = delete.range_ms.start.max(delete.written_before_ms - WRITTEN_WITHIN_MS);
    let last_ms = presence.ingest.now().0 / 1_000_000 + 2;
    // A delete hides only committed samples, so the last ones must reach ClickHouse first.
    presence.catch_up().await;
    if let Err(error) = block_in_place(|| presence.store.series(tenant).delete(&ended, first_ms, last_ms)) {
        tracing::warn!(%tenant, error = error.to_string(), "deleted series may still have their last sample; repeat the delete");
    }
    Ok(())
}
