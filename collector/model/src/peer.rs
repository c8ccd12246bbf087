//! The callee of a span, which may send no spans itself: a database, a cache, a queue, a provider of language models, an
//! external server.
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
    /// Any other server, or a provider of language models.
    External,
}

/// The attributes that are read. Their index in this list is their number.
pub const PEER_KEYS: [&str; 23] = [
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
    "bullmq.queue.name",
    "rpc.service",
    "server.port",
    "net.peer.port",
    "messaging.rabbitmq.destination.routing_key",
    "gen_ai.provider.name",
    "gen_ai.system",
    "llm.provider",
    "llm.system",
    "spring.cloud.gateway.route.uri",
];
const DATABASE: [usize; 2] = [0, 1];
const DATABASE_NAME: [usize; 2] = [2, 3];
const MESSAGING: [usize; 1] = [4];
pub(crate) const DESTINATION: [usize; 3] = [5, 6, 13];
pub(crate) const SERVER: [usize; 4] = [7, 8, 9, 10];
const URL: [usize; 3] = [22, 11, 12];
const RPC_SERVICE: usize = 14;
const PORT: [usize; 2] = [15, 16];
const ROUTING_KEY: usize = 17;
pub(crate) const MODEL_PROVIDER: [usize; 4] = [18, 19, 20, 21];
const PARTICULAR: [usize; 5] = [10, 22, 11, 12, RPC_SERVICE];

/// Databases that are used as caches.
const CACHES: [&str; 4] = ["redis", "valkey", "memcached", "keydb"];

/// Providers of language models whose names some instrumentations capitalise.
const PROVIDERS: [&str; 8] = ["openai", "anthropic", "cohere", "deepseek", "groq", "mistralai", "ollama", "perplexity"];
/// Vercel's AI SDK appends the API to the name of a provider.
const PROVIDER_APIS: [&str; 5] = [".chat", ".completion", ".responses", ".messages", ".embedding"];

/// The name of a model provider as OpenTelemetry spells it.
pub(crate) fn canonical_provider(name: &str) -> &str {
    let name = PROVIDER_APIS.iter().find_map(|api| name.strip_suffix(api)).unwrap_or(name);
    PROVIDERS.into_iter().find(|known| known.eq_ignore_ascii_case(name)).unwrap_or(name)
}

impl Peer {
    /// True for a key that names the provider of a language model.
    pub fn is_provider_key(key: &str) -> bool {
        MODEL_PROVIDER.iter().any(|number| PEER_KEYS[*number] == key)
    }

    /// The peer that the values of [`PEER_KEYS`] name. Takes the values that it uses out of `found`.
    pub fn named_by(found: &mut [Option<Box<str>>; PEER_KEYS.len()]) -> Option<Peer> {
        let routing_key = found[ROUTING_KEY].clone().unwrap_or_default();
        if let Some(system) = take_first(found, &DATABASE) {
            let kind = if CACHES.contains(&&*system) { PeerKind::Cache } else { PeerKind::Database };
            // A namespace may go on with a schema or a user: `shop|public`.
            let name = take_first(found, &DATABASE_NAME);
            let name = name.as_deref().and_then(|name| name.split('|').next());
            return Some(Peer { kind, name: joined(Some(&system), name) });
        }
        let system = take_first(found, &MESSAGING);
        let destination = take_first(found, &DESTINATION);
        if system.is_some() || destination.is_some() {
            let name = destination.as_deref().map(|name| without_routing_key(name, &routing_key).trim_end_matches(':'));
            return Some(Peer { kind: PeerKind::Queue, name: joined(system.as_deref(), name) });
        }
        // Only some instrumentations of a provider send its address, and all must lead to one node.
        if let Some(name) = take_first(found, &MODEL_PROVIDER) {
            return Some(Peer { kind: PeerKind::External, name: canonical_provider(&name).into() });
        }
        let name = match take_first(found, &SERVER) {
            Some(host) if needs_port(&host) => {
                take_first(found, &PORT).map_or(host.clone(), |port| format!("{host}:{port}").into())
            }
            Some(host) => host,
            None => {
                take_first(found, &URL).and_then(|url| url_host(&url)).or_else(|| take_first(found, &[RPC_SERVICE]))?
            }
        };
        Some(Peer { kind: PeerKind::External, name })
    }

