//! The entries of a stream, packed into blocks in the order of their IDs.
//!
//! An entry takes about four bytes beside its values: its time is stored as a distance from the block's first, and field
//! names that equal those of the block's first entry are left out. Blocks are as large as the nodes of Redis, so that
//! `MAXLEN ~` keeps as many entries as it does there.
//!
//! Always true: no block is empty, and its entries are above the `last` of the block before it.

use super::Id;
use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::limits::{STREAM_BLOCK_BYTES, STREAM_BLOCK_ENTRIES};
use crate::weight::allocated;
use std::collections::VecDeque;
use std::ops::Range;

/// The field names and values of an entry in turn, each behind its length.
#[derive(Debug, Clone, Default)]
pub(crate) struct Fields(Vec<u8>);

impl Fields {
    pub(crate) fn from_words<'w>(words: impl Iterator<Item = &'w [u8]> + Clone) -> Fields {
        let mut bytes = Vec::with_capacity(words.clone().map(|word| word.len() + 5).sum());
        for word in words {
            put_word(&mut bytes, word);
        }
        Fields(bytes)
    }

    pub(crate) fn push(&mut self, word: &[u8]) {
        put_word(&mut self.0, word);
    }

    /// Takes what [`Fields::packed`] returned; `None` unless it is one or more whole pairs.
    pub(super) fn checked(bytes: &[u8]) -> Option<Fields> {
        let mut rest = bytes;
        let mut count = 0usize;
        while !rest.is_empty() {
            take_word(&mut rest)?;
            count += 1;
        }
        (count > 0 && count.is_multiple_of(2)).then(|| Fields(bytes.to_vec()))
    }

    pub(super) fn packed(&self) -> &[u8] {
        &self.0
    }

    fn words(&self) -> impl Iterator<Item = &[u8]> + Clone {
        words(&self.0)
    }
}

/// An entry within its block.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Entry<'s> {
    pub(crate) id: Id,
    /// The block's field names, if `body` has only the values.
    names: Option<&'s [u8]>,
    body: &'s [u8],
}

