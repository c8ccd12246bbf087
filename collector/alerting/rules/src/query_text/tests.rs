use super::*;
use promql::Query;

const MATCHERS: &str = r#"deployment_environment_name=~"qa|", deployment_environment=~"qa|""#;

/// `§` stands for the matchers. The parser confirms that every selector has them.
#[track_caller]
fn check(query: &str, want: &str) {
    let limited = in_environment(query, &Environment("qa".into()));
    assert_eq!(limited.replace(MATCHERS, "§"), want);
    let parsed = Query::parse(&limited).unwrap();
    assert_eq!(parsed.selectors().len(), Query::parse(query).unwrap().selectors().len());
    for matchers in parsed.selectors() {
        assert!(matchers.iter().any(|matcher| &*matcher.name == ENVIRONMENT_LABELS[0]), "{limited}");
    }
}

#[test]
fn every_selector_is_limited_to_the_environment() {
    check("up", "up{§}");
    check("job:up:sum {job='a}',} / up{}", "job:up:sum {job='a}',§} / up{§}");
    check(r#"{"a.b", c="\"}"}"#, r#"{"a.b", c="\"}", §}"#);
    check("max_over_time(rate(x[5m])[1h:1m] offset 1d)", "max_over_time(rate(x{§}[5m])[1h:1m] offset 1d)");
}

#[test]
fn keywords_labels_numbers_and_strings_are_no_metrics() {
    check("sum BY (job, le) (a) / ON (job) group_left b", "sum BY (job, le) (a{§}) / ON (job) group_left b{§}");
    check("sum(a) without (x) > bool 1e-3 or b < Inf", "sum(a{§}) without (x) > bool 1e-3 or b{§} < Inf");
    check("increase(a[step()] anchored)", "increase(a{§}[step()] anchored)");
    check("label_replace(a, \"b\", `#\\`, \"c\", \".*\") # d", "label_replace(a{§}, \"b\", `#\\`, \"c\", \".*\")");
}

#[test]
fn the_name_of_an_environment_is_matched_literally() {
    let limited = in_environment("up", &Environment("a.\"b\"} or x{".into()));
    assert_eq!(Query::parse(&limited).unwrap().selectors().len(), 1);
    assert!(limited.contains(r#""a\\.\"b\"\\} or x\\{|""#), "{limited}");
}
