//! Applies the operator's rules to a request before it becomes an entry: first the ingestion rules, and then masking.
//!
//! Always true:
//! - nothing of a request with a secret is written as it came, not even its hash. With rules beyond the default, that holds for
//!   every request;
//! - rejected and dropped records are left out of the masked request, and the entry only counts them;
//! - a request that cannot be masked is refused;
//! - an ingestion rule sees a record as a search does, except that its secrets are not masked yet.
//!
//! Start at [`TenantRules::apply`].

use crate::admission::Ingest;
use crate::admission::default_masking::Credentials;
use crate::admission::stages::StagedRequest;
use crate::entry::OmittedRecords;
use crate::error::IngestError;
use crate::ledger::{AccountView, RuleCounts};
use crate::limits::{MASK_GROWTH_MAX, MASK_SPARE_BYTES, REQUEST_BYTES_MAX};
use crate::mask_rules::NamedRule;
use crate::refused_requests::RefusedRequest;
use crate::request::Format;
use basics::{TenantId, TenantName};
use codecs::CodecError;
use codecs::otlp::records::{RecordLimits, Validation};
use filter::QueryGuard;
use ingest_rules::{ActiveRules, ApplyError, Context, Outcome, Rule, RuleCount};
use mask::{MaskError, MaskJob, MaskRule, MaskedRequest, Suspects, mask_request, mask_text, scratch_bytes};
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
    pub(super) fn if_needed(self, request: &mut StagedRequest) -> Result<Option<Self>, IngestError> {
        if !self.rules.is_empty() || !self.is_default_only() {
            return Ok(Some(self));
        }
        let credentials = self.ingest.find_credentials(&self.mask_rules(), request)?;
        Ok(credentials.is_some().then_some(TenantRules { credentials, ..self }))
    }

    /// True if the default preset is the only rule of masking.
    fn is_default_only(&self) -> bool {
        matches!(self.masks[..], [mask] if mask.rule.is_default())
    }

    /// True if the operator has added a rule of masking.
    pub(super) fn has_own_masks(&self) -> bool {
        self.masks.iter().any(|mask| !mask.rule.is_default())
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

    /// Runs the ingestion rules, and then masks the request.
    pub(super) fn apply(mut self, request: &mut StagedRequest) -> Result<MaskOutcome, IngestError> {
        let mut rejected = BTreeMap::new();
        for rejection in &request.validation.rejected {
            *rejected.entry(rejection.reason).or_default() += 1;
        }
        // A time that a rule reads from a line does not show that an equal request is a retry.
        let has_untimed = request.validation.has_untimed;
        let counts = self.run_ingestion_rules(request)?;
        let dropped = u32::try_from(counts.iter().map(|count| count.dropped).sum::<u64>())
            .expect("they are records of a request");
        let ingestion =
            self.rules.iter().map(|rule| rule.name.clone()).zip(counts).filter(|(_, count)| count.matched > 0);
        let counts = RuleCounts { masked: BTreeMap::new(), ingestion: ingestion.collect() };
        let mut outcome = MaskOutcome { left_out: OmittedRecords { rejected, dropped }, counts };
        if self.is_default_only() && self.credentials.is_none() {
            self.credentials = self.ingest.find_credentials(&self.mask_rules(), request)?;
            // Without ingestion rules, only masking leaves out the rejected records that `outcome` counts.
            if self.credentials.is_none() && request.validation.rejected.is_empty() {
                self.masks.clear();
            }
        }
        if !self.masks.is_empty() || request.format != Format::Protobuf {
            request.discard_body();
        }
        if !self.masks.is_empty() {
            let counts = self.mask(request)?;
            for (mask, count) in self.masks.iter().zip(counts).filter(|(_, count)| *count > 0) {
                *outcome.counts.masked.entry(mask.name.clone()).or_default() += count;
            }
        }
        request.validation.has_untimed |= has_untimed && !self.rules.is_empty();
        Ok(outcome)
    }

    /// Returns what each rule did.
    fn run_ingestion_rules(&self, request: &mut StagedRequest) -> Result<Vec<RuleCount>, IngestError> {
        if self.rules.is_empty() {
            return Ok(Vec::new());
        }
        // Following secrets through the steps takes time and memory. The default finds none unless there is a suspect before or after.
        let mut without_masks = None;
        if self.is_default_only() && Suspects::find(&request.message).is_none() {
            let held = request.reservation.bytes();
            let outcome = self.run_steps(&[], request)?;
            if outcome.changed.as_ref().is_none_or(|(changed, _)| Suspects::find(changed).is_none()) {
                without_masks = Some(outcome);
            } else {
                drop(outcome);
                request.reservation.shrink_to(held);
            }
        }
        let Outcome { changed, records, counts } = match without_masks {
            Some(outcome) => outcome,
            None => self.run_steps(&self.mask_rules(), request)?,
        };
        if let Some((changed, validation)) = changed {
            let records_bytes = if records.is_some() { validation.head_bytes } else { 0 };
            let of_records = request.reservation.split_off(records_bytes);
            request.replace(changed, validation);
            request.reservation.absorb(of_records);
        }
        request.records = records;
        Ok(counts)
    }

    /// Afterwards the reservation also covers the outcome.
    fn run_steps(&self, masks: &[&MaskRule], request: &mut StagedRequest) -> Result<Outcome, IngestError> {
        let StagedRequest { message, validation, received_at, reservation, .. } = request;
        let budget = self.ingest.budget();
        let held = reservation.bytes();
        let mut refusal = IngestError::Memory { limit_bytes: budget.limit_bytes() };
        let mut context = Context {
            signal: self.rules[0].signal,
            received: *received_at,
            oldest: self.ingest.limits(self.tenant, *received_at).oldest,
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
        let (changed_bytes, validation) = match &outcome.changed {
            Some((changed, validation)) => (changed.capacity() as u64, validation),
            None => (0, &*validation),
        };
        let records_bytes = if outcome.records.is_some() { validation.head_bytes } else { 0 };
        reservation.shrink_to(held + changed_bytes + records_bytes);
        Ok(outcome)
    }

    /// Returns the number of secrets that each rule has found.
    fn mask(&self, request: &mut StagedRequest) -> Result<Vec<u64>, IngestError> {
        let held = request.reservation.bytes();
        let MaskedRequest { message, counts } = self.rewrite(request)?;
        if message == request.message {
            request.reservation.shrink_to(held);
            return Ok(counts);
        }
        let kept = request.validation.received as usize - request.validation.rejected.len();
        request.replace(message, Validation::default());
        // The verdict is that on the request as it came, although markers may make a record longer.
        let limits =
            RecordLimits { record_bytes_max: u64::MAX, ..crate::decoding::replay_limits(self.ingest.signal()) };
        let StagedRequest { format, message, received_at, reservation, .. } = request;
        request.validation = self.ingest.validate(*format, message, &limits, *received_at, reservation)?;
        assert_eq!(request.validation.received as usize, kept, "masking keeps each other record");
        Ok(counts)
    }

    /// Reserves a little more than the request for the output, and tries again with twice as much while that is too little.
    fn rewrite(&self, request: &mut StagedRequest) -> Result<MaskedRequest, IngestError> {
        let form = self.ingest.request_form(request);
        let left_out = &request.validation.rejected_ordinals();
        let received = request.received_at;
        let StagedRequest { message, reservation, .. } = request;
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
