//! Limits a search for traces by their ids to the minutes that have records of them.

use super::super::plan::conjuncts;
use super::super::records::Pages;
use super::coverage::Coverage;
use super::days::is_among;
use crate::condition::any_of;
use crate::limits::{NUMBERS_PER_PARAMETER_MAX, TRACE_LOOKUP_RANGE_MIN};
use crate::statement::Parameters;
use model::{Field, Filter};
use record_store::{FetchWatch, TimeSlots};
use xxhash_rust::xxh3::xxh3_64;

/// The same records with a narrower condition; `None` if the filter names no traces, or if that would not help.
pub(in crate::reader) fn narrow(pages: &Pages, watch: &dyn FetchWatch) -> Option<Pages> {
    let hashes = conjuncts(&pages.filter).into_iter().find_map(trace_hashes)?;
    if pages.starts.end.since(pages.starts.start) < TRACE_LOOKUP_RANGE_MIN || hashes.len() > NUMBERS_PER_PARAMETER_MAX {
        return None;
    }
    // The state is read first, so the table has all that it covers. Leftovers in the table only add minutes.
    let coverage = Coverage::new(pages, &TimeSlots::ONE, watch)?;
    let view = &pages.records.view;
    let mut lookup = Parameters::default();
    let rows =
        format!("{} AND trace IN {}", view.own_rows("trace_minutes", &mut lookup), lookup.list("UInt64", hashes));
    let minutes = view.list_minutes(&rows, lookup, watch)?;
    let mut parameters = pages.parameters.clone();
    let condition = any_of([coverage.is_uncovered(&mut parameters), is_among(&minutes, &mut parameters)]);
    parameters.fit().then(|| pages.and(condition, parameters))
}

/// The hashes of the ids of which each match has one.
fn trace_hashes(filter: &Filter) -> Option<Vec<u64>> {
    let ids = match filter {
        Filter::Equals { field: Field::TraceId, value } => std::slice::from_ref(value),
        Filter::OneOf { field: Field::TraceId, values } if !values.is_empty() => values,
        Filter::Or(any) => return Some(any.iter().map(trace_hashes).collect::<Option<Vec<_>>>()?.concat()),
        _ => return None,
    };
    ids.iter().map(|id| Some(xxh3_64(&hex::decode(&**id).ok()?))).collect()
}
