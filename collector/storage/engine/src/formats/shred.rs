//! Shreds JSON and logfmt lines: their frequent fields go into typed columns, and the rest of a line is its skeleton.
//!
//! docs/formats/shredded-lines.md draws the columns. Only parts are shredded; the head keeps lines as text.
//!
//! Always true:
//! - a skeleton and its values give the line back byte for byte;
//! - a column has a value only where [`model::BodyPath`] names that value, so a query can use it without the skeleton;
//! - in a part with skeletons, a record without one has no fields.
//!
//! Not done here: reading a shredded row group (`batch/shredded.rs`).
//!
//! Start at [`shred`].

mod key;
mod leaves;
mod numbers;
mod references;
mod skeleton;
mod write;

pub use key::{BodyKey, BodyKind};
pub(crate) use key::{BodyKeyCounts, SKELETON_COLUMN, Spelling};
pub(crate) use leaves::may_have_path;
pub(crate) use numbers::{may_spell, put_double};
pub(crate) use references::{ReferencedColumns, is_reference};
pub(crate) use skeleton::{Placeholder, Skeleton};
pub(crate) use write::{Bodies, ShreddedColumns, count_keys, shred};

#[cfg(test)]
mod tests;
