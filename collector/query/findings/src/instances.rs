//! Finds instances that stop handling requests while others of their service go on.
//!
//! An instance that is killed or hangs looks the same in its own spans as one that is shut down. The difference is the harm: after
//! a scale-down or a rollout the others take over all its requests, and no caller notices. So a stop is a finding only if requests
//! are lost, callers or a gateway report errors from then on, or the instance had run out of memory.
//!
//! Start at [`stopped`].

use crate::context::FindingsContext;
use crate::described::last_time;
use crate::evidence::Evidence;
use crate::fault::{Detail, DetailKind, Fault, FaultKind, distance};
use crate::finding::{Finding, PatternSource, length_seconds};
use crate::measured::{count_matches, counted};
use crate::operations::OWN_SERVICE;
use crate::related::RelatedFinding;
use crate::sample::Instance;
use basics::Timestamp;
use executor::QueryError;
use insights::query_text::equals;
use model::{SpanKind, TimeRange};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The shortest stop. Exporters and agents may hold spans back for 30 seconds.
const STOP_MIN: Duration = Duration::from_secs(40);
/// An instance must have handled this many sampled requests before.
const REQUESTS_MIN: usize = 20;
/// Its share of the requests is taken from at most this many of its last ones.
const SHARE_REQUESTS: usize = 200;
/// A rollout starts a new instance at most this long before it stops an old one.
const SURGE: Duration = Duration::from_secs(120);
/// Requests and errors are compared for this long on each side of a stop.
const COMPARED: Duration = Duration::from_secs(90);
/// The errors of a stop begin within this time, which includes the callers' timeouts.
const NOTICED_WITHIN: Duration = Duration::from_secs(35);
/// The loss of a smaller share of the requests cannot be told from a change in load.
const LOST_SHARE_MIN: f64 = 0.2;
/// The requests fall by this many standard deviations of a Poisson count.
const LOST_DEVIATIONS: f64 = 4.0;
/// Stops that are examined even if fewer findings are requested; the latest ones.
const EXAMINED_MIN: usize = 20;

/// A time in which an instance handled none of the sampled requests.
struct Stop<'a> {
    service: &'a str,
    key: u64,
    instance: &'a Instance,
    /// Its last sampled request.
    last_span: usize,
    /// When its last request began.
    since: Timestamp,
    /// Its next request, or the first one of its replacement.
    until: Option<Timestamp>,
    /// Its share of the requests before.
    share: f64,
    /// The instances that were running, with this one.
    running: usize,
}

/// Returns one fault for the instances of a service that stop together. `found` has the findings that may show their harm.
pub(crate) fn stopped(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    logs: &Snapshot,
    found: &[RelatedFinding],
) -> Result<Vec<RelatedFinding>, QueryError> {
    let services: BTreeSet<&str> = evidence.sample.operations.iter().map(|operation| &*operation.service).collect();
    let mut stops: Vec<Stop<'_>> = Vec::new();
    for service in services.into_iter().filter(|service| *service != OWN_SERVICE) {
        stops.extend(find_stops(context, evidence, service));
    }
    stops.sort_by_key(|stop| std::cmp::Reverse(stop.since));
    context.keep_examined(&mut stops, EXAMINED_MIN, |stop| stop.service);
    stops.sort_by_key(|stop| std::cmp::Reverse(stop.since));
    let mut faults: Vec<Fault> = Vec::new();
    for stop in stops.into_iter().rev() {
        let Some(fault) = examine(context, evidence, logs, found, stop)? else { continue };
        let together = faults
            .iter_mut()
            .find(|known| known.service == fault.service && distance(known.since, fault.since) <= NOTICED_WITHIN);
        match together {
            Some(known) => absorb(known, fault),
            None => faults.push(fault),
        }
    }
    let mut stopped = Vec::new();
    for fault in faults {
        stopped.extend(
            counted(context, evidence, fault)?.map(|fault| RelatedFinding::from_instances(fault, evidence.sample)),
        );
    }
    Ok(stopped)
}

fn absorb(known: &mut Fault, other: Fault) {
    known.until = known.until.zip(other.until).map(|(own, others)| own.max(others));
    if let Some((own, others)) = known.detail.as_mut().zip(other.detail) {
        own.names.extend(others.names);
        own.value += others.value;
    }
}

