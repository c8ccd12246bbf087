//! Writes a part from series in their order.

use crate::formats::part::index_file::{IndexWriter, Section};
use crate::formats::part::records_file::{Column, RecordsWriter};
use crate::formats::part::{PartError, PartFiles, WrittenPart};
use crate::formats::series::histograms::put_row;
use crate::formats::series::index::{GroupFacts, GroupRows, KeySets, RowFacts, ValueForm, encode_groups, encode_texts};
use crate::formats::series::labels::{LabelTexts, Pair};
use crate::formats::series::lists::{BASIC_LISTS, GroupLists, LISTS, List, RowKind, RowKinds};
use crate::formats::series::pages::{Lists, PageAt, pack_texts};
use crate::formats::series::schema::{self, LABEL_NAMES, LABEL_VALUES, NAME};
use crate::formats::series::{EXPONENT_MAX, SERIES_FILE, SERIES_INDEX_FILE, SeriesColumns, scaled};
use arrow_array::{Int64Array, TimestampMillisecondArray, UInt8Array, UInt32Array};
use basics::{Disk, Timestamp};
use model::limits::EXEMPLAR_LABEL_BYTES_MAX;
use model::{Exemplar, NAME_LABEL, Samples, TimeRange};
use parquet::errors::{ParquetError, Result as ParquetResult};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use zstd::bulk::Compressor;

/// The raw size of a float sample: a time and a value.
pub const SAMPLE_BYTES: u64 = 16;
const NANOS_PER_MILLI: i64 = 1_000_000;

/// How a part with series is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeriesSettings {
    /// Level of zstd.
    pub zstd_level: i32,
    /// A row group ends with the row that brings it to the raw size of this many float samples.
    pub group_samples: usize,
    /// Most samples of a page, unless one row has more.
    pub page_samples: usize,
}

impl SeriesSettings {
    /// Reading one series unpacks a page; writing holds one row group in memory.
    pub const USUAL: SeriesSettings = SeriesSettings { zstd_level: 1, group_samples: 1 << 19, page_samples: 1 << 13 };
}

/// A part that is synced to the disk but not committed yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrittenSeries {
    /// How many samples and exemplars.
    pub samples: u64,
    /// Their raw size.
    pub raw_bytes: u64,
    /// How many rows, which is about how many series.
    pub rows: u64,
    /// The time of the oldest sample, in milliseconds.
    pub least_ms: i64,
    /// The time of the newest one.
    pub most_ms: i64,
    /// How many row groups.
    pub groups: u32,
    /// The files.
    pub files: PartFiles,
}

impl WrittenSeries {
    /// Describes the part for the manifest. `positions` are those of the write-ahead log that its samples came from.
    pub fn into_part(self, positions: Range<u64>) -> WrittenPart {
        let start = Timestamp(self.least_ms.saturating_mul(NANOS_PER_MILLI));
        let end = Timestamp(self.most_ms.saturating_mul(NANOS_PER_MILLI).saturating_add(1));
        WrittenPart {
            records: self.samples,
            text_bytes: self.raw_bytes,
            times: TimeRange { start, end },
            overhang: crate::Overhang::default(),
            sequences: positions,
            groups: self.groups,
            files: self.files,
        }
    }
}

/// Writes a part: series by series, in the order of [`super::compare_labels`].
pub struct SeriesWriter {
    path: PathBuf,
    records: RecordsWriter,
    index: IndexWriter,
    settings: SeriesSettings,
    columns: SeriesColumns,
    raw_bytes: u64,
    texts: LabelTexts,
    /// The number of `__name__`.
    name_label: u32,
    /// The number of an empty text.
    empty: u32,
    keys: KeySets,
    group: Group,
    groups: Vec<GroupFacts>,
    compressor: Compressor<'static>,
    page: Vec<u8>,
}

/// The row group that is being filled.
#[derive(Default)]
struct Group {
    rows: GroupRows,
    /// For each row the number of its metric's name.
    names: Vec<u32>,
    /// All other labels, and how many each row has.
    label_names: Vec<u32>,
    label_values: Vec<u32>,
    label_counts: Vec<u32>,
    lists: GroupLists,
    /// How many elements of each further list belong to finished rows.
    ends: [usize; LISTS - BASIC_LISTS],
}

