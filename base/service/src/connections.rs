//! Places for connections: how many there may be at once, and which one makes room for a newcomer.
//!
//! Always true:
//! - no more than `total_max` connections have a place, and no address has more than its share;
//! - at a ceiling the connection that has kept us waiting for longest is told to end, and the newcomer gets its place. A
//!   newcomer is refused only when the process works for all others;
//! - a flood of silent connections evicts its own, and not the idle connections in the pools of clients;
//! - a connection that the process works for is told to end only when its tenant keeps nearly all places busy. Long polls
//!   from two addresses, or through a proxy, would otherwise close the port to other tenants.
//!
//! A listener of any protocol uses it like this: [`Connections::take_soon`] for each accepted socket, [`Place::note`] whenever
//! what the connection does changes, and [`Place::evicted`] beside its reads. The place is given back when it is dropped.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use basics::TenantName;
use tokio::sync::Notify;

use crate::limits::{BUSY_EIGHTHS_PER_TENANT_MAX, EVICTION_GRACE, LEAVING_CONNECTIONS_MAX, REQUEST_PATIENCE};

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
    /// Of all peers.
    total: usize,
    /// Told to end and not yet gone. They have no place, only a descriptor.
    leaving: usize,
    by_peer: HashMap<IpAddr, HashMap<u64, Arc<Standing>>>,
}

/// What is known about one connection without a lock.
#[derive(Debug)]
struct Standing {
    began: Instant,
    /// What it does, and since when.
    activity: AtomicU64,
    has_worked: AtomicBool,
    /// The tenant of its latest credential.
    tenant: Mutex<Option<TenantName>>,
    is_evicted: AtomicBool,
    eviction: Notify,
}

/// What a connection does at the moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Activity {
    /// Nothing is asked: it has said nothing yet, has not finished its first or next request, or rests between two.
    Resting,
    /// In the middle of a request, the process waits for its peer: for the rest of a body, or to take an answer.
    Stalled,
    /// The process works for it. Also a wait for something that it asked for, such as the next message of a queue.
    Working,
}

/// The right to one connection; given back on drop.
///
/// It is [`Activity::Resting`] until something else is noted. Notes cost some 30 ns and no lock.
#[derive(Debug)]
pub struct Place {
    connections: Arc<Connections>,
    peer: IpAddr,
    id: u64,
    standing: Arc<Standing>,
}

/// Notes for a place from whatever outlives its connection.
#[derive(Debug, Clone)]
pub(crate) struct PlaceNotes(Arc<Standing>);

impl Connections {
    /// Room for `total_max` connections, and for `per_peer_max` of one address (one /64 of IPv6), at most half of all. A
    /// peer on this machine has three quarters: it may be a proxy that speaks for many.
    pub fn new(total_max: usize, per_peer_max: usize) -> Arc<Connections> {
        Arc::new(Connections {
            total_max,
            per_peer_max,
            began: Instant::now(),
            evicted: AtomicU64::new(0),
            open: Mutex::new(Open::default()),
        })
    }

