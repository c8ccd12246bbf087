//! Merges several parts into one and joins the rows of each series. Memory does not grow with the size of the parts.
//!
//! Samples of one time are combined in the order of the inputs, as [`put_in_order`] says.

use crate::expiry::ExpiryWindow;
use crate::formats::part::{MergeFailure, PartError};
use crate::formats::series::index::{GroupRows, RowFacts};
use crate::formats::series::labels::{LabelTexts, Pair};
use crate::formats::series::lists::RowKind;
use crate::formats::series::part::{Contents, SeriesPart};
use crate::formats::series::reader::RowReader;
use crate::formats::series::write::{SeriesSettings, SeriesWriter, WrittenSeries};
use crate::formats::series::{PartDeletes, ROW_COUNTS, SeriesColumns, put_in_order, thin_exemplars};
use basics::{Disk, Timestamp};
use model::{NAME_LABEL, Samples};
use std::cmp::Ordering;
use std::path::Path;
use std::sync::Arc;

/// Seals and merges unpack the histograms of a series in slices of time with about this many buckets.
pub const SLICE_COUNTS: usize = 4 * ROW_COUNTS;

/// The result of a merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergedSeries {
    /// The part; `None` when no sample is left.
    pub written: Option<WrittenSeries>,
    /// Samples that were replaced by a later one or added to it, and exemplars that were thinned out.
    pub doubled: u64,
    /// Samples and exemplars that were deleted, or are outside the window of a split.
    pub unwanted: u64,
}

/// A row of the series that is being merged.
struct SourceRow {
    input: usize,
    position: (u32, u32),
    facts: RowFacts,
    /// See [`GroupRows::counts`].
    counts: usize,
    /// Some of it may be deleted. It is counted as unwanted, less what is read of it.
    has_deleted: bool,
}

/// A merge in progress.
struct ActiveMerge<'a> {
    inputs: Vec<Input>,
    writer: SeriesWriter,
    window: Option<&'a ExpiryWindow<'a>>,
    is_stopped: &'a dyn Fn() -> bool,
    /// The labels of the current series, and its rows in order of arrival.
    labels: Vec<Pair>,
    rows: Vec<SourceRow>,
    samples: Samples,
    doubled: u64,
    unwanted: u64,
}

/// An input, and its next row.
struct Input {
    contents: Arc<Contents>,
    reader: RowReader,
    rows: Arc<GroupRows>,
    group: usize,
    row: usize,
    /// The labels of that row as the output has them.
    labels: Vec<Pair>,
    /// For each text of the input its number in the output.
    texts: Vec<Option<u32>>,
}

/// Writes the series of all inputs, which are given oldest first, into a new directory `dir` and syncs them. Does not
/// sync the parent directory. Calls `is_stopped` before each series. The caller deletes the output of a failed merge.
pub fn merge_series(
    disk: &dyn Disk,
    dir: &Path,
    inputs: &[(&SeriesPart, PartDeletes)],
    settings: SeriesSettings,
    window: Option<&ExpiryWindow<'_>>,
    is_stopped: &dyn Fn() -> bool,
) -> Result<MergedSeries, MergeFailure> {
    let mut opened: Vec<Input> = Vec::with_capacity(inputs.len());
    for (number, (part, deletes)) in inputs.iter().enumerate() {
        let input = Input::open(part, deletes.clone()).map_err(|error| MergeFailure::input(number, &error))?;
        opened.push(input);
    }
    let mut inputs = opened;
    let columns = inputs.iter().filter_map(|input| Some(input.contents.groups.first()?.columns())).max();
    let mut writer = SeriesWriter::create(disk, dir, settings, columns.unwrap_or(SeriesColumns::Basic))
        .map_err(MergeFailure::Output)?;
    for (number, input) in inputs.iter_mut().enumerate() {
        input.settle(writer.texts()).map_err(|error| MergeFailure::input(number, &error))?;
    }
    let (labels, rows, samples) = Default::default();
    let mut merging =
        ActiveMerge { inputs, writer, window, is_stopped, labels, rows, samples, doubled: 0, unwanted: 0 };
    while merging.next_series()? {
        merging.merge_samples()?;
        merging.merge_exemplars()?;
    }
    let ActiveMerge { writer, doubled, unwanted, .. } = merging;
    Ok(MergedSeries { written: writer.finish(disk).map_err(MergeFailure::Output)?, doubled, unwanted })
}

