//! Database statements in their normal form: how long each took, who ran it, and how often in one request.
//!
//! Always true:
//! - calls, errors and times are of all spans in the range. A sampled span counts for as many as its trace state says;
//! - a call that several spans report counts once;
//! - the commands of caches are left out: a blocking read would always be the most expensive.
//!
//! Start at [`statements`]. [`callers`] has the calls per request, which come from a sample.

mod callers;
mod catalog;
mod normal_form;
mod quoting;

use crate::query_text::{equals, for_service};
use crate::services::{Requests, Stats};
use crate::traffic::Senders;
use basics::{Reservation, TextHash, Timestamp};
use catalog::{Catalog, DATABASE_KEYS, Entry, StatementColumns, TEXT_KEYS};
use executor::scanning::{
    Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Scan, Stop, SummaryAccumulator,
};
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::{
    AddedAttribute, AttributeScope, Field, Filter, RecordField, ServiceId, ServiceNames, SpanStatus, Stream, TimeRange,
    TraceId,
};
use record_store::traffic::{AdjustedCount, Weight};
use record_store::{Aggregation, GroupSummary, Measure, Snapshot, SummaryRequest, TimeSlots};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// A request that runs one statement this often at the median, or twice as often at the 90th percentile, runs it in a loop.
const N_PLUS_ONE_CALLS: u64 = 5;
/// A longer text is not put into a query as it is.
const EXACT_BYTES_MAX: usize = 6_000;

/// The parameters of a search for statements.
#[derive(Debug, Clone, PartialEq)]
pub struct StatementsRequest {
    /// The range in which their spans began. It must have an end.
    pub range: TimeRange,
    /// Only those that this service ran.
    pub service: Option<Box<str>>,
    /// Only those at this database, such as `postgresql/shop`.
    pub database: Option<Box<str>>,
    /// Most statements: those with the most time.
    pub limit: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct StatementsResult {
    /// By their total time, descending.
    pub statements: Vec<Statement>,
    /// How many statements there are, and their time, with those beyond the limit.
    pub count: usize,
    /// See `count`.
    pub total_nanos: u64,
    /// Their callers were counted in a sample of the requests.
    pub is_sampled: bool,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    _memory: Vec<Reservation>,
}

/// A statement at one database.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    /// Equal in all results.
    pub id: u64,
    /// As in the service graph; empty if the spans name none.
    pub database: Box<str>,
    /// With `?` for each value.
    pub text: Box<str>,
    /// Its calls.
    pub stats: Stats,
    /// The sum of their durations.
    pub total_nanos: u64,
    /// The services that ran it, each with its calls; the busiest first.
    pub services: Vec<(Box<str>, u64)>,
    /// The operations that ran it. Empty if the sample has none of them, or it ran outside requests.
    pub callers: Vec<StatementCaller>,
    /// More operations ran it than `callers` lists.
    pub has_more_callers: bool,
    /// The start and the trace of one of its slowest calls.
    pub example: Option<(Timestamp, TraceId)>,
    /// The query for its spans.
    pub query: String,
}

/// The sampled requests of one operation that ran a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatementCaller {
    /// Its service.
    pub service: Box<str>,
    /// The name of the requests' spans; empty for rare names.
    pub operation: Box<str>,
    /// How many there were.
    pub requests: u64,
    /// How often they ran it together.
    pub calls: u64,
    /// How often one of them ran it, at the median.
    pub calls_p50: u64,
    /// The same at the 90th percentile.
    pub calls_p90: u64,
}

impl StatementCaller {
    /// Whether it runs the statement once for each item of a list, where one statement could read them all.
    pub fn is_n_plus_one(&self) -> bool {
        self.calls_p50 >= N_PLUS_ONE_CALLS || self.calls_p90 >= 2 * N_PLUS_ONE_CALLS
    }
}

