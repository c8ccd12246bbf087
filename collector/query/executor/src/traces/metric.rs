//! Series over the spans that a query selects: TraceQL's `rate() by (…)` and its relatives.
//!
//! A span counts in the step in which it began. If each span can be judged alone, one scan does that. Otherwise the spans
//! come from whole traces ([`each_candidate`]).
//!
//! Start at [`trace_metric`].

use super::candidates::{Candidates, each_candidate, needed_for};
use super::evaluate::{LeafReader, Leaves, SpanFacts, Statistic, Trace, joined};
use super::outline::{Outline, OutlineColumns};
use crate::limits::{ENTRY_BYTES, INDEXED_CANDIDATES_MAX, PIPES_GRACE, TRACE_SERIES_MAX};
use crate::lines::Windows;
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, SummaryAccumulator};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use hashbrown::HashMap;
use model::{
    Aggregate, BinaryOperator, Filter, MetricFunction, MetricStage, SpanExpr, Spanset, TimeRange, TraceMetric, Value,
};
use record_store::{Aggregation, GroupSummary, Measure, NumberKind, Snapshot, SummaryRequest, TimeSlots};

/// The other side of `&&` may be this far outside of the range, and still make its trace a candidate.
const CANDIDATE_MARGIN: std::time::Duration = std::time::Duration::from_secs(600);

const NANOS_PER_SECOND: f64 = 1e9;
/// The highest class of a histogram that a database computes begins at 2 to this power in nanoseconds, after 39 hours.
const CLASS_EXPONENT_MAX: u32 = 47;

/// The parameters of the query.
#[derive(Debug, Clone, Copy)]
pub struct TraceMetricRequest<'q> {
    /// Which spans.
    pub query: &'q Spanset,
    /// What is computed.
    pub metric: &'q TraceMetric,
    /// The steps. Each is as long as the distance to the next.
    pub windows: Windows,
}

/// The result of the query.
#[derive(Debug, Default)]
pub struct TraceMetricResult {
    /// In the order of their labels.
    pub series: Vec<TraceSeries>,
    /// There are more than [`TRACE_SERIES_MAX`] series, so none is returned.
    pub has_too_many: bool,
    /// Why some spans were not counted.
    pub cut_short: Option<CutShort>,
    memory: Vec<Reservation>,
}

/// One series.
#[derive(Debug)]
pub struct TraceSeries {
    /// Names and values. A missing value is [`Value::Empty`].
    pub labels: Vec<(Box<str>, Value)>,
    /// A value for each step. Counts and rates have one even without spans.
    pub values: Vec<Option<f64>>,
}

/// Computes the series. A deadline or a memory limit cuts the result short.
pub fn trace_metric(
    snapshot: &Snapshot,
    request: TraceMetricRequest<'_>,
    guard: &QueryGuard,
) -> Result<TraceMetricResult, QueryError> {
    let TraceMetricRequest { query, metric, windows } = request;
    let leaves = Leaves::new(query, metric.labels.iter().map(|(_, value)| value).chain([&metric.of]))?;
    let mut table = Table::default();
    let mut result = TraceMetricResult::default();
    if let Spanset::Select(condition) = query
        && !leaves.needs_trace
    {
        let make =
            || Ok(Counter { request, condition, leaves: &leaves, reader: leaves.reader()?, table: Table::default() });
        let scan = if snapshot.has_external()
            && let Some(filter) = exact_filter(condition)
        {
            let slots = TimeSlots::dividing(windows.range().end, [windows.step, windows.length]);
            let scan = scan_leaves(snapshot, &filter, &leaves, windows, guard)?;
            scan.read_summarized(&summary_requests(metric), &slots, guard, make)?
        } else {
            let filter = Filter::And(needed_for(condition).into_iter().map(|needed| needed.filter).collect());
            scan_leaves(snapshot, &filter, &leaves, windows, guard)?.read_all(guard, make)?
        };
        for other in scan.outputs {
            table.absorb(other);
        }
        result.cut_short = scan.cut_short;
        result.memory = scan.memory;
    } else {
        let TimeRange { start, end } = windows.range();
        let range =
            TimeRange { start: start.saturating_sub(CANDIDATE_MARGIN), end: end.saturating_add(CANDIDATE_MARGIN) };
        let candidates = Candidates { query, leaves: &leaves, range, first_count: INDEXED_CANDIDATES_MAX };
        let mut memory = None::<Reservation>;
        let mut bytes = 0;
        let walked = each_candidate(snapshot, &candidates, guard, &mut |_, trace| {
            bytes += joined(trace.sets(query, guard)?)
                .into_iter()
                .map(|span| table.add(request, trace, span, None))
                .sum::<u64>();
            let memory = if let Some(memory) = &mut memory { memory } else { memory.insert(guard.reserve(0)?) };
            if memory.try_grow_to(bytes) { Ok(!table.has_too_many) } else { Err(Stop::OUT_OF_MEMORY) }
        })?;
        result.cut_short = walked.cut_short;
        result.memory = memory.into_iter().collect();
    }
    result.has_too_many = table.has_too_many || table.series.len() > TRACE_SERIES_MAX;
    if !result.has_too_many {
        match table.finish(request, &guard.later(PIPES_GRACE)) {
            Ok((series, memory)) => {
                result.series = series;
                result.memory.push(memory);
            }
            Err(stop) => result.cut_short = Some(stop.cut_short()?),
        }
    }
    Ok(result)
}

