//! The [tokens](crate::token) of the fields that a query's parsers make.

use super::{STR, Translator};
use crate::body_field::{labels, parsed_json_token, parsed_logfmt_token, path_token};
use crate::limits::{DERIVED_FIELDS_MAX, LABELLED_LINE_BYTES_MAX, PROJECTED_KEY_BYTES_MAX};
use crate::pattern::Pattern;
use crate::statement::{DOUBT, bind};
use crate::token::{IS_STRING, TEXT, as_label, first_present};
use model::{DerivedField, Field, FieldSource, Signal};

/// A derived field in SQL.
pub(super) struct DerivedToken {
    name: Box<str>,
    pub(super) token: String,
    pub(super) is_label: bool,
}

impl Translator<'_> {
    /// From now on, these fields hide the attributes of their names. `None` if one has no translation.
    pub(crate) fn derive(&mut self, fields: &[DerivedField]) -> Option<()> {
        for (field, token) in fields.iter().zip(self.derived_tokens(fields)?) {
            self.derived.push(DerivedToken { name: field.name.clone(), token, is_label: field.is_label });
        }
        Some(())
    }

    pub(super) fn find_derived(&self, field: &Field) -> Option<&DerivedToken> {
        let Field::Attribute(name) = field else { return None };
        self.derived.iter().find(|derived| derived.name == *name)
    }

    /// The token of each field; `None` if they are too many, or one has no translation.
    pub(crate) fn derived_tokens(&mut self, fields: &[DerivedField]) -> Option<Vec<String>> {
        if fields.len() > DERIVED_FIELDS_MAX {
            return None;
        }
        fields.iter().map(|field| self.derived_token(field)).collect()
    }

    fn derived_token(&mut self, field: &DerivedField) -> Option<String> {
        // The name becomes a key in JSON as it is.
        let needs_escapes = field.name.contains(|next: char| next.is_control() || matches!(next, '"' | '\\'));
        if needs_escapes || field.name.len() > PROJECTED_KEY_BYTES_MAX {
            return None;
        }
        // An empty label is the same as none.
        let if_empty = if field.is_label { "''" } else { DOUBT };
        let mut tokens = Vec::new();
        for source in &field.sources {
            let token = self.source_token(source, if_empty)?;
            tokens.push(if field.is_label { as_label(&token) } else { token });
        }
        Some(first_present(&tokens))
    }

    /// `if_empty` is the token of a match whose group may be empty.
    fn source_token(&mut self, source: &FieldSource, if_empty: &str) -> Option<String> {
        let is_log = self.signal == Signal::Logs;
        let parameters = &mut self.parameters;
        match source {
            FieldSource::Attribute(key) => self.attribute_token(key),
            FieldSource::Capture { input, regex, group } => {
                self.capture_token(input.as_deref(), regex, group, if_empty)
            }
            _ if !is_log => None,
            FieldSource::BodyPath(path) => path_token(path.as_str(), parameters),
            FieldSource::Json(name) => parsed_json_token(name, parameters),
            FieldSource::Logfmt(name) => Some(parsed_logfmt_token(name, parameters)),
            FieldSource::JsonLabel(label) => labels::json_label(label, self.detail_max, parameters),
            FieldSource::JsonMember(keys) => labels::json_member(keys, parameters),
            FieldSource::JsonError(text) => Some(labels::json_error(text, parameters)),
            FieldSource::LogfmtLabel(label) => labels::logfmt_label(label, parameters),
            FieldSource::LogfmtKey(key) => labels::logfmt_key(key, parameters),
        }
    }

    fn attribute_token(&mut self, key: &str) -> Option<String> {
        if self.may_be_of_streams(key) {
            return None;
        }
        let attribute = self.own_attribute(key);
        let text = &attribute.text;
        Some(format!(
            "multiIf({}, '', NOT {}, {DOUBT}, {}, toJSONString({text}), {text})",
            attribute.is_absent, attribute.is_scalar, attribute.is_string
        ))
    }

    fn capture_token(
        &mut self,
        input: Option<&[FieldSource]>,
        regex: &str,
        group: &str,
        if_empty: &str,
    ) -> Option<String> {
        let Some(sources) = input else {
            let token = Pattern::capture(regex, group, "body", if_empty, &mut self.parameters)?;
            return Some(format!(
                "if(body_kind = {STR} AND length(body) <= {LABELLED_LINE_BYTES_MAX}, {token}, {DOUBT})"
            ));
        };
        let mut tokens = Vec::new();
        for source in sources {
            tokens.push(self.source_token(source, DOUBT)?);
        }
        let captured = bind("text", TEXT, &Pattern::capture(regex, group, "text", if_empty, &mut self.parameters)?);
        let token = format!("multiIf(empty(token), '', {IS_STRING}, {captured}, {DOUBT})");
        Some(bind("token", &first_present(&tokens), &token))
    }
}
