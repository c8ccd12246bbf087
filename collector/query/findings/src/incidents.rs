//! Joins related findings into an incident with one suspect, and ranks incidents by their harm.
//!
//! Always true:
//! - a symptom never joins two faults, and never moves the start of its incident far back;
//! - trouble after an incident was closed is not part of it.
//!
//! Start at [`group`] and [`rank`]. [`super::related`] decides which findings are related.

use crate::fault::{DetailKind, FaultKind, begin_together, distance};
use crate::finding::{Finding, Severity};
use crate::related::{AFTERMATH, RelatedFinding, active_time};
use basics::Timestamp;
use infrastructure::ProblemKind;
use model::{Environment, TimeRange};

/// Findings with one cause.
#[derive(Debug, Clone, PartialEq)]
pub struct Incident {
    /// Its findings carry it. It lasts if the incident is tracked.
    pub id: String,
    /// The suspect.
    pub service: Box<str>,
    /// Set when environments are examined apart.
    pub environment: Option<model::Environment>,
    /// That of its worst finding.
    pub severity: Severity,
    /// The headline of its first finding.
    pub title: String,
    /// The id of that finding, which is the nearest to the cause.
    pub finding: String,
    /// When its earliest finding began.
    pub since: Timestamp,
    /// When its faults ended; `None` while any finding continues.
    pub until: Option<Timestamp>,
    /// The other services that suffer from it.
    pub affects: Vec<Box<str>>,
}

/// Sorts findings into one group for each incident. A finding keeps the incident that it has.
pub(crate) fn group(mut found: Vec<RelatedFinding>) -> Vec<Vec<RelatedFinding>> {
    let mut groups: Vec<Vec<RelatedFinding>> = Vec::new();
    // Faults are grouped before symptoms, so that a symptom can choose among complete groups (docs/design/findings.md#incidents). Within
    // each class, tracked findings come first, so that new findings meet the incidents that already exist.
    found.sort_by_key(|related| {
        (related.finding.is_symptom(), related.finding.incident().is_empty(), related.fault().is_none())
    });
    for related in found {
        let group = joined(related, &mut groups);
        groups.push(group);
    }
    groups
}

/// Makes an incident of each group, the most harmful first. Its findings begin with the cause, and lack the consequences that say
/// nothing new.
pub(crate) fn rank(mut groups: Vec<Vec<RelatedFinding>>) -> Vec<(Incident, Vec<Finding>)> {
    // Tracked incidents must keep their ids, so they come first. Only a new incident gets a suffix.
    groups.sort_by_key(|group| tracked_in(group).is_none());
    let mut all: Vec<(Incident, Vec<Finding>)> = Vec::new();
    for group in groups {
        let (mut incident, findings) = incident(group);
        // Two faults of a service may begin in one second.
        let namesakes = all.iter().filter(|(known, _)| known.id.starts_with(&incident.id)).count();
        incident.id += &if namesakes > 0 && findings.iter().all(|finding| finding.incident().is_empty()) {
            format!("-{}", namesakes + 1)
        } else {
            String::new()
        };
        all.push((incident, findings));
    }
    // Metrics of a cluster name no environment, so there a namespace or a cluster that is named like production stands for it.
    let has_production = all.iter().any(|(_, findings)| is_in_production(findings) == Some(true));
    let is_elsewhere = |findings: &[Finding]| has_production && is_in_production(findings) == Some(false);
    // Ongoing incidents rank first, then those of production, then critical ones, then the most harmful. The id makes ties repeatable.
    all.sort_by(|(left, own), (right, others)| {
        urgency_key(left, is_elsewhere(own))
            .cmp(&urgency_key(right, is_elsewhere(others)))
            .then(total_harm(others).total_cmp(&total_harm(own)))
            .then(left.id.cmp(&right.id))
    });
    all
}

/// Returns a key that sorts ongoing incidents first, then those that are not known to be outside production, then critical ones.
fn urgency_key(incident: &Incident, is_elsewhere: bool) -> (bool, bool, bool) {
    (incident.until.is_some(), is_elsewhere, incident.severity != Severity::Critical)
}

