//! Packs lists into column chunks whose pages can be read one by one: each begins with a row and holds whole ones.
//!
//! Source: parquet-format, `parquet.thrift` and Encodings.md.

use crate::formats::part::open::Ranges;
use crate::formats::part::pack::chunk::{Chunk, PackedBytes};
use crate::formats::part::pack::null_count;
use crate::formats::part::pack::numbers::{
    number_width, put_aligned_deltas, put_deltas, put_hybrid, put_narrow_deltas, put_varint,
};
use crate::formats::part::records_file::PackedChunk;
use crate::formats::series::labels::LabelTexts;
use parquet::basic::Encoding;
use parquet::errors::{ParquetError, Result};
use parquet::schema::types::ColumnDescPtr;
use std::ops::Range;
use zstd::bulk::Compressor;

/// The location of a page in its chunk, and the rows that it begins and ends with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PageAt {
    pub(crate) rows: Range<usize>,
    pub(crate) bytes: Range<usize>,
    pub(crate) crc32c: u32,
}

/// How the numbers of a list are laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListForm {
    /// By their differences.
    Deltas,
    /// Likewise, at widths that divide a byte. zstd codes bytes, so it then gives frequent differences fewer bits.
    AlignedDeltas,
    /// Likewise, for the counts of buckets: most differences are tiny, and their size changes from bucket to bucket.
    NarrowDeltas,
    /// The first bytes of all numbers, then their second bytes, and so on.
    Split,
    /// Each number is the end of a text in [`Lists::texts`].
    Texts,
}

/// A list for each row.
pub(crate) struct Lists<'a> {
    /// How many numbers each row has.
    pub(crate) counts: &'a [u32],
    /// The numbers of all rows, concatenated.
    pub(crate) numbers: &'a [u64],
    /// Texts as Parquet stores them, each behind its length.
    pub(crate) texts: &'a [u8],
    pub(crate) form: ListForm,
    /// A page ends before a row that would make it longer than this.
    pub(crate) page_numbers: usize,
}

/// Most rows of a page: empty lists take no space, but a reader iterates over all rows of a page.
const PAGE_ROWS_MAX: usize = 4_096;
/// A few dozen buckets share zstd's codes.
const NARROW_PIECE_BYTES: usize = 4_096;
/// Codes of their own cost a piece up to a hundred bytes.
const SPLIT_PIECE_BYTES_MIN: usize = 1_024;

impl Lists<'_> {
    pub(crate) fn pack(
        &self,
        compressor: &mut Compressor<'static>,
        described: &ColumnDescPtr,
        page: &mut Vec<u8>,
    ) -> Result<(PackedChunk, Vec<PageAt>)> {
        let mut chunk = Chunk::new(compressor);
        let mut pages: Vec<PageAt> = Vec::new();
        let mut row = 0;
        let mut first = 0;
        let mut levels = 0;
        let mut last: Option<LastPage> = None;
        while row < self.counts.len() {
            let (end, count) = self.end_of_page(row);
            let counts = &self.counts[row..end];
            let numbers = &self.numbers[first..first + count];
            let start = chunk.bytes().len();
            // A sender that measures all its series at once sends the same times for each.
            let same = last.take().filter(|last| {
                self.counts[last.rows.clone()] == *counts && self.numbers[last.numbers.clone()] == *numbers
            });
            let packed = match same {
                Some(same) => {
                    chunk.put_again(same.bytes.clone(), same.unpacked_bytes);
                    same
                }
                None => {
                    let before = chunk.unpacked_bytes();
                    let levels = self.put_page(&mut chunk, counts, first..first + count, page)?;
                    let unpacked_bytes = chunk.unpacked_bytes() - before;
                    let crc32c = crc32c::crc32c(&chunk.bytes()[start..]);
                    let rows = row..end;
                    let numbers = first..first + count;
                    LastPage { rows, numbers, bytes: start..chunk.bytes().len(), unpacked_bytes, levels, crc32c }
                }
            };
            pages.push(PageAt { rows: row..end, bytes: start..chunk.bytes().len(), crc32c: packed.crc32c });
            row = end;
            first += count;
            levels += packed.levels;
            last = Some(packed);
        }
        Ok((end(chunk, described, levels, self.counts.len())?, pages))
    }

    /// The first row after the page that begins with `row`, and how many numbers the page has.
    fn end_of_page(&self, row: usize) -> (usize, usize) {
        let mut end = row;
        let mut count = 0;
        while end < self.counts.len() && end - row < PAGE_ROWS_MAX {
            let more = self.counts[end] as usize;
            if count > 0 && count + more > self.page_numbers {
                break;
            }
            end += 1;
            count += more;
        }
        (end, count)
    }

    /// Packs a page, and says how many levels it has.
    fn put_page(
        &self,
        chunk: &mut Chunk<'_>,
        counts: &[u32],
        positions: Range<usize>,
        page: &mut Vec<u8>,
    ) -> Result<usize> {
        let numbers = &self.numbers[positions.clone()];
        page.clear();
        let levels = put_list_levels(page, counts);
        let encoding = match self.form {
            ListForm::Deltas => {
                put_deltas(page, numbers.iter().copied());
                Encoding::DELTA_BINARY_PACKED
            }
            ListForm::AlignedDeltas => {
                put_aligned_deltas(page, numbers);
                Encoding::DELTA_BINARY_PACKED
            }
            ListForm::NarrowDeltas => {
                put_narrow_deltas(page, numbers);
                Encoding::DELTA_BINARY_PACKED
            }
            ListForm::Texts => {
                page.extend(&self.texts[self.texts_end(positions.start)..self.texts_end(positions.end)]);
                Encoding::PLAIN
            }
            ListForm::Split => {
                let bytes: Vec<[u8; 8]> = numbers.iter().map(|number| number.to_le_bytes()).collect();
                for index in 0..8 {
                    page.extend(bytes.iter().map(|bytes| bytes[index]));
                }
                Encoding::BYTE_STREAM_SPLIT
            }
        };
        let piece_bytes = match self.form {
            ListForm::NarrowDeltas => NARROW_PIECE_BYTES,
            // The high bytes of doubles are alike, and the low ones are noise.
            ListForm::Split if numbers.len() >= SPLIT_PIECE_BYTES_MIN => numbers.len(),
            ListForm::Split | ListForm::Deltas | ListForm::AlignedDeltas | ListForm::Texts => usize::MAX,
        };
        chunk.put_data_in_pieces(levels, encoding, page, piece_bytes)?;
        Ok(levels)
    }

    /// Returns the offset at which the first `count` texts end.
    fn texts_end(&self, count: usize) -> usize {
        self.numbers[..count].last().and_then(|end| usize::try_from(*end).ok()).unwrap_or(0)
    }
}

