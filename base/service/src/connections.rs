//! Connection slots: how many connections may be open at once, and which one is evicted for a new one.
//!
//! Always true:
//! - at most `total_max` connections have a slot, and no address has more than its share;
//! - at a limit, the connection that has kept us waiting longest is evicted, and the new one gets its slot. A new
//!   connection is refused only when all others are being served;
//! - a flood of silent connections evicts its own, not the idle connections in clients' pools;
//! - a connection that is being served is evicted only when its tenant keeps nearly all slots busy. Otherwise long
//!   polls from two addresses, or through a proxy, would close the port to other tenants.
//!
//! A listener of any protocol calls [`Connections::take_soon`] for each accepted socket and [`ConnectionSlot::note`] whenever
//! the connection's activity changes, and awaits [`ConnectionSlot::evicted`] alongside its reads. Dropping the slot releases it.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use basics::TenantName;
use tokio::sync::Notify;

use crate::limits::{BUSY_EIGHTHS_PER_TENANT_MAX, EVICTION_GRACE, LEAVING_CONNECTIONS_MAX, STALLED_REQUEST_GRACE};

/// The connections of one kind, such as the clients of the cache.
#[derive(Debug)]
pub struct Connections {
    total_max: usize,
    per_peer_max: usize,
    began: Instant,
    evicted: AtomicU64,
    open: Mutex<Open>,
}

#[derive(Debug, Default)]
struct Open {
    next_id: u64,
    /// Connections of all peers.
    total: usize,
    /// Evicted but not yet closed. They hold a descriptor, but no slot.
    leaving: usize,
    by_peer: HashMap<IpAddr, HashMap<u64, Arc<SlotState>>>,
}

/// The state of one connection, readable without a lock.
#[derive(Debug)]
struct SlotState {
    began: Instant,
    /// Its activity, and when that began.
    activity: AtomicU64,
    has_worked: AtomicBool,
    /// The tenant of its latest credential.
    tenant: Mutex<Option<TenantName>>,
    is_evicted: AtomicBool,
    eviction: Notify,
}

/// What a connection is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Activity {
    /// No request is pending: it has sent nothing yet, has not finished sending a request, or is idle between two.
    Resting,
    /// In the middle of a request, the process waits for the peer to send the rest of a body or to read a response.
    Stalled,
    /// The process is serving it. This includes waiting for something it requested, such as the next message of a
    /// queue.
    Working,
}

/// The slot of one connection; released on drop.
///
/// It is [`Activity::Resting`] until another activity is noted. Noting takes about 30 ns and no lock.
#[derive(Debug)]
pub struct ConnectionSlot {
    connections: Arc<Connections>,
    peer: IpAddr,
    id: u64,
    standing: Arc<SlotState>,
}

/// A handle for noting a slot's activity from code that may outlive the connection.
#[derive(Debug, Clone)]
pub(crate) struct SlotNotes(Arc<SlotState>);

impl Connections {
    /// Allows `total_max` connections, and `per_peer_max` from one address (one /64 of IPv6) but at most half of all. A
    /// peer on this machine gets three quarters, because it may be a proxy for many clients.
    pub fn new(total_max: usize, per_peer_max: usize) -> Arc<Connections> {
        Arc::new(Connections {
            total_max,
            per_peer_max,
            began: Instant::now(),
            evicted: AtomicU64::new(0),
            open: Mutex::new(Open::default()),
        })
    }

    /// Takes a slot for a connection of `peer`. At a limit another connection is evicted; `None` when all are being
    /// served.
    pub fn take(self: &Arc<Self>, peer: SocketAddr) -> Option<ConnectionSlot> {
        let peer = counted_address(peer.ip());
        let mut open = self.lock();
        let of_peer = open.by_peer.get(&peer).map_or(0, HashMap::len);
        let scope = if of_peer >= self.max_for(peer) {
            Some(EvictionScope::Peer(peer))
        } else {
            (open.total >= self.total_max).then_some(EvictionScope::All)
        };
        if let Some(scope) = scope {
            self.free_capacity(&mut open, scope)?;
        }
        let standing = Arc::new(SlotState {
            began: self.began,
            activity: AtomicU64::new(0),
            has_worked: AtomicBool::new(false),
            tenant: Mutex::default(),
            is_evicted: AtomicBool::new(false),
            eviction: Notify::new(),
        });
        standing.note(Activity::Resting);
        open.next_id += 1;
        let id = open.next_id;
        open.by_peer.entry(peer).or_default().insert(id, Arc::clone(&standing));
        open.total += 1;
        Some(ConnectionSlot { connections: Arc::clone(self), peer, id, standing })
    }

