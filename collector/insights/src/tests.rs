//! Tests that ask every question, those of `query` included.

mod deleted;
mod scans;
#[path = "../../query/src/tests/world.rs"]
#[expect(dead_code, reason = "each crate uses a part of the shared test world")]
pub(crate) mod world;
