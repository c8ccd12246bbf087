use crate::{CompareRequest, RecordSet, compare};
use basics::Timestamp;
use executor::{
    ContextRequest, ExportRequest, FieldsRequest, HistogramRequest, MatchingRequest, PatternsRequest, PipelineRequest,
    SearchRequest, TailRequest, context, export, fields, histogram, matching, patterns, pipeline, search, tail,
};
use model::{Filter, Record, RecordPosition, Severity, Stream, TimeRange, Value};
use names::{NoResultsRequest, nothing};
use query_testkit::{NOW, TENANT, exact, new_logs, record, standing_guard, store_with_parts, text, unlimited_guard};
use record_store::{RecordStore, Snapshot};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

fn search_request(filter: Filter) -> SearchRequest {
    SearchRequest { filter, range: TimeRange::ALL, limit: 10_000, before: None, after_sequence: None }
}

fn parse_filter(query: &str) -> Filter {
    search_lang::parse(query, NOW).unwrap()
}

fn request(query: &str, records_max: Option<usize>) -> MatchingRequest {
    MatchingRequest { filter: parse_filter(query), range: TimeRange::ALL, records_max }
}

const REQUEST_RECORDS: usize = 40;

/// One record in three is deleted; with them go all records of some values, of one scope and of one shape.
fn is_deleted(number: i64) -> bool {
    number % 3 == 1
}

fn records_of_all_kinds() -> Vec<Record> {
    let stream = |service: &str, host: &str, scope: &str, team: &str| {
        let resource = vec![("service.name".into(), text(service)), ("host".into(), text(host))];
        let scope_attributes = vec![("team".into(), text(team))];
        Arc::new(Stream { resource, scope_name: scope.into(), scope: scope_attributes, ..Stream::default() })
    };
    let kept = [stream("shop", "a", "app.orders", "red"), stream("mail", "b", "app.mail", "blue")];
    let gone = stream("secret", "z", "app.secret", "none");
    (0..3 * i64::try_from(REQUEST_RECORDS).unwrap())
        .map(|number| {
            let is_deleted = is_deleted(number);
            let has_twin = number % 2 == 0;
            let body = match (is_deleted, has_twin) {
                (true, false) => format!("secret {number} of nobody"),
                (_, true) => format!("order {number} took {} ms", number * 7),
                (false, false) => format!("mail {number} is sent"),
            };
            let user = if is_deleted && !has_twin { "gone".to_owned() } else { format!("user {}", number % 5) };
            let mut attributes = vec![("user".into(), text(&user)), ("n".into(), Value::Int(number))];
            if is_deleted {
                attributes.push(("del".into(), text("yes")));
            }
            Record {
                position: RecordPosition {
                    time: Timestamp(NOW.0 + number * 37 % 100),
                    sequence: 0,
                    collector: model::CollectorId(0),
                },
                severity: Severity(if is_deleted && !has_twin { 21 } else { 9 }),
                stream: if is_deleted && !has_twin { gone.clone() } else { kept[usize::from(!has_twin)].clone() },
                body: text(&body),
                attributes,
                ..record("")
            }
        })
        .collect()
}

/// Three requests, the first of which are stored in parts. With `is_kept`, only some of the records were sent, with the sequences that they
/// have in the full set.
fn build_store(records: &[Record], sealed: usize, is_kept: impl Fn(i64) -> bool) -> RecordStore {
    let store = store_with_parts();
    let mut numbers = 0..;
    for (position, (number, sent)) in (1..).zip(records.chunks(REQUEST_RECORDS).enumerate()) {
        let (kept, kept_records): (Vec<u32>, Vec<Record>) = (0..)
            .zip(sent)
            .zip(&mut numbers)
            .filter(|(_, number)| is_kept(*number))
            .map(|((ordinal, record), _)| (ordinal, record.clone()))
            .unzip();
        let ordinals = Some(kept).filter(|kept| kept.len() < sent.len());
        store.append(vec![new_logs(position, &kept_records, ordinals)]);
        if number < sealed {
            assert!(store.freeze());
            store.seal().unwrap();
        }
    }
    store
}

