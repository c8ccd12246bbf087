//! What the handlers of all protocols share: finding the sender's tenant, memory for its body, and admission.
//!
//! Start at [`ReceiverState::admit`].

use crate::body::{BodyAllowance, BodyError, ReservedBody};
use crate::error::{ReceiveError, to_refuse_reason};
use crate::limits::{ARRIVING_SHARE_OF_BUDGET, INLINE_ADMISSION_BYTES_MAX, STORE_POLL_INTERVAL, STORE_WAIT};
use crate::new_tenants::NewTenants;
use crate::retry_hint::RetryHints;
use basics::{MemoryBudget, TenantId, TenantName};
use codecs::inflate::Coding;
use parking_lot::Mutex;
use pipeline::{
    Format, Ingest, IngestError, IngestRequest, Receipt, RefuseReason, RefusedRequest, Submission, Telemetry,
};
use service::{Caller, Scope};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::time::error::Elapsed;

/// The state of one listener. All but its share of the memory is common to all listeners.
#[derive(Clone)]
pub(crate) struct ReceiverState {
    logs: Arc<Ingest>,
    spans: Arc<Ingest>,
    metrics: Arc<Ingest>,
    allowances: Arc<Mutex<HashMap<TenantId, BodyAllowance>>>,
    arriving: Arc<ArrivingBodies>,
    /// For each signal, the requests that wait for its store. Only the first of them polls it.
    waiting_lines: Arc<[tokio::sync::Mutex<()>; Telemetry::ALL.len()]>,
    pub(crate) hints: Arc<RetryHints>,
    pub(crate) new_tenants: Arc<NewTenants>,
}

/// The memory for the bodies that are still arriving at one listener.
struct ArrivingBodies {
    share: MemoryBudget,
    by_tenant: Mutex<HashMap<TenantId, MemoryBudget>>,
}

impl ArrivingBodies {
    fn new(budget: &MemoryBudget) -> Arc<ArrivingBodies> {
        let share = budget.share(budget.limit_bytes() / ARRIVING_SHARE_OF_BUDGET);
        Arc::new(ArrivingBodies { share, by_tenant: Mutex::default() })
    }

    fn share(&self, tenant: TenantId) -> MemoryBudget {
        self.by_tenant.lock().entry(tenant).or_insert_with(|| self.share.fair_share()).clone()
    }
}

/// The format and the compression of a request body.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BodyEncoding {
    pub(crate) format: Format,
    pub(crate) coding: Coding,
}

impl ReceiverState {
    pub(crate) fn new(logs: Arc<Ingest>, spans: Arc<Ingest>, metrics: Arc<Ingest>) -> ReceiverState {
        ReceiverState {
            arriving: ArrivingBodies::new(logs.budget()),
            logs,
            spans,
            metrics,
            allowances: Arc::default(),
            waiting_lines: Arc::default(),
            hints: Arc::default(),
            new_tenants: Arc::new(NewTenants::new()),
        }
    }

    /// The same state, with a new share of the memory for arriving bodies.
    pub(crate) fn for_listener(&self) -> ReceiverState {
        ReceiverState { arriving: ArrivingBodies::new(self.logs.budget()), ..self.clone() }
    }

    /// The resources for one tenant's bodies, limited so that its unfinished bodies leave memory for other tenants.
    pub(crate) fn allowance(&self, tenant: TenantId) -> BodyAllowance {
        let mut allowance = self
            .allowances
            .lock()
            .entry(tenant)
            .or_insert_with(|| BodyAllowance::new(self.logs.budget().fair_share(), self.logs.request_bytes_max()))
            .clone();
        allowance.arriving = self.arriving.share(tenant);
        allowance
    }

    /// The admission of a signal.
    pub(crate) fn ingest(&self, signal: Telemetry) -> &Arc<Ingest> {
        match signal {
            Telemetry::Logs => &self.logs,
            Telemetry::Spans => &self.spans,
            Telemetry::Metrics => &self.metrics,
        }
    }

    /// Counts a request that was refused before its body was read.
    pub(crate) fn refuse(&self, signal: Telemetry, tenant: TenantId, reason: RefuseReason) {
        self.logs.ledger().refuse(tenant, signal, 0, reason);
    }

    /// Records a refused request for operators to see.
    pub(crate) fn note_refused(&self, tenant: &TenantName, request: RefusedRequest) {
        self.logs.note_refused(tenant, request);
    }