/// The previous page, and its input.
struct LastPage {
    rows: Range<usize>,
    numbers: Range<usize>,
    bytes: Range<usize>,
    unpacked_bytes: usize,
    levels: usize,
    crc32c: u32,
}

/// Texts by their numbers, with as many for each row as `counts` says, or one.
pub(crate) fn pack_texts(
    compressor: &mut Compressor<'static>,
    described: &ColumnDescPtr,
    texts: &LabelTexts,
    numbers: &[u32],
    counts: Option<&[u32]>,
) -> Result<PackedChunk> {
    // The texts of this row group are renumbered for its dictionary.
    let mut page_numbers = vec![u32::MAX; texts.all().len()];
    let mut plain = Vec::new();
    let mut count = 0u32;
    let mut positions = Vec::with_capacity(numbers.len());
    for number in numbers {
        let index = &mut page_numbers[*number as usize];
        if *index == u32::MAX {
            let text = texts.text(*number);
            let length = u32::try_from(text.len()).map_err(|_| too_long())?;
            plain.extend(length.to_le_bytes());
            plain.extend(text.as_bytes());
            *index = count;
            count += 1;
        }
        positions.push(*index);
    }
    let mut chunk = Chunk::new(compressor);
    chunk.put_dictionary(count as usize, &plain)?;
    let mut page = Vec::new();
    let levels = counts.map_or(numbers.len(), |counts| put_list_levels(&mut page, counts));
    let width = number_width(u64::from(count.saturating_sub(1)));
    page.push(width);
    put_hybrid(&mut page, width, &positions);
    chunk.put_data(levels, Encoding::RLE_DICTIONARY, &page)?;
    end(chunk, described, levels, counts.map_or(numbers.len(), <[u32]>::len))
}

fn end(chunk: Chunk<'_>, described: &ColumnDescPtr, levels: usize, rows: usize) -> Result<PackedChunk> {
    let PackedBytes { bytes, builder } = chunk.end(described.clone(), levels as u64)?;
    let metadata = builder.set_statistics(null_count(described.physical_type(), 0)).build()?;
    let bytes = Ranges { file_bytes: bytes.len() as u64, ranges: vec![(0, bytes)] };
    Ok(PackedChunk { bytes, metadata, records: rows as u64 })
}

fn too_long() -> ParquetError {
    ParquetError::General("a label is longer than 4 GiB".to_owned())
}

/// Writes the levels that say where lists begin and whether they are empty. Returns their count.
fn put_list_levels(out: &mut Vec<u8>, counts: &[u32]) -> usize {
    let levels = counts.iter().map(|count| (*count).max(1) as usize).sum();
    // Of repetition: 0 for the first number of a list, 1 for all others.
    put_behind_length(out, |out| {
        let mut runs = Runs::new(out);
        for count in counts {
            runs.put(0, 1);
            runs.put(1, u64::from(count.saturating_sub(1)));
        }
        runs.end();
    });
    // Of definition: 1 for a number, 0 for an empty list.
    put_behind_length(out, |out| {
        let mut runs = Runs::new(out);
        for count in counts {
            runs.put(u8::from(*count > 0), u64::from((*count).max(1)));
        }
        runs.end();
    });
    levels
}

fn put_behind_length(out: &mut Vec<u8>, put: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend([0; 4]);
    put(out);
    let length = u32::try_from(out.len() - start - 4).expect("a page has few rows");
    out[start..start + 4].copy_from_slice(&length.to_le_bytes());
}

/// Run-length encodes levels.
struct Runs<'a> {
    out: &'a mut Vec<u8>,
    level: u8,
    length: u64,
}

impl<'a> Runs<'a> {
    fn new(out: &'a mut Vec<u8>) -> Runs<'a> {
        Runs { out, level: 0, length: 0 }
    }

    fn put(&mut self, level: u8, length: u64) {
        if length == 0 {
            return;
        }
        if level != self.level {
            self.end();
            self.level = level;
        }
        self.length += length;
    }

    fn end(&mut self) {
        if self.length > 0 {
            put_varint(self.out, self.length << 1);
            self.out.push(self.level);
            self.length = 0;
        }
    }
}
