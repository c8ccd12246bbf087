//! The status of the routes: which are open, what the others wait for, and how much was moved or refused.

use super::config::{ExportConfig, ImportConfig, RoutesConfig};
use crate::connection::Endpoints;
use crate::error::RabbitError;
use basics::TenantName;
use lapin::Connection;
use parking_lot::RwLock;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::{MetricDef, Registry};
use std::borrow::Cow;
use std::sync::Arc;

/// All routes, in the order of the configuration.
pub struct BrokerRoutes {
    pub(super) config: RoutesConfig,
    /// `None` without routes.
    endpoints: Option<Endpoints>,
    routes: RwLock<Vec<RouteStatus>>,
    /// Held for writing while parked messages are taken again, so that they are not counted as expired.
    pub(super) retaking: tokio::sync::RwLock<()>,
}

/// A route between a topic and RabbitMQ.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct RouteStatus {
    /// The route's name in logs and metrics.
    pub route: String,
    /// `import` from RabbitMQ, or `export` to it.
    #[schemars(extend("enum" = ["import", "export"]))]
    pub direction: Cow<'static, str>,
    #[serde(skip)]
    tenant: String,
    pub topic: String,
    /// The queue that is read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queue: Option<String>,
    /// The subscription that tracks what was forwarded, and keeps what was refused as dead letters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subscription: Option<String>,
    /// Whether the route is up.
    pub open: bool,
    /// Why some or all messages are waiting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
    /// Messages transferred since start-up.
    pub moved: u64,
    /// Messages permanently refused by the destination since start-up.
    pub refused: u64,
    /// The RabbitMQ queue that keeps refused messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parked_in: Option<String>,
    /// How many messages are parked there.
    pub parked: u64,
}

impl RouteStatus {
    fn of_queue(route: &ImportConfig) -> RouteStatus {
        RouteStatus {
            route: import_name(route),
            direction: "import".into(),
            tenant: route.tenant.clone(),
            topic: route.topic.clone(),
            queue: Some(route.queue.clone()),
            subscription: None,
            open: false,
            waiting_for: None,
            moved: 0,
            refused: 0,
            parked_in: Some(super::parking::name_for(&route.queue)),
            parked: 0,
        }
    }

    fn of_topic(route: &ExportConfig) -> RouteStatus {
        RouteStatus {
            route: export_name(route),
            direction: "export".into(),
            tenant: route.tenant.clone(),
            topic: route.topic.clone(),
            queue: None,
            subscription: Some(route.subscription.clone()),
            open: false,
            waiting_for: None,
            moved: 0,
            refused: 0,
            parked_in: None,
            parked: 0,
        }
    }
}

/// A route in words, for logs and metrics.
pub(super) fn import_name(route: &ImportConfig) -> String {
    format!("{} -> {}", route.queue, route.topic)
}

/// A route in words, for logs and metrics.
pub(super) fn export_name(route: &ExportConfig) -> String {
    format!("{} -> {}/{}", route.topic, route.exchange, route.routing_key)
}

impl BrokerRoutes {
    /// None of them is open yet.
    pub fn new(config: &RoutesConfig) -> BrokerRoutes {
        let imports = config.import.iter().map(RouteStatus::of_queue);
        let routes = imports.chain(config.export.iter().map(RouteStatus::of_topic)).collect();
        BrokerRoutes {
            config: config.clone(),
            endpoints: Endpoints::parse(&config.url, None).ok(),
            routes: RwLock::new(routes),
            retaking: tokio::sync::RwLock::default(),
        }
    }

    pub(super) fn endpoints(&self) -> Result<&Endpoints, RabbitError> {
        self.endpoints.as_ref().ok_or(RabbitError::Lost)
    }

    pub(super) async fn connect(&self, name: &str) -> Result<Connection, RabbitError> {
        self.endpoints()?.connect(name).await
    }

