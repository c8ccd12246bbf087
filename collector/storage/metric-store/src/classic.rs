//! Shows native histograms as the classic series `NAME_bucket`, `NAME_sum` and `NAME_count`, for dashboards and rules that
//! were written for those. Nothing of it is stored.
//!
//! Always true:
//! - a selector gets these series only if it names them and not the histogram itself, so `{job="api"}` counts nothing twice;
//! - the exponential histograms of one name share their bounds within a selector, so `sum by (le)` is right;
//! - a stored classic series with the same labels is continued, not doubled;
//! - when a histogram is reset, all of its classic series are.
//!
//! The series of one histogram follow each other, whatever their labels, so that it is read once for all of them.
//!
//! Start at [`ClassicView`].

mod behind;
mod bounds;
mod values;

use crate::snapshot::{SeriesSnapshot, matcher_metric};
use bounds::{Bound, read_bounds};
use model::{
    FoundSeries, LabelMatcher, LabelSet, NAME_LABEL, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource,
    StepWindows,
};
use parking_lot::RwLock;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use values::{Histograms, Statistic, joined};

/// The label of a bucket's upper bound.
const BOUND_LABEL: &str = "le";
/// Set in the place of a computed series.
const COMPUTED: u64 = 1 << 63;
/// The buckets that are computed in one pass over the samples of a histogram.
const BOUNDS_AT_ONCE: usize = 64;
/// The memory of a computed series, and that of each of its labels. Their texts are shared.
const SERIES_BYTES: usize = 160;
const LABEL_BYTES: usize = 32;

/// The series of a snapshot, and the classic series of its native histograms.
pub struct ClassicView<'a> {
    stored: &'a SeriesSnapshot,
    computed: RwLock<Vec<ComputedSeries>>,
}

