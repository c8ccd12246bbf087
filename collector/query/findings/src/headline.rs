//! A finding as one line of English, without its times, and in the past tense once it has ended. The web UI has its own words for the same facts.
//!
//! Always true: each number in a headline is a figure of its finding that a search or a PromQL query gives. Figures from the
//! sample are left out.

use crate::fault::{DetailKind, Fault, FaultKind};
use crate::finding::Finding;
use infrastructure::Facts;
use model::Amount;

/// Most names that a headline lists.
pub(crate) const NAMES_MAX: usize = 3;
/// Most characters of a message in a headline.
const MESSAGE_CHARACTERS_MAX: usize = 140;
/// A percentile that has grown by a smaller factor does not show a delay.
const GROWTH_MIN: f64 = 1.3;

/// The figures that show a delay.
pub(crate) enum Durations {
    /// No percentile has grown much, so the spans from this duration on are counted.
    SlowSpans { threshold: Amount },
    /// The percentile that has grown, during the fault and before it.
    Percentile { name: &'static str, now: Amount, before: Option<Amount> },
}

impl Finding {
    /// What is wrong and where, such as `payment: 87% errors in POST /charges`.
    pub fn headline(&self) -> String {
        match self {
            Finding::Fault(fault) => fault.headline(),
            Finding::Pattern(pattern) => {
                let kind = match (pattern.source.is_returned(), pattern.is_error) {
                    (true, _) => "resolved exception is back",
                    (false, true) => "new error",
                    (false, false) => "new warning",
                };
                format!("{}: {kind}: {}", pattern.service, first_line(&pattern.message))
            }
        }
    }
}

impl Fault {
    /// See [`Finding::headline`].
    pub fn headline(&self) -> String {
        let during = &self.during;
        let work = self.work();
        let names = self.detail.as_ref().map_or_else(String::new, |detail| listed(&detail.names));
        let value = self.detail.as_ref().map_or(0.0, |detail| detail.value);
        let usual = self.detail.as_ref().map_or(0.0, |detail| detail.before);
        let queue = self.called.as_ref().map(|queue| &queue.name);
        let what = match self.kind {
            FaultKind::Failure => self.failure(&work, &names),
            FaultKind::Delay if self.detail(DetailKind::Frequent).is_some() => {
                format!("{work} slow ({}): {names} {} more often", self.format_durations(), self.tense("runs", "ran"))
            }
            FaultKind::Delay => format!("{work} slow ({})", self.format_durations()),
            FaultKind::Refusals => format!("{} in {work} (status {names})", self.format_affected("refused")),
            FaultKind::Wait => {
                let place = queue.map_or_else(String::new, |name| format!(" in {name}"));
                format!("messages{place} {} long for it", self.tense("wait", "waited"))
            }
            FaultKind::Missing if self.detail(DetailKind::MissingLines).is_some() => {
                let first = self
                    .detail
                    .iter()
                    .flat_map(|detail| &detail.names)
                    .next()
                    .map_or("", |line| line.lines().next().unwrap_or(""));
                format!("{work} stopped logging \"{first}\"")
            }
            FaultKind::Missing => format!("{work} {} {names}", self.tense("skips", "skipped")),
            FaultKind::Silence => {
                let handled = queue.map_or_else(|| "no requests".to_owned(), |name| format!("no messages from {name}"));
                let sent = self.detail(DetailKind::Sent).map_or_else(String::new, |_| format!("; {value} sent to it"));
                format!("{handled} handled{sent}")
            }
            FaultKind::Traffic => {
                let now = per_minute(during.affected, self.counted);
                let before = per_minute(self.before.affected, self.baseline);
                format!("traffic fell to {now:.1} requests a minute, was {before:.1}")
            }
            FaultKind::Backlog => format!("{value} messages {} in {names}", self.tense("waiting", "were waiting")),
            FaultKind::Down => format!("{names} {} be scraped", self.tense("cannot", "could not")),
            FaultKind::Cpu => format!("CPU at {} of its limit in {names}", percent(value)),
            FaultKind::Memory => format!("memory at {} of its limit in {names}", percent(value)),
            FaultKind::Heap => format!("heap at {} of its limit after garbage collection in {names}", percent(value)),
            FaultKind::Gc => format!("{} of the time spent in garbage collection in {names}", percent(value)),
            FaultKind::Pool => format!("connection pool exhausted in {names}, with {value:.0} waiting"),
            FaultKind::Threads => format!("{value:.0} threads in {names}, was {usual:.0}"),
            FaultKind::Workers => format!("request threads {} busy in {names}", percent(value)),
            FaultKind::Instance => format!("{value} of {usual} instances stopped ({names})"),
            FaultKind::DeadLetters => match self.dead_letter() {
                Some(id) => self.with_reason(format!("message {id} from {names} became a dead letter")),
                None if value < 2.0 => format!("a message from {names} became a dead letter"),
                None => format!("{value} messages from {names} became dead letters within two minutes"),
            },
            FaultKind::Infrastructure(_) => self.infrastructure.as_ref().map(Facts::title).unwrap_or_default(),
            FaultKind::Unsettled => {
                format!("no message from {names} acknowledged, and {value} redelivered within a minute")
            }
        };
        format!("{}: {what}", self.service)
    }

