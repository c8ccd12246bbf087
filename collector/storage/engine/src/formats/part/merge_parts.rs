//! Merges several parts into one. Memory hardly grows with their size; only the counts of all records are kept until
//! the end.
//!
//! The row groups of all inputs are opened in time order. A record is written once no unopened row group may hold an
//! older one. So about two row groups are open for each input whose times overlap, and about two in all when the inputs
//! follow each other. A large row group that overlaps no other is not unpacked at all ([`spliced`]).
//!
//! Always true:
//! - all checksums of an input are verified before it is used, and an unreadable column ends the merge: damaged data
//!   never ends up in a part that looks intact;
//! - shape numbers are final from the start: the shapes of all inputs are known, and no others are added;
//! - nothing of a deleted record is copied, not even a key or a shape that only deleted records had.
//!
//! Not done here: choosing the inputs, ids, the manifest. The caller deletes the output of a failed merge.
//!
//! Start at [`merge_parts`].

use crate::formats::batch::{Batch, KeyCounts};
use crate::formats::layout::Layout;
use crate::formats::part::error::PartError;
use crate::formats::part::gather::Gatherer;
use crate::formats::part::group::StoredGroup;
use crate::formats::part::left_out::DeletedRecords;
use crate::formats::part::open::Part;
use crate::formats::part::schema::ColumnKeys;
use crate::formats::part::selection::Selection;
use crate::formats::part::splice::spliced;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::words::{LetteredShapes, WordReader};
use crate::formats::part::write::{
    LARGE_SHARE, NextGroup, PartSettings, PartWriter, RowAt, WrittenPart, costs, next_group,
};
use crate::formats::shred::{BodyKeyCounts, count_keys};
use crate::limits::{ATTRIBUTE_COLUMNS_MAX, PART_RECORDS_PER_VALUE_MAX};
use basics::{Disk, ErrorClass, error_chain};
use std::path::Path;
use std::sync::Arc;
use text_index::ShapeTable;
use text_index::limits::ShapeLimits;

/// Why a merge wrote no part.
#[derive(Debug)]
pub enum MergeFailure {
    /// The caller asked to stop.
    Stopped,
    /// An input could not be read.
    Input {
        /// Which one.
        number: usize,
        /// Whether it is damaged, or the disk failed.
        class: ErrorClass,
        /// What is wrong.
        what: String,
    },
    /// The new part could not be written.
    Output(PartError),
}

impl MergeFailure {
    pub(crate) fn input(number: usize, error: &PartError) -> MergeFailure {
        MergeFailure::Input { number, class: error.class(), what: error_chain(error) }
    }
}

/// The result of a merge.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MergeOutput {
    /// The part; `None`, and no directory, when all records were deleted.
    pub(crate) written: Option<WrittenPart>,
    /// Records that were not selected.
    pub(crate) left_out: u64,
    /// How many row groups were copied without repacking.
    pub(crate) spliced: u64,
}

/// Writes the selected records of all inputs into a new directory `dir` and syncs them. Does not sync the
/// parent directory. Calls `is_stopped` before each part and each row group.
pub(crate) fn merge_parts<'a>(
    disk: &dyn Disk,
    dir: &Path,
    layout: &Layout,
    inputs: &[&Part],
    selection: impl Into<Selection<'a>>,
    settings: &PartSettings,
    is_stopped: &dyn Fn() -> bool,
) -> Result<MergeOutput, MergeFailure> {
    let selection = selection.into();
    verify(inputs, is_stopped)?;
    let left_out = left_out(inputs, selection, layout, is_stopped)?;
    let left_out_count = left_out.iter().map(|input| input.records).sum();
    if left_out.iter().all(DeletedRecords::is_all) {
        return Ok(MergeOutput { written: None, left_out: left_out_count, spliced: 0 });
    }
    let mut groups = groups_in_order(inputs)?;
    groups.retain(|source| !selection.skips(&source.group));
    let keys = column_keys(&groups, layout, selection, is_stopped)?;
    let settings = &settings.with_body_columns(keys.body.len());
    let mut shapes = shapes(inputs, &left_out, settings.shapes)?;
    let shape_numbers = shape_numbers(inputs, &mut shapes)?;
    join_forms(inputs, &left_out, &shape_numbers, &mut shapes)?;
    let mut texts = Vec::with_capacity(shapes.count());
    texts.extend((0..).map_while(|number| shapes.text(number)).map(str::to_owned));
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    disk.create_dir_all(dir).map_err(PartError::disk("create", dir)).map_err(MergeFailure::Output)?;
    let writer = PartWriter::create(disk, dir, layout, keys, &texts, settings).map_err(MergeFailure::Output)?;
    let mut merging = ActiveMerge {
        layout,
        settings,
        selection,
        writer,
        lettered: LetteredShapes::from_forms(shapes.forms()),
        shapes,
        shape_numbers,
        streams: StreamNumbers::default(),
        reader: WordReader::new(),
        gatherer: Gatherer::new(layout),
        open: Vec::new(),
        inputs: Vec::new(),
        rows: Vec::new(),
        spliced: 0,
    };
    let mut groups = groups.into_iter().peekable();
    while let Some(source) = groups.next() {
        go_on(is_stopped)?;
        let next_start = groups.peek().map(|next| next.group.time_range().start.0);
        if merging.splice(&source, next_start, is_stopped)? {
            continue;
        }
        merging.open(source)?;
        match groups.peek() {
            Some(next) => merging.write_full_groups(next.group.time_range().start.0, is_stopped)?,
            None => merging.write_all(is_stopped)?,
        }
    }
    let ActiveMerge { writer, streams, shapes, spliced, .. } = merging;
    let written = writer.finish(&streams, shapes.forms(), settings).map_err(MergeFailure::Output)?;
    disk.sync_dir(dir).map_err(PartError::disk("sync", dir)).map_err(MergeFailure::Output)?;
    Ok(MergeOutput { written: Some(written), left_out: left_out_count, spliced })
}

