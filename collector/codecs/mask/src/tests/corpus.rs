//! The seeds of tests/fuzz and their neighbours: no panic, and no record lost or added.

use crate::fuzz;
use testkit::fuzz_corpus::{Effort, replay};

#[test]
fn mask() {
    replay("mask", Effort::default(), fuzz::mask);
}

#[test]
fn remote_write() {
    replay("remote_write", Effort::default(), fuzz::remote_write);
}
