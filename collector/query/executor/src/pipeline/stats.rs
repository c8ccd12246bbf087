//! `| stats count(), p95(took) by service, 1m`: figures over groups.
//!
//! Rows that lack a group's field are a group of their own. Groups are ordered by their values, first name first.
//! Without `by` there is one group, even without rows.
//!
//! Each row of a chunk gets the number of its group, and then each [`aggregate`] runs over its column.
//!
//! Start at [`Stats::add`].

mod aggregate;
mod distinct;
mod exact_sum;
mod measured;
mod statistic;
mod texts;
mod weighted;

use super::best::Best;
use super::cell::{Cell, CellRef, report_comparison};
use super::chunk::Chunk;
use super::column::{Classes, Column};
use super::keys::{EMPTY_KEY, KeyMap, decode, in_batches, prefetch};
use super::sort::{WantedRows, by_key};
use super::view::{ComputedField, Row, WORK_PER_VALUE, provides};
use crate::scan::HeldMemory;
use aggregate::Aggregate;
use basics::Timestamp;
use filter::{QueryError, QueryGuard, Stop};
use model::{Field, GroupColumn, SortKey, StatColumn, StatFunction, StatGroup, TimeRange, TimeStep};
use record_store::{Aggregation, GroupSummary, Measure, SummaryRequest};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Groups and their figures so far.
#[derive(Debug)]
pub(crate) struct Stats {
    groups: Vec<StatGroup>,
    functions: Vec<StatFunction>,
    columns: Vec<Arc<Field>>,
    /// The queried range, for rates; `None` when it has no beginning or no end.
    range: Option<TimeRange>,
    /// Numbers the groups.
    keys: KeyMap<usize>,
    /// One for each function.
    aggregates: Vec<Aggregate>,
    /// The memory of a group without its values. It includes a row of the result, which is built before anything is
    /// released.
    group_bytes: usize,
    /// Groups with many values get sketches.
    pub(super) is_bounded: bool,
    /// Counts are in parts of this: 1 until weights are applied.
    count_unit: u64,
}

impl Stats {
    pub(crate) fn new(
        columns: &[StatColumn],
        groups: &[GroupColumn],
        range: Option<TimeRange>,
    ) -> Result<Stats, QueryError> {
        let names = groups.iter().map(GroupColumn::column);
        let stats = columns.iter().map(StatColumn::column);
        let fields: Vec<Arc<Field>> = names.chain(stats).map(Arc::new).collect();
        super::check_columns(fields.iter().map(|field| &**field))?;
        let aggregates: Vec<Aggregate> = columns.iter().map(|column| Aggregate::new(&column.function)).collect();
        let row_bytes = size_of::<Row>() + fields.len() * size_of::<ComputedField>();
        Ok(Stats {
            groups: groups.iter().map(|group| group.by.clone()).collect(),
            functions: columns.iter().map(|column| column.function.clone()).collect(),
            columns: fields,
            range,
            keys: KeyMap::default(),
            group_bytes: 2 * (row_bytes + aggregates.iter().map(Aggregate::group_bytes).sum::<usize>()),
            aggregates,
            is_bounded: false,
            count_unit: 1,
        })
    }

    /// The fields that are read. The time for buckets is the last one.
    pub(crate) fn fields(&self) -> Vec<Field> {
        self.fields_beside_steps().into_iter().chain(self.steps().next().map(|_| Field::Time)).collect()
    }

    pub(crate) fn columns(&self) -> &[Arc<Field>] {
        &self.columns
    }

    /// True when rows that are alike may be added at once: each figure only counts them.
    pub(crate) fn counts_rows(&self) -> bool {
        !self.aggregates.iter().any(|aggregate| matches!(aggregate, Aggregate::Numeric { .. }))
    }

    /// The buckets of time among the groups.
    pub(crate) fn steps(&self) -> impl Iterator<Item = TimeStep> {
        self.groups.iter().filter_map(|group| match group {
            StatGroup::TimeBucket(step) => Some(*step),
            StatGroup::Field(_) => None,
        })
    }

    /// True when there are buckets of time, and these times fall into one.
    pub(crate) fn is_one_bucket(&self, times: TimeRange) -> bool {
        let last = Timestamp(times.end.0.saturating_sub(1));
        self.steps().next().is_some() && self.steps().all(|step| step.start(times.start) == step.start(last))
    }

    /// The fields that are read besides times for buckets.
    pub(crate) fn fields_beside_steps(&self) -> Vec<Field> {
        let groups = self.groups.iter().filter_map(|group| match group {
            StatGroup::Field(field) => Some(field.clone()),
            StatGroup::TimeBucket(_) => None,
        });
        let mut fields: Vec<Field> = groups.collect();
        for field in self.functions.iter().filter_map(function_field) {
            if !fields.contains(field) {
                fields.push(field.clone());
            }
        }
        fields
    }

