//! The server behind every HTTP and gRPC listener: an accept loop with deadlines, caps, TLS and access control.
//!
//! Always true:
//! - every connection has a deadline at all times, and cannot stay open for ever whatever it does;
//! - no request reaches a handler before [`AccessControl::admit`](crate::AccessControl::admit) has passed it, and every
//!   request that does carries a [`Caller`](crate::Caller) in its extensions;
//! - [`serve`] returns only when all its connections are closed.
//!
//! Start at [`serve`]. `watch` decides when a connection must close, `connection` acts on it.

mod accept;
mod body;
mod collect;
mod connection;
pub(crate) mod local_service;
mod request;
mod settings;
mod stream;
mod wake_filter;
mod watch;
mod websocket;

use parking_lot::Mutex;
use std::convert::Infallible;
use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use basics::MemoryBudget;
use bytes::Bytes;
use http::{Request, Response};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tower_service::Service;

pub use crate::connection_info::ConnectionInfo;
pub use crate::response_body::{BoxError, ResponseBody};
pub use accept::{Arrival, Listener};
pub use body::{Body, BodyError};
pub use collect::{BodyLimits, CollectError, Pieces, collect, next_data, paid};
pub use settings::ServerSettings;
pub use websocket::accept_websocket;

use crate::access_control::AccessControl;
use crate::connections::Connections;
use crate::descriptors::ConnectionPlan;
use crate::limits::{CONNECTION_SHARE_OF_BUDGET, PROCESS_DRAIN};
use crate::metrics::Registry;
use crate::request_metrics::Metric;
use crate::tasks::{BoxFuture, Shutdown};
use connection::Connection;
use local_service::LocalService;

/// What listeners of a process share.
#[derive(Debug, Clone)]
pub struct Server {
    /// Deadlines and caps.
    pub settings: ServerSettings,
    /// The connection slots of one port.
    pub connections: Arc<Connections>,
    /// Counters since the start.
    pub counts: Arc<ServerCounts>,
    /// The connection slots of all ports.
    ports: Arc<Mutex<Vec<Arc<Connections>>>>,
    /// The settings of the port of the web UI and API, which has more slots and smaller windows.
    page: Arc<ServerSettings>,
}

/// What a server has seen since it was started.
#[derive(Debug, Default)]
pub struct ServerCounts {
    /// Connections that were served.
    pub accepted: AtomicU64,
    /// Connections closed at once because a cap was reached.
    pub over_cap: AtomicU64,
    /// Connections closed by a deadline.
    pub timed_out: AtomicU64,
    /// TLS handshakes that failed or took too long.
    pub failed_handshakes: AtomicU64,
    /// Requests that reached access control.
    pub requests: AtomicU64,
    /// Requests refused by access control.
    pub refused: AtomicU64,
    /// Handlers that panicked.
    pub panics: AtomicU64,
}

impl Server {
    /// A server with these deadlines and caps and no connection yet.
    pub fn new(settings: ServerSettings) -> Arc<Server> {
        let connections = Connections::new(settings.connections_max, settings.connections_per_peer_max);
        let ports = Arc::new(Mutex::new(vec![Arc::clone(&connections)]));
        let page = Arc::new(settings.clone());
        Arc::new(Server { settings, connections, counts: Arc::default(), ports, page })
    }

    /// Creates the server of a process. Each port gets the planned number of connections, their unread bytes fit into
    /// the memory budget, and their metrics are added to the registry.
    pub fn within(budget: &MemoryBudget, plan: &ConnectionPlan, registry: &Registry) -> Arc<Server> {
        let [others, page] = [plan.per_port, plan.page].map(|connections_max| {
            let settings = ServerSettings { drain: PROCESS_DRAIN, connections_max, ..ServerSettings::default() };
            settings.fit_into(budget.limit_bytes() / CONNECTION_SHARE_OF_BUDGET)
        });
        let server = Server { page: Arc::new(page), ..Arc::unwrap_or_clone(Server::new(others)) };
        let server = Arc::new(server);
        register_metrics(registry, &server, budget);
        server
    }

    /// The server for one more port. It has its own connection slots, so a crowded port does not affect the others.
    #[must_use]
    pub fn for_port(&self) -> Arc<Server> {
        let connections = Connections::new(self.settings.connections_max, self.settings.connections_per_peer_max);
        self.ports.lock().push(Arc::clone(&connections));
        Arc::new(Server { connections, ..self.clone() })
    }

    /// The server for the port of the web UI and API: [`Server::for_port`] on the result uses that port's settings.
    #[must_use]
    pub fn for_page(&self) -> Arc<Server> {
        Arc::new(Server { settings: (*self.page).clone(), ..self.clone() })
    }

