//! Writes a part from batches: which records go into which row group, in which order, and what the index keeps of them.

use crate::formats::attributes::{RestColumn, Strings, TypedKey};
use crate::formats::batch::{Batch, KeyCounts, frequent};
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::overhang::Overhang;
use crate::formats::part::attribute_directory;
use crate::formats::part::clustering::{FieldClasses, RecordSample, sampled, sort_by_service};
use crate::formats::part::column_characters::ColumnCharacters;
use crate::formats::part::error::PartError;
use crate::formats::part::gather::{Gatherer, Group};
use crate::formats::part::group_facts::{self, GroupFacts};
use crate::formats::part::index_file::{IndexWriter, Section};
use crate::formats::part::inventory::Inventory;
use crate::formats::part::pack::form::Choice;
use crate::formats::part::records_file::{Column, FileFacts, RecordsWriter};
use crate::formats::part::rollup::{CountedColumns, RollupCounter, StoredCounts};
use crate::formats::part::schema::{ColumnKeys, FileLayout, arrow_schema, properties};
use crate::formats::part::splice::SplicedGroup;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::summary::SummaryWriter;
use crate::formats::part::table::packed;
use crate::formats::part::words::{GroupWords, LetteredShapes, UNSHAPED, WordReader};
use crate::formats::part::{INDEX_FILE, RECORDS_FILE};
use crate::formats::shred::{BodyKey, ReferencedColumns, ShreddedColumns, shred};
use crate::limits::{
    ATTRIBUTE_COLUMNS_MAX, BODY_SLOT_BYTES_PER_TEXT_BYTE, GROUP_RECORDS, GROUP_SHARE_OF_BUDGET,
    GROUP_SHARE_OF_QUERY_MEMORY, GROUP_TEXT_BYTES, KEPT_BYTES, KEPT_SHARE_OF_BUDGET, PART_RECORDS_PER_VALUE_MAX,
    QUERIED_GROUP_TEXT_BYTES_MIN, SAMPLED_LINES, SHAPES_SHARE_OF_BUDGET, SHREDDED_TEXT_COPIES, STRIPE_GROUPS_MAX,
    SUMMARY_BYTES, SUMMARY_SHARE_OF_BUDGET,
};
use arrow_array::cast::AsArray;
use arrow_array::types::TimestampNanosecondType;
use basics::Disk;
use model::TimeRange;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use text_index::limits::{MERGED_SHAPES, SEALED_SHAPES, ShapeLimits};
use text_index::{ShapeForms, ShapeIndex, ShapeTable};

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
    let mut reader = WordReader::new();
    let groups: Vec<(Vec<RowAt>, GroupWords)> = cuts
        .into_iter()
        .map(|cut| {
            let rows = streams.in_stream_order(batches, &rows[cut]);
            let words = reader.read(layout, batches, &rows, &mut table);
            (rows, words)
        })
        .collect();
    drop((rows, reader));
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
    for (rows, mut words) in groups {
        let rows = match &classes {
            Some(classes) => classes.group_rows(layout, batches, &rows, &lettered, &mut words),
            None => lettered.behind_others(layout, batches, rows, &mut words),
        };
        for shape in words.shapes.iter_mut().filter(|shape| **shape != UNSHAPED) {
            *shape = sorted.final_number[*shape as usize];
        }
        let group = gatherer.gather(batches, &writer.typed, &rows, &mut streams, words.shapes.clone());
        writer.add(&group, &words, &streams)?;
    }
    drop(gatherer);
    let written = writer.finish(&streams, &sorted.forms, settings)?;
    disk.sync_dir(dir).map_err(PartError::disk("sync", dir))?;
    Ok(Some(written))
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
fn forget_rare_json_forms(groups: &[(Vec<RowAt>, GroupWords)], table: &mut ShapeTable) {
    let mut counts = vec![0; table.count()];
    for shape in groups.iter().flat_map(|(_, words)| &words.shapes) {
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

/// The columns of a file that hold times and numbers of streams.
const TIME: usize = 0;
const STREAM: usize = 2;

/// A part that is being written, row group by row group.
pub(crate) struct PartWriter<'a> {
    layout: &'a Layout,
    /// The texts of its shapes, by number.
    shapes: &'a [&'a str],
    pub(crate) typed: Vec<TypedKey>,
    pub(crate) body: Vec<BodyKey>,
    records: RecordsWriter,
    index: IndexWriter,
    groups: Vec<GroupFacts>,
    rollups: RollupCounter,
    summaries: Option<SummaryWriter>,
    /// The counted columns of the layout, by their position in the file.
    counted: Vec<usize>,
    /// The first column of an attribute.
    first_typed: usize,
    zstd_level: i32,
}