/// A scan that fetches from a database only what the expressions read.
fn scan_leaves(
    snapshot: &Snapshot,
    filter: &Filter,
    leaves: &Leaves<'_>,
    windows: Windows,
    guard: &QueryGuard,
) -> Result<Scan, QueryError> {
    let mut scan = Scan::new(snapshot, filter, windows.range().into(), guard)?;
    if let Some(fields) = leaves.all_fields() {
        scan.sources.keep_fields(&fields);
    }
    Ok(scan)
}

/// The filter for exactly the spans that meet a condition; `None` if it calculates.
fn exact_filter(condition: &SpanExpr) -> Option<Filter> {
    match condition {
        SpanExpr::Matches(filter) => Some(filter.clone()),
        SpanExpr::Not(inner) => Some(Filter::Not(Box::new(exact_filter(inner)?))),
        SpanExpr::Binary(left, BinaryOperator::And, right) => {
            Some(Filter::And(vec![exact_filter(left)?, exact_filter(right)?]))
        }
        SpanExpr::Binary(left, BinaryOperator::Or, right) => {
            Some(Filter::Or(vec![exact_filter(left)?, exact_filter(right)?]))
        }
        _ => None,
    }
}

/// What a database may compute, the cheapest first. It measures a field, or else groups by that too.
fn summary_requests(metric: &TraceMetric) -> Vec<SummaryRequest> {
    let labels = Vec::from_iter(metric.labels.iter().map(|(_, value)| value));
    let aggregation = match metric.function {
        MetricFunction::Aggregate(Aggregate::Min | Aggregate::Max) => Aggregation::Extremes,
        MetricFunction::Aggregate(_) | MetricFunction::Rate => Aggregation::Sum,
        MetricFunction::Quantiles(_) => Aggregation::Values,
        MetricFunction::Histogram => {
            let starts = (0..=CLASS_EXPONENT_MAX).map(|exponent| (1 << exponent) + 1);
            Aggregation::Classes([0, 1].into_iter().chain(starts).collect())
        }
    };
    let measure = match &metric.of {
        _ if metric.is_duration => Some(Measure::for_duration(aggregation)),
        // The classes are those of whole nanoseconds.
        SpanExpr::Field(field) if metric.function != MetricFunction::Histogram => {
            Some(Measure { field: field.clone(), aggregation })
        }
        _ => None,
    };
    let mut requests = Vec::new();
    if let Some(measure) = measure {
        requests.extend(grouping_by(&labels).map(|request| SummaryRequest { measures: vec![measure], ..request }));
    }
    if !metric.is_duration {
        requests.extend(grouping_by(&[labels, vec![&metric.of]].concat()));
    }
    requests
}

/// A request that groups by every field that some expressions read; `None` if one of them has a filter.
fn grouping_by(expressions: &[&SpanExpr]) -> Option<SummaryRequest> {
    let mut request = SummaryRequest::default();
    let mut has_filter = false;
    for expr in expressions {
        expr.visit(&mut |expr| {
            has_filter |= matches!(expr, SpanExpr::Matches(_));
            if let SpanExpr::Field(field) = expr {
                request.fields.push(field.clone());
            }
        });
    }
    (!has_filter).then_some(request)
}

/// The series so far, by the texts of their labels. So `500` and `"500"` are one.
#[derive(Default)]
struct Table {
    series: HashMap<String, (Vec<Value>, HashMap<u32, Step>)>,
    has_too_many: bool,
}

