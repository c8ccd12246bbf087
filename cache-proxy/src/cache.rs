//! The engines and what all connections share around them.

use crate::backend::{Backend, BackendUrl};
use crate::clients::Clients;
use crate::config::{CacheProxyConfig, NamespaceConfig, WhenFull};
use crate::durable::{Durable, Syncing};
use crate::error::CacheProxyError;
use crate::near::Near;
use crate::observed::Observed;
use crate::services::{Services, services};
use crate::tenants::{Common, Tenants, Turn};
use basics::{Clock, MemoryBudget, Timestamp};
use cache_engine::{EngineSettings, NamespaceSettings, SharedMemory};
use service::auth::Auth;
use service::clock::random_u64;
use service::{BackgroundThreads, Connections, Surroundings, Tasks};
use std::sync::Arc;

fn settings_of(config: &NamespaceConfig) -> NamespaceSettings {
    NamespaceSettings { name: config.name.clone(), is_durable: config.durable }
}

/// The engines and what all connections share around them.
pub(crate) struct Cache {
    pub(crate) tenants: Tenants,
    /// The memory for requests of clients that have not logged in.
    pub(crate) strangers_budget: MemoryBudget,
    /// The log of durable namespaces, when there are some.
    pub(crate) durable: Option<Durable>,
    /// The server behind this address, when one is configured.
    pub(crate) backend: Option<Arc<Backend>>,
    /// What single services may do.
    pub(crate) services: Services,
    pub(crate) clients: Arc<Clients>,
    /// How many there may be at once.
    pub(crate) places: Arc<Connections>,
    /// Single commands, for operators.
    pub(crate) observed: Arc<Observed>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) auth: Arc<Auth>,
    pub(crate) since: Timestamp,
    /// 40 hex digits that differ from start to start, as `INFO` tells.
    pub(crate) run_id: String,
    /// The port that clients know.
    pub(crate) port: u16,
}

impl Cache {
    pub(crate) fn open(
        config: &CacheProxyConfig,
        surroundings: &Surroundings,
        threads: &Tasks,
        port: u16,
    ) -> Result<Arc<Cache>, CacheProxyError> {
        let budget = surroundings.budget.clone();
        let bytes_max = config.keys_bytes_max(budget.limit_bytes());
        let has_durable = config.namespaces.iter().any(|namespace| namespace.durable);
        let memory = SharedMemory::new(budget.clone(), bytes_max, config.when_full == WhenFull::Evict);
        let strangers_budget = memory.in_flight().share(memory.in_flight().limit_bytes() / 16);
        let clients = Arc::<Clients>::default();
        let tenants = Tenants::new(Common {
            settings: EngineSettings {
                memory,
                namespaces: config.namespaces.iter().map(settings_of).collect(),
                seed: random_u64(),
            },
            clients: Arc::clone(&clients),
            clock: Arc::clone(&surroundings.clock),
            has_durable,
            threads: BackgroundThreads::new("cache long turn"),
        });
        // A URL that cannot be read was refused with the configuration.
        let url = config.backend.url.as_deref().and_then(|url| BackendUrl::parse(url).ok());
        let near = Near::new(&config.namespaces, bytes_max, budget).map(Arc::new);
        let backend = url.map(|url| Backend::new(url, config, near).map(Arc::new)).transpose()?;
        let durable = has_durable.then(|| Durable::open(surroundings, threads, &tenants)).transpose()?;
        let server =
            backend.as_ref().map_or_else(|| config.resp.listen.to_string(), |backend| backend.url.address.clone());
        Ok(Arc::new(Cache {
            services: services(&config.services, &surroundings.registry),
            tenants,
            strangers_budget,
            durable,
            backend,
            clients,
            places: Arc::clone(&surroundings.cache_clients),
            observed: Arc::new(Observed::new(server, Arc::clone(&surroundings.clock))),
            clock: Arc::clone(&surroundings.clock),
            auth: Arc::clone(&surroundings.auth),
            since: surroundings.clock.now(),
            run_id: format!("{:016x}{:016x}{:08x}", random_u64(), random_u64(), random_u64() >> 32),
            port,
        }))
    }

    /// The memory for requests and replies of all clients. Each tenant has a share of it, and so has each client of a backend.
    pub(crate) fn budget(&self) -> &MemoryBudget {
        self.tenants.common().settings.memory.in_flight()
    }

    /// Writes what has changed of durable keys. To be called before a turn ends, and to be waited for before anything is
    /// answered.
    pub(crate) fn write_durable(&self, turn: &mut Turn<'_>) -> Option<Syncing> {
        self.durable.as_ref().and_then(|durable| durable.write(turn))
    }
}
