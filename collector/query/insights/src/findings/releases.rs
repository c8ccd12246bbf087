//! Deployments: a `service.version` that comes after another one of the same service. Also notes which services there
//! are, and when anything was logged at all.
//!
//! Parts know these from the [`Activity`] of their pieces, so only the head and the edges of the time are read.

use super::episodes::{CELLS, Grid};
use super::query_text::{equals, of_service};
use super::{FindingsRequest, Inquiry};
use crate::gate::{Effort, Sources};
use basics::Timestamp;
use engine::Activity;
use executor::scanning::{
    Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Scan, Stop, SummarizedPiece, scan_with_summaries,
};
use executor::{QueryError, QueryGuard};
use model::{AttributeScope, Field, Filter, ProxyRole, ServiceId, Stream, TimeRange, Value};
use record_store::SpanCounts;
use record_store::{RecordColumns, Snapshot};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

const VERSION: &str = "service.version";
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
pub(super) struct Course {
    /// All releases in the examined time, the earliest first. The first version of a service is not one: it may have
    /// been there long before.
    pub(super) releases: Vec<Release>,
    pub(super) logged: Logged,
    /// The cells that have a log record or a span of any sender.
    pub(super) heard: [bool; CELLS],
}

/// The log records of all senders.
#[derive(Debug)]
pub(super) struct Logged {
    /// The cells that have any. In the others, no trouble could have been logged.
    pub(super) cells: [bool; CELLS],
    /// How many there are.
    pub(super) records: u64,
}

/// Also sets the names of the inquiry's services.
pub(super) fn course(inquiry: &mut Inquiry<'_>, logs: &Snapshot, spans: &Snapshot) -> Result<Course, QueryError> {
    let mut senders = Senders::new();
    let scanned = inquiry.scanned;
    let logged = Logged { cells: add_senders(inquiry, logs, &mut senders)?, records: inquiry.scanned - scanned };
    let traced = add_senders(inquiry, spans, &mut senders)?;
    let heard = std::array::from_fn(|cell| logged.cells[cell] || traced[cell]);
    inquiry.names = senders.keys().map(|(service, _)| service).collect();
    let mut first = First::new();
    for ((service, version), time) in senders {
        let Some(version) = version else { continue };
        keep_earlier(first.entry((inquiry.names.label(&service), version)).or_insert(time), time);
    }
    // What ran all along is seen soon.
    let seen_late = inquiry.grid.time_of(SOON).0;
    Ok(Course { releases: later_ones(&first, seen_late), logged, heard })
}

/// When each version of a service was first seen in a range. `None` stands for its records without a version.
pub(crate) fn first_seen(
    sources: Sources<'_>,
    service: &str,
    range: TimeRange,
    effort: &mut Effort,
) -> Result<BTreeMap<Option<Box<str>>, Timestamp>, QueryError> {
    let request = FindingsRequest { range, limit: 0 };
    let mut inquiry = Inquiry::new(sources.guard, &request, Grid::over_summaries(range));
    let mut senders = Senders::new();
    for snapshot in [sources.logs, sources.spans] {
        add_senders(&mut inquiry, snapshot, &mut senders)?;
    }
    effort.add(inquiry.scanned, inquiry.cut_short);
    let mut first = BTreeMap::new();
    for ((_, version), time) in senders.into_iter().filter(|((id, _), _)| super::query_text::is_meant(id, service)) {
        keep_earlier(&mut first.entry(version).or_insert(Timestamp(time)).0, time);
    }
    Ok(first)
}

/// Services and their versions, each with the time of its first record.
type Senders = HashMap<(ServiceId, Option<Box<str>>), i64>;

