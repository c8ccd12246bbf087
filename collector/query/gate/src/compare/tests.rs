use super::*;
use basics::Timestamp;
use executor::scanning::scrambled;
use executor::{MatchingRequest, matching};
use model::{Present, Severity, SpanKind, TraceId, Value};
use proptest::prelude::*;
use query_testkit::{NOW, TENANT, build_guard, build_snapshot, record_with, standing_guard, text};
use record_store::{NewRecords, RecordStore};
use std::time::Duration;
use testkit::spans::{failed, span, to_span_batch, with, with_kind};

const MILLISECOND: i64 = 1_000_000;

fn parse_filter(snapshot: &Snapshot, query: &str) -> Filter {
    search_lang::parse(query, Present { signal: snapshot.signal(), ..Present::from(NOW) }).unwrap()
}

fn request(snapshot: &Snapshot, among: &str, selected: &str) -> CompareRequest {
    let among = RecordSet { filter: parse_filter(snapshot, among), range: TimeRange::ALL };
    CompareRequest::from_selection(&among, parse_filter(snapshot, selected))
}

fn run_query(snapshot: &Snapshot, among: &str, selected: &str) -> CompareResult {
    let result = compare(snapshot, &request(snapshot, among, selected), &standing_guard()).unwrap();
    assert_eq!(result.cut_short, None);
    result
}

fn lines(differences: &[Difference]) -> Vec<String> {
    differences
        .iter()
        .map(|difference| {
            let reason = difference.explained_by.map_or(String::new(), |reason| format!(" ({reason:?})"));
            format!("{} {}/{}{reason}", difference.query, difference.counts.selected, difference.counts.others)
        })
        .collect()
}

/// A number below `count` that is unrelated to those of other salts.
fn chance(number: i64, salt: u64, count: u64) -> i64 {
    (scrambled(number.cast_unsigned() * 64 + salt + 1) % count).cast_signed()
}

/// Log records; the first `selected` have `in=yes`.
fn records(selected: i64, all: i64, attributes: impl Fn(i64, bool) -> Vec<(&'static str, Value)>) -> Vec<Record> {
    (0..all)
        .map(|number| {
            let mut attributes = attributes(number, number < selected);
            attributes.push(("in", text(if number < selected { "yes" } else { "no" })));
            let mut record = record_with(&attributes);
            record.position.time.0 += number;
            record
        })
        .collect()
}

#[track_caller]
fn check(records: &[Record], want: &[&str]) -> Comparison {
    let result = run_query(&build_snapshot(records), "", "in=yes");
    assert_eq!(lines(&result.records.differences), want);
    result.records
}

#[test]
fn values_are_ranked_and_ids_and_the_condition_itself_are_left_out() {
    let all = records(100, 1_000, |number, is_in| {
        vec![
            (
                "tenant",
                text(if is_in || number < 110 {
                    "coral"
                } else {
                    ["a", "b", "c"][usize::try_from(number % 3).unwrap()]
                }),
            ),
            ("zone", text(if is_in || number % 2 == 0 { "east" } else { "west" })),
            ("method", text(if number % 4 == 0 { "PUT" } else { "GET" })),
            ("request.id", Value::Int(number)),
            ("session", text(&format!("s{number}"))),
        ]
    });
    let found = check(&all, &["tenant=coral 100/10", "zone=east 100/450"]);
    assert_eq!(lines(&found.alike), ["level=info 100/900", "method=GET 75/675"]);
    assert_eq!(found.unique, ["request.id", "session"]);
    let sides = Sides { selected: &all[..100], others: &all[100..] };
    let divided_by = search_lang::parse("in=yes", NOW).unwrap();
    assert_eq!(compare_records(sides, &divided_by, &standing_guard()).unwrap(), found);
}

#[test]
fn numbers_are_divided_at_a_round_bound_and_codes_are_not() {
    let all = records(50, 500, |number, is_in| {
        vec![
            ("rows", Value::Int(if is_in { 12_345 + number } else { number * 3 })),
            ("free", Value::Double(if is_in { 0.013 } else { 0.25 } + number as f64 / 1e4)),
            ("code", Value::Int(if is_in { 429 } else { 200 })),
        ]
    });
    check(&all, &["code=429 50/0", "free<0.2 50/0", "rows>=10000 50/0"]);
}

#[test]
fn a_missing_field_a_missing_value_and_two_values_set_a_selection_apart() {
    let lacking = |number: i64, is_in: bool| if is_in { vec![] } else { vec![("user", Value::Int(number % 50))] };
    check(&records(40, 400, lacking), &["NOT user:* 40/0"]);
    let hosts = |number: i64, is_in: bool| {
        vec![("host", text(&if is_in || number % 2 == 0 { format!("h{}", number % 41) } else { "spare".into() }))]
    };
    check(&records(82, 482, hosts), &["host=spare 0/200"]);
    let two = |number: i64, is_in: bool| vec![("shard", text(&format!("s{}", number % if is_in { 2 } else { 20 })))];
    check(&records(60, 460, two), &["shard=s0 30/20", "shard=s1 30/20"]);
}

#[test]
fn chance_is_not_reported() {
    const KEYS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];
    for (round, selected) in (0..).zip([3, 5, 8, 13, 30, 100, 200].repeat(4)) {
        let all = records(selected, 400, |number, _| {
            let value = |salt: u64| Value::Int(chance(number + round * 400, salt, 2 << salt));
            (0..).zip(KEYS).map(|(salt, key)| (key, value(salt))).collect()
        });
        assert_eq!(check(&all, &[]).is_too_few, selected == 3);
    }
}

