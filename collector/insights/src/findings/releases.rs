//! Deployments: a `service.version` that comes after another one of the same service. Also notes when anything was
//! logged at all.

use super::Inquiry;
use super::episodes::{CELLS, Grid};
use super::question::{equals, of_service};
use basics::Timestamp;
use model::{Filter, Value};
use query::engine::{Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Stop, scan_all};
use query::{QueryError, QueryGuard};
use signals::{RecordColumns, Snapshot};
use std::collections::{BTreeMap, HashMap};

const VERSION: &str = "service.version";
/// Within this many cells from the start, every running version has sent something; one that appears later is new.
const SOON: usize = CELLS / 10;

/// A version that was seen for the first time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Release {
    /// The service.
    pub service: Box<str>,
    /// Its new version.
    pub version: Box<str>,
    /// When its first record or span was.
    pub time: Timestamp,
    /// The query for its records.
    pub query: String,
}

/// Service and version, with the time of the first record.
type First = BTreeMap<(Box<str>, Box<str>), i64>;

/// What the time looked like as a whole.
#[derive(Debug)]
pub(super) struct Course {
    /// All releases in the examined time, the earliest first. The first version of a service is not one: it may have
    /// been there long before.
    pub(super) releases: Vec<Release>,
    /// The cells with log records from any sender. In the others, no trouble could have been logged.
    pub(super) logged: [bool; CELLS],
}

pub(super) fn course(inquiry: &mut Inquiry<'_>, logs: &Snapshot, spans: &Snapshot) -> Result<Course, QueryError> {
    let grid = inquiry.grid;
    let (mut first, logged) = versions(inquiry, logs)?;
    for (key, time) in versions(inquiry, spans)?.0 {
        first.entry(key).and_modify(|first| *first = time.min(*first)).or_insert(time);
    }
    // What ran all along is seen soon.
    let seen_late = grid.time_of(SOON).0;
    Ok(Course { releases: later_ones(&first, seen_late), logged })
}

fn versions(inquiry: &mut Inquiry<'_>, snapshot: &Snapshot) -> Result<(First, [bool; CELLS]), QueryError> {
    let grid = inquiry.grid;
    let make = || Ok(Versions { grid, first: First::new(), heard: [false; CELLS] });
    let scan = scan_all(snapshot, &Filter::All, inquiry.window(), inquiry.guard, make)?;
    let (mut all, mut heard) = (First::new(), [false; CELLS]);
    if !inquiry.count(scan.scanned, scan.cut_short, scan.work) {
        return Ok((all, heard));
    }
    for versions in scan.outputs {
        heard.iter_mut().zip(versions.heard).for_each(|(own, other)| *own |= other);
        for (key, time) in versions.first {
            all.entry(key).and_modify(|first| *first = time.min(*first)).or_insert(time);
        }
    }
    Ok((all, heard))
}

fn later_ones(all: &First, seen_late: i64) -> Vec<Release> {
    let mut began: HashMap<&str, i64> = HashMap::new();
    for ((service, _), time) in all {
        began.entry(service).and_modify(|first| *first = *time.min(first)).or_insert(*time);
    }
    let later = all.iter().filter(|((service, _), time)| {
        began.get(&**service).is_some_and(|began| **time > *began && **time >= seen_late)
    });
    let mut releases: Vec<Release> = later
        .map(|((service, version), time)| Release {
            service: service.clone(),
            version: version.clone(),
            time: Timestamp(*time),
            query: format!("{} {}", of_service(service), equals(VERSION, version)),
        })
        .collect();
    releases.sort_by_key(|release| release.time);
    releases
}

struct Versions {
    grid: Grid,
    first: First,
    heard: [bool; CELLS],
}

impl ParallelAccumulator for Versions {
    type Output = Versions;

    fn finish(self) -> Versions {
        self
    }
}

impl Accumulator for Versions {
    fn touch(&self, columns: RecordColumns<'_>) {
        columns.batch().times();
        columns.batch().stream_indexes();
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let batch = matches.columns().batch();
        let (times, streams) = (batch.times(), batch.stream_indexes());
        guard.spend(matches.count())?;
        // Few streams have many records: names are looked up once for each.
        let mut firsts: HashMap<u32, i64> = HashMap::new();
        for row in matches.rows() {
            if let Some(cell) = self.grid.cell_of(times[row]) {
                self.heard[cell] = true;
            }
            firsts.entry(streams[row]).and_modify(|first| *first = times[row].min(*first)).or_insert(times[row]);
        }
        for (stream, time) in firsts {
            let stream = &batch.streams()[stream as usize];
            let (Some(service), Some(Value::Str(version))) = (stream.service(), stream.attribute(VERSION)) else {
                continue;
            };
            let key = (service.into(), version.clone());
            if !self.first.contains_key(&key) {
                held.take(ENTRY_BYTES + (service.len() + version.len()) as u64)?;
            }
            self.first.entry(key).and_modify(|first| *first = time.min(*first)).or_insert(time);
        }
        Ok(())
    }
}
