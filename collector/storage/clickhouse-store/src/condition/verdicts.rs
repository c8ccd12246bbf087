//! The [verdict](crate::scalar) of a condition on a field that has many values.

use super::{Detail, NESTED, NONE, STR, Translator};
use crate::body_field::message::{IS_PLAIN_LINE, structured_message};
use crate::body_field::{path_token, path_verdict};
use crate::json_path::{path_values, tested_tokens};
use crate::scalar::{Scalar, address_verdict, for_any, operator};
use crate::statement::{DOUBT, bind};
use crate::token::{self, TEXT, strings_within, tests_each_string, verdict_for_any};
use crate::words::is_respelled_number;
use model::{AttributeScope, Field, Filter, Literal, RecordField, Signal, Term, TextTarget, ValueKind, path};

const INT: u8 = ValueKind::Int as u8;
const DOUBLE: u8 = ValueKind::Double as u8;

/// A record's own attribute, as SQL expressions.
pub(super) struct OwnAttribute {
    pub(super) text: String,
    pub(super) is_string: String,
    /// It occurs once, and is a string, a number or a bool.
    pub(super) is_scalar: String,
    /// The record has neither its key, nor one with which its path begins.
    pub(super) is_absent: String,
}

impl OwnAttribute {
    pub(super) fn scalar(&self) -> Scalar<'_> {
        Scalar { text: &self.text, is_string: &self.is_string }
    }
}

