//! Encodes a line of the fleet as an OTLP log record, as a log shipper or an SDK would.

use crate::workloads::protobuf::{put_fixed64, put_nested, put_number, put_text};
use serde_json::{Map, Value};

/// Where the fields of a log record are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum FieldEncoding {
    /// In the body, which is a line of JSON.
    Json,
    /// In attributes with dotted keys. The body is the message.
    Attributes,
}

impl FieldEncoding {
    /// What a query writes before the name of a field.
    pub(super) fn query_prefix(self) -> &'static str {
        match self {
            FieldEncoding::Json => "body.",
            FieldEncoding::Attributes => "",
        }
    }

    /// Writes the members of a `LogRecord` for a line of JSON, except for its times.
    pub(super) fn put_line(self, record: &mut Vec<u8>, line: &str) {
        if self == FieldEncoding::Json {
            return put_nested(record, 5, |body| put_text(body, 1, line));
        }
        let fields: Map<String, Value> = serde_json::from_str(line).expect("the fleet writes objects");
        for (key, value) in &fields {
            match key.as_str() {
                "time" => {}
                "level" => put_text(record, 3, value.as_str().unwrap_or_default()),
                "msg" => put_nested(record, 5, |body| put_value(body, value)),
                _ => put_attributes(record, key, value),
            }
        }
    }
}

fn put_attributes(record: &mut Vec<u8>, key: &str, value: &Value) {
    if let Value::Object(members) = value {
        for (name, member) in members {
            put_attributes(record, &format!("{key}.{name}"), member);
        }
        return;
    }
    put_nested(record, 6, |attribute| {
        put_text(attribute, 1, key);
        put_nested(attribute, 2, |out| put_value(out, value));
    });
}

/// Writes the members of an `AnyValue`.
fn put_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::String(text) => put_text(out, 1, text),
        Value::Bool(flag) => put_number(out, 2, u64::from(*flag)),
        Value::Number(number) => match number.as_u64() {
            Some(integer) => put_number(out, 3, integer),
            None => put_fixed64(out, 4, number.as_f64().unwrap_or_default().to_bits()),
        },
        Value::Array(elements) => put_nested(out, 5, |array| {
            for element in elements {
                put_nested(array, 1, |out| put_value(out, element));
            }
        }),
        Value::Null | Value::Object(_) => unreachable!("the fleet has no nulls, and no objects in lists"),
    }
}
