use super::*;
use crate::pipeline::tests::value;
use crate::tests::fixture::{expected_records, search_request};
use crate::{QueryGuard, SearchRequest};
use model::Value;
use proptest::prelude::*;
use query_testkit::{
    NOW, build_guard, build_sealed_snapshot, build_snapshot, dataset, exact, range, record, unlimited_guard,
};
use testkit::generate;

fn request(filter: &Filter, range: TimeRange) -> ExportRequest {
    ExportRequest { filter: filter.clone(), range, before: None, columns: None }
}

/// Exports up to `at_once` records into `rows`, and moves `request` on. Returns whether records may follow.
fn export_some(
    snapshot: &Snapshot,
    request: &mut ExportRequest,
    guard: &QueryGuard,
    at_once: usize,
    rows: &mut Vec<ExportRow>,
) -> bool {
    let mut taken = 0;
    let result = export(snapshot, request, guard, &mut |row| {
        rows.push(row);
        taken += 1;
        if taken == at_once { ControlFlow::Break(ExportEnd::Enough) } else { ControlFlow::Continue(()) }
    });
    let result = result.unwrap();
    assert_eq!(result.records, taken as u64);
    assert!(result.cut_short.is_none() || result.next.is_some());
    let Some(next) = result.next else { return false };
    assert!(request.before.is_none_or(|before| next <= before), "the export goes back to newer records");
    request.before = Some(next);
    true
}

/// Exports repeatedly, each time up to the given number of records, until the export ends.
fn exported(snapshot: &Snapshot, mut request: ExportRequest, slice_records: usize, at_once: usize) -> Vec<ExportRow> {
    let mut rows = Vec::new();
    for _ in 0..3_000 {
        if !export_some(snapshot, &mut request, &unlimited_guard().in_slices_of(slice_records), at_once, &mut rows) {
            return rows;
        }
    }
    panic!("the export does not end");
}

fn records(rows: Vec<ExportRow>) -> Vec<Record> {
    rows.into_iter()
        .map(|row| match row {
            ExportRow::Record(record) => record,
            ExportRow::Cells(_) => panic!("records are expected"),
        })
        .collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn all_that_matches_comes_once_and_in_order(
        dataset in dataset(), filter in generate::filter(), range in range(), slice_records in 1..12usize, at_once in 1..30usize,
    ) {
        let want = expected_records(&dataset, &SearchRequest { range, ..search_request(filter.clone()) });
        let got = records(exported(&dataset.snapshot, request(&filter, range), slice_records, at_once));
        prop_assert_eq!(exact(&got), exact(&want));
    }

    #[test]
    fn exports_that_time_cuts_short_go_on_without_loss(
        dataset in dataset(), filter in generate::filter(), slice_records in 1..4usize, checks in 1..8u64,
    ) {
        let want = expected_records(&dataset, &search_request(filter.clone()));
        let mut request = request(&filter, TimeRange::ALL);
        let mut rows = Vec::new();
        // Time may run out at any check, also before the first slice. An export of one record then moves on to the next cut.
        loop {
            let hurried = build_guard(checks, 1 << 30).in_slices_of(slice_records);
            if !export_some(&dataset.snapshot, &mut request, &hurried, usize::MAX, &mut rows) {
                break;
            }
            if !export_some(&dataset.snapshot, &mut request, &unlimited_guard(), 1, &mut rows) {
                break;
            }
            prop_assert!(rows.len() <= want.len(), "records come twice");
        }
        prop_assert_eq!(exact(&records(rows)), exact(&want));
    }

    #[test]
    fn columns_hold_what_a_condition_would_find(dataset in dataset(), columns in proptest::collection::vec(generate::field(), 1..5)) {
        let want = expected_records(&dataset, &search_request(Filter::All));
        let request = ExportRequest { columns: Some(columns.clone()), ..request(&Filter::All, TimeRange::ALL) };
        let rows = exported(&dataset.snapshot, request, 5, 1_000);
        prop_assert_eq!(rows.len(), want.len());
        for (row, record) in rows.iter().zip(&want) {
            let ExportRow::Cells(cells) = row else { panic!("cells are expected") };
            for (cell, column) in cells.iter().zip(&columns) {
                let shown = match cell {
                    Cell::Missing => None,
                    Cell::Time(time) => Some(Value::Str(format!("@{}", time.0).into())),
                    Cell::Duration(_) => unreachable!("logs have no durations"),
                    Cell::Value(value) => Some(value.clone()),
                };
                prop_assert_eq!(exact(&shown), exact(&value(record, column)), "{:?}", column);
            }
        }
    }
}

