//! Records of three collectors whose sequences and part ids collide, against the naive reference and against one store.
//!
//! A database hands a scan the batches of several collectors. Here they come from three stores, and the suite `clickhouse` has the real one.

use super::fixture::search_request;
use crate::*;
use basics::{Disk, DiskFile, OpenMode, TenantId, Timestamp};
use engine::{RemoteFile, RemoteParts};
use model::{CollectorId, Filter, Record, RecordPosition, Severity, Signal, Stream, TimeRange, TimeStep};
use proptest::collection::vec;
use proptest::prelude::*;
use query_testkit::{NOW, TENANT, exact, new_logs, range, record, text, unlimited_guard};
use record_store::{
    ExternalPages, ExternalRecords, ExternalStore, FetchError, FetchWatch, NewRecords, PartSettings, RecordStore,
    Selection, Snapshot,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::{failed, span, to_span_batch};
use testkit::{generate, naive};

/// The collector of the process is neither the first nor the last in the order of ids.
const IDS: [CollectorId; 3] = [CollectorId(5), CollectorId(9), CollectorId(2)];
/// Another tenant, which has a copy of each record.
const STRANGER: TenantId = TenantId(17);

/// The evicted parts of a collector.
struct Remote {
    disk: FaultyDisk,
    /// The call of this number fails, and with `u64::MAX` all do.
    failing: AtomicU64,
    calls: AtomicU64,
    opened: Mutex<BTreeSet<u64>>,
    prefetched: Mutex<BTreeSet<u64>>,
}

impl RemoteParts for Remote {
    fn open(&self, file: &RemoteFile) -> std::io::Result<Box<dyn DiskFile>> {
        if [self.calls.fetch_add(1, Relaxed) + 1, u64::MAX].contains(&self.failing.load(Relaxed)) {
            return Err(std::io::ErrorKind::TimedOut.into());
        }
        self.opened.lock().unwrap().insert(file.part.0);
        self.disk.open(Path::new(&format!("/data/parts/{:016x}/{}", file.part.0, file.name)), OpenMode::Read)
    }

    fn prefetch(&self, files: &[RemoteFile]) {
        let is_ahead = |file: &&RemoteFile| !self.opened.lock().unwrap().contains(&file.part.0);
        self.prefetched.lock().unwrap().extend(files.iter().filter(is_ahead).map(|file| file.part.0));
    }
}

/// A database without records, which makes a snapshot list these collectors.
#[derive(Debug, Clone)]
struct KnownCollectors(Vec<CollectorId>);

impl ExternalStore for KnownCollectors {
    fn records(&self, _: Signal, _: TenantId) -> Arc<dyn ExternalRecords> {
        Arc::new(self.clone())
    }
}

impl ExternalRecords for KnownCollectors {
    fn newest_sequences(&self) -> BTreeMap<CollectorId, u64> {
        self.0.iter().map(|id| (*id, 0)).collect()
    }

    fn times(&self) -> Option<TimeRange> {
        None
    }

    fn after(&self, _: &BTreeMap<CollectorId, u64>) -> Arc<dyn ExternalRecords> {
        Arc::new(self.clone())
    }

    fn streams(&self, _: TimeRange, _: &dyn FetchWatch) -> Result<Vec<Arc<Stream>>, FetchError> {
        Ok(Vec::new())
    }

    fn keys(&self, _: TimeRange, _: &dyn FetchWatch) -> Result<Vec<String>, FetchError> {
        Ok(Vec::new())
    }

    fn select(&self, _: Selection<'_>, _: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>> {
        None
    }

    fn delete(&self, _: &BTreeMap<CollectorId, Vec<u64>>, _: TimeRange) -> Result<(), engine::ExternalDeleteError> {
        Ok(())
    }

    fn delete_count(&self) -> usize {
        0
    }

    fn is_incomplete(&self) -> bool {
        false
    }
}

/// Three collectors. The first one is queried.
struct Fleet {
    stores: [RecordStore; 3],
    disks: [FaultyDisk; 3],
    /// The records that are not deleted.
    records: Vec<Record>,
}

impl std::fmt::Debug for Fleet {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{:#?}", self.records)
    }
}

fn open(id: CollectorId, signal: Signal, disk: &FaultyDisk) -> RecordStore {
    let settings = PartSettings { group_records: 5, ..PartSettings::SEALED };
    RecordStore::open_for(id, signal, Arc::new(disk.clone()), Path::new("/data"), settings).unwrap()
}

fn request(signal: Signal, position: u64, records: &[Record]) -> NewRecords {
    match signal {
        Signal::Logs => new_logs(position, records, None),
        Signal::Spans => NewRecords { batch: to_span_batch(records), ..new_logs(position, &[], None) },
    }
}

impl Fleet {
    fn new(signal: Signal) -> Fleet {
        let disks = IDS.map(|_| FaultyDisk::new(1));
        let stores = std::array::from_fn(|number| open(IDS[number], signal, &disks[number]));
        Fleet { stores, disks, records: Vec::new() }
    }

    fn send(&mut self, number: usize, mut records: Vec<Record>, received: Timestamp) {
        let store = &self.stores[number];
        let position = store.appended().max(1);
        for (ordinal, record) in (0..).zip(&mut records) {
            record.observed = record.position.time;
            record.position.sequence = position << 20 | ordinal;
            record.position.collector = IDS[number];
        }
        let new = |tenant, position| NewRecords { tenant, received, ..request(store.signal(), position, &records) };
        store.append(vec![new(TENANT, position), new(STRANGER, position + 1)]);
        self.records.extend(records);
    }

    fn seal(&self, number: usize) {
        self.stores[number].seal_all().unwrap();
    }

    /// Deletes records of the first collector. Those of the others with the same sequences must stay.
    fn delete(&mut self, is_deleted: impl Fn(usize) -> bool) {
        let mut sequences = Vec::new();
        for (index, record) in std::mem::take(&mut self.records).into_iter().enumerate() {
            if is_deleted(index) && record.position.collector == IDS[0] {
                sequences.push(record.position.sequence);
            } else {
                self.records.push(record);
            }
        }
        self.stores[0].hide(TENANT, sequences, (Timestamp(0), NOW), NOW).unwrap();
    }

    fn snapshot(&self) -> Snapshot {
        self.snapshot_of_first(IDS.len())
    }

    /// The records of the first `count` collectors, as one that knows no others sees them.
    fn snapshot_of_first(&self, count: usize) -> Snapshot {
        let mut batches = Vec::new();
        let mut parts = Vec::new();
        for store in &self.stores[..count] {
            let snapshot = store.snapshot(TENANT);
            batches.extend_from_slice(snapshot.batches());
            parts.extend_from_slice(snapshot.parts());
        }
        // A store with a database takes no records, so a copy stands in for the first one. It has the deletes.
        let queried = open(IDS[0], self.stores[0].signal(), &self.disks[0].copy());
        queried.continue_in(Arc::new(KnownCollectors(IDS[..count].to_vec())), 0);
        queried.snapshot(TENANT).restricted_to(&batches, &parts)
    }

    /// The same records in one store, in which they have the same order.
    fn in_one_store(&self) -> Snapshot {
        let store = RecordStore::new(self.stores[0].signal());
        let mut records = self.records.clone();
        records.sort_by_key(|record| record.position);
        store.append(vec![request(store.signal(), 1, &records)]);
        store.snapshot(TENANT)
    }

    /// Newest first.
    fn matching(&self, filter: &Filter, range: TimeRange) -> Vec<Record> {
        let mut found: Vec<Record> = self
            .records
            .iter()
            .filter(|record| range.contains(record.position.time) && naive::matches(filter, record))
            .cloned()
            .collect();
        found.sort_by_key(|record| std::cmp::Reverse(record.position));
        found
    }
}

fn fleet(signal: Signal, record: impl Strategy<Value = Record>) -> impl Strategy<Value = Fleet> {
    let requests = vec((0..3usize, vec(record, 1..9), any::<bool>()), 1..14);
    (requests, vec(proptest::bool::weighted(0.2), 11)).prop_map(move |(requests, is_deleted)| {
        let mut fleet = Fleet::new(signal);
        for (number, records, is_sealed) in requests {
            fleet.send(number, records, NOW);
            if is_sealed {
                fleet.seal(number);
            }
        }
        fleet.delete(|at| is_deleted[at % is_deleted.len()]);
        fleet
    })
}

fn at(time: i64, record: Record) -> Record {
    Record { position: RecordPosition { time: Timestamp(time), ..record.position }, ..record }
}

/// Time 0 would mean "not given".
fn any_log() -> impl Strategy<Value = Record> {
    generate::log_record().prop_map(|record| at(record.position.time.0 + 1, record))
}

/// Few times, services and wordings, so that records of different collectors tie.
fn plain_log() -> impl Strategy<Value = Record> {
    (1..4i64, 0..2usize, 0..3usize, 0..50i64).prop_map(|(time, service, wording, took)| {
        let resource = vec![("service.name".into(), text(["shop", "mail"][service]))];
        let body = format!("{} {took}", ["order took", "disk full on node", "timeout after"][wording]);
        let stream = Arc::new(Stream { resource, ..Stream::default() });
        let severity = Severity([9, 17][service]);
        at(
            time,
            Record { stream, severity, attributes: vec![("took".into(), model::Value::Int(took))], ..record(&body) },
        )
    })
}

fn any_span() -> impl Strategy<Value = Record> {
    (1..4u8, 1..6u8, 1..4i64, 1..50i64, any::<bool>()).prop_map(|(trace, id, start, length, has_failed)| {
        let span = span(["gateway", "pay"][usize::from(id % 2)], "GET /", (trace, id, id / 2), start, length);
        if has_failed { failed(span) } else { span }
    })
}

/// The text of a result without the sequences and collectors of its records.
fn without_ids(result: &impl std::fmt::Debug) -> String {
    let text = exact(result);
    let pieces = text.split("sequence: ").enumerate();
    pieces
        .map(|(number, piece)| match piece.split_once(" }") {
            Some((_, rest)) if number > 0 => rest,
            _ => piece,
        })
        .collect()
}

fn all_pages(snapshot: &Snapshot, mut request: SearchRequest) -> Vec<Record> {
    let mut found = Vec::new();
    loop {
        let result = search(snapshot, &request, &unlimited_guard()).unwrap();
        assert_eq!(result.cut_short, None);
        found.extend(result.records);
        // The cursor travels as text.
        let Some(next) = result.next else { return found };
        request.before = RecordPosition::parse(&next.to_string());
    }
}

/// Follows until nothing is left, and takes only the first record of each result, as a client without memory does.
fn follow(snapshot: &Snapshot, filter: &Filter, after: &mut ArrivalCursor, backlog_max: usize) -> (Vec<Record>, u64) {
    let mut found = Vec::new();
    let mut missed = 0;
    loop {
        let request = TailRequest { filter: filter.clone(), after: after.clone(), records_max: 3, backlog_max };
        let result = tail(snapshot, &request, &unlimited_guard()).unwrap();
        missed += result.missed;
        let Some(first) = result.records.into_iter().next() else {
            *after = result.next;
            return (found, missed);
        };
        *after = result.start;
        after.pass(first.position);
        found.push(first);
    }
}

fn bodies(records: &[Record]) -> Vec<String> {
    records.iter().map(|record| record.message().into_owned()).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(48))]

    #[test]
    fn records_of_three_collectors_are_found_once_and_in_order(
        fleet in fleet(Signal::Logs, any_log()), filter in prop_oneof![generate::filter(), Just(Filter::All)],
        range in range(), limit in 1..7usize, marks in [0..6u64, 0..6u64, 0..6u64],
    ) {
        let snapshot = fleet.snapshot();
        let want = fleet.matching(&filter, range);
        let request = SearchRequest { range, limit, ..search_request(filter.clone()) };
        prop_assert_eq!(exact(&all_pages(&snapshot, request.clone())), exact(&want));

        let mut exported = Vec::new();
        let input = ExportRequest { filter: filter.clone(), range, before: None, columns: None };
        export(&snapshot, &input, &unlimited_guard(), &mut |row| {
            exported.extend(if let ExportRow::Record(record) = row { Some(record) } else { None });
            ControlFlow::Continue(())
        }).unwrap();
        prop_assert_eq!(exact(&exported), exact(&want));

        let input = MatchingRequest { filter: filter.clone(), range, records_max: Some(1_000) };
        let listed = matching(&snapshot, &input, &unlimited_guard()).unwrap().sequences.into_iter();
        let listed: BTreeSet<_> = listed.flat_map(|(id, all)| all.into_iter().map(move |record| (id, record))).collect();
        prop_assert_eq!(listed, want.iter().map(|record| (record.position.collector, record.position.sequence)).collect());

        let cursor = ArrivalCursor { after: IDS.into_iter().zip(marks.map(|mark| mark << 20)).collect(), since: None };
        let is_new = |record: &Record| record.position.sequence > cursor.after[&record.position.collector];
        let found = all_pages(&snapshot, SearchRequest { after_sequence: Some(cursor.clone()), ..request });
        prop_assert_eq!(exact(&found), exact(&want.iter().filter(|record| is_new(record)).collect::<Vec<_>>()));

        let mut arrived = fleet.matching(&filter, TimeRange::ALL);
        arrived.retain(is_new);
        for backlog_max in [1_000, limit] {
            let (mut found, missed) = follow(&snapshot, &filter, &mut cursor.clone(), backlog_max);
            prop_assert_eq!((found.len(), missed), (arrived.len().min(backlog_max), arrived.len().saturating_sub(backlog_max) as u64));
            for id in IDS {
                prop_assert!(found.iter().filter(|record| record.position.collector == id).is_sorted_by(|current, next| current.position.sequence < next.position.sequence));
            }
            found.sort_by_key(|record| std::cmp::Reverse(record.position));
            prop_assert!(missed > 0 || exact(&found) == exact(&arrived));
        }

        if !range.is_empty() {
            let is_late = |record: &&Record| record.position.time < range.start && is_new(record);
            let count = fleet.records.len() - fleet.records.iter().filter(is_late).count();
            let pipeline = PipelineRequest { filter: Filter::All, pipes: Vec::new(), range: TimeRange::ALL, rows_max: 1_000, now: NOW };
            let input = RuleRequest { pipeline, arrivals: Arrivals::WithoutLate(cursor.clone(), range.start), expected_groups: Vec::new(), groups_max: 0 };
            prop_assert_eq!(rule_pipeline(&snapshot, &input, &unlimited_guard()).unwrap().pipeline.matched, count as u64);
        }

        let all = fleet.matching(&Filter::All, TimeRange::ALL);
        for (index, record) in all.iter().enumerate().step_by(7) {
            let input = ContextRequest { position: record.position, before: 2, after: 2, is_of_stream: false };
            let around = context(&snapshot, &input, &unlimited_guard()).unwrap();
            let found: Vec<Record> = around.after.into_iter().chain(around.record).chain(around.before).collect();
            prop_assert_eq!(exact(&found), exact(&&all[index.saturating_sub(2)..all.len().min(index + 3)]));
        }
    }

    #[test]
    fn figures_of_three_collectors_are_those_of_one_store(fleet in fleet(Signal::Logs, plain_log())) {
        let results = |snapshot: &Snapshot| {
            let guard = unlimited_guard();
            let filter = Filter::All;
            let range = TimeRange { start: Timestamp(0), end: Timestamp(4) };
            let bucket = TimeStep::utc(Duration::from_nanos(4));
            let piped = [
                "| stats count(), sum(took), count_distinct(took) by service",
                "| stats count() by level",
                "| top 3 took",
                "| patterns",
                "| sort service | limit 4",
                "| limit 5 | fields body, took",
                "timeout | context before 1 after 2",
            ]
            .map(|query| {
                let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
                let input = PipelineRequest { filter, pipes, range, rows_max: 1_000, now: NOW };
                without_ids(&pipeline(snapshot, &input, &guard).unwrap().rows)
            });
            let bars = histogram(snapshot, &HistogramRequest { filter: Filter::All, range, bucket }, &guard).unwrap();
            let listed = fields(snapshot, &FieldsRequest { filter: Filter::All, range, records_max: 1_000 }, &guard).unwrap();
            let found = patterns(snapshot, &PatternsRequest { filter, range, count: 9, bucket, now: NOW }, &guard).unwrap();
            let mut drawn = Vec::new();
            sample(snapshot, SampleRequest { filter: &Filter::All, range, records_max: 1_000 }, &guard, &mut |record, _| {
                drawn.push(without_ids(record));
                Ok(())
            }).unwrap();
            drawn.sort();
            (piped, exact(&bars.buckets), exact(&listed.fields), without_ids(&found.patterns), drawn)
        };
        prop_assert_eq!(results(&fleet.snapshot()), results(&fleet.in_one_store()));
    }

    #[test]
    fn traces_over_three_collectors_are_those_of_one_store(fleet in fleet(Signal::Spans, any_span())) {
        let results = |snapshot: &Snapshot| {
            let guard = unlimited_guard();
            let range = TimeRange::ALL;
            let present = model::Present { signal: Signal::Spans, ..NOW.into() };
            let filter = search_lang::parse("service:pay", present).unwrap();
            let listed = [TracesOrder::Newest, TracesOrder::Slowest].map(|order| {
                exact(&traces(snapshot, &TracesRequest { filter: filter.clone(), range, order, limit: 2 }, &guard).unwrap().traces)
            });
            let whole = [1, 2, 3].map(|id| {
                without_ids(&trace(snapshot, model::TraceId::new([id; 16]).unwrap(), 1_000, &guard).unwrap().records)
            });
            let input = SpansetsRequest { query: model::Spanset::matching(filter), range, limit: 3, spans_max: 3 };
            (listed, whole, without_ids(&spansets(snapshot, &input, &guard).unwrap().traces))
        };
        prop_assert_eq!(results(&fleet.snapshot()), results(&fleet.in_one_store()));
    }
}

