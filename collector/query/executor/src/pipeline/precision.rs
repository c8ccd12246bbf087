//! How the first grouping pipe of a query trades precision for memory.

use model::{Pipe, StatFunction};
use std::sync::Arc;

/// What a scan keeps of the values that it aggregates.
#[derive(Debug, Clone, Default)]
pub(crate) enum Precision {
    /// All of them.
    #[default]
    Exact,
    /// Sketches of a bounded size, for the groups that have many values.
    Bounded,
    /// Exact counts of the candidates that a bounded `top` has found.
    Recount(Arc<Candidates>),
}

/// The values that may be the most frequent.
#[derive(Debug)]
pub(crate) struct Candidates {
    /// Encoded as in [`super::keys`].
    pub(super) keys: Vec<Box<[u8]>>,
    /// No other value occurs more often than this.
    pub(super) other_count_max: u64,
}

/// True for a pipe that takes less memory with [`Precision::Bounded`].
pub(super) fn can_be_bounded(pipe: &Pipe) -> bool {
    let Pipe::Stats { columns, .. } = pipe else { return matches!(pipe, Pipe::Top { .. }) };
    columns
        .iter()
        .any(|column| matches!(column.function, StatFunction::CountDistinct(_) | StatFunction::Quantile { .. }))
}
