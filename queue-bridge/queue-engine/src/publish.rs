//! Publishing: a message is in the log and synced before it is acknowledged.

use crate::QueueError;
use crate::clocks::Now;
use crate::edit::Edit;
use crate::engine::{ENTRY_MESSAGES, Engine, EngineShared};
use crate::ids::KnownId;
use crate::limits::{
    DEFINITION_BYTES, DELAY_MAX, ID_BYTES, PUBLISH_BYTES_MAX, PUBLISH_MESSAGES_MAX, SETTLE_SHARE, SPARE_SHARE,
};
use crate::message::{EncodedMessages, Fingerprint, Message, NewMessage};
use crate::name::Name;
use crate::settings::{Overflow, TopicSettings};
use crate::state::QueueState;
use crate::topic::Topic;
use basics::{TenantName, Timestamp};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use wal::{Completion, NewEntry};

/// What became of one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PublishOutcome {
    /// Its place in the topic.
    pub sequence: u64,
    /// It was there already.
    pub is_duplicate: bool,
}

/// The outcome for each message of a publish, in order.
pub type Verdicts = Vec<Result<PublishOutcome, QueueError>>;
/// Called when the messages are durable or have failed.
pub type WhenPublished = Box<dyn FnOnce(Result<Verdicts, QueueError>) + Send>;

/// What a publish adds to its topic.
struct Plan {
    verdicts: Verdicts,
    /// Of the new messages.
    sequences: Range<u64>,
    new_ids: Vec<KnownId>,
    /// The ids of duplicates, and the sequences of their originals.
    old_ids: Vec<(u128, u64)>,
    /// The new messages, one behind the other.
    messages: Bytes,
}

impl Engine {
    /// Publishes messages to a topic, which is made when it is missing. A message that cannot be taken is refused alone.
    ///
    /// # Errors
    /// Why none of them is taken; `done` is dropped uncalled then. Otherwise it is called once, after the sync.
    pub fn publish(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: &[NewMessage],
        done: WhenPublished,
    ) -> Result<(), QueueError> {
        let now = self.shared.now();
        if messages.len() > PUBLISH_MESSAGES_MAX {
            return Err(QueueError::Invalid(format!("a batch may contain at most {PUBLISH_MESSAGES_MAX} messages")));
        }
        let mut bytes = 0u64;
        let unplaced = PublishOutcome { sequence: 0, is_duplicate: false };
        let verdicts: Verdicts = messages
            .iter()
            .map(|message| check(message, now).inspect(|length| bytes += length).map(|_| unplaced))
            .collect();
        if bytes > PUBLISH_BYTES_MAX {
            return Err(QueueError::TooLarge { bytes, limit_bytes: PUBLISH_BYTES_MAX });
        }
        let mut encoded = EncodedMessages::with_capacity(bytes);
        let mut fingerprints = Vec::new();
        let valid = messages.iter().zip(&verdicts).filter(|(_, verdict)| verdict.is_ok());
        for (index, (message, _)) in valid.enumerate() {
            encoded.push(message, now);
            fingerprints.extend(message.fingerprint().map(|fingerprint| (index, fingerprint)));
        }

        let mut state = self.shared.lock();
        let id = self.shared.topic_for(&mut state, tenant, topic, now.wall)?;
        self.shared.check_space(&mut state, id, bytes)?;
        let target = state.topics.get(&id).ok_or_else(|| QueueError::NoTopic(topic.to_string()))?;
        let plan = plan(id, target, encoded, verdicts, fingerprints, now.steady);
        self.shared.store(&mut state, id, plan, done)
    }
}

fn check(message: &NewMessage, now: Now) -> Result<u64, QueueError> {
    if message.not_before.is_some_and(|when| when.from(now).after(now) > DELAY_MAX) {
        return Err(QueueError::Invalid("a message may be delayed by at most a year".to_owned()));
    }
    message.check()
}

