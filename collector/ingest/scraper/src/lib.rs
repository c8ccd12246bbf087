//! Scrapes Prometheus exporters, as the `scrape_configs` of Prometheus' own configuration files say.
//!
//! A scrape becomes a request of remote write, and is admitted like any other. The stored series are those that Prometheus
//! would store.
//!
//! Always true:
//! - `up` is 1 only if the whole page was read, and none of its requests was refused;
//! - a series that leaves its page, or whose target leaves the configuration, is marked stale. A marker that an overload
//!   refuses is sent again, with its own time;
//! - a target that hangs delays no target that answers, and a sample has the time at which its page was read;
//! - no list, error or label of a target shows a secret of its URL;
//! - a file with errors changes nothing while the collector runs.
//!
//! Start at [`Scraper::run`]. `config` and `discovery` find the targets, and `scrape` is the loop of each.

mod api;
mod config;
mod connections;
mod discovery;
mod fetch;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod limits;
mod memory;
mod metadata;
mod relabel;
mod requests;
mod scrape;
mod secrets;
mod series;
mod target;

pub use api::{TARGETS_PATH, Targets, operation};
pub use config::{ConfigError, Jobs, load};

use basics::{Clock, MemoryBudget, TenantName};
use connections::Connections;
use discovery::Discovery;
use fetch::Clients;
use limits::RELOAD_INTERVAL;
use receivers::Receiver;
use service::{Caller, ProcessContext, Shutdown};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use target::Target;
use tokio::task::JoinSet;

/// Label names and their values.
type Labels = BTreeMap<String, String>;

/// What to scrape, and for whom.
#[derive(Debug, Clone)]
pub struct ScrapeSettings {
    /// Prometheus configuration files.
    pub files: Vec<PathBuf>,
    /// The tenant of the samples.
    pub tenant: TenantName,
}

/// The scraper of a collector.
pub struct Scraper {
    files: Vec<PathBuf>,
    context: Arc<Context>,
    targets: Targets,
}

/// What the loops of all targets share.
struct Context {
    receiver: Receiver,
    caller: Caller,
    clock: Arc<dyn Clock>,
    budget: MemoryBudget,
    /// Keeps an exporter from choosing series whose hashes collide.
    seed: u64,
    connections: Connections,
}

impl Scraper {
    /// Nothing is read or scraped yet.
    pub fn new(
        ScrapeSettings { files, tenant }: ScrapeSettings,
        receiver: Receiver,
        process: &ProcessContext,
    ) -> Scraper {
        let caller =
            Caller { tenant: tenant.clone(), name: "scraper".into(), ..Caller::local(([127, 0, 0, 1], 0).into()) };
        let context = Context {
            connections: Connections::new(service::descriptors::raise_open_files_limit(), receiver.budget()),
            budget: receiver.budget().fair_share(),
            receiver,
            caller,
            clock: process.clock.clone(),
            seed: process.salt_seed,
        };
        Scraper { files, context: Arc::new(context), targets: Targets::from_tenant(tenant) }
    }

    /// The state of its targets, for the API.
    pub fn targets(&self) -> Targets {
        self.targets.clone()
    }

    /// Scrapes until the shutdown, and follows changes of the files.
    pub async fn run(self, shutdown: Shutdown) {
        if self.files.is_empty() {
            return;
        }
        let mut discovery = Discovery::new(self.files.clone());
        let mut clients = Clients::default();
        let mut loops = JoinSet::new();
        let mut running = Vec::<(Arc<Target>, Shutdown)>::new();
        loop {
            if let Some(found) = tokio::task::block_in_place(|| discovery.changes()) {
                self.context.connections.set_target_count(found.targets.len());
                let mut old: BTreeMap<_, _> = running.drain(..).map(|entry| (entry.0.identity(), entry)).collect();
                for target in found.targets {
                    let (kept, changed) = match old.remove(&target.identity()) {
                        Some(entry) if entry.0.job == target.job => (Some(entry), None),
                        other => (None, other),
                    };
                    if let Some((_, removal)) = &changed {
                        removal.request();
                    }
                    running.push(kept.unwrap_or_else(|| {
                        let target = Arc::new(target);
                        let removal = Shutdown::new();
                        let client = tokio::task::block_in_place(|| clients.get(&target.job));
                        loops.spawn(scrape::run(target.clone(), client, self.context.clone(), removal.clone()));
                        (target, removal)
                    }));
                }
                for (_, removal) in old.values() {
                    removal.request();
                }
                for error in &found.errors {
                    tracing::error!(error, "invalid scrape configuration");
                }
                self.targets.set(running.iter().map(|(target, _)| target.clone()).collect(), found.errors);
                clients = Clients::default();
            }
            while loops.try_join_next().is_some() {}
            if tokio::time::timeout(service::timers::scaled(RELOAD_INTERVAL), shutdown.requested()).await.is_ok() {
                // As in Prometheus, a stop marks nothing stale, so a restart leaves no gap.
                return loops.shutdown().await;
            }
        }
    }
}
