//! Counts what one side of a service did: its requests, the calls of each request, and its messages.
//!
//! A request is one observation, however many calls it makes. Beyond [`PROFILE_SPANS_MAX`] spans, whole traces are left out by a
//! hash of their id.

use super::evidence::Count;
use super::{Effort, Side, Sources};
use crate::limits::{PROFILE_MESSAGES_MAX, PROFILE_NESTING_MAX, PROFILE_SPANS_MAX, PROFILE_STEPS_MAX};
use executor::scanning::{
    Accumulator, CountedPattern, HeldMemory, Matches, ParallelAccumulator, PatternGrouping, Stop, count_patterns,
    scan_all,
};
use executor::{QueryError, QueryGuard};
use insights::call_target;
use insights::traffic::Senders;
use model::{ProxyRole, Signal, SpanId, TraceId};
use record_store::traffic::{ClassColumns, Classes, Classifier, Detail, Names, SpanClass, Weight};
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

/// What a [`Step`] counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StepRole {
    /// The requests of an operation.
    Request,
    /// The same without their calls: the time outside calls, and failures without a failed call.
    Own,
    /// The requests of an operation that made a call.
    Call,
    /// A message of level warn.
    Warning,
    /// A message of level error or above.
    Error,
}

/// Something that both sides may do.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    /// What is counted.
    pub role: StepRole,
    /// The name of the request.
    pub operation: Box<str>,
    /// What a call goes to.
    pub callee: Box<str>,
    /// The name of a call, or the shape of a message.
    pub name: Box<str>,
}

/// Counts by value, rounded down to two significant digits.
pub type Histogram = BTreeMap<i64, Count>;

/// How a step went.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StepTally {
    /// All observations. A message is observed once in each second that has it.
    pub all: Count,
    /// Those that failed.
    pub failed: Count,
    /// The durations of the others. For calls, the mean of a request's calls.
    pub nanos: Histogram,
    /// How many calls each of these requests made.
    pub calls: Histogram,
}

/// What one side did.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Profile {
    /// Its steps.
    pub steps: BTreeMap<Step, StepTally>,
    /// Its log records of all levels. They are counted only if it has no requests.
    pub records: u64,
}

impl Profile {
    pub(super) fn for_role(&self, role: StepRole) -> impl Iterator<Item = (&Step, &StepTally)> {
        self.steps.iter().filter(move |(step, _)| step.role == role)
    }

    /// Its stored requests, or its log records if it has no requests.
    pub fn observations(&self) -> u64 {
        Some(self.requests().seen).filter(|seen| *seen > 0).unwrap_or(self.records)
    }

    pub(super) fn requests(&self) -> Count {
        Count::sum(self.for_role(StepRole::Request).map(|(_, tally)| tally.all))
    }
}

impl StepTally {
    fn observe(&mut self, count: Count, is_failed: bool, nanos: i64) {
        self.all.add(count);
        if is_failed { &mut self.failed } else { self.nanos.entry(rounded(nanos)).or_default() }.add(count);
    }
}

fn rounded(value: i64) -> i64 {
    let unit = 10i64.pow(value.checked_ilog10().unwrap_or(0).saturating_sub(1));
    value.max(0) / unit * unit
}

pub(super) fn class_weight(class: &SpanClass) -> f64 {
    class.weight.times(1).0 as f64 / Weight::ONE.times(1).0 as f64
}

