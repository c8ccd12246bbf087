//! Looks for findings in the background, tracks their incidents, and sends an alert for each.
//!
//! Always true:
//! - a change of an incident is synced before its notification leaves. If the disk fails, the notification leaves anyway;
//! - all tenants together take at most one part in [`REST_FACTOR`] of a core while they are calm, and one in
//!   [`URGENT_REST_FACTOR`] otherwise. Within that, incidents never make the looks rarer;
//! - a look examines all candidates. When that is too much, or incidents are too many, the [`shortfall`] is an alert itself;
//! - of several collectors on one ClickHouse, the holder of a lease looks and notifies.

mod shortfall;

use super::lease::{Lease, Need, Role};
use super::{Evaluator, TIMEOUT_MIN};
use crate::incidents::{AlertContext, IncidentEvent, IncidentRecord, StoredIncident, build_alert, incident_labels};
use crate::notifier::AlertBatch;
use basics::{TenantId, TenantName, Timestamp, error_chain};
use executor::QueryGuard;
use findings::{FindingsRequest, FindingsSources, Severity, TrackedIncident, Watch, Watcher};
use model::TimeRange;
use service::{StopFlag, timers};
use shortfall::Shortfall;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// How often to check whether a look or a notification is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest time between two looks at a tenant.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// A tenant rests this many times the CPU time of a look without incidents, and at least the second factor times that of its
/// last look. Only the second applies before the look that may open an incident.
const REST_FACTOR: u32 = 100;
const URGENT_REST_FACTOR: u32 = 10;
/// A look that takes less does not count among those that share the time.
const CHEAP_CHECK: Duration = Duration::from_millis(5);
/// The range of a look, and its time limit.
const CHECK_RANGE: Duration = Duration::from_secs(15 * 60);
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// Data is live once it has been at most this old for this long.
const FRESH: Duration = Duration::from_secs(60);
/// The figures of an open incident are saved this often.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);
/// The wait for ClickHouse counts as CPU time divided by this, so that looks keep it busy for at most a tenth of the time.
const WAIT_DIVISOR: u32 = 10;
/// Alerts are resent this often, as those of rules are, and an end for this long: longer while a receiver is away.
const RESEND_INTERVAL: Duration = Duration::from_secs(60);
const END_RESENT: Duration = Duration::from_secs(15 * 60);

/// The thread that watches findings.
pub struct IncidentWatcher {
    evaluator: Evaluator,
    is_notifying: bool,
    lease: Option<Lease>,
    tenants: BTreeMap<TenantName, WatchedTenant>,
}

#[derive(Default)]
struct WatchedTenant {
    watcher: Watcher,
    check_at: Duration,
    /// The CPU time of the last look.
    cost: Duration,
    /// The same for the last look that had no incident to examine.
    calm_cost: Duration,
    has_incidents: bool,
    /// Since when its data has been fresh, and whether that has ever lasted.
    fresh_since: Option<Timestamp>,
    is_live: bool,
    is_record_failing: bool,
    shortfall: Shortfall,
    /// The incidents that were last sent, and when they are resent.
    sent: Vec<SentState>,
    resend_at: Duration,
}

/// An incident is sent at once when any of this changes.
#[derive(PartialEq)]
struct SentState {
    id: String,
    notices: usize,
    closed: Option<Timestamp>,
    acknowledged: Option<Timestamp>,
}

impl WatchedTenant {
    fn note_cost(&mut self, cost: Duration) {
        self.cost = cost;
        if !self.has_incidents {
            self.calm_cost = cost;
        }
    }

    /// The time until its next look, if it were the only tenant. The tenth fault is as urgent as the first.
    fn rest(&self) -> Duration {
        let least = self.cost.saturating_mul(URGENT_REST_FACTOR);
        if self.watcher.is_pending() {
            least
        } else {
            least.max(self.calm_cost.min(self.cost).saturating_mul(REST_FACTOR))
        }
    }
}

impl IncidentWatcher {
    pub(super) fn new(evaluator: Evaluator, is_notifying: bool) -> IncidentWatcher {
        IncidentWatcher { evaluator, is_notifying, lease: None, tenants: BTreeMap::new() }
    }

    /// Makes it work only while it holds this lease. A collector that sends notifications outranks one that does not.
    pub fn share(&mut self, lease: Lease) {
        lease.set_need(Need::Rank(u8::from(self.is_notifying && self.evaluator.receivers.counts().next().is_some())));
        self.lease = Some(lease);
    }

