//! Copies attributes, labels and their values, and masks those whose key a rule has.

use super::{Outcome, Rewriter};
use crate::copies::{last_bytes, text_value};
use crate::forms::RequestForm;
use crate::harmless::{ValueContext, is_one_name};
use crate::limits::{MASK_PATH_BYTES_MAX, MASK_TEXT_BYTES_MAX};
use crate::pairs::{holds_name, holds_value, key_of_item};
use crate::secrets::report_text;
use crate::slices::{head, tail};
use crate::text::NamedKey;
use codecs::limits::{ATTRIBUTES_MAX, VALUE_DEPTH_MAX};
use codecs::otlp::schema::{any_value, key_value, value_list};
use codecs::remote_write::schema::label;
use codecs::remote_write::{NAME_LABEL, read_label};
use codecs::{Field, Fields, Malformation};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The attributes `PARENT.name` of one message that a rule has, by parent.
type NamedParents<'a> = BTreeMap<&'a [u8], NamedKey>;

impl<'a> Rewriter<'a, '_, '_> {
    /// Masks an attribute of `message`. A flattened `{"name": "password", "value": "a"}` is two of them, in any order.
    pub(super) fn listed_attribute(
        &mut self,
        field: Field<'a>,
        message: &'a [u8],
        parents: &mut Option<NamedParents<'a>>,
    ) -> Outcome {
        let key = last_bytes(field.bytes()?, key_value::KEY)?.unwrap_or_default();
        let mut named = self.following.resource_copy(key, field.bytes()?);
        if holds_value(key) {
            let parents = parents.get_or_insert_with(|| self.named_parents(message, field.number));
            named = parents.get(parent_key(key)).copied();
        }
        if named.is_none() && self.is_clean(field) {
            return self.copy(field.number, field.bytes()?);
        }
        self.nested(field, |this, attribute| this.attribute(attribute, named, 1))
    }