    /// What a database has to compute. Fields that are only counted tell its groups apart.
    pub(super) fn summary_request(&self) -> SummaryRequest {
        let mut request = SummaryRequest::default();
        for group in &self.groups {
            if let StatGroup::Field(field) = group {
                request.fields.push(field.clone());
            }
        }
        for function in &self.functions {
            if let StatFunction::Count(Some(field)) | StatFunction::CountDistinct(field) = function {
                request.fields.push(field.clone());
            }
            if let Some(measure) = function_measure(function)
                && !request.measures.contains(&measure)
            {
                request.measures.push(measure);
            }
        }
        request
    }

    /// Adds rows, and counts their records in `added`. With `summaries`, each row has its numbers there.
    ///
    /// If a new group does not fit the memory, only the rows before it are added. If the values of a figure do not fit,
    /// that figure lacks the last rows.
    pub(super) fn add(
        &mut self,
        chunk: &Chunk<'_>,
        summaries: Option<&[GroupSummary]>,
        added: &mut u64,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let columns = self.groups.iter().map(|group| match group {
            StatGroup::Field(field) => Cow::Borrowed(chunk.column(field)),
            StatGroup::TimeBucket(step) => Cow::Owned(bucket_column(chunk.column(&Field::Time), *step)),
        });
        let columns: Vec<_> = columns.collect();
        let classes = Classes::from_columns(columns.iter().map(|column| &**column), chunk.rows.len());
        let mut by_class = Vec::with_capacity(classes.firsts.len());
        let cells = |row| columns.iter().map(move |column| column.cell(row));
        let mut result = in_batches(classes.firsts.iter().map(|(_, row)| *row), cells, |keys| {
            prefetch(keys.iter().map(|(_, key)| (&self.keys, *key)));
            keys.iter().try_for_each(|(_, key)| self.group(key, guard, held).map(|group| by_class.push(group)))
        });
        let mut groups = classes.numbers;
        if let Some((_, first_refused)) = classes.firsts.get(by_class.len()) {
            groups.truncate(*first_refused);
        }
        for class in &mut groups {
            *class = by_class[*class];
        }
        let measures = if summaries.is_some() { self.summary_request().measures } else { Vec::new() };
        for (aggregate, function) in self.aggregates.iter_mut().zip(&self.functions) {
            if let Some(summaries) = summaries
                && let Aggregate::Numeric { empty, stats } = aggregate
            {
                let wanted = function_measure(function);
                let measured = measures.iter().enumerate().find(|(_, measure)| Some(*measure) == wanted.as_ref());
                result = result.and(groups.iter().zip(&chunk.rows).try_for_each(|(group, row)| match measured {
                    Some((index, measure)) => {
                        stats[*group].add_summary(&summaries[*row], index, &measure.field, empty, held)
                    }
                    None => stats[*group].add_ends(summaries[*row].times, empty, held),
                }));
            } else {
                result = result.and(aggregate.add(chunk, function_field(function), &groups, held));
            }
            if self.is_bounded {
                result = result.and(by_class.iter().try_for_each(|group| aggregate.bound(*group, held)));
            }
        }
        *added += chunk.weights[..groups.len()].iter().sum::<u64>();
        result
    }

