//! Log records and spans as JSON.
//!
//! Always true:
//! - the types borrow from the record and are serialized directly, without a tree of JSON values;
//! - keys are in alphabetical order, and a field that was not sent is omitted.
//!
//! Start at [`record`].

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use executor::Cell;
use model::{
    AddedAttribute, Amount, Level, Record, RecordPosition, ServiceNames, Span, SpanId, Stream, TraceId, Value,
};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use service::json::{Text, Time};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::HashMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// A log record or a span, depending on the path.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[expect(missing_docs, reason = "comments on the variants would change the schema")]
pub enum AnyRecord<'a> {
    Log(LogRecord<'a>),
    Span(SpanRecord<'a>),
}

/// A log record.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Record")]
pub struct LogRecord<'a> {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    attributes: Attributes<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes_repeated: Vec<RepeatedAttribute<'a>>,
    body: AnyValue<'a>,
    #[serde(skip_serializing_if = "is_zero")]
    dropped_attributes_count: u32,
    #[serde(skip_serializing_if = "str::is_empty")]
    event_name: &'a str,
    /// The fields that pipes computed for this record.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    fields: BTreeMap<&'a str, AnyCell<'a>>,
    #[serde(skip_serializing_if = "is_zero")]
    flags: u32,
    /// Identifies the record within its tenant and signal. As a `cursor` it selects the older records.
    id: Text<RecordPosition>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["trace", "debug", "info", "warn", "error", "fatal"]))]
    level: Option<&'static str>,
    /// The message within a structured body, or in an attribute. Missing when the body is the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<Cow<'a, str>>,
    observed_time: Time,
    #[serde(flatten)]
    origin: Source<'a>,
    /// The order of arrival at its collector.
    sequence: Text<u64>,
    #[serde(skip_serializing_if = "str::is_empty")]
    service: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 24))]
    severity_number: Option<u8>,
    #[serde(skip_serializing_if = "str::is_empty")]
    severity_text: &'a str,
    /// 16 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    span_id: Option<Text<SpanId>>,
    time: Time,
    time_unix_nano: Text<i64>,
    /// 32 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<Text<TraceId>>,
}

/// A span.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Span")]
pub struct SpanRecord<'a> {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    attributes: Attributes<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes_repeated: Vec<RepeatedAttribute<'a>>,
    #[serde(skip_serializing_if = "is_zero")]
    dropped_attributes_count: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    dropped_events_count: Option<AnyValue<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    dropped_links_count: Option<AnyValue<'a>>,
    /// The duration with a unit, as written in queries.
    duration: Text<Amount>,
    duration_nano: i64,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    ends_before_start: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<SpanEvent>>")]
    events: Option<AnyValue<'a>>,
    /// Why the span counts as failed, if it was sent without a status; `none` if it was sent as an error, and does not count as one.
    /// Searches call it `outrigger.failure`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("enum" = ["status_code", "error_attribute", "exception", "outcome", "none"]))]
    failure: Option<AnyValue<'a>>,
    /// The fields that pipes computed for this span.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    fields: BTreeMap<&'a str, AnyCell<'a>>,
    #[serde(skip_serializing_if = "is_zero")]
    flags: u32,
    /// Identifies the record within its tenant and signal. As a `cursor` it selects the older records.
    id: Text<RecordPosition>,
    #[serde(skip_serializing_if = "str::is_empty")]
    #[schemars(extend("enum" = ["internal", "server", "client", "producer", "consumer"]))]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<SpanLink>>")]
    links: Option<AnyValue<'a>>,
    #[schemars(with = "String")]
    name: AnyValue<'a>,
    /// 16 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    parent_span_id: Option<Text<SpanId>>,
    #[serde(flatten)]
    origin: Source<'a>,
    /// The order of arrival at its collector.
    sequence: Text<u64>,
    #[serde(skip_serializing_if = "str::is_empty")]
    service: &'a str,
    /// With `compact=true`: the index of its resource and scope in `sources`.
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<usize>,
    /// 16 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    span_id: Option<Text<SpanId>>,
    #[serde(skip_serializing_if = "str::is_empty")]
    #[schemars(extend("enum" = ["ok", "error"]))]
    status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    status_message: Option<AnyValue<'a>>,
    /// The start time.
    time: Time,
    time_unix_nano: Text<i64>,
    /// 32 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<Text<TraceId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    trace_state: Option<AnyValue<'a>>,
    /// Why a client or producer span is not counted as a call. Searches call it `outrigger.uncounted`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("enum" = ["duplicate", "connect"]))]
    uncounted: Option<AnyValue<'a>>,
}