/// Whether the workloads of an incident are in production. `None` unless all its findings are about workloads.
fn is_in_production(findings: &[Finding]) -> Option<bool> {
    let mut is_production = false;
    for finding in findings {
        let object = &finding.infrastructure().filter(|facts| !facts.object.namespace.is_empty())?.object;
        is_production |= Environment::is_production(&object.namespace) || Environment::is_production(&object.cluster);
    }
    Some(is_production)
}

/// Adds up the harm of an incident's findings.
fn total_harm(findings: &[Finding]) -> f64 {
    findings.iter().map(Finding::harm).sum::<f64>()
}

fn tracked_in(group: &[RelatedFinding]) -> Option<&str> {
    group.iter().map(|member| member.finding.incident()).find(|id| !id.is_empty())
}

/// Joins a finding with the groups that it belongs to, which are taken out. A symptom does not join two faults: it goes to the
/// one that has most of its traces.
fn joined(found: RelatedFinding, groups: &mut Vec<Vec<RelatedFinding>>) -> Vec<RelatedFinding> {
    // The order decides where a symptom goes, because it joins only the first matching group that has a fault. Its own
    // tracked incident is tried first, then the faults that account for its latest records, by shared traces and by start.
    let time = found.finding.active_time();
    groups.sort_by_cached_key(|group| {
        let faults = fault_time(group).unwrap_or(time);
        let is_outlasted = faults.end.saturating_add(AFTERMATH / 2) < time.end;
        let is_mild = group.iter().all(|member| member.finding.severity() < Severity::Critical);
        (
            tracked_in(group) != Some(found.finding.incident()),
            is_outlasted,
            std::cmp::Reverse(count_shared_traces(&found, group)),
            is_mild && found.finding.is_of_gateway(),
            distance(faults.start, time.start),
        )
    });
    let mut group = vec![found];
    for other in std::mem::take(groups) {
        let is_one = match (tracked_in(&group), tracked_in(&other)) {
            // Tracked incidents are never merged or split: each is an alert that receivers already know by its id.
            (Some(ours), Some(others)) => ours == others,
            // A framework logs the same line for every failed request. If that line could link two faults, one outage
            // would absorb all the others, and they would never be notified.
            _ if group[0].finding.is_symptom() && has_fault(&group) && has_fault(&other) => false,
            _ if outlasts_closing(&group, &other) || outlasts_closing(&other, &group) => false,
            _ => other.iter().any(|known| may_join(&group[0], known)),
        };
        if is_one { group.extend(other) } else { groups.push(other) }
    }
    group
}

fn may_join(found: &RelatedFinding, known: &RelatedFinding) -> bool {
    // A symptom that is an incident already would keep every later fault that it fits from being notified.
    let is_incident = found.finding.is_symptom() && !found.finding.incident().is_empty();
    (!is_incident || begin_together(found.finding.since(), known.finding.since())) && known.is_with(found)
}

/// Whether a group has had trouble since the incident of another was closed.
fn outlasts_closing(group: &[RelatedFinding], other: &[RelatedFinding]) -> bool {
    let Some(closed) = other.iter().find_map(|member| member.closed) else { return false };
    group.iter().any(|member| member.finding.active_time().end > closed)
}

/// The time of the members that are more than symptoms; `None` without any.
pub(crate) fn fault_time(group: &[RelatedFinding]) -> Option<TimeRange> {
    active_time(group.iter().map(|member| &member.finding).filter(|finding| !finding.is_symptom()))
}

/// Counts the traces of `found` that the group also affects.
fn count_shared_traces(found: &RelatedFinding, group: &[RelatedFinding]) -> usize {
    found
        .hits
        .keys()
        .filter(|trace| {
            group
                .iter()
                .any(|member| !member.finding.is_symptom() && !member.is_delay() && member.hits.contains_key(trace))
        })
        .count()
}

/// Whether some member is more than a symptom.
fn has_fault(group: &[RelatedFinding]) -> bool {
    group.iter().any(|member| !member.finding.is_symptom())
}

