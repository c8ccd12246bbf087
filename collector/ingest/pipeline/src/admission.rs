//! Turns a request into a durable entry: run its [`stages`], append it, and answer its sender.

mod default_masking;
mod gateways;
mod masking;
mod message;
mod stages;

use crate::entry::{IngestEntry, SeriesNote, entry_kind};
use crate::error::IngestError;
use crate::ledger::{Ledger, Protocol, RequestSums};
use crate::limits::{
    ATTRIBUTES_MAX, DEPTH_MAX, HOLD_BACK_SHARE_OF_BUDGET, KEPT_SHARE_OF_BUDGET, QUEUE_BYTES, QUEUE_SHARE_OF_BUDGET,
    RECORD_BYTES_MAX, RECORDS_MAX, SMALL_SHARE_OF_BUDGET, SPARED_SHARE_OF_BUDGET, WAITING_SHARE_OF_BUDGET,
};
use crate::log_consumer::LogConsumer;
use crate::outbox::BLANK_REQUEST;
use crate::pace::{Pacer, StoreState};
use crate::quota::{Cost, Quotas};
use crate::request::{Format, IngestRequest, Receipt, Submission};
use crate::retries::{Completion, KnownRequest, RequestKey, RetryStatus, Waiter};
use crate::series_limit::SeriesCapacity;
use crate::series_verdict::SeriesVerdict;
use crate::settings::IngestSettings;
use crate::store_queue::{DuplicateCheck, OnVerdict, PendingRequest};
use crate::telemetry_log::TelemetryLog;
use crate::tenant_directory::TenantDirectory;
use basics::{MemoryBudget, Reservation, TenantId, Timestamp};
use bytes::Bytes;
use codecs::gateways::Gateways;
use codecs::inflate::Coding;
use codecs::otlp::records::RecordLimits;
use codecs::span_marks::{OrphanedCalls, RecentCalls};
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::Telemetry;
use parking_lot::Mutex;
use record_store::{RecordStore, RetentionRules};
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use wal::NewEntry;

/// How far admission may run ahead of the store.
struct Pace {
    store: Arc<RecordStore>,
    /// Bytes of records in memory, not counting those that are being written to disk.
    head_bytes: u64,
    pacer: Pacer,
}

/// Admits the requests of one signal. Shared by all receivers.
pub struct Ingest {
    signal: Telemetry,
    log: Arc<TelemetryLog>,
    ledger: Arc<Ledger>,
    tenants: Arc<TenantDirectory>,
    budget: MemoryBudget,
    quotas: Arc<Quotas>,
    pub(crate) settings: IngestSettings,
    retention: RetentionRules,
    pace: Option<Pace>,
    series_capacity: Option<Arc<SeriesCapacity>>,
    recent_calls: Arc<Mutex<RecentCalls>>,
    gateways: Arc<Gateways>,
    /// For logs: the admission of the spans that are made of access logs.
    spans: OnceLock<Arc<Ingest>>,
    /// A store writer takes from the queue, so a small request can be answered once its records are searchable.
    is_fed: bool,
}

impl Ingest {
    /// Connects the log, the ledger and the memory budget. Nothing runs yet.
    pub fn new(
        signal: impl Into<Telemetry>,
        log: Arc<TelemetryLog>,
        ledger: Arc<Ledger>,
        tenants: Arc<TenantDirectory>,
        budget: MemoryBudget,
        settings: IngestSettings,
    ) -> Ingest {
        let quotas = Arc::new(Quotas::new(settings.quotas.clone(), tenants.clone()));
        Ingest {
            signal: signal.into(),
            log,
            ledger,
            tenants,
            budget,
            quotas,
            retention: RetentionRules::uniform(settings.retention),
            gateways: Arc::new(Gateways::new(settings.client_header.as_deref())),
            spans: OnceLock::new(),
            settings,
            pace: None,
            series_capacity: None,
            recent_calls: Arc::default(),
            is_fed: false,
        }
    }

