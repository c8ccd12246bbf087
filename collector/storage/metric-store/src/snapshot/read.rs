//! Reads the samples and exemplars of found series.
//!
//! Histograms and exemplars are charged to the query row by row, before they are unpacked. The histograms of a series are
//! released once the caller has seen them, so a caller that keeps some charges them itself.

use super::corrections::{corrected, correction, first_correction, is_of_counter};
use super::fetched::FetchCache;
use super::series_table::SeriesTable;
use super::{SeriesSnapshot, Sources, SourcesByLabels, compare, late_deltas, signed};
use crate::external::{FetchedSeries, WantedRows};
use crate::limits::{CORRECTIONS_AHEAD_MS, SAMPLES_AT_ONCE, TOTAL_BEHIND_MS};
use crate::open_samples::exemplar_bytes;
use engine::PartError;
use engine::series::{RowKinds, RowReader, put_in_order, thin_exemplars};
use model::{
    BucketLayout, Exemplar, FoundSeries, LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, Samples,
    SeriesError, SeriesSelection, StepWindows,
};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// The memory of a sample in the lists of [`Samples`], which may be half empty and are copied to be sorted.
const LISTED_BYTES: usize = 96;

/// Reads one row with the reader of its part.
type ReadRow<'r> = &'r mut dyn FnMut(&mut RowReader, (u32, u32)) -> Result<(), PartError>;

/// The state of one read.
struct Reading<'a> {
    snapshot: &'a SeriesSnapshot,
    watch: &'a dyn QueryWatch,
    range: (i64, i64),
    /// By part, with the memory that is charged for it.
    readers: Vec<Option<(RowReader, usize)>>,
    /// The memory that is charged for the current series.
    series_bytes: usize,
    slice: Samples,
    fetched: FetchCache,
}

impl SeriesSnapshot {
    pub(super) fn read_samples(
        &self,
        selection: &SeriesSelection,
        windows: Option<StepWindows>,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let mut reading = Reading::new(self, selection, watch);
        let mut samples = Samples::default();
        let mut worked = 0;
        for (number, found) in series.iter().enumerate() {
            let sources = usize::try_from(found.position).ok().and_then(|index| self.found.read().get(index).cloned());
            let sources = sources.expect("series are read from the snapshot that found them");
            reading.samples_of_steps(&sources, windows, &mut samples)?;
            reading.correct(&found.labels, &mut samples)?;
            worked += samples.times_ms.len();
            if worked >= SAMPLES_AT_ONCE {
                watch.worked(std::mem::take(&mut worked))?;
            }
            each(number, &samples)?;
            samples.clear();
            if reading.series_bytes > 0 {
                watch.holds(-signed(std::mem::take(&mut reading.series_bytes)))?;
            }
        }
        reading.end()?;
        watch.worked(worked)
    }

    pub(super) fn read_stored(
        &self,
        selection: &SeriesSelection,
        table: &SeriesTable,
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(&LabelSet, &FetchedSeries) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let mut reading = Reading::new(self, selection, watch);
        for (labels, sources) in table.labels.iter().zip(&table.sources) {
            let mut stored = FetchedSeries::default();
            reading.samples(sources, None, &mut stored.samples)?;
            each(labels, &stored)?;
            watch.holds(-signed(std::mem::take(&mut reading.series_bytes)))?;
        }
        reading.end()
    }

