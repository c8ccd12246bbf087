//! The names and values of attributes, for Grafana's query builder and its completion.
//!
//! The names of resources and instrumentation scopes are those of all senders in the range. The others come from the
//! newest spans, as at `/api/v1/spans/fields`. Values are the most frequent ones of the range.

use super::search::{kind_name, status_name};
use super::{Progress, compile, parse_count, parse_range, progress, set};
use api_core::access::Access;
use api_core::limits::{FIELDS_MAX, FIELDS_SAMPLE_DEFAULT, ROWS_MAX};
use api_core::params::{Params, given};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::extract::{Path, State};
use executor::{Cell, CutShort, FieldsRequest, PipelineRequest, PipelineRows};
use insights::ServicesRequest;
use model::{AddedAttribute, Field, Filter, Pipe, RecordField, SpanKind, SpanStatus, TimeRange, Value};
use schemars::JsonSchema;
use search_lang::traceql::{Attribute, INTRINSICS, Subject};
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::openapi::Operation;
use std::collections::{BTreeMap, BTreeSet};

const VALUES_DEFAULT: usize = 1_000;
/// A longer key is not listed.
const KEY_BYTES_MAX: usize = 256;
const SCOPES: [&str; 6] = ["resource", "span", "event", "link", "instrumentation", "intrinsic"];

