//! Incidents that are tracked over time. They stay in every result until their recovery is seen, however long that takes.
//!
//! Always true:
//! - a tracked finding keeps its id, its start and its baseline when the examined time has moved past them;
//! - it ends only when its work is seen to go well. Missing data is not recovery;
//! - one that a person has closed is ongoing again when it gets clearly worse ([`super::worsening`]);
//! - the symptoms of a tracked fault are not tracked themselves, since the next fault may have the same ones.
//!
//! Start at [`merge`]. [`super::life`] decides what is tracked.

use crate::context::{FindingsContext, QUIET_CASES};
use crate::described::sample;
use crate::episodes::{BAD_MIN, Cell, LIKELIER_CONFIRMING, is_confirmed};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, MESSAGE_ID_KEY, distance};
use crate::finding::{Finding, NewPattern, PatternSource};
use crate::measured::{count_matches, measure};
use crate::messages::range_tail;
use crate::periods::count_from;
use crate::readings::Readings;
use crate::related::RelatedFinding;
use crate::sources::FindingsSources;
use crate::stops::count_sent;
use crate::tracked_incident::TrackedIncident;
use crate::waits::median_wait;
use crate::worsening::revived;
use basics::Timestamp;
use executor::QueryError;
use insights::query_text::for_service;
use model::TimeRange;
use std::time::Duration;

/// Work must go well for the first of these times. An incident that has come back needs the second, and so does trouble that was
/// rare: with [`SETTLE`] and the interval between checks, that still ends an incident within five minutes.
const CALM: [Duration; 2] = [Duration::from_secs(2 * 60), Duration::from_secs(4 * 60)];
/// Work that has hardly any spans is watched for these times too, until it has enough.
const LONG_CALM: [Duration; 2] = [Duration::from_secs(20 * 60), Duration::from_secs(60 * 60)];
/// Trouble that has come back this often is a loop, whose pauses are no recovery.
const LOOP_RECURRENCES: u8 = 3;
/// The start of a finding moves by up to this much as late spans arrive, or with the width of the cells.
const START_MOVES: Duration = Duration::from_secs(45);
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
    let tracked_findings = incidents.flat_map(|incident| incident.followed().map(move |finding| (incident, finding)));
    // All take their detected findings first. One that began with a tracked finding must not go to another that it merely resembles.
    let mut claims: Vec<_> = tracked_findings.map(|(incident, tracked)| (incident, tracked, Vec::new())).collect();
    for is_claimed in [has_same_start, is_continuation] {
        for (_, tracked, detected) in &mut claims {
            detected.extend(found.extract_if(.., |candidate| {
                is_unclaimed(tracked, candidate) && is_claimed(tracked, &candidate.finding)
            }));
        }
    }
    let starts: Vec<Finding> = claims.iter().map(|(_, tracked, _)| (*tracked).clone()).collect();
    for (incident, tracked, mut detected) in claims {
        if detected.is_empty() && found.iter().filter(|candidate| is_refinement(tracked, candidate)).count() == 1 {
            detected.extend(found.extract_if(.., |candidate| is_refinement(tracked, candidate)));
        }
        let mut detected = detected.into_iter().max_by_key(|candidate| candidate.finding.active_time().end);
        let seen =
            detected.as_ref().map(|candidate| &candidate.finding).filter(|seen| !is_peak(tracked, seen)).cloned();
        let seen = seen.as_ref();
        // A later fault must not count for it. Without one, failures with another cause keep it open: nothing else reports them.
        let mut tracked = tracked.clone();
        let has_successor = starts.iter().any(|other| is_successor(&tracked, tracked.since(), other));
        if let Finding::Fault(fault) = &mut tracked
            && fault.until.is_none()
            && has_successor
        {
            fault.narrow();
        }
        let until = match tracked.until() {
            // The range lies in the past, and the finding was still ongoing at its end.
            Some(until) if until >= range.end => None,
            Some(until) if starts.iter().any(|other| other.until().is_none() && other.is_same_as(&tracked)) => {
                Some(until)
            }
            Some(until) => {
                let Checks { sources, evidence, .. } = checks;
                if let Some(again) = recurrence(context, checks, incident, &tracked, seen)? {
                    found.extend(detected.take().map(|candidate| candidate.with(again)));
                    Some(until)
                } else if incident.is_dismissed
                    && sources.watch.is_some()
                    && !is_reported_anew(&tracked, until, found, &starts)
                    && let Some(worse) = revived(context, sources, evidence, incident, &tracked, seen)?
                {
                    tracked = worse;
                    None
                } else {
                    Some(until)
                }
            }
            None => find_end(context, checks, incident, &tracked, seen, &starts)?,
        };
        let tracked = &tracked;
        // A finding that has just ended is returned even if its end lies before the range. Otherwise the watcher would
        // never close it.
        let is_newly_closed = until.is_some() && tracked.until().is_none();
        if tracked.since() >= range.end || (until.is_some_and(|until| until < range.start) && !is_newly_closed) {
            continue;
        }
        let mut finding = updated(context, checks, tracked, seen, until)?;
        let (id, of_incident, _) = finding.state();
        *id = tracked.id().to_owned();
        *of_incident = incident.id.clone();
        let mut current = match detected {
            Some(candidate) => candidate.with(finding),
            None => finding.into(),
        };
        if !incident.is_dismissed && until.is_some() {
            current.closed = incident.closed;
        }
        found.push(current);
    }
    Ok(())
}

