//! A set of records of one slice, one bit each.

use crate::limits::SLICE_RECORDS;

const WORDS: usize = SLICE_RECORDS / 64;
const _: () = assert!(WORDS * 64 == SLICE_RECORDS);

/// A set of records of one slice. Rows count from the slice's first record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowBitmap {
    words: [u64; WORDS],
}

impl RowBitmap {
    /// No records.
    pub const EMPTY: RowBitmap = RowBitmap { words: [0; WORDS] };

    /// The first `count` records.
    #[inline]
    pub fn first(count: usize) -> RowBitmap {
        let mut words = [0; WORDS];
        for (index, word) in words.iter_mut().enumerate() {
            *word = match count.saturating_sub(index * 64) {
                0 => 0,
                bits @ 1..64 => (1 << bits) - 1,
                _ => u64::MAX,
            };
        }
        RowBitmap { words }
    }

    /// The records whose bits are set, 64 in a word.
    pub(crate) fn from_words(from: impl Iterator<Item = u64>) -> RowBitmap {
        let mut words = [0; WORDS];
        for (word, from) in words.iter_mut().zip(from) {
            *word = from;
        }
        RowBitmap { words }
    }

    /// The bits of the 64 records from 64 times `word` on.
    pub(crate) fn word(&self, word: usize) -> u64 {
        self.words[word]
    }

    /// Sets 64 records at once: the bits are those of the records from 64 times `word` on.
    pub(crate) fn set_word(&mut self, word: usize, bits: u64) {
        self.words[word] = bits;
    }

    /// Adds consecutive records; there is at least one.
    pub(crate) fn set_range(&mut self, rows: std::ops::Range<usize>) {
        #[expect(clippy::needless_range_loop, reason = "the index also gives the rows of the word")]
        for word in rows.start / 64..rows.end.div_ceil(64) {
            let before = rows.start.saturating_sub(word * 64);
            let behind = (word * 64 + 64).saturating_sub(rows.end);
            self.words[word] |= u64::MAX << before & u64::MAX >> behind;
        }
    }

    /// Adds a record.
    pub fn set(&mut self, row: usize) {
        self.words[row / 64] |= 1 << (row % 64);
    }

    /// True when the record is in the set.
    #[inline]
    pub fn has(&self, row: usize) -> bool {
        self.words[row / 64] & 1 << (row % 64) != 0
    }

    /// True when the set has no records.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.words == [0; WORDS]
    }

    /// How many records the set has.
    #[inline]
    pub fn count(&self) -> usize {
        self.words.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// The records that both sets have.
    #[inline]
    pub fn and(&self, other: RowBitmap) -> RowBitmap {
        self.zip(other, |left, right| left & right)
    }

    pub(crate) fn or(&self, other: RowBitmap) -> RowBitmap {
        self.zip(other, |left, right| left | right)
    }

    /// The records that only this set has.
    #[inline]
    pub fn and_not(&self, other: RowBitmap) -> RowBitmap {
        self.zip(other, |left, right| left & !right)
    }

    fn zip(&self, other: RowBitmap, join: impl Fn(u64, u64) -> u64) -> RowBitmap {
        RowBitmap { words: std::array::from_fn(|index| join(self.words[index], other.words[index])) }
    }

    /// The records in order.
    #[inline]
    pub fn rows(self) -> impl Iterator<Item = usize> {
        self.words.into_iter().enumerate().flat_map(|(index, mut word)| {
            std::iter::from_fn(move || {
                let bit = word.trailing_zeros();
                word &= word.checked_sub(1)?;
                Some(index * 64 + bit as usize)
            })
        })
    }

    /// Visits the records in order; faster than [`RowBitmap::rows`] when many are adjacent.
    #[inline]
    pub fn for_each_row(self, mut each: impl FnMut(usize)) {
        for (index, mut word) in self.words.into_iter().enumerate() {
            if word == u64::MAX {
                for row in index * 64..(index + 1) * 64 {
                    each(row);
                }
                continue;
            }
            while word != 0 {
                each(index * 64 + word.trailing_zeros() as usize);
                word &= word - 1;
            }
        }
    }

    /// The records in reverse order.
    #[inline]
    pub fn rows_backwards(self) -> impl Iterator<Item = usize> {
        self.words.into_iter().enumerate().rev().flat_map(|(index, mut word)| {
            std::iter::from_fn(move || {
                let bit = 63u32.checked_sub(word.leading_zeros())?;
                word ^= 1 << bit;
                Some(index * 64 + bit as usize)
            })
        })
    }

    /// The smallest range that holds all records.
    #[inline]
    pub fn span(self) -> std::ops::Range<usize> {
        match (self.rows().next(), self.rows_backwards().next()) {
            (Some(first), Some(last)) => first..last + 1,
            _ => 0..0,
        }
    }

    /// The records of the set that `keep` takes.
    #[inline]
    pub fn retain(self, keep: impl Fn(usize) -> bool) -> RowBitmap {
        let mut kept = RowBitmap::EMPTY;
        for (index, word) in self.words.into_iter().enumerate() {
            if word == u64::MAX {
                kept.words[index] = (0..64).fold(0, |bits, bit| bits | u64::from(keep(index * 64 + bit)) << bit);
                continue;
            }
            let mut open = word;
            let mut bits = 0;
            while open != 0 {
                let bit = open.trailing_zeros();
                open &= open - 1;
                bits |= u64::from(keep(index * 64 + bit as usize)) << bit;
            }
            kept.words[index] = bits;
        }
        kept
    }

    /// The records of the set that `keep` takes, unless it fails.
    pub(crate) fn try_retain<E>(self, mut keep: impl FnMut(usize) -> Result<bool, E>) -> Result<RowBitmap, E> {
        let mut kept = RowBitmap::EMPTY;
        for row in self.rows() {
            if keep(row)? {
                kept.set(row);
            }
        }
        Ok(kept)
    }
}

#[cfg(test)]
mod tests;
