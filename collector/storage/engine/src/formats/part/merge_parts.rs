//! Merges several parts into one. Memory hardly grows with their size; only the counts of all records are kept until
//! the end.
//!
//! The row groups of all inputs are opened in time order. A record is written once no unopened row group may hold an
//! older one. So about two row groups are open for each input whose times overlap, and about two in all when the inputs
//! follow each other. A large row group that overlaps no other is not unpacked at all ([`spliced`]).
//!
//! Logs that are clustered by service need no time order. Their large row groups are copied even where they overlap, and
//! the records of small parts are gathered into stripes.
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

use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::part::clustering::{FieldClasses, sort_by_service};
use crate::formats::part::error::PartError;
use crate::formats::part::gather::Gatherer;
use crate::formats::part::group::StoredGroup;
use crate::formats::part::inventory::Inventory;
use crate::formats::part::left_out::DeletedRecords;
use crate::formats::part::merge_keys::{MergeKeys, merge_keys};
use crate::formats::part::open::Part;
use crate::formats::part::selection::Selection;
use crate::formats::part::splice::{SplicedGroup, spliced};
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::words::{LetteredShapes, WordReader};
use crate::formats::part::write::{
    LARGE_SHARE, NextGroup, PartSettings, RowAt, RowOrder, TextCosts, WrittenPart, cut, next_group,
};
use crate::formats::part::writer::PartWriter;
use crate::formats::workers::Spares;
use crate::limits::{STRIPE_GROUPS_MAX, STRIPE_GROUPS_MIN};
use basics::{Disk, ErrorClass, error_chain};
use parquet::file::metadata::ParquetMetaData;
use std::cmp::Reverse;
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
    let MergeKeys { keys, is_clustered } = merge_keys(&groups, layout, selection, settings, is_stopped)?;
    let stripe_text_bytes = settings.group_text_bytes;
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
        order: RowOrder {
            lettered: LetteredShapes::from_forms(shapes.forms()),
            classes: is_clustered.then(|| FieldClasses::new(&shapes)),
        },
        shapes,
        shape_numbers,
        streams: StreamNumbers::default(),
        readers: Spares::default(),
        gatherer: Gatherer::new(layout),
        open: Vec::new(),
        inputs: Vec::new(),
        rows: Vec::new(),
        spliced: 0,
    };
    if is_clustered {
        merging.write_clustered(groups, stripe_text_bytes, is_stopped)?;
    } else {
        merging.write_in_time_order(groups, is_stopped)?;
    }
    let ActiveMerge { writer, streams, shapes, spliced, .. } = merging;
    let written = writer.finish(&streams, shapes.forms(), settings).map_err(MergeFailure::Output)?;
    disk.sync_dir(dir).map_err(PartError::disk("sync", dir)).map_err(MergeFailure::Output)?;
    Ok(MergeOutput { written: Some(written), left_out: left_out_count, spliced })
}

