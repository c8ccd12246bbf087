//! Decodes numbers of 64 bits from their differences (DELTA_BINARY_PACKED): all of a page, or only some.
//!
//! Start at [`read_deltas`] and [`DeltaReader::decode`].

use super::{GROUP, unpack};
use crate::formats::part::thrift::{Unfamiliar, read_varint, unzigzag};
use std::ops::Range;

/// Blocks of other writers have 128 or 256 numbers.
const BLOCK_MAX: usize = 1 << 16;

/// Decodes a page only as far as it is read. The differences before a wanted number are only added up.
#[derive(Debug)]
pub(crate) struct DeltaReader {
    cursor: Cursor,
    count: usize,
    /// The decoded numbers, which end at the cursor.
    numbers: Vec<u64>,
    /// The index of the first of them.
    first: usize,
    /// False once a read went backwards. All numbers are kept then, so none is decoded more than twice.
    may_skip: bool,
}

/// A position between two miniblocks.
#[derive(Debug)]
struct Cursor {
    offset: usize,
    miniblocks_per_block: usize,
    miniblock_length: usize,
    /// The offsets of the widths that are left in the current block.
    widths: Range<usize>,
    /// The least difference of the current block.
    least: u64,
    /// The number before this position.
    last: u64,
}

/// Packed differences of one width.
#[derive(Clone, Copy)]
struct Miniblock<'a> {
    width: usize,
    packed: &'a [u8],
}

/// Decodes all `count` numbers.
pub(crate) fn read_deltas(bytes: &[u8], count: usize) -> Result<Vec<u64>, Unfamiliar> {
    let (mut numbers, _) = read_leading_deltas(bytes, count)?;
    numbers.resize(count, numbers.last().copied().unwrap_or_default());
    Ok(numbers)
}

/// Like [`read_deltas`], but may leave out repeats of the last number at the end. Also returns the bytes after the numbers.
pub(crate) fn read_leading_deltas(bytes: &[u8], count: usize) -> Result<(Vec<u64>, &[u8]), Unfamiliar> {
    let mut cursor = Cursor::new(bytes, count)?;
    let mut numbers = Vec::with_capacity(count + cursor.miniblock_length);
    numbers.push(cursor.last);
    let mut passed = 1;
    while passed < count {
        let miniblock = cursor.next_miniblock(bytes)?;
        if miniblock.width > 0 || cursor.least != 0 {
            numbers.resize(passed, cursor.last);
            cursor.append(miniblock, &mut numbers);
        }
        passed += cursor.miniblock_length;
    }
    numbers.truncate(count);
    Ok((numbers, &bytes[cursor.offset..]))
}

impl DeltaReader {
    /// Reads the header of a page with `count` numbers.
    pub(crate) fn new(bytes: &[u8], count: usize) -> Result<DeltaReader, Unfamiliar> {
        let cursor = Cursor::new(bytes, count)?;
        Ok(DeltaReader { numbers: vec![cursor.last], cursor, count, first: 0, may_skip: true })
    }

    /// Begins another pass, which may skip numbers again. If none were skipped, the decoded ones are kept.
    pub(crate) fn rewind(&mut self, bytes: &[u8]) -> Result<(), Unfamiliar> {
        if self.first > 0 {
            *self = DeltaReader::new(bytes, self.count)?;
        }
        Ok(())
    }

    /// Decodes the numbers of a range for [`DeltaReader::get`]. `bytes` are those that it was made from.
    pub(crate) fn decode(&mut self, bytes: &[u8], range: Range<usize>) -> Result<(), Unfamiliar> {
        if range.end > self.count {
            return Err(Unfamiliar);
        }
        if range.start < self.first {
            *self = DeltaReader { may_skip: false, ..DeltaReader::new(bytes, self.count)? };
        }
        if self.may_skip {
            self.skip_to(bytes, range.start)?;
        }
        let missing = range.end.saturating_sub(self.first + self.numbers.len());
        if missing > 0 {
            self.numbers.reserve(missing + self.cursor.miniblock_length);
        }
        while self.first + self.numbers.len() < range.end {
            let miniblock = self.cursor.next_miniblock(bytes)?;
            self.cursor.append(miniblock, &mut self.numbers);
        }
        Ok(())
    }

