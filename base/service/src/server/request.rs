//! The path of one request through access control to its handler and back.

use std::any::Any;
use std::convert::Infallible;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::request::Parts;
use http::{HeaderName, HeaderValue, Method, Request, Response, Uri, header};
use http_body::{Body as HttpBody, Frame, SizeHint};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use tracing::Span;

use super::Server;
use super::body::Body;
use super::local_service::LocalService;
use super::watch::Watch;
use super::websocket::PendingUpgrade;
use crate::access_control::AccessControl;
use crate::caller::{Caller, Proof};
use crate::connection_info::ConnectionInfo;
use crate::cors;
use crate::limits::PIECE_BYTES;
use crate::refusal::Refusal;
use crate::response_body::{BoxError, ResponseBody};
use crate::telemetry::{quietly, request_span};

/// Answers the requests of one connection.
pub(crate) struct RequestHandler {
    pub(crate) server: Arc<Server>,
    pub(crate) access_control: Arc<AccessControl>,
    pub(crate) watch: Arc<Watch>,
    pub(crate) info: ConnectionInfo,
    pub(crate) app: LocalService,
    pub(crate) websocket: PendingUpgrade,
}

/// What is kept of a request for the response to a panic of its handler. A copy of the whole head would cost several allocations.
struct RequestSummary {
    method: Method,
    uri: Uri,
    headers: [Option<HeaderValue>; SUMMARY_HEADERS.len()],
    caller: Caller,
}

/// The headers that a refusal depends on: its format, and who is named as its sender.
static SUMMARY_HEADERS: [HeaderName; 2] = [header::CONTENT_TYPE, header::USER_AGENT];

impl RequestHandler {
    /// Answers one request. The response is in flight until the last byte of its body has been passed to the kernel.
    pub(crate) fn respond(
        self: Arc<Self>,
        request: Request<Incoming>,
    ) -> impl Future<Output = Result<Response<WatchedBody>, Infallible>> + Send + use<> {
        let in_flight = InFlightGuard::new(Arc::clone(&self.watch));
        self.server.counts.requests.fetch_add(1, Ordering::Relaxed);
        let (mut parts, incoming) = request.into_parts();
        parts.extensions.insert(self.info.clone());
        // One block: each nested future would hold another copy of the request's head.
        async move {
            let origin = self.access_control.listed_origin(&parts);
            if let Some(permission) = origin.as_ref().and_then(|_| cors::preflight(&parts)) {
                return Ok(self.finish(permission, origin.as_ref(), in_flight));
            }
            let caller = match self.access_control.admit(&mut parts, &self.info).await {
                Ok(caller) => caller,
                Err(refusal) => return Ok(self.finish(self.refuse(&refusal, &parts), origin.as_ref(), in_flight)),
            };
            self.note_caller(&caller);
            let span = request_span::begin(&parts, &caller);
            let upgrade = parts.extensions.remove::<hyper::upgrade::OnUpgrade>();
            let summary = RequestSummary::new(&parts, caller.clone());
            parts.extensions.insert(caller);
            let body = Body::paced(incoming, self.server.settings.pace(), Arc::clone(&self.watch));
            let is_own = summary.caller.is_own();
            let mut handler = guarded(&span, is_own, || (self.app)(Request::from_parts(parts, body)));
            let answered = poll_fn(|cx| {
                let polled = handler.as_mut().and_then(|work| guarded(&span, is_own, || work.as_mut().poll(cx)));
                polled.map_or(Poll::Ready(None), |polled| polled.map(Some))
            })
            .await;
            let mut response = match answered {
                Some(response) => response,
                None => {
                    self.server.counts.panics.fetch_add(1, Ordering::Relaxed);
                    self.access_control.refuse(&Refusal::Internal, &summary.to_parts())
                }
            };
            if let Some(upgrade) = upgrade {
                self.websocket.note(upgrade, &mut response);
            }
            request_span::end(&span, &summary.method, response.status());
            Ok(self.finish(response, origin.as_ref(), in_flight))
        }
    }

    fn note_caller(&self, caller: &Caller) {
        // Open routes admit callers without a credential.
        if caller.proof != Proof::None {
            self.watch.note_logged_in();
            self.watch.note_tenant(&caller.tenant);
        }
        if caller.is_own() {
            self.watch.note_own();
        }
    }

    fn refuse(&self, refusal: &Refusal, request: &Parts) -> Response<ResponseBody> {
        self.server.counts.refused.fetch_add(1, Ordering::Relaxed);
        say_refused(refusal, request, self.info.peer);
        self.access_control.refuse(refusal, request)
    }

    fn finish(
        &self,
        response: Response<ResponseBody>,
        origin: Option<&HeaderValue>,
        in_flight: InFlightGuard,
    ) -> Response<WatchedBody> {
        in_flight.watch.note_response_waits(in_flight.number);
        self.access_control.finish(response, origin).map(|inner| WatchedBody::new(inner, in_flight))
    }
}

