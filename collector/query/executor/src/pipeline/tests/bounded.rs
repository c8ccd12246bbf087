//! Aggregations whose values do not fit the memory finish, are within their bounds, and say that they are approximate.

use super::{request, shown, table};
use crate::{PipelineResult, pipeline};
use basics::{KIB, MIB};
use model::{Amount, Record, Value};
use query_testkit::{NOW, TENANT, guard_with_memory, new_logs, record_with, text};
use record_store::{RecordStore, Snapshot};
use testkit::faulty_disk::Chance;

/// Enough for two workers.
const RECORDS: u64 = 34_000;

/// Records with the attributes `value` and `group`. The group 0 has one record in a hundred.
fn snapshot(value: impl Fn(u64, u64) -> Value) -> Snapshot {
    let mut chance = Chance::new(7);
    let mut records: Vec<Record> = Vec::new();
    for number in 0..RECORDS {
        let group = Value::Int((number % 100).min(1).cast_signed());
        records.push(record_with(&[("value", value(number, chance.number())), ("group", group)]));
    }
    let store = RecordStore::new(model::Signal::Logs);
    store.append(vec![new_logs(1, &records, None)]);
    store.snapshot(TENANT)
}

fn run(snapshot: &Snapshot, query: &str, memory_bytes: u64) -> PipelineResult {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    let result = pipeline(snapshot, &request(filter, pipes), &guard_with_memory(memory_bytes)).unwrap();
    assert_eq!((result.cut_short, result.matched), (None, RECORDS), "{query}");
    result
}

fn cells(result: &PipelineResult) -> Vec<Vec<String>> {
    table(result).1.iter().map(|row| row.iter().map(shown).collect()).collect()
}

fn quantity(text: &str) -> f64 {
    text.parse().unwrap_or_else(|_| Amount::parse(text.trim_matches('"')).unwrap().quantity)
}

#[track_caller]
fn check_estimates(snapshot: &Snapshot, query: &str) {
    let exact = run(snapshot, query, 64 * MIB);
    let bounded = run(snapshot, query, 900 * KIB);
    assert!(!exact.is_approximate && bounded.is_approximate);
    assert_eq!(cells(&bounded)[0], cells(&exact)[0], "a small group stays exact");
    for (found, want) in cells(&bounded)[1].iter().zip(&cells(&exact)[1]) {
        let is_near = found == want || (quantity(found) / quantity(want) - 1.0).abs() <= 0.01;
        assert!(is_near, "{found} instead of {want}");
    }
}

const QUANTILES: &str = "| stats quantile(0.01, value), p50(value), p95(value), p99(value), count() by group";

#[test]
fn quantiles_of_skewed_integers_are_within_one_percent() {
    check_estimates(&snapshot(|_, random| Value::Int((random % 1_000).pow(3).cast_signed() / 999_999)), QUANTILES);
}

#[test]
fn quantiles_of_negative_tiny_and_infinite_numbers_are_within_one_percent() {
    let value = |number: u64, random: u64| match number % 61 {
        0 => Value::Double(f64::INFINITY),
        _ => Value::Double(((random % 10_000) as f64 - 3_000.0) * 1e-15),
    };
    check_estimates(&snapshot(value), QUANTILES);
}

#[test]
fn quantiles_of_durations_are_within_one_percent() {
    check_estimates(&snapshot(|_, random| text(&format!("{}ms", random % 5_000))), QUANTILES);
}

#[test]
fn a_distinct_count_is_within_one_percent() {
    let snapshot = snapshot(|_, random| text(&format!("{:032x}", random % 40_000)));
    check_estimates(&snapshot, "| stats count_distinct(value) by group");
}

#[test]
fn frequent_values_among_too_many_rare_ones_are_counted_exactly() {
    let snapshot = snapshot(|number, random| match number % 10 {
        0 => Value::Int((random % 3).cast_signed()),
        1 => text(&format!("user {}", random % 4)),
        _ => text(&format!("{random:032x}")),
    });
    let exact = cells(&run(&snapshot, "| top 9 value", 64 * MIB));
    let frequent = run(&snapshot, "| top 7 value", MIB);
    assert_eq!((&cells(&frequent)[..], frequent.is_approximate), (&exact[..7], false));
    // Any of the rare values could be the eighth.
    let with_rare = run(&snapshot, "| top 9 value", MIB);
    assert!(with_rare.is_approximate);
    assert!(cells(&with_rare).iter().map(|row| &row[1]).eq(exact.iter().map(|row| &row[1])));
}
