//! Compares two profiles. A change must be large enough to matter, by the margins here, and clear ([`evidence`](super::evidence)).

use super::evidence::{Contrast, Count, Pair, Share, clear_from};
use super::profile::{Histogram, Profile, Step, StepRole, StepTally};
use insights::margins::{FAILURE_MARGIN, SLOWER_MARGINS, SLOWER_NANOS_MIN};
use insights::query_text::{equals, for_shape};
use std::time::Duration;
use text_index::PLACEHOLDER;

/// A message matters from five times its old rate, and once more in 200 requests.
const MESSAGE_MARGIN: (f64, f64) = (5.0, 0.005);
/// A new call is a regression by itself if most requests make it this often.
const NEW_CALLS_MAX: i64 = 10;
/// A side has enough traffic if this many more failures, as a share of its requests, would have been clear.
const DETECTABLE: f64 = 0.05;
/// Operations that had this share of the requests are missed if the new side does not serve them.
const MISSED_SHARE: f64 = 0.25;
/// After a full rollout, a rate of requests below this part of the old one may be the version's fault.
const RATE_PART_MIN: f64 = 0.25;
/// An operation is fixed if this share of its requests has stopped failing.
const FIXED_SHARE: f64 = 0.25;
/// The end of the text about a new call that fails.
const FAILING: &str = ", mostly failing";
/// A large difference with this part of the evidence is too likely real to pass.
const SUSPECT: f64 = 0.6;

/// What changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeKind {
    /// The share of requests or calls that fail.
    Failures,
    /// The share of calls that fail for a caller, or their duration, while the service's own spans do not show it.
    Callers,
    /// How often a request makes a call.
    CallsPerRequest,
    /// The duration of requests or calls.
    Duration,
    /// The rate of a message of level warn or above.
    Message,
    /// A call that only the new side makes.
    NewCall,
    /// A call that only the old side makes, or requests that only it serves.
    VanishedCall,
}

/// What a change means for the new side.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// It is worse.
    Worse,
    /// It may be worse: the evidence is weak, or the cause may be a callee.
    Unclear,
    /// The trouble hits others too, so the new side is not its cause.
    Elsewhere,
    /// It is neither worse nor better.
    Neutral,
    /// It is better.
    Better,
}

/// A difference between two sides.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// What changed.
    pub kind: ChangeKind,
    /// What it means.
    pub effect: Effect,
    /// The operation, if it is about one.
    pub operation: Option<Box<str>>,
    /// The callee, or the caller for [`ChangeKind::Callers`].
    pub peer: Option<Box<str>>,
    /// The figure of the new side: a share, nanoseconds, calls, or messages for each request.
    pub new: f64,
    /// The figure of the old side.
    pub old: f64,
    /// The change as a sentence.
    pub text: String,
    /// The query for its spans or log records: here within its side, in a result whole.
    pub query: String,
    /// It concerns the service's work without its calls.
    pub(super) is_own: bool,
}

/// A step, or all operations together, on both sides.
struct Subject<'a> {
    step: Step,
    title: String,
    tallies: Vec<[&'a StepTally; 2]>,
}

/// A change for the worse, with its evidence.
type ChangeCandidate = (Change, f64);

/// The evidence that a comparison of these profiles needs.
pub(super) fn threshold(new: &Profile) -> f64 {
    clear_from(new.steps.keys().map(count_tests).sum::<usize>() + 2 * (1 + SLOWER_MARGINS.len()))
}

/// Counts the statistical tests that are run on a step.
fn count_tests(step: &Step) -> usize {
    match step.role {
        StepRole::Request | StepRole::Own => 1 + SLOWER_MARGINS.len(),
        StepRole::Call => 3 + SLOWER_MARGINS.len(),
        StepRole::Warning | StepRole::Error => 1,
    }
}

/// All changes from `old` to `new`, with those of the service's own work.
pub(super) fn between(new: &Profile, old: &Profile) -> Vec<Change> {
    let clear = threshold(new);
    let mut changes = Vec::new();
    for (mut change, evidence) in regressions([new, old], false) {
        if evidence < clear && change.effect == Effect::Worse {
            change.effect = Effect::Unclear;
            change.text += "; not enough data to be sure";
        }
        if evidence >= clear * SUSPECT {
            changes.push(change);
        }
    }
    let better = regressions([old, new], true).into_iter().filter(|(_, evidence)| *evidence >= clear);
    changes.extend(better.map(|(change, _)| change));
    changes
}