pub(super) fn read(sources: Sources<'_>, side: &Side, effort: &mut Effort) -> Result<Profile, QueryError> {
    let mut profile = Profile::default();
    let filter = side.filter("", Signal::Spans);
    let scan = scan_all(sources.spans, &filter, side.range, sources.guard, || Ok(Reader::new()))?;
    effort.add(scan.scanned, scan.cut_short);
    let mut all = Reader::new();
    for mut reader in scan.outputs {
        let numbers = all.classifier.classes.absorb(&reader.classifier.classes);
        for span in &mut reader.spans {
            span.class = numbers[span.class as usize];
        }
        all.spans.append(&mut reader.spans);
        all.halvings = all.halvings.max(reader.halvings);
    }
    all.thin_out();
    add_requests(&mut profile, &all, &Senders::new(sources.spans, side.range, sources.guard).names);

    for (role, levels) in [(StepRole::Warning, "level>=warn level<error"), (StepRole::Error, "level>=error")] {
        let mut found = read_patterns(
            sources,
            side,
            effort,
            levels,
            &|time: i64| usize::try_from(time.saturating_sub(side.range.start.0) / 1_000_000_000).ok(),
            &record_store::TimeSlots::Even { origin: side.range.start.0, width: 1_000_000_000 },
        )?;
        found.sort_by(|left, right| (right.cells.len(), &left.shape).cmp(&(left.cells.len(), &right.shape)));
        for pattern in found.into_iter().take(PROFILE_MESSAGES_MAX) {
            let weight = pattern.cells.iter().map(|cell| cell.count).sum::<u64>() as f64;
            let step = Step { role, operation: "".into(), callee: "".into(), name: (*pattern.shape).into() };
            profile.steps.entry(step).or_default().all.add(Count { seen: pattern.cells.len() as u64, weight });
        }
    }
    if profile.requests().seen == 0 {
        profile.records = read_patterns(sources, side, effort, "", &|_| Some(0), &record_store::TimeSlots::ONE)?
            .iter()
            .flat_map(|operation| &operation.cells)
            .map(|cell| cell.count)
            .sum();
    }
    Ok(profile)
}

/// Counts the log patterns of one side at the given levels.
fn read_patterns(
    sources: Sources<'_>,
    side: &Side,
    effort: &mut Effort,
    levels: &str,
    cell_of: &(dyn Fn(i64) -> Option<usize> + Sync),
    slots: &record_store::TimeSlots,
) -> Result<Vec<CountedPattern>, QueryError> {
    let grouping = PatternGrouping { is_by_service: false, cell_of, slots, only: None };
    let scan = count_patterns(sources.logs, &side.filter(levels, Signal::Logs), side.range, grouping, sources.guard)?;
    effort.add(scan.scanned, scan.cut_short);
    Ok(scan.outputs)
}

/// The calls of one name that one request made.
#[derive(Default)]
struct RequestCalls {
    count: i64,
    nanos: i64,
    is_failed: bool,
}

fn add_requests(profile: &mut Profile, read: &Reader, names: &model::ServiceNames) {
    let classes: &Classes = &read.classifier.classes;
    // A sidecar's spans count only for a service that sends none.
    let has_own = read.spans.iter().any(|span| classes[span.class].is_request());
    let is_request = |class: &SpanClass| if has_own { class.is_request() } else { class.is_inbound_request() };
    let targets: Vec<Box<str>> = (0..)
        .take(classes.len())
        .map(|class| call_target(names, &classes[class]).map(|(_, name)| name).unwrap_or_default())
        .collect();
    let by_key: HashMap<u64, &ReadSpan> = read.spans.iter().map(|span| (span.key, span)).collect();
    let mut calls: HashMap<u64, BTreeMap<(&str, &str), RequestCalls>> = HashMap::new();
    for span in read.spans.iter().filter(|span| counts_as_call(has_own, &classes[span.class])) {
        let ancestors = std::iter::successors(by_key.get(&span.parent), |above| by_key.get(&above.parent));
        // A call within a call is an attempt of it.
        let mut ancestors = ancestors.take(PROFILE_NESTING_MAX);
        let above =
            ancestors.find(|above| is_request(&classes[above.class]) || counts_as_call(has_own, &classes[above.class]));
        let Some(request) = above.filter(|above| is_request(&classes[above.class])) else { continue };
        let class = &classes[span.class];
        let key = (&*targets[span.class as usize], class.name.as_deref().unwrap_or(""));
        let made = calls.entry(request.key).or_default().entry(key).or_default();
        made.count += 1;
        made.nanos = made.nanos.saturating_add(span.nanos);
        made.is_failed |= class.is_error && !class.is_not_found;
    }
    for span in read.spans.iter().filter(|span| is_request(&classes[span.class])) {
        let class = &classes[span.class];
        let single = Count { seen: 1, weight: class_weight(class) * 2f64.powi(read.halvings.cast_signed()) };
        let mut own_nanos = span.nanos;
        let mut is_own_failure = class.is_error;
        for (key, made) in calls.remove(&span.key).unwrap_or_default() {
            own_nanos = own_nanos.saturating_sub(made.nanos);
            is_own_failure &= !made.is_failed;
            let (callee, name) = key;
            let step = build_step(class, StepRole::Call, callee, name);
            if profile.steps.len() < PROFILE_STEPS_MAX || profile.steps.contains_key(&step) {
                let tally = profile.steps.entry(step).or_default();
                tally.observe(single, made.is_failed, made.nanos / made.count);
                if !made.is_failed {
                    tally.calls.entry(rounded(made.count)).or_default().add(single);
                }
            }
        }
        profile.steps.entry(build_step(class, StepRole::Request, "", "")).or_default().observe(
            single,
            class.is_error,
            span.nanos,
        );
        profile.steps.entry(build_step(class, StepRole::Own, "", "")).or_default().observe(
            single,
            is_own_failure,
            own_nanos,
        );
    }
}

