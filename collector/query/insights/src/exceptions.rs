//! Exceptions from log records and span events, grouped by service, type and the innermost frame of the application.
//!
//! Always true:
//! - an exception that is logged and recorded on several spans of its trace counts once;
//! - a wrapped exception of the JVM has the type, the message and the frame of its root cause;
//! - a group does not depend on the message, unless the exception has no stack trace.
//!
//! Start at [`exceptions`].

mod frames;
mod jvm;
mod known_texts;
mod reader;
mod search;

pub use frames::Frame;
pub use jvm::{Cause, root_cause};
pub use reader::{ExceptionReports, GroupNotes};

use crate::baseline::compared_from;
use crate::query_text::for_service;
use crate::traffic::Senders;
use basics::{Reservation, TextHash, Timestamp};
use executor::scanning::{ScanResult, scan_all};
use executor::{CutShort, QueryError, QueryGuard, Work};
use frames::Origin;
use model::{Field, Filter, Signal, SpanId, TimeRange, TraceId};
use reader::{KEYS, Reader, Report, Tally};
use record_store::Snapshot;
use search::Searches;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::time::Duration;

/// Reports in one trace that follow each other within this many nanoseconds are one exception.
const SAME_NANOS: i64 = 1_000_000_000;
/// A group is new if this much time with data has none of it,
const NEW_AFTER: Duration = Duration::from_secs(55 * 60);
/// or if chance would so rarely put all its occurrences after its first one: the negative logarithm of that probability.
const NEW_SURPRISE: f64 = 8.0;

/// The parameters of a search for exceptions.
#[derive(Debug, Clone, PartialEq)]
pub struct ExceptionsRequest {
    /// It must have an end.
    pub range: TimeRange,
    /// Only those of this service.
    pub service: Option<Box<str>>,
}

/// The groups that occurred in the range.
#[derive(Debug, Default)]
pub struct ExceptionsResult {
    /// The most frequent first.
    pub groups: Vec<ExceptionGroup>,
    /// The start of the time that was read: before the range, unless there is no older data.
    pub known_from: Timestamp,
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why groups may be missing, or counts too low.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    _memory: Vec<Reservation>,
}

/// Exceptions with one cause.
#[derive(Debug, Clone, PartialEq)]
pub struct ExceptionGroup {
    /// Equal in all results, and in all builds.
    pub id: u64,
    /// The service that reported it.
    pub service: Box<str>,
    /// The type of the root cause, with its module if some sender names that; empty if none names it.
    pub kind: Box<str>,
    /// Where the example was thrown.
    pub frame: Option<Frame>,
    /// Its occurrences in the range, ascending; at least one. Each has a number that stands for its trace, or 0.
    pub occurrences: Vec<(Timestamp, u64)>,
    /// Its first occurrence since [`ExceptionsResult::known_from`].
    pub first: Timestamp,
    /// It began in the range, after a time without it that is too long to be chance.
    pub is_new: bool,
    /// The versions of the service that have thrown it, in the order in which they first did.
    pub versions: Vec<Box<str>>,
    /// When each of them last did.
    pub versions_last_seen: Vec<Timestamp>,
    /// The newest occurrence with a trace, or else the newest.
    pub example: ExceptionExample,
    /// Finds its log records; `None` if it was not logged.
    pub logs_query: Option<String>,
    /// The same for spans.
    pub spans_query: Option<String>,
    /// How unlikely its first occurrence is so late by chance, as a logarithm.
    pub surprise: f64,
    /// A log record at the level error or above has it.
    pub is_logged_error: bool,
    /// The names of the failed spans that have it, if they were [`GroupNotes`].
    pub failed_operations: Vec<Box<str>>,
}

/// One occurrence.
#[derive(Debug, Clone, PartialEq)]
pub struct ExceptionExample {
    /// When it was reported.
    pub time: Timestamp,
    /// Whether a log record or a span reported it.
    pub signal: Signal,
    /// Its message, up to 2,000 bytes.
    pub message: Box<str>,
    /// Up to 64 KiB; empty without one.
    pub stack_trace: Box<str>,
    /// Its trace.
    pub trace_id: Option<TraceId>,
    /// Its span.
    pub span_id: Option<SpanId>,
}