/// Groups the spans that have a statement.
pub fn statements(
    snapshot: &Snapshot,
    request: &StatementsRequest,
    guard: &QueryGuard,
) -> Result<StatementsResult, QueryError> {
    let mut filter = request.service.as_deref().map_or(Filter::All, crate::service_filter);
    if snapshot.has_external() {
        filter = Filter::And(vec![filter, Filter::Or(TEXT_KEYS.map(own_attribute).map(Filter::Exists).into())]);
    }
    let scan = Scan::new(snapshot, &filter, request.range.into(), guard)?;
    let scan = scan.read_summarized(&[summary_request()], &TimeSlots::ONE, guard, || Ok(Reader::default()))?;
    let mut all: HashMap<u64, (Entry, Tally), TextHash> = HashMap::default();
    for (entry, tally) in scan.outputs.into_iter().flatten() {
        if let Some((known, total)) = all.get_mut(&entry.id) {
            known.absorb(&entry);
            total.absorb(tally);
        } else if request.database.as_ref().is_none_or(|wanted| *wanted == entry.database) {
            all.insert(entry.id, (entry, tally));
        }
    }
    let mut all: Vec<(Entry, Tally)> = all.into_values().collect();
    all.sort_by_key(|(entry, tally)| (Reverse(tally.nanos.rounded()), entry.id));
    let names = Senders::new(snapshot, request.range, guard).names;
    let mut result = StatementsResult {
        statements: all
            .iter()
            .take(request.limit)
            .map(|(entry, tally)| build_statement(entry, tally, &all, &names, request))
            .collect(),
        count: all.len(),
        total_nanos: all.iter().fold(0, |sum, (_, tally)| tally.nanos.rounded().saturating_add(sum)),
        is_sampled: false,
        scanned: scan.scanned,
        cut_short: scan.cut_short,
        work: scan.work,
        _memory: scan.memory,
    };
    let times =
        all.iter().map(|(_, tally)| tally.times).reduce(|left, right| (left.0.min(right.0), left.1.max(right.1)));
    if let Some((first, last)) = times {
        // A request begins before its first statement.
        let start = Timestamp(first).saturating_sub(REQUEST_LEAD).max(request.range.start);
        let range = TimeRange { start, end: Timestamp(last.saturating_add(1)) };
        let spans = spans_within(snapshot, range).saturating_add(external_spans(snapshot, range, guard)?);
        result.is_sampled = !callers::add_callers(&mut result.statements, snapshot, &names, range, spans, guard)?;
    }
    Ok(result)
}

/// A database groups the spans by all that [`Reader`] tells apart.
fn summary_request() -> SummaryRequest {
    let added = [AddedAttribute::Uncounted.key(), AddedAttribute::TraceState.key()];
    let attributes = TEXT_KEYS.into_iter().chain(DATABASE_KEYS).chain(added).map(own_attribute);
    SummaryRequest {
        fields: attributes.chain([Field::Service, Field::Record(RecordField::Status)]).collect(),
        measures: [Aggregation::DurationBuckets, Aggregation::Sum].map(Measure::for_duration).into(),
        wants_slowest: true,
        ignores_literals: true,
        ..SummaryRequest::default()
    }
}

fn own_attribute(key: &str) -> Field {
    Field::Scoped(AttributeScope::Record, key.into())
}

/// Counts the spans that a database has in a range.
fn external_spans(snapshot: &Snapshot, range: TimeRange, guard: &QueryGuard) -> Result<u64, QueryError> {
    if !snapshot.has_external() {
        return Ok(0);
    }
    let mut scan = Scan::new(snapshot, &Filter::All, range.into(), guard)?;
    Ok(scan
        .take_counts((&[], &TimeSlots::ONE, record_store::SpanCounts::Plain), guard)
        .map_or(0, |(counts, _)| counts.records()))
}

/// How long before the first statement of a range requests are looked for.
const REQUEST_LEAD: std::time::Duration = std::time::Duration::from_secs(10);

/// Estimates the spans of a range, as if those of each part were spread evenly.
fn spans_within(snapshot: &Snapshot, range: TimeRange) -> u64 {
    let parts = snapshot.parts().iter().map(|part| (part.time_range(), part.entry().records));
    let batches = snapshot.batches().iter().map(|batch| (batch.time_range(), batch.len() as u64));
    parts
        .chain(batches)
        .map(|(times, spans)| u128::from(spans) * length_nanos(times.intersect(range)) / length_nanos(times).max(1))
        .sum::<u128>()
        .try_into()
        .unwrap_or(u64::MAX)
}

