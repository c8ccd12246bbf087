//! Turns durable entries into searchable records and readable metrics, in log order: first the replay, then new
//! requests.

mod counter;
mod last_verdicts;
mod records;
mod spill;
mod unpack;

pub use records::{ReadRequest, RecordReader};

use crate::admission::Ingest;
use crate::decoding::{DecodeError, IdentifiedRecords, kept_ordinals};
use crate::entry::{IngestEntry, SeriesNote, signal_from_kind};
use crate::ledger::{DropReason, Ledger};
use crate::limits::{OVERDRAFT_SHARE_OF_BUDGET, REPLAY_READ_TIMEOUT, WRITER_STEP_BYTES};
use crate::record_copies::RecordCopies;
use crate::retries::{KnownRequest, RequestKey};
use crate::series_limit::VerdictReader;
use crate::series_verdict::SeriesVerdict;
use crate::store_queue::PendingRequest;
use crate::telemetry_log::{HandledEntry, TelemetryLog};
use crate::written_series::{DroppedPoints, WrittenSeriesCache};
use basics::{ErrorClass, MemoryBudget, Reservation, TenantId, contain_panic, error_chain};
use counter::RecordCounter;
use live_series::{Arrival, LiveSeries};
use metric_store::MetricStore;
use model::{DecodedRecords, Signal, Telemetry};
use parking_lot::Mutex;
use record_store::{NewRecords, RecordStore};
use spill::Spill;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use unpack::{decompress_request, pending_request, unpack_message};
use wal::{Position, ReadEntry, WalError};

/// How often a replay that waits for memory tries again. Only searches wait for the replay, and their responses say so.
const MEMORY_PAUSE: Duration = Duration::from_millis(100);
/// The pause before a replay retries a failed read.
const READ_PAUSE: Duration = Duration::from_millis(100);
/// How often a replay that waits for a seal checks again.
const SEAL_PAUSE: Duration = Duration::from_millis(5);

/// The thread that feeds all stores.
pub struct StoreWriter {
    log: Arc<TelemetryLog>,
    routes: Vec<SignalRoute>,
    counter: Option<RecordCounter>,
}

/// The path of one signal, from its admission to its store.
struct SignalRoute {
    ingest: Arc<Ingest>,
    destination: Destination,
}

/// Where requests become readable.
enum Destination {
    /// Log records or spans.
    Records { store: Arc<RecordStore>, copies: Arc<Mutex<RecordCopies>> },
    /// The newest values, and the history of all that were sent.
    Metrics { fleet: Arc<LiveSeries>, history: Arc<MetricStore>, written: WrittenSeriesCache },
}

/// Whether a request is new or replayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    Sender,
    Replay,
}

/// What a replay found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReplayReport {
    /// Entries read.
    pub entries: u64,
    /// Records that are searchable again.
    pub records: u64,
    /// Records of entries that could not be decoded.
    pub dropped: u64,
    /// Damaged places in the log, each with entries that are lost.
    pub damages: u64,
}

impl StoreWriter {
    /// A writer without stores. Entries of a signal that gets none are left alone.
    pub fn new(log: Arc<TelemetryLog>) -> StoreWriter {
        StoreWriter { log, routes: Vec::new(), counter: None }
    }

    /// Adds the store of logs or spans. It reports that records are missing until [`StoreWriter::replay`] is done.
    pub fn with_records(mut self, ingest: Arc<Ingest>, store: Arc<RecordStore>) -> StoreWriter {
        store.set_replaying(self.log.is_replaying());
        let copies = Arc::new(Mutex::new(RecordCopies::new(ingest.budget().limit_bytes())));
        self.routes.push(SignalRoute { ingest, destination: Destination::Records { store, copies } });
        self
    }

    /// Adds the newest values and the history of metrics.
    pub fn with_metrics(
        mut self,
        ingest: Arc<Ingest>,
        fleet: Arc<LiveSeries>,
        history: Arc<MetricStore>,
    ) -> StoreWriter {
        let destination = Destination::Metrics { fleet, history, written: WrittenSeriesCache::default() };
        self.routes.push(SignalRoute { ingest, destination });
        self
    }

