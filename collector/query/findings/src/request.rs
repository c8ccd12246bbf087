//! The parameters of a search for findings.

use model::TimeRange;

/// The parameters of a search for findings.
#[derive(Debug, Clone, PartialEq)]
pub struct FindingsRequest {
    /// The range to examine. It must have an end.
    pub range: TimeRange,
    /// Most findings of each kind: the most harmful ones. Each detector examines at least this many candidates.
    /// With a [`Watch`](crate::Watch), all findings are returned, and `usize::MAX` examines all candidates.
    pub limit: usize,
}
