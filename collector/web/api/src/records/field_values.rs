//! `GET /api/v1/logs/field-values`: the most frequent values of a field. The pipe `top` counts them.
//!
//! Services of one name in two namespaces are two values.

use crate::limits::VALUES_DEFAULT;
use crate::records::paths::{log_examples, signal_path, singular};
use api_core::limits::ROWS_MAX;
use api_core::params;
use api_core::params::{FilterParams, number};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::render::AnyCell;
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::fields::{FieldValues, ValueCount};
use executor::{Cell, PipelineRequest, PipelineRows};
use model::{Field, Pipe, ServiceId, Signal, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::{Example, Operation};
use std::cmp::Reverse;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ValuesParams {
    /// The field, as a query names it: `user`, `body.code`, `"my key"`.
    #[schemars(required)]
    field: Option<String>,
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of values in the response.
    #[schemars(with = "Option<usize>", range(min = 1, max = ROWS_MAX), extend("default" = VALUES_DEFAULT))]
    limit: Option<String>,
}

const BY_NAMESPACES: &str = "| stats count() by service, service.namespace, k8s.namespace.name";

const EXAMPLE: Example = Example::new(
    "users",
    "/api/v1/logs/field-values?field=user&since=2h",
    include_str!("../examples/field-values.json"),
);

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::get(&signal_path(signal, "field-values"), "The most frequent values of a field")
        .named("search", &format!("list_{}_field_values", singular(signal)))
        .description("Counts are exact, like those of the pipe `top`. Records without the field are not counted.")
        .json::<FieldValues<AnyCell<'_>>>(200, "The values, most frequent first; ties are ordered by value.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "field-values", values);
}

fn values(ctx: &QueryContext<'_>, params: ValuesParams) -> Result<BufferedResponse, ApiError> {
    let field = params::field("field", params.field.as_deref(), ctx.state.store.signal())?;
    let Selection { present, filter, range, is_explained, .. } = ctx.select(&params.filter)?;
    let limit = number("limit", params.limit.as_deref(), 1..=ROWS_MAX, VALUES_DEFAULT)?;
    // Asking for one extra value shows whether there are more.
    let count = u32::try_from(limit).unwrap_or(u32::MAX).saturating_add(1);
    let snapshot = ctx.snapshot();
    let labels = if field == Field::Service {
        insights::qualified_services(&snapshot, range, ctx.guard)
    } else {
        BTreeMap::new()
    };
    let (pipes, rows_max) = if labels.is_empty() {
        (vec![Pipe::Top { count, field: field.clone() }], limit)
    } else {
        (search_lang::parse_pipeline(BY_NAMESPACES, present).expect("the query is valid").1, ROWS_MAX)
    };
    let request = PipelineRequest { filter, pipes, range, rows_max, now: present.now };
    let mut response = executor::pipeline(&snapshot, &request, ctx.guard)?;
    if let PipelineRows::Table { rows, .. } = &mut response.rows
        && !labels.is_empty()
    {
        *rows = by_label(rows, &labels);
        response.has_more |= rows.len() > limit;
        rows.truncate(limit);
    }
    let values = match &response.rows {
        PipelineRows::Table { rows, .. } => rows.iter().map(|row| value(row)).collect(),
        PipelineRows::Records(_) => Vec::new(),
    };
    let mut effort = ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work));
    effort.cut_short.sampled = ctx.is_sampled(&request.filter, range);
    ctx.json(&FieldValues {
        approximate: response.is_approximate,
        field: search_lang::field_name(&field, present.signal),
        has_more: response.has_more,
        matched: response.matched,
        values,
        effort,
    })
}

/// Turns the rows of [`BY_NAMESPACES`] into those that `top` would give for the labels of services.
fn by_label(rows: &[Vec<Cell>], labels: &BTreeMap<ServiceId, Box<str>>) -> Vec<Vec<Cell>> {
    let mut counts: BTreeMap<Box<str>, i64> = BTreeMap::new();
    for row in rows {
        if let [Cell::Value(Value::Str(name)), namespace, k8s_namespace, Cell::Value(Value::Int(count))] = &row[..] {
            let id = ServiceId {
                name: name.clone(),
                namespace: cell_text(namespace),
                k8s_namespace: cell_text(k8s_namespace),
            };
            *counts.entry(labels.get(&id).unwrap_or(name).clone()).or_default() += count;
        }
    }
    let mut counts: Vec<(Box<str>, i64)> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| Reverse(*count));
    counts
        .into_iter()
        .map(|(label, count)| vec![Cell::Value(Value::Str(label)), Cell::Value(Value::Int(count))])
        .collect()
}

/// Returns a cell's string, or an empty one for any other value.
fn cell_text(cell: &Cell) -> Box<str> {
    if let Cell::Value(Value::Str(text)) = cell { text.clone() } else { "".into() }
}

fn value(row: &[Cell]) -> ValueCount<AnyCell<'_>> {
    let cell = |index: usize| AnyCell(row.get(index).unwrap_or(&Cell::Missing));
    ValueCount { count: cell(1), value: cell(0) }
}
