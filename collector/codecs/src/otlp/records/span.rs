//! The fields of a span.
//!
//! What most spans lack (status message, trace state, events, links) becomes attributes after those that were sent,
//! which [`AddedAttribute`] lists.

use super::decode::Decoder;
use super::validate::{RecordFindings, Validator};
use crate::otlp::schema::{span, span_event, span_link, span_status};
use crate::otlp::value::{Weight, read_key_value};
use crate::protobuf::{Fields, Malformation, text};
use basics::Timestamp;
use model::{AddedAttribute, AddedAttributes, SpanId, TraceId, Value};

/// The depth of the value of an event's attribute: in a map of attributes, in a map, in the list of events.
const NESTED_DEPTH: u32 = 4;
/// What an event or a link takes as text besides its name, its trace state and its attributes.
const NESTED_FRAME_BYTES: u64 = 224;

impl<'a> Validator<'a> {
    pub(super) fn read_span(&mut self, message: &'a [u8], findings: &mut RecordFindings) -> Result<(), Malformation> {
        let mut added = AddedAttributes::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            let weight = &mut findings.weight;
            match field.number {
                span::TRACE_ID => findings.trace_id_bytes = field.bytes()?.len(),
                span::SPAN_ID => findings.span_id_bytes = field.bytes()?.len(),
                span::PARENT_SPAN_ID => findings.parent_span_id_bytes = field.bytes()?.len(),
                span::NAME => weight.add_text(field.bytes()?),
                span::START_TIME_UNIX_NANO => findings.time_unix_nano = field.fixed64()?,
                span::END_TIME_UNIX_NANO => findings.other_time_unix_nano = field.fixed64()?,
                span::ATTRIBUTES => self.read_attribute(field.bytes()?, findings)?,
                span::KIND | span::DROPPED_ATTRIBUTES_COUNT => {
                    field.varint()?;
                }
                span::FLAGS => {
                    field.fixed32()?;
                }
                span::TRACE_STATE => {
                    weight.add_text(field.bytes()?);
                    added = added.with(AddedAttribute::TraceState);
                }
                span::STATUS => {
                    weight.add_text(Status::read(field.bytes()?)?.message);
                    added = added.with(AddedAttribute::StatusMessage);
                }
                span::EVENTS => {
                    weigh_event(weight, field.bytes()?, self.limits.depth_max)?;
                    added = added.with(AddedAttribute::Events);
                }
                span::LINKS => {
                    weigh_link(weight, field.bytes()?, self.limits.depth_max)?;
                    added = added.with(AddedAttribute::Links);
                }
                span::DROPPED_EVENTS_COUNT => {
                    field.varint()?;
                    added = added.with(AddedAttribute::DroppedEvents);
                }
                span::DROPPED_LINKS_COUNT => {
                    field.varint()?;
                    added = added.with(AddedAttribute::DroppedLinks);
                }
                _ => {}
            }
        }
        // The marks of `span_marks` are short, so the charge of one attribute covers both.
        findings.added_attributes += u32::from(findings.attributes > 0 || added.has(AddedAttribute::Events));
        for attribute in added.iter() {
            findings.added_attributes += 1;
            findings.new_key_bytes += self.remember_key(attribute.key().as_bytes(), &mut findings.weight);
        }
        Ok(())
    }
}

