//! Checkpoints: recent messages move to parts, unneeded parts are deleted and the state is rewritten, so that the log
//! can be trimmed.
//!
//! The order of the steps makes a crash at any moment harmless:
//! 1. a mark in the log (`messages_from`) selects the messages to move: all before it;
//! 2. they are written to new parts, which nothing references yet;
//! 3. the parts replace them in memory, and a second mark (`edits_from`) sets where the replay of changes starts;
//! 4. the state is encoded piece by piece ([`crate::snapshot`]), and the log is written up to the last piece;
//! 5. the state file references the new parts instead of the old ones;
//! 6. the log is trimmed, and unreferenced files are removed.
//!
//! Publishers and consumers continue meanwhile: the engine's lock is held for one topic or a few messages at a time.
//!
//! A failed checkpoint changes nothing that was durable, and is retried after a pause. If only some topics' parts
//! cannot be written, the others proceed: the messages of the failed topics stay in memory and in the log.

use crate::QueueError;
use crate::clocks::Now;
use crate::compaction::{CompactionInput, Job, KeptMessages};
use crate::deferred::Cause;
use crate::edit::Edit;
use crate::engine::{ENTRY_MARK, Engine, EngineShared};
use crate::limits::{
    PART_BYTES, RECLAIM_PAUSE, REPLAY_BYTES, RETRY_PAUSE_MAX, RETRY_PAUSE_MIN, SEAL_BYTES, STATE_AGE_MAX,
    STATE_BYTES_MAX,
};
use crate::message::Message;
use crate::part::{Part, PartWriter, part_path};
use crate::snapshot;
use crate::state::{QueueState, Remains};
use crate::state_file::{self, Positions};
use basics::ignore_error;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;
use wal::{NewEntry, Position, WalError};

/// State of the checkpoint thread, which no other thread reads.
#[derive(Debug)]
pub(crate) struct Maintenance {
    /// Files that the state file names until the next checkpoint is durable.
    garbage: Vec<Garbage>,
    made_at: Duration,
    /// The end of the log then.
    made_to: u64,
    /// Position of the first message that is in the log and not covered by the state file.
    messages_from: Position,
    /// Time of the last check for messages that can be freed.
    examined: Duration,
    /// Earliest time for a retry after a failure.
    retry_at: Duration,
    retry_pause: Duration,
    /// The subscription at which the next expiry scan resumes.
    pub(crate) expiry_from: u32,
}

impl Maintenance {
    pub(crate) fn new(messages_from: Position) -> Maintenance {
        Maintenance {
            garbage: Vec::new(),
            made_at: Duration::ZERO,
            made_to: 0,
            messages_from,
            examined: Duration::ZERO,
            retry_at: Duration::ZERO,
            retry_pause: RETRY_PAUSE_MIN,
            expiry_from: 0,
        }
    }
}

#[derive(Debug)]
struct Garbage {
    path: PathBuf,
    is_damaged: bool,
}

/// The checkpoint's plan for one topic.
struct TopicPlan {
    topic: u32,
    /// Messages up to here leave the memory.
    sealed_to: u64,
    messages: Vec<Message>,
    jobs: Vec<Job>,
    /// Some messages are not needed any more.
    frees: bool,
}

/// A topic's plan after its new parts were written.
struct TopicResult {
    topic: u32,
    sealed_to: u64,
    added: Vec<Part>,
    removed: Vec<Arc<Part>>,
    dropped: Vec<Arc<Part>>,
    /// Files that were created for it.
    begun: Vec<PathBuf>,
}

