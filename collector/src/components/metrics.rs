//! The components for metrics: admission as for records, the newest value of each series, and the history of all
//! series.
//!
//! The last two are sealed together at one position of the log: samples go into parts, and the newest values into a
//! file beside them. The log is trimmed up to that position, so a start reads that file and the entries after it.

use crate::components::check_log_covers;
use crate::error::CollectorError;
use basics::{Clock, Disk};
use engine::expiry::RetentionRules;
use engine::retention::RetentionSettings;
use live_series::{LiveSeries, LiveSeriesSettings};
use maintenance::{MaintainedMetrics, SealPolicy, StorePlan};
use metric_store::{MetricStore, MetricStoreSettings};
use pipeline::{Ingest, Telemetry};
use std::path::Path;
use std::sync::Arc;

/// The directory of the history, relative to the data directory.
pub(crate) const STORE_DIR: &str = "metrics";

/// The connected components.
#[derive(Clone)]
pub(crate) struct MetricComponents {
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) fleet: Arc<LiveSeries>,
    pub(crate) history: Arc<MetricStore>,
}

/// The settings they are built from.
pub(crate) struct MetricsSettings<'a> {
    pub(crate) data_dir: &'a Path,
    pub(crate) fleet: LiveSeriesSettings,
    pub(crate) retention: RetentionSettings,
    pub(crate) rules: RetentionRules,
    pub(crate) memory_bytes: u64,
    pub(crate) salt_seed: u64,
}

/// Opens the history and restores the newest values. Admission shares log, ledger and quotas with `admission`.
pub(crate) fn open(
    settings: &MetricsSettings<'_>,
    disk: &Arc<dyn Disk>,
    clock: &Arc<dyn Clock>,
    admission: &Ingest,
) -> Result<(MetricComponents, StorePlan), CollectorError> {
    let budget = admission.budget();
    let sizes = MetricStoreSettings::default().fit_into(budget.limit_bytes());
    let history = Arc::new(MetricStore::open(disk.clone(), &settings.data_dir.join(STORE_DIR), sizes, budget)?);
    let fleet = Arc::new(LiveSeries::new(settings.fleet.clone(), budget.clone(), settings.salt_seed));
    if let Some(newest) = history.read_newest()? {
        fleet.restore(&newest).map_err(CollectorError::NewestMetrics)?;
    }
    check_log_covers(admission.log(), Telemetry::Metrics, history.sealed())?;
    history.lifecycle().retain_by(settings.rules.clone());
    let ingest = admission.sibling(Telemetry::Metrics, settings.rules.clone());
    let ingest = Arc::new(ingest.limited_by(fleet.clone(), history.clone()));
    let store = Arc::new(MaintainedMetrics::new(fleet.clone(), history.clone(), ingest.consumer(), clock.clone()));
    let sealing = SealPolicy::for_metrics(settings.memory_bytes);
    let plan =
        StorePlan { signal: Telemetry::Metrics, store, log: ingest.consumer(), sealing, retention: settings.retention };
    Ok((MetricComponents { ingest, fleet, history }, plan))
}
