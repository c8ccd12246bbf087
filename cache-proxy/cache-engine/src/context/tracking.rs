//! Client-side caching (`CLIENT TRACKING`): clients cache values and are notified when they change.
//!
//! As in Redis, an invalidation names no database and is sent once: a client must read the key again to get another.
//! In broadcast mode the keys that one command or transaction changes are sent together, in one message for each prefix.

use super::{Hub, Outbox, RemovedValue};
use crate::caller::ClientId;
use crate::limits::{ARGUMENT_FRAME_BYTES, BROADCAST_BYTES_MAX, TRACKED_BYTES_MAX, TRACKED_KEYS_MAX};
use resp::Protocol;
use std::collections::{BTreeMap, HashMap, VecDeque};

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
    /// Whether the client that it redirects to has left.
    pub is_redirect_broken: bool,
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
    /// Keys that have changed since the last broadcast, each with its author; 0 for several or none.
    changed: BTreeMap<Box<[u8]>, ClientId>,
    changed_bytes: usize,
    /// The client whose command is running.
    pub(crate) author: ClientId,
}

/// The memory of a tracked key, which is stored twice.
fn key_bytes(key: &[u8]) -> usize {
    const POSITIONS: usize = size_of::<Box<[u8]>>() * 4 + size_of::<Vec<ClientId>>() * 2;
    key.len() * 2 + POSITIONS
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
    pub(crate) fn end(&mut self, client: ClientId) -> Option<RemovedValue> {
        let tracker = self.trackers.remove(&client)?;
        self.broadcasts -= tracker.settings.broadcasts();
        if !self.trackers.is_empty() || self.order.is_empty() {
            return None;
        }
        self.bytes = 0;
        self.readings = 0;
        Some(Box::new((std::mem::take(&mut self.readers), std::mem::take(&mut self.order))))
    }

    /// Notes that a client has left, for those that redirect to it.
    pub(crate) fn break_redirects_to(&mut self, client: ClientId) {
        for Tracker { settings, .. } in self.trackers.values_mut() {
            settings.is_redirect_broken |= settings.redirect.is_some_and(|(to, _)| to == client);
        }
    }

    pub(crate) fn set_protocol(&mut self, client: ClientId, protocol: Protocol) {
        if let Some(tracker) = self.trackers.get_mut(&client) {
            tracker.protocol = protocol;
        }
        let redirects = self.trackers.values_mut().filter_map(|tracker| tracker.settings.redirect.as_mut());
        for (_, source) in redirects.filter(|(to, _)| *to == client) {
            *source = protocol;
        }
    }

    pub(crate) fn clients(&self) -> usize {
        self.trackers.len()
    }

    pub(crate) fn keys(&self) -> usize {
        self.readers.len()
    }

    /// How many clients have read each key, summed; and the prefixes of all clients.
    pub(crate) fn readings_and_prefixes(&self) -> (usize, usize) {
        let broadcasts = self.trackers.values().filter(|tracker| tracker.settings.is_broadcast);
        (self.readings, broadcasts.map(|tracker| tracker.settings.prefixes.len().max(1)).sum())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes + self.readings * size_of::<ClientId>() * 2
    }

    pub(crate) fn get(&self, client: ClientId) -> Option<&TrackingSettings> {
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
            self.bytes += key_bytes(key);
        }
        self.readings += 1;
        // Invalidated keys are still in the order; each iteration removes at least one of them.
        while self.readers.len() > TRACKED_KEYS_MAX
            || self.order.len() > TRACKED_KEYS_MAX * 2
            || self.bytes() > self.bytes_max
        {
            let Some(key) = self.order.pop_front() else { break };
            self.bytes -= key_bytes(&key);
            self.tell_readers(&key, 0, hub, outbox);
        }
    }

    /// Sends an invalidation to the clients that have read a key, and notes it for those that track its prefix. `author`
    /// is 0 for a change that no client made.
    pub(crate) fn invalidate(&mut self, key: &[u8], author: ClientId, hub: &Hub, outbox: &mut Outbox) {
        if self.trackers.is_empty() {
            return;
        }
        self.tell_readers(key, author, hub, outbox);
        if self.broadcasts == 0 {
            return;
        }
        let first_author = self.changed.entry(key.into()).or_insert(author);
        *first_author = if *first_author == author { author } else { 0 };
        self.changed_bytes += key_bytes(key);
        if self.changed_bytes > BROADCAST_BYTES_MAX {
            self.broadcast(hub, outbox);
        }
    }

    pub(crate) fn has_broadcast(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Sends the keys that have changed to the clients that track their prefixes.
    pub(crate) fn broadcast(&mut self, hub: &Hub, outbox: &mut Outbox) {
        if self.changed.is_empty() {
            return;
        }
        for (client, tracker) in self.trackers.iter().filter(|(_, tracker)| tracker.settings.is_broadcast) {
            let TrackingSettings { prefixes, is_without_own, .. } = &tracker.settings;
            let updates = self.changed.iter().filter(|(_, author)| !(*is_without_own && *author == client));
            let everything = prefixes.is_empty().then_some([].as_slice());
            for prefix in prefixes.iter().map(Vec::as_slice).chain(everything) {
                let keys: Vec<&[u8]> =
                    updates.clone().map(|(key, _)| &**key).filter(|key| key.starts_with(prefix)).collect();
                if !keys.is_empty() {
                    tracker.tell(*client, Some(&keys), hub, outbox);
                }
            }
        }
        self.changed.clear();
        self.changed_bytes = 0;
    }

    fn tell_readers(&mut self, key: &[u8], author: ClientId, hub: &Hub, outbox: &mut Outbox) {
        let Some(readers) = self.readers.remove(key) else { return };
        self.readings -= readers.len();
        for client in readers {
            let Some(tracker @ Tracker { settings, .. }) = self.trackers.get(&client) else { continue };
            // A client may have read the key before it changed to broadcasts.
            if !(settings.is_broadcast || (settings.is_without_own && client == author)) {
                tracker.tell(client, Some(&[key]), hub, outbox);
            }
        }
    }

    /// Tells all clients to invalidate everything they have cached.
    pub(crate) fn invalidate_all(&mut self, hub: &Hub, outbox: &mut Outbox) {
        self.readers.clear();
        self.readings = 0;
        for (client, tracker) in &self.trackers {
            tracker.tell(*client, None, hub, outbox);
        }
    }
}