impl Engine {
    /// Maintains the files. One thread calls this a few times a second and may block on the disk. Returns whether it
    /// made a checkpoint.
    ///
    /// # Errors
    /// When the disk fails. Nothing is lost; the next call retries.
    pub fn maintain(&self) -> Result<bool, QueueError> {
        let mut maintenance = self.shared.maintenance.lock();
        // Two statements, so that the lock is released first.
        let remains = std::mem::take(&mut self.shared.lock().remains);
        drop(remains);
        self.limit_ids();
        // A log that refuses them may need this very checkpoint.
        ignore_error(self.store_clocks(), "the next maintenance pass retries");
        ignore_error(self.end_expired(&mut maintenance), "the next maintenance pass retries");
        if let Ok(bytes) = basics::DiskFloor::PUBLISHES.bytes_above(&*self.shared.disk, &self.shared.settings.dir) {
            self.shared.is_disk_full.store(bytes == 0, Ordering::Relaxed);
        }
        let steady = self.shared.clocks.monotonic();
        let log = self.shared.wal.stats();
        let is_changed = log.next.0 != maintenance.made_to;
        let is_old = steady.saturating_sub(maintenance.made_at) >= STATE_AGE_MAX;
        let recent_bytes = self.shared.lock().recent_bytes;
        let is_due = recent_bytes >= SEAL_BYTES.min(self.shared.settings.recent_bytes_max / 4)
            || log.used_bytes >= REPLAY_BYTES.min(log.limit_bytes / 2)
            || is_old;
        if steady < maintenance.retry_at || !((is_changed && is_due) || self.can_free(&mut maintenance, steady)) {
            return Ok(false);
        }
        maintenance.made_at = steady;
        let outcome = self.checkpoint_with(&mut maintenance);
        if outcome.is_ok() {
            maintenance.retry_pause = RETRY_PAUSE_MIN;
        } else {
            // No jitter is needed: this thread is the only one that retries on this disk.
            maintenance.retry_at = steady + maintenance.retry_pause;
            maintenance.retry_pause = (maintenance.retry_pause * 2).min(RETRY_PAUSE_MAX);
        }
        outcome.map(|()| true)
    }

    /// Periodically checks whether messages can be freed, even without writes, because retention ends with time.
    fn can_free(&self, maintenance: &mut Maintenance, steady: Duration) -> bool {
        let is_wanted = self.shared.is_space_wanted.load(Ordering::Relaxed);
        let pause = if is_wanted { RECLAIM_PAUSE } else { STATE_AGE_MAX };
        if steady.saturating_sub(maintenance.examined) < pause {
            return false;
        }
        maintenance.examined = steady;
        self.shared.is_space_wanted.store(false, Ordering::Relaxed);
        self.prune_ids();
        let ends = self.shared.lock().ends();
        self.plans(&ends).any(|plan| plan.frees)
    }

    /// Plans each topic up to its given last sequence, one topic at a time.
    fn plans<'p>(&'p self, ends: &'p [(u32, u64)]) -> impl Iterator<Item = TopicPlan> + 'p {
        let is_short_of_space = {
            let state = self.shared.lock();
            let used = state.stored_bytes() + state.recent_bytes;
            used > self.shared.settings.storage_bytes_max / 10 * 9 || self.shared.is_disk_full.load(Ordering::Relaxed)
        };
        let now = self.shared.now();
        let replay_time = now.shown(self.retention_time(now).min(now.steady));
        ends.iter().filter_map(move |(topic, sealed_to)| {
            plan(&self.shared.lock(), *topic, *sealed_to, now, replay_time, is_short_of_space)
        })
    }

    /// Makes a checkpoint at once.
    ///
    /// # Errors
    /// As [`Engine::maintain`].
    pub fn checkpoint(&self) -> Result<(), QueueError> {
        self.checkpoint_with(&mut self.shared.maintenance.lock())
    }

