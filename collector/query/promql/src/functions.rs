//! Implements the functions that [`plan::function`](crate::plan::function) lists, each in the file of its group.

pub(crate) mod absence;
pub(crate) mod buckets;
pub(crate) mod info;
pub(crate) mod labels;
pub(crate) mod math;
pub(crate) mod order;
pub(crate) mod statistics;
