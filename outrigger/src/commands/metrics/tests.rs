use super::{drawn, first_metric};
use serde_json::json;

#[test]
fn a_curve_has_its_scale_its_times_and_its_figures() {
    let values: Vec<_> =
        (0..60).map(|minute| json!([1_800_000_000 + minute * 60, (minute * 20).to_string()])).collect();
    let response =
        json!({ "data": { "result": [{ "metric": { "__name__": "up", "job": "shop" }, "values": values }] } });
    let text = drawn(&response, 80);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].trim_start().starts_with("1200 "), "{text}");
    assert!(lines[12].trim_start().starts_with("0 "), "{text}");
    assert!(lines[13].contains("08:00 UTC") && lines[13].ends_with("08:59 UTC"), "{text}");
    assert!(lines[16].starts_with("up{job=\"shop\"}"), "{text}");
    assert_eq!(lines[16].split_whitespace().skip(1).collect::<Vec<_>>(), ["1180", "0", "1180"]);
    assert!(lines.iter().all(|line| line.chars().count() <= 80), "{text}");
}

/// The numbers beside a curve from one value to another.
fn scale(low: f64, high: f64) -> Vec<String> {
    let values = [json!([0, low.to_string()]), json!([60, high.to_string()])];
    let text = drawn(&json!({ "data": { "result": [{ "metric": {}, "values": values }] } }), 60);
    let numbers = text.lines().take(13).filter_map(|line| line.split_whitespace().next());
    numbers.filter(|word| word.is_ascii()).map(str::to_owned).collect()
}

#[test]
fn a_scale_has_round_numbers() {
    assert_eq!(scale(0.0, 3.0), ["3", "2", "1", "0"]);
    assert_eq!(scale(1.0, 1.0), ["1", "0.5", "0"]);
    assert_eq!(scale(0.0, 0.37), ["0.4", "0.3", "0.2", "0.1", "0"]);
    assert_eq!(scale(97.2, 99.9), ["100", "99", "98", "97"]);
    assert_eq!(scale(-2.0, 5.0), ["6", "4", "2", "0", "-2"]);
    assert_eq!(scale(0.0, 23_456_789.0), ["30M", "20M", "10M", "0"]);
    assert_eq!(scale(1e6, 1e6 + 8.0), ["1.000008M", "1.000006M", "1.000004M", "1.000002M", "1M"]);
}

#[test]
fn a_curve_is_one_line_but_where_values_are_missing() {
    let values = [0, 1, 2, 6, 7, 8].map(|minute| json!([minute * 60, "1"]));
    let response = json!({ "data": { "result": [{ "metric": {}, "values": values }] } });
    let text = drawn(&response, 60);
    let curve = text.lines().next().unwrap();
    let curve: Vec<char> = curve.chars().skip(10).collect();
    assert_eq!(curve.len(), 50, "{text}");
    let drawn: Vec<bool> = curve.iter().map(|sign| !" \u{2800}".contains(*sign)).collect();
    assert!(drawn[..12].iter().all(|is_drawn| *is_drawn) && drawn[38..].iter().all(|is_drawn| *is_drawn), "{text}");
    assert!(!drawn[15..35].contains(&true), "{text}");
}

#[test]
fn a_label_cannot_move_the_cursor() {
    let response = json!({ "data": { "result": [{ "metric": { "a": "\u{1b}[2J" }, "values": [[1, "1"]] }] } });
    assert!(!drawn(&response, 80).contains('\u{1b}'));
}

#[test]
fn a_histogram_is_drawn_by_its_percentiles_and_listed_with_its_last_value() {
    let histograms = |count: &str| json!([[0, { "count": "1", "sum": "1" }], [60, { "count": count, "sum": "4.5" }]]);
    let series = |job: &str, count: &str| json!({ "metric": { "job": job }, "histograms": histograms(count) });
    let response = json!({ "data": { "result": [series("busy", "30"), series("idle", "0")] } });
    let percentile = |job: &str, share: &str, last: &str| json!({ "metric": { "job": job, "__quantile__": share }, "values": [[0, "1"], [60, last]] });
    let result = [
        percentile("idle", "0.5", "NaN"),
        percentile("busy", "0.99", "3"),
        percentile("busy", "0.5", "0.1"),
        percentile("busy", "0.95", "2"),
    ];
    assert_eq!(drawn(&response, 80), "");
    let text = super::histograms::drawn(&response, &json!({ "data": { "result": result } }), 80);
    let lines: Vec<String> = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    assert!(lines[1].starts_with("3 "), "{text}");
    let want =
        ["last value count sum p50 p95 p99", "{job=\"busy\"} 30 4.500 0.100 2 3", "{job=\"idle\"} 0 4.500 - - -"];
    assert_eq!(lines[16..], want);
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn rows_have_the_labels_that_differ_and_the_others_are_printed_once() {
    let instance = "316d927e-7d64-4704-82fd-00df333a7f7d";
    let bucket = |le: &str| json!({ "metric": { "instance": instance, "job": "pay", "le": le }, "values": [[1, "1"]] });
    let text = drawn(&json!({ "data": { "result": [bucket("0.1"), bucket("0.2")] } }), 80);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[16].starts_with("{le=\"0.1\"} ") && lines[17].starts_with("{le=\"0.2\"} "), "{text}");
    assert_eq!(lines[18], format!("common labels: instance=\"{instance}\", job=\"pay\""));
}

#[test]
fn the_first_metric_of_a_query_is_found_for_a_suggestion() {
    assert_eq!(first_metric(" pay_duraton "), Some("pay_duraton"));
    assert_eq!(first_metric("sum by (le) (rate(a:b_bucket{c=\"[\"}[5m]))"), Some("a:b_bucket"));
    assert_eq!(["{job=\"a\"}", "sum(a)[5m:]", "a > 1"].map(first_metric), [None; 3]);
}
