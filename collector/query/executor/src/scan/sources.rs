//! Where a query's records come from: batches in memory, row groups of parts, and pages of a database. The last two are opened when
//! their turn comes.
//!
//! A row group takes memory from the query's budget as long as it is open. A few are open at a time, since parts
//! overlap in time; the least recently used is closed to open another.

use super::fetched::{FetchedPages, NewPage, UNREACHABLE};
use super::plan::{ArrivalBounds, Window};
use crate::limits::{
    COUNTS_BYTES_MAX, COUNTS_MEMORY_PER_BYTE, GROUP_RECORD_BYTES, PICKED_BYTES, PICKED_IDLE_BYTES, PICKED_SHARE,
    PREFETCHED_PARTS,
};
use crate::work::Work;
use basics::{ErrorClass, Reservation};
use engine::limits::GROUP_RECORDS;
use engine::manifest::PartEntry;
use engine::{Batch, BytesRead, HiddenSequences, LivePart, Part, PartError, StoredGroup};
use filter::limits::OPEN_GROUPS_MAX;
use filter::{CutShort, QueryGuard, Stop};
use model::{CollectorId, Field, Filter, Record, RecordPosition, TimeRange};
use record_store::{
    Counts, FetchError, Grouping, Longest, RecordColumns, Snapshot, SpanCounts, TakeCounts, TimeSlots, UnreadableColumn,
};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// The sources that may hold records of a window.
#[derive(Debug)]
pub(crate) struct Sources {
    list: Arc<SourceList>,
    /// Of each `worker_count` sources in a row, this worker scans the one at index `worker`.
    worker: usize,
    worker_count: usize,
    /// The open row groups, the most recently used last.
    opened: RefCell<Vec<OpenGroup>>,
    opened_max: Cell<usize>,
    may_narrow: Cell<bool>,
    work: Cell<Work>,
    /// What this thread had read before.
    read_before: Cell<BytesRead>,
}

/// The state that all workers of a scan share. A source's number is its place here: batches, row groups, and fetched batches.
#[derive(Debug, Default)]
struct SourceList {
    in_memory: Vec<Arc<Batch>>,
    /// The records of those batches that may be inside the window.
    head_records: usize,
    stored: Vec<StoredSource>,
    /// The records in a database, if there is one.
    external: Option<Snapshot>,
    fetched: Option<FetchedPages>,
    hidden: BTreeMap<CollectorId, Arc<HiddenSequences>>,
    arrived: ArrivalBounds,
    has_damage: AtomicBool,
    has_unreachable: AtomicBool,
}

impl SourceList {
    /// The pages that a source belongs to, and its number among their batches.
    fn fetched(&self, source: usize) -> Option<(&FetchedPages, usize)> {
        self.fetched.as_ref().zip(source.checked_sub(self.in_memory.len() + self.stored.len()))
    }

    /// The pages, if the database can count their matches. It cannot leave out records that arrived late.
    fn countable(&self) -> Result<&FetchedPages, FetchError> {
        if self.arrived.without_late.is_some() {
            return Err(FetchError::Unsupported);
        }
        self.fetched.as_ref().filter(|fetched| !fetched.is_rest).ok_or(FetchError::Unsupported)
    }

    fn note_unreadable(&self, part: &LivePart, error: &PartError) {
        part.report_damage(error);
        let is_unreachable = error.class() != ErrorClass::Corrupt && part.is_remote();
        if is_unreachable { &self.has_unreachable } else { &self.has_damage }.store(true, Relaxed);
    }
}

#[derive(Debug)]
struct StoredSource {
    group: StoredGroup,
    part: Arc<LivePart>,
    /// It was answered from a rollup or a summary, and is not scanned. Single records can still be picked.
    is_taken: bool,
    was_opened: AtomicBool,
    had_texts: AtomicBool,
}

/// A row group that is open.
#[derive(Debug)]
struct OpenGroup {
    source: usize,
    /// Only some of its records were opened.
    is_narrowed: bool,
    batch: Arc<Batch>,
    _memory: Reservation,
}

