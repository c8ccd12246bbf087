//! The query API of Jaeger (`/api/services`, `/api/traces`, `/api/dependencies`), so that Grafana's Jaeger data source
//! and other tools work on these spans. Its times and durations are microseconds.
//!
//! [`render`] describes its trace format, and [`v3`] has the newer API under `/api/v3`.

pub(crate) mod render;
mod v3;

use api_core::access::Access;
use api_core::json::end_after_list;
use api_core::limits::{TRACES_DEFAULT, TRACES_MAX};
use api_core::missing::DataGaps;
use api_core::otlp_json;
use api_core::params::{number, parse_trace_id};
use api_core::query::{QueryContext, add_query};
use api_core::response::{BufferedResponse, JSON, StopReason};
use api_core::state::{QueryState, Routes};
use axum::extract::{Path, State};
use basics::{ErrorClass, Timestamp};
use executor::{CutShort, TracesOrder, TracesRequest};
use http::StatusCode;
use insights::ServicesRequest;
use model::{Amount, AmountKind, Comparison, Field, Filter, Literal, RecordField, TimeRange, TraceId};
use record_store::Snapshot;
use render::JaegerTrace;
use schemars::JsonSchema;
use search_lang::traceql::with_sent_status;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use service::ApiError;
use service::openapi::Operation;
use std::collections::HashSet;
use std::io::Write;
use std::time::Duration;

/// The default range of traces and dependencies.
const LOOK_BACK: Duration = Duration::from_secs(24 * 3600);

/// The envelope of every response of Jaeger's API.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Envelope<T> {
    data: Vec<T>,
    #[serde(flatten)]
    end: EnvelopeEnd,
}

#[derive(Serialize, JsonSchema)]
struct EnvelopeEnd {
    /// Set when `data` is incomplete, so that Grafana does not show half a graph.
    errors: Option<[JaegerError; 1]>,
    limit: u32,
    offset: u32,
    total: usize,
    /// Says that a search ended at its limit. That is usual, so it is not among the `errors`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct JaegerError {
    code: u16,
    msg: String,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct JaegerOperation<'a> {
    name: &'a str,
    span_kind: &'static str,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct JaegerDependency<'a> {
    call_count: u64,
    child: &'a str,
    parent: &'a str,
    source: &'static str,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation =
        get_operation("/api/services", "Jaeger: the services that have spans").named("jaeger", "list_jaeger_services");
    routes.add(operation.json::<Envelope<&str>>(200, "The names."), services);
    let operation = get_operation("/api/services/{service}/operations", "Jaeger: the operations of a service")
        .named("jaeger", "list_jaeger_operation_names");
    routes.add(operation.json::<Envelope<&str>>(200, "The names."), operation_names);
    let operation = get_operation("/api/operations", "Jaeger: the operations of a service, with their span kinds")
        .named("jaeger", "list_jaeger_operations");
    let operation = operation.json::<Envelope<JaegerOperation<'_>>>(200, "The operations.");
    add_query(routes, operation, "jaeger operations", operations);
    let operation = get_operation("/api/traces", "Jaeger: searches traces")
        .named("jaeger", "search_jaeger_traces")
        .json::<Envelope<JaegerTrace>>(200, "The traces.");
    add_query(routes, operation.errors(&[404]), "jaeger traces", found);
    let operation = get_operation("/api/traces/{trace_id}", "Jaeger: one trace")
        .named("jaeger", "get_jaeger_trace")
        .json::<Envelope<JaegerTrace>>(200, "The trace.");
    routes.add(operation.errors(&[400, 404]), trace);
    let operation = get_operation("/api/dependencies", "Jaeger: calls between services")
        .named("jaeger", "list_jaeger_dependencies");
    let operation = operation.json::<Envelope<JaegerDependency<'_>>>(200, "Pairs of services.");
    add_query(routes, operation, "jaeger dependencies", calls);
    v3::declare(routes);
}

/// Declares a GET that may be refused under load.
fn get_operation(path: &str, summary: &'static str) -> Operation {
    Operation::get(path, summary).errors(&[503])
}

/// The parameters of a query string, where any may be repeated. As in Jaeger, the first counts where only one is expected.
#[derive(Deserialize)]
#[serde(transparent)]
struct Pairs(Vec<(String, String)>);

impl Pairs {
    fn all(&self, name: &str) -> impl Iterator<Item = String> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.clone())
    }

    fn first(&self, name: &str) -> Option<String> {
        self.all(name).next()
    }
}