    /// The caller, and the tenant it sends for.
    pub(crate) async fn sender(
        &self,
        signal: Telemetry,
        caller: Option<Caller>,
    ) -> Result<(Caller, TenantId), ReceiveError> {
        let caller = caller.ok_or(ReceiveError::NotAllowed)?;
        let tenants = self.logs.tenants();
        if caller.require(Scope::Ingest).is_err() {
            // A tenant that never sent anything has no id, and a refused request must not assign one.
            if let Some(tenant) = tenants.find(&caller.tenant) {
                self.refuse(signal, tenant, RefuseReason::Forbidden);
            }
            return Err(ReceiveError::NotAllowed);
        }
        let tenant = match tenants.find(&caller.tenant) {
            Some(tenant) => tenant,
            None => self.new_tenants.number(tenants, &caller).await?,
        };
        Ok((caller, tenant))
    }

    /// Waits while the store is behind. The body is read and charged first, because an HTTP/1.1 sender that is answered
    /// while it is still writing sees a broken connection instead of the response.
    async fn wait_for_store(&self, signal: Telemetry, tenant: TenantId, bytes: u64) -> Result<(), Elapsed> {
        let ingest = self.ingest(signal);
        let Some(turn) = ingest.turn(tenant, bytes) else { return Ok(()) };
        if !turn.is_zero() {
            tokio::time::sleep(turn.min(STORE_WAIT)).await;
        }
        if !ingest.is_store_behind() {
            return Ok(());
        }
        let caught_up = async {
            let _first = self.waiting_lines[signal as usize].lock().await;
            while ingest.is_store_behind() {
                tokio::time::sleep(STORE_POLL_INTERVAL).await;
            }
        };
        tokio::time::timeout(STORE_WAIT, caught_up).await
    }

    /// Submits a body and waits until it is durable.
    pub(crate) async fn admit(
        &self,
        signal: Telemetry,
        caller: &Caller,
        tenant: TenantId,
        format: Format,
        coding: Coding,
        body: ReservedBody,
    ) -> Result<Receipt, ReceiveError> {
        self.admit_as(Submission::from_format(format), signal, caller, tenant, BodyEncoding { format, coding }, body)
            .await
    }

    /// Like [`ReceiverState::admit`], for another protocol than the body's.
    pub(crate) async fn admit_as(
        &self,
        submission: Submission,
        signal: Telemetry,
        caller: &Caller,
        tenant: TenantId,
        encoding: BodyEncoding,
        body: ReservedBody,
    ) -> Result<Receipt, ReceiveError> {
        if self.wait_for_store(signal, tenant, body.plain.len() as u64).await.is_err() {
            return Err(ReceiveError::Ingest(match submission.is_last_attempt {
                true => self.ingest(signal).refuse_store_busy(tenant, body.plain.len() as u64),
                false => IngestError::StoreBusy,
            }));
        }
        let has_slow_rules = self.ingest(signal).has_slow_rules(tenant, body.plain.len() as u64);
        let thread = if has_slow_rules { self.allowance(tenant).thread().await } else { None };
        // The token may have been revoked while the body was being read.
        if !caller.may_still(Scope::Ingest) {
            self.logs.ledger().refuse(tenant, signal, body.plain.len() as u64, RefuseReason::Forbidden);
            return Err(ReceiveError::NotAllowed);
        }
        let BodyEncoding { format, coding } = encoding;
        let ReservedBody { raw, plain, reservation } = body;
        let (done, response) = tokio::sync::oneshot::channel();
        let is_slow = has_slow_rules || plain.len() > INLINE_ADMISSION_BYTES_MAX;
        let bytes = if is_slow { usize::MAX } else { plain.len() };
        let request = IngestRequest { tenant, format, coding, raw, plain, reservation: reservation.out_of_share() };
        crate::body::off_the_loop(bytes, || {
            let done = Box::new(move |verdict| {
                basics::ignore_error(done.send(verdict).map_err(|_| "gone"), "the sender went away; its records stay");
            });
            self.ingest(signal).admit_as(submission, request, done);
        });
        drop(thread);
        match response.await {
            Ok(verdict) => verdict.map_err(ReceiveError::Ingest),
            Err(_) => Err(ReceiveError::Unconfirmed),
        }
    }

    /// Counts a body that was not read to its end, with the bytes read so far. `pipeline` counts its own refusals.
    pub(crate) fn count_unread(&self, signal: Telemetry, tenant: TenantId, read_bytes: u64, error: &BodyError) {
        self.logs.ledger().refuse(tenant, signal, read_bytes, to_refuse_reason(error));
    }
}
