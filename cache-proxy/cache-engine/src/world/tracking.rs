//! Clients that keep values themselves, and hear when those change (`CLIENT TRACKING`).
//!
//! As in Redis, a key is told without its database, and once: whoever reads it again is told again.

use super::{Gone, Hub, Outbox};
use crate::ClientId;
use crate::limits::{TRACKED_BYTES_MAX, TRACKED_KEYS_MAX};
use resp::Protocol;
use std::collections::{HashMap, VecDeque};

/// How a client wants to hear of changes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TrackingSettings {
    /// Who hears, with its protocol: the client itself unless it names another.
    pub redirect: Option<(ClientId, Protocol)>,
    /// Whether all keys with certain beginnings are told, read or not.
    pub is_broadcast: bool,
    /// Those beginnings; none stands for all keys.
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
    /// Clients that hear of all keys, and their prefixes: each change is compared with them.
    broadcasts: usize,
    /// Who has read a key.
    readers: HashMap<Box<[u8]>, Vec<ClientId>>,
    /// Keys in the order they were first read, those told meanwhile among them.
    order: VecDeque<Box<[u8]>>,
    /// What the keys in the order take in memory. Those of the readers are among them.
    bytes: usize,
    bytes_max: usize,
    /// Readers of all keys together.
    readings: usize,
    /// Whose command is running.
    pub(crate) author: ClientId,
}

/// What a key takes that is remembered: it stands twice.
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
        // Keys that were told already are still in the order; each turn takes at least one of them away.
        while self.readers.len() > TRACKED_KEYS_MAX
            || self.order.len() > TRACKED_KEYS_MAX * 2
            || self.bytes() > self.bytes_max
        {
            let Some(key) = self.order.pop_front() else { break };
            self.bytes -= bytes_of(&key);
            self.tell_readers(&key, (hub, outbox), false);
        }
    }

    /// Tells all who have read a key, or want to hear of all such keys, that it has changed.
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

    /// Tells all clients that nothing they keep is right any more.
    pub(crate) fn invalidate_all(&mut self, hub: &Hub, outbox: &mut Outbox) {
        self.readers.clear();
        self.readings = 0;
        self.trackers.iter().for_each(|(client, tracker)| tracker.tell(*client, None, hub, outbox));
    }
}

impl Tracker {
    /// Sends the message about one key, or about all. A client of RESP2 hears nothing itself; whom it redirects to does, while that
    /// one listens to channels.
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