#[test]
fn many_records_of_few_traces_are_little_evidence() {
    let mut all =
        records(120, 1_200, |number, _| vec![("client", Value::Int(i64::from(number < 120 || number % 2 == 0)))]);
    check(&all, &["client=1 120/540"]);
    for (number, record) in (0u8..).zip(&mut all[..120]) {
        record.trace_id = TraceId::new([number % 6 + 1; 16]);
    }
    assert!(!check(&all, &[]).is_too_few);
    for record in &mut all[..120] {
        record.trace_id = TraceId::new([1; 16]);
    }
    let found = check(&all, &[]);
    assert_eq!((found.is_too_few, found.independent.selected), (true, 1));
    assert_eq!(lines(&found.untested), ["client=1 120/540", "level=info 120/1080"]);
}

#[test]
fn a_message_is_compared_by_its_pattern_unless_words_select() {
    let mut all = records(30, 300, |_, is_in| vec![("note", text(if is_in { "Pool is empty" } else { "fine" }))]);
    for (number, record) in all.iter_mut().enumerate() {
        record.body = text(&if number < 30 { format!("pool {number} is empty") } else { format!("took {number} ms") });
        record.severity = Severity(if number < 30 { 17 } else { 9 });
    }
    let snapshot = build_snapshot(&all);
    let first = run_query(&snapshot, "", "level:error").records.differences.remove(0);
    assert_eq!((first.relation, &*first.value), (Relation::Pattern, "pool <_> is empty"));
    assert_eq!(count(&snapshot, &first.query), 30);
    assert_eq!(lines(&run_query(&snapshot, "", "pool").records.differences), ["in=yes 30/0", "level=error 30/0"]);
}

#[test]
fn one_record_in_a_hundred_sets_a_selection_apart_by_its_level_but_not_by_its_user() {
    let is_rare = |number: i64| number < 3_000 && number % 100 == 0;
    let mut all = records(3_000, 7_000, |number, _| vec![("user", text(if is_rare(number) { "new" } else { "old" }))]);
    for record in all[..3_000].iter_mut().step_by(100) {
        record.severity = Severity(17);
    }
    check(&all, &["level=error 30/0"]);
}

#[test]
fn a_large_side_is_counted_exactly_and_sampled_evenly_over_time() {
    let all = records(20, 20_020, |number, is_in| vec![("early", Value::Bool(!is_in && number < 12_020))]);
    let result = run_query(&build_snapshot(&all), "", "in=yes");
    assert_eq!((result.matched.others, result.records.compared.others), (20_000, COMPARED_RECORDS as u64));
    let late = result.records.differences[0].counts.others as f64 / COMPARED_RECORDS as f64;
    assert!((0.38..0.42).contains(&late), "{late}");
}

