use super::*;
use std::time::Duration;

const RULES: &str = include_str!("../../test_data/shop.yml");
/// `promtool test rules` passes this file.
const TESTS: &str = include_str!("../../test_data/shop_test.yml");

fn report(tests: &str) -> (usize, Vec<String>) {
    let rules = RuleFile::parse("shop.yml", RULES, Duration::from_secs(60));
    let report = TestFile::parse("t.yml", tests).unwrap().run(&[rules]);
    (report.passed, report.failures.iter().map(Problem::to_string).collect())
}

#[test]
fn tests_that_promtool_passes_pass() {
    assert_eq!(report(TESTS), (6, vec![]));
    assert!(TestFile::parse("shop.yml", RULES).is_none());
}

#[test]
fn a_failure_says_where_it_is_and_what_differs() {
    let early = "t.yml:15:9: test \"errors\": alert \"Errors\" at 2m59s:
    missing:    {alertname=\"Errors\", job=\"cart\", severity=\"page\"} annotations {summary=\"cart in eu: 2 of 3 up\"}
    pending:    {alertname=\"Errors\", job=\"cart\", severity=\"page\"}";
    assert_eq!(report(&TESTS.replace("3m30s", "2m59s")), (5, vec![early.to_owned()]));
    let cases = [
        (
            "value: 2 }",
            "value: 3 }",
            "missing:    job:errors:rate{job=\"cart\"} 3\n    unexpected: job:errors:rate{job=\"cart\"} 2",
        ),
        ("1m, alertname: Errors", "4m, alertname: Errors", "unexpected: {alertname="),
        ("0+120x5", "0+120y5", "invalid or too long from \"0+120y5"),
        ("0+120x5", "1x99999999999", "invalid or too long"),
        ("3m30s", "200y", "more than 1000000 evaluations"),
        ("exp_labels", "labels", "unknown key \"labels\""),
    ];
    for (right, wrong, expected) in cases {
        let (_, failures) = report(&TESTS.replace(right, wrong));
        assert!(failures.len() == 1 && failures[0].contains(expected), "{wrong}: {failures:?}");
    }
}

#[test]
fn histograms_start_times_and_fuzzy_numbers_are_compared() {
    let tests = "
fuzzy_compare: true
tests:
  - start_timestamp: 2021-01-01T00:00:00Z
    input_series: [{ series: h, values: '{{count:1 sum:2 buckets:[1]}}+{{count:1 sum:2 buckets:[1]}}x2' }]
    promql_expr_test:
      - { expr: h, eval_time: 1m, exp_samples: [{ labels: h, histogram: '{{count:2 sum:4 buckets:[2]}}' }] }
      - { expr: time(), eval_time: 1m, exp_samples: [{ value: 1609459260 }] }
      - { expr: 0.1 + 0.2, exp_samples: [{ labels: '{}', value: 0.3 }] }";
    assert_eq!(report(tests), (3, vec![]));
    assert_eq!(report(&tests.replace("true", "false").replace("sum:4", "sum:5")).0, 1);
}
