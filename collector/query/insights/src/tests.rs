//! Tests that run every query, those of `executor` included.

mod deleted;
#[path = "../../executor/src/tests/fixture.rs"]
#[expect(dead_code, reason = "each crate uses a part of the shared test fixture")]
pub(crate) mod fixture;
mod scans;
mod summaries;
