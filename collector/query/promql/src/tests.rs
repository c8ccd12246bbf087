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

/// Runs a test on a stack of the size that a query thread has.
pub(crate) fn on_query_stack(test: fn()) {
    std::thread::Builder::new().stack_size(testkit::WORKER_STACK_BYTES).spawn(test).unwrap().join().unwrap();
}
