//! Reads a part with series: which rows a query selects, and what their labels are.
//!
//! Its index is read on demand and cached ([`IndexCache`]). Names are matched once for each metric, so the rows of other metrics are
//! not needed.
//!
//! Start at [`SeriesPart::finder`].

use crate::formats::part::index_cache::{CachedValue, IndexCache};
use crate::formats::part::index_file::{IndexReader, Section, check, read_at};
use crate::formats::part::{PartError, PartFiles};
use crate::formats::series::index::{GroupFacts, GroupRows, StoredTexts, decode_groups};
use crate::formats::series::reader::RowReader;
use crate::formats::series::{LabelHash, PartDeletes, RowKinds, SERIES_FILE, SERIES_INDEX_FILE};
use basics::{Disk, DiskFile, OpenMode};
use model::{LabelMatcher, LabelSet, LabelTest, NAME_LABEL, SeriesError, SeriesSelection};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What the parts of a store share: the index cache and the hash of labels.
pub struct SeriesContext {
    cache: Arc<IndexCache>,
    hash: LabelHash,
}

/// A part on disk. Nothing of it is read before it is needed.
pub struct SeriesPart {
    context: Arc<SeriesContext>,
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    files: PartFiles,
    contents: CachedValue<Contents>,
}

/// The contents of the index, without the rows.
pub(crate) struct Contents {
    pub(crate) path: PathBuf,
    pub(crate) texts: StoredTexts,
    /// Lists of names of labels.
    pub(crate) sets: Vec<Vec<u32>>,
    pub(crate) groups: Vec<GroupFacts>,
    index: IndexReader,
    rows: Vec<CachedValue<GroupRows>>,
    metrics: Vec<CachedValue<Vec<MetricRows>>>,
}

/// The rows of one metric in a row group.
struct MetricRows {
    /// The number of its name; `None` for series without one.
    name: Option<u32>,
    rows: Range<usize>,
}

impl std::fmt::Debug for SeriesPart {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("SeriesPart").field("dir", &self.dir).field("files", &self.files).finish_non_exhaustive()
    }
}

impl SeriesContext {
    /// `kept_bytes` is the size of the index cache.
    pub fn new(kept_bytes: u64, hash: LabelHash) -> SeriesContext {
        SeriesContext { cache: Arc::new(IndexCache::new(kept_bytes)), hash }
    }

    /// Frees the cached indexes of parts that are gone.
    pub fn sweep_cache(&self) {
        self.cache.sweep();
    }

    /// The hash that rows with these labels have.
    pub fn hash(&self, labels: &LabelSet) -> u64 {
        self.hash.hash(labels)
    }

    /// The part in a directory, whose files are as the manifest says.
    pub fn part(self: &Arc<Self>, disk: Arc<dyn Disk>, dir: PathBuf, files: PartFiles) -> SeriesPart {
        SeriesPart { context: self.clone(), disk, dir, files, contents: CachedValue::default() }
    }
}