fn go_on(is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
    if is_stopped() { Err(MergeFailure::Stopped) } else { Ok(()) }
}

fn verify(inputs: &[&Part], is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
    for (number, part) in inputs.iter().enumerate() {
        go_on(is_stopped)?;
        part.verify().map_err(|error| MergeFailure::input(number, &error))?;
    }
    Ok(())
}

/// What is left out of each input.
fn left_out(
    inputs: &[&Part],
    selection: Selection<'_>,
    layout: &Layout,
    is_stopped: &dyn Fn() -> bool,
) -> Result<Vec<DeletedRecords>, MergeFailure> {
    let mut all = Vec::with_capacity(inputs.len());
    for (number, part) in inputs.iter().enumerate() {
        go_on(is_stopped)?;
        all.push(DeletedRecords::new(number, part, selection, layout)?);
    }
    Ok(all)
}

/// A row group of an input.
struct InputGroup {
    input: usize,
    group: StoredGroup,
}

/// The row groups of all inputs, by the time of their oldest record. They are small: nothing of them is read yet.
fn groups_in_order(inputs: &[&Part]) -> Result<Vec<InputGroup>, MergeFailure> {
    let mut sources = Vec::new();
    for (input, part) in inputs.iter().enumerate() {
        let groups = part.groups().map_err(|error| MergeFailure::input(input, &error))?;
        sources.extend(groups.into_iter().map(|group| InputGroup { input, group }));
    }
    sources.sort_by_key(|source| source.group.time_range().start);
    Ok(sources)
}

/// The lines of a row group of up to this many records are parsed for their keys, if it has no columns for them.
const TINY_GROUP_RECORDS: usize = 64;

/// The keys that get columns.
fn column_keys(
    sources: &[InputGroup],
    layout: &Layout,
    selection: Selection<'_>,
    is_stopped: &dyn Fn() -> bool,
) -> Result<ColumnKeys, MergeFailure> {
    let mut counts = KeyCounts::default();
    let mut body_counts = BodyKeyCounts::default();
    for source in sources {
        go_on(is_stopped)?;
        let batch = source.group.clone().open();
        let stays = selection.staying(layout, &batch);
        for (column, key) in source.group.body_keys().iter().enumerate() {
            let count = match stays.as_ref().zip(batch.shredded()).map(|(stays, lines)| (stays, lines.values(column))) {
                Some((stays, values)) => {
                    (0..stays.len()).filter(|row| stays[*row] && values.is_present(*row)).count() as u64
                }
                None => source.group.body_value_count(column),
            };
            body_counts.add(&key.path, key.kind, count);
        }
        // A seal of very few lines may have seen no key twice.
        let is_tiny = source.group.body_keys().is_empty() && batch.len() <= TINY_GROUP_RECORDS;
        if let Some(bodies) = is_tiny.then(|| layout.bodies(|column| batch.own_column(column))).flatten() {
            let rows = (0..batch.len()).filter(|row| stays.as_ref().is_none_or(|stays| stays[*row]));
            for row in rows {
                count_keys(bodies, row, &mut body_counts);
            }
        }
        match stays {
            Some(stays) => counts.add_some(&batch, &|row| stays[row]),
            None => counts.add(&batch),
        }
        sound(source.input, &batch)?;
    }
    Ok(ColumnKeys {
        typed: layout.spellings().keep(counts.frequent(PART_RECORDS_PER_VALUE_MAX), ATTRIBUTE_COLUMNS_MAX),
        // A field keeps its column while there is room, since a row group that loses one must be repacked.
        body: body_counts.frequent(u64::MAX),
    })
}

