//! Classes of spans, and the keys that identify them in memory and in stored tables.

use super::weight::Weight;
use basics::TextHash;
use engine::{TableReader, TableWriter};
use model::gateway::{GATEWAY_KEY, OUTCOME_KEY, Outcome, ROUTE_KEY, RequestSource, UPSTREAM_KEY};
use model::{
    AddedAttribute, DecodedRecords, Environment, LOGGED_REQUEST, PEER_KEYS, PROXY_KEYS, PROXY_REFUSAL_KEY,
    PROXY_ROLE_KEY, Peer, PeerKind, ProxyFacts, ProxyRole, ServiceId, SpanKind, SpanStatus, Stream, Value, ValueKind,
};
use std::collections::HashMap;
use std::ops::Index;

/// What is known of a span apart from its time, its duration and its ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpanClass {
    /// Its service.
    pub service: ServiceId,
    /// The name of its environment; `None` in a summary of an earlier version.
    pub environment: Option<Box<str>>,
    /// The role of the proxy that reported it.
    pub proxy: Option<ProxyRole>,
    /// Its kind.
    pub kind: SpanKind,
    /// It has no parent.
    pub is_root: bool,
    /// It failed.
    pub is_error: bool,
    /// It is a call that failed only because a proxy passed on a 404.
    pub is_not_found: bool,
    /// How many spans each one stands for.
    pub weight: Weight,
    /// Its name; `None` when that was left out.
    pub name: Option<Box<str>>,
    /// What a call or a consumer names as its peer.
    pub peer: Option<Peer>,
    /// What a proxy says about the request.
    pub facts: ProxyFacts,
    /// Why a client or producer span is not counted as a call; see [`AddedAttribute::Uncounted`].
    pub uncounted: Option<Box<str>>,
    /// How it was reported, if it is the span of a gateway.
    pub gateway: Option<RequestSource>,
    /// The route of a gateway's request or attempt.
    pub route: Option<Box<str>>,
    /// What has become of a gateway's request.
    pub outcome: Option<Outcome>,
    /// The attributes that the fields from `peer` on come from.
    attributes: Vec<(Box<str>, Box<str>)>,
    /// The numbers of its service's name and of its whole [`ServiceId`] among its [`Classes`].
    service_numbers: (usize, usize),
}

/// The part of a class that differs between the spans of a stream.
#[derive(Debug, Clone, Copy)]
pub(super) struct SpanFields<'a> {
    pub(super) kind: SpanKind,
    pub(super) is_root: bool,
    pub(super) is_error: bool,
    pub(super) is_not_found: bool,
    pub(super) weight: Weight,
    pub(super) name: Option<&'a str>,
}

/// A role is stored as its index here.
const ROLES: [Option<ProxyRole>; 4] =
    [None, Some(ProxyRole::Inbound), Some(ProxyRole::Outbound), Some(ProxyRole::Gateway)];
const IS_ROOT: u8 = 1;
const IS_ERROR: u8 = 2;
const HAS_NAME: u8 = 4;
const HAS_WEIGHT: u8 = 8;
const IS_NOT_FOUND: u8 = 16;

/// The attributes that the class of a gateway's span has, whatever else it leaves out.
pub const GATEWAY_KEYS: [&str; 4] = [ROUTE_KEY, OUTCOME_KEY, UPSTREAM_KEY, PROXY_REFUSAL_KEY];

/// Names of services and values of attributes are cut to this length in a class. No host name is as long, and a sender
/// could otherwise have one long name copied for each of its spans.
pub const KEY_TEXT_BYTES_MAX: usize = 320;

#[inline]
fn cut(text: &str) -> &[u8] {
    &text.as_bytes()[..text.floor_char_boundary(KEY_TEXT_BYTES_MAX)]
}

/// The beginning of a key.
pub(super) fn write_sender(key: &mut TableWriter, service: &ServiceId, proxy: Option<ProxyRole>) {
    for text in &[&service.name, &service.namespace, &service.k8s_namespace] {
        key.text(cut(text));
    }
    key.number(ROLES.iter().position(|role| *role == proxy).unwrap_or(0) as u64);
}

