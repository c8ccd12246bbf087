//! Answers from records that were counted when their part was written.
//!
//! A filter that only uses services, streams, levels and one attribute is applied to the rows of a part's rollup. These
//! look like records, and each carries the number of records it stands for; a row's verdict holds for all of them. Row
//! groups counted this way are removed from the sources. Those at the edge of the window, partly deleted, or without a
//! rollup are read.
//!
//! A database counts its records on request, and its groups take the same form.
//!
//! Start at [`take`].

use crate::filter_fields::all_fields_of_filter;
use crate::scan::Scan;
use basics::Reservation;
use engine::{Batch, KeyLocation, Part, Rollup, RollupPiece, RollupSlot};
use filter::limits::SLICE_RECORDS;
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::{Field, RecordField, TimeRange};
use record_store::{CountedBatch, RecordColumns, SpanCounts, TimeSlots};
use std::sync::Arc;

/// Some row groups of a part, or some records of a database, counted.
#[derive(Debug)]
pub(crate) struct CountedGroups {
    rows: CountedRows,
    _memory: Option<Reservation>,
}

/// A row, and its number of records.
type RowCount = (u32, u32);

#[derive(Debug)]
enum CountedRows {
    /// A rollup, and those of its pieces that were taken.
    Stored(Arc<Option<Rollup>>, Vec<TakenPiece>),
    /// Rows that all match, and the times of their counts, ascending.
    Fetched(Box<Batch>, Vec<(TimeRange, RowCount)>),
}

#[derive(Debug, Clone, Copy)]
struct TakenPiece {
    /// Its number in the rollup.
    number: usize,
    /// The scan's number for its first row group.
    first_source: usize,
}

/// The records of one row group, counted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GroupCount {
    pub(crate) source: usize,
    pub(crate) records: u64,
    pub(crate) matched: u64,
}

/// The counts of one time slot.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CountedSlot<'a> {
    /// The times of its records.
    pub(crate) times: TimeRange,
    counts: &'a [(u32, u32)],
}

/// Rows of a rollup that match a query.
#[derive(Debug)]
pub(crate) struct MatchingRows(Vec<bool>);

/// Removes from a scan the records that can be counted by `fields` without reading them. `is_one` says whether times may be counted
/// together; it holds for those within one of `slots`.
pub(crate) fn take(
    scan: &mut Scan,
    fields: &[Field],
    slots: &TimeSlots,
    is_one: impl Fn(TimeRange) -> bool,
    guard: &QueryGuard,
) -> Vec<CountedGroups> {
    let of_filter = all_fields_of_filter(scan.own_filter());
    let is_usable = |piece: &RollupPiece| piece.slots.iter().flatten().all(|slot| is_one(slot.times));
    let mut taken =
        of_filter.map_or_else(Vec::new, |more| take_stored(scan, &[fields, &more].concat(), is_usable, guard));
    if let Ok((counts, memory)) = scan.sources.take_counts((fields, slots, SpanCounts::Plain), guard) {
        let mut memory = Some(memory);
        taken.extend(
            counts.batches.into_iter().map(|batch| CountedGroups { rows: fetched(batch), _memory: memory.take() }),
        );
    }
    taken
}

/// Removes from a scan the row groups whose matches can be counted one by one without reading them, and returns their counts.
pub(crate) fn take_each_group(scan: &mut Scan, guard: &QueryGuard) -> Result<Vec<GroupCount>, Stop> {
    let Some(fields) = all_fields_of_filter(scan.own_filter()) else { return Ok(Vec::new()) };
    let mut counts = Vec::new();
    for counted in take_stored(scan, &fields, |piece| piece.groups.len() == 1, guard) {
        let rows = counted.matching(scan.compiled(), guard)?;
        let CountedRows::Stored(rollup, pieces) = &counted.rows else { continue };
        for piece in pieces {
            let mut count = GroupCount { source: piece.first_source, records: 0, matched: 0 };
            for slot in piece.slots(rollup) {
                count.records += slot.records();
                count.matched += slot.matches(&rows).map(|(_, records)| records).sum::<u64>();
            }
            counts.push(count);
        }
    }
    Ok(counts)
}

fn fetched(CountedBatch { records, groups }: CountedBatch) -> CountedRows {
    let mut counts = Vec::new();
    for (row, group) in (0..).zip(&groups) {
        for slot in &group.slots {
            let rests = (0..slot.records).step_by(u32::MAX as usize).map(|counted| slot.records - counted);
            counts.extend(rests.map(|rest| (slot.times, (row, u32::try_from(rest).unwrap_or(u32::MAX)))));
        }
    }
    counts.sort_by_key(|(times, _)| times.start);
    CountedRows::Fetched(Box::new(records), counts)
}

