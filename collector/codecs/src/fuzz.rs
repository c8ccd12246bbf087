//! Entry points for fuzzers: they take any bytes, and panic when an invariant of this crate is broken.

mod memory;

pub use memory::{DECODERS, Decoder, Reserve};

use crate::CodecError;
use crate::inflate::{Coding, Inflater};
use crate::limits;
use crate::log_file::{FileSettings, LogFile, Origin};
use crate::otlp::records::{RecordLimits, Validation, decode, decode_metrics, validate};
use crate::otlp::schema::{any_value, export_request, log_record, resource_records, scope_records};
use crate::otlp_json as json;
use crate::protobuf::MessageWriter;
use crate::remote_write::v2;
use crate::translation::RequestBuilder;
use crate::{elasticsearch, exposition, loki, syslog, zipkin};
use basics::{Timestamp, ignore_error};
use log_parser::Bounds;
use log_parser::limits::{LINE_AGE_MAX, LINE_CLOCK_SKEW_MAX};
use model::{PointValue, Signal, Telemetry, ValueKind, Zone};

const RECEIVED: Timestamp = Timestamp(1_800_000_000_000_000_000);
const PEER: core::net::IpAddr = core::net::IpAddr::V4(core::net::Ipv4Addr::LOCALHOST);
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

/// A line as the body of a record: it is kept as sent, and what is read from it stays within its bounds.
pub fn log_line(line: &[u8]) {
    let path = [
        any_value::STRING,
        log_record::BODY,
        scope_records::RECORDS,
        resource_records::SCOPES,
        export_request::RESOURCES,
    ];
    let request = path.into_iter().fold(line.to_vec(), |inner, number| {
        let mut outer = Vec::new();
        MessageWriter::new(&mut outer).bytes(number, &inner);
        outer
    });
    let Ok(validation) = validate(&request, &limits(Telemetry::Logs), RECEIVED) else { return };
    let Some(sent) = decode(Signal::Logs, &request, &[]).ok() else {
        return;
    };
    if !validation.rejected.is_empty() {
        return;
    }
    let mut batch = sent.clone();
    log_parser::fill(
        &mut batch,
        &Bounds { received: RECEIVED, oldest: Timestamp(0), head_bytes: validation.head_bytes },
    );
    assert_eq!(batch.body, sent.body);
    assert!(
        log_parser::charged_bytes(&batch) <= validation.head_bytes,
        "the estimate of {} is too low",
        validation.head_bytes
    );
    let believed = RECEIVED.saturating_sub(LINE_AGE_MAX)..=RECEIVED.saturating_add(LINE_CLOCK_SKEW_MAX);
    assert!(batch.time_unix_nano.iter().all(|time| *time == 0 || believed.contains(&Timestamp(time.cast_signed()))));
    assert!(batch.severity.iter().all(|severity| *severity <= 24));
    let text = batch.body.get(0);
    assert!(model::message_in_body(ValueKind::Str, text).is_none_or(|message| message.len() <= text.len()));
}

/// A push request of Loki, in JSON and in protobuf.
pub fn loki(body: &[u8]) {
    translated(Telemetry::Logs, |out| loki::from_json(body, out));
    translated(Telemetry::Logs, |out| loki::from_protobuf(body, out));
}

/// A bulk request of Elasticsearch: each item that is a record is one.
pub fn elasticsearch(body: &[u8]) {
    translated(Telemetry::Logs, |out| {
        let items = elasticsearch::from_bulk(body, "logs", out)?.items;
        assert_eq!(items.iter().filter(|item| item.is_record).count(), out.record_count());
        Ok(())
    });
}

/// Spans of Zipkin, in JSON and in protobuf.
pub fn zipkin(body: &[u8]) {
    translated(Telemetry::Spans, |out| zipkin::from_json(body, out));
    translated(Telemetry::Spans, |out| zipkin::from_protobuf(body, out));
}

