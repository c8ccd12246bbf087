//! Gathers the changes of many clients into one entry, and writes one entry at a time.
//!
//! A change makes sense only after those before it, so the log may have no gaps: an entry that the disk refuses stays in
//! memory and is tried again, and no later one is written before it.
//!
//! Of the clients of one thread that wait for an entry, only the first is woken by the log's thread. It wakes the
//! others, which takes no system call.

use super::entry;
use crate::limits::DURABLE_ENTRY_BYTES;
use basics::TenantName;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::ThreadId;
use tokio::sync::{Notify, OnceCell};
use wal::{NewEntry, Position, Wal, WalError};

pub(super) struct Log {
    pub(super) wal: Wal,
    state: Mutex<State>,
    progressed: Notify,
    /// Tells the engines to refuse writes.
    is_stalled: Arc<AtomicBool>,
}

struct State {
    /// The entry that gathers changes, and its number. Numbers start at 1 in each process.
    open: Vec<u8>,
    open_number: u64,
    /// A client waits for the open entry, so it follows the current one at once.
    is_wanted: bool,
    /// What is left to write of the entry before the open one.
    pieces: VecDeque<(u8, Bytes)>,
    is_writing: bool,
    /// The first of those pieces was refused.
    is_failing: bool,
    is_full: bool,
    /// The position after the last whole entry.
    end: Position,
    waits: Vec<(ThreadId, SyncingEntry)>,
}

impl State {
    fn is_synced(&self, number: u64) -> bool {
        number + u64::from(!self.pieces.is_empty()) < self.open_number
    }
}

/// An entry that is on its way to the disk.
#[derive(Clone)]
pub(crate) struct SyncingEntry(Arc<Wait>);

struct Wait {
    log: std::sync::Weak<Log>,
    number: u64,
    outcome: OnceCell<bool>,
}

/// Waits until a change is durable; `false` if the write failed. The process log says why.
pub(crate) async fn is_durable(SyncingEntry(wait): SyncingEntry) -> bool {
    *wait.outcome.get_or_init(|| sync_entry(&wait)).await
}

/// Syncs the log up to the awaited entry, and returns whether that succeeded.
async fn sync_entry(wait: &Wait) -> bool {
    // The other clients of this thread whose requests have arrived add their changes first.
    tokio::task::yield_now().await;
    let Some(log) = wait.log.upgrade() else { return false };
    log.sync(wait.number).await
}

impl Log {
    pub(super) fn new(wal: Wal, is_stalled: Arc<AtomicBool>) -> Arc<Log> {
        let state = State {
            open: Vec::new(),
            open_number: 1,
            is_wanted: false,
            pieces: VecDeque::new(),
            is_writing: false,
            is_failing: false,
            is_full: false,
            end: wal.stats().next,
            waits: Vec::new(),
        };
        Arc::new(Log { wal, state: Mutex::new(state), progressed: Notify::new(), is_stalled })
    }

    /// Adds records to the open entry, and returns its number.
    pub(super) fn add(&self, tenant: &TenantName, records: &[u8]) -> u64 {
        let mut state = self.state.lock();
        entry::append(&mut state.open, tenant, records);
        state.open_number
    }

    /// What to await for an entry; `None` if it is durable.
    pub(super) fn syncing(self: &Arc<Log>, number: u64) -> Option<SyncingEntry> {
        let mut state = self.state.lock();
        if state.is_synced(number) {
            return None;
        }
        let thread = std::thread::current().id();
        if let Some((_, syncing)) =
            state.waits.iter().find(|(candidate, syncing)| *candidate == thread && syncing.0.number == number)
        {
            return Some(syncing.clone());
        }
        let syncing = SyncingEntry(Arc::new(Wait { log: Arc::downgrade(self), number, outcome: OnceCell::new() }));
        if !state.is_failing {
            state.waits.push((thread, syncing.clone()));
        }
        Some(syncing)
    }

    async fn sync(self: &Arc<Log>, number: u64) -> bool {
        loop {
            let progressed = self.progressed.notified();
            {
                let mut state = self.state.lock();
                if number == state.open_number && !state.is_failing {
                    state.is_wanted = true;
                    self.write_next(&mut state);
                }
                if state.is_synced(number) || state.is_failing {
                    return state.is_synced(number);
                }
            }
            progressed.await;
        }
    }

    /// Writes what no client waits for, and tries a refused entry again.
    pub(super) fn flush(self: &Arc<Log>) {
        let mut state = self.state.lock();
        state.is_wanted = !state.open.is_empty();
        self.write_next(&mut state);
    }

    fn write_next(self: &Arc<Log>, state: &mut State) {
        if state.is_writing {
            return;
        }
        if state.pieces.is_empty() && state.is_wanted {
            state.is_wanted = false;
            let available = Vec::with_capacity(state.open.len().min(crate::limits::REWRITE_BYTES));
            let body = Bytes::from(std::mem::replace(&mut state.open, available));
            state.pieces.extend(entry::pieces(body, DURABLE_ENTRY_BYTES));
            state.open_number += 1;
        }
        let Some((kind, piece)) = state.pieces.front().cloned() else { return };
        let log = Arc::clone(self);
        match self.wal.append(NewEntry { kind, slices: vec![piece] }, Box::new(move |outcome| log.end_piece(outcome))) {
            Ok(()) => state.is_writing = true,
            Err(error) => {
                self.fail(state, &error);
                self.progressed.notify_waiters();
            }
        }
    }

    /// Runs on the log's thread.
    fn end_piece(self: &Arc<Log>, outcome: Result<Position, WalError>) {
        let mut state = self.state.lock();
        state.is_writing = false;
        match outcome {
            Ok(position) => {
                state.pieces.pop_front();
                if state.pieces.is_empty() {
                    state.end = Position(position.0 + 1);
                    let open_number = state.open_number;
                    state.waits.retain(|(_, syncing)| syncing.0.number == open_number);
                }
                if state.is_failing {
                    state.is_failing = false;
                    tracing::info!("the log of durable cache keys is writable again");
                    self.is_stalled.store(state.is_full, Ordering::Relaxed);
                }
                self.write_next(&mut state);
            }
            Err(error) => self.fail(&mut state, &error),
        }
        drop(state);
        self.progressed.notify_waiters();
    }

    fn fail(&self, state: &mut State, error: &WalError) {
        if !std::mem::replace(&mut state.is_failing, true) && !matches!(error, WalError::Closed) {
            tracing::error!(error = ?error, "the log of durable cache keys cannot be written; changes to them are refused");
        }
        state.waits.clear();
        self.is_stalled.store(true, Ordering::Relaxed);
    }

    /// Sets whether the log has reached its limit, and tells whether that is news.
    pub(super) fn set_full(&self, is_full: bool) -> bool {
        let mut state = self.state.lock();
        self.is_stalled.store(is_full || state.is_failing, Ordering::Relaxed);
        let has_changed = state.is_full != is_full;
        state.is_full = is_full;
        has_changed
    }

    pub(super) fn is_failing(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed) && self.state.lock().is_failing
    }

    /// A position between two entries. All changes from now on come after it.
    pub(super) fn end(&self) -> Position {
        self.state.lock().end
    }
}
