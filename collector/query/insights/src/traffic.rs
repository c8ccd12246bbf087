//! Counts the spans of a range by class: from the summaries of parts or the counts of a database where possible, else by reading.
//!
//! Always true:
//! - a summary that cannot be used is replaced by reading its spans, so it never changes a count;
//! - the memory of all counts is charged to the query.
//!
//! Start at [`count`]. What is counted, and how, is defined in [`record_store::traffic`].

mod operations;

pub use operations::OperationTables;

use basics::Reservation;
use executor::scanning::{
    Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Stop, SummarizedPiece, Window, scan_with_summaries,
};
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::{Environment, Field, Filter, RecordField, ServiceNames, Stream, TimeRange};
use record_store::traffic::{
    CallColumns, Calls, ChildrenByParent, Classes, Classifier, Detail, Names, Share, Table, TimeSeriesSet, Totals,
};
use record_store::{FetchError, Snapshot, SpanCounts, TimeSlots};
use std::collections::HashSet;
use std::sync::Arc;

/// What is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CountScope<'a> {
    /// The totals of each service.
    Requests,
    /// These, and the links between spans.
    Calls,
    /// The totals of each operation of this service.
    Operations(&'a str),
    /// The course of each operation, in slots of this many nanoseconds.
    TimeSeriesSet(i64),
    /// The same, with the calls to each peer apart.
    TimeSeriesByPeer(i64),
}

/// Which spans are counted.
#[derive(Debug, Clone, Copy)]
pub struct Selection<'a> {
    /// The stored spans.
    pub snapshot: &'a Snapshot,
    /// The condition that they must meet.
    pub filter: &'a Filter,
    /// The time range.
    pub range: TimeRange,
}

/// The counts, and what it took to get them.
#[derive(Debug)]
pub struct Traffic {
    /// The counts of the selected spans.
    pub counts: Counts,
    /// How many spans were scanned.
    pub scanned: u64,
    /// Why some were not.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Holds the memory of the counts.
    memory: Reservation,
}

/// Counts by class. Those that were not wanted are empty.
#[derive(Debug)]
pub struct Counts {
    classifier: Classifier,
    /// The totals of each class.
    pub totals: Totals,
    /// The time series of each class.
    pub time_series: TimeSeriesSet,
    /// The links between spans.
    pub calls: Calls,
}

/// The numbers of shares to try. More are used when the spans of one do not fit into memory.
const SHARES: [u64; 4] = [1, 4, 16, 64];
/// What is kept of each group that a database has counted, until its last portion.
const COUNTED_GROUP_BYTES: u64 = 40;
/// A table passed its checksum but cannot be decoded, or cannot be read after others of its piece were counted.
const UNUSABLE_SUMMARY: Stop = Stop::CutShort(CutShort::Damaged);

/// Counts spans. Summaries are used when the selection has no filter.
pub fn count(selection: Selection<'_>, wanted: CountScope<'_>, guard: &QueryGuard) -> Result<Traffic, QueryError> {
    let mut counter = Counter { selection, wanted, guard, uses_summaries: *selection.filter == Filter::All };
    let mut shares = SHARES.into_iter().take(if wanted == CountScope::Calls { SHARES.len() } else { 1 }).peekable();
    let mut work = Work::default();
    loop {
        let of = *shares.peek().expect("the last attempt returns");
        let (mut traffic, stop) = counter.in_shares(of)?;
        work = work.and(traffic.work);
        if stop == Some(UNUSABLE_SUMMARY) && counter.uses_summaries {
            counter.uses_summaries = false;
        } else if stop != Some(Stop::OUT_OF_MEMORY) || shares.next().and(shares.peek()).is_none() {
            let stopped = stop.map(Stop::cut_short).transpose()?;
            traffic.counts.keep_environment(selection.snapshot.environment());
            traffic.cut_short = traffic.cut_short.into_iter().chain(stopped).min();
            traffic.work = work;
            return Ok(traffic);
        }
    }
}

/// One attempt to count.
struct Counter<'a> {
    selection: Selection<'a>,
    wanted: CountScope<'a>,
    guard: &'a QueryGuard,
    uses_summaries: bool,
}

