//! Acknowledged requests on their way to the store, in the order of the log.
//!
//! The queue refuses nothing. Each request in it holds memory that was reserved before admission, so the memory budget
//! bounds it, and the senders of a signal are slowed while its backlog is large. Replayed entries do not pass through
//! here.

use crate::decoding::Decoded;
use crate::entry_map::signal_index;
use crate::ledger::RequestSums;
use crate::limits::{SEARCHABLE_FIRST_BYTES, SEARCHABLE_FIRST_QUEUE_BYTES, WRITER_STEP_BYTES};
use crate::retries::RequestKey;
use crate::series_limit::SeriesClaim;
use crate::series_verdict::SeriesVerdict;
use basics::{Reservation, TenantId, Timestamp};
use bytes::Bytes;
use model::Telemetry;
use parking_lot::{Condvar, Mutex};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// One acknowledged request.
pub(crate) struct PendingRequest {
    pub(crate) signal: Telemetry,
    pub(crate) position: u64,
    /// The length of its entry in the log.
    pub(crate) entry_bytes: u64,
    pub(crate) tenant: TenantId,
    pub(crate) received_at: Timestamp,
    /// The message is a request of remote write 1.0 rather than OTLP.
    pub(crate) is_remote_write: bool,
    /// The body as a protobuf message.
    pub(crate) message: Bytes,
    /// What admission has made of the message. `None` in a replay.
    pub(crate) decoded: Option<Decoded>,
    /// Rejected ordinals, ascending.
    pub(crate) rejected: Vec<u32>,
    /// See [`IngestEntry::repeated_calls`](crate::IngestEntry::repeated_calls).
    pub(crate) repeated_calls: Vec<u32>,
    /// See [`IngestEntry::gateway_notes`](crate::IngestEntry::gateway_notes).
    pub(crate) gateway_notes: Bytes,
    /// Records that are to be stored.
    pub(crate) records: u32,
    /// What the decoded records will take in the head.
    pub(crate) head_bytes: u64,
    /// `None` when a replay could not reserve the memory.
    pub(crate) reservation: Option<Reservation>,
    /// Set until it is known whether the request repeats an entry of the previous run.
    pub(crate) duplicate_check: Option<DuplicateCheck>,
    /// For metrics: the room that its series may need.
    pub(crate) claim: Option<SeriesClaim>,
    /// Set when the sender waits until its records are stored.
    pub(crate) on_verdict: Option<OnVerdict>,
    /// See [`SeriesNote::RemoteSides`](crate::SeriesNote::RemoteSides).
    pub(crate) remote_sides: Option<(TenantId, Bytes)>,
}

/// Answers a sender, and tells it of the points that were dropped.
pub(crate) type OnVerdict = Box<dyn FnOnce(Option<&SeriesVerdict>) + Send>;

/// What is needed to decide whether a request is a retry, and to count it then.
pub(crate) struct DuplicateCheck {
    pub(crate) key: RequestKey,
    pub(crate) received: u32,
    pub(crate) sums: RequestSums,
}

#[derive(Default)]
pub(crate) struct StoreQueue {
    state: Mutex<QueueState>,
    changed: Condvar,
    /// Bytes of the bodies in it, for each signal. Read without the lock.
    bytes: [AtomicU64; Telemetry::ALL.len()],
    /// Like `bytes`, including the step that the writer works on.
    unstored_bytes: [AtomicU64; Telemetry::ALL.len()],
}

#[derive(Default)]
struct QueueState {
    pending: VecDeque<PendingRequest>,
    /// The memory that they hold.
    reserved_bytes: u64,
    is_closed: bool,
}

impl PendingRequest {
    /// Takes the dropped points out of a replayed request.
    pub(crate) fn apply_verdict(&mut self, verdict: &SeriesVerdict) {
        self.records = self.records.saturating_sub(verdict.count());
        self.rejected.extend(&verdict.ordinals);
        self.rejected.sort_unstable();
    }

    fn reserved_bytes(&self) -> u64 {
        self.reservation.as_ref().map_or(0, Reservation::bytes)
    }
}

impl StoreQueue {
    /// The memory that the waiting requests hold.
    pub(crate) fn reserved_bytes(&self) -> u64 {
        self.state.lock().reserved_bytes
    }

    pub(crate) fn push(&self, pending: PendingRequest) {
        let mut state = self.state.lock();
        let bytes = pending.message.len() as u64;
        self.bytes[signal_index(pending.signal)].fetch_add(bytes, Ordering::Relaxed);
        self.unstored_bytes[signal_index(pending.signal)].fetch_add(bytes, Ordering::Relaxed);
        state.reserved_bytes += pending.reserved_bytes();
        state.pending.push_back(pending);
        // One reader sleeps at most, and only when the queue was empty.
        if state.pending.len() == 1 {
            self.changed.notify_one();
        }
    }

    /// Waits for requests and takes a step's worth of them; `None` when the queue is closed and empty.
    pub(crate) fn take(&self) -> Option<Vec<PendingRequest>> {
        let mut state = self.state.lock();
        loop {
            if !state.pending.is_empty() {
                let step = take_step(&mut state.pending);
                for pending in &step {
                    state.reserved_bytes -= pending.reserved_bytes();
                    self.bytes[signal_index(pending.signal)].fetch_sub(pending.message.len() as u64, Ordering::Relaxed);
                }
                return Some(step);
            }
            if state.is_closed {
                return None;
            }
            self.changed.wait(&mut state);
        }
    }

    /// Says that the step which was taken last is stored. Only the writer calls this and [`StoreQueue::take`].
    pub(crate) fn note_stored(&self) {
        let _state = self.state.lock();
        for (unstored, waiting) in self.unstored_bytes.iter().zip(&self.bytes) {
            unstored.store(waiting.load(Ordering::Relaxed), Ordering::Relaxed);
        }
    }

    /// True when a request is small and would be stored at once, so that its sender can wait until it is searchable.
    pub(crate) fn stores_at_once(&self, pending: &PendingRequest) -> bool {
        let unstored = self.unstored_bytes.each_ref().map(|bytes| bytes.load(Ordering::Relaxed));
        unstored[signal_index(pending.signal)] + pending.message.len() as u64 <= SEARCHABLE_FIRST_BYTES
            && unstored.iter().sum::<u64>() <= SEARCHABLE_FIRST_QUEUE_BYTES
    }

    /// Sleeps until something changes or `at_most` has passed. True when the queue is closed.
    pub(crate) fn pause(&self, at_most: Duration) -> bool {
        let mut state = self.state.lock();
        if state.is_closed {
            return true;
        }
        self.changed.wait_for(&mut state, at_most);
        state.is_closed
    }

    pub(crate) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_all();
    }

    pub(crate) fn len(&self) -> usize {
        self.state.lock().pending.len()
    }

    /// Bytes of the bodies of a signal that wait.
    pub(crate) fn bytes(&self, signal: Telemetry) -> u64 {
        self.bytes[signal_index(signal)].load(Ordering::Relaxed)
    }
}

/// At least one request, and more while their bodies stay under the step's limit.
fn take_step(pending: &mut VecDeque<PendingRequest>) -> Vec<PendingRequest> {
    let mut bytes = 0u64;
    let count = pending
        .iter()
        .take_while(|request| {
            let fits = bytes < WRITER_STEP_BYTES;
            bytes += request.message.len() as u64;
            fits
        })
        .count();
    pending.drain(..count).collect()
}
