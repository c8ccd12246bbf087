//! The receiver of all protocols over HTTP. It tells gRPC from the others by its content type, and these by their paths.
//!
//! The three `Export` calls are implemented directly on hyper's HTTP/2 (see `otlp_grpc`), because a general gRPC server
//! refuses an oversized message before our code runs, with a status that OTLP defines as retryable.

use crate::body::{BodyAllowance, BodyError, ReservedBody};
use crate::limits::{ARRIVING_SHARE_OF_BUDGET, STORE_POLL_INTERVAL, STORE_WAIT};
use crate::new_tenants::NewTenants;
use crate::refused_requests::{Sender, reason_of};
use crate::retry_hint::{self, RetryHints};
use crate::{elasticsearch, health, loki_push, marks, otlp_grpc, otlp_http, remote_write, zipkin};
use basics::{ErrorClass, MemoryBudget, TenantId, TenantName};
use bytes::Bytes;
use codecs::inflate::Coding;
use http::{HeaderMap, Request, Response};
use http_body::Body;
use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;
use parking_lot::Mutex;
use pipeline::{
    Format, Ingest, IngestError, IngestRequest, Receipt, RefuseReason, RefusedRequest, Submission, Telemetry,
    TenantDirectoryError,
};
use service::{Caller, Scope};
use std::collections::HashMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::error::Elapsed;

/// The body of every reply: entirely in memory, with trailers where gRPC needs them.
pub type ReplyBody = UnsyncBoxBody<Bytes, Infallible>;

/// Receives requests. It is cloned for each connection, and the clones share their state.
#[derive(Clone)]
pub struct Receiver {
    pub(crate) shared: Arc<ReceiverState>,
}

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

    fn share_of(&self, tenant: TenantId) -> MemoryBudget {
        self.by_tenant.lock().entry(tenant).or_insert_with(|| self.share.fair_share()).clone()
    }
}

impl Receiver {
    /// A receiver in front of the admission of logs, spans and metrics.
    pub fn new(logs: Arc<Ingest>, spans: Arc<Ingest>, metrics: Arc<Ingest>) -> Receiver {
        let state = ReceiverState {
            arriving: ArrivingBodies::new(logs.budget()),
            logs,
            spans,
            metrics,
            allowances: Arc::default(),
            waiting_lines: Arc::default(),
            hints: Arc::default(),
            new_tenants: Arc::new(NewTenants::new()),
        };
        Receiver { shared: Arc::new(state) }
    }

    /// A receiver for another listener. It has its own share of the memory for bodies that are still arriving.
    #[must_use]
    pub fn for_listener(&self) -> Receiver {
        let arriving = ArrivingBodies::new(self.shared.logs.budget());
        Receiver { shared: Arc::new(ReceiverState { arriving, ..ReceiverState::clone(&self.shared) }) }
    }

    /// Answers one request. It never fails, since each protocol has a response for every failure.
    ///
    /// The request carries a [`Caller`] in its extensions, put there by `service`.
    pub async fn handle<B>(&self, request: Request<B>) -> Response<ReplyBody>
    where
        B: Body<Data = Bytes> + Unpin + Send,
        B::Error: Display,
    {
        let is_grpc = is_grpc(request.headers());
        let target = (request.method(), request.uri());
        let sender = Sender::of(target, request.headers(), request.extensions(), is_grpc);
        let mut reply = match request.uri().path() {
            marks::PATH if !is_grpc => marks::handle(&self.shared, request).await,
            remote_write::PATH if !is_grpc => remote_write::handle(&self.shared, request).await,
            path if !is_grpc && loki_push::is_path(path) => loki_push::handle(&self.shared, request).await,
            path if !is_grpc && zipkin::is_path(path) => zipkin::handle(&self.shared, request).await,
            _ if !is_grpc && elasticsearch::is_meant(&request) => elasticsearch::handle(&self.shared, request).await,
            _ if !is_grpc => otlp_http::handle(&self.shared, request).await,
            health::CHECK_PATH => health::check(request).await,
            _ => otlp_grpc::handle(&self.shared, request).await,
        };
        self.note_refused(sender, &mut reply);
        reply
    }
}

