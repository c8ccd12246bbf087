//! Imports RabbitMQ queues into topics of the embedded queue, and exports topics to its exchanges.
//!
//! Always true:
//! - a message is acknowledged to its source only after it is durable at its target, so a crash can duplicate it but
//!   never lose it;
//! - a permanently refused message is kept with its reason, and later ones continue: the broker's messages go to a
//!   queue next to their own ([`parking`]), a topic's messages become dead letters;
//! - no message returns into a topic that forwarded it ([`loops`]).
//!
//! Start at [`run`]; `inbound` and `outbound` are the two directions.

mod blame;
mod config;
mod inbound;
mod loops;
mod outbound;
mod parking;
mod status;

pub use config::{ExportConfig, ImportConfig, RoutesConfig};
pub use status::{BrokerRoutes, RouteMetrics, RouteStatus};

use crate::connection::close;
use crate::error::RabbitError;
use basics::{Clock, MemoryBudget, TenantName};
use queue_backend::BackendError;
use queue_backend::traces::Traces;
use queue_embedded::Embedded;
use queue_engine::Name;
use service::Shutdown;
use status::{RouteReporter, export_name, import_name};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;
use tokio::task::JoinSet;

/// A route that lasted this long starts again with the shortest pause.
const STABLE_AFTER: Duration = Duration::from_secs(20);
/// First pause after a connection failed. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(3);
/// How long a route may go on after shutdown begins.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// Waits until some time after shutdown begins.
async fn overdue(stop: &Shutdown) {
    stop.requested().await;
    tokio::time::sleep(STOP_GRACE).await;
}

/// What routes work with.
#[derive(Clone)]
pub struct RouteEnvironment {
    /// The queue that has the topics.
    pub queue: Arc<Embedded>,
    /// The routes and their status.
    pub routes: Arc<BrokerRoutes>,
    /// Reports the spans of the messages.
    pub traces: Arc<Traces>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Is charged for messages that are read from the disk.
    pub memory: MemoryBudget,
    /// Ends all routes.
    pub stop: Shutdown,
}

/// One route, with everything it needs to start and restart.
struct Route {
    state: RouteEnvironment,
    tenant: TenantName,
    topic: Name,
    way: Way,
    reporter: RouteReporter,
    /// How many of the topic's first messages are sent one at a time, because one of them may have broken the last
    /// connection.
    suspects: AtomicUsize,
    /// The last connection ended at a message that the library cannot parse.
    has_unreadable: AtomicBool,
    /// Failed searches for that message since the last complete one.
    failed_searches: AtomicUsize,
}

#[derive(Debug, Clone)]
enum Way {
    In(ImportConfig),
    Out(ExportConfig),
}

/// Runs all routes until shutdown.
pub async fn run(state: RouteEnvironment, metrics: RouteMetrics) {
    let config = &state.routes.config;
    let imports =
        config.import.iter().map(|route| (&route.tenant, &route.topic, import_name(route), Way::In(route.clone())));
    let exports =
        config.export.iter().map(|route| (&route.tenant, &route.topic, export_name(route), Way::Out(route.clone())));
    let mut running = JoinSet::new();
    for (index, (tenant, topic, name, way)) in imports.chain(exports).enumerate() {
        // Both were checked with the configuration.
        let (Ok(tenant), Ok(topic)) = (tenant.parse(), topic.parse()) else { continue };
        let reporter = RouteReporter { routes: state.routes.clone(), index, metrics: metrics.clone(), name };
        let (suspects, has_unreadable, failed_searches) = Default::default();
        let route =
            Route { state: state.clone(), tenant, topic, way, reporter, suspects, has_unreadable, failed_searches };
        running.spawn(route.supervise());
    }
    while running.join_next().await.is_some() {}
}

/// Offers a queue's parked messages to their topic again; returns how many. The cause should be fixed first.
///
/// # Errors
/// When the broker fails; some may have been offered by then.
pub async fn retake(routes: &BrokerRoutes, queue: &str) -> Result<u64, BackendError> {
    Ok(parking::retake(routes, queue).await?)
}

impl Route {
    /// Restarts the route whenever it ends, with a pause that grows while it fails.
    async fn supervise(self) {
        let stop = self.state.stop.clone();
        let mut pause = PAUSE_MIN;
        self.reporter.open(false);
        while !stop.is_requested() {
            let begun = tokio::time::Instant::now();
            let outcome = tokio::select! {
                outcome = self.live() => outcome,
                // In-flight messages are moved again after the next start.
                () = overdue(&stop) => return,
            };
            self.reporter.open(false);
            let Err(error) = outcome else { continue };
            if begun.elapsed() > STABLE_AFTER {
                pause = PAUSE_MIN;
            }
            // Jitter, so that routes that lost the broker together do not reconnect together.
            let this_pause = pause.mul_f32(1.0 - fastrand::f32() / 2.0);
            let (route, pause_ms) =
                (self.reporter.name.as_str(), u64::try_from(this_pause.as_millis()).unwrap_or(u64::MAX));
            let error = error.to_string();
            tracing::warn!(route, error = error.as_str(), pause_ms, "route to RabbitMQ interrupted");
            self.reporter.waiting_for(Some(error));
            tokio::select! {
                () = tokio::time::sleep(this_pause) => {}
                () = stop.requested() => {}
            }
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    /// Runs the route over one connection. Returns `Ok` at shutdown.
    async fn live(&self) -> Result<(), RabbitError> {
        let connection = self.state.routes.connect(&self.reporter.name).await?;
        tracing::info!(route = self.reporter.name.as_str(), "connected to RabbitMQ");
        let outcome = match &self.way {
            Way::In(route) => inbound::run(self, route, &connection).await,
            Way::Out(route) => outbound::run(self, route, &connection).await,
        };
        close(&connection).await;
        outcome
    }
}
