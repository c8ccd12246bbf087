//! Tracks the messages of a session that the broker now holds as copies in a queue of ours. Decides only.
//!
//! A quorum queue that was declared elsewhere may drop a message after too many returns. So a message that has returned is
//! copied to the subscription's queue of returned messages, and the original is acknowledged. It keeps its position in the
//! session, and the next session consumes that queue first, so ordering keys keep their order.
//!
//! Always true: of a message and its copy, exactly one stays unacknowledged until the session settles it.

use std::collections::{HashMap, HashSet};

/// The header by which a connection recognises the copies that it has published.
pub(super) const COPY_OF: &str = "outrigger-copy-of";

/// The copies of one connection. All tags are that connection's.
pub(super) struct Copies {
    /// Begins each mark, and differs between connections.
    prefix: String,
    /// By the tag of the original: the tag of its copy, once that has arrived.
    unsettled: HashMap<u64, Option<u64>>,
    /// The originals that were dropped for lack of memory, and whose copies have not arrived.
    dropped: HashSet<u64>,
    /// The highest tag of a copy that has arrived, whichever connection made it.
    highest_tag: u64,
    acks: Vec<u64>,
}

impl Copies {
    pub(super) fn new(connection_id: u64) -> Copies {
        Copies {
            prefix: format!("{connection_id:x}-"),
            unsettled: HashMap::new(),
            dropped: HashSet::new(),
            highest_tag: 0,
            acks: Vec::new(),
        }
    }

    /// The value of [`COPY_OF`] for the copy of a message.
    pub(super) fn mark(&self, original: u64) -> String {
        format!("{}{original}", self.prefix)
    }

    /// Notes that the broker has confirmed the copy of a message.
    pub(super) fn confirm(&mut self, original: u64) {
        self.unsettled.insert(original, None);
        self.acks.push(original);
    }

    /// Like [`Copies::confirm`], for a message that the session did not get. Its copy arrives like any other message.
    pub(super) fn confirm_dropped(&mut self, original: u64) {
        self.dropped.insert(original);
        self.acks.push(original);
    }

    /// Tells whether a copy may be on its way or unacknowledged, given the lowest unacknowledged tag.
    pub(super) fn may_be_open(&self, lowest_open: u64) -> bool {
        lowest_open <= self.highest_tag || !self.unsettled.is_empty() || !self.dropped.is_empty()
    }

    /// Takes a delivery with this mark. Returns false if the session needs it, since it never had the original.
    pub(super) fn receive(&mut self, mark: &str, tag: u64) -> bool {
        self.highest_tag = self.highest_tag.max(tag);
        let Some(original) = mark.strip_prefix(&self.prefix).and_then(|text| text.parse().ok()) else { return false };
        if self.dropped.remove(&original) {
            return false;
        }
        match self.unsettled.get_mut(&original) {
            Some(copy @ None) => *copy = Some(tag),
            // The message is settled, or its original stays for lack of a confirm, or it was stored twice.
            Some(Some(_)) | None => self.acks.push(tag),
        }
        true
    }

    /// Returns the tags to acknowledge, given those that the session has settled.
    pub(super) fn take_acks(&mut self, settled: impl IntoIterator<Item = u64>) -> Vec<u64> {
        let mut acks = std::mem::take(&mut self.acks);
        for tag in settled {
            acks.extend(self.unsettled.remove(&tag).unwrap_or(Some(tag)));
        }
        acks
    }
}

#[cfg(test)]
mod tests;
