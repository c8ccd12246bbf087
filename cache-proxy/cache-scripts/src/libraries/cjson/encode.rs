//! `cjson.encode`. A table is an array if all its keys are positive integers, and an object otherwise or if it is empty.

use super::{OFF, ON, Settings};
use crate::arguments::{Arguments, to_number, type_name};
use crate::limits::DATA_DEPTH_MAX;
use crate::meter::Meter;
use crate::number::{format_general, truncate};
use mlua::{Error, Result, Table, Value};

/// What the keys of a table are like.
pub(crate) struct Shape {
    pub(crate) count: usize,
    /// The largest key, or 0, if all keys are positive integers.
    pub(crate) last_index: Option<usize>,
}

impl Shape {
    #[inline(never)]
    pub(crate) fn new(table: &Table, meter: &Meter) -> Result<Shape> {
        let mut shape = Shape { count: 0, last_index: Some(0) };
        // An emptied table keeps its slots, and visiting them takes time that no count of entries shows.
        meter.check()?;
        table.for_each(|key: Value, _: bool| {
            let index = to_number(&key).filter(|number| *number >= 1.0 && number.fract() == 0.0);
            let index = index.and_then(|index| usize::try_from(truncate(index)).ok());
            shape.last_index = shape.last_index.zip(index).map(|(last, index)| last.max(index));
            shape.count += 1;
            meter.spend_value(0)
        })?;
        Ok(shape)
    }
}

pub(super) fn encode(arguments: &Arguments<'_>, settings: Settings) -> Result<Value> {
    let mut encoder = Encoder { arguments, settings, out: Vec::new() };
    encoder.value(&arguments.value(1), 0)?;
    arguments.string(&encoder.out)
}

struct Encoder<'a> {
    arguments: &'a Arguments<'a>,
    settings: Settings,
    out: Vec<u8>,
}

impl Encoder<'_> {
    /// Only this function recurses. The others are not inlined, which keeps its frame small.
    fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        let Value::Table(table) = value else { return self.scalar(value) };
        let length = self.array_length(table, depth + 1)?;
        let (open, close) = if length > 0 { (b'[', b']') } else { (b'{', b'}') };
        self.out.push(open);
        for index in 1..=length {
            self.value(&table.raw_get(index)?, depth + 1)?;
            self.out.push(b',');
        }
        if length == 0 {
            for pair in table.pairs::<Value, Value>() {
                let (key, value) = pair?;
                self.key(&key)?;
                self.value(&value, depth + 1)?;
                self.out.push(b',');
            }
        }
        self.out.pop_if(|last| *last == b',');
        self.put(&[close])
    }

    /// Returns 0 for an object.
    #[inline(never)]
    fn array_length(&self, table: &Table, depth: usize) -> Result<usize> {
        let Settings { encode_depth_max, sparse_ratio, sparse_safe, converts_sparse, .. } = self.settings;
        if depth > encode_depth_max.min(DATA_DEPTH_MAX) {
            return Err(Error::runtime(format!("Cannot serialise, excessive nesting ({depth})")));
        }
        let shape = Shape::new(table, self.arguments.meter)?;
        let length = shape.last_index.unwrap_or(0);
        let is_sparse = sparse_ratio > 0 && length > shape.count.saturating_mul(sparse_ratio) && length > sparse_safe;
        match (is_sparse, converts_sparse) {
            (false, _) => Ok(length),
            (true, OFF) => Err(Error::runtime("Cannot serialise table: excessively sparse array")),
            (true, _) => Ok(0),
        }
    }

    #[inline(never)]
    fn key(&mut self, key: &Value) -> Result<()> {
        match (key, to_number(key)) {
            (Value::String(text), _) => self.text(&text.as_bytes())?,
            (_, Some(number)) => self.text(self.number(number)?.as_bytes())?,
            _ => return Err(refusal(key, "table key must be a number or string")),
        }
        self.put(b":")
    }

    #[inline(never)]
    fn scalar(&mut self, value: &Value) -> Result<()> {
        self.arguments.meter.spend_value(0)?;
        match (value, to_number(value)) {
            (Value::String(text), _) => self.text(&text.as_bytes()),
            (Value::Boolean(is_true), _) => self.put(if *is_true { b"true" } else { b"false" }),
            (_, Some(number)) => self.put(self.number(number)?.as_bytes()),
            _ if value.is_nil() || value.is_null() => self.put(b"null"),
            _ => Err(refusal(value, "type not supported")),
        }
    }

    fn number(&self, number: f64) -> Result<String> {
        match self.settings.encodes_invalid {
            _ if number.is_finite() => Ok(format_general(number, self.settings.digits)),
            OFF => Err(Error::runtime("Cannot serialise number: must not be NaN or Inf")),
            ON if number.is_nan() => Ok("nan".to_owned()),
            ON => Ok(format_general(number, 1)),
            _ => Ok("null".to_owned()),
        }
    }

    /// Writes a string. Bytes beyond ASCII pass unchanged, whether or not they are UTF-8.
    fn text(&mut self, mut text: &[u8]) -> Result<()> {
        self.out.push(b'"');
        while let Some(index) = text.iter().position(|byte| byte.is_ascii_control() || b"\"\\/".contains(byte)) {
            self.put(&text[..index])?;
            match text[index] {
                0x08 => self.put(b"\\b"),
                0x0c => self.put(b"\\f"),
                b'\n' => self.put(b"\\n"),
                b'\r' => self.put(b"\\r"),
                b'\t' => self.put(b"\\t"),
                byte if byte.is_ascii_control() => self.put(format!("\\u{byte:04x}").as_bytes()),
                byte => self.put(&[b'\\', byte]),
            }?;
            text = &text[index + 1..];
        }
        self.put(text)?;
        self.put(b"\"")
    }

    fn put(&mut self, bytes: &[u8]) -> Result<()> {
        self.arguments.append(&mut self.out, bytes)
    }
}

fn refusal(value: &Value, why: &str) -> Error {
    Error::runtime(format!("Cannot serialise {}: {why}", type_name(value)))
}
