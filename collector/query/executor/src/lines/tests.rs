//! The filter of a plan, its steps and the four ways of counting must all agree with what entries show.

use super::*;
use crate::tests::shredded::shredded_dataset;
use filter::CutShort;
use logql::{Grouping, LogQuery, Query, RangeFunction, Statistic};
use model::{Severity, Stream};
use proptest::prelude::*;
use proptest::sample::select;
use query_testkit::{
    NOW, TENANT, build_guard, build_sealed_snapshot, build_snapshot, dataset, exact, guard_with_memory, new_logs,
    record, store_with_parts, text, unlimited_guard,
};
use record_store::{PartSettings, RecordStore};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A stage that changes nothing, after which every condition is a step.
const BARRIER: &str = "| line_format `{{__line__}}` | logfmt none=`none`";

fn logs(query: &str) -> LogQuery {
    let Query::Logs(logs) = logql::parse(query, |text| Ok(text.to_owned())).unwrap().query else { panic!("{query}") };
    logs
}

fn build_plan(snapshot: &Snapshot, query: &str) -> Plan {
    let logs = logs(query);
    logs.plan(&label_keys(snapshot, logs.stored_labels(), TimeRange::ALL, &unlimited_guard()).unwrap())
}

fn found(snapshot: &Snapshot, query: &str, limit: usize, is_forward: bool) -> Vec<Timestamp> {
    let request = LinesRequest { plan: &build_plan(snapshot, query), range: TimeRange::ALL, limit, is_forward };
    let result = lines(snapshot, &request, &unlimited_guard()).unwrap();
    assert_eq!(result.cut_short, None);
    result.records.iter().map(|record| record.position.time).collect()
}

/// Each record's time is its index after [`NOW`].
fn numbered(mut records: Vec<Record>) -> Vec<Record> {
    for (index, record) in (0..).zip(&mut records) {
        record.position.time = Timestamp(NOW.0 + index);
    }
    records
}

fn samples() -> Vec<Record> {
    let with = |body: Value, severity, resource: &[(&str, &str)], attributes: Vec<(&str, Value)>| Record {
        body,
        severity: Severity(severity),
        attributes: attributes.into_iter().map(|(key, value)| (key.into(), value)).collect(),
        stream: Arc::new(Stream {
            resource: resource.iter().map(|(key, value)| ((*key).into(), text(value))).collect(),
            ..Stream::default()
        }),
        ..record("")
    };
    let cart = [("service.name", "cart"), ("host.name", "a")];
    let map = Value::Map(vec![("user".into(), text("anna")), ("n".into(), Value::Int(7))]);
    numbered(vec![
        with(text("Timeout after 5s"), 17, &cart, vec![("a.b_c", Value::Int(500)), ("took", text("1.5s"))]),
        with(text("timeouts  twice 10.0.0.7"), 9, &cart, vec![("a_b.c", text("200")), ("size", text("2048"))]),
        with(
            map,
            0,
            &[("k8s.deployment.name", "mail")],
            vec![("host.name", text("b")), ("took", text("20ms")), ("a.b_c", Value::Empty)],
        ),
        with(text("cafe\u{301} \x1b[1mx"), 13, &[], vec![("a.b_c", text("")), ("trace.id", text("abc"))]),
    ])
}

