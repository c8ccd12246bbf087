//! Notices the records that Kafka has removed before a queue's group read them.
//!
//! Kafka tells a consumer nothing of that: it continues at the next record that exists. So positions are compared with the low
//! watermarks, and the gaps between fetched records are examined.

use super::topics::KafkaPartition;
use crate::progress::{Progress, subtract};
use queue_broker::{LossReason, Losses};
use std::collections::HashMap;
use std::ops::Range;
use std::time::{Duration, Instant};

/// Gaps of one partition that wait for their examination, and ranges that are remembered as counted. Beyond the limit, further
/// gaps are not counted, and the oldest ranges can be counted twice.
const RANGES_MAX: usize = 10_000;
/// A broker can be unaware of a new topic for a moment, so a topic counts as deleted only after this time.
const MISSING_MIN: Duration = Duration::from_secs(5);

/// Offsets that a consumer has passed without getting their records.
#[derive(Debug)]
pub(super) struct Gap {
    pub(super) offsets: Range<i64>,
    /// Whether a queue-bridge published the next record since the subscription was created. Other gaps in a compacted topic
    /// may be transaction markers, or older than the subscription.
    pub(super) precedes_confirmed: bool,
}

#[derive(Debug, Default)]
struct PartitionAudit {
    /// The last known position, for when the group's offsets have expired.
    next: Option<i64>,
    unsettled_count: u64,
    gaps: Vec<Gap>,
    /// Sorted.
    counted: Vec<Range<i64>>,
}

impl PartitionAudit {
    /// Returns how many of these offsets have not been counted before.
    fn count(&mut self, offsets: Range<i64>) -> u64 {
        let mut total = 0;
        for new in subtract(offsets, &self.counted) {
            total += new.end.abs_diff(new.start);
            let index = self.counted.partition_point(|range| range.start < new.start);
            self.counted.insert(index, new);
        }
        self.counted.drain(..self.counted.len().saturating_sub(RANGES_MAX));
        total
    }
}

#[derive(Debug)]
struct TopicAudit {
    id: u64,
    missing_since: Option<Instant>,
    partitions: HashMap<i32, PartitionAudit>,
}

/// What the owner of a queue has seen of its topics.
pub(super) struct Audit {
    queue: String,
    losses: Losses,
    topics: HashMap<String, TopicAudit>,
}

impl Audit {
    pub(super) fn new(queue: String, losses: Losses) -> Audit {
        Audit { queue, losses, topics: HashMap::new() }
    }

    /// Notes the current id of a topic, which is `None` if it is missing.
    pub(super) fn observe_topic(&mut self, topic: &str, id: Option<u64>) {
        if let Some(known) = self.topics.get_mut(topic) {
            if id == Some(known.id) {
                known.missing_since = None;
                return;
            }
            if id.is_none() && known.missing_since.get_or_insert_with(Instant::now).elapsed() < MISSING_MIN {
                return;
            }
            let count = known.partitions.values().map(|partition| partition.unsettled_count).sum();
            self.losses.report(&self.queue, LossReason::Deleted, count);
            self.topics.remove(topic);
        }
        if let Some(id) = id {
            self.topics.insert(topic.to_owned(), TopicAudit { id, missing_since: None, partitions: HashMap::new() });
        }
    }

    pub(super) fn add_gap(&mut self, partition: &KafkaPartition, gap: Gap) {
        // Every transaction leaves a gap of one offset.
        let may_be_marker = !gap.precedes_confirmed && gap.offsets.end - gap.offsets.start == 1;
        if let Some(audit) = self.partition(partition)
            && !may_be_marker
            && audit.gaps.len() < RANGES_MAX
        {
            audit.gaps.push(gap);
        }
    }

    /// Counts the gaps that were found so far. Only watermarks that are read afterwards can explain them.
    pub(super) fn gap_counts(&self) -> HashMap<KafkaPartition, usize> {
        let mut counts = HashMap::new();
        for (topic, audit) in &self.topics {
            for (partition, audit) in audit.partitions.iter().filter(|(_, audit)| !audit.gaps.is_empty()) {
                counts.insert((topic.clone(), *partition), audit.gaps.len());
            }
        }
        counts
    }

    /// Reports what a partition has lost since it was last observed.
    pub(super) fn observe_partition(&mut self, partition: &KafkaPartition, state: &PartitionState<'_>) {
        let Some(audit) = self.partition(partition) else { return };
        let PartitionState { progress, low, high, gap_count, is_compacted } = *state;
        audit.unsettled_count = progress.waiting(low, high) + progress.open_count();
        let mut removed = progress.unread_below(low);
        if progress.next().is_none() {
            removed.push(audit.next.unwrap_or(low)..low);
        }
        audit.next = progress.next().or(audit.next).max(Some(low));
        let mut replaced = Vec::new();
        for Gap { offsets, precedes_confirmed } in audit.gaps.drain(..gap_count.min(audit.gaps.len())) {
            removed.push(offsets.start..offsets.end.min(low));
            if is_compacted && precedes_confirmed {
                replaced.push(offsets.start.max(low)..offsets.end);
            }
        }
        let counts = [removed, replaced].map(|ranges| ranges.into_iter().map(|range| audit.count(range)).sum());
        for (reason, count) in [LossReason::Retention, LossReason::Compaction].into_iter().zip(counts) {
            if count > 0 {
                self.losses.report(&self.queue, reason, count);
            }
        }
    }

    fn partition(&mut self, partition: &KafkaPartition) -> Option<&mut PartitionAudit> {
        Some(self.topics.get_mut(&partition.0)?.partitions.entry(partition.1).or_default())
    }
}

/// A partition as it was just read from the broker.
pub(super) struct PartitionState<'s> {
    pub(super) progress: &'s Progress,
    pub(super) low: i64,
    pub(super) high: i64,
    /// How many gaps it had before that.
    pub(super) gap_count: usize,
    pub(super) is_compacted: bool,
}
