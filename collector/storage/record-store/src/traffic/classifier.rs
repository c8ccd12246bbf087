//! Finds the class of each span of a batch.

use super::ClassifiedRow;
use super::class::{
    Classes, GATEWAY_KEYS, SpanClass, SpanFields, write_attributes, write_environment, write_sender, write_span,
};
use super::weight::Weight;
use crate::columns::{AddedColumn, RecordColumns, SpanView};
use arrow_array::StringArray;
use basics::TextHash;
use engine::{AttributeColumn, Batch, RestColumn, TableWriter};
use model::conventions::HTTP_STATUS;
use model::gateway::{GATEWAY_KEY, RequestSource};
use model::{AddedAttribute, PEER_KEYS, PROXY_KEYS, Peer, ProxyRole, SpanKind, SpanStatus, Stream, Value, ValueKind};
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// What tells classes apart, besides service, kind and status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Detail {
    /// Which names of spans do.
    pub names: Names,
    /// The peers of calls and the facts of proxies do.
    pub has_attributes: bool,
}

/// Which names of spans are kept in their classes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Names {
    /// None; their column is not read.
    None,
    /// The first [`NAMES_MAX`] of each service. Frequent names come early, and names that contain an id are countless.
    Frequent,
    /// All of them.
    All,
}

const NAMES_MAX: usize = 256;
/// A longer name, usually a whole SQL statement, is not a frequent one.
const NAME_BYTES_MAX: usize = 1_024;
/// The memory of an entry in a table, without its text.
const ENTRY_BYTES: usize = 96;
const KEYS: usize = PEER_KEYS.len() + PROXY_KEYS.len();

/// Assigns classes to spans.
#[derive(Debug)]
pub struct Classifier {
    /// The classes so far.
    pub classes: Classes,
    detail: Detail,
    /// By the address of the stream.
    senders: HashMap<usize, Sender, TextHash>,
    /// The frequent names, by the beginning of the keys that have them.
    names: HashMap<Vec<u8>, HashSet<Box<str>, TextHash>, TextHash>,
    bytes: u64,
}

/// What the spans of a stream have in common.
#[derive(Debug)]
struct Sender {
    /// The beginning of their keys.
    key: Vec<u8>,
    /// The end of their keys.
    key_end: Vec<u8>,
    proxy: Option<ProxyRole>,
    gateway: Option<RequestSource>,
    /// It is a proxy, or Traefik, whose spans are otherwise like those of a service.
    passes_responses_on: bool,
    /// Keeps the address from being reused.
    _stream: Arc<Stream>,
}

/// The columns that classify the spans of a batch, with the times and durations that every count needs. All are in memory.
pub struct ClassColumns<'a> {
    /// The starts, in nanoseconds.
    pub times: &'a [i64],
    /// The durations, in nanoseconds.
    pub durations: &'a [i64],
    /// The span ids of the parents; all zero for none.
    pub parent_ids: &'a [[u8; 8]],
    streams: &'a [Arc<Stream>],
    stream_indexes: &'a [u32],
    kinds: &'a [u8],
    statuses: &'a [u8],
    trace_states: AddedColumn<'a>,
    span_names: Option<&'a StringArray>,
    attributes: Option<ClassAttributes<'a>>,
    /// Only if the batch has spans of a gateway.
    gateway: Option<GatewayAttributes<'a>>,
}

impl Classifier {
    /// A classifier without classes.
    pub fn new(detail: Detail) -> Classifier {
        let senders = HashMap::default();
        let names = HashMap::default();
        Classifier { classes: Classes::default(), detail, senders, names, bytes: 0 }
    }

    /// The memory that it holds, with the classes.
    pub fn memory_bytes(&self) -> u64 {
        self.bytes + self.classes.memory_bytes()
    }