impl SeriesPart {
    /// The directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Finds the rows of some kinds that a query selects, row group by row group.
    pub fn finder<'a>(
        &'a self,
        selection: &'a SeriesSelection,
        kinds: RowKinds,
        deletes: PartDeletes,
    ) -> Result<GroupFinder<'a>, PartError> {
        let contents = self.contents()?;
        let known = vec![Vec::new(); selection.matchers.len()];
        Ok(GroupFinder {
            part: self,
            rows: Arc::default(),
            contents,
            selection,
            kinds,
            deletes,
            known,
            scope: RowScope::All,
            last_metric: None,
            listed: Vec::new(),
            shared: Vec::new(),
        })
    }

    /// Reads the samples of rows, except for deleted ones.
    pub fn reader(&self, deletes: PartDeletes) -> Result<RowReader, PartError> {
        Ok(RowReader::new(self.contents()?, self.open()?, self.context.cache.clone(), deletes))
    }

    /// Whether a row may have a deleted sample or exemplar.
    pub(crate) fn holds_deleted(&self, deletes: &PartDeletes) -> Result<bool, PartError> {
        let contents = self.contents()?;
        for group in 0..contents.groups.len() {
            let rows = contents.rows(group, &self.context.cache)?;
            if (0..rows.rows.len()).any(|row| contents.left_of(&rows, row, (i64::MIN, i64::MAX), deletes).is_some()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads every byte of both files and compares every checksum; then counts the samples that its index names.
    pub fn verify(&self) -> Result<u64, PartError> {
        let contents = self.contents()?;
        contents.index.verify()?;
        let file = self.open()?;
        let path = &contents.path;
        let length = file.len().map_err(PartError::disk("measure", path))?;
        if read_at(&*file, path, 0, PARQUET_MARK.len())? != PARQUET_MARK {
            return Err(PartError::malformed(path, "it does not begin with the magic bytes of Parquet"));
        }
        let mut end = 0;
        for chunk in contents.groups.iter().flat_map(|group| &group.chunks) {
            let fits = chunk.start.checked_add(chunk.bytes).is_some_and(|end| end <= length);
            let bytes = if fits { usize::try_from(chunk.bytes).ok() } else { None };
            let bytes = bytes.ok_or_else(|| PartError::malformed(path, "a column chunk extends beyond the file"))?;
            check(path, "column chunk", chunk.start, &read_at(&*file, path, chunk.start, bytes)?, chunk.crc32c)?;
            end = end.max(chunk.start + chunk.bytes);
        }
        // The footer follows the last chunk.
        let tail_bytes = usize::try_from(length.saturating_sub(end)).unwrap_or(usize::MAX);
        check(path, "footer", end, &read_at(&*file, path, end, tail_bytes)?, self.files.records.tail_crc32c)?;
        for group in 0..contents.groups.len() {
            contents.rows(group, &self.context.cache)?;
        }
        Ok(contents.groups.iter().map(|group| group.samples).sum())
    }

    fn open(&self) -> Result<Box<dyn DiskFile>, PartError> {
        let path = self.dir.join(SERIES_FILE);
        let file = self.disk.open(&path, OpenMode::Read).map_err(PartError::disk("open", &path))?;
        let length = file.len().map_err(PartError::disk("measure", &path))?;
        let expected = self.files.records.bytes;
        if length == expected {
            Ok(file)
        } else {
            Err(PartError::malformed(&path, format!("it has {length} bytes, expected {expected}")))
        }
    }

    fn contents(&self) -> Result<Arc<Contents>, PartError> {
        self.contents.get(&self.context.cache, || {
            let path = self.dir.join(SERIES_INDEX_FILE);
            let index = IndexReader::open(&self.disk, &path, self.files.index)?;
            let texts = StoredTexts::decode(&index.required(Section::LabelTexts, 0)?, &self.context.hash);
            let texts = texts.ok_or_else(|| PartError::malformed(&path, "its texts of labels are invalid"))?;
            let groups = decode_groups(&index.required(Section::SeriesGroups, 0)?, texts.len());
            let (sets, groups) =
                groups.ok_or_else(|| PartError::malformed(&path, "its list of row groups is invalid"))?;
            let rows = groups.iter().map(|_| CachedValue::default()).collect();
            let metrics = groups.iter().map(|_| CachedValue::default()).collect();
            let path = self.dir.join(SERIES_FILE);
            let bytes = texts.memory_bytes() + groups.len() * GROUP_BYTES;
            Ok((Contents { path, texts, sets, groups, index, rows, metrics }, bytes as u64))
        })
    }
}

/// How a Parquet file begins and ends.
const PARQUET_MARK: &[u8] = b"PAR1";
/// The memory of a row group without its rows.
const GROUP_BYTES: usize = 512;
/// The memory of a cached list of metrics without its entries.
const METRICS_BYTES: usize = 128;

impl Contents {
    pub(crate) fn rows(&self, group: usize, cache: &IndexCache) -> Result<Arc<GroupRows>, PartError> {
        let kept =
            self.rows.get(group).ok_or_else(|| PartError::malformed(self.index.path(), "it has no such row group"))?;
        kept.get_bulky(cache, || {
            let number = u32::try_from(group).unwrap_or(u32::MAX);
            let bytes = self.index.required(Section::SeriesRows, number)?;
            let rows = GroupRows::decode(&bytes, self.groups[group].columns(), &self.sets, self.texts.len());
            let rows = rows.filter(|rows| {
                let samples = rows.rows.iter().map(|row| u64::from(row.count)).sum::<u64>();
                rows.rows.len() == self.groups[group].rows as usize && samples == self.groups[group].samples
            });
            let rows = rows.ok_or_else(|| PartError::malformed(self.index.path(), "its list of rows is invalid"))?;
            let bytes = rows.memory_bytes() as u64;
            Ok((rows, bytes))
        })
    }

    /// The metrics of a row group, by name. They are far smaller than its rows, and stay in the cache when those are evicted.
    fn metrics(&self, group: usize, cache: &IndexCache) -> Result<Arc<Vec<MetricRows>>, PartError> {
        self.metrics[group].get(cache, || {
            let rows = self.rows(group, cache)?;
            let positions: Vec<_> = (0..).take(self.sets.len()).map(|set| self.position(set, NAME_LABEL)).collect();
            let mut metrics: Vec<MetricRows> = Vec::new();
            for (row, set) in rows.keys.iter().enumerate() {
                let name = positions[*set as usize].map(|index| rows.values(row)[index]);
                match metrics.last_mut() {
                    Some(last) if last.name == name => last.rows.end = row + 1,
                    Some(_) | None => metrics.push(MetricRows { name, rows: row..row + 1 }),
                }
            }
            let bytes = METRICS_BYTES + metrics.capacity() * size_of::<MetricRows>();
            Ok((metrics, bytes as u64))
        })
    }

    /// The name of a metric; empty for series without one.
    fn metric_name(&self, metric: &MetricRows) -> &str {
        metric.name.map_or("", |name| self.texts.text(name))
    }

    /// The text of a row's label; empty when it has none.
    pub(crate) fn value(&self, rows: &GroupRows, row: usize, name: &str) -> &str {
        match self.position(rows.keys[row], name) {
            Some(index) => self.texts.text(rows.values(row)[index]),
            None => "",
        }
    }

    /// The position of a name in a list of label names.
    fn position(&self, set: u32, name: &str) -> Option<usize> {
        self.sets[set as usize].iter().position(|label| self.texts.text(*label) == name)
    }

    /// The labels of a row, by name.
    pub(crate) fn pairs<'a>(&'a self, rows: &'a GroupRows, row: usize) -> impl Iterator<Item = (u32, u32)> + use<'a> {
        self.sets[rows.keys[row] as usize].iter().copied().zip(rows.values(row).iter().copied())
    }

    /// Like `pairs`, as texts.
    pub(crate) fn texts<'a>(&'a self, rows: &'a GroupRows, row: usize) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.pairs(rows, row).map(|(name, value)| (self.texts.text(name), self.texts.text(value)))
    }

    /// What deletes have left of a row's times within a range. `None` when they have removed none.
    pub(crate) fn left_of(
        &self,
        rows: &GroupRows,
        row: usize,
        range: (i64, i64),
        deletes: &PartDeletes,
    ) -> Option<Vec<(i64, i64)>> {
        let facts = &rows.rows[row];
        deletes.left_of(self.texts(rows, row), (range.0.max(facts.first_ms), range.1.min(facts.last_ms)))
    }

    pub(crate) fn hash(&self, rows: &GroupRows, row: usize) -> u64 {
        self.pairs(rows, row)
            .fold(0, |so_far, (name, value)| LabelHash::with(so_far, self.texts.hash(name), self.texts.hash(value)))
    }
}

/// A row that a query selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FoundRow {
    /// The number of its row group.
    pub group: u32,
    /// Its number in the row group.
    pub row: u32,
}

