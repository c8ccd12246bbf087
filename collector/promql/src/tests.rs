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

/// Runs a test on a stack of the size that a query thread has. Unoptimised code needs far more.
pub(crate) fn on_query_stack(test: fn()) {
    let stack_bytes = if cfg!(debug_assertions) { 64 << 20 } else { 2 << 20 };
    std::thread::Builder::new().stack_size(stack_bytes).spawn(test).unwrap().join().unwrap();
}
