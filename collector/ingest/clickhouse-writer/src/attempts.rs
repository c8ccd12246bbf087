//! What the writers of all signals share: their statistics, and how they retry.

use crate::error::WriterError;
use crate::limits::{LOG_INTERVAL, RETRY_PAUSE};
use basics::{Timestamp, error_chain};
use clickhouse_store::{Client, Commit, check_shards, prepare};
use model::Telemetry;
use service::{Backoff, Shutdown};
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use tokio::time::{Instant, timeout_at};

/// The statistics of a writer.
#[derive(Debug)]
pub struct WriterStats {
    /// Its signal.
    pub signal: Telemetry,
    /// Records or samples that it has made visible.
    pub records: AtomicU64,
    /// Attempts that have failed.
    pub failures: AtomicU64,
    /// Requests that it has dropped, because another collector had stored them.
    pub retries: AtomicU64,
    pub(crate) complete_until: AtomicI64,
}

/// The collector stops while ClickHouse fails. What is left stays in the log.
pub(crate) struct WriterStopped;

/// The failures of one step.
pub(crate) struct Attempts<'a> {
    client: &'a Client,
    stats: &'a WriterStats,
    shutdown: &'a Shutdown,
    backoff: Backoff,
    logged: Option<Instant>,
}

impl WriterStats {
    pub(crate) fn new(signal: Telemetry, complete_until: Timestamp) -> WriterStats {
        WriterStats {
            signal,
            records: 0.into(),
            failures: 0.into(),
            retries: 0.into(),
            complete_until: complete_until.0.into(),
        }
    }

    /// All data that was acknowledged before this time is visible.
    pub fn complete_until(&self) -> Timestamp {
        Timestamp(self.complete_until.load(Relaxed))
    }
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(client: &'a Client, stats: &'a WriterStats, shutdown: &'a Shutdown) -> Attempts<'a> {
        let backoff = Backoff::new(RETRY_PAUSE.0, RETRY_PAUSE.1).with_first_pause_jittered();
        Attempts { client, stats, shutdown, backoff, logged: None }
    }

    fn has_failed(&self) -> bool {
        self.logged.is_some()
    }

    /// Pauses until all shards answer again. While one is down, each attempt would leave unused rows on the others.
    pub(crate) async fn wait_after(&mut self, error: WriterError) -> Result<(), WriterStopped> {
        // If the check fails too, its error is logged instead, since it names the cause. On a single server, the check
        // also creates the tables again if they were dropped.
        let mut error = self.check().await.err().unwrap_or(error);
        loop {
            self.pause_after(&error).await?;
            let Err(next) = self.check().await else { return Ok(()) };
            error = next;
        }
    }

    pub(crate) async fn publish(&mut self, commit: &Commit) -> Result<(), WriterStopped> {
        while let Err(error) = commit.publish(self.client).await {
            self.wait_after(error.into()).await?;
        }
        if self.has_failed() {
            tracing::info!(signal = self.stats.signal.name(), "data is stored in ClickHouse again");
        }
        Ok(())
    }

    pub(crate) async fn pause_after(&mut self, error: &WriterError) -> Result<(), WriterStopped> {
        self.stats.failures.fetch_add(1, Relaxed);
        if self.logged.is_none_or(|logged| logged.elapsed() >= LOG_INTERVAL) {
            self.logged = Some(Instant::now());
            let signal = self.stats.signal.name();
            let error = error_chain(error);
            tracing::warn!(signal, error, "cannot store data in ClickHouse; it waits in the write-ahead log");
        }
        let pause = self.backoff.next_pause();
        timeout_at(Instant::now() + pause, self.shutdown.requested()).await.map_or(Ok(()), |()| Err(WriterStopped))
    }

    async fn check(&self) -> Result<(), WriterError> {
        prepare(self.client).await?;
        Ok(check_shards(self.client).await?)
    }
}
