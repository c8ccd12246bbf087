//! What the responses have to be, found by looking at every span.
//!
//! Queries of one kind differ in their time by minutes, so that no two are the same.
//!
//! Start at [`ExpectedResults::new`].

use super::services::SERVICES;
use super::traces::{Fate, Trace, Traces, Work};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

/// Minutes of a day.
pub(super) const MINUTES: usize = 1_440;
const MINUTE: i64 = 60_000_000_000;
/// Spans or traces of a response.
pub(super) const ROWS: usize = 20;
/// Traces that a thread looks at before it takes the next ones.
const STRETCH: u64 = 1_000;

/// All answers.
pub(super) struct ExpectedResults {
    /// Of each service the longest durations of each of the first minutes, and in the last place those of the time after.
    slowest: Vec<Vec<BinaryHeap<Reverse<i64>>>>,
    /// Of each service, when a span of it failed, and in which trace.
    failed: Vec<Vec<(i64, [u8; 16])>>,
    /// Who asks whom: how many asked in each minute, and how many of them in vain; then the same for the
    /// calls that were still running when the minute began.
    calls: BTreeMap<(&'static str, String), Vec<[u64; 4]>>,
    first_minutes: usize,
}

impl ExpectedResults {
    /// Looks at all traces. Ranges of queries about the slowest begin with one of the `first_minutes`.
    pub(super) fn new(traces: &Traces, first_minutes: usize) -> ExpectedResults {
        let next = AtomicU64::new(0);
        let check = || {
            let mut known = ExpectedResults::empty(first_minutes);
            loop {
                let first = next.fetch_add(STRETCH, Ordering::Relaxed);
                if first >= traces.count() {
                    return known;
                }
                let last = traces.count().min(first + STRETCH);
                for number in first..last {
                    known.add(&traces.trace(number), traces.start.0);
                }
            }
        };
        let mut all = thread::scope(|scope| {
            let threads = thread::available_parallelism().map_or(1, usize::from);
            let threads: Vec<_> = (0..threads).map(|_| scope.spawn(check)).collect();
            let mut found = threads.into_iter().map(|thread| thread.join().expect("looking does not panic"));
            let first = found.next().expect("there is a hand");
            found.fold(first, ExpectedResults::with)
        });
        for failed in &mut all.failed {
            failed.sort_unstable_by(|left, right| right.cmp(left));
        }
        all
    }

    fn empty(first_minutes: usize) -> ExpectedResults {
        ExpectedResults {
            slowest: vec![vec![BinaryHeap::new(); first_minutes + 1]; SERVICES.len()],
            failed: vec![Vec::new(); SERVICES.len()],
            calls: BTreeMap::new(),
            first_minutes,
        }
    }

    fn add(&mut self, trace: &Trace, start: i64) {
        for span in &trace.spans {
            let minute_of = |time: i64| usize::try_from((time - start) / MINUTE).unwrap_or(0).min(MINUTES - 1);
            // A span is in each range that it overlaps.
            let minute = minute_of(span.start);
            let last = minute_of(span.start + (span.duration - 1).max(0));
            keep(&mut self.slowest[span.service][last.min(self.first_minutes)], span.duration);
            let has_failed = span.fate != Fate::Fine;
            if has_failed {
                self.failed[span.service].push((span.start, trace.id));
            }
            let service = &SERVICES[span.service];
            let callee = match span.work {
                Work::Call { service, .. } => SERVICES[service].name.to_owned(),
                Work::Query(_) => service.store.node(),
                Work::Serve(_) | Work::Compute(_) => continue,
            };
            let counts = self.calls.entry((service.name, callee)).or_insert_with(|| vec![[0; 4]; MINUTES]);
            counts[minute][0] += 1;
            counts[minute][1] += u64::from(has_failed);
            for later in &mut counts[minute + 1..=last] {
                later[2] += 1;
                later[3] += u64::from(has_failed);
            }
        }
    }

    fn with(mut self, other: ExpectedResults) -> ExpectedResults {
        let heaps = self.slowest.iter_mut().flatten().zip(other.slowest.into_iter().flatten());
        for (total, other) in heaps {
            for Reverse(duration) in other {
                keep(total, duration);
            }
        }
        for (total, other) in self.failed.iter_mut().zip(other.failed) {
            total.extend(other);
        }
        for (call, minutes) in other.calls {
            let totals = self.calls.entry(call).or_insert_with(|| vec![[0; 4]; MINUTES]);
            for (total, other) in totals.iter_mut().zip(minutes) {
                *total = std::array::from_fn(|at| total[at] + other[at]);
            }
        }
        self
    }

    /// The longest durations of a service from a minute on, longest first.
    pub(super) fn slowest(&self, service: usize, first_minute: usize) -> Vec<i64> {
        let mut all: Vec<i64> =
            self.slowest[service][first_minute..].iter().flatten().map(|Reverse(duration)| *duration).collect();
        all.sort_unstable_by_key(|duration| Reverse(*duration));
        all.truncate(ROWS);
        all
    }

    /// The traces in which a span of the service failed before a moment, the last one first.
    pub(super) fn failed(&self, service: usize, before: i64) -> Vec<[u8; 16]> {
        let mut ids: Vec<[u8; 16]> = Vec::with_capacity(ROWS);
        for (_, id) in self.failed[service].iter().filter(|(start, _)| *start < before) {
            if !ids.contains(id) {
                ids.push(*id);
            }
            if ids.len() == ROWS {
                break;
            }
        }
        ids
    }

    /// Who asked whom in an hour that begins with a minute, how often and how often in vain.
    pub(super) fn calls(&self, first_minute: usize) -> Vec<(String, String, u64, u64)> {
        let hour = first_minute..first_minute + 60;
        let counted = self.calls.iter().map(|((from, to), minutes)| {
            let sum = |what: usize| {
                minutes[hour.clone()].iter().map(|counts| counts[what]).sum::<u64>() + minutes[first_minute][what + 2]
            };
            ((*from).to_owned(), to.clone(), sum(0), sum(1))
        });
        counted.filter(|(_, _, requests, _)| *requests > 0).collect()
    }
}

/// Keeps the longest.
fn keep(heap: &mut BinaryHeap<Reverse<i64>>, duration: i64) {
    if heap.len() < ROWS {
        heap.push(Reverse(duration));
    } else if heap.peek().is_some_and(|Reverse(least)| duration > *least) {
        heap.pop();
        heap.push(Reverse(duration));
    }
}
