//! Chooses the time over which each finding of an incident is counted, so that its figures are its own and present ones.
//!
//! - A fault is not counted while a later fault of another incident hides it or adds to it.
//! - A fault that has got clearly worse is counted from then.
//! - A log pattern that accompanies one fault after another is counted from the start of the one that it is listed with.
//!
//! Start at [`adjust`].

use crate::context::{FindingsContext, QUIET_MIN};
use crate::episodes::{BAD_MIN, Cell, LIKELIER_CONFIRMING, shifted};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, FaultStats};
use crate::finding::{Finding, NewPattern, length_seconds};
use crate::incidents::fault_time;
use crate::measured::{Side, count_matches, measure};
use crate::messages::{DESCRIBED_RECORDS, describe_records};
use crate::related::{AFTERMATH, RelatedFinding};
use crate::sources::FindingsSources;
use basics::Timestamp;
use executor::QueryError;
use model::TimeRange;
use std::time::Duration;

/// The shortest time that a fault is counted over.
const PERIOD_MIN: Duration = Duration::from_secs(15);
/// A fault has got worse if it is so in two periods in a row. Each is as long as this many spans take.
const PERIOD_SPANS: f64 = 20.0;
/// A share is clearly worse if it has doubled and grown by the first of these, or has grown by the second.
const WORSE_SHARES: (f64, f64) = (0.2, 0.35);
/// A delay is clearly worse if its median exceeds the earlier 95th percentile by this factor, and by this many nanoseconds.
const SLOWER_TIMES: i64 = 4;
const SLOWER_NANOS: i64 = 1_000_000_000;

/// A fault that may distort the figures of others.
struct Disturbance {
    group: usize,
    kind: FaultKind,
    /// The services whose spans it makes bad.
    services: Vec<Box<str>>,
    time: TimeRange,
}

pub(crate) fn adjust(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    evidence: Evidence<'_>,
    groups: &mut [Vec<RelatedFinding>],
) -> Result<(), QueryError> {
    let disturbances = disturbances(groups);
    for (index, group) in groups.iter_mut().enumerate() {
        let Some(faults) = fault_time(group) else { continue };
        let has_ended = group.iter().all(|member| member.finding.is_symptom() || member.finding.until().is_some());
        for member in group.iter_mut().filter(|member| member.closed.is_none()) {
            let last = member.finding.active_time().end;
            // A service may log trouble a little before its requests show it. A gateway knows only of the requests.
            let lead = if member.finding.is_of_gateway() { Duration::ZERO } else { AFTERMATH };
            match &mut member.finding {
                Finding::Pattern(pattern) if pattern.incident.is_empty() => {
                    if pattern.since.saturating_add(lead) < faults.start {
                        count_from(context, sources, pattern, faults.start)?;
                    }
                    // A rare message would need a long calm of its own.
                    if has_ended && last <= faults.end.saturating_add(AFTERMATH) {
                        pattern.until.get_or_insert(Timestamp(last.0 - 1));
                    }
                }
                Finding::Fault(fault) if fault.kind.has_bad_spans() => {
                    let others = disturbances.iter().filter(|other| other.group != index && other.disturbs(fault));
                    let others: Vec<TimeRange> = others.map(|other| other.time).collect();
                    if sources.watch.is_some() && !fault.incident.is_empty() && last >= context.window().end {
                        note_worsening(context, evidence, fault, &others)?;
                    }
                    count_undisturbed(context, evidence, fault, &others)?;
                }
                Finding::Pattern(_) | Finding::Fault(_) => {}
            }
        }
    }
    Ok(())
}

/// All faults with bad spans, the earliest first.
fn disturbances(groups: &[Vec<RelatedFinding>]) -> Vec<Disturbance> {
    let mut all = Vec::new();
    for (group, members) in groups.iter().enumerate() {
        for member in members {
            let Some(fault) = member.fault().filter(|fault| fault.kind.has_bad_spans()) else { continue };
            let services = fault.passed_on_by.iter().cloned().chain([fault.reporter().into()]).collect();
            all.push(Disturbance { group, kind: fault.kind, services, time: member.finding.active_time() });
        }
    }
    all.sort_by_key(|disturbance| disturbance.time.start);
    all
}

impl Disturbance {
    fn disturbs(&self, fault: &Fault) -> bool {
        (self.kind != FaultKind::Delay || fault.kind == FaultKind::Delay)
            && self.services.iter().any(|service| **service == *fault.reporter())
            && !self.time.intersect(fault.counted).is_empty()
    }
}

