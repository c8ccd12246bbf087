//! Reads objects like files, through a cache of blocks on the local disk.
//!
//! Always true:
//! - a key stands for the same bytes for ever, so a cached block is never stale;
//! - a block is fetched once, however many readers wait for it;
//! - the name of a block's file holds its checksum, which is compared at its first use after a start. So nothing is
//!   synced, and a torn file is never served;
//! - a read returns all the bytes that it asked for, or an error of the kind `Other`. A failure of the bucket therefore
//!   never looks like a damaged or missing file;
//! - a full or failing disk makes reads slower, and fails none.
//!
//! Start at [`FileCache::file`]; `blocks` lists what is cached and evicts.

mod blocks;
mod file;

use crate::client::Bucket;
use crate::error::BucketError;
use crate::key::Key;
use crate::limits::{
    BLOCK_BYTES, BLOCK_WAIT_MAX, DISK_MARGIN_BYTES, FETCHES_AT_ONCE, MEMORY_BYTES_MAX, PENDING_BLOCKS_MAX,
    PREFETCHES_AT_ONCE, READ_AHEAD_BLOCKS_MAX, SMALL_FILE_BYTES_MAX, TAIL_SHARE, UNREACHABLE_RETRY_INTERVAL,
};
use basics::{Disk, DiskFile, DiskFloor, OpenMode, error_chain, ignore_error};
use blocks::{BlockId, Blocks, OnDisk};
use bytes::Bytes;
use file::CachedFile;
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::collections::HashMap;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{Notify, Semaphore};

/// A cache of the bucket's files. Clones share it.
#[derive(Clone)]
pub struct FileCache(Arc<Cache>);

/// How a file is read, and so what is fetched at its first use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fetch {
    /// In many small pieces: all of it is fetched.
    Whole,
    /// From its end, and then in ranges: the end is fetched, and the rest as it is read.
    Ranges,
}

/// The counters of the cache.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CacheStats {
    /// Disk space in use.
    pub disk_bytes: u64,
    /// Blocks that a reader found in the cache.
    pub hits: u64,
    /// Blocks that a reader had to wait for.
    pub misses: u64,
}

struct Cache {
    dir: PathBuf,
    bytes_max: u64,
    bucket: Bucket,
    disk: Arc<dyn Disk>,
    state: Mutex<State>,
    fetches: Semaphore,
    prefetches: Semaphore,
}

#[derive(Default)]
struct State {
    on_disk: Blocks<OnDisk>,
    /// Blocks that are being written, and those that the disk has no room for.
    in_memory: Blocks<Bytes>,
    pending: HashMap<BlockId, Arc<PendingBlock>>,
    is_disk_failing: bool,
    /// When a reader last tried a bucket that is away.
    tried_at: Option<Instant>,
    stats: CacheStats,
}

/// A block on its way.
#[derive(Default)]
struct PendingBlock {
    outcome: Mutex<Option<Result<Bytes, String>>>,
    is_done: Condvar,
    /// A reader waits for it, so it overtakes the blocks that are read ahead.
    is_wanted: Notify,
}

/// A file in the bucket.
#[derive(Clone)]
struct Object {
    key: Key,
    bytes: u64,
    id: u128,
}

/// A block that can be read.
#[derive(Clone)]
enum Block {
    Memory(Bytes),
    File(Arc<dyn DiskFile>),
}

impl FileCache {
    /// Opens the cache in a directory of its own, with the blocks of earlier runs.
    ///
    /// # Errors
    /// When the directory cannot be created or listed.
    pub fn open(dir: &Path, bytes_max: u64, bucket: Bucket, disk: Arc<dyn Disk>) -> Result<FileCache, BucketError> {
        let entries = disk.create_dir_all(dir).and_then(|()| disk.list(dir));
        let entries = entries.map_err(|source| BucketError::Disk { action: "open", path: dir.to_owned(), source })?;
        let fetches = Semaphore::new(FETCHES_AT_ONCE);
        let prefetches = Semaphore::new(PREFETCHES_AT_ONCE);
        let cache =
            Cache { dir: dir.to_owned(), bytes_max, bucket, disk, state: Mutex::default(), fetches, prefetches };
        for entry in entries {
            let Some((id, crc)) = BlockId::parse(&entry.name) else { continue };
            let twin = cache.state().on_disk.insert(id, entry.bytes, OnDisk { crc, is_verified: false });
            cache.remove_files(twin.map(|twin| (id, twin)));
        }
        cache.shrink_to(bytes_max);
        Ok(FileCache(Arc::new(cache)))
    }

    /// Opens an object of a known length. It returns at once; reads wait for the bucket, up to a deadline.
    pub fn file(&self, key: &Key, bytes: u64, fetch: Fetch) -> io::Result<Box<dyn DiskFile>> {
        let object = self.0.object(key, bytes);
        self.0.fetch_first_blocks(&object, fetch);
        Ok(Box::new(CachedFile::new(self.0.clone(), object)))
    }

