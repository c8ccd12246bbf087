//! Joins findings that begin together on one path into an incident with one suspect, and ranks incidents by their harm.
//!
//! Findings are on one path if they hit the same sampled traces. In those traces the cause comes first: a service logs its error
//! before its caller fails, and is slow before its caller gives up. Findings without traces are related by their services.
//!
//! Start at [`incidents`].

use crate::fault::{DetailKind, Fault, FaultKind, begin_together};
use crate::finding::{Finding, NewPattern, Severity};
use crate::operations::Operation;
use crate::sample::{Sample, SampledSpan};
use basics::{TextHash, Timestamp};
use std::collections::{BTreeSet, HashMap, HashSet};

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
    /// When the last one ended; `None` while any continues.
    pub until: Option<Timestamp>,
    /// The other services that suffer from it.
    pub affects: Vec<Box<str>>,
}

/// A finding, with what relates it to others.
#[derive(Debug)]
pub(crate) struct RelatedFinding {
    pub(crate) finding: Finding,
    /// The sampled traces that it hits, each with the earliest time at which it shows there.
    hits: HashMap<u64, i64, TextHash>,
}

impl From<Finding> for RelatedFinding {
    fn from(finding: Finding) -> RelatedFinding {
        RelatedFinding { finding, hits: HashMap::default() }
    }
}

impl From<Fault> for RelatedFinding {
    fn from(fault: Fault) -> RelatedFinding {
        Finding::Fault(Box::new(fault)).into()
    }
}

impl RelatedFinding {
    /// A finding with its traces, each with a time at which it shows there.
    pub(crate) fn hitting(finding: Finding, hits: impl Iterator<Item = (u64, i64)>) -> RelatedFinding {
        let mut found = RelatedFinding::from(finding);
        for (trace, time) in hits {
            _ = found.hits.entry(trace).and_modify(|known| *known = time.min(*known)).or_insert(time);
        }
        found
    }

    /// A fault with its bad spans. A failure shows at the end of its span, and a delay as soon as the span is slow.
    pub(crate) fn from_spans(
        fault: Fault,
        sample: &Sample,
        operations: &BTreeSet<Operation>,
        is_bad: &dyn Fn(usize) -> bool,
    ) -> RelatedFinding {
        let slow = if fault.kind == FaultKind::Delay { fault.slow_nanos } else { None };
        let spans = operations.iter().flat_map(|operation| sample.spans(operation, fault.counted));
        let hit = |span: &SampledSpan| (span.trace(), slow.map_or(span.end(), |slow| span.start.saturating_add(slow)));
        let hits: Vec<(u64, i64)> = spans.filter(|at| is_bad(**at)).map(|at| hit(&sample.spans[*at])).collect();
        RelatedFinding::hitting(Finding::Fault(Box::new(fault)), hits.into_iter())
    }

