//! Decides which keys ClickHouse groups records by, and builds the record that stands for a group.
//!
//! Each condition that a filter joins by AND is dealt with in one of three ways:
//! - its SQL is exact;
//! - its fields tell groups apart, and the scan's own filter judges one record of each group;
//! - only the records that surely match it are aggregated, and the scan fetches the others that may.
//!
//! Start at [`Plan::new`].

use super::rollups::CountSources;
use crate::body_field::message::message_token;
use crate::body_field::path_token;
use crate::condition::{Bound, NONE, Translator, all_of, attributes_for, filter_fields};
use crate::literals::with_equal_literals;
use crate::statement::{DOUBT, Parameters};
use model::{AttributeScope, DerivedField, Field, Filter, RecordField, Signal, ValueKind};
use record_store::TimeSlots;
use std::collections::BTreeSet;

pub(super) const NANOS: &str = "toUnixTimestamp64Nano(time)";

/// How the records of a selection are grouped.
#[derive(Default)]
pub(super) struct Plan {
    /// The columns that tell groups apart.
    pub(super) columns: BTreeSet<&'static str>,
    /// The SQL for the attributes that do.
    attributes: Option<String>,
    body_fields: Vec<BodyField>,
    /// What the record of a group must match.
    pub(super) evaluated: Vec<Filter>,
    /// The conditions that are exact.
    pub(super) exact: Vec<String>,
    /// The conditions that leave a rest.
    pub(super) surely: Vec<String>,
}

struct BodyField {
    /// The SQL for its key as JSON, with the colon.
    prefix: String,
    token: String,
}

impl Plan {
    /// `None` if one of the fields cannot tell groups apart, or if no record could be aggregated.
    pub(super) fn new(sources: &CountSources, fields: &[Field], translator: &mut Translator<'_>) -> Option<Plan> {
        let pages = &sources.records;
        // The fields of a rollup have few values, and a rest would have to be found among all records.
        let is_rolled_up = sources.rolled_up.is_some();
        let signal = pages.records.signal;
        let mut plan = Plan::default();
        let mut fields = Vec::from_iter(fields);
        for condition in conjuncts(&pages.filter) {
            let before = translator.parameters.clone();
            let translated = translator.translate(condition, Bound::Surely);
            let condition_fields = filter_fields(condition);
            let is_groupable =
                condition_fields.iter().all(|field| **field != Field::Body && field_columns(field, signal).is_some());
            if translated.is_exact {
                plan.exact.push(translated.sql);
            } else if is_groupable && (is_rolled_up || translated.sql == NONE || has_few_values(condition)) {
                // The groups are split by the fields of this condition, so one record decides for its whole group. The
                // SQL is not used, and its parameters are taken back.
                translator.parameters = before;
                fields.extend(condition_fields);
                plan.evaluated.push(condition.clone());
            } else if translated.sql == NONE {
                return None;
            } else {
                plan.surely.push(translated.sql);
            }
        }
        plan.add_fields(&fields, signal, translator)?;
        Some(plan)
    }

    fn add_fields(&mut self, fields: &[&Field], signal: Signal, translator: &mut Translator<'_>) -> Option<()> {
        let mut keys = Vec::new();
        for field in fields {
            if let Field::BodyPath(path) = field
                && signal == Signal::Logs
                && !fields.contains(&&Field::Body)
            {
                let token = path_token(path.as_str(), &mut translator.parameters)?;
                self.add_body_field(path.as_str(), token, &mut translator.parameters);
                continue;
            }
            // The other members of a group's body could change which of them is its message.
            if **field == Field::Record(RecordField::Message)
                && signal == Signal::Logs
                && !fields.iter().any(|other| matches!(other, Field::Body | Field::BodyPath(_)))
            {
                let token = message_token(translator.detail_max, &mut translator.parameters);
                self.add_body_field("message", token, &mut translator.parameters);
                continue;
            }
            self.columns.extend(field_columns(field, signal)?);
            if let Some(key) = attribute_key(field) {
                keys.push(key);
                if matches!(field, Field::Attribute(_)) && translator.may_be_of_streams(key) {
                    self.columns.insert("stream");
                }
            }
        }
        self.attributes = (!keys.is_empty()).then(|| attributes_for(&keys, &mut translator.parameters));
        Some(())
    }

    /// Also tells groups apart by fields that parsers make. `None` if the body of a group's record is needed for something else.
    pub(super) fn add_derived(&mut self, fields: &[DerivedField], translator: &mut Translator<'_>) -> Option<()> {
        if !fields.is_empty() && (self.columns.contains("body") || !self.body_fields.is_empty()) {
            return None;
        }
        for (field, token) in fields.iter().zip(translator.derived_tokens(fields)?) {
            self.add_body_field(&field.name, token, &mut translator.parameters);
        }
        Some(())
    }

    /// Aggregates only the records that also pass a condition, and returns the SQL for those that may. `None` if none surely does.
    pub(super) fn add_condition(&mut self, condition: &Filter, translator: &mut Translator<'_>) -> Option<String> {
        let surely = translator.translate(condition, Bound::Surely).sql;
        if surely == NONE {
            return None;
        }
        self.surely.push(surely);
        Some(translator.translate(condition, Bound::Maybe).sql)
    }

    /// Puts statements into one group if they differ only in plain literals.
    pub(super) fn ignore_literals(&mut self, parameters: &mut Parameters) {
        self.attributes = self.attributes.as_ref().map(|entries| with_equal_literals(entries, parameters));
    }

