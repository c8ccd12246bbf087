//! The stages between a request's body and its entry: translate and validate, normalize, apply rules, mask, decode, and
//! read the records of gateways.
//!
//! Always true:
//! - a stage that changes nothing leaves the body as it came, and the records decoded if it has decoded them;
//! - a stage that changes something [replaces](StagedRequest::replace) the message, which the entry then holds;
//! - the records that the store gets are those of the entry's message, with the entry's repeated calls and notes.
//!
//! Start at [`Ingest::prepare`].

use super::masking::{MaskOutcome, TenantRules};
use super::message::{json_remarks, message_for_sender};
use super::{Ingest, PreparedRequest};
use crate::decoding::{DecodeError, json_growth_bytes};
use crate::entry::{IngestEntry, SeriesNote};
use crate::error::IngestError;
use crate::ledger::{Protocol, RequestSums, RuleCounts};
use crate::limits::NORMALIZING_SHARE_OF_BUDGET;
use crate::quota::Cost;
use crate::record_copies::Fingerprint;
use crate::request::{Format, IngestRequest, Receipt};
use crate::retries::RequestKey;
use crate::store_queue::PendingRequest;
use basics::{Reservation, TenantId, Timestamp};
use bytes::Bytes;
use codecs::deflate::{deflate, deflate_bytes};
use codecs::inflate::Coding;
use codecs::normalize::{Normalization, NormalizeError, normalize};
use codecs::otlp::records::{RecordLimits, Rejection, Validation};
use codecs::remote_write::v2;
use model::{DecodedRecords, Telemetry};
use std::sync::Arc;

/// A request on its way through the stages.
pub(super) struct StagedRequest {
    pub(super) tenant: TenantId,
    pub(super) protocol: Protocol,
    pub(super) received_at: Timestamp,
    /// The format and the coding in which it came.
    pub(super) format: Format,
    coding: Coding,
    /// The body as it came; `None` once the entry has to hold `message`.
    raw: Option<Vec<Bytes>>,
    /// The request in the protobuf of OTLP, or of remote write 1.0.
    pub(super) message: Bytes,
    pub(super) validation: Validation,
    /// The records of `message`, if a stage has decoded them.
    pub(super) records: Option<DecodedRecords>,
    /// Covers all of the above.
    pub(super) reservation: Reservation,
}

/// What is known from a request as it came.
struct Arrival {
    /// The length that a quota counts.
    plain_bytes: u64,
    remarks: Vec<String>,
    /// A field of JSON that was not read may hold a secret, which would stay in the entry.
    has_unread_suspect: bool,
}

/// What the sender is told, and was charged.
struct Verdict {
    message: String,
    rejections: Arc<[Rejection]>,
    cost: Cost,
}

impl StagedRequest {
    /// Makes another message the request, and frees the memory of the earlier one.
    pub(super) fn replace(&mut self, mut message: Vec<u8>, validation: Validation) {
        self.records = None;
        message.shrink_to_fit();
        self.message = Bytes::from(message);
        self.validation = validation;
        self.discard_body();
    }

    /// Frees the body as it came, so that the entry holds the message.
    pub(super) fn discard_body(&mut self) {
        self.raw = None;
        let records_bytes = if self.records.is_some() { self.validation.head_bytes } else { 0 };
        self.reservation.shrink_to(self.message.len() as u64 + records_bytes);
    }
}

impl Ingest {
    /// Runs all stages, and charges the tenant's quota.
    pub(super) fn prepare(
        &self,
        request: IngestRequest,
        protocol: Protocol,
        received_at: Timestamp,
    ) -> Result<PreparedRequest, IngestError> {
        if self.log.is_stopping() {
            return Err(IngestError::Stopping);
        }
        if self.log.outbox.get().is_some_and(|outbox| outbox.refuses(request.tenant)) {
            return Err(IngestError::Unpublished);
        }
        self.log.check_share(self.signal)?;
        let (mut request, arrival) = self.translate(request, protocol, received_at)?;
        let tenant = request.tenant;
        // The later stages change the ordinals, and reject no further record.
        let rejected = request.validation.rejected.as_slice();
        let rejections = if protocol.reports_each_record() { Arc::from(rejected) } else { Arc::default() };
        // What the collector itself makes is made of data that has been masked and charged.
        let is_recorded = matches!(protocol, Protocol::Rule | Protocol::AccessLog);
        let rules = if is_recorded { None } else { self.rules(tenant) };
        self.normalize(&mut request, rules.as_ref())?;
        let rules = match rules {
            Some(rules) if !arrival.has_unread_suspect => rules.if_needed(&mut request)?,
            rules => rules,
        };
        // Rules, masking and decoding come after the quota, so that a tenant over its quota costs little.
        let mut cost = Cost { bytes: 0, records: 0 };
        if !is_recorded {
            cost = Cost { bytes: arrival.plain_bytes, records: u64::from(request.validation.received) };
            self.quotas.take(tenant, cost, self.log.clock.monotonic())?;
        }
        let message = message_for_sender(self.signal, &request.validation, &arrival.remarks);
        let masked = rules.map(|rules| rules.apply(&mut request)).transpose();
        let prepared = masked.and_then(|masked| self.finish(request, masked, Verdict { message, rejections, cost }));
        prepared.inspect_err(|_| self.quotas.give_back(tenant, cost))
    }

