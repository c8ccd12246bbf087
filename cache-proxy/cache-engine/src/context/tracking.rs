//! Client-side caching (`CLIENT TRACKING`): clients cache values and are notified when they change.
//!
//! As in Redis, an invalidation names no database and is sent once: a client must read the key again to get another.

use super::{Gone, Hub, Outbox};
use crate::ClientId;
use crate::limits::{TRACKED_BYTES_MAX, TRACKED_KEYS_MAX};
use resp::Protocol;
use std::collections::{HashMap, VecDeque};

/// How a client is notified of changes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TrackingSettings {
    /// The client that receives the invalidations and its protocol, if it is not the tracking client itself.
    pub redirect: Option<(ClientId, Protocol)>,
    /// Whether all keys with certain prefixes are reported, read or not.
    pub is_broadcast: bool,
    /// Those prefixes; empty means all keys.
    pub prefixes: Vec<Vec<u8>>,
    /// Whether its own changes are left out.
    pub is_without_own: bool,
}

#[derive(Debug)]
struct Tracker {
    protocol: Protocol,
    settings: TrackingSettings,
}

#[derive(Debug, Default)]
pub(crate) struct Tracking {
    trackers: HashMap<ClientId, Tracker>,
    /// Clients in broadcast mode, and their prefixes: each change is compared with them.
    broadcasts: usize,
    /// The clients that have read each key.
    readers: HashMap<Box<[u8]>, Vec<ClientId>>,
    /// Keys in the order of their first read, including those invalidated since.
    order: VecDeque<Box<[u8]>>,
    /// What the keys in the order take in memory. Those of the readers are among them.
    bytes: usize,
    bytes_max: usize,
    /// Readers of all keys together.
    readings: usize,
    /// The client whose command is running.
    pub(crate) author: ClientId,
}

/// The memory of a tracked key, which is stored twice.
fn bytes_of(key: &[u8]) -> usize {
    const PLACES: usize = size_of::<Box<[u8]>>() * 4 + size_of::<Vec<ClientId>>() * 2;
    key.len() * 2 + PLACES
}

impl TrackingSettings {
    fn broadcasts(&self) -> usize {
        usize::from(self.is_broadcast) + self.prefixes.len()
    }
}

impl Tracking {
    pub(crate) fn new(keys_bytes_max: usize) -> Tracking {
        Tracking { bytes_max: TRACKED_BYTES_MAX.min(keys_bytes_max / 8), ..Tracking::default() }
    }

    /// How many prefixes and clients the change of one key may have to visit.
    pub(crate) fn fan_out(&self) -> usize {
        self.broadcasts + self.trackers.len()
    }

    pub(crate) fn begin(&mut self, client: ClientId, protocol: Protocol, settings: TrackingSettings) {
        self.broadcasts += settings.broadcasts();
        if let Some(before) = self.trackers.insert(client, Tracker { protocol, settings }) {
            self.broadcasts -= before.settings.broadcasts();
        }
    }

    /// Forgets a client. With the last one all that was remembered is gone, and may be much.
    #[must_use]
    pub(crate) fn end(&mut self, client: ClientId) -> Option<Gone> {
        let tracker = self.trackers.remove(&client)?;
        self.broadcasts -= tracker.settings.broadcasts();
        if !self.trackers.is_empty() || self.order.is_empty() {
            return None;
        }
        (self.bytes, self.readings) = (0, 0);
        Some(Box::new((std::mem::take(&mut self.readers), std::mem::take(&mut self.order))))
    }

    pub(crate) fn set_protocol(&mut self, client: ClientId, protocol: Protocol) {
        if let Some(tracker) = self.trackers.get_mut(&client) {
            tracker.protocol = protocol;
        }
        let redirects = self.trackers.values_mut().filter_map(|tracker| tracker.settings.redirect.as_mut());
        redirects.filter(|(to, _)| *to == client).for_each(|(_, own)| *own = protocol);
    }

    pub(crate) fn clients(&self) -> usize {
        self.trackers.len()
    }