/// Weighs the text form of an event.
fn weigh_event(weight: &mut Weight, message: &[u8], depth_max: u32) -> Result<(), Malformation> {
    weight.text_bytes = weight.text_bytes.saturating_add(NESTED_FRAME_BYTES);
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            span_event::TIME_UNIX_NANO => {
                field.fixed64()?;
            }
            span_event::NAME => weight.add_quoted(field.bytes()?),
            span_event::ATTRIBUTES => weight.add_entry(field.bytes()?, NESTED_DEPTH, depth_max)?,
            span_event::DROPPED_ATTRIBUTES_COUNT => {
                field.varint()?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Weighs the text form of a link.
fn weigh_link(weight: &mut Weight, message: &[u8], depth_max: u32) -> Result<(), Malformation> {
    weight.text_bytes = weight.text_bytes.saturating_add(NESTED_FRAME_BYTES);
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            span_link::TRACE_ID | span_link::SPAN_ID => {
                field.bytes()?;
            }
            span_link::TRACE_STATE => weight.add_quoted(field.bytes()?),
            span_link::ATTRIBUTES => weight.add_entry(field.bytes()?, NESTED_DEPTH, depth_max)?,
            span_link::DROPPED_ATTRIBUTES_COUNT => {
                field.varint()?;
            }
            span_link::FLAGS => {
                field.fixed32()?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// The fields that occur once in a span. Attributes go to their columns while the span is walked.
#[derive(Default)]
struct SpanFields<'a> {
    trace_id: &'a [u8],
    span_id: &'a [u8],
    trace_state: &'a [u8],
    parent_span_id: &'a [u8],
    name: &'a [u8],
    kind: u32,
    start_time_unix_nano: u64,
    end_time_unix_nano: u64,
    dropped_attributes: u32,
    events: Vec<Value>,
    dropped_events: u32,
    links: Vec<Value>,
    dropped_links: u32,
    status: Status<'a>,
    flags: u32,
}

impl<'a> Decoder<'a> {
    pub(super) fn span(&mut self, message: &'a [u8]) -> Result<(), Malformation> {
        let mut span = self.span_fields(message)?;
        let added = self.add_attributes(&mut span);
        let start = span.start_time_unix_nano;
        let end = span.end_time_unix_nano;
        let batch = &mut self.batch;
        batch.time_unix_nano.push(if start == 0 { end } else { start });
        batch.body.push(&text::escaped(span.name));
        // An id of another length is dropped, as validation has told the sender.
        batch.trace_id.push(span.trace_id.try_into().unwrap_or_default());
        batch.span_id.push(span.span_id.try_into().unwrap_or_default());
        batch.flags.push(span.flags);
        batch.dropped_attributes.push(span.dropped_attributes);
        let spans = &mut batch.spans;
        // Validation has checked that both fit 63 bits.
        spans.duration.push(if start == 0 || end == 0 {
            0
        } else {
            end.cast_signed().saturating_sub(start.cast_signed())
        });
        spans.parent_span_id.push(span.parent_span_id.try_into().unwrap_or_default());
        spans.kind.push(model::SpanKind::from_number(span.kind).number());
        spans.status.push(model::SpanStatus::from_number(span.status.code).number());
        spans.added.push(added.0);
        Ok(())
    }

    fn span_fields(&mut self, message: &'a [u8]) -> Result<SpanFields<'a>, Malformation> {
        let mut found = SpanFields::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                span::TRACE_ID => found.trace_id = field.bytes()?,
                span::SPAN_ID => found.span_id = field.bytes()?,
                span::TRACE_STATE => found.trace_state = field.bytes()?,
                span::PARENT_SPAN_ID => found.parent_span_id = field.bytes()?,
                span::NAME => found.name = field.bytes()?,
                span::KIND => found.kind = field.varint_u32()?,
                span::START_TIME_UNIX_NANO => found.start_time_unix_nano = field.fixed64()?,
                span::END_TIME_UNIX_NANO => found.end_time_unix_nano = field.fixed64()?,
                span::ATTRIBUTES => self.attributes.read(field.bytes()?)?,
                span::DROPPED_ATTRIBUTES_COUNT => found.dropped_attributes = field.varint_u32()?,
                span::EVENTS => found.events.push(event(field.bytes()?)?),
                span::DROPPED_EVENTS_COUNT => found.dropped_events = field.varint_u32()?,
                span::LINKS => found.links.push(link(field.bytes()?)?),
                span::DROPPED_LINKS_COUNT => found.dropped_links = field.varint_u32()?,
                span::STATUS => found.status.merge(Status::read(field.bytes()?)?),
                span::FLAGS => found.flags = field.fixed32()?,
                _ => {}
            }
        }
        Ok(found)
    }

    /// Pushes what becomes attributes of the span, in the order of [`AddedAttribute::ALL`].
    fn add_attributes(&mut self, span: &mut SpanFields<'_>) -> AddedAttributes {
        let mut added = AddedAttributes::default();
        for attribute in AddedAttribute::ALL {
            let value = match attribute {
                AddedAttribute::StatusMessage => sent_text(span.status.message),
                AddedAttribute::TraceState => sent_text(span.trace_state),
                AddedAttribute::Events => sent_list(&mut span.events),
                AddedAttribute::Links => sent_list(&mut span.links),
                AddedAttribute::DroppedEvents => sent_count(span.dropped_events),
                AddedAttribute::DroppedLinks => sent_count(span.dropped_links),
                // `span_marks` adds these when all spans are decoded.
                AddedAttribute::Failure | AddedAttribute::Uncounted => None,
            };
            if let Some(value) = value {
                self.attributes.push_value(attribute.key().as_bytes(), &value);
                added = added.with(attribute);
            }
        }
        added
    }
}

fn sent_text(bytes: &[u8]) -> Option<Value> {
    (!bytes.is_empty()).then(|| Value::Str(text::owned(bytes)))
}

fn sent_list(values: &mut Vec<Value>) -> Option<Value> {
    (!values.is_empty()).then(|| Value::Array(std::mem::take(values)))
}

fn sent_count(count: u32) -> Option<Value> {
    (count > 0).then(|| Value::Int(i64::from(count)))
}

#[derive(Default)]
struct Status<'a> {
    message: &'a [u8],
    code: u32,
}

impl<'a> Status<'a> {
    fn read(message: &'a [u8]) -> Result<Status<'a>, Malformation> {
        let mut status = Status::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                span_status::MESSAGE => status.message = field.bytes()?,
                span_status::CODE => status.code = field.varint_u32()?,
                _ => {}
            }
        }
        Ok(status)
    }

    fn merge(&mut self, later: Status<'a>) {
        if !later.message.is_empty() {
            self.message = later.message;
        }
        if later.code != 0 {
            self.code = later.code;
        }
    }
}

