use super::*;
use crate::tests::fixture::{NOW, guard_of, record_with, sealed_snapshot_of, snapshot_of, text, unlimited_guard};
use crate::{Cell, pipeline, pipeline_with_late};
use basics::Timestamp;
use model::{Record, Value};

fn second(number: u64) -> Timestamp {
    NOW.saturating_add(Duration::from_secs(number))
}

/// Two bursts with a gap between them.
fn records() -> Vec<Record> {
    let record = |number: u64| {
        let route = text(["/a", "/b", "/c", "/a", "/a"][(number * number % 5) as usize]);
        let mut record = record_with(&[("route", route), ("took", text(&format!("{}ms", number * 37 % 101)))]);
        record.position.time = second(number);
        record
    };
    (0..50).chain(120..150).map(record).collect()
}

fn request(query: &str, range: TimeRange) -> PipelineRequest {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    PipelineRequest { filter, pipes, range, rows_max: 100, now: NOW }
}

#[test]
fn each_window_has_the_result_of_its_own_query() {
    let window = |start: u64| TimeRange { start: second(start), end: second(start + 25) };
    for snapshot in [snapshot_of(&records()), sealed_snapshot_of(&records())] {
        for query in [
            "| stats count(), rate()",
            "| stats count() as n by route | where n > 4",
            "| where route=\"/a\" | stats p95(took), avg(took), max(took), count_distinct(took)",
            "| stats sum(took) as all by route | sort all desc | limit 1",
            "| stats count() as n by route | where n > 2 | stats rate(), max(n)",
        ] {
            let input = SlidingRequest { first: request(query, window(0)), step: Duration::from_secs(10), count: 17 };
            let mut found = Vec::new();
            let cut_short = sliding(&snapshot, &input, &unlimited_guard(), &mut |rows| {
                found.push(format!("{rows:?}"));
                true
            });
            let alone =
                |number: u64| pipeline(&snapshot, &request(query, window(number * 10)), &unlimited_guard()).unwrap();
            let expected: Vec<String> = (0..17).map(|number| format!("{:?}", alone(number).rows)).collect();
            assert_eq!((cut_short.unwrap(), found), (None, expected), "{query}");
        }
    }
}

#[test]
fn a_scan_that_is_cut_short_answers_no_window() {
    let first = request("| stats count()", TimeRange { start: second(0), end: second(60) });
    let input = SlidingRequest { first, step: Duration::from_secs(60), count: 3 };
    let cut_short = sliding(&snapshot_of(&records()), &input, &guard_of(0, 1 << 30), &mut |_| panic!("no rows"));
    assert_eq!(cut_short.unwrap(), Some(CutShort::Deadline));
}

#[test]
fn records_before_the_range_count_if_they_arrived_after_a_sequence() {
    let range = TimeRange { start: second(130), end: second(140) };
    for snapshot in [snapshot_of(&records()), sealed_snapshot_of(&records())] {
        let count = |late_after: Option<u64>| {
            let late_after = late_after.map(|after| crate::ArrivalCursor::after(model::CollectorId(0), after));
            let result = pipeline_with_late(
                &snapshot,
                &request("| stats count()", range),
                late_after.as_ref(),
                &unlimited_guard(),
            );
            let PipelineRows::Table { mut rows, .. } = result.unwrap().rows else { panic!("a table is expected") };
            rows.remove(0).remove(0)
        };
        // The records have consecutive sequences. Those after the range never count.
        let newest = crate::ArrivalCursor::at_end(&snapshot, None).unwrap().after[&model::CollectorId(0)];
        let counts = [None, Some(newest), Some(newest - 20), Some(newest - 21), Some(newest - 35)].map(count);
        assert_eq!(counts, [10, 10, 10, 11, 25].map(|count| Cell::Value(Value::Int(count))));
    }
}
