//! The one loop that reads records, and the one place that divides it among workers.
//!
//! A query supplies a filter, a [`Window`] and an [`Accumulator`]. The scan prunes parts and row groups, fetches from a database,
//! leaves out deleted records and other environments, checks the guard, accounts for memory and handles damage. It reads in one of two orders:
//! - [`Scan::newest_first`] runs on the caller's thread and stops at the accumulator's floor;
//! - [`Scan::in_any_order`] runs on as many workers as are free, each with its own accumulator.
//!
//! Always true:
//! - an unreadable column is an error for the accumulator, and the scan notices it even if the accumulator drops the error;
//! - damage is always reported, and the rest of the damaged row group is not read;
//! - sequences are compared within one collector only;
//! - the guard is checked before each slice, and no lock is held then: the thread may be parked there.
//!
//! Start at [`Worker::read_slices`].

mod accumulator;
mod fetched;
mod held;
mod plan;
mod sources;
mod summarized;

pub use accumulator::{Accumulator, Matches, ParallelAccumulator};
pub(crate) use accumulator::{FoundRecord, Positions};
pub use held::HeldMemory;
pub(crate) use plan::ArrivalBounds;
pub use plan::Window;
#[cfg(test)]
pub(crate) use sources::open_bytes;
pub use sources::prefetching;
pub(crate) use sources::{PickedRecords, Sources};
pub use summarized::SummaryAccumulator;

use crate::work::Work;
use basics::Reservation;
use filter::{CompiledFilter, CutShort, QueryError, QueryGuard, SharedVerdicts, Stop};
use model::{Environment, Filter, RecordPosition, Signal, TimeRange};
use plan::ReadPlan;
use record_store::{Counts, FetchError, Snapshot, SpanCounts, TakeCounts, TimeSlots};

/// A filter and the sources that may hold its matches.
#[derive(Debug)]
pub struct Scan {
    /// A compiled filter has caches, so each worker compiles its own.
    filter: Filter,
    /// The filter as it was given. `filter` also selects the snapshot's environment.
    own_filter: Filter,
    pub(crate) environment: Option<Environment>,
    compiled: CompiledFilter,
    window: Window,
    is_replaying: bool,
    /// Source numbers are the same for all workers, so any match can be read from here after the scan.
    pub(crate) sources: Sources,
}

/// How far a scan got.
#[derive(Debug, Default)]
pub struct Progress {
    /// How many records were tested against the filter.
    pub scanned: u64,
    /// How many of them match.
    pub(crate) matched: u64,
    /// Why the guard ended the scan, if it did.
    pub stop: Option<Stop>,
    /// Every record newer than this was read.
    pub(crate) frontier: Option<RecordPosition>,
    /// True when some records of the window were not read.
    pub(crate) is_unfinished: bool,
    /// The memory charged by each accumulator, in the order of their outputs.
    pub memory: Vec<Reservation>,
}

/// The result of [`scan_all`].
#[derive(Debug)]
pub struct ScanResult<T> {
    /// One for each worker.
    pub outputs: Vec<T>,
    /// How many records were tested against the filter.
    pub scanned: u64,
    /// Why the outputs are incomplete.
    pub cut_short: Option<CutShort>,
    /// What the scan read and pruned.
    pub work: Work,
    /// Must be held as long as the outputs.
    pub memory: Vec<Reservation>,
}

/// Scans a range in any order, for queries that read nothing more afterwards.
pub fn scan_all<A: ParallelAccumulator>(
    snapshot: &Snapshot,
    filter: &Filter,
    window: impl Into<Window>,
    guard: &QueryGuard,
    make: impl Fn() -> Result<A, QueryError> + Sync,
) -> Result<ScanResult<A::Output>, QueryError> {
    Scan::new(snapshot, filter, window.into(), guard)?.read_all(guard, make)
}

impl Scan {
    /// Compiles the filter and lists the sources. Reads no records yet.
    pub fn new(snapshot: &Snapshot, filter: &Filter, window: Window, guard: &QueryGuard) -> Result<Scan, QueryError> {
        Scan::from_arrivals(snapshot, filter, window, ArrivalBounds::default(), guard)
    }

    /// Like [`Scan::new`], with conditions on when records arrived.
    pub(crate) fn from_arrivals(
        snapshot: &Snapshot,
        filter: &Filter,
        window: Window,
        arrived: ArrivalBounds,
        guard: &QueryGuard,
    ) -> Result<Scan, QueryError> {
        let own_filter = filter.clone();
        let environment = snapshot.environment().cloned();
        let filter = environment
            .as_ref()
            .map_or_else(|| filter.clone(), |environment| Filter::And(vec![environment.filter(), filter.clone()]));
        let compiled = CompiledFilter::compile(&filter)?;
        // Log records have no duration, so earlier ones need no test.
        let range = if snapshot.signal() == Signal::Logs { window.starts() } else { window.range };
        let window = Window { range: range.intersect(compiled.time_range()), ..window };
        let sources = Sources::new(snapshot, &filter, &window, arrived, guard);
        Ok(Scan { filter, own_filter, environment, compiled, window, is_replaying: snapshot.is_replaying(), sources })
    }

