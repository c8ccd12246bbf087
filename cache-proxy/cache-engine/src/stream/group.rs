//! A consumer group: how far it has read, its consumers, and the deliveries that they have not acknowledged.
//!
//! Always true: a pending entry is listed by the consumer that it names, and by no other.

use super::Id;
use crate::weight::allocated;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The memory of a pending entry: its places in three trees, whose nodes are half full when IDs arrive in order.
pub(crate) const PENDING_BYTES: usize = 2 * (3 * size_of::<Id>() + size_of::<u64>() + size_of::<Delivery>()) + 16;
/// The memory of a consumer and of a group beside their names, with the first nodes of their trees.
pub(crate) const CONSUMER_BYTES: usize = 352;
pub(crate) const GROUP_BYTES: usize = 2_048;

/// The name of a group or a consumer.
pub(crate) type Name = Arc<[u8]>;

/// How far a group has read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) last: Id,
    /// How many entries were ever added up to `last`, if that is known.
    pub(crate) read: Option<u64>,
}

/// When a consumer last requested entries, and when it last got one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Activity {
    pub(crate) seen_ms: u64,
    pub(crate) active_ms: Option<u64>,
}

/// The last delivery of a pending entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Delivery {
    /// `None` after `XNACK`.
    pub(crate) consumer: Option<Name>,
    pub(crate) at_ms: u64,
    pub(crate) count: u64,
}

#[derive(Debug, Clone)]
pub(crate) struct Consumer {
    pub(crate) activity: Activity,
    pub(crate) pending: BTreeSet<Id>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Group {
    pub(crate) position: Position,
    pub(crate) pending: BTreeMap<Id, Delivery>,
    /// The same by the time of their last delivery.
    pub(crate) by_time: BTreeSet<(u64, Id)>,
    pub(crate) consumers: BTreeMap<Name, Consumer>,
    consumer_bytes: usize,
}

impl Group {
    pub(crate) fn new(position: Position) -> Group {
        Group { position, ..Group::default() }
    }

    pub(super) fn weight(&self, name: &[u8]) -> usize {
        GROUP_BYTES + allocated(name.len()) + self.consumer_bytes + self.pending.len() * PENDING_BYTES
    }

    /// Adds, changes or removes a consumer, and returns its former state. Fails for removing one with pending entries.
    pub(super) fn set_consumer(&mut self, name: &Name, activity: Option<Activity>) -> Option<Option<Activity>> {
        let weight = CONSUMER_BYTES + allocated(name.len());
        Some(match (self.consumers.get_mut(name), activity) {
            (Some(consumer), Some(activity)) => Some(std::mem::replace(&mut consumer.activity, activity)),
            (Some(consumer), None) => {
                consumer.pending.is_empty().then_some(())?;
                self.consumer_bytes -= weight;
                self.consumers.remove(name).map(|consumer| consumer.activity)
            }
            (None, Some(activity)) => {
                self.consumer_bytes += weight;
                self.consumers.insert(Name::clone(name), Consumer { activity, pending: BTreeSet::new() });
                None
            }
            (None, None) => None,
        })
    }

    /// Adds, changes or removes a pending entry, and returns its former state. Fails for an unknown consumer.
    pub(super) fn set_pending(&mut self, id: Id, mut delivery: Option<Delivery>) -> Option<Option<Delivery>> {
        let owner = delivery.as_mut().and_then(|delivery| delivery.consumer.as_mut());
        let owner = match owner {
            Some(name) => {
                // All deliveries share the bytes of the name.
                *name = Name::clone(self.consumers.get_key_value(name)?.0);
                Some(Name::clone(name))
            }
            None => None,
        };
        let at_ms = delivery.as_ref().map(|delivery| delivery.at_ms);
        let former = match delivery {
            Some(delivery) => self.pending.insert(id, delivery),
            None => self.pending.remove(&id),
        };
        if let Some(former) = &former {
            self.by_time.remove(&(former.at_ms, id));
        }
        self.by_time.extend(at_ms.map(|at_ms| (at_ms, id)));
        let former_owner = former.as_ref().and_then(|former| former.consumer.as_ref());
        if let Some(consumer) = former_owner.and_then(|name| self.consumers.get_mut(name)) {
            consumer.pending.remove(&id);
        }
        if let Some(consumer) = owner.and_then(|name| self.consumers.get_mut(&name)) {
            consumer.pending.insert(id);
        }
        Some(former)
    }
}
