//! The attributes of a message, their digest, and the headers in which the queue keeps them.
//!
//! An attribute is a header of the same name. Types other than `String` are listed in the further header [`TYPES_HEADER`].

use super::error::SqsError;
use crate::bounded_json::Object;
use crate::limits::SQS_ATTRIBUTES_MAX;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use queue_engine::HeaderValue;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Holds a JSON object such as `{"count":"Number"}`.
const TYPES_HEADER: &str = "sqs-attribute-types";
/// Holds the group of a message that is not for a FIFO queue, and so has no ordering key.
pub(super) const GROUP_HEADER: &str = "sqs-message-group-id";
/// The longest name, and the longest type.
const NAME_BYTES_MAX: usize = 256;
const STRING: &str = "String";
const BINARY: &str = "Binary";

/// An attribute in JSON.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct AttributeJson {
    data_type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    string_value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    binary_value: Option<String>,
}

/// The attributes in a request.
pub(super) type SentAttributes = Option<Object<AttributeJson, SQS_ATTRIBUTES_MAX>>;

#[derive(Debug)]
struct Attribute {
    /// `String`, `Number` or `Binary`, which a dot and any label may follow.
    data_type: String,
    /// Bytes if its type is binary, and else text.
    value: HeaderValue,
}

/// Attributes, in the order of their names.
#[derive(Debug, Default)]
pub(super) struct Attributes(BTreeMap<String, Attribute>);

impl Attributes {
    /// Checks the attributes of a request.
    pub(super) fn from_request(sent: SentAttributes) -> Result<Attributes, SqsError> {
        let sent = sent.map(|Object(sent)| sent).unwrap_or_default();
        if sent.len() > SQS_ATTRIBUTES_MAX {
            return Err(SqsError::invalid(format!("a message may have at most {SQS_ATTRIBUTES_MAX} attributes")));
        }
        let mut attributes = Attributes::default();
        for (name, attribute) in sent {
            let checked = check_name(&name).and_then(|()| Attribute::from_json(attribute));
            let attribute = checked.map_err(|reason| SqsError::invalid(format!("the attribute {name:?} {reason}")))?;
            attributes.0.insert(name, attribute);
        }
        Ok(attributes)
    }

    /// Reads the headers of a message as the API shows them.
    pub(super) fn from_headers(mut headers: Map<String, Value>) -> Attributes {
        headers.remove(GROUP_HEADER);
        let types = headers.remove(TYPES_HEADER);
        let types = types.as_ref().and_then(Value::as_str).and_then(|types| serde_json::from_str(types).ok());
        let mut types: BTreeMap<String, String> = types.unwrap_or_default();
        let mut attributes = Attributes::default();
        for (name, shown) in headers {
            let attribute = Attribute::from_header(shown, types.remove(&name));
            attributes.0.insert(name, attribute);
        }
        attributes
    }

    /// Appends the headers that keep them.
    pub(super) fn write_headers(self, headers: &mut Vec<(String, HeaderValue)>) {
        let mut types = Map::new();
        for (name, Attribute { data_type, value }) in self.0 {
            if data_type != STRING {
                types.insert(name.clone(), data_type.into());
            }
            headers.push((name, value));
        }
        if !types.is_empty() {
            headers.push((TYPES_HEADER.to_owned(), HeaderValue::Text(Value::Object(types).to_string())));
        }
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.value.text()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Adds an attribute of the type `String`, unless there is one of its name.
    pub(super) fn add_text(&mut self, name: &str, text: String) {
        self.0
            .entry(name.to_owned())
            .or_insert(Attribute { data_type: STRING.to_owned(), value: HeaderValue::Text(text) });
    }

    /// Keeps those that one of the patterns names: `All`, `*`, `.*`, a prefix such as `shop.*`, or a whole name.
    pub(super) fn retain(&mut self, patterns: &[String]) {
        let matches = |pattern: &str, name: &str| {
            let has_prefix = pattern.strip_suffix('*').is_some_and(|prefix| name.starts_with(prefix));
            has_prefix || ["All", ".*", name].contains(&pattern)
        };
        self.0.retain(|name, _| patterns.iter().any(|pattern| matches(pattern, name)));
    }

    /// What they count towards the size of a message.
    pub(super) fn bytes(&self) -> usize {
        self.0
            .iter()
            .map(|(name, attribute)| name.len() + attribute.data_type.len() + attribute.value.bytes().len())
            .sum()
    }

    /// The MD5 that SDKs verify; `None` without attributes.
    ///
    /// It covers the name, the type, 1 for text or 2 for bytes, and the value of each. The texts follow their length in 32 bits.
    pub(super) fn digest(&self) -> Option<String> {
        if self.0.is_empty() {
            return None;
        }
        let mut digest = Md5::new();
        for (name, Attribute { data_type, value }) in &self.0 {
            add_with_length(&mut digest, name.as_bytes());
            add_with_length(&mut digest, data_type.as_bytes());
            digest.update([if value.text().is_some() { 1 } else { 2 }]);
            add_with_length(&mut digest, value.bytes());
        }
        Some(hex::encode(digest.finalize()))
    }

    pub(super) fn into_json(self) -> BTreeMap<String, AttributeJson> {
        self.0.into_iter().map(|(name, attribute)| (name, attribute.into_json())).collect()
    }
}

impl Attribute {
    /// The error completes a sentence that begins with the attribute.
    fn from_json(json: AttributeJson) -> Result<Attribute, &'static str> {
        let AttributeJson { data_type, string_value, binary_value } = json;
        let value = match (base_type(&data_type), string_value, binary_value) {
            _ if data_type.len() > NAME_BYTES_MAX => return Err("has a DataType of more than 256 bytes"),
            ("Number", Some(text), None) if !text.parse::<f64>().is_ok_and(f64::is_finite) => {
                return Err("has the type Number, but another value");
            }
            (STRING | "Number", Some(text), None) => HeaderValue::Text(text),
            (BINARY, None, Some(text)) => HeaderValue::Bytes(STANDARD.decode(text).map_err(|_| "is not base64")?),
            _ => return Err("must be a String or Number with a StringValue, or a Binary with a BinaryValue"),
        };
        if value.bytes().is_empty() {
            return Err("has an empty value");
        }
        Ok(Attribute { data_type, value })
    }

