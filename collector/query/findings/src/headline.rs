//! A finding as one line, without its times, and in the past tense once it has ended.
//!
//! Always true:
//! - notifications, commands and the web UI all show these headlines, whose words are in [`wording::finding`];
//! - each number in a headline is a figure of its finding that a search or a PromQL query gives. Figures from the sample are
//!   left out.

use crate::fault::{DetailKind, Fault, FaultKind};
use crate::finding::{Finding, NewPattern};
use infrastructure::Facts;
use model::Amount;
use wording::finding as words;
use wording::{Wording, first_names};

/// Most names that a headline lists.
const NAMES_MAX: usize = 3;
/// Most characters of a message in a headline.
const MESSAGE_CHARACTERS_MAX: usize = 140;
/// A percentile that has grown by a smaller factor does not show a delay.
const GROWTH_MIN: f64 = 1.3;

/// Why a message is a finding.
#[derive(Debug, Clone, Copy)]
pub enum Novelty {
    /// It belongs to an exception that was resolved.
    Returned,
    /// It is new, and at least an error.
    Error,
    /// It is new, and a warning.
    Warning,
}

impl Finding {
    /// What is wrong and where, in English, such as `payment: 87% errors in POST /charges`.
    pub fn headline(&self) -> String {
        self.wording().into()
    }

    /// The headline in each language.
    pub fn wording(&self) -> Wording {
        let finding = match self {
            Finding::Fault(fault) => fault.wording(),
            Finding::Pattern(pattern) => pattern.wording(),
        };
        words::of_service(self.service(), finding)
    }
}

impl NewPattern {
    /// The headline without the service.
    pub fn wording(&self) -> Wording {
        let novelty = match (self.source.is_returned(), self.is_error) {
            (true, _) => Novelty::Returned,
            (false, true) => Novelty::Error,
            (false, false) => Novelty::Warning,
        };
        novelty.wording(&self.message)
    }
}

impl Novelty {
    /// The headline for a message, without the service.
    pub fn wording(self, message: &str) -> Wording {
        let line: String = message.lines().next().unwrap_or("").chars().take(MESSAGE_CHARACTERS_MAX).collect();
        match self {
            Novelty::Returned => words::pattern_returned(line),
            Novelty::Error => words::new_error(line),
            Novelty::Warning => words::new_warning(line),
        }
    }
}

impl Fault {
    /// See [`Finding::headline`].
    pub fn headline(&self) -> String {
        words::of_service(&self.service, self.wording()).into()
    }

    /// The headline without the service.
    pub fn wording(&self) -> Wording {
        let work = self.work(NAMES_MAX);
        let names = first_names(self.detail.as_ref().map_or(&[][..], |detail| &detail.names), NAMES_MAX);
        let value = self.detail.as_ref().map_or(0.0, |detail| detail.value);
        let usual = self.detail.as_ref().map_or(0.0, |detail| detail.before);
        let queue = self.called.as_ref().map(|queue| &queue.name);
        let has_ended = self.until.is_some();
        match self.kind {
            FaultKind::Failure => self.failure(work, names),
            FaultKind::Delay => self.delay(work, names),
            FaultKind::Refusals => self.refusals(work, names),
            FaultKind::Wait => {
                let messages = queue.map_or_else(words::messages, words::messages_in);
                if has_ended { words::waited(messages) } else { words::wait(messages) }
            }
            FaultKind::Missing => match self.detail(DetailKind::MissingLines).and_then(|lines| lines.names.first()) {
                Some(line) => words::stopped_logging(line.lines().next().unwrap_or(""), work),
                None if has_ended => words::skipped(work, names),
                None => words::skips(work, names),
            },
            FaultKind::Silence => {
                let silence = queue.map_or_else(words::no_requests, words::no_messages);
                if self.detail(DetailKind::Sent).is_some() { words::with_sent(value, silence) } else { silence }
            }
            FaultKind::Traffic => {
                let now = per_minute(self.during.affected, self.counted);
                let before = per_minute(self.before.affected, self.baseline);
                words::traffic_fell(format!("{now:.1}"), format!("{before:.1}"))
            }
            FaultKind::Backlog if has_ended => words::ended_backlog(value, names),
            FaultKind::Backlog => words::backlog(value, names),
            FaultKind::Down if has_ended => words::was_down(names),
            FaultKind::Down => words::down(names),
            FaultKind::Cpu => words::cpu(percent(value), names),
            FaultKind::Memory => words::memory(percent(value), names),
            FaultKind::Heap => words::heap(percent(value), names),
            FaultKind::Gc => words::garbage_collection(percent(value), names),
            FaultKind::Pool => words::pool(format!("{value:.0}"), names),
            FaultKind::Threads => words::threads(format!("{value:.0}"), format!("{usual:.0}"), names),
            FaultKind::Workers => words::workers(percent(value), names),
            FaultKind::Breaker => words::named_breaker(names, self.breaker()),
            FaultKind::Instance => words::instances_stopped(value, usual, names),
            FaultKind::DeadLetters => match self.dead_letter() {
                Some(id) => self.with_error(words::known_dead_letter(id, names)),
                None if value < 2.0 => words::dead_letter(names),
                None => words::dead_letters(value, names),
            },
            FaultKind::Infrastructure(_) => self.infrastructure.as_ref().map(Facts::title).unwrap_or_default(),
            FaultKind::Unsettled => words::unsettled(value, names),
        }
    }

