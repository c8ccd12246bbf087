//! The life of an incident: it opens when two looks in a row have seen it, and closes when all its findings have recovered.
//!
//! Always true:
//! - a result that was cut short changes nothing in the environments that it has not finished;
//! - trouble that comes back soon opens the same incident again, with its new start and figures;
//! - an incident is sent again only when it gets more severe or clearly worse, or gets a suspect that it has not had.
//!
//! Start at [`Watcher::advance`].

use crate::by_environment::unmarked_id;
use crate::context::QUIET_MIN;
use crate::fault::FaultKind;
use crate::finding::{Finding, Severity};
use crate::incidents::Incident;
use crate::related::AFTERMATH;
use crate::result::FindingsResult;
use crate::stops::SILENCE_MIN;
use crate::tracked_incident::{Notice, TrackedIncident, serves_users};
use basics::Timestamp;
use model::Environment;
use std::time::Duration;

/// Trouble that comes back within this time is the same incident.
/// With a shorter time, a flapping fault would open a new incident each time, and never need the longer calm.
const RECURRENCE: Duration = Duration::from_secs(30 * 60);
/// Closed incidents are kept this long: longer than findings look back, so that a dismissed one is not found again.
const CLOSED_KEPT: Duration = Duration::from_secs(48 * 3_600);
/// Most open incidents of a tenant. A further one closes the oldest of the least urgent, unless it is less urgent itself.
pub const OPEN_INCIDENTS_MAX: usize = 2_000;
/// A sender whose spans have come late must be silent this many times as long.
/// The factor applies to the earlier false silence, from its start until its incident closed.
const LATE_TIMES: u32 = 3;
/// Most closed incidents of a tenant; those that closed first are forgotten. All may close at once, and their ends must be sent.
const CLOSED_MAX: usize = OPEN_INCIDENTS_MAX;
/// Most findings of an incident that are tracked. Its cause and its most severe ongoing finding are among them.
const FINDINGS_MAX: usize = 8;

/// Most times that an open incident is sent again, other than for its severity or for getting clearly worse.
const NOTICES_MAX: usize = 5;
/// The same for getting clearly worse. Each notice is an alert that fires until the incident closes.
const WORSE_NOTICES_MAX: usize = 25;
/// A log pattern waits this long for the fault behind it, so that the first notification has the right suspect and severity. A
/// gateway's waits until a stopped instance or service can be told.
const PATTERN_WAITS: Duration = Duration::from_secs(30);
const GATEWAY_WAITS: Duration = Duration::from_secs(75);

/// Remembers what the last look at a tenant has seen.
#[derive(Debug, Default)]
pub struct Watcher {
    /// The findings of incidents that are not open yet, each with the time at which its incident was first seen.
    pending: Vec<(Option<Environment>, Finding, Timestamp)>,
}

