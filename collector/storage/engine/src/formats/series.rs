//! Parts whose rows are runs of samples of a series: labels, then lists of times and values.
//!
//! A part is a directory with two files, drawn in docs/formats/series-part.md: `series.parquet`, the source of truth,
//! which any Parquet reader can read, and `index`, which lets queries find rows and pages without reading it.
//!
//! Always true:
//! - rows are sorted by (name of the metric, labels). A series has its rows of samples, then those of exemplars; each ascend in
//!   time and do not overlap;
//! - a float or a histogram is returned bit for bit;
//! - bytes from the disk are verified against their checksum before they are used.
//!
//! Start at [`SeriesWriter`] for writing, at [`SeriesPart`] for reading, at [`merge_series`] for merging.

mod decimal;
mod deleted;
mod hash;
mod histograms;
mod index;
mod labels;
mod lists;
mod merge;
mod overlap;
mod pages;
mod part;
mod reader;
pub(crate) mod schema;
mod write;

pub use decimal::{EXPONENT_MAX, scaled, unscaled};
pub(crate) use deleted::SeriesTombstone;
pub use deleted::{PartDeletes, stored_hash};
pub use hash::LabelHash;
pub use histograms::{HISTOGRAM_COUNTS, RESET_HINTS, ROW_COUNTS, are_same_bounds, hint_number};
pub use labels::{LabelTexts, compare_labels};
pub use lists::RowKinds;
pub use merge::{MergedSeries, SLICE_COUNTS, merge_series};
pub use overlap::{exemplar_window, is_outranked, push_arrival, put_in_order, thin_exemplars};
pub use part::{FoundRow, GroupFinder, RowScope, SeriesContext, SeriesPart};
pub use reader::RowReader;
pub use schema::SeriesColumns;
pub use write::{SAMPLE_BYTES, SeriesSettings, SeriesWriter, WrittenSeries};

use crate::formats::part_format::PartFormat;

/// The files and versions of a part with series.
pub const SERIES_FORMAT: PartFormat =
    PartFormat { version: 2, reader_version: 2, data_file: (3, SERIES_FILE), index_file: (4, SERIES_INDEX_FILE) };

const SERIES_FILE: &str = "series.parquet";
const SERIES_INDEX_FILE: &str = crate::formats::part::INDEX_FILE;

#[cfg(test)]
mod tests;