    /// The spans that it is about, with at most `names_max` names: `calls to redis`, or `GET /cart for tenant.id=coral`.
    pub fn work(&self, names_max: usize) -> Wording {
        let routes = self.is_of_routes().then(|| words::route(first_names(&self.operations, names_max)));
        let work = match (&self.caller, &self.called, self.detail(DetailKind::Callees)) {
            (Some(caller), ..) => words::calls_from(&caller.name),
            (_, Some(called), _) => words::calls_to(&*called.name),
            (.., Some(callees)) => words::calls_to(first_names(&callees.names, names_max)),
            _ if self.operations.is_empty() => words::requests(),
            _ => first_names(&self.operations, names_max),
        };
        let work = match routes {
            Some(routes) if self.caller.is_some() || self.called.is_some() => words::on_route(work, routes),
            Some(routes) if self.detail(DetailKind::Callees).is_none() => routes,
            Some(_) | None => work,
        };
        match &self.only {
            Some(only) => words::only_for(&only.field, &only.value, work),
            None => work,
        }
    }

    /// What its headline has no room for, one fact a line.
    pub fn remarks(&self) -> Vec<Wording> {
        let mut lines = Vec::new();
        if let Some(step) = self.detail(DetailKind::Frequent) {
            let frequency = if self.until.is_some() { words::ended_step_frequency } else { words::step_frequency };
            lines.push(frequency(percent(step.value), percent(step.before)));
        }
        if self.is_unanswered() {
            lines.extend(self.error.as_ref().map(|error| words::caller_got(self.reporter(), error)));
        }
        lines.extend(self.statement.as_ref().map(words::statement));
        lines
    }

    /// Leads with the reason, since pagers and chats cut a long line.
    fn failure(&self, work: Wording, names: Wording) -> Wording {
        let has_ended = self.until.is_some();
        if self.detail(DetailKind::Messages).is_some() {
            let failing = if has_ended { words::message_kept_failing } else { words::message_keeps_failing };
            return self.with_error(failing(names, work));
        }
        // Uneven sampling would distort the share.
        let figures = if self.is_sampled_unevenly {
            words::error_count(self.during.affected, work)
        } else {
            words::error_share(percent(self.affected_share()), work)
        };
        let reason = if self.detail(DetailKind::ExpiredLeases).is_some() {
            if has_ended { words::leases_expired() } else { words::leases_expire() }
        } else if self.is_of_breaker() {
            self.breaker()
        } else if self.is_unanswered() {
            if has_ended { words::did_not_answer() } else { words::does_not_answer() }
        } else if let Some(error) = &self.error {
            Wording::from(&**error)
        } else if self.detail(DetailKind::Exception).is_some() {
            // An incident file has only the type of an exception.
            names
        } else {
            return figures;
        };
        words::with_reason(reason, figures)
    }

    fn refusals(&self, work: Wording, codes: Wording) -> Wording {
        let share = percent(self.affected_share());
        let refusals = match (self.is_of_breaker(), self.is_sampled_unevenly) {
            (true, true) => words::with_reason(self.breaker(), words::fallback_count(self.during.affected, work)),
            (true, false) => words::with_reason(self.breaker(), words::fallback_share(share, work)),
            (false, true) => words::refused_count(self.during.affected, work, codes),
            (false, false) => words::refused_share(share, work, codes),
        };
        match self.client() {
            Some(client) => words::mostly_for_client(client, refusals),
            None => refusals,
        }
    }

    fn breaker(&self) -> Wording {
        if self.until.is_some() { words::breaker_was_open() } else { words::breaker_open() }
    }

    fn delay(&self, work: Wording, step: Wording) -> Wording {
        let delay = words::slow(work, self.durations());
        match (self.detail(DetailKind::Frequent), self.until) {
            (None, _) => delay,
            (Some(_), None) => words::step_runs_more_often(delay, step),
            (Some(_), Some(_)) => words::step_ran_more_often(delay, step),
        }
    }

    fn with_error(&self, finding: Wording) -> Wording {
        match &self.error {
            Some(error) => words::with_reason(finding, &**error),
            None => finding,
        }
    }

    pub(crate) fn affected_share(&self) -> f64 {
        self.during.affected as f64 / self.during.stats.requests.max(1) as f64
    }

    /// The 95th percentile, unless it has grown little and the median more. If neither has grown, the count of slow spans.
    fn durations(&self) -> Wording {
        let during = &self.during.stats;
        let before = &self.before.stats;
        let median = (during.p50_nanos, before.p50_nanos);
        let tail = (during.p95_nanos, before.p95_nanos);
        let (name, (now, then)) =
            if growth(median) > growth(tail) && growth(tail) < 3.0 { ("p50", median) } else { ("p95", tail) };
        let Some(then) = then else { return words::percentile(name, duration(now.unwrap_or(0))) };
        if let Some(slow) = self.slow_nanos
            && growth((now, Some(then))) < GROWTH_MIN
        {
            return words::slow_spans(self.during.affected, during.requests, Amount::from_nanos(slow));
        }
        words::percentile_change(name, duration(now.unwrap_or(0)), duration(then))
    }
}

/// Divides a current duration by the earlier one. The result is about 0 if either is unknown.
fn growth(durations: (Option<i64>, Option<i64>)) -> f64 {
    let (now, then) = durations;
    now.unwrap_or(0) as f64 / then.unwrap_or(i64::MAX).max(1) as f64
}

/// Converts a count to a rate, over at least one second.
fn per_minute(spans: u64, time: model::TimeRange) -> f64 {
    spans as f64 * 60.0 / time.end.since(time.start).as_secs_f64().max(1.0)
}

fn percent(share: f64) -> String {
    if share < 0.1 { format!("{:.1}%", share * 100.0) } else { format!("{:.0}%", share * 100.0) }
}

/// To three significant digits.
fn duration(nanos: i64) -> Amount {
    let unit = 10i64.pow(nanos.checked_ilog10().unwrap_or(0).saturating_sub(2));
    Amount::from_nanos(nanos.saturating_add(unit / 2) / unit * unit)
}
