//! A compiled filter, and how And, Or and Not are decided.

use super::anywhere::anywhere;
use super::bitmap::RowBitmap;
use super::compare::{CompareAmount, CompareNumber, CompareText, holds};
use super::compile::{compile, time_range};
use super::equals::EqualsTest;
use super::exists::ExistsTest;
use super::field::field;
use super::index::{IndexTest, SharedVerdicts};
use super::inventory;
use super::ip_range::{InTextTest, WholeValueTest};
use super::level::BySeverity;
use super::one_of::OneOfTest;
use super::service_label::ServiceLabelTest;
use super::slice::Slice;
use super::stream::stream;
use super::text::TextTest;
use super::value_test::{ValueTest, scalars_that_pass, stored_passes};
use crate::error::QueryError;
use crate::guard::{QueryGuard, Stop};
use arrow_buffer::BooleanBuffer;
use engine::StoredGroup;
use model::{Comparison, Field, Filter, RecordField, TimeRange, ValueKind};
use record_store::RecordColumns;

/// A filter compiled for use on many slices.
#[derive(Debug)]
pub struct CompiledFilter {
    root: Node,
    time_range: TimeRange,
}

/// A compiled filter. The parts of And and Or are ordered by cost, and none of them is All or Nothing.
#[derive(Debug)]
pub(crate) enum Node {
    All,
    Nothing,
    And(Vec<Node>),
    Or(Vec<Node>),
    Not(Box<Node>),
    Condition(Condition),
}

/// One operator applied to one field.
#[derive(Debug)]
pub(crate) enum Condition {
    Time {
        comparison: Comparison,
        nanos: i64,
    },
    Observed {
        comparison: Comparison,
        nanos: i64,
    },
    /// How long a span took.
    Duration(CompareAmount),
    Level(BySeverity),
    Anywhere(Box<TextTest>),
    Text(Field, Box<TextTest>),
    Equals(Field, Box<EqualsTest>),
    OneOf(Field, Box<OneOfTest>),
    ServiceLabel(ServiceLabelTest),
    IpRange(Field, WholeValueTest),
    IpInText(Field, InTextTest),
    Exists(Field),
    CompareNumber(Field, CompareNumber),
    CompareAmount(Field, CompareAmount),
    CompareText(Field, CompareText),
}

impl CompiledFilter {
    /// Fails when the filter is too large, or has an invalid regular expression.
    pub fn compile(filter: &Filter) -> Result<CompiledFilter, QueryError> {
        Ok(CompiledFilter { root: compile(filter)?, time_range: time_range(filter) })
    }

    /// Like [`CompiledFilter::compile`], for one of several workers with the same filter. What an index says about a part is
    /// then computed by only one of them.
    pub fn for_worker(filter: &Filter, shared: &SharedVerdicts) -> Result<CompiledFilter, QueryError> {
        let mut compiled = CompiledFilter::compile(filter)?;
        compiled.root.share_verdicts(shared, &mut 0);
        Ok(compiled)
    }

    /// Times outside of which nothing matches.
    pub fn time_range(&self) -> TimeRange {
        self.time_range
    }

    /// False when no record of a row group matches, as far as its index and its dictionary of event names can tell.
    pub fn may_match(&self, group: &StoredGroup, guard: &QueryGuard) -> bool {
        // An inventory is far smaller than the words of a row group.
        inventory::may_match(&self.root, group, guard) && self.root.may_match(group, guard)
    }

    /// For each stream of its part, whether its records in a row group may match. `None` when those of all streams may.
    pub fn possible_streams(&self, group: &StoredGroup, guard: &QueryGuard) -> Option<Vec<bool>> {
        inventory::possible_streams(&self.root, group, guard)
    }

    /// The only records of a row group that have the fields which a match needs. `None` when all records may.
    pub fn possible_rows(&self, group: &StoredGroup) -> Option<BooleanBuffer> {
        inventory::possible_rows(&self.root, group)
    }

    /// Words that occur somewhere in every matching record. None if that is not obvious.
    fn required_keys(&self) -> Vec<u64> {
        let mut keys = Vec::new();
        self.root.required_keys(&mut keys);
        keys
    }

    /// True when most row groups are likely to have no match, although their index does not rule them out.
    pub fn is_selective(&self) -> bool {
        self.root.names_body_value() || !self.required_keys().is_empty()
    }

    /// The candidates that match.
    pub fn matches(&self, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
        self.root.matches(slice, candidates, guard)
    }
}

