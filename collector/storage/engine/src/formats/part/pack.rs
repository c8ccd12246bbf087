//! Packs columns into column chunks by hand.
//!
//! The Parquet library packs any column; that generality costs it ten nanoseconds for each value of a constant column,
//! a hash for each record of a text that all records share, and two zstd contexts for each chunk. So columns of the
//! types that parts have are packed here, in forms that [`flat_column`] and every Parquet reader can read: pages of
//! version 1, compressed with zstd. So is the list of rare attributes.
//! [`form`] chooses the encoding.
//!
//! Source: parquet-format, `parquet.thrift` and Encodings.md.
//!
//! Start at [`ColumnPacker::pack`].
//!
//! [`flat_column`]: crate::formats::part::flat_column

pub(crate) mod chunk;
mod dictionary;
pub(crate) mod form;
mod list_levels;
pub(crate) mod numbers;
mod values;
pub(crate) mod varied;

use crate::formats::attributes::{entry_index, rest_entry};
use crate::formats::part::column_values::PREFIX_BYTES_MAX;
use crate::formats::part::open::Ranges;
use crate::formats::part::records_file::PackedChunk;
use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef};
use arrow_schema::DataType;
use chunk::{Chunk, PackedBytes};
use dictionary::numbered;
use form::{Choice, Form, Repeats};
use list_levels::ListLevels;
use numbers::{index_width, put_aligned_deltas, put_deltas, put_hybrid, put_levels};
use parquet::basic::{Compression, Encoding, Type};
use parquet::errors::{ParquetError, Result};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::statistics::Statistics;
use parquet::schema::types::ColumnDescPtr;
use std::ops::Range;
use values::{Kind, Numbers, Values};
use zstd::bulk::Compressor;

/// A page outside a list is cut at this many bytes, which messages reach at 4 KiB on average. After a cut page, a record's page cannot
/// be computed from its number.
pub(crate) const PAGE_BYTES: usize = 4 << 20;

/// A shorter piece of a page shares zstd's table of codes with the others: its own would cost more than it saves.
const PIECE_BYTES_MIN: usize = 256;
/// zstd takes ever longer steps while it finds no repeat, and starts anew with each piece.
const SEARCHED_PIECE_BYTES: usize = 16 << 10;

/// Packs one column after another, and reuses its buffers.
#[derive(Default)]
pub(crate) struct ColumnPacker {
    /// Making one takes longer than packing a small page.
    compressor: Compressor<'static>,
    /// A page before it is packed.
    page: Vec<u8>,
}

/// The statistics of a column without bounds: its number of nulls. Some readers take a missing count for zero, others
/// for all.
pub(crate) fn null_count(physical: Type, nulls: u64) -> Statistics {
    let nulls = Some(nulls);
    match physical {
        Type::BOOLEAN => Statistics::boolean(None, None, None, nulls, false),
        Type::INT32 => Statistics::int32(None, None, None, nulls, false),
        Type::INT64 => Statistics::int64(None, None, None, nulls, false),
        Type::INT96 => Statistics::int96(None, None, None, nulls, false),
        Type::FLOAT => Statistics::float(None, None, None, nulls, false),
        Type::DOUBLE => Statistics::double(None, None, None, nulls, false),
        Type::BYTE_ARRAY => Statistics::byte_array(None, None, None, nulls, false),
        Type::FIXED_LEN_BYTE_ARRAY => Statistics::fixed_len_byte_array(None, None, None, nulls, false),
    }
}

/// True for the list of rare attributes, which [`ColumnPacker::pack_list`] packs.
pub(crate) fn is_attribute_list(data_type: &DataType) -> bool {
    matches!(data_type, DataType::List(entry) if **entry == rest_entry())
}

/// A leaf of the file that is being packed.
#[derive(Clone, Copy)]
struct Leaf<'a> {
    described: &'a ColumnDescPtr,
    properties: &'a WriterProperties,
    /// `None` outside a list.
    list: Option<&'a ListLevels>,
}

impl ColumnPacker {
    /// Packs a column as the properties say, or with a `choice` in the form that suits its values. A dictionary that would
    /// be too large is left out.
    pub(crate) fn pack(
        &mut self,
        column: &ArrayRef,
        described: &ColumnDescPtr,
        properties: &WriterProperties,
        choice: Option<&mut Choice>,
    ) -> Result<PackedChunk> {
        self.pack_leaf(column, Leaf { described, properties, list: None }, choice)
    }

