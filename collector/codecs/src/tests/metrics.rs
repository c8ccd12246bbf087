//! Requests with metrics, as prost writes them and as JSON has them.

use super::build::{RECEIVED, RECEIVED_NANOS, attribute, string, wide_limits};
use crate::otlp::records::{RecordLimits, RejectReason, decode_metrics, validate};
use crate::otlp_json;
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{
    Bucket, BucketLayout, DecodedMetrics, MetricKind, NativeHistogram, PointValue, Telemetry, Temporality, ValueKind,
};
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::metrics::v1::{
    Exemplar, ExponentialHistogram, ExponentialHistogramDataPoint, Histogram, HistogramDataPoint, Metric,
    NumberDataPoint, ResourceMetrics, ScopeMetrics, Sum, Summary, SummaryDataPoint, exemplar,
    exponential_histogram_data_point::Buckets, metric, number_data_point, summary_data_point::ValueAtQuantile,
};
use prost::Message;

fn limits() -> RecordLimits {
    RecordLimits { signal: Telemetry::Metrics, ..wide_limits() }
}

fn metric(name: &str, data: metric::Data) -> Metric {
    Metric { name: name.to_owned(), unit: "s".to_owned(), data: Some(data), ..Metric::default() }
}

fn encoded(metrics: Vec<Metric>) -> Vec<u8> {
    let scope_metrics = vec![ScopeMetrics { metrics, ..ScopeMetrics::default() }];
    let resource_metrics = vec![ResourceMetrics { scope_metrics, ..ResourceMetrics::default() }];
    ExportMetricsServiceRequest { resource_metrics }.encode_to_vec()
}

fn histogram(bounds: &[f64], counts: &[u64]) -> Metric {
    let point = HistogramDataPoint {
        time_unix_nano: RECEIVED_NANOS,
        count: counts.iter().sum(),
        sum: Some(4.5),
        bucket_counts: counts.to_vec(),
        explicit_bounds: bounds.to_vec(),
        ..HistogramDataPoint::default()
    };
    metric("wait", metric::Data::Histogram(Histogram { data_points: vec![point], aggregation_temporality: 2 }))
}

#[track_caller]
fn read(body: &[u8]) -> (DecodedMetrics, Vec<(u32, RejectReason)>) {
    let validation = validate(body, &limits(), RECEIVED).unwrap();
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let batch = decode_metrics(body, &rejected).unwrap();
    assert_eq!(batch.len() + rejected.len(), validation.received as usize);
    crate::fuzz::otlp_metrics_protobuf(body);
    (batch, validation.rejected.iter().map(|rejection| (rejection.ordinal, rejection.reason)).collect())
}

