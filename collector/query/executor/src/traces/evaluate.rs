//! Evaluates a query on the spans of one trace.
//!
//! A scan decides the filters and reads the fields that the query names ([`Leaves`]). Nothing else of a span is needed but its
//! outline.
//!
//! Start at [`Trace::sets`].

use super::clocks::Clocks;
use super::outline::Outline;
use super::relations::Tree;
use crate::compensated_sum::CompensatedSum;
use crate::limits::SPANSETS_MAX;
use crate::pipeline::{Cell, View, load_fields};
use crate::scan::Matches;
use filter::{CompiledFilter, QueryError, QueryGuard, RowBitmap, Stop};
use model::{Aggregate, BinaryOperator, Field, Filter, RecordField, SpanExpr, SpanStatus, Spanset, Value};
use record_store::RecordColumns;
use std::cell::OnceCell;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// The cost of one operator for one span.
const WORK_PER_SPAN: usize = 16;

/// The filters and fields of a query. An expression finds its own by their address.
#[derive(Debug, Default)]
pub(super) struct Leaves<'q> {
    filters: Vec<&'q Filter>,
    pub(super) fields: Vec<&'q Field>,
    /// Some expression needs other spans of the trace.
    pub(super) needs_trace: bool,
}

/// The [`Leaves`] of some spans.
#[derive(Debug, Default)]
pub(super) struct SpanFacts {
    /// A bit for each filter.
    matched: Vec<u64>,
    /// The values of one span after those of the other.
    values: Vec<Value>,
}

/// Reads the [`Leaves`] of stored spans. Filters have caches, so each worker has its own.
pub(super) struct LeafReader<'q> {
    leaves: &'q Leaves<'q>,
    compiled: Vec<CompiledFilter>,
}

impl<'q> Leaves<'q> {
    /// Fails for more than [`SPANSETS_MAX`] filters.
    pub(super) fn new(
        spanset: &'q Spanset,
        more: impl Iterator<Item = &'q SpanExpr>,
    ) -> Result<Leaves<'q>, QueryError> {
        let mut leaves = Leaves::default();
        spanset.visit(&mut |expr| leaves.add_expression(expr));
        for expr in more {
            expr.visit(&mut |expr| leaves.add_expression(expr));
        }
        if leaves.filters.len() > SPANSETS_MAX { Err(QueryError::FilterTooLarge) } else { Ok(leaves) }
    }

    /// Notes the filter or field that an expression reads, and whether it needs the whole trace.
    fn add_expression(&mut self, expr: &'q SpanExpr) {
        use SpanExpr::{Aggregate, ChildCount, RootField, RootMatches, TraceDuration};
        self.needs_trace |= matches!(expr, RootMatches(_) | RootField(_) | TraceDuration | ChildCount | Aggregate(..));
        match expr {
            SpanExpr::Matches(filter) | RootMatches(filter) => self.filters.push(filter),
            SpanExpr::Field(field) | RootField(field) => self.fields.push(field),
            SpanExpr::Constant(_)
            | SpanExpr::Not(_)
            | SpanExpr::Binary(..)
            | TraceDuration
            | ChildCount
            | Aggregate(..) => {}
        }
    }

    /// The fields that the expressions read; `None` if a term without a field may read any.
    pub(super) fn all_fields(&self) -> Option<Vec<Field>> {
        let mut fields = Vec::from_iter(self.fields.iter().copied().cloned());
        for filter in &self.filters {
            fields.extend(crate::filter_fields::all_fields_of_filter(filter)?);
        }
        Some(fields)
    }

    pub(super) fn reader(&'q self) -> Result<LeafReader<'q>, QueryError> {
        let compiled = self.filters.iter().map(|filter| CompiledFilter::compile(filter)).collect::<Result<_, _>>()?;
        Ok(LeafReader { leaves: self, compiled })
    }
}

