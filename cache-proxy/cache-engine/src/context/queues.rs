//! Lists and sorted sets that clients pop from (`BLPOP`, `LPOP` and their family): queues, whose elements exist nowhere
//! else.
//!
//! They are never evicted, even while no client is waiting.

use crate::database_id::DatabaseId;
use crate::limits::QUEUE_NAMES_BYTES_MAX;
use std::collections::{HashMap, HashSet};

#[derive(Debug, Default)]
pub(crate) struct Queues {
    names: HashMap<DatabaseId, HashSet<Box<[u8]>>>,
    bytes: usize,
    /// There are too many queues to track, so any list may be one.
    is_full: bool,
    /// Names that clients pop from without blocking. Many programs do that with lists that are not queues.
    polled: HashMap<DatabaseId, HashMap<Box<[u8]>, Sign>>,
    polled_bytes: usize,
}

/// Why a name that no client blocks on counts as a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sign {
    Popped,
    PushedByScript,
}

fn name_bytes(name: &[u8]) -> usize {
    name.len() + size_of::<Box<[u8]>>() * 3
}

impl Queues {
    /// Records a name that a client blocks on. `is_there` tells which other names are worth keeping when the set is
    /// full.
    pub(crate) fn note(&mut self, id: DatabaseId, name: &[u8], is_there: impl Fn(DatabaseId, &[u8]) -> bool) {
        if self.is_awaited(id, name) {
            return;
        }
        if self.bytes + name_bytes(name) > QUEUE_NAMES_BYTES_MAX {
            // Names used for a single reply are short-lived; any that are reused get recorded again.
            for (id, names) in &mut self.names {
                names.retain(|name| is_there(*id, name));
            }
            self.bytes = self.names.values().flatten().map(|name| name_bytes(name)).sum();
            self.is_full = self.bytes > QUEUE_NAMES_BYTES_MAX / 2;
        }
        if !self.is_full {
            self.bytes += name_bytes(name);
            self.names.entry(id).or_default().insert(name.into());
        }
    }

    /// Notes a name that a client pops from without waiting. At the limit all are forgotten: a worker soon polls its queue again.
    pub(crate) fn note_polled(&mut self, id: DatabaseId, name: &[u8], sign: Sign) {
        if self.is_awaited(id, name) || name_bytes(name) > QUEUE_NAMES_BYTES_MAX {
            return;
        }
        if let Some(known) = self.polled.get_mut(&id).and_then(|names| names.get_mut(name)) {
            if sign == Sign::Popped {
                *known = sign;
            }
            return;
        }
        self.polled_bytes += name_bytes(name);
        if self.polled_bytes > QUEUE_NAMES_BYTES_MAX {
            self.polled = HashMap::new();
            self.polled_bytes = name_bytes(name);
        }
        self.polled.entry(id).or_default().insert(name.into(), sign);
    }

    /// Notes that a list has an expiry time. Unless clients pop from it, it is no queue: rate limiters keep their windows so.
    pub(crate) fn note_expiring(&mut self, id: DatabaseId, name: &[u8]) {
        let names = self.polled.get_mut(&id).filter(|names| names.get(name) == Some(&Sign::PushedByScript));
        let Some(names) = names else { return };
        names.remove(name);
        self.polled_bytes -= name_bytes(name);
        if names.is_empty() {
            self.polled.remove(&id);
        }
    }

    /// Whether a database holds queues.
    pub(crate) fn is_any_in(&self, id: DatabaseId) -> bool {
        self.is_full || self.names.contains_key(&id) || self.polled.contains_key(&id)
    }

    pub(crate) fn contains(&self, id: DatabaseId, name: &[u8]) -> bool {
        self.is_awaited(id, name) || self.polled.get(&id).is_some_and(|names| names.contains_key(name))
    }

    fn is_awaited(&self, id: DatabaseId, name: &[u8]) -> bool {
        self.is_full || self.names.get(&id).is_some_and(|names| names.contains(name))
    }
}
