//! Reads the series of a selector, in pieces on several threads, and those of equal selectors once.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::slices::Slices;
use crate::limits::{PIECES_MAX, SERIES_PER_PIECE, SHARED_SAMPLES_MAX, SLICE_BYTES};
use crate::plan::{Kind, Node, Selector};
use crate::rows::Stretch;
use model::{FoundSeries, LabelSet, Samples, SeriesSelection};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// What is done with each series.
pub(crate) type EachSeries<'e, T> = &'e (dyn Fn(&mut T, &LabelSet, Stretch<'_>) -> Result<(), PromqlError> + Sync);

/// The result of some of the series of a selector.
pub(crate) trait Piece: Send + Sized {
    /// Merges the result of the series that follow.
    fn join(&mut self, later: Self) -> Result<(), PromqlError>;
}

impl<T: Send> Piece for Vec<T> {
    fn join(&mut self, mut later: Vec<T>) -> Result<(), PromqlError> {
        self.append(&mut later);
        Ok(())
    }
}

/// Merges pieces in their order as soon as they are done, so that only a few are held at once.
struct PieceMerger<T> {
    whole: Result<Option<T>, PromqlError>,
    next: usize,
    waiting: HashMap<usize, Result<T, PromqlError>>,
}

impl<T: Piece> PieceMerger<T> {
    fn add(&mut self, index: usize, result: Result<T, PromqlError>) {
        self.waiting.insert(index, result);
        while let Some(later) = self.waiting.remove(&self.next) {
            self.next += 1;
            self.whole = match std::mem::replace(&mut self.whole, Ok(None)) {
                Ok(Some(mut whole)) => later.and_then(|later| whole.join(later)).map(|()| Some(whole)),
                Ok(None) => later.map(Some),
                failed @ Err(_) => failed,
            };
        }
    }
}

/// Selectors that a query has more than once, and their series from the first use to the last.
pub(crate) struct SharedSelectors(HashMap<String, Mutex<SharedSelector>>);

#[derive(Default)]
struct SharedSelector {
    uses_left: usize,
    /// How far before a step any use looks, and how near, in milliseconds.
    farthest_ms: i64,
    nearest_ms: i64,
    kept: Option<CachedSelection>,
}

#[derive(Clone)]
struct CachedSelection {
    first_ms: i64,
    last_ms: i64,
    series: Arc<Vec<(LabelSet, Samples)>>,
    /// Their memory, in values.
    size: usize,
}

impl SharedSelectors {
    pub(crate) fn from_plan(plan: &Node) -> SharedSelectors {
        let mut found = HashMap::new();
        count_uses(plan, &mut found);
        found.retain(|_, selector| selector.uses_left > 1);
        SharedSelectors(found.into_iter().map(|(key, selector)| (key, Mutex::new(selector))).collect())
    }
}

fn count_uses(node: &Node, found: &mut HashMap<String, SharedSelector>) {
    match &node.kind {
        Kind::Number(_) | Kind::Text(_) => {}
        Kind::Selector(selector) => add_use(found, selector, 0),
        Kind::Range(range) => add_use(found, &range.selector, range.range_ms),
        Kind::Subquery(subquery) => count_uses(&subquery.inner, found),
        Kind::Call(_, arguments) => {
            for argument in arguments {
                count_uses(argument, found);
            }
        }
        Kind::Aggregate(aggregate) => {
            if let Some(parameter) = &aggregate.parameter {
                count_uses(parameter, found);
            }
            count_uses(&aggregate.argument, found);
        }
        Kind::Binary(binary) => {
            count_uses(&binary.left, found);
            count_uses(&binary.right, found);
        }
        Kind::Negated(inner) => count_uses(inner, found),
    }
}

/// Counts one use of a selector, and widens the time that its uses cover.
fn add_use(found: &mut HashMap<String, SharedSelector>, selector: &Selector, range_ms: i64) {
    let near = selector.moment.offset_ms;
    let far = selector.moment.offset_ms + range_ms;
    let new = SharedSelector { uses_left: 0, farthest_ms: far, nearest_ms: near, kept: None };
    let known = found.entry(selector.key.clone()).or_insert(new);
    known.uses_left += 1;
    known.farthest_ms = known.farthest_ms.max(far);
    known.nearest_ms = known.nearest_ms.min(near);
}

impl Evaluator<'_> {
    /// Passes each series with its samples from `first_ms` to `last_ms` to `each`. Series are split into pieces in the
    /// same way on any number of threads; each piece begins with `start`, and the results are merged in the order of
    /// the series. With `slices`, series that are too large go there instead.
    pub(crate) fn each_series<T: Piece>(
        &self,
        selector: &Selector,
        first_ms: i64,
        last_ms: i64,
        start: &(dyn Fn() -> T + Sync),
        slices: Option<&Slices<'_, T>>,
        each: EachSeries<'_, T>,
    ) -> Result<T, PromqlError> {
        if let Some(kept) = self.kept_series(selector, first_ms, last_ms)? {
            let results = self.in_pieces(&kept.series, &|piece| {
                let mut result = start();
                for (labels, samples) in piece {
                    each(&mut result, labels, Stretch::from_samples(samples).between(first_ms, last_ms))?;
                }
                Ok(result)
            });
            self.give_back(selector)?;
            return Ok(results?.unwrap_or_else(start));
        }
        let selection = SeriesSelection { matchers: selector.matchers.clone(), first_ms, last_ms };
        let found = self.engine.source.find(&selection, self.engine.watch)?;
        let results = self.in_pieces(&found, &|piece| {
            let mut result = start();
            if let Some(slices) = slices {
                slices.read(self, &selection, piece, &mut result, each)?;
            } else {
                self.read(&selection, None, piece, usize::MAX, &mut |index: usize, samples: &Samples| {
                    each(&mut result, &piece[index].labels, Stretch::from_samples(samples))
                })?;
            }
            Ok(result)
        });
        Ok(results?.unwrap_or_else(start))
    }

    /// `None` if there are no items.
    fn in_pieces<I: Sync, T: Piece>(
        &self,
        items: &[I],
        work: &(dyn Fn(&[I]) -> Result<T, PromqlError> + Sync),
    ) -> Result<Option<T>, PromqlError> {
        let length = SERIES_PER_PIECE.max(items.len().div_ceil(PIECES_MAX));
        let pieces: Vec<&[I]> = items.chunks(length).collect();
        let joined = Mutex::new(PieceMerger { whole: Ok(None), next: 0, waiting: HashMap::new() });
        let next = AtomicUsize::new(0);
        let has_failed = AtomicBool::new(false);
        if pieces.len() > 1 {
            self.engine.workers.together(pieces.len(), &|| take_pieces(&pieces, &next, &has_failed, &joined, work));
        }
        take_pieces(&pieces, &next, &has_failed, &joined, work);
        // Every piece before a failed one was begun, so the failure is reached.
        joined.into_inner().whole
    }

    /// The series of a selector that the query has more than once: read by its first use, with what the others need around it.
    fn kept_series(
        &self,
        selector: &Selector,
        first_ms: i64,
        last_ms: i64,
    ) -> Result<Option<CachedSelection>, PromqlError> {
        let Some(shared) = self.shared.0.get(&selector.key) else { return Ok(None) };
        let mut shared = shared.lock();
        shared.uses_left = shared.uses_left.saturating_sub(1);
        if let Some(kept) = &shared.kept {
            let kept = Some(kept.clone()).filter(|kept| kept.first_ms <= first_ms && kept.last_ms >= last_ms);
            if kept.is_none() && shared.uses_left == 0 {
                let unused = shared.kept.take().map_or(0, |kept| kept.size);
                self.meter.release(unused)?;
            }
            return Ok(kept);
        }
        if shared.uses_left == 0 {
            return Ok(None);
        }
        let wider = shared.farthest_ms - shared.nearest_ms;
        let is_worth_it = wider <= last_ms - first_ms;
        let margin_ms = if selector.moment.at.is_none() && is_worth_it { wider } else { 0 };
        let selection = SeriesSelection {
            matchers: selector.matchers.clone(),
            first_ms: first_ms - margin_ms,
            last_ms: last_ms + margin_ms,
        };
        let kept = self.keep(&selection)?;
        shared.kept.clone_from(&kept);
        // What is too much to keep is too much for the other uses as well.
        shared.uses_left = if kept.is_none() { 0 } else { shared.uses_left };
        Ok(kept)
    }

    /// Reads series into the cache; `None` when they are too large. The size is estimated from a few of them, so that
    /// little is read in vain.
    fn keep(&self, selection: &SeriesSelection) -> Result<Option<CachedSelection>, PromqlError> {
        // A time and a value each.
        let most = 2 * SHARED_SAMPLES_MAX.min(self.engine.settings.samples_max / 4);
        let found = self.engine.source.find(selection, self.engine.watch)?;
        let (first, rest) = found.split_at(found.len().min(8));
        let total = AtomicUsize::new(0);
        let is_too_much = AtomicBool::new(false);
        let mut series = self.read_for_cache(selection, most, &total, &is_too_much, first)?;
        let expected = total.load(Ordering::Relaxed) / first.len().max(1) * found.len();
        is_too_much.fetch_or(expected > most, Ordering::Relaxed);
        series.extend(
            self.in_pieces(rest, &|piece| self.read_for_cache(selection, most, &total, &is_too_much, piece))?
                .unwrap_or_default(),
        );
        let size = total.into_inner();
        if is_too_much.into_inner() {
            self.meter.release(size)?;
            return Ok(None);
        }
        let first_ms = selection.first_ms;
        let last_ms = selection.last_ms;
        Ok(Some(CachedSelection { first_ms, last_ms, series: Arc::new(series), size }))
    }

    /// Copies series for the cache, and sets `is_too_much` once they do not fit.
    fn read_for_cache(
        &self,
        selection: &SeriesSelection,
        limit: usize,
        total: &AtomicUsize,
        is_too_much: &AtomicBool,
        piece: &[FoundSeries],
    ) -> Result<Vec<(LabelSet, Samples)>, PromqlError> {
        let mut series = Vec::with_capacity(piece.len());
        for some in piece.chunks(8).take_while(|_| !is_too_much.load(Ordering::Relaxed)) {
            let is_read = self.read(selection, None, some, SLICE_BYTES, &mut |index, samples| {
                let size = Stretch::from_samples(samples).size();
                if self.meter.hold(size).is_err() {
                    is_too_much.store(true, Ordering::Relaxed);
                    return Ok(());
                }
                total.fetch_add(size, Ordering::Relaxed);
                series.push((some[index].labels.clone(), samples.clone()));
                Ok(())
            })?;
            is_too_much.fetch_or(!is_read || total.load(Ordering::Relaxed) > limit, Ordering::Relaxed);
        }
        Ok(series)
    }

    /// The last use releases the cached series.
    fn give_back(&self, selector: &Selector) -> Result<(), PromqlError> {
        let Some(shared) = self.shared.0.get(&selector.key) else { return Ok(()) };
        let mut shared = shared.lock();
        if shared.uses_left > 0 {
            return Ok(());
        }
        let kept = shared.kept.take().map_or(0, |kept| kept.size);
        self.meter.release(kept)
    }
}

/// Works on unclaimed pieces until none is left or one has failed. Several threads may run it at once.
fn take_pieces<I, T: Piece>(
    pieces: &[&[I]],
    next: &AtomicUsize,
    has_failed: &AtomicBool,
    joined: &Mutex<PieceMerger<T>>,
    work: impl Fn(&[I]) -> Result<T, PromqlError>,
) {
    while !has_failed.load(Ordering::Relaxed) {
        let index = next.fetch_add(1, Ordering::Relaxed);
        let Some(piece) = pieces.get(index) else { return };
        let result = work(piece);
        has_failed.fetch_or(result.is_err(), Ordering::Relaxed);
        let mut joined = joined.lock();
        joined.add(index, result);
        has_failed.fetch_or(joined.whole.is_err(), Ordering::Relaxed);
    }
}
