//! A set of secrets that were found, and the search for their other occurrences.
//!
//! An automaton for thousands of long tokens would take dozens of bytes for each of theirs. This takes a sorted list, and a filter of
//! their first bytes that rules out nearly every position of a text.

use crate::slices::{head, tail};
use std::collections::BTreeMap;
use std::ops::Range;

/// How many of the first bytes of a value go into the filter.
const START_BYTES: usize = 6;
const FILTER_BITS_PER_VALUE: usize = 64;

/// Where a known value counts as an occurrence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Occurrence {
    /// Also within a longer word.
    Anywhere,
    /// Only where no ASCII letter or digit is beside it.
    WholeWord,
}

#[derive(Debug, Clone)]
pub(crate) struct KnownValues {
    /// Sorted, and none is empty.
    values: Vec<(Vec<u8>, Occurrence)>,
    /// The different lengths of the starts in the filter.
    start_lengths: Vec<usize>,
    filter: Vec<u64>,
}

impl KnownValues {
    pub(crate) fn new(mut values: BTreeMap<Vec<u8>, Occurrence>) -> KnownValues {
        values.remove(&Vec::new());
        let mut filter = vec![0; (values.len() * FILTER_BITS_PER_VALUE / 64).next_power_of_two()];
        let mut start_lengths = Vec::new();
        for value in values.keys() {
            let start = head(value, START_BYTES);
            let (index, bit) = filter_bit(start, filter.len());
            if let Some(word) = filter.get_mut(index) {
                *word |= bit;
            }
            if !start_lengths.contains(&start.len()) {
                start_lengths.push(start.len());
            }
        }
        KnownValues { values: values.into_iter().collect(), start_lengths, filter }
    }

    /// The first occurrence from `from` on, and the longest one there.
    pub(crate) fn find_at(&self, text: &[u8], from: usize) -> Option<Range<usize>> {
        (from..text.len())
            .filter(|start| self.may_begin(tail(text, *start)))
            .find_map(|start| self.longest_at(text, start))
    }

    fn may_begin(&self, rest: &[u8]) -> bool {
        self.start_lengths.iter().any(|length| {
            let (index, bit) = filter_bit(head(rest, *length), self.filter.len());
            self.filter.get(index).is_some_and(|word| word & bit != 0)
        })
    }

    fn longest_at(&self, text: &[u8], start: usize) -> Option<Range<usize>> {
        let mut rest = tail(text, start);
        while !rest.is_empty() {
            // The longest value that `rest` begins with is the last one not above it, or begins that one too.
            let index = self.values.partition_point(|(value, _)| value.as_slice() <= rest).checked_sub(1)?;
            let (value, occurrence) = self.values.get(index)?;
            let shared = value.iter().zip(rest).take_while(|(left, right)| left == right).count();
            if shared < value.len() {
                rest = head(rest, shared);
                continue;
            }
            let neighbours = [head(text, start).last(), text.get(start + shared)];
            if *occurrence == Occurrence::Anywhere || !neighbours.into_iter().flatten().any(u8::is_ascii_alphanumeric) {
                return Some(start..start + shared);
            }
            rest = head(rest, shared - 1);
        }
        None
    }
}

/// The word and the bit of a start in a filter whose length is a power of two.
fn filter_bit(start: &[u8], words: usize) -> (usize, u64) {
    let number = start.iter().fold(0_u64, |number, byte| number << 8 | u64::from(*byte));
    let hash = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let index = usize::try_from(hash >> 32).unwrap_or(0) & (words - 1);
    (index, 1 << (hash >> 58))
}