/// What every kind of row has.
struct Row<'a> {
    kind: RowKind,
    times_ms: &'a [i64],
    /// Empty, or one for each time.
    starts_ms: &'a [i64],
    values: &'a [f64],
    form: ValueForm,
    /// The values as whole numbers, if that is their form.
    numbers: &'a [i64],
}

impl Group {
    /// Preallocates, because growing lists are copied again and again.
    fn with_capacity(samples: usize) -> Group {
        let mut group = Group::default();
        for list in [List::Times, List::Numbers] {
            group.lists.numbers[list as usize].reserve_exact(samples);
        }
        group
    }

    fn clear(&mut self) {
        let Group { rows, names, label_names, label_values, label_counts, lists, ends } = self;
        let GroupRows { rows, keys, values, starts, lengths, pages } = rows;
        rows.clear();
        *pages = Default::default();
        *ends = Default::default();
        for column in [keys, values, starts, names, label_names, label_values, label_counts].into_iter().chain(lengths)
        {
            column.clear();
        }
        for numbers in &mut lists.numbers {
            numbers.clear();
        }
        lists.texts.clear();
    }

    /// Notes how long the further lists of the last row are.
    fn note_lengths(&mut self) {
        let further = self.lists.numbers[BASIC_LISTS..].iter().zip(&mut self.ends).zip(&mut self.rows.lengths);
        for ((numbers, end), lengths) in further {
            if numbers.is_empty() {
                continue;
            }
            lengths.resize(self.rows.rows.len() - 1, 0);
            lengths.push(u32::try_from(numbers.len() - *end).expect("a row has fewer than four billion elements"));
            *end = numbers.len();
        }
    }
}

impl SeriesWriter {
    /// Begins a part in a new directory.
    pub fn create(
        disk: &dyn Disk,
        dir: &Path,
        settings: SeriesSettings,
        columns: SeriesColumns,
    ) -> Result<SeriesWriter, PartError> {
        disk.create_dir_all(dir).map_err(PartError::disk("create", dir))?;
        let path = dir.join(SERIES_FILE);
        let schema = Arc::new(schema::arrow_schema(columns));
        let properties = schema::properties(settings.zstd_level).map_err(PartError::parquet("begin", &path))?;
        let records = RecordsWriter::create(disk, &path, schema, properties, 0..0)?;
        let index = IndexWriter::create(disk, &dir.join(SERIES_INDEX_FILE))?;
        let compressor =
            Compressor::new(settings.zstd_level).map_err(PartError::disk("set up compression for", &path))?;
        let mut texts = LabelTexts::default();
        Ok(SeriesWriter {
            path,
            records,
            index,
            settings,
            columns,
            raw_bytes: 0,
            name_label: texts.number(NAME_LABEL),
            empty: texts.number(""),
            texts,
            keys: KeySets::default(),
            group: Group::with_capacity(settings.group_samples),
            groups: Vec::new(),
            compressor,
            page: Vec::new(),
        })
    }

    /// Gives out numbers for names and values of labels.
    pub fn texts(&mut self) -> &mut LabelTexts {
        &mut self.texts
    }

    /// Adds the samples at some places of a series, whose labels are numbers of [`SeriesWriter::texts`], sorted by name.
    /// Times ascend, and are later than those the series has already.
    pub fn push(&mut self, labels: &[(u32, u32)], samples: &Samples, positions: Range<usize>) -> Result<(), PartError> {
        assert!(samples.times_ms.len() == samples.values.len(), "each sample has a time and a value");
        debug_assert!(samples.times_ms.is_sorted_by(|current, next| current < next), "times rise");
        let mut start = positions.start;
        let mut numbers = Vec::new();
        let mut sums = Vec::new();
        while start < positions.end {
            let end = positions.end.min(start + ROW_SAMPLES_MAX);
            let histograms = samples.histograms.get(start..end).unwrap_or_default();
            let (kind, values, form) = match histograms.iter().position(Option::is_some).unwrap_or(end - start) {
                0 => {
                    let (row, kind) = put_row(histograms, &mut self.group.lists);
                    sums.clear();
                    sums.extend(row.iter().map(|histogram| histogram.sum));
                    (kind, &sums[..], choose_form(&sums, &mut numbers))
                }
                floats => {
                    let (length, form) = stretch(&samples.values[start..start + floats], &mut numbers);
                    (RowKind::Floats, &samples.values[start..start + length], form)
                }
            };
            let row = start..start + values.len();
            start = row.end;
            let starts_ms = samples.starts_ms.get(row.clone()).filter(|starts| starts.iter().any(|start| *start != 0));
            let times_ms = &samples.times_ms[row];
            let starts_ms = starts_ms.unwrap_or_default();
            self.push_row(labels, &Row { kind, times_ms, starts_ms, values, form, numbers: &numbers })?;
        }
        Ok(())
    }