#[test]
fn a_condition_finds_the_same_in_memory_in_parts_and_as_a_step() {
    let snapshots = [build_snapshot(&samples()), build_sealed_snapshot(&samples())];
    let cases: &[(&str, &[i64])] = &[
        ("|= `imeout`", &[0, 1]),
        ("|= `Timeout`", &[0]),
        ("|= `timeouts twice`", &[]),
        ("|= `caf\u{e9}`", &[]),
        ("|= `cafe`", &[3]),
        ("|= ``", &[0, 1, 2, 3]),
        ("|= `\"user\":\"anna\"`", &[2]),
        ("|= `user` or `5s`", &[0, 2]),
        ("!= `user` or `5s`", &[1, 3]),
        ("|~ `(?i)^TIMEOUT\\b`", &[0]),
        ("|> `<_> after <_>`", &[0]),
        ("!> `<_>s`", &[1, 2, 3]),
        ("|= ip(`10.0.0.0/8`)", &[1]),
        ("| service_name=`mail`", &[2]),
        ("| service_name=~`.+`", &[0, 1, 2, 3]),
        ("| service_name=~`unk.*|m.*`", &[2, 3]),
        ("| service_name!~`cart|mail`", &[3]),
        ("| detected_level=~`error|warn`", &[0, 3]),
        ("| level=``", &[0, 1, 2, 3]),
        ("| detected_level=`unknown`", &[2]),
        ("| host_name=`a`", &[0, 1]),
        ("| host.name!=`a`", &[2, 3]),
        ("| a_b_c=~`.00`", &[0, 1]),
        ("| a_b_c=``", &[2, 3]),
        ("| a_b_c!=``", &[0, 1]),
        ("| a_b_c=~`5.*|`", &[0, 2, 3]),
        ("| a_b_c>=500 or took<1s", &[0, 2]),
        ("| a_b_c!=500", &[1]),
        ("| a_b_c==500, took>1s", &[0]),
        ("| size>2kb size<=2KiB", &[1]),
        ("| trace_id=`abc`", &[3]),
        ("| no_such=`x`", &[]),
        ("| json | user=`anna` and n>5", &[2]),
        ("| json | __error__=``", &[2]),
    ];
    for (stages, want) in cases {
        let want: Vec<Timestamp> = want.iter().map(|index| Timestamp(NOW.0 + index)).collect();
        for snapshot in &snapshots {
            for query in [format!("{{}} {stages}"), format!("{{}} {BARRIER} {stages}")] {
                assert_eq!(found(snapshot, &query, 10, true), want, "{query}");
                assert_eq!(found(snapshot, &query, 1, true), want[..want.len().min(1)], "{query}");
                assert_eq!(found(snapshot, &query, 1, false), want[want.len().saturating_sub(1)..], "{query}");
            }
        }
    }
}

#[test]
fn the_level_after_a_parser_is_the_word_in_the_line() {
    let of = |severity, line| Record { severity: Severity(severity), ..record(line) };
    let snapshot = build_snapshot(&numbered(vec![of(13, "level=WARNING"), of(9, "level=INFO")]));
    for (filter, index) in [("level=`WARNING`", 0), ("detected_level=`warn`", 0), ("level!=`WARNING`", 1)] {
        let query = format!("{{}} | logfmt | {filter}");
        assert_eq!(found(&snapshot, &query, 9, true), [Timestamp(NOW.0 + index)], "{query}");
    }
}

#[test]
fn the_jobs_that_a_dashboard_has_chosen_find_their_services() {
    let of = |namespace| {
        let resource = vec![("service.name".into(), text("edge")), ("service.namespace".into(), text(namespace))];
        Record { stream: Arc::new(Stream { resource, ..Stream::default() }), ..record("") }
    };
    let records = numbered(vec![of("admin"), of("shop")]);
    for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records)] {
        for query in ["{service_name=~`shop/edge`}", "{service_name=~`shop/edge|mail`}"] {
            assert_eq!(found(&snapshot, query, 9, true), [Timestamp(NOW.0 + 1)], "{query}");
        }
    }
}

#[test]
fn a_statistic_is_of_all_values_of_its_window() {
    let samples = [9.0, 4.0, 2.0, 4.0, 5.0, 4.0, 5.0, 7.0].map(|value| ((0, 0), value));
    for (statistic, want) in [
        (Statistic::First, 9.0),
        (Statistic::Variance, 4.0),
        (Statistic::Deviation, 2.0),
        (Statistic::Quantile(0.0), 2.0),
        (Statistic::Quantile(0.5), 4.5),
        (Statistic::Quantile(0.75), 5.5),
    ] {
        let samples =
            samples.map(|((time, _), value)| (model::RecordPosition::first_at(basics::Timestamp(time)), value));
        assert!(
            (windows::compute_statistic(statistic, &samples, model::TimeRange::ALL) - want).abs() < 1e-12,
            "{statistic:?}"
        );
    }
}

#[test]
fn a_result_without_time_or_memory_says_so() {
    let snapshot = build_sealed_snapshot(&samples());
    let plan = build_plan(&snapshot, "{} | json | user=``");
    for (guard, reason) in
        [(build_guard(0, 1 << 30), CutShort::Deadline), (build_guard(1 << 30, 1_000), CutShort::Memory)]
    {
        for is_forward in [false, true] {
            let request = LinesRequest { plan: &plan, range: TimeRange::ALL, limit: 9, is_forward };
            assert_eq!(lines(&snapshot, &request, &guard).unwrap().cut_short, Some(reason));
        }
        let function = RangeFunction::Count;
        let windows = Windows::from_range(TimeRange::ALL);
        let request = CountRequest {
            plan: &plan,
            grouping: &Grouping::Streams,
            keys: &Default::default(),
            function,
            windows,
            range: TimeRange::ALL,
        };
        assert_eq!(count_lines(&snapshot, &request, &guard).unwrap().cut_short, Some(reason));
    }
}

