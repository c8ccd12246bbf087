//! Decodes the list column by hand: the attributes that have no column of their own.
//!
//! Nothing in it may be null: a record without entries has an empty list. So two levels describe it fully: the
//! repetition level is 0 where a record begins, the definition level 1 where there is an entry. They are the same in
//! each leaf, and so are the [pages](crate::formats::part::pack::list_levels).
//!
//! Only the pages with wanted records are unpacked. The keys are read first, and they tell which entries to decode.
//!
//! Start at [`ListColumn::read`].

use crate::formats::attributes::entry_index;
use crate::formats::part::chunk_pages::{ChunkFormat, PackedPage, PageKind};
use crate::formats::part::column_values::{Dictionary, EqualTexts, Gather, PageValues, Rows, gather};
use crate::formats::part::packed_numbers::read_levels;
use crate::formats::part::thrift::Unfamiliar;
use crate::limits::{ENTRIES_PER_RECORD_MAX, PAGE_BYTES_MAX};
use arrow_array::cast::AsArray;
use arrow_array::types::UInt8Type;
use arrow_array::{ArrayRef, ListArray, StringArray, StructArray, UInt64Array, new_empty_array};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder, Buffer, OffsetBuffer, ScalarBuffer};
use arrow_schema::DataType;
use bytes::Bytes;
use model::ValueKind;
use parquet::basic::Type;
use std::ops::Range;
use std::sync::Arc;

/// The chunks of the list's leaves, and what is wanted of them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ListColumn<'a> {
    /// The keys, kinds, bits and texts.
    pub(crate) leaves: &'a [(&'a [u8], ChunkFormat)],
    pub(crate) data_type: &'a DataType,
    /// The number of records in the row group.
    pub(crate) records: usize,
    /// The wanted records, ascending; `None` for all.
    pub(crate) only: Option<&'a [usize]>,
}

impl ListColumn<'_> {
    /// The lists of the records that are wanted.
    pub(crate) fn read(&self) -> Result<ArrayRef, Unfamiliar> {
        self.read_entries(None)
    }

    /// Like [`ListColumn::read`], without the entries of other keys.
    pub(crate) fn read_key(&self, key: &str) -> Result<ArrayRef, Unfamiliar> {
        self.read_entries(Some(key))
    }

    fn read_entries(&self, key: Option<&str>) -> Result<ArrayRef, Unfamiliar> {
        let DataType::List(entry) = self.data_type else { return Err(Unfamiliar) };
        let DataType::Struct(fields) = entry.data_type() else { return Err(Unfamiliar) };
        let leaves = self.leaves.iter().map(|(chunk, format)| Leaf::new(chunk, *format, self.records));
        let leaves = leaves.collect::<Result<Vec<Leaf<'_>>, Unfamiliar>>()?;
        let [keys, kinds, bits, texts] = &leaves[..] else { return Err(Unfamiliar) };
        let [key_field, kind_field, bits_field, text_field] = &fields[..] else { return Err(Unfamiliar) };
        if !leaves.iter().all(|leaf| leaf.has_pages_of(keys)) {
            return Err(Unfamiliar);
        }
        let selection = Selection::new(keys, self.records, self.only, key)?;
        let count = selection.entry_count();
        // Only a damaged column has more bytes of keys than an array can hold.
        if i32::try_from(count.saturating_mul(key.map_or(0, str::len))).is_err() {
            return Err(Unfamiliar);
        }
        let key_column = match key {
            Some(key) => Arc::new(StringArray::new_repeated(key, count)),
            None => selection.decode_with(keys, key_field.data_type(), |page| Ok(page.keys.clone()))?,
        };
        let kind_column = selection.decode(kinds, kind_field.data_type())?;
        // The values of one key are mostly all numbers, or all texts.
        let kind_bytes = kind_column.as_primitive_opt::<UInt8Type>().ok_or(Unfamiliar)?.values();
        let bits_column = if key.is_some() && !kind_bytes.iter().any(|kind| has_bits(*kind)) {
            Arc::new(UInt64Array::from(vec![0; count]))
        } else {
            selection.decode(bits, bits_field.data_type())?
        };
        let text_column = if key.is_some() && kind_bytes.iter().all(|kind| has_bits(*kind)) {
            Arc::new(StringArray::new(OffsetBuffer::new_zeroed(count), Buffer::default(), None))
        } else {
            selection.decode(texts, text_field.data_type())?
        };
        let columns = vec![key_column, kind_column, bits_column, text_column];
        let entries = StructArray::try_new(fields.clone(), columns, None).map_err(|_| Unfamiliar)?;
        let ends = OffsetBuffer::new(ScalarBuffer::from(selection.ends));
        let lists = ListArray::try_new(entry.clone(), ends, Arc::new(entries), None);
        Ok(Arc::new(lists.map_err(|_| Unfamiliar)?))
    }
}