impl Watcher {
    /// Whether an incident waits for a second look.
    pub fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// The incidents of a tenant after a look at `now`, which has been given `tracked` and a [`Watch`](super::Watch).
    pub fn advance(
        &mut self,
        tracked: &[TrackedIncident],
        result: &FindingsResult,
        now: Timestamp,
    ) -> Vec<TrackedIncident> {
        let mut all = tracked.to_vec();
        if !result.is_usable() && result.finished.is_empty() {
            return all;
        }
        let pending = std::mem::take(&mut self.pending);
        // An incident that is reopened must not be closed again by its earlier, ended findings.
        let (ended, ongoing): (Vec<&Incident>, Vec<&Incident>) = result
            .incidents
            .iter()
            .filter(|incident| {
                result.is_usable()
                    || incident.environment.as_ref().is_some_and(|environment| result.finished.contains(environment))
            })
            .partition(|incident| incident.until.is_some());
        for incident in ended.into_iter().chain(ongoing) {
            let mut findings = result.findings(incident);
            findings.retain(|finding| finding.id() == incident.finding || is_tracked(finding));
            // The limit must not cut a finding whose recovery is awaited in favour of a symptom.
            findings.sort_by_key(|finding| finding.id() != incident.finding && finding.is_symptom());
            keep_tracked(&mut findings);
            // The example record is not part of the stored form. Each check fetches it again.
            for finding in &mut findings {
                if let Finding::Pattern(pattern) = finding {
                    pattern.record = None;
                }
            }
            let is_urgent = findings
                .iter()
                .any(|finding| is_urgent(finding) && !may_be_late(finding, &all, now) && !is_stale(finding, &all, now));
            let first_seen = pending
                .iter()
                .filter(|(environment, seen, _)| {
                    *environment == incident.environment && findings.iter().any(|finding| confirms(finding, seen))
                })
                .map(|(.., time)| *time)
                .min();
            let index = all.iter().position(|known| known.id == incident.id);
            // An open incident is updated. Any other needs two consecutive checks, so that a blip or a late export
            // notifies no one.
            if let Some(open) = index.map(|index| &mut all[index]).filter(|known| known.closed.is_none()) {
                open.update(findings, now);
            } else if is_urgent
                && first_seen.is_some_and(|seen| findings.iter().any(|finding| is_due(finding, seen, now)))
                && free_capacity(&mut all, incident, now)
            {
                open(&mut all, incident, findings, now);
            } else if is_urgent {
                self.pending.extend(
                    findings
                        .into_iter()
                        .map(|finding| (incident.environment.clone(), finding, first_seen.unwrap_or(now))),
                );
            }
        }
        all.retain(|known| known.closed.is_none_or(|closed| now.since(closed) < CLOSED_KEPT));
        forget_earliest_closed(&mut all);
        all
    }
}

/// Keeps the first findings, and the most severe of those that go on.
fn keep_tracked(findings: &mut Vec<Finding>) {
    let urgency = |index: &usize| (is_urgent(&findings[*index]), findings[*index].severity());
    if let Some(worst) = (0..findings.len()).rev().max_by_key(urgency).filter(|worst| *worst >= FINDINGS_MAX) {
        findings.swap(FINDINGS_MAX - 1, worst);
    }
    findings.truncate(FINDINGS_MAX);
}

/// Warnings and missing steps that only accompany an incident do not keep it open.
fn is_tracked(finding: &Finding) -> bool {
    finding.severity() > Severity::Info
        || finding.fault().is_some_and(|fault| fault.kind.is_saturation() || fault.kind.is_congestion())
}

fn is_urgent(finding: &Finding) -> bool {
    finding.until().is_none() && finding.severity() > Severity::Info
}

/// Whether a finding may open an incident, or should wait for its cause to show.
fn is_due(finding: &Finding, first_seen: Timestamp, now: Timestamp) -> bool {
    let has_waited = match finding {
        Finding::Fault(_) => true,
        // A gateway always logs a few errors, so its start may be that of a stray one.
        Finding::Pattern(_) if finding.is_of_gateway() => now.since(first_seen) >= GATEWAY_WAITS,
        Finding::Pattern(pattern) => now.since(pattern.since) >= PATTERN_WAITS,
    };
    is_urgent(finding) && has_waited
}

/// Whether a finding has shown nothing for minutes, or since an incident that had it was closed.
fn is_stale(finding: &Finding, all: &[TrackedIncident], now: Timestamp) -> bool {
    let is_quiet = now.since(finding.active_time().end) > QUIET_MIN;
    // A single occurrence of a resolved exception is news, however late it is seen.
    (is_quiet && finding.returned_group().is_none())
        || all.iter().any(|known| {
            known.closed.is_some_and(|closed| finding.active_time().end <= closed)
                && (known.id == finding.incident() || known.findings.iter().any(|old| old.is_same_as(finding)))
        })
}

/// A sender whose spans always come late seems silent at each look, but each time since another moment.
fn confirms(finding: &Finding, seen: &Finding) -> bool {
    let is_silence =
        finding.fault().is_some_and(|fault| matches!(fault.kind, FaultKind::Silence | FaultKind::Instance));
    is_urgent(finding) && finding.is_same_as(seen) && (!is_silence || finding.since() == seen.since())
}

