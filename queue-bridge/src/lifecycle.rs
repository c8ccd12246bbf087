//! Starts and stops the queue-bridge.
//!
//! Start: the port is bound, what is on disk is read back, threads run, the port is served. Stop: pulls that wait are
//! answered, the listener, maintenance, the log.

use crate::app::{self, HttpApp};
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
use service::{BindRequest, DataLock, Front, Listener, ListenerGroup, Neighbour, RequestMetrics, Surroundings, bind};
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
#[must_use = "a prepared queue-bridge answers no request until it is served"]
pub struct Prepared {
    http: Listener,
    state: ApiState,
    threads: Threads,
    surroundings: Surroundings,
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
    /// Binds the port, opens what is on disk and starts the threads. Must be called inside a runtime.
    ///
    /// # Errors
    /// Why not; nothing runs then.
    pub async fn prepare(config: &QueueBridgeConfig, surroundings: Surroundings) -> Result<Prepared, QueueBridgeError> {
        let has_credentials = surroundings.auth.is_configured();
        let tls = surroundings.tls.clone();
        let http = bind(BindRequest { key: HTTP_KEY, address: &config.http.listen, has_credentials, tls })?;
        let dir = surroundings.data_dir.join(FOLDER);
        let lock = DataLock::take(&dir)?;
        let waiters = Arc::new(Waiters::new());
        let woken = waiters.clone();
        let settings = config.engine(&dir, surroundings.budget.limit_bytes());
        let beneath = queue_engine::Surroundings {
            disk: surroundings.disk.clone(),
            clock: surroundings.clock.clone(),
            budget: surroundings.budget.clone(),
            salt_seed: surroundings.salt_seed,
            on_ready: Box::new(move |subscription| woken.wake(subscription)),
        };
        let queue_engine::Opened { engine, wal_writer, segment_preparer, report } =
            queue_engine::open(settings, beneath)?;
        say_opened(&report);
        let threads = Threads::start(engine.clone(), wal_writer, segment_preparer, surroundings.health.clone())?;
        let (clock, budget) = (surroundings.clock.clone(), surroundings.budget.clone());
        let allows_private_webhooks = config.webhooks.allow_private;
        let traces = Arc::new(Traces::new(clock.clone()));
        let broker_routes = Arc::new(BrokerRoutes::new(&config.rabbitmq));
        // Webhooks get as many connections as a port, of the descriptors that the process keeps for itself.
        let shares = Arc::new(TenantShares::new(&budget, surroundings.server.settings.connections_max));
        let state = ApiState { engine, waiters, clock, budget, traces, broker_routes, shares, allows_private_webhooks };
        Ok(Prepared { http, state, threads, surroundings, lock })
    }

    /// Where it listens, with the real ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Waits until the queue-bridge cannot go on, and says why. The process is to stop then, and to be started again.
    pub async fn failed(&mut self) -> QueueBridgeError {
        std::future::pending().await
    }

    /// Stops; returns what was late and is left behind. Late threads are no loss: what was acknowledged is in the log.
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
    pub fn neighbour(&self) -> Neighbour {
        let api = Api::new(self.state.clone());
        Arc::new(move |request| {
            let api = api.clone();
            Box::pin(async move { api.answer(request).await })
        })
    }

    /// Begins to answer; nothing can fail any more. Must be called inside a runtime.
    pub fn serve(self) -> QueueBridge {
        let addresses = self.addresses();
        let Prepared { http, state, threads, surroundings, lock } = self;
        let Surroundings { guard, auth, health, registry, server, .. } = surroundings;
        let waiters = state.waiters.clone();
        metrics::show(&registry, state.engine.clone(), waiters.clone(), state.clock.clone());
        let metrics = RequestMetrics::new(&registry, "queue_http");
        let front = Arc::new(Front::new(guard, auth, Arc::new(app::access)));
        let listeners = ListenerGroup::new();
        let pusher = Pusher::new(state.clone(), PushCounts::new(&registry), server.settings.connections_max / 2);
        listeners.spawn("push of messages", |_| pusher.run());
        let rabbitmq = RabbitMq { state: state.clone(), counts: BrokerCounts::new(&registry) };
        listeners.spawn("routes to RabbitMQ", |_| rabbitmq.run());
        let app = HttpApp { api: Api::new(state), health, registry, metrics };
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
        tracing::error!(part = part.as_str(), "a part of the queue is missing or short; its messages are skipped");
    }
}
