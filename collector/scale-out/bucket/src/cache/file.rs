//! An open object: reads become blocks, and misses start the read-ahead.

use super::{Block, Cache, Object};
use crate::limits::{BLOCK_BYTES, READ_AHEAD_BLOCKS_MAX};
use basics::DiskFile;
use parking_lot::Mutex;
use std::io::{self, IoSlice};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

pub(super) struct CachedFile {
    cache: Arc<Cache>,
    object: Object,
    /// The block of the last read, which the next one is likely to need. It stays readable when it is evicted. A block
    /// in memory is not kept: a query may have a thousand files open, and no budget would count them.
    last: Mutex<Option<(u64, Block)>>,
    misses: AtomicU64,
}

impl CachedFile {
    pub(super) fn new(cache: Arc<Cache>, object: Object) -> CachedFile {
        CachedFile { cache, object, last: Mutex::new(None), misses: AtomicU64::new(0) }
    }

    /// Fills `buffer` from one block. `last_number` is the last block of the whole read.
    fn read_block(&self, buffer: &mut [u8], offset: u64, last_number: u64) -> io::Result<()> {
        let number = offset / BLOCK_BYTES;
        let known = self.last.lock().clone().filter(|(known, _)| *known == number);
        let find = || self.cache.block(&self.object, number, &|| self.read_ahead(number, last_number));
        let mut block = known.map_or_else(find, |(_, block)| Ok(block))?;
        if copy(&block, buffer, offset % BLOCK_BYTES).is_err() {
            self.cache.drop_block(self.object.block(number));
            block = find()?;
            copy(&block, buffer, offset % BLOCK_BYTES).map_err(io::Error::other)?;
        }
        *self.last.lock() = matches!(block, Block::File(_)).then_some((number, block));
        Ok(())
    }

    /// Searches read from the end and merges from the start, so both sides are fetched. Each miss doubles their width:
    /// a lookup costs three blocks, and a scan soon has many in flight.
    fn read_ahead(&self, first: u64, last: u64) {
        // Every query reads the footer, also one that the index then keeps away from all rows.
        if first >= self.object.first_of_tail() {
            return;
        }
        let misses = self.misses.fetch_add(1, Ordering::Relaxed);
        let width = (1 << misses.min(8)).min(READ_AHEAD_BLOCKS_MAX);
        let end = (last + width).min(first + READ_AHEAD_BLOCKS_MAX).min(self.object.blocks() - 1);
        self.cache.read_ahead(&self.object, (first + 1..=end).chain((first.saturating_sub(width)..first).rev()));
    }
}

fn copy(block: &Block, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    match block {
        Block::File(file) => file.read_exact_at(buffer, offset),
        Block::Memory(bytes) => {
            let mut rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..)).unwrap_or_default();
            io::Read::read_exact(&mut rest, buffer)
        }
    }
}

impl DiskFile for CachedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let length = clamp_length(self.object.bytes.saturating_sub(offset), buffer.len());
        let mut done = 0;
        while done < length {
            let start = offset + done as u64;
            let count = clamp_length(BLOCK_BYTES - start % BLOCK_BYTES, length - done);
            self.read_block(&mut buffer[done..done + count], start, (offset + length as u64 - 1) / BLOCK_BYTES)?;
            done += count;
        }
        Ok(length)
    }

    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.object.bytes)
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Converts a size in a file to a length of at most `limit`.
fn clamp_length(bytes: u64, limit: usize) -> usize {
    usize::try_from(bytes).map_or(limit, |bytes| bytes.min(limit))
}
