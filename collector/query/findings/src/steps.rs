//! Finds requests that skip a call, a span or a log line which they used to have, and yet do not fail.
//!
//! A swallowed exception or a wrong result often shows in no other way. Each trace counts once for each operation. A step that is
//! sampled apart from its requests is left out, because a request may have had it without showing it.
//! [`frequent`] finds the opposite: a costly step that most requests used to skip.

mod frequent;

use crate::context::FindingsContext;
use crate::episodes::{Cell, Episode, LIKELIER_CONFIRMING, shift, shifted, sum};
use crate::evidence::Evidence;
use crate::fault::{Detail, DetailKind, Fault, FaultKind};
use crate::measured::counted;
use crate::related::RelatedFinding;
use crate::releases::Release;
use crate::sample::Sample;
use basics::Timestamp;
use executor::QueryError;
use insights::grid::CELLS;
use record_store::traffic::Weight;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// The share of requests that had a step before,
const USUAL_MIN: f64 = 0.5;
/// and the part of that share below which it is missing.
/// A higher value would report small changes in the mix of requests, such as in the hit rate of a cache.
const PART_MAX: f64 = 0.7;
/// A step fades if its share falls to this part from the first third of a time to the last.
const FADING_PART: f64 = 0.75;
/// Most steps that a finding names.
const NAMED_MAX: usize = 3;
/// Services that are reported even if fewer findings are requested.
const EXAMINED_MIN: usize = 5;
/// A deployment this near may have changed any log line.
const NEAR_RELEASE: Duration = Duration::from_secs(15 * 60);

/// Something that a request does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// By the number of its operation.
    Span(usize),
    /// By its statement.
    Line(u64),
}

/// The requests of one operation in one trace.
struct Request {
    operation: usize,
    cell: usize,
    /// The first of them.
    span: usize,
}

/// A step that the requests of an operation lack.
struct MissingStep {
    operation: usize,
    step: Step,
    /// Its bad ones are those without the step.
    episode: Episode,
    before: Cell,
    /// The spans of those requests.
    lacking: Vec<usize>,
}

/// How often the requests of an operation have a step.
struct StepSeries {
    operation: usize,
    step: Step,
    /// Its bad ones are the requests without the step.
    cells: Vec<Cell>,
    /// The requests, the earliest first: each as its cell, its span, and whether it has the step.
    requests: Vec<(usize, usize, bool)>,
}

/// Finds the steps that have become rare, and those that have become frequent.
pub(crate) fn changed(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    releases: &[Release],
) -> Result<Vec<RelatedFinding>, QueryError> {
    let mut lacking = Vec::new();
    let mut rising = Vec::new();
    for_each_step(context, evidence.sample, &mut |series| {
        lacking.extend(find_missing(context, evidence.sample, series));
        rising.extend(frequent::find(context, evidence, series));
    });
    let mut found = frequent::faults(context, evidence, rising)?;
    found.extend(missing(context, evidence, releases, lacking)?);
    Ok(found)
}

fn missing(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    releases: &[Release],
    steps: Vec<MissingStep>,
) -> Result<Vec<RelatedFinding>, QueryError> {
    let sample = evidence.sample;
    let mut by_service: BTreeMap<&str, Vec<MissingStep>> = BTreeMap::new();
    for missing in steps {
        let service = &*sample.operations[missing.operation].service;
        let since = context.grid.time(missing.episode.from);
        if matches!(missing.step, Step::Span(_))
            || !releases.iter().any(|release| is_near_release(service, since, release))
        {
            by_service.entry(service).or_default().push(missing);
        }
    }
    // Each service gets one finding. A removed call takes its log lines and inner spans with it, and these are one
    // change.
    let mut services: Vec<Vec<MissingStep>> = by_service.into_values().collect();
    for all in &mut services {
        all.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    }
    services.sort_by(|left, right| right[0].episode.likelier.total_cmp(&left[0].episode.likelier));
    let count = EXAMINED_MIN.max(context.request.limit);
    context.has_more |= services.len() > count;
    let mut found = Vec::new();
    for all in services.iter().take(count) {
        // A call says more than the line that logs it.
        let first = all
            .iter()
            .filter(|candidate| matches!(candidate.step, Step::Span(number) if sample.operations[number].is_outgoing()))
            .find(|candidate| candidate.episode.likelier * 2.0 >= all[0].episode.likelier)
            .unwrap_or(&all[0]);
        let Some(fault) = counted(context, evidence, build_fault(context, evidence, first, all))? else { continue };
        let lacking = all
            .iter()
            .filter(|candidate| candidate.episode.meets(&first.episode))
            .flat_map(|candidate| &candidate.lacking);
        found.push(RelatedFinding::from_requests(fault, lacking.map(|at| &sample.spans[*at])));
    }
    Ok(found)
}

