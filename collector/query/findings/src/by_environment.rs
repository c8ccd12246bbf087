//! Looks for findings in each environment separately, when a service runs in several.
//!
//! Always true:
//! - the records of one environment never change a finding of another, except that a service which begins to state its
//!   environment is no longer reported as silent in `none`;
//! - the queries of a finding select its environment, so its numbers equal those of a search of all records;
//! - series without an environment count for the primary one.
//!
//! Start at [`findings`].

use crate::detection::check;
use crate::request::FindingsRequest;
use crate::result::FindingsResult;
use crate::sources::FindingsSources;
use crate::{Fault, FaultKind, Finding, TrackedIncident};
use basics::Timestamp;
use executor::{QueryError, QueryGuard};
use insights::query_text::for_service;
use insights::{Environments, compared_from, environment_queries, first_match};
use model::{Environment, Present, SeriesOfEnvironment, SeriesSource, TimeRange};
use std::collections::BTreeSet;
use std::time::Duration;

/// Precedes the environment in the id of a finding.
const ID_MARK: &str = ":in:";
/// Old and new instances of a service may run side by side for this long.
const ROLLOUT: Duration = Duration::from_secs(10 * 60);

/// Finds what is wrong. If the snapshots are limited to an environment, so is the result.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn findings(
    sources: FindingsSources<'_>,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsResult, QueryError> {
    let window = TimeRange { start: compared_from(request.range), end: request.range.end };
    let known = Environments::new([sources.logs, sources.spans], window, guard);
    let open = sources.tracked.iter().filter(|incident| incident.closed.is_none());
    let watched: BTreeSet<&Environment> = open.filter_map(|incident| incident.environment.as_ref()).collect();
    // Environments are separated only if some service runs in several. Otherwise a gateway without the attribute would
    // be cut off from the services behind it (docs/design/metrics-and-queries.md#environments-exceptions-and-statements).
    // An open incident of one environment keeps them separated
    // until it closes.
    let is_split = known.are_mixed() || !watched.is_empty();
    let mut wanted: Vec<&Environment> = match sources.spans.environment() {
        Some(environment) => vec![environment],
        None if is_split => Vec::from_iter(known.0.keys().chain(watched).collect::<BTreeSet<_>>()),
        None => return check(sources, request, guard),
    };
    // All environments share one deadline, so the primary one and production come first. Staging then cannot use up
    // their time.
    wanted.sort_by_key(|&candidate| (Some(candidate) != known.primary(), !Environment::is_production(&candidate.0)));
    let mut all = FindingsResult { compared_from: window.start, ..FindingsResult::default() };
    for environment in wanted {
        let is_primary = known.primary().is_none_or(|primary| primary == environment);
        let mut tracked: Vec<TrackedIncident> = sources
            .tracked
            .iter()
            .filter(|incident| belongs_to(&known, environment, is_primary, incident))
            .cloned()
            .collect();
        for finding in tracked.iter_mut().flat_map(|incident| &mut incident.findings) {
            remove_marks(finding);
        }
        let logs = sources.logs.in_environment(Some(environment));
        let spans = sources.spans.in_environment(Some(environment));
        let metrics = sources.metrics.map(|source| SeriesOfEnvironment {
            source,
            environment: Some(environment),
            has_unlabelled: is_primary,
        });
        let metrics = metrics.as_ref().map(|metrics| metrics as &dyn SeriesSource);
        let scoped = FindingsSources { logs: &logs, spans: &spans, metrics, tracked: &tracked, ..sources };
        let mut result = check(scoped, request, guard)?;
        if *environment.0 == *Environment::NONE {
            result.end_silences(&tracked, window.end, |fault| has_moved(fault, sources, &known, window, guard));
        }
        if result.is_usable() {
            result.finished.push(environment.clone());
        }
        if is_split {
            result.mark(environment, &known.query(environment), &tracked);
        }
        all.absorb(result, is_primary);
    }
    Ok(all)
}

/// Whether a tracked incident is checked with this environment.
fn belongs_to(known: &Environments, environment: &Environment, is_primary: bool, incident: &TrackedIncident) -> bool {
    match &incident.environment {
        Some(candidate) => candidate == environment,
        // This incident was opened before the environments were separated. It follows its service, or else goes to
        // the primary environment.
        None => match known.for_service(&incident.service).collect::<Vec<_>>()[..] {
            [only] => only == environment,
            _ => is_primary,
        },
    }
}

/// Whether a service without an environment has gone on in production, or in one where it began as it stopped here.
fn has_moved(
    fault: &Fault,
    sources: FindingsSources<'_>,
    known: &Environments,
    window: TimeRange,
    guard: &QueryGuard,
) -> bool {
    let others = known.for_service(&fault.service).filter(|other| *other.0 != *Environment::NONE);
    others.filter_map(|other| Some((other, first_seen(&fault.service, sources, window, guard, other)?))).any(
        |(other, there)| {
            let is_successor = |here: Timestamp| here < there && fault.since <= there.saturating_add(ROLLOUT);
            Some(other) == known.primary()
                || first_seen(&fault.service, sources, window, guard, &Environment(Environment::NONE.into()))
                    .is_some_and(is_successor)
        },
    )
}

