//! Elements in the order they were put, and the changes that [`journal`](crate::journal) records for them.
//!
//! A change names a place by its distance from the nearer end, and a removed element by its checksum too. So after the
//! log has lost a change, later ones still remove the elements that clients received, and not their neighbours.
//!
//! A long list is copied into the log as blanks, which later pieces fill in. Changes meanwhile apply to blanks as well.

use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::encoding::{put_bytes, put_count, take_array, take_byte, take_bytes, take_count};
use crate::recorder::{RecordedCollection, Recorder};
use crate::weight::allocated;
use std::collections::VecDeque;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

const INSERT: u8 = 1;
const REMOVE: u8 = 2;
const SET: u8 = 3;
const KEEP: u8 = 4;
const INSERT_MANY: u8 = 5;
const REMOVE_MANY: u8 = 6;
/// Added to the kind of a change whose distance counts from the right end.
const FROM_RIGHT: u8 = 0x80;
/// Stands for an element that the log has yet to supply.
pub(crate) const BLANK: &[u8] = b"\0\xffblank\xff\0";
/// Up to this many elements are removed one by one. Beyond, one pass over the list is faster.
pub(crate) const SINGLY_REMOVED_MAX: usize = 8;

/// An end of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Left,
    Right,
}

#[derive(Debug, Default)]
pub(crate) struct List {
    elements: VecDeque<Box<[u8]>>,
    payload_bytes: usize,
    recorder: Recorder,
    /// The places that a copy into the log has yet to reach.
    uncopied: Range<usize>,
}

impl List {
    /// A list whose elements are still to come.
    pub(crate) fn for_blanks(count: usize) -> List {
        let elements = std::iter::repeat_n(Box::from(BLANK), count).collect();
        List { elements, payload_bytes: count * allocated(BLANK.len()), ..List::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.elements.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.payload_bytes + self.elements.capacity() * size_of::<Box<[u8]>>()
    }

    pub(crate) fn elements(&self) -> &VecDeque<Box<[u8]>> {
        &self.elements
    }

    /// Shows its allocations to the defragmenter, and returns whether all were shown.
    pub(crate) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        defragmenter.walk(remaining, self.elements.len(), |defragmenter, index| {
            defragmenter.visit(&mut self.elements[index]);
            if index == 0 {
                defragmenter.visit(&mut self.elements);
            }
            true
        })
    }

    pub(crate) fn push(&mut self, end: End, element: &[u8]) {
        self.insert(if end == End::Left { 0 } else { self.len() }, element);
    }

    pub(crate) fn pop(&mut self, end: End) -> Option<Box<[u8]>> {
        self.remove_at(if end == End::Left { 0 } else { self.len().checked_sub(1)? })
    }

    pub(crate) fn insert(&mut self, index: usize, element: &[u8]) {
        let others = self.len();
        self.recorder.redo(|out| write_element(out, INSERT, index, others, element));
        self.recorder.undo(|out| write_removal(out, index, others, element));
        self.payload_bytes += allocated(element.len());
        match index {
            0 => self.elements.push_front(element.into()),
            _ if index == others => self.elements.push_back(element.into()),
            _ => self.elements.insert(index, element.into()),
        }
        self.shift_uncopied(|bound| bound + usize::from(index < bound));
    }

    fn remove_at(&mut self, index: usize) -> Option<Box<[u8]>> {
        let element = match index {
            0 => self.elements.pop_front(),
            _ if index + 1 == self.len() => self.elements.pop_back(),
            _ => self.elements.remove(index),
        }?;
        let others = self.len();
        self.recorder.redo(|out| write_removal(out, index, others, &element));
        self.recorder.undo(|out| write_element(out, INSERT, index, others, &element));
        self.payload_bytes -= allocated(element.len());
        self.shift_uncopied(|bound| bound - usize::from(index < bound));
        self.shrink();
        Some(element)
    }

    pub(crate) fn set(&mut self, index: usize, element: &[u8]) {
        let others = self.len().saturating_sub(1);
        let Some(slot) = self.elements.get_mut(index) else { return };
        self.recorder.redo(|out| write_element(out, SET, index, others, element));
        self.recorder.undo(|out| write_element(out, SET, index, others, slot));
        self.payload_bytes = self.payload_bytes - allocated(slot.len()) + allocated(element.len());
        *slot = element.into();
    }

    /// Keeps the elements from `begin` to before `end`.
    pub(crate) fn keep(&mut self, begin: usize, end: usize) {
        let length = self.len();
        let elements = &self.elements;
        let end = end.min(length);
        let begin = begin.min(end);
        if end - begin == length {
            return;
        }
        self.recorder.redo(|out| {
            out.push(KEEP);
            put_count(out, begin);
            put_count(out, length - end);
        });
        self.recorder.undo(|out| {
            for element in elements.range(..begin).rev() {
                write_element(out, INSERT, 0, 0, element);
            }
            for element in elements.range(end..) {
                write_element(out, INSERT | FROM_RIGHT, 0, 0, element);
            }
        });
        self.payload_bytes -= self.elements.drain(end..).map(|element| allocated(element.len())).sum::<usize>();
        self.payload_bytes -= self.elements.drain(..begin).map(|element| allocated(element.len())).sum::<usize>();
        self.shift_uncopied(|bound| bound.clamp(begin, end) - begin);
        self.shrink();
    }