    /// The series of a metric that may have rows of these kinds in a range. They are searched once for each query.
    fn with_corrections(
        &self,
        metric: &str,
        first_ms: i64,
        last_ms: i64,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Arc<SourcesByLabels>, SeriesError> {
        let key = (Box::from(metric), (first_ms, last_ms));
        if let Some(known) = self.later.lock().get(&key) {
            return Ok(known.clone());
        }
        let name = LabelMatcher { name: NAME_LABEL.into(), test: LabelTest::Equal(metric.into()), is_negated: false };
        let selection = SeriesSelection { matchers: vec![name], first_ms, last_ms };
        let table = self.collect(&selection, kinds, None, watch)?;
        let found: Arc<SourcesByLabels> = Arc::new(table.labels.into_iter().zip(table.sources).collect());
        self.later.lock().insert(key, found.clone());
        Ok(found)
    }

    /// The exemplars in the range of the series that match, sorted by labels and then by time. They stay charged to the query.
    pub fn exemplars(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<(LabelSet, Vec<Exemplar>)>, SeriesError> {
        let table = self.collect(selection, RowKinds::EXEMPLARS, None, watch)?;
        let mut reading = Reading::new(self, selection, watch);
        let mut all = Vec::new();
        for (labels, sources) in table.labels.into_iter().zip(&table.sources) {
            let exemplars = reading.exemplars(sources)?;
            if !exemplars.is_empty() {
                all.push((labels, exemplars));
            }
        }
        reading.end()?;
        all.sort_by(|left, right| compare(&left.0, &right.0));
        Ok(all)
    }
}

impl<'a> Reading<'a> {
    fn new(snapshot: &'a SeriesSnapshot, selection: &SeriesSelection, watch: &'a dyn QueryWatch) -> Reading<'a> {
        let readers = snapshot.parts.iter().map(|_| None).collect();
        let range = (selection.first_ms, selection.last_ms);
        Reading {
            snapshot,
            watch,
            range,
            readers,
            series_bytes: 0,
            slice: Samples::default(),
            fetched: FetchCache::default(),
        }
    }

    /// Like [`Reading::samples`], but reads all samples if corrections need them.
    fn samples_of_steps(
        &mut self,
        sources: &Sources,
        windows: Option<StepWindows>,
        samples: &mut Samples,
    ) -> Result<(), SeriesError> {
        if windows.is_none() || sources.external.is_none() || self.snapshot.has_corrections.load(Relaxed) {
            return self.samples(sources, None, samples);
        }
        self.samples(sources, windows, samples)?;
        // A correction changes the samples around it, including those between the windows. Late deltas are read again in any case.
        if first_correction(samples).is_none_or(late_deltas::is_of_delta) {
            return Ok(());
        }
        self.snapshot.has_corrections.store(true, Relaxed);
        samples.clear();
        self.samples(sources, None, samples)
    }

    /// With `windows`, a database may leave out floats that none of them needs.
    fn samples(
        &mut self,
        sources: &Sources,
        windows: Option<StepWindows>,
        samples: &mut Samples,
    ) -> Result<(), SeriesError> {
        let range = self.range;
        let watch = self.watch;
        for &(part, group, row) in &sources.rows {
            let before = samples.times_ms.len();
            self.row(part, group, row, &mut |reader, row| {
                reader.read(row, range, samples).inspect_err(|_| samples.truncate(before))
            })?;
            self.series_bytes += charge(samples, before, watch)?;
        }
        if let Some((list, index)) = &sources.external {
            let wanted = WantedRows { first_ms: range.0, last_ms: range.1, kinds: RowKinds::SAMPLES, windows };
            let fetched = self.fetched.get(self.snapshot, list, *index, wanted, watch)?;
            for sample in fetched.samples.iter() {
                samples.push_sample(sample);
            }
        }
        for open in &sources.open {
            let sorting_bytes = signed(open.sorting_bytes());
            if sorting_bytes > 0 {
                watch.holds(sorting_bytes)?;
            }
            open.unpack(range.0, range.1, &mut self.slice, &mut |slice| {
                self.series_bytes += charge(slice, 0, watch)?;
                if [&*samples, slice].iter().all(|all| all.histograms.is_empty() && all.starts_ms.is_empty()) {
                    samples.times_ms.extend_from_slice(&slice.times_ms);
                    samples.values.extend_from_slice(&slice.values);
                } else {
                    for sample in slice.iter() {
                        samples.push_sample(sample);
                    }
                }
                Ok(())
            })?;
            if sorting_bytes > 0 {
                watch.holds(-sorting_bytes)?;
            }
        }
        // Late samples, and those that were sent again in another part.
        put_in_order(samples);
        Ok(())
    }

    /// Applies the corrections among the samples of a series, if there are any.
    fn correct(&mut self, labels: &LabelSet, samples: &mut Samples) -> Result<(), SeriesError> {
        let Some(first) = first_correction(samples) else { return Ok(()) };
        if late_deltas::is_of_delta(first) {
            let (first_ms, last_ms) = self.range;
            let around = (first_ms.saturating_sub(TOTAL_BEHIND_MS), last_ms.saturating_add(CORRECTIONS_AHEAD_MS));
            let stored = self.samples_in(labels, around, RowKinds::SAMPLES)?;
            self.watch.worked(stored.times_ms.len())?;
            *samples = late_deltas::corrected(&stored, first_ms..=last_ms);
            return Ok(());
        }
        // For a histogram this would mean reading all of its later totals.
        let later_count = if is_of_counter(first) { self.later_corrections(labels)? } else { 0.0 };
        let (result, bytes) = corrected(samples, first, later_count, self.range.0, self.range.1, self.watch)?;
        *samples = result;
        self.series_bytes += bytes;
        Ok(())
    }

    /// The sum of a counter's corrections after the range.
    fn later_corrections(&mut self, labels: &LabelSet) -> Result<f64, SeriesError> {
        let later = (self.range.1.saturating_add(1), self.range.1.saturating_add(CORRECTIONS_AHEAD_MS));
        let samples = self.samples_in(labels, later, RowKinds::HISTOGRAMS)?;
        Ok(samples.iter().filter_map(correction).map(|correction| correction.count).sum())
    }

    /// The stored samples of a series in another range.
    fn samples_in(&mut self, labels: &LabelSet, range: (i64, i64), kinds: RowKinds) -> Result<Samples, SeriesError> {
        let all = self.snapshot.with_corrections(labels.get(NAME_LABEL), range.0, range.1, kinds, self.watch)?;
        let Some(sources) = all.get(labels) else { return Ok(Samples::default()) };
        let previous_range = std::mem::replace(&mut self.range, range);
        let mut samples = Samples::default();
        let read = self.samples(sources, None, &mut samples);
        self.range = previous_range;
        read.map(|()| samples)
    }

    fn exemplars(&mut self, sources: &Sources) -> Result<Vec<Exemplar>, SeriesError> {
        let range = self.range;
        let mut exemplars = Vec::new();
        let mut bytes = 0;
        for &(part, group, row) in &sources.rows {
            let before = exemplars.len();
            self.row(part, group, row, &mut |reader, row| reader.read_exemplars(row, range, &mut exemplars))?;
            let more = exemplar_bytes(&exemplars[before..]);
            self.watch.holds(signed(more))?;
            self.watch.worked(exemplars.len() - before)?;
            bytes += more;
        }
        if let Some((list, index)) = &sources.external {
            let wanted = WantedRows { first_ms: range.0, last_ms: range.1, kinds: RowKinds::EXEMPLARS, windows: None };
            exemplars.extend_from_slice(&self.fetched.get(self.snapshot, list, *index, wanted, self.watch)?.exemplars);
        }
        exemplars.extend(sources.open.iter().flat_map(|open| open.exemplars(range)).cloned());
        thin_exemplars(&mut exemplars);
        self.watch.holds(signed(exemplar_bytes(&exemplars)) - signed(bytes))?;
        Ok(exemplars)
    }

    /// Calls `read` with the reader of a row's part, while the memory for unpacking that row is reserved.
    fn row(&mut self, number: u32, group: u32, row: u32, read: ReadRow<'_>) -> Result<(), SeriesError> {
        let slot = &mut self.readers[number as usize];
        let part = &*self.snapshot.parts[number as usize];
        let opened = match slot {
            Some(opened) => Ok(opened),
            none => {
                part.part().reader(self.snapshot.deleted_series.for_part(part)).map(|reader| none.insert((reader, 0)))
            }
        };
        let sized = opened.and_then(|opened| Ok((opened.0.row_bytes(group, row)?, opened)));
        let (row_bytes, (reader, reader_bytes)) = match sized {
            Ok(sized) => sized,
            Err(error) => return self.snapshot.miss_part(part, &error),
        };
        if row_bytes > 0 {
            self.watch.holds(signed(row_bytes))?;
        }
        read(reader, (group, row)).or_else(|error| self.snapshot.miss_part(part, &error))?;
        if row_bytes > 0 {
            let before = std::mem::replace(reader_bytes, reader.memory_bytes());
            self.watch.holds(signed(*reader_bytes) - signed(before + row_bytes))?;
        }
        Ok(())
    }

    fn end(self) -> Result<(), SeriesError> {
        let bytes = self.readers.iter().flatten().map(|(_, bytes)| bytes).sum::<usize>() + self.fetched.bytes();
        if bytes > 0 { self.watch.holds(-signed(bytes)) } else { Ok(()) }
    }
}

/// Charges the memory and the buckets of the histograms from a place on. Returns the bytes.
fn charge(samples: &Samples, first: usize, watch: &dyn QueryWatch) -> Result<usize, SeriesError> {
    let histograms = samples.histograms.get(first..).unwrap_or_default().iter().flatten();
    let Some(histogram) = histograms.clone().next() else { return Ok(0) };
    // The histograms of a row share their bounds.
    let bounds_bytes = match &histogram.layout {
        BucketLayout::Custom(bounds) => size_of_val(&**bounds),
        BucketLayout::Exponential { .. } => 0,
    };
    let bytes = bounds_bytes + histograms.clone().map(|histogram| LISTED_BYTES + histogram.bytes()).sum::<usize>();
    watch.holds(signed(bytes))?;
    watch.worked(histograms.map(|histogram| histogram.bucket_count()).sum())?;
    Ok(bytes)
}
