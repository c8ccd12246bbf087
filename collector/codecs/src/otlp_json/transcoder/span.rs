//! The fields of a span.

use super::{Outcome, Transcoder};
use crate::otlp::schema::{span, span_event, span_link, span_status};
use model::{SpanKind, SpanStatus};

/// The depth of the value of an event's attribute, once the events are a list of maps.
const NESTED_DEPTH: u32 = 4;

impl Transcoder<'_, '_> {
    pub(super) fn span(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"traceId" => this.trace_id(span::TRACE_ID),
            b"spanId" => this.span_id(span::SPAN_ID),
            b"traceState" => this.text(span::TRACE_STATE),
            b"parentSpanId" => this.span_id(span::PARENT_SPAN_ID),
            b"name" => this.text(span::NAME),
            b"kind" => this.enum_number(span::KIND, kind_from_name, "expected a numeric span kind"),
            b"startTimeUnixNano" => this.time(span::START_TIME_UNIX_NANO),
            b"endTimeUnixNano" => this.time(span::END_TIME_UNIX_NANO),
            b"attributes" => this.list(span::ATTRIBUTES, |this| this.key_value(1)),
            b"droppedAttributesCount" => this.count(span::DROPPED_ATTRIBUTES_COUNT),
            b"events" => this.list(span::EVENTS, Self::span_event),
            b"droppedEventsCount" => this.count(span::DROPPED_EVENTS_COUNT),
            b"links" => this.list(span::LINKS, Self::span_link),
            b"droppedLinksCount" => this.count(span::DROPPED_LINKS_COUNT),
            b"status" => this.message(span::STATUS, Self::span_status),
            b"flags" => this.flags(span::FLAGS),
            _ => this.pass_over(key),
        })
    }

    fn span_event(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"timeUnixNano" => this.time(span_event::TIME_UNIX_NANO),
            b"name" => this.text(span_event::NAME),
            b"attributes" => this.list(span_event::ATTRIBUTES, |this| this.key_value(NESTED_DEPTH)),
            b"droppedAttributesCount" => this.count(span_event::DROPPED_ATTRIBUTES_COUNT),
            _ => this.pass_over(key),
        })
    }

    fn span_link(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"traceId" => this.trace_id(span_link::TRACE_ID),
            b"spanId" => this.span_id(span_link::SPAN_ID),
            b"traceState" => this.text(span_link::TRACE_STATE),
            b"attributes" => this.list(span_link::ATTRIBUTES, |this| this.key_value(NESTED_DEPTH)),
            b"droppedAttributesCount" => this.count(span_link::DROPPED_ATTRIBUTES_COUNT),
            b"flags" => this.flags(span_link::FLAGS),
            _ => this.pass_over(key),
        })
    }

    fn span_status(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"message" => this.text(span_status::MESSAGE),
            b"code" => this.enum_number(span_status::CODE, status_from_name, "expected a numeric span status code"),
            _ => this.pass_over(key),
        })
    }
}

fn kind_from_name(name: &[u8]) -> Option<i32> {
    let name = name.strip_prefix(b"SPAN_KIND_")?;
    let kind = SpanKind::ALL.into_iter().find(|kind| kind.name().as_bytes().eq_ignore_ascii_case(name));
    kind.map(|kind| i32::from(kind.number()))
}

fn status_from_name(name: &[u8]) -> Option<i32> {
    let name = name.strip_prefix(b"STATUS_CODE_")?;
    let status = SpanStatus::ALL.into_iter().find(|status| status.name().as_bytes().eq_ignore_ascii_case(name));
    status.map(|status| i32::from(status.number()))
}
