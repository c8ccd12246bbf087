//! Tests of whole queries, over series in memory.

mod conformance;
mod corpus;
mod hostile;
mod loading;
pub(crate) mod memory;
mod queries;
mod script;
mod sharing;
mod steps;
