//! Parts whose JSON and logfmt lines are in columns return the same lines and results as the naive reference.

use super::fixture::{check, expected_records, search_request};
use crate::{SearchRequest, search};
use basics::{MIB, Timestamp};
use filter::CutShort;
use model::{BodyPath, Field, Filter, Record, RecordField, Signal, TextTarget, Value};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use query_testkit::{
    Dataset, NOW, TENANT, build_guard, build_sealed_snapshot, exact, new_logs, record, store_with_parts, text,
    unlimited_guard,
};
use record_store::{PartSettings, RecordStore, Snapshot};
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::generate;

const KEYS: &[&str] =
    &["a", "b", "a.b", "a_b", "A", "{a}", "msg", "message", "log", "fields", "level", "trace_id", "code"];
/// JSON values. The time and the id are those of some records.
const VALUES: &[&str] = &[
    "5",
    "500",
    "-0",
    "5.0",
    "1.50",
    "0.30000000000000004",
    "0.10000000000000001",
    "1e3",
    "true",
    "null",
    "[5,{\"b\":\"x\"}]",
    "{}",
    "\"\"",
    "\"5\"",
    "\"u7\"",
    "\"\\u00757\"",
    "\"a\\nu7\"",
    "\"took 5ms\"",
    "\"b=u7\"",
    "\"{0}\"",
    "\"x\\n\"",
    "\"2s\"",
    "\"1970-01-01T00:00:00.000000004Z\"",
    "\"0202020202020202\"",
    "\"01010101010101010101010101010101\"",
];

/// Lines with few keys and values, so that they have columns, and queries find them.
fn line() -> impl Strategy<Value = String> {
    let object = |pairs: Vec<(&str, String)>| {
        let members: Vec<String> = pairs.iter().map(|(key, value)| format!("\"{key}\":{value}")).collect();
        format!("{{{}}}", members.join(","))
    };
    let pairs = || vec((select(KEYS), select(VALUES).prop_map(str::to_owned)), 1..5);
    let value = prop_oneof![4 => select(VALUES).prop_map(str::to_owned), 1 => pairs().prop_map(object)];
    prop_oneof![
        2 => vec((select(KEYS), value), 1..6).prop_map(object),
        1 => pairs().prop_map(|pairs| pairs.iter().map(|(key, value)| format!("{key}={value} ")).collect()),
    ]
}

/// Parts that each draw their lines from a few of their own, and are perhaps merged: repacked, or spliced.
/// The last lines may stay in the head.
pub(crate) fn shredded_dataset() -> impl Strategy<Value = Dataset> {
    let body = prop_oneof![2 => line().prop_map(|line| text(&line)), 1 => generate::body()];
    let request = (vec(body, 1..6), vec((generate::log_record(), any::<Index>()), 1..14));
    (vec(request, 1..4), any::<[bool; 3]>()).prop_map(|(requests, [is_merged, is_in_order, has_head])| {
        let store = store_with_parts();
        let mut records = Vec::new();
        let count = if is_merged { 8 } else { requests.len() };
        for (position, (bodies, sent)) in (1..).zip(requests.iter().cycle().take(count)) {
            let first = records.len();
            for (sequence, (record, body)) in (position << 20..).zip(sent) {
                let time =
                    Timestamp(record.position.time.0 + if is_in_order { u64::cast_signed(position) * 30 } else { 1 });
                let position = model::RecordPosition { time, sequence, ..record.position };
                records.push(Record { position, observed: time, body: body.get(bodies).clone(), ..record.clone() });
            }
            store.append(vec![new_logs(position, &records[first..], None)]);
            if has_head && !is_merged && position == count as u64 {
                break;
            }
            assert!(store.freeze());
            store.seal().unwrap();
        }
        store.parts().merge(NOW, &|| false).unwrap();
        Dataset { snapshot: store.snapshot(TENANT), records }
    })
}

