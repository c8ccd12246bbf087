//! Records in OTLP's JSON: a trace as Jaeger's `/api/v3` and Tempo's API return it, and the records of an incident file.

use crate::render::ServiceLabels;
use base64::prelude::{BASE64_STANDARD, Engine};
use basics::Timestamp;
use executor::TraceResult;
use model::{AddedAttribute, Record, SpanStatus, TraceId, UNNAMED_SERVICE, Value};
use serde_json::{Value as Json, json};
use std::io::{self, Write};
use std::sync::Arc;

/// What differs between those APIs.
#[derive(Clone, Copy)]
pub struct Dialect {
    /// The attribute of the root that holds the warnings about its trace.
    pub warnings_key: &'static str,
    /// Changes each span before it is written.
    pub adjust: fn(&mut Json),
}

/// Writes the items of `resourceSpans` for a trace: one for each stream, in the order of their first spans.
pub fn write_trace(id: TraceId, trace: &TraceResult, dialect: Dialect, out: &mut impl Write) -> io::Result<()> {
    let labels = ServiceLabels::from_records(trace.records.iter());
    let warnings = warnings(trace);
    let warned = warned_span(trace);
    let mut records: Vec<&Record> = trace.records.iter().collect();
    records.sort_by_key(|record| Arc::as_ptr(&record.stream));
    let mut groups: Vec<&[&Record]> =
        records.chunk_by(|left, right| Arc::ptr_eq(&left.stream, &right.stream)).collect();
    groups.sort_by_key(|group| group[0].position);
    for (index, group) in groups.into_iter().enumerate() {
        let stream = &group[0].stream;
        let service = labels.get(stream).or(stream.service()).unwrap_or(UNNAMED_SERVICE);
        let mut resource = vec![attribute("service.name", &Value::Str(service.into()))];
        let others = stream.resource.iter().filter(|(key, _)| &**key != "service.name");
        resource.extend(others.map(|(key, value)| attribute(key, value)));
        let resource = json!({ "attributes": resource });
        let scope = json!({ "name": stream.scope_name, "version": stream.scope_version, "attributes": attributes(&stream.scope) });
        let comma = if index > 0 { "," } else { "" };
        write!(out, "{comma}{{\"resource\":{resource},\"scopeSpans\":[{{\"scope\":{scope},\"spans\":[")?;
        for (index, record) in group.iter().enumerate() {
            out.write_all(if index > 0 { b"," } else { b"" })?;
            let is_warned = warned.is_some_and(|warned| std::ptr::eq(warned, *record));
            serde_json::to_writer(&mut *out, &span(id, record, if is_warned { &warnings } else { &[] }, dialect))?;
        }
        out.write_all(b"]}]}")?;
    }
    Ok(())
}

/// The start of an item of `resourceLogs` or `resourceSpans`, up to its list of records. `]}]}` ends it.
pub fn stream_opening(record: &Record) -> String {
    let stream = &record.stream;
    let (scopes, records) = if record.span.is_some() { ("scopeSpans", "spans") } else { ("scopeLogs", "logRecords") };
    let resource = json!({ "attributes": attributes(&stream.resource), "droppedAttributesCount": stream.resource_dropped_attributes });
    let scope = json!({
        "name": stream.scope_name,
        "version": stream.scope_version,
        "attributes": attributes(&stream.scope),
        "droppedAttributesCount": stream.scope_dropped_attributes,
    });
    let outer = json!(stream.resource_schema_url);
    let inner = json!(stream.scope_schema_url);
    format!(
        r#"{{"resource":{resource},"schemaUrl":{outer},"{scopes}":[{{"scope":{scope},"schemaUrl":{inner},"{records}":["#
    )
}

/// A log record or a span as it is stored.
pub fn stored_record(record: &Record) -> Json {
    if record.span.is_some()
        && let Some(trace_id) = record.trace_id
    {
        return span(trace_id, record, &[], Dialect { warnings_key: "", adjust: |_| {} });
    }
    json!({
        "timeUnixNano": record.position.time.0.to_string(),
        "observedTimeUnixNano": record.observed.0.max(0).to_string(),
        "severityNumber": record.severity.0,
        "severityText": record.severity_text,
        "body": any_value(&record.body),
        "attributes": attributes(&record.attributes),
        "droppedAttributesCount": record.dropped_attributes,
        "flags": record.flags,
        "traceId": record.trace_id.map_or_else(String::new, |id| id.to_string()),
        "spanId": record.span_id.map_or_else(String::new, |id| id.to_string()),
        "eventName": record.event_name,
    })
}

