//! Applies the operator's rules to a request before it becomes an entry: drops records, and masks secrets in the others.
//!
//! Always true:
//! - for a tenant with rules, nothing of the request as it came is written, not even its hash;
//! - rejected and dropped records are left out of the masked request, and the entry only counts them;
//! - a request that cannot be masked is refused;
//! - a drop rule sees a record as a search does, except that its secrets are not masked yet.
//!
//! Start at [`TenantRules::apply`].

use crate::admission::Ingest;
use crate::entry::OmittedRecords;
use crate::error::IngestError;
use crate::ledger::{AccountView, Protocol, RuleCounts};
use crate::limits::{MASK_GROWTH_MAX, MASK_SPARE_BYTES, REQUEST_BYTES_MAX};
use crate::mask_rules::{DropRule, MaskSettings, NamedRule};
use crate::refused_requests::RefusedRequest;
use crate::request::Format;
use basics::{Reservation, TenantId, TenantName, Timestamp};
use bytes::Bytes;
use codecs::CodecError;
use codecs::deflate::{deflate, deflate_bytes};
use codecs::inflate::Coding;
use codecs::otlp::records::{RecordLimits, Validation};
use filter::limits::SLICE_RECORDS;
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice};
use mask::{MaskError, MaskJob, MaskRule, MaskedRequest, RequestForm, mask_request, mask_text, scratch_bytes};
use model::Telemetry;
use record_store::RecordColumns;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

/// The rules of one tenant and signal, of which there is at least one.
pub(crate) struct TenantRules<'a> {
    ingest: &'a Ingest,
    tenant: TenantId,
    masks: Vec<&'a NamedRule<MaskRule>>,
    drops: Vec<&'a NamedRule<DropRule>>,
    tag_key: &'a RandomState,
}

/// A request in protobuf with its validation.
pub(crate) struct ValidatedRequest {
    /// The format in which it came.
    pub(crate) format: Format,
    pub(crate) coding: Coding,
    /// The body as it goes into the entry.
    pub(crate) raw: Vec<Bytes>,
    pub(crate) message: Bytes,
    pub(crate) validation: Validation,
}

/// What the rules did to a request.
pub(crate) struct MaskOutcome {
    pub(crate) left_out: OmittedRecords,
    pub(crate) counts: RuleCounts,
}

impl Ingest {
    /// The rules that apply to a tenant's requests, if any do.
    pub(crate) fn rules(&self, tenant: TenantId) -> Option<TenantRules<'_>> {
        let MaskSettings { masks, drops, tag_key } = self.settings.mask.as_deref()?;
        let name = self.tenants().name_for(tenant);
        let is_meant =
            |tenants: &[TenantName]| tenants.is_empty() || name.as_ref().is_some_and(|name| tenants.contains(name));
        let masks: Vec<_> = masks.iter().filter(|mask| is_meant(&mask.tenants)).collect();
        let drops =
            drops.iter().filter(|drop| is_meant(&drop.tenants) && Telemetry::from(drop.rule.signal) == self.signal());
        let drops: Vec<_> = drops.collect();
        (!masks.is_empty() || !drops.is_empty()).then_some(TenantRules { ingest: self, tenant, masks, drops, tag_key })
    }

    /// Adds a count of 0 for each rule that applies to a tenant and has matched nothing yet.
    pub fn list_idle_rules(&self, tenant: TenantId, account: &mut AccountView) {
        let Some(rules) = self.rules(tenant) else { return };
        for mask in rules.masks {
            account.by_rule.masked.entry(mask.name.clone()).or_default();
        }
        for drop in rules.drops {
            account.by_rule.dropped.entry(drop.name.clone()).or_default();
        }
    }

    /// True when rules make the admission of this request too slow for the event loop. Drop rules are compiled for each request.
    pub fn has_slow_rules(&self, tenant: TenantId, bytes: u64) -> bool {
        self.rules(tenant).is_some_and(|rules| !rules.drops.is_empty() || bytes > crate::limits::MASK_INLINE_BYTES_MAX)
    }

    /// Records a refused request of this signal.
    pub fn note_refused(&self, tenant: &TenantName, request: RefusedRequest) {
        let path = self.mask_text(request.path);
        let agent = self.mask_text(request.agent);
        let message = self.mask_text(request.message);
        let request = RefusedRequest { path, agent, message, ..request };
        self.ledger().refused_requests().note(tenant, request, self.log().clock.now());
    }

    /// Masks a text that a sender chose, by the rules of all tenants.
    pub(crate) fn mask_text(&self, text: String) -> String {
        let rules: Vec<&MaskRule> =
            self.settings.mask.iter().flat_map(|all| &all.masks).map(|mask| &mask.rule).collect();
        if rules.is_empty() { text } else { mask_text(&rules, &text) }
    }

    /// An error of JSON quotes the name of a field.
    pub(crate) fn mask_error(&self, error: CodecError) -> CodecError {
        match error {
            CodecError::Json { at, field, problem } => CodecError::Json { at, field: self.mask_text(field), problem },
            other => other,
        }
    }
}

