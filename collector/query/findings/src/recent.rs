//! Shares one result among the pages that ask for the same range within a few seconds.
//!
//! Always true:
//! - a shared result comes with the range that it was computed for, so its figures are still those of their searches;
//! - it lacks only telemetry of the last minute that has arrived since. An import, a delete, or a change of an incident is seen at once.
//!
//! Start at [`recent_findings`].

use crate::by_environment::findings;
use crate::cache::{Key, is_cacheable, record_bytes};
use crate::fault::distance;
use crate::request::FindingsRequest;
use crate::result::FindingsResult;
use crate::sources::FindingsSources;
use crate::tracked_incident::TrackedIncident;
use basics::Timestamp;
use executor::{QueryError, QueryGuard};
use model::TimeRange;
use record_store::Snapshot;
use std::sync::Arc;
use std::time::Duration;

/// A result is shared for as long as the watcher waits between two checks.
const SHARED_FOR: Duration = Duration::from_secs(15);
/// Ranges that do not end at the present are the same if they differ only by rounding.
const ROUNDING: Duration = Duration::from_millis(1);
/// Live telemetry arrives within this time.
const LIVE: Duration = Duration::from_secs(60);
/// A search that scans fewer records is quick enough to be repeated.
const SCANNED_MIN: u64 = 500_000;
/// A generous estimate of the memory of a finding without its record.
const FINDING_BYTES: u64 = 4_096;

/// Findings, with the range that they are for.
#[derive(Debug)]
pub struct RecentFindings {
    /// The requested range, or one that is a few seconds older.
    pub range: TimeRange,
    /// What was found.
    pub result: FindingsResult,
    computed: Timestamp,
    tracked: Vec<TrackedIncident>,
    /// Of log records and of spans.
    states: [StoreState; 2],
}

/// How far a store had got.
#[derive(Debug, Clone, Copy)]
struct StoreState {
    next_sequence: u64,
    records: u64,
}

/// Like [`findings`], but returns the result of an equal request of the last seconds, if the cache of `sources` has one.
pub fn recent_findings(
    sources: FindingsSources<'_>,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<Arc<RecentFindings>, QueryError> {
    let now = guard.now();
    let range = request.range;
    let snapshots = [sources.logs, sources.spans];
    let cache = if snapshots.into_iter().all(is_cacheable) { sources.cache } else { None };
    let minutes = (range.end.since(range.start).as_secs() + 30) / 60;
    let key = Key {
        is_of_result: true,
        environment: sources.spans.environment().cloned(),
        extent: vec![minutes, request.limit as u64],
        ..Key::default()
    };
    if let Some(recent) = cache.and_then(|cache| cache.get::<RecentFindings>(&key))
        && recent.serves(sources, range, now)
    {
        return Ok(recent);
    }
    let result = findings(sources, request, guard)?;
    let states = snapshots.map(StoreState::new);
    let recent = Arc::new(RecentFindings { range, result, computed: now, tracked: sources.tracked.to_vec(), states });
    if let Some(cache) = cache
        && recent.result.cut_short.is_none()
        && recent.result.scanned >= SCANNED_MIN
    {
        cache.put(key, recent.clone(), recent.memory_bytes());
    }
    Ok(recent)
}

impl RecentFindings {
    fn serves(&self, sources: FindingsSources<'_>, range: TimeRange, now: Timestamp) -> bool {
        let is_live = distance(range.end, now) <= Duration::from_secs(2) && self.range.end <= range.end;
        let tolerance = if is_live { SHARED_FOR } else { ROUNDING };
        let new_from = if is_live { self.range.end.saturating_sub(LIVE) } else { range.end };
        let [logs, spans] = self.states;
        distance(self.computed, now) < SHARED_FOR
            && distance(self.range.start, range.start).max(distance(self.range.end, range.end)) <= tolerance
            && self.tracked == sources.tracked
            && logs.has_only_grown(sources.logs, new_from)
            && spans.has_only_grown(sources.spans, new_from)
    }

    fn memory_bytes(&self) -> u64 {
        let FindingsResult { faults, patterns, releases, .. } = &self.result;
        let tracked: usize = self.tracked.iter().map(|incident| incident.findings.len()).sum();
        let records: u64 = patterns.iter().filter_map(|pattern| pattern.record.as_ref()).map(record_bytes).sum();
        (faults.len() + patterns.len() + releases.len() + tracked) as u64 * FINDING_BYTES + records
    }
}

impl StoreState {
    fn new(snapshot: &Snapshot) -> StoreState {
        let sealed: u64 = snapshot.parts().iter().map(|part| part.entry().records).sum();
        let in_memory: usize = snapshot.batches().iter().map(|batch| batch.len()).sum();
        let next_sequence = snapshot.newest_sequences().into_values().max().map_or(0, |newest| newest + 1);
        StoreState { next_sequence, records: sealed + in_memory as u64 }
    }

    /// Whether a later snapshot has the same records, and new ones only from a time on. New ones that are sealed already do not count.
    fn has_only_grown(self, snapshot: &Snapshot, new_from: Timestamp) -> bool {
        let mut recent = 0;
        for batch in snapshot.batches().iter().filter(|batch| batch.sequence_range().end > self.next_sequence) {
            let records = batch.sequences().iter().zip(batch.times());
            recent +=
                records.filter(|(sequence, time)| **sequence >= self.next_sequence && **time >= new_from.0).count();
        }
        StoreState::new(snapshot).records == self.records + recent as u64
    }
}
