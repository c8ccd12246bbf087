//! Other collectors, as the stores and the results of this process know them: the replicas of a read-only process, and missing data.
//!
//! Not done here: keeping these up to date (`replication`, `clickhouse-writer`).

use basics::{TenantId, Timestamp};
use model::{CollectorId, TimeRange};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Records arrive this long after their own time, as a rule. A query that ends earlier than this before a collector went
/// missing is taken to be complete.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(600);

/// Another collector.
#[derive(Debug)]
pub struct Peer {
    /// Its name in the bucket.
    pub name: Arc<str>,
    /// Its id, which the ids of its records end with.
    pub id: CollectorId,
    /// Its number for each of this process's tenants.
    tenants: RwLock<BTreeMap<TenantId, TenantId>>,
}

/// The replicas of one signal's store, one for each peer.
#[derive(Debug)]
pub struct Replicas<S>(RwLock<ReplicaList<S>>);

/// Replicas, each with the peer that owns its data.
pub type ReplicaList<S> = Arc<[(Arc<Peer>, Arc<S>)]>;

/// Data that answers lack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missing {
    /// The collector that took it in; `None` while the bucket has not said which collectors there are.
    pub collector: Option<Arc<str>>,
    /// What it took in from this time on may be missing; `None` when all of its data may be.
    pub since: Option<Timestamp>,
}

/// All data that answers lack at present. Empty for a collector that works alone.
#[derive(Debug, Default)]
pub struct MissingData(RwLock<Vec<Missing>>);

impl Peer {
    /// A peer without tenants.
    pub fn new(name: Arc<str>, id: CollectorId) -> Peer {
        Peer { name, id, tenants: RwLock::default() }
    }

    /// The peer's number for a tenant of this process; `None` when it has no such tenant.
    pub fn tenant(&self, own: TenantId) -> Option<TenantId> {
        self.tenants.read().get(&own).copied()
    }

    /// Replaces the peer's numbers, which are listed by those of this process.
    pub fn set_tenants(&self, tenants: BTreeMap<TenantId, TenantId>) {
        *self.tenants.write() = tenants;
    }
}

impl<S> Default for Replicas<S> {
    fn default() -> Replicas<S> {
        Replicas(RwLock::new(Arc::new([])))
    }
}

impl<S> Replicas<S> {
    /// The replicas at this moment, sorted by the names of their peers.
    pub fn all(&self) -> ReplicaList<S> {
        self.0.read().clone()
    }

    /// Adds the replica of a peer, in place of any that a peer of this name had.
    pub fn set(&self, peer: Arc<Peer>, replica: Arc<S>) {
        self.replace(&peer.name.clone(), Some((peer, replica)));
    }

    /// Removes the replica of a peer.
    pub fn remove(&self, name: &str) {
        self.replace(name, None);
    }

    fn replace(&self, name: &str, new: Option<(Arc<Peer>, Arc<S>)>) {
        let mut all = self.0.write();
        let mut list: Vec<_> = all.iter().filter(|(peer, _)| *peer.name != *name).cloned().chain(new).collect();
        list.sort_by(|(one, _), (other, _)| one.name.cmp(&other.name));
        *all = list.into();
    }
}

impl Missing {
    /// True when a result about this range may lack some of it.
    pub fn meets(&self, range: TimeRange) -> bool {
        self.since.is_none_or(|since| range.end > since.saturating_sub(ARRIVAL_MARGIN))
    }
}

impl MissingData {
    /// What a result about this range may lack.
    pub fn within(&self, range: TimeRange) -> Vec<Missing> {
        let all = self.0.read();
        all.iter().filter(|missing| missing.meets(range)).cloned().collect()
    }

    /// Notes what is missing of one collector, or with `None` for the collector, that the collectors are unknown.
    pub fn set(&self, missing: Missing) {
        let mut all = self.0.write();
        all.retain(|other| other.collector != missing.collector);
        all.push(missing);
        all.sort_by(|one, other| one.collector.cmp(&other.collector));
    }

    /// Notes that nothing is missing of a collector, or with `None`, that the collectors are known.
    pub fn clear(&self, collector: Option<&str>) {
        let mut all = self.0.write();
        all.retain(|missing| missing.collector.as_deref() != collector);
    }
}
