//! Counts for operators: `/v1/stats`, `/v1/hot`, and `/v1/overview` for the page Caches.
//!
//! A caller sees the counts of its own tenant; with the scope `admin`, those of all tenants.

use super::ApiState;
use super::context::{ApiResult, Parameters, RequestContext};
use super::error::ApiError;
use crate::limits::HOT_KEYS_LISTED_MAX;
use crate::metrics::Figures;
use axum::extract::State;
use cache_engine::Counts;
use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};
use std::sync::atomic::Ordering;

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

/// The most used keys, in descending order.
#[derive(Serialize, JsonSchema)]
struct HotKeys {
    keys: Vec<HotKey>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HotParameters {
    /// How many keys to list, from 1 to 100; 10 by default.
    limit: Option<usize>,
}

/// All counts since the start. The difference between two responses gives rates and durations.
#[derive(Serialize, JsonSchema)]
struct Overview {
    #[serde(flatten)]
    usage: Usage,
    /// Whether a full cache evicts keys, or refuses new data.
    evicts: bool,
    /// The port for Redis clients.
    port: u16,
    commands: CommandCounts,
    turns: Durations,
    since: String,
    now: String,
    near: Option<NearCounts>,
    backend: Option<BackendCounts>,
}

/// Commands by kind.
#[derive(Serialize, JsonSchema)]
struct CommandCounts {
    read: u64,
    write: u64,
    other: u64,
    refused: u64,
}

/// A histogram of the time to answer what a client sent at once.
#[derive(Serialize, JsonSchema)]
struct Durations {
    bounds_seconds: Vec<f64>,
    counts: Vec<u64>,
}

/// The near cache: values of a backend that are also kept in this process.
#[derive(Serialize, JsonSchema)]
struct NearCounts {
    keys: usize,
    bytes: usize,
    hits: u64,
    misses: u64,
    /// Reads that were answered by another client's fetch.
    joined: u64,
    /// Reads that got an old value while the backend was down.
    stale: u64,
}

/// Requests to the backend.
#[derive(Serialize, JsonSchema)]
struct BackendCounts {
    up: bool,
    answered: u64,
    failed: u64,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>, method: &Method) {
    let operation = |path, summary| Operation::new(method.clone(), path, summary).errors(&[503]);
    let counts = operation("/v1/stats", "Get the size of the cache and its hits");
    routes.add(counts.json::<Stats>(200, "Counts since the start."), stats);
    let most_used = operation("/v1/hot", "List the most used keys").query::<HotParameters>().errors(&[400, 429]);
    routes.add(most_used.json::<HotKeys>(200, "The keys."), hot);
    let all = operation("/v1/overview", "Get all counts of this process, with namespaces and durations");
    routes.add(all.json::<Overview>(200, "Counts since the start."), overview);
}

async fn stats(context: RequestContext) -> ApiResult {
    let stats = context.keys()?.stats().await?;
    context.json(&stats)
}

async fn hot(context: RequestContext, Parameters(parameters): Parameters<HotParameters>) -> ApiResult {
    context.admit_to_all_keys()?;
    let limit = parameters.limit.unwrap_or(10);
    if !(1..=HOT_KEYS_LISTED_MAX).contains(&limit) {
        return Err(ApiError::invalid(format_args!("limit is 1 to {HOT_KEYS_LISTED_MAX}")));
    }
    let keys = context.keys()?.hot(limit).await?;
    context.json(&HotKeys { keys })
}

async fn overview(context: RequestContext, State(state): State<ApiState>) -> ApiResult {
    let (cache, figures) = (&context.cache, figures(&context).await);
    let (bounds, counts) = if context.is_admin() { state.turns.buckets() } else { context.tenant.seconds.buckets() };
    let backend = cache.backend.as_ref().filter(|_| context.is_admin() || context.owns_backend());
    let tally = figures.tally;
    context.json(&Overview {
        usage: usage(&context, &figures),
        evicts: cache.tenants.common().settings.memory.evicts(),
        port: cache.port,
        commands: CommandCounts { read: tally.reads, write: tally.writes, other: tally.others, refused: tally.refused },
        turns: Durations { bounds_seconds: bounds.to_vec(), counts },
        since: cache.since.to_string(),
        now: cache.clock.now().to_string(),
        near: backend.and_then(|backend| backend.near.as_ref()).map(|near| {
            let ((keys, bytes), [hits, misses, joined, stale]) = (near.size(), near.found_in_all());
            NearCounts { keys, bytes, hits, misses, joined, stale }
        }),
        backend: backend.map(|backend| BackendCounts {
            up: backend.is_up(),
            answered: backend.answered.load(Ordering::Relaxed),
            failed: backend.failed.load(Ordering::Relaxed),
        }),
    })
}

/// Returns the figures of the embedded engines that the caller may see.
pub(super) async fn figures(context: &RequestContext) -> Figures {
    if context.is_admin() {
        return context.cache.tenants.figures();
    }
    let turn = context.tenant.turn().await;
    let mut figures = Figures::of(&turn.engine, turn.tally);
    // Configured namespaces that this tenant does not use belong to other tenants.
    figures.namespaces.retain(|namespace| namespace.counts != Counts::default());
    figures
}

pub(super) fn usage(context: &RequestContext, figures: &Figures) -> Usage {
    let clients = &context.cache.clients;
    let namespaces = figures.namespaces.iter();
    Usage {
        counts: (&figures.counts).into(),
        keys: figures.keys as u64,
        limit_bytes: context.cache.tenants.common().settings.memory.bytes_max(),
        clients: if context.is_admin() { clients.count() } else { clients.of_tenant(&context.tenant).len() },
        namespaces: namespaces
            .map(|namespace| NamespaceCounts { name: namespace.name.clone(), counts: (&namespace.counts).into() })
            .collect(),
    }
}
