//! `GET /tempo/api/search`: the newest traces that match a TraceQL query, or tags and durations.

use super::{Progress, compile, parse_count, parse_range, progress, set};
use api_core::limits::{TRACES_DEFAULT, TRACES_MAX};
use api_core::otlp_json::attribute;
use api_core::query::{QueryContext, add_query};
use api_core::render::ServiceLabels;
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use executor::{MatchedSet, SPANSET_SPANS_MAX, SpansetsRequest, TraceSummary};
use model::logfmt::{self, Word};
use model::{
    Amount, AmountKind, BinaryOperator, Comparison, Field, Filter, Record, RecordField, SpanExpr, SpanId, SpanKind,
    SpanStatus, Spanset, Term, TextTarget, TraceId, Value,
};
use schemars::JsonSchema;
use search_lang::traceql::{Attribute, Subject, with_sent_status};
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::json::Text;
use service::openapi::Operation;
use std::collections::BTreeMap;

/// The spans shown of each trace, as in Tempo.
const SPANS_DEFAULT: usize = 3;
/// A search compiles a filter to find candidates, to count matches and to check traces.
pub(super) const FILTER_COPIES: usize = 3;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct SearchParams {
    /// A query in TraceQL.
    q: Option<String>,
    /// Pairs in logfmt. Some span of the trace must contain each value (case-insensitive).
    tags: Option<String>,
    /// The minimum duration of the trace, such as `100ms`.
    min_duration: Option<String>,
    max_duration: Option<String>,
    /// In seconds since 1970. Without it, the last 24 hours are searched.
    start: Option<String>,
    end: Option<String>,
    /// Maximum number of traces.
    limit: Option<String>,
    /// Maximum number of spans returned per trace.
    spss: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Found<'a> {
    traces: Vec<TempoTrace<'a>>,
    metrics: Progress,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TempoTrace<'a> {
    #[serde(rename = "traceID")]
    trace_id: Text<TraceId>,
    /// While the root is missing, the first span names the trace.
    root_service_name: &'a str,
    root_trace_name: &'a str,
    start_time_unix_nano: Text<i64>,
    duration_ms: u32,
    /// The first span set, for older clients.
    span_set: Option<TempoSpanSet>,
    /// One, unless the query has `by`.
    span_sets: Vec<TempoSpanSet>,
    service_stats: BTreeMap<&'a str, TempoServiceStats>,
}

#[derive(Clone, Serialize, JsonSchema)]
struct TempoSpanSet {
    spans: Vec<TempoSpan>,
    matched: u64,
    /// The values of `by` and of aggregates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes: Vec<serde_json::Value>,
}

#[derive(Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TempoSpan {
    #[serde(rename = "spanID")]
    span_id: String,
    name: String,
    start_time_unix_nano: String,
    duration_nanos: String,
    /// The attributes used in the query, as in OTLP's JSON.
    attributes: Vec<serde_json::Value>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TempoServiceStats {
    span_count: u64,
    error_count: u64,
}

pub(super) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/tempo/api/search", "Tempo: searches traces").named("tempo", "search_tempo_traces");
    add_query(routes, operation.json::<Found<'_>>(200, "The traces, newest first."), "tempo search", search);
}

