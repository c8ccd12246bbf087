//! Finds services that handle no more requests or messages, and sudden drops in traffic.
//!
//! Work that traced services send is compared with what these send: a service that is no longer called has not stopped. Other work
//! is compared with the time in which any sender was heard, so an outage of the collector stops nothing.

use crate::context::FindingsContext;
use crate::described::last_time;
use crate::episodes::runs;
use crate::evidence::Evidence;
use crate::fault::{CallTarget, Detail, DetailKind, Fault, FaultKind};
use crate::measured::{count_matches, counted};
use crate::operations::{OWN_SERVICE, Operation, spread};
use crate::origin;
use crate::related::RelatedFinding;
use basics::Timestamp;
use executor::QueryError;
use insights::grid::CELLS;
use insights::query_text::equals;
use model::{Environment, Peer, PeerKind, SHUTDOWN_KEY, SpanKind, TimeRange};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// The shortest silence. Exporters and agents may hold spans back for half of that.
pub(crate) const SILENCE_MIN: Duration = Duration::from_secs(60);
/// The shortest drop in traffic.
const DROP_MIN: Duration = Duration::from_secs(90);
/// Work must have been steady for this long before.
/// With a shorter time, a job that runs briefly would be reported as silent when it finishes.
const STEADY_MIN: Duration = Duration::from_secs(2 * 60);
/// A drop leaves at most this part of the traffic.
/// A higher share would report ordinary changes in load.
const DROP_PART_MAX: f64 = 0.4;
/// A silence is this many times as long as the usual pauses.
/// An earlier pause that comes within this factor counts as a precedent.
const PAUSES_TIMES: f64 = 3.0;
/// A shutdown is marked at most this long before or after the last request. With a longer time, a mark could hide an outage.
const SHUTDOWN_NOTICE: Duration = Duration::from_secs(60);
/// Requests that are looked at to learn who sends them.
const SENDERS_SAMPLED: usize = 50;

/// The requests of a service, or its messages from one queue.
struct Work<'a> {
    operations: Vec<&'a Operation>,
    /// The traced calls that most of it comes from.
    senders: BTreeSet<&'a Operation>,
    counts: [f64; CELLS],
    /// What it is compared with: those calls, or else seconds.
    reference: [f64; CELLS],
    /// The first cell in which it was seen.
    begins: usize,
}

/// `heard` has the cells in which anything was received.
pub(crate) fn stops(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    logs: &Snapshot,
    heard: &[bool; CELLS],
) -> Result<Vec<RelatedFinding>, QueryError> {
    let seconds = seconds_heard(context, heard);
    let end = context.grid.last_cell() + 1;
    let services: BTreeSet<&str> = evidence.time_series.all.keys().map(|operation| &*operation.service).collect();
    let mut found = Vec::new();
    // The queue-bridge's backlogs come from its metrics, which name the subscription.
    for service in services.into_iter().filter(|service| *service != OWN_SERVICE) {
        // Each queue is examined separately, because a consumer may hang while its service still handles other work.
        let mut groups: BTreeMap<(SpanKind, Option<&Peer>), Vec<&Operation>> = BTreeMap::new();
        for operation in evidence.time_series.requests(service) {
            let queue = operation.peer.as_ref().filter(|peer| peer.kind == PeerKind::Queue);
            groups.entry((operation.kind, queue)).or_default().push(operation);
        }
        for operations in groups.into_values() {
            let mut work = Work::new(evidence, operations, &seconds);
            // Most work never pauses, so its senders need not be looked for.
            let may_stop = work.counts[work.begins.min(end)..end].contains(&0.0) || work.drop(context, end).is_some();
            if !may_stop {
                continue;
            }
            work.compare_with_senders(evidence);
            let fault = match work.silence(context, end) {
                Some(cells) => silent(context, evidence, &work, cells, &seconds)?,
                None => work
                    .drop(context, end)
                    .map(|from| work.fault(evidence, FaultKind::Traffic, context.grid.time(from))),
            };
            let Some(fault) = fault else { continue };
            if is_marked_as_shutdown(context, logs, &fault)? {
                continue;
            }
            found.extend(counted(context, evidence, fault)?.map(RelatedFinding::from));
        }
    }
    Ok(found)
}