/// Whether a silence is like an earlier one that turned out to be none, because the sender delivers in batches.
fn may_be_late(finding: &Finding, all: &[TrackedIncident], now: Timestamp) -> bool {
    finding.fault().is_some_and(|fault| fault.kind == FaultKind::Silence)
        && all.iter().any(|known| {
            known.closed.is_some_and(|closed| known.findings.iter().any(|old| was_late(finding, now, old, closed)))
        })
}

/// Whether `old` was the same silence, caused by late spans, and `finding` is still short enough to be so too.
///
/// Late spans fill the gap afterwards, so the earlier silence has ended up shorter than any that is reported.
fn was_late(finding: &Finding, now: Timestamp, old: &Finding, closed: Timestamp) -> bool {
    let is_filled = old.until().is_some_and(|until| until.since(old.since()) < SILENCE_MIN);
    old.is_same_as(finding)
        && is_filled
        && now.since(finding.since()) < closed.since(old.since()).saturating_mul(LATE_TIMES)
}

/// Whether another incident may open. At the limit, this closes one that is no more urgent.
fn free_capacity(all: &mut [TrackedIncident], incident: &Incident, now: Timestamp) -> bool {
    if all.iter().filter(|known| known.closed.is_none()).count() < OPEN_INCIDENTS_MAX {
        return true;
    }
    // The list is in the order of opening, and the first minimum wins.
    let urgency = |known: &TrackedIncident| (serves_users(&known.environment), known.severity);
    let least = all.iter_mut().filter(|known| known.closed.is_none()).min_by_key(|known| urgency(known));
    let Some(least) = least.filter(|least| urgency(least) <= (serves_users(&incident.environment), incident.severity))
    else {
        return false;
    };
    // It is dismissed, so that the next check does not reopen it.
    least.dismiss(now);
    true
}

fn forget_earliest_closed(all: &mut Vec<TrackedIncident>) {
    let mut ends: Vec<Timestamp> = all.iter().filter_map(|known| known.closed).collect();
    ends.sort_unstable();
    if let Some(first_kept) = ends.iter().nth_back(CLOSED_MAX - 1) {
        all.retain(|known| known.closed.is_none_or(|closed| closed >= *first_kept));
    }
}

fn open(all: &mut Vec<TrackedIncident>, incident: &Incident, mut findings: Vec<Finding>, now: Timestamp) {
    let earlier =
        all.iter().rposition(|known| is_recurrence(incident, &findings, now, known)).map(|index| all.remove(index));
    let id = earlier.as_ref().map_or(&incident.id, |earlier| &earlier.id).clone();
    for finding in &mut findings {
        finding.state().1.clone_from(&id);
    }
    let service = incident.service.clone();
    let severity = incident.severity;
    let recurrences = earlier.map_or(0, |earlier| earlier.recurrences.saturating_add(1));
    all.push(TrackedIncident {
        id,
        service,
        environment: incident.environment.clone(),
        severity,
        opened: now,
        closed: None,
        is_dismissed: false,
        recurrences,
        findings,
        earlier_notices: Vec::new(),
    });
}

/// Whether the incident is `known` itself, or repeats it soon after it closed.
///
/// Trouble that returns has a new start, and may therefore have a new id. It is recognised by its cause, and
/// takes over the earlier id.
fn is_recurrence(incident: &Incident, findings: &[Finding], now: Timestamp, known: &TrackedIncident) -> bool {
    let is_recent = !known.is_dismissed && known.closed.is_some_and(|closed| now.since(closed) < RECURRENCE);
    known.id == incident.id
        || (is_recent
            && known.environment == incident.environment
            && known.findings.first().zip(findings.first()).is_some_and(|(old, cause)| old.is_repeated_by(cause)))
}

/// A poison message needs a person once its retries have ended.
fn has_dead_letter(findings: &[Finding]) -> bool {
    findings.first().and_then(Finding::fault).is_some_and(|fault| fault.dead_letter().is_some())
}

