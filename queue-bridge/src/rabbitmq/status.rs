//! The status of the routes: which are open, what the others wait for, and how much was moved or refused.
//!
//! Publishers learn here whether their message waits for the broker, and operators learn why.

use crate::config::{ConsumeConfig, PublishConfig, RabbitMqConfig};
use crate::metrics::BrokerCounts;
use basics::TenantName;
use parking_lot::RwLock;
use queue_engine::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;

/// All routes, in the order of the configuration.
pub(crate) struct BrokerRoutes {
    pub(super) config: RabbitMqConfig,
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
    /// `consume` from RabbitMQ, or `publish` to it.
    #[schemars(extend("enum" = ["consume", "publish"]))]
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
    fn of_queue(route: &ConsumeConfig) -> RouteStatus {
        RouteStatus {
            route: consume_name(route),
            direction: "consume".into(),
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

    fn of_topic(route: &PublishConfig) -> RouteStatus {
        RouteStatus {
            route: publish_name(route),
            direction: "publish".into(),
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
pub(super) fn consume_name(route: &ConsumeConfig) -> String {
    format!("{} -> {}", route.queue, route.topic)
}

/// A route in words, for logs and metrics.
pub(super) fn publish_name(route: &PublishConfig) -> String {
    format!("{} -> {}/{}", route.topic, route.exchange, route.routing_key)
}

impl BrokerRoutes {
    /// None of them is open yet.
    pub(crate) fn new(config: &RabbitMqConfig) -> BrokerRoutes {
        let consume = config.consume.iter().map(RouteStatus::of_queue);
        let routes = consume.chain(config.publish.iter().map(RouteStatus::of_topic)).collect();
        BrokerRoutes { config: config.clone(), routes: RwLock::new(routes), retaking: tokio::sync::RwLock::default() }
    }

    /// Tells whether messages of a topic wait for the broker.
    pub(crate) fn is_spooling(&self, tenant: &TenantName, topic: &Name) -> bool {
        let is_meant = |route: &RouteStatus| route.topic == topic.as_str() && route.tenant == tenant.as_str();
        let routes = self.routes.read();
        routes.iter().any(|route| route.subscription.is_some() && !route.open && is_meant(route))
    }

    /// The routes of a tenant.
    pub(crate) fn of(&self, tenant: &TenantName) -> Vec<RouteStatus> {
        let routes = self.routes.read();
        routes.iter().filter(|route| route.tenant == tenant.as_str()).cloned().collect()
    }

    /// Tells whether a route of the tenant reads a queue.
    pub(crate) fn reads(&self, tenant: &TenantName, queue: &str) -> bool {
        self.config.consume.iter().any(|route| route.tenant == tenant.as_str() && route.queue == queue)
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

/// Reports the state of one route to the API and to metrics.
#[derive(Clone)]
pub(super) struct RouteReporter {
    pub(super) routes: Arc<BrokerRoutes>,
    pub(super) index: usize,
    pub(super) counts: BrokerCounts,
    pub(super) name: String,
}

impl RouteReporter {
    /// Reports whether the route can move messages.
    pub(super) fn open(&self, is_open: bool) {
        self.counts.connected(&self.name, is_open);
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
        self.counts.moved(&self.name, count);
        self.routes.change(self.index, |route| route.moved += count);
    }

    /// Counts messages that returned to the topic that forwarded them.
    pub(super) fn looped(&self, count: u64) {
        self.counts.looped(&self.name, count);
    }

    /// Reports a message that the other side refuses permanently, and where it is kept.
    pub(super) fn refused(&self, id: &str, reason: &str, kept: &str) {
        self.counts.refused(&self.name, 1);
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
        self.counts.parked(&self.name, count);
        self.counts.expired(&self.name, before.saturating_sub(count));
    }

    pub(super) fn parked_one_more(&self) {
        self.routes.change(self.index, |route| route.parked += 1);
    }
}
