//! Jaeger's `/api/v3`: the same questions, with times in RFC 3339 and traces in OTLP's JSON.

use super::render::{at, text_at, warned_span, warnings};
use super::{ALL_SPANS, JaegerOperation, Pairs, TracesParams, Version, by_ids, envelope_end, search, with_operations};
use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::json::text_of;
use crate::question::{Question, add_question};
use crate::render::ServiceLabels;
use crate::routes::{Access, ApiState, Routes};
use axum::extract::{Path, State};
use base64::prelude::{BASE64_STANDARD, Engine};
use basics::Timestamp;
use model::{AddedAttribute, Record, SpanStatus, TraceId, UNNAMED_SERVICE, Value};
use query::{CutShort, TraceAnswer};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value as Json, json};
use service::openapi::Operation;
use std::io::{self, Write};
use std::sync::Arc;

/// The span attribute in which Jaeger keeps warnings.
const WARNINGS_KEY: &str = "@jaeger@warnings";

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Services {
    services: Vec<Box<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Operations<'a> {
    operations: Vec<JaegerOperation<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
}

#[derive(Default, Serialize, JsonSchema)]
#[schemars(inline)]
struct Traces {
    result: TracesData,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
}

#[derive(Default, Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct TracesData {
    /// As in OTLP's JSON.
    resource_spans: Vec<Json>,
}

/// Why the answer is incomplete.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct Incomplete {
    http_code: u16,
    message: String,
}

/// The parameters of `GET /api/v3/traces`.
#[derive(Debug, Clone, JsonSchema)]
struct SearchParams {
    #[serde(rename = "query.service_name")]
    service: Option<String>,
    #[serde(rename = "query.operation_name")]
    operation: Option<String>,
    /// A JSON object of names and values.
    #[serde(rename = "query.attributes")]
    attributes: Option<String>,
    /// RFC 3339.
    #[serde(rename = "query.start_time_min")]
    start: Option<String>,
    #[serde(rename = "query.start_time_max")]
    end: Option<String>,
    #[serde(rename = "query.duration_min")]
    min_duration: Option<String>,
    #[serde(rename = "query.duration_max")]
    max_duration: Option<String>,
    /// Maximum number of traces; also read as `query.num_traces`.
    #[serde(rename = "query.search_depth")]
    limit: Option<String>,
}

impl<'de> Deserialize<'de> for SearchParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SearchParams, D::Error> {
        let pairs = Pairs::deserialize(deserializer)?;
        Ok(SearchParams {
            service: pairs.first("query.service_name"),
            operation: pairs.first("query.operation_name"),
            attributes: pairs.first("query.attributes"),
            start: pairs.first("query.start_time_min"),
            end: pairs.first("query.start_time_max"),
            min_duration: pairs.first("query.duration_min"),
            max_duration: pairs.first("query.duration_max"),
            limit: pairs.first("query.search_depth").or_else(|| pairs.first("query.num_traces")),
        })
    }
}

pub(super) fn declare(routes: &mut Routes) {
    let get = |path, summary| Operation::get(path, summary).errors(&[503]);
    let operation = get("/api/v3/services", "Jaeger v3: the services that have spans");
    routes.add(operation.json::<Services>(200, "Their names."), services);
    let operation = get("/api/v3/operations", "Jaeger v3: the operations of a service");
    let operation = operation.json::<Operations<'_>>(200, "The operations.");
    add_question(routes, operation, "jaeger v3 operations", |question, params| {
        with_operations(question, params, |operations, cut_short| {
            question.json(&Operations { operations, error: incomplete(cut_short) })
        })
    });
    let operation = get("/api/v3/traces", "Jaeger v3: searches traces").json::<Traces>(200, "Their spans.");
    add_question(routes, operation, "jaeger v3 traces", found);
    let operation = get("/api/v3/traces/{trace_id}", "Jaeger v3: one trace").json::<Traces>(200, "Its spans.");
    routes.add(operation.errors(&[400, 404]), trace);
}

