//! The verdict on points that exceed a limit of series.
//!
//! Only the store writer can tell a new series from a known one, and it sees a request after its entry is durable. So the sender of a
//! request that may reach a limit waits for the store writer. If that drops points, a second entry records which, and the sender is
//! told once that entry is durable. A replay leaves out those points, and stores all others whatever its own limits are.
//!
//! Whether a request may reach a limit is an estimate. Points that are dropped although their sender did not wait are still counted.
//!
//! Start at [`SeriesCapacity::claim`], then [`SeriesVerdict`].

use crate::entry::{IngestEntry, SeriesNote, entry_kind};
use crate::limits::{NEW_SERIES_BYTES, NEW_SERIES_BYTES_PER_OTLP_BYTE};
use crate::series_verdict::SeriesVerdict;
use crate::store_queue::PendingRequest;
use basics::ErrorClass;
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::Telemetry;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use wal::{Position, Wal, WalReader};

/// The room that the stores have for new series, and what admitted requests may take of it.
pub(crate) struct SeriesCapacity {
    fleet: Arc<LiveSeries>,
    history: Arc<MetricStore>,
    claimed_series: AtomicU64,
    claimed_bytes: AtomicU64,
}

/// What a request takes if all of its series are new. It is released on drop.
pub(crate) struct SeriesClaim {
    capacity: Arc<SeriesCapacity>,
    series: u64,
    bytes: u64,
    /// The request and those before it may not all fit.
    pub(crate) may_reach_limit: bool,
    /// The request came during a replay. Its sender cannot wait for a verdict, so it is stored like a replayed one.
    pub(crate) is_behind_replay: bool,
}

impl SeriesCapacity {
    pub(crate) fn new(fleet: Arc<LiveSeries>, history: Arc<MetricStore>) -> SeriesCapacity {
        SeriesCapacity { fleet, history, claimed_series: AtomicU64::new(0), claimed_bytes: AtomicU64::new(0) }
    }

    /// Claims room for a request until it is stored.
    pub(crate) fn claim(self: &Arc<Self>, pending: &PendingRequest) -> SeriesClaim {
        let points = u64::from(pending.records);
        // The series of remote write are only in the history.
        let (series, otlp_bytes) =
            if pending.is_remote_write { (0, 0) } else { (points, pending.message.len() as u64) };
        let bytes = (points * NEW_SERIES_BYTES).max(otlp_bytes * NEW_SERIES_BYTES_PER_OTLP_BYTE);
        let all_series = self.claimed_series.fetch_add(series, Ordering::AcqRel) + series;
        let all_bytes = self.claimed_bytes.fetch_add(bytes, Ordering::AcqRel) + bytes;
        let may_fill_fleet =
            series > 0 && (all_series > self.fleet.available_series() || all_bytes > self.fleet.available_bytes());
        let may_reach_limit = may_fill_fleet || (points > 0 && all_bytes > self.history.available_bytes());
        SeriesClaim { capacity: self.clone(), series, bytes, may_reach_limit, is_behind_replay: false }
    }
}

impl Drop for SeriesClaim {
    fn drop(&mut self) {
        self.capacity.claimed_series.fetch_sub(self.series, Ordering::AcqRel);
        self.capacity.claimed_bytes.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

/// Reads ahead of a replay to find verdicts. They are in the order of their requests, so it reads the log at most once.
#[derive(Default)]
pub(crate) struct VerdictReader {
    reader: Option<WalReader>,
    /// The verdict that was read last.
    last: Option<SeriesVerdict>,
    is_finished: bool,
}

impl VerdictReader {
    /// The verdict on the request at `position`. Without one, the sender was not told of any dropped point.
    pub(crate) fn find(&mut self, wal: &Wal, position: u64) -> Option<SeriesVerdict> {
        let reader = self.reader.get_or_insert_with(|| wal.reader(Position(position + 1)));
        while !self.is_finished && self.last.as_ref().is_none_or(|last| last.position < position) {
            match reader.next() {
                Ok(Some(entry)) if entry.kind == entry_kind(Telemetry::Metrics) => {
                    if let Ok((header, _)) = IngestEntry::decode(&entry.body)
                        && let Some(SeriesNote::Verdict(verdict)) = header.series
                    {
                        self.last = Some(verdict);
                    }
                }
                Ok(Some(_)) => {}
                // The replay reports errors when it gets there. A missed verdict only stores more points.
                Err(error) if error.class() == ErrorClass::Corrupt => {}
                Ok(None) | Err(_) => self.is_finished = true,
            }
        }
        self.last.take_if(|last| last.position == position)
    }
}
