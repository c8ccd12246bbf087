//! Explains why a search found nothing.

use crate::limits::UNKNOWN_FIELDS_MAX;
use crate::records::named_fields;
use api_core::query::QueryContext;
use api_types::completeness::CutShortReason;
use api_types::no_results::{CountedQuery, NearMatch, Nothing, UnknownField};
use executor::{Cell, PipelineRequest, PipelineResult, PipelineRows, QueryError, QueryGuard, SearchRequest};
use model::{Field, Filter, RecordField, Signal, TextTarget, TimeRange, Value};
use names::{CountedFilter, Near, NoResultsReport, NoResultsRequest};
use record_store::Snapshot;
use service::ApiError;
use service::json::Time;

/// Diagnoses a search that found nothing.
pub(crate) fn diagnose(
    snapshot: &Snapshot,
    filter: &Filter,
    range: TimeRange,
    ctx: &QueryContext<'_>,
) -> Result<Nothing, ApiError> {
    let guard = ctx.guard;
    let response = names::nothing(snapshot, &NoResultsRequest { filter: filter.clone(), range }, guard)?;
    let mut fields = Vec::new();
    for unmet in response.conditions.iter().filter(|condition| condition.records == 0) {
        named_fields::from_filter(&unmet.filter, &mut fields);
    }
    let unknown = unknown_fields(snapshot, fields, range, guard)?;
    Ok(Nothing {
        advice: ingestion_api::advice_for_empty_search(ctx, filter, range)?,
        words: Some(searched_words(filter).join(" ")).filter(|words| !words.is_empty()),
        ..to_response(&response, unknown, snapshot.signal())
    })
}

/// Diagnoses a piped query with no rows or an empty column; `None` when there is nothing to report.
pub(crate) fn diagnose_pipes(
    snapshot: &Snapshot,
    request: &PipelineRequest,
    response: &PipelineResult,
    ctx: &QueryContext<'_>,
) -> Result<Option<Nothing>, ApiError> {
    let guard = ctx.guard;
    if response.cut_short.is_some() || !has_gap(&response.rows) {
        return Ok(None);
    }
    let PipelineRequest { filter, range, .. } = request;
    // Records that pipes filtered out before counting still matched the query.
    if response.matched == 0 && !has_match(snapshot, filter, *range, guard)? {
        return diagnose(snapshot, filter, *range, ctx).map(Some);
    }
    let unknown = unknown_fields(snapshot, named_fields::from_pipes(&request.pipes), *range, guard)?;
    Ok((!unknown.is_empty()).then(|| to_response(&NoResultsReport::default(), unknown, snapshot.signal())))
}

/// True where there are no rows, or a column in which nothing was found or counted.
fn has_gap(rows: &PipelineRows) -> bool {
    match rows {
        PipelineRows::Records(records) => records.is_empty(),
        PipelineRows::Table { columns, rows } => {
            (0..columns.len()).any(|column| rows.iter().filter_map(|row| row.get(column)).all(is_blank))
        }
    }
}

/// Whether a cell is missing or zero.
fn is_blank(cell: &Cell) -> bool {
    matches!(cell, Cell::Missing | Cell::Value(Value::Int(0)))
}

fn has_match(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> Result<bool, QueryError> {
    let request = SearchRequest { filter: filter.clone(), range, limit: 1, before: None, after_sequence: None };
    // A search that was cut short may have missed a match.
    executor::search(snapshot, &request, guard)
        .map(|response| !response.records.is_empty() || response.cut_short.is_some())
}

/// The given fields that no record in the range has, as far as was checked in time, each with similar names.
fn unknown_fields(
    snapshot: &Snapshot,
    mut fields: Vec<Field>,
    range: TimeRange,
    guard: &QueryGuard,
) -> Result<Vec<UnknownField>, QueryError> {
    fields.truncate(UNKNOWN_FIELDS_MAX);
    if fields.is_empty() {
        return Ok(Vec::new());
    }
    let conditions = fields.iter().cloned().map(Filter::Exists).collect();
    let response = names::nothing(snapshot, &NoResultsRequest { filter: Filter::And(conditions), range }, guard)?;
    let mut unknown = Vec::new();
    for (index, (field, condition)) in fields.iter().zip(&response.conditions).enumerate() {
        if condition.records != 0 {
            continue;
        }
        let near = response.near.iter().filter(|near| near.condition == index);
        let near = near.map(|near| near.found.clone()).collect();
        unknown.push(UnknownField { name: search_lang::field_name(field, snapshot.signal()), near });
    }
    Ok(unknown)
}

fn to_response(response: &NoResultsReport, unknown_fields: Vec<UnknownField>, signal: Signal) -> Nothing {
    Nothing {
        advice: Vec::new(),
        conditions: response.conditions.iter().map(|counted| render_counted(signal, counted)).collect(),
        cut_short: CutShortReason(response.cut_short.map(|reason| reason.name().to_owned())),
        first_after: response.first_after.map(Time::new),
        last_before: response.last_before.map(Time::new),
        near: response.near.iter().map(|near| render_near(response, signal, near)).collect(),
        unknown_fields,
        without: response.without.iter().map(|counted| render_counted(signal, counted)).collect(),
        words: None,
    }
}

/// The terms that a filter wants to find in a message.
fn searched_words(filter: &Filter) -> Vec<&str> {
    match filter {
        Filter::And(filters) | Filter::Or(filters) => filters.iter().flat_map(searched_words).collect(),
        Filter::Text { target, term } | Filter::Exact { target, term } => match target {
            TextTarget::Anywhere | TextTarget::Field(Field::Body | Field::Record(RecordField::Message)) => {
                vec![&term.text]
            }
            TextTarget::Field(_) | TextTarget::Printed(_) => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// Renders a suggestion together with the condition that it replaces.
fn render_near(response: &NoResultsReport, signal: Signal, near: &Near) -> NearMatch {
    NearMatch {
        asked: near.asked.clone(),
        condition: response
            .conditions
            .get(near.condition)
            .and_then(|condition| search_lang::render(&condition.filter, signal)),
        found: near.found.clone(),
        q: search_lang::render(&near.filter, signal),
    }
}

/// Renders a filter as a query, with its number of matches.
fn render_counted(signal: Signal, counted: &CountedFilter) -> CountedQuery {
    CountedQuery { is_more: counted.is_more, matched: counted.records, q: search_lang::render(&counted.filter, signal) }
}
