//! The entries of the write-ahead log that are not yet in the bucket, and the senders that wait for them to get there.
//!
//! Always true:
//! - the log is not trimmed beyond the position that [`Outbox::confirm`] got;
//! - an entry is handed out only after the store writer has handled it, so one that repeats another is known and left out;
//! - each waiting sender is answered once: when its entry is confirmed, at its deadline, or when the outbox closes.
//!
//! Not done here: talking to the bucket. `replication` does that. Start at [`Outbox::read`].

use crate::entry::{IngestEntry, entry_kind};
use crate::limits::{BUCKET_WAIT, BUCKET_WAITERS_MAX, OUTBOX_BYTES_MAX, OUTBOX_SHARE_OF_BUDGET};
use crate::telemetry_log::TelemetryLog;
use basics::{MemoryBudget, Reservation, TenantId, Timestamp, ignore_error};
use bytes::Bytes;
use model::Telemetry;
use parking_lot::{Mutex, MutexGuard};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use wal::{NewEntry, Position, WalError};

/// The memory of a kept entry besides its body.
const ENTRY_OVERHEAD_BYTES: u64 = 256;

/// The publisher's handle on the log.
#[derive(Clone)]
pub struct Outbox {
    log: Arc<TelemetryLog>,
    shared: Arc<OutboxState>,
}

/// What [`Outbox::read`] found.
#[derive(Debug, Default)]
pub struct OutboxEntries {
    /// The positions that were read. Those of repeated requests and of lost entries have no entry.
    pub positions: Range<u64>,
    /// The entries, each with its position.
    pub entries: Vec<(u64, NewEntry)>,
}

/// Called with true when an entry is in the bucket, and with false when the wait for that has ended.
type OnPublished = Box<dyn FnOnce(bool) + Send>;

/// The part of an [`Outbox`] that the log owns.
pub(crate) struct OutboxState {
    senders_wait: bool,
    wake: Box<dyn Fn() + Send + Sync>,
    queues: Mutex<Queues>,
}

struct Queues {
    /// Everything before this position is in the bucket.
    published: u64,
    /// The position after the last entry that is not the process's own telemetry.
    sent_end: u64,
    /// The newest entries, without gaps. Reading them from the log would scan their segment from its start each time.
    recent: VecDeque<(u64, NewEntry)>,
    recent_memory: Reservation,
    /// The position and the deadline of each waiting sender, oldest first.
    waiters: VecDeque<(u64, Duration, OnPublished)>,
    /// A sender has met its deadline, and nothing was published since.
    is_stalled: bool,
    is_closed: bool,
}

impl Outbox {
    /// Keeps the log until it is published. With `senders_wait`, requests are answered only then, and `wake` is called when one
    /// waits. Call it once, before the log takes entries.
    pub fn new(
        log: Arc<TelemetryLog>,
        budget: &MemoryBudget,
        senders_wait: bool,
        wake: Box<dyn Fn() + Send + Sync>,
    ) -> Outbox {
        let memory = budget.share(OUTBOX_BYTES_MAX.min(budget.limit_bytes() / OUTBOX_SHARE_OF_BUDGET));
        let queues = Mutex::new(Queues {
            published: log.replay.start,
            sent_end: log.replay.end,
            recent: VecDeque::new(),
            recent_memory: memory.try_reserve(0).expect("nothing always fits"),
            waiters: VecDeque::new(),
            is_stalled: false,
            is_closed: false,
        });
        let shared = Arc::new(OutboxState { senders_wait, wake, queues });
        assert!(log.outbox.set(shared.clone()).is_ok(), "a log has one outbox");
        Outbox { log, shared }
    }

    /// The positions that the log held when it was opened.
    pub fn opened_with(&self) -> Range<u64> {
        self.log.replay.clone()
    }

    /// The positions that [`Outbox::read`] has yet to hand out.
    pub fn ready(&self) -> Range<u64> {
        let published = self.shared.published();
        published..self.log.stored().max(published)
    }

    /// True when every durable entry is published.
    pub fn is_empty(&self) -> bool {
        self.shared.published() >= self.log.kept().end
    }