/// The stops of a service's instances that reach into the range, and that no new instance has made up for in time.
fn find_stops<'a>(context: &FindingsContext<'_>, evidence: Evidence<'a>, service: &'a str) -> Vec<Stop<'a>> {
    let sample = evidence.sample;
    let spans = evidence
        .time_series
        .requests(service)
        .into_iter()
        .flat_map(|operation| sample.spans(operation, context.window()));
    let mut spans: Vec<usize> =
        spans.copied().filter(|at| sample.spans[*at].is_in_slice && sample.spans[*at].instance != 0).collect();
    spans.sort_by_key(|at| sample.spans[*at].start);
    let requests: Vec<(Timestamp, u64)> =
        spans.iter().map(|at| (Timestamp(sample.spans[*at].start), sample.spans[*at].instance)).collect();
    let mut by_instance: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
    for (index, (_, instance)) in requests.iter().enumerate() {
        by_instance.entry(*instance).or_default().push(index);
    }
    let mut stops = Vec::new();
    for (key, own) in &by_instance {
        for (number, index) in own.iter().copied().enumerate().skip(REQUESTS_MIN) {
            let next = own.get(number + 1).copied().unwrap_or(requests.len());
            let from = number.saturating_sub(SHARE_REQUESTS);
            let share = (number - from) as f64 / (index - own[from]) as f64;
            let since = requests[index].0;
            // If n of the others' requests were due to it, chance gives it none with a probability below e^-n.
            if ((next - index - 1) as f64 * share) < context.likelier_min
                || requests[next - 1].0.since(since) < STOP_MIN
            {
                continue;
            }
            let running: BTreeSet<u64> =
                requests[own[number - REQUESTS_MIN]..=index].iter().map(|(_, key)| *key).collect();
            let until = requests.get(next).map(|(time, _)| *time);
            stops.push(Stop {
                service,
                key: *key,
                last_span: spans[index],
                instance: &sample.instances[key],
                since,
                until,
                share,
                running: running.len(),
            });
        }
    }
    // Each new instance replaces one that has gone for good, in the order of time.
    let mut arrivals: Vec<(Timestamp, u64)> = by_instance.values().map(|own| requests[own[0]]).collect();
    arrivals.retain(|(time, _)| time.since(requests[0].0) > STOP_MIN);
    arrivals.sort_unstable();
    stops.sort_by_key(|stop| stop.since);
    for stop in stops.iter_mut().filter(|stop| stop.until.is_none()) {
        let replacement =
            arrivals.iter().position(|(time, key)| *key != stop.key && time.saturating_add(SURGE) >= stop.since);
        stop.until = replacement.map(|index| arrivals.remove(index).0);
    }
    // The stop of the only instance is a silence.
    stops.retain(|stop| {
        stop.running > 1
            && stop
                .until
                .is_none_or(|until| until >= context.request.range.start && until.since(stop.since) >= STOP_MIN)
    });
    stops
}

/// Returns the fault of a stop, unless it did no harm.
fn examine(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    logs: &Snapshot,
    found: &[RelatedFinding],
    mut stop: Stop<'_>,
) -> Result<Option<Fault>, QueryError> {
    let all_query = evidence.time_series.requests_query(stop.service);
    let name = &stop.instance.names[0];
    let query = format!("{all_query} {}", equals(stop.instance.field, name));
    let end = stop.until.unwrap_or(context.grid.end());
    if !evidence.sample.is_complete {
        // Its last request lies between two slices.
        let next_slice = evidence.sample.slices.iter().find(|slice| slice.start > stop.since);
        let time = TimeRange { start: stop.since, end: next_slice.map_or(end, |slice| slice.start) };
        stop.since = last_time(context, evidence, &query, time)?.unwrap_or(stop.since);
    }
    let since = Timestamp(stop.since.0.saturating_add(1));
    // The ends of all that shows the harm. The stop is over with the last of them, even if no instance comes back.
    let mut harm_ends: Vec<Option<Timestamp>> = Vec::new();
    // A gateway's errors name no service, so they are no evidence if another one stopped answering at that time.
    let is_gateway_busy = found.iter().filter_map(RelatedFinding::fault).any(|fault| {
        let is_unavailable = fault.is_unanswered() || matches!(fault.kind, FaultKind::Silence | FaultKind::Down);
        is_unavailable
            && fault.called.is_none()
            && *fault.service != *stop.service
            && distance(fault.since, stop.since) <= NOTICED_WITHIN / 2
    });
    for other in found {
        if !(is_gateway_busy && other.finding.is_of_gateway()) && shows_harm(context, logs, &stop, other)? {
            harm_ends.push(other.finding.until());
        }
    }
    let settled = end.min(Timestamp(evidence.sample.settled));
    let first = TimeRange { start: since, end: since.saturating_add(COMPARED).min(settled) };
    if has_lost_requests(context, evidence, &stop, &all_query, first)? {
        let last = TimeRange { start: settled.saturating_sub(COMPARED).max(since), end: settled };
        let goes_on = last == first || has_lost_requests(context, evidence, &stop, &all_query, last)?;
        harm_ends.push((!goes_on).then_some(last.start));
    }
    if harm_ends.is_empty() {
        return Ok(None);
    }
    let harm_end = harm_ends.into_iter().collect::<Option<Vec<_>>>().and_then(|ends| ends.into_iter().max());
    let until = stop.until.into_iter().chain(harm_end).min();
    if until.unwrap_or(end).since(since) < STOP_MIN || until.is_some_and(|until| until < context.request.range.start) {
        return Ok(None);
    }
    let detail =
        Detail { value: 1.0, before: stop.running as f64, query, ..DetailKind::Instances.describe([name.clone()]) };
    Ok(Some(Fault { until, detail: Some(detail), ..Fault::new(FaultKind::Instance, stop.service, all_query, since) }))
}