/// Gives new messages their sequences, and finds those that are there already. `fingerprints` are those of the encoded messages
/// that have one, with their index among the encoded.
fn plan(
    id: u32,
    topic: &Topic,
    encoded: EncodedMessages,
    mut verdicts: Verdicts,
    fingerprints: Vec<(usize, Fingerprint)>,
    now: Timestamp,
) -> Plan {
    let mut sequences = topic.next..topic.next;
    let mut new_ids = Vec::new();
    let mut old_ids = Vec::new();
    let mut fingerprints = fingerprints.into_iter().peekable();
    let mut of_this_publish = BTreeMap::new();
    let accepted = verdicts.iter_mut().filter(|verdict| verdict.is_ok());
    let assigned = accepted.enumerate().map(|(index, verdict)| {
        let sequence = sequences.end;
        if let Some((_, new)) = fingerprints.next_if(|(at, _)| *at == index) {
            let earlier = of_this_publish.get(&new.id).copied();
            match earlier.or_else(|| topic.ids.find(new.id, now).map(|known| (known.fingerprint, known.sequence))) {
                Some((known, sequence)) if known == new => {
                    old_ids.push((new.id, sequence));
                    *verdict = Ok(PublishOutcome { sequence, is_duplicate: true });
                    return None;
                }
                Some(_) => {
                    *verdict = Err(QueueError::IdReused);
                    return None;
                }
                None => {
                    of_this_publish.insert(new.id, (new, sequence));
                    new_ids.push(KnownId { fingerprint: new, sequence, at: now });
                }
            }
        }
        sequences.end += 1;
        *verdict = Ok(PublishOutcome { sequence, is_duplicate: false });
        Some(sequence)
    });
    let messages = encoded.position(id, assigned);
    Plan { verdicts, sequences, new_ids, old_ids, messages }
}

impl EngineShared {
    /// The number of a topic, which is made when it is missing.
    pub(crate) fn topic_for(
        self: &Arc<Self>,
        state: &mut QueueState,
        tenant: &TenantName,
        name: &Name,
        now: Timestamp,
    ) -> Result<u32, QueueError> {
        if let Ok(id) = state.topic_id(tenant, name) {
            return Ok(id);
        }
        self.make_topic(state, tenant, name, TopicSettings::default(), now, Box::new(|_| ()))
    }

    /// Makes a topic, or changes the settings of the one that is there.
    pub(crate) fn make_topic(
        self: &Arc<Self>,
        state: &mut QueueState,
        tenant: &TenantName,
        name: &Name,
        settings: TopicSettings,
        now: Timestamp,
        done: crate::engine::WhenDurable,
    ) -> Result<u32, QueueError> {
        let known = state.topic_id(tenant, name).ok();
        if known.is_none() {
            self.admit_definition(state, tenant, DEFINITION_BYTES)?;
        }
        let id = known.unwrap_or(state.next_topic);
        let tenant = tenant.clone();
        let name = name.clone();
        self.change(state, Edit::Topic { id, next: 1, tenant, name, created_at: now, settings }, done)?;
        Ok(id)
    }

    /// Fails unless a tenant's topics and subscriptions may use `bytes` more.
    pub(crate) fn admit_definition(
        &self,
        state: &QueueState,
        tenant: &TenantName,
        bytes: u64,
    ) -> Result<(), QueueError> {
        if state.definitions.admits(tenant, bytes, self.settings.table_bytes_max) {
            return Ok(());
        }
        let limit = usize::try_from(self.settings.table_bytes_max / DEFINITION_BYTES).unwrap_or(usize::MAX);
        Err(QueueError::TooMany { what: "topics and subscriptions within memory.budget", limit })
    }

    /// Fails unless there is space for a publish. Settles have a reserve beyond that.
    fn check_space(&self, state: &mut QueueState, id: u32, bytes: u64) -> Result<(), QueueError> {
        let outcome = self.capacity(state, id, bytes);
        if let Err(error) = &outcome
            && let Some(topic) = state.topics.get_mut(&id)
        {
            topic.counts.refused += 1;
            if matches!(error, QueueError::Full { .. } | QueueError::DiskFull) {
                if topic.settings.overflow == Overflow::Refuse {
                    topic.wanted_bytes = topic.wanted_bytes.max(bytes);
                }
                self.is_space_wanted.store(true, Ordering::Relaxed);
            }
        }
        outcome
    }

