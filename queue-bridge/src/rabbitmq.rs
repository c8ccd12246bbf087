//! RabbitMQ beside the queue: messages of its queues come into topics, messages of topics go to its exchanges.
//!
//! Either way the built-in queue stands between. So services behind RabbitMQ and services that speak HTTP see the same messages,
//! leases and dead letters are the same everywhere, and while the broker is away publishes are taken and forwarded later, in
//! order.
//!
//! Always true:
//! - a message is acknowledged to its source only after it is durable at its target, so a crash doubles it and never loses it;
//! - what the other side refuses for good is kept with its reason, and what came later goes on: messages of the broker in a queue
//!   beside their own ([`parking`]), messages of a topic as dead letters;
//! - connections and channels are supervised here and never recovered by the library, which doubles bindings when it does so;
//! - each wait for the broker has a deadline: a connection that the broker blocks stops all writes.
//!
//! Start at [`RabbitMq::run`]; `inbound` and `outbound` are the two ways.

mod blame;
mod inbound;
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

/// Longest wait for one answer of the broker.
const BROKER_DEADLINE: Duration = Duration::from_secs(30);
/// First pause after a connection failed. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(3);
/// How long the broker may take to accept a connection. One that is starting may take it and say nothing.
const CONNECT_DEADLINE: Duration = Duration::from_secs(10);
/// How often it is looked whether a connection is still there while an answer is awaited.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// How long a connection may take to end in order.
const CLOSE_DEADLINE: Duration = Duration::from_millis(500);
/// How long a route may go on after shutdown begins.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// Why a route has to begin anew.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RouteError {
    /// The broker refused, or the connection broke.
    #[error("{0}")]
    Broker(#[from] lapin::Error),
    /// The broker did not answer in time.
    #[error("the broker did not {what} in time")]
    Late {
        /// What was waited for.
        what: &'static str,
    },
    /// The connection is gone.
    #[error("the connection broke")]
    Lost,
    /// The broker took a message, and did not keep it.
    #[error("the broker did not store a message in the queue {0:?}")]
    NotStored(String),
    /// The broker ended the consumer, as it does when its queue is deleted.
    #[error("the broker ended the consumer; is the queue still there?")]
    Cancelled,
    /// A message found no queue where there had been one.
    #[error("the queue {0:?} is gone; it will be created again")]
    QueueGone(String),
    /// The search for messages that the library cannot parse failed.
    #[error("cannot park messages with unreadable properties: {0}")]
    Unreadable(#[from] std::io::Error),
    /// The built-in queue refused.
    #[error("the queue refused: {0}")]
    Queue(String),
}

/// Waits for the broker, and not for ever.
async fn within<T>(what: &'static str, work: impl Future<Output = lapin::Result<T>>) -> Result<T, RouteError> {
    match tokio::time::timeout(BROKER_DEADLINE, work).await {
        Ok(outcome) => Ok(outcome?),
        Err(_) => Err(RouteError::Late { what }),
    }
}

/// Waits for an answer to what was published. While the broker blocks publishers it sends no answers: a publisher that lost patience
/// would leave behind what it has sent, which the broker takes later, and send it again.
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
                    "RabbitMQ is short of memory or disk space and takes no messages; they wait in their topics"
                );
            }
            Err(_) => return Err(RouteError::Late { what }),
        }
    }
}

/// Waits until a connection has gone. The library does not end everything that waits for it.
async fn lost(connection: &Connection) -> RouteError {
    while connection.status().connected() {
        tokio::time::sleep(LOOK_INTERVAL).await;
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

/// One route: what it needs to begin, again and again.
struct Route {
    state: ApiState,
    tenant: TenantName,
    topic: Name,
    way: Way,
    reporter: RouteReporter,
    /// The first messages of the topic that are sent one at a time, since the last connection may have broken of one of them.
    suspects: AtomicUsize,
    /// The last connection ended at a message that the library cannot parse.
    has_unreadable: AtomicBool,
    /// Searches for that message since the last one that came to its end.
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

/// Hands messages of a queue that could not be taken to their topic once more; returns how many. The cause should be fixed first.
pub(crate) async fn retake(state: &ApiState, queue: &str) -> Result<u64, ApiError> {
    let failed = |error: RouteError| {
        ApiError::new(ErrorClass::Unavailable, "broker_failed", format!("the request to RabbitMQ failed: {error}"))
    };
    parking::retake(&state.broker_routes, queue).await.map_err(failed)
}

impl Route {
    /// Begins the route again whenever it ends, with a pause that grows while it fails.
    async fn supervise(self) {
        let stop = self.state.waiters.stop.clone();
        let mut pause = PAUSE_MIN;
        self.reporter.open(false);
        while !stop.is_requested() {
            let begun = tokio::time::Instant::now();
            let outcome = tokio::select! {
                outcome = self.live() => outcome,
                // What is on its way is moved again by the next start.
                () = overdue(&stop) => return,
            };
            self.reporter.open(false);
            let Err(error) = outcome else { continue };
            if begun.elapsed() > 2 * CONNECT_DEADLINE {
                pause = PAUSE_MIN;
            }
            // Routes that lost one broker together come back one by one.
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

    /// One life of the connection. Ends with `Ok` at shutdown.
    async fn live(&self) -> Result<(), RouteError> {
        let connection =
            connect(&self.state.broker_routes.config.url, &format!("outrigger {}", self.reporter.name)).await?;
        tracing::info!(route = self.reporter.name.as_str(), "connected to RabbitMQ");
        let outcome = match &self.way {
            Way::In(route) => inbound::run(self, route, &connection).await,
            Way::Out(route) => outbound::run(self, route, &connection).await,
        };
        let closed = tokio::time::timeout(CLOSE_DEADLINE, connection.close(200, "OK".into())).await;
        basics::carry_on(closed, "the broker notices by its heartbeat");
        outcome
    }
}