    /// Counts spans and log records as series, in the stores that [`StoreWriter::with_metrics`] got.
    pub fn with_counts(self, fleet: Arc<LiveSeries>, history: Arc<MetricStore>) -> StoreWriter {
        StoreWriter { counter: Some(RecordCounter { fleet, history }), ..self }
    }

    /// Reads the entries that the log held at the start into the stores, counting into the ledger.
    ///
    /// Records acknowledged meanwhile wait in the queue behind it, so the order of the log is the order of the
    /// stores. Entries that are in parts already are only remembered, so that their retries are recognised. Returns early when
    /// the queue is closed. The error is one of the log's disk that did not go away.
    pub fn replay(&self) -> Result<ReplayReport, WalError> {
        // A panic would end the process at once. It must unwind first, so that the log's reader counts it.
        contain_panic(|| self.replay_entries()).expect("the replay does not panic")
    }

    /// Loads the ids of the records that the replay will not decode again.
    fn load_copies(&self) {
        for route in &self.routes {
            let Destination::Records { store, copies } = &route.destination else { continue };
            let Some(mut files) = self.log.copies_files(store.signal()) else { continue };
            let counted = self.counter.as_ref().map_or(u64::MAX, |counter| counter.history.sealed());
            let read_from = store.sealed().min(counted.max(self.log.replay.start));
            files.load(&mut copies.lock(), read_from, store.sealed());
            self.log.keep_saving(store.signal(), copies.clone(), files);
        }
    }

    fn replay_entries(&self) -> Result<ReplayReport, WalError> {
        self.load_copies();
        let first = Position(self.log.replay.start);
        let next = Position(self.log.replay.end);
        let mut reader = self.log.wal.replay(first);
        let mut replay = Replay {
            writer: self,
            report: ReplayReport::default(),
            step: WriteStep::default(),
            step_bytes: 0,
            step_bytes_max: if reader.follows_panic() { 0 } else { WRITER_STEP_BYTES },
            waits_for_memory: true,
            spill: self.routes.iter().find_map(SignalRoute::spill),
            verdicts: VerdictReader::default(),
        };
        let mut failing_since = None;
        loop {
            let entry = match reader.next() {
                Ok(Some(entry)) if entry.position < next => entry,
                Ok(Some(_) | None) => break,
                Err(error) if error.class() == ErrorClass::Corrupt => {
                    // The number of records in them is unknown. The log counts the entries as lost; the ledger, which
                    // is rebuilt from the entries, counts them neither as received nor as dropped.
                    tracing::error!(error = %error, "acknowledged entries are lost");
                    replay.report.damages += 1;
                    continue;
                }
                Err(error) => {
                    let now = self.log.clock.monotonic();
                    match failing_since {
                        None => {
                            failing_since = Some(now);
                            tracing::warn!(error = %error_chain(&error), "cannot read the write-ahead log; retrying");
                        }
                        Some(since) if now - since >= REPLAY_READ_TIMEOUT => return Err(error),
                        Some(_) => {}
                    }
                    if self.log.queue.pause(READ_PAUSE) {
                        return Ok(replay.report);
                    }
                    continue;
                }
            };
            failing_since = None;
            if replay.take(entry).is_err() {
                return Ok(replay.report);
            }
        }
        replay.store();
        drop(reader);
        if let Some(counter @ RecordCounter { fleet, history }) = &self.counter {
            counter.reach(u64::MAX);
            fleet.end_replay(self.log.clock.now(), |tenant, write| history.write(tenant, |sink| write(sink)));
        }
        if let Some(spill) = replay.spill.take() {
            spill.finish(&self.log.queue);
        }
        self.log.note_stored(&[], next.0);
        for route in &self.routes {
            match &route.destination {
                Destination::Records { store, .. } => store.set_replaying(false),
                Destination::Metrics { .. } => {}
            }
        }
        self.log.retries.set_replaying(false);
        if let Err(error) = self.log.wal.end_replay().and_then(|()| self.log.trim()) {
            // Everything is stored. At worst earlier panics still count at the next start.
            tracing::warn!(error = %error, "cannot record the end of the replay");
        }
        Ok(replay.report)
    }

    /// Feeds the stores until the queue is closed and empty.
    pub fn run(&self) {
        while let Some(requests) = self.log.queue.take() {
            self.store_queued(requests);
        }
    }