    /// Passes the miniblocks that end at or before a number.
    fn skip_to(&mut self, bytes: &[u8], index: usize) -> Result<(), Unfamiliar> {
        let mut end = self.first + self.numbers.len() + self.cursor.miniblock_length;
        while end <= index {
            let miniblock = self.cursor.next_miniblock(bytes)?;
            self.cursor.skip(miniblock);
            self.numbers.clear();
            self.first = end;
            end += self.cursor.miniblock_length;
        }
        Ok(())
    }

    /// The numbers of the range that was decoded last.
    pub(crate) fn get(&self, range: Range<usize>) -> &[u64] {
        &self.numbers[range.start - self.first..range.end - self.first]
    }
}

impl Cursor {
    fn new(bytes: &[u8], count: usize) -> Result<Cursor, Unfamiliar> {
        let (block, rest) = read_varint(bytes)?;
        let (miniblocks, rest) = read_varint(rest)?;
        let (total, rest) = read_varint(rest)?;
        let (first, rest) = read_varint(rest)?;
        let block = usize::try_from(block).map_err(|_| Unfamiliar)?;
        let miniblocks_per_block = usize::try_from(miniblocks).map_err(|_| Unfamiliar)?;
        let miniblock_length = block.checked_div(miniblocks_per_block).ok_or(Unfamiliar)?;
        let divides_evenly = block % miniblocks_per_block == 0 && miniblock_length % GROUP == 0;
        if usize::try_from(total) != Ok(count) || count == 0 || !(1..=BLOCK_MAX).contains(&block) || !divides_evenly {
            return Err(Unfamiliar);
        }
        let offset = bytes.len() - rest.len();
        let last = unzigzag(first).cast_unsigned();
        Ok(Cursor { offset, miniblocks_per_block, miniblock_length, widths: 0..0, least: 0, last })
    }

    /// Takes the next miniblock. The caller then appends it or skips it.
    #[inline(always)]
    fn next_miniblock<'a>(&mut self, bytes: &'a [u8]) -> Result<Miniblock<'a>, Unfamiliar> {
        if self.widths.is_empty() {
            let (least, rest) = read_varint(bytes.get(self.offset..).ok_or(Unfamiliar)?)?;
            let start = bytes.len() - rest.len();
            self.least = unzigzag(least).cast_unsigned();
            self.offset = start + self.miniblocks_per_block;
            self.widths = start..self.offset;
        }
        let width = usize::from(*bytes.get(self.widths.start).filter(|width| **width <= 64).ok_or(Unfamiliar)?);
        let end = self.offset + width * self.miniblock_length / GROUP;
        let packed = bytes.get(self.offset..end).ok_or(Unfamiliar)?;
        self.widths.start += 1;
        self.offset = end;
        Ok(Miniblock { width, packed })
    }

    #[inline]
    fn append(&mut self, miniblock: Miniblock<'_>, numbers: &mut Vec<u64>) {
        let start = numbers.len();
        numbers.resize(start + self.miniblock_length, 0);
        if miniblock.width > 0 {
            unpack(miniblock.packed, miniblock.width, &mut numbers[start..]);
        }
        let mut last = self.last;
        for number in &mut numbers[start..] {
            last = last.wrapping_add(self.least.wrapping_add(*number));
            *number = last;
        }
        self.last = last;
    }

    #[inline]
    fn skip(&mut self, miniblock: Miniblock<'_>) {
        let least_sum = self.least.wrapping_mul(self.miniblock_length as u64);
        self.last = self.last.wrapping_add(least_sum).wrapping_add(super::SUM[miniblock.width](miniblock.packed));
    }
}
