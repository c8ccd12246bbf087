//! Remembers what a parser made of each skeleton, from one batch to the next.
//!
//! A batch of the head may have a skeleton for every second line, but nearly all of them occur in other batches too.

use basics::{Reservation, TextHash};
use engine::{BodyKey, ShreddedLines};
use filter::{QueryGuard, Stop};
use std::collections::HashMap;
use std::sync::Arc;

/// The most memory of one cache, which holds a few thousand skeletons. At the limit it forgets all of them.
const BYTES_MAX: u64 = 2 << 20;
/// It also takes at most this fraction of the query's free memory.
const FREE_MEMORY_SHARE: u64 = 32;
/// The memory of an entry without the text of its skeleton.
pub(crate) const ENTRY_BYTES: usize = 448;

/// One worker's results, by the text of their skeletons.
#[derive(Debug)]
pub(crate) struct SkeletonCache<T> {
    /// The columns that the skeletons refer to.
    keys: Arc<[BodyKey]>,
    known: HashMap<Box<str>, T, TextHash>,
    memory: Option<Reservation>,
}

impl<T> Default for SkeletonCache<T> {
    fn default() -> Self {
        SkeletonCache { keys: Arc::default(), known: HashMap::default(), memory: None }
    }
}

impl<T: Clone> SkeletonCache<T> {
    /// Prepares for the skeletons of these lines. A skeleton means something else where the columns differ.
    pub(crate) fn begin(&mut self, lines: ShreddedLines<'_>) {
        let keys = lines.shared_keys();
        if !Arc::ptr_eq(&self.keys, keys) && self.keys != *keys {
            self.clear();
        }
        self.keys = keys.clone();
    }

    /// The result for a skeleton. `parse` is called unless it is known.
    pub(crate) fn get(
        &mut self,
        format: &str,
        guard: &QueryGuard,
        parse: impl FnOnce() -> Result<T, Stop>,
    ) -> Result<T, Stop> {
        guard.spend(format.len())?;
        if let Some(known) = self.known.get(format) {
            return Ok(known.clone());
        }
        let result = parse()?;
        let mut memory = self.memory.take().map_or_else(|| guard.reserve(0), Ok)?;
        let bytes = memory.bytes() + (format.len() + ENTRY_BYTES) as u64;
        if bytes <= BYTES_MAX.min(guard.free_bytes() / FREE_MEMORY_SHARE) && memory.grow_if_free_to(bytes) {
            self.known.insert(format.into(), result.clone());
            self.memory = Some(memory);
        } else {
            self.clear();
        }
        Ok(result)
    }

    fn clear(&mut self) {
        self.known = HashMap::default();
        self.memory = None;
    }
}
