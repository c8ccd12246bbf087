//! Runs all detectors in their order, and assembles their findings into a result.
//!
//! Start at [`check`].

use crate::cache::local_records;
use crate::context::{FindingsContext, READ_RECORDS_MAX};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault};
use crate::finding::Finding;
use crate::incidents;
use crate::operations::{Operation, TimeSeriesSet};
use crate::readings::Readings;
use crate::related::{AFTERMATH, RelatedFinding};
use crate::releases::{self, Release, TimeSeries};
use crate::request::FindingsRequest;
use crate::result::FindingsResult;
use crate::sample::Sample;
use crate::sources::FindingsSources;
use crate::tracked_incident::TrackedIncident;
use crate::{
    candidates, earlier, faults, instances, messages, new_exceptions, periods, refusals, steps, stops, subscriptions,
    tracked, waits,
};
use basics::Timestamp;
use executor::{HistogramRequest, QueryError, QueryGuard};
use insights::compared_from;
use insights::grid::Grid;
use model::{Filter, TimeRange, TimeStep};
use record_store::Snapshot;
use std::time::Duration;

/// With more operations than this, each needs more evidence, since more of them look bad by chance.
/// The required log-likelihood ratio grows by the logarithm of the excess factor, as in a Bonferroni correction.
const OPERATIONS_FEW: f64 = 20.0;
/// Episodes in whose middle a slice is sampled: the clearest ones.
/// Only episodes that have ended count, because the regular slices already cover the end of the range.
const SAMPLED_EPISODES: usize = 2;
/// A deployment at most this long before a fault is named with it.
/// A longer time would name unrelated deployments, and a shorter one would miss faults that take a while to show.
const AFTER_RELEASE: Duration = Duration::from_secs(15 * 60);

/// Finds what is wrong in records that belong together.
pub(crate) fn check(
    sources: FindingsSources<'_>,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsResult, QueryError> {
    let FindingsSources { logs, spans, .. } = sources;
    let range = request.range;
    let compared_from = compared_from(range);
    // A fault may begin within the first minutes of data.
    let known_from = insights::known_from(&[logs, spans], TimeRange { start: compared_from, ..range }, guard);
    // Time after the last record would only widen the cells. For live data it is kept, because it may be a silence.
    let is_live = sources.watch.is_some_and(|watch| watch.is_live);
    let known_until =
        if is_live { range.end } else { sources.newest().max(known_from).max(range.start).min(range.end) };
    let known = TimeRange { start: known_from, end: known_until };
    let grid = choose_grid([logs, spans], known, guard)?;
    let mut context =
        FindingsContext { compared_from, cache: sources.cache, ..FindingsContext::new(guard, request, grid) };
    // This scan must come first: it also sets the service names that all detectors use.
    let series = releases::series(&mut context, logs, spans)?;
    context.deployments = series.releases.iter().map(|release| (release.service.clone(), release.time)).collect();
    context.recoveries = recoveries(sources.tracked);
    let ongoing =
        sources.tracked.iter().flat_map(TrackedIncident::followed).filter(|finding| finding.until().is_none());
    context.tracked_services = ongoing.map(|finding| finding.service().into()).collect();
    context.is_watched = sources.watch.is_some();
    let incidents = incidents::rank(detect(&mut context, sources, &series)?);
    let mut result = FindingsResult { compared_from, ..FindingsResult::default() };
    fill(&mut context, &mut result, incidents);
    let mut releases: Vec<Release> =
        series.releases.into_iter().filter(|release| range.contains(release.time)).collect();
    // The limit keeps the newest deployments, but they are listed oldest first.
    releases.reverse();
    context.limit(&mut releases);
    releases.reverse();
    let FindingsContext { has_more, lacks_metrics, scanned, cut_short, work, .. } = context;
    let lacks_metrics = lacks_metrics.into_inner();
    Ok(FindingsResult { releases, has_more, lacks_metrics, scanned, cut_short, work, ..result })
}

