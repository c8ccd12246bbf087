//! Shares the calls to the provider's token endpoint among callers' addresses.
//!
//! Anyone can come back with a false code, and each code costs a call. An address holds only a few places in the common
//! queue, so a flood waits behind itself. Callers behind one proxy share their places.

use crate::limits::{CODES_MAX, CODES_PER_ADDRESS_MAX};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Weak};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

pub(crate) struct Turns {
    all: Semaphore,
    /// Only addresses with a request in flight, so the connection slots bound it.
    by_address: Mutex<HashMap<IpAddr, Weak<Semaphore>>>,
}

impl Turns {
    pub(crate) fn new() -> Turns {
        Turns { all: Semaphore::new(CODES_MAX), by_address: Mutex::default() }
    }

    /// Waits for a turn, which lasts until the result is dropped.
    pub(crate) async fn take(&self, peer: IpAddr) -> Option<(OwnedSemaphorePermit, SemaphorePermit<'_>)> {
        let peer_permit = self.queue(peer).acquire_owned().await.ok()?;
        Some((peer_permit, self.all.acquire().await.ok()?))
    }

    fn queue(&self, peer: IpAddr) -> Arc<Semaphore> {
        // One subscriber usually has a whole /64 of IPv6.
        let network = match peer.to_canonical() {
            IpAddr::V6(ip) => IpAddr::V6(Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64)),
            ip @ IpAddr::V4(_) => ip,
        };
        let mut queues = self.by_address.lock();
        if let Some(queue) = queues.get(&network).and_then(Weak::upgrade) {
            return queue;
        }
        queues.retain(|_, queue| queue.strong_count() > 0);
        let queue = Arc::new(Semaphore::new(CODES_PER_ADDRESS_MAX));
        queues.insert(network, Arc::downgrade(&queue));
        queue
    }
}

#[cfg(test)]
mod tests;