fn sound(input: usize, batch: &Batch) -> Result<(), MergeFailure> {
    batch.damage().map_or(Ok(()), |error| Err(MergeFailure::input(input, error)))
}

/// The shapes of all inputs, numbered in the order of their texts, in a table that accepts no others.
fn shapes(inputs: &[&Part], left_out: &[DeletedRecords], limits: ShapeLimits) -> Result<ShapeTable, MergeFailure> {
    let mut all = ShapeTable::new(limits);
    for ((number, part), left_out) in inputs.iter().enumerate().zip(left_out) {
        let mut shape_number = 0;
        let result = part.for_each_shape(&mut |shape| {
            if left_out.has_shape(shape_number) {
                // A shape beyond the limit gets no number; its messages are stored without a shape.
                all.number(shape);
            }
            shape_number += 1;
        });
        result.map_err(|error| MergeFailure::input(number, &error))?;
    }
    let texts = all.sorted().texts;
    // In another order, different texts may be refused because of hash collisions. Without those texts the table is the
    // same, and it is then at its limit.
    let (table, count) = filled(&texts, texts.len());
    Ok(if count == texts.len() { table } else { filled(&texts, count).0 })
}

fn filled(texts: &[&str], count_max: usize) -> (ShapeTable, usize) {
    let count_max = u32::try_from(count_max).expect("as many as a table numbered");
    let mut table = ShapeTable::new(ShapeLimits { count_max, text_bytes_max: usize::MAX });
    let count = texts.iter().filter(|text| table.number(text).is_some()).count();
    (table, count)
}

/// For each input and each of its shapes the shape's number in the table.
fn shape_numbers(inputs: &[&Part], table: &mut ShapeTable) -> Result<Vec<Vec<Option<u32>>>, MergeFailure> {
    let mut all = Vec::with_capacity(inputs.len());
    for (number, part) in inputs.iter().enumerate() {
        let mut numbers = Vec::new();
        let result = part.for_each_shape(&mut |shape| numbers.push(table.number(shape)));
        result.map_err(|error| MergeFailure::input(number, &error))?;
        all.push(numbers);
    }
    Ok(all)
}

/// Combines the variable forms of the inputs' shapes. They include the values of deleted records, so the forms of any
/// shape that a deleted record had are discarded.
fn join_forms(
    inputs: &[&Part],
    left_out: &[DeletedRecords],
    shape_numbers: &[Vec<Option<u32>>],
    table: &mut ShapeTable,
) -> Result<(), MergeFailure> {
    for (number, part) in inputs.iter().enumerate() {
        let forms = part.forms().map_err(|error| MergeFailure::input(number, &error))?;
        for (shape, mapped) in (0..).zip(&shape_numbers[number]) {
            if let Some(mapped) = *mapped
                && left_out[number].has_shape(shape as usize)
            {
                let forms = match forms.as_ref() {
                    Some(forms) if !left_out[number].had_shape(shape as usize) => Some(forms),
                    _ => None,
                };
                table.join_forms(mapped, forms.and_then(|forms| forms.get(shape)));
            }
        }
    }
    Ok(())
}

/// Pending records form their own row group, so that the next one can be spliced, when they are at least this fraction
/// of a full one.
const WAITING_SHARE: usize = 4;

/// A merge in progress.
struct ActiveMerge<'a> {
    layout: &'a Layout,
    settings: &'a PartSettings,
    selection: Selection<'a>,
    writer: PartWriter<'a>,
    shapes: ShapeTable,
    lettered: LetteredShapes,
    /// By input.
    shape_numbers: Vec<Vec<Option<u32>>>,
    streams: StreamNumbers,
    reader: WordReader,
    gatherer: Gatherer<'a>,
    /// Row groups with records that are not written yet.
    open: Vec<Arc<Batch>>,
    /// The input of each of them.
    inputs: Vec<usize>,
    /// Those records, by time and sequence.
    rows: Vec<(i64, u64, RowAt)>,
    /// Row groups that were copied without repacking.
    spliced: u64,
}