/// Whether a finding that began after `closed` reports the same trouble, or a later fault in its service that makes it look worse.
fn is_reported_anew(tracked: &Finding, closed: Timestamp, found: &[RelatedFinding], starts: &[Finding]) -> bool {
    let kind = |finding: &Finding| finding.fault().map(|fault| fault.kind);
    let mut others = found.iter().map(|related| &related.finding).chain(starts);
    others.any(|other| {
        let is_same = other.until().is_none() && other.since() > closed && other.is_same_as(tracked);
        is_same || (kind(other) == kind(tracked) && is_successor(tracked, closed, other))
    })
}

fn has_same_start(tracked: &Finding, found: &Finding) -> bool {
    found.is_same_as(tracked) && distance(found.since(), tracked.since()) <= SETTLE
}

/// Whether a detected finding with another start is a tracked one: after a pause, or as seen through wider cells.
fn is_continuation(tracked: &Finding, found: &Finding) -> bool {
    let is_part = tracked
        .fault()
        .zip(found.fault())
        .is_none_or(|(old, new)| new.operations.iter().all(|name| old.operations.contains(name)));
    let is_within = found.since() < tracked.since() || (is_part && found.since() < tracked.active_time().end);
    tracked.is_repeated_by(found) || (found.is_same_as(tracked) && is_within)
}

/// Decides when an ongoing finding has ended; `None` if it has not. `all` has every tracked finding.
fn find_end(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    incident: &TrackedIncident,
    tracked: &Finding,
    detected: Option<&Finding>,
    all: &[Finding],
) -> Result<Option<Timestamp>, QueryError> {
    let kind = tracked.fault().map(|fault| fault.kind);
    // The first request ends a silence or a stop. Dead letters are counted over the calm time already.
    if let Some(detected) = detected
        && matches!(kind, Some(FaultKind::Silence | FaultKind::Instance | FaultKind::DeadLetters))
    {
        return Ok(detected.until());
    }
    let calm = match incident.recurrences {
        0 => CALM[0],
        1..LOOP_RECURRENCES => CALM[1],
        _ => LONG_CALM[0],
    };
    let last = detected.map(|detected| Timestamp(detected.active_time().end.0 - 1));
    // Apart from that, only a watcher's check may end a finding, so that an ordinary query agrees with the alert.
    if checks.sources.watch.is_none() || last.is_some_and(|last| context.request.range.end.since(last) < calm) {
        return Ok(None);
    }
    // Its work was seen to recover, and is bad now because of a later fault that its query cannot leave out.
    if let Some(until) = detected.and_then(Finding::until)
        && all.iter().any(|other| is_successor(tracked, until, other))
    {
        return Ok(Some(until));
    }
    // The detectors also lose a fault when it outlasts their baseline or its data stops. So recovery is tested
    // against the stored baseline (docs/design/findings.md#incidents).
    Ok(match health(context, checks, tracked, calm)? {
        Health::Good(since) => Some(last.unwrap_or(since).max(tracked.since())),
        Health::Bad | Health::Unknown => None,
    })
}

/// Whether `other` is an ongoing fault that began after a time, and hits the service of a tracked one.
fn is_successor(tracked: &Finding, after: Timestamp, other: &Finding) -> bool {
    other.since() > after
        && other.until().is_none()
        && tracked.fault().zip(other.fault()).is_some_and(|(ours, other)| {
            other.reporter() == ours.reporter()
                || other.passed_on_by.iter().any(|service| **service == *ours.reporter())
        })
}