impl Translator<'_> {
    /// `None` without a translation.
    pub(super) fn verdict(&mut self, field: &Field, filter: &Filter) -> Option<String> {
        if let Some(derived) = self.find_derived(field) {
            return self.in_derived(&derived.token.clone(), filter);
        }
        let is_log = self.signal == Signal::Logs;
        match field {
            Field::Body if is_anywhere(filter) => self.anywhere(filter),
            Field::Body | Field::Record(RecordField::Name) => self.in_body(filter),
            Field::Record(RecordField::Message) => self.in_message(filter),
            Field::BodyPath(path) if is_log => self.at_body_path(path.as_str(), filter),
            Field::Attribute(key) => {
                let of_stream = self.for_streams(filter).unwrap_or_else(|| "NULL".to_owned());
                self.in_attribute(key, filter, &of_stream)
            }
            Field::Scoped(AttributeScope::Record, key) => self.in_attribute(key, filter, NONE),
            Field::Time => self.at_time("time", filter),
            Field::Record(RecordField::ObservedTime) if is_log => self.at_time("observed", filter),
            Field::EventName if is_log => self.in_text("event_name", filter),
            Field::Record(RecordField::SeverityText) if is_log => self.in_text("severity_text", filter),
            Field::Record(RecordField::SeverityNumber) if is_log => self.in_count("severity", filter),
            Field::Record(RecordField::Flags) => self.in_count("flags", filter),
            Field::Record(RecordField::DroppedAttributes) => self.in_count("dropped_attributes", filter),
            Field::TraceId => self.in_text("if(empty(trace_id), '', lower(hex(trace_id)))", filter),
            Field::SpanId => self.in_text("if(empty(span_id), '', lower(hex(span_id)))", filter),
            Field::Service
            | Field::ScopeName
            | Field::Level
            | Field::EventName
            | Field::BodyPath(_)
            | Field::Scoped(..)
            | Field::Record(_) => None,
        }
    }

    pub(super) fn own_attribute(&mut self, key: &str) -> OwnAttribute {
        let related = self.parameters.texts(path::halves(key).map(|(first, _)| first).chain([key]));
        let key = self.parameters.text(key);
        let kind = format!("attribute_kinds[indexOf(mapKeys(attributes), {key})]");
        OwnAttribute {
            text: format!("attributes[{key}]"),
            is_string: format!("{kind} = {STR}"),
            is_scalar: format!("(countEqual(mapKeys(attributes), {key}) = 1 AND {kind} BETWEEN {STR} AND {DOUBLE})"),
            is_absent: format!("NOT hasAny(mapKeys(attributes), {related})"),
        }
    }

    fn in_derived(&mut self, token: &str, filter: &Filter) -> Option<String> {
        let mut verdict = token::verdict(filter, &mut self.parameters)?;
        if self.detail == Detail::Full {
            // This prints the list without white space.
            let tokens = tested_tokens("[JSONExtractRaw(token)]", "token", "", filter, &mut self.parameters);
            let in_list = verdict_for_any(&tokens, filter, &mut self.parameters)?;
            verdict = format!("if(startsWith(token, '[') AND isValidJSON(token), {in_list}, {verdict})");
        }
        Some(bind("token", token, &verdict))
    }

    fn at_body_path(&mut self, path: &str, filter: &Filter) -> Option<String> {
        if self.detail == Detail::Full
            && let Some(verdict) = path_verdict(path, filter, &mut self.parameters)
        {
            return Some(verdict);
        }
        let token = path_token(path, &mut self.parameters)?;
        Some(bind("token", &token, &token::verdict(filter, &mut self.parameters)?))
    }

    fn in_attribute(&mut self, key: &str, filter: &Filter, if_absent: &str) -> Option<String> {
        let attribute = self.own_attribute(key);
        let verdict = attribute.scalar().verdict(filter, &mut self.parameters)?;
        let nested = self.in_nested_attribute(key, filter).unwrap_or_else(|| "NULL".to_owned());
        Some(format!("multiIf({}, {verdict}, {}, {if_absent}, {nested})", attribute.is_scalar, attribute.is_absent))
    }

    /// The verdict for a record whose attribute is a list, or that has a list or a map on the key's path.
    fn in_nested_attribute(&mut self, key: &str, filter: &Filter) -> Option<String> {
        // The web UI tests many attributes for their presence, and this would make each of its statements slower to plan.
        if self.detail != Detail::Full || matches!(filter, Filter::Exists(_)) {
            return None;
        }
        let outer = Vec::from_iter(path::halves(key).map(|(first, _)| first));
        // A stream's attribute with the whole key takes precedence over a path in the record.
        let follows_path = !outer.is_empty() && !self.may_be_of_streams(key);
        let related = self.parameters.texts(outer.into_iter().chain([key]));
        let entries = format!(
            "arrayFilter(entry -> has({related}, entry.1), \
             arrayZip(CAST(mapKeys(attributes), 'Array(String)'), mapValues(attributes), attribute_kinds))"
        );
        let json = "entries[1].2";
        let is_nested = format!("length(entries) = 1 AND entries[1].3 > {NESTED} AND position({json}, '\"$') = 0");
        let mut is_known = format!("{is_nested} AND isValidJSON({json})");
        let values = if follows_path {
            let rest = format!("substring({}, length(entries[1].1) + 2)", self.parameters.text(&format!("{key}.")));
            path_values(&format!("[({rest}, {json})]"), key)?
        } else {
            is_known += &format!(" AND entries[1].1 = {}", self.parameters.text(key));
            format!("[{json}]")
        };
        let tokens = tested_tokens(&values, json, key, filter, &mut self.parameters);
        let tokens = bind("entries", &entries, &format!("if({is_known}, {tokens}, [{DOUBT}])"));
        verdict_for_any(&tokens, filter, &mut self.parameters)
    }

    fn in_body(&mut self, filter: &Filter) -> Option<String> {
        let verdict = match filter {
            Filter::InIpRange { field: Field::Body, range } => address_verdict("body", range, &mut self.parameters),
            _ => Scalar::string("body").verdict(filter, &mut self.parameters)?,
        };
        let in_strings = self.in_strings("body", filter)?;
        Some(format!(
            "multiIf(body_kind = {STR} AND notEmpty(body), {verdict}, body_kind = 0, 0, body_kind > {NESTED}, {in_strings}, NULL)"
        ))
    }

    /// The verdict of a search in the text form of a list or a map.
    fn in_strings(&mut self, json: &str, filter: &Filter) -> Option<String> {
        if let Filter::Regex { target: TextTarget::Printed(_), .. } = filter {
            return Scalar::string(json).verdict(filter, &mut self.parameters);
        }
        // An address is searched for within each string, and a number may also equal a number.
        if self.detail != Detail::Full
            || !tests_each_string(filter)
            || matches!(filter, Filter::InIpRange { .. })
            || number_term(filter).is_some()
        {
            return Some("NULL".to_owned());
        }
        let texts = format!("arrayMap(token -> {TEXT}, {})", strings_within(json));
        let verdict = for_any("text", &texts, &Scalar::string("text").verdict(filter, &mut self.parameters)?);
        Some(format!("if(position({json}, '\"$') = 0, {verdict}, NULL)"))
    }

    /// A plain line is its own message. That of a JSON or logfmt line has only words that the line has too.
    fn in_message(&mut self, filter: &Filter) -> Option<String> {
        if self.may_be_of_streams("message") {
            return None;
        }
        let of_line = Scalar::string("body").verdict(filter, &mut self.parameters)?;
        let of_message = Scalar::string("assumeNotNull(message)").verdict(filter, &mut self.parameters)?;
        let message = structured_message(self.detail, &mut self.parameters);
        let of_message = bind("message", &message, &format!("if(isNull(message), NULL, {of_message})"));
        let has_words = self.has_words(filter);
        Some(format!(
            "multiIf(empty(body) OR mapContains(attributes, 'message'), NULL, body_kind = {STR} AND {IS_PLAIN_LINE}, {of_line}, \
             body_kind != {STR} OR position(body, '\\\\') > 0 OR {has_words}, {of_message}, 0)"
        ))
    }

    /// The body, and the strings among the attributes. A term also finds a number that equals it.
    fn anywhere(&mut self, filter: &Filter) -> Option<String> {
        let in_body = self.in_body(filter)?;
        let in_string = Scalar::string("value").verdict(filter, &mut self.parameters)?;
        let mut in_number = NONE.to_owned();
        if let Some(term) = number_term(filter) {
            in_number = if is_respelled_number(&term.text) {
                "NULL".to_owned()
            } else {
                let number = self.parameters.text(&term.text);
                format!(
                    "if(value_kind = {INT}, value = {number}, nullIf(toFloat64OrNull(value) = toFloat64({number}), 1))"
                )
            };
        }
        let in_strings = self.in_strings("value", filter)?;
        let in_value = format!(
            "multiIf(value_kind = {STR}, {in_string}, value_kind IN ({INT}, {DOUBLE}), {in_number}, value_kind > {NESTED}, {in_strings}, 0)"
        );
        let in_attributes = for_any("(value, value_kind)", "mapValues(attributes), attribute_kinds", &in_value);
        Some(format!("({in_body} OR {in_attributes})"))
    }

    /// A text that is missing when it is empty.
    fn in_text(&mut self, column: &str, filter: &Filter) -> Option<String> {
        let text = format!("CAST({column}, 'String')");
        Some(format!("if(empty({column}), 0, {})", Scalar::string(&text).verdict(filter, &mut self.parameters)?))
    }

    /// A number that is missing when it is 0.
    fn in_count(&mut self, column: &str, filter: &Filter) -> Option<String> {
        let scalar = Scalar { text: &format!("toString({column})"), is_string: NONE };
        Some(format!("if({column} = 0, 0, {})", scalar.verdict(filter, &mut self.parameters)?))
    }

    fn at_time(&mut self, column: &str, filter: &Filter) -> Option<String> {
        let Filter::Compare { comparison, literal: Literal::Time(time), .. } = filter else { return None };
        let time = self.parameters.number("Int64", time.0);
        Some(format!("toUnixTimestamp64Nano({column}) {} {time}", operator(*comparison)))
    }
}

/// The term of a search that also finds a number which equals it.
fn number_term(filter: &Filter) -> Option<&Term> {
    let (Filter::Text { term, .. } | Filter::Exact { term, .. }) = filter else { return None };
    let is_number = !term.is_open_start && !term.is_open_end && Literal::number(&term.text).is_some();
    is_number.then_some(term)
}

fn is_anywhere(filter: &Filter) -> bool {
    matches!(
        filter,
        Filter::Text { target: TextTarget::Anywhere, .. }
            | Filter::Exact { target: TextTarget::Anywhere, .. }
            | Filter::Wildcard { target: TextTarget::Anywhere, .. }
            | Filter::Regex { target: TextTarget::Anywhere, .. }
    )
}