fn envelope<T>(lacks: &DataGaps, data: Vec<T>, cut_short: Option<CutShort>) -> Envelope<T> {
    Envelope { end: envelope_end(data.len(), cut_short).lacking(lacks), data }
}

impl EnvelopeEnd {
    /// Names the collectors whose spans may be missing.
    fn lacking(mut self, lacks: &DataGaps) -> EnvelopeEnd {
        match &mut self.errors {
            Some([error]) => error.msg = lacks.after(&error.msg).into(),
            None => {
                self.errors = lacks.text().map(|msg| [JaegerError { code: StatusCode::PARTIAL_CONTENT.as_u16(), msg }])
            }
        }
        self
    }
}

fn envelope_end(total: usize, cut_short: Option<CutShort>) -> EnvelopeEnd {
    let errors = cut_short.map(|reason| {
        let msg = format!("the result is incomplete ({}); try again, or use a shorter time range", reason.name());
        [JaegerError { code: StatusCode::SERVICE_UNAVAILABLE.as_u16(), msg }]
    });
    EnvelopeEnd { errors, limit: 0, offset: 0, total, warnings: Vec::new() }
}

/// The version of the API that a response is for.
#[derive(Clone, Copy)]
enum Version {
    V1,
    V3,
}

/// Writes whole traces, as many as fit in memory: each is read after the previous one was serialized. `None` when none
/// of them has a span.
fn write_traces(
    ctx: &QueryContext<'_>,
    snapshot: &Snapshot,
    ids: &[TraceId],
    mut cut_short: Option<CutShort>,
    warnings: Vec<String>,
    version: Version,
) -> Result<Option<BufferedResponse>, ApiError> {
    let mut text = ctx.text();
    let begin = match version {
        Version::V1 => "{\"data\":[",
        Version::V3 => "{\"result\":{\"resourceSpans\":[",
    };
    let mut total = 0;
    for id in ids {
        let trace = ctx.trace(snapshot, *id)?;
        cut_short = cut_short.into_iter().chain(trace.cut_short).min();
        // Clients take the first span of each trace without asking whether there is one.
        if trace.records.is_empty() {
            continue;
        }
        let written = text.piece(|text| {
            text.write_all(if total == 0 { begin.as_bytes() } else { b"," })?;
            match version {
                Version::V1 => render::write_trace(*id, &trace, text),
                Version::V3 => otlp_json::write_trace(*id, &trace, v3::DIALECT, text),
            }
        });
        match written {
            Ok(()) => total += 1,
            Err(StopReason::Memory) if total > 0 => {
                cut_short = cut_short.into_iter().chain([CutShort::Memory]).min();
                break;
            }
            Err(stopped) => return Err(stopped.into()),
        }
    }
    if total == 0 && cut_short.is_none() {
        return Ok(None);
    }
    let begin = if total == 0 { begin } else { "" };
    let end = match version {
        Version::V1 => {
            let end = EnvelopeEnd { warnings, ..envelope_end(total, cut_short).lacking(&ctx.lacks()) };
            format!("{begin}{}", end_after_list(&end))
        }
        Version::V3 => format!("{begin}]}}{}}}", v3::last_members(cut_short, &ctx.lacks(), warnings)),
    };
    Ok(Some(text.finish(JSON, end)))
}

/// Names are listed as long as their spans are kept. Parts answer from their summaries.
static ALL_SPANS: ServicesRequest = ServicesRequest { filter: Filter::All, range: TimeRange::ALL };

/// `GET /api/services`
async fn services(State(state): State<QueryState>, access: Access) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(&access, "jaeger services", (), |ctx: &QueryContext<'_>, ()| {
            let (names, cut_short) = insights::service_labels(&ctx.snapshot(), &ALL_SPANS, ctx.guard)?;
            ctx.json(&envelope(&ctx.lacks(), names, cut_short))
        })
        .await
}

