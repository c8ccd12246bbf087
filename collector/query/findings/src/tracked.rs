//! Incidents that are tracked over time. They stay in every result until their recovery is seen, however long that takes.
//!
//! Always true:
//! - a tracked finding keeps its id, its start and its baseline when the examined time has moved past them;
//! - it ends only when its work is seen to go well. Missing data is not recovery.
//!
//! Start at [`merge`]. [`super::life`] decides what is tracked.

use crate::context::{FindingsContext, QUIET_CASES};
use crate::described::sample;
use crate::episodes::{Cell, LIKELIER_CONFIRMING, is_confirmed};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, begin_together};
use crate::finding::{Finding, NewPattern};
use crate::incidents::RelatedFinding;
use crate::measured::{count_matches, measure};
use crate::messages::range_tail;
use crate::readings::Readings;
use crate::sources::FindingsSources;
use crate::stops::count_sent;
use crate::waits::median_wait;
use basics::Timestamp;
use executor::QueryError;
use insights::query_text::for_service;
use model::{Signal, TimeRange};
use std::time::Duration;

/// Work must go well for this long, by how often the incident has come back.
/// The times grow so that a flapping fault stays one open incident, and is not notified again and again.
const CALM: [Duration; 3] = [Duration::from_secs(2 * 60), Duration::from_secs(10 * 60), Duration::from_secs(30 * 60)];
/// Rare work is watched for these multiples of that time, until it has enough spans.
const CALM_TIMES: [u32; 4] = [1, 3, 10, 30];
/// The slow spans of the last seconds have not ended yet.
const SETTLE: Duration = Duration::from_secs(15);
/// The minutes in which a pause of a dismissed finding is looked for.
const PAUSE_MINUTES: u32 = 10;
/// Traffic and steps are back at this part of what they were.
/// It is above the 40% at which a drop in traffic begins, so traffic near that threshold does not flap.
const BACK_PART: f64 = 0.6;

/// How the work of a finding goes at the end of the range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Health {
    Bad,
    Unknown,
    /// It has been good since this time.
    Good(Timestamp),
}

/// What findings are checked with.
#[derive(Clone, Copy)]
pub(crate) struct Checks<'a> {
    pub(crate) sources: FindingsSources<'a>,
    pub(crate) evidence: Evidence<'a>,
    pub(crate) readings: &'a Readings,
}

