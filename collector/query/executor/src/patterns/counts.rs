//! Counts the matching records by pattern and time cell, in one pass.
//!
//! Pieces of parts are counted from their summaries where the filter uses only services and levels, and each of their
//! time slots is within one cell. Other records are read. Within a part shapes have numbers, so only times and numbers
//! are read there, unless a message is a field of its body. A database counts its records by pattern, and the newest record of each
//! group is read, and stands for all of them.
//!
//! Start at [`count`].

use super::tally::{CountedPattern, NewestRecord, PatternCell, STRUCTURED, Tally};
use crate::filter_fields::all_fields_of_filter;
use crate::limits::PIPES_GRACE;
use crate::rollups::matching_rows;
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, ScanResult, Sources, Window};
use crate::summaries::{self, SummarizedPiece};
use arrow_array::Array;
use filter::{CompiledFilter, QueryError, QueryGuard, Stop};
use model::{CollectorId, Field, Filter, RecordField, Signal, TimeRange};
use record_store::{
    PatternSummary, PatternText, RecordColumns, RowPatterns, SlotCounts, Snapshot, SpanCounts, TimeSlots, row_message,
};
use std::collections::HashMap;
use text_index::Splitter;

/// How records are counted.
#[derive(Clone, Copy)]
pub struct PatternGrouping<'a> {
    /// Whether the records of each service are counted apart.
    pub is_by_service: bool,
    /// The cell of a time in the range. Cells ascend with time. Records without a cell are not counted.
    pub cell_of: &'a (dyn Fn(i64) -> Option<usize> + Sync),
    /// No slot reaches into two cells.
    pub slots: &'a TimeSlots,
    /// Counts only these shapes.
    pub only: Option<&'a [&'a str]>,
}

impl std::fmt::Debug for PatternGrouping<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("PatternGrouping").field("is_by_service", &self.is_by_service).finish_non_exhaustive()
    }
}

/// Counts the records of a range that match. The outputs are the patterns, in no order.
pub fn count_patterns(
    snapshot: &Snapshot,
    filter: &Filter,
    range: TimeRange,
    grouping: PatternGrouping<'_>,
    guard: &QueryGuard,
) -> Result<ScanResult<CountedPattern>, QueryError> {
    let mut scan = Scan::new(snapshot, filter, Window::from_range(range), guard)?;
    let (outputs, Progress { scanned, stop, memory, .. }) = count(&mut scan, snapshot.signal(), grouping, guard)?;
    Ok(ScanResult { outputs, scanned, cut_short: scan.cut_short(stop)?, work: scan.sources.work(), memory })
}

/// Like [`count_patterns`], for a caller that reads records from the scan afterwards.
pub(super) fn count(
    scan: &mut Scan,
    signal: Signal,
    grouping: PatternGrouping<'_>,
    guard: &QueryGuard,
) -> Result<(Vec<CountedPattern>, Progress), QueryError> {
    // No row group is open while summaries are read or tallies merged, so there is none to close for memory.
    let no_sources = Sources::default();
    let mut held = match HeldMemory::new(&no_sources, guard) {
        Ok(held) => held,
        Err(stop) => return Ok((Vec::new(), Progress { stop: Some(stop), ..Progress::default() })),
    };
    let mut total = Tally::new(grouping);
    let mut progress = Progress::default();
    if signal == Signal::Logs && is_answered_by_rows(scan.own_filter()) {
        let compiled = CompiledFilter::compile(scan.own_filter())?;
        let mut matched = 0;
        progress = summaries::take(scan, guard, &mut |piece| {
            let records = add_piece(&mut total, piece, &compiled, &mut held, guard)?;
            matched += records.unwrap_or(0);
            Ok(records.is_some())
        });
        progress.matched = matched;
    }
    if progress.stop.is_none() {
        let fields = if grouping.is_by_service { &[Field::Service][..] } else { &[] };
        let counts = match signal {
            Signal::Logs => scan.sources.take_counts((fields, grouping.slots, SpanCounts::Patterns), guard).ok(),
            Signal::Spans => None,
        };
        let groups = counts.iter().flat_map(|(counts, _)| counts.groups());
        let counted = &HashMap::from_iter(groups.filter_map(|(_, _, group)| Some((group.newest?, &group.slots[..]))));
        let unread = counts.as_ref().map_or(0, |(counts, _)| counts.records() - counted.len() as u64);
        progress.scanned += unread;
        progress.matched += unread;
        let (tallies, mut read) = scan.in_any_order(guard, || {
            Ok(Reader { tally: Tally::new(grouping), splitter: Splitter::new(), found: Vec::new(), counted })
        })?;
        scan.sources.close_all();
        let later = guard.later(PIPES_GRACE);
        for (tally, memory) in tallies.into_iter().zip(std::mem::take(&mut read.memory)) {
            // Its entries are freed or charged again as they move.
            drop(memory);
            read.stop = Stop::first([read.stop, total.absorb(tally, &mut held, &later).err()]);
        }
        progress = progress.and(read);
    }
    progress.memory.push(held.settle());
    Ok((total.into_patterns(), progress))
}

