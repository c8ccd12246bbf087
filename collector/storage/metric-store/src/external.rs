//! The seam to a database that holds the samples of all collectors in place of parts.
//!
//! A head then lasts about a second: a writer takes it as a [`SampleBatch`] and stores it. Snapshots have a batch until they have it in
//! the database, so a rule sees the results of the rule before it.
//!
//! Always true:
//! - the store seals only the newest values, and only when all samples before them are in the database;
//! - a replay restores the newest values, and drops the samples that the database has already. So no delta counts twice.
//!
//! Start at [`MetricStore::continue_in`] and [`MetricStore::take_batch`].

use crate::MetricStore;
use crate::head::Head;
use crate::snapshot::SeriesSnapshot;
use basics::{TenantId, Timestamp};
use engine::ExternalDeleteError;
use engine::series::RowKinds;
use model::{CollectorId, Exemplar, LabelSet, QueryWatch, Samples, SeriesError, SeriesSelection, StepWindows};
use parking_lot::Mutex;
use std::collections::{BTreeSet, VecDeque};
use std::convert::Infallible;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A database with the samples of all collectors.
pub trait ExternalSeriesStore: Debug + Send + Sync {
    /// The series of a tenant at this moment. Does not wait for the database.
    fn series(&self, tenant: TenantId) -> Arc<dyn ExternalSeries>;
}

/// The series of one tenant at one moment. Its methods block.
pub trait ExternalSeries: Debug + Send + Sync {
    /// It has all batches of a collector with a lower sequence, and no other.
    fn next_sequence(&self, collector: CollectorId) -> u64;