impl ActiveMerge<'_> {
    /// Copies a row group without repacking if it is large, loses no records, and overlaps nothing in time: no
    /// pending record is newer than its start, and no unopened one (from `next_start` on) is older than its end.
    /// Otherwise does nothing and returns false.
    fn splice(
        &mut self,
        source: &InputGroup,
        next_start: Option<i64>,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<bool, MergeFailure> {
        let InputGroup { input, group } = source;
        let is_large = is_share(group.records(), group.text_bytes(), LARGE_SHARE, self.settings);
        let start = group.time_range().start.0;
        let last = group.time_range().end.0.saturating_sub(1);
        let waiting = self.rows.last().map(|(newest, _, _)| *newest);
        let is_before = next_start.is_none_or(|next| last <= next);
        let is_behind = waiting.is_none_or(|newest| newest <= start && self.are_many_waiting());
        let may_stay = self.settings.splices && !self.selection.hidden.meets(group.sequence_range());
        if !may_stay || !is_large || !is_before || !is_behind {
            return Ok(false);
        }
        let mut batch = group.clone().open();
        if self.selection.staying(self.layout, &batch).is_some() {
            return Ok(false);
        }
        let numbers = &self.shape_numbers[*input];
        let spliced = spliced(self.layout, group, &batch, &self.writer, numbers, &mut self.streams);
        let spliced = spliced.map_err(|error| MergeFailure::input(*input, &error))?;
        sound(*input, &batch)?;
        let Some(spliced) = spliced else { return Ok(false) };
        self.write_all(is_stopped)?;
        self.writer.add_spliced(&spliced, &mut batch, &self.streams).map_err(MergeFailure::Output)?;
        sound(*input, &batch)?;
        self.spliced += 1;
        Ok(true)
    }

    /// True when the pending records are enough for a row group of their own.
    fn are_many_waiting(&self) -> bool {
        let costs = costs(&self.open);
        let bytes = self.rows.iter().map(|(_, _, at)| costs[at.batch()]).sum();
        is_share(self.rows.len(), bytes, WAITING_SHARE, self.settings)
    }

    fn open(&mut self, source: InputGroup) -> Result<(), MergeFailure> {
        let batch = Arc::new(source.group.open());
        let number = self.open.len();
        let stays = self.selection.staying(self.layout, &batch);
        for (row, (time, sequence)) in batch.times().iter().zip(batch.sequences()).enumerate() {
            if stays.as_ref().is_none_or(|stays| stays[row]) {
                self.rows.push((*time, *sequence, RowAt::new(number, row)));
            }
        }
        sound(source.input, &batch)?;
        self.rows.sort_unstable_by_key(|(time, sequence, _)| (*time, *sequence));
        self.open.push(batch);
        self.inputs.push(source.input);
        Ok(())
    }

    /// Writes full row groups of records that are not newer than `until`; no unopened record is older than that. Up to
    /// one and a half row groups stay pending: a smaller remainder would be too few records to let the next row group
    /// be spliced.
    fn write_full_groups(&mut self, until: i64, is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
        let mut ready = self.rows.partition_point(|(time, _, _)| *time <= until);
        while let NextGroup::Full(count) = self.next_group(ready) {
            go_on(is_stopped)?;
            self.write_group(count)?;
            ready -= count;
        }
        Ok(())
    }

    fn write_all(&mut self, is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
        while !self.rows.is_empty() {
            go_on(is_stopped)?;
            let (NextGroup::Full(count) | NextGroup::Last(count)) = self.next_group(self.rows.len());
            self.write_group(count)?;
        }
        Ok(())
    }

    /// The next row group of the first `ready` records.
    fn next_group(&self, ready: usize) -> NextGroup {
        next_group(&costs(&self.open), self.rows[..ready].iter().map(|(_, _, at)| *at), self.settings)
    }

    fn write_group(&mut self, count: usize) -> Result<(), MergeFailure> {
        let rows: Vec<RowAt> = self.rows.drain(..count).map(|(_, _, at)| at).collect();
        let rows = self.streams.in_stream_order(&self.open, &rows);
        let mut words = self.reader.read(self.layout, &self.open, &rows, &mut self.shapes);
        let rows = self.lettered.behind_others(self.layout, rows, &mut words);
        let group =
            self.gatherer.gather(&self.open, &self.writer.typed, &rows, &mut self.streams, words.shapes.clone());
        for (batch, input) in self.open.iter().zip(&self.inputs) {
            sound(*input, batch)?;
        }
        self.writer.add(&group, &words, &self.streams).map_err(MergeFailure::Output)?;
        self.close_written();
        Ok(())
    }

    /// Releases the row groups whose records are all written.
    fn close_written(&mut self) {
        let mut is_left = vec![false; self.open.len()];
        for (_, _, at) in &self.rows {
            is_left[at.batch()] = true;
        }
        let numbers: Vec<usize> =
            (0..is_left.len()).map(|batch| is_left[..batch].iter().filter(|is_left| **is_left).count()).collect();
        for (_, _, at) in &mut self.rows {
            *at = RowAt::new(numbers[at.batch()], at.row());
        }
        let mut left = is_left.iter();
        self.open.retain(|_| left.next() == Some(&true));
        let mut left = is_left.iter();
        self.inputs.retain(|_| left.next() == Some(&true));
        self.gatherer.keep_only(&self.open);
    }
}

/// True for at least this fraction of the records or bytes of a full row group.
fn is_share(records: usize, bytes: u64, share: usize, settings: &PartSettings) -> bool {
    records.saturating_mul(share) >= settings.group_records
        || bytes.saturating_mul(share as u64) >= settings.group_text_bytes
}

#[cfg(test)]
mod tests;
