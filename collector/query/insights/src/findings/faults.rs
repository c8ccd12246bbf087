//! Finds work that fails or is slow, at its origin.
//!
//! First every operation is compared with its own calm times. For those with an episode some traces are read, and each
//! is followed down to the span that failed, or took the time, by itself. The work found there is then counted exactly.
//!
//! A rise of bad spans that is too small to be a fault is followed in the same way. It is reported only if it belongs to one
//! value of an attribute: see [`super::values`].

use super::described::{Evidence, described};
use super::draft::{Draft, merged};
use super::episodes::{Episode, episodes, is_clear, is_clear_in, is_confirmed, is_higher, rise};
use super::measured::measure;
use super::operations::{Course, Example, Operation, courses, rounded_up};
use super::origin::{Origin, TraceSpan, TraceSpans, Trouble, origin, requests_above};
use super::releases::Release;
use super::shared::SharedValue;
use super::values::{SHARE_MAX, faults_by_value};
use super::{Inquiry, READ_RECORDS_MAX};
use crate::services::{Figures, NodeKind};
use crate::traffic::{Selection, Wanted, count};
use basics::Timestamp;
use executor::QueryError;
use model::{Filter, ProxyRefusal, ServiceNames, TimeRange, TraceId};
use record_store::Snapshot;
use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// Something that fails or is slow.
#[derive(Debug, Clone, PartialEq)]
pub struct Fault {
    /// Which of the two. What fails may be slow as well.
    pub kind: FaultKind,
    /// The service that does the work.
    pub service: Box<str>,
    /// What the service calls there, where the work is a call that no other span explains.
    pub called: Option<Called>,
    /// The caller, if the fault is about calls for which the service has no span. Operations, figures and the query are then
    /// those of the caller.
    pub caller: Option<Caller>,
    /// Why a proxy refused the work, if it did.
    pub refusal: Option<ProxyRefusal>,
    /// The one value that is affected, if the rest of the work is fine. Figures and the query are then those of its spans.
    pub only: Option<Only>,
    /// The names of the spans.
    pub operations: Vec<Box<str>>,
    /// When the first bad span began.
    pub since: Timestamp,
    /// When the last one did; `None` while the fault continues.
    pub until: Option<Timestamp>,
    /// The number of separate bursts; 1 if it had no pause.
    pub episodes: usize,
    /// All such work since then.
    pub during: FaultFigures,
    /// All such work earlier in the examined time: the baseline.
    pub before: FaultFigures,
    /// The duration from which a span counts as slow.
    pub slow_nanos: Option<i64>,
    /// Services that failed or waited because of it, the nearest first.
    pub passed_on_by: Vec<Box<str>>,
    /// A version of the service that was deployed shortly before.
    pub release: Option<Release>,
    /// What the bad spans have in common, unlike others of this work.
    pub shared: Vec<SharedValue>,
    /// The query for the bad spans.
    pub query: String,
}

impl Fault {
    /// Names the fault without its times, so that it can be recognised in the result for another range.
    pub fn id(&self) -> String {
        let mut parts = vec![self.kind.name().to_owned(), self.service.to_string()];
        parts.extend(self.called.as_ref().map(|called| format!("to:{}", called.name)));
        parts.extend(self.caller.as_ref().map(|caller| format!("from:{}", caller.name)));
        parts.extend(self.only.as_ref().map(|only| format!("{}={}", only.field, only.value)));
        parts.join(":")
    }

    /// Whether another fault is about the same value at the same time, here or in a service that waited.
    fn explains(&self, other: &Fault) -> bool {
        let value = |fault: &Fault| fault.only.as_ref().map(|only| (only.field.clone(), only.value.clone()));
        let begins_before_end = |one: &Fault, other: &Fault| other.until.is_none_or(|until| one.since <= until);
        (self.kind, value(self)) == (other.kind, value(other))
            && (self.service == other.service || self.passed_on_by.contains(&other.service))
            && begins_before_end(self, other)
            && begins_before_end(other, self)
    }
}

