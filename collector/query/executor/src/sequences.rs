//! Bounds on the sequences of records. A sequence is unique within one collector only, so each collector has its own bound.

use model::CollectorId;
use std::collections::BTreeMap;
use std::ops::Range;

/// One sequence for each of some collectors.
pub type Sequences = BTreeMap<CollectorId, u64>;

/// Whether one of these sequences of a collector is above its bound; `None` when it has no bound.
pub(crate) fn may_exceed(bounds: &Sequences, collector: CollectorId, sequences: &Range<u64>) -> Option<bool> {
    bounds.get(&collector).map(|after| sequences.end.saturating_sub(1) > *after)
}