/// Finds the time of the service's first record or span in an environment.
fn first_seen(
    service: &str,
    sources: FindingsSources<'_>,
    window: TimeRange,
    guard: &QueryGuard,
    environment: &Environment,
) -> Option<Timestamp> {
    [sources.logs, sources.spans]
        .into_iter()
        .filter_map(|snapshot| {
            let present = Present { signal: snapshot.signal(), ..Present::from(window.end) };
            let filter = search_lang::parse(&for_service(service), present).ok()?;
            first_match(&snapshot.in_environment(Some(environment)), &filter, window, guard)
        })
        .min()
}

impl FindingsResult {
    /// A service that begins to state its environment has not stopped, although its records without one have. An incident that is
    /// already tracked ends at `now`, and others are dropped.
    fn end_silences(&mut self, tracked: &[TrackedIncident], now: Timestamp, has_moved: impl Fn(&Fault) -> bool) {
        let ids: Vec<String> = self
            .faults
            .iter()
            .filter(|fault| matches!(fault.kind, FaultKind::Silence | FaultKind::Traffic) && has_moved(fault))
            .map(|fault| fault.incident.clone())
            .collect();
        self.incidents.retain_mut(|incident| end_if_listed(&ids, tracked, now, &incident.id, &mut incident.until));
        self.faults.retain_mut(|fault| end_if_listed(&ids, tracked, now, &fault.incident, &mut fault.until));
        self.patterns.retain_mut(|pattern| end_if_listed(&ids, tracked, now, &pattern.incident, &mut pattern.until));
    }

    /// Adds the environment to the ids and the queries. Tracked incidents keep their ids.
    fn mark(&mut self, environment: &Environment, condition: &str, tracked: &[TrackedIncident]) {
        for incident in &mut self.incidents {
            mark_incident(environment, tracked, &mut incident.id);
            mark_finding(environment, &mut incident.finding);
            incident.environment = Some(environment.clone());
        }
        for fault in &mut self.faults {
            mark_incident(environment, tracked, &mut fault.incident);
            mark_finding(environment, &mut fault.id);
            for record_query in fault.record_queries() {
                append_condition(condition, record_query);
            }
        }
        for pattern in &mut self.patterns {
            mark_incident(environment, tracked, &mut pattern.incident);
            mark_finding(environment, &mut pattern.id);
            append_condition(condition, &mut pattern.query);
        }
        for release in &mut self.releases {
            append_condition(condition, &mut release.query);
        }
    }

    /// The findings of the primary environment come first, and ongoing incidents before ended ones.
    fn absorb(&mut self, mut other: FindingsResult, is_primary: bool) {
        if is_primary {
            std::mem::swap(self, &mut other);
        }
        self.incidents.extend(other.incidents);
        self.incidents.sort_by_key(|incident| incident.until.is_some());
        self.faults.extend(other.faults);
        self.patterns.extend(other.patterns);
        let index = |id: &str| self.incidents.iter().position(|incident| incident.id == id);
        self.faults.sort_by_key(|fault| index(&fault.incident));
        self.patterns.sort_by_key(|pattern| index(&pattern.incident));
        self.releases.extend(other.releases);
        self.releases.sort_by_key(|release| release.time);
        self.finished.extend(other.finished);
        self.has_more |= other.has_more;
        self.lacks_metrics |= other.lacks_metrics;
        self.scanned += other.scanned;
        self.cut_short = self.cut_short.into_iter().chain(other.cut_short).min();
        self.work = self.work.and(other.work);
    }
}

/// Narrows a query; an empty query stays empty.
fn append_condition(condition: &str, query: &mut String) {
    if !query.is_empty() {
        query.push_str(&format!(" {condition}"));
    }
}

/// Appends the environment to an incident's id, unless that id is already tracked.
fn mark_incident(environment: &Environment, tracked: &[TrackedIncident], id: &mut String) {
    if tracked.iter().all(|known| known.id != *id) {
        id.push_str(&format!("-{}", environment.0));
    }
}

/// Appends the environment to a finding's id.
fn mark_finding(environment: &Environment, id: &mut String) {
    id.push_str(&format!("{ID_MARK}{}", environment.0));
}

/// Sets `until` if `id` is among `ids`, and returns whether to keep the entry: an ended one stays only if tracked.
fn end_if_listed(
    ids: &[String],
    tracked: &[TrackedIncident],
    now: Timestamp,
    id: &str,
    until: &mut Option<Timestamp>,
) -> bool {
    if !ids.iter().any(|listed| listed == id) {
        return true;
    }
    until.get_or_insert(now);
    tracked.iter().any(|known| known.id == id)
}

/// The id of a finding without its environment, which it gets or loses as other environments come and go.
pub(crate) fn unmarked_id(finding: &Finding) -> &str {
    finding.id().rsplit_once(ID_MARK).map_or(finding.id(), |(id, _)| id)
}

/// Undoes [`FindingsResult::mark`] for a finding, whose queries may then use summaries again.
fn remove_marks(finding: &mut Finding) {
    let Some(at) = finding.id().rfind(ID_MARK) else { return };
    let conditions = environment_queries(&Environment(finding.id()[at + ID_MARK.len()..].into()));
    finding.state().0.truncate(at);
    let unlimit = |query: &mut String| {
        let rest = conditions.iter().find_map(|condition| query.strip_suffix(condition)?.strip_suffix(' '));
        query.truncate(rest.map_or(query.len(), str::len));
    };
    match finding {
        Finding::Fault(fault) => {
            for record_query in fault.record_queries() {
                unlimit(record_query);
            }
        }
        Finding::Pattern(pattern) => unlimit(&mut pattern.query),
    }
}
