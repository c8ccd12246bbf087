//! Counts how often texts occur.
//!
//! Few texts are counted in one [`table`]. A table of a million texts is larger than the processor's caches, so each
//! look-up would wait for memory. Many texts are therefore partitioned by the first bits of their hashes into [`BINS`],
//! each with a table that fits. A text is first queued for its table ([`waiting`]), and once there are enough, they are
//! counted together. All workers of a query count in the same tables ([`Tables`]), so no text is counted twice and
//! nothing has to be merged.
//!
//! Always true:
//! - queued texts only use free memory, for each worker about as much as the tables do; when a table cannot grow, they
//!   are counted and their memory is released;
//! - settled texts are either in a tally's own table, or in the shared ones if those exist.

mod table;
mod waiting;

use crate::scan::HeldMemory;
use basics::Reservation;
use filter::{QueryGuard, Stop};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use table::{Hash, HashedKey, Table};
pub(super) use table::{StoredText, TextBuffer};
use waiting::PendingTexts;

/// Texts, each with its count.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    /// All texts, until it is full.
    table: Table,
    tables: Tables,
    /// None, or [`BINS`].
    waiting: Vec<PendingTexts>,
    /// There was no memory for queues.
    stays_whole: bool,
}

/// The tables that the tallies of all workers share.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tables(Arc<Common>);

#[derive(Debug, Default)]
struct Common {
    hash: Hash,
    /// Made when the first of the tallies has too many texts for a table of its own.
    bins: OnceLock<Bins>,
    /// How many workers have flushed their queues.
    settling: AtomicUsize,
}

#[derive(Debug)]
struct Bins {
    tables: Vec<Mutex<Table>>,
    _memory: Reservation,
}

/// A table that would grow beyond this is partitioned. It fits the L2 cache along with the other data being read.
const TABLE_BYTES_MAX: usize = if cfg!(test) { 16 * 1_024 } else { 1 << 20 };
const BINS: usize = 256;
/// What looking one text up costs.
const WORK_PER_TEXT: usize = 16;

impl Tables {
    fn bins(&self) -> &[Mutex<Table>] {
        self.0.bins.get().map_or(&[], |bins| &bins.tables)
    }

    /// Creates the tables, unless there is no memory for them.
    fn make(&self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let bytes = (BINS * size_of::<Mutex<Table>>()) as u64;
        held.take(bytes)?;
        let memory = held.split(bytes);
        // Another worker may be first; the memory reserved here is then released.
        self.0.bins.get_or_init(|| {
            let tables = std::iter::repeat_with(Mutex::default).take(BINS).collect();
            Bins { tables, _memory: memory }
        });
        Ok(())
    }
}

impl Tally {
    /// An empty tally that counts together with all others that have these tables.
    pub(crate) fn in_tables(tables: Tables) -> Tally {
        Tally { tables, ..Tally::default() }
    }

    /// Passes the texts and their counts to `show`, in no order. `show` returns the lowest count that still interests
    /// it, but may be given lower ones. No text may be queued, see [`Tally::settle`].
    pub(crate) fn show_all(&self, mut show: impl FnMut(StoredText<'_>, u64) -> Result<u64, Stop>) -> Result<(), Stop> {
        debug_assert!(self.waiting.iter().all(|waiting| waiting.len() == 0), "what waits is not counted");
        let mut least = 0;
        for (stored, count) in self.table.iter() {
            least = show(stored, count)?;
        }
        let bins = self.tables.bins().iter();
        let mut bins: Vec<(u64, &Mutex<Table>)> = bins.map(|bin| (bin.lock().most(), bin)).collect();
        bins.sort_unstable_by_key(|(most, _)| std::cmp::Reverse(*most));
        for (most, bin) in bins {
            // That holds for all following tables too.
            if most < least {
                break;
            }
            for (stored, count) in bin.lock().iter() {
                least = show(stored, count)?;
            }
        }
        Ok(())
    }

    /// Counts a text `count` times.
    #[inline(always)]
    pub(crate) fn add(
        &mut self,
        text: &str,
        count: u64,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        // Nearly all texts are short and fit into their queue. This path stays small, so that a loop around it writes
        // little: queued texts go to memory outside the L1 cache, and the processor can only have a few writes
        // outstanding.
        if count == 1
            && let Some((key, bin)) = self.tables.0.hash.for_short(text)
            && self.waiting.get_mut(bin).is_some_and(|waiting| waiting.note_key(key))
        {
            return Ok(());
        }
        self.add_otherwise(text, count, guard, held)
    }

    #[inline(never)]
    fn add_otherwise(
        &mut self,
        text: &str,
        count: u64,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let hashed = self.tables.0.hash.hash(text).ok_or(Stop::OUT_OF_MEMORY)?;
        // There is no queue when the table is not partitioned.
        match self.waiting.get_mut(hashed.bin()).map(|waiting| waiting.note(hashed, count)) {
            Some(true) => Ok(()),
            Some(false) => self.add_to_full(hashed, count, guard, held),
            None if self.table.bytes_with(hashed) <= TABLE_BYTES_MAX || self.stays_whole => {
                self.table.add(hashed, count, &self.tables.0.hash, held)
            }
            None => {
                self.part(held);
                self.add_otherwise(text, count, guard, held)
            }
        }
    }

    /// Counts the texts of a full queue, to make space for another.
    #[cold]
    fn add_to_full(
        &mut self,
        hashed: HashedKey<'_>,
        count: u64,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let number = hashed.bin();
        let hash = &self.tables.0.hash;
        let mut table = self.tables.bins()[number].lock();
        let put = self.waiting[number].count_and_put(hashed, count, &mut table, hash, held);
        drop(table);
        match put {
            // Release the memory of the queues.
            Err(Stop::OUT_OF_MEMORY) => {
                self.settle(guard, held)?;
                self.tables.bins()[number].lock().add(hashed, count, &self.tables.0.hash, held)
            }
            put => put,
        }
    }

    /// Counts all queued texts. A failure loses those for which there was no memory or no time.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let settled = self.settle_waiting(guard, held);
        // Nothing is left to be released where all went well.
        for waiting in &mut self.waiting {
            waiting.release(held);
        }
        settled.and(self.settle_table(guard, held))
    }

