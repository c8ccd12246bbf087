//! Moves keys and values out of the allocator's sparsely used pages, so that it can return those pages to the system.
//!
//! The allocator keeps blocks of one size together in a page, and one live block holds the whole page. After most values of one
//! size were deleted, the resident memory would stay far above the memory of the keys.
//!
//! A [`Defragmenter`] walks all engines twice, because tenants share pages. The first walk adds up the live bytes of each page, by
//! address. The second reallocates whatever lies in a sparse page. A page that receives a copy is left alone from then on, since
//! the allocator fills it before it takes another.
//!
//! Always true:
//! - a move changes neither the contents nor the weight of a value;
//! - a step is short, however large a collection is, and commands may run between steps.
//!
//! Not moved: the trees of field expiry times and of consumer groups, whose nodes have no known address.
//!
//! Start at [`Defragmenter`].

use crate::limits::{DEFRAGMENT_STEP_EFFORT, FRAGMENTED_BYTES_MIN};
use crate::weight::allocated;
use hashbrown::HashTable;
use std::collections::VecDeque;

/// The largest block of each kind of page, and the size of that page, in mimalloc 3. A larger block has pages of its own.
/// With other sizes the result would be less dense, and still correct.
const PAGES: [(usize, usize); 3] = [(10 << 10, 64 << 10), (80 << 10, 512 << 10), (512 << 10, 4 << 20)];
/// A page is sparse below this percentage. A full one can seem only 84 % full, because blocks are rounded up.
const DENSE_PERCENT: usize = 80;
/// The effort of a move, in visits: this much, and one more for each [`BYTES_PER_EFFORT`].
const MOVE_EFFORT: usize = 8;
const BYTES_PER_EFFORT: usize = 32;

/// One round of defragmentation over the engines of all tenants.
///
/// Call [`Engine::defragment`](crate::Engine::defragment) on each engine until it is done. If [`Defragmenter::begin_moving`] agrees, do the same again.
#[derive(Debug, Default)]
pub struct Defragmenter {
    /// All pages that were seen; while moving, only those that are to be emptied.
    pages: HashTable<PageUse>,
    is_moving: bool,
    /// The effort of the current step.
    effort: usize,
    moved_bytes: u64,
}

/// How far a walk through one engine has come.
#[derive(Debug, Default)]
pub struct Progress {
    pub(crate) databases: RemainingIndexes,
    pub(crate) keys: RemainingIndexes,
    pub(crate) elements: RemainingIndexes,
}

/// The indexes below this one are still to be visited; `None` before the first. A walk goes downwards, because removals move
/// entries only to lower indexes.
pub(crate) type RemainingIndexes = Option<usize>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Page {
    address: usize,
    bytes: usize,
}

#[derive(Debug)]
struct PageUse {
    page: Page,
    live_bytes: usize,
}

impl Page {
    fn new(address: usize, block_bytes: usize) -> Option<Page> {
        let (_, bytes) = PAGES.into_iter().find(|(largest, _)| (1..=*largest).contains(&block_bytes))?;
        Some(Page { address: address & !(bytes - 1), bytes })
    }

    fn hash(self) -> u64 {
        (self.address as u64 >> 16).wrapping_mul(0x9E37_79B9_7F4A_7C15)
    }
}

impl Defragmenter {
    pub(crate) fn begin_step(&mut self) {
        self.effort = 0;
    }

    /// Ends the first walk. Returns whether the sparse pages waste enough for the second: a tenth of the live bytes.
    pub fn begin_moving(&mut self) -> bool {
        let live_bytes: usize = self.pages.iter().map(|used| used.live_bytes).sum();
        self.pages.retain(|used| used.live_bytes * 100 < used.page.bytes * DENSE_PERCENT);
        let wasted_bytes: usize = self.pages.iter().map(|used| used.page.bytes - used.live_bytes).sum();
        self.is_moving = true;
        wasted_bytes >= FRAGMENTED_BYTES_MIN.max(live_bytes / 10)
    }

    /// The bytes that were moved so far.
    pub fn moved_bytes(&self) -> u64 {
        self.moved_bytes
    }