    /// Connections to all ports, and how many were evicted so far.
    fn connection_counts(&self) -> (usize, u64) {
        let ports = self.ports.lock();
        ports.iter().fold((0, 0), |(open, evicted), port| (open + port.count(), evicted + port.evicted_count()))
    }
}

/// Exposes values that are counted anyway.
fn register_metrics(registry: &Registry, server: &Arc<Server>, budget: &MemoryBudget) {
    let server = Arc::clone(server);
    let budget = budget.clone();
    registry.source(move |samples| {
        let counts = &server.counts;
        let (open, freed_capacity) = server.connection_counts();
        let open = u64::try_from(open).unwrap_or(u64::MAX);
        samples.count(&Metric::Connections.def(), &[], open);
        samples.count(&Metric::AcceptedConnections.def(), &[], load_counter(&counts.accepted));
        samples.count(&Metric::ClosedConnections.def(), &["made_room"], freed_capacity);
        samples.count(&Metric::ClosedConnections.def(), &["over_cap"], load_counter(&counts.over_cap));
        samples.count(&Metric::ClosedConnections.def(), &["deadline"], load_counter(&counts.timed_out));
        samples.count(&Metric::ClosedConnections.def(), &["failed_handshake"], load_counter(&counts.failed_handshakes));
        samples.count(&Metric::FrontRefusedRequests.def(), &[], load_counter(&counts.refused));
        samples.count(&Metric::HandlerPanics.def(), &[], load_counter(&counts.panics));
        samples.count(&Metric::MemoryLimitBytes.def(), &[], budget.limit_bytes());
        samples.count(&Metric::MemoryReservedBytes.def(), &[], budget.used_bytes());
    });
}

/// Reads a counter, which needs no ordering.
fn load_counter(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::Relaxed)
}

/// Serves one listener until `shutdown` is requested and its connections are closed.
///
/// `app` is cloned for every request. It sees requests that `access_control` has admitted, with a
/// [`Caller`](crate::Caller) and a [`ConnectionInfo`] in their extensions, and a [`Body`] that ends with
/// [`BodyError::TooSlow`] when its sender is too slow. A panic in `app` fails only that request.
pub fn serve<A, B>(
    listener: Listener,
    server: Arc<Server>,
    access_control: Arc<AccessControl>,
    app: A,
    shutdown: Shutdown,
) -> BoxFuture<'static, ()>
where
    A: Service<Request<Body>, Response = Response<B>, Error = Infallible> + Clone + Send + Sync + 'static,
    A::Future: Future + Send + 'static,
    B: http_body::Body<Data = Bytes> + Send + 'static,
    B::Error: Into<BoxError>,
{
    // Behind a pointer, all listeners share one copy of hyper's HTTP/1 and HTTP/2 servers, which are slow to compile.
    let app: LocalService = Arc::new(move |request| {
        let mut app = app.clone();
        Box::pin(async move {
            let Ok(()) = poll_fn(|cx| app.poll_ready(cx)).await;
            let Ok(response) = app.call(request).await;
            response.map(request::boxed)
        })
    });
    serve_boxed(listener, server, access_control, app, shutdown)
}

fn serve_boxed(
    listener: Listener,
    server: Arc<Server>,
    access_control: Arc<AccessControl>,
    app: LocalService,
    shutdown: Shutdown,
) -> BoxFuture<'static, ()> {
    Box::pin(accept_all(listener, server, access_control, app, shutdown))
}

async fn accept_all(
    mut listener: Listener,
    server: Arc<Server>,
    access_control: Arc<AccessControl>,
    app: LocalService,
    shutdown: Shutdown,
) {
    let mut open = JoinSet::new();
    loop {
        let arrival = tokio::select! {
            arrival = listener.accept() => arrival,
            Some(_ended) = open.join_next(), if !open.is_empty() => continue,
            () = shutdown.requested() => break,
        };
        let Arrival::Connection { stream, peer } = arrival else { continue };
        // Not inside the `select!` above, which would drop a connection that is waiting for its slot.
        let Some(slot) = server.connections.take_soon(peer).await else {
            server.counts.over_cap.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(peer = ?peer, "connection refused: too many connections");
            continue;
        };
        server.counts.accepted.fetch_add(1, Ordering::Relaxed);
        let connection = Connection {
            server: Arc::clone(&server),
            access_control: Arc::clone(&access_control),
            tls: listener.tls(),
            peer,
            app: app.clone(),
            shutdown: shutdown.clone(),
        };
        open.spawn(async move { connection.run(stream, &slot).await });
    }
    drop(listener);
    let deadline = Instant::now() + server.settings.drain + crate::limits::CLOSE_GRACE;
    while let Ok(Some(_ended)) = tokio::time::timeout_at(deadline, open.join_next()).await {}
    open.shutdown().await;
}

#[cfg(test)]
mod tests;
