//! What the responses have to be, found by looking at every record of the fleet.
//!
//! Nothing of the product is used for it: records come with their texts, and the patterns of the queries are put to
//! each.
//!
//! Start at [`ExpectedResults::new`]; what is known of fields stands in [`fields`].

pub(super) mod fields;

use super::queries::{QueryCase, QueryCases};
use crate::fleet::{Fleet, FleetRecord, FleetRequest, USERS};
use basics::Timestamp;
use regex::{Regex, RegexSet, RegexSetBuilder};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

/// Minutes of a day.
const MINUTES: usize = 1_440;
/// How many of the newest records with a word are requested.
pub(crate) const NEWEST: usize = 100;
/// Room for the states of 50 patterns at once.
const STATES_BYTES: usize = 256 << 20;
/// Nanoseconds of a minute.
const MINUTE: u64 = 60_000_000_000;

/// All answers.
#[derive(Debug)]
pub(super) struct ExpectedResults {
    /// In the order of the queries.
    pub(super) words: Vec<KnownWord>,
    /// How many records have each substring.
    pub(super) substrings: Vec<u64>,
    /// How many records match each regular expression.
    pub(super) regexes: Vec<u64>,
    /// Rare ids and the records that have them.
    pub(super) needles: Vec<Needle>,
    /// Who the records are about.
    pub(super) users: KnownUsers,
    request_bytes: u64,
}

/// How many records are about each user, from any of the first minutes on to the end.
#[derive(Debug)]
pub(super) struct KnownUsers {
    /// From the first minute that no query begins with.
    later: Vec<u32>,
    /// Minute and user of each record before that.
    early: Vec<(usize, usize)>,
    first_minutes: usize,
}

/// The records with a word.
#[derive(Debug, Clone)]
pub(super) struct KnownWord {
    /// How many in each minute of the day.
    pub(super) minutes: Vec<u64>,
    newest: BinaryHeap<Reverse<i64>>,
}

/// A rare id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Needle {
    /// As it is asked for.
    pub(crate) query: String,
    /// The times of its records, newest first, in nanoseconds since 1970.
    pub(crate) times: Vec<i64>,
}

struct Patterns {
    words: RegexSet,
    substrings: RegexSet,
    regexes: RegexSet,
}

impl ExpectedResults {
    /// Goes through the whole fleet, on all cores.
    pub(super) fn new(fleet: &Fleet, queries: &QueryCases, needles: Vec<Needle>) -> ExpectedResults {
        let patterns = Patterns {
            words: set(&queries.words),
            substrings: set(&queries.substrings),
            regexes: set(&queries.regexes),
        };
        let mut known = ExpectedResults::nothing(queries, needles);
        let counted = on_all_cores(
            fleet,
            || ExpectedResults::nothing(queries, Vec::new()),
            |partial, request| {
                partial.request_bytes += request.body.len() as u64;
                for record in &request.records {
                    partial.count(record, fleet.start(), &patterns);
                }
            },
        );
        for partial in counted {
            known.add(partial);
        }
        known
    }

    fn nothing(queries: &QueryCases, needles: Vec<Needle>) -> ExpectedResults {
        let users = KnownUsers { later: vec![0; USERS], early: Vec::new(), first_minutes: queries.words.len() };
        let word = KnownWord { minutes: vec![0; MINUTES], newest: BinaryHeap::new() };
        ExpectedResults {
            words: vec![word; queries.words.len()],
            substrings: vec![0; queries.substrings.len()],
            regexes: vec![0; queries.regexes.len()],
            needles,
            users,
            request_bytes: 0,
        }
    }

    fn count(&mut self, record: &FleetRecord, start: Timestamp, patterns: &Patterns) {
        let nanos = u64::try_from(record.time.since(start).as_nanos()).unwrap_or(u64::MAX);
        let minute = usize::try_from(nanos / MINUTE).unwrap_or(MINUTES).min(MINUTES - 1);
        if minute < self.users.first_minutes {
            self.users.early.push((minute, record.user));
        } else {
            self.users.later[record.user] += 1;
        }
        for index in &patterns.words.matches(&record.searched) {
            self.words[index].minutes[minute] += 1;
            self.words[index].push(record.time.0);
        }
        for index in &patterns.substrings.matches(&record.searched) {
            self.substrings[index] += 1;
        }
        for index in &patterns.regexes.matches(&record.searched) {
            self.regexes[index] += 1;
        }
    }