    /// Reads the columns for [`Classifier::classify`]; `None` for a batch of log records.
    pub fn read_columns<'a>(&self, columns: RecordColumns<'a>) -> Option<ClassColumns<'a>> {
        let spans = columns.spans()?;
        let batch = columns.batch();
        let has_gateway = batch.streams().iter().any(|stream| stream.gateway().is_some());
        Some(ClassColumns {
            times: batch.times(),
            durations: spans.durations(),
            parent_ids: spans.parent_span_ids().value_data().as_chunks().0,
            streams: batch.streams(),
            stream_indexes: batch.stream_indexes(),
            kinds: spans.kinds(),
            statuses: spans.statuses(),
            trace_states: spans.added(AddedAttribute::TraceState),
            span_names: self.has_names().then(|| columns.body()),
            attributes: self.detail.has_attributes.then(|| ClassAttributes::new(batch, spans)),
            gateway: has_gateway.then(|| GatewayAttributes::new(batch, spans)),
        })
    }

    /// Whether classes have names.
    pub fn has_names(&self) -> bool {
        self.detail.names != Names::None
    }

    /// The class of spans with a name and the [stored](super::SpanMarks) key of a class; `None` for an invalid key.
    pub fn class_of_stored(&mut self, key: &[u8], name: &str) -> Option<u32> {
        let stored = SpanClass::decode(key)?;
        let mut sender = TableWriter::default();
        write_sender(&mut sender, &stored.service, stored.proxy);
        let has_name = match self.detail.names {
            Names::None => false,
            Names::Frequent => is_frequent(self.names.entry(sender.0).or_default(), name, &mut self.bytes),
            Names::All => true,
        };
        self.classes.number(&stored.key_with(has_name.then_some(name), self.detail.has_attributes))
    }

    /// The classes of these rows.
    pub fn classify(&mut self, columns: &ClassColumns<'_>, rows: impl Iterator<Item = usize>) -> Vec<ClassifiedRow> {
        let Classifier { classes, detail, senders, names, bytes } = self;
        let ClassColumns { streams, stream_indexes, kinds, statuses, parent_ids, span_names, .. } = *columns;
        let ClassColumns { attributes, trace_states, .. } = columns;
        let mut key = TableWriter::default();
        let classified = rows.map(|row| {
            let stream = &streams[stream_indexes[row] as usize];
            let sender = senders.entry(Arc::as_ptr(stream).addr()).or_insert_with(|| Sender::new(stream, bytes));
            let mut span = SpanFields {
                kind: SpanKind::from_number(kinds[row].into()),
                is_root: parent_ids[row] == [0; 8],
                is_error: statuses[row] == SpanStatus::Error.number(),
                is_not_found: false,
                weight: trace_states.text(row).map_or(Weight::ONE, Weight::from_trace_state),
                name: span_names.map(|names| names.value(row)),
            };
            if span.is_error && span.kind.is_call() && sender.passes_responses_on {
                span.is_not_found = attributes.as_ref().is_some_and(|attributes| attributes.is_not_found(row));
            }
            write_class_key(sender, columns, row, &mut key, span);
            if let Some(class) = classes.known(&key.0) {
                return (row, class);
            }
            if let Some(name) = span.name
                && detail.names == Names::Frequent
                && !is_frequent(names.entry(sender.key.clone()).or_default(), name, bytes)
            {
                span.name = None;
                write_class_key(sender, columns, row, &mut key, span);
            }
            (row, classes.number(&key.0).expect("the key was just written"))
        });
        classified.collect()
    }
}

/// Overwrites `key` with the key of a span's class.
fn write_class_key(
    sender: &Sender,
    columns: &ClassColumns<'_>,
    row: usize,
    key: &mut TableWriter,
    span: SpanFields<'_>,
) {
    key.0.clear();
    key.0.extend_from_slice(&sender.key);
    let gateway = sender.gateway.zip(columns.gateway.as_ref());
    match &columns.attributes {
        Some(attributes) => attributes.write(key, span, sender, row),
        None => write_span(key, span, std::iter::empty()),
    }
    if let Some((source, gateway)) = gateway {
        gateway.write(key, source, row);
    }
    key.0.extend_from_slice(&sender.key_end);
}

impl Sender {
    fn new(stream: &Arc<Stream>, bytes: &mut u64) -> Sender {
        let service = stream.service_id();
        let proxy = stream.proxy();
        let mut key = TableWriter::default();
        write_sender(&mut key, &service, proxy);
        let mut key_end = TableWriter::default();
        write_environment(&mut key_end, stream.environment());
        *bytes += (2 * ENTRY_BYTES + 3 * key.0.len() + key_end.0.len()) as u64;
        let passes_responses_on =
            proxy.is_some() || stream.scope_name.contains("traefik") || &*service.name == "traefik";
        Sender {
            key: key.0,
            key_end: key_end.0,
            proxy,
            gateway: stream.gateway(),
            passes_responses_on,
            _stream: stream.clone(),
        }
    }
}

fn is_frequent(known: &mut HashSet<Box<str>, TextHash>, name: &str, bytes: &mut u64) -> bool {
    if known.len() < NAMES_MAX && name.len() <= NAME_BYTES_MAX && known.insert(name.into()) {
        *bytes += (ENTRY_BYTES + name.len()) as u64;
    }
    known.contains(name)
}

/// The columns of a batch that hold [`PEER_KEYS`] and [`PROXY_KEYS`].
struct ClassAttributes<'a> {
    /// Each with the number of its key.
    typed: Vec<(usize, AttributeColumn<'a>)>,
    /// The columns of [`HTTP_STATUS`].
    statuses: Vec<AttributeColumn<'a>>,
    rest: RestColumn<'a>,
    uncounted: AddedColumn<'a>,
}

fn keys() -> impl Iterator<Item = &'static str> {
    PEER_KEYS.into_iter().chain(PROXY_KEYS)
}

