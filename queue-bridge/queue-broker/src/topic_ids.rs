//! Notices a topic that was deleted while no replica was watching it.
//!
//! A broker's client counts the losses that happen while it runs. For the time in between, the catalogue has the ids that the
//! topics of each queue had, and the next owner compares them with the current ones.

use std::collections::{BTreeMap, BTreeSet};

/// The ids of the topics that hold a queue's messages, by their names. A topic that is created again has another id.
pub type TopicIds = BTreeMap<String, u64>;

/// What one replica has seen of the topics of one queue.
#[derive(Debug, Default)]
pub(crate) struct TopicWatch {
    /// Topics that need no report: the broker's client has seen them and counts their messages, or they were reported.
    seen_ids: BTreeSet<u64>,
    /// The topics that were missing at the last comparison.
    missing: BTreeSet<String>,
}

/// The outcome of [`TopicWatch::compare`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Comparison {
    /// The topics whose deletion nobody has reported.
    pub(crate) lost: Vec<String>,
    /// What the catalogue should have from now on.
    pub(crate) ids: TopicIds,
}

impl TopicWatch {
    /// Compares the ids in the catalogue with those of the topics that exist.
    pub(crate) fn compare(&mut self, recorded: &TopicIds, current: &TopicIds) -> Comparison {
        let mut comparison = Comparison { lost: Vec::new(), ids: current.clone() };
        let missing_before = std::mem::take(&mut self.missing);
        for (topic, id) in recorded {
            if current.get(topic) == Some(id) {
                continue;
            }
            // A broker can be unaware of a new topic for a moment.
            if !current.contains_key(topic) && !missing_before.contains(topic) {
                self.missing.insert(topic.clone());
                comparison.ids.insert(topic.clone(), *id);
            } else if self.seen_ids.insert(*id) {
                comparison.lost.push(topic.clone());
            }
        }
        self.seen_ids.retain(|seen| recorded.values().any(|id| id == seen));
        self.seen_ids.extend(current.values());
        comparison
    }
}

#[cfg(test)]
mod tests;
