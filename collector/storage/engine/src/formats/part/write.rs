//! Writes a part from batches: which records go into which row group, in which order, and what the index keeps of them.

use crate::formats::attributes::{RestColumn, Strings, TypedKey};
use crate::formats::batch::{Batch, KeyCounts, frequent};
use crate::formats::layout::Layout;
use crate::formats::overhang::Overhang;
use crate::formats::part::clustering::{FieldClasses, RecordSample, sampled, sort_by_service};
use crate::formats::part::error::PartError;
use crate::formats::part::gather::Gatherer;
use crate::formats::part::records_file::FileFacts;
use crate::formats::part::schema::ColumnKeys;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::words::{GroupRows, LetteredShapes, WordReader};
use crate::formats::part::writer::PartWriter;
use crate::formats::workers::{Spares, Workers};
use crate::limits::{
    ATTRIBUTE_COLUMNS_MAX, BODY_SLOT_BYTES_PER_TEXT_BYTE, GROUP_RECORDS, GROUP_SHARE_OF_BUDGET,
    GROUP_SHARE_OF_QUERY_MEMORY, GROUP_TEXT_BYTES, KEPT_BYTES, KEPT_SHARE_OF_BUDGET, PART_RECORDS_PER_VALUE_MAX,
    QUERIED_GROUP_TEXT_BYTES_MIN, SAMPLED_LINES, SHAPES_SHARE_OF_BUDGET, SHREDDED_TEXT_COPIES, STRIPE_GROUPS_MAX,
    SUMMARY_BYTES, SUMMARY_SHARE_OF_BUDGET,
};
use arrow_array::cast::AsArray;
use basics::Disk;
use model::TimeRange;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use text_index::ShapeTable;
use text_index::limits::{MERGED_SHAPES, SEALED_SHAPES, ShapeLimits};

/// How a part is written.
#[derive(Debug, Clone, Copy)]
pub struct PartSettings {
    /// Level of zstd.
    pub zstd_level: i32,
    /// Most shapes.
    pub shapes: ShapeLimits,
    /// Most records of a row group.
    pub group_records: usize,
    /// A row group is ended at this many bytes of text.
    pub group_text_bytes: u64,
    /// The size of the cache for footers and indexes.
    pub kept_bytes: u64,
    /// Most memory of the summarizer of one piece.
    pub summary_bytes: u64,
    /// Whether a merge copies row groups without repacking where it can.
    pub splices: bool,
    /// The threads that write a part. Each holds a row group.
    pub workers: Workers,
}

impl PartSettings {
    /// For parts that are sealed from the head. Neighbouring records are so alike that a higher level gains nothing
    /// until it takes several times as long (`docs/design/parts.md#encodings`).
    pub const SEALED: PartSettings = PartSettings {
        zstd_level: 1,
        shapes: SEALED_SHAPES,
        group_records: GROUP_RECORDS,
        group_text_bytes: GROUP_TEXT_BYTES,
        kept_bytes: KEPT_BYTES,
        summary_bytes: SUMMARY_BYTES,
        splices: true,
        workers: Workers::ALONE,
    };

    /// For parts that others are merged into.
    pub const MERGED: PartSettings = PartSettings { shapes: MERGED_SHAPES, ..PartSettings::SEALED };

    /// Lowers the sizes that determine memory to fractions of a memory budget.
    #[must_use]
    pub fn fit_into(self, budget_bytes: u64) -> PartSettings {
        let shape_bytes = usize::try_from(budget_bytes / SHAPES_SHARE_OF_BUDGET).unwrap_or(usize::MAX);
        PartSettings {
            shapes: ShapeLimits { text_bytes_max: self.shapes.text_bytes_max.min(shape_bytes), ..self.shapes },
            group_text_bytes: self.group_text_bytes.min(budget_bytes / GROUP_SHARE_OF_BUDGET),
            kept_bytes: self.kept_bytes.min(budget_bytes / KEPT_SHARE_OF_BUDGET),
            summary_bytes: self.summary_bytes.min(budget_bytes / SUMMARY_SHARE_OF_BUDGET),
            ..self
        }
    }

    /// Lowers the size of row groups, so that a query with this much memory can open one.
    #[must_use]
    pub fn fit_into_queries(self, query_memory_bytes: u64) -> PartSettings {
        let text_bytes_max = (query_memory_bytes / GROUP_SHARE_OF_QUERY_MEMORY).max(QUERIED_GROUP_TEXT_BYTES_MIN);
        PartSettings { group_text_bytes: self.group_text_bytes.min(text_bytes_max), ..self }
    }

