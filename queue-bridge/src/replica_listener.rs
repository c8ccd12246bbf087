//! The listener at which a replica takes the requests that others forward.

use crate::config::{BackendConfig, REPLICAS_KEY};
use crate::consumers::ConsumerId;
use crate::error::QueueBridgeError;
use crate::replicas::{CALLER_HEADER, CONSUMER_HEADER, PROOF_HEADER, TENANT_HEADER, TOKEN_HEADER};
use crate::routes::Api;
use http::request::Parts;
use http::{HeaderMap, Request, Response, StatusCode};
use percent_encoding::percent_decode;
use queue_backend::ReplicaAddress;
use rustls::pki_types::PrivatePkcs8KeyDer;
use service::auth::Auth;
use service::config::ListenAddress;
use service::session::{SessionLookup, Sessions};
use service::tls::Tls;
use service::{
    Access, AccessControl, BindRequest, Body, BoxFuture, Caller, ConnectionInfo, Guard, Listener, ListenerGroup, Proof,
    Refusal, ResponseBody, Scope, Secret, Server, bind, full,
};
use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::sync::Arc;
use std::task::{Context, Poll};
use subtle::ConstantTimeEq;

/// Addresses for documentation, which only the default route leads to.
const FAR_AWAY: [&str; 2] = ["192.0.2.1", "2001:db8::1"];

/// A bound listener, and how other replicas call it.
pub(crate) struct ReplicaListener {
    listener: Listener,
    host: String,
    address: ReplicaAddress,
}

impl ReplicaListener {
    pub(crate) fn bind(
        config: &BackendConfig,
        http: IpAddr,
        brokers: &[(String, u16)],
    ) -> Result<ReplicaListener, QueueBridgeError> {
        let listen = config.replicas.listen.clone().unwrap_or_else(|| ListenAddress::new(&http.to_string(), 0));
        let bound_ip = listen.resolve().ok().and_then(|all| Some(all.first()?.ip())).unwrap_or(http);
        let host = config.replicas.advertise.clone().unwrap_or_else(|| reachable_ip(bound_ip, brokers).to_string());
        let identity =
            rcgen::generate_simple_self_signed([host.clone()]).map_err(|error| certificate_error(&host, &error))?;
        let key = PrivatePkcs8KeyDer::from(identity.signing_key.serialize_der());
        let tls = service::tls::server_builder()
            .with_no_client_auth()
            .with_single_cert(vec![identity.cert.der().clone()], key.into());
        let tls = Some(Tls::fixed(tls.map_err(|error| certificate_error(&host, &error))?));
        let listener = bind(BindRequest { key: REPLICAS_KEY, address: &listen, has_credentials: true, tls })?;
        let port = listener.address().port();
        let authority =
            host.parse().map_or_else(|_| format!("{host}:{port}"), |ip: IpAddr| SocketAddr::new(ip, port).to_string());
        let mut token = [0; 32];
        service::fill_random(&mut token);
        let token = Secret::new(token.iter().map(|byte| format!("{byte:02x}")).collect());
        tracing::info!(address = authority.as_str(), "the queue-bridge listens for its other replicas");
        let address =
            ReplicaAddress { id: service::clock::random_u64(), authority, certificate: identity.cert.pem(), token };
        Ok(ReplicaListener { listener, host, address })
    }

    pub(crate) fn address(&self) -> &ReplicaAddress {
        &self.address
    }

    pub(crate) fn serve(self, listeners: &ListenerGroup, server: Arc<Server>, api: Api) {
        let front = access_control(self.host, self.address.token);
        listeners.serve("listener for the queue-bridge's replicas", self.listener, server, front, ReplicaApp { api });
    }
}

/// Reports a failure to set up the self-signed certificate.
fn certificate_error(host: &str, error: &dyn std::fmt::Display) -> QueueBridgeError {
    QueueBridgeError::Backend(format!("cannot make a certificate for {host}: {error}"))
}

