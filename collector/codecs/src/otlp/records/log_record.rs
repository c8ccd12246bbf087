//! The fields of a log record.

use super::decode::Decoder;
use super::validate::{RecordFindings, Validator};
use crate::limits::{EXCEPTIONS_CHARGE_BYTES_MAX, KUBERNETES_CHARGE_BYTES, LINE_STREAM_CHARGE_BYTES};
use crate::normalize::{access_logs, event_marks, joined};
use crate::otlp::schema::log_record;
use crate::otlp::severity;
use crate::otlp::value::{BodyBytes, Scalar, find_scalar, merge_value};
use crate::protobuf::{Fields, Malformation, text};
use log_parser::crash;
use log_parser::limits::{EXCEPTION_KEYS_CHARGE_BYTES, LINE_STREAMS_MAX, SEVERITY_TEXT_CHARGE_BYTES};
use memchr::memmem::Finder;
use model::limits::ATTRIBUTE_CHARGE_BYTES;
use model::{DecodedRecords, LineSyntax, Value, ValueKind};
use std::sync::LazyLock;

static KUBERNETES: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("kubernetes"));

/// Prices what [`log_parser::fill`] may add to the records of a request.
#[derive(Debug, Default)]
pub(super) struct LineCharges {
    /// Records so far that may name their origin.
    pub(super) count: usize,
    exception_bytes: u64,
}

impl LineCharges {
    pub(super) fn may_add_streams(&self) -> bool {
        self.count < LINE_STREAMS_MAX
    }

    /// The charge for an accepted record.
    #[inline]
    pub(super) fn charge(&mut self, findings: &RecordFindings) -> u64 {
        let mut bytes = if findings.lacks_severity { SEVERITY_TEXT_CHARGE_BYTES } else { 0 };
        if findings.may_be_line || findings.may_have_kubernetes {
            bytes += if self.may_add_streams() { LINE_STREAM_CHARGE_BYTES } else { 0 };
            bytes += if findings.may_have_kubernetes { KUBERNETES_CHARGE_BYTES } else { 0 };
            self.count += 1;
        }
        if (findings.may_be_line || findings.may_be_crash) && self.exception_bytes < EXCEPTIONS_CHARGE_BYTES_MAX {
            // An exception is a copy of some of the record's text. The message of a crash is also in its stack trace.
            let copies = 1 + u64::from(findings.may_be_crash);
            let keys = if findings.may_be_crash && self.exception_bytes == 0 { EXCEPTION_KEYS_CHARGE_BYTES } else { 0 };
            let exception = copies * findings.weight.text_bytes + 3 * ATTRIBUTE_CHARGE_BYTES + keys;
            self.exception_bytes += exception;
            bytes += exception;
        }
        bytes
    }
}

impl<'a> Validator<'a> {
    pub(super) fn read_log_record(
        &mut self,
        message: &'a [u8],
        findings: &mut RecordFindings,
    ) -> Result<(), Malformation> {
        let mut severity = 0;
        let mut is_structured = false;
        let mut text = &[][..];
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                log_record::TIME_UNIX_NANO => findings.time_unix_nano = field.fixed64()?,
                log_record::OBSERVED_TIME_UNIX_NANO => findings.other_time_unix_nano = field.fixed64()?,
                log_record::SEVERITY_NUMBER => severity = field.varint_u32()?,
                log_record::SEVERITY_TEXT | log_record::EVENT_NAME => findings.weight.add_text(field.bytes()?),
                log_record::BODY => {
                    findings.weight.add_value(field.bytes()?, 1, self.limits.depth_max)?;
                    let body = BodyBytes::new(field.bytes()?);
                    match body {
                        BodyBytes::Text(line) => {
                            is_structured |= LineSyntax::new(line) != LineSyntax::Plain;
                            text = line;
                        }
                        BodyBytes::Nested(value) => {
                            is_structured = true;
                            findings.may_be_event |= event_marks::is_body_mark(value);
                        }
                        BodyBytes::Other => {}
                    }
                    findings.may_be_access_line =
                        !self.validation.may_have_access_lines && access_logs::may_be_in(body);
                }
                log_record::ATTRIBUTES => self.read_attribute(field.bytes()?, findings)?,
                log_record::DROPPED_ATTRIBUTES_COUNT => {
                    field.varint()?;
                }
                log_record::FLAGS => {
                    field.fixed32()?;
                }
                log_record::TRACE_ID => findings.trace_id_bytes = field.bytes()?.len(),
                log_record::SPAN_ID => findings.span_id_bytes = field.bytes()?.len(),
                _ => {}
            }
        }
        findings.unknown_severity = severity > 24;
        findings.lacks_severity = !(1..=24).contains(&severity);
        findings.may_be_line = is_structured || findings.lacks_severity && findings.attributes > 0;
        findings.may_be_crash = crash::may_be_in(text);
        // A longer record is rejected, and its line is not worth the copies.
        let may_be_accepted = message.len() as u64 <= self.limits.record_bytes_max;
        findings.is_joined = findings.may_be_crash && severity == 0 && may_be_accepted && joined::split(text).is_some();
        let has_nested_values = findings.weight.nodes > u64::from(findings.attributes) + 1;
        if (findings.may_be_line || has_nested_values) && self.lines.may_add_streams() {
            findings.may_have_kubernetes = KUBERNETES.find(message).is_some();
        }
        Ok(())
    }
}