    /// Stores requests that were taken from the queue, and answers the senders that wait for that.
    pub(crate) fn store_queued(&self, mut requests: Vec<PendingRequest>) {
        let responses: Vec<_> =
            requests.iter_mut().filter_map(|pending| Some((pending.position, pending.on_verdict.take()?))).collect();
        let is_behind_replay = requests.iter().flat_map(|pending| &pending.claim).any(|claim| claim.is_behind_replay);
        let mut spill = if is_behind_replay { self.routes.iter().find_map(SignalRoute::spill) } else { None };
        let step = WriteStep { requests, handled: Vec::new() };
        let (_, mut verdicts) = self.store_step(step, Origin::Sender, spill.as_mut());
        if let Some(spill) = spill {
            spill.finish(&self.log.queue);
        }
        self.log.queue.note_stored();
        let metrics = self.routes.iter().find(|route| route.ingest.signal() == Telemetry::Metrics);
        for (position, response) in responses {
            match verdicts.remove(&position).zip(metrics) {
                Some((verdict, metrics)) => metrics.ingest.append_verdict(verdict, response),
                None => response(None),
            }
        }
    }

    /// Makes the records of requests readable, and counts them in the ledger. Returns the number of records, and the
    /// dropped points by the position of their request.
    fn store_step(
        &self,
        step: WriteStep,
        origin: Origin,
        mut spill: Option<&mut Spill<'_>>,
    ) -> (u64, BTreeMap<u64, SeriesVerdict>) {
        let WriteStep { requests, mut handled } = step;
        let mut taken: Vec<TakenRequests> = self.routes.iter().map(|_| TakenRequests::default()).collect();
        // In the order of the log, because the position of the metrics covers all signals.
        for pending in requests {
            let number = self.routes.iter().position(|route| route.ingest.signal() == pending.signal);
            let number = number.expect("every signal that is admitted has a store");
            handled.push(self.take_request(&self.routes[number], pending, origin, &mut taken[number]));
            // At once, while the decoded records are in the processor's cache. The next request reuses their memory.
            if let Destination::Records { store, .. } = &self.routes[number].destination {
                store.append(std::mem::take(&mut taken[number].new));
            }
            if let Some(spill) = &mut spill {
                spill.free_capacity(&self.log.queue);
            }
        }
        let mut stored = 0;
        let mut all_verdicts = BTreeMap::new();
        for (route, TakenRequests { booked, verdicts, .. }) in self.routes.iter().zip(taken) {
            all_verdicts.extend(verdicts.into_iter().map(|verdict| (verdict.position, verdict)));
            for (tenant, records) in booked {
                route.ingest.ledger().store(tenant, route.ingest.signal(), records);
                stored += records;
            }
        }
        handled.sort_unstable_by_key(|entry| entry.position);
        self.log.note_stored(&handled, handled.last().map_or(0, |last| last.position + 1));
        (stored, all_verdicts)
    }

    fn take_request(
        &self,
        route: &SignalRoute,
        mut pending: PendingRequest,
        origin: Origin,
        taken: &mut TakenRequests,
    ) -> HandledEntry {
        let ledger = route.ingest.ledger();
        let signal = pending.signal;
        let tenant = pending.tenant;
        let position = pending.position;
        let records = u64::from(pending.records);
        #[cfg(test)]
        tests::panic_at_poison(position);
        let mut entry =
            HandledEntry { signal, position, bytes: pending.entry_bytes, is_appended: false, is_counted: false };
        if origin == Origin::Replay
            && let Some(counter) = &self.counter
        {
            counter.reach(position);
        }
        let counter = self.counter.as_ref().filter(|counter| counter.wants(tenant, signal, position));
        if let Destination::Records { store, copies } = &route.destination
            && let Some(counter) = counter
            && origin == Origin::Replay
            && position < store.sealed()
        {
            // Its records are in parts already, but its counts are not.
            if let Ok(batch) = take_new_records(&route.ingest, store.signal(), &mut pending, copies) {
                counter.count(&pending, origin, &batch);
                entry.is_counted = true;
            }
        } else if self.is_repeat(ledger, &mut pending) {
            route.destination.pass_over(&pending, &mut taken.new);
        } else {
            match route.destination.take(&route.ingest, pending, origin, counter, &mut taken.new) {
                Err(error) => drop_undecodable(ledger, position, (tenant, signal), records, &error),
                Ok(verdict) => {
                    let dropped = verdict.as_ref().map_or(0, |verdict| drop_points(ledger, tenant, verdict));
                    let duplicates = taken.new.last().map_or(0, |new| records - new.batch.len() as u64);
                    if duplicates > 0 {
                        ledger.drop_records(tenant, signal, duplicates, DropReason::Duplicate);
                    }
                    taken.booked.push((tenant, records.saturating_sub(dropped + duplicates)));
                    taken.verdicts.extend(verdict);
                    entry.is_appended = true;
                    entry.is_counted = counter.is_some();
                }
            }
        }
        entry
    }