/// Whether a finding shows that a stop was not orderly.
fn shows_harm(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    stop: &Stop<'_>,
    other: &RelatedFinding,
) -> Result<bool, QueryError> {
    // The few errors that many rollouts cause are over within seconds.
    let lasts = if other.is_saturation() { Duration::ZERO } else { STOP_MIN / 2 };
    if other.finding.active_time().end < stop.since.saturating_add(lasts) {
        return Ok(false);
    }
    match &other.finding {
        Finding::Fault(fault) if *fault.service != *stop.service => Ok(false),
        Finding::Fault(fault) if matches!(fault.kind, FaultKind::Memory | FaultKind::Heap | FaultKind::Gc) => {
            Ok(other.instances.contains_key(&stop.key))
        }
        Finding::Fault(fault) => {
            let is_unreachable =
                fault.kind == FaultKind::Down || (fault.kind == FaultKind::Failure && fault.caller.is_some());
            Ok(is_unreachable && distance(fault.since, stop.since) <= NOTICED_WITHIN)
        }
        Finding::Pattern(pattern) if pattern.source == PatternSource::Upstream && pattern.is_error => {
            // The pattern may have had earlier bursts, so its start says nothing.
            let before = TimeRange { start: stop.since.saturating_sub(NOTICED_WITHIN), end: stop.since };
            let after = TimeRange { start: stop.since, end: stop.since.saturating_add(NOTICED_WITHIN) };
            let earlier = count_matches(context, logs, &pattern.query, before)?;
            let later = count_matches(context, logs, &pattern.query, after)?;
            Ok(earlier.zip(later).is_some_and(|((earlier, _), (later, _))| later > 2 * earlier + 1))
        }
        Finding::Pattern(_) => Ok(false),
    }
}

/// Whether the other instances have taken over less than half of the requests in a time.
fn has_lost_requests(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    stop: &Stop<'_>,
    all_query: &str,
    time: TimeRange,
) -> Result<bool, QueryError> {
    // Lost messages would show as a backlog, and lost calls in the spans of their callers. Without that, the work has just ended.
    let sample = evidence.sample;
    let is_from_outside =
        sample.class(stop.last_span).kind == SpanKind::Server && sample.parent(stop.last_span).is_none();
    if stop.share < LOST_SHARE_MIN || time.is_empty() || !is_from_outside {
        return Ok(false);
    }
    let before = TimeRange { start: stop.since.saturating_sub(COMPARED), end: stop.since };
    let earlier = count_matches(context, evidence.spans, all_query, before)?;
    let later = count_matches(context, evidence.spans, all_query, time)?;
    let Some(((earlier, _), (later, _))) = earlier.zip(later) else { return Ok(false) };
    let expected = earlier as f64 / length_seconds(before) * length_seconds(time);
    let lost = expected - later as f64;
    Ok(lost >= expected * stop.share / 2.0 && lost >= LOST_DEVIATIONS * expected.sqrt())
}