/// The resource and the instrumentation scope that sent a record.
#[derive(Default, Serialize, JsonSchema)]
pub struct Source<'a> {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    resource: Attributes<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    resource_repeated: Vec<RepeatedAttribute<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    scope: Option<InstrumentationScope<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct InstrumentationScope<'a> {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    attributes: Attributes<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes_repeated: Vec<RepeatedAttribute<'a>>,
    #[serde(skip_serializing_if = "str::is_empty")]
    name: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    schema_url: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    version: &'a str,
}

type Attributes<'a> = BTreeMap<&'a str, AnyValue<'a>>;

/// An additional value of a duplicate key. The attributes object has only the first value.
#[derive(Serialize, JsonSchema)]
struct RepeatedAttribute<'a> {
    key: &'a str,
    value: AnyValue<'a>,
}

/// An event of a span.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes a map that the store holds as a value")]
struct SpanEvent {
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes: Option<Attributes<'static>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dropped_attributes_count: Option<u32>,
}

/// A link from a span to another.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes a map that the store holds as a value")]
struct SpanLink {
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    span_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_state: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes: Option<Attributes<'static>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dropped_attributes_count: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    flags: Option<u32>,
}

/// Any value. Bytes are base64; numbers that JSON lacks are `"NaN"`, `"Infinity"` and `"-Infinity"`.
#[derive(JsonSchema)]
struct AnyValue<'a>(#[schemars(with = "serde_json::Value")] &'a Value);

/// Any value; null if the row has none. Times are RFC 3339, and durations have a unit.
#[derive(JsonSchema)]
pub struct AnyCell<'a>(#[schemars(with = "serde_json::Value")] pub &'a Cell);

/// Returns a record as the API shows it.
pub fn record(record: &Record) -> AnyRecord<'_> {
    record_with_fields(record, &[])
}

/// Like [`record`], with the fields that pipes computed.
pub fn record_with_fields<'a>(record: &'a Record, fields: &'a [(Box<str>, Cell)]) -> AnyRecord<'a> {
    let fields = fields.iter().map(|(name, cell)| (&**name, AnyCell(cell))).collect();
    let origin = source(&record.stream);
    match &record.span {
        None => AnyRecord::Log(LogRecord { fields, origin, ..log_record(record) }),
        Some(span) => AnyRecord::Span(SpanRecord { fields, origin, ..span_record(record, span) }),
    }
}

/// Like [`record`], but a span has the index of its [`Source`] instead of the source itself.
pub fn compact_record(full: &Record, source: usize) -> AnyRecord<'_> {
    match &full.span {
        None => record(full),
        Some(span) => AnyRecord::Span(SpanRecord { source: Some(source), ..span_record(full, span) }),
    }
}

/// The labels of the services in one trace, where they are more than their names.
pub struct ServiceLabels(HashMap<*const Stream, Box<str>>);

impl ServiceLabels {
    /// Finds the labels for the services of these records.
    pub fn from_records<'a>(records: impl Iterator<Item = &'a Record>) -> ServiceLabels {
        let streams: HashMap<*const Stream, &Stream> =
            records.map(|record| (Arc::as_ptr(&record.stream), &*record.stream)).collect();
        let mut names = ServiceNames::default();
        for stream in streams.values() {
            names.add(&stream.service_id());
        }
        let labels = streams.into_iter().filter_map(|(address, stream)| {
            let id = stream.service_id();
            Some((address, names.label(&id))).filter(|(_, label)| *label != id.name)
        });
        ServiceLabels(labels.collect())
    }

    /// Returns the label of a stream's service, if it differs from the name.
    pub fn get(&self, stream: &Arc<Stream>) -> Option<&str> {
        self.0.get(&Arc::as_ptr(stream)).map(|label| &**label)
    }

    /// Gives a record as the API shows it the label of its service.
    pub fn apply<'a>(&'a self, record: &Record, mut shown: AnyRecord<'a>) -> AnyRecord<'a> {
        let (AnyRecord::Log(LogRecord { service, .. }) | AnyRecord::Span(SpanRecord { service, .. })) = &mut shown;
        *service = self.get(&record.stream).unwrap_or(service);
        shown
    }
}

/// Returns the resource and the scope of a stream.
pub fn source(stream: &Stream) -> Source<'_> {
    let (resource, resource_repeated) = split_repeated(&stream.resource);
    let (attributes, attributes_repeated) = split_repeated(&stream.scope);
    let name = &*stream.scope_name;
    let schema_url = &*stream.scope_schema_url;
    let version = &*stream.scope_version;
    let has_scope = !attributes.is_empty() || [name, schema_url, version].iter().any(|text| !text.is_empty());
    let scope = InstrumentationScope { attributes, attributes_repeated, name, schema_url, version };
    Source { resource, resource_repeated, scope: has_scope.then_some(scope) }
}