/// True for the kinds whose value is in `bits` instead of `text`.
fn has_bits(kind: u8) -> bool {
    matches!(ValueKind::from_byte(kind), Some(ValueKind::Bool | ValueKind::Int | ValueKind::Double))
}

/// For each of a row group's records, whether its list has one of these texts in a leaf of strings.
pub(crate) fn rows_with_text(
    chunk: &[u8],
    format: ChunkFormat,
    records: usize,
    texts: &[Box<str>],
) -> Result<BooleanBuffer, Unfamiliar> {
    let leaf = Leaf::new(chunk, format, records)?;
    let pages = leaf.open_pages(records, None)?;
    let flags = leaf.equal_to(&pages, texts)?;
    let mut rows = BooleanBufferBuilder::new(records);
    rows.append_n(records, false);
    for page in &pages {
        let mut row = 0;
        for entry in flags.slice(page.first_entry, page.keys.count).set_indices() {
            while entry_index(page.offsets[row + 1]) <= entry {
                row += 1;
            }
            rows.set_bit(page.rows.start + row, true);
        }
    }
    Ok(rows.finish())
}

/// The wanted entries.
struct Selection {
    pages: Vec<OpenPage>,
    /// For each of those pages the numbers of its wanted entries, ascending; `None` for all.
    picked: Vec<Option<Vec<usize>>>,
    /// Where the entries of each wanted record begin among all wanted ones, and where the last ones end.
    ends: Vec<i32>,
}

/// A page with wanted records.
struct OpenPage {
    number: usize,
    rows: Range<usize>,
    /// Where the entries of each of its records begin within the page, and where the last ones end.
    offsets: Vec<i32>,
    /// The number of entries in the open pages before it.
    first_entry: usize,
    keys: UnpackedPage,
}

impl Selection {
    fn new(
        keys: &Leaf<'_>,
        records: usize,
        only: Option<&[usize]>,
        key: Option<&str>,
    ) -> Result<Selection, Unfamiliar> {
        let pages = keys.open_pages(records, only)?;
        let flags = key.map(|key| keys.equal_to(&pages, &[key.into()])).transpose()?;
        let mut ends = Vec::with_capacity(only.map_or(records, <[usize]>::len) + 1);
        ends.push(0);
        let mut selection = Selection { pages: Vec::new(), picked: Vec::with_capacity(pages.len()), ends };
        for page in &pages {
            let flags = flags.as_ref().map(|flags| flags.slice(page.first_entry, page.keys.count));
            let picked = match (only, flags) {
                (None, None) => {
                    selection.add_page(page);
                    None
                }
                (None, Some(flags)) => Some(selection.add_flagged(page, &flags)),
                (Some(only), flags) => Some(selection.add_rows(page, rows_within(only, &page.rows), flags.as_ref())),
            };
            selection.picked.push(picked);
        }
        selection.pages = pages;
        Ok(selection)
    }

    fn entry_count(&self) -> usize {
        entry_index(self.last_end())
    }

    fn last_end(&self) -> i32 {
        self.ends[self.ends.len() - 1]
    }

    /// Adds all records of a page, with all their entries.
    fn add_page(&mut self, page: &OpenPage) {
        let before = self.last_end();
        self.ends.extend(page.offsets[1..].iter().map(|end| before + end));
    }

    /// Adds all records of a page, and returns their flagged entries.
    fn add_flagged(&mut self, page: &OpenPage, flags: &BooleanBuffer) -> Vec<usize> {
        let entries: Vec<usize> = flags.set_indices().collect();
        // The loops have no branch, because a key may be in any record.
        let mut flagged_before = vec![0; flags.len() + 1];
        for entry in &entries {
            flagged_before[entry + 1] = 1;
        }
        let mut sum = self.last_end();
        for count in &mut flagged_before {
            sum += *count;
            *count = sum;
        }
        self.ends.extend(page.offsets[1..].iter().map(|end| flagged_before[entry_index(*end)]));
        entries
    }

