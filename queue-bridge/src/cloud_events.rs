//! CloudEvents 1.0 over HTTP: in binary and structured form, in and out.
//!
//! A stored message is always in binary form: attributes are headers with the prefix `ce-`, the data is the payload. So
//! a consumer that does not know CloudEvents loses nothing, and every message can be shown as an event.

use crate::api_error::ApiError;
use crate::bounded_json::Object;
use crate::message_json::{is_json, write_data};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::HeaderMap;
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, utf8_percent_encode};
use queue_backend::trace_headers::trace_name;
use queue_engine::Message;
use queue_engine::limits::HEADERS_MAX;
use queue_rabbitmq::properties::attribute_text;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The prefix of attribute headers.
pub(crate) const PREFIX: &str = "ce-";
/// The type of an event whose publisher named none.
const TYPE_DEFAULT: &str = "outrigger.message";

/// An event in binary form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BinaryEvent {
    /// Excludes the content type, which has its own field.
    pub(crate) attributes: BTreeMap<String, String>,
    pub(crate) content_type: String,
    pub(crate) data: Bytes,
}

/// An event in structured form.
#[derive(Debug)]
pub(crate) struct StructuredEvent<'m> {
    attributes: BTreeMap<String, String>,
    message: &'m Message,
}

impl Serialize for StructuredEvent<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        for (name, text) in &self.attributes {
            map.serialize_entry(name, text)?;
        }
        write_data(&mut map, self.message)?;
        map.end()
    }
}

/// The attributes in the headers of a binary-mode request; empty if the request is not an event.
pub(crate) fn attributes_from_headers(headers: &HeaderMap) -> Result<BTreeMap<String, String>, ApiError> {
    let mut attributes = BTreeMap::new();
    for (name, value) in headers {
        let Some(name) = name.as_str().strip_prefix(PREFIX) else { continue };
        let text = decoded(value.as_bytes());
        let text =
            text.ok_or_else(|| ApiError::invalid(format!("the header ce-{name} is not UTF-8 after decoding")))?;
        attributes.insert(name.to_owned(), text);
    }
    if !attributes.is_empty() {
        check(&attributes)?;
    }
    Ok(attributes)
}

/// Undoes the percent-encoding of the HTTP binding, and the quotes that some senders put around a value.
fn decoded(value: &[u8]) -> Option<String> {
    let inner = value.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\"")).unwrap_or(value);
    String::from_utf8(percent_decode(inner).collect()).ok()
}

/// Percent-encodes a header value, exactly as far as the HTTP binding requires.
pub(crate) fn encoded(text: &str) -> String {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'%');
    utf8_percent_encode(text, ESCAPED).to_string()
}

fn check(attributes: &BTreeMap<String, String>) -> Result<(), ApiError> {
    if attributes.get("specversion").is_none_or(|version| version != "1.0") {
        return Err(ApiError::invalid("a CloudEvent needs the attribute specversion with the value 1.0"));
    }
    for name in ["id", "source", "type"] {
        if attributes.get(name).is_none_or(String::is_empty) {
            return Err(ApiError::invalid(format!("a CloudEvent needs a non-empty attribute {name}")));
        }
    }
    match attributes.keys().find(|name| !is_attribute_name(name)) {
        Some(name) => {
            Err(ApiError::invalid(format!("{name:?} is not an attribute name; allowed: lower-case letters and digits")))
        }
        None => Ok(()),
    }
}

/// Whether a name has only the lower-case letters and digits that CloudEvents allows.
fn is_attribute_name(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
}

/// Reads an event in structured form.
pub(crate) fn from_structured(json: &str) -> Result<BinaryEvent, ApiError> {
    let Object::<&RawValue, HEADERS_MAX>(mut fields) = serde_json::from_str(json).map_err(invalid_event)?;
    if fields.len() > HEADERS_MAX {
        return Err(ApiError::invalid(format!("an event may have at most {HEADERS_MAX} attributes")));
    }
    let data = fields.remove("data");
    let data_base64 = fields.remove("data_base64");
    let mut attributes = BTreeMap::new();
    for (name, raw) in fields {
        let text = match raw.get().as_bytes().first() {
            Some(b'n') => continue,
            Some(b'"') => serde_json::from_str(raw.get()).map_err(invalid_event)?,
            Some(b'[' | b'{') => {
                return Err(ApiError::invalid(format!(
                    "the attribute {name:?} is a list or an object; put it into data"
                )));
            }
            _ => raw.get().to_owned(),
        };
        attributes.insert(name, text);
    }
    check(&attributes)?;
    let content_type = attributes.remove("datacontenttype").unwrap_or_else(|| "application/json".to_owned());
    let data = match (data, data_base64) {
        (Some(_), Some(_)) => return Err(ApiError::invalid("an event may have data or data_base64, not both")),
        (None, None) => Bytes::new(),
        (None, Some(raw)) => {
            let text: String = serde_json::from_str(raw.get()).map_err(invalid_event)?;
            let bytes = STANDARD.decode(text);
            bytes.map_err(|error| ApiError::invalid(format!("data_base64 is not base64: {error}")))?.into()
        }
        (Some(raw), None) if is_json(&content_type) => Bytes::from(raw.get().to_owned()),
        (Some(raw), None) => {
            let text = serde_json::from_str::<String>(raw.get()).unwrap_or_else(|_| raw.get().to_owned());
            Bytes::from(text)
        }
    };
    Ok(BinaryEvent { attributes, content_type, data })
}

/// Reports an event whose JSON cannot be read.
fn invalid_event(error: serde_json::Error) -> ApiError {
    ApiError::invalid(format!("invalid CloudEvent: {error}"))
}

/// The attributes of any message, with defaults for those its publisher omitted.
pub(crate) fn event_attributes(message: &Message, topic: &str) -> BTreeMap<String, String> {
    let defaults = [
        ("specversion", "1.0".to_owned()),
        ("id", message.id().to_owned()),
        ("source", format!("/topics/{topic}")),
        ("type", TYPE_DEFAULT.to_owned()),
        ("time", message.published_at().to_string()),
    ];
    let mut attributes: BTreeMap<String, String> =
        defaults.into_iter().map(|(name, text)| (name.to_owned(), text)).collect();
    for (name, value) in message.headers() {
        let name = name.to_ascii_lowercase();
        let name = name.strip_prefix(PREFIX).or_else(|| trace_name(&name).filter(|name| *name != "baggage"));
        if let Some(name) = name
            && let Some(text) = attribute_text(value)
        {
            attributes.insert(name.to_owned(), text);
        }
    }
    attributes
}

/// A message as an event in structured form.
pub(crate) fn to_structured<'m>(message: &'m Message, topic: &str) -> StructuredEvent<'m> {
    let mut attributes = event_attributes(message, topic);
    if !message.content_type().is_empty() {
        attributes.insert("datacontenttype".to_owned(), message.content_type().to_owned());
    }
    StructuredEvent { attributes, message }
}
