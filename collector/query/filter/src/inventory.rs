//! Rules out a row group by its streams, and by the attributes and fields that it lacks.
//!
//! A filter is evaluated in three-valued logic: a condition that depends on the record is unknown. That is done once for
//! the whole row group, and then for each stream if streams matter.
//!
//! Start at [`may_match`].

use super::attribute::inherited_passes;
use super::compiled::{Condition, Node};
use super::exists::ExistsTest;
use super::value_test::{ValueTest, WORK_PER_VALUE, any_passes, stored_passes};
use crate::guard::{QueryGuard, Stop};
use crate::limits::{LOCATED_KEY_BYTES_MAX, LOCATED_KEYS_MAX};
use arrow_buffer::BooleanBuffer;
use engine::{KeyLocation, StoredGroup};
use model::{AttributeScope, Field, Stream, ValueKind};
use std::collections::BTreeMap;

/// Whether all records of a stream match, or none; `None` if that is unknown.
type Verdict = Result<Option<bool>, Stop>;

/// The records of one stream in one row group.
struct StreamRecords<'a> {
    group: &'a StoredGroup,
    /// `None` for the records of all streams.
    stream: Option<&'a Stream>,
    guard: &'a QueryGuard,
}

/// False when no record of a row group matches. A stop is left for the scan to notice.
pub(crate) fn may_match(root: &Node, group: &StoredGroup, guard: &QueryGuard) -> bool {
    let all = StreamRecords { group, stream: None, guard };
    if !all.may_match(root) {
        return false;
    }
    !depends_on_streams(root)
        || group.may_have_stream(&mut |stream| StreamRecords { stream: Some(stream), ..all }.may_match(root))
}

/// The only records of a row group that have the fields which a match needs. `None` when all records may.
pub(crate) fn possible_rows(root: &Node, group: &StoredGroup) -> Option<BooleanBuffer> {
    RowFinder { group, by_attribute: BTreeMap::new() }.possible_rows(root)
}

/// Finds the records of one row group that have a field.
struct RowFinder<'a> {
    group: &'a StoredGroup,
    /// The attributes that were looked up, each of which took a read.
    by_attribute: BTreeMap<&'a str, Option<BooleanBuffer>>,
}

impl<'a> RowFinder<'a> {
    fn possible_rows(&mut self, node: &'a Node) -> Option<BooleanBuffer> {
        match node {
            Node::All | Node::Nothing | Node::Not(_) => None,
            Node::And(parts) => {
                parts.iter().filter_map(|part| self.possible_rows(part)).reduce(|all, rows| &all & &rows)
            }
            Node::Or(parts) => {
                let (first, others) = parts.split_first()?;
                let mut any = self.possible_rows(first)?;
                for part in others {
                    any = &any | &self.possible_rows(part)?;
                }
                Some(any)
            }
            Node::Condition(condition) => self.rows_with(condition.field()?),
        }
    }

    fn rows_with(&mut self, field: &'a Field) -> Option<BooleanBuffer> {
        let group = self.group;
        if let Field::BodyPath(path) = field {
            return group.rows_with_field(path.as_str());
        }
        let (Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key)) = field else { return None };
        let key: &str = key;
        if let Some(rows) = self.by_attribute.get(key) {
            return rows.clone();
        }
        let is_within_limits = self.by_attribute.len() < LOCATED_KEYS_MAX && key.len() <= LOCATED_KEY_BYTES_MAX;
        if !is_within_limits || !matches!(group.key_location(key), KeyLocation::Anywhere) {
            return None;
        }
        let is_inherited =
            group.may_have_stream(&mut |stream| stream.attribute(key).is_some() || !stream.values_at(key).is_empty());
        let rows = if is_inherited { None } else { group.rows_with_attribute(key) };
        self.by_attribute.insert(key, rows.clone());
        rows
    }
}