fn incident(mut group: Vec<RelatedFinding>) -> (Incident, Vec<Finding>) {
    add_logged_errors(&mut group);
    // A symptom may also occur long before or after the faults, for another reason.
    let faults = fault_time(&group).unwrap_or(TimeRange::ALL);
    let earliest = faults.start.saturating_sub(AFTERMATH);
    let latest = faults.end.saturating_add(AFTERMATH);
    let id = tracked_in(&group).map(str::to_owned);
    // Rank the findings, with harm as the tie-breaker. The service of the first one is the suspect.
    let ranks: Vec<_> = group
        .iter()
        .map(|member| {
            (is_redundant(&group, member), !is_poison(member) && is_explained(&group, member, true), cause_rank(member))
        })
        .collect();
    let mut ranked: Vec<_> = ranks.into_iter().zip(group).map(|(rank, member)| (rank, member.finding)).collect();
    ranked.sort_by(|(left, own), (right, others)| left.cmp(right).then(others.harm().total_cmp(&own.harm())));
    let service = Box::<str>::from(ranked[0].1.service());
    // The affected services are collected before redundant findings are removed, so that theirs are still named.
    let mut affects: Vec<Box<str>> = Vec::new();
    for (_, finding) in &ranked {
        for name in finding.harmed_services() {
            if *name != *service && !affects.iter().any(|known| **known == *name) {
                affects.push(name.into());
            }
        }
    }
    let mut findings: Vec<Finding> = Vec::new();
    for (index, (rank, finding)) in ranked.into_iter().enumerate() {
        let (is_redundant, ..) = rank;
        // The first finding gives the incident its title, so it is kept even if it is redundant.
        if index == 0 || !is_redundant {
            findings.push(finding);
        }
    }
    // The sort is stable: the suspect's findings move to the front, and the cause stays first.
    findings.sort_by_key(|finding| *finding.service() != *service);
    let since = findings
        .iter()
        .map(Finding::since)
        .filter(|since| *since >= earliest)
        .fold(findings[0].since(), Timestamp::min);
    let until = end_of(&findings, latest);
    let id = id.unwrap_or_else(|| format!("{service}-{}", since.0.div_euclid(1_000_000_000)));
    let incident = Incident {
        severity: findings.iter().map(Finding::severity).max().unwrap_or(Severity::Info),
        title: findings[0].headline(),
        finding: findings[0].id().to_owned(),
        until,
        id,
        service,
        environment: None,
        since,
        affects,
    };
    (incident, findings)
}

/// The end of an incident; `None` while a finding continues. A log message that recurs after `latest` does not extend it.
fn end_of(findings: &[Finding], latest: Timestamp) -> Option<Timestamp> {
    let mut end = findings[0].until()?;
    for finding in findings {
        let until = finding.until()?;
        if finding.fault().is_some() || until <= latest {
            end = end.max(until);
        }
    }
    Some(end)
}

/// Gives failures the exception that is logged for them. A handler that turns it into a response leaves none in the span.
fn add_logged_errors(group: &mut [RelatedFinding]) {
    for index in 0..group.len() {
        let failure = &group[index];
        let logged = group
            .iter()
            .filter(|other| {
                other.finding.service() == failure.finding.service() && other.finding.begins_with(&failure.finding)
            })
            .filter(|other| {
                other.hits.keys().filter(|trace| failure.hits_trace(**trace)).count() * 2
                    > other.hits.len().max(failure.hits.len())
            })
            .find_map(|other| other.pattern().filter(|pattern| pattern.source.is_exception()));
        let error: Option<Box<str>> = logged.map(|pattern| pattern.message.as_str().into());
        if let Finding::Fault(fault) = &mut group[index].finding
            && fault.kind == FaultKind::Failure
            && fault.error.is_none()
        {
            fault.error = error;
        }
    }
}

/// Whether it is about single messages that cannot be processed.
fn is_poison(found: &RelatedFinding) -> bool {
    found.has_detail(DetailKind::Messages) || found.fault().is_some_and(|fault| fault.dead_letter().is_some())
}

