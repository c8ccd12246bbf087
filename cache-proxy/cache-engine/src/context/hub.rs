//! Channels, patterns and their subscribers.

use super::Outbox;
use crate::caller::ClientId;
use crate::glob;
use resp::Protocol;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Ways to subscribe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// By name.
    Plain,
    /// By pattern.
    Pattern,
    /// By name, to the channels of `SPUBLISH`.
    Shard,
}

impl Channel {
    /// What a subscription of this kind is confirmed with.
    pub(crate) fn words(self) -> (&'static str, &'static str) {
        match self {
            Channel::Plain => ("subscribe", "unsubscribe"),
            Channel::Pattern => ("psubscribe", "punsubscribe"),
            Channel::Shard => ("ssubscribe", "sunsubscribe"),
        }
    }
}

/// How many subscriptions a client has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Subscriptions {
    /// To channels and patterns.
    pub plain: usize,
    /// To the channels of `SPUBLISH`.
    pub shard: usize,
}

type Name = (Channel, Box<[u8]>);

#[derive(Debug, Default)]
pub(crate) struct Hub {
    listeners: BTreeMap<Name, Vec<(ClientId, Protocol)>>,
    by_client: HashMap<ClientId, (BTreeSet<Name>, Subscriptions)>,
    subscriptions: usize,
    bytes: usize,
    /// The length of all distinct patterns together.
    pattern_bytes: usize,
}

/// The memory of a subscription: its name is stored twice.
fn name_bytes(name: &[u8]) -> usize {
    const POSITIONS: usize = size_of::<Name>() * 4 + size_of::<(ClientId, Protocol)>() * 2;
    name.len() * 2 + POSITIONS
}

impl Hub {
    pub(crate) fn subscribe(&mut self, client: (ClientId, Protocol), channel: Channel, name: &[u8]) {
        let key: Name = (channel, name.into());
        let (subscriptions, count) = self.by_client.entry(client.0).or_default();
        if subscriptions.insert(key.clone()) {
            let count = if channel == Channel::Shard { &mut count.shard } else { &mut count.plain };
            *count += 1;
            self.subscriptions += 1;
            self.bytes += name_bytes(name);
            let listeners = self.listeners.entry(key).or_default();
            if listeners.is_empty() && channel == Channel::Pattern {
                self.pattern_bytes += name.len();
            }
            listeners.push(client);
        }
    }

    pub(crate) fn unsubscribe(&mut self, client: ClientId, channel: Channel, name: &[u8]) {
        let Some((subscriptions, count)) = self.by_client.get_mut(&client) else { return };
        let key: Name = (channel, name.into());
        if !subscriptions.remove(&key) {
            return;
        }
        let count = if channel == Channel::Shard { &mut count.shard } else { &mut count.plain };
        *count -= 1;
        self.subscriptions -= 1;
        self.bytes -= name_bytes(name);
        if subscriptions.is_empty() {
            self.by_client.remove(&client);
        }
        if let Some(listeners) = self.listeners.get_mut(&key) {
            listeners.retain(|(listener, _)| *listener != client);
            if listeners.is_empty() {
                self.listeners.remove(&key);
                if channel == Channel::Pattern {
                    self.pattern_bytes -= name.len();
                }
            }
        }
    }

    /// The number of subscriptions, which bounds the receivers of one message and the patterns compared with it.
    pub(crate) fn len(&self) -> usize {
        self.subscriptions
    }

    pub(crate) fn pattern_bytes(&self) -> usize {
        self.pattern_bytes
    }

    /// What they take in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The names that a client has subscribed to in this way.
    pub(crate) fn names(&self, client: ClientId, channel: Channel) -> Vec<Box<[u8]>> {
        let subscriptions = self.by_client.get(&client).map(|(subscriptions, _)| subscriptions);
        subscriptions.into_iter().flatten().filter(|(way, _)| *way == channel).map(|(_, name)| name.clone()).collect()
    }

    /// Whether a client has any subscription. A RESP2 client gets messages only then; otherwise it would error them
    /// for replies.
    pub(crate) fn is_listening(&self, client: ClientId) -> bool {
        self.by_client.contains_key(&client)
    }

    pub(crate) fn count(&self, client: ClientId) -> Subscriptions {
        self.by_client.get(&client).map(|(_, count)| *count).unwrap_or_default()
    }

    pub(crate) fn set_protocol(&mut self, client: ClientId, protocol: Protocol) {
        let Some((subscriptions, _)) = self.by_client.get(&client) else { return };
        for name in subscriptions {
            let listeners = self.listeners.get_mut(name).into_iter().flatten();
            for (_, listener_protocol) in listeners.filter(|(listener, _)| *listener == client) {
                *listener_protocol = protocol;
            }
        }
    }

    /// Forgets a client.
    pub(crate) fn end(&mut self, client: ClientId) {
        let Some((subscriptions, _)) = self.by_client.get(&client) else { return };
        for (channel, name) in subscriptions.clone() {
            self.unsubscribe(client, channel, &name);
        }
    }

    /// Sends a message to all subscribers, and returns their number.
    pub(crate) fn publish(&self, name: &[u8], text: &[u8], outbox: &mut Outbox) -> usize {
        if self.listeners.is_empty() {
            return 0;
        }
        let mut sent = self.publish_to(Channel::Plain, "message", name, text, outbox);
        let patterns = self.listeners.range((Channel::Pattern, Box::default())..);
        for ((channel, pattern), listeners) in patterns {
            if *channel != Channel::Pattern {
                break;
            }
            if !glob::matches(pattern, name) {
                continue;
            }
            send(listeners, &[b"pmessage", pattern, name, text], outbox);
            sent += listeners.len();
        }
        sent
    }

    /// Sends a message to the listeners of `SSUBSCRIBE`.
    pub(crate) fn publish_shard(&self, name: &[u8], text: &[u8], outbox: &mut Outbox) -> usize {
        self.publish_to(Channel::Shard, "smessage", name, text, outbox)
    }

    fn publish_to(&self, channel: Channel, word: &str, name: &[u8], text: &[u8], outbox: &mut Outbox) -> usize {
        let Some(listeners) = self.listeners.get(&(channel, name.into())) else { return 0 };
        send(listeners, &[word.as_bytes(), name, text], outbox);
        listeners.len()
    }

    /// The number of subscribers of this kind to a name.
    pub(crate) fn listeners(&self, channel: Channel, name: &[u8]) -> usize {
        self.listeners.get(&(channel, name.into())).map_or(0, Vec::len)
    }

    /// Names that have subscribers of this kind.
    pub(crate) fn active(&self, channel: Channel) -> impl Iterator<Item = &[u8]> {
        self.listeners.keys().filter(move |(way, _)| *way == channel).map(|(_, name)| &**name)
    }
}

/// Sends a message to many. It is written once for each protocol, however many they are.
fn send(listeners: &[(ClientId, Protocol)], parts: &[&[u8]], outbox: &mut Outbox) {
    for protocol in [Protocol::Two, Protocol::Three] {
        let receivers = listeners.iter().filter(|(_, candidate)| *candidate == protocol).map(|(to, _)| *to);
        outbox.publish(|outbox| {
            outbox.send(receivers, protocol, parts.iter().map(|part| part.len()).sum(), |reply| {
                reply.push(parts.len());
                for part in parts {
                    reply.bulk(part);
                }
            });
        });
    }
}