/// The end of a key: the environment, as an attribute without a name.
pub(super) fn write_environment(key: &mut TableWriter, environment: &str) {
    key.text(b"");
    key.text(cut(environment));
}

/// The middle of a key.
#[inline]
pub(super) fn write_span<'a, 'b>(
    key: &mut TableWriter,
    span: SpanFields<'_>,
    attributes: impl Iterator<Item = (&'a str, &'b str)>,
) {
    let has_weight = span.weight != Weight::ONE;
    let flags = u8::from(span.is_root) * IS_ROOT
        + u8::from(span.is_error) * IS_ERROR
        + u8::from(span.name.is_some()) * HAS_NAME
        + u8::from(has_weight) * HAS_WEIGHT
        + u8::from(span.is_not_found) * IS_NOT_FOUND;
    key.0.extend([span.kind.number(), flags]);
    if has_weight {
        key.number(span.weight.0);
    }
    key.text(span.name.unwrap_or("").as_bytes());
    write_attributes(key, attributes);
}

/// Attributes that follow the middle of a key.
#[inline]
pub(super) fn write_attributes<'a, 'b>(key: &mut TableWriter, attributes: impl Iterator<Item = (&'a str, &'b str)>) {
    for (name, value) in attributes {
        key.text(name.as_bytes());
        key.text(cut(value));
    }
}

impl SpanClass {
    /// True for a span that is a request of its service, whatever other spans there are. Inbound proxies and the calls of
    /// gateways may be requests too; [`Calls`](super::Calls) finds those.
    pub fn is_request(&self) -> bool {
        match self.proxy {
            _ if self.is_logged() => false,
            None => self.kind.is_request_as(self.is_root),
            Some(ProxyRole::Gateway) => !self.kind.is_call(),
            Some(ProxyRole::Inbound | ProxyRole::Outbound) => false,
        }
    }

    /// True for a gateway's span whose request was counted from the access log.
    pub fn is_logged(&self) -> bool {
        self.uncounted.as_deref() == Some(LOGGED_REQUEST)
    }

    /// The name of its operation: its route, or else its own name.
    pub fn operation(&self) -> Option<&str> {
        self.route.as_deref().or(self.name.as_deref())
    }

    /// True for the span of a request that a sidecar takes for its service.
    pub fn is_inbound_request(&self) -> bool {
        self.proxy == Some(ProxyRole::Inbound) && !self.kind.is_call()
    }

    /// True when both are of one service. Both must come from the same [`Classes`].
    #[inline]
    pub(super) fn is_of_service_of(&self, other: &SpanClass) -> bool {
        let (name, id) = self.service_numbers;
        let (other_name, other_id) = other.service_numbers;
        name == other_name && (id == other_id || self.service.may_be(&other.service))
    }

    /// Whether its spans are in an environment. One that does not know its own is taken to be.
    pub fn is_in(&self, environment: Option<&Environment>) -> bool {
        self.environment
            .as_ref()
            .zip(environment)
            .is_none_or(|(environment, wanted)| environment.as_bytes() == cut(&wanted.0))
    }

    /// True when its peer is of this kind.
    pub fn has_peer(&self, kind: PeerKind) -> bool {
        self.peer.as_ref().is_some_and(|peer| peer.kind == kind)
    }

    /// The value of one of [`PEER_KEYS`] or [`PROXY_KEYS`], as [`Peer::drop_particulars`] leaves it.
    pub fn attribute(&self, key: &str) -> Option<&str> {
        self.attributes.iter().find(|(name, _)| **name == *key).map(|(_, value)| &**value)
    }

    /// Its key with another name, and with or without what attributes tell. That of a gateway keeps [`GATEWAY_KEYS`].
    pub(super) fn key_with(&self, name: Option<&str>, has_attributes: bool) -> Vec<u8> {
        let is_of_gateway = |key: &str| {
            self.gateway.is_some()
                && (GATEWAY_KEYS.contains(&key) || [GATEWAY_KEY, AddedAttribute::Uncounted.key()].contains(&key))
        };
        self.key_of(name, has_attributes, &|key| has_attributes || is_of_gateway(key))
    }

