//! The records of one tenant at one moment: those of this collector, and those of all collectors in a database.
//!
//! Sequences and the ids of parts are unique within one collector only. Each batch and part therefore names its collector,
//! and everything that is kept by sequence is kept for each collector, in a [`CollectorView`].

use crate::assemble::first_sequence_at;
use crate::external::{ExternalPages, ExternalRecords, FetchError, FetchWatch, Selection};
use basics::Timestamp;
use engine::manifest::PartEntry;
use engine::{Batch, ExternalDeleteError, HiddenSequences, LivePart};
use model::{CollectorId, Environment, Signal, Stream, TimeRange};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// The resolution of an [`ArrivalLog`].
const ARRIVAL_STEP: Duration = Duration::from_millis(250);
/// Most notes of an [`ArrivalLog`]: a quarter of an hour of steady arrivals. The oldest is then forgotten.
const ARRIVAL_NOTES_MAX: usize = 3_600;

/// The records of one tenant at one moment. Clones share it.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub(crate) signal: Signal,
    pub(crate) batches: Arc<[Arc<Batch>]>,
    pub(crate) parts: Arc<[Arc<LivePart>]>,
    pub(crate) collectors: Arc<[CollectorView]>,
    pub(crate) quarantined: Arc<[Arc<PartEntry>]>,
    pub(crate) is_replaying: bool,
    pub(crate) environment: Option<Environment>,
    pub(crate) application_packages: Arc<[Box<str>]>,
    pub(crate) external: Option<Arc<dyn ExternalRecords>>,
}

/// What a snapshot knows about one collector.
#[derive(Debug, Clone)]
pub struct CollectorView {
    /// The id in the positions of its records.
    pub id: CollectorId,
    /// Its deleted records. Batches and parts may still hold them; answers must not.
    pub hidden: Arc<HiddenSequences>,
    /// Its log is still being read, so old records may yet appear.
    pub is_catching_up: bool,
    pub(crate) arrivals: Arc<ArrivalLog>,
}

/// When the latest requests of a store were received, each with its position in the write-ahead log; the oldest first.
#[derive(Debug, Default)]
pub(crate) struct ArrivalLog(Mutex<VecDeque<(Timestamp, u64)>>);

impl Snapshot {
    /// What its records are.
    pub fn signal(&self) -> Signal {
        self.signal
    }

    /// The packages of the senders' own code, for reading the stack traces in its records.
    pub fn application_packages(&self) -> &Arc<[Box<str>]> {
        &self.application_packages
    }

    /// A snapshot of some of its batches and parts. Deleted records stay hidden; the state of the rest is not reported.
    pub fn restricted_to(&self, batches: &[Arc<Batch>], parts: &[Arc<LivePart>]) -> Snapshot {
        let batches = batches.into();
        let parts = parts.into();
        Snapshot { batches, parts, quarantined: Arc::default(), is_replaying: false, external: None, ..self.clone() }
    }

    /// Like [`Snapshot::restricted_to`], but keeps the records in the database, except those of these collectors up to these
    /// sequences.
    pub fn restricted_with_external(
        &self,
        batches: &[Arc<Batch>],
        parts: &[Arc<LivePart>],
        after: &BTreeMap<CollectorId, u64>,
    ) -> Snapshot {
        let external = self.external.as_ref().map(|external| external.after(after));
        Snapshot { external, ..self.restricted_to(batches, parts) }
    }

    /// A snapshot of only the records in the database. It is empty without a database.
    pub fn only_external(&self) -> Snapshot {
        Snapshot { external: self.external.clone(), ..self.restricted_to(&[], &[]) }
    }

    /// Whether a database holds records besides the batches and parts. Fetching a record costs far more than reading it here.
    pub fn has_external(&self) -> bool {
        self.external.is_some()
    }

    /// Covers the times of the records in the database; `None` without any.
    pub fn external_times(&self) -> Option<TimeRange> {
        self.external.as_ref()?.times()
    }

    /// The streams of the records in the database that overlap a range, and possibly others.
    pub fn external_streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<Arc<Stream>>, FetchError> {
        let Some(external) = &self.external else { return Ok(Vec::new()) };
        external.streams(range, watch)
    }