/// The part of a detected finding that came after the tracked one had ended, as a finding with its own start and figures.
///
/// It must be clearly bad again. One that a person closed must also have paused since, or it would reopen at once.
fn recurrence(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    incident: &TrackedIncident,
    tracked: &Finding,
    detected: Option<&Finding>,
) -> Result<Option<Finding>, QueryError> {
    let Some((detected, until)) = detected.zip(tracked.until()) else { return Ok(None) };
    if detected.until().is_some() || detected.active_time().end <= until.saturating_add(CALM[0]) {
        return Ok(None);
    }
    let calm_at = if incident.is_dismissed {
        find_pause(context, checks, tracked, until)?
    } else {
        Some(until.saturating_add(CALM[0]))
    };
    let Some(calm_at) = calm_at else { return Ok(None) };
    if health(context, checks, tracked, CALM[0])? != Health::Bad {
        return Ok(None);
    }
    let mut again = detected.clone();
    match &mut again {
        Finding::Pattern(pattern) => count_from(context, checks.sources, pattern, calm_at)?,
        Finding::Fault(fault) => {
            let later = TimeRange { start: calm_at, ..context.window() };
            let first = count_matches(context, checks.evidence.spans, &fault.query, later)?
                .and_then(|(_, times)| times.first().copied());
            fault.since = first.unwrap_or(calm_at);
            fault.episodes = 1;
            again = recounted(context, checks, again, later)?;
        }
    }
    Ok(Some(again))
}

/// A tracked finding with its present figures and this end.
fn updated(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    tracked: &Finding,
    detected: Option<&Finding>,
    until: Option<Timestamp>,
) -> Result<Finding, QueryError> {
    // What has ended keeps the figures of its resolution, whatever has happened to its work since.
    if until.is_some() && tracked.until().is_some() {
        if checks.sources.watch.is_some() {
            return Ok(tracked.clone());
        }
        return recounted(
            context,
            checks,
            tracked.clone(),
            tracked.fault().map_or(TimeRange::ALL, |fault| fault.counted),
        );
    }
    // A much earlier start takes in another fault.
    let Some(detected) = detected.filter(|detected| tracked.since().since(detected.since()) <= START_MOVES) else {
        let mut finding = tracked.clone();
        *finding.state().2 = until;

        return recounted(context, checks, finding, detected.map_or(TimeRange::ALL, Finding::active_time));
    };
    let mut finding = detected.clone();
    *finding.state().2 = until;
    let is_later = detected.since().since(tracked.since()) > START_MOVES;
    match (&mut finding, tracked) {
        (Finding::Fault(fault), Finding::Fault(old)) => {
            fault.worsened = old.worsened;
            // While no other messages arrive, a poison message looks like a consumer that fails for all.
            if old.detail(DetailKind::Messages).is_some()
                && fault.shared.iter().any(|shared| *shared.field == *MESSAGE_ID_KEY)
            {
                fault.detail.clone_from(&old.detail);
            }
            fault.release = old.release.clone().or(fault.release.take());
            fault.error = fault.error.take().or_else(|| old.error.clone());
            // The steps of a metric depend on the length of the range.
            if is_later || fault.detail(DetailKind::Metric).is_some() {
                fault.since = old.since;
            }
        }
        (Finding::Pattern(pattern), _) if is_later => pattern.since = tracked.since(),
        (Finding::Fault(_) | Finding::Pattern(_), _) => {}
    }
    Ok(finding)
}

/// Whether a detected finding is only the peak of a tracked one that has outlasted the examined time. Its baseline is then bad
/// itself, and a return to that would pass for a recovery.
fn is_peak(tracked: &Finding, detected: &Finding) -> bool {
    if tracked.infrastructure().is_some() {
        return false;
    }
    let [old, new] = [tracked, detected].map(|finding| match finding {
        Finding::Fault(fault) => Cell { all: fault.before.stats.requests, bad: fault.before.affected },
        Finding::Pattern(pattern) => {
            Cell { all: pattern.baseline.end.since(pattern.baseline.start).as_secs(), bad: pattern.before }
        }
    });
    let has_higher_threshold = tracked.fault().zip(detected.fault()).is_some_and(|(old, new)| {
        old.kind == FaultKind::Delay && new.slow_nanos > old.slow_nanos.map(|nanos| nanos.saturating_mul(2))
    });
    let is_within = detected.since().since(tracked.since()) > START_MOVES && tracked.until().is_none();
    is_within && (has_higher_threshold || is_confirmed(new, old))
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
    found.finding.incident().is_empty() && !found.finding.active_time().intersect(tracked.times()).is_empty()
}