/// Whether a span counts as a call. A sidecar's spans do only if the service reports no requests itself.
fn counts_as_call(has_own: bool, class: &SpanClass) -> bool {
    match class.proxy {
        None | Some(ProxyRole::Gateway) => class.kind.is_call() && class.uncounted.is_none(),
        Some(ProxyRole::Outbound) => !has_own,
        Some(ProxyRole::Inbound) => false,
    }
}

/// Builds a step of the operation that `class` names.
fn build_step(class: &SpanClass, role: StepRole, callee: &str, name: &str) -> Step {
    Step { role, operation: class.name.as_deref().unwrap_or("").into(), callee: callee.into(), name: name.into() }
}

struct ReadSpan {
    trace: u64,
    key: u64,
    parent: u64,
    nanos: i64,
    class: u32,
}

/// The memory of a span while it is read, merged and assigned to its request.
const SPAN_BYTES: u64 = 4 * size_of::<ReadSpan>() as u64;

/// Keeps the spans that one worker reads.
struct Reader {
    classifier: Classifier,
    spans: Vec<ReadSpan>,
    /// One in two to the power of this many traces is kept.
    halvings: u32,
    held: u64,
}

impl Reader {
    fn new() -> Reader {
        let classifier = Classifier::new(Detail { names: Names::Frequent, has_attributes: true });
        Reader { classifier, spans: Vec::new(), halvings: 0, held: 0 }
    }

    fn thin_out(&mut self) {
        loop {
            let halvings = self.halvings;
            self.spans.retain(|span| span.trace.leading_zeros() >= halvings);
            if self.spans.len() <= PROFILE_SPANS_MAX {
                return;
            }
            self.halvings += 1;
        }
    }
}

fn hash_ids(ids: (Option<TraceId>, Option<SpanId>)) -> u64 {
    let mut hasher = DefaultHasher::new();
    ids.hash(&mut hasher);
    hasher.finish()
}

impl ParallelAccumulator for Reader {
    type Output = Reader;

    fn finish(self) -> Reader {
        self
    }
}

impl Accumulator for Reader {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count() * 64)?;
        let columns = matches.columns();
        let Some(class_columns) = columns.read(|columns| self.classifier.read_columns(columns))? else { return Ok(()) };
        let ClassColumns { durations, parent_ids, .. } = class_columns;
        let trace_ids = columns.trace_ids()?;
        let span_ids = columns.span_ids()?;
        let trace_of = |row: usize| hash_ids((TraceId::new(trace_ids[row]), None));
        let halvings = self.halvings;
        let kept = matches.rows().filter(|row| trace_of(*row).leading_zeros() >= halvings);
        for (row, class) in self.classifier.classify(&class_columns, kept) {
            let [key, parent] = [span_ids[row], parent_ids[row]]
                .map(SpanId::new)
                .map(|id| hash_ids((TraceId::new(trace_ids[row]), id)));
            self.spans.push(ReadSpan { trace: trace_of(row), key, parent, nanos: durations[row], class });
        }
        if self.spans.len() > PROFILE_SPANS_MAX {
            self.thin_out();
        }
        let more = (self.spans.len() as u64 * SPAN_BYTES + self.classifier.memory_bytes()).saturating_sub(self.held);
        self.held += more;
        held.take(more)
    }
}
