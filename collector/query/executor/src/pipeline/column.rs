//! The values of one field in some rows, borrowed from where they are stored.
//!
//! A column is a list of values and, for each row, an index into that list. Rows with the same dictionary code, stream or
//! integer usually share an entry, so an operator hashes, parses or compares their value once.
//!
//! The list may hold a value twice, and values of no row. [`stored`] reads the fields of records.

mod stored;

pub(super) use stored::typed;

use super::cell::CellRef;
use filter::limits::SLICE_RECORDS;
use std::ops::Range;

/// The values of one field in at most [`SLICE_RECORDS`] rows.
#[derive(Debug, Clone)]
pub(super) struct Column<'a> {
    /// `None` for a value that cannot be borrowed. Operators never get a row with such a value.
    pub(super) values: Vec<Option<CellRef<'a>>>,
    /// For each row, the index of its value.
    pub(super) indexes: Vec<usize>,
}

/// Rows in classes of equal codes. One code may have several classes.
#[derive(Debug)]
pub(super) struct Classes {
    /// For each row, the number of its class. Classes are numbered in the order of their first rows.
    pub(super) numbers: Vec<usize>,
    /// For each class, its code and its first row.
    pub(super) firsts: Vec<(u64, usize)>,
}

/// The size of the cache of codes.
const SLOTS: usize = 4 * SLICE_RECORDS;
const _: () = assert!(SLOTS.is_power_of_two());

impl Classes {
    /// Finds repeated codes with a direct-mapped cache. A collision only starts another class, so the hash needs no seed.
    pub(super) fn from_codes(codes: impl ExactSizeIterator<Item = u64>) -> Classes {
        let mut cache = [0_u16; SLOTS];
        let mut numbers = vec![0; codes.len()];
        let mut firsts = Vec::with_capacity(codes.len());
        for (row, (code, number)) in codes.zip(&mut numbers).enumerate() {
            let hash = code.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - SLOTS.ilog2());
            let slot = &mut cache[usize::try_from(hash).expect("it is less than SLOTS")];
            if firsts.get(usize::from(*slot)).is_none_or(|(known, _)| *known != code) {
                *slot = u16::try_from(firsts.len()).expect("a slice has fewer rows");
                firsts.push((code, row));
            }
            *number = usize::from(*slot);
        }
        Classes { numbers, firsts }
    }

    /// Splits the only class by the entries of a column, which needs no hash.
    fn split_by(&mut self, column: &Column<'_>) {
        let mut by_index = vec![usize::MAX; column.values.len()];
        self.firsts.clear();
        for (row, (number, &index)) in self.numbers.iter_mut().zip(&column.indexes).enumerate() {
            if by_index[index] == usize::MAX {
                by_index[index] = self.firsts.len();
                self.firsts.push((index as u64, row));
            }
            *number = by_index[index];
        }
    }

    /// Classes of rows that have the same entry in each column.
    pub(super) fn from_columns<'c>(columns: impl Iterator<Item = &'c Column<'c>>, row_count: usize) -> Classes {
        let mut classes = Classes { numbers: vec![0; row_count], firsts: vec![(0, 0); row_count.min(1)] };
        for column in columns.filter(|column| column.values.len() > 1) {
            if classes.firsts.len() == 1 {
                classes.split_by(column);
                continue;
            }
            let pairs = classes.numbers.iter().zip(&column.indexes);
            classes = Classes::from_codes(pairs.map(|(class, index)| (class * column.values.len() + index) as u64));
        }
        classes
    }
}

impl<'a> Column<'a> {
    /// A column with one value in all rows.
    pub(super) fn constant(value: Option<CellRef<'a>>, row_count: usize) -> Column<'a> {
        Column { values: vec![value], indexes: vec![0; row_count] }
    }

    /// A column with an entry for each row.
    pub(super) fn plain(values: impl Iterator<Item = Option<CellRef<'a>>>) -> Column<'a> {
        let values: Vec<_> = values.collect();
        Column { indexes: (0..values.len()).collect(), values }
    }

    /// A column whose rows have equal values if they have equal codes.
    pub(super) fn coded(
        rows: &[usize],
        code: impl Fn(usize) -> u64,
        value: impl Fn(usize) -> Option<CellRef<'a>>,
    ) -> Column<'a> {
        let Classes { numbers, firsts } = Classes::from_codes(rows.iter().map(|row| code(*row)));
        Column { values: firsts.iter().map(|(_, first)| value(rows[*first])).collect(), indexes: numbers }
    }

    /// Fills in the missing values. `read` gets those of `rows` that lack one, and is not called if there are none.
    pub(super) fn or(mut self, rows: &[usize], read: impl FnOnce(&[usize]) -> Column<'a>) -> Column<'a> {
        if self.values.iter().all(is_missing) {
            return read(rows);
        }
        if !self.values.iter().any(is_missing) {
            return self;
        }
        let gaps: Vec<usize> = (0..rows.len()).filter(|row| is_missing(&self.values[self.indexes[*row]])).collect();
        if !gaps.is_empty() {
            self.set_all(&gaps, read(&pick(rows, &gaps)));
        }
        self
    }

    /// Replaces the values of some rows, counted within the column, by those of `other`.
    pub(super) fn set_all(&mut self, rows: &[usize], other: Column<'a>) {
        for (row, index) in rows.iter().zip(other.indexes) {
            self.indexes[*row] = self.values.len() + index;
        }
        self.values.extend(other.values);
    }

    /// Replaces the value of a row, counted within the column.
    pub(super) fn set(&mut self, row: usize, value: Option<CellRef<'a>>) {
        self.indexes[row] = self.values.len();
        self.values.push(value);
    }

    /// The list of values, by index.
    pub(super) fn cells(&self) -> impl Iterator<Item = &CellRef<'a>> {
        self.values.iter().map(|value| value.as_ref().unwrap_or(&CellRef::Missing))
    }

    /// The value of a row, counted within the column.
    pub(super) fn cell(&self, row: usize) -> &CellRef<'a> {
        self.value(self.indexes[row])
    }

    /// The value with this index.
    pub(super) fn value(&self, index: usize) -> &CellRef<'a> {
        self.values[index].as_ref().unwrap_or(&CellRef::Missing)
    }
}

/// Whether the value is known to be absent.
fn is_missing(value: &Option<CellRef<'_>>) -> bool {
    matches!(value, Some(CellRef::Missing))
}

/// The smallest range that holds these rows, which descend.
pub(super) fn covering_range(rows: &[usize]) -> Range<usize> {
    debug_assert!(rows.iter().rev().is_sorted());
    rows.last().zip(rows.first()).map_or(0..0, |(least, most)| *least..most + 1)
}

/// The entries of a list at these indexes.
pub(super) fn pick(list: &[usize], indexes: &[usize]) -> Vec<usize> {
    indexes.iter().map(|index| list[*index]).collect()
}
