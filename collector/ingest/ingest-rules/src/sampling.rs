//! Keeps a share of the records.
//!
//! Always true:
//! - the decision is a function of the trace id, so all collectors agree, and a trace and its logs stay together. The traces that
//!   a small share keeps are among those that a larger one keeps;
//! - the id is hashed, so the decision is independent of any sampling in an SDK, and of how ids are made;
//! - a kept record says how many it stands for. A span says it in its `tracestate` too, which the figures of services use.

use crate::record::EditedRecord;
use codecs::otlp::edit::{FieldValue, Verdict};
use model::{SAMPLE_RATE_KEY, Value, sampling_weight};
use std::borrow::Cow;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// OpenTelemetry's threshold is a fraction of 56 bits.
const THRESHOLD_SCALE: f64 = (1u64 << 56) as f64;

#[derive(Debug)]
pub(crate) struct Sampler {
    /// One of so many records is kept.
    pub(crate) rate: f64,
    /// Warnings, errors and failed spans are all kept.
    pub(crate) keeps_problems: bool,
}

impl Sampler {
    pub(crate) fn sample(&self, record: &mut EditedRecord<'_, '_>) -> Verdict {
        if self.keeps_problems && record.may_be_problem() {
            return Verdict::Keep;
        }
        // Of several rules the smallest share counts, also if another collector has applied one of them.
        let earlier_rate = match record.attribute(SAMPLE_RATE_KEY) {
            Some(FieldValue::Other(Value::Double(rate))) if rate > 1.0 => rate,
            _ => 1.0,
        };
        if self.rate <= earlier_rate {
            return Verdict::Keep;
        }
        let draw = match record.trace_id() {
            Some(id) => fraction(xxh3_64(&id)),
            // Equal lines must not share their fate, and a retry must.
            None => {
                let seed = [record.time().0.cast_unsigned(), record.sent.ordinal as u64, earlier_rate.to_bits()];
                let seed = xxh3_64(seed.map(u64::to_le_bytes).as_flattened());
                fraction(xxh3_64_with_seed(record.sent.message, seed)) / earlier_rate
            }
        };
        if draw * self.rate >= 1.0 {
            return Verdict::Omit;
        }
        record
            .changes
            .attributes
            .set(Cow::Borrowed(SAMPLE_RATE_KEY), Some(FieldValue::Other(Value::Double(self.rate))));
        if let Some(state) = record.changes.trace_state.take().map(Cow::Owned).or_else(|| record.sent.trace_state()) {
            record.changes.trace_state = Some(with_weight(&state, sampling_weight(&state) * self.rate / earlier_rate));
        }
        Verdict::Keep
    }
}

fn fraction(hash: u64) -> f64 {
    (hash >> 8) as f64 / THRESHOLD_SCALE
}

/// A `tracestate` whose threshold stands for `weight` spans. Source: OpenTelemetry's "TraceState: Probability Sampling".
fn with_weight(state: &str, weight: f64) -> String {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the weight is at least 1")]
    let kept = ((THRESHOLD_SCALE / weight) as u64).clamp(1, (1 << 56) - 1);
    let mut changed = format!("ot=th:{:014x}", (1 << 56) - kept);
    changed.truncate(changed.trim_end_matches('0').len());
    let members = state.split(',').map(str::trim).filter(|member| !member.is_empty());
    let fields = members.clone().filter_map(|member| member.strip_prefix("ot=")).flat_map(|member| member.split(';'));
    for field in fields.filter(|field| !field.starts_with("th:")) {
        changed.extend([";", field]);
    }
    for member in members.filter(|member| !member.starts_with("ot=")) {
        changed.extend([",", member]);
    }
    changed
}