/// A stream of syslog messages.
pub fn syslog(stream: &[u8]) {
    translated(Telemetry::Logs, |out| {
        let mut framer = syslog::Framer::default();
        let mut batch = syslog::MessageBatch::default();
        for piece in stream.chunks(37) {
            framer.push(piece);
            while let Some(message) = framer.next_message() {
                batch.push_frame(message, PEER);
            }
        }
        batch.push_frame(framer.rest(), PEER);
        batch.translate(&syslog::SenderZones::new(syslog::SenderZone::Detected(Zone::Utc)), out)
    });
}

/// A log file, or a table: all of it is written in the end.
pub fn log_file(bytes: &[u8]) {
    let path = if bytes.len().is_multiple_of(4) { "/var/log/shop.csv" } else { "/var/log/shop.log" };
    translated(Telemetry::Logs, |out| {
        let mut file = LogFile::new(Origin::new(path, None, Vec::new()), FileSettings::in_zone(Zone::Utc), None, 0);
        for piece in bytes.chunks(37) {
            file.push(piece, out);
        }
        file.finish(out);
        assert_eq!(file.written_offset(), bytes.len() as u64);
        Ok(())
    });
}

/// The page of an exporter, in both syntaxes.
pub fn exposition(body: &[u8]) {
    for syntax in [exposition::Syntax::Text, exposition::Syntax::OpenMetrics] {
        let mut page = exposition::Page::new(body, syntax);
        while let Ok(Some(line)) = page.next_line() {
            let exposition::Line::Sample(sample) = line else { continue };
            assert!(exposition::labels(sample.series).iter().all(|labels| labels.is_sorted() && !labels.is_empty()));
            assert!(exposition::exemplar(sample.exemplar).is_none() || syntax == exposition::Syntax::OpenMetrics);
        }
    }
}

