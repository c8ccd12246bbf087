//! The values of templates, with the types that they have in Prometheus.

use crate::error::RunError;
use std::sync::Arc;

/// A value of Go. Cloning it is cheap.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// `nil`.
    Nil,
    /// `bool`.
    Bool(bool),
    /// `int`.
    Int(i64),
    /// `float64`.
    Float(f64),
    /// `complex128`.
    Complex(f64, f64),
    /// `string`.
    Text(Arc<str>),
    /// A map of strings, sorted by key.
    Labels(Arc<[(Arc<str>, Arc<str>)]>),
    /// A map of any values, sorted by key.
    Map(Arc<[(Arc<str>, Value)]>),
    /// A slice.
    List(Arc<[Value]>),
    /// A struct, or a pointer to one.
    Struct(Arc<Struct>),
    /// Nanoseconds since 1970.
    Time(i64),
    /// Nanoseconds.
    Duration(i64),
}

/// A value with fixed fields.
#[derive(Debug, PartialEq)]
pub struct Struct {
    /// The name of its type in Go. Only pointers, whose names begin with `*`, can be compared.
    pub type_name: &'static str,
    /// Its fields, in the order in which they are printed.
    pub fields: Vec<(&'static str, Value)>,
}

impl Value {
    /// Copies a text.
    pub fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    /// The name of its type in Go.
    pub fn type_name(&self) -> &'static str {
        match self {
            Value::Nil => "<nil>",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Float(_) => "float64",
            Value::Complex(..) => "complex128",
            Value::Text(_) => "string",
            Value::Labels(_) => "map[string]string",
            Value::Map(_) => "map[string]interface {}",
            Value::List(_) => "template.queryResult",
            Value::Struct(record) => record.type_name,
            Value::Time(_) => "*time.Time",
            Value::Duration(_) => "*time.Duration",
        }
    }

    /// Whether it is not the zero value of its type.
    pub fn is_true(&self) -> bool {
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
            Value::Map(entries) => Some(entries.len()),
            Value::List(items) => Some(items.len()),
            _ => None,
        }
    }

    /// A field of a struct, or the value of a map. A missing key has the zero value, as with `missingkey=zero`.
    pub fn field(&self, name: &str) -> Option<Value> {
        Some(match self {
            Value::Labels(labels) => {
                let found = labels.binary_search_by(|(key, _)| (**key).cmp(name));
                Value::Text(found.map(|index| labels[index].1.clone()).unwrap_or_default())
            }
            Value::Map(entries) => {
                entries.iter().find(|(key, _)| **key == *name).map_or(Value::Nil, |(_, value)| value.clone())
            }
            Value::Struct(record) => record.fields.iter().find(|(key, _)| *key == name)?.1.clone(),
            _ => return None,
        })
    }

    /// The key and the element at a place of a map or a list, or of the numbers below an integer.
    pub(super) fn entry(&self, position: usize) -> Option<(Value, Value)> {
        let index = i64::try_from(position).ok()?;
        match self {
            Value::Int(count) => (index < *count).then_some((Value::Int(index), Value::Int(index))),
            Value::Labels(labels) => {
                labels.get(position).map(|(name, value)| (Value::Text(name.clone()), Value::Text(value.clone())))
            }
            Value::Map(entries) => entries.get(position).map(|(key, value)| (Value::Text(key.clone()), value.clone())),
            Value::List(items) => items.get(position).map(|item| (Value::Int(index), item.clone())),
            _ => None,
        }
    }

    /// Levels of maps inside each other. Printing and dropping recurse that deep.
    pub fn nesting(&self) -> usize {
        let Value::Map(entries) = self else { return 0 };
        1 + entries.iter().map(|(_, value)| value.nesting()).max().unwrap_or(0)
    }

    /// About the bytes that a function has to read or has created; shared parts count each time.
    pub fn weight(&self) -> usize {
        match self {
            Value::Text(text) => text.len(),
            Value::Map(entries) => entries.iter().map(|(_, value)| size_of::<Value>() + value.weight()).sum(),
            _ => self.length().unwrap_or(0) * size_of::<Value>(),
        }
    }

    /// Fails unless the value is a string.
    pub fn as_text(&self) -> Result<&str, RunError> {
        if let Value::Text(text) = self { Ok(text) } else { Err(self.wrong_type("string")) }
    }

    /// Returns the error for an argument of the wrong type.
    pub fn wrong_type(&self, expected: &str) -> RunError {
        RunError::Invalid(format!("wrong type for value; expected {expected}; got {}", self.type_name()))
    }
}
