//! Charges the memory of a scrape to the budget before it is allocated.

use basics::Reservation;

/// The budget has no room for a part of the page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NoMemory;

impl From<NoMemory> for String {
    fn from(_: NoMemory) -> String {
        "the series of the page do not fit into the memory budget".to_owned()
    }
}

/// A reservation that follows what its owner holds.
#[derive(Debug)]
pub(crate) struct Charge {
    reservation: Reservation,
    /// The part of it for the temporary values of one line.
    scratch_bytes: usize,
    peak_bytes: u64,
}

impl Charge {
    pub(crate) fn new(reservation: Reservation) -> Charge {
        Charge { peak_bytes: reservation.bytes(), reservation, scratch_bytes: 0 }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.reservation.bytes()
    }

    /// The most that was charged at once.
    #[cfg(any(test, feature = "fuzz"))]
    pub(crate) fn peak_bytes(&self) -> u64 {
        self.peak_bytes
    }

    pub(crate) fn add(&mut self, bytes: usize) -> Result<(), NoMemory> {
        if !self.reservation.try_grow_to(self.bytes().saturating_add(bytes as u64)) {
            return Err(NoMemory);
        }
        self.peak_bytes = self.peak_bytes.max(self.bytes());
        Ok(())
    }

    pub(crate) fn release(&mut self, bytes: usize) {
        self.reservation.shrink_to(self.bytes().saturating_sub(bytes as u64));
    }

    /// Gives back all beyond `bytes`, including the scratch memory.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        self.reservation.shrink_to(bytes as u64);
        self.scratch_bytes = 0;
    }

    /// Covers temporary values of this size. The next line uses the same memory.
    pub(crate) fn need_scratch(&mut self, bytes: usize) -> Result<(), NoMemory> {
        if bytes > self.scratch_bytes {
            self.add(bytes - self.scratch_bytes)?;
            self.scratch_bytes = bytes;
        }
        Ok(())
    }

    /// Makes room for `more` items in a list whose capacity is charged here. The old and the new buffer exist together.
    #[inline]
    pub(crate) fn reserve<T>(&mut self, list: &mut Vec<T>, more: usize) -> Result<(), NoMemory> {
        let old = list.capacity();
        if old - list.len() >= more {
            return Ok(());
        }
        let new = (list.len() + more).max(old + old / 2);
        self.add(new * size_of::<T>())?;
        list.reserve_exact(new - list.len());
        self.release(old * size_of::<T>());
        Ok(())
    }
}