#[test]
fn all_kinds_of_points_are_read() {
    let exemplar = Exemplar {
        time_unix_nano: 7,
        trace_id: vec![1; 16],
        span_id: vec![2; 8],
        value: Some(exemplar::Value::AsDouble(0.5)),
        ..Exemplar::default()
    };
    let number = NumberDataPoint {
        attributes: vec![attribute("route", string("/pay"))],
        start_time_unix_nano: 5,
        time_unix_nano: RECEIVED_NANOS,
        exemplars: vec![exemplar],
        value: Some(number_data_point::Value::AsInt(-3)),
        ..NumberDataPoint::default()
    };
    let sum = Sum { data_points: vec![number], aggregation_temporality: 1, is_monotonic: true };
    let exponential = ExponentialHistogramDataPoint {
        time_unix_nano: RECEIVED_NANOS,
        count: 6,
        scale: -1,
        zero_count: 1,
        positive: Some(Buckets { offset: -7, bucket_counts: vec![2, 300] }),
        ..ExponentialHistogramDataPoint::default()
    };
    let exponential = ExponentialHistogram { data_points: vec![exponential], aggregation_temporality: 2 };
    let quantile_values = vec![ValueAtQuantile { quantile: 0.5, value: 3.0 }];
    let summary =
        SummaryDataPoint { time_unix_nano: 9, count: 2, sum: 6.0, quantile_values, ..SummaryDataPoint::default() };
    let body = encoded(vec![
        metric("sent", metric::Data::Sum(sum)),
        histogram(&[0.5, 1.0], &[1, 2, 3]),
        metric("size", metric::Data::ExponentialHistogram(exponential)),
        metric("old", metric::Data::Summary(Summary { data_points: vec![summary] })),
    ]);
    let (batch, rejected) = read(&body);
    assert_eq!(rejected, []);
    let kinds: Vec<MetricKind> = batch.metrics.iter().map(|head| head.kind).collect();
    let cumulative = MetricKind::Histogram(Temporality::Cumulative);
    assert_eq!(kinds, [MetricKind::Counter(Temporality::Delta), cumulative, cumulative, MetricKind::Summary]);
    assert_eq!((&*batch.metrics[0].name, &*batch.metrics[0].unit, batch.start_unix_nano[0]), ("sent", "s", 5));
    assert_eq!((batch.attributes.kind[0], batch.attributes.text.get(0)), (ValueKind::Str, "/pay"));
    assert_eq!((batch.exemplars[0].0, batch.exemplars[0].1.trace_id, batch.exemplars[0].1.value), (0, [1; 16], 0.5));
    assert_eq!(batch.value[0], PointValue::Int(-3));
    let PointValue::Histogram(wait) = &batch.value[1] else { panic!("{:?}", batch.value[1]) };
    assert_eq!((wait.count, wait.sum, &*wait.bounds, &*wait.counts), (6, Some(4.5), &[0.5, 1.0][..], &[1, 2, 3][..]));
    let PointValue::Exponential(size) = &batch.value[2] else { panic!("{:?}", batch.value[2]) };
    assert_eq!(
        (histogram_scale(size), size.zero_count, pairs(&size.positive)),
        (-1, 1.0, vec![(-6, 2.0), (-5, 300.0)])
    );
    let PointValue::Summary(old) = &batch.value[3] else { panic!("{:?}", batch.value[3]) };
    assert_eq!((old.count, old.sum, &*old.quantiles), (2, 6.0, &[(0.5, 3.0)][..]));
}

fn histogram_scale(histogram: &NativeHistogram) -> i8 {
    let BucketLayout::Exponential { scale, .. } = histogram.layout else { panic!("{histogram:?}") };
    scale
}

fn pairs(buckets: &[Bucket]) -> Vec<(i32, f64)> {
    buckets.iter().map(|bucket| (bucket.index, bucket.count)).collect()
}

fn exponential(scale: i32, offset: i32, counts: &[u64]) -> ExponentialHistogramDataPoint {
    let positive = Some(Buckets { offset, bucket_counts: counts.to_vec() });
    ExponentialHistogramDataPoint { scale, positive, ..ExponentialHistogramDataPoint::default() }
}

