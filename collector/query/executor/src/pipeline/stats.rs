//! `| stats count(), p95(took) by service, 1m`: figures over groups.
//!
//! Rows that lack a group's field are a group of their own. Groups are ordered by their values, first name first.
//! Without `by` there is one group, even without rows.
//!
//! Figures that need more explanation have their own file: [`exact_sum`].

mod exact_sum;
mod figure;
mod measured;

use super::alike::{Alike, place_in};
use super::cell::{Cell, report_comparison};
use super::view::View;
use crate::limits::ENTRY_BYTES;
use crate::scan::Held;
use basics::Timestamp;
use engine::KeyPlace;
use filter::limits::SLICE_RECORDS;
use filter::{QueryError, QueryGuard, RowBitmap, Stop};
use measured::Measured;
use model::{Field, GroupColumn, StatColumn, StatFunction, StatGroup, TimeRange, TimeStep};
use record_store::RecordColumns;
use std::cmp::Ordering;
use std::collections::{BTreeMap, HashMap};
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
    places: HashMap<Box<str>, usize>,
    found: Vec<Group>,
    key: String,
    alike: Alike,
}

#[derive(Debug)]
struct Group {
    cells: Vec<Cell>,
    figures: Vec<Measured>,
}

impl Stats {
    pub(crate) fn new(
        columns: &[StatColumn],
        groups: &[GroupColumn],
        range: Option<TimeRange>,
    ) -> Result<Stats, QueryError> {
        let names = groups.iter().map(GroupColumn::column);
        let figures = columns.iter().map(StatColumn::column);
        let fields: Vec<Arc<Field>> = names.chain(figures).map(Arc::new).collect();
        super::check_columns(fields.iter().map(|field| &**field))?;
        Ok(Stats {
            groups: groups.iter().map(|group| group.by.clone()).collect(),
            functions: columns.iter().map(|column| column.function.clone()).collect(),
            columns: fields,
            range,
            places: HashMap::new(),
            found: Vec::new(),
            key: String::new(),
            alike: Alike::default(),
        })
    }

    /// The fields that are read.
    pub(crate) fn fields(&self) -> Vec<Field> {
        let groups = self.groups.iter().map(|group| match group {
            StatGroup::Field(field) => field.clone(),
            StatGroup::TimeBucket(_) => Field::Time,
        });
        groups.chain(self.functions.iter().filter_map(|function| field_of(function).cloned())).collect()
    }

    pub(crate) fn columns(&self) -> &[Arc<Field>] {
        &self.columns
    }

    /// True when rows that are alike may be added at once: each figure only counts them.
    pub(crate) fn counts_rows(&self) -> bool {
        self.functions.iter().all(|function| match function {
            StatFunction::Count(_) | StatFunction::CountDistinct(_) | StatFunction::Rate => true,
            StatFunction::Sum(_)
            | StatFunction::Average(_)
            | StatFunction::Min(_)
            | StatFunction::Max(_)
            | StatFunction::Quantile { .. } => false,
        })
    }

    /// The buckets of time among the groups.
    pub(crate) fn steps(&self) -> impl Iterator<Item = TimeStep> {
        self.groups.iter().filter_map(|group| match group {
            StatGroup::TimeBucket(step) => Some(*step),
            StatGroup::Field(_) => None,
        })
    }

    /// The fields that are read besides times for buckets.
    pub(crate) fn fields_beside_steps(&self) -> Vec<Field> {
        let groups = self.groups.iter().filter_map(|group| match group {
            StatGroup::Field(field) => Some(field.clone()),
            StatGroup::TimeBucket(_) => None,
        });
        groups.chain(self.functions.iter().filter_map(|function| field_of(function).cloned())).collect()
    }