    /// A scan that matches every record of a range.
    pub fn unfiltered(snapshot: &Snapshot, range: TimeRange, guard: &QueryGuard) -> Scan {
        Scan::new(snapshot, &Filter::All, Window::from_range(range), guard)
            .expect("a filter without conditions compiles")
    }

    /// Like [`scan_all`], for the records that are left in this scan.
    pub fn read_all<A: ParallelAccumulator>(
        self,
        guard: &QueryGuard,
        make: impl Fn() -> Result<A, QueryError> + Sync,
    ) -> Result<ScanResult<A::Output>, QueryError> {
        let (outputs, Progress { scanned, stop, memory, .. }) = self.in_any_order(guard, make)?;
        Ok(ScanResult { outputs, scanned, cut_short: self.cut_short(stop)?, work: self.sources.work(), memory })
    }

    /// Has a database count the matches that it can, by fields, time slots and the figures of spans. The scan then reads only its other
    /// records, and does not include these in `scanned`. After any error, and without a database, it reads all records.
    pub fn take_counts(
        &mut self,
        grouping: (&[model::Field], &TimeSlots, SpanCounts),
        guard: &QueryGuard,
    ) -> Result<(Counts, Reservation), FetchError> {
        self.sources.take_counts(grouping, guard)
    }

    /// Like [`Scan::take_counts`], but passes the counts on in portions, so they need not fit into memory together. After an error, the
    /// caller must discard the portions: the scan reads all records.
    pub fn pass_counts(
        &mut self,
        grouping: (&[model::Field], &TimeSlots, SpanCounts),
        guard: &QueryGuard,
        take: TakeCounts<'_>,
    ) -> Result<(), FetchError> {
        let (fields, slots, spans) = grouping;
        self.sources.pass_counts(fields, slots, spans, guard, take)
    }

    /// Why some source could not be read, if so.
    pub fn flaw(&self) -> Option<CutShort> {
        self.sources.flaw()
    }

    /// Fails if a part could not be fetched. Unlike damage, that may be over when the next scan of the query meets the part.
    pub(crate) fn require_reachable(&self) -> Result<(), Stop> {
        if self.sources.has_unreachable() { Err(Stop::CutShort(CutShort::Unreachable)) } else { Ok(()) }
    }

    /// The filter as it was given, without the environment.
    pub(crate) fn own_filter(&self) -> &Filter {
        &self.own_filter
    }

    pub(crate) fn compiled(&self) -> &CompiledFilter {
        &self.compiled
    }

    /// The requested range, narrowed by the filter's conditions on time.
    pub(crate) fn range(&self) -> TimeRange {
        self.window.starts()
    }

    /// Always reads the slice with the newest unread record next. One thread does it: a second one would read what
    /// the floor is about to rule out.
    pub fn newest_first(&self, accumulator: &mut dyn Accumulator, guard: &QueryGuard) -> Progress {
        let worker = self.own_worker(guard);
        worker.read(worker.plan(), accumulator)
    }

    /// Divides the sources among the free workers and returns the output of each. `make` creates an accumulator on
    /// the worker's thread. When the guard stops one worker, the others stop too.
    pub(crate) fn in_any_order<A: ParallelAccumulator>(
        &self,
        guard: &QueryGuard,
        make: impl Fn() -> Result<A, QueryError> + Sync,
    ) -> Result<(Vec<A::Output>, Progress), QueryError> {
        self.sources.read_one_by_one();
        self.sources.expect_all();
        let results = self.on_each_worker(guard, |worker| {
            let mut accumulator = make()?;
            let progress = worker.read(worker.plan().in_any_order(), &mut accumulator);
            if progress.stop.is_some() {
                worker.guard.give_up();
            }
            // A worker that got no reservation has not started.
            Ok(((!progress.memory.is_empty()).then(|| accumulator.finish()), progress))
        })?;
        let (outputs, each): (Vec<_>, Vec<_>) = results.into_iter().unzip();
        Ok((outputs.into_iter().flatten().collect(), each.into_iter().fold(Progress::default(), Progress::and)))
    }