    /// Turns the body into a message in protobuf, and validates that.
    fn translate(
        &self,
        request: IngestRequest,
        protocol: Protocol,
        received_at: Timestamp,
    ) -> Result<(StagedRequest, Arrival), IngestError> {
        let IngestRequest { tenant, format, coding, raw, plain, mut reservation } = request;
        let limits = self.limits(tenant, received_at);
        let mut arrival = Arrival { plain_bytes: plain.len() as u64, remarks: Vec::new(), has_unread_suspect: false };
        let mut invalid_ids = (0, 0);
        let message = match format {
            Format::Protobuf | Format::RemoteWrite => plain,
            Format::RemoteWrite2 => {
                let held = reservation.bytes();
                let working_bytes = v2::working_bytes(&plain)?;
                self.grow(&mut reservation, held + working_bytes)?;
                let growth = v2::expanded_bytes(&plain)?;
                self.grow(&mut reservation, held + working_bytes + growth)?;
                let mut message = Vec::with_capacity(usize::try_from(growth).unwrap_or(0));
                v2::expand(&plain, &mut message)?;
                reservation.shrink_to(held + growth);
                // A quota costs the same in both versions, and so limits the work that symbols can cause.
                arrival.plain_bytes = arrival.plain_bytes.max(message.len() as u64);
                Bytes::from(message)
            }
            Format::Json => {
                let held = reservation.bytes() + json_growth_bytes(self.signal, &plain);
                self.grow(&mut reservation, held + codecs::otlp_json::working_bytes(plain.len()))?;
                let mut message = Vec::new();
                let notes = codecs::otlp_json::to_protobuf(&plain, &limits, &mut message);
                let notes = notes.map_err(|error| self.mask_error(error))?;
                let has_unread = notes.has_unknown_field || !notes.warnings.is_empty();
                arrival.has_unread_suspect = has_unread && mask::Suspects::find(&plain).is_some();
                drop(plain);
                reservation.shrink_to(held);
                invalid_ids = (notes.invalid_trace_ids, notes.invalid_span_ids);
                let warnings = notes.warnings.into_iter().map(|warning| self.mask_text(warning)).collect();
                arrival.remarks = json_remarks(notes.replaced_texts, warnings);
                Bytes::from(message)
            }
        };
        let mut validation = self.validate(format, &message, &limits, received_at, &mut reservation)?;
        validation.notes.invalid_trace_ids += invalid_ids.0;
        validation.notes.invalid_span_ids += invalid_ids.1;
        let raw = Some(raw);
        let request = StagedRequest {
            tenant,
            protocol,
            received_at,
            format,
            coding,
            raw,
            message,
            validation,
            records: None,
            reservation,
        };
        Ok((request, arrival))
    }

    /// At the limits of a request, its records stay as they are.
    fn normalize(&self, request: &mut StagedRequest, rules: Option<&TenantRules<'_>>) -> Result<(), IngestError> {
        let held = request.reservation.bytes();
        let mut refusal = None;
        let mut job = Normalization {
            limits: &self.limits(request.tenant, request.received_at),
            received: request.received_at,
            bytes_max: usize::try_from(self.request_bytes_max()).expect("requests fit in memory"),
            masked: &|key| rules?.marker_for(key),
            reserve: &mut |bytes| {
                // A request that could never have this much would be retried for ever.
                bytes <= self.budget.limit_bytes() / NORMALIZING_SHARE_OF_BUDGET
                    && self.grow(&mut request.reservation, held + bytes).map_err(|error| refusal = Some(error)).is_ok()
            },
        };
        match normalize(&request.message, &request.validation, &mut job) {
            Ok(Some((message, validation))) => request.replace(message, validation),
            Ok(None) => request.reservation.shrink_to(held),
            Err(NormalizeError::Exhausted | NormalizeError::TooLarge) => {
                if let Some(error) = refusal.filter(|error| error.class().is_retryable()) {
                    return Err(error);
                }
                // Masking finds the client in the line of an access log only by the name of its field.
                if request.validation.may_have_access_lines && rules.is_some_and(TenantRules::has_own_masks) {
                    return Err(IngestError::TooLargeMasked { limit_bytes: self.request_bytes_max() });
                }
                request.reservation.shrink_to(held);
                // The other changes add little, and may still fit.
                if std::mem::take(&mut request.validation.may_have_access_lines) {
                    return self.normalize(request, rules);
                }
            }
        }
        Ok(())
    }

