//! Applies the operator's rules to a request before it becomes an entry: first the ingestion rules, and then masking.
//!
//! Always true:
//! - nothing of a request with a secret is written as it came, not even its hash. With rules beyond the default, that holds for
//!   every request;
//! - rejected and dropped records are left out of the masked request, and the entry only counts them;
//! - a request that cannot be masked is refused;
//! - an ingestion rule sees a record as a search does, except that its secrets are not masked yet, and that a level which
//!   only its sender's earlier lines show is not known yet.
//!
//! Start at [`TenantRules::apply`].

use crate::admission::Ingest;
use crate::admission::default_masking::{Credentials, rejected_ordinals};
use crate::entry::OmittedRecords;
use crate::error::IngestError;
use crate::ledger::{AccountView, Protocol, RuleCounts};
use crate::limits::{MASK_GROWTH_MAX, MASK_SPARE_BYTES, REQUEST_BYTES_MAX};
use crate::mask_rules::NamedRule;
use crate::refused_requests::RefusedRequest;
use crate::request::Format;
use basics::{Reservation, TenantId, TenantName, Timestamp};
use bytes::Bytes;
use codecs::CodecError;
use codecs::deflate::{deflate, deflate_bytes};
use codecs::inflate::Coding;
use codecs::otlp::records::{RecordLimits, Validation};
use filter::QueryGuard;
use ingest_rules::{ActiveRules, ApplyError, Context, Outcome, Rule};
use mask::{
    MaskError, MaskJob, MaskRule, MaskedRequest, RequestForm, Suspects, mask_request, mask_text, scratch_bytes,
};
use model::Telemetry;
use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

