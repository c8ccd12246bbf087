//! `/readyz`: whether requests are accepted, why not, and what else is wrong.
//!
//! | status | answer | meaning |
//! |---|---|---|
//! | `ready` | 200 | requests are accepted, and answers are complete |
//! | `degraded` | 200 | requests are accepted; `degraded` names the problem: a replay is running, the disk is nearly full, the bucket is away |
//! | `waiting` | 503 | requests are refused; `waiting_for` says why |
//!
//! A replay does not cause a 503: Kubernetes removes a pod that is not ready from its Service, so senders could not
//! reach a collector that can accept their telemetry.

use basics::{Disk, DiskFloor, MIB, ignore_error};
use clickhouse_writer::Presence;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderValue, Response, StatusCode};
use pipeline::{LogView, ReplayProgress, TelemetryLog};
use replication::Publisher;
use serde_json::json;
use service::health::{ReadinessBody, ReplayStatus};
use service::{Health, ProcessContext, ResponseBody, full};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// Reports the collector's readiness; the process records anything else it waits for in its [`Health`].
#[derive(Clone)]
pub(crate) struct Readiness {
    health: Health,
    log: Arc<TelemetryLog>,
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    publisher: Option<Publisher>,
    clickhouse: Option<Presence>,
}

/// The inputs of the response.
struct ReadinessFacts {
    /// Each component that is not ready, and what it waits for.
    waiting: Vec<(String, String)>,
    /// Free space on the disk of the data directory; `None` when unknown.
    free_bytes: Option<u64>,
    /// The free space below which new telemetry is refused.
    floor_bytes: u64,
    is_bucket_failing: bool,
    is_clickhouse_behind: bool,
    is_replaying: bool,
    replayed_entries: u64,
    replay_entries: u64,
}

impl Readiness {
    pub(crate) fn new(context: &ProcessContext, log: Arc<TelemetryLog>) -> Readiness {
        let ProcessContext { health, disk, data_dir, .. } = context.clone();
        Readiness { health, log, disk, data_dir, publisher: None, clickhouse: None }
    }

    /// Also reports that new data does not reach ClickHouse.
    pub(crate) fn with_clickhouse(self, clickhouse: Option<Presence>) -> Readiness {
        Readiness { clickhouse, ..self }
    }

    /// Also reports a bucket that is away.
    pub(crate) fn with_publisher(self, publisher: Option<Publisher>) -> Readiness {
        Readiness { publisher, ..self }
    }

    pub(crate) fn respond(&self) -> Response<ResponseBody> {
        let waiting = self.health.reasons().into_iter().map(|(part, reason)| (part.to_owned(), reason));
        let free_bytes = ignore_error(self.disk.free_bytes(&self.data_dir), "failed writes will reveal a missing disk");
        let refusal = wal_reason(&self.log.view()).map(|reason| ("wal".to_owned(), reason.to_owned()));
        let ReplayProgress { is_replaying, replayed_entries, entries } = self.log.replay_progress();
        let waiting = waiting.chain(refusal).collect();
        let is_bucket_failing = self.publisher.as_ref().is_some_and(|of| of.status().problem.is_some());
        respond(&ReadinessFacts {
            waiting,
            free_bytes,
            floor_bytes: DiskFloor::NEW_TELEMETRY.bytes_on(&*self.disk, &self.data_dir).unwrap_or(0),
            is_bucket_failing,
            is_clickhouse_behind: self.clickhouse.as_ref().is_some_and(Presence::is_behind),
            is_replaying,
            replayed_entries,
            replay_entries: entries,
        })
    }
}

/// Why the log refuses entries.
pub(crate) fn wal_reason(log: &LogView) -> Option<&'static str> {
    match log.condition {
        "ok" => None,
        "disk_full" => Some(
            "disk_full: the disk has no space for the write-ahead log; ingestion resumes automatically once \
                space is freed",
        ),
        "log_full" => Some("log_full: the write-ahead log has reached its budget (collector.wal.budget)"),
        "read_only" => Some("read_only: writes to the write-ahead log failed; retrying every few seconds"),
        _ => Some("the write-ahead log is not accepting writes"),
    }
}

/// Problems that do not stop requests from being accepted, by component.
fn degraded(facts: &ReadinessFacts) -> BTreeMap<String, String> {
    let mut degraded = BTreeMap::new();
    if facts.is_replaying {
        let reason = "the write-ahead log is still being replayed; query results are incomplete until it finishes";
        degraded.insert("replay".to_owned(), reason.into());
    }
    // Not a reason to wait: without the bucket no collector would be ready, and searches would reach none.
    if facts.is_bucket_failing {
        let reason = "new data is not reaching the bucket, so it is on this disk only; see the server log for details";
        degraded.insert("bucket".to_owned(), reason.into());
    }
    if facts.is_clickhouse_behind {
        let reason =
            "new data is not reaching ClickHouse, and waits in the write-ahead log; see the server log for details";
        degraded.insert("clickhouse".to_owned(), reason.into());
    }
    if let Some(free_bytes) = facts.free_bytes.filter(|free_bytes| *free_bytes < facts.floor_bytes) {
        let free_mib = free_bytes / MIB;
        let reason =
            format!("only {free_mib} MiB free; requests will be refused when the write-ahead log needs a new segment");
        degraded.insert("disk".to_owned(), reason);
    }
    degraded
}

fn respond(facts: &ReadinessFacts) -> Response<ResponseBody> {
    let replay = ReplayStatus {
        is_replaying: facts.is_replaying,
        replayed_entries: facts.replayed_entries,
        entries: facts.replay_entries,
    };
    let is_ready = facts.waiting.is_empty();
    let degraded = degraded(facts);
    let status = match (is_ready, degraded.is_empty()) {
        (false, _) => "waiting",
        (true, false) => "degraded",
        (true, true) => "ready",
    };
    let waiting_for = facts.waiting.iter().cloned().collect();
    let body = ReadinessBody { degraded, replay: Some(replay), status: status.to_owned(), waiting_for };
    let mut response = Response::new(full(json!(body).to_string()));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if !is_ready {
        headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
    response
}

#[cfg(test)]
mod tests;
