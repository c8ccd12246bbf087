//! Counts what a query reads and holds, and ends it at its limits.

use crate::PromqlError;
use basics::ignore_error;
use model::QueryWatch;
use std::iter::Sum;
use std::ops::Add;
use std::sync::atomic::{AtomicIsize, AtomicU64, Ordering};

/// The size of one value of a series.
const BYTES_PER_SAMPLE: isize = 8;

/// The memory and the work that a [`Tally`] reports at once, in samples.
const TALLY_BATCH: usize = 2_048;

pub(crate) struct Meter<'a> {
    watch: &'a dyn QueryWatch,
    held: AtomicIsize,
    held_max: usize,
    read: AtomicU64,
}

/// An amount of memory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Size {
    pub(crate) samples: usize,
    /// Other memory: labels and table entries.
    pub(crate) bytes: usize,
}

impl Size {
    pub(crate) fn from_bytes(bytes: usize) -> Size {
        Size { samples: 0, bytes }
    }

    fn in_bytes(self) -> isize {
        signed(self.samples).saturating_mul(BYTES_PER_SAMPLE).saturating_add(signed(self.bytes))
    }
}

impl Add for Size {
    type Output = Size;

    fn add(self, other: Size) -> Size {
        Size { samples: self.samples + other.samples, bytes: self.bytes + other.bytes }
    }
}

impl Sum for Size {
    fn sum<I: Iterator<Item = Size>>(sizes: I) -> Size {
        sizes.fold(Size::default(), Add::add)
    }
}

/// Memory that is needed for a while.
#[must_use = "it is given back when this is gone"]
pub(crate) struct BorrowedMemory<'m> {
    meter: &'m Meter<'m>,
    size: Size,
}

impl BorrowedMemory<'_> {
    /// Takes more.
    pub(crate) fn grow(&mut self, size: Size) -> Result<(), PromqlError> {
        self.meter.hold_size(size)?;
        self.size = self.size + size;
        Ok(())
    }
}

impl Drop for BorrowedMemory<'_> {
    fn drop(&mut self) {
        ignore_error(self.meter.release_size(self.size), "less memory is never refused");
    }
}

/// Memory and work that change often and in small amounts, as they do with histograms. It reports to the meter in
/// batches, memory in advance, and releases the memory when it is dropped.
pub(crate) struct Tally<'m> {
    held: BorrowedMemory<'m>,
    used_bytes: usize,
    unreported_work: usize,
}

impl Tally<'_> {
    /// Notes that something has changed its size in bytes.
    pub(crate) fn resize(&mut self, before: usize, after: usize) -> Result<(), PromqlError> {
        debug_assert!(self.used_bytes >= before, "{before} bytes are given back of {}", self.used_bytes);
        self.used_bytes = (self.used_bytes + after).saturating_sub(before);
        let used = self.used_bytes.div_ceil(size_of::<f64>());
        let held = self.held.size.samples;
        if used > held {
            self.held.grow(Size { samples: used + TALLY_BATCH - held, bytes: 0 })?;
        } else if held > used + 2 * TALLY_BATCH {
            self.held.size.samples = used + TALLY_BATCH;
            self.held.meter.release(held - self.held.size.samples)?;
        }
        Ok(())
    }

    pub(crate) fn worked(&mut self, samples: usize) -> Result<(), PromqlError> {
        self.unreported_work += samples;
        if self.unreported_work < TALLY_BATCH {
            return Ok(());
        }
        self.held.meter.worked(std::mem::take(&mut self.unreported_work))
    }
}

impl<'a> Meter<'a> {
    pub(crate) fn new(watch: &'a dyn QueryWatch, held_max: usize) -> Meter<'a> {
        Meter { watch, held: AtomicIsize::new(0), held_max, read: AtomicU64::new(0) }
    }

    /// Charges more values, before they are allocated wherever their number is known. A refused amount is not charged.
    pub(crate) fn hold(&self, samples: usize) -> Result<(), PromqlError> {
        self.hold_size(Size { samples, bytes: 0 })
    }

    /// Like `hold`, for values with labels.
    pub(crate) fn hold_size(&self, size: Size) -> Result<(), PromqlError> {
        // Most series have no histograms to charge, and the watch takes a lock.
        if size == Size::default() {
            return Ok(());
        }
        let samples = signed(size.samples);
        let held = self.held.fetch_add(samples, Ordering::Relaxed).saturating_add(samples);
        if held > signed(self.held_max) {
            self.held.fetch_sub(samples, Ordering::Relaxed);
            return Err(PromqlError::Stopped(format!(
                "the query would load more than {} samples at once: use fewer series, a shorter time range or a \
                 longer step",
                self.held_max
            )));
        }
        let bytes = size.in_bytes();
        self.watch.holds(bytes).map_err(|error| {
            self.held.fetch_sub(samples, Ordering::Relaxed);
            ignore_error(self.watch.holds(-bytes), "less memory is never refused");
            PromqlError::from(error)
        })
    }

    /// Charges memory until the result is dropped.
    pub(crate) fn borrow(&self, size: Size) -> Result<BorrowedMemory<'_>, PromqlError> {
        self.hold_size(size)?;
        Ok(BorrowedMemory { meter: self, size })
    }

    pub(crate) fn tally(&self) -> Tally<'_> {
        Tally { held: BorrowedMemory { meter: self, size: Size::default() }, used_bytes: 0, unreported_work: 0 }
    }

    /// Releases values.
    pub(crate) fn release(&self, samples: usize) -> Result<(), PromqlError> {
        self.release_size(Size { samples, bytes: 0 })
    }

    /// Like `release`, for values with labels.
    pub(crate) fn release_size(&self, size: Size) -> Result<(), PromqlError> {
        if size == Size::default() {
            return Ok(());
        }
        let samples = signed(size.samples);
        let before = self.held.fetch_sub(samples, Ordering::Relaxed);
        debug_assert!(before >= samples, "{samples} samples are given back of {before}");
        Ok(self.watch.holds(-size.in_bytes())?)
    }

    /// Counts samples read from the source.
    pub(crate) fn read(&self, samples: usize) {
        self.read.fetch_add(u64::try_from(samples).expect("a length fits 64 bits"), Ordering::Relaxed);
    }

    pub(crate) fn worked(&self, samples: usize) -> Result<(), PromqlError> {
        Ok(self.watch.worked(samples)?)
    }

    pub(crate) fn samples_read(&self) -> u64 {
        self.read.load(Ordering::Relaxed)
    }
}

pub(crate) fn signed(samples: usize) -> isize {
    isize::try_from(samples).unwrap_or(isize::MAX)
}
