//! Reads the columns of the spans of a sample.

use super::shape_key;
use crate::cache::Piece;
use crate::cause::{Cause, ERROR_TYPE_KEY, LEASE_EXPIRED, text_of};
use crate::context::FindingsContext;
use engine::{AttributeColumn, Batch, RestColumn};
use executor::scanning::{Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Stop, scan_all};
use executor::{QueryError, QueryGuard};
use model::conventions::{GRPC_STATUS, HTTP_STATUS, INSTANCE};
use model::gateway::GATEWAY_TIME_KEY;
use model::{AddedAttribute, Filter, SpanKind, Stream, Value};
use record_store::traffic::{ClassColumns, Classifier, Detail, Names, linked_keys, pairing_key};
use std::collections::{BTreeMap, HashMap};

/// The memory of a span while it is read, and with its places in the sample's tables.
pub(super) const SPAN_BYTES: u64 = 3 * size_of::<SampledSpan>() as u64;

/// The attributes with the status of a response: those of HTTP, and last that of gRPC.
pub(crate) const STATUS_KEYS: [&str; 3] = [HTTP_STATUS[0], HTTP_STATUS[1], GRPC_STATUS[1]];
/// The codes of gRPC that blame the request.
const GRPC_CLIENT_ERRORS: [u16; 7] = [3, 5, 6, 7, 8, 9, 16];
/// An attribute that a consumer has when its message was delayed on purpose.
const SCHEDULED_KEYS: [&str; 1] = ["celery.eta"];
/// The memory of a cause in a reader and in the sample, with the longest name.
const CAUSE_BYTES: u64 = 1_024;

/// A process or a pod.
#[derive(Debug, Clone)]
pub(crate) struct Instance {
    /// The attribute that identifies it.
    pub(crate) field: &'static str,
    /// Its names, of which the first is the value of `field`. Metrics may use another.
    pub(crate) names: Vec<Box<str>>,
}

/// A span of the sample.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SampledSpan {
    pub(crate) trace_id: [u8; 16],
    pub(super) key: Option<u64>,
    pub(super) parent_key: Option<u64>,
    /// The span that a consumer links to.
    pub(super) link_key: Option<u64>,
    /// In nanoseconds, as its duration.
    pub(crate) start: i64,
    pub(crate) nanos: i64,
    pub(super) class: u32,
    pub(crate) status: Option<StatusCode>,
    /// For a failed span that says why, an index into the sample's causes.
    pub(super) cause: Option<u16>,
    /// A key of the sample's instances; 0 if its resource names none.
    pub(crate) instance: u64,
    /// Its message was delayed on purpose.
    pub(crate) is_scheduled: bool,
    /// It is a gateway's request, and has spent most of its time there.
    pub(crate) is_held_by_gateway: bool,
    pub(crate) is_in_slice: bool,
    /// Its descendants were read too.
    pub(crate) is_whole: bool,
}

/// The status of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StatusCode {
    key: u8,
    pub(crate) code: u16,
}

impl SampledSpan {
    pub(crate) fn end(&self) -> i64 {
        self.start.saturating_add(self.nanos)
    }

    /// Tells its trace from the others of the sample.
    pub(crate) fn trace(&self) -> u64 {
        insights::trace_key(&self.trace_id)
    }
}

impl StatusCode {
    /// The attribute that has it.
    pub(crate) fn field(self) -> &'static str {
        STATUS_KEYS[usize::from(self.key)]
    }

    /// Whether the callee found an error in the request, or would not serve its sender.
    pub(crate) fn is_client_error(self) -> bool {
        (400..500).contains(&self.code) || GRPC_CLIENT_ERRORS.contains(&self.code)
    }
}

/// Numbers the causes of failures.
#[derive(Debug, Default)]
pub(super) struct Causes {
    pub(super) list: Vec<Cause>,
    indexes: BTreeMap<Cause, u16>,
}

impl Causes {
    /// The index of a cause, which is added if it is new. `None` beyond 65,536 causes; such failures count as of unknown cause.
    pub(super) fn index(&mut self, cause: Cause) -> Option<u16> {
        if let Some(index) = self.indexes.get(&cause) {
            return Some(*index);
        }
        let index = u16::try_from(self.list.len()).ok()?;
        self.list.push(cause.clone());
        self.indexes.insert(cause, index);
        Some(index)
    }
}

