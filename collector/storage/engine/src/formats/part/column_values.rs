//! Decodes the values of a column, page by page.
//!
//! When only a few records of a page are wanted, only those are decoded: other texts are skipped, and other numbers are
//! not touched.

mod equal;
mod prefixed;
mod texts;

pub(crate) use equal::EqualTexts;
pub(crate) use prefixed::PREFIX_BYTES_MAX;
pub(crate) use texts::{LENGTH_BYTES, plain_texts};

use crate::formats::part::chunk_pages::{Layout, PackedPage};
use crate::formats::part::packed_numbers::{DeltaReader, pick_positions, read_deltas, read_positions, read_values};
use crate::formats::part::thrift::Unfamiliar;
use crate::limits::GROUP_RECORDS;
use arrow_array::types::{
    ArrowPrimitiveType, BinaryType, Float64Type, Int64Type, TimestampNanosecondType, UInt8Type, UInt32Type, UInt64Type,
    Utf8Type,
};
use arrow_array::{ArrayRef, BooleanArray, FixedSizeBinaryArray, PrimitiveArray, StringArray};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder, Buffer, NullBuffer};
use arrow_schema::{DataType, TimeUnit};
use parquet::basic::Type;
use std::cell::OnceCell;
use std::ops::Range;
use std::sync::Arc;
use texts::{DictionaryTexts, DistinctTexts, Texts, value_starts};

/// The records of a page that are wanted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rows<'a> {
    /// The number of the page's first record.
    pub(crate) first: usize,
    /// How many the page has.
    pub(crate) count: usize,
    /// The numbers of the wanted records, ascending; `None` for all.
    pub(crate) only: Option<&'a [usize]>,
}

impl Rows<'_> {
    /// All of a page.
    pub(crate) fn all(count: usize) -> Rows<'static> {
        Rows { first: 0, count, only: None }
    }

    fn len(&self) -> usize {
        self.only.map_or(self.count, <[usize]>::len)
    }
}

/// The values of a page.
#[derive(Debug)]
pub(crate) struct PageValues<'a> {
    pub(crate) page: &'a PackedPage,
    /// The bytes after the levels.
    pub(crate) bytes: &'a [u8],
    /// The number of non-null values.
    pub(crate) there: usize,
    pub(crate) nulls: Option<NullBuffer>,
    pub(crate) dictionary: Option<&'a Dictionary<'a>>,
}

/// The page with the distinct values of a column, unpacked on first use.
#[derive(Debug)]
pub(crate) struct Dictionary<'a> {
    chunk: &'a [u8],
    page: PackedPage,
    unpacked: OnceCell<Vec<u8>>,
    /// Where each text begins, in a dictionary of texts.
    starts: OnceCell<Vec<usize>>,
}

impl<'a> Dictionary<'a> {
    pub(crate) fn new(chunk: &'a [u8], page: PackedPage) -> Dictionary<'a> {
        Dictionary { chunk, page, unpacked: OnceCell::new(), starts: OnceCell::new() }
    }

    /// How many values there are, and their bytes.
    fn values(&self) -> Result<(usize, &[u8]), Unfamiliar> {
        if !matches!(self.page.layout, Layout::Plain | Layout::Numbers) {
            return Err(Unfamiliar);
        }
        // An empty page has nothing to unpack.
        if self.page.is_empty() {
            return Ok((0, &[]));
        }
        if self.unpacked.get().is_none() {
            let unpacked = self.page.unpack(self.chunk)?;
            self.unpacked.get_or_init(|| unpacked);
        }
        Ok((self.page.values, self.unpacked.get().ok_or(Unfamiliar)?))
    }

    /// All texts that it holds.
    pub(crate) fn distinct(&self) -> Result<StringArray, Unfamiliar> {
        let (count, bytes) = self.values()?;
        plain_texts(bytes, count)
    }

    /// Locates the start of each text.
    fn texts(&self) -> Result<DictionaryTexts<'_>, Unfamiliar> {
        let (count, bytes) = self.values()?;
        if self.starts.get().is_none() {
            let starts = value_starts(bytes, count)?;
            self.starts.get_or_init(|| starts);
        }
        Ok(DictionaryTexts { bytes, starts: self.starts.get().ok_or(Unfamiliar)? })
    }
}

/// The wanted records of a page, when they are not all.
#[derive(Debug)]
struct PickedValues {
    /// The indexes of their values among the non-null ones, ascending.
    indexes: Vec<usize>,
    /// Which of them have a value.
    nulls: Option<NullBuffer>,
}

