//! Spans of commands: a sample, plus those that failed or were slow. They show the cache and its latency among what
//! services call. A span of the sample states in its trace state how many commands it stands for.
//!
//! The Redis protocol carries no trace context, so its spans start new traces. Over HTTP a span joins the caller's
//! trace.

use super::CompletedCommand;
use crate::command::Outcome;
use crate::limits::NOTABLE_SPANS_PER_SECOND;
use basics::Clock;
use parking_lot::Mutex;
use service::telemetry::{SpanKind, SpanReport, TraceContext};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

pub(super) struct Spans {
    server: String,
    clock: Arc<dyn Clock>,
    /// Spans created in the current second because their commands failed or were slow.
    notable: Mutex<(Option<Instant>, u32)>,
}

impl Spans {
    pub(super) fn new(server: String, clock: Arc<dyn Clock>) -> Spans {
        Spans { server, clock, notable: Mutex::default() }
    }

    /// Whether one more failed or slow command may get a span. When a backend is down, all commands fail.
    pub(super) fn has_capacity(&self, now: Instant) -> bool {
        let mut notable = self.notable.lock();
        if notable.0.is_none_or(|since| now.saturating_duration_since(since) >= Duration::from_secs(1)) {
            *notable = (Some(now), 0);
        }
        notable.1 = notable.1.saturating_add(1);
        notable.1 <= NOTABLE_SPANS_PER_SECOND
    }

    /// Reports the span of a command that has ended at this moment.
    pub(super) fn report(&self, completed: &CompletedCommand<'_>, trace: &TraceContext) {
        let name = completed.summary.name();
        let Some(span) = SpanReport::below(trace, SpanKind::Client, name) else { return };
        let mut span = span
            .with("db.system.name", "redis")
            .with("db.operation.name", name)
            .with("server.address", self.server.clone())
            .with("service", completed.service.to_string())
            .with("cache.outcome", completed.outcome.name().to_owned());
        if let Some(namespace) = completed.summary.namespace() {
            span = span.with("db.namespace", namespace.to_owned());
        }
        if let Outcome::Error(word) = completed.outcome {
            span = span.with("db.response.status_code", word.to_owned());
        }
        if let Some(word) = completed.failure() {
            span = span.with("error.type", word.to_owned()).failed(word);
        }
        let ended = self.clock.now();
        span.report(completed.tenant, ended.saturating_sub(completed.took), ended);
    }
}

#[cfg(test)]
mod tests;