/// The server treats a wrong token as on any other port: it logs and delays the refusal, and soon closes the connection.
fn access_control(host: String, token: Secret<String>) -> Arc<AccessControl> {
    let guard = Guard::new(&[host], &[]);
    let auth = Arc::new(Auth::new(None, Vec::new()));
    let front = AccessControl::new(guard, auth, Arc::new(|_, _| Access::Needs(Scope::Queue)));
    Arc::new(front.with_sessions(Arc::new(ReplicaToken(token))))
}

/// The token that the other replicas have read from this one's announcement.
struct ReplicaToken(Secret<String>);

impl ReplicaToken {
    fn identify(&self, headers: &HeaderMap, peer: SocketAddr) -> Result<Caller, Refusal> {
        let token = headers.get(TOKEN_HEADER).ok_or(Refusal::NoCredential)?;
        if !bool::from(token.as_bytes().ct_eq(self.0.expose().as_bytes())) {
            return Err(Refusal::UnknownCredential);
        }
        let tenant = headers.get(TENANT_HEADER).and_then(|name| name.to_str().ok()?.parse().ok());
        let name = headers.get(CALLER_HEADER).map(|name| percent_decode(name.as_bytes()).decode_utf8_lossy());
        Ok(Caller {
            tenant: tenant.ok_or(Refusal::Tenant)?,
            name: name.unwrap_or_default().into(),
            proof: match headers.get(PROOF_HEADER).map(|proof| proof.as_bytes()) {
                Some(b"own") => Proof::Own,
                Some(b"session") => Proof::Session,
                _ => Proof::Token,
            },
            ..Caller::local(peer)
        })
    }
}

impl Sessions for ReplicaToken {
    fn are_required(&self) -> bool {
        true
    }

    fn caller<'a>(&'a self, request: &'a mut Parts, connection: &'a ConnectionInfo) -> SessionLookup<'a> {
        Box::pin(std::future::ready(self.identify(&request.headers, connection.peer).map(Some)))
    }
}

/// The address at which others reach a listener. For one on all addresses, that is the one which leads to the broker, or else
/// to the default route. Connecting a UDP socket sends nothing.
fn reachable_ip(bound: IpAddr, brokers: &[(String, u16)]) -> IpAddr {
    if !bound.is_unspecified() {
        return bound;
    }
    let targets = brokers.iter().take(1).map(|(host, port)| (host.as_str(), *port)).chain(FAR_AWAY.map(|ip| (ip, 9)));
    let mut sources = targets.flat_map(|target| target.to_socket_addrs().into_iter().flatten()).filter_map(|target| {
        let socket = UdpSocket::bind((bound, 0)).ok()?;
        socket.connect(target).and_then(|()| socket.local_addr()).ok().map(|address| address.ip().to_canonical())
    });
    sources.find(|ip| !ip.is_loopback()).unwrap_or_else(|| service::reachable(SocketAddr::new(bound, 0)).ip())
}

#[derive(Clone)]
struct ReplicaApp {
    api: Api,
}

impl ReplicaApp {
    async fn respond(&self, mut request: Request<Body>) -> Result<Response<ResponseBody>, StatusCode> {
        let headers = request.headers();
        let consumer =
            headers.get(CONSUMER_HEADER).and_then(|json| serde_json::from_slice::<ConsumerId>(json.as_bytes()).ok());
        if let Some(consumer) = consumer {
            request.extensions_mut().insert(consumer);
        }
        self.api.respond_as_owner(request).await.ok_or(StatusCode::MISDIRECTED_REQUEST)
    }
}

impl tower_service::Service<Request<Body>> for ReplicaApp {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<ResponseBody>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let app = self.clone();
        Box::pin(async move {
            Ok(app.respond(request).await.unwrap_or_else(|status| {
                let mut response = Response::new(full(""));
                *response.status_mut() = status;
                response
            }))
        })
    }
}

#[cfg(test)]
mod tests;
