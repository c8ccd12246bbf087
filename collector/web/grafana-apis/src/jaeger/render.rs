//! A trace as Jaeger shows it: spans with tags, and a process for each resource.

use api_core::json::value_text;
use api_core::otlp_json::{at, text_at, warned_span, warnings};
use api_core::render::ServiceLabels;
use executor::TraceResult;
use model::{AddedAttribute, Record, SpanStatus, Stream, TraceId, UNNAMED_SERVICE, Value};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value as Json;
use service::json::Text;
use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::Arc;

const NANOS_PER_MICRO: i64 = 1_000;

/// A trace in Jaeger's format. Times and durations are microseconds.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write_trace` streams")]
pub(super) struct JaegerTrace {
    spans: Vec<JaegerSpan<'static>>,
    processes: HashMap<String, JaegerProcess<'static>>,
    #[serde(rename = "traceID")]
    trace_id: String,
    warnings: Option<Vec<String>>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct JaegerProcess<'a> {
    service_name: &'a str,
    tags: Vec<JaegerTag<'a>>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct JaegerSpan<'a> {
    duration: i64,
    flags: u32,
    logs: Vec<JaegerLog<'a>>,
    operation_name: String,
    #[serde(rename = "processID")]
    process_id: String,
    references: Vec<JaegerReference>,
    #[serde(rename = "spanID")]
    span_id: String,
    start_time: i64,
    tags: Vec<JaegerTag<'a>>,
    #[serde(rename = "traceID")]
    trace_id: Text<TraceId>,
    warnings: Option<&'a [String]>,
}

#[derive(Serialize, JsonSchema)]
struct JaegerReference {
    #[serde(rename = "refType")]
    kind: &'static str,
    #[serde(rename = "spanID")]
    span_id: String,
    #[serde(rename = "traceID")]
    trace_id: String,
}

#[derive(Serialize, JsonSchema)]
struct JaegerLog<'a> {
    fields: Vec<JaegerTag<'a>>,
    timestamp: i64,
}

#[derive(Serialize, JsonSchema)]
struct JaegerTag<'a> {
    key: &'a str,
    #[serde(rename = "type")]
    kind: &'static str,
    value: Json,
}

/// Writes a trace.
pub(super) fn write_trace(id: TraceId, trace: &TraceResult, out: &mut impl Write) -> io::Result<()> {
    let mut processes = Processes::default();
    let labels = ServiceLabels::from_records(trace.records.iter());
    let warnings = Some(warnings(trace)).filter(|warnings| !warnings.is_empty());
    let warned = warned_span(trace);
    out.write_all(b"{\"spans\":[")?;
    for (index, record) in trace.records.iter().enumerate() {
        out.write_all(if index > 0 { b"," } else { b"" })?;
        let mut span = span(id, record, processes.number(&record.stream, &labels));
        let is_warned = warned.is_some_and(|warned| std::ptr::eq(warned, record));
        span.warnings = if is_warned { warnings.as_deref() } else { None };
        serde_json::to_writer(&mut *out, &span)?;
    }
    out.write_all(b"],\"processes\":{")?;
    for (index, (text, number)) in processes.by_text.iter().enumerate() {
        write!(out, "{}\"p{number}\":{text}", if index > 0 { "," } else { "" })?;
    }
    write!(out, "}},\"traceID\":\"{id}\",\"warnings\":{}}}", value_text(&warnings))
}

/// The processes of a trace, which are numbered from 1 on.
#[derive(Default)]
struct Processes {
    by_stream: HashMap<*const Stream, usize>,
    /// Scopes of one resource are one process.
    by_text: HashMap<String, usize>,
}

impl Processes {
    fn number(&mut self, stream: &Arc<Stream>, labels: &ServiceLabels) -> usize {
        *self.by_stream.entry(Arc::as_ptr(stream)).or_insert_with(|| {
            let next = self.by_text.len() + 1;
            *self.by_text.entry(value_text(&process(stream, labels))).or_insert(next)
        })
    }
}

