//! Applies rules to a request: decodes it, selects the records of each rule, and writes it again with their changes.

use crate::limits::{OUTPUT_SPARE_BYTES, PARSED_BYTES_PER_BYTE, SELECTION_BYTES};
use crate::record::EditedRecord;
use crate::rule::{Rule, Step};
use crate::selection::{ParsedKeys, Selection, record_index, select};
use crate::steps::{StepError, StepRunner};
use basics::Timestamp;
use codecs::CodecError;
use codecs::limits::{ATTRIBUTES_MAX, RECORDS_MAX, VALUE_DEPTH_MAX};
use codecs::otlp::edit::{Changes, EditError, FieldValue, Verdict, rewrite};
use codecs::otlp::records::{self, RecordLimits, Validation};
use engine::Batch;
use filter::{QueryGuard, Stop};
use log_parser::Bounds;
use mask::MaskRule;
use model::limits::STRUCTURED_BODY_BYTES_MAX;
use model::{DecodedRecords, Signal};
use record_store::RecordColumns;
use std::sync::Arc;
use wording::Wording;

/// The circumstances of a request.
pub struct Context<'a> {
    /// Its signal.
    pub signal: Signal,
    /// When it was received.
    pub received: Timestamp,
    /// The earliest time that the retention keeps.
    pub oldest: Timestamp,
    /// The longest request that rules may make.
    pub bytes_max: usize,
    /// What is masked afterwards. Their secrets are followed into the fields that rules make.
    pub masks: &'a [&'a MaskRule],
    /// Limits queries and regular expressions.
    pub guard: &'a QueryGuard,
    /// Sets the working memory to so many bytes, before they are allocated. False if they are not available.
    pub reserve: &'a mut dyn FnMut(u64) -> bool,
}

/// What rules did to a request.
#[derive(Debug)]
pub struct Outcome {
    /// The request without its rejected and dropped records, and its validation. `None` if it stays as it is.
    pub changed: Option<(Vec<u8>, Validation)>,
    /// The records of the result, if the rules have decoded it and then left it as it was.
    pub records: Option<DecodedRecords>,
    /// One for each rule.
    pub counts: Vec<RuleCount>,
}

/// What one rule did.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RuleCount {
    /// The records that its query selected.
    pub matched: u64,
    /// Those of them that it dropped, or did not keep.
    pub dropped: u64,
    /// Those of them that it left unchanged, because a step failed.
    pub failed: u64,
    /// Why a step failed for one of them.
    pub problem: Option<Wording>,
}

/// Why rules could not be applied. Nothing of the request may be stored then.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// [`Context::reserve`] refused, or the guard ended the work.
    #[error("not enough time or memory to apply the rules")]
    Exhausted,
    /// The result exceeds [`Context::bytes_max`].
    #[error("the rules make the request too large")]
    TooLarge,
    /// The request, or the result, is not valid.
    #[error(transparent)]
    Codec(#[from] CodecError),
}