/// Tells whether a mark says that the service was stopped on purpose.
fn is_marked_as_shutdown(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    fault: &Fault,
) -> Result<bool, QueryError> {
    // Callers that still send to the service do not expect it to be gone.
    if fault.detail.as_ref().is_some_and(|detail| detail.kind == DetailKind::Sent && detail.value > 0.0) {
        return Ok(false);
    }
    let query = format!("{} event_name=mark {SHUTDOWN_KEY}=true", equals("service", &fault.service));
    // The start of a drop in traffic is known only to a cell.
    let cell = context.grid.time(1).since(context.grid.time(0));
    let notice = if fault.kind == FaultKind::Traffic { SHUTDOWN_NOTICE + cell } else { SHUTDOWN_NOTICE };
    let start = fault.since.saturating_sub(notice);
    let end = fault.since.saturating_add(notice);
    // A mark that names no environment applies to all.
    let unnamed = logs.in_environment(Some(&Environment(Environment::NONE.into())));
    for logs in [logs, &unnamed] {
        let marks = count_matches(context, logs, &query, TimeRange { start, end })?;
        if marks.is_some_and(|(count, _)| count > 0) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The seconds of each cell. A long time in which nothing was received does not count, unless it lasts until now.
fn seconds_heard(context: &FindingsContext<'_>, heard: &[bool; CELLS]) -> [f64; CELLS] {
    let grid = context.grid;
    let end = context.grid.last_cell() + 1;
    let width = grid.time(1).since(grid.time(0));
    let mut seconds =
        std::array::from_fn(|cell| grid.time(cell + 1).min(grid.end()).since(grid.time(cell)).as_secs_f64());
    for gap in runs(0..end, |cell| !heard[cell]) {
        let has_ended = gap.end < end;
        let length = width.saturating_mul(u32::try_from(gap.len()).unwrap_or(u32::MAX));
        if has_ended && length >= SILENCE_MIN {
            seconds[gap].fill(0.0);
        }
    }
    seconds
}

fn operation_counts<'a>(evidence: Evidence<'_>, operations: impl Iterator<Item = &'a Operation>) -> [f64; CELLS] {
    let mut counts = [0.0; CELLS];
    let time_series = operations.filter_map(|operation| evidence.time_series.get(operation));
    for (cell, represented, _) in time_series.flat_map(|series| series.counts()) {
        counts[cell] += represented as f64;
    }
    counts
}

fn total(values: &[f64], cells: Range<usize>) -> f64 {
    values[cells].iter().sum()
}

impl<'a> Work<'a> {
    fn new(evidence: Evidence<'a>, operations: Vec<&'a Operation>, seconds: &[f64; CELLS]) -> Work<'a> {
        let counts = operation_counts(evidence, operations.iter().copied());
        let begins = counts.iter().position(|count| *count > 0.0).unwrap_or(CELLS);
        Work { operations, senders: BTreeSet::new(), counts, reference: *seconds, begins }
    }

    fn compare_with_senders(&mut self, evidence: Evidence<'a>) {
        let sample = evidence.sample;
        let queue = &self.operations[0].peer;
        let all = self.operations.iter().flat_map(|operation| sample.spans(operation, TimeRange::ALL)).copied();
        let examined = spread(all.filter(|at| sample.spans[*at].is_whole).collect(), SENDERS_SAMPLED);
        let senders: Vec<&Operation> = examined
            .iter()
            .filter_map(|at| {
                sample.producer(*at).or_else(|| sample.ancestors(*at).find(|above| !sample.is_one_service(*above, *at)))
            })
            .map(|at| sample.operation(origin::counted(sample, at)))
            .collect();
        // If most of the work has a traced sender, those senders are the reference. A consumer whose traces are not
        // linked to their producers is compared with everything that is sent to its queue.
        if self.operations[0].kind == SpanKind::Consumer && queue.is_some() {
            let all = evidence.time_series.all.keys();
            self.senders = all
                .filter(|operation| {
                    operation.kind == SpanKind::Producer && operation.peer == *queue && !operation.is_duplicate
                })
                .collect();
        }
        // A message may carry the context of the request that sent it. That request goes on failing when nothing is sent.
        let are_better = self.senders.is_empty() || senders.iter().all(|sender| sender.kind == SpanKind::Producer);
        if senders.len() * 2 > examined.len() && are_better {
            self.senders = senders.into_iter().collect();
        }
        if !self.senders.is_empty() {
            self.reference = operation_counts(evidence, self.senders.iter().copied());
        }
    }

    /// How much of it there is for each unit of its reference, in some cells.
    fn ratio(&self, cells: Range<usize>) -> f64 {
        total(&self.counts, cells.clone()) / total(&self.reference, cells).max(1.0)
    }

    /// The stored spans for each request. Only these are evidence.
    fn stored_share(&self, evidence: Evidence<'_>) -> f64 {
        let time_series = self.operations.iter().filter_map(|operation| evidence.time_series.get(operation));
        let stored: u64 = time_series.flat_map(|series| series.counts()).map(|(.., stored)| stored).sum();
        stored as f64 / total(&self.counts, 0..CELLS).max(1.0)
    }

    fn lasts(context: &FindingsContext<'_>, cells: Range<usize>) -> Duration {
        context.grid.time(cells.end).min(context.grid.end()).since(context.grid.time(cells.start))
    }

    /// The latest cells of the range without any of it, although much was to be expected.
    fn silence(&self, context: &FindingsContext<'_>, end: usize) -> Option<Range<usize>> {
        let pauses: Vec<Range<usize>> = runs(self.begins.min(end)..end, |cell| self.counts[cell] == 0.0).collect();
        // Pauses are measured in units of the reference: calls that were sent, or seconds in which data arrived. If n
        // requests were expected, none arrive by chance with probability e^-n, so n is the log-likelihood ratio.
        for (index, pause) in pauses.iter().enumerate().rev() {
            let missed = total(&self.reference, pause.clone());
            let before = self.begins..pause.start;
            let earlier = pauses[..index].iter().map(|other| total(&self.reference, other.clone()));
            let similar: Vec<f64> = earlier.filter(|other| other * PAUSES_TIMES > missed).collect();
            // One earlier outage is no habit, unless the work is more often off than on, as a scheduled job is.
            let running = total(&self.reference, before.clone());
            let is_job = total(&self.reference, 0..self.begins) > running;
            let is_usual = is_job || similar.len() > 1 || similar.iter().sum::<f64>() * 3.0 > running;
            if pause.end > context.range_from()
                && Work::lasts(context, before.clone()) >= STEADY_MIN
                && missed * self.ratio(before) >= context.likelier_min
                && !is_usual
            {
                return Some(pause.clone());
            }
        }
        None
    }

    /// The cell from which far less has arrived from outside than at any time before.
    fn drop(&self, context: &FindingsContext<'_>, end: usize) -> Option<usize> {
        // Try each cell as the start of a drop that lasts until the end, and keep the one with the highest Poisson
        // log-likelihood ratio. Work with traced senders is skipped, since its drop shows at the service where the
        // traffic enters.
        let mut best: Option<(f64, usize)> = None;
        let mut seen = 0.0;
        let mut seconds = 0.0;
        let usual = self.ratio(self.begins.min(end)..end);
        if self.senders.is_empty() {
            for from in (self.begins + 1..end).rev() {
                seen += self.counts[from];
                seconds += self.reference[from];
                if seen >= usual * seconds || seen == 0.0 {
                    continue;
                }
                let expected = self.ratio(self.begins..from) * seconds;
                let likelier = expected - seen + seen * (seen / expected).ln();
                if seen <= DROP_PART_MAX * expected && best.is_none_or(|(most, _)| likelier > most) {
                    best = Some((likelier, from));
                }
            }
        }
        let (_, from) = best.filter(|(likelier, _)| *likelier >= 2.0 * context.likelier_min)?;
        // The end of a peak is no drop, and neither is a gradual decline in the evening. Every earlier period of
        // comparable length must have had clearly more traffic.
        let length = (end - from).min((from - self.begins) / 3).max(1);
        let earlier = (self.begins + 1..from)
            .rev()
            .step_by(length)
            .map(|last| (last + 1).saturating_sub(length).max(self.begins + 1)..last + 1);
        let mut earlier = earlier.filter(|cells| cells.len() == length && total(&self.reference, cells.clone()) > 0.0);
        let is_lowest = earlier.all(|cells| self.ratio(cells) >= 1.8 * self.ratio(from..end));
        let lasts =
            Work::lasts(context, from..end) >= DROP_MIN && Work::lasts(context, self.begins..from) >= 2 * STEADY_MIN;
        // The last requests before a pause are no drop.
        let goes_on = total(&self.counts, (from + end).div_ceil(2)..end) > 0.0;
        (is_lowest && lasts && goes_on).then_some(from)
    }

    fn fault(&self, evidence: Evidence<'_>, kind: FaultKind, since: Timestamp) -> Fault {
        let first = self.operations[0];
        let queue = first.peer.clone().filter(|peer| peer.kind == PeerKind::Queue);
        // Any request is a sign of life, whatever its name.
        let nameless: Vec<Operation> = self.operations.iter().map(|operation| operation.nameless()).collect();
        let query = if queue.is_some() {
            evidence.time_series.query(self.operations.iter().copied())
        } else {
            evidence.time_series.query(&nameless)
        };
        Fault {
            called: queue.map(|queue| CallTarget { name: queue.name, kind: queue.kind.into() }),
            ..Fault::new(kind, &first.service, query, since)
        }
    }
}