/// Whether a regression of [`DETECTABLE`] would have been clear.
pub(super) fn has_enough_traffic(new: &Profile, old: &Profile) -> bool {
    let [all, old_all] = exposures([new, old]);
    let bad = if new.requests().seen > 0 && old.requests().seen > 0 {
        Count::sum(old.for_role(StepRole::Request).map(|(_, tally)| tally.failed))
    } else {
        Count::default()
    };
    let usual = bad.weight / old_all.weight.max(1.0);
    let share = (usual + DETECTABLE).max(usual * FAILURE_MARGIN.0).min(1.0);
    let supposed = Count { seen: whole(all.seen as f64 * share), weight: all.weight * share };
    let evidence = Contrast::from_pairs([[Share { bad: supposed, all }, Share { bad, all: old_all }]]).evidence;
    // An old version that mostly failed leaves no room for a rise, and its fix must be able to pass.
    let failed = Count::sum(new.for_role(StepRole::Request).map(|(_, tally)| tally.failed));
    let fix = Contrast::from_pairs([[Share { bad, all: old_all }, Share { bad: failed, all }]]);
    evidence >= threshold(new)
        || (usual > 0.25 && all.seen.min(old_all.seen) >= 100)
        || (fix.is_above(FAILURE_MARGIN.0, DETECTABLE) && fix.evidence >= threshold(new))
}

/// An operation that has stopped failing does the work that it used to break off: it takes longer and makes more calls. Its
/// callers also stop retrying. None of that is a regression.
pub(super) fn excuse_fixes(changes: &mut [Change], [new, old]: [&Profile; 2]) {
    for change in changes.iter_mut().filter(|change| matches!(change.effect, Effect::Worse | Effect::Unclear)) {
        let is_more_work = match change.kind {
            // A call that the old version completed too is no slower for having been fixed.
            ChangeKind::Duration => change.peer.is_none(),
            ChangeKind::CallsPerRequest => true,
            ChangeKind::NewCall => !change.text.ends_with(FAILING),
            ChangeKind::VanishedCall => change.operation.is_none(),
            ChangeKind::Failures | ChangeKind::Callers | ChangeKind::Message => false,
        };
        if is_more_work && is_fixed(new, old, change.operation.as_deref()) {
            change.effect = Effect::Neutral;
            change.text += "; the old version failed there, and is no measure";
        }
    }
}

/// Whether clearly fewer requests fail, and those that succeeded before are no slower.
fn is_fixed(new: &Profile, old: &Profile, operation: Option<&str>) -> bool {
    let fix = Contrast::from_pairs([[failed_share(old, operation), failed_share(new, operation)]]);
    // The requests that used to succeed are at best the quickest of the new ones, and these must be as quick as before.
    let medians = quantile(&request_durations(operation, new), (1.0 - fix.new) / 2.0)
        .zip(quantile(&request_durations(operation, old), 0.5));
    let is_as_quick = medians
        .is_none_or(|(new, old)| (new as f64) < old as f64 * SLOWER_MARGINS[0].1 || new - old < SLOWER_NANOS_MIN);
    fix.is_above(FAILURE_MARGIN.0, FIXED_SHARE) && fix.evidence >= threshold(new) && is_as_quick
}

/// Merges the request durations of one operation, or of all.
fn request_durations(operation: Option<&str>, side: &Profile) -> Histogram {
    let mut all = Histogram::new();
    let side_stats =
        side.for_role(StepRole::Request).filter(|(step, _)| operation.is_none_or(|name| *step.operation == *name));
    for (nanos, count) in side_stats.flat_map(|(_, tally)| &tally.nanos) {
        all.entry(*nanos).or_default().add(*count);
    }
    all
}

/// Returns the share of failed requests of one operation, or of all.
fn failed_share(side: &Profile, operation: Option<&str>) -> Share {
    let tallies =
        || side.for_role(StepRole::Request).filter(|(step, _)| operation.is_none_or(|name| *step.operation == *name));
    Share {
        bad: Count::sum(tallies().map(|(_, tally)| tally.failed)),
        all: Count::sum(tallies().map(|(_, tally)| tally.all)),
    }
}