/// Applies rules of one signal to a request in protobuf.
///
/// # Errors
/// See [`ApplyError`].
pub fn apply(
    rules: &[Arc<Rule>],
    request: &[u8],
    validation: &Validation,
    context: &mut Context<'_>,
) -> Result<Outcome, ApplyError> {
    let mut outcome = Outcome { changed: None, records: None, counts: Vec::with_capacity(rules.len()) };
    while outcome.counts.len() < rules.len() {
        let (request, validation, copy_bytes) = match &outcome.changed {
            Some((changed, validation)) => (changed.as_slice(), validation, changed.capacity() as u64),
            None => (request, validation, 0),
        };
        let rules = &rules[outcome.counts.len()..];
        let selection_bytes = u64::from(validation.received) * (SELECTION_BYTES + rules.len() as u64 / 8);
        let held_bytes = copy_bytes + validation.head_bytes + selection_bytes;
        // The decoded columns, their copy and their batches exist side by side for a moment.
        context.reserve(held_bytes + validation.head_bytes + validation.decoding_bytes)?;
        let decoded = context.decode(request, validation)?;
        let records = decoded.clone();
        let batches = record_store::build_batches(context.signal, decoded, context.received);
        let selection = select(rules, &batches, ParsedKeys::KeepService, context.guard)?;
        if validation.rejected.is_empty() && selection.is_empty() {
            // Only a rule that has selected something can end a pass.
            outcome.counts.resize(outcome.counts.len() + rules.len(), RuleCount::default());
            outcome.records = Some(records);
            break;
        }
        drop(records);
        let mut pass = Pass { rules, request, validation, batches, selection };
        let (changed, counts) = loop {
            match pass.run(held_bytes, context)? {
                Some(written) => break written,
                None => pass.selection = select(rules, &pass.batches, ParsedKeys::MayNameService, context.guard)?,
            }
        };
        drop(pass);
        outcome.counts.extend(counts);
        context.reserve(copy_bytes + changed.capacity() as u64 + Validation::working_bytes(changed.len()))?;
        let validation = context.validate(&changed)?;
        debug_assert!(validation.rejected.is_empty(), "no step makes a record that validation rejects");
        outcome.changed = Some((changed, validation));
    }
    Ok(outcome)
}

impl RuleCount {
    /// Adds what the rule did later.
    pub fn add(&mut self, later: &RuleCount) {
        self.matched += later.matched;
        self.dropped += later.dropped;
        self.failed += later.failed;
        if later.problem.is_some() {
            self.problem.clone_from(&later.problem);
        }
    }
}

impl From<Stop> for ApplyError {
    fn from(_: Stop) -> ApplyError {
        ApplyError::Exhausted
    }
}

impl Context<'_> {
    /// Validates a request whose records were accepted before, so only the limits of its structure apply.
    ///
    /// # Errors
    /// When the request as a whole is invalid.
    pub fn validate(&self, request: &[u8]) -> Result<Validation, CodecError> {
        records::validate(request, &self.limits(), self.received)
    }

    pub(crate) fn limits(&self) -> RecordLimits {
        RecordLimits {
            signal: self.signal.into(),
            records_max: RECORDS_MAX,
            record_bytes_max: u64::MAX,
            attributes_max: ATTRIBUTES_MAX,
            depth_max: VALUE_DEPTH_MAX,
            oldest: Timestamp::MIN,
            newest: Timestamp::MAX,
        }
    }

    /// The accepted records as the store would get them.
    pub(crate) fn decode(&self, request: &[u8], validation: &Validation) -> Result<DecodedRecords, CodecError> {
        let bounds = Bounds { received: self.received, oldest: self.oldest, head_bytes: validation.head_bytes };
        records::decode_and_read(self.signal, request, &validation.rejected_ordinals(), &bounds)
    }

    fn reserve(&mut self, bytes: u64) -> Result<(), ApplyError> {
        if (self.reserve)(bytes) { Ok(()) } else { Err(ApplyError::Exhausted) }
    }
}

/// A changed request, and what each rule of its pass did.
type Written = (Vec<u8>, Vec<RuleCount>);

/// One decoding of a request. `selection` has decided the first of its rules.
struct Pass<'a> {
    rules: &'a [Arc<Rule>],
    request: &'a [u8],
    validation: &'a Validation,
    batches: Vec<Batch>,
    selection: Selection,
}

