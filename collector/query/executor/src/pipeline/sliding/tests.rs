use super::*;
use crate::{ArrivalCursor, Cell, RuleRequest, pipeline, rule_pipeline};
use basics::Timestamp;
use model::{Record, Value};
use query_testkit::{NOW, build_guard, build_sealed_snapshot, build_snapshot, record_with, text, unlimited_guard};

fn second(number: u64) -> Timestamp {
    NOW.saturating_add(Duration::from_secs(number))
}

/// Two bursts with a gap between them.
fn records() -> Vec<Record> {
    (0..50)
        .chain(120..150)
        .map(|number| {
            let route = text(["/a", "/b", "/c", "/a", "/a"][(number * number % 5) as usize]);
            let mut record = record_with(&[("route", route), ("took", text(&format!("{}ms", number * 37 % 101)))]);
            record.position.time = second(number);
            record
        })
        .collect()
}

fn request(query: &str, range: TimeRange) -> PipelineRequest {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    PipelineRequest { filter, pipes, range, rows_max: 100, now: NOW }
}

fn windows(first: PipelineRequest, step_seconds: u64, count: u32) -> SlidingRequest {
    let step = Duration::from_secs(step_seconds);
    SlidingRequest { first, step, count, arrivals: Arrivals::All, group_retention: Duration::ZERO }
}

fn rule_request(pipeline: PipelineRequest) -> RuleRequest {
    RuleRequest { pipeline, arrivals: Arrivals::All, expected_groups: Vec::new(), groups_max: 10 }
}

/// Cells with spaces between them, and rows with commas.
fn shown(rows: &PipelineRows) -> String {
    let PipelineRows::Table { rows, .. } = rows else { panic!("a table is expected") };
    let cell = |cell: &Cell| if let Cell::Value(value) = cell { value.to_string() } else { "-".to_owned() };
    rows.iter().map(|row| row.iter().map(cell).collect::<Vec<_>>().join(" ")).collect::<Vec<_>>().join(", ")
}

fn slid(snapshot: &Snapshot, input: &SlidingRequest) -> Vec<String> {
    let mut found = Vec::new();
    let cut_short = sliding(snapshot, input, &unlimited_guard(), &mut |rows| {
        found.push(shown(rows));
        true
    });
    assert_eq!(cut_short.unwrap(), None);
    found
}

#[test]
fn each_window_has_the_result_of_its_own_query() {
    let window = |start: u64| TimeRange { start: second(start), end: second(start + 25) };
    for snapshot in [build_snapshot(&records()), build_sealed_snapshot(&records())] {
        for query in [
            "| stats count(), rate()",
            "| stats count() as n by route | where n > 4",
            "| where route=\"/a\" | stats p95(took), avg(took), max(took), count_distinct(took)",
            "| stats sum(took) as all by route | sort all desc | limit 1",
            "| stats count() as n by route | where n > 2 | stats rate(), max(n)",
        ] {
            let input = windows(request(query, window(0)), 10, 17);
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
    let input = windows(first, 60, 3);
    let cut_short = sliding(&build_snapshot(&records()), &input, &build_guard(0, 1 << 30), &mut |_| panic!("no rows"));
    assert_eq!(cut_short.unwrap(), Some(CutShort::Deadline));
}

#[test]
fn records_are_selected_by_when_they_arrived() {
    let range = TimeRange { start: second(0), end: second(140) };
    for snapshot in [build_snapshot(&records()), build_sealed_snapshot(&records())] {
        // The records have consecutive sequences, so the last 25 are those from second 125 on.
        let newest = ArrivalCursor::at_end(&snapshot, None).unwrap().after[&model::CollectorId(0)];
        let cursor = ArrivalCursor::after(model::CollectorId(0), newest - 25);
        for (arrivals, count) in [
            (Arrivals::All, "70"),
            (Arrivals::After(cursor.clone()), "15"),
            (Arrivals::WithoutLate(cursor, second(131)), "64"),
        ] {
            let input = RuleRequest { arrivals: arrivals.clone(), ..rule_request(request("| stats count()", range)) };
            assert_eq!(shown(&rule_pipeline(&snapshot, &input, &unlimited_guard()).unwrap().pipeline.rows), count);
            assert_eq!(slid(&snapshot, &SlidingRequest { arrivals, ..windows(input.pipeline, 1, 1) }), [count]);
        }
    }
}

#[test]
fn a_number_and_its_text_are_one_group_before_their_count_is_compared() {
    let records = [Value::Int(500), text("500"), Value::Double(500.0), Value::Int(404), text("0500")].map(|status| {
        let mut record = record_with(&[("status", status), ("took", Value::Int(2))]);
        record.position.time = second(1);
        record
    });
    let query = "| stats count() as n, sum(took) by status | where n > 2 status >= 500";
    let input = rule_request(request(query, TimeRange { start: second(0), end: second(10) }));
    for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records)] {
        let result = rule_pipeline(&snapshot, &input, &unlimited_guard()).unwrap();
        assert_eq!((&*shown(&result.pipeline.rows), result.groups.len()), ("\"500\" 3 6", 3));
        assert_eq!(slid(&snapshot, &windows(input.pipeline.clone(), 1, 1)), ["\"500\" 3 6"]);
    }
}

#[test]
fn a_group_without_records_counts_zero_while_it_is_expected() {
    let query = "route=\"/a\" | stats count() as n by route | where n < 1";
    let first = request(query, TimeRange { start: second(50), end: second(60) });
    let snapshot = build_snapshot(&records());
    let input =
        RuleRequest { expected_groups: vec![vec!["/a".into()], vec!["".into()]], ..rule_request(first.clone()) };
    let result = rule_pipeline(&snapshot, &input, &unlimited_guard()).unwrap();
    assert_eq!((&*shown(&result.pipeline.rows), result.groups.len()), ("\"/a\" 0, - 0", 0));
    let input = SlidingRequest { group_retention: Duration::from_secs(20), ..windows(first, 10, 4) };
    assert_eq!(slid(&snapshot, &input), ["\"/a\" 0", "\"/a\" 0", "", ""], "its last record is at second 48");
}
