//! Metrics are found by the names that their senders gave them, too: `{"http.server.request.duration_bucket"}` is
//! `http_server_request_duration_seconds_bucket`.
//!
//! A name that Prometheus would not have written itself is looked up among the metrics that were sent. Others cost nothing.

use super::error::PrometheusError;
use api_core::state::QueryState;
use basics::TenantId;
use live_series::FamilyView;
use metric_store::ClassicView;
use model::{
    Environment, FoundSeries, LabelMatcher, LabelTest, NAME_LABEL, QueryWatch, Samples, SeriesError,
    SeriesOfEnvironment, SeriesSelection, SeriesSource, StepWindows,
};
use regex::Regex;

/// The series of a tenant under both names.
pub struct NamedSeries<'a> {
    /// The series under their stored names.
    pub series: ClassicView<'a>,
    /// Series of other environments are not found.
    environment: Option<&'a Environment>,
    /// The metadata that senders gave for their metrics. Called only when a name needs it.
    pub(super) families: &'a (dyn Fn() -> Vec<FamilyView> + Sync),
}

/// What is added to the name of a histogram.
const PARTS: [&str; 3] = ["_bucket", "_sum", "_count"];

/// Calls `work` with the series of a tenant at this moment.
pub fn with_series<T>(
    state: &QueryState,
    tenant: Option<TenantId>,
    work: impl FnOnce(&NamedSeries<'_>) -> Result<T, PrometheusError>,
) -> Result<T, PrometheusError> {
    let series = state.metrics.history.snapshot(tenant.unwrap_or(TenantId::UNKNOWN));
    let families = || tenant.map(|tenant| state.metrics.latest.families(tenant)).unwrap_or_default();
    work(&NamedSeries {
        series: ClassicView::new(&series),
        environment: state.environment.as_ref(),
        families: &families,
    })
}

impl NamedSeries<'_> {
    /// The selection with the names that series are stored under.
    pub(super) fn stored_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<SeriesSelection, SeriesError> {
        let mut matchers = Vec::with_capacity(selection.matchers.len());
        for matcher in &selection.matchers {
            watch.worked(0)?;
            matchers.push(self.translated(matcher).unwrap_or_else(|| matcher.clone()));
        }
        Ok(SeriesSelection { matchers, ..*selection })
    }

    fn translated(&self, matcher: &LabelMatcher) -> Option<LabelMatcher> {
        let LabelTest::Equal(name) = &matcher.test else { return None };
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b':'));
        if &*matcher.name != NAME_LABEL || is_plain {
            return None;
        }
        Some(LabelMatcher {
            test: LabelTest::Pattern(name_pattern(name, &(self.families)())?.into()),
            ..matcher.clone()
        })
    }
}

/// Matches the names that OTLP gave a metric, and the name itself, which remote write stores as it is.
fn name_pattern(name: &str, families: &[FamilyView]) -> Option<Regex> {
    let (stem, part) = PARTS.into_iter().find_map(|part| Some((name.strip_suffix(part)?, part))).unwrap_or((name, ""));
    let parts = if part.is_empty() { "(_bucket|_sum|_count)?" } else { part };
    // The metadata of remote write may have any characters.
    let translated = sent_names(stem, families).into_iter().map(|name| regex::escape(&name) + parts);
    let names: Vec<String> = translated.chain([regex::escape(name)]).collect();
    Regex::new(&format!("^({})$", names.join("|"))).ok()
}

/// The metrics whose name is `sent` followed only by a unit or a counter suffix.
pub(crate) fn sent_names(sent: &str, families: &[FamilyView]) -> Vec<String> {
    let begin: String = sent.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect();
    families.iter().filter(|family| has_stem(&begin, family)).map(|family| family.name.to_string()).collect()
}

/// Whether the family's name is `stem`, apart from the suffixes for its unit and type.
fn has_stem(stem: &str, family: &FamilyView) -> bool {
    let Some(rest) = family.name.strip_prefix(stem) else { return false };
    let rest = rest.strip_suffix("_total").unwrap_or(rest);
    rest.is_empty() || rest == "_ratio" || rest.strip_prefix('_').is_some_and(|unit| *unit == *family.unit)
}

impl SeriesSource for NamedSeries<'_> {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let scoped = SeriesOfEnvironment { source: &self.series, environment: self.environment, has_unlabelled: true };
        scoped.find(&self.stored_names(selection, watch)?, watch)
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.series.read(selection, series, watch, each)
    }

    fn read_steps(
        &self,
        selection: &SeriesSelection,
        windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.series.read_steps(selection, windows, series, watch, each)
    }
}

#[cfg(test)]
mod tests;