    /// Like `take`, but waits briefly when many evicted connections are about to close, so that the last connection of
    /// a burst is accepted like the first.
    pub async fn take_soon(self: &Arc<Self>, peer: SocketAddr) -> Option<ConnectionSlot> {
        let deadline = tokio::time::Instant::now() + 2 * EVICTION_GRACE;
        loop {
            // Read this first: the evicted connections that cause a refusal may be gone a moment later.
            let is_crowded = self.lock().leaving >= LEAVING_CONNECTIONS_MAX;
            let slot = self.take(peer);
            if slot.is_some() || !is_crowded || tokio::time::Instant::now() >= deadline {
                return slot;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Connections that have a slot.
    pub fn count(&self) -> usize {
        self.lock().total
    }

    /// The number of slots.
    pub fn total_max(&self) -> usize {
        self.total_max
    }

    /// Connections evicted since the start.
    pub fn evicted_count(&self) -> u64 {
        self.evicted.load(Ordering::Relaxed)
    }

    fn max_for(&self, peer: IpAddr) -> usize {
        if peer.is_loopback() {
            return (self.total_max * 3).div_ceil(4);
        }
        self.total_max.div_ceil(2).min(self.per_peer_max)
    }

    /// Evicts one connection and frees its slot.
    fn free_capacity(&self, open: &mut Open, scope: EvictionScope) -> Option<()> {
        if open.leaving >= LEAVING_CONNECTIONS_MAX {
            return None;
        }
        let now = self.began.elapsed();
        let (peer, id) = open
            .newest_of_greedy_tenant(scope, now)
            .or_else(|| open.victim(scope, now).map(|victim| (victim.peer, victim.id)))?;
        let standing = open.remove_position(peer, id)?;
        open.leaving += 1;
        self.evicted.fetch_add(1, Ordering::Relaxed);
        standing.is_evicted.store(true, Ordering::Release);
        standing.eviction.notify_one();
        Some(())
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Open> {
        self.open.lock()
    }
}

/// Which connections may be evicted.
#[derive(Clone, Copy)]
enum EvictionScope {
    Peer(IpAddr),
    All,
}

/// A candidate for eviction. The peer with the most connections comes first, then the connection that has waited
/// longest.
struct Victim {
    peer: IpAddr,
    id: u64,
    of_peer: usize,
    waits_since: Duration,
}

impl Open {
    /// Examines a peer's connections only if it has at least as many as the best candidate's peer.
    fn victim(&self, scope: EvictionScope, now: Duration) -> Option<Victim> {
        let mut best: Option<Victim> = None;
        for (peer, slots) in &self.by_peer {
            let is_beside = matches!(scope, EvictionScope::Peer(only) if only != *peer);
            if is_beside || best.as_ref().is_some_and(|best| best.of_peer > slots.len()) {
                continue;
            }
            // A few connections without a request are just new. A majority is a flood.
            let is_flooded = slots.values().filter(|standing| standing.is_unused()).count() * 2 > slots.len();
            let candidates = slots.iter().filter(|(_, standing)| !is_flooded || standing.is_unused());
            let waiting = candidates.filter_map(|(id, standing)| Some((standing.waits_since(now)?, *id)));
            let Some((waits_since, id)) = waiting.min() else { continue };
            let is_better =
                best.as_ref().is_none_or(|best| best.of_peer < slots.len() || waits_since < best.waits_since);
            if is_better {
                best = Some(Victim { peer: *peer, id, of_peer: slots.len(), waits_since });
            }
        }
        best
    }

    /// The newest connection of a tenant that keeps more than its share of these slots busy.
    fn newest_of_greedy_tenant(&self, scope: EvictionScope, now: Duration) -> Option<(IpAddr, u64)> {
        let peers =
            self.by_peer.iter().filter(|(peer, _)| !matches!(scope, EvictionScope::Peer(only) if only != **peer));
        let busy_max = peers.clone().map(|(_, slots)| slots.len()).sum::<usize>() * BUSY_EIGHTHS_PER_TENANT_MAX / 8;
        let slots = peers.flat_map(|(peer, slots)| slots.iter().map(|(id, standing)| (*id, *peer, standing)));
        let busy = slots.filter(|(.., standing)| standing.waits_since(now).is_none());
        // Usually too few are busy, so no tenant has to be looked up.
        busy.clone().nth(busy_max)?;
        let mut by_tenant: HashMap<TenantName, Vec<(u64, IpAddr)>> = HashMap::new();
        for (id, peer, standing) in busy {
            if let Some(tenant) = standing.tenant().clone() {
                by_tenant.entry(tenant).or_default().push((id, peer));
            }
        }
        let (id, peer) = by_tenant.into_values().find(|busy| busy.len() > busy_max)?.into_iter().max()?;
        Some((peer, id))
    }

    fn remove_position(&mut self, peer: IpAddr, id: u64) -> Option<Arc<SlotState>> {
        let slots = self.by_peer.get_mut(&peer)?;
        let standing = slots.remove(&id)?;
        if slots.is_empty() {
            self.by_peer.remove(&peer);
        }
        self.total -= 1;
        Some(standing)
    }
}

const RESTING: u64 = 0;
const STALLED: u64 = 1;
const WORKING: u64 = 2;

impl SlotState {
    fn note(&self, activity: Activity) {
        let kind = match activity {
            Activity::Resting => RESTING,
            Activity::Stalled => STALLED,
            Activity::Working => WORKING,
        };
        let since = u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX >> 2);
        self.activity.store((since << 2) | kind, Ordering::Relaxed);
        if activity != Activity::Resting {
            self.has_worked.store(true, Ordering::Relaxed);
        }
    }

    fn tenant(&self) -> parking_lot::MutexGuard<'_, Option<TenantName>> {
        self.tenant.lock()
    }

    fn is_unused(&self) -> bool {
        !self.has_worked.load(Ordering::Relaxed)
    }

    /// When it began to keep us waiting; `None` if it may not be evicted.
    fn waits_since(&self, now: Duration) -> Option<Duration> {
        let activity = self.activity.load(Ordering::Relaxed);
        let since = Duration::from_nanos(activity >> 2);
        match activity & 3 {
            RESTING => Some(since),
            // Short pauses in a body are normal; cutting it off would cost the sender the whole request.
            STALLED => (now.saturating_sub(since) >= STALLED_REQUEST_GRACE).then_some(since),
            _ => None,
        }
    }
}

impl ConnectionSlot {
    /// Notes the connection's activity.
    pub fn note(&self, activity: Activity) {
        self.standing.note(activity);
    }

    /// Notes the authenticated tenant.
    pub fn note_tenant(&self, tenant: &TenantName) {
        self.notes().note_tenant(tenant);
    }

    /// Returns when the connection has been evicted for a new one. Supports one waiter at a time.
    pub async fn evicted(&self) {
        while !self.is_evicted() {
            self.standing.eviction.notified().await;
        }
    }

    /// Whether the connection has been evicted.
    pub fn is_evicted(&self) -> bool {
        self.standing.is_evicted.load(Ordering::Acquire)
    }

    #[cfg(test)]
    pub(crate) fn activity(&self) -> Activity {
        match self.standing.activity.load(Ordering::Relaxed) & 3 {
            RESTING => Activity::Resting,
            STALLED => Activity::Stalled,
            _ => Activity::Working,
        }
    }

    pub(crate) fn notes(&self) -> SlotNotes {
        SlotNotes(Arc::clone(&self.standing))
    }
}

impl SlotNotes {
    pub(crate) fn note_tenant(&self, tenant: &TenantName) {
        *self.0.tenant() = Some(tenant.clone());
    }

    pub(crate) fn note(&self, activity: Activity) {
        self.0.note(activity);
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut open = self.connections.lock();
        if open.remove_position(self.peer, self.id).is_none() {
            open.leaving -= 1;
        }
    }
}

/// The address a peer is counted by: one for loopback, and the /64 of IPv6, since one host owns it whole.
fn counted_address(ip: IpAddr) -> IpAddr {
    let ip = ip.to_canonical();
    match ip {
        _ if ip.is_loopback() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        IpAddr::V4(_) => ip,
        IpAddr::V6(ip) => IpAddr::V6(Ipv6Addr::from_bits(ip.to_bits() & !u128::from(u64::MAX))),
    }
}

#[cfg(test)]
mod tests;
