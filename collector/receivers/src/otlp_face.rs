//! The OTLP endpoint: gRPC and HTTP, told apart by content type, on every port it is given.
//!
//! The three `Export` calls are answered on hyper's HTTP/2 by hand (see `otlp_grpc`), because a general gRPC server
//! refuses an over-long message before any code of ours runs, with a status that OTLP calls retryable.

use crate::body::{Allowance, BodyError, PaidBody};
use crate::limits::{STORE_LOOK_INTERVAL, STORE_WAIT};
use crate::new_tenants::NewTenants;
use crate::refused_requests::{Sender, reason_of};
use crate::retry_hint::{self, RetryHints};
use crate::{health, marks, otlp_grpc, otlp_http, remote_write};
use basics::{ErrorClass, TenantId, TenantName};
use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body::Body;
use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;
use ingest::{
    Format, Ingest, IngestError, IngestRequest, Receipt, RefuseReason, RefusedRequest, Telemetry, TenantDirectoryError,
};
use service::{Caller, Scope};
use std::collections::HashMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use wire::inflate::Coding;

/// The body of every reply: whole in memory, with trailers where gRPC wants them.
pub type ReplyBody = UnsyncBoxBody<Bytes, Infallible>;

/// Takes OTLP requests in. Cloned per connection, shared underneath.
#[derive(Clone)]
pub struct OtlpFace {
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    logs: Arc<Ingest>,
    spans: Arc<Ingest>,
    metrics: Arc<Ingest>,
    allowances: Mutex<HashMap<TenantId, Allowance>>,
    pub(crate) hints: RetryHints,
    pub(crate) new_tenants: NewTenants,
}

impl OtlpFace {
    /// A face in front of the ways in of logs, spans and metrics.
    pub fn new(logs: Arc<Ingest>, spans: Arc<Ingest>, metrics: Arc<Ingest>) -> OtlpFace {
        let allowances = Mutex::default();
        let (hints, new_tenants) = (RetryHints::default(), NewTenants::new());
        OtlpFace { shared: Arc::new(Shared { logs, spans, metrics, allowances, hints, new_tenants }) }
    }

    /// Answers one request; never fails, since every failure has an answer in its protocol.
    ///
    /// The request carries a [`Caller`] in its extensions, put there by the process kit.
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
            _ if !is_grpc => otlp_http::handle(&self.shared, request).await,
            health::CHECK_PATH => health::check(request).await,
            _ => otlp_grpc::handle(&self.shared, request).await,
        };
        self.note_refused(sender, &mut reply);
        reply
    }
}

impl OtlpFace {
    /// The same for a request that came to the port of the API.
    pub async fn handle_on_web<B>(&self, request: Request<B>) -> Response<service::ResponseBody>
    where
        B: Body<Data = Bytes> + Unpin + Send,
        B::Error: Display,
    {
        self.handle(request).await.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
    }
}

/// Answers, in OTLP's own words, a request that the front of the server refuses.
pub fn refuse(refusal: &service::Refusal, request: &http::request::Parts) -> Response<service::ResponseBody> {
    let reply = if is_grpc(&request.headers) {
        otlp_grpc::refused_by_front(refusal)
    } else {
        otlp_http::refused_by_front(refusal, &request.headers)
    };
    reply.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
}

/// What went wrong with a request, before a face puts it into its protocol's words.
#[derive(Debug)]
pub(crate) enum Refusal {
    Body(BodyError),
    Ingest(IngestError),
    /// The caller may not send telemetry.
    NotAllowed,
    /// The caller's tenant is new and got no number.
    Tenant(TenantDirectoryError),
    /// The caller's tenant is new, and others that are wait for the disk.
    NewTenantsWait,
    /// The caller's credential has brought as many new tenants as it may for now.
    TooManyNewTenants {
        wait: Duration,
    },
    /// The log's writer went away without an answer.
    NoAnswer,
}

impl Refusal {
    pub(crate) fn class(&self) -> ErrorClass {
        match self {
            Refusal::Body(error) => error.class(),
            Refusal::Ingest(error) => error.class(),
            Refusal::NotAllowed => ErrorClass::Forbidden,
            Refusal::Tenant(error) => error.class(),
            Refusal::NewTenantsWait => ErrorClass::Overloaded,
            Refusal::TooManyNewTenants { .. } => ErrorClass::Quota,
            Refusal::NoAnswer => ErrorClass::Internal,
        }
    }

    /// The field that the sender has to change; empty when it is the request as a whole.
    pub(crate) fn field(&self) -> &str {
        match self {
            Refusal::Body(BodyError::Wire(error)) | Refusal::Ingest(IngestError::Wire(error)) => error.field(),
            Refusal::Body(_)
            | Refusal::Ingest(_)
            | Refusal::NotAllowed
            | Refusal::Tenant(_)
            | Refusal::NewTenantsWait
            | Refusal::TooManyNewTenants { .. }
            | Refusal::NoAnswer => "",
        }
    }

    /// When the sender should come back, in whole seconds; said only where the class is one to come back for.
    pub(crate) fn retry_seconds(&self, hints: &RetryHints) -> u64 {
        match self {
            Refusal::Ingest(IngestError::Quota(over)) => retry_hint::seconds_until(over.wait()),
            Refusal::TooManyNewTenants { wait } => retry_hint::seconds_until(*wait),
            Refusal::Body(_)
            | Refusal::Ingest(_)
            | Refusal::NotAllowed
            | Refusal::Tenant(_)
            | Refusal::NewTenantsWait
            | Refusal::NoAnswer => hints.next_seconds(),
        }
    }

