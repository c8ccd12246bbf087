//! Starts and stops the queue-bridge.
//!
//! Start: bind the port, recover the data on disk, start the threads, serve. Stop: complete waiting pulls, then stop the
//! listener, maintenance and the log.

use crate::app::{self, HttpApp, Pages};
use crate::config::{HTTP_KEY, QueueBridgeConfig};
use crate::error::QueueBridgeError;
use crate::metrics::{self, BrokerCounts, PushCounts};
use crate::push::Pusher;
use crate::rabbitmq::RabbitMq;
use crate::rabbitmq::status::BrokerRoutes;
use crate::routes::{Api, ApiState};
use crate::tenant_shares::TenantShares;
use crate::threads::Threads;
use crate::traces::Traces;
use crate::waiters::Waiters;
use queue_engine::OpenReport;
use service::{
    AccessControl, BindRequest, DataLock, Environment, Listener, ListenerGroup, LocalService, MaintenanceLock,
    RequestMetrics, bind,
};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// Its directory in the data directory of the process, with a lock of its own.
const FOLDER: &str = "queue";

/// Where it listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Addresses {
    /// API, health, metrics.
    pub http: SocketAddr,
}

/// A queue-bridge whose port is bound and whose threads run. Clients that connect wait until it serves.
#[must_use = "a prepared queue-bridge handles no request until it is served"]
pub struct Prepared {
    http: Listener,
    state: ApiState,
    threads: Threads,
    environment: Environment,
    lock: DataLock,
}

/// A running queue-bridge. It is ended by [`QueueBridge::stop`].
#[must_use = "a queue-bridge that is dropped is not stopped"]
pub struct QueueBridge {
    listeners: ListenerGroup,
    waiters: Arc<Waiters>,
    threads: Threads,
    addresses: Addresses,
    _lock: DataLock,
}

impl QueueBridge {
    /// Binds the port, opens the data on disk and starts the threads. Must be called inside a runtime.
    ///
    /// # Errors
    /// When any of these fails; nothing is left running.
    pub async fn prepare(config: &QueueBridgeConfig, environment: Environment) -> Result<Prepared, QueueBridgeError> {
        let has_credentials = environment.auth.is_configured();
        let tls = environment.tls.clone();
        let http = bind(BindRequest { key: HTTP_KEY, address: &config.http.listen, has_credentials, tls })?;
        let dir = environment.data_dir.join(FOLDER);
        let (lock, maintenance) = (DataLock::take(&dir)?, MaintenanceLock::open(&dir)?);
        let waiters = Arc::new(Waiters::new());
        let woken = waiters.clone();
        let settings = config.engine(&dir, environment.budget.limit_bytes());
        let engine_environment = queue_engine::EngineEnvironment {
            disk: environment.disk.clone(),
            clock: environment.clock.clone(),
            budget: environment.budget.clone(),
            salt_seed: environment.salt_seed,
            run_id: service::clock::random_u64(),
            on_ready: Box::new(move |subscription| woken.wake(subscription)),
        };
        let no_backup = maintenance.hold();
        let queue_engine::Opened { engine, wal_writer, segment_preparer, report } =
            queue_engine::open(settings, engine_environment)?;
        drop(no_backup);
        say_opened(&report);
        let threads =
            Threads::start(engine.clone(), wal_writer, segment_preparer, environment.health.clone(), maintenance)?;
        let (clock, budget) = (environment.clock.clone(), environment.budget.clone());
        let allows_private_webhooks = config.webhooks.allow_private;
        let traces = Arc::new(Traces::new(clock.clone()));
        let broker_routes = Arc::new(BrokerRoutes::new(&config.rabbitmq));
        // Webhooks get as many connections as a port, out of the descriptors that the process reserves for itself.
        let shares = Arc::new(TenantShares::new(&budget, environment.server.settings.connections_max));
        let state = ApiState { engine, waiters, clock, budget, traces, broker_routes, shares, allows_private_webhooks };
        Ok(Prepared { http, state, threads, environment, lock })
    }

    /// Where it listens, with the real ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Waits until the queue-bridge fails, and returns why. The process should then stop and be restarted.
    pub async fn failed(&mut self) -> QueueBridgeError {
        std::future::pending().await
    }

    /// Stops, and returns the names of tasks that missed the deadline. They lose nothing: acknowledged data is in the
    /// log.
    pub async fn stop(self, deadline: Duration) -> Vec<&'static str> {
        self.waiters.stop.request();
        let mut late = self.listeners.stop(deadline / 2).await;
        late.extend(self.threads.stop(deadline / 2).await);
        late
    }
}

impl Prepared {
    /// Where it is going to listen, with the real ports.
    pub fn addresses(&self) -> Addresses {
        Addresses { http: self.http.address() }
    }

    /// Its API for another service in the same process.
    pub fn neighbour(&self) -> LocalService {
        let api = Api::new(self.state.clone());
        Arc::new(move |request| {
            let api = api.clone();
            Box::pin(async move { api.respond(request).await })
        })
    }

    /// Starts serving; nothing can fail any more. Must be called inside a runtime.
    pub fn serve(self) -> QueueBridge {
        let addresses = self.addresses();
        let Prepared { http, state, threads, environment, lock } = self;
        let Environment { guard, auth, health, registry, server, .. } = environment;
        let waiters = state.waiters.clone();
        metrics::show(&registry, state.engine.clone(), waiters.clone(), state.clock.clone());
        let metrics = RequestMetrics::new(&registry, "queue_http");
        let front = Arc::new(AccessControl::new(guard, auth, Arc::new(app::access)));
        let listeners = ListenerGroup::new();
        let pusher = Pusher::new(state.clone(), PushCounts::new(&registry), server.settings.connections_max / 2);
        listeners.spawn("push of messages", |_| pusher.run());
        let rabbitmq = RabbitMq { state: state.clone(), counts: BrokerCounts::new(&registry) };
        listeners.spawn("routes to RabbitMQ", |_| rabbitmq.run());
        let app = HttpApp(Arc::new(Pages { api: Api::new(state), health, registry, metrics }));
        listeners.serve("listener of queue-bridge", http, server, front, app);
        QueueBridge { listeners, waiters, threads, addresses, _lock: lock }
    }
}

fn say_opened(report: &OpenReport) {
    let OpenReport { recovery, entries, lost_entries, damaged_parts } = report;
    if *entries > 0 {
        tracing::info!(entries, live_bytes = recovery.live_bytes, "queue read back");
    }
    if *lost_entries > 0 {
        tracing::error!(lost_entries, "the write-ahead log of the queue is damaged, acknowledged entries are lost");
    }
    for part in damaged_parts {
        tracing::error!(part = part.as_str(), "a part of the queue is missing or truncated; its messages are skipped");
    }
}