    /// Starts to fetch what a first reader needs, and returns at once.
    pub fn prefetch(&self, key: &Key, bytes: u64, fetch: Fetch) {
        self.0.fetch_first_blocks(&self.0.object(key, bytes), fetch);
    }

    /// The counters since the start.
    pub fn stats(&self) -> CacheStats {
        let state = self.0.state();
        CacheStats { disk_bytes: state.on_disk.bytes(), ..state.stats }
    }
}

impl std::fmt::Debug for FileCache {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("FileCache").field("dir", &self.0.dir).finish_non_exhaustive()
    }
}

impl Object {
    fn blocks(&self) -> u64 {
        self.bytes.div_ceil(BLOCK_BYTES)
    }

    fn block(&self, number: u64) -> BlockId {
        BlockId { object: self.id, number }
    }

    /// The first block of the end, where a data file has its footer.
    fn first_of_tail(&self) -> u64 {
        (self.bytes - (self.bytes / TAIL_SHARE).min(READ_AHEAD_BLOCKS_MAX * BLOCK_BYTES)) / BLOCK_BYTES
    }

    fn range(&self, number: u64) -> Range<u64> {
        number * BLOCK_BYTES..self.bytes.min((number + 1).saturating_mul(BLOCK_BYTES))
    }
}

impl Cache {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn object(&self, key: &Key, bytes: u64) -> Object {
        let name = format!("{}/{key} {bytes}", self.bucket.url());
        let hash = ring::digest::digest(&ring::digest::SHA256, name.as_bytes());
        let id = u128::from_le_bytes(*hash.as_ref().first_chunk().expect("SHA-256 has 32 bytes"));
        Object { key: key.clone(), bytes, id }
    }

    fn fetch_first_blocks(self: &Arc<Self>, object: &Object, fetch: Fetch) {
        let available = if self.state().is_disk_failing { 0 } else { self.bytes_max }.max(MEMORY_BYTES_MAX);
        // A file that fills much of the cache would evict its own start, and be fetched again at every opening.
        let is_whole = object.bytes <= SMALL_FILE_BYTES_MAX || (fetch == Fetch::Whole && object.bytes <= available / 4);
        let first = if is_whole { 0 } else { object.first_of_tail() };
        self.read_ahead(object, (first..object.blocks()).rev());
    }

    fn read_ahead(self: &Arc<Self>, object: &Object, numbers: impl Iterator<Item = u64>) {
        if self.bucket.is_unreachable() {
            return;
        }
        let mut state = self.state();
        for number in numbers {
            let id = object.block(number);
            if state.pending.len() >= PENDING_BLOCKS_MAX {
                break;
            } else if !state.on_disk.contains(id) && !state.in_memory.contains(id) {
                self.start_fetch(&mut state, object, number);
            }
        }
    }

    /// Finds or fetches a block. `on_miss` is called before the wait.
    fn block(self: &Arc<Self>, object: &Object, number: u64, on_miss: &dyn Fn()) -> io::Result<Block> {
        let id = object.block(number);
        let mut state = self.state();
        if let Some(known) = state.on_disk.get(id) {
            state.stats.hits += 1;
            drop(state);
            match self.open_block(id, known, object.range(number)) {
                Ok(block) => return Ok(block),
                Err(_) => self.drop_block(id),
            }
            state = self.state();
            state.stats.hits -= 1;
        }
        if let Some(bytes) = state.in_memory.get(id) {
            state.stats.hits += 1;
            return Ok(Block::Memory(bytes));
        }
        state.stats.misses += 1;
        if self.bucket.is_unreachable() {
            if state.tried_at.is_some_and(|at| at.elapsed() < 4 * UNREACHABLE_RETRY_INTERVAL) {
                return Err(self.unreachable());
            }
            state.tried_at = Some(Instant::now());
        }
        let pending = self.start_fetch(&mut state, object, number);
        drop(state);
        pending.is_wanted.notify_one();
        on_miss();
        self.wait_for(&pending).map(Block::Memory)
    }

    fn wait_for(&self, pending: &PendingBlock) -> io::Result<Bytes> {
        let begun = Instant::now();
        let mut outcome = pending.outcome.lock();
        loop {
            pending.is_done.wait_while_for(&mut outcome, |outcome| outcome.is_none(), UNREACHABLE_RETRY_INTERVAL);
            match &*outcome {
                Some(outcome) => return outcome.clone().map_err(io::Error::other),
                None if self.bucket.is_unreachable() || begun.elapsed() > BLOCK_WAIT_MAX => {
                    return Err(self.unreachable());
                }
                None => {}
            }
        }
    }

    fn unreachable(&self) -> io::Error {
        io::Error::other(format!("the bucket {} is not responding", self.bucket.url()))
    }