pub(super) fn go_on(is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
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
pub(super) struct InputGroup {
    pub(super) input: usize,
    pub(super) group: StoredGroup,
    pub(super) inventory: Arc<Option<Inventory>>,
    /// Copying a row group needs the footer, which the cache may be too small to keep.
    _metadata: Arc<ParquetMetaData>,
}

impl InputGroup {
    /// True if its lines were shredded before parts had shared columns. A merge converts them.
    pub(super) fn has_older_format(&self) -> bool {
        !self.group.body_keys().is_empty() && self.inventory.is_none()
    }
}

/// The row groups of all inputs, by the time of their oldest record. They are small: no record is read yet.
fn groups_in_order(inputs: &[&Part]) -> Result<Vec<InputGroup>, MergeFailure> {
    let mut sources = Vec::new();
    for (input, part) in inputs.iter().enumerate() {
        let groups = part.groups().map_err(|error| MergeFailure::input(input, &error))?;
        for group in groups {
            let inventory = group.inventory().map_err(|error| MergeFailure::input(input, &error))?;
            let metadata = group.metadata().map_err(|error| MergeFailure::input(input, &error))?;
            sources.push(InputGroup { input, group, inventory, _metadata: metadata });
        }
    }
    sources.sort_by_key(|source| source.group.time_range().start);
    Ok(sources)
}

pub(super) fn sound(input: usize, batch: &Batch) -> Result<(), MergeFailure> {
    batch.damage().map_or(Ok(()), |error| Err(MergeFailure::input(input, error)))
}

/// The shapes of all inputs, numbered in the order of their texts, in a table that accepts no others.
fn shapes(inputs: &[&Part], left_out: &[DeletedRecords], limits: ShapeLimits) -> Result<ShapeTable, MergeFailure> {
    let mut all = ShapeTable::new(limits);
    // A row group is repacked if one of its shapes does not fit, so the largest input comes first.
    let mut largest_first: Vec<_> = inputs.iter().enumerate().zip(left_out).collect();
    largest_first.sort_by_cached_key(|((_, part), _)| Reverse(part.groups().map_or(0, |groups| groups.len())));
    for ((number, part), left_out) in largest_first {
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
    order: RowOrder,
    /// By input.
    shape_numbers: Vec<Vec<Option<u32>>>,
    streams: StreamNumbers,
    readers: Spares<WordReader>,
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
    fn write_in_time_order(
        &mut self,
        groups: Vec<InputGroup>,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<(), MergeFailure> {
        let mut groups = groups.into_iter().peekable();
        while let Some(source) = groups.next() {
            go_on(is_stopped)?;
            let next_start = groups.peek().map(|next| next.group.time_range().start.0);
            if self.is_next_in_time(&source.group, next_start)
                && let Some((group, batch)) = self.prepare_splice(&source)?
            {
                self.write_all(is_stopped)?;
                self.splice(source.input, &group, batch)?;
                continue;
            }
            self.open(source)?;
            match next_start {
                Some(start) => self.write_full_groups(start, is_stopped)?,
                None => self.write_all(is_stopped)?,
            }
        }
        Ok(())
    }

    /// Pending records are written as a stripe once their row groups have `stripe_text_bytes` of text.
    fn write_clustered(
        &mut self,
        groups: Vec<InputGroup>,
        stripe_text_bytes: u64,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<(), MergeFailure> {
        self.writer.expect_clusters();
        for source in groups {
            go_on(is_stopped)?;
            let needs_clustering = source.group.part_group_count() < STRIPE_GROUPS_MIN || source.has_older_format();
            if !needs_clustering && let Some((group, batch)) = self.prepare_splice(&source)? {
                if self.is_pending_share(WAITING_SHARE) {
                    self.write_stripe(is_stopped)?;
                }
                self.splice(source.input, &group, batch)?;
                continue;
            }
            self.open(source)?;
            let is_full = if needs_clustering {
                self.rows.len() / STRIPE_GROUPS_MAX >= self.settings.group_records
            } else {
                self.is_pending_share(LARGE_SHARE)
            };
            // An open row group is held whole, however few of its records stay.
            let open_bytes: u64 = self.open.iter().map(|batch| batch.text_bytes()).sum();
            if is_full || open_bytes >= stripe_text_bytes {
                self.write_stripe(is_stopped)?;
            }
        }
        self.write_stripe(is_stopped)
    }

    /// Writes all pending records, sorted by service.
    fn write_stripe(&mut self, is_stopped: &dyn Fn() -> bool) -> Result<(), MergeFailure> {
        let mut rows: Vec<RowAt> = self.rows.drain(..).map(|(_, _, at)| at).collect();
        sort_by_service(&self.open, &mut rows);
        let cuts = cut(&TextCosts::from_strings(&self.open), &rows, self.settings);
        for cuts in cuts.chunks(self.settings.workers.count()) {
            go_on(is_stopped)?;
            let groups: Vec<&[RowAt]> = cuts.iter().map(|cut| &rows[cut.clone()]).collect();
            self.write_rows(&groups)?;
        }
        self.close_written();
        Ok(())
    }

    /// True when a row group overlaps nothing in time: no pending record is newer than its start, and no unopened one
    /// (from `next_start` on) is older than its end. Pending records must be enough for a row group of their own.
    fn is_next_in_time(&self, group: &StoredGroup, next_start: Option<i64>) -> bool {
        let start = group.time_range().start.0;
        let last = group.time_range().end.0.saturating_sub(1);
        let waiting = self.rows.last().map(|(newest, _, _)| *newest);
        next_start.is_none_or(|next| last <= next)
            && waiting.is_none_or(|newest| newest <= start && self.is_pending_share(WAITING_SHARE))
    }

    /// Prepares to copy a row group without repacking, if it is large, loses no records and needs no conversion.
    fn prepare_splice(&mut self, source: &InputGroup) -> Result<Option<(SplicedGroup, Batch)>, MergeFailure> {
        let InputGroup { input, group, .. } = source;
        let is_large = is_share(group.records(), group.text_bytes(), LARGE_SHARE, self.settings);
        let may_stay = self.settings.splices && !self.selection.hidden.meets(group.sequence_range());
        if !may_stay || !is_large || source.has_older_format() {
            return Ok(None);
        }
        let batch = group.clone().open();
        if self.selection.staying(self.layout, &batch).is_some() {
            return Ok(None);
        }
        let numbers = &self.shape_numbers[*input];
        let spliced = spliced(self.layout, group, &batch, &self.writer, numbers, &mut self.streams);
        let spliced = spliced.map_err(|error| MergeFailure::input(*input, &error))?;
        sound(*input, &batch)?;
        Ok(spliced.map(|spliced| (spliced, batch)))
    }

    fn splice(&mut self, input: usize, group: &SplicedGroup, mut batch: Batch) -> Result<(), MergeFailure> {
        self.writer.add_spliced(group, &mut batch, &self.streams).map_err(MergeFailure::Output)?;
        self.spliced += 1;
        sound(input, &batch)
    }

    /// True when the pending records are at least this fraction of a full row group.
    fn is_pending_share(&self, share: usize) -> bool {
        let costs = TextCosts::from_averages(&self.open);
        let bytes = self.rows.iter().map(|(_, _, at)| costs.bytes(*at)).sum();
        is_share(self.rows.len(), bytes, share, self.settings)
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
        next_group(
            &TextCosts::from_averages(&self.open),
            self.rows[..ready].iter().map(|(_, _, at)| *at),
            self.settings,
        )
    }

    fn write_group(&mut self, count: usize) -> Result<(), MergeFailure> {
        let rows: Vec<RowAt> = self.rows.drain(..count).map(|(_, _, at)| at).collect();
        self.write_rows(&[&rows])?;
        self.close_written();
        Ok(())
    }

    /// Writes a row group of each list of records.
    fn write_rows(&mut self, groups: &[&[RowAt]]) -> Result<(), MergeFailure> {
        let workers = self.settings.workers;
        let ordered = groups.iter().map(|rows| self.streams.in_stream_order(&self.open, rows)).collect();
        let groups = self.readers.read_groups(self.layout, &self.open, ordered, &mut self.shapes, workers);
        let groups = workers.map(groups, |group| self.order.apply(self.layout, &self.open, group));
        let gathered = self.gatherer.gather(&self.open, &self.writer.typed, &groups, &self.streams, workers);
        for (batch, input) in self.open.iter().zip(&self.inputs) {
            sound(*input, batch)?;
        }
        self.writer.add(&gathered, &groups, &self.streams).map_err(MergeFailure::Output)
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
pub(super) fn is_share(records: usize, bytes: u64, share: usize, settings: &PartSettings) -> bool {
    records.saturating_mul(share) >= settings.group_records
        || bytes.saturating_mul(share as u64) >= settings.group_text_bytes
}

#[cfg(test)]
mod tests;
