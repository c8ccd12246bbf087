//! The seeds of tests/fuzz and their neighbours.

use testkit::fuzz_corpus::{Effort, replay};

#[test]
fn promql() {
    replay("promql", Effort::default(), crate::fuzz::promql);
}