impl PickedValues {
    /// For each wanted record the next of `values`, or `None` for a null.
    fn by_record<'a, V>(&'a self, values: &'a [V]) -> impl Iterator<Item = Option<&'a V>> {
        let count = self.nulls.as_ref().map_or(self.indexes.len(), NullBuffer::len);
        let mut values = values.iter();
        (0..count).map(
            move |row| {
                if self.nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) { values.next() } else { None }
            },
        )
    }
}

impl PageValues<'_> {
    /// Locates the values of the wanted records; `None` when all are wanted.
    fn pick(&self, rows: Rows<'_>) -> Option<PickedValues> {
        let only = rows.only?;
        let Some(nulls) = &self.nulls else {
            return Some(PickedValues { indexes: only.iter().map(|row| row - rows.first).collect(), nulls: None });
        };
        let count_valid = |bits: Range<usize>| nulls.buffer().count_set_bits_offset(bits.start, bits.len());
        let mut indexes = Vec::with_capacity(only.len());
        let mut valid = BooleanBufferBuilder::new(only.len());
        let mut passed = nulls.offset();
        let mut there = 0;
        // The records of a service or a field are mostly neighbours.
        for run in only.chunk_by(|current, next| current + 1 == *next) {
            let start = nulls.offset() + run[0] - rows.first;
            let first = there + count_valid(passed..start);
            passed = start + run.len();
            there = first + count_valid(start..passed);
            indexes.extend(first..there);
            valid.append_packed_range(start..passed, nulls.validity());
        }
        let nulls = (indexes.len() < only.len()).then(|| NullBuffer::new(valid.finish()));
        Some(PickedValues { indexes, nulls })
    }

    /// Which of the wanted records have a value.
    fn wanted_nulls<'n>(&'n self, picked: Option<&'n PickedValues>) -> Option<&'n NullBuffer> {
        picked.map_or(self.nulls.as_ref(), |picked| picked.nulls.as_ref())
    }

    /// Whether any wanted record has a value.
    fn has_wanted(&self, picked: Option<&PickedValues>) -> bool {
        picked.map_or(self.there, |picked| picked.indexes.len()) > 0
    }

    /// The dictionary indexes of the wanted values.
    fn codes(&self, picked: Option<&PickedValues>) -> Result<Vec<i32>, Unfamiliar> {
        match picked {
            Some(picked) => pick_positions(self.bytes, &picked.indexes),
            None => read_positions(self.bytes, self.there),
        }
    }

    fn dictionary(&self) -> Result<&Dictionary<'_>, Unfamiliar> {
        self.dictionary.ok_or(Unfamiliar)
    }
}

/// Gathers the values of a column.
pub(crate) trait Gather {
    /// False when the next page need not be unpacked.
    fn needs(&mut self, _page: &PackedPage, _dictionary: Option<&Dictionary<'_>>) -> Result<bool, Unfamiliar> {
        Ok(true)
    }

    /// Adds the wanted values of the next page.
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar>;

    /// Returns all values that were added.
    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar>;
}

/// Returns a decoder from the physical type in a file to an array type, for about `expected` values. `distinct` is the
/// dictionary of strings, if it was read already.
pub(crate) fn gather(
    data_type: &DataType,
    physical: Type,
    expected: usize,
    distinct: Option<&StringArray>,
) -> Result<Box<dyn Gather>, Unfamiliar> {
    // This program writes no larger row groups.
    let capacity = expected.min(GROUP_RECORDS);
    Ok(match (data_type, physical) {
        (DataType::Int64, Type::INT64) => numbers::<Int64Type>(data_type, capacity, u64::cast_signed),
        (DataType::Timestamp(TimeUnit::Nanosecond, _), Type::INT64) => {
            numbers::<TimestampNanosecondType>(data_type, capacity, u64::cast_signed)
        }
        (DataType::UInt64, Type::INT64) => numbers::<UInt64Type>(data_type, capacity, |number| number),
        (DataType::UInt32, Type::INT32) => numbers::<UInt32Type>(data_type, capacity, |number| {
            let [a, b, c, d, ..] = number.to_le_bytes();
            u32::from_le_bytes([a, b, c, d])
        }),
        (DataType::UInt8, Type::INT32) => numbers::<UInt8Type>(data_type, capacity, |number| number.to_le_bytes()[0]),
        (DataType::Float64, Type::DOUBLE) => numbers::<Float64Type>(data_type, capacity, f64::from_bits),
        (DataType::Boolean, Type::BOOLEAN) => Box::new(Flags::default()),
        (DataType::Utf8, Type::BYTE_ARRAY) => Box::new(Texts::<Utf8Type>::default()),
        (DataType::Binary, Type::BYTE_ARRAY) => Box::new(Texts::<BinaryType>::default()),
        (DataType::Dictionary(number, text), Type::BYTE_ARRAY)
            if **number == DataType::Int32 && **text == DataType::Utf8 =>
        {
            Box::new(DistinctTexts::new(distinct.cloned()))
        }
        (DataType::FixedSizeBinary(width), Type::FIXED_LEN_BYTE_ARRAY) => {
            let width = usize::try_from(*width).map_err(|_| Unfamiliar)?;
            Box::new(FixedValues { width, bytes: Vec::with_capacity(capacity.saturating_mul(width)) })
        }
        _ => return Err(Unfamiliar),
    })
}