impl Default for Sources {
    fn default() -> Self {
        Sources {
            list: Arc::default(),
            worker: 0,
            worker_count: 1,
            opened: RefCell::default(),
            opened_max: Cell::new(OPEN_GROUPS_MAX),
            may_narrow: Cell::new(true),
            work: Cell::default(),
            read_before: Cell::new(BytesRead::for_this_thread()),
        }
    }
}

/// Row groups of one part that are still to be read.
#[derive(Debug)]
pub(crate) struct ListedGroups<'a> {
    /// In ascending order of their numbers.
    groups: &'a [StoredSource],
    /// The source number of the first of them.
    first_source: usize,
    hidden: &'a HiddenSequences,
}

impl ListedGroups<'_> {
    /// The source number of a row group that is here.
    pub(crate) fn source(&self, group: usize) -> usize {
        self.first_source + self.groups.partition_point(|stored| stored.group.number() < group)
    }

    /// The times of a piece's records; `None` unless all of its row groups are here, and none of their
    /// records was deleted.
    pub(crate) fn times(&self, piece: Range<usize>) -> Option<TimeRange> {
        let first = self.groups.partition_point(|stored| stored.group.number() < piece.start);
        let groups = self.groups.get(first..first + piece.len())?;
        // Numbers ascend, so if both ends are right, so are those between.
        let are_all = groups.first()?.group.number() == piece.start && groups.last()?.group.number() + 1 == piece.end;
        if !are_all || groups.iter().any(|stored| stored.is_taken || self.hidden.meets(stored.group.sequence_range())) {
            return None;
        }
        let times = groups.iter().map(|stored| stored.group.time_range());
        times.reduce(|left, right| TimeRange { start: left.start.min(right.start), end: left.end.max(right.end) })
    }
}

/// Some records of one source, ready to be made.
#[derive(Debug)]
pub(crate) struct PickedRecords {
    pub(crate) batch: Arc<Batch>,
    is_whole: bool,
    memory: Option<Reservation>,
    /// Its memory without unpacked pages.
    idle_bytes: u64,
}

impl PickedRecords {
    /// Releases the memory for unpacked pages. One thread unpacks one page at a time, so one such reservation is enough.
    pub(crate) fn release_pages(&mut self) {
        if let Some(memory) = &mut self.memory {
            memory.shrink_to(self.idle_bytes);
        }
    }

    /// The index in the batch of the source's record `row`, which was picked as number `index`.
    pub(crate) fn row(&self, row: usize, index: usize) -> usize {
        if self.is_whole { row } else { index }
    }
}

