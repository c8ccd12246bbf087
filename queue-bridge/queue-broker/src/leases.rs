//! Leases that outlive their session, so that a deployment or a reconnection does not start a running job again.
//!
//! A broker delivers the messages of an ended session again, under new tags. The next session recognises them by their
//! content, and continues their leases. Messages with equal ids, keys, headers and payloads are interchangeable.

use crate::envelope::Envelope;
use crate::limits::LEASE_KEPT_FOR;
use basics::Timestamp;
use queue_engine::{Message, Receipt};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, VecDeque};
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// What a session knew about a message beyond its headers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Lease {
    pub(crate) fingerprint: u64,
    /// `None` if the message is in a retry pause, or was released.
    pub(crate) receipt: Option<String>,
    /// The end of the lease or the pause, in nanoseconds since 1970.
    pub(crate) until: i64,
    pub(crate) attempts: u32,
    /// The hash of the ordering key, if the message was redriven. The broker then delivers later messages of its key first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<u64>,
}

impl Lease {
    pub(crate) fn receipt(&self) -> Option<Receipt> {
        self.receipt.as_ref()?.parse().ok()
    }

    pub(crate) fn is_obsolete(&self, now: Timestamp) -> bool {
        now.since(Timestamp(self.until)) > LEASE_KEPT_FOR
    }
}

/// Hashes what stays the same when a broker delivers a message again.
pub(crate) fn fingerprint(message: &Message, envelope: &Envelope) -> u64 {
    let mut hash = xxh3_64(&message.payload());
    if !envelope.has_generated_id {
        hash = xxh3_64_with_seed(message.id().as_bytes(), hash);
    }
    // A copy may have its headers in another order.
    for (name, value) in message.headers() {
        hash = hash.wrapping_add(xxh3_64_with_seed(value.bytes(), xxh3_64(name.as_bytes())));
    }
    xxh3_64_with_seed(message.ordering_key().unwrap_or_default().as_bytes(), hash)
}

/// The leases of an earlier session whose messages have not arrived yet.
#[derive(Debug, Default)]
pub(crate) struct InheritedLeases {
    by_fingerprint: HashMap<u64, VecDeque<Lease>>,
    fingerprints: HashMap<Receipt, u64>,
    /// The keys of the redriven messages, each with the end of its lease.
    keys: HashMap<u64, i64>,
}

impl InheritedLeases {
    pub(crate) fn new(leases: impl IntoIterator<Item = Lease>) -> InheritedLeases {
        let mut inherited = InheritedLeases::default();
        for lease in leases {
            // A record of the catalogue can be stored twice.
            if let Some(receipt) = lease.receipt()
                && inherited.fingerprints.insert(receipt, lease.fingerprint).is_some()
            {
                continue;
            }
            inherited.keys.extend(lease.key.map(|key| (key, lease.until)));
            inherited.by_fingerprint.entry(lease.fingerprint).or_default().push_back(lease);
        }
        inherited
    }

    /// Takes the lease of a message that has arrived, if it has one.
    pub(crate) fn take(&mut self, message: &Message, envelope: &Envelope) -> Option<Lease> {
        if self.by_fingerprint.is_empty() {
            return None;
        }
        let lease = self.by_fingerprint.get_mut(&fingerprint(message, envelope))?.pop_front()?;
        if let Some(receipt) = lease.receipt() {
            self.fingerprints.remove(&receipt);
        }
        if let Some(key) = lease.key {
            self.keys.remove(&key);
        }
        Some(lease)
    }

    /// How long a redriven message that has not arrived yet holds this key.
    pub(crate) fn key_held_for(&self, key: u64, now: Timestamp) -> Option<Duration> {
        let until = Timestamp(*self.keys.get(&key)?);
        (until > now).then(|| until.since(now))
    }

    pub(crate) fn contains(&self, receipt: Receipt) -> bool {
        self.fingerprints.contains_key(&receipt)
    }

    /// Ends a lease whose consumer has been told that it is lost.
    pub(crate) fn remove(&mut self, receipt: Receipt) {
        if let Some(fingerprint) = self.fingerprints.remove(&receipt)
            && let Some(leases) = self.by_fingerprint.get_mut(&fingerprint)
        {
            leases.retain(|lease| lease.receipt() != Some(receipt));
        }
    }

    pub(crate) fn remove_obsolete(&mut self, now: Timestamp) {
        self.by_fingerprint.retain(|_, leases| leases.iter().any(|lease| !lease.is_obsolete(now)));
        self.fingerprints.retain(|_, fingerprint| self.by_fingerprint.contains_key(fingerprint));
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Lease> {
        self.by_fingerprint.values().flatten()
    }
}
