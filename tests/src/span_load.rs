//! Makes traces for a collector to keep, as OTLP's JSON.
//!
//! A request is a trace: the service `shop` is called, calls `stock`, which calls `shop` again, and so on, a client's and a
//! server's span in turn. Like a log record of [`testkit::log_load`], each span carries its identity in `load.id`, and in
//! `load.check` a hash by which an oracle sees that its name is the one sent.
//!
//! Start at [`SpanLoad::request`].

use basics::Timestamp;
use serde_json::{Value, json};
use testkit::log_load::{IngestRequest, check_block};

/// Who takes part, in turn.
const SERVICES: [&str; 2] = ["shop", "stock"];
/// A server's span, in OTLP's numbers.
const SERVER: u64 = 2;
/// A client's.
const CLIENT: u64 = 3;
/// Nanoseconds from the beginning of a span to that of its child, and from the child's end to its own.
const STEP: i64 = 1_000_000;

/// A numbered source of traces.
#[derive(Debug, Clone)]
pub struct SpanLoad {
    source: String,
    next_span: u64,
    time: Timestamp,
}

impl SpanLoad {
    /// Makes a source. Its spans are called `<source>-<number>`.
    pub fn new(source: &str, start: Timestamp) -> SpanLoad {
        SpanLoad { source: source.to_owned(), next_span: 0, time: start }
    }

    /// Name of the source.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Makes the next trace, of `record_count` spans.
    pub fn request(&mut self, record_count: u64) -> IngestRequest {
        let first_record = self.next_span;
        self.next_span += record_count;
        self.time = Timestamp(self.time.0.saturating_add(STEP));
        let spans: Vec<Value> = (0..record_count).map(|index| self.span(first_record, index, record_count)).collect();
        let resources = SERVICES.iter().enumerate().map(|(number, service)| {
            let share = spans.iter().enumerate().filter(|(index, _)| index / 2 % SERVICES.len() == number);
            json!({
                "resource": { "attributes": [text("service.name", service)] },
                "scopeSpans": [{ "spans": share.map(|(_, span)| span).collect::<Vec<_>>() }],
            })
        });
        let body = json!({ "resourceSpans": resources.collect::<Vec<Value>>() }).to_string().into_bytes();
        IngestRequest { body, first_record, record_count }
    }

    /// The id of the trace whose first span has this number.
    pub fn trace_id(&self, first_span: u64) -> String {
        let id = format!("{}-{first_span}", self.source);
        format!("{}{}", check_block(&id, "trace"), check_block(&id, "id"))
    }

    /// The span at `index` of a trace of `count`: each is within the one before it.
    fn span(&self, first: u64, index: u64, count: u64) -> Value {
        let name_of = |index: u64| format!("{}-{}", self.source, first + index);
        let span_id = |index: u64| check_block(&name_of(index), "span");
        let id = name_of(index);
        let name = format!("step {index} of {count}");
        let time = |steps: u64| self.time.0.saturating_add(STEP * i64::try_from(steps).unwrap_or(0)).to_string();
        json!({
            "traceId": self.trace_id(first),
            "spanId": span_id(index),
            "parentSpanId": index.checked_sub(1).map(span_id).unwrap_or_default(),
            "name": name,
            "kind": if index.is_multiple_of(2) { SERVER } else { CLIENT },
            "startTimeUnixNano": time(index),
            "endTimeUnixNano": time(2 * count - index),
            "attributes": [text("load.id", &id), text("load.check", &check_block(&id, &name))],
        })
    }
}

fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}