/// Whether the service was released shortly before or after `since`.
fn is_near_release(service: &str, since: Timestamp, release: &Release) -> bool {
    *release.service == *service && release.time.since(since).max(since.since(release.time)) <= NEAR_RELEASE
}

fn build_fault(
    context: &FindingsContext<'_>,
    evidence: Evidence<'_>,
    first: &MissingStep,
    all: &[MissingStep],
) -> Fault {
    let sample = evidence.sample;
    let operation = &sample.operations[first.operation];
    let names = [first]
        .into_iter()
        .chain(all.iter().filter(|missing| is_alike(first, missing)))
        .take(NAMED_MAX)
        .map(|candidate| step_name(sample, candidate.step));
    let (kind, query) = match first.step {
        Step::Span(number) => (DetailKind::MissingSpans, evidence.time_series.query([&sample.operations[number]])),
        Step::Line(_) => (DetailKind::MissingLines, String::new()),
    };
    let value = first.episode.within.inverted().share();
    let before = first.before.inverted().share();
    let starts = || first.lacking.iter().map(|at| Timestamp(sample.spans[*at].start));
    let later = model::TimeRange { start: context.times(first.episode).end, end: Timestamp(sample.settled) };
    // A few requests that have the step by chance are no recovery.
    let has_ended = sample.spans(operation, later).len() as f64 * (1.0 - value) >= 5.0;
    Fault {
        operations: vec![operation.name.clone()],
        until: if has_ended { starts().max() } else { None },
        detail: Some(Detail { value, before, query, ..kind.describe(names) }),
        ..Fault::new(
            FaultKind::Missing,
            &operation.service,
            evidence.time_series.query([operation]),
            starts().min().unwrap_or(later.start),
        )
    }
}

/// Whether `missing` is another step of the same kind in the same operation.
fn is_alike(first: &MissingStep, missing: &MissingStep) -> bool {
    missing.operation == first.operation
        && missing.step != first.step
        && matches!(missing.step, Step::Span(_)) == matches!(first.step, Step::Span(_))
}

/// Names a step by its log statement, or by its span and the callee.
fn step_name(sample: &Sample, step: Step) -> Box<str> {
    match step {
        Step::Line(statement) => sample.statements.get(&statement).cloned().unwrap_or_default(),
        Step::Span(number) => {
            let span = &sample.operations[number];
            if !span.is_outgoing() {
                return span.name.clone();
            }
            let callee = sample.answering(span).or_else(|| Some(span.peer.as_ref()?.name.clone()));
            callee.map_or(span.name.clone(), |callee| format!("{callee} ({})", span.name).into())
        }
    }
}

/// Calls `each` for every step that some requests of an operation have and others lack.
fn for_each_step(context: &FindingsContext<'_>, sample: &Sample, each: &mut dyn FnMut(&StepSeries)) {
    let (requests, mut steps) = steps_of_requests(context, sample);
    steps.sort_unstable();
    steps.dedup();
    let mut by_operation: HashMap<usize, Vec<usize>> = HashMap::new();
    for (index, request) in requests.iter().enumerate() {
        by_operation.entry(request.operation).or_default().push(index);
    }
    // Log lines may come later than spans, or from fewer instances. A request without any line then says nothing.
    let logging: BTreeSet<(&str, usize)> = steps
        .iter()
        .filter(|(_, step, _)| matches!(step, Step::Line(_)))
        .map(|(operation, _, index)| (&*sample.operations[*operation].service, requests[*index].cell))
        .collect();
    for having in steps.chunk_by(|current, next| (current.0, current.1) == (next.0, next.1)) {
        let (operation, step, _) = having[0];
        let own_requests = &by_operation[&operation];
        let service = &*sample.operations[operation].service;
        if having.len() < 5 || having.len() == own_requests.len() {
            continue;
        }
        let mut series = StepSeries { operation, step, cells: vec![Cell::default(); CELLS], requests: Vec::new() };
        // Both lists ascend.
        let mut having = having.iter().peekable();
        for index in own_requests {
            let Request { cell, span, .. } = requests[*index];
            let has_step = having.next_if(|(.., request)| request == index).is_some();
            if matches!(step, Step::Span(_)) || logging.contains(&(service, cell)) {
                series.cells[cell] = series.cells[cell].and(Cell { all: 1, bad: u64::from(!has_step) });
                series.requests.push((cell, span, has_step));
            }
        }
        each(&series);
    }
}