    /// A fault that shows at the end of these requests.
    pub(crate) fn from_requests<'a>(fault: Fault, requests: impl Iterator<Item = &'a SampledSpan>) -> RelatedFinding {
        RelatedFinding::hitting(Finding::Fault(Box::new(fault)), requests.map(|span| (span.trace(), span.end())))
    }

    /// A pattern with the keys of its shapes.
    pub(crate) fn from_lines(pattern: NewPattern, sample: &Sample, shapes: &HashSet<u64>) -> RelatedFinding {
        let times = pattern.counted;
        let service = pattern.service.clone();
        let lines = sample.lines.iter().filter(|line| {
            line.trouble.is_some_and(|shape| shapes.contains(&shape)) && times.contains(Timestamp(line.time))
        });
        let spans = lines.filter_map(|line| Some((sample.span_with(line.span_key)?, line.time)));
        let hits = spans
            .filter(|(at, _)| sample.operation(*at).service == service)
            .map(|(at, time)| (sample.spans[at].trace(), time));
        RelatedFinding::hitting(Finding::Pattern(Box::new(pattern)), hits)
    }

    /// Whether it shows in a sampled trace.
    pub(crate) fn hits_trace(&self, trace: u64) -> bool {
        self.hits.contains_key(&trace)
    }

    /// Another finding that hits the same traces.
    pub(crate) fn with(self, finding: Finding) -> RelatedFinding {
        RelatedFinding { finding, ..self }
    }

    pub(crate) fn fault(&self) -> Option<&Fault> {
        self.finding.fault()
    }

    pub(crate) fn pattern(&self) -> Option<&NewPattern> {
        match &self.finding {
            Finding::Fault(_) => None,
            Finding::Pattern(pattern) => Some(pattern),
        }
    }

    fn kind(&self) -> Option<FaultKind> {
        self.fault().map(|fault| fault.kind)
    }

    fn is_saturation(&self) -> bool {
        matches!(self.kind(), Some(FaultKind::Cpu | FaultKind::Memory))
    }

    /// Whether it may be the reason for another finding.
    fn explains(&self, other: &RelatedFinding) -> bool {
        let finding = &self.finding;
        let others = &other.finding;
        // A cause must overlap its effect, or end shortly before the effect begins.
        let overlap = !finding.times().intersect(others.times()).is_empty()
            || finding.until().is_some_and(|until| begin_together(until, others.since()));
        // The two must also begin together, except that memory fills long before anything fails. High CPU or memory use
        // is always treated as a cause, never as an effect.
        if !overlap
            || !(begin_together(finding.since(), others.since()) || self.kind() == Some(FaultKind::Memory))
            || other.is_saturation()
        {
            return false;
        }
        let is_same_service = finding.service() == others.service();
        let passes_on =
            self.fault().is_some_and(|fault| fault.passed_on_by.iter().any(|service| **service == *others.service()));
        // The pair is (cause, effect), and `None` is a log pattern. The first matching arm decides. Findings from
        // metrics and findings of absent work have no traces, so the rules for their kinds come before the comparison
        // of traces.
        match (self.kind(), other.kind()) {
            // A saturated or unreachable instance explains any trouble of its service. That includes the slow calls
            // that the service makes, although their findings may blame the callees.
            (Some(FaultKind::Cpu | FaultKind::Memory | FaultKind::Down), _) => {
                is_same_service
                    || other
                        .fault()
                        .is_some_and(|fault| fault.kind == FaultKind::Delay && fault.reporter() == finding.service())
            }
            // A drop in traffic causes nothing, and trouble in spans or logs does not explain a failed scrape.
            (Some(FaultKind::Traffic), _) | (_, Some(FaultKind::Down)) => false,
            // A backlog is named after its consumer group or queue, which may differ from the name of the service.
            (Some(FaultKind::Silence), Some(FaultKind::Backlog)) => {
                is_same_service || reads_queue(self.fault(), other.fault())
            }
            // A consumer that has resumed was only late, and the wait of its messages already reports that.
            (Some(FaultKind::Wait), Some(FaultKind::Silence)) => is_same_service && others.until().is_some(),
            (_, Some(FaultKind::Backlog)) => is_same_service || reads_queue(self.fault(), other.fault()),
            // A backlog is an effect rather than a cause. A silence explains no fault other than a backlog.
            (Some(FaultKind::Backlog), _) | (Some(FaultKind::Silence), Some(_)) => false,
            (Some(FaultKind::Silence), None) => is_same_service,
            // Calls that get no response are already attributed to the callee. Its silence is the same outage.
            (_, Some(FaultKind::Silence)) => {
                is_same_service && self.fault().is_some_and(|fault| fault.caller.is_some())
            }
            // An explained drop in traffic is left out, so a merely informational finding would hide a warning.
            (Some(FaultKind::Missing), Some(FaultKind::Traffic)) => false,
            (Some(_), Some(FaultKind::Traffic)) => is_same_service || passes_on,
            // A warning may be logged in any request, for any reason. Sharing traces with a finding does not make it
            // the cause, unless that finding is only a missing step.
            (None, _) if finding.severity() == Severity::Info && other.kind() != Some(FaultKind::Missing) => false,
            // Without traces to compare, a fault explains the log patterns of its own service, and the findings of the
            // callers that it affects. A caller's finding about one of its own dependencies has another cause.
            _ if self.hits.is_empty() || other.hits.is_empty() => {
                (passes_on && other.fault().is_none_or(|fault| fault.called.is_none()))
                    || (is_same_service && self.kind().is_some() && other.kind().is_none())
            }
            _ => {
                // The cause must show in at least half of the effect's traces, and come first in most of those. Within
                // one service the order is not tested, so two findings there may explain each other.
                let shared = other.hits.iter().filter_map(|(trace, time)| Some((self.hits.get(trace)?, time)));
                let (count, earlier) = shared.fold((0, 0), |(count, earlier), (ours, others)| {
                    (count + 1, earlier + usize::from(ours <= others))
                });
                count * 2 >= other.hits.len() && (earlier * 2 > count || is_same_service)
            }
        }
    }

    /// Whether it may accompany any fault, as the line that a framework logs for each failed request does.
    fn is_symptom(&self) -> bool {
        matches!(self.kind(), None | Some(FaultKind::Missing))
    }

    /// Whether two findings are one incident.
    fn is_with(&self, other: &RelatedFinding) -> bool {
        // Two findings may share a cause although neither explains the other: a fault and its part for one attribute
        // value, several callers of one dependency, or one service as seen by different callers.
        let is_same_position = self.fault().zip(other.fault()).is_some_and(|(ours, others)| {
            let is_same_callee =
                ours.called.is_some() && ours.called == others.called && ours.service != others.service;
            let is_same_service = ours.service == others.service && (ours.caller.is_some() || others.caller.is_some());
            ours.refines(others)
                || others.refines(ours)
                || (ours.kind == others.kind && (is_same_callee || is_same_service))
        });
        self.explains(other)
            || other.explains(self)
            || (is_same_position && begin_together(self.finding.since(), other.finding.since()))
    }
}