/// Groups the exceptions of a range. An equally long time before it, and at least an hour, tells which groups are new.
pub fn exceptions(
    snapshots: [&Snapshot; 2],
    request: &ExceptionsRequest,
    guard: &QueryGuard,
) -> Result<ExceptionsResult, QueryError> {
    let window = TimeRange { start: compared_from(request.range), end: request.range.end };
    let mut scans = Vec::new();
    for snapshot in snapshots {
        scans.push(scan_exceptions(snapshot, request.service.as_deref(), window, GroupNotes::Nothing, guard)?);
    }
    Ok(group_exceptions(snapshots, scans, request.range, window.start, guard))
}

/// Reads the exceptions of the records that began in a range, of one service or of all.
pub fn scan_exceptions(
    snapshot: &Snapshot,
    service: Option<&str>,
    range: TimeRange,
    noted: GroupNotes,
    guard: &QueryGuard,
) -> Result<ScanResult<ExceptionReports>, QueryError> {
    let logged = match snapshot.signal() {
        Signal::Logs => Some(Filter::Or(vec![attribute_exists(KEYS[0]), attribute_exists(KEYS[2])])),
        // The reader finds the spans with events faster than a filter would, unless it must fetch them.
        Signal::Spans => snapshot.has_external().then(|| attribute_exists(model::AddedAttribute::Events.key())),
    };
    let conditions: Vec<Filter> = logged.into_iter().chain(service.map(crate::service_filter)).collect();
    let filter = if conditions.is_empty() { Filter::All } else { Filter::And(conditions) };
    let packages = snapshot.application_packages();
    scan_all(snapshot, &filter, range, guard, || Ok(Reader::new(snapshot.signal(), noted, packages.clone())))
}

/// Builds the groups of `range` from scans that together cover the snapshots from `start` to the end of the range.
pub fn group_exceptions(
    snapshots: [&Snapshot; 2],
    scans: Vec<ScanResult<ExceptionReports>>,
    range: TimeRange,
    start: Timestamp,
    guard: &QueryGuard,
) -> ExceptionsResult {
    let window = TimeRange { start, end: range.end };
    let known_from = crate::environments::known_from(&snapshots, window, guard);
    let mut result = ExceptionsResult { known_from, ..ExceptionsResult::default() };
    let mut tallies: HashMap<u64, Tally, TextHash> = HashMap::default();
    let packages = snapshots[0].application_packages();
    for mut scan in scans {
        result.scanned += scan.scanned;
        result.cut_short = result.cut_short.into_iter().chain(scan.cut_short).min();
        result.work = result.work.and(scan.work);
        result._memory.append(&mut scan.memory);
        for (id, tally) in scan.outputs.into_iter().flat_map(|reports| reports.0) {
            match tallies.entry(id) {
                Entry::Occupied(known) => known.into_mut().absorb(tally),
                Entry::Vacant(unknown) => _ = unknown.insert(tally),
            }
        }
    }
    for origin in [Origin::Unknown, Origin::Named] {
        drop_partial_reports(&mut tallies, |tally| frame_origin(tally, packages) >= origin);
    }
    let mut names = model::ServiceNames::default();
    if !tallies.is_empty() {
        for snapshot in snapshots {
            for id in &Senders::new(snapshot, window, guard).ids {
                names.add(id);
            }
        }
    }
    // What was not read may have had any group.
    let calm_from = if result.cut_short.is_some() { Timestamp::MAX } else { known_from };
    let mut searches = search::searches(&tallies);
    let groups = tallies.into_iter().filter_map(|(id, tally)| {
        let service = names.label(&tally.service);
        build_group(id, service, tally, searches.remove(&id)?, calm_from, range)
    });
    result.groups = groups.collect();
    result.groups.sort_by_key(|group| (Reverse(group.occurrences.len()), group.id));
    result
}

/// Builds a filter for records that have the attribute.
fn attribute_exists(key: &str) -> Filter {
    Filter::Exists(Field::Attribute(key.into()))
}

