use crate::plan::{At, Kind, Node};
use crate::{PromqlError, Query};
use proptest::prelude::*;

#[track_caller]
fn refused(text: &str, want: &str) {
    let got = Query::parse(text).expect_err("this is no query").to_string();
    assert_eq!(got, want, "{text}");
}

#[test]
fn errors_are_named_with_their_place() {
    refused("", "1:1: parse error: the query is empty");
    refused("sum(up", "1:4: parse error: this parenthesis is not closed");
    refused("up)", "1:3: parse error: unmatched closing parenthesis");
    refused("up +", "1:5: parse error: unexpected end of query, expected an expression");
    refused("up * / 2", "1:6: parse error: unexpected `/`, expected an expression");
    refused("up down", "1:4: parse error: unexpected `down`, expected an operator");
    refused("up\n  == bool down down", "2:16: parse error: unexpected `down`, expected an operator");
    refused("up[5m", "1:3: parse error: this bracket is not closed");
    refused("up{job=\"a\"", "1:3: parse error: this brace is not closed");
    refused("up{job=\"a}", "1:8: parse error: this quote is not closed");
    refused("up offset", "1:4: parse error: expected a duration after `offset`");
    refused("up ; 1", "1:4: parse error: unexpected character ';'");
    refused("rate(up[$__rate_interval])", "1:9: parse error: this dashboard variable was not replaced by its value");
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
fn errors_of_meaning_stand_at_the_word_they_are_about() {
    refused(
        "1 + rate(up)",
        "1:5: parse error: expected type range vector in call to function 'rate', got instant vector; write a range as `x[5m]`",
    );
    refused(
        "up + {job=~\".*\"}",
        "1:6: parse error: a selector must contain a metric name or at least one non-empty matcher",
    );
    refused("up{a=~\"a(\"}", "1:7: parse error: unclosed `(` in regular expression `a(`");
}

#[test]
fn labels_without_their_parentheses_are_shown_with_them() {
    refused("sum by job (up)", "1:8: parse error: labels must be in parentheses: `sum by (job) (…)`");
    refused("sum by job, env (up)", "1:8: parse error: labels must be in parentheses: `sum by (job, env) (…)`");
    refused("max(sum(up) without job, 2)", "1:21: parse error: labels must be in parentheses: `without (job)`");
    assert!(Query::parse("sum by (job) (up) + on(job) by or sum(up) by (by)").is_ok());
}

#[test]
fn a_name_with_dots_is_shown_as_it_is_written() {
    let metric = |name: &str| format!("parse error: write a name with dots as `{{\"{name}\"}}`");
    let label = "parse error: write a name with dots as `\"http.route\"`; most labels have underscores: `http_route`";
    refused("shop.orders", &format!("1:1: {}", metric("shop.orders")));
    refused("rate(a.b.c{x=\"1\"}[5m])", &format!("1:6: {}", metric("a.b.c")));
    refused("up{http.route=\"/\"}", &format!("1:4: {label}"));
    refused("sum by (job, http.route) (up)", &format!("1:14: {label}"));
    refused("up .", "1:4: parse error: unexpected character '.'");
    assert!(Query::parse("{\"shop.orders\"}").is_ok());
    assert!(Query::parse("sum by (\"http.route\") (up{\"http.route\"=\"/\"})").is_ok());
}

/// Grafana's ad hoc filters write that.
#[test]
fn a_backslash_in_quotes_has_to_be_doubled() {
    let want = r#"1:7: parse error: unknown escape sequence in "\d+": write `\\` for a backslash, or use backquotes"#;
    refused(r#"up{a=~"\d+"}"#, want);
    assert!(Query::parse(r#"up{a=~"\\d+"} or up{a=~`\d+`}"#).is_ok());
}

#[test]
fn durations_that_no_clock_has_are_refused() {
    refused("up[1e300]", "1:4: parse error: `1e300` is longer than a thousand years");
    refused("up offset 99999999999999s", "1:11: parse error: `99999999999999s` is longer than a thousand years");
    refused("up[0]", "1:4: parse error: a range or step must be at least a millisecond");
}

#[test]
fn keywords_may_be_names() {
    for text in
        ["sum", "by{by=\"1\"}", "offset offset 5m", "and and or", "sum by (by, on, offset) (start)", "bool{bool=\"1\"}"]
    {
        let got = Query::parse(text);
        assert_eq!(got.is_ok(), text != "bool{bool=\"1\"}", "{text}: {got:?}");
    }
}

/// Every operation in parentheses, and durations in milliseconds.
fn shape(node: &Node) -> String {
    let inner = || node.children().map(shape).collect::<Vec<_>>().join(" ");
    match &node.kind {
        Kind::Number(value) => value.to_string(),
        Kind::Text(text) => text.clone(),
        Kind::Selector(selector) => match (selector.moment.offset_ms, selector.moment.at) {
            (0, None) => "x".to_owned(),
            (offset_ms, Some(At::Time(time_ms))) => format!("x-{offset_ms}@{time_ms}"),
            (offset_ms, _) => format!("x-{offset_ms}"),
        },
        Kind::Range(range) => format!("x[{}]", range.range_ms),
        Kind::Subquery(subquery) => format!("{}[{}:{:?}]", inner(), subquery.range_ms, subquery.step_ms),
        Kind::Negated(_) => format!("-{}", inner()),
        Kind::Call(..) | Kind::Aggregate(_) | Kind::Binary(_) => format!("({})", inner()),
    }
}

#[track_caller]
fn read(text: &str, want: &str) {
    assert_eq!(shape(Query::parse(text).unwrap().plan()), want, "{text}");
}

#[test]
fn operators_bind_by_precedence() {
    read("1 - 2 - 3 * 4", "((1 2) (3 4))");
    read("2 ^ 3 ^ 4", "(2 (3 4))");
    read("-2 ^ 2 * 3", "(-(2 2) 3)");
    read("2 ^ -3 * 4", "((2 -3) 4)");
    read("x or x and x </ 1 + 2 atan2 3", "(x (x (x (1 (2 3)))))");
    read("x offset -2 ^ 2", "(x--2000 2)");
    read("-x + sum(x) == bool 1", "((-x (x)) 1)");
}

#[test]
fn literals_are_written_as_in_go() {
    for (text, want) in [("0x1F", "31"), ("0755", "493"), ("089", "89"), ("1_000.5", "1000.5"), ("1h30m", "5400")] {
        read(text, want);
    }
    read(r#""\x41\101\u00e9\xc3\xa9\U0001F600\t\"""#, "AAéé😀\t\"");
    read("`a\\n\n`", "a\\n\n");
}

#[test]
fn durations_are_calculated() {
    read("x[5m * 2]", "x[600000]");
    read("x[1.001]", "x[1001]");
    read("x[max_of(1m, 2 ^ 7):1h % 7m]", "x[128000:Some(240000)]");
    read("x @ -1.5 offset -(1m / 4)", "x--15000@-1500");
    read("x offset 1m [5m:]", "x-60000[300000:None]");
}

#[test]
fn each_rule_of_the_language_is_enforced_at_its_place() {
    for (text, column, want) in [
        ("x[5m / 0]", 8, "division by zero"),
        ("x[1m - 2m]", 3, "at least a millisecond"),
        ("x[NaN]", 3, "is not a number"),
        ("x[y]", 3, "expected a duration such as `5m`"),
        ("x[time()]", 3, "expected a duration such as `5m`"),
        ("x[]", 3, "expected a duration"),
        ("x[1.5h]", 3, "as in `1h30m`"),
        ("x[1m1h]", 3, "in that order"),
        ("rate(x[1m])[5m]", 12, "write a subquery as `[5m:]`"),
        ("x offset 1m [5m]", 13, "must directly follow a selector"),
        ("x[1m][5m:]", 6, "must follow an instant vector"),
        ("(x) offset 1m", 5, "must directly follow"),
        ("sum(x) @ 1", 8, "must directly follow"),
        ("x offset 0 offset 1", 12, "repeats"),
        ("x @ 1 @ 2", 7, "repeats"),
        ("x @ inf", 3, "out of range"),
        ("x @ step()", 5, "`start()` or `end()`"),
        ("x[1m] anchored smoothed", 16, "conflicts with"),
        ("x[1m:] smoothed", 8, "does not apply to a subquery"),
        ("1 + irate(x[1m] smoothed)", 5, "only be used with: delta, increase, rate - not with irate"),
        ("1 > 2", 3, "requires the `bool` modifier"),
        ("x + bool x", 3, "for comparisons"),
        ("x or 0", 3, "`vector(0)`"),
        ("1 </ 2", 3, "trims histograms"),
        ("x[1m] + 1", 7, "such as `rate`"),
        ("-x[1m]", 1, "such as `rate`"),
        ("x + on(a) 1", 3, "only allowed between vectors"),
        ("x and on(a) group_left x", 3, "many-to-many"),
        ("x * group_left x", 5, "needs `on (…)`"),
        ("x * on(a) group_left(a) x", 11, "is in `on`"),
        ("x + fill(0) fill_left(1) x", 13, "duplicate fill modifier"),
        ("topk(x)", 1, "`topk` takes 2 arguments, but got 1"),
        ("round(x, 1, 2)", 1, "at most 2 arguments"),
        ("label_join(x, 'a', 'b', 1)", 1, "expected type string"),
        ("abs(x,)", 7, "expected an expression"),
        ("sum by (a) (x) by (b)", 16, "expected an operator"),
        ("info(x, y)", 9, "matchers in braces"),
        ("x{a='1' or b='2'}", 9, "cannot be joined by `or`"),
        ("x{a==\"1\"}", 4, "expected `=`"),
        ("x{a=1}", 5, "a quoted string"),
        ("x{'y'}", 1, "must not be set twice"),
        (r"x{a='\xff'}", 5, "not valid UTF-8"),
    ] {
        let got = Query::parse(text).expect_err(text).to_string();
        assert!(got.starts_with(&format!("1:{column}: ")) && got.contains(want), "{text}: {got}");
    }
}

#[test]
fn what_prometheus_calls_experimental_needs_no_switch() {
    let text = "limitk(2, info(x)) + fill_right(-1) fill_left(0) sort_by_label(mad_over_time(x[step():]), 'a') + fill";
    Query::parse(text).unwrap();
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
        "step",
        "min_of",
        "smoothed",
        "</",
        "count_values",
    ];
    proptest::collection::vec(proptest::sample::select(words.to_vec()), 0..12).prop_map(|words| words.join(" "))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_text_makes_the_parser_panic(text in words()) {
        if let Err(error) = Query::parse(&text) {
            let is_placed = matches!(error, PromqlError::Text { position: Some(position), .. } if position.offset <= text.len());
            prop_assert!(is_placed, "{}: {}", text, error);
        }
    }
}

mod suite_limits {
    use super::*;
    use crate::tests::on_query_stack;

    #[test]
    #[ignore = "suite limits"]
    fn deep_queries_end_at_a_limit_and_not_at_the_end_of_the_stack() {
        on_query_stack(|| {
            refused(&"(".repeat(100), "1:65: parse error: brackets are nested more than 64 levels deep");
            let message = Query::parse(&"-".repeat(60_000)).unwrap_err().to_string();
            assert!(message.ends_with("more than 2000 operators and brackets in one query"), "{message}");
            let message = Query::parse(&vec!["up"; 300].join(" or ")).unwrap_err().to_string();
            assert!(message.contains("the query is nested more than 250 levels deep"), "{message}");
            for text in [
                format!("{}x", "-".repeat(1_900)),
                vec!["2"; 1_900].join("^"),
                format!("x[{}]", vec!["1"; 1_900].join("+")),
            ] {
                let message = Query::parse(&text).unwrap_err().to_string();
                assert!(message.contains("the query is nested more than 250 levels deep"), "{message}");
            }
            assert!(Query::parse(&vec!["up"; 240].join(" or ")).is_ok());
        });
    }
}
