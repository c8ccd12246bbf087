//! Background maintenance of the cache: expires keys, defragments memory, and closes connections whose token was revoked.

pub(crate) mod defragmentation;

use crate::cache::Cache;
use crate::limits::{EVICTED_WORK_INTERVAL, LOGGED_KEY_BYTES_MAX, STANDING_INTERVAL};
use cache_engine::limits::SWEEP_INTERVAL;
use service::{MaintenanceLock, Shutdown};
use std::sync::Arc;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

/// Runs until the process stops.
pub(crate) async fn maintain(cache: Arc<Cache>, shutdown: Shutdown) {
    let mut ticks = interval(SWEEP_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut standing_seen = Instant::now();
    let mut work_reported: Option<Instant> = None;
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            () = shutdown.requested() => return cache.telemetry.tail.end(),
        }
        sweep(&cache).await;
        if let Some(durable) = &cache.durable {
            durable.tick();
        }
        if work_reported.is_none_or(|at| at.elapsed() >= EVICTED_WORK_INTERVAL) && report_evicted_work(&cache) {
            work_reported = Some(Instant::now());
        }
        if standing_seen.elapsed() >= STANDING_INTERVAL {
            standing_seen = Instant::now();
            cache.clients.close_revoked();
            cache.telemetry.tail.close_revoked();
        }
    }
}

/// Keeps the log of durable namespaces short. This waits for long turns of every tenant, so it is a task of its own.
pub(crate) async fn maintain_log(cache: Arc<Cache>, maintenance: MaintenanceLock, shutdown: Shutdown) {
    let Some(durable) = &cache.durable else { return };
    let maintained = async {
        loop {
            sleep(STANDING_INTERVAL).await;
            if let Some(_no_backup) = maintenance.try_hold() {
                durable.maintain(&cache.tenants).await;
            }
        }
    };
    tokio::select! {
        () = maintained => {}
        () = shutdown.requested() => {}
    }
}

/// Warns of evicted keys that may have been jobs or locks, and tells whether there were any.
fn report_evicted_work(cache: &Cache) -> bool {
    let mut is_any = false;
    for tenant in cache.tenants.all() {
        let Some(evicted) = tenant.try_turn().and_then(|mut turn| turn.engine.take_evicted_work()) else { continue };
        is_any = true;
        tracing::warn!(
            tenant = %tenant.name,
            count = evicted.count,
            last_key = %evicted.last_key.get(..LOGGED_KEY_BYTES_MAX).unwrap_or(&evicted.last_key).escape_ascii(),
            "the cache is full and has evicted keys that may be jobs or locks; make them durable, raise cache.memory, or set \
             cache.when_full to refuse"
        );
    }
    is_any
}

/// Removes expired keys in small steps, yielding in between. A tenant whose engine is busy is swept next time.
async fn sweep(cache: &Cache) {
    const STEPS_MAX: usize = 50;
    for tenant in cache.tenants.all() {
        for _ in 0..STEPS_MAX {
            let is_more = tenant.sweep();
            tokio::task::yield_now().await;
            if !is_more {
                break;
            }
        }
    }
}
