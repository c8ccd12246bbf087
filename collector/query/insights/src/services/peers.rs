//! Reads a span's peer from its record: a callee that sends no spans itself.

use model::gateway::UPSTREAM_KEY;
use model::{PEER_KEYS, PROXY_KEYS, Peer, PeerKind, ProxyFacts, ProxyRefusal, ProxyRole, Record, SpanKind, Value};
use record_store::traffic::SpanClass;

/// The attributes in which a proxy names the target of a request.
const UPSTREAM_KEYS: [&str; 5] = ["upstream_cluster", UPSTREAM_KEY, "server.address", "http.authority", "http.host"];

/// Attributes and their values.
pub(crate) type NamedBy = Vec<(&'static str, Box<str>)>;

/// The peer of a record. As in the graph, the attributes of its resource do not count.
pub(crate) fn record_peer(record: &Record) -> Option<Peer> {
    Peer::named_by(&mut std::array::from_fn(|number| peer_attribute(record, number)))
}

/// Reads the attribute at this index of `PEER_KEYS` as text.
fn peer_attribute(record: &Record, number: usize) -> Option<Box<str>> {
    match record.attributes.iter().find(|(name, _)| **name == *PEER_KEYS[number])? {
        (_, Value::Str(text)) if !text.is_empty() => Some(text.clone()),
        (_, Value::Int(port)) if Peer::is_numeric(number) => Some(port.to_string().into()),
        _ => None,
    }
}

/// What the spans of a class call, or the queue that they read, with the attributes that name it.
pub fn peer_of_class(class: &SpanClass) -> Option<(Peer, NamedBy)> {
    match class.proxy {
        None if class.kind == SpanKind::Consumer => named_peer(class).filter(|(peer, _)| peer.kind == PeerKind::Queue),
        None => named_peer(class),
        Some(ProxyRole::Inbound) => None,
        // A request that has no route names any host that its client made up.
        Some(_) if class.facts.refusal == Some(ProxyRefusal::NoRoute) => None,
        Some(role) if class.kind.is_call() || role == ProxyRole::Outbound => {
            upstream_peer(class).or_else(|| named_peer(class))
        }
        Some(_) => upstream_peer(class),
    }
}

/// Returns a proxy's upstream as an external peer.
fn upstream_peer(class: &SpanClass) -> Option<(Peer, NamedBy)> {
    let named_by = UPSTREAM_KEYS.into_iter().find_map(|key| Some((key, class.attribute(key)?.into())));
    Some((Peer { kind: PeerKind::External, name: class.facts.upstream.clone()? }, named_by.into_iter().collect()))
}

/// Returns the peer that the class's attributes name, and the attributes used.
fn named_peer(class: &SpanClass) -> Option<(Peer, NamedBy)> {
    let found = PEER_KEYS.map(|key| class.attribute(key).map(Box::from));
    let mut rest = found.clone();
    let peer = Peer::named_by(&mut rest)?;
    let mut used = NamedBy::new();
    for (index, value) in found.into_iter().enumerate() {
        let Some(value) = value else { continue };
        // `Peer::named_by` takes the values that it uses out of `rest`.
        if rest[index].is_none() {
            used.push((PEER_KEYS[index], value));
        }
    }
    Some((peer, used))
}

/// What a record says about its request, if it is the span of a proxy.
pub(crate) fn read_proxy_facts(record: &Record) -> ProxyFacts {
    let mut texts = PROXY_KEYS.map(|_| String::new());
    for (key, text) in PROXY_KEYS.into_iter().zip(&mut texts) {
        record.attributes.iter().find(|(name, _)| **name == *key).inspect(|(_, value)| value.plain_text(text));
    }
    ProxyFacts::from_values(&texts.each_ref().map(String::as_str))
}