/// `GET /api/services/{service}/operations`
async fn operation_names(
    State(state): State<QueryState>,
    access: Access,
    Path(service): Path<String>,
) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(&access, "jaeger operation names", service, |ctx: &QueryContext<'_>, service: String| {
            let response = insights::operations(&ctx.snapshot(), &service, &ALL_SPANS, ctx.guard)?;
            let operations = response.groups.iter().filter_map(|group| group.operation.as_ref());
            let mut names: Vec<&str> = operations.map(|operation| &*operation.name).collect();
            names.dedup();
            ctx.json(&envelope(&ctx.lacks(), names, response.cut_short))
        })
        .await
}

#[derive(Debug, Clone, JsonSchema)]
struct OperationsParams {
    #[schemars(required)]
    service: Option<String>,
    #[serde(rename = "spanKind")]
    span_kind: Option<String>,
}

impl<'de> Deserialize<'de> for OperationsParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OperationsParams, D::Error> {
        let pairs = Pairs::deserialize(deserializer)?;
        let span_kind = pairs.first("spanKind").or_else(|| pairs.first("span_kind"));
        Ok(OperationsParams { service: pairs.first("service"), span_kind })
    }
}

fn operations(ctx: &QueryContext<'_>, params: OperationsParams) -> Result<BufferedResponse, ApiError> {
    with_operations(ctx, params, |operations, cut_short| ctx.json(&envelope(&ctx.lacks(), operations, cut_short)))
}

fn with_operations(
    ctx: &QueryContext<'_>,
    params: OperationsParams,
    write: impl FnOnce(Vec<JaegerOperation<'_>>, Option<CutShort>) -> Result<BufferedResponse, ApiError>,
) -> Result<BufferedResponse, ApiError> {
    let OperationsParams { service, span_kind } = params;
    let service = service.ok_or_else(|| ApiError::parameter("service", "service must be a service name"))?;
    let response = insights::operations(&ctx.snapshot(), &service, &ALL_SPANS, ctx.guard)?;
    let operations = response.groups.iter().filter_map(|group| group.operation.as_ref());
    let wanted = operations.filter(|operation| {
        span_kind.as_deref().is_none_or(|kind| kind.is_empty() || kind.eq_ignore_ascii_case(operation.kind.name()))
    });
    let shown = wanted.map(|operation| JaegerOperation { name: &operation.name, span_kind: operation.kind.name() });
    write(shown.collect(), response.cut_short)
}

/// The parameters of `GET /api/traces`. Unknown ones are ignored, as in Jaeger.
#[derive(Debug, Clone, Default, JsonSchema)]
struct TracesParams {
    service: Option<String>,
    operation: Option<String>,
    /// A JSON object of names and values. May be repeated.
    #[serde(default)]
    tags: Vec<String>,
    /// `name:value`. May be repeated.
    #[serde(default)]
    tag: Vec<String>,
    /// In microseconds since 1970.
    start: Option<String>,
    end: Option<String>,
    limit: Option<String>,
    #[serde(rename = "minDuration")]
    min_duration: Option<String>,
    #[serde(rename = "maxDuration")]
    max_duration: Option<String>,
    /// Returns this trace instead of searching. May be repeated.
    #[serde(default, rename = "traceID")]
    trace_ids: Vec<String>,
}

impl<'de> Deserialize<'de> for TracesParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TracesParams, D::Error> {
        let pairs = Pairs::deserialize(deserializer)?;
        Ok(TracesParams {
            service: pairs.first("service"),
            operation: pairs.first("operation"),
            tags: pairs.all("tags").collect(),
            tag: pairs.all("tag").collect(),
            start: pairs.first("start"),
            end: pairs.first("end"),
            limit: pairs.first("limit"),
            min_duration: pairs.first("minDuration"),
            max_duration: pairs.first("maxDuration"),
            trace_ids: pairs.all("traceID").collect(),
        })
    }
}