    /// The matching series that may have rows of these kinds in the range, each once.
    fn find(
        &self,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<LabelSet>, SeriesFetchError>;

    /// The values of a label in those series, or with `None` the names of their labels. Some may repeat.
    fn distinct(
        &self,
        label: Option<&str>,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesFetchError>;

    /// The wanted rows of the first of some series. It returns at least one series, and as many as suit one request.
    fn read(
        &self,
        series: &[LabelSet],
        wanted: WantedRows,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<FetchedSeries>, SeriesFetchError>;

    /// Durably hides what these series have in a range from the snapshots of all collectors, within about a second. Later samples stay.
    fn delete(&self, series: &BTreeSet<LabelSet>, first_ms: i64, last_ms: i64) -> Result<(), ExternalDeleteError>;

    /// Whether even a successful read may give an incomplete result: the commits were stale, a shard was skipped, or an
    /// earlier read of the same snapshot has failed.
    fn is_incomplete(&self) -> bool;
}

/// The rows that are wanted of a series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WantedRows {
    /// The first time, in milliseconds.
    pub first_ms: i64,
    /// The last time, inclusive.
    pub last_ms: i64,
    /// Their kinds.
    pub kinds: RowKinds,
    /// Floats that none of these needs may be left out. Histograms may not, since corrections are among them.
    pub windows: Option<StepWindows>,
}

/// Why a read of series from the database has no result.
#[derive(Debug, thiserror::Error)]
pub enum SeriesFetchError {
    /// The query has reached a limit or was abandoned, and must stop.
    #[error(transparent)]
    Stopped(#[from] SeriesError),
    /// The database has failed, and the cause is in the log. The query may continue without its samples.
    #[error("some samples could not be fetched from ClickHouse; try again")]
    Failed,
}

/// What one series has, as it is stored.
#[derive(Debug, Clone, Default)]
pub struct FetchedSeries {
    /// By time. Those of one time are in the order of their arrival.
    pub samples: Samples,
    /// By time.
    pub exemplars: Vec<Exemplar>,
}

/// How far the database has the samples of this collector.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StoredSamples {
    /// It has those of all entries before this position of the write-ahead log.
    pub position: u64,
    /// The position and the time at which the totals of counted series were last recorded, if they were.
    pub totals: Option<(u64, Timestamp)>,
}

/// The samples that were written between two calls of [`MetricStore::take_batch`]. Clones share them.
#[derive(Clone)]
pub struct SampleBatch {
    /// Higher than that of every earlier batch.
    pub sequence: u64,
    head: Arc<Head>,
}

/// The state of a store whose samples go to a database.
pub(crate) struct External {
    database: Arc<dyn ExternalSeriesStore>,
    collector: CollectorId,
    at_start: StoredSamples,
    pub(crate) is_muted: AtomicBool,
    state: Mutex<State>,
}

struct State {
    active: Arc<Head>,
    /// The batches that snapshots of the database may lack, the oldest first.
    taken: VecDeque<SampleBatch>,
    /// The sequences of the batches that were last taken and last stored.
    sequences: (u64, u64),
    /// The newest values at a position, which are sealed when a batch after this sequence is stored.
    checkpoint: Option<(u64, Vec<u8>, u64)>,
}

impl MetricStore {
    /// Adds the series of a database to every snapshot, and leaves new samples to a writer that takes them there. Call it once, before
    /// the replay.
    pub fn continue_in(&self, database: Arc<dyn ExternalSeriesStore>, collector: CollectorId, at_start: StoredSamples) {
        let state = State {
            active: self.store.active_head().empty_successor().into(),
            taken: VecDeque::new(),
            sequences: (0, 0),
            checkpoint: None,
        };
        let external = External { database, collector, at_start, is_muted: false.into(), state: Mutex::new(state) };
        assert!(self.external.set(external).is_ok(), "a store has one database");
    }

    /// What the database had at the start; `None` without one.
    pub fn stored_at_start(&self) -> Option<StoredSamples> {
        self.external.get().map(|external| external.at_start)
    }

    /// Makes [`MetricStore::write`] drop all samples, while a replay repeats those that the database has.
    pub fn set_muted(&self, is_muted: bool) {
        if let Some(external) = self.external.get() {
            external.is_muted.store(is_muted, Ordering::Relaxed);
        }
    }

    /// Ends the head of a store with a database, while no thread writes. Its sequence is the time in milliseconds, unless that has
    /// not advanced.
    pub fn take_batch(&self, now: Timestamp) -> Option<SampleBatch> {
        let state = &mut *self.external.get()?.state.lock();
        let successor = Arc::new(state.active.empty_successor());
        state.sequences.0 = (now.0.max(0).cast_unsigned() / 1_000_000).max(state.sequences.0 + 1);
        let batch = SampleBatch { sequence: state.sequences.0, head: std::mem::replace(&mut state.active, successor) };
        state.taken.push_back(batch.clone());
        self.series_bytes.store(0, Ordering::Relaxed);
        Some(batch)
    }

    /// Notes that the batches up to `stored` are durable in the database, and that its snapshots have those up to `shown`.
    pub fn note_stored(&self, stored: u64, shown: u64) {
        let Some(external) = self.external.get() else { return };
        let mut state = external.state.lock();
        state.sequences.1 = stored;
        let count = state.taken.iter().take_while(|batch| batch.sequence <= shown).count();
        let forgotten = Vec::from_iter(state.taken.drain(..count));
        // Freeing is slow, so it happens outside the lock.
        drop(state);
        drop(forgotten);
    }
}

impl External {
    /// The head that takes writes, and those that are still in memory.
    pub(crate) fn heads(&self) -> (Arc<Head>, Vec<Arc<Head>>) {
        let state = self.state.lock();
        (state.active.clone(), state.taken.iter().map(|batch| batch.head.clone()).collect())
    }

    pub(crate) fn add_to(&self, snapshot: &mut SeriesSnapshot, tenant: TenantId) {
        let state = self.state.lock();
        // Under the lock, so that no batch is stored or forgotten in between.
        let series = self.database.series(tenant);
        let next = series.next_sequence(self.collector);
        let unstored = state.taken.iter().filter(|batch| batch.sequence >= next).map(|batch| &batch.head);
        let heads = Vec::from_iter(unstored.chain([&state.active]).cloned());
        drop(state);
        snapshot.add_heads(tenant, heads.into_iter().map(|head| (head.moment(), head)));
        snapshot.external = Some(series);
    }

    /// Newest values that may be sealed, with their position. The first call only saves the present ones, for a later one to return.
    pub(crate) fn checkpoint(&self, next: u64, newest: impl FnOnce() -> Vec<u8>) -> Option<(u64, Vec<u8>)> {
        let mut state = self.state.lock();
        let (taken, stored) = state.sequences;
        if state.checkpoint.is_some() {
            return state.checkpoint.take_if(|(_, _, before)| stored > *before).map(|(next, newest, _)| (next, newest));
        }
        drop(state);
        let newest = newest();
        self.state.lock().checkpoint = Some((next, newest, taken));
        None
    }
}

impl SampleBatch {
    /// Calls `each` with the samples of one series after another, from number `first` on, until it returns false. Returns the number to
    /// continue with, if any. A long series may come in several pieces.
    pub fn read(
        &self,
        first: usize,
        each: &mut dyn FnMut(TenantId, &LabelSet, &FetchedSeries) -> bool,
    ) -> Option<usize> {
        self.head.with_slots(|slots| {
            let mut piece = FetchedSeries::default();
            let mut slice = Samples::default();
            for (number, slot) in slots.iter().enumerate().skip(first) {
                let (Some(open), mut wants_more) = (&slot.open, true) else { continue };
                piece.exemplars = open.exemplars((i64::MIN, i64::MAX)).cloned().collect();
                let Ok(()) = open.unpack::<Infallible>(i64::MIN, i64::MAX, &mut slice, &mut |samples| {
                    piece.samples.clear();
                    for sample in samples.iter() {
                        piece.samples.push_sample(sample);
                    }
                    wants_more = each(slot.tenant, &slot.labels, &piece);
                    piece.exemplars.clear();
                    Ok(())
                });
                if !wants_more {
                    return Some(number + 1);
                }
            }
            None
        })
    }

    /// How many samples and exemplars it has.
    pub fn samples(&self) -> u64 {
        self.head.stats().samples
    }
}

impl Debug for SampleBatch {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("SampleBatch").field("sequence", &self.sequence).finish_non_exhaustive()
    }
}