#[test]
fn a_collector_that_appears_later_gives_a_tail_its_new_records_and_not_its_past() {
    let moment = |seconds: i64| Timestamp(NOW.0 + seconds * 1_000_000_000);
    let mut fleet = Fleet::new(Signal::Logs);
    let mut cursor = ArrivalCursor::at_end(&fleet.snapshot_of_first(1), Some(NOW)).unwrap();
    fleet.send(1, vec![at(moment(-60).0, record("past"))], moment(-60));
    fleet.seal(1);
    assert_eq!(follow(&fleet.snapshot_of_first(1), &Filter::All, &mut cursor, 100), (Vec::new(), 0));
    fleet.send(1, vec![at(moment(1).0, record("new")), at(moment(-90).0, record("new, and late"))], moment(1));
    fleet.seal(1);
    assert_eq!(bodies(&follow(&fleet.snapshot(), &Filter::All, &mut cursor, 100).0), ["new", "new, and late"]);
}

#[test]
fn a_cursor_that_is_ahead_of_a_snapshot_repeats_nothing() {
    let mut fleet = Fleet::new(Signal::Logs);
    fleet.send(1, vec![record("seen elsewhere")], NOW);
    let mut cursor = ArrivalCursor::after(IDS[1], 3 << 20);
    fleet.send(0, vec![record("own")], NOW);
    assert_eq!(bodies(&follow(&fleet.snapshot(), &Filter::All, &mut cursor, 100).0), ["own"]);
    for body in ["seen elsewhere too", "new"] {
        fleet.send(1, vec![record(body)], NOW);
    }
    assert_eq!(bodies(&follow(&fleet.snapshot(), &Filter::All, &mut cursor, 100).0), ["new"]);
}

