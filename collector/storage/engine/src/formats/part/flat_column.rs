//! Decodes a column without lists from its chunk by hand.
//!
//! The result equals that of the Parquet library; forms that are unknown here are left to the library ([`Unfamiliar`]).
//! Only the pages that hold wanted records are unpacked.

use crate::formats::part::chunk_pages::{ChunkFormat, Layout, PackedPage, PageKind};
use crate::formats::part::column_values::{Dictionary, EqualTexts, Gather, PageValues, Rows, gather};
use crate::formats::part::packed_numbers::read_levels;
use crate::formats::part::thrift::Unfamiliar;
use arrow_array::cast::AsArray;
use arrow_array::{ArrayRef, BooleanArray, StringArray};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder, NullBuffer};
use arrow_schema::DataType;
use parquet::basic::Type;
use std::sync::Arc;

/// A column chunk, and what is wanted of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FlatColumn<'a> {
    pub(crate) chunk: &'a [u8],
    pub(crate) format: ChunkFormat,
    pub(crate) data_type: &'a DataType,
    /// The number of records in the row group.
    pub(crate) records: usize,
    /// The wanted records, ascending; `None` for all.
    pub(crate) only: Option<&'a [usize]>,
}

impl FlatColumn<'_> {
    /// The values of the wanted records. `distinct` is the result of [`FlatColumn::distinct`], if that was called.
    pub(crate) fn read(&self, distinct: Option<&StringArray>) -> Result<ArrayRef, Unfamiliar> {
        let has_dictionary =
            self.format.pages(self.chunk)?.next()?.is_some_and(|page| page.kind == PageKind::Dictionary);
        let data_type = match self.data_type {
            // Strings that nearly all differ are stored without a dictionary, and are returned that way.
            DataType::Dictionary(_, text) if !has_dictionary => text,
            data_type => data_type,
        };
        let expected = self.only.map_or(self.records, <[usize]>::len);
        self.decode(gather(data_type, self.format.physical, expected, distinct)?)
    }

    /// For each record of a column of strings, wanted or not, whether its string is one of these.
    pub(crate) fn equal_to(&self, texts: &[Box<str>]) -> Result<BooleanBuffer, Unfamiliar> {
        if self.format.physical != Type::BYTE_ARRAY {
            return Err(Unfamiliar);
        }
        let flags = FlatColumn { only: None, ..*self }.decode(Box::new(EqualTexts::new(texts, self.records)))?;
        Ok(flags.as_boolean().values().clone())
    }

    /// For each record, wanted or not, whether it has a value. Neither the values nor their dictionary are decoded.
    pub(crate) fn present(&self) -> Result<BooleanBuffer, Unfamiliar> {
        let presence = Presence(BooleanBufferBuilder::new(self.records));
        let flags = FlatColumn { only: None, ..*self }.decode(Box::new(presence))?;
        Ok(flags.as_boolean().values().clone())
    }

    fn decode(&self, mut values: Box<dyn Gather + '_>) -> Result<ArrayRef, Unfamiliar> {
        let mut pages = self.format.pages(self.chunk)?;
        let is_nullable = match self.format.levels {
            (0, levels @ (0 | 1)) => levels == 1,
            _ => return Err(Unfamiliar),
        };
        let mut dictionary = None;
        let mut first = 0usize;
        while let Some(page) = pages.next()? {
            if page.kind == PageKind::Dictionary {
                if first > 0 || dictionary.is_some() {
                    return Err(Unfamiliar);
                }
                dictionary = Some(Dictionary::new(self.chunk, page));
                continue;
            }
            let end = first.checked_add(page.values).filter(|end| *end <= self.records).ok_or(Unfamiliar)?;
            let only = self.only.map(|only| {
                let from = only.partition_point(|wanted| *wanted < first);
                let to = only.partition_point(|wanted| *wanted < end);
                &only[from..to]
            });
            let rows = Rows { first, count: page.values, only };
            first = end;
            if only.is_none_or(|only| !only.is_empty()) && values.needs(&page, dictionary.as_ref())? {
                let unpacked = page.unpack(self.chunk)?;
                values.take(&page_values(&page, &unpacked, is_nullable, dictionary.as_ref())?, rows)?;
            }
        }
        if first == self.records { values.finish() } else { Err(Unfamiliar) }
    }

    /// The distinct strings of all records, without reading which record has which; `None` when some are stored outside
    /// the dictionary.
    pub(crate) fn distinct(&self) -> Result<Option<StringArray>, Unfamiliar> {
        if self.format.physical != Type::BYTE_ARRAY || !matches!(self.format.levels, (0, 0 | 1)) {
            return Err(Unfamiliar);
        }
        let mut pages = self.format.pages(self.chunk)?;
        let first = pages.next()?.filter(|page| page.kind == PageKind::Dictionary);
        let Some(first) = first else { return Ok(None) };
        while let Some(page) = pages.next()? {
            match (page.kind, page.layout) {
                (PageKind::Data, Layout::Numbers) => {}
                (PageKind::Data, _) => return Ok(None),
                (PageKind::Dictionary, _) => return Err(Unfamiliar),
            }
        }
        Dictionary::new(self.chunk, first).distinct().map(Some)
    }
}

/// Gathers a flag for each record of a chunk: true where it has a value.
struct Presence(BooleanBufferBuilder);

impl Gather for Presence {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        match &values.nulls {
            Some(nulls) => self.0.append_buffer(nulls.inner()),
            None => self.0.append_n(rows.count, true),
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        Ok(Arc::new(BooleanArray::new(self.0.finish(), None)))
    }
}

fn page_values<'a>(
    page: &'a PackedPage,
    unpacked: &'a [u8],
    is_nullable: bool,
    dictionary: Option<&'a Dictionary<'a>>,
) -> Result<PageValues<'a>, Unfamiliar> {
    let (nulls, bytes) = if is_nullable {
        let (levels, bytes) = read_levels(unpacked, page.values)?;
        (Some(NullBuffer::new(levels)).filter(|nulls| nulls.null_count() > 0), bytes)
    } else {
        (None, unpacked)
    };
    let there = page.values - nulls.as_ref().map_or(0, NullBuffer::null_count);
    Ok(PageValues { page, bytes, there, nulls, dictionary })
}

#[cfg(test)]
mod tests;