/// The fields that occur once in a log record. Attributes go to their columns while the record is walked.
#[derive(Default)]
struct LogRecordFields<'a> {
    time_unix_nano: u64,
    observed_time_unix_nano: u64,
    severity: u32,
    severity_text: &'a [u8],
    body: Option<&'a [u8]>,
    /// The merged body, when it was sent in several pieces.
    merged_body: Option<Value>,
    dropped_attributes: u32,
    flags: u32,
    trace_id: &'a [u8],
    span_id: &'a [u8],
    event_name: &'a [u8],
}

impl<'a> Decoder<'a> {
    pub(super) fn log_record(&mut self, message: &'a [u8]) -> Result<(), Malformation> {
        let record = self.log_record_fields(message)?;
        let batch = &mut self.batch;
        batch.time_unix_nano.push(record.time_unix_nano);
        batch.observed_time_unix_nano.push(record.observed_time_unix_nano);
        batch.severity.push(severity::number(record.severity.cast_signed(), record.severity_text));
        self.severity_texts.push(record.severity_text);
        // An id of another length is dropped, as validation has told the sender.
        batch.trace_id.push(record.trace_id.try_into().unwrap_or_default());
        batch.span_id.push(record.span_id.try_into().unwrap_or_default());
        batch.flags.push(record.flags);
        self.event_names.push(record.event_name);
        batch.dropped_attributes.push(record.dropped_attributes);
        match record.merged_body {
            Some(body) => push_body(batch, &body),
            None => push_body_message(batch, record.body.unwrap_or_default())?,
        }
        Ok(())
    }

    fn log_record_fields(&mut self, message: &'a [u8]) -> Result<LogRecordFields<'a>, Malformation> {
        let mut record = LogRecordFields::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                log_record::TIME_UNIX_NANO => record.time_unix_nano = field.fixed64()?,
                log_record::OBSERVED_TIME_UNIX_NANO => record.observed_time_unix_nano = field.fixed64()?,
                log_record::SEVERITY_NUMBER => record.severity = field.varint_u32()?,
                log_record::SEVERITY_TEXT => record.severity_text = field.bytes()?,
                log_record::BODY => record.add_body(field.bytes()?)?,
                log_record::ATTRIBUTES => self.attributes.read(field.bytes()?)?,
                log_record::DROPPED_ATTRIBUTES_COUNT => record.dropped_attributes = field.varint_u32()?,
                log_record::FLAGS => record.flags = field.fixed32()?,
                log_record::TRACE_ID => record.trace_id = field.bytes()?,
                log_record::SPAN_ID => record.span_id = field.bytes()?,
                log_record::EVENT_NAME => record.event_name = field.bytes()?,
                _ => {}
            }
        }
        Ok(record)
    }
}

impl<'a> LogRecordFields<'a> {
    fn add_body(&mut self, message: &'a [u8]) -> Result<(), Malformation> {
        let Some(first) = self.body else {
            self.body = Some(message);
            return Ok(());
        };
        let merged = match &mut self.merged_body {
            Some(merged) => merged,
            None => {
                let mut value = Value::Empty;
                merge_value(&mut value, first, 1)?;
                self.merged_body.insert(value)
            }
        };
        merge_value(merged, message, 1)
    }
}

fn push_body_message(batch: &mut DecodedRecords, message: &[u8]) -> Result<(), Malformation> {
    if let Some(Scalar::Str(text)) = find_scalar(message)? {
        batch.body.push(&text::escaped(text));
        batch.body_kind.push(ValueKind::Str);
        return Ok(());
    }
    let mut value = Value::Empty;
    merge_value(&mut value, message, 1)?;
    push_body(batch, &value);
    Ok(())
}

fn push_body(batch: &mut DecodedRecords, value: &Value) {
    batch.body.push_with(|out| value.plain_text(out));
    batch.body_kind.push(value.kind());
}
