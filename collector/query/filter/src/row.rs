//! Applies a filter to one row whose values are in memory, including fields that pipes computed.

use super::anywhere::has_number;
use super::compare::holds;
use super::compile::compile;
use super::compiled::{Condition, Node};
use super::exists::ExistsTest;
use super::value_test::{WORK_PER_VALUE, any_passes};
use crate::error::QueryError;
use crate::guard::{QueryGuard, Stop};
use basics::Timestamp;
use model::{Field, Filter, RecordField, Stream, Value};

/// What a filter asks of a row.
pub trait RowValues {
    /// What a field holds; nothing when the row lacks it. A level has up to two texts.
    fn values(&self, field: &Field, guard: &QueryGuard) -> Result<Vec<Value>, Stop>;
    /// The values that a term without a field is searched in, apart from the body.
    fn own_values(&self) -> Vec<Value>;
    /// The row's time.
    fn time(&self) -> Option<Timestamp>;
    /// The severity number; 0 = none.
    fn severity(&self) -> Option<u8>;
    /// The stream that the field `service` is read from, whose namespaces a condition may name: `service=cart.shop`.
    fn service_stream(&self) -> Option<&Stream> {
        None
    }
}

/// A filter compiled for use on many rows.
#[derive(Debug)]
pub struct RowFilter {
    root: Node,
}

impl RowFilter {
    /// Fails when the filter is too large, or has an invalid regular expression.
    pub fn compile(filter: &Filter) -> Result<RowFilter, QueryError> {
        Ok(RowFilter { root: compile(filter)? })
    }

    /// True when the row matches.
    pub fn matches(&self, row: &dyn RowValues, guard: &QueryGuard) -> Result<bool, Stop> {
        node_matches(&self.root, row, guard)
    }
}

fn node_matches(node: &Node, row: &dyn RowValues, guard: &QueryGuard) -> Result<bool, Stop> {
    match node {
        Node::All => Ok(true),
        Node::Nothing => Ok(false),
        Node::And(parts) => {
            for part in parts {
                if !node_matches(part, row, guard)? {
                    return Ok(false);
                }
            }
            Ok(true)
        }
        Node::Or(parts) => {
            for part in parts {
                if node_matches(part, row, guard)? {
                    return Ok(true);
                }
            }
            Ok(false)
        }
        Node::Not(inner) => Ok(!node_matches(inner, row, guard)?),
        Node::Condition(condition) => condition_matches(condition, row, guard),
    }
}

/// The cost of one condition, in addition to its texts.
const WORK_PER_CONDITION: usize = 64;

fn condition_matches(condition: &Condition, row: &dyn RowValues, guard: &QueryGuard) -> Result<bool, Stop> {
    guard.spend(WORK_PER_CONDITION)?;
    match condition {
        Condition::Time { comparison, nanos } => {
            Ok(row.time().is_some_and(|time| holds(*comparison, time.0.cmp(nanos))))
        }
        Condition::Observed { comparison, nanos } => {
            let values = row.values(&Field::Record(RecordField::ObservedTime), guard)?;
            let times = values.iter().filter_map(|value| match value {
                Value::Str(text) => Timestamp::parse_rfc3339(text),
                _ => None,
            });
            Ok(times.into_iter().any(|time| holds(*comparison, time.0.cmp(nanos))))
        }
        Condition::Duration(test) => {
            any_passes(test, &row.values(&Field::Record(RecordField::Duration), guard)?, guard)
        }
        Condition::Level(severities) => Ok(row.severity().is_some_and(|severity| severities.holds(severity))),
        Condition::Anywhere(test) => {
            if any_passes(&**test, &row.values(&Field::Body, guard)?, guard)? {
                return Ok(true);
            }
            let mut row_values = row.own_values();
            // They were all copied, also those that are not searched.
            guard.spend(row_values.iter().map(|value| WORK_PER_VALUE + binary_length(value)).sum())?;
            if test.number().is_some() && row_values.iter().any(|value| has_number(value, test)) {
                return Ok(true);
            }
            // The text of a number or bool is only searched when its field is named.
            row_values.retain(|value| matches!(value, Value::Str(_) | Value::Array(_) | Value::Map(_)));
            any_passes(&**test, &row_values, guard)
        }
        Condition::Text(field, test) => any_passes(&**test, &row.values(field, guard)?, guard),
        Condition::Equals(field, test) => any_passes(&**test, &row.values(field, guard)?, guard),
        Condition::OneOf(field, test) => any_passes(&**test, &row.values(field, guard)?, guard),
        Condition::ServiceLabel(test) => row.service_stream().map_or(Ok(false), |stream| test.passes(stream, guard)),
        Condition::IpRange(field, test) => any_passes(test, &row.values(field, guard)?, guard),
        Condition::IpInText(field, test) => any_passes(test, &row.values(field, guard)?, guard),
        Condition::Exists(field) => any_passes(&ExistsTest, &row.values(field, guard)?, guard),
        Condition::CompareNumber(field, test) => any_passes(test, &row.values(field, guard)?, guard),
        Condition::CompareAmount(field, test) => any_passes(test, &row.values(field, guard)?, guard),
        Condition::CompareText(field, test) => any_passes(test, &row.values(field, guard)?, guard),
    }
}

/// Returns the length of a binary value, and 0 for any other.
fn binary_length(value: &Value) -> usize {
    if let Value::Bytes(bytes) = value { bytes.len() } else { 0 }
}
