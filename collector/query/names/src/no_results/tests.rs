use super::*;
use proptest::prelude::*;
use query_testkit::{
    Dataset, NOW, build_guard, build_snapshot, dataset, record, record_with, standing_guard, text, unlimited_guard,
};
use testkit::{generate, naive};

fn run_query(query: &str, records: &[Record]) -> NoResultsReport {
    let filter = search_lang::parse(query, NOW).unwrap();
    nothing(&build_snapshot(records), &NoResultsRequest { filter, range: TimeRange::ALL }, &standing_guard()).unwrap()
}

fn shown(filter: &Filter) -> String {
    search_lang::render(filter, model::Signal::Logs).unwrap()
}

/// What is near, as `asked -> found: query`.
#[track_caller]
fn check_near(query: &str, records: &[Record], want: &[&str]) {
    let result = run_query(query, records);
    let near: Vec<String> =
        result.near.iter().map(|near| format!("{} -> {}: {}", near.asked, near.found, shown(&near.filter))).collect();
    assert_eq!(near, want, "{query}");
    // What is suggested is found.
    for near in &result.near {
        let request = executor::SearchRequest {
            filter: near.filter.clone(),
            range: TimeRange::ALL,
            limit: 10_000,
            before: None,
            after_sequence: None,
        };
        let alone = executor::search(&build_snapshot(records), &request, &unlimited_guard()).unwrap();
        let is_alone = run_query(query, records).conditions.len() == 1;
        assert!(alone.matched > 0 || !is_alone, "{query}: {near:?}");
    }
}

#[test]
fn near_words_are_those_with_few_other_letters_or_the_same_beginning() {
    let records = [record("payment timeout of anna"), record("payment timeout"), record("payments are late")];
    check_near("timeuot", &records, &["timeuot -> timeout: timeout"]);
    check_near("Paymnt late", &records, &["paymnt -> payments: payments late"]);
    check_near("\"payment timeuot\"", &records, &["timeuot -> timeout: \"payment timeout\""]);
    check_near("pay", &records, &["pay -> *pay*: *pay*", "pay -> payment: payment", "pay -> payments: payments"]);
    check_near("unheard", &records, &[]);
}

#[test]
fn near_values_and_names_are_those_of_the_field() {
    let records =
        [record_with(&[("user", text("Anna Lee")), ("other", text("hanna"))]), record_with(&[("user", text("bob"))])];
    check_near("user:anne", &records, &["anne -> anna: user:anna"]);
    check_near("user=\"anna lee\"", &records, &["anna lee -> Anna Lee: user=\"Anna Lee\""]);
    check_near("usr:bob", &records, &["usr -> user: user:bob"]);
    check_near("request.user=bob", &records, &["request.user -> user: user=bob"]);
    check_near("usr:*", &records, &["usr -> user: user:*"]);
    check_near("user>5", &records, &[]);
}

#[test]
fn a_part_of_a_word_and_another_name_of_a_field_are_offered_when_they_find_something() {
    let records = [record("java.lang.IllegalStateException: closed"), record("disk full")];
    check_near("exception", &records, &["exception -> *exception*: *exception*"]);
    check_near("exception disk", &records, &[]);
    check_near("msg:disk", &records, &["msg -> body: body:disk"]);
    check_near("msg:memory", &records, &[]);
    // `message` is a field itself, so it finds the record without a suggestion.
    assert_eq!(run_query("message:disk", &records).conditions[0].records, 1);
    check_near("message:disk", &records, &[]);
    check_near("message:memory", &records, &[]);
}