    /// The admission of another signal, with its own retention. Log, ledger, tenants, memory and quotas are shared.
    pub fn sibling(&self, signal: impl Into<Telemetry>, retention: RetentionRules) -> Ingest {
        Ingest {
            signal: signal.into(),
            log: self.log.clone(),
            ledger: self.ledger.clone(),
            tenants: self.tenants.clone(),
            budget: self.budget.clone(),
            quotas: self.quotas.clone(),
            settings: self.settings.clone(),
            gateways: self.gateways.clone(),
            spans: OnceLock::new(),
            retention,
            pace: None,
            series_capacity: None,
            recent_calls: Arc::default(),
            is_fed: false,
        }
    }

    /// The signal that is admitted here.
    pub fn signal(&self) -> Telemetry {
        self.signal
    }

    /// Paces admission to a store: while records are written to disk, at most `head_bytes` of new ones are admitted.
    pub fn paced_by(mut self, store: Arc<RecordStore>, head_bytes: u64) -> Ingest {
        self.pace = Some(Pace { store, head_bytes, pacer: Pacer::default() });
        self.feeding()
    }

    /// Tells senders of metrics when these stores drop points at a limit of series.
    pub fn limited_by(mut self, fleet: Arc<LiveSeries>, history: Arc<MetricStore>) -> Ingest {
        self.series_capacity = Some(Arc::new(SeriesCapacity::new(fleet, history)));
        self.feeding()
    }

    /// Declares that a store writer takes this signal's requests from the queue.
    pub fn feeding(mut self) -> Ingest {
        self.is_fed = true;
        self
    }

    /// The write-ahead log, which all signals share.
    pub fn log(&self) -> &Arc<TelemetryLog> {
        &self.log
    }

    /// The handle of this signal's store on the log.
    pub fn consumer(&self) -> LogConsumer {
        LogConsumer::new(self.log.clone(), self.signal)
    }

    /// True until the entries of the previous run are stored again.
    pub fn is_replaying(&self) -> bool {
        self.log.is_replaying()
    }

    /// True while the store lags behind what was acknowledged. A receiver then waits a little before it submits a
    /// request, so that senders are slowed rather than refused; after that wait the response is
    /// [`IngestError::StoreBusy`].
    ///
    /// A store that cannot write to disk at all does not slow senders: acknowledged data is safe in the log, and the
    /// memory budget decides when to refuse.
    pub fn is_store_behind(&self) -> bool {
        // During a replay requests wait behind it, up to their share of the memory budget.
        let queued_bytes = if self.is_replaying() { 0 } else { self.log.queue.bytes(self.signal) };
        let limit_bytes = self.budget.limit_bytes();
        let is_queue_long = queued_bytes >= QUEUE_BYTES.min(limit_bytes / QUEUE_SHARE_OF_BUDGET);
        // A seal that is under way frees memory soon, so senders wait for it instead of being refused.
        let is_sealing = self.pace.as_ref().is_some_and(|pace| pace.store.parts().is_sealing());
        let is_memory_short = self.budget.free_bytes() < limit_bytes / HOLD_BACK_SHARE_OF_BUDGET;
        is_queue_long || (is_sealing && is_memory_short) || self.is_sealing_behind()
    }

    pub(crate) fn is_sealing_behind(&self) -> bool {
        self.pace.as_ref().is_some_and(|pace| pace.store.is_sealing_behind(pace.head_bytes))
    }

