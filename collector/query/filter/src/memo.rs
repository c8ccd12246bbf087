//! Caches a test's results for the distinct strings of a row group's columns.
//!
//! A row group is read in slices, and most of its columns hold few distinct strings. So each string is tested once, and
//! every slice only looks the results up.

use super::prefilter::Sight;
use super::value_test::{ValueTest, WORK_PER_VALUE};
use crate::guard::{QueryGuard, Stop};
use crate::limits::{DISTINCT_PER_CANDIDATE, MEMO_COLUMNS_MAX, OPEN_GROUPS_MAX};
use arrow_array::{Array, StringArray};
use arrow_buffer::BooleanBuffer;
use std::cell::{RefCell, RefMut};
use std::collections::HashMap;
use std::rc::Rc;

/// The results of one test. A clone starts empty.
#[derive(Debug, Default)]
pub(crate) struct Memo {
    /// Keyed by the row group's number and the address of the column's strings. The address is unique while the row
    /// group is open, and numbers are never reused.
    known: RefCell<HashMap<(u64, usize), Rc<PassingStrings>>>,
    /// The key of the last part, and which of its streams pass, as far as they were tested.
    streams: RefCell<(usize, Vec<Option<bool>>)>,
    /// The records that pass, keyed by the numbers of the row group and of its typed column.
    records: RefCell<HashMap<(u64, usize), Option<BooleanBuffer>>>,
    /// How far the shredded lines of each open row group were searched.
    lines: RefCell<HashMap<u64, SearchedLines>>,
    /// Recent integers and whether they pass, by their lowest byte.
    ints: RefCell<Vec<Option<(i64, bool)>>>,
}

/// The search for a piece of text in the shredded lines of a row group.
#[derive(Debug, Default)]
pub(crate) struct SearchedLines {
    /// A bit for each column that was searched.
    pub(crate) columns: u128,
    /// The records that may hold the piece; `None` before the skeletons were searched.
    pub(crate) found: Option<BooleanBuffer>,
    /// Those of them that pass, because a value has the piece as a word.
    pub(crate) passed: Option<BooleanBuffer>,
}

/// Which of some strings pass.
#[derive(Debug)]
pub(crate) struct PassingStrings {
    bits: Vec<u64>,
    is_empty: bool,
}

impl Clone for Memo {
    fn clone(&self) -> Self {
        Memo::default()
    }
}

impl Memo {
    /// The results for the streams of a part; empty if the last call was for another part.
    pub(crate) fn streams(&self, part: usize) -> RefMut<'_, Vec<Option<bool>>> {
        RefMut::map(self.streams.borrow_mut(), |(last, verdicts)| {
            if *last != part {
                *last = part;
                verdicts.clear();
            }
            verdicts
        })
    }

    /// Whether an integer passes; `passes` is called unless the integer came recently.
    #[inline]
    pub(crate) fn int(&self, number: i64, passes: impl FnOnce() -> bool) -> bool {
        let mut recent = self.ints.borrow_mut();
        recent.resize(1 << u8::BITS, None);
        let slot = &mut recent[usize::from(number.to_le_bytes()[0])];
        slot.insert(slot.filter(|(known, _)| *known == number).unwrap_or_else(|| (number, passes()))).1
    }

    /// The records of a row group that pass in one column; `find` is called for its first slice.
    pub(crate) fn records(
        &self,
        column: (u64, usize),
        find: impl FnOnce() -> Option<BooleanBuffer>,
    ) -> Option<BooleanBuffer> {
        let mut known = self.records.borrow_mut();
        if known.len() >= 2 * OPEN_GROUPS_MAX && !known.contains_key(&column) {
            known.clear();
        }
        known.entry(column).or_insert_with(find).clone()
    }

    /// The search in the shredded lines of a row group, which the caller continues.
    pub(crate) fn lines(&self, group: u64) -> RefMut<'_, SearchedLines> {
        RefMut::map(self.lines.borrow_mut(), |known| {
            // The lines without a shape of a row group are a batch of their own.
            if known.len() >= 2 * OPEN_GROUPS_MAX && !known.contains_key(&group) {
                known.clear();
            }
            known.entry(group).or_default()
        })
    }

    /// Which of the distinct strings pass; `None` if testing the candidates' own strings is less work.
    pub(crate) fn passing(
        &self,
        test: &impl ValueTest,
        batch: u64,
        strings: &StringArray,
        candidates: usize,
        guard: &QueryGuard,
    ) -> Result<Option<Rc<PassingStrings>>, Stop> {
        let key = (batch, strings.value_offsets().as_ptr().addr());
        if let Some(known) = self.known.borrow().get(&key) {
            return Ok(Some(known.clone()));
        }
        if candidates.saturating_mul(DISTINCT_PER_CANDIDATE) < strings.len() {
            return Ok(None);
        }
        let passing = Rc::new(PassingStrings::new(test, strings, guard)?);
        let mut known = self.known.borrow_mut();
        if known.len() >= MEMO_COLUMNS_MAX {
            known.clear();
        }
        known.insert(key, passing.clone());
        Ok(Some(passing))
    }
}

impl PassingStrings {
    fn new(test: &impl ValueTest, strings: &StringArray, guard: &QueryGuard) -> Result<PassingStrings, Stop> {
        let mut passing = PassingStrings { bits: vec![0; strings.len().div_ceil(64)], is_empty: true };
        test.visit_possible(strings, guard, &mut |number, sight| {
            let passes = match sight {
                Sight::Certain => true,
                Sight::Possible => {
                    let text = strings.value(number);
                    guard.spend(WORK_PER_VALUE + text.len())?;
                    test.guarded_text(text, guard)?
                }
            };
            if passes {
                passing.bits[number / 64] |= 1 << (number % 64);
                passing.is_empty = false;
            }
            Ok(())
        })?;
        Ok(passing)
    }

    /// True when none passes.
    pub(crate) fn is_empty(&self) -> bool {
        self.is_empty
    }

    /// True when the string of this number passes.
    pub(crate) fn holds(&self, number: i32) -> bool {
        let Ok(number) = usize::try_from(number) else { return false };
        self.bits.get(number / 64).is_some_and(|word| word >> (number % 64) & 1 == 1)
    }
}
