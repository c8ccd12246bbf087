//! The series of one tenant at one moment: which there are, and their samples.
//!
//! Series are found in the parts, oldest first, then in a database, then in the heads; equal label sets are one series. The unsealed samples of a series
//! are copied when it is first found, so repeated reads return the same samples.
//!
//! Start at [`SeriesSnapshot::find`] and [`SeriesSnapshot::read`], which are those of [`SeriesSource`].

mod corrections;
mod fetched;
mod labels;
mod late_deltas;
mod read;
mod series_table;

use crate::external::{ExternalSeries, FetchedSeries, SeriesFetchError};
use crate::head::{Head, Moment, Slot};
use crate::limits::PARTS_AHEAD;
use crate::open_samples::OpenSamples;
use crate::series_kind::{LiveSeriesPart, SeriesKind};
use basics::{TenantId, TextHash, error_chain};
use engine::manifest::PartEntry;
use engine::series::{FoundRow, GroupFinder, LabelHash, RowKinds, RowScope};
use engine::{PartError, SeriesTombstones, TenantView};
use model::{
    FoundSeries, LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, Samples, SeriesError, SeriesSelection,
    SeriesSource, StepWindows,
};
use parking_lot::{Mutex, RwLock};
use series_table::SeriesTable;
use std::cmp::Ordering;
use std::collections::hash_map::{Entry, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The series of one tenant at one moment.
#[derive(Default)]
pub struct SeriesSnapshot {
    /// Each with the tenant, and the mark of what the snapshot contains.
    heads: Vec<(Arc<Head>, TenantId, Moment)>,
    pub(crate) external: Option<Arc<dyn ExternalSeries>>,
    /// The hash by which heads and parts know their series.
    pub(crate) hash: LabelHash,
    /// In order of arrival.
    parts: Vec<Arc<LiveSeriesPart>>,
    deleted_series: SeriesTombstones,
    pub(crate) quarantined: Vec<Arc<PartEntry>>,
    taken: Mutex<HashMap<(usize, u32), Arc<OpenSamples>>>,
    found: RwLock<Vec<Arc<Sources>>>,
    /// Where the corrections of a metric's series are after a time.
    later: Mutex<HashMap<MetricAfter, Arc<SourcesByLabels>>>,
    damage: Option<Mutex<Vec<String>>>,
    /// Whether a series had to be read again for its corrections. Its neighbours probably have some too, so they are read whole.
    has_corrections: AtomicBool,
}

/// Where the samples of a series are.
#[derive(Default)]
pub(crate) struct Sources {
    /// Part, row group and row.
    rows: Vec<(u32, u32, u32)>,
    /// The series that were found with it in the database, sorted, and its place among them.
    external: Option<(Arc<[LabelSet]>, usize)>,
    open: Vec<Arc<OpenSamples>>,
}

/// The name of a metric, and a time in milliseconds.
type MetricAfter = (Box<str>, (i64, i64));
type SourcesByLabels = HashMap<LabelSet, Sources>;

/// Takes the number of a head, a slot's place in it, the slot, and its samples.
type EachOpen<'e> = &'e mut dyn FnMut(usize, u32, &Slot, &OpenSamples) -> Result<(), SeriesError>;

/// Takes the number of a part, its finder, and the rows that were found in one row group.
type EachGroup<'e> = &'e mut dyn FnMut(u32, &mut GroupFinder<'_>, &[FoundRow]) -> Result<(), SeriesError>;

/// The results of a regular expression, by the address of the interned text. Holding the text keeps its address from being reused.
type RegexResults = HashMap<usize, (Arc<str>, bool), TextHash>;

/// The approximate memory of one found series during a query, without its samples.
const FOUND_BYTES: isize = 160;

/// An entry of [`RegexResults`], including its share of the table's free space.
const KNOWN_BYTES: usize = 64;

fn signed(bytes: usize) -> isize {
    isize::try_from(bytes).unwrap_or(isize::MAX)
}

fn hold(watch: &dyn QueryWatch, series: usize) -> Result<(), SeriesError> {
    watch.holds(signed(series).saturating_mul(FOUND_BYTES))
}

impl SeriesSnapshot {
    /// The heads and parts that a store has of a tenant.
    pub(crate) fn new(
        tenant: TenantId,
        view: TenantView<SeriesKind, (Moment, Arc<Head>)>,
        hash: LabelHash,
    ) -> SeriesSnapshot {
        let mut snapshot = SeriesSnapshot {
            hash,
            parts: view.parts.iter().cloned().collect(),
            deleted_series: view.deleted_series,
            quarantined: view.quarantined,
            ..SeriesSnapshot::default()
        };
        snapshot.add_heads(tenant, view.heads);
        snapshot
    }

    pub(crate) fn add_heads(&mut self, tenant: TenantId, heads: impl IntoIterator<Item = (Moment, Arc<Head>)>) {
        self.heads.extend(heads.into_iter().map(|(moment, head)| (head, tenant, moment)));
    }

    /// Skips damaged parts instead of failing the query. [`SeriesSnapshot::damage`] then says what is missing.
    #[must_use]
    pub fn past_damage(self) -> SeriesSnapshot {
        SeriesSnapshot { damage: Some(Mutex::default()), ..self }
    }

    /// Describes what was skipped so far.
    pub fn damage(&self) -> Vec<String> {
        self.damage.as_ref().map(|damage| damage.lock().clone()).unwrap_or_default()
    }

    /// Fails the query, or notes what is missing.
    fn miss(&self, what: String) -> Result<(), SeriesError> {
        let Some(damage) = &self.damage else { return Err(SeriesError::Damaged(what)) };
        let mut damage = damage.lock();
        if !damage.contains(&what) {
            damage.push(what);
        }
        Ok(())
    }

    /// Reads from the database, if there is one, and deals with its failure as with a part that cannot be fetched.
    fn ask<T: Default>(
        &self,
        read: impl FnOnce(&dyn ExternalSeries) -> Result<T, SeriesFetchError>,
    ) -> Result<T, SeriesError> {
        let Some(external) = &self.external else { return Ok(T::default()) };
        let partial = match read(&**external) {
            Ok(found) if !external.is_incomplete() => return Ok(found),
            Ok(found) => found,
            Err(SeriesFetchError::Failed) => T::default(),
            Err(SeriesFetchError::Stopped(error)) => return Err(error),
        };
        let what = SeriesFetchError::Failed.to_string();
        if self.damage.is_none() {
            return Err(SeriesError::Stopped(what));
        }
        self.miss(what)?;
        Ok(partial)
    }

    fn miss_part(&self, part: &LiveSeriesPart, error: &PartError) -> Result<(), SeriesError> {
        part.report_damage(error);
        // The error names objects of the bucket, and says nothing about the part.
        if matches!(error, PartError::Disk { .. }) && part.is_remote() {
            let what = missing(part.entry(), "could not be fetched from the bucket; try again");
            return if self.damage.is_some() { self.miss(what) } else { Err(SeriesError::Stopped(what)) };
        }
        self.miss(missing(part.entry(), &format!("cannot be read: {}", without_paths(error))))
    }

    /// The parts that may have samples in a range. Reports the quarantined parts of that range as missing.
    fn parts_in(
        &self,
        selection: &SeriesSelection,
    ) -> Result<impl Iterator<Item = (u32, &LiveSeriesPart)>, SeriesError> {
        let SeriesSelection { first_ms, last_ms, .. } = *selection;
        for entry in self.quarantined.iter().filter(|entry| overlaps_part(first_ms, last_ms, entry)) {
            self.miss(missing(entry, "were damaged and are in quarantine"))?;
        }
        let parts = (0u32..).zip(self.parts.iter().map(|part| &**part));
        Ok(parts.filter(move |(_, part)| overlaps_part(first_ms, last_ms, part.entry())))
    }

    /// The metrics of a head whose names match. A pattern for the name is tested once for each metric, so that the series of the
    /// others are never read.
    fn select_metrics(
        &self,
        head_number: usize,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Arc<str>>, SeriesError> {
        if let Some(metric) = selection.matchers.iter().find_map(matcher_metric) {
            return Ok(vec![metric.into()]);
        }
        let (head, tenant, _) = &self.heads[head_number];
        let mut metrics = head.metric_names(*tenant);
        for matcher in selection.matchers.iter().filter(|matcher| *matcher.name == *NAME_LABEL) {
            let mut matching = Vec::new();
            for metric in metrics {
                watch.worked(metric.len())?;
                if matcher.matches_reporting(&metric, &|work| watch.worked(work))? {
                    matching.push(metric);
                }
            }
            metrics = matching;
        }
        Ok(metrics)
    }

    /// Matches the values of a label against a regular expression. That may be slow and the writer waits for the head's lock, so the
    /// values are copied out first.
    fn match_texts(
        &self,
        head_number: usize,
        metrics: &[Arc<str>],
        matcher: &LabelMatcher,
        known: &mut RegexResults,
        watch: &dyn QueryWatch,
    ) -> Result<(), SeriesError> {
        let (head, tenant, moment) = &self.heads[head_number];
        if !matches!(matcher.test, LabelTest::Pattern(_)) {
            return Ok(());
        }
        let mut texts: HashMap<usize, Arc<str>, TextHash> = HashMap::default();
        head.each_series(*tenant, metrics, *moment, &|| watch.worked(0), &mut |_, slot| {
            if let Some(value) = slot.labels.value(&matcher.name) {
                let index = value.as_ptr().addr();
                if !known.contains_key(&index) {
                    texts.entry(index).or_insert_with(|| value.clone());
                }
            }
            Ok(())
        })?;
        watch.holds(signed(texts.len() * KNOWN_BYTES))?;
        for (index, text) in texts {
            watch.worked(text.len())?;
            let fits = matcher.matches_reporting(&text, &|work| watch.worked(work))?;
            known.insert(index, (text, fits));
        }
        Ok(())
    }

    /// Calls `each` for the matching series in memory that may have something of these kinds in the range.
    fn each_open(
        &self,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
        each: EachOpen<'_>,
    ) -> Result<(), SeriesError> {
        let mut known: Vec<RegexResults> = vec![HashMap::default(); selection.matchers.len()];
        for (number, (head, tenant, moment)) in self.heads.iter().enumerate() {
            let metrics = self.select_metrics(number, selection, watch)?;
            for (matcher, known) in selection.matchers.iter().zip(&mut known) {
                self.match_texts(number, &metrics, matcher, known, watch)?;
            }
            head.each_series(*tenant, &metrics, *moment, &|| watch.worked(0), &mut |index, slot| {
                let Some(open) = &slot.open else { return Ok(()) };
                let range = (selection.first_ms, selection.last_ms);
                if open.meets(kinds, range)
                    && selection
                        .matchers
                        .iter()
                        .zip(&known)
                        .all(|(matcher, known)| matches_cached(&slot.labels, matcher, known))
                {
                    each(number, index, slot, open)
                } else {
                    Ok(())
                }
            })?;
        }
        watch.holds(-signed(known.iter().map(HashMap::len).sum::<usize>() * KNOWN_BYTES))
    }

    /// Calls `each` with the matching rows of parts, one row group at a time.
    fn each_group(
        &self,
        selection: &SeriesSelection,
        kinds: RowKinds,
        scope: RowScope,
        watch: &dyn QueryWatch,
        each: EachGroup<'_>,
    ) -> Result<(), SeriesError> {
        let mut found = Vec::new();
        let parts: Vec<_> = self.parts_in(selection)?.collect();
        let mut ahead = parts.iter().map(|(_, part)| part);
        for part in ahead.by_ref().take(PARTS_AHEAD) {
            part.prefetch_remote();
        }
        for (number, part) in parts.iter().copied() {
            for part in ahead.by_ref().take(1) {
                part.prefetch_remote();
            }
            let mut finder = match part.part().finder(selection, kinds, self.deleted_series.for_part(part)) {
                Ok(finder) => finder.with_scope(scope),
                Err(error) => {
                    self.miss_part(part, &error)?;
                    continue;
                }
            };
            for group in 0..finder.groups() {
                watch.worked(0)?;
                match finder.find(group, &mut found, &|bytes| watch.worked(bytes)) {
                    Ok(searched) => searched?,
                    Err(error) => {
                        self.miss_part(part, &error)?;
                        break;
                    }
                }
                if !found.is_empty() {
                    each(number, &mut finder, &found)?;
                }
            }
        }
        Ok(())
    }

    /// The matching series that have something of these kinds, and where that is. With `among`, only the series of that table.
    fn collect(
        &self,
        selection: &SeriesSelection,
        kinds: RowKinds,
        among: Option<SeriesTable>,
        watch: &dyn QueryWatch,
    ) -> Result<SeriesTable, SeriesError> {
        let may_add = among.is_none();
        let mut table = among.unwrap_or_default();
        table.sources.fill_with(Sources::default);
        self.each_group(selection, kinds, RowScope::All, watch, &mut |part, finder, found| {
            // Reserve before allocating.
            hold(watch, found.len())?;
            let before = table.sources.len();
            for row in found {
                let hash = finder.hash(row);
                let known = table.find(hash, &|labels| finder.has_labels(row, labels));
                if let Some(series) = known.or_else(|| may_add.then(|| table.add(hash, finder.labels(row)))) {
                    table.sources[series].rows.push((part, row.group, row.row));
                }
            }
            // Series that an earlier part had were reserved then.
            let known = found.len() - (table.sources.len() - before);
            watch.holds(-signed(known).saturating_mul(FOUND_BYTES))
        })?;
        let mut external = self.ask(|external| external.find(selection, kinds, watch))?;
        hold(watch, external.len())?;
        external.retain(|labels| may_add || table.find(self.hash.hash(labels), &|known| known == labels).is_some());
        external.sort_by(compare);
        let external: Arc<[LabelSet]> = external.into();
        for (index, labels) in external.iter().enumerate() {
            let hash = self.hash.hash(labels);
            let series = table.find(hash, &|known| known == labels).unwrap_or_else(|| table.add(hash, labels.clone()));
            table.sources[series].external = Some((external.clone(), index));
        }
        self.each_open(selection, kinds, watch, &mut |head, index, slot, open| {
            let series = match table.find(slot.hash, &|labels| *labels == slot.labels) {
                Some(series) => series,
                None if may_add => hold(watch, 1).map(|()| table.add(slot.hash, slot.labels.clone()))?,
                None => return Ok(()),
            };
            let taken = match self.taken.lock().entry((head, index)) {
                Entry::Occupied(taken) => taken.get().clone(),
                Entry::Vacant(free) => {
                    watch.holds(signed(size_of::<OpenSamples>() + open.heap_bytes()))?;
                    free.insert(Arc::new(open.clone())).clone()
                }
            };
            table.sources[series].open.push(taken);
            Ok(())
        })?;
        Ok(table)
    }

    /// Keeps the sources of the series for [`SeriesSource::read`].
    fn keep(&self, table: SeriesTable) -> Vec<FoundSeries> {
        let mut all = self.found.write();
        let first = all.len() as u64;
        all.extend(table.sources.into_iter().map(Arc::new));
        drop(all);
        let mut series: Vec<FoundSeries> =
            (first..).zip(table.labels).map(|(position, labels)| FoundSeries { labels, position }).collect();
        // The series from parts, which are most, are sorted already.
        series.sort_by(|left, right| compare(&left.labels, &right.labels));
        series
    }

    /// The labels of the matching series that may have samples or exemplars in the range, in any order.
    pub(crate) fn stored_series(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<LabelSet>, SeriesError> {
        Ok(self.collect(selection, RowKinds::ALL, None, watch)?.labels)
    }

    /// Calls `each` with the samples of every series in a range of milliseconds, without corrections applied, and then with the exemplars.
    pub fn each_stored(
        &self,
        first_ms: i64,
        last_ms: i64,
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(&LabelSet, &FetchedSeries) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let selection = SeriesSelection { matchers: Vec::new(), first_ms, last_ms };
        self.read_stored(&selection, &self.collect(&selection, RowKinds::SAMPLES, None, watch)?, watch, each)?;
        let exemplars = self.exemplars(&selection, watch)?.into_iter();
        for (labels, exemplars) in exemplars {
            each(&labels, &FetchedSeries { exemplars, ..FetchedSeries::default() })?;
        }
        Ok(())
    }

    /// Like [`SeriesSource::find`], for the series that may have histograms in the range. Reading them returns their floats too.
    pub fn find_histograms(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<FoundSeries>, SeriesError> {
        let table = self.collect(selection, RowKinds::HISTOGRAMS, None, watch)?;
        if table.labels.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.keep(self.collect(selection, RowKinds::SAMPLES, Some(table), watch)?))
    }
}

/// Tests a matcher against labels, using the cached result for the value if there is one.
fn matches_cached(labels: &LabelSet, matcher: &LabelMatcher, known: &RegexResults) -> bool {
    let value = labels.value(&matcher.name);
    let cached = value.and_then(|value| known.get(&value.as_ptr().addr()));
    cached.map_or_else(|| matcher.matches(value.map_or("", |value| value)), |(_, fits)| *fits)
}

/// Whether a part overlaps an inclusive range of times.
fn overlaps_part(first_ms: i64, last_ms: i64, entry: &PartEntry) -> bool {
    entry.time_min.as_millis() <= last_ms && entry.time_max.as_millis() >= first_ms && first_ms <= last_ms
}

impl SeriesSource for SeriesSnapshot {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        Ok(self.keep(self.collect(selection, RowKinds::SAMPLES, None, watch)?))
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.read_samples(selection, None, series, watch, each)
    }

    fn read_steps(
        &self,
        selection: &SeriesSelection,
        windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.read_samples(selection, Some(windows), series, watch, each)
    }
}

/// Orders label sets. Skips the comparison of texts that have one address.
fn compare(set: &LabelSet, other: &LabelSet) -> Ordering {
    let pairs = set.iter().zip(other.iter());
    let mut orders =
        pairs.map(|(left, right)| compare_shared(&left.0, &right.0).then_with(|| compare_shared(&left.1, &right.1)));
    orders.find(|order| order.is_ne()).unwrap_or_else(|| set.len().cmp(&other.len()))
}

/// Compares texts without reading them if they share their memory.
fn compare_shared(left: &Arc<str>, right: &Arc<str>) -> Ordering {
    if Arc::ptr_eq(left, right) { Ordering::Equal } else { left.cmp(right) }
}

/// The metric that a matcher selects, if it selects exactly one.
pub fn matcher_metric(matcher: &LabelMatcher) -> Option<&str> {
    match &matcher.test {
        LabelTest::Equal(name) if *matcher.name == *NAME_LABEL && !matcher.is_negated => Some(name),
        LabelTest::Equal(_) | LabelTest::Pattern(_) => None,
    }
}

/// Names times and no paths, because the text goes to the client.
fn missing(entry: &PartEntry, how: &str) -> String {
    format!("{} samples from {} to {} {how}", entry.records, entry.time_min, entry.time_max)
}

fn without_paths(error: &PartError) -> String {
    match error {
        PartError::Disk { source, .. } => error_chain(source),
        PartError::Checksum { .. } => "their checksum does not match".to_owned(),
        PartError::Version { .. } => "a newer version wrote them".to_owned(),
        PartError::Malformed { .. } | PartError::Parquet { .. } => "they are damaged".to_owned(),
    }
}
