//! The names of labels, and the way back from a label to the fields that it stands for.
//!
//! A label's name has an underscore for each character of a key that is no letter or digit. That cannot be reversed by a
//! rule (`a_b_c` may be `a.b_c` or `a-b.c`), so the store's keys are compared with the names that a query uses.
//!
//! Start at [`Keys`].

use crate::limits::KEYS_PER_LABEL_MAX;
use model::{Field, RecordField};
use std::borrow::Cow;

/// The label with the name of the service. Every record has it.
pub const SERVICE_NAME: &str = "service_name";
/// The label in which Grafana looks for the level. Every record has it.
pub const DETECTED_LEVEL: &str = "detected_level";
/// The value of [`DETECTED_LEVEL`] for a record without a level.
pub const UNKNOWN_LEVEL: &str = "unknown";
/// Ends the name of a label whose own name is taken.
pub(crate) const TAKEN_SUFFIX: &str = "_extracted";

/// Where the value of a label is in a stored record.
#[derive(Debug, Clone, PartialEq)]
pub enum LabelSource {
    /// The name of its service.
    Service,
    /// The name of its level, or `unknown`.
    Level,
    /// The first of these that it has.
    Fields(Vec<Field>),
}

/// The attribute keys that some labels stand for.
#[derive(Debug, Clone, Default)]
pub struct Keys {
    labels: Vec<(Box<str>, Vec<Box<str>>)>,
}

impl Keys {
    /// Prepares to collect the keys of these labels.
    pub fn from_names<'n>(names: impl IntoIterator<Item = &'n str>) -> Keys {
        let mut names: Vec<&str> = names.into_iter().filter(|name| name.contains('_') && !is_reserved(name)).collect();
        names.sort_unstable();
        names.dedup();
        Keys { labels: names.into_iter().map(|name| (name.into(), Vec::new())).collect() }
    }

    /// True when every label is known without looking at a store.
    pub fn is_complete(&self) -> bool {
        self.labels.is_empty()
    }

    /// Takes note of a key that some record or stream has.
    pub fn note(&mut self, key: &str) {
        // Most keys are ruled out by their length, without building their label.
        let is_as_long = |label: &str| [0, 1, TAKEN_SUFFIX.len()].iter().any(|more| label.len() == key.len() + more);
        if key.is_ascii() && !self.labels.iter().any(|(label, _)| is_as_long(label)) {
            return;
        }
        let name = label_name(key);
        if let Ok(index) = self.labels.binary_search_by(|(label, _)| (**label).cmp(&name)) {
            let keys = &mut self.labels[index].1;
            // In a count without steps, the first of these keys that a record has gives the label. So their order must not depend on how the records are stored.
            if keys.len() <= KEYS_PER_LABEL_MAX
                && let Err(position) = keys.binary_search_by(|known| (**known).cmp(key))
            {
                keys.insert(position, key.into());
            }
        }
    }

    /// True when a label stands for more than [`KEYS_PER_LABEL_MAX`] keys, so that some are missing.
    pub fn has_too_many(&self) -> bool {
        self.labels.iter().any(|(_, keys)| keys.len() > KEYS_PER_LABEL_MAX)
    }

    /// Where a label's value is.
    pub fn source(&self, name: &str) -> LabelSource {
        let built_in = match name {
            SERVICE_NAME => return LabelSource::Service,
            DETECTED_LEVEL => return LabelSource::Level,
            "trace_id" => Some(Field::TraceId),
            "span_id" => Some(Field::SpanId),
            "event_name" => Some(Field::EventName),
            "scope_name" => Some(Field::ScopeName),
            "severity_text" => Some(Field::Record(RecordField::SeverityText)),
            "severity_number" => Some(Field::Record(RecordField::SeverityNumber)),
            _ => None,
        };
        let keys = match self.labels.binary_search_by(|(label, _)| (**label).cmp(name)) {
            Ok(index) => self.labels[index].1.clone(),
            Err(_) => vec![name.into()],
        };
        LabelSource::Fields(built_in.into_iter().chain(keys.into_iter().map(Field::Attribute)).collect())
    }
}

/// True for the labels whose value never comes from an attribute of that name.
fn is_reserved(name: &str) -> bool {
    [SERVICE_NAME, DETECTED_LEVEL].contains(&name)
}

/// The label of an attribute.
pub(crate) fn label_name(key: &str) -> Cow<'_, str> {
    let name = sanitized(key);
    if is_reserved(&name) && key != "service.name" { format!("{name}{TAKEN_SUFFIX}").into() } else { name }
}

/// A text as the name of a label. Letters of all scripts stay, since names of underscores alone could not be told apart.
pub fn sanitized(key: &str) -> Cow<'_, str> {
    let name: Cow<'_, str> =
        if key.contains(is_forbidden) { key.replace(is_forbidden, "_").into() } else { key.into() };
    if name.starts_with(|first: char| first.is_alphabetic() || first == '_') { name } else { format!("_{name}").into() }
}

/// Whether a label name may not contain the character.
fn is_forbidden(character: char) -> bool {
    !character.is_alphanumeric() && character != '_'
}
