//! Finds out whether a query runs over records that ingestion rules have sampled. The records say so, whatever the rules are now.
//!
//! Start at [`is_sampled`].

use crate::limits::SAMPLING_PROBE_MAX;
use crate::search::{SearchRequest, search};
use filter::QueryGuard;
use model::{AddedAttribute, Field, Filter, SAMPLE_RATE_KEY, Signal, TextTarget, TimeRange};
use record_store::Snapshot;

/// Whether any of the records that a filter is about were sampled. If the time runs out, they are taken to be.
pub fn is_sampled(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> bool {
    find_any(snapshot, sampled_among(filter, Filter::Exists(rate_field())), range, guard).unwrap_or(true)
}

/// Like [`is_sampled`], and also true for spans that their sender has sampled with a threshold.
pub(crate) fn has_weights(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> bool {
    let mut marks = vec![Filter::Exists(rate_field())];
    if snapshot.signal() == Signal::Spans {
        let regex = "th:0*[1-9a-fA-F]".into();
        marks.push(Filter::Regex { target: TextTarget::Printed(trace_state_field()), regex });
    }
    find_any(snapshot, sampled_among(filter, Filter::Or(marks)), range, guard).unwrap_or(true)
}

/// Whether a sampled record was found in any environment and at any time.
pub fn has_any_sampled(snapshot: &Snapshot, guard: &QueryGuard) -> bool {
    let filter = Filter::Exists(rate_field());
    find_any(&snapshot.in_environment(None), filter, TimeRange::ALL, guard) == Some(true)
}

pub(crate) fn rate_field() -> Field {
    Field::Attribute(SAMPLE_RATE_KEY.into())
}

pub(crate) fn trace_state_field() -> Field {
    Field::Attribute(AddedAttribute::TraceState.key().into())
}

/// `None` if the search for one did not finish.
fn find_any(snapshot: &Snapshot, filter: Filter, range: TimeRange, guard: &QueryGuard) -> Option<bool> {
    let request = SearchRequest { filter, range, limit: 1, before: None, after_sequence: None };
    let found = search(snapshot, &request, &guard.sooner(SAMPLING_PROBE_MAX)).ok()?;
    let has_any = !found.records.is_empty();
    (has_any || found.cut_short.is_none()).then_some(has_any)
}

/// The filter for sampled records among those that a search is about.
///
/// Only its conditions on service and level count: a search for one order finds nothing precisely when its record was not kept.
fn sampled_among(filter: &Filter, has_mark: Filter) -> Filter {
    let conditions = if let Filter::And(conditions) = filter { conditions } else { std::slice::from_ref(filter) };
    let is_broad = |field: Option<&Field>| matches!(field, Some(Field::Service | Field::Level));
    let broad = conditions.iter().filter(|condition| condition.reads_only(&is_broad));
    Filter::And(broad.cloned().chain([has_mark]).collect())
}
