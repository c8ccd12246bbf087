//! The yardstick of a durable log: a group commit with nothing but the write and the sync.
//!
//! One thread takes all that waits, writes it to the next place of a zero-filled file, syncs once and tells the
//! waiters; meanwhile the next batch gathers. No checksum, no header, no recovery: what it reaches is what disk and
//! scheduler allow. It goes round and round its file, as the log recycles its segments, and its batches begin at whole
//! pages, as the log's do.
//!
//! Start at [`BareLoop::append`].

use basics::MIB;
use bytes::Bytes;
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

/// What is told to a waiter, on the loop's thread, after the sync.
pub(crate) type Completion = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Bytes of one batch at most, unless a single body is longer; as many as the log takes.
const BATCH_BYTES_MAX: u64 = wal::limits::BATCH_BYTES_MAX;
/// Batches begin at multiples of this.
const PAGE_BYTES: u64 = wal::limits::PAGE_BYTES;

/// The loop and its file. Dropping it ends the thread after what waits is written.
#[derive(Debug)]
pub(crate) struct BareLoop {
    shared: Arc<SharedState>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Debug)]
struct SharedState {
    queue: Mutex<Queue>,
    wake: Condvar,
}

#[derive(Default)]
struct Queue {
    // Bounded by its callers: each waits for its response before it appends again.
    waiting: Vec<(Bytes, Completion)>,
    is_closed: bool,
    loop_waits: bool,
}

impl std::fmt::Debug for Queue {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} waiting, closed: {}", self.waiting.len(), self.is_closed)
    }
}

impl SharedState {
    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock()
    }
}

impl BareLoop {
    /// Makes a file of at least `bytes` zeroes at `path`, syncs it, and starts the loop on it.
    pub(crate) fn start(path: &Path, bytes: u64) -> io::Result<BareLoop> {
        let mut file = File::options().create_new(true).read(true).write(true).open(path)?;
        let zeroes = vec![0u8; usize::try_from(MIB).map_err(io::Error::other)?];
        let pieces = bytes.div_ceil(MIB);
        for _ in 0..pieces {
            file.write_all(&zeroes)?;
        }
        file.sync_all()?;
        let queue = Mutex::new(Queue::default());
        let shared = Arc::new(SharedState { queue, wake: Condvar::new() });
        let worker = Worker { shared: shared.clone(), file, file_bytes: pieces * MIB, at: 0, copied: Vec::new() };
        let thread = thread::Builder::new().name("bare-loop".to_owned()).spawn(move || worker.run())?;
        Ok(BareLoop { shared, thread: Some(thread) })
    }

    /// Hands a body over; `done` is called once it is durable.
    pub(crate) fn append(&self, body: Bytes, done: Completion) {
        let mut queue = self.shared.lock();
        queue.waiting.push((body, done));
        let must_wake = std::mem::take(&mut queue.loop_waits);
        drop(queue);
        if must_wake {
            self.shared.wake.notify_one();
        }
    }
}

impl Drop for BareLoop {
    fn drop(&mut self) {
        self.shared.lock().is_closed = true;
        self.shared.wake.notify_all();
        if let Some(thread) = self.thread.take() {
            assert!(thread.join().is_ok(), "the bare loop does not panic");
        }
    }
}

struct Worker {
    shared: Arc<SharedState>,
    file: File,
    file_bytes: u64,
    at: u64,
    copied: Vec<u8>,
}

impl Worker {
    fn run(mut self) {
        while let Some(batch) = self.next_batch() {
            let result = self.commit(&batch);
            for (_, done) in batch {
                done(match &result {
                    Ok(()) => Ok(()),
                    Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
                });
            }
        }
    }

    /// Waits for work; `None` when there will be no more.
    fn next_batch(&self) -> Option<Vec<(Bytes, Completion)>> {
        let mut queue = self.shared.lock();
        while queue.waiting.is_empty() && !queue.is_closed {
            queue.loop_waits = true;
            self.shared.wake.wait(&mut queue);
        }
        let mut bytes = 0;
        let fitting = queue.waiting.iter().take_while(|(body, _)| {
            bytes += body.len() as u64;
            bytes <= BATCH_BYTES_MAX
        });
        let count = fitting.count().max(1);
        match queue.waiting.len() {
            0 => None,
            all if count >= all => Some(std::mem::take(&mut queue.waiting)),
            _ => Some(queue.waiting.drain(..count).collect()),
        }
    }

    fn commit(&mut self, batch: &[(Bytes, Completion)]) -> io::Result<()> {
        let bytes: u64 = batch.iter().map(|(body, _)| body.len() as u64).sum();
        if self.at + bytes > self.file_bytes {
            self.at = 0;
        }
        self.copied.clear();
        for (body, _) in batch {
            self.copied.extend_from_slice(body);
        }
        self.file.write_all_at(&self.copied, self.at)?;
        self.file.sync_data()?;
        self.at = (self.at + bytes).next_multiple_of(PAGE_BYTES);
        Ok(())
    }
}