/// A translation is sound OTLP with the records that it counted, also once it is normalized.
fn translated(signal: Telemetry, translate: impl FnOnce(&mut RequestBuilder) -> Result<(), CodecError>) {
    let mut out = RequestBuilder::new(RECEIVED);
    let Ok(()) = translate(&mut out) else { return };
    let count = out.record_count();
    let bytes_max = out.bytes();
    let request = out.finish();
    assert!(request.len() <= bytes_max + 64, "{} bytes, but {bytes_max} were announced", request.len());
    let validation = match validate(&request, &limits(signal), RECEIVED) {
        Ok(validation) => validation,
        Err(error) => return assert!(!matches!(error, CodecError::Protobuf(_)), "a translation is sound: {error}"),
    };
    assert_eq!(validation.received as usize, count);
    check_decodes(signal, &request, &validation);
    if let Some((normalized, _)) =
        crate::normalize::normalize_unmasked(&request, &validation, &limits(signal), RECEIVED)
    {
        otlp_protobuf(signal, &normalized);
    }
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

/// A request that passes validation decodes, with the same count and within the estimated memory.
fn otlp_protobuf(signal: Telemetry, body: &[u8]) {
    if let Ok(validation) = validate(body, &limits(signal), RECEIVED) {
        check_decodes(signal, body, &validation);
    }
}

/// A request that transcodes can be validated and decoded.
fn otlp_json(signal: Telemetry, body: &[u8]) {
    let mut message = Vec::new();
    let Ok(notes) = json::to_protobuf(body, &limits(signal), &mut message) else { return };
    assert!(message.len() <= body.len() * json::growth_max(signal), "{} bytes became {}", body.len(), message.len());
    let validation = match validate(&message, &limits(signal), RECEIVED) {
        Ok(validation) => validation,
        Err(error) => {
            assert!(
                !matches!(
                    error,
                    CodecError::Protobuf(_) | CodecError::NoLogs(_) | CodecError::NoSpans(_) | CodecError::NoMetrics(_)
                ),
                "transcoded protobuf is sound: {error}"
            );
            return;
        }
    };
    assert!(notes.invalid_trace_ids == 0 || validation.received > 0);
    check_decodes(signal, &message, &validation);
}

fn check_decodes(signal: Telemetry, body: &[u8], validation: &Validation) {
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let signal = match signal {
        Telemetry::Logs => Signal::Logs,
        Telemetry::Spans => Signal::Spans,
        Telemetry::Metrics => return check_decodes_metrics(body, validation, &rejected),
    };
    let mut batch = decode(signal, body, &rejected).expect("what was surveyed is decoded");
    if signal == Signal::Logs {
        log_parser::fill(
            &mut batch,
            &Bounds { received: RECEIVED, oldest: Timestamp(0), head_bytes: validation.head_bytes },
        );
    }
    assert_eq!(batch.len() + rejected.len(), validation.received as usize);
    assert_eq!(batch.attributes.ends.len(), batch.len());
    assert_eq!(batch.attributes.text.len(), batch.attributes.key.len());
    let (body_text, _) = batch.body.as_parts();
    let (attribute_text, _) = batch.attributes.text.as_parts();
    let least = body_text.len() + attribute_text.len() + batch.len() * 80 + batch.attributes.key.len() * 20;
    assert!(least as u64 <= validation.head_bytes, "estimated {} bytes, holds {least}", validation.head_bytes);
}

fn check_decodes_metrics(body: &[u8], validation: &Validation, rejected: &[u32]) {
    let batch = decode_metrics(body, rejected).expect("what was surveyed is decoded");
    assert_eq!(batch.len() + rejected.len(), validation.received as usize);
    assert_eq!(batch.attributes.ends.len(), batch.len());
    assert_eq!([batch.value.len(), batch.time_unix_nano.len(), batch.start_unix_nano.len()], [batch.len(); 3]);
    let (attribute_text, _) = batch.attributes.text.as_parts();
    let lists: usize = batch.value.iter().map(count_items).sum();
    let least = attribute_text.len() + batch.len() * 40 + batch.attributes.key.len() * 20 + lists * 8;
    assert!(least as u64 <= validation.head_bytes, "estimated {} bytes, holds {least}", validation.head_bytes);
}

fn count_items(value: &PointValue) -> usize {
    match value {
        PointValue::Missing | PointValue::Int(_) | PointValue::Double(_) => 0,
        PointValue::Histogram(histogram) => histogram.bounds.len() + histogram.counts.len(),
        PointValue::Exponential(histogram) => 2 * histogram.bucket_count(),
        PointValue::Summary(summary) => summary.quantiles.len() * 2,
    }
}

/// Remote write: what is validated is read. The first byte chooses the version.
pub fn remote_write(input: &[u8]) {
    let Some((first, mut body)) = input.split_first() else { return };
    let limits = limits(Telemetry::Metrics);
    let mut expanded = Vec::new();
    if first % 2 == 0 {
        let Ok(bytes_max) = v2::expanded_bytes(body) else { return };
        let Ok(()) = v2::expand(body, &mut expanded) else { return };
        assert!(expanded.len() as u64 <= bytes_max, "estimated {bytes_max} bytes, wrote {}", expanded.len());
        body = &expanded;
    }
    let Ok(validation) = crate::remote_write::validate(body, &limits) else { return };
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let mut records = rejected.len();
    let mut exemplars = 0;
    let mut bytes = 0;
    let metadata = crate::remote_write::read(body, &rejected, &limits, |_, samples, of_series| {
        records += samples.len();
        exemplars += of_series.len();
        for histogram in samples.iter().filter_map(|sample| sample.histogram.as_ref()) {
            for buckets in [&histogram.positive, &histogram.negative] {
                assert!(buckets.is_sorted_by(|current, next| current.index < next.index), "{histogram:?}");
            }
            bytes += histogram.bytes() as u64;
        }
    });
    assert_eq!(metadata.expect("what was surveyed is read").is_empty(), !validation.has_metadata);
    assert_eq!((records, exemplars), (validation.received as usize, validation.written.exemplars as usize));
    assert!(bytes <= validation.head_bytes, "estimated {} bytes, holds {bytes}", validation.head_bytes);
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
    ignore_error(inflater.finish(&mut out), "a body that ends too early is refused, which is all that is asked");
    assert!(out.len() as u64 <= INFLATED_BYTES_MAX);
}
