//! Assigns each Redis connection to a worker thread, which serves it with `embedded` or `relay`.
//!
//! Each worker has its own event loop, so a request wakes only the thread that handles it.
//!
//! Start at [`serve_client`].

use crate::backend::upstream::Multiplexer;
use crate::cache::Cache;
use crate::embedded::Connection;
use crate::error::CacheProxyError;
use crate::limits::{ARRIVALS_MAX, LOGIN_TIMEOUT, WORKERS_MAX};
use crate::metrics::turn_seconds;
use crate::relay::Relay;
use crate::stream::Stream;
use crate::tenants::clients::Client;
use service::metrics::Histogram;
use service::tls::Tls;
use service::{Registry, Shutdown, Tasks, ThreadKind, watch_loop};
use std::future::{pending, poll_fn};
use std::io;
use std::net::TcpStream;
use std::sync::Arc;
use tokio::runtime::Builder;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// A connection on its way to its worker.
pub(crate) struct Arrival {
    pub(crate) stream: TcpStream,
    pub(crate) client: Arc<Client>,
    /// What the listener wants its clients to speak.
    pub(crate) tls: Option<Arc<Tls>>,
}

/// The channels to the workers. They end when it is dropped and their connections are closed.
pub(crate) struct Workers {
    ways: Vec<Sender<Arrival>>,
    next: usize,
}

impl Workers {
    /// Starts one worker per processor, or one per two in front of a backend. Fewer workers batch more requests into
    /// one write: on two processors one worker uses a sixth less processor time per request than two.
    pub(crate) fn start(tasks: &Tasks, cache: &Arc<Cache>, registry: &Registry) -> Result<Workers, CacheProxyError> {
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let count = if cache.backend.is_some() { processors / 2 } else { processors };
        let count = count.clamp(1, WORKERS_MAX);
        let mut ways = Vec::new();
        for _ in 0..count {
            let (way, arrivals) = channel(ARRIVALS_MAX);
            let runtime = Builder::new_current_thread()
                .enable_all()
                .on_thread_park(service::note_thread_idle)
                .build()
                .map_err(CacheProxyError::Thread)?;
            let cache = Arc::clone(cache);
            let registry = registry.clone();
            tasks
                .thread("cache worker", ThreadKind::Worker, move || runtime.block_on(serve(arrivals, cache, registry)))
                .map_err(CacheProxyError::Thread)?;
            ways.push(way);
        }
        Ok(Workers { ways, next: 0 })
    }

    /// Hands a connection to the worker whose turn it is.
    pub(crate) async fn take(&mut self, arrival: Arrival) {
        self.next = (self.next + 1) % self.ways.len().max(1);
        if let Some(way) = self.ways.get(self.next) {
            basics::ignore_error(way.send(arrival).await.map_err(|_| "closed"), "the process stops");
        }
    }
}

/// Serves connections until no more come and all are closed.
async fn serve(mut arrivals: Receiver<Arrival>, cache: Arc<Cache>, registry: Registry) {
    let seconds = turn_seconds(&registry);
    let mut open = JoinSet::new();
    // Ends with the clients: dropping it closes the multiplexed connections.
    let mut shared = JoinSet::new();
    shared.spawn(watch_loop("cache", registry, Shutdown::new()));
    let multiplexer = cache.backend.as_ref().map(|backend| {
        let (multiplexer, connections) = Multiplexer::new(Arc::clone(backend), cache.budget().clone());
        shared.spawn(connections);
        multiplexer
    });
    loop {
        let arrival = tokio::select! {
            arrival = arrivals.recv() => arrival,
            Some(_ended) = open.join_next(), if !open.is_empty() => continue,
        };
        let Some(arrival) = arrival else { break };
        let cache = Arc::clone(&cache);
        let multiplexer = multiplexer.clone();
        let seconds = seconds.clone();
        open.spawn(async move {
            let client = Arc::clone(&arrival.client);
            // Whatever ends the connection, the engine and the list of clients forget it.
            let _end = DisconnectGuard::new(&cache, &client);
            let served = serve_client(arrival, Arc::clone(&cache), multiplexer, seconds);
            tokio::select! {
                biased;
                () = served => {}
                () = client.evicted() => tracing::debug!(peer = %client.peer, "an idle connection was evicted"),
                () = stays_unknown(&cache, &client) => {
                    tracing::debug!(peer = %client.peer, "cache connection closed: the client did not authenticate");
                }
            }
        });
    }
    while open.join_next().await.is_some() {}
}

async fn serve_client(arrival: Arrival, cache: Arc<Cache>, multiplexer: Option<Arc<Multiplexer>>, seconds: Histogram) {
    let client = Arc::clone(&arrival.client);
    match adopt(arrival).await {
        Ok(stream) => match multiplexer {
            None => Connection::new(stream, client, seconds).run(cache).await,
            Some(multiplexer) => Relay::new(stream, client, cache, multiplexer, seconds).run().await,
        },
        Err(error) => {
            tracing::debug!(error = ?error, peer = %client.peer, "cannot establish a cache connection")
        }
    }
}

/// Returns when a client has missed the deadline for a required login.
async fn stays_unknown(cache: &Cache, client: &Client) {
    if cache.auth.is_configured() {
        sleep(LOGIN_TIMEOUT).await;
        if client.info().caller.is_none() {
            return;
        }
    }
    pending().await
}

/// Performs the TLS handshake if it is required, unless the process stops.
async fn adopt(Arrival { stream, client, tls }: Arrival) -> io::Result<Stream> {
    stream.set_nonblocking(true)?;
    let stream = tokio::net::TcpStream::from_std(stream)?;
    let wire = tokio::select! {
        wire = Stream::accept(stream, tls.as_deref()) => wire?,
        () = poll_fn(|context| client.mailbox.poll_closed(context)) => return Err(io::ErrorKind::ConnectionAborted.into()),
    };
    if wire.is_encrypted() {
        client.note_tls(wire.certificate());
    }
    Ok(wire)
}

/// Tells the engine and the list of clients that a connection has ended, also when a panic ended it.
struct DisconnectGuard {
    cache: Arc<Cache>,
    client: Arc<Client>,
}

impl DisconnectGuard {
    fn new(cache: &Arc<Cache>, client: &Arc<Client>) -> DisconnectGuard {
        DisconnectGuard { cache: Arc::clone(cache), client: Arc::clone(client) }
    }
}

impl Drop for DisconnectGuard {
    fn drop(&mut self) {
        self.cache.clients.end(self.client.id);
        let tenant = self.client.info().tenant.take();
        if let Some(tenant) = tenant {
            tenant.forget(self.client.id);
        }
    }
}
