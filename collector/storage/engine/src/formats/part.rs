//! A part: an immutable set of records on disk, with an index that is derived from them.
//!
//! A part is a directory with two files, drawn in docs/formats/part.md: `records.parquet`, the source of truth, which
//! any Parquet reader can read, and `index`, which can be rebuilt from it.
//!
//! Always true:
//! - bytes from the disk are verified before they are used: each column chunk and each section of the index has its own
//!   checksum, and the tail of each file has one in the manifest;
//! - row groups are in time order, unless the part is clustered by service (`clustering`). Within a row group, similar
//!   records of one service are adjacent, which compresses better. No reader relies on that;
//! - a row group is read column by column, and only the columns that are asked for;
//! - our own decoders (`flat_column`, `list_column`) return what the Parquet library would. Anything they do not
//!   recognise, including damage, is left to the library (`library_column`);
//! - our own encoder (`pack`) writes forms that both can read.
//!
//! Start at [`write_part`] for writing, at [`merge_parts()`] for merging, at [`Part::open`] for reading.

mod attribute_directory;
mod bytes_read;
mod checksums;
pub(crate) mod chunk_pages;
mod clustering;
mod column_characters;
mod column_types;
mod column_values;
mod error;
mod flat_column;
mod footer;
mod gather;
mod group;
mod group_facts;
pub(crate) mod index_cache;
pub(crate) mod index_file;
mod inventory;
mod left_out;
mod library_column;
mod list_column;
mod merge_keys;
mod merge_parts;
pub(crate) mod open;
pub(crate) mod pack;
pub(crate) mod packed_numbers;
mod rebuild;
pub(crate) mod records_file;
mod rollup;
pub(crate) mod schema;
mod selection;
mod splice;
mod stream_numbers;
pub mod stream_text;
mod summary;
mod table;
mod text_pages;
pub(crate) mod thrift;
mod words;
mod write;
mod writer;

pub use bytes_read::BytesRead;
pub(crate) use checksums::repair_chunk_checksums;
pub use column_characters::StringColumn;
pub use error::PartError;
pub(crate) use gather::Group;
pub use group::StoredGroup;
pub(crate) use group::plain_times;
pub(crate) use index_cache::IndexCache;
pub(crate) use index_file::repair_index_checksums;
pub use merge_parts::MergeFailure;
pub(crate) use merge_parts::merge_parts;
pub use open::Part;
pub(crate) use rebuild::{RebuildDirs, RebuildFailure, rebuild};
pub use records_file::FileFacts;
pub use rollup::{KeyLocation, Rollup, RollupPiece, RollupSlot};
pub(crate) use selection::{Selection, row_retentions};
pub use summary::{Activity, PieceSummary, Summaries, Summarizer};
pub use table::{TableReader, TableWriter};
pub use text_pages::PassedPage;
pub(crate) use text_pages::{MESSAGE_PAGE_RECORDS, TextPages};
pub use write::{PartFiles, PartSettings, WrittenPart, write_part};

/// The version of the format that this program writes.
pub(crate) const PART_FORMAT_VERSION: u32 = 4;
/// The oldest program version that reads what this one writes.
pub(crate) const PART_READER_VERSION: u32 = 4;

/// Name of the file with the records.
pub(crate) const RECORDS_FILE: &str = "records.parquet";
/// Name of the file with the index.
pub(crate) const INDEX_FILE: &str = "index";

#[cfg(test)]
mod tests;
