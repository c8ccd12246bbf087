//! Per-connection state in the engine: watches, tracking, subscriptions, and their cleanup.

use super::Engine;
use crate::caller::{Caller, ClientId};
use crate::context::{Subscriptions, TrackingSettings};
use crate::database_id::DatabaseId;
use crate::error::CommandError;
use crate::value::Value;
use resp::{Protocol, Request};
use std::time::Duration;

impl Engine {
    /// Notes that the next transaction of a client is to run only when the keys of this request stay as they are.
    ///
    /// # Errors
    /// There is no memory to remember them.
    pub fn watch(&mut self, caller: &Caller, request: &Request<'_>) -> Result<(), CommandError> {
        self.free_capacity_for_notes(request)?;
        let Some(database) = self.databases.get_mut(caller.database) else { return Ok(()) };
        for key in request.from(1) {
            // Expires the key first, so that its expiry does not count as a later change.
            database.contains(&mut self.ctx, key);
            self.ctx.watches.add(caller.client, database.id, key);
        }
        Ok(())
    }

    /// Forgets what a client watches, and tells whether any of it has changed.
    pub fn unwatch(&mut self, client: ClientId) -> bool {
        for (id, key) in self.ctx.watches.get(client) {
            if let Some(database) = self.databases.get_mut(id.0) {
                // A key that has expired since then counts as changed.
                database.contains(&mut self.ctx, &key);
            }
        }
        self.ctx.watches.end(client)
    }

    /// Grants a caller the lease to compute a missing value, identified by `token`; `false` if another caller holds it.
    /// The lease ends after `time`, or when the key is set or deleted.
    ///
    /// # Errors
    /// There is no memory for more leases.
    pub fn lease(&mut self, caller: &Caller, key: &[u8], token: u64, time: Duration) -> Result<bool, CommandError> {
        let now = self.ctx.now_ms;
        let ends_at = now.saturating_add(basics::unsigned_millis(time));
        let given = self.ctx.leases.give(DatabaseId(caller.database), key, token, now, ends_at);
        given.ok_or(CommandError::OutOfMemory)
    }

    /// Whether a caller still holds the lease of a key.
    pub fn has_lease(&self, caller: &Caller, key: &[u8], token: u64) -> bool {
        self.ctx.leases.is_held(DatabaseId(caller.database), key, token, self.ctx.now_ms)
    }

    /// Starts notifying a client when keys that it has read change.
    pub fn begin_tracking(&mut self, caller: &Caller, settings: TrackingSettings) {
        self.ctx.tracking.begin(caller.client, caller.protocol, settings);
    }

    /// Stops notifying it.
    pub fn end_tracking(&mut self, client: ClientId) {
        self.ctx.discarded.extend(self.ctx.tracking.end(client));
    }

    /// A client's tracking settings, if it is tracking.
    pub fn tracking(&self, client: ClientId) -> Option<&TrackingSettings> {
        self.ctx.tracking.get(client)
    }

    /// How many clients are told of changes, and for how many keys.
    pub fn tracking_counts(&self) -> (usize, usize) {
        (self.ctx.tracking.clients(), self.ctx.tracking.keys())
    }

    /// How many clients have read each tracked key, summed; and how many prefixes are tracked.
    pub fn tracked_readings_and_prefixes(&self) -> (usize, usize) {
        self.ctx.tracking.readings_and_prefixes()
    }

    /// How long the text under a key is; 0 for anything else.
    pub fn text_bytes(&self, database: usize, key: &[u8]) -> usize {
        let entry = self.databases.get(database).and_then(|database| database.keys().get(key));
        entry.map_or(0, |entry| if let Value::Text(text) = &entry.value { text.len() } else { 0 })
    }

    /// How many clients wait for data.
    pub fn waiting_clients(&self) -> usize {
        self.ctx.waiting.len()
    }

    /// How many subscriptions a client has.
    pub fn subscriptions(&self, client: ClientId) -> Subscriptions {
        self.ctx.hub.count(client)
    }

    /// Which events of keys are published: `notify-keyspace-events`.
    pub fn notices(&self) -> &str {
        &self.ctx.notices
    }

    /// Sets which keyspace events are published; `false` if a letter is unknown.
    pub fn set_notices(&mut self, letters: &str) -> bool {
        const KNOWN: &str = "Ag$lshzxetdnKEm";
        const ALL: &str = "g$lshzxetd";
        let is_known = letters.len() <= KNOWN.len() * 2 && letters.chars().all(|letter| KNOWN.contains(letter));
        if is_known {
            let has_all = letters.contains('A') || ALL.chars().all(|letter| letters.contains(letter));
            self.ctx.notices = KNOWN
                .chars()
                .filter(|letter: &char| match *letter {
                    'A' => has_all,
                    letter => letters.contains(letter) && !(has_all && ALL.contains(letter)),
                })
                .collect();
        }
        is_known
    }

    /// Forgets all state of a connection that has closed or was reset.
    pub fn forget(&mut self, client: ClientId) {
        self.ctx.watches.end(client);
        self.end_tracking(client);
        self.ctx.tracking.break_redirects_to(client);
        self.ctx.waiting.end(client);
        self.ctx.hub.end(client);
    }

    /// Changes the protocol of a client's invalidations and messages.
    pub fn set_protocol(&mut self, client: ClientId, protocol: Protocol) {
        self.ctx.tracking.set_protocol(client, protocol);
        self.ctx.hub.set_protocol(client, protocol);
    }
}