    /// The attribute keys of the records in the database that began in a range, without those of their streams.
    pub fn external_keys(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<String>, FetchError> {
        let Some(external) = &self.external else { return Ok(Vec::new()) };
        external.keys(range, watch)
    }

    /// Prepares to fetch at least the selected records from the database; `None` if it has none.
    pub fn select_external(&self, selection: Selection<'_>, watch: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>> {
        self.external.as_ref()?.select(selection, watch)
    }

    /// Hides records in the database, if there is one; see [`ExternalRecords::delete`].
    pub fn delete_external(
        &self,
        sequences: &BTreeMap<CollectorId, Vec<u64>>,
        times: TimeRange,
    ) -> Result<(), ExternalDeleteError> {
        let Some(external) = &self.external else { return Ok(()) };
        external.delete(sequences, times)
    }

    /// How many deletes apply to the records in the database.
    pub fn external_delete_count(&self) -> usize {
        self.external.as_ref().map_or(0, |external| external.delete_count())
    }

    /// Whether results may lack records of the database; see [`ExternalRecords::is_incomplete`].
    pub fn is_external_incomplete(&self) -> bool {
        self.external.as_ref().is_some_and(|external| external.is_incomplete())
    }

    /// The highest sequence of each collector that has records.
    pub fn newest_sequences(&self) -> BTreeMap<CollectorId, u64> {
        let in_memory = self.batches.iter().map(|batch| (batch.collector(), batch.sequence_range()));
        let in_parts = self.parts.iter().map(|part| (part.part().collector(), part.sequence_range()));
        let mut newest = self.external.as_ref().map(|external| external.newest_sequences()).unwrap_or_default();
        for (collector, sequences) in in_memory.chain(in_parts) {
            let known = newest.entry(collector).or_default();
            *known = sequences.end.saturating_sub(1).max(*known);
        }
        newest
    }

    /// Covers the times of all its records. Without any, it starts at [`Timestamp::MAX`] and ends at [`Timestamp::MIN`].
    pub fn times(&self) -> TimeRange {
        let in_memory = self.batches.iter().map(|batch| batch.time_range());
        let in_parts = self.parts.iter().map(|part| part.time_range());
        let all = in_memory.chain(in_parts).chain(self.external_times());
        let nothing = TimeRange { start: Timestamp::MAX, end: Timestamp::MIN };
        all.fold(nothing, |whole, range| TimeRange {
            start: whole.start.min(range.start),
            end: whole.end.max(range.end),
        })
    }

    /// The same snapshot for queries about one environment, or about all. Its batches and parts still hold all records.
    pub fn in_environment(&self, environment: Option<&Environment>) -> Snapshot {
        Snapshot { environment: environment.cloned(), ..self.clone() }
    }

    /// The environment to which scans limit their matches.
    pub fn environment(&self) -> Option<&Environment> {
        self.environment.as_ref()
    }

    /// The batches in memory; those of one collector in the order of their arrival. Their times may overlap.
    pub fn batches(&self) -> &[Arc<Batch>] {
        &self.batches
    }

    /// The parts. Their times may overlap.
    pub fn parts(&self) -> &[Arc<LivePart>] {
        &self.parts
    }

    /// This collector, and then the others in the database.
    pub fn collectors(&self) -> &[CollectorView] {
        &self.collectors
    }

    /// The deleted records of the collector that one of its batches or parts names.
    pub fn hidden(&self, collector: CollectorId) -> &HiddenSequences {
        let view = self.collectors.iter().find(|view| view.id == collector);
        &view.expect("a snapshot lists the collector of each batch and part").hidden
    }

    /// The parts of this collector in quarantine, whose records are missing.
    pub fn quarantined(&self) -> &[Arc<PartEntry>] {
        &self.quarantined
    }

    /// True when records of this collector's previous run may be missing.
    pub fn is_replaying(&self) -> bool {
        self.is_replaying
    }
}

impl CollectorView {
    /// Tells which sequences the collector gave out from a time on, as far as this process saw them arrive.
    ///
    /// Returns the lowest of them, and whether the process also saw an earlier request. If it did not, parts may hold
    /// lower ones.
    pub fn first_received_since(&self, time: Timestamp) -> (Option<u64>, bool) {
        let notes = self.arrivals.0.lock();
        let first = notes.partition_point(|(received, _)| received.saturating_add(ARRIVAL_STEP) <= time);
        (notes.get(first).map(|(_, position)| first_sequence_at(*position)), first > 0)
    }
}

impl ArrivalLog {
    /// Notes a request, unless the previous note covers it.
    pub(crate) fn note(&self, received: Timestamp, position: u64) {
        let mut notes = self.0.lock();
        if notes.back().is_none_or(|(time, last)| position > *last && received >= time.saturating_add(ARRIVAL_STEP)) {
            if notes.len() == ARRIVAL_NOTES_MAX {
                notes.pop_front();
            }
            notes.push_back((received, position));
        }
    }
}
