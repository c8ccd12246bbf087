use super::*;
use proptest::prelude::*;
use proptest::sample::select;
use std::cell::Cell;

const ATOMS: &[&str] =
    &["a", "b", "é", ".", " ", "[ab]", "[^a]", "(?i:É)", r"\b", r"\B", r"(?-u:\b)", "^", "$", "(?m:$)", ""];

fn expression() -> impl Strategy<Value = String> {
    select(ATOMS).prop_map(str::to_owned).prop_recursive(4, 16, 3, |inner| {
        let parts = || proptest::collection::vec(inner.clone(), 2..4);
        let times = select(&["", "*", "+", "?", "*?", "+?", "??", "{2}", "{0,2}", "{0}"][..]);
        prop_oneof![
            parts().prop_map(|parts| parts.concat()),
            parts().prop_map(|parts| format!("(?:{})", parts.join("|"))),
            (inner.clone(), times).prop_map(|(inner, times)| format!("({inner}){times}")),
        ]
    })
}

fn compiled(expression: &str) -> InterruptibleRegex {
    InterruptibleRegex::new(Regex::new(expression).unwrap())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1024))]

    #[test]
    fn a_long_search_finds_what_a_short_one_finds(expression in expression(), text in "[abé \n]{0,8}") {
        let short = compiled(&expression);
        let long = InterruptibleRegex { width: usize::MAX, ..short.clone() };
        let spend: Spend<'_, ()> = &|_| Ok(());
        prop_assert_eq!(long.is_match(&text, spend), Ok(short.plain().is_match(&text)));
        prop_assert_eq!(long.groups(&text, spend), short.groups(&text, spend));
    }
}

#[test]
fn a_costly_search_reports_in_small_pieces_and_ends_when_it_is_reported() {
    let text = format!("é{}", "ab".repeat(500_000));
    // By the DFA, and by the NFA.
    for expression in ["(a)[ab]{3000}c", r"(a)[ab]{3000}\bc"] {
        let regex = compiled(expression);
        let reports = Cell::new(0);
        let spend = |work| {
            assert!(work * STEPS_PER_WORK <= REGEX_STEPS_MAX);
            if reports.replace(reports.get() + 1) < 3 { Ok(()) } else { Err(()) }
        };
        assert_eq!((regex.is_match(&text, &spend), reports.replace(0)), (Err(()), 4), "{expression}");
        assert_eq!((regex.groups(&text, &spend), reports.get()), (Err(()), 4), "{expression}");
    }
}

#[test]
fn a_short_search_reports_work_only_for_a_wide_expression() {
    let work = |expression| compiled(expression).is_match(&"x".repeat(100), &Err).err();
    assert_eq!((work(r"took \d+ms"), work("(?:a{80}){80}")), (None, Some(20_100)));
}
