//! What the cache-proxy shows at `/metrics`, in one list. docs/operations/metrics.md is written from it.

use crate::backend::near_cache::Found;
use crate::cache::Cache;
use crate::telemetry::Outcome;
use cache_engine::{Counts, Engine, Namespace, NamespaceSettings};
use service::metrics::{Histogram, SECONDS_BOUNDS, Samples};
use service::{MetricDef, Registry};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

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
    /// Its ceiling.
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
    /// All of them, in the order of the page.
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
                &["outcome"],
            ),
            Metric::StoppedScripts => MetricDef::counter(
                "outrigger_cache_stopped_scripts_total",
                "Scripts that were rolled back, because they were killed or reached a ceiling of time or memory.",
                &[],
            ),
            Metric::TurnSeconds => MetricDef::histogram(
                "outrigger_cache_turn_seconds",
                "Time from reading a batch of requests to the last of their replies.",
                &[],
                SECONDS_BOUNDS,
            ),
            Metric::Clients => {
                MetricDef::gauge("outrigger_cache_clients", "Connections over RESP open at the moment.", &[])
            }
            Metric::RefusedClients => MetricDef::counter(
                "outrigger_cache_refused_clients_total",
                "Connections over RESP refused because there were too many.",
                &[],
            ),
            Metric::WaitingClients => MetricDef::gauge(
                "outrigger_cache_waiting_clients",
                "Clients that wait for an element of a list or sorted set.",
                &[],
            ),
            Metric::Keys => MetricDef::gauge("outrigger_cache_keys", "Keys of all tenants.", &[]),
            Metric::Reads => MetricDef::counter(
                "outrigger_cache_reads_total",
                "Keys that were read, by result and namespace; `_all` is every key. Before a backend: near_hit, near_miss, joined (the \
                 fetch of another client) and stale.",
                &["namespace", "result"],
            ),
            Metric::RemovedKeys => MetricDef::counter(
                "outrigger_cache_removed_keys_total",
                "Keys removed automatically: expired, or evicted for lack of memory.",
                &["reason"],
            ),
            Metric::Bytes => MetricDef::gauge(
                "outrigger_cache_bytes",
                "Memory that keys take, by namespace; `_all` is every key.",
                &["namespace"],
            ),
            Metric::BackendRequests => MetricDef::counter(
                "outrigger_cache_backend_requests_total",
                "Requests to the server of cache.backend.url: answered by it, or failed.",
                &["outcome"],
            ),
            Metric::BackendUp => MetricDef::gauge(
                "outrigger_cache_backend_up",
                "1 if the server of cache.backend.url answered when it was last tried.",
                &[],
            ),
            Metric::NearKeys => MetricDef::gauge(
                "outrigger_cache_near_keys",
                "Keys of the backend whose values are kept here too.",
                &[],
            ),
            Metric::NearBytes => {
                MetricDef::gauge("outrigger_cache_near_bytes", "Memory that values of the backend take here.", &[])
            }
            Metric::Invalidations => MetricDef::counter(
                "outrigger_cache_invalidations_total",
                "Invalidations of such values that the backend sent.",
                &[],
            ),
            Metric::ServiceCommands => MetricDef::counter(
                "outrigger_cache_service_commands_total",
                "Commands of the services in cache.services: admitted, or refused by their rules.",
                &["service", "outcome"],
            ),
            Metric::ServiceOutcomes => MetricDef::counter(
                "outrigger_cache_service_outcomes_total",
                "Outcomes of the commands of these services: ok, hit, miss, near_hit or error.",
                &["service", "outcome"],
            ),
            Metric::ServiceSeconds => MetricDef::histogram(
                "outrigger_cache_service_seconds",
                "Time from reading a batch of these services' requests to the last of their replies.",
                &["service"],
                SECONDS_BOUNDS,
            ),
            Metric::BytesLimit => {
                MetricDef::gauge("outrigger_cache_limit_bytes", "Memory that keys may take: cache.memory.", &[])
            }
        }
    }
}

/// Commands by outcome. They are counted while the engine is locked, so at no extra cost.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Tally {
    pub(crate) reads: u64,
    pub(crate) writes: u64,
    pub(crate) others: u64,
    pub(crate) refused: u64,
    /// The scripts among the refused commands that were killed or reached a ceiling.
    pub(crate) stopped_scripts: u64,
}

impl Tally {
    pub(crate) fn total(&self) -> u64 {
        self.reads + self.writes + self.others + self.refused
    }

    fn add(&mut self, other: Tally) {
        self.reads += other.reads;
        self.writes += other.writes;
        self.others += other.others;
        self.refused += other.refused;
        self.stopped_scripts += other.stopped_scripts;
    }
}

/// Key counters of one tenant, or of several.
#[derive(Debug, Clone, Default)]
pub(crate) struct Figures {
    pub(crate) tally: Tally,
    pub(crate) counts: Counts,
    pub(crate) keys: usize,
    /// Clients that wait for data.
    pub(crate) waiting: usize,
    /// Clients that are told of changes, and for how many keys.
    pub(crate) tracking: (usize, usize),
    /// In the order of the configuration.
    pub(crate) namespaces: Vec<Namespace>,
}

