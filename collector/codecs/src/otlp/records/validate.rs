//! One walk over a request that validates it, counts its records and estimates their memory.
//!
//! Nothing is allocated for a record; only a rejection is noted, at eight bytes. The order of fields does not matter
//! here, so one pass is enough. A record whose own bytes are broken is rejected alone, since its length is known;
//! broken bytes around the records refuse the request.

use super::keys::{is_same_key, key_location};
use super::log_record::LineCharges;
use super::point::PointKind;
use super::{RecordLimits, RejectReason, Rejection, Validation};
use crate::CodecError;
use crate::limits::{ENVELOPES_MAX, HEAD_BYTES_MAX, KEYS_REMEMBERED, RECORDS_MAX, VALUE_DEPTH_MAX};
use crate::normalize::event_marks;
use crate::otlp::schema::{entity_ref, export_request, resource, resource_records, scope, scope_records};
use crate::otlp::value::Weight;
use crate::protobuf::{Fields, Malformation};
use crate::proxies;
use basics::Timestamp;
use model::limits::{
    ATTRIBUTE_CHARGE_BYTES, KEY_CHARGE_BYTES, NODE_CHARGE_BYTES, RECORD_CHARGE_BYTES, STREAM_CHARGE_BYTES,
};
use model::{Telemetry, conventions};

/// Validates a request, counts its records and estimates their memory.
///
/// Refuses the whole request when its encoding is broken around the records or in all of them, or when it holds more
/// records, envelopes or memory than any request may. `received` stands in for the time of records that have none.
pub fn validate(body: &[u8], limits: &RecordLimits, received: Timestamp) -> Result<Validation, CodecError> {
    let mut validator = Validator {
        limits,
        received,
        validation: Validation::default(),
        envelopes: 0,
        unreadable: None,
        lines: LineCharges::default(),
        known_keys: [&[]; KEYS_REMEMBERED],
        streams: 0,
        stream_bytes: 0,
        has_proxy_mark: false,
        request_bytes: body.len(),
    };
    validator.request(body)?;
    if validator.has_proxy_mark && limits.signal != Telemetry::Metrics {
        validator.charge(proxies::charge(validator.streams, validator.stream_bytes, validator.validation.received))?;
    }
    validator.finish();
    match validator.unreadable {
        // Another signal looks like this, or another message altogether.
        Some((count, first)) if count == validator.validation.received => Err(match limits.signal {
            Telemetry::Logs => CodecError::NoLogs(first),
            Telemetry::Spans => CodecError::NoSpans(first),
            Telemetry::Metrics => CodecError::NoMetrics(first),
        }),
        _ => Ok(validator.validation),
    }
}

pub(super) struct Validator<'a> {
    pub(super) limits: &'a RecordLimits,
    received: Timestamp,
    pub(super) validation: Validation,
    envelopes: u32,
    pub(super) lines: LineCharges,
    /// How many records are broken, and what is wrong with the first.
    unreadable: Option<(u32, Malformation)>,
    /// Recently seen keys, each in the slot that its bytes hash to.
    known_keys: [&'a [u8]; KEYS_REMEMBERED],
    /// The streams so far, and what they were charged.
    streams: u64,
    stream_bytes: u64,
    /// Some records may be those of a proxy, whose streams are copied.
    has_proxy_mark: bool,
    request_bytes: usize,
}

/// What validation remembers of one record while it walks it.
#[derive(Default)]
pub(super) struct RecordFindings {
    /// Its own time; for a span, its start.
    pub(super) time_unix_nano: u64,
    /// Its observed time; for a span, its end.
    pub(super) other_time_unix_nano: u64,
    pub(super) trace_id_bytes: usize,
    pub(super) span_id_bytes: usize,
    pub(super) parent_span_id_bytes: usize,
    pub(super) attributes: u32,
    /// Fields that are kept as attributes.
    pub(super) added_attributes: u32,
    pub(super) new_key_bytes: u64,
    pub(super) weight: Weight,
    pub(super) unknown_severity: bool,
    /// A log record without a valid severity number.
    pub(super) lacks_severity: bool,
    /// A log record whose body or attributes may hold fields of its own.
    pub(super) may_be_line: bool,
    /// A log record whose body may hold a stack trace.
    pub(super) may_be_crash: bool,
    /// A log record whose body is two records.
    pub(super) is_joined: bool,
    pub(super) may_have_kubernetes: bool,
    /// A log record whose body may be an event of Kubernetes.
    pub(super) may_be_event: bool,
    /// A log record whose body may have the line of an access log.
    pub(super) may_be_access_line: bool,
    /// A fault that is specific to its kind of record.
    pub(super) own_fault: Option<RejectReason>,
}

