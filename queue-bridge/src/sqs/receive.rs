//! `ReceiveMessage`: pulls from the subscription of a queue, which its first use creates.

use super::attributes::{AttributeJson, Attributes, GROUP_HEADER, body_digest, message_uuid};
use super::call::{Call, parse_response};
use super::error::{ErrorKind, SqsError, within};
use super::queue_name::QueueName;
use super::queues::check_unambiguous;
use super::trace_header::{self, PYTHON_ATTRIBUTE, SYSTEM_ATTRIBUTE};
use crate::limits::{SQS_BATCH_MAX, SQS_VISIBILITY_SECONDS_MAX, SQS_WAIT_SECONDS_MAX};
use crate::message_json::MessageFields;
use crate::pull::{Deliveries, DeliveryBody};
use crate::responses::off_loop;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use http::Method;
use queue_backend::trace_headers::TRACE_PARENT;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The attribute of a message whose payload is not UTF-8. Its value is `base64`.
const ENCODING_ATTRIBUTE: &str = "outrigger.body-encoding";

/// The parameters of `ReceiveMessage`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Parameters {
    queue_url: Option<String>,
    max_number_of_messages: Option<i64>,
    visibility_timeout: Option<i64>,
    wait_time_seconds: Option<i64>,
    /// The former name of the next parameter.
    attribute_names: Option<Vec<String>>,
    message_system_attribute_names: Option<Vec<String>>,
    message_attribute_names: Option<Vec<String>>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Received {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    messages: Vec<Message>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Message {
    message_id: String,
    receipt_handle: String,
    #[serde(rename = "MD5OfBody")]
    body_digest: String,
    body: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    attributes: BTreeMap<&'static str, String>,
    #[serde(rename = "MD5OfMessageAttributes", skip_serializing_if = "Option::is_none")]
    attributes_digest: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    message_attributes: BTreeMap<String, AttributeJson>,
}

/// What a consumer wants to know about its messages.
struct View {
    is_fifo: bool,
    system_names: Vec<String>,
    attribute_names: Vec<String>,
    now: Timestamp,
}

pub(super) async fn receive(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(parameters.queue_url)?;
    let count =
        within(parameters.max_number_of_messages.unwrap_or(1), 1..=SQS_BATCH_MAX as u64, "MaxNumberOfMessages")?;
    let wait_seconds = within(parameters.wait_time_seconds.unwrap_or(0), 0..=SQS_WAIT_SECONDS_MAX, "WaitTimeSeconds")?;
    let mut pull = json!({ "max_messages": count, "wait_ms": 1_000 * wait_seconds, "format": "binary" });
    if let Some(seconds) = parameters.visibility_timeout {
        let seconds = within(seconds, 0..=SQS_VISIBILITY_SECONDS_MAX, "VisibilityTimeout")?;
        pull["lease_ms"] = (1_000 * seconds).max(1).into();
    }
    check_unambiguous(call, &queue).await?;
    let pulled = call.api_bytes(Method::POST, &queue.subscription_path("/pull"), &pull).await?;
    let system_names = [parameters.attribute_names, parameters.message_system_attribute_names];
    let view = View {
        is_fifo: queue.is_fifo,
        system_names: system_names.into_iter().flatten().flatten().collect(),
        attribute_names: parameters.message_attribute_names.unwrap_or_default(),
        now: call.state().clock.now(),
    };
    let bytes = pulled.bytes.clone();
    let length = bytes.len() as u64;
    let messages = off_loop(length, move || view.messages(&bytes)).await??;
    call.respond(length, Received { messages }).await
}

impl View {
    /// Reads the response of a pull in the binary format.
    fn messages(&self, response: &[u8]) -> Result<Vec<Message>, SqsError> {
        let mut pieces = response.splitn(2, |byte| *byte == b'\n');
        let pulled: Deliveries = parse_response(pieces.next().unwrap_or_default())?;
        let mut payloads = pieces.next().unwrap_or_default();
        let mut messages = Vec::with_capacity(pulled.messages.len());
        for DeliveryBody { receipt, attempt, message, data_length, .. } in pulled.messages {
            let payload = data_length.and_then(|length| payloads.split_off(..length));
            let Some((fields, payload)) = message.zip(payload) else {
                return Err(SqsError::new(ErrorKind::InternalError, "the queue's response lacks a message"));
            };
            messages.push(self.message(receipt, attempt, fields, payload));
        }
        Ok(messages)
    }

    fn message(&self, receipt: String, attempt: u32, mut fields: MessageFields, payload: &[u8]) -> Message {
        let system = self.system_attributes(attempt, &fields);
        let mut attributes = Attributes::from_headers(fields.headers.take().unwrap_or_default());
        if let Some(parent) = attributes.text(TRACE_PARENT) {
            attributes.add_text(PYTHON_ATTRIBUTE, parent.to_owned());
        }
        attributes.retain(&self.attribute_names);
        let body = match simdutf8::basic::from_utf8(payload) {
            Ok(text) => text.to_owned(),
            Err(_) => {
                attributes.add_text(ENCODING_ATTRIBUTE, "base64".to_owned());
                STANDARD.encode(payload)
            }
        };
        Message {
            message_id: message_uuid(&fields.id),
            receipt_handle: receipt,
            body_digest: body_digest(&body),
            body,
            attributes: system,
            attributes_digest: attributes.digest(),
            message_attributes: attributes.into_json(),
        }
    }

    fn system_attributes(&self, attempt: u32, fields: &MessageFields) -> BTreeMap<&'static str, String> {
        let header = |name: &str| fields.headers.as_ref()?.get(name).and_then(Value::as_str);
        let millis = |time: Timestamp| (time.0 / 1_000_000).to_string();
        let mut group = fields.ordering_key.as_deref().or(header(GROUP_HEADER));
        if self.is_fifo {
            // A FIFO consumer needs a group, which another publisher may not have given.
            group = group.or(Some(&fields.id));
        }
        let known = [
            ("ApproximateReceiveCount", Some(attempt.to_string())),
            ("ApproximateFirstReceiveTimestamp", (attempt == 1).then(|| millis(self.now))),
            ("SentTimestamp", Timestamp::parse_rfc3339(&fields.published_at).map(millis)),
            ("MessageGroupId", group.map(str::to_owned)),
            ("MessageDeduplicationId", self.is_fifo.then(|| fields.id.clone())),
            ("SequenceNumber", self.is_fifo.then(|| fields.sequence.to_string())),
            (SYSTEM_ATTRIBUTE, header(TRACE_PARENT).and_then(trace_header::from_trace_parent)),
        ];
        let is_wanted = |name: &str| self.system_names.iter().any(|wanted| wanted == "All" || wanted == name);
        known.into_iter().filter(|(name, _)| is_wanted(name)).filter_map(|(name, value)| Some((name, value?))).collect()
    }
}
