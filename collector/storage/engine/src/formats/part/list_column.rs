//! Decodes a column of lists of structures by hand: the attributes that have no column of their own.
//!
//! Nothing in it may be null: a record without entries has an empty list. So two levels describe it fully: the
//! repetition level is 0 where a record begins, the definition level 1 where there is an entry. They are the same in
//! each leaf.

use crate::formats::attributes::entry_index;
use crate::formats::part::chunk_pages::{ChunkFormat, PackedPage, PageKind};
use crate::formats::part::column_values::{Dictionary, EqualTexts, Gather, PageValues, Rows, gather};
use crate::formats::part::packed_numbers::read_levels;
use crate::formats::part::thrift::Unfamiliar;
use crate::limits::ENTRIES_PER_RECORD_MAX;
use arrow_array::cast::AsArray;
use arrow_array::{ArrayRef, ListArray, StructArray, new_empty_array};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder, OffsetBuffer, ScalarBuffer};
use arrow_schema::DataType;
use bytes::Bytes;
use parquet::basic::Type;
use std::sync::Arc;

/// The chunks of a list's leaves, and what is wanted of them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ListColumn<'a> {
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
        let DataType::List(entry) = self.data_type else { return Err(Unfamiliar) };
        let DataType::Struct(fields) = entry.data_type() else { return Err(Unfamiliar) };
        if fields.len() != self.leaves.len() || fields.is_empty() {
            return Err(Unfamiliar);
        }
        let mut selection: Option<Selection> = None;
        let mut columns: Vec<ArrayRef> = Vec::with_capacity(fields.len());
        for ((chunk, format), field) in self.leaves.iter().zip(fields) {
            let leaf = Leaf::read(chunk, *format, self.records)?;
            let selection = match &selection {
                Some(selection) => selection,
                None => selection.insert(Selection::new(leaf.offsets(self.records)?, self.only)),
            };
            if leaf.count != selection.stored_count {
                return Err(Unfamiliar);
            }
            let count = entry_index(selection.ends.last());
            columns.push(if count == 0 {
                new_empty_array(field.data_type())
            } else {
                let values = gather(field.data_type(), format.physical, count, None)?;
                leaf.decode(chunk, values, selection.entries.as_deref())?
            });
        }
        let entries = StructArray::try_new(fields.clone(), columns, None).map_err(|_| Unfamiliar)?;
        let lists = ListArray::try_new(entry.clone(), selection.ok_or(Unfamiliar)?.ends, Arc::new(entries), None);
        Ok(Arc::new(lists.map_err(|_| Unfamiliar)?))
    }
}

/// For each of a row group's records, whether its list has one of these texts in a leaf of strings.
pub(crate) fn rows_with_text(
    chunk: &[u8],
    format: ChunkFormat,
    records: usize,
    texts: &[Box<str>],
) -> Result<BooleanBuffer, Unfamiliar> {
    if format.physical != Type::BYTE_ARRAY {
        return Err(Unfamiliar);
    }
    let leaf = Leaf::read(chunk, format, records)?;
    let offsets = leaf.offsets(records)?;
    let flags = leaf.decode(chunk, Box::new(EqualTexts::new(texts, leaf.count)), None)?;
    let mut rows = BooleanBufferBuilder::new(records);
    rows.append_n(records, false);
    let mut row = 0;
    for entry in flags.as_boolean().values().set_indices() {
        while entry_index(offsets[row + 1]) <= entry {
            row += 1;
        }
        rows.set_bit(row, true);
    }
    Ok(rows.finish())
}

/// The entries of the wanted records.
struct Selection {
    /// Their numbers, ascending; `None` for all.
    entries: Option<Vec<usize>>,
    /// Where those of each wanted record begin among them.
    ends: OffsetBuffer<i32>,
    /// The entries of all records.
    stored_count: usize,
}

impl Selection {
    fn new(offsets: OffsetBuffer<i32>, only: Option<&[usize]>) -> Selection {
        let stored_count = entry_index(offsets.last());
        let Some(only) = only else { return Selection { entries: None, ends: offsets, stored_count } };
        let ranges = only.iter().map(|row| entry_index(offsets[*row])..entry_index(offsets[row + 1]));
        let ends = OffsetBuffer::from_lengths(ranges.clone().map(|range| range.len()));
        Selection { entries: Some(ranges.flatten().collect()), ends, stored_count }
    }
}

/// The one page of a leaf, unpacked, and its dictionary.
struct Leaf {
    page: PackedPage,
    /// The repetition levels.
    continues: BooleanBuffer,
    /// The definition levels.
    entries: BooleanBuffer,
    /// The number of entries.
    count: usize,
    /// The bytes after the levels.
    values: Bytes,
    dictionary: Option<PackedPage>,
}

impl Leaf {
    fn read(chunk: &[u8], format: ChunkFormat, records: usize) -> Result<Leaf, Unfamiliar> {
        if format.levels != (1, 1) {
            return Err(Unfamiliar);
        }
        let mut pages = format.pages(chunk)?;
        let mut page = pages.next()?.ok_or(Unfamiliar)?;
        let mut dictionary = None;
        if page.kind == PageKind::Dictionary {
            dictionary = Some(page);
            page = pages.next()?.ok_or(Unfamiliar)?;
        }
        if page.kind != PageKind::Data || pages.next()?.is_some() {
            return Err(Unfamiliar);
        }
        // Each record has at least one level, and more only for its entries, whose number is limited.
        if page.values > records.saturating_mul(ENTRIES_PER_RECORD_MAX) {
            return Err(Unfamiliar);
        }
        let unpacked = Bytes::from(page.unpack(chunk)?);
        let (continues, rest) = read_levels(&unpacked, page.values)?;
        let (entries, rest) = read_levels(rest, page.values)?;
        let count = entries.count_set_bits();
        Ok(Leaf { page, continues, entries, count, values: unpacked.slice_ref(rest), dictionary })
    }

    /// Decodes these entries, or all.
    fn decode(
        &self,
        chunk: &[u8],
        mut gathered: Box<dyn Gather + '_>,
        only: Option<&[usize]>,
    ) -> Result<ArrayRef, Unfamiliar> {
        let dictionary = self.dictionary.clone().map(|page| Dictionary::new(chunk, page));
        let dictionary = dictionary.as_ref();
        if gathered.needs(&self.page, dictionary)? {
            let values =
                PageValues { page: &self.page, bytes: &self.values, there: self.count, nulls: None, dictionary };
            gathered.take(&values, Rows { only, ..Rows::all(self.count) })?;
        }
        gathered.finish()
    }

    /// Where the entries of each record begin. A level is either that of an entry or, alone in its record, of an empty list.
    fn offsets(&self, records: usize) -> Result<OffsetBuffer<i32>, Unfamiliar> {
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
        Ok(OffsetBuffer::new(ScalarBuffer::from(offsets)))
    }
}

/// Like [`Leaf::offsets`], for lists of which most are empty.
fn sparse_offsets(
    continues: &BooleanBuffer,
    entries: &BooleanBuffer,
    records: usize,
) -> Result<OffsetBuffer<i32>, Unfamiliar> {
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
    Ok(OffsetBuffer::new(ScalarBuffer::from(offsets)))
}
