//! The [verdict](crate::scalar) of a condition on a field that has many values.

use super::{NESTED, NONE, STR, Translator, has_attribute};
use crate::body_field::{IS_COMPLEX, IS_DIGITS, SCALAR, path_token};
use crate::scalar::{Scalar, number_verdict, operator};
use crate::statement::bind;
use crate::words::is_respelled_number;
use model::{AttributeScope, Field, Filter, Literal, RecordField, Signal, TextTarget, ValueKind, path};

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

    fn at_body_path(&mut self, path: &str, filter: &Filter) -> Option<String> {
        let token = path_token(path, &mut self.parameters)?;
        let if_present = match filter {
            Filter::Exists(_) => "if(token = '?', NULL, 1)".to_owned(),
            _ => format!("if({IS_COMPLEX}, NULL, {})", SCALAR.verdict(filter, &mut self.parameters)?),
        };
        let mut verdict = format!("if(empty(token), 0, {if_present})");
        // Most numbers are plain, and need none of the other checks.
        if let Some(of_number) = number_verdict("toFloat64OrZero(token)", filter, &mut self.parameters) {
            verdict = format!("if({IS_DIGITS}, {of_number}, {verdict})");
        }
        Some(bind("token", &token, &verdict))
    }

    fn in_attribute(&mut self, key: &str, filter: &Filter, if_absent: &str) -> Option<String> {
        let attribute = self.own_attribute(key);
        let verdict = attribute.scalar().verdict(filter, &mut self.parameters)?;
        Some(format!("multiIf({}, {verdict}, {}, {if_absent}, NULL)", attribute.is_scalar, attribute.is_absent))
    }

    fn in_body(&mut self, filter: &Filter) -> Option<String> {
        // An address is searched for within the line.
        if matches!(filter, Filter::InIpRange { .. }) {
            return None;
        }
        let verdict = Scalar::string("body").verdict(filter, &mut self.parameters)?;
        Some(format!("multiIf(body_kind = {STR} AND notEmpty(body), {verdict}, body_kind = 0, 0, NULL)"))
    }

    /// A plain line is its own message. That of a JSON or logfmt line has only words that the line has too.
    fn in_message(&mut self, filter: &Filter) -> Option<String> {
        if self.may_be_of_streams("message") {
            return None;
        }
        let verdict = self.in_body(filter)?;
        let has_words = self.has_words(filter);
        Some(format!(
            "multiIf(body_kind != {STR} OR empty(body) OR mapContains(attributes, 'message'), NULL, \
             NOT match(body, '^[^!-~]*(?:[{{]|[^ ]*=)'), {verdict}, position(body, '\\\\') > 0 OR {has_words}, NULL, 0)"
        ))
    }

    /// The body, and the strings among the attributes. A term also finds a number that equals it.
    fn anywhere(&mut self, filter: &Filter) -> Option<String> {
        let in_body = self.in_body(filter)?;
        let in_string = Scalar::string("value").verdict(filter, &mut self.parameters)?;
        let mut in_number = NONE.to_owned();
        if let Filter::Text { term, .. } | Filter::Exact { term, .. } = filter
            && !term.is_open_start
            && !term.is_open_end
            && Literal::number(&term.text).is_some()
        {
            in_number = if is_respelled_number(&term.text) {
                "NULL".to_owned()
            } else {
                let number = self.parameters.text(&term.text);
                format!(
                    "if(value_kind = {INT}, value = {number}, nullIf(toFloat64OrNull(value) = toFloat64({number}), 1))"
                )
            };
        }
        let in_value = format!(
            "multiIf(value_kind = {STR}, {in_string}, value_kind IN ({INT}, {DOUBLE}), {in_number}, value_kind > {NESTED}, NULL, 0)"
        );
        let may_have = has_attribute(&format!("ifNull({in_value}, 1)"));
        let surely_has = has_attribute(&format!("ifNull({in_value}, 0)"));
        Some(format!("({in_body} OR multiIf(NOT {may_have}, 0, {surely_has}, 1, NULL))"))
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

fn is_anywhere(filter: &Filter) -> bool {
    matches!(
        filter,
        Filter::Text { target: TextTarget::Anywhere, .. }
            | Filter::Exact { target: TextTarget::Anywhere, .. }
            | Filter::Wildcard { target: TextTarget::Anywhere, .. }
            | Filter::Regex { target: TextTarget::Anywhere, .. }
    )
}
