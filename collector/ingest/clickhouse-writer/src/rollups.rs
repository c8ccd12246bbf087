//! Keeps the rollups up to date, and upgrades the tables first if they need it.
//!
//! The live collector with the lowest id does the work. That needs no lease, because two builders do no harm.

use crate::limits::{ROLLUP_INTERVAL, ROLLUP_READ_TIMEOUT};
use crate::presence::Presence;
use basics::{Timestamp, error_chain};
use clickhouse_store::{RollupBuilder, RollupSweeper, migrate};
use model::Signal;
use record_store::FetchWatch;
use service::{Shutdown, timers};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::Instant;

struct UntilShutdown<'a>(&'a Shutdown);

/// Runs until `shutdown`. `records_min` is that of [`RollupBuilder::new`].
pub async fn build_rollups(presence: Presence, records_min: u64, shutdown: Shutdown) {
    let mut builder = RollupBuilder::new(presence.store.clone(), records_min);
    let mut sweeper = RollupSweeper::default();
    let started = Instant::now();
    let work = async {
        loop {
            basics::ignore_error(migrate(&presence.client).await, "the next round tries again");
            let next_round = Instant::now() + timers::scaled(ROLLUP_INTERVAL);
            if is_builder(&presence) {
                block_in_place(|| run_round(&mut builder, &presence, &shutdown));
                basics::ignore_error(
                    sweeper.sweep(&presence.client, started.elapsed()).await,
                    "the next sweep finds the same rows",
                );
            }
            tokio::time::sleep_until(next_round).await;
        }
    };
    tokio::select! {
        () = shutdown.requested() => {}
        () = work => {}
    }
}

fn is_builder(presence: &Presence) -> bool {
    let known = presence.known.lock();
    let live = known.iter().filter(|other| other.complete_until != Timestamp::MAX && !presence.is_overdue(other));
    live.map(|other| other.collector).min() == Some(presence.collector)
}

/// Visits all tenants, and then those with a backlog for one more interval.
fn run_round(builder: &mut RollupBuilder, presence: &Presence, shutdown: &Shutdown) {
    let tenants = presence.ingest.tenants().all();
    let mut waiting =
        Vec::from_iter(tenants.iter().flat_map(|(name, id)| Signal::ALL.map(|signal| (name, *id, signal))));
    let mut deadline = None;
    while !waiting.is_empty() && deadline.is_none_or(|deadline| Instant::now() < deadline) {
        for (tenant, id, signal) in std::mem::take(&mut waiting) {
            match builder.advance(signal, id, &UntilShutdown(shutdown)) {
                _ if shutdown.is_requested() => return,
                Ok(0) => {}
                Ok(_) => waiting.push((tenant, id, signal)),
                Err(error) => {
                    presence.rollup_failures.fetch_add(1, Relaxed);
                    let signal = signal.name();
                    let error = error_chain(&error);
                    tracing::warn!(%tenant, signal, error, "cannot update the rollups; queries are slower until that succeeds");
                }
            }
        }
        deadline.get_or_insert(Instant::now() + ROLLUP_INTERVAL);
    }
}

impl FetchWatch for UntilShutdown<'_> {
    fn time_left(&self) -> Option<Duration> {
        if self.0.is_requested() { None } else { Some(ROLLUP_READ_TIMEOUT) }
    }
}