#[test]
fn what_was_copied_or_is_a_level_is_offered_as_such() {
    let records = [
        Record { severity: model::Severity(17), ..record("at Pool.java:55 host=10.0.0.7:8080") },
        record(r#"{"status":503}"#),
    ];
    check_near("error", &records, &["error -> level:error: level=error"]);
    check_near("Pool.java:55", &records, &["Pool.java:55 -> \"Pool.java:55\": \"Pool.java:55\""]);
    check_near(
        "host=10.0.0.7:8080",
        &records,
        &["host=10.0.0.7:8080 -> \"host=10.0.0.7:8080\": \"host=10.0.0.7:8080\""],
    );
    check_near("status:503", &records, &["status -> body.status: body.status:503"]);
}

#[test]
fn conditions_that_exclude_each_other_are_told_by_leaving_each_out() {
    let records = [record("a b"), record("b c"), record("c")];
    let result = run_query("a b c", &records);
    let told = |counted: &[CountedFilter]| -> Vec<(String, u64)> {
        counted.iter().map(|counted| (shown(&counted.filter), counted.records)).collect()
    };
    let pairs = |pairs: &[(&str, u64)]| -> Vec<(String, u64)> {
        pairs.iter().map(|(query, count)| ((*query).to_owned(), *count)).collect()
    };
    assert_eq!(told(&result.conditions), pairs(&[("a", 1), ("b", 2), ("c", 2)]));
    assert_eq!(told(&result.without), pairs(&[("b c", 1), ("a c", 0), ("a b", 1)]));
    assert!(result.near.is_empty());
}

#[test]
fn counting_stops_at_a_number_and_says_so() {
    let records: Vec<Record> = (0..3_000).map(|_| record("a")).collect();
    let result = run_query("a missing", &records);
    assert_eq!((result.conditions[0].records, result.conditions[0].is_more), (1_000, true));
    assert_eq!((result.conditions[1].records, result.conditions[1].is_more), (0, false));
}

#[test]
fn many_conditions_are_looked_at_together_from_a_number_on() {
    let query = (0..40).map(|number| format!("w{number}")).collect::<Vec<_>>().join(" ");
    let result = run_query(&query, &[record("x")]);
    assert_eq!(result.conditions.len(), NOTHING_CONDITIONS_MAX);
}

#[test]
fn what_was_not_reached_is_said_to_be_missing() {
    let records: Vec<Record> = (0..3_000).map(|_| record("a")).collect();
    let filter = search_lang::parse("a missing", NOW).unwrap();
    let request = NoResultsRequest { filter, range: TimeRange::ALL };
    // Each look at this clock takes a second; there are two.
    let result = nothing(&build_snapshot(&records), &request, &build_guard(1 << 30, 1 << 30)).unwrap();
    assert_eq!(result.cut_short, Some(CutShort::Deadline));
}

fn matching<'w>(dataset: &'w Dataset, filter: &'w Filter) -> impl Iterator<Item = &'w Record> {
    dataset.records.iter().filter(|record| naive::matches(filter, record))
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn counts_and_times_are_those_of_the_reference(
        dataset in dataset(), filters in proptest::collection::vec(generate::simple_filter(), 1..4), start in 0..24i64, length in 1..8i64,
    ) {
        let filter = Filter::And(filters);
        let range = TimeRange { start: Timestamp(start), end: Timestamp(start + length) };
        let request = NoResultsRequest { filter: filter.clone(), range };
        let result = nothing(&dataset.snapshot, &request, &standing_guard()).unwrap();
        prop_assert_eq!(result.cut_short, None);
        for counted in result.conditions.iter().chain(&result.without) {
            let want = matching(&dataset, &counted.filter).filter(|record| range.contains(record.position.time)).count();
            prop_assert_eq!((counted.records, counted.is_more), (want as u64, false));
        }
        let times = || matching(&dataset, &filter).map(|record| record.position.time);
        prop_assert_eq!(result.last_before, times().filter(|time| *time < range.start).max());
        prop_assert_eq!(result.first_after, times().filter(|time| *time >= range.end).min());
        for near in &result.near {
            prop_assert!(near.condition < result.conditions.len());
            prop_assert_eq!(result.conditions[near.condition].records, 0);
        }
    }
}