    /// A place for a connection of `peer`. At a ceiling another one is told to end for it; `None` when the process works for
    /// all of them.
    pub fn take(self: &Arc<Self>, peer: SocketAddr) -> Option<Place> {
        let peer = counted_address(peer.ip());
        let mut open = self.lock();
        let of_peer = open.by_peer.get(&peer).map_or(0, HashMap::len);
        let scope = if of_peer >= self.max_of(peer) {
            Some(Scope::Peer(peer))
        } else {
            (open.total >= self.total_max).then_some(Scope::All)
        };
        if let Some(scope) = scope {
            self.make_room(&mut open, scope)?;
        }
        let standing = Arc::new(Standing {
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
        Some(Place { connections: Arc::clone(self), peer, id, standing })
    }

    /// The same, and waits a moment when many have been told to end and are about to go: in a rush of connections the last one
    /// is as welcome as the first.
    pub async fn take_soon(self: &Arc<Self>, peer: SocketAddr) -> Option<Place> {
        let deadline = tokio::time::Instant::now() + 2 * EVICTION_GRACE;
        loop {
            // Read first: the crowd that causes a refusal may be gone a moment later.
            let is_crowded = self.lock().leaving >= LEAVING_CONNECTIONS_MAX;
            let place = self.take(peer);
            if place.is_some() || !is_crowded || tokio::time::Instant::now() >= deadline {
                return place;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Connections that have a place.
    pub fn count(&self) -> usize {
        self.lock().total
    }

    /// Connections that may have one at once.
    pub fn total_max(&self) -> usize {
        self.total_max
    }

    /// Connections that were told to end for another, since the start.
    pub fn evicted_count(&self) -> u64 {
        self.evicted.load(Ordering::Relaxed)
    }

    fn max_of(&self, peer: IpAddr) -> usize {
        if peer.is_loopback() {
            return (self.total_max * 3).div_ceil(4);
        }
        self.total_max.div_ceil(2).min(self.per_peer_max)
    }

    /// Tells one connection to end, and frees its place.
    fn make_room(&self, open: &mut Open, scope: Scope) -> Option<()> {
        if open.leaving >= LEAVING_CONNECTIONS_MAX {
            return None;
        }
        let now = self.began.elapsed();
        let (peer, id) = open
            .newest_of_greedy_tenant(scope, now)
            .or_else(|| open.victim(scope, now).map(|victim| (victim.peer, victim.id)))?;
        let standing = open.remove_place(peer, id)?;
        open.leaving += 1;
        self.evicted.fetch_add(1, Ordering::Relaxed);
        standing.is_evicted.store(true, Ordering::Release);
        standing.eviction.notify_one();
        Some(())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whose connections may be told to end.
#[derive(Clone, Copy)]
enum Scope {
    Peer(IpAddr),
    All,
}

/// A connection and where it stands in the order of leaving: of the peer that has most, the one that waits for longest.
struct Victim {
    peer: IpAddr,
    id: u64,
    of_peer: usize,
    waits_since: Duration,
}

impl Open {
    /// Looks at the connections of a peer only when it has at least as many as the best one so far.
    fn victim(&self, scope: Scope, now: Duration) -> Option<Victim> {
        let mut best: Option<Victim> = None;
        for (peer, places) in &self.by_peer {
            let is_beside = matches!(scope, Scope::Peer(only) if only != *peer);
            if is_beside || best.as_ref().is_some_and(|best| best.of_peer > places.len()) {
                continue;
            }
            // A few that have asked nothing yet are newcomers. A majority is a flood.
            let is_flooded = places.values().filter(|standing| standing.is_unused()).count() * 2 > places.len();
            let candidates = places.iter().filter(|(_, standing)| !is_flooded || standing.is_unused());
            let waiting = candidates.filter_map(|(id, standing)| Some((standing.waits_since(now)?, *id)));
            let Some((waits_since, id)) = waiting.min() else { continue };
            let is_better =
                best.as_ref().is_none_or(|best| best.of_peer < places.len() || waits_since < best.waits_since);
            if is_better {
                best = Some(Victim { peer: *peer, id, of_peer: places.len(), waits_since });
            }
        }
        best
    }

    /// The newest connection of a tenant that keeps more than its share of these places busy.
    fn newest_of_greedy_tenant(&self, scope: Scope, now: Duration) -> Option<(IpAddr, u64)> {
        let peers = self.by_peer.iter().filter(|(peer, _)| !matches!(scope, Scope::Peer(only) if only != **peer));
        let busy_max = peers.clone().map(|(_, places)| places.len()).sum::<usize>() * BUSY_EIGHTHS_PER_TENANT_MAX / 8;
        let places = peers.flat_map(|(peer, places)| places.iter().map(|(id, standing)| (*id, *peer, standing)));
        let busy = places.filter(|(.., standing)| standing.waits_since(now).is_none());
        // Most often too few are busy, and no tenant has to be looked up.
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

    fn remove_place(&mut self, peer: IpAddr, id: u64) -> Option<Arc<Standing>> {
        let places = self.by_peer.get_mut(&peer)?;
        let standing = places.remove(&id)?;
        if places.is_empty() {
            self.by_peer.remove(&peer);
        }
        self.total -= 1;
        Some(standing)
    }
}

const RESTING: u64 = 0;
const STALLED: u64 = 1;
const WORKING: u64 = 2;

impl Standing {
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

    fn tenant(&self) -> std::sync::MutexGuard<'_, Option<TenantName>> {
        self.tenant.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_unused(&self) -> bool {
        !self.has_worked.load(Ordering::Relaxed)
    }

    /// Since when it has kept us waiting; `None` when it may not be told to end.
    fn waits_since(&self, now: Duration) -> Option<Duration> {
        let activity = self.activity.load(Ordering::Relaxed);
        let since = Duration::from_nanos(activity >> 2);
        match activity & 3 {
            RESTING => Some(since),
            // A body that is on its way has short pauses; to cut it would cost its sender the whole request.
            STALLED => (now.saturating_sub(since) >= REQUEST_PATIENCE).then_some(since),
            _ => None,
        }
    }
}

impl Place {
    /// Notes what the connection does.
    pub fn note(&self, activity: Activity) {
        self.standing.note(activity);
    }

    /// Notes the tenant that a credential has proven.
    pub fn note_tenant(&self, tenant: &TenantName) {
        self.notes().note_tenant(tenant);
    }

    /// Returns when the connection is to end, because a newcomer has got its place. For one waiter at a time.
    pub async fn evicted(&self) {
        while !self.is_evicted() {
            self.standing.eviction.notified().await;
        }
    }

    /// Whether the connection is to end.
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

    pub(crate) fn notes(&self) -> PlaceNotes {
        PlaceNotes(Arc::clone(&self.standing))
    }
}

impl PlaceNotes {
    pub(crate) fn note_tenant(&self, tenant: &TenantName) {
        *self.0.tenant() = Some(tenant.clone());
    }

    pub(crate) fn note(&self, activity: Activity) {
        self.0.note(activity);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut open = self.connections.lock();
        if open.remove_place(self.peer, self.id).is_none() {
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
