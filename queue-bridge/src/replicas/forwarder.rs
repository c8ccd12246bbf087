//! Passes a request on to the owner of its subscription, and follows the subscription when its owner ends.

use super::{CALLER_HEADER, CONSUMER_HEADER, PROOF_HEADER, TENANT_HEADER, TOKEN_HEADER};
use crate::api_error::ApiError;
use crate::body;
use crate::consumers::ConsumerId;
use crate::limits::{FAILOVER_DEADLINE, OWNERS_ASKED_AT_ONCE, SETTLE_BYTES_MAX};
use crate::metrics::Metric;
use crate::subscription_json::SubscriptionBody;
use crate::target::TOPICS;
use crate::tenant_shares::TenantShares;
use basics::{ErrorClass, Timestamp, error_chain};
use bytes::Bytes;
use futures_util::future::try_join_all;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use parking_lot::Mutex;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use queue_backend::{Owner, QueueBackend, ReplicaAddress};
use queue_engine::{SubscriptionRef, SubscriptionView, TopicView};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::Deserialize;
use serde::de::IgnoredAny;
use service::http_client::{HttpClient, Incoming};
use service::openapi::JSON;
use service::{Body, BoxError, Caller, Proof, Registry, ResponseBody, Scope, full};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Idle connections that are kept to each replica.
const IDLE_CONNECTIONS_MAX: usize = 64;
/// Replicas for which a client is kept. At the limit all are dropped, most of them being of replicas that have ended.
const CLIENTS_MAX: usize = 64;
/// How often the owner is looked up again while a request waits.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Calls the other replicas.
pub(crate) struct Forwarder {
    backend: Arc<dyn QueueBackend>,
    shares: Arc<TenantShares>,
    registry: Registry,
    clients: Mutex<HashMap<u64, HttpClient>>,
}

/// Where a request is handled.
#[expect(clippy::large_enum_variant, reason = "it is only returned, and the large variant is the usual one")]
pub(crate) enum RouteDecision {
    /// This replica is the owner.
    Here(Request<Body>),
    /// The owner's response.
    Forwarded(Response<ResponseBody>),
}

/// A request for the owner.
struct Call<'c> {
    of: SubscriptionRef<'c>,
    method: Method,
    target: &'c str,
    body: Bytes,
    caller: Option<&'c Caller>,
    /// The [`ConsumerId`] of the caller, as JSON.
    consumer: Option<HeaderValue>,
}

impl Forwarder {
    pub(crate) fn new(backend: Arc<dyn QueueBackend>, shares: Arc<TenantShares>, registry: &Registry) -> Forwarder {
        Forwarder { backend, shares, registry: registry.clone(), clients: Mutex::default() }
    }

    /// Forwards a request for a subscription, unless this replica is or becomes its owner.
    pub(crate) async fn route(
        &self,
        of: SubscriptionRef<'_>,
        request: Request<Body>,
    ) -> Result<RouteDecision, ApiError> {
        self.backend.started().await?;
        if matches!(self.backend.owner(of), Owner::Here) {
            return Ok(RouteDecision::Here(request));
        }
        let (parts, incoming) = request.into_parts();
        let whole = body::read_long(incoming, &self.shares.for_tenant(of.tenant).memory, SETTLE_BYTES_MAX).await?;
        let target = parts.uri.path_and_query().map_or("", |target| target.as_str());
        let consumer = parts.extensions.get::<Caller>().map(|caller| ConsumerId::new(caller, &parts.headers));
        let consumer = consumer.and_then(|id| HeaderValue::from_bytes(&serde_json::to_vec(&id).ok()?).ok());
        let caller = parts.extensions.get::<Caller>();
        let call = Call { of, method: parts.method.clone(), target, body: whole.bytes.clone(), caller, consumer };
        let Some(response) = self.call_owner(&call).await? else {
            return Ok(RouteDecision::Here(Request::from_parts(parts, Body::new(Full::new(whole.bytes)))));
        };
        if call.is_pull() && !parts.extensions.get::<Caller>().is_some_and(|caller| caller.may_still(Scope::Queue)) {
            return Err(ApiError::new(
                ErrorClass::Forbidden,
                "forbidden",
                "the token was revoked while this pull waited",
            ));
        }
        Ok(RouteDecision::Forwarded(response))
    }

