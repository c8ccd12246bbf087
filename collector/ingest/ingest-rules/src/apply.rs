//! Applies rules to a request: decodes it, selects the records of each rule, and writes it again with their changes.

use crate::limits::{OUTPUT_SPARE_BYTES, PARSED_BYTES_PER_BYTE, SELECTION_BYTES};
use crate::record::EditedRecord;
use crate::rule::{Rule, Step, Syntax};
use crate::selection::{Selection, record_index, select};
use crate::steps::{StepError, StepRunner};
use basics::Timestamp;
use codecs::CodecError;
use codecs::limits::{ATTRIBUTES_MAX, RECORDS_MAX, VALUE_DEPTH_MAX};
use codecs::otlp::edit::{EditError, Verdict, rewrite};
use codecs::otlp::records::{self, RecordLimits, Validation};
use engine::Batch;
use filter::{QueryGuard, Stop};
use log_parser::Bounds;
use mask::MaskRule;
use model::Signal;
use model::limits::STRUCTURED_BODY_BYTES_MAX;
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
    let mut outcome = Outcome { changed: None, counts: Vec::with_capacity(rules.len()) };
    while outcome.counts.len() < rules.len() {
        let (request, validation, copy_bytes) = match &outcome.changed {
            Some((changed, validation)) => (changed.as_slice(), validation, changed.capacity() as u64),
            None => (request, validation, 0),
        };
        let remaining = &rules[outcome.counts.len()..];
        let held_bytes = copy_bytes + validation.head_bytes + u64::from(validation.received) * SELECTION_BYTES;
        // The decoded columns and their batches exist side by side for a moment.
        context.reserve(held_bytes + validation.decoding_bytes)?;
        let batches = context.decode(request, validation)?;
        let selection = select(remaining, &batches, context.guard)?;
        let rules = &remaining[..selection.rule_count];
        if validation.rejected.is_empty() && selection.rules_of_records.iter().all(|bits| *bits == 0) {
            outcome.counts.resize(outcome.counts.len() + rules.len(), RuleCount::default());
            continue;
        }
        let pass = Pass { rules, request, validation, batches, selection };
        let (changed, counts) = pass.run(held_bytes, context)?;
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

    /// The accepted records as the store would hold them. The sequence of each is its index among them.
    pub(crate) fn decode(&self, request: &[u8], validation: &Validation) -> Result<Vec<Batch>, CodecError> {
        let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
        let mut decoded = records::decode(self.signal, request, &rejected)?;
        if self.signal == Signal::Logs {
            log_parser::fill(
                &mut decoded,
                &Bounds { received: self.received, oldest: self.oldest, head_bytes: validation.head_bytes },
            );
        }
        Ok(record_store::build_batches(self.signal, decoded, self.received))
    }

    fn reserve(&mut self, bytes: u64) -> Result<(), ApplyError> {
        if (self.reserve)(bytes) { Ok(()) } else { Err(ApplyError::Exhausted) }
    }
}

/// The rules that were decided on one decoding of a request.
struct Pass<'a> {
    rules: &'a [Arc<Rule>],
    request: &'a [u8],
    validation: &'a Validation,
    batches: Vec<Batch>,
    selection: Selection,
}

impl Pass<'_> {
    /// Writes the changed request, and tries again with twice the room while it has too little.
    fn run(self, held_bytes: u64, context: &mut Context<'_>) -> Result<(Vec<u8>, Vec<RuleCount>), ApplyError> {
        let steps = self.rules.iter().flat_map(|rule| &rule.steps);
        let only_drops = steps.clone().all(|step| matches!(step, Step::Drop));
        let builds_values =
            steps.clone().any(|step| matches!(step, Step::Parse { syntax: Syntax::Json | Syntax::Logfmt, .. }));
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

    fn write(&self, bytes_max: usize, context: &Context<'_>) -> Result<(Vec<u8>, Vec<RuleCount>), ApplyError> {
        let mut counts = vec![RuleCount::default(); self.rules.len()];
        let mut runner = StepRunner::new(context);
        let mut has_kept_time = false;
        let mut rejected = self.validation.rejected.iter().peekable();
        let mut accepted = self.rows().into_iter().zip(&self.selection.rules_of_records);
        let mut stop = None;
        let written = rewrite(context.signal, self.request, bytes_max, &mut |sent, changes| {
            if rejected.next_if(|rejection| rejection.ordinal as usize == sent.ordinal).is_some() || stop.is_some() {
                return Verdict::Omit;
            }
            let ((batch, row), selected) = accepted.next().expect("each accepted record was decoded");
            let mut record =
                EditedRecord { sent, columns: RecordColumns::from_batch(&self.batches[batch]), row, changes };
            for index in set_bits(*selected) {
                let count = &mut counts[index];
                count.matched += 1;
                match runner.run(&self.rules[index].steps, &mut record) {
                    Ok(Verdict::Keep) => {}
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
            (None, Ok(changed)) => Ok((changed, counts)),
            (None, Err(EditError::TooLong)) => Err(ApplyError::TooLarge),
            (None, Err(EditError::Malformed(malformed))) => Err(CodecError::from(malformed).into()),
        }
    }

    /// The batch and the row of each accepted record, in the order of the request.
    fn rows(&self) -> Vec<(usize, usize)> {
        let mut rows = vec![(0, 0); self.selection.rules_of_records.len()];
        for (index, batch) in self.batches.iter().enumerate() {
            for (row, sequence) in batch.sequences().iter().enumerate() {
                rows[record_index(*sequence)] = (index, row);
            }
        }
        rows
    }
}

/// The positions of the ones in a number, the lowest first.
fn set_bits(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let position = bits.trailing_zeros() as usize;
        bits &= bits.checked_sub(1)?;
        Some(position)
    })
}
