//! Where the additional time of a slow span went.
//!
//! Each span below it has an own time, which is compared with the usual own time of its operation. A span that only waits has its
//! usual own time, and is never the origin. The own time of a call is the time between caller and callee.

use crate::fault::{Detail, DetailKind};
use crate::operations::{Operation, TimeSeriesSet, spread};
use crate::origin::{Origin, call_of_step, counted, request_of_attempt};
use crate::sample::Sample;
use basics::Timestamp;
use model::TimeRange;
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};

/// Spans of an operation from which its usual own time is taken.
const USUAL_SPANS: usize = 15;
/// A place, or all places together, must explain this part of the additional time.
/// A higher share would lose origins in incomplete traces. A lower one would blame ordinary jitter.
const EXPLAINED_MIN: f64 = 0.4;
/// A call is repeated if a request makes it at least this often, and this many times as often as usual.
const REPEATS_MIN: usize = 5;
const REPEATS_TIMES: usize = 3;

/// What is usual before an episode.
pub(crate) struct Usual<'a> {
    sample: &'a Sample,
    time_series: &'a TimeSeriesSet,
    /// When the episode began, and its first cell.
    since: Timestamp,
    from_cell: usize,
    /// By the number of an operation.
    own_nanos: RefCell<HashMap<usize, Option<i64>>>,
}

/// Who spent some time.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Spender<'a> {
    Within(&'a str),
    /// A service, and its callee, which sends spans.
    Between(&'a str, &'a str),
    /// A service, and the name of its callee, which sends none.
    Call(&'a str, &'a str),
}

impl<'a> Usual<'a> {
    pub(crate) fn before(
        sample: &'a Sample,
        time_series: &'a TimeSeriesSet,
        since: Timestamp,
        from_cell: usize,
    ) -> Usual<'a> {
        Usual { sample, time_series, since, from_cell, own_nanos: RefCell::default() }
    }

    /// Whole spans of an operation from the earlier half of the time before, which a drift has not changed much.
    fn spans(&self, operation: &Operation) -> Vec<usize> {
        let before = self.sample.spans(operation, TimeRange { start: Timestamp::MIN, end: self.since });
        let earlier = &before[..before.len().div_ceil(2).max(USUAL_SPANS).min(before.len())];
        spread(earlier.iter().copied().filter(|at| self.sample.spans[*at].is_whole).collect(), USUAL_SPANS)
    }

    /// The median duration of an operation; `None` if it is new.
    pub(crate) fn nanos(&self, operation: &Operation) -> Option<i64> {
        let series = self.time_series.get(operation)?;
        let (before, _) = series.percentile(0..self.from_cell, 50)?;
        Some(series.usual([50]).map_or(before, |[usual]| usual.min(before)))
    }

    /// The median own time of a span's operation, or its duration where the sample has none; `None` if it is new.
    fn own_nanos(&self, at: usize) -> Option<i64> {
        let operation = self.sample.operation(at);
        *self.own_nanos.borrow_mut().entry(self.sample.number(at)).or_insert_with(|| {
            let mut all: Vec<i64> = self.spans(operation).into_iter().map(|span| self.sample.own_nanos(span)).collect();
            all.sort_unstable();
            all.get(all.len() / 2).copied().or_else(|| self.nanos(operation))
        })
    }
}

/// The time that the spans of one spender took beyond their usual self time.
#[derive(Default)]
struct AdditionalTime {
    total_nanos: i64,
    /// The additional nanoseconds and the index of the span that has the most.
    largest: (i64, usize),
}

/// The origin of a slow span's delay. `None` if it only did work that always takes that long.
pub(crate) fn origin(usual: &Usual<'_>, slow: usize) -> Option<Origin> {
    let sample = usual.sample;
    let additional = sample.spans[slow].nanos - usual.nanos(sample.operation(slow)).unwrap_or(0);
    let enough = additional as f64 * EXPLAINED_MIN;
    let members: Vec<(usize, i64)> =
        waited_for(sample, slow).into_iter().map(|at| (at, sample.own_nanos(at))).collect();
    // Repeated calls are tested first. Each of them takes its usual time, so the comparison of self times would find
    // nothing.
    if let Some(origin) = repeated(usual, slow, &members, enough) {
        return Some(origin);
    }
    let mut by_spender: BTreeMap<Spender<'_>, AdditionalTime> = BTreeMap::new();
    // A span with too little time to matter is not worth looking up.
    for (at, spent) in members.into_iter().filter(|(_, spent)| *spent >= additional / 200) {
        let more = spent - usual.own_nanos(at).unwrap_or(0);
        if more > 0 {
            let time = by_spender.entry(span_spender(sample, at)).or_default();
            time.total_nanos = time.total_nanos.saturating_add(more);
            time.largest = (more, at).max(time.largest);
        }
    }
    // If self times have hardly grown, the request only took a path that is always slow.
    if by_spender.values().map(|time| time.total_nanos as f64).sum::<f64>() < enough {
        return None;
    }
    let (spender, time) = by_spender.into_iter().max_by_key(|(_, time)| time.total_nanos)?;
    let (_, at) = time.largest;
    let at = counted(sample, call_of_step(sample, at));
    let at = request_of_attempt(sample, at).unwrap_or(at);
    let operation = sample.operation(at);
    let request = sample.request(at);
    let is_new = usual.nanos(operation).is_none();
    // A new call has no baseline to be counted against, so it is reported at the request that makes it.
    Some(match spender {
        Spender::Between(_, callee) if !is_new => Origin { callee: Some(callee.into()), ..Origin::at(at) },
        Spender::Call(..) if !is_new => Origin::at(at),
        // People know the route better than the spans within it, unless the route takes long anyway.
        _ if request != at && (is_new || is_slower(usual, request)) => {
            Origin { detail: Some(DetailKind::Span.describe([operation.name.clone()])), ..Origin::at(request) }
        }
        Spender::Within(_) | Spender::Between(..) | Spender::Call(..) => Origin::at(at),
    })
}