    fn checkpoint_with(&self, maintenance: &mut Maintenance) -> Result<(), QueueError> {
        let shared = &self.shared;
        let (ends, mark) = {
            let mut state = shared.lock();
            (state.ends(), shared.mark(&mut state)?)
        };
        let mut messages_from = wait_for(&mark)?;
        let plans: Vec<TopicPlan> = self.plans(&ends).collect();
        let mut results = Vec::new();
        let mut failure = None;
        for plan in plans {
            match self.write_parts(plan) {
                Ok(result) => results.push(result),
                Err(error) => {
                    // Its messages exist only in the log.
                    messages_from = maintenance.messages_from;
                    failure = Some(error);
                }
            }
        }
        let dir = &shared.parts_dir;
        if let Err(error) = shared.disk.sync_dir(dir) {
            for result in &results {
                self.remove_begun(&result.begun);
            }
            return Err(QueueError::disk("sync", dir)(error));
        }
        for result in results {
            let topic = result.topic;
            let is_dropping = !result.dropped.is_empty();
            let mut state = shared.lock();
            maintenance.garbage.extend(install(&mut state, result, dir, shared.now()));
            let subscriptions =
                state.topics.get(&topic).into_iter().flat_map(|topic| topic.subscriptions.values().copied());
            // Messages that waited for dropped ones may be due.
            let woken: Vec<u32> = if is_dropping { subscriptions.collect() } else { Vec::new() };
            let remains = std::mem::take(&mut state.remains);
            drop(state);
            drop(remains);
            for subscription in woken {
                (shared.on_ready)(subscription);
            }
        }
        self.prune_ids();
        let (failed_before, mark) = {
            let mut state = shared.lock();
            let orphans = std::mem::take(&mut state.orphans);
            maintenance.garbage.extend(orphans.iter().map(|part| part_garbage(part, dir)));
            shared.note_sizes(&state);
            (state.failed_entries, shared.mark(&mut state)?)
        };
        let edits_from = wait_for(&mark)?;
        let body = snapshot::body(shared, STATE_BYTES_MAX - state_file::HEADER_BYTES as u64);
        // Every change that the pieces reflect must also be in the log.
        let end = shared.try_log()?;
        if shared.lock().failed_entries != failed_before {
            return Err(QueueError::Refused(WalError::ReadOnly));
        }
        state_file::write(shared.disk.as_ref(), &shared.settings.dir, Positions { messages_from, edits_from }, &body)?;
        maintenance.messages_from = messages_from;
        shared.wal.trim(messages_from).map_err(QueueError::Log)?;
        self.remove_garbage(std::mem::take(&mut maintenance.garbage));
        failure.map_or(Ok(()), Err)?;
        maintenance.made_to = end.0 + 1;
        Ok(())
    }

    fn new_part(&self, result: &mut TopicResult) -> Result<PartWriter, QueueError> {
        let id = {
            let mut state = self.shared.lock();
            state.next_part += 1;
            state.next_part - 1
        };
        result.begun.push(part_path(&self.shared.parts_dir, result.topic, id));
        PartWriter::begin(self.shared.disk.as_ref(), &self.shared.parts_dir, result.topic, id)
    }

    /// Writes the new parts of a topic. On an error no file is left behind.
    fn write_parts(&self, plan: TopicPlan) -> Result<TopicResult, QueueError> {
        let TopicPlan { topic, sealed_to, messages, jobs, .. } = plan;
        let added = Vec::new();
        let removed = Vec::new();
        let dropped = Vec::new();
        let begun = Vec::new();
        let mut result = TopicResult { topic, sealed_to, added, removed, dropped, begun };
        let written = jobs.into_iter().try_for_each(|job| match job {
            Job::Free(part) => {
                result.removed.push(part);
                Ok(())
            }
            Job::Drop(part) => {
                result.dropped.push(part);
                Ok(())
            }
            Job::Rewrite { parts, kept } => self.rewrite(parts, kept.as_ref(), &mut result),
        });
        match written.and_then(|()| self.write_messages(messages, &mut result)) {
            Ok(()) => Ok(result),
            Err(error) => {
                self.remove_begun(&result.begun);
                Err(error)
            }
        }
    }

    fn remove_begun(&self, begun: &[PathBuf]) {
        for path in begun {
            ignore_error(self.shared.disk.remove_file(path), "the next start removes it");
        }
    }

    fn write_messages(&self, messages: Vec<Message>, result: &mut TopicResult) -> Result<(), QueueError> {
        let mut writer: Option<PartWriter> = None;
        for message in messages {
            if let Some(full) = writer.take_if(|writer| writer.bytes() >= PART_BYTES) {
                result.added.push(full.finish()?);
            }
            let open = match writer.take() {
                Some(open) => open,
                None => self.new_part(result)?,
            };
            writer.insert(open).push(message)?;
        }
        if let Some(last) = writer {
            result.added.push(last.finish()?);
        }
        Ok(())
    }