/// The value of an attribute that a fault is limited to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Only {
    /// The key of the attribute, on the span or its resource.
    pub field: Box<str>,
    /// Its value.
    pub value: Box<str>,
    /// The same work without that value, since the fault began.
    pub others: FaultFigures,
}

/// What is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// Spans fail.
    Failure,
    /// Spans take long.
    Delay,
}

impl FaultKind {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Failure => "failure",
            FaultKind::Delay => "delay",
        }
    }
}

/// A database, cache, queue or server that a service calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Called {
    /// Its name.
    pub name: Box<str>,
    /// What it is.
    pub kind: NodeKind,
}

/// A service whose calls to another one get no response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// Its name.
    pub name: Box<str>,
    /// Some were refused on their way: a circuit breaker is open, or no host is available.
    pub is_refused: bool,
}

/// How work went.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FaultFigures {
    /// How many spans, how many of them failed, how long they took.
    pub figures: Figures,
    /// How many were slow.
    pub slow: u64,
}

/// Episodes that are followed into traces: the clearest ones.
const EPISODES_MAX: usize = 40;
/// The same for rises that are too small to be a fault of the whole work,
const FAINT_EPISODES_MAX: usize = 8;
/// and the places that these lead to whose spans are compared by value.
const HINTS_MAX: usize = 4;
/// The log-likelihood ratio that such a rise needs in a store with one operation.
const LIKELIER_FAINT: f64 = 2.0;
/// The same where spans are too many to read for a rise that is probably chance.
const LIKELIER_FAINT_COSTLY: f64 = 8.0;
/// A few failures that a fault causes elsewhere may begin this many cells after it.
const ECHO_CELLS: usize = 6;
/// A rise is also looked for among spans that take this many times as long as a slow one.
const SLOWER: [i64; 2] = [4, 20];
/// Faults of single values replace that of the whole work if they have this share of its additional bad spans, in per cent.
const EXPLAINED_SHARE: u64 = 70;
/// A fault that is over and was shorter than this is listed last.
const BLIP: Duration = Duration::from_secs(60);
/// Traces that are read for an episode.
const EXAMPLES_MAX: usize = 5;
/// Episodes whose traces are all read, whatever the first one shows.
const FOLLOWED_IN_FULL: usize = 4;
/// A search for samples covers the time of about this many spans. For a quiet service it would otherwise read them all.
const SEARCHED_SPANS: u64 = 1_000_000;
/// The spans of an example's trace are looked for this long before and after it, in case clocks differ.
const AROUND_EXAMPLE: Duration = Duration::from_secs(30);
/// Spans that are read at a time.
const SPANS_MAX: usize = 20_000;
/// A smaller share of failed spans, in thousandths, is not reported.
const FAILED_SHARE_MIN: u64 = 10;
/// The minimum share of slow spans: a few come and go by chance.
const SLOW_SHARE_MIN: u64 = 50;

/// An episode of one operation.
struct Candidate {
    operation: Operation,
    episode: Episode,
    trouble: Trouble,
    slow_nanos: Option<i64>,
    examples: Vec<Example>,
    /// It is too small to be a fault of the whole operation.
    is_faint: bool,
}

struct Candidates {
    clear: Vec<Candidate>,
    faint: Vec<Candidate>,
}

impl Candidate {
    /// Whether it is the same kind of trouble as a known fault, began with it, and is in a service that the fault affects.
    fn is_echo_of(&self, draft: &Draft) -> bool {
        let (own, known, service) = (self.episode, draft.episode, &self.operation.service);
        draft.has_failures == (self.trouble == Trouble::Failure)
            && (known.from..known.from + ECHO_CELLS).contains(&(own.from + 1))
            && own.until <= known.until + 1
            && draft.passed_on_by.contains(service)
    }

