//! The counts that `/v1/stats`, `/v1/hot` and `/v1/overview` report, and how they are read from the embedded engines.

use super::context::RequestContext;
use crate::tenants::counters::Counters;
use cache_engine::Counts;
use schemars::JsonSchema;
use serde::Serialize;

/// Counts of a group of keys since the start.
#[derive(Default, Serialize, JsonSchema)]
pub(super) struct KeyCounts {
    /// Reads that found a value.
    pub(super) hits: u64,
    pub(super) misses: u64,
    /// Memory in use. A backend does not report this and the next two by namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expired: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) evicted: Option<u64>,
}

impl From<&Counts> for KeyCounts {
    fn from(counts: &Counts) -> KeyCounts {
        let Counts { hits, misses, bytes, expired, evicted } = *counts;
        KeyCounts { hits, misses, bytes: Some(bytes), expired: Some(expired), evicted: Some(evicted) }
    }
}

/// Counts of a configured namespace.
#[derive(Serialize, JsonSchema)]
pub(super) struct NamespaceCounts {
    pub(super) name: String,
    #[serde(flatten)]
    pub(super) counts: KeyCounts,
}

/// The size and use of the keys.
#[derive(Serialize, JsonSchema)]
pub(super) struct Usage {
    #[serde(flatten)]
    pub(super) counts: KeyCounts,
    pub(super) keys: u64,
    /// The memory that keys may use; 0 if a backend has no limit.
    pub(super) limit_bytes: u64,
    /// Open connections of Redis clients.
    pub(super) clients: usize,
    pub(super) namespaces: Vec<NamespaceCounts>,
}

/// Counts since the start, of the embedded cache or of the backend.
#[derive(Serialize, JsonSchema)]
pub(super) struct Stats {
    #[serde(flatten)]
    pub(super) usage: Usage,
    pub(super) commands: u64,
    pub(super) refused: u64,
}

/// A frequently used key.
#[derive(Serialize, JsonSchema)]
pub(super) struct HotKey {
    pub(super) key: String,
    pub(super) database: usize,
    /// Null if the backend does not report it.
    #[serde(rename = "type")]
    pub(super) kind: Option<String>,
    /// Higher for keys that are used more often.
    pub(super) frequency: u64,
    /// Null if the backend does not report it.
    pub(super) bytes: Option<u64>,
}

/// Returns the counters of the embedded engines that the caller may see.
pub(super) async fn counters(context: &RequestContext) -> Counters {
    if context.is_admin() {
        return context.cache.tenants.counters();
    }
    let turn = context.tenant.turn().await;
    let mut counters = Counters::of(&turn.engine, turn.tally);
    // Configured namespaces that this tenant does not use belong to other tenants.
    counters.namespaces.retain(|namespace| namespace.counts != Counts::default());
    counters
}

pub(super) fn usage(context: &RequestContext, counters: &Counters) -> Usage {
    let clients = &context.cache.clients;
    let namespaces = counters.namespaces.iter();
    Usage {
        counts: (&counters.counts).into(),
        keys: counters.keys as u64,
        limit_bytes: context.cache.tenants.shared().settings.memory.bytes_max(),
        clients: if context.is_admin() { clients.count() } else { clients.of_tenant(&context.tenant).len() },
        namespaces: namespaces
            .map(|namespace| NamespaceCounts { name: namespace.name.clone(), counts: (&namespace.counts).into() })
            .collect(),
    }
}
