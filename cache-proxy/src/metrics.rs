//! Defines the metrics of the cache-proxy. docs/reference/metrics.md is generated from this list.

use service::Registry;
use service::metrics::{Histogram, SECONDS_BOUNDS};

service::define_metrics! {
    /// Every metric of the cache-proxy.
    pub enum Metric {
        Commands = counter(
            "outrigger_cache_commands_total",
            "Commands over RESP, by outcome: read, write, other or refused.",
            &["tenant", "outcome"],
        ),
        StoppedScripts = counter(
            "outrigger_cache_stopped_scripts_total",
            "Scripts that were rolled back, because they were killed or reached a time or memory limit.",
            &[],
        ),
        TurnSeconds = histogram(
            "outrigger_cache_turn_seconds",
            "Time from reading a batch of requests to the last of their replies.",
            &[],
            SECONDS_BOUNDS,
        ),
        Clients = gauge("outrigger_cache_clients", "Open RESP connections.", &[]),
        RefusedClients = counter(
            "outrigger_cache_refused_clients_total",
            "RESP connections refused at the connection limit.",
            &[],
        ),
        WaitingClients = gauge(
            "outrigger_cache_waiting_clients",
            "Clients blocked on a list or sorted set.",
            &["tenant"],
        ),
        Keys = gauge("outrigger_cache_keys", "Number of keys.", &["tenant"]),
        Reads = counter(
            "outrigger_cache_reads_total",
            "Key reads, by result and namespace; `_all` covers every key. With a backend: near_hit, \
             near_miss, joined (shared another client's fetch) and stale.",
            &["tenant", "namespace", "result"],
        ),
        RemovedKeys = counter(
            "outrigger_cache_removed_keys_total",
            "Keys removed automatically: expired, or evicted for lack of memory.",
            &["tenant", "reason"],
        ),
        Bytes = gauge(
            "outrigger_cache_bytes",
            "Memory used by keys, by namespace; `_all` covers every key.",
            &["tenant", "namespace"],
        ),
        BytesLimit = gauge("outrigger_cache_limit_bytes", "Memory limit for keys (cache.memory).", &[]),
        BackendRequests = counter(
            "outrigger_cache_backend_requests_total",
            "Requests to the backend, by outcome: answered or failed.",
            &["outcome"],
        ),
        BackendUp = gauge(
            "outrigger_cache_backend_up",
            "1 if the backend responded to the last attempt to reach it.",
            &[],
        ),
        NearKeys = gauge("outrigger_cache_near_keys", "Keys in the near cache.", &[]),
        NearBytes = gauge("outrigger_cache_near_bytes", "Memory used by the near cache.", &[]),
        Invalidations = counter(
            "outrigger_cache_invalidations_total",
            "Near cache invalidations received from the backend.",
            &[],
        ),
        ServiceCommands = counter(
            "outrigger_cache_service_commands_total",
            "Commands of the services in cache.services: admitted, or refused by their rules.",
            &["service", "outcome"],
        ),
        ServiceOutcomes = counter(
            "outrigger_cache_service_outcomes_total",
            "Commands of the services in cache.services, by outcome: ok, hit, miss, near_hit or error.",
            &["service", "outcome"],
        ),
        ServiceSeconds = histogram(
            "outrigger_cache_service_seconds",
            "Time from reading a batch of requests to its last reply, for the services in cache.services.",
            &["service"],
            SECONDS_BOUNDS,
        ),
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