    /// Adds some records of a page, and returns their entries. With `flags`, it returns only the flagged ones.
    fn add_rows(&mut self, page: &OpenPage, rows: &[usize], flags: Option<&BooleanBuffer>) -> Vec<usize> {
        let mut entries = Vec::new();
        let mut end = self.last_end();
        for row in rows {
            let index = row - page.rows.start;
            for entry in entry_index(page.offsets[index])..entry_index(page.offsets[index + 1]) {
                if flags.is_none_or(|flags| flags.value(entry)) {
                    entries.push(entry);
                    end += 1;
                }
            }
            self.ends.push(end);
        }
        entries
    }

    /// Unpacks and decodes the wanted entries of a leaf.
    fn decode(&self, leaf: &Leaf<'_>, data_type: &DataType) -> Result<ArrayRef, Unfamiliar> {
        self.decode_with(leaf, data_type, |page| leaf.unpack(page.number))
    }

    /// Decodes the wanted entries of a leaf, whose pages `unpack` returns.
    fn decode_with(
        &self,
        leaf: &Leaf<'_>,
        data_type: &DataType,
        unpack: impl Fn(&OpenPage) -> Result<UnpackedPage, Unfamiliar>,
    ) -> Result<ArrayRef, Unfamiliar> {
        if self.entry_count() == 0 {
            return Ok(new_empty_array(data_type));
        }
        let mut values = gather(data_type, leaf.physical, self.entry_count(), None)?;
        for (page, picked) in self.pages.iter().zip(&self.picked) {
            if picked.as_ref().map_or(page.keys.count, Vec::len) == 0 {
                continue;
            }
            let unpacked = unpack(page)?;
            if unpacked.count != page.keys.count {
                return Err(Unfamiliar);
            }
            let rows = Rows { only: picked.as_deref(), ..Rows::all(unpacked.count) };
            values.take(&leaf.values(page.number, &unpacked), rows)?;
        }
        values.finish()
    }
}

/// Those of some ascending rows that are within a range.
fn rows_within<'a>(rows: &'a [usize], range: &Range<usize>) -> &'a [usize] {
    let start = rows.partition_point(|row| *row < range.start);
    let end = rows.partition_point(|row| *row < range.end);
    &rows[start..end]
}

/// The pages of a leaf, still packed.
struct Leaf<'a> {
    chunk: &'a [u8],
    physical: Type,
    dictionary: Option<Dictionary<'a>>,
    pages: Vec<PackedPage>,
}

#[derive(Clone)]
struct UnpackedPage {
    /// The repetition levels.
    continues: BooleanBuffer,
    /// The definition levels.
    entries: BooleanBuffer,
    /// The number of entries.
    count: usize,
    /// The bytes after the levels.
    values: Bytes,
}

