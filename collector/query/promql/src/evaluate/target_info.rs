//! Finds the `target_info` of a series where several resources share one `job` and `instance`, as the containers of a pod do.
//!
//! A series has the attributes that tell its resource apart as labels, so its own `target_info` is the one that agrees with most
//! of them. Prometheus fails such a query for its duplicates, even if it selects no series of those resources.
//!
//! docs/design/metrics-and-queries.md#resources-as-labels has the reasons. Start at [`best_matches`].

use crate::PromqlError;
use crate::meter::Meter;
use crate::rows::{Row, is_gap};
use model::{LabelSet, NAME_LABEL};

/// The metric that describes resources.
pub(crate) const TARGET_INFO: &str = "target_info";

pub(crate) fn is_target_info(row: &Row) -> bool {
    row.labels.get(NAME_LABEL) == TARGET_INFO
}

/// An info series that may describe the resource of a series.
#[derive(Clone, Copy)]
pub(crate) struct Candidate<'r> {
    /// Its index in the caller's list.
    pub(crate) index: usize,
    pub(crate) row: &'r Row,
    /// How many labels it shares with the series.
    shared: usize,
}

/// Those of `infos` that contradict no label of a series.
pub(crate) fn candidates<'r>(
    meter: &Meter<'_>,
    series: &LabelSet,
    infos: impl Iterator<Item = (usize, &'r Row)>,
) -> Result<Vec<Candidate<'r>>, PromqlError> {
    let mut found = Vec::new();
    for (index, row) in infos {
        meter.worked(row.labels.len())?;
        if let Some(shared) = shared_labels(series, &row.labels) {
            found.push(Candidate { index, row, shared });
        }
    }
    Ok(found)
}

/// The candidates that exist at a step and share the most labels.
pub(crate) fn best_matches<'r>(candidates: &[Candidate<'r>], step: usize) -> Vec<Candidate<'r>> {
    let present = candidates.iter().filter(|candidate| !is_gap(candidate.row.values[step]));
    let most = present.clone().map(|candidate| candidate.shared).max();
    present.filter(|candidate| Some(candidate.shared) == most).copied().collect()
}

/// The candidate whose labels all others have too. It describes the whole of which they are parts, such as the pod of containers.
pub(crate) fn enclosing<'r>(candidates: &[Candidate<'r>]) -> Option<Candidate<'r>> {
    let smallest = candidates.iter().min_by_key(|candidate| candidate.row.labels.len())?;
    candidates
        .iter()
        .all(|other| smallest.row.labels.iter().all(|(name, value)| other.row.labels.get(name) == &**value))
        .then_some(*smallest)
}

/// How many labels both have; `None` if one of them differs.
fn shared_labels(series: &LabelSet, info: &LabelSet) -> Option<usize> {
    let mut shared = 0;
    for (name, value) in info.iter().filter(|(name, _)| **name != *NAME_LABEL) {
        let Some(series_value) = series.value(name) else { continue };
        if series_value != value && !has_prefixed_label(series, name, value) {
            return None;
        }
        shared += 1;
    }
    Some(shared)
}

/// Whether the series has this label of its resource under the prefix `resource_`.
///
/// Where a point has a label of that name itself, the resource's value has a prefix.
fn has_prefixed_label(series: &LabelSet, name: &str, value: &str) -> bool {
    series.iter().any(|(other, moved)| **moved == *value && other.strip_prefix("resource_") == Some(name))
}
