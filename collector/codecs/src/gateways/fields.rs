//! Collects the facts of a request from the attributes of a record, and from the JSON of its line.

use crate::limits::GATEWAY_TEXT_BYTES_MAX;
use basics::TextHash;
use model::conventions::gateways::{GATEWAYS, PLACEHOLDERS, RequestKeys};
use model::{AttributeRows, ValueKind, json};
use std::borrow::Cow;
use std::collections::HashMap;

/// The members in which runtimes and agents put a line, as text or parsed.
const WRAPPERS: [&str; 3] = ["log", "message", "log_processed"];
/// `request.headers.x-client-id` is the deepest field.
const DEPTH_MAX: usize = 4;
/// How masking begins the text that replaces a secret.
const MASKED: &str = "[masked";

/// A fact of a request; see [`RequestKeys`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fact {
    Route,
    Method,
    Path,
    Status,
    Flags,
    /// The consumer, a header, or the address.
    Client,
    Upstream,
    UpstreamAddress,
    UpstreamStatus,
    Listener,
    Start,
    Duration,
    /// The duration under the key of one gateway. Its rank is the index of that gateway.
    OwnDuration,
    UpstreamTime,
}

const FACT_COUNT: usize = Fact::UpstreamTime as usize + 1;

/// One meaning of a key.
#[derive(Debug, Clone, Copy)]
struct Meaning {
    fact: Fact,
    /// Of several keys for a fact, the lowest rank counts.
    rank: usize,
    unit_nanos: u32,
}

/// What a key says.
#[derive(Debug, Default)]
pub(super) struct Key {
    meanings: Vec<Meaning>,
    /// The index in [`GATEWAYS`] of the gateway whose lines have it.
    gateway: Option<usize>,
    /// Other keys begin with it and a dot.
    has_members: bool,
}

/// All keys of one signal.
#[derive(Debug, Default)]
pub(super) struct KeyTable(HashMap<Box<str>, Key, TextHash>);

impl KeyTable {
    pub(super) fn new(keys: &RequestKeys, client_header: Option<&str>) -> KeyTable {
        let mut table = KeyTable::default();
        let headers = client_header.map(|name| header_keys(keys, name)).unwrap_or_default();
        let headers = headers.iter().map(String::as_str);
        let clients: Vec<&str> =
            keys.consumer.iter().copied().chain(headers).chain(keys.address.iter().copied()).collect();
        let texts = [
            (Fact::Route, keys.route),
            (Fact::Method, keys.method),
            (Fact::Path, keys.path),
            (Fact::Status, keys.status),
            (Fact::Flags, keys.flags),
            (Fact::Client, &clients),
            (Fact::Upstream, keys.upstream),
            (Fact::UpstreamAddress, keys.upstream_address),
            (Fact::UpstreamStatus, keys.upstream_status),
            (Fact::Listener, keys.listener),
            (Fact::Start, keys.start),
        ];
        for (fact, names) in texts {
            for (rank, name) in names.iter().enumerate() {
                table.entry(name).meanings.push(Meaning { fact, rank, unit_nanos: 0 });
            }
        }
        for (fact, times) in [(Fact::Duration, keys.duration), (Fact::UpstreamTime, keys.upstream_time)] {
            for (rank, (name, unit_nanos)) in times.iter().enumerate() {
                table.entry(name).meanings.push(Meaning { fact, rank, unit_nanos: *unit_nanos });
            }
        }
        for (index, gateway) in GATEWAYS.iter().enumerate() {
            for name in gateway.line_keys {
                table.entry(name).gateway = Some(index);
            }
            for (name, unit_nanos) in gateway.durations {
                let meaning = Meaning { fact: Fact::OwnDuration, rank: index, unit_nanos: *unit_nanos };
                table.entry(name).meanings.push(meaning);
            }
        }
        table
    }

    fn entry(&mut self, name: &str) -> &mut Key {
        for (dot, _) in name.match_indices('.') {
            self.0.entry(name.split_at(dot).0.into()).or_default().has_members = true;
        }
        self.0.entry(name.into()).or_default()
    }

    /// What the keys of a batch say, by their numbers.
    pub(super) fn of_batch(&self, rows: &AttributeRows) -> Vec<Option<&Key>> {
        rows.keys.iter().map(|key| self.0.get(key)).collect()
    }
}