    /// How long a request of `bytes` waits before it is submitted, so that all senders share the wait for the disk.
    /// `None` for a small request of a low-volume tenant, which does not wait even while the store is behind.
    pub fn turn(&self, tenant: TenantId, bytes: u64) -> Option<Duration> {
        let Some(Pace { store, head_bytes, pacer }) = &self.pace else { return Some(Duration::ZERO) };
        // Head sizes are far below 2^53, so the conversion is exact.
        let state = StoreState {
            is_sealing: store.parts().is_sealing(),
            sealed: store.sealed(),
            head_bytes: store.parts().active_stats().memory_bytes as f64,
            head_bytes_max: *head_bytes as f64,
        };
        let now = self.log.clock.monotonic();
        let wait = pacer.wait(bytes, state, now);
        (!pacer.exempts(tenant, bytes, *head_bytes, now)).then_some(wait)
    }

    /// Counts a request whose wait for the store timed out.
    pub fn refuse_store_busy(&self, tenant: TenantId, bytes: u64) -> IngestError {
        refused(&self.ledger, (tenant, self.signal), bytes, IngestError::StoreBusy)
    }

    /// Admits a request. `done` is called exactly once: immediately with an error or the response to a retry, or from the
    /// log's writer thread when the request is durable or the write has failed. It must be quick.
    pub fn admit(&self, request: IngestRequest, done: impl FnOnce(Result<Receipt, IngestError>) + Send + 'static) {
        self.admit_as(Submission::from_format(request.format), request, Box::new(done));
    }

    /// Like [`Ingest::admit`], for a request that was translated from another protocol.
    pub fn admit_as(
        &self,
        submission: Submission,
        request: IngestRequest,
        done: Box<dyn FnOnce(Result<Receipt, IngestError>) + Send>,
    ) {
        let tenant = request.tenant;
        let bytes = request.plain.len() as u64;
        let received_at = self.log.clock.now();
        let key = RequestKey::new(tenant, self.signal, &request.plain);
        let reports_each_record = submission.protocol.reports_each_record();
        // Which records were rejected is not remembered, so such a retry is recognised only after its validation.
        let status = match reports_each_record {
            true => RetryStatus::First { done, may_be_duplicate: false },
            false => self.log.retries.look_up(key, received_at, Waiter { done, bytes }),
        };
        let Some((done, _)) = self.first(tenant, bytes, status) else { return };
        let mut prepared = match self.prepare(request, submission.protocol, received_at) {
            Ok(prepared) => prepared,
            Err(error) if !submission.is_last_attempt && error.class().is_retryable() => return done(Err(error)),
            Err(error) => return done(Err(refused(&self.ledger, (tenant, self.signal), bytes, error))),
        };
        prepared.sums.protocol = Some(submission.protocol);
        if prepared.is_empty {
            // Nothing is left to store, so nothing has to be durable.
            self.ledger.acknowledge(tenant, self.signal, prepared.receipt.received, &prepared.sums);
            return done(Ok(prepared.receipt));
        }
        if prepared.entry.has_untimed {
            // Such a request cannot be recognised as a retry: sent twice, it means two records.
            return self.append(prepared, None, done);
        }
        let earlier = match prepared.masked_key {
            Some(masked_key) => self.log.retries.look_up(masked_key, received_at, Waiter { done, bytes }),
            None => RetryStatus::First { done, may_be_duplicate: false },
        };
        let status = match earlier {
            RetryStatus::First { done, may_be_duplicate } => {
                // The replay may find the masked form and end between the two look-ups.
                prepared.entry.may_be_duplicate = may_be_duplicate;
                self.log.retries.begin(key, received_at, Waiter { done, bytes })
            }
            // The previous run took it, and only its masked form is known.
            known => known,
        };
        let status = match status {
            // The limits have changed, and accept records that the original lost. Storing the others twice is the lesser harm.
            RetryStatus::Answered { done, receipt, .. }
                if reports_each_record && receipt.rejected > prepared.receipt.rejected =>
            {
                return self.append(prepared, None, done);
            }
            RetryStatus::Answered { done, position, .. } if reports_each_record => {
                RetryStatus::Answered { done, receipt: prepared.receipt.clone(), position }
            }
            other => other,
        };
        match self.first(tenant, bytes, status) {
            Some((done, may_be_duplicate)) => {
                prepared.entry.may_be_duplicate |= may_be_duplicate;
                self.append(prepared, Some(key), done);
            }
            // An identical request overtook this one.
            None => self.quotas.give_back(tenant, prepared.cost),
        }
    }