/// The fault of a silence in some cells, from its last request to its next one. `None` if that is too short.
fn silent(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    work: &Work<'_>,
    cells: Range<usize>,
    seconds_heard: &[f64; CELLS],
) -> Result<Option<Fault>, QueryError> {
    // With trace sampling, far fewer spans are stored than requests are handled. Only the absence of stored spans is
    // evidence.
    let expected = total(&work.reference, cells.clone()) * work.ratio(work.begins..cells.start);
    if expected * work.stored_share(evidence) < context.likelier_min {
        return Ok(None);
    }
    let mut fault = work.fault(evidence, FaultKind::Silence, Timestamp::MIN);
    // Narrow the cells down to the exact time between the last request and the next one.
    let before = context.cell_times(cells.start - 1..cells.start);
    let after = context.cell_times(cells.end..cells.end + 1);
    let Some(last) = last_time(context, evidence, &fault.query, before)? else { return Ok(None) };
    fault.since = Timestamp(last.0.saturating_add(1));
    if cells.end <= context.grid.last_cell() {
        let next =
            count_matches(context, evidence.spans, &fault.query, after)?.and_then(|(_, times)| times.first().copied());
        fault.until = Some(Timestamp(next.unwrap_or(after.start).0 - 1));
    }
    // A span is exported only when it has ended, so slow work must be silent for longer. Time in which the collector
    // received nothing does not count either, because exporters back off after such an outage.
    let time_series = work.operations.iter().filter_map(|operation| evidence.time_series.get(operation));
    let longest = time_series
        .filter_map(|series| series.percentile(0..cells.start, 95))
        .map(|(nanos, _)| nanos)
        .max()
        .unwrap_or(0);
    let times = fault.times(TimeRange { end: context.grid.end(), ..context.window() });
    let unheard =
        Work::lasts(context, cells.clone()).saturating_sub(Duration::from_secs_f64(total(seconds_heard, cells)));
    if times.end.since(times.start) < SILENCE_MIN + unheard + 2 * Duration::from_nanos(longest.unsigned_abs()) {
        return Ok(None);
    }
    // Count what was sent to the service meanwhile. Each query can describe only one sender's spans of one kind.
    let mut by_sender: BTreeMap<_, Vec<&Operation>> = BTreeMap::new();
    for sender in &work.senders {
        by_sender.entry((&sender.service, sender.proxy, sender.kind)).or_default().push(sender);
    }
    let queries: Vec<String> =
        by_sender.into_values().map(|operations| evidence.time_series.query(operations)).collect();
    let query = if queries.len() > 1 { format!("({})", queries.join(") OR (")) } else { queries.concat() };
    fault.detail = (!query.is_empty()).then(|| Detail {
        query,
        ..DetailKind::Sent.describe(work.senders.iter().map(|sender| sender.service.clone()).collect::<BTreeSet<_>>())
    });
    count_sent(context, evidence, &mut fault)?;
    Ok(Some(fault))
}

/// Counts what was sent to a silent service meanwhile.
pub(crate) fn count_sent(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &mut Fault,
) -> Result<(), QueryError> {
    let times = fault.times(context.window());
    if let Some(detail) = fault.detail.as_mut().filter(|detail| detail.kind == DetailKind::Sent) {
        detail.value =
            count_matches(context, evidence.spans, &detail.query, times)?.map_or(0.0, |(count, _)| count as f64);
    }
    Ok(())
}