    /// Calls `visit` for the remaining indexes below `len`, until the step is over. `visit` and the walk return whether they are done.
    pub(crate) fn walk(
        &mut self,
        remaining: &mut RemainingIndexes,
        len: usize,
        mut visit: impl FnMut(&mut Defragmenter, usize) -> bool,
    ) -> bool {
        for index in (0..remaining.map_or(len, |remaining| remaining.min(len))).rev() {
            if self.effort >= DEFRAGMENT_STEP_EFFORT || !visit(self, index) {
                *remaining = Some(index + 1);
                return false;
            }
            self.effort += 1;
        }
        *remaining = None;
        true
    }

    /// Counts an allocation in the first walk, and moves it in the second if its page is to be emptied.
    pub(crate) fn visit(&mut self, allocation: &mut impl Allocation) {
        let bytes = allocation.bytes();
        let Some(page) = Page::new(allocation.address(), bytes) else { return };
        self.effort += 1;
        if !self.is_moving {
            let entry = self.pages.entry(page.hash(), |used| used.page == page, |used| used.page.hash());
            entry.or_insert(PageUse { page, live_bytes: 0 }).get_mut().live_bytes +=
                allocated(bytes).next_multiple_of(16);
        } else if self.pages.find(page.hash(), |used| used.page == page).is_some() {
            *allocation = allocation.moved();
            self.keep(Page::new(allocation.address(), bytes).unwrap_or(page));
            self.effort += MOVE_EFFORT + bytes / BYTES_PER_EFFORT;
            self.moved_bytes += bytes as u64;
        }
    }

    fn keep(&mut self, page: Page) {
        if let Ok(found) = self.pages.find_entry(page.hash(), |used| used.page == page) {
            found.remove();
        }
    }
}

/// The owner of one block of memory.
pub(crate) trait Allocation {
    /// The size of the block; 0 if there is none.
    fn bytes(&self) -> usize;
    /// Any address within the block.
    fn address(&self) -> usize;
    /// The same contents and capacity in a new block. The caller drops `self`.
    fn moved(&mut self) -> Self;
}

impl Allocation for Box<[u8]> {
    fn bytes(&self) -> usize {
        self.len()
    }

    fn address(&self) -> usize {
        self.as_ptr().addr()
    }

    fn moved(&mut self) -> Self {
        self.clone()
    }
}

impl<T> Allocation for Vec<T> {
    fn bytes(&self) -> usize {
        self.capacity() * size_of::<T>()
    }

    fn address(&self) -> usize {
        self.as_ptr().addr()
    }

    fn moved(&mut self) -> Self {
        let mut moved = Vec::with_capacity(self.capacity());
        moved.append(self);
        moved
    }
}

impl<T> Allocation for VecDeque<T> {
    fn bytes(&self) -> usize {
        self.capacity() * size_of::<T>()
    }

    fn address(&self) -> usize {
        self.as_slices().0.as_ptr().addr()
    }

    fn moved(&mut self) -> Self {
        let mut moved = VecDeque::with_capacity(self.capacity());
        moved.append(self);
        moved
    }
}

impl<T: Copy> Allocation for HashTable<T> {
    fn bytes(&self) -> usize {
        if self.is_empty() { 0 } else { self.allocation_size() }
    }

    fn address(&self) -> usize {
        self.iter().next().map_or(0, |entry| std::ptr::from_ref(entry).addr())
    }

    fn moved(&mut self) -> Self {
        self.clone()
    }
}

/// Estimates the bytes that an engine has freed, which tells its owner when a round may be worthwhile.
#[derive(Debug, Default)]
pub(crate) struct FreedBytes {
    /// The memory of the keys at the last call.
    keys_bytes: u64,
    pub(crate) bytes: u64,
}

impl FreedBytes {
    /// If the keys take exactly as much as before, blocks were at most replaced by blocks of their size, which leaves no holes.
    pub(crate) fn is_changed(&self, keys_bytes: u64) -> bool {
        keys_bytes != self.keys_bytes
    }

    /// Notes that the keys take `keys_bytes` after `written_bytes` were written. Bytes that did not add to them replaced others.
    pub(crate) fn note(&mut self, keys_bytes: u64, written_bytes: usize) {
        self.bytes += (self.keys_bytes + written_bytes as u64).saturating_sub(keys_bytes);
        self.keys_bytes = keys_bytes;
    }
}
