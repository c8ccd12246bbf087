//! Whole requests, read back by another implementation of protobuf.

use super::presets;
use crate::{MARKER, MaskError, MaskJob, MaskedRequest, RequestForm, mask_request, without_tags};
use codecs::MessageWriter;
use model::Telemetry;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, ArrayValue, InstrumentationScope, KeyValue, KeyValueList};
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs};
use opentelemetry_proto::tonic::metrics::v1 as metrics;
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span, Status, span};
use prost::Message;

const CARD: &str = "4111111111111111";
const LOGS: RequestForm = RequestForm::Otlp(Telemetry::Logs);

fn masked(form: RequestForm, body: &[u8], left_out: &[u32]) -> MaskedRequest {
    mask_request(
        body,
        &MaskJob {
            form,
            rules: &[&presets()],
            left_out,
            bytes_max: 1 << 16,
            tagger: None,
            suspects: None,
            received: None,
        },
    )
    .unwrap()
}

fn pair(key: &str, value: Value) -> KeyValue {
    KeyValue { key: key.into(), value: Some(AnyValue { value: Some(value) }), ..KeyValue::default() }
}

fn list(values: Vec<Value>) -> Value {
    Value::ArrayValue(ArrayValue { values: values.into_iter().map(|value| AnyValue { value: Some(value) }).collect() })
}

/// Attributes of every kind, with `card` as their secret.
fn attributes(card: &str) -> Vec<KeyValue> {
    let text = |text: &str| Value::StringValue(text.into());
    let or_marker = |value: Value| if card == MARKER { text(MARKER) } else { value };
    let inner = Value::KvlistValue(KeyValueList { values: vec![pair("Password", or_marker(Value::IntValue(7)))] });
    vec![
        pair("http.request.header.authorization", or_marker(list(vec![text("x")]))),
        pair("deep", list(vec![inner, text(card), text("--password"), or_marker(text("x")), text("y")])),
        pair("int", or_marker(Value::IntValue(4_111_111_111_111_111))),
        pair("double", or_marker(Value::DoubleValue(4_111_111_111_111_111.0))),
        pair("order.id", Value::IntValue(4_111_111_111_111_111)),
        pair("bytes", Value::BytesValue(card.into())),
        pair(card, Value::IntValue(-1)),
        pair("token", text("")),
        pair("has_password", Value::BoolValue(true)),
    ]
}

fn resource(card: &str) -> Option<Resource> {
    Some(Resource { attributes: attributes(card), ..Resource::default() })
}

fn scope(card: &str) -> Option<InstrumentationScope> {
    Some(InstrumentationScope {
        name: card.into(),
        version: "1".into(),
        attributes: attributes(card),
        dropped_attributes_count: 1,
    })
}

fn logs(card: &str, times: &[&[u64]]) -> Vec<u8> {
    let record = |time: &u64| LogRecord {
        time_unix_nano: *time,
        observed_time_unix_nano: 2,
        severity_number: 9,
        severity_text: "INFO".into(),
        body: Some(AnyValue { value: Some(Value::StringValue(format!("{} {card}", "a".repeat(115)))) }),
        attributes: attributes(card),
        dropped_attributes_count: 3,
        flags: 1,
        trace_id: vec![1; 16],
        span_id: vec![2; 8],
        event_name: card.into(),
    };
    let of_resource = |times: &&[u64]| ResourceLogs {
        resource: resource(card),
        scope_logs: vec![ScopeLogs {
            scope: scope(card),
            log_records: times.iter().map(record).collect(),
            schema_url: card.into(),
        }],
        schema_url: card.into(),
    };
    ExportLogsServiceRequest { resource_logs: times.iter().map(of_resource).collect() }.encode_to_vec()
}

fn spans(card: &str) -> Vec<u8> {
    let span = Span {
        trace_id: vec![1; 16],
        span_id: vec![2; 8],
        parent_span_id: vec![3; 8],
        trace_state: card.into(),
        flags: 1,
        name: card.into(),
        kind: 2,
        start_time_unix_nano: 1,
        end_time_unix_nano: 2,
        attributes: attributes(card),
        dropped_attributes_count: 1,
        events: vec![span::Event {
            time_unix_nano: 1,
            name: card.into(),
            attributes: attributes(card),
            dropped_attributes_count: 1,
        }],
        dropped_events_count: 1,
        links: vec![span::Link {
            trace_id: vec![4; 16],
            attributes: attributes(card),
            flags: 1,
            ..span::Link::default()
        }],
        dropped_links_count: 1,
        status: Some(Status { message: card.into(), code: 2 }),
    };
    let scope_spans = vec![ScopeSpans { scope: scope(card), spans: vec![span], ..ScopeSpans::default() }];
    let resource_spans = vec![ResourceSpans { resource: resource(card), scope_spans, ..ResourceSpans::default() }];
    ExportTraceServiceRequest { resource_spans }.encode_to_vec()
}

