use super::{Groups, Right};
use serde_json::{Value, json};

fn groups<const N: usize>(of: [(&[&str], u64); N]) -> Groups {
    of.into_iter().map(|(values, count)| (values.iter().map(|value| (*value).to_owned()).collect(), count)).collect()
}

#[track_caller]
fn check(right: &Right, good: &Value, bad: &[Value]) {
    right.check("x", good).unwrap();
    for page in bad {
        assert!(right.check("x", page).is_err(), "{page}");
    }
}

#[test]
fn a_count_is_a_table_with_one_number() {
    check(&Right::count(7), &json!({ "rows": [[7]] }), &[json!({ "rows": [[8]] }), json!({ "rows": [] }), json!({})]);
}

#[test]
fn groups_stand_in_any_order_and_all_once() {
    let right = Right::Groups(groups([(&["cart", "info"], 5), (&["cart", "warn"], 2)]));
    let good = json!({ "rows": [["cart", "warn", 2], ["cart", "info", 5]] });
    let one_is_missing = json!({ "rows": [["cart", "info", 5]] });
    let one_is_there_twice = json!({ "rows": [["cart", "warn", 2], ["cart", "warn", 2], ["cart", "info", 5]] });
    let one_has_no_level = json!({ "rows": [["cart", null, 2], ["cart", "info", 5]] });
    check(&right, &good, &[one_is_missing, one_is_there_twice, one_has_no_level]);
}

#[test]
fn of_equal_values_either_may_be_among_the_top() {
    let right = Right::Top { count: 2, of: groups([(&["a"], 9), (&["b"], 4), (&["c"], 4), (&["d"], 1)]) };
    check(&right, &json!({ "rows": [["a", 9], ["b", 4]] }), &[json!({ "rows": [["b", 4], ["a", 9]] })]);
    let bad = [json!({ "rows": [["a", 9], ["d", 4]] }), json!({ "rows": [["a", 9], ["a", 9]] })];
    check(&right, &json!({ "rows": [["a", 9], ["c", 4]] }), &bad);
}

#[test]
fn levels_of_a_histogram_are_added_over_its_buckets() {
    let right = Right::Levels(groups([(&["info"], 5), (&["warn"], 1)]));
    let page = |matched: u64, warnings: u64| {
        let buckets = json!([{ "levels": { "info": 2, "none": 0 } }, { "levels": { "info": 3, "warn": warnings } }]);
        json!({ "matched": matched, "buckets": buckets })
    };
    check(&right, &page(6, 1), &[page(5, 1), page(6, 2)]);
}

#[test]
fn the_newest_records_stand_in_their_order() {
    let page = |times: [&str; 2]| json!({ "records": times.map(|time| json!({ "time_unix_nano": time })) });
    check(&Right::Newest(vec![9, 8]), &page(["9", "8"]), &[page(["8", "9"]), json!({ "records": [] })]);
}