/// For each stream of a part, whether its records in a row group may match. `None` when those of all streams may.
pub(crate) fn possible_streams(root: &Node, group: &StoredGroup, guard: &QueryGuard) -> Option<Vec<bool>> {
    if !depends_on_streams(root) {
        return None;
    }
    group.passing_streams(&mut |stream| StreamRecords { group, stream: Some(stream), guard }.may_match(root))
}

fn depends_on_streams(node: &Node) -> bool {
    let field = match node {
        Node::All | Node::Nothing => return false,
        Node::Not(inner) => return depends_on_streams(inner),
        Node::And(parts) | Node::Or(parts) => return parts.iter().any(depends_on_streams),
        Node::Condition(Condition::ServiceLabel(_)) => return true,
        Node::Condition(condition) => condition.field(),
    };
    matches!(field, Some(Field::Service | Field::Attribute(_) | Field::Scoped(..)))
}

impl StreamRecords<'_> {
    fn may_match(&self, root: &Node) -> bool {
        self.evaluate(root) != Ok(Some(false))
    }

    fn evaluate(&self, node: &Node) -> Verdict {
        let (parts, decisive) = match node {
            Node::All => return Ok(Some(true)),
            Node::Nothing => return Ok(Some(false)),
            Node::Not(inner) => return Ok(self.evaluate(inner)?.map(|matches| !matches)),
            Node::Condition(condition) => return self.evaluate_condition(condition),
            Node::And(parts) => (parts, false),
            Node::Or(parts) => (parts, true),
        };
        let mut verdict = Some(!decisive);
        for part in parts {
            match self.evaluate(part)? {
                Some(matches) if matches == decisive => return Ok(Some(decisive)),
                Some(_) => {}
                None => verdict = None,
            }
        }
        Ok(verdict)
    }

    fn evaluate_condition(&self, condition: &Condition) -> Verdict {
        self.guard.spend(WORK_PER_VALUE)?;
        match condition {
            Condition::Time { .. }
            | Condition::Observed { .. }
            | Condition::Duration(_)
            | Condition::Level(_)
            | Condition::Anywhere(_) => Ok(None),
            Condition::ServiceLabel(test) => self.stream.map(|stream| test.passes(stream, self.guard)).transpose(),
            Condition::Text(field, test) => self.evaluate_field(field, &**test),
            Condition::Equals(field, test) => self.evaluate_field(field, &**test),
            Condition::OneOf(field, test) => self.evaluate_field(field, &**test),
            Condition::IpRange(field, test) => self.evaluate_field(field, test),
            Condition::IpInText(field, test) => self.evaluate_field(field, test),
            Condition::Exists(field) => self.evaluate_field(field, &ExistsTest),
            Condition::CompareNumber(field, test) => self.evaluate_field(field, test),
            Condition::CompareAmount(field, test) => self.evaluate_field(field, test),
            Condition::CompareText(field, test) => self.evaluate_field(field, test),
        }
    }

    fn evaluate_field(&self, field: &Field, test: &impl ValueTest) -> Verdict {
        let StreamRecords { group, stream, guard } = *self;
        if let Field::BodyPath(path) = field {
            return Ok(if group.may_have_field(path.as_str()) { None } else { Some(false) });
        }
        let Some(stream) = stream else { return Ok(None) };
        let passes = match field {
            Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key) if group.may_have_attribute(key) => {
                return Ok(None);
            }
            Field::Scoped(AttributeScope::Record, _) => false,
            Field::Attribute(key) => inherited_passes(key, test, stream, guard)?,
            Field::Scoped(scope, key) => any_passes(test, scope.in_stream(stream, key), guard)?,
            Field::Service => match stream.service() {
                Some(name) => stored_passes(test, ValueKind::Str, name, guard)?,
                None => false,
            },
            Field::Time
            | Field::Body
            | Field::BodyPath(_)
            | Field::ScopeName
            | Field::Level
            | Field::TraceId
            | Field::SpanId
            | Field::EventName
            | Field::Record(_) => return Ok(None),
        };
        Ok(Some(passes))
    }
}