    /// Decides whether a request admitted during the replay, which has now finished, is a retry.
    fn is_repeat(&self, ledger: &Ledger, pending: &mut PendingRequest) -> bool {
        let Some(duplicate_check) = pending.duplicate_check.take() else { return false };
        let is_repeat = self.log.retries.is_repeat(duplicate_check.key, pending.position, pending.received_at);
        ledger.decide(pending.tenant, pending.signal, duplicate_check.received, &duplicate_check.sums, is_repeat);
        is_repeat
    }
}

/// Consecutive entries of the log that are stored together.
#[derive(Default)]
struct WriteStep {
    requests: Vec<PendingRequest>,
    /// The entries among them that add nothing to a store.
    handled: Vec<HandledEntry>,
}

/// What the requests of one step have for one store.
#[derive(Default)]
struct TakenRequests {
    new: Vec<NewRecords>,
    /// The tenant and the number of records of each.
    booked: Vec<(TenantId, u64)>,
    verdicts: Vec<SeriesVerdict>,
}

impl SignalRoute {
    /// Prepares the stores of metrics for a replay; `None` for records.
    fn spill(&self) -> Option<Spill<'_>> {
        let Destination::Metrics { fleet, history, written } = &self.destination else { return None };
        let mut spill = Spill::new(fleet, history, written);
        spill.allow(self.ingest.budget().limit_bytes());
        // The restored newest values may not fit either.
        fleet.shed_if_overfull();
        Some(spill)
    }
}

impl Destination {
    /// Entries before this position are sealed, and no longer need the log.
    fn sealed(&self) -> u64 {
        match self {
            Destination::Records { store, .. } => store.sealed(),
            Destination::Metrics { history, .. } => history.sealed(),
        }
    }

    /// Memory in use beyond the budget.
    fn uncharged_bytes(&self) -> u64 {
        match self {
            Destination::Records { store, .. } => store.stats().uncharged_bytes,
            Destination::Metrics { history, .. } => history.head_stats().uncharged_bytes,
        }
    }

    /// Stores nothing of a request, but advances the store's position past it.
    fn pass_over(&self, pending: &PendingRequest, new: &mut Vec<NewRecords>) {
        let tenant = pending.tenant;
        let position = pending.position;
        let received = pending.received_at;
        match self {
            Destination::Records { .. } => {
                let batch = DecodedRecords::default();
                new.push(NewRecords { tenant, position, received, batch, ordinals: None, reservation: None });
            }
            Destination::Metrics { fleet, .. } => fleet.advance(position, || {}),
        }
    }

