//! The newest records found so far, up to a limit.

use crate::limits::FOUND_PER_RESERVATION;
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches};
use basics::Reservation;
use filter::{QueryGuard, Stop};
use model::RecordPosition;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The newest records found so far, with the oldest of them on top.
#[derive(Debug)]
pub struct Newest {
    limit: usize,
    found: BinaryHeap<Reverse<FoundRecord>>,
    memory: Option<Reservation>,
    has_left_out: bool,
}

impl Newest {
    /// Keeps at most `limit` records.
    pub fn new(limit: usize) -> Newest {
        Newest { limit, found: BinaryHeap::new(), memory: None, has_left_out: false }
    }

    /// True when a record that matches was not kept.
    pub(crate) fn has_left_out(&self) -> bool {
        self.has_left_out
    }

    /// Keeps the record if it is among the newest. Returns whether older ones can still qualify.
    pub(crate) fn offer(&mut self, found: FoundRecord, guard: &QueryGuard) -> Result<bool, Stop> {
        if let Some(floor) = self.floor() {
            self.has_left_out = true;
            if found.position <= floor {
                return Ok(false);
            }
            if let Some(mut oldest) = self.found.peek_mut() {
                *oldest = Reverse(found);
            }
            return Ok(true);
        }
        if self.found.len() == self.found.capacity() {
            self.grow(guard)?;
        }
        self.found.push(Reverse(found));
        Ok(true)
    }

    /// Grows the capacity, by a factor of two at most.
    fn grow(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        let held = self.found.capacity();
        let more = held.max(FOUND_PER_RESERVATION).min(self.limit.max(1));
        let bytes = (held.saturating_add(more)).saturating_mul(size_of::<FoundRecord>()) as u64;
        let memory = match self.memory.take() {
            Some(memory) => self.memory.insert(memory),
            None => self.memory.insert(guard.reserve(0)?),
        };
        if !memory.try_grow_to(bytes) {
            return Err(Stop::OUT_OF_MEMORY);
        }
        self.found.reserve_exact(more);
        Ok(())
    }

    /// What was found, newest first. What is not newer than `frontier` is left out.
    pub(crate) fn into_sorted(self, frontier: Option<RecordPosition>) -> (Vec<FoundRecord>, Option<Reservation>) {
        let mut found: Vec<FoundRecord> = self.found.into_iter().map(|Reverse(found)| found).collect();
        found.retain(|found| frontier.is_none_or(|frontier| found.position > frontier));
        found.sort_unstable_by_key(|found| Reverse(found.position));
        (found, self.memory)
    }
}

impl Accumulator for Newest {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let positions = matches.positions()?;
        for row in matches.rows_backwards() {
            let may_follow = self.offer(positions.found(row), guard)?;
            if !may_follow && matches.columns().is_sorted() {
                break;
            }
        }
        Ok(())
    }

    /// What a record must be newer than to be kept; `None` while there is room.
    fn floor(&self) -> Option<RecordPosition> {
        let oldest = self.found.peek().map(|Reverse(oldest)| oldest.position);
        if self.found.len() >= self.limit { oldest } else { None }
    }
}