    /// Returns `done`, and whether it is in doubt, if the request is not a retry. Otherwise arranges for the retry to
    /// be answered.
    fn first(&self, tenant: TenantId, bytes: u64, status: RetryStatus) -> Option<(Completion, bool)> {
        match status {
            RetryStatus::First { done, may_be_duplicate } => return Some((done, may_be_duplicate)),
            RetryStatus::Answered { done, receipt, position } => {
                self.ledger.retry(tenant, self.signal);
                self.log.when_safe(tenant, position, move |is_safe| done(receipt_outcome(&receipt, is_safe)));
            }
            RetryStatus::Waits => {}
            RetryStatus::Crowded { done } => {
                done(Err(refused(&self.ledger, (tenant, self.signal), bytes, IngestError::RetriesWait)));
            }
        }
        None
    }

    /// Appends a request of metrics that holds none, so that the next seal of metrics has a new position.
    pub fn append_blank(&self) {
        if let Some(prepared) = self.prepare_blank() {
            self.append(prepared, None, Box::new(drop));
        }
    }

    /// Makes a verdict durable, and then answers its sender. If the log refuses the verdict, the sender is answered anyway, and a
    /// replay stores the dropped points too.
    pub(crate) fn append_verdict(&self, verdict: SeriesVerdict, on_verdict: OnVerdict) {
        let Some(mut prepared) = self.prepare_blank() else { return on_verdict(Some(&verdict)) };
        prepared.entry.series = Some(SeriesNote::Verdict(verdict.clone()));
        self.append(prepared, None, Box::new(move |_| on_verdict(Some(&verdict))));
    }

    /// Appends the result of [`LiveSeries::needed_sides`], which the store writer then counts. Does nothing while the memory or the
    /// log is full; the calls keep waiting then. Call it on the admission of metrics.
    pub fn append_remote_sides(&self, tenant: TenantId, sides: Vec<u8>) {
        // The entry has a copy.
        let Some(memory) = self.budget.try_reserve(2 * sides.len() as u64) else { return };
        let Some(mut prepared) = self.prepare_blank() else { return };
        let sides = Bytes::from(sides);
        prepared.entry.series = Some(SeriesNote::RemoteSides(tenant, sides.clone()));
        prepared.pending.remote_sides = Some((tenant, sides));
        prepared.pending.reservation = Some(memory);
        self.append(prepared, None, Box::new(drop));
    }

    fn prepare_blank(&self) -> Option<PreparedRequest> {
        let reservation = self.budget.try_reserve(0)?;
        if self.signal != Telemetry::Metrics {
            return None;
        }
        let tenant = TenantId::SELF;
        let plain = Bytes::from_static(BLANK_REQUEST);
        let format = Format::Protobuf;
        let coding = Coding::Identity;
        let raw = vec![plain.clone()];
        let request = IngestRequest { tenant, format, coding, raw, plain, reservation };
        let mut prepared = self.prepare(request, Protocol::Otlp, self.log.clock.now()).ok()?;
        prepared.entry.has_untimed = true;
        Some(prepared)
    }

    /// The largest request body that can be admitted, in bytes.
    pub fn request_bytes_max(&self) -> u64 {
        self.settings.effective_request_bytes_max(self.budget.limit_bytes())
    }

    /// The memory budget that requests are charged to.
    pub fn budget(&self) -> &MemoryBudget {
        &self.budget
    }

    /// The current time.
    pub fn now(&self) -> Timestamp {
        self.log.clock.now()
    }

    /// The loss ledger.
    pub fn ledger(&self) -> &Arc<Ledger> {
        &self.ledger
    }