/// Find the consequences that add nothing to their cause.
fn is_redundant(group: &[RelatedFinding], found: &RelatedFinding) -> bool {
    match found.kind() {
        // A tracked finding stays in the result until its recovery is seen.
        _ if !found.finding.incident().is_empty() => false,
        // The share of calls that the attempts at one message make fail says nothing about the callee.
        Some(FaultKind::Failure) if !is_poison(found) && !found.hits.is_empty() => {
            group.iter().any(|other| is_poison(other) && found.hits.keys().all(|trace| other.hits_trace(*trace)))
        }
        Some(FaultKind::Delay) if found.has_detail(DetailKind::Span) => {
            group.iter().any(|other| other.has_detail(DetailKind::Frequent) && other.finding.is_same_as(&found.finding))
        }
        Some(FaultKind::Missing) => {
            // Work that fails or is slow logs other lines than it did.
            let is_of_lines = found.fault().is_some_and(|fault| fault.detail(DetailKind::MissingLines).is_some());
            is_explained(group, found, true)
                || (is_of_lines && group.iter().any(|other| troubles_same_service(found, other)))
        }
        Some(FaultKind::Silence | FaultKind::Traffic) => {
            is_explained(group, found, false) && group.iter().all(|other| other.kind() != Some(FaultKind::Down))
        }
        _ => false,
    }
}

/// Whether `other` is a failure or delay in the same service as `found`.
fn troubles_same_service(found: &RelatedFinding, other: &RelatedFinding) -> bool {
    matches!(other.kind(), Some(FaultKind::Failure | FaultKind::Delay))
        && other.finding.service() == found.finding.service()
}

/// Ranks a finding by how much its kind says about the cause; 0 says most.
///
/// Among equally unexplained findings, the kind that is nearest to a cause ranks first. The state of queues and pools, and drops in
/// traffic, are usually effects.
fn cause_rank(found: &RelatedFinding) -> u8 {
    if found.pattern().is_some_and(|pattern| pattern.source.is_returned()) {
        return 5;
    }
    let Some(fault) = found.fault() else { return if found.finding.is_of_gateway() { 10 } else { 6 } };
    match fault.kind {
        // A workload lacks pods for any reason, so what its service reports about itself may say more.
        FaultKind::Infrastructure(ProblemKind::Unavailable) => 2,
        FaultKind::Infrastructure(_) => 0,
        FaultKind::DeadLetters if is_poison(found) => 0,
        FaultKind::Heap | FaultKind::Memory => 0,
        FaultKind::Cpu | FaultKind::Gc => 1,
        FaultKind::Instance => 2,
        _ if fault.is_of_breaker() => 2,
        FaultKind::Failure
            if is_poison(found) || fault.is_unanswered() || found.has_detail(DetailKind::ExpiredLeases) =>
        {
            2
        }
        // The spans of the consumer or the upstream say more.
        FaultKind::Failure | FaultKind::Delay if found.is_delivery || found.is_logged => 5,
        FaultKind::Delay if found.has_detail(DetailKind::Frequent) => 3,
        FaultKind::Failure if found.finding.severity() == Severity::Critical => 3,
        FaultKind::Failure | FaultKind::Delay | FaultKind::Refusals | FaultKind::Silence | FaultKind::Down => 4,
        FaultKind::Wait | FaultKind::Unsettled => 5,
        FaultKind::Pool | FaultKind::Workers | FaultKind::Breaker | FaultKind::DeadLetters => 7,
        FaultKind::Missing => 8,
        FaultKind::Backlog | FaultKind::Traffic | FaultKind::Threads => 9,
    }
}

/// Whether another member explains `found`, and not the reverse.
///
/// Two findings that explain each other are both still candidates for the cause. When suspects are ranked, only a
/// cause in another service, a saturated resource or a fault of the infrastructure counts against a finding.
fn is_explained(group: &[RelatedFinding], found: &RelatedFinding, is_elsewhere: bool) -> bool {
    let is_far = |other: &RelatedFinding| {
        let is_beneath = other.is_saturation() || other.finding.infrastructure().is_some();
        other.finding.service() != found.finding.service() || is_beneath
    };
    group.iter().any(|other| {
        !std::ptr::eq(found, other)
            && (!is_elsewhere || is_far(other))
            && other.explains(found)
            && !found.explains(other)
    })
}