/// Adds the tracked findings of the range to those that were detected. One that is both keeps its tracked state.
pub(crate) fn merge(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    found: &mut Vec<RelatedFinding>,
) -> Result<(), QueryError> {
    let range = context.request.range;
    // What an open incident has already must not reopen a closed one.
    let (open, closed): (Vec<_>, Vec<_>) =
        checks.sources.tracked.iter().partition(|incident| incident.closed.is_none());
    let incidents = open.into_iter().chain(closed);
    let tracked_findings =
        incidents.flat_map(|incident| incident.findings.iter().map(move |finding| (incident, finding)));
    for (incident, tracked) in tracked_findings {
        let is_same = |found: &RelatedFinding| is_unclaimed(tracked, found) && found.finding.is_same_as(tracked);
        let may_refine =
            found.iter().filter(|candidate| is_same(candidate) || is_refinement(tracked, candidate)).count() == 1;
        // Take out the detected findings that are this tracked one, and keep the one that lasts longest.
        let detected = found
            .extract_if(.., |candidate| is_same(candidate) || (may_refine && is_refinement(tracked, candidate)))
            .collect::<Vec<RelatedFinding>>()
            .into_iter()
            .max_by_key(|candidate| candidate.finding.times().end);
        let goes_on = detected.as_ref().is_some_and(|candidate| candidate.finding.until().is_none());
        let calm = CALM[usize::from(incident.recurrences).min(CALM.len() - 1)];
        let is_silence = tracked.fault().is_some_and(|fault| fault.kind == FaultKind::Silence);
        // Decide when the finding ended; `None` means that it is ongoing.
        let until = match tracked.until() {
            // The range lies in the past, and the finding was still ongoing at its end.
            Some(until) if until >= range.end => None,
            // An ended finding is back only if it is clearly bad again. One that a person closed must also have paused
            // since, or it would reopen at once.
            Some(until) if goes_on && (!incident.is_dismissed || has_paused(context, checks, tracked, until)?) => {
                if !matches!(health(context, checks, tracked, CALM[0]), Ok(Health::Bad)) { Some(until) } else { None }
            }
            Some(until) => Some(until),
            // The first request ends a silence.
            None if is_silence && detected.is_some() => {
                detected.as_ref().and_then(|candidate| candidate.finding.until())
            }
            // Apart from that, only a watcher's check may end a finding, so that an ordinary query agrees with the
            // alert.
            None if goes_on || checks.sources.watch.is_none() => None,
            // The detectors also lose a fault when it outlasts their baseline or its data stops. So recovery is tested
            // against the stored baseline (decision 0052).
            None => match health(context, checks, tracked, calm)? {
                Health::Good(since) => Some(
                    detected
                        .as_ref()
                        .and_then(|candidate| candidate.finding.until())
                        .unwrap_or(since)
                        .max(tracked.since()),
                ),
                Health::Bad | Health::Unknown => None,
            },
        };
        // A finding that has just ended is returned even if its end lies before the range. Otherwise the watcher would
        // never close it.
        let is_newly_closed = until.is_some() && tracked.until().is_none();
        if tracked.since() >= range.end || (until.is_some_and(|until| until < range.start) && !is_newly_closed) {
            continue;
        }
        let mut current = match detected {
            Some(candidate) if covers_beginning(tracked, &candidate) && candidate.finding.until() == until => candidate,
            detected => {
                let mut finding = detected
                    .as_ref()
                    .filter(|candidate| covers_beginning(tracked, candidate))
                    .map_or(tracked, |candidate| &candidate.finding)
                    .clone();
                *finding.state().2 = until;
                let finding = recounted(context, checks, finding)?;
                detected.map_or_else(|| finding.clone().into(), |candidate| candidate.with(finding.clone()))
            }
        };
        // The steps of a metric depend on the length of the range.
        if let Finding::Fault(fault) = &mut current.finding
            && fault.detail(DetailKind::Metric).is_some()
        {
            fault.since = tracked.since();
        }
        let (id, of_incident, _) = current.finding.state();
        *id = tracked.id().to_owned();
        *of_incident = incident.id.clone();
        found.push(current);
    }
    Ok(())
}

/// Whether `found` reaches back to when the tracked finding began.
///
/// The detected finding can be used as it is if it has seen the real start and agrees on the end. Otherwise the
/// statistics are counted again for the right times.
fn covers_beginning(tracked: &Finding, found: &RelatedFinding) -> bool {
    found.finding.since() <= tracked.since() || begin_together(found.finding.since(), tracked.since())
}

/// Whether `found` is a more precise report of the tracked fault.
///
/// It takes a minute to see that a fault is limited to one value. The narrower finding then takes over the
/// tracked one, but only if it is the sole match.
fn is_refinement(tracked: &Finding, found: &RelatedFinding) -> bool {
    is_unclaimed(tracked, found) && found.fault().zip(tracked.fault()).is_some_and(|(new, old)| new.refines(old))
}

/// Whether `found` has no incident yet and overlaps the tracked finding in time.
fn is_unclaimed(tracked: &Finding, found: &RelatedFinding) -> bool {
    found.finding.incident().is_empty() && !found.finding.times().intersect(tracked.times()).is_empty()
}

impl Finding {
    /// Whether two findings are about the same trouble, apart from their times.
    pub(crate) fn is_same_as(&self, other: &Finding) -> bool {
        match (self, other) {
            (Finding::Fault(ours), Finding::Fault(other)) => {
                let exceptions = ours.detail(DetailKind::Exception).zip(other.detail(DetailKind::Exception));
                ours.location() == other.location()
                    && ours.shares_operation(other)
                    && exceptions.is_none_or(|(ours, other)| ours.names == other.names)
            }
            // A pattern changes as more shapes join it.
            (Finding::Pattern(ours), Finding::Pattern(other)) => {
                ours.service == other.service && (ours.pattern == other.pattern || ours.since == other.since)
            }
            (Finding::Fault(_), Finding::Pattern(_)) | (Finding::Pattern(_), Finding::Fault(_)) => false,
        }
    }
}