    /// Merges parts into a new one. If a group is damaged or unreadable, they are left unchanged.
    fn rewrite(
        &self,
        parts: Vec<Arc<Part>>,
        kept: Option<&KeptMessages>,
        result: &mut TopicResult,
    ) -> Result<(), QueueError> {
        let mut messages = Vec::new();
        for part in &parts {
            for index in 0..part.groups.len() {
                let group = match self.read_group(part, index) {
                    Ok(group) => group,
                    Err(error) => {
                        if matches!(error, QueueError::Corrupt { .. }) {
                            self.note_damage(part, index);
                        }
                        return Ok(());
                    }
                };
                messages.extend(group.into_iter().filter(|message| kept.is_none_or(|kept| kept.contains(message))));
            }
        }
        if !messages.is_empty() {
            let mut writer = self.new_part(result)?;
            for message in messages {
                writer.push(message)?;
            }
            result.added.push(writer.finish()?);
        }
        result.removed.extend(parts);
        Ok(())
    }

    fn remove_garbage(&self, garbage: Vec<Garbage>) {
        let disk = self.shared.disk.as_ref();
        for Garbage { path, is_damaged } in garbage {
            let kept = self.shared.settings.dir.join("damaged");
            let name = if is_damaged { path.file_name().map(|name| kept.join(name)) } else { None };
            match name {
                Some(name) => {
                    let moved = disk.create_dir_all(&kept).and_then(|()| disk.rename(&path, &name));
                    ignore_error(moved, "the next start removes it, and says so");
                }
                None => drop(ignore_error(disk.remove_file(&path), "the next start removes it")),
            }
        }
    }

    /// Stores the offset between the clocks if it has changed: leases and pauses use the steady clock.
    fn store_clocks(&self) -> Result<(), QueueError> {
        let mut state = self.shared.lock();
        let now = self.shared.now();
        if state.clocks.differ_from(now) {
            self.shared.change(&mut state, Edit::Clocks(now.stored()), Box::new(|_| ()))?;
        }
        Ok(())
    }
}

type Mark = Receiver<Result<Position, WalError>>;

impl EngineShared {
    /// Appends an empty entry. The result yields its position once it is durable.
    fn mark(self: &Arc<Self>, state: &mut QueueState) -> Result<Mark, QueueError> {
        let (sender, receiver) = sync_channel(1);
        let done = Box::new(move |outcome: Result<Position, WalError>| {
            ignore_error(sender.send(outcome).map_err(|_| "gone"), "the checkpoint was aborted");
        });
        self.log(state, NewEntry { kind: ENTRY_MARK, slices: Vec::new() }, done)?;
        Ok(receiver)
    }

    /// Blocks until the log has written everything queued, and returns its end position.
    pub(crate) fn try_log(self: &Arc<Self>) -> Result<Position, QueueError> {
        let mark = self.mark(&mut self.lock())?;
        wait_for(&mark)
    }

    /// Notes what is stored, for publishes and for the memory budget.
    pub(crate) fn note_sizes(&self, state: &QueueState) {
        self.stored_bytes.store(state.stored_bytes(), Ordering::Relaxed);
        self.memory.lock().shrink_to(state.recent_bytes);
    }
}

fn wait_for(mark: &Mark) -> Result<Position, QueueError> {
    match mark.recv() {
        Ok(Ok(position)) => Ok(position),
        Ok(Err(error)) => Err(QueueError::Refused(error)),
        Err(_) => Err(QueueError::Refused(WalError::Closed)),
    }
}

impl QueueState {
    /// The last sequence of each topic.
    fn ends(&self) -> Vec<(u32, u64)> {
        self.topics.iter().map(|(id, topic)| (*id, topic.next - 1)).collect()
    }
}

/// Plans one topic; `None` when there is nothing to do.
fn plan(
    state: &QueueState,
    id: u32,
    sealed_to: u64,
    now: Now,
    replay_time: basics::Timestamp,
    is_short_of_space: bool,
) -> Option<TopicPlan> {
    let topic = state.topics.get(&id)?;
    let subscriptions = topic.subscriptions.values().filter_map(|id| state.subscriptions.get(id)).collect();
    let evaluated = CompactionInput { topic, subscriptions, now, replay_time, sealed_to, is_short_of_space };
    let (jobs, messages) = evaluated.decide();
    let frees = messages.len() < topic.recent.partition_point(|message| message.sequence() <= sealed_to)
        || jobs.iter().any(|job| !matches!(job, Job::Rewrite { kept: None, .. }));
    let is_idle = jobs.is_empty() && topic.recent.is_empty();
    (!is_idle).then_some(TopicPlan { topic: id, sealed_to, messages, jobs, frees })
}

