#![allow(clippy::indexing_slicing)]

use super::{JsonNotes, to_protobuf};
use crate::CodecError;
use crate::limits::{ATTRIBUTES_MAX, RECORD_BYTES_MAX, RECORDS_MAX, VALUE_DEPTH_MAX};
use crate::otlp::records::RecordLimits;
use basics::{ErrorClass, Timestamp};
use model::Telemetry;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{ArrayValue, KeyValueList, any_value::Value};
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs};
use prost::Message;

const LIMITS: RecordLimits = RecordLimits {
    signal: Telemetry::Logs,
    records_max: RECORDS_MAX,
    record_bytes_max: RECORD_BYTES_MAX,
    attributes_max: ATTRIBUTES_MAX,
    depth_max: VALUE_DEPTH_MAX,
    oldest: Timestamp::MIN,
    newest: Timestamp::MAX,
};

fn transcode(json: &str) -> Result<(ExportLogsServiceRequest, JsonNotes), CodecError> {
    let mut out = Vec::new();
    let notes = to_protobuf(json.as_bytes(), &LIMITS, &mut out)?;
    assert!(out.len() <= json.len() * super::growth_max(Telemetry::Logs));
    Ok((ExportLogsServiceRequest::decode(&*out).expect("what is written is sound protobuf"), notes))
}

/// The one ResourceLogs whose fields are `fields`.
#[track_caller]
fn resource_logs(fields: &str) -> ResourceLogs {
    let (request, _) = transcode(&format!("{{\"resourceLogs\":[{{{fields}}}]}}")).unwrap();
    request.resource_logs[0].clone()
}

fn around(record_fields: &str) -> String {
    format!("{{\"resourceLogs\":[{{\"scopeLogs\":[{{\"logRecords\":[{{{record_fields}}}]}}]}}]}}")
}

/// The one record whose fields are `fields`.
#[track_caller]
fn record(fields: &str) -> LogRecord {
    let (request, _) = transcode(&around(fields)).unwrap_or_else(|error| panic!("{fields}: {error}"));
    request.resource_logs[0].scope_logs[0].log_records[0].clone()
}

/// The value of a body.
#[track_caller]
fn body(json: &str) -> Option<Value> {
    record(&format!("\"body\":{json}")).body.expect("a body").value
}

/// The value of `field` is lost, the sender is told so, and everything else of the record is there.
#[track_caller]
fn check_lost(record_fields: &str, field: &str) {
    let (request, notes) = transcode(&around(&format!("{record_fields},\"eventName\":\"kept\""))).unwrap();
    assert_eq!(request.resource_logs[0].scope_logs[0].log_records[0].event_name, "kept", "{record_fields}");
    let want = format!("invalid values: 1 (first in field {field}); they were ignored, and the rest was stored");
    assert_eq!(notes.warnings, [want], "{record_fields}");
}

/// The body is read as this value although it is not written as it should be, and the sender is told.
#[track_caller]
fn check_repaired(json: &str, want: Value, field: &str) {
    let (request, notes) = transcode(&around(&format!("\"body\":{json}"))).unwrap();
    let body = request.resource_logs[0].scope_logs[0].log_records[0].body.clone().unwrap();
    assert_eq!(body.value, Some(want), "{json}");
    let what = format!("values of the wrong type: 1 (first in field {field}); they were stored unchanged");
    assert_eq!(notes.warnings, [what], "{json}");
}

#[test]
fn every_field_of_a_record_is_translated() {
    let record = record(
        r#""timeUnixNano":"1","observedTimeUnixNano":2,"severityNumber":9,"severityText":"INFO",
           "body":{"stringValue":"hi"},"attributes":[{"key":"k","value":{"intValue":"5"}}],"droppedAttributesCount":3,
           "flags":257,"traceId":"5B8EFFF798038103D269B633813FC60C","spanId":"eee19b7ec3c1b174","eventName":"e""#,
    );
    assert_eq!((record.time_unix_nano, record.observed_time_unix_nano), (1, 2));
    assert_eq!((record.severity_number, &*record.severity_text), (9, "INFO"));
    assert_eq!(record.body.unwrap().value, Some(Value::StringValue("hi".to_owned())));
    assert_eq!(record.attributes[0].key, "k");
    assert_eq!(record.attributes[0].value.clone().unwrap().value, Some(Value::IntValue(5)));
    assert_eq!((record.dropped_attributes_count, record.flags, &*record.event_name), (3, 257, "e"));
    assert_eq!(record.trace_id, 0x5b8e_fff7_9803_8103_d269_b633_813f_c60c_u128.to_be_bytes());
    assert_eq!(record.span_id, 0xeee1_9b7e_c3c1_b174_u64.to_be_bytes());
}