    /// What the sender reads. Never a path, never another tenant's data.
    pub(crate) fn message(&self) -> String {
        match self {
            Refusal::Body(error) => error.to_string(),
            Refusal::Ingest(error) => error.to_string(),
            Refusal::NotAllowed => "the token may not send telemetry: it lacks the scope ingest".to_owned(),
            Refusal::Tenant(TenantDirectoryError::Disk { .. }) => {
                "the tenant is new and its number could not be written to the disk; try again".to_owned()
            }
            Refusal::Tenant(_) => "the tenant is new and the collector has no number for it".to_owned(),
            Refusal::NewTenantsWait => "the tenant is new and others wait before it; try again".to_owned(),
            Refusal::TooManyNewTenants { .. } => {
                "this credential has brought as many new tenants within the hour as it may; try again later".to_owned()
            }
            Refusal::NoAnswer => "the request was not answered by the log; its outcome is unknown".to_owned(),
        }
    }
}

impl Shared {
    /// What the bodies of a tenant may take: those that it never finishes leave room for the bodies of others.
    pub(crate) fn allowance(&self, tenant: TenantId) -> Allowance {
        let new = || Allowance::new(self.logs.budget().fair_share(), self.logs.request_bytes_max());
        self.allowances.lock().unwrap_or_else(PoisonError::into_inner).entry(tenant).or_insert_with(new).clone()
    }

    /// The way in of a signal.
    fn ingest(&self, signal: Telemetry) -> &Arc<Ingest> {
        match signal {
            Telemetry::Logs => &self.logs,
            Telemetry::Spans => &self.spans,
            Telemetry::Metrics => &self.metrics,
        }
    }

    /// Counts a request that was turned away before its body was read.
    pub(crate) fn refuse(&self, signal: Telemetry, tenant: TenantId, reason: RefuseReason) {
        self.logs.ledger().refuse(tenant, signal, 0, reason);
    }

    /// Keeps a refused request for people to see.
    pub(crate) fn note_refused(&self, tenant: &TenantName, request: RefusedRequest) {
        self.logs.note_refused(tenant, request);
    }

    /// Who sends, and the tenant it sends for.
    pub(crate) async fn sender_of(
        &self,
        signal: Telemetry,
        caller: Option<Caller>,
    ) -> Result<(Caller, TenantId), Refusal> {
        let caller = caller.ok_or(Refusal::NotAllowed)?;
        let tenants = self.logs.tenants();
        if caller.require(Scope::Ingest).is_err() {
            // A tenant that never sent anything has no number, and a refusal is no reason to give it one.
            if let Some(tenant) = tenants.find(&caller.tenant) {
                self.refuse(signal, tenant, RefuseReason::Forbidden);
            }
            return Err(Refusal::NotAllowed);
        }
        let tenant = match tenants.find(&caller.tenant) {
            Some(tenant) => tenant,
            None => self.new_tenants.number_of(tenants, &caller).await?,
        };
        Ok((caller, tenant))
    }

    /// Waits while the store is behind. The body has been read and is paid for: a sender of HTTP/1.1 that is answered while
    /// it still writes sees a broken connection instead of the answer.
    async fn wait_for_store(&self, signal: Telemetry, tenant: TenantId, bytes: u64) -> Result<(), Refusal> {
        let ingest = self.ingest(signal);
        let Some(turn) = ingest.turn_of(tenant, bytes) else { return Ok(()) };
        if !turn.is_zero() {
            tokio::time::sleep(turn.min(STORE_WAIT)).await;
        }
        if !ingest.is_store_behind() {
            return Ok(());
        }
        let begun = tokio::time::Instant::now();
        while begun.elapsed() < STORE_WAIT {
            tokio::time::sleep(STORE_LOOK_INTERVAL).await;
            if !ingest.is_store_behind() {
                return Ok(());
            }
        }
        Err(Refusal::Ingest(ingest.refuse_store_busy(tenant, bytes)))
    }

    /// Hands a body in and waits until it is durable.
    pub(crate) async fn admit(
        &self,
        signal: Telemetry,
        (caller, tenant): (&Caller, TenantId),
        format: Format,
        coding: Coding,
        body: PaidBody,
    ) -> Result<Receipt, Refusal> {
        self.wait_for_store(signal, tenant, body.plain.len() as u64).await?;
        // The body may have taken its time, and the token may be gone since.
        if !caller.may_still(Scope::Ingest) {
            self.logs.ledger().refuse(tenant, signal, body.plain.len() as u64, RefuseReason::Forbidden);
            return Err(Refusal::NotAllowed);
        }
        let PaidBody { raw, plain, reservation } = body;
        let (done, answer) = tokio::sync::oneshot::channel();
        let bytes = plain.len();
        let request = IngestRequest { tenant, format, coding, raw, plain, reservation: reservation.out_of_share() };
        crate::body::off_the_loop(bytes, || {
            self.ingest(signal).admit(request, move |verdict| {
                basics::carry_on(done.send(verdict).map_err(|_| "gone"), "the sender went away; its records stay");
            });
        });
        match answer.await {
            Ok(verdict) => verdict.map_err(Refusal::Ingest),
            Err(_) => Err(Refusal::NoAnswer),
        }
    }

    /// Counts a body that was not read to its end, with the bytes that were; what `ingest` refuses it counts itself.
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