/// A series that is computed from a histogram.
#[derive(Clone)]
struct ComputedSeries {
    histogram: FoundSeries,
    statistic: Statistic,
    /// The stored series with the same labels.
    twin: Option<FoundSeries>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Suffix {
    Bucket,
    Count,
    Sum,
}

const SUFFIXES: [(Suffix, &str); 3] = [(Suffix::Bucket, "_bucket"), (Suffix::Count, "_count"), (Suffix::Sum, "_sum")];

/// A classic name that a selector asks for.
struct ClassicName {
    whole: Arc<str>,
    /// The length of the histogram's name in it.
    stem: usize,
    suffix: Suffix,
}

impl<'a> ClassicView<'a> {
    /// A view that lives for one query.
    pub fn new(stored: &'a SeriesSnapshot) -> ClassicView<'a> {
        ClassicView { stored, computed: RwLock::default() }
    }

    /// Like [`SeriesSnapshot::label_names`], with those of computed series.
    pub fn label_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<BTreeSet<Box<str>>, SeriesError> {
        let mut names: BTreeSet<Box<str>> = self.stored.label_names(selection, watch)?.into_iter().collect();
        for name in self.classic_names(selection, watch)? {
            for series in self.stored.find_histograms(&name.histograms_in(selection), watch)? {
                names.extend(series.labels.iter().map(|(name, _)| Box::from(&**name)));
                if name.suffix == Suffix::Bucket {
                    names.insert(BOUND_LABEL.into());
                }
            }
        }
        Ok(names)
    }

    /// Like [`SeriesSnapshot::label_values`], with those of computed series. A list of names has the classic names of
    /// all histograms in it.
    pub fn label_values(
        &self,
        label: &str,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<BTreeSet<Box<str>>, SeriesError> {
        let mut values: BTreeSet<Box<str>> = self.stored.label_values(label, selection, watch)?.into_iter().collect();
        if label == NAME_LABEL {
            let names = self.all_classic_names(selection, watch)?.into_iter();
            values.extend(names.filter(|name| is_named(selection, &name.whole)).map(|name| Box::from(&*name.whole)));
        } else if label == BOUND_LABEL && !self.classic_names(selection, watch)?.is_empty() {
            values.extend(self.find(selection, watch)?.iter().filter_map(|series| label_value(label, series)));
        } else {
            for name in self.classic_names(selection, watch)? {
                values.extend(
                    self.stored
                        .find_histograms(&name.histograms_in(selection), watch)?
                        .iter()
                        .filter_map(|series| label_value(label, series)),
                );
            }
        }
        Ok(values)
    }

    /// The classic names that a selector gets computed series for.
    fn classic_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<ClassicName>, SeriesError> {
        let mut names = match selection.matchers.iter().find_map(matcher_metric) {
            Some(name) => ClassicName::parse(name).into_iter().collect(),
            None if selection.matchers.iter().any(is_on_name) => self.all_classic_names(selection, watch)?,
            None => Vec::new(),
        };
        names.retain(|name| is_named(selection, &name.whole) && !is_named(selection, &name.whole[..name.stem]));
        Ok(names)
    }

    /// The classic names of the histograms whose other labels match.
    fn all_classic_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<ClassicName>, SeriesError> {
        let matchers = selection
            .matchers
            .iter()
            .filter(|matcher| !is_on_name(matcher) && !is_on_bound(matcher))
            .cloned()
            .collect();
        let mut names = Vec::new();
        for stem in self.stored.histogram_names(&SeriesSelection { matchers, ..*selection }, watch)? {
            watch.worked(stem.len() * selection.matchers.len())?;
            names.extend(SUFFIXES.iter().filter_map(|(_, suffix)| ClassicName::parse(&format!("{stem}{suffix}"))));
        }
        Ok(names)
    }

    /// Adds the computed series of one name to the stored ones, which make way for their twins.
    fn add_computed(
        &self,
        name: &ClassicName,
        selection: &SeriesSelection,
        found: &mut Vec<FoundSeries>,
        watch: &dyn QueryWatch,
    ) -> Result<(), SeriesError> {
        let of_histograms = name.histograms_in(selection);
        let mut histograms = self.stored.find_histograms(&of_histograms, watch)?;
        // Its buckets would all have the same labels.
        histograms.retain(|series| name.suffix != Suffix::Bucket || series.labels.value(BOUND_LABEL).is_none());
        if histograms.is_empty() {
            return Ok(());
        }
        watch.worked(found.len())?;
        let of_name = found.iter().filter(|series| *series.labels.get(NAME_LABEL) == *name.whole);
        let twins: HashMap<LabelSet, FoundSeries> =
            of_name.map(|series| (series.labels.clone(), series.clone())).collect();
        let bounds = match name.suffix {
            Suffix::Bucket => {
                let stored = twins.keys().filter_map(|labels| labels.value(BOUND_LABEL));
                read_bounds(self.stored, &of_histograms, &histograms, selection, stored, watch)?
            }
            Suffix::Count | Suffix::Sum => Vec::new(),
        };
        let name_label = Arc::<str>::from(NAME_LABEL);
        let bound_label = Arc::<str>::from(BOUND_LABEL);
        let mut added = Vec::new();
        let mut replaced = BTreeSet::new();
        for (number, histogram) in histograms.iter().enumerate() {
            let stats: Vec<(Statistic, Option<&Bound>)> = match name.suffix {
                Suffix::Bucket => {
                    bounds[number].iter().map(|bound| (Statistic::UpTo(bound.value), Some(bound))).collect()
                }
                Suffix::Count => vec![(Statistic::Count, None)],
                Suffix::Sum => vec![(Statistic::Sum, None)],
            };
            watch.worked(stats.len() * histogram.labels.len())?;
            watch.holds(signed(stats.len() * (SERIES_BYTES + histogram.labels.len() * LABEL_BYTES)))?;
            for (statistic, bound) in stats {
                let added_labels = bound.map(|bound| (bound_label.clone(), bound.text.clone()));
                let added_labels = added_labels.into_iter().chain([(name_label.clone(), name.whole.clone())]);
                let labels = LabelSet::new(histogram.labels.iter().cloned().chain(added_labels).collect());
                let twin = twins.get(&labels).cloned();
                replaced.extend(twin.as_ref().map(|twin| twin.position));
                added.push((labels, ComputedSeries { histogram: histogram.clone(), statistic, twin }));
            }
        }
        found.retain(|series| !replaced.contains(&series.position));
        let mut all = self.computed.write();
        for (labels, computed) in added {
            found.push(FoundSeries { labels, position: COMPUTED | all.len() as u64 });
            all.push(computed);
        }
        Ok(())
    }

    /// Reads series that are all computed.
    fn read_computed(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let computed: Vec<ComputedSeries> = {
            let all = self.computed.read();
            let look_up = |series: &FoundSeries| all.get(usize::try_from(series.position & !COMPUTED).ok()?).cloned();
            series
                .iter()
                .map(|series| look_up(series).expect("series are read from the view that found them"))
                .collect()
        };
        let runs: Vec<&[ComputedSeries]> =
            computed.chunk_by(|current, next| current.histogram.position == next.histogram.position).collect();
        let histograms: Vec<FoundSeries> = runs.iter().map(|run| run[0].histogram.clone()).collect();
        let mut number = 0;
        self.stored.read(selection, &histograms, watch, &mut |run, samples| {
            let histograms = Histograms::new(samples, watch)?;
            for some in runs[run].chunks(BOUNDS_AT_ONCE) {
                let bytes = signed((some.len() + 5) * samples.times_ms.len() * size_of::<f64>());
                watch.holds(bytes)?;
                let stats: Vec<Statistic> = some.iter().map(|computed| computed.statistic).collect();
                let mut shown = histograms.without_values();
                for (computed, values) in some.iter().zip(histograms.values(&stats, watch)?) {
                    shown.values = values;
                    match &computed.twin {
                        None => each(number, &shown)?,
                        Some(twin) => {
                            self.stored.read(selection, std::slice::from_ref(twin), watch, &mut |_, stored| {
                                each(number, &joined(stored, &shown))
                            })?
                        }
                    }
                    number += 1;
                }
                watch.holds(-bytes)?;
            }
            Ok(())
        })
    }
}

/// Copies the value of a label, if the series has it.
fn label_value(label: &str, series: &FoundSeries) -> Option<Box<str>> {
    series.labels.value(label).map(|value| Box::from(&**value))
}

impl SeriesSource for ClassicView<'_> {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let mut found = self.stored.find(selection, watch)?;
        for name in self.classic_names(selection, watch)? {
            self.add_computed(&name, selection, &mut found, watch)?;
        }
        Ok(found)
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let mut first = 0;
        for run in series.chunk_by(|current, next| current.position & COMPUTED == next.position & COMPUTED) {
            let mut each = |number: usize, samples: &Samples| each(first + number, samples);
            match run[0].position & COMPUTED {
                0 => self.stored.read(selection, run, watch, &mut each)?,
                _ => self.read_computed(selection, run, watch, &mut each)?,
            }
            first += run.len();
        }
        Ok(())
    }

