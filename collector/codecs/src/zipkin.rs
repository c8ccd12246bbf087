//! Zipkin's spans of version 2, in JSON or protobuf, translated into OTLP.
//!
//! A field of the wrong type is left out. What is no span at all is passed on for validation to reject and count.
//! A server span keeps the id that it shares with its client; readers of traces separate the two.
//!
//! Source: `zipkin2-api.yaml` and `zipkin.proto` of openzipkin/zipkin-api.

mod json;
mod protobuf;

pub use json::from_json;
pub use protobuf::from_protobuf;

use crate::CodecError;
use crate::limits::RECORD_BYTES_MAX;
use crate::otlp::schema::{span, span_event, span_status};
use crate::protobuf::{MessageWriter, text};
use crate::translation::{Attributes, COPIES_OF_LINE, COPIES_OF_RESOURCE, RequestBuilder, SERVICE_NAME};
use model::SpanKind;
use model::conventions::{GRPC_STATUS, HTTP_STATUS};
use std::borrow::Cow;

const STATUS_OK: u64 = 1;
const STATUS_ERROR: u64 = 2;

/// Zipkin has no resource, so senders put what describes their service into tags.
const RESOURCE_TAGS: [&str; 5] = [
    "service.version",
    "service.namespace",
    "service.instance.id",
    "deployment.environment",
    "deployment.environment.name",
];
/// Tags that are numbers in OpenTelemetry.
const NUMBER_TAGS: [&[u8]; 3] = [HTTP_STATUS[0].as_bytes(), HTTP_STATUS[1].as_bytes(), GRPC_STATUS[1].as_bytes()];

/// The memory of a tag or an annotation in a list that doubles.
const PART_BYTES: usize = 3 * size_of::<(Text<'_>, Text<'_>)>();
/// The longest text of an IPv6 address with a zone. A longer one is left out.
const ADDRESS_BYTES_MAX: usize = 64;

type Text<'a> = Cow<'a, [u8]>;

/// A span as it was sent. Times are in microseconds, and 0 if unknown.
#[derive(Debug, Default)]
struct Span<'a> {
    trace_id: Text<'a>,
    id: Text<'a>,
    parent_id: Text<'a>,
    kind: Option<SpanKind>,
    name: Text<'a>,
    timestamp: u64,
    duration: u64,
    local: Endpoint<'a>,
    remote: Endpoint<'a>,
    annotations: Vec<(u64, Text<'a>)>,
    tags: Vec<(Text<'a>, Text<'a>)>,
    /// The memory of these two lists.
    part_bytes: usize,
}

#[derive(Debug, Default)]
struct Endpoint<'a> {
    service: Text<'a>,
    address: String,
    port: u16,
}

impl<'a> Span<'a> {
    /// True when it has so many parts that it is truncated, whatever else it has.
    fn is_oversized(&self) -> bool {
        (self.annotations.len() + self.tags.len()) as u64 * 8 > RECORD_BYTES_MAX
    }

    fn add_tag(&mut self, key: Text<'a>, value: Text<'a>, out: &mut RequestBuilder) -> Result<(), CodecError> {
        if !self.is_oversized() {
            self.part_bytes += PART_BYTES + spare_bytes(&key) + spare_bytes(&value);
            out.reserve_scratch(self.part_bytes)?;
            self.tags.push((key, value));
        }
        Ok(())
    }

    fn add_annotation(&mut self, time: u64, value: Text<'a>, out: &mut RequestBuilder) -> Result<(), CodecError> {
        if !self.is_oversized() {
            self.part_bytes += PART_BYTES + spare_bytes(&value);
            out.reserve_scratch(self.part_bytes)?;
            self.annotations.push((time, value));
        }
        Ok(())
    }

