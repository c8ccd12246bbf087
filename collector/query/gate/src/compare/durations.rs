//! Counts spans by duration: over time for a heat map, and by operation to find those that are unusually slow.
//!
//! The classes of duration have round bounds, six to a power of ten, so each bound can be typed in a query.

use crate::limits::{EVIDENCE_MIN, SLOW_OPERATIONS_COUNTED_MAX};
use executor::scanning::{
    Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Scan, Stop, SummaryAccumulator,
};
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::{Field, Filter, RecordField, TimeRange, UNNAMED_SERVICE};
use record_store::{Aggregation, GroupSummary, Measure, Snapshot, SummaryRequest, TimeSlots};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// From 0 and 1 µs to 70,000 s and more.
const CLASSES: usize = 67;
const BOUNDS: [i64; CLASSES] = {
    let mut bounds = [0; CLASSES];
    let mut class = 1;
    let mut power = 100;
    while class < CLASSES {
        bounds[class] = [10, 15, 20, 30, 50, 70][(class - 1) % 6] * power;
        power *= if class % 6 == 0 { 10 } else { 1 };
        class += 1;
    }
    bounds
};
/// A span is unusually slow from this many classes above the median of its operation: about three times as long.
const SLOW_CLASSES: usize = 4;

type Counts = [u64; CLASSES];

/// The shortest duration of a class, in nanoseconds; `None` beyond the last class.
pub fn duration_bound(class: usize) -> Option<i64> {
    BOUNDS.get(class).copied()
}

fn duration_class(nanos: i64) -> usize {
    BOUNDS.partition_point(|bound| *bound <= nanos).saturating_sub(1)
}

/// The parameters of a duration heatmap.
#[derive(Debug, Clone, PartialEq)]
pub struct DurationsRequest {
    /// What the spans match.
    pub filter: Filter,
    /// When they began.
    pub range: TimeRange,
}

/// What was found.
#[derive(Debug, Default)]
pub struct DurationsResult<T> {
    /// The result.
    pub found: T,
    /// A service has more operations than were examined for slow spans.
    pub has_more_operations: bool,
    /// How many spans were put to the filter.
    pub scanned: u64,
    /// Why the result is incomplete.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// The slow spans of one operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlowOperation {
    /// Its service.
    pub service: Box<str>,
    /// The name of its spans.
    pub name: Box<str>,
    /// The duration from which a span counts as slow.
    pub slow_from_nanos: i64,
    /// How many of its spans are slow.
    pub slow: u64,
    /// How many spans it has.
    pub spans: u64,
}

/// Counts spans by class of duration, for each interval since 1970 in which any began. Keys are the intervals' starts.
pub fn durations(
    snapshot: &Snapshot,
    request: &DurationsRequest,
    interval: Duration,
    guard: &QueryGuard,
) -> Result<DurationsResult<BTreeMap<i64, Vec<u64>>>, QueryError> {
    let width = i64::try_from(interval.as_nanos()).unwrap_or(i64::MAX).max(1);
    let slots = TimeSlots::Even { origin: 0, width };
    let scan = Scan::new(snapshot, &request.filter, request.range.into(), guard)?;
    let scan =
        scan.read_summarized(&[by_class()], &slots, guard, || Ok(OverTime { width, counts: BTreeMap::new() }))?;
    let mut found: BTreeMap<i64, Vec<u64>> = BTreeMap::new();
    for (start, counts) in scan.outputs.into_iter().flatten() {
        add_to(found.entry(start).or_insert_with(|| vec![0; CLASSES]), &counts);
    }
    Ok(DurationsResult {
        found,
        has_more_operations: false,
        scanned: scan.scanned,
        cut_short: scan.cut_short,
        work: scan.work,
    })
}