impl Node {
    fn matches(&self, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
        if candidates.is_empty() {
            return Ok(RowBitmap::EMPTY);
        }
        match self {
            Node::All => Ok(candidates),
            Node::Nothing => Ok(RowBitmap::EMPTY),
            Node::And(parts) => {
                let mut open = candidates;
                for part in parts {
                    open = part.matches(slice, open, guard)?;
                }
                Ok(open)
            }
            Node::Or(parts) => {
                let mut found = RowBitmap::EMPTY;
                for part in parts {
                    found = found.or(part.matches(slice, candidates.and_not(found), guard)?);
                }
                Ok(found)
            }
            Node::Not(inner) => Ok(candidates.and_not(inner.matches(slice, candidates, guard)?)),
            Node::Condition(condition) => condition.matches(slice, candidates, guard),
        }
    }
}

impl Node {
    fn may_match(&self, group: &StoredGroup, guard: &QueryGuard) -> bool {
        match self {
            // No index can rule out a negation.
            Node::All | Node::Not(_) => true,
            Node::Nothing => false,
            Node::And(parts) => parts.iter().all(|part| part.may_match(group, guard)),
            Node::Or(parts) => parts.iter().any(|part| part.may_match(group, guard)),
            Node::Condition(condition) => condition.may_match(group, guard),
        }
    }

    /// Numbers the tests with an index from `next` on. A filter always compiles to the same tree.
    fn share_verdicts(&mut self, shared: &SharedVerdicts, next: &mut usize) {
        match self {
            Node::And(parts) | Node::Or(parts) => {
                for part in parts.iter_mut() {
                    part.share_verdicts(shared, next);
                }
            }
            Node::Not(inner) => inner.share_verdicts(shared, next),
            Node::Condition(Condition::Anywhere(test) | Condition::Text(_, test)) => {
                if let Some(index) = test.index_mut() {
                    index.share_verdicts(shared, *next);
                    *next += 1;
                }
            }
            Node::All | Node::Nothing | Node::Condition(_) => {}
        }
    }

    /// True when every match has a given value or word in a field of its body.
    fn names_body_value(&self) -> bool {
        match self {
            Node::And(parts) => parts.iter().any(Node::names_body_value),
            Node::Condition(Condition::Equals(field, _) | Condition::OneOf(field, _) | Condition::Text(field, _)) => {
                matches!(field, Field::BodyPath(_))
            }
            Node::All | Node::Nothing | Node::Or(_) | Node::Not(_) | Node::Condition(_) => false,
        }
    }

    fn required_keys(&self, keys: &mut Vec<u64>) {
        match self {
            Node::All | Node::Not(_) | Node::Nothing | Node::Or(_) => {}
            Node::And(parts) => {
                for part in parts {
                    part.required_keys(keys);
                }
            }
            Node::Condition(condition) => condition.required_keys(keys),
        }
    }
}

impl Condition {
    /// The field that it tests, unless it has an operator of its own for that.
    pub(crate) fn field(&self) -> Option<&Field> {
        match self {
            Condition::Time { .. }
            | Condition::Observed { .. }
            | Condition::Duration(_)
            | Condition::Level(_)
            | Condition::Anywhere(_)
            | Condition::ServiceLabel(_) => None,
            Condition::Text(field, _)
            | Condition::Equals(field, _)
            | Condition::OneOf(field, _)
            | Condition::IpRange(field, _)
            | Condition::IpInText(field, _)
            | Condition::Exists(field)
            | Condition::CompareNumber(field, _)
            | Condition::CompareAmount(field, _)
            | Condition::CompareText(field, _) => Some(field),
        }
    }