/// Which of the decoded values are non-null.
#[derive(Debug, Default)]
struct Nulls {
    /// Allocated at the first null.
    valid: Option<BooleanBufferBuilder>,
}

impl Nulls {
    /// `before` is the number of values that were added earlier, and `nulls` are those of the wanted records.
    fn take(&mut self, before: usize, nulls: Option<&NullBuffer>, rows: Rows<'_>) {
        if self.valid.is_none() && nulls.is_some() {
            let mut valid = BooleanBufferBuilder::new(before + rows.len());
            valid.append_n(before, true);
            self.valid = Some(valid);
        }
        match (&mut self.valid, nulls) {
            (None, _) => {}
            (Some(valid), None) => valid.append_n(rows.len(), true),
            (Some(valid), Some(nulls)) => valid.append_buffer(nulls.inner()),
        }
    }

    fn finish(self) -> Option<NullBuffer> {
        let nulls = NullBuffer::new(self.valid?.finish());
        Some(nulls).filter(|nulls| nulls.null_count() > 0)
    }
}

struct Numbers<T: ArrowPrimitiveType, F> {
    data_type: DataType,
    of: F,
    numbers: Vec<T::Native>,
    nulls: Nulls,
}

fn numbers<T: ArrowPrimitiveType>(
    data_type: &DataType,
    capacity: usize,
    of: impl Fn(u64) -> T::Native + Copy + 'static,
) -> Box<dyn Gather> {
    let numbers = Vec::with_capacity(capacity);
    let nulls = Nulls::default();
    Box::new(Numbers::<T, _> { data_type: data_type.clone(), of, numbers, nulls })
}

impl<T: ArrowPrimitiveType, F: Fn(u64) -> T::Native + Copy> Numbers<T, F> {
    /// Each type is 8 bytes in a file, or an INT32.
    const WIDTH: usize = if size_of::<T::Native>() == 8 { 8 } else { 4 };

    fn plain(bytes: &[u8], count: usize, of: F) -> Result<Vec<T::Native>, Unfamiliar> {
        let bytes = count.checked_mul(Self::WIDTH).and_then(|length| bytes.get(..length)).ok_or(Unfamiliar)?;
        Ok(match Self::WIDTH {
            8 => bytes.as_chunks().0.iter().map(|number| of(u64::from_le_bytes(*number))).collect(),
            _ => bytes.as_chunks().0.iter().map(|number| of(u32::from_le_bytes(*number).into())).collect(),
        })
    }

    /// All non-null values.
    fn dense(&self, values: &PageValues<'_>) -> Result<Vec<T::Native>, Unfamiliar> {
        let bytes = values.bytes;
        let there = values.there;
        let of = self.of;
        let width = Self::WIDTH;
        Ok(match values.page.layout {
            Layout::Plain => Self::plain(bytes, there, of)?,
            Layout::Delta if width == 8 => read_deltas(bytes, there)?.into_iter().map(of).collect(),
            Layout::Split if width == 8 => SplitNumbers::new(bytes, there, width)?.all().into_iter().map(of).collect(),
            Layout::Split => SplitNumbers::new(bytes, there, width)?.all_short().map(of).collect(),
            Layout::Delta | Layout::Prefixed => return Err(Unfamiliar),
            Layout::Numbers => {
                let (count, distinct) = values.dictionary()?.values()?;
                read_values(bytes, there, &Self::plain(distinct, count, of)?)?
            }
        })
    }