/// One record in the head of the first collector, and `count` evicted parts.
fn with_remote_parts(count: i64) -> (Fleet, Arc<Remote>) {
    let mut fleet = Fleet::new(Signal::Logs);
    for part in 1..=count {
        fleet.send(0, (0..7).map(|row| at(part * 10 + row, record(&format!("timeout {row}")))).collect(), NOW);
        fleet.seal(0);
    }
    let disk = fleet.disks[0].copy();
    // Opened again, so that nothing of the parts is cached.
    fleet.disks[0] = disk.copy();
    fleet.stores[0] = open(IDS[0], Signal::Logs, &fleet.disks[0]);
    fleet.disks[0].remove_dir_all(Path::new("/data/parts")).unwrap();
    let remote = Arc::new(Remote {
        disk,
        failing: AtomicU64::new(0),
        calls: AtomicU64::new(0),
        opened: Mutex::default(),
        prefetched: Mutex::default(),
    });
    fleet.stores[0].parts().read_through(remote.clone());
    fleet.send(0, vec![at(1, record("own timeout"))], NOW);
    (fleet, remote)
}

#[test]
fn a_search_fetches_only_the_newest_parts_and_several_at_once() {
    let (fleet, remote) = with_remote_parts(20);
    let snapshot = fleet.stores[0].snapshot(TENANT);
    let first = SearchRequest { limit: 10, ..search_request(Filter::All) };
    let want = fleet.matching(&Filter::All, TimeRange::ALL);
    assert_eq!(search(&snapshot, &first, &unlimited_guard()).unwrap().records, want[..10]);
    assert_eq!(remote.opened.lock().unwrap().len(), 4);
    scanning::prefetching(snapshot.parts().iter(), &unlimited_guard()).next();
    assert_eq!(remote.prefetched.lock().unwrap().len(), 4 + 9);
    for limit in [7, 28, 1_000] {
        assert_eq!(all_pages(&snapshot, SearchRequest { limit, ..first.clone() }), want);
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_part_that_cannot_be_fetched_is_reported_and_never_counts_as_damaged() {
        let filter = search_lang::parse("timeout", NOW).unwrap();
        let mut failures = 0;
        for call in (1..40).chain([u64::MAX]) {
            let (fleet, remote) = with_remote_parts(2);
            let snapshot = fleet.stores[0].snapshot(TENANT);
            let want = fleet.matching(&filter, TimeRange::ALL);
            remote.failing.store(call, Relaxed);
            let result = search(&snapshot, &search_request(filter.clone()), &unlimited_guard()).unwrap();
            assert_eq!(result.cut_short, (result.records != want).then_some(CutShort::Unreachable), "call {call}");
            assert!(result.records.iter().all(|record| want.contains(record)) && !result.records.is_empty());
            failures += u32::from(result.cut_short.is_some());
            assert!(
                snapshot.parts().iter().all(|part| part.damage().is_none() && part.part().index_damage().is_none())
            );
            remote.failing.store(0, Relaxed);
            assert_eq!(all_pages(&snapshot, search_request(filter.clone())), want, "after call {call}");
        }
        assert!(failures > 4, "{failures}");
    }
}
