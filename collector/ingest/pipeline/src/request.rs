//! A request as a receiver submits it, and the receipt that its sender gets.

use crate::ledger::Protocol;
use basics::{Reservation, TenantId};
use bytes::Bytes;
use codecs::inflate::Coding;
use codecs::otlp::records::Rejection;
use codecs::remote_write::WrittenCounts;
use std::sync::Arc;

/// The encoding of a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Format {
    /// The OTLP message in protobuf.
    Protobuf,
    /// The OTLP message in its JSON mapping.
    Json,
    /// Prometheus remote write 1.0. Only metrics use it.
    RemoteWrite,
    /// Prometheus remote write 2.0.
    RemoteWrite2,
}

impl Format {
    /// True for either version.
    pub fn is_remote_write(self) -> bool {
        matches!(self, Format::RemoteWrite | Format::RemoteWrite2)
    }
}

/// A request as a receiver submits it: read, decompressed, and with its memory reserved.
pub struct IngestRequest {
    /// The tenant it belongs to.
    pub tenant: TenantId,
    /// The body's format.
    pub format: Format,
    /// The compression of `raw`.
    pub coding: Coding,
    /// The body as received, in pieces.
    pub raw: Vec<Bytes>,
    /// The body decompressed. Without compression the same memory as the single piece of `raw`.
    pub plain: Bytes,
    /// Memory reserved for `raw` and `plain`.
    pub reservation: Reservation,
}

/// How a request is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Submission {
    /// The way by which it came.
    pub protocol: Protocol,
    /// False when the receiver will submit it again after a retryable error, which then is no refusal.
    pub is_last_attempt: bool,
}

impl Submission {
    /// The only attempt with a request that came in this format.
    pub fn from_format(format: Format) -> Submission {
        let protocol = if format.is_remote_write() { Protocol::RemoteWrite } else { Protocol::Otlp };
        Submission { protocol, is_last_attempt: true }
    }
}

impl Protocol {
    /// True when its response has an outcome for each record. The others have a count and a message.
    pub fn reports_each_record(self) -> bool {
        self == Protocol::Elasticsearch
    }
}

/// The response for the sender.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Receipt {
    /// Records counted in the request.
    pub received: u32,
    /// Records that are rejected; the sender must not send them again.
    pub rejected: u32,
    /// Which records are rejected and why, by their ascending ordinals in the request as it was submitted. Empty unless the
    /// protocol [reports each record](Protocol::reports_each_record).
    pub rejections: Arc<[Rejection]>,
    /// Why records were rejected, or what else the sender should know; empty when there is nothing to say.
    pub message: String,
    /// What was accepted of a remote write request besides floats.
    pub written: WrittenCounts,
}
