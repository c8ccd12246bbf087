//! Starts and stops the cache-proxy.

use crate::cache::{self, Cache};
use crate::config::{CacheProxyConfig, HTTP_KEY, WhenFull};
use crate::dispatch::Workers;
use crate::durable::remembered;
use crate::error::CacheProxyError;
use crate::http_api::app::HttpApp;
use crate::http_api::{Api, app};
use crate::listener::RespListener;
use crate::maintenance::defragmentation::defragment;
use crate::saved_keys::SavedKeys;
use crate::{maintenance, metrics};
use service::{
    AccessControl, BindRequest, DataLock, Listener, ListenerGroup, LocalService, MaintenanceLock, ProcessContext,
    RequestMetrics, Tasks, bind,
};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// Its directory in the data directory of the process, with a lock of its own.
pub(crate) const FOLDER: &str = "cache";

/// Where it listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Addresses {
    /// The Redis protocol.
    pub resp: SocketAddr,
    /// API, health, metrics.
    pub http: SocketAddr,
}

/// A cache-proxy whose ports are bound. Clients that connect wait until it serves.
#[must_use = "a prepared cache-proxy handles no request until it is served"]
pub struct PreparedProxy {
    http: Listener,
    resp: RespListener,
    cache: Arc<Cache>,
    workers: Workers,
    threads: Tasks,
    context: ProcessContext,
    lock: DataLock,
    maintenance: MaintenanceLock,
    saved_keys: SavedKeys,
    saves_on_stop: bool,
    when_full: WhenFull,
}

/// A running cache-proxy. It is ended by [`CacheProxy::stop`].
#[must_use = "a cache-proxy that is dropped is not stopped"]
pub struct CacheProxy {
    listeners: ListenerGroup,
    cache: Arc<Cache>,
    threads: Tasks,
    addresses: Addresses,
    /// `None` when a stop saves nothing.
    saved_keys: Option<SavedKeys>,
    _lock: DataLock,
}

impl CacheProxy {
    /// Binds the ports and opens the data on disk. Must be called inside a runtime.
    ///
    /// # Errors
    /// When either fails; nothing is left running.
    pub async fn prepare(config: &CacheProxyConfig, context: ProcessContext) -> Result<PreparedProxy, CacheProxyError> {
        let has_credentials = context.auth.is_configured();
        if !has_credentials && !config.services.is_empty() {
            return Err(CacheProxyError::NoTokens);
        }
        let tls = context.tls.clone();
        let resp = RespListener::bind(&config.resp.listen, &context)?;
        let http = bind(BindRequest { key: HTTP_KEY, address: &config.http.listen, has_credentials, tls })?;
        let dir = context.data_dir.join(FOLDER);
        let lock = DataLock::take(&dir)?;
        let maintenance = MaintenanceLock::open(&dir)?;
        let threads = Tasks::new();
        let no_backup = maintenance.hold();
        let config = &remembered::complete(config, &*context.disk, &dir)?;
        let when_full = config.when_full.unwrap_or(WhenFull::Evict);
        let cache = Cache::open(config, &context, &threads, resp.address().port())?;
        drop(no_backup);
        let saved_keys = SavedKeys::new(context.disk.clone(), &dir);
        saved_keys.load(&cache).await?;
        let saves_on_stop = config.save_on_stop && cache.backend.is_none();
        cache::metrics::show(&context.registry, &cache);
        let workers = Workers::start(&threads, &cache, &context.registry)?;
        Ok(PreparedProxy {
            http,
            resp,
            cache,
            workers,
            threads,
            context,
            lock,
            maintenance,
            saved_keys,
            saves_on_stop,
            when_full,
        })
    }

    /// Where it listens, with the real ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Waits until the cache-proxy fails, and returns why. The process should then stop and be restarted.
    pub async fn failed(&mut self) -> CacheProxyError {
        std::future::pending().await
    }

    /// Stops, and returns the names of tasks that missed the deadline. Saving the keys may take longer than that.
    pub async fn stop(self, deadline: Duration) -> Vec<&'static str> {
        let begun = std::time::Instant::now();
        let mut late = self.listeners.stop(deadline).await;
        while self.cache.clients.count() > 0 && begun.elapsed() < deadline / 2 {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        // All connections except late ones have ended, so no more changes need to be made durable.
        if let Some(durable) = &self.cache.durable {
            durable.close();
        }
        late.extend(self.threads.join(deadline.saturating_sub(begun.elapsed())).await);
        if let Some(saved_keys) = &self.saved_keys {
            saved_keys.save(&self.cache).await;
        }
        late
    }
}

impl PreparedProxy {
    /// Where it is going to listen, with the real ports.
    pub fn addresses(&self) -> Addresses {
        Addresses { resp: self.resp.address(), http: self.http.address() }
    }

    /// What happens at the memory limit, as set or remembered.
    pub fn when_full(&self) -> WhenFull {
        self.when_full
    }

    /// Its API for another service in the same process.
    pub fn neighbour(&self) -> LocalService {
        let app = self.app();
        Arc::new(move |request| Box::pin(app.clone().respond(request)))
    }

    fn app(&self) -> HttpApp {
        let ProcessContext { health, registry, .. } = self.context.clone();
        let metrics = RequestMetrics::new(&registry, "cache_http");
        let api = Api::new(Arc::clone(&self.cache), metrics::turn_seconds(&registry));
        HttpApp { api, health, registry, metrics }
    }

    /// Starts serving; nothing can fail any more. Must be called inside a runtime.
    pub fn serve(self) -> CacheProxy {
        let addresses = self.addresses();
        let app = self.app();
        let PreparedProxy {
            http,
            resp,
            cache,
            workers,
            threads,
            context,
            lock,
            maintenance,
            saved_keys,
            saves_on_stop,
            when_full: _,
        } = self;
        saved_keys.forget();
        let ProcessContext { guard, auth, server, .. } = context;
        let front = Arc::new(AccessControl::new(guard, auth, Arc::new(app::access)));
        let listeners = ListenerGroup::new();
        let served = Arc::clone(&cache);
        listeners.spawn("clients of the cache", move |shutdown| resp.serve(served, workers, shutdown));
        let maintained = Arc::clone(&cache);
        listeners.spawn("maintenance of the cache", move |shutdown| maintenance::maintain(maintained, shutdown));
        let logged = Arc::clone(&cache);
        listeners.spawn("log of the cache", move |shutdown| maintenance::maintain_log(logged, maintenance, shutdown));
        let fragmented = Arc::clone(&cache);
        listeners.spawn("defragmentation of the cache", |shutdown| async move {
            tokio::select! {
                () = defragment(&fragmented.tenants) => {}
                () = shutdown.requested() => {}
            }
        });
        if let Some(backend) = cache.backend.clone() {
            listeners.spawn("monitor of the backend", |shutdown| async move {
                tokio::select! {
                    () = backend.monitor() => {}
                    () = shutdown.requested() => {}
                }
            });
        }
        listeners.serve("listener of cache-proxy", http, server, front, app);
        CacheProxy {
            listeners,
            cache,
            threads,
            addresses,
            saved_keys: saves_on_stop.then_some(saved_keys),
            _lock: lock,
        }
    }
}
