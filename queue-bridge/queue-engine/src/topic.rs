//! The messages of a topic: recent ones in memory, all others in parts.
//!
//! Always true: parts do not overlap, and every message in memory comes after the last part.

use crate::clocks::Now;
use crate::edit::Edit;
use crate::expiries::{Expiries, Run, Unseen};
use crate::ids::KnownIds;
use crate::message::Message;
use crate::name::Name;
use crate::part::Part;
use crate::settings::TopicSettings;
use basics::{TenantName, Timestamp};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Recent messages that are counted together.
const RUN_MESSAGES: u64 = 512;

/// What happened to its publishes since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TopicCounts {
    /// Messages stored.
    pub published: u64,
    /// Messages that were there already.
    pub duplicates: u64,
    /// Messages refused for lack of space.
    pub refused: u64,
    /// Messages dropped to make room, as the topic is set to.
    pub dropped: u64,
    /// Messages that cannot be read any more.
    pub damaged: u64,
}

/// A topic.
#[derive(Debug)]
pub(crate) struct Topic {
    pub(crate) tenant: TenantName,
    pub(crate) name: Name,
    pub(crate) settings: TopicSettings,
    pub(crate) created_at: Timestamp,
    /// The sequence of the next message.
    pub(crate) next: u64,
    pub(crate) recent: VecDeque<Message>,
    /// The recent messages, counted in runs.
    runs: VecDeque<RecentRun>,
    pub(crate) recent_bytes: u64,
    /// By their first sequence; changed by [`Topic::add_part`] and [`Topic::remove_part`] only.
    pub(crate) parts: BTreeMap<u64, Arc<Part>>,
    pub(crate) stored_bytes: u64,
    /// Bytes that a publish refused since the last checkpoint was short of.
    pub(crate) wanted_bytes: u64,
    pub(crate) subscriptions: BTreeMap<Name, u32>,
    pub(crate) ids: KnownIds,
    pub(crate) counts: TopicCounts,
}

#[derive(Debug)]
struct RecentRun {
    first: u64,
    last: u64,
    count: u64,
    expiries: Expiries,
}

/// Where a message is.
pub(crate) enum MessageLocation {
    Recent(Message),
    /// In a group that has to be read.
    Stored(Arc<Part>, usize),
    /// Nowhere up to the end of the topic.
    End,
}

impl Topic {
    pub(crate) fn new(tenant: TenantName, name: Name, created_at: Timestamp) -> Topic {
        Topic {
            tenant,
            name,
            settings: TopicSettings::default(),
            created_at,
            next: 1,
            recent: VecDeque::new(),
            runs: VecDeque::new(),
            recent_bytes: 0,
            parts: BTreeMap::new(),
            stored_bytes: 0,
            wanted_bytes: 0,
            subscriptions: BTreeMap::new(),
            ids: KnownIds::default(),
            counts: TopicCounts::default(),
        }
    }

    /// The edit that makes the topic, without its messages.
    pub(crate) fn restated(&self, id: u32) -> Edit {
        Edit::Topic {
            id,
            next: self.next,
            tenant: self.tenant.clone(),
            name: self.name.clone(),
            created_at: self.created_at,
            settings: self.settings.clone(),
        }
    }

    /// Where the first message from `sequence` on is. Damaged groups are passed over.
    pub(crate) fn find_from(&self, sequence: u64) -> MessageLocation {
        let before = self.parts.range(..=sequence).next_back().filter(|(_, part)| part.last() >= sequence);
        let behind = self.parts.range(sequence.saturating_add(1)..);
        for (_, part) in before.into_iter().chain(behind) {
            let from = part.group_at(sequence);
            if let Some(index) = (from..part.groups.len()).find(|index: &usize| {
                part.groups.get(*index).is_some_and(|group| !group.is_damaged.load(Ordering::Relaxed))
            }) {
                return MessageLocation::Stored(part.clone(), index);
            }
        }
        self.recent_from(sequence)
            .next()
            .map_or(MessageLocation::End, |message| MessageLocation::Recent(message.clone()))
    }

    /// Messages that are kept.
    pub(crate) fn count(&self) -> u64 {
        self.parts.values().map(|part| part.count()).sum::<u64>() + self.recent.len() as u64
    }

    /// About how many messages there are from `sequence` on that can be handed out, and how many that have expired. Exact unless
    /// messages are missing within a group, or have times to live that differ much.
    pub(crate) fn unseen_from(&self, sequence: u64, now: Now) -> Unseen {
        let mut unseen = Unseen::default();
        for part in self.parts.values().rev().take_while(|part| part.last() >= sequence) {
            if sequence <= part.first() {
                unseen += part.run().unseen(sequence, now);
            } else {
                let groups = part.groups.iter().rev().take_while(|group| group.last >= sequence);
                for group in groups {
                    unseen += group.run().unseen(sequence, now);
                }
            }
        }
        for run in self.runs.iter().rev().take_while(|run| run.last >= sequence) {
            if sequence <= run.first {
                unseen += run.run().unseen(sequence, now);
                continue;
            }
            for message in self.recent_from(sequence).take_while(|message| message.sequence() <= run.last) {
                let is_expired = message.is_expired(now);
                unseen += Unseen { waiting: u64::from(!is_expired), expired: u64::from(is_expired) };
            }
        }
        unseen
    }