/// What a record is, which says how its bytes are read.
#[derive(Debug, Clone, Copy)]
pub(super) enum RecordForm {
    LogRecord,
    Span,
    Point(PointKind),
}

impl<'a> Validator<'a> {
    fn finish(&mut self) {
        let validation = &mut self.validation;
        let accepted = u64::from(validation.received) - validation.rejected.len() as u64;
        // The records of logs and spans are counted before they are decoded, so their fixed columns never grow.
        let fixed_bytes = if self.limits.signal == Telemetry::Metrics { 0 } else { accepted * RECORD_CHARGE_BYTES };
        // The column of bodies begins at a third of the request.
        let other_bytes = validation.scratch_bytes + self.request_bytes as u64 / 3;
        validation.finish(validation.head_bytes.saturating_sub(fixed_bytes), other_bytes);
    }

    fn request(&mut self, message: &'a [u8]) -> Result<(), CodecError> {
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == export_request::RESOURCES {
                self.resource_records(field.bytes()?)?;
            }
        }
        Ok(())
    }

    fn resource_records(&mut self, message: &'a [u8]) -> Result<(), CodecError> {
        self.count_envelope()?;
        // The resource is copied into every stream, and may come after the scopes that it belongs to.
        let mut resource_bytes = 0u64;
        let mut streams = 0u64;
        let lines_before = self.lines.count;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                resource_records::RESOURCE => resource_bytes += self.resource(field.bytes()?)?,
                resource_records::SCOPES => streams += u64::from(self.scope_records(field.bytes()?)?),
                resource_records::SCHEMA_URL => resource_bytes += self.stream_text(field.bytes()?),
                _ => {}
            }
        }
        // Lines that name their service move to a further copy.
        let streams = streams + u64::from(self.lines.count > lines_before);
        self.streams += streams;
        self.charge_streams(resource_bytes.saturating_mul(streams))
    }

    /// Validates the records of a scope; tells whether it has accepted records, and so makes a stream.
    fn scope_records(&mut self, message: &'a [u8]) -> Result<bool, CodecError> {
        self.count_envelope()?;
        let mut scope_bytes = STREAM_CHARGE_BYTES;
        let mut is_stream = false;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                scope_records::SCOPE => scope_bytes += self.scope(field.bytes()?)?,
                scope_records::RECORDS => {
                    let message = field.bytes()?;
                    is_stream |= match self.limits.signal {
                        Telemetry::Logs => self.record(message, RecordForm::LogRecord)?,
                        Telemetry::Spans => self.record(message, RecordForm::Span)?,
                        Telemetry::Metrics => self.metric(message)?,
                    };
                }
                scope_records::SCHEMA_URL => scope_bytes += self.stream_text(field.bytes()?),
                _ => {}
            }
        }
        self.charge_streams(if is_stream { scope_bytes } else { 0 })?;
        Ok(is_stream)
    }

    /// Validates a record; tells whether it is accepted.
    pub(super) fn record(&mut self, message: &'a [u8], form: RecordForm) -> Result<bool, CodecError> {
        let mut findings = RecordFindings::default();
        let read = self.read_record(message, form, &mut findings);
        self.evaluate(message.len() as u64, read, &findings)
    }

    /// Counts a record and says whether it is accepted. `read` tells whether its bytes could be read.
    pub(super) fn evaluate(
        &mut self,
        record_bytes: u64,
        read: Result<(), Malformation>,
        findings: &RecordFindings,
    ) -> Result<bool, CodecError> {
        let limit = self.limits.records_max.min(RECORDS_MAX);
        let ordinal = self.validation.received;
        if ordinal >= limit {
            return Err(CodecError::TooManyRecords { limit });
        }
        self.validation.received += 1;
        // Even when the record is rejected: its keys are remembered, and later records that repeat them are not
        // charged.
        self.validation.head_bytes = self.validation.head_bytes.saturating_add(findings.new_key_bytes);
        if let Err(malformed) = read {
            let (count, first) = self.unreadable.unwrap_or((0, malformed));
            self.unreadable = Some((count + 1, first));
            self.validation.reject(Rejection { ordinal, reason: RejectReason::Unreadable }, self.request_bytes);
            return Ok(false);
        }
        if let Some(reason) = self.fault(record_bytes, findings) {
            self.validation.reject(Rejection { ordinal, reason }, self.request_bytes);
            return Ok(false);
        }
        // A nested value is built as a tree, and then written into a text that doubles.
        let scratch_bytes = findings.weight.nodes * NODE_CHARGE_BYTES + 3 * findings.weight.text_bytes;
        self.validation.scratch_bytes = self.validation.scratch_bytes.max(scratch_bytes);
        self.validation.has_untimed |= findings.time_unix_nano == 0 && findings.other_time_unix_nano == 0;
        self.validation.has_joined_lines |= findings.is_joined;
        self.validation.may_have_events |= findings.may_be_event;
        self.validation.may_have_access_lines |= findings.may_be_access_line;
        let notes = &mut self.validation.notes;
        notes.unknown_severities += u32::from(findings.unknown_severity);
        notes.invalid_trace_ids += u32::from(!matches!(findings.trace_id_bytes, 0 | 16));
        let span_ids = [findings.span_id_bytes, findings.parent_span_id_bytes];
        notes.invalid_span_ids += u32::from(span_ids.iter().any(|bytes| !matches!(bytes, 0 | 8)));
        self.note(&findings.weight);
        self.validation.head_bytes = self
            .validation
            .head_bytes
            .saturating_add(RECORD_CHARGE_BYTES)
            .saturating_add(self.lines.charge(findings))
            .saturating_add(u64::from(findings.attributes + findings.added_attributes) * ATTRIBUTE_CHARGE_BYTES)
            .saturating_add(findings.weight.text_bytes);
        Ok(true)
    }

    fn read_record(
        &mut self,
        message: &'a [u8],
        form: RecordForm,
        findings: &mut RecordFindings,
    ) -> Result<(), Malformation> {
        match form {
            RecordForm::LogRecord => self.read_log_record(message, findings),
            RecordForm::Span => self.read_span(message, findings),
            RecordForm::Point(kind) => self.read_point(message, kind, findings),
        }
    }

    /// Weighs an attribute of a record.
    #[inline(always)]
    pub(super) fn read_attribute(
        &mut self,
        message: &'a [u8],
        findings: &mut RecordFindings,
    ) -> Result<(), Malformation> {
        findings.attributes = findings.attributes.saturating_add(1);
        let weight = &mut findings.weight;
        let key = weight.add_key_value(message, 1, self.limits.depth_max)?;
        findings.new_key_bytes += self.remember_key(key, weight);
        if conventions::earlier_key(key).is_some() {
            findings.added_attributes += 1;
            findings.new_key_bytes += KEY_CHARGE_BYTES + key.len() as u64;
            // Its value is copied to the earlier name.
            weight.add_text(message);
        }
        if key == conventions::MICROMETER_OUTCOME.as_bytes() && self.limits.signal == Telemetry::Spans {
            findings.added_attributes += 1;
            findings.new_key_bytes += KEY_CHARGE_BYTES + conventions::HTTP_STATUS[0].len() as u64;
        }
        // The envelope of a shipper has become attributes.
        findings.may_have_kubernetes |= key.starts_with(b"kubernetes.") && self.lines.may_add_streams();
        Ok(())
    }

    #[inline(always)]
    pub(super) fn remember_key(&mut self, key: &'a [u8], weight: &mut Weight) -> u64 {
        let bytes = remember_key(&mut self.known_keys, key, weight);
        if bytes > 0 && self.limits.signal == Telemetry::Spans {
            self.has_proxy_mark |= proxies::is_record_mark(key);
        }
        if bytes > 0 && self.limits.signal == Telemetry::Logs {
            self.validation.may_have_events |= event_marks::is_record_mark(key);
        }
        bytes
    }

    /// The first rule that the record breaks.
    fn fault(&self, record_bytes: u64, findings: &RecordFindings) -> Option<RejectReason> {
        if record_bytes > self.limits.record_bytes_max {
            return Some(RejectReason::RecordTooLarge);
        }
        if findings.attributes > self.limits.attributes_max {
            return Some(RejectReason::TooManyAttributes);
        }
        if findings.weight.is_too_deep {
            return Some(RejectReason::TooDeep);
        }
        if findings.own_fault.is_some() {
            return findings.own_fault;
        }
        let times = Timestamp::from_unsigned_nanos(findings.time_unix_nano)
            .zip(Timestamp::from_unsigned_nanos(findings.other_time_unix_nano));
        let Some((primary, other)) = times else { return Some(RejectReason::TimeUnreadable) };
        let time = [primary, other].into_iter().find(|time| time.0 != 0).unwrap_or(self.received);
        if time < self.limits.oldest {
            return Some(RejectReason::TooOld);
        }
        (time > self.limits.newest).then_some(RejectReason::ClockAhead)
    }

    fn resource(&mut self, message: &[u8]) -> Result<u64, CodecError> {
        let mut weight = Weight::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                resource::ATTRIBUTES => self.stream_attribute(field.bytes()?, &mut weight)?,
                resource::DROPPED_ATTRIBUTES_COUNT => {
                    field.varint()?;
                }
                resource::ENTITY_REFS => validate_entity_ref(field.bytes()?, &mut weight)?,
                _ => {}
            }
        }
        Ok(self.stream_charge(&weight))
    }

    fn scope(&mut self, message: &[u8]) -> Result<u64, CodecError> {
        let mut weight = Weight::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                scope::NAME | scope::VERSION => weight.add_text(field.bytes()?),
                scope::ATTRIBUTES => self.stream_attribute(field.bytes()?, &mut weight)?,
                scope::DROPPED_ATTRIBUTES_COUNT => {
                    field.varint()?;
                }
                _ => {}
            }
        }
        Ok(self.stream_charge(&weight))
    }

    fn stream_attribute(&mut self, message: &[u8], weight: &mut Weight) -> Result<(), CodecError> {
        let depth_max = self.limits.depth_max;
        weight.nodes += 1;
        let key = weight.add_key_value(message, 1, depth_max)?;
        weight.add_text(key);
        self.has_proxy_mark |= proxies::is_resource_mark(key, message);
        if weight.is_too_deep {
            return Err(CodecError::StreamTooDeep {
                limit: depth_max.min(VALUE_DEPTH_MAX),
                signal: self.limits.signal,
            });
        }
        Ok(())
    }

    pub(super) fn stream_text(&mut self, text: &[u8]) -> u64 {
        let mut weight = Weight::default();
        weight.add_text(text);
        self.stream_charge(&weight)
    }

    fn stream_charge(&mut self, weight: &Weight) -> u64 {
        self.note(weight);
        weight.text_bytes.saturating_add(weight.nodes.saturating_mul(NODE_CHARGE_BYTES))
    }

    fn note(&mut self, weight: &Weight) {
        let notes = &mut self.validation.notes;
        notes.replaced_texts = notes.replaced_texts.saturating_add(weight.replaced_texts);
        notes.string_indexes = notes.string_indexes.saturating_add(weight.string_indexes);
    }

    fn count_envelope(&mut self) -> Result<(), CodecError> {
        self.envelopes += 1;
        if self.envelopes > ENVELOPES_MAX {
            return Err(CodecError::TooManyEnvelopes { limit: ENVELOPES_MAX });
        }
        Ok(())
    }

    fn charge_streams(&mut self, bytes: u64) -> Result<(), CodecError> {
        self.stream_bytes = self.stream_bytes.saturating_add(bytes);
        self.charge(bytes)
    }

    pub(super) fn charge(&mut self, bytes: u64) -> Result<(), CodecError> {
        self.validation.head_bytes = self.validation.head_bytes.saturating_add(bytes);
        if self.validation.head_bytes > HEAD_BYTES_MAX {
            return Err(CodecError::TooMuchMemory {
                needed_bytes: self.validation.head_bytes,
                limit_bytes: HEAD_BYTES_MAX,
            });
        }
        Ok(())
    }
}

fn validate_entity_ref(message: &[u8], weight: &mut Weight) -> Result<(), Malformation> {
    weight.nodes += 1;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            entity_ref::SCHEMA_URL | entity_ref::TYPE | entity_ref::ID_KEYS | entity_ref::DESCRIPTION_KEYS => {
                weight.nodes += 1;
                weight.add_text(field.bytes()?);
            }
            _ => {}
        }
    }
    Ok(())
}

/// What `key` costs the batch's dictionary of keys: nothing when it was seen lately.
///
/// A key that was evicted in between is charged again, so the estimate errs upwards only.
#[inline(always)]
fn remember_key<'a>(known_keys: &mut [&'a [u8]; KEYS_REMEMBERED], key: &'a [u8], weight: &mut Weight) -> u64 {
    let index = key_location(key);
    let Some(known) = known_keys.get_mut(index) else { return KEY_CHARGE_BYTES };
    if is_same_key(known, key) {
        return 0;
    }
    *known = key;
    let before = weight.text_bytes;
    weight.add_text(key);
    // The dictionary and its index each hold the text.
    (weight.text_bytes - before).saturating_add(KEY_CHARGE_BYTES)
}