fn found(ctx: &QueryContext<'_>, params: TracesParams) -> Result<BufferedResponse, ApiError> {
    if !params.trace_ids.is_empty() {
        return by_ids(ctx, &params.trace_ids, Version::V1);
    }
    let start = micros("start", params.start.as_deref())?;
    let end = micros("end", params.end.as_deref())?;
    match search(ctx, &params, start, end, Version::V1)? {
        Some(written) => Ok(written),
        None => ctx.json(&envelope(&ctx.lacks(), Vec::<&str>::new(), None)),
    }
}

/// `None` when nothing matches.
fn search(
    ctx: &QueryContext<'_>,
    params: &TracesParams,
    start: Option<Timestamp>,
    end: Option<Timestamp>,
    version: Version,
) -> Result<Option<BufferedResponse>, ApiError> {
    let start = start.unwrap_or_else(|| ctx.state.clock.now().saturating_sub(LOOK_BACK));
    let limit = number("limit", params.limit.as_deref(), 1..=usize::MAX, TRACES_DEFAULT)?.min(TRACES_MAX);
    let request = TracesRequest {
        filter: filter_from_params(params)?,
        range: TimeRange { start, end: end.unwrap_or(Timestamp::MAX) },
        order: TracesOrder::Newest,
        // One more shows whether the list is cut.
        limit: limit + 1,
    };
    ctx.is_about(request.range);
    let snapshot = ctx.snapshot();
    let found = executor::traces(&snapshot, &request, ctx.guard)?;
    let ids: Vec<TraceId> = found.traces.iter().take(limit).map(|trace| trace.trace_id).collect();
    let mut warnings = Vec::new();
    if found.traces.len() > limit {
        warnings.push(format!("more traces match than the newest {limit}; narrow the search or its time range"));
    }
    write_traces(ctx, &snapshot, &ids, found.cut_short, warnings, version)
}

/// `GET /api/traces/{trace_id}`
async fn trace(
    State(state): State<QueryState>,
    access: Access,
    Path(trace_id): Path<String>,
) -> Result<BufferedResponse, ApiError> {
    state.run_query(&access, "jaeger trace", trace_id, |ctx, id| by_ids(ctx, &[id], Version::V1)).await
}

/// Writes each of these traces that exists, once. Fails when none does.
fn by_ids(ctx: &QueryContext<'_>, texts: &[String], version: Version) -> Result<BufferedResponse, ApiError> {
    if texts.len() > TRACES_MAX {
        return Err(ApiError::parameter("traceID", format!("a request can specify at most {TRACES_MAX} traces")));
    }
    let mut ids = texts.iter().map(|text| parse_trace_id(text)).collect::<Result<Vec<_>, _>>()?;
    let mut seen = HashSet::new();
    ids.retain(|id| seen.insert(*id));
    write_traces(ctx, &ctx.snapshot(), &ids, None, Vec::new(), version)?.ok_or_else(|| {
        let ids: Vec<String> = ids.iter().map(TraceId::to_string).collect();
        ApiError::new(ErrorClass::NotFound, ctx.lacks().after(format!("trace {} not found", ids.join(" or "))))
    })
}

/// The parameters of `GET /api/dependencies`.
#[derive(Debug, Clone, JsonSchema)]
struct DependenciesParams {
    /// Milliseconds since 1970.
    #[serde(rename = "endTs")]
    end: Option<String>,
    /// Milliseconds before that.
    lookback: Option<String>,
}

impl<'de> Deserialize<'de> for DependenciesParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<DependenciesParams, D::Error> {
        let pairs = Pairs::deserialize(deserializer)?;
        Ok(DependenciesParams { end: pairs.first("endTs"), lookback: pairs.first("lookback") })
    }
}

fn calls(ctx: &QueryContext<'_>, params: DependenciesParams) -> Result<BufferedResponse, ApiError> {
    let DependenciesParams { end, lookback } = params;
    let end = parse_millis("endTs", end)?.map_or_else(|| ctx.state.clock.now(), |end| Timestamp(0).saturating_add(end));
    let start = end.saturating_sub(parse_millis("lookback", lookback)?.unwrap_or(LOOK_BACK));
    let request = ServicesRequest { filter: Filter::All, range: TimeRange { start, end } };
    ctx.is_about(request.range);
    let graph = insights::service_graph(&ctx.snapshot(), &request, ctx.guard)?;
    let shown = graph.dependencies.iter().map(|edge| JaegerDependency {
        call_count: edge.calls,
        child: &edge.to,
        parent: &edge.from,
        source: "",
    });
    ctx.json(&envelope(&ctx.lacks(), shown.collect(), graph.cut_short))
}