    /// Stores a request. Points of metrics can be read at once; records go to `new`. Returns the points that were
    /// dropped at a limit of series.
    fn take(
        &self,
        ingest: &Ingest,
        mut pending: PendingRequest,
        origin: Origin,
        counter: Option<&RecordCounter>,
        new: &mut Vec<NewRecords>,
    ) -> Result<Option<SeriesVerdict>, DecodeError> {
        let dropped = match self {
            Destination::Records { store, copies } => {
                let batch = take_new_records(ingest, store.signal(), &mut pending, copies)?;
                if let Some(counter) = counter {
                    counter.count(&pending, origin, &batch);
                }
                new.push(new_records(pending, batch));
                return Ok(None);
            }
            Destination::Metrics { fleet, history, .. } if let Some((tenant, sides)) = pending.remote_sides.clone() => {
                let arrival = Arrival { tenant, received: pending.received_at, is_replayed: origin == Origin::Replay };
                fleet.advance(pending.position, || {
                    fleet.count_remote(arrival, &sides, &mut |write| history.write(tenant, |sink| write(sink)));
                });
                return Ok(None);
            }
            Destination::Metrics { fleet, history, written } if pending.is_remote_write => {
                let tenant = pending.tenant;
                let received_at = pending.received_at;
                let limits = ingest.limits(tenant, received_at);
                // A replayed request is validated before anything is stored, so that it is stored entirely or not at
                // all.
                if origin != Origin::Sender {
                    codecs::remote_write::read(&pending.message, &pending.rejected, &limits, |_, _, _| {})?;
                }
                fleet.advance(pending.position, || {
                    let (metadata, dropped) = history.write(tenant, |sink| written.take(&pending, &limits, sink));
                    fleet.describe(tenant, received_at, &metadata);
                    dropped
                })
            }
            Destination::Metrics { fleet, history, .. } => {
                let batch = pending.take_metrics()?;
                let PendingRequest { tenant, position, received_at, .. } = pending;
                let rows = fleet.advance(position, || {
                    history.write(tenant, |sink| fleet.take(tenant, received_at, batch, Some(sink)))
                });
                DroppedPoints { rows, ..DroppedPoints::default() }
            }
        };
        Ok((!dropped.rows.is_empty()).then(|| {
            let kept = kept_ordinals(pending.records, &pending.rejected);
            let ordinals = dropped.rows.iter().filter_map(|row| kept.get(*row).copied()).collect();
            SeriesVerdict { position: pending.position, ordinals, unwritten: dropped.unwritten }
        }))
    }
}

/// What a replay carries from entry to entry.
struct Replay<'a> {
    writer: &'a StoreWriter,
    report: ReplayReport,
    /// Entries that are read but not stored yet.
    step: WriteStep,
    /// Bytes of their bodies, decompressed.
    step_bytes: u64,
    step_bytes_max: u64,
    /// No wait for memory has timed out so far.
    waits_for_memory: bool,
    /// `None` without a store for metrics.
    spill: Option<Spill<'a>>,
    verdicts: VerdictReader,
}

/// The queue was closed while a replay ran.
struct QueueClosed;

