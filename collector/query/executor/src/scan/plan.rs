//! What is read, and in which order: always the newest unread slice of any batch.
//!
//! Batches overlap in time, since senders are late and clocks differ. Reading whichever slice holds the newest unread
//! record keeps one line between read and unread ([`ReadPlan::frontier`]): everything newer has been seen. That line
//! makes early stops exact, and lets a search that ends early return a result without gaps.
//!
//! A row group of a part is not sorted. Until it is opened it counts as unread up to its newest time; after that, each
//! of its slices does up to its own newest record. The records of a database that were not fetched yet count as unread up to the oldest
//! one that was.
//!
//! The row groups of a clustered part overlap too much to stay open together. So each is read to its end once it is opened.
//!
//! Where a filter needs a rare field, or leaves few streams of a row group, only those records are opened. They are neighbours, so
//! most pages stay packed. An accumulator may also name the few records that it wants.

use super::accumulator::Accumulator;
use super::fetched::NewPage;
use super::sources::Sources;
use crate::limits::{NARROWED_SHARE, VERY_FEW_SHARE, WORK_PER_GROUP};
use crate::sequences::{Sequences, may_exceed};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use basics::Timestamp;
use engine::{Batch, StoredGroup};
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::{CollectorId, RecordPosition, TimeRange};
use record_store::RecordColumns;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;

/// Stands for the records of a database that were not fetched yet.
const UNFETCHED: usize = usize::MAX;

/// Which records the query covers, before any filter.
#[derive(Debug, Clone, Copy)]
pub struct Window {
    /// When they began.
    pub(crate) range: TimeRange,
    /// Only records that began at this time or later, and spans that were still running then.
    pub(crate) since: Timestamp,
    /// Only records strictly before this position.
    pub(crate) before: Option<RecordPosition>,
}

/// Conditions on the sequences of records. They do not apply to a collector that they do not list.
#[derive(Debug, Clone, Default)]
pub(crate) struct ArrivalBounds {
    /// Only records of a higher sequence are inside.
    pub(crate) after: Sequences,
    /// Records of a higher sequence are outside if their time is before this one.
    pub(crate) without_late: Option<(Sequences, Timestamp)>,
}

impl ArrivalBounds {
    /// Whether one of these sequences of a collector may be inside.
    pub(crate) fn may_hold(&self, collector: CollectorId, sequences: &Range<u64>) -> bool {
        may_exceed(&self.after, collector, sequences).unwrap_or(true)
    }

    pub(crate) fn has_conditions(&self) -> bool {
        !self.after.is_empty() || self.without_late.is_some()
    }
}

/// The slices that one worker has yet to read.
#[derive(Debug)]
pub(super) struct ReadPlan<'s> {
    sources: &'s Sources,
    compiled: &'s CompiledFilter,
    window: Window,
    slice_records: usize,
    unread: BinaryHeap<Unread>,
    has_passed_over: bool,
    /// The frontier must be exact.
    is_ordered: bool,
    /// The filter requires words or values that few records have.
    is_rare: bool,
    /// How many pages were fetched, and the position before which the next one begins.
    pages: (usize, Option<RecordPosition>),
}

/// What is left to read of one source. Ordered by the newest record in it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Unread {
    /// The newest record, or an upper bound for it.
    newest: RecordPosition,
    source: usize,
    start: usize,
    end: usize,
    /// A row group that was not opened yet.
    is_closed: bool,
    /// The only records of a row group that are opened. `start` and `end` then count among these.
    only: Option<Arc<[usize]>>,
}

/// The next slice to read.
#[derive(Debug, Clone)]
pub(super) struct NextSlice {
    pub(crate) source: usize,
    pub(crate) batch: Arc<Batch>,
    start: usize,
    end: usize,
    /// The records of the slice that the query covers.
    pub(crate) candidates: RowBitmap,
}

