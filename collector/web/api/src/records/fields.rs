//! `GET /api/v1/logs/fields`: which fields the records that match have.

use crate::limits::{FIELDS_DEFAULT, FIELDS_SAMPLE_MAX};
use crate::records::paths::{log_examples, signal_path, singular};
use api_core::limits::{FIELDS_MAX, FIELDS_SAMPLE_DEFAULT};
use api_core::params::{FilterParams, number};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::fields::{FieldUsage, Fields};
use executor::{FieldFacts, FieldsRequest};
use model::{Signal, ValueKind};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::{Example, Operation};

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FieldsParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of fields in the response.
    #[schemars(with = "Option<usize>", range(min = 1, max = FIELDS_MAX), extend("default" = FIELDS_DEFAULT))]
    limit: Option<String>,
    /// How many of the newest matching records are sampled.
    #[schemars(with = "Option<usize>", range(min = 1, max = FIELDS_SAMPLE_MAX), extend("default" = FIELDS_SAMPLE_DEFAULT))]
    sample: Option<String>,
}

const EXAMPLE: Example =
    Example::new("timeouts", "/api/v1/logs/fields?q=timeout&since=2h", include_str!("../examples/fields.json"));

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation =
        Operation::get(&signal_path(signal, "fields"), "Fields of the matching records: names, types, counts")
            .named("search", &format!("list_{}_fields", singular(signal)))
            .json::<Fields>(200, "The fields, most common first.")
            .examples(log_examples(signal, &[EXAMPLE]))
            .errors(QUERY_ERRORS);
    add_query(routes, operation, "fields", fields);
}

fn fields(ctx: &QueryContext<'_>, params: FieldsParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, filter, range, is_explained, .. } = ctx.select(&params.filter)?;
    let limit = number("limit", params.limit.as_deref(), 1..=FIELDS_MAX, FIELDS_DEFAULT)?;
    let records_max = number("sample", params.sample.as_deref(), 1..=FIELDS_SAMPLE_MAX, FIELDS_SAMPLE_DEFAULT)?;
    let request = FieldsRequest { filter, range, records_max };
    let response = executor::fields(&ctx.snapshot(), &request, ctx.guard)?;
    let mut effort = ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work));
    effort.cut_short.sampled = ctx.is_sampled(&request.filter, range);
    ctx.json(&Fields {
        fields: response
            .fields
            .iter()
            .take(limit)
            .map(|facts| usage(facts, present.signal, response.records))
            .collect(),
        has_more: response.fields.len() > limit,
        is_sample: response.is_sample,
        records: response.records,
        effort,
    })
}

fn usage(facts: &FieldFacts, signal: Signal, records: u64) -> FieldUsage {
    FieldUsage {
        name: search_lang::field_name(&facts.field, signal),
        records: facts.records,
        // Counts of records are far below 2^53.
        share: facts.records as f64 / records.max(1) as f64,
        types: facts.kinds.iter().map(|(kind, count)| (name_of_kind(*kind).to_owned(), *count)).collect(),
    }
}

fn name_of_kind(kind: ValueKind) -> &'static str {
    match kind {
        ValueKind::Empty => "null",
        ValueKind::Str => "string",
        ValueKind::Bool => "bool",
        ValueKind::Int => "int",
        ValueKind::Double => "double",
        ValueKind::Bytes => "bytes",
        ValueKind::Array => "list",
        ValueKind::Map => "map",
    }
}