    /// When the first message from `sequence` on was published that can be handed out, or one shortly before it.
    /// Also returns the sequence of the message to read for the exact time, if it is within a group of a part.
    pub(crate) fn oldest_from(&self, sequence: u64, now: Now) -> Option<(Timestamp, Option<u64>)> {
        for part in self.parts.values().filter(|part| part.last() >= sequence) {
            if part.run().unseen(sequence, now).waiting == 0 {
                continue;
            }
            let group = part.groups.iter().find(|group| group.run().unseen(sequence, now).waiting > 0);
            if let Some(group) = group {
                return Some((group.begins_at, (sequence > group.first).then_some(sequence)));
            }
        }
        for run in self.runs.iter().filter(|run| run.last >= sequence) {
            if sequence <= run.first && run.run().unseen(sequence, now).waiting == 0 {
                continue;
            }
            let mut messages =
                self.recent_from(sequence.max(run.first)).take_while(|message| message.sequence() <= run.last);
            if let Some(waiting) = messages.find(|message| !message.is_expired(now)) {
                return Some((waiting.published_at(), None));
            }
        }
        None
    }

    fn recent_from(&self, sequence: u64) -> impl Iterator<Item = &Message> {
        // Sequences have gaps only after a failed write, and a search would miss the cache at each of its steps.
        let offset =
            self.recent.front().and_then(|first| usize::try_from(sequence.checked_sub(first.sequence())?).ok());
        let exact = offset.filter(|at| self.recent.get(*at).is_some_and(|message| message.sequence() == sequence));
        let at = exact.unwrap_or_else(|| self.recent.partition_point(|message| message.sequence() < sequence));
        self.recent.range(at..)
    }

    pub(crate) fn add_part(&mut self, part: Arc<Part>) {
        self.stored_bytes += part.bytes();
        self.parts.insert(part.first(), part);
    }

    pub(crate) fn remove_part(&mut self, part: &Part) {
        if self.parts.get(&part.first()).is_some_and(|present| present.id == part.id) {
            self.parts.remove(&part.first());
            self.stored_bytes -= part.bytes();
        }
    }

    /// A sequence before which everything was published before `at`, near to the first that was not.
    pub(crate) fn before(&self, at: Timestamp) -> u64 {
        let earlier = self.parts.values().flat_map(|part| &part.groups).take_while(|group| group.begins_at < at).last();
        let in_part = earlier.map_or(1, |group| group.first);
        let recent = self.recent.partition_point(|message| message.published_at() < at);
        match recent.checked_sub(1).and_then(|last| self.recent.get(last)) {
            Some(last) => last.sequence(),
            None => in_part,
        }
    }

    pub(crate) fn push_recent(&mut self, message: Message) {
        self.recent_bytes += message.bytes().len() as u64;
        count_recent(&mut self.runs, &message);
        self.recent.push_back(message);
    }

    /// Takes the messages up to `sequence` out of memory; gives them and their bytes.
    pub(crate) fn forget_recent(&mut self, sequence: u64) -> (VecDeque<Message>, u64) {
        let at = self.recent.partition_point(|message| message.sequence() <= sequence);
        let rest = self.recent.split_off(at);
        let forgotten = std::mem::replace(&mut self.recent, rest);
        let bytes = forgotten.iter().map(|message| message.bytes().len() as u64).sum();
        self.recent_bytes -= bytes;
        while self.runs.front().is_some_and(|run| run.last <= sequence) {
            self.runs.pop_front();
        }
        if let Some(cut) = self.runs.pop_front_if(|run| run.first <= sequence) {
            let mut left = VecDeque::new();
            let of_run = self.recent.iter().take_while(|message| message.sequence() <= cut.last);
            for message in of_run {
                count_recent(&mut left, message);
            }
            for run in left.into_iter().rev() {
                self.runs.push_front(run);
            }
        }
        (forgotten, bytes)
    }

    /// Takes single messages out of memory, which were never stored; gives their bytes.
    pub(crate) fn undo(&mut self, sequences: &Range<u64>) -> u64 {
        let before = self.recent_bytes;
        self.recent.retain(|message| !sequences.contains(&message.sequence()));
        self.recent_bytes = self.recent.iter().map(|message| message.bytes().len() as u64).sum();
        while self.runs.pop_back_if(|run| run.last >= sequences.start).is_some() {}
        let counted_to = self.runs.back().map_or(0, |run| run.last);
        let at = self.recent.partition_point(|message| message.sequence() <= counted_to);
        for message in self.recent.range(at..) {
            count_recent(&mut self.runs, message);
        }
        before - self.recent_bytes
    }
}

impl RecentRun {
    fn run(&self) -> Run<'_> {
        Run { first: self.first, last: self.last, count: self.count, expiries: &self.expiries }
    }
}

fn count_recent(runs: &mut VecDeque<RecentRun>, message: &Message) {
    let sequence = message.sequence();
    if runs.back().is_none_or(|run| run.count >= RUN_MESSAGES) {
        runs.push_back(RecentRun { first: sequence, last: sequence, count: 0, expiries: Expiries::default() });
    }
    if let Some(run) = runs.back_mut() {
        run.last = sequence;
        run.count += 1;
        message.count_into(&mut run.expiries);
    }
}