impl ActiveMerge<'_> {
    /// Collects the rows of the next series. False when there is none.
    fn next_series(&mut self) -> Result<bool, MergeFailure> {
        let open = self.inputs.iter().filter(|input| !input.is_done());
        let Some(least) = open.min_by(|left, right| left.compare(right)) else { return Ok(false) };
        self.labels.clone_from(&least.labels);
        self.rows.clear();
        for (number, input) in self.inputs.iter_mut().enumerate() {
            while !input.is_done() && input.labels == self.labels {
                let facts = input.rows.rows[input.row];
                let counts = input.rows.counts(input.row);
                let position = (saturating_u32(input.group), saturating_u32(input.row));
                let left = input.reader.left_of(position.0, position.1, (i64::MIN, i64::MAX));
                let has_deleted = left.map_err(|error| MergeFailure::input(number, &error))?.is_some();
                self.unwanted += if has_deleted { facts.count.into() } else { 0 };
                self.rows.push(SourceRow { input: number, position, facts, counts, has_deleted });
                input.row += 1;
                input.settle(self.writer.texts()).map_err(|error| MergeFailure::input(number, &error))?;
            }
        }
        Ok(true)
    }

    fn is_wanted(&self, time_ms: i64) -> bool {
        self.window.is_none_or(|window| window.holds_sample(Timestamp::from_millis(time_ms)))
    }

    fn merge_samples(&mut self) -> Result<(), MergeFailure> {
        let mut first_ms = i64::MIN;
        for last_ms in slice_ends(&self.rows) {
            if (self.is_stopped)() {
                return Err(MergeFailure::Stopped);
            }
            self.samples.clear();
            for row in self.rows.iter().filter(|row| row.facts.kind != RowKind::Exemplars) {
                if row.facts.first_ms > last_ms || row.facts.last_ms < first_ms {
                    continue;
                }
                let before = self.samples.times_ms.len();
                let read = self.inputs[row.input].reader.read(row.position, (first_ms, last_ms), &mut self.samples);
                read.map_err(|error| MergeFailure::input(row.input, &error))?;
                self.unwanted -= if row.has_deleted { (self.samples.times_ms.len() - before) as u64 } else { 0 };
            }
            let before = self.samples.times_ms.len();
            put_in_order(&mut self.samples);
            // A window is one range of times, and the samples are sorted.
            let times_ms = &self.samples.times_ms;
            let start = times_ms.iter().position(|time_ms| self.is_wanted(*time_ms)).unwrap_or(0);
            let end = times_ms.iter().rposition(|time_ms| self.is_wanted(*time_ms)).map_or(0, |last| last + 1);
            self.doubled += (before - times_ms.len()) as u64;
            self.unwanted += (times_ms.len() - (end - start)) as u64;
            self.writer.push(&self.labels, &self.samples, start..end).map_err(MergeFailure::Output)?;
            first_ms = last_ms.saturating_add(1);
        }
        Ok(())
    }

    fn merge_exemplars(&mut self) -> Result<(), MergeFailure> {
        let mut exemplars = Vec::new();
        for row in self.rows.iter().filter(|row| row.facts.kind == RowKind::Exemplars) {
            let before = exemplars.len();
            let read = self.inputs[row.input].reader.read_exemplars(row.position, (i64::MIN, i64::MAX), &mut exemplars);
            read.map_err(|error| MergeFailure::input(row.input, &error))?;
            self.unwanted -= if row.has_deleted { (exemplars.len() - before) as u64 } else { 0 };
        }
        let before = exemplars.len();
        thin_exemplars(&mut exemplars);
        let thinned = exemplars.len();
        exemplars.retain(|exemplar| self.is_wanted(exemplar.time_ms));
        self.doubled += (before - thinned) as u64;
        self.unwanted += (thinned - exemplars.len()) as u64;
        self.writer.push_exemplars(&self.labels, &exemplars).map_err(MergeFailure::Output)
    }
}

/// Converts an index; one that is too large stays out of bounds.
fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// The last time of each slice. A slice holds the rows that end in it, and parts of at most one more row of each input.
fn slice_ends(rows: &[SourceRow]) -> Vec<i64> {
    let mut heavy: Vec<&SourceRow> = rows.iter().filter(|row| row.counts > 0).collect();
    heavy.sort_unstable_by_key(|row| row.facts.last_ms);
    let mut ends = Vec::new();
    let mut counts = 0;
    for row in heavy {
        counts += row.counts;
        if counts >= SLICE_COUNTS {
            ends.push(row.facts.last_ms);
            counts = 0;
        }
    }
    ends.push(i64::MAX);
    ends.dedup();
    ends
}

impl Input {
    /// The caller settles it before it uses its row.
    fn open(part: &SeriesPart, deletes: PartDeletes) -> Result<Input, PartError> {
        let reader = part.reader(deletes)?;
        let contents = reader.contents().clone();
        let rows = if contents.groups.is_empty() { Arc::default() } else { reader.group_rows(0)? };
        let texts = vec![None; contents.texts.len()];
        Ok(Input { contents, reader, rows, group: 0, row: 0, labels: Vec::new(), texts })
    }

    fn is_done(&self) -> bool {
        self.group >= self.contents.groups.len()
    }

    /// Advances to the next row group if this one is exhausted, and loads the labels of the next row.
    fn settle(&mut self, output: &mut LabelTexts) -> Result<(), PartError> {
        while self.row >= self.rows.rows.len() {
            self.group += 1;
            self.row = 0;
            if self.is_done() {
                return Ok(());
            }
            self.rows = self.reader.group_rows(self.group)?;
        }
        let Input { contents, rows, row, texts, labels, .. } = self;
        let mut number =
            |text: u32| *texts[text as usize].get_or_insert_with(|| output.number(contents.texts.text(text)));
        labels.clear();
        labels.extend(contents.pairs(rows, *row).map(|(name, value)| (number(name), number(value))));
        Ok(())
    }

    /// Compares the next series of two inputs.
    fn compare(&self, other: &Input) -> Ordering {
        // Most inputs have the same series.
        if self.labels == other.labels {
            return Ordering::Equal;
        }
        let name = self.contents.value(&self.rows, self.row, NAME_LABEL);
        let texts = self.contents.texts(&self.rows, self.row);
        let other_name = other.contents.value(&other.rows, other.row, NAME_LABEL);
        name.cmp(other_name).then_with(|| texts.cmp(other.contents.texts(&other.rows, other.row)))
    }
}
