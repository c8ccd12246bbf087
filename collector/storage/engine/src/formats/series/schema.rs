//! The columns of a file with series.

use crate::formats::part::schema::CREATED_BY;
use crate::formats::series::lists::{BASIC_LISTS, LISTS, List};
use crate::formats::series::pages::ListForm;
use arrow_schema::{DataType, Field, Fields, Schema, TimeUnit};
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::errors::Result;
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterVersion};
use parquet::schema::types::ColumnPath;
use std::sync::Arc;

/// The leaves of the schema, in their order. A map has two of them.
pub(crate) const NAME: usize = 0;
pub(crate) const LABEL_NAMES: usize = 1;
pub(crate) const LABEL_VALUES: usize = 2;

/// Which columns a file has. Empty columns cost bytes in every row group, so parts that need none go without.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SeriesColumns {
    /// Those of floats without start times.
    Basic,
    /// Also those of start times, histograms and exemplars.
    Extended,
}

impl SeriesColumns {
    pub(crate) fn lists(self) -> usize {
        match self {
            SeriesColumns::Basic => BASIC_LISTS,
            SeriesColumns::Extended => LISTS,
        }
    }
}

pub(crate) fn arrow_schema(columns: SeriesColumns) -> Schema {
    let pair = [Field::new("key", DataType::Utf8, false), Field::new("value", DataType::Utf8, false)];
    let pairs = Field::new("key_value", DataType::Struct(Fields::from_iter(pair)), false);
    let mut fields = vec![
        Field::new("name", DataType::Utf8, false),
        Field::new("labels", DataType::Map(Arc::new(pairs), true), false),
        Field::new("first", time_type(), false),
        Field::new("last", time_type(), false),
        Field::new("count", DataType::UInt32, false),
        list_field("times", time_type()),
        Field::new("exponent", DataType::UInt8, false),
        Field::new("base", DataType::Int64, false),
        list_field("numbers", DataType::Int64),
        list_field("doubles", DataType::Float64),
    ];
    if columns == SeriesColumns::Extended {
        fields.push(Field::new("kind", DataType::UInt8, false));
        fields.extend(List::ALL[BASIC_LISTS..].iter().map(|(which, name)| match which.form() {
            ListForm::Deltas | ListForm::AlignedDeltas | ListForm::NarrowDeltas => list_field(name, DataType::Int64),
            ListForm::Split => list_field(name, DataType::Float64),
            ListForm::Texts => list_field(name, DataType::Utf8),
        }));
    }
    Schema::new(fields)
}

/// Defines a column of lists without nulls.
fn list_field(name: &str, element: DataType) -> Field {
    Field::new(name, DataType::List(Arc::new(Field::new("element", element, false))), false)
}

/// Returns the type of times: milliseconds in UTC.
fn time_type() -> DataType {
    DataType::Timestamp(TimeUnit::Millisecond, Some("UTC".into()))
}

/// How columns are packed that are not packed page by page.
pub(crate) fn properties(zstd_level: i32) -> Result<WriterProperties> {
    let mut builder = WriterProperties::builder()
        .set_writer_version(WriterVersion::PARQUET_1_0)
        .set_created_by(CREATED_BY.to_owned())
        .set_compression(Compression::ZSTD(ZstdLevel::try_new(zstd_level)?))
        .set_statistics_enabled(EnabledStatistics::None)
        .set_offset_index_disabled(true)
        .set_max_row_group_row_count(None)
        .set_bloom_filter_enabled(false);
    for name in ["first", "last", "base"] {
        let path = ColumnPath::from(name);
        builder = builder
            .set_column_dictionary_enabled(path.clone(), false)
            .set_column_encoding(path.clone(), Encoding::DELTA_BINARY_PACKED)
            .set_column_statistics_enabled(path, EnabledStatistics::Chunk);
    }
    Ok(builder.build())
}
