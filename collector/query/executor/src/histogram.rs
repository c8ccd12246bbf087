//! How many records match, by time and level.

use crate::rollups::{self, CountedGroups};
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Window};
use crate::work::Work;
use basics::{Reservation, Timestamp};
use filter::limits::BUCKETS_MAX;
use filter::{CompiledFilter, CutShort, QueryError, QueryGuard, Stop};
use model::{Field, Filter, Level, Severity, TimeRange, TimeStep};
use record_store::{Snapshot, TimeSlots};

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct HistogramRequest {
    /// What must match.
    pub filter: Filter,
    /// When it must have been.
    pub range: TimeRange,
    /// The width of the buckets.
    pub bucket: TimeStep,
}

/// The counts.
#[derive(Debug, Default)]
pub struct HistogramResult {
    /// All buckets that meet the range, oldest first, empty ones included. They begin where their steps do, so the first and
    /// the last may reach out of the range; only what is inside is counted.
    pub buckets: Vec<HistogramBucket>,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// How many of these match: the sum of all counts.
    pub matched: u64,
    /// Why the counts are too low. A histogram is counted from its newest record backwards, so it is the older buckets
    /// that lack some.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Held as long as the buckets are.
    memory: Option<Reservation>,
}

/// What matches in one span of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HistogramBucket {
    /// Its first moment.
    pub start: Timestamp,
    /// Records in it.
    pub count: u64,
    by_level: [u64; LEVEL_COUNT],
}

/// The six levels, and none.
const LEVEL_COUNT: usize = Level::ALL.len() + 1;

impl HistogramBucket {
    /// Records of each level, mildest first, those without a level before them.
    pub fn levels(&self) -> impl Iterator<Item = (Option<Level>, u64)> {
        std::iter::once(None).chain(Level::ALL.into_iter().map(Some)).zip(self.by_level)
    }
}

/// Counts the records that match.
pub fn histogram(
    snapshot: &Snapshot,
    request: &HistogramRequest,
    guard: &QueryGuard,
) -> Result<HistogramResult, QueryError> {
    let mut scan = Scan::new(snapshot, &request.filter, Window::from_range(request.range), guard)?;
    let grid = Grid::new(request.range, request.bucket)?;
    let mut total = BucketCounts::new(&grid);
    let mut scanned = 0;
    let from_rollups = take_rollups(&mut scan, request.bucket, &grid, guard).iter().try_for_each(|part| {
        scanned += total.add_rollup(part, scan.compiled(), guard)?;
        Ok(())
    });
    let (outputs, progress) = scan.in_any_order(guard, || Ok(BucketCounts::new(&grid)))?;
    scan.sources.close_all();
    for counts in outputs {
        total.absorb(counts);
    }
    // A result without matches has buckets too.
    let allocated = total.allocate(guard);
    Ok(HistogramResult {
        scanned: scanned + progress.scanned,
        matched: total.buckets.iter().map(|bucket| bucket.count).sum(),
        cut_short: scan.cut_short(from_rollups.and(progress.result()).and(allocated).err())?,
        work: scan.sources.work(),
        buckets: total.buckets,
        memory: total.memory,
    })
}

impl HistogramResult {
    /// The result about no records at all.
    pub fn without_records(request: &HistogramRequest, guard: &QueryGuard) -> Result<HistogramResult, QueryError> {
        let mut result = HistogramResult::default();
        match Grid::new(request.range, request.bucket)?.empty_buckets(guard) {
            Ok((buckets, memory)) => {
                result.buckets = buckets;
                result.memory = Some(memory);
            }
            Err(stop) => result.cut_short = Some(stop.cut_short()?),
        }
        Ok(result)
    }
}

/// Removes from the scan the row groups whose rollups answer the filter and fit the buckets.
fn take_rollups(scan: &mut Scan, step: TimeStep, grid: &Grid, guard: &QueryGuard) -> Vec<CountedGroups> {
    let is_one = |times: TimeRange| grid.index(times.start.0) == grid.index(times.end.0.saturating_sub(1));
    rollups::take(scan, &[Field::Level], &TimeSlots::from_steps(&[step]), is_one, guard)
}

/// The counts of one worker.
struct BucketCounts<'g> {
    grid: &'g Grid,
    levels: [usize; 25],
    /// Empty until there is something to count.
    buckets: Vec<HistogramBucket>,
    memory: Option<Reservation>,
}

impl<'g> BucketCounts<'g> {
    fn new(grid: &'g Grid) -> BucketCounts<'g> {
        BucketCounts { grid, levels: level_positions(), buckets: Vec::new(), memory: None }
    }

    fn allocate(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        if self.memory.is_none() {
            let (buckets, memory) = self.grid.empty_buckets(guard)?;
            self.buckets = buckets;
            self.memory = Some(memory);
        }
        Ok(())
    }

    /// Adds the matches of a rollup, and returns how many records it covers.
    fn add_rollup(&mut self, part: &CountedGroups, compiled: &CompiledFilter, guard: &QueryGuard) -> Result<u64, Stop> {
        self.allocate(guard)?;
        let rows = part.matching(compiled, guard)?;
        let severities = part.columns().severity();
        let mut scanned = 0;
        for slot in part.slots() {
            scanned += slot.records();
            let index = self.grid.index(slot.times.start.0);
            let Some(bucket) = index.and_then(|index| self.buckets.get_mut(index)) else { continue };
            for (row, count) in slot.matches(&rows) {
                bucket.count += count;
                bucket.by_level[self.levels.get(usize::from(severities[row])).copied().unwrap_or_default()] += count;
            }
        }
        Ok(scanned)
    }

    fn absorb(&mut self, other: BucketCounts<'g>) {
        if self.memory.is_none() {
            *self = other;
            return;
        }
        for (bucket, other) in self.buckets.iter_mut().zip(other.buckets) {
            bucket.count += other.count;
            for (total, other) in bucket.by_level.iter_mut().zip(other.by_level) {
                *total += other;
            }
        }
    }
}

impl ParallelAccumulator for BucketCounts<'_> {
    type Output = Self;