#[derive(Default)]
struct Step {
    statistic: Statistic,
    /// Only for quantiles.
    numbers: Vec<f64>,
    /// Likewise, those that stand for several spans.
    repeated: Vec<(f64, u64)>,
}

impl Table {
    /// Counts a span, or the group that it stands for, and returns the memory that this took.
    fn add(
        &mut self,
        request: TraceMetricRequest<'_>,
        trace: &Trace<'_>,
        span: usize,
        summary: Option<&GroupSummary>,
    ) -> u64 {
        let TraceMetricRequest { metric, windows, .. } = request;
        let Some(step) = windows.holding(Timestamp(trace.spans[span].start)) else { return 0 };
        let count = summary.map_or(1, |summary| summary.records);
        let labels = || metric.labels.iter().map(|(_, value)| trace.group(value, span)).collect();
        let mut total = 0;
        let Some(numbers) = summary.and_then(|summary| summary.numbers.first()) else {
            let value = trace.value(&metric.of, span, &[]);
            for number in super::evaluate::elements(&value).iter().filter_map(Value::as_number) {
                total += self.add_number(metric, labels(), step, number, count);
            }
            return total;
        };
        // A text with a unit is no number here.
        if !matches!(numbers.kind, NumberKind::Int | NumberKind::Double) {
            return 0;
        }
        let unit = if metric.is_duration { NANOS_PER_SECOND } else { 1.0 };
        for (number, count) in numbers.weighted_values(count) {
            total += self.add_number(metric, labels(), step, number / unit, count);
        }
        total
    }

    fn add_number(&mut self, metric: &TraceMetric, mut labels: Vec<Value>, step: u32, number: f64, count: u64) -> u64 {
        if metric.function == MetricFunction::Histogram {
            // As in Tempo, the bound of a duration is a power of two in nanoseconds.
            let unit = if metric.is_duration { NANOS_PER_SECOND } else { 1.0 };
            labels.push(Value::Double(if number > 0.0 { (number * unit).log2().ceil().exp2() / unit } else { 0.0 }));
        }
        let mut key = String::new();
        let mut bytes = 0;
        for value in &labels {
            value.plain_text(&mut key);
            key.push('\0');
        }
        if !self.series.contains_key(&key) {
            self.has_too_many |= self.series.len() == TRACE_SERIES_MAX;
            if self.has_too_many {
                return 0;
            }
            bytes += (2 + labels.len() as u64) * ENTRY_BYTES + 2 * key.len() as u64;
        }
        let step = self.series.entry(key).or_insert_with(|| (labels, HashMap::new())).1.entry(step).or_default();
        bytes += if step.statistic.count == 0.0 { 2 * ENTRY_BYTES } else { 0 };
        step.statistic.add_repeated(number, count);
        if let MetricFunction::Quantiles(_) = metric.function {
            // The lists grow by doubling, and are copied when the workers' tables are joined.
            if count == 1 {
                step.numbers.push(number);
                bytes += 3 * size_of::<f64>() as u64;
            } else {
                step.repeated.push((number, count));
                bytes += 3 * size_of::<(f64, u64)>() as u64;
            }
        }
        bytes
    }

    fn absorb(&mut self, other: Table) {
        self.has_too_many |= other.has_too_many;
        for (key, (labels, steps)) in other.series {
            let buckets = &mut self.series.entry(key).or_insert_with(|| (labels, HashMap::new())).1;
            for (number, mut step) in steps {
                let bucket = buckets.entry(number).or_default();
                bucket.statistic.absorb(step.statistic);
                bucket.numbers.append(&mut step.numbers);
                bucket.repeated.append(&mut step.repeated);
            }
        }
    }

