//! The memory that a running query holds.

use super::sources::Sources;
use crate::limits::HELD_STEP_BYTES;
use basics::Reservation;
use filter::{QueryGuard, Stop};

/// Held memory, reserved in steps from the memory of queries. Open row groups use the same memory, and are closed when
/// it is short.
#[derive(Debug)]
pub struct HeldMemory<'s> {
    reservation: Reservation,
    used: u64,
    sources: &'s Sources,
    /// The source that is being read.
    reading: usize,
}

impl<'s> HeldMemory<'s> {
    pub(crate) fn new(sources: &'s Sources, guard: &QueryGuard) -> Result<HeldMemory<'s>, Stop> {
        Ok(HeldMemory { reservation: guard.reserve(0)?, used: 0, sources, reading: 0 })
    }

    /// Continues with a settled reservation.
    pub(crate) fn from_sources(sources: &'s Sources, memory: Reservation) -> HeldMemory<'s> {
        HeldMemory { used: memory.bytes(), reservation: memory, sources, reading: 0 }
    }

    /// Names the source that is read now.
    pub(crate) fn read_from(&mut self, source: usize) {
        self.reading = source;
    }

    /// Counts what is about to be allocated.
    #[inline]
    pub fn take(&mut self, bytes: u64) -> Result<(), Stop> {
        let used = self.used.saturating_add(bytes);
        if !self.grow_to(used) {
            self.sources.close_all_but(self.reading);
            if !self.reservation.try_grow_to(used) {
                return Err(Stop::OUT_OF_MEMORY);
            }
        }
        self.used = used;
        Ok(())
    }

    /// Like `Vec::reserve`, and counts the added capacity.
    #[inline]
    pub(crate) fn reserve<T>(&mut self, list: &mut Vec<T>, additional: usize) -> Result<(), Stop> {
        if additional <= list.capacity() - list.len() { Ok(()) } else { self.enlarge(list, additional) }
    }

    #[cold]
    fn enlarge<T>(&mut self, list: &mut Vec<T>, additional: usize) -> Result<(), Stop> {
        let old = list.capacity();
        let new = (list.len() + additional).max(list.capacity() * 2).max(4);
        // While it grows, the old list is there beside the new one.
        self.take((new * size_of::<T>()) as u64)?;
        list.reserve_exact(new - list.len());
        self.give_back((old * size_of::<T>()) as u64);
        Ok(())
    }

    /// Like `take`, for memory that only makes things faster: nothing is closed for it, and false means that none is
    /// free.
    pub(crate) fn take_if_free(&mut self, bytes: u64) -> bool {
        let used = self.used.saturating_add(bytes);
        let is_free = self.grow_to(used);
        if is_free {
            self.used = used;
        }
        is_free
    }

    fn grow_to(&mut self, used: u64) -> bool {
        used <= self.reservation.bytes()
            || self.reservation.grow_if_free_to(used.saturating_add(HELD_STEP_BYTES))
            || self.reservation.grow_if_free_to(used)
    }

    /// Counts memory that was freed.
    pub(crate) fn give_back(&mut self, bytes: u64) {
        self.used = self.used.saturating_sub(bytes);
        if self.reservation.bytes() > self.used.saturating_add(HELD_STEP_BYTES * 2) {
            self.reservation.shrink_to(self.used + HELD_STEP_BYTES);
        }
    }

    /// Splits off a reservation for something that may outlive this, and that others may hold.
    pub(crate) fn split(&mut self, bytes: u64) -> Reservation {
        debug_assert!(bytes <= self.used, "it was taken before");
        self.used -= bytes;
        self.reservation.split_off(bytes)
    }

    /// Takes over memory that was reserved elsewhere, such as by another worker.
    pub(crate) fn absorb(&mut self, memory: Reservation) {
        self.used += memory.bytes();
        self.reservation.absorb(memory);
    }

    /// What stays reserved as long as the result is held.
    pub(crate) fn settle(mut self) -> Reservation {
        self.reservation.shrink_to(self.used);
        self.reservation
    }
}