    pub(crate) fn keys(&self) -> usize {
        self.readers.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes + self.readings * size_of::<ClientId>() * 2
    }

    pub(crate) fn of(&self, client: ClientId) -> Option<&TrackingSettings> {
        self.trackers.get(&client).map(|tracker| &tracker.settings)
    }

    /// Notes that a client has read a key.
    pub(crate) fn note(&mut self, client: ClientId, key: &[u8], hub: &Hub, outbox: &mut Outbox) {
        if self.trackers.get(&client).is_none_or(|tracker| tracker.settings.is_broadcast) {
            return;
        }
        if let Some(readers) = self.readers.get_mut(key) {
            if readers.contains(&client) {
                return;
            }
            readers.push(client);
        } else {
            self.readers.insert(key.into(), vec![client]);
            self.order.push_back(key.into());
            self.bytes += bytes_of(key);
        }
        self.readings += 1;
        // Invalidated keys are still in the order; each iteration removes at least one of them.
        while self.readers.len() > TRACKED_KEYS_MAX
            || self.order.len() > TRACKED_KEYS_MAX * 2
            || self.bytes() > self.bytes_max
        {
            let Some(key) = self.order.pop_front() else { break };
            self.bytes -= bytes_of(&key);
            self.tell_readers(&key, (hub, outbox), false);
        }
    }

    /// Sends an invalidation to the clients that have read a key or track its prefix.
    pub(crate) fn invalidate(&mut self, key: &[u8], hub: &Hub, outbox: &mut Outbox) {
        if self.trackers.is_empty() {
            return;
        }
        self.tell_readers(key, (hub, outbox), true);
        if self.broadcasts == 0 {
            return;
        }
        for (client, tracker) in &self.trackers {
            let prefixes = &tracker.settings.prefixes;
            let is_wanted = prefixes.is_empty() || prefixes.iter().any(|prefix| key.starts_with(prefix));
            let is_own = tracker.settings.is_without_own && *client == self.author;
            if tracker.settings.is_broadcast && is_wanted && !is_own {
                tracker.tell(*client, Some(key), hub, outbox);
            }
        }
    }

    fn tell_readers(&mut self, key: &[u8], (hub, outbox): (&Hub, &mut Outbox), is_change: bool) {
        let Some(readers) = self.readers.remove(key) else { return };
        self.readings -= readers.len();
        for client in readers {
            let Some(tracker) = self.trackers.get(&client) else { continue };
            if !(is_change && tracker.settings.is_without_own && client == self.author) {
                tracker.tell(client, Some(key), hub, outbox);
            }
        }
    }

    /// Tells all clients to invalidate everything they have cached.
    pub(crate) fn invalidate_all(&mut self, hub: &Hub, outbox: &mut Outbox) {
        self.readers.clear();
        self.readings = 0;
        self.trackers.iter().for_each(|(client, tracker)| tracker.tell(*client, None, hub, outbox));
    }
}

impl Tracker {
    /// Sends the invalidation for one key, or for all. A RESP2 client gets none itself; its redirect target does, while
    /// it is subscribed to channels.
    fn tell(&self, client: ClientId, key: Option<&[u8]>, hub: &Hub, outbox: &mut Outbox) {
        let (to, protocol) = self.settings.redirect.unwrap_or((client, self.protocol));
        let write_keys = |reply: &mut resp::Reply<'_>| match key {
            Some(key) => {
                reply.array(1);
                reply.bulk(key);
            }
            None => reply.null_array(),
        };
        if protocol == Protocol::Two && (to == client || !hub.is_listening(to)) {
            return;
        }
        outbox.send(std::iter::once(to), protocol, key.map_or(0, <[u8]>::len), |reply| {
            let words: &[&[u8]] = match protocol {
                Protocol::Three => &[b"invalidate"],
                Protocol::Two => &[b"message", b"__redis__:invalidate"],
            };
            reply.push(words.len() + 1);
            words.iter().for_each(|word| reply.bulk(word));
            write_keys(reply);
        });
    }
}