    /// The non-null values at these ascending indexes.
    fn picked(&self, values: &PageValues<'_>, indexes: &[usize]) -> Result<Vec<T::Native>, Unfamiliar> {
        let numbers = pick_numbers(values, Self::WIDTH, indexes)?;
        Ok(numbers.into_iter().map(self.of).collect())
    }
}

/// The bits of the numbers at these ascending indexes. Each has `width` bytes in the file.
fn pick_numbers(values: &PageValues<'_>, width: usize, indexes: &[usize]) -> Result<Vec<u64>, Unfamiliar> {
    let bytes = values.bytes;
    let mut numbers = Vec::with_capacity(indexes.len());
    match values.page.layout {
        Layout::Plain => {
            for index in indexes {
                numbers.push(plain_number(bytes, width, *index)?);
            }
        }
        Layout::Delta if width == 8 => {
            let mut reader = DeltaReader::new(bytes, values.there)?;
            for run in indexes.chunk_by(|current, next| current + 1 == *next) {
                let range = run[0]..run[0] + run.len();
                reader.decode(bytes, range.clone())?;
                numbers.extend(reader.get(range));
            }
        }
        Layout::Split => {
            let split = SplitNumbers::new(bytes, values.there, width)?;
            numbers.extend(indexes.iter().map(|index| split.get(*index)));
        }
        Layout::Delta | Layout::Prefixed => return Err(Unfamiliar),
        Layout::Numbers => {
            let (_, distinct) = values.dictionary()?.values()?;
            for code in &pick_positions(bytes, indexes)? {
                numbers.push(plain_number(distinct, width, to_index(Some(code))?)?);
            }
        }
    }
    Ok(numbers)
}

impl<T: ArrowPrimitiveType, F: Fn(u64) -> T::Native + Copy> Gather for Numbers<T, F> {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        let picked = values.pick(rows);
        let nulls = values.wanted_nulls(picked.as_ref());
        self.nulls.take(self.numbers.len(), nulls, rows);
        if !values.has_wanted(picked.as_ref()) {
            self.numbers.resize(self.numbers.len() + rows.len(), T::Native::default());
            return Ok(());
        }
        let dense = match &picked {
            None => self.dense(values)?,
            Some(picked) => self.picked(values, &picked.indexes)?,
        };
        spread(&mut self.numbers, dense, rows.len(), nulls)
    }

    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        let numbers = PrimitiveArray::<T>::try_new(self.numbers.into(), self.nulls.finish()).map_err(|_| Unfamiliar)?;
        // The type of a time also includes its zone.
        Ok(Arc::new(numbers.with_data_type(self.data_type)))
    }
}

#[derive(Debug, Default)]
struct Flags {
    flags: Vec<bool>,
    nulls: Nulls,
}

impl Gather for Flags {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        let picked = values.pick(rows);
        let nulls = values.wanted_nulls(picked.as_ref());
        self.nulls.take(self.flags.len(), nulls, rows);
        if values.page.layout != Layout::Plain || values.bytes.len() < values.there.div_ceil(8) {
            return Err(Unfamiliar);
        }
        let dense = BooleanBuffer::new(Buffer::from(values.bytes), 0, values.there);
        let flags = match &picked {
            None => dense.iter().collect(),
            Some(picked) => picked.indexes.iter().map(|index| dense.value(*index)).collect(),
        };
        spread(&mut self.flags, flags, rows.len(), nulls)
    }

    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        Ok(Arc::new(BooleanArray::new(BooleanBuffer::from(self.flags), self.nulls.finish())))
    }
}

#[derive(Debug)]
struct FixedValues {
    width: usize,
    bytes: Vec<u8>,
}