impl NextSlice {
    pub(crate) fn slice(&self) -> Slice<'_> {
        Slice::new(RecordColumns::from_batch(&self.batch), self.start..self.end)
    }
}

impl From<TimeRange> for Window {
    fn from(range: TimeRange) -> Window {
        Window::from_range(range)
    }
}

impl Window {
    /// All records that began in a range.
    pub fn from_range(range: TimeRange) -> Window {
        Window { range, since: Timestamp::MIN, before: None }
    }

    /// Like [`Window::from_range`], with the spans that began before the range and end after its start.
    pub fn overlapping(range: TimeRange) -> Window {
        let start = if range.is_empty() { range.start } else { Timestamp::MIN };
        Window { since: range.start, ..Window::from_range(TimeRange { start, ..range }) }
    }

    /// The range in which every record that began there is inside.
    pub(crate) fn starts(&self) -> TimeRange {
        TimeRange { start: self.range.start.max(self.since), ..self.range }
    }

    /// Tells for a row whether its record had not ended at `since`.
    fn lasts<'a>(&self, batch: &'a Batch) -> impl Fn(usize) -> bool + 'a {
        let times = batch.times();
        let since = self.since.0;
        let durations = RecordColumns::from_batch(batch).spans().map_or(&[][..], |spans| spans.durations());
        move |row| {
            times[row] >= since || durations.get(row).is_some_and(|nanos| times[row].saturating_add(*nanos) > since)
        }
    }

    /// The records of a sorted batch that may be inside, sequences aside.
    fn rows(&self, batch: &Batch) -> Range<usize> {
        let times = batch.times();
        let mut start = times.partition_point(|time| *time < self.starts().start.0);
        if self.since > self.range.start && batch.extent().end > self.since {
            let first = times.partition_point(|time| *time < self.range.start.0);
            let lasts = self.lasts(batch);
            start = (first..start).find(|row| lasts(*row)).unwrap_or(start);
        }
        let mut end = times.partition_point(|time| *time < self.range.end.0);
        if let Some(before) = self.before {
            end = end.min(first_row_from(batch, before));
        }
        start..end.max(start)
    }

    /// True when a record that began at one of these times, and is within `extent`, may be inside.
    pub fn may_hold_times(&self, times: TimeRange, extent: TimeRange) -> bool {
        let is_before = self.before.is_none_or(|before| times.start <= before.time);
        is_before && extent.end > self.since && !self.range.intersect(times).is_empty()
    }

    /// The newest position that a record with one of these times can have inside.
    fn newest(&self, times: TimeRange) -> RecordPosition {
        let last = self.range.intersect(times).end.0.saturating_sub(1);
        let newest = RecordPosition::last_at(Timestamp(last));
        self.before.map_or(newest, |before| newest.min(before))
    }

    /// The records of a slice that are inside, sequences aside.
    fn candidates(&self, batch: &Batch, rows: Range<usize>) -> RowBitmap {
        let mut candidates = RowBitmap::first(rows.len());
        // Columns of a row group are read from disk on first use, so avoid needless ones.
        if !batch.is_sorted() && self.range.intersect(batch.time_range()) != batch.time_range() {
            let times = &batch.times()[rows.clone()];
            candidates = candidates.retain(|row| self.range.contains(Timestamp(times[row])));
        }
        if self.since > self.range.start.max(batch.time_range().start) {
            let lasts = self.lasts(batch);
            candidates = candidates.retain(|row| lasts(rows.start + row));
        }
        if let Some(before) = self.before
            && !batch.is_sorted()
        {
            let position = batch.positions();
            candidates = candidates.retain(|row| position(rows.start + row) < before);
        }
        candidates
    }
}

fn is_clustered(batch: &Batch) -> bool {
    batch.group().is_some_and(StoredGroup::is_clustered)
}