impl<'s> Entry<'s> {
    /// Its field names and values in turn.
    pub(crate) fn words(self) -> impl Iterator<Item = &'s [u8]> + Clone {
        let mut names = self.names;
        let mut body = self.body;
        let mut is_name = false;
        std::iter::from_fn(move || {
            is_name = !is_name;
            match &mut names {
                Some(names) if is_name => take_word(names),
                _ => take_word(&mut body),
            }
        })
    }

    /// About the bytes that it takes in a reply.
    pub(crate) fn reply_bytes(self) -> usize {
        const FRAME_BYTES: usize = 48;
        self.body.len() + self.names.map_or(0, <[u8]>::len) + FRAME_BYTES
    }

    pub(super) fn fields(self) -> Fields {
        Fields::from_words(self.words())
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Block {
    base_ms: u64,
    /// The highest ID that it has held.
    pub(crate) last: Id,
    pub(crate) len: usize,
    /// How many entries were appended, deleted ones included.
    appended: usize,
    names: Box<[u8]>,
    bytes: Vec<u8>,
}

impl Block {
    fn new(id: Id, fields: &Fields) -> Block {
        let mut names = Vec::new();
        for name in fields.words().step_by(2) {
            put_word(&mut names, name);
        }
        Block { base_ms: id.ms, last: id, len: 0, appended: 0, names: names.into(), bytes: Vec::new() }
    }

    fn weight(&self) -> usize {
        allocated(self.names.len()) + allocated(self.bytes.capacity())
    }

    /// Its entries, each with the bytes that it takes.
    fn spans(&self) -> impl Iterator<Item = (Range<usize>, Entry<'_>)> + Clone {
        let mut rest = self.bytes.as_slice();
        std::iter::from_fn(move || {
            let begin = self.bytes.len() - rest.len();
            let id = Id { ms: self.base_ms.wrapping_add(take_number(&mut rest)?), sequence: take_number(&mut rest)? };
            let head = usize::try_from(take_number(&mut rest)?).ok()?;
            let body = rest.split_off(..head >> 1)?;
            let names = (head & 1 == 1).then_some(&*self.names);
            Some((begin..self.bytes.len() - rest.len(), Entry { id, names, body }))
        })
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Entry<'_>> + Clone {
        self.spans().map(|(_, entry)| entry)
    }

    /// Inserts an entry at a byte offset.
    fn insert(&mut self, offset: usize, id: Id, fields: &Fields) {
        let end = self.bytes.len();
        let has_same_names = fields.words().step_by(2).eq(words(&self.names));
        let body_bytes = fields.0.len() - if has_same_names { self.names.len() } else { 0 };
        // Doubling would leave a short stream half empty.
        let wanted = body_bytes + 16;
        if self.bytes.capacity() - end < wanted {
            self.bytes.reserve_exact(wanted.max(end / 2));
        }
        put_number(&mut self.bytes, id.ms.wrapping_sub(self.base_ms));
        put_number(&mut self.bytes, id.sequence);
        put_number(&mut self.bytes, (body_bytes << 1 | usize::from(has_same_names)) as u64);
        if has_same_names {
            for value in fields.words().skip(1).step_by(2) {
                put_word(&mut self.bytes, value);
            }
        } else {
            self.bytes.extend_from_slice(&fields.0);
        }
        if offset < end {
            let added = self.bytes.len() - end;
            self.bytes[offset..].rotate_right(added);
        }
        self.len += 1;
    }

    fn cut(&mut self, span: Range<usize>, count: usize) {
        self.bytes.drain(span);
        self.len -= count;
        if self.bytes.len() * 4 < self.bytes.capacity() {
            self.bytes.shrink_to(self.bytes.len() * 2);
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Entries {
    blocks: VecDeque<Block>,
    len: usize,
    block_bytes: usize,
    /// The bytes of the longest entry since there were none.
    longest: usize,
}

impl Entries {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn bytes(&self) -> usize {
        self.block_bytes + allocated(self.blocks.capacity() * size_of::<Block>())
    }

    pub(super) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        defragmenter.walk(remaining, self.blocks.len(), |defragmenter, index| {
            defragmenter.visit(&mut self.blocks[index].names);
            defragmenter.visit(&mut self.blocks[index].bytes);
            if index == 0 {
                defragmenter.visit(&mut self.blocks);
            }
            true
        })
    }

    /// No entry has more bytes than this.
    pub(crate) fn longest(&self) -> usize {
        self.longest
    }

    /// The bytes of the blocks that hold the first `count` entries.
    pub(crate) fn front_bytes(&self, mut count: usize) -> usize {
        let mut bytes = 0;
        for block in &self.blocks {
            if count == 0 {
                break;
            }
            count = count.saturating_sub(block.len);
            bytes += block.weight();
        }
        bytes
    }

    pub(super) fn copy(&self) -> Entries {
        let blocks = self.blocks.clone();
        Entries { len: self.len, block_bytes: blocks.iter().map(Block::weight).sum(), blocks, longest: self.longest }
    }

    pub(crate) fn blocks(&self) -> &VecDeque<Block> {
        &self.blocks
    }

    /// The index of the block in which an ID belongs.
    fn block(&self, id: Id) -> usize {
        self.blocks.partition_point(|block| block.last < id)
    }

    /// The first block that may have entries from `first` on.
    pub(crate) fn block_from(&self, first: Id) -> Option<&Block> {
        self.blocks.get(self.block(first))
    }

    /// The entries from `first` on, in ascending order.
    pub(crate) fn from(&self, first: Id) -> impl Iterator<Item = Entry<'_>> + Clone {
        self.blocks.range(self.block(first)..).flat_map(Block::iter).skip_while(move |entry| entry.id < first)
    }

    /// The entries above `id`, in ascending order.
    pub(crate) fn after(&self, id: Id) -> impl Iterator<Item = Entry<'_>> + Clone {
        id.next().into_iter().flat_map(|first| self.from(first))
    }

    /// The entries from `last` on, in descending order.
    pub(crate) fn down_from(&self, last: Id) -> impl Iterator<Item = Entry<'_>> + Clone {
        let blocks = self.blocks.range(..self.blocks.len().min(self.block(last) + 1)).rev();
        blocks.flat_map(|block| block.iter().collect::<Vec<_>>().into_iter().rev()).skip_while(move |at| at.id > last)
    }

    pub(crate) fn get(&self, id: Id) -> Option<Entry<'_>> {
        self.from(id).next().filter(|entry| entry.id == id)
    }

    pub(crate) fn first(&self) -> Option<Entry<'_>> {
        self.blocks.front()?.iter().next()
    }

    pub(crate) fn last(&self) -> Option<Entry<'_>> {
        self.blocks.back()?.iter().last()
    }

    /// Changes one block, and drops it when it has become empty.
    fn edit<R>(&mut self, index: usize, work: impl FnOnce(&mut Block) -> Option<R>) -> Option<R> {
        let block = self.blocks.get_mut(index)?;
        let len = block.len;
        let weight = block.weight();
        let outcome = work(block);
        self.len = self.len + block.len - len;
        self.block_bytes = self.block_bytes + block.weight() - weight;
        if block.len == 0 {
            self.take_block(index);
        }
        outcome
    }

    fn take_block(&mut self, index: usize) -> Option<Block> {
        let block = self.blocks.remove(index)?;
        self.len -= block.len;
        self.block_bytes -= block.weight();
        if self.blocks.len() * 4 < self.blocks.capacity() {
            self.blocks.shrink_to(self.blocks.len() * 2);
        }
        Some(block)
    }

    /// Adds an entry; `None` if its ID is taken. Undo and restart also add entries before the last one.
    pub(super) fn insert(&mut self, id: Id, fields: &Fields) -> Option<()> {
        self.longest = fields.0.len().max(if self.len == 0 { 0 } else { self.longest });
        let is_last = self.blocks.back().is_none_or(|block| block.last < id);
        let mut index = if is_last { self.blocks.len() } else { self.block(id) };
        if let Some(block) = self.blocks.get_mut(index) {
            let next = block.spans().find(|(_, entry)| entry.id >= id).map(|(span, entry)| (span.start, entry.id));
            match next {
                Some((_, next)) if next == id => return None,
                Some((0, _)) => {}
                Some((offset, _)) => {
                    return self.edit(index, |block| {
                        block.insert(offset, id, fields);
                        Some(())
                    });
                }
                None => {
                    block.last = block.iter().last()?.id;
                    index += 1;
                }
            }
        }
        // The entry belongs between two blocks.
        let before = index.wrapping_sub(1);
        if self.blocks.get(before).is_some_and(|block| fits_in_block(fields, block)) {
            index = before;
        } else {
            self.edit(before, |full| {
                full.bytes.shrink_to_fit();
                Some(())
            });
            let block = Block::new(id, fields);
            self.block_bytes += block.weight();
            // Most streams of one job or one user never have a second block.
            if self.blocks.is_empty() {
                self.blocks.reserve_exact(1);
            }
            self.blocks.insert(index, block);
        }
        self.edit(index, |block| {
            block.insert(block.bytes.len(), id, fields);
            block.last = id;
            block.appended += 1;
            Some(())
        })
    }

    pub(super) fn remove(&mut self, id: Id) -> Option<Fields> {
        self.edit(self.block(id), |block| {
            let (span, entry) = block.spans().find(|(_, entry)| entry.id == id)?;
            let fields = entry.fields();
            block.cut(span, 1);
            Some(fields)
        })
    }

    /// Removes the entries up to and including `last`, and returns them.
    pub(super) fn trim(&mut self, last: Id) -> Vec<Block> {
        let mut removed = Vec::new();
        while self.blocks.front().is_some_and(|block| block.last <= last) {
            removed.extend(self.take_block(0));
        }
        removed.extend(self.edit(0, |block| {
            let (index, (span, entry)) = block.spans().take_while(|(_, entry)| entry.id <= last).enumerate().last()?;
            let names = block.names.clone();
            let bytes = block.bytes.get(..span.end)?.to_vec();
            let part = Block { last: entry.id, len: index + 1, names, bytes, ..*block };
            block.cut(0..span.end, part.len);
            Some(part)
        }));
        removed
    }
}

/// Whether another entry with these fields stays within the block's limits.
fn fits_in_block(fields: &Fields, block: &Block) -> bool {
    block.appended < STREAM_BLOCK_ENTRIES && block.bytes.len() + fields.0.len() < STREAM_BLOCK_BYTES
}

/// Appends a number in seven bits a byte, lowest first.
pub(super) fn put_number(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

pub(super) fn take_number(rest: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *rest.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

pub(super) fn put_word(out: &mut Vec<u8>, word: &[u8]) {
    put_number(out, word.len() as u64);
    out.extend_from_slice(word);
}

pub(super) fn take_word<'b>(rest: &mut &'b [u8]) -> Option<&'b [u8]> {
    let length = usize::try_from(take_number(rest)?).ok()?;
    rest.split_off(..length)
}

fn words(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    std::iter::from_fn(move || take_word(&mut rest))
}