impl Counter<'_> {
    /// Returns the counts so far, and why counting stopped early.
    fn in_shares(&self, of: u64) -> Result<(Traffic, Option<Stop>), QueryError> {
        let mut traffic = Traffic {
            counts: Counts::new(self.wanted, Share::ALL),
            scanned: 0,
            cut_short: None,
            work: Work::default(),
            memory: self.guard.reserve(0).map_err(|_| QueryError::Cancelled)?,
        };
        for number in 0..of {
            if let Some(stop) = self.add_share(&mut traffic, Share { number, of })? {
                return Ok((traffic, Some(stop)));
            }
        }
        Ok((traffic, None))
    }

    fn add_share(&self, traffic: &mut Traffic, share: Share) -> Result<Option<Stop>, QueryError> {
        let Counter { selection: Selection { snapshot, filter, range }, wanted, guard, uses_summaries } = *self;
        let of_service =
            if let CountScope::Operations(service) = wanted { Some(crate::service_filter(service)) } else { None };
        let mut operations = of_service.clone().map(|filter| OperationTables::new(filter, snapshot));
        let filter = of_service.map_or_else(|| filter.clone(), |service| Filter::And(vec![service, filter.clone()]));
        traffic.counts.calls.begin_share(share);
        // A course has each span in the slot of its start.
        let window = if matches!(wanted, CountScope::TimeSeriesSet(_) | CountScope::TimeSeriesByPeer(_)) {
            Window::from_range(range)
        } else {
            Window::overlapping(range)
        };
        let mut scan = Scan::new(snapshot, &filter, window, guard)?;
        let (counted, mut stop) =
            if share == Share::ALL { traffic.add_counted(&mut scan, wanted, guard) } else { (0, None) };
        if stop.is_some() {
            traffic.scanned = counted;
            traffic.cut_short = scan.flaw();
            return Ok(stop);
        }
        let mut pieces = Vec::new();
        let scan = scan_with_summaries(
            scan,
            guard,
            |piece: &SummarizedPiece| {
                if !uses_summaries {
                    return Ok(false);
                }
                let accepted = traffic.add_piece(piece, wanted, share, operations.as_mut(), guard);
                if accepted == Ok(true) {
                    pieces.push(piece.clone());
                }
                accepted.inspect_err(|error| stop = Some(*error))
            },
            || Ok(Reader { counts: Counts::new(wanted, share), wanted, is_first: share.number == 0, held: 0 }),
        )?;
        traffic.scanned = traffic.scanned.max(scan.scanned + counted);
        traffic.cut_short = traffic.cut_short.into_iter().chain(scan.cut_short).min();
        traffic.work = traffic.work.and(scan.work);
        let stopped = scan.cut_short.filter(|reason| matches!(reason, CutShort::Memory | CutShort::Deadline));
        let stop = stop.or(stopped.map(Stop::CutShort));
        // Calls whose results were not read would get the wrong target, so they count only if there is nothing better.
        if stop.is_some() && share.number > 0 {
            return Ok(stop);
        }
        for memory in scan.memory {
            traffic.memory.absorb(memory);
        }
        for counts in scan.outputs {
            traffic.counts.absorb(counts);
        }
        let paired = traffic.pair(if stop.is_none() && wanted == CountScope::Calls { &pieces } else { &[] }, guard);
        Ok(stop.or(paired.and_then(|()| traffic.charge()).err()))
    }
}

