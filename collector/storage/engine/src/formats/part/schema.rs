//! The columns of a records file, and how those of a batch map to them.
//!
//! In order: `time`, `sequence`, `stream` (number in the part), `service`, `resource` and `scope` (the stream as text,
//! for other programs and for rebuilding the index), the signal's own, `shape` where there is a message, `order` and
//! `rest` and the typed attributes as in a batch, and last the columns of shredded lines.

use crate::formats::attributes::TypedKey;
use crate::formats::batch::typed_field;
use crate::formats::layout::{COMMON_COLUMNS, Layout, Storage};
use crate::formats::part::pack::PAGE_BYTES;
use crate::formats::part::text_pages::MESSAGE_PAGE_RECORDS;
use crate::formats::shred::{BodyKey, SKELETON_COLUMN};
use crate::limits::BODY_COLUMNS_MAX;
use arrow_schema::{DataType, Field, FieldRef, Schema, TimeUnit};
use model::ValueKind;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterVersion};
use parquet::schema::types::ColumnPath;
use std::sync::Arc;

/// Columns that only a file has, between the common ones and the signal's own: `service`, `resource`, `scope`.
const DESCRIBING_COLUMNS: usize = 3;

/// Records in a page of ids, of attributes or of delta-encoded numbers: one record of a row group can be read by
/// unpacking a page of each column. Columns that are read as a whole, or are small, have one page, and messages have
/// pages of their own ([`text_pages`]).
///
/// [`text_pages`]: crate::formats::part::text_pages
const PAGE_RECORDS: usize = 4_096;
/// Application, version and build, in the form that the specification asks for: some readers parse it.
pub(crate) const CREATED_BY: &str = concat!("outrigger version ", env!("CARGO_PKG_VERSION"), " (build release)");
/// A column whose dictionary would be larger than this is stored as plain values.
pub(crate) const DICTIONARY_BYTES: usize = 1 << 20;

/// The positions of a layout's columns in a records file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileLayout {
    own: usize,
    has_shape: bool,
}

impl FileLayout {
    pub(crate) fn new(layout: &Layout) -> FileLayout {
        FileLayout { own: layout.own_columns(), has_shape: layout.message().is_some() }
    }

    /// The column of a file that a batch's column is read from.
    pub(crate) fn for_batch_column(&self, index: usize) -> usize {
        if index < COMMON_COLUMNS {
            index
        } else if index < COMMON_COLUMNS + self.own {
            index + DESCRIBING_COLUMNS
        } else {
            index + DESCRIBING_COLUMNS + usize::from(self.has_shape)
        }
    }

    /// One of the signal's own columns.
    pub(crate) fn own(&self, number: usize) -> usize {
        COMMON_COLUMNS + DESCRIBING_COLUMNS + number
    }

    pub(crate) fn shape(&self) -> Option<usize> {
        self.has_shape.then_some(COMMON_COLUMNS + DESCRIBING_COLUMNS + self.own)
    }

    /// The first column of an attribute.
    pub(crate) fn first_typed(&self) -> usize {
        COMMON_COLUMNS + DESCRIBING_COLUMNS + self.own + usize::from(self.has_shape) + 2
    }
}

/// The attributes and the fields of bodies that have columns in a file.
#[derive(Debug, Default)]
pub(crate) struct ColumnKeys {
    pub(crate) typed: Vec<TypedKey>,
    pub(crate) body: Vec<BodyKey>,
}

impl ColumnKeys {
    /// Reads the last columns of a file; `None` when they are not such as this program writes.
    pub(crate) fn from_fields(fields: &[FieldRef]) -> Option<ColumnKeys> {
        let mut halves = fields.splitn(2, |field| field.name() == SKELETON_COLUMN);
        let typed = typed_keys(halves.next()?)?;
        let body: Vec<_> = halves.flatten().map(|field| BodyKey::from_column(field.name())).collect::<Option<_>>()?;
        (body.len() <= BODY_COLUMNS_MAX).then_some(ColumnKeys { typed, body })
    }

    fn fields(&self) -> impl Iterator<Item = Field> {
        let skeleton = (!self.body.is_empty()).then(|| Field::new(SKELETON_COLUMN, DataType::Utf8, true));
        self.typed.iter().map(typed_field).chain(skeleton).chain(self.body.iter().map(BodyKey::field))
    }
}

