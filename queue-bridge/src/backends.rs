//! Opens and stops the backend that the configuration names.

use crate::config::QueueBridgeConfig;
use crate::error::QueueBridgeError;
use crate::left_behind::LeftBehind;
use crate::replica_listener::ReplicaListener;
use queue_backend::QueueBackend;
use queue_broker::{BrokerBackend, BrokerSettings, Spool};
use queue_embedded::EmbeddedQueue;
use service::ProcessContext;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The directory of the embedded queue in the data directory of the process, with a lock of its own.
pub(crate) const FOLDER: &str = "queue";

/// The backend that serves the API, and its parts.
#[derive(Clone)]
pub(crate) struct Backends {
    pub(crate) serving: Arc<dyn QueueBackend>,
    /// It serves, or it holds the spool.
    pub(crate) embedded: Option<Arc<EmbeddedQueue>>,
    pub(crate) broker: Option<Arc<BrokerBackend>>,
    pub(crate) spool: Option<Arc<Spool>>,
}

impl Backends {
    /// With a broker it also binds the listener for replicas, by default at the IP address of `http`.
    pub(crate) fn open(
        config: &QueueBridgeConfig,
        http: SocketAddr,
        is_declared: watch::Receiver<bool>,
        context: &ProcessContext,
    ) -> Result<(Backends, Option<ReplicaListener>), QueueBridgeError> {
        let dir = context.data_dir.join(FOLDER);
        let open_embedded = || EmbeddedQueue::open(config.engine(&dir, context.budget.limit_bytes()), context);
        let Some(address) = config.backend.broker().map_err(QueueBridgeError::Backend)? else {
            let mut embedded = open_embedded()?;
            embedded.creates_on_use = config.backend.auto_create;
            LeftBehind::report(config, &dir, Some(&embedded));
            let embedded = Arc::new(embedded);
            return Ok((
                Backends { serving: embedded.clone(), embedded: Some(embedded), broker: None, spool: None },
                None,
            ));
        };
        let listener = ReplicaListener::bind(&config.backend, http.ip(), &address.nodes())?;
        let shared = config.backend.context(context.clock.clone()).map_err(QueueBridgeError::Backend)?;
        let unnamed_user = config.backend.installation.is_none().then(|| address.user().to_owned());
        let client = address.connect(shared.clone()).map_err(QueueBridgeError::Backend)?;
        let embedded = config.backend.spool.then(open_embedded).transpose()?.map(Arc::new);
        LeftBehind::report(config, &dir, embedded.as_deref());
        let settings = BrokerSettings {
            address: listener.address().clone(),
            prefetch: config.backend.prefetch,
            is_needed: embedded.is_none(),
            shared,
            unnamed_user,
        };
        let broker = BrokerBackend::start(client, settings, context);
        let spool = embedded.clone().map(|embedded| Spool::start(embedded, broker.clone(), is_declared, context));
        Ok((Backends { serving: broker.clone(), embedded, broker: Some(broker), spool }, Some(listener)))
    }

    /// Stops in the order in which messages flow, and returns the names of the tasks that were late.
    pub(crate) async fn stop(&self, within: Duration) -> Vec<&'static str> {
        let Some((spool, embedded)) = self.spool.as_ref().zip(self.embedded.as_ref()) else {
            return self.serving.stop(within).await;
        };
        let mut late = spool.stop(within / 4).await;
        let (of_broker, of_embedded) = tokio::join!(self.serving.stop(within / 2), embedded.stop(within / 2));
        late.extend(of_broker.into_iter().chain(of_embedded));
        late
    }
}