/// True when the filter uses only fields that the rows of a summary have.
fn is_answered_by_rows(filter: &Filter) -> bool {
    all_fields_of_filter(filter).is_some_and(|fields| fields.iter().all(is_in_rows))
}

/// Whether the rows of a summary hold this field.
fn is_in_rows(field: &Field) -> bool {
    matches!(
        field,
        Field::Service | Field::Level | Field::Record(RecordField::SeverityNumber | RecordField::SeverityText)
    )
}

/// Adds the matches of a piece, and returns how many there are; `None`, with nothing counted, when it must be read.
fn add_piece(
    tally: &mut Tally<'_>,
    piece: &SummarizedPiece,
    compiled: &CompiledFilter,
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<Option<u64>, Stop> {
    let Some(table) = piece.table(PatternSummary::TABLE, guard)? else { return Ok(None) };
    let Ok(_memory) = guard.reserve(table.bytes.len() as u64 * PatternSummary::BYTES_PER_TABLE_BYTE) else {
        return Ok(None);
    };
    let Some(summary) = PatternSummary::decode(&piece.summary, &table.bytes) else { return Ok(None) };
    let cell_of = tally.grouping.cell_of;
    let Some(cells) = summary
        .slots()
        .map(|times: TimeRange| cell_of(times.start.0).filter(|cell| cell_of(times.end.0 - 1) == Some(*cell)))
        .collect::<Option<Vec<usize>>>()
    else {
        return Ok(None);
    };
    let is_match = matching_rows(summary.rows(), compiled, guard)?;
    let Some(found) = summary.patterns((0..is_match.len()).filter(|row| is_match[*row])) else { return Ok(None) };
    guard.spend(table.bytes.len())?;
    if !learn_shapes(tally, piece, &found, held)? {
        return Ok(None);
    }
    let part = tally.part(piece.summary.part_key(), held)?;
    let rows = summary.rows();
    let mut listed = vec![None; summary.texts().len()];
    for pattern in &found.patterns {
        let shape = match pattern.text {
            PatternText::Shape(number) => tally.numbered(part, number).unwrap_or(STRUCTURED),
            PatternText::Listed(index) => match listed[index] {
                Some(shape) => shape,
                None => *listed[index].insert(tally.shape(summary.texts()[index], held)?),
            },
        };
        let stream = &rows.streams()[rows.stream_indexes()[pattern.row] as usize];
        let Some(counted) = tally.pattern(shape, stream, held)? else { continue };
        let (time, sequence) = pattern.newest;
        let (group, row) = pattern.newest_at;
        let collector = piece.collector;
        let source = piece.first_source + group;
        counted.newest = counted.newest.max(NewestRecord { time, sequence, collector, source, row });
        for slot in &found.slots[pattern.slots.clone()] {
            let cell = cells[slot.slot];
            let count = slot.count;
            counted.add(PatternCell { cell, count, first: slot.first, last: slot.last }, held)?;
        }
    }
    Ok(Some(found.records))
}

/// Looks up the texts of the shape numbers that the tally has not seen in this part. False when the index is damaged.
fn learn_shapes(
    tally: &mut Tally<'_>,
    piece: &SummarizedPiece,
    found: &RowPatterns,
    held: &mut HeldMemory<'_>,
) -> Result<bool, Stop> {
    let part = tally.part(piece.summary.part_key(), held)?;
    let numbers = found.patterns.iter().filter_map(|pattern| match pattern.text {
        PatternText::Shape(number) => Some(number).filter(|number| tally.numbered(part, *number).is_none()),
        PatternText::Listed(_) => None,
    });
    let mut numbers: Vec<u32> = numbers.collect();
    numbers.sort_unstable();
    numbers.dedup();
    let mut learned = Ok(());
    let read = piece.summary.for_shapes(&numbers, &mut |number, text| {
        learned = learned.and_then(|()| tally.learn(part, number, text, held).map(drop));
    });
    learned.map(|()| read.is_ok())
}

/// One worker's counts of the records that are read.
struct Reader<'a, 'c> {
    tally: Tally<'a>,
    /// The groups that a database has counted, by the collector and the sequence of their newest record.
    counted: &'c HashMap<(CollectorId, u64), &'c [SlotCounts]>,
    splitter: Splitter,
    /// The rows of the current slice that have a message, each with its shape in the tally.
    found: Vec<(usize, u32)>,
}

impl<'a> ParallelAccumulator for Reader<'a, '_> {
    type Output = Tally<'a>;

    fn finish(self) -> Tally<'a> {
        self.tally
    }
}

