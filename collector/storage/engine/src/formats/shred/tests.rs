//! What goes into columns, and what stays in the skeleton. `executor` tests that lines and results come back.

use super::numbers::read_double;
use super::*;
use crate::formats::attributes::Strings;
use arrow_array::{Array, StringArray};
use model::ValueKind;
use proptest::prelude::*;

/// 2026-12-27T20:01:02.003Z.
const TIME: i64 = 1_798_401_662_003_000_000;

/// Shreds two copies of a line. Compares its skeleton, and each column's name and string.
#[track_caller]
fn check(line: &str, skeleton: &str, want: &[&str]) {
    let bodies = Bodies { texts: &StringArray::from(vec![line; 2]), kinds: &[ValueKind::Str as u8; 2] };
    let mut sample = LineSample::default();
    for row in 0..2 {
        sample.add(bodies, row);
    }
    let keys = sample.columns();
    let ShreddedColumns { skeletons, columns, .. } =
        shred(bodies, &keys, ReferencedColumns::new(&|| &[TIME; 2], &|_| &[0xab; 32]));
    assert_eq!(if skeletons.is_valid(1) { Strings::from_column(&skeletons).value(1) } else { "null" }, skeleton);
    let shown = keys.iter().zip(&columns).map(|(key, (column, _))| match key.kind {
        BodyKind::Str | BodyKind::Json => format!("{}={}", key.column_name(), Strings::from_column(column).value(1)),
        BodyKind::Bool | BodyKind::Int | BodyKind::Double => key.column_name(),
    });
    assert_eq!(shown.collect::<Vec<String>>(), want);
}

#[test]
fn each_value_goes_into_the_column_of_its_path_and_type() {
    check(
        r#"{"a":"x\n", "b":{"c":200,"d":true},"e":1.50,"f":[1],"g":1e3,"h":{}}"#,
        r#"{{"a":"{0}", "b":{{"c":{1},"d":{2}}},"e":{3:.2f},"f":{4},"g":{5},"h":{{}}}}"#,
        &[r"body:str:a=x\n", "body:int:b.c", "body:bool:b.d", "body:double:e", "body:json:f=[1]", "body:json:g=1e3"],
    );
    check(r#"a=1 b="x y" c=C:\new d"#, r#"a={0} b="{1}" c=C:\new d"#, &["body:str:a=1", "body:str:b=x y"]);
}

#[test]
fn a_value_whose_path_may_name_another_stays_in_the_skeleton() {
    check(r#"{"a":1,"a":2,"b":3}"#, r#"{{"a":1,"a":2,"b":{0}}}"#, &["body:int:b"]);
    check(r#"{"a.b":1,"a":{"b":2}}"#, "", &[]);
    check(r#"{"a":[1],"a.0":2}"#, r#"{{"a":{0},"a.0":2}}"#, &["body:json:a=[1]"]);
    check(r#"{"a":1,"b":"#, "null", &[]);
}

#[test]
fn the_names_of_columns_differ_in_more_than_case() {
    check("A=1 ^a=2 a=3", "A={0} ^a={1} a={2}", &["body:str:^A=1", "body:str:^^a=2", "body:str:a=3"]);
    assert_eq!(BodyKey::from_column("body:str:^^^Ab^^").unwrap().path(), Some("^Ab^"));
}

#[test]
fn the_time_and_ids_of_the_record_are_not_stored_again() {
    check(
        "a=2026-12-27T20:01:02.003Z b=2026-12-27T20:01:03Z c=abababababababab",
        "a={0} b={1} c={2}",
        &[r"body:str:a=\3Z", "body:str:b=2026-12-27T20:01:03Z", r"body:str:c=\S"],
    );
}

#[test]
fn a_thousand_fields_share_a_few_columns_and_leave_no_value_in_a_skeleton() {
    let line = |number: usize| format!(r#"{{"msg":"done","n{0}":{number},"s{0}":"x{number}"}}"#, number % 500);
    let texts = StringArray::from_iter_values((0..2_000).map(line));
    let bodies = Bodies { texts: &texts, kinds: &[ValueKind::Str as u8; 2_000] };
    let mut sample = LineSample::default();
    for row in 0..texts.len() {
        sample.add(bodies, row);
    }
    let keys = sample.columns();
    assert_eq!(keys.len(), 17);
    let shredded = shred(bodies, &keys, ReferencedColumns::new(&|| &[TIME; 2_000], &|_| &[]));
    assert_eq!(shredded.columns.iter().map(|(values, _)| values.len()).sum::<usize>(), 6_000);
    assert_eq!(["n499", "n500", "msg"].map(|path| shredded.other_paths.may_have(path)), [true, false, false]);
}

#[test]
fn a_frequent_key_is_found_among_many_distinct_ones_in_bounded_memory() {
    let (keys, taken) = testkit::allocation::measure(|| {
        let mut sample = LineSample::default();
        for number in 0..20_000 {
            let line =
                if number > 10_000 && number % 100 == 0 { "late=1".to_owned() } else { format!("key{number}=1") };
            sample.add(Bodies { texts: &StringArray::from(vec![line]), kinds: &[ValueKind::Str as u8] }, 0);
        }
        sample.columns()
    });
    assert_eq!(Vec::from_iter(keys.iter().filter_map(BodyKey::path)), ["late"]);
    assert!(taken.peak_bytes < 2 << 20, "{taken:?}");
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(4_096))]

    #[test]
    fn a_double_has_the_value_and_the_spelling_of_its_text(text in r"-?(0|[1-9][0-9]{0,16})\.0{0,6}[0-9]{1,17}0?") {
        if let Some((number, decimals)) = read_double(&text) {
            let mut spelled = Vec::new();
            put_double(number, decimals, &mut spelled);
            prop_assert_eq!(str::from_utf8(&spelled), Ok(&*text));
            prop_assert_eq!(model::json::number(&text), model::Value::Double(number));
            let standard = if decimals == 0 { format!("{number:?}") } else { format!("{number:.*}", decimals.into()) };
            prop_assert_eq!(standard, text);
        }
    }
}
