//! The number of a database.

/// Which database, as `SELECT` counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct DatabaseId(pub(crate) usize);