/// A finding with the figures of its time within the examined time, and its old baseline. It stays as it is if they cannot be
/// counted.
fn recounted(context: &mut FindingsContext<'_>, checks: Checks<'_>, finding: Finding) -> Result<Finding, QueryError> {
    let times = finding.times().intersect(context.window());
    if times.is_empty() {
        return Ok(finding);
    }
    Ok(match finding {
        Finding::Fault(mut fault) => {
            if let Some(now) = measure(context, checks.evidence, &fault, times, times)? {
                fault.during = now.during.stats();
                fault.counted = times;
                count_sent(context, checks.evidence, &mut fault)?;
            }
            if fault.until.is_none() {
                checks.readings.is_good(&mut fault, times.start);
            }
            Finding::Fault(fault)
        }
        Finding::Pattern(mut pattern) => {
            if let Some((records, _)) = count_matches(context, checks.sources.logs, &pattern.query, times)? {
                pattern.records = records;
                pattern.counted = times;
            }
            if let Some(filter) = context.parse(&pattern.query, Signal::Logs) {
                pattern.record = context.newest(checks.sources.logs, filter, times, 1)?.records.pop();
            }
            Finding::Pattern(pattern)
        }
    })
}

fn health(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    finding: &Finding,
    calm: Duration,
) -> Result<Health, QueryError> {
    let end = context.request.range.end.saturating_sub(SETTLE);
    // An instance that keeps crashing is healthy most of the time.
    let calm = if finding.fault().is_some_and(|fault| fault.episodes > 1) { calm.max(CALM[2]) } else { calm };
    for times in CALM_TIMES {
        let recent = TimeRange { start: end.saturating_sub(calm * times), end };
        // A period that reaches back before the finding would count the healthy time before it as recovery. A silence
        // is exempt, because its test ignores the time before it.
        if recent.start < finding.since() && finding.fault().is_none_or(|fault| fault.kind != FaultKind::Silence) {
            break;
        }
        let health = health_in(context, checks, finding, recent)?;
        if health != Health::Unknown {
            return Ok(health);
        }
    }
    Ok(Health::Unknown)
}