    /// Adds the exemplars of a series, sorted by time, after all its samples.
    pub fn push_exemplars(&mut self, labels: &[(u32, u32)], exemplars: &[Exemplar]) -> Result<(), PartError> {
        for some in exemplars.chunks(ROW_EXEMPLARS_MAX) {
            let lists = &mut self.group.lists;
            lists.extend(List::LabelCounts, some.iter().map(|exemplar| (exemplar.labels.len() as u64).cast_signed()));
            for (name, value) in some.iter().flat_map(|exemplar| exemplar.labels.iter()) {
                lists.push_text(name);
                lists.push_text(value);
            }
            let (times_ms, values): (Vec<i64>, Vec<f64>) =
                some.iter().map(|exemplar| (exemplar.time_ms, exemplar.value)).unzip();
            let mut numbers = Vec::new();
            let kind = RowKind::Exemplars;
            let form = choose_form(&values, &mut numbers);
            let row = Row { kind, times_ms: &times_ms, starts_ms: &[], values: &values, form, numbers: &numbers };
            self.push_row(labels, &row)?;
        }
        Ok(())
    }

    /// Ends a row whose further lists, except for start times, were added already.
    fn push_row(&mut self, labels: &[Pair], row: &Row<'_>) -> Result<(), PartError> {
        let Row { kind, times_ms, starts_ms, values, form, numbers } = *row;
        let count = u32::try_from(values.len()).expect("a row has fewer than four billion samples");
        let group = &mut self.group;
        group.rows.keys.push(self.keys.number(labels));
        group.rows.starts.push(u32::try_from(group.rows.values.len()).expect("a row group has fewer labels"));
        group.rows.values.extend(labels.iter().map(|(_, value)| *value));
        let name = labels.iter().find(|(name, _)| *name == self.name_label);
        group.names.push(name.map_or(self.empty, |(_, value)| *value));
        let others = labels.iter().filter(|(name, _)| *name != self.name_label);
        let before = group.label_names.len();
        for (name, value) in others {
            group.label_names.push(*name);
            group.label_values.push(*value);
        }
        group.label_counts.push(u32::try_from(group.label_names.len() - before).expect("a series has few labels"));
        group.lists.extend(List::Times, times_ms.iter().copied());
        let base = match form {
            ValueForm::Scaled(_) => {
                // The numbers continue those of the previous row: a jump would widen the differences around it.
                let base = numbers[0].wrapping_sub(group.lists.last(List::Numbers));
                group.lists.extend(List::Numbers, numbers.iter().map(|number| number.wrapping_sub(base)));
                base
            }
            ValueForm::Bits => {
                group.lists.extend_doubles(List::Doubles, values);
                0
            }
        };
        let first_ms = times_ms[0];
        let last_ms = times_ms[times_ms.len() - 1];
        group.rows.rows.push(RowFacts { first_ms, last_ms, count, kind, form, base });
        if self.columns == SeriesColumns::Extended {
            group.lists.extend(List::Starts, starts_ms.iter().copied());
            group.note_lengths();
        } else {
            assert!(kind == RowKind::Floats && starts_ms.is_empty(), "the file has the columns that its rows need");
        }
        if group.lists.weight() >= self.settings.group_samples { self.end_group() } else { Ok(()) }
    }

