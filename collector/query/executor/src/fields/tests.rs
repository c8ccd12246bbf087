use super::*;
use crate::pipeline::tests::{matching, value};
use proptest::prelude::*;
use query_testkit::{build_guard, build_snapshot, dataset, range, record, record_with, text, unlimited_guard};
use std::collections::BTreeMap;
use testkit::{generate, naive};

/// Counts of a field over records, by kind.
fn kinds(records: &[Record], field: &Field) -> BTreeMap<u8, u64> {
    let mut kinds = BTreeMap::new();
    for found in records.iter().filter_map(|record| value(record, field)) {
        *kinds.entry(found.kind() as u8).or_default() += 1;
    }
    kinds
}

/// The number of records in which the field is a list of two or more objects, and of nothing else.
fn count_lists_of_objects(records: &[Record], field: &Field) -> u64 {
    let mut count = 0;
    for record in records {
        if let Some(Value::Array(values)) = value(record, field)
            && values.len() > 1
            && values.iter().all(|value| value.kind() == ValueKind::Map)
        {
            count += 1;
        }
    }
    count
}

/// Tells whether the body has more values at a parent of the path than a table shows.
fn repeats_a_key_above(record: &Record, path: &str) -> bool {
    path.match_indices('.').any(|(end, _)| {
        let parent = &path[..end];
        let shown_count = match naive::shown_body_value(&record.body, parent) {
            Some(Value::Array(values)) => values.len(),
            _ => 1,
        };
        naive::body_values(&record.body, parent).len() > shown_count
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn fields_are_those_of_the_newest_records_that_match(
        dataset in dataset(), filter in generate::filter(), range in range(), records_max in 1..40usize, slice_records in 1..12usize,
    ) {
        let request = FieldsRequest { filter: filter.clone(), range, records_max };
        let result = fields(&dataset.snapshot, &request, &unlimited_guard().in_slices_of(slice_records)).unwrap();
        let mut all = matching(&dataset, &filter);
        all.retain(|record| range.contains(record.position.time));
        let sample = &all[..all.len().min(records_max)];
        prop_assert_eq!(result.records, sample.len() as u64);
        prop_assert!(result.is_sample || all.len() <= records_max);
        prop_assert_eq!(result.cut_short, None);
        for facts in &result.fields {
            let mut want = kinds(sample, &facts.field);
            let mut got: BTreeMap<u8, u64> = facts.kinds.iter().map(|(kind, count)| (*kind as u8, *count)).collect();
            prop_assert_eq!(facts.records, got.values().sum::<u64>());
            // FIXME: The paths below the second value of a repeated key are not counted; see docs/known-issues.md.
            if let Field::BodyPath(path) = &facts.field
                && sample.iter().any(|record| repeats_a_key_above(record, path.as_str()))
            {
                prop_assert!(facts.records <= want.values().sum::<u64>(), "{:?}", &facts.field);
                continue;
            }
            let is_path = match &facts.field {
                Field::Attribute(key) => !generate::KEYS.contains(&&**key),
                field => matches!(field, Field::BodyPath(_)),
            };
            if is_path {
                // What is an object in another record is listed by what is in it.
                got.remove(&(ValueKind::Map as u8));
                want.remove(&(ValueKind::Map as u8));
                // So are several objects at one path. The reference shows them as a list, like a real list of objects.
                let got_lists = got.remove(&(ValueKind::Array as u8)).unwrap_or(0);
                let want_lists = want.remove(&(ValueKind::Array as u8)).unwrap_or(0);
                let fewest_lists = want_lists - count_lists_of_objects(sample, &facts.field);
                prop_assert!((fewest_lists..=want_lists).contains(&got_lists), "{:?}", &facts.field);
            }
            prop_assert_eq!(got, want, "{:?}", &facts.field);
        }
        let listed = |field: Field| result.fields.iter().any(|facts| facts.field == field);
        for record in sample {
            for (key, _) in record.attributes.iter().chain(&record.stream.resource).chain(&record.stream.scope) {
                prop_assert!(listed(Field::Attribute(key.clone())), "{key}");
            }
            for field in own_fields(Signal::Logs) {
                prop_assert_eq!(value(record, field).is_some() && !listed(field.clone()), false, "{:?}", field);
            }
        }
        prop_assert!(result.fields.windows(2).all(|pair| pair[0].records >= pair[1].records));
    }
}

fn shown(result: &FieldsResult) -> Vec<String> {
    let kinds =
        |facts: &FieldFacts| facts.kinds.iter().map(|(kind, count)| format!(" {kind:?}:{count}")).collect::<String>();
    result
        .fields
        .iter()
        .map(|facts| format!("{} {}{}", facts.field.column_name(), facts.records, kinds(facts)))
        .collect()
}

#[test]
fn structured_bodies_have_their_fields_listed_by_the_names_that_find_them() {
    let records = [
        record(r#"{"user":{"id":7},"ok":true}"#),
        record("level=info took=5"),
        record("plain"),
        record_with(&[("k", text("x")), ("k", Value::Int(1))]),
    ];
    let request = FieldsRequest { filter: Filter::All, range: TimeRange::ALL, records_max: 100 };
    let result = fields(&build_snapshot(&records), &request, &unlimited_guard()).unwrap();
    assert_eq!(
        shown(&result),
        [
            "level 4 Str:4",
            "body 3 Str:3",
            "body.level 1 Str:1",
            "body.ok 1 Bool:1",
            "body.took 1 Str:1",
            "body.user.id 1 Int:1",
            "k 1 Str:1",
        ]
    );
    assert_eq!((result.records, result.is_sample), (4, false));
}

#[test]
fn without_time_or_memory_the_result_says_so() {
    let records: Vec<Record> = (0..3_000).map(|number| record_with(&[(&format!("key{number}"), text("x"))])).collect();
    let request = FieldsRequest { filter: Filter::All, range: TimeRange::ALL, records_max: 10_000 };
    let snapshot = build_snapshot(&records);
    let result = fields(&snapshot, &request, &build_guard(2, 1 << 30)).unwrap();
    assert_eq!((result.cut_short, result.is_sample), (Some(CutShort::Deadline), true));
    let result = fields(&snapshot, &request, &build_guard(1 << 30, 400_000)).unwrap();
    assert_eq!(result.cut_short, Some(CutShort::Memory), "{} fields", result.fields.len());
}