/// The work that the new side does not do. Requests that are never served leave no failed span, and neither do requests that
/// were never made, so this is only a doubt. `seconds` are the lengths of the sides, unless they share the traffic.
pub(super) fn missing_work([new, old]: [&Profile; 2], seconds: Option<[f64; 2]>) -> Option<Change> {
    let requests = [new, old].map(Profile::requests);
    let gone = Contrast::from_pairs([[unmatched_share(old, new, requests[1]), unmatched_share(new, old, requests[0])]]);
    if gone.is_above(2.0, MISSED_SHARE) && gone.evidence >= threshold(new) {
        let missing = old.for_role(StepRole::Request).filter(|(step, _)| !new.steps.contains_key(step));
        let (step, _) = missing.max_by_key(|(_, tally)| tally.all.seen)?;
        let text = format!(
            "operations that served {} of requests have disappeared, such as {}",
            percent(gone.new),
            step_title(step)
        );
        return Some(missing_requests(&step.operation, [0.0, gone.new], text));
    }
    let rates = seconds.map(|seconds| [0, 1].map(|side| requests[side].weight / seconds[side]))?;
    let text = format!("{:.1} req/min, was {:.1}", rates[0] * 60.0, rates[1] * 60.0);
    (rates[0] < rates[1] * RATE_PART_MIN).then(|| missing_requests("", rates, text))
}

/// Returns the share of a side's requests that have no counterpart on the other side.
///
/// New operations may be the missing ones under other names.
fn unmatched_share(side: &Profile, other: &Profile, all: Count) -> Share {
    Share { bad: unmatched(side, other, StepRole::Request).all, all }
}

/// Builds the unclear change that reports missing requests.
fn missing_requests(operation: &str, values: [f64; 2], text: String) -> Change {
    let step = Step { role: StepRole::Request, operation: operation.into(), callee: "".into(), name: "".into() };
    Change { effect: Effect::Unclear, text, ..step_change(&step, ChangeKind::VanishedCall, false, values) }
}

/// The sum of the steps that `other` lacks.
fn unmatched(side: &Profile, other: &Profile, role: StepRole) -> StepTally {
    let mut sum = StepTally::default();
    for (_, tally) in side.for_role(role).filter(|(step, _)| !other.steps.contains_key(step)) {
        sum.all.add(tally.all);
        sum.failed.add(tally.failed);
        for (value, count) in &tally.nanos {
            sum.nanos.entry(*value).or_default().add(*count);
        }
    }
    sum
}