    fn end_group(&mut self) -> Result<(), PartError> {
        if self.group.rows.rows.is_empty() {
            return Ok(());
        }
        let mut group = std::mem::take(&mut self.group);
        group.rows.starts.push(u32::try_from(group.rows.values.len()).expect("a row group has fewer labels"));
        let columns = self.pack(&mut group).map_err(PartError::parquet("encode series for", &self.path))?;
        self.records.write_columns(&columns)?;
        let number = self.groups.len();
        let rows = &group.rows.rows;
        let facts = GroupFacts {
            rows: u32::try_from(rows.len()).expect("a row group has fewer rows"),
            kinds: rows.iter().fold(RowKinds::default(), |kinds, row| kinds.with(row.kind)),
            samples: rows.iter().map(|row| u64::from(row.count)).sum(),
            least_ms: rows.iter().map(|row| row.first_ms).min().unwrap_or_default(),
            most_ms: rows.iter().map(|row| row.last_ms).max().unwrap_or_default(),
            names: (group.names[0], group.names[group.names.len() - 1]),
            chunks: self.records.chunks(number),
        };
        let number = u32::try_from(number).expect("a part has few row groups");
        self.index.add(Section::SeriesRows, number, &group.rows.encode(self.columns, self.settings.zstd_level))?;
        self.raw_bytes += group.lists.weight() as u64 * SAMPLE_BYTES;
        self.groups.push(facts);
        // The next row group reuses the buffers: faulting in fresh memory costs as much as packing its contents.
        group.clear();
        self.group = group;
        Ok(())
    }

    fn pack(&mut self, group: &mut Group) -> ParquetResult<Vec<Column>> {
        let leaves = self.records.leaves().to_vec();
        let compressor = &mut self.compressor;
        let name = pack_texts(compressor, &leaves[NAME], &self.texts, &group.names, None)?;
        let counts = Some(&group.label_counts[..]);
        let names = pack_texts(compressor, &leaves[LABEL_NAMES], &self.texts, &group.label_names, counts)?;
        let values = pack_texts(compressor, &leaves[LABEL_VALUES], &self.texts, &group.label_values, counts)?;
        let rows = &group.rows.rows;
        let exponents = rows.iter().map(|row| match row.form {
            ValueForm::Scaled(exponent) => exponent,
            ValueForm::Bits => 0,
        });
        let mut pages: [_; LISTS] = Default::default();
        let mut columns = vec![
            Column::Packed(vec![name]),
            Column::Packed(vec![names, values]),
            time_column(rows, |row| row.first_ms),
            time_column(rows, |row| row.last_ms),
            Column::New(Arc::new(UInt32Array::from_iter_values(rows.iter().map(|row| row.count)))),
            self.pack_list(group, &mut pages, List::Times)?,
            Column::New(Arc::new(UInt8Array::from_iter_values(exponents))),
            Column::New(Arc::new(Int64Array::from_iter_values(rows.iter().map(|row| row.base)))),
            self.pack_list(group, &mut pages, List::Numbers)?,
            self.pack_list(group, &mut pages, List::Doubles)?,
        ];
        if self.columns == SeriesColumns::Extended {
            columns.push(Column::New(Arc::new(UInt8Array::from_iter_values(rows.iter().map(|row| row.kind as u8)))));
        }
        for (further, _) in &List::ALL[BASIC_LISTS..self.columns.lists()] {
            columns.push(self.pack_list(group, &mut pages, *further)?);
        }
        group.rows.pages = pages;
        Ok(columns)
    }

    /// Packs one list column of a group, and records where its pages are.
    fn pack_list(&mut self, group: &Group, pages: &mut [Vec<PageAt>; LISTS], list: List) -> ParquetResult<Column> {
        let counts: Vec<u32> = (0..group.rows.rows.len())
            .map(|row| u32::try_from(group.rows.length(row, list)).unwrap_or(u32::MAX))
            .collect();
        let numbers = &group.lists.numbers[list as usize];
        let texts = &group.lists.texts;
        let lists =
            Lists { counts: &counts, numbers, texts, form: list.form(), page_numbers: self.settings.page_samples };
        let (chunk, positions) =
            lists.pack(&mut self.compressor, &self.records.leaves()[list.leaf()], &mut self.page)?;
        if (list as usize) < BASIC_LISTS || !numbers.is_empty() {
            pages[list as usize] = positions;
        }
        Ok(Column::Packed(vec![chunk]))
    }

