//! The parameters of a search for findings.

use model::TimeRange;

/// The parameters of a search for findings.
#[derive(Debug, Clone, PartialEq)]
pub struct FindingsRequest {
    /// The range to examine. It must have an end.
    pub range: TimeRange,
    /// Most findings of each kind: the most harmful ones.
    pub limit: usize,
}