    /// Removes elements that equal `wanted`, at most `limit` of them from one end, and returns how many.
    pub(crate) fn remove(&mut self, wanted: &[u8], from: End, limit: usize) -> usize {
        let all = self.elements.iter().enumerate();
        let equal = all.filter(|(_, element)| ***element == *wanted).map(|(index, _)| index);
        let mut positions: Vec<usize> =
            if from == End::Left { equal.take(limit).collect() } else { equal.rev().take(limit).collect() };
        positions.sort_unstable();
        if positions.len() <= SINGLY_REMOVED_MAX {
            for index in positions.iter().rev() {
                drop(self.remove_at(*index));
            }
        } else {
            self.remove_many(wanted, &positions);
        }
        positions.len()
    }

    /// Removes an element from these places, which ascend.
    fn remove_many(&mut self, element: &[u8], positions: &[usize]) {
        self.recorder.redo(|out| write_many(out, REMOVE_MANY, element, positions));
        self.recorder.undo(|out| write_many(out, INSERT_MANY, element, positions));
        let mut index = 0;
        let mut next = positions.iter().peekable();
        self.elements.retain(|candidate| {
            let is_removed = next.next_if_eq(&&index).is_some() && (**candidate == *element || **candidate == *BLANK);
            self.payload_bytes -= if is_removed { allocated(candidate.len()) } else { 0 };
            index += 1;
            !is_removed
        });
        self.shift_uncopied(|bound| bound - positions.partition_point(|index| *index < bound));
        self.shrink();
    }

    /// Undoes [`List::remove_many`].
    fn insert_many(&mut self, element: &[u8], positions: &[usize]) {
        let mut others = std::mem::take(&mut self.elements).into_iter();
        for index in positions {
            self.elements.extend(others.by_ref().take(index.saturating_sub(self.elements.len())));
            self.elements.push_back(element.into());
        }
        self.elements.extend(others);
        self.payload_bytes += allocated(element.len()) * positions.len();
    }

    /// The element with this checksum at `index`, or else the nearest one.
    fn find(&self, index: usize, wanted: [u8; 4]) -> Option<usize> {
        if self.elements.get(index).is_some_and(|element| **element == *BLANK) {
            return Some(index);
        }
        let mut near = (0..=self.len()).flat_map(|distance| [index.wrapping_sub(distance), index + distance]);
        near.find(|index| self.elements.get(*index).is_some_and(|element| checksum(element) == wanted))
    }

    fn shift_uncopied(&mut self, shift: impl Fn(usize) -> usize) {
        self.uncopied = shift(self.uncopied.start)..shift(self.uncopied.end);
    }

    fn shrink(&mut self) {
        if self.elements.len() * 4 < self.elements.capacity() {
            self.elements.shrink_to(self.elements.len() * 2);
        }
    }
}

impl RecordedCollection for List {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.recorder
    }

    fn apply(&mut self, changes: &mut &[u8]) -> Option<()> {
        let kind = take_byte(changes)?;
        let number = take_count(changes)?;
        let index = |others: usize| if kind < FROM_RIGHT { number.min(others) } else { others.saturating_sub(number) };
        let last = self.len().saturating_sub(1);
        match kind & !FROM_RIGHT {
            INSERT => self.insert(index(self.len()), take_bytes(changes)?),
            SET => self.set(index(last), take_bytes(changes)?),
            REMOVE => drop(self.find(index(last), take_array(changes)?).and_then(|index| self.remove_at(index))),
            KEEP => self.keep(number, self.len().saturating_sub(take_count(changes)?)),
            many @ (INSERT_MANY | REMOVE_MANY) => {
                let positions: Vec<usize> = (0..number).map(|_| take_count(changes)).collect::<Option<_>>()?;
                let element = take_bytes(changes)?;
                if !positions.is_sorted_by(|first, next| first < next) {
                    return None;
                }
                if many == INSERT_MANY {
                    self.insert_many(element, &positions)
                } else {
                    self.remove_many(element, &positions)
                }
            }
            _ => return None,
        }
        Some(())
    }

    fn begin_copy(&mut self) -> List {
        self.uncopied = 0..self.len();
        List::default()
    }

    fn copy_piece(&mut self, _: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        let end = out.len().saturating_add(bytes_max);
        loop {
            let index = self.uncopied.next()?;
            write_element(out, SET, index, self.len().saturating_sub(1), self.elements.get(index)?);
            if out.len() >= end {
                return Some(0);
            }
        }
    }
}

fn checksum(element: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = xxh3_64(element).to_le_bytes();
    [a, b, c, d]
}

/// Writes the kind of a change, and the place of its element among the `others`.
fn write_position(out: &mut Vec<u8>, kind: u8, index: usize, others: usize) {
    let (kind, distance) = if index * 2 <= others { (kind, index) } else { (kind | FROM_RIGHT, others - index) };
    out.push(kind);
    put_count(out, distance);
}

fn write_element(out: &mut Vec<u8>, kind: u8, index: usize, others: usize, element: &[u8]) {
    write_position(out, kind, index, others);
    put_bytes(out, element);
}

fn write_removal(out: &mut Vec<u8>, index: usize, others: usize, element: &[u8]) {
    write_position(out, REMOVE, index, others);
    out.extend_from_slice(&checksum(element));
}

fn write_many(out: &mut Vec<u8>, kind: u8, element: &[u8], positions: &[usize]) {
    out.push(kind);
    put_count(out, positions.len());
    for index in positions {
        put_count(out, *index);
    }
    put_bytes(out, element);
}