fn process<'a>(stream: &'a Arc<Stream>, labels: &'a ServiceLabels) -> JaegerProcess<'a> {
    let service_name = labels.get(stream).or(stream.service()).unwrap_or(UNNAMED_SERVICE);
    let is_shown = |key: &str| key == "service.name" && stream.resource_text(key) == Some(service_name);
    let tags = stream.resource.iter().filter(|(key, _)| !is_shown(key)).map(|(key, value)| tag(key, value));
    JaegerProcess { service_name, tags: tags.collect() }
}

fn span(trace_id: TraceId, record: &Record, process: usize) -> JaegerSpan<'_> {
    let mut name = String::new();
    record.body.plain_text(&mut name);
    let mut tags: Vec<_> = record.sent_attributes().iter().map(|(key, value)| tag(key, value)).collect();
    let mut logs = Vec::new();
    let mut references = Vec::new();
    let mut duration = 0;
    if let Some(span) = record.span {
        duration = span.duration_nanos.max(0);
        if let Some(parent) = span.parent_span_id {
            references.push(JaegerReference {
                kind: "CHILD_OF",
                span_id: parent.to_string(),
                trace_id: trace_id.to_string(),
            });
        }
        tags.extend(named("span.kind", span.kind.name()));
        tags.extend(named("otel.status_code", &span.sent_status().name().to_ascii_uppercase()));
        if span.status == SpanStatus::Error || span.sent_status() == SpanStatus::Error {
            tags.push(tag("error", &Value::Bool(true)));
        }
    }
    tags.extend(named("otel.scope.name", &record.stream.scope_name));
    tags.extend(named("otel.scope.version", &record.stream.scope_version));
    for (attribute, value) in record.added_attributes() {
        match (attribute, value) {
            (AddedAttribute::StatusMessage, value) => tags.push(tag("otel.status_description", value)),
            (AddedAttribute::TraceState, value) => tags.push(tag("w3c.tracestate", value)),
            (AddedAttribute::Events, Value::Array(events)) => logs.extend(events.iter().map(log)),
            (AddedAttribute::Links, Value::Array(links)) => references.extend(links.iter().map(link)),
            (
                AddedAttribute::Events
                | AddedAttribute::Links
                | AddedAttribute::DroppedEvents
                | AddedAttribute::DroppedLinks
                | AddedAttribute::Failure
                | AddedAttribute::Uncounted,
                _,
            ) => {}
        }
    }
    JaegerSpan {
        duration: duration / NANOS_PER_MICRO,
        flags: record.flags & 0xff,
        logs,
        operation_name: name,
        process_id: format!("p{process}"),
        references,
        span_id: record.span_id.map_or_else(String::new, |id| id.to_string()),
        start_time: record.position.time.0.div_euclid(NANOS_PER_MICRO),
        tags,
        trace_id: Text(trace_id),
        warnings: None,
    }
}

fn link(link: &Value) -> JaegerReference {
    JaegerReference { kind: "FOLLOWS_FROM", span_id: text_at(link, "span_id"), trace_id: text_at(link, "trace_id") }
}

/// An event.
fn log(event: &Value) -> JaegerLog<'_> {
    let mut fields: Vec<_> = named("event", &text_at(event, "name")).into_iter().collect();
    if let Some(Value::Map(attributes)) = at(event, "attributes") {
        fields.extend(attributes.iter().map(|(key, value)| tag(key, value)));
    }
    let time = basics::Timestamp::parse_rfc3339(&text_at(event, "time")).map_or(0, |time| time.0);
    JaegerLog { fields, timestamp: time.div_euclid(NANOS_PER_MICRO) }
}

fn named(key: &'static str, value: &str) -> Option<JaegerTag<'static>> {
    (!value.is_empty()).then(|| JaegerTag { key, kind: "string", value: value.into() })
}

fn tag<'a>(key: &'a str, value: &Value) -> JaegerTag<'a> {
    let (kind, shown) = match value {
        Value::Bool(flag) => ("bool", Json::from(*flag)),
        Value::Int(number) => ("int64", Json::from(*number)),
        Value::Double(number) if number.is_finite() => ("float64", Json::from(*number)),
        Value::Empty | Value::Str(_) | Value::Double(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
            let mut text = String::new();
            value.plain_text(&mut text);
            ("string", Json::from(text))
        }
    };
    JaegerTag { key, kind, value: shown }
}
