use crate::{PromqlError, Query, Settings};
use proptest::prelude::*;

fn parse(text: &str, settings: &Settings) -> Result<Query, PromqlError> {
    Query::parse(text, settings)
}

#[track_caller]
fn refused(text: &str, want: &str) {
    let got = parse(text, &Settings::default()).expect_err("this is no query").to_string();
    assert_eq!(got, want, "{text}");
}

#[test]
fn mistakes_are_named_with_their_place() {
    refused("", "1:1: parse error: the query is empty");
    refused("sum(up", "1:4: parse error: this parenthesis is not closed");
    refused("up)", "1:3: parse error: this parenthesis closes nothing");
    refused("up +", "1:5: parse error: the query ends where an expression is expected");
    refused("up * / 2", "1:6: parse error: unexpected `/`, expected an expression");
    refused("up down", "1:4: parse error: unexpected `down`, expected an operator");
    refused("up\n  == bool down down", "2:16: parse error: unexpected `down`, expected an operator");
    refused("up[5m", "1:3: parse error: this bracket is not closed");
    refused("up{job=\"a\"", "1:3: parse error: this brace is not closed");
    refused("up{job=\"a}", "1:8: parse error: this quote is not closed");
    refused("up offset", "1:4: parse error: a duration is missing after `offset`");
    refused("up ; 1", "1:4: parse error: unexpected character ';'");
    refused(
        "rate(up[$__rate_interval])",
        "1:9: parse error: this variable of a dashboard has no value: its source has to replace it",
    );
    refused("up[5m * 2]", "1:7: parse error: unexpected `*` in a range, expected a duration such as `5m` or `1h:5m`");
    refused("rate(up[5m] smoothed)", "1:13: parse error: `smoothed` is not supported");
}

#[test]
fn unknown_functions_are_named_with_the_nearest_known_one() {
    refused("1 + rat(up[5m])", "1:5: parse error: unknown function `rat`; did you mean `rate`?");
    refused(
        "histogram_quantil(0.9, x)",
        "1:1: parse error: unknown function `histogram_quantil`; did you mean `histogram_quantile`?",
    );
    refused("frobnicate(up)", "1:1: parse error: unknown function `frobnicate`");
}

#[test]
fn mistakes_of_meaning_stand_at_the_word_they_are_about() {
    refused("1 + rate(up)", "1:5: parse error: expected type matrix in call to function 'rate', got vector");
    refused(
        "up + {job=~\".*\"}",
        "1:6: parse error: this selects every series there is: ask for a name or for one label that is not empty",
    );
    refused("up{a=~\"a(\"}", "1:7: parse error: a `(` is not closed in regular expression `a(`");
    refused(
        "limitk(2, up)",
        "1:1: parse error: aggregation `limitk` is experimental, and experimental functions are switched off",
    );
}

#[test]
fn labels_without_their_parentheses_are_shown_with_them() {
    refused("sum by job (up)", "1:8: parse error: labels must be in parentheses: `sum by (job) (…)`");
    refused("sum by job, env (up)", "1:8: parse error: labels must be in parentheses: `sum by (job, env) (…)`");
    refused("max(sum(up) without job, 2)", "1:21: parse error: labels must be in parentheses: `without (job)`");
    assert!(parse("sum by (job) (up) + on(job) by or sum(up) by (by)", &Settings::default()).is_ok());
}

#[test]
fn a_name_with_dots_is_shown_as_it_is_written() {
    let metric = |name: &str| format!("parse error: a name with dots is written `{{\"{name}\"}}`");
    let label = "parse error: a name with dots is written `\"http.route\"`; most labels have underscores: `http_route`";
    refused("shop.orders", &format!("1:1: {}", metric("shop.orders")));
    refused("rate(a.b.c{x=\"1\"}[5m])", &format!("1:6: {}", metric("a.b.c")));
    refused("up{http.route=\"/\"}", &format!("1:4: {label}"));
    refused("sum by (job, http.route) (up)", &format!("1:14: {label}"));
    refused("up .", "1:4: parse error: unexpected character '.'");
    assert!(parse("{\"shop.orders\"}", &Settings::default()).is_ok());
    assert!(parse("sum by (\"http.route\") (up{\"http.route\"=\"/\"})", &Settings::default()).is_ok());
}

/// Grafana's ad hoc filters write that.
#[test]
fn a_backslash_in_quotes_has_to_be_doubled() {
    let want =
        r#"1:7: parse error: "\d+" has an escape that is unknown: write `\\` for a backslash, or use backquotes"#;
    refused(r#"up{a=~"\d+"}"#, want);
    assert!(parse(r#"up{a=~"\\d+"} or up{a=~`\d+`}"#, &Settings::default()).is_ok());
}

#[test]
fn durations_that_no_clock_has_are_refused() {
    refused("up[1e300]", "1:4: parse error: `1e300` is longer than a thousand years");
    refused("up offset 99999999999999s", "1:11: parse error: `99999999999999s` is longer than a thousand years");
    refused("up[0]", "1:4: parse error: a range or step must be at least a millisecond");
}

/// Tests run with a stack of 2 MiB.
#[test]
fn deep_queries_end_at_a_ceiling_and_not_at_the_end_of_the_stack() {
    refused(&"(".repeat(100), "1:65: parse error: more than 64 brackets inside each other");
    let message = parse(&"-".repeat(60_000), &Settings::default()).unwrap_err().to_string();
    assert!(message.ends_with("more than 2000 operators and brackets in one query"), "{message}");
    let message = parse(&vec!["up"; 300].join(" or "), &Settings::default()).unwrap_err().to_string();
    assert!(message.contains("more than 250 operations inside each other"), "{message}");
    assert!(parse(&vec!["up"; 240].join(" or "), &Settings::default()).is_ok());
}

#[test]
fn keywords_may_be_names() {
    for text in
        ["sum", "by{by=\"1\"}", "offset offset 5m", "and and or", "sum by (by, on, offset) (start)", "bool{bool=\"1\"}"]
    {
        let got = parse(text, &Settings::default());
        assert_eq!(got.is_ok(), text != "bool{bool=\"1\"}", "{text}: {got:?}");
    }
}

fn words() -> impl Strategy<Value = String> {
    let words = [
        "up",
        "sum",
        "rate",
        "(",
        ")",
        "{",
        "}",
        "[",
        "]",
        "5m",
        "1e400",
        "0x",
        "1",
        ",",
        "\"a\"",
        "'\\x'",
        "=~",
        "!~",
        "=",
        "==",
        "<",
        "+",
        "-",
        "*",
        "^",
        "by",
        "on",
        "ignoring",
        "group_left",
        "bool",
        "offset",
        "@",
        "start",
        "end",
        "or",
        "and",
        ":",
        "1y1y",
        "inf",
        "nan",
        ".",
        "1.",
        "é",
        "#",
        "\n",
        "label_replace",
        "time",
        "info",
        "fill",
        "\"|\"",
        "_",
    ];
    proptest::collection::vec(proptest::sample::select(words.to_vec()), 0..12).prop_map(|words| words.join(" "))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_text_makes_the_parser_panic(text in words()) {
        let settings = Settings { is_experimental_on: true, ..Settings::default() };
        let parsed = parse(&text, &settings);
        let is_internal = parsed.as_ref().is_err_and(|error| error.to_string().contains("the query cannot be read"));
        prop_assert!(!is_internal, "{}", text);
    }
}
