//! A checkpoint: recent messages move to parts, parts that nobody needs go, and the state is written anew, so that the log
//! can forget what came before.
//!
//! The order of steps is what makes a crash at any moment harmless:
//! 1. a mark in the log tells which messages are taken along: all before it (`messages_from`);
//! 2. they are written to new parts, which nothing names yet;
//! 3. the parts take their place in memory, and a second mark (`edits_from`) tells which changes are read again after a start;
//! 4. the state is encoded piece by piece ([`crate::snapshot`]), and the log written up to the last of them;
//! 5. the state file names the new parts, and no longer the old ones;
//! 6. the log is trimmed, and files that are not named any more are removed.
//!
//! Publishes and consumers go on meanwhile: the lock of the engine is held for one topic or some messages at a time.
//!
//! A checkpoint that fails changes nothing that was durable; the next one tries again, after a pause. When only the parts of
//! some topics cannot be written, the others go on: the messages of these few stay in memory, and the log keeps them.

use crate::QueueError;
use crate::clocks::Now;
use crate::edit::Edit;
use crate::engine::{ENTRY_MARK, Engine, Shared};
use crate::limits::{
    FREE_BYTES_MIN, PART_BYTES, REPLAY_BYTES, RETRY_PAUSE_MAX, RETRY_PAUSE_MIN, ROOM_PAUSE, SEAL_BYTES, STATE_AGE_MAX,
    STATE_BYTES_MAX,
};
use crate::message::Message;
use crate::part::{Part, PartWriter, path_of};
use crate::snapshot;
use crate::state::{Remains, State};
use crate::state_file::{self, Positions};
use crate::upkeep::{Job, Judged};
use basics::carry_on;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use wal::{NewEntry, Position, WalError};

/// What the thread that makes checkpoints remembers. Only it looks at this.
#[derive(Debug)]
pub(crate) struct Upkeep {
    /// Files that the state file names until the next checkpoint is durable.
    garbage: Vec<Garbage>,
    made_at: Duration,
    /// The end of the log then.
    made_to: u64,
    /// Where the messages begin that the state file leaves to the log.
    messages_from: Position,
    /// When it was last looked whether something can be freed.
    looked_at: Duration,
    /// After a failure nothing is tried before.
    retry_at: Duration,
    retry_pause: Duration,
    /// The first of the subscriptions that were not looked at lately for what has expired.
    pub(crate) expiry_from: u32,
}