impl RequestSummary {
    fn new(request: &Parts, caller: Caller) -> RequestSummary {
        let headers = SUMMARY_HEADERS.each_ref().map(|name| request.headers.get(name).cloned());
        RequestSummary { method: request.method.clone(), uri: request.uri.clone(), headers, caller }
    }

    fn to_parts(&self) -> Parts {
        let (mut parts, ()) = Request::new(()).into_parts();
        parts.method = self.method.clone();
        parts.uri = self.uri.clone();
        let headers = SUMMARY_HEADERS.iter().zip(&self.headers);
        parts.headers.extend(headers.filter_map(|(name, value)| Some((name.clone(), value.clone()?))));
        parts.extensions.insert(self.caller.clone());
        parts
    }
}

/// Logs refusals that a sender or a setting can fix; port scans are not logged.
fn say_refused(refusal: &Refusal, request: &Parts, peer: SocketAddr) {
    let reason = refusal.name();
    match refusal {
        Refusal::Host
        | Refusal::Origin
        | Refusal::NoCredential
        | Refusal::UnknownCredential
        | Refusal::UnmappedCertificate
        | Refusal::ProviderUnreachable
        | Refusal::Scope(_)
        | Refusal::Tenant => {
            tracing::warn!(reason, peer = ?peer.ip(), path = request.uri.path(), "request refused");
        }
        Refusal::Path | Refusal::HeaderTooLarge | Refusal::SessionEnded(_) | Refusal::Closed | Refusal::Internal => {
            tracing::debug!(reason, peer = ?peer.ip(), path = request.uri.path(), "request refused");
        }
    }
}

/// Runs a step of a handler in its request's span; `None` if it panicked.
fn guarded<T>(span: &Span, is_own: bool, step: impl FnOnce() -> T) -> Option<T> {
    let _entered = span.enter();
    // A handler that panicked is dropped, so its inconsistent state is never seen.
    std::panic::catch_unwind(AssertUnwindSafe(|| if is_own { quietly(step) } else { step() })).ok()
}

/// Boxes a body, unless it is boxed already.
pub(super) fn boxed<B>(body: B) -> ResponseBody
where
    B: HttpBody<Data = Bytes> + Send + 'static,
    B::Error: Into<BoxError>,
{
    let mut body = Some(body);
    let same = (&mut body as &mut dyn Any).downcast_mut::<Option<ResponseBody>>().and_then(Option::take);
    same.or_else(|| Some(body?.map_err(Into::into).boxed_unsync())).unwrap_or_default()
}

/// Counts a request as in flight while it lives.
struct InFlightGuard {
    watch: Arc<Watch>,
    number: u64,
}

impl InFlightGuard {
    fn new(watch: Arc<Watch>) -> InFlightGuard {
        let number = watch.note_request();
        InFlightGuard { watch, number }
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.watch.note_request_over(self.number);
    }
}

/// The body of a response. While it is sent, it notes whether we or the peer are being waited for.
///
/// It is sent in pieces that hold the mark, because hyper drops a body after taking its last frame, and then keeps
/// writing for as long as the peer needs.
pub(crate) struct WatchedBody {
    inner: ResponseBody,
    /// What is left of the frame that is being cut.
    rest: Bytes,
    in_flight: Arc<InFlightGuard>,
}

/// Outgoing bytes. The writer drops them once the kernel has them.
struct OutgoingPiece {
    bytes: Bytes,
    in_flight: Arc<InFlightGuard>,
}

impl AsRef<[u8]> for OutgoingPiece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for OutgoingPiece {
    fn drop(&mut self) {
        self.in_flight.watch.note_response_taken(self.in_flight.number);
    }
}

impl WatchedBody {
    fn new(inner: ResponseBody, in_flight: InFlightGuard) -> WatchedBody {
        WatchedBody { inner, rest: Bytes::new(), in_flight: Arc::new(in_flight) }
    }

    fn next_piece(&mut self) -> Bytes {
        let bytes = self.rest.split_to(self.rest.len().min(PIECE_BYTES));
        self.in_flight.watch.note_response_waits(self.in_flight.number);
        Bytes::from_owner(OutgoingPiece { bytes, in_flight: Arc::clone(&self.in_flight) })
    }
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = &mut *self;
        if !this.rest.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(this.next_piece()))));
        }
        match Pin::new(&mut this.inner).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                Ok(bytes) => {
                    this.rest = bytes;
                    Poll::Ready(Some(Ok(Frame::data(this.next_piece()))))
                }
                Err(trailers) => {
                    this.in_flight.watch.note_response_waits(this.in_flight.number);
                    Poll::Ready(Some(Ok(trailers)))
                }
            },
            ended => {
                this.in_flight.watch.note_response_moves(this.in_flight.number);
                ended
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let rest = u64::try_from(self.rest.len()).unwrap_or(u64::MAX);
        let inner = self.inner.size_hint();
        let mut hint = SizeHint::new();
        // The upper bound first: it may not be below the lower one.
        if let Some(upper) = inner.upper() {
            hint.set_upper(upper.saturating_add(rest));
        }
        hint.set_lower(inner.lower().saturating_add(rest));
        hint
    }
}