    /// True when an entry is unpublished that is not the process's own telemetry.
    pub fn has_sent_data(&self) -> bool {
        let queues = self.shared.lock();
        queues.sent_end > queues.published
    }

    /// True when a sender waits.
    pub fn has_waiters(&self) -> bool {
        !self.shared.lock().waiters.is_empty()
    }

    /// The approximate disk space of the entries that are ready.
    pub fn ready_bytes(&self) -> u64 {
        let ready = self.ready();
        let positions = self.log.positions();
        let bytes = positions.signals.iter().map(|signal| signal.entries.bytes_from(ready.start));
        if ready.is_empty() { 0 } else { bytes.sum() }
    }

    /// The stores need no entry before this position beside the manifests that they have from now on.
    pub fn released(&self) -> u64 {
        self.log.positions().released()
    }

    /// Returns the oldest unpublished entries: about `bytes_max` of them, and at least one if there is any. They are returned again
    /// until they are confirmed.
    ///
    /// # Errors
    /// When the disk cannot be read.
    pub fn read(&self, bytes_max: u64) -> Result<OutboxEntries, WalError> {
        let ready = self.ready();
        let mut read = match self.shared.recent(&ready, bytes_max) {
            Some(read) => read,
            None => self.read_log(&ready, bytes_max)?,
        };
        let repeats = self.log.retries.repeats_within(&read.positions);
        read.entries.retain(|(position, _)| repeats.binary_search(position).is_err());
        Ok(read)
    }

    fn read_log(&self, ready: &Range<u64>, bytes_max: u64) -> Result<OutboxEntries, WalError> {
        let mut reader = self.log.wal.reader(Position(ready.start));
        let mut entries = Vec::new();
        let mut next = ready.start;
        let mut bytes = 0;
        while next < ready.end && bytes < bytes_max {
            match reader.next() {
                Ok(Some(entry)) if entry.position.0 < ready.end => {
                    next = entry.position.0 + 1;
                    bytes = bytes + entry.body.len() as u64 + ENTRY_OVERHEAD_BYTES;
                    entries.push((entry.position.0, NewEntry { kind: entry.kind, slices: vec![entry.body.into()] }));
                }
                Ok(Some(_) | None) => next = ready.end,
                // The log counts them as lost.
                Err(WalError::Lost { last, .. }) => next = ready.end.min(last.0 + 1),
                Err(error) => return Err(error),
            }
        }
        Ok(OutboxEntries { positions: ready.start..next, entries })
    }

    /// Notes that everything before `next` is in the bucket. Answers the senders that waited for it, and trims the log if it was
    /// kept for the bucket alone.
    pub fn confirm(&self, next: u64) {
        let mut queues = self.shared.lock();
        let before = queues.published;
        queues.published = before.max(next);
        queues.is_stalled = false;
        while let Some((_, entry)) = queues.recent.pop_front_if(|(position, _)| *position < next) {
            let kept_bytes = queues.recent_memory.bytes().saturating_sub(entry_memory(&entry));
            queues.recent_memory.shrink_to(kept_bytes);
        }
        let (answered, waiting): (VecDeque<_>, _) = queues.waiters.drain(..).partition(|waiter| waiter.0 < next);
        queues.waiters = waiting;
        drop(queues);
        for (_, _, respond) in answered {
            respond(true);
        }
        let released = self.released();
        if before < released && (next >= released || !self.log.wal.is_same_segment(Position(before), Position(next))) {
            ignore_error(self.log.trim(), "the next seal trims again, and reports the error");
        }
    }

    /// Refuses the senders whose deadline has passed. Call it regularly.
    pub fn expire_waiters(&self) {
        let now = self.log.clock.monotonic();
        let mut queues = self.shared.lock();
        let count = queues.waiters.iter().take_while(|(_, deadline, _)| *deadline <= now).count();
        let expired: Vec<_> = queues.waiters.drain(..count).collect();
        queues.is_stalled |= count > 0;
        drop(queues);
        for (_, _, respond) in expired {
            respond(false);
        }
    }

    /// True while requests are refused because senders have waited in vain.
    pub fn is_stalled(&self) -> bool {
        self.shared.lock().is_stalled
    }