#[test]
fn a_comparison_without_time_or_memory_says_so() {
    let snapshot = build_snapshot(&records(100, 2_000, |number, _| vec![("session", text(&format!("s{number}")))]));
    let run_query = |guard| compare(&snapshot, &request(&snapshot, "", "in=yes"), &guard).unwrap().cut_short;
    assert_eq!(run_query(build_guard(1, 1 << 40)), Some(CutShort::Deadline));
    assert_eq!(run_query(build_guard(1 << 30, 400_000)), Some(CutShort::Memory));
}

fn count(snapshot: &Snapshot, query: &str) -> u64 {
    let request = MatchingRequest { filter: parse_filter(snapshot, query), range: TimeRange::ALL, records_max: None };
    matching(snapshot, &request, &standing_guard()).unwrap().matched
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn each_count_is_what_its_query_finds(
        key in r#"(level|time|body\.x|NOT|[a-z."\\ :*|()한-]{1,6})"#,
        value in r#"(OR|007|1e3|true|[a-zA-Z0-9."'\\ :*|()/\n한-]{0,6})"#,
        form in 0..3,
    ) {
        let mut all = records(40, 200, |number, _| vec![("n", Value::Int(chance(number, 1, 3)))]);
        for (number, record) in (0..).zip(&mut all) {
            let is_marked = number < 35 || number % 20 == 0;
            let value = match form {
                0 => Some(text(if is_marked { &value } else { "another" })),
                1 => (!is_marked).then(|| text(&value)),
                _ => Some(Value::Double(if is_marked { -1.5e-3 } else { 7.0 } * (number % 13 + 1) as f64)),
            };
            record.attributes.extend(value.map(|value| (key.as_str().into(), value)));
        }
        prop_assume!(key != "n" && key != "in");
        let snapshot = build_snapshot(&all);
        let found = run_query(&snapshot, "", "in=yes").records;
        prop_assert_eq!(found.differences.len(), 1);
        prop_assert_eq!(found.differences[0].counts, Sides { selected: 35, others: 8 });
        for difference in found.differences.iter().chain(&found.alike) {
            let of = |side: &str| count(&snapshot, &format!("in={side} {}", difference.query));
            prop_assert_eq!(Sides { selected: of("yes"), others: of("no") }, difference.counts, "{}", difference.query);
            prop_assert_eq!(count(&snapshot, &difference.opposite_query), 200 - of("yes") - of("no"));
        }
    }
}

/// A gateway lists orders in 20 ms, but in 3 s for one tenant in 30, whose queries go to another database. Reports always
/// take 5 s, and one in five fails.
fn shop() -> Snapshot {
    let mut all = Vec::new();
    for number in 0..900i64 {
        let at = NOW.0 + number * 1_000 * MILLISECOND;
        let is_coral = number % 30 == 0;
        let mut trace = if number % 3 == 1 {
            let report = with(span("reports", "export", (1, 1, 0), at, 5_000 * MILLISECOND), "format", "pdf");
            vec![if number % 5 == 0 { with(failed(report), "error.type", "timeout") } else { report }]
        } else {
            let took = if is_coral { 3_000 } else { 15 + chance(number, 2, 10) } * MILLISECOND;
            let tenant = if is_coral { "coral" } else { ["a", "b"][usize::from(number % 2 == 0)] };
            let select = with_kind(SpanKind::Client, span("gateway", "SELECT", (1, 2, 1), at + 1, took));
            let select = with(select, "db.system.name", "postgresql");
            vec![
                with(span("gateway", "GET /orders", (1, 1, 0), at, took + MILLISECOND), "tenant.id", tenant),
                with(select, "db.shard", if is_coral { "old" } else { "new" }),
            ]
        };
        for span in &mut trace {
            span.trace_id = TraceId::new(i128::from(number + 1).to_be_bytes());
        }
        all.extend(trace);
    }
    let store = RecordStore::new(Signal::Spans);
    let batch = to_span_batch(&all);
    let received = Timestamp(0);
    store.append(vec![NewRecords { tenant: TENANT, position: 1, received, batch, ordinals: None, reservation: None }]);
    store.snapshot(TENANT)
}