impl LeafReader<'_> {
    /// Adds the facts of some rows of a slice, and returns their bytes.
    pub(super) fn read(
        &self,
        matches: &Matches<'_>,
        rows: RowBitmap,
        facts: &mut SpanFacts,
        guard: &QueryGuard,
    ) -> Result<u64, Stop> {
        let first = matches.slice.rows().start;
        let matched = self.compiled.iter().map(|filter| filter.matches(matches.slice, rows, guard));
        let matched = matched.collect::<Result<Vec<_>, _>>()?;
        let columns = load_fields(matches, self.leaves.fields.iter().copied())?;
        let mut bytes = 0;
        for index in rows.rows() {
            facts.matched.push(matched.iter().rfold(0, |bits, rows| bits << 1 | u64::from(rows.has(index))));
            for field in &self.leaves.fields {
                let value = read_value(columns, first + index, field, guard)?;
                bytes += 2 * size_of::<Value>() as u64 + crate::result::behind(&value);
                facts.values.push(value);
            }
        }
        Ok(bytes + 2 * (rows.count() * size_of::<u64>()) as u64)
    }
}

/// In TraceQL every span has a status and a kind. Its status is the one that was sent.
fn read_value(columns: RecordColumns<'_>, row: usize, field: &Field, guard: &QueryGuard) -> Result<Value, Stop> {
    if *field == Field::Record(RecordField::Status)
        && let Some(spans) = columns.spans()
    {
        let status = spans.sent_status(row);
        return Ok(Value::Str(if status == SpanStatus::Unset { "unset" } else { status.name() }.into()));
    }
    Ok(match (View::stored(columns, row).value(field, guard)?, field) {
        (Cell::Value(value), _) => value,
        (Cell::Duration(nanos), _) => Value::Int(nanos),
        (Cell::Missing, Field::Record(RecordField::Kind)) => Value::Str("unspecified".into()),
        (Cell::Missing | Cell::Time(_), _) => Value::Empty,
    })
}

impl SpanFacts {
    pub(super) fn len(&self) -> usize {
        self.matched.len()
    }

    pub(super) fn append(&mut self, mut other: SpanFacts) {
        self.matched.append(&mut other.matched);
        self.values.append(&mut other.values);
    }
}

/// Some spans of a trace.
#[derive(Debug, Clone, Default)]
pub(super) struct Set {
    /// Their places in the trace, ascending.
    pub(super) spans: Vec<usize>,
    /// The values of `by` and of aggregates that it has passed.
    pub(super) attributes: Vec<(Box<str>, Value)>,
}

/// The spans of a trace, each once.
pub(super) struct Trace<'a> {
    pub(super) spans: &'a [Outline],
    leaves: &'a Leaves<'a>,
    /// By [`Outline::position`].
    facts: &'a SpanFacts,
    tree: OnceCell<Tree>,
    roots: OnceCell<Vec<usize>>,
    duration: OnceCell<i64>,
}