/// Adds incidents and their findings in ranked order, up to the limit for each kind. A watcher gets all.
///
/// Each ongoing incident gets room for its cause first, so that the many findings of one do not push out another.
fn fill(
    context: &mut FindingsContext<'_>,
    result: &mut FindingsResult,
    incidents: Vec<(incidents::Incident, Vec<Finding>)>,
) {
    let kind = |finding: &Finding| usize::from(finding.fault().is_none());
    let mut reserved = [0, 0];
    for (_, findings) in incidents.iter().filter(|(incident, _)| incident.until.is_none()) {
        reserved[kind(&findings[0])] += 1;
    }
    for (incident, findings) in incidents {
        reserved[kind(&findings[0])] -= usize::from(incident.until.is_none());
        for (index, mut finding) in findings.into_iter().enumerate() {
            let taken = [result.faults.len(), result.patterns.len()][kind(&finding)];
            let needed = if index == 0 { 0 } else { reserved[kind(&finding)] };
            if taken + needed >= context.request.limit && !context.is_watched {
                context.has_more = true;
                continue;
            }
            if result.incidents.last().is_none_or(|last| last.id != incident.id) {
                result.incidents.push(incident.clone());
            }
            finding.state().1.clone_from(&incident.id);
            match finding {
                Finding::Fault(fault) => result.faults.push(*fault),
                Finding::Pattern(pattern) => result.patterns.push(*pattern),
            }
        }
    }
}

/// The times at which tracked findings were seen to be over, with their services.
fn recoveries(tracked: &[TrackedIncident]) -> Vec<(Box<str>, Timestamp)> {
    let mut all = Vec::new();
    for incident in tracked.iter().filter(|incident| !incident.is_dismissed) {
        for finding in incident.followed() {
            let after = finding.until().map(|until| until.saturating_add(AFTERMATH));
            // An incident that was opened again has forgotten its earlier findings.
            let before = (incident.recurrences > 0).then(|| finding.since().saturating_sub(AFTERMATH));
            all.extend(after.into_iter().chain(before).map(|time| (finding.service().into(), time)));
        }
    }
    all
}

/// Returns the findings of each incident.
fn detect(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    series: &TimeSeries,
) -> Result<Vec<Vec<RelatedFinding>>, QueryError> {
    // The time series of the operations show when something went wrong (docs/design/findings.md#detection).
    let time_series = &TimeSeriesSet::read(context, sources.spans, context.window())?;
    context.likelier_min += (time_series.all.len() as f64 / OPERATIONS_FEW).ln().max(0.0);
    let candidates = candidates::candidates(context, time_series, &|_| true);
    // A sample of whole traces shows why. Its regular slices are sparse in the past and may miss an episode that has
    // ended, so the clearest of those get a slice of their own.
    let ended = candidates
        .iter()
        .filter(|candidate| !candidate.is_faint)
        .map(|candidate| candidate.episode)
        .filter(|episode| episode.until <= context.grid.last_cell());
    let middles: Vec<usize> =
        ended.take(SAMPLED_EPISODES).map(|episode| (episode.from + episode.until - 1) / 2).collect();
    let mut sample = Sample::read(context, sources, time_series, series.logged.records, &middles)?;
    let candidates = faults::refine(context, sources.spans, time_series, &mut sample, candidates)?;
    let evidence =
        Evidence { spans: sources.spans, time_series, sample: &sample, searched: context.searched(time_series) };
    let mut found = faults::faults(context, evidence, &candidates)?;
    found.extend(refusals::refusals(context, evidence)?);
    // Look for trouble that began before the examined time. That reads up to a day of spans, so it skips operations
    // that a candidate or an older tracked fault already accounts for.
    let open = sources.tracked.iter().flat_map(|incident| &incident.findings).filter_map(Finding::fault);
    let open: Vec<&Fault> = open.filter(|fault| fault.since < context.window().start).collect();
    let is_known = |operation: &Operation| {
        candidates.iter().any(|candidate| !candidate.is_faint && candidate.operations.contains(operation))
            || open.iter().any(|fault| affects(operation, fault))
    };
    for lasting in earlier::lasting(context, sources, evidence, &is_known)? {
        let is_new = found.iter().all(|known| !known.finding.is_same_as(&lasting.finding));
        if is_new {
            found.push(lasting);
        }
    }
    // These detectors do not depend on each other. `incidents` relates their findings later.
    found.extend(stops::stops(context, evidence, sources.logs, &series.heard)?);
    found.extend(waits::long_waits(context, evidence)?);
    found.extend(steps::changed(context, evidence, &series.releases)?);
    let readings = &Readings::read(context, sources)?;
    found.extend(readings.faults(context, evidence)?);
    found.extend(messages::new_patterns(context, sources.logs, series, evidence)?);
    // These run last, since they depend on what the others have found.
    found.extend(instances::stopped(context, evidence, sources.logs, &found)?);
    new_exceptions::add(context, sources, evidence, &mut found)?;
    found.extend(subscriptions::poison_messages(context, evidence, &found)?);
    found.extend(readings.platform.faults(context, sources, evidence, &found)?);
    // Name the latest deployment of the blamed service shortly before each fault.
    for related in &mut found {
        if let Finding::Fault(fault) = &mut related.finding {
            let near = fault.since.saturating_sub(AFTER_RELEASE)..=fault.since;
            fault.release = series
                .releases
                .iter()
                .rfind(|release| release.service == fault.service && near.contains(&release.time))
                .cloned();
        }
    }
    tracked::merge(context, tracked::Checks { sources, evidence, readings }, &mut found)?;
    name(&mut found);
    let mut groups = incidents::group(found);
    periods::adjust(context, sources, evidence, &mut groups)?;
    Ok(groups)
}

