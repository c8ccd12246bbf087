//! Finds new groups of exceptions that no other finding shows: a known type from another place, or one that is logged with an
//! old message.

use crate::NewPattern;
use crate::cause::Cause;
use crate::context::FindingsContext;
use crate::episodes::BAD_MIN;
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, begin_together};
use crate::finding::{Finding, PatternSource};
use crate::measured::{count_matches, counted};
use crate::messages::range_tail;
use crate::observations::observations;
use crate::related::{AFTERMATH, RelatedFinding};
use crate::sources::FindingsSources;
use crate::triage::{self, describe, series_end};
use basics::Timestamp;
use executor::QueryError;
use insights::query_text::{for_service, one_of};
use insights::{ExceptionGroup, ExceptionsResult, GroupNotes, group_exceptions, scan_exceptions, short_type};
use model::TimeRange;
use std::time::Duration;

/// Groups that are examined even if fewer findings are requested.
const EXAMINED_MIN: usize = 5;
/// At least this much of the end of a range is searched for resolved groups: the range of the watcher.
const RETURNS_SEARCHED: Duration = Duration::from_secs(15 * 60);
/// A group must last this long. A burst may be one pause of a database.
const LASTS_MIN: Duration = Duration::from_secs(10);

pub(crate) fn add(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    evidence: Evidence<'_>,
    found: &mut Vec<RelatedFinding>,
) -> Result<(), QueryError> {
    let window = context.window();
    // In a large store only the latest spans are read. The search for a group then shows whether it is older.
    let start = range_tail(window, evidence.searched).start;
    let Some(result) = read_groups(context, sources, start, None, GroupNotes::Nothing)? else { return Ok(()) };
    let range = context.request.range;
    // One occurrence of a resolved group matters, so none may fall between two looks of the watcher.
    let watched_from = range_tail(range, RETURNS_SEARCHED).start;
    let longer = if watched_from < start && triage::awaits_returns(sources) {
        read_groups(context, sources, watched_from, None, GroupNotes::Nothing)?
    } else {
        None
    };
    triage::apply(context, sources, &longer.as_ref().unwrap_or(&result).groups, found)?;
    let mut groups: Vec<&ExceptionGroup> = result.groups.iter().collect();
    groups.retain(|group| {
        triage::is_undecided(sources, group, range) && is_clearly_new(context, group) && !is_shown(found, group)
    });
    context.keep_examined(&mut groups, EXAMINED_MIN, |group| &group.service);
    for group in groups {
        // The first scan does not collect the names of failed operations. They are read only for a new group that spans
        // report.
        let again = if group.spans_query.is_some() {
            read_groups(context, sources, start, Some(&group.service), GroupNotes::FailedOperations)?
        } else {
            Some(ExceptionsResult::default())
        };
        let Some(again) = again else { continue };
        let group = again.groups.iter().find(|candidate| candidate.id == group.id).unwrap_or(group);
        let finding = match (&group.logs_query, &group.spans_query) {
            (_, Some(query)) if !group.failed_operations.is_empty() => from_spans(context, evidence, group, query)?,
            (Some(query), _) => from_logs(context, sources, group, query)?,
            // The exception was caught and not logged, which is no finding.
            (None, _) => None,
        };
        let hits = group.occurrences.iter().filter(|(_, trace)| *trace != 0).map(|(time, trace)| (*trace, time.0));
        found.extend(finding.map(|finding| RelatedFinding::hitting(finding, hits)));
    }
    Ok(())
}

/// Groups the exceptions since `start`, of one service or of all. `None` if they could not all be read.
fn read_groups(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    start: Timestamp,
    service: Option<&str>,
    noted: GroupNotes,
) -> Result<Option<ExceptionsResult>, QueryError> {
    let range = context.request.range;
    let guard = context.guard;
    let snapshots = [sources.logs, sources.spans];
    let query = format!("{service:?} {noted:?} {:?}", sources.logs.application_packages());
    let mut scans = Vec::new();
    for snapshot in snapshots {
        let scan = context.scan(snapshot, TimeRange { start, ..range }, &query, &|piece| {
            scan_exceptions(&piece.snapshot, service, piece.range, noted, guard)
        })?;
        let Some(scan) = scan else { return Ok(None) };
        scans.push(scan);
    }
    Ok(Some(group_exceptions(snapshots, scans, TimeRange { start: range.start.max(start), ..range }, start, guard)))
}

