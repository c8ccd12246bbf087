//! Writes the response to a batch value by value, and reserves its memory before it grows.

use super::context::{ApiResult, reserve};
use super::error::ApiError;
use axum::response::IntoResponse;
use base64::display::Base64Display;
use base64::engine::general_purpose::STANDARD;
use basics::{MemoryBudget, Reservation};
use http::header;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use service::openapi::JSON;
use service::paid;
use std::collections::BTreeMap;
use std::io::{self, Write};

/// The values of a batch.
#[derive(Deserialize, JsonSchema)]
pub struct BatchResponse<V> {
    /// Each value by its key; null if the key holds no string.
    pub values: BTreeMap<String, Option<V>>,
}

/// A value: a string if it is UTF-8, else its bytes in Base64.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(super) enum BatchValue<'a> {
    Text(&'a str),
    Bytes {
        #[serde(serialize_with = "as_base64")]
        #[schemars(with = "String")]
        base64: &'a [u8],
    },
}

fn as_base64<S: Serializer>(bytes: &&[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&Base64Display::new(bytes, &STANDARD))
}

/// Streams a [`BatchResponse`].
pub(super) struct BatchWriter {
    /// The keys whose values are still to come.
    names: std::vec::IntoIter<String>,
    text: Vec<u8>,
    memory: Reservation,
    _names_memory: Reservation,
}

impl BatchWriter {
    pub(super) fn new(names: Vec<String>, budget: &MemoryBudget) -> Result<BatchWriter, ApiError> {
        let names_memory = reserve(budget, names.iter().map(String::len).sum())?;
        let memory = reserve(budget, 0)?;
        Ok(BatchWriter { names: names.into_iter(), text: Vec::new(), memory, _names_memory: names_memory })
    }

    /// Adds the value of the next key.
    pub(super) fn add(&mut self, value: Option<&[u8]>) -> Result<(), ApiError> {
        let name = self.names.next().ok_or(ApiError::Internal)?;
        let value =
            value.map(|bytes| str::from_utf8(bytes).map_or(BatchValue::Bytes { base64: bytes }, BatchValue::Text));
        self.write_entry(&name, value.as_ref()).map_err(|_| ApiError::NoMemory)
    }

    fn write_entry(&mut self, name: &str, value: Option<&BatchValue<'_>>) -> io::Result<()> {
        self.write_all(if self.text.is_empty() { b"{\"values\":{" } else { b"," })?;
        serde_json::to_writer(&mut *self, name)?;
        self.write_all(b":")?;
        Ok(serde_json::to_writer(self, &value)?)
    }

    pub(super) fn finish(mut self) -> ApiResult {
        let end: &[u8] = if self.text.is_empty() { b"{\"values\":{}}" } else { b"}}" };
        self.write_all(end).map_err(|_| ApiError::NoMemory)?;
        Ok(([(header::CONTENT_TYPE, JSON)], paid(self.text.into(), self.memory)).into_response())
    }
}

impl Write for BatchWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let needed = self.text.len() + bytes.len();
        if needed > self.text.capacity() {
            // The spare bytes hold the punctuation after a long value, which would otherwise double the buffer.
            let capacity = (needed + 1024).max(self.text.len() * 2);
            if !self.memory.try_grow_to(capacity as u64) {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
            self.text.reserve_exact(capacity - self.text.len());
        }
        self.text.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
