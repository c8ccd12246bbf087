//! From a request to a durable entry: survey, reserve, ask the quota, append, answer.

use crate::entry::{IngestEntry, entry_kind};
use crate::error::IngestError;
use crate::ledger::{Ledger, RejectedSums};
use crate::limits::{
    ATTRIBUTES_MAX, DEPTH_MAX, IngestSettings, MESSAGE_BYTES_MAX, QUEUE_BYTES, RECORD_BYTES_MAX, RECORDS_MAX,
    SPARED_SHARE_OF_BUDGET,
};
use crate::log_consumer::LogConsumer;
use crate::pace::{Pacer, StoreState};
use crate::quota::{Cost, Quotas};
use crate::retries::{Done, Known, RequestKey, Standing, Waiter};
use crate::store_queue::{Doubt, Pending};
use crate::telemetry_log::TelemetryLog;
use crate::tenant_directory::TenantDirectory;
use basics::{MemoryBudget, Reservation, TenantId, Timestamp};
use bytes::Bytes;
use model::Telemetry;
use signals::RecordStore;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;
use wal::NewEntry;
use wire::inflate::Coding;
use wire::otlp::records::{RecordLimits, Rejection, Survey, SurveyNotes};

/// How a body is written down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Format {
    /// The OTLP message in protobuf.
    Protobuf,
    /// The OTLP message in its JSON mapping.
    Json,
    /// Series as Prometheus writes them to others, version 1.0. Only metrics come like this.
    RemoteWrite,
}

/// A request as a face hands it in: read, inflated, and paid for.
pub struct IngestRequest {
    /// Whose it is.
    pub tenant: TenantId,
    /// The body's format.
    pub format: Format,
    /// The compression of `raw`.
    pub coding: Coding,
    /// The body as received, in pieces.
    pub raw: Vec<Bytes>,
    /// The body decompressed. Without compression the same memory as the single piece of `raw`.
    pub plain: Bytes,
    /// Memory reserved for `raw` and `plain`.
    pub reservation: Reservation,
}

/// What the sender hears.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    /// Records counted in the request.
    pub received: u32,
    /// Records that are not taken; the sender must not send them again.
    pub rejected: u32,
    /// Why records were rejected, or what else the sender should know; empty when there is nothing to say.
    pub message: String,
}