impl Sources {
    /// Lists the sources that may hold records of the window. A part that cannot be opened is left out, and its damage
    /// noted.
    pub(crate) fn new(
        snapshot: &Snapshot,
        filter: &Filter,
        window: &Window,
        arrived: ArrivalBounds,
        guard: &QueryGuard,
    ) -> Sources {
        let may_hold = |collector, sequences, times, extent| {
            arrived.may_hold(collector, &sequences) && window.may_hold_times(times, extent)
        };
        let is_selected =
            |collector, part: &PartEntry| may_hold(collector, part.sequence_range(), part.time_range(), part.extent());
        let this_collector = snapshot.collectors()[0].id;
        let has_damage = AtomicBool::new(snapshot.quarantined().iter().any(|part| is_selected(this_collector, part)));
        let hidden = snapshot.collectors().iter().map(|view| (view.id, view.hidden.clone())).collect();
        let mut list =
            SourceList { in_memory: snapshot.batches().to_vec(), hidden, has_damage, ..SourceList::default() };
        list.head_records = snapshot
            .batches()
            .iter()
            .filter(|batch: &&Arc<Batch>| {
                may_hold(batch.collector(), batch.sequence_range(), batch.time_range(), batch.extent())
            })
            .map(|batch| batch.len())
            .sum();
        // Created first, so that it counts the index bytes read below.
        let empty = Sources::default();
        let parts = snapshot.parts().len() as u64;
        let mut work = Work { batches: list.in_memory.len() as u64, parts, parts_outside: parts, ..Work::default() };
        let candidates = snapshot.parts().iter().filter(|part| is_selected(part.part().collector(), part.entry()));
        for (part, is_in_time) in prefetching(candidates, guard) {
            work.parts_outside -= 1;
            if !is_in_time {
                list.has_unreachable.store(true, Relaxed);
                continue;
            }
            match part.part().groups() {
                Ok(groups) => {
                    work.groups += groups.len() as u64;
                    let known = list.stored.len();
                    let listed = groups.len();
                    let collector = part.part().collector();
                    let candidates = groups.into_iter().filter(|group| {
                        may_hold(collector, group.sequence_range(), group.time_range(), group.extent())
                    });
                    list.stored.extend(candidates.map(|group| StoredSource {
                        group,
                        part: part.clone(),
                        is_taken: false,
                        was_opened: AtomicBool::new(false),
                        had_texts: AtomicBool::new(false),
                    }));
                    work.groups_outside += (listed + known - list.stored.len()) as u64;
                }
                Err(error) => list.note_unreadable(part, &error),
            }
        }
        if snapshot.has_external() {
            let external = snapshot.restricted_with_external(&[], &[], &arrived.after);
            list.fetched = FetchedPages::select(&external, filter, window, guard);
            list.external = Some(external);
        }
        Sources { list: Arc::new(SourceList { arrived, ..list }), work: Cell::new(work), ..empty }
    }

    /// Whether this worker fetches records from a database. Pages follow each other, so only the first one does.
    pub(super) fn fetches(&self) -> bool {
        self.worker == 0 && self.list.fetched.is_some()
    }

    /// Notes that the scan ends after about this many matches, so that a database is not asked for many more.
    pub(crate) fn expect(&self, matches: usize) {
        if let Some(fetched) = &self.list.fetched {
            fetched.expect(matches);
        }
    }

    /// See [`FetchedPages::expect_all`].
    pub(super) fn expect_all(&self) {
        if let Some(fetched) = &self.list.fetched {
            fetched.expect_all();
        }
    }

    /// Like [`FetchedPages::next_page`], with the numbers that its batches have here.
    ///
    /// Returns `None` if the database has failed. The scan then continues with its other sources, and is incomplete.
    pub(super) fn next_page(
        &self,
        before: Option<RecordPosition>,
        number: usize,
        guard: &QueryGuard,
    ) -> Result<Option<NewPage>, Stop> {
        let Some(fetched) = &self.list.fetched else { return Ok(None) };
        let mut page = match fetched.next_page(before, number, guard) {
            Ok(page) => page,
            Err(UNREACHABLE) => {
                self.list.has_unreachable.store(true, Relaxed);
                return Ok(None);
            }
            Err(stop) => return Err(stop),
        };
        let first = self.list.in_memory.len() + self.list.stored.len();
        for (source, _) in &mut page.batches {
            *source += first;
        }
        Ok(Some(page))
    }

    /// Counts what is read from here on by the calling thread: each worker has a thread of its own.
    pub(crate) fn begin_on_this_thread(&self) {
        self.read_before.set(BytesRead::for_this_thread());
    }

    /// The deleted records of a source's collector, which no result may contain.
    pub(crate) fn hidden(&self, collector: CollectorId) -> &HiddenSequences {
        &self.list.hidden[&collector]
    }

    pub(crate) fn arrived(&self) -> &ArrivalBounds {
        &self.list.arrived
    }

    /// This worker's batches in memory, each with its number.
    pub(crate) fn in_memory(&self) -> impl Iterator<Item = (usize, &Arc<Batch>)> {
        self.list.in_memory.iter().enumerate().filter(|(source, _)| source % self.worker_count == self.worker)
    }