/// The rules of one tenant and signal, of which there is at least one.
pub(crate) struct TenantRules<'a> {
    ingest: &'a Ingest,
    tenant: TenantId,
    masks: Vec<&'a NamedRule>,
    rules: Vec<Arc<Rule>>,
    /// What [`TenantRules::if_needed`] has found in the request.
    credentials: Option<Credentials>,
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
        if self.settings.rules.is_empty() && self.settings.mask.is_none() {
            return None;
        }
        let name = self.tenants().name_for(tenant);
        let mut rules = self.settings.rules.for_tenant(name.as_ref());
        rules.retain(|rule| Telemetry::from(rule.signal) == self.signal());
        let mut masks: Vec<_> = self.settings.mask.iter().flat_map(|settings| &settings.masks).collect();
        masks.retain(|mask| mask.tenants.is_empty() || name.as_ref().is_some_and(|name| mask.tenants.contains(name)));
        let has_any = !masks.is_empty() || !rules.is_empty();
        has_any.then_some(TenantRules { ingest: self, tenant, masks, rules, credentials: None })
    }

    /// The ingestion rules of all tenants and signals.
    pub fn active_rules(&self) -> &Arc<ActiveRules> {
        &self.settings.rules
    }

    /// Adds a count of 0 for each configured rule that applies to a tenant and has matched nothing yet.
    pub fn list_idle_rules(&self, tenant: TenantId, account: &mut AccountView) {
        let Some(rules) = self.rules(tenant) else { return };
        for mask in rules.masks.iter().filter(|mask| !mask.rule.is_default()) {
            account.by_rule.masked.entry(mask.name.clone()).or_default();
        }
        for rule in rules.rules {
            account.by_rule.ingestion.entry(rule.name.clone()).or_default();
        }
    }

    /// True when rules make the admission of this request too slow for the event loop. Their queries are compiled for each request.
    pub fn has_slow_rules(&self, tenant: TenantId, bytes: u64) -> bool {
        let Some(rules) = self.rules(tenant) else { return false };
        !rules.rules.is_empty() || (!rules.is_default_only() && bytes > crate::limits::MASK_INLINE_BYTES_MAX)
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
    /// These rules, unless they are only the default preset and the request has no credential.
    pub(crate) fn if_needed(
        self,
        form: RequestForm,
        message: &[u8],
        validation: &Validation,
        reservation: &mut Reservation,
    ) -> Result<Option<Self>, IngestError> {
        if !self.rules.is_empty() || !self.is_default_only() {
            return Ok(Some(self));
        }
        let credentials = self.ingest.find_credentials(&self.mask_rules(), form, message, validation, reservation)?;
        Ok(credentials.is_some().then_some(TenantRules { credentials, ..self }))
    }

    /// True if the default preset is the only rule of masking.
    fn is_default_only(&self) -> bool {
        matches!(self.masks[..], [mask] if mask.rule.is_default())
    }

    fn mask_rules(&self) -> Vec<&MaskRule> {
        self.masks.iter().map(|mask| &mask.rule).collect()
    }

    /// The marker of a field that is masked by its name, whatever its value is.
    pub(crate) fn marker_for(&self, key: &str) -> Option<&'static str> {
        let mut is_masked = false;
        for mask in self.masks.iter().filter(|mask| !mask.rule.is_default()) {
            mask::secrets_in_field(&[&mask.rule], key, "any value", &mut |_| is_masked = true);
        }
        is_masked.then_some(mask::MARKER)
    }

    /// Replaces a request by its masked form. `reservation` covers the request before, and the masked one with its decoded records
    /// afterwards.
    pub(crate) fn apply(
        mut self,
        request: ValidatedRequest,
        protocol: Protocol,
        received_at: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<(ValidatedRequest, MaskOutcome), IngestError> {
        let ValidatedRequest { format, mut coding, raw, mut message, mut validation } = request;
        let mut rejected = BTreeMap::new();
        for rejection in &validation.rejected {
            *rejected.entry(rejection.reason).or_default() += 1;
        }
        // A time that a rule reads from a line does not show that an equal request is a retry.
        let has_untimed = validation.has_untimed;
        let Outcome { changed, counts } = self.run_ingestion_rules(&message, &validation, received_at, reservation)?;
        let dropped = u32::try_from(counts.iter().map(|count| count.dropped).sum::<u64>())
            .expect("they are records of a request");
        let ingestion =
            self.rules.iter().map(|rule| rule.name.clone()).zip(counts).filter(|(_, count)| count.matched > 0);
        let counts = RuleCounts { masked: BTreeMap::new(), ingestion: ingestion.collect() };
        let mut outcome = MaskOutcome { left_out: OmittedRecords { rejected, dropped }, counts };
        let form = self.ingest.request_form(format, protocol);
        if self.is_default_only() && self.credentials.is_none() {
            let (message, validation) = match &changed {
                Some((changed, validation)) => (changed.as_slice(), validation),
                None => (&*message, &validation),
            };
            let credentials =
                self.ingest.find_credentials(&self.mask_rules(), form, message, validation, reservation)?;
            // Without ingestion rules, only masking leaves out the rejected records that `outcome` counts.
            if credentials.is_none() && (!self.rules.is_empty() || validation.rejected.is_empty()) {
                self.masks.clear();
            }
            self.credentials = credentials;
        }
        if changed.is_none() && self.masks.is_empty() && format == Format::Protobuf {
            self.ingest.grow(reservation, reservation.bytes() + validation.decoding_bytes)?;
            return Ok((ValidatedRequest { format, coding, raw, message, validation }, outcome));
        }
        drop(raw);
        if let Some((mut changed, changed_validation)) = changed {
            changed.shrink_to_fit();
            message = Bytes::from(changed);
            validation = changed_validation;
            reservation.shrink_to(message.len() as u64);
        }
        let format = if format.is_remote_write() { Format::RemoteWrite } else { Format::Protobuf };
        if !self.masks.is_empty() {
            let ordinals = rejected_ordinals(&validation);
            let MaskedRequest { message: mut masked, counts } =
                self.rewrite(form, &message, &ordinals, received_at, reservation)?;
            for (mask, count) in self.masks.iter().zip(counts).filter(|(_, count)| *count > 0) {
                *outcome.counts.masked.entry(mask.name.clone()).or_default() += count;
            }
            drop(message);
            masked.shrink_to_fit();
            message = Bytes::from(masked);
            reservation.shrink_to(message.len() as u64);

            // The verdict is that on the request as it came, although markers may make a record longer.
            let limits =
                RecordLimits { record_bytes_max: u64::MAX, ..crate::decoding::replay_limits(self.ingest.signal()) };
            let kept = validation.received as usize - ordinals.len();
            validation = self.ingest.validate(format, &message, &limits, received_at, reservation)?;
            assert_eq!(validation.received as usize, kept, "masking keeps each other record");
        }
        validation.has_untimed |= has_untimed && !self.rules.is_empty();
        // Compressing again takes longer than the masking did. It pays only if the entry leaves this machine.
        if self.credentials.is_some() && format == Format::Protobuf && !self.ingest.log().has_remote_readers() {
            coding = Coding::Identity;
        }
        let raw = vec![self.compress(coding, &message, reservation)?];
        self.ingest.grow(reservation, reservation.bytes() + validation.decoding_bytes)?;
        Ok((ValidatedRequest { format, coding, raw, message, validation }, outcome))
    }

    /// Afterwards `reservation` also covers the changed request.
    fn run_ingestion_rules(
        &self,
        message: &[u8],
        validation: &Validation,
        received: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<Outcome, IngestError> {
        // Following secrets through the steps takes time and memory. The default finds none unless there is a suspect before or after.
        if self.is_default_only() && !self.rules.is_empty() && Suspects::find(message).is_none() {
            let held = reservation.bytes();
            let outcome = self.run_steps(&[], message, validation, received, reservation)?;
            if outcome.changed.as_ref().is_none_or(|(changed, _)| Suspects::find(changed).is_none()) {
                return Ok(outcome);
            }
            drop(outcome);
            reservation.shrink_to(held);
        }
        self.run_steps(&self.mask_rules(), message, validation, received, reservation)
    }

    fn run_steps(
        &self,
        masks: &[&MaskRule],
        message: &[u8],
        validation: &Validation,
        received: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<Outcome, IngestError> {
        let Some(first) = self.rules.first() else { return Ok(Outcome { changed: None, counts: Vec::new() }) };
        let budget = self.ingest.budget();
        let held = reservation.bytes();
        let mut refusal = IngestError::Memory { limit_bytes: budget.limit_bytes() };
        let mut context = Context {
            signal: first.signal,
            received,
            oldest: self.ingest.limits(self.tenant, received).oldest,
            bytes_max: usize::try_from(REQUEST_BYTES_MAX).expect("requests fit in memory"),
            masks,
            guard: &QueryGuard::new(self.ingest.log().clock.clone(), Duration::MAX, Arc::default(), budget.clone()),
            reserve: &mut |bytes| {
                reservation.shrink_to(held + bytes);
                self.ingest.grow(reservation, held + bytes).map_err(|error| refusal = error).is_ok()
            },
        };
        let outcome =
            ingest_rules::apply(&self.rules, message, validation, &mut context).map_err(|error| match error {
                ApplyError::Exhausted => refusal,
                ApplyError::TooLarge => IngestError::TooLargeMasked { limit_bytes: REQUEST_BYTES_MAX },
                ApplyError::Codec(error) => error.into(),
            })?;
        reservation.shrink_to(held + outcome.changed.as_ref().map_or(0, |(changed, _)| changed.capacity() as u64));
        Ok(outcome)
    }

    /// The body of the entry. `reservation` covers the message before, and the body too afterwards.
    fn compress(&self, coding: Coding, message: &Bytes, reservation: &mut Reservation) -> Result<Bytes, IngestError> {
        let held = reservation.bytes();
        if coding != Coding::Identity {
            self.ingest.grow(reservation, held + deflate_bytes(message.len()))?;
        }
        let packed = deflate(coding, message).map(Bytes::from);
        reservation.shrink_to(held + packed.as_ref().map_or(0, |packed| packed.len() as u64));
        Ok(packed.unwrap_or_else(|| message.clone()))
    }

    /// Reserves a little more than the request for the output, and tries again with twice as much while that is too little.
    fn rewrite(
        &self,
        form: RequestForm,
        message: &[u8],
        left_out: &[u32],
        received: Timestamp,
        reservation: &mut Reservation,
    ) -> Result<MaskedRequest, IngestError> {
        let rules = self.mask_rules();
        let settings = self.ingest.settings.mask.as_ref().expect("the masks are taken from them");
        let tagger = |secret: &[u8]| settings.tag_key.hash_one((self.tenant.0, secret));
        let tagger = (self.ingest.signal() == Telemetry::Metrics).then_some(&tagger as &dyn Fn(&[u8]) -> u64);
        let suspects = self.credentials.as_ref().map(|found| &found.suspects);
        let scratch = self.credentials.as_ref().map_or(scratch_bytes(message.len()), |found| found.scratch_bytes);
        let held = reservation.bytes() + scratch;
        let plain_bytes = message.len() as u64;
        let limit_bytes = REQUEST_BYTES_MAX.min(plain_bytes * MASK_GROWTH_MAX + MASK_SPARE_BYTES);
        let mut bytes = limit_bytes.min(plain_bytes + plain_bytes / 8 + MASK_SPARE_BYTES);
        loop {
            self.ingest.grow(reservation, held + bytes)?;
            let bytes_max = usize::try_from(bytes).expect("requests are limited");
            match mask_request(
                message,
                &MaskJob { form, rules: &rules, left_out, bytes_max, tagger, suspects, received: Some(received) },
            ) {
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

#[cfg(test)]
mod tests;