/// Replaces old parts with new ones. Returns the files that can be deleted once the state file is updated.
fn install(state: &mut QueueState, result: TopicResult, dir: &Path, now: Now) -> Vec<Garbage> {
    let TopicResult { topic: id, sealed_to, added, removed, dropped, .. } = result;
    let Some(topic) = state.topics.get_mut(&id) else {
        // The topic was deleted meanwhile, so its new parts are garbage.
        return added.iter().map(|part| part_garbage(part, dir)).collect();
    };
    let subscriptions: Vec<u32> = topic.subscriptions.values().copied().collect();
    let expired_before: Vec<u64> =
        subscriptions.iter().map(|subscription| expired_count(state, id, *subscription, now)).collect();
    let Some(topic) = state.topics.get_mut(&id) else { return Vec::new() };
    for part in removed.iter().chain(&dropped) {
        topic.remove_part(part);
    }
    for part in added {
        topic.add_part(Arc::new(part));
    }
    topic.wanted_bytes = 0;
    topic.counts.dropped += dropped.iter().map(|part| part.count()).sum::<u64>();
    let (forgotten, freed) = topic.forget_recent(sealed_to);
    state.remains.push(Remains::Messages(forgotten));
    state.recent_bytes -= freed;
    for part in &dropped {
        pass_over(state, &subscriptions, part);
    }
    // Those that expired and are gone stay counted.
    for (of, before) in subscriptions.iter().zip(expired_before) {
        let gone = before.saturating_sub(expired_count(state, id, *of, now));
        if let Some(subscription) = state.subscriptions.get_mut(of) {
            subscription.counts.expired += gone;
        }
    }
    removed.iter().chain(&dropped).map(|part| part_garbage(part, dir)).collect()
}

/// Messages that expired before the subscription looked at them.
fn expired_count(state: &QueueState, topic: u32, subscription: u32, now: Now) -> u64 {
    let cursor = state.subscriptions.get(&subscription).map_or(u64::MAX, |of| of.next);
    state.topics.get(&topic).map_or(0, |topic| topic.unseen_from(cursor, now).expired)
}

fn part_garbage(part: &Part, dir: &Path) -> Garbage {
    Garbage { path: part.path(dir), is_damaged: part.has_damage() }
}

/// Settles the messages of a part that was dropped, and releases those that waited for their keys.
fn pass_over(state: &mut QueueState, subscriptions: &[u32], part: &Part) {
    for id in subscriptions {
        let Some(subscription) = state.subscriptions.get_mut(id) else { continue };
        let mut open = Vec::new();
        let mut keys = BTreeSet::new();
        let mut dead = 0;
        for (sequence, message) in subscription.open_within(part.first()..=part.last()) {
            open.push(sequence);
            keys.insert(message.key);
            dead += u64::from(message.is_dead());
        }
        subscription.counts.dead_expired.dropped += dead;
        let next = subscription.next.max(part.last() + 1);
        let cursor = (subscription.next >= part.first()).then_some(Edit::Cursor { subscription: *id, next });
        let settled = open.into_iter().map(|sequence| Edit::Settled { subscription: *id, sequence });
        let chunks = Cause::ALL.into_iter().flat_map(|cause| {
            let chunks = subscription.deferred(cause).without(part.first()..=part.last());
            chunks.map(move |chunk| Edit::Chunk { subscription: *id, cause, chunk })
        });
        let edits: Vec<Edit> = settled.chain(cursor).chain(chunks).collect();
        for edit in edits {
            state.apply(edit);
        }
        for key in keys {
            let released = state.subscriptions.get(id).and_then(|subscription| subscription.released(key));
            if let Some((sequence, message)) = released {
                state.apply(Edit::Open { subscription: *id, sequence, message });
            }
        }
    }
}

/// State kept between checkpoints, behind a lock that only the checkpoint thread takes.
pub(crate) type MaintenanceLock = Mutex<Maintenance>;
