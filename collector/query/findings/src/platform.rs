//! Makes findings of the faults of hosts and of Kubernetes, which the crate `infrastructure` detects.
//!
//! Such a finding is named after the service of its workload, or else after the workload or the host. It needs no spans, and
//! no baseline.
//!
//! Start at [`Platform::read`] and [`Platform::faults`].

use crate::context::FindingsContext;
use crate::evidence::Evidence;
use crate::fault::{Detail, DetailKind, Fault, FaultKind};
use crate::finding::Finding;
use crate::measured::counted;
use crate::related::RelatedFinding;
use crate::sources::FindingsSources;
use basics::Timestamp;
use executor::QueryError;
use infrastructure::{Certainty, Facts, Inspection, Metrics, ObjectKind, Problem, ProblemKind, Services};
use insights::query_text::for_service;
use model::{SeriesError, TimeRange};
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the metrics of a tenant say about its hosts and workloads.
#[derive(Default)]
pub(crate) struct Platform {
    problems: Vec<Problem>,
    /// For each tracked fault, when its sender last reported anything.
    heard: Vec<(Facts, Timestamp)>,
    /// Of the nodes with a target that is down, those that were drained or removed.
    pub(crate) retired_nodes: BTreeSet<Arc<str>>,
}

impl Platform {
    /// Knows nothing if the metrics cannot be read: that must not hide all other findings.
    pub(crate) fn read(context: &FindingsContext<'_>, sources: FindingsSources<'_>, down_nodes: &[&str]) -> Platform {
        let Some(source) = sources.metrics else { return Platform::default() };
        let watch = context.guard.for_series();
        let metrics = Metrics { source, watch: &watch, is_remote: sources.spans.has_external() };
        let range = TimeRange { end: context.request.range.end.min(context.guard.now()), ..context.request.range };
        let inspected = Platform::inspect(metrics, range, sources, down_nodes);
        if matches!(inspected, Err(SeriesError::Stopped(_))) {
            context.note_unread_metric();
        }
        inspected.unwrap_or_default()
    }

    fn inspect(
        metrics: Metrics<'_>,
        range: TimeRange,
        sources: FindingsSources<'_>,
        down_nodes: &[&str],
    ) -> Result<Platform, SeriesError> {
        let inspection = Inspection::new(metrics, range)?;
        let problems = inspection.problems()?;
        let tracked =
            sources.tracked.iter().flat_map(|incident| &incident.findings).filter_map(Finding::infrastructure);
        let heard = tracked.filter_map(|facts| Some((facts.clone(), inspection.last_heard(facts)?))).collect();
        Ok(Platform { problems, heard, retired_nodes: inspection.retired_nodes(down_nodes)? })
    }

    /// The faults that reach into the range. `found` has the findings of all other detectors.
    pub(crate) fn faults(
        &self,
        context: &mut FindingsContext<'_>,
        sources: FindingsSources<'_>,
        evidence: Evidence<'_>,
        found: &[RelatedFinding],
    ) -> Result<Vec<RelatedFinding>, QueryError> {
        let start = context.request.range.start;
        let mut candidates: Vec<&Problem> = self.problems.iter().filter(|problem| is_candidate(problem)).collect();
        candidates.retain(|problem| problem.is_ongoing || problem.last >= start);
        if candidates.is_empty() {
            return Ok(Vec::new());
        }
        let services = find_services(context, sources);
        let mut faults: Vec<RelatedFinding> = Vec::new();
        for problem in candidates {
            // An earlier episode of the same trouble is not reported beside the present one.
            let is_known = faults
                .iter()
                .filter_map(|known| known.finding.infrastructure())
                .any(|known| known.kind == problem.facts.kind && known.is_same_as(&problem.facts));
            if is_known {
                continue;
            }
            let Some(fault) = describe(context, evidence, problem, &services)? else { continue };
            let related = RelatedFinding::from_pods(fault, evidence.sample);
            // The effects of a lost node show before it has been lost for a minute. Without it, each would be an incident.
            if problem.certainty == Certainty::Confirmed || found.iter().any(|effect| related.explains(effect)) {
                faults.push(related);
            }
        }
        Ok(faults)
    }

    /// Whether a tracked fault has been absent from `from` on. `None` if its sender has not reported since.
    pub(crate) fn is_good(&self, facts: &Facts, from: Timestamp) -> Option<bool> {
        let mut same = self.problems.iter().filter(|problem| problem.facts.is_same_as(facts));
        if same.any(|problem| problem.is_ongoing || problem.last >= from) {
            return Some(false);
        }
        self.heard.iter().any(|(known, heard)| known.is_same_as(facts) && *heard >= from).then_some(true)
    }
}

fn is_candidate(problem: &Problem) -> bool {
    match problem.certainty {
        Certainty::Confirmed => true,
        Certainty::Early => problem.facts.kind == ProblemKind::NodeNotReady && problem.is_ongoing,
        Certainty::Excused => false,
    }
}

fn find_services(context: &FindingsContext<'_>, sources: FindingsSources<'_>) -> Services {
    let time = TimeRange { start: context.compared_from, ..context.request.range };
    let mut services = Services::default();
    for snapshot in [sources.logs, sources.spans] {
        insights::for_each_stream(snapshot, time, context.guard, &mut |stream| {
            services.add(stream, &context.names);
        });
    }
    services
}

/// `None` if the requests of its service could not be counted.
fn describe(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    problem: &Problem,
    services: &Services,
) -> Result<Option<Fault>, QueryError> {
    let facts = &problem.facts;
    let is_of_host = facts.object.kind == ObjectKind::Host;
    let name = if is_of_host {
        facts.object.name.clone()
    } else {
        services.name_of(&facts.object, facts.pods.iter().map(|pod| &**pod))
    };
    let mut affected: BTreeSet<Arc<str>> = BTreeSet::new();
    for (pod, workload) in &problem.residents {
        affected.insert(services.name_of(workload, [&*pod.name].into_iter()));
    }
    // The pods of a node say where services run now. Records also name the hosts that they ran on earlier.
    if is_of_host && problem.residents.is_empty() && facts.kind != ProblemKind::NodeNotReady {
        affected.extend(services.on_host(&name).cloned());
    }
    let subjects = if is_of_host { vec![name.clone()] } else { facts.pods.clone() };
    let detail = DetailKind::Metric.describe(subjects.iter().map(|subject| Box::from(&**subject)));
    let requests = evidence.time_series.requests_query(&name);
    let query = if requests.is_empty() { for_service(&name) } else { requests.clone() };
    let mut fault = Fault {
        until: (!problem.is_ongoing).then_some(problem.last),
        passed_on_by: affected.iter().map(|service| Box::from(&**service)).collect(),
        detail: Some(Detail { value: facts.value, query: problem.query.clone(), ..detail }),
        infrastructure: Some(facts.clone()),
        ..Fault::new(FaultKind::Infrastructure(facts.kind), &name, query, problem.since)
    };
    if !requests.is_empty() {
        return counted(context, evidence, fault);
    }
    fault.counted = fault.times(TimeRange { start: context.compared_from, ..context.request.range });
    fault.baseline = TimeRange { start: fault.counted.start, end: fault.counted.start };
    Ok(Some(fault))
}
