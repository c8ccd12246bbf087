use super::*;
use api_core::render;
use basics::Timestamp;
use model::{Record, RecordPosition, Severity, Stream, Value};
use serde::Serialize;
use serde_json::Value as Json;

fn generated() -> Json {
    document(&operations())
}

/// Serializes a value, and checks it against a named schema of the document.
#[track_caller]
pub(crate) fn check_schema(name: &str, value: &impl Serialize) -> Json {
    let document = generated();
    let shown = serde_json::to_value(value).unwrap();
    let schema = serde_json::json!({ "$ref": format!("#/components/schemas/{name}") });
    assert_eq!(testkit::openapi::errors(&document, &schema, &shown, name), [""; 0]);
    shown
}

#[test]
fn no_two_types_share_the_name_of_a_schema() {
    for name in generated()["components"]["schemas"].as_object().unwrap().keys() {
        assert!(!name.ends_with(|last: char| last.is_ascii_digit()), "{name} was numbered to tell it from another");
    }
}

#[test]
fn every_query_that_needs_a_credential_may_be_answered_with_401() {
    let document = generated();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let responses = operation["responses"].as_object().unwrap();
            let is_open = path == "/api/v1/openapi.json";
            assert_eq!(responses.contains_key("401"), !is_open, "{method} {path}");
            assert_eq!(responses.contains_key("403"), !is_open, "{method} {path}");
            // A query text may be too long wherever there is one.
            let has_query = ["/logs/", "/spans/", "/traces/search", "/v1/services", "/ingest/usage"]
                .iter()
                .any(|part| path.contains(part));
            let has_query = has_query && path != "/api/v1/services/runtime";
            let has_body = has_query
                || (method == "post"
                    && ["/api/v1/views", "/api/v1/metrics/delete", "/api/v1/rules/check"].contains(&path.as_str()));
            let has_body = has_body || (method == "post" && (path.contains("/silences/") || path.contains("/saved/")));
            let has_body = has_body || ["/api/v1/gate/flagger", "/api/v1/diff", "/api/mcp"].contains(&path.as_str());
            let has_body = has_body || path == "/api/v1/ingest/preview";
            let has_body =
                has_body || path.starts_with("/api/v1/incidents/") || path.starts_with("/api/v1/exceptions/");
            let has_body =
                has_body || ["/api/v1/alerts/test", "/api/v1/slos/add", "/api/v1/slos/remove"].contains(&path.as_str());
            let has_body = has_body || (method == "post" && path.starts_with("/api/v1/dashboards/"));
            assert_eq!(responses.contains_key("413"), has_body, "{method} {path}");
        }
    }
}

/// How many properties a record has by itself: pipes add `fields`, and a compact trace `source`.
fn described_without_pipes(name: &str) -> usize {
    let document = generated();
    let names = document["components"]["schemas"][name]["properties"].as_object().unwrap().keys();
    names.filter(|name| !matches!(name.as_str(), "fields" | "source")).count()
}

#[test]
fn a_record_with_everything_is_described() {
    let twice = || vec![("k".into(), Value::Int(1)), ("k".into(), Value::Int(2))];
    let record = Record {
        position: RecordPosition { time: Timestamp::from_seconds(1), sequence: 1, collector: model::CollectorId(0) },
        observed: Timestamp::from_seconds(2),
        severity: Severity(17),
        severity_text: "Error".into(),
        body: Value::Str("msg=\"disk full\"".into()),
        trace_id: "4bf92f3577b34da6a3ce929d0e0e4736".parse().ok(),
        span_id: "00f067aa0ba902b7".parse().ok(),
        flags: 1,
        event_name: "e".into(),
        dropped_attributes: 1,
        attributes: twice(),
        stream: Arc::new(Stream {
            resource: [twice(), vec![("service.name".into(), Value::Str("shop".into()))]].concat(),
            scope_name: "s".into(),
            scope_version: "1".into(),
            scope: twice(),
            ..Stream::default()
        }),
        span: None,
    };
    let shown = check_schema("Record", &render::record(&record));
    let described = described_without_pipes("Record");
    assert_eq!(shown.as_object().unwrap().len(), described, "this record has all that is described");
}

#[test]
fn a_span_with_everything_is_described() {
    let mut added = model::AddedAttributes::default();
    let mut attributes = vec![("k".into(), Value::Int(1)), ("k".into(), Value::Int(2))];
    for attribute in model::AddedAttribute::ALL {
        added = added.with(attribute);
        let value = match attribute {
            model::AddedAttribute::StatusMessage | model::AddedAttribute::TraceState => Value::Str("text".into()),
            model::AddedAttribute::Events | model::AddedAttribute::Links => Value::Array(Vec::new()),
            model::AddedAttribute::DroppedEvents | model::AddedAttribute::DroppedLinks => Value::Int(1),
            model::AddedAttribute::Failure => Value::Str("exception".into()),
            model::AddedAttribute::Uncounted => Value::Str(model::CONNECT_CALL.into()),
        };
        attributes.push((attribute.key().into(), value));
    }
    let twice = vec![
        ("k".into(), Value::Int(1)),
        ("k".into(), Value::Int(2)),
        ("service.name".into(), Value::Str("shop".into())),
    ];
    let plain = testkit::spans::span("shop", "pay", (1, 2, 3), 5, -1);
    let span = plain.span.map(|span| model::Span { added, status: model::SpanStatus::Error, ..span });
    let stream = Arc::new(Stream { resource: twice, scope_name: "s".into(), ..Stream::default() });
    let record = Record { span, attributes, stream, flags: 1, dropped_attributes: 1, ..plain };
    let shown = check_schema("Span", &render::record(&record));
    let described = described_without_pipes("Span");
    assert_eq!(shown.as_object().unwrap().len(), described, "this span has all that is described");
    assert_eq!(shown["attributes"], serde_json::json!({ "k": 1 }), "fields of the span are no attributes");
}
