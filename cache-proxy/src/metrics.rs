//! Defines the metrics of the cache-proxy. docs/reference/metrics.md is generated from this list.

use service::metrics::{Histogram, SECONDS_BOUNDS};
use service::{MetricDef, Registry};

/// Every metric of the cache-proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Metric {
    /// Commands by outcome.
    Commands,
    /// Scripts that were rolled back.
    StoppedScripts,
    /// Time that the requests of one read take.
    TurnSeconds,
    /// Connections open.
    Clients,
    /// Connections refused.
    RefusedClients,
    /// Clients that wait for data.
    WaitingClients,
    /// Keys.
    Keys,
    /// Reads by what they found.
    Reads,
    /// Keys that were removed.
    RemovedKeys,
    /// Memory of keys.
    Bytes,
    /// Its limit.
    BytesLimit,
    /// Requests to a backend.
    BackendRequests,
    /// Whether the backend can be reached.
    BackendUp,
    /// Keys of the backend with values here.
    NearKeys,
    /// Their memory.
    NearBytes,
    /// Invalidations.
    Invalidations,
    /// Commands of services with rules.
    ServiceCommands,
    /// Their outcomes.
    ServiceOutcomes,
    /// How long they took.
    ServiceSeconds,
}

impl Metric {
    /// All of them, in the order of the metrics reference.
    pub const ALL: [Metric; 19] = [
        Metric::Commands,
        Metric::StoppedScripts,
        Metric::TurnSeconds,
        Metric::Clients,
        Metric::RefusedClients,
        Metric::WaitingClients,
        Metric::Keys,
        Metric::Reads,
        Metric::RemovedKeys,
        Metric::Bytes,
        Metric::BytesLimit,
        Metric::BackendRequests,
        Metric::BackendUp,
        Metric::NearKeys,
        Metric::NearBytes,
        Metric::Invalidations,
        Metric::ServiceCommands,
        Metric::ServiceOutcomes,
        Metric::ServiceSeconds,
    ];

    /// Name, meaning, kind and labels.
    pub const fn def(self) -> MetricDef {
        match self {
            Metric::Commands => MetricDef::counter(
                "outrigger_cache_commands_total",
                "Commands over RESP, by outcome: read, write, other or refused.",
                &["tenant", "outcome"],
            ),
            Metric::StoppedScripts => MetricDef::counter(
                "outrigger_cache_stopped_scripts_total",
                "Scripts that were rolled back, because they were killed or reached a time or memory limit.",
                &[],
            ),
            Metric::TurnSeconds => MetricDef::histogram(
                "outrigger_cache_turn_seconds",
                "Time from reading a batch of requests to the last of their replies.",
                &[],
                SECONDS_BOUNDS,
            ),
            Metric::Clients => MetricDef::gauge("outrigger_cache_clients", "Open RESP connections.", &[]),
            Metric::RefusedClients => MetricDef::counter(
                "outrigger_cache_refused_clients_total",
                "RESP connections refused at the connection limit.",
                &[],
            ),
            Metric::WaitingClients => MetricDef::gauge(
                "outrigger_cache_waiting_clients",
                "Clients blocked on a list or sorted set.",
                &["tenant"],
            ),
            Metric::Keys => MetricDef::gauge("outrigger_cache_keys", "Number of keys.", &["tenant"]),
            Metric::Reads => MetricDef::counter(
                "outrigger_cache_reads_total",
                "Key reads, by result and namespace; `_all` covers every key. With a backend: near_hit, \
                 near_miss, joined (shared another client's fetch) and stale.",
                &["tenant", "namespace", "result"],
            ),
            Metric::RemovedKeys => MetricDef::counter(
                "outrigger_cache_removed_keys_total",
                "Keys removed automatically: expired, or evicted for lack of memory.",
                &["tenant", "reason"],
            ),
            Metric::Bytes => MetricDef::gauge(
                "outrigger_cache_bytes",
                "Memory used by keys, by namespace; `_all` covers every key.",
                &["tenant", "namespace"],
            ),
            Metric::BackendRequests => MetricDef::counter(
                "outrigger_cache_backend_requests_total",
                "Requests to the backend, by outcome: answered or failed.",
                &["outcome"],
            ),
            Metric::BackendUp => MetricDef::gauge(
                "outrigger_cache_backend_up",
                "1 if the backend responded to the last attempt to reach it.",
                &[],
            ),
            Metric::NearKeys => MetricDef::gauge("outrigger_cache_near_keys", "Keys in the near cache.", &[]),
            Metric::NearBytes => MetricDef::gauge("outrigger_cache_near_bytes", "Memory used by the near cache.", &[]),
            Metric::Invalidations => MetricDef::counter(
                "outrigger_cache_invalidations_total",
                "Near cache invalidations received from the backend.",
                &[],
            ),
            Metric::ServiceCommands => MetricDef::counter(
                "outrigger_cache_service_commands_total",
                "Commands of the services in cache.services: admitted, or refused by their rules.",
                &["service", "outcome"],
            ),
            Metric::ServiceOutcomes => MetricDef::counter(
                "outrigger_cache_service_outcomes_total",
                "Commands of the services in cache.services, by outcome: ok, hit, miss, near_hit or error.",
                &["service", "outcome"],
            ),
            Metric::ServiceSeconds => MetricDef::histogram(
                "outrigger_cache_service_seconds",
                "Time from reading a batch of requests to its last reply, for the services in cache.services.",
                &["service"],
                SECONDS_BOUNDS,
            ),
            Metric::BytesLimit => {
                MetricDef::gauge("outrigger_cache_limit_bytes", "Memory limit for keys (cache.memory).", &[])
            }
        }
    }
}

/// The histogram of turns.
pub(crate) fn turn_seconds(registry: &Registry) -> Histogram {
    registry.histogram(&Metric::TurnSeconds.def(), &[])
}

/// The histogram of turns of one service.
pub(crate) fn service_seconds(registry: &Registry, service: &str) -> Histogram {
    registry.histogram(&Metric::ServiceSeconds.def(), &[service])
}

#[cfg(test)]
mod tests;