impl TenantRules<'_> {
    /// Replaces a request by its masked form. `reservation` covers the request before, and the masked one with its decoded records
    /// afterwards.
    pub(crate) fn apply(
        &self,
        request: ValidatedRequest,
        protocol: Protocol,
        received_at: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<(ValidatedRequest, MaskOutcome), IngestError> {
        let ValidatedRequest { format, coding, raw, message, validation } = request;
        let mut ordinals: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
        let dropped = self.find_dropped(&message, &validation, received_at, &mut ordinals, reservation)?;
        let (format, form) = match format {
            Format::Protobuf if protocol == Protocol::Loki => (format, RequestForm::Loki),
            Format::Protobuf if protocol == Protocol::Zipkin => (format, RequestForm::Zipkin),
            Format::Protobuf | Format::Json => (Format::Protobuf, RequestForm::Otlp(self.ingest.signal())),
            Format::RemoteWrite | Format::RemoteWrite2 => (Format::RemoteWrite, RequestForm::RemoteWrite),
        };
        let MaskedRequest { message: mut masked, counts } = self.rewrite(form, &message, &ordinals, reservation)?;
        drop((raw, message));
        masked.shrink_to_fit();
        let message = Bytes::from(masked);
        let masked_bytes = message.len() as u64;
        reservation.shrink_to(masked_bytes);

        // The verdict is that on the request as it came, although markers may make a record longer.
        let limits =
            RecordLimits { record_bytes_max: u64::MAX, ..crate::decoding::replay_limits(self.ingest.signal()) };
        let masked_validation = self.ingest.validate(format, &message, &limits, received_at, reservation)?;
        assert_eq!(
            masked_validation.received as usize + ordinals.len(),
            validation.received as usize,
            "masking keeps each other record"
        );
        if coding != Coding::Identity {
            self.ingest.grow(reservation, masked_bytes + deflate_bytes(message.len()))?;
        }
        let packed = deflate(coding, &message).map(Bytes::from);
        let held = masked_bytes + packed.as_ref().map_or(0, |packed| packed.len() as u64);
        reservation.shrink_to(held);
        self.ingest.grow(reservation, held + masked_validation.decoding_bytes)?;

        let mut rejected = BTreeMap::new();
        for rejection in &validation.rejected {
            *rejected.entry(rejection.reason).or_default() += 1;
        }
        let left_out = OmittedRecords { rejected, dropped: dropped.iter().sum() };
        let dropped = dropped.into_iter().map(u64::from);
        let counts = RuleCounts { masked: by_name(&self.masks, counts), dropped: by_name(&self.drops, dropped) };
        let raw = vec![packed.unwrap_or_else(|| message.clone())];
        Ok((
            ValidatedRequest { format, coding, raw, message, validation: masked_validation },
            MaskOutcome { left_out, counts },
        ))
    }

    /// Adds the ordinals of dropped records to those of the rejected ones. Returns how many each rule dropped.
    fn find_dropped(
        &self,
        message: &[u8],
        validation: &Validation,
        received_at: Timestamp,
        ordinals: &mut Vec<u32>,
        reservation: &mut Reservation,
    ) -> Result<Vec<u32>, IngestError> {
        let Some(first) = self.drops.first() else { return Ok(Vec::new()) };
        let signal = first.rule.signal;
        let budget = self.ingest.budget();
        let held = reservation.bytes();
        // The decoded columns and their batches exist side by side for a moment.
        self.ingest.grow(reservation, held + validation.decoding_bytes + validation.head_bytes)?;
        let mut decoded = codecs::otlp::records::decode(signal, message, ordinals)?;
        self.ingest.complete(&mut decoded, self.tenant, received_at, validation.head_bytes);
        let kept = crate::decoding::kept_ordinals(validation.received - rejected_count(validation), ordinals);
        let batches = record_store::build_batches(signal, decoded, received_at);
        let guard = QueryGuard::new(self.ingest.log().clock.clone(), Duration::MAX, Arc::default(), budget.clone());
        let queries: Vec<CompiledFilter> = self
            .drops
            .iter()
            .map(|drop| CompiledFilter::compile(&drop.rule.filter).expect("it was compiled before"))
            .collect();
        let mut counts = vec![0; queries.len()];
        for batch in &batches {
            for start in (0..batch.len()).step_by(SLICE_RECORDS) {
                let rows = start..batch.len().min(start + SLICE_RECORDS);
                let sequences = &batch.sequences()[rows.clone()];
                let mut open = RowBitmap::first(rows.len());
                let slice = Slice::new(RecordColumns::from_batch(batch), rows);
                for (compiled, count) in queries.iter().zip(&mut counts) {
                    let found = compiled.matches(slice, open, &guard);
                    let found = found.map_err(|_| IngestError::Memory { limit_bytes: budget.limit_bytes() })?;
                    open = open.retain(|row| !found.has(row));
                    for row in found.rows() {
                        ordinals
                            .push(kept[usize::try_from(sequences[row]).expect("it counts the records of a request")]);
                        *count += 1;
                    }
                }
            }
        }
        drop(batches);
        reservation.shrink_to(held);
        ordinals.sort_unstable();
        Ok(counts)
    }

    /// Reserves a little more than the request for the output, and tries again with twice as much while that is too little.
    fn rewrite(
        &self,
        form: RequestForm,
        message: &[u8],
        left_out: &[u32],
        reservation: &mut Reservation,
    ) -> Result<MaskedRequest, IngestError> {
        let rules: Vec<&MaskRule> = self.masks.iter().map(|mask| &mask.rule).collect();
        let tagger = |secret: &[u8]| self.tag_key.hash_one((self.tenant.0, secret));
        let tagger = (self.ingest.signal() == Telemetry::Metrics).then_some(&tagger as &dyn Fn(&[u8]) -> u64);
        let held = reservation.bytes() + scratch_bytes(message.len());
        let plain_bytes = message.len() as u64;
        let limit_bytes = REQUEST_BYTES_MAX.min(plain_bytes * MASK_GROWTH_MAX + MASK_SPARE_BYTES);
        let mut bytes = limit_bytes.min(plain_bytes + plain_bytes / 8 + MASK_SPARE_BYTES);
        loop {
            self.ingest.grow(reservation, held + bytes)?;
            let bytes_max = usize::try_from(bytes).expect("requests are limited");
            match mask_request(message, &MaskJob { form, rules: &rules, left_out, bytes_max, tagger }) {
                Ok(masked) => return Ok(masked),
                Err(MaskError::Malformed(malformed)) => return Err(CodecError::from(malformed).into()),
                Err(MaskError::TooLong) if bytes == limit_bytes => {
                    return Err(IngestError::TooLargeMasked { limit_bytes });
                }
                Err(MaskError::TooLong) => bytes = limit_bytes.min(2 * bytes),
            }
        }
    }
}

fn rejected_count(validation: &Validation) -> u32 {
    u32::try_from(validation.rejected.len()).unwrap_or(u32::MAX)
}

fn by_name<R>(rules: &[&NamedRule<R>], counts: impl IntoIterator<Item = u64>) -> BTreeMap<Arc<str>, u64> {
    rules.iter().zip(counts).filter(|(_, count)| *count > 0).map(|(rule, count)| (rule.name.clone(), count)).collect()
}

#[cfg(test)]
mod tests;