/// Whether a finding has gone well for one of the last minutes, after a person closed it.
fn has_paused(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    finding: &Finding,
    closed: Timestamp,
) -> Result<bool, QueryError> {
    let range = context.request.range;
    let minute = Duration::from_secs(60);
    for number in 0..PAUSE_MINUTES {
        let end = range.end.saturating_sub(SETTLE + minute * number);
        let time = TimeRange { start: end.saturating_sub(minute), end };
        if time.start < closed {
            continue;
        }
        if let Health::Good(_) = health_in(context, checks, finding, time)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn health_in(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    finding: &Finding,
    time: TimeRange,
) -> Result<Health, QueryError> {
    match finding {
        Finding::Fault(fault) => health_of_fault(context, checks, fault, time),
        Finding::Pattern(pattern) => health_of_pattern(context, checks, pattern, time),
    }
}

fn health_of_fault(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    fault: &Fault,
    recent: TimeRange,
) -> Result<Health, QueryError> {
    let Checks { evidence, readings, .. } = checks;
    let good_if = |is_good: Option<bool>| {
        is_good.map_or(Health::Unknown, |is_good| if is_good { Health::Good(recent.start) } else { Health::Bad })
    };
    let mut count = |query_text: &str, range| count_matches(context, evidence.spans, query_text, range);
    // Each kind has its own test. A wait must have lost three quarters of its increase. A missing log line has no query
    // to count it with, so it always passes, and ends as soon as the detector stops reporting it.
    Ok(match fault.kind {
        FaultKind::Backlog | FaultKind::Down | FaultKind::Cpu | FaultKind::Memory => {
            good_if(readings.is_good(&mut fault.clone(), recent.start))
        }
        FaultKind::Wait => {
            let halfway =
                fault.detail.as_ref().map_or(0.0, |detail| detail.before + (detail.value - detail.before) / 4.0);
            good_if(median_wait(evidence.sample, fault, recent).map(|nanos| (nanos as f64) < halfway))
        }
        FaultKind::Silence => {
            match count(&fault.query, TimeRange { start: recent.start.max(fault.since), ..recent })? {
                Some((_, times)) => times.first().map_or(Health::Bad, |first| Health::Good(Timestamp(first.0 - 1))),
                None => Health::Unknown,
            }
        }
        FaultKind::Traffic => {
            let usual = per_second(fault.before.affected, fault.baseline);
            good_if(count(&fault.query, recent)?.map(|(spans, _)| per_second(spans, recent) >= BACK_PART * usual))
        }
        FaultKind::Missing => {
            let Some(step) = fault.detail(DetailKind::MissingSpans) else { return Ok(Health::Good(recent.start)) };
            let requests = count(&fault.query, recent)?;
            let steps = count(&step.query, recent)?;
            let is_back = match (requests, steps) {
                (Some((requests, _)), Some((steps, _))) if requests >= 5 => {
                    Some(steps as f64 >= BACK_PART * step.before * requests as f64)
                }
                _ => None,
            };
            good_if(is_back)
        }
        FaultKind::Failure | FaultKind::Delay | FaultKind::Refusals => {
            let Some(now) = measure(context, evidence, fault, recent, recent)?.map(|now| now.during.unmasked()) else {
                return Ok(Health::Unknown);
            };
            // A canary that was rolled back has no more spans, while its service goes on.
            if now.all == 0 && fault.only.is_some() && recent.end.since(recent.start) >= CALM[1] {
                let others = sample(context, evidence, &for_service(fault.reporter()), recent, 1)?;
                return Ok(good_if((!others.is_empty()).then_some(true)));
            }
            good_if(is_like_before(fault, now))
        }
    })
}

/// Converts a count to a rate, over at least one second.
fn per_second(spans: u64, time: TimeRange) -> f64 {
    spans as f64 / time.end.since(time.start).as_secs_f64().max(1.0)
}

/// Whether recent spans are more like those before a fault than like those during it; `None` if they are too few to tell.
fn is_like_before(fault: &Fault, now: Cell) -> Option<bool> {
    let [before, during] = [&fault.before, &fault.during].map(|of| Cell { all: of.stats.requests, bad: of.affected });
    // The figures of a fault that is ending already are diluted.
    let low = if before.all == 0 { during.smoothed_share() / 20.0 } else { before.smoothed_share() };
    let high = during.smoothed_share().max(low * 1.4).min(0.9);
    let low = low.min(high / 1.4);
    // A sequential probability ratio test: each bad span is evidence for the share during the fault, and each good span
    // for the share before it. Between the two thresholds the result stays undecided.
    let for_fault = now.bad as f64 * (high / low).ln() + now.inverted().bad as f64 * ((1.0 - high) / (1.0 - low)).ln();
    if for_fault >= LIKELIER_CONFIRMING || is_confirmed(now, before) {
        Some(false)
    } else if for_fault <= -LIKELIER_CONFIRMING && now.all >= 3 {
        Some(true)
    } else {
        None
    }
}

fn health_of_pattern(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    pattern: &NewPattern,
    recent: TimeRange,
) -> Result<Health, QueryError> {
    let Some((records, _)) = count_matches(context, checks.sources.logs, &pattern.query, recent)? else {
        return Ok(Health::Unknown);
    };
    let [usual, expected] =
        [(pattern.before, pattern.baseline), (pattern.records, pattern.counted)].map(|(records, time)| {
            records as f64 / crate::finding::length_seconds(time) * crate::finding::length_seconds(recent)
        });
    // The message continues if it is above twice its baseline rate and keeps more than a tenth of its increase. One or
    // two records decide nothing.
    if records as f64 > (2.0 * usual).max(usual + (expected - usual) / 10.0) {
        return Ok(if records >= 3 { Health::Bad } else { Health::Unknown });
    }
    // A service that has died logs nothing either.
    let mut is_alive = false;
    let latest = range_tail(recent, CALM[0]);
    for snapshot in [checks.sources.spans, checks.sources.logs] {
        let filter = if !is_alive { context.parse(&for_service(&pattern.service), snapshot.signal()) } else { None };
        is_alive |= filter.map_or(Ok(false), |filter| {
            context.newest(snapshot, filter, latest, 1).map(|found| !found.records.is_empty())
        })?;
    }
    // A rare message may be absent by chance. Several records must have been due, or the longest calm time must have
    // passed.
    let is_long_enough = expected >= f64::from(QUIET_CASES) || recent.end.since(recent.start) >= CALM[2];
    Ok(if is_alive && is_long_enough { Health::Good(recent.start) } else { Health::Unknown })
}