/// Finds rows in a part. The result of matching a label value is reused for all rows that have it.
pub struct GroupFinder<'a> {
    part: &'a SeriesPart,
    contents: Arc<Contents>,
    selection: &'a SeriesSelection,
    kinds: RowKinds,
    deletes: PartDeletes,
    /// For each matcher what is known of each text.
    known: Vec<Vec<TextVerdict>>,
    scope: RowScope,
    /// With [`RowScope::OnePerMetric`], the number of the name of the row that was found last.
    last_metric: Option<u32>,
    /// The rows of the row group that was searched last.
    rows: Arc<GroupRows>,
    /// The texts that were listed already.
    listed: Vec<bool>,
    /// The texts that are used in label sets, each allocated once.
    shared: Vec<Option<Arc<str>>>,
}

/// Which of the matching rows a finder returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowScope {
    /// Every one.
    All,
    /// At least one of each metric. A list of metrics then costs the same however many series each has.
    OnePerMetric,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TextVerdict {
    Nothing,
    Fits,
    FitsNot,
}

/// For one list of label names, which matcher tests which label. `None` when a missing label rules the list out.
type LabelTests = Option<Vec<(usize, usize)>>;

impl GroupFinder<'_> {
    /// Sets which of the matching rows are found.
    #[must_use]
    pub fn with_scope(self, scope: RowScope) -> Self {
        GroupFinder { scope, ..self }
    }

    /// How many row groups there are.
    pub fn groups(&self) -> usize {
        self.contents.groups.len()
    }

    /// The rows of a row group that match and may have samples in the range.
    ///
    /// `worked` gets the length of each label, and the work of matching it. Its error ends the search, and is the inner result.
    pub fn find(
        &mut self,
        group: usize,
        found: &mut Vec<FoundRow>,
        worked: &dyn Fn(usize) -> Result<(), SeriesError>,
    ) -> Result<Result<(), SeriesError>, PartError> {
        found.clear();
        let facts = &self.contents.groups[group];
        let SeriesSelection { matchers, first_ms, last_ms } = self.selection;
        let wanted = matchers.iter().find_map(matcher_name);
        let texts = &self.contents.texts;
        let may_have_name =
            wanted.is_none_or(|name| texts.text(facts.names.0) <= name && name <= texts.text(facts.names.1));
        if facts.least_ms > *last_ms || facts.most_ms < *first_ms || !may_have_name || !self.kinds.meets(facts.kinds) {
            return Ok(Ok(()));
        }
        if facts.names.0 == facts.names.1 && self.last_metric == Some(facts.names.0) {
            return Ok(Ok(()));
        }
        let metrics = self.contents.metrics(group, &self.part.context.cache)?;
        let metrics = match self.matching_metrics(&metrics, worked) {
            Ok(metrics) => metrics,
            Err(stopped) => return Ok(Err(stopped)),
        };
        if metrics.is_empty() {
            return Ok(Ok(()));
        }
        self.rows = self.contents.rows(group, &self.part.context.cache)?;
        Ok(self.find_rows(u32::try_from(group).unwrap_or(u32::MAX), &metrics, found, worked))
    }

    /// The metrics whose names match.
    fn matching_metrics<'m>(
        &self,
        mut metrics: &'m [MetricRows],
        worked: &dyn Fn(usize) -> Result<(), SeriesError>,
    ) -> Result<Vec<&'m MetricRows>, SeriesError> {
        let matchers = &self.selection.matchers;
        if let Some(wanted) = matchers.iter().find_map(matcher_name) {
            let start = metrics.partition_point(|metric| self.contents.metric_name(metric) < wanted);
            let end = metrics.partition_point(|metric| self.contents.metric_name(metric) <= wanted);
            metrics = &metrics[start..end.max(start)];
        }
        let mut matching = Vec::new();
        'metrics: for metric in metrics {
            let name = self.contents.metric_name(metric);
            for matcher in matchers.iter().filter(|matcher| *matcher.name == *NAME_LABEL) {
                worked(name.len())?;
                if !matcher.matches_reporting(name, worked)? {
                    continue 'metrics;
                }
            }
            matching.push(metric);
        }
        Ok(matching)
    }

    /// Adds the rows of these metrics whose other labels match.
    fn find_rows(
        &mut self,
        group: u32,
        metrics: &[&MetricRows],
        found: &mut Vec<FoundRow>,
        worked: &dyn Fn(usize) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let SeriesSelection { matchers, first_ms, last_ms } = self.selection;
        let contents = &self.contents;
        let rows = &self.rows;
        let mut tests_by_set: Vec<Option<LabelTests>> = vec![None; contents.sets.len()];
        for metric in metrics {
            'rows: for row in metric.rows.clone() {
                let set = rows.keys[row];
                let tests =
                    tests_by_set[set as usize].get_or_insert_with(|| build_label_tests(contents, set, matchers));
                let Some(tests) = tests else { continue };
                let facts = &rows.rows[row];
                if facts.first_ms > *last_ms || facts.last_ms < *first_ms || !self.kinds.has(facts.kind) {
                    continue;
                }
                let values = rows.values(row);
                for (matcher, index) in tests.iter() {
                    let value = values[*index];
                    let known = &mut self.known[*matcher];
                    if known.is_empty() {
                        known.resize(contents.texts.len(), TextVerdict::Nothing);
                    }
                    let known = &mut known[value as usize];
                    if *known == TextVerdict::Nothing {
                        let text = contents.texts.text(value);
                        worked(text.len())?;
                        let fits = matchers[*matcher].matches_reporting(text, worked)?;
                        *known = if fits { TextVerdict::Fits } else { TextVerdict::FitsNot };
                    }
                    if *known == TextVerdict::FitsNot {
                        continue 'rows;
                    }
                }
                let left = contents.left_of(rows, row, (*first_ms, *last_ms), &self.deletes);
                if left.is_some_and(|left| left.is_empty()) {
                    continue;
                }
                found.push(FoundRow { group, row: u32::try_from(row).unwrap_or(u32::MAX) });
                if self.scope == RowScope::OnePerMetric && metric.name.is_some() {
                    self.last_metric = metric.name;
                    break;
                }
            }
        }
        Ok(())
    }

    /// The hash of the labels of a row from the last search; equal to [`SeriesContext::hash`].
    pub fn hash(&self, found: &FoundRow) -> u64 {
        self.contents.hash(&self.rows, found.row as usize)
    }

    /// The labels of a row from the last search.
    pub fn labels(&mut self, found: &FoundRow) -> LabelSet {
        let GroupFinder { contents, rows, shared, .. } = self;
        shared.resize(contents.texts.len(), None);
        let mut text =
            |number: u32| shared[number as usize].get_or_insert_with(|| Arc::from(contents.texts.text(number))).clone();
        let pairs = contents.pairs(rows, found.row as usize);
        LabelSet::new(pairs.map(|(name, value)| (text(name), text(value))).collect())
    }

    /// Whether a row from the last search has these labels.
    pub fn has_labels(&self, found: &FoundRow, labels: &LabelSet) -> bool {
        let pairs = self.contents.texts(&self.rows, found.row as usize);
        pairs.eq(labels.iter().map(|(name, value)| (&**name, &**value)))
    }

    /// Calls `each` with the values of a label in rows from the last search. A finder reports each text only once.
    pub fn each_value(&mut self, found: &[FoundRow], label: &str, each: &mut dyn FnMut(&str)) {
        self.listed.resize(self.contents.texts.len(), false);
        let positions: Vec<Option<usize>> =
            (0u32..).take(self.contents.sets.len()).map(|set| self.contents.position(set, label)).collect();
        for found in found {
            let row = found.row as usize;
            let Some(index) = positions[self.rows.keys[row] as usize] else { continue };
            let value = self.rows.values(row)[index];
            if !self.listed[value as usize] {
                self.listed[value as usize] = true;
                each(self.contents.texts.text(value));
            }
        }
    }

    /// Calls `each` with the label names of rows from the last search. A finder reports each name only once.
    pub fn each_name(&mut self, found: &[FoundRow], each: &mut dyn FnMut(&str)) {
        self.listed.resize(self.contents.texts.len(), false);
        let mut was_seen = vec![false; self.contents.sets.len()];
        for found in found {
            let set = self.rows.keys[found.row as usize] as usize;
            if was_seen[set] {
                continue;
            }
            was_seen[set] = true;
            for name in &self.contents.sets[set] {
                if !self.listed[*name as usize] {
                    self.listed[*name as usize] = true;
                    each(self.contents.texts.text(*name));
                }
            }
        }
    }
}

/// The metric that a matcher selects, if it selects exactly one.
fn matcher_name(matcher: &LabelMatcher) -> Option<&str> {
    match &matcher.test {
        LabelTest::Equal(name) if *matcher.name == *NAME_LABEL && !matcher.is_negated => Some(name),
        LabelTest::Equal(_) | LabelTest::Pattern(_) => None,
    }
}

/// The tests of all labels but the name, which is tested once for each metric.
fn build_label_tests(contents: &Contents, set: u32, matchers: &[LabelMatcher]) -> LabelTests {
    let mut tests = Vec::new();
    for (number, matcher) in matchers.iter().enumerate().filter(|(_, matcher)| *matcher.name != *NAME_LABEL) {
        match contents.position(set, &matcher.name) {
            Some(index) => tests.push((number, index)),
            // A label that a series lacks is an empty text.
            None if matcher.matches("") => {}
            None => return None,
        }
    }
    Some(tests)
}