/// Whether the fault is in this operation, or is passed on by its service.
fn affects(operation: &Operation, fault: &Fault) -> bool {
    let is_named = fault.operations.is_empty() || fault.operations.contains(&operation.name);
    (*fault.reporter() == *operation.service && (is_named || fault.called.is_some()))
        || fault.passed_on_by.contains(&operation.service)
}

/// Gives an id to each finding that has none. Of different faults in one place, the later ones are told apart by their work.
pub(crate) fn name(found: &mut [RelatedFinding]) {
    // Tracked findings come first and then the oldest, so a later fault never takes the id of an earlier one. An id
    // contains no time, because the start moves with the width of the cells (docs/design/findings.md#outliers).
    found.sort_by_key(|related| (related.finding.id().is_empty(), related.finding.since()));
    for index in 0..found.len() {
        let (earlier, [related, ..]) = found.split_at_mut(index) else { continue };
        let id = match &related.finding {
            finding if !finding.id().is_empty() => continue,
            Finding::Pattern(pattern) => {
                format!("message:{}:{:08x}", pattern.service, crate::sample::shape_key(&pattern.pattern) >> 32)
            }
            Finding::Fault(fault) => {
                let is_taken = earlier
                    .iter()
                    .any(|other| other.finding.id() == fault.location() && !other.finding.is_same_as(&related.finding));
                let exception = fault.detail(DetailKind::Exception).and_then(|detail| detail.names.first());
                let work = match (is_taken, fault.called.is_some() || fault.caller.is_some()) {
                    (true, _) => exception.or(fault.operations.first()),
                    // The callee tells a failed call from others.
                    (false, true) => None,
                    (false, false) => exception,
                };
                fault.location() + &work.map_or_else(String::new, |work| format!(":{work}"))
            }
        };
        *related.finding.state().0 = id;
    }
}

/// Few records get cells of seconds. The choice must not depend on where they are stored, or findings would change at a seal.
fn choose_grid(snapshots: [&Snapshot; 2], range: TimeRange, guard: &QueryGuard) -> Result<Grid, QueryError> {
    let fine = Grid::over(range);
    let coarse = Grid::over_summaries(range);
    let upper_bound: Option<u64> = snapshots.into_iter().map(local_records).sum();
    if fine == coarse || range.is_empty() || upper_bound.is_some_and(|records| records <= READ_RECORDS_MAX) {
        return Ok(fine);
    }
    let request = HistogramRequest { filter: Filter::All, range, bucket: TimeStep::utc(Duration::from_secs(86_400)) };
    let mut records = 0;
    for snapshot in snapshots {
        let counts = executor::histogram(&snapshot.in_environment(None), &request, guard)?;
        records += counts.buckets.iter().map(|bucket| bucket.count).sum::<u64>();
        if records > READ_RECORDS_MAX {
            return Ok(coarse);
        }
    }
    Ok(fine)
}