    /// How long the records of this signal are kept.
    pub fn retention(&self) -> &RetentionRules {
        &self.retention
    }

    /// The times that a tenant's records may have if they are received at `received_at`.
    pub fn accepted_times(&self, tenant: TenantId, received_at: Timestamp) -> RangeInclusive<Timestamp> {
        let RecordLimits { oldest, newest, .. } = self.limits(tenant, received_at);
        oldest..=newest
    }

    /// The names and ids of the tenants.
    pub fn tenants(&self) -> &Arc<TenantDirectory> {
        &self.tenants
    }

    /// Appends a request to the log. `key` is the one given to [`Retries::begin`](crate::retries::Retries::begin), if
    /// that was called.
    fn append(&self, prepared: PreparedRequest, key: Option<RequestKey>, done: Completion) {
        let PreparedRequest { orphans, sums, masked_key, entry, raw, mut pending, cost, receipt, spans, .. } = prepared;
        let mut slices = Vec::with_capacity(raw.len() + 1);
        slices.push(Bytes::from(entry.encode_header()));
        slices.extend(raw);
        pending.entry_bytes = slices.iter().map(|slice| slice.len() as u64).sum();
        let tenant = pending.tenant;
        let bytes = pending.message.len() as u64;
        let is_read_at_once = sums.protocol == Some(Protocol::Rule);
        let booking = match key {
            Some(key) if entry.may_be_duplicate => {
                pending.duplicate_check =
                    Some(DuplicateCheck { key: masked_key.unwrap_or(key), received: receipt.received, sums });
                None
            }
            _ => Some(sums),
        };
        // Without a store, or during a replay, the request would not be stored soon.
        let is_replaying = self.log.retries.is_replaying();
        let is_fed = self.is_fed && !is_replaying;
        if let Some(claim) = &mut pending.claim {
            claim.is_behind_replay = is_replaying;
        }
        let in_flight = InFlightRequest {
            signal: self.signal,
            ledger: self.ledger.clone(),
            log: self.log.clone(),
            tenant,
            bytes,
            key,
            masked_key,
            is_read_at_once,
        };
        let quotas = self.quotas.clone();
        let recent_calls = self.recent_calls.clone();
        // The response can be given in two ways, which share it: later by the log, or immediately when the log refuses
        // the entry (it then drops its callback without calling it).
        let responder = Arc::new(parking_lot::Mutex::new(Some((in_flight, done))));
        let later = responder.clone();
        let new_entry = NewEntry { kind: entry_kind(self.signal), slices };
        let for_bucket = self.log.outbox.get().map(|outbox| (outbox.clone(), new_entry.clone()));
        let when_written: wal::Completion = Box::new(move |result: Result<wal::Position, wal::WalError>| {
            let Some((in_flight, done)) = take(&later) else { return };
            match result {
                Ok(position) => {
                    if let Some((outbox, entry)) = for_bucket {
                        outbox.note_durable(position.0, tenant, entry);
                    }
                    match &booking {
                        Some(sums) => in_flight.ledger.acknowledge(tenant, in_flight.signal, receipt.received, sums),
                        None => in_flight.ledger.duplicate_check(tenant, in_flight.signal, receipt.received),
                    }
                    if let Some(orphans) = orphans {
                        recent_calls.lock().remember(orphans, pending.received_at);
                    }
                    let pending = PendingRequest { position: position.0, ..pending };
                    queue_durable(in_flight, pending, receipt, done, is_fed);
                }
                Err(error) => {
                    quotas.give_back(tenant, cost);
                    in_flight.refuse(done, error.into());
                }
            }
        });
        let taken = match spans {
            Some(spans) => {
                self.append_derived(*spans).and_then(|()| Ok(self.log.wal.append_companion(new_entry, when_written)?))
            }
            None => self.log.wal.append(new_entry, when_written).map_err(IngestError::from),
        };
        if let Err(error) = taken
            && let Some((in_flight, done)) = take(&responder)
        {
            self.quotas.give_back(tenant, cost);
            in_flight.refuse(done, error);
        }
    }

