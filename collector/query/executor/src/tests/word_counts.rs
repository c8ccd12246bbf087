//! Counts of words and phrases over several parts and workers, against the naive reference. The vocabulary is small, so
//! that the same word stands in shapes, in variables, in attributes and behind escapes.

use crate::{Cell, PipelineRequest, PipelineRows, pipeline};
use basics::Timestamp;
use model::{Record, Stream, Value};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use query_testkit::{NOW, TENANT, new_logs, range, record, store_with_parts, text, unlimited_guard};
use std::sync::Arc;

const WORDS: &[&str] =
    &["disk", "Full", "error", "cafe", "7", "x7error", "검색", "3f2504e0-cafe-11d3-9a0c-0305e82c3301"];
const BETWEEN: &[&str] = &[" ", " ", " ", "-", "", "\\n", "\\\\t", "\u{1b}[31m", "\u{1b}[m "];
const TERMS: &[&str] =
    &["disk", "full", "error", "cafe", "검색", "\"disk full\"", "\"7 cafe\"", "disk-7", "*erro*", "'Full'", "/sk.f/"];
const SERVICES: [&str; 3] = ["shop", "cart", "pay"];

/// A record, and whether it is deleted.
fn stored_record() -> impl Strategy<Value = (Record, bool)> {
    let attribute = proptest::option::weighted(0.1, select(WORDS));
    let pieces = vec((select(WORDS), select(BETWEEN)), 1..5);
    (pieces, attribute, select(&SERVICES[..]), 1..24i64, proptest::bool::weighted(0.1)).prop_map(
        |(pieces, attribute, service, time, is_deleted)| {
            let mut record =
                record(&pieces.into_iter().flat_map(|(word, between)| [word, between]).collect::<String>());
            record.attributes.extend(attribute.map(|word| ("note".into(), text(word))));
            let resource = vec![("service.name".into(), text(service))];
            record.stream = Arc::new(Stream { resource, ..Stream::default() });
            record.position.time = Timestamp(time);
            record.observed = Timestamp(time);
            (record, is_deleted)
        },
    )
}

fn query() -> impl Strategy<Value = String> {
    let joint = select(&["", "", "OR", "NOT"][..]);
    let service = select(&["", "service=shop", "service in (cart, pay)"][..]);
    (service, select(TERMS), proptest::option::of((joint, select(TERMS)))).prop_map(|(service, term, second)| {
        let (joint, second) = second.unwrap_or_default();
        format!("{service} ({term} {joint} {second}) | stats count() as n")
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(128))]

    #[test]
    fn words_are_counted_like_the_reference(
        requests in vec(vec(stored_record(), 1..40), 1..4), queries in vec((query(), range()), 16),
    ) {
        let store = store_with_parts();
        let mut kept = Vec::new();
        for (position, request) in (1u64..).zip(requests) {
            let (records, are_deleted): (Vec<Record>, Vec<bool>) = request.into_iter().unzip();
            store.append(vec![new_logs(position, &records, None)]);
            prop_assert!(store.freeze());
            store.seal().unwrap();
            for ((ordinal, record), is_deleted) in (0..).zip(records).zip(are_deleted) {
                let time = record.position.time;
                if is_deleted { prop_assert_eq!(store.hide(TENANT, vec![position << 20 | ordinal], (time, time), NOW).unwrap(), 1); } else { kept.push(record); }
            }
        }
        for (compiled, range) in queries {
            let (filter, pipes) = search_lang::parse_pipeline(&compiled, NOW).unwrap();
            let matches = |record: &&Record| range.contains(record.position.time) && testkit::naive::matches(&filter, record);
            let want = i64::try_from(kept.iter().filter(matches).count()).unwrap();
            let request = PipelineRequest { filter, pipes, range, rows_max: 1, now: NOW };
            let result = pipeline(&store.snapshot(TENANT), &request, &unlimited_guard()).unwrap();
            let PipelineRows::Table { rows, .. } = result.rows else { panic!("a count is a table") };
            prop_assert!(matches!(rows[0][0], Cell::Value(Value::Int(count)) if count == want), "{}: {:?}, not {}", compiled, rows, want);
        }
    }
}