/// How far the way in may run ahead of the store.
struct Pace {
    store: Arc<RecordStore>,
    /// Bytes of records in memory beside those that are being written to disk.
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
    pace: Option<Pace>,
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
        Ingest { signal: signal.into(), log, ledger, tenants, budget, quotas, settings, pace: None, is_fed: false }
    }

    /// The admission of another signal, with its own retention. Log, ledger, tenants, memory and quotas are shared.
    pub fn sibling(&self, signal: impl Into<Telemetry>, retention: Duration) -> Ingest {
        Ingest {
            signal: signal.into(),
            log: self.log.clone(),
            ledger: self.ledger.clone(),
            tenants: self.tenants.clone(),
            budget: self.budget.clone(),
            quotas: self.quotas.clone(),
            settings: IngestSettings { retention, ..self.settings.clone() },
            pace: None,
            is_fed: false,
        }
    }

    /// What comes in here.
    pub fn signal(&self) -> Telemetry {
        self.signal
    }

    /// The same, held to the pace of a store: while records are written to disk, at most `head_bytes` of others are taken
    /// into memory.
    pub fn paced_by(mut self, store: Arc<RecordStore>, head_bytes: u64) -> Ingest {
        self.pace = Some(Pace { store, head_bytes, pacer: Pacer::default() });
        self.feeding()
    }

    /// The same with a writer behind it that feeds a store.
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

    /// True while the store is behind what was acknowledged. Who has a request at the door waits a little before it hands it
    /// in, so that senders are slowed instead of turned away; after that [`IngestError::StoreBusy`] is the answer.
    ///
    /// A store that cannot write to disk at all holds nobody back: what is acknowledged is safe in the log, and the
    /// memory budget says when no more can be taken.
    pub fn is_store_behind(&self) -> bool {
        // During a replay requests wait behind it, up to the memory budget.
        let is_queue_long = self.log.queue.bytes(self.signal) >= QUEUE_BYTES && !self.is_replaying();
        is_queue_long || self.is_sealing_behind()
    }

    pub(crate) fn is_sealing_behind(&self) -> bool {
        self.pace.as_ref().is_some_and(|pace| pace.store.is_sealing_behind(pace.head_bytes))
    }

    /// How long a request of `bytes` waits before it is handed in, so that the wait for the disk is shared out among all senders.
    /// `None` for a small request of a tenant that sends little: it does not wait even while the store is behind.
    pub fn turn_of(&self, tenant: TenantId, bytes: u64) -> Option<Duration> {
        let Some(Pace { store, head_bytes, pacer }) = &self.pace else { return Some(Duration::ZERO) };
        // Sizes of heads are far below what a double counts exactly.
        let counted = |bytes: u64| bytes as f64;
        let state = StoreState {
            is_sealing: store.parts().is_sealing(),
            sealed: store.sealed(),
            head_bytes: counted(store.parts().active_stats().memory_bytes),
            head_bytes_max: counted(*head_bytes),
        };
        let now = self.log.clock.monotonic();
        let wait = pacer.wait(bytes, state, now);
        (!pacer.exempts((tenant, bytes), *head_bytes, now)).then_some(wait)
    }

    /// Counts a request that waited in vain for the store.
    pub fn refuse_store_busy(&self, tenant: TenantId, bytes: u64) -> IngestError {
        refused(&self.ledger, (tenant, self.signal), bytes, IngestError::StoreBusy)
    }

    /// Takes a request in. `done` is called exactly once: at once with an error or the answer to a retry, or from the log's
    /// writer thread when the request is durable (or could not be made so). It must be quick.
    pub fn admit(&self, request: IngestRequest, done: impl FnOnce(Result<Receipt, IngestError>) + Send + 'static) {
        let tenant = request.tenant;
        let bytes = request.plain.len() as u64;
        let received_at = self.log.clock.now();
        let key = RequestKey::of(tenant, self.signal, &request.plain);
        let standing = self.log.retries.look_up(key, received_at, Waiter { done: Box::new(done), bytes });
        let Some((done, _)) = self.first(tenant, bytes, standing) else { return };
        let mut prepared = match self.prepare(request, received_at) {
            Ok(prepared) => prepared,
            Err(error) => return done(Err(refused(&self.ledger, (tenant, self.signal), bytes, error))),
        };
        if prepared.pending.records == 0 {
            // Nothing is left to store, so nothing has to be durable.
            self.ledger.acknowledge(tenant, self.signal, prepared.receipt.received, &prepared.rejected_sums);
            return done(Ok(prepared.receipt));
        }
        if prepared.entry.has_untimed {
            // Sent twice it means two records.
            return self.append(prepared, None, done);
        }
        let standing = self.log.retries.begin(key, received_at, Waiter { done, bytes });
        match self.first(tenant, bytes, standing) {
            Some((done, is_doubtful)) => {
                prepared.entry.is_doubtful = is_doubtful;
                self.append(prepared, Some(key), done);
            }
            // The same request overtook this one.
            None => self.quotas.give_back(tenant, prepared.cost),
        }
    }

    /// Hands `done` back when the request is the first of its kind, and whether that is in doubt; else sees to the answer.
    fn first(&self, tenant: TenantId, bytes: u64, standing: Standing) -> Option<(Done, bool)> {
        match standing {
            Standing::First { done, is_doubtful } => return Some((done, is_doubtful)),
            Standing::Answered { done, receipt } => {
                self.ledger.retry(tenant, self.signal);
                done(Ok(receipt));
            }
            Standing::Waits => {}
            Standing::Crowded { done } => {
                done(Err(refused(&self.ledger, (tenant, self.signal), bytes, IngestError::RetriesWait)));
            }
        }
        None
    }

    /// The largest request body in bytes that has a chance.
    pub fn request_bytes_max(&self) -> u64 {
        self.settings.effective_request_bytes_max(self.budget.limit_bytes())
    }

    /// The memory budget that requests are charged to.
    pub fn budget(&self) -> &MemoryBudget {
        &self.budget
    }

    /// The loss ledger.
    pub fn ledger(&self) -> &Arc<Ledger> {
        &self.ledger
    }

    /// Names and numbers of the tenants.
    pub fn tenants(&self) -> &Arc<TenantDirectory> {
        &self.tenants
    }

    fn prepare(&self, request: IngestRequest, received_at: Timestamp) -> Result<Prepared, IngestError> {
        if self.log.is_stopping() {
            return Err(IngestError::Stopping);
        }
        self.log.check_share(self.signal)?;
        let IngestRequest { tenant, format, coding, raw, plain, mut reservation } = request;
        let plain_bytes = plain.len() as u64;
        let limits = self.limits(received_at);
        let (message, survey, json_remarks) = match format {
            Format::Protobuf => {
                let survey = wire::otlp::records::survey(&plain, &limits, received_at)?;
                (plain, survey, Vec::new())
            }
            Format::RemoteWrite => {
                let survey = wire::remote_write::survey(&plain, &limits)?;
                (plain, survey, Vec::new())
            }
            Format::Json => {
                let held = reservation.bytes();
                self.grow(&mut reservation, held + json_growth_bytes(self.signal, &plain))?;
                let mut message = Vec::new();
                let notes = wire::otlp_json::to_protobuf(&plain, &limits, &mut message)?;
                let mut survey = wire::otlp::records::survey(&message, &limits, received_at)?;
                survey.notes.invalid_trace_ids += notes.invalid_trace_ids;
                survey.notes.invalid_span_ids += notes.invalid_span_ids;
                (Bytes::from(message), survey, json_remarks(notes.replaced_texts, notes.warnings))
            }
        };
        let held = reservation.bytes();
        self.grow(&mut reservation, held + survey.head_bytes)?;
        // Last of all that can refuse before the log does, so that only what is about to be kept is charged.
        let cost = Cost { bytes: plain_bytes, records: u64::from(survey.received) };
        self.quotas.take(tenant, cost, self.log.clock.monotonic())?;

        let receipt = receipt(self.signal, &survey, &json_remarks);
        let rejected: Vec<u32> = survey.rejected.iter().map(|rejection| rejection.ordinal).collect();
        let rejected_sums = survey.rejected.iter().map(|rejection| rejection.reason.name()).collect();
        let entry = IngestEntry {
            tenant,
            format,
            coding,
            received_at,
            received: survey.received,
            head_bytes: survey.head_bytes,
            rejections: survey.rejected,
            message: receipt.message.clone(),
            has_untimed: survey.has_untimed,
            is_doubtful: false,
        };
        let pending = Pending {
            signal: self.signal,
            position: 0,
            entry_bytes: 0,
            tenant,
            received_at,
            is_remote_write: format == Format::RemoteWrite,
            message,
            records: survey.received.saturating_sub(receipt.rejected),
            rejected,
            head_bytes: survey.head_bytes,
            reservation: Some(reservation),
            doubt: None,
            answer: None,
        };
        Ok(Prepared { rejected_sums, entry, raw, pending, cost, receipt })
    }

    /// Hands a request to the log. `key` is what [`Retries::begin`](crate::retries::Retries::begin) was called with, when it was.
    fn append(&self, prepared: Prepared, key: Option<RequestKey>, done: Done) {
        let Prepared { rejected_sums, entry, raw, mut pending, cost, receipt } = prepared;
        let mut slices = Vec::with_capacity(raw.len() + 1);
        slices.push(Bytes::from(entry.encode_header()));
        slices.extend(raw);
        pending.entry_bytes = slices.iter().map(|slice| slice.len() as u64).sum();
        let (tenant, bytes) = (pending.tenant, pending.message.len() as u64);
        let booking = match key.filter(|_| entry.is_doubtful) {
            Some(key) => {
                pending.doubt = Some(Doubt { key, received: receipt.received, rejected_sums });
                None
            }
            None => Some(rejected_sums),
        };
        // Without a store, or behind a replay, nobody would come to it soon.
        let is_fed = self.is_fed && !self.log.retries.is_replaying();
        let asked =
            Asked { signal: self.signal, ledger: self.ledger.clone(), log: self.log.clone(), tenant, bytes, key };
        let quotas = self.quotas.clone();
        // The answer is shared between the two ways it can be given: by the log later, or at once when the log
        // does not even take the entry (it then drops its callback uncalled).
        let answer = Arc::new(std::sync::Mutex::new(Some((asked, done))));
        let later = answer.clone();
        let on_durable = move |result: Result<wal::Position, wal::WalError>| {
            let Some((asked, done)) = take(&later) else { return };
            match result {
                Ok(position) => {
                    match &booking {
                        Some(sums) => asked.ledger.acknowledge(tenant, asked.signal, receipt.received, sums),
                        None => asked.ledger.doubt(tenant, asked.signal, receipt.received),
                    }
                    let received_at = pending.received_at;
                    // Known before it can be sealed: a seal writes down what is known.
                    let waiters = asked.end(position.0, received_at, &receipt);
                    let log = asked.log.clone();
                    let answer = move || {
                        done(Ok(receipt.clone()));
                        asked.answer(waiters, &receipt);
                    };
                    let pending = Pending { position: position.0, ..pending };
                    if is_fed && log.queue.stores_at_once(&pending) {
                        log.queue.push(Pending { answer: Some(Box::new(answer)), ..pending });
                    } else {
                        log.queue.push(pending);
                        answer();
                    }
                }
                Err(error) => {
                    quotas.give_back(tenant, cost);
                    asked.refuse(done, error.into());
                }
            }
        };
        let taken = self.log.wal.append(NewEntry { kind: entry_kind(self.signal), slices }, Box::new(on_durable));
        if let Err(error) = taken
            && let Some((asked, done)) = take(&answer)
        {
            self.quotas.give_back(tenant, cost);
            asked.refuse(done, error.into());
        }
    }

    fn limits(&self, received_at: Timestamp) -> RecordLimits {
        RecordLimits {
            signal: self.signal,
            records_max: RECORDS_MAX,
            record_bytes_max: RECORD_BYTES_MAX,
            attributes_max: ATTRIBUTES_MAX,
            depth_max: DEPTH_MAX,
            oldest: received_at.saturating_sub(self.settings.retention),
            newest: received_at.saturating_add(self.settings.ahead_max),
        }
    }

    fn grow(&self, reservation: &mut Reservation, to_bytes: u64) -> Result<(), IngestError> {
        let limit_bytes = self.budget.limit_bytes();
        if to_bytes > limit_bytes {
            return Err(IngestError::TooLargeForBudget { needed_bytes: to_bytes, limit_bytes });
        }
        let spared = to_bytes.min((limit_bytes - to_bytes) / SPARED_SHARE_OF_BUDGET);
        let leaves_room = to_bytes.saturating_sub(reservation.bytes()) + spared <= self.budget.free_bytes();
        if leaves_room && reservation.try_grow_to(to_bytes) { Ok(()) } else { Err(IngestError::Memory { limit_bytes }) }
    }
}

