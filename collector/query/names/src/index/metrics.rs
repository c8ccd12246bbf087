//! The names of metrics, of their labels and of their jobs.
//!
//! The table of newest values knows a new metric at once, with its type and help text. The history also knows metrics
//! that are no longer sent, but listing it visits every series, so it is queried less often when it is large.

use super::catalog::{Catalog, Source, SourceId};
use super::throttle::Throttle;
use super::{Name, NameKind};
use crate::limits::{HELP_BYTES_MAX, HISTORY_PAUSE_MAX, HISTORY_TIME, INDEX_PAUSE_MAX};
use basics::Clock;
use executor::{CutShort, QueryError, QueryGuard};
use live_series::FamilyView;
use metric_store::SeriesSnapshot;
use model::{NAME_LABEL, SeriesError, SeriesSelection, Telemetry};
use std::collections::{HashMap, HashSet};

/// A tenant's metrics. Each function is called only when its result is needed.
pub struct MetricSources<'a> {
    /// What senders have said about the metrics that they send.
    pub families: &'a dyn Fn() -> Vec<FamilyView>,
    /// The history.
    pub series: &'a dyn Fn() -> SeriesSnapshot,
}

/// Keeps the catalog's names of metrics up to date.
#[derive(Default)]
pub(super) struct MetricNames {
    families: Throttle,
    history: Throttle,
    /// Why the last listing of the history was incomplete.
    cut_short: Option<CutShort>,
}

impl MetricNames {
    pub(super) fn update(
        &mut self,
        catalog: &mut Catalog,
        sources: &MetricSources<'_>,
        clock: &dyn Clock,
        guard: &QueryGuard,
    ) -> Result<Option<CutShort>, QueryError> {
        let started = clock.monotonic();
        // A source is missing when it was evicted.
        let is_history_due =
            self.history.is_due(started) || self.cut_short.is_none() && !catalog.contains(&SourceId::History);
        if !is_history_due && !self.families.is_due(started) && catalog.contains(&SourceId::Families) {
            return Ok(self.cut_short);
        }
        let families = (sources.families)();
        let names = families.iter().map(|family| (metric(&family.name, family.kind, &family.help), 0)).collect();
        catalog.insert(SourceId::Families, Source::current(Some(Telemetry::Metrics)), names);
        self.families.finished(started, clock.monotonic(), INDEX_PAUSE_MAX);
        if is_history_due {
            let series = (sources.series)().past_damage();
            let guard = guard.sooner(HISTORY_TIME);
            self.cut_short = match history_names(&series, &families, &guard) {
                Ok(names) => {
                    catalog.insert(SourceId::History, Source::current(Some(Telemetry::Metrics)), names);
                    (!series.damage().is_empty()).then_some(CutShort::Damaged)
                }
                Err(SeriesError::Damaged(_)) => Some(CutShort::Damaged),
                Err(SeriesError::Stopped(_)) => {
                    Some(guard.check().map_or_else(|stop| stop.cut_short(), |()| Ok(CutShort::Memory))?)
                }
            };
            self.history.finished(started, clock.monotonic(), HISTORY_PAUSE_MAX);
        }
        Ok(self.cut_short)
    }
}

fn history_names(
    series: &SeriesSnapshot,
    families: &[FamilyView],
    guard: &QueryGuard,
) -> Result<Vec<(Name, u64)>, SeriesError> {
    let all = SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN / 2, last_ms: i64::MAX / 2 };
    let watch = guard.for_series();
    let mut names = other_metrics(&series.label_values(NAME_LABEL, &all, &watch)?, families);
    let labels = series.label_names(&all, &watch)?.into_iter().filter(|label| **label != *NAME_LABEL);
    names.extend(labels.map(|label| Name::new(NameKind::Field, &label)));
    let jobs = series.label_values("job", &all, &watch)?;
    names.extend(jobs.iter().map(|job| Name::new(NameKind::Service, job)));
    Ok(names.into_iter().map(|name| (name, 0)).collect())
}

/// The metrics behind the names of series, except those that a family describes. Their types are inferred from the names.
pub(super) fn other_metrics(series_names: &[Box<str>], families: &[FamilyView]) -> Vec<Name> {
    let described: HashMap<&str, &str> = families.iter().map(|family| (&*family.name, family.kind)).collect();
    let histograms: HashSet<&str> = series_names.iter().filter_map(|name| name.strip_suffix("_bucket")).collect();
    let mut metrics = Vec::new();
    for name in series_names.iter().filter(|name| !described.contains_key(&***name)) {
        let family = ["_bucket", "_sum", "_count"].into_iter().find_map(|suffix| name.strip_suffix(suffix));
        match family {
            Some(family) if matches!(described.get(family), Some(&("histogram" | "summary"))) => {}
            Some(family) if name.ends_with("_bucket") => metrics.push(metric(family, "histogram", "")),
            Some(family) if histograms.contains(family) => {}
            _ => metrics.push(metric(name, if name.ends_with("_total") { "counter" } else { "" }, "")),
        }
    }
    metrics
}

fn metric(name: &str, metric_type: &'static str, help: &str) -> Name {
    let help = help[..help.floor_char_boundary(HELP_BYTES_MAX)].into();
    Name { metric_type, help, ..Name::new(NameKind::Metric, name) }
}
