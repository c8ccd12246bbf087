//! Finds out whether a query runs over records that ingestion rules have sampled. The records say so, whatever the rules are now.
//!
//! Start at [`is_sampled`].

use crate::limits::SAMPLING_PROBE_MAX;
use crate::search::{SearchRequest, search};
use filter::QueryGuard;
use model::{Field, Filter, SAMPLE_RATE_KEY, TimeRange};
use record_store::Snapshot;

/// Whether any of the records that a filter is about were sampled. If the time runs out, they are taken to be.
pub fn is_sampled(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> bool {
    find_sampled(snapshot, filter, range, guard).unwrap_or(true)
}

/// Whether a sampled record was found in any environment and at any time.
pub fn has_any_sampled(snapshot: &Snapshot, guard: &QueryGuard) -> bool {
    find_sampled(&snapshot.in_environment(None), &Filter::All, TimeRange::ALL, guard) == Some(true)
}

/// `None` if the search for one did not finish.
fn find_sampled(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> Option<bool> {
    let request = SearchRequest { filter: sampled_among(filter), range, limit: 1, before: None, after_sequence: None };
    let found = search(snapshot, &request, &guard.sooner(SAMPLING_PROBE_MAX)).ok()?;
    let has_any = !found.records.is_empty();
    (has_any || found.cut_short.is_none()).then_some(has_any)
}

/// The filter for sampled records among those that a search is about.
///
/// Only its conditions on service and level count: a search for one order finds nothing precisely when its record was not kept.
fn sampled_among(filter: &Filter) -> Filter {
    let conditions = if let Filter::And(conditions) = filter { conditions } else { std::slice::from_ref(filter) };
    let is_broad = |field: Option<&Field>| matches!(field, Some(Field::Service | Field::Level));
    let broad = conditions.iter().filter(|condition| condition.reads_only(&is_broad));
    Filter::And(broad.cloned().chain([Filter::Exists(Field::Attribute(SAMPLE_RATE_KEY.into()))]).collect())
}
