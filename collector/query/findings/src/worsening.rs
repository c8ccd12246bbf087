//! Notices that the trouble of an incident has got clearly worse since a person closed it.
//!
//! What the person accepted is the state just before the closing, so that time is the baseline.
//!
//! Start at [`revived`].

use crate::context::FindingsContext;
use crate::episodes::{Cell, LIKELIER_CONFIRMING, shifted};
use crate::evidence::Evidence;
use crate::fault::{Fault, FaultKind};
use crate::finding::{CRITICAL_SHARE, Finding, NewPattern, Severity, length_seconds};
use crate::measured::{count_matches, measure};
use crate::periods::{is_worse, last_periods};
use crate::sources::FindingsSources;
use crate::tracked_incident::TrackedIncident;
use basics::Timestamp;
use executor::QueryError;
use model::TimeRange;
use std::time::Duration;

/// The time before the closing that is the baseline, and the latest time of a log pattern that is compared with it.
const COMPARED: Duration = Duration::from_secs(2 * 60);
/// A log pattern is clearly worse at this many times its rate, and with at least this many records.
const PATTERN_TIMES: f64 = 5.0;
const PATTERN_RECORDS_MIN: u64 = 20;

/// Returns a finding of a dismissed incident as ongoing again, if it is clearly worse. `detected` is its present state.
pub(crate) fn revived(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    evidence: Evidence<'_>,
    incident: &TrackedIncident,
    tracked: &Finding,
    detected: Option<&Finding>,
) -> Result<Option<Finding>, QueryError> {
    // A finding that had ended before the closing comes back as a recurrence.
    let Some(closed) = incident.closed.filter(|closed| tracked.until() == Some(*closed)) else { return Ok(None) };
    let mut revived = tracked.clone();
    *revived.state().2 = None;
    let has_worsened = match &mut revived {
        Finding::Fault(fault) if fault.kind.has_bad_spans() => {
            fault.worsened = worsened_at(context, evidence, fault, incident.severity, closed)?;
            fault.worsened.is_some()
        }
        Finding::Fault(_) => detected.is_some_and(|now| now.until().is_none() && now.severity() > incident.severity),
        Finding::Pattern(pattern) => has_multiplied(context, sources, pattern, closed)?,
    };
    Ok(has_worsened.then_some(revived))
}

/// The time from which a fault has been worse, if it is so in the last two periods.
fn worsened_at(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &Fault,
    severity: Severity,
    closed: Timestamp,
) -> Result<Option<Timestamp>, QueryError> {
    let end = context.window().end;
    let first = last_periods(evidence, fault, end);
    if first.start < closed {
        return Ok(None);
    }
    // Rare work needs a longer baseline.
    let length = COMPARED.max(2 * first.end.since(first.start));
    let accepted = TimeRange { start: closed.saturating_sub(length).max(fault.since), end: closed };
    let Some(then) = measure(context, evidence, fault, accepted, accepted)? else { return Ok(None) };
    let Some(now) = measure(context, evidence, fault, first, TimeRange { end, ..first })? else { return Ok(None) };
    let then = then.during;
    let may_escalate = fault.kind == FaultKind::Failure && severity < Severity::Critical;
    // The spans of a delay may also become slow more often, without getting slower.
    let are_worse = [&now.during, &now.after].into_iter().all(|now| {
        is_worse(fault.kind, now, &then)
            || is_worse(FaultKind::Failure, now, &then)
            || (may_escalate && has_become_critical(now.cell(), then.unmasked()))
    });
    Ok((then.cell().all > 0 && are_worse).then_some(first.end))
}

fn has_become_critical(now: Cell, then: Cell) -> bool {
    now.share() >= CRITICAL_SHARE.max(2.0 * then.share()) && shifted(now, then) >= LIKELIER_CONFIRMING
}

fn has_multiplied(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    pattern: &NewPattern,
    closed: Timestamp,
) -> Result<bool, QueryError> {
    let end = context.window().end;
    let recent = TimeRange { start: end.saturating_sub(COMPARED).max(closed), end };
    let accepted = TimeRange { start: closed.saturating_sub(COMPARED).max(pattern.since), end: closed };
    let snapshot = sources.snapshot_of(pattern.source);
    let Some((now, _)) = count_matches(context, snapshot, &pattern.query, recent)? else { return Ok(false) };
    if now < PATTERN_RECORDS_MIN {
        return Ok(false);
    }
    let Some((then, _)) = count_matches(context, snapshot, &pattern.query, accepted)? else { return Ok(false) };
    // A rare message may be absent from the baseline by chance.
    let usual = (then as f64 / length_seconds(accepted)).max(pattern.records as f64 / length_seconds(pattern.counted));
    Ok(now as f64 / COMPARED.as_secs_f64() >= PATTERN_TIMES * usual)
}