    /// Removes from the values of [`PEER_KEYS`] what differs from call to call and does not change the peer: the socket
    /// address and the URL where another key names it, the path of a URL, and a routing key. Empty means missing.
    ///
    /// A destination that loses its routing key ends with a colon.
    pub fn drop_particulars(values: &mut [&str; PEER_KEYS.len()]) {
        let mut other_names = DATABASE.iter().chain(&MESSAGING).chain(&DESTINATION).chain(&MODEL_PROVIDER);
        let is_server = other_names.all(|number| values[*number].is_empty());
        let host = SERVER.iter().map(|number| values[*number]).find(|host| !host.is_empty());
        if !(is_server && host.is_some_and(needs_port)) {
            for number in &PORT {
                values[*number] = "";
            }
        }
        values[DESTINATION[0]] = without_routing_key(values[DESTINATION[0]], values[ROUTING_KEY]);
        values[ROUTING_KEY] = "";
        let mut is_named = !is_server || SERVER[..3].iter().any(|number| !values[*number].is_empty());
        for number in PARTICULAR {
            let value = if is_named { "" } else { values[number] };
            let authority = value.find("://").map_or(value.len(), |scheme| scheme + "://".len());
            values[number] = value[authority..].find(['/', '?', '#']).map_or(value, |end| &value[..authority + end]);
            is_named |= !value.is_empty();
        }
    }

    /// True for a key whose value [`Peer::drop_particulars`] may remove.
    pub fn is_particular(key: &str) -> bool {
        PARTICULAR.iter().chain(&PORT).chain(&[ROUTING_KEY]).any(|number| PEER_KEYS[*number] == key)
    }

    /// True for the number of a key whose value may be sent as an integer.
    pub fn is_numeric(number: usize) -> bool {
        PORT.contains(&number)
    }

    /// True when some values of [`PEER_KEYS`] already show that the port is no part of the peer's name.
    pub fn ignores_port(values: &[impl AsRef<str>]) -> bool {
        let first = |numbers: &[usize]| numbers.iter().map(|at| values[*at].as_ref()).find(|text| !text.is_empty());
        first(&DATABASE).or(first(&MESSAGING)).or(first(&DESTINATION)).is_some()
            || first(&SERVER).is_some_and(|host| !needs_port(host))
    }

    /// The kind of callee that a key of [`PEER_KEYS`] names by itself. A cache counts as a database here.
    pub fn kind_of_key(key: &str) -> Option<PeerKind> {
        if is_among(key, &DATABASE) {
            Some(PeerKind::Database)
        } else if is_among(key, &MESSAGING) || is_among(key, &DESTINATION) {
            Some(PeerKind::Queue)
        } else if is_among(key, &SERVER) || is_among(key, &PARTICULAR) || is_among(key, &MODEL_PROVIDER) {
            Some(PeerKind::External)
        } else {
            None
        }
    }
}

/// Whether a key is at one of the given indexes of [`PEER_KEYS`].
fn is_among(key: &str, numbers: &[usize]) -> bool {
    numbers.iter().any(|number| PEER_KEYS[*number] == key)
}

/// Takes the first value that is present at one of the given indexes.
fn take_first(found: &mut [Option<Box<str>>], numbers: &[usize]) -> Option<Box<str>> {
    numbers.iter().find_map(|number| found[*number].take())
}

/// Services on one machine differ only in their ports.
fn needs_port(host: &str) -> bool {
    matches!(host, "localhost" | "::1" | "0.0.0.0" | "host.docker.internal") || host.starts_with("127.")
}

/// RabbitMQ's destination may be `exchange:routing key:queue`, and routing keys are countless.
fn without_routing_key<'a>(destination: &'a str, routing_key: &str) -> &'a str {
    let is_key = |rest: &str| rest.strip_prefix(routing_key).is_some_and(|end| end.is_empty() || end.starts_with(':'));
    if routing_key.is_empty() {
        return destination;
    }
    let mut colons = destination.match_indices(':').map(|(at, _)| at + 1);
    colons.find(|at| *at > 1 && is_key(&destination[*at..])).map_or(destination, |at| &destination[..at])
}

fn joined(system: Option<&str>, name: Option<&str>) -> Box<str> {
    system.into_iter().chain(name).collect::<Vec<_>>().join("/").into()
}

fn url_host(url: &str) -> Option<Box<str>> {
    let (_, behind) = url.split_once("://")?;
    let authority = behind.split(['/', '?', '#']).next()?;
    let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    (!host.is_empty()).then(|| host.into())
}

#[cfg(test)]
mod tests;