fn is_slower(usual: &Usual<'_>, at: usize) -> bool {
    usual.nanos(usual.sample.operation(at)).is_some_and(|nanos| usual.sample.spans[at].nanos / 3 * 2 >= nanos)
}

/// A span and those that it waited for. Each call is among them once.
fn waited_for(sample: &Sample, slow: usize) -> Vec<usize> {
    let tops = [slow].into_iter().chain(sample.calls_beside(slow));
    tops.flat_map(|top| sample.walk(top, |at| is_waited_for(sample, at))).collect()
}

/// Whether a span's duration counts towards that of its parent.
fn is_waited_for(sample: &Sample, at: usize) -> bool {
    // A childless duplicate beside a call would count that call twice. A span that starts after its parent has
    // ended is background work, which can be seen only within one service, where the clocks agree.
    let is_copy = sample.operation(at).is_duplicate
        && sample.parent(at).is_some_and(|above| !sample.operation(above).is_outgoing())
        && sample.children(at).next().is_none();
    !is_copy
        && !sample.parent(at).is_some_and(|above: usize| {
            sample.is_one_service(above, at) && sample.spans[at].start > sample.spans[above].end()
        })
}

fn span_spender(sample: &Sample, at: usize) -> Spender<'_> {
    let at = call_of_step(sample, at);
    let operation = sample.operation(at);
    if !operation.is_outgoing() {
        return Spender::Within(&operation.service);
    }
    match sample.answers(at).pop() {
        Some(response) => Spender::Between(&operation.service, &sample.operation(response).service),
        None => Spender::Call(&operation.service, operation.peer.as_ref().map_or(&operation.name, |peer| &peer.name)),
    }
}

/// The request that repeats a call far more often than usual, if those calls take `enough` nanoseconds at their usual speed.
fn repeated(usual: &Usual<'_>, slow: usize, members: &[(usize, i64)], enough: f64) -> Option<Origin> {
    let sample = usual.sample;
    let mut by_operation: BTreeMap<&Operation, Vec<usize>> = BTreeMap::new();
    for (at, _) in members {
        let operation = sample.operation(*at);
        if operation.is_outgoing() && operation.proxy.is_none() {
            by_operation.entry(operation).or_default().push(*at);
        }
    }
    let (operation, calls) = by_operation.into_iter().max_by_key(|(_, calls)| calls.len())?;
    if calls.len() < REPEATS_MIN {
        return None;
    }
    let mut counts: Vec<usize> = usual
        .spans(sample.operation(slow))
        .into_iter()
        .map(|span| waited_for(sample, span).iter().filter(|at| sample.operation(**at) == operation).count())
        .collect();
    counts.sort_unstable();
    let median = *counts.get(counts.len() / 2)?;
    let most = *counts.last()?;
    // The application's work between the calls is part of their cost.
    let spans = || calls.iter().map(|at| &sample.spans[*at]);
    let each =
        (spans().map(|span| span.end()).max()? - spans().map(|span| span.start).min()?) as f64 / calls.len() as f64;
    let are_slower = usual
        .nanos(operation)
        .is_some_and(|nanos| spans().map(|span| (span.nanos - nanos) as f64).sum::<f64>() >= 2.0 * enough);
    // The count is compared with the highest earlier one, so a request whose number of calls always varies is not
    // reported. If the calls themselves have become much slower, the callee is the origin instead.
    if calls.len() < REPEATS_TIMES * most || each * ((calls.len() - median) as f64) < enough || are_slower {
        return None;
    }
    // If each call is in a request of its own, the caller above repeats them.
    let request = sample.request(calls[0]);
    let request = if calls.iter().all(|at| sample.request(*at) == request) { request } else { slow };
    let name = operation
        .peer
        .as_ref()
        .map_or_else(|| operation.name.clone(), |peer| format!("{} {}", peer.name, operation.name).into());
    let detail = Detail { value: calls.len() as f64, before: median as f64, ..DetailKind::Repeats.describe([name]) };
    Some(Origin { detail: Some(detail), ..Origin::at(request) })
}
