//! Numbers shapes while a part is written.
//!
//! Always true: a number stands for one text, compared in full; a text that was refused may be refused again or
//! accepted later, and no result depends on it.

use crate::limits::{SHAPE_BYTES_MAX, ShapeLimits, TABLE_PROBES_MAX};
use crate::shape_forms::ShapeForms;
use crate::splitter::Split;
use crate::variable_form::VariableForm;
use xxhash_rust::xxh3::xxh3_64;

/// The distinct shapes of a part so far, numbered in order of appearance.
#[derive(Debug)]
pub struct ShapeTable {
    limits: ShapeLimits,
    /// All texts, concatenated.
    texts: String,
    /// Where each text ends, by number.
    ends: Vec<usize>,
    hashes: Vec<u64>,
    /// A hash table of numbers plus one. Its size is a power of two, and it is never more than half full.
    slots: Vec<u32>,
    /// What the variables of each shape have in common.
    forms: ShapeForms,
    /// It has refused a shape of another table.
    is_full: bool,
}

/// The shapes of a table in the order of their texts (by byte).
#[derive(Debug)]
pub struct SortedShapes<'a> {
    /// By final number.
    pub texts: Vec<&'a str>,
    /// The final number of each shape, by the number that the table gave.
    pub final_number: Vec<u32>,
    /// The forms of their variables, by final number.
    pub forms: ShapeForms,
}

const SLOTS_MIN: usize = 64;

impl ShapeTable {
    /// An empty table.
    pub fn new(limits: ShapeLimits) -> ShapeTable {
        ShapeTable {
            limits,
            texts: String::new(),
            ends: Vec::new(),
            hashes: Vec::new(),
            slots: vec![0; SLOTS_MIN],
            forms: ShapeForms::default(),
            is_full: false,
        }
    }

    /// The number of a shape, a new one when it was not seen. `None` when it is new and the table is full, or it is too
    /// long.
    pub fn number(&mut self, shape: &str) -> Option<u32> {
        self.number_hashed(shape, hash_shape(shape)?, None)
    }

    /// With `among`, a new shape gets a number only if that table has it.
    fn number_hashed(&mut self, shape: &str, hash: u64, among: Option<&ShapeTable>) -> Option<u32> {
        let slot = match self.find(shape, hash)? {
            Probe::Known(number) => return Some(number),
            Probe::Free(slot) => slot,
        };
        if among.is_some_and(|table| !matches!(table.find(shape, hash), Some(Probe::Known(_)))) {
            return None;
        }
        let number = u32::try_from(self.ends.len()).ok().filter(|number| *number < self.limits.count_max)?;
        if self.texts.len() + shape.len() > self.limits.text_bytes_max {
            return None;
        }
        self.texts.push_str(shape);
        self.ends.push(self.texts.len());
        self.hashes.push(hash);
        self.slots[slot] = number + 1;
        if self.ends.len() * 2 > self.slots.len() {
            self.grow();
        }
        Some(number)
    }

    /// Like [`ShapeTable::number`] for a text's shape; if it gets a number, its variables are added to the forms.
    pub fn take(&mut self, split: Split<'_>) -> Option<u32> {
        let number = self.number(split.shape)?;
        self.forms.widen_by(number, split);
        Some(number)
    }

    /// Like [`ShapeTable::take`], for the table of one row group that `whole` is going to [absorb](ShapeTable::absorb).
    ///
    /// Once `whole` is full, only its own shapes get a number.
    pub fn take_for(&mut self, whole: &ShapeTable, split: Split<'_>) -> Option<u32> {
        let number = self.number_hashed(split.shape, hash_shape(split.shape)?, whole.is_full.then_some(whole))?;
        self.forms.widen_by(number, split);
        Some(number)
    }

    /// Adds the shapes and forms of a row group's table, and returns their numbers here.
    ///
    /// `None` if one of them does not fit. This table is full from then on, and the row group has to be read again.
    pub fn absorb(&mut self, group: &ShapeTable) -> Option<Vec<u32>> {
        let mut numbers = Vec::with_capacity(group.count());
        for (own_number, hash) in (0..).zip(&group.hashes) {
            let shape = group.text(own_number).expect("each hash has a text");
            let number = match self.find(shape, *hash) {
                Some(Probe::Known(number)) => Some(number),
                Some(Probe::Free(_)) if !self.is_full => self.number_hashed(shape, *hash, None),
                Some(Probe::Free(_)) | None => None,
            };
            self.is_full |= number.is_none();
            numbers.push(number?);
        }
        for (own_number, number) in (0..).zip(&numbers) {
            self.forms.join(*number, group.forms.get(own_number));
        }
        Some(numbers)
    }

