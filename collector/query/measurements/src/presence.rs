//! Tells with one lookup which rows have data, so that the other rows cost no query.

use crate::source::Source;
use model::{NAME_LABEL, QueryWatch, SeriesError, SeriesSelection, SeriesSource};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Returns the main metrics of those `sources` that have series with these `matchers` in a time.
pub fn find_present<'a>(
    store: &dyn SeriesSource,
    watch: &dyn QueryWatch,
    sources: impl Iterator<Item = &'a Source>,
    matchers: &str,
    time_ms: RangeInclusive<i64>,
) -> Result<BTreeSet<String>, SeriesError> {
    let names: BTreeSet<&str> = sources.map(|source| source.metric).collect();
    let selector = format!("{{{NAME_LABEL}=~\"{}\", {matchers}}}", Vec::from_iter(names).join("|"));
    let parsed = promql::matchers([selector.as_str()].into_iter(), watch);
    let matchers = parsed.map_err(|error| SeriesError::Stopped(error.to_string()))?.concat();
    let selection = SeriesSelection { matchers, first_ms: *time_ms.start(), last_ms: *time_ms.end() };
    let found = store.find(&selection, watch)?;
    Ok(found.iter().map(|series| series.labels.get(NAME_LABEL).to_owned()).collect())
}