    fn key_of(&self, name: Option<&str>, has_attributes: bool, is_kept: &dyn Fn(&str) -> bool) -> Vec<u8> {
        let SpanClass { ref service, proxy, kind, is_root, is_error, is_not_found, weight, ref attributes, .. } = *self;
        let mut key = TableWriter::default();
        write_sender(&mut key, service, proxy);
        let span = SpanFields { kind, is_root, is_error, is_not_found: is_not_found && has_attributes, weight, name };
        let attributes = attributes.iter().map(|(name, value)| (&**name, &**value));
        write_span(&mut key, span, attributes.filter(|(name, _)| is_kept(name)));
        if let Some(environment) = &self.environment {
            write_environment(&mut key, environment);
        }
        key.0
    }

    /// A stream with its service and its proxy.
    fn stream(&self) -> Stream {
        let ServiceId { name, namespace, k8s_namespace } = &self.service;
        let role = self.proxy.map_or("", ProxyRole::name);
        let stated =
            [("service.name", &**name), ("service.namespace", namespace), ("k8s.namespace.name", k8s_namespace)];
        let stated = stated.into_iter().chain([(PROXY_ROLE_KEY, role)]).filter(|(_, value)| !value.is_empty());
        Stream {
            resource: stated.map(|(key, value)| (key.into(), Value::Str(value.into()))).collect(),
            ..Stream::default()
        }
    }

    pub(super) fn decode(key: &[u8]) -> Option<SpanClass> {
        let reader = &mut TableReader(key);
        let service =
            ServiceId { name: read_text(reader)?, namespace: read_text(reader)?, k8s_namespace: read_text(reader)? };
        let proxy = *ROLES.get(reader.narrow()? as usize)?;
        let &[kind, flags] = reader.bytes(2)? else { return None };
        let weight = if flags & HAS_WEIGHT == 0 { Weight::ONE } else { Weight(reader.number()?) };
        let name = read_text(reader)?;
        let name = if flags & HAS_NAME != 0 { Some(name) } else { None };
        let mut attributes = Vec::new();
        while !reader.0.is_empty() {
            attributes.push((read_text(reader)?, read_text(reader)?));
        }
        let environment = attributes.pop_if(|(name, _)| name.is_empty()).map(|(_, environment)| environment);
        let value_of = |key: &str| attributes.iter().find(|(name, _)| **name == *key).map(|(_, value)| value);
        Some(SpanClass {
            service,
            environment,
            proxy,
            kind: SpanKind::from_number(kind.into()),
            is_root: flags & IS_ROOT != 0,
            is_error: flags & IS_ERROR != 0,
            is_not_found: flags & IS_NOT_FOUND != 0,
            weight,
            name,
            peer: Peer::named_by(&mut PEER_KEYS.map(|key| value_of(key).cloned())),
            facts: ProxyFacts::from_values(&PROXY_KEYS.map(|key| value_of(key).map_or("", |value| &**value))),
            uncounted: value_of(AddedAttribute::Uncounted.key()).cloned(),
            gateway: value_of(GATEWAY_KEY).and_then(|name| RequestSource::named(name)),
            route: value_of(ROUTE_KEY).cloned(),
            outcome: value_of(OUTCOME_KEY).and_then(|name| Outcome::named(name)),
            attributes,
            service_numbers: (0, 0),
        })
    }
}

/// Copies the next text of a key, which must be UTF-8.
fn read_text(reader: &mut TableReader<'_>) -> Option<Box<str>> {
    std::str::from_utf8(reader.text()?).ok().map(Box::<str>::from)
}

/// Classes, numbered in order of appearance.
#[derive(Debug, Default)]
pub struct Classes {
    numbers: HashMap<Box<[u8]>, u32, TextHash>,
    list: Vec<(SpanClass, Box<[u8]>)>,
    names: HashMap<Box<str>, usize, TextHash>,
    services: HashMap<ServiceId, usize, TextHash>,
    bytes: u64,
}

impl Classes {
    /// How many there are.
    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// True without any class.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// The memory that they hold.
    pub fn memory_bytes(&self) -> u64 {
        self.bytes
    }