    /// A draft of an operation that the candidate's traces pass through.
    fn draft_of(
        &self,
        operation: &Operation,
        passed_on_by: Vec<Box<str>>,
        courses: &HashMap<Operation, Course>,
    ) -> Draft {
        Draft {
            is_beside_proxy: operation.proxy.is_none()
                && courses.keys().any(|other| other.proxy.is_some() && other.service == operation.service),
            has_failures: self.trouble == Trouble::Failure,
            slow_nanos: self.slow_nanos.filter(|_| self.trouble == Trouble::Delay),
            passed_on_by,
            is_own: *operation == self.operation,
            ..Draft::of(operation, self.episode)
        }
    }

    /// Whether other work went worse than usual at that time, too.
    fn is_unusual(&self, operation: &Operation, courses: &HashMap<Operation, Course>) -> bool {
        let of_rest = || courses.get(&Operation { name: "".into(), ..operation.clone() });
        let Some(course) = courses.get(operation).or_else(of_rest) else { return false };
        match self.trouble {
            Trouble::Failure if self.is_faint => is_clear_in(self.episode, &course.failures(), is_higher),
            Trouble::Failure => is_clear_in(self.episode, &course.failures(), is_confirmed),
            Trouble::Delay if self.is_faint => {
                let slow = course.slow_nanos().max(self.slow_nanos.map(|slow| slow / 2));
                slow.is_some_and(|slow| is_clear_in(self.episode, &course.slower_than(slow), is_higher))
            }
            Trouble::Delay => {
                course.slow_nanos().is_some_and(|slow| is_clear_in(self.episode, &course.slower_than(slow), is_clear))
            }
        }
    }
}

pub(super) fn faults(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    releases: &[Release],
) -> Result<Vec<Fault>, QueryError> {
    let selection = Selection { snapshot: spans, filter: &Filter::All, range: inquiry.window() };
    let mut traffic = count(selection, Wanted::Courses(inquiry.grid.width()), inquiry.guard)?;
    if !inquiry.count(traffic.scanned, traffic.cut_short, traffic.work) {
        return Ok(Vec::new());
    }
    let all = courses(&mut traffic.counts, inquiry.grid, &inquiry.names);
    let window = inquiry.window();
    let shares = u32::try_from(traffic.scanned.div_ceil(SEARCHED_SPANS)).unwrap_or(u32::MAX);
    let evidence = Evidence { spans, releases, searched: window.end.since(window.start) / shares.max(1) };
    // The more operations there are, the more of them look bad by chance.
    let faint_min = (all.len() as f64).ln()
        + if traffic.scanned > READ_RECORDS_MAX { LIKELIER_FAINT_COSTLY } else { LIKELIER_FAINT };
    let memory = traffic.into_memory();
    let Candidates { clear, mut faint } = candidates(&all, inquiry.range_from(), faint_min);
    let clear = clearest(clear, EPISODES_MAX);
    let mut drafts = merged(drafts_of(inquiry, spans, &clear, &all)?);
    drafts.iter_mut().for_each(|draft| draft.add_recurrences(&all, inquiry.grid));
    let mut drafts = merged(drafts);
    faint.retain(|candidate| !drafts.iter().any(|draft| candidate.is_echo_of(draft)));
    let mut hints = merged(drafts_of(inquiry, spans, &clearest(faint, FAINT_EPISODES_MAX), &all)?);
    drop((all, memory));
    hints.retain(|hint| !drafts.iter().any(|draft| draft.is_same_trouble(hint)));
    for found in [&mut drafts, &mut hints] {
        found.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    }
    inquiry.limit(&mut drafts);
    let (mut faults, mut by_value) = (Vec::new(), Vec::new());
    for draft in &drafts {
        let (fault, of_values) = counted(inquiry, evidence, draft)?;
        faults.extend(fault);
        by_value.extend(of_values);
    }
    for hint in hints.iter().take(HINTS_MAX) {
        by_value.extend(faults_by_value(inquiry, evidence, hint)?);
    }
    // Several drafts may lead to one value. The deepest has the most services above it.
    by_value.sort_by_key(|fault| Reverse(fault.passed_on_by.len()));
    for fault in by_value {
        if !faults.iter().any(|known| known.explains(&fault)) {
            faults.push(fault);
        }
    }
    faults.sort_by_key(|fault| (fault.until.map(|until| until.since(fault.since) < BLIP), fault.since));
    inquiry.limit(&mut faults);
    Ok(faults)
}