impl Traffic {
    /// Adds the spans that a database counts, before any others. Returns their number, and why the counts are incomplete.
    fn add_counted(&mut self, scan: &mut Scan, wanted: CountScope<'_>, guard: &QueryGuard) -> (u64, Option<Stop>) {
        let (slots, spans) = match wanted {
            CountScope::Requests | CountScope::Operations(_) => (TimeSlots::ONE, SpanCounts::Classes),
            CountScope::Calls => (TimeSlots::ONE, SpanCounts::Calls),
            CountScope::TimeSeriesSet(width) | CountScope::TimeSeriesByPeer(width) => {
                (TimeSlots::Even { origin: 0, width }, SpanCounts::TimeSeriesSet)
            }
        };
        let fields = Vec::from_iter(self.counts.classifier.has_names().then_some(Field::Record(RecordField::Name)));
        let mut numbers = Vec::new();
        let mut counted = 0;
        let mut stop = None;
        let passed = scan.pass_counts((&fields, &slots, spans), guard, &mut |portion| {
            let memory = guard.reserve(portion.memory_bytes() + numbers.len() as u64 * COUNTED_GROUP_BYTES);
            let added = memory.and_then(|_memory| self.counts.add_portion(&portion, spans, &mut numbers));
            counted += if added.is_ok() { portion.records() } else { 0 };
            stop = added.and_then(|()| self.charge()).err();
            if stop.is_none() { Ok(()) } else { Err(FetchError::Cancelled) }
        });
        if passed.is_err() && stop.is_none() {
            self.counts = Counts::new(wanted, Share::ALL);
            return (0, self.charge().err());
        }
        (counted, stop)
    }

    /// Adds the tables of a piece. False when its spans must be read instead.
    fn add_piece(
        &mut self,
        piece: &SummarizedPiece,
        wanted: CountScope<'_>,
        share: Share,
        operations: Option<&mut OperationTables>,
        guard: &QueryGuard,
    ) -> Result<bool, Stop> {
        let Counts { classifier: Classifier { classes, .. }, totals, time_series, calls } = &mut self.counts;
        let read = |table: Table<'_>| piece.table_of_all_environments(table.number(), guard);
        if piece.is_mixed() && !names_environments(piece, guard)? {
            return Ok(false);
        }
        let added = match (wanted, operations) {
            (CountScope::Operations(service), Some(operations)) => {
                let Some(found) = operations.read(piece, service, classes, guard)? else { return Ok(false) };
                for (class, total) in &found {
                    totals.absorb_one(*class, total);
                }
                Some(())
            }
            (CountScope::TimeSeriesSet(_) | CountScope::TimeSeriesByPeer(_), _) => {
                let table = read(Table::TimeSeriesSet)?.filter(|table| time_series.can_absorb(&table.bytes));
                let Some(table) = table else { return Ok(false) };
                time_series.absorb_table(&table.bytes, classes)
            }
            (CountScope::Requests | CountScope::Operations(_), _) => {
                let Some(table) = read(Table::Requests)? else { return Ok(false) };
                totals.absorb_table(&table.bytes, classes)
            }
            (CountScope::Calls, _) if !piece.has_table(Table::Requests.number()) => return Ok(false),
            // Every share must accept the same pieces, so none is declined for its damage.
            (CountScope::Calls, _) => {
                let read = |table| read(table)?.ok_or(UNUSABLE_SUMMARY);
                if share.number == 0 {
                    totals.absorb_table(&read(Table::Requests)?.bytes, classes).ok_or(UNUSABLE_SUMMARY)?;
                    calls.absorb_links(&read(Table::Links)?.bytes, classes).ok_or(UNUSABLE_SUMMARY)?;
                }
                calls.absorb_children(&read(Table::OpenChildren)?.bytes, classes)
            }
        };
        added.ok_or(UNUSABLE_SUMMARY)?;
        self.charge().map(|()| true)
    }

    /// Pairs the spans that were read with each other and with the open spans of these pieces.
    fn pair(&mut self, pieces: &[SummarizedPiece], guard: &QueryGuard) -> Result<(), Stop> {
        let Counts { classifier: Classifier { classes, .. }, calls, .. } = &mut self.counts;
        let mut pairing = ChildrenByParent::begin(calls, classes);
        for table in [Table::OpenParents, Table::OpenInbound] {
            let is_wanted = if table == Table::OpenParents {
                pairing.wants_parents()
            } else {
                pairing.wants_inbound_parents(classes)
            };
            if is_wanted {
                for piece in pieces {
                    let table = piece.table_of_all_environments(table.number(), guard)?.ok_or(UNUSABLE_SUMMARY)?;
                    pairing.offer_table(&table.bytes, classes).ok_or(UNUSABLE_SUMMARY)?;
                }
            }
        }
        pairing.finish(classes);
        Ok(())
    }