    /// Asks the owners for the counts of the subscriptions that this replica does not own.
    pub(crate) async fn fill_in_counts(&self, topics: &mut [TopicView], now: Timestamp) -> Result<(), ApiError> {
        let mut all = Vec::new();
        for TopicView { tenant, name, subscriptions, .. } in topics {
            all.extend(subscriptions.iter_mut().map(|view| (&*tenant, &*name, view)));
        }
        for some in all.chunks_mut(OWNERS_ASKED_AT_ONCE) {
            let fill_in = |(tenant, topic, view): &'_ mut (&_, &_, &mut SubscriptionView)| {
                let id = SubscriptionRef { tenant, topic, subscription: &view.name }.to_id();
                async move { self.counts(id.as_ref(), now).await }
            };
            let counts = try_join_all(some.iter_mut().map(fill_in)).await?;
            for ((_, _, view), counts) in some.iter_mut().zip(counts) {
                let Some(SubscriptionBody { depth, in_flight, dead_letters, oldest_age_ms, .. }) = counts else {
                    continue;
                };
                view.depth = depth;
                view.in_flight = in_flight;
                view.dead = dead_letters;
                view.oldest_at = oldest_age_ms.map(|age| now.saturating_sub(Duration::from_millis(age)));
            }
        }
        Ok(())
    }

    /// `None` if this replica has counted the subscription itself, or if it was deleted meanwhile.
    async fn counts(&self, of: SubscriptionRef<'_>, now: Timestamp) -> Result<Option<SubscriptionBody>, ApiError> {
        if matches!(self.backend.owner(of), Owner::Here) {
            return Ok(None);
        }
        let target = format!("{TOPICS}{}/subscriptions/{}", of.topic, of.subscription);
        let Some(response) = self
            .call_owner(&Call {
                of,
                method: Method::GET,
                target: &target,
                body: Bytes::new(),
                caller: None,
                consumer: None,
            })
            .await?
        else {
            let view = self.backend.subscription(of).await?;
            return Ok(Some(SubscriptionBody::new(&view, self.backend.kind(), now)));
        };
        if response.status() == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        let read =
            body::read(axum::body::Body::new(response.into_body()), &self.shares.for_tenant(of.tenant).memory).await?;
        let counts = serde_json::from_slice(&read.bytes).ok();
        counts
            .map(Some)
            .ok_or_else(|| self.backend.kind().unavailable("another replica cannot count its messages").into())
    }

    /// Calls whichever replica owns the subscription until one responds; `None` once it is this one.
    async fn call_owner(&self, call: &Call<'_>) -> Result<Option<Response<ResponseBody>>, ApiError> {
        let mut failing_since = None;
        loop {
            let Owner::Replica(owner) = self.backend.owner(call.of) else { return Ok(None) };
            let sent = Instant::now();
            let outcome = tokio::select! {
                outcome = self.send(&owner, call) => outcome,
                () = self.replaced(&owner, call.of) => Err("it has lost the subscription".to_owned()),
            };
            let failure = match outcome {
                Ok(response) => {
                    self.registry.counter(&Metric::ForwardedRequests.def(), &["answered"]).inc();
                    return Ok(Some(response.map(|body| body.map_err(BoxError::from).boxed_unsync())));
                }
                Err(failure) => failure,
            };
            // A pull that has waited does not wait all over again, beyond its client's timeout.
            if call.is_pull() && sent.elapsed() > 2 * CONNECT_TIMEOUT {
                if call.has_settlements() {
                    return Err(self
                        .backend
                        .kind()
                        .unconfirmed("the replica that got these settlements has ended")
                        .into());
                }
                return Ok(Some(no_messages()));
            }
            if failing_since.get_or_insert_with(Instant::now).elapsed() > FAILOVER_DEADLINE {
                self.registry.counter(&Metric::ForwardedRequests.def(), &["failed"]).inc();
                let replica = owner.authority.as_str();
                let error = failure.as_str();
                tracing::warn!(
                    replica,
                    error,
                    "cannot reach another replica of the queue-bridge; check queue.backend.replicas"
                );
                let message = "the replica that serves this subscription cannot be reached";
                return Err(ApiError::new(ErrorClass::Unavailable, "replica_unreachable", message));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until a replica no longer owns a subscription. One that hangs never closes its connections.
    async fn replaced(&self, owner: &ReplicaAddress, subscription: SubscriptionRef<'_>) {
        while matches!(self.backend.owner(subscription), Owner::Replica(current) if current.id == owner.id) {
            sleep(5 * POLL_INTERVAL).await;
        }
    }

    async fn send(&self, owner: &ReplicaAddress, call: &Call<'_>) -> Result<Response<Incoming>, String> {
        let mut request = Request::builder()
            .method(call.method.clone())
            .uri(format!("https://{}{}", owner.authority, call.target))
            .header(TOKEN_HEADER, owner.token.expose())
            .header(TENANT_HEADER, call.of.tenant.as_str())
            .header(CONSUMER_HEADER, call.consumer.clone().unwrap_or(HeaderValue::from_static("")));
        if let Some(caller) = call.caller {
            request = request.header(CALLER_HEADER, utf8_percent_encode(&caller.name, NON_ALPHANUMERIC).to_string());
            let proof = match caller.proof {
                Proof::Own => "own",
                Proof::Session => "session",
                Proof::None | Proof::Token | Proof::Certificate => "token",
            };
            request = request.header(PROOF_HEADER, proof);
        }
        let request = request.body(Full::new(call.body.clone()));
        let response =
            self.client(owner)?.request(request.map_err(|error| error.to_string())?).await.map_err(|error| {
                if error.is_connect() {
                    self.backend.report_unreachable(owner.id);
                }
                error_chain(&error)
            })?;
        match response.status() {
            StatusCode::MISDIRECTED_REQUEST | StatusCode::UNAUTHORIZED => {
                Err(format!("it responded with {}", response.status()))
            }
            _ => Ok(response),
        }
    }

    /// A client that trusts only the certificate of this replica.
    fn client(&self, owner: &ReplicaAddress) -> Result<HttpClient, String> {
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(&owner.id) {
            return Ok(client.clone());
        }
        let mut roots = rustls::RootCertStore::empty();
        let certificate =
            CertificateDer::from_pem_slice(owner.certificate.as_bytes()).map_err(|error| error.to_string())?;
        roots.add(certificate).map_err(|error| error.to_string())?;
        let tls = service::tls::client_builder().with_root_certificates(roots).with_no_client_auth();
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        Ok(clients.entry(owner.id).or_insert(HttpClient::direct(tls, CONNECT_TIMEOUT, IDLE_CONNECTIONS_MAX)).clone())
    }
}

impl Call<'_> {
    /// Whether it is a pull with settlements, which an empty response would report as done.
    fn has_settlements(&self) -> bool {
        #[derive(Deserialize)]
        struct Settlements {
            settle: Vec<IgnoredAny>,
        }
        serde_json::from_slice::<Settlements>(&self.body).is_ok_and(|body| !body.settle.is_empty())
    }

    fn is_pull(&self) -> bool {
        self.method == Method::POST && self.target.split('?').next().is_some_and(|path| path.ends_with("/pull"))
    }
}

fn no_messages() -> Response<ResponseBody> {
    let mut response = Response::new(full(r#"{"messages":[]}"#));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(JSON));
    response
}