    fn write(&self, out: &mut RequestBuilder) -> Result<(), CodecError> {
        let resource_tags = RESOURCE_TAGS.map(|key| (key, self.tag(key).unwrap_or_default()));
        let tag_bytes: usize = resource_tags.iter().map(|(_, value)| value.len()).sum();
        let service_bytes = self.local.service.len() + self.remote.service.len() + tag_bytes;
        let annotation_bytes = self.annotations.iter().map(|(_, value)| value.len()).max().unwrap_or(0);
        out.reserve_scratch(self.part_bytes + COPIES_OF_RESOURCE * service_bytes + COPIES_OF_LINE * annotation_bytes)?;
        out.resource(|resource| {
            resource.text(SERVICE_NAME, &text::escaped(&self.local.service));
            for (key, value) in resource_tags {
                resource.text(key, &text::escaped(value));
            }
        });
        // Annotations that are reported after a span has ended come without its time.
        let first_annotation = self.annotations.iter().map(|(time, _)| *time).min().unwrap_or(0);
        let start = if self.timestamp == 0 { first_annotation } else { self.timestamp };
        out.span(256, |out| {
            out.bytes(span::TRACE_ID, &padded(&self.trace_id, 16));
            out.bytes(span::SPAN_ID, &padded(&self.id, 8));
            if self.parent_id.iter().any(|byte| *byte != 0) {
                out.bytes(span::PARENT_SPAN_ID, &padded(&self.parent_id, 8));
            }
            out.bytes(span::NAME, &self.name);
            out.varint(span::KIND, self.kind.unwrap_or(SpanKind::Internal) as u64);
            out.fixed64(span::START_TIME_UNIX_NANO, start.saturating_mul(1_000));
            out.fixed64(span::END_TIME_UNIX_NANO, start.saturating_add(self.duration).saturating_mul(1_000));
            let mut attributes = Attributes::new(out, span::ATTRIBUTES);
            self.write_attributes(&mut attributes);
            let attribute_count = attributes.count();
            let events_start = out.len();
            for (time, name) in &self.annotations {
                // The span is truncated before the events that follow.
                if out.is_full() || (out.len() - events_start) as u64 > RECORD_BYTES_MAX {
                    break;
                }
                let event = out.begin_about(span::EVENTS, name.len() + 11);
                out.fixed64(span_event::TIME_UNIX_NANO, time.saturating_mul(1_000));
                write_annotation(name, out);
                out.end_short(event);
            }
            self.write_status(out);
            attribute_count
        });
        out.check_size()
    }

    fn write_attributes(&self, out: &mut Attributes<'_, '_>) {
        for (key, value) in &self.tags {
            if !value.is_empty() && RESOURCE_TAGS.iter().any(|known| known.as_bytes() == &**key) {
                continue;
            }
            let digits = if NUMBER_TAGS.contains(&&**key) { text::checked(value) } else { None };
            match digits.and_then(|digits| digits.parse().ok()) {
                Some(number) => out.int(&text::escaped(key), number),
                None => out.bytes(key, value),
            }
        }
        if self.tag("peer.service").is_none() {
            out.text("peer.service", &text::escaped(&self.remote.service));
        }
        let ends = [
            (&self.local, "network.local.address", "network.local.port"),
            (&self.remote, "network.peer.address", "network.peer.port"),
        ];
        for (endpoint, address, port) in ends {
            out.text(address, &endpoint.address);
            if endpoint.port != 0 {
                out.int(port, i64::from(endpoint.port));
            }
        }
    }

    /// The tag `error` marks a failure, and its value is the message. OpenTelemetry's exporters add a tag of their own.
    fn write_status(&self, out: &mut MessageWriter<'_>) {
        let (code, message): (u64, &[u8]) = match (self.tag("error"), self.tag("otel.status_code")) {
            (Some(b"true"), _) | (None, Some(b"ERROR")) => {
                (STATUS_ERROR, self.tag("otel.status_description").unwrap_or(b""))
            }
            (Some(b"false") | None, Some(b"OK")) => (STATUS_OK, b""),
            (Some(b"false") | None, _) => return,
            (Some(message), _) => (STATUS_ERROR, message),
        };
        let status = out.begin_about(span::STATUS, message.len() + 4);
        out.bytes(span_status::MESSAGE, message);
        out.varint(span_status::CODE, code);
        out.end_short(status);
    }

    fn tag(&self, wanted: &str) -> Option<&[u8]> {
        self.tags.iter().find(|(key, _)| **key == *wanted.as_bytes()).map(|(_, value)| &**value)
    }
}

/// What the copy of a string takes beyond its length.
fn spare_bytes(text: &Text<'_>) -> usize {
    match text {
        Cow::Borrowed(_) => 0,
        Cow::Owned(copy) => copy.capacity() - copy.len(),
    }
}

/// An id with leading zeros. Trace ids may have 64 bits.
fn padded(id: &[u8], bytes: usize) -> Text<'_> {
    if id.is_empty() || id.len() >= bytes {
        return Cow::Borrowed(id);
    }
    std::iter::repeat_n(0, bytes - id.len()).chain(id.iter().copied()).collect()
}

/// OpenTelemetry's exporters write an event with attributes as `{"exception": {…}}`, or the same without the outer braces.
fn write_annotation(value: &[u8], out: &mut MessageWriter<'_>) {
    let event = text::checked(value).and_then(|text| {
        let inner = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')).unwrap_or(text);
        let (name, object) = inner.strip_prefix('"')?.split_once("\":")?;
        model::json::members(object.trim(), &mut |_, _| ()).map(|_| (name, object.trim()))
    });
    let Some((name, object)) = event else { return out.bytes(span_event::NAME, value) };
    out.bytes(span_event::NAME, model::json::unescaped(name).as_bytes());
    let mut attributes = Attributes::new(out, span_event::ATTRIBUTES);
    model::json::members(object, &mut |key, value| attributes.json(&model::json::unescaped(key), value));
}

#[cfg(test)]
mod tests;