    fn capacity(&self, state: &QueueState, id: u32, bytes: u64) -> Result<(), QueueError> {
        if self.is_disk_full.load(Ordering::Relaxed) {
            return Err(QueueError::DiskFull);
        }
        let Some(topic) = state.topics.get(&id) else { return Ok(()) };
        // A tenant may hold only as much of a limit's reserve as it leaves free. Topics are summed only in that range.
        let fits = |used: u64, limit: u64, size: fn(&Topic) -> u64| {
            let held = || state.topics.values().filter(|other| other.tenant == topic.tenant).map(size).sum::<u64>();
            limit.checked_sub(used).is_some_and(|left| left >= limit / SPARE_SHARE || left >= held() + bytes)
        };
        let recent_bytes = state.recent_bytes + bytes;
        let log = self.wal.stats();
        let has_log = log.used_bytes + bytes <= log.limit_bytes - log.limit_bytes / SETTLE_SHARE;
        // With no messages in memory even the largest publish is accepted, regardless of the limit.
        let has_memory = state.recent_bytes == 0
            || fits(recent_bytes + state.new_id_count * ID_BYTES, self.settings.recent_bytes_max, |topic| {
                topic.recent_bytes
            });
        if !has_log || !has_memory || !self.reserve(recent_bytes) {
            return Err(QueueError::Busy);
        }
        let used_bytes = self.stored_bytes.load(Ordering::Relaxed) + recent_bytes;
        if !fits(used_bytes, self.settings.storage_bytes_max, |topic| topic.stored_bytes + topic.recent_bytes) {
            return Err(QueueError::Full {
                used_bytes,
                limit_bytes: self.settings.storage_bytes_max,
                key: "queue.storage",
            });
        }
        let used_bytes = topic.stored_bytes + topic.recent_bytes + bytes;
        let limit = if topic.settings.overflow == Overflow::Refuse { topic.settings.bytes_max } else { None };
        match limit {
            // Waiting would never help.
            Some(limit_bytes) if bytes > limit_bytes => Err(QueueError::TooLarge { bytes, limit_bytes }),
            Some(limit_bytes) if used_bytes > limit_bytes => {
                Err(QueueError::Full { used_bytes, limit_bytes, key: "bytes_max of the topic" })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Reserves memory for recent messages of this length in all.
    pub(crate) fn reserve(&self, bytes: u64) -> bool {
        self.memory.lock().try_grow_to(bytes)
    }

    fn store(
        self: &Arc<Self>,
        state: &mut QueueState,
        id: u32,
        plan: Plan,
        done: WhenPublished,
    ) -> Result<(), QueueError> {
        let Plan { verdicts, sequences, new_ids, old_ids, messages } = plan;
        let count = sequences.end - sequences.start;
        let undo = Undo { entry: state.next_entry(), topic: id, sequences, ids: new_ids.clone() };
        let topic = state.topics.get(&id);
        let subscriptions: Vec<u32> =
            topic.into_iter().flat_map(|topic| topic.subscriptions.values().copied()).collect();
        let owner = self.clone();
        let duplicates = old_ids.len() as u64;
        let when_written: Completion = Box::new(move |outcome| {
            let outcome = match outcome {
                // The message that a duplicate repeats was on its way to the disk before this entry.
                Ok(_) => owner.confirm(id, &old_ids),
                Err(error) => {
                    owner.take_back(&undo);
                    Err(QueueError::OutcomeUnknown(error))
                }
            };
            if outcome.is_ok() && count > 0 {
                for subscription in &subscriptions {
                    (owner.on_ready)(*subscription);
                }
            }
            done(outcome.map(|()| verdicts));
        });
        self.log(state, NewEntry { kind: ENTRY_MESSAGES, slices: vec![messages.clone()] }, when_written)?;

        let Some(topic) = state.topics.get_mut(&id) else { return Ok(()) };
        topic.next += count;
        topic.counts.published += count;
        topic.counts.duplicates += duplicates;
        state.new_id_count += new_ids.len() as u64;
        for known in new_ids {
            topic.ids.add(known);
        }
        state.recent_bytes += messages.len() as u64;
        for message in Message::each_placed(messages) {
            topic.push_recent(message);
        }
        Ok(())
    }

    /// Fails unless the originals of the duplicates were stored.
    fn confirm(&self, topic: u32, ids: &[(u128, u64)]) -> Result<(), QueueError> {
        if ids.is_empty() {
            return Ok(());
        }
        let state = self.lock();
        let Some(topic) = state.topics.get(&topic) else { return Ok(()) };
        for (id, sequence) in ids {
            if topic.ids.find(*id, Timestamp::MIN).is_none_or(|known| known.sequence != *sequence) {
                return Err(QueueError::OutcomeUnknown(wal::WalError::ReadOnly));
            }
        }
        Ok(())
    }

    /// Forgets messages whose entry was not written.
    fn take_back(&self, undo: &Undo) {
        let mut guard = self.lock();
        let state = &mut *guard;
        state.failed_entries += 1;
        let Some(topic) = state.topics.get_mut(&undo.topic) else { return };
        // Cursors may already be past the messages, so their sequences are not reused.
        let mut bytes = Vec::new();
        topic.restated(undo.topic).write(&mut bytes);
        state.unwritten.insert(undo.entry, bytes.into());
        for known in &undo.ids {
            topic.ids.undo(known.fingerprint.id, known.sequence);
        }
        topic.counts.published -= undo.sequences.end - undo.sequences.start;
        state.recent_bytes -= topic.undo(&undo.sequences);
    }
}

/// What a failed publish takes back.
struct Undo {
    /// The number of its entry.
    entry: u64,
    topic: u32,
    sequences: Range<u64>,
    ids: Vec<KnownId>,
}
