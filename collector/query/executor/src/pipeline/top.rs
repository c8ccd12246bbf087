//! `| top 10 by user`: the most frequent values of a field, with their counts. Exact; ties are broken by the order of
//! values.
//!
//! Most values are strings, which have their own table ([`Tally`]). If a column holds distinct strings, they are
//! counted by number first, so each is looked up in the table once per row group.

use super::cell::{Cell, report_comparison};
use super::tally::{Tables, Tally, TextBuffer};
use super::view::{Made as MadeField, Row, View};
use crate::limits::ENTRY_BYTES;
use crate::scan::Held;
use arrow_array::{Array, StringArray};
use engine::{AttributeColumn, Strings};
use filter::{QueryError, QueryGuard, RowBitmap, Stop};
use model::{Field, Value};
use record_store::RecordColumns;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::slice;
use std::sync::Arc;

/// Values and how often they were seen.
#[derive(Debug)]
pub(crate) struct Top {
    field: Field,
    count: usize,
    columns: Vec<Arc<Field>>,
    strings: Tally,
    /// Values other than strings.
    places: HashMap<Box<str>, usize>,
    others: Vec<(Cell, u64)>,
    key: String,
    /// The memory charged for `places`.
    places_bytes: u64,
    counting: Option<Counting>,
    /// A buffer for the counts of the next column.
    spare: Vec<u32>,
}

/// A column of distinct strings that is being read, and how often each was seen.
#[derive(Debug)]
struct Counting {
    /// The row group, and where the column's strings are in memory.
    column: (u64, usize),
    values: StringArray,
    /// By number of the string.
    counts: Vec<u32>,
}

/// What counting one value costs.
const WORK_PER_VALUE: usize = 16;

impl Top {
    pub(crate) fn new(field: &Field, count: usize) -> Result<Top, QueryError> {
        let columns = vec![Arc::new(field.clone()), Arc::new(Field::Attribute("count".into()))];
        super::check_columns(columns.iter().map(|field| &**field))?;
        let field = field.clone();
        Ok(Top {
            field,
            count,
            columns,
            strings: Tally::default(),
            places: HashMap::new(),
            others: Vec::new(),
            key: String::new(),
            places_bytes: 0,
            counting: None,
            spare: Vec::new(),
        })
    }

    /// Counts strings in tables that all workers share.
    pub(crate) fn counting_in(self, tables: Tables) -> Top {
        Top { strings: Tally::in_tables(tables), ..self }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        vec![self.field.clone()]
    }

    pub(crate) fn columns(&self) -> &[Arc<Field>] {
        &self.columns
    }

    /// Counts a row with its number of records.
    pub(crate) fn add(
        &mut self,
        view: &View<'_>,
        rows: u64,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        match view.value(&self.field, guard)? {
            Cell::Missing => Ok(()),
            Cell::Value(Value::Str(text)) => self.strings.add(&text, rows, guard, held),
            cell @ (Cell::Value(_) | Cell::Time(_) | Cell::Duration(_)) => self.add_other(cell, rows, guard, held),
        }
    }

    /// Reads the columns that [`Top::add_stored`] uses.
    pub(crate) fn touch_stored(&self, columns: RecordColumns<'_>) {
        if let Field::Attribute(key) = &self.field {
            columns.batch().attribute_columns(key).for_each(drop);
        }
    }

    /// Counts the values of many records that no pipe has changed. False, and nothing counted, when they must be added one
    /// by one.
    pub(crate) fn add_stored(
        &mut self,
        columns: RecordColumns<'_>,
        first: usize,
        records: RowBitmap,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<bool, Stop> {
        let Field::Attribute(key) = self.field.clone() else { return Ok(false) };
        let mut of_key = columns.batch().attribute_columns(&key);
        let (Some(AttributeColumn::Str(strings)), None) = (of_key.next(), of_key.next()) else { return Ok(false) };
        drop(of_key);
        // A record without a value in the column may have one of another type, or its stream's.
        if let Some(nulls) = strings.nulls().filter(|nulls| nulls.null_count() > 0)
            && records.rows().any(|row| nulls.is_null(first + row))
        {
            return Ok(false);
        }
        guard.spend(records.count() * WORK_PER_VALUE)?;
        if let (Strings::Distinct { numbers, values }, Some(batch)) = (strings, columns.batch().opened_number()) {
            let column = (batch, values.value_offsets().as_ptr().addr());
            if self.counting.as_ref().is_none_or(|counting| counting.column != column) {
                self.flush(guard, held)?;
                let mut counts = std::mem::take(&mut self.spare);
                counts.resize(values.len(), 0);
                self.counting = Some(Counting { column, values: values.clone(), counts });
            }
            if let Some(counting) = &mut self.counting {
                let (numbers, counts) = (&numbers.values()[first..], &mut counting.counts);
                records.for_each_row(|row| {
                    counts[usize::try_from(numbers[row]).expect("places are counted from zero")] += 1;
                });
            }
            return Ok(true);
        }
        match strings {
            Strings::Each(texts) => self.strings.add_rows(texts, first, records, guard, held)?,
            // This batch has no number, so it could not be told from a later one.
            Strings::Distinct { .. } => {
                for row in records.rows() {
                    self.strings.add(strings.value(first + row), 1, guard, held)?;
                }
            }
        }
        Ok(true)
    }

    /// Adds the rows of a rollup, each with its number of records.
    pub(crate) fn add_counted(
        &mut self,
        columns: RecordColumns<'_>,
        counts: &[u64],
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        if let Field::Attribute(key) = self.field.clone()
            && let Some(AttributeColumn::Str(Strings::Distinct { numbers, values })) =
                columns.batch().attribute_columns(&key).next()
        {
            // A value has a row for each service and level.
            let mut by_value = vec![0; values.len()];
            for (row, count) in counts.iter().enumerate().filter(|(row, _)| numbers.is_valid(*row)) {
                by_value[usize::try_from(numbers.value(row)).expect("places are counted from zero")] += count;
            }
            guard.spend(counts.len() + values.len() * WORK_PER_VALUE)?;
            let seen = by_value.into_iter().enumerate().filter(|(_, count)| *count > 0);
            for (number, count) in seen {
                self.strings.add(values.value(number), count, guard, held)?;
            }
            return Ok(());
        }
        for (row, count) in counts.iter().enumerate().filter(|(_, count)| **count > 0) {
            self.add(&View::stored(columns, row), *count, guard, held)?;
        }
        Ok(())
    }

    /// Moves the counts by number into the table.
    fn flush(&mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        let Some(Counting { values, mut counts, .. }) = self.counting.take() else { return Ok(()) };
        self.strings.add_all(&values, &counts, guard, held)?;
        counts.clear();
        self.spare = counts;
        Ok(())
    }

    /// Counts the pending values.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        let flushed = self.flush(guard, held);
        flushed.and(self.strings.settle(guard, held))
    }

