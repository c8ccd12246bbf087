//! The services that run in this process: prepared together, served together, stopped in the order data flows.
//!
//! Always true:
//! - ports are bound and data is opened before any request is served, so a start that fails has served no request;
//! - the collector starts last and stops last, since the other services report to it.

use crate::config::OutriggerConfig;
use crate::failure::Failure;
use cache_proxy::CacheProxy;
use collector::{Collector, LocalBridges};
use queue_bridge::QueueBridge;
use service::{DataLock, ProcessContext};
use std::time::Duration;

/// Which services to run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServiceSelection {
    pub(crate) collector: bool,
    pub(crate) cache_proxy: bool,
    pub(crate) queue_bridge: bool,
}

impl ServiceSelection {
    pub(crate) const ALL: ServiceSelection =
        ServiceSelection { collector: true, cache_proxy: true, queue_bridge: true };
    pub(crate) const NONE: ServiceSelection =
        ServiceSelection { collector: false, cache_proxy: false, queue_bridge: false };
}

/// Services whose ports are bound. Clients that connect wait until they are served.
pub(crate) struct PreparedServices {
    pub(crate) collector: Option<collector::PreparedCollector>,
    pub(crate) cache_proxy: Option<cache_proxy::PreparedProxy>,
    pub(crate) queue_bridge: Option<queue_bridge::PreparedBridge>,
    lock: Option<DataLock>,
}

/// Running services.
pub(crate) struct Services {
    pub(crate) collector: Option<Collector>,
    cache_proxy: Option<CacheProxy>,
    queue_bridge: Option<QueueBridge>,
    _lock: Option<DataLock>,
}

impl PreparedServices {
    /// Binds the ports and opens what is on disk.
    pub(crate) async fn prepare(
        chosen: ServiceSelection,
        config: &OutriggerConfig,
        context: &ProcessContext,
    ) -> Result<PreparedServices, Failure> {
        // The collector's files are in the data directory itself; the other services lock their own subdirectories.
        let lock = if chosen.collector {
            Some(DataLock::take(&context.data_dir).map_err(|error| Failure::new(error.class(), &error))?)
        } else {
            None
        };
        let mut services = PreparedServices { collector: None, cache_proxy: None, queue_bridge: None, lock };
        if chosen.cache_proxy {
            let prepared = CacheProxy::prepare(&config.cache, context.clone()).await;
            services.cache_proxy = Some(prepared.map_err(|error| Failure::new(error.class(), &error))?);
        }
        if chosen.queue_bridge {
            let prepared = QueueBridge::prepare(&config.queue, context.clone()).await;
            services.queue_bridge = Some(prepared.map_err(|error| Failure::new(error.class(), &error))?);
        }
        if chosen.collector {
            let prepared = Collector::prepare(&config.collector, context.clone()).await;
            let prepared = prepared.map_err(|error| Failure::new(error.class(), &error))?;
            services.collector = Some(prepared.beside(LocalBridges {
                cache: services.cache_proxy.as_ref().map(cache_proxy::PreparedProxy::neighbour),
                queue: services.queue_bridge.as_ref().map(queue_bridge::PreparedBridge::neighbour),
                queue_address: services.queue_bridge.as_ref().map(|bridge| bridge.addresses().http),
            }));
        }
        Ok(services)
    }

    /// Starts serving requests; this cannot fail.
    pub(crate) fn serve(self) -> Services {
        Services {
            collector: self.collector.map(collector::PreparedCollector::serve),
            cache_proxy: self.cache_proxy.map(cache_proxy::PreparedProxy::serve),
            queue_bridge: self.queue_bridge.map(queue_bridge::PreparedBridge::serve),
            _lock: self.lock,
        }
    }
}

impl Services {
    /// Waits until a service fails. The process then ends, to be restarted.
    pub(crate) async fn failed(&mut self) -> Failure {
        let Services { collector, cache_proxy, queue_bridge, .. } = self;
        tokio::select! {
            error = wait_if_some(collector.as_mut().map(Collector::failed)) => Failure::new(error.class(), &error),
            error = wait_if_some(cache_proxy.as_mut().map(CacheProxy::failed)) => Failure::new(error.class(), &error),
            error = wait_if_some(queue_bridge.as_mut().map(QueueBridge::failed)) => Failure::new(error.class(), &error),
        }
    }

    /// Stops the services that report to the collector; returns what missed the deadline.
    pub(crate) async fn stop_bridges(&mut self, within: Duration) -> Vec<&'static str> {
        let cache_proxy = self.cache_proxy.take();
        let queue_bridge = self.queue_bridge.take();
        let cache = async {
            match cache_proxy {
                Some(service) => service.stop(within).await,
                None => Vec::new(),
            }
        };
        let queue = async {
            match queue_bridge {
                Some(service) => service.stop(within).await,
                None => Vec::new(),
            }
        };
        let (mut late, queue_late) = tokio::join!(cache, queue);
        late.extend(queue_late);
        late
    }

    /// Stops the collector; returns what missed the deadline.
    pub(crate) async fn stop_collector(&mut self, within: Duration) -> Vec<&'static str> {
        match self.collector.take() {
            Some(collector) => collector.stop(within).await,
            None => Vec::new(),
        }
    }
}

/// Awaits the future if there is one; otherwise never completes.
async fn wait_if_some<F: Future>(waited: Option<F>) -> F::Output {
    match waited {
        Some(waited) => waited.await,
        None => std::future::pending().await,
    }
}
