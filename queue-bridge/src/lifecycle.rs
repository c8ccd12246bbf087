//! Starts and stops the queue-bridge.
//!
//! Start: bind the ports, open the backend, serve, apply the declared topics. Stop: complete waiting pulls, then stop the listeners and the backend.

use crate::access::Services;
use crate::api_state::ApiState;
use crate::app::{self, HttpApp, Pages};
use crate::backend_metrics;
use crate::backends::Backends;
use crate::config::{HTTP_KEY, QueueBridgeConfig};
use crate::declarations::Declarations;
use crate::error::QueueBridgeError;
use crate::metrics::PushCounts;
use crate::portability::Portability;
use crate::push::Pusher;
use crate::replica_listener::ReplicaListener;
use crate::replicas::Forwarder;
use crate::routes::Api;
use crate::sqs;
use crate::tenant_shares::TenantShares;
use crate::waiters::Waiters;
use queue_backend::traces::Traces;
use service::{
    AccessControl, BindRequest, Listener, ListenerGroup, LocalService, ProcessContext, RequestMetrics, bind,
};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// The part of the readiness that waits for the declared topics.
const DECLARATIONS_PART: &str = "queue.topics_file";

/// Where it listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Addresses {
    /// API, health, metrics.
    pub http: SocketAddr,
}

/// A queue-bridge whose port is bound and whose threads run. Clients that connect wait until it serves.
#[must_use = "a prepared queue-bridge handles no request until it is served"]
pub struct PreparedBridge {
    http: Listener,
    state: ApiState,
    backends: Backends,
    for_replicas: Option<ReplicaListener>,
    declarations: Declarations,
    is_declared: watch::Sender<bool>,
    context: ProcessContext,
}

/// A running queue-bridge. It is ended by [`QueueBridge::stop`].
#[must_use = "a queue-bridge that is dropped is not stopped"]
pub struct QueueBridge {
    listeners: ListenerGroup,
    waiters: Arc<Waiters>,
    backends: Backends,
    addresses: Addresses,
    /// Gets the error if the backend refuses a declared topic.
    refusal: oneshot::Receiver<QueueBridgeError>,
}

impl QueueBridge {
    /// Binds the ports and opens the backend; a broker is connected to in the background. Must be called inside a runtime.
    ///
    /// # Errors
    /// When any of these fails; nothing is left running.
    pub async fn prepare(
        config: &QueueBridgeConfig,
        context: ProcessContext,
    ) -> Result<PreparedBridge, QueueBridgeError> {
        let has_credentials = context.auth.is_configured();
        if !has_credentials && !config.services.is_empty() {
            return Err(QueueBridgeError::ServicesWithoutCredentials);
        }
        let declarations = Declarations::load(config)?;
        let is_declared = watch::Sender::new(declarations.topic_count() == 0);
        let tls = context.tls.clone();
        let http = bind(BindRequest { key: HTTP_KEY, address: &config.http.listen, has_credentials, tls })?;
        let (backends, for_replicas) = Backends::open(config, http.address(), is_declared.subscribe(), &context)?;
        let clock = context.clock.clone();
        let budget = context.budget.clone();
        // Webhooks get as many connections as a port, out of the descriptors that the process reserves for itself.
        let shares = Arc::new(TenantShares::new(&budget, context.server.settings.connections_max));
        let state = ApiState {
            backend: backends.serving.clone(),
            spool: backends.spool.clone(),
            forwarder: for_replicas
                .is_some()
                .then(|| Arc::new(Forwarder::new(backends.serving.clone(), shares.clone(), &context.registry))),
            waiters: Arc::new(Waiters::new()),
            consumers: Arc::default(),
            traces: Arc::new(Traces::new(clock.clone())),
            allows_private_webhooks: config.webhooks.allow_private,
            creates_on_use: config.backend.auto_create,
            services: Arc::new(Services::new(&config.services)),
            portability: Arc::new(Portability::new(config)),
            is_declared: is_declared.subscribe(),
            clock,
            budget,
            shares,
        };
        Ok(PreparedBridge { http, state, backends, for_replicas, declarations, is_declared, context })
    }

    /// Where it listens, with the real ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Waits until the queue-bridge fails, and returns why. The process should then stop and be restarted.
    pub async fn failed(&mut self) -> QueueBridgeError {
        if !self.refusal.is_terminated()
            && let Ok(error) = (&mut self.refusal).await
        {
            return error;
        }
        std::future::pending().await
    }

    /// Stops, and returns the names of tasks that missed the deadline. They lose nothing: acknowledged data is in the
    /// log, or at the broker.
    pub async fn stop(self, deadline: Duration) -> Vec<&'static str> {
        self.waiters.stop.request();
        let mut late = self.listeners.stop(deadline / 2).await;
        late.extend(self.backends.stop(deadline / 2).await);
        late
    }
}

impl PreparedBridge {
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
        let PreparedBridge { http, state, backends, for_replicas, declarations, is_declared, context } = self;
        let ProcessContext { guard, auth, health, registry, server, .. } = context;
        let waiters = state.waiters.clone();
        backend_metrics::show(&registry, backends.clone(), waiters.clone(), state.clock.clone());
        let metrics = RequestMetrics::new(&registry, "queue_http");
        let front =
            Arc::new(AccessControl::new(guard, auth, Arc::new(app::access)).refusing_with(Arc::new(sqs::refuse)));
        let listeners = ListenerGroup::new();
        let pusher = Pusher::new(state.clone(), PushCounts::new(&registry), server.settings.connections_max / 2);
        listeners.spawn("push of messages", |_| pusher.run());
        let api = Api::new(state);
        if let Some(listener) = for_replicas {
            listener.serve(&listeners, server.clone(), api.clone());
        }
        let (refuse, refusal) = oneshot::channel();
        if !*is_declared.borrow() {
            // A spool takes publishes while the broker is down.
            if backends.spool.is_none() {
                health.wait_for(DECLARATIONS_PART, "it is being applied");
            }
            let applied = declarations.apply(api.clone());
            let health = health.clone();
            listeners.spawn("declaration of topics", |stop| async move {
                let outcome = tokio::select! {
                    outcome = applied => outcome,
                    () = stop.requested() => return,
                };
                if let Err(error) = outcome {
                    basics::ignore_error(refuse.send(error), "the queue-bridge has stopped already");
                    return;
                }
                is_declared.send_replace(true);
                health.ready(DECLARATIONS_PART);
            });
        }
        let app = HttpApp(Arc::new(Pages { api, health, registry, metrics }));
        listeners.serve("listener of queue-bridge", http, server, front, app);
        QueueBridge { listeners, waiters, backends, addresses, refusal }
    }
}
