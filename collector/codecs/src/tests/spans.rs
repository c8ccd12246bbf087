//! Spans: every field arrives, in protobuf as in JSON, and a bad one costs itself.

use super::build::{RECEIVED, wide_limits};
use crate::CodecError;
use crate::otlp::records::{RecordLimits, RejectReason, decode, validate};
use crate::otlp_json::to_protobuf;
use basics::Timestamp;
use model::{AddedAttribute, AddedAttributes, DecodedRecords, Signal, SpanKind, SpanStatus, Telemetry, Value};
use testkit::fuzz_corpus::seeds;

fn limits() -> RecordLimits {
    RecordLimits { signal: Telemetry::Spans, ..wide_limits() }
}

fn seed(target: &str, name: &str) -> Vec<u8> {
    let seeds = seeds(target);
    seeds.iter().find(|seed| seed.name == name).unwrap_or_else(|| panic!("{target} has no {name}")).bytes.clone()
}

pub(super) fn taken(body: &[u8]) -> (DecodedRecords, Vec<RejectReason>) {
    let validation = validate(body, &limits(), RECEIVED).unwrap();
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let reasons = validation.rejected.iter().map(|rejection| rejection.reason).collect();
    (decode(Signal::Spans, body, &rejected).unwrap(), reasons)
}

pub(super) fn transcoded(json: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    to_protobuf(json, &limits(), &mut message).unwrap();
    message
}

/// The attributes of a span, as values.
fn attributes(batch: &DecodedRecords, row: usize) -> Vec<(String, Value)> {
    let rows = &batch.attributes;
    let value = |entry: usize| match rows.kind[entry] {
        model::ValueKind::Array | model::ValueKind::Map => Value::parse_text_form(rows.text.get(entry)).unwrap(),
        model::ValueKind::Int => Value::Int(rows.bits[entry].cast_signed()),
        _ => Value::Str(rows.text.get(entry).into()),
    };
    rows.entries(row).map(|entry| (rows.keys[rows.key[entry] as usize].to_string(), value(entry))).collect()
}

#[test]
fn every_field_of_a_span_arrives() {
    let (batch, rejected) = taken(&seed("otlp_spans_protobuf", "every_field"));
    assert_eq!((batch.len(), rejected.len()), (1, 0));
    assert_eq!((batch.body.get(0), batch.flags[0], batch.dropped_attributes[0]), ("GET /", 257, 1));
    let spans = &batch.spans;
    assert_eq!((spans.duration[0], spans.parent_span_id[0][7]), (250_000_000, 0xb8));
    assert_eq!((spans.kind[0], spans.status[0]), (SpanKind::Server.number(), SpanStatus::Error.number()));
    let added = AddedAttributes(spans.added[0]);
    // The others are marks of the decoder.
    let sent: Vec<&str> =
        AddedAttribute::ALL.map(AddedAttribute::key).into_iter().filter(|key| !key.starts_with("outrigger.")).collect();
    assert_eq!(added.count(), sent.len());
    let attributes = attributes(&batch, 0);
    let behind: Vec<&str> = attributes[6..].iter().map(|(key, _)| key.as_str()).collect();
    assert_eq!(behind, sent);
    let text = |key: &str| attributes.iter().find(|(name, _)| name == key).unwrap().1.to_string();
    assert_eq!(text("status_message"), "\"stock did not answer\"");
    let events = text("events");
    for part in
        ["2027-01-15T07:59:59.100Z", "exception.type", "Timeout", "\"deep\":[7]", "\"dropped_attributes_count\":4"]
    {
        assert!(events.contains(part), "{part} in {events}");
    }
    assert!(text("links").contains("00f067aa0ba902b9") && text("dropped_links_count") == "3");
}

#[test]
fn json_and_protobuf_mean_the_same_spans() {
    for name in ["one_span", "every_field", "empty_spans", "two_services"] {
        let from_json = taken(&transcoded(&seed("otlp_spans_json", name)));
        assert_eq!(from_json, taken(&seed("otlp_spans_protobuf", name)), "{name}");
    }
    let (batch, _) = taken(&transcoded(&seed("otlp_spans_json", "names_with_enums")));
    assert_eq!((batch.spans.kind[0], batch.spans.status[0]), (SpanKind::Client.number(), SpanStatus::Error.number()));
}

#[test]
fn odd_spans_are_kept_and_a_time_that_is_none_costs_its_span() {
    let (batch, rejected) = taken(&transcoded(&seed("otlp_spans_json", "odd_spans")));
    assert_eq!(rejected, [RejectReason::TimeUnreadable]);
    assert_eq!(batch.len(), 5);
    assert_eq!((batch.trace_id[0], batch.spans.parent_span_id[0]), ([0; 16], [0; 8]), "invalid ids are none");
    assert_eq!(batch.spans.duration[1], -250_000_000, "an end before the start is kept");
    assert_eq!((batch.spans.duration[2], batch.time_unix_nano[2] > 0), (0, true), "the end stands in for a start");
    assert_eq!((batch.spans.kind[4], batch.spans.status[4]), (0, 0), "numbers that OTLP does not have say nothing");
}

#[test]
fn a_value_too_deep_in_an_event_rejects_its_span_alone() {
    let limits = RecordLimits { depth_max: 5, ..limits() };
    let validation = validate(&seed("otlp_spans_protobuf", "two_services"), &limits, RECEIVED).unwrap();
    let reasons: Vec<RejectReason> = validation.rejected.iter().map(|rejection| rejection.reason).collect();
    assert_eq!((validation.received, reasons), (2, vec![RejectReason::TooDeep]));
}

#[test]
fn logs_sent_as_traces_are_reported_where_they_belong() {
    let logs = seed("otlp_logs_protobuf", "one_record");
    let error = validate(&logs, &limits(), Timestamp(0)).unwrap_err();
    assert!(matches!(error, CodecError::NoSpans(_)), "{error}");
    assert!(error.to_string().contains("/v1/logs"), "{error}");
    let json = br#"{"resourceLogs":[]}"#;
    let notes = to_protobuf(json, &limits(), &mut Vec::new()).unwrap();
    assert!(notes.warnings[0].contains("/v1/logs, not /v1/traces"), "{:?}", notes.warnings);
}

#[test]
fn a_callee_under_its_new_name_is_known_by_both() {
    let span = |attributes: &[(&str, &str)]| {
        let pair = |(key, value): &(&str, &str)| serde_json::json!({ "key": key, "value": { "stringValue": value } });
        serde_json::json!({
            "traceId": super::translated::TRACE, "spanId": super::translated::SPAN, "name": "pay", "kind": 3,
            "startTimeUnixNano": RECEIVED.0.to_string(), "endTimeUnixNano": RECEIVED.0.to_string(),
            "attributes": attributes.iter().map(pair).collect::<Vec<_>>(),
        })
    };
    let spans =
        [span(&[("service.peer.name", "bank")]), span(&[("service.peer.name", "bank"), ("peer.service", "card")])];
    let request = serde_json::json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": spans }] }] });
    let (batch, _) = taken(&transcoded(request.to_string().as_bytes()));
    let named = |new: &str, old: &str| {
        vec![
            ("service.peer.name".to_owned(), Value::Str(new.into())),
            ("peer.service".to_owned(), Value::Str(old.into())),
        ]
    };
    assert_eq!([attributes(&batch, 0), attributes(&batch, 1)], [named("bank", "bank"), named("bank", "card")]);
}