type Counts = BTreeMap<(Vec<String>, u32), f64>;

fn counted(snapshot: &Snapshot, query: &str, by: &[&str], function: RangeFunction, windows: Windows) -> Counts {
    let guard = unlimited_guard();
    let keys = label_keys(snapshot, by.iter().copied(), TimeRange::ALL, &guard).unwrap();
    let grouping = Grouping::By(by.iter().map(|name| (*name).into()).collect());
    let request = CountRequest {
        plan: &build_plan(snapshot, query),
        grouping: &grouping,
        keys: &keys,
        function,
        windows,
        range: TimeRange::ALL,
    };
    let mut counts = Counts::new();
    for (labels, values) in count_lines(snapshot, &request, &guard).unwrap().series {
        let labels: Vec<String> = by.iter().map(|name| labels.get(name).to_owned()).collect();
        counts.extend(values.into_iter().map(|(window, value)| ((labels.clone(), window), value)));
    }
    counts
}

/// Looks at each record for each window.
fn expected(records: &[Record], by: &[&str], windows: Windows, add: impl Fn(f64, &Entry<'_>) -> f64) -> Counts {
    let mut counts = Counts::new();
    for window in 0..windows.count {
        let end = i128::from(windows.first_end.0) + i128::try_from((windows.step * window).as_nanos()).unwrap();
        let times = end + 1 - i128::try_from(windows.length.as_nanos()).unwrap()..=end;
        for record in records.iter().filter(|record| times.contains(&i128::from(record.position.time.0))) {
            let entry = Entry::from_record(record);
            let labels = by.iter().map(|name| entry.label(name).to_owned()).collect();
            let value = counts.entry((labels, window)).or_default();
            *value = add(*value, &entry);
        }
    }
    counts
}

#[test]
fn rollups_and_columns_count_what_entries_show() {
    // Ten minutes of each sample, one record a second.
    let at = |second: i64, record: &Record| {
        let position = RecordPosition { time: Timestamp::from_seconds(second), ..record.position };
        Record { position, ..record.clone() }
    };
    let records: Vec<Record> =
        (1..=600).zip(samples().iter().cycle()).map(|(second, record)| at(second, record)).collect();
    let snapshot = build_sealed_snapshot(&records);
    let minute = Duration::from_secs(60);
    let whole = Windows::from_range(TimeRange { start: Timestamp(0), end: Timestamp::from_seconds(3_600) });
    for windows in [whole, Windows { first_end: Timestamp(0), step: minute, count: 12, length: minute }] {
        for by in
            [&[][..], &["service_name", "detected_level"], &["host_name"], &["a_b_c", "detected_level"], &["took"]]
        {
            let want = expected(&records, by, windows, |sum, _| sum + 1.0);
            assert_eq!(counted(&snapshot, "{}", by, RangeFunction::Count, windows), want, "{by:?}");
        }
    }
    let plan = build_plan(&snapshot, "{}");
    let keys = Default::default();
    let grouping = &Grouping::Streams;
    let function = RangeFunction::Count;
    let request = CountRequest { plan: &plan, grouping, keys: &keys, function, windows: whole, range: TimeRange::ALL };
    let result = count_lines(&snapshot, &request, &unlimited_guard()).unwrap();
    let hosts: Vec<_> = result.series.iter().map(|(labels, values)| (labels.get("host_name"), values[0].1)).collect();
    assert_eq!(hosts, [("a", 300.0), ("", 150.0), ("", 150.0)]);
    assert_eq!(result.work.groups_opened, 0, "streams are listed without reading a record");
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(128))]

    #[test]
    fn windows_longer_or_shorter_than_the_step_hold_exactly_their_lines(
        values in proptest::collection::vec((1..60i64, 1..100i64), 0..40),
        first_end in -5..30i64, step in 1..12u64, count in 1..12u32, length in 1..40u64,
    ) {
        let records: Vec<Record> = values.iter().map(|(time, value)| {
            let mut record = Record { attributes: vec![("v".into(), Value::Int(*value))], ..record("line") };
            record.position.time = Timestamp(*time);
            record
        }).collect();
        let snapshot = build_snapshot(&records);
        let step = Duration::from_nanos(step);
        let length = Duration::from_nanos(length);
        let windows = Windows { first_end: Timestamp(first_end), step, count, length };
        let got = |query, function| counted(&snapshot, query, &[], function, windows);
        prop_assert_eq!(got("{}", RangeFunction::Count), expected(&records, &[], windows, |sum, _| sum + 1.0));
        prop_assert_eq!(got("{}", RangeFunction::Bytes), expected(&records, &[], windows, |sum, _| sum + 4.0));
        let greatest = expected(&records, &[], windows, |most, entry| most.max(entry.label("v").parse().unwrap()));
        prop_assert_eq!(got("{} | unwrap v", RangeFunction::Max), greatest.clone());
        let of_each = |statistic| got("{} | unwrap v", RangeFunction::OfEach(statistic));
        prop_assert_eq!(of_each(Statistic::Quantile(1.0)), greatest);
        let mut by_time = records.clone();
        by_time.sort_by_key(|record| record.position.time);
        prop_assert_eq!(of_each(Statistic::Last), expected(&by_time, &[], windows, |_, entry| entry.label("v").parse().unwrap()));
    }

    #[test]
    fn a_piece_of_any_line_finds_exactly_the_lines_that_contain_it(
        dataset in dataset(), pick in any::<proptest::sample::Index>(), skip in 0..12usize, length in 1..8usize,
    ) {
        prop_assume!(!dataset.records.is_empty());
        let piece: String = Entry::from_record(pick.get(&dataset.records)).line.chars().skip(skip).take(length).collect();
        let escaped: String = piece.bytes().map(|byte| format!("\\x{byte:02x}")).collect();
        let mut want: Vec<Timestamp> = dataset.records.iter().filter(|record| TimeRange::ALL.contains(record.position.time) && Entry::from_record(record).line.contains(&piece)).map(|record| record.position.time).collect();
        want.sort();
        prop_assert_eq!(found(&dataset.snapshot, &format!("{{}} |= \"{escaped}\""), 10_000, true), want);
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_costly_regular_expression_is_ended_within_one_line() {
        let long = "ab".repeat(100_000) + "-c";
        let attributes = vec![("v".into(), text(&long))];
        let records = [Record { attributes, ..record(&long) }];
        for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records)] {
            for stage in ["|~ `a[ab]{3000}c`", "| v=~`.*a[ab]{3000}c`", "| regexp `(?P<x>a)[ab]{3000}c` | x=`a`"] {
                for query in [format!("{{}} {stage}"), format!("{{}} {BARRIER} {stage}")] {
                    let plan = build_plan(&snapshot, &query);
                    let request = LinesRequest { plan: &plan, range: TimeRange::ALL, limit: 1, is_forward: false };
                    // All else that the query does takes fewer looks at the clock.
                    let result = lines(&snapshot, &request, &build_guard(30, 1 << 30)).unwrap();
                    assert_eq!(result.cut_short, Some(CutShort::Deadline), "{query}");
                }
            }
            let request = LinesRequest {
                plan: &build_plan(&snapshot, &format!("{{}} {BARRIER} |~ `a[ab]c`")),
                range: TimeRange::ALL,
                limit: 1,
                is_forward: false,
            };
            assert_eq!(lines(&snapshot, &request, &build_guard(30, 1 << 30)).unwrap().cut_short, None);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_key_is_found_in_a_part_that_has_too_many_to_list() {
        let with_key = |number| Record { attributes: vec![(format!("id.{number}").into(), text("x"))], ..record("") };
        let snapshot = build_sealed_snapshot(&numbered((0..5_000).map(with_key).collect()));
        assert_eq!(snapshot.parts()[0].part().for_each_key(&mut |_| {}).ok(), Some(false));
        assert_eq!(found(&snapshot, "{id_4321=`x`}", 10, false), [Timestamp(NOW.0 + 4_321)]);
    }
}