    pub(crate) fn limits(&self, tenant: TenantId, received_at: Timestamp) -> RecordLimits {
        RecordLimits {
            signal: self.signal,
            records_max: RECORDS_MAX,
            record_bytes_max: RECORD_BYTES_MAX,
            attributes_max: ATTRIBUTES_MAX,
            depth_max: DEPTH_MAX,
            // Service and level are not known before a record is decoded.
            oldest: received_at.saturating_sub(self.retention.for_tenant(tenant).longest()),
            newest: received_at.saturating_add(self.settings.ahead_max),
        }
    }

    /// The memory that a request can expect to get at some time.
    fn obtainable_bytes(&self) -> u64 {
        let limit_bytes = self.budget.limit_bytes();
        limit_bytes - limit_bytes / KEPT_SHARE_OF_BUDGET
    }

    pub(crate) fn grow(&self, reservation: &mut Reservation, to_bytes: u64) -> Result<(), IngestError> {
        let limit_bytes = self.budget.limit_bytes();
        let obtainable_bytes = self.obtainable_bytes();
        let too_large = IngestError::TooLargeForBudget { needed_bytes: to_bytes, limit_bytes: obtainable_bytes };
        if to_bytes > limit_bytes {
            return Err(too_large);
        }
        if self.is_replaying() && self.log.queue.reserved_bytes() >= limit_bytes / WAITING_SHARE_OF_BUDGET {
            return Err(IngestError::Memory { limit_bytes });
        }
        let spared = to_bytes.min((limit_bytes - to_bytes) / SPARED_SHARE_OF_BUDGET);
        let is_small = to_bytes <= Reservation::SMALL_BYTES.min(limit_bytes / SMALL_SHARE_OF_BUDGET);
        let leaves_capacity =
            is_small || to_bytes.saturating_sub(reservation.bytes()) + spared <= self.budget.free_bytes();
        if leaves_capacity && reservation.try_grow_to(to_bytes) {
            Ok(())
        } else if to_bytes > obtainable_bytes {
            Err(too_large)
        } else {
            Err(IngestError::Memory { limit_bytes })
        }
    }
}

/// Queues a durable request for the store. Responds at once, unless the response must wait for the store writer's verdict.
fn queue_durable(
    in_flight: InFlightRequest,
    pending: PendingRequest,
    receipt: Receipt,
    done: Completion,
    is_fed: bool,
) {
    let position = pending.position;
    // The request is remembered before it can be sealed, because a seal saves the remembered requests.
    let known = in_flight.known(position, pending.received_at, &receipt);
    // The store writer may still drop points of metrics, and a retry must be told of them too.
    let waiters = if pending.claim.is_some() {
        in_flight.remember(known);
        None
    } else {
        Some(in_flight.end(Some(known)))
    };
    let log = in_flight.log.clone();
    let is_read_at_once = in_flight.is_read_at_once;
    let on_verdict = move |verdict: Option<&SeriesVerdict>| {
        let receipt = in_flight.amend(receipt, verdict);
        let waiters = waiters.unwrap_or_else(|| in_flight.end(None));
        respond_when_safe(in_flight, position, receipt, done, waiters);
    };
    let may_reach_limit = pending.claim.as_ref().is_some_and(|claim| claim.may_reach_limit);
    if is_fed && (may_reach_limit || is_read_at_once || log.queue.stores_at_once(&pending)) {
        log.queue.push(PendingRequest { on_verdict: Some(Box::new(on_verdict)), ..pending });
    } else {
        log.queue.push(pending);
        on_verdict(None);
    }
}