impl Receiver {
    /// Like [`Receiver::handle`], for a request that came to the port of the API.
    pub async fn handle_on_web<B>(&self, request: Request<B>) -> Response<service::ResponseBody>
    where
        B: Body<Data = Bytes> + Unpin + Send,
        B::Error: Display,
    {
        self.handle(request).await.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
    }
}

/// True for the paths that accept telemetry on the port of the API too, because that is the address that their senders have.
pub fn is_sending_path(path: &str) -> bool {
    [marks::PATH, remote_write::PATH].contains(&path)
        || otlp_http::is_path(path)
        || loki_push::is_path(path)
        || zipkin::is_path(path)
        || elasticsearch::has_prefix(path)
}

/// Builds the response to a request that the server refused before it reached the receiver, in the request's protocol.
pub fn refuse(refusal: &service::Refusal, request: &http::request::Parts) -> Response<service::ResponseBody> {
    let path = request.uri.path();
    let mut reply = if is_grpc(&request.headers) {
        otlp_grpc::refused_by_server(refusal)
    } else if loki_push::is_path(path) || zipkin::is_path(path) {
        crate::translated::text_failure(refusal.status(), &refusal.to_string())
    } else if elasticsearch::has_prefix(path) || elasticsearch::is_of_documents(path) {
        elasticsearch::failure(refusal.status(), &refusal.to_string())
    } else {
        otlp_http::refused_by_server(refusal, &request.headers)
    };
    // Some clients send a password only when they are asked for one. A browser would ask its user, but only gets pages.
    if reply.status() == http::StatusCode::UNAUTHORIZED && request.method != http::Method::GET {
        let challenge = http::HeaderValue::from_static("Basic realm=\"outrigger\"");
        reply.headers_mut().append(http::header::WWW_AUTHENTICATE, challenge);
    }
    reply.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
}

/// Why a request is refused, independent of the protocol.
#[derive(Debug)]
pub(crate) enum ReceiveError {
    Body(BodyError),
    Ingest(IngestError),
    /// The content coding is unknown.
    Coding,
    /// The caller may not send telemetry.
    NotAllowed,
    /// The caller's tenant is new and could not be given an id.
    Tenant(TenantDirectoryError),
    /// The caller's tenant is new, and other new tenants are waiting for the disk.
    NewTenantsWait,
    /// The caller's credential has reached its hourly limit of new tenants.
    TooManyNewTenants {
        wait: Duration,
    },
    /// The log's writer ended without answering.
    Unconfirmed,
}

impl ReceiveError {
    pub(crate) fn class(&self) -> ErrorClass {
        match self {
            ReceiveError::Body(error) => error.class(),
            ReceiveError::Ingest(error) => error.class(),
            ReceiveError::Coding => ErrorClass::Invalid,
            ReceiveError::NotAllowed => ErrorClass::Forbidden,
            ReceiveError::Tenant(error) => error.class(),
            ReceiveError::NewTenantsWait => ErrorClass::Overloaded,
            ReceiveError::TooManyNewTenants { .. } => ErrorClass::Quota,
            ReceiveError::Unconfirmed => ErrorClass::Internal,
        }
    }

    /// The field that the sender has to change; empty when it is the request as a whole.
    pub(crate) fn field(&self) -> &str {
        match self {
            ReceiveError::Body(BodyError::Wire(error)) | ReceiveError::Ingest(IngestError::Wire(error)) => {
                error.field()
            }
            ReceiveError::Body(_)
            | ReceiveError::Ingest(_)
            | ReceiveError::Coding
            | ReceiveError::NotAllowed
            | ReceiveError::Tenant(_)
            | ReceiveError::NewTenantsWait
            | ReceiveError::TooManyNewTenants { .. }
            | ReceiveError::Unconfirmed => "",
        }
    }

