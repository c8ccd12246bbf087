//! The engine: operations are decided under one lock and are durable before they are acknowledged.
//!
//! An operation decides under the lock, and applies and logs its edits in the same step, so the log holds them in the
//! order in which they took effect. A callback notifies the caller once they are durable. Anything a later operation has
//! seen is therefore durable before its own response.
//!
//! Always true:
//! - no file is touched under the lock, only the log's queue;
//! - an operation that the log refuses changes nothing;
//! - changes that the log accepted but failed to write are written before anything else ([`EngineShared::log`]),
//!   entry by entry and in order, so that every prefix of the log describes a state that existed.
//!
//! Start at [`Engine::publish`], [`Engine::pull`] and [`Engine::settle`].

use crate::QueueError;
use crate::checkpoint::MaintenanceLock;
use crate::clocks::{Clocks, Now};
use crate::deferred::{Backlog, Cause, Chunk};
use crate::edit::Edit;
use crate::limits::UNREADABLE_AFTER;
use crate::message::Message;
use crate::name::Name;
use crate::open_message::OpenMessage;
use crate::part::Part;
use crate::settings::EngineSettings;
use crate::state::{Next, QueueState};
use crate::subscription::{Subscription, SubscriptionCounts};
use basics::{Disk, Reservation, TenantName};
use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use std::io::ErrorKind::NotFound;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use wal::{Completion, NewEntry, Wal, WalStats};

/// Kinds of entries in the log.
pub(crate) const ENTRY_EDITS: u8 = 1;
pub(crate) const ENTRY_MESSAGES: u8 = 2;
/// Holds nothing; its position tells what came before it.
pub(crate) const ENTRY_MARK: u8 = 3;

/// Called when an operation is durable or has failed.
pub type WhenDurable = Box<dyn FnOnce(Result<(), QueueError>) + Send>;
/// Called with the number of a subscription that may have messages to hand out.
pub type OnReady = Box<dyn Fn(u32) + Send + Sync>;

/// A queue for many tenants, topics and subscriptions. Clones share it.
#[derive(Clone)]
pub struct Engine {
    pub(crate) shared: Arc<EngineShared>,
}

pub(crate) struct EngineShared {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) clocks: Clocks,
    /// See [`Engine::end_retention_by`].
    pub(crate) retention_clock: std::sync::OnceLock<Arc<dyn basics::Clock>>,
    pub(crate) run_id: u64,
    pub(crate) settings: EngineSettings,
    pub(crate) parts_dir: PathBuf,
    pub(crate) wal: Wal,
    pub(crate) state: Mutex<QueueState>,
    pub(crate) on_ready: OnReady,
    /// Too little of the disk is free for publishes.
    pub(crate) is_disk_full: AtomicBool,
    /// A publish was refused for lack of space, so settled messages should be freed soon.
    pub(crate) is_space_wanted: AtomicBool,
    /// Bytes of all parts, as of the last check.
    pub(crate) stored_bytes: AtomicU64,
    /// For the messages in memory.
    pub(crate) memory: Mutex<Reservation>,
    pub(crate) maintenance: MaintenanceLock,
}

impl EngineShared {
    pub(crate) fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock()
    }

    pub(crate) fn now(&self) -> Now {
        self.clocks.now()
    }

    /// Appends an entry, after the changes that the log failed to write. On an error it was not appended.
    pub(crate) fn log(
        self: &Arc<Self>,
        state: &mut QueueState,
        entry: NewEntry,
        done: Completion,
    ) -> Result<(), QueueError> {
        while let Some((number, edits)) = state.unwritten.pop_first() {
            let appended = self.append_edits(number, edits.clone(), Box::new(|_| ()));
            if appended.is_err() {
                state.unwritten.insert(number, edits);
            }
            appended?;
        }
        self.wal.append(entry, done).map_err(QueueError::Refused)
    }

    /// Logs the changes of one operation. When the write fails later, they are the first thing that is written again.
    fn log_edits(self: &Arc<Self>, state: &mut QueueState, edits: Bytes, done: WhenDurable) -> Result<(), QueueError> {
        let number = state.next_entry();
        let (entry, when_written) = self.entry_of_edits(number, edits, done);
        self.log(state, entry, when_written)
    }

    fn append_edits(self: &Arc<Self>, number: u64, edits: Bytes, done: WhenDurable) -> Result<(), QueueError> {
        let (entry, when_written) = self.entry_of_edits(number, edits, done);
        self.wal.append(entry, when_written).map_err(QueueError::Refused)
    }

    fn entry_of_edits(self: &Arc<Self>, number: u64, edits: Bytes, done: WhenDurable) -> (NewEntry, Completion) {
        let entry = NewEntry { kind: ENTRY_EDITS, slices: vec![edits.clone()] };
        let owner = self.clone();
        let when_written: Completion = Box::new(move |outcome| {
            if outcome.is_err() {
                let mut state = owner.lock();
                state.failed_entries += 1;
                state.unwritten.insert(number, edits);
            }
            done(outcome.map(drop).map_err(QueueError::OutcomeUnknown));
        });
        (entry, when_written)
    }

    /// Logs a change and applies it. On an error nothing has changed.
    pub(crate) fn change(
        self: &Arc<Self>,
        state: &mut QueueState,
        edit: Edit,
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        let mut bytes = Vec::new();
        edit.write(&mut bytes);
        self.log_edits(state, Bytes::from(bytes), done)?;
        state.apply(edit);
        Ok(())
    }
}