/// Any operator on a field of the body, on the message, or on the whole line.
fn body_filter() -> impl Strategy<Value = Filter> {
    let path = prop_oneof![select(KEYS), select(&["a.b.b", "a.a", "b.a", "a.0", "a.1.b", "x", "a.b.c", "$y"][..])];
    let path = path.prop_map(|path| Field::BodyPath(BodyPath::new(path).unwrap()));
    let field = prop_oneof![4 => path, 1 => Just(Field::Record(RecordField::Message)), 2 => Just(Field::Body)];
    let known = (select(VALUES), any::<bool>()).prop_map(|(value, is_whole)| {
        let text: Box<str> = model::json::unescaped(value.trim_matches('"')).into();
        if is_whole || text.is_empty() {
            Filter::Equals { field: Field::Body, value: text }
        } else {
            Filter::Text {
                target: TextTarget::Anywhere,
                term: model::Term { text, is_open_start: false, is_open_end: false },
            }
        }
    });
    (prop_oneof![generate::simple_filter(), known], field).prop_map(|(mut filter, new)| {
        match &mut filter {
            Filter::Text { target, .. }
            | Filter::Exact { target, .. }
            | Filter::Wildcard { target, .. }
            | Filter::Regex { target, .. } => *target = TextTarget::Field(new),
            Filter::Equals { field, .. }
            | Filter::OneOf { field, .. }
            | Filter::InIpRange { field, .. }
            | Filter::Compare { field, .. }
            | Filter::Range { field, .. }
            | Filter::Exists(field) => *field = new,
            Filter::All | Filter::And(_) | Filter::Or(_) | Filter::Not(_) => return Filter::Exists(new),
        }
        filter
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn random_filters_on_random_lines_equal_the_reference(
        dataset in shredded_dataset(), filters in vec(prop_oneof![4 => body_filter(), 1 => generate::simple_filter()], 48),
    ) {
        for request in [Filter::All].into_iter().chain(filters).map(search_request) {
            let result = search(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
            prop_assert_eq!(result.cut_short, None);
            prop_assert_eq!(exact(&result.records), exact(&expected_records(&dataset, &request)), "{:?}", request.filter);
        }
    }
}

#[test]
fn a_value_is_found_however_its_line_escapes_it() {
    for line in [r#"{"user":"u7"}"#, r#"{"user":"\u00757"}"#, r#"{"\u0075ser":"u7"}"#, r#"user="u\x37""#] {
        check("body.user=\"u7\"", &[record(line), record(line), record("user=x"), record("user=x")], &[0, 1]);
    }
}

#[test]
fn a_logfmt_value_is_found_as_its_writer_meant_it() {
    for (written, meant) in [
        (r"caf\u00e9", "café"),
        (r"caf\xc3\xa9 \303\251", "café é"),
        (r"\ud83d\ude00 \U0001f600 \u{1F600}", "😀 😀 😀"),
        (r"\a\b\f\t\v\0", "\x07\x08\x0c\t\x0b\0"),
        (r"\x1b[0m \e[0m \033[0m", "\x1b[0m \x1b[0m \x1b[0m"),
        (r#"\"a\" \'b\' \/ \#{c} \\u00e9"#, r#""a" 'b' / #{c} \u00e9"#),
        (r"no\xff\tUTF-8 \ud83d", "no\\xff\tUTF-8 \u{fffd}"),
        (r"C:\Users\bob\new\x64", r"C:\Users\bob\new\x64"),
        (r#"open \"\\host\share\table\""#, r#"open "\\host\share\table""#),
        (r"\d+ \u12 \u00e9", r"\d+ \u12 é"),
    ] {
        let line = format!("msg=\"{written}\" n=1");
        let records = [record(&line), record(&line), record("msg=x"), record("msg=x")];
        let quoted = meant.replace('\\', r"\\").replace('"', "\\\"");
        for field in ["body.msg", "message"] {
            check(&format!("{field}=\"{quoted}\""), &records, &[0, 1]);
        }
    }
}

#[test]
fn each_value_of_a_repeated_key_is_found() {
    let map = |key: &str, value: Value| Value::Map(vec![(key.into(), value)]);
    let mut records = Vec::from(
        [
            r#"{"ctx":{"user":"a","user":"b"}}"#,
            r#"{"ctx":{"user":"a"},"ctx":{"user":"b"}}"#,
            r#"{"ctx":5,"ctx":[{"user":"a"}],"\u0063tx":{"user":"b"}}"#,
            r#"{"ctx":[{"user":"a","user":"b"}]}"#,
            r#"{"ctx.user":"a","n":1,"ctx.user":"b"}"#,
            r#"ctx.user=a n=1 ctx.user="b""#,
            r#"{"ctx":{"user":"a"},"n":1}"#,
            "ctx.user=a n=1",
        ]
        .map(record),
    );
    let twice = vec![("ctx".into(), map("user", text("a"))), ("ctx".into(), map("user", text("b")))];
    records.push(Record { body: Value::Map(twice.clone()), ..record("") });
    records.push(Record { attributes: twice, ..record("") });
    check("body.ctx.user=b", &records, &[0, 1, 2, 3, 4, 5, 8]);
    check("body.ctx.user=a NOT body.ctx.user:b", &records, &[6, 7]);
    check("ctx.user=a ctx.user=b", &records, &[9]);
}

#[test]
fn conditions_on_fields_and_messages_read_no_lines() {
    let line = |number: u32| match number % 4 {
        0 => text(&format!(r#"{{"msg":"done","user":{{"id":"u{number}"}},"took":{number},"tags":["a"]}}"#)),
        1 => text(&format!("msg=done took={number}")),
        2 => Value::Map(vec![("msg".into(), text("done")), ("took".into(), Value::Double(0.5))]),
        _ => text(&format!(r#"{{"msg":"done","key{number}":1}}"#)),
    };
    let snapshot =
        build_sealed_snapshot(&Vec::from_iter((0..40).map(|number| Record { body: line(number), ..record("") })));
    let cases = [
        ("body.user.id=\"u8\"", 1),
        ("body.took<2", 12),
        ("body.tags:a", 10),
        ("body.key7=1", 1),
        ("message:done", 40),
    ];
    for (query, want) in cases {
        let result = search(&snapshot, &request_for(query), &unlimited_guard()).unwrap();
        assert_eq!((result.matched, result.work.groups_with_texts), (want, 0), "{query}");
    }
}

/// A store with one part of these lines.
fn snapshot_with_part(lines: impl Iterator<Item = String>, settings: PartSettings) -> Snapshot {
    let records: Vec<Record> = lines.map(|line| record(&line)).collect();
    let disk = Arc::new(FaultyDisk::new(1));
    let store = RecordStore::open_with(Signal::Logs, disk, "/logs".as_ref(), settings).unwrap();
    store.append(vec![new_logs(1, &records, None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    store.snapshot(TENANT)
}

fn request_for(query: &str) -> SearchRequest {
    search_request(search_lang::parse(query, NOW).unwrap())
}

#[test]
fn lines_whose_keys_all_differ_come_back() {
    let line = |number| format!(r#"{{"n":{number},"key{number}":"{}"}}"#, "x".repeat(1_000));
    let snapshot = snapshot_with_part((0..1_500).map(line), PartSettings::SEALED);
    for query in ["body.n=1234", "body.key1234:x*", "key1234"] {
        let found = search(&snapshot, &request_for(query), &unlimited_guard()).unwrap().records;
        assert_eq!(Vec::from_iter(found.into_iter().map(|record| record.body)), [text(&line(1234))], "{query}");
    }
}

#[test]
fn a_search_for_many_paths_in_skeletons_ends_at_its_deadline() {
    // The paths may lead into the list, so the index cannot rule them out.
    let line = |number| format!(r#"{{"level":"info","a":[],"key{number}{}":1}}"#, "x".repeat(1_000));
    let snapshot = snapshot_with_part((0..100).map(line), PartSettings::SEALED);
    let query = Vec::from_iter((0..100).map(|number| format!("body.a.other{number}>1"))).join(" OR ");
    let result = search(&snapshot, &request_for(&query), &build_guard(20, 1 << 30)).unwrap();
    assert_eq!(result.cut_short, Some(CutShort::Deadline));
}

#[test]
fn many_sparse_fields_are_searched_within_the_smallest_budget() {
    let lines = (0..10_000).map(|number| format!(r#"{{"key{}":{number}}}"#, number % 128));
    let request = request_for("body.key7=7");
    let snapshot = snapshot_with_part(lines, PartSettings::SEALED.fit_into(64 * MIB));
    let result = search(&snapshot, &request, &build_guard(u32::MAX.into(), 6 * MIB)).unwrap();
    assert_eq!((result.matched, result.cut_short), (1, None));
}

#[test]
fn a_row_group_holds_no_more_than_a_query_is_charged_for_it() {
    // Each value begins with the time of its record, which is stored as a reference, and has an escape.
    let time = record("").position.time;
    for (start, escape) in [(String::new(), ""), (String::new(), r"\n"), (time.to_string(), r"\n")] {
        let line = |number: u32| format!(r#"{{"msg":"{start} {}{escape}{}"}}"#, "x".repeat(2_000), number % 3);
        let snapshot = snapshot_with_part((0..500).map(line), PartSettings::SEALED);
        let group = snapshot.parts()[0].part().groups().unwrap().remove(0);
        let charged = crate::scan::open_bytes(&group);
        let batch = group.open();
        let lines = batch.shredded().unwrap();
        lines.values(0);
        for row in 0..batch.len() {
            lines.line(row);
        }
        record_store::RecordColumns::from_batch(&batch).body();
        let held = batch.memory_bytes();
        assert!(held <= charged, "{held} of {charged} bytes with {start:?} and {escape:?}");
    }
}
