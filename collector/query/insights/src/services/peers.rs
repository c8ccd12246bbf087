//! Reads a span's peer from its record: a callee that sends no spans itself.

use model::{PEER_KEYS, PROXY_KEYS, Peer, ProxyFacts, Record, Value};

/// Attributes and their values.
pub(crate) type NamedBy = Vec<(&'static str, Box<str>)>;

/// The peer of a record, with the attributes that name it. As in the graph, those of its resource do not count.
pub(crate) fn peer_of(record: &Record) -> Option<(Peer, NamedBy)> {
    let own = |key: &str| record.attributes.iter().find(|(name, _)| **name == *key).map(|(_, value)| value.clone());
    let found = PEER_KEYS.map(|key| own(key).and_then(text_of));
    let mut rest = found.clone();
    let peer = Peer::named_by(&mut rest)?;
    let used = PEER_KEYS.into_iter().zip(found).zip(rest).filter(|(_, rest)| rest.is_none());
    Some((peer, used.filter_map(|((key, value), _)| Some((key, value?))).collect()))
}

/// What a record says about its request, if it is the span of a proxy.
pub(crate) fn proxy_facts_of(record: &Record) -> ProxyFacts {
    let mut texts = PROXY_KEYS.map(|_| String::new());
    for (key, text) in PROXY_KEYS.into_iter().zip(&mut texts) {
        record.attributes.iter().find(|(name, _)| **name == *key).inspect(|(_, value)| value.plain_text(text));
    }
    ProxyFacts::of(&texts.each_ref().map(String::as_str))
}

fn text_of(value: Value) -> Option<Box<str>> {
    match value {
        Value::Str(text) if !text.is_empty() => Some(text),
        _ => None,
    }
}
