//! Bridges RabbitMQ and the queue: messages flow from its queues into topics, and from topics to its exchanges.
//!
//! Both directions pass through the built-in queue. So AMQP and HTTP services see the same messages, leases and dead
//! letters work the same everywhere, and while the broker is down publishes are accepted and forwarded later, in order.
//!
//! Always true:
//! - a message is acknowledged to its source only after it is durable at its target, so a crash can duplicate it but
//!   never lose it;
//! - a permanently refused message is kept with its reason, and later ones continue: the broker's messages go to a
//!   queue next to their own ([`parking`]), a topic's messages become dead letters;
//! - no message returns into a topic that forwarded it ([`loops`]);
//! - connections and channels are supervised here and never recovered by the library, which duplicates bindings when it
//!   does so;
//! - each wait for the broker has a deadline: a connection that the broker blocks stops all writes.
//!
//! Start at [`RabbitMq::run`]; `inbound` and `outbound` are the two directions.

mod blame;
mod inbound;
pub(crate) mod loops;
mod outbound;
mod parking;
pub(crate) mod properties;
mod raw_client;
pub(crate) mod status;
mod topology;
mod unreadable;

use crate::api_error::ApiError;
use crate::config::{ConsumeConfig, PublishConfig};
use crate::metrics::BrokerCounts;
use crate::routes::ApiState;
use basics::{ErrorClass, TenantName};
use lapin::{Connection, ConnectionProperties};
use queue_engine::Name;
use service::Shutdown;
use status::{RouteReporter, consume_name, publish_name};
use std::future::Future;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;
use tokio::task::JoinSet;