/// Counts exactly what a draft stands for. Returns its fault, unless the faults of single values say it better, and those.
fn counted(
    inquiry: &mut Inquiry<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
) -> Result<(Option<Fault>, Vec<Fault>), QueryError> {
    let (query_text, what) = (draft.query_text(), draft.measure(inquiry.times_of(draft.episode), inquiry.window()));
    let measured = measure(inquiry, evidence.spans, (draft.reporter(), &query_text), what)?;
    // Traces of an episode may also lead to work that always behaves this way.
    let is_enough = if draft.has_failures && !draft.is_own { is_confirmed } else { is_clear };
    // Bursts were each compared with the pauses, and may leave no other calm time.
    let is_recurring = draft.is_own && draft.bursts.count > 1;
    let Some(measured) = measured.filter(|measured| is_recurring || is_enough(measured.within, measured.outside))
    else {
        return Ok((None, Vec::new()));
    };
    let is_small = measured.within.bad * 100 <= measured.within.all * SHARE_MAX;
    let by_value = if is_small { faults_by_value(inquiry, evidence, draft)? } else { Vec::new() };
    let of_service = by_value.iter().filter(|fault| fault.service == draft.service);
    let explained: u64 =
        of_service.map(|one| if draft.has_failures { one.during.figures.errors } else { one.during.slow }).sum();
    let usual = measured.within.all.saturating_mul(measured.outside.bad) / measured.outside.all.max(1);
    if explained > 0 && explained * 100 >= measured.within.bad.saturating_sub(usual) * EXPLAINED_SHARE {
        return Ok((None, by_value));
    }
    Ok((described(inquiry, evidence, draft, &query_text, &measured)?, by_value))
}

/// The episodes of all operations, and their rises with a log-likelihood ratio of at least `faint_min`.
fn candidates(all: &HashMap<Operation, Course>, range_from: usize, faint_min: f64) -> Candidates {
    let (mut clear, mut faint) = (Vec::new(), Vec::new());
    for (operation, course) in all {
        let slow_nanos = course.slow_nanos();
        let candidate = |episode: Episode, trouble, slow_nanos: Option<i64>, is_faint| {
            let slow = slow_nanos.filter(|_| trouble == Trouble::Delay);
            let examples = course.examples(episode.from..episode.until, slow, EXAMPLES_MAX);
            Candidate { operation: operation.clone(), episode, trouble, slow_nanos, examples, is_faint }
        };
        let delays = slow_nanos.map(|slow| (Trouble::Delay, course.slower_than(slow), SLOW_SHARE_MIN));
        for (trouble, cells, share_min) in
            [(Trouble::Failure, course.failures(), FAILED_SHARE_MIN)].into_iter().chain(delays)
        {
            let mut found = episodes(&cells, range_from);
            found.retain(|episode| episode.within.bad * 1_000 >= episode.within.all * share_min);
            clear.extend(found.iter().map(|episode| candidate(*episode, trouble, slow_nanos, false)));
            // Few very slow spans may hide among many slightly slow ones.
            let has_tail = trouble == Trouble::Delay && cells.iter().any(|cell| cell.bad > 0);
            let slower = slow_nanos
                .filter(|_| has_tail)
                .into_iter()
                .flat_map(|slow| SLOWER.map(|times| slow.saturating_mul(times)));
            // They are counted from half that duration, which cannot cut through them.
            let slower = slower.map(|slow| (Some(rounded_up(slow / 2)), course.slower_than(slow)));
            let rises = [(slow_nanos, cells)].into_iter().chain(slower);
            let rises = rises.filter_map(|(slow, cells)| Some((slow, rise(cells, &found, range_from, faint_min)?)));
            let best = rises.reduce(|best, next| if next.1.likelier > best.1.likelier { next } else { best });
            faint.extend(best.map(|(slow, episode)| candidate(episode, trouble, slow, true)));
        }
    }
    Candidates { clear, faint }
}

