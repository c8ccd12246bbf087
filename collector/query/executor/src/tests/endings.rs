use super::fixture::search_request;
use crate::{
    CutShort, HistogramRequest, PipelineRequest, PipelineRows, QueryError, QueryGuard, SearchRequest, histogram,
    pipeline, search,
};
use basics::{ErrorClass, MemoryBudget, Timestamp};
use filter::limits::{FILTER_CONDITIONS_MAX, FILTER_DEPTH_MAX};
use model::{Field, Filter, Record, Term, TextTarget, TimeRange};
use query_testkit::{
    NOW, SteppingClock, TENANT, build_guard, build_sealed_snapshot, build_snapshot, exact, new_logs, record,
    store_with_parts, unlimited_guard,
};
use record_store::{NewRecords, RecordStore, Snapshot};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use testkit::decoded_records::to_log_batch;

/// Times count up from 1.
fn snapshot_of_count(count: i64) -> Snapshot {
    let records: Vec<Record> = (1..=count)
        .map(|time| {
            let mut record = record("a line");
            record.position.time = Timestamp(time);
            record
        })
        .collect();
    build_snapshot(&records)
}

#[test]
fn a_search_whose_time_is_up_gives_what_it_found_and_says_so() {
    let snapshot = snapshot_of_count(5_000);
    let request = search_request(Filter::All);
    let result = search(&snapshot, &request, &build_guard(1, 1 << 30)).unwrap();
    assert_eq!((result.records.len(), result.scanned, result.cut_short), (0, 0, Some(CutShort::Deadline)));
    let resumed = SearchRequest { before: result.next, limit: 1, ..request.clone() };
    let result = search(&snapshot, &resumed, &unlimited_guard()).unwrap();
    assert_eq!(result.records[0].position.time, Timestamp(5_000), "nothing is lost between the two");

    let rare = SearchRequest { filter: Filter::Exists(Field::SpanId), ..request };
    let result = search(&snapshot, &rare, &build_guard(3, 1 << 30)).unwrap();
    assert_eq!(result.cut_short, Some(CutShort::Deadline));
    assert!((1_000..4_000).contains(&result.scanned), "{} records scanned", result.scanned);
    let next = result.next.expect("more may follow").time;
    let want = Timestamp(5_000).saturating_sub(Duration::from_nanos(result.scanned));
    assert_eq!(next, want, "the next page goes on where this one ended");
}

#[test]
fn a_search_whose_caller_is_gone_ends_without_a_result() {
    let is_cancelled = Arc::new(AtomicBool::new(false));
    let told = is_cancelled.clone();
    let clock = Arc::new(SteppingClock {
        checks: AtomicU64::new(0),
        at_check: Box::new(move |check| told.store(check == 2, Ordering::Relaxed)),
    });
    let guard = || {
        let memory = MemoryBudget::new(1 << 30);
        QueryGuard::new(clock.clone(), Duration::MAX, is_cancelled.clone(), memory)
    };
    let snapshot = snapshot_of_count(5_000);
    let error = search(&snapshot, &search_request(Filter::Exists(Field::SpanId)), &guard()).unwrap_err();
    assert_eq!(error, QueryError::Cancelled);
    assert_eq!(clock.checks.load(Ordering::Relaxed), 2, "it ended at the next look");
    let request = HistogramRequest {
        filter: Filter::All,
        range: TimeRange { start: Timestamp(0), end: Timestamp(10_000) },
        bucket: model::TimeStep::utc(Duration::from_nanos(100)),
    };
    assert_eq!(histogram(&snapshot, &request, &guard()).unwrap_err(), QueryError::Cancelled);
}

#[test]
fn a_search_without_memory_gives_what_fits_and_says_so() {
    let snapshot = snapshot_of_count(500);
    let request = search_request(Filter::All);
    let result = search(&snapshot, &request, &build_guard(1 << 30, 0)).unwrap();
    assert_eq!((result.records.len(), result.cut_short), (0, Some(CutShort::Memory)));
    let result = search(&snapshot, &request, &build_guard(1 << 30, 100_000)).unwrap();
    let count = i64::try_from(result.records.len()).unwrap();
    assert!((10..400).contains(&count), "{count} records in 100 kB");
    assert_eq!(result.cut_short, Some(CutShort::Memory));
    let next = result.next.expect("more may follow");
    assert_eq!(next.time, Timestamp(500 - count + 1), "behind the last one given");
}

