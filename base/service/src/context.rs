//! What the process provides to each of its services.

use std::path::PathBuf;
use std::sync::Arc;

use basics::{Clock, Disk, MemoryBudget};

use crate::auth::Auth;
use crate::tls::Tls;
use crate::{Connections, Guard, Health, Registry, Server};

/// What the process provides to each of its services: storage, time, memory and shared state.
#[derive(Clone)]
pub struct ProcessContext {
    /// Where files are kept.
    pub disk: Arc<dyn Disk>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The memory of the process.
    pub budget: MemoryBudget,
    /// A number that differs from start to start.
    pub salt_seed: u64,
    /// The data directory, which this process has locked.
    pub data_dir: PathBuf,
    /// The credentials that callers may present.
    pub auth: Arc<Auth>,
    /// The allowed host names and origins.
    pub guard: Guard,
    /// TLS of all listeners, when it is configured.
    pub tls: Option<Arc<Tls>>,
    /// Why the process is not ready.
    pub health: Health,
    /// The metrics of the process.
    pub registry: Registry,
    /// Deadlines, caps and counts of all connections. See [`Server::within`].
    pub server: Arc<Server>,
    /// Connection slots for clients of the Redis protocol. See [`ConnectionPlan`](crate::ConnectionPlan).
    pub cache_clients: Arc<Connections>,
}
