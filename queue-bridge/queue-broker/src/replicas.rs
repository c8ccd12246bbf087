//! Which replicas run, and which of them owns a queue.
//!
//! Each replica announces itself through the broker every second, with the queues for which it has a session. A queue
//! belongs to the replica that claims it, so adding replicas moves nothing. A queue that none claims belongs to the replica
//! that rendezvous hashing picks.
//!
//! Always true: silence counts against another replica only while this one hears its own announcements. So an outage of
//! the broker moves no queue.

use crate::limits::{ANNOUNCE_INTERVAL, OUTAGE_AFTER, REPLICA_TIMEOUT, UNREACHABLE_TIMEOUT};
use queue_backend::{Owner, ReplicaAddress};
use serde::{Deserialize, Serialize};
use service::Secret;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// A record of [`crate::Log::Replicas`].
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Announcement {
    pub(crate) id: u64,
    pub(crate) authority: String,
    pub(crate) certificate: String,
    pub(crate) token: String,
    /// Whether it serves requests. It does not while it starts, nor after it has stopped.
    pub(crate) is_serving: bool,
    /// The offset of the last record of the catalogue that it has read.
    pub(crate) catalogue_offset: u64,
    /// The hashes of the names of its queues, each with the time of its claim in nanoseconds since 1970.
    pub(crate) claims: Vec<(u64, i64)>,
}

#[derive(Debug)]
struct OtherReplica {
    address: Arc<ReplicaAddress>,
    catalogue_offset: u64,
    claims: HashMap<u64, i64>,
    /// On the steady clock.
    heard_at: Duration,
    /// On the clock that runs only while we hear ourselves.
    heard_at_uptime: Duration,
}

/// The other replicas, as one of them sees them.
#[derive(Debug)]
pub(crate) struct Replicas {
    id: u64,
    others: HashMap<u64, OtherReplica>,
    echo_at: Option<Duration>,
    uptime: Duration,
    /// When this process was last seen to run.
    awake_at: Option<Duration>,
    /// When it will have heard the others again after a stall.
    caught_up_at: Duration,
}

/// What an announcement calls a queue.
pub(crate) fn queue_hash(queue: &str) -> u64 {
    xxh3_64(queue.as_bytes())
}

impl Replicas {
    pub(crate) fn new(id: u64) -> Replicas {
        Replicas {
            id,
            others: HashMap::new(),
            echo_at: None,
            uptime: Duration::ZERO,
            awake_at: None,
            caught_up_at: Duration::ZERO,
        }
    }

    /// Notes an announcement, which may be our own.
    pub(crate) fn hear(&mut self, announcement: Announcement, now: Duration) {
        let Announcement { id, authority, certificate, token, is_serving, catalogue_offset, claims } = announcement;
        if id == self.id {
            let gap = self.echo_at.replace(now).map_or(Duration::ZERO, |before| now.saturating_sub(before));
            // Others time out on a clock that only our own announcements advance, by one interval at most. An outage of
            // the broker silences all replicas, and so counts as a single interval however long it lasts.
            self.uptime += gap.min(ANNOUNCE_INTERVAL);
            let oldest = self.uptime.saturating_sub(REPLICA_TIMEOUT);
            return self.others.retain(|_, replica| replica.heard_at_uptime >= oldest);
        }
        // A replica that is starting or has stopped owns nothing, so its queues move without waiting for the timeout.
        if !is_serving {
            return drop(self.others.remove(&id));
        }
        let address = Arc::new(ReplicaAddress { id, authority, certificate, token: Secret::new(token) });
        let claims = claims.into_iter().collect();
        self.others.insert(
            id,
            OtherReplica { address, catalogue_offset, claims, heard_at: now, heard_at_uptime: self.uptime },
        );
    }

    /// How long our claims are still in doubt, because this process stood still for long enough to be replaced. It must be
    /// called every second or so.
    pub(crate) fn catch_up_time(&mut self, now: Duration) -> Duration {
        let stall = self.awake_at.replace(now).map_or(Duration::ZERO, |before| now.saturating_sub(before));
        if stall > REPLICA_TIMEOUT - 2 * ANNOUNCE_INTERVAL {
            self.caught_up_at = now + 2 * ANNOUNCE_INTERVAL;
        }
        self.caught_up_at.saturating_sub(now)
    }

    /// Forgets a replica that refuses connections, if it is silent too.
    pub(crate) fn report_unreachable(&mut self, id: u64, now: Duration) {
        // A replica that still announces itself keeps its queues, because the fault may be only between it and us.
        self.others.retain(|other, replica| *other != id || now.saturating_sub(replica.heard_at) < UNREACHABLE_TIMEOUT);
    }

    /// The owner of a queue. `claimed_at` is the time of our own claim, if we have a session. The latest claim wins, since
    /// the session behind an earlier one has probably lost its connection.
    pub(crate) fn owner(&self, queue: &str, claimed_at: Option<i64>) -> Owner {
        let hash = queue_hash(queue);
        // Any claim outranks no claim. The rendezvous hash decides among equals, and gives the same result on every
        // replica.
        let rank = |id: u64, claim: Option<i64>| (claim, xxh3_64_with_seed(&id.to_le_bytes(), hash));
        let ranked = self.others.iter().map(|(id, replica)| (rank(*id, replica.claims.get(&hash).copied()), replica));
        match ranked.max_by_key(|(rank, _)| *rank) {
            Some((best, replica)) if best > rank(self.id, claimed_at) => Owner::Replica(replica.address.clone()),
            Some(_) | None => Owner::Here,
        }
    }

    /// Tells whether all others have read the catalogue up to a record.
    pub(crate) fn have_read(&self, offset: u64) -> bool {
        self.others.values().all(|replica| replica.catalogue_offset >= offset)
    }

    /// Tells whether announcements get through.
    pub(crate) fn is_connected(&self, now: Duration) -> bool {
        self.echo_at.is_some_and(|at| now.saturating_sub(at) < OUTAGE_AFTER)
    }

    /// Tells whether we have listened long enough to have heard every other replica.
    pub(crate) fn is_complete(&self) -> bool {
        // Every replica announces itself once per interval. The extra fifth allows for an announcement that is late.
        self.uptime >= ANNOUNCE_INTERVAL + ANNOUNCE_INTERVAL / 5
    }

    /// Replicas, with this one.
    pub(crate) fn count(&self) -> usize {
        1 + self.others.len()
    }
}

#[cfg(test)]
mod tests;
