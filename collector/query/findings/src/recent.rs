//! Shares one result among the pages that ask for the same range within a few seconds, or on a database within a minute.
//!
//! Always true:
//! - a shared result comes with the range that it was computed for, so its figures are still those of their searches;
//! - it lacks only telemetry of the last minute that has arrived since. An import, a delete, or a change of an incident is seen at once.
//!   In a database, an import may take until the result expires.
//!
//! Start at [`recent_findings`].

use crate::by_environment::findings;
use crate::cache::{Key, is_cacheable, local_records, record_bytes};
use crate::decision::Triage;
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
/// In a database, it is shared for this many times as long as it took, if that is longer, and for at most [`LIVE`].
const SHARED_PER_COST: u32 = 5;
/// Ranges that do not end at the present are the same if they differ only by rounding.
const ROUNDING: Duration = Duration::from_millis(1);
/// Live telemetry arrives within this time.
const LIVE: Duration = Duration::from_secs(60);
/// A search that scans fewer records is quick enough to be repeated.
const SCANNED_MIN: u64 = 500_000;
/// The same for records in a database.
const FETCHED_MIN: u64 = 50_000;
/// A generous estimate of the memory of a finding without its record.
const FINDING_BYTES: u64 = 4_096;
/// The same for a decision about an exception.
const TRIAGE_BYTES: u64 = 512;

/// Findings, with the range that they are for.
#[derive(Debug)]
pub struct RecentFindings {
    /// The requested range, or that of a recent request.
    pub range: TimeRange,
    /// What was found.
    pub result: FindingsResult,
    computed: Timestamp,
    took: Duration,
    tracked: Vec<TrackedIncident>,
    triage: Vec<Triage>,
    /// Of log records and of spans.
    states: [StoreState; 2],
}

/// How far a store had got.
#[derive(Debug, Clone, Copy)]
struct StoreState {
    next_sequence: u64,
    records: u64,
    external_deletes: usize,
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
    let cache = if snapshots.into_iter().all(is_shareable) { sources.cache } else { None };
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
    let recent = Arc::new(RecentFindings {
        range,
        result,
        computed: now,
        took: guard.now().since(now),
        tracked: sources.tracked.to_vec(),
        triage: sources.triage.to_vec(),
        states,
    });
    if let Some(cache) = cache
        && recent.result.cut_short.is_none()
        && recent.result.scanned >= if sources.spans.has_external() { FETCHED_MIN } else { SCANNED_MIN }
    {
        cache.put(key, recent.clone(), recent.memory_bytes());
    }
    Ok(recent)
}

fn is_shareable(snapshot: &Snapshot) -> bool {
    // A delete of local records would go unnoticed.
    let is_only_external = snapshot.has_external() && snapshot.parts().is_empty();
    is_cacheable(snapshot) || (is_only_external && !snapshot.is_external_incomplete())
}

impl RecentFindings {
    fn serves(&self, sources: FindingsSources<'_>, range: TimeRange, now: Timestamp) -> bool {
        if sources.spans.has_external() {
            return self.serves_from_database(sources, range, now);
        }
        let is_live = distance(range.end, now) <= Duration::from_secs(2) && self.range.end <= range.end;
        let tolerance = if is_live { SHARED_FOR } else { ROUNDING };
        let new_from = if is_live { self.range.end.saturating_sub(LIVE) } else { range.end };
        let [logs, spans] = self.states;
        distance(self.computed, now) < SHARED_FOR
            && distance(self.range.start, range.start).max(distance(self.range.end, range.end)) <= tolerance
            && self.tracked == sources.tracked
            && self.triage == sources.triage
            && logs.has_only_grown(sources.logs, new_from)
            && spans.has_only_grown(sources.spans, new_from)
    }

    /// The request may have waited for this result, so its range may also be the older one.
    fn serves_from_database(&self, sources: FindingsSources<'_>, range: TimeRange, now: Timestamp) -> bool {
        let lifetime = self.took + self.took.saturating_mul(SHARED_PER_COST).clamp(SHARED_FOR, LIVE);
        let is_live = distance(range.end, now) <= self.took + Duration::from_secs(2);
        let tolerance = if is_live { lifetime } else { ROUNDING };
        let deletes = [sources.logs, sources.spans].map(Snapshot::external_delete_count);
        distance(self.computed, now) < lifetime
            && distance(self.range.start, range.start).max(distance(self.range.end, range.end)) <= tolerance
            && self.tracked == sources.tracked
            && self.triage == sources.triage
            && self.states.map(|state| state.external_deletes) == deletes
    }

    fn memory_bytes(&self) -> u64 {
        let FindingsResult { faults, patterns, releases, .. } = &self.result;
        let tracked: usize = self.tracked.iter().map(|incident| incident.findings.len()).sum();
        let records: u64 = patterns.iter().filter_map(|pattern| pattern.record.as_ref()).map(record_bytes).sum();
        (faults.len() + patterns.len() + releases.len() + tracked) as u64 * FINDING_BYTES
            + self.triage.len() as u64 * TRIAGE_BYTES
            + records
    }
}

impl StoreState {
    fn new(snapshot: &Snapshot) -> StoreState {
        let records = local_records(snapshot).unwrap_or(0);
        let next_sequence = snapshot.newest_sequences().into_values().max().map_or(0, |newest| newest + 1);
        StoreState { next_sequence, records, external_deletes: snapshot.external_delete_count() }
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
