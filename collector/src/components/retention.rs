//! Connects the retention of a data directory to its tenants and its stores.

use crate::error::CollectorError;
use basics::{Clock, Disk};
use engine::expiry::RetentionRules;
use engine::retention::RetentionSettings;
use maintenance::{ConfiguredRetention, ExpiringStore, Expiry, Retention, StoredRun};
use metric_store::MetricStore;
use pipeline::{Telemetry, TenantDirectory};
use record_store::RecordStore;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The retention in effect in one data directory.
pub(crate) struct DirectoryRetention {
    retention: Retention,
    tenants: Arc<TenantDirectory>,
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    clock: Arc<dyn Clock>,
}

impl DirectoryRetention {
    /// Completes the configuration with what the data directory remembers.
    pub(crate) fn read(
        configured: &BTreeMap<Telemetry, ConfiguredRetention>,
        tenants: Arc<TenantDirectory>,
        disk: Arc<dyn Disk>,
        data_dir: &Path,
        clock: Arc<dyn Clock>,
    ) -> Result<DirectoryRetention, CollectorError> {
        let retention =
            Retention::read(&*disk, data_dir, configured, clock.now()).map_err(CollectorError::Retention)?;
        Ok(DirectoryRetention { retention, tenants, disk, data_dir: data_dir.to_owned(), clock })
    }

    pub(crate) fn settings(&self, signal: Telemetry) -> RetentionSettings {
        self.retention.settings(signal)
    }

    pub(crate) fn rules(&self, signal: Telemetry) -> RetentionRules {
        let tenants = self.tenants.clone();
        self.retention.rules(signal, Arc::new(move |tenant| tenants.name_for(tenant)))
    }

    /// Opens the expiry of these stores.
    pub(crate) fn expiry(&self, records: &[Arc<RecordStore>], metrics: Arc<MetricStore>) -> Expiry {
        let mut stores = Vec::new();
        for store in records {
            let signal = Telemetry::from(store.signal());
            let tenants = self.tenants.clone();
            let in_memory = store.clone();
            let unsealed = Box::new(move || unsealed_runs(&in_memory, &tenants));
            let on_disk = store.clone();
            let manifest = Box::new(move || on_disk.parts().lifecycle().manifest());
            stores.push(ExpiringStore { signal, rules: self.rules(signal), manifest, unsealed });
        }
        let manifest = Box::new(move || metrics.lifecycle().manifest());
        let unsealed = Box::new(Vec::new);
        stores.push(ExpiringStore {
            signal: Telemetry::Metrics,
            rules: self.rules(Telemetry::Metrics),
            manifest,
            unsealed,
        });
        Expiry::open(self.disk.clone(), self.data_dir.clone(), self.clock.clone(), self.retention.clone(), stores)
    }
}

fn unsealed_runs(store: &RecordStore, tenants: &TenantDirectory) -> Vec<StoredRun> {
    let mut runs = Vec::new();
    for (_, tenant) in tenants.all() {
        for batch in store.parts().snapshot(tenant).batches() {
            let times = batch.time_range();
            runs.push(StoredRun { tenant, time_min: times.start, time_max: times.end, bytes: batch.memory_bytes() });
        }
    }
    runs
}
