//! Operators are tested through a search, in memory and in a part, so that their use of the index is covered too.

#[path = "../../executor/src/tests/fixture.rs"]
#[expect(dead_code, reason = "each crate uses a part of the shared test fixture")]
pub(crate) mod fixture;
