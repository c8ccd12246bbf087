use crate::{HistogramRequest, PipelineRequest, PipelineResult, PipelineRows, histogram, pipeline};
use basics::Timestamp;
use model::{Record, Severity, Stream, TimeRange, TimeStep};
use query_testkit::{NOW, build_guard, build_sealed_snapshot, record_with, store_with_parts, text, unlimited_guard};
use record_store::Snapshot;
use std::sync::Arc;
use std::time::Duration;

/// A record each second, of two services in turns; every fifth is an error, and each has one of three routes.
fn records() -> Vec<Record> {
    let stream = |name: &str| {
        let resource = vec![("service.name".into(), text(name)), ("host.name".into(), text(&format!("{name}-1")))];
        Arc::new(Stream { resource, ..Stream::default() })
    };
    let streams = [stream("cart"), stream("stock")];
    (0..120)
        .map(|number| {
            let mut record = record_with(&[("route", text(["/a", "/b", "/c"][number % 3]))]);
            record.position.time = second(number);
            record.severity = Severity(if number.is_multiple_of(5) { 17 } else { 9 });
            record.stream = streams[number % 2].clone();
            record
        })
        .collect()
}

fn second(number: usize) -> Timestamp {
    NOW.saturating_add(Duration::from_secs(number as u64))
}

fn run_query(snapshot: &Snapshot, query: &str, range: TimeRange) -> (PipelineResult, Vec<String>) {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    let request = PipelineRequest { filter, pipes, range, rows_max: 100, now: NOW };
    let result = pipeline(snapshot, &request, &unlimited_guard()).unwrap();
    let PipelineRows::Table { rows, .. } = &result.rows else { panic!("a table is expected") };
    let rows = rows.iter().map(|row| format!("{row:?}")).collect();
    (result, rows)
}

#[test]
fn what_was_counted_in_advance_is_answered_without_reading_a_record() {
    let records = records();
    let sealed = build_sealed_snapshot(&records);
    let in_memory = query_testkit::build_snapshot(&records);
    for query in [
        "| stats count()",
        "service:cart | stats count()",
        "level>=error | stats count() by service, level, host.name",
        "route=\"/b\" service:stock | stats count(route) as n by level",
        "| top 2 by route",
        "NOT service:cart* | stats count_distinct(route) as routes by level",
    ] {
        let (result, rows) = run_query(&sealed, query, TimeRange::ALL);
        let (want, want_rows) = run_query(&in_memory, query, TimeRange::ALL);
        assert_eq!((rows, result.matched, result.scanned), (want_rows, want.matched, want.scanned), "{query}");
        let work = result.work;
        assert_eq!((work.groups_opened, work.groups_counted), (0, work.groups), "{query}");
    }
}

#[test]
fn row_groups_at_the_edge_of_a_range_are_read() {
    let records = records();
    let sealed = build_sealed_snapshot(&records);
    let in_memory = query_testkit::build_snapshot(&records);
    let range = TimeRange { start: second(13), end: second(101) };
    let query = "level:error | stats count() by service, 20s";
    let (result, rows) = run_query(&sealed, query, range);
    assert_eq!(rows, run_query(&in_memory, query, range).1);
    let work = result.work;
    assert!(work.groups_opened > 0 && work.groups_counted > 0, "{work:?}");

    let (filter, _) = search_lang::parse_pipeline("service:stock", NOW).unwrap();
    let request = HistogramRequest { filter, range, bucket: TimeStep::utc(Duration::from_secs(20)) };
    let counts = |snapshot: &Snapshot| histogram(snapshot, &request, &unlimited_guard()).unwrap();
    let found = counts(&sealed);
    let want = counts(&in_memory);
    assert_eq!((found.buckets, found.matched, found.scanned), (want.buckets, 44, 88));
    assert!(found.work.groups_opened > 0 && found.work.groups_counted > 0, "{:?}", found.work);
}

#[test]
fn deleted_records_are_not_counted() {
    let store = store_with_parts();
    let records = records();
    store.append(vec![query_testkit::new_logs(1, &records, None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    let deleted = 1 << 20 | 30;
    store.hide(query_testkit::TENANT, vec![deleted], (second(30), second(30)), NOW).unwrap();
    let (result, rows) = run_query(&store.snapshot(query_testkit::TENANT), "| stats count()", TimeRange::ALL);
    assert_eq!(rows, ["[Value(Int(119))]"]);
    assert_eq!(result.work.groups_opened, 1, "the row group that held it");
}

#[test]
fn a_query_without_memory_or_time_is_cut_short_and_not_wrong() {
    let sealed = build_sealed_snapshot(&records());
    let (filter, pipes) = search_lang::parse_pipeline("| stats count() by service", NOW).unwrap();
    let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 100, now: NOW };
    let rows = |memory_bytes: u64| {
        let result = pipeline(&sealed, &request, &build_guard(1 << 20, memory_bytes)).unwrap();
        let PipelineRows::Table { rows, .. } = result.rows else { panic!("a table is expected") };
        (result.cut_short.is_some(), format!("{rows:?}"))
    };
    let whole = rows(1 << 30);
    assert!(!whole.0);
    assert_eq!(rows(64), (true, "[]".to_owned()));
    // Without room for what was counted records are read, or there is no result.
    for memory in [1 << 12, 1 << 15, 1 << 18, 1 << 21] {
        let found = rows(memory);
        assert!(found.0 || found == whole, "{memory}: {found:?}");
    }
}

#[test]
fn services_of_one_name_in_two_namespaces_are_counted_apart() {
    let mut records = records();
    for (number, record) in records.iter_mut().enumerate() {
        let namespace = text(if number < 30 { "admin" } else { "shop" });
        let resource = vec![("k8s.deployment.name".into(), text("cart")), ("k8s.namespace.name".into(), namespace)];
        record.stream = Arc::new(Stream { resource, ..Stream::default() });
    }
    let snapshot = build_sealed_snapshot(&records);
    for (service, want) in [("cart.admin", 10), ("cart.shop", 30), ("cart", 40)] {
        let (result, _) = run_query(&snapshot, &format!("service={service} route=/a | stats count()"), TimeRange::ALL);
        assert_eq!(result.matched, want, "{service}");
        // Behind a pipe the filter is applied to each row.
        let (_, rows) = run_query(
            &snapshot,
            &format!("* | fields -body | where service={service} route=/a | stats count()"),
            TimeRange::ALL,
        );
        assert!(rows[0].contains(&format!("({want})")), "{service}: {rows:?}");
    }
}
