//! Applies what people have decided about groups of exceptions to the findings.
//!
//! Always true:
//! - a resolved group is a finding from its first occurrence after that, however rare it is. It is reported once: then it
//!   counts as unresolved again;
//! - an ignored group gives no finding of its own, and neither do its log records. Requests that it makes fail still do.
//!
//! Start at [`apply`].

use crate::context::{FindingsContext, QUIET_CASES, QUIET_MIN};
use crate::decision::{Decision, Triage, TriageState};
use crate::finding::{Finding, NewPattern, PatternSource, RETURNED_ID_PREFIX};
use crate::measured::count_matches;
use crate::related::RelatedFinding;
use crate::sources::FindingsSources;
use basics::Timestamp;
use executor::QueryError;
use insights::ExceptionGroup;
use insights::query_text::one_of;
use model::TimeRange;

/// Most returned groups that one search reports for the first time, and most that it reports again. So the next search finds
/// the others.
const RETURNED_MAX: usize = 10;
/// A log pattern is that of some groups if they have this share of its records. Only the most frequent ones are counted.
const COVERED_SHARE: f64 = 0.9;
const COVERING_GROUPS_MAX: usize = 20;

/// Whether some resolved group has not been reported as returned, so that a single occurrence of it matters.
pub(crate) fn awaits_returns(sources: FindingsSources<'_>) -> bool {
    sources.triage.iter().any(|triage| matches!(triage.decision, Decision::Resolved { returned: None, .. }))
}

/// Whether a group may become a finding for being new: no decision is in effect, or its return was reported before the range.
pub(crate) fn is_undecided(sources: FindingsSources<'_>, group: &ExceptionGroup, range: TimeRange) -> bool {
    let Some(triage) = find_triage(sources, group) else { return true };
    was_reported_before(triage, range) || triage.state(Some(group), range.end) == TriageState::Open
}

fn find_triage<'a>(sources: FindingsSources<'a>, group: &ExceptionGroup) -> Option<&'a Triage> {
    sources.triage.iter().find(|triage| triage.group == group.id)
}

fn was_reported_before(triage: &Triage, range: TimeRange) -> bool {
    matches!(triage.decision, Decision::Resolved { returned: Some(time), .. } if time < range.start)
}

/// Adds the findings of the groups that have returned, and removes the log patterns of those and of the ignored ones.
pub(crate) fn apply(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    groups: &[ExceptionGroup],
    found: &mut Vec<RelatedFinding>,
) -> Result<(), QueryError> {
    let range = context.request.range;
    let mut accounted = Vec::new();
    let mut returned = Vec::new();
    let mut new_count = 0;
    let mut known_count = 0;
    for group in groups {
        let Some(triage) = find_triage(sources, group) else { continue };
        let is_new = matches!(triage.decision, Decision::Resolved { returned: None, .. });
        let count = if is_new { &mut new_count } else { &mut known_count };
        match triage.state(Some(group), range.end) {
            TriageState::Open | TriageState::Resolved => {}
            TriageState::Ignored => accounted.push(group),
            TriageState::Returned if was_reported_before(triage, range) => {}
            TriageState::Returned if *count == RETURNED_MAX => context.has_more = true,
            TriageState::Returned => {
                let Some(finding) = find_return(context, sources, group, triage)? else { continue };
                accounted.push(group);
                returned.push(finding);
                *count += 1;
            }
        }
    }
    remove_patterns(context, sources, &accounted, found)?;
    found.extend(returned);
    Ok(())
}

/// The finding of a group that has returned; `None` if its records cannot be counted.
fn find_return(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    group: &ExceptionGroup,
    triage: &Triage,
) -> Result<Option<RelatedFinding>, QueryError> {
    let Decision::Resolved { old_versions, returned } = &triage.decision else { return Ok(None) };
    // A watcher may look rarely, and needs two looks. So for it a return goes on until it has been reported.
    let is_unreported = returned.is_none() && sources.watch.is_some();
    let window = context.window();
    let after = TimeRange { start: Timestamp(triage.time.0.saturating_add(1)).max(window.start), ..window };
    let searches =
        [(PatternSource::ReturnedInLogs, &group.logs_query), (PatternSource::ReturnedInSpans, &group.spans_query)];
    for (source, query) in searches {
        let Some(mut query) = query.clone() else { continue };
        if !old_versions.is_empty() {
            query += &format!(" NOT {}", one_of("service.version", old_versions.iter().map(|version| &**version)));
        }
        let snapshot = sources.snapshot_of(source);
        let Some((records, times)) = count_matches(context, snapshot, &query, after)? else { continue };
        let Some(&since) = times.first() else { continue };
        let newest = context.newest(snapshot, &query, after, 1)?.first().cloned();
        let end = newest.as_ref().map_or(window.end, |last| Timestamp(last.position.time.0.saturating_add(1)));
        let pattern = NewPattern {
            id: format!("{RETURNED_ID_PREFIX}{:016x}", group.id),
            incident: String::new(),
            source,
            is_error: true,
            service: group.service.clone(),
            pattern: group.title().into(),
            message: describe(group).into(),
            record: if source == PatternSource::ReturnedInLogs { newest } else { None },
            since,
            until: if is_unreported { None } else { series_end(context, since, Timestamp(end.0 - 1), records) },
            records,
            counted: TimeRange { start: since, end },
            before: 0,
            baseline: TimeRange { end: since, ..after },
            shared: Vec::new(),
            query,
        };
        let traced = group.occurrences.iter().filter(|(time, trace)| *time >= since && *trace != 0);
        let hits = traced.map(|(time, trace)| (*trace, time.0));
        return Ok(Some(RelatedFinding::hitting(Finding::Pattern(Box::new(pattern)), hits)));
    }
    Ok(None)
}

/// Removes the log patterns whose records are those of these groups. Several groups may share one line.
fn remove_patterns(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    groups: &[&ExceptionGroup],
    found: &mut Vec<RelatedFinding>,
) -> Result<(), QueryError> {
    for index in (0..found.len()).rev() {
        let Some(pattern) = found[index].pattern() else { continue };
        let of_service = groups.iter().filter(|group| group.service == pattern.service);
        let mut covered = 0;
        for group_query in of_service.filter_map(|group| group.logs_query.as_ref()).take(COVERING_GROUPS_MAX) {
            let both = format!("{} {group_query}", pattern.query);
            covered += count_matches(context, sources.logs, &both, pattern.counted)?.map_or(0, |(records, _)| records);
        }
        if covered as f64 >= COVERED_SHARE * pattern.records.max(1) as f64 {
            found.remove(index);
        }
    }
    Ok(())
}

/// Its type and place, and the message of its example.
pub(crate) fn describe(group: &ExceptionGroup) -> Box<str> {
    let title = group.title();
    match group.example.message.lines().next() {
        Some(message) if !title.contains(message) => crate::cause::shortened(&format!("{title}: {message}")),
        Some(_) | None => title.into(),
    }
}

/// When `count` occurrences from `first` to `last` have ended; `None` while the next one may still come.
pub(crate) fn series_end(
    context: &FindingsContext<'_>,
    first: Timestamp,
    last: Timestamp,
    count: u64,
) -> Option<Timestamp> {
    let between = last.since(first) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
    (context.request.range.end.since(last) > QUIET_MIN.max(between.saturating_mul(QUIET_CASES))).then_some(last)
}
