//! How telemetry is laid out: batches in memory, parts of records and of series on disk, and the manifest that lists the parts.
//!
//! These modules read, write and merge the files that they are given. They never choose which ones, and never import the life cycle.
//! Only they know Parquet.
//!
//! Start at [`batch`], then [`part`] or [`series`].

pub(crate) mod attributes;
pub(crate) mod batch;
pub(crate) mod hidden;
pub(crate) mod layout;
pub mod manifest;
pub(crate) mod name_set;
pub(crate) mod overhang;
pub(crate) mod part;
pub(crate) mod part_format;
pub(crate) mod select;
pub mod series;
pub(crate) mod shred;
pub(crate) mod text_numbers;
pub(crate) mod workers;
