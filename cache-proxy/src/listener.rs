//! The port for Redis clients: bound first, and served once the cache is ready.

use crate::cache::Cache;
use crate::config::RESP_KEY;
use crate::dispatch::{Arrival, Workers};
use crate::error::CacheProxyError;
use service::bind::{evaluate, keep_alive};
use service::config::ListenAddress;
use service::tls::Tls;
use service::{BindError, BindRequest, ProcessContext, Shutdown};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};

/// Pause after a failed accept, so that the exhausted resource can recover.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// A bound port. Clients that connect wait until it is served.
pub(crate) struct RespListener {
    socket: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<Tls>>,
}

impl RespListener {
    pub(crate) fn bind(listen: &ListenAddress, context: &ProcessContext) -> Result<RespListener, CacheProxyError> {
        let has_credentials = context.auth.is_configured();
        let tls = context.tls.clone();
        let address = evaluate(&BindRequest { key: RESP_KEY, address: listen, has_credentials, tls: tls.clone() })?;
        let cannot = |source: io::Error| explain(address, source);
        let socket = std::net::TcpListener::bind(address).map_err(cannot)?;
        socket.set_nonblocking(true).map_err(cannot)?;
        keep_alive(&socket).map_err(cannot)?;
        let socket = TcpListener::from_std(socket).map_err(cannot)?;
        let address = socket.local_addr().map_err(cannot)?;
        Ok(RespListener { socket, address, tls })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Accepts connections until the process stops, then closes the open ones.
    pub(crate) async fn serve(self, cache: Arc<Cache>, mut workers: Workers, shutdown: Shutdown) {
        loop {
            let accepted = tokio::select! {
                accepted = self.socket.accept() => accepted,
                () = shutdown.requested() => break,
            };
            match accepted {
                Ok((stream, peer)) => self.greet(stream, peer, &cache, &mut workers).await,
                Err(error) => {
                    tracing::error!(error = ?error, "cannot accept connections to the cache, trying again");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
        cache.clients.close_all();
    }

    async fn greet(&self, stream: TcpStream, peer: SocketAddr, cache: &Arc<Cache>, workers: &mut Workers) {
        // Replies are written whole; waiting to fill a packet only delays them.
        basics::ignore_error(stream.set_nodelay(true), "slower, not wrong");
        let local = stream.local_addr().unwrap_or(peer);
        let Ok(mut stream) = stream.into_std() else { return };
        match cache.slots.take_soon(peer).await {
            Some(slot) => {
                let client = cache.clients.begin(slot, peer, local, cache.clock.now());
                workers.take(Arrival { stream, client, tls: self.tls.clone() }).await;
            }
            None => {
                cache.clients.note_refused();
                let refusal = b"-ERR max number of clients reached\r\n";
                basics::ignore_error(stream.write_all(refusal), "the connection is closed either way");
            }
        }
    }
}

fn explain(address: SocketAddr, source: io::Error) -> CacheProxyError {
    let key = RESP_KEY.to_owned();
    CacheProxyError::Listen(match source.kind() {
        io::ErrorKind::AddrInUse => BindError::Taken { key, address, owner: String::new() },
        io::ErrorKind::PermissionDenied => BindError::NotAllowed { key, address },
        _ => BindError::Failed { key, address, source },
    })
}