    /// Says that nothing more will be published: stops admission, and refuses the senders that wait.
    pub fn close(&self) {
        self.log.stop_admission();
        let mut queues = self.shared.lock();
        queues.is_closed = true;
        let waiters = std::mem::take(&mut queues.waiters);
        drop(queues);
        for (_, _, respond) in waiters {
            respond(false);
        }
    }
}

impl OutboxState {
    pub(crate) fn published(&self) -> u64 {
        self.lock().published
    }

    /// True when a new request of this tenant would wait in vain. It is refused before it takes space in the log.
    pub(crate) fn refuses(&self, tenant: TenantId) -> bool {
        self.makes_wait(tenant) && self.lock().is_stalled
    }

    /// Keeps an entry that has just become durable, if there is memory for it.
    pub(crate) fn note_durable(&self, position: u64, tenant: TenantId, entry: NewEntry) {
        let queues = &mut *self.lock();
        if tenant != TenantId::SELF {
            queues.sent_end = position + 1;
        }
        let memory = &mut queues.recent_memory;
        if memory.grow_if_free_to(memory.bytes() + entry_memory(&entry)) {
            queues.recent.push_back((position, entry));
        } else {
            memory.shrink_to(0);
            queues.recent.clear();
        }
    }

    /// Wakes the publisher if a sender waits.
    pub(crate) fn note_stored(&self) {
        if self.senders_wait && !self.lock().waiters.is_empty() {
            (self.wake)();
        }
    }

    /// The process's own telemetry never waits: it must be able to report that the bucket is away.
    fn makes_wait(&self, tenant: TenantId) -> bool {
        self.senders_wait && tenant != TenantId::SELF
    }

    /// The first of `ready`, if they are in memory.
    fn recent(&self, ready: &Range<u64>, bytes_max: u64) -> Option<OutboxEntries> {
        let mut taken = Vec::new();
        let mut bytes = 0;
        for ((position, entry), wanted) in self.lock().recent.iter().zip(ready.clone()) {
            if *position != wanted || bytes >= bytes_max {
                break;
            }
            bytes += entry_memory(entry);
            taken.push((wanted, entry.clone()));
        }
        let positions = ready.start..ready.start + taken.len() as u64;
        (ready.is_empty() || !positions.is_empty()).then_some(OutboxEntries { positions, entries: taken })
    }

    fn lock(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock()
    }
}

impl TelemetryLog {
    /// Calls `respond` once the entry at `position` may be acknowledged, or with false when it may not.
    pub(crate) fn when_safe(&self, tenant: TenantId, position: u64, respond: impl FnOnce(bool) + Send + 'static) {
        let Some(outbox) = self.outbox.get().filter(|outbox| outbox.makes_wait(tenant)) else { return respond(true) };
        let mut queues = outbox.lock();
        let is_published = position < queues.published;
        if is_published || queues.is_closed || queues.waiters.len() >= BUCKET_WAITERS_MAX {
            drop(queues);
            return respond(is_published);
        }
        queues.waiters.push_back((position, self.clock.monotonic() + BUCKET_WAIT, Box::new(respond)));
        drop(queues);
        (outbox.wake)();
    }
}

/// A request of metrics without any: one resource with nothing in it.
pub(crate) const BLANK_REQUEST: &[u8] = &[0x0a, 0];

/// An entry that only takes up a position.
pub fn blank_entry(received_at: Timestamp) -> NewEntry {
    let header = IngestEntry {
        tenant: TenantId::SELF,
        format: crate::Format::Protobuf,
        coding: codecs::inflate::Coding::Identity,
        received_at,
        received: 0,
        head_bytes: 0,
        rejections: Vec::new(),
        message: String::new(),
        has_untimed: true,
        may_be_duplicate: false,
        written: codecs::remote_write::WrittenCounts::default(),
        left_out: None,
        series: None,
        repeated_calls: Vec::new(),
        gateway_notes: Bytes::new(),
    };
    let slices = vec![header.encode_header().into(), Bytes::from_static(BLANK_REQUEST)];
    NewEntry { kind: entry_kind(Telemetry::Metrics), slices }
}

fn entry_memory(entry: &NewEntry) -> u64 {
    entry.slices.iter().map(|slice| slice.len() as u64).sum::<u64>() + ENTRY_OVERHEAD_BYTES
}
