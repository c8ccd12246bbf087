//! The part of Elasticsearch's API that shippers of logs use: `_bulk`, single documents, and their checks before they send.
//!
//! It is at the root of the ports for OTLP, and below [`PREFIX`] on all ports. Every response has `X-Elastic-Product`, without
//! which the official clients raise an error.

mod handshake;
mod ingest_pipeline;

use crate::headers::coding_from_headers;
use crate::limits::BULK_REASONS_MAX;
use crate::reply::{ReplyBody, with_message};
use crate::state::ReceiverState;
use crate::translated::{AdmittedRequest, TranslationResult, refused, reply, with_rejections};
use basics::Reservation;
use bytes::Bytes;
use codecs::elasticsearch::{self, Bulk, DocumentAddress};
use http::header::ACCEPT;
use http::{HeaderValue, Method, Request, Response, StatusCode};
use http_body::Body;
use percent_encoding::percent_decode_str;
use pipeline::{Protocol, Receipt, Telemetry};
use serde_json::json;
use service::server::paid;
use std::fmt::Display;

const PREFIX: &str = "/elasticsearch";
const NO_DOCUMENT: &str = "only the actions index and create are supported, each with a document on the next line";

/// The outcome of a stored document.
const STORED: &str = r#"{"status":201}"#;
/// The outcome of a failed item after the first [`BULK_REASONS_MAX`].
const FAILED: &str = r#"{"status":400,"error":{"type":"illegal_argument_exception"}}"#;
/// The longest item of a bulk response that has no reason.
const ITEM_BYTES: usize = r#"{"create":},"#.len() + FAILED.len();
/// The most that a reason adds to an item.
const REASON_BYTES: usize = 128;

impl TranslationResult for Bulk {
    fn response_bytes(&self) -> u64 {
        (self.memory_bytes() + self.items.len() * ITEM_BYTES) as u64
    }
}

/// What a path is for.
enum Target<'p> {
    Bulk { index: &'p str },
    Document { index: &'p str, id: &'p str },
}

/// True for a path below the prefix.
pub(crate) fn has_prefix(path: &str) -> bool {
    path.strip_prefix(PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// True for a path to which documents are sent.
pub(crate) fn is_of_documents(path: &str) -> bool {
    target_from_path(path).is_some()
}

/// True for a request of an Elasticsearch client. A person who opens the root in a browser is not one.
pub(crate) fn is_meant<B>(request: &Request<B>) -> bool {
    let path = request.uri().path();
    let is_browser = request.headers().get(ACCEPT).is_some_and(|types| types.as_bytes().starts_with(b"text/html"));
    let is_root = path == "/" && matches!(*request.method(), Method::GET | Method::HEAD) && !is_browser;
    is_root || has_prefix(path) || is_of_documents(path) || path.starts_with("/_")
}

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let uri = request.uri().clone();
    let path = match uri.path().strip_prefix(PREFIX) {
        Some(rest) if has_prefix(uri.path()) => rest,
        _ => uri.path(),
    };
    let is_write = matches!(*request.method(), Method::POST | Method::PUT);
    let coding = coding_from_headers(request.headers());
    let target = if is_write { target_from_path(path) } else { None };
    let answered = match target {
        None if is_write && ingest_pipeline::is_path(path) => ingest_pipeline::receive(shared, request).await,
        None => return handshake::respond(request.method(), path),
        Some(Target::Bulk { index }) => {
            let outcome = shared
                .receive(request, Telemetry::Logs, Protocol::Elasticsearch, coding, |body: &[u8], out: &mut _| {
                    elasticsearch::from_bulk(body, &decode_name(index), out)
                })
                .await;
            outcome.map(|AdmittedRequest { result, receipt, response_memory }| {
                with_rejections(bulk_reply(&result, &receipt, response_memory), &receipt)
            })
        }
        Some(Target::Document { index, id }) => {
            let index = decode_name(index);
            let id = decode_name(id);
            let address = DocumentAddress { index: &index, id: &id };
            let outcome = shared
                .receive(request, Telemetry::Logs, Protocol::Elasticsearch, coding, |body: &[u8], out: &mut _| {
                    elasticsearch::from_document(body, address, out)
                })
                .await;
            outcome.map(|AdmittedRequest { receipt, .. }| with_rejections(document_reply(address, &receipt), &receipt))
        }
    };
    answered.unwrap_or_else(|error| refused(shared, &error, failure))
}

/// Decodes the percent escapes in the name of an index, or in an id.
fn decode_name(name: &str) -> std::borrow::Cow<'_, str> {
    percent_decode_str(name).decode_utf8_lossy()
}

