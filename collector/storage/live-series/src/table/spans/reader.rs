//! Reads what the attributes of a request's spans say about their callees and their proxies.

use crate::calls::{Service, SpanKey, key_of};
use crate::labels::cut;
use crate::limits::{LABEL_BYTES_MAX, LINKS_MAX};
use model::gateway::{OUTCOME_KEY, ROUTE_KEY};
use model::{
    AddedAttribute, AddedAttributes, DecodedRecords, LOGGED_REQUEST, ModelCall, ModelCallReader, PEER_KEYS, PROXY_KEYS,
    Peer, ProxyFacts, ProxyRole, SpanId, SpanKind, TraceId, Value, ValueKind, sampling_weight,
};
use std::collections::HashSet;
use std::sync::Arc;

/// The spans of one request.
pub(super) struct SpanReader<'a> {
    pub(super) batch: &'a DecodedRecords,
    /// For each key of the batch, its number among [`PEER_KEYS`].
    peer_keys: Vec<Option<usize>>,
    /// The same among [`PROXY_KEYS`].
    proxy_keys: Vec<Option<usize>>,
    /// The same for the route and the outcome; empty if no gateway has sent any of the spans.
    gateway_keys: Vec<Option<usize>>,
    /// The number of the key that all spans of Linkerd have.
    direction_key: Option<usize>,
    /// The server spans of proxies, each with its stream.
    proxy_servers: HashSet<(u32, [u8; 8])>,
    models: Option<ModelCallReader<'a>>,
}

impl<'a> SpanReader<'a> {
    /// `services` are those of the batch's streams.
    pub(super) fn new(batch: &'a DecodedRecords, services: &[Arc<Service>]) -> SpanReader<'a> {
        let keys = &batch.attributes.keys;
        let numbers = |known: &[&str]| keys.iter().map(|key| known.iter().position(|known| *known == &**key)).collect();
        let has_gateway = batch.streams.iter().any(|stream| stream.gateway().is_some());
        SpanReader {
            batch,
            models: ModelCallReader::new(&batch.attributes),
            peer_keys: numbers(&PEER_KEYS),
            proxy_keys: numbers(&PROXY_KEYS),
            gateway_keys: if has_gateway { numbers(&[ROUTE_KEY, OUTCOME_KEY]) } else { Vec::new() },
            direction_key: keys.iter().position(|key| &**key == "direction"),
            proxy_servers: (0..batch.len())
                .filter(|row: &usize| {
                    services[batch.stream[*row] as usize].proxy.is_some()
                        && batch.spans.kind[*row] == SpanKind::Server.number()
                })
                .map(|row| (batch.stream[row], batch.span_id[row]))
                .collect(),
        }
    }

    /// What a caller's span says about the callee; `None` if it is not counted as a call.
    pub(super) fn peer(&self, row: usize) -> Option<Peer> {
        if AddedAttributes(self.batch.spans.added[row]).has(AddedAttribute::Uncounted) {
            return None;
        }
        let texts = self.texts(row, &self.peer_keys);
        let rows = &self.batch.attributes;
        let mut found = texts.map(|text| (!text.is_empty()).then(|| text.into()));
        for entry in if Peer::ignores_port(&texts) { 0..0 } else { rows.entries(row) } {
            if let Some(number) = self.peer_keys[rows.key[entry] as usize].filter(|number| Peer::is_numeric(*number))
                && rows.kind[entry] == ValueKind::Int
            {
                found[number] = Some(rows.bits[entry].to_string().into());
            }
        }
        Peer::named_by(&mut found)
    }

    /// The call to a language model that a span reports; `None` if it is not counted as one.
    #[inline]
    pub(super) fn model_call(&self, row: usize) -> Option<ModelCall<'a>> {
        let models = self.models.as_ref()?;
        let spans = &self.batch.spans;
        if spans.kind[row] != SpanKind::Client.number()
            || AddedAttributes(spans.added[row]).has(AddedAttribute::Uncounted)
        {
            return None;
        }
        models.read(row)
    }

    /// How many spans a span stands for.
    #[inline]
    pub(super) fn weight(&self, row: usize) -> f64 {
        self.added(row, AddedAttribute::TraceState).map_or(1.0, sampling_weight)
    }

    /// The spans that a span links to, each once.
    pub(super) fn links(&self, row: usize) -> Vec<SpanKey> {
        let Some(Value::Array(links)) = self.added(row, AddedAttribute::Links).and_then(Value::parse_text_form) else {
            return Vec::new();
        };
        let mut keys: Vec<SpanKey> = links
            .iter()
            .filter_map(|link| {
                let Value::Map(fields) = link else { return None };
                key_of(
                    link_text(fields, "trace_id")?.parse::<TraceId>().ok()?.bytes(),
                    link_text(fields, "span_id")?.parse::<SpanId>().ok()?.bytes(),
                )
            })
            .take(LINKS_MAX)
            .collect();
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    /// The text of a field that is kept as an attribute.
    #[inline]
    fn added(&self, row: usize, wanted: AddedAttribute) -> Option<&'a str> {
        let added = AddedAttributes(self.batch.spans.added[row]);
        if !added.has(wanted) {
            return None;
        }
        let rows = &self.batch.attributes;
        let from_end = added.iter().skip_while(|other| *other != wanted).count();
        Some(rows.text.get(rows.entries(row).nth_back(from_end - 1)?))
    }

    /// The route and the outcome of a gateway's span; empty for any other.
    #[inline]
    pub(super) fn route_and_outcome(&self, row: usize) -> [&'a str; 2] {
        if self.gateway_keys.is_empty() { [""; 2] } else { self.texts(row, &self.gateway_keys) }
    }

    /// True for a gateway's span whose request was counted from the access log.
    #[inline]
    pub(super) fn is_logged(&self, row: usize) -> bool {
        self.added(row, AddedAttribute::Uncounted) == Some(LOGGED_REQUEST)
    }

    pub(super) fn proxy_facts(&self, row: usize) -> ProxyFacts {
        ProxyFacts::from_values(&self.texts(row, &self.proxy_keys))
    }

    /// True for a span with which a proxy passes on a request that has a span of the same proxy above.
    pub(super) fn is_attempt(&self, row: usize, role: ProxyRole) -> bool {
        let batch = self.batch;
        let rows = &self.batch.attributes;
        // The span above ends later, so it may be in the next request.
        batch.spans.kind[row] == SpanKind::Client.number()
            && (role == ProxyRole::Inbound
                || batch.body.get(row).starts_with("router ")
                || self.proxy_servers.contains(&(batch.stream[row], batch.spans.parent_span_id[row]))
                || rows.entries(row).any(|entry| Some(rows.key[entry] as usize) == self.direction_key))
    }

    fn texts<const COUNT: usize>(&self, row: usize, numbers: &[Option<usize>]) -> [&'a str; COUNT] {
        let mut found = [""; COUNT];
        let rows = &self.batch.attributes;
        for entry in rows.entries(row) {
            if let Some(number) = numbers[rows.key[entry] as usize]
                && rows.kind[entry] == ValueKind::Str
            {
                found[number] = cut(rows.text.get(entry), LABEL_BYTES_MAX);
            }
        }
        found
    }
}

/// Returns a field of a link if it is a string.
fn link_text<'a>(fields: &'a [(Box<str>, Value)], name: &str) -> Option<&'a str> {
    match fields.iter().find(|(key, _)| &**key == name)? {
        (_, Value::Str(text)) => Some(text),
        _ => None,
    }
}