impl Figures {
    /// Creates counters that are all zero.
    pub(crate) fn new(namespaces: &[NamespaceSettings]) -> Figures {
        let named = |settings: &NamespaceSettings| Namespace {
            name: settings.name.clone(),
            is_durable: settings.is_durable,
            counts: Counts::default(),
        };
        Figures { namespaces: namespaces.iter().map(named).collect(), ..Figures::default() }
    }

    pub(crate) fn of(engine: &Engine, tally: Tally) -> Figures {
        Figures {
            tally,
            counts: engine.counts(),
            keys: engine.key_count(),
            waiting: engine.waiting_clients(),
            tracking: engine.tracking_counts(),
            namespaces: engine.namespaces().to_vec(),
        }
    }

    pub(crate) fn add(&mut self, other: &Figures) {
        self.tally.add(other.tally);
        self.counts.add(&other.counts);
        self.keys += other.keys;
        self.waiting += other.waiting;
        self.tracking = (self.tracking.0 + other.tracking.0, self.tracking.1 + other.tracking.1);
        for (own, other) in self.namespaces.iter_mut().zip(&other.namespaces) {
            own.counts.add(&other.counts);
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

/// Shows what is counted anyway, for as long as the cache lives.
pub(crate) fn show(registry: &Registry, cache: &Arc<Cache>) {
    let cache: Weak<Cache> = Arc::downgrade(cache);
    registry.source(move |samples| {
        if let Some(cache) = cache.upgrade() {
            read(&cache, samples);
        }
    });
}

fn read(cache: &Cache, samples: &mut Samples) {
    let Figures { tally, counts, keys, waiting, namespaces, .. } = cache.tenants.figures();
    let limit = cache.tenants.common().settings.memory.bytes_max();

    let outcomes =
        [("read", tally.reads), ("write", tally.writes), ("other", tally.others), ("refused", tally.refused)];
    for (outcome, count) in outcomes {
        samples.count(&Metric::Commands.def(), &[outcome], count);
    }
    samples.count(&Metric::StoppedScripts.def(), &[], tally.stopped_scripts);
    let number = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
    samples.count(&Metric::Clients.def(), &[], number(cache.clients.count()));
    samples.count(&Metric::RefusedClients.def(), &[], cache.clients.totals().1);
    samples.count(&Metric::WaitingClients.def(), &[], number(waiting));
    samples.count(&Metric::Keys.def(), &[], number(keys));
    samples.count(&Metric::RemovedKeys.def(), &["expired"], counts.expired);
    samples.count(&Metric::RemovedKeys.def(), &["evicted"], counts.evicted);
    samples.count(&Metric::BytesLimit.def(), &[], limit);
    if let Some(near) = cache.backend.as_ref().and_then(|backend| backend.near.as_ref()) {
        for (namespace, counts) in [("_all", near.found_in_all())].into_iter().chain(near.found()) {
            for (result, count) in Found::NAMES.iter().zip(counts) {
                samples.count(&Metric::Reads.def(), &[namespace, result], count);
            }
        }
        let (keys, bytes) = near.size();
        samples.count(&Metric::NearKeys.def(), &[], number(keys));
        samples.count(&Metric::NearBytes.def(), &[], number(bytes));
        samples.count(&Metric::Invalidations.def(), &[], near.invalidations.load(Ordering::Relaxed));
    }
    if let Some(backend) = &cache.backend {
        let outcomes = [("answered", &backend.answered), ("failed", &backend.failed)];
        for (outcome, count) in outcomes {
            samples.count(&Metric::BackendRequests.def(), &[outcome], count.load(Ordering::Relaxed));
        }
        samples.count(&Metric::BackendUp.def(), &[], u64::from(backend.is_up()));
    }
    for (name, rules) in &cache.services {
        for (outcome, count) in [("admitted", &rules.admitted), ("refused", &rules.refused)] {
            samples.count(&Metric::ServiceCommands.def(), &[name, outcome], count.load(Ordering::Relaxed));
        }
        for (outcome, count) in Outcome::COUNTED.iter().zip(&rules.outcomes) {
            samples.count(&Metric::ServiceOutcomes.def(), &[name, outcome], count.load(Ordering::Relaxed));
        }
    }
    let reads = cache.backend.as_ref().map(|backend| backend.reads.groups());
    let mut show = |namespace: &str, counts: &Counts| {
        let behind = reads.and_then(|groups| groups.iter().find(|group| group.name == namespace));
        let (hits, misses) = behind.map_or((counts.hits, counts.misses), |group| {
            (group.hits.load(Ordering::Relaxed), group.misses.load(Ordering::Relaxed))
        });
        samples.count(&Metric::Reads.def(), &[namespace, "hit"], hits);
        samples.count(&Metric::Reads.def(), &[namespace, "miss"], misses);
        samples.count(&Metric::Bytes.def(), &[namespace], counts.bytes);
    };
    show("_all", &counts);
    namespaces.iter().for_each(|namespace| show(&namespace.name, &namespace.counts));
}

#[cfg(test)]
mod tests;