    /// Makes the entry of a request, and decodes its records.
    fn finish(
        &self,
        mut request: StagedRequest,
        masked: Option<MaskOutcome>,
        verdict: Verdict,
    ) -> Result<PreparedRequest, IngestError> {
        let (left_out, by_rule) = match masked {
            Some(MaskOutcome { left_out, counts }) => (Some(left_out), counts),
            None => (None, RuleCounts::default()),
        };
        let masked_key = match left_out {
            Some(_) => Some(RequestKey::from_masked(request.tenant, self.signal, &request.message)),
            None => request.raw.is_none().then(|| RequestKey::new(request.tenant, self.signal, &request.message)),
        };
        let raw = match request.raw.take() {
            Some(raw) => raw,
            None => vec![self.encode_body(&mut request)?],
        };
        let StagedRequest {
            tenant,
            protocol,
            received_at,
            format,
            coding,
            message,
            validation,
            records,
            mut reservation,
            ..
        } = request;
        let decoding_bytes = if records.is_some() { 0 } else { validation.decoding_bytes };
        let id_count = if self.signal == Telemetry::Metrics { 0 } else { u64::from(validation.received) };
        let needed_bytes = reservation.bytes() + decoding_bytes + id_count * size_of::<Fingerprint>() as u64;
        self.grow(&mut reservation, needed_bytes)?;
        let rejected = validation.rejected_ordinals();
        let mut entry = IngestEntry {
            tenant,
            format,
            coding,
            received_at,
            received: validation.received,
            head_bytes: validation.head_bytes,
            rejections: validation.rejected,
            message: verdict.message,
            has_untimed: validation.has_untimed,
            may_be_duplicate: false,
            written: validation.written,
            left_out,
            series: None,
            repeated_calls: Vec::new(),
            gateway_notes: Bytes::new(),
        };
        let receipt = Receipt { rejections: verdict.rejections, ..entry.receipt() };
        let sums = RequestSums { by_rule, ..entry.sums() };
        let mut pending = PendingRequest {
            signal: self.signal,
            position: 0,
            entry_bytes: 0,
            tenant,
            received_at,
            is_remote_write: format.is_remote_write(),
            message,
            decoded: None,
            records: entry.records(),
            rejected,
            repeated_calls: Vec::new(),
            gateway_notes: Bytes::new(),
            head_bytes: validation.head_bytes,
            reservation: Some(reservation),
            duplicate_check: None,
            claim: None,
            on_verdict: None,
            remote_sides: None,
        };
        match pending.decode(records, self.limits(tenant, received_at).oldest) {
            Ok(()) => {}
            Err(DecodeError::Wire(error)) => return Err(error.into()),
            Err(error @ DecodeError::Count { .. }) => unreachable!("validation and decoding count alike: {error}"),
        }
        let mut orphans = None;
        if self.signal == Telemetry::Spans && protocol != Protocol::AccessLog {
            orphans = pending.pair_calls(&self.recent_calls);
            self.note_gateways(&mut pending)?;
        }
        let spans = self.derive_spans(&pending)?;
        entry.repeated_calls.clone_from(&pending.repeated_calls);
        entry.gateway_notes = pending.gateway_notes.clone();
        entry.head_bytes = pending.head_bytes;
        pending.claim = self.series_capacity.as_ref().map(|capacity| capacity.claim(&pending));
        entry.series = pending.claim.as_ref().map(|claim| SeriesNote::Request {
            budget_bytes: self.budget.limit_bytes(),
            awaits_verdict: claim.may_reach_limit,
        });
        // Prometheus sends metadata, and at times exemplars, in requests without samples.
        let is_empty = pending.records == 0 && validation.written.exemplars == 0 && !validation.has_metadata;
        Ok(PreparedRequest {
            is_empty,
            sums,
            masked_key,
            entry,
            raw,
            pending,
            orphans,
            spans,
            cost: verdict.cost,
            receipt,
        })
    }

    /// The body of an entry that holds the message. Sets the format and the coding of the request to those of that body.
    fn encode_body(&self, request: &mut StagedRequest) -> Result<Bytes, IngestError> {
        request.format = if request.format.is_remote_write() { Format::RemoteWrite } else { Format::Protobuf };
        // Compressing again takes longer than most stages. It pays only if the entry leaves this machine.
        if request.format == Format::Protobuf && !self.log.has_remote_readers() {
            request.coding = Coding::Identity;
        }
        let held = request.reservation.bytes();
        if request.coding != Coding::Identity {
            self.grow(&mut request.reservation, held + deflate_bytes(request.message.len()))?;
        }
        let packed = deflate(request.coding, &request.message).map(Bytes::from);
        request.reservation.shrink_to(held + packed.as_ref().map_or(0, |packed| packed.len() as u64));
        Ok(packed.unwrap_or_else(|| request.message.clone()))
    }

    /// Validates a message in protobuf, and reserves the memory for that meanwhile. `format` is the one in which it came.
    pub(crate) fn validate(
        &self,
        format: Format,
        message: &[u8],
        limits: &RecordLimits,
        received_at: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<Validation, IngestError> {
        let held = reservation.bytes();
        self.grow(reservation, held + Validation::working_bytes(message.len()))?;
        let validation = match format {
            Format::Protobuf | Format::Json => codecs::otlp::records::validate(message, limits, received_at),
            Format::RemoteWrite | Format::RemoteWrite2 => codecs::remote_write::validate(message, limits),
        };
        reservation.shrink_to(held);
        Ok(validation?)
    }
}