impl Gather for FixedValues {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        let width = self.width;
        let bytes = values.bytes;
        if values.page.layout == Layout::Numbers && values.nulls.is_none() {
            let (count, distinct) = values.dictionary()?.values()?;
            if width.checked_mul(count) != Some(distinct.len()) {
                return Err(Unfamiliar);
            }
            for code in &values.codes(values.pick(rows).as_ref())? {
                let number = to_index(Some(code)).ok().filter(|number| *number < count).ok_or(Unfamiliar)?;
                push_fixed(&mut self.bytes, &distinct[number * width..], width);
            }
            return Ok(());
        }
        let are_all = width.checked_mul(rows.count) == Some(bytes.len());
        if values.page.layout != Layout::Plain || values.nulls.is_some() || !are_all {
            return Err(Unfamiliar);
        }
        match rows.only {
            None => self.bytes.extend_from_slice(bytes),
            Some(only) => {
                for row in only {
                    self.bytes.extend_from_slice(&bytes[(row - rows.first) * width..][..width]);
                }
            }
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        let width = i32::try_from(self.width).map_err(|_| Unfamiliar)?;
        let ids = FixedSizeBinaryArray::try_new(width, Buffer::from_vec(self.bytes), None);
        Ok(Arc::new(ids.map_err(|_| Unfamiliar)?))
    }
}

/// Appends the first `width` bytes of `values`.
#[inline]
fn push_fixed(out: &mut Vec<u8>, values: &[u8], width: usize) {
    // Trace ids have this width, and a copy of a known length needs no call.
    match values.first_chunk::<16>() {
        Some(id) if width == id.len() => out.extend_from_slice(id),
        _ => out.extend_from_slice(&values[..width]),
    }
}

/// An index into the dictionary.
fn to_index(number: Option<&i32>) -> Result<usize, Unfamiliar> {
    number.and_then(|number| usize::try_from(*number).ok()).ok_or(Unfamiliar)
}

#[inline]
fn plain_number(bytes: &[u8], width: usize, index: usize) -> Result<u64, Unfamiliar> {
    let rest = index.checked_mul(width).and_then(|start| bytes.get(start..)).ok_or(Unfamiliar)?;
    let number = match width {
        8 => rest.first_chunk().map(|number| u64::from_le_bytes(*number)),
        _ => rest.first_chunk().map(|number| u32::from_le_bytes(*number).into()),
    };
    number.ok_or(Unfamiliar)
}

/// Numbers that are split by byte: the first bytes of all of them, then the second bytes, and so on.
#[derive(Debug, Clone, Copy)]
struct SplitNumbers<'a> {
    bytes: &'a [u8],
    count: usize,
}

impl SplitNumbers<'_> {
    fn new(bytes: &[u8], count: usize, width: usize) -> Result<SplitNumbers<'_>, Unfamiliar> {
        if count.checked_mul(width) == Some(bytes.len()) { Ok(SplitNumbers { bytes, count }) } else { Err(Unfamiliar) }
    }

    /// All numbers, which have four bytes each.
    fn all_short(self) -> impl Iterator<Item = u64> {
        let [a, b, c, d] = [0, 1, 2, 3].map(|byte| &self.bytes[byte * self.count..][..self.count]);
        a.iter().zip(b).zip(c).zip(d).map(|(((a, b), c), d)| u64::from(u32::from_le_bytes([*a, *b, *c, *d])))
    }

    /// All numbers, which have eight bytes each.
    fn all(self) -> Vec<u64> {
        let (low, high) = self.bytes.split_at(4 * self.count);
        let mut numbers: Vec<u64> = SplitNumbers { bytes: low, ..self }.all_short().collect();
        // The high bytes of most integers are zero.
        if high.iter().fold(0, |any, byte| any | byte) != 0 {
            for (number, half) in numbers.iter_mut().zip(SplitNumbers { bytes: high, ..self }.all_short()) {
                *number |= half << u32::BITS;
            }
        }
        numbers
    }

    /// `index` is less than the count.
    fn get(self, index: usize) -> u64 {
        u64::from_le_bytes(std::array::from_fn(|byte| self.bytes.get(byte * self.count + index).copied().unwrap_or(0)))
    }
}

/// Appends the non-null values to `all`, with a default in place of each null.
fn spread<V: Copy + Default>(
    all: &mut Vec<V>,
    dense: Vec<V>,
    count: usize,
    nulls: Option<&NullBuffer>,
) -> Result<(), Unfamiliar> {
    if dense.len() != count - nulls.map_or(0, NullBuffer::null_count) {
        return Err(Unfamiliar);
    }
    let Some(nulls) = nulls else {
        if all.is_empty() {
            *all = dense;
        } else {
            all.extend_from_slice(&dense);
        }
        return Ok(());
    };
    let first = all.len();
    all.resize(first + count, V::default());
    let positions = &mut all[first..];
    for (index, value) in nulls.valid_indices().zip(dense) {
        positions[index] = value;
    }
    Ok(())
}