    /// The settings for a part with this many columns for the fields of bodies. A reader holds their text several
    /// times, and a slot for each record in each column. Row groups shrink no more than that requires, because a writer
    /// holds the metadata of every column of every row group.
    pub(crate) fn with_body_columns(self, count: usize) -> PartSettings {
        let slot_bytes_max = self.group_text_bytes.saturating_mul(BODY_SLOT_BYTES_PER_TEXT_BYTE);
        let Some(records_max) = slot_bytes_max.checked_div((count * size_of::<u64>()) as u64) else { return self };
        PartSettings {
            group_records: self.group_records.min(usize::try_from(records_max).unwrap_or(usize::MAX)).max(1),
            group_text_bytes: self.group_text_bytes.min(GROUP_TEXT_BYTES / SHREDDED_TEXT_COPIES),
            ..self
        }
    }

    /// The settings for merging parts that were sealed with these. A merged part may have twice the text of shapes.
    pub(crate) fn for_merges(self) -> PartSettings {
        let text_bytes_max = MERGED_SHAPES.text_bytes_max.min(self.shapes.text_bytes_max.saturating_mul(2));
        PartSettings { shapes: ShapeLimits { text_bytes_max, ..MERGED_SHAPES }, ..self }
    }
}

/// The manifest's facts about a part's files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PartFiles {
    /// The file with the records.
    pub records: FileFacts,
    /// The file with the index.
    pub index: FileFacts,
}

/// A part that is synced to the disk but not committed yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrittenPart {
    /// How many records.
    pub records: u64,
    /// Bytes of their texts, unpacked.
    pub text_bytes: u64,
    /// Their times.
    pub times: TimeRange,
    /// How long they last beyond these.
    pub overhang: Overhang,
    /// Their sequences.
    pub sequences: Range<u64>,
    /// How many row groups.
    pub groups: u32,
    /// The files.
    pub files: PartFiles,
}

/// Where a record is among batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RowAt {
    batch: u32,
    row: u32,
}

impl RowAt {
    pub(crate) fn new(batch: usize, row: usize) -> RowAt {
        let batch = u32::try_from(batch).expect("a part is made of fewer than 2^32 batches");
        let row = u32::try_from(row).expect("a batch has fewer than 2^32 records");
        RowAt { batch, row }
    }

    pub(crate) fn batch(self) -> usize {
        self.batch as usize
    }

    pub(crate) fn row(self) -> usize {
        self.row as usize
    }
}

/// Writes the records of the batches that are in `range` into a new directory `dir` and syncs them. Does not sync the
/// parent directory. `None`, and no directory, when there are none.
///
/// All batches are held in memory meanwhile.
pub fn write_part(
    disk: &dyn Disk,
    dir: &Path,
    layout: &Layout,
    batches: &[Arc<Batch>],
    range: TimeRange,
    settings: &PartSettings,
) -> Result<Option<WrittenPart>, PartError> {
    let mut rows = rows_in_order(batches, range);
    if rows.is_empty() {
        return Ok(None);
    }
    let typed = layout.spellings().keep(typed_keys(batches, range), ATTRIBUTE_COLUMNS_MAX);
    let mut sample = RecordSample::new();
    for at in sampled(&rows, rows.len().div_ceil(SAMPLED_LINES)) {
        sample.add(layout, &batches[at.batch()], at.row());
    }
    let is_clustered = sample.is_mixed(typed.len());
    let keys = ColumnKeys { typed, body: sample.lines.columns() };
    drop(sample);
    let settings = &settings.with_body_columns(keys.body.len());
    let cuts = if is_clustered {
        cluster(batches, &mut rows, settings)
    } else {
        cut(&TextCosts::from_averages(batches), &rows, settings)
    };
    let mut streams = StreamNumbers::default();
    let mut table = ShapeTable::new(settings.shapes);
    let workers = settings.workers;
    let readers = Spares::<WordReader>::default();
    let mut groups = Vec::with_capacity(cuts.len());
    for cuts in cuts.chunks(workers.count()) {
        let ordered = cuts.iter().map(|cut| streams.in_stream_order(batches, &rows[cut.clone()])).collect();
        groups.extend(readers.read_groups(layout, batches, ordered, &mut table, workers));
    }
    drop((rows, readers));
    let lettered = LetteredShapes::from_forms(table.forms());
    let classes = is_clustered.then(|| FieldClasses::new(&table));
    if is_clustered {
        forget_rare_json_forms(&groups, &mut table);
    }
    let sorted = table.sorted();
    disk.create_dir_all(dir).map_err(PartError::disk("create", dir))?;
    let mut writer = PartWriter::create(disk, dir, layout, keys, &sorted.texts, settings)?;
    if is_clustered {
        writer.expect_clusters();
    }
    let mut gatherer = Gatherer::new(layout);
    let order = RowOrder { lettered, classes };
    while !groups.is_empty() {
        let next = groups.drain(..workers.count().min(groups.len())).collect();
        let next = workers.map(next, |group| {
            let mut group = order.apply(layout, batches, group);
            group.words.renumber(&sorted.final_number);
            group
        });
        let gathered = gatherer.gather(batches, &writer.typed, &next, &streams, workers);
        writer.add(&gathered, &next, &streams)?;
    }
    drop(gatherer);
    let written = writer.finish(&streams, &sorted.forms, settings)?;
    disk.sync_dir(dir).map_err(PartError::disk("sync", dir))?;
    Ok(Some(written))
}

