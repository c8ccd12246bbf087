//! Numbers the wordings of an index, and counts their records over all sources.
//!
//! Always true:
//! - a wording keeps its number when its last source goes, because a seal or a merge brings it back at once. Numbers change
//!   only when most wordings have no records, or a limit is reached;
//! - the memory is reserved, including that of the segments. At a limit the oldest sources are evicted.
//!
//! Start at [`WordingCatalog::insert`].

use super::source::{MessageSource, MessageSourceId, Occurrences, Wording};
use crate::limits::{EVICTION_TIME, SMALL_SEGMENT_WORDINGS, SOURCE_BYTES, WORDING_ENTRY_BYTES, WORDINGS_MAX};
use basics::{Clock, MemoryBudget, Reservation, Timestamp};
use engine::Batch;
use model::{ServiceId, Signal};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The number of a wording, and its records in one source.
type SourceEntry = (usize, Occurrences);

/// See the module.
pub(super) struct WordingCatalog {
    sources: HashMap<MessageSourceId, ListedSource>,
    numbers: HashMap<WordingKey, usize>,
    wordings: Vec<Wording>,
    /// By the number of the wording.
    totals: Vec<Occurrences>,
    wording_bytes: u64,
    is_renumbered: bool,
    eviction: Option<Eviction>,
    budget: MemoryBudget,
    memory: Option<Reservation>,
}

struct ListedSource {
    entries: Vec<SourceEntry>,
    newest: Timestamp,
    /// Its rarest wordings are left out.
    is_truncated: bool,
    /// Keeps another batch from getting the address that identifies this one.
    _batch: Option<Weak<Batch>>,
}

/// Keeps evicted sources from being read again at each search.
struct Eviction {
    newest: Timestamp,
    /// On the monotonic clock.
    until: Duration,
}

#[derive(PartialEq, Eq, Hash)]
enum WordingKey {
    Shape(Arc<ServiceId>, Arc<str>),
    Exception(u64, Signal),
}

impl WordingCatalog {
    pub(super) fn new(budget: MemoryBudget) -> WordingCatalog {
        WordingCatalog {
            sources: HashMap::new(),
            numbers: HashMap::new(),
            wordings: Vec::new(),
            totals: Vec::new(),
            wording_bytes: 0,
            is_renumbered: false,
            eviction: None,
            budget,
            memory: None,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.wordings.len()
    }

    pub(super) fn wording(&self, number: usize) -> &Wording {
        &self.wordings[number]
    }

    /// The records of some wordings, in all sources.
    pub(super) fn occurrences(&self, numbers: &[usize]) -> Occurrences {
        numbers.iter().map(|number| self.totals[*number]).fold(Occurrences::NONE, Occurrences::and)
    }

    pub(super) fn contains(&self, id: &MessageSourceId) -> bool {
        self.sources.contains_key(id)
    }

    /// True when a source this old was evicted lately.
    pub(super) fn is_too_old(&self, source: &MessageSource, clock: &dyn Clock) -> bool {
        let eviction = self.eviction.as_ref();
        eviction.is_some_and(|eviction| clock.monotonic() < eviction.until && source.times.end <= eviction.newest)
    }

    /// True when wordings are missing because of a limit.
    pub(super) fn is_truncated(&self) -> bool {
        self.eviction.is_some() || self.sources.values().any(|source| source.is_truncated)
    }

    /// True when the numbers have changed since the last call.
    pub(super) fn take_renumbering(&mut self) -> bool {
        if self.totals.iter().filter(|total| total.count == 0).count() > (self.len() / 2).max(SMALL_SEGMENT_WORDINGS) {
            self.renumber();
            self.reserve_memory();
        }
        std::mem::take(&mut self.is_renumbered)
    }

    /// Drops the sources that `is_kept` rejects.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&MessageSourceId) -> bool) {
        let count_before = self.sources.len();
        self.sources.retain(|id, _| is_kept(id));
        if self.sources.len() < count_before {
            self.recount();
        }
    }

    /// Adds a source, and evicts the oldest ones if a limit requires it.
    pub(super) fn insert(&mut self, source: MessageSource, mut found: Vec<(Wording, Occurrences)>, clock: &dyn Clock) {
        self.eviction.take_if(|eviction| clock.monotonic() >= eviction.until);
        let is_truncated = self.keep_most_frequent(&mut found);
        let mut entries = Vec::with_capacity(found.len());
        for (wording, occurrences) in found {
            let number = self.number(wording);
            self.totals[number] = self.totals[number].and(occurrences);
            entries.push((number, occurrences));
        }
        let batch = source.snapshot.batches().first().map(Arc::downgrade);
        let listed = ListedSource { entries, newest: source.times.end, is_truncated, _batch: batch };
        self.sources.insert(source.id, listed);
        while (self.len() > WORDINGS_MAX || !self.reserve_memory()) && !self.sources.is_empty() {
            self.evict_oldest(clock);
        }
    }