/// Parsers, and stages on the labels that the lines of [`shredded_dataset`] give.
fn parsing_stages() -> impl Strategy<Value = String> {
    let parsers = [
        "json",
        "json",
        "logfmt",
        "logfmt --strict",
        "json | logfmt | drop __error__",
        "json a=`a.b`, b, msg=`a`",
        "json a=`[\"a.b\"]`",
        "json a=`a[0]`",
        "logfmt a=`b`, level",
        "json | drop a",
        "json | __error__=``",
    ];
    let tests = [
        "=`u7`",
        "=`5`",
        "=`1.50`",
        "=``",
        "!=``",
        "!=`true`",
        "=~`.*5.*`",
        ">=5",
        "<2",
        ">1s",
        "=`01010101010101010101010101010101`",
    ];
    let filter = (select(LABELS), select(tests.to_vec())).prop_map(|(label, test)| format!(" | {label}{test}"));
    let filters = proptest::collection::vec(filter, 0..3);
    (select(parsers.to_vec()), filters).prop_map(|(parser, filters)| format!("| {parser}{}", filters.concat()))
}

const LABELS: &[&str] = &["a", "b", "a_b", "A", "msg", "level", "code", "code_extracted", "trace_id", "service_name"];

/// The series of a metric query in windows of 8 ns.
fn query_series(snapshot: &Snapshot, query: &str) -> Vec<String> {
    let Query::Metric(metric) = logql::parse(query, |text| Ok(text.to_owned())).unwrap().query else {
        panic!("{query}")
    };
    let logql::RangeQuery { logs, function, grouping, .. } = &metric.ranges[0];
    let keys = &logql::Keys::default();
    let step = Duration::from_nanos(8);
    let windows = Windows { first_end: Timestamp(0), step, count: 40, length: step };
    let request =
        CountRequest { plan: &logs.plan(keys), grouping, keys, function: *function, windows, range: TimeRange::ALL };
    let result = count_lines(snapshot, &request, &unlimited_guard()).unwrap();
    assert_eq!(result.cut_short, None);
    let shown =
        |values: &[(u32, f64)]| exact(&Vec::from_iter(values.iter().map(|(window, value)| (window, value + 0.0))));
    result.series.iter().map(|(labels, values)| format!("{labels:?} {}", shown(values))).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn parsers_give_the_same_on_shredded_lines_as_on_entries(
        dataset in shredded_dataset(),
        queries in proptest::collection::vec((parsing_stages(), select(LABELS), select(LABELS), any::<bool>()), 16),
    ) {
        // No steps run on columns after a stage that is no parser.
        let both = |query: String| [query.clone(), query.replace("{} ", "{} | drop none ")];
        for (stages, first, other, flag) in queries {
            let [got, want] = both(format!("{{}} {stages}")).map(|query| found(&dataset.snapshot, &query, 5, flag));
            prop_assert_eq!(got, want, "{}", stages);
            let function = if flag { "max" } else { "last" };
            for query in [
                format!("sum by ({first}, {other}) (count_over_time({{}} {stages} [1s]))"),
                format!("{function}_over_time({{}} {stages} | unwrap {first} | __error__=`` [1s]) by ({other})"),
            ] {
                let [got, want] = both(query.clone()).map(|query| query_series(&dataset.snapshot, &query));
                prop_assert_eq!(got, want, "{}", query);
            }
        }
    }
}