    /// Watches all tenants on the calling thread, until `stop` is set.
    pub fn run(mut self, stop: &StopFlag) {
        let check_interval = timers::scaled(CHECK_INTERVAL);
        while !stop.wait(timers::scaled(POLL_INTERVAL)) {
            if self.lease.as_mut().is_some_and(|lease| lease.poll().0 == Role::Follower) {
                self.evaluator.book.incidents.forget_unsaved();
                continue;
            }
            // The process logs about its notifications, so it must not be notified of its own logs.
            for (name, id) in
                self.evaluator.tenants.all().into_iter().filter(|(name, _)| *name != TenantName::self_tenant())
            {
                let now = self.evaluator.clock.monotonic();
                let mut watched = self
                    .tenants
                    .remove(&name)
                    .unwrap_or_else(|| WatchedTenant { check_at: now + check_interval, ..WatchedTenant::default() });
                // During the replay, missing data would look like a silence.
                if now >= watched.check_at && !self.evaluator.ingest.is_replaying() && !stop.is_set() {
                    let begun = self.cpu_time();
                    if catch_unwind(AssertUnwindSafe(|| self.check(&name, id, &mut watched, stop))).is_err() {
                        tracing::error!(tenant = %name, "a look for findings has panicked; incidents may be missed");
                    }
                    self.record(&name, &mut watched);
                    let waited = self
                        .lease
                        .as_ref()
                        .map(|_| self.evaluator.clock.monotonic().saturating_sub(now) / WAIT_DIVISOR);
                    watched.note_cost(self.cpu_time().saturating_sub(begun).max(waited.unwrap_or_default()));
                    let others = self.tenants.values().filter(|other| other.cost > CHEAP_CHECK).count();
                    let rest = watched.rest().saturating_mul(u32::try_from(others + 1).unwrap_or(u32::MAX));
                    watched.check_at = self.evaluator.clock.monotonic().saturating_add(rest.max(check_interval));
                }
                if self.is_notifying {
                    self.notify(&name, &mut watched);
                }
                self.tenants.insert(name, watched);
            }
        }
    }

    /// Returns this thread's CPU time, or else the monotonic time.
    fn cpu_time(&self) -> Duration {
        service::telemetry::thread_cpu_time().unwrap_or_else(|| self.evaluator.clock.monotonic())
    }

    fn check(&self, name: &TenantName, id: TenantId, watched: &mut WatchedTenant, stop: &StopFlag) {
        let Evaluator { logs, spans, history, clock, memory, book, .. } = &self.evaluator;
        let saved = book.incidents.tracked.for_tenant(name).unwrap_or_default();
        let stored = book.incidents.stored(name);
        let was_unsaved = book.incidents.is_unsaved(name);
        let now = clock.now();
        let tracked: Vec<TrackedIncident> = stored.iter().map(|entry| entry.incident.clone()).collect();
        let logs = logs.snapshot(id);
        let spans = spans.snapshot(id);
        let metrics = history.snapshot(id);
        let triage = book.exceptions.for_tenant(name).unwrap_or_default();
        let sources = FindingsSources::new(&logs, &spans);
        let sources = FindingsSources { metrics: Some(&metrics), tracked: &tracked, triage: &triage, ..sources };
        watched.fresh_since = (now.since(sources.newest()) <= FRESH).then(|| watched.fresh_since.unwrap_or(now));
        // An import is fresh at one look, and its newest record stays the same.
        watched.is_live |= watched.fresh_since.is_some_and(|since| sources.newest().since(since) >= FRESH);
        let cache = Some(book.findings_cache.for_tenant(id, now));
        let sources = FindingsSources { cache, watch: Some(Watch { is_live: watched.is_live }), ..sources };
        let request = FindingsRequest {
            range: TimeRange { start: now.saturating_sub(CHECK_RANGE), end: now },
            limit: watched.shortfall.candidates_max(now),
        };
        let guard = QueryGuard::new(clock.clone(), clock.monotonic() + CHECK_TIMEOUT, stop.flag(), memory.clone());
        let result = match findings::findings(sources, &request, &guard) {
            Ok(result) => result,
            Err(error) => {
                return tracing::debug!(tenant = %name, error = error_chain(&error), "a look for findings has ended early");
            }
        };
        if let Some(reason) = result.cut_short {
            tracing::warn!(tenant = %name, reason = reason.name(), "a look for findings was cut short; incidents may be missed");
        }
        watched.has_incidents = result.incidents.iter().any(|incident| incident.severity > Severity::Info);
        let this_collector = self.evaluator.logs.collector();
        let next: Vec<StoredIncident> = watched
            .watcher
            .advance(&tracked, &result, now)
            .into_iter()
            .map(|incident| match stored.iter().find(|old| old.incident.id == incident.id) {
                Some(old) if old.incident.closed.is_some() && incident.closed.is_some() => {
                    StoredIncident { incident, ..old.clone() }
                }
                Some(_) | None => StoredIncident { incident, sender: this_collector, renewed: now },
            })
            .collect();
        let open_count = next.iter().filter(|stored| stored.incident.closed.is_none()).count();
        if watched.shortfall.note_check(&result, open_count, now) {
            watched.resend_at = Duration::ZERO;
        }
        if !was_unsaved
            && !stored.iter().any(|old: &StoredIncident| {
                old.sender == this_collector && old.incident.closed.is_none() && now.since(old.renewed) >= SAVE_INTERVAL
            })
            && next.iter().map(outline).eq(stored.iter().map(outline))
        {
            return;
        }
        let changed = book.incidents.tracked.change(name, |all| {
            // Otherwise a person or another collector was quicker, and the next look starts from their state.
            if *all == *saved {
                all.clone_from(&next);
            }
            Ok(())
        });
        if let Err(error) = &changed
            && !was_unsaved
        {
            tracing::error!(tenant = %name, ?error, "cannot save incidents; their alerts are still sent");
        }
        book.incidents.set_unsaved(name, changed.is_err().then_some(next));
    }