struct Prepared {
    rejected_sums: RejectedSums,
    entry: IngestEntry,
    /// The body as received.
    raw: Vec<Bytes>,
    pending: Pending,
    /// What it was charged for.
    cost: Cost,
    receipt: Receipt,
}

/// A request that the log was asked to take, as far as others may wait for its answer.
struct Asked {
    signal: Telemetry,
    ledger: Arc<Ledger>,
    log: Arc<TelemetryLog>,
    tenant: TenantId,
    bytes: u64,
    key: Option<RequestKey>,
}

impl Asked {
    /// Remembers the answer, and returns who else waits for it.
    fn end(&self, position: u64, received_at: Timestamp, receipt: &Receipt) -> Vec<Waiter> {
        let Some(key) = self.key else { return Vec::new() };
        self.log.retries.end(key, Some(Known { position, received_at, receipt: receipt.clone() }))
    }

    fn answer(&self, waiters: Vec<Waiter>, receipt: &Receipt) {
        for waiter in waiters {
            self.ledger.retry(self.tenant, self.signal);
            (waiter.done)(Ok(receipt.clone()));
        }
    }

    /// Refuses the request, and with it those that wait for its answer.
    fn refuse(&self, done: Done, error: IngestError) {
        let reason = error.refuse_reason();
        let waiters = self.key.map_or_else(Vec::new, |key| self.log.retries.end(key, None));
        done(Err(refused(&self.ledger, (self.tenant, self.signal), self.bytes, error)));
        for Waiter { done, bytes } in waiters {
            done(Err(refused(&self.ledger, (self.tenant, self.signal), bytes, IngestError::FirstRefused(reason))));
        }
    }
}