    /// Packs the leaves of the list of rare attributes. `described` and `choices` begin with those of its first leaf.
    pub(crate) fn pack_list(
        &mut self,
        column: &ArrayRef,
        described: &[ColumnDescPtr],
        properties: &WriterProperties,
        choices: &mut [Option<Choice>],
    ) -> Result<Vec<PackedChunk>> {
        let refused =
            || ParquetError::General("cannot encode the rare attributes: they are no list of entries".to_owned());
        let lists = column.as_list_opt::<i32>().filter(|lists| lists.null_count() == 0).ok_or_else(refused)?;
        let first = entry_index(lists.offsets().first());
        let count = entry_index(lists.offsets().last()) - first;
        let entries = lists.values().as_struct_opt().ok_or_else(refused)?.slice(first, count);
        let levels = ListLevels::new(lists.value_offsets());
        let mut chunks = Vec::new();
        for ((values, described), choice) in entries.columns().iter().zip(described).zip(choices) {
            let leaf = Leaf { described, properties, list: Some(&levels) };
            let chunk = self.pack_leaf(values, leaf, choice.as_mut())?;
            chunks.push(PackedChunk { records: lists.len() as u64, ..chunk });
        }
        Ok(chunks)
    }

    fn pack_leaf(&mut self, column: &ArrayRef, leaf: Leaf<'_>, choice: Option<&mut Choice>) -> Result<PackedChunk> {
        let Leaf { described, properties, list } = leaf;
        let path = described.path();
        let refused = |why: &str| ParquetError::General(format!("cannot encode column {path}: {why}"));
        let values = Values::from_column(&**column).ok_or_else(|| refused("its type is not supported"))?;
        let is_nullable = list.is_none() && described.max_def_level() > 0;
        if values.has_nulls() && !is_nullable {
            return Err(refused("it has nulls, but its field is not nullable"));
        }
        let Compression::ZSTD(level) = properties.compression(path) else {
            return Err(refused("its compression is not zstd"));
        };
        let usual = Form::new(&values, properties.dictionary_enabled(path), properties.encoding(path))
            .ok_or_else(|| refused("its encoding is not supported for these values"))?;
        self.compressor.set_compression_level(level.compression_level())?;
        let records = column.len() as u64;
        let PackedBytes { bytes, mut builder } = match choice {
            // Lists without any entry need no dictionary.
            _ if list.is_some() && records == 0 => {
                self.pack_as(values, leaf, Form { encoding: Encoding::PLAIN, ..usual })?.0
            }
            Some(choice) => choice.pack(&values, usual, |form| self.pack_as(values, leaf, form))?,
            None => self.pack_as(values, leaf, usual)?.0,
        };
        builder = builder.set_statistics(match values.bounds() {
            Some((least, most)) if properties.statistics_enabled(path) != EnabledStatistics::None => {
                Statistics::int64(Some(least), Some(most), None, Some(0), false)
            }
            _ => null_count(described.physical_type(), records - values.count_there(0..values.len()) as u64),
        });
        let bytes = Ranges { file_bytes: bytes.len() as u64, ranges: vec![(0, bytes)] };
        Ok(PackedChunk { bytes, metadata: builder.build()?, records })
    }

    /// Packs values in one form. Also returns the packed size, by which forms are compared.
    fn pack_as(&mut self, values: Values<'_>, leaf: Leaf<'_>, form: Form) -> Result<(PackedBytes, usize)> {
        let Leaf { described, properties, list } = leaf;
        for parameter in form.repeats.parameters() {
            self.compressor.set_parameter(parameter)?;
        }
        let page_records = properties.column_data_page_row_count_limit(described.path()).max(1);
        let packing = PackState {
            values,
            list,
            is_nullable: described.max_def_level() > 0,
            page_records: if form.repeats == Repeats::Distant { usize::MAX } else { page_records },
            dictionary_bytes_max: properties.dictionary_page_size_limit(),
            page: &mut self.page,
            chunk: Chunk::new(&mut self.compressor),
        };
        let level_count = list.map_or(values.len(), ListLevels::level_count);
        let packed = packing.pack(form)?.end(described.clone(), level_count as u64)?;
        let bytes = packed.bytes.len();
        Ok((packed, bytes))
    }
}

/// Writes the values of some records to a page. Takes the records, and their indexes among the non-null values. Returns
/// the length of the pieces, counted from the page's end, whose bytes have frequencies of their own.
type PutValues<'p> = &'p dyn Fn(&mut Vec<u8>, Range<usize>, Range<usize>) -> Option<usize>;

/// A column that is being packed.
struct PackState<'a, 'c> {
    values: Values<'a>,
    list: Option<&'a ListLevels>,
    is_nullable: bool,
    page_records: usize,
    dictionary_bytes_max: usize,
    page: &'c mut Vec<u8>,
    chunk: Chunk<'c>,
}

