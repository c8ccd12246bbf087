//! The callee of a span, which may send no spans itself: a database, a cache, a queue, an external server.
//!
//! It is read from the attributes that OpenTelemetry defines for it; current names take precedence over former ones.

/// The callee of a span.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Peer {
    /// Its kind.
    pub kind: PeerKind,
    /// Its name, such as `postgresql/orders`.
    pub name: Box<str>,
}

/// The kind of a callee.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum PeerKind {
    /// A database.
    Database,
    /// A database that is used as a cache.
    Cache,
    /// A queue or topic.
    Queue,
    /// Any other server.
    External,
}

/// The attributes that are read. Their index in this list is their number.
pub const PEER_KEYS: [&str; 13] = [
    "db.system.name",
    "db.system",
    "db.namespace",
    "db.name",
    "messaging.system",
    "messaging.destination.name",
    "messaging.destination",
    "peer.service",
    "server.address",
    "net.peer.name",
    "net.sock.peer.addr",
    "url.full",
    "http.url",
];
const DATABASE: [usize; 2] = [0, 1];
const DATABASE_NAME: [usize; 2] = [2, 3];
const MESSAGING: [usize; 1] = [4];
const DESTINATION: [usize; 2] = [5, 6];
const SERVER: [usize; 4] = [7, 8, 9, 10];
const URL: [usize; 2] = [11, 12];
const PARTICULAR: [usize; 3] = [10, 11, 12];

/// Databases that are used as caches.
const CACHES: [&str; 4] = ["redis", "valkey", "memcached", "keydb"];

impl Peer {
    /// The peer that the values of [`PEER_KEYS`] name. Takes the values that it uses out of `found`.
    pub fn named_by(found: &mut [Option<Box<str>>; PEER_KEYS.len()]) -> Option<Peer> {
        let mut first = |numbers: &[usize]| numbers.iter().find_map(|number| found[*number].take());
        if let Some(system) = first(&DATABASE) {
            let kind = if CACHES.contains(&&*system) { PeerKind::Cache } else { PeerKind::Database };
            return Some(Peer { kind, name: joined(&system, first(&DATABASE_NAME)) });
        }
        if let Some(system) = first(&MESSAGING) {
            return Some(Peer { kind: PeerKind::Queue, name: joined(&system, first(&DESTINATION)) });
        }
        let server = first(&SERVER).or_else(|| first(&URL).and_then(|url| host_of(&url)))?;
        Some(Peer { kind: PeerKind::External, name: server })
    }

    /// Removes from the values of [`PEER_KEYS`] what differs from call to call and does not change the peer: the socket
    /// address and the URL where another key names it, and the path of a URL. Empty means missing.
    pub fn drop_particulars(values: &mut [&str; PEER_KEYS.len()]) {
        let mut is_named =
            DATABASE.iter().chain(&MESSAGING).chain(&SERVER[..3]).any(|number| !values[*number].is_empty());
        for number in PARTICULAR {
            let value = if is_named { "" } else { values[number] };
            let authority = value.find("://").map_or(value.len(), |scheme| scheme + "://".len());
            values[number] = value[authority..].find(['/', '?', '#']).map_or(value, |end| &value[..authority + end]);
            is_named |= !value.is_empty();
        }
    }

    /// True for a key whose value [`Peer::drop_particulars`] may change.
    pub fn is_particular(key: &str) -> bool {
        PARTICULAR.iter().any(|number| PEER_KEYS[*number] == key)
    }
}

fn joined(system: &str, name: Option<Box<str>>) -> Box<str> {
    name.map_or_else(|| system.into(), |name| [system, "/", &name].concat().into())
}

fn host_of(url: &str) -> Option<Box<str>> {
    let (_, behind) = url.split_once("://")?;
    let authority = behind.split(['/', '?', '#']).next()?;
    let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    (!host.is_empty()).then(|| host.into())
}

#[cfg(test)]
mod tests;