impl<'a> Trace<'a> {
    pub(super) fn new(spans: &'a [Outline], leaves: &'a Leaves<'a>, facts: &'a SpanFacts) -> Trace<'a> {
        Trace { spans, leaves, facts, tree: OnceCell::new(), roots: OnceCell::new(), duration: OnceCell::new() }
    }

    /// The sets that a query leaves.
    pub(super) fn sets(&self, query: &Spanset, guard: &QueryGuard) -> Result<Vec<Set>, Stop> {
        self.apply(query, vec![Set { spans: (0..self.spans.len()).collect(), attributes: Vec::new() }], guard)
    }

    fn apply(&self, query: &Spanset, input: Vec<Set>, guard: &QueryGuard) -> Result<Vec<Set>, Stop> {
        let mut output = Vec::new();
        match query {
            Spanset::Pipeline(stages) => {
                return stages.iter().try_fold(input, |sets, stage| self.apply(stage, sets, guard));
            }
            Spanset::Coalesce => output.push(Set { spans: joined(input), attributes: Vec::new() }),
            _ => {
                for set in input {
                    self.apply_to_set(query, set, &mut output, guard)?;
                }
            }
        }
        output.retain(|set| !set.spans.is_empty());
        Ok(output)
    }

    fn apply_to_set(
        &self,
        query: &Spanset,
        mut set: Set,
        output: &mut Vec<Set>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let mut size = 0;
        query.visit(&mut |_| size += WORK_PER_SPAN);
        guard.spend(size * set.spans.len())?;
        match query {
            Spanset::Select(condition) => set.spans.retain(|span| self.holds(condition, *span, &[])),
            Spanset::And(left, right) | Spanset::Or(left, right) | Spanset::Related(left, _, right) => {
                let left = joined(self.apply(left, vec![set.clone()], guard)?);
                let right = joined(self.apply(right, vec![set.clone()], guard)?);
                set.spans = match query {
                    Spanset::And(..) if left.is_empty() || right.is_empty() => Vec::new(),
                    Spanset::Related(_, relation, _)
                        if right.is_empty() || (left.is_empty() && !relation.is_negated) =>
                    {
                        Vec::new()
                    }
                    Spanset::Related(_, relation, _) => {
                        guard.spend(WORK_PER_SPAN * self.spans.len())?;
                        self.tree().related(&left, *relation, &right)
                    }
                    _ => [left, right].concat(),
                };
                set.spans.sort_unstable();
                set.spans.dedup();
            }
            Spanset::By(name, by) => {
                let mut groups = BTreeMap::<String, Set>::new();
                for span in std::mem::take(&mut set.spans) {
                    let value = self.group(by, span);
                    let mut key = String::new();
                    value.plain_text(&mut key);
                    guard.spend(key.len())?;
                    groups
                        .entry(key)
                        .or_insert_with(|| Set {
                            spans: Vec::new(),
                            attributes: set.attributes.iter().cloned().chain([(name.clone(), value)]).collect(),
                        })
                        .spans
                        .push(span);
                }
                output.extend(groups.into_values());
            }
            Spanset::Test(test) if self.holds(test, set.spans[0], &set.spans) => test.visit(&mut |expr| {
                if let SpanExpr::Aggregate(name, ..) = expr {
                    set.attributes.push((name.clone(), self.value(expr, set.spans[0], &set.spans)));
                }
            }),
            Spanset::Test(_) => set.spans.clear(),
            Spanset::Pipeline(_) | Spanset::Coalesce => unreachable!("these work on all sets together"),
        }
        output.push(set);
        Ok(())
    }

    /// Whether a condition is true for a span. Aggregates cover `set`.
    pub(super) fn holds(&self, condition: &SpanExpr, span: usize, set: &[usize]) -> bool {
        match condition {
            SpanExpr::Matches(filter) => self.matches(filter, span),
            SpanExpr::RootMatches(filter) => self.roots().iter().any(|root| self.matches(filter, *root)),
            SpanExpr::Not(inner) => !self.holds(inner, span, set),
            SpanExpr::Binary(left, BinaryOperator::And, right) => {
                self.holds(left, span, set) && self.holds(right, span, set)
            }
            SpanExpr::Binary(left, BinaryOperator::Or, right) => {
                self.holds(left, span, set) || self.holds(right, span, set)
            }
            SpanExpr::Binary(left, operator, right) => {
                compares(&self.value(left, span, set), *operator, &self.value(right, span, set))
            }
            _ => self.value(condition, span, set) == Value::Bool(true),
        }
    }

    /// The value of an expression for a span. Aggregates cover `set`.
    pub(super) fn value(&self, expr: &SpanExpr, span: usize, set: &[usize]) -> Value {
        match expr {
            SpanExpr::Constant(value) => value.clone(),
            SpanExpr::Field(field) => self.field(field, span),
            SpanExpr::RootField(field) => self.roots().first().map_or(Value::Empty, |root| self.field(field, *root)),
            SpanExpr::TraceDuration => Value::Int(*self.duration.get_or_init(|| total_duration(self.spans))),
            SpanExpr::ChildCount => Value::Int(self.tree().child_counts[span].into()),
            SpanExpr::Binary(left, operator, right) if operator.is_arithmetic() => {
                match (self.value(left, span, set), self.value(right, span, set)) {
                    (Value::Array(all), scalar) => {
                        Value::Array(all.iter().map(|each| each.calculate(*operator, &scalar)).collect())
                    }
                    (scalar, Value::Array(all)) => {
                        Value::Array(all.iter().map(|each| scalar.calculate(*operator, each)).collect())
                    }
                    (left, right) => left.calculate(*operator, &right),
                }
            }
            SpanExpr::Aggregate(_, Aggregate::Count, _) => Value::Int(i64::try_from(set.len()).unwrap_or(i64::MAX)),
            SpanExpr::Aggregate(_, aggregate, of) => {
                let mut statistic = Statistic::default();
                for span in set {
                    for number in elements(&self.value(of, *span, &[])).iter().filter_map(Value::as_number) {
                        statistic.add(number);
                    }
                }
                statistic.value(*aggregate).map_or(Value::Empty, Value::Double)
            }
            SpanExpr::Matches(_) | SpanExpr::RootMatches(_) | SpanExpr::Not(_) | SpanExpr::Binary(..) => {
                Value::Bool(self.holds(expr, span, set))
            }
        }
    }

    /// The value by which a span is grouped. Of several events or links, the first counts.
    pub(super) fn group(&self, expr: &SpanExpr, span: usize) -> Value {
        match (expr, self.value(expr, span, &[])) {
            (SpanExpr::Field(Field::Attribute(key)), Value::Array(all)) if is_repeated(key) => {
                all.into_iter().next().unwrap_or(Value::Empty)
            }
            (_, value) => value,
        }
    }

    fn matches(&self, filter: &Filter, span: usize) -> bool {
        let bit = self.leaves.filters.iter().position(|leaf| std::ptr::eq(*leaf, filter)).expect("it is of this query");
        self.facts.matched[self.spans[span].position as usize] >> bit & 1 == 1
    }

    fn field(&self, field: &Field, span: usize) -> Value {
        let column =
            self.leaves.fields.iter().position(|leaf| std::ptr::eq(*leaf, field)).expect("it is of this query");
        self.facts.values[self.spans[span].position as usize * self.leaves.fields.len() + column].clone()
    }

    fn tree(&self) -> &Tree {
        self.tree.get_or_init(|| Tree::new(self.spans))
    }

    /// The first few spans without a parent.
    fn roots(&self) -> &[usize] {
        let roots = (0..self.spans.len()).filter(|span| self.spans[*span].parent.is_none());
        self.roots.get_or_init(|| roots.take(WORK_PER_SPAN).collect())
    }
}