/// Removes the row groups whose rollups have these fields, and whose records are within the scan's range.
fn take_stored(
    scan: &mut Scan,
    fields: &[Field],
    is_usable: impl Fn(&RollupPiece) -> bool,
    guard: &QueryGuard,
) -> Vec<CountedGroups> {
    // A rollup does not know when its records arrived.
    if scan.sources.arrived().has_conditions() {
        return Vec::new();
    }
    let range = scan.range();
    let mut taken = Vec::new();
    scan.sources.take_groups(|part, groups| {
        // The scan of the remaining records will report the stop.
        if guard.check().is_err() {
            return Vec::new();
        }
        // Rows that are counted by service have one of its streams, which stands for all only in one environment.
        let Some(rollup) = part_rollup(part, fields, crate::summaries::is_mixed(part, scan.environment.as_ref()))
        else {
            return Vec::new();
        };
        let bytes = rollup.as_ref().as_ref().map_or(0, Rollup::memory_bytes);
        let Ok(memory) = guard.reserve(bytes) else { return Vec::new() };
        let mut pieces = Vec::new();
        let mut numbers = Vec::new();
        if let Some(rollup) = rollup.as_ref() {
            for (number, piece) in rollup.pieces().iter().enumerate() {
                if piece.slots.is_some()
                    && is_usable(piece)
                    && groups
                        .times(piece.groups.clone())
                        .is_some_and(|times: TimeRange| range.intersect(times) == times)
                {
                    pieces.push(TakenPiece { number, first_source: groups.source(piece.groups.start) });
                    numbers.extend(piece.groups.clone());
                }
            }
        }
        if !pieces.is_empty() {
            taken.push(CountedGroups { rows: CountedRows::Stored(rollup, pieces), _memory: Some(memory) });
        }
        numbers
    });
    taken
}

/// The rollup of a part that knows all of these fields.
fn part_rollup(part: &Part, fields: &[Field], mut is_of_streams: bool) -> Option<Arc<Option<Rollup>>> {
    let mut column = None;
    for field in fields {
        match field {
            // An attribute is counted by service, and so is a stream.
            Field::Service
            | Field::Level
            | Field::Record(
                RecordField::SeverityNumber | RecordField::SeverityText | RecordField::Kind | RecordField::Status,
            ) => {}
            Field::ScopeName | Field::Record(RecordField::ScopeVersion) => is_of_streams = true,
            Field::Attribute(key) => match part.key_location(key).ok()? {
                KeyLocation::Streams => is_of_streams = true,
                KeyLocation::Column(number) if column.is_none_or(|column| column == number) => column = Some(number),
                KeyLocation::Column(_) | KeyLocation::Anywhere => return None,
            },
            Field::Scoped(..) => return None,
            Field::Time | Field::Body | Field::BodyPath(_) | Field::TraceId | Field::SpanId | Field::EventName => {
                return None;
            }
            Field::Record(
                RecordField::Message
                | RecordField::ObservedTime
                | RecordField::Flags
                | RecordField::DroppedAttributes
                | RecordField::Sequence
                | RecordField::Name
                | RecordField::Duration
                | RecordField::ParentSpanId,
            ) => return None,
        }
    }
    // Parts without summaries counted attributes by `service.name` alone, whatever else names a service.
    if column.is_some() && (is_of_streams || !part.summaries().is_ok_and(|pieces| !pieces.is_empty())) {
        return None;
    }
    part.rollup(column).ok().filter(|rollup| rollup.is_some())
}

impl CountedGroups {
    /// The rows, as columns of a batch.
    pub(crate) fn columns(&self) -> RecordColumns<'_> {
        RecordColumns::from_batch(match &self.rows {
            CountedRows::Stored(rollup, _) => present(rollup).batch(),
            CountedRows::Fetched(batch, _) => batch,
        })
    }

    /// The records by time. Slots of different row groups may overlap.
    pub(crate) fn slots(&self) -> Box<dyn Iterator<Item = CountedSlot<'_>> + '_> {
        match &self.rows {
            CountedRows::Stored(rollup, pieces) => Box::new(pieces.iter().flat_map(|piece| piece.slots(rollup))),
            CountedRows::Fetched(_, counts) => Box::new(
                counts.iter().map(|(times, count)| CountedSlot { times: *times, counts: std::slice::from_ref(count) }),
            ),
        }
    }

    /// Applies the filter to each row.
    pub(crate) fn matching(&self, compiled: &CompiledFilter, guard: &QueryGuard) -> Result<MatchingRows, Stop> {
        match &self.rows {
            CountedRows::Stored(rollup, _) => matching_rows(present(rollup).batch(), compiled, guard).map(MatchingRows),
            CountedRows::Fetched(batch, _) => Ok(MatchingRows(vec![true; batch.len()])),
        }
    }
}

impl TakenPiece {
    fn slots(self, rollup: &Option<Rollup>) -> impl Iterator<Item = CountedSlot<'_>> {
        let slots = present(rollup).pieces()[self.number].slots.iter().flatten();
        slots.map(|RollupSlot { times, counts }| CountedSlot { times: *times, counts })
    }
}

fn present(rollup: &Option<Rollup>) -> &Rollup {
    rollup.as_ref().expect("only rollups that are there are taken")
}

/// Whether each row of a rollup or a summary matches.
pub(crate) fn matching_rows(rows: &Batch, compiled: &CompiledFilter, guard: &QueryGuard) -> Result<Vec<bool>, Stop> {
    let mut matching = vec![false; rows.len()];
    for start in (0..rows.len()).step_by(SLICE_RECORDS) {
        let slice = Slice::new(RecordColumns::from_batch(rows), start..rows.len().min(start + SLICE_RECORDS));
        let found = compiled.matches(slice, RowBitmap::first(slice.rows().len()), guard)?;
        found.for_each_row(|row| matching[start + row] = true);
    }
    Ok(matching)
}

impl CountedSlot<'_> {
    /// How many records there are.
    pub(crate) fn records(&self) -> u64 {
        self.counts.iter().map(|(_, count)| u64::from(*count)).sum()
    }

    /// The matching rows, each with its number of records.
    pub(crate) fn matches(&self, rows: &MatchingRows) -> impl Iterator<Item = (usize, u64)> {
        let found = self.counts.iter().filter(|(row, _)| rows.0.get(*row as usize) == Some(&true));
        found.map(|(row, count)| (*row as usize, u64::from(*count)))
    }
}

#[cfg(test)]
mod tests;