    /// The routes of a tenant.
    pub fn of(&self, tenant: &TenantName) -> Vec<RouteStatus> {
        let routes = self.routes.read();
        routes.iter().filter(|route| route.tenant == tenant.as_str()).cloned().collect()
    }

    /// Tells whether a route of the tenant reads a queue.
    pub fn reads(&self, tenant: &TenantName, queue: &str) -> bool {
        self.config.import.iter().any(|route| route.tenant == tenant.as_str() && route.queue == queue)
    }

    /// A parked message went back to its queue.
    pub(super) fn retaken(&self, queue: &str) {
        let mut routes = self.routes.write();
        for route in routes.iter_mut().filter(|route| route.queue.as_deref() == Some(queue)) {
            route.parked = route.parked.saturating_sub(1);
        }
    }

    fn change(&self, index: usize, change: impl FnOnce(&mut RouteStatus)) {
        let mut routes = self.routes.write();
        if let Some(route) = routes.get_mut(index) {
            change(route);
        }
    }
}

/// The metrics of routes. Each has the label `route`.
#[derive(Clone)]
pub struct RouteMetrics {
    /// Where they are shown.
    pub registry: Registry,
    /// Counts the messages that were transferred.
    pub moved: MetricDef,
    /// Counts those that the other side refuses for good.
    pub refused: MetricDef,
    /// Counts those that returned to their own topic.
    pub looped: MetricDef,
    /// Counts parked messages that are gone.
    pub expired: MetricDef,
    /// Shows how many are parked.
    pub parked: MetricDef,
    /// Shows whether the route is up.
    pub connected: MetricDef,
}

/// Reports the state of one route to the API and to metrics.
#[derive(Clone)]
pub(super) struct RouteReporter {
    pub(super) routes: Arc<BrokerRoutes>,
    pub(super) index: usize,
    pub(super) metrics: RouteMetrics,
    pub(super) name: String,
}

impl RouteReporter {
    /// Reports whether the route can move messages.
    pub(super) fn open(&self, is_open: bool) {
        self.metrics.registry.gauge(&self.metrics.connected, &[&self.name]).set(f64::from(u8::from(is_open)));
        self.routes.change(self.index, |route| {
            route.open = is_open;
            if is_open {
                route.waiting_for = None;
            }
        });
    }

    /// Why nothing moves, or not everything; `None` when all is well.
    pub(super) fn waiting_for(&self, what: Option<String>) {
        self.routes.change(self.index, |route| route.waiting_for = what);
    }

    pub(super) fn moved(&self, count: u64) {
        self.count(&self.metrics.moved, count);
        self.routes.change(self.index, |route| route.moved += count);
    }

    /// Counts messages that returned to the topic that forwarded them.
    pub(super) fn looped(&self, count: u64) {
        self.count(&self.metrics.looped, count);
    }

    /// Reports a message that the other side refuses permanently, and where it is kept.
    pub(super) fn refused(&self, id: &str, reason: &str, kept: &str) {
        self.count(&self.metrics.refused, 1);
        self.routes.change(self.index, |route| route.refused += 1);
        let route = self.name.as_str();
        tracing::error!(
            route,
            id,
            reason,
            kept,
            "a message was refused permanently and is kept; later messages continue"
        );
    }

    /// Notes how many messages the broker has parked. Those that are missing count as expired.
    pub(super) fn parked(&self, count: u64) {
        let mut before = 0;
        self.routes.change(self.index, |route| before = std::mem::replace(&mut route.parked, count));
        self.metrics
            .registry
            .gauge(&self.metrics.parked, &[&self.name])
            .set(u32::try_from(count).unwrap_or(u32::MAX).into());
        self.count(&self.metrics.expired, before.saturating_sub(count));
    }

    fn count(&self, metric: &MetricDef, count: u64) {
        self.metrics.registry.counter(metric, &[&self.name]).add(count);
    }

    pub(super) fn parked_one_more(&self) {
        self.routes.change(self.index, |route| route.parked += 1);
    }
}