    fn named_parents(&mut self, message: &'a [u8], number: u32) -> NamedParents<'a> {
        let mut parents = NamedParents::new();
        let mut fields = Fields::new(message);
        while let Ok(Some(field)) = fields.next_numbered(number) {
            let attribute = field.bytes().unwrap_or_default();
            if let Some(named) = name_in(attribute).and_then(|name| self.searcher.key_of_name(name))
                && let Ok(Some(key)) = last_bytes(attribute, key_value::KEY)
            {
                parents.insert(parent_key(key), named);
            }
            // No record has more attributes. The limit keeps those of a resource within the scratch memory.
            if parents.len() >= ATTRIBUTES_MAX as usize {
                break;
            }
        }
        parents
    }

    /// The path that the key of an attribute stands for, where a protocol has spelled it otherwise.
    fn path(&self, key: &'a [u8], attribute: &[u8]) -> Cow<'a, [u8]> {
        match self.event_name {
            // The name is copied for each attribute, so only its end is.
            Some(name) => [tail(name, name.len().saturating_sub(MASK_PATH_BYTES_MAX)), b".", key].concat().into(),
            None if self.form == RequestForm::Loki && key.len() <= MASK_TEXT_BYTES_MAX && key.contains(&b'_') => {
                let dotted: Vec<u8> = key.iter().map(|byte| if *byte == b'_' { b'.' } else { *byte }).collect();
                // `pass_rate` is more likely one name than the child of a password.
                let is_one_name = is_one_name(&dotted, text_value(attribute).unwrap_or_default());
                if is_one_name && !self.searcher.masks_by_name(&dotted) { key.into() } else { dotted.into() }
            }
            None => key.into(),
        }
    }

    /// Of several keys the last one counts, wherever the value is. `named` is a further key of the value.
    pub(super) fn attribute(&mut self, message: &'a [u8], named: Option<NamedKey>, depth: u32) -> Outcome {
        let key = last_bytes(message, key_value::KEY)?;
        if let Some(key) = key {
            // A key that equals a secret of its record is no copy of it.
            let followed = self.searcher.followed.take();
            let outcome = self.text(key_value::KEY, key);
            self.searcher.followed = followed;
            outcome?;
        }
        let path = self.path(key.unwrap_or_default(), message);
        self.under_key(&path, |this, rule| {
            let mut fields = Fields::new(message);
            while let Some(field) = fields.next()? {
                if field.number == key_value::VALUE {
                    this.nested(field, |this, value| {
                        let rule = rule.and_then(|rule| this.rule_of_attribute(rule, value));
                        let rule = rule.or_else(|| this.rule_of_named(named?, value));
                        this.value_or_marker(rule, value, depth)
                    })?;
                }
            }
            Ok(())
        })
    }

    /// The rule that masks this value of a key that `rule` has. Rules other than the default leave only one string, one boolean,
    /// or a map with an exception.
    fn rule_of_attribute(&mut self, rule: usize, value: &[u8]) -> Option<usize> {
        if self.searcher.is_default(rule) {
            return self.searcher.rule_of_value(rule, &first_text(value)?, self.location);
        }
        let mut fields = Fields::new(value);
        let Ok(Some(field)) = fields.next() else { return Some(rule) };
        if fields.left() != 0 {
            return Some(rule);
        }
        let text = match (field.number, field.bytes(), field.varint()) {
            (any_value::STRING, Ok(text), _) => text,
            (any_value::BOOL, _, Ok(0 | 1)) => b"true",
            (any_value::KVLIST, Ok(map), _) if self.searcher.opens_map(rule, keys_in(map)) => return None,
            _ => return Some(rule),
        };
        self.searcher.rule_of_value(rule, text, self.location)
    }

    fn rule_of_named(&self, named: NamedKey, value: &[u8]) -> Option<usize> {
        self.searcher.rule_of_named(named, &first_text(value).unwrap_or_default())
    }

    pub(super) fn label(&mut self, message: &'a [u8]) -> Outcome {
        let (name, value) = read_label(message)?;
        if name == NAME_LABEL.as_bytes() {
            self.copy(label::NAME, name)?;
            return self.text(label::VALUE, value);
        }
        self.text(label::NAME, name)?;
        self.under_key(name, |this, rule| {
            match rule.and_then(|rule| this.searcher.rule_of_value(rule, value, ValueContext::Label)) {
                Some(rule) if !value.is_empty() => {
                    this.report(|report| {
                        report_text(value, report);
                        Ok(())
                    })?;
                    this.marker(rule, label::VALUE, value)
                }
                _ => this.text(label::VALUE, value),
            }
        })
    }

    /// Runs `write` with the key on the path, and with the rule that masks its value.
    fn under_key(&mut self, key: &[u8], write: impl FnOnce(&mut Self, Option<usize>) -> Outcome) -> Outcome {
        let parent = self.searcher.path.len();
        let rule = self.searcher.enter(key);
        let outcome = write(self, rule);
        self.searcher.path.truncate(parent);
        outcome
    }

    pub(super) fn value_or_marker(&mut self, rule: Option<usize>, value: &'a [u8], depth: u32) -> Outcome {
        const EMPTY_STRING: &[u8] = &[10, 0];
        match rule {
            Some(rule) if !value.is_empty() && value != EMPTY_STRING => {
                self.report(|report| report_value(value, depth, report))?;
                self.marker(rule, any_value::STRING, value)
            }
            _ => self.value(value, depth),
        }
    }

    fn value(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        if depth > VALUE_DEPTH_MAX {
            return Err(Malformation::ValuesTooDeep.into());
        }
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                any_value::STRING | any_value::BYTES => self.text(field.number, field.bytes()?)?,
                any_value::BOOL => self.number(field)?,
                any_value::INT => self.integer(field, u64::try_from(field.varint()?.cast_signed()).ok())?,
                any_value::DOUBLE => self.integer(field, long_integer(f64::from_bits(field.fixed64()?)))?,
                any_value::ARRAY => self.nested(field, |this, items| this.array(items, depth + 1))?,
                any_value::KVLIST => self.nested(field, |this, entries| this.map(entries, depth + 1))?,
                _ => {}
            }
        }
        Ok(())
    }