#[test]
fn filters_on_parsed_labels_read_no_shredded_lines() {
    for (parser, line) in [("json", r#"{"user":{"id":"uN"},"took":N}"#), ("logfmt", "user.id=uN took=N")] {
        let records = (0..30).map(|number| record(&line.replace('N', &number.to_string())));
        let snapshot = build_sealed_snapshot(&Vec::from_iter(records));
        for (filter, want) in [("user_id=`u7`", 1), ("took>=20", 10)] {
            let plan = &build_plan(&snapshot, &format!("{{}} | {parser} | {filter}"));
            let request = LinesRequest { plan, range: TimeRange::ALL, limit: 100, is_forward: false };
            let result = lines(&snapshot, &request, &unlimited_guard()).unwrap();
            assert_eq!((result.records.len(), result.work.groups_with_texts), (want, 0), "{parser} {filter}");
        }
    }
}

#[test]
fn a_stream_label_after_a_parser_is_found_in_parts_that_overlap_in_time() {
    let of_pod = |(pod, time): &(&str, i64)| {
        let stream = Arc::new(Stream { resource: vec![("pod".into(), text(pod))], ..Stream::default() });
        let mut record = Record { stream, ..record(r#"{"msg":"done"}"#) };
        record.position.time = Timestamp(*time);
        record
    };
    // In slices of two, the scan reads a and b, then the other part, and then returns for c and d.
    let parts = [&[("a", 5), ("b", 6), ("c", 1), ("d", 2)][..], &[("e", 3), ("e", 4)]];
    let store = store_with_parts();
    for (position, part) in (1..).zip(parts) {
        store.append(vec![new_logs(position, &Vec::from_iter(part.iter().map(of_pod)), None)]);
        assert!(store.freeze());
        store.seal().unwrap();
    }
    let snapshot = store.snapshot(TENANT);
    for (pod, time) in parts[0] {
        let plan = &build_plan(&snapshot, &format!("{{}} | json | pod=`{pod}`"));
        let request = LinesRequest { plan, range: TimeRange::ALL, limit: 100, is_forward: false };
        let result = lines(&snapshot, &request, &unlimited_guard().in_slices_of(2)).unwrap();
        assert_eq!(Vec::from_iter(result.records.iter().map(|record| record.position.time.0)), [*time], "{pod}");
    }
}

#[test]
fn sums_and_averages_do_not_depend_on_the_order_or_the_place_of_their_lines() {
    let mut chance = testkit::faulty_disk::Chance::new(7);
    let lines: Vec<String> =
        (0..300).map(|_| format!("took={}.{:03}", chance.index(900), chance.index(1_000))).collect();
    let forward = numbered(lines.iter().map(|line| record(line)).collect());
    let backward = numbered(lines.iter().rev().map(|line| record(line)).collect());
    let snapshots = [build_snapshot(&forward), build_sealed_snapshot(&forward), build_snapshot(&backward)];
    for function in [RangeFunction::Sum, RangeFunction::Average] {
        let windows = Windows::from_range(TimeRange::ALL);
        let results =
            snapshots.each_ref().map(|snapshot| counted(snapshot, "{} | logfmt | unwrap took", &[], function, windows));
        assert_eq!(results[0].len(), 1);
        assert!(results.iter().all(|result| *result == results[0]), "{results:?}");
    }
}

/// 40,000 stored lines whose logarithms of `took` are uniform.
fn many_durations() -> Snapshot {
    let mut chance = testkit::faulty_disk::Chance::new(7);
    let lines = (0..40_000).map(|_| record(&format!("took={:.3}", (chance.index(9_000) as f64 / 1_000.0).exp())));
    let settings = PartSettings { group_records: 1_000, ..PartSettings::SEALED };
    let disk = Arc::new(testkit::faulty_disk::FaultyDisk::new(1));
    let store = RecordStore::open_with(model::Signal::Logs, disk, "/data/logs".as_ref(), settings).unwrap();
    store.append(vec![new_logs(1, &numbered(lines.collect()), None)]);
    store.seal_all().unwrap();
    store.snapshot(TENANT)
}

/// Runs a statistic of `took` in overlapping windows.
fn statistics_with_memory(snapshot: &Snapshot, statistic: Statistic, memory_bytes: [u64; 2]) -> [CountResult; 2] {
    let plan = &build_plan(snapshot, "{} | logfmt | unwrap took");
    let step = Duration::from_nanos(7_000);
    let request = CountRequest {
        plan,
        grouping: &Grouping::By(Vec::new()),
        keys: &logql::Keys::default(),
        function: RangeFunction::OfEach(statistic),
        windows: Windows { first_end: Timestamp(NOW.0 + 100), step, count: 8, length: Duration::from_nanos(17_000) },
        range: TimeRange::ALL,
    };
    memory_bytes.map(|bytes| count_lines(snapshot, &request, &guard_with_memory(bytes)).unwrap())
}

mod bounded {
    use super::*;

    #[test]
    fn statistics_of_more_values_than_fit_the_memory_finish_within_their_bounds() {
        let cases = [
            (Statistic::Quantile(0.01), 0.01),
            (Statistic::Quantile(0.99), 0.01),
            (Statistic::Deviation, 1e-9),
            (Statistic::First, 0.0),
            (Statistic::Last, 0.0),
        ];
        let snapshot = many_durations();
        for (statistic, error) in cases {
            let [exact, bounded] = statistics_with_memory(&snapshot, statistic, [64 * basics::MIB, 3 * basics::MIB]);
            assert_eq!((exact.cut_short, bounded.cut_short), (None, None), "{statistic:?}");
            assert!(!exact.is_approximate);
            assert_eq!(bounded.is_approximate, matches!(statistic, Statistic::Quantile(_)), "{statistic:?}");
            assert!(bounded.work.groups_opened > exact.work.groups_opened, "the records were read again");
            let [want, found] = [&exact, &bounded].map(|result| &result.series[0].1);
            assert_eq!((found.len(), want.len()), (8, 8));
            assert!((found[0].1 / want[0].1 - 1.0).abs() < 1e-9, "a window with few values stays exact");
            for ((_, found), (_, want)) in found.iter().zip(want) {
                assert!((found / want - 1.0).abs() <= error, "{statistic:?}: {found} instead of {want}");
            }
        }
    }
}
