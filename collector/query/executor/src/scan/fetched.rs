//! The records that a scan fetches from a database, page by page, the newest first.
//!
//! Each batch of a page is a source. The latest pages stay in memory. An earlier one is fetched again when a query returns to its
//! records, and it must then have the same ones.
//!
//! Start at [`FetchedPages::next_page`].

use super::plan::Window;
use crate::limits::{
    FETCHED_PAGES_MAX, PAGE_BYTES, PAGE_MARGIN_RECORDS, PAGE_MEMORY_PER_BYTE, PAGE_RECORDS, PAGE_SHARE_OF_MEMORY,
};
use basics::Reservation;
use engine::Batch;
use filter::{CompiledFilter, CutShort, QueryGuard, RowBitmap, Slice, Stop};
use model::{CollectorId, Field, Filter, RecordPosition, Stream};
use parking_lot::Mutex;
use record_store::{
    ExternalPages, FetchError, Grouping, Longest, Page, PageRequest, RecordColumns, Selection, Snapshot,
    SummaryRequest, TakeCounts, TakeSummaries, TimeSlots,
};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// The database has failed, or has returned other records than before.
pub(super) const UNREACHABLE: Stop = Stop::CutShort(CutShort::Unreachable);

/// The pages of one selection. Its sources are numbered from 0, in the order in which they were first fetched.
#[derive(Debug)]
pub(super) struct FetchedPages {
    pages: Box<dyn ExternalPages>,
    state: Mutex<State>,
    /// Whether these are the records that the database could not aggregate.
    pub(super) is_rest: bool,
}

#[derive(Debug, Default)]
struct State {
    /// The size of a first page that is smaller than usual.
    first_records: Option<usize>,
    /// Whether all pages are going to be read, so that small ones would only add statements.
    is_exhaustive: bool,
    known: Vec<KnownPage>,
    /// The most recently used last.
    open: VecDeque<OpenPage>,
    /// Accumulators know streams, and lists of them, by their addresses. So these must not be reused during a scan.
    streams: Vec<Arc<[Arc<Stream>]>>,
    memory: Option<Reservation>,
}

#[derive(Debug, Clone)]
struct KnownPage {
    /// Fetches exactly its records.
    request: PageRequest,
    sources: Range<usize>,
    /// The number of records in each batch, and the position of its oldest one.
    outline: Vec<(usize, RecordPosition)>,
    bytes: u64,
}

#[derive(Debug)]
struct OpenPage {
    sources: Range<usize>,
    batches: Vec<Arc<Batch>>,
    _memory: Reservation,
}

/// A page that was fetched for the first time.
#[derive(Debug)]
pub(super) struct NewPage {
    /// Each with its number.
    pub(super) batches: Vec<(usize, Arc<Batch>)>,
    /// The position of its oldest record, if older ones may follow.
    pub(super) next: Option<RecordPosition>,
}

impl FetchedPages {
    /// `None` if the database has no records in the window.
    pub(super) fn select(
        snapshot: &Snapshot,
        filter: &Filter,
        window: &Window,
        guard: &QueryGuard,
    ) -> Option<FetchedPages> {
        let evaluate = &|filter: &Filter, batches: &[Batch]| verdicts(filter, batches, guard);
        let pages = snapshot
            .select_external(Selection { filter, range: window.range, since: window.since, evaluate }, guard)?;
        Some(FetchedPages::from_pages(pages))
    }

    pub(super) fn from_pages(pages: Box<dyn ExternalPages>) -> FetchedPages {
        FetchedPages { pages, state: Mutex::default(), is_rest: false }
    }

    /// See [`ExternalPages::keep_fields`].
    pub(super) fn keep_fields(&mut self, fields: &[Field]) {
        self.pages = self.pages.keep_fields(fields);
    }

    /// See [`ExternalPages::count`].
    pub(super) fn count(
        &self,
        grouping: Grouping<'_>,
        guard: &QueryGuard,
        take: TakeCounts<'_>,
    ) -> Result<(), FetchError> {
        self.pages.count(grouping, &|filter, batches| verdicts(filter, batches, guard), guard, take)
    }

    /// See [`ExternalPages::summarize`].
    pub(super) fn summarize(
        &self,
        request: &SummaryRequest,
        slots: &TimeSlots,
        guard: &QueryGuard,
        take: TakeSummaries<'_>,
    ) -> Result<Option<FetchedPages>, FetchError> {
        let rest =
            self.pages.summarize(request, slots, &|filter, batches| verdicts(filter, batches, guard), guard, take)?;
        Ok(rest.map(|pages| FetchedPages { is_rest: true, ..FetchedPages::from_pages(pages) }))
    }

    /// See [`ExternalPages::keep_sample`].
    pub(super) fn keep_sample(
        &self,
        count: usize,
        salts: &BTreeMap<CollectorId, u64>,
        guard: &QueryGuard,
    ) -> Result<(FetchedPages, u64), FetchError> {
        let (pages, left_out) =
            self.pages.keep_sample(count, salts, &|filter, batches| verdicts(filter, batches, guard), guard)?;
        Ok((FetchedPages::from_pages(pages), left_out))
    }

    /// See [`ExternalPages::keep_longest`].
    pub(super) fn keep_longest(&self, longest: Longest, guard: &QueryGuard) -> Result<(FetchedPages, u64), FetchError> {
        let (pages, shorter) =
            self.pages.keep_longest(longest, &|filter, batches| verdicts(filter, batches, guard), guard)?;
        Ok((FetchedPages::from_pages(pages), shorter))
    }

    /// Begins with a page for this many matches, if that is a small one. Its margin tells whether more follow.
    pub(super) fn expect(&self, matches: usize) {
        self.state.lock().first_records =
            Some(matches.saturating_add(PAGE_MARGIN_RECORDS)).filter(|size| *size < PAGE_RECORDS[0]);
    }