/// Whether a consumer reads the queue of a backlog. Spans name it with its broker.
fn reads_queue(consumer: Option<&Fault>, backlog: Option<&Fault>) -> bool {
    let [read, full] = [consumer, backlog].map(|fault| fault.and_then(|fault| fault.called.as_ref()));
    read.zip(full)
        .is_some_and(|(read, full)| read.kind == full.kind && read.name.rsplit('/').next() == Some(&full.name))
}

/// Joins findings into incidents, the most harmful first. The findings come in the same order, the cause of each first.
///
/// A finding keeps the incident that it has. Consequences that say nothing new are left out.
pub(crate) fn incidents(mut found: Vec<RelatedFinding>) -> Vec<(Incident, Vec<Finding>)> {
    let mut groups: Vec<Vec<RelatedFinding>> = Vec::new();
    // Faults are grouped before symptoms, so that a symptom can choose among complete groups (decision 0052). Within
    // each class, tracked findings come first, so that new findings meet the incidents that already exist.
    found.sort_by_key(|related| (related.is_symptom(), related.finding.incident().is_empty()));
    for related in found {
        let group = joined(related, &mut groups);
        groups.push(group);
    }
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
    // Ongoing incidents rank first, then critical ones, then the most harmful. The id makes ties repeatable.
    all.sort_by(|(left, own), (right, others)| {
        urgency_key(left)
            .cmp(&urgency_key(right))
            .then(total_harm(others).total_cmp(&total_harm(own)))
            .then(left.id.cmp(&right.id))
    });
    all
}

/// Returns a key that sorts ongoing incidents first, and then critical ones.
fn urgency_key(incident: &Incident) -> (bool, bool) {
    (incident.until.is_some(), incident.severity != Severity::Critical)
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
    // tracked incident is tried first, then the groups that share the most traces with it.
    groups.sort_by_cached_key(|group| {
        (tracked_in(group) != Some(found.finding.incident()), std::cmp::Reverse(count_shared_traces(&found, group)))
    });
    let mut group = vec![found];
    for other in std::mem::take(groups) {
        let is_one = match (tracked_in(&group), tracked_in(&other)) {
            // Tracked incidents are never merged or split: each is an alert that receivers already know by its id.
            (Some(ours), Some(others)) => ours == others,
            // A framework logs the same line for every failed request. If that line could link two faults, one outage
            // would absorb all the others, and they would never be notified.
            _ if group[0].is_symptom() && has_fault(&group) && has_fault(&other) => false,
            _ => other.iter().any(|known| known.is_with(&group[0])),
        };
        if is_one { group.extend(other) } else { groups.push(other) }
    }
    group
}

