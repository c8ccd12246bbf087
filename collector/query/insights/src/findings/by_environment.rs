//! Looks for findings in each environment apart, when a service runs in several.
//!
//! Always true:
//! - the records of one environment never change a finding of another;
//! - the queries of a finding select its environment, so its numbers equal those of a search of all records;
//! - series without an environment count for the primary one.
//!
//! Start at [`findings`].

use super::{
    Fault, FaultKind, Finding, FindingsRequest, FindingsResult, FindingsSources, TrackedIncident, compared_from, look,
};
use crate::environments::Environments;
use executor::{QueryError, QueryGuard};
use model::{ENVIRONMENT_KEYS, Environment, SeriesOfEnvironment, SeriesSource, TimeRange};
use std::collections::BTreeSet;

/// Finds what is wrong. If the snapshots are limited to an environment, so is the result.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn findings(
    sources: FindingsSources<'_>,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsResult, QueryError> {
    let window = TimeRange { start: compared_from(request.range), end: request.range.end };
    let known = Environments::of([sources.logs, sources.spans], window, guard);
    let open = sources.tracked.iter().filter(|incident| incident.closed.is_none());
    let watched: BTreeSet<&Environment> = open.filter_map(|incident| incident.environment.as_ref()).collect();
    let is_split = known.are_mixed() || !watched.is_empty();
    let wanted: BTreeSet<&Environment> = match sources.spans.environment() {
        Some(environment) => BTreeSet::from([environment]),
        None if is_split => known.0.keys().chain(watched).collect(),
        None => return look(sources, request, guard),
    };
    let mut all = FindingsResult { compared_from: window.start, ..FindingsResult::default() };
    for environment in wanted {
        let is_primary = known.primary().is_none_or(|primary| primary == environment);
        let is_own = |incident: &&TrackedIncident| match &incident.environment {
            Some(own) => own == environment,
            None => match known.of_service(&incident.service).collect::<Vec<_>>()[..] {
                [only] => only == environment,
                _ => is_primary,
            },
        };
        let mut tracked: Vec<TrackedIncident> = sources.tracked.iter().filter(is_own).cloned().collect();
        tracked.iter_mut().flat_map(|incident| &mut incident.findings).for_each(remove_marks);
        let [logs, spans] = [sources.logs, sources.spans].map(|snapshot| snapshot.in_environment(Some(environment)));
        let metrics = sources.metrics.map(|source| SeriesOfEnvironment {
            source,
            environment: Some(environment),
            has_unlabelled: is_primary,
        });
        let metrics = metrics.as_ref().map(|metrics| metrics as &dyn SeriesSource);
        let own = FindingsSources { logs: &logs, spans: &spans, metrics, tracked: &tracked, watch: sources.watch };
        let mut result = look(own, request, guard)?;
        if *environment.0 == *Environment::NONE && !is_primary {
            result.forget_silence_of(|service| known.of_service(service).any(|other| Some(other) == known.primary()));
        }
        if is_split {
            result.mark(environment, &known.query_of(environment), &tracked);
        }
        all.absorb(result, is_primary);
    }
    Ok(all)
}

impl FindingsResult {
    /// A service that begins to state its environment has not stopped, although its records without one have.
    fn forget_silence_of(&mut self, has_moved: impl Fn(&str) -> bool) {
        let is_stop =
            |fault: &&Fault| matches!(fault.kind, FaultKind::Silence | FaultKind::Traffic) && has_moved(&fault.service);
        let ids: Vec<String> = self.faults.iter().filter(is_stop).map(|fault| fault.incident.clone()).collect();
        self.incidents.retain(|incident| !ids.contains(&incident.id));
        self.faults.retain(|fault| !ids.contains(&fault.incident));
        self.patterns.retain(|pattern| !ids.contains(&pattern.incident));
    }

    /// Adds the environment to the ids and the queries. Tracked incidents keep their ids.
    fn mark(&mut self, environment: &Environment, condition: &str, tracked: &[TrackedIncident]) {
        let mark = |id: &mut String| id.push_str(&format!("{ID_MARK}{}", environment.0));
        let mark_incident = |id: &mut String| {
            if tracked.iter().all(|known| known.id != *id) {
                id.push_str(&format!("-{}", environment.0));
            }
        };
        let limit = |query: &mut String| {
            if !query.is_empty() {
                query.push_str(&format!(" {condition}"));
            }
        };
        for incident in &mut self.incidents {
            mark_incident(&mut incident.id);
            mark(&mut incident.finding);
            incident.environment = Some(environment.clone());
        }
        for fault in &mut self.faults {
            mark_incident(&mut fault.incident);
            mark(&mut fault.id);
            fault.record_queries().for_each(limit);
        }
        for pattern in &mut self.patterns {
            mark_incident(&mut pattern.incident);
            mark(&mut pattern.id);
            limit(&mut pattern.query);
        }
        self.releases.iter_mut().for_each(|release| limit(&mut release.query));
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
        let place = |id: &str| self.incidents.iter().position(|incident| incident.id == id);
        self.faults.sort_by_key(|fault| place(&fault.incident));
        self.patterns.sort_by_key(|pattern| place(&pattern.incident));
        self.releases.extend(other.releases);
        self.releases.sort_by_key(|release| release.time);
        self.has_more |= other.has_more;
        self.scanned += other.scanned;
        self.cut_short = self.cut_short.into_iter().chain(other.cut_short).min();
        self.work = self.work.and(other.work);
    }
}

/// Precedes the environment in the id of a finding.
const ID_MARK: &str = ":in:";

/// The id of a finding without its environment, which it gets or loses as other environments come and go.
pub(super) fn unmarked_id(finding: &Finding) -> &str {
    finding.id().rsplit_once(ID_MARK).map_or(finding.id(), |(id, _)| id)
}

/// Undoes [`FindingsResult::mark`] for a finding, whose queries may then use summaries again.
fn remove_marks(finding: &mut Finding) {
    let Some(at) = finding.id().rfind(ID_MARK) else { return };
    finding.state().0.truncate(at);
    let unlimit = |query: &mut String| {
        let starts = [" NOT ", " (", " "].map(|before| format!("{before}{}", ENVIRONMENT_KEYS[1]));
        query.truncate(starts.iter().filter_map(|start| query.find(start)).min().unwrap_or(query.len()));
    };
    match finding {
        Finding::Fault(fault) => fault.record_queries().for_each(unlimit),
        Finding::Pattern(pattern) => unlimit(&mut pattern.query),
    }
}