/// Returns the length of a range, in a type wide enough to multiply.
fn length_nanos(times: TimeRange) -> u128 {
    times.end.since(times.start).as_nanos()
}

fn build_statement(
    entry: &Entry,
    tally: &Tally,
    all: &[(Entry, Tally)],
    names: &ServiceNames,
    request: &StatementsRequest,
) -> Statement {
    let mut by_label: BTreeMap<Box<str>, AdjustedCount> = BTreeMap::new();
    for (id, calls) in &tally.services {
        *by_label.entry(names.label(id)).or_default() += *calls;
    }
    let mut services: Vec<(Box<str>, u64)> =
        by_label.into_iter().map(|(name, calls)| (name, calls.rounded())).collect();
    services.sort_by_key(|(_, calls)| Reverse(*calls));
    let ways: Vec<String> = TEXT_KEYS
        .into_iter()
        .zip(entry.uses_key)
        .filter(|(_, is_used)| *is_used)
        .map(|(key, _)| condition_on(key, entry))
        .collect();
    let mut conditions: Vec<String> = request.service.as_deref().map(for_service).into_iter().collect();
    conditions.push(if ways.len() == 1 { ways.concat() } else { format!("({})", ways.join(" OR ")) });
    let is_shared = request.database.is_some()
        || all.iter().any(|(other, _)| other.id != entry.id && other.form.text == entry.form.text);
    let namespace = if is_shared { entry.namespace.as_deref() } else { None };
    conditions
        .extend(namespace.map(|name| format!("({} OR {})", equals("db.namespace", name), equals("db.name", name))));
    conditions.push(format!("NOT {}:*", AddedAttribute::Uncounted.key()));
    Statement {
        id: entry.id,
        database: entry.database.clone(),
        text: entry.form.text.as_str().into(),
        stats: tally.calls.stats(),
        total_nanos: tally.nanos.rounded(),
        services,
        callers: Vec::new(),
        has_more_callers: false,
        example: tally.slowest.and_then(|(_, time, trace_id)| Some((Timestamp(time), trace_id?))),
        query: conditions.join(" "),
    }
}

/// The condition for the spans that have a statement in this attribute. It shows none of their values.
fn condition_on(key: &str, entry: &Entry) -> String {
    // A line break would not survive a terminal or a search field.
    let is_awkward = entry.sent_text.len() > EXACT_BYTES_MAX || entry.sent_text.contains(char::is_control);
    if !entry.is_varied && !entry.form.has_literals && !is_awkward {
        return equals(key, &entry.sent_text);
    }
    let patterns = normal_form::patterns(&entry.form);
    Vec::from_iter(patterns.iter().map(|pattern| format!("{key}:/{pattern}/"))).join(" ")
}

/// The calls of one statement.
struct Tally {
    calls: Requests,
    nanos: AdjustedCount,
    /// The first and the last start.
    times: (i64, i64),
    services: Vec<(Arc<ServiceId>, AdjustedCount)>,
    /// Its duration, its start and its trace.
    slowest: Option<(i64, i64, Option<TraceId>)>,
}

impl Tally {
    /// Returns the memory that this took.
    fn add_span(&mut self, time: i64, nanos: i64, weight: Weight, is_error: bool) -> u64 {
        self.nanos += weight.times(nanos.unsigned_abs());
        self.times = (self.times.0.min(time), self.times.1.max(time));
        self.calls.add_weighted(nanos, weight, is_error)
    }

    /// Like [`Tally::add_span`], for a group with the measures of [`summary_request`].
    fn add_summary(&mut self, summary: &GroupSummary, weight: Weight, is_error: bool) -> u64 {
        self.nanos += weight.times(u64::try_from(summary.numbers[1].sum[0]).unwrap_or(u64::MAX));
        self.times = (self.times.0.min(summary.times.start.0), self.times.1.max(summary.times.end.0 - 1));
        summary.numbers[0]
            .integers()
            .map(|(nanos, count)| self.calls.add_repeated(nanos, count, weight, is_error))
            .sum()
    }