    /// This worker's row groups, each with its number.
    pub(crate) fn stored(&self) -> impl Iterator<Item = (usize, &StoredGroup)> {
        let share = self.unread().skip(self.worker).step_by(self.worker_count);
        share.map(|(source, stored)| (source, &stored.group))
    }

    /// The row groups that all workers together scan, each with its number.
    fn unread(&self) -> impl Iterator<Item = (usize, &StoredSource)> {
        (self.list.in_memory.len()..).zip(&self.list.stored).filter(|(_, stored)| !stored.is_taken)
    }

    /// The row group that a source is.
    pub(crate) fn group(&self, source: usize) -> Option<&StoredGroup> {
        let stored = self.list.stored.get(source.checked_sub(self.list.in_memory.len())?)?;
        Some(&stored.group)
    }

    /// A source's batch.
    pub(crate) fn batch(&self, source: usize, guard: &QueryGuard) -> Result<Arc<Batch>, Stop> {
        self.narrowed_batch(source, None, guard)
    }

    /// A source's batch, or the batch of these records of a row group. One scan narrows a row group in only one way.
    pub(super) fn narrowed_batch(
        &self,
        source: usize,
        rows: Option<&Arc<[usize]>>,
        guard: &QueryGuard,
    ) -> Result<Arc<Batch>, Stop> {
        let is_narrowed = rows.is_some();
        if let Some(batch) = self.list.in_memory.get(source) {
            return Ok(batch.clone());
        }
        if let Some((fetched, number)) = self.list.fetched(source) {
            return fetched.batch(number, guard);
        }
        let mut opened = self.opened.borrow_mut();
        if let Some(index) =
            opened.iter().position(|opened| opened.source == source && opened.is_narrowed == is_narrowed)
        {
            let found = opened.remove(index);
            let batch = found.batch.clone();
            opened.push(found);
            return Ok(batch);
        }
        if is_narrowed && let Some(whole) = opened.iter().position(|opened| opened.source == source) {
            self.close(opened.remove(whole));
        }
        if opened.len() >= self.opened_max.get() {
            self.close(opened.remove(0));
        }
        let stored = &self.list.stored[source - self.list.in_memory.len()];
        let group = &stored.group;
        let bytes = open_bytes(group);
        while !opened.is_empty() && guard.free_bytes() < bytes {
            self.close(opened.remove(0));
        }
        let memory = guard.reserve(bytes)?;
        let batch = Arc::new(match rows {
            Some(rows) => group.clone().open_only(rows.clone()),
            None => group.clone().open(),
        });
        stored.was_opened.store(true, Relaxed);
        opened.push(OpenGroup { source, is_narrowed, batch: batch.clone(), _memory: memory });
        Ok(batch)
    }

    /// The batch that holds these records of a source, given in ascending order, and where the first of them is in it.
    /// For a source in memory it is the whole batch, for a row group only these records.
    pub(crate) fn picked(&self, source: usize, rows: &[usize], guard: &QueryGuard) -> Result<PickedRecords, Stop> {
        let Some(group) = self.group(source) else {
            let batch = self.batch(source, guard)?;
            // The caller may keep a fetched batch after its page was closed.
            let memory = self.list.fetched(source).map(|_| guard.reserve(batch.memory_bytes())).transpose()?;
            return Ok(PickedRecords { batch, is_whole: true, memory, idle_bytes: u64::MAX });
        };
        let share = rows.len() as u64 * PICKED_SHARE;
        let texts = (group.text_bytes() / group.records().max(1) as u64 * share).min(group.text_bytes());
        let whole = open_bytes(group);
        let value_bytes = texts + rows.len() as u64 * GROUP_RECORD_BYTES;
        let bytes = (PICKED_BYTES + value_bytes).min(whole);
        if guard.free_bytes() < bytes {
            self.close_all();
        }
        let memory = guard.reserve(bytes)?;
        Ok(PickedRecords {
            batch: Arc::new(group.clone().open_only(rows)),
            is_whole: false,
            memory: Some(memory),
            idle_bytes: PICKED_IDLE_BYTES + value_bytes,
        })
    }

