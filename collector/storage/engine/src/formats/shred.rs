//! Shreds JSON and logfmt lines: their values go into typed columns, and the rest of a line is its skeleton.
//!
//! A frequent field has a *named* column. Rare fields use *shared* columns, and a line's skeleton tells which field
//! a value there belongs to. docs/formats/shredded-lines.md draws the columns. The head keeps its lines as
//! text, and is shredded besides when a query needs it.
//!
//! Always true:
//! - a skeleton and its values give the line back byte for byte;
//! - a column has a value only where [`model::BodyPath`] names that value, and no other;
//! - in a part with skeletons, a record without one has no fields.
//!
//! Not done here: reading a shredded row group (`batch/shredded.rs`).
//!
//! Start at [`shred`].

mod directory;
mod key;
mod leaves;
mod numbers;
mod references;
mod sample;
mod skeleton;
mod write;

pub(crate) use directory::{DirectoryWriter, FieldDirectory, FieldRun, LineField};
pub use key::{BodyKey, BodyKind, BodyName};
pub(crate) use key::{SKELETON_COLUMN, Spelling};
pub(crate) use leaves::{PathMatch, find_path, is_usable_path};
pub(crate) use numbers::{may_spell, put_double};
pub(crate) use references::{ReferencedColumns, is_reference, is_time_reference};
pub(crate) use sample::LineSample;
pub(crate) use skeleton::{Placeholder, Skeleton};
pub(crate) use write::{Bodies, ShreddedColumns, Shredder, shred};

#[cfg(test)]
mod tests;
