//! `detected_labels`, `detected_fields` and `detected_field/{name}/values`: what Logs Drilldown offers to filter by.
//!
//! Fields are the structured metadata of the newest lines, and what `| json` or `| logfmt` would add to it.

use super::params::Request;
use super::selection::{Reader, stopped};
use crate::limits::{LOKI_LIST_MAX, LOKI_SAMPLE_LINES};
use api_core::limits::LIMIT_MAX;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use executor::{LineSteps, LinesRequest};
use logql::{Change, Grouping, LabelKind};
use model::{Amount, AmountKind, Literal};
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use std::collections::{BTreeMap, BTreeSet};

/// Fields or values in a response when the caller names no limit.
const LIMIT_DEFAULT: usize = 1_000;
/// The memory of a field or value beside its text.
const ITEM_BYTES: usize = 128;

#[derive(Serialize, JsonSchema)]
pub(super) struct DetectedLabels<'a> {
    #[serde(rename = "detectedLabels")]
    labels: Vec<DetectedLabel<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct DetectedLabel<'a> {
    label: &'a str,
    /// The number of different values.
    cardinality: usize,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct DetectedFields<'a> {
    fields: Vec<DetectedField<'a>>,
    limit: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct DetectedField<'a> {
    label: &'a str,
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["string", "int", "float", "boolean", "duration", "bytes"]))]
    kind: &'static str,
    /// The number of different values among the lines examined.
    cardinality: usize,
    /// The stages that extract it; null for structured metadata.
    parsers: Option<&'a BTreeSet<&'static str>>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct DetectedValues<'a> {
    values: Vec<&'a str>,
    limit: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

pub(super) fn labels(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let range = request.range(ctx.state.clock.now())?;
    let streams = reader.series(&reader.selector(request)?, &Grouping::Streams, range)?;
    let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (name, value) in streams.series.iter().flat_map(|(labels, _)| labels.iter()) {
        values.entry(name).or_default().insert(value);
    }
    let labels = values.into_iter().map(|(label, values)| DetectedLabel { label, cardinality: values.len() });
    ctx.json(&DetectedLabels { labels: labels.collect(), warnings: reader.warnings })
}

pub(super) fn fields(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let limit = requested_limit(request)?;
    let found = sample(ctx, request, &mut reader, |_, kind| kind != LabelKind::Stream)?;
    reader.note_cut(found.len(), limit);
    let fields = found.iter().take(limit).map(|(label, field)| DetectedField {
        label,
        kind: field.kind(),
        cardinality: field.values.len(),
        parsers: Some(&field.parsers).filter(|parsers| !parsers.is_empty()),
    });
    ctx.json(&DetectedFields { fields: fields.collect(), limit, warnings: reader.warnings })
}

pub(super) fn values(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let limit = requested_limit(request)?;
    let wanted = logql::sanitized(&request.name);
    let found = sample(ctx, request, &mut reader, |name, _| *name == *wanted)?;
    let mut values: BTreeSet<&str> = found.values().flat_map(|field| &field.values).map(String::as_str).collect();
    // Levels are counted anyway, so a rare one is offered too.
    let levels = if *wanted == *logql::DETECTED_LEVEL {
        let range = request.range(ctx.state.clock.now())?;
        let by = Grouping::By(vec![logql::DETECTED_LEVEL.into()]);
        reader.series(&reader.selector(request)?, &by, range)?.series
    } else {
        Vec::new()
    };
    values.extend(levels.iter().filter_map(|(labels, _)| Some(&**labels.value(logql::DETECTED_LEVEL)?)));
    reader.note_cut(values.len(), limit);
    ctx.json(&DetectedValues { values: values.into_iter().take(limit).collect(), limit, warnings: reader.warnings })
}

/// Older clients call it `field_limit`.
fn requested_limit(request: &Request) -> Result<usize, ApiError> {
    Ok(request.count("limit", request.count("field_limit", LIMIT_DEFAULT)?)?.min(LOKI_LIST_MAX))
}

#[derive(Default)]
struct Field {
    values: BTreeSet<String>,
    parsers: BTreeSet<&'static str>,
}

impl Field {
    /// The type that all of its values have.
    fn kind(&self) -> &'static str {
        let kinds: BTreeSet<&str> = self.values.iter().map(|value| value_kind(value)).collect();
        match kinds.into_iter().collect::<Vec<_>>()[..] {
            [only] => only,
            ["float", "int"] => "float",
            _ => "string",
        }
    }
}

fn value_kind(value: &str) -> &'static str {
    match (Literal::number(value), Amount::parse(value).map(|amount| amount.kind)) {
        (Some(Literal::Int(_)), _) => "int",
        (Some(_), _) => "float",
        (None, Some(AmountKind::Duration)) => "duration",
        (None, Some(AmountKind::Size)) => "bytes",
        (None, None) if matches!(value, "true" | "false") => "boolean",
        (None, None) => "string",
    }
}

/// Collects the wanted labels of the newest lines.
fn sample(
    ctx: &QueryContext<'_>,
    request: &Request,
    reader: &mut Reader<'_>,
    is_wanted: impl Fn(&str, LabelKind) -> bool,
) -> Result<BTreeMap<String, Field>, ApiError> {
    let range = request.range(ctx.state.clock.now())?;
    let plan = reader.plan(&reader.selector(request)?, range)?;
    let limit = request.count("line_limit", LOKI_SAMPLE_LINES)?.min(LIMIT_MAX);
    let newest = reader.lines(&LinesRequest { plan: &plan, range, limit, is_forward: false })?;
    let steps = LineSteps::new(&plan)?;
    let guard = reader.guard.later(crate::limits::LOKI_WRITING_GRACE);
    let mut fields: BTreeMap<String, Field> = BTreeMap::new();
    for record in &newest.records {
        let Some(mut entry) = steps.entry(record, &guard).map_err(stopped)? else { continue };
        let (parser, change) = if entry.line.trim_start().starts_with('{') {
            ("json", Change::json())
        } else {
            ("logfmt", Change::strict_logfmt())
        };
        change.apply(&mut entry, &|work| guard.spend(work)).map_err(stopped)?;
        guard.spend(entry.bytes()).map_err(stopped)?;
        for (name, value, kind) in entry.labels() {
            if name.starts_with("__error") || !is_wanted(name, kind) {
                continue;
            }
            if !fields.get(name).is_some_and(|field| field.values.contains(value)) {
                reader.hold(2 * ITEM_BYTES + name.len() + value.len())?;
            }
            let field = fields.entry(name.to_owned()).or_default();
            field.values.insert(value.to_owned());
            if kind == LabelKind::Parsed {
                field.parsers.insert(parser);
            }
        }
    }
    Ok(fields)
}
