//! The fuzz target for libFuzzer and the ordinary tests: no request panics, and a consumer gets the attributes that were sent.

#[cfg(test)]
mod tests;

use super::attributes::{Attributes, SentAttributes};
use super::queue_name::QueueName;
use super::send::{self, Context};
use super::{queues, trace_header};
use crate::body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use queue_engine::HeaderValue;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The parameters that are also checked alone.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Parameters {
    message_attributes: SentAttributes,
    queue_name: Option<String>,
    attributes: Option<BTreeMap<String, String>>,
}

/// Any bytes as the body of the actions that send and configure, and as AWS's trace header.
pub fn request(input: &[u8]) {
    let context = Context { now: Timestamp::from_seconds(1_800_000_000), trace: Vec::new() };
    drop(send::parse_one(input, &context));
    drop(send::parse_batch(input, &context));
    if let Some(parent) = trace_header::to_trace_parent(&String::from_utf8_lossy(input)) {
        let header = trace_header::from_trace_parent(&parent).expect("a converted trace header is valid");
        assert_eq!(trace_header::to_trace_parent(&header), Some(parent));
    }
    let Ok(parameters) = body::json::<Parameters>(input) else { return };
    if let Some(Ok(queue)) = parameters.queue_name.map(QueueName::parse) {
        drop(queues::settings(&queue, parameters.attributes.unwrap_or_default()));
    }
    if let Ok(attributes) = Attributes::from_request(parameters.message_attributes) {
        let sent = attributes.digest();
        assert_eq!(received(attributes).digest(), sent, "attributes arrive as they were sent");
    }
}

/// Passes attributes through the headers of a message, as the API shows them.
fn received(attributes: Attributes) -> Attributes {
    let mut headers: Vec<(String, HeaderValue)> = Vec::new();
    attributes.write_headers(&mut headers);
    let mut shown = Map::new();
    for (name, value) in headers {
        let as_bytes = || json!({ "base64": STANDARD.encode(value.bytes()) });
        shown.insert(name, value.text().map_or_else(as_bytes, Value::from));
    }
    Attributes::from_headers(shown)
}
