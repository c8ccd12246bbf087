//! Why a request is refused, worded for its sender.

use crate::protobuf::Malformation;
use basics::ErrorClass;
use model::Telemetry;

/// Why a whole request is refused. Single bad records are rejected in validation instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    /// The decompressed body is larger than allowed.
    #[error("request is larger than {limit_bytes} bytes after decompression; send smaller batches")]
    BodyTooLarge {
        /// The limit in bytes.
        limit_bytes: u64,
    },
    /// More records than are allowed.
    #[error("request contains more than {limit} records; send smaller batches")]
    TooManyRecords {
        /// The limit.
        limit: u32,
    },
    /// More ResourceLogs and ScopeLogs than are allowed.
    #[error("request contains more than {limit} resources and scopes; send smaller batches")]
    TooManyEnvelopes {
        /// The limit for both together.
        limit: u32,
    },
    /// More symbols in a request of remote write 2.0 than are allowed.
    #[error("request contains more than {limit} symbols; send smaller batches")]
    TooManySymbols {
        /// The limit.
        limit: u32,
    },
    /// The records would take more memory than any request may.
    #[error(
        "request needs an estimated {needed_bytes} bytes of memory, which exceeds the limit of {limit_bytes}; send smaller batches"
    )]
    TooMuchMemory {
        /// The estimate.
        needed_bytes: u64,
        /// The limit in bytes.
        limit_bytes: u64,
    },
    /// The request of another protocol is small enough as it was sent, but not in the form of OTLP.
    #[error(
        "request takes more than {limit_bytes} bytes once it is translated; send smaller batches or smaller records"
    )]
    TranslationTooLarge {
        /// The limit in bytes.
        limit_bytes: u64,
    },
    /// The body is not what its Content-Encoding or grpc-encoding says.
    #[error("cannot decompress the request as {coding}: {problem}")]
    Compression {
        /// The coding named by the sender.
        coding: &'static str,
        /// What is wrong.
        problem: &'static str,
    },
    /// The body is not a protobuf message of its type.
    #[error("cannot read the request as protobuf: {0}")]
    Protobuf(#[from] Malformation),
    /// The body holds records, and none of them is a log record.
    #[error(
        "request contains no valid log record ({0}); send traces to /v1/traces and metrics to /v1/metrics, or to the \
         matching gRPC services"
    )]
    NoLogs(Malformation),
    /// The body holds records, and none of them is a span.
    #[error(
        "request contains no valid span ({0}); send logs to /v1/logs and metrics to /v1/metrics, or to the matching \
         gRPC services"
    )]
    NoSpans(Malformation),
    /// The body holds records, and none of them is a metric.
    #[error(
        "request contains no valid metric ({0}); send logs to /v1/logs and traces to /v1/traces, or to the matching \
         gRPC services"
    )]
    NoMetrics(Malformation),
    /// An attribute of a resource or scope is nested too deeply, so no single record can be rejected for it.
    #[error("an attribute of a resource or scope is nested deeper than {limit} levels")]
    StreamTooDeep {
        /// The limit in levels.
        limit: u32,
        /// What the request holds.
        signal: Telemetry,
    },
    /// The body is well-formed, but not a request of the protocol that its path names.
    #[error("{0}")]
    OtherProtocol(&'static str),
    /// The body is not JSON, or not of the expected shape.
    #[error("cannot read the request as JSON: {problem} at byte {at}{}", field_suffix(.field))]
    Json {
        /// The byte offset of the error.
        at: usize,
        /// The field that contains the error; empty outside any field.
        field: String,
        /// What is wrong.
        problem: &'static str,
    },
}

impl CodecError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CodecError::BodyTooLarge { .. }
            | CodecError::TooManyRecords { .. }
            | CodecError::TooManyEnvelopes { .. }
            | CodecError::TooManySymbols { .. }
            | CodecError::TooMuchMemory { .. }
            | CodecError::TranslationTooLarge { .. } => ErrorClass::TooLarge,
            CodecError::Compression { .. }
            | CodecError::Protobuf(_)
            | CodecError::NoLogs(_)
            | CodecError::NoSpans(_)
            | CodecError::NoMetrics(_)
            | CodecError::StreamTooDeep { .. }
            | CodecError::OtherProtocol(_)
            | CodecError::Json { .. } => ErrorClass::Invalid,
        }
    }

    /// The field to name in a `BadRequest` detail; empty when it is the body as a whole.
    pub fn field(&self) -> &str {
        match self {
            CodecError::Json { field, .. } => field,
            CodecError::StreamTooDeep { signal: Telemetry::Logs, .. } | CodecError::NoLogs(_) => "resource_logs",
            CodecError::StreamTooDeep { signal: Telemetry::Spans, .. } | CodecError::NoSpans(_) => "resource_spans",
            CodecError::StreamTooDeep { signal: Telemetry::Metrics, .. } | CodecError::NoMetrics(_) => {
                "resource_metrics"
            }
            CodecError::BodyTooLarge { .. }
            | CodecError::TooManyRecords { .. }
            | CodecError::TooManyEnvelopes { .. }
            | CodecError::TooManySymbols { .. }
            | CodecError::TooMuchMemory { .. }
            | CodecError::TranslationTooLarge { .. }
            | CodecError::Compression { .. }
            | CodecError::OtherProtocol(_)
            | CodecError::Protobuf(_) => "",
        }
    }
}

fn field_suffix(field: &str) -> String {
    if field.is_empty() { String::new() } else { format!(" in {field}") }
}
