//! `| context before 2 after 10`: the records around each one in its stream, by time and sequence.
//!
//! The range of the query does not bound them. Each record is returned once, newest first; `is_hit` is true for those
//! that were found and false for the others.
//!
//! Between two neighbouring hits of a stream, only the first records after the lower hit and the last before the upper
//! one can be in the context of any hit. So one scan of the store finds all of them.

use super::cell::Cell;
use super::gather::make_rows;
use super::view::{Row, View};
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, Scan};
use filter::{QueryGuard, Stop};
use model::{Field, RecordPosition, Stream, Value};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::sync::Arc;

/// How many records on each side.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sides {
    pub(crate) before: usize,
    pub(crate) after: usize,
}

/// Collects the records around some hits.
pub(crate) struct ContextCollector {
    hits: Vec<Row>,
    sides: Sides,
    timelines: Vec<Timeline>,
    /// For each stream of a source, its index in `timelines`.
    positions_by_source: HashMap<usize, Vec<Option<usize>>>,
}

/// The hits of one stream.
struct Timeline {
    /// `None` where the stream does not matter.
    stream: Option<Arc<Stream>>,
    /// Oldest first.
    hits: Vec<RecordPosition>,
    /// One before each hit, and one after the last.
    gaps: Vec<Gap>,
}

/// What was found between two hits.
#[derive(Default)]
struct Gap {
    /// The first records after the lower hit, with the last of them on top.
    behind: BinaryHeap<FoundRecord>,
    /// The last records before the upper hit, with the first of them on top.
    before: BinaryHeap<Reverse<FoundRecord>>,
}

impl Accumulator for ContextCollector {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let positions = matches.positions()?;
        let streams = columns.stream_indexes()?;
        let indexes = match self.positions_by_source.get(&matches.source) {
            Some(positions) => positions,
            None => {
                held.take((columns.streams().len() * 2 * size_of::<Option<usize>>()) as u64)?;
                let positions =
                    columns.streams().iter().map(|stream| timeline_index(&self.timelines, stream)).collect();
                self.positions_by_source.entry(matches.source).or_insert(positions)
            }
        };
        guard.spend(matches.slice.rows().len())?;
        for row in matches.rows() {
            let Some(index) = indexes[streams[row] as usize] else { continue };
            self.timelines[index].offer(positions.found(row), self.sides, held)?;
        }
        Ok(())
    }

    fn wants_more(&mut self, frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(frontier
            .is_some_and(|frontier| self.timelines.iter().any(|timeline| !timeline.is_done(frontier, self.sides))))
    }
}

impl ContextCollector {
    /// With `is_of_stream`, only records of a hit's own stream surround it.
    pub(crate) fn new(hits: Vec<Row>, sides: Sides, is_of_stream: bool) -> ContextCollector {
        ContextCollector {
            timelines: build_timelines(&hits, is_of_stream),
            hits,
            sides,
            positions_by_source: HashMap::new(),
        }
    }

    /// Returns the hits and the records of the scan around them.
    pub(crate) fn read(mut self, scan: &Scan, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<Vec<Row>, Stop> {
        let progress = scan.newest_first(&mut self, guard);
        progress.result()?;
        let mut found: Vec<FoundRecord> = self.timelines.into_iter().flat_map(Timeline::into_found).collect();
        found.sort_unstable_by_key(|found| Reverse(found.position));
        found.dedup();
        let is_hit = Arc::new(Field::Attribute("is_hit".into()));
        let mut rows = make_rows(&scan.sources, &[], &found, held, guard)?;
        set_flag(&is_hit, &mut rows, false);
        let mut hits = self.hits;
        set_flag(&is_hit, &mut hits, true);
        rows.append(&mut hits);
        rows.sort_by_key(|row| Reverse(row.position));
        Ok(rows)
    }
}

/// Sets a boolean field in every row.
fn set_flag(field: &Arc<Field>, rows: &mut [Row], flag: bool) {
    for row in rows {
        let mut view = View { made: std::mem::take(&mut row.made), ..View::nothing() };
        view.make(field.clone(), Cell::Value(Value::Bool(flag)));
        row.made = view.made;
    }
}

fn build_timelines(hits: &[Row], is_of_stream: bool) -> Vec<Timeline> {
    let mut timelines: Vec<Timeline> = Vec::new();
    for row in hits {
        let Some(record) = &row.record else { continue };
        let timeline = match timeline_index(&timelines, &record.stream) {
            Some(timeline) => timeline,
            None => {
                let stream = is_of_stream.then(|| record.stream.clone());
                timelines.push(Timeline { stream, hits: Vec::new(), gaps: Vec::new() });
                timelines.len() - 1
            }
        };
        timelines[timeline].hits.push(record.position);
    }
    for timeline in &mut timelines {
        timeline.hits.sort_unstable();
        timeline.gaps.resize_with(timeline.hits.len() + 1, Gap::default);
    }
    timelines
}

fn timeline_index(timelines: &[Timeline], stream: &Arc<Stream>) -> Option<usize> {
    timelines.iter().position(|timeline| {
        timeline.stream.as_ref().is_none_or(|candidate| Arc::ptr_eq(candidate, stream) || is_same(candidate, stream))
    })
}

/// A stream that holds NaN is not equal to itself; its text is.
fn is_same(left: &Stream, right: &Stream) -> bool {
    is_equal(left, right) || !is_equal(left, left) && format!("{left:?}") == format!("{right:?}")
}

/// Compares two streams. A stream with a NaN attribute does not equal itself.
fn is_equal(left: &Stream, right: &Stream) -> bool {
    left == right
}

impl Timeline {
    fn offer(&mut self, found: FoundRecord, sides: Sides, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let upper = self.hits.partition_point(|hit| *hit < found.position);
        if self.hits.get(upper) == Some(&found.position) {
            return Ok(());
        }
        let gap = &mut self.gaps[upper];
        if upper > 0 && sides.after > 0 {
            if gap.behind.len() < sides.after {
                held.take(2 * size_of::<FoundRecord>() as u64)?;
                gap.behind.push(found);
            } else if let Some(mut last) = gap.behind.peek_mut()
                && found < *last
            {
                *last = found;
            }
        }
        if upper < self.hits.len() && sides.before > 0 {
            if gap.before.len() < sides.before {
                held.take(2 * size_of::<FoundRecord>() as u64)?;
                gap.before.push(Reverse(found));
            } else if let Some(mut first) = gap.before.peek_mut()
                && found > first.0
            {
                *first = Reverse(found);
            }
        }
        Ok(())
    }

    /// True when no record at or before `frontier` can be in the context of a hit.
    fn is_done(&self, frontier: RecordPosition, sides: Sides) -> bool {
        let Some((oldest, gap)) = self.hits.first().zip(self.gaps.first()) else { return true };
        let is_full = gap.before.len() >= sides.before;
        let first = gap.before.peek().map_or(*oldest, |Reverse(first)| first.position);
        is_full && first > frontier
    }

    fn into_found(self) -> impl Iterator<Item = FoundRecord> {
        self.gaps
            .into_iter()
            .flat_map(|gap| gap.behind.into_iter().chain(gap.before.into_iter().map(|Reverse(found)| found)))
    }
}