/// A library's span records an exception before that has reached the application, so its stack trace has none of the application's
/// frames. Drops such a report if its trace has a fuller one.
fn drop_partial_reports(tallies: &mut HashMap<u64, Tally, TextHash>, has_application_frame: impl Fn(&Tally) -> bool) {
    let mut full: HashMap<_, Vec<Report>> = tallies
        .values()
        .filter(|tally| !has_application_frame(tally))
        .map(|tally| (report_key(tally), Vec::new()))
        .collect();
    for tally in tallies.values().filter(|tally| has_application_frame(tally)) {
        if let Some(reports) = full.get_mut(&report_key(tally)) {
            reports.extend(&tally.reports);
        }
    }
    for reports in full.values_mut() {
        reports.sort_unstable();
    }
    for tally in tallies.values_mut().filter(|tally| !has_application_frame(tally)) {
        let others = &full[&report_key(tally)];
        tally.reports.retain(|&Report { trace, time }| {
            let next = others
                .get(others.partition_point(|other| *other < Report { trace, time: time.saturating_sub(SAME_NANOS) }));
            trace == 0 || next.is_none_or(|next| *next > Report { trace, time: time.saturating_add(SAME_NANOS) })
        });
    }
}

/// Returns the service and the short exception type, which partial and full reports share.
fn report_key(tally: &Tally) -> (model::ServiceId, String) {
    (tally.service.clone(), short_type(tally.kind()).to_owned())
}

/// Whose code the group's stack trace reaches.
fn frame_origin(tally: &Tally, packages: &[Box<str>]) -> Origin {
    tally.frame.as_ref().map_or(Origin::Library, |frame| Origin::new(&frame.function, &frame.file, packages))
}

/// `None` if it did not occur in the range.
fn build_group(
    id: u64,
    service: Box<str>,
    mut tally: Tally,
    searches: Searches,
    known_from: Timestamp,
    range: TimeRange,
) -> Option<ExceptionGroup> {
    tally.reports.sort_unstable();
    let all = tally
        .reports
        .chunk_by(|current, next| {
            current.trace != 0 && current.trace == next.trace && next.time.saturating_sub(current.time) <= SAME_NANOS
        })
        .map(|reports| (Timestamp(reports[0].time), reports[0].trace));
    let mut occurrences: Vec<(Timestamp, u64)> = all.collect();
    occurrences.sort_unstable();
    let first = occurrences.first()?.0;
    occurrences.retain(|(time, _)| range.contains(*time));
    let [calm, since] = [first.since(known_from), occurrences.last()?.0.since(first)];
    // The time after its last occurrence says nothing about its start. A short burst is not more surprising than one of ten seconds.
    let surprise = occurrences.len() as f64 * (calm.as_secs_f64() / since.as_secs_f64().max(10.0)).ln_1p();
    let kind = tally.kind().into();
    let mut versions: Vec<_> = tally.versions.into_iter().collect();
    versions.sort_by_cached_key(|(version, times)| (*times.start(), version.clone()));
    let [logs_query, spans_query] =
        searches.map(|conditions| Some(format!("{} {}", for_service(&service), conditions?.join(" "))));
    Some(ExceptionGroup {
        id,
        kind,
        logs_query,
        spans_query,
        service,
        frame: tally.frame,
        occurrences,
        first,
        is_new: first >= range.start && (calm >= NEW_AFTER || (calm >= CALM_MIN && surprise >= NEW_SURPRISE)),
        versions_last_seen: versions.iter().map(|(_, times)| Timestamp(*times.end())).collect(),
        versions: versions.into_iter().map(|(version, _)| version).collect(),
        example: tally.example,
        surprise,
        is_logged_error: tally.is_logged_error,
        failed_operations: tally.failed_operations.into_iter().collect(),
    })
}

/// A shorter time without a group shows nothing, since senders start at different times.
const CALM_MIN: Duration = Duration::from_secs(2 * 60);

impl ExceptionGroup {
    /// Names it in a few words: `KeyError in price (views.py)`.
    pub fn title(&self) -> String {
        let kind = if self.kind.is_empty() { "exception" } else { short_type(&self.kind) };
        let Some(frame) = &self.frame else { return kind.to_owned() };
        match (&*frame.function, frame.file_name(), frame.line) {
            ("", file, Some(line)) => format!("{kind} in {file}:{line}"),
            ("", location, None) | (location, "", _) => format!("{kind} in {location}"),
            (function, file, _) => format!("{kind} in {function} ({file})"),
        }
    }
}

/// A type without its module, package or outer class. The JVM writes `Outer$Inner` where its agent writes `Outer.Inner`.
pub fn short_type(kind: &str) -> &str {
    let class = kind.rsplit(['.', '\\']).next().unwrap_or(kind);
    match class.rsplit_once('$') {
        Some((_, inner)) if inner.starts_with(char::is_alphabetic) => inner,
        Some(_) | None => class,
    }
}

#[cfg(test)]
mod tests;