/// One metric of each of the first `kinds` kinds, with one point each.
fn points(card: &str, kinds: usize) -> Vec<u8> {
    use metrics::metric::Data;
    let exemplars =
        vec![metrics::Exemplar { filtered_attributes: attributes(card), time_unix_nano: 1, ..Default::default() }];
    let value = Some(metrics::number_data_point::Value::AsInt(4_111_111_111_111_111));
    let number = metrics::NumberDataPoint {
        attributes: attributes(card),
        exemplars: exemplars.clone(),
        value,
        ..Default::default()
    };
    let histogram = metrics::HistogramDataPoint {
        attributes: attributes(card),
        exemplars: exemplars.clone(),
        bucket_counts: vec![1, 2],
        explicit_bounds: vec![0.5],
        sum: Some(1.0),
        ..Default::default()
    };
    let positive = Some(metrics::exponential_histogram_data_point::Buckets { offset: -1, bucket_counts: vec![1, 300] });
    let exponential = metrics::ExponentialHistogramDataPoint {
        attributes: attributes(card),
        exemplars,
        positive,
        ..Default::default()
    };
    let quantile_values = vec![metrics::summary_data_point::ValueAtQuantile { quantile: 0.5, value: 2.0 }];
    let summary = metrics::SummaryDataPoint { attributes: attributes(card), quantile_values, ..Default::default() };
    let all = [
        Data::Gauge(metrics::Gauge { data_points: vec![number.clone()] }),
        Data::Sum(metrics::Sum { data_points: vec![number], aggregation_temporality: 1, is_monotonic: true }),
        Data::Histogram(metrics::Histogram { data_points: vec![histogram], aggregation_temporality: 2 }),
        Data::ExponentialHistogram(metrics::ExponentialHistogram {
            data_points: vec![exponential],
            aggregation_temporality: 2,
        }),
        Data::Summary(metrics::Summary { data_points: vec![summary] }),
    ];
    let metrics = all
        .into_iter()
        .take(kinds)
        .map(|data| metrics::Metric {
            name: "m".into(),
            description: card.into(),
            unit: "s".into(),
            metadata: attributes(card),
            data: Some(data),
        })
        .collect();
    let scope_metrics = vec![metrics::ScopeMetrics { scope: scope(card), metrics, ..Default::default() }];
    let resource_metrics =
        vec![metrics::ResourceMetrics { resource: resource(card), scope_metrics, ..Default::default() }];
    ExportMetricsServiceRequest { resource_metrics }.encode_to_vec()
}

/// Series of remote write, each with its value of the label `token` and its fields: 2 is a sample, 4 a native histogram.
fn series(all: &[(&str, &[u32])]) -> Vec<u8> {
    let mut body = Vec::new();
    let mut out = MessageWriter::new(&mut body);
    for (token, fields) in all {
        let series = out.begin(1);
        for (name, value) in [("__name__", "up"), ("token", token)] {
            let label = out.begin(1);
            out.bytes(1, name.as_bytes());
            out.bytes(2, value.as_bytes());
            out.end_short(label);
        }
        // The time is field 2 of a sample and field 15 of a histogram.
        for field in *fields {
            out.bytes(*field, &[if *field == 4 { 120 } else { 16 }, 1]);
        }
        out.end_short(series);
    }
    body
}

#[test]
fn every_text_of_every_signal_is_masked_and_all_else_is_copied() {
    assert_eq!(masked(LOGS, &logs(CARD, &[&[1]]), &[]).message, logs(MARKER, &[&[1]]));
    assert_eq!(masked(RequestForm::Otlp(Telemetry::Spans), &spans(CARD), &[]).message, spans(MARKER));
    assert_eq!(masked(RequestForm::Otlp(Telemetry::Metrics), &points(CARD, 5), &[]).message, points(MARKER, 5));
    // Eight in each of three lists of attributes, and five texts.
    assert_eq!(masked(LOGS, &logs(CARD, &[&[1]]), &[]).counts, [29]);
}

