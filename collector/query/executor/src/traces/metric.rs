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
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, scan_all};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use hashbrown::HashMap;
use model::{Aggregate, Filter, MetricFunction, MetricStage, SpanExpr, Spanset, TimeRange, TraceMetric, Value};
use record_store::Snapshot;

/// The other side of `&&` may be this far outside of the range, and still make its trace a candidate.
const CANDIDATE_MARGIN: std::time::Duration = std::time::Duration::from_secs(600);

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
        let filter = Filter::And(needed_for(condition).into_iter().map(|needed| needed.filter).collect());
        let scan = scan_all(snapshot, &filter, windows.range(), guard, || {
            Ok(Counter { request, condition, leaves: &leaves, reader: leaves.reader()?, table: Table::default() })
        })?;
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
            bytes +=
                joined(trace.sets(query, guard)?).into_iter().map(|span| table.add(request, trace, span)).sum::<u64>();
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
}

impl Table {
    /// Counts a span, and returns the memory that this took.
    fn add(&mut self, request: TraceMetricRequest<'_>, trace: &Trace<'_>, span: usize) -> u64 {
        let TraceMetricRequest { metric, windows, .. } = request;
        let Some(step) = windows.holding(Timestamp(trace.spans[span].start)) else { return 0 };
        let value = trace.value(&metric.of, span, &[]);
        let numbers = super::evaluate::elements(&value).iter().filter_map(Value::as_number);
        let mut total = 0;
        for number in numbers {
            let labels = metric.labels.iter().map(|(_, value)| trace.group(value, span)).collect();
            total += self.add_number(metric, labels, step, number);
        }
        total
    }

    fn add_number(&mut self, metric: &TraceMetric, mut labels: Vec<Value>, step: u32, number: f64) -> u64 {
        if metric.function == MetricFunction::Histogram {
            // As in Tempo, the bound of a duration is a power of two in nanoseconds.
            let unit = if metric.is_duration { 1e9 } else { 1.0 };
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
        step.statistic.add(number);
        if let MetricFunction::Quantiles(_) = metric.function {
            step.numbers.push(number);
            // The list grows by doubling, and is copied when the workers' tables are joined.
            bytes += 3 * size_of::<f64>() as u64;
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
                        MetricFunction::Quantiles(_) => share.and_then(|share| quantile(&mut step.numbers, share)),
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
#[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "ranks")]
fn quantile(numbers: &mut [f64], share: f64) -> Option<f64> {
    let rank = ((share * numbers.len() as f64).ceil() as usize).saturating_sub(1);
    (rank < numbers.len()).then(|| *numbers.select_nth_unstable_by(rank, f64::total_cmp).1)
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
        let selected = (0..spans.len()).filter(|span| all.holds(self.condition, *span, &[]));
        held.take(selected.map(|span| self.table.add(self.request, &all, span)).sum())
    }
}

impl ParallelAccumulator for Counter<'_> {
    type Output = Table;

    fn finish(self) -> Table {
        self.table
    }
}