/// A finding with the figures of its time within `bounds` and the examined time, and its old baseline. It stays as it is if they cannot be
/// counted.
fn recounted(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    finding: Finding,
    bounds: TimeRange,
) -> Result<Finding, QueryError> {
    let times = finding.times().intersect(bounds).intersect(context.window());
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
            let snapshot = checks.sources.snapshot_of(pattern.source);
            if let Some((records, _)) = count_matches(context, snapshot, &pattern.query, times)? {
                pattern.records = records;
                pattern.counted = times;
            }
            pattern.record = context.newest(snapshot, &pattern.query, times, 1)?.first().cloned();
            // Its rate must not shrink while its end is awaited.
            if let Some(last) = &pattern.record {
                pattern.counted.end = Timestamp(last.position.time.0.saturating_add(1));
            }
            if pattern.source == PatternSource::ReturnedInSpans {
                pattern.record = None;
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
    for length in CALM.into_iter().chain(LONG_CALM).filter(|length| *length >= calm) {
        let recent = TimeRange { start: end.saturating_sub(length), end };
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

/// Finds one of the last minutes in which a finding has gone well after a person closed it, and returns its end.
fn find_pause(
    context: &mut FindingsContext<'_>,
    checks: Checks<'_>,
    finding: &Finding,
    closed: Timestamp,
) -> Result<Option<Timestamp>, QueryError> {
    let range = context.request.range;
    let minute = Duration::from_secs(60);
    for number in 0..PAUSE_MINUTES {
        let end = range.end.saturating_sub(SETTLE + minute * number);
        let time = TimeRange { start: end.saturating_sub(minute), end };
        if time.start < closed {
            continue;
        }
        if let Health::Good(_) = health_in(context, checks, finding, time)? {
            return Ok(Some(end));
        }
    }
    Ok(None)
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
        FaultKind::Backlog
        | FaultKind::Down
        | FaultKind::Cpu
        | FaultKind::Memory
        | FaultKind::Heap
        | FaultKind::Gc
        | FaultKind::Pool
        | FaultKind::Threads
        | FaultKind::Workers
        | FaultKind::Breaker
        | FaultKind::DeadLetters
        | FaultKind::Unsettled
        | FaultKind::Infrastructure(_) => good_if(readings.is_good(&mut fault.clone(), recent.start)),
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
        FaultKind::Instance => {
            let Some(stopped) = &fault.detail else { return Ok(Health::Unknown) };
            let is_back = count(&stopped.query, recent)?.is_some_and(|(spans, _)| spans > 0);
            let least =
                per_second(fault.before.affected, fault.baseline) * (1.0 - stopped.value / stopped.before / 2.0);
            good_if(count(&fault.query, recent)?.map(|(spans, _)| is_back || per_second(spans, recent) >= least))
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
            let Some(measured) = measure(context, evidence, fault, recent, recent)? else { return Ok(Health::Unknown) };
            let now = measured.during.unmasked();
            // The users of a tenant that fails may only have given up for a while.
            let gone_after = if fault.before.stats.requests == 0 { CALM[1] } else { LONG_CALM[0] };
            // A canary that was rolled back has no more spans, while its service goes on.
            if measured.during.cell().all == 0 && fault.only.is_some() && recent.end.since(recent.start) >= gone_after {
                let others = sample(context, evidence, &for_service(fault.reporter()), recent, 1)?;
                return Ok(good_if((!others.is_empty()).then_some(true)));
            }
            // Rare failures would need far more good spans than come in time.
            let is_gone = now.bad == 0 && now.all >= BAD_MIN && recent.end.since(recent.start) >= CALM[1];
            good_if(if is_gone { Some(true) } else { is_like_before(fault, now) })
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
    let snapshot = checks.sources.snapshot_of(pattern.source);
    let Some((records, _)) = count_matches(context, snapshot, &pattern.query, recent)? else {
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
        is_alive = is_alive || !context.newest(snapshot, &for_service(&pattern.service), latest, 1)?.is_empty();
    }
    // A rare message may be absent by chance. Several records must have been due, or the longest calm time must have
    // passed.
    let is_long_enough = expected >= f64::from(QUIET_CASES) || recent.end.since(recent.start) >= CALM[1];
    Ok(if is_alive && is_long_enough { Health::Good(recent.start) } else { Health::Unknown })
}