#[derive(Debug, Clone, Deserialize, JsonSchema)]
struct TagParams {
    /// For names: `resource`, `span`, `event`, `link`, `instrumentation` or `intrinsic`.
    scope: Option<String>,
    /// A TraceQL selector that the spans must match. Any other text is ignored, since it may still be incomplete.
    q: Option<String>,
    /// In seconds since 1970. Without it, the last 24 hours are searched.
    start: Option<String>,
    end: Option<String>,
    /// Maximum number of values, or of names in each scope.
    limit: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct Names {
    tag_names: BTreeSet<Box<str>>,
    metrics: Progress,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Scopes {
    scopes: Vec<TempoScope>,
    metrics: Progress,
}

#[derive(Serialize, JsonSchema)]
struct TempoScope {
    name: &'static str,
    tags: Vec<Box<str>>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct Values<T> {
    tag_values: BTreeSet<T>,
    metrics: Progress,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
struct TempoValue {
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["string", "int", "float", "bool", "keyword"]))]
    kind: &'static str,
    value: String,
}

type ValuesWork = fn(&QueryContext<'_>, (String, TagParams)) -> Result<BufferedResponse, ApiError>;

pub(super) fn declare(routes: &mut Routes) {
    let operation =
        Operation::get("/tempo/api/search/tags", "Tempo: the names of attributes").named("tempo", "list_tempo_tags");
    add_query(routes, operation.json::<Names>(200, "The names."), "tempo tags", |ctx, params: TagParams| {
        let wants_intrinsics = params.scope.as_deref() == Some("intrinsic");
        let Scopes { scopes, metrics } = names(ctx, &params)?;
        let scopes = scopes.into_iter().filter(|scope| wants_intrinsics || scope.name != "intrinsic");
        ctx.json(&Names { tag_names: scopes.flat_map(|scope| scope.tags).collect(), metrics })
    });
    let operation = Operation::get("/tempo/api/v2/search/tags", "Tempo v2: the names of attributes, by scope")
        .named("tempo", "list_tempo_tags_v2");
    add_query(routes, operation.json::<Scopes>(200, "The names."), "tempo v2 tags", |ctx, params| {
        ctx.json(&names(ctx, &params)?)
    });
    let operation = Operation::get("/tempo/api/search/tag/{tag}/values", "Tempo: the values of an attribute")
        .named("tempo", "list_tempo_tag_values");
    add_values(routes, operation.json::<Values<String>>(200, "The values."), "tempo values", |ctx, (tag, params)| {
        let Values { tag_values, metrics } = values(ctx, &named_in_v1(&tag), &params)?;
        ctx.json(&Values { tag_values: tag_values.into_iter().map(|typed| typed.value).collect(), metrics })
    });
    let operation =
        Operation::get("/tempo/api/v2/search/tag/{tag}/values", "Tempo v2: the values of a TraceQL attribute")
            .named("tempo", "list_tempo_tag_values_v2");
    let operation = operation.json::<Values<TempoValue>>(200, "The values with their types.");
    add_values(routes, operation, "tempo v2 values", |ctx, (tag, params)| {
        ctx.json(&values(ctx, &Attribute::named(&tag).unwrap_or_else(|| Attribute::unscoped(&tag)), &params)?)
    });
}

fn add_values(routes: &mut Routes, operation: Operation, name: &'static str, work: ValuesWork) {
    routes.add(operation.query::<TagParams>().errors(&[400, 503]), move |State(state): State<QueryState>,
                        access: Access,
                        Path(tag): Path<String>,
                        params: Params<TagParams>| async move {
        state.run_query(&access, name, (tag, given(params)?), work).await
    });
}

/// A name in the first version of the API, which has no scopes and a few intrinsics of its own.
pub(super) fn named_in_v1(key: &str) -> Attribute {
    let intrinsic = match key {
        "name" | "status" | "kind" => key,
        "status.code" => "status",
        "root.name" => "rootName",
        "root.service.name" => "rootServiceName",
        _ => "",
    };
    Attribute::named(intrinsic).unwrap_or_else(|| Attribute::unscoped(key))
}

fn selection(ctx: &QueryContext<'_>, params: &TagParams) -> Result<(Filter, TimeRange), ApiError> {
    let filter = match set(params.q.as_ref()).map(|text| compile(ctx, text, 1).map(|query| query.spanset)) {
        Some(Ok(model::Spanset::Select(model::SpanExpr::Matches(filter)))) => filter,
        Some(Err(error)) if error.class().is_retryable() => return Err(error),
        Some(_) | None => Filter::All,
    };
    Ok((filter, parse_range(ctx, params.start.as_ref(), params.end.as_ref())?))
}

fn names(ctx: &QueryContext<'_>, params: &TagParams) -> Result<Scopes, ApiError> {
    let wanted = set(params.scope.as_ref()).filter(|scope| !matches!(*scope, "all" | "none"));
    if wanted.is_some_and(|scope| !SCOPES.contains(&scope)) {
        return Err(ApiError::parameter("scope", format!("scope must be one of {}", SCOPES.join(", "))));
    }
    let limit = parse_count("limit", params.limit.as_ref(), FIELDS_MAX, FIELDS_MAX)?;
    let (filter, range) = selection(ctx, params)?;
    let snapshot = ctx.snapshot();
    let is_filtered = filter != Filter::All;
    let sample =
        executor::fields(&snapshot, &FieldsRequest { filter, range, records_max: FIELDS_SAMPLE_DEFAULT }, ctx.guard)?;
    let keys = sample
        .fields
        .iter()
        .filter_map(|facts| if let Field::Attribute(key) = &facts.field { Some(&**key) } else { None });
    let sampled: BTreeSet<&str> = keys.chain((sample.records > 0).then_some("service.name")).collect();
    let mut scopes: BTreeMap<&str, BTreeSet<Box<str>>> = BTreeMap::new();
    let mut of_senders = BTreeSet::new();
    insights::for_each_stream(&snapshot, range, ctx.guard, &mut |stream| {
        let resource =
            stream.resource.iter().map(|(key, _)| ("resource", &**key)).chain([("resource", "service.name")]);
        for (scope, key) in resource.chain(stream.scope.iter().map(|(key, _)| ("instrumentation", &**key))) {
            of_senders.extend(sampled.get(key).copied());
            if !is_filtered || sampled.contains(key) {
                add_key(&mut scopes, scope, key);
            }
        }
    });
    for (scope, key) in sampled.difference(&of_senders).filter_map(|key| scoped(key)) {
        add_key(&mut scopes, scope, key);
    }
    for name in INTRINSICS.into_iter().chain(["traceDuration"]) {
        add_key(&mut scopes, "intrinsic", name);
    }
    let shown = SCOPES.into_iter().filter(|name| wanted.is_none_or(|wanted| wanted == *name));
    let is_cut = shown.clone().filter_map(|name| scopes.get(name)).any(|tags| tags.len() > limit.min(FIELDS_MAX - 1));
    let shown = shown
        .filter_map(|name| Some(TempoScope { name, tags: scopes.remove(name)?.into_iter().take(limit).collect() }));
    let scopes: Vec<TempoScope> = shown.collect();
    Ok(Scopes { metrics: progress(ctx, scopes.len(), sample.cut_short)?.cut_if(is_cut), scopes })
}

/// Adds a key to a scope, unless the key is too long or the scope is full.
fn add_key<'s>(scopes: &mut BTreeMap<&'s str, BTreeSet<Box<str>>>, scope: &'s str, key: &str) {
    let keys = scopes.entry(scope).or_default();
    if keys.len() < FIELDS_MAX && key.len() <= KEY_BYTES_MAX && !keys.contains(key) {
        keys.insert(key.into());
    }
}

/// The scope of one of our fields, and its key there; `None` for what is no attribute in TraceQL.
fn scoped(field: &str) -> Option<(&'static str, &str)> {
    if let Some(key) = field.strip_prefix("events.attributes.") {
        return Some(("event", key));
    }
    if let Some(key) = field.strip_prefix("links.attributes.") {
        return Some(("link", key));
    }
    let is_added = AddedAttribute::ALL.iter().any(|added| field.split('.').next() == Some(added.key()));
    (!is_added).then_some(("span", field))
}

fn values(ctx: &QueryContext<'_>, attribute: &Attribute, params: &TagParams) -> Result<Values<TempoValue>, ApiError> {
    let limit = parse_count("limit", params.limit.as_ref(), VALUES_DEFAULT, ROWS_MAX)?;
    let (filter, range) = selection(ctx, params)?;
    let (mut found, cut_short) = match &attribute.subject {
        Subject::Span(Field::Record(RecordField::Status)) => (keyword_values(&SpanStatus::ALL.map(status_name)), None),
        Subject::Span(Field::Record(RecordField::Kind)) => (keyword_values(&SpanKind::ALL.map(kind_name)), None),
        Subject::Span(Field::Record(RecordField::Duration))
        | Subject::TraceDuration
        | Subject::ChildCount
        | Subject::NestedSetParent => (Vec::new(), None),
        Subject::Span(field) => stored_values(ctx, field, filter, range, limit + 1)?,
        Subject::Root(field) => {
            let is_root = Filter::Not(Box::new(Filter::Exists(Field::Record(RecordField::ParentSpanId))));
            stored_values(ctx, field, is_root, range, limit + 1)?
        }
    };
    let is_cut = found.len() > limit;
    found.truncate(limit);
    Ok(Values {
        metrics: progress(ctx, found.len(), cut_short)?.cut_if(is_cut),
        tag_values: found.into_iter().collect(),
    })
}

/// Lists the values of an enumeration, which TraceQL writes without quotes.
fn keyword_values(names: &[&str]) -> Vec<TempoValue> {
    names.iter().map(|name| TempoValue { kind: "keyword", value: (*name).into() }).collect()
}

fn stored_values(
    ctx: &QueryContext<'_>,
    field: &Field,
    filter: Filter,
    range: TimeRange,
    limit: usize,
) -> Result<(Vec<TempoValue>, Option<CutShort>), ApiError> {
    let snapshot = ctx.snapshot();
    if *field == Field::Service {
        let (labels, cut_short) = insights::service_labels(&snapshot, &ServicesRequest { filter, range }, ctx.guard)?;
        return Ok((labels.into_iter().filter_map(|label| typed(&Value::Str(label))).collect(), cut_short));
    }
    let pipes = vec![Pipe::Top { count: u32::try_from(limit).unwrap_or(u32::MAX), field: field.clone() }];
    let request = PipelineRequest { filter, pipes, range, rows_max: limit, now: ctx.state.clock.now() };
    let response = executor::pipeline(&snapshot, &request, ctx.guard)?;
    let PipelineRows::Table { rows, .. } = &response.rows else { return Ok((Vec::new(), response.cut_short)) };
    let values = rows.iter().flat_map(|row| match row.first() {
        Some(Cell::Value(Value::Array(values))) => &values[..],
        Some(Cell::Value(value)) => std::slice::from_ref(value),
        _ => &[],
    });
    // An approximate `top` may lack values. A full list is marked as cut off anyway.
    let is_incomplete = response.is_approximate && rows.len() < limit;
    let cut_short = response.cut_short.or(is_incomplete.then_some(CutShort::Memory));
    Ok((values.filter_map(typed).take(limit).collect(), cut_short))
}

fn typed(value: &Value) -> Option<TempoValue> {
    let kind = match value {
        Value::Str(_) => "string",
        Value::Int(_) => "int",
        Value::Double(_) => "float",
        Value::Bool(_) => "bool",
        Value::Empty | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => return None,
    };
    let mut text = String::new();
    value.plain_text(&mut text);
    Some(TempoValue { kind, value: text })
}
