//! Deployments: a `service.version` that comes after another one of the same service. Also notes which services there
//! are, and when anything was logged at all.

use crate::context::FindingsContext;
use basics::Timestamp;
use executor::QueryError;
use insights::grid::CELLS;
use insights::query_text::{equals, for_service};
use insights::versions::{FirstTimes, VERSION_FIELD, keep_earlier, scan_versions};
use record_store::Snapshot;
use std::collections::{BTreeMap, HashMap};

/// Within this many cells from the start, every running version has sent something; one that appears later is new.
/// A version first seen before that is not reported, so a deployment in those cells is missed.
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
pub(crate) struct TimeSeries {
    /// All releases in the examined time, the earliest first. The first version of a service is not one: it may have
    /// been there long before.
    pub(crate) releases: Vec<Release>,
    pub(crate) logged: LogCounts,
    /// The cells that have a log record or a span of any sender.
    pub(crate) heard: [bool; CELLS],
}

/// The log records of all senders.
#[derive(Debug)]
pub(crate) struct LogCounts {
    /// The cells that have any. In the others, no trouble could have been logged.
    pub(crate) cells: [bool; CELLS],
    /// How many there are.
    pub(crate) records: u64,
}

/// Also sets the names of the inquiry's services.
pub(crate) fn series(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    spans: &Snapshot,
) -> Result<TimeSeries, QueryError> {
    let mut senders = FirstTimes::new();
    let scanned = context.scanned;
    let logged = LogCounts { cells: add_senders(context, logs, &mut senders)?, records: context.scanned - scanned };
    let traced = add_senders(context, spans, &mut senders)?;
    let heard = std::array::from_fn(|cell| logged.cells[cell] || traced[cell]);
    context.names = senders.keys().map(|(service, _)| service).collect();
    let mut first = First::new();
    for ((service, version), time) in senders {
        let Some(version) = version else { continue };
        keep_earlier(first.entry((context.names.label(&service), version)).or_insert(time), time);
    }
    // What ran all along is seen soon.
    let seen_late = context.grid.time(SOON).0;
    Ok(TimeSeries { releases: later_ones(&first, seen_late), logged, heard })
}

/// Adds the senders of one signal, and returns the cells that have records.
fn add_senders(
    context: &mut FindingsContext<'_>,
    snapshot: &Snapshot,
    senders: &mut FirstTimes,
) -> Result<[bool; CELLS], QueryError> {
    let scan = scan_versions(snapshot, context.grid, context.window(), senders, context.guard)?;
    context.count(scan.scanned, scan.cut_short, scan.work);
    Ok(scan.heard)
}

fn later_ones(all: &First, seen_late: i64) -> Vec<Release> {
    let mut began: HashMap<&str, i64> = HashMap::new();
    for ((service, _), time) in all {
        began.entry(service).and_modify(|first| *first = *time.min(first)).or_insert(*time);
    }
    let mut releases: Vec<Release> = Vec::new();
    for ((service, version), time) in all {
        let is_later = began.get(&**service).is_some_and(|began| *time > *began);
        if is_later && *time >= seen_late {
            releases.push(Release {
                service: service.clone(),
                version: version.clone(),
                time: Timestamp(*time),
                query: format!("{} {}", for_service(service), equals(VERSION_FIELD, version)),
            });
        }
    }
    releases.sort_by_key(|release| release.time);
    releases
}