/// The `most` clearest candidates, and as many again of services that have none among them. One fault in a fleet hits
/// dozens of operations, and must not hide a smaller one in another service.
fn clearest(mut found: Vec<Candidate>, most: usize) -> Vec<Candidate> {
    found.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    let (mut services, mut kept) = (BTreeSet::new(), 0);
    found.retain(|candidate| {
        let is_first_of_service = services.insert(candidate.operation.service.clone());
        let is_kept = kept < most || (is_first_of_service && kept < 2 * most);
        kept += usize::from(is_kept);
        is_kept
    });
    found
}

/// Follows the examples of all candidates.
///
/// Most candidates only pass on the trouble of a clearer one. So beyond the clearest, one example is read at first, and the
/// others only if it does not lead to a place that those lead to.
fn drafts_of(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    candidates: &[Candidate],
    courses: &HashMap<Operation, Course>,
) -> Result<Vec<Draft>, QueryError> {
    let (clearest, others) = candidates.split_at(candidates.len().min(FOLLOWED_IN_FULL));
    let in_full = clearest.iter().flat_map(|candidate| &candidate.examples);
    let one_each = others.iter().filter_map(|candidate| candidate.examples.get(candidate.examples.len() / 2));
    let mut traces = read_traces(inquiry, spans, in_full.chain(one_each))?;
    let follow = |candidate, traces: &_, names: &_| followed(candidate, traces, courses, names);
    let mut drafts: Vec<Draft> = clearest.iter().flat_map(|one| follow(one, &traces, &inquiry.names)).collect();
    let mut unexplained = Vec::new();
    for candidate in others {
        let is_known = |draft: &Draft| drafts.iter().any(|known| known.is_same_trouble(draft));
        match follow(candidate, &traces, &inquiry.names) {
            found if !found.is_empty() && found.iter().all(is_known) => drafts.extend(found),
            _ => unexplained.push(candidate),
        }
    }
    let rest = unexplained.iter().flat_map(|candidate| &candidate.examples);
    traces.extend(read_traces(inquiry, spans, rest.filter(|example| !traces.contains_key(&example.trace)))?);
    drafts.extend(unexplained.into_iter().flat_map(|one| follow(one, &traces, &inquiry.names)));
    Ok(drafts)
}

/// The traces of examples, by their ids.
///
/// Each is looked for only around its own time: the filters of ids err now and then, so that a search for many ids in
/// all the time would read a share of all spans.
fn read_traces<'e>(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    examples: impl Iterator<Item = &'e Example>,
) -> Result<HashMap<[u8; 16], TraceSpans>, QueryError> {
    let mut times: BTreeMap<[u8; 16], (Timestamp, Timestamp)> = BTreeMap::new();
    for example in examples {
        // Rounded, so that the examples of one cell share a search.
        let took = Duration::from_nanos(example.nanos.unsigned_abs());
        let margin =
            AROUND_EXAMPLE * u32::try_from(1 + took.as_secs() / AROUND_EXAMPLE.as_secs() * 4).unwrap_or(u32::MAX);
        let start = inquiry.grid.time_of(example.cell).saturating_sub(margin);
        let end = inquiry.grid.time_of(example.cell + 1).saturating_add(margin);
        times
            .entry(example.trace)
            .and_modify(|known| *known = (start.min(known.0), end.max(known.1)))
            .or_insert((start, end));
    }
    let mut by_times: BTreeMap<(Timestamp, Timestamp), Vec<Filter>> = BTreeMap::new();
    for (id, times) in times {
        by_times.entry(times).or_default().extend(TraceId::new(id).map(executor::scanning::of_id));
    }
    let (mut traces, mut left) = (HashMap::<[u8; 16], TraceSpans>::new(), SPANS_MAX);
    for ((start, end), of_any) in by_times.into_iter().rev() {
        let found =
            inquiry.newest(spans, Filter::Or(of_any), inquiry.window().intersect(TimeRange { start, end }), left)?;
        left -= found.records.len();
        for record in &found.records {
            if let Some((id, step)) = record.trace_id.zip(TraceSpan::of(record, &inquiry.names)) {
                traces.entry(*id.bytes()).or_default().add(step);
            }
        }
    }
    Ok(traces)
}