/// The schema of a file with these keys.
pub(crate) fn arrow_schema(layout: &Layout, keys: &ColumnKeys) -> Schema {
    let mut fields: Vec<FieldRef> = vec![
        Arc::new(Field::new("time", DataType::Timestamp(TimeUnit::Nanosecond, Some("UTC".into())), false)),
        Arc::new(Field::new("sequence", DataType::UInt64, false)),
        Arc::new(Field::new("stream", DataType::UInt32, false)),
        dictionary_field("service", true),
        dictionary_field("resource", false),
        dictionary_field("scope", false),
    ];
    fields.extend(layout.own().map(|(field, _)| field.clone()));
    if layout.message().is_some() {
        fields.push(Arc::new(Field::new("shape", DataType::UInt32, true)));
    }
    fields.extend(layout.attribute_fields().iter().cloned());
    fields.extend(keys.fields().map(Arc::new));
    Schema::new(fields)
}

/// Defines a column of strings with a dictionary.
fn dictionary_field(name: &str, is_nullable: bool) -> FieldRef {
    let data_type = DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8));
    Arc::new(Field::new(name, data_type, is_nullable))
}

/// The schema that a file is read with: typed strings are dictionary arrays, as they are stored.
pub(crate) fn reading_schema(file: &Schema, first_typed: usize) -> Schema {
    Schema::new(
        file.fields()
            .iter()
            .enumerate()
            .map(|(index, field)| reading_field(first_typed, index, field))
            .collect::<Vec<FieldRef>>(),
    )
}

/// Returns a field as it is read: typed string columns get a dictionary.
fn reading_field(first_typed: usize, index: usize, field: &FieldRef) -> FieldRef {
    match field.data_type() {
        DataType::Utf8 if index >= first_typed => {
            let data_type = DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8));
            Arc::new(field.as_ref().clone().with_data_type(data_type))
        }
        _ => field.clone(),
    }
}

/// How each column is packed, unless another form suits its values better ([`form`]).
///
/// [`form`]: crate::formats::part::pack::form
pub(crate) fn properties(layout: &Layout, keys: &ColumnKeys, zstd_level: i32) -> WriterProperties {
    let level = ZstdLevel::try_new(zstd_level).unwrap_or_default();
    let mut builder = WriterProperties::builder()
        .set_writer_version(WriterVersion::PARQUET_1_0)
        .set_created_by(CREATED_BY.to_owned())
        .set_compression(Compression::ZSTD(level))
        .set_statistics_enabled(EnabledStatistics::None)
        .set_offset_index_disabled(true)
        .set_data_page_size_limit(PAGE_BYTES)
        .set_data_page_row_count_limit(usize::MAX)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES)
        .set_max_row_group_row_count(None)
        .set_bloom_filter_enabled(false);
    for name in ["time", "sequence"] {
        builder = builder
            .set_column_dictionary_enabled(column_path(name), false)
            .set_column_encoding(column_path(name), Encoding::DELTA_BINARY_PACKED)
            .set_column_statistics_enabled(column_path(name), EnabledStatistics::Chunk);
        // Queries read few records of a row group with rare fields.
        if keys.body.iter().any(|key| key.path().is_none()) {
            builder = builder.set_column_data_page_row_count_limit(column_path(name), PAGE_RECORDS);
        }
    }
    for (field, storage) in layout.own() {
        let path = column_path(field.name());
        builder = match storage {
            Storage::Near => builder
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_encoding(path.clone(), Encoding::DELTA_BINARY_PACKED)
                .set_column_data_page_row_count_limit(path, PAGE_RECORDS),
            Storage::Few | Storage::Counted => builder,
            Storage::Text => builder
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_data_page_row_count_limit(path, MESSAGE_PAGE_RECORDS),
            Storage::Id => builder
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_data_page_row_count_limit(path, PAGE_RECORDS),
        };
    }
    builder = builder.set_column_data_page_row_count_limit(column_path("order"), PAGE_RECORDS);
    for field in keys.fields() {
        builder = builder.set_column_data_page_row_count_limit(column_path(field.name()), PAGE_RECORDS);
    }
    builder.build()
}

/// Returns the path of a top-level column, whose name may contain dots.
fn column_path(name: &str) -> ColumnPath {
    ColumnPath::new(vec![name.to_owned()])
}

/// The typed attributes that a file's columns name; `None` when a name is not one that this program writes.
fn typed_keys(fields: &[FieldRef]) -> Option<Vec<TypedKey>> {
    let keys = fields.iter().map(|field| {
        let (kind, key) = field.name().split_once(':')?;
        let kind = match kind {
            "str" => ValueKind::Str,
            "bool" => ValueKind::Bool,
            "int" => ValueKind::Int,
            "double" => ValueKind::Double,
            _ => return None,
        };
        Some(TypedKey { key: key.into(), kind })
    });
    keys.collect()
}