    /// An empty table with the same limits.
    pub fn new_like(&self) -> ShapeTable {
        ShapeTable::new(self.limits)
    }

    /// Adds the forms that a shape has in another part; `None` when they are not known.
    pub fn join_forms(&mut self, number: u32, forms: Option<&[VariableForm]>) {
        self.forms.join(number, forms);
    }

    /// What the variables of each shape have in common, by the numbers that the table gave.
    pub fn forms(&self) -> &ShapeForms {
        &self.forms
    }

    /// How many shapes there are.
    pub fn count(&self) -> usize {
        self.ends.len()
    }

    /// The text of a number that the table gave.
    pub fn text(&self, number: u32) -> Option<&str> {
        let index = usize::try_from(number).ok()?;
        let end = *self.ends.get(index)?;
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        Some(&self.texts[start..end])
    }

    /// Memory that the table holds.
    pub fn memory_bytes(&self) -> usize {
        self.texts.capacity()
            + self.ends.capacity() * 8
            + self.hashes.capacity() * 8
            + self.slots.capacity() * 4
            + self.forms.memory_bytes()
    }

    /// Sorts the shapes by their texts, as they are stored. Their forms take megabytes, so they are moved out of the table.
    pub fn sorted(&mut self) -> SortedShapes<'_> {
        let mut shapes: Vec<(&str, usize)> = Vec::with_capacity(self.ends.len());
        let mut start = 0;
        for (index, end) in self.ends.iter().enumerate() {
            shapes.push((&self.texts[start..*end], index));
            start = *end;
        }
        shapes.sort_unstable();
        let mut final_number = vec![0; shapes.len()];
        for ((_, index), number) in shapes.iter().zip(0..) {
            final_number[*index] = number;
        }
        let forms = std::mem::take(&mut self.forms).renumbered(&final_number);
        SortedShapes { texts: shapes.into_iter().map(|(text, _)| text).collect(), final_number, forms }
    }

    fn find(&self, shape: &str, hash: u64) -> Option<Probe> {
        let mut slot = self.first_slot(hash);
        for _ in 0..TABLE_PROBES_MAX {
            let Some(number) = self.slots[slot].checked_sub(1) else { return Some(Probe::Free(slot)) };
            if self.hash(number) == hash && self.text(number) == Some(shape) {
                return Some(Probe::Known(number));
            }
            slot = (slot + 1) & (self.slots.len() - 1);
        }
        None
    }

    fn hash(&self, number: u32) -> u64 {
        usize::try_from(number).ok().and_then(|index| self.hashes.get(index)).copied().unwrap_or_default()
    }

    fn first_slot(&self, hash: u64) -> usize {
        let mask = self.slots.len() - 1;
        // The low 32 bits are enough for the largest table.
        let [a, b, c, d, ..] = hash.to_le_bytes();
        usize::try_from(u32::from_le_bytes([a, b, c, d])).unwrap_or(0) & mask
    }

    /// Doubles the slots. No shape ends up further from its home slot than before, so each is found within the same
    /// number of probes: each run of slots is divided between two, and reinserted in the same order.
    fn grow(&mut self) {
        self.slots = vec![0; self.slots.len() * 2];
        for number in 0..self.ends.len() {
            let mut slot = self.first_slot(self.hashes[number]);
            while self.slots[slot] != 0 {
                slot = (slot + 1) & (self.slots.len() - 1);
            }
            self.slots[slot] = u32::try_from(number + 1).expect("as many as were numbered");
        }
    }
}

/// `None` for a shape that is too long.
fn hash_shape(shape: &str) -> Option<u64> {
    (shape.len() <= SHAPE_BYTES_MAX).then(|| xxh3_64(shape.as_bytes()))
}

enum Probe {
    Known(u32),
    Free(usize),
}

#[cfg(test)]
mod tests;
