//! Parts whose rows are stretches of series: labels, then lists of times and values.
//!
//! A part is a directory with two files, drawn in docs/formats/series-part.md: `series.parquet`, which is the truth and which any
//! program that reads Parquet can read, and `index`, by which questions find rows and pages without it.
//!
//! Always true:
//! - rows stand by (name of the metric, labels, first time); those of one series do not overlap in time;
//! - a value comes back with the bits it came with;
//! - a byte that comes from the disk is compared with its checksum before anything is concluded from it.
//!
//! Start at [`SeriesWriter`] for writing, at [`SeriesPart`] for reading, at [`merge_series`] for making one part of several.

mod decimal;
mod hash;
mod index;
mod labels;
mod merge;
mod pages;
mod part;
mod reader;
mod schema;
mod write;

pub use decimal::{EXPONENT_MAX, scaled, unscaled};
pub use hash::LabelHash;
pub use labels::{LabelTexts, compare_labels};
pub use merge::{MergedSeries, merge_series};
pub use part::{FoundRow, GroupFinder, SeriesPart, SeriesShelf};
pub use reader::RowReader;
pub use write::{SeriesSettings, SeriesWriter, WrittenSeries};

use crate::store::PartFormat;

/// The files and versions of a part with series.
pub const SERIES_FORMAT: PartFormat =
    PartFormat { version: 1, reader_version: 1, data_file: (3, SERIES_FILE), index_file: (4, SERIES_INDEX_FILE) };

const SERIES_FILE: &str = "series.parquet";
const SERIES_INDEX_FILE: &str = crate::part::INDEX_FILE;

#[cfg(test)]
mod tests;