    /// Adds the classes of another worker, and returns their numbers here.
    pub fn absorb(&mut self, other: &Classes) -> Vec<u32> {
        other.list.iter().map(|(_, key)| self.number(key).expect("the key was decoded before")).collect()
    }

    /// The classes from number `first` on as spans, so that a filter can be applied to them. The time of each is its number
    /// plus one.
    pub fn as_spans(&self, first: usize) -> DecodedRecords {
        let mut batch = DecodedRecords::default();
        for ((class, _), number) in self.list.iter().zip(0u32..).skip(first) {
            batch.stream.push(u32::try_from(batch.streams.len()).expect("numbers have 32 bits"));
            batch.streams.push(class.stream());
            batch.time_unix_nano.push(u64::from(number) + 1);
            batch.body.push(class.name.as_deref().unwrap_or(""));
            batch.spans.kind.push(class.kind.number());
            batch.spans.status.push(if class.is_error { SpanStatus::Error } else { SpanStatus::Unset }.number());
            let rows = &mut batch.attributes;
            for (key, value) in &class.attributes {
                let known = rows.keys.iter().position(|known| known == key).unwrap_or_else(|| {
                    rows.keys.push(key.clone());
                    rows.keys.len() - 1
                });
                rows.key.push(u32::try_from(known).expect("classes have few keys"));
                rows.kind.push(ValueKind::Str);
                rows.bits.push(0);
                rows.text.push(value);
            }
            rows.ends.push(u32::try_from(rows.key.len()).expect("classes have few attributes"));
        }
        let count = batch.len();
        batch.trace_id = vec![[0; 16]; count];
        batch.span_id = vec![[0; 8]; count];
        batch.flags = vec![0; count];
        batch.dropped_attributes = vec![0; count];
        batch.spans.duration = vec![0; count];
        batch.spans.added = vec![0; count];
        batch.spans.parent_span_id = vec![[0; 8]; count];
        batch
    }

    /// The number of a key that is known.
    #[inline]
    pub(super) fn known(&self, key: &[u8]) -> Option<u32> {
        self.numbers.get(key).copied()
    }

    /// The number of a key, which is added if it is new; `None` for invalid bytes.
    pub(super) fn number(&mut self, key: &[u8]) -> Option<u32> {
        if let Some(number) = self.known(key) {
            return Some(number);
        }
        let number = u32::try_from(self.list.len()).ok()?;
        let mut class = SpanClass::decode(key)?;
        let next = self.list.len();
        class.service_numbers = (
            *self.names.entry(class.service.name.clone()).or_insert(next),
            *self.services.entry(class.service.clone()).or_insert(next),
        );
        self.list.push((class, key.into()));
        self.numbers.insert(key.into(), number);
        // The key is held twice, and its texts up to twice more.
        self.bytes += (2 * size_of::<(SpanClass, Box<[u8]>)>() + 4 * key.len()) as u64;
        Some(number)
    }

    /// The class with which a table of [`Totals`](super::Totals) begins.
    pub fn first_for(table: &[u8]) -> Option<SpanClass> {
        SpanClass::decode(TableReader(table).text()?)
    }

    /// Reads a key from a table, and returns its number.
    pub(super) fn read(&mut self, table: &mut TableReader<'_>) -> Option<u32> {
        self.number(table.text()?)
    }

    /// The length of a class's key.
    pub(super) fn key_bytes(&self, class: u32) -> usize {
        self.list[class as usize].1.len()
    }

    /// Writes the key of a class to a table.
    pub(super) fn write(&self, class: u32, table: &mut TableWriter) {
        table.text(&self.list[class as usize].1);
    }

    pub(super) fn key(&self, class: u32) -> &[u8] {
        &self.list[class as usize].1
    }

    /// The number of the class that differs from this one only in having no name and no route.
    pub(super) fn without_name(&mut self, class: u32) -> u32 {
        let key = self[class].key_of(None, true, &|key| key != ROUTE_KEY);
        self.number(&key).expect("the key was just written")
    }
}

impl Index<u32> for Classes {
    type Output = SpanClass;

    #[inline]
    fn index(&self, class: u32) -> &SpanClass {
        &self.list[class as usize].0
    }
}