impl Pass<'_> {
    /// Writes the changed request, and tries again with twice the room while it has too little.
    ///
    /// `None` if the selection has wrongly assumed [`ParsedKeys::KeepService`].
    fn run(&self, held_bytes: u64, context: &mut Context<'_>) -> Result<Option<Written>, ApplyError> {
        let steps = self.rules[..self.selection.rule_count].iter().flat_map(|rule| &rule.steps);
        let only_drops = steps.clone().all(|step| matches!(step, Step::Drop));
        let builds_values = steps.clone().any(Step::parses_keys);
        let parsed_bytes = if builds_values { self.request.len().min(STRUCTURED_BODY_BYTES_MAX) as u64 } else { 0 };
        let masking_bytes = if context.masks.is_empty() { 0 } else { mask::scratch_bytes(self.request.len()) };
        let scratch_bytes = parsed_bytes * PARSED_BYTES_PER_BYTE + masking_bytes;
        let mut bytes = self.request.len() * if only_drops { 1 } else { 3 } + OUTPUT_SPARE_BYTES;
        loop {
            bytes = bytes.min(context.bytes_max.max(self.request.len() + OUTPUT_SPARE_BYTES));
            let copies = if only_drops { 1 } else { 2 };
            context.reserve(held_bytes + scratch_bytes + copies * bytes as u64)?;
            match self.write(bytes, context) {
                Err(ApplyError::TooLarge) if bytes < context.bytes_max => bytes *= 2,
                written => return written,
            }
        }
    }

    fn write(&self, bytes_max: usize, context: &Context<'_>) -> Result<Option<Written>, ApplyError> {
        let mut counts = vec![RuleCount::default(); self.selection.rule_count];
        let mut has_renamed_service = false;
        let mut runner = StepRunner::new(context);
        let mut has_kept_time = false;
        let mut rejected = self.validation.rejected.iter().peekable();
        let mut accepted = self.rows().into_iter().enumerate();
        let mut stop = None;
        let written = rewrite(context.signal, self.request, bytes_max, &mut |sent, changes| {
            let is_rejected = rejected.next_if(|rejection| rejection.ordinal as usize == sent.ordinal).is_some();
            if is_rejected || stop.is_some() || has_renamed_service {
                return Verdict::Omit;
            }
            let (number, (batch, row)) = accepted.next().expect("each accepted record was decoded");
            let mut record =
                EditedRecord { sent, columns: RecordColumns::from_batch(&self.batches[batch]), row, changes };
            for index in self.selection.rules_of(number) {
                let count = &mut counts[index];
                count.matched += 1;
                match runner.run(&self.rules[index].steps, &mut record) {
                    Ok(Verdict::Keep) => {
                        let is_trusted = index + 1 < self.selection.trusting_count
                            && self.rules[index].steps.iter().any(Step::parses_keys);
                        has_renamed_service |= is_trusted && may_name_service(record.changes);
                    }
                    Ok(Verdict::Omit) => {
                        count.dropped += 1;
                        return Verdict::Omit;
                    }
                    Err(StepError::Stopped(reason)) => stop = Some(reason),
                    Err(error) => {
                        count.failed += 1;
                        count.problem.get_or_insert_with(|| error.wording());
                    }
                }
            }
            // Requests that differ only in the times that were sent must stay different, or one would pass for a retry.
            if !has_kept_time && record.time() != record.sent_time() {
                has_kept_time = true;
                if !sent.has_observed_time() {
                    record.changes.observed = Some(record.sent_time());
                }
            }
            Verdict::Keep
        });
        match (stop, written) {
            (Some(stop), _) => Err(stop.into()),
            (None, Ok(changed)) => Ok((!has_renamed_service).then_some((changed, counts))),
            (None, Err(EditError::TooLong)) => Err(ApplyError::TooLarge),
            (None, Err(EditError::Malformed(malformed))) => Err(CodecError::from(malformed).into()),
        }
    }

    /// The batch and the row of each accepted record, in the order of the request.
    fn rows(&self) -> Vec<(usize, usize)> {
        let mut rows = vec![(0, 0); self.selection.record_count()];
        for (index, batch) in self.batches.iter().enumerate() {
            for (row, sequence) in batch.sequences().iter().enumerate() {
                rows[record_index(*sequence)] = (index, row);
            }
        }
        rows
    }
}

/// Whether the collector may read another service from one of the new attributes.
fn may_name_service(changes: &Changes<'_>) -> bool {
    let mut attributes = changes.attributes.values();
    attributes.any(|(key, value)| log_parser::may_name_service(key, matches!(value, FieldValue::Text(_))))
}
