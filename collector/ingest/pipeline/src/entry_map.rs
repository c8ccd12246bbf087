//! Records which signal each entry of the write-ahead log belongs to, so that a consumer finds and counts its own entries
//! without reading the log.
//!
//! Positions are kept as bits, 64 to a block. A full log of the default size needs about a megabyte for typical requests.
//!
//! Start at [`EntryMap::add`].

use model::Telemetry;
use std::collections::VecDeque;

const BLOCK_POSITIONS: u64 = 64;

/// The entries of one signal among 64 consecutive positions.
#[derive(Debug, Clone, Copy)]
struct Block {
    /// A multiple of [`BLOCK_POSITIONS`].
    first: u64,
    /// Bit `n` is set when the entry at `first + n` belongs to the signal.
    bits: u64,
    /// Disk space of those entries.
    bytes: u64,
    /// Entries of the signal before this block, forgotten ones included.
    entries_before: u64,
    /// Their disk space.
    bytes_before: u64,
}

impl Block {
    fn bits_from(&self, position: u64) -> u64 {
        let skipped = u32::try_from(position.saturating_sub(self.first)).unwrap_or(u32::MAX);
        self.bits & u64::MAX.checked_shl(skipped).unwrap_or(0)
    }
}

/// The positions of one signal's entries.
#[derive(Debug, Default)]
pub(crate) struct EntryMap {
    blocks: VecDeque<Block>,
    entries: u64,
    bytes: u64,
}

/// The place of a signal in an array with one value for each signal.
pub(crate) fn signal_index(signal: Telemetry) -> usize {
    match signal {
        Telemetry::Logs => 0,
        Telemetry::Spans => 1,
        Telemetry::Metrics => 2,
    }
}

impl EntryMap {
    /// Adds an entry. Positions must be added in ascending order.
    pub(crate) fn add(&mut self, position: u64, bytes: u64) {
        let first = position - position % BLOCK_POSITIONS;
        if self.blocks.back().is_none_or(|last| last.first != first) {
            let entries_before = self.entries;
            let bytes_before = self.bytes;
            self.blocks.push_back(Block { first, bits: 0, bytes: 0, entries_before, bytes_before });
        }
        let block = self.blocks.back_mut().expect("a block was just added");
        block.bits |= 1 << (position - first);
        block.bytes += bytes;
        self.entries += 1;
        self.bytes += bytes;
    }

    /// Frees the blocks that lie wholly before `position`. Counts stay valid for `position` and later.
    pub(crate) fn forget_before(&mut self, position: u64) {
        while self.blocks.front().is_some_and(|block| block.first + BLOCK_POSITIONS <= position) {
            self.blocks.pop_front();
        }
    }

    /// The first entry at or after `position`.
    pub(crate) fn first_from(&self, position: u64) -> Option<u64> {
        self.block_from(position).map(|block| block.first + u64::from(block.bits_from(position).trailing_zeros()))
    }

    /// All entries that were ever added.
    pub(crate) fn entries(&self) -> u64 {
        self.entries
    }

    /// The number of entries before `position`, forgotten ones included.
    pub(crate) fn entries_before(&self, position: u64) -> u64 {
        self.block_from(position).map_or(self.entries, |block| {
            block.entries_before + u64::from((block.bits & !block.bits_from(position)).count_ones())
        })
    }

    /// The disk space of the entries at or after `position`. Within the first block, entries count as equally long.
    pub(crate) fn bytes_from(&self, position: u64) -> u64 {
        self.block_from(position).map_or(0, |block| {
            let later = block.bits_from(position).count_ones();
            let all = block.bits.count_ones();
            self.bytes - block.bytes_before - block.bytes + block.bytes * u64::from(later) / u64::from(all)
        })
    }

    /// The block of the first entry at or after `position`.
    fn block_from(&self, position: u64) -> Option<&Block> {
        self.blocks.get(self.blocks.partition_point(|block| block.bits_from(position) == 0))
    }
}

#[cfg(test)]
mod tests;
