//! What the scripts of Prometheus do not hold: the defaults of a server, limits, and cases that users meet.

use super::memory::Memory;
use crate::{PromqlError, QueryOutput, Settings, Steps, Value};
use model::{NAME_LABEL, STALE};

const MINUTE: i64 = 60_000;

fn memory() -> Memory {
    let mut memory = Memory::default();
    memory.add(&[(NAME_LABEL, "up_total"), ("job", "a")], MINUTE, &[0.0, 60.0, 120.0, 180.0, 240.0, 300.0]);
    memory.add(&[(NAME_LABEL, "up_total"), ("job", "b")], MINUTE, &[0.0, 6.0, 12.0, 18.0, 24.0, 30.0]);
    memory.add(&[(NAME_LABEL, "down_total"), ("job", "a")], MINUTE, &[1.0, 1.0, 1.0, 1.0, 1.0, 1.0]);
    memory.add(&[(NAME_LABEL, "gone"), ("job", "a")], MINUTE, &[1.0, 2.0, STALE]);
    memory
}

/// `name{a="b"} value`, in the order of the result.
fn written(result: &QueryOutput) -> String {
    let render = |labels: &model::LabelSet, value: String| {
        let pairs: Vec<String> = labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        format!("{} {value}", pairs.join(","))
    };
    let lines: Vec<String> = match &result.value {
        Value::Scalar { value, .. } => vec![value.to_string()],
        Value::Text { text, .. } => vec![text.clone()],
        Value::Vector(points) => points.iter().map(|point| render(&point.labels, point.value.to_string())).collect(),
        Value::Matrix(series) => {
            let samples = series.iter().map(|series| {
                let pairs = series.samples.times_ms.iter().zip(&series.samples.values);
                let samples: Vec<String> = pairs.map(|(time, value)| format!("{value}@{}", time / 1_000)).collect();
                render(&series.labels, samples.join(" "))
            });
            samples.collect()
        }
    };
    lines.join("\n")
}

#[track_caller]
fn check(text: &str, time_ms: i64, want: &str) {
    let result = memory().instant(text, time_ms, &Settings::default()).unwrap();
    assert_eq!(written(&result), want, "{text}");
}

#[track_caller]
fn check_range(text: &str, want: &str) {
    let steps = Steps { first_ms: 0, last_ms: 4 * MINUTE + 1, step_ms: 2 * MINUTE };
    let result = memory().range(text, steps, &Settings::default()).unwrap();
    assert_eq!(written(&result), want, "{text}");
}

#[track_caller]
fn fails(text: &str, settings: &Settings, want: &str) {
    let error = memory().instant(text, 5 * MINUTE, settings).unwrap_err();
    assert_eq!(error.to_string(), want, "{text}");
}

#[test]
fn a_range_leaves_out_its_begin() {
    check("count_over_time(up_total{job=\"a\"}[1m])", 5 * MINUTE, "job=a 1");
    check("up_total{job=\"a\"}[2m]", 5 * MINUTE, "__name__=up_total,job=a 240@240 300@300");
}

#[test]
fn a_series_ends_at_its_marker_or_after_the_lookback() {
    check("gone", MINUTE, "__name__=gone,job=a 2");
    check("gone", 2 * MINUTE, "");
    check("last_over_time(gone[5m])", 3 * MINUTE, "__name__=gone,job=a 2");
    check("up_total{job=\"a\"}", 10 * MINUTE - 1, "__name__=up_total,job=a 300");
    check("up_total{job=\"a\"}", 10 * MINUTE, "");
}

#[test]
fn range_queries_answer_a_matrix_sorted_by_labels() {
    check_range(
        "up_total > 100 or down_total",
        "__name__=down_total,job=a 1@0\n__name__=up_total,job=a 120@120 240@240",
    );
    check_range("1 + 1", " 2@0 2@120 2@240");
    check_range("time()", " 0@0 120@120 240@240");
    check_range("up_total{job=\"a\"} @ end()", "__name__=up_total,job=a 240@0 240@120 240@240");
    check_range("sum(up_total @ 60) + time()", " 66@0 186@120 306@240");
}

#[test]
fn names_that_no_longer_fit_are_gone_at_once_by_default() {
    check("sum by (__name__) (rate(up_total[5m]))", 5 * MINUTE, " 1.1");
    check(
        "label_replace(rate(up_total{job=\"a\"}[5m]), \"was\", \"$1\", \"__name__\", \"(.*)\")",
        5 * MINUTE,
        "job=a 1",
    );
    let clash = "vector cannot contain metrics with the same labelset";
    fails("rate({job=\"a\"}[5m])", &Settings::default(), clash);
    fails("sum(rate({job=\"a\"}[5m]))", &Settings::default(), clash);
    fails("-{job=\"a\"}", &Settings::default(), clash);
}

