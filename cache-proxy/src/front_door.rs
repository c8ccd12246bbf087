//! Starts the house and stops it.

use crate::app::{self, HttpApp};
use crate::cache::Cache;
use crate::caretaker;
use crate::config::{CacheProxyConfig, HTTP_KEY};
use crate::error::CacheProxyError;
use crate::http_api::Api;
use crate::metrics;
use crate::resp_listener::RespListener;
use crate::workers::Workers;
use service::{
    BindRequest, DataLock, Front, Listener, ListenerGroup, Neighbour, RequestMetrics, Surroundings, Tasks, bind,
};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// Its directory in the data directory of the process, with a lock of its own.
const FOLDER: &str = "cache";

/// Where it listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Addresses {
    /// The protocol of Redis.
    pub resp: SocketAddr,
    /// API, health, metrics.
    pub http: SocketAddr,
}

/// A cache-proxy whose ports are bound. Whoever connects waits until it is served.
#[must_use = "a prepared cache-proxy answers nobody before it is served"]
pub struct Prepared {
    http: Listener,
    resp: RespListener,
    cache: Arc<Cache>,
    workers: Workers,
    threads: Tasks,
    surroundings: Surroundings,
    lock: DataLock,
}

/// A running cache-proxy. It is ended by [`CacheProxy::stop`].
#[must_use = "a cache-proxy that is dropped is not stopped"]
pub struct CacheProxy {
    listeners: ListenerGroup,
    cache: Arc<Cache>,
    threads: Tasks,
    addresses: Addresses,
    _lock: DataLock,
}

impl CacheProxy {
    /// Binds the ports and opens what is on disk. Must be called inside a runtime.
    ///
    /// # Errors
    /// Why not; nothing runs then.
    pub async fn prepare(config: &CacheProxyConfig, surroundings: Surroundings) -> Result<Prepared, CacheProxyError> {
        let has_credentials = surroundings.auth.is_configured();
        if !has_credentials && !config.services.is_empty() {
            return Err(CacheProxyError::NoTokens);
        }
        let tls = surroundings.tls.clone();
        let resp = RespListener::bind(&config.resp.listen, &surroundings)?;
        let http = bind(BindRequest { key: HTTP_KEY, address: &config.http.listen, has_credentials, tls })?;
        let lock = DataLock::take(&surroundings.data_dir.join(FOLDER))?;
        let threads = Tasks::new();
        let cache = Cache::open(config, &surroundings, &threads, resp.address().port())?;
        metrics::show(&surroundings.registry, &cache);
        let workers = Workers::start(&threads, &cache, &surroundings.registry)?;
        Ok(Prepared { http, resp, cache, workers, threads, surroundings, lock })
    }

    /// Where it listens, with the real ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Waits until the house cannot go on, and says why. The process is to stop then, and to be started again.
    pub async fn failed(&mut self) -> CacheProxyError {
        std::future::pending().await
    }

    /// Stops; returns what was late and is left behind.
    pub async fn stop(self, deadline: Duration) -> Vec<&'static str> {
        let begun = std::time::Instant::now();
        let mut late = self.listeners.stop(deadline).await;
        while self.cache.clients.count() > 0 && begun.elapsed() < deadline / 2 {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        // Connections have ended, but for those that are late: nothing more is to be made durable.
        if let Some(durable) = &self.cache.durable {
            durable.close();
        }
        late.extend(self.threads.join(deadline.saturating_sub(begun.elapsed())).await);
        late
    }
}

impl Prepared {
    /// Where it is going to listen, with the real ports.
    pub fn addresses(&self) -> Addresses {
        Addresses { resp: self.resp.address(), http: self.http.address() }
    }

    /// Its API for a house of the same process.
    pub fn neighbour(&self) -> Neighbour {
        let app = self.app();
        Arc::new(move |request| Box::pin(app.clone().answer(request)))
    }

    fn app(&self) -> HttpApp {
        let Surroundings { health, registry, .. } = self.surroundings.clone();
        let metrics = RequestMetrics::new(&registry, "cache_http");
        let api = Api::new(Arc::clone(&self.cache), metrics::turn_seconds(&registry));
        HttpApp { api, health, registry, metrics }
    }

    /// Begins to answer; nothing can fail any more. Must be called inside a runtime.
    pub fn serve(self) -> CacheProxy {
        let (addresses, app) = (self.addresses(), self.app());
        let Prepared { http, resp, cache, workers, threads, surroundings, lock } = self;
        let Surroundings { guard, auth, server, .. } = surroundings;
        let front = Arc::new(Front::new(guard, auth, Arc::new(app::access)));
        let listeners = ListenerGroup::new();
        let served = Arc::clone(&cache);
        listeners.spawn("clients of the cache", move |shutdown| resp.serve(served, workers, shutdown));
        let looked_after = Arc::clone(&cache);
        listeners.spawn("caretaker of the cache", move |shutdown| caretaker::look_after(looked_after, shutdown));
        let logged = Arc::clone(&cache);
        listeners.spawn("log of the cache", move |shutdown| caretaker::look_after_log(logged, shutdown));
        if let Some(backend) = cache.backend.clone() {
            listeners.spawn("monitor of the backend", |shutdown| async move {
                tokio::select! {
                    () = backend.monitor() => {}
                    () = shutdown.requested() => {}
                }
            });
        }
        listeners.serve("listener of cache-proxy", http, server, front, app);
        CacheProxy { listeners, cache, threads, addresses, _lock: lock }
    }
}