impl<'a> Leaf<'a> {
    fn new(chunk: &'a [u8], format: ChunkFormat, records: usize) -> Result<Leaf<'a>, Unfamiliar> {
        if format.levels != (1, 1) {
            return Err(Unfamiliar);
        }
        let mut leaf = Leaf { chunk, physical: format.physical, dictionary: None, pages: Vec::new() };
        let mut pages = format.pages(chunk)?;
        let mut level_count = 0_usize;
        let mut unpacked_bytes = 0_usize;
        while let Some(page) = pages.next()? {
            unpacked_bytes = unpacked_bytes.saturating_add(page.unpacked_bytes());
            if page.kind == PageKind::Data {
                level_count = level_count.saturating_add(page.values);
                leaf.pages.push(page);
            } else if leaf.pages.is_empty() && leaf.dictionary.is_none() {
                leaf.dictionary = Some(Dictionary::new(chunk, page));
            } else {
                return Err(Unfamiliar);
            }
        }
        // Each record has at least one level, and more only for its entries, whose number is limited.
        let is_plausible = level_count <= records.saturating_mul(ENTRIES_PER_RECORD_MAX);
        // All pages of the keys are held at once.
        let fits = unpacked_bytes <= PAGE_BYTES_MAX;
        if leaf.pages.is_empty() || !fits || !is_plausible || i32::try_from(level_count).is_err() {
            return Err(Unfamiliar);
        }
        Ok(leaf)
    }

    /// The Parquet library cuts each leaf by its own bytes, and then the number of pages does not tell their records.
    fn has_pages_of(&self, other: &Leaf<'_>) -> bool {
        self.pages.iter().map(|page| page.values).eq(other.pages.iter().map(|page| page.values))
    }

    /// Unpacks the pages with these records, or all.
    fn open_pages(&self, records: usize, only: Option<&[usize]>) -> Result<Vec<OpenPage>, Unfamiliar> {
        let page_records = records.div_ceil(self.pages.len()).max(1);
        if records.div_ceil(page_records) != self.pages.len() {
            return Err(Unfamiliar);
        }
        let mut pages = Vec::new();
        let mut first_entry = 0;
        for (number, start) in (0..records).step_by(page_records).enumerate() {
            let rows = start..records.min(start + page_records);
            if only.is_some_and(|only| rows_within(only, &rows).is_empty()) {
                continue;
            }
            let keys = self.unpack(number)?;
            let offsets = keys.offsets(rows.len())?;
            let count = keys.count;
            pages.push(OpenPage { number, rows, offsets, first_entry, keys });
            first_entry += count;
        }
        Ok(pages)
    }

    fn unpack(&self, number: usize) -> Result<UnpackedPage, Unfamiliar> {
        let page = &self.pages[number];
        let unpacked = Bytes::from(page.unpack(self.chunk)?);
        let (continues, rest) = read_levels(&unpacked, page.values)?;
        let (entries, rest) = read_levels(rest, page.values)?;
        let count = entries.count_set_bits();
        Ok(UnpackedPage { continues, entries, count, values: unpacked.slice_ref(rest) })
    }

    fn values<'p>(&'p self, number: usize, unpacked: &'p UnpackedPage) -> PageValues<'p> {
        PageValues {
            page: &self.pages[number],
            bytes: &unpacked.values,
            there: unpacked.count,
            nulls: None,
            dictionary: self.dictionary.as_ref(),
        }
    }

    /// For each entry of its open pages, whether it is one of these texts.
    fn equal_to(&self, pages: &[OpenPage], texts: &[Box<str>]) -> Result<BooleanBuffer, Unfamiliar> {
        if self.physical != Type::BYTE_ARRAY {
            return Err(Unfamiliar);
        }
        let count = pages.last().map_or(0, |page| page.first_entry + page.keys.count);
        let mut flags = Box::new(EqualTexts::new(texts, count));
        for page in pages {
            if flags.needs(&self.pages[page.number], self.dictionary.as_ref())? {
                let rows = Rows { first: page.first_entry, ..Rows::all(page.keys.count) };
                flags.take(&self.values(page.number, &page.keys), rows)?;
            }
        }
        Ok(flags.finish()?.as_boolean().values().clone())
    }
}

impl UnpackedPage {
    /// Where the entries of each record begin. A level is either that of an entry or, alone in its record, of an empty list.
    fn offsets(&self, records: usize) -> Result<Vec<i32>, Unfamiliar> {
        let count = i32::try_from(self.count).map_err(|_| Unfamiliar)?;
        if self.count < records {
            return sparse_offsets(&self.continues, &self.entries, records);
        }
        let mut offsets: Vec<i32> = Vec::with_capacity(records + 1);
        let mut empty_lists = 0;
        for level in (!&self.continues).set_indices() {
            offsets.push(i32::try_from(level - empty_lists).map_err(|_| Unfamiliar)?);
            empty_lists += usize::from(!self.entries.value(level));
        }
        let begins_with_record = offsets.first() == Some(&0);
        if offsets.len() != records || !begins_with_record || empty_lists + self.count != self.entries.len() {
            return Err(Unfamiliar);
        }
        offsets.push(count);
        Ok(offsets)
    }
}

/// Like [`UnpackedPage::offsets`], for lists of which most are empty.
fn sparse_offsets(continues: &BooleanBuffer, entries: &BooleanBuffer, records: usize) -> Result<Vec<i32>, Unfamiliar> {
    if continues.len() - continues.count_set_bits() != records || i32::try_from(entries.len()).is_err() {
        return Err(Unfamiliar);
    }
    let mut offsets: Vec<i32> = Vec::with_capacity(records + 1);
    let mut count = 0;
    let mut continued = 0;
    // Most records have no entry, so only the entries are visited.
    for level in entries.set_indices() {
        continued += usize::from(continues.value(level));
        let record = level.checked_sub(continued).filter(|record| *record < records).ok_or(Unfamiliar)?;
        offsets.resize(record + 1, count);
        count += 1;
    }
    if continued != continues.len() - records {
        return Err(Unfamiliar);
    }
    offsets.resize(records + 1, count);
    Ok(offsets)
}

#[cfg(test)]
mod tests;
