//! What sets one set of records apart from another: the values that are much more or much less frequent in it.
//!
//! Each side is a filter and a range, so the sides may be a selection and the rest, two versions, or two days.
//!
//! Always true:
//! - the sizes of the sides are exact; all other counts are of an even sample, which is the whole side when it is small;
//! - a difference that chance explains is not reported, and the records of one trace count as one piece of evidence;
//! - the result does not depend on the number of workers or on where the records are stored.
//!
//! Start at [`compare`]. `table.rs` collects values, `ranking.rs` judges them, `traces.rs` looks at the other spans of
//! the traces, and `durations.rs` decides which spans are slow. docs/design/findings.md#comparisons has the reasons.

mod durations;
mod ranking;
mod table;
mod traces;

pub use durations::{DurationsRequest, DurationsResult, SlowOperation, duration_bound, durations, slow_operations};
pub use traces::{ComparedStep, ComparedTraces, ExampleTrace};

use crate::limits::COMPARED_RECORDS;
use executor::{CutShort, QueryError, QueryGuard, SampleRequest, Work};
use model::{Field, Filter, Record, Signal, TimeRange};
use ranking::KnownFacts;
use record_store::Snapshot;
use table::{Table, Unit};

/// One figure for each side.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Sides<T> {
    /// Of the selection.
    pub selected: T,
    /// Of what it is compared with.
    pub others: T,
}

/// The records of one side.
#[derive(Debug, Clone, PartialEq)]
pub struct RecordSet {
    /// What they match.
    pub filter: Filter,
    /// When they began.
    pub range: TimeRange,
}

/// The parameters of a comparison.
#[derive(Debug, Clone, PartialEq)]
pub struct CompareRequest {
    /// The two sides. They should not overlap.
    pub sides: Sides<RecordSet>,
    /// The condition that divides the sides. Its fields and words are no news, and are left out.
    pub divided_by: Filter,
}

/// What was found.
#[derive(Debug, Default)]
pub struct CompareResult {
    /// How many records each side has.
    pub matched: Sides<u64>,
    /// How the sampled records differ.
    pub records: Comparison,
    /// The operation that most selected records belong to, if that is not so of the others. For logs it is a service.
    pub main_operation: Option<MainOperation>,
    /// For spans: their durations and their traces.
    pub traces: Option<ComparedTraces>,
    /// How many records were put to the filters.
    pub scanned: u64,
    /// Why the result is incomplete.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// How two samples differ.
#[derive(Debug, Default, PartialEq)]
pub struct Comparison {
    /// The sizes of the samples.
    pub compared: Sides<u64>,
    /// How many traces they belong to; a record without a trace counts as one.
    pub independent: Sides<u64>,
    /// A side has too few records, or records of too few traces, for any difference to count.
    pub is_too_few: bool,
    /// The records have more fields than are compared.
    pub has_more_fields: bool,
    /// With `is_too_few`, instead of the other lists: the values that the whole selection has, the rarest first.
    pub untested: Vec<Difference>,
    /// The clearest first; those with an explanation last.
    pub differences: Vec<Difference>,
    /// The fields without a difference, each with its most frequent value.
    pub alike: Vec<Difference>,
    /// The fields whose values hardly repeat, such as ids.
    pub unique: Vec<String>,
}

/// A condition on one field, and how many records of each sample meet it.
#[derive(Debug, Clone, PartialEq)]
pub struct Difference {
    /// The field, as a query names it.
    pub field: String,
    /// How the field relates to `value`.
    pub relation: Relation,
    /// The value or the bound; empty for [`Relation::Present`] and [`Relation::Absent`].
    pub value: String,
    /// How many records meet the condition.
    pub counts: Sides<u64>,
    /// The condition as a query.
    pub query: String,
    /// The query for all other records.
    pub opposite_query: String,
    /// Why the difference is to be expected.
    pub explained_by: Option<Explanation>,
}

/// The kind of a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Relation {
    /// The field has this value.
    Equals,
    /// The message has this pattern.
    Pattern,
    /// The field is a number of at least this size.
    AtLeast,
    /// The field is a smaller number.
    Below,
    /// The record has the field.
    Present,
    /// The record lacks the field.
    Absent,
}

/// Why a difference says little.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Explanation {
    /// The selection is of failures, and the field only describes a failure.
    Failure,
    /// The sides consist of different operations or services, and within each the difference disappears.
    Operation,
}

/// The operation in which a comparison is one of like with like.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MainOperation {
    /// Its service.
    pub service: Box<str>,
    /// The name of its spans; `None` for logs.
    pub name: Option<Box<str>>,
    /// How many records of each sample belong to it.
    pub counts: Sides<u64>,
}