/// Responds to a request and its waiting retries once the log has decided whether its entry is safe.
fn respond_when_safe(
    in_flight: InFlightRequest,
    position: u64,
    receipt: Receipt,
    done: Completion,
    waiters: Vec<Waiter>,
) {
    in_flight.log.clone().when_safe(in_flight.tenant, position, move |is_safe| {
        done(receipt_outcome(&receipt, is_safe));
        in_flight.respond(waiters, &receipt, is_safe);
    });
}

struct PreparedRequest {
    is_empty: bool,
    sums: RequestSums,
    /// Identifies the request after a restart, if it was masked or otherwise rewritten.
    masked_key: Option<RequestKey>,
    entry: IngestEntry,
    /// The body of the entry.
    raw: Vec<Bytes>,
    pending: PendingRequest,
    /// For spans: the calls that a later request may report again.
    orphans: Option<OrphanedCalls>,
    /// For logs: the spans of their access logs.
    spans: Option<Box<PreparedRequest>>,
    /// What it was charged for.
    cost: Cost,
    receipt: Receipt,
}

/// A request that was submitted to the log, and whose response its retries may be waiting for.
struct InFlightRequest {
    signal: Telemetry,
    ledger: Arc<Ledger>,
    log: Arc<TelemetryLog>,
    tenant: TenantId,
    bytes: u64,
    key: Option<RequestKey>,
    masked_key: Option<RequestKey>,
    /// The response waits until queries have the records, because the next rule may read them.
    is_read_at_once: bool,
}

impl InFlightRequest {
    /// What its retries are answered from.
    fn known(&self, position: u64, received_at: Timestamp, receipt: &Receipt) -> KnownRequest {
        KnownRequest { position, received_at, receipt: receipt.clone(), masked_key: self.masked_key.map(Box::new) }
    }

    /// Remembers the response, and lets retries keep waiting.
    fn remember(&self, known: KnownRequest) {
        if let Some(key) = self.key {
            self.log.retries.remember_begun(key, known);
        }
    }

    /// Remembers the response, if one is given, and returns the retries that wait for it.
    fn end(&self, known: Option<KnownRequest>) -> Vec<Waiter> {
        self.key.map_or_else(Vec::new, |key| self.log.retries.end(key, known))
    }

    /// Adds dropped points to the response, also for later retries.
    fn amend(&self, mut receipt: Receipt, verdict: Option<&SeriesVerdict>) -> Receipt {
        if let Some(verdict) = verdict {
            verdict.amend(&mut receipt);
            if let Some(key) = self.key {
                self.log.retries.amend(key, &receipt);
            }
        }
        receipt
    }

    fn respond(&self, waiters: Vec<Waiter>, receipt: &Receipt, is_safe: bool) {
        for waiter in waiters {
            self.ledger.retry(self.tenant, self.signal);
            (waiter.done)(receipt_outcome(receipt, is_safe));
        }
    }

    /// Refuses the request and the retries that wait for its response.
    fn refuse(&self, done: Completion, error: IngestError) {
        let reason = error.refuse_reason();
        let waiters = self.end(None);
        done(Err(refused(&self.ledger, (self.tenant, self.signal), self.bytes, error)));
        for Waiter { done, bytes } in waiters {
            done(Err(refused(&self.ledger, (self.tenant, self.signal), bytes, IngestError::FirstRefused(reason))));
        }
    }
}

/// The response to a request that is durable on this disk. See [`TelemetryLog::when_safe`].
fn receipt_outcome(receipt: &Receipt, is_safe: bool) -> Result<Receipt, IngestError> {
    if is_safe { Ok(receipt.clone()) } else { Err(IngestError::Unpublished) }
}

fn take<T>(shared: &parking_lot::Mutex<Option<T>>) -> Option<T> {
    shared.lock().take()
}

fn refused(ledger: &Ledger, account: (TenantId, Telemetry), bytes: u64, error: IngestError) -> IngestError {
    let (tenant, signal) = account;
    ledger.refuse(tenant, signal, bytes, error.refuse_reason());
    error
}

#[cfg(test)]
mod tests;