/// What one operation changes about the messages of a subscription: applied at once, logged together.
pub(crate) struct Changes<'s> {
    pub(crate) state: &'s mut QueueState,
    subscription: u32,
    bytes: Vec<u8>,
    /// Undoes the changes, when applied from the last one to the first.
    undo: Vec<Edit>,
    counts: SubscriptionCounts,
}

impl<'s> Changes<'s> {
    pub(crate) fn new(state: &'s mut QueueState, subscription: u32) -> Changes<'s> {
        let counts = state.subscriptions.get(&subscription).map(|of| of.counts).unwrap_or_default();
        Changes { state, subscription, bytes: Vec::new(), undo: Vec::new(), counts }
    }

    pub(crate) fn subscription(&mut self) -> Option<&mut Subscription> {
        self.state.subscriptions.get_mut(&self.subscription)
    }

    /// Moves the cursor.
    pub(crate) fn move_cursor(&mut self, next: u64) {
        let subscription = self.subscription;
        let Some(before) = self.subscription().map(|of| of.next) else { return };
        self.make(Edit::Cursor { subscription, next }, Edit::Cursor { subscription, next: before });
    }

    /// Records the state of an open message.
    pub(crate) fn open(&mut self, sequence: u64, message: OpenMessage) {
        let before = self.restoring(sequence);
        self.make(Edit::Open { subscription: self.subscription, sequence, message }, before);
    }

    /// Settles a message.
    pub(crate) fn settle(&mut self, sequence: u64) {
        let before = self.restoring(sequence);
        self.make(Edit::Settled { subscription: self.subscription, sequence }, before);
    }

    /// Records which messages of a chunk are deferred.
    pub(crate) fn put_chunk(&mut self, cause: Cause, chunk: Chunk) {
        let subscription = self.subscription;
        let Some(before) = self.subscription().map(|of| of.deferred(cause).chunk(chunk.first)) else { return };
        self.make(Edit::Chunk { subscription, cause, chunk }, Edit::Chunk { subscription, cause, chunk: before });
    }

    /// Records where the deferred messages of an ordering key lie.
    pub(crate) fn put_backlog(&mut self, key: u64, backlog: Backlog) {
        let subscription = self.subscription;
        let Some(before) = self.subscription().map(|of| of.backlog(key)) else { return };
        self.make(Edit::Backlog { subscription, key, backlog }, Edit::Backlog { subscription, key, backlog: before });
    }

    /// Returns the edit that restores a message's current state.
    fn restoring(&mut self, sequence: u64) -> Edit {
        let subscription = self.subscription;
        match self.subscription().and_then(|of| of.get(sequence).cloned()) {
            Some(message) => Edit::Open { subscription, sequence, message },
            None => Edit::Settled { subscription, sequence },
        }
    }

    fn make(&mut self, edit: Edit, undo: Edit) {
        edit.write(&mut self.bytes);
        self.undo.push(undo);
        self.state.apply(edit);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Hands the changes to the log. When it does not take them, they are undone.
    pub(crate) fn log(mut self, shared: &Arc<EngineShared>, done: WhenDurable) -> Result<(), QueueError> {
        let bytes = Bytes::from(std::mem::take(&mut self.bytes));
        let outcome = shared.log_edits(self.state, bytes, done);
        if outcome.is_err() {
            let undo = std::mem::take(&mut self.undo);
            for edit in undo.into_iter().rev() {
                self.state.apply(edit);
            }
            let counts = self.counts;
            if let Some(subscription) = self.subscription() {
                subscription.counts = counts;
            }
        }
        outcome
    }
}

/// A group of messages that has to be read from disk before an operation can go on.
#[derive(Debug)]
pub struct UnreadGroup {
    pub(crate) part: Arc<Part>,
    pub(crate) index: usize,
}

impl UnreadGroup {
    /// The memory that it takes when it is read.
    pub fn bytes(&self) -> u64 {
        self.part.groups.get(self.index).map_or(0, |group| group.bytes.into())
    }
}

impl Engine {
    /// Stops accepting operations. The log's threads write what is queued and exit.
    pub fn close(&self) {
        self.shared.wal.close();
    }

    /// Figures of the log.
    pub fn log_stats(&self) -> WalStats {
        self.shared.wal.stats()
    }

    /// Tells whether publishes are refused since too little of the disk is free.
    pub fn is_disk_full(&self) -> bool {
        self.shared.is_disk_full.load(Ordering::Relaxed)
    }

    /// Reads a group into memory; blocks on the disk. A damaged group is skipped from then on.
    ///
    /// # Errors
    /// When the disk fails; a retry may succeed.
    pub fn read(&self, group: &UnreadGroup) -> Result<(), QueueError> {
        let part = &group.part;
        let index = group.index;
        match self.read_group(part, index) {
            Ok(messages) => {
                self.shared.lock().cache.add(part.id, index, messages, self.shared.settings.table_bytes_max / 4);
                Ok(())
            }
            Err(error) => {
                let is_gone = matches!(&error, QueueError::Disk { source, .. } if source.kind() == NotFound);
                if is_gone || matches!(error, QueueError::Corrupt { .. }) {
                    self.note_damage(part, index);
                    return Ok(());
                }
                // Rewritten or freed while it was read: the caller looks again and finds another one.
                if self.shared.lock().is_present(part) { Err(error) } else { Ok(()) }
            }
        }
    }

    /// Marks a group as damaged, so that it is skipped.
    pub(crate) fn note_damage(&self, part: &Part, index: usize) {
        let mut state = self.shared.lock();
        if !state.is_present(part) {
            return;
        }
        if let Some(topic) = state.topics.get_mut(&part.topic)
            && let Some(damaged) = part.groups.get(index)
            && !damaged.is_damaged.swap(true, Ordering::Relaxed)
        {
            topic.counts.damaged += u64::from(damaged.count);
        }
    }

    /// Reads a group from its part. If reads keep failing while the disk accepts writes, the group counts as damaged.
    pub(crate) fn read_group(&self, part: &Part, index: usize) -> Result<Vec<Message>, QueueError> {
        let outcome = part.read_group(self.shared.disk.as_ref(), &self.shared.parts_dir, index);
        let Some(group) = part.groups.get(index) else { return outcome };
        let is_failure = matches!(&outcome, Err(QueueError::Disk { source, .. }) if source.kind() != NotFound);
        if !is_failure {
            group.failing_since.store(0, Ordering::Relaxed);
            return outcome;
        }
        let now = u64::try_from(self.shared.clocks.monotonic().as_nanos()).unwrap_or(u64::MAX).max(1);
        let begun = group.failing_since.compare_exchange(0, now, Ordering::Relaxed, Ordering::Relaxed);
        let failing_for = Duration::from_nanos(now.saturating_sub(begun.map_or_else(|since| since, |_| now)));
        if failing_for < UNREADABLE_AFTER || self.shared.try_log().is_err() {
            return outcome;
        }
        let path = part.path(&self.shared.parts_dir);
        Err(QueueError::Corrupt { path, reason: "a group of messages cannot be read" })
    }

    /// The first message of a topic from `sequence` on; blocks on the disk.
    pub(crate) fn fetch_from(&self, topic: u32, sequence: u64) -> Result<Option<Message>, QueueError> {
        loop {
            let found = self.shared.lock().next_message(topic, sequence);
            match found {
                Next::Message(message) => return Ok(Some(message)),
                Next::End => return Ok(None),
                Next::Unread(part, index) => self.read(&UnreadGroup { part, index })?,
            }
        }
    }
}

impl QueueState {
    /// The number of a topic.
    pub(crate) fn topic_id(&self, tenant: &TenantName, name: &Name) -> Result<u32, QueueError> {
        let id = self.names.get(tenant).and_then(|names| names.get(name));
        id.copied().ok_or_else(|| QueueError::NoTopic(name.to_string()))
    }

    /// The number of a subscription.
    pub(crate) fn subscription_id(&self, subscription: &SubscriptionRef<'_>) -> Result<u32, QueueError> {
        let topic = self.topics.get(&self.topic_id(subscription.tenant, subscription.topic)?);
        let found = topic.and_then(|topic| topic.subscriptions.get(subscription.subscription).copied());
        found.ok_or_else(|| QueueError::NoSubscription(subscription.subscription.to_string()))
    }
}

/// Identifies a subscription.
#[derive(Debug, Clone, Copy)]
pub struct SubscriptionRef<'a> {
    /// The tenant that owns it.
    pub tenant: &'a TenantName,
    /// Its topic.
    pub topic: &'a Name,
    /// Its name.
    pub subscription: &'a Name,
}

/// Like [`SubscriptionRef`], but owned.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SubscriptionId {
    /// The tenant that owns it.
    pub tenant: TenantName,
    /// Its topic.
    pub topic: Name,
    /// Its name.
    pub subscription: Name,
}

impl SubscriptionRef<'_> {
    /// Copies the names.
    pub fn to_id(self) -> SubscriptionId {
        SubscriptionId {
            tenant: self.tenant.clone(),
            topic: self.topic.clone(),
            subscription: self.subscription.clone(),
        }
    }
}

impl SubscriptionId {
    /// Borrows the names.
    pub fn as_ref(&self) -> SubscriptionRef<'_> {
        SubscriptionRef { tenant: &self.tenant, topic: &self.topic, subscription: &self.subscription }
    }
}