    fn may_match(&self, group: &StoredGroup, guard: &QueryGuard) -> bool {
        match self {
            // Numbers are no words of the index.
            Condition::Anywhere(test) if test.number().is_some() => true,
            Condition::Anywhere(test) => match test.index() {
                Some(index) => index.may_be_in_messages(group, guard) || index.may_be_in_values(group),
                None => true,
            },
            Condition::Text(Field::Body | Field::Record(RecordField::Name), test) => {
                test.index().is_none_or(|index| index.may_be_in_messages(group, guard))
            }
            Condition::Text(field, test) if is_id(field) => test.index().is_none_or(|index| index.may_be_in_ids(group)),
            Condition::Equals(field, test) if is_id(field) => may_hold_words(group, test.keys()),
            Condition::Equals(Field::EventName, test) => may_have_event_name(group, test, guard),
            // A string that is in one column alone has its words among those of values.
            Condition::Equals(Field::Attribute(key) | Field::Scoped(_, key), test)
                if group.has_strings_in_column_only(key) =>
            {
                may_hold_words(group, test.keys())
            }
            Condition::OneOf(Field::Attribute(key) | Field::Scoped(_, key), test)
                if group.has_strings_in_column_only(key) =>
            {
                test.keys().is_none_or(|values| values.iter().any(|keys| may_hold_words(group, keys)))
            }
            Condition::Text(Field::Attribute(key) | Field::Scoped(_, key), test)
                if group.has_strings_in_column_only(key) =>
            {
                test.index().is_none_or(|index| index.may_be_in_values(group))
            }
            // An attribute may belong to the stream, whose words are not indexed.
            Condition::Time { .. }
            | Condition::Observed { .. }
            | Condition::Duration(_)
            | Condition::Level(_)
            | Condition::Text(..)
            | Condition::Equals(..)
            | Condition::OneOf(..)
            | Condition::ServiceLabel(_)
            | Condition::IpRange(..)
            | Condition::IpInText(..)
            | Condition::Exists(_)
            | Condition::CompareNumber(..)
            | Condition::CompareAmount(..)
            | Condition::CompareText(..) => true,
        }
    }

    /// Only words in variables or values: a word of a shape is not among the words of a part.
    fn required_keys(&self, keys: &mut Vec<u64>) {
        match self {
            Condition::Anywhere(test) if test.number().is_some() => {}
            Condition::Anywhere(test) => keys.extend(test.index().into_iter().flat_map(IndexTest::variable_keys)),
            // The words of an id are among those of values, and nowhere else.
            Condition::Text(field, test) if is_id(field) => {
                keys.extend(test.index().map(IndexTest::keys).unwrap_or_default());
            }
            Condition::Equals(field, test) if is_id(field) => keys.extend(test.keys()),
            _ => {}
        }
    }

    fn matches(&self, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
        guard.spend(slice.len())?;
        match self {
            Condition::Time { comparison, nanos } => {
                let times = &slice.columns().batch().times()[slice.rows()];
                scalars_that_pass(candidates, guard, |row| holds(*comparison, times[row].cmp(nanos)))
            }
            Condition::Observed { comparison, nanos } => {
                let observed = &slice.columns().observed()[slice.rows()];
                scalars_that_pass(candidates, guard, |row| holds(*comparison, observed[row].cmp(nanos)))
            }
            Condition::Duration(test) => {
                let Some(spans) = slice.columns().spans() else { return Ok(RowBitmap::EMPTY) };
                let durations = &spans.durations()[slice.rows()];
                scalars_that_pass(candidates, guard, |row| test.nanos(durations[row]))
            }
            Condition::Level(severities) => severities.rows(slice, candidates, guard),
            Condition::Anywhere(test) => anywhere(test, slice, candidates, guard),
            Condition::Text(of, test) => field(of, &**test, slice, candidates, guard),
            Condition::Equals(of, test) => field(of, &**test, slice, candidates, guard),
            Condition::OneOf(of, test) => field(of, &**test, slice, candidates, guard),
            Condition::ServiceLabel(test) => stream(slice, candidates, guard, |stream| test.passes(stream, guard)),
            Condition::IpRange(of, test) => field(of, test, slice, candidates, guard),
            Condition::IpInText(of, test) => field(of, test, slice, candidates, guard),
            Condition::Exists(of) => field(of, &ExistsTest, slice, candidates, guard),
            Condition::CompareNumber(of, test) => field(of, test, slice, candidates, guard),
            Condition::CompareAmount(of, test) => field(of, test, slice, candidates, guard),
            Condition::CompareText(of, test) => field(of, test, slice, candidates, guard),
        }
    }
}

/// Whether the group's values may hold these words. An unreadable index rules nothing out.
fn may_hold_words(group: &StoredGroup, keys: &[u64]) -> bool {
    group.may_hold_value_words(keys).unwrap_or(true)
}

/// Whether an event name of a row group may pass. Every chart searches its range for marks, so this reads only a dictionary.
fn may_have_event_name(group: &StoredGroup, test: &EqualsTest, guard: &QueryGuard) -> bool {
    let batch = group.clone().open();
    let Some(names) = RecordColumns::from_batch(&batch).distinct_event_names() else { return true };
    names.iter().flatten().any(|name| stored_passes(test, ValueKind::Str, name, guard) != Ok(false))
}

/// True for fields that hold an id and nothing else.
fn is_id(field: &Field) -> bool {
    matches!(field, Field::TraceId | Field::SpanId | Field::Record(RecordField::ParentSpanId))
}
