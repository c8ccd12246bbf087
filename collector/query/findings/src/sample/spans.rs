//! Reads the columns of the spans of a sample.

use engine::{AttributeColumn, Batch, RestColumn};
use executor::QueryGuard;
use executor::scanning::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Stop};
use model::{AddedAttribute, SpanKind, Value};
use record_store::traffic::{ClassColumns, Classifier, Detail, Names, linked_keys, pairing_key};

/// The memory of a span while it is read, and with its places in the sample's tables.
pub(super) const SPAN_BYTES: u64 = 3 * size_of::<SampledSpan>() as u64;

/// The attributes with the status of a response: those of HTTP, and last that of gRPC.
const STATUS_KEYS: [&str; 3] = ["http.response.status_code", "http.status_code", "rpc.grpc.status_code"];
/// The codes of gRPC that blame the request.
const GRPC_CLIENT_ERRORS: [u16; 7] = [3, 5, 6, 7, 8, 9, 16];
/// An attribute that a consumer has when its message was delayed on purpose.
const SCHEDULED_KEYS: [&str; 1] = ["celery.eta"];
const ERROR_TYPE_KEYS: [&str; 1] = ["error.type"];
/// The field for the type of an exception event.
const EVENT_TYPE_FIELD: &str = "events.attributes.exception.type";
/// Most types of exceptions that are told apart, and the longest.
const EXCEPTIONS_MAX: usize = 256;
const EXCEPTION_BYTES_MAX: usize = 200;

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
    /// For a failed span, an index into the sample's exceptions.
    pub(crate) exception: Option<u16>,
    /// Its message was delayed on purpose.
    pub(crate) is_scheduled: bool,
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

/// The index of an exception in a list, to which it is added if there is room. Further ones are taken for the last.
pub(super) fn exception_index(all: &mut Vec<(&'static str, Box<str>)>, exception: (&'static str, Box<str>)) -> u16 {
    let known = all.iter().position(|other| *other == exception);
    if known.is_none() && all.len() < EXCEPTIONS_MAX {
        all.push(exception);
    }
    u16::try_from(known.unwrap_or(all.len() - 1)).expect("exceptions are limited")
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

/// Keeps the spans that one worker reads.
pub(super) struct Reader {
    pub(super) classifier: Classifier,
    pub(super) spans: Vec<SampledSpan>,
    pub(super) exceptions: Vec<(&'static str, Box<str>)>,
    held: u64,
}

impl Reader {
    pub(super) fn new() -> Reader {
        let classifier = Classifier::new(Detail { names: Names::Frequent, has_attributes: true });
        Reader { classifier, spans: Vec::new(), exceptions: Vec::new(), held: 0 }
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
        let error_types = columns.read(|columns| Attributes::new(columns.batch(), &ERROR_TYPE_KEYS))?;
        let rows = self.classifier.classify(&class_columns, matches.rows());
        let classes = &self.classifier.classes;
        // Events and links are long, and few spans need them.
        let has_errors = rows.iter().any(|(_, class)| classes[*class].is_error);
        let events = if has_errors { Some(spans.added(AddedAttribute::Events)?) } else { None };
        let has_consumers = rows.iter().any(|(_, class)| classes[*class].kind == SpanKind::Consumer);
        let links = if has_consumers { Some(spans.added(AddedAttribute::Links)?) } else { None };
        for (row, class) in rows {
            let span_class = &classes[class];
            let trace_id = &trace_ids[row];
            let is_consumer = span_class.kind == SpanKind::Consumer;
            let exception = if span_class.is_error
                && let Some(events) = &events
            {
                events
                    .text(row)
                    .and_then(exception_in)
                    .or_else(|| error_types.values(row).find_map(|(_, value)| error_type(value)))
            } else {
                None
            };
            let links = if is_consumer { links.as_ref().and_then(|links| links.text(row)) } else { None };
            // Only the status of a request or of a failed call is looked at.
            let has_status = span_class.kind == SpanKind::Server || span_class.is_error;
            self.spans.push(SampledSpan {
                trace_id: *trace_id,
                key: pairing_key(trace_id, &span_ids[row]),
                parent_key: pairing_key(trace_id, &parent_ids[row]),
                link_key: links.and_then(|links| linked_keys(links).pop()),
                start: times[row],
                nanos: durations[row].max(0),
                class,
                status: if has_status {
                    statuses
                        .values(row)
                        .filter_map(|(key, value)| status_from_attribute(key, value))
                        .max_by_key(|status| status.is_client_error())
                } else {
                    None
                },
                exception: exception.map(|exception| exception_index(&mut self.exceptions, exception)),
                is_scheduled: is_consumer && scheduled.values(row).next().is_some(),
                is_in_slice: false,
                is_whole: false,
            });
        }
        let more =
            (self.spans.len() as u64 * SPAN_BYTES + 2 * self.classifier.memory_bytes()).saturating_sub(self.held);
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

/// The type of the last exception in the text form of a list of events.
fn exception_in(events: &str) -> Option<(&'static str, Box<str>)> {
    let (_, rest) = events.rsplit_once(r#""exception.type":""#)?;
    let name = rest.split('"').next().filter(|name| (1..=EXCEPTION_BYTES_MAX).contains(&name.len()))?;
    // PHP's namespaces are the only escapes in real names.
    Some((EVENT_TYPE_FIELD, name.replace(r"\\", r"\").into()))
}

/// A number there only repeats the status code.
fn error_type(value: Value) -> Option<(&'static str, Box<str>)> {
    let Value::Str(name) = value else { return None };
    (name.len() <= EXCEPTION_BYTES_MAX && name.contains(char::is_alphabetic)).then_some((ERROR_TYPE_KEYS[0], name))
}
