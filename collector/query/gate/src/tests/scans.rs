use crate::{CompareRequest, RecordSet, compare};
use basics::Timestamp;
use executor::*;
use model::{Filter, Record, Signal, TimeRange, TimeStep, Value};
use names::{NoResultsRequest, nothing};
use query_testkit::{NOW, TENANT, exact, new_logs, record_with, standing_guard, text};
use record_store::{PartSettings, RecordStore, Snapshot};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;

const RANGE: TimeRange = TimeRange { start: NOW, end: Timestamp(NOW.0 + 100) };
const IN_ANY_ORDER: [&str; 9] = [
    "compare",
    "histogram",
    "matching",
    "tail",
    "patterns",
    "nothing",
    "body:request | top 3 user",
    "| sort by took | limit 3",
    "| sort by took | where took>5",
];
const NEWEST_FIRST: [&str; 4] = ["export", "fields", "| limit 30", "took=7 | context 2"];

/// Offers some workers, runs them one after the other on the caller's thread, and counts the scans that use them.
#[derive(Debug)]
struct CountingWorkers {
    free: usize,
    scans: AtomicUsize,
}

impl WorkerPool for CountingWorkers {
    fn free(&self, limit: usize) -> usize {
        limit.min(self.free)
    }

    fn run<'a>(&self, pieces: Vec<Job<'a>>) {
        self.scans.fetch_add(1, Ordering::Relaxed);
        for piece in pieces {
            piece();
        }
    }

    fn pause(&self, _now: Duration) {}
}

fn guard_with(free: usize) -> (QueryGuard, Arc<CountingWorkers>) {
    let workers = Arc::new(CountingWorkers { free, scans: AtomicUsize::new(0) });
    (standing_guard().with_worker_pool(workers.clone()), workers)
}

fn open(disk: FaultyDisk) -> RecordStore {
    let settings = PartSettings { group_records: 12, ..PartSettings::SEALED };
    RecordStore::open_with(Signal::Logs, Arc::new(disk), Path::new("/data/logs"), settings).unwrap()
}

/// One part of four row groups.
fn disk_with_part() -> FaultyDisk {
    let record = |number: i64| {
        let mut record =
            record_with(&[("user", text(&format!("user {}", number % 3))), ("took", Value::Int(number * 7 % 48))]);
        record.body = text(&format!("request {number} {}", if number % 4 == 0 { "failed" } else { "done" }));
        record.position.time.0 += number;
        record
    };
    let disk = FaultyDisk::new(1);
    let store = open(disk.clone());
    store.append(vec![new_logs(1, &(0..48).map(record).collect::<Vec<Record>>(), None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    disk
}

fn parse_filter(query: &str) -> Filter {
    search_lang::parse(query, NOW).unwrap()
}

fn run_pipes(query: &str, snapshot: &Snapshot, guard: &QueryGuard) -> PipelineResult {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    pipeline(snapshot, &PipelineRequest { filter, pipes, range: RANGE, rows_max: 100, now: NOW }, guard).unwrap()
}

/// Returns the result as text, and why it is incomplete.
fn run_query(compiled: &str, disk: &FaultyDisk, guard: &QueryGuard) -> (String, Option<CutShort>) {
    let store = open(disk.copy());
    let snapshot = &store.snapshot(TENANT);
    let filter = parse_filter("took>3");
    let range = RANGE;
    let bucket = TimeStep::utc(Duration::from_nanos(10));
    match compiled {
        "histogram" => {
            let result = histogram(snapshot, &HistogramRequest { filter, range, bucket }, guard).unwrap();
            (exact(&result.buckets), result.cut_short)
        }
        "matching" => {
            let mut result =
                matching(snapshot, &MatchingRequest { filter, range, records_max: Some(99) }, guard).unwrap();
            for sequences in result.sequences.values_mut() {
                sequences.sort_unstable();
            }
            (exact(&(result.sequences, result.times)), result.cut_short)
        }
        "tail" => {
            let result = tail(
                snapshot,
                &TailRequest { filter, after: Default::default(), records_max: 5, backlog_max: 15 },
                guard,
            )
            .unwrap();
            (exact(&(result.records, result.missed, result.next)), result.flaw)
        }
        "patterns" => {
            let result =
                patterns(snapshot, &PatternsRequest { filter, range, count: 5, bucket, now: NOW }, guard).unwrap();
            (exact(&result.patterns), result.cut_short)
        }
        "nothing" => {
            let result =
                nothing(snapshot, &NoResultsRequest { filter: parse_filter("took>3 fialed"), range }, guard).unwrap();
            (exact(&(result.conditions, result.near)), result.cut_short)
        }
        "compare" => {
            let request = CompareRequest::from_selection(&RecordSet { filter, range }, parse_filter("user=\"user 1\""));
            let result = compare(snapshot, &request, guard).unwrap();
            (exact(&(result.matched, result.records)), result.cut_short)
        }
        "export" => {
            let mut rows = Vec::new();
            let result =
                export(snapshot, &ExportRequest { filter, range, before: None, columns: None }, guard, &mut |row| {
                    rows.push(row);
                    ControlFlow::Continue(())
                });
            (exact(&rows), result.unwrap().cut_short)
        }
        "fields" => {
            let result = fields(snapshot, &FieldsRequest { filter, range, records_max: 99 }, guard).unwrap();
            (exact(&result.fields), result.cut_short)
        }
        pipes => {
            let result = run_pipes(pipes, snapshot, guard);
            (exact(&(result.rows, result.matched)), result.cut_short)
        }
    }
}

#[test]
fn every_query_without_an_order_uses_free_workers_and_gives_the_same_result() {
    let disk = disk_with_part();
    for compiled in IN_ANY_ORDER {
        let (guard, workers) = guard_with(3);
        assert_eq!(run_query(compiled, &disk, &guard), run_query(compiled, &disk, &guard_with(1).0), "{compiled}");
        assert!(workers.scans.load(Ordering::Relaxed) >= 1, "{compiled}");
    }
}

#[test]
fn the_work_of_each_worker_is_counted_once() {
    let disk = disk_with_part();
    let work = |free| run_pipes("| stats sum(took)", &open(disk.copy()).snapshot(TENANT), &guard_with(free).0).work;
    assert_eq!(work(3), work(1));
    assert_eq!(work(3).groups_opened, 4);
}

#[test]
fn workers_together_name_no_more_records_than_the_limit() {
    let store = open(disk_with_part());
    for (records_max, has_more) in [(0, true), (13, true), (47, true), (48, false)] {
        let request = MatchingRequest { filter: Filter::All, range: RANGE, records_max: Some(records_max) };
        let result = matching(&store.snapshot(TENANT), &request, &standing_guard()).unwrap();
        assert_eq!(
            (result.sequences(model::CollectorId(0)).len(), result.matched, result.has_more),
            (records_max, records_max as u64, has_more)
        );
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn every_query_gives_the_right_result_or_reports_damage() {
        let whole = disk_with_part();
        let file = whole.paths().into_iter().find(|path| path.ends_with("records.parquet")).unwrap();
        let length = whole.bytes(&file).len();
        for compiled in IN_ANY_ORDER.into_iter().chain(NEWEST_FIRST) {
            let want = run_query(compiled, &whole, &standing_guard());
            assert_eq!(want.1, None, "{compiled}");
            for offset in (0..length as u64).step_by(length / 150) {
                let disk = whole.copy();
                disk.flip(&file, offset, 3);
                let got = run_query(compiled, &disk, &standing_guard());
                assert!(got == want || got.1 == Some(CutShort::Damaged), "{compiled}, byte {offset}: {got:?}");
            }
        }
    }
}