    fn finish(self) -> Self {
        self
    }
}

impl Accumulator for BucketCounts<'_> {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let times = &matches.columns().times()?[matches.slice.rows()];
        let severities = &matches.columns().severity()?[matches.slice.rows()];
        self.allocate(guard)?;
        let grid = self.grid;
        let levels = &self.levels;
        let buckets = &mut self.buckets[..];
        // Records of one stream follow each other in time, so most are in the bucket of the one before.
        let mut last = (1, 0, 0);
        matches.mask.for_each_row(|row| {
            let time = times[row];
            if time < last.0 || time >= last.1 {
                // A time outside all buckets comes from a damaged part whose stated time range is wrong.
                let Some(index) = grid.index(time).filter(|index| *index < buckets.len()) else { return };
                let end = buckets.get(index + 1).map_or(time.saturating_add(1), |next| next.start.0);
                last = (buckets[index].start.0, end, index);
            }
            let bucket = &mut buckets[last.2];
            bucket.count += 1;
            let level = levels.get(usize::from(severities[row])).copied().unwrap_or_default();
            bucket.by_level[level] += 1;
        });
        Ok(())
    }
}

/// For each severity, the index of its level.
fn level_positions() -> [usize; 25] {
    let mut severity = 0;
    std::array::from_fn(|_| {
        let level = Severity(severity).level();
        severity += 1;
        Level::ALL.into_iter().position(|known| Some(known) == level).map_or(0, |index| index + 1)
    })
}

/// Where buckets begin.
#[derive(Debug, Clone)]
pub(crate) enum Grid {
    /// At multiples of their width since 1970. In 128 bits, since the first one may begin before all nameable time.
    Even {
        width: i128,
        /// Number of the first bucket.
        first: i128,
        count: usize,
    },
    /// At the days and weeks of a time zone.
    Listed {
        /// Their first moments, ascending.
        starts: Vec<i64>,
    },
}

impl Grid {
    pub(crate) fn new(range: TimeRange, step: TimeStep) -> Result<Grid, QueryError> {
        let width = i128::try_from(step.width.as_nanos()).ok().filter(|width| *width > 0);
        let width = width.ok_or(QueryError::BucketWithoutWidth)?;
        if range.is_empty() {
            return Ok(Grid::Even { width, first: 0, count: 0 });
        }
        let first = i128::from(range.start.0).div_euclid(width);
        let last = (i128::from(range.end.0) - 1).div_euclid(width);
        let buckets = (last - first + 1).unsigned_abs();
        let count = if buckets <= u128::from(BUCKETS_MAX) { usize::try_from(buckets).ok() } else { None };
        let count = count.ok_or(QueryError::TooManyBuckets { buckets })?;
        if step.is_even() {
            return Ok(Grid::Even { width, first, count });
        }
        let mut starts = Vec::with_capacity(count + 2);
        let mut start = step.start(range.start);
        while start < range.end {
            starts.push(start.0);
            let next = step.next(start);
            if next <= start {
                break;
            }
            start = next;
        }
        Ok(Grid::Listed { starts })
    }

    /// How many buckets there are.
    pub(crate) fn count(&self) -> usize {
        match self {
            Grid::Even { count, .. } => *count,
            Grid::Listed { starts } => starts.len(),
        }
    }

    /// Their first moments.
    pub(crate) fn starts(&self) -> impl Iterator<Item = Timestamp> {
        (0..self.count()).map(|index| self.moment(index))
    }

    /// The bucket of a time; `None` for a time before or far after all of them.
    pub(crate) fn index(&self, time: i64) -> Option<usize> {
        let (width, first) = match self {
            Grid::Even { width, first, .. } => (*width, *first),
            Grid::Listed { starts } => return starts.partition_point(|start| *start <= time).checked_sub(1),
        };
        let behind = i128::from(time) - first * width;
        // A division of 64 bits takes a fraction of one of 128.
        match (u64::try_from(behind), u64::try_from(width)) {
            (Ok(behind), Ok(width)) => usize::try_from(behind / width).ok(),
            _ => usize::try_from(behind.div_euclid(width)).ok(),
        }
    }

    /// The first moment of a bucket, or the first nameable one.
    fn moment(&self, index: usize) -> Timestamp {
        match self {
            Grid::Listed { starts } => Timestamp(starts.get(index).copied().unwrap_or(i64::MAX)),
            Grid::Even { width, first, .. } => {
                let start = (first + index as i128) * width;
                let start = start.clamp(i128::from(i64::MIN), i128::from(i64::MAX));
                Timestamp(i64::try_from(start).expect("clamped to 64 bits"))
            }
        }
    }

    fn empty_buckets(&self, guard: &QueryGuard) -> Result<(Vec<HistogramBucket>, Reservation), Stop> {
        let memory = guard.reserve((self.count() * size_of::<HistogramBucket>()) as u64)?;
        Ok((
            (0..self.count())
                .map(|index| HistogramBucket { start: self.moment(index), count: 0, by_level: [0; LEVEL_COUNT] })
                .collect(),
            memory,
        ))
    }
}