    /// Returns the number of a group, and creates the group if it is new.
    #[inline(always)]
    fn group(&mut self, key: &[u8], guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<usize, Stop> {
        guard.spend(key.len())?;
        if let Some(group) = self.keys.get_mut(key) {
            return Ok(*group);
        }
        let group = self.keys.len();
        held.take((self.group_bytes + key.len()) as u64)?;
        self.keys.insert_new(key, group, held)?;
        for aggregate in &mut self.aggregates {
            aggregate.resize(group + 1);
        }
        Ok(group)
    }

    /// Adds what another worker counted.
    pub(crate) fn absorb(&mut self, other: Stats, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        for (from, key) in by_number(&other.keys) {
            let group = self.group(key, guard, held)?;
            for (aggregate, other) in self.aggregates.iter_mut().zip(&other.aggregates) {
                aggregate.absorb(group, other, from, held)?;
                if self.is_bounded {
                    guard.check()?;
                    aggregate.bound(group, held)?;
                }
            }
        }
        Ok(())
    }

    /// The columns, and a row for each group. Rows that are not wanted may be left out.
    pub(super) fn finish(
        mut self,
        wanted: WantedRows<'_>,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<super::PipeOutput, Stop> {
        if self.groups.is_empty() {
            self.group(EMPTY_KEY, guard, held)?;
        }
        let column_of = |key: &SortKey| self.columns.iter().position(|column| provides(column, &key.field));
        let sorted: Vec<_> = wanted.order.iter().filter_map(|key| Some((key, column_of(key)?))).collect();
        let mut best = Best::new(wanted.count.unwrap_or(usize::MAX), |left, right| {
            let mut orders = sorted.iter().map(|(key, at)| by_key(key, &left[*at].borrowed(), &right[*at].borrowed()));
            orders.find(|order| order.is_ne()).unwrap_or_else(|| compare_values(left, right))
        });
        let step = self.steps().next();
        let mut row = Vec::new();
        for (group, key) in by_number(&self.keys) {
            decode_into(&mut row, key, held)?;
            let bucket = row.iter().zip(&self.groups).find_map(|(cell, group)| match (cell, group) {
                (Cell::Time(start), StatGroup::TimeBucket(_)) => Some(*start),
                _ => None,
            });
            let seconds = bucket_seconds(self.range, bucket.zip(step));
            row.extend(self.aggregates.iter_mut().map(|aggregate| aggregate.finish(group, seconds, self.count_unit)));
            best.offer(&mut row, guard)?;
        }
        let is_approximate = self.aggregates.iter().any(Aggregate::has_sketch);
        Ok(super::PipeOutput { rows: best.into_sorted(guard)?, columns: self.columns, is_approximate })
    }
}

/// Groups that were counted by buckets of time, and can be added up over any run of buckets.
#[derive(Debug)]
pub(super) struct Buckets {
    columns: Vec<Arc<Field>>,
    functions: Vec<StatFunction>,
    aggregates: Vec<Aggregate>,
    count_unit: u64,
    /// The cells of each group, in the order of a result.
    groups: Vec<Vec<Cell>>,
    /// The start of a bucket, the number of a group, and where its figures are in the aggregates; ordered by time.
    counted: Vec<(Timestamp, usize, usize)>,
}

impl Buckets {
    /// Takes apart stats whose last group is a bucket of time. That column is removed.
    pub(super) fn new(mut stats: Stats, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<Buckets, Stop> {
        let mut found = Vec::with_capacity(stats.keys.len());
        for (key, number) in stats.keys.iter() {
            let mut cells = Vec::new();
            decode_into(&mut cells, key, held)?;
            found.push((cells, *number));
        }
        basics::try_sort_unstable_by(&mut found, |(left, _), (right, _)| {
            report_comparison(left, right, guard).map(|()| compare_values(left, right))
        })?;
        stats.columns.remove(stats.groups.len() - 1);
        let mut groups = Vec::<Vec<Cell>>::new();
        let mut counted = Vec::with_capacity(found.len());
        for (mut cells, stats) in found {
            let Some(Cell::Time(start)) = cells.pop() else { continue };
            if groups.last().is_none_or(|last| compare_values(last, &cells).is_ne()) {
                groups.push(cells);
            }
            counted.push((start, groups.len() - 1, stats));
        }
        counted.sort_by_key(|(start, ..)| *start);
        Ok(Buckets {
            columns: stats.columns,
            functions: stats.functions,
            aggregates: stats.aggregates,
            count_unit: stats.count_unit,
            groups,
            counted,
        })
    }

    /// The places of the buckets that start in a range.
    pub(super) fn within(&self, range: TimeRange) -> Range<usize> {
        let first = self.counted.partition_point(|(start, ..)| *start < range.start);
        let end = self.counted.partition_point(|(start, ..)| *start < range.end);
        first..end
    }

    /// The start of each of these buckets, and the number of its group.
    pub(super) fn groups(&self, positions: Range<usize>) -> impl Iterator<Item = (Timestamp, usize)> {
        self.counted[positions].iter().map(|(start, group, _)| (*start, *group))
    }

    /// The table that the stats without their buckets would make of this range. The `expected` groups get a row even
    /// without records.
    pub(super) fn table(
        &self,
        range: TimeRange,
        expected: &[usize],
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<super::PipeOutput, Stop> {
        let mut sums: Vec<Aggregate> = self.functions.iter().map(Aggregate::new).collect();
        let expected = if self.columns.len() == self.functions.len() { &[0] } else { expected };
        guard.spend(expected.len() * WORK_PER_VALUE)?;
        let mut numbers: BTreeMap<usize, usize> = expected.iter().copied().zip(0..).collect();
        for sum in &mut sums {
            sum.resize(numbers.len());
        }
        for (_, group, stats) in &self.counted[self.within(range)] {
            let next = numbers.len();
            let number = *numbers.entry(*group).or_insert(next);
            for (sum, aggregate) in sums.iter_mut().zip(&self.aggregates) {
                guard.spend(WORK_PER_VALUE + sum.group_bytes())?;
                sum.resize(numbers.len());
                sum.absorb(number, aggregate, *stats, held)?;
            }
        }
        let seconds = bucket_seconds(Some(range), None);
        // The memory of these rows was charged with their groups.
        let rows = numbers.into_iter().map(|(group, number)| {
            let cells = self.groups.get(group).into_iter().flatten().cloned();
            cells.chain(sums.iter_mut().map(|sum| sum.finish(number, seconds, self.count_unit))).collect()
        });
        Ok(super::PipeOutput { rows: rows.collect(), columns: self.columns.clone(), is_approximate: false })
    }
}

/// The groups in the order in which they were found. Their figures are stored in that order, and it is often nearly sorted.
fn by_number(keys: &KeyMap<usize>) -> impl Iterator<Item = (usize, &[u8])> {
    let mut listed = vec![EMPTY_KEY; keys.len()];
    for (key, number) in keys.iter() {
        listed[*number] = key;
    }
    listed.into_iter().enumerate()
}

/// Replaces each time by the start of its bucket.
fn bucket_column(times: &Column<'_>, step: TimeStep) -> Column<'static> {
    let even_width = i64::try_from(step.width.as_nanos()).ok().filter(|width| *width > 0 && step.is_even());
    let mut bucket = 0..0;
    let starts = times.cells().map(|cell| {
        let CellRef::Time(time) = *cell else { return None };
        if !bucket.contains(&time) {
            bucket = if let Some(width) = even_width {
                let offset = time.rem_euclid(width);
                time.saturating_sub(offset)..time.saturating_add(width - offset)
            } else {
                let start = step.start(Timestamp(time));
                start.0..step.next(start).0
            };
        }
        Some(bucket.start)
    });
    let starts: Vec<Option<i64>> = starts.collect();
    let cell = |index: usize| Some(starts[index].map_or(CellRef::Missing, CellRef::Time));
    if starts.iter().all(|start| *start == starts[0]) {
        return Column::constant(cell(0), times.indexes.len());
    }
    // Ranges exclude their end, so no record has the last time.
    Column::coded(&times.indexes, |index| starts[index].unwrap_or(i64::MAX).cast_unsigned(), cell)
}

/// Fills an empty row with the values of a group. The length of the key was charged for them; lists and maps take more.
fn decode_into(row: &mut Vec<Cell>, key: &[u8], held: &mut HeldMemory<'_>) -> Result<(), Stop> {
    row.extend(decode(key));
    let structured = row.iter().filter(|cell| matches!(cell.borrowed(), CellRef::Other(_)));
    held.take(structured.map(Cell::bytes).sum::<u64>().saturating_sub(key.len() as u64))
}

fn compare_values(left: &[Cell], right: &[Cell]) -> Ordering {
    let mut orders = left.iter().zip(right).map(|(left, right)| left.compare(right));
    orders.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

/// The time that a group covers: the range, or its bucket within the range.
fn bucket_seconds(range: Option<TimeRange>, bucket: Option<(Timestamp, TimeStep)>) -> Option<f64> {
    let range = match bucket {
        None => range?,
        Some((start, step)) => {
            let bucket = TimeRange { start, end: step.next(start) };
            range.map_or(bucket, |range| range.intersect(bucket))
        }
    };
    let seconds = range.end.since(range.start).as_secs_f64();
    (seconds > 0.0).then_some(seconds)
}

/// What a database computes for a figure. Counts, and the first and the last time, come with every group.
fn function_measure(function: &StatFunction) -> Option<Measure> {
    let aggregation = match function {
        StatFunction::Count(_) | StatFunction::Rate | StatFunction::CountDistinct(_) => return None,
        StatFunction::Min(Field::Time) | StatFunction::Max(Field::Time) => return None,
        StatFunction::Min(_) | StatFunction::Max(_) => Aggregation::Extremes,
        StatFunction::Sum(_) | StatFunction::Average(_) => Aggregation::Sum,
        StatFunction::Quantile { .. } => Aggregation::Values,
    };
    Some(Measure { field: function_field(function)?.clone(), aggregation })
}

/// The field that a figure is computed from.
pub(super) fn function_field(function: &StatFunction) -> Option<&Field> {
    match function {
        StatFunction::Count(field) => field.as_ref(),
        StatFunction::Rate => None,
        StatFunction::CountDistinct(field)
        | StatFunction::Sum(field)
        | StatFunction::Average(field)
        | StatFunction::Min(field)
        | StatFunction::Max(field)
        | StatFunction::Quantile { field, .. } => Some(field),
    }
}
