//! Makes a [`Fault`] of work that was counted: its times, its figures, its release and what its bad spans share.

use super::Inquiry;
use super::bursts::Bursts;
use super::draft::Draft;
use super::faults::{Fault, FaultFigures, FaultKind};
use super::measured::{Measured, Side};
use super::messages::end_of;
use super::releases::Release;
use super::shared::{SAMPLE_RECORDS, shared};
use basics::Timestamp;
use executor::QueryError;
use model::{Filter, Record, Signal, TimeRange};
use record_store::Snapshot;
use std::time::Duration;

/// A deployment at most this long before a fault is named with it.
const AFTER_RELEASE: Duration = Duration::from_secs(15 * 60);

/// What a fault is described from.
#[derive(Clone, Copy)]
pub(super) struct Evidence<'a> {
    pub(super) spans: &'a Snapshot,
    pub(super) releases: &'a [Release],
    /// The time that a search for samples covers.
    pub(super) searched: Duration,
}

/// Describes the spans that `query_text` selects. `None` when none of them was bad in the range.
pub(super) fn described(
    inquiry: &mut Inquiry<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
    query_text: &str,
    measured: &Measured,
) -> Result<Option<Fault>, QueryError> {
    // It may have ended in the range's first cell, and yet before the range.
    let times = measured.times().filter(|(_, last)| *last >= inquiry.request.range.start);
    let Some((since, last)) = times else { return Ok(None) };
    let (window, during) = (inquiry.window(), inquiry.times_of(draft.episode));
    let (bad, good) = draft.bad_and_good(query_text);
    let mut fetch = |query_text: &str, range| sample(inquiry, evidence, query_text, range, SAMPLE_RECORDS);
    let those = fetch(&bad, TimeRange { end: Timestamp(last.0.saturating_add(1)), ..during })?;
    let mut others = fetch(&good, during)?;
    others.extend(fetch(&good, TimeRange { start: window.start, end: during.start })?);
    let bursts = draft.bursts.or(Bursts::among(those.iter().map(|record| record.position.time)));
    let goes_on = inquiry.goes_on(draft.episode, (since, last), measured.within.bad, bursts);
    let near = since.saturating_sub(AFTER_RELEASE)..=since;
    let release = evidence.releases.iter().rfind(|one| one.service == draft.service && near.contains(&one.time));
    Ok(Some(Fault {
        kind: if draft.has_failures { FaultKind::Failure } else { FaultKind::Delay },
        service: draft.service.clone(),
        called: draft.called.clone(),
        caller: draft.caller.clone(),
        refusal: draft.refusal,
        only: None,
        operations: draft.names.iter().cloned().collect(),
        since,
        until: Some(last).filter(|_| !goes_on),
        episodes: bursts.count,
        during: figures_of(&measured.during),
        before: figures_of(&measured.before),
        slow_nanos: draft.slow_nanos,
        passed_on_by: draft.passed_on_by.clone(),
        release: release.cloned(),
        shared: shared(&those, &others, query_text),
        query: bad,
    }))
}

/// The newest spans that a query selects, from the last part of a range.
pub(super) fn sample(
    inquiry: &mut Inquiry<'_>,
    evidence: Evidence<'_>,
    query_text: &str,
    range: TimeRange,
    limit: usize,
) -> Result<Vec<Record>, QueryError> {
    let filter = inquiry.parse(query_text, Signal::Spans).unwrap_or(Filter::Or(Vec::new()));
    Ok(inquiry.newest(evidence.spans, filter, end_of(range, evidence.searched), limit)?.records)
}

pub(super) fn figures_of(side: &Side) -> FaultFigures {
    FaultFigures { figures: side.requests.figures(), slow: side.slow }
}