fn search(ctx: &QueryContext<'_>, params: SearchParams) -> Result<BufferedResponse, ApiError> {
    let query = set(params.q.as_ref()).map(|text| compile(ctx, text, FILTER_COPIES)).transpose()?;
    if query.as_ref().is_some_and(|query| query.metric.is_some()) {
        return Err(ApiError::parameter(
            "q",
            "this query makes series, not traces; send it to /tempo/api/metrics/query_range",
        ));
    }
    let (mut parts, attributes) = query.map_or_else(Default::default, |query| (vec![query.spanset], query.attributes));
    // Conditions on whole traces come first, and so see all spans.
    let mut stages = Vec::new();
    for condition in set(params.tags.as_ref()).map(tags).transpose()?.into_iter().flatten() {
        let list = if matches!(condition, SpanExpr::Matches(_)) { &mut parts } else { &mut stages };
        list.push(Spanset::Select(condition));
    }
    for (name, text, comparison) in [
        ("minDuration", &params.min_duration, Comparison::GreaterOrEqual),
        ("maxDuration", &params.max_duration, Comparison::LessOrEqual),
    ] {
        let Some(text) = set(text.as_ref()) else { continue };
        let amount = Amount::parse(text).filter(|amount| amount.kind == AmountKind::Duration);
        let amount = amount
            .ok_or_else(|| ApiError::parameter(name, format!("{name} must be a duration such as 100ms or 1.5s")))?;
        let operator = BinaryOperator::Compare(comparison);
        let limit = SpanExpr::Constant(Value::Double(amount.quantity));
        stages.push(Spanset::Test(SpanExpr::binary(SpanExpr::TraceDuration, operator, limit)));
    }
    stages.extend(parts.into_iter().reduce(|left, right| Spanset::And(Box::new(left), Box::new(right))));
    let limit = parse_count("limit", params.limit.as_ref(), TRACES_DEFAULT, TRACES_MAX)?;
    let request = SpansetsRequest {
        query: Spanset::Pipeline(stages),
        range: parse_range(ctx, params.start.as_ref(), params.end.as_ref())?,
        // One more shows whether the list is cut.
        limit: limit + 1,
        spans_max: parse_count("spss", params.spss.as_ref(), SPANS_DEFAULT, SPANSET_SPANS_MAX)?,
    };
    let mut response = executor::spansets(&ctx.snapshot(), &request, ctx.guard)?;
    let is_cut = response.traces.len() > limit || response.has_more_sets;
    response.traces.truncate(limit);
    let metrics = progress(ctx, response.traces.len(), response.cut_short)?.cut_if(is_cut);
    // One trace at a time, because a query may name a long attribute of a resource for each span.
    let mut text = ctx.text();
    let labels =
        ServiceLabels::from_records(response.traces.iter().flat_map(|(_, sets)| sets).flat_map(|set| &set.spans));
    let traces = response.traces.iter().map(|(trace, sets)| shown(trace, sets, &attributes, &labels));
    api_core::response::put_list(&mut text, r#"{"traces":["#, traces)?;
    Ok(text.finish(api_core::response::JSON, format!(r#"],"metrics":{}}}"#, api_core::json::value_text(&metrics))))
}

fn tags(text: &str) -> Result<Vec<SpanExpr>, ApiError> {
    let mut parts = Vec::new();
    let read = (text.len() <= search_lang::limits::TEXT_BYTES_MAX).then(|| {
        logfmt::walk(text, &mut |key, value| {
            parts.push(match value.read() {
                Word::Bare => tag(key, ""),
                Word::Quoted(value) => tag(key, &value),
                Word::Plain(value) => tag(key, value),
            });
        })
    });
    read.flatten().map(|()| parts).filter(|parts| parts.len() <= search_lang::limits::PIPE_ITEMS_MAX).ok_or_else(|| {
        ApiError::parameter("tags", r#"tags must be up to 64 pairs of the form name=value name="a value""#)
    })
}

fn tag(key: &str, value: &str) -> SpanExpr {
    let status = Field::Record(RecordField::Status);
    match (super::tags::named_in_v1(key).subject, (key, value)) {
        (_, ("error", "true")) => SpanExpr::Matches(with_sent_status(|name| name == "error")),
        (Subject::Span(field), _) if field == status => {
            SpanExpr::Matches(with_sent_status(|name| name.contains(&value.to_ascii_lowercase())))
        }
        (Subject::Span(field), _) => SpanExpr::Matches(substring_filter(value, field)),
        (Subject::Root(field), _) => SpanExpr::RootMatches(substring_filter(value, field)),
        (Subject::TraceDuration | Subject::ChildCount | Subject::NestedSetParent, _) => {
            SpanExpr::Matches(Filter::Or(Vec::new()))
        }
    }
}

/// Builds a filter for fields that contain `value`. A blank value only requires the field to exist.
fn substring_filter(value: &str, field: Field) -> Filter {
    let term = Term { text: value.into(), is_open_start: true, is_open_end: true };
    // Only a whole value finds a service by its name with its namespace.
    let equals = Filter::Equals { field: field.clone(), value: value.into() };
    match value.trim() {
        "" => Filter::Exists(field),
        _ => Filter::Or(vec![equals, Filter::Text { target: TextTarget::Field(field), term }]),
    }
}

fn shown<'a>(
    trace: &'a TraceSummary,
    sets: &[MatchedSet],
    attributes: &[Attribute],
    labels: &ServiceLabels,
) -> TempoTrace<'a> {
    let root = trace.root.as_ref().or(trace.first.as_ref());
    let stats = trace.services.iter().map(|service| {
        (&*service.service, TempoServiceStats { span_count: service.spans, error_count: service.sent_errors })
    });
    TempoTrace {
        trace_id: Text(trace.trace_id),
        root_service_name: root.map_or("", |root| &root.service),
        root_trace_name: root.map_or("", |root| &root.name),
        start_time_unix_nano: Text(trace.start.0),
        duration_ms: u32::try_from(trace.end.since(trace.start).as_millis()).unwrap_or(u32::MAX),
        span_set: sets.first().map(|set| render_span_set(attributes, labels, set)),
        span_sets: sets.iter().map(|set| render_span_set(attributes, labels, set)).collect(),
        service_stats: stats.collect(),
    }
}

/// Converts a set of matching spans to Tempo's format.
fn render_span_set(attributes: &[Attribute], labels: &ServiceLabels, set: &MatchedSet) -> TempoSpanSet {
    TempoSpanSet {
        spans: set.spans.iter().map(|record| render_span(attributes, labels, record)).collect(),
        matched: set.matched,
        attributes: set.attributes.iter().map(|(name, value)| label(name, value)).collect(),
    }
}

/// Converts a span to Tempo's format, with the requested attributes.
fn render_span(attributes: &[Attribute], labels: &ServiceLabels, record: &Record) -> TempoSpan {
    TempoSpan {
        span_id: record.span_id.as_ref().map_or_else(String::new, SpanId::to_string),
        name: record.message().into_owned(),
        start_time_unix_nano: record.position.time.0.to_string(),
        duration_nanos: record.span.map_or(0, |span| span.duration_nanos.max(0)).to_string(),
        attributes: attributes
            .iter()
            .filter_map(|of| Some(attribute(&of.key, &record_value(record, &of.subject, labels)?)))
            .collect(),
    }
}

/// A name and a value as in OTLP's JSON. Tempo writes a missing value as `nil`.
pub(super) fn label(name: &str, value: &Value) -> serde_json::Value {
    if *value == Value::Empty { attribute(name, &Value::Str("nil".into())) } else { attribute(name, value) }
}

/// `None` also for what every span or trace of the response shows anyway.
fn record_value(record: &Record, subject: &Subject, labels: &ServiceLabels) -> Option<Value> {
    let Subject::Span(field) = subject else { return None };
    let stream = &record.stream;
    let span = record.span?;
    let text = match field {
        Field::Attribute(key) => {
            return record
                .attribute(key)
                .or_else(|| model::path::in_entries(&record.attributes, key).first().copied())
                .cloned();
        }
        Field::Scoped(scope, key) => return scope.values(record, key).first().copied().cloned(),
        Field::Service => labels.get(stream).or(stream.service())?.to_owned(),
        Field::ScopeName => stream.scope_name.to_string(),
        Field::Record(RecordField::ScopeVersion) => stream.scope_version.to_string(),
        Field::Record(RecordField::Status) => status_name(span.sent_status()).to_owned(),
        Field::Record(RecordField::Kind) => kind_name(span.kind).to_owned(),
        Field::Record(RecordField::ParentSpanId) => span.parent_span_id?.to_string(),
        _ => return None,
    };
    Some(Value::Str(text.into()))
}

pub(super) fn status_name(status: SpanStatus) -> &'static str {
    if status == SpanStatus::Unset { "unset" } else { status.name() }
}

pub(super) fn kind_name(kind: SpanKind) -> &'static str {
    if kind == SpanKind::Unspecified { "unspecified" } else { kind.name() }
}
