//! Keeps rules from carrying a secret past masking.
//!
//! Masking finds most secrets by their key or by the text around them, and a step may remove both. So the fields that a rule has
//! read or written are searched here, and a secret that one of them shows is replaced in those where masking would miss it.

use crate::limits::SECRETS_MAX;
use crate::record::EditedRecord;
use codecs::otlp::edit::FieldValue;
use mask::{MARKER, MaskRule, secrets_in_field, secrets_in_text};
use model::Field;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// A record has more than [`SECRETS_MAX`] different secrets.
#[derive(Debug)]
pub(crate) struct TooManySecrets;

/// The secrets that one rule has touched in one record.
pub(crate) struct TouchedSecrets<'m, 'a> {
    masks: &'m [&'m MaskRule],
    values: BTreeSet<String>,
    /// The attributes that steps have read.
    read_keys: Vec<&'a str>,
    has_read: bool,
}

/// Where a record has a text.
#[derive(Clone, Copy)]
enum Location {
    Body,
    Attribute,
    Resource,
}

impl<'m, 'a> TouchedSecrets<'m, 'a> {
    pub(crate) fn new(masks: &'m [&'m MaskRule]) -> Self {
        TouchedSecrets { masks, values: BTreeSet::new(), read_keys: Vec::new(), has_read: false }
    }

    /// Notes the secrets of a value that a step reads.
    pub(crate) fn note_read(&mut self, field: &'a Field, value: &FieldValue<'_>, record: &EditedRecord<'_, '_>) {
        if self.masks.is_empty() {
            return;
        }
        // Any field may be a part of the line, where its neighbours can make it a secret.
        if !std::mem::replace(&mut self.has_read, true) {
            let line = record.body().map(FieldValue::into_text).unwrap_or_default();
            self.values.extend(self.secrets_of("", &line));
        }
        if let Field::Attribute(key) = field {
            self.read_keys.push(key);
        }
        if *field != Field::Body {
            self.values.extend(self.secrets_of(&field.column_name(), &value.clone().into_text()));
        }
    }

    /// Replaces each secret in the fields that the rule has read or written, unless masking will find it there.
    pub(crate) fn mask_copies(mut self, record: &mut EditedRecord<'_, 'a>) -> Result<(), TooManySecrets> {
        if !self.has_read {
            return Ok(());
        }
        let mut fields = Vec::new();
        for (location, key, value) in self.touched_fields(record) {
            let text = value.into_text();
            let found = self.secrets_of(&key, &text);
            self.values.extend(found.iter().cloned());
            if self.values.len() > SECRETS_MAX {
                return Err(TooManySecrets);
            }
            fields.push((location, key, text, found));
        }
        for (location, key, text, found) in fields {
            let Some(masked) = replace_words(&text, self.values.difference(&found)) else { continue };
            let masked = Cow::Owned(masked);
            match location {
                Location::Body if record.columns.spans().is_some() => {}
                Location::Body => record.changes.body = Some(masked),
                Location::Attribute => record.changes.attributes.set(key, Some(FieldValue::Text(masked))),
                Location::Resource => record.changes.resource.set(key, Some(FieldValue::Text(masked))),
            }
        }
        Ok(())
    }

    fn touched_fields(&self, record: &EditedRecord<'_, 'a>) -> Vec<(Location, Cow<'a, str>, FieldValue<'a>)> {
        let mut fields = Vec::from_iter(record.body().map(|body| (Location::Body, Cow::Borrowed(""), body)));
        for (key, value) in record.changes.attributes.values() {
            fields.push((Location::Attribute, key.clone(), value.clone()));
        }
        for (key, value) in record.changes.resource.values() {
            fields.push((Location::Resource, key.clone(), value.clone()));
        }
        let unchanged: BTreeSet<&str> =
            self.read_keys.iter().copied().filter(|key| record.changes.attributes.get(key).is_none()).collect();
        for key in unchanged {
            fields.extend(record.attribute(key).map(|value| (Location::Attribute, Cow::Borrowed(key), value)));
        }
        fields
    }

    /// The secrets that masking finds in a field; one more than the limit at most. The body has an empty key.
    fn secrets_of(&self, key: &str, text: &str) -> BTreeSet<String> {
        let mut secrets = BTreeSet::new();
        let mut report = |secret: &str| {
            if secrets.len() <= SECRETS_MAX && !secret.is_empty() && !MARKER.contains(secret) {
                secrets.insert(secret.to_owned());
            }
        };
        if key.is_empty() {
            secrets_in_text(self.masks, text, &mut report);
        } else {
            secrets_in_field(self.masks, key, text, &mut report);
        }
        secrets
    }
}

/// The text with a marker in place of each secret that is no part of a longer word; `None` if it has none.
fn replace_words<'s>(text: &str, secrets: impl Iterator<Item = &'s String>) -> Option<String> {
    let mut is_secret = Vec::new();
    for secret in secrets {
        for (start, _) in text.match_indices(secret.as_str()) {
            let end = start + secret.len();
            if !is_within_word(text, start) && !is_within_word(text, end) {
                is_secret.resize(text.len(), false);
                is_secret[start..end].fill(true);
            }
        }
    }
    let mut masked = String::new();
    let mut start = 0;
    for run in is_secret.chunk_by(|current, next| current == next) {
        masked.push_str(if run[0] { MARKER } else { &text[start..start + run.len()] });
        start += run.len();
    }
    (!is_secret.is_empty()).then_some(masked)
}

/// Whether there are two letters, or two digits, on the sides of an offset.
fn is_within_word(text: &str, offset: usize) -> bool {
    let (before, after) = text.as_bytes().split_at(offset);
    let Some((last, next)) = before.last().zip(after.first()) else { return false };
    last.is_ascii_digit() && next.is_ascii_digit() || last.is_ascii_alphabetic() && next.is_ascii_alphabetic()
}