    /// Makes the reservation as large as the counts are.
    fn charge(&mut self) -> Result<(), Stop> {
        let bytes = self.counts.memory_bytes();
        self.memory.shrink_to(bytes);
        if self.memory.try_grow_to(bytes) { Ok(()) } else { Err(Stop::OUT_OF_MEMORY) }
    }

    /// The names of the services. Without a filter the counts have exactly those of the range.
    pub fn names(&self, selection: Selection<'_>, guard: &QueryGuard) -> ServiceNames {
        if *selection.filter != Filter::All {
            return Senders::new(selection.snapshot, selection.range, guard).names;
        }
        let classes = self.counts.classes();
        let all = (0..).take(classes.len()).map(|class| &classes[class]);
        all.filter(|class| class.is_in(selection.snapshot.environment())).map(|class| &class.service).collect()
    }

    /// Gives up the counts, and keeps their memory for what is made of them.
    pub fn into_memory(self) -> Reservation {
        self.memory
    }
}

/// Whether the classes of a piece name their environments. Those of an earlier version do not.
fn names_environments(piece: &SummarizedPiece, guard: &QueryGuard) -> Result<bool, Stop> {
    let Some(table) = piece.table_of_all_environments(Table::Requests.number(), guard)? else { return Ok(false) };
    Ok(Classes::first_for(&table.bytes).is_some_and(|class| class.environment.is_some()))
}

/// The extra memory of a class or a link when it is shown, as JSON and as text. Span names that contain an id make as many classes
/// as there are spans.
const SHOWN_BYTES: u64 = 1_024;

impl Counts {
    fn new(wanted: CountScope<'_>, share: Share) -> Counts {
        let (names, width) = match wanted {
            CountScope::Requests | CountScope::Calls => (Names::None, 1),
            CountScope::Operations(_) => (Names::All, 1),
            CountScope::TimeSeriesSet(width) | CountScope::TimeSeriesByPeer(width) => (Names::Frequent, width),
        };
        Counts {
            classifier: Classifier::new(Detail {
                names,
                has_attributes: matches!(wanted, CountScope::Calls | CountScope::TimeSeriesByPeer(_)),
            }),
            totals: Totals::default(),
            time_series: TimeSeriesSet::new(width),
            calls: Calls::new(share),
        }
    }

    /// The classes that the counts refer to.
    pub fn classes(&self) -> &Classes {
        &self.classifier.classes
    }

    /// Adds what a database has counted. `numbers` are the classes of its groups so far.
    fn add_portion(
        &mut self,
        portion: &record_store::Counts,
        spans: SpanCounts,
        numbers: &mut Vec<u32>,
    ) -> Result<(), Stop> {
        let Counts { classifier, totals, time_series, calls } = self;
        for (columns, row, group) in portion.groups() {
            let class = classifier.class_of_stored(&group.class, columns.body().value(row)).ok_or(UNUSABLE_SUMMARY)?;
            numbers.push(class);
            for slot in &group.slots {
                if spans == SpanCounts::TimeSeriesSet {
                    time_series.add_counted(class, slot)
                } else {
                    totals.add_counted(class, slot)
                }
                calls.add_unpaired(class, group.roles, &slot.durations, &classifier.classes);
            }
        }
        for family in &portion.families {
            calls.add_family(family, numbers, &classifier.classes);
        }
        Ok(())
    }

    /// Forgets what summaries have counted in other environments.
    fn keep_environment(&mut self, environment: Option<&Environment>) {
        if environment.is_some() {
            let is_kept = |class: u32| self.classifier.classes[class].is_in(environment);
            self.totals.retain(is_kept);
            self.time_series.retain(is_kept);
            self.calls.retain(is_kept);
        }
    }

    fn absorb(&mut self, other: Counts) {
        let numbers = self.classifier.classes.absorb(other.classes());
        self.totals.absorb(&other.totals, &numbers);
        self.time_series.absorb(&other.time_series, &numbers);
        self.calls.absorb(other.calls, &numbers);
    }