/// Parses an optional parameter that is given in milliseconds.
fn parse_millis(name: &'static str, text: Option<String>) -> Result<Option<Duration>, ApiError> {
    let parsed = text.map(|text| text.parse::<u64>().map(Duration::from_millis)).transpose();
    parsed.map_err(|_| ApiError::parameter(name, format!("{name} must be a number of milliseconds")))
}

fn micros(name: &'static str, text: Option<&str>) -> Result<Option<Timestamp>, ApiError> {
    let parsed =
        text.filter(|text| !text.is_empty()).map(|text| text.parse::<i64>().map(|micros| micros.saturating_mul(1_000)));
    let parsed = parsed
        .transpose()
        .map_err(|_| ApiError::parameter(name, format!("{name} must be a number of microseconds since 1970")))?;
    Ok(parsed.map(Timestamp))
}

fn filter_from_params(params: &TracesParams) -> Result<Filter, ApiError> {
    let mut parts = Vec::new();
    parts.extend(non_empty(&params.service).map(|service| equals(Field::Service, &service)));
    parts.extend(non_empty(&params.operation).map(|name| equals(Field::Record(RecordField::Name), &name)));
    for (name, text, comparison) in [
        ("minDuration", &params.min_duration, Comparison::GreaterOrEqual),
        ("maxDuration", &params.max_duration, Comparison::LessOrEqual),
    ] {
        let Some(text) = non_empty(text) else { continue };
        let amount = Amount::parse(&text).filter(|amount| amount.kind == AmountKind::Duration);
        let amount = amount
            .ok_or_else(|| ApiError::parameter(name, format!("{name} must be a duration such as 100ms or 1.5s")))?;
        let field = Field::Record(RecordField::Duration);
        parts.push(Filter::Compare { field, comparison, literal: Literal::Amount(amount) });
    }
    for text in params.tags.iter().filter(|text| !text.is_empty()) {
        let tags: Map<String, Value> = serde_json::from_str(text)
            .map_err(|_| ApiError::parameter("tags", "tags must be a JSON object of names and values"))?;
        for (name, value) in &tags {
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            parts.push(tag(name, &value));
        }
    }
    for text in params.tag.iter().filter(|text| !text.is_empty()) {
        let (name, value) =
            text.split_once(':').ok_or_else(|| ApiError::parameter("tag", "tag must have the form name:value"))?;
        parts.push(tag(name, value));
    }
    Ok(Filter::And(parts))
}

/// Treats an empty parameter as missing.
fn non_empty(text: &Option<String>) -> Option<String> {
    text.clone().filter(|text| !text.is_empty())
}

/// Builds the filter `field = value`.
fn equals(field: Field, value: &str) -> Filter {
    Filter::Equals { field, value: value.into() }
}

/// A condition on a tag: some are fields of a span here.
fn tag(name: &str, value: &str) -> Filter {
    let status = Field::Record(RecordField::Status);
    let failure = Field::Scoped(model::AttributeScope::Record, model::AddedAttribute::Failure.key().into());
    // It has failed, or was sent as an error.
    let is_error = Filter::Or(vec![equals(status, "error"), equals(failure, model::NO_FAILURE)]);
    match name {
        "error" if value == "true" => is_error,
        "error" if value == "false" => Filter::Not(Box::new(is_error)),
        "otel.status_code" => with_sent_status(|name| name.eq_ignore_ascii_case(value)),
        "span.kind" => equals(Field::Record(RecordField::Kind), value),
        "otel.scope.name" | "otel.library.name" => equals(Field::ScopeName, value),
        _ => equals(Field::Attribute(name.into()), value),
    }
}

#[cfg(test)]
mod tests;