fn take<T>(shared: &std::sync::Mutex<Option<T>>) -> Option<T> {
    shared.lock().unwrap_or_else(std::sync::PoisonError::into_inner).take()
}

fn refused(ledger: &Ledger, account: (TenantId, Telemetry), bytes: u64, error: IngestError) -> IngestError {
    let (tenant, signal) = account;
    ledger.refuse(tenant, signal, bytes, error.refuse_reason());
    error
}

/// What the protobuf form of a JSON body takes at most: the ceiling that the translation itself keeps to.
pub(crate) fn json_growth_bytes(signal: Telemetry, json: &[u8]) -> u64 {
    (wire::otlp_json::growth_max(signal) * json.len()) as u64
}

/// What a sender should know that only the reader of its JSON has seen.
fn json_remarks(replaced_texts: u32, warnings: Vec<String>) -> Vec<String> {
    let halves = "texts held half a surrogate pair, which is no character; it is replaced by U+FFFD";
    let replaced = (replaced_texts > 0).then(|| format!("{replaced_texts} {halves}"));
    replaced.into_iter().chain(warnings).collect()
}

fn receipt(signal: Telemetry, survey: &Survey, more_remarks: &[String]) -> Receipt {
    let rejected = u32::try_from(survey.rejected.len()).unwrap_or(u32::MAX);
    let mut message = rejection_text(signal, survey);
    for remark in remarks(&survey.notes).iter().chain(more_remarks) {
        if !message.is_empty() {
            message.push_str("; ");
        }
        message.push_str(remark);
    }
    let end = (0..=message.len().min(MESSAGE_BYTES_MAX)).rev().find(|at| message.is_char_boundary(*at));
    message.truncate(end.unwrap_or(0));
    Receipt { received: survey.received, rejected, message }
}

