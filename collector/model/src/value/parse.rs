//! Reads a value back from its text form.
//!
//! Accepts what [`Value::write_text_form`] writes, with any of JSON's escapes but without white space. A property
//! test checks that every value reads back unchanged.

use crate::limits::VALUE_DEPTH_MAX;
use crate::value::{BASE64, Value};
use base64::Engine;

impl Value {
    /// Reads the text form; `None` for any other text and for nesting beyond [`VALUE_DEPTH_MAX`].
    pub fn parse_text_form(text: &str) -> Option<Value> {
        let mut reader = TextFormReader { rest: text };
        let value = reader.value(0)?;
        reader.rest.is_empty().then_some(value)
    }
}

struct TextFormReader<'a> {
    rest: &'a str,
}

impl<'a> TextFormReader<'a> {
    fn value(&mut self, depth: usize) -> Option<Value> {
        if depth > VALUE_DEPTH_MAX {
            return None;
        }
        match self.rest.as_bytes().first()? {
            b'"' => Some(Value::Str(self.quoted()?.into())),
            b'[' => self.array(depth),
            b'{' => self.object(depth),
            b'n' => self.take("null").then_some(Value::Empty),
            b't' => self.take("true").then_some(Value::Bool(true)),
            b'f' => self.take("false").then_some(Value::Bool(false)),
            _ => self.number(),
        }
    }

    fn array(&mut self, depth: usize) -> Option<Value> {
        self.expect("[")?;
        let mut values = Vec::new();
        if self.take("]") {
            return Some(Value::Array(values));
        }
        loop {
            values.push(self.value(depth + 1)?);
            if self.take("]") {
                return Some(Value::Array(values));
            }
            self.expect(",")?;
        }
    }

    fn object(&mut self, depth: usize) -> Option<Value> {
        self.expect("{")?;
        if self.take("\"$bytes\":") {
            let bytes = BASE64.decode(self.quoted()?.as_bytes()).ok()?;
            self.expect("}")?;
            return Some(Value::Bytes(bytes.into()));
        }
        if self.take("\"$double\":") {
            let number = match self.quoted()?.as_str() {
                "NaN" => f64::NAN,
                "Infinity" => f64::INFINITY,
                "-Infinity" => f64::NEG_INFINITY,
                _ => return None,
            };
            self.expect("}")?;
            return Some(Value::Double(number));
        }
        self.entries(depth).map(Value::Map)
    }

    fn entries(&mut self, depth: usize) -> Option<Vec<(Box<str>, Value)>> {
        let mut entries = Vec::new();
        if self.take("}") {
            return Some(entries);
        }
        loop {
            let key = self.quoted()?;
            let key = match key.strip_prefix('$') {
                Some(escaped) if escaped.starts_with('$') => escaped.into(),
                Some(_) => return None,
                None => key.into_boxed_str(),
            };
            self.expect(":")?;
            entries.push((key, self.value(depth + 1)?));
            if self.take("}") {
                return Some(entries);
            }
            self.expect(",")?;
        }
    }

    fn number(&mut self) -> Option<Value> {
        let length =
            self.rest.bytes().take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e')).count();
        let (number, rest) = self.rest.split_at(length);
        self.rest = rest;
        if number.contains(['.', 'e']) {
            number.parse().ok().map(Value::Double)
        } else {
            number.parse().ok().map(Value::Int)
        }
    }

    fn quoted(&mut self) -> Option<String> {
        let (text, rest) = crate::json::leading_string(self.rest)?;
        self.rest = rest;
        Some(text.into_owned())
    }

    fn take(&mut self, text: &str) -> bool {
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn expect(&mut self, text: &str) -> Option<()> {
        self.take(text).then_some(())
    }
}

#[cfg(test)]
mod tests;