/// New or renamed operations have no past. Their failures are compared with those of the whole service, and their durations
/// with those of the operations that are gone.
fn in_new_operations([new, old]: [&Profile; 2], step: Step) -> Vec<ChangeCandidate> {
    let usual = StepTally {
        all: old.requests(),
        failed: Count::sum(old.for_role(step.role).map(|(_, tally)| tally.failed)),
        ..unmatched(old, new, step.role)
    };
    let title = if step.role == StepRole::Own { "new operations (excluding calls)" } else { "new operations" };
    let added = unmatched(new, old, step.role);
    let mut found = Subject { step, title: title.to_owned(), tallies: vec![[&added, &usual]] }.tested(false);
    for (change, _) in found.iter_mut().filter(|(change, _)| change.kind == ChangeKind::Duration) {
        change.effect = Effect::Unclear;
        change.text += " for the removed operations";
    }
    found
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
fn whole(number: f64) -> u64 {
    number.ceil() as u64
}

/// The work that messages are compared with: requests, or else log records.
fn exposures(sides: [&Profile; 2]) -> [Count; 2] {
    if sides.iter().all(|side| side.requests().seen > 0) {
        sides.map(Profile::requests)
    } else {
        sides.map(|side| Count { seen: side.records, weight: side.records as f64 })
    }
}

/// Where the first side is worse than the second. With `is_reversed` the first is the old one, and these are improvements.
fn regressions(sides: [&Profile; 2], is_reversed: bool) -> Vec<ChangeCandidate> {
    let [first, second] = sides;
    let mut found = Vec::new();
    let clear = threshold(first);
    for role in [StepRole::Request, StepRole::Own, StepRole::Call] {
        let mut together = Vec::new();
        let mut of_role: Vec<ChangeCandidate> = Vec::new();
        for (step, tally) in first.for_role(role) {
            let Some(other) = second.steps.get(step) else {
                of_role.extend(only_on(sides, step, is_reversed));
                continue;
            };
            together.push([tally, other]);
            of_role.extend(
                Subject { step: step.clone(), title: step_title(step), tallies: vec![[tally, other]] }
                    .tested(is_reversed),
            );
        }
        let step = Step { role, operation: "".into(), callee: "".into(), name: "".into() };
        // Trouble that is spread over many small operations shows only in their sum.
        if role != StepRole::Call && together.len() > 1 {
            let all = Subject { step: step.clone(), title: "all operations".to_owned(), tallies: together };
            let is_reported = |kind| of_role.iter().any(|(change, evidence)| change.kind == kind && *evidence >= clear);
            found.extend(all.tested(is_reversed).into_iter().filter(|(change, _)| !is_reported(change.kind)));
        }
        if role != StepRole::Call && !is_reversed {
            found.extend(in_new_operations(sides, step));
        }
        found.append(&mut of_role);
    }
    found.extend([StepRole::Error, StepRole::Warning].into_iter().flat_map(|role| messages(sides, role, is_reversed)));
    found
}

fn step_title(step: &Step) -> String {
    let operation = if step.operation.is_empty() { "other operations" } else { &step.operation };
    match step.role {
        StepRole::Call => format!("{operation} → {}", format!("{} {}", step.callee, step.name).trim()),
        StepRole::Own => format!("{operation} (excluding calls)"),
        StepRole::Request | StepRole::Warning | StepRole::Error => operation.to_owned(),
    }
}

fn step_change(step: &Step, kind: ChangeKind, is_reversed: bool, [first, second]: [f64; 2]) -> Change {
    let name = if step.role == StepRole::Call { &step.name } else { &step.operation };
    let (new, old) = if is_reversed { (second, first) } else { (first, second) };
    Change {
        kind,
        effect: if is_reversed { Effect::Better } else { Effect::Worse },
        operation: Some(step.operation.clone()).filter(|name| !name.is_empty()),
        peer: (step.role == StepRole::Call).then(|| step.callee.clone()),
        new,
        old,
        text: String::new(),
        query: if name.is_empty() { String::new() } else { equals("name", name) },
        is_own: step.role == StepRole::Own,
    }
}

/// A call that only the first side makes, in an operation that both have.
fn only_on([first, second]: [&Profile; 2], step: &Step, is_reversed: bool) -> Option<ChangeCandidate> {
    let request = Step { role: StepRole::Request, callee: "".into(), name: "".into(), ..step.clone() };
    let tally = first.steps.get(step)?;
    if step.role != StepRole::Call {
        return None;
    }
    let own_step = first.steps.get(&request)?;
    let other = second.steps.get(&request)?;
    let made = Contrast::from_pairs([[
        Share { bad: tally.all, all: own_step.all },
        Share { bad: Count::default(), all: other.all },
    ]]);
    let calls = quantile(&tally.calls, 0.5).unwrap_or(1);
    let kind = if is_reversed { ChangeKind::VanishedCall } else { ChangeKind::NewCall };
    let mut change = step_change(step, kind, is_reversed, [calls as f64, 0.0]);
    let fails = tally.failed.weight * 2.0 > tally.all.weight;
    if is_reversed || !(fails || calls >= NEW_CALLS_MAX) {
        change.effect = Effect::Neutral;
    }
    let what = if is_reversed { "no longer called, was" } else { "new call," };
    let failing = if fails { FAILING } else { "" };
    change.text =
        format!("{}: {what} {calls} per request in {} of requests{failing}", step_title(step), percent(made.new));
    Some((change, made.evidence))
}

impl Subject<'_> {
    fn tested(&self, is_reversed: bool) -> Vec<ChangeCandidate> {
        let failures = self.tallies.iter().map(|pair| pair.map(|side| Share { bad: side.failed, all: side.all }));
        let failures =
            Some(Contrast::from_pairs(failures)).filter(|it| it.is_above(FAILURE_MARGIN.0, FAILURE_MARGIN.1));
        let failures = failures.map(|contrast| {
            let mut change = step_change(&self.step, ChangeKind::Failures, is_reversed, [contrast.new, contrast.old]);
            change.text = format!("{}: {} errors, was {}", self.title, percent(change.new), percent(change.old));
            change.query += " status:error";
            (change, contrast.evidence)
        });
        let slower =
            self.grown(|tally| &tally.nanos, &SLOWER_MARGINS, SLOWER_NANOS_MIN).map(|(share, values, evidence)| {
                let mut change = step_change(&self.step, ChangeKind::Duration, is_reversed, values);
                let new = Duration::from_nanos(whole(change.new));
                let old = Duration::from_nanos(whole(change.old));
                change.text = format!("{}: p{:.0} is {new:?}, was {old:?}", self.title, share * 100.0);
                if !is_reversed {
                    change.query += &format!(" duration>={}ms", new.as_millis());
                }
                (change, evidence)
            });
        let more = self.grown(|tally| &tally.calls, &[(0.5, 2.0), (0.9, 3.0)], 2).map(|(share, values, evidence)| {
            let mut change = step_change(&self.step, ChangeKind::CallsPerRequest, is_reversed, values);
            let title = &self.title;
            let share = share * 100.0;
            change.text = format!("{title}: {} calls per request at p{share:.0}, was {}", change.new, change.old);
            (change, evidence)
        });
        [failures, slower, more].into_iter().flatten().collect()
    }

    /// A quantile that has grown by its factor and by `more`, its values, and the evidence.
    fn grown(
        &self,
        of: fn(&StepTally) -> &Histogram,
        margins: &[(f64, f64)],
        more: i64,
    ) -> Option<(f64, [f64; 2], f64)> {
        let tested = margins.iter().filter_map(|&(share, factor)| {
            let pairs = self.tallies.iter().filter_map(|pair| -> Option<Pair> {
                let usual = quantile(of(pair[1]), share)?;
                let bound = (usual as f64 * factor).max(usual.saturating_add(more) as f64);
                Some(pair.map(|side| {
                    let above = of(side).iter().filter(|(value, _)| **value as f64 >= bound);
                    Share {
                        bad: Count::sum(above.map(|(_, count)| *count)),
                        all: Count::sum(of(side).values().copied()),
                    }
                }))
            });
            let contrast = Contrast::from_pairs(pairs);
            (contrast.new > 1.0 - share && contrast.is_above(1.5, 0.005)).then_some((share, contrast.evidence))
        });
        let tested: Vec<(f64, f64)> = tested.collect();
        let evidence = tested.iter().map(|(_, evidence)| *evidence).reduce(f64::max)?;
        // The lowest quantile says most about how many requests are affected.
        let (share, _) = *tested.iter().find(|(_, candidate)| *candidate * 2.0 >= evidence)?;
        let values = [0, 1].map(|side| {
            let mut all = Histogram::new();
            let counts = self.tallies.iter().flat_map(|pair| of(pair[side]));
            for (value, count) in counts {
                all.entry(*value).or_default().add(*count);
            }
            quantile(&all, share).unwrap_or(0) as f64
        });
        Some((share, values, evidence))
    }
}