    fn read_steps(
        &self,
        selection: &SeriesSelection,
        windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        // A computed series depends on the resets between the windows.
        if series.iter().any(|series| series.position & COMPUTED != 0) {
            return self.read(selection, series, watch, each);
        }
        self.stored.read_steps(selection, windows, series, watch, each)
    }
}

impl ClassicName {
    fn parse(name: &str) -> Option<ClassicName> {
        let (suffix, stem) = SUFFIXES.iter().find_map(|(suffix, text)| Some((*suffix, name.strip_suffix(text)?)))?;
        // The only histograms of these counters are their corrections.
        let is_counted = stem == "log_records_total" || (stem.starts_with("traces_") && stem.ends_with("_total"));
        (!is_counted).then(|| ClassicName { whole: name.into(), stem: stem.len(), suffix })
    }

    /// Selects the histograms whose classic series of this name are in a selection.
    fn histograms_in(&self, selection: &SeriesSelection) -> SeriesSelection {
        let test = model::LabelTest::Equal(self.whole[..self.stem].into());
        let name = LabelMatcher { name: NAME_LABEL.into(), test, is_negated: false };
        let others = selection
            .matchers
            .iter()
            .filter(|matcher| !(is_on_name(matcher) || (self.suffix == Suffix::Bucket && is_on_bound(matcher))))
            .cloned();
        SeriesSelection { matchers: others.chain([name]).collect(), ..*selection }
    }
}

fn is_on_name(matcher: &LabelMatcher) -> bool {
    *matcher.name == *NAME_LABEL
}

fn is_on_bound(matcher: &LabelMatcher) -> bool {
    *matcher.name == *BOUND_LABEL
}

fn is_named(selection: &SeriesSelection, name: &str) -> bool {
    selection.matchers.iter().filter(|matcher| is_on_name(matcher)).all(|matcher| matcher.matches(name))
}

fn signed(bytes: usize) -> isize {
    isize::try_from(bytes).unwrap_or(isize::MAX)
}

#[cfg(test)]
mod tests;