    /// Limits one source to three quarters of what the catalog may hold. Returns whether wordings were left out.
    fn keep_most_frequent(&self, found: &mut Vec<(Wording, Occurrences)>) -> bool {
        found.sort_by_key(|(_, occurrences)| Reverse(occurrences.count));
        let mut bytes = 0;
        let fitting = found.iter().take(WORDINGS_MAX / 4 * 3).take_while(|(wording, _)| {
            bytes += wording_bytes(wording) + size_of::<SourceEntry>() as u64;
            bytes <= self.budget.limit_bytes() / 4 * 3
        });
        let kept = fitting.count();
        found.drain(kept..).count() > 0
    }

    fn number(&mut self, wording: Wording) -> usize {
        let number = *self.numbers.entry(wording_key(&wording)).or_insert(self.wordings.len());
        let Some(known) = self.wordings.get_mut(number) else {
            self.wording_bytes += wording_bytes(&wording);
            self.wordings.push(wording);
            self.totals.push(Occurrences::NONE);
            return number;
        };
        // The search of an exception group excludes the similar groups of its source, so the longest search knows most of them.
        if let Some(known) = &mut known.exception
            && let Some(other) = wording.exception
            && other.query.len() > known.query.len()
        {
            self.wording_bytes += (other.query.len() - known.query.len()) as u64;
            *known = other;
        }
        number
    }

    /// Evicts a quarter of the sources at once, because all wordings must be indexed again afterwards.
    fn evict_oldest(&mut self, clock: &dyn Clock) {
        let mut oldest: Vec<_> = self.sources.iter().map(|(id, source)| (source.newest, id.clone())).collect();
        oldest.sort_by_key(|(newest, _)| *newest);
        oldest.truncate(oldest.len().div_ceil(4));
        for (newest, id) in oldest {
            self.sources.remove(&id);
            self.eviction =
                Some(Eviction { newest: newest.min(clock.now()), until: clock.monotonic() + EVICTION_TIME });
        }
        self.recount();
        self.renumber();
    }

    fn recount(&mut self) {
        self.totals.fill(Occurrences::NONE);
        for (number, occurrences) in self.sources.values().flat_map(|source| &source.entries) {
            self.totals[*number] = self.totals[*number].and(*occurrences);
        }
    }

    /// Drops the wordings without records.
    fn renumber(&mut self) {
        let wordings = std::mem::take(&mut self.wordings);
        let totals = std::mem::take(&mut self.totals);
        self.numbers = HashMap::new();
        self.wording_bytes = 0;
        let mut new_numbers = Vec::with_capacity(wordings.len());
        for (wording, total) in wordings.into_iter().zip(totals) {
            new_numbers.push(self.len());
            if total.count > 0 {
                let number = self.number(wording);
                self.totals[number] = total;
            }
        }
        for (number, _) in self.sources.values_mut().flat_map(|source| &mut source.entries) {
            *number = new_numbers[*number];
        }
        self.is_renumbered = true;
    }

    /// Makes the reservation as large as what is held. Returns false when the budget is too small.
    fn reserve_memory(&mut self) -> bool {
        let entry_count: usize = self.sources.values().map(|source| source.entries.len()).sum();
        let source_bytes = self.sources.len() as u64 * SOURCE_BYTES + (entry_count * size_of::<SourceEntry>()) as u64;
        let bytes = self.wording_bytes + source_bytes;
        self.memory = self.memory.take().or_else(|| self.budget.try_reserve(0));
        let Some(memory) = &mut self.memory else { return false };
        if !memory.try_grow_to(bytes) {
            return false;
        }
        memory.shrink_to(bytes);
        true
    }
}

fn wording_key(wording: &Wording) -> WordingKey {
    match &wording.exception {
        Some(exception) => WordingKey::Exception(exception.id, exception.signal),
        None => WordingKey::Shape(wording.service.clone(), wording.text.clone()),
    }
}

/// Estimates the memory of a wording here and in a segment. Its words are in the text, the postings and the vocabulary.
fn wording_bytes(wording: &Wording) -> u64 {
    let query_bytes = wording.exception.as_ref().map_or(0, |exception| exception.query.len());
    WORDING_ENTRY_BYTES + (3 * wording.text.len() + wording.service.name.len() + query_bytes) as u64
}
