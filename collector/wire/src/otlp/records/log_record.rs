//! The fields of a log record.

use super::decode::Decoder;
use super::survey::{RecordFindings, Surveyor};
use crate::otlp::schema::log_record;
use crate::otlp::severity;
use crate::otlp::value::{Scalar, find_scalar, merge_value};
use crate::protobuf::{Fields, Malformed, text};
use model::{DecodedRecords, Value, ValueKind};

impl<'a> Surveyor<'a> {
    pub(super) fn read_log_record(
        &mut self,
        message: &'a [u8],
        findings: &mut RecordFindings,
    ) -> Result<(), Malformed> {
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                log_record::TIME_UNIX_NANO => findings.time_unix_nano = field.fixed64()?,
                log_record::OBSERVED_TIME_UNIX_NANO => findings.other_time_unix_nano = field.fixed64()?,
                log_record::SEVERITY_NUMBER => findings.unknown_severity = field.varint_u32()? > 24,
                log_record::SEVERITY_TEXT | log_record::EVENT_NAME => findings.weight.add_text(field.bytes()?),
                log_record::BODY => findings.weight.add_value(field.bytes()?, 1, self.limits.depth_max)?,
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
    pub(super) fn log_record(&mut self, message: &'a [u8]) -> Result<(), Malformed> {
        let record = self.log_record_fields(message)?;
        let batch = &mut self.batch;
        batch.time_unix_nano.push(record.time_unix_nano);
        batch.observed_time_unix_nano.push(record.observed_time_unix_nano);
        batch.severity.push(severity::number(record.severity.cast_signed(), record.severity_text));
        batch.severity_text.push(&text::lossy(record.severity_text));
        // An id of another length is dropped, as the survey has told the sender.
        batch.trace_id.push(record.trace_id.try_into().unwrap_or_default());
        batch.span_id.push(record.span_id.try_into().unwrap_or_default());
        batch.flags.push(record.flags);
        batch.event_name.push(&text::lossy(record.event_name));
        batch.dropped_attributes.push(record.dropped_attributes);
        match record.merged_body {
            Some(body) => push_body(batch, &body),
            None => push_body_message(batch, record.body.unwrap_or_default())?,
        }
        Ok(())
    }

    fn log_record_fields(&mut self, message: &'a [u8]) -> Result<LogRecordFields<'a>, Malformed> {
        let mut record = LogRecordFields::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                log_record::TIME_UNIX_NANO => record.time_unix_nano = field.fixed64()?,
                log_record::OBSERVED_TIME_UNIX_NANO => record.observed_time_unix_nano = field.fixed64()?,
                log_record::SEVERITY_NUMBER => record.severity = field.varint_u32()?,
                log_record::SEVERITY_TEXT => record.severity_text = field.bytes()?,
                log_record::BODY => record.add_body(field.bytes()?)?,
                log_record::ATTRIBUTES => self.attribute(field.bytes()?)?,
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
    fn add_body(&mut self, message: &'a [u8]) -> Result<(), Malformed> {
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

fn push_body_message(batch: &mut DecodedRecords, message: &[u8]) -> Result<(), Malformed> {
    if let Some(Scalar::Str(text)) = find_scalar(message)? {
        batch.body.push(&text::lossy(text));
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