impl Key {
    /// Whether only the lines of a gateway have it.
    pub(super) fn marks_gateway(&self) -> bool {
        self.gateway.is_some()
    }
}

/// The keys under which a header may be reported: `http_x_client_id`, `request_X-Client-Id` and others.
fn header_keys(keys: &RequestKeys, name: &str) -> Vec<String> {
    let lower = name.to_ascii_lowercase();
    let mut canonical = lower.clone();
    for start in lower.match_indices('-').map(|(dash, _)| dash + 1).chain([0]) {
        if let Some(letter) = canonical.get_mut(start..=start) {
            letter.make_ascii_uppercase();
        }
    }
    let spellings = [lower.replace('-', "_"), canonical, lower];
    let mut names = Vec::new();
    for prefix in keys.header_prefixes {
        names.extend(spellings.iter().map(|spelling| format!("{prefix}{spelling}")));
    }
    names
}

#[derive(Debug, Clone)]
enum Scalar<'a> {
    Text(Cow<'a, str>),
    Number(f64),
}

/// The facts of one record.
#[derive(Debug, Default)]
pub(super) struct Facts<'a> {
    values: [Option<(Meaning, Scalar<'a>)>; FACT_COUNT],
    /// The index in [`GATEWAYS`] of the gateway whose fields its line has.
    pub(super) gateway: Option<usize>,
}

impl<'a> Facts<'a> {
    /// `keys` are those of [`KeyTable::of_batch`].
    pub(super) fn from_attributes(rows: &'a AttributeRows, row: usize, keys: &[Option<&Key>]) -> Facts<'a> {
        let mut facts = Facts::default();
        for entry in rows.entries(row) {
            let Some(Some(key)) = rows.key.get(entry).and_then(|key| keys.get(*key as usize)) else { continue };
            let bits = rows.bits.get(entry).copied().unwrap_or(0);
            let value = match rows.kind.get(entry) {
                Some(ValueKind::Str) => Some(Scalar::Text(Cow::Borrowed(rows.text.get(entry)))),
                Some(ValueKind::Int) => Some(Scalar::Number(bits.cast_signed() as f64)),
                Some(ValueKind::Double) => Some(Scalar::Number(f64::from_bits(bits))),
                // A captured header is a list.
                Some(ValueKind::Array) => scalar(rows.text.get(entry)),
                _ => None,
            };
            facts.add(key, value);
        }
        facts
    }

    /// Adds the members of a line, if that is a JSON object.
    pub(super) fn add_json(&mut self, line: &'a str, table: &KeyTable) {
        self.add_members(line, "", 0, table);
    }

    fn add_members(&mut self, object: &'a str, prefix: &str, depth: usize, table: &KeyTable) {
        if depth == DEPTH_MAX {
            return;
        }
        json::members(object, &mut |name, value| {
            if prefix.is_empty() && WRAPPERS.contains(&name) {
                return self.add_wrapped(value, depth + 1, table);
            }
            let path = if prefix.is_empty() { Cow::Borrowed(name) } else { Cow::Owned(format!("{prefix}.{name}")) };
            let Some(key) = table.0.get(&*path) else { return };
            if key.has_members && value.starts_with('{') {
                self.add_members(value, &path, depth + 1, table);
            } else {
                self.add(key, scalar(value));
            }
        });
    }

    fn add_wrapped(&mut self, value: &'a str, depth: usize, table: &KeyTable) {
        let Some(written) = json::string(value) else { return self.add_members(value, "", depth, table) };
        if !written.starts_with('{') {
            return;
        }
        let line = json::unescaped(written);
        let mut inner = Facts::default();
        inner.add_members(&line, "", depth, table);
        self.note_gateway(inner.gateway);
        for (meaning, value) in inner.values.into_iter().flatten() {
            let value = match value {
                Scalar::Text(text) => Scalar::Text(Cow::Owned(text.into_owned())),
                Scalar::Number(number) => Scalar::Number(number),
            };
            self.set(meaning, value);
        }
    }

    fn add(&mut self, key: &Key, value: Option<Scalar<'a>>) {
        self.note_gateway(key.gateway);
        let Some(value) = value else { return };
        let is_missing = match &value {
            Scalar::Text(text) => PLACEHOLDERS.contains(&&**text),
            Scalar::Number(number) => *number < 0.0,
        };
        if is_missing {
            return;
        }
        for meaning in &key.meanings {
            if !matches!(&value, Scalar::Text(text) if is_unusable(meaning.fact, text)) {
                self.set(*meaning, value.clone());
            }
        }
    }

    fn note_gateway(&mut self, gateway: Option<usize>) {
        self.gateway = self.gateway.into_iter().chain(gateway).min();
    }

    fn set(&mut self, meaning: Meaning, value: Scalar<'a>) {
        if let Some(slot) = self.values.get_mut(meaning.fact as usize)
            && slot.as_ref().is_none_or(|(known, _)| meaning.rank < known.rank)
        {
            *slot = Some((meaning, value));
        }
    }

    fn get(&self, fact: Fact) -> Option<&(Meaning, Scalar<'a>)> {
        self.values.get(fact as usize)?.as_ref()
    }

    pub(super) fn has(&self, fact: Fact) -> bool {
        self.get(fact).is_some()
    }

    /// Empty if it is missing.
    pub(super) fn text(&self, fact: Fact) -> Cow<'a, str> {
        match self.get(fact) {
            Some((_, Scalar::Text(text))) => text.clone(),
            Some((_, Scalar::Number(number))) => Cow::Owned(number.to_string()),
            None => Cow::Borrowed(""),
        }
    }

    /// Of a list such as nginx's `0.004, 0.120`, with a value for each attempt, it is the sum.
    pub(super) fn number(&self, fact: Fact) -> Option<f64> {
        let number = match &self.get(fact)?.1 {
            Scalar::Number(number) => *number,
            Scalar::Text(text) => text
                .split([',', ':'])
                .filter_map(|part| part.trim().parse().ok())
                .reduce(|sum: f64, next| sum + next)?,
        };
        number.is_finite().then_some(number)
    }

    /// The status of a response; 0 if there was none.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
    pub(super) fn status(&self) -> Option<u16> {
        self.number(Fact::Status).map(|status| status as u16)
    }

    /// How long the request took, if the unit of that is known.
    pub(super) fn duration(&self) -> Option<i64> {
        if self.has(Fact::Duration) {
            return self.nanos(Fact::Duration);
        }
        let (meaning, _) = self.get(Fact::OwnDuration)?;
        if self.gateway == Some(meaning.rank) { self.nanos(Fact::OwnDuration) } else { None }
    }

    #[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
    pub(super) fn nanos(&self, fact: Fact) -> Option<i64> {
        let (meaning, _) = self.get(fact)?;
        Some((self.number(fact)? * f64::from(meaning.unit_nanos)).round().max(0.0) as i64)
    }
}

/// Many clients would share the marker of a masked value.
fn is_unusable(fact: Fact, text: &str) -> bool {
    if fact == Fact::Client { text.contains(MASKED) } else { text.starts_with(MASKED) }
}

/// Reads a JSON value. Of a list it is the first element.
fn scalar(value: &str) -> Option<Scalar<'_>> {
    let mut first = None;
    json::elements(value, &mut |element| first = first.or(Some(element)));
    let value = first.unwrap_or(value);
    match json::string(value) {
        Some(text) => Some(Scalar::Text(json::unescaped(text))),
        None => value.parse().ok().map(Scalar::Number),
    }
}

/// Keeps a part of a text, within [`GATEWAY_TEXT_BYTES_MAX`].
pub(super) fn narrowed<'a>(text: Cow<'a, str>, part: impl for<'t> Fn(&'t str) -> &'t str) -> Cow<'a, str> {
    match text {
        Cow::Borrowed(text) => Cow::Borrowed(cut(part(text))),
        Cow::Owned(text) => Cow::Owned(cut(part(&text)).to_owned()),
    }
}

/// The start of a text, within [`GATEWAY_TEXT_BYTES_MAX`].
pub(super) fn cut(text: &str) -> &str {
    text.split_at(text.floor_char_boundary(GATEWAY_TEXT_BYTES_MAX)).0
}
