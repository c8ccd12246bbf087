//! Traces made from a seed: 3 to 25 spans over 12 services, from the gateway down to databases.
//!
//! Any trace can be made again from its number alone. What a check wants to know is in [`Trace`]; attributes are added only
//! when it is written ([`super::written`]).
//!
//! Start at [`Traces::trace`].

use super::services::SERVICES;
use crate::fleet::random::Random;
use basics::Timestamp;
use std::time::Duration;

/// Spans of a trace, at least and at most.
const SPANS: [usize; 2] = [3, 25];
/// One in this many traces has a failure.
const FAILS_IN: usize = 50;
/// Nanoseconds of a microsecond: what most SDKs measure in.
const MICRO: i64 = 1_000;

/// The traces of a day.
pub(super) struct Traces {
    pub(super) seed: u64,
    pub(super) start: Timestamp,
    span: Duration,
    count: u64,
}

/// A trace, the root first; each span stands behind its parent.
pub(super) struct Trace {
    pub(super) id: [u8; 16],
    pub(super) spans: Vec<Span>,
}

/// A span without its attributes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Span {
    pub(super) id: u64,
    /// Place of its parent in the trace.
    pub(super) parent: Option<usize>,
    /// Number of its service.
    pub(super) service: usize,
    pub(super) work: Work,
    /// Nanoseconds since 1970.
    pub(super) start: i64,
    /// In nanoseconds.
    pub(super) duration: i64,
    pub(super) fate: Fate,
}

/// What a span is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Work {
    /// Answers a request; the number of its route.
    Serve(usize),
    /// Asks another service, for one of its routes.
    Call { service: usize, route: usize },
    /// Asks the service's store; the number of the query.
    Query(usize),
    /// A function of its own.
    Compute(usize),
}

/// How a span ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// Well.
    Fine,
    /// It failed by itself.
    Broke,
    /// Something that it asked for failed.
    Suffered,
}

impl Traces {
    /// Enough traces for about `spans` spans.
    pub(super) fn new(seed: u64, spans: u64, start: Timestamp, span: Duration) -> Traces {
        let mean = (SPANS[0] + SPANS[1]) as u64 / 2;
        Traces { seed, start, span, count: spans.div_ceil(mean) }
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// Chance for a trace; the first thing drawn is its size.
    fn random(&self, number: u64) -> Random {
        Random::new(self.seed.wrapping_mul(0xd129_1a4b_93c7_75e5) ^ number.wrapping_mul(0x2545_f491_4f6c_dd1d))
    }

    /// Spans of a trace.
    pub(super) fn size(&self, number: u64) -> usize {
        size_of_next(&mut self.random(number))
    }

    pub(super) fn trace(&self, number: u64) -> Trace {
        let mut random = self.random(number);
        let size = size_of_next(&mut random);
        let id = random.bytes16();
        let index = (number as f64 + random.fraction()) / self.count as f64;
        let begun = self.start.saturating_add(self.span.mul_f64(index)).0 / MICRO * MICRO;
        let route = random.skewed(SERVICES[0].routes.len());
        // From some milliseconds to some seconds; short ones are far more frequent.
        let longest = 4_000.0 * 2f64.powf(random.fraction() * random.fraction() * 10.0);
        let root = Span {
            id: random.next() | 1,
            parent: None,
            service: 0,
            work: Work::Serve(route),
            start: begun,
            duration: micros(longest),
            fate: Fate::Fine,
        };
        let mut spans = Vec::with_capacity(size);
        spans.push(root);
        while spans.len() < size {
            let available = size - spans.len();
            grow(&mut spans, available, &mut random);
        }
        if random.pick(FAILS_IN) == 0 {
            fail(&mut spans, &mut random);
        }
        Trace { id, spans }
    }
}

fn size_of_next(random: &mut Random) -> usize {
    SPANS[0] + random.pick(SPANS[1] - SPANS[0] + 1)
}

/// Whole microseconds, in nanoseconds.
fn micros(micros: f64) -> i64 {
    #[expect(clippy::cast_possible_truncation, reason = "at most some seconds")]
    let whole = micros.round() as i64;
    whole.max(1) * MICRO
}

/// Adds something that one of the spans does: a call with its response when there is room for both, a query, or a function.
fn grow(spans: &mut Vec<Span>, available: usize, random: &mut Random) {
    let host = loop {
        let host = random.pick(spans.len());
        if matches!(spans[host].work, Work::Serve(_) | Work::Compute(_)) {
            break host;
        }
    };
    let service = spans[host].service;
    let callees = SERVICES[service].calls;
    match random.pick(8) {
        0..4 if available > 1 && !callees.is_empty() => {
            let callee = callees[random.skewed(callees.len())];
            let route = random.skewed(SERVICES[callee].routes.len());
            let call = within(spans, host, service, Work::Call { service: callee, route }, random);
            spans.push(call);
            let response = within(spans, spans.len() - 1, callee, Work::Serve(route), random);
            spans.push(response);
        }
        0..7 => {
            let query = Work::Query(random.skewed(SERVICES[service].store.queries.len()));
            spans.push(within(spans, host, service, query, random));
        }
        _ => {
            let function = Work::Compute(random.pick(SERVICES[service].functions.len()));
            spans.push(within(spans, host, service, function, random));
        }
    }
}

/// A span somewhere within its parent.
fn within(spans: &[Span], parent: usize, service: usize, work: Work, random: &mut Random) -> Span {
    let above = &spans[parent];
    let micros_of = |nanos: i64| nanos as f64 / MICRO as f64;
    // A response takes most of the time of its call.
    let (latest, shortest) = if matches!(above.work, Work::Call { .. }) { (0.05, 0.9) } else { (0.6, 0.1) };
    let waited = micros_of(above.duration) * latest * random.fraction();
    let left = micros_of(above.duration) - waited;
    Span {
        id: random.next() | 1,
        parent: Some(parent),
        service,
        work,
        start: above.start + micros(waited),
        duration: micros(left * (shortest + (0.97 - shortest) * random.fraction())),
        fate: Fate::Fine,
    }
}

/// One span fails, and with it all that waited for it.
fn fail(spans: &mut [Span], random: &mut Random) {
    let mut next = Some(random.pick(spans.len()));
    let mut fate = Fate::Broke;
    while let Some(span) = next.and_then(|index| spans.get_mut(index)) {
        span.fate = fate;
        fate = Fate::Suffered;
        next = span.parent;
    }
}