    /// Writes what is left and syncs both files, but not the parent directory. `None` when there was no sample; the
    /// caller then removes the directory, as after an error.
    pub fn finish(mut self, disk: &dyn Disk) -> Result<Option<WrittenSeries>, PartError> {
        self.end_group()?;
        let SeriesWriter { records, mut index, settings, texts, keys, groups, path, raw_bytes, .. } = self;
        let Some(least_ms) = groups.iter().map(|group| group.least_ms).min() else { return Ok(None) };
        index.add(Section::LabelTexts, 0, &encode_texts(&texts, settings.zstd_level))?;
        index.add(Section::SeriesGroups, 0, &encode_groups(&keys, &groups, settings.zstd_level))?;
        let files = PartFiles { records: records.finish()?, index: index.finish()? };
        if let Some(dir) = path.parent() {
            disk.sync_dir(dir).map_err(PartError::disk("sync", dir))?;
        }
        let group_count =
            u32::try_from(groups.len()).map_err(|_| ParquetError::General("it has too many row groups".to_owned()));
        Ok(Some(WrittenSeries {
            samples: groups.iter().map(|group| group.samples).sum(),
            raw_bytes,
            rows: groups.iter().map(|group| u64::from(group.rows)).sum(),
            least_ms,
            most_ms: groups.iter().map(|group| group.most_ms).max().unwrap_or(least_ms),
            groups: group_count.map_err(PartError::parquet("end", &path))?,
            files,
        }))
    }
}

/// Builds a column from one time of each row.
fn time_column(rows: &[RowFacts], time_ms: fn(&RowFacts) -> i64) -> Column {
    Column::New(Arc::new(TimestampMillisecondArray::from_iter_values(rows.iter().map(time_ms)).with_timezone("UTC")))
}

/// Most samples of a row, and of a page: readers allocate no more, whatever a file says. Twelve a second for a day.
pub(crate) const ROW_SAMPLES_MAX: usize = 1 << 20;
const _: () = assert!(SeriesSettings::USUAL.page_samples <= ROW_SAMPLES_MAX);
/// Most exemplars of a row.
const ROW_EXEMPLARS_MAX: usize = 1_024;
const _: () = assert!(ROW_EXEMPLARS_MAX * EXEMPLAR_LABEL_BYTES_MAX * 2 <= ROW_SAMPLES_MAX);

/// An extra row costs about as much as storing this many decimals as doubles.
const STRETCH_MIN: usize = 16;

/// How many of these values the next row takes, and in which form. For whole numbers, `numbers` receives them.
///
/// A series of decimals is one row; the marker at its end, which is not a decimal, is another. Where both kinds are
/// mixed, all are written with all of their bits.
fn stretch(values: &[f64], numbers: &mut Vec<i64>) -> (usize, ValueForm) {
    let (length, exponent) = decimals(values, numbers);
    if length == values.len() || length >= STRETCH_MIN {
        return (length, ValueForm::Scaled(exponent));
    }
    // The row extends to the next run of decimals that is worth a row of its own.
    let mut at = length;
    let mut found = 0;
    while at < values.len() && found < STRETCH_MIN {
        let is_decimal = (0..=EXPONENT_MAX).any(|exponent| scaled(values[at], exponent).is_some());
        found = if is_decimal { found + 1 } else { 0 };
        at += 1;
    }
    (if found == STRETCH_MIN { at - found } else { values.len() }, ValueForm::Bits)
}

/// The form of values that share a row whatever they are.
fn choose_form(values: &[f64], numbers: &mut Vec<i64>) -> ValueForm {
    let (length, exponent) = decimals(values, numbers);
    if length == values.len() { ValueForm::Scaled(exponent) } else { ValueForm::Bits }
}

/// How many of these values are decimals with one exponent, from the first one on.
fn decimals(values: &[f64], numbers: &mut Vec<i64>) -> (usize, u8) {
    let mut exponent = 0;
    'again: loop {
        numbers.clear();
        numbers.reserve(values.len());
        for (index, value) in values.iter().enumerate() {
            if let Some(number) = scaled(*value, exponent) {
                numbers.push(number);
                continue;
            }
            // With a higher exponent the earlier values may be too large.
            let fits = |higher: &u8| values[..=index].iter().all(|value| scaled(*value, *higher).is_some());
            match (exponent + 1..=EXPONENT_MAX).find(|higher| scaled(*value, *higher).is_some()).filter(fits) {
                Some(higher) => {
                    exponent = higher;
                    continue 'again;
                }
                None => return (index, exponent),
            }
        }
        return (values.len(), exponent);
    }
}