impl Replay<'_> {
    /// Adds an entry to the step, and stores the step when it is full.
    fn take(&mut self, entry: ReadEntry) -> Result<(), QueueClosed> {
        self.report.entries += 1;
        let position = entry.position.0;
        let bytes = entry.body.len() as u64;
        let writer = self.writer;
        let Some(route) =
            writer.routes.iter().find(|route| signal_from_kind(entry.kind) == Some(route.ingest.signal()))
        else {
            tracing::error!(position, kind = entry.kind, "skipped a write-ahead log entry of an unknown kind");
            return Ok(());
        };
        match self.request(route, &entry)? {
            Some(pending) => {
                self.step_bytes += if pending.remote_sides.is_some() { bytes } else { pending.message.len() as u64 };
                self.step.requests.push(pending);
            }
            None => {
                self.step_bytes += bytes;
                let signal = route.ingest.signal();
                self.step.handled.push(HandledEntry { signal, position, bytes, is_appended: false, is_counted: false });
            }
        }
        if self.step_bytes >= self.step_bytes_max {
            self.store();
            if writer.log.queue.pause(Duration::ZERO) {
                return Err(QueueClosed);
            }
        }
        Ok(())
    }

    /// Turns an entry back into the request that was acknowledged. `None` when it adds nothing to any store.
    fn request(&mut self, route: &SignalRoute, entry: &ReadEntry) -> Result<Option<PendingRequest>, QueueClosed> {
        let position = entry.position.0;
        let signal = route.ingest.signal();
        let (header, request) = match IngestEntry::decode(&entry.body) {
            Ok(parts) => parts,
            Err(error) => {
                // Its number of records is unknown; it stays in the log for a program that can read it.
                let signal = signal.name();
                tracing::error!(signal, position, error = %error, "skipped an unreadable write-ahead log entry");
                return Ok(None);
            }
        };
        // A seal during the replay ends before this entry, so only one of the previous run can cover it.
        let is_stored = position < route.destination.sealed();
        let counter = self.writer.counter.as_ref();
        let is_done = is_stored && !counter.is_some_and(|counter| counter.wants(header.tenant, signal, position));
        if is_done && header.has_untimed {
            return Ok(None);
        }
        let mut memory = ReplayMemory { ingest: &route.ingest, reservation: None, bytes: 0 };
        self.reserve(&mut memory, entry.body.len() as u64 + if is_done { 0 } else { header.head_bytes })?;
        let plain = decompress_request(&header, request, &mut |more| self.reserve(&mut memory, more))?;
        let verdict = self.series_verdict(&header, position);
        if self.is_repeat(&header, signal, position, plain.as_deref(), verdict.as_ref()) || is_done {
            return Ok(None);
        }
        let ledger = route.ingest.ledger();
        if !is_stored {
            ledger.acknowledge(header.tenant, signal, header.receipt().received, &header.sums());
        }
        let records = header.records();
        let message = match plain {
            Ok(plain) => unpack_message(&header, signal, plain, &mut |more| self.reserve(&mut memory, more))?,
            Err(error) => Err(error),
        };
        let message = match message {
            Ok(message) => message,
            Err(_) if is_stored => return Ok(None),
            Err(error) => {
                drop_undecodable(ledger, position, (header.tenant, signal), u64::from(records), &error);
                self.report.dropped += u64::from(records);
                return Ok(None);
            }
        };
        let mut pending = pending_request(&header, signal, position, message.into_owned().into());
        if let Some(verdict) = &verdict {
            pending.apply_verdict(verdict);
            drop_points(ledger, header.tenant, verdict);
        }
        Ok(Some(PendingRequest { entry_bytes: entry.body.len() as u64, reservation: memory.reservation, ..pending }))
    }

    /// Allows the series that an entry's run could hold, and returns the points that its sender was told are dropped.
    fn series_verdict(&mut self, header: &IngestEntry, position: u64) -> Option<SeriesVerdict> {
        let Some(SeriesNote::Request { budget_bytes, awaits_verdict }) = header.series else { return None };
        self.spill.as_mut()?.allow(budget_bytes);
        if awaits_verdict { self.verdicts.find(&self.writer.log.wal, position) } else { None }
    }

    fn store(&mut self) {
        self.step_bytes = 0;
        // Senders are paced at admission; a replay waits for slow seals here.
        let StoreWriter { log, routes, .. } = self.writer;
        while routes.iter().any(|route| route.ingest.is_sealing_behind()) && !log.queue.pause(SEAL_PAUSE) {}
        let step = std::mem::take(&mut self.step);
        self.report.records += self.writer.store_step(step, Origin::Replay, self.spill.as_mut()).0;
    }

    /// Remembers an entry so that its retries are recognised. True when it repeats an earlier entry, whose records are
    /// already stored.
    fn is_repeat(
        &self,
        header: &IngestEntry,
        signal: Telemetry,
        position: u64,
        plain: Result<&[u8], &DecodeError>,
        verdict: Option<&SeriesVerdict>,
    ) -> bool {
        let Some(plain) = plain.ok() else { return false };
        if header.has_untimed {
            return false;
        }
        let retries = &self.writer.log.retries;
        let key = RequestKey::from_entry(header, signal, plain);
        if header.may_be_duplicate && retries.is_repeat(key, position, header.received_at) {
            return true;
        }
        let mut known = KnownRequest::from_entry(header, position);
        if let Some(verdict) = verdict {
            verdict.amend(&mut known.receipt);
        }
        retries.remember(key, known);
        false
    }

    /// Reserves `more_bytes` too. When the budget is full, the pending step is stored first, which frees the memory
    /// of its bodies; then other users of the budget get some time to finish.
    ///
    /// Acknowledged data is never refused: the memory may be held by requests that wait for this replay, or the records
    /// may have fitted before the restart only because their estimate was too low. So after one wait has timed out the
    /// replay continues, and its memory beyond the budget shows as uncharged. It does so up to a share of the budget;
    /// beyond that it waits, because a process that is killed for memory would only repeat the replay.
    fn reserve(&mut self, memory: &mut ReplayMemory<'_>, more_bytes: u64) -> Result<(), QueueClosed> {
        let budget: &MemoryBudget = memory.ingest.budget();
        memory.bytes += more_bytes;
        let mut waited = Duration::ZERO;
        loop {
            if memory.try_cover(budget) {
                return Ok(());
            }
            if !self.step.requests.is_empty() {
                self.store();
                continue;
            }
            let uncharged_bytes: u64 = self.writer.routes.iter().map(|route| route.destination.uncharged_bytes()).sum();
            let may_overdraw = uncharged_bytes < budget.limit_bytes() / OVERDRAFT_SHARE_OF_BUDGET;
            if may_overdraw && (!self.waits_for_memory || waited >= memory.ingest.settings.replay_memory_wait) {
                self.waits_for_memory = false;
                return Ok(());
            }
            // Nothing else seals the metrics during a replay, so waiting would not free what they hold beyond the budget.
            if !may_overdraw && self.spill.as_mut().is_some_and(|spill| spill.free_uncharged(&self.writer.log.queue)) {
                continue;
            }
            if waited.is_zero() {
                tracing::warn!(
                    wanted_bytes = memory.bytes,
                    limit_bytes = budget.limit_bytes(),
                    "replay is waiting for memory; raise memory.budget if this persists"
                );
            }
            if self.writer.log.queue.pause(MEMORY_PAUSE) {
                return Err(QueueClosed);
            }
            waited += MEMORY_PAUSE;
        }
    }
}