/// An event as a value.
fn event(message: &[u8]) -> Result<Value, Malformation> {
    let mut time: u64 = 0;
    let mut name: &[u8] = &[];
    let mut dropped: u32 = 0;
    let mut attributes: Vec<_> = Vec::new();
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            span_event::TIME_UNIX_NANO => time = field.fixed64()?,
            span_event::NAME => name = field.bytes()?,
            span_event::ATTRIBUTES => {
                attributes.push(read_key_value(field.bytes()?, NESTED_DEPTH)?);
            }
            span_event::DROPPED_ATTRIBUTES_COUNT => dropped = field.varint_u32()?,
            _ => {}
        }
    }
    let time = (time != 0).then(|| {
        let shown = Timestamp::from_unsigned_nanos(time).map_or_else(|| time.to_string(), |time| time.to_string());
        Value::Str(shown.into())
    });
    Ok(map([
        ("time", time),
        ("name", sent_text(name)),
        ("attributes", (!attributes.is_empty()).then_some(Value::Map(attributes))),
        ("dropped_attributes_count", sent_count(dropped)),
    ]))
}

/// A link as a value.
fn link(message: &[u8]) -> Result<Value, Malformation> {
    let mut trace_id: &[u8] = &[];
    let mut span_id: &[u8] = &[];
    let mut trace_state: &[u8] = &[];
    let mut attributes = Vec::new();
    let mut dropped = 0;
    let mut flags = 0;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            span_link::TRACE_ID => trace_id = field.bytes()?,
            span_link::SPAN_ID => span_id = field.bytes()?,
            span_link::TRACE_STATE => trace_state = field.bytes()?,
            span_link::ATTRIBUTES => {
                attributes.push(read_key_value(field.bytes()?, NESTED_DEPTH)?);
            }
            span_link::DROPPED_ATTRIBUTES_COUNT => dropped = field.varint_u32()?,
            span_link::FLAGS => flags = field.fixed32()?,
            _ => {}
        }
    }
    let trace_id = trace_id.try_into().ok().and_then(TraceId::new).map(|id| Value::Str(id.to_string().into()));
    let span_id = span_id.try_into().ok().and_then(SpanId::new).map(|id| Value::Str(id.to_string().into()));
    Ok(map([
        ("trace_id", trace_id),
        ("span_id", span_id),
        ("trace_state", sent_text(trace_state)),
        ("attributes", (!attributes.is_empty()).then_some(Value::Map(attributes))),
        ("dropped_attributes_count", sent_count(dropped)),
        ("flags", sent_count(flags)),
    ]))
}

fn map<const COUNT: usize>(entries: [(&str, Option<Value>); COUNT]) -> Value {
    Value::Map(entries.into_iter().filter_map(|(key, value)| Some((key.into(), value?))).collect())
}