    fn settle_waiting(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        // Workers that end at the same time begin at different tables.
        let first = self.tables.0.settling.fetch_add(BINS / 4 + 1, Ordering::Relaxed);
        let mut settled = Ok(());
        // Settling frees memory for other tables, so a queue that failed in the first round may succeed in the second.
        for _ in 0..2 {
            settled = Ok(());
            for turn in 0..self.waiting.len() {
                let number = first.wrapping_add(turn) % BINS;
                let waiting = &mut self.waiting[number];
                guard.spend(waiting.len() * WORK_PER_TEXT)?;
                match waiting.count(&mut self.tables.bins()[number].lock(), &self.tables.0.hash, held) {
                    Ok(()) => waiting.release(held),
                    stopped => settled = stopped,
                }
            }
            if settled.is_ok() {
                break;
            }
        }
        settled
    }

    /// Moves the texts of its own table into the shared ones, if those exist.
    fn settle_table(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let bins = self.tables.bins();
        let hash = &self.tables.0.hash;
        if bins.is_empty() {
            return Ok(());
        }
        // A failure leaves nothing that would be shown twice.
        for (stored, count) in std::mem::take(&mut self.table).iter() {
            guard.spend(WORK_PER_TEXT + stored.len())?;
            let mut buffer = TextBuffer::default();
            let hashed = hash.hash(stored.text(&mut buffer)).ok_or(Stop::OUT_OF_MEMORY)?;
            bins[hashed.bin()].lock().add(hashed, count, hash, held)?;
        }
        Ok(())
    }

    /// Adds the texts of another tally that has the same tables and no queued texts.
    pub(crate) fn absorb(&mut self, other: Tally, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        assert!(Arc::ptr_eq(&self.tables.0, &other.tables.0), "tallies that are put together count in the same tables");
        debug_assert!(other.waiting.iter().all(|waiting| waiting.len() == 0), "what waits is not counted");
        for (stored, count) in other.table.iter() {
            guard.spend(WORK_PER_TEXT + stored.len())?;
            self.add(stored.text(&mut TextBuffer::default()), count, guard, held)?;
        }
        self.settle(guard, held)
    }

    /// Queues all further texts for the shared tables, unless there is no memory for that.
    fn part(&mut self, held: &mut HeldMemory<'_>) {
        let bytes = (BINS * size_of::<PendingTexts>()) as u64;
        let made = self.tables.make(held).and_then(|()| held.take(bytes));
        if made.is_ok() {
            self.waiting = std::iter::repeat_with(PendingTexts::default).take(BINS).collect();
        } else {
            self.stays_whole = true;
        }
    }

    /// Its memory, including the shared tables.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> u64 {
        let tables: usize = self.tables.bins().iter().map(|bin| size_of::<Mutex<Table>>() + bin.lock().bytes()).sum();
        let waiting: usize = self.waiting.iter().map(|waiting| size_of::<PendingTexts>() + waiting.bytes()).sum();
        (self.table.bytes() + tables + waiting) as u64
    }
}

const _: () = assert!(BINS == 1 << u8::BITS);

#[cfg(test)]
mod tests;