#[test]
fn an_export_with_time_for_one_slice_gets_past_it_also_when_nothing_in_it_matches() {
    let mut stored: Vec<Record> = (0..27).map(|number| record(if number == 0 { "wanted" } else { "other" })).collect();
    for (record, time) in stored.iter_mut().zip(1..) {
        record.position.time = basics::Timestamp(time);
    }
    // No index rules out a row group for this filter, so every slice is read.
    let filter = search_lang::parse("NOT other", NOW).unwrap();
    for snapshot in [build_snapshot(&stored), build_sealed_snapshot(&stored)] {
        let mut request = request(&filter, TimeRange::ALL);
        let mut rows = Vec::new();
        for slice in 1..=9 {
            let guard = build_guard(2, 1 << 30).in_slices_of(3);
            let has_more = export_some(&snapshot, &mut request, &guard, usize::MAX, &mut rows);
            assert_eq!(has_more, slice < 9, "after slice {slice}");
        }
        assert_eq!(rows.len(), 1);
    }
}

#[test]
fn an_export_that_cannot_open_a_row_group_stays_where_it_was() {
    let snapshot = build_sealed_snapshot(&[record("older"), record("newer")]);
    let mut request = request(&Filter::All, TimeRange::ALL);
    let mut rows = Vec::new();
    assert!(export_some(&snapshot, &mut request, &unlimited_guard(), 1, &mut rows));
    let before = request.before;
    assert!(export_some(&snapshot, &mut request, &build_guard(1 << 30, 0), usize::MAX, &mut rows));
    assert_eq!(request.before, before);
}

#[test]
fn a_row_that_is_refused_comes_again() {
    let records: Vec<Record> = (0..9).map(|number| record(&format!("r{number}"))).collect();
    let snapshot = build_sealed_snapshot(&records);
    let mut request = request(&Filter::All, TimeRange::ALL);
    let mut bodies = Vec::new();
    loop {
        let mut offered = 0;
        let result = export(&snapshot, &request, &unlimited_guard(), &mut |row| {
            offered += 1;
            if offered > 2 {
                return ControlFlow::Break(ExportEnd::Refused);
            }
            if let ExportRow::Record(record) = row {
                bodies.push(record.body.to_string());
            }
            ControlFlow::Continue(())
        })
        .unwrap();
        assert_eq!(result.records, offered.min(2));
        match result.next {
            Some(next) => request.before = Some(next),
            None => break,
        }
    }
    let want: Vec<String> = (0..9).rev().map(|number| format!("\"r{number}\"")).collect();
    assert_eq!(bodies, want);
}

#[test]
fn what_waits_is_bounded_by_what_overlaps() {
    // Row groups of nine records, one behind the other: 2,000 records would not fit.
    let records: Vec<Record> = (0..2_000)
        .map(|number| {
            let mut record = record("x");
            record.position.time = basics::Timestamp(number + 1);
            record
        })
        .collect();
    let snapshot = build_sealed_snapshot(&records);
    let mut rows = 0;
    let result = export(&snapshot, &request(&Filter::All, TimeRange::ALL), &build_guard(1 << 30, 60_000), &mut |_| {
        rows += 1;
        ControlFlow::Continue(())
    })
    .unwrap();
    assert_eq!((result.cut_short, rows), (None, 2_000));
}