#[test]
fn a_result_is_charged_as_long_as_it_is_held() {
    let budget = MemoryBudget::new(1 << 30);
    let clock = Arc::new(SteppingClock { checks: AtomicU64::new(0), at_check: Box::new(|_| ()) });
    let guard = QueryGuard::new(clock, Duration::MAX, Arc::default(), budget.clone());
    let snapshot = build_snapshot(&[record(&"x".repeat(100_000))]);
    let result = search(&snapshot, &search_request(Filter::All), &guard).unwrap();
    let held = budget.used_bytes();
    assert!((300_000..310_000).contains(&held), "{held} bytes for a record, its JSON and its text");
    drop(result);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn while_a_replay_runs_every_result_says_so_first() {
    let store = RecordStore::new(model::Signal::Logs);
    let batch = to_log_batch(&[record("x")]);
    let new = NewRecords { tenant: TENANT, position: 1, received: NOW, batch, ordinals: None, reservation: None };
    store.append(vec![new]);
    store.set_replaying(true);
    let snapshot = store.snapshot(TENANT);
    for guard in [unlimited_guard(), build_guard(1, 1 << 30), build_guard(1 << 30, 0)] {
        let result = search(&snapshot, &search_request(Filter::All), &guard).unwrap();
        assert_eq!(result.cut_short, Some(CutShort::Replaying));
    }
    let nothing = SearchRequest { limit: 0, ..search_request(Filter::All) };
    assert_eq!(search(&snapshot, &nothing, &unlimited_guard()).unwrap().cut_short, Some(CutShort::Replaying));
    store.set_replaying(false);
    let result = search(&store.snapshot(TENANT), &search_request(Filter::All), &unlimited_guard()).unwrap();
    assert_eq!((result.records.len(), result.cut_short), (1, None));
}

fn nested(depth: usize) -> Filter {
    (0..depth).fold(Filter::Exists(Field::Body), |inner, _| Filter::Not(Box::new(inner)))
}

#[test]
fn a_filter_beyond_the_limits_is_refused() {
    let snapshot = snapshot_of_count(3);
    let ask =
        |filter| search(&snapshot, &search_request(filter), &unlimited_guard()).map(|result| result.records.len());
    assert_eq!(ask(nested(FILTER_DEPTH_MAX + 1)), Err(QueryError::FilterTooDeep));
    let many = |count| Filter::And(vec![Filter::Exists(Field::Body); count]);
    assert_eq!(ask(many(FILTER_CONDITIONS_MAX)), Ok(3));
    assert_eq!(ask(many(FILTER_CONDITIONS_MAX + 1)), Err(QueryError::FilterTooLarge));
    assert_eq!(QueryError::FilterTooLarge.class(), ErrorClass::Invalid);
}

#[test]
fn the_deepest_query_of_the_language_is_answered() {
    let snapshot = snapshot_of_count(3);
    let deep = format!("{}line{}", "-(x OR y z OR -(".repeat(32), "))".repeat(32));
    let filter = search_lang::parse(&deep, NOW).unwrap();
    assert!(search(&snapshot, &search_request(filter), &unlimited_guard()).is_ok());
    let wide = "a OR level:[debug TO error] ".repeat(500);
    let filter = search_lang::parse(&wide, NOW).unwrap();
    assert_eq!(search(&snapshot, &search_request(filter), &unlimited_guard()).unwrap().matched, 3);
}

#[test]
fn an_empty_store_has_a_result() {
    let snapshot = RecordStore::new(model::Signal::Logs).snapshot(TENANT);
    let term = Term { text: "x".into(), is_open_start: false, is_open_end: false };
    let filter = Filter::Text { target: TextTarget::Anywhere, term };
    let result = search(&snapshot, &search_request(filter), &build_guard(1, 1 << 20)).unwrap();
    assert_eq!((result.records.len(), result.cut_short, result.next), (0, None, None));
}

const TEXT_BYTES: usize = 20_000;

/// Parts of one row group each, whose records interleave in time, so a scan from newest to oldest alternates between all of them.
fn snapshot_of_parts_by_turns(parts: i64) -> Snapshot {
    const RECORDS: i64 = 9;
    let store = store_with_parts();
    for (position, part) in (1..).zip(0..parts) {
        let records: Vec<Record> = (0..RECORDS)
            .map(|turn| {
                let mut record = record(&format!("{} {}", "x".repeat(TEXT_BYTES), turn * parts + part));
                record.position.time = Timestamp(NOW.0 + turn * parts + part);
                record
            })
            .collect();
        store.append(vec![new_logs(position, &records, None)]);
        assert!(store.freeze());
        store.seal().unwrap();
    }
    store.snapshot(TENANT)
}

/// A guard of this much memory, and how much of it is used.
fn guard_with(memory_bytes: u64) -> (QueryGuard, MemoryBudget) {
    let memory = MemoryBudget::new(memory_bytes);
    let clock = Arc::new(SteppingClock { checks: AtomicU64::new(0), at_check: Box::new(|_| ()) });
    (QueryGuard::new(clock, Duration::MAX, Arc::default(), memory.clone()), memory)
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn the_deepest_filter_fits_the_stack() {
        let ask = || {
            search(&snapshot_of_count(3), &search_request(nested(FILTER_DEPTH_MAX)), &unlimited_guard())
                .map(|result| result.records.len())
        };
        assert_eq!(
            std::thread::Builder::new().stack_size(testkit::WORKER_STACK_BYTES).spawn(ask).unwrap().join().unwrap(),
            Ok(3)
        );
    }
}

mod suite_properties {
    use super::*;

    /// What the index tells takes memory too: without it the texts are read, and the result is the same or says why not.
    #[test]
    #[ignore = "suite properties"]
    fn a_search_of_a_part_is_exact_with_however_little_memory() {
        let bodies =
            ["disk full", "disk 5 full", "user 7 left", "disk gone", "the end", "fully", "full", "no", "full 3"];
        let records: Vec<Record> = bodies.iter().map(|body| record(body)).collect();
        let snapshot = build_sealed_snapshot(&records);
        let term = Term { text: "full".into(), is_open_start: false, is_open_end: false };
        let filter = Filter::Text { target: TextTarget::Anywhere, term };
        let request = HistogramRequest {
            filter,
            range: TimeRange { start: Timestamp(NOW.0 - 1), end: Timestamp(NOW.0 + 1) },
            bucket: model::TimeStep::utc(Duration::from_secs(3_600)),
        };
        let counted = |memory_bytes| histogram(&snapshot, &request, &build_guard(1 << 30, memory_bytes)).unwrap();
        let mut short = 0;
        let mut whole = 0;
        // Byte by byte around what the row group takes, so that once only what the index tells has no room.
        for memory_bytes in 0..8_000 {
            let result = counted(memory_bytes);
            match result.cut_short {
                Some(reason) => {
                    assert_eq!(reason, CutShort::Memory);
                    short += 1;
                }
                None => {
                    assert_eq!(result.matched, 4, "with {memory_bytes} bytes");
                    whole += 1;
                }
            }
        }
        assert!(short > 0 && whole > 0, "{short} {whole}");
    }

    /// Whatever is open when memory ends is closed, and what needed the memory is tried again. So every amount between one row
    /// group beside the result and room for everything gives the whole result.
    #[test]
    #[ignore = "suite properties"]
    fn a_search_needs_the_memory_of_its_result_and_of_one_row_group() {
        const PARTS: i64 = 6;
        let snapshot = snapshot_of_parts_by_turns(PARTS);
        let request = SearchRequest { limit: 8, ..search_request(Filter::All) };
        let (guard, used) = guard_with(1 << 40);
        let whole = search(&snapshot, &request, &guard).unwrap();
        assert_eq!(whole.records.len(), 8);
        let result_bytes = used.used_bytes();
        let group_bytes = 9 * (TEXT_BYTES as u64 + 300);
        // What a record may take that its texts do not tell is reserved before, and where records were found.
        let least = result_bytes + group_bytes + group_bytes / 2;
        for memory_bytes in (least..least + u64::try_from(2 * PARTS).unwrap() * group_bytes).step_by(4_096) {
            let (guard, used) = guard_with(memory_bytes);
            let result = search(&snapshot, &request, &guard).unwrap();
            assert_eq!(result.cut_short, None, "{memory_bytes} bytes, where {least} suffice");
            assert_eq!(exact(&result.records), exact(&whole.records));
            drop(result);
            assert_eq!(used.used_bytes(), 0);
        }
        let (guard, _) = guard_with(group_bytes / 2);
        assert_eq!(search(&snapshot, &request, &guard).unwrap().cut_short, Some(CutShort::Memory));
    }

    /// Pipes keep open the row groups that their rows come from, and close those that they have finished reading.
    #[test]
    #[ignore = "suite properties"]
    fn pipes_need_the_memory_of_their_rows_and_of_the_row_groups_with_them() {
        const PARTS: i64 = 6;
        let snapshot = snapshot_of_parts_by_turns(PARTS);
        for query in ["| limit 8", "| sort by time desc | limit 8", "| sort by time | limit 8"] {
            let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
            let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 100, now: NOW };
            let ask = |guard: &QueryGuard| {
                let result = pipeline(&snapshot, &request, guard).unwrap();
                let PipelineRows::Records(rows) = &result.rows else { panic!("{query}: a table") };
                (result.cut_short, exact(rows), result)
            };
            let (guard, used) = guard_with(1 << 40);
            let (_, want, result) = ask(&guard);
            let result_bytes = used.used_bytes();
            drop(result);
            let group_bytes = 9 * (TEXT_BYTES as u64 + 300);
            let of_groups = u64::try_from(PARTS).unwrap() * group_bytes;
            let least = result_bytes + of_groups + group_bytes / 2;
            for memory_bytes in (least..least + 2 * of_groups).step_by(8_192) {
                let (cut_short, rows, _result) = ask(&guard_with(memory_bytes).0);
                assert_eq!(cut_short, None, "{query}: {memory_bytes} bytes, where {least} suffice");
                assert_eq!(rows, want, "{query}");
            }
        }
    }
}
