//! Finds traces that have a matching span, and reads one trace whole.
//!
//! A trace is just its spans: nothing is stored about traces as such, so a span that comes late or is in another part
//! counts like any other. Copies of a span, shared span ids and wrong clocks are dealt with here, for every API.
//!
//! Start at [`traces`] and [`trace`]; [`spansets`] and [`trace_metric`] take queries on whole traces.

mod candidates;
mod clocks;
mod evaluate;
mod ids;
mod kept;
mod metric;
mod outline;
mod relations;
mod spansets;
mod summary;

pub use clocks::ClockSkew;
pub use metric::{TraceMetricRequest, TraceMetricResult, TraceSeries, trace_metric};
pub use spansets::{MatchedSet, SpansetsRequest, SpansetsResult, spansets};
pub use summary::{RootSpan, ServiceShare, TraceSummary};

use crate::limits::PIPES_GRACE;
use crate::scan::{Progress, Scan, Window, scan_all};
use crate::search::{SearchResult, materialise};
use crate::work::Work;
use basics::{Reservation, Timestamp};
use clocks::Clocks;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use ids::{ChosenTraces, newest, slowest};
use kept::BestRecords;
use model::{Field, Filter, Record, ServiceId, TimeRange, TraceId, Value};
use outline::{Outline, repair_ids};
use record_store::Snapshot;
use std::collections::HashMap;
use std::time::Duration;
use summary::{GatheredDrafts, Summaries};

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct TracesRequest {
    /// What a span must match for its trace to be found.
    pub filter: Filter,
    /// The range that this span must overlap.
    pub range: TimeRange,
    /// Which traces are wanted.
    pub order: TracesOrder,
    /// Most traces.
    pub limit: usize,
}

/// Which traces come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TracesOrder {
    /// Those whose newest match began last.
    Newest,
    /// Those whose longest match took longest, of all in the range.
    Slowest,
}

/// What was found.
#[derive(Debug, Default)]
pub struct TracesResult {
    /// The traces, in the order asked for.
    pub traces: Vec<TraceSummary>,
    /// How many spans were put to the filter.
    pub scanned: u64,
    /// Why the result is not whole.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// The matching span by which a trace was chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ChosenSpan {
    trace_id: [u8; 16],
    /// When it began.
    time: i64,
}

/// Spans of a found trace are counted if they began at most this long before or after the matches. A single trace is
/// read at any length, but no further than this before its root.
const AROUND: Duration = Duration::from_secs(24 * 3600);

/// Finds traces of which some span matches.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn traces(snapshot: &Snapshot, request: &TracesRequest, guard: &QueryGuard) -> Result<TracesResult, QueryError> {
    let mut found = match request.order {
        TracesOrder::Newest => newest(snapshot, request, None, guard)?,
        TracesOrder::Slowest => slowest(snapshot, request, guard)?,
    };
    let traces = summarize(snapshot, &mut found, &request.filter, guard)?;
    Ok(TracesResult { traces, scanned: found.scanned, cut_short: found.cut_short, work: found.work })
}

/// Summarizes the chosen traces, in their order, and adds what that took to `found`. The spans that match `filter`
/// are counted.
fn summarize(
    snapshot: &Snapshot,
    found: &mut ChosenTraces,
    filter: &Filter,
    guard: &QueryGuard,
) -> Result<Vec<TraceSummary>, QueryError> {
    let times = found.chosen.iter().map(|chosen| Timestamp(chosen.time));
    let Some((first, last)) = times.clone().min().zip(times.max()) else { return Ok(Vec::new()) };
    let around = TimeRange { start: first.saturating_sub(AROUND), end: last.saturating_add(AROUND) };
    let of_any = Filter::Or(found.chosen.iter().filter_map(|chosen| trace_filter(&chosen.trace_id)).collect());
    // Traces that were found in time are shown even after the deadline.
    let late_guard = guard.later(PIPES_GRACE);
    let scan = scan_all(snapshot, &of_any, around, &late_guard, || Summaries::new(filter))?;
    let mut all = GatheredDrafts::default();
    for drafts in scan.outputs {
        all.absorb(drafts);
    }
    found.cut_short = found.cut_short.into_iter().chain(scan.cut_short).min();
    found.work = found.work.and(scan.work);
    Ok(all.finish(found.chosen.iter().map(|chosen| chosen.trace_id)))
}

/// The filter for the spans of a trace; `None` for the all-zero id.
fn trace_filter(trace_id: &[u8; 16]) -> Option<Filter> {
    TraceId::new(*trace_id).map(trace_id_filter)
}

/// The filter that matches the records of a trace.
pub fn trace_id_filter(trace_id: TraceId) -> Filter {
    Filter::Equals { field: Field::TraceId, value: trace_id.to_string().into() }
}

/// A trace.
#[derive(Debug, Default)]
pub struct TraceResult {
    /// A further warning about the trace, which the caller may add.
    pub warning: Option<String>,
    /// Its spans, each once and with an id of its own, or log records that name it. Oldest first, with times as sent.
    pub records: Vec<Record>,
    /// The clocks that differ from that of its root.
    pub clock_skews: Vec<ClockSkew>,
    /// For each span, how far its clock is ahead.
    clock_offsets: Vec<i64>,
    /// No older record is looked for; `None` without a root.
    earliest: Option<Timestamp>,
    /// There are more than were asked for. Of spans, roots are kept first, then errors, then the longest; of log
    /// records, the newest.
    pub has_more: bool,
    /// Why some may be missing.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    _memory: Vec<Reservation>,
}