    fn memory_bytes(&self) -> u64 {
        let counts = self.totals.memory_bytes() + self.time_series.memory_bytes() + self.calls.memory_bytes();
        counts + self.classifier.memory_bytes() + (self.classes().len() + self.calls.link_count()) as u64 * SHOWN_BYTES
    }
}

/// Counts the spans that one worker reads.
struct Reader<'a> {
    counts: Counts,
    wanted: CountScope<'a>,
    /// Later shares only pair spans.
    is_first: bool,
    held: u64,
}

impl ParallelAccumulator for Reader<'_> {
    type Output = Counts;

    fn finish(self) -> Counts {
        self.counts
    }
}

impl Accumulator for Reader<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count() * 64)?;
        let columns = matches.columns();
        let Counts { classifier, totals, time_series, calls } = &mut self.counts;
        let Some(class_columns) = columns.read(|columns| classifier.read_columns(columns))? else { return Ok(()) };
        match self.wanted {
            CountScope::TimeSeriesSet(_) | CountScope::TimeSeriesByPeer(_) => {
                let trace_ids = columns.trace_ids()?;
                let rows = classifier.classify(&class_columns, matches.rows());
                time_series.add(&class_columns, trace_ids, &classifier.classes, &rows);
            }
            CountScope::Requests | CountScope::Calls | CountScope::Operations(_) => {
                let ids = if self.wanted == CountScope::Calls { columns.read(CallColumns::read)? } else { None };
                let rows = classifier.classify(&class_columns, matches.rows());
                if self.is_first {
                    totals.add(&class_columns, &rows);
                }
                if let Some(ids) = &ids {
                    calls.add(&class_columns, ids, &classifier.classes, &rows);
                }
            }
        }
        // Charged after each slice, which has too few spans to overshoot by much.
        let more = self.counts.memory_bytes().saturating_sub(self.held);
        self.held += more;
        held.take(more)
    }
}

/// The senders of the batches and parts that have records in a range, whatever a filter selects of them.
#[derive(Debug, Default)]
pub struct Senders {
    /// The labels of their services.
    pub names: ServiceNames,
    pub(crate) has_proxies: bool,
    /// Their services.
    pub ids: HashSet<model::ServiceId>,
}

impl Senders {
    /// Collects the senders from the streams of a range.
    pub fn new(snapshot: &Snapshot, range: TimeRange, guard: &QueryGuard) -> Senders {
        let mut senders = Senders::default();
        for_each_stream(snapshot, range, guard, &mut |stream| {
            senders.has_proxies |= stream.proxy().is_some();
            let id = stream.service_id();
            senders.names.add(&id);
            senders.ids.insert(id);
        });
        senders
    }
}

/// Calls `each` with the streams of the batches and parts that have records in a range, in the snapshot's environment. Some
/// come more than once.
pub fn for_each_stream(snapshot: &Snapshot, range: TimeRange, guard: &QueryGuard, each: &mut dyn FnMut(&Arc<Stream>)) {
    let mut seen = HashSet::new();
    let each = &mut |stream: &Arc<Stream>| {
        if snapshot.environment().is_none_or(|environment| environment.has(stream)) {
            each(stream);
        }
    };
    let batches_in_range = snapshot.batches().iter().filter(|batch| !batch.extent().intersect(range).is_empty());
    for batch in batches_in_range {
        for stream in batch.streams() {
            if seen.insert(Arc::as_ptr(stream)) {
                each(stream);
            }
        }
    }
    // The scan reports a failure of the database, because the snapshot is then incomplete.
    for stream in snapshot.external_streams(range, guard).unwrap_or_default() {
        each(&stream);
    }
    let parts = snapshot.parts().iter().filter(|part| !part.entry().extent().intersect(range).is_empty());
    for (part, _) in executor::scanning::prefetching(parts, guard).filter(|(_, is_in_time)| *is_in_time) {
        // The scan reports a part that cannot be opened, or not in time.
        part.part().streams().iter().flat_map(|streams| streams.iter()).for_each(&mut *each);
    }
}