/// Whether the attribute has one value per event or link.
fn is_repeated(key: &str) -> bool {
    key.starts_with("events.") || key.starts_with("links.")
}

/// By the clock of the root, as in a summary.
fn total_duration(spans: &[Outline]) -> i64 {
    let offsets = Clocks::from_spans(spans).offsets;
    let start = spans.iter().zip(&offsets).map(|(span, offset)| span.start.saturating_sub(*offset)).min();
    let end = spans.iter().zip(&offsets).map(|(span, offset)| span.end().saturating_sub(*offset)).max();
    end.unwrap_or(0).saturating_sub(start.unwrap_or(0))
}

/// The spans of some sets, ascending.
pub(super) fn joined(sets: Vec<Set>) -> Vec<usize> {
    let mut spans: Vec<usize> = sets.into_iter().flat_map(|set| set.spans).collect();
    spans.sort_unstable();
    spans.dedup();
    spans
}

/// Those of a list, or the value itself.
pub(super) fn elements(value: &Value) -> &[Value] {
    if let Value::Array(elements) = value { elements } else { std::slice::from_ref(value) }
}

/// The elements that have an order among each other, sorted: texts, texts as numbers, numbers, and booleans.
fn sorted_kinds(all: &[Value]) -> [Vec<&Value>; 4] {
    [sort_kind(all, true, false), sort_kind(all, true, true), sort_kind(all, false, true), sort_kind(all, false, false)]
}