#[track_caller]
fn read_exponential(point: ExponentialHistogramDataPoint) -> Result<NativeHistogram, RejectReason> {
    let data = ExponentialHistogram { data_points: vec![point], aggregation_temporality: 2 };
    let (batch, rejected) = read(&encoded(vec![metric("size", metric::Data::ExponentialHistogram(data))]));
    match (&batch.value[..], &rejected[..]) {
        ([PointValue::Exponential(histogram)], []) => Ok((**histogram).clone()),
        ([], [(0, reason)]) => Err(*reason),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_exponential_histogram_keeps_its_scale_its_zero_bucket_and_both_signs() {
    let negative = Some(Buckets { offset: -1, bucket_counts: vec![4] });
    let point = ExponentialHistogramDataPoint {
        count: 10,
        sum: Some(2.5),
        zero_count: 3,
        zero_threshold: 0.25,
        negative,
        ..exponential(20, 0, &[1, 0, 2])
    };
    let found = read_exponential(point).unwrap();
    assert_eq!((found.count, found.sum, histogram_scale(&found)), (10.0, 2.5, 20));
    let step = (-20f64).exp2();
    let ranges: Vec<_> = found.ranges().map(|range| (range.upper, range.count)).collect();
    let want = [(-(-step).exp2(), 4.0), (0.25, 3.0), (step.exp2(), 1.0), ((3.0 * step).exp2(), 2.0)];
    assert_eq!(ranges.len(), want.len());
    for (found, want) in ranges.into_iter().zip(want) {
        assert!((found.0 - want.0).abs() < 1e-12 && found.1 == want.1, "{found:?} {want:?}");
    }
}

#[test]
fn a_missing_sum_is_0_if_all_observations_are() {
    let sum_of = |zero_count, counts: &[u64]| {
        read_exponential(ExponentialHistogramDataPoint { sum: None, zero_count, ..exponential(3, 0, counts) })
            .unwrap()
            .sum
    };
    assert_eq!([sum_of(0, &[]), sum_of(200, &[])], [0.0; 2]);
    assert!(sum_of(200, &[1]).is_nan());
}

#[test]
fn the_scale_is_lowered_only_for_too_many_buckets_or_beyond_the_highest() {
    for (buckets, scale) in [(HISTOGRAM_BUCKETS_MAX, 12), (HISTOGRAM_BUCKETS_MAX + 1, 11), (100_000, 7)] {
        let found = read_exponential(exponential(12, 0, &vec![1; buckets])).unwrap();
        let total: f64 = found.positive.iter().map(|bucket| bucket.count).sum();
        assert_eq!((histogram_scale(&found), total, found.count), (scale, buckets as f64, buckets as f64));
    }
    let found = read_exponential(exponential(22, 3, &[1, 1, 1])).unwrap();
    assert_eq!((histogram_scale(&found), pairs(&found.positive)), (20, vec![(1, 1.0), (2, 2.0)]));
    assert_eq!(histogram_scale(&read_exponential(exponential(0, 0, &[])).unwrap()), 20, "it coarsens no sum");
}

#[test]
fn an_exponential_histogram_that_no_doubles_can_fill_is_rejected() {
    for scale in [i32::MIN, -11, 53, i32::MAX] {
        assert_eq!(read_exponential(exponential(scale, 0, &[1])), Err(RejectReason::HistogramLayout));
    }
    for zero_threshold in [-1.0, f64::NAN, f64::INFINITY] {
        let point = ExponentialHistogramDataPoint { zero_threshold, ..exponential(0, 0, &[1]) };
        assert_eq!(read_exponential(point), Err(RejectReason::HistogramLayout));
    }
    for (scale, offset) in [(0, 1_025), (0, -1_076), (20, i32::MAX), (20, i32::MIN), (-10, 2)] {
        assert_eq!(read_exponential(exponential(scale, offset, &[1])), Err(RejectReason::HistogramBuckets));
    }
    for (scale, offset) in [(0, 1_023), (0, -1_075), (20, (1_024 << 20) - 1), (-10, -2), (-10, 0)] {
        assert!(read_exponential(exponential(scale, offset, &[1])).is_ok(), "{scale} {offset}");
    }
}

#[test]
fn a_bad_point_is_rejected_alone() {
    let nameless = metric("", histogram(&[], &[1]).data.unwrap());
    let body = encoded(vec![
        histogram(&[1.0], &[1, 2]),
        histogram(&[1.0], &[1]),
        histogram(&[2.0, 1.0], &[1, 1, 1]),
        nameless,
        histogram(&[], &[]),
        histogram(&[], &[7]),
    ]);
    let (batch, rejected) = read(&body);
    assert_eq!(rejected, [(1, RejectReason::BadBuckets), (2, RejectReason::BadBuckets), (3, RejectReason::Nameless)]);
    assert_eq!(batch.len(), 3);
}

#[test]
fn a_point_with_more_buckets_or_quantiles_than_any_real_one_is_rejected() {
    let most = usize::try_from(crate::limits::BUCKETS_MAX).unwrap();
    let buckets = |count: usize| {
        let bounds: Vec<f64> = (1..count).map(|bound| f64::from(u32::try_from(bound).unwrap())).collect();
        histogram(&bounds, &vec![1; count])
    };
    let summary = |count: usize| {
        let quantile_values = vec![ValueAtQuantile { quantile: 0.5, value: 3.0 }; count];
        let point = SummaryDataPoint { time_unix_nano: RECEIVED_NANOS, quantile_values, ..SummaryDataPoint::default() };
        metric("old", metric::Data::Summary(Summary { data_points: vec![point] }))
    };
    let body = encoded(vec![buckets(most), buckets(most + 1), summary(most), summary(most + 1)]);
    assert_eq!(read(&body).1, [(1, RejectReason::BadBuckets), (3, RejectReason::BadBuckets)]);
}

#[test]
fn a_metric_whose_own_bytes_are_broken_counts_as_one_rejected_point() {
    let mut body = encoded(vec![histogram(&[1.0], &[1, 2])]);
    // ScopeMetrics with a metric whose name is a number.
    body.extend_from_slice(&[0x0a, 0x06, 0x12, 0x04, 0x12, 0x02, 0x08, 0x01]);
    let (batch, rejected) = read(&body);
    assert_eq!((batch.len(), &rejected[..]), (1, &[(1, RejectReason::Unreadable)][..]));
}

#[track_caller]
fn read_json(json: &str) -> DecodedMetrics {
    let mut message = Vec::new();
    otlp_json::to_protobuf(json.as_bytes(), &limits(), &mut message).unwrap();
    crate::fuzz::otlp_metrics_json(json.as_bytes());
    read(&message).0
}

fn with_points(kind: &str, points: &str) -> String {
    let data = format!(
        "\"{kind}\":{{\"aggregationTemporality\":\"AGGREGATION_TEMPORALITY_DELTA\",\"dataPoints\":[{points}]}}"
    );
    format!("{{\"resourceMetrics\":[{{\"scopeMetrics\":[{{\"metrics\":[{{\"name\":\"m\",{data}}}]}}]}}]}}")
}

#[test]
fn json_means_the_same() {
    let batch = read_json(&with_points("sum", "{\"asInt\":\"7\",\"timeUnixNano\":\"1800000000000000000\"}"));
    assert_eq!(
        (batch.metrics[0].kind, &batch.value[0]),
        (MetricKind::UpDownCounter(Temporality::Delta), &PointValue::Int(7))
    );
    let batch = read_json(&with_points(
        "histogram",
        "{\"count\":3,\"sum\":1.5,\"bucketCounts\":[1,\"2\"],\"explicitBounds\":[0.5]}",
    ));
    let PointValue::Histogram(found) = &batch.value[0] else { panic!("{:?}", batch.value[0]) };
    assert_eq!((found.count, found.sum, &*found.bounds, &*found.counts), (3, Some(1.5), &[0.5][..], &[1, 2][..]));
    let buckets = "{\"scale\":-2,\"count\":1,\"positive\":{\"offset\":-3,\"bucketCounts\":[1]}}";
    let batch = read_json(&with_points("exponentialHistogram", buckets));
    let PointValue::Exponential(found) = &batch.value[0] else { panic!("{:?}", batch.value[0]) };
    assert_eq!((histogram_scale(found), pairs(&found.positive)), (-2, vec![(-2, 1.0)]));
}

/// The JavaScript exporter writes what JSON has no word for as `null`, and whole doubles of any size as integers.
#[test]
fn no_number_is_no_value_and_a_large_one_is_a_double() {
    let batch = read_json(&with_points(
        "gauge",
        "{\"asDouble\":null},{\"asInt\":100000000000000000000},{\"asDouble\":\"NaN\"}",
    ));
    assert_eq!(batch.value[..2], [PointValue::Missing, PointValue::Double(1e20)]);
    assert!(matches!(batch.value[2], PointValue::Double(nan) if nan.is_nan()));
}
