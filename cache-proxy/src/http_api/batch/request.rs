//! The body of a batch. Parsing keeps keys and values only, and stops at the limit on their number.

use crate::http_api::batch_writer::BatchValue;
use crate::http_api::error::ApiError;
use crate::limits::BATCH_KEYS_MAX;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::de::{Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::fmt;
use std::marker::PhantomData;

/// Puts are applied first, then deletes, then gets.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct BatchRequest {
    #[serde(default, deserialize_with = "bounded")]
    pub(super) put: Vec<Put>,
    #[serde(default, deserialize_with = "bounded")]
    pub(super) delete: Vec<String>,
    #[serde(default, deserialize_with = "bounded")]
    pub(super) get: Vec<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Put {
    pub(super) key: String,
    #[schemars(with = "BatchValue<'static>")]
    pub(super) value: PutValue,
    /// Time to live, such as 500ms, 30s, 5m or 1h.
    pub(super) ttl: Option<String>,
}

/// The value of a put. A wrong one is reported later, together with its key.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PutValue {
    Bytes(Vec<u8>),
    NoBase64(String),
    /// Another JSON type than a string, by its name.
    Other(&'static str),
}

impl PutValue {
    pub(super) fn into_bytes(self, key: &str) -> Result<Vec<u8>, ApiError> {
        match self {
            PutValue::Bytes(bytes) => Ok(bytes),
            PutValue::NoBase64(error) => {
                Err(ApiError::invalid(format_args!("the value of {key:?} is not valid base64: {error}")))
            }
            PutValue::Other(kind) => Err(ApiError::invalid(format_args!(
                "the value of {key:?} is {kind}; expected a string: \"value\": \"...\", or {{\"base64\": \
                 \"...\"}} for bytes"
            ))),
        }
    }
}

impl<'de> Deserialize<'de> for PutValue {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<PutValue, D::Error> {
        from.deserialize_any(PutValueVisitor)
    }
}

struct PutValueVisitor;

impl<'de> Visitor<'de> for PutValueVisitor {
    type Value = PutValue;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a string")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<PutValue, E> {
        Ok(PutValue::Bytes(text.as_bytes().to_vec()))
    }

    fn visit_unit<E: Error>(self) -> Result<PutValue, E> {
        Ok(PutValue::Other("null"))
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<PutValue, E> {
        Ok(PutValue::Other("a boolean"))
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<PutValue, E> {
        Ok(PutValue::Other("a number"))
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<PutValue, E> {
        Ok(PutValue::Other("a number"))
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<PutValue, E> {
        Ok(PutValue::Other("a number"))
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<PutValue, S::Error> {
        while list.next_element::<IgnoredAny>()?.is_some() {}
        Ok(PutValue::Other("a list"))
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<PutValue, M::Error> {
        let mut given = PutValue::Other("an object");
        while let Some(name) = map.next_key::<String>()? {
            if name != "base64" {
                map.next_value::<IgnoredAny>()?;
            } else if let PutValue::Bytes(text) = map.next_value()? {
                given =
                    STANDARD.decode(text).map_or_else(|error| PutValue::NoBase64(error.to_string()), PutValue::Bytes);
            }
        }
        Ok(given)
    }
}

/// A list with no more elements than a batch may have.
fn bounded<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    from.deserialize_seq(BoundedVisitor(PhantomData))
}

struct BoundedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for BoundedVisitor<T> {
    type Value = Vec<T>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a list")
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<Vec<T>, S::Error> {
        let mut elements = Vec::new();
        while let Some(element) = list.next_element()? {
            if elements.len() == BATCH_KEYS_MAX {
                return Err(S::Error::custom(format!("a batch may have at most {BATCH_KEYS_MAX} keys")));
            }
            elements.push(element);
        }
        Ok(elements)
    }
}