/// Adds the instance of a stream to `all`, and returns its key.
fn instance_key(all: &mut HashMap<u64, Instance>, stream: &Stream) -> u64 {
    let named = INSTANCE.into_iter().filter_map(|field| Some((field, text_of(&stream.resource, field)?)));
    let Some((field, name)) = named.clone().next() else { return 0 };
    let key = shape_key(name);
    all.entry(key).or_insert_with(|| Instance { field, names: named.map(|(_, name)| name.into()).collect() });
    key
}

/// The columns of a batch that hold some attributes.
pub(super) struct Attributes<'a> {
    rest: RestColumn<'a>,
    keys: &'static [&'static str],
    columns: Vec<(usize, AttributeColumn<'a>)>,
}

impl<'a> Attributes<'a> {
    /// Reads the columns.
    pub(super) fn new(batch: &'a Batch, keys: &'static [&'static str]) -> Attributes<'a> {
        let mut columns = Vec::new();
        for (number, key) in keys.iter().enumerate() {
            columns.extend(batch.attribute_columns(key).map(|column| (number, column)));
        }
        Attributes { rest: batch.rest(), keys, columns }
    }

    /// The values of a record, each with the index of its key.
    pub(super) fn values(&self, row: usize) -> impl Iterator<Item = (usize, Value)> {
        let typed = self.columns.iter().filter(move |(_, column)| column.is_present(row));
        let rest = &self.rest;
        let in_rest = rest.entries(row).filter_map(move |entry| {
            Some((self.keys.iter().position(|key| *key == rest.key(entry))?, rest.value(entry)))
        });
        typed.map(move |(number, column)| (*number, column.value(row))).chain(in_rest)
    }
}

/// Reads the spans of a piece, and returns them with their bytes. `None` if they could not all be read.
pub(super) fn read(
    context: &mut FindingsContext<'_>,
    piece: &Piece,
    filter: &Filter,
) -> Result<Option<(Vec<Reader>, u64)>, QueryError> {
    let mut scan = scan_all(&piece.snapshot, filter, piece.range, context.guard, || Ok(Reader::new()))?;
    let mut bytes = 0;
    for reader in &mut scan.outputs {
        reader.spans.shrink_to_fit();
        bytes += reader.held - reader.spans.len() as u64 * (SPAN_BYTES - size_of::<SampledSpan>() as u64)
            + size_of::<Reader>() as u64;
    }
    Ok(context.count(0, scan.cut_short, scan.work).then_some((scan.outputs, bytes)))
}

/// Keeps the spans that one worker reads.
pub(super) struct Reader {
    pub(super) classifier: Classifier,
    pub(super) spans: Vec<SampledSpan>,
    pub(super) causes: Causes,
    pub(super) instances: HashMap<u64, Instance>,
    /// The memory of its spans in a sample.
    pub(super) held: u64,
}

impl Reader {
    pub(super) fn new() -> Reader {
        let classifier = Classifier::new(Detail { names: Names::Frequent, has_attributes: true });
        Reader { classifier, spans: Vec::new(), causes: Causes::default(), instances: HashMap::new(), held: 0 }
    }
}

impl ParallelAccumulator for Reader {
    type Output = Reader;

    fn finish(self) -> Reader {
        self
    }
}

impl Accumulator for Reader {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count() * 128)?;
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let Some(class_columns) = columns.read(|columns| self.classifier.read_columns(columns))? else { return Ok(()) };
        let ClassColumns { times, durations, parent_ids, .. } = class_columns;
        let trace_ids = columns.trace_ids()?;
        let span_ids = columns.span_ids()?;
        let statuses = columns.read(|columns| Attributes::new(columns.batch(), &STATUS_KEYS))?;
        let scheduled = columns.read(|columns| Attributes::new(columns.batch(), &SCHEDULED_KEYS))?;
        let error_types = columns.read(|columns| Attributes::new(columns.batch(), &[ERROR_TYPE_KEY]))?;
        let rows = self.classifier.classify(&class_columns, matches.rows());
        let classes = &self.classifier.classes;
        // Events and links are long, and few spans need them.
        let has_errors = rows.iter().any(|(_, class)| classes[*class].is_error);
        let events = if has_errors { Some(spans.added(AddedAttribute::Events)?) } else { None };
        let has_consumers = rows.iter().any(|(_, class)| classes[*class].kind == SpanKind::Consumer);
        let links = if has_consumers { Some(spans.added(AddedAttribute::Links)?) } else { None };
        let messages =
            if has_errors && has_consumers { Some(spans.added(AddedAttribute::StatusMessage)?) } else { None };
        let has_gateway = rows.iter().any(|(_, class)| classes[*class].outcome.is_some());
        let gateway_times = if has_gateway {
            Some(columns.read(|columns| Attributes::new(columns.batch(), &[GATEWAY_TIME_KEY]))?)
        } else {
            None
        };
        let streams = columns.streams();
        let stream_indexes = columns.stream_indexes()?;
        let mut instances: Vec<Option<u64>> = vec![None; streams.len()];
        for (row, class) in rows {
            let span_class = &classes[class];
            let trace_id = &trace_ids[row];
            let is_consumer = span_class.kind == SpanKind::Consumer;
            let links = if is_consumer { links.as_ref().and_then(|links| links.text(row)) } else { None };
            // Only the status of a request or of a failed call is looked at.
            let has_status = span_class.kind == SpanKind::Server || span_class.is_error;
            let status = if has_status {
                statuses
                    .values(row)
                    .filter_map(|(key, value)| status_from_attribute(key, value))
                    .max_by_key(|status| status.is_client_error())
            } else {
                None
            };
            let cause = if !span_class.is_error {
                None
            } else if messages.as_ref().and_then(|messages| messages.text(row)) == Some(LEASE_EXPIRED) {
                Some(Cause::LeaseExpired)
            } else {
                // The status of a call tells a callee that fails from one that does not answer. A proxy says that itself.
                let response = if span_class.kind.is_call() && span_class.proxy.is_none() { status } else { None };
                let thrown = events.as_ref().and_then(|events| events.text(row)).and_then(Cause::from_events);
                thrown
                    .or_else(|| error_types.values(row).find_map(|(_, value)| Cause::from_error_type(value)))
                    .or(response.map(|status| Cause::Status { field: status.field(), code: status.code }))
            };
            let stream = stream_indexes[row] as usize;
            let instance =
                *instances[stream].get_or_insert_with(|| instance_key(&mut self.instances, &streams[stream]));
            let gateway_time = gateway_times.as_ref().and_then(|times| times.values(row).next());
            self.spans.push(SampledSpan {
                trace_id: *trace_id,
                key: pairing_key(trace_id, &span_ids[row]),
                parent_key: pairing_key(trace_id, &parent_ids[row]),
                link_key: links.and_then(|links| linked_keys(links).pop()),
                start: times[row],
                nanos: durations[row].max(0),
                class,
                status,
                cause: cause.and_then(|cause| self.causes.index(cause)),
                instance,
                is_scheduled: is_consumer && scheduled.values(row).next().is_some(),
                is_held_by_gateway: matches!(gateway_time, Some((_, Value::Int(nanos))) if nanos > durations[row] / 2),
                is_in_slice: false,
                is_whole: false,
            });
        }
        let table_bytes = 2 * self.classifier.memory_bytes() + 4 * ENTRY_BYTES * self.instances.len() as u64;
        let cause_bytes = self.causes.list.len() as u64 * CAUSE_BYTES;
        let more = (self.spans.len() as u64 * SPAN_BYTES + table_bytes + cause_bytes).saturating_sub(self.held);
        self.held += more;
        held.take(more)
    }
}

fn status_from_attribute(key: usize, value: Value) -> Option<StatusCode> {
    let code = match value {
        Value::Int(code) => u16::try_from(code).ok()?,
        Value::Str(text) => text.parse().ok()?,
        _ => return None,
    };
    Some(StatusCode { key: u8::try_from(key).ok()?, code })
}
