use super::*;
use model::{Bucket, BucketLayout, Samples};
use promql::{Point, Series};
use serde_json::json;
use std::sync::Arc;

/// The result is written as wanted, and as the API's document describes it.
#[track_caller]
fn check(value: Value, want: serde_json::Value) {
    let response = promql::QueryOutput { value, warnings: Vec::new(), infos: Vec::new(), samples_read: 0 };
    let mut text = String::new();
    write_pieces(&response, &mut |line: &mut String| {
        text.push_str(&std::mem::take(line));
        Ok(())
    })
    .unwrap();
    let written: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(written["data"]["result"], want);
    let schema = schemars::schema_for!(QueryResult).to_value();
    assert_eq!(testkit::openapi::errors(&schema, &schema, &written["data"], "data"), [""; 0]);
}

fn buckets(counts: &[(i32, f64)]) -> Vec<Bucket> {
    counts.iter().map(|&(index, count)| Bucket { index, count }).collect()
}

#[test]
fn a_histogram_is_written_with_its_bounds_and_which_of_them_are_included() {
    let exponential = NativeHistogram {
        layout: BucketLayout::Exponential { scale: 0, zero_threshold: 0.001 },
        count: 6.5,
        sum: f64::NAN,
        zero_count: 2.0,
        positive: buckets(&[(2, 3.5)]),
        negative: buckets(&[(0, 1.0)]),
        ..NativeHistogram::default()
    };
    let layout = BucketLayout::Custom([5.0].into());
    let positive = buckets(&[(0, 1.0), (1, 2.0)]);
    let custom = NativeHistogram { layout, count: 3.0, sum: 20.0, positive, ..NativeHistogram::default() };
    let point = |histogram| Point {
        labels: LabelSet::default(),
        time_ms: 1_500,
        value: f64::NAN,
        histogram: Some(Arc::new(histogram)),
    };
    let exponential_buckets = json!([[1, "-1", "-0.5", "1"], [3, "-0.001", "0.001", "2"], [0, "2", "4", "3.5"]]);
    let custom_buckets = json!([[3, "-Inf", "5", "1"], [0, "5", "+Inf", "2"]]);
    let want = json!([
        {"metric": {}, "histogram": [1.5, {"count": "6.5", "sum": "NaN", "buckets": exponential_buckets}]},
        {"metric": {}, "histogram": [1.5, {"count": "3", "sum": "20", "buckets": custom_buckets}]},
    ]);
    check(Value::Vector(vec![point(exponential), point(custom)]), want);
}

#[test]
fn a_series_lists_floats_and_histograms_apart_and_has_no_empty_list() {
    let empty = Arc::new(NativeHistogram::default());
    let float = SampleValue::Float(7.0);
    let histogram = SampleValue::Histogram(&empty);
    let series = |values: &[SampleValue<'_>]| {
        let mut samples = Samples::default();
        for (second, &value) in (1..).zip(values) {
            samples.push_sample(SeriesSample { time_ms: second * 1_000, start_ms: 0, value });
        }
        Series { labels: LabelSet::default(), samples }
    };
    let nothing = json!({"count": "0", "sum": "0"});
    let want = json!([
        {"metric": {}, "values": [[1, "7"]]},
        {"metric": {}, "histograms": [[1, nothing]]},
        {"metric": {}, "values": [[2, "7"], [4, "7"]], "histograms": [[1, nothing], [3, nothing]]},
    ]);
    let all = vec![series(&[float]), series(&[histogram]), series(&[histogram, float, histogram, float])];
    check(Value::Matrix(all), want);
}