/// Which side a record is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Selected,
    Others,
}

impl<T> Sides<T> {
    fn get(&self, side: Side) -> &T {
        match side {
            Side::Selected => &self.selected,
            Side::Others => &self.others,
        }
    }

    fn get_mut(&mut self, side: Side) -> &mut T {
        match side {
            Side::Selected => &mut self.selected,
            Side::Others => &mut self.others,
        }
    }

    /// Converts both figures.
    pub fn map<U>(self, mut convert: impl FnMut(T) -> U) -> Sides<U> {
        Sides { selected: convert(self.selected), others: convert(self.others) }
    }
}

const SIDES: [Side; 2] = [Side::Selected, Side::Others];

impl CompareRequest {
    /// Compares the records of `among` that match `selected` with its other records.
    pub fn from_selection(among: &RecordSet, selected: Filter) -> CompareRequest {
        let others = narrow(among, Filter::Not(Box::new(selected.clone())));
        CompareRequest { sides: Sides { selected: narrow(among, selected.clone()), others }, divided_by: selected }
    }
}

/// Returns the records of a set that also meet the condition.
fn narrow(among: &RecordSet, condition: Filter) -> RecordSet {
    RecordSet { filter: Filter::And(vec![among.filter.clone(), condition]), range: among.range }
}

/// The filter for the records of a service, or for its spans of one name.
pub fn operation_filter(service: &str, name: Option<&str>) -> Filter {
    let named = name.map(|name| Filter::Equals { field: Field::Record(model::RecordField::Name), value: name.into() });
    Filter::And([insights::service_filter(service)].into_iter().chain(named).collect())
}

/// Compares two sets of records.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn compare(snapshot: &Snapshot, request: &CompareRequest, guard: &QueryGuard) -> Result<CompareResult, QueryError> {
    let mut result = CompareResult::default();
    let mut table = Table::new(snapshot.signal())?;
    for side in SIDES {
        let RecordSet { filter, range } = request.sides.get(side);
        let sampling = SampleRequest { filter, range: *range, records_max: COMPARED_RECORDS };
        let read =
            executor::sample(snapshot, sampling, guard, &mut |record, guard| table.add_record(side, record, guard))?;
        *result.matched.get_mut(side) = read.matched;
        result.note(read.scanned, read.cut_short, read.work);
    }
    let known = KnownFacts::new(&request.divided_by);
    result.records = ranking::evaluate(&table, &known);
    result.main_operation = main_operation(&table);
    if snapshot.signal() == Signal::Spans {
        result.traces = Some(traces::compare(snapshot, &table, &known, &mut result, guard)?);
    }
    Ok(result)
}

/// Like [`compare`], for records that were read already. The comparison is empty when the guard cuts it short.
pub fn compare_records(
    records: Sides<&[Record]>,
    divided_by: &Filter,
    guard: &QueryGuard,
) -> Result<Comparison, QueryError> {
    let has_spans = records.selected.iter().any(|record| record.span.is_some());
    let mut table = Table::new(if has_spans { Signal::Spans } else { Signal::Logs })?;
    for side in SIDES {
        if let Err(stop) = records.get(side).iter().try_for_each(|record| table.add_record(side, record, guard)) {
            return stop.cut_short().map(|_| Comparison::default());
        }
    }
    Ok(ranking::evaluate(&table, &KnownFacts::new(divided_by)))
}

impl CompareResult {
    /// Adds the effort of a scan.
    pub fn note(&mut self, scanned: u64, cut_short: Option<CutShort>, work: Work) {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
        self.work = self.work.and(work);
    }
}

/// The most frequent operation of the selection, if the others have it too, but with a much smaller share.
fn main_operation(table: &Table) -> Option<MainOperation> {
    let sizes = table.sizes();
    let all = table.operation_sizes();
    let operations = table.operations().map(|(operation, number)| (operation, all[number]));
    let ((service, name), counts) =
        operations.max_by_key(|(operation, counts)| (counts.selected, std::cmp::Reverse(*operation)))?;
    let is_rarer_in_others = counts.others * sizes.selected * 3 < counts.selected * sizes.others * 2;
    (counts.others > 0 && is_rarer_in_others).then(|| MainOperation {
        service: service.clone(),
        name: name.clone(),
        counts,
    })
}

/// How many of these units are on each side.
fn count_sides<'a>(units: impl IntoIterator<Item = &'a Unit>) -> Sides<u64> {
    let mut counts = Sides::default();
    for unit in units {
        *counts.get_mut(unit.side) += 1;
    }
    counts
}

#[cfg(test)]
mod tests;
