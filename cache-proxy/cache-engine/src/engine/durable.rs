//! Keys of durable namespaces: which have changed, and restoring them after a restart.
//!
//! The engine's owner writes their states to a log before it replies.

use super::Engine;
use crate::database::DatabaseId;
use crate::saved::{Saved, decode, encode};
use crate::value::Weigh;

/// Where a walk over all durable keys is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Walk {
    database: usize,
    cursor: u64,
}

impl Engine {
    /// Tells whether [`Engine::take_saved`] has anything.
    pub fn has_saved(&self) -> bool {
        !self.ctx.touched.is_empty()
    }

    /// The states of durable keys that have changed since the last call.
    pub fn take_saved(&mut self) -> Vec<Saved> {
        let mut touched = std::mem::take(&mut self.ctx.touched);
        touched.sort_unstable();
        touched.dedup();
        touched.into_iter().map(|(id, key)| self.saved(id, &key)).collect()
    }

    fn saved(&self, id: DatabaseId, key: &[u8]) -> Saved {
        let entry = self.databases.get(id.0).and_then(|database| database.keys().get(key));
        let state = entry.map(|entry| encode(&entry.value, entry.expires_at)).unwrap_or_default();
        Saved { database: id.0, key: key.to_vec(), state }
    }

    /// Restores a saved key; `false` if the state cannot be read. Other keys are evicted for it if needed, because it
    /// was acknowledged as durable.
    pub fn restore(&mut self, saved: &Saved) -> bool {
        // The configuration has changed, and what became of this key since is not in the log.
        if !self.ctx.is_durable(&saved.key) {
            return true;
        }
        let Some(database) = self.databases.get_mut(saved.database) else { return false };
        if saved.state.is_empty() {
            database.remove(&mut self.ctx, &saved.key);
            return true;
        }
        let Some((value, expires_at)) = decode(&saved.state, database.seed()) else { return false };
        database.put(&mut self.ctx, &saved.key, value, expires_at);
        true
    }

    /// Forgets which keys have changed: they are being read back from the log.
    pub fn end_restore(&mut self) {
        self.ctx.touched.clear();
        self.ctx.outbox.take();
        self.settle();
    }

    /// The next durable keys of a full walk, about `most_bytes` in total. `None` after the last.
    pub fn next_durable(&mut self, walk: &mut Walk, most_bytes: usize) -> Option<Vec<Saved>> {
        const KEYS_PER_STEP: usize = 1_000;
        let mut found = Vec::new();
        let mut bytes = 0;
        while bytes < most_bytes {
            let Some(database) = self.databases.get(walk.database) else {
                return (!found.is_empty()).then_some(found);
            };
            let (id, ctx) = (database.id, &self.ctx);
            walk.cursor = database.keys().scan(walk.cursor, KEYS_PER_STEP, &mut |key, entry| {
                if ctx.is_durable(key) && entry.expires_at > ctx.now_ms {
                    bytes += entry.weight() + key.len();
                    let state = encode(&entry.value, entry.expires_at);
                    found.push(Saved { database: id.0, key: key.to_vec(), state });
                }
            });
            if walk.cursor == 0 {
                walk.database += 1;
            } else if found.is_empty() && bytes == 0 {
                // Others get their turn between stretches without durable keys too.
                return Some(found);
            }
        }
        Some(found)
    }
}