#[test]
fn keys_are_found_in_brackets_and_beside_their_values() {
    let request = |secret: &str| {
        let text = |text: &str| Value::StringValue(text.into());
        let entry = |name: &str, value: &str| {
            Value::KvlistValue(KeyValueList { values: vec![pair("value", text(value)), pair("name", text(name))] })
        };
        let attributes = vec![
            pair("user[password]", text(secret)),
            pair("http.request.header.cookie.0", text(secret)),
            pair("env", list(vec![entry("DB_PASSWORD", secret), entry("HOST", "db")])),
            pair("headers", list(vec![text("X-Api-Key"), text(secret), text("Host"), text("shop")])),
        ];
        let resource = Some(Resource { attributes, ..Resource::default() });
        ExportLogsServiceRequest { resource_logs: vec![ResourceLogs { resource, ..Default::default() }] }
            .encode_to_vec()
    };
    assert_eq!(masked(LOGS, &request("S"), &[]).message, request(MARKER));
}

#[test]
fn records_are_left_out_by_ordinal_and_take_their_empty_envelopes_along() {
    assert_eq!(masked(LOGS, &logs(CARD, &[&[1, 2], &[3], &[4]]), &[0, 2]).message, logs(MARKER, &[&[2], &[4]]));
    assert_eq!(masked(RequestForm::Otlp(Telemetry::Metrics), &points(CARD, 5), &[3, 4]).message, points(MARKER, 3));
    let written = series(&[("a", &[4, 2]), ("b", &[2]), ("c", &[2])]);
    assert_eq!(masked(RequestForm::RemoteWrite, &written, &[1, 2]).message, series(&[(MARKER, &[2]), (MARKER, &[2])]));
}

#[test]
fn unknown_and_broken_fields_are_not_copied() {
    let mut body = series(&[("a", &[2])]);
    let mut out = MessageWriter::new(&mut body);
    out.bytes(99, b"hunter2");
    out.bytes(3, b"\x12\x7fhunter2");
    assert_eq!(masked(RequestForm::RemoteWrite, &body, &[]).message, series(&[(MARKER, &[2])]));
}

#[test]
fn tags_keep_series_apart_and_can_be_skipped() {
    let rules = [&presets()];
    let tagged = |seed: u64| {
        let job = MaskJob {
            form: RequestForm::RemoteWrite,
            rules: &rules,
            left_out: &[],
            bytes_max: 1 << 16,
            tagger: Some(&|secret: &[u8]| (u64::from(secret[0]) + seed) << 16),
            suspects: None,
            received: None,
        };
        mask_request(&series(&[("a", &[2]), ("b", &[2])]), &job).unwrap().message
    };
    assert_eq!(tagged(0), series(&[("[masked:000000000061]", &[2]), ("[masked:000000000062]", &[2])]));
    let untagged = |message: Vec<u8>| {
        let mut rest = Vec::new();
        without_tags(&message, |piece| rest.extend_from_slice(piece));
        rest
    };
    assert_eq!(untagged(tagged(0)), untagged(tagged(7)));
}

#[test]
fn the_output_stays_within_its_limit() {
    let rules = [&presets()];
    let job = MaskJob::new(LOGS, &rules, 5_000);
    assert_eq!(mask_request(&logs(CARD, &[&[1, 2, 3]]), &job).unwrap_err(), MaskError::TooLong);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn no_changed_byte_breaks_the_promises_of_masking() {
        let bodies = [logs(CARD, &[&[1]]), spans(CARD), points(CARD, 2), series(&[("a", &[4, 2]), ("b", &[2, 3])])];
        for (form, body) in (0..).zip(bodies) {
            let mut input = [&[form][..], &body].concat();
            for at in 1..input.len() {
                input[at] ^= 1 << (at % 8);
                crate::fuzz::mask(&input);
                input[at] ^= 1 << (at % 8);
            }
        }
    }
}

#[test]
fn a_metric_may_name_a_kubernetes_secret() {
    let is_kept = |name: &str, value: &str| {
        let mut labels = Vec::new();
        let mut request = Vec::new();
        codecs::remote_write::write::push_labels([(name, value)], &mut labels);
        codecs::remote_write::write::push_sample(&labels, 1, 1.0, None, &mut request);
        masked(RequestForm::RemoteWrite, &request, &[]).counts == [0]
    };
    assert!(!is_kept("secret", "hunter2"));
    assert!(is_kept("secret", "shop-tls") && is_kept("secret", "sh.helm.release.v1.shop.v7"));
    assert!(
        !is_kept("secret", "Hunter2") && !is_kept("secret", &"a1".repeat(16)) && !is_kept("client_secret", "shop-tls")
    );
}
