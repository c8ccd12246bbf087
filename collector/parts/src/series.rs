//! Parts whose rows are runs of samples of a series: labels, then lists of times and values.
//!
//! A part is a directory with two files, drawn in docs/formats/series-part.md: `series.parquet`, the source of truth,
//! which any Parquet reader can read, and `index`, which lets queries find rows and pages without reading it.
//!
//! Always true:
//! - rows are sorted by (name of the metric, labels, first time); those of one series do not overlap in time;
//! - a value is returned bit for bit;
//! - bytes from the disk are verified against their checksum before they are used.
//!
//! Start at [`SeriesWriter`] for writing, at [`SeriesPart`] for reading, at [`merge_series`] for merging.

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
pub use part::{FoundRow, GroupFinder, SeriesContext, SeriesPart};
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