fn quantile(histogram: &Histogram, share: f64) -> Option<i64> {
    let mut left = Count::sum(histogram.values().copied()).weight * share;
    let reached = histogram.iter().find(|(_, count)| {
        left -= count.weight;
        left <= 0.0
    });
    reached.map(|(value, _)| *value)
}

fn messages(sides: [&Profile; 2], role: StepRole, is_reversed: bool) -> Vec<ChangeCandidate> {
    let mut all = exposures(sides);
    // A request that fails does not reach the usual warnings. So after a fix, only the old successes show how rare those were.
    if role == StepRole::Warning && !is_reversed && is_fixed(sides[0], sides[1], None) {
        all[1] = count_successes(sides[1]);
    }
    let contrast =
        |bad: [Count; 2]| Contrast::from_pairs([[0, 1].map(|side| Share { bad: bad[side], all: all[side] })]);
    // A message that was only reworded leaves the total of its level as it was.
    let total = contrast(sides.map(|side| Count::sum(side.for_role(role).map(|(_, tally)| tally.all))));
    let (noun, levels) = if role == StepRole::Error { ("error", "level>=error") } else { ("warning", "level>=warn") };
    let found = sides[0].for_role(role).filter_map(|(step, tally)| {
        let counts = [tally.all, sides[1].steps.get(step).map(|other| other.all).unwrap_or_default()];
        let rates = contrast(counts);
        if rates.new < rates.old * MESSAGE_MARGIN.0 || rates.new - rates.old < MESSAGE_MARGIN.1 {
            return None;
        }
        let mut change = step_change(step, ChangeKind::Message, is_reversed, [rates.new, rates.old]);
        if total.new < total.old * 1.5 {
            change.effect = Effect::Neutral;
        }
        let [new, old] = if is_reversed { [counts[1], counts[0]] } else { counts }.map(|count| count.weight);
        let times = if new < 1.5 && new > 0.5 { "once".to_owned() } else { format!("{new} times") };
        change.text = format!("{noun} logged {times}, was {old}: {}", step.name.replace(PLACEHOLDER, "…"));
        change.query = format!("{levels} {}", for_shape(&step.name));
        Some((change, rates.evidence))
    });
    found.collect()
}

/// Counts the requests that did not fail. It returns at least one, so that rates stay finite.
fn count_successes(side: &Profile) -> Count {
    let Share { bad, all } = failed_share(side, None);
    Count { seen: all.seen.saturating_sub(bad.seen).max(1), weight: (all.weight - bad.weight).max(1.0) }
}

pub(super) fn percent(share: f64) -> String {
    format!("{:.1}%", share * 100.0)
}