impl<'a> ClassAttributes<'a> {
    fn new(batch: &'a Batch, spans: SpanView<'a>) -> ClassAttributes<'a> {
        let statuses = HTTP_STATUS.into_iter().flat_map(|key| batch.attribute_columns(key)).collect();
        let typed = keys()
            .enumerate()
            .flat_map(|(number, key)| batch.attribute_columns(key).map(move |column| (number, column)))
            .collect();
        let uncounted = spans.added(AddedAttribute::Uncounted);
        ClassAttributes { typed, statuses, rest: batch.rest(), uncounted }
    }

    fn is_not_found(&self, row: usize) -> bool {
        let typed = self.statuses.iter().filter(|column| column.is_present(row)).map(|column| column.value(row));
        let entries = self.rest.entries(row).filter(|entry| HTTP_STATUS.contains(&self.rest.key(*entry)));
        let mut statuses = typed.chain(entries.map(|entry| self.rest.value(entry)));
        statuses.any(|status| status == Value::Int(404) || status == Value::Str("404".into()))
    }

    /// Writes the rest of a span's key, with the attributes that matter for its kind.
    #[inline]
    fn write(&self, key: &mut TableWriter, span: SpanFields<'_>, sender: &Sender, row: usize) {
        let proxy = sender.proxy;
        let has_peer = match proxy {
            None => span.kind.is_call() || span.kind == SpanKind::Consumer,
            Some(role) => role != ProxyRole::Inbound,
        };
        let wanted = if has_peer { 0 } else { PEER_KEYS.len() }..if proxy.is_some() { KEYS } else { PEER_KEYS.len() };
        if wanted.is_empty() {
            return write_span(key, span, std::iter::empty());
        }
        let mut found: [Cow<'_, str>; KEYS] = [const { Cow::Borrowed("") }; KEYS];
        for (number, column) in &self.typed {
            if wanted.contains(number) && column.is_present(row) {
                found[*number] = match column {
                    AttributeColumn::Str(texts) => Cow::Borrowed(texts.value(row)),
                    _ => integer_text(*number, column.value(row), &found),
                };
            }
        }
        for entry in self.rest.entries(row) {
            let name = self.rest.key(entry);
            let number = keys().position(|key| key == name);
            if let Some(number) = number.filter(|number| wanted.contains(number) && found[*number].is_empty()) {
                found[number] = match self.rest.kind(entry) {
                    ValueKind::Str => Cow::Borrowed(self.rest.text(entry)),
                    _ => integer_text(number, self.rest.value(entry), &found),
                };
            }
        }
        let mut values: [&str; KEYS] = std::array::from_fn(|number| &*found[number]);
        Peer::drop_particulars(values.first_chunk_mut().expect("the keys of peers come first"));
        let uncounted = self.uncounted.text(row).map(|reason| (AddedAttribute::Uncounted.key(), reason));
        let attributes = keys().zip(values).filter(|(_, value)| !value.is_empty()).chain(uncounted);
        let is_written_later = |key: &str| GATEWAY_KEYS.contains(&key) || key == AddedAttribute::Uncounted.key();
        write_span(key, span, attributes.filter(|(key, _)| sender.gateway.is_none() || !is_written_later(key)));
    }
}

/// The columns of a batch that hold [`GATEWAY_KEYS`].
struct GatewayAttributes<'a> {
    /// Each with the number of its key.
    typed: Vec<(usize, AttributeColumn<'a>)>,
    rest: RestColumn<'a>,
    uncounted: AddedColumn<'a>,
}

impl<'a> GatewayAttributes<'a> {
    fn new(batch: &'a Batch, spans: SpanView<'a>) -> GatewayAttributes<'a> {
        let mut typed = Vec::new();
        for (number, key) in GATEWAY_KEYS.into_iter().enumerate() {
            typed.extend(batch.attribute_columns(key).map(|column| (number, column)));
        }
        GatewayAttributes { typed, rest: batch.rest(), uncounted: spans.added(AddedAttribute::Uncounted) }
    }

    /// Appends the attributes of a gateway's span to its key.
    fn write(&self, key: &mut TableWriter, source: RequestSource, row: usize) {
        let mut values = [""; GATEWAY_KEYS.len()];
        for (number, column) in &self.typed {
            if let AttributeColumn::Str(texts) = column
                && column.is_present(row)
            {
                values[*number] = texts.value(row);
            }
        }
        for entry in self.rest.entries(row).filter(|entry| self.rest.kind(*entry) == ValueKind::Str) {
            if let Some(number) = GATEWAY_KEYS.iter().position(|key| *key == self.rest.key(entry)) {
                values[number] = self.rest.text(entry);
            }
        }
        let uncounted = self.uncounted.text(row).map(|reason| (AddedAttribute::Uncounted.key(), reason));
        let attributes = GATEWAY_KEYS.into_iter().zip(values).filter(|(_, value)| !value.is_empty());
        write_attributes(key, attributes.chain([(GATEWAY_KEY, source.name())]).chain(uncounted));
    }
}

/// Formats an integer attribute that belongs in a class. Any other value becomes empty.
///
/// Proxies may state their facts as numbers. A peer is named by texts only, apart from its port.
fn integer_text(number: usize, value: Value, found: &[Cow<'_, str>]) -> Cow<'static, str> {
    match value {
        // Most ports are dropped, and are not worth formatting. A host in a column comes before its port.
        Value::Int(_) if Peer::is_numeric(number) && Peer::ignores_port(found) => Cow::Borrowed(""),
        Value::Int(value) if number >= PEER_KEYS.len() || Peer::is_numeric(number) => Cow::Owned(value.to_string()),
        _ => Cow::Borrowed(""),
    }
}
