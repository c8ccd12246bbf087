//! Telemetry of individual commands: the live tail, the most requested keys, and spans.
//!
//! The code that serves a client reports each command to its [`Sampler`]. Without viewers this costs only a check of
//! whether the reply was an error or slow.
//!
//! Always true: of the data that clients send, only key names are ever shown.
//!
//! Start at [`Sampler::note`].

mod hot_keys;
mod spans;
pub(crate) mod tail;

use crate::command::{Outcome, RequestSummary};
use crate::limits::{COMMANDS_PER_SPAN, SLOW_COMMAND};
use crate::tenants::clients::Client;
use basics::{Clock, TenantName};
pub(crate) use hot_keys::{HotKeys, KeySampler};
use service::telemetry::TraceContext;
use spans::Spans;
use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
pub(crate) use tail::{Filter, Tail};
use tokio::time::Instant;

/// One command that was completed.
#[derive(Debug, Clone)]
pub(crate) struct CompletedCommand<'a> {
    pub(crate) service: Cow<'a, str>,
    pub(crate) tenant: &'a TenantName,
    pub(crate) summary: &'a RequestSummary,
    pub(crate) outcome: Outcome<'a>,
    pub(crate) took: Duration,
}

/// The shared target of all samplers.
pub(crate) struct CommandTelemetry {
    pub(crate) tail: Tail,
    spans: Spans,
}

impl CommandTelemetry {
    /// `server` names the responding server in spans.
    pub(crate) fn new(server: String, clock: Arc<dyn Clock>) -> CommandTelemetry {
        let spans = Spans::new(server, Arc::clone(&clock));
        CommandTelemetry { tail: Tail::new(clock), spans }
    }

    /// Shows a command to the tail's viewers, and reports its span if it gets one: in the current request's trace, or
    /// in a new one.
    pub(crate) fn show(&self, completed: &CompletedCommand<'_>, is_sampled: bool) {
        self.tail.show(completed);
        if let Some(trace) = TraceContext::current() {
            self.spans.report(completed, &trace);
        } else if (completed.failure().is_some() || is_slow(completed.summary, completed.took))
            && self.spans.has_capacity(Instant::now())
        {
            self.spans.report(completed, &TraceContext::begin());
        } else if is_sampled {
            // Without its weight, the sample would make failures a thousand times too frequent.
            self.spans.report(completed, &TraceContext::begin_one_in(COMMANDS_PER_SPAN));
        }
    }
}

impl CompletedCommand<'_> {
    /// The first word of its error, unless clients expect that error: they probe for features when they connect, run a
    /// script before they load it, and create a group that may exist.
    fn failure(&self) -> Option<&str> {
        let Outcome::Error(word) = self.outcome else { return None };
        let command = self.summary.name().split([' ', '|']).next().unwrap_or_default();
        let is_probe = ["CLIENT", "HELLO", "COMMAND", "CONFIG"].iter().any(|probe| probe.eq_ignore_ascii_case(command));
        let is_expected =
            matches!(word, "NOSCRIPT" | "BUSYGROUP" | "NOPROTO") || (is_probe && matches!(word, "ERR" | "NOPERM"));
        (!is_expected).then_some(word)
    }
}

fn is_slow(summary: &RequestSummary, took: Duration) -> bool {
    took >= SLOW_COMMAND && !summary.may_wait()
}

/// How many to skip until one in `mean` is sampled again; `picked` is how many were sampled so far. It varies, because
/// clients repeat the same commands in the same order.
fn pause(picked: u64, mean: u64) -> u64 {
    (picked.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) % (mean * 2 - 1)
}

/// Sees the commands of one client over RESP.
pub(crate) struct Sampler {
    telemetry: Arc<CommandTelemetry>,
    client: Arc<Client>,
    /// Commands until the next that is sampled.
    until_next: AtomicU64,
    picked: AtomicU64,
}

impl std::fmt::Debug for Sampler {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "Sampler({})", self.client.id)
    }
}

impl Sampler {
    pub(crate) fn new(telemetry: &Arc<CommandTelemetry>, client: &Arc<Client>) -> Sampler {
        // Connections start at different offsets, so that short ones are sampled too.
        let until_next = AtomicU64::new(client.id.wrapping_mul(0x9e37_79b9) % COMMANDS_PER_SPAN);
        Sampler {
            telemetry: Arc::clone(telemetry),
            client: Arc::clone(client),
            until_next,
            picked: AtomicU64::new(client.id),
        }
    }

    /// Whether a viewer wants to see every command.
    pub(crate) fn is_requested(&self) -> bool {
        self.telemetry.tail.is_on()
    }

    /// Samples one command in many, for a span. Call it once per command.
    pub(crate) fn picks(&self) -> bool {
        let left = self.until_next.load(Ordering::Relaxed);
        // Two at once may pick both or none, which is as good.
        self.until_next.store(
            left.checked_sub(1)
                .unwrap_or_else(|| pause(self.picked.fetch_add(1, Ordering::Relaxed), COMMANDS_PER_SPAN)),
            Ordering::Relaxed,
        );
        left == 0
    }

    /// Counts a command for its service.
    pub(crate) fn count(&self, outcome: Outcome<'_>) {
        self.client.with_rules(|rules| rules.count(outcome));
    }

    /// Notes a command that was completed.
    pub(crate) fn note(&self, summary: &RequestSummary, outcome: Outcome<'_>, now: Instant, is_sampled: bool) {
        let took = now.saturating_duration_since(summary.at());
        if is_sampled || self.is_requested() || matches!(outcome, Outcome::Error(_)) || is_slow(summary, took) {
            self.show(summary, outcome, took, is_sampled);
        }
    }

    #[cold]
    fn show(&self, summary: &RequestSummary, outcome: Outcome<'_>, took: Duration, is_sampled: bool) {
        let (service, tenant) = {
            let info = self.client.info();
            match &info.caller {
                Some(caller) => (caller.name.to_string(), caller.tenant.clone()),
                None => (info.name.clone(), TenantName::default_tenant()),
            }
        };
        self.telemetry
            .show(&CompletedCommand { service: service.into(), tenant: &tenant, summary, outcome, took }, is_sampled);
    }
}
