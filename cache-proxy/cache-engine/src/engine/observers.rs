//! What connections ask of the engine beside commands: watches, tracking, subscriptions, and their end.

use super::{Caller, ClientId, Engine};
use crate::database::{DatabaseId, Entry};
use crate::error::CommandError;
use crate::limits::HOT_KEYS_LOOKED_AT;
use crate::value::{Value, Weigh};
use crate::world::{Subscriptions, TrackingSettings};
use resp::{Protocol, Request};
use std::time::Duration;

impl Engine {
    /// Notes that the next transaction of a client is to run only when the keys of this request stay as they are.
    ///
    /// # Errors
    /// There is no memory to remember them.
    pub fn watch(&mut self, caller: &Caller, request: &Request<'_>) -> Result<(), CommandError> {
        self.make_room_for_notes(request)?;
        let Some(database) = self.databases.get_mut(caller.database) else { return Ok(()) };
        for key in request.from(1) {
            // What has expired already is no change later on.
            database.contains(&mut self.world, key);
            self.world.watches.add(caller.client, database.id, key);
        }
        Ok(())
    }

    /// Forgets what a client watches, and tells whether any of it has changed.
    pub fn unwatch(&mut self, client: ClientId) -> bool {
        for (id, key) in self.world.watches.of(client) {
            if let Some(database) = self.databases.get_mut(id.0) {
                // A key whose time has come since then is a change.
                database.contains(&mut self.world, &key);
            }
        }
        self.world.watches.end(client)
    }

    /// Gives the right to make a missing value to a caller, who shows this token with it; `false` when another has it. The
    /// right ends with this time, or when the key is set or deleted.
    ///
    /// # Errors
    /// There is no memory for more of them.
    pub fn lease(&mut self, caller: &Caller, key: &[u8], token: u64, time: Duration) -> Result<bool, CommandError> {
        let now = self.world.now_ms;
        let ends_at = now.saturating_add(u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let given = self.world.leases.give((DatabaseId(caller.database), key), token, (now, ends_at));
        given.ok_or(CommandError::OutOfMemory)
    }

    /// Whether a caller still has the right to make a value.
    pub fn has_lease(&self, caller: &Caller, key: &[u8], token: u64) -> bool {
        self.world.leases.is_held(DatabaseId(caller.database), key, token, self.world.now_ms)
    }

    /// Tells a client from now on when keys that it has read change.
    pub fn begin_tracking(&mut self, caller: &Caller, settings: TrackingSettings) {
        self.world.tracking.begin(caller.client, caller.protocol, settings);
    }

    /// Stops telling it.
    pub fn end_tracking(&mut self, client: ClientId) {
        self.world.discarded.extend(self.world.tracking.end(client));
    }

    /// How a client is told, when it is.
    pub fn tracking_of(&self, client: ClientId) -> Option<&TrackingSettings> {
        self.world.tracking.of(client)
    }

    /// How many clients are told of changes, and for how many keys.
    pub fn tracking_counts(&self) -> (usize, usize) {
        (self.world.tracking.clients(), self.world.tracking.keys())
    }

    /// How long the text under a key is; 0 for anything else.
    pub fn text_bytes(&self, database: usize, key: &[u8]) -> usize {
        let entry = self.databases.get(database).and_then(|database| database.keys().get(key));
        entry.map_or(0, |entry| if let Value::Text(text) = &entry.value { text.len() } else { 0 })
    }

    /// How many clients wait for data.
    pub fn waiting_clients(&self) -> usize {
        self.world.waiting.len()
    }

    /// How many subscriptions a client has.
    pub fn subscriptions(&self, client: ClientId) -> Subscriptions {
        self.world.hub.count(client)
    }

    /// Which events of keys are published: `notify-keyspace-events`.
    pub fn notices(&self) -> &str {
        &self.world.notices
    }

    /// Publishes these events of keys from now on; `false` when a letter stands for nothing.
    pub fn set_notices(&mut self, letters: &str) -> bool {
        const KNOWN: &str = "KEg$lshzxetdmnA";
        let is_known = letters.len() <= KNOWN.len() * 2 && letters.chars().all(|letter| KNOWN.contains(letter));
        if is_known {
            letters.clone_into(&mut self.world.notices);
        }
        is_known
    }

    /// Forgets all about a connection: it has ended, or begins anew.
    pub fn forget(&mut self, client: ClientId) {
        self.world.watches.end(client);
        self.end_tracking(client);
        self.world.waiting.end(client);
        self.world.hub.end(client);
    }

    /// The protocol in which a client is told of changes and messages has changed.
    pub fn set_protocol(&mut self, client: ClientId, protocol: Protocol) {
        self.world.tracking.set_protocol(client, protocol);
        self.world.hub.set_protocol(client, protocol);
    }
}

/// A key that is used much.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HotKey {
    /// The key.
    pub key: Vec<u8>,
    /// The number of its database.
    pub database: usize,
    /// The kind of its value.
    pub kind: &'static str,
    /// How often it is used, on a scale of 0 to 255 that rises ever more slowly.
    pub frequency: u8,
    /// What its value takes.
    pub bytes: usize,
}

impl Engine {
    /// The keys that are used most, of as many as can be looked at in a moment.
    pub fn hot_keys(&self, most: usize) -> Vec<HotKey> {
        let all = self.databases.iter();
        let keys = all.flat_map(|database| database.keys().iter().map(|(key, entry)| (database.id.0, key, entry)));
        let live = keys.filter(|(_, _, entry)| entry.expires_at > self.world.now_ms);
        let frequency = |entry: &Entry| entry.frequency(self.world.now_s);
        let mut found: Vec<_> = live.take(HOT_KEYS_LOOKED_AT).collect();
        found.sort_by_key(|(_, _, entry)| std::cmp::Reverse((frequency(entry), entry.seen_s)));
        let told = found.into_iter().take(most).map(|(database, key, entry)| HotKey {
            key: key.to_vec(),
            database,
            kind: entry.value.kind(),
            frequency: frequency(entry),
            bytes: entry.weight(),
        });
        told.collect()
    }
}