    fn absorb(&mut self, other: Tally) {
        self.calls.and(&other.calls);
        self.nanos += other.nanos;
        self.times = (self.times.0.min(other.times.0), self.times.1.max(other.times.1));
        self.services.extend(other.services);
        self.slowest = self.slowest.into_iter().chain(other.slowest).max_by_key(|(nanos, time, _)| (*nanos, *time));
    }
}

#[derive(Default)]
struct Reader {
    catalog: Catalog,
    /// By the numbers of the catalog.
    tallies: Vec<Tally>,
    /// By the address of the stream, which is kept so that the address is not reused.
    senders: HashMap<usize, (Arc<Stream>, Arc<ServiceId>), TextHash>,
    services: HashMap<ServiceId, Arc<ServiceId>, TextHash>,
}

impl ParallelAccumulator for Reader {
    type Output = Vec<(Entry, Tally)>;

    fn finish(self) -> Self::Output {
        self.catalog.entries.into_iter().zip(self.tallies).collect()
    }
}

impl Accumulator for Reader {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.add_summaries(matches, &[], held, guard)
    }
}

impl SummaryAccumulator for Reader {
    /// Without summaries, each match is a single span.
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        guard.spend(matches.count() * 64)?;
        let statements = columns.read(StatementColumns::new)?;
        let trace_states = spans.added(AddedAttribute::TraceState)?;
        let times = columns.times()?;
        let durations = spans.durations()?;
        let statuses = spans.statuses()?;
        let stream_indexes = columns.stream_indexes()?;
        let streams = columns.streams();
        let mut sender: Option<(u32, Arc<ServiceId>)> = None;
        for row in matches.rows() {
            let Some(number) = self.catalog.number(&statements, row, held, guard)? else { continue };
            let time = times[row];
            let nanos = durations[row].max(0);
            let weight = trace_states.text(row).map_or(Weight::ONE, Weight::from_trace_state);
            if number == self.tallies.len() {
                let (calls, nanos) = Default::default();
                self.tallies.push(Tally { calls, nanos, times: (time, time), services: Vec::new(), slowest: None });
            }
            let tally = &mut self.tallies[number];
            let stream = &streams[stream_indexes[row] as usize];
            let is_error = statuses[row] == SpanStatus::Error.number();
            let summary = summaries.get(row);
            let count = weight.times(summary.map_or(1, |summary| summary.records));
            let mut more = match summary {
                Some(summary) => tally.add_summary(summary, weight, is_error),
                None => tally.add_span(time, nanos, weight, is_error),
            };
            // Ids do not compress, so their column is read only in the few row groups that have a clearly slower call.
            if tally.slowest.is_none_or(|(slowest, ..)| nanos > slowest.saturating_add(slowest / 4)) {
                // If the column is unreadable, the call lacks its trace, and the scan reports the damage.
                let trace_id = columns.read(|columns| columns.trace_id(row)).unwrap_or_default();
                tally.slowest = Some((nanos, time, trace_id));
            }
            // The spans of one stream are mostly neighbours.
            sender.take_if(|(index, _)| *index != stream_indexes[row]);
            let (_, service) = sender.get_or_insert_with(|| {
                let (_, service) = self.senders.entry(Arc::as_ptr(stream).addr()).or_insert_with(|| {
                    more += 4 * ENTRY_BYTES;
                    let known = self.services.entry(stream.service_id()).or_insert_with_key(|id| Arc::new(id.clone()));
                    (stream.clone(), known.clone())
                });
                (stream_indexes[row], service.clone())
            });
            match tally.services.iter_mut().find(|(known, _)| Arc::ptr_eq(known, service)) {
                Some((_, calls)) => *calls += count,
                None => tally.services.push((service.clone(), count)),
            }
            if more > 0 {
                held.take(more)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
