//! Reads the counters of the cache whenever `/metrics` is scraped.

use super::Cache;
use crate::backend::near_cache::ReadOutcome;
use crate::command::Outcome;
use crate::metrics::Metric;
use crate::tenants::counters::Counters;
use service::Registry;
use service::metrics::Samples;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

/// The keys of a backend belong to this tenant.
const DEFAULT_TENANT: &str = "default";

/// Shows what is counted anyway, for as long as the cache lives.
pub(crate) fn show(registry: &Registry, cache: &Arc<Cache>) {
    let cache: Weak<Cache> = Arc::downgrade(cache);
    registry.source(move |samples| {
        if let Some(cache) = cache.upgrade() {
            read(&cache, samples);
        }
    });
}

fn number(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

fn read(cache: &Cache, samples: &mut Samples) {
    let tenants = cache.tenants.all();
    for tenant in &tenants {
        read_tenant(cache, tenant.name.as_str(), &tenant.counters(), samples);
    }
    // A counter must be seen at 0, or a rate misses its first increase.
    if !tenants.iter().any(|tenant| tenant.name.as_str() == DEFAULT_TENANT) {
        read_tenant(cache, DEFAULT_TENANT, &Counters::new(&cache.tenants.shared().settings.namespaces), samples);
    }
    let limit = cache.tenants.shared().settings.memory.bytes_max();
    samples.count(&Metric::StoppedScripts.def(), &[], cache.tenants.counters().tally.stopped_scripts);
    samples.count(&Metric::Clients.def(), &[], number(cache.clients.count()));
    samples.count(&Metric::RefusedClients.def(), &[], cache.clients.totals().1);
    samples.count(&Metric::BytesLimit.def(), &[], limit);
    if let Some(near) = cache.backend.as_ref().and_then(|backend| backend.near.as_ref()) {
        for (namespace, counts) in [("_all", near.found_in_all())].into_iter().chain(near.found()) {
            for (result, count) in ReadOutcome::NAMES.iter().zip(counts) {
                samples.count(&Metric::Reads.def(), &[DEFAULT_TENANT, namespace, result], count);
            }
        }
        let (keys, bytes) = near.size();
        samples.count(&Metric::NearKeys.def(), &[], number(keys));
        samples.count(&Metric::NearBytes.def(), &[], number(bytes));
        samples.count(&Metric::Invalidations.def(), &[], near.invalidations.load(Ordering::Relaxed));
    }
    if let Some(backend) = &cache.backend {
        let outcomes = [("answered", &backend.responses), ("failed", &backend.failed)];
        for (outcome, count) in outcomes {
            samples.count(&Metric::BackendRequests.def(), &[outcome], count.load(Ordering::Relaxed));
        }
        samples.count(&Metric::BackendUp.def(), &[], u64::from(backend.is_up()));
    }
    for (name, rules) in &cache.services.by_name {
        for (outcome, count) in [("admitted", &rules.admitted), ("refused", &rules.refused)] {
            samples.count(&Metric::ServiceCommands.def(), &[name, outcome], count.load(Ordering::Relaxed));
        }
        for (outcome, count) in Outcome::COUNTED.iter().zip(rules.outcomes.iter()) {
            samples.count(&Metric::ServiceOutcomes.def(), &[name, outcome], count.load(Ordering::Relaxed));
        }
    }
}

fn read_tenant(cache: &Cache, tenant: &str, counters: &Counters, samples: &mut Samples) {
    let Counters { tally, counts, keys, waiting, namespaces, .. } = counters;
    let outcomes =
        [("read", tally.reads), ("write", tally.writes), ("other", tally.others), ("refused", tally.refused)];
    for (outcome, count) in outcomes {
        samples.count(&Metric::Commands.def(), &[tenant, outcome], count);
    }
    samples.count(&Metric::WaitingClients.def(), &[tenant], number(*waiting));
    samples.count(&Metric::Keys.def(), &[tenant], number(*keys));
    samples.count(&Metric::RemovedKeys.def(), &[tenant, "expired"], counts.expired);
    samples.count(&Metric::RemovedKeys.def(), &[tenant, "evicted"], counts.evicted);
    let reads = match &cache.backend {
        Some(backend) if tenant == DEFAULT_TENANT => Some(backend.reads.groups()),
        _ => None,
    };
    let named = namespaces.iter().map(|namespace| (&*namespace.name, &namespace.counts));
    for (namespace, counts) in std::iter::once(("_all", counts)).chain(named) {
        let behind = reads.and_then(|groups| groups.iter().find(|group| group.name == namespace));
        let (hits, misses) = behind.map_or((counts.hits, counts.misses), |group| {
            (group.hits.load(Ordering::Relaxed), group.misses.load(Ordering::Relaxed))
        });
        samples.count(&Metric::Reads.def(), &[tenant, namespace, "hit"], hits);
        samples.count(&Metric::Reads.def(), &[tenant, namespace, "miss"], misses);
        samples.count(&Metric::Bytes.def(), &[tenant, namespace], counts.bytes);
    }
}
