//! Records the sender and the reason of each refused request, for operators who wonder why nothing arrives.
//!
//! A protocol handler puts its reason into the extensions of its response, where [`Receiver::handle`] finds it. The
//! handlers therefore need not know the sender.

use crate::receiver::Receiver;
use crate::reply::{Reason, RefusalMessage, ReplyBody};
use basics::TenantName;
use http::header::{HeaderValue, USER_AGENT};
use http::request::Parts;
use http::{Extensions, HeaderMap, Method, Response, StatusCode, Uri};
use pipeline::{RefuseReason, RefusedRequest};
use service::{Caller, ConnectionInfo};
use std::net::IpAddr;

/// Where a request came from and where it went, kept while it is answered.
pub(crate) struct Sender {
    /// `None` for requests that are not recorded: those of the process itself, and of a browser that opens the address.
    tenant: Option<TenantName>,
    address: Option<IpAddr>,
    agent: Option<HeaderValue>,
    uri: Uri,
    protocol: &'static str,
}

impl Sender {
    pub(crate) fn new(
        method: &Method,
        uri: &Uri,
        headers: &HeaderMap,
        extensions: &Extensions,
        is_grpc: bool,
    ) -> Sender {
        let caller = extensions.get::<Caller>();
        let connection = extensions.get::<ConnectionInfo>();
        // A request with an unknown tenant is listed under the default tenant.
        let tenant = caller.map_or_else(TenantName::default_tenant, |caller| caller.tenant.clone());
        // Exporters only use POST, and never these paths.
        let is_browser = method == Method::GET && matches!(uri.path(), "/" | "/favicon.ico");
        let is_listed = !is_browser && !caller.is_some_and(Caller::is_own);
        Sender {
            tenant: is_listed.then_some(tenant),
            address: caller
                .map(|caller| caller.peer)
                .or(connection.map(|connection| connection.peer))
                .map(|peer| peer.ip()),
            agent: headers.get(USER_AGENT).cloned(),
            uri: uri.clone(),
            protocol: if is_grpc { "grpc" } else { "http" },
        }
    }
}

impl Receiver {
    /// Builds the response to a request that the server itself refused, and records the request.
    pub fn refuse(&self, refusal: &service::Refusal, request: &Parts) -> Response<service::ResponseBody> {
        let is_grpc = crate::headers::is_grpc(&request.headers);
        let sender = Sender::new(&request.method, &request.uri, &request.headers, &request.extensions, is_grpc);
        self.note(sender, refusal.name(), refusal.to_string());
        crate::receiver::refuse(refusal, request)
    }

    /// Records an OTLP request that was sent to the wrong port; `message` is what its sender was told.
    pub fn note_wrong_port(&self, request: &Parts, message: &str) {
        let is_grpc = crate::headers::is_grpc(&request.headers);
        let sender = Sender::new(&request.method, &request.uri, &request.headers, &request.extensions, is_grpc);
        self.note(sender, "wrong_port", message.to_owned());
    }

    /// Notes the request when its response is a refusal, or hides one.
    pub(crate) fn note_refused(&self, sender: Sender, reply: &mut Response<ReplyBody>) {
        let reason = reply.extensions_mut().remove::<Reason>();
        let Some(RefusalMessage(message)) = reply.extensions_mut().remove::<RefusalMessage>() else { return };
        let by_status = match reply.status() {
            StatusCode::METHOD_NOT_ALLOWED => "wrong_method",
            StatusCode::UNSUPPORTED_MEDIA_TYPE => RefuseReason::Unsupported.name(),
            // gRPC has its status in a header. Without a more specific reason, it means an unknown method.
            _ => "unknown_path",
        };
        self.note(sender, reason.map_or(by_status, |Reason(reason)| reason), message);
    }

    fn note(&self, sender: Sender, reason: &'static str, message: String) {
        let Some(tenant) = sender.tenant else { return };
        let request = RefusedRequest {
            protocol: sender.protocol,
            path: sender.uri.path().to_owned(),
            address: sender.address.map(|address| address.to_canonical().to_string()).unwrap_or_default(),
            agent: sender.agent.map(|agent| String::from_utf8_lossy(agent.as_bytes()).into_owned()).unwrap_or_default(),
            reason,
            message,
        };
        self.shared.note_refused(&tenant, request);
    }
}