    /// Why the result is incomplete, given all that was read so far. Fails when the query was cancelled.
    pub(crate) fn cut_short(&self, stop: Option<Stop>) -> Result<Option<CutShort>, QueryError> {
        let stopped = stop.map(Stop::cut_short).transpose()?;
        Ok(CutShort::first(self.is_replaying, self.sources.flaw(), stopped))
    }

    fn on_each_worker<T: Send>(
        &self,
        guard: &QueryGuard,
        run: impl Fn(Worker<'_>) -> Result<T, QueryError> + Sync,
    ) -> Result<Vec<T>, QueryError> {
        let workers = guard.workers(self.sources.workers_wanted(guard));
        let guards = guard.for_workers(workers.count());
        if let [guard] = &guards[..] {
            return Ok(vec![run(self.own_worker(guard))?]);
        }
        let filter = &self.filter;
        let window = self.window;
        let verdicts = SharedVerdicts::default();
        let shares = self.sources.split(workers.count()).into_iter().zip(guards).collect();
        let results = workers.map(shares, |(sources, guard): (Sources, QueryGuard)| {
            sources.begin_on_this_thread();
            let result = CompiledFilter::for_worker(filter, &verdicts)
                .and_then(|compiled| run(Worker { compiled: &compiled, sources: &sources, window, guard: &guard }));
            sources.close_all();
            (result, sources.own_work())
        });
        self.sources.join(results.iter().map(|(_, work)| *work));
        results.into_iter().map(|(result, _)| result).collect()
    }

    fn own_worker<'a>(&'a self, guard: &'a QueryGuard) -> Worker<'a> {
        Worker { compiled: &self.compiled, sources: &self.sources, window: self.window, guard }
    }
}

impl Progress {
    /// Fails when the guard ended the scan.
    pub(crate) fn result(&self) -> Result<(), Stop> {
        self.stop.map_or(Ok(()), Err)
    }

    /// The frontier of a scan that the guard ended. Only newer matches are known to have no gaps between them.
    pub(crate) fn stopped_at(&self) -> Option<RecordPosition> {
        self.stop.and(self.frontier)
    }

    /// Adds the progress of another worker.
    pub(crate) fn and(mut self, other: Progress) -> Progress {
        self.scanned += other.scanned;
        self.matched += other.matched;
        self.stop = Stop::first([self.stop, other.stop]);
        self.frontier = self.frontier.max(other.frontier);
        self.is_unfinished |= other.is_unfinished;
        self.memory.extend(other.memory);
        self
    }
}

/// One thread's share of a scan.
struct Worker<'a> {
    compiled: &'a CompiledFilter,
    sources: &'a Sources,
    window: Window,
    guard: &'a QueryGuard,
}

impl Worker<'_> {
    fn plan(&self) -> ReadPlan<'_> {
        ReadPlan::new(self.sources, self.compiled, self.window, self.guard.slice_records())
    }

    fn read(&self, mut plan: ReadPlan<'_>, accumulator: &mut dyn Accumulator) -> Progress {
        let mut progress = Progress::default();
        let result = HeldMemory::new(self.sources, self.guard).and_then(|mut held| {
            let read = self.read_slices(&mut plan, accumulator, &mut progress, &mut held);
            let flushed = accumulator.flush(&mut held, self.guard);
            progress.memory.push(held.settle());
            read.and(flushed)
        });
        Progress { stop: result.err(), frontier: plan.frontier(), is_unfinished: plan.is_unfinished(), ..progress }
    }

    fn read_slices(
        &self,
        plan: &mut ReadPlan<'_>,
        accumulator: &mut dyn Accumulator,
        progress: &mut Progress,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let Worker { compiled, sources, guard, .. } = *self;
        while let Some(next) = plan.next_slice(accumulator, guard)? {
            guard.check()?;
            held.read_from(next.source);
            let mask = compiled.matches(next.slice(), next.candidates, guard)?;
            let matches = Matches { slice: next.slice(), mask, source: next.source };
            let added = match next.slice().columns().check() {
                // The filter has met an unreadable column, so its matches mean nothing.
                Err(unreadable) => Err(unreadable.into()),
                Ok(()) if mask.is_empty() => Ok(()),
                Ok(()) => accumulator.add(&matches, held, guard),
            };
            let is_damaged = sources.is_damaged(next.source, &next.batch);
            // An unreadable column costs only its row group. Any other error ends the scan.
            let is_skipped = is_damaged && added == Err(Stop::DAMAGED);
            if !is_skipped {
                progress.scanned += next.candidates.count() as u64;
                progress.matched += mask.count() as u64;
                added?;
            }
            if is_damaged {
                plan.give_up(&next);
                continue;
            }
            plan.pass(&next);
            if !accumulator.wants_more(plan.frontier(), guard)? {
                break;
            }
        }
        Ok(())
    }
}
