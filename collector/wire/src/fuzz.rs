//! Entry points for fuzzers: they take any bytes, and panic when an invariant of this crate is broken.

use crate::WireError;
use crate::inflate::{Coding, Inflater};
use crate::limits;
use crate::otlp::records::{RecordLimits, Survey, decode, decode_metrics, survey};
use crate::otlp_json as json;
use basics::{Timestamp, carry_on};
use model::{PointValue, Signal, Telemetry};

const RECEIVED: Timestamp = Timestamp(1_800_000_000_000_000_000);
const INFLATED_BYTES_MAX: u64 = 1 << 20;

/// Limits that reject some of what random bytes hold, and not all of it.
fn limits(signal: Telemetry) -> RecordLimits {
    RecordLimits {
        signal,
        records_max: limits::RECORDS_MAX,
        record_bytes_max: limits::RECORD_BYTES_MAX,
        attributes_max: 8,
        depth_max: 8,
        oldest: Timestamp(0),
        newest: Timestamp(i64::MAX / 2),
    }
}

/// Log records in protobuf.
pub fn otlp_logs_protobuf(body: &[u8]) {
    otlp_protobuf(Telemetry::Logs, body);
}

/// Log records in JSON.
pub fn otlp_logs_json(body: &[u8]) {
    otlp_json(Telemetry::Logs, body);
}

/// Spans in protobuf.
pub fn otlp_spans_protobuf(body: &[u8]) {
    otlp_protobuf(Telemetry::Spans, body);
}

/// Spans in JSON.
pub fn otlp_spans_json(body: &[u8]) {
    otlp_json(Telemetry::Spans, body);
}

/// Metrics in protobuf.
pub fn otlp_metrics_protobuf(body: &[u8]) {
    otlp_protobuf(Telemetry::Metrics, body);
}

/// Metrics in JSON.
pub fn otlp_metrics_json(body: &[u8]) {
    otlp_json(Telemetry::Metrics, body);
}

/// A request that passes the survey decodes, with the same count and within the estimated memory.
fn otlp_protobuf(signal: Telemetry, body: &[u8]) {
    if let Ok(survey) = survey(body, &limits(signal), RECEIVED) {
        check_decodes(signal, body, &survey);
    }
}

/// A request that transcodes can be surveyed and decoded.
fn otlp_json(signal: Telemetry, body: &[u8]) {
    let mut message = Vec::new();
    let Ok(notes) = json::to_protobuf(body, &limits(signal), &mut message) else { return };
    assert!(message.len() <= body.len() * json::growth_max(signal), "{} bytes became {}", body.len(), message.len());
    let survey = match survey(&message, &limits(signal), RECEIVED) {
        Ok(survey) => survey,
        Err(error) => {
            assert!(
                !matches!(
                    error,
                    WireError::Protobuf(_) | WireError::NoLogs(_) | WireError::NoSpans(_) | WireError::NoMetrics(_)
                ),
                "transcoded protobuf is sound: {error}"
            );
            return;
        }
    };
    assert!(notes.invalid_trace_ids == 0 || survey.received > 0);
    check_decodes(signal, &message, &survey);
}

fn check_decodes(signal: Telemetry, body: &[u8], survey: &Survey) {
    let rejected: Vec<u32> = survey.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let signal = match signal {
        Telemetry::Logs => Signal::Logs,
        Telemetry::Spans => Signal::Spans,
        Telemetry::Metrics => return check_decodes_metrics(body, survey, &rejected),
    };
    let batch = decode(signal, body, &rejected).expect("what was surveyed is decoded");
    assert_eq!(batch.len() + rejected.len(), survey.received as usize);
    assert_eq!(batch.attributes.ends.len(), batch.len());
    assert_eq!(batch.attributes.text.len(), batch.attributes.key.len());
    let (body_text, _) = batch.body.as_parts();
    let (attribute_text, _) = batch.attributes.text.as_parts();
    let least = body_text.len() + attribute_text.len() + batch.len() * 80 + batch.attributes.key.len() * 20;
    assert!(least as u64 <= survey.head_bytes, "estimated {} bytes, holds {least}", survey.head_bytes);
}

fn check_decodes_metrics(body: &[u8], survey: &Survey, rejected: &[u32]) {
    let batch = decode_metrics(body, rejected).expect("what was surveyed is decoded");
    assert_eq!(batch.len() + rejected.len(), survey.received as usize);
    assert_eq!(batch.attributes.ends.len(), batch.len());
    assert_eq!([batch.value.len(), batch.time_unix_nano.len(), batch.start_unix_nano.len()], [batch.len(); 3]);
    let (attribute_text, _) = batch.attributes.text.as_parts();
    let lists: usize = batch.value.iter().map(items_of).sum();
    let least = attribute_text.len() + batch.len() * 40 + batch.attributes.key.len() * 20 + lists * 8;
    assert!(least as u64 <= survey.head_bytes, "estimated {} bytes, holds {least}", survey.head_bytes);
}

fn items_of(value: &PointValue) -> usize {
    match value {
        PointValue::Missing | PointValue::Int(_) | PointValue::Double(_) => 0,
        PointValue::Histogram(histogram) => histogram.bounds.len() + histogram.counts.len(),
        PointValue::Exponential(histogram) => histogram.positive.counts.len() + histogram.negative.counts.len(),
        PointValue::Summary(summary) => summary.quantiles.len() * 2,
    }
}

/// The output never exceeds the limit. The first byte chooses the coding.
pub fn inflate(input: &[u8]) {
    let Some((first, body)) = input.split_first() else { return };
    let coding = if first & 1 == 0 { Coding::Gzip } else { Coding::Zstd };
    let mut inflater = Inflater::new(coding, INFLATED_BYTES_MAX);
    let mut out = Vec::new();
    for chunk in body.chunks(usize::from(*first) + 1) {
        let result = inflater.push(chunk, &mut out);
        assert!(out.len() as u64 <= INFLATED_BYTES_MAX);
        if result.is_err() {
            return;
        }
    }
    carry_on(inflater.finish(&mut out), "a body that ends too early is refused, which is all that is asked");
    assert!(out.len() as u64 <= INFLATED_BYTES_MAX);
}