/// Decides which records of a row group are adjacent, once their shapes are known.
pub(super) struct RowOrder {
    pub(super) lettered: LetteredShapes,
    /// `None` unless the part is clustered.
    pub(super) classes: Option<FieldClasses>,
}

impl RowOrder {
    pub(super) fn apply(&self, layout: &Layout, batches: &[Arc<Batch>], group: GroupRows) -> GroupRows {
        let GroupRows { rows, mut words } = group;
        let rows = match &self.classes {
            Some(classes) => classes.group_rows(layout, batches, &rows, &self.lettered, &mut words),
            None => self.lettered.behind_others(layout, batches, rows, &mut words),
        };
        GroupRows { rows, words }
    }
}

/// The keys that are frequent among the records of the range, the most frequent first.
fn typed_keys(batches: &[Arc<Batch>], range: TimeRange) -> Vec<TypedKey> {
    if batches.iter().all(|batch| batch.time_range().intersect(range) == batch.time_range()) {
        return frequent(batches, PART_RECORDS_PER_VALUE_MAX);
    }
    // Keys that only other records of the same request have get no column.
    let mut counts = KeyCounts::default();
    for batch in batches {
        let times = batch.times();
        counts.add_some(batch, &|row| range.start.0 <= times[row] && times[row] < range.end.0);
    }
    counts.frequent(PART_RECORDS_PER_VALUE_MAX)
}

/// The forms of a shape take about as much space as a line, so they must describe this many lines.
const LINES_PER_FORM_MIN: u32 = 8;

/// Discards the forms of JSON shapes with few lines. In a mixed fleet, each combination of words is another shape. A
/// search for a piece of a variable reads the columns of such lines instead.
fn forget_rare_json_forms(groups: &[GroupRows], table: &mut ShapeTable) {
    let mut counts = vec![0; table.count()];
    for shape in groups.iter().flat_map(|group| &group.words.shapes) {
        if let Some(count) = counts.get_mut(*shape as usize) {
            *count += 1;
        }
    }
    for (shape, count) in (0..).zip(counts) {
        if count < LINES_PER_FORM_MIN && table.text(shape).is_some_and(|text| text.starts_with('{')) {
            table.join_forms(shape, None);
        }
    }
}

/// Divides records into stripes of equal size, sorts each by service, and cuts it into row groups.
fn cluster(batches: &[Arc<Batch>], rows: &mut [RowAt], settings: &PartSettings) -> Vec<Range<usize>> {
    let by_time = cut(&TextCosts::from_averages(batches), rows, settings);
    let costs = TextCosts::from_strings(batches);
    let stripe_count = by_time.len().div_ceil(STRIPE_GROUPS_MAX);
    let mut cuts = Vec::new();
    for groups in by_time.chunks(by_time.len().div_ceil(stripe_count)) {
        let start = groups[0].start;
        let stripe = &mut rows[start..groups[groups.len() - 1].end];
        sort_by_service(batches, stripe);
        cuts.extend(cut(&costs, stripe, settings).into_iter().map(|group| start + group.start..start + group.end));
    }
    cuts
}

/// All records of the range, in the order of (time, sequence).
fn rows_in_order(batches: &[Arc<Batch>], range: TimeRange) -> Vec<RowAt> {
    let mut rows = Vec::with_capacity(batches.iter().map(|batch| batch.len()).sum());
    let mut by_start: Vec<(usize, &Arc<Batch>)> = batches.iter().enumerate().collect();
    by_start.sort_by_key(|(_, batch)| batch.time_range().start);
    let mut overlapping = Vec::with_capacity(rows.capacity());
    let mut end = i64::MIN;
    for (index, (number, batch)) in by_start.iter().enumerate() {
        for (row, (time, sequence)) in batch.times().iter().zip(batch.sequences()).enumerate() {
            if range.start.0 <= *time && *time < range.end.0 {
                overlapping.push((*time, *sequence, RowAt::new(*number, row)));
            }
        }
        end = end.max(batch.time_range().end.0);
        if by_start.get(index + 1).is_none_or(|(_, next)| next.time_range().start.0 >= end) {
            // The stable sort merges the batches, which are sorted already.
            overlapping.sort_by_key(|(time, sequence, _)| (*time, *sequence));
            rows.extend(overlapping.drain(..).map(|(_, _, at)| at));
        }
    }
    rows
}

