//! From durable entries to searchable records and readable metrics, in the order of the log: first what a restart finds, then
//! what comes in.

use crate::admission::{Format, Ingest, Receipt, json_growth_bytes};
use crate::entry::{IngestEntry, signal_of};
use crate::ledger::{DropReason, Ledger};
use crate::limits::{
    ATTRIBUTES_MAX, DEPTH_MAX, OVERDRAFT_SHARE_OF_BUDGET, RECORD_BYTES_MAX, RECORDS_MAX, REPLAY_READ_PATIENCE,
    REQUEST_BYTES_MAX, WRITER_STEP_BYTES,
};
use crate::retries::{Known, RequestKey};
use crate::store_queue::Pending;
use crate::telemetry_log::{HandledEntry, TelemetryLog};
use crate::written_series::WrittenSeriesPlaces;
use basics::{ErrorClass, MemoryBudget, Reservation, TenantId, Timestamp, error_chain};
use fleet_metrics::FleetMetrics;
use metric_store::MetricStore;
use model::Telemetry;
use signals::{NewRecords, RecordStore};
use std::sync::Arc;
use std::time::Duration;
use wal::{Position, ReadEntry, WalError};
use wire::inflate::{Coding, Inflater, snappy_bytes, unsnap};
use wire::otlp::records::RecordLimits;

/// How long a replay waits for memory before it looks again. Nothing waits for it but searches, which say so.
const MEMORY_PAUSE: Duration = Duration::from_millis(100);
/// How long a replay that cannot read waits before it reads again.
const READ_PAUSE: Duration = Duration::from_millis(100);
/// How long a replay waits for a seal before it looks again.
const SEAL_PAUSE: Duration = Duration::from_millis(5);
/// Bodies are inflated in steps of this size.
const INFLATE_STEP_BYTES: usize = 64 * 1024;

/// The thread that feeds all stores.
pub struct StoreWriter {
    log: Arc<TelemetryLog>,
    routes: Vec<Route>,
    /// Counts spans for the metrics of their services.
    span_counter: Option<Arc<FleetMetrics>>,
}

/// The way of one signal, from its admission to its store.
struct Route {
    ingest: Arc<Ingest>,
    destination: Destination,
}

/// Where requests become readable.
enum Destination {
    /// Log records or spans.
    Records(Arc<RecordStore>),
    /// The newest values, and the history of all that were sent.
    Metrics { fleet: Arc<FleetMetrics>, history: Arc<MetricStore>, written: WrittenSeriesPlaces },
}