#[test]
fn series_that_take_turns_are_one_series() {
    let mut memory = Memory::default();
    memory.add(&[(NAME_LABEL, "old")], MINUTE, &[1.0, STALE]);
    memory
        .series
        .push((super::memory::labels(&[(NAME_LABEL, "young")]), model::Samples::floats(vec![MINUTE], vec![2.0])));
    let steps = Steps { first_ms: 0, last_ms: MINUTE, step_ms: MINUTE };
    let result = memory.range("-{__name__=~\"old|young\"}", steps, &Settings::default()).unwrap();
    assert_eq!(written(&result), " -1@0 -2@60");
    let text = "count_over_time((-{__name__=~\"old|young\"})[2m:1m])";
    let result = memory.range(text, steps, &Settings::default()).unwrap();
    assert_eq!(written(&result), " 1@0 2@60");
}

#[test]
fn infinite_and_missing_numbers_are_kept_apart() {
    check("clamp(vector(NaN), 0, 1)", 0, " NaN");
    check("clamp(vector(1), 2, 1)", 0, "");
    check("sgn(vector(-0.5)) + 0 / 0", 0, " NaN");
    check("vector(1) / 0", 0, " inf");
    check("scalar(up_total)", 0, "NaN");
    check("sort_desc(vector(NaN) or up_total)", MINUTE, "__name__=up_total,job=a 60\n__name__=up_total,job=b 6\n NaN");
    check("round(vector(-2.5))", 0, " -2");
}

#[test]
fn absence_has_the_labels_that_were_requested() {
    check("absent(nothing{job=\"a\", x=~\"b.*\"})", 0, "job=a 1");
    check("absent(nothing{job=\"a\", job!=\"b\"})", 0, " 1");
    check("absent(up_total)", 0, "");
    check("absent_over_time(gone{job=\"a\"}[1m])", 10 * MINUTE, "job=a 1");
}

#[test]
fn functions_of_native_histograms_find_none() {
    check("histogram_count(up_total)", 0, "");
}

#[test]
fn limits_are_named() {
    let settings = Settings { samples_max: 7, ..Settings::default() };
    let want =
        "the query would load more than 7 samples at once: use fewer series, a shorter time range or a longer step";
    fails("up_total[10m]", &settings, want);
    fails(
        "max_over_time(up_total[1000y:1ms])",
        &Settings::default(),
        "a subquery has 31536000000000 steps, which exceeds the limit of 4000000: use a longer step",
    );
    let steps = Steps { first_ms: 0, last_ms: i64::MAX, step_ms: 1 };
    assert!(memory().range("up_total", steps, &Settings::default()).is_err());
    let steps = Steps { first_ms: 0, last_ms: 10_000_000, step_ms: 1 };
    assert!(matches!(memory().range("1", steps, &Settings::default()), Err(PromqlError::Stopped(_))));
}

#[test]
fn texts_and_ranges_have_no_values_over_time() {
    for text in ["\"a\"", "up_total[5m]"] {
        let steps = Steps { first_ms: 0, last_ms: 1, step_ms: 1 };
        assert!(matches!(memory().range(text, steps, &Settings::default()), Err(PromqlError::Text { .. })), "{text}");
    }
}

#[test]
fn hints_tell_the_place_of_what_they_are_about() {
    let result = memory().instant("sum by (job) ( + rate(gone[5m]))", MINUTE, &Settings::default()).unwrap();
    let want =
        "PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket: \"gone\" (1:23)";
    assert_eq!(result.infos, [want]);
    let result = memory().instant("\nquantile(2, up_total)", MINUTE, &Settings::default()).unwrap();
    assert_eq!(result.warnings, ["PromQL warning: quantile value should be between 0 and 1, got 2 (2:10)"]);
}

mod suite_limits {
    use super::*;
    use crate::tests::on_query_stack;

    #[test]
    #[ignore = "suite limits"]
    fn the_deepest_queries_have_results() {
        on_query_stack(|| {
            let sum = vec!["1"; 240].join(" + ");
            check(&sum, 0, "240");
            check(&vec!["up_total{job=\"a\"}"; 240].join(" or "), MINUTE, "__name__=up_total,job=a 60");
            let nested = format!("{}up_total{{job=\"a\"}}{}", "abs(".repeat(60), ")".repeat(60));
            check(&nested, MINUTE, "job=a 60");
            let nested = format!("{}up_total{}", "sum(".repeat(60), ")".repeat(60));
            check(&nested, MINUTE, " 66");
            let nested = format!("{}up_total{{job=\"a\"}}{}", "max_over_time(".repeat(30), "[1m:1m])".repeat(30));
            check(&nested, 5 * MINUTE, "job=a 300");
        });
    }
}