#[test]
fn slow_means_slower_than_the_same_operation() {
    let all = DurationsRequest { filter: Filter::All, range: TimeRange::ALL };
    let found = slow_operations(&shop(), &all, &standing_guard()).unwrap().found;
    let found: Vec<_> = found
        .iter()
        .map(|operation| (&*operation.name, operation.slow_from_nanos / MILLISECOND, operation.slow, operation.spans))
        .collect();
    assert_eq!(found, [("GET /orders", 3_000, 30, 600), ("SELECT", 3_000, 30, 600)]);
}

#[test]
fn spans_are_counted_by_time_and_duration() {
    let reports = DurationsRequest { filter: parse_filter(&shop(), "service=reports"), range: TimeRange::ALL };
    let found = durations(&shop(), &reports, Duration::from_secs(300), &standing_guard()).unwrap().found;
    let cells = found.iter().flat_map(|(start, counts)| {
        let filled = counts.iter().enumerate().filter(|(_, count)| **count > 0);
        filled.map(move |(class, count)| ((start - NOW.0) / MILLISECOND, duration_bound(class).unwrap(), *count))
    });
    assert_eq!(cells.collect::<Vec<_>>(), [0, 300_000, 600_000].map(|start| (start, 5_000 * MILLISECOND, 100)));
}

#[test]
fn the_traces_of_a_selection_show_their_other_spans_and_where_the_time_goes() {
    let result = run_query(&shop(), r#"name="GET /orders""#, "duration>=1s");
    assert_eq!(lines(&result.records.differences), ["tenant.id=coral 30/0"]);
    assert_eq!(result.main_operation, None);
    let traces = result.traces.unwrap();
    assert_eq!(lines(&traces.elsewhere.differences), ["db.shard=old 30/0"]);
    assert_eq!(traces.median_nanos.selected, Some(3_001 * MILLISECOND));
    let steps: Vec<_> = traces.steps.iter().map(|step| (&*step.name, step.own_nanos.selected.unwrap())).collect();
    assert_eq!(steps, [("gateway", MILLISECOND), ("postgresql", 3_000 * MILLISECOND)]);
    assert!(traces.steps[1].own_nanos.others.unwrap() < 25 * MILLISECOND);
}

#[test]
fn what_only_comes_with_an_operation_or_a_failure_is_marked() {
    let result = run_query(&shop(), "kind=server", "status:error");
    let want = [
        "name=export 60/240",
        "service=reports 60/240",
        "error.type=timeout 60/0 (Failure)",
        "duration>=5s 60/240 (Failure)",
        "format=pdf 60/240 (Operation)",
    ];
    let found = lines(&result.records.differences);
    assert_eq!(found[..5], want);
    assert!(found[5..].iter().all(|line| line.ends_with("(Operation)")), "{found:?}");
    let main = result.main_operation.unwrap();
    assert_eq!((&*main.service, main.name.as_deref()), ("reports", Some("export")));
}

#[test]
fn a_comparison_says_when_there_are_more_fields_than_it_holds() {
    let with_keys = |count: usize| {
        let mut all = records(50, 100, |_, _| Vec::new());
        for number in 0..count {
            all[number % 100].attributes.push((format!("key{number}").into(), text("x")));
        }
        run_query(&build_snapshot(&all), "", "in=yes").records.has_more_fields
    };
    assert_eq!((with_keys(1_900), with_keys(2_100)), (false, true));
}

#[test]
fn a_captured_header_is_compared_by_its_value() {
    let all = records(100, 1_000, |number, is_in| {
        let tenant = if is_in { "coral".to_owned() } else { format!("t{}", chance(number, 1, 5)) };
        vec![("http.request.header.x-tenant-id", Value::Array(vec![text(&tenant)]))]
    });
    check(&all, &["http.request.header.x-tenant-id=coral 100/0"]);
    let found = run_query(&build_snapshot(&all), "", "http.request.header.x-tenant-id=coral");
    assert_eq!(found.records.differences[0].counts.selected, 100);
}