/// Whether an exception is new, and lasting and frequent enough to report.
fn is_clearly_new(context: &FindingsContext<'_>, group: &ExceptionGroup) -> bool {
    let cases = observations(group.occurrences.iter().map(|(time, trace)| (*trace, time.0)));
    let lasts = group.occurrences.last().is_some_and(|(last, _)| last.since(group.first) >= LASTS_MIN);
    group.is_new && lasts && cases as u64 >= BAD_MIN && group.surprise >= context.likelier_min
}

/// Whether other findings hit most traces of a group, or one is about the same trouble. A group may recur in several faults.
fn is_shown(found: &[RelatedFinding], group: &ExceptionGroup) -> bool {
    let hits = group
        .occurrences
        .iter()
        .filter(|(_, trace)| found.iter().any(|known| !known.is_delay() && known.hits_trace(*trace)));
    hits.count() * 2 > group.occurrences.len() || found.iter().any(|known| shows(known, group))
}

/// A sample may lack the traces of a group. A finding in its service then shows it by naming its type, or by beginning with it.
fn shows(known: &RelatedFinding, group: &ExceptionGroup) -> bool {
    let finding = &known.finding;
    let service = &*group.service;
    let is_there = finding.service() == service
        || known.fault().is_some_and(|fault| {
            fault.reporter() == service || fault.passed_on_by.iter().any(|candidate| **candidate == *service)
        });
    let names = known.fault().and_then(|fault| fault.detail(DetailKind::Exception)).map(|detail| &detail.names);
    let is_of_type = names.is_some_and(|names| names.iter().any(|name| short_type(name) == short_type(&group.kind)));
    is_there && finding.times().end >= group.first && (is_of_type || begin_together(finding.since(), group.first))
}

/// When a group ended; `None` while it goes on.
fn group_end(context: &FindingsContext<'_>, group: &ExceptionGroup) -> Option<Timestamp> {
    let (last, _) = *group.occurrences.last()?;
    series_end(context, group.first, last, group.occurrences.len() as u64)
}

fn from_spans(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    group: &ExceptionGroup,
    query: &str,
) -> Result<Option<Finding>, QueryError> {
    let names = one_of("name", group.failed_operations.iter().map(|name| &**name));
    let query = format!("{query} {names} status:error");
    // The start comes from the spans, because a span begins before its exception. A much earlier match shows that the
    // group is not new: the scan for groups may have covered only the latest spans.
    let Some((_, times)) = count_matches(context, evidence.spans, &query, context.window())? else { return Ok(None) };
    let Some(since) = times.first().copied().filter(|since| begin_together(*since, group.first)) else {
        return Ok(None);
    };
    let fault = Fault {
        operations: group.failed_operations.clone(),
        until: group_end(context, group),
        causes: vec![Cause::Exception(group.kind.clone()).key()],
        error: Some(describe(group)),
        detail: Some(DetailKind::Exception.describe([Box::<str>::from(group.title())])),
        query,
        ..Fault::new(FaultKind::Failure, &group.service, format!("{} {names}", for_service(&group.service)), since)
    };
    // It is counted up to its last occurrence, also while its end is not certain.
    let until = fault.until;
    let last = group.occurrences.last().map(|(time, _)| *time);
    let is_quiet = last.is_some_and(|last| context.request.range.end.since(last) > AFTERMATH);
    let fault = counted(context, evidence, Fault { until: if is_quiet { last } else { until }, ..fault })?;
    Ok(fault.map(|fault| Finding::Fault(Box::new(Fault { until, ..fault }))))
}

fn from_logs(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    group: &ExceptionGroup,
    query: &str,
) -> Result<Option<Finding>, QueryError> {
    let window = context.window();
    let until = group_end(context, group);
    let Some((records, times)) = count_matches(context, sources.logs, query, window)? else { return Ok(None) };
    let Some(since) = times.first().copied().filter(|since| begin_together(*since, group.first)) else {
        return Ok(None);
    };
    let record = context.newest(sources.logs, query, TimeRange { start: since, ..window }, 1)?.first().cloned();
    let end = record.as_ref().map_or(window.end, |last| Timestamp(last.position.time.0.saturating_add(1)));
    let counted = TimeRange { start: since, end };
    Ok(Some(Finding::Pattern(Box::new(NewPattern {
        id: String::new(),
        incident: String::new(),
        source: PatternSource::Exception,
        is_error: group.is_logged_error,
        service: group.service.clone(),
        pattern: group.title().into(),
        message: describe(group).into(),
        record,
        since,
        until,
        records,
        counted,
        before: 0,
        baseline: TimeRange { end: since, ..window },
        shared: Vec::new(),
        query: query.to_owned(),
    }))))
}