/// Longest wait for one response from the broker.
const BROKER_DEADLINE: Duration = Duration::from_secs(30);
/// First pause after a connection failed. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(3);
/// How long the broker may take to accept a connection. A starting broker may accept it and stay silent.
const CONNECT_DEADLINE: Duration = Duration::from_secs(10);
/// How often the connection is checked while waiting for a response.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a connection may take to close gracefully.
const CLOSE_DEADLINE: Duration = Duration::from_millis(500);
/// How long a route may go on after shutdown begins.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// Why a route has to restart.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RouteError {
    /// The broker refused, or the connection broke.
    #[error("{0}")]
    Broker(#[from] lapin::Error),
    /// The broker did not respond in time.
    #[error("the broker did not {what} in time")]
    Late {
        /// What was waited for.
        what: &'static str,
    },
    /// The connection is gone.
    #[error("the connection was lost")]
    Lost,
    /// The broker took a message, and did not keep it.
    #[error("the broker did not store a message in the queue {0:?}")]
    NotStored(String),
    /// The broker ended the consumer, as it does when its queue is deleted.
    #[error("the broker cancelled the consumer; check that the queue still exists")]
    Cancelled,
    /// A message was unroutable because its queue no longer exists.
    #[error("the queue {0:?} is gone; it will be created again")]
    QueueGone(String),
    /// The search for messages that the library cannot parse failed.
    #[error("cannot park messages with unreadable properties: {0}")]
    Unreadable(#[from] std::io::Error),
    /// The built-in queue refused.
    #[error("the queue refused: {0}")]
    Queue(String),
}

/// Waits for the broker, with a deadline.
async fn within<T>(what: &'static str, work: impl Future<Output = lapin::Result<T>>) -> Result<T, RouteError> {
    match tokio::time::timeout(BROKER_DEADLINE, work).await {
        Ok(outcome) => Ok(outcome?),
        Err(_) => Err(RouteError::Late { what }),
    }
}

/// Waits for a publish to be confirmed. While the broker blocks publishers it sends no confirms, so the deadline is
/// suspended: giving up would resend messages that the broker later accepts anyway.
async fn within_unless_blocked<T>(
    what: &'static str,
    connection: &Connection,
    work: impl Future<Output = lapin::Result<T>>,
) -> Result<T, RouteError> {
    let mut work = std::pin::pin!(work);
    loop {
        match tokio::time::timeout(BROKER_DEADLINE, &mut work).await {
            Ok(outcome) => return Ok(outcome?),
            Err(_) if connection.status().blocked() => {
                tracing::warn!(
                    "RabbitMQ is low on memory or disk space and is blocking publishes; messages wait in their topics"
                );
            }
            Err(_) => return Err(RouteError::Late { what }),
        }
    }
}

/// Waits until a connection is lost. The library does not wake everything that waits on it.
async fn lost(connection: &Connection) -> RouteError {
    while connection.status().connected() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    RouteError::Lost
}

/// Opens a connection. The caller closes it.
async fn connect(url: &str, name: &str) -> Result<Connection, RouteError> {
    let options = ConnectionProperties::default().with_connection_name(name.into());
    let connecting = tokio::time::timeout(CONNECT_DEADLINE, Connection::connect(url, options));
    Ok(connecting.await.map_err(|_| RouteError::Late { what: "accept a connection" })??)
}

/// Waits until some time after shutdown begins.
async fn overdue(stop: &Shutdown) {
    stop.requested().await;
    tokio::time::sleep(STOP_GRACE).await;
}

/// All routes between the broker and the topics.
pub(crate) struct RabbitMq {
    pub(crate) state: ApiState,
    pub(crate) counts: BrokerCounts,
}

/// One route, with everything it needs to start and restart.
struct Route {
    state: ApiState,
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
    In(ConsumeConfig),
    Out(PublishConfig),
}

impl RabbitMq {
    /// Runs until shutdown.
    pub(crate) async fn run(self) {
        let config = &self.state.broker_routes.config;
        let inbound = config
            .consume
            .iter()
            .map(|route| (route.tenant.clone(), route.topic.clone(), consume_name(route), Way::In(route.clone())));
        let outbound = config
            .publish
            .iter()
            .map(|route| (route.tenant.clone(), route.topic.clone(), publish_name(route), Way::Out(route.clone())));
        let mut running = JoinSet::new();
        for (index, (tenant, topic, name, way)) in inbound.chain(outbound).enumerate() {
            // Both were checked with the configuration.
            let (Ok(tenant), Ok(topic)) = (tenant.parse(), topic.parse()) else { continue };
            let (state, routes, counts) = (self.state.clone(), self.state.broker_routes.clone(), self.counts.clone());
            let reporter = RouteReporter { routes, index, counts, name };
            let (suspects, has_unreadable) = (AtomicUsize::new(0), AtomicBool::new(false));
            running.spawn(
                Route {
                    state,
                    tenant,
                    topic,
                    way,
                    reporter,
                    suspects,
                    has_unreadable,
                    failed_searches: AtomicUsize::new(0),
                }
                .supervise(),
            );
        }
        while running.join_next().await.is_some() {}
    }
}

/// Offers a queue's parked messages to their topic again; returns how many. The cause should be fixed first.
pub(crate) async fn retake(state: &ApiState, queue: &str) -> Result<u64, ApiError> {
    let failed = |error: RouteError| {
        ApiError::new(ErrorClass::Unavailable, "broker_failed", format!("the request to RabbitMQ failed: {error}"))
    };
    parking::retake(&state.broker_routes, queue).await.map_err(failed)
}

impl Route {
    /// Restarts the route whenever it ends, with a pause that grows while it fails.
    async fn supervise(self) {
        let stop = self.state.waiters.stop.clone();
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
            if begun.elapsed() > 2 * CONNECT_DEADLINE {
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
    async fn live(&self) -> Result<(), RouteError> {
        let connection =
            connect(&self.state.broker_routes.config.url, &format!("outrigger {}", self.reporter.name)).await?;
        tracing::info!(route = self.reporter.name.as_str(), "connected to RabbitMQ");
        let outcome = match &self.way {
            Way::In(route) => inbound::run(self, route, &connection).await,
            Way::Out(route) => outbound::run(self, route, &connection).await,
        };
        let closed = tokio::time::timeout(CLOSE_DEADLINE, connection.close(200, "OK".into())).await;
        basics::ignore_error(closed, "the broker notices by its heartbeat");
        outcome
    }
}