#[test]
fn every_field_of_a_resource_and_scope_is_translated() {
    let logs = resource_logs(
        r#""scopeLogs":[{"logRecords":[],"schemaUrl":"s","scope":{"name":"n","version":"v",
           "attributes":[{"key":"k"}],"droppedAttributesCount":1}}],"schemaUrl":"r",
           "resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}],"droppedAttributesCount":"2",
           "entityRefs":[{"schemaUrl":"u","type":"service","idKeys":["a","b"],"descriptionKeys":["c"]}]}"#,
    );
    let scope_logs = &logs.scope_logs[0];
    let scope = scope_logs.scope.as_ref().unwrap();
    assert_eq!((&*scope_logs.schema_url, &*logs.schema_url), ("s", "r"));
    assert_eq!((&*scope.name, &*scope.version, scope.dropped_attributes_count), ("n", "v", 1));
    assert_eq!(scope.attributes[0].key, "k");
    let resource = logs.resource.unwrap();
    assert_eq!((resource.attributes.len(), resource.dropped_attributes_count), (1, 2));
    let entity = &resource.entity_refs[0];
    assert_eq!((&*entity.schema_url, &*entity.r#type), ("u", "service"));
    assert_eq!((entity.id_keys.join(","), entity.description_keys.join(",")), ("a,b".to_owned(), "c".to_owned()));
}

#[test]
fn values_of_every_kind_are_translated() {
    assert_eq!(body("{}"), None);
    assert_eq!(body(r#"{"stringValue":""}"#), Some(Value::StringValue(String::new())));
    assert_eq!(body(r#"{"boolValue":false}"#), Some(Value::BoolValue(false)));
    assert_eq!(body(r#"{"intValue":"-9223372036854775808"}"#), Some(Value::IntValue(i64::MIN)));
    assert_eq!(body(r#"{"doubleValue":-1.5e-3}"#), Some(Value::DoubleValue(-0.0015)));
    assert_eq!(body(r#"{"doubleValue":5}"#), Some(Value::DoubleValue(5.0)));
    assert_eq!(body(r#"{"arrayValue":{}}"#), Some(Value::ArrayValue(ArrayValue::default())));
    assert_eq!(body(r#"{"kvlistValue":{"values":null}}"#), Some(Value::KvlistValue(KeyValueList::default())));
    let nested =
        body(r#"{"arrayValue":{"values":[{"kvlistValue":{"values":[{"key":"k","value":{"boolValue":true}}]}},{}]}}"#);
    let Some(Value::ArrayValue(array)) = nested else { panic!("no array: {nested:?}") };
    assert_eq!(array.values.len(), 2);
    assert_eq!(array.values[1].value, None);
}

#[test]
fn doubles_that_numbers_cannot_say_come_as_words() {
    let Some(Value::DoubleValue(nan)) = body(r#"{"doubleValue":"NaN"}"#) else { panic!("no double") };
    assert!(nan.is_nan());
    assert_eq!(body(r#"{"doubleValue":"Infinity"}"#), Some(Value::DoubleValue(f64::INFINITY)));
    assert_eq!(body(r#"{"doubleValue":"-Infinity"}"#), Some(Value::DoubleValue(f64::NEG_INFINITY)));
    assert_eq!(body(r#"{"doubleValue":"2.5"}"#), Some(Value::DoubleValue(2.5)));
    check_lost(r#""body":{"doubleValue":"inf"}"#, "doubleValue");
    check_lost(r#""body":{"doubleValue":1e999}"#, "doubleValue");
}

#[test]
fn integers_come_as_numbers_or_strings_and_never_lose_a_digit() {
    for text in ["1800000000123456789", "\"1800000000123456789\"", "1800000000123456789.0", "1.800000000123456789e18"] {
        assert_eq!(record(&format!("\"timeUnixNano\":{text}")).time_unix_nano, 1_800_000_000_123_456_789, "{text}");
    }
    assert_eq!(record(r#""timeUnixNano":18446744073709551615"#).time_unix_nano, u64::MAX);
    assert_eq!(record(r#""flags":"1","severityNumber":"17""#).flags, 1);
    assert_eq!(record(r#""droppedAttributesCount":"1e3""#).dropped_attributes_count, 1_000);
    for lost in ["18446744073709551616", "-1", "1.5", "\"\"", "\"2026-12-18T12:00:00Z\"", "{}", "[5]", "true"] {
        check_lost(&format!("\"timeUnixNano\":{lost}"), "timeUnixNano");
        assert_eq!(record(&format!("\"timeUnixNano\":{lost}")).time_unix_nano, 0);
    }
    check_lost(r#""flags":4294967296"#, "flags");
    check_lost(r#""droppedAttributesCount":-1"#, "droppedAttributesCount");
}

#[test]
fn a_number_that_is_no_integer_of_64_bits_is_a_double() {
    for (text, want) in [
        ("100000000000000000000", 1e20),
        ("\"100000000000000000000\"", 1e20),
        ("9223372036854775808", 9_223_372_036_854_775_808.0),
        ("-1e300", -1e300),
    ] {
        assert_eq!(body(&format!("{{\"intValue\":{text}}}")), Some(Value::DoubleValue(want)), "{text}");
        let (_, notes) = transcode(&around(&format!("\"body\":{{\"intValue\":{text}}}"))).unwrap();
        assert_eq!(notes, JsonNotes::default(), "exporters write so, and nothing is lost: {text}");
    }
    assert_eq!(body(r#"{"intValue":9223372036854775807}"#), Some(Value::IntValue(i64::MAX)));
    check_repaired(r#"{"intValue":5.5}"#, Value::DoubleValue(5.5), "intValue");
    check_lost(r#""body":{"intValue":""}"#, "intValue");
    check_lost(r#""body":{"intValue":true}"#, "intValue");
    check_lost(&format!("\"body\":{{\"intValue\":{}}}", "1".repeat(10_000)), "intValue");
}

#[test]
fn a_value_that_cannot_be_read_costs_itself_and_none_of_its_neighbours() {
    let json = around(
        r#""attributes":[{"key":"a","value":{"stringValue":"1"}},{"key":"b","value":{"doubleValue":{}}},7,
           {"key":"c","value":{"stringValue":"3"}}],"body":{"stringValue":"api_request"}},{"body":{"stringValue":"next"}"#,
    );
    let (request, notes) = transcode(&json).unwrap();
    let records = &request.resource_logs[0].scope_logs[0].log_records;
    let keys: Vec<&str> = records[0].attributes.iter().map(|attribute| &*attribute.key).collect();
    assert_eq!((records.len(), keys), (2, vec!["a", "b", "c"]));
    assert_eq!(records[0].attributes[1].value.as_ref().unwrap().value, None);
    assert!(notes.warnings[0].starts_with("invalid values: 2 (first in field doubleValue)"), "{notes:?}");

    check_lost(r#""attributes":{"user":"a"}"#, "attributes");
    check_lost(r#""attributes":[["user","a"]]"#, "attributes");
    check_lost(r#""body":{"message":"not a value of OTLP"}"#, "body");
    check_lost(r#""body":["a"]"#, "body");
    check_lost(r#""body":{"kvlistValue":[]}"#, "kvlistValue");
    check_lost(r#""severityText":{}"#, "severityText");
    for (json, records) in [
        (r#"{"resourceLogs":{}}"#, 0),
        (r#"{"resourceLogs":[1]}"#, 0),
        (r#"{"resourceLogs":[{"resource":"shop","scopeLogs":[{"scope":[],"logRecords":[{},"text",{}]}]}]}"#, 2),
    ] {
        let (request, notes) = transcode(json).unwrap();
        let scopes = request.resource_logs.iter().flat_map(|logs| &logs.scope_logs);
        assert_eq!(scopes.map(|logs| logs.log_records.len()).sum::<usize>(), records, "{json}");
        assert_eq!(notes.warnings.len(), 1, "{json}: {notes:?}");
    }
}

#[test]
fn values_written_as_another_type_are_kept_as_they_stand() {
    let text = |text: &str| Value::StringValue(text.to_owned());
    check_repaired(r#""bare text""#, text("bare text"), "body");
    check_repaired("5", Value::IntValue(5), "body");
    check_repaired("true", Value::BoolValue(true), "body");
    check_repaired(r#"{"stringValue":5}"#, text("5"), "stringValue");
    check_repaired(r#"{"stringValue":1.10}"#, text("1.10"), "stringValue");
    check_repaired(r#"{"stringValue":false}"#, text("false"), "stringValue");
    assert_eq!(body(r#"{"boolValue":"true"}"#), Some(Value::BoolValue(true)));
    check_lost(r#""body":{"boolValue":"yes"}"#, "boolValue");
}

#[test]
fn null_is_the_default_everywhere() {
    let fields = [
        "timeUnixNano",
        "observedTimeUnixNano",
        "severityNumber",
        "severityText",
        "body",
        "attributes",
        "flags",
        "droppedAttributesCount",
        "traceId",
        "spanId",
        "eventName",
    ];
    for field in fields {
        let record = record(&format!("\"{field}\":null"));
        assert_eq!(LogRecord { body: None, ..record }, LogRecord::default(), "{field}");
    }
    assert_eq!(body(r#"{"stringValue":null}"#), None);
    assert_eq!(resource_logs(r#""resource":null,"scopeLogs":null,"schemaUrl":null"#).scope_logs.len(), 0);
    assert_eq!(record(r#""attributes":[{"key":"k","value":null}]"#).attributes[0].key, "k");
}

#[test]
fn bytes_come_in_any_base64() {
    for text in ["+/8=", "+/8", "-_8=", "-_8"] {
        assert_eq!(
            body(&format!("{{\"bytesValue\":\"{text}\"}}")),
            Some(Value::BytesValue(vec![0xfb, 0xff])),
            "{text}"
        );
    }
    assert_eq!(body(r#"{"bytesValue":""}"#), Some(Value::BytesValue(vec![])));
    check_lost(r#""body":{"bytesValue":"a"}"#, "bytesValue");
    check_lost(r#""body":{"bytesValue":"!!"}"#, "bytesValue");
}

#[test]
fn ids_in_any_wrong_form_are_dropped_and_their_records_kept() {
    let uuid = "\"4bf92f35-77b3-4da6-a3ce-929d0e0e4736\"";
    let wrong = ["\"xyz\"", uuid, "\"0x4bf92f3577b34da6a3ce929d0e0e4736\"", "\"00f067aa0ba902b\"", "5", "[1,2]", "{}"];
    for id in wrong {
        let (request, notes) = transcode(&around(&format!("\"traceId\":{id},\"spanId\":{id}"))).unwrap();
        let record = &request.resource_logs[0].scope_logs[0].log_records[0];
        assert_eq!((record.trace_id.len(), record.span_id.len()), (0, 0), "{id}");
        assert_eq!((notes.invalid_trace_ids, notes.invalid_span_ids), (1, 1), "{id}");
    }
    let record = record(r#""traceId":"4bf92f3577b34da6","spanId":"00f067aa0ba902b7""#);
    assert_eq!((record.trace_id.len(), record.span_id.len()), (0, 8), "each id is judged alone");
    let (_, notes) = transcode(&around(r#""traceId":"","spanId":null"#)).unwrap();
    assert_eq!(notes, JsonNotes::default(), "an empty id is none");
}

#[test]
fn a_severity_by_its_name_is_understood() {
    assert_eq!(record(r#""severityNumber":"SEVERITY_NUMBER_INFO""#).severity_number, 9);
    assert_eq!(record(r#""severityNumber":"SEVERITY_NUMBER_ERROR3""#).severity_number, 19);
    check_lost(r#""severityNumber":"high""#, "severityNumber");
}

#[test]
fn the_last_of_several_scalars_counts() {
    assert_eq!(record(r#""severityText":"a","severityText":"b""#).severity_text, "b");
    assert_eq!(record(r#""timeUnixNano":5,"timeUnixNano":null"#).time_unix_nano, 0);
    assert_eq!(record(r#""traceId":"4bf92f3577b34da6a3ce929d0e0e4736","traceId":"""#).trace_id, b"");
    assert_eq!(body(r#"{"stringValue":"a","intValue":1}"#), Some(Value::IntValue(1)));
}

#[test]
fn keys_may_be_written_with_escapes() {
    assert_eq!(record(r#""severity\u0054ext":"a""#).severity_text, "a");
}

/// Nothing but a warning that holds all of `want`.
#[track_caller]
fn check_warned(json: &str, want: &[&str]) {
    let (request, notes) = transcode(json).unwrap();
    assert!(request.resource_logs.iter().all(|logs| logs.scope_logs.is_empty()), "{json}");
    let warning = notes.warnings.join("; ");
    assert!(want.iter().all(|want| warning.contains(want)), "{json}: {warning}");
}

#[test]
fn json_from_which_nothing_was_understood_is_told_what_is_meant() {
    check_warned(r#"{"message":"Incoming request","level":"error"}"#, &["message", "resourceLogs", "logRecords"]);
    check_warned(r#"{"resource_logs":[{"scope_logs":[]}]}"#, &["resource_logs", "(resourceLogs)"]);
    check_warned(r#"{"ResourceLogs":[{"ScopeLogs":[]}]}"#, &["ResourceLogs", "(resourceLogs)"]);
    check_warned(r#"{"resourceSpans":[{"scopeSpans":[]}]}"#, &["resourceSpans", "traces", "/v1/traces"]);
    check_warned(r#"{"resourceMetrics":[]}"#, &["resourceMetrics", "metrics", "/v1/metrics"]);
    let former =
        r#"{"resourceLogs":[{"instrumentationLibraryLogs":[{"logRecords":[{"body":{"stringValue":"old"}}]}]}]}"#;
    check_warned(former, &["instrumentationLibraryLogs", "scopeLogs"]);
    check_warned(r#"{"resourceLogs":[{"logs":[{}]}]}"#, &["no log record was found", "logs"]);
}

#[test]
fn unknown_fields_are_reported_only_when_they_resemble_a_name_or_explain_why_there_is_no_record() {
    let warnings = |fields: &str| transcode(&around(fields)).unwrap().1.warnings;
    assert!(warnings(r#""trace_id":"00""#)[0].contains("traceId"));
    assert!(warnings(r#""SeverityText":"INFO""#)[0].contains("severityText"));
    assert!(warnings(r#""my_own_field":1"#).is_empty());
    for empty in ["{}", r#"{"resourceLogs":[]}"#, r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[]}]}]}"#] {
        assert_eq!(transcode(empty).unwrap().1, JsonNotes::default(), "{empty}");
    }
}

#[test]
fn broken_text_is_refused() {
    for (json, problem) in [
        ("", "expected an object"),
        ("null", "expected an object"),
        (r#"[{"log":"a line"}]"#, "expected an object: logs are sent as {\"resourceLogs\""),
        ("{}{}", "after the end"),
        ("{} \u{0}", "after the end"),
        (r#"{"resourceLogs":[{}"#, "expected a comma"),
        (r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"flags":}]}]}]}"#, "expected a value"),
        (r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"traceId":"a}]}]}]}"#, "unterminated string"),
    ] {
        let error = transcode(json).expect_err(json);
        assert_eq!(error.class(), ErrorClass::Invalid);
        assert!(error.to_string().contains(problem), "{json}: {error}");
    }
}

#[test]
fn half_surrogates_are_counted() {
    let (_, notes) = transcode(&around(r#""severityText":"\ud800","eventName":"\udc00\udc00""#)).unwrap();
    assert_eq!(notes.replaced_texts, 2);
}
