//! The fields of a log record.

use super::{Outcome, Transcoder};
use crate::otlp::schema::log_record;
use log_parser::severity;

impl Transcoder<'_, '_> {
    pub(super) fn log_record(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"timeUnixNano" => this.time(log_record::TIME_UNIX_NANO),
            b"observedTimeUnixNano" => this.time(log_record::OBSERVED_TIME_UNIX_NANO),
            b"severityNumber" => {
                this.enum_number(log_record::SEVERITY_NUMBER, severity_from_name, "expected a severity number")
            }
            b"severityText" => this.text(log_record::SEVERITY_TEXT),
            b"body" => this.value(log_record::BODY, 1),
            b"attributes" => this.list(log_record::ATTRIBUTES, |this| this.key_value(1)),
            b"droppedAttributesCount" => this.count(log_record::DROPPED_ATTRIBUTES_COUNT),
            b"flags" => this.flags(log_record::FLAGS),
            b"traceId" => this.trace_id(log_record::TRACE_ID),
            b"spanId" => this.span_id(log_record::SPAN_ID),
            b"eventName" => this.text(log_record::EVENT_NAME),
            _ => this.pass_over(key),
        })
    }
}

fn severity_from_name(name: &[u8]) -> Option<i32> {
    name.strip_prefix(b"SEVERITY_NUMBER_").and_then(severity::from_text).map(i32::from)
}