impl Reader<'_, '_> {
    /// Fills `found`. Messages are read only for rows without a known shape.
    fn find_shapes(
        &mut self,
        matches: &Matches<'_>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let stored = matches.columns().read(|columns| columns.batch().group().zip(columns.batch().shapes()))?;
        let columns = matches.slice.columns();
        let part = stored.map(|(group, _)| self.tally.part(group.part_key(), held)).transpose()?;
        let mut list = None;
        for row in matches.rows() {
            let mut shape = STRUCTURED;
            if let Some((group, shapes)) = stored
                && let Some(part) = part
                && shapes.is_valid(row)
            {
                let number = shapes.value(row);
                shape = match self.tally.numbered(part, number) {
                    Some(shape) => shape,
                    None => {
                        let list = list.get_or_insert_with(|| group.small_shape_list()).as_ref();
                        let text = list.and_then(|list| list.get(number as usize));
                        if text.is_none() && has_message_column(columns, row) {
                            // Its shape is not its pattern, and finding that shape would render a whole page of lines.
                            STRUCTURED
                        } else {
                            let text = text.unwrap_or_else(|| split_shape(&mut self.splitter, columns.line(row)));
                            columns.check()?;
                            guard.spend(text.len())?;
                            self.tally.learn(part, number, text, held)?
                        }
                    }
                };
            }
            if shape == STRUCTURED {
                let Some(message) = row_message(columns, row) else { continue };
                guard.spend(columns.message_work(row))?;
                shape = self.tally.shape(split_shape(&mut self.splitter, &message), held)?;
            }
            self.found.push((row, shape));
        }
        Ok(columns.check()?)
    }
}

/// Whether the message of a record is a field of its shredded line.
fn has_message_column(columns: RecordColumns<'_>, row: usize) -> bool {
    columns.batch().shredded().is_some_and(|lines| lines.message(row).is_some())
}

/// The shape of a message, or the whole message if it has none.
pub(super) fn split_shape<'a>(splitter: &'a mut Splitter, text: &'a str) -> &'a str {
    splitter.split(text).map_or(text, |split| split.shape)
}

impl Accumulator for Reader<'_, '_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count())?;
        let columns = matches.columns();
        let times = columns.times()?;
        let sequences = columns.sequences()?;
        let streams = columns.stream_indexes()?;
        self.found.clear();
        self.find_shapes(matches, held, guard)?;
        for (row, shape) in self.found.iter().copied() {
            let time = times[row];
            let sequence = sequences[row];
            let cell_of = self.tally.grouping.cell_of;
            let group = self.counted.get(&(columns.collector(), sequence));
            let cell = cell_of(time);
            if cell.is_none() && group.is_none() {
                continue;
            }
            let Some(counted) = self.tally.pattern(shape, &columns.streams()[streams[row] as usize], held)? else {
                continue;
            };
            let collector = columns.collector();
            let source = matches.source;
            let row = matches.source_row(row);
            counted.newest = counted.newest.max(NewestRecord { time, sequence, collector, source, row });
            if let Some(cell) = cell
                && group.is_none()
            {
                counted.add(PatternCell { cell, count: 1, first: time, last: time }, held)?;
            }
            for slot in group.copied().unwrap_or_default() {
                let first = slot.times.start.0;
                let last = slot.times.end.0 - 1;
                cell_of(first)
                    .map_or(Ok(()), |cell| counted.add(PatternCell { cell, count: slot.records, first, last }, held))?;
            }
        }
        Ok(())
    }
}