    /// What its headline has no room for, one fact a line.
    pub fn remarks(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(step) = self.detail(DetailKind::Frequent) {
            let verb = self.tense("runs", "ran");
            lines.push(format!(
                "the step {verb} in {} of sampled requests, was {}",
                percent(step.value),
                percent(step.before)
            ));
        }
        if self.is_unanswered() {
            lines.extend(self.error.as_ref().map(|error| format!("{} got {error}", self.reporter())));
        }
        lines.extend(self.statement.as_ref().map(|statement| format!("statement: {statement}")));
        lines
    }

    /// Leads with the reason, since pagers and chats cut a long line.
    fn failure(&self, work: &str, names: &str) -> String {
        let figures = format!("{} in {work}", self.format_affected("errors"));
        let reason = if self.detail(DetailKind::Messages).is_some() {
            return self.with_reason(format!("message {names} {} failing in {work}", self.tense("keeps", "kept")));
        } else if self.detail(DetailKind::ExpiredLeases).is_some() {
            self.tense("leases expire before messages are settled", "leases expired before messages were settled")
        } else if self.is_unanswered() {
            self.tense("does not answer", "did not answer")
        } else if let Some(error) = &self.error {
            error
        } else {
            return figures;
        };
        format!("{reason} — {figures}")
    }

    pub(crate) fn with_reason(&self, what: String) -> String {
        match &self.error {
            Some(error) => format!("{what} — {error}"),
            None => what,
        }
    }

    fn tense(&self, ongoing: &'static str, ended: &'static str) -> &'static str {
        if self.until.is_none() { ongoing } else { ended }
    }

    /// Writes the affected spans as a share, or as a count if uneven sampling would distort the share.
    fn format_affected(&self, noun: &str) -> String {
        if self.is_sampled_unevenly {
            format!("{} {noun}", self.during.affected)
        } else {
            format!("{} {noun}", percent(self.affected_share()))
        }
    }

    pub(crate) fn affected_share(&self) -> f64 {
        self.during.affected as f64 / self.during.stats.requests.max(1) as f64
    }

    fn work(&self) -> String {
        let work = match (&self.caller, &self.called, self.detail(DetailKind::Callees)) {
            (Some(caller), ..) => format!("calls from {}", caller.name),
            (_, Some(called), _) => format!("calls to {}", called.name),
            (.., Some(callees)) => format!("calls to {}", listed(&callees.names)),
            _ if self.operations.is_empty() => "requests".to_owned(),
            _ => listed(&self.operations),
        };
        self.only.as_ref().map_or(work.clone(), |only| format!("{work} for {}={}", only.field, only.value))
    }

    fn format_durations(&self) -> String {
        match self.durations() {
            Durations::SlowSpans { threshold } => {
                format!("{} of {} took {threshold} or more", self.during.affected, self.during.stats.requests)
            }
            Durations::Percentile { name, now, before: Some(before) } => format!("{name} {now}, was {before}"),
            Durations::Percentile { name, now, before: None } => format!("{name} {now}"),
        }
    }

    /// The 95th percentile, unless it has grown little and the median more. If neither has grown, the count of slow spans.
    pub(crate) fn durations(&self) -> Durations {
        let during = &self.during.stats;
        let before = &self.before.stats;
        let median = (during.p50_nanos, before.p50_nanos);
        let tail = (during.p95_nanos, before.p95_nanos);
        let (name, (now, then)) =
            if growth(median) > growth(tail) && growth(tail) < 3.0 { ("p50", median) } else { ("p95", tail) };
        if let Some(slow) = self.slow_nanos
            && growth((now, then)) < GROWTH_MIN
            && then.is_some()
        {
            return Durations::SlowSpans { threshold: Amount::from_nanos(slow) };
        }
        Durations::Percentile { name, now: duration(now.unwrap_or(0)), before: then.map(duration) }
    }
}

/// As much of a message as a headline shows.
pub(crate) fn first_line(message: &str) -> String {
    message.lines().next().unwrap_or("").chars().take(MESSAGE_CHARACTERS_MAX).collect()
}

/// Divides a current duration by the earlier one. The result is about 0 if either is unknown.
fn growth(durations: (Option<i64>, Option<i64>)) -> f64 {
    let (now, then) = durations;
    now.unwrap_or(0) as f64 / then.unwrap_or(i64::MAX).max(1) as f64
}

/// Converts a count to a rate, over at least one second.
pub(crate) fn per_minute(spans: u64, time: model::TimeRange) -> f64 {
    spans as f64 * 60.0 / time.end.since(time.start).as_secs_f64().max(1.0)
}

fn listed(names: &[Box<str>]) -> String {
    let shown = names.iter().take(NAMES_MAX).map(|name| &**name).collect::<Vec<_>>().join(", ");
    if names.len() > NAMES_MAX { format!("{shown} and others") } else { shown }
}

pub(crate) fn percent(share: f64) -> String {
    if share < 0.1 { format!("{:.1}%", share * 100.0) } else { format!("{:.0}%", share * 100.0) }
}

/// To three significant digits.
fn duration(nanos: i64) -> Amount {
    let unit = 10i64.pow(nanos.checked_ilog10().unwrap_or(0).saturating_sub(2));
    Amount::from_nanos(nanos.saturating_add(unit / 2) / unit * unit)
}