    fn finish(
        self,
        request: TraceMetricRequest<'_>,
        guard: &QueryGuard,
    ) -> Result<(Vec<TraceSeries>, Reservation), Stop> {
        let TraceMetricRequest { metric, windows, .. } = request;
        let shares = if let MetricFunction::Quantiles(shares) = &metric.function {
            shares.iter().copied().map(Some).collect()
        } else {
            vec![None]
        };
        let values_count = (self.series.len() * shares.len()) as u64 * u64::from(windows.count);
        let memory = guard.reserve(values_count * size_of::<Option<f64>>() as u64)?;
        let mut sorted: Vec<_> = self.series.into_iter().collect();
        sorted.sort_unstable_by(|left, right| left.0.cmp(&right.0));
        let mut all = Vec::new();
        let mut empty = Step::default();
        for (_, (values, mut steps)) in sorted {
            for share in &shares {
                let names = metric.labels.iter().map(|(name, _)| name.clone()).chain(["__bucket".into()]);
                let labels =
                    names.zip(values.clone()).chain(share.map(|share| ("p".into(), Value::Double(share)))).collect();
                let mut values = Vec::new();
                for number in 0..windows.count {
                    let step = steps.get_mut(&number).unwrap_or(&mut empty);
                    guard.spend(size_of::<f64>() * (1 + step.numbers.len()))?;
                    values.push(match &metric.function {
                        MetricFunction::Rate => Some(step.statistic.count / windows.length.as_secs_f64()),
                        MetricFunction::Aggregate(aggregate) => step.statistic.value(*aggregate),
                        MetricFunction::Histogram => step.statistic.value(Aggregate::Count),
                        MetricFunction::Quantiles(_) => share.and_then(|share| quantile(step, share)),
                    });
                }
                all.push(TraceSeries { labels, values });
            }
        }
        for stage in &metric.stages {
            guard.spend(usize::try_from(values_count).unwrap_or(usize::MAX))?;
            for step in 0..windows.count as usize {
                apply(*stage, &mut all, step);
            }
        }
        all.retain(|series| series.values.iter().any(Option::is_some));
        Ok((all, memory))
    }
}

/// The least number that is not below this share of them.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "ranks")]
fn quantile(step: &mut Step, share: f64) -> Option<f64> {
    let Step { statistic, numbers, repeated } = step;
    let rank = ((share * statistic.count).ceil() as usize).saturating_sub(1);
    if repeated.is_empty() {
        return (rank < numbers.len()).then(|| *numbers.select_nth_unstable_by(rank, f64::total_cmp).1);
    }
    repeated.extend(std::mem::take(numbers).into_iter().map(|number| (number, 1)));
    repeated.sort_unstable_by(|left, right| left.0.total_cmp(&right.0));
    let mut seen = 0;
    for (number, count) in repeated {
        seen += *count;
        if seen > rank as u64 {
            return Some(*number);
        }
    }
    None
}

fn apply(stage: MetricStage, all: &mut [TraceSeries], step: usize) {
    let mut values: Vec<&mut Option<f64>> =
        all.iter_mut().map(|series| &mut series.values[step]).filter(|value| value.is_some()).collect();
    let (count, sign) = match stage {
        MetricStage::Top(count) => (count, -1.0),
        MetricStage::Bottom(count) => (count, 1.0),
        MetricStage::Keep(operator, limit) => {
            for value in values {
                *value = value.filter(|value| value.partial_cmp(&limit).is_some_and(|order| operator.holds(order)));
            }
            return;
        }
    };
    values.sort_by(|left, right| (sign * left.unwrap_or(0.0)).total_cmp(&(sign * right.unwrap_or(0.0))));
    for value in values.into_iter().skip(count) {
        *value = None;
    }
}

/// Counts spans that can be judged alone.
struct Counter<'q> {
    request: TraceMetricRequest<'q>,
    condition: &'q SpanExpr,
    leaves: &'q Leaves<'q>,
    reader: LeafReader<'q>,
    table: Table,
}

impl Accumulator for Counter<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.add_summaries(matches, &[], held, guard)
    }
}

impl SummaryAccumulator for Counter<'_> {
    /// Without summaries, each match is a single span that has yet to meet the condition.
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        if self.table.has_too_many {
            return Ok(());
        }
        let Some(outlines) = OutlineColumns::read(matches)? else { return Ok(()) };
        let mut facts = SpanFacts::default();
        let bytes = self.reader.read(matches, matches.mask, &mut facts, guard)?;
        guard.spend(usize::try_from(bytes).unwrap_or(usize::MAX) + matches.count() * size_of::<Outline>())?;
        let spans: Vec<_> =
            matches.rows().zip(0..).map(|(row, position)| Outline { position, ..outlines.outline(row) }).collect();
        // No expression looks beyond its span, so these need not be of one trace.
        let all = Trace::new(&spans, self.leaves, &facts);
        let mut added_bytes = 0;
        for (span, row) in matches.rows().enumerate() {
            let summary = summaries.get(row);
            if summary.is_some() || all.holds(self.condition, span, &[]) {
                added_bytes += self.table.add(self.request, &all, span, summary);
            }
        }
        held.take(added_bytes)
    }
}

impl ParallelAccumulator for Counter<'_> {
    type Output = Table;

    fn finish(self) -> Table {
        self.table
    }
}
