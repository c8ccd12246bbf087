//! Counts for operators: `/v1/stats`, `/v1/hot`, and `/v1/overview` for the web UI.
//!
//! A caller sees the counts of its own tenant; with the scope `admin`, those of all tenants.

use super::context::{ApiResult, ApiState, Parameters, RequestContext};
use super::error::ApiError;
use super::key_names::KeyNames;
use super::keys::{Inspection, Server, context_keys, number_in, text_in};
use super::usage::{HotKey, Stats, Usage, counters, usage};
use crate::limits::HOT_KEYS_LISTED_MAX;
use axum::extract::State;
use http::Method;
use resp::Command;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// The most used keys, in descending order.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct HotKeys {
    pub keys: Vec<HotKey>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HotParameters {
    /// How many keys to list, from 1 to 100; 10 by default.
    limit: Option<usize>,
    #[serde(default)]
    names: KeyNames,
}

/// All counters since start-up. Subtract two responses to get rates and latencies.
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

/// A latency histogram of pipelined command batches.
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
    /// Reads that were served by another client's fetch.
    joined: u64,
    /// Reads that got a stale value while the backend was down.
    stale: u64,
}

/// Requests to the backend.
#[derive(Serialize, JsonSchema)]
struct BackendCounts {
    up: bool,
    answered: u64,
    failed: u64,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>, method: &Method, id_suffix: &str) {
    let operation = |path, id: &str, summary| {
        Operation::new(method.clone(), path, summary).named("inspection", &format!("{id}{id_suffix}")).errors(&[503])
    };
    let counts = operation("/v1/stats", "get_stats", "Get memory usage and hit counts");
    routes.add(counts.json::<Stats>(200, "Counters since start-up."), stats);
    let most_used = operation("/v1/hot", "list_hot_keys", "List the most frequently used keys")
        .query::<HotParameters>()
        .errors(&[400, 429]);
    routes.add(most_used.json::<HotKeys>(200, "The keys."), hot);
    let all = operation("/v1/overview", "get_overview", "Get all counters, including namespaces and latencies");
    routes.add(all.json::<Overview>(200, "Counters since start-up."), overview);
}

async fn stats(context: RequestContext) -> ApiResult {
    // The counts of a backend are those of all its tenants.
    if context.cache.backend.is_some() && !context.owns_backend() {
        return Err(ApiError::NotAllowed(wording::bridge::keys_of_other_tenant(context.caller.tenant.as_str())));
    }
    let stats = context_keys(&context)?.stats().await?;
    context.json(&stats)
}

async fn hot(context: RequestContext, Parameters(parameters): Parameters<HotParameters>) -> ApiResult {
    context.admit_to_all_keys()?;
    let limit = parameters.limit.unwrap_or(10);
    if !(1..=HOT_KEYS_LISTED_MAX).contains(&limit) {
        return Err(ApiError::invalid(format_args!("limit must be between 1 and {HOT_KEYS_LISTED_MAX}")));
    }
    let stored = context_keys(&context)?;
    let mut keys = Vec::new();
    for found in context.tenant.hot.most(limit, Instant::now()) {
        let at = Inspection::new(Some(found.database), Server::Key(found.key.to_vec()));
        // A backend may refuse either command.
        let kind = stored.inspect(at.clone().with(Command::Type, &[&found.key])).await.unwrap_or_default();
        let size = stored.inspect(at.with(Command::Memory, &[b"USAGE", &found.key])).await.unwrap_or_default();
        keys.push(HotKey {
            key: parameters.names.write(&found.key),
            database: found.database,
            kind: kind.first().map(text_in),
            frequency: found.requests,
            requests_per_second: found.requests_per_second,
            bytes: size.first().and_then(number_in),
        });
    }
    context.json(&HotKeys { keys })
}

async fn overview(context: RequestContext, State(state): State<ApiState>) -> ApiResult {
    let cache = &context.cache;
    let counters = counters(&context).await;
    let (bounds, counts) = if context.is_admin() { state.turns.buckets() } else { context.tenant.seconds.buckets() };
    let backend = if context.is_admin() || context.owns_backend() { cache.backend.as_ref() } else { None };
    let tally = counters.tally;
    context.json(&Overview {
        usage: usage(&context, &counters),
        evicts: cache.tenants.shared().settings.memory.evicts(),
        port: cache.port,
        commands: CommandCounts { read: tally.reads, write: tally.writes, other: tally.others, refused: tally.refused },
        turns: Durations { bounds_seconds: bounds.to_vec(), counts },
        since: cache.since.to_string(),
        now: cache.clock.now().to_string(),
        near: backend.and_then(|backend| backend.near.as_ref()).map(|near| {
            let (keys, bytes) = near.size();
            let [hits, misses, joined, stale] = near.found_in_all();
            NearCounts { keys, bytes, hits, misses, joined, stale }
        }),
        backend: backend.map(|backend| BackendCounts {
            up: backend.is_up(),
            answered: backend.responses.load(Ordering::Relaxed),
            failed: backend.failed.load(Ordering::Relaxed),
        }),
    })
}
