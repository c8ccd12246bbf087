//! Counts the tokens of calls to language models. The decoder has chosen the one span of each call that counts.

use super::{Carry, CountedSpan, SpanMeasurement};
use crate::labels::cut;
use crate::limits::LABEL_BYTES_MAX;
use crate::table::counted::{CountedMetric, OTHER, Tier};
use crate::table::{FamilyKind, Table};
use basics::Timestamp;
use model::{ENVIRONMENT_LABELS, ModelCall, TOKEN_TYPES};
use xxhash_rust::xxh3::xxh3_64;

const TOKENS: CountedMetric = ("traces_model_tokens_total", FamilyKind::Counter, "Tokens of calls to language models.");

/// The labels of a series of [`TOKENS`].
#[derive(Clone, Copy)]
struct TokenLabels<'a> {
    environment: &'a str,
    model: &'a str,
    provider: &'a str,
    service: &'a str,
    token_type: &'static str,
}

impl Table {
    /// Counts the tokens of a span, for as many calls as its sampling says.
    pub(super) fn count_tokens(&mut self, span: &CountedSpan<'_>, call: &ModelCall<'_>) {
        for (token_type, count) in TOKEN_TYPES.into_iter().zip(call.tokens).filter(|(_, count)| *count > 0) {
            let labels = TokenLabels {
                environment: &span.service.environment,
                model: cut(call.model, LABEL_BYTES_MAX),
                provider: cut(call.provider, LABEL_BYTES_MAX),
                service: &span.service.label,
                token_type,
            };
            let Some(index) = self.token_series(labels, span.measured.received) else { continue };
            let weighted = SpanMeasurement { weight: span.measured.weight * f64::from(count), ..span.measured };
            // Rounding by the id has no bias, and gives the same in a replay.
            let mut carry = Carry::from_hash(xxh3_64(&span.measured.span.span_id));
            self.count_in(index, &weighted.rounded(&mut carry));
        }
    }

    /// Finds or creates the series with as many of these labels as the service's share allows.
    fn token_series(&mut self, named: TokenLabels<'_>, received: Timestamp) -> Option<u32> {
        let of_service = TokenLabels { model: OTHER, provider: OTHER, ..named };
        let rest = TokenLabels { environment: "", service: OTHER, ..of_service };
        for (tier, labels) in [(Tier::Named, named), (Tier::Service, of_service), (Tier::Rest, rest)] {
            let labels = [
                (ENVIRONMENT_LABELS[0], labels.environment),
                ("model", labels.model),
                ("provider", labels.provider),
                ("service", labels.service),
                ("type", labels.token_type),
            ];
            if let Some([index]) = self.counted_series([TOKENS], &labels, tier, received) {
                return Some(index);
            }
        }
        None
    }
}
