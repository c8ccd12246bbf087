//! A service's listeners, which stop together. They are bound first, and served once the components behind them are
//! ready.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use tower_service::Service;

use crate::access_control::AccessControl;
use crate::response_body::BoxError;
use crate::server::{Body, Listener, Server, serve};
use crate::tasks::{Shutdown, Tasks};

/// Listeners that stop together.
#[derive(Default)]
pub struct ListenerGroup {
    tasks: Tasks,
    shutdown: Shutdown,
}

impl ListenerGroup {
    /// Creates an empty group.
    pub fn new() -> ListenerGroup {
        ListenerGroup::default()
    }

    /// Starts serving HTTP and gRPC on a listener, with its own connection slots. `task` names its task in messages.
    pub fn serve<A, B>(
        &self,
        task: &'static str,
        listener: Listener,
        server: Arc<Server>,
        access_control: Arc<AccessControl>,
        app: A,
    ) where
        A: Service<Request<Body>, Response = Response<B>, Error = Infallible> + Clone + Send + Sync + 'static,
        A::Future: Future + Send + 'static,
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BoxError>,
    {
        self.tasks.spawn(task, serve(listener, server.for_port(), access_control, app, self.shutdown.clone()));
    }

    /// Starts serving another protocol. `serving` must end soon after the shutdown signal that it is given.
    pub fn spawn<F>(&self, task: &'static str, serving: impl FnOnce(Shutdown) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.tasks.spawn(task, serving(self.shutdown.clone()));
    }

    /// Stops accepting connections and lets running requests finish. Returns the names of the tasks that were late.
    pub async fn stop(&self, within: Duration) -> Vec<&'static str> {
        self.shutdown.request();
        self.tasks.join(within).await
    }
}

/// An address that a program on this machine can connect to: a listener on all addresses is reached on loopback.
pub fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        other => other,
    };
    SocketAddr::new(ip, address.port())
}