fn find_missing(context: &FindingsContext<'_>, sample: &Sample, series: &StepSeries) -> Option<MissingStep> {
    let (episode, before) = shift(series.cells.clone(), context.range_from(), 1.0 - PART_MAX, context.likelier_min)?;
    // A step that came and went is not missing.
    let was_always = sum(&series.cells[..episode.from]).inverted().share() >= USUAL_MIN;
    if !was_always || episode.within.inverted().share() >= PART_MAX * before.inverted().share() {
        return None;
    }
    let lacking: Vec<usize> =
        series.within(episode).iter().filter(|(.., has_step)| !has_step).map(|(_, span, _)| *span).collect();
    let earlier = series.within(Episode { from: 0, until: episode.from, ..episode });
    // A cache warms up if the requests end with a read from it, or if the step has been fading from the start.
    let is_cached = lacking.last().is_some_and(|request| ends_in_cache(sample, *request));
    if is_cached || is_fading(earlier) {
        return None;
    }
    Some(MissingStep { operation: series.operation, step: series.step, episode, before, lacking })
}

impl StepSeries {
    fn within(&self, episode: Episode) -> &[(usize, usize, bool)] {
        let from = self.requests.partition_point(|(cell, ..)| *cell < episode.from);
        let until = self.requests.partition_point(|(cell, ..)| *cell < episode.until);
        &self.requests[from..until]
    }
}

/// Whether the last third of these requests have their step clearly less often than the first.
fn is_fading(requests: &[(usize, usize, bool)]) -> bool {
    let third = requests.len() / 3;
    let [first, last] = [&requests[..third], &requests[requests.len() - third..]].map(count_having);
    last.share() < FADING_PART * first.share() && shifted(first, last) >= LIKELIER_CONFIRMING / 2.0
}

/// Counts requests, with those that have the step as the bad ones.
fn count_having(requests: &[(usize, usize, bool)]) -> Cell {
    Cell { all: requests.len() as u64, bad: requests.iter().filter(|(.., has_step)| *has_step).count() as u64 }
}

/// Whether the last call of a request goes to a cache.
fn ends_in_cache(sample: &Sample, request: usize) -> bool {
    let spans = sample.walk(request, |inner| sample.is_one_service(inner, request)).into_iter();
    let last = spans.filter(|at| sample.operation(*at).is_outgoing()).max_by_key(|at| sample.spans[*at].start);
    last.and_then(|at| sample.operation(at).peer.as_ref()).is_some_and(|peer| peer.kind == model::PeerKind::Cache)
}

/// The requests that succeeded, and their steps: each as the operation, the step and the index of the request.
fn steps_of_requests(context: &FindingsContext<'_>, sample: &Sample) -> (Vec<Request>, Vec<(usize, Step, usize)>) {
    let mut requests = Vec::<Request>::new();
    let mut steps = Vec::new();
    let mut sampled_apart = BTreeSet::new();
    let mut of_span: Vec<Option<u32>> = vec![None; sample.spans.len()];
    let operations = sample
        .operations
        .iter()
        .enumerate()
        .filter(|(_, operation)| operation.is_request() && operation.proxy.is_none() && !operation.name.is_empty());
    for (operation, of) in operations {
        let mut by_trace: HashMap<u64, usize, basics::TextHash> = HashMap::default();
        for at in sample.spans(of, context.window()).iter().copied() {
            let span = &sample.spans[at];
            // A failed or refused request stops early anyway. A request that was only partly read, or whose spans may
            // still be arriving, would seem to lack steps.
            let has_succeeded =
                !sample.class(at).is_error && !span.status.is_some_and(|status| status.is_client_error());
            let is_counted = has_succeeded && span.is_in_slice && span.is_whole && span.end() < sample.settled;
            let Some(cell) = context.grid.cell(span.start) else { continue };
            if !is_counted {
                continue;
            }
            let index = *by_trace.entry(span.trace()).or_insert(requests.len());
            if index == requests.len() {
                requests.push(Request { operation, cell, span: at });
            }
            for inner in
                sample.walk(at, |inner| sample.is_one_service(inner, at) && !sample.operation(inner).is_request())
            {
                of_span[inner] = u32::try_from(index).ok();
                // A pool opens connections now and then.
                let is_step =
                    inner != at && sample.class(inner).uncounted.is_none() && sample.class(inner).proxy.is_none();
                if !is_step {
                    continue;
                }
                let step = Step::Span(sample.number(inner));
                steps.push((operation, step, index));
                if sample.class(inner).weight > sample.class(at).weight {
                    sampled_apart.insert((operation, step));
                }
            }
        }
    }
    for line in sample.lines.iter().filter(|line| line.trouble.is_none()) {
        let Some(index) = sample.span_with(line.span_key).and_then(|at| of_span[at]) else { continue };
        let request = &requests[index as usize];
        let step = Step::Line(line.statement);
        steps.push((request.operation, step, index as usize));
        // The weight of a span may also come from an SDK, so only an equal one shows that both were sampled together.
        if line.weight != Weight::ONE && line.weight != sample.class(request.span).weight {
            sampled_apart.insert((request.operation, step));
        }
    }
    steps.retain(|(operation, step, _)| !sampled_apart.contains(&(*operation, *step)));
    (requests, steps)
}