    /// A broker may not tell text from bytes, so the type that was noted decides.
    fn from_header(shown: Value, noted_type: Option<String>) -> Attribute {
        let bytes: Vec<u8> = match shown {
            Value::String(text) => text.into_bytes(),
            // AMQP has typed values.
            Value::Object(typed) => match typed.get("value") {
                Some(Value::String(text)) => text.clone().into_bytes(),
                Some(value) => value.to_string().into_bytes(),
                None => {
                    let encoded = typed.get("base64").and_then(Value::as_str).unwrap_or_default();
                    let mut bytes = STANDARD.decode(encoded).unwrap_or_default();
                    // AMQP's byte arrays and long strings begin with their length.
                    if typed.get("amqp_type").is_some_and(|tag| tag == "x" || tag == "S") {
                        bytes.drain(..size_of::<u32>().min(bytes.len()));
                    }
                    let value = HeaderValue::Bytes(bytes);
                    let data_type = noted_type.filter(|noted| base_type(noted) == BINARY);
                    return Attribute { data_type: data_type.unwrap_or_else(|| BINARY.to_owned()), value };
                }
            },
            other => other.to_string().into_bytes(),
        };
        let data_type = noted_type.unwrap_or_else(|| STRING.to_owned());
        if base_type(&data_type) == BINARY {
            return Attribute { data_type, value: HeaderValue::Bytes(bytes) };
        }
        Attribute { data_type, value: HeaderValue::Text(String::from_utf8_lossy(&bytes).into_owned()) }
    }

    fn into_json(self) -> AttributeJson {
        let Attribute { data_type, value } = self;
        if let HeaderValue::Text(text) = value {
            return AttributeJson { data_type, string_value: Some(text), binary_value: None };
        }
        AttributeJson { data_type, string_value: None, binary_value: Some(STANDARD.encode(value.bytes())) }
    }
}

/// The MD5 of a body.
pub(super) fn body_digest(body: &str) -> String {
    hex::encode(Md5::digest(body))
}

/// The id of a message as a UUID, which Spring requires. An idempotency key becomes one by its hash.
pub(super) fn message_uuid(id: &str) -> String {
    const GROUPS: [usize; 5] = [8, 4, 4, 4, 12];
    let is_hex = |group: &str| group.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    if id.split('-').map(str::len).eq(GROUPS) && id.split('-').all(is_hex) {
        return id.to_owned();
    }
    let digits = body_digest(id);
    let mut rest = digits.as_str();
    let groups = GROUPS.map(|length| {
        let group;
        (group, rest) = rest.split_at(length);
        group
    });
    groups.join("-")
}

fn base_type(data_type: &str) -> &str {
    data_type.split('.').next().unwrap_or(data_type)
}

fn check_name(name: &str) -> Result<(), &'static str> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.'));
    if !is_plain || name.len() > NAME_BYTES_MAX || name.split('.').any(str::is_empty) {
        return Err("needs a name of up to 256 letters, digits, `_`, `-` and single dots between them");
    }
    if [TYPES_HEADER, GROUP_HEADER].contains(&name) {
        return Err("has a reserved name");
    }
    Ok(())
}

fn add_with_length(digest: &mut Md5, bytes: &[u8]) {
    digest.update(u32::try_from(bytes.len()).expect("messages are far shorter").to_be_bytes());
    digest.update(bytes);
}