async fn services(State(state): State<ApiState>, access: Access) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, ()| {
        let (services, cut_short) = insights::service_labels(&question.snapshot(), &ALL_SPANS, question.guard)?;
        question.json(&Services { services, error: incomplete(cut_short) })
    };
    state.ask(&access, "jaeger v3 services", (), work).await
}

fn found(question: &Question<'_>, params: SearchParams) -> Result<Answer, ApiError> {
    let SearchParams { service, operation, attributes, start, end, min_duration, max_duration, limit } = params;
    let time = |name: &'static str, text: Option<String>| {
        // Grafana does not encode the + of a time zone, so it arrives as a space.
        let parsed = text.map(|text| Timestamp::parse_rfc3339(&text.replace(' ', "+")).ok_or(())).transpose();
        parsed.map_err(|()| ApiError::parameter(name, format!("{name} is a time such as 2026-12-24T18:00:00Z")))
    };
    let times = (time("query.start_time_min", start)?, time("query.start_time_max", end)?);
    let tags = attributes.into_iter().collect();
    let params =
        TracesParams { service, operation, tags, limit, min_duration, max_duration, ..TracesParams::default() };
    search(question, &params, times, Version::V3)?.map_or_else(|| question.json(&Traces::default()), Ok)
}

async fn trace(State(state): State<ApiState>, access: Access, Path(id): Path<String>) -> Result<Answer, ApiError> {
    state.ask(&access, "jaeger v3 trace", id, |question, id| by_ids(question, &[id], Version::V3)).await
}

fn incomplete(cut_short: Option<CutShort>) -> Option<Incomplete> {
    envelope_end(0, cut_short).errors.map(|[error]| Incomplete { http_code: error.code, message: error.msg })
}

/// The member `error` with the comma before it; empty for a complete answer.
pub(super) fn error_member(cut_short: Option<CutShort>) -> String {
    incomplete(cut_short).map_or_else(String::new, |error| format!(",\"error\":{}", text_of(&error)))
}

/// Writes the items of `resourceSpans` for a trace: one for each stream, in the order of their first spans.
pub(super) fn write_trace(id: TraceId, trace: &TraceAnswer, out: &mut impl Write) -> io::Result<()> {
    let labels = ServiceLabels::of(trace.records.iter());
    let (warnings, warned) = (warnings(trace), warned_span(trace));
    let mut records: Vec<&Record> = trace.records.iter().collect();
    records.sort_by_key(|record| Arc::as_ptr(&record.stream));
    let mut groups: Vec<&[&Record]> = records.chunk_by(|one, other| Arc::ptr_eq(&one.stream, &other.stream)).collect();
    groups.sort_by_key(|group| group[0].position);
    for (place, group) in groups.into_iter().enumerate() {
        let stream = &group[0].stream;
        let service = labels.get(stream).or(stream.service()).unwrap_or(UNNAMED_SERVICE);
        let mut resource = vec![attribute("service.name", &Value::Str(service.into()))];
        let others = stream.resource.iter().filter(|(key, _)| &**key != "service.name");
        resource.extend(others.map(|(key, value)| attribute(key, value)));
        let resource = json!({ "attributes": resource });
        let scope = json!({ "name": stream.scope_name, "version": stream.scope_version, "attributes": attributes(&stream.scope) });
        let comma = if place > 0 { "," } else { "" };
        write!(out, "{comma}{{\"resource\":{resource},\"scopeSpans\":[{{\"scope\":{scope},\"spans\":[")?;
        for (place, record) in group.iter().enumerate() {
            out.write_all(if place > 0 { b"," } else { b"" })?;
            let is_warned = warned.is_some_and(|warned| std::ptr::eq(warned, *record));
            serde_json::to_writer(&mut *out, &span(id, record, if is_warned { &warnings } else { &[] }))?;
        }
        out.write_all(b"]}]}")?;
    }
    Ok(())
}

