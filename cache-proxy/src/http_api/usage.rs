//! The counts that `/v1/stats`, `/v1/hot` and `/v1/overview` report, and how they are read from the embedded engines.

use super::context::RequestContext;
use crate::tenants::counters::Counters;
use cache_engine::Counts;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Counters for a group of keys since start-up.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct KeyCounts {
    /// Reads that found a value.
    pub hits: u64,
    pub misses: u64,
    /// Memory in use. With a backend, `bytes`, `expired` and `evicted` are not available per namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expired: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evicted: Option<u64>,
}

impl From<&Counts> for KeyCounts {
    fn from(counts: &Counts) -> KeyCounts {
        let Counts { hits, misses, bytes, expired, evicted } = *counts;
        KeyCounts { hits, misses, bytes: Some(bytes), expired: Some(expired), evicted: Some(evicted) }
    }
}

/// Counts of a configured namespace.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct NamespaceCounts {
    pub name: String,
    #[serde(flatten)]
    pub counts: KeyCounts,
}

/// The size and use of the keys.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Usage {
    #[serde(flatten)]
    pub counts: KeyCounts,
    pub keys: u64,
    /// The memory that keys may use; 0 if a backend has no limit.
    pub limit_bytes: u64,
    /// Open connections of Redis clients.
    pub clients: usize,
    pub namespaces: Vec<NamespaceCounts>,
}

/// Counters of the embedded cache or the backend since start-up.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Stats {
    #[serde(flatten)]
    pub usage: Usage,
    pub commands: u64,
    pub refused: u64,
}

/// A frequently used key.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct HotKey {
    pub key: String,
    pub database: usize,
    /// The key's type, or `none` if it does not exist. Null if the backend does not report it.
    #[serde(rename = "type")]
    pub kind: Option<String>,
    /// The requests that named the key in the last 30 to 60 seconds, estimated from a sample.
    pub frequency: u64,
    /// The rate of those requests.
    pub requests_per_second: f64,
    /// Memory used by the key. Null if the backend does not report it.
    pub bytes: Option<u64>,
}

/// Returns the counters of the embedded engines that the caller may see.
pub(super) async fn counters(context: &RequestContext) -> Counters {
    if context.is_admin() {
        return context.cache.tenants.counters();
    }
    let turn = context.tenant.turn().await;
    let mut counters = Counters::from_engine(&turn.engine, turn.tally);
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
        clients: if context.is_admin() { clients.count() } else { clients.for_tenant(&context.tenant).len() },
        namespaces: namespaces
            .map(|namespace| NamespaceCounts { name: namespace.name.clone(), counts: (&namespace.counts).into() })
            .collect(),
    }
}