    /// Writes what outlasts the tracked incidents: their history, and which resolved exceptions have returned.
    fn record(&self, tenant: &TenantName, watched: &mut WatchedTenant) {
        let Evaluator { book, clock, .. } = &self.evaluator;
        let history = book.incidents.update_history(tenant, clock.now());
        let returns = book.exceptions.note_returns(tenant, &book.incidents.for_tenant(tenant));
        let outcome = history.and(returns);
        if let Err(error) = &outcome
            && !watched.is_record_failing
        {
            tracing::warn!(%tenant, ?error, "cannot save the history of incidents; this is retried");
        }
        watched.is_record_failing = outcome.is_err();
    }

    fn notify(&self, tenant: &TenantName, watched: &mut WatchedTenant) {
        let Evaluator { book, clock, external, receivers, logs, .. } = &self.evaluator;
        let stored = book.incidents.stored(tenant);
        let now = clock.now();
        let due: Vec<&TrackedIncident> = stored
            .iter()
            .filter(|incident: &&StoredIncident| {
                incident.sender == logs.collector()
                    && incident
                        .incident
                        .closed
                        .is_none_or(|closed| now.since(closed) < END_RESENT || receivers.is_any_unreachable())
            })
            .map(|entry| &entry.incident)
            .collect();
        let history = book.incidents.history.for_tenant(tenant).unwrap_or_default();
        let mut state = Vec::new();
        for incident in &due {
            let acknowledged = find_acknowledgement(&history, incident).map(|event| event.time);
            let notices = incident.earlier_notices.len();
            state.push(SentState { id: incident.id.clone(), notices, closed: incident.closed, acknowledged });
        }
        if state == watched.sent && clock.monotonic() < watched.resend_at {
            return;
        }
        watched.sent = state;
        watched.resend_at = clock.monotonic() + timers::scaled(RESEND_INTERVAL);
        let base_url =
            Some(&external.url).filter(|url| !url.is_empty()).or(book.own_url.get()).map_or("", String::as_str);
        let mut alerts = Vec::new();
        for incident in due {
            let acknowledgement = find_acknowledgement(&history, incident);
            let context = AlertContext { base_url, locale: self.evaluator.locale, acknowledgement, now };
            for labels in incident_labels(incident) {
                alerts.push(build_alert(incident, book.sent_labels(tenant, &labels), context));
            }
        }
        if let Some(mut alert) = watched.shortfall.alert(self.evaluator.locale.language, now) {
            alert.labels = book.sent_labels(tenant, &alert.labels);
            alerts.push(alert);
        }
        self.evaluator.send(AlertBatch { alerts, validity: TIMEOUT_MIN, external_url: external.url.clone() });
    }
}

/// The acknowledgement of an incident as it is now. One from before its last escalation does not count, even if the history lags.
fn find_acknowledgement<'a>(history: &'a [IncidentRecord], incident: &TrackedIncident) -> Option<&'a IncidentEvent> {
    let record = history.iter().rfind(|record| record.incident.id == incident.id)?;
    let known = &record.incident;
    let is_same_notice = known.opened == incident.opened && known.earlier_notices == incident.earlier_notices;
    if is_same_notice { record.acknowledgement() } else { None }
}

/// What must be saved at once when it changes: all but the figures.
fn outline(stored: &StoredIncident) -> impl PartialEq {
    let StoredIncident { incident, sender, .. } = stored;
    let findings: Vec<_> = incident
        .findings
        .iter()
        .map(|finding| (finding.id(), finding.until().is_some(), finding.fault().map(|fault| fault.worsened)))
        .collect();
    (&incident.id, incident.earlier_notices.len(), incident.closed, *sender, findings)
}