/// Adds the senders of one signal, and returns the cells that have records.
fn add_senders(
    inquiry: &mut Inquiry<'_>,
    snapshot: &Snapshot,
    senders: &mut Senders,
) -> Result<[bool; CELLS], QueryError> {
    let (grid, guard) = (inquiry.grid, inquiry.guard);
    let mut summarized = Streams::new(grid);
    let mut memory = Vec::new();
    let mut scan = Scan::new(snapshot, &Filter::All, inquiry.window().into(), guard)?;
    let fields = [Field::Service, Field::Scoped(AttributeScope::Resource, VERSION.into())];
    let slots = grid.slots();
    let counts = scan.take_counts((&fields, &slots, SpanCounts::Plain), guard);
    for (columns, row, group) in counts.iter().flat_map(|(counts, _)| counts.groups()) {
        let stream = &columns.batch().streams()[columns.batch().stream_indexes()[row] as usize];
        let first = senders.entry((stream.service_id(), version_of(stream))).or_insert(i64::MAX);
        for slot in &group.slots {
            keep_earlier(first, slot.times.start.0);
            summarized.hear(slot.times.start.0);
        }
    }
    let counted = counts.map_or(0, |(counts, _)| counts.records());
    let accept = |piece: &SummarizedPiece| {
        let Some(table) = piece.table_of_all_environments(Activity::TABLE, guard)? else { return Ok(false) };
        let _decoded = guard.reserve(table.bytes.len() as u64 * Activity::BYTES_PER_TABLE_BYTE)?;
        let Some(activity) = Activity::decode(&table.bytes, piece.streams().len()) else { return Ok(false) };
        let first_times = activity.first_times.into_iter();
        summarized.note(piece.streams(), first_times, |bytes| guard.reserve(bytes).map(|more| memory.push(more)))?;
        // Cells are whole seconds.
        activity.seconds.iter().for_each(|second| summarized.hear(*second));
        Ok(true)
    };
    let scan = scan_with_summaries(scan, guard, accept, || Ok(Streams::new(grid)))?;
    let mut heard = [false; CELLS];
    if !inquiry.count(scan.scanned + counted, scan.cut_short, scan.work) {
        return Ok(heard);
    }
    for streams in scan.outputs.iter().chain([&summarized]) {
        heard.iter_mut().zip(streams.heard).for_each(|(own, other)| *own |= other);
        let first_times =
            streams.by_list.values().flatten().filter_map(|(stream, time)| Some((stream.as_ref()?, *time)));
        for (stream, time) in first_times.filter(|(one, _)| snapshot.environment().is_none_or(|own| own.has(one))) {
            keep_earlier(senders.entry((stream.service_id(), version_of(stream))).or_insert(time), time);
        }
    }
    Ok(heard)
}

/// The version of a stream's service. That of a sidecar is the proxy's own.
fn version_of(stream: &Stream) -> Option<Box<str>> {
    let is_sidecar = matches!(stream.proxy(), Some(ProxyRole::Inbound | ProxyRole::Outbound));
    match stream.attribute(VERSION) {
        Some(Value::Str(version)) if stream.service().is_some() && !is_sidecar => Some(version.clone()),
        _ => None,
    }
}

fn keep_earlier(first: &mut i64, time: i64) {
    *first = time.min(*first);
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

/// A stream, once a record of it was seen, and the time of its first.
type FirstRecord = (Option<Arc<Stream>>, i64);

/// The streams that were seen, and the cells with records.
struct Streams {
    grid: Grid,
    /// By the address of a part's or batch's list of streams, which the scan holds, and by index in that list.
    /// Few streams have many records, so names are looked up afterwards.
    by_list: HashMap<usize, Vec<FirstRecord>>,
    heard: [bool; CELLS],
    /// The times of the cell that was heard last.
    last_heard: std::ops::Range<i64>,
}

impl Streams {
    fn new(grid: Grid) -> Streams {
        Streams { grid, by_list: HashMap::new(), heard: [false; CELLS], last_heard: 0..0 }
    }

    /// Notes records, each as the index of its stream and its time.
    fn note(
        &mut self,
        streams: &[Arc<Stream>],
        records: impl Iterator<Item = (u32, i64)>,
        reserve: impl FnOnce(u64) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        let address = streams.as_ptr().addr();
        if !self.by_list.contains_key(&address) {
            reserve(ENTRY_BYTES + (streams.len() * size_of::<FirstRecord>()) as u64)?;
        }
        let known = self.by_list.entry(address).or_insert_with(|| vec![(None, i64::MAX); streams.len()]);
        for (number, time) in records {
            let (stream, first) = &mut known[number as usize];
            stream.get_or_insert_with(|| streams[number as usize].clone());
            keep_earlier(first, time);
        }
        Ok(())
    }

    fn hear(&mut self, time: i64) {
        if !self.last_heard.contains(&time)
            && let Some(cell) = self.grid.cell_of(time)
        {
            self.heard[cell] = true;
            self.last_heard = self.grid.time_of(cell).0..self.grid.time_of(cell + 1).0;
        }
    }
}

impl ParallelAccumulator for Streams {
    type Output = Streams;

    fn finish(self) -> Streams {
        self
    }
}

impl Accumulator for Streams {
    fn touch(&self, columns: RecordColumns<'_>) {
        columns.batch().times();
        columns.batch().stream_indexes();
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let batch = matches.columns().batch();
        let (times, streams) = (batch.times(), batch.stream_indexes());
        guard.spend(matches.count())?;
        matches.rows().for_each(|row| self.hear(times[row]));
        self.note(batch.streams(), matches.rows().map(|row| (streams[row], times[row])), |bytes| held.take(bytes))
    }
}
