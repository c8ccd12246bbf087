//! Deployments: a `service.version` that comes after another one of the same service. Also notes which services there
//! are, and when anything was logged at all.

use crate::cache::Piece;
use crate::context::FindingsContext;
use basics::Timestamp;
use executor::QueryError;
use executor::scanning::ENTRY_BYTES;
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
    let grid = context.grid;
    let mut heard = [false; CELLS];
    let mut pieces = Vec::new();
    for piece in context.pieces(snapshot, context.window()) {
        let read = context.cached(&piece, &grid.width().to_string(), |context| read_senders(context, &piece))?;
        // After a partial scan, old versions would seem new.
        let Some(read) = read else { return Ok(heard) };
        pieces.push(read);
    }
    for read in pieces {
        context.scanned += read.records;
        for cell in read.heard.iter().filter_map(|time| grid.cell(time.0)) {
            heard[cell] = true;
        }
        for (sender, time) in &read.first_times {
            keep_earlier(senders.entry(sender.clone()).or_insert(*time), *time);
        }
    }
    Ok(heard)
}

/// The senders of one piece.
struct Senders {
    first_times: FirstTimes,
    /// The starts of the cells that have records.
    heard: Vec<Timestamp>,
    records: u64,
}

/// Returns the senders of a piece with their bytes. `None` if it could not all be read.
fn read_senders(context: &mut FindingsContext<'_>, piece: &Piece) -> Result<Option<(Senders, u64)>, QueryError> {
    let grid = context.grid;
    let mut first_times = FirstTimes::new();
    let scan = scan_versions(&piece.snapshot, grid, piece.range, &mut first_times, context.guard)?;
    let heard: Vec<Timestamp> = (0..CELLS).filter(|cell| scan.heard[*cell]).map(|cell| grid.time(cell)).collect();
    let mut bytes = size_of_val(&heard[..]) as u64;
    for (service, version) in first_times.keys() {
        let texts = [&service.name, &service.namespace, &service.k8s_namespace].into_iter().chain(version);
        bytes += ENTRY_BYTES + texts.map(|text| text.len() as u64).sum::<u64>();
    }
    let senders = Senders { first_times, heard, records: scan.scanned };
    Ok(context.count(0, scan.cut_short, scan.work).then_some((senders, bytes)))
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