/// Where the traces of a candidate lead to, if at least half of them lead there, or to calls that were refused.
fn followed(
    candidate: &Candidate,
    traces: &HashMap<[u8; 16], TraceSpans>,
    courses: &HashMap<Operation, Course>,
    names: &ServiceNames,
) -> Vec<Draft> {
    let mut drafts: Vec<(Draft, usize)> = Vec::new();
    let mut followed = 0;
    // The traces of one candidate go through the same few operations.
    let known: RefCell<HashMap<Operation, bool>> = RefCell::default();
    let is_unusual = |operation: &Operation| {
        let mut known = known.borrow_mut();
        *known.entry(operation.clone()).or_insert_with(|| candidate.is_unusual(operation, courses))
    };
    for steps in candidate.examples.iter().filter_map(|example| traces.get(&example.trace)) {
        let Some(found) = origin(steps, &candidate.operation, candidate.trouble, is_unusual) else { continue };
        followed += 1;
        let step = &steps[found.step];
        let called = step.peer.as_ref().map(|(peer, _)| Called { name: peer.name.clone(), kind: peer.kind.into() });
        let by = step.peer.iter().flat_map(|(_, by)| by);
        let mut passed_on_by = found.passed_on_by;
        // Blame the service that sends spans but does not respond, not its caller.
        let unanswered = steps.unanswered(found.step).filter(|_| candidate.trouble == Trouble::Failure);
        let refusal = steps.refusal(found.step).filter(|_| candidate.trouble == Trouble::Failure);
        let addressed = unanswered.and_then(|(peer, _)| names.at_address(&peer.name, &step.service));
        let addressed = addressed.filter(|service| courses.keys().any(|operation| operation.service == *service));
        let meant = refusal.and_then(|(_, callee)| callee).map(Box::from).or(addressed);
        let (service, called, caller) = match meant.filter(|service| *service != step.operation.service) {
            Some(service) => {
                passed_on_by.insert(0, step.operation.service.clone());
                let is_refused = step.is_refused || refusal.is_some();
                (service, None, Some(Caller { name: step.operation.service.clone(), is_refused }))
            }
            None => (step.operation.service.clone(), called, None),
        };
        let of_request = |above: Origin| {
            let operation = &steps[above.step].operation;
            let mut request = candidate.draft_of(operation, above.passed_on_by, courses);
            // A request may usually take longer than a slow part of it.
            let usual = courses.get(operation).and_then(Course::slow_nanos).unwrap_or(0);
            request.slow_nanos = request.slow_nanos.map(|slow| slow.max(usual));
            request
        };
        let draft = Draft {
            service,
            called,
            caller,
            refusal: refusal.map(|(reason, _)| reason),
            conditions: by
                .filter(|(key, _)| !key.contains("url"))
                .map(|(key, value)| (*key, [value.clone()].into()))
                .collect(),
            requests: requests_above(steps, found.step, candidate.trouble).into_iter().map(of_request).collect(),
            ..candidate.draft_of(&step.operation, passed_on_by, courses)
        };
        match drafts.iter_mut().find(|(known, _)| known.is_of_one_place(&draft)) {
            Some((known, count)) => {
                known.absorb(draft);
                *count += 1;
            }
            None => drafts.push((draft, 1)),
        }
    }
    // Now and then a breaker lets a call through, so that few of the traces may show it.
    let is_refused =
        |draft: &Draft| draft.refusal.is_some() || draft.caller.as_ref().is_some_and(|caller| caller.is_refused);
    let leads_there = |(draft, count): &(Draft, usize)| count * 2 >= followed || is_refused(draft);
    drafts.into_iter().filter(leads_there).map(|(draft, _)| draft).collect()
}
