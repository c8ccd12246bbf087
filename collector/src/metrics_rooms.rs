//! The rooms of metrics: a log and a way in like those of records; behind them the newest value of each series, and the history of all.
//!
//! Both are sealed together: samples go into parts, and the newest values into a file beside them, at one position of the log, which is
//! trimmed up to there. So a start reads that file and what came after it.

use crate::error::CollectorError;
use crate::maintenance::{MaintainedMetrics, Sealing, StorePlan};
use crate::rooms::check_log_covers;
use basics::{Clock, Disk};
use fleet_metrics::{FleetMetrics, FleetSettings};
use ingest::{Ingest, Telemetry};
use metric_store::{MetricStore, MetricStoreSettings};
use parts::retention::RetentionSettings;
use std::path::Path;
use std::sync::Arc;

/// Where their history lies.
pub(crate) const STORE_DIR: &str = "metrics";

/// The connected rooms.
#[derive(Clone)]
pub(crate) struct OpenMetrics {
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) fleet: Arc<FleetMetrics>,
    pub(crate) history: Arc<MetricStore>,
}

/// What they are built from.
pub(crate) struct MetricsSettings<'a> {
    pub(crate) data_dir: &'a Path,
    pub(crate) fleet: FleetSettings,
    pub(crate) retention: RetentionSettings,
    pub(crate) memory_bytes: u64,
    pub(crate) salt_seed: u64,
}

/// Opens the history and restores the newest values. Admission shares log, ledger and quotas with `admission`.
pub(crate) fn open(
    settings: &MetricsSettings<'_>,
    disk: &Arc<dyn Disk>,
    clock: &Arc<dyn Clock>,
    admission: &Ingest,
) -> Result<(OpenMetrics, StorePlan), CollectorError> {
    let budget = admission.budget();
    let sizes = MetricStoreSettings::default().fit_into(budget.limit_bytes());
    let history = Arc::new(MetricStore::open(disk.clone(), &settings.data_dir.join(STORE_DIR), sizes, budget)?);
    let fleet = Arc::new(FleetMetrics::new(settings.fleet, budget.clone(), settings.salt_seed));
    if let Some(newest) = history.read_newest()? {
        fleet.restore(&newest).map_err(CollectorError::NewestMetrics)?;
    }
    check_log_covers(admission.log(), Telemetry::Metrics, history.sealed())?;
    let ingest = Arc::new(admission.sibling(Telemetry::Metrics, settings.retention.keep).feeding());
    let store = Arc::new(MaintainedMetrics::new(fleet.clone(), history.clone(), ingest.consumer(), clock.clone()));
    let sealing = Sealing::of_metrics(settings.memory_bytes);
    let plan = StorePlan { store, log: ingest.consumer(), sealing, retention: settings.retention };
    Ok((OpenMetrics { ingest, fleet, history }, plan))
}