impl Tracker {
    /// Sends the invalidation for some keys, or for all. A RESP2 client gets none itself; its redirect target does, while
    /// it is subscribed to channels.
    fn tell(&self, client: ClientId, keys: Option<&[&[u8]]>, hub: &Hub, outbox: &mut Outbox) {
        let (to, protocol) = self.settings.redirect.unwrap_or((client, self.protocol));
        // The invalidation is sent all the same, since the target may only have been reset.
        if self.settings.is_redirect_broken && self.protocol == Protocol::Three {
            outbox.send(std::iter::once(client), Protocol::Three, 0, |reply| {
                reply.push(2);
                reply.bulk(b"tracking-redir-broken");
                reply.integer(i64::try_from(to).unwrap_or(i64::MAX));
            });
        }
        if protocol == Protocol::Two && (to == client || !hub.is_listening(to)) {
            return;
        }
        let text_bytes = keys.unwrap_or_default().iter().map(|key| key.len() + ARGUMENT_FRAME_BYTES).sum();
        outbox.send(std::iter::once(to), protocol, text_bytes, |reply| {
            let words: &[&[u8]] = match protocol {
                Protocol::Three => &[b"invalidate"],
                Protocol::Two => &[b"message", b"__redis__:invalidate"],
            };
            reply.push(words.len() + 1);
            for word in words {
                reply.bulk(word);
            }
            write_keys(keys, reply);
        });
    }
}

/// Writes the invalidated keys, or a null for all keys.
fn write_keys(keys: Option<&[&[u8]]>, reply: &mut resp::Reply<'_>) {
    match keys {
        Some(keys) => {
            reply.array(keys.len());
            for key in keys {
                reply.bulk(key);
            }
        }
        None => reply.null_array(),
    }
}
