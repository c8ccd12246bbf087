//! The values of templates, with the types that they have in Prometheus.

use super::External;
use model::LabelSet;
use std::sync::Arc;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Value {
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Complex(f64, f64),
    Text(Arc<str>),
    Labels(LabelSet),
    /// The result of `args`, sorted by key.
    Arguments(Arc<[(Arc<str>, Value)]>),
    /// One series of a query's result.
    Sample(LabelSet, f64),
    /// The result of a query, or a list in a notification.
    Samples(Arc<[Value]>),
    /// The dot at the start of a template.
    Data(Arc<Data>),
    /// Nanoseconds since 1970.
    Time(i64),
    /// Nanoseconds.
    Duration(i64),
}

#[derive(Debug)]
pub(super) struct Data {
    pub(super) labels: LabelSet,
    pub(super) external: External,
    pub(super) value: f64,
}

impl PartialEq for Data {
    fn eq(&self, other: &Data) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Value {
    pub(super) fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    /// The name of its type in Go.
    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Value::Nil => "<nil>",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Float(_) => "float64",
            Value::Complex(..) => "complex128",
            Value::Text(_) => "string",
            Value::Labels(_) => "map[string]string",
            Value::Arguments(_) => "map[string]interface {}",
            Value::Sample(..) => "*template.sample",
            Value::Samples(_) => "template.queryResult",
            Value::Data(_) => "struct",
            Value::Time(_) => "*time.Time",
            Value::Duration(_) => "*time.Duration",
        }
    }

    /// Whether it is not the zero value of its type.
    pub(super) fn is_true(&self) -> bool {
        match self {
            Value::Nil => false,
            Value::Bool(truth) => *truth,
            Value::Int(number) => *number != 0,
            Value::Float(number) => *number != 0.0,
            Value::Complex(real, imaginary) => *real != 0.0 || *imaginary != 0.0,
            _ => self.length() != Some(0),
        }
    }

    pub(super) fn length(&self) -> Option<usize> {
        match self {
            Value::Text(text) => Some(text.len()),
            Value::Labels(labels) => Some(labels.len()),
            Value::Arguments(entries) => Some(entries.len()),
            Value::Samples(samples) => Some(samples.len()),
            _ => None,
        }
    }

    /// A field of a struct, or the value of a map. A missing key has the zero value, as with `missingkey=zero`.
    pub(super) fn field(&self, name: &str) -> Option<Value> {
        Some(match (self, name) {
            (Value::Labels(labels), _) => {
                // The group `order.type` of a search is the label `order_type`.
                let renamed = || labels.value(&crate::search::label_name(name));
                Value::Text(labels.value(name).or_else(renamed).cloned().unwrap_or_default())
            }
            (Value::Arguments(entries), _) => {
                entries.iter().find(|(key, _)| **key == *name).map_or(Value::Nil, |(_, value)| value.clone())
            }
            (Value::Sample(labels, _), "Labels") => Value::Labels(labels.clone()),
            (Value::Sample(_, value), "Value") => Value::Float(*value),
            (Value::Data(data), "Labels") => Value::Labels(data.labels.clone()),
            (Value::Data(data), "ExternalLabels") => Value::Labels(data.external.labels.clone()),
            (Value::Data(data), "ExternalURL") => Value::text(&data.external.url),
            (Value::Data(data), "Value") => Value::Float(data.value),
            _ => return None,
        })
    }

    /// The key and the element at a place of a map or a list, or of the numbers below an integer.
    pub(super) fn entry(&self, place: usize) -> Option<(Value, Value)> {
        let index = i64::try_from(place).ok()?;
        match self {
            Value::Int(count) => (index < *count).then_some((Value::Int(index), Value::Int(index))),
            Value::Labels(labels) => {
                labels.iter().nth(place).map(|(name, value)| (Value::Text(name.clone()), Value::Text(value.clone())))
            }
            Value::Arguments(entries) => {
                entries.get(place).map(|(key, value)| (Value::Text(key.clone()), value.clone()))
            }
            Value::Samples(samples) => samples.get(place).map(|sample| (Value::Int(index), sample.clone())),
            _ => None,
        }
    }

    /// Levels of `args` inside each other. Printing and dropping recurse that deep.
    pub(super) fn nesting(&self) -> usize {
        let Value::Arguments(entries) = self else { return 0 };
        1 + entries.iter().map(|(_, value)| value.nesting()).max().unwrap_or(0)
    }

    /// About the bytes that a function has to read or has created; shared parts count each time.
    pub(super) fn weight(&self) -> usize {
        match self {
            Value::Text(text) => text.len(),
            Value::Arguments(entries) => entries.iter().map(|(_, value)| size_of::<Value>() + value.weight()).sum(),
            _ => self.length().unwrap_or(0) * size_of::<Value>(),
        }
    }

    pub(super) fn as_text(&self) -> Result<&str, String> {
        if let Value::Text(text) = self { Ok(text) } else { Err(self.wrong_type("string")) }
    }

    pub(super) fn wrong_type(&self, expected: &str) -> String {
        format!("wrong type for value; expected {expected}; got {}", self.type_name())
    }
}
