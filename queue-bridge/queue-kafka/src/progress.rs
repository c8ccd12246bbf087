//! How far a subscription has come in one Kafka partition.
//!
//! Messages are settled in any order, but Kafka stores one offset. So the commit is the lowest open offset, and its metadata
//! lists what is settled above it. Ranges that do not fit there are left out, which costs only redeliveries after a failover.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Write;
use std::ops::Range;

/// Begins the metadata. The committed offset follows, and then pairs of lengths in hexadecimal: open, settled. The
/// topic's id comes last, after `@`.
const PREFIX: &str = "outrigger1 ";
/// Below the broker's `offset.metadata.max.bytes` of 4,096, with room for one more pair.
const METADATA_BYTES_MAX: usize = 4_000;

#[derive(Debug, Clone, Default)]
pub(crate) struct Progress {
    /// The first offset that has not been fetched; `None` before the first message of a group without a commit.
    next: Option<i64>,
    /// Fetched, and not settled.
    open: BTreeSet<i64>,
    /// From `next` on: what an earlier session has settled.
    settled_ahead: VecDeque<Range<i64>>,
    /// The id of the topic that the offsets refer to. A topic that is created again has another.
    topic_id: Option<u64>,
    /// Whether the client fetches again from the committed offset, as it does after a rebalance.
    is_replaying: bool,
}

/// What to do with a fetched message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FetchAction {
    Deliver,
    /// It is settled already.
    Skip,
    /// The partition was truncated or created again, so the open messages are no longer what their offsets say.
    Rewound,
}

impl Progress {
    /// Resumes from a commit. Metadata that another client wrote is ignored.
    pub(crate) fn resume(offset: Option<i64>, metadata: &str) -> Progress {
        let ours = if metadata.starts_with(PREFIX) { metadata.split_once(" @") } else { None };
        let (metadata, topic_id) = ours.unwrap_or((metadata, ""));
        Progress {
            topic_id: u64::from_str_radix(topic_id, 16).ok(),
            is_replaying: false,
            next: offset,
            open: BTreeSet::new(),
            settled_ahead: offset.and_then(|end| parse_settled_ranges(metadata, end)).unwrap_or_default(),
        }
    }

    /// Notes the current id of the topic. If the offsets are those of an earlier topic, starts over and returns true.
    pub(crate) fn identify(&mut self, topic_id: Option<u64>) -> bool {
        let is_stale = self.topic_id.zip(topic_id).is_some_and(|(known, current)| known != current);
        if is_stale {
            *self = Progress { next: Some(0), ..Progress::default() };
        }
        self.topic_id = topic_id;
        is_stale
    }

    /// Expects records that have been fetched before.
    pub(crate) fn begin_replay(&mut self) {
        self.is_replaying = true;
    }

    pub(crate) fn next(&self) -> Option<i64> {
        self.next
    }

    pub(crate) fn open_count(&self) -> u64 {
        self.open.len() as u64
    }

    /// The offsets below `end` that are neither fetched nor settled.
    pub(crate) fn unread_below(&self, end: i64) -> Vec<Range<i64>> {
        subtract(self.next.unwrap_or(end)..end, &self.settled_ahead)
    }

    pub(crate) fn fetched(&mut self, offset: i64) -> FetchAction {
        if self.next.is_some_and(|next| offset < next) {
            if self.is_replaying {
                return FetchAction::Skip;
            }
            if !self.open.is_empty() {
                return FetchAction::Rewound;
            }
            // The committed offset is beyond the partition's end, and the client has started over.
            *self = Progress { topic_id: self.topic_id, ..Progress::default() };
        }
        self.is_replaying = false;
        // The lookup comes first, because advancing discards the settled ranges up to this offset.
        let is_settled =
            self.settled_ahead.iter().take_while(|range| range.start <= offset).any(|range| offset < range.end);
        self.pass(offset + 1);
        if is_settled {
            return FetchAction::Skip;
        }
        self.open.insert(offset);
        FetchAction::Deliver
    }

    /// Notes that nothing is left to fetch below `next`, and tells whether that is news. Markers of transactions have offsets,
    /// and are no messages.
    pub(crate) fn pass(&mut self, next: i64) -> bool {
        let is_new = self.next < Some(next);
        self.next = self.next.max(Some(next));
        while self.settled_ahead.pop_front_if(|range| range.end <= next).is_some() {}
        if let Some(first) = self.settled_ahead.front_mut() {
            first.start = first.start.max(next);
        }
        is_new
    }

    pub(crate) fn settle(&mut self, offset: i64) {
        self.open.remove(&offset);
    }

    /// The offset to commit, and its metadata.
    pub(crate) fn commit(&self) -> Option<(i64, String)> {
        let next = self.next?;
        let lowest = self.open.first().copied().unwrap_or(next);
        // Every offset between two unsettled ones is settled. The ranges of an earlier session that have not been
        // reached yet are written again, so they survive a second failover.
        let ends = self.open.iter().skip(1).copied().chain([next]);
        let between = self.open.iter().zip(ends).map(|(open, end)| open + 1..end);
        let mut text = format!("{PREFIX}{lowest}");
        let mut end = lowest;
        for range in between.chain(self.settled_ahead.iter().cloned()) {
            if range.is_empty() {
                continue;
            }
            if text.len() > METADATA_BYTES_MAX {
                break;
            }
            write!(text, " {:x}.{:x}", range.start - end, range.end - range.start).ok()?;
            end = range.end;
        }
        if let Some(topic_id) = self.topic_id {
            write!(text, " @{topic_id:x}").ok()?;
        }
        Some((lowest, text))
    }

    /// Messages that have not been fetched, in a partition with these watermarks.
    pub(crate) fn waiting(&self, low: i64, high: i64) -> u64 {
        // Retention may have deleted records beyond the position, and those no longer count.
        let from = self.next.unwrap_or(low).max(low);
        let settled: i64 =
            self.settled_ahead.iter().map(|range| (range.end.min(high) - range.start.max(from)).max(0)).sum();
        u64::try_from(high - from - settled).unwrap_or(0)
    }
}

/// The parts of `range` that none of the sorted `holes` covers.
pub(crate) fn subtract<'h>(mut range: Range<i64>, holes: impl IntoIterator<Item = &'h Range<i64>>) -> Vec<Range<i64>> {
    let mut parts = Vec::new();
    for hole in holes {
        if hole.start >= range.end {
            break;
        }
        if range.start < hole.start {
            parts.push(range.start..hole.start);
        }
        range.start = range.start.max(hole.end);
    }
    if !range.is_empty() {
        parts.push(range);
    }
    parts
}

/// Decodes the ranges that are settled beyond the committed offset `end`.
fn parse_settled_ranges(metadata: &str, mut end: i64) -> Option<VecDeque<Range<i64>>> {
    let mut words = metadata.strip_prefix(PREFIX)?.split(' ');
    // The lengths are relative to the offset that they were written with. If a tool has moved the offset and
    // kept the metadata, they would skip messages that were never settled.
    words.next().filter(|word| word.parse() == Ok(end))?;
    words
        .map(|pair| {
            let (open, settled) = pair.split_once('.')?;
            let start = end.checked_add_unsigned(u64::from_str_radix(open, 16).ok()?)?;
            end = start.checked_add_unsigned(u64::from_str_radix(settled, 16).ok()?)?;
            Some(start..end)
        })
        .collect()
}

#[cfg(test)]
mod tests;
