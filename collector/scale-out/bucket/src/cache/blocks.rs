//! The cached blocks, in the order of their last use.

use lru::LruCache;
use std::collections::BTreeMap;

/// A file takes a whole number of these on the disk.
const PAGE_BYTES: u64 = 4096;

/// A block of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct BlockId {
    /// A hash of the object's URL and length.
    pub(super) object: u128,
    pub(super) number: u64,
}

/// The file of a block.
#[derive(Debug, Clone, Copy)]
pub(super) struct OnDisk {
    pub(super) crc: u32,
    /// False for a file of an earlier run, which a crash may have torn.
    pub(super) is_verified: bool,
}

/// Blocks with their total size.
pub(super) struct Blocks<T> {
    entries: BTreeMap<BlockId, Entry<T>>,
    by_use: LruCache<BlockId, ()>,
    bytes: u64,
}

struct Entry<T> {
    value: T,
    bytes: u64,
}

impl BlockId {
    pub(super) fn file_name(self, crc: u32) -> String {
        format!("{:032x}-{}-{crc:08x}", self.object, self.number)
    }

    /// The block and the checksum in the name of a file.
    pub(super) fn parse(name: &str) -> Option<(BlockId, u32)> {
        let mut pieces = name.split('-');
        let id =
            BlockId { object: u128::from_str_radix(pieces.next()?, 16).ok()?, number: pieces.next()?.parse().ok()? };
        let crc = u32::from_str_radix(pieces.next()?, 16).ok()?;
        (id.file_name(crc) == name).then_some((id, crc))
    }
}

impl<T> Default for Blocks<T> {
    fn default() -> Blocks<T> {
        Blocks { entries: BTreeMap::new(), by_use: LruCache::unbounded(), bytes: 0 }
    }
}

impl<T: Clone> Blocks<T> {
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn contains(&self, id: BlockId) -> bool {
        self.entries.contains_key(&id)
    }

    /// Returns a block, and makes it the last to be evicted.
    pub(super) fn get(&mut self, id: BlockId) -> Option<T> {
        let entry = self.entries.get(&id)?;
        self.by_use.promote(&id);
        Some(entry.value.clone())
    }

    /// Adds a block, and returns the one that it replaces.
    pub(super) fn insert(&mut self, id: BlockId, bytes: u64, value: T) -> Option<T> {
        let replaced = self.remove(id);
        let bytes = bytes.next_multiple_of(PAGE_BYTES);
        self.bytes += bytes;
        self.by_use.put(id, ());
        self.entries.insert(id, Entry { value, bytes });
        replaced
    }

    /// Changes a block unless it was evicted.
    pub(super) fn update(&mut self, id: BlockId, value: T) {
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.value = value;
        }
    }

    pub(super) fn remove(&mut self, id: BlockId) -> Option<T> {
        let entry = self.entries.remove(&id)?;
        self.by_use.pop(&id);
        self.bytes -= entry.bytes;
        Some(entry.value)
    }

    /// Evicts the blocks that were not used for the longest time, and returns them.
    pub(super) fn shrink_to(&mut self, bytes_max: u64) -> Vec<(BlockId, T)> {
        let mut evicted = Vec::new();
        while self.bytes > bytes_max
            && let Some((id, ())) = self.by_use.pop_lru()
        {
            evicted.extend(self.remove(id).map(|value| (id, value)));
        }
        evicted
    }
}