fn span(trace_id: TraceId, record: &Record, warnings: &[String], dialect: Dialect) -> Json {
    let mut name = String::new();
    record.body.plain_text(&mut name);
    // A model call that is stored as a client span is returned as it was sent.
    let (sent, sent_kind) = match record.sent_attributes() {
        [sent @ .., (key, _)] if **key == *model::SENT_KIND_KEY => (sent, Some(model::SpanKind::Internal)),
        sent => (sent, None),
    };
    let mut sent = attributes(sent);
    if !warnings.is_empty() {
        let texts = warnings.iter().map(|text| Value::Str(text.as_str().into()));
        sent.push(attribute(dialect.warnings_key, &Value::Array(texts.collect())));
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
        shown["kind"] = sent_kind.unwrap_or(span.kind).number().into();
        shown["endTimeUnixNano"] = start.saturating_add(span.duration_nanos.max(0)).to_string().into();
        shown["status"] = json!({ "code": SpanStatus::ALL.iter().position(|status| *status == span.sent_status()) });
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
    (dialect.adjust)(&mut shown);
    shown
}

fn event(event: &Value) -> Json {
    let time = Timestamp::parse_rfc3339(&text_at(event, "time")).map_or(0, |time| time.0);
    json!({
        "timeUnixNano": time.to_string(),
        "name": text_at(event, "name"),
        "attributes": value_attributes(event),
        "droppedAttributesCount": count_at(event, "dropped_attributes_count"),
    })
}

fn link(link: &Value) -> Json {
    json!({
        "traceId": text_at(link, "trace_id"),
        "spanId": text_at(link, "span_id"),
        "traceState": text_at(link, "trace_state"),
        "flags": count_at(link, "flags"),
        "attributes": value_attributes(link),
        "droppedAttributesCount": count_at(link, "dropped_attributes_count"),
    })
}

fn count_at(value: &Value, key: &str) -> i64 {
    if let Some(Value::Int(count)) = at(value, key) { *count } else { 0 }
}

fn value_attributes(value: &Value) -> Vec<Json> {
    if let Some(Value::Map(entries)) = at(value, "attributes") { attributes(entries) } else { Vec::new() }
}

fn attributes(entries: &[(impl AsRef<str>, Value)]) -> Vec<Json> {
    entries.iter().map(|(key, value)| attribute(key.as_ref(), value)).collect()
}

/// Returns an attribute as OTLP's `KeyValue`.
pub fn attribute(key: &str, value: &Value) -> Json {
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

/// Says why spans of a trace are missing, and which clocks are wrong.
pub fn warnings(trace: &TraceResult) -> Vec<String> {
    let too_long = trace.has_more.then(|| {
        let count = trace.records.len();
        format!(
            "the trace is too large: showing only {count} spans, with priority for the root, errors and the longest spans"
        )
    });
    too_long
        .into_iter()
        .chain(trace.cut_short.map(|reason| format!("spans may be missing: {}", reason.name())))
        .chain(trace.warning.clone())
        .chain(trace.clock_skews.iter().map(ToString::to_string))
        .collect()
}

/// The span that carries the warnings of its trace, since Grafana shows only those of spans: the root, or the first.
pub fn warned_span(trace: &TraceResult) -> Option<&Record> {
    trace
        .records
        .iter()
        .find(|record| record.span.is_some_and(|span| span.parent_span_id.is_none()))
        .or(trace.records.first())
}

/// Looks up a key in a map. Returns `None` for any other value.
pub fn at<'v>(value: &'v Value, key: &str) -> Option<&'v Value> {
    match value {
        Value::Map(entries) => entries.iter().find(|(name, _)| &**name == key).map(|(_, value)| value),
        _ => None,
    }
}

/// Like [`at`], for a string. Returns an empty one if there is none.
pub fn text_at(value: &Value, key: &str) -> String {
    match at(value, key) {
        Some(Value::Str(text)) => text.to_string(),
        _ => String::new(),
    }
}