impl Upkeep {
    pub(crate) fn new(messages_from: Position) -> Upkeep {
        Upkeep {
            garbage: Vec::new(),
            made_at: Duration::ZERO,
            made_to: 0,
            messages_from,
            looked_at: Duration::ZERO,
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

/// What is to become of one topic.
struct TopicPlan {
    topic: u32,
    /// Messages up to here leave the memory.
    sealed_to: u64,
    messages: Vec<Message>,
    jobs: Vec<Job>,
    /// Some messages are not needed any more.
    frees: bool,
}

/// The same, with its new parts written.
struct TopicResult {
    topic: u32,
    sealed_to: u64,
    added: Vec<Part>,
    removed: Vec<Arc<Part>>,
    dropped: Vec<Arc<Part>>,
    /// Files that were begun.
    begun: Vec<PathBuf>,
}

impl Engine {
    /// Looks after the files: to be called a few times a second by one thread, which it may keep for as long as the disk
    /// takes. Returns whether there was a checkpoint.
    ///
    /// # Errors
    /// When the disk fails. Nothing is lost by it; the next call tries again.
    pub fn keep_house(&self) -> Result<bool, QueueError> {
        let mut upkeep = self.shared.upkeep.lock().unwrap_or_else(PoisonError::into_inner);
        // Two statements, so that the lock is released first.
        let remains = std::mem::take(&mut self.shared.lock().remains);
        drop(remains);
        self.limit_ids();
        // A log that refuses them may need this very checkpoint.
        carry_on(self.store_clocks(), "the next look tries again");
        carry_on(self.end_expired(&mut upkeep), "the next look tries again");
        if let Ok(free) = self.shared.disk.free_bytes(&self.shared.settings.dir) {
            self.shared.is_disk_full.store(free < FREE_BYTES_MIN, Ordering::Relaxed);
        }
        let steady = self.shared.clocks.monotonic();
        let log = self.shared.wal.stats();
        let is_changed = log.next.0 != upkeep.made_to;
        let is_old = steady.saturating_sub(upkeep.made_at) >= STATE_AGE_MAX;
        let recent_bytes = self.shared.lock().recent_bytes;
        let is_due = recent_bytes >= SEAL_BYTES.min(self.shared.settings.recent_bytes_max / 4)
            || log.used_bytes >= REPLAY_BYTES.min(log.limit_bytes / 2)
            || is_old;
        if steady < upkeep.retry_at || !((is_changed && is_due) || self.can_free(&mut upkeep, steady)) {
            return Ok(false);
        }
        upkeep.made_at = steady;
        let outcome = self.checkpoint_with(&mut upkeep);
        if outcome.is_ok() {
            upkeep.retry_pause = RETRY_PAUSE_MIN;
        } else {
            upkeep.retry_at = steady + upkeep.retry_pause;
            upkeep.retry_pause = (upkeep.retry_pause * 2).min(RETRY_PAUSE_MAX);
        }
        outcome.map(|()| true)
    }

    /// Looks from time to time whether messages can be freed, also when nothing was written: their retention ends by itself.
    fn can_free(&self, upkeep: &mut Upkeep, steady: Duration) -> bool {
        let is_wanted = self.shared.is_room_wanted.load(Ordering::Relaxed);
        let pause = if is_wanted { ROOM_PAUSE } else { STATE_AGE_MAX };
        if steady.saturating_sub(upkeep.looked_at) < pause {
            return false;
        }
        upkeep.looked_at = steady;
        self.shared.is_room_wanted.store(false, Ordering::Relaxed);
        self.prune_ids();
        let ends = self.shared.lock().ends();
        self.plans(&ends).any(|plan| plan.frees)
    }

    /// What is to become of each topic, as far as its messages go up to here. One topic at a time.
    fn plans<'p>(&'p self, ends: &'p [(u32, u64)]) -> impl Iterator<Item = TopicPlan> + 'p {
        let is_short_of_space = {
            let state = self.shared.lock();
            let used = state.stored_bytes() + state.recent_bytes;
            used > self.shared.settings.storage_bytes_max / 10 * 9 || self.shared.is_disk_full.load(Ordering::Relaxed)
        };
        let now = self.shared.now();
        ends.iter()
            .filter_map(move |(topic, sealed_to)| plan(&self.shared.lock(), *topic, *sealed_to, now, is_short_of_space))
    }

    /// Makes a checkpoint at once.
    ///
    /// # Errors
    /// As [`Engine::keep_house`].
    pub fn checkpoint(&self) -> Result<(), QueueError> {
        self.checkpoint_with(&mut self.shared.upkeep.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn checkpoint_with(&self, upkeep: &mut Upkeep) -> Result<(), QueueError> {
        let shared = &self.shared;
        let (ends, mark) = {
            let mut state = shared.lock();
            (state.ends(), shared.mark(&mut state)?)
        };
        let mut messages_from = wait_for(&mark)?;
        let plans: Vec<TopicPlan> = self.plans(&ends).collect();
        let (mut results, mut failure) = (Vec::new(), None);
        for plan in plans {
            match self.write_parts(plan) {
                Ok(result) => results.push(result),
                Err(error) => {
                    // Its messages are nowhere but in the log.
                    messages_from = upkeep.messages_from;
                    failure = Some(error);
                }
            }
        }
        let dir = &shared.parts_dir;
        if let Err(error) = shared.disk.sync_dir(dir) {
            results.iter().for_each(|result| self.remove_begun(&result.begun));
            return Err(QueueError::disk("sync", dir)(error));
        }
        for result in results {
            let (topic, is_dropping) = (result.topic, !result.dropped.is_empty());
            let mut state = shared.lock();
            upkeep.garbage.extend(install(&mut state, result, dir, shared.now()));
            let subscriptions =
                state.topics.get(&topic).into_iter().flat_map(|topic| topic.subscriptions.values().copied());
            // Messages that waited for dropped ones may be due.
            let woken: Vec<u32> = subscriptions.filter(|_| is_dropping).collect();
            let remains = std::mem::take(&mut state.remains);
            drop(state);
            drop(remains);
            woken.into_iter().for_each(|subscription| (shared.on_ready)(subscription));
        }
        self.prune_ids();
        let (failed_before, mark) = {
            let mut state = shared.lock();
            let orphans = std::mem::take(&mut state.orphans);
            upkeep.garbage.extend(orphans.iter().map(|part| garbage_of(part, dir)));
            shared.note_sizes(&state);
            (state.failed_entries, shared.mark(&mut state)?)
        };
        let edits_from = wait_for(&mark)?;
        let body = snapshot::body(shared, STATE_BYTES_MAX - state_file::HEADER_BYTES as u64);
        // What the pieces tell of has to be in the log too, all of it.
        let end = shared.try_log()?;
        if shared.lock().failed_entries != failed_before {
            return Err(QueueError::Refused(WalError::ReadOnly));
        }
        state_file::write(shared.disk.as_ref(), &shared.settings.dir, Positions { messages_from, edits_from }, &body)?;
        upkeep.messages_from = messages_from;
        shared.wal.trim(messages_from).map_err(QueueError::Log)?;
        self.remove_garbage(std::mem::take(&mut upkeep.garbage));
        failure.map_or(Ok(()), Err)?;
        upkeep.made_to = end.0 + 1;
        Ok(())
    }

    fn new_part(&self, result: &mut TopicResult) -> Result<PartWriter<'_>, QueueError> {
        let id = {
            let mut state = self.shared.lock();
            state.next_part += 1;
            state.next_part - 1
        };
        result.begun.push(path_of(&self.shared.parts_dir, result.topic, id));
        PartWriter::begin(self.shared.disk.as_ref(), &self.shared.parts_dir, result.topic, id)
    }

    /// Writes the new parts of a topic. On an error no file is left behind.
    fn write_parts(&self, plan: TopicPlan) -> Result<TopicResult, QueueError> {
        let TopicPlan { topic, sealed_to, messages, jobs, .. } = plan;
        let (added, removed, dropped, begun) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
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
            carry_on(self.shared.disk.remove_file(path), "the next start removes it");
        }
    }

    fn write_messages(&self, messages: Vec<Message>, result: &mut TopicResult) -> Result<(), QueueError> {
        let mut writer: Option<PartWriter<'_>> = None;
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

    /// Writes parts anew as one. Where a group is damaged or cannot be read, they stay as they are.
    fn rewrite(
        &self,
        parts: Vec<Arc<Part>>,
        kept: Option<&BTreeSet<u64>>,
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
                let is_kept = |message: &Message| kept.is_none_or(|kept| kept.contains(&message.sequence()));
                messages.extend(group.into_iter().filter(is_kept));
            }
        }
        if !messages.is_empty() {
            let mut writer = self.new_part(result)?;
            messages.into_iter().try_for_each(|message| writer.push(message))?;
            result.added.push(writer.finish()?);
        }
        result.removed.extend(parts);
        Ok(())
    }

    fn remove_garbage(&self, garbage: Vec<Garbage>) {
        let disk = self.shared.disk.as_ref();
        for Garbage { path, is_damaged } in garbage {
            let kept = self.shared.settings.dir.join("damaged");
            let name = path.file_name().map(|name| kept.join(name)).filter(|_| is_damaged);
            match name {
                Some(name) => {
                    let moved = disk.create_dir_all(&kept).and_then(|()| disk.rename(&path, &name));
                    carry_on(moved, "the next start removes it, and says so");
                }
                None => drop(carry_on(disk.remove_file(&path), "the next start removes it")),
            }
        }
    }

    /// Notes how far the clocks are apart, when that has changed: leases and pauses are on the steady one.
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

impl Shared {
    /// Appends an entry that holds nothing; what it gives tells its position once it is durable.
    fn mark(self: &Arc<Self>, state: &mut State) -> Result<Mark, QueueError> {
        let (sender, receiver) = sync_channel(1);
        let done = Box::new(move |outcome: Result<Position, WalError>| {
            carry_on(sender.send(outcome).map_err(|_| "gone"), "the checkpoint was given up");
        });
        self.log(state, NewEntry { kind: ENTRY_MARK, slices: Vec::new() }, done)?;
        Ok(receiver)
    }

    /// Waits until the log has written all that it has; blocks on the disk. Gives where that ends.
    pub(crate) fn try_log(self: &Arc<Self>) -> Result<Position, QueueError> {
        let mark = self.mark(&mut self.lock())?;
        wait_for(&mark)
    }

    /// Notes what is stored, for publishes and for the memory budget.
    pub(crate) fn note_sizes(&self, state: &State) {
        self.stored_bytes.store(state.stored_bytes(), Ordering::Relaxed);
        self.memory.lock().unwrap_or_else(PoisonError::into_inner).shrink_to(state.recent_bytes);
    }
}

fn wait_for(mark: &Mark) -> Result<Position, QueueError> {
    match mark.recv() {
        Ok(Ok(position)) => Ok(position),
        Ok(Err(error)) => Err(QueueError::Refused(error)),
        Err(_) => Err(QueueError::Refused(WalError::Closed)),
    }
}

impl State {
    /// The last sequence of each topic.
    fn ends(&self) -> Vec<(u32, u64)> {
        self.topics.iter().map(|(id, topic)| (*id, topic.next - 1)).collect()
    }
}

/// What is to become of a topic; `None` when there is nothing to do.
fn plan(state: &State, id: u32, sealed_to: u64, now: Now, is_short_of_space: bool) -> Option<TopicPlan> {
    let topic = state.topics.get(&id)?;
    let subscriptions = topic.subscriptions.values().filter_map(|id| state.subscriptions.get(id)).collect();
    let judged = Judged { topic, subscriptions, now, sealed_to, is_short_of_space };
    let (jobs, messages) = judged.decide();
    let frees = messages.len() < topic.recent.partition_point(|message| message.sequence() <= sealed_to)
        || jobs.iter().any(|job| !matches!(job, Job::Rewrite { kept: None, .. }));
    let is_idle = jobs.is_empty() && topic.recent.is_empty();
    (!is_idle).then_some(TopicPlan { topic: id, sealed_to, messages, jobs, frees })
}

/// Puts new parts in the place of old ones; gives the files that are not needed once the state file says the same.
fn install(state: &mut State, result: TopicResult, dir: &Path, now: Now) -> Vec<Garbage> {
    let TopicResult { topic: id, sealed_to, added, removed, dropped, .. } = result;
    let Some(topic) = state.topics.get_mut(&id) else {
        // Deleted meanwhile, and with it what was written for it.
        return added.iter().map(|part| garbage_of(part, dir)).collect();
    };
    let subscriptions: Vec<u32> = topic.subscriptions.values().copied().collect();
    let expired_before: Vec<u64> = subscriptions.iter().map(|of| expired_of(state, id, *of, now)).collect();
    let Some(topic) = state.topics.get_mut(&id) else { return Vec::new() };
    removed.iter().chain(&dropped).for_each(|part| topic.remove_part(part));
    added.into_iter().for_each(|part| topic.add_part(Arc::new(part)));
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
        let gone = before.saturating_sub(expired_of(state, id, *of, now));
        if let Some(subscription) = state.subscriptions.get_mut(of) {
            subscription.counts.expired += gone;
        }
    }
    removed.iter().chain(&dropped).map(|part| garbage_of(part, dir)).collect()
}

/// Messages that expired before the subscription looked at them.
fn expired_of(state: &State, topic: u32, subscription: u32, now: Now) -> u64 {
    let cursor = state.subscriptions.get(&subscription).map_or(u64::MAX, |of| of.next);
    state.topics.get(&topic).map_or(0, |topic| topic.unseen_from(cursor, now).expired)
}

fn garbage_of(part: &Part, dir: &Path) -> Garbage {
    Garbage { path: part.path(dir), is_damaged: part.has_damage() }
}

/// Settles the messages of a part that was dropped, and releases those that waited for their keys.
fn pass_over(state: &mut State, subscriptions: &[u32], part: &Part) {
    for id in subscriptions {
        let Some(subscription) = state.subscriptions.get_mut(id) else { continue };
        let (mut open, mut keys, mut dead) = (Vec::new(), BTreeSet::new(), 0);
        for (sequence, message) in subscription.open_within(part.first()..=part.last()) {
            open.push(sequence);
            keys.insert(message.key);
            dead += u64::from(message.is_dead());
        }
        subscription.counts.dead_expired.dropped += dead;
        let next = subscription.next.max(part.last() + 1);
        let cursor = (subscription.next >= part.first()).then_some(Edit::Cursor { subscription: *id, next });
        let settled = open.into_iter().map(|sequence| Edit::Settled { subscription: *id, sequence });
        let edits: Vec<Edit> = settled.chain(cursor).collect();
        edits.into_iter().for_each(|edit| state.apply(edit));
        for key in keys {
            let released = state.subscriptions.get(id).and_then(|subscription| subscription.released(key));
            if let Some((sequence, message)) = released {
                state.apply(Edit::Open { subscription: *id, sequence, message });
            }
        }
    }
}

/// What is remembered between checkpoints, behind a lock that only their thread takes.
pub(crate) type UpkeepLock = Mutex<Upkeep>;