/// The first record of a sorted batch at or after the position.
fn first_row_from(batch: &Batch, position: RecordPosition) -> usize {
    let times = batch.times();
    let sequences = batch.sequences();
    let start = times.partition_point(|time| *time < position.time.0);
    let end = times.partition_point(|time| *time <= position.time.0);
    let row = start + sequences[start..end].partition_point(|sequence| *sequence < position.sequence);
    // With equal time and sequence, the collector decides.
    row + usize::from(row < end && batch.position(row) < position)
}

impl Unread {
    /// `None` if the batch has no record in the window.
    fn from_sorted(source: usize, batch: &Batch, window: &Window, arrived: &ArrivalBounds) -> Option<Unread> {
        let rows = arrived.may_hold(batch.collector(), &batch.sequence_range()).then(|| window.rows(batch))?;
        let last = rows.end.checked_sub(1)?;
        if rows.is_empty() {
            return None;
        }
        Some(Unread {
            newest: batch.position(last),
            source,
            start: rows.start,
            end: rows.end,
            is_closed: false,
            only: None,
        })
    }

    fn unfetched(newest: RecordPosition) -> Unread {
        Unread { newest, source: UNFETCHED, start: 0, end: 0, is_closed: true, only: None }
    }
}

impl<'s> ReadPlan<'s> {
    pub(crate) fn new(
        sources: &'s Sources,
        compiled: &'s CompiledFilter,
        window: Window,
        slice_records: usize,
    ) -> ReadPlan<'s> {
        let in_memory = sources
            .in_memory()
            .filter_map(|(source, batch)| Unread::from_sorted(source, batch, &window, sources.arrived()));
        let stored = sources.stored().map(|(source, group)| {
            let newest = window.newest(group.time_range());
            Unread { newest, source, start: 0, end: group.records(), is_closed: true, only: None }
        });
        let unfetched = sources.fetches().then(|| Unread::unfetched(window.newest(TimeRange::ALL)));
        let unread = in_memory.chain(stored).chain(unfetched).collect();
        let is_rare = compiled.is_selective();
        ReadPlan {
            sources,
            compiled,
            window,
            slice_records,
            unread,
            has_passed_over: false,
            is_ordered: true,
            is_rare,
            pages: (0, window.before),
        }
    }

    /// Changes the plan for a query that takes records in any order: row groups need not be sorted.
    pub(crate) fn in_any_order(mut self) -> ReadPlan<'s> {
        self.is_ordered = false;
        self.sources.read_one_by_one();
        self
    }

    /// The newest unread record, or an upper bound for it; all newer ones are read.
    pub(crate) fn frontier(&self) -> Option<RecordPosition> {
        self.unread.peek().map(|unread| unread.newest)
    }

    /// True when records of the window have not been read.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.has_passed_over || !self.unread.is_empty()
    }

    /// The slice with the newest unread record. Records not newer than the accumulator's floor are skipped; `None` when no
    /// others are left.
    pub(crate) fn next_slice(
        &mut self,
        accumulator: &dyn Accumulator,
        guard: &QueryGuard,
    ) -> Result<Option<NextSlice>, Stop> {
        let floor = accumulator.floor();
        loop {
            let Some(unread) = self.unread.peek() else { return Ok(None) };
            if floor.is_some_and(|floor| unread.newest <= floor) {
                return Ok(None);
            }
            if unread.source == UNFETCHED {
                self.fetch(guard)?;
                continue;
            }
            let is_in_vain = unread.is_closed
                && self.sources.group(unread.source).is_some_and(|group| !self.compiled.may_match(group, guard));
            if is_in_vain {
                self.rule_out(guard)?;
                continue;
            }
            if unread.is_closed {
                let source = unread.source;
                let only = self.possible_rows(source, accumulator, guard)?;
                if only.as_ref().is_some_and(|rows| rows.is_empty()) {
                    self.rule_out(guard)?;
                    continue;
                }
                let batch = self.sources.narrowed_batch(source, only.as_ref(), guard)?;
                let has_match = !self.is_rare || self.has_match(&batch, guard)?;
                let unread = self.unread.pop().expect("it was looked at");
                if has_match {
                    self.open(Unread { end: batch.len(), only, ..unread }, &batch);
                }
                continue;
            }
            let batch = self.sources.narrowed_batch(unread.source, unread.only.as_ref(), guard)?;
            let mut start = unread.start.max(unread.end.saturating_sub(self.slice_records));
            if let Some(floor) = floor
                && batch.is_sorted()
            {
                start = start.max(first_row_from(&batch, floor)).min(unread.end - 1);
            }
            let mut candidates = self.candidates(&batch, start..unread.end);
            if let Some(floor) = floor
                && is_clustered(&batch)
                && floor.time > batch.time_range().start
            {
                let times = &batch.times()[start..unread.end];
                let newer = candidates.retain(|row| times[row] >= floor.time.0);
                self.has_passed_over |= newer != candidates;
                candidates = newer;
            }
            return Ok(Some(NextSlice { source: unread.source, batch, start, end: unread.end, candidates }));
        }
    }

    /// Removes the next row group, which has no match.
    fn rule_out(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(WORK_PER_GROUP)?;
        self.sources.note_in_vain();
        self.unread.pop();
        Ok(())
    }

    /// The records of a row group that the accumulator wants, or whose fields or streams may match, if they are few.
    fn possible_rows(
        &self,
        source: usize,
        accumulator: &dyn Accumulator,
        guard: &QueryGuard,
    ) -> Result<Option<Arc<[usize]>>, Stop> {
        if !self.sources.may_narrow() {
            return Ok(None);
        }
        let Some(group) = self.sources.group(source) else { return Ok(None) };
        if let Some(wanted) = accumulator.wanted_rows(group)
            && wanted.len() * NARROWED_SHARE <= group.records()
        {
            return Ok(Some(wanted.into()));
        }
        let mut rows = self.compiled.possible_rows(group);
        // Reading the streams takes longer than picking a few records too many.
        let are_very_few = rows.as_ref().is_some_and(|rows| rows.count_set_bits() * VERY_FEW_SHARE <= rows.len());
        if !are_very_few && let Some(of_streams) = self.rows_of_possible_streams(source, group, guard)? {
            rows = Some(rows.map(|rows| &rows & &of_streams).unwrap_or(of_streams));
        }
        let few = rows.filter(|rows| rows.count_set_bits() * NARROWED_SHARE <= rows.len());
        Ok(few.map(|rows| rows.set_indices().collect()))
    }

    /// The records of a row group whose streams may match; `None` when all may.
    fn rows_of_possible_streams(
        &self,
        source: usize,
        group: &StoredGroup,
        guard: &QueryGuard,
    ) -> Result<Option<BooleanBuffer>, Stop> {
        let Some(streams) = self.compiled.possible_streams(group, guard) else { return Ok(None) };
        let batch = self.sources.batch(source, guard)?;
        let numbers = batch.stream_indexes();
        // Reading the whole row group reports the damage.
        if batch.damage().is_some() {
            return Ok(None);
        }
        guard.spend(numbers.len())?;
        let mut rows = BooleanBufferBuilder::new(numbers.len());
        for run in numbers.chunk_by(|current, next| current == next) {
            rows.append_n(run.len(), streams[run[0] as usize]);
        }
        Ok(Some(rows.finish()))
    }

    /// Replaces the unfetched records, which are the newest unread ones, by their next page and the rest.
    fn fetch(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        let (count, before) = self.pages;
        let page = self.sources.next_page(before, count, guard)?;
        self.unread.pop();
        let Some(NewPage { batches, next }) = page else { return Ok(()) };
        let window = &self.window;
        let arrived = self.sources.arrived();
        self.unread
            .extend(batches.iter().filter_map(|(source, batch)| Unread::from_sorted(*source, batch, window, arrived)));
        self.unread.extend(next.map(Unread::unfetched));
        self.pages = (count + 1, next);
        Ok(())
    }

    /// The records of a slice that the query covers. Here, and nowhere else, deleted ones are left out.
    fn candidates(&self, batch: &Batch, rows: Range<usize>) -> RowBitmap {
        let arrived = self.sources.arrived();
        let collector = batch.collector();
        let mut candidates = self.window.candidates(batch, rows.clone());
        if let Some(after) = arrived.after.get(&collector).copied() {
            let sequences = &batch.sequences()[rows.clone()];
            candidates = candidates.retain(|row| sequences[row] > after);
        }
        if let Some((bounds, before)) = &arrived.without_late
            && let Some(after) = bounds.get(&collector).copied()
        {
            let times = &batch.times()[rows.clone()];
            let sequences = &batch.sequences()[rows.clone()];
            candidates = candidates.retain(|row| times[row] >= before.0 || sequences[row] <= after);
        }
        let hidden = self.sources.hidden(collector);
        if !hidden.meets(batch.sequence_range()) {
            return candidates;
        }
        let sequences = &batch.sequences()[rows];
        candidates.retain(|row| !hidden.hides(sequences[row]))
    }

    /// True when some record of a row group matches, or may. In a search for rare words most opened row groups hold
    /// nothing, because an index is wrong about one word in a hundred. Those need not be sorted.
    fn has_match(&self, batch: &Batch, guard: &QueryGuard) -> Result<bool, Stop> {
        for start in (0..batch.len()).step_by(self.slice_records) {
            let rows = start..batch.len().min(start + self.slice_records);
            let slice = Slice::new(RecordColumns::from_batch(batch), rows);
            if !self.compiled.matches(slice, RowBitmap::first(slice.rows().len()), guard)?.is_empty() {
                return Ok(true);
            }
        }
        Ok(batch.damage().is_some())
    }

    /// Takes a row group apart into slices. Those without a record inside the window are left out.
    fn open(&mut self, unread: Unread, batch: &Batch) {
        if !self.is_ordered || is_clustered(batch) {
            let slices = (0..unread.end).step_by(self.slice_records).map(|start| {
                let end = unread.end.min(start + self.slice_records);
                Unread { start, end, is_closed: false, ..unread.clone() }
            });
            self.unread.extend(slices);
            return;
        }
        let position = batch.positions();
        if self.sources.is_damaged(unread.source, batch) {
            return;
        }
        for start in (0..unread.end).step_by(self.slice_records) {
            let end = unread.end.min(start + self.slice_records);
            let candidates = self.candidates(batch, start..end);
            // Comparing times first is several times as fast as comparing positions.
            let mut newest: Option<RecordPosition> = None;
            let times = &batch.times()[start..end];
            let mut latest = i64::MIN;
            candidates.for_each_row(|row| latest = latest.max(times[row]));
            candidates.for_each_row(|row| {
                if times[row] == latest {
                    newest = newest.max(Some(position(start + row)));
                }
            });
            if let Some(newest) = newest {
                self.unread.push(Unread { newest, start, end, is_closed: false, ..unread.clone() });
            }
        }
        // Notes damage to the durations, which may have left no slice to find it in.
        self.sources.is_damaged(unread.source, batch);
    }

    /// Advances past a slice that has been read.
    pub(crate) fn pass(&mut self, slice: &NextSlice) {
        let Some(mut unread) = self.unread.pop() else { return };
        debug_assert_eq!(unread.source, slice.source, "slices are read one by one");
        unread.end = slice.start;
        if unread.end <= unread.start {
            return;
        }
        let last = unread.end - 1;
        debug_assert!(slice.batch.is_sorted(), "a slice of a row group is read as one");
        unread.newest = slice.batch.position(last);
        // The rest stays even below the floor, which falls as a trace turns out to be older.
        self.unread.push(unread);
    }

    /// Abandons the rest of a slice's source, which is damaged.
    pub(crate) fn give_up(&mut self, slice: &NextSlice) {
        self.unread.retain(|unread| unread.source != slice.source);
    }
}