/// Finds the spans of a trace, whatever its age.
///
/// Once it has found a root, it looks back one day from the oldest span, which covers wrong clocks. So a recent trace costs
/// the same with any retention.
pub fn trace(
    snapshot: &Snapshot,
    trace_id: TraceId,
    records_max: usize,
    guard: &QueryGuard,
) -> Result<TraceResult, QueryError> {
    // Most traces that people open are recent, and listing the row groups of all days takes longer than reading one.
    let ends = || snapshot.parts().iter().map(|part| part.time_range().end);
    let recent = ends().max().map(|newest| newest.saturating_sub(2 * AROUND));
    let mut work = Work::default();
    if let Some(start) = recent.filter(|start| !snapshot.has_external() && ends().any(|end| end <= *start)) {
        let found = find_records(snapshot, trace_id, start, records_max, guard)?;
        if found.kept.earliest().is_some_and(|earliest| earliest >= start) || found.progress.stop.is_some() {
            return read_records(found, guard);
        }
        work = found.scan.sources.work();
    }
    let result = read_records(find_records(snapshot, trace_id, Timestamp::MIN, records_max, guard)?, guard)?;
    Ok(TraceResult { work: result.work.and(work), ..result })
}

/// Finds the log records that name a trace. If its `spans` have a root, it looks back one day from the oldest of them.
pub fn trace_logs(
    snapshot: &Snapshot,
    trace_id: TraceId,
    spans: &TraceResult,
    records_max: usize,
    guard: &QueryGuard,
) -> Result<TraceResult, QueryError> {
    let start = spans.earliest.unwrap_or(Timestamp::MIN);
    read_records(find_records(snapshot, trace_id, start, records_max, guard)?, guard)
}

/// The records of a trace before they are read.
struct FoundTrace {
    scan: Scan,
    kept: BestRecords,
    progress: Progress,
}

fn find_records(
    snapshot: &Snapshot,
    trace_id: TraceId,
    start: Timestamp,
    records_max: usize,
    guard: &QueryGuard,
) -> Result<FoundTrace, QueryError> {
    let window = Window::from_range(TimeRange { start, ..TimeRange::ALL });
    let scan = Scan::new(snapshot, &trace_id_filter(trace_id), window, guard)?;
    let mut kept = BestRecords::new(records_max);
    let progress = scan.newest_first(&mut kept, guard);
    Ok(FoundTrace { scan, kept, progress })
}

fn read_records(found: FoundTrace, guard: &QueryGuard) -> Result<TraceResult, QueryError> {
    let FoundTrace { scan, kept, progress } = found;
    let earliest = kept.earliest();
    let has_more = kept.has_left_out();
    let mut found = SearchResult::default();
    let stop = materialise(&scan.sources, &kept.into_reading_order(), &mut found, guard).err().or(progress.stop);
    progress.stop.map(Stop::cut_short).transpose()?;
    let memory = found.take_memory();
    let mut records = found.records;
    records.sort_unstable_by_key(|record| record.position);
    let cut_short = scan.cut_short(stop)?;
    let work = scan.sources.work();
    let _memory = memory.into_iter().collect();
    let mut result = TraceResult { records, earliest, has_more, cut_short, work, _memory, ..TraceResult::default() };
    result.repair();
    Ok(result)
}

/// The attribute of a span that got a new id, with the one that it was sent with.
const SENT_SPAN_ID_KEY: &str = "outrigger.sent_span_id";

impl TraceResult {
    /// Moves each span to the clock of the root, for figures that compare the times of several services.
    pub fn correct_clocks(&mut self) {
        for (record, offset) in self.records.iter_mut().zip(std::mem::take(&mut self.clock_offsets)) {
            record.position.time.0 = record.position.time.0.saturating_sub(offset);
        }
    }

    /// Gives log records the new id of the span that they were written in.
    pub fn adopt_logs(&self, logs: &mut [Record]) {
        let renamed = self.records.iter().filter_map(|span| match span.attributes.first()? {
            (key, Value::Str(id)) if **key == *SENT_SPAN_ID_KEY => {
                Some(((id.parse().ok(), span.stream.service()), span.span_id))
            }
            _ => None,
        });
        let renamed: HashMap<_, _> = renamed.collect();
        for log in logs.iter_mut().filter(|log| log.span_id.is_some()) {
            let id = renamed.get(&(log.span_id, log.stream.service())).copied();
            log.span_id = id.unwrap_or(log.span_id);
        }
    }

    /// The outlines take less memory than the records have reserved for their texts, which are not written yet.
    fn repair(&mut self) {
        let mut outlines: Vec<Outline> = self.records.iter().filter_map(Outline::from_record).collect();
        if outlines.is_empty() {
            return;
        }
        repair_ids(&mut outlines);
        let mut kept = outlines.iter().peekable();
        self.records.retain_mut(|record| {
            let Some(outline) = kept.next_if(|outline| outline.is_of(record)) else {
                return false;
            };
            let sent_id = record.span_id;
            record.span_id = outline.id;
            if let Some(sent) = sent_id
                && sent_id != outline.id
            {
                record.attributes.insert(0, (SENT_SPAN_ID_KEY.into(), Value::Str(sent.to_string().into())));
            }
            if let Some(span) = &mut record.span {
                span.parent_span_id = outline.parent;
            }
            true
        });
        let clocks = Clocks::from_spans(&outlines);
        if clocks.offsets.iter().any(|offset| *offset != 0) {
            let services: Vec<ServiceId> = outlines.iter().map(|span| span.stream.service_id()).collect();
            self.clock_skews = clocks.skews(&services.iter().collect());
            self.clock_offsets = clocks.offsets;
        }
    }
}

#[cfg(test)]
mod tests;