    fn start_fetch(self: &Arc<Self>, state: &mut State, object: &Object, number: u64) -> Arc<PendingBlock> {
        state
            .pending
            .entry(object.block(number))
            .or_insert_with(|| {
                let pending = Arc::<PendingBlock>::default();
                // The task ends by the deadlines of its request, or with the client's runtime.
                drop(self.bucket.handle().spawn(self.clone().fetch(object.clone(), number, pending.clone())));
                pending
            })
            .clone()
    }

    async fn fetch(self: Arc<Self>, object: Object, number: u64, pending: Arc<PendingBlock>) {
        let wanted = async {
            pending.is_wanted.notified().await;
            self.fetches.acquire().await
        };
        let _turn = tokio::select! {
            turn = wanted => turn,
            turn = self.prefetches.acquire() => turn,
        };
        let id = object.block(number);
        let fetched = self.bucket.client.get_range(&object.key, object.range(number)).await;
        {
            let mut state = self.state();
            state.pending.remove(&id);
            if let Ok(bytes) = &fetched {
                state.in_memory.insert(id, bytes.len() as u64, bytes.clone());
                state.in_memory.shrink_to(MEMORY_BYTES_MAX);
            }
        }
        let fetched = fetched.map_err(|error| error_chain(&error));
        *pending.outcome.lock() = Some(fetched.clone());
        pending.is_done.notify_all();
        if let Ok(bytes) = fetched {
            // The turn is held meanwhile, so a slow disk cannot fill the memory.
            let cache = self.clone();
            let kept = tokio::task::spawn_blocking(move || cache.keep(id, &bytes)).await;
            ignore_error(kept, "the block is fetched again");
        }
    }

    /// Moves a block from memory to the disk, if there is room.
    fn keep(&self, id: BlockId, bytes: &[u8]) {
        let length = bytes.len() as u64;
        let block = OnDisk { crc: crc32c::crc32c(bytes), is_verified: true };
        if length > self.bytes_max {
            return;
        }
        let written = self.write(&self.dir.join(id.file_name(block.crc)), bytes);
        let mut state = self.state();
        let was_failing = std::mem::replace(&mut state.is_disk_failing, written.is_err());
        let Err(error) = written else {
            state.in_memory.remove(id);
            let replaced = state.on_disk.insert(id, length, block).filter(|old| old.crc != block.crc);
            drop(state);
            self.remove_files(replaced.map(|old| (id, old)));
            return self.shrink_to(self.bytes_max);
        };
        let smaller = state.on_disk.bytes().saturating_sub(2 * length);
        drop(state);
        self.shrink_to(smaller);
        if !was_failing {
            let dir = self.dir.display().to_string();
            tracing::warn!(dir, %error, "cannot cache files from the bucket; queries will be slower");
        }
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        // The cache shrinks well before it would cause new telemetry to be refused.
        let floor = DiskFloor(DiskFloor::NEW_TELEMETRY.0 + DISK_MARGIN_BYTES);
        if floor.bytes_above(&*self.disk, &self.dir).is_ok_and(|above| above < bytes.len() as u64) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let file = self.disk.open(path, OpenMode::CreateNew).or_else(|_| {
            // An operator may have removed the directory, or a torn file has the name.
            ignore_error(self.disk.remove_file(path), "the second attempt reports the error");
            self.disk.create_dir_all(&self.dir)?;
            self.disk.open(path, OpenMode::CreateNew)
        })?;
        file.write_all_at(&mut [IoSlice::new(bytes)], 0).inspect_err(|_| {
            ignore_error(self.disk.remove_file(path), "its checksum shows that it is torn");
        })
    }

    fn open_block(&self, id: BlockId, known: OnDisk, range: Range<u64>) -> io::Result<Block> {
        let file = self.disk.open(&self.dir.join(id.file_name(known.crc)), OpenMode::Read)?;
        if known.is_verified {
            return Ok(Block::File(file.into()));
        }
        let mut bytes = vec![0; usize::try_from(range.end - range.start).map_err(io::Error::other)?];
        file.read_exact_at(&mut bytes, 0)?;
        if crc32c::crc32c(&bytes) != known.crc {
            return Err(io::ErrorKind::InvalidData.into());
        }
        self.state().on_disk.update(id, OnDisk { is_verified: true, ..known });
        Ok(Block::Memory(bytes.into()))
    }

    fn drop_block(&self, id: BlockId) {
        let mut state = self.state();
        state.in_memory.remove(id);
        let removed = state.on_disk.remove(id);
        drop(state);
        self.remove_files(removed.map(|block| (id, block)));
    }

    fn shrink_to(&self, bytes: u64) {
        let evicted = self.state().on_disk.shrink_to(bytes);
        self.remove_files(evicted);
    }

    fn remove_files(&self, blocks: impl IntoIterator<Item = (BlockId, OnDisk)>) {
        for (id, block) in blocks {
            let removed = self.disk.remove_file(&self.dir.join(id.file_name(block.crc)));
            ignore_error(removed, "the next start counts the file again");
        }
    }
}