impl<'c> PackState<'_, 'c> {
    fn pack(mut self, form: Form) -> Result<Chunk<'c>> {
        let values = self.values;
        let encoding = form.encoding;
        if encoding == Encoding::RLE_DICTIONARY {
            let Some(mut numbered) = numbered(&values, self.dictionary_bytes_max)? else {
                return self.pack(Form { encoding: Encoding::PLAIN, ..form });
            };
            if form.is_sorted {
                numbered.sort(&values);
            }
            self.chunk.put_dictionary(numbered.count, &numbered.bytes)?;
            let width = index_width(numbered.count, numbered.numbers.len());
            return self.put_pages(encoding, &|page, _, there| {
                page.push(width);
                put_hybrid(page, width, &numbered.numbers[there]);
                None
            });
        }
        let numbers = values.numbers();
        self.put_pages(encoding, &|page, rows, there| match encoding {
            Encoding::DELTA_BINARY_PACKED => {
                put_deltas(page, numbers[there].iter().copied());
                None
            }
            Encoding::BYTE_STREAM_SPLIT => {
                let numbers = &numbers[there];
                for byte in 0..if matches!(values.kind, Kind::Numbers(Numbers::Short(_))) { 4 } else { 8 } {
                    page.extend(numbers.iter().map(|number| (number >> (8 * byte)).to_le_bytes()[0]));
                }
                Some(numbers.len())
            }
            Encoding::DELTA_BYTE_ARRAY => {
                let bytes = put_prefixed(page, &values.texts(rows));
                Some(if form.repeats == Repeats::Distant { bytes.min(SEARCHED_PIECE_BYTES) } else { bytes })
            }
            _ if numbers.is_empty() => {
                values.put_plain(rows, page);
                None
            }
            _ => {
                values.put_numbers(&numbers[there], page);
                None
            }
        })
    }

    /// Puts all records into pages.
    fn put_pages(mut self, encoding: Encoding, put: PutValues<'_>) -> Result<Chunk<'c>> {
        if let Some(list) = self.list {
            for page in &list.pages {
                self.page.clone_from(&page.levels);
                self.put_page(page.level_count, page.entries.clone(), page.entries.clone(), encoding, put)?;
            }
            return Ok(self.chunk);
        }
        let is_dictionary = encoding == Encoding::RLE_DICTIONARY;
        let mut first = 0;
        let mut first_there = 0;
        while first < self.values.len() {
            let mut end = self.values.len().min(first.saturating_add(self.page_records));
            if self.values.count_there(first..end) == 0 {
                // One page takes all nulls up to the next value.
                end = self.values.there(end..self.values.len()).next().unwrap_or(self.values.len());
            } else if !is_dictionary {
                end = self.values.end_within(first..end, PAGE_BYTES);
            }
            let rows = first..end;
            let there = first_there..first_there + self.values.count_there(rows.clone());
            first = rows.end;
            first_there = there.end;
            self.page.clear();
            if self.is_nullable {
                put_levels(self.page, self.values.nulls(), rows.clone());
            }
            self.put_page(rows.len(), rows, there, encoding, put)?;
        }
        Ok(self.chunk)
    }

    /// Adds the values to a page that has its levels, and packs it.
    fn put_page(
        &mut self,
        level_count: usize,
        rows: Range<usize>,
        there: Range<usize>,
        encoding: Encoding,
        put: PutValues<'_>,
    ) -> Result<()> {
        if there.is_empty() && encoding != Encoding::RLE_DICTIONARY {
            // Readers seldom meet the other encodings without any value.
            return self.chunk.put_data(level_count, Encoding::PLAIN, self.page);
        }
        let levels = self.page.len();
        let piece = put(self.page, rows, there);
        let piece = piece.or((levels >= PIECE_BYTES_MIN).then_some(self.page.len() - levels));
        let piece = piece.filter(|piece| *piece >= PIECE_BYTES_MIN).unwrap_or(usize::MAX);
        self.chunk.put_data_in_pieces(level_count, encoding, self.page, piece)
    }
}

/// Writes at least one text as `DELTA_BYTE_ARRAY`, and returns the length of their bytes.
///
/// The encoding lets each text share any prefix with the one before. Here all share the same: lengths that vary cost as
/// much as they save, and a reader can compare the suffixes where they are.
fn put_prefixed(page: &mut Vec<u8>, texts: &[&[u8]]) -> usize {
    let first = texts[0];
    let shared = texts.iter().fold(first.len().min(PREFIX_BYTES_MAX), |shared, text| {
        first[..shared].iter().zip(*text).take_while(|(left, right)| left == right).count()
    });
    let mut lengths = vec![shared as u64; texts.len()];
    lengths[0] = 0;
    put_aligned_deltas(page, &lengths);
    for (length, text) in lengths.iter_mut().zip(texts) {
        *length = text.len() as u64 - *length;
    }
    put_aligned_deltas(page, &lengths);
    let start = page.len();
    page.extend_from_slice(&first[..shared]);
    for text in texts {
        page.extend_from_slice(&text[shared..]);
    }
    page.len() - start
}