    fn add_other(&mut self, cell: Cell, count: u64, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        self.key.clear();
        cell.write_key(&mut self.key);
        guard.spend(self.key.len())?;
        if let Some(place) = self.places.get(&*self.key) {
            self.others[*place].1 += count;
            return Ok(());
        }
        let own = 2 * size_of::<(Cell, u64)>() as u64 + cell.bytes() * 2;
        let place_bytes = ENTRY_BYTES + self.key.len() as u64;
        held.take(place_bytes + own)?;
        self.places_bytes += place_bytes;
        self.places.insert(self.key.as_str().into(), self.others.len());
        self.others.push((cell, count));
        Ok(())
    }

    /// Adds what another worker counted, and settled.
    pub(crate) fn absorb(&mut self, other: Top, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        debug_assert!(other.counting.is_none(), "what is only noted is lost");
        self.strings.absorb(other.strings, guard, held)?;
        other.others.into_iter().try_for_each(|(cell, count)| self.add_other(cell, count, guard, held))
    }

    pub(crate) fn finish(mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<super::Made, Stop> {
        self.settle(guard, held)?;
        self.places = HashMap::new();
        held.give_back(self.places_bytes);
        let mut best = Best { count: self.count, found: std::mem::take(&mut self.others), least: None };
        best.cut(guard)?;
        self.strings.show_all(|stored, count| {
            // Most are too rare to be looked at.
            if best.may_take(count) {
                held.take(2 * (size_of::<(Cell, u64)>() + stored.len()) as u64)?;
                let text = stored.text(&mut TextBuffer::default()).into();
                best.take(Cell::Value(Value::Str(text)), count, guard)?;
            }
            Ok(best.least())
        })?;
        best.cut(guard)?;
        held.take((best.found.len() * (size_of::<Row>() + 2 * size_of::<MadeField>())) as u64)?;
        let rows = best.found.into_iter().map(|(cell, count)| {
            let count = i64::try_from(count).unwrap_or(i64::MAX);
            vec![cell, Cell::Value(Value::Int(count))]
        });
        Ok(super::Made { rows: rows.collect(), columns: self.columns })
    }
}

/// The most frequent values so far: sorted up to the last cut, followed by those added since.
struct Best {
    count: usize,
    found: Vec<(Cell, u64)>,
    /// The count of the last one, when there were enough at the last cut.
    least: Option<u64>,
}

/// How many values are added before they are sorted and cut again.
const UNCUT_MAX: usize = 1_024;

impl Best {
    fn may_take(&self, count: u64) -> bool {
        self.count > 0 && count >= self.least()
    }

    /// A value with a lower count ranks after those already kept.
    fn least(&self) -> u64 {
        self.least.unwrap_or(0)
    }

    fn take(&mut self, cell: Cell, count: u64, guard: &QueryGuard) -> Result<(), Stop> {
        self.found.push((cell, count));
        if self.found.len() >= self.count.saturating_add(UNCUT_MAX) {
            self.cut(guard)?;
        }
        Ok(())
    }

    fn cut(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        basics::try_sort_unstable_by(&mut self.found, |left, right| {
            report_comparison(slice::from_ref(&left.0), slice::from_ref(&right.0), guard).map(|()| order(left, right))
        })?;
        self.found.truncate(self.count);
        self.least = self.found.last().map(|(_, count)| *count).filter(|_| self.found.len() == self.count);
        Ok(())
    }
}

fn order(left: &(Cell, u64), right: &(Cell, u64)) -> Ordering {
    right.1.cmp(&left.1).then_with(|| left.0.compare(&right.0))
}