/// Sets `worsened` if the last two periods are clearly worse than the time before them. The first may hold the change.
fn note_worsening(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &mut Fault,
    others: &[TimeRange],
) -> Result<(), QueryError> {
    let whole = since_worsening(fault);
    let first = last_periods(evidence, fault, whole.end);
    // Without a cause in its query, the bad spans of another fault would count for it.
    let may_be_mixed = fault.cause_condition.is_empty() && others.iter().any(|other| other.end > first.start);
    let is_rate = fault.episodes == 1 && !fault.is_sampled_unevenly && fault.detail(DetailKind::Messages).is_none();
    if first.start.since(whole.start) < PERIOD_MIN || may_be_mixed || !is_rate {
        return Ok(());
    }
    let Some(measured) = measure(context, evidence, fault, first, whole)? else { return Ok(()) };
    if [&measured.during, &measured.after].into_iter().all(|now| is_worse(fault.kind, now, &measured.before)) {
        fault.worsened = Some(first.end);
    }
    Ok(())
}

/// The first of the two periods before `end`. The second reaches from its end to `end`.
pub(crate) fn last_periods(evidence: Evidence<'_>, fault: &Fault, end: Timestamp) -> TimeRange {
    let per_span = length_seconds(fault.counted) / fault.during.stats.requests.max(1) as f64;
    let length = Duration::from_secs_f64(per_span * PERIOD_SPANS).max(PERIOD_MIN);
    let end = end.min(Timestamp(evidence.sample.settled)).saturating_sub(length);
    TimeRange { start: end.saturating_sub(length), end }
}

pub(crate) fn is_worse(kind: FaultKind, now: &Side, before: &Side) -> bool {
    if kind == FaultKind::Delay {
        let durations = now.stats().stats.p50_nanos.zip(before.stats().stats.p95_nanos);
        return durations
            .is_some_and(|(now, before)| now >= before.saturating_mul(SLOWER_TIMES) && now - before >= SLOWER_NANOS);
    }
    // A fault that another one has hidden for a while has not got worse when it shows again.
    let before = before.unmasked();
    let now = now.cell();
    let least = if now.share() >= 2.0 * before.share() { WORSE_SHARES.0 } else { WORSE_SHARES.1 };
    now.share() - before.share() >= least && shifted(now, before) >= LIKELIER_CONFIRMING
}

fn since_worsening(fault: &Fault) -> TimeRange {
    let start = fault.worsened.filter(|worsened| fault.counted.contains(*worsened));
    TimeRange { start: start.unwrap_or(fault.counted.start), ..fault.counted }
}

/// Counts a fault over its longest time without `others`, if that gives clearly different figures.
fn count_undisturbed(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &mut Fault,
    others: &[TimeRange],
) -> Result<(), QueryError> {
    let whole = since_worsening(fault);
    if whole != fault.counted
        && let Some(measured) = measure(context, evidence, fault, whole, whole)?
    {
        fault.during = measured.during.stats();
        fault.counted = whole;
    }
    let mut free = Vec::new();
    let mut start = whole.start;
    for other in others {
        free.push(TimeRange { start, end: other.start });
        start = start.max(other.end);
    }
    free.push(TimeRange { start, ..whole });
    // Figures that end long ago would make the watcher take a new, ongoing fault for one that is over.
    if fault.incident.is_empty() && fault.until.is_none() {
        free.retain(|time| whole.end.since(time.end) < QUIET_MIN);
    }
    let longest = free.into_iter().max_by_key(|time| time.end.since(time.start));
    let Some(longest) = longest.filter(|time| *time != whole && time.end.since(time.start) >= PERIOD_MIN) else {
        return Ok(());
    };
    let Some(measured) = measure(context, evidence, fault, longest, longest)? else { return Ok(()) };
    let own = measured.during.stats();
    if own.affected >= BAD_MIN && differs(fault, &own) {
        fault.during = own;
        fault.counted = longest;
    }
    Ok(())
}

/// Whether a part of a fault's time is unlike the rest.
fn differs(fault: &Fault, part: &FaultStats) -> bool {
    let [within, all] = [part, &fault.during].map(|of| Cell { all: of.stats.requests, bad: of.affected });
    let rest = all.without(within);
    let is_slower = fault.kind == FaultKind::Delay
        && fault.during.stats.p95_nanos > part.stats.p95_nanos.map(|nanos| nanos.saturating_mul(2));
    is_slower || shifted(within, rest).max(shifted(rest, within)) >= LIKELIER_CONFIRMING
}

/// Lets a pattern begin with its first record from a time on.
pub(crate) fn count_from(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    pattern: &mut NewPattern,
    start: Timestamp,
) -> Result<(), QueryError> {
    let time = TimeRange { start, ..pattern.counted };
    let snapshot = sources.snapshot_of(pattern.source);
    let Some((records, first)) = count_matches(context, snapshot, &pattern.query, time)? else { return Ok(()) };
    let Some(since) = first.first() else { return Ok(()) };
    pattern.since = *since;
    pattern.counted.start = *since;
    pattern.records = records;
    if pattern.source.is_returned() {
        return Ok(());
    }
    if let (_, Some(message)) = describe_records(&context.newest(snapshot, &pattern.query, time, DESCRIBED_RECORDS)?) {
        pattern.message = message;
    }
    Ok(())
}
