//! Leaves the large columns that a scan does not read out of its pages.
//!
//! A row keeps its layout: a column that is left out has its default value. Columns of a few bytes are always fetched.
//!
//! Start at [`Projection::new`].

use super::plan::attribute_key;
use crate::condition::{attributes_for, filter_fields};
use crate::limits::PROJECTED_KEY_BYTES_MAX;
use crate::schema::read_columns;
use crate::statement::Parameters;
use model::{Field, Filter, RecordField, Signal};
use std::collections::BTreeSet;

/// The columns and attributes that a scan does without. The default fetches everything.
#[derive(Debug, Clone, Default)]
pub(super) struct Projection {
    omitted: BTreeSet<&'static str>,
    /// The keys of the attributes that are read; `None` for all.
    keys: Option<BTreeSet<String>>,
}

impl Projection {
    /// For a scan that tests a filter, and reads some fields of its matches.
    pub(super) fn new(signal: Signal, filter: &Filter, fields: &[Field]) -> Projection {
        let mut omitted = BTreeSet::from(["trace_id", "span_id", "parent_span_id"]);
        // The body of a span is its name.
        if signal == Signal::Logs {
            omitted.extend(["body", "body_kind"]);
        }
        // A term without a field searches all texts.
        let mut reads_all_attributes = !filter.reads_only(&|field| field.is_some());
        let mut keys = BTreeSet::new();
        for field in filter_fields(filter).into_iter().chain(fields) {
            for column in large_columns(field) {
                omitted.remove(column);
            }
            keys.extend(attribute_key(field).map(str::to_owned));
            // A record without a body has its message in one of several attributes.
            reads_all_attributes |= *field == Field::Record(RecordField::Message);
        }
        let key_bytes: usize = keys.iter().map(String::len).sum();
        if reads_all_attributes || key_bytes > PROJECTED_KEY_BYTES_MAX {
            return Projection { omitted, keys: None };
        }
        if keys.is_empty() {
            omitted.extend(["attributes", "attribute_kinds"]);
        }
        Projection { omitted, keys: Some(keys) }
    }

    /// The list of a `SELECT` for [`read_columns`].
    pub(super) fn columns(&self, signal: Signal, parameters: &mut Parameters) -> String {
        let mut all = Vec::new();
        for (name, kind, _) in read_columns(signal) {
            // An alias with the column's own name would also change what the conditions test.
            all.push(match self.replacement(name, kind, parameters) {
                Some(sql) => format!("{sql} AS fetched_{name}"),
                None => name.to_owned(),
            });
        }
        all.join(", ")
    }

    /// The SQL that takes the place of a column; `None` if it is fetched whole.
    fn replacement(&self, column: &str, kind: &str, parameters: &mut Parameters) -> Option<String> {
        if self.omitted.contains(column) {
            return Some(format!("defaultValueOfTypeName('{kind}')"));
        }
        let keys = Vec::from_iter(self.keys.as_ref()?.iter().map(String::as_str));
        match column {
            "attributes" => {
                Some(format!("arrayMap(entry -> (entry.1, entry.2), {})", attributes_for(&keys, parameters)))
            }
            "attribute_kinds" => Some(format!("tupleElement({}, 3)", attributes_for(&keys, parameters))),
            _ => None,
        }
    }
}

/// The columns that a field is read from, among those that can be left out. Attributes are not listed.
fn large_columns(field: &Field) -> &'static [&'static str] {
    match field {
        Field::Body | Field::BodyPath(_) | Field::Record(RecordField::Message | RecordField::Name) => {
            &["body", "body_kind"]
        }
        Field::TraceId => &["trace_id"],
        Field::SpanId => &["span_id"],
        Field::Record(RecordField::ParentSpanId) => &["parent_span_id"],
        Field::Time
        | Field::Service
        | Field::Level
        | Field::ScopeName
        | Field::EventName
        | Field::Attribute(_)
        | Field::Scoped(..)
        | Field::Record(
            RecordField::SeverityNumber
            | RecordField::SeverityText
            | RecordField::ObservedTime
            | RecordField::Flags
            | RecordField::DroppedAttributes
            | RecordField::ScopeVersion
            | RecordField::Sequence
            | RecordField::Duration
            | RecordField::Kind
            | RecordField::Status,
        ) => &[],
    }
}