/// Every kind of query, with its result.
fn all_results(snapshot: &Snapshot) -> Vec<(String, String)> {
    let range = TimeRange { start: NOW, end: Timestamp(NOW.0 + 100) };
    let bucket = Duration::from_nanos(10);
    let guard = standing_guard();
    let mut results = Vec::new();
    let mut note = |request: &str, result: String| results.push((request.to_owned(), result));

    let request =
        PatternsRequest { filter: Filter::All, range, count: 50, bucket: model::TimeStep::utc(bucket), now: NOW };
    let result = patterns(snapshot, &request, &guard).unwrap();
    note("patterns", exact(&(&result.patterns, result.matched, result.scanned, result.cut_short)));
    let request = FieldsRequest { filter: Filter::All, range: TimeRange::ALL, records_max: 1_000 };
    let result = fields(snapshot, &request, &guard).unwrap();
    note("fields", exact(&(&result.fields, result.records, result.scanned)));
    for query in [
        "| patterns",
        "| top 50 by user",
        "| top 50 by n",
        "| top 50 by scope_name",
        "| top 50 by team",
        "| top 50 by service",
        "| top 50 by host",
        "| top 50 by level",
        "| top 50 by del",
        "| top 50 by body",
        "took OR secret | top 50 by host",
        "| stats count(), count(del), count_distinct(user), sum(n), max(n), median(n) by service, team",
        "| stats count() by 10ns, level",
        "| sort by n desc",
        "| fields user, del, host | where user:*",
        "order | context 2",
        "| parse regex /(?P<first>[a-z]+)/ | top 50 by first",
    ] {
        let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
        let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 1_000, now: NOW };
        let result = pipeline(snapshot, &request, &guard).unwrap();
        note(query, exact(&(&result.rows, result.matched, result.scanned, result.cut_short)));
    }
    let bars = histogram(
        snapshot,
        &HistogramRequest { filter: Filter::All, range, bucket: model::TimeStep::utc(bucket) },
        &guard,
    )
    .unwrap();
    note("histogram", exact(&(&bars.buckets, bars.matched)));
    let request =
        CompareRequest::from_selection(&RecordSet { filter: Filter::All, range }, parse_filter("service=shop"));
    let result = compare(snapshot, &request, &guard).unwrap();
    note("compare", exact(&(result.matched, result.records)));
    let found = search(snapshot, &search_request(Filter::All), &guard).unwrap();
    note("search", exact(&(&found.records, found.matched, found.scanned)));
    let mut rows = Vec::new();
    let request = ExportRequest { filter: Filter::All, range: TimeRange::ALL, before: None, columns: None };
    let exported = export(snapshot, &request, &guard, &mut |row| {
        rows.push(exact(&row));
        ControlFlow::Continue(())
    });
    note("export", exact(&(exported.unwrap().records, rows)));
    let request =
        TailRequest { filter: Filter::All, after: Default::default(), records_max: 1_000, backlog_max: 1_000 };
    note("tail", exact(&tail(snapshot, &request, &guard).unwrap().records));
    for query in ["del:yes", "user:gone", "secret"] {
        let request = NoResultsRequest { filter: parse_filter(query), range: TimeRange::ALL };
        let result = nothing(snapshot, &request, &guard).unwrap();
        note(query, exact(&(&result.conditions, &result.near)));
    }
    results
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn what_was_deleted_is_in_no_pattern_value_field_or_neighbourhood() {
        let records = records_of_all_kinds();
        for sealed in 0..=3 {
            let store = build_store(&records, sealed, |_| true);
            let before = all_results(&store.snapshot(TENANT));
            let deleted =
                matching(&store.snapshot(TENANT), &request("del:yes", Some(1_000)), &unlimited_guard()).unwrap();
            assert_eq!(deleted.sequences(model::CollectorId(0)).len(), REQUEST_RECORDS);
            let sequences = deleted.sequences(model::CollectorId(0));
            store.hide(TENANT, deleted.sequences(model::CollectorId(0)), deleted.times.unwrap(), NOW).unwrap();
            let snapshot = store.snapshot(TENANT);
            let never_came = build_store(&records, sealed, |number| !is_deleted(number)).snapshot(TENANT);
            let results = all_results(&snapshot).into_iter().zip(all_results(&never_came)).zip(before);
            for (((request, got), (_, want)), (_, before)) in results {
                assert_eq!(got, want, "{request}, with {sealed} parts");
                assert_ne!(before, want, "{request} would not tell, with {sealed} parts");
            }
            for record in search(&snapshot, &search_request(Filter::All), &unlimited_guard()).unwrap().records {
                for is_of_stream in [false, true] {
                    let request = ContextRequest { position: record.position, before: 3, after: 3, is_of_stream };
                    let around = |snapshot| {
                        let result = context(snapshot, &request, &unlimited_guard()).unwrap();
                        exact(&(result.record, result.before, result.after))
                    };
                    assert_eq!(around(&snapshot), around(&never_came));
                }
            }
            for sequence in sequences {
                let index = |number: u64| usize::try_from(number).unwrap();
                let number = index((sequence >> 20) - 1) * REQUEST_RECORDS + index(sequence & 0xf_ffff);
                let position =
                    RecordPosition { time: records[number].position.time, sequence, collector: model::CollectorId(0) };
                let request = ContextRequest { position, before: 1, after: 1, is_of_stream: false };
                assert_eq!(context(&snapshot, &request, &unlimited_guard()).unwrap().record, None);
            }
        }
    }
}