impl<'a> PartWriter<'a> {
    /// Begins both files.
    pub(crate) fn create(
        disk: &dyn Disk,
        dir: &Path,
        layout: &'a Layout,
        keys: ColumnKeys,
        shapes: &'a [&'a str],
        settings: &PartSettings,
    ) -> Result<PartWriter<'a>, PartError> {
        let schema = Arc::new(arrow_schema(layout, &keys));
        let properties = properties(layout, &keys, settings.zstd_level);
        let ColumnKeys { typed, body } = keys;
        let file_layout = FileLayout::new(layout);
        let first_typed = file_layout.first_typed();
        // Nearly every query reads the times, and their differences are the fastest to unpack.
        let adaptive = TIME + 1..schema.fields().len();
        let first_body = schema.fields().len() - body.len();
        let mut records = RecordsWriter::create(disk, &dir.join(RECORDS_FILE), schema, properties, adaptive)?;
        for (column, _) in (first_body..).zip(&body).filter(|(_, key)| key.path().is_none()) {
            records.choose_forms(column, Choice::SHARED);
        }
        Ok(PartWriter {
            layout,
            shapes,
            records,
            index: IndexWriter::create(disk, &dir.join(INDEX_FILE))?,
            groups: Vec::new(),
            rollups: RollupCounter::new(typed.len()),
            summaries: layout.summaries().map(|summaries| SummaryWriter::new(summaries, settings)),
            counted: layout.counted().map(|number| file_layout.own(number)).collect(),
            typed,
            body,
            first_typed,
            zstd_level: settings.zstd_level,
        })
    }

    /// Notes that row groups will have few streams and long time ranges, so they are counted in more time slots.
    pub(crate) fn expect_clusters(&mut self) {
        self.rollups.use_more_slots();
        // Neighbouring records are far apart in time, so differences may not be the smallest form.
        self.records.choose_forms(TIME, Choice::default());
    }

    /// Adds a row group. `streams` has the numbers of its streams.
    pub(crate) fn add(&mut self, group: &Group, words: &GroupWords, streams: &StreamNumbers) -> Result<(), PartError> {
        let number = u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups");
        let other_paths = self.write_records(group, number)?;
        let sets = [(Section::MessageWordSet, &words.message_words), (Section::ValueWordSet, &words.value_words)];
        for (section, set) in sets {
            if let Some(bytes) = &set.bytes {
                self.index.add(section, number, bytes)?;
            }
        }
        for (section, letters) in [(Section::Letters, &words.letters), (Section::ValueLetters, &words.value_letters)] {
            self.index.add(section, number, &letters.encode())?;
        }
        let (untyped, typed) = group.columns.split_at(self.first_typed);
        if let Some(rest) = untyped.last() {
            self.index.add(Section::Characters, number, &ColumnCharacters::new(rest, typed).encode())?;
            let counted = CountedColumns {
                time: untyped[TIME].clone(),
                stream: untyped[STREAM].clone(),
                own: self.counted.iter().map(|index| untyped[*index].clone()).collect(),
                typed: typed.iter().cloned().map(Some).collect(),
                rest: rest.clone(),
            };
            self.rollups.add(&counted, streams);
            self.index.add(Section::Inventory, number, &Inventory::new(&counted, other_paths).encode())?;
            if let Some(directory) = attribute_directory::encode(&RestColumn::new(&**rest), rest.len()) {
                self.index.add(Section::AttributeDirectory, number, &packed(&directory, self.zstd_level))?;
            }
        }
        if let Some(summaries) = &mut self.summaries {
            summaries.add(
                &Batch::written(self.layout, group, &self.typed, streams.streams()),
                self.shapes,
                &mut self.index,
            )?;
        }
        self.groups.push(GroupFacts {
            has_other_messages: words.has_other_messages,
            has_unshaped: words.has_unshaped,
            message_keys: u32::try_from(words.message_words.count).unwrap_or(u32::MAX),
            value_keys: u32::try_from(words.value_words.count).unwrap_or(u32::MAX),
            ..group.facts
        });
        Ok(())
    }

    /// Writes the columns of a row group, with its lines shredded if some of their fields have columns.
    /// Returns the paths that have a value outside of their named columns.
    fn write_records(&mut self, group: &Group, number: u32) -> Result<NameSet, PartError> {
        let layout = self.layout;
        let file = FileLayout::new(self.layout);
        let own_column = |column: usize| &*group.columns[file.own(column)];
        let (bodies, message) = match layout.bodies(own_column).zip(layout.message()) {
            Some(found) if !self.body.is_empty() => found,
            _ => return self.records.write_group(&group.columns).map(|()| NameSet::ANY),
        };
        let times = || &**group.columns[TIME].as_primitive::<TimestampNanosecondType>().values();
        let ids = |width| layout.ids(width, own_column);
        let ShreddedColumns { kept, skeletons, columns, spellings, other_paths, directory } =
            shred(bodies, &self.body, ReferencedColumns::new(&times, &ids));
        let mut all: Vec<Column> = group.columns.iter().cloned().chain([skeletons]).map(Column::New).collect();
        all[file.own(message.text)] = Column::New(kept);
        all.extend(columns.into_iter().map(|(values, present)| Column::Sparse(values, present)));
        self.records.write_columns(&all)?;
        self.index.add(Section::Spellings, number, &spellings)?;
        if let Some(directory) = directory {
            self.index.add(Section::FieldDirectory, number, &packed(&directory, self.zstd_level))?;
        }
        Ok(other_paths)
    }

    /// True for a typed column whose values are counted.
    pub(crate) fn counts(&self, typed: usize) -> bool {
        self.rollups.counts(typed)
    }

    /// Adds a row group from another part without repacking it. `batch` is that row group; it gets the stream and shape
    /// numbers of this part, and the caller must check it for damage afterwards.
    pub(crate) fn add_spliced(
        &mut self,
        group: &SplicedGroup,
        batch: &mut Batch,
        streams: &StreamNumbers,
    ) -> Result<(), PartError> {
        if let Some(summaries) = &mut self.summaries {
            batch.renumber(streams.streams(), group.counted.stream.clone(), group.shapes.as_ref());
            summaries.add(batch, self.shapes, &mut self.index)?;
        }
        self.rollups.add(&group.counted, streams);
        self.records.write_columns(&group.columns)?;
        let number = u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups");
        for (section, bytes) in &group.words {
            self.index.add(*section, number, bytes)?;
        }
        self.groups.push(group.facts);
        Ok(())
    }

    /// Ends both files. `forms` are those of the shapes' variables.
    pub(crate) fn finish(
        mut self,
        streams: &StreamNumbers,
        forms: &ShapeForms,
        settings: &PartSettings,
    ) -> Result<WrittenPart, PartError> {
        let records = self.records.finish()?;
        let shapes = self.shapes;
        if let Some(summaries) = self.summaries {
            summaries.finish(&mut self.index)?;
        }
        self.index.add(Section::Groups, 0, &group_facts::encode(&self.groups))?;
        self.index.add(Section::Streams, 0, &streams.encode(settings.zstd_level))?;
        self.index.add(Section::Shapes, 0, &ShapeIndex::encode(shapes, settings.zstd_level))?;
        if !shapes.is_empty() {
            let count = u32::try_from(shapes.len()).expect("a part has fewer shapes than records");
            self.index.add(Section::VariableForms, 0, &forms.encode(count, settings.zstd_level))?;
        }
        let StoredCounts { rollups, keys } = self.rollups.finish(settings.zstd_level);
        for (number, bytes) in &rollups {
            self.index.add(Section::Rollup, *number, bytes)?;
        }
        if let Some(keys) = keys {
            self.index.add(Section::OtherKeys, 0, &keys)?;
        }
        let index = self.index.finish()?;
        let (times, sequences) = group_facts::ranges(&self.groups).expect("a part has a row group");
        Ok(WrittenPart {
            records: self.groups.iter().map(|group| u64::from(group.records)).sum(),
            text_bytes: self.groups.iter().map(|group| group.text_bytes).sum(),
            times,
            overhang: group_facts::overhang(&self.groups),
            sequences,
            groups: u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups"),
            files: PartFiles { records, index },
        })
    }
}