    /// When the sender should retry, in whole seconds. Used only for retryable classes.
    pub(crate) fn retry_seconds(&self, hints: &RetryHints) -> u64 {
        match self {
            ReceiveError::Ingest(IngestError::Quota(over)) => retry_hint::seconds_until(over.wait()),
            ReceiveError::TooManyNewTenants { wait } => retry_hint::seconds_until(*wait),
            ReceiveError::Body(_)
            | ReceiveError::Ingest(_)
            | ReceiveError::Coding
            | ReceiveError::NotAllowed
            | ReceiveError::Tenant(_)
            | ReceiveError::NewTenantsWait
            | ReceiveError::Unconfirmed => hints.next_seconds(),
        }
    }

    /// The message for the sender. It never contains a path or another tenant's data.
    pub(crate) fn message(&self) -> String {
        match self {
            ReceiveError::Body(error) => error.to_string(),
            ReceiveError::Ingest(error) => error.to_string(),
            ReceiveError::Coding => "the content encoding must be none, gzip or zstd".to_owned(),
            ReceiveError::NotAllowed => "this token may not send telemetry; it needs the scope `ingest`".to_owned(),
            ReceiveError::Tenant(TenantDirectoryError::Disk { .. }) => {
                "cannot write the id of the new tenant to disk; try again".to_owned()
            }
            ReceiveError::Tenant(_) => "cannot assign an id to the new tenant".to_owned(),
            ReceiveError::NewTenantsWait => "too many new tenants are being created; try again".to_owned(),
            ReceiveError::TooManyNewTenants { .. } => {
                "this credential has reached its hourly limit of new tenants; try again later".to_owned()
            }
            ReceiveError::Unconfirmed => {
                "the write-ahead log did not confirm the request; its outcome is unknown".to_owned()
            }
        }
    }
}

impl ReceiverState {
    /// The resources for one tenant's bodies, limited so that its unfinished bodies leave memory for other tenants.
    pub(crate) fn allowance(&self, tenant: TenantId) -> BodyAllowance {
        let new = || BodyAllowance::new(self.logs.budget().fair_share(), self.logs.request_bytes_max());
        let mut allowance = self.allowances.lock().entry(tenant).or_insert_with(new).clone();
        allowance.arriving = self.arriving.share_of(tenant);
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
    pub(crate) async fn sender_of(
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
            None => self.new_tenants.number_of(tenants, &caller).await?,
        };
        Ok((caller, tenant))
    }

    /// Waits while the store is behind. The body is read and charged first, because an HTTP/1.1 sender that is answered
    /// while it is still writing sees a broken connection instead of the response.
    async fn wait_for_store(&self, signal: Telemetry, tenant: TenantId, bytes: u64) -> Result<(), Elapsed> {
        let ingest = self.ingest(signal);
        let Some(turn) = ingest.turn_of(tenant, bytes) else { return Ok(()) };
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
        sender: (&Caller, TenantId),
        format: Format,
        coding: Coding,
        body: ReservedBody,
    ) -> Result<Receipt, ReceiveError> {
        self.admit_as(Submission::of(format), signal, sender, (format, coding), body).await
    }

    /// Like [`ReceiverState::admit`], for another protocol than the body's.
    pub(crate) async fn admit_as(
        &self,
        submission: Submission,
        signal: Telemetry,
        (caller, tenant): (&Caller, TenantId),
        (format, coding): (Format, Coding),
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
        let ReservedBody { raw, plain, reservation } = body;
        let (done, response) = tokio::sync::oneshot::channel();
        let bytes = if has_slow_rules { usize::MAX } else { plain.len() };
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
        self.logs.ledger().refuse(tenant, signal, read_bytes, reason_of(error));
    }
}

/// `application/grpc` with or without a suffix, in any case.
pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    let Some(value) = headers.get(http::header::CONTENT_TYPE) else { return false };
    let value = value.as_bytes();
    let name = b"application/grpc";
    value.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
        && matches!(value.get(name.len()), None | Some(b'+' | b';' | b' '))
}
