//! Leases for computing missing values.
//!
//! A lease ends when its key changes in any way, so a value computed from stale data never overwrites newer data.

use crate::database_id::DatabaseId;
use crate::limits::LEASES_BYTES_MAX;
use std::collections::HashMap;

#[derive(Debug, Clone, Copy)]
struct Lease {
    token: u64,
    /// Milliseconds since 1970.
    ends_at: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Leases {
    by_key: HashMap<DatabaseId, HashMap<Box<[u8]>, Lease>>,
    bytes: usize,
    bytes_max: usize,
    /// When ended leases were last removed. That visits all of them, so it happens at most once a second.
    swept_at: u64,
}

fn key_bytes(key: &[u8]) -> usize {
    key.len() + size_of::<(Box<[u8]>, Lease)>() * 2
}

impl Leases {
    pub(crate) fn new(keys_bytes_max: usize) -> Leases {
        Leases { bytes_max: LEASES_BYTES_MAX.min(keys_bytes_max / 16), ..Leases::default() }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Grants the lease of a key until a time. `Some(false)`: another caller holds it; `None`: there is no memory for
    /// more.
    pub(crate) fn give(
        &mut self,
        database: DatabaseId,
        key: &[u8],
        token: u64,
        now: u64,
        ends_at: u64,
    ) -> Option<bool> {
        if self.bytes + key_bytes(key) > self.bytes_max {
            self.forget_ended(now);
            if self.bytes + key_bytes(key) > self.bytes_max {
                return None;
            }
        }
        let leases = self.by_key.entry(database).or_default();
        match leases.get_mut(key) {
            Some(lease) if lease.ends_at > now => return Some(false),
            Some(lease) => *lease = Lease { token, ends_at },
            None => {
                leases.insert(key.into(), Lease { token, ends_at });
                self.bytes += key_bytes(key);
            }
        }
        Some(true)
    }

    /// Whether this token is that of the lease that a key has.
    pub(crate) fn is_held(&self, database: DatabaseId, key: &[u8], token: u64, now: u64) -> bool {
        let lease = self.by_key.get(&database).and_then(|leases| leases.get(key));
        lease.is_some_and(|lease| lease.token == token && lease.ends_at > now)
    }

    /// Ends the lease of a key that was set or deleted.
    pub(crate) fn end(&mut self, database: DatabaseId, key: &[u8]) {
        if self.bytes == 0 {
            return;
        }
        if self.by_key.get_mut(&database).is_some_and(|leases| leases.remove(key).is_some()) {
            self.bytes -= key_bytes(key);
        }
    }

    /// Ends those of a whole database.
    pub(crate) fn end_all(&mut self, database: DatabaseId) {
        let ended = self.by_key.remove(&database).unwrap_or_default();
        self.bytes -= ended.keys().map(|key| key_bytes(key)).sum::<usize>();
    }

    fn forget_ended(&mut self, now: u64) {
        if now.abs_diff(self.swept_at) < 1_000 {
            return;
        }
        self.swept_at = now;
        for leases in self.by_key.values_mut() {
            leases.retain(|_, lease| lease.ends_at > now);
        }
        self.by_key.retain(|_, leases| !leases.is_empty());
        self.bytes = self.by_key.values().flat_map(HashMap::keys).map(|key| key_bytes(key)).sum();
    }
}