/// Lists the operations that have slow spans. Those whose slow spans cost most time come first.
pub fn slow_operations(
    snapshot: &Snapshot,
    request: &DurationsRequest,
    guard: &QueryGuard,
) -> Result<DurationsResult<Vec<SlowOperation>>, QueryError> {
    let fields = vec![Field::Service, Field::Record(RecordField::Name)];
    let summary = SummaryRequest { fields, separates_roots: true, ..by_class() };
    let scan = Scan::new(snapshot, &request.filter, request.range.into(), guard)?;
    let scan = scan.read_summarized(&[summary], &TimeSlots::ONE, guard, || Ok(ByOperation::default()))?;
    let mut all: BTreeMap<(Box<str>, Box<str>), DurationCounts> = BTreeMap::new();
    let has_more_operations = scan.outputs.iter().any(|output| output.has_more);
    for (service, names) in scan.outputs.into_iter().flat_map(|output| output.services) {
        for (name, counted) in names {
            let sum = all.entry((service.clone(), name)).or_default();
            add_to(&mut sum.counts, &counted.counts);
            sum.roots += counted.roots;
        }
    }
    let ranked = all.into_iter().filter_map(|(operation, counted)| {
        let (service, name) = operation;
        let DurationCounts { counts, roots } = counted;
        let (class, is_unusual) = match unusual_from(&counts) {
            Some(class) => (class, true),
            None => (slowest_tenth_from(&counts)?, false),
        };
        let slow: u64 = counts[class..].iter().sum();
        // Medians, so that one endless span does not decide.
        let lost_nanos = BOUNDS[class + median_class(&counts[class..])] - BOUNDS[median_class(&counts)];
        // A delay shows in every span above it. The root stands for the request, so it counts double.
        let spans: u64 = counts.iter().sum();
        let rank = (is_unusual, i128::from(lost_nanos) * i128::from(slow) * if roots * 2 > spans { 2 } else { 1 });
        Some((rank, SlowOperation { service, name, slow_from_nanos: BOUNDS[class], slow, spans }))
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|(rank, _)| Reverse(*rank));
    let found = ranked.into_iter().map(|(_, operation)| operation).collect();
    Ok(DurationsResult {
        found,
        has_more_operations,
        scanned: scan.scanned,
        cut_short: scan.cut_short,
        work: scan.work,
    })
}

fn by_class() -> SummaryRequest {
    SummaryRequest {
        measures: vec![Measure::for_duration(Aggregation::Classes(BOUNDS.into()))],
        ..SummaryRequest::default()
    }
}

/// Counts a span, or the group that it stands for. Returns the number of spans.
#[inline]
fn count_span(counts: &mut Counts, nanos: i64, summary: Option<&GroupSummary>) -> u64 {
    let Some(summary) = summary else {
        counts[duration_class(nanos)] += 1;
        return 1;
    };
    for (bound, count) in summary.numbers[0].integers() {
        counts[duration_class(bound)] += count;
    }
    summary.records
}

fn add_to(sums: &mut [u64], counts: &[u64]) {
    for (sum, count) in sums.iter_mut().zip(counts) {
        *sum += count;
    }
}

fn median_class(counts: &[u64]) -> usize {
    let all = counts.iter().sum::<u64>();
    let mut seen = 0;
    for (class, count) in counts.iter().enumerate() {
        seen += count;
        if seen * 2 >= all {
            return class;
        }
    }
    0
}

fn has_enough(counts: &[u64]) -> bool {
    counts.iter().sum::<u64>() >= EVIDENCE_MIN as u64
}

/// The class from which spans are unusually slow: just above the emptiest class between the usual and the slow ones.
fn unusual_from(counts: &Counts) -> Option<usize> {
    let first = median_class(counts) + SLOW_CLASSES;
    let tail = counts.get(first..).filter(|tail| has_enough(tail))?;
    // Far classes weigh more, so that the ordinary tail of the fast spans does not hide a second group.
    let weighted: Vec<u64> = tail.iter().zip(1..).map(|(count, distance)| count * distance).collect();
    let centre = first + median_class(&weighted);
    let classes = (first..=centre).filter(|class| has_enough(&counts[*class..]));
    classes.min_by_key(|class| (counts[class - 1], Reverse(*class)))
}

/// The class above the median whose spans and all slower ones are nearest to a tenth of all.
fn slowest_tenth_from(counts: &Counts) -> Option<usize> {
    let tenth = counts.iter().sum::<u64>() / 10;
    let classes = (median_class(counts) + 1..CLASSES).filter(|class| has_enough(&counts[*class..]));
    classes.min_by_key(|class| counts[*class..].iter().sum::<u64>().abs_diff(tenth))
}

struct OverTime {
    width: i64,
    counts: BTreeMap<i64, Box<Counts>>,
}

impl Accumulator for OverTime {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.add_summaries(matches, &[], held, guard)
    }
}