/// The memory of a replayed request, and the part of it that could be reserved.
struct ReplayMemory<'a> {
    ingest: &'a Ingest,
    reservation: Option<Reservation>,
    bytes: u64,
}

impl ReplayMemory<'_> {
    fn try_cover(&mut self, budget: &MemoryBudget) -> bool {
        let wanted = self.bytes.min(budget.limit_bytes());
        match &mut self.reservation {
            Some(reservation) => reservation.try_grow_to(wanted),
            None => {
                self.reservation = budget.try_reserve(wanted);
                self.reservation.is_some()
            }
        }
    }
}

/// The records of a request without the copies of stored ones, which it adds to the records that `pending` leaves out.
fn take_new_records(
    ingest: &Ingest,
    signal: Signal,
    pending: &mut PendingRequest,
    copies: &Mutex<RecordCopies>,
) -> Result<DecodedRecords, DecodeError> {
    let oldest = ingest.limits(pending.tenant, pending.received_at).oldest;
    let IdentifiedRecords { batch, fingerprints } = pending.take_records(signal, oldest)?;
    let since = ingest.log().last_delete_before(signal, pending.position);
    let rows = copies.lock().note(&fingerprints, pending.position, since, pending.received_at);
    if rows.is_empty() {
        return Ok(batch);
    }
    // Copies are rare, so the message is decoded again without them.
    drop((batch, fingerprints));
    let kept = kept_ordinals(pending.records, &pending.rejected);
    pending.rejected.extend(rows.iter().map(|row| kept[*row]));
    pending.rejected.sort_unstable();
    pending.records -= u32::try_from(rows.len()).expect("they are among the records");
    Ok(pending.take_records(signal, oldest)?.batch)
}

fn new_records(pending: PendingRequest, batch: DecodedRecords) -> NewRecords {
    let PendingRequest {
        position, tenant, received_at, rejected, records, head_bytes, mut reservation, message, ..
    } = pending;
    // The body is not needed any more; what stays charged is the decoded form.
    drop(message);
    if let Some(reservation) = &mut reservation {
        reservation.shrink_to(head_bytes);
    }
    let ordinals = (!rejected.is_empty()).then(|| kept_ordinals(records, &rejected));
    NewRecords { tenant, position, received: received_at, batch, ordinals, reservation }
}

fn drop_undecodable(ledger: &Ledger, position: u64, account: (TenantId, Telemetry), records: u64, error: &DecodeError) {
    let (tenant, signal) = account;
    let name = signal.name();
    tracing::error!(signal = name, position, tenant = %tenant, records, error = %error, "acknowledged records cannot be decoded");
    ledger.drop_records(tenant, signal, records, DropReason::Undecodable);
}

/// Counts the points of a verdict as dropped, and returns their number.
fn drop_points(ledger: &Ledger, tenant: TenantId, verdict: &SeriesVerdict) -> u64 {
    let points = u64::from(verdict.count());
    ledger.drop_records(tenant, Telemetry::Metrics, points, DropReason::SeriesLimit);
    points
}

#[cfg(test)]
mod tests;
