//! The settings of an engine.

use crate::memory::SharedMemory;

/// Settings of an engine.
#[derive(Debug, Clone)]
pub struct EngineSettings {
    /// The memory that it shares with the engines of other tenants.
    pub memory: SharedMemory,
    /// Groups of keys that are counted apart.
    pub namespaces: Vec<NamespaceSettings>,
    /// A secret seed for hashing keys.
    pub seed: u64,
}

/// A group of keys that is counted apart: those that begin with its name and a colon.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamespaceSettings {
    /// The prefix before the colon.
    pub name: String,
    /// Whether its keys survive a restart: their changes are in [`crate::Engine::records`], and they are never evicted.
    pub is_durable: bool,
}