    fn add_body_field(&mut self, key: &str, token: String, parameters: &mut Parameters) {
        let prefix = parameters.text(&format!("\"{key}\":"));
        if self.body_fields.iter().all(|known| known.prefix != prefix) {
            self.body_fields.push(BodyField { prefix, token });
        }
    }

    /// The keys as entries of a `SELECT` from the table. `is_sure` also makes sure that there is one.
    pub(super) fn key_expressions(&self) -> String {
        let mut all = Vec::from_iter(self.columns.iter().map(ToString::to_string));
        all.extend(self.attributes.iter().map(|sql| format!("{sql} AS entries")));
        all.extend(
            self.body_fields.iter().enumerate().map(|(index, field)| format!("{} AS token{index}", field.token)),
        );
        all.push(format!("materialize(toUInt8({})) AS is_sure", all_of(self.surely.clone())));
        all.join(", ")
    }

    /// The names that [`Plan::key_expressions`] gives.
    pub(super) fn key_names(&self) -> String {
        let mut all = Vec::from_iter(self.columns.iter().map(ToString::to_string));
        all.extend(self.attributes.iter().map(|_| "entries".to_owned()));
        all.extend((0..self.body_fields.len()).map(|index| format!("token{index}")));
        all.push("is_sure".to_owned());
        all.join(", ")
    }

    /// The condition on its keys that a group counts. The records of the others must be scanned.
    pub(super) fn is_sure_group(&self) -> String {
        let known = (0..self.body_fields.len()).map(|index| format!("token{index} != {DOUBT}"));
        all_of(known.chain(["is_sure".to_owned()]))
    }

    /// The same condition on a record.
    pub(super) fn is_sure_record(&self) -> String {
        let known = self.body_fields.iter().map(|field| format!("{} != {DOUBT}", field.token));
        all_of(known.chain(self.surely.clone()))
    }

    /// The SQL for a column of a group's record, from the group's keys.
    pub(super) fn value(&self, column: &str, kind: &str) -> String {
        match column {
            "attributes" if self.attributes.is_some() => "arrayMap(entry -> (entry.1, entry.2), entries)".to_owned(),
            "attribute_kinds" if self.attributes.is_some() => "entries.3".to_owned(),
            _ if self.columns.contains(column) => column.to_owned(),
            "body" if !self.body_fields.is_empty() => self.body(),
            "body_kind" => format!("toUInt8({})", ValueKind::Str as u8),
            _ => format!("defaultValueOfTypeName('{}')", kind.replace('\'', "\\'")),
        }
    }

    /// A JSON object that has each path as one key.
    fn body(&self) -> String {
        let mut members = Vec::new();
        for (index, field) in self.body_fields.iter().enumerate() {
            members.push(format!("if(empty(token{index}), '', concat({}, token{index}))", field.prefix));
        }
        format!(
            "concat('{{', arrayStringConcat(arrayFilter(member -> notEmpty(member), [{}]), ','), '}}')",
            members.join(", ")
        )
    }
}

/// The SQL for the number of a record's time slot.
pub(super) fn slot_number(slots: &TimeSlots, parameters: &mut Parameters) -> String {
    match slots {
        TimeSlots::At(starts) => {
            let is_from = starts.iter().map(|start| format!("({NANOS} >= {})", parameters.number("Int64", start)));
            Vec::from_iter(is_from.chain(["toInt64(0)".to_owned()])).join(" + ")
        }
        TimeSlots::Even { origin, width } => {
            // The first slot begins before 1970, so that the division rounds down.
            let first = parameters.number("Int64", origin.rem_euclid(*width) - width);
            format!("intDiv({NANOS} - {first}, {})", parameters.number("Int64", width))
        }
    }
}

/// Whether the possible matches of a condition have few values in its fields. An attribute may have one for each record.
fn has_few_values(condition: &Filter) -> bool {
    matches!(condition, Filter::Equals { .. } | Filter::OneOf { .. })
        || filter_fields(condition).into_iter().all(|field| attribute_key(field).is_none())
}

pub(super) fn attribute_key(field: &Field) -> Option<&str> {
    if let Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key) = field { Some(key) } else { None }
}

/// The conditions that must all hold.
pub(super) fn conjuncts(filter: &Filter) -> Vec<&Filter> {
    match filter {
        Filter::And(all) => all.iter().flat_map(conjuncts).collect(),
        other => vec![other],
    }
}

/// The columns that a field is made of, besides attributes. `None` for a field that hardly two records share.
pub(super) fn field_columns(field: &Field, signal: Signal) -> Option<&'static [&'static str]> {
    let is_span = signal == Signal::Spans;
    Some(match field {
        Field::Service => &["sender"],
        Field::ScopeName | Field::Record(RecordField::ScopeVersion) => &["stream"],
        Field::Scoped(AttributeScope::Resource | AttributeScope::Instrumentation, _) => &["stream"],
        Field::Attribute(_) | Field::Scoped(AttributeScope::Record, _) => &[],
        Field::Level | Field::Record(RecordField::SeverityNumber | RecordField::SeverityText) if is_span => {
            &["severity", "status"]
        }
        Field::Level | Field::Record(RecordField::SeverityNumber | RecordField::SeverityText) => {
            &["severity", "severity_text"]
        }
        Field::Record(RecordField::Kind) if is_span => &["kind"],
        Field::Record(RecordField::Status) if is_span => &["status"],
        Field::Record(RecordField::Name) if is_span => &["body"],
        Field::EventName if !is_span => &["event_name"],
        Field::Body => &["body", "body_kind"],
        Field::Time | Field::TraceId | Field::SpanId | Field::EventName | Field::BodyPath(_) | Field::Record(_) => {
            return None;
        }
    })
}
