//! Decides when each suite starts, and how long a list of suites takes by their budgets.
//!
//! Suites start in the order of their list. The next one starts as soon as its load fits beside those that are running, so
//! suites that mostly wait overlap, and a suite that needs the machine runs alone.
//!
//! Start at [`run`].

use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::Duration;

use crate::suites::{Load, Suite};

/// Calls `run_suite` with the index of each suite, each on a thread of its own. Returns the results in the suites' order.
///
/// With a `core_count` of 0, no suites overlap.
pub(super) fn run<T: Send>(suites: &[&Suite], core_count: usize, run_suite: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
    let (ended_tx, ended_rx) = sync_channel(suites.len());
    thread::scope(|scope| {
        let mut running: Vec<usize> = Vec::new();
        let mut threads = Vec::new();
        for (index, suite) in suites.iter().enumerate() {
            while !fits(suite, running.iter().map(|other| suites[*other]), core_count) {
                let ended = ended_rx.recv().expect("this thread keeps a sender");
                running.retain(|other| *other != ended);
            }
            running.push(index);
            let signal = EndSignal { index, tx: ended_tx.clone() };
            threads.push(scope.spawn(move || {
                let result = run_suite(index);
                drop(signal);
                result
            }));
        }
        let results = threads.into_iter().map(|thread| thread.join());
        results.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

/// How long [`run`] takes when each suite uses its whole budget.
pub(super) fn estimate(suites: &[&Suite], core_count: usize) -> Duration {
    let mut now = Duration::ZERO;
    // The end of each running suite, the earliest last.
    let mut running: Vec<(Duration, &Suite)> = Vec::new();
    for suite in suites {
        while !fits(suite, running.iter().map(|(_, other)| *other), core_count) {
            now = running.pop().map_or(now, |(end, _)| end);
        }
        running.push((now + suite.budget, suite));
        running.sort_by_key(|(end, _)| std::cmp::Reverse(*end));
    }
    running.first().map_or(now, |(end, _)| *end)
}

/// Names the candidates that fit the time beside the required suites, installation included. Earlier candidates win.
pub(super) fn fitting(
    required: &[&Suite],
    candidates: &[&Suite],
    time: Duration,
    core_count: usize,
) -> Vec<&'static str> {
    let mut chosen = required.to_vec();
    let mut installation = Duration::ZERO;
    let mut names = Vec::new();
    for candidate in candidates {
        let mut with_candidate = chosen.clone();
        with_candidate.push(candidate);
        with_candidate.sort_by_key(|suite| suite.position());
        if estimate(&with_candidate, core_count) + installation + candidate.installation <= time {
            chosen = with_candidate;
            installation += candidate.installation;
            names.push(candidate.name);
        }
    }
    names
}

/// Tells whether a suite may start beside the running ones. It always may when none runs.
fn fits<'a>(suite: &Suite, running: impl Iterator<Item = &'a Suite>, core_count: usize) -> bool {
    let capacity = 2 * core_count;
    let used: usize = running.map(|other| half_cores(other.load, capacity)).sum();
    used == 0 || used + half_cores(suite.load, capacity) <= capacity
}

fn half_cores(load: Load, capacity: usize) -> usize {
    match load {
        Load::HalfCore => 1,
        Load::OneCore => 2,
        Load::Machine => capacity.max(1),
    }
}

/// Reports the end of a suite when it is dropped, so that a panic does not leave the scheduler waiting.
struct EndSignal {
    index: usize,
    tx: std::sync::mpsc::SyncSender<usize>,
}

impl Drop for EndSignal {
    fn drop(&mut self) {
        self.tx.send(self.index).expect("the receiver outlives the threads, and has room for every suite");
    }
}

#[cfg(test)]
mod tests;