/// Selects and sorts the values of one mutually comparable kind.
fn sort_kind(all: &[Value], is_text: bool, is_number: bool) -> Vec<&Value> {
    let mut comparable = Vec::new();
    for value in all.iter().filter(|value| matches!(value, Value::Str(_)) == is_text) {
        let is_comparable = if is_number {
            value.as_number().is_some_and(|number| !number.is_nan())
        } else {
            matches!(value, Value::Str(_) | Value::Bool(_))
        };
        if is_comparable {
            comparable.push(value);
        }
    }
    comparable.sort_by(|left, right| match (left.as_number(), right.as_number()) {
        (Some(left), Some(right)) if is_number => left.total_cmp(&right),
        _ => order(left, right).unwrap_or(Ordering::Equal),
    });
    comparable
}

/// `!=` needs all elements of a list to differ. Any other comparison needs one element.
fn compares(left: &Value, operator: BinaryOperator, right: &Value) -> bool {
    match operator {
        BinaryOperator::NotEqual => {
            *left != Value::Empty && *right != Value::Empty && !holds_for_any(left, right, BinaryOperator::Equal)
        }
        _ => holds_for_any(left, right, operator),
    }
}

/// Whether the operator holds between some element of `left` and some element of `right`.
fn holds_for_any(left: &Value, right: &Value, operator: BinaryOperator) -> bool {
    let holds = |left: &Value, right: &Value| order(left, right).is_some_and(|order| operator.holds(order));
    match (elements(left), elements(right)) {
        ([left], right) => right.iter().any(|right| holds(left, right)),
        (left, [right]) => left.iter().any(|left| holds(left, right)),
        // Trying each pair would take too long. Only the least, the greatest and an equal element can decide.
        (left, right) => sorted_kinds(right).iter().any(|sorted| {
            left.iter().any(|left| {
                let equal = sorted.partition_point(|right| order(left, right) == Some(Ordering::Greater));
                [sorted.first(), sorted.last(), sorted.get(equal)].into_iter().flatten().any(|right| holds(left, right))
            })
        }),
    }
}

fn order(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::Int(left), Value::Int(right)) => Some(left.cmp(right)),
        (Value::Str(left), Value::Str(right)) => Some(left.cmp(right)),
        (Value::Bool(left), Value::Bool(right)) => Some(left.cmp(right)),
        _ => left.as_number()?.partial_cmp(&right.as_number()?),
    }
}

/// What is known of some numbers.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Statistic {
    pub(super) count: f64,
    sum: CompensatedSum,
    /// The least and the greatest.
    range: Option<(f64, f64)>,
}

impl Statistic {
    pub(super) fn add(&mut self, number: f64) {
        self.add_repeated(number, 1);
    }

    pub(super) fn add_repeated(&mut self, number: f64, count: u64) {
        let count = count as f64;
        self.absorb(Statistic { count, sum: CompensatedSum::new(number * count), range: Some((number, number)) });
    }

    pub(super) fn absorb(&mut self, other: Statistic) {
        let ranges = self.range.into_iter().chain(other.range);
        let range = ranges.reduce(|left, right| (left.0.min(right.0), left.1.max(right.1)));
        *self = Statistic { count: self.count + other.count, sum: self.sum.plus(other.sum), range };
    }

    /// Without numbers there is only a count.
    pub(super) fn value(self, aggregate: Aggregate) -> Option<f64> {
        match aggregate {
            Aggregate::Count => Some(self.count),
            Aggregate::Sum => self.range.map(|_| self.sum.total()),
            Aggregate::Min => self.range.map(|(min, _)| min),
            Aggregate::Max => self.range.map(|(_, max)| max),
            Aggregate::Average => self.range.map(|_| self.sum.total() / self.count),
        }
    }
}
