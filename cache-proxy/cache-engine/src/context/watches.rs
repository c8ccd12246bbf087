//! Keys that clients watch for a transaction, and clients whose transaction must not run.

use crate::caller::ClientId;
use crate::database_id::DatabaseId;
use std::collections::{HashMap, HashSet};

/// A key of a database.
type WatchedKey = (DatabaseId, Box<[u8]>);

#[derive(Debug, Default)]
pub(crate) struct Watches {
    by_key: HashMap<DatabaseId, HashMap<Box<[u8]>, Vec<ClientId>>>,
    by_client: HashMap<ClientId, Vec<WatchedKey>>,
    spoiled: HashSet<ClientId>,
    bytes: usize,
}

/// The memory of a watched key, which is stored twice.
fn key_bytes(key: &[u8]) -> usize {
    key.len() * 2 + size_of::<WatchedKey>() * 4
}

impl Watches {
    pub(crate) fn add(&mut self, client: ClientId, database: DatabaseId, key: &[u8]) {
        let watchers = self.by_key.entry(database).or_default().entry(key.into()).or_default();
        if !watchers.contains(&client) {
            watchers.push(client);
            self.by_client.entry(client).or_default().push((database, key.into()));
            self.bytes += key_bytes(key);
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_watched(&self, database: DatabaseId, key: &[u8]) -> bool {
        !self.by_client.is_empty() && self.by_key.get(&database).is_some_and(|keys| keys.contains_key(key))
    }

    /// Notes that a key has changed.
    pub(crate) fn spoil(&mut self, database: DatabaseId, key: &[u8]) {
        if self.by_client.is_empty() {
            return;
        }
        let watchers = self.by_key.get(&database).and_then(|keys| keys.get(key));
        self.spoiled.extend(watchers.into_iter().flatten());
    }

    /// How many keys a client watches.
    pub(crate) fn count(&self, client: ClientId) -> usize {
        self.by_client.get(&client).map_or(0, Vec::len)
    }

    /// The keys that a client watches.
    pub(crate) fn get(&self, client: ClientId) -> Vec<WatchedKey> {
        self.by_client.get(&client).cloned().unwrap_or_default()
    }

    /// The databases and keys that any client watches.
    pub(crate) fn all(&self) -> Vec<WatchedKey> {
        self.by_client.values().flatten().cloned().collect()
    }

    /// Forgets what a client watches, and tells whether any of it has changed.
    pub(crate) fn end(&mut self, client: ClientId) -> bool {
        for (database, key) in self.by_client.remove(&client).unwrap_or_default() {
            self.bytes -= key_bytes(&key);
            let Some(keys) = self.by_key.get_mut(&database) else { continue };
            if let Some(watchers) = keys.get_mut(&key) {
                watchers.retain(|watcher| *watcher != client);
                if watchers.is_empty() {
                    keys.remove(&key);
                }
            }
        }
        self.spoiled.remove(&client)
    }
}