/// Whether a request comes in now or is read back.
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
        StoreWriter { log, routes: Vec::new(), span_counter: None }
    }

    /// Adds the store of logs or spans. It reports that records are missing until [`StoreWriter::replay`] is done.
    pub fn with_records(mut self, ingest: Arc<Ingest>, store: Arc<RecordStore>) -> StoreWriter {
        store.set_replaying(self.log.is_replaying());
        self.routes.push(Route { ingest, destination: Destination::Records(store) });
        self
    }

    /// Adds the newest values and the history of metrics. Spans are counted there for the metrics of their services.
    pub fn with_metrics(
        mut self,
        ingest: Arc<Ingest>,
        fleet: Arc<FleetMetrics>,
        history: Arc<MetricStore>,
    ) -> StoreWriter {
        self.span_counter = Some(fleet.clone());
        let destination = Destination::Metrics { fleet, history, written: WrittenSeriesPlaces::default() };
        self.routes.push(Route { ingest, destination });
        self
    }

    /// Reads the entries that the log held at the start into the stores, counting into the ledger.
    ///
    /// Records acknowledged meanwhile wait in the queue behind it, so the order of the log is the order of the
    /// stores. Entries that are in parts already are only remembered, so that their retries are recognised. Returns early when
    /// the queue is closed. The error is one of the log's disk that did not go away.
    pub fn replay(&self) -> Result<ReplayReport, WalError> {
        let (first, next) = (Position(self.log.replay.start), Position(self.log.replay.end));
        let mut replay = Replay {
            writer: self,
            report: ReplayReport::default(),
            step: Step::default(),
            step_bytes: 0,
            is_patient: true,
        };
        let mut reader = self.log.wal.replay(first);
        let mut failing_since = None;
        loop {
            let entry = match reader.next() {
                Ok(Some(entry)) if entry.position < next => entry,
                Ok(Some(_) | None) => break,
                Err(error) if error.class() == ErrorClass::Corrupt => {
                    // How many records were in them nobody can say; the log counts the entries as lost, and the
                    // ledger, which is recounted from the entries, knows neither side of them.
                    tracing::error!(error = %error, "acknowledged entries are lost");
                    replay.report.damages += 1;
                    continue;
                }
                Err(error) => {
                    let now = self.log.clock.monotonic();
                    match failing_since {
                        None => {
                            failing_since = Some(now);
                            tracing::warn!(error = %error_chain(&error), "the log cannot be read; trying again");
                        }
                        Some(since) if now - since >= REPLAY_READ_PATIENCE => return Err(error),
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
        self.log.note_stored(&[], next.0);
        for route in &self.routes {
            if let Destination::Records(store) = &route.destination {
                store.set_replaying(false);
            }
        }
        self.log.retries.set_replaying(false);
        if let Err(error) = self.log.wal.end_replay().and_then(|()| self.log.trim()) {
            // All of it is stored. At worst the next start counts this replay as one that failed.
            tracing::warn!(error = %error, "the end of the replay could not be noted");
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
    pub(crate) fn store_queued(&self, mut requests: Vec<Pending>) {
        let answers: Vec<_> = requests.iter_mut().filter_map(|pending| pending.answer.take()).collect();
        self.store_step(Step { requests, handled: Vec::new() }, Origin::Sender);
        self.log.queue.note_stored();
        answers.into_iter().for_each(|answer| answer());
    }

    /// Decodes requests, makes their records readable, and books them. Returns how many records.
    fn store_step(&self, step: Step, origin: Origin) -> u64 {
        let Step { mut requests, mut handled } = step;
        let mut stored = 0;
        for route in &self.routes {
            let own = requests.extract_if(.., |pending| pending.signal == route.ingest.signal());
            stored += self.store_signal(route, own, origin, &mut handled);
        }
        assert!(requests.is_empty(), "every signal that is admitted has a store");
        handled.sort_unstable_by_key(|entry| entry.position);
        self.log.note_stored(&handled, handled.last().map_or(0, |last| last.position + 1));
        stored
    }

    fn store_signal(
        &self,
        route: &Route,
        requests: impl Iterator<Item = Pending>,
        origin: Origin,
        handled: &mut Vec<HandledEntry>,
    ) -> u64 {
        let (ledger, signal) = (route.ingest.ledger(), route.ingest.signal());
        // The counts are in no file, so a replay would add to counts that begin at 0.
        let counter = self.span_counter.as_deref().filter(|_| signal == Telemetry::Spans && origin == Origin::Sender);
        let mut booked: Vec<(TenantId, u64)> = Vec::new();
        let mut new = Vec::new();
        for mut pending in requests {
            let (tenant, position, records) = (pending.tenant, pending.position, u64::from(pending.records));
            let mut entry = HandledEntry { signal, position, bytes: pending.entry_bytes, is_appended: false };
            if self.is_repeat(ledger, &mut pending) {
                route.destination.pass_over(&pending, &mut new);
            } else if let Err(error) = route.destination.take(pending, origin, counter, &mut new) {
                drop_undecodable(ledger, position, (tenant, signal), records, &error);
            } else {
                booked.push((tenant, records));
                entry.is_appended = true;
            }
            handled.push(entry);
        }
        // Redaction belongs here: behind the decoder, before anything is searchable.
        if let Destination::Records(store) = &route.destination {
            store.append(new);
        }
        booked.iter().for_each(|(tenant, records)| ledger.store(*tenant, signal, *records));
        booked.iter().map(|(_, records)| records).sum()
    }

    /// Decides on a request that was admitted during the replay, which is over by now.
    fn is_repeat(&self, ledger: &Ledger, pending: &mut Pending) -> bool {
        let Some(doubt) = pending.doubt.take() else { return false };
        let is_repeat = self.log.retries.is_repeat(doubt.key, pending.position, pending.received_at);
        ledger.decide(pending.tenant, pending.signal, doubt.received, &doubt.rejected_sums, is_repeat);
        is_repeat
    }
}

/// Consecutive entries of the log that are stored together.
#[derive(Default)]
struct Step {
    requests: Vec<Pending>,
    /// The entries among them that add nothing to a store.
    handled: Vec<HandledEntry>,
}

impl Destination {
    /// Entries before this position are kept elsewhere than in the log.
    fn sealed(&self) -> u64 {
        match self {
            Destination::Records(store) => store.sealed(),
            Destination::Metrics { history, .. } => history.sealed(),
        }
    }

    /// Memory in use that the budget had no room for.
    fn uncharged_bytes(&self) -> u64 {
        match self {
            Destination::Records(store) => store.stats().uncharged_bytes,
            Destination::Metrics { history, .. } => history.head_stats().uncharged_bytes,
        }
    }

    /// Takes nothing of a request, at its place: it is then known how far the store has come.
    fn pass_over(&self, pending: &Pending, new: &mut Vec<NewRecords>) {
        let (tenant, position, received) = (pending.tenant, pending.position, pending.received_at);
        match self {
            Destination::Records(_) => {
                let batch = model::DecodedRecords::default();
                new.push(NewRecords { tenant, position, received, batch, ordinals: None, reservation: None });
            }
            Destination::Metrics { fleet, .. } => fleet.advance(position, || {}),
        }
    }

    /// Decodes a request. Points of metrics can be read at once; records go to `new`.
    fn take(
        &self,
        pending: Pending,
        origin: Origin,
        span_counter: Option<&FleetMetrics>,
        new: &mut Vec<NewRecords>,
    ) -> Result<(), DecodeError> {
        match self {
            Destination::Records(store) => {
                let batch = wire::otlp::records::decode(store.signal(), &pending.message, &pending.rejected)?;
                check_count(batch.len(), &pending)?;
                if let Some(counter) = span_counter {
                    counter.count_spans(pending.tenant, pending.received_at, &batch);
                }
                new.push(new_records(pending, batch));
            }
            Destination::Metrics { fleet, history, written } if pending.is_remote_write => {
                // What an earlier life has acknowledged is tried before anything is taken: a request is stored whole or not at all.
                if origin != Origin::Sender {
                    wire::remote_write::read(&pending.message, &pending.rejected, |_, _| {})?;
                }
                fleet.advance(pending.position, || {
                    history.write(pending.tenant, |sink| written.take(&pending, sink));
                });
            }
            Destination::Metrics { fleet, history, .. } => {
                let batch = wire::otlp::records::decode_metrics(&pending.message, &pending.rejected)?;
                check_count(batch.len(), &pending)?;
                let Pending { tenant, position, received_at, .. } = pending;
                fleet.advance(position, || {
                    history.write(tenant, |sink| fleet.take(tenant, received_at, batch, Some(sink)));
                });
            }
        }
        Ok(())
    }
}

/// What a replay carries from entry to entry.
struct Replay<'a> {
    writer: &'a StoreWriter,
    report: ReplayReport,
    /// Entries that are read back and not stored yet.
    step: Step,
    /// Bytes of their bodies, decompressed.
    step_bytes: u64,
    /// No wait for memory was in vain so far.
    is_patient: bool,
}

/// The queue was closed while a replay ran.
struct Closed;

impl Replay<'_> {
    /// Adds an entry to the step, and stores the step when it is full.
    fn take(&mut self, entry: ReadEntry) -> Result<(), Closed> {
        self.report.entries += 1;
        let (position, bytes, writer) = (entry.position.0, entry.body.len() as u64, self.writer);
        let Some(route) = writer.routes.iter().find(|route| signal_of(entry.kind) == Some(route.ingest.signal()))
        else {
            tracing::error!(position, kind = entry.kind, "log entry of an unknown kind left alone");
            return Ok(());
        };
        match self.request_of(route, &entry)? {
            Some(pending) => {
                self.step_bytes += pending.message.len() as u64;
                self.step.requests.push(pending);
            }
            None => {
                self.step_bytes += bytes;
                let signal = route.ingest.signal();
                self.step.handled.push(HandledEntry { signal, position, bytes, is_appended: false });
            }
        }
        if self.step_bytes >= WRITER_STEP_BYTES {
            self.store();
            if writer.log.queue.pause(Duration::ZERO) {
                return Err(Closed);
            }
        }
        Ok(())
    }

    /// Turns an entry back into the request that was acknowledged. `None` when it adds nothing to the store.
    fn request_of(&mut self, route: &Route, entry: &ReadEntry) -> Result<Option<Pending>, Closed> {
        let (position, signal) = (entry.position.0, route.ingest.signal());
        let (header, request) = match IngestEntry::decode(&entry.body) {
            Ok(parts) => parts,
            Err(error) => {
                // Its number of records is unknown; it stays in the log for a program that can read it.
                let signal = signal.name();
                tracing::error!(signal, position, error = %error, "log entry cannot be read and is left alone");
                return Ok(None);
            }
        };
        // A seal during the replay ends before this entry, so only one of the previous run can cover it.
        let is_stored = position < route.destination.sealed();
        if is_stored && header.has_untimed {
            return Ok(None);
        }
        let mut paid = Paid { ingest: &route.ingest, reservation: None, bytes: 0 };
        self.pay(&mut paid, entry.body.len() as u64 + if is_stored { 0 } else { header.head_bytes })?;
        let plain = self.plain_of(&header, request, &mut paid)?;
        if self.is_repeat(&header, (signal, position), plain.as_deref()) || is_stored {
            return Ok(None);
        }
        let ledger = route.ingest.ledger();
        let rejected = header.rejections.iter().map(|rejection| rejection.reason.name()).collect();
        ledger.acknowledge(header.tenant, signal, header.received, &rejected);
        let rejected_count = u32::try_from(header.rejections.len()).unwrap_or(u32::MAX);
        let records = header.received.saturating_sub(rejected_count);
        let message = match plain {
            Ok(plain) => self.message_of(&header, plain, &mut paid)?,
            Err(error) => Err(error),
        };
        let message = match message {
            Ok(message) => message,
            Err(error) => {
                drop_undecodable(ledger, position, (header.tenant, signal), u64::from(records), &error);
                self.report.dropped += u64::from(records);
                return Ok(None);
            }
        };
        Ok(Some(Pending {
            signal,
            position,
            entry_bytes: entry.body.len() as u64,
            tenant: header.tenant,
            received_at: header.received_at,
            is_remote_write: header.format == Format::RemoteWrite,
            message: message.into(),
            rejected: header.rejections.iter().map(|rejection| rejection.ordinal).collect(),
            records,
            head_bytes: header.head_bytes,
            reservation: paid.reservation,
            doubt: None,
            answer: None,
        }))
    }

    fn store(&mut self) {
        self.step_bytes = 0;
        // Senders are paced at admission; a replay waits for slow seals here.
        let StoreWriter { log, routes, .. } = self.writer;
        while routes.iter().any(|route| route.ingest.is_sealing_behind()) && !log.queue.pause(SEAL_PAUSE) {}
        let step = std::mem::take(&mut self.step);
        self.report.records += self.writer.store_step(step, Origin::Replay);
    }

    /// Remembers an entry for those who send it again. True when it repeats an entry before it, whose records are there.
    fn is_repeat(
        &self,
        header: &IngestEntry,
        (signal, position): (Telemetry, u64),
        plain: Result<&[u8], &DecodeError>,
    ) -> bool {
        let Some(plain) = plain.ok().filter(|_| !header.has_untimed) else { return false };
        let retries = &self.writer.log.retries;
        let key = RequestKey::of(header.tenant, signal, plain);
        if header.is_doubtful && retries.is_repeat(key, position, header.received_at) {
            return true;
        }
        let rejected = u32::try_from(header.rejections.len()).unwrap_or(u32::MAX);
        let receipt = Receipt { received: header.received, rejected, message: header.message.clone() };
        retries.remember(key, Known { position, received_at: header.received_at, receipt });
        false
    }

    /// The request of an entry, decompressed. It is paid for while it grows: an entry may have been compressed a
    /// thousandfold.
    fn plain_of(
        &mut self,
        header: &IngestEntry,
        request: &[u8],
        paid: &mut Paid<'_>,
    ) -> Result<Result<Vec<u8>, DecodeError>, Closed> {
        if header.coding == Coding::Snappy {
            let bytes = match snappy_bytes(request, REQUEST_BYTES_MAX) {
                Ok(bytes) => bytes,
                Err(error) => return Ok(Err(error.into())),
            };
            self.pay(paid, paid.bytes + bytes as u64)?;
            return Ok(unsnap(request, REQUEST_BYTES_MAX).map_err(DecodeError::from));
        }
        let mut plain = Vec::new();
        let mut inflater = Inflater::new(header.coding, REQUEST_BYTES_MAX);
        for piece in request.chunks(INFLATE_STEP_BYTES) {
            let mut input = piece;
            loop {
                let before = plain.capacity();
                match inflater.step(&mut input, &mut plain) {
                    Ok(wire::inflate::Step::NeedsInput) => break,
                    Ok(wire::inflate::Step::More) => {}
                    Err(error) => return Ok(Err(error.into())),
                }
                // The request itself is paid for, and a body that was not compressed is no longer than it.
                if plain.capacity() > before && plain.len() > request.len() {
                    let wanted = paid.bytes + (plain.capacity() - before) as u64;
                    self.pay(paid, wanted)?;
                }
            }
        }
        Ok(inflater.finish(&mut plain).map(|()| plain).map_err(DecodeError::from))
    }

    /// The request as an OTLP protobuf message.
    fn message_of(
        &mut self,
        header: &IngestEntry,
        plain: Vec<u8>,
        paid: &mut Paid<'_>,
    ) -> Result<Result<Vec<u8>, DecodeError>, Closed> {
        match header.format {
            Format::Protobuf | Format::RemoteWrite => Ok(Ok(plain)),
            Format::Json => {
                let growth = json_growth_bytes(paid.ingest.signal(), &plain);
                self.pay(paid, paid.bytes + growth)?;
                let mut message = Vec::with_capacity(usize::try_from(growth).unwrap_or(0) / 2);
                let read = wire::otlp_json::to_protobuf(&plain, &replay_limits(paid.ingest.signal()), &mut message);
                Ok(read.map(|_| message).map_err(DecodeError::from))
            }
        }
    }

    /// Reserves `to_bytes` in all. When the budget has no room, what waits in the step is stored first, which gives
    /// back the bytes of its bodies; then others get some time to finish.
    ///
    /// What was acknowledged is never refused: the memory may be held by requests that wait for this replay, or the
    /// records may have had a place before the restart only because their estimate was too low. So after one wait in
    /// vain the replay goes on, and what it holds beyond the budget shows as uncharged. It does so up to a share of the
    /// budget; beyond that it waits, because a process that the system kills would only begin again.
    fn pay(&mut self, paid: &mut Paid<'_>, to_bytes: u64) -> Result<(), Closed> {
        let budget: &MemoryBudget = paid.ingest.budget();
        paid.bytes = to_bytes;
        let mut waited = Duration::ZERO;
        loop {
            if paid.try_cover(budget) {
                return Ok(());
            }
            if !self.step.requests.is_empty() {
                self.store();
                continue;
            }
            let uncharged_bytes: u64 = self.writer.routes.iter().map(|route| route.destination.uncharged_bytes()).sum();
            let may_overdraw = uncharged_bytes < budget.limit_bytes() / OVERDRAFT_SHARE_OF_BUDGET;
            if may_overdraw && (!self.is_patient || waited >= paid.ingest.settings.replay_memory_wait) {
                self.is_patient = false;
                return Ok(());
            }
            if waited.is_zero() {
                tracing::warn!(
                    wanted_bytes = to_bytes,
                    limit_bytes = budget.limit_bytes(),
                    "replay waits for memory; raise memory.budget if this does not pass"
                );
            }
            if self.writer.log.queue.pause(MEMORY_PAUSE) {
                return Err(Closed);
            }
            waited += MEMORY_PAUSE;
        }
    }
}

/// What a request that is read back takes, and the part of it that the budget had room for.
struct Paid<'a> {
    ingest: &'a Ingest,
    reservation: Option<Reservation>,
    bytes: u64,
}

impl Paid<'_> {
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

/// Why an acknowledged request cannot be stored.
#[derive(Debug, thiserror::Error)]
enum DecodeError {
    #[error(transparent)]
    Wire(#[from] wire::WireError),
    #[error("{found} records are to be stored where {acknowledged} were acknowledged")]
    Count { found: usize, acknowledged: u32 },
}

fn check_count(found: usize, pending: &Pending) -> Result<(), DecodeError> {
    let acknowledged = pending.records;
    if found == acknowledged as usize { Ok(()) } else { Err(DecodeError::Count { found, acknowledged }) }
}

fn new_records(pending: Pending, batch: model::DecodedRecords) -> NewRecords {
    let Pending { position, tenant, received_at, rejected, records, head_bytes, mut reservation, message, .. } =
        pending;
    // The body is not needed any more; what stays charged is the decoded form.
    drop(message);
    if let Some(reservation) = &mut reservation {
        reservation.shrink_to(head_bytes);
    }
    let ordinals = (!rejected.is_empty()).then(|| kept_ordinals(records, &rejected));
    NewRecords { tenant, position, received: received_at, batch, ordinals, reservation }
}

/// The ordinals of the records that were not rejected.
fn kept_ordinals(kept_count: u32, rejected: &[u32]) -> Vec<u32> {
    let mut rejected = rejected.iter().copied().peekable();
    let mut kept = Vec::with_capacity(usize::try_from(kept_count).unwrap_or(0));
    let mut ordinal = 0u32;
    while kept.len() < kept_count as usize {
        if rejected.next_if_eq(&ordinal).is_none() {
            kept.push(ordinal);
        }
        ordinal += 1;
    }
    kept
}

fn drop_undecodable(ledger: &Ledger, position: u64, account: (TenantId, Telemetry), records: u64, error: &DecodeError) {
    let (tenant, signal) = account;
    let name = signal.name();
    tracing::error!(signal = name, position, tenant = %tenant, records, error = %error, "acknowledged records cannot be decoded");
    ledger.drop_records(tenant, signal, records, DropReason::Undecodable);
}

/// Limits of form only: which records are taken was decided when they were acknowledged.
fn replay_limits(signal: Telemetry) -> RecordLimits {
    RecordLimits {
        signal,
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: DEPTH_MAX,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    }
}

#[cfg(test)]
mod tests;
