//! The state that all connections share: the tenants, the backend, the rules and the list of clients.

pub(crate) mod metrics;

use crate::backend::Backend;
use crate::backend::near_cache::NearCache;
use crate::config::backend_url::BackendUrl;
use crate::config::{CacheProxyConfig, NamespaceConfig, WhenFull};
use crate::durable::{Durable, SyncingEntry};
use crate::error::CacheProxyError;
use crate::rules::Services;
use crate::telemetry::CommandTelemetry;
use crate::tenants::clients::Clients;
use crate::tenants::durable_keys::DurableKeys;
use crate::tenants::freed::FreedBytes;
use crate::tenants::{SharedState, Tenants, Turn};
use basics::{Clock, MemoryBudget, Timestamp};
use cache_engine::{EngineSettings, NamespaceSettings, SharedMemory};
use service::auth::Auth;
use service::clock::random_u64;
use service::{BackgroundThreads, Connections, ProcessContext, Tasks};
use std::sync::Arc;

fn settings_from_config(config: &NamespaceConfig) -> NamespaceSettings {
    NamespaceSettings { name: config.name.clone(), is_durable: config.durable }
}

/// The engines and what all connections share around them.
pub(crate) struct Cache {
    pub(crate) tenants: Tenants,
    /// The memory for requests of clients that have not logged in.
    pub(crate) anonymous_budget: MemoryBudget,
    /// The budget of the whole process, for copies that last no longer than a turn.
    pub(crate) process_budget: MemoryBudget,
    /// The log of durable namespaces, when there are some.
    pub(crate) durable: Option<Durable>,
    /// The server behind this address, when one is configured.
    pub(crate) backend: Option<Arc<Backend>>,
    /// The rules of individual services.
    pub(crate) services: Services,
    pub(crate) clients: Arc<Clients>,
    /// The limit on concurrent clients.
    pub(crate) slots: Arc<Connections>,
    /// Single commands, for operators.
    pub(crate) telemetry: Arc<CommandTelemetry>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) auth: Arc<Auth>,
    pub(crate) since: Timestamp,
    /// 40 hex digits that differ from start to start, as reported by `INFO`.
    pub(crate) run_id: String,
    /// The port that clients know.
    pub(crate) port: u16,
}

impl Cache {
    pub(crate) fn open(
        config: &CacheProxyConfig,
        context: &ProcessContext,
        threads: &Tasks,
        port: u16,
    ) -> Result<Arc<Cache>, CacheProxyError> {
        let budget = context.budget.clone();
        let bytes_max = config.keys_bytes_max(budget.limit_bytes());
        let durable_keys = DurableKeys::from_config(config);
        let has_durable = durable_keys.is_some();
        let memory = SharedMemory::new(budget.clone(), bytes_max, config.when_full != Some(WhenFull::Refuse));
        let anonymous_budget = memory.in_flight().share(memory.in_flight().limit_bytes() / 16);
        let clients = Arc::<Clients>::default();
        let tenants = Tenants::new(SharedState {
            settings: EngineSettings {
                memory,
                namespaces: config.namespaces.iter().map(settings_from_config).collect(),
                seed: random_u64(),
            },
            scripts: config.scripts.settings(),
            clients: Arc::clone(&clients),
            clock: Arc::clone(&context.clock),
            durable: durable_keys,
            threads: BackgroundThreads::new("cache long turn"),
            freed: FreedBytes::default(),
        });
        // An invalid URL was already refused when the configuration was checked.
        let url = config.backend.url.as_deref().and_then(|url| BackendUrl::parse(url).ok());
        let near = NearCache::new(&config.namespaces, bytes_max, budget).map(Arc::new);
        let backend = url.map(|url| Backend::new(url, config, near).map(Arc::new)).transpose()?;
        let durable = has_durable.then(|| Durable::open(context, threads, &tenants)).transpose()?;
        let server =
            backend.as_ref().map_or_else(|| config.resp.listen.to_string(), |backend| backend.url.address.clone());
        Ok(Arc::new(Cache {
            services: Services::new(config, &context.registry),
            tenants,
            anonymous_budget,
            process_budget: context.budget.clone(),
            durable,
            backend,
            clients,
            slots: Arc::clone(&context.cache_clients),
            telemetry: Arc::new(CommandTelemetry::new(server, Arc::clone(&context.clock))),
            clock: Arc::clone(&context.clock),
            auth: Arc::clone(&context.auth),
            since: context.clock.now(),
            run_id: format!("{:016x}{:016x}{:08x}", random_u64(), random_u64(), random_u64() >> 32),
            port,
        }))
    }

    /// The memory for requests and replies of all clients. Each tenant has a share of it, and so has each client of a backend.
    pub(crate) fn budget(&self) -> &MemoryBudget {
        self.tenants.shared().settings.memory.in_flight()
    }

    /// Logs the changes to durable keys. Call it before a turn ends, and await the result before replying.
    pub(crate) fn write_durable(&self, turn: &mut Turn<'_>) -> Option<SyncingEntry> {
        self.durable.as_ref().and_then(|durable| durable.write(turn))
    }
}
