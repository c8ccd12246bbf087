//! The protobuf encoding, without any message type: walking fields, and writing them.
//!
//! Messages are read in place: a walk yields each field's number and its raw value, nested messages as slices. Nothing
//! is allocated and nothing is trusted: a length is checked against the bytes that are there.
//!
//! Start at [`Fields`]; [`MessageWriter`] is the writing side.

pub(crate) mod text;
mod varint;
mod walk;
mod write;

pub use walk::{Field, Fields, Malformation};
pub use write::{MessageWriter, OpenMessage};

#[cfg(test)]
mod tests;
