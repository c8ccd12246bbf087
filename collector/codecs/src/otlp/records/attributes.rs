//! Reads the attributes of records, or of points, into columns.

use super::decode::column_end;
use super::keys::KeyTable;
use crate::otlp::value::{KeyValue, Scalar, find_scalar, read_key_value};
use crate::protobuf::Malformation;
use crate::protobuf::text::UncheckedTexts;
use model::{AttributeRows, Value, ValueKind};

/// The attributes of a request so far.
#[derive(Default)]
pub(super) struct AttributeReader {
    /// Gets its texts at the end.
    rows: AttributeRows,
    texts: UncheckedTexts,
    keys: KeyTable,
}

impl AttributeReader {
    pub(super) fn with_capacity(records: usize) -> AttributeReader {
        let rows = AttributeRows { ends: Vec::with_capacity(records), ..AttributeRows::default() };
        AttributeReader { rows, ..AttributeReader::default() }
    }

    /// Appends a KeyValue to the current record.
    #[inline]
    pub(super) fn read(&mut self, message: &[u8]) -> Result<(), Malformation> {
        let found = KeyValue::find(message)?;
        let scalar = if found.is_split { None } else { find_scalar(found.value.unwrap_or_default())? };
        let (kind, bits, text): (_, _, &[u8]) = match scalar {
            Some(Scalar::Str(text)) => (ValueKind::Str, 0, text),
            Some(Scalar::Empty) => (ValueKind::Empty, 0, &[]),
            Some(Scalar::Bool(flag)) => (ValueKind::Bool, u64::from(flag), &[]),
            Some(Scalar::Int(number)) => (ValueKind::Int, number.cast_unsigned(), &[]),
            Some(Scalar::Double(number)) => (ValueKind::Double, number.to_bits(), &[]),
            None => return read_key_value(message, 1).map(|(_, value)| self.push_value(found.key, &value)),
        };
        self.push(found.key, kind, bits, text);
        Ok(())
    }

    /// Appends an attribute to the current record.
    #[inline(never)]
    pub(super) fn push_value(&mut self, key: &[u8], value: &Value) {
        let mut text = String::new();
        let bits = match value {
            Value::Empty => 0,
            Value::Bool(flag) => u64::from(*flag),
            Value::Int(number) => number.cast_unsigned(),
            Value::Double(number) => number.to_bits(),
            Value::Str(text) => return self.push(key, ValueKind::Str, 0, text.as_bytes()),
            Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
                value.write_text_form(&mut text);
                0
            }
        };
        self.push(key, value.kind(), bits, text.as_bytes());
    }

    #[inline(always)]
    fn push(&mut self, key: &[u8], kind: ValueKind, bits: u64, text: &[u8]) {
        let rows = &mut self.rows;
        rows.key.push(self.keys.number(key, &mut rows.keys));
        rows.kind.push(kind);
        rows.bits.push(bits);
        self.texts.push(text);
    }

    /// Ends the current record; the next attribute belongs to the next one.
    #[inline]
    pub(super) fn end_record(&mut self) {
        self.rows.ends.push(column_end(self.rows.key.len()));
        self.keys.start_record();
    }

    pub(super) fn finish(self) -> AttributeRows {
        AttributeRows { text: self.texts.finish(), ..self.rows }
    }
}