impl SummaryAccumulator for OverTime {
    /// Without summaries, each match is a single span.
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let Some(spans) = matches.columns().spans() else { return Ok(()) };
        let durations = spans.durations()?;
        let times = matches.columns().times()?;
        guard.spend(matches.count())?;
        for row in matches.rows() {
            let start = times[row].saturating_sub(times[row].rem_euclid(self.width));
            if !self.counts.contains_key(&start) {
                held.take(ENTRY_BYTES + 2 * size_of::<Counts>() as u64)?;
            }
            let counts = self.counts.entry(start).or_insert_with(|| Box::new([0; CLASSES]));
            count_span(counts, durations[row], summaries.get(row));
        }
        Ok(())
    }
}

impl ParallelAccumulator for OverTime {
    type Output = Vec<(i64, Counts)>;

    fn finish(self) -> Self::Output {
        self.counts.into_iter().map(|(start, counts)| (start, *counts)).collect()
    }
}

struct DurationCounts {
    counts: Counts,
    /// Spans without a parent.
    roots: u64,
}

impl Default for DurationCounts {
    fn default() -> DurationCounts {
        DurationCounts { counts: [0; CLASSES], roots: 0 }
    }
}

#[derive(Default)]
struct ByOperation {
    /// By service, then by name.
    services: HashMap<Box<str>, HashMap<Box<str>, DurationCounts>>,
    /// A service has more names than are counted.
    has_more: bool,
}

impl Accumulator for ByOperation {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.add_summaries(matches, &[], held, guard)
    }
}

impl SummaryAccumulator for ByOperation {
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
        let names = columns.body()?;
        let durations = spans.durations()?;
        let parent_ids = spans.parent_span_ids()?;
        let streams = columns.stream_indexes()?;
        guard.spend(matches.count() * 16)?;
        let rows: Vec<usize> = matches.rows().collect();
        for rows in rows.chunk_by(|left, right| streams[*left] == streams[*right]) {
            let service = columns.streams()[streams[rows[0]] as usize].service().unwrap_or(UNNAMED_SERVICE);
            if !self.services.contains_key(service) {
                held.take(ENTRY_BYTES + service.len() as u64)?;
                self.services.insert(service.into(), HashMap::new());
            }
            let operations = self.services.get_mut(service).expect("it was just inserted");
            for row in rows {
                let name = names.value(*row);
                if operations.len() < SLOW_OPERATIONS_COUNTED_MAX && !operations.contains_key(name) {
                    held.take(ENTRY_BYTES + (3 * size_of::<DurationCounts>() + service.len() + name.len()) as u64)?;
                    operations.insert(name.into(), DurationCounts::default());
                }
                let Some(counted) = operations.get_mut(name) else {
                    self.has_more = true;
                    continue;
                };
                let count = count_span(&mut counted.counts, durations[*row], summaries.get(*row));
                counted.roots += count * u64::from(parent_ids[*row] == [0; 8]);
            }
        }
        Ok(())
    }
}

impl ParallelAccumulator for ByOperation {
    type Output = ByOperation;

    fn finish(self) -> Self::Output {
        self
    }
}
