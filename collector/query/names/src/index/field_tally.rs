//! Counts fields and their values, and decides which values are frequent.
//!
//! A value is a name when its field has few values that repeat, such as a status code; when it is frequent among many,
//! such as the busiest customer; or when it describes a sender, such as a host. Ids are none of these.

use super::{Name, NameKind};
use crate::limits::{
    FEW_VALUES, FIELD_VALUES_MAX, FREQUENT_VALUE_ONE_IN, NAME_BYTES_MAX, SOURCE_FIELDS_MAX, SOURCE_VALUES_MAX,
    VALUE_BYTES_MAX, VALUE_REPEATS_MIN,
};
use executor::scanning::{ENTRY_BYTES, HeldMemory, Stop};
use model::Value;
use std::collections::HashMap;

/// What one sighting of a value stands for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Sample {
    /// One record was looked at in the place of this many.
    OneOf(u64),
    /// A stream with this many records has the value.
    Stream(u64),
}

/// Fields by key.
#[derive(Default)]
pub(super) struct FieldTallies {
    fields: HashMap<Box<str>, FieldTally>,
    value_count: usize,
    is_truncated: bool,
}

#[derive(Default)]
struct FieldTally {
    count: Count,
    values: HashMap<Box<str>, Count>,
    has_more_values: bool,
    is_of_stream: bool,
}

#[derive(Default)]
struct Count {
    sightings: u64,
    /// An estimate.
    records: u64,
}

impl Count {
    fn add(&mut self, sample: Sample) {
        let (Sample::OneOf(records) | Sample::Stream(records)) = sample;
        self.sightings += 1;
        self.records += records;
    }
}

impl FieldTallies {
    pub(super) fn contains(&self, key: &str) -> bool {
        self.fields.contains_key(key)
    }

    /// True when there were more fields than are counted.
    pub(super) fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Notes that a field exists, outside the sample.
    pub(super) fn add_key(&mut self, key: &str, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if self.contains(key) { Ok(()) } else { self.add(key, None, Sample::OneOf(1), held) }
    }

    /// Counts a field, and its value if that is a text, an integer or a boolean.
    pub(super) fn add_value(
        &mut self,
        key: &str,
        value: &Value,
        sample: Sample,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        match value {
            Value::Str(text) => self.add(key, Some(text), sample, held),
            Value::Int(number) => self.add(key, Some(&number.to_string()), sample, held),
            Value::Bool(flag) => self.add(key, Some(&flag.to_string()), sample, held),
            Value::Empty | Value::Double(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
                self.add(key, None, sample, held)
            }
        }
    }

    pub(super) fn add(
        &mut self,
        key: &str,
        value: Option<&str>,
        sample: Sample,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let field = match self.fields.get_mut(key) {
            Some(field) => field,
            None if key.len() > NAME_BYTES_MAX => return Ok(()),
            None => {
                if self.fields.len() >= SOURCE_FIELDS_MAX {
                    self.is_truncated = true;
                    return Ok(());
                }
                held.take(2 * (ENTRY_BYTES + key.len() as u64))?;
                self.fields.entry(key.into()).or_default()
            }
        };
        field.count.add(sample);
        field.is_of_stream |= matches!(sample, Sample::Stream(_));
        let Some(value) = value.filter(|value| value.len() <= VALUE_BYTES_MAX) else { return Ok(()) };
        if let Some(count) = field.values.get_mut(value) {
            count.add(sample);
        } else if field.values.len() >= FIELD_VALUES_MAX || self.value_count >= SOURCE_VALUES_MAX {
            field.has_more_values = true;
        } else {
            held.take(2 * ENTRY_BYTES + (key.len() + value.len()) as u64)?;
            field.values.entry(value.into()).or_default().add(sample);
            self.value_count += 1;
        }
        Ok(())
    }

    /// Appends the fields and their frequent values. `name_of` turns a key into the name that a query uses.
    pub(super) fn into_names(self, name_of: impl Fn(Box<str>) -> String, names: &mut Vec<(Name, u64)>) {
        for (key, field) in self.fields {
            let name = name_of(key);
            names.push((Name::new(NameKind::Field, &name), field.count.records));
            let values = field.values.iter().filter(|(_, count)| field.is_frequent(count));
            names.extend(values.map(|(text, count)| (Name::within(NameKind::Value, &name, text), count.records)));
        }
    }
}

impl FieldTally {
    fn is_frequent(&self, value: &Count) -> bool {
        let distinct = self.values.len() as u64;
        let values_repeat =
            distinct <= (self.count.sightings / VALUE_REPEATS_MIN).clamp(FEW_VALUES, FREQUENT_VALUE_ONE_IN);
        let has_large_share =
            value.sightings >= VALUE_REPEATS_MIN && value.sightings * FREQUENT_VALUE_ONE_IN >= self.count.sightings;
        self.is_of_stream || (values_repeat && !self.has_more_values) || has_large_share
    }
}