    fn add(&mut self, other: ExpectedResults) {
        for (word, more) in self.words.iter_mut().zip(other.words) {
            for (count, more) in word.minutes.iter_mut().zip(&more.minutes) {
                *count += more;
            }
            for Reverse(time) in more.newest {
                word.push(time);
            }
        }
        for (count, more) in self.substrings.iter_mut().zip(&other.substrings) {
            *count += more;
        }
        for (count, more) in self.regexes.iter_mut().zip(&other.regexes) {
            *count += more;
        }
        for (count, more) in self.users.later.iter_mut().zip(&other.users.later) {
            *count += more;
        }
        self.users.early.extend(other.users.early);
        self.request_bytes += other.request_bytes;
    }

    /// Bytes of all requests.
    pub(super) fn request_bytes(&self) -> u64 {
        self.request_bytes
    }
}

impl KnownUsers {
    /// Records about each user, without those before `minute`, which is one of the first.
    pub(super) fn since_minute(&self, minute: usize) -> Vec<u32> {
        let mut counts = self.later.clone();
        for (_, user) in self.early.iter().filter(|(of, _)| *of >= minute) {
            counts[*user] += 1;
        }
        counts
    }
}

impl KnownWord {
    fn push(&mut self, time: i64) {
        if self.newest.len() == NEWEST {
            if self.newest.peek().is_some_and(|Reverse(oldest)| *oldest >= time) {
                return;
            }
            self.newest.pop();
        }
        self.newest.push(Reverse(time));
    }

    /// The times of the newest records with it, newest first.
    pub(super) fn newest(&self) -> Vec<i64> {
        let mut times: Vec<i64> = self.newest.iter().map(|Reverse(time)| *time).collect();
        times.sort_unstable_by(|left, right| right.cmp(left));
        times
    }
}

/// Makes every request once. Each core adds those that it made to a value of its own, in no order.
fn on_all_cores<T: Send>(
    fleet: &Fleet,
    begin: impl Fn() -> T + Sync,
    add: impl Fn(&mut T, &FleetRequest) + Sync,
) -> Vec<T> {
    let next = AtomicU64::new(0);
    let count = || {
        let mut partial = begin();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= fleet.requests() {
                return partial;
            }
            add(&mut partial, &fleet.request(number));
        }
    };
    thread::scope(|scope| {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let counting: Vec<_> = (0..cores).map(|_| scope.spawn(count)).collect();
        counting.into_iter().map(|worker| worker.join().expect("counting does not panic")).collect()
    })
}

/// Rare ids from all over the fleet: trace ids and, in turns with them, UUIDs in bodies.
pub(crate) fn needles(fleet: &Fleet, count: usize) -> Vec<Needle> {
    let uuid = Regex::new("[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}").expect("a fixed pattern");
    let step = fleet.requests() / count as u64;
    (0..count as u64)
        .map(|number| {
            // Some requests are of services that write no UUIDs.
            let of_stretch = (0..fleet.requests()).map(|further| (number * step + further) % fleet.requests());
            let found = of_stretch.into_iter().find_map(|request| {
                let records = fleet.request(request).records;
                if number.is_multiple_of(2) { trace_needle(&records) } else { uuid_needle(&records, &uuid) }
            });
            found.expect("a fleet has traces and UUIDs")
        })
        .collect()
}

fn trace_needle(records: &[FleetRecord]) -> Option<Needle> {
    let trace_id = records.iter().rev().find_map(|record| record.trace_id)?;
    let with = records.iter().filter(|record| record.trace_id == Some(trace_id));
    let digits = hex::encode(trace_id);
    Some(Needle::new(format!("trace_id:{digits}"), with))
}

fn uuid_needle(records: &[FleetRecord], uuid: &Regex) -> Option<Needle> {
    let digits = records.iter().rev().find_map(|record| uuid.find(&record.searched))?.as_str();
    Some(Needle::new(digits.to_owned(), records.iter().filter(|record| record.searched.contains(digits))))
}

impl Needle {
    fn new<'a>(query: String, records: impl Iterator<Item = &'a FleetRecord>) -> Needle {
        let mut times: Vec<i64> = records.map(|record| record.time.0).collect();
        times.sort_unstable_by(|left, right| right.cmp(left));
        Needle { query, times }
    }
}

fn set(queries: &[QueryCase]) -> RegexSet {
    let patterns = queries.iter().map(|query| &query.pattern);
    RegexSetBuilder::new(patterns).dfa_size_limit(STATES_BYTES).build().expect("patterns of our own")
}

#[cfg(test)]
mod tests;