/// An error as Elasticsearch writes it.
pub(crate) fn failure(status: StatusCode, message: &str) -> Response<ReplyBody> {
    let kind = match status {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => "security_exception",
        StatusCode::SERVICE_UNAVAILABLE => "es_rejected_execution_exception",
        _ => "illegal_argument_exception",
    };
    let cause = json!({ "type": kind, "reason": message });
    let body =
        json!({ "error": { "root_cause": [cause], "type": kind, "reason": message }, "status": status.as_u16() });
    with_message(json_reply(status, body.to_string()), message)
}

fn target_from_path(path: &str) -> Option<Target<'_>> {
    let names: Vec<&str> = path.trim_matches('/').splitn(4, '/').collect();
    match names[..] {
        ["_bulk"] => Some(Target::Bulk { index: "" }),
        [index, "_bulk"] | [index, _, "_bulk"] => Some(Target::Bulk { index }),
        // `events` is the type that rsyslog gives its documents by default.
        [index, "_doc" | "events"] => Some(Target::Document { index, id: "" }),
        [index, "_doc" | "_create", id] => Some(Target::Document { index, id }),
        _ => None,
    }
}

/// An item fails if its record is rejected, or if it has none. Its status is 400, which no shipper retries; Logstash would retry
/// a 413 for ever.
fn bulk_reply(bulk: &Bulk, receipt: &Receipt, mut memory: Reservation) -> Response<ReplyBody> {
    let rejected = bulk.rejected_documents(&receipt.rejections);
    let failure_count = rejected.len() + bulk.items.iter().filter(|item| !item.is_record).count();
    let mut body = format!(r#"{{"took":0,"errors":{},"items":["#, failure_count > 0);
    // The reasons of the first failures have a fixed limit, and are not charged.
    let reason_bytes = failure_count.min(BULK_REASONS_MAX) * REASON_BYTES;
    let saved_bytes = (bulk.items.len() - failure_count) * (FAILED.len() - STORED.len());
    body.reserve_exact(bulk.items.len() * ITEM_BYTES - saved_bytes + reason_bytes + 1);
    let mut rejected = rejected.into_iter().peekable();
    let mut document_index = 0;
    let mut reason_count = 0;
    for item in &bulk.items {
        let reason = if item.is_record {
            let rejection = rejected.next_if(|(index, _)| *index == document_index);
            document_index += 1;
            rejection.map(|(_, reason)| reason.message())
        } else {
            Some(NO_DOCUMENT)
        };
        body.extend(["{\"", item.action.name(), "\":"]);
        match reason {
            None => body.push_str(STORED),
            Some(_) if reason_count == BULK_REASONS_MAX => body.push_str(FAILED),
            Some(reason) => {
                reason_count += 1;
                body.push_str(&failed_item(reason).to_string());
            }
        }
        body.push_str("},");
    }
    body.pop();
    body.push_str("]}");
    memory.shrink_to(body.capacity() as u64);
    json_reply(StatusCode::OK, paid(body.into(), memory))
}

/// Builds the result of a bulk action that was refused.
fn failed_item(reason: &str) -> serde_json::Value {
    json!({ "status": 400, "error": { "type": "illegal_argument_exception", "reason": reason } })
}

fn document_reply(DocumentAddress { index, id }: DocumentAddress<'_>, receipt: &Receipt) -> Response<ReplyBody> {
    if receipt.rejected > 0 {
        return failure(StatusCode::BAD_REQUEST, &receipt.message);
    }
    json_reply(
        StatusCode::CREATED,
        json!({ "_index": index, "_id": id, "_version": 1, "result": "created" }).to_string(),
    )
}

fn json_reply(status: StatusCode, body: impl Into<Bytes>) -> Response<ReplyBody> {
    let mut reply = reply(status, "application/json", body.into());
    reply.headers_mut().insert("x-elastic-product", HeaderValue::from_static("Elasticsearch"));
    reply
}
