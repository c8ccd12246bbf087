//! Tells the other collectors what senders said about their metrics here, and learns what they said there.

use crate::limits::{DESCRIPTIONS_INTERVAL, NEW_DESCRIPTIONS_INTERVAL, OVERDUE};
use crate::presence::Presence;
use crate::sample_writer::MetricSources;
use basics::{TenantId, TenantName};
use clickhouse_store::MetricDescription;
use live_series::{FamilyView, RemoteFamilies};
use parking_lot::RwLock;
use pipeline::TenantDirectory;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tokio::time::Instant;

/// The descriptions of metrics by their tenants and names.
type KnownDescriptions = BTreeMap<TenantName, BTreeMap<Box<str>, FamilyView>>;

/// The descriptions of all collectors. Clones share them.
#[derive(Clone)]
pub struct Descriptions {
    tenants: Arc<TenantDirectory>,
    known: Arc<RwLock<KnownDescriptions>>,
}

impl Descriptions {
    /// None yet.
    pub fn new(tenants: Arc<TenantDirectory>) -> Descriptions {
        Descriptions { tenants, known: Arc::default() }
    }

    /// Exchanges them with ClickHouse every few seconds, until it is dropped. What fails is repeated.
    pub async fn run(&self, presence: &Presence, sources: &MetricSources) {
        let client = &presence.client;
        let mut read_checksum = None;
        let mut published = HashSet::new();
        let mut read_at = None::<Instant>;
        let mut began = Instant::now();
        loop {
            // Publishing everything again keeps the descriptions that are in use from expiring. Reading everything
            // again drops those that have expired.
            if began.elapsed() >= DESCRIPTIONS_INTERVAL {
                published = HashSet::new();
                read_at = None;
                read_checksum = None;
                began = Instant::now();
            }
            let new = tokio::task::block_in_place(|| {
                self.own(sources).filter(|description| !published.contains(description)).collect::<Vec<_>>()
            });
            if MetricDescription::publish(client, &new).await.is_ok() {
                published.extend(new);
            }
            // A full read covers the day for which ClickHouse keeps descriptions. Later reads overlap their
            // predecessor, so that they include a row whose insert was still running.
            let now = Instant::now();
            let age_max = read_at.map_or(24 * DESCRIPTIONS_INTERVAL, |at| at.elapsed() + OVERDUE);
            let checksum = Some(presence.descriptions_checksum());
            if checksum != read_checksum
                && let Ok(recent) = MetricDescription::read_recent(client, age_max).await
            {
                read_checksum = checksum;
                self.learn(recent, read_at.replace(now).is_none());
            }
            tokio::time::sleep(NEW_DESCRIPTIONS_INTERVAL).await;
        }
    }

    fn own(&self, sources: &MetricSources) -> impl Iterator<Item = MetricDescription> {
        let named =
            sources.fleet.own_families().into_iter().filter_map(|(id, all)| Some((self.tenants.name_for(id)?, all)));
        named.flat_map(|(tenant, all)| {
            all.into_iter().map(move |FamilyView { name, kind, unit, help }| MetricDescription {
                tenant: tenant.clone(),
                name,
                kind: kind.into(),
                unit,
                help,
            })
        })
    }

    fn learn(&self, recent: Vec<MetricDescription>, are_all: bool) {
        let mut known = self.known.write();
        known.retain(|_, _| !are_all);
        for MetricDescription { tenant, name, kind, unit, help } in recent {
            known.entry(tenant).or_default().insert(name.clone(), FamilyView::new(&name, &kind, &unit, &help));
        }
    }
}

impl RemoteFamilies for Descriptions {
    fn families_named(&self, tenant: TenantId, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FamilyView> {
        let name = self.tenants.name_for(tenant);
        let known = self.known.read();
        let all = name.and_then(|name| known.get(&name)).into_iter().flat_map(BTreeMap::values);
        all.filter(|family| is_wanted(&family.name)).cloned().collect()
    }
}

impl std::fmt::Debug for Descriptions {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Descriptions").finish_non_exhaustive()
    }
}