fn log_record(record: &Record) -> LogRecord<'_> {
    let (attributes, attributes_repeated) = split_repeated(record.sent_attributes());
    let level = record.severity.level();
    LogRecord {
        attributes,
        attributes_repeated,
        body: AnyValue(&record.body),
        dropped_attributes_count: record.dropped_attributes,
        event_name: &record.event_name,
        fields: BTreeMap::new(),
        flags: record.flags,
        id: Text(record.position),
        level: level.map(Level::name),
        message: record.own_message(),
        observed_time: Time::new(record.observed),
        origin: Source::default(),
        sequence: Text(record.position.sequence),
        service: record.stream.service().unwrap_or(""),
        severity_number: level.map(|_| record.severity.0),
        severity_text: &record.severity_text,
        span_id: record.span_id.map(Text),
        time: Time::new(record.position.time),
        time_unix_nano: Text(record.position.time.0),
        trace_id: record.trace_id.map(Text),
    }
}

fn span_record<'a>(record: &'a Record, span: &Span) -> SpanRecord<'a> {
    let (attributes, attributes_repeated) = split_repeated(record.sent_attributes());
    SpanRecord {
        attributes,
        attributes_repeated,
        dropped_attributes_count: record.dropped_attributes,
        dropped_events_count: find_added(record, AddedAttribute::DroppedEvents),
        dropped_links_count: find_added(record, AddedAttribute::DroppedLinks),
        duration: Text(span.duration()),
        duration_nano: span.duration_nanos,
        ends_before_start: span.duration_nanos < 0,
        events: find_added(record, AddedAttribute::Events),
        failure: find_added(record, AddedAttribute::Failure),
        fields: BTreeMap::new(),
        flags: record.flags,
        id: Text(record.position),
        kind: span.kind.name(),
        links: find_added(record, AddedAttribute::Links),
        name: AnyValue(&record.body),
        parent_span_id: span.parent_span_id.map(Text),
        origin: Source::default(),
        sequence: Text(record.position.sequence),
        service: record.stream.service().unwrap_or(""),
        source: None,
        span_id: record.span_id.map(Text),
        status: span.status.name(),
        status_message: find_added(record, AddedAttribute::StatusMessage),
        time: Time::new(record.position.time),
        time_unix_nano: Text(record.position.time.0),
        trace_id: record.trace_id.map(Text),
        trace_state: find_added(record, AddedAttribute::TraceState),
        uncounted: find_added(record, AddedAttribute::Uncounted),
    }
}

/// Finds one of the attributes that the collector adds to a span.
fn find_added(record: &Record, wanted: AddedAttribute) -> Option<AnyValue<'_>> {
    record.added_attributes().find(|(added, _)| *added == wanted).map(|(_, value)| AnyValue(value))
}

/// Returns the first value of each key, and all further ones in the order sent.
fn split_repeated(attributes: &[(Box<str>, Value)]) -> (Attributes<'_>, Vec<RepeatedAttribute<'_>>) {
    let mut first = Attributes::new();
    let mut repeated = Vec::new();
    for (key, value) in attributes {
        match first.entry(key) {
            Entry::Vacant(entry) => {
                entry.insert(AnyValue(value));
            }
            Entry::Occupied(_) => repeated.push(RepeatedAttribute { key, value: AnyValue(value) }),
        }
    }
    (first, repeated)
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl Serialize for AnyValue<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Empty => serializer.serialize_unit(),
            Value::Str(text) => serializer.serialize_str(text),
            Value::Bool(flag) => serializer.serialize_bool(*flag),
            Value::Int(number) => serializer.serialize_i64(*number),
            Value::Double(number) if number.is_finite() => serializer.serialize_f64(*number),
            Value::Double(number) if number.is_nan() => serializer.serialize_str("NaN"),
            Value::Double(number) => serializer.serialize_str(if *number > 0.0 { "Infinity" } else { "-Infinity" }),
            Value::Bytes(bytes) => serializer.serialize_str(&STANDARD.encode(bytes)),
            Value::Array(values) => serializer.collect_seq(values.iter().map(AnyValue)),
            Value::Map(entries) => split_repeated(entries).0.serialize(serializer),
        }
    }
}

impl Serialize for AnyCell<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Cell::Missing => serializer.serialize_unit(),
            Cell::Time(time) => serializer.collect_str(time),
            Cell::Duration(nanos) => serializer.collect_str(&Amount::from_nanos(*nanos)),
            Cell::Value(value) => AnyValue(value).serialize(serializer),
        }
    }
}

#[cfg(test)]
mod tests;