/// What a sender should know about records that are taken all the same.
fn remarks(notes: &SurveyNotes) -> Vec<String> {
    let counted = [
        (notes.replaced_texts, "texts were not UTF-8; the bad bytes are replaced by U+FFFD"),
        (notes.string_indexes, "string indexes stand outside of profiles and mean nothing there; they are left out"),
        (
            notes.unknown_severities,
            "severity numbers are not between 0 and 24; the severity text counts, else the nearest number",
        ),
        (
            notes.invalid_trace_ids,
            "trace ids do not have 16 bytes (32 hexadecimal digits); their records are kept without them",
        ),
        (
            notes.invalid_span_ids,
            "span ids do not have 8 bytes (16 hexadecimal digits); their records are kept without them",
        ),
    ];
    counted.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}")).collect()
}

/// One sentence a reason, with the first few ordinals as a place to look.
fn rejection_text(signal: Telemetry, survey: &Survey) -> String {
    const ORDINALS_SHOWN: usize = 5;
    let mut by_reason: BTreeMap<&'static str, (Rejection, Vec<u32>, u64)> = BTreeMap::new();
    for rejection in &survey.rejected {
        let (_, ordinals, count) =
            by_reason.entry(rejection.reason.name()).or_insert_with(|| (*rejection, Vec::new(), 0));
        *count += 1;
        if ordinals.len() < ORDINALS_SHOWN {
            ordinals.push(rejection.ordinal);
        }
    }
    let mut text = String::new();
    for (index, (first, ordinals, count)) in by_reason.values().enumerate() {
        let separator = if index > 0 { "; " } else { "" };
        let places: Vec<String> = ordinals.iter().map(u32::to_string).collect();
        let more = if *count > ordinals.len() as u64 { ", ..." } else { "" };
        let written = write!(
            text,
            "{separator}{count} of {} {} rejected: {} (record {}{more})",
            survey.received,
            signal.records(),
            first.reason.message(),
            places.join(", ")
        );
        written.expect("writing to a String does not fail");
    }
    text
}

#[cfg(test)]
mod tests;