fn span(trace_id: TraceId, record: &Record, warnings: &[String]) -> Json {
    let mut name = String::new();
    record.body.plain_text(&mut name);
    let mut sent = attributes(record.sent_attributes());
    if !warnings.is_empty() {
        let texts = warnings.iter().map(|text| Value::Str(text.as_str().into()));
        sent.push(attribute(WARNINGS_KEY, &Value::Array(texts.collect())));
    }
    let start = record.position.time.0;
    let mut shown = json!({
        "traceId": trace_id.to_string(),
        "spanId": record.span_id.map_or_else(String::new, |id| id.to_string()),
        "name": name,
        "flags": record.flags,
        "startTimeUnixNano": start.to_string(),
        "attributes": sent,
        "droppedAttributesCount": record.dropped_attributes,
    });
    if let Some(span) = record.span {
        shown["kind"] = span.kind.number().into();
        shown["endTimeUnixNano"] = start.saturating_add(span.duration_nanos.max(0)).to_string().into();
        shown["status"] = json!({ "code": SpanStatus::ALL.iter().position(|status| *status == span.status) });
        if let Some(parent) = span.parent_span_id {
            shown["parentSpanId"] = parent.to_string().into();
        }
    }
    for added in record.added_attributes() {
        match added {
            (AddedAttribute::StatusMessage, Value::Str(text)) => shown["status"]["message"] = json!(&**text),
            (AddedAttribute::TraceState, Value::Str(text)) => shown["traceState"] = json!(&**text),
            (AddedAttribute::Events, Value::Array(events)) => shown["events"] = events.iter().map(event).collect(),
            (AddedAttribute::Links, Value::Array(links)) => shown["links"] = links.iter().map(link).collect(),
            (AddedAttribute::DroppedEvents, Value::Int(count)) => shown["droppedEventsCount"] = json!(count),
            (AddedAttribute::DroppedLinks, Value::Int(count)) => shown["droppedLinksCount"] = json!(count),
            _ => {}
        }
    }
    shown
}

fn event(event: &Value) -> Json {
    let time = Timestamp::parse_rfc3339(&text_at(event, "time")).map_or(0, |time| time.0);
    json!({
        "timeUnixNano": time.to_string(),
        "name": text_at(event, "name"),
        "attributes": attributes_of(event),
        "droppedAttributesCount": count_at(event, "dropped_attributes_count"),
    })
}

fn link(link: &Value) -> Json {
    json!({
        "traceId": text_at(link, "trace_id"),
        "spanId": text_at(link, "span_id"),
        "traceState": text_at(link, "trace_state"),
        "flags": count_at(link, "flags"),
        "attributes": attributes_of(link),
        "droppedAttributesCount": count_at(link, "dropped_attributes_count"),
    })
}

fn count_at(value: &Value, key: &str) -> i64 {
    if let Some(Value::Int(count)) = at(value, key) { *count } else { 0 }
}

fn attributes_of(value: &Value) -> Vec<Json> {
    if let Some(Value::Map(entries)) = at(value, "attributes") { attributes(entries) } else { Vec::new() }
}

fn attributes(entries: &[(impl AsRef<str>, Value)]) -> Vec<Json> {
    entries.iter().map(|(key, value)| attribute(key.as_ref(), value)).collect()
}

fn attribute(key: &str, value: &Value) -> Json {
    json!({ "key": key, "value": any_value(value) })
}

fn any_value(value: &Value) -> Json {
    match value {
        Value::Empty => json!({}),
        Value::Str(text) => json!({ "stringValue": &**text }),
        Value::Bool(flag) => json!({ "boolValue": flag }),
        Value::Int(number) => json!({ "intValue": number.to_string() }),
        Value::Double(number) if number.is_finite() => json!({ "doubleValue": number }),
        Value::Double(number) => json!({ "doubleValue": number.to_string().replace("inf", "Infinity") }),
        Value::Bytes(bytes) => json!({ "bytesValue": BASE64_STANDARD.encode(bytes) }),
        Value::Array(items) => json!({ "arrayValue": { "values": items.iter().map(any_value).collect::<Json>() } }),
        Value::Map(entries) => json!({ "kvlistValue": { "values": attributes(entries) } }),
    }
}