    /// Passes the row groups of each part to `choose`, which returns, ascending, the numbers of those not to scan.
    pub(crate) fn take_groups(&mut self, mut choose: impl FnMut(&Part, ListedGroups<'_>) -> Vec<usize>) {
        let list = Arc::get_mut(&mut self.list).expect("no worker is running");
        let mut first_source = list.in_memory.len();
        let mut work = self.work.get();
        for groups in list.stored.chunk_by_mut(|current, next| Arc::ptr_eq(&current.part, &next.part)) {
            let part = groups[0].part.part();
            let taken = choose(part, ListedGroups { groups, first_source, hidden: &list.hidden[&part.collector()] });
            for stored in groups.iter_mut() {
                stored.is_taken |= taken.binary_search(&stored.group.number()).is_ok();
            }
            work.groups_counted += taken.len() as u64;
            first_source += groups.len();
        }
        self.work.set(work);
    }

    /// Leaves exactly these row groups to the next scan, including any that were taken before.
    pub(crate) fn keep_groups(&mut self, is_kept: impl Fn(usize) -> bool) {
        let list = Arc::get_mut(&mut self.list).expect("no worker is running");
        for (source, stored) in (list.in_memory.len()..).zip(&mut list.stored) {
            stored.is_taken = !is_kept(source);
        }
    }

    /// Like [`Sources::pass_counts`], and keeps the counts if they fit into half of the free memory.
    pub(crate) fn take_counts(
        &mut self,
        grouping: (&[Field], &TimeSlots, SpanCounts),
        guard: &QueryGuard,
    ) -> Result<(Counts, Reservation), FetchError> {
        let mut all = Counts::default();
        let mut memory = guard.reserve(0).map_err(|_| FetchError::TooLarge)?;
        let bytes_max = guard.free_bytes() / 2;
        let (fields, slots, spans) = grouping;
        self.pass_counts(fields, slots, spans, guard, &mut |counts| {
            memory.absorb(guard.reserve(counts.memory_bytes()).map_err(|_| FetchError::TooLarge)?);
            all.batches.extend(counts.batches);
            all.families.extend(counts.families);
            if memory.bytes() <= bytes_max { Ok(()) } else { Err(FetchError::TooLarge) }
        })?;
        Ok((all, memory))
    }

    /// Has the database count the matches that it can, and leaves only its other records to the scan. Call it before the scan.
    pub(crate) fn pass_counts(
        &mut self,
        fields: &[Field],
        slots: &TimeSlots,
        spans: SpanCounts,
        guard: &QueryGuard,
        take: TakeCounts<'_>,
    ) -> Result<(), FetchError> {
        let list = Arc::get_mut(&mut self.list).expect("no worker is running");
        let fetched = list.countable()?;
        // The database cannot pair its spans with those that are here.
        if spans == SpanCounts::Calls && (list.head_records > 0 || !list.stored.is_empty()) {
            return Err(FetchError::Unsupported);
        }
        let bytes_max = (guard.free_bytes() / (2 * COUNTS_MEMORY_PER_BYTE)).min(COUNTS_BYTES_MAX);
        let mut rest = None;
        fetched.count(Grouping { fields, slots, spans, bytes_max }, guard, &mut |mut counts| {
            rest = counts.rest.take();
            take(counts)
        })?;
        list.fetched = rest.map(FetchedPages::from_pages);
        Ok(())
    }

    /// Has the database leave out spans that are not among the longest, and returns how many matches those are. Call it before the scan.
    pub(crate) fn keep_longest(&mut self, longest: Longest, guard: &QueryGuard) -> u64 {
        let list = Arc::get_mut(&mut self.list).expect("no worker is running");
        let Ok((kept, shorter)) = list.countable().and_then(|fetched| fetched.keep_longest(longest, guard)) else {
            return 0;
        };
        list.fetched = Some(kept);
        shorter
    }

    /// Like [`Sources::keep_longest`], for the matches that a sample of `count` would not draw.
    pub(crate) fn keep_sample(&mut self, count: usize, salts: &BTreeMap<CollectorId, u64>, guard: &QueryGuard) -> u64 {
        let Some(Ok((kept, left_out))) = self.countable().map(|fetched| fetched.keep_sample(count, salts, guard))
        else {
            return 0;
        };
        self.keep_fetched(Some(kept));
        left_out
    }

    /// Has the database send only these fields, and those of the filter. Call it before the scan.
    pub(crate) fn keep_fields(&mut self, fields: &[Field]) {
        if let Some(fetched) = &mut Arc::get_mut(&mut self.list).expect("no worker is running").fetched {
            fetched.keep_fields(fields);
        }
    }

    /// The records of the database, if it may aggregate them.
    pub(super) fn countable(&self) -> Option<&FetchedPages> {
        self.list.countable().ok()
    }

    /// Replaces the records of the database. Call it before the scan.
    pub(super) fn keep_fetched(&mut self, kept: Option<FetchedPages>) {
        Arc::get_mut(&mut self.list).expect("no worker is running").fetched = kept;
    }

    /// How many workers the records justify. Each opens one row group at a time; together they leave half of the free memory.
    pub(super) fn workers_wanted(&self, guard: &QueryGuard) -> usize {
        let largest = self.unread().map(|(_, stored)| open_bytes(&stored.group)).max().unwrap_or(0);
        let fitting = usize::try_from(guard.free_bytes() / 2 / largest.max(1)).unwrap_or(usize::MAX);
        ((self.unread().count() + self.list.head_records / GROUP_RECORDS) / guard.groups_per_worker())
            .min(fitting)
            .max(1)
    }

    /// Divides the sources among workers, neighbours to different ones. [`Sources::join`] must follow.
    pub(super) fn split(&self, worker_count: usize) -> Vec<Sources> {
        self.work.set(self.own_work());
        (0..worker_count)
            .map(|worker| Sources { list: self.list.clone(), worker, worker_count, ..Sources::default() })
            .collect()
    }

    /// Adds the work of the workers. This thread may have been one of them, so its count of bytes starts again.
    pub(super) fn join(&self, workers: impl Iterator<Item = Work>) {
        self.work.set(workers.fold(self.work.get(), Work::and));
        self.begin_on_this_thread();
    }

    /// Keeps one row group open at a time: they are read one after the other.
    pub(crate) fn read_one_by_one(&self) {
        self.opened_max.set(1);
    }

    /// Opens only whole row groups, for a query that reads its matches from the batches of the running scan.
    pub(crate) fn never_narrow(&self) {
        self.may_narrow.set(false);
    }

    pub(super) fn may_narrow(&self) -> bool {
        self.may_narrow.get()
    }

    /// Closes the row groups and pages that are open.
    pub(crate) fn close_all(&self) {
        if self.fetches()
            && let Some(fetched) = &self.list.fetched
        {
            fetched.close(None);
        }
        for opened in self.opened.borrow_mut().drain(..) {
            self.close(opened);
        }
    }

    /// Closes all open row groups and pages except that of this source.
    pub(crate) fn close_all_but(&self, source: usize) {
        let kept = self.list.fetched(source).map(|(_, number)| number);
        if self.fetches()
            && let Some(fetched) = &self.list.fetched
        {
            fetched.close(kept);
        }
        let mut opened = self.opened.borrow_mut();
        while let Some(index) = opened.iter().position(|opened| opened.source != source) {
            self.close(opened.remove(index));
        }
    }

    fn close(&self, opened: OpenGroup) {
        self.note_texts(&opened);
    }

    fn note_texts(&self, opened: &OpenGroup) {
        if let Some(stored) =
            opened.source.checked_sub(self.list.in_memory.len()).and_then(|at| self.list.stored.get(at))
            && RecordColumns::from_batch(&opened.batch).has_read_body()
        {
            stored.had_texts.store(true, Relaxed);
        }
    }

    /// Counts a row group that its index ruled out.
    pub(crate) fn note_in_vain(&self) {
        let work = self.work.get();
        self.work.set(Work { groups_without_words: work.groups_without_words + 1, ..work });
    }

    /// The work so far.
    pub(crate) fn work(&self) -> Work {
        for opened in self.opened.borrow().iter() {
            self.note_texts(opened);
        }
        Work {
            groups_opened: self.count_stored(|stored| stored.was_opened.load(Relaxed)),
            groups_with_texts: self.count_stored(|stored| stored.had_texts.load(Relaxed)),
            ..self.own_work()
        }
    }

    /// Counts the stored sources that pass a test.
    fn count_stored(&self, test: fn(&StoredSource) -> bool) -> u64 {
        self.list.stored.iter().filter(|stored| test(stored)).count() as u64
    }

    /// The work without the figures that workers record in the shared list.
    pub(super) fn own_work(&self) -> Work {
        let read = BytesRead::for_this_thread().since(self.read_before.get());
        self.work.get().and(Work { index_bytes_read: read.index, record_bytes_read: read.records, ..Work::default() })
    }

    /// Builds a record of a source after the scan. An error is also noted for [`Sources::flaw`].
    pub(crate) fn record(
        &self,
        source: usize,
        columns: RecordColumns<'_>,
        row: usize,
    ) -> Result<Record, UnreadableColumn> {
        let record = columns.record(row);
        if self.is_damaged(source, columns.batch()) { Err(UnreadableColumn) } else { Ok(record) }
    }

    /// True when the source's batch has reported damage, which is then noted.
    pub(crate) fn is_damaged(&self, source: usize, batch: &Batch) -> bool {
        let Some(damage) = batch.damage() else { return false };
        match source.checked_sub(self.list.in_memory.len()).and_then(|stored| self.list.stored.get(stored)) {
            Some(stored) => self.list.note_unreadable(&stored.part, damage),
            None => self.list.has_damage.store(true, Relaxed),
        }
        true
    }

    /// Why some source could not be read, if so.
    pub(crate) fn flaw(&self) -> Option<CutShort> {
        let damaged = self.list.has_damage.load(Relaxed).then_some(CutShort::Damaged);
        damaged.or(self.has_unreachable().then_some(CutShort::Unreachable))
    }

    /// True when a part or a page could not be fetched.
    pub(super) fn has_unreachable(&self) -> bool {
        self.list.has_unreachable.load(Relaxed)
            || self.list.external.as_ref().is_some_and(Snapshot::is_external_incomplete)
    }
}

/// Yields the parts for a caller that opens each in turn, and meanwhile fetches the next ones from the bucket.
///
/// A part comes with `false` when it would have to be fetched and the guard has ended the query.
pub fn prefetching<'a>(
    parts: impl Iterator<Item = &'a Arc<LivePart>>,
    guard: &'a QueryGuard,
) -> impl Iterator<Item = (&'a Arc<LivePart>, bool)> {
    let (remote, local): (Vec<_>, Vec<_>) = parts.partition(|part| part.is_remote());
    for part in remote.iter().take(PREFETCHED_PARTS) {
        part.prefetch_remote();
    }
    let fetched = (0..remote.len()).map(move |number| {
        let is_in_time = guard.check().is_ok();
        if let Some(later) = remote.get(number + PREFETCHED_PARTS)
            && is_in_time
        {
            later.prefetch_remote();
        }
        (remote[number], is_in_time)
    });
    local.into_iter().map(|part| (part, true)).chain(fetched)
}

/// The memory that a row group takes while it is open.
pub(crate) fn open_bytes(group: &StoredGroup) -> u64 {
    group.text_bytes() + group.shredded_bytes() + group.records() as u64 * GROUP_RECORD_BYTES
}
