//! Clients that wait for an element of a list, a sorted set or a stream. Per key they are served in the order they came.

use crate::caller::{Caller, ClientId};
use crate::database_id::DatabaseId;
use crate::limits::{ARGUMENT_FRAME_BYTES, LARGE_WAIT_BYTES};
use resp::{Command, OwnedRequest};
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

/// A client that waits, and what it waits to do.
#[derive(Debug, Clone)]
pub(crate) struct Waiter {
    pub(crate) caller: Caller,
    pub(crate) command: Command,
    pub(crate) request: OwnedRequest,
    pub(crate) keys: Vec<(DatabaseId, Box<[u8]>)>,
    /// Time alone may give it something to read: `XREADGROUP` with `CLAIM`.
    pub(crate) is_claiming: bool,
}

impl Waiter {
    /// What it takes in memory: each key is held three times.
    pub(crate) fn bytes(&self) -> usize {
        self.request.held_bytes() * 3 + self.keys.len() * ARGUMENT_FRAME_BYTES
    }

    fn large_bytes(&self) -> usize {
        if self.bytes() > LARGE_WAIT_BYTES { self.bytes() } else { 0 }
    }
}

#[derive(Debug, Default)]
pub(crate) struct WaitList {
    by_client: BTreeMap<ClientId, Waiter>,
    by_key: HashMap<DatabaseId, HashMap<Box<[u8]>, VecDeque<ClientId>>>,
    /// Changed keys that a client is blocked on.
    ready: VecDeque<(DatabaseId, Box<[u8]>)>,
    bytes: usize,
    large_bytes: usize,
    /// The clients that are blocked in `XREADGROUP`.
    group_readers: BTreeSet<ClientId>,
}

impl WaitList {
    pub(crate) fn len(&self) -> usize {
        self.by_client.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The bytes of blocked commands with enough keys to make serving them slow.
    pub(crate) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    pub(crate) fn add(&mut self, waiter: Waiter) {
        self.bytes += waiter.bytes();
        self.large_bytes += waiter.large_bytes();
        if waiter.command == Command::Xreadgroup {
            self.group_readers.insert(waiter.caller.client);
        }
        for (database, key) in &waiter.keys {
            let queue = self.by_key.entry(*database).or_default().entry(key.clone()).or_default();
            if !queue.contains(&waiter.caller.client) {
                queue.push_back(waiter.caller.client);
            }
        }
        self.by_client.insert(waiter.caller.client, waiter);
    }

    pub(crate) fn note(&mut self, database: DatabaseId, key: &[u8]) {
        if self.by_client.is_empty() || !self.is_awaited(database, key) {
            return;
        }
        if !self.ready.iter().any(|(other, ready)| *other == database && **ready == *key) {
            self.ready.push_back((database, key.into()));
        }
    }

    /// Whether a client is blocked in `XREADGROUP`, which fails when its stream is gone.
    pub(crate) fn is_group_reader(&self, client: ClientId) -> bool {
        self.group_readers.contains(&client)
    }

    pub(crate) fn has_group_readers(&self) -> bool {
        !self.group_readers.is_empty()
    }

    pub(crate) fn group_readers(&self) -> impl Iterator<Item = &Waiter> {
        self.group_readers.iter().filter_map(|client| self.by_client.get(client))
    }

    pub(crate) fn for_key(&self, database: DatabaseId, key: &[u8]) -> impl Iterator<Item = &Waiter> {
        let queue = self.by_key.get(&database).and_then(|keys| keys.get(key));
        queue.into_iter().flatten().filter_map(|client| self.by_client.get(client))
    }

    /// Lets the chosen readers of groups try again, although none of their keys was reported as changed.
    pub(crate) fn wake_group_readers(&mut self, is_chosen: impl Fn(&Waiter) -> bool) {
        let chosen = self.group_readers().filter(|waiter| is_chosen(waiter));
        let keys: BTreeSet<_> = chosen.filter_map(|waiter| waiter.keys.first().cloned()).collect();
        self.ready.extend(keys);
    }

    /// How many clients are blocked on a key.
    pub(crate) fn count(&self, database: DatabaseId, key: &[u8]) -> usize {
        self.by_key.get(&database).and_then(|keys| keys.get(key)).map_or(0, VecDeque::len)
    }

    /// Whether any client is blocked on a key.
    pub(crate) fn is_awaited(&self, database: DatabaseId, key: &[u8]) -> bool {
        self.by_key.get(&database).is_some_and(|keys| keys.contains_key(key))
    }

    pub(crate) fn is_any_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    pub(crate) fn next_ready(&mut self) -> Option<(DatabaseId, Box<[u8]>)> {
        self.ready.pop_front()
    }

    /// The clients blocked on a key, in order of arrival.
    pub(crate) fn queue(&self, database: DatabaseId, key: &[u8]) -> Vec<ClientId> {
        let queue = self.by_key.get(&database).and_then(|keys| keys.get(key));
        queue.into_iter().flatten().copied().collect()
    }

    pub(crate) fn get(&self, client: ClientId) -> Option<&Waiter> {
        self.by_client.get(&client)
    }

    pub(crate) fn end(&mut self, client: ClientId) -> Option<Waiter> {
        let waiter = self.by_client.remove(&client)?;
        self.bytes -= waiter.bytes();
        self.large_bytes -= waiter.large_bytes();
        self.group_readers.remove(&client);
        for (database, key) in &waiter.keys {
            let Some(keys) = self.by_key.get_mut(database) else { continue };
            if let Some(queue) = keys.get_mut(key) {
                queue.retain(|other| *other != client);
                if queue.is_empty() {
                    keys.remove(key);
                }
            }
        }
        Some(waiter)
    }
}