    /// The item after `--key` or `key` is the value of that key.
    fn array(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        let mut fields = Fields::new(message);
        let mut named = None;
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                let rule = named.and_then(|named| self.rule_of_named(named, field.bytes().ok()?));
                self.nested(field, |this, item| this.value_or_marker(rule, item, depth))?;
                let item = last_bytes(field.bytes()?, any_value::STRING).ok().flatten();
                named = item.and_then(|item| self.searcher.key_of_item(item));
            }
        }
        Ok(())
    }

    fn map(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        let mut fields = Fields::new(message);
        let mut named = None;
        while let Some(field) = fields.next()? {
            named = named.or_else(|| self.searcher.key_of_name(name_in(field.bytes().ok()?)?));
        }
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                let is_value = named.is_some() && last_bytes(field.bytes()?, key_value::KEY)?.is_some_and(holds_value);
                let named = if is_value { named } else { None };
                self.nested(field, |this, entry| this.attribute(entry, named, depth))?;
            }
        }
        Ok(())
    }

    fn integer(&mut self, field: Field<'a>, integer: Option<u64>) -> Outcome {
        match integer.and_then(|integer| Some((self.searcher.rule_of_integer(integer)?, integer))) {
            Some((rule, integer)) => self.marker(rule, any_value::STRING, &integer.to_le_bytes()),
            None => self.number(field),
        }
    }
}

/// Reports each text and number in an `AnyValue`.
fn report_value(message: &[u8], depth: u32, report: &mut dyn FnMut(&str)) -> Result<(), Malformation> {
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            any_value::STRING | any_value::BYTES => report_text(field.bytes()?, report),
            any_value::INT => report(&field.varint()?.cast_signed().to_string()),
            any_value::DOUBLE => report(&f64::from_bits(field.fixed64()?).to_string()),
            any_value::ARRAY | any_value::KVLIST if depth < VALUE_DEPTH_MAX => {
                let mut items = Fields::new(field.bytes()?);
                while let Some(item) = items.next_numbered(value_list::VALUES)? {
                    let value = match field.number {
                        any_value::ARRAY => item.bytes()?,
                        _ => last_bytes(item.bytes()?, key_value::VALUE)?.unwrap_or_default(),
                    };
                    report_value(value, depth + 1, report)?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// An `AnyValue` as the default judges it: its text, its integer, or the first text of its list.
fn first_text(value: &[u8]) -> Option<Cow<'_, [u8]>> {
    let field = Fields::new(value).next().ok()??;
    match field.number {
        any_value::STRING | any_value::BYTES => Some(field.bytes().ok()?.into()),
        any_value::INT => Some(field.varint().ok()?.cast_signed().to_string().into_bytes().into()),
        any_value::ARRAY => {
            let first = Fields::new(field.bytes().ok()?).next_numbered(value_list::VALUES).ok()??;
            Some(last_bytes(first.bytes().ok()?, any_value::STRING).ok()??.into())
        }
        _ => None,
    }
}

/// The keys of a map, and of the maps within it.
fn keys_in(map: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut open = vec![Fields::new(map)];
    std::iter::from_fn(move || {
        loop {
            let Ok(Some(field)) = open.last_mut()?.next_numbered(value_list::VALUES) else {
                open.pop();
                continue;
            };
            let entry = field.bytes().unwrap_or_default();
            let value = last_bytes(entry, key_value::VALUE).ok().flatten().unwrap_or_default();
            if let Ok(Some(inner)) = last_bytes(value, any_value::KVLIST)
                && open.len() < VALUE_DEPTH_MAX as usize
            {
                open.push(Fields::new(inner));
            }
            return Some(last_bytes(entry, key_value::KEY).ok().flatten().unwrap_or_default());
        }
    })
}

/// What precedes the last dot of a flattened key.
fn parent_key(key: &[u8]) -> &[u8] {
    head(key, memchr::memrchr(b'.', key).unwrap_or(0))
}

/// The text of an entry that names the entry `value` of its map.
fn name_in(entry: &[u8]) -> Option<&[u8]> {
    last_bytes(entry, key_value::KEY).ok()?.filter(|key| holds_name(key))?;
    key_of_item(text_value(entry)?)
}

/// The value of a double that is a long whole number. JavaScript has no other numbers.
fn long_integer(double: f64) -> Option<u64> {
    if (1e12..1e16).contains(&double) && double.fract() == 0.0 { format!("{double:.0}").parse().ok() } else { None }
}