    /// Begins with the largest pages.
    pub(super) fn expect_all(&self) {
        self.state.lock().is_exhaustive = true;
    }

    /// Fetches the newest records before a position. Pages grow with their `number`, so that a short search fetches little.
    ///
    /// Fails with [`UNREACHABLE`] if the database has failed.
    pub(super) fn next_page(
        &self,
        before: Option<RecordPosition>,
        number: usize,
        guard: &QueryGuard,
    ) -> Result<NewPage, Stop> {
        let is_exhaustive = self.state.lock().is_exhaustive;
        let number = if is_exhaustive { PAGE_RECORDS.len() } else { number };
        let mut sizes = self.state.lock().first_records.into_iter().chain(PAGE_RECORDS);
        let records_max = sizes.nth(number).unwrap_or(PAGE_RECORDS[PAGE_RECORDS.len() - 1]);
        let bytes_max = (guard.free_bytes() / PAGE_SHARE_OF_MEMORY).clamp(*PAGE_BYTES.start(), *PAGE_BYTES.end());
        let request = PageRequest { before, records_max, bytes_max, is_exhaustive };
        let (page, memory) = self.fetch(request, bytes_max * PAGE_MEMORY_PER_BYTE, guard)?;
        let outline = page_outline(&page);
        let next = page.next;
        let mut state = self.state.lock();
        let first = state.known.last().map_or(0, |last| last.sources.end);
        let sources = first..first + outline.len();
        let records_max = outline.iter().map(|(records, _)| records).sum();
        let request = PageRequest { before, records_max, bytes_max: u64::MAX, is_exhaustive: false };
        state.known.push(KnownPage { request, sources: sources.clone(), outline, bytes: memory.bytes() });
        Ok(NewPage { batches: sources.clone().zip(state.open(page, sources, memory)).collect(), next })
    }

    /// The batch of a source.
    pub(super) fn batch(&self, source: usize, guard: &QueryGuard) -> Result<Arc<Batch>, Stop> {
        let mut state = self.state.lock();
        let index = state.open.iter().position(|page| page.sources.contains(&source));
        if let Some(page) = index.and_then(|index| state.open.remove(index)) {
            let batch = page.batches[source - page.sources.start].clone();
            state.open.push_back(page);
            return Ok(batch);
        }
        let known = state.known[state.known.partition_point(|page| page.sources.end <= source)].clone();
        drop(state);
        let (page, memory) = self.fetch(known.request, known.bytes * PAGE_MEMORY_PER_BYTE, guard)?;
        if page_outline(&page) != known.outline {
            return Err(UNREACHABLE);
        }
        let index = source - known.sources.start;
        Ok(self.state.lock().open(page, known.sources, memory).swap_remove(index))
    }

    /// Frees the pages in memory, except the one with the source `kept`.
    pub(super) fn close(&self, kept: Option<usize>) {
        self.state.lock().open.retain(|page| kept.is_some_and(|kept| page.sources.contains(&kept)));
    }

    /// `bytes` are reserved while the page is read. The lock is not held then, because the thread may be parked.
    fn fetch(&self, request: PageRequest, bytes: u64, guard: &QueryGuard) -> Result<(Page, Reservation), Stop> {
        while guard.free_bytes() < bytes && self.state.lock().open.pop_front().is_some() {}
        let mut memory = guard.reserve(bytes)?;
        let Ok(page) = self.pages.page(request, guard) else {
            // If the guard has cancelled the read, it knows the reason.
            guard.check()?;
            return Err(UNREACHABLE);
        };
        let held = page.batches.iter().map(|batch| batch.memory_bytes() + size_of_val(batch.streams()) as u64).sum();
        memory.shrink_to(held);
        if memory.try_grow_to(held) { Ok((page, memory)) } else { Err(Stop::OUT_OF_MEMORY) }
    }
}

impl State {
    fn open(&mut self, page: Page, sources: Range<usize>, mut memory: Reservation) -> Vec<Arc<Batch>> {
        self.streams.extend(page.batches.iter().map(Batch::shared_streams));
        let of_streams = memory.split_off(page.batches.iter().map(|batch| size_of_val(batch.streams()) as u64).sum());
        match &mut self.memory {
            Some(all) => all.absorb(of_streams),
            None => self.memory = Some(of_streams),
        }
        let batches: Vec<Arc<Batch>> = page.batches.into_iter().map(Arc::new).collect();
        if self.open.len() >= FETCHED_PAGES_MAX {
            self.open.pop_front();
        }
        self.open.push_back(OpenPage { sources, batches: batches.clone(), _memory: memory });
        batches
    }
}

fn page_outline(page: &Page) -> Vec<(usize, RecordPosition)> {
    page.batches.iter().map(|batch| (batch.len(), batch.position(0))).collect()
}

fn verdicts(filter: &Filter, batches: &[Batch], guard: &QueryGuard) -> Result<Vec<bool>, FetchError> {
    let compiled = CompiledFilter::compile(filter).map_err(|_| FetchError::Unsupported)?;
    let mut all = Vec::new();
    for batch in batches {
        for start in (0..batch.len()).step_by(guard.slice_records()) {
            let slice =
                Slice::new(RecordColumns::from_batch(batch), start..batch.len().min(start + guard.slice_records()));
            let first = all.len();
            let count = slice.rows().len();
            all.resize(first + count, false);
            let matches = compiled.matches(slice, RowBitmap::first(count), guard).map_err(|_| FetchError::Cancelled)?;
            matches.for_each_row(|row| all[first + row] = true);
        }
    }
    Ok(all)
}