/// Counts the traces of `found` that the group also affects.
fn count_shared_traces(found: &RelatedFinding, group: &[RelatedFinding]) -> usize {
    found.hits.keys().filter(|trace| group.iter().any(|member| member.hits.contains_key(trace))).count()
}

/// Whether some member is more than a symptom.
fn has_fault(group: &[RelatedFinding]) -> bool {
    group.iter().any(|member| !member.is_symptom())
}

fn incident(group: Vec<RelatedFinding>) -> (Incident, Vec<Finding>) {
    let id = tracked_in(&group).map(str::to_owned);
    // Rank the findings, with harm as the tie-breaker. The service of the first one is the suspect.
    let ranks: Vec<_> = group
        .iter()
        .map(|member| (is_redundant(&group, member), is_explained(&group, member, true), cause_rank(member)))
        .collect();
    let mut ranked: Vec<_> = ranks.into_iter().zip(group).map(|(rank, member)| (rank, member.finding)).collect();
    ranked.sort_by(|(left, own), (right, others)| left.cmp(right).then(others.harm().total_cmp(&own.harm())));
    let service = Box::<str>::from(ranked[0].1.service());
    // The affected services are collected before redundant findings are removed, so that theirs are still named.
    let mut affects: Vec<Box<str>> = Vec::new();
    for (_, finding) in &ranked {
        let passed_on_by = finding.fault().into_iter().flat_map(|fault| &fault.passed_on_by).map(|name| &**name);
        for name in [finding.service()].into_iter().chain(passed_on_by) {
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
    let since = findings.iter().map(Finding::since).min().unwrap_or(Timestamp::MIN);
    let id = id.unwrap_or_else(|| format!("{service}-{}", since.0.div_euclid(1_000_000_000)));
    let incident = Incident {
        severity: findings.iter().map(Finding::severity).max().unwrap_or(Severity::Info),
        title: findings[0].headline(),
        finding: findings[0].id().to_owned(),
        until: findings.iter().map(Finding::until).collect::<Option<Vec<_>>>().and_then(|ends| ends.into_iter().max()),
        id,
        service,
        environment: None,
        since,
        affects,
    };
    (incident, findings)
}

/// Find the consequences that add nothing to their cause.
fn is_redundant(group: &[RelatedFinding], found: &RelatedFinding) -> bool {
    match found.kind() {
        // A tracked finding stays in the result until its recovery is seen.
        _ if !found.finding.incident().is_empty() => false,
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
/// Among equally unexplained findings, the kind that is nearest to a cause ranks first: a saturated resource, then
/// other faults, log patterns and missing steps. Backlogs and drops in traffic are usually effects.
fn cause_rank(found: &RelatedFinding) -> u8 {
    match found.kind() {
        Some(FaultKind::Cpu | FaultKind::Memory) => 0,
        Some(FaultKind::Backlog | FaultKind::Traffic) => 4,
        Some(FaultKind::Missing) => 3,
        None => 2,
        Some(_) => 1,
    }
}

/// Whether another member explains `found`, and not the reverse.
///
/// Two findings that explain each other are both still candidates for the cause. When suspects are ranked, only a
/// cause in another service or a saturated resource counts against a finding.
fn is_explained(group: &[RelatedFinding], found: &RelatedFinding, is_elsewhere: bool) -> bool {
    let is_far = |other: &RelatedFinding| other.finding.service() != found.finding.service() || other.is_saturation();
    group.iter().any(|other| {
        !std::ptr::eq(found, other)
            && (!is_elsewhere || is_far(other))
            && other.explains(found)
            && !found.explains(other)
    })
}