    /// Counts many records that no pipe has changed. False, and nothing counted, when they must be added one by one.
    pub(crate) fn add_stored(
        &mut self,
        columns: RecordColumns<'_>,
        first: usize,
        records: RowBitmap,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<bool, Stop> {
        if !self.counts_rows() || self.steps().next().is_some() {
            return Ok(false);
        }
        if records.is_empty() {
            return Ok(true);
        }
        let fields = self.fields_beside_steps();
        if fields.is_empty() {
            self.add(&View::stored(columns, first), records.count() as u64, guard, held)?;
            return Ok(true);
        }
        let mut alike = std::mem::take(&mut self.alike);
        guard.spend(records.count() * fields.len())?;
        let place = |key: &str| place_in(columns.batch(), key);
        let Some(grouped) = alike.grouped(columns, first, records, &fields, &place, |_| 1) else { return Ok(false) };
        for (row, count) in grouped {
            self.add(&View::stored(columns, first + row), count, guard, held)?;
        }
        self.alike = alike;
        Ok(true)
    }

    /// Adds the rows of a rollup, each with its number of records. Only if [`Stats::counts_rows`].
    pub(crate) fn add_counted(
        &mut self,
        columns: RecordColumns<'_>,
        counts: &[u64],
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        let fields = self.fields_beside_steps();
        let place = |key: &str| match columns.batch().attribute_columns(key).next() {
            Some(_) => KeyPlace::Column(0),
            None => KeyPlace::Streams,
        };
        let mut alike = std::mem::take(&mut self.alike);
        for (first, counts) in (0..).step_by(SLICE_RECORDS).zip(counts.chunks(SLICE_RECORDS)) {
            let records = RowBitmap::first(counts.len()).retain(|row| counts[row] > 0);
            if records.is_empty() {
                continue;
            }
            match alike.grouped(columns, first, records, &fields, &place, |row| counts[row]) {
                Some(grouped) => {
                    for (row, count) in grouped {
                        self.add(&View::stored(columns, first + row), count, guard, held)?;
                    }
                }
                None => {
                    for row in records.rows() {
                        self.add(&View::stored(columns, first + row), counts[row], guard, held)?;
                    }
                }
            }
        }
        self.alike = alike;
        Ok(())
    }

    /// Adds a row with its number of records, which exceeds one only if [`Stats::counts_rows`].
    pub(crate) fn add(
        &mut self,
        view: &View<'_>,
        rows: u64,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        let mut cells = Vec::with_capacity(self.groups.len());
        self.key.clear();
        for group in &self.groups {
            let cell = match group {
                StatGroup::Field(field) => view.value(field, guard)?,
                StatGroup::TimeBucket(step) => match view.value(&Field::Time, guard)? {
                    Cell::Time(time) => Cell::Time(step.start_of(time)),
                    Cell::Missing | Cell::Duration(_) | Cell::Value(_) => Cell::Missing,
                },
            };
            cell.write_key(&mut self.key);
            cells.push(cell);
        }
        guard.spend(self.key.len())?;
        let place = match self.places.get(&*self.key) {
            Some(place) => *place,
            None => self.begin(cells, held)?,
        };
        for (figure, function) in self.found[place].figures.iter_mut().zip(&self.functions) {
            match field_of(function) {
                None => figure.count(rows),
                Some(field) => figure.add(&view.value(field, guard)?, rows, function, held)?,
            }
        }
        Ok(())
    }

    fn begin(&mut self, cells: Vec<Cell>, held: &mut Held<'_>) -> Result<usize, Stop> {
        let columns = cells.len() + self.functions.len();
        // The cells are held twice: as such, and as a row of the result, which is built before anything is released.
        let cell_bytes: u64 = cells.iter().map(Cell::bytes).sum();
        let row_bytes = (columns * size_of::<super::view::Made>()) as u64 + size_of::<super::view::Row>() as u64;
        let figures = (self.functions.len() * size_of::<Measured>()) as u64;
        let bytes = ENTRY_BYTES + self.key.len() as u64 + cell_bytes * 2 + row_bytes * 2 + figures;
        held.take(bytes + 2 * size_of::<Group>() as u64)?;
        let place = self.found.len();
        let figures = self.functions.iter().map(Measured::new).collect();
        self.found.push(Group { cells, figures });
        self.places.insert(self.key.as_str().into(), place);
        Ok(place)
    }

    /// Adds what another worker counted.
    pub(crate) fn absorb(&mut self, other: Stats, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        let mut theirs: Vec<Option<Group>> = other.found.into_iter().map(Some).collect();
        for (key, place) in other.places {
            let Some(group) = theirs.get_mut(place).and_then(Option::take) else { continue };
            guard.spend(key.len())?;
            let place = match self.places.get(&*key) {
                Some(place) => *place,
                None => {
                    self.key.clear();
                    self.key.push_str(&key);
                    self.begin(group.cells, held)?
                }
            };
            for (own, figure) in self.found[place].figures.iter_mut().zip(group.figures) {
                own.absorb(figure, held)?;
            }
        }
        Ok(())
    }

    /// Orders the groups. No more can be added afterwards.
    fn sort(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        self.places = HashMap::new();
        basics::try_sort_unstable_by(&mut self.found, |left, right| {
            report_comparison(&left.cells, &right.cells, guard).map(|()| order_of(&left.cells, &right.cells))
        })
    }

    /// The columns, and a row for each group.
    pub(crate) fn finish(mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<super::Made, Stop> {
        if self.groups.is_empty() && self.found.is_empty() {
            self.key.clear();
            self.begin(Vec::new(), held)?;
        }
        self.sort(guard)?;
        let step = self.steps().next();
        let rows = self.found.into_iter().map(|group| {
            let bucket = group.cells.iter().zip(&self.groups).find_map(|(cell, group)| match (cell, group) {
                (Cell::Time(start), StatGroup::TimeBucket(_)) => Some(*start),
                _ => None,
            });
            let seconds = seconds_of(self.range, bucket.zip(step));
            let figures = group.figures.into_iter().map(|figure| figure.finish(seconds));
            group.cells.into_iter().chain(figures).collect()
        });
        Ok(super::Made { rows: rows.collect(), columns: self.columns })
    }
}

/// Groups that were counted by buckets of time, and can be added up over any run of buckets.
#[derive(Debug)]
pub(super) struct Buckets {
    columns: Vec<Arc<Field>>,
    functions: Vec<StatFunction>,
    /// The cells of each group, in the order of a result.
    groups: Vec<Vec<Cell>>,
    /// The start of a bucket, the number of a group, and its figures there; ordered by time.
    counted: Vec<(Timestamp, usize, Vec<Measured>)>,
}

impl Buckets {
    /// Takes apart stats whose last group is a bucket of time. That column is removed.
    pub(super) fn of(mut stats: Stats, guard: &QueryGuard) -> Result<Buckets, Stop> {
        stats.sort(guard)?;
        stats.columns.remove(stats.groups.len() - 1);
        let (mut groups, mut counted) = (Vec::<Vec<Cell>>::new(), Vec::with_capacity(stats.found.len()));
        for Group { mut cells, figures } in stats.found {
            let Some(Cell::Time(start)) = cells.pop() else { continue };
            if groups.last().is_none_or(|last| order_of(last, &cells).is_ne()) {
                groups.push(cells);
            }
            counted.push((start, groups.len() - 1, figures));
        }
        counted.sort_by_key(|(start, ..)| *start);
        Ok(Buckets { columns: stats.columns, functions: stats.functions, groups, counted })
    }

    /// The places of the buckets that start in a range.
    pub(super) fn within(&self, range: TimeRange) -> Range<usize> {
        let place = |time| self.counted.partition_point(|(start, ..)| *start < time);
        place(range.start)..place(range.end)
    }

    /// The table that the stats without their buckets would make of this range.
    pub(super) fn table(&self, range: TimeRange, guard: &QueryGuard, held: &mut Held<'_>) -> Result<super::Made, Stop> {
        let empty = || self.functions.iter().map(Measured::new).collect::<Vec<_>>();
        let mut sums = BTreeMap::new();
        for (_, group, figures) in &self.counted[self.within(range)] {
            guard.spend(size_of_val(&**figures))?;
            for (sum, figure) in sums.entry(*group).or_insert_with(empty).iter_mut().zip(figures) {
                sum.absorb(figure.clone(), held)?;
            }
        }
        if sums.is_empty() && self.columns.len() == self.functions.len() {
            sums.insert(0, empty());
        }
        let seconds = seconds_of(Some(range), None);
        // The memory of these rows was charged with their groups.
        let rows = sums.into_iter().map(|(group, figures)| {
            let cells = self.groups.get(group).into_iter().flatten().cloned();
            cells.chain(figures.into_iter().map(|figure| figure.finish(seconds))).collect()
        });
        Ok(super::Made { rows: rows.collect(), columns: self.columns.clone() })
    }
}

fn order_of(left: &[Cell], right: &[Cell]) -> Ordering {
    let mut orders = left.iter().zip(right).map(|(left, right)| left.compare(right));
    orders.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

/// The time that a group covers: the range, or its bucket within the range.
fn seconds_of(range: Option<TimeRange>, bucket: Option<(Timestamp, TimeStep)>) -> Option<f64> {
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

/// The field that a figure is computed from.
pub(super) fn field_of(function: &StatFunction) -> Option<&Field> {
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