fn last_worsening(findings: &[Finding]) -> Option<Timestamp> {
    findings.iter().filter_map(|finding| finding.fault()?.worsened).max()
}

impl TrackedIncident {
    /// Takes the current state of its findings. One that the result lacks stays as it was.
    fn update(&mut self, mut findings: Vec<Finding>, now: Timestamp) {
        let missing =
            self.followed().filter(|old| findings.iter().all(|finding| unmarked_id(finding) != unmarked_id(old)));
        let missing: Vec<Finding> =
            missing.filter(|old| is_urgent(old) || findings.len() < FINDINGS_MAX).cloned().collect();
        let goes_on = findings
            .iter()
            .chain(&missing)
            .any(|finding| is_urgent(finding) || (finding.until().is_none() && self.was_urgent(finding)));
        let ongoing = findings.iter().filter(|finding| finding.until().is_none());
        // The severity never falls while the incident is open, since each change is sent as a new alert.
        let severity = ongoing.map(Finding::severity).fold(self.severity, Severity::max);
        let cause = findings.first().filter(|cause| !cause.is_symptom() && is_urgent(cause));
        let suspect =
            cause.map(Finding::service).filter(|service| self.notices().all(|notice| *notice.service != **service));
        let is_given_up = has_dead_letter(&findings) && !has_dead_letter(&self.findings);
        let is_news = suspect.is_some() || is_given_up || findings.iter().any(|finding| self.is_new_return(finding));
        let is_worse =
            last_worsening(&findings) > last_worsening(&self.findings).map(|time| time.saturating_add(AFTERMATH));
        let notices = self.earlier_notices.len();
        if severity > self.severity || (is_news && notices < NOTICES_MAX) || (is_worse && notices < WORSE_NOTICES_MAX) {
            self.earlier_notices.push(Notice { service: self.service.clone(), severity: self.severity });
            self.service = suspect.unwrap_or(&self.service).into();
            self.severity = severity;
        }
        findings.extend(missing);
        self.findings = findings;
        if !goes_on {
            self.close(now);
        }
    }

    /// Whether a resolved exception has come back since the incident was opened, and it does not have that finding yet.
    fn is_new_return(&self, finding: &Finding) -> bool {
        let Some(group) = finding.returned_group() else { return false };
        let is_known = self.findings.iter().any(|old| old.returned_group() == Some(group));
        !is_known && is_urgent(finding) && finding.since() > self.opened
    }

    /// Whether the incident already tracks this finding as ongoing.
    ///
    /// A value that sinks from alarming to notable has not recovered.
    fn was_urgent(&self, finding: &Finding) -> bool {
        self.followed()
            .filter(|old| old.fault().is_none_or(|fault| fault.kind != FaultKind::Threads))
            .any(|old| unmarked_id(old) == unmarked_id(finding) && old.until().is_none() && is_tracked(old))
    }

    /// Closes it at a person's request. Its findings are not reported again unless they get clearly worse, or end and come back.
    pub fn dismiss(&mut self, now: Timestamp) {
        self.is_dismissed = true;
        self.close(now);
    }

    /// Undoes [`TrackedIncident::dismiss`]. The findings that were ongoing then are awaited again, and receivers get a new alert.
    pub fn reopen(&mut self, now: Timestamp) {
        let closed = self.closed.take();
        self.is_dismissed = false;
        self.opened = now;
        self.earlier_notices.clear();
        for finding in &mut self.findings {
            finding.state().2.take_if(|until| Some(*until) == closed);
        }
    }

    /// Whether it follows the trouble that caused another incident.
    pub fn has_cause_of(&self, other: &TrackedIncident) -> bool {
        let Some(cause) = other.findings.first() else { return false };
        self.environment == other.environment && self.followed().any(|finding| finding.is_same_as(cause))
    }

    fn close(&mut self, now: Timestamp) {
        self.closed = Some(now);
        for finding in &mut self.findings {
            _ = finding.state().2.get_or_insert(now);
        }
    }
}