/// Cuts records into row groups.
pub(super) fn cut(costs: &TextCosts<'_>, rows: &[RowAt], settings: &PartSettings) -> Vec<Range<usize>> {
    let mut cuts = Vec::new();
    let mut start = 0;
    while start < rows.len() {
        let rest = &rows[start..];
        let (NextGroup::Full(count) | NextGroup::Last(count)) = next_group(costs, rest.iter().copied(), settings);
        cuts.push(start..start + count);
        start += count;
    }
    cuts
}

/// Estimates the bytes of text of each record of some batches.
///
/// The average of a batch is enough for row groups in time order. But clustering may gather the longest records of many
/// batches, so it measures their strings.
pub(crate) struct TextCosts<'a> {
    /// By batch, without the measured columns.
    averages: Vec<u64>,
    measured: Vec<MeasuredColumns<'a>>,
}

struct MeasuredColumns<'a> {
    strings: Vec<Strings<'a>>,
    rest: RestColumn<'a>,
}

impl<'a> TextCosts<'a> {
    pub(crate) fn from_averages(batches: &[Arc<Batch>]) -> TextCosts<'a> {
        let averages = batches.iter().map(|batch| batch.text_bytes() / batch.len().max(1) as u64).collect();
        TextCosts { averages, measured: Vec::new() }
    }

    pub(crate) fn from_strings(batches: &'a [Arc<Batch>]) -> TextCosts<'a> {
        let mut costs = TextCosts { averages: Vec::new(), measured: Vec::new() };
        for batch in batches {
            let own_columns = (0..batch.own_columns()).filter_map(|column| batch.own_column(column).as_string_opt());
            let strings: Vec<_> = own_columns.map(Strings::Each).chain(batch.string_attribute_columns()).collect();
            costs.averages.push((strings.len() * size_of::<i32>()) as u64);
            costs.measured.push(MeasuredColumns { strings, rest: batch.rest() });
        }
        costs
    }

    pub(crate) fn bytes(&self, at: RowAt) -> u64 {
        let average = self.averages[at.batch()];
        let Some(MeasuredColumns { strings, rest }) = self.measured.get(at.batch()) else { return average };
        let row = at.row();
        let in_columns = strings.iter().filter(|column| column.is_valid(row)).map(|column| column.value(row).len());
        let in_rest = rest.entries(row).map(|entry| REST_ENTRY_BYTES + rest.key(entry).len() + rest.text(entry).len());
        average + in_columns.chain(in_rest).sum::<usize>() as u64
    }
}

/// An entry of the list of rare attributes has two offsets, a type and a number beside its texts.
const REST_ENTRY_BYTES: usize = 17;

/// How many of these consecutive records make a full row group; `None` when they are too few.
fn full_group(costs: &TextCosts<'_>, rows: impl Iterator<Item = RowAt>, settings: &PartSettings) -> Option<usize> {
    let mut bytes = 0;
    for (count, at) in (1..).zip(rows) {
        bytes += costs.bytes(at);
        if count >= settings.group_records || bytes >= settings.group_text_bytes {
            return Some(count);
        }
    }
    None
}

/// The next row group of consecutive records, and its length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextGroup {
    /// It is full, and enough is left for another one.
    Full(usize),
    /// This row group, or one more of its size, takes all remaining records. So the last one is never small unless it
    /// is the only one: every merge would repack a small one.
    Last(usize),
}

/// Cuts the next row group from these records, which are the last ones.
pub(crate) fn next_group(
    costs: &TextCosts<'_>,
    rows: impl ExactSizeIterator<Item = RowAt> + Clone,
    settings: &PartSettings,
) -> NextGroup {
    let all = rows.len();
    let full = full_group(costs, rows.clone(), settings).unwrap_or(all);
    if full == all {
        return NextGroup::Last(all);
    }
    // Where texts differ much in length, half of the records may have far more than half of the bytes.
    let half = all.div_ceil(2);
    let splits_evenly = (all - full) * LARGE_SHARE < full
        && full_group(costs, rows.clone().skip(half), settings).is_none_or(|count| half + count == all);
    if splits_evenly { NextGroup::Last(half) } else { NextGroup::Full(full) }
}

/// A row group of at least this fraction of a full one is large.
pub(crate) const LARGE_SHARE: usize = 2;
